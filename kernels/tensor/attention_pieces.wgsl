// SPDX-License-Identifier: AGPL-3.0-or-later
// attention_pieces.wgsl - the forward pass of a few queries against many keys, as in decoding. Reading the keys and values bounds that.
//
// A workgroup takes four rows, which are queries of the heads that share keys, and a piece of these keys, WG at a time. If there are
// several pieces, it writes its sums, its maximum and its sum of weights to slot 5, in the order (batch, row, piece). A second dispatch,
// with SUMS = 0, merges them with one thread per result. args[2].y: the number of pieces. args[2].z: the keys of each.

const FEATURES = 16u; // that are staged at a time
const LEADERS = 4u; // for each of the four rows

var<workgroup> staged: array<f32, WG * (FEATURES + 1u)>; // the padding avoids bank conflicts
var<workgroup> queries: array<vec4<f32>, FEATURES>;
var<workgroup> weights: array<vec4<f32>, WG>; // by key

// Staging arrays for across_threads(), which hold the bits of floats for each of the four rows. They are atomic only because Metal may move
// a plain load across a barrier (docs/internals/gpu-kernels.md).
const PITCH = WG + LEADERS; // the padding avoids bank conflicts
var<workgroup> by_thread: array<atomic<u32>, 4u * PITCH>;
var<workgroup> by_leader: array<atomic<u32>, 4u * LEADERS>;

fn row_count() -> u32 {
    return parameters.counts.y * parameters.counts.z;
}

// Returns the operands' offsets for a row (one query of one head) and a key. A row past the end is clamped to the last one, so that loads
// stay in bounds. The results for such rows are never written.
fn row_at(batch: Places, row: u32, key: u32) -> Places {
    let own = min(row, row_count() - 1u);
    return pair_at(stepped(batch, parameters.slowest[1], own / parameters.counts.z), own % parameters.counts.z, key);
}

fn partial_at(row: u32, piece: u32) -> u32 {
    return parameters.first.high.y + (row * parameters.args[2].y + piece) * (parameters.args[1].y + 2u);
}

fn fold(a: f32, b: f32, is_maximum: bool) -> f32 {
    return select(a + b, max(a, b), is_maximum);
}

fn across_leaders(row: u32, is_maximum: bool) -> f32 {
    var total = of_bits(atomicLoad(&by_leader[row * LEADERS]));
    for (var i = 1u; i < LEADERS; i++) {
        total = fold(total, of_bits(atomicLoad(&by_leader[row * LEADERS + i])), is_maximum);
    }
    return total;
}

// Workgroup-wide reduction: returns to every thread the sum of `own` over all threads, or with `is_maximum` the maximum, per component.
fn across_threads(own: vec4<f32>, thread: u32, is_maximum: bool) -> vec4<f32> {
    for (var row = 0u; row < 4u; row++) {
        atomicStore(&by_thread[row * PITCH + thread], bits_of(own[row]));
    }
    workgroupBarrier();
    if (thread < 4u * LEADERS) {
        let at = thread / LEADERS * PITCH + thread % LEADERS;
        var some = of_bits(atomicLoad(&by_thread[at]));
        for (var i = LEADERS; i < WG; i += LEADERS) {
            some = fold(some, of_bits(atomicLoad(&by_thread[at + i])), is_maximum);
        }
        atomicStore(&by_leader[thread], bits_of(some));
    }
    workgroupBarrier();
    return vec4<f32>(across_leaders(0u, is_maximum), across_leaders(1u, is_maximum), across_leaders(2u, is_maximum),
                     across_leaders(3u, is_maximum));
}

// Returns the dot products of the four rows from `row` on with this thread's key, number first + thread. Only `count` keys exist.
fn dot_products(batch: Places, row: u32, first: u32, count: u32, thread: u32) -> vec4<f32> {
    let width = parameters.args[1].x;
    let keys_at = pair_at(batch, 0u, first).low.y;
    let rows_at = vec4<u32>(row_at(batch, row, 0u).low.x, row_at(batch, row + 1u, 0u).low.x, row_at(batch, row + 2u, 0u).low.x,
                            row_at(batch, row + 3u, 0u).low.x);
    var sums = vec4<f32>(0.0f);
    for (var done = 0u; done < width; done += FEATURES) {
        let feature = done + thread % FEATURES;
        // Indices are clamped, not tested, so that all loads can be in flight at once. score_of() later masks the keys past the end.
        var elements: array<f32, FEATURES>;
        for (var item = 0u; item < FEATURES; item++) {
            let key = min(item * (WG / FEATURES) + thread / FEATURES, count - 1u);
            elements[item] = load1(keys_at + key * parameters.slowest[3].low.y + min(feature, width - 1u));
        }
        workgroupBarrier();
        for (var item = 0u; item < FEATURES; item++) {
            let key = item * (WG / FEATURES) + thread / FEATURES;
            staged[key * (FEATURES + 1u) + thread % FEATURES] = select(0.0f, elements[item], feature < width);
        }
        if (thread < FEATURES) {
            let at = rows_at + vec4<u32>(min(feature, width - 1u));
            queries[thread] = select(vec4<f32>(0.0f), vec4<f32>(load0(at.x), load0(at.y), load0(at.z), load0(at.w)), feature < width);
        }
        workgroupBarrier();
        for (var term = 0u; term < FEATURES; term++) {
            sums = fma(vec4<f32>(staged[thread * (FEATURES + 1u) + term]), queries[term], sums);
        }
    }
    return sums;
}

