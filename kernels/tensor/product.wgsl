// SPDX-License-Identifier: AGPL-3.0-or-later
// product.wgsl - matrix products with register tiling. The axis groups are 0: rows, 1: columns, 2: terms, 3: batches. Slots 0 and 1 are the
// factors, and slot 5 is the bias.
//
// A workgroup computes a tile of TILE x TILE results. It stages DEPTH terms of the tile's rows and columns in workgroup memory, from which
// each thread updates SUMS x SUMS sums in registers, as blocks of 4 x 4. Every sum adds its terms in order with fma, so all tiles give the
// same bits. The offsets of rows and columns are tabulated, and with KIND = 1 those of the terms too. So each group may have several axes,
// as the windows of a convolution do.
//
// args[0]: the first term, the end of the terms, terms per piece, pieces. args[1]: 1 if adjacent threads should read adjacent terms of
// the first factor, the same for the second, and the distance between the results of two pieces.

const SIDE = 8u + WG / 256u * 8u; // threads along each side
const TILE = SIDE * SUMS;
const QUADS = TILE / 4u;
const PITCH = QUADS + 1u; // the padding avoids bank conflicts
const ITEMS = (DEPTH * QUADS + WG - 1u) / WG; // of a thread, in each step
const FETCHES_AHEAD = SUMS == 4u || ITEMS == 1u; // otherwise, registers are too scarce
const HAS_NESTED_TERMS = KIND == 1u;

// In each of these arrays, the first half is for the tile's rows, and the second for its columns. A vec4 covers four rows or columns.
var<workgroup> staged: array<vec4<f32>, 2u * DEPTH * PITCH>;
var<workgroup> factor_offsets: array<vec4<u32>, 2u * QUADS>;
var<workgroup> result_offsets: array<vec4<u32>, 2u * QUADS>;
var<workgroup> bias_offsets: array<vec4<u32>, 2u * QUADS>;
var<workgroup> term_offsets: array<u32, 2u * DEPTH>;

// The operands that this thread has loaded for the next step. With FETCHES_AHEAD, these loads overlap with the current step's arithmetic.
var<private> ahead: array<vec4<f32>, 2u * ITEMS>;

fn origin() -> Places {
    return Places(vec4<u32>(0u), vec4<u32>(0u));
}

// Fills element `entry` of the three offset tables for four rows (side 0) or columns (side 1), from number `first` on. Those past the
// matrix's edge are clamped to the last one, so that loads stay in bounds. Their results are never written.
fn tabulate_lines(entry: u32, side: u32, first: u32, start: Places) {
    let last = parameters.counts[side] - 1u;
    let p = walk(start, side, min(first, last));
    let q = walk(start, side, min(first + 1u, last));
    let r = walk(start, side, min(first + 2u, last));
    let s = walk(start, side, min(first + 3u, last));
    factor_offsets[entry] = vec4<u32>(p.low[side], q.low[side], r.low[side], s.low[side]);
    result_offsets[entry] = vec4<u32>(p.high.z, q.high.z, r.high.z, s.high.z);
    bias_offsets[entry] = vec4<u32>(p.high.y, q.high.y, r.high.y, s.high.y);
}

fn tabulate_terms(thread: u32, first: u32) {
    if (HAS_NESTED_TERMS && thread < DEPTH) {
        let at = walk(origin(), 2u, first + thread);
        term_offsets[thread] = at.low.x;
        term_offsets[DEPTH + thread] = at.low.y;
    }
}

// A step loads DEPTH x QUADS items from each factor. An item holds one term for four rows (`side` 0) or columns (`side` 1). Returns the
// term (x) and the group of four (y) of item number `item`. args[1] chooses which of the two varies faster, so that loads are coalesced.
fn place_of(side: u32, item: u32) -> vec2<u32> {
    let along_terms = parameters.args[1][side] != 0u;
    return vec2<u32>(select(item / QUADS, item % DEPTH, along_terms), select(item % QUADS, item / DEPTH, along_terms));
}

fn staged_at(side: u32, item: u32) -> u32 {
    let place = place_of(side, item);
    return (side * DEPTH + place.x) * PITCH + place.y;
}

fn fetch(side: u32, item: u32, first: u32, end: u32) -> vec4<f32> {
    let term = place_of(side, item).x;
    let quad = place_of(side, item).y;
    var four = vec4<f32>(0.0f);
    if (first + term < end) {
        var shift = (first + term) * parameters.slowest[2].low[side];
        if (HAS_NESTED_TERMS) {
            shift = term_offsets[side * DEPTH + term];
        }

        let at = factor_offsets[side * QUADS + quad] + vec4<u32>(shift);
        if (side == 0u) {
            four = vec4<f32>(load0(at.x), load0(at.y), load0(at.z), load0(at.w));
        } else {
            four = vec4<f32>(load1(at.x), load1(at.y), load1(at.z), load1(at.w));
        }
    }
    return four;
}

fn has_items(thread: u32) -> bool {
    return DEPTH * QUADS >= WG || thread < DEPTH * QUADS;
}

