// SPDX-License-Identifier: AGPL-3.0-or-later
// sampled_window.wgsl - the filter: bounds from a sample, one sweep without barriers, and a bucket sort of what is within them.
//
// This is Floyd and Rivest's selection, with histograms in place of recursion. For the top 1,024 of 65,536 columns:
//
//     1. 1,024 elements are drawn. About 16 of them belong to the window, and very rarely over 33, so the 34th gives the bound.
//     2. The sweep lists the elements within the bound, about 2,200, and counts them.
//     3. The count proves that the list has the whole window. Its buckets up to rank 1,024 are sorted (bucket_sort.wgsl).
//
// If the list is too short or overflows, the sample misled. Histograms of the whole part then give exact bounds for a second sweep, so a
// sample decides the time, but never the result. Without SAMPLED, the part is short, and is sorted by buckets at once. With TWO_SIDED,
// the window is far from rank 0, and elements before a lower bound are only counted.

// Sets `bounds` to a range of entries around the ranks [lo, hi) of the part. With `by_sample`, the range is estimated from a sample, and
// may be wrong. Otherwise it comes from histograms of the whole part, and the entries in it are sure to fit in the candidate list.
fn find_bounds(part: Part, lo: u32, hi: u32, by_sample: bool, thread: u32) {
    let first = select(0u, lo, TWO_SIDED);
    var source = Source(FROM_PART, part.count);
    var ranks = vec2(first, hi - 1u);
    var slack = (list_slots() - (hi - first)) / 2u;
    var has_low = TWO_SIDED;
    var has_high = true;

    if (by_sample) {
        source = Source(FROM_SAMPLE, 1u << sample_bits());
        var draws = source.count;
        if (QUANTILES && flagged(FLAG_OMITS_NAN)) {
            count_nans(part, source, thread);
            draws -= workgroupUniformLoad(&cells[CELL_DRAWN_NANS]);
        }

        let wanted = sample_ranks(f32(draws), part.count, first, hi);
        has_low = TWO_SIDED && wanted.x >= 0.0f;
        has_high = wanted.y < f32(source.count);
        ranks = vec2(select(0u, u32(max(wanted.x, 0.0f)), TWO_SIDED), min(u32(wanted.y), source.count - 1u));
        slack = (ranks.y - ranks.x) / 8u + 2u;
    }

    // If float keys span zero, the magnitudes near zero share a bucket. The fifth argument is how many octaves stay distinct (see gap_of).
    // A window near rank 0 is then usually far from zero, so 3 are enough. A two-sided window can be anywhere, and gets 15.
    let unused = locate(part, source, ranks, slack, select(3u, 15u, TWO_SIDED), false, thread);
    // If the margin reached past an end of the sample, that side has no bound.
    if (!has_low) {
        bounds.low = range_of_everything().low;
    }
    if (!has_high) {
        bounds.high = range_of_everything().high;
    }
}

// The number of adjacent threads that load contiguous memory together, called a run: the largest power of two that divides WG, up to 32.
// Short runs spread a cluster of candidates over many threads and workgroups.
// A block is what one run from each workgroup that sweeps the part loads in a step: UNROLL * loaders() contiguous words or items.
const RUN = min(WG & (~WG + 1u), 32u);

fn loaders() -> u32 {
    return RUN << sweeper_bits();
}

fn block_loads() -> u32 {
    return loaders() * UNROLL;
}

// Returns the index of this thread's first load in the block that starts at load `begin`. The pieces rotate by one run from block to block,
// so that periodic data does not put all candidates in one piece. The last block is shifted back to end with the part, so no load needs a
// bounds check. That is safe because a sampled part is longer than a block.
fn first_load(part: Part, begin: u32, thread: u32) -> u32 {
    let turn = part.piece + (begin >> sweeper_bits()) / (RUN * UNROLL);
    return min(begin, loads_of(part) - block_loads()) + thread % RUN + ((turn * RUN) & (loaders() - 1u));
}

// With registers to spare (fewer resident threads), the sweep's first loads are issued while the bounds are still being computed. Memory
// would otherwise be idle during that time.
const LOADS_EARLY = RESIDENT_THREADS < 1024u;