fn score_of(batch: Places, visible: Visible, row: u32, key: u32, product: f32) -> f32 {
    if (!is_visible(visible, row % parameters.counts.z, key) || row >= row_count()) {
        return lowest();
    }
    return masked_score(product, row_at(batch, row, key).low.w);
}

// Returns `sums` plus, for each of the four rows, the weighted sum of feature `column` of the `count` value vectors from `first` on. The
// attention weights are in `weights`.
fn add_weighted(sums: vec4<f32>, batch: Places, first: u32, count: u32, column: u32) -> vec4<f32> {
    let at = pair_at(batch, 0u, first).low.z + column;
    var result = sums;
    for (var done = 0u; done < count && column < parameters.args[1].y; done += FEATURES) {
        var elements: array<f32, FEATURES>;
        for (var i = 0u; i < FEATURES; i++) {
            elements[i] = load2(at + min(done + i, count - 1u) * parameters.slowest[3].low.z);
        }
        for (var i = 0u; i < FEATURES; i++) {
            result = fma(vec4<f32>(select(0.0f, elements[i], done + i < count)), weights[done + i], result);
        }
    }
    return result;
}

fn attend_piece(group: u32, thread: u32) {
    let visible = find_visible();
    let pieces = parameters.args[2].y;
    let width = parameters.args[1].y;
    let quads = (row_count() + 3u) / 4u;
    let row = group % quads * 4u;
    let piece = group / quads % pieces;
    let batch = walk(parameters.first, 0u, group / quads / pieces);
    let end = min(visible.keys, (piece + 1u) * parameters.args[2].z);

    var largest = vec4<f32>(MIN_SCORE);
    var totals = vec4<f32>(0.0f);
    var sums = vec4<f32>(0.0f); // of column `thread`,
    var more_sums = vec4<f32>(0.0f); // and of that WG further on
    for (var first = piece * parameters.args[2].z; first < end; first += WG) {
        let count = min(WG, end - first);
        let key = first + thread;
        let products = dot_products(batch, row, first, count, thread);
        let scores = vec4<f32>(score_of(batch, visible, row, key, products.x), score_of(batch, visible, row + 1u, key, products.y),
                               score_of(batch, visible, row + 2u, key, products.z), score_of(batch, visible, row + 3u, key, products.w));
        let before = largest;
        largest = across_threads(each_max(before, scores), thread, true);
        let decay = each_exp_below(before, largest);
        let weight = each_exp_below(scores, largest);
        weights[thread] = weight;
        totals = fma(totals, decay, across_threads(weight, thread, false));
        sums = add_weighted(each_product(sums, decay), batch, first, count, thread);
        more_sums = add_weighted(each_product(more_sums, decay), batch, first, count, thread + WG);
    }

    for (var column = thread; column < width; column += WG) {
        for (var i = 0u; i < min(4u, row_count() - row); i++) {
            let at = partial_at(group / quads / pieces * row_count() + row + i, piece);
            if (pieces == 1u) {
                store6(row_at(batch, row + i, 0u).high.z + column, sums[i] * share_of(totals[i]));
            } else {
                store5(at + column, sums[i]);
            }
            if (pieces > 1u && column == 0u) {
                store5(at + width, largest[i]);
                store5(at + width + 1u, totals[i]);
            }
        }
        sums = more_sums;
    }
}

fn merge_pieces(result: u32) {
    let width = parameters.args[1].y;
    let row = result / width;
    if (row >= parameters.counts.x * row_count()) {
        return;
    }
    var largest = MIN_SCORE;
    for (var piece = 0u; piece < parameters.args[2].y; piece++) {
        largest = max(largest, load5(partial_at(row, piece) + width));
    }
    var sum = 0.0f;
    var total = 0.0f;
    for (var piece = 0u; piece < parameters.args[2].y; piece++) {
        let at = partial_at(row, piece);
        let factor = exp_below(load5(at + width), largest);
        sum = fma(load5(at + result % width), factor, sum);
        total = fma(load5(at + width + 1u), factor, total);
    }
    let batch = walk(parameters.first, 0u, row / row_count());
    store6(row_at(batch, row % row_count(), 0u).high.z + result % width, sum * share_of(total));
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }
    if (SUMS == 0u) {
        merge_pieces(group * WG + thread);
    } else {
        attend_piece(group, thread);
    }
    report_loops();
}
