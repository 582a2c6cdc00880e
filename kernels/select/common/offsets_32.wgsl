// SPDX-License-Identifier: AGPL-3.0-or-later
// offsets_32.wgsl - loads the elements of rows that one binding holds.

fn is_contiguous() -> bool {
    return numbers.col_stride == 1;
}

fn element_in_row(row: u32, column: u32) -> Element {
    return element_at(numbers.input_base + row * u32(numbers.row_stride) + column * u32(numbers.col_stride));
}

fn element_of(part: Part, column: u32) -> Element {
    return element_at(part.base + column * u32(numbers.col_stride));
}
