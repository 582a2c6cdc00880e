// SPDX-License-Identifier: AGPL-3.0-or-later
// held_edge.wgsl - radix selection in a row that a workgroup holds in its registers (held_keys.wgsl). It needs no sample, sort or scratch.
//
// Each level counts the keys of a range in a histogram, and goes on with the bin that has the wanted rank. Two levels usually suffice.
// Threads beyond the row's length have no keys.

const RESIDENT_THREADS = 1024u; // threads of this kernel that should fit on a multiprocessor
const RUN = UNROLL;

// A scanner is a thread that sums 16 bins.
const LOG_SCANNERS = min(31u - countLeadingZeros(WG), 7u);
const SCANNERS = 1u << LOG_SCANNERS;
const DIGIT_BITS = min(LOG_SCANNERS + 4u, BITS);
const BINS = 16u * SCANNERS;

var<workgroup> bins: array<atomic<u32>, 17u * SCANNERS>; // with room for spare bins, and later for the winners' columns
var<workgroup> found_bin: atomic<u32>;
var<workgroup> found_counts: atomic<u32>; // Edge.earlier in the low 16 bits, and Edge.later in the high ones

// The key of the wanted rank is in [low, low + span]. Of the other entries in this range, `earlier` rank before it, and `later` after it.
struct Edge {
    low: u32,
    span: u32,
    earlier: u32,
    later: u32,
}

var<private> has_keys: bool;
var<private> usual: u32;  // without MERGES_ATOMICS: a key that may be frequent,
var<private> copies: u32; // and how many of this thread's keys equal it
var<private> spare: u32;  // this thread's spare bin

fn copies_of(key: u32) -> u32 {
    var count = 0u;
    @each count += select(0u, 1u, keys[$] == key);
    return count;
}

fn load_row(part: Part, thread: u32) {
    let first = thread / RUN * RUN * UNROLL;
    has_keys = first < part.count;
    if (has_keys) {
        load_keys(part, first, thread);
    }
    // Most GPUs serialize the atomic additions to one address. So a thread guesses a frequent key, such as 0 after a ReLU, from three of
    // its keys, and adds all copies of that key at once.
    if (has_keys && !MERGES_ATOMICS) {
        usual = select(keys[UNROLL - 1u], keys[0], keys[0] == keys[UNROLL / 2u]);
        copies = copies_of(usual);
        spare = BINS + thread % 32u;
    }
}

// `distance` is from the start of the range. Keys beyond it are counted in a later bin, since a branch for each key takes SwiftShader
// minutes to compile. Unless the hardware merges additions, adjacent threads have different spare bins for them.
fn count_key(key: u32, distance: u32, beyond: u32, shift: u32) {
    if (MERGES_ATOMICS) {
        atomicAdd(&bins[min(distance, beyond) >> shift], 1u);
    } else {
        atomicAdd(&bins[select(min(distance >> shift, spare), spare, key == usual)], 1u);
    }
}

// Counts the keys from `low` on whose distance is less than `beyond`, or all keys if that is the greatest number.
fn count_keys(low: u32, beyond: u32, shift: u32) {
    @each count_key(keys[$], keys[$] - low, beyond, shift);
    if (!MERGES_ATOMICS) {
        atomicAdd(&bins[min(usual - low, beyond) >> shift], copies);
    }
}

// Finds the bin that contains the entry of rank `rank`, and sets the found_* variables.
fn find_bin(rank: u32, thread: u32) {
    var sum = 0u;
    if (thread < SCANNERS) {
        // The XOR makes adjacent threads visit their 16 bins in different orders, which avoids bank conflicts.
        let first = thread * 16u + thread / 2u % 16u;
        @each 8 sum += atomicLoad(&bins[first ^ $u]) + atomicLoad(&bins[first ^ ($u + 8u)]);
    }

    var rest = rank - sum_before(sum, thread, SCANNERS);
    if (rest < sum) {
        var bin = thread * 16u;
        var count = atomicLoad(&bins[bin]);
        while (rest >= count) {
            rest -= count;
            bin++;
            count = atomicLoad(&bins[bin]);
        }
        atomicStore(&found_bin, bin);
        atomicStore(&found_counts, rest | ((count - rest - 1u) << 16u));
    }
}

// Narrows the range until `rank` is its last entry, or with `is_alone` its only one, or until it is a single key.
fn find_edge(rank: u32, is_alone: bool, thread: u32) -> Edge {
    var edge = Edge(0u, 0xffffffffu, rank, 0u);
    var shift = 32u - DIGIT_BITS;
    loop {
        if (thread < SCANNERS) {
            @each 8 atomicStore(&bins[thread + $u * SCANNERS], 0u); atomicStore(&bins[thread + ($u + 8u) * SCANNERS], 0u);
            atomicStore(&bins[thread + BINS], 0u);
        }
        workgroupBarrier();

        if (has_keys && edge.span == 0xffffffffu) {
            count_keys(0u, 0xffffffffu, 32u - DIGIT_BITS);
        } else if (has_keys) {
            count_keys(edge.low, edge.span + 1u, shift);
        }
        workgroupBarrier();

        find_bin(edge.earlier, thread);
        let counts = workgroupUniformLoad(&found_counts);
        edge = Edge(edge.low + (workgroupUniformLoad(&found_bin) << shift), (1u << shift) - 1u, counts & 0xffffu, counts >> 16u);
        if (shift == BELOW_TOP || select(edge.later, counts, is_alone) == 0u) {
            break;
        }
        shift -= min(shift - BELOW_TOP, DIGIT_BITS);
    }
    return edge;
}

// Returns a bit for each of the columns from thread * UNROLL on, which is set if the column's key is in [low, low + span].
fn columns_within(low: u32, span: u32, thread: u32) -> u32 {
    var mask = 0u;
    if (has_keys && MERGES_ATOMICS) { // NVIDIA's compiler turns each branch into one predicated instruction
        @each if (keys[$] - low <= span) { mask |= 1u << $u; }
    } else if (has_keys) {
        @each mask |= select(0u, 1u << $u, keys[$] - low <= span);
    }
    return transposed(mask, thread);
}

// Clears the `count` lowest bits that are set.
fn without_first(mask: u32, count: u32) -> u32 {
    var rest = select(0u, mask, countOneBits(mask) > count);
    for (var i = 0u; i < count && rest != 0u; i++) {
        rest &= rest - 1u;
    }
    return rest;
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    if (!part_is_idle(group_number(group))) {
        serve(part_of(group), thread);
        report_held();
    }
}
