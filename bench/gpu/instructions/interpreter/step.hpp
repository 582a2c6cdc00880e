// SPDX-License-Identifier: AGPL-3.0-or-later
// step.hpp - one execution of an instruction by a warp: reads and writes its operands, which are numbered as they are printed.
#pragma once

#include <bit>
#include <cmath>
#include <cstring>

#include "machine.hpp"

class Step {
  public:
    const Instruction &instruction;
    Warp &warp;
    Workgroup &workgroup;
    const u32 enabled; // the active lanes that pass the guard

    Step(const Instruction &instruction, Warp &warp, Workgroup &workgroup)
        : instruction(instruction), warp(warp), workgroup(workgroup), enabled(warp.active & ballot(flags_of(instruction.guard))) {}

    bool has(std::string_view modifier) const { return instruction.has(modifier); }
    const Operand &operand(size_t i) const { return instruction.operands.at(i); }
    size_t last() const { return instruction.operands.size() - 1; }
    u32 first_enabled() const { return std::countr_zero(enabled); }

    // The first operand after the result and its carry predicates.
    size_t first_source() const {
        size_t i = 1;
        while (operand(i).is_predicate()) i++;
        return i;
    }

    // An operand without its sign or inversion. `word` counts the registers of a wide operand.
    Words bits(size_t i, u32 word = 0) const {
        const Operand &source = operand(i);
        switch (source.kind) {
            case Operand::REGISTER: return register_at(source.index, word);
            case Operand::IMMEDIATE: return broadcast(word == 0 ? source.value : i32(source.value) >> 31);
            case Operand::CONSTANT: return constants_at(offsets(i), word);
            default: fail("unknown operand " + source.name);
        }
    }

    // Applies an operand's sign or inversion. A negation has 33 bits, as the adder's carry needs.
    PerLane<u64> with_sign(size_t i, const Words &words) const {
        const u32 flipped = -u32(operand(i).is_negated || operand(i).is_inverted), increment = operand(i).is_negated;
        return lanewise([=](u32 x) { return u64(x ^ flipped) + increment; }, words);
    }

    PerLane<u64> addends(size_t i) const { return with_sign(i, bits(i)); }

    Words words(size_t i) const {
        return lanewise([](u64 x) { return u32(x); }, addends(i));
    }

    // The values of words: signed, unless the instruction has .U32.
    PerLane<i64> integers(const Words &words) const {
        const bool is_unsigned = has("U32");
        return lanewise([=](u32 x) { return is_unsigned ? i64(x) : i64(i32(x)); }, words);
    }

    PerLane<i64> integers(size_t i) const { return integers(words(i)); }

    PerLane<u64> pairs(size_t i) const {
        const u64 flipped = -u64(operand(i).is_negated || operand(i).is_inverted), increment = operand(i).is_negated;
        return lanewise([=](u64 low, u64 high) { return ((high << 32 | low) ^ flipped) + increment; }, bits(i), bits(i, 1));
    }

    PerLane<float> floats(size_t i) const {
        const u32 kept = ~(u32(operand(i).is_absolute) << 31), flipped = u32(operand(i).is_negated) << 31;
        return flush_subnormals(lanewise([=](u32 x) { return std::bit_cast<float>((x & kept) ^ flipped); }, bits(i)));
    }

    Words flags(size_t i) const { return flags_of(operand(i)); }

    // The 32-bit sum of the terms of an address.
    Words offsets(size_t i) const {
        const Operand &address = operand(i);
        const u32 scale = address.name.starts_with('X') ? std::stoul(address.name.substr(1)) : 1;
        return lanewise([&](u32 base, u32 uniform) { return base * scale + uniform + address.value; }, register_at(address.index),
                        register_at(address.uniform));
    }

    const Words &register_at(u32 index, u32 word = 0) const { return warp.registers.at(index == RZ || index == URZ ? RZ : index + word); }

    template <class T> void write(size_t i, const PerLane<T> &values, u32 word = 0) const {
        const Operand &target = operand(i);
        if (target.kind != Operand::REGISTER) fail("unknown operand " + target.name);
        if (target.index == RZ || target.index == URZ || target.index == PT || target.index == UPT) return;

        const bool is_predicate = target.is_predicate();
        const Words words = lanewise([=](u32 x) { return is_predicate ? u32(x != 0) : x; }, values);
        Words &stored = warp.registers.at(target.index + word);
        if (target.is_uniform())
            stored = broadcast(words[first_enabled()]);
        else
            for_enabled([&](u32 lane) { stored[lane] = words[lane]; });
    }

    // The hardware has one NaN for all results.
    void write_floats(size_t i, const PerLane<float> &values) const {
        write(i, lanewise([](float x) { return std::isnan(x) ? 0x7fffffff : std::bit_cast<u32>(x); }, flush_subnormals(values)));
    }

    template <class Function> void for_enabled(Function function) const {
        for (u32 left = enabled; left != 0; left &= left - 1) function(std::countr_zero(left));
    }

  private:
    Words flags_of(const Operand &predicate) const {
        if (!predicate.is_predicate()) fail("an operand is not the expected predicate");
        return lanewise([&](u32 flag) { return flag ^ predicate.is_inverted; }, warp.registers[predicate.index]);
    }

    Words constants_at(const Words &offsets, u32 word) const {
        Words found = {};
        for_enabled([&](u32 lane) {
            const u64 start = u64(offsets[lane]) + 4 * word;
            if (start + 4 > workgroup.constants.size()) fail("a constant is out of bounds");
            std::memcpy(&found[lane], &workgroup.constants[start], 4);
        });
        return found;
    }

    PerLane<float> flush_subnormals(const PerLane<float> &values) const {
        if (!has("FTZ")) return values;
        return lanewise([](float x) { return std::fpclassify(x) == FP_SUBNORMAL ? std::copysign(0.0f, x) : x; }, values);
    }
};

inline Words high_words(const PerLane<u64> &values) {
    return lanewise([](u64 x) { return u32(x >> 32); }, values);
}

// The lanes of `yes` whose condition is true, and the other lanes of `no`.
template <class Condition, class T> PerLane<T> choose(const PerLane<Condition> &conditions, const PerLane<T> &yes, const PerLane<T> &no) {
    return lanewise([](bool condition, T x, T y) { return condition ? x : y; }, conditions, yes, no);
}
