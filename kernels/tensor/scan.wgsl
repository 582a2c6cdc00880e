// SPDX-License-Identifier: AGPL-3.0-or-later
// scan.wgsl - scans slot 0 along axis group 1, in pieces, for each position of axis group 0. `evaluate(later, earlier, factor)` is the
// operation. A linear scan composes the maps x -> factor * x + term, and has its factors in slot 1.
//
// Each of a piece's lanes scans RUN adjacent terms in registers, and the lanes' totals are scanned as by Hillis and Steele (1986). What lies
// beyond the end affects no earlier result, so the operation needs no identity.
//
// args[0]: lanes, 1 if they are adjacent threads, terms per piece, pieces.
// args[1]: 1 to write only each piece's total, to slots 6 and 5; the number of the first piece. Slot 2 has the scanned totals.

const RUN = 8u; // terms that a lane scans in registers
const HAS_FACTORS = KIND != 0u;

struct Partial {
    value: T,
    factor: T,
}

var<workgroup> values: array<T, WG>;
var<workgroup> factors: array<T, WG>;

fn join(earlier: Partial, later: Partial) -> Partial {
    return Partial(evaluate(later.value, earlier.value, later.factor), times(earlier.factor, later.factor));
}

fn share(thread: u32, own: Partial) {
    values[thread] = own.value;
    if (HAS_FACTORS) {
        factors[thread] = own.factor;
    }
}

fn shared_by(thread: u32) -> Partial {
    if (HAS_FACTORS) {
        return Partial(values[thread], factors[thread]);
    }
    return Partial(values[thread], truth(false));
}

fn run(group: u32, thread: u32) {
    if (group >= parameters.count) {
        return;
    }

    let args = parameters.args[0];
    let lanes = args.x;
    let width = WG / lanes;
    let are_adjacent = args.y != 0u;
    let lane = select(thread / width, thread % lanes, are_adjacent);
    let to_next_lane = select(width, 1u, are_adjacent);
    let item = group * width + select(thread % width, thread / lanes, are_adjacent);
    let piece = item / parameters.counts.x;
    let start = walk(parameters.first, 0u, item % parameters.counts.x);
    let first = piece * args.z + lane * RUN;
    let end = select(0u, min(parameters.counts.y, (piece + 1u) * args.z), piece < args.w);

    // Each lane scans its own terms.
    var results: array<Partial, RUN>;
    var own = Partial(truth(false), truth(false));
    for (var i = 0u; i < RUN; i++) {
        if (first + i < end) {
            let at = stepped(start, parameters.slowest[1], first + i);
            let term = Partial(load0(at.low.x), load1(at.low.y));
            if (i == 0u) {
                own = term;
            } else {
                own = join(own, term);
            }
        }
        results[i] = own;
    }

    // Scan the lanes' totals.
    share(thread, own);
    for (var apart = 1u; apart < lanes; apart *= 2u) {
        workgroupBarrier();
        if (lane >= apart) {
            own = join(shared_by(thread - apart * to_next_lane), own);
        }
        workgroupBarrier();
        share(thread, own);
    }
    workgroupBarrier();

    // Write either the piece's total, or each result combined with the totals of the earlier pieces and lanes.
    let number = parameters.args[1].y + piece;
    if (parameters.args[1].x != 0u) {
        if (first < end && first + RUN >= end) {
            store6(start.high.z + piece, own.value);
            store5(start.high.y + piece, own.factor);
        }
    } else if (first < end) {
        var before = own;
        if (number > 0u) {
            before.value = load2(start.low.z + piece - 1u);
        }
        if (lane > 0u && number > 0u) {
            before = join(before, shared_by(thread - to_next_lane));
        } else if (lane > 0u) {
            before = shared_by(thread - to_next_lane);
        }

        for (var i = 0u; i < RUN; i++) {
            if (first + i < end) {
                let value = select(results[i].value, join(before, results[i]).value, lane > 0u || number > 0u);
                store6(start.high.z + (first + i) * parameters.slowest[1].high.z, value);
            }
        }
    }
    report_loops();
}
