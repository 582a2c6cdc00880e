// SPDX-License-Identifier: AGPL-3.0-or-later
// slots.wgsl - entries, their order, and the slots in which a workgroup of the filter holds them.
//
//     slot   0              sorted_slots()                       sorted_slots() + list_slots()
//            | the window's buckets | the list of candidates                   |
//            | workgroup memory: CAPACITY slots      | scratch                 |
//
// The list is sized for unlucky samples, so its end is rarely used. LIST_SPILLS and SORTED_SPILLS say which part reaches into scratch.

// An element's key and index. The index breaks ties, so no two entries of a row are equal.
struct Entry {
    key: Key,
    index: u32,
}

// The entries from `low` to `high`, both included.
struct Range {
    low: Entry,
    high: Entry,
}

var<workgroup> slot_keys: array<Key, CAPACITY>;
var<workgroup> slot_indices: array<u32, CAPACITY>;

fn sorted_slots() -> u32 {
    return numbers.extra[0].x;
}

fn list_slots() -> u32 {
    return numbers.extra[0].y;
}

fn precedes(a: Entry, b: Entry) -> bool {
    return key_before(a.key, b.key) | (key_equal(a.key, b.key) & (a.index < b.index));
}

fn range_of_everything() -> Range {
    return Range(Entry(Key(0u), 0u), Entry(Key(0xffffffffu), 0xffffffffu));
}

fn range_holds(range: Range, entry: Entry) -> bool {
    return !(precedes(entry, range.low) | precedes(range.high, entry));
}

fn spilled_at(part: Part, slot: u32) -> u32 {
    let number = part.row * numbers.pieces + part.piece - numbers.first_piece;
    return numbers.room_base + number * (sorted_slots() + list_slots() - CAPACITY) + slot - CAPACITY;
}

fn slot_load(part: Part, slot: u32, spills: bool) -> Entry {
    if (spills && slot >= CAPACITY) {
        let at = spilled_at(part, slot);
        return Entry(key_load(at), entry_index(at));
    }
    return Entry(slot_keys[slot], slot_indices[slot]);
}

fn slot_store(part: Part, slot: u32, spills: bool, entry: Entry) {
    if (spills && slot >= CAPACITY) {
        entry_store(spilled_at(part, slot), entry.key, entry.index);
    } else {
        slot_keys[slot] = entry.key;
        slot_indices[slot] = entry.index;
    }
}

// A barrier that makes all threads' slot_store() calls visible to the workgroup. `spills` says whether some of the slots are in scratch.
fn slot_barrier(spills: bool) {
    if (spills) {
        storageBarrier();
    }
    workgroupBarrier();
}
