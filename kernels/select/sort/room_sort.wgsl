// SPDX-License-Identifier: AGPL-3.0-or-later
// room_sort.wgsl - a workgroup sorts a row's collected entries in scratch, by a stable LSD radix sort with 8-bit digits. The entries arrive
// in index order, so ties stay in that order.

var<workgroup> alike: atomic<u32>;

// Builds the histogram of digit number `digit` of the `count` entries at `origin` in scratch, and stores its prefix sums in `places`.
// Returns false if all entries have the same digit, so that the pass can be skipped.
fn digit_places(origin: u32, count: u32, digit: u32, thread: u32) -> bool {
    for (var bin = thread; bin < 256u; bin += WG) {
        atomicStore(&histogram[bin], 0u);
    }
    workgroupBarrier();
    for (var i = thread; i < count; i += WG) {
        atomicAdd(&histogram[key_digit(key_load(origin + i), digit)], 1u);
    }
    places_scan(thread);
    if (thread == 0u) {
        atomicStore(&alike, select(0u, 1u, atomicLoad(&histogram[key_digit(key_load(origin), digit)]) == count));
    }
    return workgroupUniformLoad(&alike) == 0u;
}

// One stable pass of the radix sort: moves `count` entries from `origin` to `target_at`, WG at a time, ordered by digit number `digit`.
fn digit_move(origin: u32, target_at: u32, count: u32, digit: u32, thread: u32) {
    for (var begin = 0u; begin < count; begin += WG) {
        let i = begin + thread;
        var key = Key(0u); // without a value, naga writes HLSL that defines one function twice
        var index = 0u;
        if (i < count) {
            key = key_load(origin + i);
            index = entry_index(origin + i);
        }
        let place = place_take(i < count, key_digit(key, digit), thread);
        if (i < count) {
            entry_store(target_at + place, key, index);
        }
    }
}

fn serve(part: Part, thread: u32) {
    let count = part.hi - part.lo;
    var origin = numbers.room_base + part.row * numbers.width;
    var target_at = origin + numbers.rows * numbers.width;
    marks_clear(thread);
    for (var digit = BITS / 8u; digit > 0u; digit--) {
        if (count > 1u && digit_places(origin, count, digit - 1u, thread)) {
            digit_move(origin, target_at, count, digit - 1u, thread);
            storageBarrier();
            let other = origin;
            origin = target_at;
            target_at = other;
        }
    }
    for (var place = thread; place < count; place += WG) {
        output_column(part, place, entry_index(origin + place));
    }
    output_filler(part, thread);
}
