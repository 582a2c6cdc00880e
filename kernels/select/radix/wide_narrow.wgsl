// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_narrow.wgsl - sums the histograms of one digit over a row's pieces, and extends the row's edges by that digit.

fn serve(part: Part, thread: u32) {
    if (part.hi == part.lo) {
        return;
    }
    let known = edges_load(part, numbers.digit, thread);
    for (var bin = thread; bin < bins_in_use(part, known); bin += WG) {
        var sum = 0u;
        for (var piece = 0u; piece < numbers.all_pieces; piece++) {
            sum += scratch[histograms_at(part, piece) + bin];
        }
        atomicStore(&histogram[bin], sum);
    }
    workgroupBarrier();
    let edges = digits_narrow(part, numbers.digit, known, thread);
    if (thread == 0u) {
        edges_store(part, edges);
    }
}
