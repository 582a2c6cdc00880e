// SPDX-License-Identifier: AGPL-3.0-or-later
// exchange_lanes.wgsl - the FFT's data exchange between the threads of a subgroup, by shuffles.

const TEAM_LEVELS = LANE_LEVELS; // 2^TEAM_LEVELS threads exchange among each other
const SUBGROUPS = WG / LANES;

var<workgroup> slots: atomic<u32>;
var<private> lane: u32;

// Transposes data between lanes and registers, so that the next butterflies are again within one thread. `left` is the number of FFT levels
// that remain. Each block swaps one bit of the register index with one bit of the lane index: of each pair of registers, a lane keeps one,
// and trades the other with the lane whose index differs in that bit.
fn exchange(left: u32, thread: u32) {
    let bits = min(left, LEVELS);
    let members = numbers.levels - LEVELS;
    let first = 1u << (left - bits + select(0u, TEAM_LEVELS - members, flagged(FLAG_READ_ACROSS)));
    let high = (vec3(lane) & vec3(first, 2u * first, 4u * first)) != vec3(0u);
    @apart 1 let first$ = subgroupShuffleXor(select(held[$$], held[$], high.x), first);
    @apart 1 held[$$] = select(first$, held[$$], high.x);
    @apart 1 held[$] = select(held[$], first$, high.x);
    if (bits > 1u) {
        @apart 2 let second$ = subgroupShuffleXor(select(held[$$], held[$], high.y), 2u * first);
        @apart 2 held[$$] = select(second$, held[$$], high.y);
        @apart 2 held[$] = select(held[$], second$, high.y);
    }
    if (bits > 2u) {
        @apart 4 let third$ = subgroupShuffleXor(select(held[$$], held[$], high.z), 4u * first);
        @apart 4 held[$$] = select(third$, held[$$], high.z);
        @apart 4 held[$] = select(held[$], third$, high.z);
    }
}

// Returns the index in the column's transform of the result that register `index` holds. It rebuilds the result's in-place position and
// reverses its bits. The last exchange swapped only `last` bits, which are the lowest of both the register index and seat.member.
fn result_held(index: u32) -> u32 {
    let last = (numbers.levels - 1u) % LEVELS + 1u;
    let low = (1u << last) - 1u;
    let middle = (index & ~low) + (seat.member & low);
    let place = ((seat.member & ~low) << LEVELS) + (middle << last) + (index & low);
    return reverseBits(place) >> (32u - numbers.levels);
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32,
        @builtin(subgroup_size) lanes: u32, @builtin(subgroup_invocation_id) own_lane: u32) {
    if (lanes != LANES) {
        if (thread == 0u) {
            atomicOr(&state[STATE_FLAGS], FLAG_OTHER_LANES);
        }
        return;
    }
    lane = own_lane;
    if (thread == 0u) {
        atomicStore(&slots, 0u);
    }
    workgroupBarrier();
    var slot = 0u;
    if (lane == 0u) {
        slot = atomicAdd(&slots, 1u);
    }
    slot = subgroupBroadcastFirst(slot);
    let first = (group_number(group) * SUBGROUPS + slot) * ((LANES * UNROLL) >> numbers.levels);
    columns_transform(first, lane);
    column_write(first + seat.column);
}
