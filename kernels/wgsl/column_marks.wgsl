// SPDX-License-Identifier: AGPL-3.0-or-later
// column_marks.wgsl - with MARKED, a bitmap of the window's columns puts unsorted outputs in index order, in place of a second sort.
//
// An entry's place is the number of marks before its column. The bitmap has a word for each bin, so a row has at most 32 * BINS columns.

const MARK_WORDS = select(1u, PADDED_BINS, MARKED);

var<workgroup> marks: array<atomic<u32>, MARK_WORDS>;

// If the input changed during the call, an entry may hold anything.
fn mark_word(column: u32) -> u32 {
    return min(column / 32u, MARK_WORDS - 1u);
}

fn clear_marks(thread: u32) {
    for (var word = thread; word < MARK_WORDS; word += WG) {
        atomicStore(&marks[word], 0u);
    }
}

fn mark(entry: Entry) {
    let column = index_of_column(entry.index);
    atomicOr(&marks[mark_word(column)], 1u << (column % 32u));
}

fn marks_in(word: u32) -> u32 {
    return countOneBits(atomicLoad(&marks[word]));
}

// Sets each bin to the number of marks before its word. `group_sums` must be 0.
fn count_marks(thread: u32) {
    for (var scanner = thread; scanner < PADDED_SCANNERS; scanner += WG) {
        var sum = 0u;
        if (scanner < SCANNERS) {
            @each 9 sum += marks_in(scanner * SCANNER_BINS + $u);
        }
        publish_sum(scanner, sum);
    }
    workgroupBarrier();
    for (var scanner = thread; scanner < SCANNERS; scanner += WG) {
        @each 9 let count$ = marks_in(scanner * SCANNER_BINS + $u);
        var before = scanner_start(scanner);
        @each 9 atomicStore(&bins[scanner * SCANNER_BINS + $u], before); before += count$;
    }
    workgroupBarrier();
}

// A marked entry's place, or else none that is in the window.
fn marked_place(entry: Entry) -> u32 {
    let column = index_of_column(entry.index);
    let up_to_it = atomicLoad(&marks[mark_word(column)]) << (31u - column % 32u);
    return select(0u, atomicLoad(&bins[mark_word(column)]) + countOneBits(up_to_it), up_to_it >= 0x80000000u) - 1u;
}

// Follows sort_window(), which has marked the window's entries in this source.
fn deliver_marked(part: Part, source: Source, thread: u32) {
    slot_barrier(SORTED_SPILLS);
    count_marks(thread);
    for (var at = thread; at < source.count; at += HELD_STEP) {
        let live = hold(part, source, at, false);
        @compact let place$ = marked_place(held[$]);
        @compact if (((live & (1u << $u)) != 0u) & (place$ < part.hi - part.lo)) { slot_store(part, place$, SORTED_SPILLS, held[$]); }
    }
    // By way of the slots, neighboring threads write neighboring outputs.
    slot_barrier(SORTED_SPILLS);
    for (var place = thread; place < part.hi - part.lo; place += WG) {
        deliver(part, place, slot_load(part, place, SORTED_SPILLS), 0u);
    }
}
