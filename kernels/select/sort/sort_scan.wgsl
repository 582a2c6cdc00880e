// SPDX-License-Identifier: AGPL-3.0-or-later
// sort_scan.wgsl - replaces the counts of a row's pieces by their exclusive prefix sums, and writes the totals (wide_sort.wgsl).
//
// A row has 16 workgroups, each with 16 bins; part.piece says which. A workgroup divides the pieces into 16 runs, and has a slot for
// each run and bin.

var<workgroup> run_sums: array<u32, 256>;

// Returns the range [x, y) of pieces that run_sums[slot] covers. The pieces are divided into 16 runs, and slot / 16 is the run's number.
fn run_of(slot: u32) -> vec2<u32> {
    let size = (numbers.all_pieces + 15u) / 16u;
    return vec2(slot / 16u * size, min((slot / 16u + 1u) * size, numbers.all_pieces));
}

fn serve(part: Part, thread: u32) {
    for (var slot = thread; slot < 256u; slot += WG) {
        let bin = part.piece * 16u + slot % 16u;
        let run = run_of(slot);
        var sum = 0u;
        for (var piece = run.x; piece < run.y; piece++) {
            sum += count_load(counts_at(part, piece) + bin);
        }
        run_sums[slot] = sum;
    }
    workgroupBarrier();
    for (var slot = thread; slot < 256u; slot += WG) {
        let bin = part.piece * 16u + slot % 16u;
        let run = run_of(slot);
        var before = 0u;
        for (var earlier = slot % 16u; earlier < slot; earlier += 16u) {
            before += run_sums[earlier];
        }
        for (var piece = run.x; piece < run.y; piece++) {
            let count = count_load(counts_at(part, piece) + bin);
            count_store(counts_at(part, piece) + bin, before);
            before += count;
        }
        if (slot / 16u == 15u) {
            count_store(counts_at(part, numbers.all_pieces) + bin, before);
        }
    }
}
