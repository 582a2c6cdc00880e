// SPDX-License-Identifier: AGPL-3.0-or-later
// attention_tiles.wgsl - attention and its gradients without a score matrix, as in FlashAttention-2 (Dao, 2023).
//
// A workgroup owns TILE lines of the output: queries, or keys in the passes TO_KEYS and TO_VALUES. It goes through the other lines, TILE at
// a time. Each step computes a tile of scores, turns these into weights, and adds the weighted other lines to sums in registers:
//
//     pass         weights                              weighted lines
//     FORWARD      exp(score - the maximum so far)      values
//     TO_QUERIES   p * (dy . value - dy . y) * scale    keys              p is the softmax, recomputed from the statistics
//     TO_KEYS      the same                             queries
//     TO_VALUES    p                                    dy
//
// No two workgroups write one element, so there are no atomics, and the order of each sum is fixed. The lanes of a vec4 are four own lines.
// Slot 5 has the statistics, four for each query. With FLAG_ADD, a forward pass continues from those and the output of earlier keys.
//
// args[0].w: the factor of dropout. args[2].y: the first of the TILE * SUMS output columns that this dispatch computes.

const TILE = 32u;
const QUADS = TILE / 4u; // WG is its square
const PITCH = QUADS + 1u; // the padding avoids bank conflicts
const OWNS_KEYS = PASS >= TO_KEYS;
const HAS_SLOPES = PASS == TO_QUERIES || PASS == TO_KEYS;

// The slots of the operands.
const QUERIES = 0u;
const KEYS = 1u;
const VALUES = 2u;
const DY = 4u;

// The offsets of a query's four statistics: its largest score, its sum of exponentials, 1 / that sum, and dy . y.
const MAXIMUM = 0u;
const SUM = 1u;
const SHARE = 2u;
const DY_DOT_Y = 3u;

var<workgroup> staged: array<vec4<f32>, TILE * PITCH>; // half as many features of own and other lines, or TILE columns of the other lines
var<workgroup> weights: array<vec4<f32>, TILE * PITCH>; // by other line
var<workgroup> by_thread: array<vec4<f32>, WG>;

// The position of a tile of scores: the operands' offsets for its head, its first query and first key, and which keys are visible.
struct Corner {
    head: Places,
    query: u32,
    key: u32,
    visible: Visible,
}

// The vectors ("lines") of one operand that a tile uses: its queries, keys, values or rows of dy. Line i has `width` features, and starts
// at offset first + i * stride of slot `slot`. `last` is the number of the last line that exists.
struct Lines {
    slot: u32,
    first: u32,
    stride: u32,
    last: u32,
    width: u32,
}

fn offset_in(at: Places, slot: u32) -> u32 {
    return select(at.low[slot % 4u], at.high.x, slot == DY);
}

fn lines_of(slot: u32, corner: Corner) -> Lines {
    let by_key = slot == KEYS || slot == VALUES;
    return Lines(slot, offset_in(pair_at(corner.head, corner.query, corner.key), slot),
                 select(offset_in(parameters.slowest[2], slot), offset_in(parameters.slowest[3], slot), by_key),
                 select(parameters.counts.z - corner.query, corner.visible.keys - corner.key, by_key) - 1u,
                 select(parameters.args[1].x, parameters.args[1].y, slot >= VALUES));
}

fn load_four(slot: u32, at: vec4<u32>) -> vec4<f32> {
    if (slot == QUERIES) {
        return vec4<f32>(load0(at.x), load0(at.y), load0(at.z), load0(at.w));
    }
    if (slot == KEYS) {
        return vec4<f32>(load1(at.x), load1(at.y), load1(at.z), load1(at.w));
    }
    if (slot == VALUES) {
        return vec4<f32>(load2(at.x), load2(at.y), load2(at.z), load2(at.w));
    }
    return vec4<f32>(load4(at.x), load4(at.y), load4(at.z), load4(at.w));
}

// Returns first, first + 1, first + 2 and first + 3, each clamped to `last` to keep loads in bounds. Results from clamped loads are unused.
fn four_from(first: u32, last: u32) -> vec4<u32> {
    return vec4<u32>(min(first, last), min(first + 1u, last), min(first + 2u, last), min(first + 3u, last));
}

fn feature_of_four(lines: Lines, quad: u32, feature: u32) -> vec4<f32> {
    if (feature >= lines.width) {
        return vec4<f32>(0.0f);
    }
    return load_four(lines.slot, vec4<u32>(lines.first + feature) + lines.stride * four_from(4u * quad, lines.last));
}

