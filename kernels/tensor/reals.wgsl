// SPDX-License-Identifier: AGPL-3.0-or-later
// reals.wgsl - the operators and helpers of elementwise_list.h for f32. The series are those of src/ml/primitives/real_functions.h, which
// explains them. Where that file uses double precision, this one uses integers.

alias T = f32;

const PI = 3.14159265f;
const LN2 = 0.693147181f;
const LOG2_E = 1.44269504f;
const LN2_HIGH = 0.693145751953125f; // its product with an exponent is exact
const LN2_LOW = 1.42860682e-6f;

fn pack(a: T) -> Bits { return Bits(bits_of(a), 0u); }
fn unpack(a: Bits) -> T { return of_bits(a.x); }
fn truth(condition: bool) -> T { return select(0.0f, 1.0f, condition); }
fn number(value: f32) -> T { return value; }

// Returns the float with these bits, hidden from constant folding: parameters.two is always 2, but the compiler cannot know that. wgpu
// leaves Metal in fast-math mode, which may drop an operand that is a constant infinity or NaN.
fn of_opaque_bits(bits: u32) -> T { return of_bits(bits ^ parameters.two ^ 2u); }

fn lowest() -> T { return of_opaque_bits(INFINITY_BITS | SIGN_BIT); }
fn highest() -> T { return of_opaque_bits(INFINITY_BITS); }
fn not_a_number() -> T { return of_opaque_bits(0x7fc00000u); }

fn size_bits(a: T) -> u32 { return bits_of(a) & ~SIGN_BIT; }
fn is_nan(a: T) -> bool { return size_bits(a) > INFINITY_BITS; }
fn is_inf(a: T) -> bool { return size_bits(a) == INFINITY_BITS; }
fn has_sign_bit(a: T) -> bool { return bits_of(a) >= SIGN_BIT; }
fn are_ordered(a: T, b: T) -> bool { return max(size_bits(a), size_bits(b)) <= INFINITY_BITS; }
fn is_equal(a: T, b: T) -> bool { return a == b && are_ordered(a, b); }
fn is_less(a: T, b: T) -> bool { return a < b && are_ordered(a, b); }
fn is_at_most(a: T, b: T) -> bool { return a <= b && are_ordered(a, b); }
fn or_nan(result: T, a: T) -> T { return select(result, a, is_nan(a)); }

// An optimization barrier: returns `a` unchanged, but the compiler cannot tell. WGSL lets compilers reassociate sums and products, which
// would undo tricks such as splitting a value into a high and a low part.
fn opaque(a: T) -> T { return of_opaque_bits(bits_of(a)); }

fn negative(a: T) -> T { return of_bits(bits_of(a) ^ SIGN_BIT); }
fn plus(a: T, b: T) -> T { return a + b; }
fn minus(a: T, b: T) -> T { return opaque(a - b); } // formulas subtract first to remove an offset
fn times(a: T, b: T) -> T { return a * b; }

fn fn_conj(a: T) -> T { return a; }
fn fn_abs(a: T) -> T { return of_bits(size_bits(a)); }
fn fn_copysign(a: T, b: T) -> T { return of_bits(size_bits(a) | (bits_of(b) & SIGN_BIT)); }
fn fn_floor(a: T) -> T { return floor(a); }
fn fn_trunc(a: T) -> T { return trunc(a); }
fn fn_round(a: T) -> T { return round(a); }
fn fn_cube(a: T) -> T { return a * a * a; }

// ---- quotients and square roots ----
//
// WGSL lets a quotient be 2.5 ulp off, or anything if the divisor exceeds 2^126, and a square root about 5 ulp. AMD's compiler multiplies
// by a reciprocal, so 41 / 41 is below 1. These two functions therefore use the GPU's result only as an estimate of the mantissa. Its
// remainder is small, and so exact in 32-bit integers, and gives the correction. The results are those of IEEE 754, as on the CPU.

// A finite nonzero |a|, written as mantissa * 2^(exponent - 150) with 2^23 <= mantissa < 2^24. normalized() converts a subnormal's bits as
// an integer, because float arithmetic on GPUs may flush subnormals to zero.
struct Normalized {
    mantissa: u32,
    exponent: i32,
}

