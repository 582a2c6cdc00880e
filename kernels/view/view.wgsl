// SPDX-License-Identifier: AGPL-3.0-or-later
// view.wgsl - computes the element offset and the segment number for each position of a strided view.

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let here = group_number(group) * WG + thread; // of this dispatch
    if (here >= numbers.cols) {
        return;
    }
    let position = numbers.first_col + here;
    if (flagged(FLAG_INDICES)) {
        indices[numbers.indices_base + here] = numbers.input_base + element_of_position(position, numbers.extra[4].x, 8u);
    }
    if (flagged(FLAG_VALUES)) {
        atomicStore(&values[numbers.values_base + here], position / numbers.extra[4].y);
    }
}