// Computes this thread's 4 x 4 block of the tile's dot products. Row i of the result has those of the thread's i-th other line with its
// four own lines. (See the top of the file for own and other lines.)
fn dot_products(by_query: Lines, by_key: Lines, thread: u32) -> Block {
    const HALF = TILE / 2u;
    let own = select(0u, HALF, OWNS_KEYS);
    var sums = Block(vec4<f32>(0.0f), vec4<f32>(0.0f), vec4<f32>(0.0f), vec4<f32>(0.0f));
    for (var first = 0u; first < by_query.width; first += HALF) {
        workgroupBarrier();
        for (var item = 0u; item < HALF * QUADS; item += WG) {
            let term = thread % HALF;
            let quad = (item + thread) / HALF;
            staged[term * PITCH + quad] = feature_of_four(by_query, quad, first + term);
            staged[(HALF + term) * PITCH + quad] = feature_of_four(by_key, quad, first + term);
        }

        workgroupBarrier();
        for (var term = 0u; term < HALF; term++) {
            sums = accumulate(sums, staged[(HALF - own + term) * PITCH + thread % QUADS], staged[(own + term) * PITCH + thread / QUADS]);
        }
    }
    return sums;
}

// Multiplies `weights` by the tile's other lines, and returns `sums` plus this thread's 4 x 4 block of that product. Row i of a block is
// the thread's i-th output column, and its four components are the thread's own lines.
fn add_weighted(sums: Block, lines: Lines, first_column: u32, thread: u32) -> Block {
    let columns = four_from(first_column + 4u * (thread % QUADS), lines.width - 1u);
    workgroupBarrier();

    for (var item = 0u; item < TILE; item += QUADS) {
        let other = item + thread / QUADS;
        var four = vec4<f32>(0.0f);
        if (other <= lines.last) {
            four = load_four(lines.slot, vec4<u32>(lines.first + other * lines.stride) + columns);
        }
        staged[other * PITCH + thread % QUADS] = four;
    }
    workgroupBarrier();

    var result = sums;
    for (var other = 0u; other < TILE; other++) {
        result = accumulate(result, staged[other * PITCH + thread % QUADS], weights[other * PITCH + thread / QUADS]);
    }
    return result;
}

// ---- from scores to weights. `own` and `other` count from the corner. ----

fn query_and_key(corner: Corner, own: u32, other: u32) -> vec2<u32> {
    return vec2<u32>(corner.query + select(own, other, OWNS_KEYS), corner.key + select(other, own, OWNS_KEYS));
}

fn score_of(corner: Corner, own: u32, other: u32, product: f32) -> f32 {
    let pair = query_and_key(corner, own, other);
    if (!is_visible(corner.visible, pair.x, pair.y)) {
        return lowest();
    }
    return masked_score(product, pair_at(corner.head, pair.x, pair.y).low.w);
}

// Applies dropout to `number`, for one query and key. The random mask is indexed by the position in the full score matrix. The statistics
// are contiguous, four per query, so their offset divided by 4 is the query's row in that matrix.
fn dropped(corner: Corner, own: u32, other: u32, number: f32) -> f32 {
    if (!HAS_DROPOUT) {
        return number;
    }

    let pair = query_and_key(corner, own, other);
    let row = (pair_at(corner.head, pair.x, 0u).high.y - parameters.first.high.y) / 4u;
    let count = wide_sum(wide_product(Bits(row, 0u), Bits(parameters.args[1].z, 0u)), Bits(pair.y + 1u, 0u));
    return select(0.0f, number * of_bits(parameters.args[0].w), is_kept(count));
}

fn backward_weight(corner: Corner, own: u32, other: u32, product: f32, slope: f32) -> f32 {
    let score = score_of(corner, own, other, product);
    if (bits_of(score) == (INFINITY_BITS | SIGN_BIT)) {
        return 0.0f;
    }

    let at = pair_at(corner.head, query_and_key(corner, own, other).x, 0u).high.y;
    let weight = exp_below(score, load5(at + MAXIMUM)) * load5(at + SHARE);
    if (PASS == TO_VALUES) {
        return dropped(corner, own, other, weight);
    }
    return weight * minus(dropped(corner, own, other, slope), load5(at + DY_DOT_Y)) * the_scale();
}

// Returns the index in `weights` for the thread's other line number `row` (0 to 3). That vec4 covers the thread's four own lines.
fn entry_of(thread: u32, row: u32) -> u32 {
    return (thread % QUADS * 4u + row) * PITCH + thread / QUADS;
}

// Moves each row of the block up by one. A loop can so visit all rows as row0: it needs neither unrolling nor a dynamic register index.
fn shifted_up(block: Block) -> Block {
    return Block(block.row1, block.row2, block.row3, block.row3);
}

