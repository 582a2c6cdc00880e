// SPDX-License-Identifier: AGPL-3.0-or-later
// transform_numbers.wgsl - the uniform block and the bindings of the FFT kernels. st_gpu_transform_numbers in
// src/backends/gpu_plan/gpu_program.h has the same layout, and documents the fields.

struct Numbers {
    groups_x: u32,
    columns: u32,
    lines: u32,
    first_line: u32,
    levels: u32,
    line_levels: u32,
    done_levels: u32,
    root_levels: u32,
    roots: u32,
    fine_roots: u32,
    halves: u32,
    dimensions: u32,
    flags: u32,
    scale: f32,
    from_base: u32,
    from_step: u32,
    from_part: u32,
    from_count: u32,
    from_factors: u32,
    to_base: u32,
    to_step: u32,
    to_part: u32,
    to_count: u32,
    to_factors: u32,
    extra: array<vec4<u32>, 8>,
}

const FLAG_LINES_ACROSS = 1u;
const FLAG_READ_ACROSS = 2u;
const FLAG_WRITE_ACROSS = 4u;
const FLAG_READ_SWAPPED = 8u;
const FLAG_WRITE_SWAPPED = 16u;
const FLAG_READ_FACTORS = 32u;
const FLAG_WRITE_FACTORS = 64u;
const FLAG_READ_FOLDED = 128u;
const FLAG_READ_MIRRORED = 256u;
const FLAG_WRITE_BACKWARDS = 512u;
const FLAG_WRITE_UNFOLDED = 1024u;
const FLAG_READ_HALVED = 2048u;

const STATE_FLAGS = 0u; // and its bit:
const FLAG_OTHER_LANES = 1u;

// Words of numbers.extra.
const FROM_STRIDES = 8u;
const TO_STRIDES = 16u;
const FACTORS = 24u; // four bits each

// Which array a side is.
const SIDE_INPUT = 0u;
const SIDE_VALUES = 1u;
const SIDE_SCRATCH = 2u;

@group(0) @binding(0) var<storage, read> input: array<Cell>;
@group(0) @binding(1) var<uniform> numbers: Numbers;
@group(0) @binding(2) var<storage, read> lists: array<vec2<f32>>;
@group(0) @binding(3) var<storage, read_write> values: array<Cell>;
@group(0) @binding(4) var<storage, read_write> indices: array<u32>;
@group(0) @binding(5) var<storage, read_write> scratch: array<Cell>;
@group(0) @binding(6) var<storage, read_write> state: array<atomic<u32>>;

fn flagged(flag: u32) -> bool {
    return (numbers.flags & flag) != 0u;
}

fn group_number(group: vec3<u32>) -> u32 {
    return group.x + group.y * numbers.groups_x;
}

// A product of complex numbers.
fn times(a: vec2<f32>, b: vec2<f32>) -> vec2<f32> {
    return vec2(a.x * b.x - a.y * b.y, a.x * b.y + a.y * b.x);
}

fn conjugate(a: vec2<f32>) -> vec2<f32> {
    return vec2(a.x, -a.y);
}
