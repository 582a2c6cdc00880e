// SPDX-License-Identifier: AGPL-3.0-or-later
// scan_memory.wgsl - a prefix sum and a transposition of bits, through workgroup memory. All threads must call them.

const BLOCKS = (WG + 63u) / 64u; // of 64 threads

var<workgroup> thread_words: array<atomic<u32>, WG>;
var<workgroup> group_sums: array<atomic<u32>, 9u * BLOCKS>; // the sums of each 8 threads, followed by those of each 64

// Returns the sum of `value` over the threads before this one. `threads` is WG or a power of two, and threads from there on pass 0, and get
// any result. A barrier must follow before either function is called again.
fn sum_before(value: u32, thread: u32, threads: u32) -> u32 {
    atomicStore(&thread_words[thread], value);
    if (thread < 9u * BLOCKS) {
        atomicStore(&group_sums[thread], 0u);
    }
    workgroupBarrier();
    if (value != 0u) {
        atomicAdd(&group_sums[thread / 8u], value);
        atomicAdd(&group_sums[8u * BLOCKS + thread / 64u], value);
    }
    workgroupBarrier();

    var sum = 0u;
    if (thread >= threads) {
        return sum;
    }
    @each 7 sum += select(0u, atomicLoad(&thread_words[(thread & ~7u) + $u]), $u < thread % 8u);
    @each 7 sum += select(0u, atomicLoad(&group_sums[thread / 64u * 8u + $u]), $u < thread / 8u % 8u);
    for (var block = 0u; block < thread / 64u; block++) {
        sum += atomicLoad(&group_sums[8u * BLOCKS + block]);
    }
    return sum;
}

// Transposes the RUN x RUN bits of a run of threads: bit i of thread j's result is bit j of thread i's mask.
fn transposed(mask: u32, thread: u32) -> u32 {
    atomicStore(&thread_words[thread], mask);
    workgroupBarrier();
    var bits = 0u;
    @each bits |= ((atomicLoad(&thread_words[thread / RUN * RUN + $u]) >> (thread % RUN)) & 1u) << $u;
    workgroupBarrier();
    return bits;
}
