// SPDX-License-Identifier: AGPL-3.0-or-later
// random.wgsl - the CPU's dropout mask. args[0]: the two words of the generator's state, and the bound.

fn xor_shifted(a: Bits, count: u32) -> Bits {
    return a ^ wide_right(a, count);
}

// Returns whether dropout keeps element number `count`, counted from 1. The generator is splitmix64 (Steele, Lea and Flood, 2014).
fn is_kept(count: Bits) -> bool {
    let start = Bits(parameters.args[0].x, parameters.args[0].y);
    var state = wide_sum(start, wide_product(Bits(0x7f4a7c15u, 0x9e3779b9u), count));
    state = wide_product(xor_shifted(state, 30u), Bits(0x1ce4e5b9u, 0xbf58476du));
    state = wide_product(xor_shifted(state, 27u), Bits(0x133111ebu, 0x94d049bbu));
    return xor_shifted(state, 31u).y >= parameters.args[0].z;
}