fn normalized(a: T) -> Normalized {
    let is_subnormal = size_bits(a) < 0x800000u;
    let bits = select(size_bits(a), bits_of(f32(size_bits(a))), is_subnormal);
    return Normalized((bits & 0x7fffffu) | 0x800000u, i32(bits >> 23u) - select(0, 149, is_subnormal));
}

fn is_finite_nonzero(a: T) -> bool { return size_bits(a) - 1u < INFINITY_BITS - 1u; }

// Returns a / b, correctly rounded.
fn over(a: T, b: T) -> T {
    let top = normalized(a);
    let bottom = normalized(b);
    let doubling = u32(top.mantissa < bottom.mantissa);
    let dividend = top.mantissa << doubling;

    let reciprocal = 1.0f / f32(bottom.mantissa);
    var quotient = u32(i32(f32(dividend) * reciprocal * 8388608.0f));
    quotient += bitcast<u32>(i32(round(f32(bitcast<i32>((dividend << 23u) - quotient * bottom.mantissa)) * reciprocal)));

    // `quotient` is now the integer nearest to the exact quotient, or nearly tied for that. For the final rounding, append two bits that
    // say whether the remainder is zero, at most half a unit, or more.
    let rest = bitcast<i32>((dividend << 23u) - quotient * bottom.mantissa);
    let quarters = u32(rest != 0) + 2u * u32(2 * max(rest, -rest) > i32(bottom.mantissa));
    let extended = 4u * quotient + select(quarters, 0u - quarters, rest < 0);
    let exponent = top.exponent - bottom.exponent + 127 - i32(doubling);
    let dropped = u32(clamp(3 - exponent, 2, 28)); // more than 2 for a subnormal result
    var size = min((u32(clamp(exponent, 1, 255) - 1) << 23u) + (rounded_off(extended, dropped) >> dropped), INFINITY_BITS);

    // Zeros, infinities and NaN follow IEEE 754.
    let special = select(0u, INFINITY_BITS, size_bits(a) > size_bits(b));
    size = select(special, size, is_finite_nonzero(a) && is_finite_nonzero(b));
    let is_invalid = !are_ordered(a, b) || (size_bits(a) == size_bits(b) && !is_finite_nonzero(a));
    return select(of_bits(size | ((bits_of(a) ^ bits_of(b)) & SIGN_BIT)), not_a_number(), is_invalid);
}

fn fn_divide(a: T, b: T) -> T { return over(a, b); }

fn fn_sqrt(a: T) -> T {
    let parts = normalized(a);
    let square = parts.mantissa << u32(~parts.exponent & 1); // leaves an even power of two
    let estimate = sqrt(f32(square) * 8388608.0f);
    var root = u32(i32(estimate));

    root += bitcast<u32>(i32(floor(f32(bitcast<i32>((square << 23u) - root * root)) * (0.5f / estimate))));
    root += u32(bitcast<i32>((square << 23u) - root * root) > i32(root)); // (root + 1/2)^2 is root^2 + root + 1/4

    let result = of_bits(((u32(parts.exponent + 125) >> 1u) << 23u) + root);
    return select(select(a, result, is_finite_nonzero(a)), not_a_number(), bits_of(a) > SIGN_BIT);
}

// Returns the power of two that scales a finite |a| into [1, 2). For extreme values of a, the scale is clamped to stay a normal float.
fn unit_scale(a: T) -> T { return of_bits((254u - clamp(size_bits(a) >> 23u, 1u, 253u)) << 23u); }

// These split the bits of a finite, nonnegative float (`size`) so that its value is mantissa * 2^(exponent - 150). Subnormals are included.
fn exponent_of(size: u32) -> u32 { return max(size >> 23u, 1u); }
fn mantissa_of(size: u32) -> u32 { return size - ((exponent_of(size) - 1u) << 23u); }

// Returns a * 2^n for n from -252 to 254. It multiplies twice, because 2^n itself may not fit in a float.
fn times_power_of_two(a: T, n: i32) -> T {
    let first = n / 2;
    return opaque(a * of_bits(u32(first + 127) << 23u)) * of_bits(u32(n - first + 127) << 23u);
}

