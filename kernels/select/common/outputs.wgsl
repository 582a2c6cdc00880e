// SPDX-License-Identifier: AGPL-3.0-or-later
// outputs.wgsl - writes a row's output values and indices, and the padding ("filler") after them.

// Writes the value and the index of `column` to position `place` of the row's outputs. With FLAG_DEFERRED, the row is too long for one
// binding, so the column is saved in scratch, and pick.wgsl writes its value later.
fn output_column(part: Part, place: u32, column: u32) {
    if (flagged(FLAG_DEFERRED)) {
        scratch[numbers.picks_base + part.row * numbers.width + place] = column;
    } else if (flagged(FLAG_VALUES)) {
        value_store(numbers.values_base + part.output_row * numbers.values_stride + place, element_of(part, column));
    }
    output_index(part, place, column);
}

// Like output_column(), for a column whose key is known. The value can usually be computed from the key, which saves a read of the input.
fn output_entry(part: Part, place: u32, key: Key, column: u32) {
    if (flagged(FLAG_DEFERRED) || !flagged(FLAG_VALUES) || key_is_ambiguous(key)) {
        output_column(part, place, column);
        return;
    }
    value_store(numbers.values_base + part.output_row * numbers.values_stride + place, element_of_key(key));
    output_index(part, place, column);
}

fn output_index(part: Part, place: u32, column: u32) {
    if (flagged(FLAG_INDICES)) {
        let at = numbers.indices_base + part.output_row * numbers.indices_stride + place;
        if (flagged(FLAG_WIDE_INDICES)) {
            indices[2u * at] = column;
            indices[2u * at + 1u] = 0u;
        } else {
            indices[at] = column;
        }
    }
}

// Filler: zero bits, index -1.
fn output_nothing(part: Part, place: u32) {
    if (flagged(FLAG_VALUES)) {
        value_store(numbers.values_base + part.output_row * numbers.values_stride + place, Element());
    }
    if (flagged(FLAG_INDICES)) {
        let at = numbers.indices_base + part.output_row * numbers.indices_stride + place;
        if (flagged(FLAG_WIDE_INDICES)) {
            indices[2u * at] = 0xffffffffu;
            indices[2u * at + 1u] = 0xffffffffu;
        } else {
            indices[at] = 0xffffffffu;
        }
    }
}

fn output_filler(part: Part, thread: u32) {
    for (var place = part.hi - part.lo + thread; place < numbers.width; place += WG) {
        output_nothing(part, place);
    }
}
