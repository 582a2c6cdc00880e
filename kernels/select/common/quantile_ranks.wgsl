// SPDX-License-Identifier: AGPL-3.0-or-later
// quantile_ranks.wgsl - with FLAG_QUANTILES, a row's rank depends on its number of NaNs, which the selection counts as it goes.
//
// Of n numbers, the quantile is at q (n - 1). The CPU rounds that product to float64, so that 0.29 * 100 is just below 29. WGSL has no
// float64, so the same rounding is done here in fixed point. A window is the quantile, one of its two neighbors, or a few ranks around it:
// see st_gpu_row_quantiles.

const METHOD_LINEAR = 0u;
const METHOD_HIGHER = 2u;
const METHOD_MIDPOINT = 3u;
const METHOD_NEAREST = 4u;
const METHOD_GIVEN = 5u;

fn key_is_nan(key: Key) -> bool {
    return key_equal(key, key_of_nan());
}

fn quantile_method() -> u32 {
    return numbers.extra[6].x;
}

// Returns whether the method interpolates between two elements. Each quantile then has two windows: its lower and its upper neighbor. In
// the output indices, each neighbor's index is followed by its weight.
fn interpolates() -> bool {
    return quantile_method() == METHOD_LINEAR || quantile_method() == METHOD_MIDPOINT;
}

fn window_number(part: Part) -> u32 {
    if (WINDOWED) {
        return part.row % window_count();
    }
    return numbers.extra[6].y;
}

// Returns the high 32 bits of the 64-bit product a * b.
fn high_product(a: u32, b: u32) -> u32 {
    let first = (a >> 16u) * (b & 0xffffu) + (((a & 0xffffu) * (b & 0xffffu)) >> 16u);
    let second = (a & 0xffffu) * (b >> 16u) + (first & 0xffffu);
    return (a >> 16u) * (b >> 16u) + (first >> 16u) + (second >> 16u);
}

// Adds two 96-bit fixed-point numbers: x is the integer part, and y and z are the high and the low word of the fraction.
fn fixed_sum(a: vec3<u32>, b: vec3<u32>) -> vec3<u32> {
    let low = a.z + b.z;
    let middle = a.y + b.y;
    let carried = middle + select(0u, 1u, low < a.z);
    return vec3(a.x + b.x + select(0u, 1u, middle < a.y || carried < middle), carried, low);
}

// Returns a mask of the `count` lowest bits. `count` is clamped to the range 0 to 32.
fn low_bits(count: i32) -> u32 {
    if (count <= 0) {
        return 0u;
    }
    return 0xffffffffu >> (32u - min(u32(count), 32u));
}

// Rounds a fixed-point number to the 53 significant bits of a float64, with ties to even.
fn as_float64(exact: vec3<u32>) -> vec3<u32> {
    // Of the 96 bits, 96 - 53 = 43 are dropped, less one for each leading zero.
    let dropped = 43 - i32(countLeadingZeros(exact.x) + select(0u, countLeadingZeros(exact.y), exact.x == 0u));
    if (dropped <= 0) {
        return exact;
    }

    let last_kept = (select(exact.y, exact.z, dropped < 32) >> (u32(dropped) % 32u)) & 1u;
    let raised = fixed_sum(fixed_sum(exact, vec3(0u, low_bits(dropped - 33), low_bits(dropped - 1))), vec3(0u, 0u, last_kept));
    return vec3(raised.x, raised.y & ~low_bits(dropped - 32), raised.z & ~low_bits(dropped));
}

// Returns q * (count - 1) in fixed point: the fractional rank of the window's quantile among count >= 1 values. numbers.extra holds each q
// as a 64-bit binary fraction, low word first.
fn quantile_position(window: u32, count: u32) -> vec3<u32> {
    let word = 2u * select(window, window / 2u, interpolates());
    let low = numbers.extra[2u + word / 4u][word % 4u];
    let high = numbers.extra[2u + word / 4u][word % 4u + 1u];

    let last = count - 1u;
    return as_float64(fixed_sum(vec3(high_product(high, last), high * last, 0u), vec3(0u, high_product(low, last), low * last)));
}

// Returns the interpolation weight of the lower or the upper neighbor of `position`. The lower weight, 1 - fraction, is computed in fixed
// point, so that both weights stay accurate close to 0.
fn neighbor_weight(position: vec3<u32>, is_upper: bool) -> f32 {
    if ((position.y | position.z) == 0u) {
        return select(1.0, 0.0, is_upper);
    }
    if (quantile_method() == METHOD_MIDPOINT) {
        return 0.5;
    }

    var fraction = position;
    if (!is_upper) {
        fraction = fixed_sum(vec3(0u, ~position.y, ~position.z), vec3(0u, 0u, 1u));
    }
    let unit = bitcast<f32>(0x2f800000u); // 2^-32
    return (f32(fraction.y) + f32(fraction.z) * unit) * unit;
}

// Returns whether a row with `nans` NaNs has quantiles that are not NaN. If it does not, its first NaN is selected instead.
fn has_quantiles(part: Part, nans: u32) -> bool {
    return nans == 0u || (nans < part.length && flagged(FLAG_OMITS_NAN));
}

fn row_position(part: Part, window: u32, nans: u32) -> vec3<u32> {
    if (has_quantiles(part, nans)) {
        return quantile_position(window, part.length - nans);
    }
    return vec3(part.length - nans, 0u, 0u);
}

fn is_upper_neighbor(window: u32) -> bool {
    return interpolates() && window % 2u == 1u;
}

// Returns the first rank of window number `window` in a row with `nans` NaNs. NaNs sort last.
fn quantile_rank(part: Part, window: u32, nans: u32) -> u32 {
    if (nans == 0u && quantile_method() == METHOD_GIVEN) {
        return numbers.extra[2u + window / 4u][window % 4u];
    }
    let position = row_position(part, window, nans);

    var rises = (is_upper_neighbor(window) || quantile_method() == METHOD_HIGHER) && (position.y | position.z) != 0u;
    if (quantile_method() == METHOD_NEAREST) {
        // Round half to even. A fraction of 0x80000000 is one half.
        rises = position.y > 0x80000000u || (position.y == 0x80000000u && (position.z | (position.x & 1u)) != 0u);
    }

    let rank = position.x + select(0u, 1u, rises);
    // Center the window on that rank, and keep it inside the row.
    return min(rank - min(rank, (numbers.width - 1u) / 2u), part.length - numbers.width);
}

// Writes the extra data for interpolation into the output indices, at position `place`. With FLAG_COUNTS, that is the row's number of
// non-NaN values and the window's first rank, `first`. Otherwise, for methods that interpolate, it is the weight of the window's element.
fn quantile_report(part: Part, window: u32, nans: u32, first: u32, place: u32) {
    let at = numbers.indices_base + part.output_row * numbers.indices_stride + place;
    if (flagged(FLAG_COUNTS)) {
        indices[2u * at] = part.length - nans;
        indices[2u * at + 1u] = first;
    } else if (interpolates()) {
        indices[2u * at + 2u] = bitcast<u32>(neighbor_weight(row_position(part, window, nans), is_upper_neighbor(window)));
    }
}
