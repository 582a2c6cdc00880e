// SPDX-License-Identifier: AGPL-3.0-or-later
// complex_parts.wgsl - one part of a complex result, for the formulas of src/ml/autograd/device/complex_pairs.c. The operands are a + bi
// and c + di.

// Returns n such that scaling a complex number by 2^n keeps later arithmetic from underflowing or overflowing: 32 if both parts are tiny,
// -2 if one is near the largest float, and otherwise 0.
fn moderating_exponent(real: T, imaginary: T) -> i32 {
    let exponent = max(size_bits(real), size_bits(imaginary)) >> 23u;
    return select(0, 32, exponent < 32u) - select(0, 2, exponent > 252u);
}

// Returns the real or the imaginary part of (a + bi) / (c + di), by Smith's algorithm (1962), which avoids overflow by never squaring the
// divisor. With |d| <= |c| and r = d / c, the quotient is (a + b r + (b - a r) i) / (c + d r). A real divisor therefore gives
// a / c and b / c exactly.
fn complex_quotient(a: T, b: T, c: T, d: T, is_real_part: bool) -> T {
    // If |d| > |c|, multiply the numerator and the divisor by -i. That swaps their parts, and leaves the quotient unchanged.
    let is_steep = size_bits(d) > size_bits(c);
    let top_real = select(a, b, is_steep);
    let top_imaginary = select(b, negative(a), is_steep);
    let larger = select(c, d, is_steep);
    let smaller = select(d, negative(c), is_steep);

    // Use a ratio of 0 where it would be 0 / 0 or infinity / infinity (NaN), so that a divisor of 0 gives infinity, and an infinite one
    // gives 0.
    let ratio = select(over(smaller, larger), 0.0f, size_bits(smaller) == 0u || is_inf(larger));
    let kept_smaller = select(smaller, 0.0f, is_inf(larger));

    let top_exponent = moderating_exponent(a, b);
    let bottom_exponent = moderating_exponent(c, d);
    let first = opaque(times_power_of_two(select(top_imaginary, top_real, is_real_part), top_exponent));
    let second = opaque(times_power_of_two(select(negative(top_real), top_imaginary, is_real_part), top_exponent));
    let bottom = opaque(times_power_of_two(larger, bottom_exponent)) + opaque(times_power_of_two(kept_smaller, bottom_exponent)) * ratio;
    return times_power_of_two(over(first + second * ratio, bottom), bottom_exponent - top_exponent);
}

// Returns the real or the imaginary part of exp(a + bi) = e^a (cos b + i sin b). For a > 88, e^a can overflow although the part is finite,
// so the cosine or sine is multiplied by e^(a / 2) twice.
fn complex_exp(a: T, b: T, is_real_part: bool) -> T {
    let is_huge = is_less(88.0f, a);
    let size = fn_exp(select(a, 0.5f * a, is_huge));
    let wave = sine(b, u32(is_real_part));
    let part = opaque(size * select(wave, negative(wave), has_sign_bit(b) && !is_real_part)) * select(1.0f, size, is_huge);
    return select(part, b, size_bits(b) == 0u && !is_real_part);
}
