// SPDX-License-Identifier: AGPL-3.0-or-later
// reduce.wgsl - reduces an expression over axis group 1, for each position of axis group 0, in a fixed order.
//
// A few lanes share a result: each folds every so many terms, and a tree joins them. The terms may be cut into pieces, whose results follow
// each other in the output. For ARGMAX and ARGMIN, slot 4 has the terms' positions, and slot 5 receives the extremes. Otherwise slot 5
// may be a bias. args[0]: lanes, 1 if they are adjacent threads, terms per piece, workgroups per piece.

const FINDS_POSITION = KIND == ARGMAX || KIND == ARGMIN;

struct Partial {
    value: T,
    position: u32,
}

var<workgroup> values: array<T, WG>;
var<workgroup> positions: array<u32, WG>;

fn join(a: Partial, b: Partial) -> Partial {
    if (!FINDS_POSITION) {
        return Partial(combine(a.value, b.value), 0u);
    }
    if (is_beaten(a.value, b.value) || (b.position < a.position && !is_beaten(b.value, a.value))) {
        return b;
    }
    return a;
}

fn share(thread: u32, own: Partial) {
    values[thread] = own.value;
    if (FINDS_POSITION) {
        positions[thread] = own.position;
    }
}

fn shared_by(thread: u32) -> Partial {
    if (FINDS_POSITION) {
        return Partial(values[thread], positions[thread]);
    }
    return Partial(values[thread], 0u);
}

fn write_result(at: Places, shift: u32, result: Partial) {
    if (FINDS_POSITION) {
        write6(at.high.z + shift, Bits(result.position, 0u));
        store5(at.high.y + shift, result.value);
        return;
    }
    var value = result.value;
    if (KIND == SUM) {
        value = times(value, the_scale());
        if (has_flag(FLAG_BIAS)) {
            value = plus(value, load5(at.high.y));
        }
    }
    emit(at.high.z + shift, value);
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }
    let args = parameters.args[0];
    let lanes = args.x;
    let width = WG / lanes;
    let lane = select(thread / width, thread % lanes, args.y != 0u);
    let result = group % args.w * width + select(thread % width, thread / lanes, args.y != 0u);
    let piece = group / args.w;
    let start = walk(parameters.first, 0u, result);

    var own = Partial(identity(), 0xffffffffu);
    let end = select(0u, min(parameters.counts.y, (piece + 1u) * args.z), result < parameters.counts.x);
    for (var term = piece * args.z + lane; term < end; term += lanes) {
        let at = walk(start, 1u, term);
        var position = 0u;
        if (FINDS_POSITION) {
            position = read4(at.high.x).x;
        }
        own = join(own, Partial(evaluate(at), position));
    }

    for (var apart = lanes / 2u; apart > 0u; apart /= 2u) {
        if (lane >= apart && lane < 2u * apart) {
            share(thread, own);
        }
        workgroupBarrier();
        if (lane < apart) {
            own = join(own, shared_by(thread + select(apart * width, apart, args.y != 0u)));
        }
    }
    if (lane == 0u && result < parameters.counts.x) {
        write_result(start, piece * parameters.counts.x, own);
    }
    report_loops();
}
