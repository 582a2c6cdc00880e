// SPDX-License-Identifier: AGPL-3.0-or-later
// machine.hpp - the state of a warp, and the memory that it can reach.
#pragma once

#include <array>
#include <span>

#include "instruction.hpp"

constexpr u32 LANES = 32, ALL_LANES = ~0u;
constexpr u32 SHARED_BYTES = 228 << 10, STACK_BYTES = 2048; // of a workgroup, and of a thread

template <class T> using PerLane = std::array<T, LANES>;
using Words = PerLane<u32>;

// Applies a function to each lane of its arguments.
template <class Function, class... Arguments> auto lanewise(Function function, const Arguments &...arguments) {
    PerLane<decltype(function(arguments[0]...))> result;
    for (u32 lane = 0; lane < LANES; lane++) result[lane] = function(arguments[lane]...);
    return result;
}

inline Words broadcast(u32 value) {
    return lanewise([=] { return value; });
}

constexpr Words LANE_NUMBERS = [] {
    Words numbers;
    for (u32 lane = 0; lane < LANES; lane++) numbers[lane] = lane;
    return numbers;
}();

constexpr bool has_lane(u32 mask, u32 lane) { return mask >> lane & 1; }

// The mask of the lanes whose flag is not zero.
template <class T> u32 ballot(const PerLane<T> &flags) {
    u32 mask = 0;
    for (u32 lane = 0; lane < LANES; lane++) mask |= u32(flags[lane] != 0) << lane;
    return mask;
}

// A part of the host's memory that serves as global memory.
struct Buffer {
    u64 address, bytes;
};

struct Workgroup {
    u32 x, y;
    std::span<const Buffer> buffers;
    std::span<char> constants, shared, stacks;
};

struct Warp {
    u32 first_thread = 0;
    std::array<Words, REGISTERS> registers = {}; // a predicate is 0 or 1, and a uniform register is the same in all lanes

    // The active lanes execute the instruction at `position`. The others continue at their `positions`.
    u32 position = 0;
    Words positions = {};
    u32 alive = ALL_LANES, active = ALL_LANES;
    u32 waiting = 0;                               // lanes that wait for others to converge
    PerLane<const u32 *> awaited = {};             // for each of them, the mask of those others
    std::array<u32, 16> convergence_barriers = {}; // such masks: B0 to B15
    Words warp_sync_masks = {};                    // and the operand of each lane's WARPSYNC
    bool is_at_barrier = false;
};
