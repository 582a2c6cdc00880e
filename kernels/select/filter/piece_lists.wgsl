// SPDX-License-Identifier: AGPL-3.0-or-later
// piece_lists.wgsl - the filter in two dispatches that share a sample. With WRITES_LISTS, each of a row's P workgroups draws the same
// sample, sweeps one in P runs of the row, and lists its candidates. With READS_LISTS, one workgroup goes on from these lists.
//
// The lists are interleaved in the slots of that workgroup, in scratch: entry i of piece p is number i * P + p. P divides WG, so a thread
// meets the entries of only one piece, and needs only its length. With 4 pieces, of 3, 1, 2 and 2 entries:
//
//     a0 b0 c0 d0   a1 -- c1 d1   a2 -- -- --
//
// Each piece overwrites counts of its own, so what scratch held before does not matter.

// The words of scratch for each piece's results: two counts, the upper bound (three words), and with QUANTILES the number of NaNs and the
// first NaN column. Must agree with piece_counts in shared_filter.c.
const PIECE_COUNTS = select(5u, 7u, QUANTILES);

// Returns log2 of P, the number of pieces per row. It is a uniform: P varies with the batch size, and a constant would need a recompilation
// for each value.
fn piece_bits() -> u32 {
    return numbers.extra[1].x;
}

// Returns log2 of the number of workgroups that sweep a part together. That number is P with WRITES_LISTS, and otherwise 1.
fn sweeper_bits() -> u32 {
    return select(0u, piece_bits(), WRITES_LISTS);
}

fn counts_at(part: Part, piece: u32) -> u32 {
    return numbers.picks_base + PIECE_COUNTS * ((part.row << piece_bits()) + piece);
}

// Returns the capacity of this workgroup's candidate list. The workgroups that sweep a part divide the list's slots equally.
fn own_slots() -> u32 {
    return list_slots() >> sweeper_bits();
}

fn list_store(part: Part, number: u32, entry: Entry) {
    if (WRITES_LISTS) {
        entry_store(numbers.source_base + part.row * numbers.sink_base + (number << piece_bits()) + part.piece, entry.key, entry.index);
    } else {
        slot_store(part, sorted_slots() + number, LIST_SPILLS, entry);
    }
}

fn write_counts(part: Part, thread: u32) {
    workgroupBarrier();
    if (thread == 0u) {
        let at = counts_at(part, part.piece);
        scratch[at] = atomicLoad(&cells[CELL_LISTED]);
        scratch[at + 1u] = atomicLoad(&cells[CELL_BEFORE]);
        scratch[at + 2u] = key_word(bounds.high.key, 0u);
        scratch[at + 3u] = key_word(bounds.high.key, 1u);
        scratch[at + 4u] = bounds.high.index;
        if (QUANTILES) {
            scratch[at + 5u] = atomicLoad(&cells[CELL_NANS]);
            scratch[at + 6u] = ~atomicLoad(&cells[CELL_FIRST_NAN]);
        }
    }
}

// Adds up the counts that the pieces wrote with write_counts(), so that `cells` looks as after a single sweep. Returns the end, in the
// interleaved list, of the entries of the piece that this thread reads.
fn read_counts(part: Part, thread: u32) -> u32 {
    let pieces = 1u << piece_bits();
    let at = counts_at(part, thread & (pieces - 1u));
    let listed = scratch[at];
    // All pieces found the same upper bound, so take that of piece 0. The sort uses it to tell whether the list ends in ties.
    let first = counts_at(part, 0u);
    bounds.high = Entry(key_of_words(scratch[first + 2u], scratch[first + 3u]), scratch[first + 4u]);
    if (thread < pieces) {
        // If this piece's list overflowed, add more than the total capacity, so that the sum shows an overflow too.
        atomicAdd(&cells[CELL_LISTED], select(listed, list_slots() + 1u, listed > (list_slots() >> piece_bits())));
        if (TWO_SIDED) {
            atomicAdd(&cells[CELL_BEFORE], scratch[at + 1u]);
        }
        if (QUANTILES) {
            note_nans(scratch[at + 5u], scratch[at + 6u]);
        }
    }
    return listed * pieces;
}
