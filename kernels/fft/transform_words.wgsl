// SPDX-License-Identifier: AGPL-3.0-or-later
// transform_words.wgsl - loads and stores complex numbers word by word, in any layout. An offset of 0 to the imaginary part means real
// data, unless a broadcast real line is read in pairs (FLAG_READ_HALVED), whose two parts are the same word.

alias Cell = f32;

fn pair_read(line: u32, n: u32) -> vec2<f32> {
    let at = line + n * numbers.from_step;
    if (numbers.from_part == 0u && !flagged(FLAG_READ_HALVED)) {
        return vec2(cell_read(at), 0.0f);
    }
    return vec2(cell_read(at), cell_read(at + numbers.from_part));
}

fn pair_write(line: u32, n: u32, number: vec2<f32>) {
    let at = line + n * numbers.to_step;
    cell_write(at, number.x);
    if (numbers.to_part != 0u) {
        cell_write(at + numbers.to_part, number.y);
    }
}
