// SPDX-License-Identifier: AGPL-3.0-or-later
// exchange_memory.wgsl - the FFT's data exchange between the threads of a workgroup, through workgroup memory.

const TEAM_LEVELS = WG_LEVELS; // 2^TEAM_LEVELS threads exchange among each other

var<workgroup> chip: array<vec2<f32>, HELD>;

// Swizzles an index into `chip`, to avoid bank conflicts. Adjacent threads access indices a power of two apart, which would all be in the
// same one of the 16 banks of 8 bytes. With the swizzle, two of 16 threads sometimes share a bank, and four seldom do.
// The map is linear over XOR: if a and b have no bit in common, bank(a + b) equals bank(a) ^ bank(b).
fn bank(place: u32) -> u32 {
    let high = ((place >> 4u) ^ (place >> 8u)) & 15u;
    return place ^ (((high << 1u) | (high >> 3u)) & 15u);
}

// Returns the unswizzled index in `chip` of register 0 of thread `member` of this column. Its other registers follow with stride 2^low.
fn place_of(member: u32, low: u32) -> u32 {
    return (seat.column << numbers.levels) + ((member >> low) << (low + LEVELS)) + (member & ((1u << low) - 1u));
}

// Redistributes the values among a column's threads, so that the next butterflies are again within one thread. `left` is the number of FFT
// levels that remain, so a thread's values are now 2^left apart. Each thread writes to the indices it last read, so one barrier is enough.
fn exchange(left: u32, thread: u32) {
    let place = bank(place_of(seat.member, left));
    @each chip[place ^ bank($u << left)] = held[$];
    workgroupBarrier();
    if (left > LEVELS) {
        let low = left - LEVELS;
        let next = bank(place_of(seat.member, low));
        @each held[$] = chip[next ^ bank($u << low)];
    } else {
        // The last exchange. Of the M threads that share a column, thread m ends up with the results m, m + M, m + 2 M and so on.
        seat = seat_of(thread, flagged(FLAG_WRITE_ACROSS));
        let last = bank((seat.column << numbers.levels) + (reverseBits(seat.member) >> (32u - numbers.levels)));
        @each held[$] = chip[last ^ $u];
    }
}

// Returns the index in the column's transform of the result that register `index` holds.
fn result_held(index: u32) -> u32 {
    return seat.member + (reversed(index) << (numbers.levels - LEVELS));
}

// Converts the complex FFT of N points in `held` to the FFT of 2 N real inputs. That has N + 1 outputs, and the last goes to `beyond`.
fn unfold_held() {
    let column = seat.column << numbers.levels;
    let ends = (1u << numbers.levels) - 1u;
    beyond = vec2(held[0].x - held[0].y, 0.0f);
    workgroupBarrier(); // other threads may still be reading from the last exchange
    @each chip[bank(column + result_held($u))] = held[$];
    workgroupBarrier();
    @each held[$] = pair_unfolded(result_held($u), held[$], chip[bank(column + ((0u - result_held($u)) & ends))]);
}

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    let first = group_number(group) * (HELD >> numbers.levels);
    columns_transform(first, thread);
    if (flagged(FLAG_WRITE_UNFOLDED)) {
        unfold_held();
    }
    column_write(first + seat.column);
}
