// SPDX-License-Identifier: AGPL-3.0-or-later
// collect_room.wgsl - collects the window into the row's area of scratch, where later dispatches sort it.

fn collect_put(part: Part, place: u32, item: Item, i: u32) {
    entry_store(numbers.room_base + part.row * numbers.width + place, item_key(item), item_index(part, i));
}

fn collected(part: Part, thread: u32) {
}

// Does nothing: the later dispatch that sorts the collected entries also pads the outputs.
fn output_filler(part: Part, thread: u32) {
}