fn scaled_block(block: Block, factors: vec4<f32>) -> Block {
    return Block(each_product(block.row0, factors), each_product(block.row1, factors), each_product(block.row2, factors),
                 each_product(block.row3, factors));
}

// The state of the online softmax for a thread's four queries: the largest scores so far, and this thread's partial sums of exp(score -
// largest).
struct Running {
    largest: vec4<f32>,
    sums: vec4<f32>,
    decay: vec4<f32>, // what the last step multiplied the earlier sums by
}

fn weigh_forward(corner: Corner, before: Running, thread: u32) -> Running {
    let own = thread / QUADS * 4u;
    var largest = before.largest;
    for (var row = 0u; row < 4u; row++) {
        let other = thread % QUADS * 4u + row;
        let products = weights[entry_of(thread, row)];
        let scores = vec4<f32>(score_of(corner, own, other, products.x), score_of(corner, own + 1u, other, products.y),
                               score_of(corner, own + 2u, other, products.z), score_of(corner, own + 3u, other, products.w));
        weights[entry_of(thread, row)] = scores;
        largest = each_max(largest, scores);
    }

    by_thread[thread] = largest;
    workgroupBarrier();
    for (var i = 0u; i < QUADS; i++) {
        largest = each_max(largest, by_thread[thread / QUADS * QUADS + i]);
    }

    let decay = each_exp_below(before.largest, largest);
    var sums = each_product(before.sums, decay);
    for (var row = 0u; row < 4u; row++) {
        let other = thread % QUADS * 4u + row;
        let found = each_exp_below(weights[entry_of(thread, row)], largest);
        sums = sums + found;
        weights[entry_of(thread, row)] = vec4<f32>(dropped(corner, own, other, found.x), dropped(corner, own + 1u, other, found.y),
                                                   dropped(corner, own + 2u, other, found.z), dropped(corner, own + 3u, other, found.w));
    }
    return Running(largest, sums, decay);
}

fn weigh_backward(corner: Corner, thread: u32) {
    let own = thread / QUADS * 4u;
    var slopes = Block(vec4<f32>(0.0f), vec4<f32>(0.0f), vec4<f32>(0.0f), vec4<f32>(0.0f));
    if (HAS_SLOPES) {
        slopes = dot_products(lines_of(DY, corner), lines_of(VALUES, corner), thread);
    }

    for (var row = 0u; row < 4u; row++) {
        let other = thread % QUADS * 4u + row;
        let products = weights[entry_of(thread, row)];
        weights[entry_of(thread, row)] = vec4<f32>(backward_weight(corner, own, other, products.x, slopes.row0.x),
                                                   backward_weight(corner, own + 1u, other, products.y, slopes.row0.y),
                                                   backward_weight(corner, own + 2u, other, products.z, slopes.row0.z),
                                                   backward_weight(corner, own + 3u, other, products.w, slopes.row0.w));
        slopes = shifted_up(slopes);
    }
}

// ---- results ----

// Writes component `lane` of the block's rows to up to four consecutive outputs from `at` on: out = sum * share, plus the old out * carried
// if FLAG_ADD is set. `columns` is the number of output columns that remain.
fn write_line(sums: Block, lane: u32, at: u32, columns: u32, share: f32, carried: f32) {
    var rest = sums;
    for (var i = 0u; i < min(columns, 4u); i++) {
        var value = rest.row0[lane] * share;
        if (has_flag(FLAG_ADD)) {
            value = fma(load6(at + i), carried, value);
        }
        store6(at + i, value);
        rest = shifted_up(rest);
    }
}