// Loads this thread's items of both factors into `ahead`, for the DEPTH terms from `first` on. Terms from `end` on are 0.
fn fetch_step(thread: u32, first: u32, end: u32) {
    for (var item = 0u; item < ITEMS && has_items(thread); item++) {
        ahead[item] = fetch(0u, item * WG + thread, first, end);
        ahead[ITEMS + item] = fetch(1u, item * WG + thread, first, end);
    }
}

fn stage(thread: u32) {
    for (var item = 0u; item < ITEMS && has_items(thread); item++) {
        staged[staged_at(0u, item * WG + thread)] = ahead[item];
        staged[staged_at(1u, item * WG + thread)] = ahead[ITEMS + item];
    }
}

fn write_one(sum: f32, at: u32, bias_at: u32) {
    var value = sum * the_scale();
    if (has_flag(FLAG_BIAS)) {
        value = fma(sum, the_scale(), load5(bias_at));
    }
    emit(at, value);
}

fn write_row(sums: vec4<f32>, columns: u32, at: vec4<u32>, bias_at: vec4<u32>) {
    write_one(sums.x, at.x, bias_at.x);
    if (columns > 1u) {
        write_one(sums.y, at.y, bias_at.y);
    }
    if (columns > 2u) {
        write_one(sums.z, at.z, bias_at.z);
    }
    if (columns > 3u) {
        write_one(sums.w, at.w, bias_at.w);
    }
}

// Writes a 4 x 4 block of results, which is block number `down` from the top of the tile and `across` from its left. Results outside the
// matrix are skipped: `size` is the number of rows (x) and columns (y) from the tile's corner to the matrix's edges.
fn write_block(sums: Block, down: u32, across: u32, size: vec2<u32>) {
    if (4u * across >= size.y) {
        return;
    }

    let rows = result_offsets[down];
    let bias_rows = bias_offsets[down];
    let columns = result_offsets[QUADS + across];
    let bias_columns = bias_offsets[QUADS + across];
    var rest = sums;
    for (var i = 0u; i < 4u && 4u * down + i < size.x; i++) {
        write_row(rest.row0, size.y - 4u * across, columns + vec4<u32>(rows[i]), bias_columns + vec4<u32>(bias_rows[i]));
        rest = Block(rest.row1, rest.row2, rest.row3, rest.row3);
    }
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }

    let args = parameters.args[0];
    let tiles_down = (parameters.counts.x + TILE - 1u) / TILE;
    let tiles_across = (parameters.counts.y + TILE - 1u) / TILE;
    let row = group / tiles_across % tiles_down * TILE;
    let column = group % tiles_across * TILE;
    let matrix = group / tiles_across / tiles_down;
    let piece = matrix % args.w;
    let begin = args.x + piece * args.z;
    let end = min(args.y, begin + args.z);

    // Build the offset tables. The offset of a result or bias is the sum of a row's and a column's entry, so only the rows' entries include
    // the offsets of the batch and the piece. Each factor's table includes that factor's own batch offset.
    if (thread < 2u * QUADS) {
        let side = thread / QUADS;
        var start = walk(parameters.first, 3u, matrix / args.w);
        start.high.z += piece * parameters.args[1].z;
        start.high = select(start.high, vec4<u32>(0u), side == 1u);
        tabulate_lines(thread, side, select(row, column, side == 1u) + thread % QUADS * 4u, start);
    }
    tabulate_terms(thread, begin);

    let down = thread / SIDE;
    let across = thread % SIDE;
    var upper_left: Block;
    var upper_right: Block;
    var lower_left: Block;
    var lower_right: Block;

    workgroupBarrier();
    if (FETCHES_AHEAD) {
        fetch_step(thread, begin, end);
    }

    for (var first = begin; first < end; first += DEPTH) {
        if (!FETCHES_AHEAD) {
            fetch_step(thread, first, end);
        }

        workgroupBarrier();
        stage(thread);
        tabulate_terms(thread, first + DEPTH);
        workgroupBarrier();
        if (FETCHES_AHEAD) {
            fetch_step(thread, first + DEPTH, end);
        }

        for (var term = 0u; term < DEPTH; term++) {
            let upper = staged[term * PITCH + down];
            let left = staged[(DEPTH + term) * PITCH + across];
            upper_left = accumulate(upper_left, upper, left);
            if (SUMS == 8u) {
                let lower = staged[term * PITCH + down + QUADS / 2u];
                let right = staged[(DEPTH + term) * PITCH + across + QUADS / 2u];
                upper_right = accumulate(upper_right, upper, right);
                lower_left = accumulate(lower_left, lower, left);
                lower_right = accumulate(lower_right, lower, right);
            }
        }
    }

    // Write the thread's blocks. Each is moved into upper_left in turn, which avoids both unrolling the loop and a dynamic register index.
    let size = vec2<u32>(parameters.counts.x - row, parameters.counts.y - column);
    for (var block = 0u; block < SUMS * SUMS / 16u; block++) {
        write_block(upper_left, down + block / 2u * SIDE, across + block % 2u * SIDE, size);
        upper_left = upper_right;
        upper_right = lower_left;
        lower_left = lower_right;
    }
    report_loops();
}
