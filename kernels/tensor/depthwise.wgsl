// SPDX-License-Identifier: AGPL-3.0-or-later
// depthwise.wgsl - a convolution in which each result reads one plane, or with KIND = 1 its transpose, with one thread per result. The
// padding is skipped, not stored. Axis group 0 has the planes. Slot 0 is the source, slot 1 the weights, and slot 2 the bias.
//
// args[0]: the height and width of the result, and of the source. args[1]: those of a window, the stride and the padding. args[2]: the
// strides of the source's rows and columns, and of a window's. The result's planes are contiguous.

// Along one axis, the filter taps whose inputs are inside the source, not in the padding. There are `count`, starting with tap `first`,
// which reads position `source`.
struct Taps {
    first: u32,
    count: u32,
    source: u32,
}

// Returns the valid taps of output position `result`, for a filter of `window` taps and a source of `size` positions. In a convolution, tap
// t reads position result * stride + t - padding. In the transpose, it reads (result + padding - t) / stride, if that is an integer.
fn taps_of(result: u32, window: u32, size: u32) -> Taps {
    let stride = parameters.args[1].z;
    let padding = parameters.args[1].w;
    if (KIND == 0u) {
        let start = result * stride;
        let first = padding - min(padding, start);
        let end = min(window, size + padding - min(size + padding, start));
        return Taps(first, end - min(first, end), start + first - padding);
    }
    let source = min((result + padding) / stride, size - 1u);
    let first = result + padding - source * stride;
    return Taps(first, min(source + 1u, (window - min(first, window) + stride - 1u) / stride), source);
}

fn run(group: u32, thread: u32) {
    let position = group * WG + thread;
    if (position >= parameters.count) {
        return;
    }
    let sizes = parameters.args[0];
    let strides = parameters.args[2];
    let pixel = position % (sizes.x * sizes.y);
    let at = walk(parameters.first, 0u, position / (sizes.x * sizes.y));
    let rows = taps_of(pixel / sizes.y, parameters.args[1].x, sizes.z);
    let columns = taps_of(pixel % sizes.y, parameters.args[1].y, sizes.w);
    let tap_step = select(1u, parameters.args[1].z, KIND == 1u);
    let source_step = select(1u, 0xffffffffu, KIND == 1u);
    var sum = load2(at.low.z);
    for (var i = 0u; i < rows.count; i++) {
        let source = at.low.x + (rows.source + i * source_step) * strides.x + columns.source * strides.y;
        let weights = at.low.y + (rows.first + i * tap_step) * strides.z + columns.first * strides.w;
        for (var j = 0u; j < columns.count; j++) {
            sum = fma(load0(source + j * source_step * strides.y), load1(weights + j * tap_step * strides.w), sum);
        }
    }
    emit(at.high.z + pixel, sum);
    report_loops();
}
