// SPDX-License-Identifier: AGPL-3.0-or-later
// entry.wgsl - the entry point that most selection kernels share: each workgroup calls serve() on its part.

@compute @workgroup_size(WG)
fn main(@builtin(workgroup_id) group: vec3<u32>, @builtin(local_invocation_index) thread: u32) {
    if (part_is_idle(group_number(group))) {
        return;
    }
    serve(part_of(group), thread);
    report_reads();
    report_loops();
}
