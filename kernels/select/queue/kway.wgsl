// SPDX-License-Identifier: AGPL-3.0-or-later
// kway.wgsl - top-k by k-way merging. The first part.kept slots of the buffer hold the best entries so far, sorted. Candidates that beat
// the last of these are appended after them. When that space is full, the candidates are sorted in runs, and all runs are merged: an
// entry's new position is the number of entries before it, summed over the runs.

const RUN = QUEUE; // entries in a sorted run

var<workgroup> places: array<u32, CAPACITY>; // the candidates' positions after the merge
var<workgroup> arrived: atomic<u32>;
var<workgroup> arrived_in_all: atomic<u32>;

// Binary search: returns how many entries of the sorted slots [first, end) sort before the entry in `slot`.
fn rank_in(first: u32, end: u32, slot: u32) -> u32 {
    var low = first;
    var high = end;
    while (low < high) {
        let middle = (low + high) / 2u;
        if (buffer_before(middle, slot)) {
            low = middle + 1u;
        } else {
            high = middle;
        }
    }
    return low - first;
}

// Returns the sum of rank_in() over the sorted runs that make up the `count` slots from `first` on. It stops early once the sum reaches
// `most`, so a result of `most` or more is only a lower bound.
fn rank_in_runs(first: u32, count: u32, slot: u32, most: u32) -> u32 {
    var rank = 0u;
    for (var run = 0u; run < count && rank < most; run += min(RUN, count - run)) {
        rank += rank_in(first + run, first + run + min(RUN, count - run), slot);
    }
    return rank;
}

// Merges the `count` candidates, which start at slot part.kept, into the `had` sorted entries at the front of the buffer. Returns the new
// number of sorted entries, at most part.kept.
fn merge(part: Part, had: u32, count: u32, thread: u32) -> u32 {
    buffer_sort_runs(part.kept, count, countTrailingZeros(RUN), thread);
    for (var i = thread; i < count; i += WG) {
        places[i] = rank_in(0u, had, part.kept + i) + rank_in_runs(part.kept, count, part.kept + i, part.kept);
    }
    workgroupBarrier();

    // Move the old entries to their new, higher slots. Blocks go from last to first, so no entry is overwritten before it has moved.
    for (var block = (had + WG - 1u) / WG; block > 0u; block--) {
        let slot = min((block - 1u) * WG + thread, had - 1u);
        let key = buffer_keys[slot];
        let index = buffer_indices[slot];
        let place = slot + rank_in_runs(part.kept, count, slot, part.kept);
        workgroupBarrier();
        if ((block - 1u) * WG + thread < had && place < part.kept) {
            buffer_put(place, key, index);
        }
        workgroupBarrier();
    }

    for (var i = thread; i < count; i += WG) {
        if (places[i] < part.kept) {
            buffer_put(places[i], buffer_keys[part.kept + i], buffer_indices[part.kept + i]);
        }
    }
    workgroupBarrier();
    return min(had + count, part.kept);
}

// Appends item `i` to the candidates, if i < end and the item sorts before (bound_key, bound_index).
fn offer(part: Part, i: u32, end: u32, item: Item, bound_key: Key, bound_index: u32) {
    if (i < end) {
        let key = item_key(item);
        let index = item_index(part, i);
        if (key_before(key, bound_key) || (key_equal(key, bound_key) && index < bound_index)) {
            buffer_put(part.kept + atomicAdd(&arrived, 1u), key, index);
        }
    }
}

// Merges the items of the nonempty range [begin, end) into the best entries, of which there are `kept_before`. Returns their new number.
fn sweep(part: Part, begin: u32, end: u32, kept_before: u32, thread: u32) -> u32 {
    let room = CAPACITY - part.kept;
    let taken = min(WG, room);
    let unrolled = min(UNROLL, room / taken);
    let step_items = taken * unrolled;
    let steps = (end - begin - 1u) / step_items + 1u;

    var had = kept_before;
    var bound_key = key_of_words(0xffffffffu, 0xffffffffu);
    var bound_index = 0xffffffffu;
    if (had == part.kept) {
        bound_key = buffer_keys[had - 1u];
        bound_index = buffer_indices[had - 1u];
    }

    var visit = 0u;
    while (visit < visits_of(steps)) {
        let first = begin + step_at(visit, steps) * step_items;
        let stop = select(0u, first + min(end - first, step_items), thread < taken);
        @each let item$ = item_at(part, first + thread + $u * taken, max(stop, 1u));
        @each offer(part, first + thread + $u * taken, stop, item$, bound_key, bound_index);
        visit = next_visit(visit, steps);
        workgroupBarrier();

        if (thread == 0u) {
            atomicStore(&arrived_in_all, atomicLoad(&arrived));
        }
        let count = workgroupUniformLoad(&arrived_in_all);
        // Merge if another step could overflow the space for candidates, and after the last step.
        if (count + step_items > room || (count > 0u && visit == visits_of(steps))) {
            had = merge(part, had, count, thread);
            if (had == part.kept) {
                bound_key = buffer_keys[had - 1u];
                bound_index = buffer_indices[had - 1u];
            }
            if (thread == 0u) {
                atomicStore(&arrived, 0u);
            }
            workgroupBarrier();
        }
    }
    return had;
}

fn serve(part: Part, thread: u32) {
    if (part.hi == part.lo || part.count == 0u) {
        output_filler(part, thread);
        return;
    }

    if (thread == 0u) {
        atomicStore(&arrived, 0u);
    }
    workgroupBarrier();

    var had = 0u;
    for (var begin = 0u; begin < part.count; begin += min(numbers.chunk, part.count - begin)) {
        had = sweep(part, begin, begin + min(numbers.chunk, part.count - begin), had, thread);
    }
    sink(part, had, true, thread);
}
