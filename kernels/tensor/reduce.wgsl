// SPDX-License-Identifier: AGPL-3.0-or-later
// reduce.wgsl - reduces an expression over axis group 1, for each position of axis group 0, in a fixed order.
//
// A few threads (lanes) share a result: lane i folds the terms i, i + lanes and so on, and a tree reduction joins the lanes. The terms may
// be split into pieces, whose results follow each other in the output.
// args[0]: lanes, 1 if they are adjacent threads, terms per piece, workgroups per piece.
//
// partials.wgsl or partial_norms.wgsl defines what is folded: HAS_TAG, no_terms, term_at, join and write_result.

struct Partial {
    value: T,
    tag: u32,
}

var<workgroup> values: array<T, WG>;
var<workgroup> tags: array<u32, WG>;

fn share(thread: u32, own: Partial) {
    values[thread] = own.value;
    if (HAS_TAG) {
        tags[thread] = own.tag;
    }
}

fn shared_by(thread: u32) -> Partial {
    if (HAS_TAG) {
        return Partial(values[thread], tags[thread]);
    }
    return Partial(values[thread], 0u);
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

    var own = no_terms();
    let end = select(0u, min(parameters.counts.y, (piece + 1u) * args.z), result < parameters.counts.x);
    for (var term = piece * args.z + lane; term < end; term += lanes) {
        own = join(own, term_at(walk(start, 1u, term)));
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
