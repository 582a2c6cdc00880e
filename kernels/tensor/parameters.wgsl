// SPDX-License-Identifier: AGPL-3.0-or-later
// parameters.wgsl - the uniform block of all tensor kernels, and how they find their elements. src/ml/primitives/gpu/accel_job.h describes
// slots and axis groups, and accel_kernel_text.c there lists what is generated in front of these files.
//
// Rules for this folder, which tests/structure/test_tensor_kernels.py checks:
// - no builtin tanh, pow, sin or cos: drivers return NaN for large or negative arguments, or are inaccurate;
// - the builtin / and sqrt only for moderate numbers, if a few ulp do not matter; otherwise `over` and `fn_sqrt` of reals.wgsl;
// - NaN is found by its bits, and NaN and infinity are made at run time, because WGSL lets compilers assume that neither occurs;
// - every float literal ends in f, or the translation to C++ would compute in double precision;
// - no subgroups, and no size in the text;
// - a loop over data has at most 4096 iterations, and its kernel calls report_loops.

// One element offset, modulo 2^32, for each of the kernel's operand slots. `low` has those of slots 0 to 3, and `high` those of 4 to 6.
struct Places {
    low: vec4<u32>,
    high: vec4<u32>,
}

struct Parameters {
    count: u32,    // of the threads or workgroups that have work
    groups_x: u32, // the width of the grid
    flags: u32,
    two: u32, // always 2, but unknown to the compiler: see report_loops() here, and of_opaque_bits() in reals.wgsl
    ends: vec4<u32>,   // for each axis group, where its entries in `faster` end
    counts: vec4<u32>, // the number of positions in each axis group
    args: array<vec4<u32>, 3>,
    first: Places,             // the offsets of position 0; for a number, its low word
    upper: Places,             // the high words of numbers. high.w of these two is the scale.
    slowest: array<Places, 4>, // the strides of each group's slowest axis
    faster: array<Places, 7>,  // those of the other axes, from the fastest on, with their sizes in high.w
}

@group(0) @binding(0) var<uniform> parameters: Parameters;
@group(0) @binding(1) var<storage, read_write> faults: array<atomic<u32>>; // st_fault_words of accel_faults.h

const FLAG_ADD = 1u;
const FLAG_BIAS = 2u;

const FAULT_LOOP = 2u;

fn has_flag(flag: u32) -> bool {
    return (parameters.flags & flag) != 0u;
}

fn stepped(at: Places, strides: Places, steps: u32) -> Places {
    return Places(at.low + steps * strides.low, at.high + steps * strides.high);
}

// Returns `start` advanced to the element at `position`, which is a row-major index over the axes of the group `axis_group`.
fn walk(start: Places, axis_group: u32, position: u32) -> Places {
    if (IS_FLAT) {
        return stepped(start, parameters.slowest[axis_group], position);
    }

    var at = start;
    var rest = position;
    var axis = 0u;
    if (axis_group > 0u) {
        axis = parameters.ends[axis_group - 1u];
    }

    for (; axis < parameters.ends[axis_group]; axis++) {
        let strides = parameters.faster[axis];
        let next = rest / strides.high.w;
        at = stepped(at, strides, rest - next * strides.high.w);
        rest = next;
    }
    return stepped(at, parameters.slowest[axis_group], rest);
}

fn the_scale() -> T {
    return unpack(vec2<u32>(parameters.first.high.w, parameters.upper.high.w));
}

// Stores `value` at offset `at` of the main output (slot 6). With FLAG_ADD, it is added to the element that is there.
fn emit(at: u32, value: T) {
    var result = value;
    if (has_flag(FLAG_ADD)) {
        result = plus(load6(at), value);
    }
    store6(at, result);
}

// Reports an out-of-range index or label to the host, by setting this call's bit in st_fault_words.checks, which begins at faults[4]. The
// number of that bit is in parameters.flags, from bit 8 on.
fn report_out_of_range() {
    let check = parameters.flags >> 8u;
    atomicOr(&faults[4u + check / 32u], 1u << (check % 32u));
}

// Detects truncated loops. Lavapipe silently cuts a thread's loops short after 65535 iterations in total. If that has happened, the loop
// below also stops before its two iterations, and FAULT_LOOP is set.
fn report_loops() {
    var turns = 0u;
    while (turns < parameters.two) {
        turns++;
    }
    if (turns != 2u) {
        atomicOr(&faults[0], FAULT_LOOP);
    }
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) id: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    run(id.x + id.y * parameters.groups_x, thread);
}
