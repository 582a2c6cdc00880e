// SPDX-License-Identifier: AGPL-3.0-or-later
// control.hpp - branches, convergence and barriers.
//
// After a branch, the lanes at the lowest position run first. The hardware may choose another order, but it also issues an instruction
// once for each group of lanes that reaches it. Before an instruction executes, the warp's position already points to the next one.
#pragma once

#include <functional>

#include "step.hpp"

inline u32 lanes_at(const Warp &warp, u32 position) {
    return ballot(lanewise(std::equal_to(), warp.positions, broadcast(position))) & warp.alive;
}

// Sends some of the active lanes to a target, and chooses the lanes that run next.
inline void diverge(Warp &warp, u32 lanes, u32 target) {
    for (u32 lane = 0; lane < LANES; lane++)
        if (has_lane(warp.active, lane)) warp.positions[lane] = has_lane(lanes, lane) ? target : warp.position;

    for (u32 lane = 0; lane < LANES; lane++) {
        if (!has_lane(warp.waiting, lane)) continue;
        const u32 arrived = lanes_at(warp, warp.positions[lane]);
        if ((*warp.awaited[lane] & warp.alive & ~arrived) == 0) warp.waiting &= ~arrived;
    }

    const u32 runnable = warp.alive & ~warp.waiting;
    if (runnable == 0 && warp.alive != 0) fail("the lanes of a warp wait for each other");
    warp.position = ~0u;
    for (u32 lane = 0; lane < LANES; lane++)
        if (has_lane(runnable, lane)) warp.position = std::min(warp.position, warp.positions[lane]);
    warp.active = lanes_at(warp, warp.position) & runnable;
}

// Returns whether the expected lanes are all active. If not, the active ones wait, and repeat the instruction with the others.
// `expected` must outlive the wait, during which BREAK may change it.
inline bool converge(const Step &step, const u32 &expected) {
    Warp &warp = step.warp;
    if ((expected & warp.alive & ~warp.active) == 0) return true;

    for (u32 lane = 0; lane < LANES; lane++)
        if (has_lane(warp.active, lane)) warp.awaited[lane] = &expected;
    warp.waiting |= warp.active;
    diverge(warp, warp.active, warp.position - 1);
    return false;
}

// The enabled lanes that also pass the predicate in the first operand, if there is one.
inline u32 passing_lanes(const Step &step) {
    const bool has_predicate = !step.instruction.operands.empty() && step.operand(0).is_predicate();
    return has_predicate ? step.enabled & ballot(step.flags(0)) : step.enabled;
}

// WARPSYNC mask; WARPSYNC.ALL
inline void synchronize_warp(const Step &step) {
    u32 &expected = step.warp.warp_sync_masks[step.first_enabled()];
    expected = step.has("ALL") ? ALL_LANES : step.words(0)[step.first_enabled()];
    converge(step, expected);
}

// BRA [predicate], label; CALL label. BRA.DIV mask, label leads to a slow path that waits for diverged lanes; here they wait in place.
inline void branch(const Step &step) {
    if (step.has("DIV")) return synchronize_warp(step);
    if (step.operand(step.last()).kind != Operand::LABEL) fail("the target is not a label");
    if (const u32 taken = passing_lanes(step)) diverge(step.warp, taken, step.operand(step.last()).value);
}

// RET offset, kernel
inline void return_from_call(const Step &step) {
    const Words offsets = step.words(0);
    const u32 offset = offsets[step.first_enabled()];
    if (step.enabled & ballot(lanewise(std::not_equal_to(), offsets, broadcast(offset)))) fail("lanes return to different callers");
    diverge(step.warp, step.enabled, offset / INSTRUCTION_BYTES);
}

// EXIT [predicate]
inline void exit_lanes(const Step &step) {
    const u32 ended = passing_lanes(step);
    step.warp.alive &= ~ended;
    if (ended != 0) diverge(step.warp, 0, 0);
}

inline u32 &convergence_barrier(const Step &step, size_t i) { return step.warp.convergence_barriers.at(step.operand(i).index); }

// BSSY barrier, label
inline void expect_convergence(const Step &step) { convergence_barrier(step, 0) = step.warp.active; }

// BSYNC barrier
inline void await_convergence(const Step &step) { converge(step, convergence_barrier(step, 0)); }

// BREAK [predicate], barrier
inline void leave_convergence(const Step &step) {
    convergence_barrier(step, step.last()) &= ~passing_lanes(step);
    diverge(step.warp, 0, 0);
}

// BAR.SYNC 0
inline void synchronize_workgroup(const Step &step) {
    if (step.last() != 0) fail("BAR is known only for a whole workgroup");
    step.warp.is_at_barrier = converge(step, ALL_LANES);
}

// For hints and fences. Each access is visible to all threads at once.
inline void do_nothing(const Step &) {}
