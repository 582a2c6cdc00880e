// SPDX-License-Identifier: AGPL-3.0-or-later
// arrays.js - validates arguments, and describes typed arrays as rows of one of the library's twelve dtypes.
import { isDetached } from './module.js';

/** The selection kinds of include/spiraltorch/rank.h, followed by the bits of the exports' `how` argument (exports.h). */
export const kinds = { topk: 1, midk: 2, bottomk: 3, window: 4 };
export const DESCENDING = 1;
const UNSORTED = 2, WIDE_INDICES = 4, NAN_SHIFT = 3;
/** The nesting of plain arrays is followed this far, which stops at one that contains itself. */
const MAX_AXES = 32;
const nanRules = ['greatest', 'least', 'last', 'error'];
export const selectOptions = ['sorted', 'nan', 'indices'];
export const windowOptions = [...selectOptions, 'descending'];

/** Names, numbers (include/spiraltorch/dtype.h) and array types. Half precision is stored in 16-bit words. */
export const dtypes = {
    f32: { number: 1, Type: Float32Array },
    f64: { number: 2, Type: Float64Array },
    f16: { number: 3, Type: Uint16Array },
    bf16: { number: 4, Type: Uint16Array },
    i8: { number: 5, Type: Int8Array },
    u8: { number: 6, Type: Uint8Array },
    i16: { number: 7, Type: Int16Array },
    u16: { number: 8, Type: Uint16Array },
    i32: { number: 9, Type: Int32Array },
    u32: { number: 10, Type: Uint32Array },
    i64: { number: 11, Type: BigInt64Array },
    u64: { number: 12, Type: BigUint64Array },
};
for (const [name, dtype] of Object.entries(dtypes)) Object.assign(dtype, { name, size: dtype.Type.BYTES_PER_ELEMENT });

/**
 * Maps a typed array's class name to its dtype. Unlike instanceof, a name also matches arrays from other realms, such as iframes.
 * Subclasses, such as Node's Buffer, have their base class's Symbol.toStringTag, and so match too.
 */
const natural = new Map(Object.values(dtypes).filter(({ name }) => !name.endsWith('f16')).map((dtype) => [dtype.Type.name, { dtype, Type: dtype.Type }]));
natural.set('Uint8ClampedArray', { dtype: dtypes.u8, Type: Uint8ClampedArray });
if (typeof Float16Array === 'function') natural.set('Float16Array', { dtype: dtypes.f16, Type: Float16Array });

/** The dtype of a name. */
export function dtypeOf(name, argument = 'dtype') {
    word(name, Object.keys(dtypes), argument);
    return dtypes[name];
}

export const dtypeByNumber = (number) => Object.values(dtypes)[number - 1];

/** Formats any value briefly, for an error message. */
export function show(value) {
    if (typeof value === 'string') return `"${value.slice(0, 40)}"`;
    if (typeof value === 'bigint') return `${value}n`.slice(0, 40);
    if (value === null || typeof value !== 'object') return String(value).slice(0, 40);
    return `${/^[aeiou]/i.test(value.constructor?.name ?? '') ? 'an' : 'a'} ${value.constructor?.name ?? 'object'}`;
}

export const wrongType = (argument, expected, value) => new TypeError(`${argument}: expected ${expected}, got ${show(value)}`);

/** Any safe integer from `least` on. */
export function integer(value, argument, least = -Infinity) {
    if (typeof value !== 'number') throw wrongType(argument, 'a number', value);
    if (!Number.isSafeInteger(value)) throw new RangeError(`${argument}: ${value} is not an integer`);
    if (value < least) throw new RangeError(`${argument}: is ${value}, and must be at least ${least}`);
    return value;
}

/** Returns `value` if it is an integer that fits a 32-bit WebAssembly argument, and throws otherwise. The C library checks its range. */
export function whole(value, argument) {
    if (typeof value !== 'number') throw wrongType(argument, 'a number', value);
    if (!Number.isInteger(value) || Math.abs(value) >= 2 ** 31) {
        throw new RangeError(`${argument}: ${value} is ${Number.isInteger(value) ? 'out of the 32-bit range' : 'not an integer'}`);
    }
    return value;
}

/** Like whole(), but also throws for a negative value. */
export function countOf(value, argument) {
    if (whole(value, argument) < 0) throw new RangeError(`${argument}: ${value} is negative`);
    return value;
}

/** A number that asks for all there is, Infinity too, as one that no array exceeds. */
export const atMost31Bits = (value) => (typeof value === 'number' ? Math.min(value, 2 ** 31 - 1) : value);

