// SPDX-License-Identifier: AGPL-3.0-or-later
// held_ranks.wgsl - a few neighboring ranks, as of a median or a quantile, of a row in a workgroup's registers.
//
// A selection (held_edge.wgsl) isolates the first rank. The second is then a copy of its key, or else the least greater key. A value is
// computed from its key, so the column is searched only for the indices, or to tell zeros and NaNs apart.

const MAX_RANKS = 4u;

var<workgroup> nan_count: atomic<u32>;
var<workgroup> distances: array<atomic<u32>, MAX_RANKS>;

// Returns the row's least key from `low` on. Each place of the window may ask once.
fn least_key_from(low: u32, place: u32) -> u32 {
    if (has_keys) {
        atomicMin(&distances[place], least_distance(low));
    }
    return low + workgroupUniformLoad(&distances[place]);
}

// Writes the element that has `key`, and `earlier` such elements before it.
fn output_ranked(part: Part, place: u32, key: u32, earlier: u32, thread: u32) {
    let to = conversion();
    let ascending = (key - to.rotation) * to.direction;
    let is_ambiguous = is_float() && (ascending == to.offset || ascending == to.greatest);
    if (!flagged(FLAG_INDICES) && !is_ambiguous) {
        let element = complemented(ascending - to.offset) >> BELOW_TOP;
        if (thread == 0u) {
            value_store(numbers.values_base + part.output_row * numbers.values_stride + place, element);
        }
        return;
    }

    let equal = columns_within(key, 0u, thread);
    let own = earlier - sum_before(countOneBits(equal), thread, WG);
    if (own < countOneBits(equal)) {
        output_column(part, place, thread * UNROLL + firstTrailingBit(without_first(equal, own)));
    }
    workgroupBarrier();
}

// Returns the ranks [x, y) of a quantile, which depend on the row's NaNs. These sort last. A row without quantiles gets its first NaN.
fn quantile_window(part: Part, thread: u32) -> vec2<u32> {
    if (has_keys && is_float()) {
        atomicAdd(&nan_count, copies_of(conversion().greatest));
    }
    let nans = workgroupUniformLoad(&nan_count);
    var first = part.lo;
    if (nans != 0u) {
        first = quantile_rank(part, window_number(part), nans);
    }
    if (thread == 0u) {
        quantile_report(part, window_number(part), nans, first, 0u);
    }
    if (has_quantiles(part, nans)) {
        return vec2(first, first + numbers.width);
    }
    return vec2(part.count - nans, part.count - nans + 1u);
}

fn serve(part: Part, thread: u32) {
    if (flagged(FLAG_LENGTHS)) {
        output_filler(part, thread);
    }
    if (part.hi == part.lo || part.count == 0u) {
        return;
    }
    load_row(part, thread);
    if (thread < MAX_RANKS) {
        atomicStore(&distances[thread], 0xffffffffu);
        atomicStore(&nan_count, 0u);
    }
    workgroupBarrier();

    var ranks = vec2(part.lo, part.hi);
    if (flagged(FLAG_QUANTILES)) {
        ranks = quantile_window(part, thread);
    }

    var edge = Edge();
    for (var place = 0u; place < ranks.y - ranks.x; place++) {
        if (place % 2u == 0u) {
            edge = find_edge(ranks.x + place, true, thread);
        } else if (edge.later != 0u) {
            edge.earlier++;
        } else {
            edge = Edge(edge.low + 1u, 0xffffffffu, 0u, 0u);
        }
        if ((edge.span >> BELOW_TOP) != 0u) {
            edge.low = least_key_from(edge.low, place);
        }
        output_ranked(part, place, edge.low, select(edge.earlier, 0u, flagged(FLAG_FIRST_EQUAL)), thread);
    }
}
