// SPDX-License-Identifier: AGPL-3.0-or-later
// search.js - the vector index of include/spiraltorch/index.h, in WebAssembly memory.
import { arrayOf, atMost31Bits, countOf, dtypeByNumber, dtypes, flag, optionsOf, word, wrongType } from './arrays.js';
import { bytesOf, released } from './module.js';
import { bring, partOf, pin } from './pieces.js';
import { numbersOf, queriesOf, vectorsOf } from './vectors.js';

/** As include/spiraltorch/nearest.h numbers them. */
const metrics = ['l2', 'dot', 'cosine', 'hamming'];

/** A large matrix is copied in pieces of this size, so that the module does not need memory for it twice. */
const PIECE_BYTES = 1 << 25;

/** The state of each result of Index.filter. */
const filterStates = new WeakMap();

/** Whether a value is a Map, of any realm, or a plain object. */
function isMapping(value) {
    const tag = Object.prototype.toString.call(value);
    return tag === '[object Map]' || (tag === '[object Object]' && !value[Symbol.iterator]);
}

/** Validates one id or an iterable of them. `data` has their int64 values, or their NUL-terminated UTF-8. */
function idsOf(given, argument, skipsNull = false) {
    if (isMapping(given)) {
        throw new TypeError(`${argument}: is a Map or an object, whose values would be ignored; give an array of the ids that you mean, such as its keys`);
    }
    let list = [given];
    if (typeof given === 'object' && given?.[Symbol.iterator]) list = skipsNull ? [...given].filter((id) => id !== null) : Array.from(given);
    const isText = typeof list[0] === 'string';
    for (const id of list) {
        if (isText ? typeof id === 'string' && !/[\0\p{Cs}]/u.test(id) : Number.isSafeInteger(id) || (typeof id === 'bigint' && BigInt.asIntN(64, id) === id)) continue;
        throw wrongType(argument, isText ? 'only strings, without NUL or lone surrogates' : 'only integers, or only strings', id);
    }
    const count = list.length, data = isText ? bytesOf(`${list.join('\0')}\0`) : BigInt64Array.from(list, BigInt);
    return { count, isText, data, bytes: 8 * count + (isText ? data.length : 0) };
}

/**
 * Whether integer ids are a mask by mistake: there is one for every vector, over half are 0 or 1, and one of these repeats. With up to two
 * vectors, a mask is also an ordinary list.
 */
function looksLikeMask({ count, isText, data }, rows) {
    if (isText || rows < 3 || count < rows) return false;
    let zeros = 0, ones = 0;
    for (const id of data) {
        if (id === 0n) zeros++;
        else if (id === 1n) ones++;
    }
    return 2 * (zeros + ones) > count && (zeros > 1 || ones > 1);
}

/** Writes the result of idsOf to `address`, and returns the C arguments `ids` and `names`, of which one is NULL. */
function putIds(instance, { count, isText, data }, address) {
    if (!isText) return [instance.put(data, address), 0];
    const text = instance.put(data, address + 8 * count), names = instance.view(Uint32Array, address, count);
    for (let i = 0, at = 0; i < count; i++, at = data.indexOf(0, at) + 1) names[i] = text + at;
    return [0, address];
}

/** Copies the pinned bytes of a saved index to a block that the index will own, and returns its address. */
function copyOfFile(instance, { data, length, address }) {
    const block = instance.allocate(length);
    return instance.put(address === undefined ? data : instance.view(Uint8Array, address, length), block);
}

/** Returns a function that closes an index and its filters. It is made here so that it does not keep the index from being collected. */
const closerOf = (exports, context, handle, filters) => () => {
    filters.forEach((filter) => filter.close());
    if (isOpen(context)) exports.index_close(handle);
};

/** Once an engine is closed, its memory is released as a whole. */
function isOpen(context) {
    try {
        return context() !== 0;
    } catch {
        return false;
    }
}