// C's fmod. The result is exact: it is computed by integer long division of the mantissas, 8 bits at a time.
fn fn_fmod(a: T, b: T) -> T {
    if (size_bits(a) >= INFINITY_BITS || is_nan(b) || size_bits(b) == 0u) {
        return not_a_number();
    }
    if (size_bits(a) < size_bits(b)) {
        return a;
    }

    let divisor = mantissa_of(size_bits(b));
    var rest = mantissa_of(size_bits(a)) % divisor;
    for (var gap = exponent_of(size_bits(a)) - exponent_of(size_bits(b)); gap > 0u; gap -= min(gap, 8u)) {
        rest = (rest << min(gap, 8u)) % divisor;
    }
    return fn_copysign(times_power_of_two(f32(rest), i32(exponent_of(size_bits(b))) - 150), a);
}

fn fn_hypot(a: T, b: T) -> T {
    let scale = unit_scale(of_bits(max(size_bits(a), size_bits(b))));
    let x = opaque(a * scale);
    let y = opaque(b * scale);
    return select(fn_sqrt(x * x + y * y) * unit_scale(scale), highest(), is_inf(a) || is_inf(b));
}

// ---- exponentials and logarithms ----

// Returns exp(r) - 1 for |r| <= 0.5, by its Taylor series.
fn small_expm1(r: T) -> T {
    let tail = 4.16666667e-2f + r * (8.33333333e-3f + r * (1.38888889e-3f + r * (1.98412698e-4f + r * 2.48015873e-5f)));
    return r + r * r * (0.5f + r * (0.166666667f + r * tail));
}

// Returns 2^n exp(r) for a small r and an integer n from -151 to 129. Half of n is added to the exponent bits as an integer. With two float
// factors, a compiler could multiply those first, and overflow.
fn scaled_exp(r: T, n: T) -> T {
    let part = i32(n) / 2;
    return of_bits(bits_of(1.0f + small_expm1(r)) + (bitcast<u32>(part) << 23u)) * of_bits(u32(i32(n) - part + 127) << 23u);
}

fn fn_exp(a: T) -> T {
    let x = clamp(select(a, 0.0f, is_nan(a)), -104.0f, 89.0f);
    let n = round(x * LOG2_E);
    return or_nan(scaled_exp(opaque(x - n * LN2_HIGH) - n * LN2_LOW, n), a);
}

fn fn_expm1(a: T) -> T {
    return select(fn_exp(a) - 1.0f, fn_copysign(small_expm1(a), a), is_less(abs(a), 0.5f));
}

// Returns log(1 + f) for f from -0.3 to 0.42, by the series of 2 atanh(f / (2 + f)).
fn small_log1p(f: T) -> T {
    let s = f / (2.0f + f);
    let q = s * s;
    return 2.0f * s + 2.0f * s * q * (0.333333333f + q * (0.2f + q * (0.142857143f + q * 0.111111111f)));
}

// Splits |a| into 2^n m, with m from sqrt(1/2) to sqrt(2). Returns n (x) and log(m) (y).
fn log_parts(a: T) -> vec2<f32> {
    let parts = normalized(a);
    let is_high = parts.mantissa >= 0xb504f3u; // sqrt(2)
    let m = of_bits(parts.mantissa + select(0x3f000000u, 0x3e800000u, is_high));
    return vec2<f32>(f32(parts.exponent - 127 + i32(is_high)), small_log1p(m - 1.0f));
}

fn log_or_special(result: T, a: T) -> T {
    let special = select(select(not_a_number(), a, bits_of(a) == INFINITY_BITS), lowest(), size_bits(a) == 0u);
    return select(special, result, is_finite_nonzero(a) && !has_sign_bit(a));
}

fn fn_log(a: T) -> T {
    let parts = log_parts(a);
    return log_or_special(parts.x * LN2_HIGH + (parts.x * LN2_LOW + parts.y), a);
}

fn fn_log2(a: T) -> T {
    let parts = log_parts(a);
    return log_or_special(parts.x + parts.y * LOG2_E, a);
}

// Returns a^n for n < 32, by repeated squaring. The result is exact if it is representable.
fn small_power(a: T, n: u32) -> T {
    let second = opaque(a * a);
    let fourth = opaque(second * second);
    let eighth = opaque(fourth * fourth);
    let low = select(1.0f, a, (n & 1u) != 0u) * select(1.0f, second, (n & 2u) != 0u) * select(1.0f, fourth, (n & 4u) != 0u);
    return low * select(1.0f, eighth, (n & 8u) != 0u) * select(1.0f, eighth * eighth, (n & 16u) != 0u);
}

