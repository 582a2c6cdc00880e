// SPDX-License-Identifier: AGPL-3.0-or-later
// sink_outputs.wgsl - the window of a row goes from the buffer to the outputs, sorted or by index.

const SINK_ENTRIES = false;

// Writes the row's window from the buffer to the outputs. The buffer holds the row's best `held` entries, which include the window.
// `sorted` says whether they are already sorted by key.
fn sink(part: Part, held: u32, sorted: bool, thread: u32) {
    let count = part.hi - part.lo;
    let reversed = flagged(FLAG_REVERSED);
    let unsorted = flagged(FLAG_UNSORTED);
    // With FLAG_REVERSED, the keys sort in the opposite order, so rank r is at slot part.length - 1 - r.
    let first = select(part.lo, part.length - part.hi, reversed);
    // Round 0 sorts by key, and is skipped if that is not needed. Round 1, only for unsorted output, sorts by column: it gives key 0 to the
    // window's entries and key 1 to the others, which therefore go last.
    let rounds = select(1u, 2u, unsorted);
    for (var round = select(0u, 1u, sorted || (unsorted && count == held)); round < rounds; round++) {
        workgroupBarrier();
        if (round == 1u) {
            for (var slot = thread; slot < held; slot += WG) {
                let inside = slot >= first && slot < first + count;
                buffer_put(slot, key_of_words(select(1u, 0u, inside), 0u), index_of_column(buffer_indices[slot]));
            }
        }
        buffer_sort(0u, held, thread);
    }
    for (var place = thread; place < count; place += WG) {
        if (unsorted) {
            output_column(part, place, buffer_indices[place]);
        } else {
            output_column(part, place, index_of_column(buffer_indices[select(first + place, first + count - 1u - place, reversed)]));
        }
    }
    output_filler(part, thread);
}
