// SPDX-License-Identifier: AGPL-3.0-or-later
// unfold.wgsl - converts a half-length complex FFT to that of the real input, in place, for lines whose FFT took several dispatches.

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let number = group_number(group) * WG + thread;
    if (number >= numbers.columns) {
        return;
    }
    let pairs = numbers.from_count / 2u + 1u; // number k and the one as far from the end
    let across = flagged(FLAG_LINES_ACROSS);
    let line = numbers.first_line + select(number / pairs, number % numbers.lines, across);
    let k = select(number % pairs, number / numbers.lines, across);
    let at = numbers.to_base + element_of_position(line, numbers.dimensions, TO_STRIDES);
    let low = pair_read(at, k);
    let high = pair_read(at, (numbers.from_count - k) % numbers.from_count);
    number_write(at, k, pair_unfolded(k, low, high));
    number_write(at, numbers.from_count - k, pair_unfolded(numbers.from_count - k, high, low));
}
