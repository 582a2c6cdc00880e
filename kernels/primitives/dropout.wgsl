// SPDX-License-Identifier: AGPL-3.0-or-later
// dropout.wgsl - dropout with the CPU's mask. Slot 0 is the input, and slot 1 its position. args[0]: the generator's state, the bound.

fn xor_shifted(a: Bits, count: u32) -> Bits {
    return a ^ wide_right(a, count);
}

// splitmix64 (Steele, Lea and Flood, 2014).
fn random_word(position: u32) -> u32 {
    let start = Bits(parameters.args[0].x, parameters.args[0].y);
    var state = wide_sum(start, wide_product(Bits(0x7f4a7c15u, 0x9e3779b9u), Bits(position + 1u, 0u)));
    state = wide_product(xor_shifted(state, 30u), Bits(0x1ce4e5b9u, 0xbf58476du));
    state = wide_product(xor_shifted(state, 27u), Bits(0x133111ebu, 0x94d049bbu));
    return xor_shifted(state, 31u).y;
}

fn evaluate(at: Places) -> T {
    return select(0.0f, the_scale() * load0(at.low.x), random_word(read1(at.low.y).x) >= parameters.args[0].z);
}
