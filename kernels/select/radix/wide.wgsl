// SPDX-License-Identifier: AGPL-3.0-or-later
// wide.wgsl - radix select of one row by many workgroups, each of which owns a piece of the row.
//
// For each digit, wide_digits has every piece count a histogram, and wide_narrow sums them and extends the two edges by that digit.
// A piece then learns from its own histogram how many of its keys fell below each edge, and how many survive. For example:
//
//     bin                0    1    2    3       The high edge's digit is 2. So 5 + 9 more keys of this piece are below that edge,
//     keys of the piece  5    9    4    7       and 4 survive to the next digit.
//
// A piece without survivors reads nothing more. One with few saves them as candidates during its next pass, and reads only those
// from then on, as in AIR top-k (Zhang et al., SC 2023). Their number is known before they are saved, so the buffer cannot overflow.
// After the last digit, the counts give each piece's position in the output, and wide_collect reads only the pieces that contribute.

// Scratch has three areas, in this order: the two edges of each row (EDGE_WORDS), the progress record of each piece (PROGRESS_WORDS), and
// each piece's two histograms of the current digit (512 words).
const EDGE_WORDS = 6u;
const PROGRESS_WORDS = 5u;

// Word offsets in a piece's progress record. The first four count the piece's keys that are below, or equal to, the high or the low edge,
// comparing only the digits known so far.
const BELOW_HIGH = 0u;
const BELOW_LOW = 1u;
const AT_HIGH = 2u;
const AT_LOW = 3u;
const SAVED = 4u; // the number of candidates, or 0

var<workgroup> loaded_edges: array<atomic<u32>, EDGE_WORDS>;
var<workgroup> newly_below: array<atomic<u32>, 2>;
var<workgroup> survivors_and_saved: array<atomic<u32>, 2>;
var<workgroup> candidate_count: atomic<u32>;

fn edges_at(part: Part) -> u32 {
    return numbers.sink_base + part.row * EDGE_WORDS;
}

fn progress_at(part: Part, piece: u32) -> u32 {
    return numbers.sink_base + numbers.rows * EDGE_WORDS + (part.row * numbers.all_pieces + piece) * PROGRESS_WORDS;
}

fn histograms_at(part: Part, piece: u32) -> u32 {
    let first = numbers.sink_base + numbers.rows * (EDGE_WORDS + numbers.all_pieces * PROGRESS_WORDS);
    return first + (part.row * numbers.all_pieces + piece) * 512u;
}

// Returns the number of histogram bins that the current digit uses: 256, or 512 once the edges differ, plus one if NaNs are being counted.
fn bins_in_use(part: Part, edges: Edges) -> u32 {
    return select(256u, 512u, edges_apart(part, edges, numbers.digit)) + select(0u, 1u, counts_nan(numbers.digit));
}

fn candidate_capacity() -> u32 {
    return numbers.extra[0].x;
}

fn candidates_at(part: Part) -> u32 {
    return numbers.source_base + (part.row * numbers.all_pieces + part.piece) * candidate_capacity();
}

fn loaded_edge(first: u32) -> Edge {
    let high = workgroupUniformLoad(&loaded_edges[first]);
    var low = 0u;
    if (KEY_WORDS == 2u) {
        low = workgroupUniformLoad(&loaded_edges[first + 1u]);
    }
    return Edge(key_of_words(high, low), workgroupUniformLoad(&loaded_edges[first + 2u]));
}

// Returns the row's edges, of which `digits` digits are known. Thread 0 reads them from scratch, and broadcasts them to the workgroup.
fn edges_load(part: Part, digits: u32, thread: u32) -> Edges {
    if (digits == 0u) {
        return Edges();
    }

    if (thread == 0u) {
        for (var word = 0u; word < EDGE_WORDS; word++) {
            atomicStore(&loaded_edges[word], scratch[edges_at(part) + word]);
        }
    }
    let low = loaded_edge(0u);
    return Edges(low, loaded_edge(3u));
}

fn edges_store(part: Part, edges: Edges) {
    let at = edges_at(part);
    scratch[at] = key_word(edges.low.key, 0u);
    scratch[at + 1u] = key_word(edges.low.key, 1u);
    scratch[at + 2u] = edges.low.before;
    scratch[at + 3u] = key_word(edges.high.key, 0u);
    scratch[at + 4u] = key_word(edges.high.key, 1u);
    scratch[at + 5u] = edges.high.before;
}

