// SPDX-License-Identifier: AGPL-3.0-or-later
// integers.hpp - moves, integer arithmetic and bit operations. Each comment gives the operands in the order of the listing.
#pragma once

#include <functional>

#include "step.hpp"

// MOV d, a
inline void move_words(const Step &step) { step.write(0, step.words(1)); }

// CS2R d, SRZ. It clears a pair of registers.
inline void clear_pair(const Step &step) {
    for (u32 word : {0, 1}) step.write(0, step.bits(1, word), word);
}

// SEL d, a, b, takes_a
inline void select_words(const Step &step) { step.write(0, choose(step.flags(3), step.words(1), step.words(2))); }

// Adds the predicates from operand `first` on, which are carries.
inline PerLane<u64> add_carries(const Step &step, size_t first, PerLane<u64> sum) {
    for (size_t i = first; i <= step.last(); i++) sum = lanewise(std::plus(), sum, step.flags(i));
    return sum;
}

inline void write_sum_and_carries(const Step &step, const PerLane<u64> &sum) {
    step.write(0, sum);
    for (size_t i = 1; i < step.first_source(); i++) step.write(i, lanewise([=](u32 high) { return high >= i; }, high_words(sum)));
}

// IADD3 d, [carries out], a, b, c, [carries in]; VIADD d, a, b
inline void add_integers(const Step &step) {
    PerLane<u64> sum = {};
    size_t i = step.first_source();
    for (; i <= step.last() && !step.operand(i).is_predicate(); i++) sum = lanewise(std::plus(), sum, step.addends(i));
    write_sum_and_carries(step, add_carries(step, i, sum));
}

// IMAD d, [carry out], a, b, c, [carry in]. With .WIDE and .HI, c is a pair.
inline void multiply_add(const Step &step) {
    const size_t a = step.first_source();
    const bool is_wide = step.has("WIDE"), is_high = step.has("HI");
    const auto product = lanewise(std::multiplies<u64>(), step.integers(a), step.integers(a + 1));
    if (!is_wide && !is_high) {
        const auto sum = lanewise([](u32 low, u64 c) { return low + c; }, product, step.addends(a + 2));
        return write_sum_and_carries(step, add_carries(step, a + 3, sum));
    }

    const auto sum = add_carries(step, a + 3, lanewise(std::plus(), product, step.pairs(a + 2)));
    if (is_wide) step.write(0, sum);
    step.write(0, high_words(sum), is_wide);
    if (a > 1) step.write(1, lanewise(std::less(), sum, product));
}

// LEA d, [carry out], a, b, [high word of a], shift, [carry in]
inline void shift_add(const Step &step) {
    const size_t a = step.first_source();
    const bool is_high = step.has("HI"), has_high_word = is_high && !step.has("SX32");
    const size_t shift = a + 2 + has_high_word;
    const Words low = step.bits(a), high = has_high_word ? step.bits(a + 2) : lanewise([](i32 x) { return u32(x >> 31); }, low);
    const Words shifted =
        lanewise([=](u64 x, u64 y, u32 by) { return u32((y << 32 | x) << by >> 32 * is_high); }, low, high, step.bits(shift));
    write_sum_and_carries(step, add_carries(step, shift + 1, lanewise(std::plus(), step.with_sign(a, shifted), step.addends(a + 1))));
}

// IABS d, a
inline void absolute_value(const Step &step) {
    step.write(0, lanewise([](i64 x) { return std::abs(x); }, step.integers(1)));
}

// The last operand is true for a minimum, and false for a maximum.
inline Words minimum_or_maximum(const Step &step, const Words &a, const Words &b) {
    const auto is_less = lanewise(std::less(), step.integers(a), step.integers(b));
    return choose(lanewise(std::equal_to<bool>(), is_less, step.flags(step.last())), a, b);
}

// VIMNMX d, a, b, is_minimum; VIMNMX3 d, a, b, c, is_minimum
inline void integer_extreme(const Step &step) {
    Words extreme = step.words(1);
    for (size_t i = 2; i < step.last(); i++) extreme = minimum_or_maximum(step, extreme, step.words(i));
    step.write(0, extreme);
}

// VIADDMNMX d, a, b, c, is_minimum
inline void add_then_extreme(const Step &step) {
    step.write(0, minimum_or_maximum(step, lanewise(std::plus(), step.words(1), step.words(2)), step.words(3)));
}

// Looks each triple of bits up in a truth table.
inline Words look_up(u32 table, const Words &a, const Words &b, const Words &c) {
    Words result = {};
    for (u32 row = 0; row < 8; row++) {
        if (!(table >> row & 1)) continue;
        const u32 flips_a = (row >> 2) - 1, flips_b = (row >> 1 & 1) - 1, flips_c = (row & 1) - 1;
        for (u32 lane = 0; lane < LANES; lane++) result[lane] |= (a[lane] ^ flips_a) & (b[lane] ^ flips_b) & (c[lane] ^ flips_c);
    }
    return result;
}

