// SPDX-License-Identifier: AGPL-3.0-or-later
// gated_row.wgsl - the product of one row (slot 0) with a matrix (slot 1), times SiLU of its product with a second one (slot 2). Axis group
// 0 has the results, and group 1 the terms, which are adjacent. LANES threads share a result, and their sums are added in order.

const LANES = 16u;

var<workgroup> sums: array<f32, WG>;
var<workgroup> gate_sums: array<f32, WG>;

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }
    let result = group * (WG / LANES) + thread / LANES;
    let lane = thread % LANES;
    let at = walk(parameters.first, 0u, result);
    let end = select(0u, parameters.counts.y, result < parameters.counts.x);
    var own = vec4<f32>(0.0f);
    var own_gate = vec4<f32>(0.0f);
    for (var term = 4u * lane; term < end; term += 4u * LANES) {
        let x = load_four0(at.low.x + term);
        own = fma(x, load_four1(at.low.y + term), own);
        own_gate = fma(x, load_four2(at.low.z + term), own_gate);
    }
    sums[thread] = (own.x + own.y) + (own.z + own.w);
    gate_sums[thread] = (own_gate.x + own_gate.y) + (own_gate.z + own_gate.w);
    workgroupBarrier();

    if (lane == 0u && result < parameters.counts.x) {
        var total = 0.0f;
        var gate = 0.0f;
        for (var other = thread; other < thread + LANES; other++) {
            total += sums[other];
            gate += gate_sums[other];
        }
        store6(at.high.z, over(gate, 1.0f + fn_exp(-gate)) * total);
    }
    report_loops();
}