// Returns log10(a). Powers of ten from 1e-10 to 1e10 give exact integers, so that floor(log10(a)) counts digits correctly.
fn fn_log10(a: T) -> T {
    let parts = log_parts(a);
    let result = parts.x * 0.301029996f + parts.y * 0.434294482f;
    let digits = round(result);
    let power = small_power(10.0f, u32(min(abs(digits), 10.0f)));
    return log_or_special(select(result, digits, a == select(power, over(1.0f, power), digits < 0.0f)), a);
}

fn fn_log1p(a: T) -> T {
    return select(fn_log(1.0f + a), small_log1p(a), is_less(abs(a), 0.29f));
}

// Returns |a|^b = 2^(b log2|a|), for finite nonzero a and finite b. For accuracy, b is split: its leading 12 bits times the exponent of a,
// which is the large part of the product, has no rounding error.
fn size_power(a: T, b: T) -> T {
    let parts = log_parts(a);
    let power = clamp(b, -4e9f, 4e9f);
    let leading = of_bits(bits_of(power) & 0xfffff000u);
    let exact = leading * parts.x;
    let rest = opaque(power - leading) * parts.x + power * (parts.y * LOG2_E);
    let n = round(exact + rest);
    let result = scaled_exp((opaque(exact - n) + rest) * LN2, clamp(n, -151.0f, 129.0f));
    return select(select(result, highest(), n > 129.0f), 0.0f, n < -151.0f);
}

// Returns a^b, with the special cases of C's pow(). Integer exponents from 1 to 31 use repeated multiplication.
fn fn_pow(a: T, b: T) -> T {
    if (size_bits(b) == 0u || is_equal(a, 1.0f)) {
        return 1.0f;
    }
    if (!are_ordered(a, b)) {
        return not_a_number();
    }

    let is_whole = floor(b) == b;
    var size = select(0.0f, highest(), (abs(a) > 1.0f) == (b > 0.0f));
    if (is_inf(b)) {
        size = select(size, 1.0f, a == -1.0f);
    } else if (size_bits(a) != 0u && !is_inf(a)) {
        size = select(size_power(a, b), not_a_number(), has_sign_bit(a) && !is_whole);
    }

    // An odd exponent keeps the sign of a. This avoids fn_copysign, which lavapipe 22.3 with AVX-512 miscompiles here if a is a bfloat16.
    let result = select(size, negative(size), has_sign_bit(a) && is_whole && floor(0.5f * b) != 0.5f * b);
    return select(result, small_power(a, u32(clamp(b, 0.0f, 31.0f))), is_whole && b > 0.0f && b < 32.0f);
}

fn fn_tanh(a: T) -> T {
    let q = a * a;
    let last = -8.86323553e-3f + q * (3.59212804e-3f + q * (-1.45583439e-3f + q * (5.90027441e-4f - q * 2.39129114e-4f)));
    let series = a + a * q * (-0.333333333f + q * (0.133333333f + q * (-5.39682540e-2f + q * (2.18694885e-2f + q * last))));
    let decay = fn_exp(-2.0f * abs(a));
    return or_nan(fn_copysign(select(1.0f - 2.0f * decay / (1.0f + decay), series, q < 0.3f), a), a);
}

// ---- trigonometric functions ----

// Returns 32-bit word number i (0 to 7) of a table of the binary digits of 2 / pi. Word 0 is zero, and the fraction starts in word 1.
fn two_over_pi(i: u32) -> u32 {
    let early = vec4<u32>(0u, 0xa2f9836eu, 0x4e441529u, 0xfc2757d1u);
    let late = vec4<u32>(0xf534ddc0u, 0xdb629599u, 0x3c439041u, 0xfe5163abu);
    return select(early[i & 3u], late[i & 3u], i >= 4u);
}

// Returns 32 consecutive bits of the table of two_over_pi(), starting `bit` bits after its most significant one.
fn two_over_pi_from(bit: u32) -> u32 {
    return wide_left(Bits(two_over_pi((bit >> 5u) + 1u), two_over_pi(bit >> 5u)), bit & 31u).y;
}

