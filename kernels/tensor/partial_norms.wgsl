// SPDX-License-Identifier: AGPL-3.0-or-later
// partial_norms.wgsl - the partial results of reduce.wgsl for Euclidean norms, whose squares neither overflow nor underflow. As in LAPACK's
// lassq, a partial result is a sum of scaled squares. Its tag has the bits of the scale: the power of two that brings its largest term
// near 1. So {3e30, 4e30} has the scale 2^-101 and the sum 3.89.

const HAS_TAG = true;

fn no_terms() -> Partial {
    return Partial(0.0f, bits_of(unit_scale(0.0f)));
}

fn term_at(at: Places) -> Partial {
    let term = evaluate(at);
    let scaled = opaque(term * unit_scale(term));
    return Partial(scaled * scaled, bits_of(unit_scale(term)));
}

fn rescaled(sum: Partial, tag: u32) -> f32 {
    let ratio = opaque(of_bits(tag) * unit_scale(of_bits(sum.tag)));
    return sum.value * ratio * ratio;
}

fn join(a: Partial, b: Partial) -> Partial {
    let tag = min(a.tag, b.tag);
    return Partial(rescaled(a, tag) + rescaled(b, tag), tag);
}

fn write_result(at: Places, shift: u32, result: Partial) {
    var norm = fn_sqrt(result.value) * unit_scale(of_bits(result.tag));
    if (has_flag(FLAG_ADD)) {
        norm = fn_hypot(norm, load6(at.high.z + shift));
    }
    store6(at.high.z + shift, norm);
}
