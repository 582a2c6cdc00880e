// SPDX-License-Identifier: AGPL-3.0-or-later
// reductions.hpp - the operators that warp reductions and atomics share.
#pragma once

#include "step.hpp"

using Reduction = u32 (*)(u32, u32);

// REDUX without a modifier means AND. Atomics always name their operator.
inline Reduction reduction_of(const Step &step) {
    const bool is_signed = step.has("S32");
    if (step.has("MIN") && is_signed) return [](u32 x, u32 y) { return u32(std::min<i32>(x, y)); };
    if (step.has("MAX") && is_signed) return [](u32 x, u32 y) { return u32(std::max<i32>(x, y)); };
    if (step.has("MIN")) return [](u32 x, u32 y) { return std::min(x, y); };
    if (step.has("MAX")) return [](u32 x, u32 y) { return std::max(x, y); };
    if (step.has("OR")) return [](u32 x, u32 y) { return x | y; };
    if (step.has("XOR")) return [](u32 x, u32 y) { return x ^ y; };
    if (step.has("EXCH")) return [](u32, u32 y) { return y; };
    if (step.has("AND") || (step.instruction.opcode == "REDUX" && !step.has("SUM"))) return [](u32 x, u32 y) { return x & y; };
    return [](u32 x, u32 y) { return x + y; };
}
