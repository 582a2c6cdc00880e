// SPDX-License-Identifier: AGPL-3.0-or-later
// rows.wgsl - softmax, cross entropy and norms, with one workgroup per row. Axis group 0 has the rows, and group 1 the columns. OPERATION
// is an ST_ROWS_* constant of accelerator.h, which lists the operands: inputs are slots 0 to 4, and outputs slots 6, 5 and 4. For norms,
// args[0].x is 1 if they subtract the mean, z is 1 / columns, and w sqrt(epsilon) / 8.
//
// Softmax and cross entropy cut a long row into args[0].y pieces of STEP columns. A first dispatch writes each piece's maximum and sum of
// exponentials to slot 6. Each workgroup of the second one joins those of its row, from slot 2.

const OPERATION = KIND & 7u;
const WRITES_PARTIALS = (KIND & 8u) != 0u;
const READS_PARTIALS = (KIND & 16u) != 0u;

const SOFTMAX = 0u;
const LOG_SOFTMAX = 1u;
const SOFTMAX_BACK = 2u;
const LOG_SOFTMAX_BACK = 3u;
const CROSS_ENTROPY = 4u;
const CROSS_ENTROPY_BACK = 5u;
const NORM = 6u;

const LEAST_FINITE = -3.4028234e38f;
// The number of threads in the second stage of across_threads(): about sqrt(WG). NORM has at most 8, as 16 would take it over 64 registers.
const LEADERS = 4u + min(WG / 64u, 1u) * 4u + WG / 256u * select(8u, 0u, OPERATION == NORM);

// Staging arrays for across_threads(), which hold the bits of floats. They are atomic only because Metal may move a plain load across a
// barrier (docs/internals/gpu-kernels.md).
var<workgroup> by_thread: array<atomic<u32>, WG>;
var<workgroup> by_leader: array<atomic<u32>, LEADERS>;

fn fold(a: f32, b: f32, is_maximum: bool) -> f32 {
    return select(a + b, max(a, b), is_maximum);
}

// Workgroup-wide reduction: returns to every thread the sum of `own` over all threads, or with `is_maximum` the maximum. Its two stages use
// separate arrays, so back-to-back calls need no third barrier.
fn across_threads(own: f32, thread: u32, is_maximum: bool) -> f32 {
    atomicStore(&by_thread[thread], bits_of(own));
    workgroupBarrier();

    if (thread < LEADERS) {
        var some = own;
        for (var i = LEADERS; i < WG; i += LEADERS) {
            some = fold(some, of_bits(atomicLoad(&by_thread[thread + i])), is_maximum);
        }
        atomicStore(&by_leader[thread], bits_of(some));
    }
    workgroupBarrier();

    var total = of_bits(atomicLoad(&by_leader[0]));
    for (var i = 1u; i < LEADERS; i++) {
        total = fold(total, of_bits(atomicLoad(&by_leader[i])), is_maximum);
    }
    return total;
}

fn column_of(row: Places, column: u32) -> Places {
    return stepped(row, parameters.slowest[1], column);
}

// The columns that a workgroup has in registers at once: SUMS per thread, in `held`, whose loads can be in flight together. A row of up to
// STEP columns is loaded only once for all passes. Positions past the row's end repeat its last element.
const STEP = SUMS * WG;

var<private> held: array<f32, SUMS>;

fn hold(row: Places, from_column: u32, columns: u32, is_first_pass: bool) {
    if (is_first_pass || columns > STEP) {
        for (var j = 0u; j < SUMS; j++) {
            held[j] = load0(column_of(row, min(from_column + j * WG, columns - 1u)).low.x);
        }
    }
}

// Writes the elements in `held` to the output (slot 6), or with FLAG_ADD adds them to it.
fn release(row: Places, from_column: u32, columns: u32) {
    if (has_flag(FLAG_ADD)) {
        for (var j = 0u; j < SUMS; j++) {
            held[j] += load6(column_of(row, min(from_column + j * WG, columns - 1u)).high.z);
        }
    }
    for (var j = 0u; j < SUMS; j++) {
        if (from_column + j * WG < columns) {
            store6(column_of(row, from_column + j * WG).high.z, held[j]);
        }
    }
}

// Returns the row's maximum (x) and the sum of exp(element - maximum) (y). A NaN always propagates to the sum, even if max() drops it. For
// SOFTMAX, a row of up to STEP columns leaves its exponentials in `held`.
// Callers must not add log(sum) to the maximum, because a large maximum would round it away.
fn exponential_sum(row: Places, thread: u32, columns: u32) -> vec2<f32> {
    var largest = LEAST_FINITE;
    for (var i = thread; i < columns; i += STEP) {
        hold(row, i, columns, true);
        for (var j = 0u; j < SUMS; j++) {
            largest = max(largest, held[j]);
        }
    }
    largest = across_threads(largest, thread, true);

    var sum = 0.0f;
    for (var i = thread; i < columns; i += STEP) {
        hold(row, i, columns, false);
        for (var j = 0u; j < SUMS; j++) {
            let weight = fn_exp(held[j] - largest);
            sum += select(0.0f, weight, i + j * WG < columns);
            held[j] = select(held[j], weight, OPERATION == SOFTMAX);
        }
    }
    return vec2<f32>(largest, across_threads(sum, thread, false));
}

