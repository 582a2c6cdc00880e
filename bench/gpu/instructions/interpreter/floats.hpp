// SPDX-License-Identifier: AGPL-3.0-or-later
// floats.hpp - float32 arithmetic and conversions. Selection kernels need them only for divisions and sample sizes.
#pragma once

#include <functional>
#include <limits>

#include "step.hpp"

// FADD d, a, b
inline void add_floats(const Step &step) { step.write_floats(0, lanewise(std::plus(), step.floats(1), step.floats(2))); }

// FMUL d, a, b
inline void multiply_floats(const Step &step) { step.write_floats(0, lanewise(std::multiplies(), step.floats(1), step.floats(2))); }

// FFMA d, a, b, c
inline void fused_multiply_add(const Step &step) { step.write_floats(0, lanewise(fmaf, step.floats(1), step.floats(2), step.floats(3))); }

// FMNMX d, a, b, is_minimum
inline void float_extreme(const Step &step) {
    const auto a = step.floats(1), b = step.floats(2);
    step.write_floats(0, choose(step.flags(3), lanewise(fminf, a, b), lanewise(fmaxf, a, b)));
}

// FSEL d, a, b, takes_a. It keeps the bits of NaN.
inline void select_floats(const Step &step) { step.write(0, std::bit_cast<Words>(choose(step.flags(3), step.floats(1), step.floats(2)))); }

// MUFU d, a. The hardware's approximations may differ in the last bits, which the compiler's code tolerates.
inline void special_function(const Step &step) {
    PerLane<float> result = step.floats(1);
    if (!step.has("RCP")) result = lanewise(sqrtf, result);
    if (!step.has("SQRT")) result = lanewise([](float x) { return 1 / x; }, result);
    step.write_floats(0, result);
}

// FCHK needs_slow_path, a, b. This assumes that no division has extreme exponents.
inline void check_division(const Step &step) { step.write(0, broadcast(0)); }

// I2F d, a. With .RP, it rounds up.
inline void integer_to_float(const Step &step) {
    const auto convert = [rounds_up = step.has("RP")](long double x) {
        const float nearest = x;
        return rounds_up && nearest < x ? std::nextafter(nearest, INFINITY) : nearest;
    };
    step.write_floats(0, step.has("U64") ? lanewise(convert, step.pairs(1)) : lanewise(convert, step.integers(1)));
}

template <class Integer> u64 truncate_and_saturate(long double x) {
    using Limits = std::numeric_limits<Integer>;
    return std::isnan(x) ? 0 : Integer(std::clamp<long double>(x, Limits::min(), Limits::max()));
}

// F2I.TRUNC d, a
inline void float_to_integer(const Step &step) {
    if (!step.has("TRUNC")) fail("F2I is known only with .TRUNC");
    auto convert = step.has("U32") ? truncate_and_saturate<u32> : truncate_and_saturate<i32>;
    if (step.has("U64")) convert = truncate_and_saturate<u64>;
    const auto integers = lanewise(convert, step.floats(1));
    step.write(0, integers);
    if (step.has("U64")) step.write(0, high_words(integers), 1);
}

// HFMA2 d, -RZ, RZ, high half, low half. The compiler loads constants this way.
inline void load_half_constants(const Step &step) {
    if (step.last() != 4 || step.operand(1).index != RZ || step.operand(2).kind != Operand::REGISTER || step.operand(2).index != RZ)
        fail("HFMA2 is known only as a constant");
    const auto half = [&](size_t i) { return u32(std::bit_cast<std::uint16_t>(_Float16(std::bit_cast<float>(step.operand(i).value)))); };
    step.write(0, broadcast(half(3) << 16 | half(4)));
}
