// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_digits.wgsl - a piece's histograms of one digit.

fn column_count(part: Part, key: Key, edges: Edges, apart: bool, saves: bool) {
    let survives = digit_count(key, numbers.digit, edges, apart);
    if (survives && saves) {
        candidate_save(part, key);
    }
}

fn columns_count(part: Part, edges: Edges, saves: bool, thread: u32) {
    let apart = edges_apart(part, edges, numbers.digit);
    histograms_clear(thread);
    for (var begin = 0u; begin < part.count; begin += STEP) {
        let at = begin + thread;
        @each let item$ = item_at(part, at + $u * WG, part.count);
        @each if (at + $u * WG < part.count) { column_count(part, item_key(item$), edges, apart, saves); }
    }
    workgroupBarrier();
}

fn serve(part: Part, thread: u32) {
    if (part.hi == part.lo) {
        return;
    }
    let edges = edges_load(part, numbers.digit, thread);
    let reading = reading_of(part, progress_of(part, edges, thread), thread);
    if (reading.of_row) {
        columns_count(part, edges, reading.saves, thread);
    } else {
        candidates_count(part, reading.candidates, edges, thread);
    }
    histograms_store(part, edges, thread);
}
