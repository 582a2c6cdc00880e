// SPDX-License-Identifier: AGPL-3.0-or-later
// offsets_64.wgsl - on CUDA and HIP, loads the elements of rows that span more than 4 GiB. WGSL has no 64-bit integers, so wgsl.h supplies
// load_strided(). Part.base has no meaning here.

fn is_contiguous() -> bool {
    return false;
}

fn element_in_row(row: u32, column: u32) -> Element {
    let row_stride = vec2(numbers.extra[7].x, u32(numbers.row_stride));
    let col_stride = vec2(numbers.extra[7].y, u32(numbers.col_stride));
    let words = load_strided(input, BITS, numbers.input_base, row, row_stride, column, col_stride);
    return key_of_words(words.x, words.y);
}

fn element_of(part: Part, column: u32) -> Element {
    return element_in_row(part.input_row, column);
}
