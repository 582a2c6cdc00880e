// SPDX-License-Identifier: AGPL-3.0-or-later
// rows.wgsl - softmax, cross entropy and norms, with one workgroup per row. Axis group 0 has the rows, and group 1 the columns. KIND is
// an ST_ROWS_* constant of accelerator.h, which lists the operands: inputs are slots 0 to 4, and outputs slots 6, 5 and 4. args[0].x is 1
// if norms subtract the mean.

const SOFTMAX = 0u;
const LOG_SOFTMAX = 1u;
const SOFTMAX_BACK = 2u;
const LOG_SOFTMAX_BACK = 3u;
const CROSS_ENTROPY = 4u;
const CROSS_ENTROPY_BACK = 5u;
const NORM = 6u;

const LEADERS = 4u + WG / 256u * 12u; // about the square root of WG

var<workgroup> by_thread: array<f32, WG>;
var<workgroup> by_leader: array<f32, LEADERS>;

fn fold(a: f32, b: f32, is_maximum: bool) -> f32 {
    return select(a + b, max(a, b), is_maximum);
}

// Gives all threads the sum or the maximum of their numbers. With two arrays, calls can follow each other without a third barrier.
fn across_threads(own: f32, thread: u32, is_maximum: bool) -> f32 {
    by_thread[thread] = own;
    workgroupBarrier();
    if (thread < LEADERS) {
        var some = own;
        for (var i = LEADERS; i < WG; i += LEADERS) {
            some = fold(some, by_thread[thread + i], is_maximum);
        }
        by_leader[thread] = some;
    }
    workgroupBarrier();
    var total = by_leader[0];
    for (var i = 1u; i < LEADERS; i++) {
        total = fold(total, by_leader[i], is_maximum);
    }
    return total;
}

fn column_of(row: Places, column: u32) -> Places {
    return stepped(row, parameters.slowest[1], column);
}

// The maximum of a row, and the sum of exp(x - maximum). A NaN reaches the sum, whatever max makes of it. The logarithm of the
// sum must never be added to the maximum: a large one would round it away.
fn exponential_sum(row: Places, thread: u32, columns: u32) -> vec2<f32> {
    var largest = -3.4028234e38f;
    for (var i = thread; i < columns; i += WG) {
        largest = max(largest, load0(column_of(row, i).low.x));
    }
    largest = across_threads(largest, thread, true);
    var sum = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        sum += fn_exp(load0(column_of(row, i).low.x) - largest);
    }
    return vec2<f32>(largest, across_threads(sum, thread, false));
}

fn softmax(row: Places, thread: u32, columns: u32) {
    let found = exponential_sum(row, thread, columns);
    let log_sum = fn_log(found.y);
    let share = over(1.0f, found.y);
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let shifted = minus(load0(at.low.x), found.x);
        if (KIND == LOG_SOFTMAX) {
            emit(at.high.z, shifted - log_sum);
        } else {
            emit(at.high.z, fn_exp(shifted) * share);
        }
    }
}

fn softmax_back(row: Places, thread: u32, columns: u32) {
    var sum = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        sum += load1(at.low.y) * select(1.0f, load0(at.low.x), KIND == SOFTMAX_BACK);
    }
    sum = across_threads(sum, thread, false);
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let y = load0(at.low.x);
        let dy = load1(at.low.y);
        emit(at.high.z, select(dy - fn_exp(y) * sum, y * (dy - sum), KIND == SOFTMAX_BACK));
    }
}

fn cross_entropy(row: Places, thread: u32, columns: u32) {
    let found = exponential_sum(row, thread, columns);
    if (thread != 0u) {
        return;
    }
    let label = load1(row.low.y);
    var loss = 0.0f;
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

// What norms work on: x / 8 - first / 8. accelerator.h explains why.
fn offset_free(at: Places, first: f32) -> f32 {
    return minus(opaque(0.125f * load0(at.low.x)), first);
}

fn first_of(row: Places) -> f32 {
    return opaque(select(0.0f, 0.125f * load0(row.low.x), parameters.args[0].x != 0u));
}

fn norm(row: Places, thread: u32, columns: u32) {
    let first = first_of(row);
    let share = over(1.0f, f32(columns));
    let root_of_epsilon = 0.125f * fn_sqrt(the_scale());
    var mean = 0.0f;
    var largest = root_of_epsilon;
    for (var i = thread; i < columns; i += WG) {
        let x = offset_free(column_of(row, i), first);
        mean += opaque(x * share);
        largest = max(largest, abs(x));
    }
    if (parameters.args[0].x != 0u) {
        mean = across_threads(mean, thread, false);
    } else {
        mean = 0.0f;
    }
    let unit = unit_scale(across_threads(largest, thread, true)); // keeps the squares in range
    var squares = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let deviation = opaque(minus(offset_free(column_of(row, i), first), mean) * unit);
        squares += deviation * deviation;
    }
    let min_deviation = opaque(root_of_epsilon * unit);
    let scale = over(unit, fn_sqrt(across_threads(squares, thread, false) * share + min_deviation * min_deviation));
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        emit(at.high.z, opaque(minus(offset_free(at, first), mean) * scale) * load1(at.low.y) + load2(at.low.z));
    }
    if (thread == 0u) {
        store5(row.high.y, mean);
        store4(row.high.x, scale);
    }
}

fn norm_back(row: Places, thread: u32, columns: u32) {
    let first = first_of(row);
    let share = over(1.0f, f32(columns));
    let mean = load2(row.low.z);
    let scale = load3(row.low.w);
    var shift = 0.0f;
    var stretch = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let slope = load4(at.high.x) * load1(at.low.y);
        shift += slope;
        stretch += slope * opaque(minus(offset_free(at, first), mean) * scale);
    }
    shift = select(0.0f, across_threads(shift, thread, false) * share, parameters.args[0].x != 0u);
    stretch = across_threads(stretch, thread, false) * share;
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let normal = opaque(minus(offset_free(at, first), mean) * scale);
        emit(at.high.z, opaque((load4(at.high.x) * load1(at.low.y) - shift - normal * stretch) * 0.125f) * scale);
    }
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }
    let row = walk(parameters.first, 0u, group);
    let columns = parameters.counts.y;
    if (KIND == SOFTMAX || KIND == LOG_SOFTMAX) {
        softmax(row, thread, columns);
    } else if (KIND == SOFTMAX_BACK || KIND == LOG_SOFTMAX_BACK) {
        softmax_back(row, thread, columns);
    } else if (KIND == CROSS_ENTROPY) {
        cross_entropy(row, thread, columns);
    } else if (KIND == CROSS_ENTROPY_BACK) {
        cross_entropy_back(row, thread, columns);
    } else if (KIND == NORM) {
        norm(row, thread, columns);
    } else {
        norm_back(row, thread, columns);
    }
    report_loops();
}
