// SPDX-License-Identifier: AGPL-3.0-or-later
// scan_lanes.wgsl - the functions of scan_memory.wgsl, for subgroups of LANES adjacent threads.

var<workgroup> subgroup_sums: array<u32, WG / LANES>;

fn sum_before(value: u32, thread: u32, threads: u32) -> u32 {
    let lane = thread % LANES;
    let takes_part = threads == WG || thread < max(threads, LANES);
    var sum = 0u;
    if (takes_part) {
        sum = subgroupInclusiveAdd(value);
    }
    if (threads <= LANES) {
        return sum - value;
    }
    if (lane == LANES - 1u) {
        subgroup_sums[thread / LANES] = sum;
    }
    workgroupBarrier();
    if (takes_part) {
        sum += subgroupAdd(select(0u, subgroup_sums[min(lane, WG / LANES - 1u)], lane < thread / LANES));
    }
    return sum - value;
}

// A step swaps the blocks of `distance` bits that are off the diagonal. `lower` has the lower block of each pair.
fn swapped_blocks(mask: u32, distance: u32, lower: u32, thread: u32) -> u32 {
    if (distance >= RUN) {
        return mask;
    }
    let other = subgroupShuffleXor(mask, distance);
    if ((thread & distance) == 0u) {
        return (mask & lower) | ((other << distance) & ~lower);
    }
    return (mask & ~lower) | ((other >> distance) & lower);
}

fn transposed(mask: u32, thread: u32) -> u32 {
    var bits = mask;
    @each 5 bits = swapped_blocks(bits, 1u << $u, 0xffffffffu / ((1u << (1u << $u)) + 1u), thread);
    return bits;
}
