// SPDX-License-Identifier: AGPL-3.0-or-later
// listing.hpp - parses the output of `nvdisasm -c`.
#pragma once

#include <bit>
#include <cctype>
#include <cmath>
#include <map>
#include <ranges>

#include "instruction.hpp"

// The parts of a text between any of the delimiters, without the empty ones.
inline std::vector<std::string> split(std::string_view text, std::string_view delimiters) {
    std::vector<std::string> parts;
    for (size_t start = 0; (start = text.find_first_not_of(delimiters, start)) != text.npos; start += parts.back().size())
        parts.emplace_back(text.substr(start, text.find_first_of(delimiters, start) - start));
    return parts;
}

// The number of a register such as R7, URZ or PT, or REGISTERS. PR and UPR stand for all predicates, from the first.
inline u32 register_named(const std::string &name) {
    static const std::map<std::string, u32> special = {{"RZ", RZ},   {"SRZ", RZ}, {"URZ", URZ}, {"PT", PT},
                                                       {"UPT", UPT}, {"PR", P0},  {"UPR", UP0}};
    static const std::map<std::string, u32> files = {{"R", R0}, {"UR", UR0}, {"P", P0}, {"UP", UP0}};
    if (special.contains(name)) return special.at(name);

    const size_t digit = name.find_first_of("0123456789");
    const auto file = files.find(name.substr(0, digit));
    if (digit == name.npos || file == files.end()) return REGISTERS;
    return file->second + std::stoul(name.substr(digit));
}

inline bool is_number(const std::string &text) {
    return std::isdigit(text[text[0] == '-' || text[0] == '+']) || text.ends_with("INF") || text.ends_with("NAN");
}

// Integers are printed in hexadecimal, and floats in decimal.
inline u32 bits_of_number(const std::string &text) {
    if (text.contains("0x")) return std::stoll(text, nullptr, 16);
    return std::bit_cast<u32>(text.ends_with("NAN") ? NAN : std::strtof(text.c_str(), nullptr));
}

inline void parse_register(const std::string &text, Operand &operand) {
    const std::vector<std::string> parts = split(text, ".|");
    operand.index = register_named(parts.at(0));
    for (const std::string &suffix : parts | std::views::drop(1))
        if (suffix != "reuse") operand.name = suffix;
}

// Reads the last brackets of desc[UR4][R2.64+0x10], [R3+UR5] or c[0x0][0x210].
inline void parse_address(const std::string &text, Operand &operand) {
    for (const std::string &term : split(text.substr(text.rfind('[')), "[]+|")) {
        if (is_number(term))
            operand.value = bits_of_number(term);
        else if (term.starts_with("UR"))
            operand.uniform = register_named(term);
        else
            parse_register(term, operand);
    }
}

inline Operand parse_operand(std::string text) {
    if (is_number(text)) return {.kind = Operand::IMMEDIATE, .value = bits_of_number(text), .name = {}};
    if (text.starts_with("`(")) return {.kind = Operand::LABEL, .name = text.substr(2, text.size() - 3)};
    if (text[0] == 'B' && std::isdigit(text[1]))
        return {.kind = Operand::CONVERGENCE_BARRIER, .index = u32(std::stoul(text.substr(1))), .name = {}};

    Operand operand;
    operand.is_negated = text[0] == '-';
    operand.is_inverted = text[0] == '!' || text[0] == '~';
    operand.is_absolute = text.contains('|');
    text.erase(0, text.find_first_not_of("-!~|"));

    if (text.starts_with("c[0x0][")) operand.kind = Operand::CONSTANT;
    if (text.starts_with("[") || text.starts_with("desc[")) operand.kind = Operand::ADDRESS;
    (operand.kind == Operand::REGISTER ? parse_register : parse_address)(text, operand);

    // Anything else, including another bank of constants, fails if an instruction uses it as a value.
    if (operand.index == REGISTERS || operand.uniform == REGISTERS) return {.kind = Operand::NAME, .name = text};
    return operand;
}

inline Instruction parse_instruction(const std::string &text) {
    std::vector<std::string> words = split(text, " ,");
    if (!words.at(0).starts_with('@')) words.insert(words.begin(), "@PT");
    const std::vector<std::string> mnemonic = split(words.at(1), ".");
    return {.text = text.substr(text.find_first_not_of(' ')),
            .opcode = mnemonic[0],
            .modifiers = {mnemonic.begin() + 1, mnemonic.end()},
            .guard = parse_operand(words[0].substr(1)),
            .operands = words | std::views::drop(2) | std::views::transform(parse_operand) | std::ranges::to<std::vector>()};
}

// The listing must have one kernel. Its instructions look like `/*0090*/  @P0 EXIT ;`, and its labels like `.L_x_4:`.
inline std::vector<Instruction> parse_listing(std::string_view listing) {
    std::vector<Instruction> code;
    std::map<std::string, u32> labels;
    for (const std::string &line : split(listing, "\n")) {
        const size_t address_end = line.find("*/"), end = line.find(';');
        if (line.ends_with(':')) labels[line.substr(0, line.size() - 1)] = code.size();
        if (address_end < end && end != line.npos) code.push_back(parse_instruction(line.substr(0, end).substr(address_end + 2)));
    }

    for (Instruction &instruction : code)
        for (Operand &operand : instruction.operands) {
            if (operand.kind != Operand::LABEL) continue;
            if (!labels.contains(operand.name)) fail("the listing lacks the label " + operand.name);
            operand.value = labels[operand.name];
        }
    return code;
}
