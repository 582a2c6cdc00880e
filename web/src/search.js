// SPDX-License-Identifier: AGPL-3.0-or-later
// search.js - exact nearest-neighbor search over vectors in WebAssembly memory, loaded from an array or a saved index.
import { arrayOf, atMost31Bits, dtypes, optionsOf, rowsOf, show, whole } from './arrays.js';
import { compile, Instance, released, textOf } from './module.js';
import { bring } from './pieces.js';

/** As include/spiraltorch/nearest.h numbers them. */
const metrics = ['l2', 'dot', 'cosine', 'hamming'];

function vectorsOf(x, argument) {
    const found = rowsOf(x, argument);
    if (found.dtype.name.match(/^[iu]64$/)) throw new TypeError(`${argument}: expected floats, or integers of up to 32 bits, got ${found.dtype.name}`);
    return found;
}

/** The parts of a file, which the module has checked. */
function partsOf(instance, bytes) {
    const file = instance.allocate(bytes.length), parts = [];
    try {
        const [words] = instance.lay([44]);
        instance.view(Uint8Array, file, bytes.length).set(bytes);
        instance.view(Uint32Array, words, 11).fill(0);
        for (;;) {
            instance.check(instance.exports.index_part(file, bytes.length, words));
            const [dtype, metric, cols, end, rows, vectors, ids, text, textBytes, removed, removedCount] = instance.view(Uint32Array, words, 11);
            if (end === (parts.at(-1)?.end ?? 0)) return { dtype, metric, cols, parts };
            const numbers = (at, count) => instance.view(BigInt64Array, file + at, count).slice();
            const names = text === 0 ? undefined : textOf(bytes.slice(text, text + textBytes)).split('\0');
            parts.push({ end, vectors, names, ids: numbers(ids, rows), removed: numbers(removed, removedCount) });
        }
    } finally {
        instance.exports.release(file);
    }
}

/** The vectors that a file has and no later part removes, in the order in which they were added. */
function readIndex(instance, bytes) {
    const { dtype: number, metric, cols, parts } = partsOf(instance, bytes), gone = new Set(), live = [];
    const dtype = Object.values(dtypes).find((each) => each.number === number) ?? dtypes.f32, rowBytes = cols * dtype.size;
    for (const { vectors, names, ids, removed } of parts.reverse()) {
        for (let row = ids.length - 1; row >= 0; row--) {
            const id = names?.[row] ?? (Number.isSafeInteger(Number(ids[row])) ? Number(ids[row]) : ids[row]);
            if (!gone.has(ids[row])) live.push({ at: vectors + row * rowBytes, id });
        }
        for (const id of removed) gone.add(id);
    }
    const data = new Uint8Array(live.length * rowBytes);
    live.reverse().forEach(({ at }, row) => data.set(bytes.subarray(at, at + rowBytes), row * rowBytes));
    return { data, dtype, rows: live.length, cols, metric: metrics[metric], ids: live.map(({ id }) => id) };
}

class Index {
    #instance;
    #context;
    #dtype;
    #address;
    #squares = 0;

