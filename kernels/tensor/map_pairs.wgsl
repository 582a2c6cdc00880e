// SPDX-License-Identifier: AGPL-3.0-or-later
// map_pairs.wgsl - map.wgsl for an output of two-byte elements. A thread computes two, and needs no atomic update if they share a word.

fn encoded_result(at: Places) -> u32 {
    var value = evaluate(at);
    if (has_flag(FLAG_ADD)) {
        value = plus(load6(at.high.z), value);
    }
    return encode6(convert6(value));
}

fn run(group: u32, thread: u32) {
    let position = 2u * (group * WG + thread);
    if (position >= parameters.count) {
        return;
    }
    let first = walk(parameters.first, 0u, position);
    let low = encoded_result(first);
    if (position + 1u < parameters.count) {
        let second = walk(parameters.first, 0u, position + 1u);
        let high = encoded_result(second);
        if (first.high.z % 2u == 0u && second.high.z == first.high.z + 1u) {
            atomicStore(&array6[first.high.z / 2u], low | (high << 16u));
            return;
        }
        write_half6(second.high.z, high);
    }
    write_half6(first.high.z, low);
}
