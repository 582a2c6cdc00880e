// SPDX-License-Identifier: AGPL-3.0-or-later
// digits.wgsl - digit by digit, from the leading one, histograms of 8-bit digits find the keys of two ranks.

// The elements of a row before rank `rank` end within the elements of one key: its leading digits, and the elements whose
// leading digits come before these.
struct Edge {
    key: Key,
    before: u32,
}

// Ranks [part.lo, part.hi) lie between two edges. Where part.lo is 0, nothing stands before the low one, and it has no key.
struct Edges {
    low: Edge,
    high: Edge,
}

const DIGITS = BITS / 8u;

// The first digit needs only one histogram, so the next bin counts the NaNs for quantile_ranks.wgsl.
const NAN_BIN = 256u;

fn counts_nan(digit: u32) -> bool {
    return digit == 0u && flagged(FLAG_QUANTILES);
}

// If a window of one rank is the row's first NaN, its whole key is known after the first digit, and no more are counted.
fn is_first_nan(edge: Edge) -> bool {
    return flagged(FLAG_QUANTILES) && numbers.width == 1u && key_is_nan(edge.key);
}

// Whether the edges have parted in the first `digits` digits, so that each has a histogram of its own.
fn edges_apart(part: Part, edges: Edges, digits: u32) -> bool {
    return part.lo > 0u && !key_leads(edges.low.key, edges.high.key, digits);
}

// Counts a key's digit if the key agrees with an edge in all digits before it. Returns whether it does.
fn digit_count(key: Key, digit: u32, edges: Edges, apart: bool) -> bool {
    let at_high = key_leads(key, edges.high.key, digit);
    let survives = at_high || (apart && key_leads(key, edges.low.key, digit));
    if (survives) {
        atomicAdd(&histogram[select(256u, 0u, at_high) + key_digit(key, digit)], 1u);
    }
    if (counts_nan(digit) && key_is_nan(key)) {
        atomicAdd(&histogram[NAN_BIN], 1u);
    }
    return survives;
}

fn histograms_clear(thread: u32) {
    for (var bin = thread; bin < 512u; bin += WG) {
        atomicStore(&histogram[bin], 0u);
    }
    workgroupBarrier();
}

// Counts a digit of the items that agree with an edge in all digits before it.
fn digits_count(part: Part, digit: u32, edges: Edges, thread: u32) {
    let apart = edges_apart(part, edges, digit);
    histograms_clear(thread);
    for (var begin = 0u; begin < part.count; begin += STEP) {
        let at = begin + thread;
        @each let item$ = item_at(part, at + $u * WG, part.count);
        @each if (at + $u * WG < part.count) { digit_count(item_key(item$), digit, edges, apart); }
    }
    workgroupBarrier();
}

// The edges follow the keys of the window's first and last element. The part's window begins at rank 1, and only differences between it
// and `before` matter. So `before` starts at the distance to the row's own rank, modulo 2^32. To collect the first element with a key, it
// ends at part.lo.
fn quantile_narrow(part: Part, digit: u32, given: Edges, thread: u32) -> Edges {
    if (is_first_nan(given.high)) {
        return given;
    }
    var known = given;
    if (digit == 0u) {
        let nans = workgroupUniformLoad(&histogram[NAN_BIN]);
        let rank = quantile_rank(part, window_number(part), nans);
        if (thread == 0u) {
            quantile_report(part, window_number(part), nans, rank, 0u);
        }
        if (numbers.width == 1u && !has_quantiles(part, nans)) {
            let nan = Edge(key_of_nan(), part.lo);
            return Edges(nan, nan);
        }
        known.low.before = part.lo - rank;
        known.high.before = part.lo - rank;
    }
    let last = histogram_find(0u, part.hi - known.high.before, thread);
    let takes_first = digit + 1u == DIGITS && flagged(FLAG_FIRST_EQUAL);
    let high = Edge(key_with_digit(known.high.key, digit, last.x), select(known.high.before + last.y, part.lo, takes_first));
    if (numbers.width == 1u) {
        return Edges(high, high);
    }
    let first = histogram_find(select(0u, 256u, edges_apart(part, known, digit)), part.lo + 1u - known.low.before, thread);
    return Edges(Edge(key_with_digit(known.low.key, digit, first.x), known.low.before + first.y), high);
}

// The edges with one digit more, from its histograms.
fn digits_narrow(part: Part, digit: u32, edges: Edges, thread: u32) -> Edges {
    if (flagged(FLAG_QUANTILES)) {
        return quantile_narrow(part, digit, edges, thread);
    }
    let high = histogram_find(0u, part.hi - edges.high.before, thread);
    var narrowed: Edges;
    narrowed.high = Edge(key_with_digit(edges.high.key, digit, high.x), edges.high.before + high.y);
    if (part.lo > 0u) {
        let first_bin = select(0u, 256u, edges_apart(part, edges, digit));
        let low = histogram_find(first_bin, part.lo - edges.low.before, thread);
        narrowed.low = Edge(key_with_digit(edges.low.key, digit, low.x), edges.low.before + low.y);
    }
    return narrowed;
}

// An item lies between the edges, or has the low one's key, or the high one's: 1, 2, 3; else 0. Of one key, the first in the
// order of indices stand before the edge. With the same key on both edges, that is the low one's.
fn class_of(part: Part, edges: Edges, key: Key) -> u32 {
    if (part.lo > 0u && !key_before(edges.low.key, key)) {
        return select(0u, 2u, key_equal(edges.low.key, key));
    }
    if (key_before(key, edges.high.key)) {
        return 1u;
    }
    return select(0u, 3u, key_equal(edges.high.key, key));
}
