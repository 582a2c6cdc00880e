// SPDX-License-Identifier: AGPL-3.0-or-later
// comparisons.hpp - comparisons of integers and floats.
#pragma once

#include <functional>

#include "step.hpp"

enum Outcome : u32 { LESS = 1, EQUAL = 2, GREATER = 4, UNORDERED = 8 };

// The outcomes for which the instruction's comparison is true.
inline u32 accepted_outcomes(const Step &step) {
    static constexpr std::pair<std::string_view, u32> comparisons[] = {
        {"LT", LESS},  {"LE", LESS | EQUAL},   {"GT", GREATER},    {"GE", GREATER | EQUAL},
        {"EQ", EQUAL}, {"NE", LESS | GREATER}, {"NAN", UNORDERED}, {"NUM", LESS | EQUAL | GREATER}};
    for (const std::string &modifier : step.instruction.modifiers)
        for (const auto &[name, outcomes] : comparisons)
            if (modifier.starts_with(name)) return modifier.ends_with('U') ? outcomes | UNORDERED : outcomes;
    fail("the instruction names no comparison");
}

template <class T> Words compare(const Step &step, const PerLane<T> &a, const PerLane<T> &b) {
    const auto holds = [accepted = accepted_outcomes(step)](T x, T y) {
        const u32 outcome = (x < y) * LESS | (x == y) * EQUAL | (x > y) * GREATER;
        return u32(((outcome == 0 ? UNORDERED : outcome) & accepted) != 0);
    };
    return lanewise(holds, a, b);
}

// Combines a comparison with the predicate in operand i.
inline Words combine(const Step &step, const Words &holds, size_t i) {
    if (step.has("OR")) return lanewise(std::bit_or(), holds, step.flags(i));
    if (step.has("XOR")) return lanewise(std::bit_xor(), holds, step.flags(i));
    return lanewise(std::bit_and(), holds, step.flags(i));
}

inline void write_comparison(const Step &step, const Words &holds) {
    const Words direct = combine(step, holds, 4), opposite = combine(step, lanewise(std::bit_xor(), holds, broadcast(1)), 4);
    step.write(0, direct);
    step.write(1, opposite);
}

// ISETP d, opposite, a, b, predicate, [the comparison of the low words]
inline void compare_integers(const Step &step) {
    const auto a = step.integers(2), b = step.integers(3);
    const Words holds = compare(step, a, b);
    write_comparison(step, step.has("EX") ? choose(lanewise(std::equal_to(), a, b), step.flags(5), holds) : holds);
}

// FSETP d, opposite, a, b, predicate
inline void compare_floats(const Step &step) { write_comparison(step, compare(step, step.floats(2), step.floats(3))); }

// FSET.BF d, a, b, predicate. The result is 1.0 or 0.0.
inline void compare_to_float(const Step &step) {
    step.write_floats(0, lanewise([](u32 holds) { return float(holds); }, combine(step, compare(step, step.floats(1), step.floats(2)), 3)));
}

// HSET2.BF16_V2 d, a, b, predicate. Each half of the result is a mask.
inline void compare_bfloat_pairs(const Step &step) {
    if (!step.has("BF16_V2")) fail("HSET2 is known only with .BF16_V2");
    const auto compare_half = [&](u32 half) {
        const auto input = [&](size_t i) {
            const Operand &source = step.operand(i);
            if (source.kind != Operand::REGISTER || source.is_negated || source.is_absolute)
                fail("HSET2 is known only for plain registers");
            const u32 chosen = source.name.empty() ? half : source.name.at(1 + 3 * half) - '0'; // as in H0_H0
            return lanewise([=](u32 x) { return std::bit_cast<float>(x >> 16 * chosen << 16); }, step.bits(i));
        };
        return combine(step, compare(step, input(1), input(2)), 3);
    };
    step.write(0, lanewise([](u32 low, u32 high) { return low * 0xffff | high * 0xffff0000; }, compare_half(0), compare_half(1)));
}