    /** context: gives the module's, unless the engine is closed. */
    constructor(instance, context, { data, dtype, rows, cols, metric, ids }) {
        const bytes = Math.ceil(data.byteLength / 8) * 8, isMeasured = metric === 'cosine' && rows > 0;
        const address = instance.allocate(bytes + (isMeasured ? rows * 8 : 0)), { release, measure } = instance.exports;
        released?.register(this, () => release(address), this);
        instance.view(Uint8Array, address, data.byteLength).set(new Uint8Array(data.buffer, data.byteOffset, data.byteLength));
        if (isMeasured) instance.check(measure(context(), dtype.number, address, rows, cols, (this.#squares = address + bytes)));
        [this.#instance, this.#context, this.#dtype, this.#address] = [instance, context, dtype, address];
        Object.freeze(Object.assign(this, { rows, cols, metric, ids }));
    }

    /** The k nearest rows of each query, the nearest first; as many as there are, where there are fewer. */
    search(queries, k, options) {
        const { keep } = optionsOf(options, ['keep']), instance = this.#instance, { rows, cols, ids } = this;
        if (whole(atMost31Bits(k), 'k') < 0) throw new RangeError(`k: ${k} is negative`);
        if (keep !== undefined && typeof keep !== 'function') throw new TypeError(`keep: expected a function of a row's number, got ${show(keep)}`);
        const kept = keep && this.#rowsKept(keep); // before all else: it may call the engine, or free this
        const input = vectorsOf(queries, 'queries'), context = this.#context(), width = Math.min(k, kept?.length ?? rows), count = input.rows * width;
        if (this.#address === 0) throw new Error('index: it has been freed');
        if (input.cols !== cols && cols > 0) {
            throw new RangeError(`queries: have ${input.cols} columns, and the index has ${cols}; give several as { data, shape: [count, ${cols}] }`);
        }
        const found = { values: new Float64Array(count), indices: new Int32Array(count) };
        if (count > 0) instance.within(() => {
            const [at, list, indices, values] = bring(instance, input, [(kept?.length ?? 0) * 8, count * 8, count * 8]);
            const words = instance.view(Int32Array, list, 2 * (kept?.length ?? 0)).fill(0); // the lower word of each first
            kept?.forEach((row, i) => (words[2 * i] = row));
            instance.check(instance.exports.nearest(context, metrics.indexOf(this.metric), this.#dtype.number, this.#address, this.#squares, rows, cols,
                input.dtype.number, at, input.rows, width, kept ? list : 0, kept?.length ?? 0, indices, values));
            found.values.set(instance.view(Float64Array, values, count));
            const wide = instance.view(Int32Array, indices, 2 * count);
            for (let i = 0; i < count; i++) found.indices[i] = wide[2 * i];
        });
        return ids ? { ...found, ids: Array.from(found.indices, (row) => ids[row]) } : found;
    }

    #rowsKept(keep) {
        const kept = new Int32Array(this.rows);
        let count = 0;
        for (let row = 0; row < this.rows; row++) {
            const counts = keep(row);
            if (typeof counts?.then === 'function') throw new TypeError('keep: returned a promise; the filter must be synchronous');
            if (counts) kept[count++] = row;
        }
        return kept.subarray(0, count);
    }

    /** Gives the memory back; else that happens some time after the last use. */
    free() {
        if (this.#address === 0) return;
        released?.unregister(this);
        this.#instance.exports.release(this.#address);
        this.#address = 0;
    }
}

/** The indexes of an engine. They use its own module if that supports search; otherwise the first index fetches one that does. */
export class Indexes {
    #instance;
    #wasm;
    #opening;

    /** wasm: that module, as compile takes it. */
    constructor(instance, wasm) {
        this.#instance = instance;
        this.#wasm = wasm;
    }

    async #open() {
        const instance = await Instance.create(await compile(this.#wasm)), context = instance.exports.open(1);
        if (!instance.exports.nearest) throw new TypeError('wasm: this module cannot search; give spiraltorch-all.wasm as gpu: { wasm }');
        if (context === 0) throw instance.failure();
        return { instance, context };
    }

    /** engines: gives the engine's context, unless that is closed. */
    async make(x, options, engines) {
        const { metric } = optionsOf(options, ['metric']), isBuffer = Object.prototype.toString.call(x) === '[object ArrayBuffer]';
        const file = isBuffer ? new Uint8Array(x) : ArrayBuffer.isView(x) && arrayOf(x).dtype === dtypes.u8 ? x : undefined;
        if (metric !== undefined && !metrics.includes(metric)) throw new TypeError(`metric: ${show(metric)} is not one of ${metrics.join(', ')}`);
        if (!file && !(x?.shape?.length >= 2)) throw new TypeError(`x: expected { data, shape: [rows, cols] }, or the bytes of a saved index, got ${show(x)}`);
        const given = file ? { data: file } : vectorsOf(x, 'x');
        if (given.cols === 0) throw new RangeError('x.shape: vectors have at least 1 column');
        let instance = this.#instance, context = engines;
        engines();
        // A copy, where the caller may change it while the module comes, or this one's memory may grow away under it.
        if (!instance.exports.nearest || given.data.buffer === instance.memory.buffer) given.data = new Uint8Array(given.data.buffer, given.data.byteOffset, given.data.byteLength).slice();
        if (!instance.exports.nearest) {
            const opened = await (this.#opening ??= this.#open().catch((error) => {
                this.#opening = undefined; // the next call tries again
                throw error;
            }));
            [instance, context] = [opened.instance, () => engines() && opened.context];
        }
        const vectors = file ? readIndex(instance, given.data) : { ...given, metric: metric ?? 'l2' };
        if (metric !== undefined && metric !== vectors.metric) throw new RangeError(`metric: the index was saved with ${vectors.metric}; leave it out`);
        return new Index(instance, context, vectors);
    }
}
