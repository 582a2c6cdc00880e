// SPDX-License-Identifier: AGPL-3.0-or-later
// team_memory.wgsl - minima within teams of RUN adjacent threads, through workgroup memory. All threads must call these functions.

// Each team has three cells, which take turns: one collects, one is still being read, and one is cleared.
var<workgroup> cells: array<atomic<u32>, 3u * PARTS>;
var<workgroup> votes: atomic<u32>;

var<private> turn: u32;

fn begin_teams(thread: u32) {
    if (thread < 3u * PARTS) {
        atomicStore(&cells[thread], 0xffffffffu);
        atomicStore(&votes, 0u);
    }
    workgroupBarrier();
}

fn team_min(value: u32, thread: u32) -> u32 {
    let first = thread / RUN * 3u;
    let own = first + turn;
    atomicMin(&cells[own], value);
    workgroupBarrier();
    atomicStore(&cells[first + select(turn - 1u, 2u, turn == 0u)], 0xffffffffu);
    turn = select(turn + 1u, 0u, turn == 2u);
    return atomicLoad(&cells[own]);
}

// Returns whether the condition holds for any of the threads that must then call these functions together.
fn is_any(condition: bool) -> bool {
    if (condition) {
        atomicStore(&votes, 1u);
    }
    let found = workgroupUniformLoad(&votes);
    atomicStore(&votes, 0u);
    workgroupBarrier();
    return found != 0u;
}
