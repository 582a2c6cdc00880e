// SPDX-License-Identifier: AGPL-3.0-or-later
// parts.wgsl - finds which part of which row a workgroup processes, and which ranks are requested from that row.
//
// Terms that all selection kernels use:
//     key      an unsigned integer that sorts in the requested order of the elements
//     entry    a key and the index of its column; entries sort by key, and then by index
//     window   the range of ranks that is requested from a row
//     piece    a range of a row's columns, if several workgroups share the row
//     part     the input of one serve() call: a row, a piece, or the entries that a row's pieces left in scratch
//     item     one element or entry of a part
//     place    a position, usually in a row's outputs
//     filler   the padding of outputs for which the row has no element

// Describes the row, or piece of a row, that a group of threads processes. All of these threads have the same values in every field.
struct Part {
    row: u32,        // counted from the first row of this dispatch
    output_row: u32,
    input_row: u32,
    piece: u32,      // the piece's number within its row
    length: u32,     // columns of the row
    base: u32,       // the input offset of column 0, modulo 2^32, since the bound slice may begin after it
    first: u32,      // the first column here, or the first entry in scratch
    count: u32,      // columns, or entries, here
    lo: u32,         // the ranks [lo, hi) are requested from the row
    hi: u32,
    kept: u32,       // the entries to keep: the window's far end, counted from the side at which the order of keys begins
}

// Returns the requested ranks [x, y) for a row of `length` columns, like st_window_of() in C.
fn window_of(length: u32) -> vec2<u32> {
    let k = min(numbers.k, length);
    if (numbers.kind == KIND_MIDK) {
        let lo = (length - k) / 2u;
        return vec2(lo, lo + k);
    }
    if (numbers.kind == KIND_WINDOW) {
        return vec2(min(numbers.lo, length), min(numbers.hi, length));
    }
    return vec2(0u, k);
}

// Returns the number of windows per input row, all of equal width. With WINDOWED, each window counts as a separate row of the dispatch and
// of the outputs.
fn window_count() -> u32 {
    return numbers.extra[6].z;
}

fn group_number(group: vec3<u32>) -> u32 {
    return group.x + group.y * numbers.groups_x;
}

// Returns whether part `number` has no work: it is past the last part, or the row list names an input row that is outside the range which
// this GPU program handles.
fn part_is_idle(number: u32) -> bool {
    if (number >= numbers.rows * numbers.pieces) {
        return true;
    }
    if (!flagged(FLAG_LIST)) {
        return false;
    }
    let row = lists[numbers.first_row + number / numbers.pieces];
    return row < numbers.extra[7].z || row >= numbers.extra[7].w;
}

// Returns the description of part `number` of this dispatch. With SOURCE_ENTRIES, the part is all entries that a row's pieces left in
// scratch. These are contiguous, because every piece but the last leaves exactly `kept` entries.
fn part_numbered(number: u32) -> Part {
    var part: Part;
    part.row = number;
    if (numbers.pieces > 1u) { // a division takes 20 instructions
        part.row = number / numbers.pieces;
    }
    part.piece = numbers.first_piece + number - part.row * numbers.pieces;
    part.output_row = numbers.first_row + part.row;
    part.input_row = part.output_row;
    if (flagged(FLAG_LIST)) {
        part.input_row = lists[part.output_row];
    }
    part.length = numbers.full_cols;
    if (flagged(FLAG_LENGTHS)) {
        // A negative int32 length marks a padding row of a batch, and is treated as 0. Comparing with full_cols as well keeps 2^31 valid as
        // the length of a row that really has that many columns.
        let length = lists[numbers.lengths_base + part.input_row];
        let is_negative = length > max(numbers.full_cols, 0x7fffffffu);
        part.length = select(min(length, numbers.full_cols), 0u, is_negative);
    }
    let window = window_of(part.length);
    part.lo = window.x;
    part.hi = window.y;
    if (WINDOWED) {
        let which = part.row % window_count();
        part.output_row = numbers.first_row * window_count() + part.row;
        part.input_row = numbers.first_row + part.row / window_count();
        part.lo = select(numbers.extra[2u + which / 4u][which % 4u], numbers.lo, flagged(FLAG_QUANTILES));
        part.hi = part.lo + numbers.width;
    }
    part.kept = select(part.hi, part.length - part.lo, flagged(FLAG_REVERSED));
    part.base = numbers.input_base + part.input_row * u32(numbers.row_stride);
    if (SOURCE_ENTRIES) {
        let full = part.length / numbers.piece_cols;
        part.first = numbers.source_base + part.row * numbers.all_pieces * numbers.kept;
        part.count = full * part.kept + min(part.kept, part.length - full * numbers.piece_cols);
    } else {
        part.first = part.piece * numbers.piece_cols;
        part.count = min(numbers.piece_cols, part.length - min(part.length, part.first));
    }
    return part;
}

fn part_of(group: vec3<u32>) -> Part {
    return part_numbered(group_number(group));
}

// Converts a column to the index stored in an entry, or back. With FLAG_REVERSED, indices are complemented like keys, to reverse ties too.
fn index_of_column(column: u32) -> u32 {
    return select(column, ~column, flagged(FLAG_REVERSED));
}

// Returns the index of entry `at` in scratch. Entries are stored as separate arrays, numbers.plane words apart: one for each word of the
// key, and then one for the index.
fn entry_index(at: u32) -> u32 {
    return scratch[at + KEY_WORDS * numbers.plane];
}

fn entry_store(at: u32, key: Key, index: u32) {
    key_store(at, key);
    scratch[at + KEY_WORDS * numbers.plane] = index;
}