// Like exponential_sum(), but combines the maxima and sums that write_partials() stored for the row's pieces.
fn join_partials(row: Places, thread: u32) -> vec2<f32> {
    let pieces = parameters.args[0].y;
    var largest = LEAST_FINITE;
    for (var piece = thread; piece < pieces; piece += WG) {
        largest = max(largest, load2(row.low.z + 2u * piece));
    }
    largest = across_threads(largest, thread, true);

    var sum = 0.0f;
    for (var piece = thread; piece < pieces; piece += WG) {
        sum += load2(row.low.z + 2u * piece + 1u) * fn_exp(load2(row.low.z + 2u * piece) - largest);
    }
    return vec2<f32>(largest, across_threads(sum, thread, false));
}

fn maximum_and_sum(row: Places, thread: u32, columns: u32) -> vec2<f32> {
    if (READS_PARTIALS) {
        return join_partials(row, thread);
    }
    return exponential_sum(row, thread, columns);
}

fn write_partials(row: Places, piece: u32, thread: u32, columns: u32) {
    let found = exponential_sum(row, thread, columns);
    if (thread == 0u) {
        store6(row.high.z + 2u * piece, found.x);
        store6(row.high.z + 2u * piece + 1u, found.y);
    }
}

fn softmax(row: Places, thread: u32, columns: u32) {
    if (READS_PARTIALS) {
        hold(row, thread, columns, true); // the piece arrives while the partials are joined
    }
    let found = maximum_and_sum(row, thread, columns);
    let log_sum = fn_log(found.y);
    let share = over(1.0f, found.y);

    for (var i = thread; i < columns; i += STEP) {
        hold(row, i, columns, false);
        // Unless exponential_sum() left the exponentials in `held`, compute them now.
        if (OPERATION == SOFTMAX && (READS_PARTIALS || columns > STEP)) {
            for (var j = 0u; j < SUMS; j++) {
                held[j] = fn_exp(minus(held[j], found.x));
            }
        }
        for (var j = 0u; j < SUMS; j++) {
            held[j] = select(minus(held[j], found.x) - log_sum, held[j] * share, OPERATION == SOFTMAX);
        }
        release(row, i, columns);
    }
}

fn softmax_back(row: Places, thread: u32, columns: u32) {
    var sum = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        sum += load1(at.low.y) * select(1.0f, load0(at.low.x), OPERATION == SOFTMAX_BACK);
    }
    sum = across_threads(sum, thread, false);

    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let y = load0(at.low.x);
        let dy = load1(at.low.y);
        emit(at.high.z, select(dy - fn_exp(y) * sum, y * (dy - sum), OPERATION == SOFTMAX_BACK));
    }
}

fn cross_entropy(row: Places, thread: u32, columns: u32) {
    let found = maximum_and_sum(row, thread, columns);
    if (thread != 0u) {
        return;
    }

    let label = load1(row.low.y);
    var loss = 0.0f;
    // A negative label is ignored, and has a loss of 0.
    if (label >= f32(columns)) {
        report_out_of_range();
    } else if (label >= 0.0f) {
        loss = fn_log(found.y) - minus(load0(column_of(row, u32(label)).low.x), found.x);
    }

    emit(row.high.z, loss);
    store5(row.high.y, found.x);
    store4(row.high.x, fn_log(found.y));
}

fn cross_entropy_back(row: Places, thread: u32, columns: u32) {
    let label = load1(row.low.y);
    let largest = load2(row.low.z);
    let log_sum = load4(row.high.x);
    let factor = load3(row.low.w) * the_scale();

    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let slope = fn_exp(minus(load0(at.low.x), largest) - log_sum) - truth(f32(i) == label);
        emit(at.high.z, select(0.0f, slope * factor, label >= 0.0f && label < f32(columns)));
    }
}

// Returns x / 8 - `first`, where `first` is from first_of(): the row's first element / 8, or 0 for an RMS norm. The subtraction removes a
// large common offset exactly, and dividing by 8 keeps differences finite (see accelerator.h).
fn offset_free(x: f32, first: f32) -> f32 {
    return minus(opaque(0.125f * x), first);
}

fn first_of(row: Places) -> f32 {
    return opaque(select(0.0f, 0.125f * load0(row.low.x), parameters.args[0].x != 0u));
}

