// SPDX-License-Identifier: AGPL-3.0-or-later
// spiraltorch.js - exact top-k and related selections on typed arrays. load() returns an engine. See spiraltorch.d.ts for the API, and
// docs/guide/javascript.md for examples.
import { atMost31Bits, boundsOf, dtypeOf, dtypes, howOf, indexTypeOf, integer, kinds, optionsFor, optionsOf, product, ranksOf, rowsOf, whole, windowOptions, wrongType } from './arrays.js';
import { Extension } from './extension.js';
import { Transforms } from './fft.js';
import { findAdapter, Gpu } from './gpu.js';
import { closed, locate, locateAll, released } from './module.js';
import { bring, pin, select } from './pieces.js';
import { openIndex } from './search.js';
import { quantile, rollingMad, rollingQuantile, rollingRank } from './statistics.js';
import { openCpu } from './threads.js';

/** The status ST_E_CAPACITY, which compact() gets if the matches do not fit in its output buffers. */
const CAPACITY = -3;

const NO_SIMD = 'this runtime has no 128-bit SIMD in WebAssembly';

/** The initial capacity of compact()'s outputs, in elements. It is usually enough. If not, the call is repeated with the exact size. */
const BAND_ROOM = 1 << 16;

/** The limit on load({ threads }). Each thread is a worker, with its own stack and JavaScript engine. */
const MOST_THREADS = 64;

/** The smallest module that uses a SIMD instruction (i8x16.splat). It validates only if the runtime supports WebAssembly SIMD. */
const simdProbe = new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0, 1, 4, 1, 96, 0, 0, 3, 2, 1, 0, 10, 9, 1, 7, 0, 65, 0, 253, 15, 26, 11]);

/** The EngineArray of each view. It must not be collected, which frees its memory, while a program holds the view. */
const owners = new WeakMap();

/** An array in the module's memory, which calls read without a copy. */
class EngineArray {
    #instance;
    #address;
    #view;

    constructor(instance, dtype, shape) {
        this.dtype = dtype.name;
        this.shape = shape;
        this.length = product(shape);
        this.#instance = instance;
        this.#address = instance.allocate(this.length * dtype.size);
        this.data.fill(dtype.Type === BigInt64Array || dtype.Type === BigUint64Array ? 0n : 0);
        const { release } = instance.exports, address = this.#address;
        released?.register(this, () => release(address), this);
    }

