// SPDX-License-Identifier: AGPL-3.0-or-later
// sort_scatter.wgsl - a piece moves its entries to their positions by one digit (wide_sort.wgsl).

// Stores an entry at position `place`: in the outputs in the last pass (digit 0), and otherwise in scratch. `place` can be past the window
// only if the caller changes the input during the run.
fn scatter(part: Part, place: u32, key: Key, index: u32) {
    if (place >= part.hi - part.lo) {
        return;
    }
    if (numbers.digit == 0u) {
        output_entry(part, place, key, index);
    } else {
        entry_store(numbers.sink_base + part.row * numbers.width + place, key, index);
    }
}

fn serve(whole: Part, thread: u32) {
    let part = sorted_piece(whole);
    marks_clear(thread);
    for (var bin = thread; bin < 256u; bin += WG) {
        atomicStore(&histogram[bin], count_load(counts_at(part, numbers.all_pieces) + bin));
    }
    places_scan(thread);
    for (var bin = thread; bin < 256u; bin += WG) {
        places[bin] += count_load(counts_at(part, part.piece) + bin);
    }
    for (var begin = 0u; begin < part.count; begin += WG) {
        let i = begin + thread;
        var key = Key(0u); // without a value, naga writes HLSL that defines one function twice
        var index = 0u;
        if (i < part.count) {
            key = item_key(item_at(part, i, part.count));
            index = item_index(part, i);
        }
        let place = place_take(i < part.count, key_digit(key, numbers.digit), thread);
        if (i < part.count) {
            scatter(part, place, key, index);
        }
    }
    if (numbers.digit == 0u) {
        let first = part.piece * numbers.piece_cols;
        for (var place = first + part.count + thread; place < min(first + numbers.piece_cols, numbers.width); place += WG) {
            output_nothing(part, place);
        }
    }
}
