// SPDX-License-Identifier: AGPL-3.0-or-later
// reference.mjs - what a selection must give, by sorting whole rows; and random rows to compare it on.
import { dtypes } from '../../build/web/package/arrays.js';

/** A number from a seed (splitmix32), so that a failure can be seen again. */
export function randomFrom(seed) {
    let state = seed >>> 0;
    const next = () => {
        state = (state + 0x9e3779b9) >>> 0;
        let z = state;
        z = Math.imul(z ^ (z >>> 16), 0x85ebca6b);
        z = Math.imul(z ^ (z >>> 13), 0xc2b2ae35);
        return (z ^ (z >>> 16)) >>> 0;
    };
    return { bits: next, below: (count) => next() % count, pick: (list) => list[next() % list.length] };
}

/** An element as a number, by its dtype; half precision by its bits. */
export function numberOf(dtype, element) {
    if (dtype === 'bf16') return new Float32Array(new Uint32Array([element << 16]).buffer)[0];
    if (dtype !== 'f16') return element;
    const sign = element >> 15 ? -1 : 1, exponent = (element >> 10) & 31, fraction = element & 1023;
    if (exponent === 31) return fraction ? NaN : sign * Infinity;
    return sign * (exponent === 0 ? fraction * 2 ** -24 : (fraction + 1024) * 2 ** (exponent - 25));
}

/** The indices of a row in the order of ranks: by value, then by index, and NaN where the rule has it. */
function ranked(dtype, row, descending, nan) {
    const numbers = Array.from(row, (element) => numberOf(dtype, element));
    const side = { greatest: descending ? -1 : 1, least: descending ? 1 : -1, last: 1 }[nan];
    return numbers.map((_, index) => index).sort((a, b) => {
        const x = numbers[a], y = numbers[b], xIsNan = x !== x, yIsNan = y !== y;
        if (xIsNan || yIsNan) return xIsNan && yIsNan ? a - b : xIsNan ? side : -side;
        if (x === y) return a - b;
        return (x < y) !== descending ? -1 : 1;
    });
}

/** Elements at places, by their bytes: a number that is read and written may lose bits of a NaN. */
function gather(data, places) {
    const size = data.BYTES_PER_ELEMENT, from = new Uint8Array(data.buffer, data.byteOffset, data.byteLength), made = new Uint8Array(places.length * size);
    places.forEach((place, at) => made.set(from.subarray(place * size, (place + 1) * size), at * size));
    return new data.constructor(made.buffer);
}

/** The answer for rows of cols elements: kind is topk, midk, bottomk or window. */
export function select({ kind, dtype, data, rows, cols, k, lo, hi, descending, sorted, nan }) {
    const from = kind === 'midk' ? Math.floor((cols - k) / 2) : kind === 'window' ? lo : 0, to = kind === 'window' ? hi : from + k;
    const indices = [];
    for (let row = 0; row < rows; row++) {
        const kept = ranked(dtype, data.subarray(row * cols, (row + 1) * cols), kind === 'topk' || (kind === 'window' && descending), nan).slice(from, to);
        indices.push(...(sorted ? kept : kept.sort((a, b) => a - b)));
    }
    const width = to - from;
    return { indices, values: gather(data, indices.map((index, at) => Math.floor(at / width) * cols + index)) };
}

/** The elements between two bounds, which are numbers of the dtype. */
export function band({ dtype, data, rows, cols, lower, upper }) {
    const counts = [], indices = [], places = [];
    for (let row = 0; row < rows; row++) {
        let count = 0;
        for (let col = 0; col < cols; col++) {
            const element = data[row * cols + col], number = numberOf(dtype, element);
            if (!(number >= lower && number <= upper)) continue;
            count++;
            indices.push(col);
            places.push(row * cols + col);
        }
        counts.push(count);
    }
    return { counts, indices, values: gather(data, places) };
}

/** The bits of a number in half precision, rounded toward zero. float16 has its limits, and no subnormal numbers. */
function halfBits(dtype, number) {
    const [word] = new Uint32Array(Float32Array.of(number).buffer);
    if (dtype === 'bf16') return word >>> 16;
    return ((word >>> 16) & 0x8000) | Math.min(Math.max(((word & 0x7fffffff) >>> 13) - ((127 - 15) << 10), 0), 0x7bff);
}

/** Numbers as programs have them: uniform, normal, skewed, small counts, or half zeros. Only these reach the methods that use a sample. */
export function ordinaryElements(random, dtype, count) {
    const uniform = () => (random.bits() + 0.5) / 2 ** 32;
    const normal = () => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform());
    const source = random.pick([uniform, normal, () => Math.exp(3 * normal()), () => random.below(30), () => random.below(2) * normal()]);
    const { Type } = dtypes[dtype], isWideInteger = dtype === 'i64' || dtype === 'u64';
    const convert = (number) => (dtype.endsWith('f16') ? halfBits(dtype, number) : number * 1000);
    return Type.from({ length: count }, () => (isWideInteger ? BigInt(Math.round(source() * 1e9)) : convert(source())));
}

/** Random elements of any bits, or ordinary numbers, or of few values, so that many are equal; NaN, zeros of both signs and infinities among them. */
export function elements(random, dtype, count) {
    const { Type, size } = dtypes[dtype], words = new Uint32Array(Math.ceil((count * size) / 4) + 2);
    const few = random.below(4);
    if (few === 3) return ordinaryElements(random, dtype, count);
    if (few === 0) {
        for (let i = 0; i < words.length; i++) words[i] = random.bits();
        return new Type(words.buffer, 0, count);
    }
    const shared = new Type(words.map(() => random.bits()).buffer, 0, few === 1 ? 1 : Math.min(count, 5) || 1);
    const made = new Type(count);
    for (let i = 0; i < count; i++) made[i] = random.below(9) === 0 ? shared[0] : shared[random.below(shared.length)];
    if (dtype === 'f32' || dtype === 'f64') for (let i = random.below(7); i < count; i += 1 + random.below(40)) made[i] = random.pick([NaN, -0, 0, -Infinity, Infinity, 1]);
    return made;
}

/** Whether two arrays are the same to the bit, which a comparison of numbers would not tell of NaN and zeros. */
export function isSame(a, b) {
    const one = new Uint8Array(a.buffer, a.byteOffset, a.byteLength), other = new Uint8Array(b.buffer, b.byteOffset, b.byteLength);
    return a.constructor === b.constructor && one.length === other.length && one.every((byte, at) => byte === other[at]);
}
