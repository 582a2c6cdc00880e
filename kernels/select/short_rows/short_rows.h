// SPDX-License-Identifier: AGPL-3.0-or-later
// short_rows.h - a handwritten top-k kernel with one warp per short row. It is appended to the translated WGSL that the queue kernels
// share.
//
// The whole row is loaded once into the warp's registers, element i into lane i % LANES. The lanes sort their best keys, and the k-th of
// these is a bound that at least k elements meet. The elements within that bound, usually only a few more than k, are compacted into shared
// memory. There each finds its rank by counting the elements that precede it.

constexpr u32 HELD = UNROLL; // elements of a lane

struct ShortRow : Kernel {
    Key keys[HELD];

    __device__ __forceinline__ static u32 lanes_in(lanes_mask mask) { return sizeof(mask) == 8u ? __popcll(mask) : __popc(u32(mask)); }

    // Sorts the lanes' `best` keys with a bitonic network, and returns the wanted-th smallest, or the largest if wanted > LANES.
    __device__ __forceinline__ Key bound_of_lanes(Key best, u32 wanted) {
#pragma unroll
        for (u32 size = 2u; size <= LANES; size *= 2u) {
#pragma unroll
            for (u32 distance = size / 2u; distance > 0u; distance /= 2u) {
                const Key other = subgroupShuffleXor(best, distance);
                const bool first = ((lane & distance) == 0u) == ((lane & size) == 0u);
                best = select(best, other, key_before(other, best) == first);
            }
        }
        return subgroupShuffle(best, min(wanted, LANES) - 1u);
    }

    // Returns a mask of the lanes with a lower number than this one.
    __device__ __forceinline__ lanes_mask below() { return (lanes_mask(1) << lane) - 1u; }

    __device__ __forceinline__ void serve(const Part &part, Key *found_keys, u32 *found_indices) {
        const Key last = key_of_words(0xffffffffu, 0xffffffffu);
        Key best = last;
#pragma unroll
        for (u32 u = 0u; u < HELD; u++) {
            const u32 i = u * LANES + lane;
            keys[u] = select(last, item_key(item_at(part, i, part.count)), i < part.count);
            best = select(best, keys[u], key_before(keys[u], best));
        }
        const Key bound = bound_of_lanes(best, wanted);
        // Compact the candidates: all keys below the bound, and as many ties with the bound as are needed to reach `wanted`, lowest index
        // first.
        u32 before = 0u;
#pragma unroll
        for (u32 u = 0u; u < HELD; u++) before += lanes_in(__ballot_sync(ALL_LANES, key_before(keys[u], bound)));
        u32 missing = wanted - min(wanted, before), found = 0u;
#pragma unroll
        for (u32 u = 0u; u < HELD; u++) {
            const u32 i = u * LANES + lane;
            const lanes_mask equal = __ballot_sync(ALL_LANES, i < part.count && key_equal(keys[u], bound));
            const bool is_equal = (equal >> lane & 1u) != 0u && lanes_in(equal & below()) < missing;
            const bool enters = key_before(keys[u], bound) || is_equal;
            const lanes_mask entering = __ballot_sync(ALL_LANES, enters);
            if (enters) {
                found_keys[found + lanes_in(entering & below())] = keys[u];
                found_indices[found + lanes_in(entering & below())] = i;
            }
            missing -= min(missing, lanes_in(equal));
            found += lanes_in(entering);
        }
        __syncwarp();
        // Rank each candidate by counting those that precede it. They are stored in index order, so comparing slots breaks ties by index.
        u32 placed = 0u;
        for (u32 slot = lane; slot - lane < found; slot += LANES) {
            const bool is_there = slot < found;
            const Key key = found_keys[min(slot, found - 1u)];
            u32 rank = 0u;
            for (u32 other = 0u; other < found; other++) {
                const Key its = found_keys[other];
                rank += u32(key_before(its, key) || (key_equal(its, key) && other < slot));
            }
            const lanes_mask chosen = __ballot_sync(ALL_LANES, is_there && rank < wanted);
            const u32 place = flagged(FLAG_UNSORTED) ? placed + lanes_in(chosen & below()) : rank;
            if (is_there && rank < wanted) output_column(part, place, found_indices[slot]);
            placed += lanes_in(chosen);
        }
    }
};

extern "C" __global__ void __launch_bounds__(WG)
    st_main(const u32 *__restrict__ input, const __grid_constant__ Numbers numbers, const u32 *__restrict__ lists, u32 *values,
            u32 *indices, u32 *scratch, u32 *state) {
    __shared__ array<Key, WG * HELD> keys; // GCC would initialise a plain array of pairs when it is first reached
    __shared__ u32 places[WG * HELD];
    ShortRow row{{input, numbers, lists, values, indices, scratch, state}};
    const u32 warp = threadIdx.x / LANES, number = row.group_number({blockIdx.x, blockIdx.y, 0u}) * PARTS + warp;
    if (row.part_is_idle(number)) return;
    row.lane = threadIdx.x % LANES;
    const Part part = row.part_numbered(number);
    row.wanted = min(part.hi, part.count);
    if (row.wanted > 0u) row.serve(part, keys.at + warp * LANES * HELD, places + warp * LANES * HELD);
    for (u32 place = row.wanted + row.lane; place < numbers.width; place += LANES) row.output_nothing(part, place);
    row.report_reads();
}
