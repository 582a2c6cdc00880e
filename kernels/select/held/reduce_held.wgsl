// SPDX-License-Identifier: AGPL-3.0-or-later
// reduce_held.wgsl - a step of reduction.wgsl over elements of up to 32 bits.

fn least_of_step(part: Part, first: u32, thread: u32) -> Key {
    load_keys(part, first, thread);
    return least_distance(0u);
}
