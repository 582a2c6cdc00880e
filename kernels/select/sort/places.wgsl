// SPDX-License-Identifier: AGPL-3.0-or-later
// places.wgsl - one stable pass of a radix sort within a workgroup: the destination of each entry, given its 8-bit digit.

const MARK_WORDS = (WG + 31u) / 32u;

var<workgroup> places: array<u32, 256>; // the next destination of each digit
var<workgroup> marks: array<atomic<u32>, 256u * MARK_WORDS>; // for each digit, a bit for each thread that has it

fn marks_clear(thread: u32) {
    for (var word = thread; word < 256u * MARK_WORDS; word += WG) {
        atomicStore(&marks[word], 0u);
    }
}

// Sets `places` to the exclusive prefix sums of histogram[0..255]. Thread t writes places[t], places[t + WG] and so on.
fn places_scan(thread: u32) {
    workgroupBarrier();
    for (var block = thread; block < 16u; block += WG) {
        var sum = 0u;
        for (var i = 0u; i < 16u; i++) {
            sum += atomicLoad(&histogram[block * 16u + i]);
        }
        sums[block] = sum;
    }
    workgroupBarrier();
    for (var bin = thread; bin < 256u; bin += WG) {
        var before = 0u;
        for (var block = 0u; block < bin / 16u; block++) {
            before += sums[block];
        }
        for (var i = bin / 16u * 16u; i < bin; i++) {
            before += atomicLoad(&histogram[i]);
        }
        places[bin] = before;
    }
}

// Returns the destination of this thread's entry, and advances places[digit]. Entries with equal digits are placed in thread order, which
// keeps the sort stable. It has barriers, so all threads must call it, even those without an entry.
fn place_take(has_entry: bool, digit: u32, thread: u32) -> u32 {
    let own_word = thread / 32u;
    let own_bit = 1u << (thread % 32u);
    if (has_entry) {
        atomicOr(&marks[own_word * 256u + digit], own_bit);
    }
    workgroupBarrier();
    var lower = 0u;
    var total = 0u;
    for (var word = 0u; word < MARK_WORDS; word++) {
        let bits = atomicLoad(&marks[word * 256u + digit]);
        lower += countOneBits(select(select(0u, bits, word < own_word), bits & (own_bit - 1u), word == own_word));
        total += countOneBits(bits);
    }
    let place = places[digit] + lower;
    workgroupBarrier();
    if (has_entry) {
        if (lower == 0u) {
            places[digit] += total;
        }
        atomicStore(&marks[own_word * 256u + digit], 0u);
    }
    workgroupBarrier();
    return place;
}
