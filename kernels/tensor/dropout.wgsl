// SPDX-License-Identifier: AGPL-3.0-or-later
// dropout.wgsl - dropout with the mask of random.wgsl. Slot 0 is the input, and slot 1 its position.

fn evaluate(at: Places) -> T {
    return select(0.0f, the_scale() * load0(at.low.x), is_kept(Bits(read1(at.low.y).x + 1u, 0u)));
}
