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

// The maximum of the first columns, and the sum of exp(x - maximum). A NaN reaches the sum, whatever max makes of it.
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
    let visible = u32(clamp(load1(row.low.y), 0.0f, f32(columns)));
    let found = exponential_sum(row, thread, visible);
    let log_sum = fn_log(found.y);
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let shifted = load0(at.low.x) - found.x;
        if (KIND == LOG_SOFTMAX) {
            emit(at.high.z, shifted - log_sum);
        } else {
            emit(at.high.z, select(0.0f, fn_exp(shifted) / found.y, i < visible));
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
        atomicOr(&faults[0], FAULT_LABEL);
    } else if (label >= 0.0f) {
        loss = fn_log(found.y) - (load0(column_of(row, u32(label)).low.x) - found.x);
    }
    emit(row.high.z, loss);
    store5(row.high.y, found.x + fn_log(found.y));
}

fn cross_entropy_back(row: Places, thread: u32, columns: u32) {
    let label = load1(row.low.y);
    let log_sum = load2(row.low.z);
    let factor = load3(row.low.w) * the_scale();
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let slope = fn_exp(load0(at.low.x) - log_sum) - truth(f32(i) == label);
        emit(at.high.z, select(0.0f, slope * factor, label >= 0.0f && label < f32(columns)));
    }
}

fn norm(row: Places, thread: u32, columns: u32) {
    var mean = 0.0f;
    if (parameters.args[0].x != 0u) {
        for (var i = thread; i < columns; i += WG) {
            mean += load0(column_of(row, i).low.x);
        }
        mean = across_threads(mean, thread, false) / f32(columns);
    }
    var squares = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let deviation = load0(column_of(row, i).low.x) - mean;
        squares += deviation * deviation;
    }
    let factor = 1.0f / sqrt(across_threads(squares, thread, false) / f32(columns) + the_scale());
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        emit(at.high.z, (load0(at.low.x) - mean) * factor * load1(at.low.y) + load2(at.low.z));
    }
    if (thread == 0u) {
        store5(row.high.y, mean);
        store4(row.high.x, factor);
    }
}

fn norm_back(row: Places, thread: u32, columns: u32) {
    let mean = load2(row.low.z);
    let factor = load3(row.low.w);
    var shift = 0.0f;
    var stretch = 0.0f;
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        let slope = load4(at.high.x) * load1(at.low.y);
        shift += slope;
        stretch += slope * (load0(at.low.x) - mean) * factor;
    }
    shift = select(0.0f, across_threads(shift, thread, false) / f32(columns), parameters.args[0].x != 0u);
    stretch = across_threads(stretch, thread, false) / f32(columns);
    for (var i = thread; i < columns; i += WG) {
        let at = column_of(row, i);
        emit(at.high.z, (load4(at.high.x) * load1(at.low.y) - shift - (load0(at.low.x) - mean) * factor * stretch) * factor);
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
