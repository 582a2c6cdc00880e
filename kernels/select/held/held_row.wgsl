// SPDX-License-Identifier: AGPL-3.0-or-later
// held_row.wgsl - the first k ranks, in index order, of a row in a workgroup's registers.
//
// After the k-th key is found (held_edge.wgsl), each thread gets a bit for each of UNROLL neighboring columns. One prefix sum over these
// bits gives the winners their places, and decides which of the entries with the k-th key are among them.

// Returns a bit mask (x) of the winners among this thread's UNROLL consecutive columns, and the output position (y) of the first.
fn find_winners(part: Part, thread: u32) -> vec2<u32> {
    load_row(part, thread);
    let edge = find_edge(part.hi - 1u, false, thread);
    var winners = columns_within(0u, edge.low + edge.span, thread);
    var tied = 0u;
    if (edge.later != 0u) {
        tied = columns_within(edge.low, 0u, thread);
        winners &= ~tied;
    }

    // The sum counts both the sure winners (low 16 bits) and the ties (high 16 bits), of which the first by index win.
    let before = sum_before(countOneBits(winners) | (countOneBits(tied) << 16u), thread, WG);
    let tied_before = min(before >> 16u, edge.earlier + 1u);
    return vec2(winners | (tied & ~without_first(tied, edge.earlier + 1u - tied_before)), (before & 0xffffu) + tied_before);
}

// Returns the index in `bins` at which output `number` is staged. It skips one word in 17, because threads whose columns are all winners
// would otherwise write to the same memory bank.
fn staged_at(number: u32) -> u32 {
    return number + number / 16u;
}

// An index has 1 << wide words. Adjacent threads write adjacent words, so the stores are coalesced.
fn output_staged_indices(part: Part, start: u32, count: u32, wide: u32, thread: u32) {
    let at = (numbers.indices_base + part.output_row * numbers.indices_stride + start) << wide;
    let low_word = select(0u, 0xffffffffu, (thread & wide) == 0u);
    let step = staged_at(WG >> wide);
    var staged = staged_at(thread >> wide);
    var word = thread;
    while (word + 3u * WG < (count << wide)) {
        let first = (at + word) & 0x3fffffffu; // as in load_keys()
        @each 4 indices[first + $u * WG] = atomicLoad(&bins[staged + $u * step]) & low_word;
        staged += 4u * step;
        word += 4u * WG;
    }
    while (word < (count << wide)) {
        indices[at + word] = atomicLoad(&bins[staged]) & low_word;
        staged += step;
        word += WG;
    }
}

// Writes the `count` columns staged in `bins` to the outputs, from position `start` on.
fn output_staged(part: Part, start: u32, count: u32, thread: u32) {
    if (flagged(FLAG_VALUES)) {
        let at = numbers.values_base + part.output_row * numbers.values_stride + start;
        for (var number = thread; number < count; number += 4u * WG) {
            @each 4 let value$ = element_of(part, atomicLoad(&bins[staged_at(min(number + $u * WG, count - 1u))]));
            @each 4 if (number + $u * WG < count) { value_store(at + number + $u * WG, value$); }
        }
    }

    if (flagged(FLAG_WIDE_INDICES)) {
        output_staged_indices(part, start, count, 1u, thread);
    } else if (flagged(FLAG_INDICES)) {
        output_staged_indices(part, start, count, 0u, thread);
    }
}

fn serve(part: Part, thread: u32) {
    // If the whole row is wanted, or none of it, there is nothing to select.
    let is_cut = part.hi < part.count && part.hi > 0u;
    var winners = 0u;
    var place = 0u;
    if (is_cut) {
        let found = find_winners(part, thread);
        winners = reverseBits(found.x);
        place = found.y;
    }

    // Stage the winners' columns in `bins`, BINS at a time, and write them out.
    let end = place + countOneBits(winners);
    for (var start = 0u; start < part.hi; start += BINS) {
        let count = min(part.hi - start, BINS);
        for (var number = thread; !is_cut && number < count; number += WG) {
            atomicStore(&bins[staged_at(number)], start + number);
        }

        var number = max(place, start) - start;
        let stop = min(max(end, start) - start, BINS);
        while (number < stop) {
            let bit = firstLeadingBit(winners);
            atomicStore(&bins[staged_at(number)], thread * UNROLL + 31u - bit);
            winners ^= 1u << bit;
            number++;
        }

        workgroupBarrier();
        output_staged(part, start, count, thread);
        workgroupBarrier();
    }

    if (flagged(FLAG_LENGTHS)) {
        output_filler(part, thread);
    }
}
