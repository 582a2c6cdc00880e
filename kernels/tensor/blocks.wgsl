// SPDX-License-Identifier: AGPL-3.0-or-later
// blocks.wgsl - 4 x 4 sums of products in registers.

struct Block {
    row0: vec4<f32>,
    row1: vec4<f32>,
    row2: vec4<f32>,
    row3: vec4<f32>,
}

// Returns `sums` plus the outer product of a and b: row i gains a[i] * b.
fn accumulate(sums: Block, a: vec4<f32>, b: vec4<f32>) -> Block {
    return Block(fma(vec4<f32>(a.x), b, sums.row0), fma(vec4<f32>(a.y), b, sums.row1), fma(vec4<f32>(a.z), b, sums.row2),
                 fma(vec4<f32>(a.w), b, sums.row3));
}