    /** The elements. Read this property again after every call, because memory growth detaches older views. */
    get data() {
        if (this.#address === 0) throw new TypeError('array: it has been freed');
        if (this.#view === undefined || this.#view.buffer !== this.#instance.memory.buffer) {
            this.#view = this.#instance.view(dtypes[this.dtype].Type, this.#address, this.length);
            owners.set(this.#view, this);
        }
        return this.#view;
    }

    /** Frees the array's memory now, instead of at garbage collection. */
    free() {
        if (this.#address === 0) return;
        released?.unregister(this);
        this.#instance.exports.release(this.#address);
        this.#address = 0;
        this.#view = undefined;
    }
}

/** Selects a range of ranks from one long row that arrives in chunks. */
class Stream {
    #instance;
    #context;
    #handle;
    #dtype;
    #IndexType;

    /** `context` is a function that returns the engine's context handle, and throws if the engine is closed. */
    constructor(instance, context, options) {
        const { dtype = 'f32', lo = 0, hi, length = -1, ...rest } = optionsOf(options, ['dtype', 'lo', 'hi', 'length', ...windowOptions]);
        this.#dtype = dtypeOf(dtype);
        this.#IndexType = indexTypeOf(rest.indices);
        const how = howOf(rest);
        for (const [name, value] of Object.entries({ lo, hi, length })) integer(value, name);
        this.#instance = instance;
        const { stream_open: open, stream_close: close } = instance.exports;
        this.#context = context;
        const handle = instance.address(open(context(), how, this.#dtype.number, lo, hi, length));
        this.#handle = handle;
        released?.register(this, () => close(handle), this);
    }

    get #open() {
        this.#context();
        if (this.#handle === 0) throw new Error('stream: it is finished; open another');
        return this.#handle;
    }

    /** The number of elements pushed so far. */
    get pushed() {
        return this.#instance.exports.stream_pushed(this.#open);
    }

    push(chunk) {
        const handle = this.#open, instance = this.#instance, x = pin(instance, rowsOf(chunk, 'chunk'));
        if (x.dtype !== this.#dtype && x.Type !== this.#dtype.Type) {
            throw new TypeError(`chunk: the stream takes ${this.#dtype.name}, and this is ${x.dtype.name}`);
        }
        instance.within(() => instance.check(instance.exports.stream_push(handle, bring(instance, x, [])[0], x.length)));
        return this;
    }

    finish() {
        const handle = this.#open, instance = this.#instance, { stream_ready: ready, stream_finish: finish } = instance.exports;
        if (this.#IndexType === Int32Array && this.pushed > 2 ** 31) throw new RangeError('indices: give BigInt64Array for more than 2^31 elements');
        const count = ready(handle);
        const result = instance.within(() => {
            const [values, indices] = instance.lay([count * this.#dtype.size, count * 8]);
            instance.check(finish(handle, values, indices, count));
            const wide = instance.view(BigInt64Array, indices, count);
            return {
                values: instance.take(this.#dtype.Type, values, count),
                indices: this.#IndexType === BigInt64Array ? wide.slice() : Int32Array.from(wide, Number),
            };
        });
        this.close();
        return result;
    }

    /** Ends the stream without a result. */
    close() {
        if (this.#handle === 0) return;
        released?.unregister(this);
        this.#instance.exports.stream_close(this.#handle);
        this.#handle = 0;
    }
}

class Engine {
    #instance;
    #handle;
    #end;
    #transforms;
    #extension;

    constructor({ instance, threads, end }, { features, gpu, table, transforms, more }) {
        this.#instance = instance;
        this.#end = end;
        released?.register(this, end, this);
        this.#handle = instance.address(instance.exports.open(threads));
        if (table !== undefined) instance.useTable(this.#handle, table);
        /** For each of simd, threads and gpu: whether it is on, and if not, the reason. */
        this.features = features;
        /** Runs the same selections on WebGPU. It is null if no GPU is available, or if load() was given gpu: false. */
        this.gpu = gpu;
        this.#transforms = transforms;
        this.#extension = new Extension(instance, () => this.#context, more, threads);
    }

    get #context() {
        if (this.#handle === 0) throw closed();
        return this.#handle;
    }

    /** Returns the k largest elements of each row, largest first. Ties go to the lowest index. */
    topk(x, k, options) {
        return this.#select(kinds.topk, x, 0, whole(k, 'k'), options);
    }

    /** Returns the k middle elements of each row, in ascending order. k = 1 gives the lower median. */
    midk(x, k, options) {
        return this.#select(kinds.midk, x, 0, whole(k, 'k'), options);
    }

    /** Returns the k smallest elements of each row, smallest first. */
    bottomk(x, k, options) {
        return this.#select(kinds.bottomk, x, 0, whole(k, 'k'), options);
    }

    /** Returns the elements at ranks lo to hi - 1 of each row, in ascending order unless options.descending is set. */
    window(x, lo, hi, options) {
        return this.#select(kinds.window, x, whole(lo, 'lo'), whole(atMost31Bits(hi), 'hi'), options);
    }

    /** Returns each row's elements with lower <= value <= upper, in index order, and in `counts` their number per row. */
    compact(x, lower, upper, options) {
        const instance = this.#instance, input = pin(instance, rowsOf(x)), { dtype, rows, cols } = input;
        const IndexType = indexTypeOf(optionsOf(options, ['indices']).indices);
        const bounds = boundsOf(lower, upper, dtype);
        const how = howOf({ indices: IndexType });
        return instance.within(() => {
            let room = Math.min(input.length, BAND_ROOM);
            for (;;) {
                const [at, both, counts, values, indices] = bring(instance, input, [2 * dtype.size, rows * 8, room * dtype.size,
                    room * IndexType.BYTES_PER_ELEMENT]);
                instance.view(dtype.Type, both, 2).set(bounds);
                const status = instance.exports.compact(this.#context, how, dtype.number, at, rows, cols, both, both + dtype.size, counts, values,
                    indices, room);
                if (status !== CAPACITY) instance.check(status);
                const found = Int32Array.from(instance.view(BigInt64Array, counts, rows), Number), all = found.reduce((sum, count) => sum + count, 0);
                if (status !== CAPACITY) {
                    return { counts: found, values: instance.take(input.Type, values, all), indices: instance.take(IndexType, indices, all) };
                }
                room = all;
            }
        });
    }

    median(x, options) {
        return this.quantile(x, 0.5, options);
    }

    quantile(x, q, options) {
        return quantile(this.#instance, this.#context, x, q, options);
    }

    rollingMedian(x, window, options) {
        return this.rollingQuantile(x, 0.5, window, options);
    }

    rollingQuantile(x, q, window, options) {
        return rollingQuantile(this.#extension, x, q, window, options);
    }

    rollingMad(x, window, options) {
        return rollingMad(this.#extension, x, window, options);
    }

    rollingRank(x, window, options) {
        return rollingRank(this.#extension, x, window, options);
    }

    /** Opens a selection over one long row that arrives in chunks. Memory use depends on the ranks requested, not on the row's length. */
    stream(options) {
        return new Stream(this.#instance, () => this.#context, options);
    }

    /** Allocates a zeroed array in the module's memory, which calls read without a copy. `shape` is a length or a list of sizes. */
    array(dtype, shape) {
        void this.#context; // which a closed engine has not
        const sizes = (Array.isArray(shape) ? shape : [shape]).map((size, axis) => whole(size, Array.isArray(shape) ? `shape[${axis}]` : 'length'));
        if (sizes.some((size) => size < 0)) throw new RangeError(`shape: ${sizes.join(' x ')} has a negative size`);
        return new EngineArray(this.#instance, dtypeOf(dtype), sizes);
    }

    /** Vectors to be searched: a copy of an array's rows, or those of a saved index. */
    index(x, options) {
        return openIndex(this.#extension, x, options);
    }

    /** Computes the FFT of interleaved complex numbers, or with options.inverse the inverse FFT. */
    fft(x, options) {
        return this.#transforms.fft(x, options);
    }

    /** Computes the FFT of n real numbers. Returns the first floor(n / 2) + 1 results, since the others are their conjugates. */
    rfft(x, options) {
        return this.#transforms.rfft(x, options);
    }

    /** Computes the inverse of rfft: real numbers from the first half of their spectrum. */
    irfft(x, options) {
        return this.#transforms.irfft(x, options);
    }

    /** Closes the engine, and stops its worker threads. Otherwise they stop at garbage collection, or when the page or process exits. */
    close() {
        if (this.#handle === 0) return;
        released?.unregister(this);
        this.#instance.exports.close(this.#handle);
        this.#handle = 0;
        this.#transforms.close();
        this.#extension.close();
        this.gpu?.close();
        this.#end();
    }

    #select(kind, x, first, end, given) {
        const input = rowsOf(x), options = optionsFor(kind, given), isWhole = options.nan === 'error'; // then a message names the row
        const [lo, hi] = ranksOf(kind, first, end, input.cols);
        const request = { kind, lo, hi, how: howOf(options), IndexType: indexTypeOf(options.indices), isWhole };
        return this.#instance.within(() => select(this.#instance, this.#context, input, request));
    }
}

/** Validates load()'s `gpu` option. Returns the GPUDevice that it supplies, or undefined if the engine should request its own. */
function deviceOf(asked) {
    const isDevice = (x) => typeof GPUDevice === 'function' && x instanceof GPUDevice;
    if (isDevice(asked)) return asked;
    const { device, rules = '' } = typeof asked === 'boolean' ? {} : optionsOf(asked, ['device', 'wasm', 'rules'], 'gpu');
    if (typeof rules !== 'string') throw wrongType('gpu.rules', 'a string', rules);
    if (device === undefined || isDevice(device)) return device;
    throw wrongType('gpu.device', 'a GPUDevice', device);
}

/** Resolves to { gpu, reason }. If the GPU is disabled or unavailable, gpu is null, and reason says why. */
async function openGpu(asked, device, wasm, table) {
    if (asked === false) return { gpu: null, reason: 'gpu: false was given' };
    const { adapter, reason } = device ? { reason: '' } : await findAdapter();
    return { gpu: reason ? null : new Gpu(adapter, { device, wasm: asked.wasm ?? wasm, table, rules: asked.rules }), reason };
}

/** Converts load()'s `table` option, which is the text of a tuner.json or its parsed array, to text. undefined stays undefined. */
function tableText(table) {
    if (table === undefined || typeof table === 'string') return table;
    if (Array.isArray(table)) return JSON.stringify(table);
    throw wrongType('table', 'the text of a tuner.json, or its array', table);
}

/**
 * Loads the engine.
 * @param {object} [options] threads: how many, the caller's among them; wasm: the module's address, its bytes, or a
 *   WebAssembly.Module, where the package's own files are not beside it; gpu: false for none, or { device, wasm, rules }: a GPUDevice to share
 *   buffers with, the GPU's module, and SpiralK rules for its plans; table: a tuner.json to go by
 */
export async function load(options) {
    const { threads = 1, wasm, gpu: asked = true, table: given } = optionsOf(options, ['threads', 'wasm', 'gpu', 'table']);
    const simd = WebAssembly.validate(simdProbe), table = tableText(given), all = locateAll;
    if (table !== undefined && !simd) throw new Error('table: this runtime has no SIMD, and the module that reads tables needs it');
    if (whole(threads, 'threads') < 1 || threads > MOST_THREADS) throw new RangeError(`threads: ${threads} is not from 1 to ${MOST_THREADS}`);
    const device = deviceOf(asked); // what is wrong with arguments is said before there are workers
    const own = () => (simd ? locate('spiraltorch.wasm', () => new URL('./spiraltorch.wasm', import.meta.url))
        : locate('spiraltorch-plain.wasm', () => new URL('./spiraltorch-plain.wasm', import.meta.url)));
    const against = !simd ? NO_SIMD : table === undefined ? '' : 'the module that reads tables has one';
    const [cpu, { gpu, reason }] = await Promise.all([openCpu(table === undefined ? own : all, { wasm, threads, against }), openGpu(asked, device, all, table)]);
    const features = {
        simd: { on: simd, reason: simd ? '' : NO_SIMD },
        threads: { on: cpu.threads > 1, count: cpu.threads, reason: cpu.reason },
        gpu: { on: gpu !== null, reason },
    };
    const more = asked.wasm ?? all;
    return new Engine(cpu, { features, gpu, table, transforms: new Transforms({ wasm: more, table }), more });
}
