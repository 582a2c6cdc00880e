// SPDX-License-Identifier: AGPL-3.0-or-later
// column_marks.wgsl - with MARKED, a bitmap of the window's columns puts unsorted outputs in index order, in place of a second sort.
//
// An entry's output position is the number of marks before its column. The bitmap has a word for each bin, so a row has at most 32 * BINS
// columns.

const MARK_WORDS = select(1u, PADDED_BINS, MARKED);

var<workgroup> marks: array<atomic<u32>, MARK_WORDS>;

// Returns the index of the bitmap word for `column`. It is clamped, because a column can be garbage if the input changed during the call.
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

// Prefix sum over the bitmap: sets bins[i] to the number of bits set in the words before marks[i]. `group_sums` must be all 0 on entry.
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

// Returns the entry's output position, which is the number of marks before its column. Returns 0xffffffff if the entry is not marked.
fn marked_place(entry: Entry) -> u32 {
    let column = index_of_column(entry.index);
    let up_to_it = atomicLoad(&marks[mark_word(column)]) << (31u - column % 32u);
    return select(0u, atomicLoad(&bins[mark_word(column)]) + countOneBits(up_to_it), up_to_it >= 0x80000000u) - 1u;
}

// Delivers the marked entries of `source` in column order. Call it after sort_window(), which marks the entries of the window.
fn deliver_marked(part: Part, source: Source, thread: u32) {
    slot_barrier(SORTED_SPILLS);
    count_marks(thread);
    for (var at = thread; at < source.count; at += HELD_STEP) {
        let live = hold(part, source, at, false);
        @compact let place$ = marked_place(held[$]);
        @compact if (((live & (1u << $u)) != 0u) & (place$ < part.hi - part.lo)) { slot_store(part, place$, SORTED_SPILLS, held[$]); }
    }
    // The entries were staged in the slots so that adjacent threads now write adjacent outputs, which coalesces the stores.
    slot_barrier(SORTED_SPILLS);
    for (var place = thread; place < part.hi - part.lo; place += WG) {
        deliver(part, place, slot_load(part, place, SORTED_SPILLS), 0u);
    }
}
