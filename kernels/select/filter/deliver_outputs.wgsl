// SPDX-License-Identifier: AGPL-3.0-or-later
// deliver_outputs.wgsl - the filter writes a row's window to the outputs: by rank, or by column after a second round or marks.

const SINK_ENTRIES = false;
const ROUNDS = select(1u, 2u, BY_COLUMN && !MARKED);

fn deliver(part: Part, place: u32, entry: Entry, round: u32) {
    var column = index_of_column(entry.index);
    var key = entry.key;
    let at = select(place, part.hi - part.lo - 1u - place, flagged(FLAG_REVERSED) != (ROUNDS == 2u) && !MARKED);
    if (QUANTILES && flagged(FLAG_FIRST_EQUAL)) {
        last_keys[place] = key;
        last_columns[place] = column;
        return;
    }
    if (ROUNDS == 2u) {
        // A second round sorts by column. So round 0 stores each entry back to the list with its words rotated: the index first, then the
        // key. The index is complemented, which puts the columns of ties last, where bent() has fine buckets. Round 1 undoes this.
        if (round == 0u) {
            slot_store(part, sorted_slots() + place, LIST_SPILLS, Entry(key_of_words(~entry.index, key_word(key, 0u)), key_word(key, 1u)));
            return;
        }
        column = index_of_column(~key_word(entry.key, 0u));
        key = key_of_words(select(entry.index, key_word(entry.key, 1u), KEY_WORDS == 2u), entry.index);
    }
    // The column is clamped, because a slot can hold garbage if the input changed during the call.
    output_entry(part, at, key, min(column, part.length - 1u));
}
