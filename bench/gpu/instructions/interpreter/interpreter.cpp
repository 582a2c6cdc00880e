// SPDX-License-Identifier: AGPL-3.0-or-later
// interpreter.cpp - executes the first workgroups of a launch, and counts their warp instructions. ../executor.py builds and calls it.
#include <optional>

#include "opcodes.hpp"

// ../executor.py repeats these two structs, and Buffer.
struct Launch {
    const char *listing, *arguments;
    const Buffer *buffers;
    u32 argument_bytes, buffer_count, grid_x, grid_y, threads, executed_workgroups;
};

struct Counts {
    u64 instructions, integer_pipe, spill_accesses;
};

namespace {

// The layout of the first bank of constants
constexpr u32 BLOCK_DIM = 0, GRID_DIM = 0xc, STACK_POINTER = 0x28, ARGUMENTS = 0x210, CONSTANT_BYTES = 8192;

constexpr u64 MAX_TURNS = 100'000'000; // of a workgroup's warps; more indicate an endless loop
constexpr char UNINITIALIZED = 0x5a;

std::vector<char> constants_of(const Launch &launch) {
    if (ARGUMENTS + launch.argument_bytes > CONSTANT_BYTES) fail("the arguments are too long");
    std::vector<char> constants(CONSTANT_BYTES);
    const auto put = [&](u32 offset, std::initializer_list<u32> words) {
        std::memcpy(&constants[offset], words.begin(), 4 * words.size());
    };
    put(BLOCK_DIM, {launch.threads, 1, 1});
    put(GRID_DIM, {launch.grid_x, launch.grid_y, 1});
    put(STACK_POINTER, {STACK_BYTES});
    std::copy_n(launch.arguments, launch.argument_bytes, &constants[ARGUMENTS]);
    return constants;
}

std::vector<Warp> start_warps(u32 threads) {
    std::vector<Warp> warps((threads + LANES - 1) / LANES);
    for (u32 first = 0; Warp &warp : warps) {
        warp.first_thread = first;
        warp.alive = warp.active = low_bits(threads - first);
        warp.registers[PT] = warp.registers[UPT] = broadcast(1);
        first += LANES;
    }
    return warps;
}

class Program {
  public:
    Counts counts = {};

    explicit Program(std::string_view listing) : code(parse_listing(listing)), opcodes(code.size()) {}

    // The warps take turns, one instruction each, so that they race about as they do on hardware.
    void run(Workgroup workgroup, std::vector<Warp> warps) {
        for (u64 turn = 0; std::ranges::any_of(warps, &Warp::alive); turn++) {
            if (turn == MAX_TURNS) fail("a workgroup does not end");
            if (std::ranges::none_of(warps, can_issue))
                for (Warp &warp : warps) warp.is_at_barrier = false;
            for (Warp &warp : warps)
                if (can_issue(warp)) issue(warp, workgroup);
        }
    }

  private:
    std::vector<Instruction> code;
    std::vector<std::optional<Opcode>> opcodes; // found at the first use, because code that is never reached may be unknown

    static bool can_issue(const Warp &warp) { return warp.alive != 0 && !warp.is_at_barrier; }

    // An instruction takes its issue slot even if its guard disables every lane.
    void issue(Warp &warp, Workgroup &workgroup) {
        const Instruction &instruction = code.at(warp.position);
        std::optional<Opcode> &opcode = opcodes[warp.position++];
        try {
            if (!opcode) opcode = find_opcode(instruction);
            if (const Step step(instruction, warp, workgroup); step.enabled != 0) opcode->execute(step);
        } catch (const std::exception &error) {
            fail(error.what() + (", in: " + instruction.text));
        }

        counts.instructions++;
        counts.integer_pipe += opcode->category == INTEGER_PIPE;
        counts.spill_accesses += opcode->category == SPILL;
    }
};

} // namespace

// Returns null, or a message that is valid until the next call.
extern "C" const char *execute(const Launch *launch, Counts *counts) {
    static std::string message;
    try {
        Program program(launch->listing);
        std::vector<char> constants = constants_of(*launch), shared, stacks(launch->threads * STACK_BYTES, UNINITIALIZED);
        for (u32 i = 0; i < launch->executed_workgroups; i++) {
            shared.assign(SHARED_BYTES, UNINITIALIZED);
            program.run({i % launch->grid_x, i / launch->grid_x, {launch->buffers, launch->buffer_count}, constants, shared, stacks},
                        start_warps(launch->threads));
        }
        *counts = program.counts;
        return nullptr;
    } catch (const std::exception &error) {
        message = error.what();
        return message.c_str();
    }
}
