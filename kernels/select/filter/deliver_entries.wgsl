// SPDX-License-Identifier: AGPL-3.0-or-later
// deliver_entries.wgsl - the filter writes the best entries of a piece of a row to scratch, in any order.

const SINK_ENTRIES = true;
const ROUNDS = 1u;

fn deliver(part: Part, place: u32, entry: Entry, round: u32) {
    entry_store(numbers.sink_base + part.row * numbers.all_pieces * numbers.kept + part.piece * part.kept + place, entry.key, entry.index);
}

// A piece has no outputs.
fn output_column(part: Part, place: u32, column: u32) {
}

fn output_filler(part: Part, thread: u32) {
}
