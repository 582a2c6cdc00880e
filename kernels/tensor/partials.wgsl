// SPDX-License-Identifier: AGPL-3.0-or-later
// partials.wgsl - the partial results of reduce.wgsl, for the operations of combine.wgsl. For ARGMAX and ARGMIN, the tag is a position:
// slot 4 has those of the terms, and slot 5 receives the extremes. A SUM is multiplied by the scale, and slot 5 may be a bias. A MEAN is
// divided by the scale.

const HAS_TAG = KIND == ARGMAX || KIND == ARGMIN;

fn no_terms() -> Partial {
    return Partial(identity(), 0xffffffffu);
}

fn term_at(at: Places) -> Partial {
    if (HAS_TAG) {
        return Partial(evaluate(at), read4(at.high.x).x);
    }
    return Partial(evaluate(at), 0u);
}

fn join(a: Partial, b: Partial) -> Partial {
    if (!HAS_TAG) {
        return Partial(combine(a.value, b.value), 0u);
    }
    if (is_beaten(a.value, b.value) || (b.tag < a.tag && !is_beaten(b.value, a.value))) {
        return b;
    }
    return a;
}

fn write_result(at: Places, shift: u32, result: Partial) {
    if (HAS_TAG) {
        write6(at.high.z + shift, Bits(result.tag, 0u));
        store5(at.high.y + shift, result.value);
        return;
    }
    var value = result.value;
    if (KIND == SUM) {
        value = times(value, the_scale());
        if (has_flag(FLAG_BIAS)) {
            value = plus(value, load5(at.high.y));
        }
    } else if (KIND == MEAN) {
        value = fn_divide(value, the_scale());
    }
    emit(at.high.z + shift, value);
}
