// SPDX-License-Identifier: AGPL-3.0-or-later
// radix.h - radix.wgsl with the faster histograms of digits.h. It reads the row once per digit, until few keys match the edges. Those are
// saved in shared memory, and the remaining digits are counted from there. A row of 64-bit keys is usually read four times, not nine.

constexpr u32 MOST_KEPT = DIGITS > 2u ? 1024u : 1u; // keys

__shared__ Key kept[MOST_KEPT];
__shared__ u32 kept_count;

struct Radix : Digits {
    // Returns how many keys match an edge in all digits up to and including `digit`. `histogram` must still hold that digit's counts.
    __device__ __forceinline__ u32 agreeing(const Part &part, u32 digit, const Edges &edges, bool apart) {
        const u32 high = key_digit(edges.high.key, digit), low = key_digit(edges.low.key, digit);
        if (part.lo == 0u || (!apart && low == high)) return histogram[high];
        return histogram[high] + histogram[low + (apart ? 256u : 0u)];
    }

    __device__ __forceinline__ Edges find_edges(const Part &part) {
        Edges edges = {};
        u32 few = 0u; // keys that agree with the edges, once there is room for them
        bool is_kept = false;
#pragma unroll 1
        for (u32 digit = 0u; digit < DIGITS && !is_first_nan(edges.high); digit++) {
            const bool apart = edges_apart(part, edges, digit);
            if (is_kept) {
                const Leads leads = begin(part, digit, edges);
                for (u32 i = thread; i < few; i += WG) count(kept[i], leads);
                end();
            } else {
                if (thread == 0u) kept_count = 0u;
                count_part(part, digit, edges, [&](const Key &key) {
                    if (DIGITS > 2u && few != 0u) kept[atomicAdd(&kept_count, 1u)] = key;
                });
                is_kept = few != 0u;
            }
            edges = digits_narrow(part, digit, edges, thread);
            if (few == 0u && digit + 2u < DIGITS) {
                const u32 left = agreeing(part, digit, edges, apart);
                few = left <= MOST_KEPT ? left : 0u;
            }
        }
        return edges;
    }

    __device__ __forceinline__ void serve(Part part) {
        if (part.hi == part.lo || part.count == 0u) {
            output_filler(part, thread);
            return;
        }
        collect(part, find_edges(part), vec3<u32>(0u), thread);
        collected(part, thread);
    }
};

extern "C" __global__ void __launch_bounds__(WG, WG < 1024u ? 1024u / WG : 1u)
    st_main(const u32 *__restrict__ input, const __grid_constant__ Numbers numbers, const u32 *__restrict__ lists, u32 *values,
            u32 *indices, u32 *scratch, u32 *state) {
    Radix radix{{{input, numbers, lists, values, indices, scratch, state}, threadIdx.x}};
    const vec3<u32> group = {blockIdx.x, blockIdx.y, 0u};
    if (radix.part_is_idle(radix.group_number(group))) return;
    radix.serve(radix.part_of(group));
    radix.report_reads();
}
