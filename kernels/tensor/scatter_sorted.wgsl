// SPDX-License-Identifier: AGPL-3.0-or-later
// scatter_sorted.wgsl - one level of a scatter whose positions (axis group 1) have been sorted by their targets. Slot 1 has each position's
// key, which is 0 for an invalid index, and slot 2 the positions in sorted order.
//
// A thread takes a chunk of entries. It combines each run of equal keys into slot 6, except for a run that began before the chunk. That one
// becomes the chunk's entry at the next level, in slot 5. So no two threads write one element, and the terms stay in order:
//
//     keys        1 1 4 | 4 4 4 | 4 7 7
//     slot 6      1   4 |       |   7
//     next level    .   |   4   |   4
//
// args[2]: how many positions an entry stands for, and what to add to a key to get its shift.

const CHUNK = 32u; // entries per thread

fn position_at(start: Places, rank: u32) -> u32 {
    return read2(start.low.z + rank).x;
}

fn key_at(start: Places, rank: u32) -> u32 {
    return read1(start.low.y + position_at(start, rank)).x;
}

// Returns the key at sorted position `rank` if the previous position has the same key, so that a run continues here. Otherwise returns 0.
fn continued_key(start: Places, rank: u32) -> u32 {
    if (rank == 0u) {
        return 0u;
    }
    let key = key_at(start, rank);
    return select(0u, key, key == key_at(start, rank - 1u));
}

fn run(group: u32, thread: u32) {
    let id = group * WG + thread;
    if (id >= parameters.count) {
        return;
    }

    let span = parameters.args[2].x;
    let chunk = id / parameters.counts.x;
    let start = walk(parameters.first, 0u, id % parameters.counts.x);
    let frame = start.high.z + parameters.args[2].y;
    let first = chunk * CHUNK;
    let end = min(first + CHUNK, parameters.counts.y);
    let deferred = continued_key(start, first * span);

    var open = 0u; // the key of the run in `total`
    var total = truth(false);
    // The last iteration, with entry == end and key 0, only flushes the open run.
    for (var entry = first; entry <= end; entry++) {
        var key = 0u;
        var term = entry;
        if (entry < end && span == 1u) {
            term = position_at(start, entry);
            key = read1(start.low.y + term).x;
        } else if (entry < end) {
            key = continued_key(start, entry * span);
        }

        // A run has ended: store its total.
        if (key != open && open != 0u) {
            if (open == deferred) {
                store5(start.high.y + chunk, total);
            } else if (is_bound(frame + open)) {
                store6(frame + open, total);
            }
        }

        if (key != 0u) {
            let value = load0(walk(start, 1u, term).low.x);
            let to = frame + key;
            if (key == open) {
                total = combine(total, value);
            } else if (key != deferred && is_bound(to)) {
                total = combine(load6(to), value);
            } else {
                total = value;
            }
        }
        open = key;
    }
    report_loops();
}
