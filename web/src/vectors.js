// SPDX-License-Identifier: AGPL-3.0-or-later
// vectors.js - converts the vectors that an index is given, and warns if they may not be read as the caller meant.
import { dtypes, rowsOf } from './arrays.js';

/** float32 moves only numbers above 32,768 by this much. Embeddings stay far below that, but coordinates and dates do not. */
const ROUNDING_TOLERANCE = 0.001;

/** The dtype of each half-precision result of Index.get, which its Uint16Array does not show. */
const halfDtypes = new WeakMap();

let hasWarnedOfRounding = false, hasWarnedOfIntegers = false;

const isHalf = (dtype) => dtype === dtypes.f16 || dtype === dtypes.bf16;

/** Returns a vector that was copied out of an index. From now on, vectorsOf reads it in that dtype. */
export function noteDtype(vector, dtype) {
    if (isHalf(dtype)) halfDtypes.set(vector, dtype);
    return vector;
}

function numberOfFloat16(bits) {
    const sign = bits >> 15 ? -1 : 1, exponent = (bits >> 10) & 31, fraction = bits & 1023;
    if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
    return sign * (exponent === 0 ? fraction * 2 ** -24 : (1024 + fraction) * 2 ** (exponent - 25));
}

/** Returns the numbers of a half-precision result of Index.get as float32, which holds them exactly. Returns undefined for other lists. */
function decodeHalves(list, argument, stored) {
    const dtype = halfDtypes.get(list);
    if (dtype === dtypes.f16) return Float32Array.from(list, numberOfFloat16);
    if (dtype === dtypes.bf16) return new Float32Array(Uint32Array.from(list, (bits) => bits << 16).buffer);

    if (!hasWarnedOfIntegers && isHalf(stored) && list?.[Symbol.toStringTag] === 'Uint16Array') {
        hasWarnedOfIntegers = true;
        console.warn(`${argument}: a Uint16Array is read as integers, although the index holds ${stored.name}; `
            + `pass { data, dtype: '${stored.name}' } for bit patterns, such as a copy of what get() returned, or dtype: 'u16' for integers`);
    }
    return undefined;
}

/** Warns, once, if float32 is too coarse for these numbers. */
export function warnOfRounding(data, argument) {
    if (hasWarnedOfRounding || !data.some((value) => Math.abs(Math.fround(value) - value) > ROUNDING_TOLERANCE)) return;
    hasWarnedOfRounding = true;
    console.warn(`${argument}: the index rounds to float32, which moves a number by more than ${ROUNDING_TOLERANCE}, so it may find wrong neighbors; `
        + 'create it from a Float64Array, and pass queries as one');
}

/** Converts 64-bit integers, which the engine does not search, to float64. */
function toDoubles(found, argument) {
    const data = Float64Array.from(found.data, Number), lost = found.data.findIndex((value, i) => value !== BigInt(data[i]));
    if (lost >= 0) throw new RangeError(`${argument}: ${found.data[lost]} would be rounded in float64; subtract a common offset`);
    return { ...found, data, dtype: dtypes.f64, Type: Float64Array };
}

/** Validates vectors. A plain array is converted to the dtype `plain`. `stored` is the dtype of the index, if it has one yet. */
export function vectorsOf(x, argument, plain, stored) {
    const found = rowsOf(x, argument, (list) => decodeHalves(list, argument, stored)), { data, dtype } = found;
    if (dtype.name.endsWith('64') && dtype !== dtypes.f64) return toDoubles(found, argument);
    if (Array.isArray(x) && x.length === 0) found.rows = 0;
    if (!Array.isArray(x.data ?? x) || plain === dtype) return found;
    const narrow = new plain.Type(data), lost = narrow.findIndex((value, i) => (plain === dtypes.f32 ? isFinite(value) !== isFinite(data[i]) : value !== data[i]));
    if (lost >= 0) throw new RangeError(`${argument}: ${data[lost]} does not fit ${plain.name}`);
    if (plain === dtypes.f32) warnOfRounding(data, argument);
    return { ...found, data: narrow, dtype: plain, Type: plain.Type };
}