fn load_first_step(part: Part, thread: u32) {
    load_step(part, first_load(part, thread / RUN * block_loads(), thread));
}

// Returns a bit mask of the elements of this thread's step that lie before `position`. That counts from the first element of load 0, so it
// is a position in the part plus skew_of(part). The step begins at load `at`, and each load has IN_LOAD elements.
fn step_below(at: u32, position: u32) -> u32 {
    let distance = position - min(position, at * IN_LOAD);
    let count = (distance >> sweeper_bits()) / (RUN * IN_LOAD) * IN_LOAD + min(distance & (loaders() * IN_LOAD - 1u), IN_LOAD);
    return select((1u << (count & 31u)) - 1u, 0xffffffffu, count >= UNROLL * IN_LOAD);
}

// Returns the position in the part of the element that bit `bit` of a step's mask stands for. The step begins at load `at`.
fn step_place(part: Part, at: u32, bit: u32) -> u32 {
    return (at + bit / IN_LOAD * loaders()) * IN_LOAD + bit % IN_LOAD - skew_of(part);
}

// Appends the part's entries that are within `bounds` to the candidate list. With TWO_SIDED, it also counts the entries before bounds.low,
// and with `counts_nans` the NaNs. A thread reserves the list slots for a whole step with one atomic addition.
fn sweep(part: Part, counts_nans: bool, thread: u32) {
    let high = limit_of(part, bounds.high, true);
    let low = limit_of(part, bounds.low, false);
    let loads = loads_of(part);
    var begin = thread / RUN * block_loads();
    var before = 0u;
    var nan_total = 0u;
    var first_nan = 0xffffffffu;

    if (!LOADS_EARLY) {
        load_first_step(part, thread);
    }

    while (begin < loads) {
        let at = first_load(part, begin, thread);
        var present = 0xffffffffu >> (32u - UNROLL * IN_LOAD);
        // Mask out the elements outside the part, and those that the shifted last block shares with the block before it.
        if (begin == 0u || begin + block_loads() >= loads) {
            present &= step_below(at, skew_of(part) + part.count) & ~step_below(at, max(begin * IN_LOAD, skew_of(part)));
        }

        var pending = step_before(part, at, high) & present;
        if (TWO_SIDED) {
            let earlier = step_before(part, at, low) & present;
            before += countOneBits(earlier);
            pending &= ~earlier;
        }

        if (counts_nans) {
            let nans = ~step_before(part, at, limit_of(part, Entry(key_of_nan(), 0u), false)) & present;
            if (nans != 0u) {
                nan_total += countOneBits(nans);
                first_nan = min(first_nan, step_place(part, at, firstTrailingBit(nans)));
            }
        }

        if (pending != 0u) {
            var slot = atomicAdd(&cells[CELL_LISTED], countOneBits(pending));
            // On overflow, store nothing. The caller sees from the count that it has to retry.
            if (slot + countOneBits(pending) > own_slots()) {
                pending = 0u;
            }
            // Each candidate is loaded again, from the cache. Selecting it from the registers by a dynamic index takes more instructions.
            for (; pending != 0u; pending &= pending - 1u) {
                let place = step_place(part, at, firstTrailingBit(pending));
                list_store(part, slot, Entry(item_key(item_at(part, place, part.count)), item_index(part, place)));
                slot++;
            }
        }

        begin += STEP << sweeper_bits();
        if (begin < loads) {
            load_step(part, first_load(part, begin, thread));
        }
    }

    if (before != 0u) {
        atomicAdd(&cells[CELL_BEFORE], before);
    }
    note_nans(nan_total, first_nan);
}

// Returns whether to use a sample. Even with SAMPLED, a row with its own length (FLAG_LENGTHS) or a row's last piece can be too short.
fn is_sampled(part: Part) -> bool {
    return SAMPLED && part.count >= numbers.extra[0].w;
}

