// SPDX-License-Identifier: AGPL-3.0-or-later
// visits.wgsl - in which order the steps of a sweep are visited.

// Returns the step to process on visit number `visit`: steps are visited in bit-reversed order, such as 0 4 2 6 1 5 3 7. In a sorted row,
// sequential order could improve on the best entries at every step. In this order, only about log2(steps) steps do.
fn step_at(visit: u32, steps: u32) -> u32 {
    return (reverseBits(visit) >> 1u) >> (countLeadingZeros(steps - 1u) - 1u);
}

fn visits_of(steps: u32) -> u32 {
    return 1u << (32u - countLeadingZeros(steps - 1u));
}

// Returns the next visit after `visit`, skipping those whose bit-reversed step is out of range. After the last, returns visits_of(steps).
fn next_visit(visit: u32, steps: u32) -> u32 {
    var next = visit + 1u;
    while (next < visits_of(steps) && step_at(next, steps) >= steps) {
        next++;
    }
    return next;
}
