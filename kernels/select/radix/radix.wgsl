// SPDX-License-Identifier: AGPL-3.0-or-later
// radix.wgsl - radix select by one workgroup: finds the keys at the window's ends digit by digit, then collects the items between them.

fn serve(part: Part, thread: u32) {
    if (part.hi == part.lo || part.count == 0u) {
        output_filler(part, thread);
        return;
    }

    var edges: Edges;
    for (var digit = 0u; digit < DIGITS && !is_first_nan(edges.high); digit++) {
        digits_count(part, digit, edges, thread);
        edges = digits_narrow(part, digit, edges, thread);
    }

    collect(part, edges, vec3(0u), thread);
    collected(part, thread);
}
