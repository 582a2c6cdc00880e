// SPDX-License-Identifier: AGPL-3.0-or-later
// few_rows.wgsl - the product of at most SUMS rows (slot 0) with a matrix (slot 1), which is read once, four terms at a time. The axis
// groups are rows, columns, terms and batches, as in product.wgsl. The terms are adjacent, and the rows are evenly spaced.
//
// LANES threads share a column, and their sums are added in order. So a row's result does not depend on the other rows.

const LANES = 16u; // threads that share one column of the matrix

var<workgroup> sums: array<f32, SUMS * WG>;

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }

    let counts = parameters.counts;
    let item = group * (WG / LANES) + thread / LANES;
    let lane = thread % LANES;
    let has_work = item / counts.y < counts.w;
    let at = walk(walk(parameters.first, 3u, item / counts.y), 1u, item % counts.y);

    var own: array<f32, SUMS>;
    for (var row = 0u; row < SUMS; row++) {
        own[row] = 0.0f;
    }
    for (var term = 4u * lane; term < select(0u, counts.z, has_work); term += 4u * LANES) {
        let w = load_four1(at.low.y + term);
        for (var row = 0u; row < SUMS; row++) {
            let x = load_four0(at.low.x + min(row, counts.x - 1u) * parameters.slowest[0].low.x + term);
            own[row] += fma(x.x, w.x, fma(x.y, w.y, fma(x.z, w.z, x.w * w.w)));
        }
    }

    for (var row = 0u; row < SUMS; row++) {
        sums[row * WG + thread] = own[row];
    }
    workgroupBarrier();

    if (has_work && lane < counts.x) {
        var total = 0.0f;
        for (var other = 0u; other < LANES; other++) {
            total += sums[lane * WG + thread - lane + other];
        }

        let to = stepped(at, parameters.slowest[0], lane);
        total *= the_scale();
        if (has_flag(FLAG_BIAS)) {
            total += load5(to.high.y);
        }
        emit(to.high.z, total);
    }
    report_loops();
}