/** Returns the index of `value` in `words`, the allowed strings of an argument. Throws if it is not among them. */
export function word(value, words, argument) {
    const position = words.indexOf(value);
    if (position < 0) throw new TypeError(`${argument}: ${show(value)} is not one of ${words.join(', ')}`);
    return position;
}

/** Checks an options object. Unknown keys throw, so that a typo does not silently give the default. */
export function optionsOf(options, names, argument = 'options') {
    if (options === undefined) return {};
    if (typeof options !== 'object' || options === null || Symbol.iterator in options) {
        throw wrongType(argument, `{ ${names.join(', ')} }`, options);
    }
    for (const name of Object.keys(options)) if (options[name] !== undefined) word(name, names, argument);
    return options;
}

/** Validates the keys of a selection's options, and returns the options. Only a window accepts `descending`. */
export function optionsFor(kind, options) {
    return optionsOf(options, kind === kinds.window ? windowOptions : selectOptions);
}

/** The ranks lo and hi of a selection of so many columns: a window has what is there, as slice does. */
export function ranksOf(kind, lo, hi, cols) {
    return kind === kinds.window && lo <= hi ? [Math.min(lo, cols), Math.min(hi, cols)] : [lo, hi];
}

/** Returns `value` if it is a boolean, and throws otherwise. */
export function flag(value, argument) {
    if (typeof value !== 'boolean') throw wrongType(argument, 'true or false', value);
    return value;
}

/** The array type of indices. */
export function indexTypeOf(Type = Int32Array) {
    if (Type === Int32Array || Type === BigInt64Array) return Type;
    throw new TypeError(`indices: expected Int32Array or BigInt64Array, got ${typeof Type === 'function' ? Type.name : show(Type)}`);
}

/** Validates the options that selections and streams share, and packs them into the exports' `how` bit mask. */
export function howOf({ sorted = true, nan = 'greatest', descending = false, indices } = {}) {
    return (flag(descending, 'descending') ? DESCENDING : 0) | (flag(sorted, 'sorted') ? 0 : UNSORTED) |
        (indexTypeOf(indices) === BigInt64Array ? WIDE_INDICES : 0) | (word(nan, nanRules, 'nan') << NAN_SHIFT);
}

/** The number of elements of a shape. */
export const product = (sizes) => sizes.reduce((all, size) => all * size, 1);

/** Rows and columns of a shape with any number of axes. length: that of its array, if there is one yet. */
export function shapeOf(shape, length, argument) {
    if (shape === undefined) return { rows: 1, cols: length };
    if (!Array.isArray(shape) || shape.length === 0) throw new TypeError(`${argument}.shape: expected sizes, such as [rows, cols]`);
    shape.forEach((size, axis) => countOf(size, `${argument}.shape[${axis}]`));
    const cols = shape[shape.length - 1], rows = product(shape.slice(0, -1));
    if (length !== undefined && rows * cols !== length) {
        throw new RangeError(`${argument}.shape: ${shape.join(' x ')} is ${rows * cols} elements, and the array has ${length}`);
    }
    return { rows: whole(rows, `${argument}.shape`), cols };
}

/**
 * Returns the shape of an object that wraps an array. Tensors of ONNX Runtime and Transformers.js call it `dims`. Objects from other
 * packages may have extra keys, but plain literals may not.
 */
export function declaredShape(x, argument) {
    if (x.constructor === Object) optionsOf(x, ['data', 'shape', 'dims', 'dtype'], argument);
    return x.shape ?? x.dims;
}

export const isList = (value) => Array.isArray(value) || ArrayBuffer.isView(value);

/** Converts a plain array of numbers, or of rows of equal length, to float64. null and undefined become NaN. See arrayOf for `inspect`. */
function flatten(x, argument, inspect) {
    const shape = [];
    for (let list = x; isList(list) && shape.length < MAX_AXES; list = list[0]) shape.push(list.length);
    const data = new Float64Array(product(shape));
    const copy = (list, axis, first) => {
        const size = shape[axis];
        if (!isList(list) || list.length !== size) throw new RangeError(`${argument}: its rows must all have ${size} elements, like the first`);
        if (axis + 1 === shape.length) inspect?.(list);
        if (axis + 1 < shape.length) for (let i = 0; i < size; i++) copy(list[i], axis + 1, first * size + i);
        else for (let i = 0, at = first * size; i < size; i++) {
            const value = list[i] ?? NaN;
            if (typeof value !== 'number') throw new TypeError(`${argument}: expected numbers, got ${show(value)} at position ${at + i}`);
            data[at + i] = value;
        }
    };
    copy(x, 0, 0);
    return { data, shape };
}

