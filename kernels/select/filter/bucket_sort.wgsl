// SPDX-License-Identifier: AGPL-3.0-or-later
// bucket_sort.wgsl - computes each entry's position in the window, and passes it to deliver(). With MARKED, it marks the entry instead.
//
// Only the buckets that overlap the window are moved to their slots. An entry's rank is then its bucket's start, plus the entries of that
// bucket which precede it. A crowded bucket, as of a cluster beside an outlier, would make that slow, and a bitonic sort takes over.
// Ties at the window's end are no such crowd: buckets.wgsl spreads them by their index.

// The first and the last bucket of a window may each hold at most this many entries that are outside the window. Must equal
// ST_GPU_FILTER_SLACK in the C code.
const SORT_SLACK = 32u;

// Sorts the first `count` slots with the same bitonic network as sort.wgsl.
fn sort_slots(part: Part, count: u32, thread: u32) {
    for (var size = 2u; size / 2u < count; size *= 2u) {
        for (var half = size / 2u; half > 0u; half /= 2u) {
            let mirror = select(half, size - 1u, half == size / 2u);
            for (var pair = thread; pair + (pair & (0u - half)) < count; pair += WG) {
                let low = pair + (pair & (0u - half));
                if ((low ^ mirror) < count) {
                    let first = slot_load(part, low, SORTED_SPILLS);
                    let second = slot_load(part, low ^ mirror, SORTED_SPILLS);
                    if (precedes(second, first)) {
                        slot_store(part, low, SORTED_SPILLS, second);
                        slot_store(part, low ^ mirror, SORTED_SPILLS, first);
                    }
                }
            }
            slot_barrier(SORTED_SPILLS);
        }
    }
}

// The scatter step of a counting sort: moves the entries of buckets `first` to `last` to their slots. Afterward, the upper half of each of
// these bins holds its bucket's end instead of its start. With MARKED, entries of the buckets [whole.x, whole.y) are marked, not moved.
// After the final barrier, all entries have been loaded, so the first of two rounds may overwrite the candidate list with its results.
fn scatter(part: Part, source: Source, first: u32, last: u32, whole: vec2<u32>, start: u32, thread: u32) {
    for (var at = thread; at < source.count; at += HELD_STEP) {
        let live = hold(part, source, at, false);
        @compact if ((live & (1u << $u)) != 0u) { scatter_entry(part, held[$], first, last, whole, start); }
    }
    slot_barrier(SORTED_SPILLS || (LIST_SPILLS && ROUNDS == 2u));
}

fn scatter_entry(part: Part, entry: Entry, first: u32, last: u32, whole: vec2<u32>, start: u32) {
    let bucket = bucket_of(buckets, entry);
    if (MARKED && bucket >= whole.x && bucket < whole.y) {
        mark(entry);
    } else if (bucket - first <= last - first) {
        let slot = ((atomicAdd(&bins[bucket], 0x10000u) >> 16u) - start) & 0xffffu;
        slot_store(part, min(slot, sorted_slots() - 1u), SORTED_SPILLS, entry);
    }
}

// Sorts the entries of ranks [lo, hi) of `source`, and passes each to deliver() with its position in that window. If `in_order` is false,
// the positions may be assigned in any order. All entries of `source` must be within `bounds`.
fn sort_window(part: Part, source: Source, lo: u32, hi: u32, in_order: bool, round: u32, thread: u32) {
    let verdict = locate(part, source, vec2(lo, hi - 1u), SORT_SLACK, select(0u, 15u, round == 0u), true, thread);
    let first = atomicLoad(&cells[CELL_FIRST_BUCKET]);
    let last = atomicLoad(&cells[CELL_LAST_BUCKET]);
    let start = atomicLoad(&cells[CELL_FIRST_START]);
    let count = min(atomicLoad(&cells[CELL_LAST_END]) - start, sorted_slots());
    let is_crowded = (verdict & (CROWDED_END | select(0u, CROWDED_INSIDE, in_order))) != 0u;
    let is_first_cut = skipped + start < lo;
    for (var group = thread; MARKED && group < SCANNER_GROUPS; group += WG) {
        atomicStore(&group_sums[group], 0u);
    }
    scatter(part, source, first, last, vec2(first + select(0u, 1u, is_first_cut), select(last, 0u, is_crowded)), start, thread);
    let first_count = select(0u, atomicLoad(&bins[first]) & 0xffffu, is_first_cut);
    let last_slot = atomicLoad(&cells[CELL_LAST_START]) - start;
    if (is_crowded) {
        let end = workgroupUniformLoad(&cells[CELL_LAST_END]);
        sort_slots(part, min(end - workgroupUniformLoad(&cells[CELL_FIRST_START]), sorted_slots()), thread);
    }
    let marked = select(0u, last_slot - min(first_count, last_slot), MARKED && !is_crowded); // slots that have stayed empty
    for (var number = thread; number + marked < count; number += WG) {
        let slot = number + select(marked, 0u, number < first_count);
        let entry = slot_load(part, slot, SORTED_SPILLS);
        var rank = slot;
        // Without `in_order`, exact ranks are needed only in the first and the last bucket, which may extend past the window.
        if (!is_crowded && (in_order || slot < first_count || slot >= last_slot)) {
            let bin = atomicLoad(&bins[bucket_of(buckets, entry)]);
            let end = min(((bin >> 16u) - start) & 0xffffu, count);
            rank = end - min(bin & 0xffffu, end);
            var other = rank;
            while (other < end) {
                rank += select(0u, 1u, precedes(slot_load(part, other, SORTED_SPILLS), entry));
                other++;
            }
        }
        let place = skipped + start + rank - lo;
        if (MARKED && place < hi - lo) {
            mark(entry);
        } else if (place < hi - lo) {
            deliver(part, place, entry, round);
        }
    }
}
