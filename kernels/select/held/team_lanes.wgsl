// SPDX-License-Identifier: AGPL-3.0-or-later
// team_lanes.wgsl - the functions of team_memory.wgsl, for subgroups of LANES adjacent threads, which hold whole teams.

fn begin_teams(thread: u32) {
}

fn team_min(value: u32, thread: u32) -> u32 {
    if (RUN == LANES) {
        return subgroupMin(value);
    }
    var least = value;
    @each 5 if ((1u << $u) < RUN) { least = min(least, subgroupShuffleXor(least, 1u << $u)); }
    return least;
}

fn is_any(condition: bool) -> bool {
    return subgroupAny(condition);
}
