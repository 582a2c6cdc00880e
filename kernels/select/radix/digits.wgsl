// SPDX-License-Identifier: AGPL-3.0-or-later
// digits.wgsl - MSD radix select: finds the keys at both ends of a window, with one histogram pass for each 8-bit digit.

// One end of the window, as far as it is known. `key` holds the leading digits found so far of the key at that end. `before` is the number
// of the row's elements whose leading digits are smaller.
struct Edge {
    key: Key,
    before: u32,
}

// The two ends of the window of ranks [part.lo, part.hi). If part.lo is 0, the window has no lower end, and `low` is unused.
struct Edges {
    low: Edge,
    high: Edge,
}

const DIGITS = BITS / 8u;

// The first digit needs only the first histogram (bins 0 to 255), so the bin after it is free to count NaNs for quantile_ranks.wgsl.
const NAN_BIN = 256u;

fn counts_nan(digit: u32) -> bool {
    return digit == 0u && flagged(FLAG_QUANTILES);
}

// Returns whether the edge of a one-rank quantile window is at the row's first NaN. All NaNs have the same key, so the full key is then
// known after the first digit, and the remaining digits need not be counted.
fn is_first_nan(edge: Edge) -> bool {
    return flagged(FLAG_QUANTILES) && numbers.width == 1u && key_is_nan(edge.key);
}

// Returns whether the two edges differ in their first `digits` digits, in which case each needs its own histogram.
fn edges_apart(part: Part, edges: Edges, digits: u32) -> bool {
    return part.lo > 0u && !key_leads(edges.low.key, edges.high.key, digits);
}

// Adds digit number `digit` of `key` to the histogram of the edge whose earlier digits the key shares. Returns false if it matches neither.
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

// Builds the histograms of digit number `digit` over the part's items that match an edge in all earlier digits.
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

// digits_narrow() for quantiles, whose rank is known only after the first pass has counted the NaNs. Here the edges track the keys of the
// window's first and last element.
//
// For quantiles, part.lo is a placeholder (1), and only differences between the part's ranks and Edge.before matter. So `before` starts at
// part.lo minus the true rank, modulo 2^32. With FLAG_FIRST_EQUAL, the last digit sets `before` to part.lo, so that collect() takes the
// first element with the key.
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

// Extends the keys of both edges by digit number `digit`, using the histograms of that digit, and returns the new edges.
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

// Classifies a key: 1 if it is strictly between the edges, 2 if it equals the low edge's key, 3 if it equals the high edge's, and 0 if it
// is outside. If both edges have the same key, that key is in class 2.
// Ties are ranked by index, so the window omits the first items of class 2, and includes only the first items of class 3.
fn class_of(part: Part, edges: Edges, key: Key) -> u32 {
    if (part.lo > 0u && !key_before(edges.low.key, key)) {
        return select(0u, 2u, key_equal(edges.low.key, key));
    }
    if (key_before(key, edges.high.key)) {
        return 1u;
    }
    return select(0u, 3u, key_equal(edges.high.key, key));
}
