// SPDX-License-Identifier: AGPL-3.0-or-later
// gpu_prepared.js - a selection or FFT that is compiled once, and then recorded into the caller's encoders, on the caller's buffers.
import { atMost31Bits, dtypeOf, flag, howOf, indexTypeOf, kinds, optionsOf, ranksOf, selectOptions, shapeOf, whole, windowOptions, word, wrongType } from './arrays.js';
import { norms } from './fft.js';
import { checkStorage, guarded, words } from './gpu_device.js';
import { checkNan, FRESH_STATE } from './gpu_program.js';

const ARRAYS = ['input', 'lengths', 'values', 'indices'];
/** ST_FFT of include/spiraltorch/rank.h, and the bits of its `how` in exports.h. */
const FFT = 5, INVERSE = 1, NORM_SHIFT = 1;

/** The offset and the bytes of each array that is used. sizes: for each, the bytes of an element and the count of elements, or false. */
function placesOf(given, sizes) {
    const offsets = optionsOf(given, ARRAYS, 'offsets'), places = {};
    for (const name of ARRAYS) {
        const { [name]: offset = 0 } = offsets, argument = `offsets.${name}`;
        if (!sizes[name] && offsets[name] !== undefined) throw new TypeError(`${argument}: this selection has no ${name}; pass ${name}: true`);
        if (!sizes[name]) continue;
        const [size, count] = sizes[name];
        if (typeof offset !== 'number') throw wrongType(argument, 'a number of bytes', offset);
        if (!Number.isSafeInteger(offset) || offset < 0 || offset % size !== 0) {
            throw new RangeError(`${argument}: ${offset} must be 0 or a positive multiple of ${size}, the bytes of an element`);
        }
        places[name] = { offset, bytes: size * count };
    }
    return places;
}

function sizesOf(shape) {
    if (!Array.isArray(shape)) throw wrongType('options.shape', 'sizes, such as [rows, cols]', shape);
    return shapeOf(shape, undefined, 'options');
}

function transformOf({ shape, dtype = 'f32', inverse = false, norm = 'backward' }) {
    word(dtype, ['f32'], 'dtype');
    const { rows, cols } = sizesOf(shape), place = { offset: 0, bytes: 8 * rows * cols };
    const how = (flag(inverse, 'inverse') ? INVERSE : 0) | (word(norm, norms, 'norm') << NORM_SHIFT);
    return { kind: FFT, how, dtype: dtypeOf(dtype), rows, cols, lo: 0, hi: cols, places: { input: place, values: place } };
}

/** Validates the arguments of prepare(), and returns what Gpu plans. more: the names of options that the caller reads itself. */
export function requestOf(name, given, more = []) {
    word(name, [...Object.keys(kinds), 'fft'], 'kind');
    if (name === 'fft') return transformOf(optionsOf(given, ['shape', 'dtype', 'inverse', 'norm', ...more]));
    const kind = kinds[name], isWindow = kind === kinds.window;
    const options = optionsOf(given, ['shape', 'dtype', 'offsets', 'lengths', 'values',
        ...(isWindow ? ['lo', 'hi', ...windowOptions] : ['k', ...selectOptions]), ...more]);
    const { shape, lengths = false, values = true } = options, dtype = dtypeOf(options.dtype ?? 'f32');
    const { rows, cols } = sizesOf(shape);
    const [lo, hi] = isWindow ? ranksOf(kind, whole(options.lo, 'lo'), whole(atMost31Bits(options.hi), 'hi'), cols) : [0, whole(options.k, 'k')];
    const hasIndices = options.indices !== false, IndexType = indexTypeOf(typeof options.indices === 'boolean' ? undefined : options.indices);
    if (!flag(values, 'values') && !hasIndices) throw new TypeError('values, indices: both are false, which leaves nothing to compute');
    const count = rows * (hi - lo), places = placesOf(options.offsets, {
        input: [dtype.size, rows * cols], lengths: flag(lengths, 'lengths') && [4, rows], values: values && [dtype.size, count],
        indices: hasIndices && [IndexType.BYTES_PER_ELEMENT, count] });
    return { kind, how: howOf({ ...options, indices: IndexType }), dtype, rows, cols, lo, hi, places };
}

/**
 * Describes how the arrays are bound. A binding starts at the multiple of the device's alignment that precedes its array, and the kernels
 * skip the rest.
 */
