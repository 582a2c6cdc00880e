// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_windows.wgsl - wide_digits for several windows of a row, such as those of its deciles. They share their passes over the row.
//
// To all other kernels, each window is a row of its own (parts.wgsl). Here, one workgroup counts a piece for all windows, in batches of
// CAPACITY. Edges that agree in the known digits, as all do at first, share a histogram. A batch also shares its candidates.

var<workgroup> prefixes: array<Key, 2u * CAPACITY>; // the distinct edges of a batch
var<workgroup> prefix_count: atomic<u32>;
var<workgroup> prefix_bins: array<atomic<u32>, 512u * CAPACITY>;
var<workgroup> window_prefixes: array<vec2<u32>, CAPACITY>; // those of each window's high (x) and low (y) edge

fn window_part(number: u32, window: u32) -> Part {
    return part_numbered((number / numbers.pieces * window_count() + window) * numbers.pieces + number % numbers.pieces);
}

// Returns the index in `prefixes` of the key's known leading digits, and appends the key if these are new. Only one thread may call this.
fn prefix_insert(key: Key) -> u32 {
    let count = atomicLoad(&prefix_count);
    var prefix = 0u;
    while (prefix < count && !key_leads(key, prefixes[prefix], numbers.digit)) {
        prefix++;
    }

    prefixes[prefix] = key;
    atomicStore(&prefix_count, max(count, prefix + 1u));
    return prefix;
}

// Updates the piece's progress records for the windows [first, end), and fills `prefixes` with their distinct edges. Returns which keys the
// piece has to read for this batch.
fn batch_begin(number: u32, first: u32, end: u32, thread: u32) -> Reading {
    var total = vec2(0u); // an upper bound on the survivors, and the saved candidates
    if (thread == 0u) {
        atomicStore(&prefix_count, 0u);
    }

    for (var window = first; window < end; window++) {
        let part = window_part(number, window);
        let edges = edges_load(part, numbers.digit, thread);
        total = total + progress_of(part, edges, thread);
        total.x = min(total.x, part.count); // the sum could overflow
        if (thread == 0u) {
            let high = prefix_insert(edges.high.key);
            window_prefixes[window - first] = vec2(high, prefix_insert(select(edges.high.key, edges.low.key, part.lo > 0u)));
        }
    }

    return reading_of(window_part(number, first), total, thread);
}

fn key_count(owner: Part, key: Key, count: u32, saves: bool) {
    if (counts_nan(numbers.digit) && key_is_nan(key)) {
        atomicAdd(&prefix_bins[NAN_BIN], 1u);
    }

    for (var prefix = 0u; prefix < count; prefix++) {
        if (key_leads(key, prefixes[prefix], numbers.digit)) {
            atomicAdd(&prefix_bins[prefix * 256u + key_digit(key, numbers.digit)], 1u);
            if (saves) {
                candidate_save(owner, key);
            }
            return;
        }
    }
}

fn batch_count(number: u32, first: u32, reading: Reading, thread: u32) {
    let part = window_part(number, first);
    var owner = part; // of the candidates, whose buffers are numbered by batch
    owner.row = number / numbers.pieces * ((window_count() + CAPACITY - 1u) / CAPACITY) + first / CAPACITY;

    let count = workgroupUniformLoad(&prefix_count);
    for (var bin = thread; bin < 256u * count + select(0u, 1u, counts_nan(numbers.digit)); bin += WG) {
        atomicStore(&prefix_bins[bin], 0u);
    }
    workgroupBarrier();

    let columns = select(0u, part.count, reading.of_row);
    for (var at = thread; at < columns; at += STEP) {
        @each var item$ = Item();
        @each if (at + $u * WG < columns) { item$ = item_at(part, at + $u * WG, columns); }
        @each if (at + $u * WG < columns) { key_count(owner, item_key(item$), count, reading.saves); }
    }
    for (var i = thread; i < reading.candidates; i += WG) {
        key_count(owner, key_load(candidates_at(owner) + i), count, false);
    }
    workgroupBarrier();

    if (reading.saves && thread == 0u) {
        scratch[progress_at(part, part.piece) + SAVED] = min(atomicLoad(&candidate_count), candidate_capacity());
    }
}

fn batch_store(number: u32, first: u32, end: u32, thread: u32) {
    for (var window = first; window < end; window++) {
        let part = window_part(number, window);
        let own = window_prefixes[window - first];
        for (var bin = thread; bin < select(512u, 256u, own.x == own.y); bin += WG) {
            let prefix = select(own.y, own.x, bin < 256u);
            scratch[histograms_at(part, part.piece) + bin] = atomicLoad(&prefix_bins[prefix * 256u + bin % 256u]);
        }
        if (thread == 0u && counts_nan(numbers.digit)) {
            scratch[histograms_at(part, part.piece) + NAN_BIN] = atomicLoad(&prefix_bins[NAN_BIN]);
        }
    }
    workgroupBarrier();
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let number = group_number(group);
    if (number >= numbers.rows / window_count() * numbers.pieces) {
        return;
    }

    for (var first = 0u; first < window_count(); first += CAPACITY) {
        let end = min(first + CAPACITY, window_count());
        batch_count(number, first, batch_begin(number, first, end, thread), thread);
        batch_store(number, first, end, thread);
    }
    report_loops();
}
