// SPDX-License-Identifier: AGPL-3.0-or-later
// transform_pairs.wgsl - loads and stores interleaved complex numbers that start at an even word, with one 8-byte access each.

alias Cell = vec2<f32>;

fn pair_read(line: u32, n: u32) -> vec2<f32> {
    return cell_read((line + n * numbers.from_step) / 2u);
}

fn pair_write(line: u32, n: u32, number: vec2<f32>) {
    cell_write((line + n * numbers.to_step) / 2u, number);
}