export function bindingsOf(places, { minStorageBufferOffsetAlignment: alignment, maxBufferSize }) {
    return Object.fromEntries(Object.entries(places).map(([name, { offset, bytes }]) => {
        if (offset + bytes > maxBufferSize) {
            const argument = bytes > maxBufferSize ? 'shape' : `offsets.${name}`;
            throw new RangeError(`${argument}: needs a buffer of ${offset + bytes} bytes for the ${name}, and this device's maxBufferSize is ${maxBufferSize}`);
        }
        const skipped = offset % alignment;
        return [name, { offset: offset - skipped, skipped, size: words(skipped + bytes) }];
    }));
}

export class Prepared {
    #program;
    #pool;
    #bindings;
    #avoid;
    #width;
    #noun;
    #isFreed = false;
    /** Bind groups, under one WeakMap for each of the buffers, so that they go when any of those does. */
    #groups = new WeakMap();

    /** pool: has the program's buffers. avoid: makes later plans avoid what a state's flags name. The last argument is the request. */
    constructor({ program, pool, bindings }, avoid, { kind, lo, hi }) {
        this.#width = hi - lo;
        this.#noun = kind === FFT ? 'fft' : 'selection';
        this.#program = program;
        this.#pool = pool;
        this.#bindings = bindings;
        this.#avoid = avoid;
    }

    get dispatches() {
        return this.#program.parts.length;
    }

    get width() {
        return this.#width;
    }

    record(encoder, buffers) {
        this.#checkUsable();
        if (!(encoder instanceof GPUCommandEncoder || encoder instanceof GPUComputePassEncoder)) {
            throw wrongType('encoder', 'a GPUCommandEncoder or GPUComputePassEncoder', encoder);
        }
        const unprepared = this.#noun === 'selection' && ARRAYS.find((name) => buffers?.[name] !== undefined && !this.#bindings[name]);
        if (unprepared) throw new TypeError(`buffers.${unprepared}: this selection has no ${unprepared}; prepare it with ${unprepared}: true`);
        this.#program.record(encoder, this.#groupsFor(optionsOf(buffers, Object.keys(this.#bindings), 'buffers')));
    }

    async status() {
        this.#checkUsable();
        const { gpu, device, state } = this.#program, { MAP_READ, COPY_DST } = GPUBufferUsage;
        let readback;
        try {
            await guarded(gpu, () => {
                const encoder = gpu.createCommandEncoder();
                readback = gpu.createBuffer({ size: FRESH_STATE.byteLength, usage: MAP_READ | COPY_DST });
                encoder.copyBufferToBuffer(state, 0, readback, 0, FRESH_STATE.byteLength);
                gpu.queue.submit([encoder.finish()]);
                gpu.queue.writeBuffer(state, 0, FRESH_STATE);
            });
            const found = new Uint32Array(await device.read(readback)), [flags] = found;
            if (flags !== 0) {
                this.#avoid(flags);
                throw Object.assign(new Error('gpu: the driver did not run the kernels correctly; discard the results since the last status(), ' +
                    `and prepare the ${this.#noun} again`), { code: 'ST_E_UNSUPPORTED' });
            }
            checkNan(found);
        } finally {
            readback?.destroy();
        }
    }

    free() {
        this.#isFreed = true;
        this.#pool.destroy();
    }

    #checkUsable() {
        if (this.#isFreed) throw new Error(`${this.#noun}: it has been freed; prepare another`);
        if (this.#program.device.lost) throw this.#program.device.lostError();
    }

    #groupsFor(buffers) {
        const arrays = {}, keys = [];
        for (const [name, { offset, size }] of Object.entries(this.#bindings)) {
            keys.push(checkStorage(buffers[name], offset + size, `buffers.${name}`));
            arrays[name] = { buffer: buffers[name], offset, size };
        }
        const last = keys.pop();
        let known = this.#groups;
        for (const key of keys) known = known.get(key) ?? known.set(key, new WeakMap()).get(key);
        if (!known.has(last)) {
            this.#checkAliasing(arrays);
            known.set(last, this.#program.bind(arrays));
        }
        return known.get(last);
    }

    /** WebGPU lets no dispatch bind one buffer both as read-only and as writable, or bind writable ranges that overlap. */
    #checkAliasing(arrays) {
        for (const output of ['values', 'indices']) {
            const read = ['input', 'lengths'].find((name) => arrays[name] && arrays[name].buffer === arrays[output]?.buffer);
            if (read) throw new RangeError(`buffers.${output}: is also buffers.${read}; WebGPU needs another buffer for an output`);
        }
        const { values, indices } = arrays;
        if (values?.buffer !== indices?.buffer || values.offset >= indices.offset + indices.size || indices.offset >= values.offset + values.size) return;
        const alignment = this.#program.gpu.limits.minStorageBufferOffsetAlignment;
        throw new RangeError(`buffers.indices: is also buffers.values; prepare with offsets that start the later one at a multiple of ${alignment} bytes`);
    }
}
