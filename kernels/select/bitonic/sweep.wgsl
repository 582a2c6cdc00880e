// SPDX-License-Identifier: AGPL-3.0-or-later
// sweep.wgsl - filling the buffer with the first items of a sweep.

// Loads the part's first items into the buffer, unfiltered, until it is full or the part ends. Returns their number.
fn fill(part: Part, thread: u32) -> u32 {
    let filled = min(part.count, CAPACITY);
    for (var begin = 0u; begin < filled; begin += STEP) {
        let at = begin + thread;
        @each let item$ = item_at(part, at + $u * WG, filled);
        @each if (at + $u * WG < filled) { buffer_put(at + $u * WG, item_key(item$), item_index(part, at + $u * WG)); }
    }
    if (thread == 0u) {
        atomicStore(&buffer_count, filled);
    }
    workgroupBarrier();
    return filled;
}
