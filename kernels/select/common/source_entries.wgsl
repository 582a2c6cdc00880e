// SPDX-License-Identifier: AGPL-3.0-or-later
// source_entries.wgsl - a sweep's items are entries that an earlier dispatch left in scratch.

const SOURCE_ENTRIES = true;

alias Item = Key;

// Returns item min(i, end - 1) of the part, so that a load past `end` is harmless. Requires 0 < end <= part.count.
fn item_at(part: Part, i: u32, end: u32) -> Item {
    return key_load(part.first + min(i, end - 1u));
}

fn item_key(item: Item) -> Key {
    return item;
}

fn item_index(part: Part, i: u32) -> u32 {
    return entry_index(part.first + i);
}

// Does nothing: only reads of the input array are counted, and this source reads scratch.
fn report_reads() {
}
