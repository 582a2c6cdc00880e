// SPDX-License-Identifier: AGPL-3.0-or-later
// bits.wgsl - 64-bit arithmetic, and the conversions between dtypes. An element travels as two words: a float is the first, and an
// integer is both, sign-extended, with the low word first.

alias Bits = vec2<u32>;

const SIGN_BIT = 0x80000000u;
const INFINITY_BITS = 0x7f800000u;

fn bits_of(x: f32) -> u32 {
    return bitcast<u32>(x);
}

fn of_bits(bits: u32) -> f32 {
    return bitcast<f32>(bits);
}

// ---- 64-bit integers ----

fn widen(word: u32) -> Bits {
    return Bits(word, 0u - (word >> 31u));
}

fn wide_sum(a: Bits, b: Bits) -> Bits {
    let low = a.x + b.x;
    return Bits(low, a.y + b.y + u32(low < a.x));
}

fn wide_negative(a: Bits) -> Bits {
    return Bits(0u - a.x, ~a.y + u32(a.x == 0u));
}

fn negative_if(a: Bits, condition: bool) -> Bits {
    return select(a, wide_negative(a), condition);
}

// Returns the 64-bit product of two u32, computed from their 16-bit halves.
fn word_product(a: u32, b: u32) -> Bits {
    let inner = (a >> 16u) * (b & 0xffffu) + (((a & 0xffffu) * (b & 0xffffu)) >> 16u);
    let outer = (a & 0xffffu) * (b >> 16u) + (inner & 0xffffu);
    return Bits(a * b, (a >> 16u) * (b >> 16u) + (inner >> 16u) + (outer >> 16u));
}

fn wide_product(a: Bits, b: Bits) -> Bits {
    let low = word_product(a.x, b.x);
    return Bits(low.x, low.y + a.x * b.y + a.y * b.x);
}

// Shifts left by 0 to 63 bits. The bits that cross into the other word are shifted in two steps, since a shift by 32 is not defined.
fn wide_left(a: Bits, count: u32) -> Bits {
    let by = count & 31u;
    return select(Bits(a.x << by, (a.y << by) | ((a.x >> 1u) >> (31u - by))), Bits(0u, a.x << by), count >= 32u);
}

fn wide_right(a: Bits, count: u32) -> Bits {
    let by = count & 31u;
    return select(Bits((a.x >> by) | ((a.y << 1u) << (31u - by)), a.y >> by), Bits(a.y >> by, 0u), count >= 32u);
}

// ---- conversions to integers ----

fn to_bool(a: Bits) -> Bits {
    return Bits(u32((a.x | a.y) != 0u), 0u);
}

fn to_u8(a: Bits) -> Bits {
    return Bits(a.x & 0xffu, 0u);
}

fn to_u16(a: Bits) -> Bits {
    return Bits(a.x & 0xffffu, 0u);
}

fn to_u32(a: Bits) -> Bits {
    return Bits(a.x, 0u);
}

fn to_i8(a: Bits) -> Bits {
    return widen(((a.x & 0xffu) ^ 0x80u) - 0x80u);
}

fn to_i16(a: Bits) -> Bits {
    return widen(((a.x & 0xffffu) ^ 0x8000u) - 0x8000u);
}

fn to_i32(a: Bits) -> Bits {
    return widen(a.x);
}

fn real_to_bool(a: Bits) -> Bits {
    return Bits(u32((a.x & ~SIGN_BIT) != 0u), 0u);
}

// Converts a float to int64, rounding toward zero. NaN and out-of-range values give INT64_MIN, as on the CPU.
fn real_to_i64(a: Bits) -> Bits {
    let exponent = (a.x >> 23u) & 0xffu;
    if (exponent < 127u) {
        return Bits(0u, 0u);
    }
    if (exponent >= 190u) {
        return Bits(0u, SIGN_BIT);
    }
    return negative_if(wide_right(Bits(0u, (a.x << 8u) | SIGN_BIT), 190u - exponent), a.x >= SIGN_BIT);
}

fn real_to_i32(a: Bits) -> Bits {
    return select(widen(SIGN_BIT), real_to_i64(a), ((a.x >> 23u) & 0xffu) < 158u);
}

// ---- conversions to floats, which round to nearest even ----

// Converts a u64 to the nearest float. WGSL's f32() may round in either direction, so the value is first rounded to 24 bits here, which
// f32() converts exactly. All bits after the leading 31 are ORed into one sticky bit for that rounding.
fn u64_to_real(a: Bits) -> Bits {
    let zeros = select(countLeadingZeros(a.y), 32u + countLeadingZeros(a.x | 1u), a.y == 0u);
    let aligned = wide_left(a, zeros);
    let mantissa = rounded_off((aligned.y >> 1u) | u32(((aligned.y & 1u) | aligned.x) != 0u), 7u) >> 7u;
    return Bits(select(bits_of(f32(mantissa)) + ((40u - zeros) << 23u), 0u, mantissa == 0u), 0u);
}

fn i64_to_real(a: Bits) -> Bits {
    return Bits(u64_to_real(negative_if(a, a.y >= SIGN_BIT)).x | (a.y & SIGN_BIT), 0u);
}

// Rounds `word` to the nearest multiple of 2^count, with ties to even. `count` is 1 to 31, and the result must not overflow.
fn rounded_off(word: u32, count: u32) -> u32 {
    return ((word + (1u << (count - 1u)) - 1u + ((word >> count) & 1u)) >> count) << count;
}

fn to_bf16(a: Bits) -> Bits {
    return Bits(select(rounded_off(a.x, 16u), 0x7fc00000u, (a.x & ~SIGN_BIT) > INFINITY_BITS), 0u);
}

// Rounds a float32 to the nearest float16 value, still stored as float32. Below 2^-14, float16 values are subnormal: multiples of 2^-24.
fn to_f16(a: Bits) -> Bits {
    let size = a.x & ~SIGN_BIT;
    var result = rounded_off(size, 13u);
    if (size < 0x38800000u) {
        result = bits_of(round(of_bits(size) * 16777216.0f) * 5.9604644775390625e-8f);
    }
    if (result >= 0x47800000u) {
        result = select(INFINITY_BITS, 0x7fc00000u, size > INFINITY_BITS);
    }
    return Bits(result | (a.x & SIGN_BIT), 0u);
}

// ---- the 16 bits in which halves are stored. WGSL's own conversions may flush subnormal halves. ----

// decode_bf16 and decode_f16 convert the 16-bit float in the low half of `word` to the bits of a float32.
fn decode_bf16(word: u32) -> u32 {
    return word << 16u;
}

fn decode_f16(word: u32) -> u32 {
    let size = word & 0x7fffu;
    let normal = (size << 13u) + select(0x38000000u, 0x70000000u, size >= 0x7c00u);
    return select(normal, bits_of(f32(size) * 5.9604644775390625e-8f), size < 0x400u) | ((word & 0x8000u) << 16u);
}

// encode_bf16 and encode_f16 convert the bits of a float32 to a 16-bit float. The value must already be rounded, by to_bf16 or to_f16.
fn encode_bf16(bits: u32) -> u32 {
    return bits >> 16u;
}

fn encode_f16(bits: u32) -> u32 {
    let size = bits & ~SIGN_BIT;
    let normal = (size - select(0x38000000u, 0x70000000u, size >= INFINITY_BITS)) >> 13u;
    return select(normal, u32(of_bits(min(size, 0x38800000u)) * 16777216.0f), size < 0x38800000u) | ((bits >> 16u) & 0x8000u);
}
