// SPDX-License-Identifier: AGPL-3.0-or-later
// reduced_output.wgsl - the first rank of a row goes to the outputs.

fn leave(part: Part, position: u32) {
    if (part.count > 0u) {
        output_column(part, 0u, item_index(part, position));
    } else {
        output_nothing(part, 0u);
    }
}