/** Adds the state of a filter to the open `filters` of its index, and returns it. */
function trackFilter(exports, context, handle, filters) {
    const state = { handle, close: () => void (filters.delete(state) && isOpen(context) && exports.filter_close(handle)) };
    filters.add(state);
    return state;
}

class Index {
    #instance;
    #context;
    #handle;
    #close;
    #filters = new Set();
    #info = { cols: 0 };
    #ids;
    /** Whether it is an unchanged matrix, whose ids are its row numbers. */
    #isMatrix = false;

    static async open(extension, x, options) {
        const { metric, ids, firstPass = true } = optionsOf(options, ['metric', 'ids', 'firstPass']);
        const code = word(metric ?? 'l2', metrics, 'metric'), noFirstPass = !flag(firstPass, 'firstPass');
        const bytes = Object.prototype.toString.call(x) === '[object ArrayBuffer]' ? new Uint8Array(x) : x;
        const isFile = ArrayBuffer.isView(bytes) && arrayOf(bytes).dtype === dtypes.u8;
        const input = isFile ? arrayOf(bytes) : x && vectorsOf(x, 'x', { metric });
        if (!isFile && !(input?.shape?.length >= 2) && input?.rows !== 0) {
            throw wrongType('x', '{ data, shape: [rows, cols] }, an array of vectors, or the bytes of a saved index', x);
        }
        if (input.shape?.length >= 2 && input.cols === 0) throw new RangeError('x.shape: vectors have at least 1 column');
        if (isFile && ids !== undefined) throw new TypeError('ids: a saved index has its own; leave them out');
        const given = ids === undefined ? undefined : idsOf(ids, 'ids');
        const { instance, context } = extension.ready('index_open') ?? await extension.open('index_open', input), { exports } = instance;
        pin(instance, input);
        const index = new Index(instance, context, instance.result(isFile
            ? exports.index_load(context(), copyOfFile(instance, input), input.length, noFirstPass)
            : exports.index_open(context(), code, noFirstPass)));
        try {
            if (!isFile) index.#fill(input, given);
            else if (metric !== undefined && metric !== index.metric) throw new RangeError(`metric: the index was saved with ${index.metric}; leave it out`);
            else void index.ids; // they stay readable after free()
        } catch (error) {
            index.free();
            throw error;
        }
        return index;
    }

