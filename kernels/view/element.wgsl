// SPDX-License-Identifier: AGPL-3.0-or-later
// element.wgsl - addressing in a strided array of up to 8 dimensions, in row-major order. numbers.extra begins with the extents.

fn extra_of(word: u32) -> u32 {
    return numbers.extra[word / 4u][word % 4u];
}

// Converts a row-major position to an offset from the array's first element, modulo 2^32. The strides are at word `strides` of
// numbers.extra. They are signed, but stored as u32.
fn element_of_position(position: u32, dimensions: u32, strides: u32) -> u32 {
    var left = position;
    var element = 0u;
    for (var dimension = dimensions; dimension > 1u; dimension--) {
        let extent = extra_of(dimension - 1u);
        element += left % extent * extra_of(strides + dimension - 1u);
        left /= extent;
    }
    return element + left * extra_of(strides);
}
