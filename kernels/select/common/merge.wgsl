// SPDX-License-Identifier: AGPL-3.0-or-later
// merge.wgsl - merges the top-k results of a row's parts. A thread finds its candidate's rank by counting the candidates that precede it.
//
// Values are the input, indices are in the lists, and scratch has three words for each part: its width and its first column.

struct Candidate {
    key: Key,
    high: u32, // of its column in the whole row
    low: u32,
    missing: bool,
    part: u32,
    place: u32,
}

var<workgroup> disorder: atomic<u32>;

fn width_of(part: u32) -> u32 {
    return scratch[3u * part];
}

// Returns the offset of a candidate from the start of its part's block of results. If numbers.row_stride is 0, the block's rows are
// contiguous, so the stride is the part's width.
fn within_block(row: u32, part: u32, place: u32) -> u32 {
    return row * select(u32(numbers.row_stride), width_of(part), numbers.row_stride == 0) + place;
}

fn value_of(row: u32, part: u32, place: u32) -> Element {
    return element_at(numbers.input_base + part * numbers.extra[0].x + within_block(row, part, place));
}

fn candidate_of(row: u32, part: u32, place: u32) -> Candidate {
    let words = numbers.extra[0].z;
    let at = words * (numbers.lengths_base + part * numbers.extra[0].y + within_block(row, part, place));
    let last = lists[at + words - 1u];
    let low = lists[at] + scratch[3u * part + 1u];
    let high = select(0u, last, words == 2u) + scratch[3u * part + 2u] + select(0u, 1u, low < lists[at]);
    return Candidate(key_of(value_of(row, part, place)), high, low, (last >> 31u) != 0u, part, place);
}

// Orders candidates by key and then by column, with missing ones last. Part and position break any remaining tie, so even for invalid input
// all ranks are distinct, and each output is written exactly once.
fn precedes(a: Candidate, b: Candidate) -> bool {
    if (a.missing != b.missing) {
        return b.missing;
    }
    if (!a.missing && !key_equal(a.key, b.key)) {
        return key_before(a.key, b.key);
    }
    if (!a.missing && (a.high != b.high || a.low != b.low)) {
        return a.high < b.high || (a.high == b.high && a.low < b.low);
    }
    return a.part < b.part || (a.part == b.part && a.place < b.place);
}

fn is_in_order(row: u32, thread: u32) -> bool {
    if (thread == 0u) {
        atomicStore(&disorder, 0u);
    }
    workgroupBarrier();
    for (var part = 0u; part < numbers.all_pieces; part++) {
        for (var place = thread + 1u; place < width_of(part); place += WG) {
            if (precedes(candidate_of(row, part, place), candidate_of(row, part, place - 1u))) {
                atomicOr(&disorder, 1u);
            }
        }
    }
    workgroupBarrier();
    return atomicLoad(&disorder) == 0u;
}

fn bisect(row: u32, part: u32, own: Candidate) -> u32 {
    var first = 0u;
    var end = width_of(part);
    while (first < end) {
        let middle = (first + end) / 2u;
        if (precedes(candidate_of(row, part, middle), own)) {
            first = middle + 1u;
        } else {
            end = middle;
        }
    }
    return first;
}

// Returns the number of candidates that precede `own`. Counting stops at k, so only results below k are exact.
fn rank_of(row: u32, own: Candidate, in_order: bool) -> u32 {
    var rank = select(0u, own.place, in_order);
    for (var part = 0u; part < numbers.all_pieces && rank < numbers.k; part++) {
        if (!in_order) {
            for (var place = 0u; place < width_of(part) && rank < numbers.k; place++) {
                rank += select(0u, 1u, precedes(candidate_of(row, part, place), own));
            }
        } else if (part != own.part) {
            rank += bisect(row, part, own);
        }
    }
    return rank;
}

fn output(row: u32, rank: u32, bits: Element, high: u32, low: u32) {
    let at = row * numbers.k + rank;
    value_store(numbers.values_base + at, bits);
    indices[2u * (numbers.indices_base + at)] = low;
    indices[2u * (numbers.indices_base + at) + 1u] = high;
}

// Writes candidate `number`, counted across all parts, to the output of its rank, if that rank is below k. A missing candidate, or a
// `number` past the last candidate, writes padding (value 0, index -1).
fn place_one(row: u32, number: u32, in_order: bool) {
    var rank = number;
    if (number < numbers.cols) {
        var part = 0u;
        var place = number;
        while (place >= width_of(part) && part + 1u < numbers.all_pieces) {
            place -= width_of(part);
            part++;
        }
        let own = candidate_of(row, part, place);
        rank = rank_of(row, own, in_order);
        if (rank < numbers.k && !own.missing) {
            output(row, rank, value_of(row, part, place), own.high, own.low);
            return;
        }
    }
    if (rank < numbers.k) {
        output(row, rank, Element(), 0xffffffffu, 0xffffffffu);
    }
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let row = group_number(group) / numbers.pieces;
    if (row >= numbers.rows) {
        return;
    }
    let in_order = is_in_order(row, thread);
    let end = max(numbers.cols, numbers.k);
    for (var number = group_number(group) % numbers.pieces * WG + thread; number < end; number += numbers.pieces * WG) {
        place_one(row, number, in_order);
    }
    report_loops();
}