// Loads the next STEP columns into `held`, as offset_free(x, first) - mean. For a row of up to STEP columns, it does nothing, because
// `held` has these values already.
fn hold_deviations(row: Places, from_column: u32, columns: u32, first: f32, mean: f32) {
    hold(row, from_column, columns, false);
    for (var j = 0u; j < SUMS && columns > STEP; j++) {
        held[j] = minus(offset_free(held[j], first), mean);
    }
}

fn norm(row: Places, thread: u32, columns: u32) {
    let first = first_of(row);
    let share = of_bits(parameters.args[0].z);
    let root_of_epsilon = of_bits(parameters.args[0].w);

    // First pass: the mean and the largest magnitude.
    var mean = 0.0f;
    var largest = root_of_epsilon;
    for (var i = thread; i < columns; i += STEP) {
        hold(row, i, columns, true);
        for (var j = 0u; j < SUMS; j++) {
            held[j] = offset_free(held[j], first);
            mean += select(0.0f, opaque(held[j] * share), i + j * WG < columns);
            largest = max(largest, abs(held[j]));
        }
    }

    if (parameters.args[0].x != 0u) {
        mean = across_threads(mean, thread, false);
        for (var j = 0u; j < SUMS && thread < columns; j++) {
            held[j] = minus(held[j], mean);
        }
    } else {
        mean = 0.0f;
    }

    // Second pass: the sum of squared deviations.
    let unit = unit_scale(across_threads(largest, thread, true)); // keeps the squares in range
    var squares = 0.0f;
    for (var i = thread; i < columns; i += STEP) {
        hold_deviations(row, i, columns, first, mean);
        for (var j = 0u; j < SUMS; j++) {
            let deviation = opaque(held[j] * unit);
            squares += select(0.0f, deviation * deviation, i + j * WG < columns);
        }
    }

    // Third pass: normalize, and apply the weights and the bias.
    let min_deviation = opaque(root_of_epsilon * unit);
    let scale = over(unit, fn_sqrt(across_threads(squares, thread, false) * share + min_deviation * min_deviation));
    for (var i = thread; i < columns; i += STEP) {
        hold_deviations(row, i, columns, first, mean);
        for (var j = 0u; j < SUMS; j++) {
            let at = column_of(row, min(i + j * WG, columns - 1u));
            held[j] = opaque(held[j] * scale) * load1(at.low.y) + load2(at.low.z);
        }
        release(row, i, columns);
    }

    // Save the statistics for the backward pass.
    if (thread == 0u) {
        store5(row.high.y, mean);
        store4(row.high.x, scale);
    }
}

fn norm_back(row: Places, thread: u32, columns: u32) {
    let first = first_of(row);
    let share = of_bits(parameters.args[0].z);
    let mean = load2(row.low.z);
    let scale = load3(row.low.w);

    var shift = 0.0f;
    var stretch = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let slope = load4(at.high.x) * load1(at.low.y);
        shift += slope;
        stretch += slope * opaque(minus(offset_free(load0(at.low.x), first), mean) * scale);
    }
    shift = select(0.0f, across_threads(shift, thread, false) * share, parameters.args[0].x != 0u);
    stretch = across_threads(stretch, thread, false) * share;

    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let normal = opaque(minus(offset_free(load0(at.low.x), first), mean) * scale);
        emit(at.high.z, opaque((load4(at.high.x) * load1(at.low.y) - shift - normal * stretch) * 0.125f) * scale);
    }
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }

    // Long rows get one workgroup per piece. The second dispatch of cross entropy is the exception: it writes only one loss per row.
    let has_piece = WRITES_PARTIALS || (READS_PARTIALS && OPERATION != CROSS_ENTROPY);
    let pieces = select(1u, parameters.args[0].y, has_piece);
    let piece = group % pieces;
    let row = column_of(walk(parameters.first, 0u, group / pieces), piece * STEP);
    let columns = select(parameters.counts.y, min(parameters.counts.y - piece * STEP, STEP), has_piece);

    if (WRITES_PARTIALS) {
        write_partials(row, piece, thread, columns);
    } else if (OPERATION == SOFTMAX || OPERATION == LOG_SOFTMAX) {
        softmax(row, thread, columns);
    } else if (OPERATION == SOFTMAX_BACK || OPERATION == LOG_SOFTMAX_BACK) {
        softmax_back(row, thread, columns);
    } else if (OPERATION == CROSS_ENTROPY) {
        cross_entropy(row, thread, columns);
    } else if (OPERATION == CROSS_ENTROPY_BACK) {
        cross_entropy_back(row, thread, columns);
    } else if (OPERATION == NORM) {
        norm(row, thread, columns);
    } else {
        norm_back(row, thread, columns);
    }
    report_loops();
}
