// SPDX-License-Identifier: AGPL-3.0-or-later
// scatter.wgsl - combines slot 0 into indexed elements of slot 6, deterministically and without atomics.
//
// Positions that differ in axis group 0 never meet, so they get different threads. Those of group 1 may meet, so a thread goes through
// them in order. For more parallelism, several threads read the same indices, and each handles those that it owns:
//
//     indices   4 1 4 2 7       thread 0 of 2:  4 . 4 2 .       thread 1 of 2:  . 1 . . 7
//
// args[2]: the first position of group 1, their end, and the number of owners, which is a power of two.

fn run(group: u32, thread: u32) {
    let id = group * WG + thread;
    if (id >= parameters.count) {
        return;
    }

    let args = parameters.args[2];
    let owner = id / parameters.counts.x;
    let start = walk(parameters.first, 0u, id % parameters.counts.x);

    for (var position = args.x; position < args.y; position++) {
        let at = walk(start, 1u, position);
        let found = find(at);
        let to = at.high.z + found.shift;
        if (found.is_valid && (found.key & (args.z - 1u)) == owner && is_bound(to)) {
            store6(to, combine(load6(to), load0(at.low.x)));
        }
    }
    report_loops();
}