// Fills the candidate list with a superset of the ranks [lo, hi). If the sample's bounds fail, it retries with exact ones. Returns the
// number of entries that rank before the list (x), and the list position at which this thread stops reading (y).
fn list_candidates(part: Part, lo: u32, hi: u32, thread: u32) -> vec2<u32> {
    var found = vec2(0u);
    var end = 0u;
    var ranks = vec2(lo, hi);
    for (var attempt = 0u; attempt < 2u; attempt++) {
        let is_listed = READS_LISTS && attempt == 0u;
        bounds = range_of_everything();
        if (is_listed) {
            end = read_counts(part, thread);
        } else {
            find_bounds(part, ranks.x, ranks.y, !READS_LISTS && attempt == 0u, thread);
            sweep(part, QUANTILES && attempt == 0u, thread);
            if (LIST_SPILLS) {
                storageBarrier();
            }
        }

        found.y = workgroupUniformLoad(&cells[CELL_LISTED]);
        if (TWO_SIDED) {
            found.x = workgroupUniformLoad(&cells[CELL_BEFORE]);
        }
        end = select(min(found.y, list_slots()), end, is_listed);
        if (QUANTILES) {
            let nans = workgroupUniformLoad(&cells[CELL_NANS]);
            if (!has_quantiles(part, nans)) {
                break;
            }
            ranks = quantile_window(part, nans);
        }

        // The attempt succeeded if the list did not overflow, and covers all wanted ranks.
        if (found.y <= list_slots() && found.x <= ranks.x && found.x + found.y >= ranks.y) {
            break;
        }
        if (thread == 0u) {
            atomicStore(&cells[CELL_LISTED], 0u);
            atomicStore(&cells[CELL_BEFORE], 0u);
        }
    }
    return vec2(found.x, end);
}

fn serve(given: Part, thread: u32) {
    var part = given;
    // Pieces that share a sample interleave their loads, so each of them sees the whole row.
    if (WRITES_LISTS || READS_LISTS) {
        part.first = 0u;
        part.count = part.length;
    }

    if (flagged(FLAG_LENGTHS)) {
        output_filler(part, thread);
    }
    if (part.hi == part.lo || part.count == 0u || (WRITES_LISTS && !is_sampled(part))) {
        return;
    }

    // lo and hi are ranks in key order, which FLAG_REVERSED reverses. A piece that is filtered independently does not know the row's ranks,
    // so it keeps its best part.kept entries, from rank 0 on.
    let hi = min(part.kept, part.count);
    let lo = select(hi - (part.hi - part.lo), 0u, SINK_ENTRIES && !WRITES_LISTS);

    for (var cell = thread; cell < CELLS; cell += WG) {
        atomicStore(&cells[cell], 0u);
    }
    if (MARKED) {
        clear_marks(thread);
    }
    workgroupBarrier();
    bounds = range_of_everything();
    is_held = false;

    if (WRITES_LISTS) {
        find_bounds(part, lo, hi, true, thread);
        sweep(part, QUANTILES, thread);
        write_counts(part, thread);
        return;
    }

    var source = Source(FROM_PART, part.count);
    var first = lo;
    if (is_sampled(part)) {
        let found = list_candidates(part, lo, hi, thread);
        source = Source(FROM_LIST, found.y);
        first = lo - found.x;
    } else if (QUANTILES) {
        count_nans(part, source, thread);
    }

    if (QUANTILES) {
        serve_quantile(part, source, lo - first, thread);
        return;
    }
    if (MARKED) {
        sort_window(part, source, first, first + hi - lo, false, 0u, thread);
        deliver_marked(part, source, thread);
        return;
    }

    // Sorted output takes one round. Unsorted output without MARKED takes two: the first writes the window back to the candidate list, and
    // the second sorts that list by column.
    for (var round = 0u; round < ROUNDS; round++) {
        if (round > 0u) {
            slot_barrier(LIST_SPILLS);
            tied_columns = ~bounds.high.index;
            bounds = range_of_everything();
            source = Source(FROM_LIST, hi - lo);
            first = 0u;
        }
        sort_window(part, source, first, first + hi - lo, !SINK_ENTRIES && round + 1u == ROUNDS, round, thread);
    }
}
