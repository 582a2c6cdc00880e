// SPDX-License-Identifier: AGPL-3.0-or-later
// network.wgsl - one thread sorts one short row in its registers, with Batcher's merge exchange network (Knuth, TAOCP 3, 5.2.2 M).
//
// The network has UNROLL inputs, at least as many as the row has columns. Inputs past the end of the row get the greatest key. Their
// indices are past the end too, so they sort after any column with that key. For 4 inputs, the comparators are
// (0 2) (1 3) (0 1) (2 3) (1 2). Sets of columns are the bits of a word, so UNROLL is at most 32.

fn comes_before(key: Key, index: u32, other_key: Key, other_index: u32) -> bool {
    return key_before(key, other_key) | (key_equal(key, other_key) & (index < other_index));
}

const FEW_RANKS = 4u; // windows of up to this many ranks use serve_few()

// Returns a bit mask of the row's columns whose key equals `key`. It is used for 64-bit keys, and reads the row again, because keeping an
// unsorted copy of such keys would take 64 more registers.
fn columns_with_key(part: Part, thread: u32, key: Key) -> u32 {
    var columns = 0u;
    for (var first = 0u; first < part.count; first += 4u) {
        for (var i = 0u; i < 4u; i++) {
            let column = min(first + i, part.count - 1u);
            columns |= select(0u, 1u << column, key_equal(key_of(column_load(part, thread, column)), key));
        }
    }
    return columns;
}

// The fast path for quantiles and for a few ranks. It sorts only the keys, without indices, so each comparator is a min and a max. The
// column of a rank is then recovered from a bit mask of the columns that have its key.
fn serve_few(part: Part, thread: u32) {
    @each var element$ = Element();
    @each if ($u < part.count) { element$ = column_load(part, thread, $u); }
    @each let given$ = select(key_of_words(0xffffffffu, 0xffffffffu), key_of(element$), $u < part.count);

    @each var key$ = given$;
    @network { let k = key$; let swaps = key_before(key$$, k); key$ = select(k, key$$, swaps); key$$ = select(key$$, k, swaps); }

    var nans = 0u;
    if (flagged(FLAG_QUANTILES)) {
        @each nans += select(0u, 1u, ($u < part.count) & key_is_nan(key$));
    }

    for (var number = 0u; number < windows_of_row(); number++) {
        let window = begin_window(part, number, nans);
        for (var rank = window.first; rank < window.first + part.hi - part.lo; rank++) {
            // Pick the key with select(), not with `if`: on a chain of 32 branches, SwiftShader's compiler takes minutes and tens of
            // gigabytes.
            var key = Key(0u);
            @each key = select(key, key$, rank == $u);

            var equal = 0u;
            if (KEY_WORDS == 1u) {
                @each equal |= select(0u, 1u << $u, key_equal(given$, key));
            } else {
                equal = columns_with_key(part, thread, key);
            }

            var skipped = 0u; // equal keys of lower ranks
            if (countOneBits(equal) > 1u && !flagged(FLAG_FIRST_EQUAL)) {
                @each skipped += select(0u, 1u, ($u < rank) & key_equal(key$, key));
            }
            for (; skipped > 0u; skipped--) {
                equal &= equal - 1u;
            }

            // If the input changed during the call, `equal` can be 0, so the column is clamped.
            output_entry(part, window.place + rank - window.first, key, min(firstTrailingBit(equal), part.count - 1u));
        }
    }

    for (var place = part.hi - part.lo; place < numbers.width; place++) {
        output_nothing(part, place);
    }
}

fn serve(part: Part, thread: u32) {
    if (flagged(FLAG_QUANTILES) || (numbers.width <= FEW_RANKS && part.count > 0u && !flagged(FLAG_UNSORTED))) {
        serve_few(part, thread);
        return;
    }

    @each var key$ = key_of_words(0xffffffffu, 0xffffffffu);
    @each var index$ = $u;
    @each if ($u < part.count) { key$ = key_of(column_load(part, thread, $u)); }
    @network if (comes_before(key$$, index$$, key$, index$)) { let k = key$; key$ = key$$; key$$ = k; let i = index$; index$ = index$$; index$$ = i; }

    var columns = 0u; // a bit for each column of the window
    for (var rank = part.lo; rank < part.hi; rank++) {
        // Registers cannot be indexed.
        var key = Key(0u); // without a value, naga writes HLSL that defines one function twice
        var index = 0u;
        @each if (rank == $u) { key = key$; index = index$; }
        columns |= 1u << index;
        if (!flagged(FLAG_UNSORTED)) {
            output_entry(part, rank - part.lo, key, index);
        }
    }

    if (flagged(FLAG_UNSORTED)) {
        for (var place = 0u; columns != 0u; place++) {
            output_column(part, place, firstTrailingBit(columns));
            columns &= columns - 1u;
        }
    }

    for (var place = part.hi - part.lo; place < numbers.width; place++) {
        output_nothing(part, place);
    }
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let first_row = group_number(group) * WG;
    rows_load(first_row, thread);
    if (!part_is_idle(first_row + thread)) {
        serve(part_numbered(first_row + thread), thread);
    }
}