// LOP3 [is not zero], d, a, b, c, table, predicate
inline void logic(const Step &step) {
    const size_t d = step.operand(0).is_predicate();
    const Words result = look_up(step.operand(d + 4).value, step.words(d + 1), step.words(d + 2), step.words(d + 3));
    step.write(d, result);
    if (d > 0) step.write(0, lanewise(std::bit_or(), result, step.flags(6)));
}

// PLOP3 d, e, a, b, c, table of d, table of e. A register stands for its sign.
inline void predicate_logic(const Step &step) {
    const auto input = [&](size_t i) {
        return step.operand(i).is_predicate() ? step.flags(i) : lanewise([](u32 x) { return x >> 31; }, step.bits(i));
    };
    const Words a = input(2), b = input(3), c = input(4);
    for (size_t d : {0, 1}) step.write(d, lanewise(std::bit_and(), look_up(step.operand(5 + d).value, a, b, c), broadcast(1)));
}

// SHF d, low word, distance, high word
inline void funnel_shift(const Step &step) {
    const u32 limit = step.has("U64") || step.has("S64") ? 64 : 32;
    const bool wraps = step.has("W"), is_left = step.has("L"), is_signed = step.has("S32") || step.has("S64"), is_high = step.has("HI");
    const auto shift = [=](u64 low, u32 distance, u64 high) {
        const u32 by = wraps ? distance % limit : std::min(distance, limit);
        const __int128 x = is_signed ? __int128(i64(high << 32 | low)) : __int128(high << 32 | low);
        return u32((is_left ? x << by : x >> by) >> 32 * is_high);
    };
    step.write(0, lanewise(shift, step.words(1), step.words(2), step.words(3)));
}

// PRMT d, low word, selectors, high word. A selector's fourth bit asks for the sign of its byte.
inline void permute_bytes(const Step &step) {
    const auto permute = [](u64 low, u32 selectors, u64 high) {
        u32 result = 0;
        for (u32 i = 0; i < 4; i++, selectors >>= 4) {
            const std::int8_t byte = (high << 32 | low) >> 8 * (selectors & 7);
            result |= u32(std::uint8_t(selectors & 8 ? byte >> 7 : byte)) << 8 * i;
        }
        return result;
    };
    step.write(0, lanewise(permute, step.words(1), step.words(2), step.words(3)));
}

inline u32 low_bits(u32 count) { return (u64(1) << std::min(count, 32u)) - 1; }

// BMSK d, position, width
inline void bit_mask(const Step &step) {
    step.write(
        0, lanewise([](u32 position, u32 width) { return u64(low_bits(width)) << std::min(position, 32u); }, step.words(1), step.words(2)));
}

// SGXT d, a, width
inline void extend_bits(const Step &step) {
    const bool is_signed = !step.has("U32");
    const auto extend = [=](u32 x, u32 width) {
        const u32 mask = low_bits(width), sign = is_signed ? mask ^ mask >> 1 : 0;
        return ((x & mask) ^ sign) - sign;
    };
    step.write(0, lanewise(extend, step.words(1), step.words(2)));
}

// POPC d, a
inline void count_bits(const Step &step) { step.write(0, lanewise(std::popcount<u32>, step.words(1))); }

// FLO.U32 d, a. With .SH, it counts from the top. Zero gives -1.
inline void find_leading_one(const Step &step) {
    if (!step.has("U32")) fail("FLO is known only with .U32");
    const u32 flipped = step.has("SH") ? 31 : 0;
    step.write(0, lanewise([=](u32 x) { return x == 0 ? ~0u : (std::bit_width(x) - 1) ^ flipped; }, step.words(1)));
}

// BREV d, a
inline void reverse_bits(const Step &step) {
    const auto reverse = [](u32 x) {
        u32 reversed = 0;
        for (u32 bit = 0; bit < 32; bit++) reversed |= (x >> bit & 1) << (31 - bit);
        return reversed;
    };
    step.write(0, lanewise(reverse, step.words(1)));
}

// The first bit of the byte that a name such as B2 selects.
inline u32 start_of_byte(std::string_view name) { return name.starts_with('B') ? 8 * (name.at(1) - '0') : 0; }

// P2R d, PR, a, mask. It replaces the masked bits of a byte of a.
inline void predicates_to_bits(const Step &step) {
    const u32 start = step.instruction.modifiers.empty() ? 0 : start_of_byte(step.instruction.modifiers[0]);
    Words result = step.words(2);
    for (u32 p = 0; p < PT - P0; p++) {
        if (!(step.operand(3).value >> p & 1)) continue;
        const auto insert = [bit = start + p](u32 x, u32 flag) { return (x & ~(1u << bit)) | flag << bit; };
        result = lanewise(insert, result, step.register_at(step.operand(1).index + p));
    }
    step.write(0, result);
}

// R2P PR, a, mask
inline void bits_to_predicates(const Step &step) {
    const u32 start = start_of_byte(step.operand(1).name);
    for (u32 p = 0; p < PT - P0; p++)
        if (step.operand(2).value >> p & 1) step.write(0, lanewise([=](u32 x) { return x >> (start + p) & 1; }, step.bits(1)), p);
}