// Updates the piece's progress record from its histograms of digit number digits - 1. Returns the number of its survivors (x), which are
// the keys that still match an edge, and the number of candidates that it has saved (y).
fn progress_update(part: Part, digits: u32, edges: Edges, thread: u32) -> vec2<u32> {
    let high_bins = histograms_at(part, part.piece);

    // The search ended after the first digit. Only the piece's number of NaNs is needed, as its ties with the edge.
    if (is_first_nan(edges.high)) {
        if (digits == 1u && thread == 0u) {
            scratch[progress_at(part, part.piece) + AT_LOW] = scratch[high_bins + NAN_BIN];
        }
        return vec2(0u);
    }

    let low_bins = high_bins + select(0u, 256u, edges_apart(part, edges, digits - 1u));
    let high = key_digit(edges.high.key, digits - 1u);
    let low = key_digit(edges.low.key, digits - 1u); // 0 if there is no low edge

    if (thread == 0u) {
        atomicStore(&newly_below[BELOW_HIGH], 0u);
        atomicStore(&newly_below[BELOW_LOW], 0u);
    }
    workgroupBarrier();
    for (var bin = thread; bin < high; bin += WG) {
        atomicAdd(&newly_below[BELOW_HIGH], scratch[high_bins + bin]);
    }
    for (var bin = thread; bin < low; bin += WG) {
        atomicAdd(&newly_below[BELOW_LOW], scratch[low_bins + bin]);
    }
    workgroupBarrier();

    if (thread == 0u) {
        let at = progress_at(part, part.piece);
        let at_high = scratch[high_bins + high];
        let at_low = select(0u, scratch[low_bins + low], part.lo > 0u);
        scratch[at + BELOW_HIGH] += atomicLoad(&newly_below[BELOW_HIGH]);
        scratch[at + BELOW_LOW] += atomicLoad(&newly_below[BELOW_LOW]);
        scratch[at + AT_HIGH] = at_high;
        scratch[at + AT_LOW] = at_low;
        atomicStore(&survivors_and_saved[0], at_high + select(0u, at_low, edges_apart(part, edges, digits)));
        atomicStore(&survivors_and_saved[1], scratch[at + SAVED]);
    }
    storageBarrier(); // the histograms are about to be overwritten

    let survivors = workgroupUniformLoad(&survivors_and_saved[0]);
    return vec2(survivors, workgroupUniformLoad(&survivors_and_saved[1]));
}

// Says which keys a piece reads to build the histograms of the current digit.
struct Reading {
    of_row: bool,    // it reads its columns of the input row
    saves: bool,     // while doing so, it saves the survivors as candidates
    candidates: u32, // otherwise, the number of saved candidates that it reads
}

// Brings the piece's progress record up to date, or clears it before the first digit. Returns the numbers of its survivors (x) and of its
// saved candidates (y).
fn progress_of(part: Part, edges: Edges, thread: u32) -> vec2<u32> {
    if (numbers.digit > 0u) {
        return progress_update(part, numbers.digit, edges, thread);
    }

    for (var word = thread; word < PROGRESS_WORDS; word += WG) {
        scratch[progress_at(part, part.piece) + word] = 0u;
    }
    return vec2(part.count, 0u);
}

fn reading_of(part: Part, progress: vec2<u32>, thread: u32) -> Reading {
    if (progress.x == 0u) {
        return Reading(false, false, 0u);
    }
    if (progress.y > 0u) {
        return Reading(false, false, progress.y);
    }

    // Saving pays only if the survivors fit, and another digit follows. At the first digit, all keys survive.
    let saves = progress.x <= candidate_capacity() && numbers.digit > 0u && numbers.digit + 1u < DIGITS;
    if (saves && thread == 0u) {
        scratch[progress_at(part, part.piece) + SAVED] = progress.x;
        atomicStore(&candidate_count, 0u);
    }
    return Reading(true, saves, 0u);
}

// Appends a key to the piece's saved candidates. The buffer can overflow only if the caller changes the input during the run.
fn candidate_save(part: Part, key: Key) {
    let slot = atomicAdd(&candidate_count, 1u);
    if (slot < candidate_capacity()) {
        key_store(candidates_at(part) + slot, key);
    }
}

fn candidates_count(part: Part, count: u32, edges: Edges, thread: u32) {
    let apart = edges_apart(part, edges, numbers.digit);
    histograms_clear(thread);
    for (var i = thread; i < count; i += WG) {
        digit_count(key_load(candidates_at(part) + i), numbers.digit, edges, apart);
    }
    workgroupBarrier();
}

fn histograms_store(part: Part, edges: Edges, thread: u32) {
    for (var bin = thread; bin < bins_in_use(part, edges); bin += WG) {
        scratch[histograms_at(part, part.piece) + bin] = atomicLoad(&histogram[bin]);
    }
}
