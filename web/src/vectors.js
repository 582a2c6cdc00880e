// SPDX-License-Identifier: AGPL-3.0-or-later
// vectors.js - converts the vectors that an index is given. They are rounded only to a dtype that the caller has chosen.
import { dtypes, rowsOf } from './arrays.js';

/** How far float32 may move a number of an l2 index, or of a query in a plain array. Numbers below 32 never move so far. */
const TOLERANCE = 1e-6;

const MIN_NORMAL_FLOAT32 = 2 ** -126;

/** The arrays whose numbers float32 holds exactly. */
const narrowTypes = new Set(['Float32Array', 'Float16Array', 'Int8Array', 'Uint8Array', 'Uint8ClampedArray', 'Int16Array', 'Uint16Array']);

const isHalf = (dtype) => dtype === dtypes.f16 || dtype === dtypes.bf16;
const isWide = (dtype) => dtype === dtypes.f64 || dtype === dtypes.i32 || dtype === dtypes.u32;

/** How far rounding to float32 moves a number. It is NaN, and so exceeds no tolerance, if the number is not finite. */
const roundingError = (value) => Math.abs(Math.fround(value) - value);

const withElements = (found, data, dtype) => ({ ...found, data, dtype, Type: dtype.Type });

function numberOfFloat16(bits) {
    const sign = bits >> 15 ? -1 : 1, exponent = (bits >> 10) & 31, fraction = bits & 1023;
    if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
    return sign * (exponent === 0 ? fraction * 2 ** -24 : (1024 + fraction) * 2 ** (exponent - 25));
}

/** Returns the numbers of a stored vector. Half-precision bit patterns become float32, which holds them exactly. */
export function numbersOf(vector, dtype) {
    if (dtype === dtypes.f16) return Float32Array.from(vector, numberOfFloat16);
    return dtype === dtypes.bf16 ? new Float32Array(Uint32Array.from(vector, (bits) => bits << 16).buffer) : vector;
}

/** Converts 64-bit integers, which the engine does not search, to float64. */
function toDoubles(found, argument) {
    const data = Float64Array.from(found.data, Number), lost = found.data.findIndex((value, i) => value !== BigInt(data[i]));
    if (lost >= 0) throw new RangeError(`${argument}: ${found.data[lost]} would be rounded in float64; subtract a common offset`);
    return withElements(found, data, dtypes.f64);
}

function toBytes(found, argument, dtype) {
    const data = new dtype.Type(found.data), lost = data.findIndex((value, i) => value !== found.data[i]);
    if (lost >= 0) throw new RangeError(`${argument}: ${found.data[lost]} does not fit ${dtype.name}`);
    return withElements(found, data, dtype);
}

/**
 * Validates vectors for an index. A plain array becomes bytes for hamming. Otherwise it becomes a float64 copy, and `isCopy` is set;
 * `isNarrow` then says whether its rows were typed arrays that float32 holds.
 */
function read(x, argument, { metric, dtype: stored }) {
    let isNarrow = true;
    const found = rowsOf(x, argument, (list) => {
        const type = list?.[Symbol.toStringTag];
        isNarrow &&= narrowTypes.has(type);
        if (type !== 'Uint16Array' || !isHalf(stored)) return;
        throw new TypeError(`${argument}: a Uint16Array may hold the bit patterns of ${stored.name}, or integers; `
            + `pass { data, dtype: '${stored.name}' } or { data, dtype: 'u16' }`);
    });
    if (found.dtype === dtypes.i64 || found.dtype === dtypes.u64) return toDoubles(found, argument);
    if (Array.isArray(x) && x.length === 0) found.rows = 0;
    if (!Array.isArray(x.data ?? x)) return found;
    return metric === 'hamming' ? toBytes(found, argument, stored ?? dtypes.u8) : Object.assign(found, { isCopy: true, isNarrow });
}

/** Returns the vectors to add to an index. `index` has its metric, and its dtype if it has one yet. */
export function vectorsOf(x, argument, index) {
    const found = read(x, argument, index);
    if (!index.dtype && found.isNarrow) return withElements(found, new Float32Array(found.data), dtypes.f32);

    // Only l2 subtracts, and so loses the digits that nearby vectors differ in.
    const mayMove = index.metric === 'l2' && index.dtype === dtypes.f32 && isWide(found.dtype);
    const moved = mayMove ? found.data.find((value) => roundingError(value) > TOLERANCE && isFinite(Math.fround(value))) : undefined;
    if (moved === undefined) return found;
    throw new RangeError(`${argument}: the index holds float32, which would move ${moved} by more than 1e-6; `
        + 'to accept that, pass a Float32Array, or else rebuild the index from its source in float64');
}

/** Rounds a vector to float32 in place, unless that would move a number by more than the tolerance, or all would underflow. */
function tryToRound(data, first, end, tolerance) {
    let isExact = true, hasNormal = false;
    for (let i = first; i < end; i++) {
        const error = roundingError(data[i]);
        if (error > tolerance) return false;
        isExact &&= !(error > 0);
        hasNormal ||= Math.abs(data[i]) >= MIN_NORMAL_FLOAT32;
    }
    if (!isExact && !hasNormal) return false;
    for (let i = first; i < end; i++) data[i] = Math.fround(data[i]);
    return true;
}

/** Returns the queries to search an index with. A float32 index rounds plain arrays, so that a stored one finds itself at the distance 0. */
export function queriesOf(x, index) {
    const found = read(x, 'queries', index), { data, rows, cols } = found;
    if (!found.isCopy || isWide(index.dtype)) return found;

    const tolerance = index.dtype === dtypes.f32 ? TOLERANCE : 0; // float32 queries are faster
    let rounded = 0;
    for (let row = 0; row < rows; row++) rounded += tryToRound(data, row * cols, (row + 1) * cols, tolerance);
    return rounded === rows ? withElements(found, new Float32Array(data), dtypes.f32) : found;
}
