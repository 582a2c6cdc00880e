// SPDX-License-Identifier: AGPL-3.0-or-later
// indices.wgsl - finds an indexed element from the indices in slots 1 to 3. Missing indices are 0.
//
// args[0]: the sizes of the indexed axes, and 1 if negative indices wrap. args[1]: their strides, and the number of elements that are bound
// of the indexed array. If it is larger than one binding, each part has a dispatch of its own.

struct Found {
    is_valid: bool,
    shift: u32, // from the frame's element
    key: u32,   // is the same for equal indices
}

fn follow(found: Found, axis: u32, index: Bits) -> Found {
    let size = parameters.args[0][axis];
    let wraps = index.y == 0xffffffffu && parameters.args[0].w != 0u;
    let place = select(index.x, index.x + size, wraps);
    let is_valid = place < size && (wraps || index.y == 0u);
    return Found(found.is_valid && is_valid, found.shift + place * parameters.args[1][axis], found.key * 31u + place);
}

fn find(at: Places) -> Found {
    let found = follow(follow(follow(Found(true, 0u, 0u), 2u, read3(at.low.w)), 1u, read2(at.low.z)), 0u, read1(at.low.y));
    if (!found.is_valid) {
        report_out_of_range();
    }
    return found;
}

fn is_bound(at: u32) -> bool {
    return at < parameters.args[1].w;
}
