// SPDX-License-Identifier: AGPL-3.0-or-later
// wide_count.wgsl - completes a piece's progress after the last digit. It does not read the row.

fn serve(part: Part, thread: u32) {
    if (part.hi > part.lo) {
        progress_update(part, DIGITS, edges_load(part, DIGITS, thread), thread);
    }
}