/**
 * Returns an array's typed elements, dtype, type and shape, if it has one. It comes alone, or as `data` of an object.
 * The optional function `inspect` sees each list of elements whose dtype is not stated.
 */
export function arrayOf(x, argument = 'x', inspect = undefined) {
    const isBare = isList(x), given = isBare ? x : x?.data;
    const flat = Array.isArray(given) ? flatten(given, argument, inspect) : undefined;
    if (inspect && !flat && (x?.dtype ?? x?.type) === undefined) inspect(given);
    const data = flat?.data ?? given;
    const own = ArrayBuffer.isView(data) ? natural.get(data[Symbol.toStringTag]) : undefined;
    if (!own) throw wrongType(argument, 'an array, or { data, shape, dtype } with one', data ?? x);
    if (isDetached(data)) throw new TypeError(`${argument}: its memory is detached; it was transferred, or belongs to an older view of an array of this package`);
    const shape = (isBare ? undefined : declaredShape(x, argument)) ?? flat?.shape;
    const dtype = isBare ? own.dtype : x.dtype !== undefined ? dtypeOf(x.dtype, `${argument}.dtype`) : x.type === 'float16' ? dtypes.f16 : own.dtype;
    if (dtype !== own.dtype && dtype.Type !== own.Type) {
        throw new TypeError(`${argument}.dtype: ${dtype.name} must be stored in a ${dtype.Type.name}, not in a ${own.Type.name}`);
    }
    return { data, dtype, Type: own.Type, shape };
}

/**
 * An array, or an object with one, as rows: the last axis is ranked.
 * @returns {{ data: ArrayBufferView, dtype: object, Type: Function, shape?: number[], rows: number, cols: number }}
 */
export function rowsOf(x, argument = 'x', inspect = undefined) {
    const { data, dtype, Type, shape } = arrayOf(x, argument, inspect), { rows, cols } = shapeOf(shape, data.length, argument);
    return { data, dtype, Type, shape, rows, cols }; // spreading the two would take as long as a small selection
}

/**
 * Returns the bits of `value` as a 16-bit float, rounded to nearest even. `fraction` and `bias` are the format's mantissa bits and exponent
 * bias: 10 and 15 for f16, 7 and 127 for bf16.
 */
function halfOf(value, fraction, bias) {
    const sign = value < 0 || Object.is(value, -0) ? 0x8000 : 0, size = Math.abs(value), infinity = (2 * bias + 1) << fraction;
    if (size === Infinity) return sign | infinity;
    let exponent = Math.max(Math.floor(Math.log2(size)), 1 - bias);
    if (size < 2 ** exponent && exponent > 1 - bias) exponent--; // log2 is rounded, too
    const scaled = size * 2 ** (fraction - exponent), floor = Math.floor(scaled), rest = scaled - floor;
    const whole = floor + (rest > 0.5 || (rest === 0.5 && floor % 2 === 1) ? 1 : 0); // with the leading bit, unless it is subnormal
    return sign | Math.min(whole + ((exponent + bias - 1) << fraction), infinity);
}

/** Converts two bounds to an array of the dtype. For integers, they are rounded inward. */
export function boundsOf(lower, upper, { name, number, size, Type }) {
    for (const [argument, bound] of [['lower', lower], ['upper', upper]]) {
        if (typeof bound !== 'number' && typeof bound !== 'bigint') throw wrongType(argument, 'a number', bound);
        if (Number.isNaN(bound))
            throw new RangeError(`${argument}: is NaN, which is not a valid bound; use -Infinity or Infinity for an open end`);
    }
    if (name === 'f16') return Type.of(halfOf(Number(lower), 10, 15), halfOf(Number(upper), 10, 15));
    if (name === 'bf16') return Type.of(halfOf(Number(lower), 7, 127), halfOf(Number(upper), 7, 127));
    if (number <= dtypes.f64.number) return Type.of(Number(lower), Number(upper));
    const bits = BigInt(8 * size), isSigned = name[0] === 'i', toElement = size === 8 ? BigInt : Number;
    const least = isSigned ? -(1n << (bits - 1n)) : 0n, most = (1n << (isSigned ? bits - 1n : bits)) - 1n;
    const integer = (bound, round) => (typeof bound === 'bigint' ? bound : bound === Infinity ? most + 1n : bound === -Infinity ? least - 1n : BigInt(round(bound)));
    const low = integer(lower, Math.ceil), high = integer(upper, Math.floor);
    if (low > most || high < least) return Type.of(toElement(most), toElement(least)); // the range is empty
    return Type.of(toElement(low < least ? least : low), toElement(high > most ? most : high));
}
