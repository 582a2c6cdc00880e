// SPDX-License-Identifier: AGPL-3.0-or-later
// gather.wgsl - reads indexed elements of slot 0, with one thread each.

fn run(group: u32, thread: u32) {
    let position = group * WG + thread;
    if (position >= parameters.count) {
        return;
    }
    let at = walk(parameters.first, 0u, position);
    let found = find(at);
    if (!found.is_valid) {
        store6(at.high.z, truth(false));
    } else if (is_bound(at.low.x + found.shift)) {
        store6(at.high.z, load0(at.low.x + found.shift));
    }
}
