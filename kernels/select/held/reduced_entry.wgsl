// SPDX-License-Identifier: AGPL-3.0-or-later
// reduced_entry.wgsl - the first rank of a piece of a row goes to scratch.

fn leave(part: Part, position: u32) {
    if (part.count > 0u) {
        let key = item_key(item_at(part, position, part.count));
        entry_store(numbers.sink_base + part.row * numbers.all_pieces + part.piece, key, item_index(part, position));
    }
}