// Returns sin(|a| + quarters * pi / 2), using the range reduction of Payne and Hanek (1983). The mantissa is multiplied by only those 96
// bits of 2 / pi that affect the quadrant and the position within it. Huge angles are thus as accurate as small ones.
fn sine(a: T, quarters: u32) -> T {
    var r = abs(a);
    var quadrant = quarters;
    if (size_bits(a) >= 0x3f490fdbu) { // pi / 4
        let mantissa = mantissa_of(size_bits(a));
        let bit = min(size_bits(a) >> 23u, 254u) - 120u;
        let lower = Bits(word_product(mantissa, two_over_pi_from(bit + 64u)).y, mantissa * two_over_pi_from(bit));
        let turns = wide_sum(word_product(mantissa, two_over_pi_from(bit + 32u)), lower);
        quadrant += (turns.y + 0x20000000u) >> 30u;
        r = of_bits(i64_to_real(wide_left(turns, 2u)).x) * 8.51530395e-20f; // pi / 2^65
    }

    let q = r * r;
    let odd = r + r * q * (-0.166666667f + q * (8.33333333e-3f + q * (-1.98412698e-4f + q * 2.75573192e-6f)));
    let even = 1.0f + q * (-0.5f + q * (4.16666667e-2f + q * (-1.38888889e-3f + q * (2.48015873e-5f - q * 2.75573192e-7f))));
    let result = of_bits(bits_of(select(odd, even, (quadrant & 1u) != 0u)) ^ ((quadrant & 2u) << 30u));
    return select(result, not_a_number(), size_bits(a) >= INFINITY_BITS);
}

fn fn_sin(a: T) -> T { return of_bits(bits_of(sine(a, 0u)) ^ (bits_of(a) & SIGN_BIT)); }
fn fn_cos(a: T) -> T { return sine(a, 1u); }

fn fn_atan2(y: T, x: T) -> T {
    let small = min(size_bits(x), size_bits(y));
    let large = max(size_bits(x), size_bits(y));
    let t = select(over(of_bits(small), of_bits(large)), truth(large != 0u), small == large);
    let is_steep = t > 0.41421356f;
    let r = select(t, (t - 1.0f) / (t + 1.0f), is_steep);

    let q = r * r;
    let tail = 0.111111111f + q * (-9.09090909e-2f + q * (7.69230769e-2f + q * (-6.66666667e-2f + q * 5.88235294e-2f)));
    var angle = select(0.0f, 0.25f * PI, is_steep) + (r + r * q * (-0.333333333f + q * (0.2f + q * (-0.142857143f + q * tail))));

    angle = select(angle, 0.5f * PI - angle, size_bits(y) > size_bits(x));
    angle = select(angle, PI - angle, has_sign_bit(x));
    return select(not_a_number(), fn_copysign(angle, y), are_ordered(x, y));
}

// ---- the normal distribution ----

// Returns erfc(|a|), approximated by formula 7.1.26 of Abramowitz and Stegun.
fn error_tail(a: T) -> T {
    let t = 1.0f / (1.0f + 0.3275911f * min(abs(a), 16.0f));
    return t * (0.254829592f + t * (-0.284496736f + t * (1.421413741f + t * (-1.453152027f + t * 1.061405429f)))) * fn_exp(-a * a);
}

// erf(a) for a^2 < 0.4.
fn small_erf(a: T) -> T {
    let q = a * a;
    let tail = -2.38095238e-2f + q * (4.62962963e-3f + q * (-7.57575758e-4f + q * 1.06837607e-4f));
    return 1.12837917f * a * (1.0f + q * (-0.333333333f + q * (0.1f + q * tail)));
}

fn fn_erf(a: T) -> T {
    return or_nan(select(fn_copysign(1.0f - error_tail(a), a), small_erf(a), a * a < 0.4f), a);
}

fn fn_normal_cdf(a: T) -> T {
    let x = a * 0.707106781f;
    let tail = 0.5f * error_tail(x);
    return or_nan(select(select(1.0f - tail, tail, a < 0.0f), 0.5f + 0.5f * small_erf(x), x * x < 0.3f), a);
}

fn fn_normal_pdf(a: T) -> T {
    let x = a * 0.707106781f;
    return 0.39894228f * fn_exp(-x * x);
}

// Returns the derivative of GELU. It is set to 0 for a < -8.5, to match the CPU (map_float_helpers.h).
fn fn_gelu_slope(a: T) -> T {
    let kept = select(1.0f, 0.0f, a < -8.5f);
    return kept * (fn_normal_cdf(a) + a * fn_normal_pdf(a));
}
