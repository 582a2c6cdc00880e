// SPDX-License-Identifier: AGPL-3.0-or-later
// collect_buffer.wgsl - collects the window into the workgroup's buffer, from which sink() writes it to the outputs.

fn collect_put(part: Part, place: u32, item: Item, i: u32) {
    buffer_put(place, item_key(item), item_index(part, i));
}

fn collected(part: Part, thread: u32) {
    // The buffer holds only the window's entries, so their ranks in it start at 0.
    var window = part;
    window.lo = 0u;
    window.hi = part.hi - part.lo;
    sink(window, window.hi, false, thread);
}
