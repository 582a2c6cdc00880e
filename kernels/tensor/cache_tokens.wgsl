// SPDX-License-Identifier: AGPL-3.0-or-later
// cache_tokens.wgsl - rotates queries (slot 0) into the output. The threads of a group's first head also rotate its keys (slot 1), and write
// them and its values (slot 2) to a KV cache (slot 5). Slot 3 has the cosines and sines, and slot 4 the length of the cache afterward.
//
// There is one thread for each (token, key head, head of its group, feature).
// args[0]: the width, the heads of a group, the tokens, the capacity. args[1]: the strides of the features of slots 0, 1 and 3.

const ROTATES = KIND != 0u;

fn run(group: u32, thread: u32) {
    let position = group * WG + thread;
    if (position >= parameters.count) {
        return;
    }
    let at = walk(parameters.first, 0u, position);
    let sizes = parameters.args[0];
    let strides = parameters.args[1];
    let half_width = sizes.x / 2u;
    let feature = position % sizes.x;
    let is_first_half = feature < half_width;
    let to_partner = select(0u - half_width, half_width, is_first_half);

    var query = load0(at.low.x);
    var cosine = 1.0f;
    var sine = 0.0f;
    if (ROTATES) {
        let angle = select(feature - half_width, feature, is_first_half);
        cosine = load3(at.low.w + angle * strides.z);
        sine = load3(at.low.w + (angle + half_width) * strides.z) * select(1.0f, -1.0f, is_first_half);
        query = query * cosine + load0(at.low.x + to_partner * strides.x) * sine;
    }
    store6(at.high.z, query);
    if (position / sizes.x % sizes.y != 0u) {
        return;
    }

    var key = load1(at.low.y);
    if (ROTATES) {
        key = key * cosine + load1(at.low.y + to_partner * strides.y) * sine;
    }
    let given = read4(at.high.x);
    let count = select(given.x, select(sizes.w, 0u, given.y >= 0x80000000u), given.y != 0u);
    let cell = at.high.y + (min(max(count, sizes.z), sizes.w) - sizes.z) * sizes.x;
    store5(cell, key);
    store5(cell + sizes.w * sizes.x, load2(at.low.z));
}
