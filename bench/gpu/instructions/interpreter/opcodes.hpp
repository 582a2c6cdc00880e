// SPDX-License-Identifier: AGPL-3.0-or-later
// opcodes.hpp - the table of known instructions. To add one, write its function, and give it a line here.
#pragma once

#include "comparisons.hpp"
#include "control.hpp"
#include "floats.hpp"
#include "integers.hpp"
#include "lanes.hpp"
#include "listing.hpp"
#include "memory.hpp"

// What an instruction is counted as, in addition to the total.
enum Category { OTHER, INTEGER_PIPE, SPILL };

struct Opcode {
    std::string_view name;
    void (*execute)(const Step &);
    Category category;
    std::string_view modifiers = ""; // those that the function obeys, or that change no result
};

#define COMPARISONS "LT LE GT GE EQ NE AND OR XOR "
#define FLOAT_COMPARISONS COMPARISONS "LTU LEU GTU GEU EQU NEU NAN NUM FTZ "
#define SIZES "U8 S8 U16 S16 64 128 "
#define CACHING "E EF EL LU CONSTANT STRONG SM GPU SYS LTC128B "
#define REDUCTIONS "MIN MAX AND OR XOR S32 "

constexpr Opcode OPCODES[] = {
    {"MOV", move_words, INTEGER_PIPE},
    {"CS2R", clear_pair, INTEGER_PIPE},
    {"SEL", select_words, INTEGER_PIPE},
    {"IADD3", add_integers, INTEGER_PIPE, "X"},
    {"LEA", shift_add, INTEGER_PIPE, "HI X SX32"},
    {"IABS", absolute_value, INTEGER_PIPE},
    {"VIMNMX", integer_extreme, INTEGER_PIPE, "U32"},
    {"VIMNMX3", integer_extreme, INTEGER_PIPE, "U32"},
    {"VIADDMNMX", add_then_extreme, INTEGER_PIPE, "U32"},
    {"LOP3", logic, INTEGER_PIPE, "LUT"},
    {"PLOP3", predicate_logic, INTEGER_PIPE, "LUT"},
    {"SHF", funnel_shift, INTEGER_PIPE, "L R W HI U32 S32 U64 S64"},
    {"PRMT", permute_bytes, INTEGER_PIPE},
    {"BMSK", bit_mask, INTEGER_PIPE},
    {"SGXT", extend_bits, INTEGER_PIPE, "U32"},
    {"P2R", predicates_to_bits, INTEGER_PIPE, "B1 B2 B3"},
    {"R2P", bits_to_predicates, INTEGER_PIPE},
    {"ISETP", compare_integers, INTEGER_PIPE, COMPARISONS "U32 EX"},
    {"FSETP", compare_floats, INTEGER_PIPE, FLOAT_COMPARISONS},
    {"FSET", compare_to_float, INTEGER_PIPE, FLOAT_COMPARISONS "BF"},
    {"FSEL", select_floats, INTEGER_PIPE},
    {"FMNMX", float_extreme, INTEGER_PIPE, "FTZ"},
    {"I2FP", integer_to_float, INTEGER_PIPE, "F32 U32 S32"},
    {"VOTE", vote, INTEGER_PIPE, "ANY ALL"},
    {"VOTEU", vote, INTEGER_PIPE, "ANY ALL"},
    {"REDUX", reduce_lanes, INTEGER_PIPE, REDUCTIONS "SUM"},

    // The multiply-add pipes
    {"IMAD", multiply_add, OTHER, "U32 WIDE HI X MOV IADD SHL"},
    {"VIADD", add_integers, OTHER},
    {"FADD", add_floats, OTHER, "FTZ"},
    {"FMUL", multiply_floats, OTHER, "FTZ"},
    {"FFMA", fused_multiply_add, OTHER, "FTZ"},
    {"HFMA2", load_half_constants, OTHER, "MMA"},
    {"HSET2", compare_bfloat_pairs, OTHER, FLOAT_COMPARISONS "BF16_V2"},

    // The special function unit
    {"POPC", count_bits, OTHER},
    {"FLO", find_leading_one, OTHER, "U32 SH"},
    {"BREV", reverse_bits, OTHER},
    {"MUFU", special_function, OTHER, "RCP RSQ SQRT"},
    {"FCHK", check_division, OTHER},
    {"I2F", integer_to_float, OTHER, "U32 U64 RP"},
    {"F2I", float_to_integer, OTHER, "U32 U64 TRUNC NTZ FTZ"},

    // Special and uniform registers, and other lanes
    {"S2R", read_special_register, OTHER},
    {"S2UR", read_special_register, OTHER},
    {"R2UR", move_words, OTHER},
    {"UP2UR", predicates_to_bits, OTHER, "B1 B2 B3"},
    {"UR2UP", bits_to_predicates, OTHER},
    {"SHFL", shuffle, OTHER, "IDX UP DOWN BFLY"},
    {"MATCH", match_lanes, OTHER, "ANY"},

    // Memory
    {"LDC", load_constant, OTHER, "U8 S8 U16 S16 64"},
    {"LDG", load<Space::GLOBAL>, OTHER, SIZES CACHING},
    {"STG", store<Space::GLOBAL>, OTHER, SIZES CACHING},
    {"LDS", load<Space::SHARED>, OTHER, SIZES},
    {"STS", store<Space::SHARED>, OTHER, SIZES},
    {"LDL", load<Space::LOCAL>, SPILL, SIZES CACHING},
    {"STL", store<Space::LOCAL>, SPILL, SIZES CACHING},
    {"ATOMS", update_atomically<Space::SHARED, 1>, OTHER, REDUCTIONS "ADD EXCH POPC INC 32"},
    {"ATOMG", update_atomically<Space::GLOBAL, 2>, OTHER, REDUCTIONS CACHING "ADD EXCH"},
    {"REDG", update_atomically<Space::GLOBAL, 0>, OTHER, REDUCTIONS CACHING "ADD"},

    // Control
    {"BRA", branch, OTHER, "DIV"},
    {"CALL", branch, OTHER, "REL NOINC"},
    {"RET", return_from_call, OTHER, "REL NODEC"},
    {"EXIT", exit_lanes, OTHER},
    {"BSSY", expect_convergence, OTHER},
    {"BSYNC", await_convergence, OTHER},
    {"BREAK", leave_convergence, OTHER},
    {"WARPSYNC", synchronize_warp, OTHER, "ALL"},
    {"BAR", synchronize_workgroup, OTHER, "SYNC DEFER_BLOCKING"},
    {"NOP", do_nothing, OTHER},
    {"YIELD", do_nothing, OTHER},
    {"MEMBAR", do_nothing, OTHER, "ALL SC CTA GPU SYS"},
    {"ERRBAR", do_nothing, OTHER},
    {"CGAERRBAR", do_nothing, OTHER},
    {"CCTL", do_nothing, OTHER, "IVALL"},
};

// UIADD3 is IADD3 on the uniform datapath, which has a pipe of its own. The same holds for other opcodes that begin with U.
inline Opcode find_opcode(const Instruction &instruction) {
    const auto named = [](std::string_view name) { return std::ranges::find(OPCODES, name, &Opcode::name); };
    const bool is_uniform = instruction.opcode.starts_with('U');
    const Opcode *found = named(instruction.opcode);
    if (found == std::end(OPCODES) && is_uniform) found = named(instruction.opcode.substr(1));
    if (found == std::end(OPCODES)) fail("unknown opcode " + instruction.opcode + ", which opcodes.hpp does not list");

    for (const std::string &modifier : instruction.modifiers)
        if (!std::ranges::contains(split(found->modifiers, " "), modifier))
            fail("unknown modifier ." + modifier + " of " + instruction.opcode + ", which opcodes.hpp does not list");

    Opcode opcode = *found;
    if (is_uniform) opcode.category = OTHER;
    return opcode;
}
