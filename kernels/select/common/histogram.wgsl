// SPDX-License-Identifier: AGPL-3.0-or-later
// histogram.wgsl - two histograms of 256 bins in workgroup memory, and finding a rank in one.

var<workgroup> histogram: array<atomic<u32>, 512>;
var<workgroup> sums: array<u32, 32>;
var<workgroup> found: array<atomic<u32>, 3>; // atomic, as is all that workgroupUniformLoad reads (docs/internals/gpu-kernels.md)

// Searches the 256-bin histogram that starts at bin `first` for the element of rank `want`, counted from 1. Returns its bin (x), the total
// count of the earlier bins (y), and the count of that bin (z).
fn histogram_find(first: u32, want: u32, thread: u32) -> vec3<u32> {
    for (var part = thread; part < 16u; part += WG) {
        var sum = 0u;
        for (var i = 0u; i < 16u; i++) {
            sum += atomicLoad(&histogram[first + part * 16u + i]);
        }
        sums[part] = sum;
    }
    workgroupBarrier();
    for (var bin = thread; bin < 256u; bin += WG) {
        let here = atomicLoad(&histogram[first + bin]);
        if (here != 0u) {
            var before = 0u;
            for (var part = 0u; part < bin / 16u; part++) {
                before += sums[part];
            }
            for (var i = bin / 16u * 16u; i < bin; i++) {
                before += atomicLoad(&histogram[first + i]);
            }
            if (before < want && want - before <= here) {
                atomicStore(&found[0], bin);
                atomicStore(&found[1], before);
                atomicStore(&found[2], here);
            }
        }
    }
    let bin = workgroupUniformLoad(&found[0]);
    let before = workgroupUniformLoad(&found[1]);
    return vec3(bin, before, workgroupUniformLoad(&found[2]));
}
