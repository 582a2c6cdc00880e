// SPDX-License-Identifier: AGPL-3.0-or-later
// numbers.js - formats and parses floating-point numbers for printf_strtod.c.

const MOST_DIGITS = 100; // that JavaScript writes

/** Formats like printf's %e, which pads the exponent to two digits. JavaScript's toExponential() does not. */
const exponential = (value, digits) => value.toExponential(digits).replace(/(?<=e[+-])\d$/, '0$&');
const fixed = (value, digits) => (value < 1e21 ? value.toFixed(digits) : `${BigInt(value)}${digits > 0 ? `.${'0'.repeat(digits)}` : ''}`);

/** Formats a nonnegative number like printf's %e, %f or %g, except that ties round up instead of to even. */
export function numberText(value, conversion, precision) {
    if (!Number.isFinite(value)) return value > 0 ? 'inf' : 'nan';
    const digits = Math.min(precision, MOST_DIGITS);
    if (conversion === 'e') return exponential(value, digits);
    if (conversion === 'f') return fixed(value, digits);
    const kept = Math.max(digits, 1), power = Number(value.toExponential(kept - 1).split('e')[1]);
    const text = power < -4 || power >= kept ? exponential(value, kept - 1) : value.toFixed(kept - 1 - power);
    return text.replace(/(\.\d*?)0+(?=e|$)/, '$1').replace(/\.(?=e|$)/, '');
}

/** What printf_strtod.c calls. */
export function numbersOf(memoryOf) {
    return {
        write_number(value, conversion, digits, address) {
            const text = numberText(value, String.fromCharCode(conversion), digits), bytes = new Uint8Array(memoryOf().buffer, address >>> 0, text.length);
            for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
            return text.length;
        },
        read_number: (address, length) => Number(String.fromCharCode(...new Uint8Array(memoryOf().buffer, address >>> 0, length))),
    };
}
