// SPDX-License-Identifier: AGPL-3.0-or-later
// bisection.wgsl - one thread finds a few ranks of one row, such as a pixel's median over a stack of images.
//
// The thread holds the row's keys in registers, and repeatedly halves a range of keys by counting the keys up to its midpoint. A sorting
// network of this size would take twice the machine code. Keys have one word. Registers past the end of the row repeat its last key, and
// are excluded from every count.

const ROUNDS = 3u; // halvings between two calls of tightened()

var<private> keys: array<u32, UNROLL>; // every index is a constant

// An inclusive range of key values. The row's keys in this range have the ranks [first, end).
struct Range {
    low: u32,
    high: u32,
    first: u32,
    end: u32,
}

fn count_up_to(part: Part, bound: u32) -> u32 {
    // The padding repeats the last key, so the count starts below 0 (modulo 2^32) if the padding is going to be counted.
    var count = select(0u, part.count - UNROLL, keys[UNROLL - 1u] <= bound);
    @each count += u32(keys[$] <= bound);
    return count;
}

// Shrinks the range to the smallest and the largest of the row's keys inside it. Without this, a range of equal keys would be halved up to
// 32 times. For a key outside the range the unsigned distance wraps around, so it is never the minimum.
fn tightened(range: Range) -> Range {
    var rise = 0xffffffffu;
    var fall = 0xffffffffu;
    @each rise = min(rise, keys[$] - range.low); fall = min(fall, range.high - keys[$]);
    return Range(range.low + rise, range.high - fall, range.first, range.end);
}

fn is_at_a_bound(range: Range, rank: u32) -> bool {
    return (rank == range.first) | (rank + 1u == range.end) | (range.low == range.high);
}

// Bisects the range `wide` until its `low` or `high` bound is the key of rank `rank`, and returns the narrowed range.
fn narrowed(part: Part, wide: Range, rank: u32) -> Range {
    var range = wide;
    loop {
        range = tightened(range);
        if (is_at_a_bound(range, rank)) {
            break;
        }

        for (var turn = 0u; turn < ROUNDS && !is_at_a_bound(range, rank); turn++) {
            let middle = range.low + (range.high - range.low) / 2u;
            let count = count_up_to(part, middle);
            if (count > rank) {
                range = Range(range.low, middle, range.first, count);
            } else {
                range = Range(middle + 1u, range.high, count, range.end);
            }
        }
    }
    return range;
}

// Returns a 128-bit mask of the row's columns whose key equals `key`.
fn columns_with_key(part: Part, key: u32) -> vec4<u32> {
    var words: array<u32, 4>;
    @each words[$ / 32] |= u32(keys[$] == key) << ($u % 32u);
    @each 4 words[$] &= low_bits(i32(part.count) - 32 * $);
    return vec4(words[0], words[1], words[2], words[3]);
}

// Returns the position of the n-th set bit of the mask `columns`, where n is `before` and counts from 0.
fn nth_column(columns: vec4<u32>, before: u32) -> u32 {
    var left = before;
    var word = 0u;
    for (; word < 3u && left >= countOneBits(columns[word]); word++) {
        left -= countOneBits(columns[word]);
    }

    var bits = columns[word];
    for (; left > 0u; left--) {
        bits &= bits - 1u;
    }
    return 32u * word + firstTrailingBit(bits);
}

fn serve(part: Part) {
    let last = part.count - 1u;
    @each keys[$] = element_of(part, min($u, last));
    if (numbers.negative_zero.x == 0u) { // integers
        @each keys[$] ^= numbers.flip.x;
    } else {
        @each keys[$] = key_of(keys[$]);
    }

    var nans = 0u;
    if (flagged(FLAG_QUANTILES)) {
        nans = part.count - count_up_to(part, key_of_nan() - 1u);
    }

    var found = Range(0u, 0u, part.count, part.count); // the latest key, which later ranks start from
    var columns = vec4(0u);
    for (var number = 0u; number < windows_of_row(); number++) {
        let window = begin_window(part, number, nans);
        for (var rank = window.first; rank < window.first + part.hi - part.lo; rank++) {
            // Search only if the rank is not among the copies of the key that was found last.
            let is_later = rank >= found.end;
            if (is_later || rank < found.first) {
                let rest = Range(select(0u, found.low + 1u, is_later), 0xffffffffu, select(0u, found.end, is_later), part.count);
                let range = narrowed(part, rest, rank);
                let is_low = rank == range.first;
                let key = select(range.high, range.low, is_low);

                columns = columns_with_key(part, key);
                let counts = countOneBits(columns);
                let equal = counts.x + counts.y + counts.z + counts.w;
                let start = select(range.end - equal, range.first, is_low);
                found = Range(key, key, start, start + equal);
            }

            // Equal keys are ranked by column. With FLAG_FIRST_EQUAL, the first of them is reported instead.
            let before = select(rank - found.first, 0u, flagged(FLAG_FIRST_EQUAL));
            output_entry(part, window.place + rank - window.first, found.low, nth_column(columns, before));
        }
    }
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let row = group_number(group) * WG + thread;
    if (part_is_idle(row)) {
        return;
    }

    let part = part_numbered(row);
    if (part.lo < part.hi) {
        serve(part);
    }

    for (var place = part.hi - part.lo; place < numbers.width; place++) {
        output_nothing(part, place);
    }
}
