// SPDX-License-Identifier: AGPL-3.0-or-later
// network_direct.wgsl - each thread loads its own row. These loads are coalesced along axis 0, as in a stack of images.

fn rows_load(first_row: u32, thread: u32) {
}

fn column_load(part: Part, thread: u32, column: u32) -> Element {
    return element_of(part, column);
}