    constructor(instance, context, handle) {
        [this.#instance, this.#context, this.#handle] = [instance, context, handle];
        this.#close = closerOf(instance.exports, context, handle, this.#filters);
        released?.register(this, this.#close, this);
        this.#changed();
        Object.freeze(this);
    }

    get rows() {
        return this.#info.rows;
    }

    get cols() {
        return this.#info.cols;
    }

    get metric() {
        return this.#info.metric;
    }

    get ids() {
        if (this.#isMatrix) return undefined;
        return (this.#ids ??= this.#call([8 * this.rows], (exports, handle, [ids]) => {
            this.#instance.check(exports.index_ids(handle, ids, this.rows));
            return this.#idsAt(ids, this.rows);
        }));
    }

    add(vectors, options) {
        const { ids, replace = false } = optionsOf(options, ['ids', 'replace']), given = ids === undefined ? undefined : idsOf(ids, 'ids');
        const input = pin(this.#instance, vectorsOf(vectors, 'vectors', this.#info));
        return this.#add(input, given, flag(replace, 'replace'), (address, count) => this.#idsAt(address, count));
    }

    remove(ids) {
        const removed = this.#withIds(this.#idsOf(ids, 'ids'), 0, (exports, handle, list, found) => this.#instance.result(exports.index_remove(handle, ...list, found)));
        if (removed > 0) this.#changed();
        return removed;
    }

    has(id) {
        return this.get(id) !== undefined;
    }

    get(id) {
        const { dtype, cols, hasNames } = this.#info;
        if (typeof id === 'object') throw wrongType('id', 'one integer or string', id);
        if (this.#open && (!dtype || (typeof id === 'string') !== hasNames)) return undefined;
        return this.#withIds(this.#idsOf(id, 'id'), cols * dtype.size, (exports, handle, [ids, names], elements) => {
            const found = this.#instance.result(exports.index_get(handle, ids, names, elements));
            return found ? numbersOf(this.#instance.take(dtype.Type, elements, cols), dtype) : undefined;
        });
    }

    filter(ids) {
        const state = this.#openFilter(this.#idsOf(ids, 'ids')), filter = Object.freeze({ free: state.close });
        filterStates.set(filter, state);
        released?.register(filter, state.close);
        return filter;
    }

    search(queries, k, options) {
        const { keep, search, leaveOut } = optionsOf(options, ['keep', 'search', 'leaveOut']), temporary = [];
        countOf(atMost31Bits(k), 'k');

        // All arrays are read first, because each filter may grow this module's memory, and `keep` that of any.
        const input = queriesOf(queries, this.#info);
        if (keep !== undefined) input.data = input.data.slice();
        pin(this.#instance, input);
        const lists = Object.entries({ search, leaveOut }).map(([name, ids]) =>
            ({ name, ids, given: ids === undefined || filterStates.has(ids) ? undefined : this.#idsOf(ids, name) }));
        const mask = keep === undefined ? undefined : this.#maskOf(keep);
        this.#checkCols(input, 'queries');
        try {
            const filters = lists.map(({ name, ids, given }) => {
                if (ids === undefined) return 0;
                const state = given ? this.#openFilter(given) : filterStates.get(ids);
                if (given) temporary.push(state);
                if (this.#open && !this.#filters.has(state)) throw new TypeError(`${name}: the filter has been freed, or belongs to another index`);
                return state.handle;
            });
            return this.#search(input, Math.min(k, this.rows), mask, filters);
        } finally {
            temporary.forEach((state) => state.close());
        }
    }

    toBytes() {
        const instance = this.#instance, pieces = [];
        let size = 0;
        instance.onBytes = (at, bytes) => {
            pieces.push([bytes.slice(), at]);
            size = Math.max(size, at + bytes.length);
        };
        try {
            instance.check(instance.exports.index_write(this.#open));
        } finally {
            instance.onBytes = undefined;
        }
        const file = new Uint8Array(size);
        for (const piece of pieces) file.set(...piece);
        return file;
    }

    free() {
        if (this.#handle === 0) return;
        released?.unregister(this);
        this.#close();
        this.#handle = 0;
    }

    get #open() {
        this.#context();
        if (this.#handle === 0) throw new Error('index: it has been freed');
        return this.#handle;
    }

    /** Calls use(exports, handle, addresses) with scratch memory of these sizes. */
    #call(sizes, use) {
        const instance = this.#instance, handle = this.#open;
        return instance.within(() => use(instance.exports, handle, instance.lay(sizes)));
    }

    #changed() {
        const [metric, dtype, hasNames, rows, cols] = [0, 1, 2, 3, 4].map((field) => this.#instance.exports.index_info(this.#handle, field));
        this.#info = { metric: metrics[metric], dtype: dtypeByNumber(dtype), hasNames: hasNames === 1, rows, cols: cols || this.cols };
        this.#ids = undefined;
        this.#isMatrix = false;
    }

    #checkCols({ rows, cols }, argument) {
        if (cols === this.cols || this.cols === 0 || rows + cols === 0) return;
        throw new RangeError(`${argument}: have ${cols} columns, and the index has ${this.cols}; give several as { data, shape: [count, ${this.cols}] }`);
    }

    /** Reads int64 ids, and returns them as callers know them. */
    #idsAt(address, count) {
        const instance = this.#instance;
        return Array.from(instance.take(BigInt64Array, address, count), (id) => {
            if (this.#info.hasNames && id === -1n) return null;
            if (this.#info.hasNames) return instance.text(instance.result(instance.exports.index_name(this.#handle, id)));
            return Number.isSafeInteger(Number(id)) ? Number(id) : id;
        });
    }

    /** Like idsOf, but skips the padding of a result, and checks that the ids are of this index's kind and are no mask. */
    #idsOf(ids, argument) {
        const { dtype, hasNames, rows } = this.#info, given = idsOf(ids, argument, hasNames);
        if (dtype && given.count > 0 && given.isText !== hasNames) throw new TypeError(`${argument}: the ids of this index are ${hasNames ? 'strings' : 'integers'}`);
        if (looksLikeMask(given, rows)) {
            throw new RangeError(`${argument}: looks like a mask, but integers are ids; for a mask, pass the ids that it selects, or search with `
                + '{ keep: (row) => mask[row] }; for a list of ids, drop its repeats with new Set(ids)');
        }
        return given;
    }

    /** Calls use(exports, handle, [ids, names, count], scratch). The scratch memory has `bytes`, and at least 8 per id. */
    #withIds(given, bytes, use) {
        return this.#call([given.bytes, Math.max(bytes, 8 * given.count)], (exports, handle, [list, scratch]) =>
            use(exports, handle, [...putIds(this.#instance, given, list), given.count], scratch));
    }

    #openFilter(given) {
        const filter = this.#withIds(given, 0, (exports, handle, list) => exports.filter_open(handle, ...list));
        return trackFilter(this.#instance.exports, this.#context, this.#instance.result(filter), this.#filters);
    }

    #fill(input, ids) {
        const { rows, cols, dtype } = input, step = ids ? rows : Math.ceil(PIECE_BYTES / (cols * dtype.size));
        this.#info.cols = cols;
        for (let row = 0; row === 0 || row < rows; row += step || 1) {
            this.#add(partOf(input, row * cols, (row + step) * cols, Math.min(step, rows - row)), ids, false);
        }
        this.#isMatrix = !ids && cols > 0;
    }

    #add(input, ids, replace, read) {
        const instance = this.#instance, handle = this.#open, { dtype, rows, cols } = input;
        this.#checkCols(input, 'vectors');
        if (ids && ids.count !== rows) throw new RangeError(`ids: has ${ids.count} elements, and there are ${rows} vectors`);
        return rows === 0 ? [] : instance.within(() => {
            const [at, list, added] = bring(instance, input, [ids?.bytes ?? 0, 8 * rows]);
            instance.check(instance.exports.index_add(handle, dtype.number, at, rows, cols, ...(ids ? putIds(instance, ids, list) : [0, 0]), replace, added));
            this.#changed();
            return read?.(added, rows);
        });
    }

    #maskOf(keep) {
        if (typeof keep !== 'function') throw wrongType('keep', "a function of a row's number", keep);
        const info = this.#info, mask = new Uint8Array(info.rows);
        for (let row = 0; row < mask.length; row++) {
            const isKept = keep(row);
            if (typeof isKept?.then === 'function') throw new TypeError('keep: returned a promise; the filter must be synchronous');
            if (isKept) mask[row] = 1;
        }
        if (info !== this.#info) throw new Error('keep: it changed the index');
        return mask;
    }

    #search(input, k, mask, filters) {
        const instance = this.#instance, handle = this.#open, size = input.rows * k;
        return instance.within(() => {
            const [at, kept, ids, values, indices] = bring(instance, input, [mask?.length ?? 0, 8 * size, 8 * size, 4 * size]);
            const count = size && instance.result(instance.exports.index_search(handle, input.dtype.number, at, input.rows, k,
                mask ? instance.put(mask, kept) : 0, ...filters, ids, values, indices));
            const found = { values: instance.take(Float64Array, values, count), indices: instance.take(Int32Array, indices, count) };
            return this.#isMatrix ? found : { ...found, ids: this.#idsAt(ids, count) };
        });
    }
}

export const openIndex = Index.open;
