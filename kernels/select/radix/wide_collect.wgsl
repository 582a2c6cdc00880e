// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_collect.wgsl - a piece collects its items between the row's edges, and stores them after those of the earlier pieces.

var<workgroup> classes: array<atomic<u32>, 3>;
var<workgroup> contributes: atomic<u32>;

// Returns how many items of piece number `piece` are in each of the classes 1, 2 and 3 of class_of(), from its progress record.
fn classes_of(part: Part, edges: Edges, piece: u32) -> vec3<u32> {
    let at = progress_at(part, piece);
    let at_low = scratch[at + AT_LOW];
    if (part.lo > 0u && key_equal(edges.low.key, edges.high.key)) {
        return vec3(0u, at_low, 0u);
    }
    return vec3(scratch[at + BELOW_HIGH] - scratch[at + BELOW_LOW] - at_low, at_low, scratch[at + AT_HIGH]);
}

fn serve(part: Part, thread: u32) {
    if (part.hi > part.lo) {
        let edges = edges_load(part, DIGITS, thread);
        if (thread < 3u) {
            atomicStore(&classes[thread], 0u);
        }
        workgroupBarrier();
        for (var piece = thread; piece < part.piece; piece += WG) {
            let counts = classes_of(part, edges, piece);
            atomicAdd(&classes[0], counts.x);
            atomicAdd(&classes[1], counts.y);
            atomicAdd(&classes[2], counts.z);
        }
        workgroupBarrier();
        let before = vec3(atomicLoad(&classes[0]), atomicLoad(&classes[1]), atomicLoad(&classes[2]));
        if (thread == 0u) {
            atomicStore(&contributes, collected_of(part, edges, before + classes_of(part, edges, part.piece)) - collected_of(part, edges, before));
        }
        if (workgroupUniformLoad(&contributes) > 0u) {
            collect(part, edges, before, thread);
        }
    }
    collected(part, thread);
}
