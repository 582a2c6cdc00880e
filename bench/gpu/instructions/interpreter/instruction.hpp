// SPDX-License-Identifier: AGPL-3.0-or-later
// instruction.hpp - a decoded instruction of sm_90, and the numbering of its registers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

using u32 = std::uint32_t;
using u64 = std::uint64_t;
using i32 = std::int32_t;
using i64 = std::int64_t;

// All four register files share one numbering. The last register of each is a constant: zero, or true.
enum : u32 { R0 = 0, RZ = 255, UR0, URZ = UR0 + 63, P0, PT = P0 + 7, UP0, UPT = UP0 + 7, REGISTERS };

constexpr u32 INSTRUCTION_BYTES = 16;

struct Operand {
    enum Kind { REGISTER, IMMEDIATE, CONSTANT, ADDRESS, LABEL, CONVERGENCE_BARRIER, NAME };

    Kind kind = REGISTER;
    u32 index = RZ;    // of the register, which may be the base of an address, or of the convergence barrier
    u32 uniform = URZ; // a second register that an address adds
    u32 value = 0;     // an immediate, the offset of an address, or the position of a label's instruction
    std::string name;  // of a label or a special register; or a register's suffix, as "64" in R2.64
    bool is_negated = false, is_inverted = false, is_absolute = false;

    bool is_predicate() const { return kind == REGISTER && index >= P0; }
    bool is_uniform() const { return (index >= UR0 && index <= URZ) || index >= UP0; }
};

struct Instruction {
    std::string text, opcode;
    std::vector<std::string> modifiers;
    Operand guard;
    std::vector<Operand> operands;

    bool has(std::string_view modifier) const { return std::ranges::contains(modifiers, modifier); }
};

[[noreturn]] inline void fail(const std::string &message) { throw std::runtime_error(message); }
