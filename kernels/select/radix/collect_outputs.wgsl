// SPDX-License-Identifier: AGPL-3.0-or-later
// collect_outputs.wgsl - collects the window straight into the outputs, for unsorted results, which are in index order.

fn collect_put(part: Part, place: u32, item: Item, i: u32) {
    output_column(part, place, item_index(part, i));
}

fn collected(part: Part, thread: u32) {
    if (part.piece == 0u) {
        output_filler(part, thread);
    }
}
