// SPDX-License-Identifier: AGPL-3.0-or-later
// filter_quantiles.wgsl - with QUANTILES, the filter counts a row's NaNs as it goes, and they decide its window (quantile_ranks.wgsl).
//
// The part's own window is that of a row without NaN. A short row is counted in the registers from which it is then sorted, and a long one
// during its sweep. To omit NaNs, the bounds are taken among the sample's numbers, which are a sample of the row's numbers.

// Used only with FLAG_FIRST_EQUAL. They receive the entry ranked just before the quantile, if there is one, and then the quantile's entry.
var<workgroup> last_keys: array<Key, 2>;
var<workgroup> last_columns: array<u32, 2>;

// Returns a bit mask of the entries in `held` whose key equals `key`.
fn held_with(key: Key) -> u32 {
    var mask = 0u;
    @compact mask |= select(0u, 1u << $u, key_equal(held[$].key, key));
    return mask;
}

// Adds `count` NaNs to the row's total in `cells`, and updates the row's first NaN column. `first` is the lowest column of these NaNs.
fn note_nans(count: u32, first: u32) {
    if (count != 0u) {
        atomicAdd(&cells[CELL_NANS], count);
        raise(CELL_FIRST_NAN, ~first);
    }
}

// Counts the NaNs in `source`, which is the part or its sample, into `cells`. A short source stays in `held`, so that the next locate()
// need not load it again.
fn count_nans(part: Part, source: Source, thread: u32) {
    var count = 0u;
    var first = 0xffffffffu;
    @compact held[$] = Entry();
    bounded = false;
    for (var at = thread; at < source.count; at += HELD_STEP) {
        let live = hold(part, source, at, true);
        let nans = held_with(key_of_nan()) & live;
        if (nans != 0u) {
            count += countOneBits(nans);
            first = min(first, at + firstTrailingBit(nans) * WG);
        }
    }
    is_held = true;
    if (source.kind == FROM_PART) {
        note_nans(count, first);
    } else if (count != 0u) {
        atomicAdd(&cells[CELL_DRAWN_NANS], count);
    }
}

// Returns the ranks [x, y) to select in a row with `nans` NaNs. FLAG_FIRST_EQUAL adds the rank before the quantile, to detect ties.
fn quantile_window(part: Part, nans: u32) -> vec2<u32> {
    var first = part.lo;
    if (nans != 0u) {
        first = quantile_rank(part, window_number(part), nans);
    }
    return vec2(first - select(0u, 1u, flagged(FLAG_FIRST_EQUAL) && first > 0u), first + numbers.width);
}

// Outputs the first column whose key equals the quantile's. That is the quantile's own column, unless the entry ranked before it has the
// same key. Only then is the row searched from its start, up to the first match. `last` is the quantile's index in last_keys.
fn output_first_equal(part: Part, last: u32, thread: u32) {
    workgroupBarrier();
    let key = last_keys[last];
    let is_tied = last > 0u && key_equal(last_keys[0], key);
    let known = min(last_columns[select(last, 0u, is_tied)], part.count - 1u);
    bounded = false;
    var end = known;
    for (var at = thread; is_tied && at < end; at += HELD_STEP) {
        let live = hold(part, Source(FROM_PART, known), at, true);
        let equal = held_with(key) & live;
        end = min(end, ~raise(CELL_FIRST_EQUAL, select(0u, ~(at + firstTrailingBit(equal) * WG), equal != 0u)));
    }
    workgroupBarrier();
    if (thread == 0u) {
        output_column(part, 0u, min(known, ~atomicLoad(&cells[CELL_FIRST_EQUAL])));
    }
}

// Selects and outputs the quantile of a row whose NaNs have been counted. `before` is the number of the row's entries that rank before all
// entries of `source`.
fn serve_quantile(part: Part, source: Source, before: u32, thread: u32) {
    let nans = workgroupUniformLoad(&cells[CELL_NANS]);
    let ranks = quantile_window(part, nans);
    if (thread == 0u) {
        quantile_report(part, window_number(part), nans, ranks.y - numbers.width, 0u);
        if (!has_quantiles(part, nans)) {
            output_column(part, 0u, min(~atomicLoad(&cells[CELL_FIRST_NAN]), part.count - 1u));
        }
    }
    if (has_quantiles(part, nans)) {
        // Exclude a short row's NaNs from the buckets. Their distant key would squeeze all other values into a few buckets.
        if (is_held && nans != 0u && ranks.y <= part.count - nans) {
            bounds.high.key = key_of_nan() - Key(1u);
            bounded = true;
        }
        sort_window(part, source, ranks.x - before, ranks.y - before, true, 0u, thread);
        if (flagged(FLAG_FIRST_EQUAL)) {
            output_first_equal(part, ranks.y - ranks.x - 1u, thread);
        }
    }
}
