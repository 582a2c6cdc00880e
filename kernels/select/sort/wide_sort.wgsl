// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_sort.wgsl - a stable LSD radix sort of one row by many workgroups, each of which owns a piece of the row.
//
// Each 8-bit digit, from the last to the leading one, takes three dispatches ("reduce, then scan"). No workgroup waits for another.
//
//     sort_count      each piece counts its digits          piece 0:  2 1 3     piece 1:  4 0 1
//     sort_scan       prefix sums over the pieces           piece 0:  0 0 0     piece 1:  2 1 3     totals:  6 1 4
//     sort_scatter    adds the prefix sums of the totals    piece 0:  0 6 7     piece 1:  2 7 10
//
// So piece 1 moves its entries with digit 0 to positions 2 to 5, in their order. The first pass reads the window that radix select
// collected, or the row itself if all of it is wanted. The last pass writes the outputs.

// Values of numbers.extra[0].y, which says which buffer holds the digit counts. Normally that is scratch. If the entries fill the scratch
// binding, the counts borrow an output buffer that is not written yet (radix_sort.c).
const COUNTS_IN_INDICES = 1u;
const COUNTS_IN_VALUES = 2u;

fn count_load(at: u32) -> u32 {
    if (numbers.extra[0].y == COUNTS_IN_INDICES) {
        return indices[at];
    }
    if (numbers.extra[0].y == COUNTS_IN_VALUES) {
        return atomicLoad(&values[at]);
    }
    return scratch[at];
}

fn count_store(at: u32, count: u32) {
    if (numbers.extra[0].y == COUNTS_IN_INDICES) {
        indices[at] = count;
    } else if (numbers.extra[0].y == COUNTS_IN_VALUES) {
        atomicStore(&values[at], count);
    } else {
        scratch[at] = count;
    }
}

// Returns the offset of a piece's 256 digit counts. With `piece` equal to numbers.all_pieces, it returns the offset of the row's totals.
fn counts_at(part: Part, piece: u32) -> u32 {
    return numbers.extra[0].x + (part.row * (numbers.all_pieces + 1u) + piece) * 256u;
}

// Returns a copy of `whole` whose `first` and `count` describe this piece's share of the window's items, which are the ones being sorted.
fn sorted_piece(whole: Part) -> Part {
    var part = whole;
    let count = part.hi - part.lo;
    part.first = part.piece * numbers.piece_cols;
    part.count = min(numbers.piece_cols, count - min(count, part.first));
    if (SOURCE_ENTRIES) {
        part.first += numbers.source_base + part.row * numbers.width;
    }
    return part;
}