// Completes the softmax of the tile's queries, and stores their statistics in slot 5. For each query q, it leaves two factors for
// write_line() in by_thread[q]: x normalizes the new sums, and y rescales the earlier output (FLAG_ADD).
fn finish_softmax(head: Places, first: u32, running: Running, thread: u32) {
    workgroupBarrier();
    by_thread[thread] = running.sums;
    weights[thread] = running.largest;
    workgroupBarrier();

    var shares = vec4<f32>(0.0f);
    if (thread < TILE && first + thread < parameters.counts.z) {
        let at = pair_at(head, first + thread, 0u).high.y;
        var largest = weights[thread / 4u * QUADS][thread % 4u];
        var sum = 0.0f;
        for (var i = 0u; i < QUADS; i++) {
            sum += by_thread[thread / 4u * QUADS + i][thread % 4u];
        }

        var own_factor = 1.0f;
        var earlier = 0.0f;
        // Merge with the statistics that earlier keys left.
        if (has_flag(FLAG_ADD)) {
            let both = max(largest, load5(at + MAXIMUM));
            own_factor = exp_below(largest, both);
            earlier = load5(at + SUM) * exp_below(load5(at + MAXIMUM), both);
            largest = both;
        }

        sum = sum * own_factor + earlier;
        let share = share_of(sum);
        store5(at + MAXIMUM, largest);
        store5(at + SUM, sum);
        store5(at + SHARE, share);
        shares = vec4<f32>(own_factor * share, earlier * share, 0.0f, 0.0f);
    }

    workgroupBarrier();
    by_thread[thread] = shares;
    workgroupBarrier();
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }

    let visible = find_visible();
    let own_lines = select(parameters.counts.z, parameters.counts.w, OWNS_KEYS);
    let tiles = (own_lines + TILE - 1u) / TILE;
    let own_heads = select(parameters.counts.y, 1u, OWNS_KEYS);
    let first = select(tiles - 1u - group % tiles, group % tiles, OWNS_KEYS) * TILE; // under a causal mask, the longest loops start first
    let start = stepped(walk(parameters.first, 0u, group / tiles / own_heads), parameters.slowest[1], group / tiles % own_heads);

    // Find the range [begin, end) of other lines that the causal mask pairs with at least one own line. The rest can be skipped.
    var begin = 0u;
    var end = u32(clamp(i32(first + TILE) + visible.diagonal, 0, i32(visible.keys)));
    if (OWNS_KEYS) {
        begin = u32(clamp(i32(first) - visible.diagonal, 0, i32(parameters.counts.z)));
        end = parameters.counts.z;
    }
    let steps = (end - begin + TILE - 1u) / TILE;

    let column = parameters.args[2].y;
    let weighted = select(select(KEYS, VALUES, PASS == FORWARD), select(QUERIES, DY, PASS == TO_VALUES), OWNS_KEYS);
    var running = Running(vec4<f32>(MIN_SCORE), vec4<f32>(0.0f), vec4<f32>(0.0f));
    var sums0: Block;
    var sums1: Block;
    var sums2: Block;
    var sums3: Block;

    for (var turn = 0u; turn < steps * select(1u, parameters.counts.y, OWNS_KEYS); turn++) {
        let other = begin + turn % steps * TILE;
        let corner = Corner(stepped(start, parameters.slowest[1], select(0u, turn / steps, OWNS_KEYS)), select(first, other, OWNS_KEYS),
                            select(other, first, OWNS_KEYS), visible);
        let products = dot_products(lines_of(QUERIES, corner), lines_of(KEYS, corner), thread);
        weights[entry_of(thread, 0u)] = products.row0;
        weights[entry_of(thread, 1u)] = products.row1;
        weights[entry_of(thread, 2u)] = products.row2;
        weights[entry_of(thread, 3u)] = products.row3;

        if (PASS == FORWARD) {
            running = weigh_forward(corner, running, thread);
            sums0 = scaled_block(sums0, running.decay);
            sums1 = scaled_block(sums1, running.decay);
            sums2 = scaled_block(sums2, running.decay);
            sums3 = scaled_block(sums3, running.decay);
        } else {
            weigh_backward(corner, thread);
        }

        let lines = lines_of(weighted, corner);
        sums0 = add_weighted(sums0, lines, column, thread);
        if (SUMS > 1u) {
            sums1 = add_weighted(sums1, lines, column + TILE, thread);
        }
        if (SUMS > 2u) {
            sums2 = add_weighted(sums2, lines, column + 2u * TILE, thread);
        }
        if (SUMS > 3u) {
            sums3 = add_weighted(sums3, lines, column + 3u * TILE, thread);
        }
    }

    if (PASS == FORWARD) {
        finish_softmax(start, first, running, thread);
    }

    let width = select(parameters.args[1].x, parameters.args[1].y, weighted >= VALUES);
    for (var block = 0u; block < SUMS; block++) {
        let own_column = column + block * TILE + thread % QUADS * 4u;
        for (var lane = 0u; lane < 4u && own_column < width; lane++) {
            let own = thread / QUADS * 4u + lane;
            var shares = vec4<f32>(1.0f);
            if (PASS == FORWARD) {
                shares = by_thread[own];
            }
            if (first + own < own_lines) {
                let at = pair_at(start, select(first + own, 0u, OWNS_KEYS), select(0u, first + own, OWNS_KEYS)).high.z;
                write_line(sums0, lane, at + own_column, width - own_column, shares.x, shares.y);
            }
        }

        sums0 = sums1;
        sums1 = sums2;
        sums2 = sums3;
    }
    report_loops();
}
