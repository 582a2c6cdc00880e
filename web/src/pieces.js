// SPDX-License-Identifier: AGPL-3.0-or-later
// pieces.js - copies inputs into WebAssembly memory. Long inputs go through one reused buffer in chunks, and each chunk is processed while
// it is still in the CPU cache. Copying the whole input first would take longer than the selection itself.
import { DESCENDING, kinds } from './arrays.js';

/** Chunk sizes in bytes: for one thread, and per thread if there are several. Rows are processed four at a time. */
const PIECE_BYTES = 1 << 17, THREAD_BYTES = 1 << 19, SIDE_BY_SIDE = 4;

/** A row is streamed (isLong) if it has over LONG_ROW_BYTES bytes, and at most 1 / FEW_OF of its elements have to be kept. */
const LONG_ROW_BYTES = 1 << 20, FEW_OF = 64;

/**
 * Records the `length` of an input, and its `address` if it is in the module's memory. Returns the input. Call this before any export: growth
 * of the memory empties a view of it, but moves nothing.
 */
export function pin(instance, input) {
    input.length = input.data.length;
    input.address = input.data.buffer === instance.memory.buffer ? input.data.byteOffset : undefined;
    return input;
}

/** Returns the addresses of a pinned input and of extra space. The input is copied unless it is already in the module's memory. */
export function bring(instance, { data, dtype, length, address }, sizes) {
    const [copied, ...places] = instance.lay([address === undefined ? length * dtype.size : 0, ...sizes]);
    if (address === undefined) {
        instance.view(dtype.Type, copied, length).set(Array.isArray(data) ? data : new dtype.Type(data.buffer, data.byteOffset, length));
    }
    return [address ?? copied, ...places];
}

/** Returns a pinned input of `rows` rows that views the elements [from, to) of another, without a copy. */
export function partOf(input, from, to, rows) {
    const { data, dtype, address } = input, length = Math.min(to, input.length) - from;
    if (length === input.length) return input;
    if (address === undefined) return { ...input, rows, length, data: data.subarray(from, to) };
    return { ...input, rows, length, data: undefined, address: address + from * dtype.size };
}

/** Converts a selection to the arguments of a stream: the ranks [first, last), and `how` with DESCENDING set to match. */
function windowOf(cols, { kind, how, lo, hi }) {
    if (kind === kinds.window) return { first: lo, last: hi, how };
    const first = kind === kinds.midk ? Math.floor((cols - hi) / 2) : 0;
    return { first, last: first + hi, how: kind === kinds.topk ? how | DESCENDING : how & ~DESCENDING };
}

/** Returns whether to stream each row in chunks, which keeps only the best elements so far, instead of copying all of it. */
function isLong({ dtype, cols }, request) {
    const { first, last } = windowOf(cols, request);
    return cols * dtype.size > LONG_ROW_BYTES && first >= 0 && first <= last && last <= cols && Math.min(last, cols - first) <= cols / FEW_OF;
}

/** Selects from each row in turn by pushing its chunks through a stream. Fills and returns `result`. */
function selectLong(instance, context, input, request, result) {
    const { dtype, rows, cols } = input, { first, last, how } = windowOf(cols, request), width = last - first;
    const { stream_open: open, stream_push: push, stream_finish: finish, stream_close: close } = instance.exports;
    const some = PIECE_BYTES / dtype.size;
    for (let row = 0; row < rows; row++) {
        const stream = instance.address(open(context, how, dtype.number, first, last, cols));
        try {
            for (let at = row * cols, end = at + cols; at < end; at += some) {
                const piece = partOf(input, at, Math.min(at + some, end), 1);
                instance.check(push(stream, bring(instance, piece, [])[0], piece.length));
            }
            const [values, indices] = instance.lay([width * dtype.size, width * 8]);
            instance.check(finish(stream, values, indices, width));
            result.values.set(instance.view(input.Type, values, width), row * width);
            if (result.indices instanceof BigInt64Array) {
                result.indices.set(instance.view(BigInt64Array, indices, width), row * width);
            } else {
                const words = instance.view(Int32Array, indices, 2 * width); // the lower one of each index first
                for (let i = 0; i < width; i++) result.indices[row * width + i] = words[2 * i];
            }
        } finally {
            close(stream);
        }
    }
    return result;
}

/**
 * Runs a selection on each row of `input`, and returns { values, indices }.
 * @param {object} request kind, how, lo and hi are the arguments of the `select` export, and IndexType is the array type of the indices.
 * isWhole forbids splitting the input into chunks, so that an error message gives the right row number.
 */
export function select(instance, context, input, request) {
    const { dtype, rows, cols } = pin(instance, input), { kind, how, lo, hi, IndexType, isWhole } = request, threads = instance.exports.threads(context);
    const width = Math.min(Math.max(hi - lo, 0), cols); // of what the library refuses, any
    const result = { values: new input.Type(rows * width), indices: new IndexType(rows * width) };
    const isHere = isWhole || input.address !== undefined;
    if (!isHere && isLong(input, request)) return selectLong(instance, context, input, request, result);
    const rowBytes = cols * dtype.size, fitting = Math.floor((threads === 1 ? PIECE_BYTES : threads * THREAD_BYTES) / rowBytes);
    const atOnce = isHere ? rows : Math.max(fitting, rowBytes > PIECE_BYTES ? 1 : SIDE_BY_SIDE);
    let row = 0;
    do { // once at least: the library says what it refuses
        const some = Math.min(atOnce, rows - row), count = some * width;
        const [at, values, indices] = bring(instance, partOf(input, row * cols, (row + some) * cols, some),
            [count * dtype.size, count * IndexType.BYTES_PER_ELEMENT]);
        instance.check(instance.exports.select(context, kind, how, dtype.number, at, some, cols, lo, hi, values, indices));
        result.values.set(instance.view(input.Type, values, count), row * width);
        result.indices.set(instance.view(IndexType, indices, count), row * width);
        row += some;
    } while (row < rows);
    return result;
}
