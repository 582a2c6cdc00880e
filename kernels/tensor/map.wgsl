// SPDX-License-Identifier: AGPL-3.0-or-later
// map.wgsl - an elementwise expression, with one thread per element.

fn run(group: u32, thread: u32) {
    let position = group * WG + thread;
    if (position < parameters.count) {
        let at = walk(parameters.first, 0u, position);
        emit(at.high.z, evaluate(at));
    }
}
