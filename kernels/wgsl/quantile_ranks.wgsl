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

// Such methods have two windows for each quantile. Each index is followed by the weight of its element.
fn interpolates() -> bool {
    return quantile_method() == METHOD_LINEAR || quantile_method() == METHOD_MIDPOINT;
}

fn window_number(part: Part) -> u32 {
    if (WINDOWED) {
        return part.row % window_count();
    }
    return numbers.extra[6].y;
}

fn high_product(a: u32, b: u32) -> u32 {
    let first = (a >> 16u) * (b & 0xffffu) + (((a & 0xffffu) * (b & 0xffffu)) >> 16u);
    let second = (a & 0xffffu) * (b >> 16u) + (first & 0xffffu);
    return (a >> 16u) * (b >> 16u) + (first >> 16u) + (second >> 16u);
}

// Fixed-point numbers have a whole part (x), and 64 bits of a fraction (y, z).
fn fixed_sum(a: vec3<u32>, b: vec3<u32>) -> vec3<u32> {
    let low = a.z + b.z;
    let middle = a.y + b.y;
    let carried = middle + select(0u, 1u, low < a.z);
    return vec3(a.x + b.x + select(0u, 1u, middle < a.y || carried < middle), carried, low);
}

// A word with so many low bits set. A count beyond 0 to 32 is clamped.
fn low_bits(count: i32) -> u32 {
    if (count <= 0) {
        return 0u;
    }
    return 0xffffffffu >> (32u - min(u32(count), 32u));
}

// Rounds to 53 significant bits, with ties to even.
fn as_float64(exact: vec3<u32>) -> vec3<u32> {
    let dropped = 43 - i32(countLeadingZeros(exact.x) + select(0u, countLeadingZeros(exact.y), exact.x == 0u));
    if (dropped <= 0) {
        return exact;
    }
    let last_kept = (select(exact.y, exact.z, dropped < 32) >> (u32(dropped) % 32u)) & 1u;
    let raised = fixed_sum(fixed_sum(exact, vec3(0u, low_bits(dropped - 33), low_bits(dropped - 1))), vec3(0u, 0u, last_kept));
    return vec3(raised.x, raised.y & ~low_bits(dropped - 32), raised.z & ~low_bits(dropped));
}

// The position of a window's quantile among `count` >= 1 numbers. Each q is a fraction of 64 bits, low word first.
fn quantile_position(window: u32, count: u32) -> vec3<u32> {
    let word = 2u * select(window, window / 2u, interpolates());
    let low = numbers.extra[2u + word / 4u][word % 4u];
    let high = numbers.extra[2u + word / 4u][word % 4u + 1u];
    let last = count - 1u;
    return as_float64(fixed_sum(vec3(high_product(high, last), high * last, 0u), vec3(0u, high_product(low, last), low * last)));
}

// The weight of the lower or the upper neighbor. Each is accurate by itself, however close to 0.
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

// Whether a row with so many NaNs has quantiles. If not, its first NaN stands for them.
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

// The first rank of a window in a row with so many NaNs, which sort last.
fn quantile_rank(part: Part, window: u32, nans: u32) -> u32 {
    if (nans == 0u && quantile_method() == METHOD_GIVEN) {
        return numbers.extra[2u + window / 4u][window % 4u];
    }
    let position = row_position(part, window, nans);
    var rises = (is_upper_neighbor(window) || quantile_method() == METHOD_HIGHER) && (position.y | position.z) != 0u;
    if (quantile_method() == METHOD_NEAREST) {
        rises = position.y > 0x80000000u || (position.y == 0x80000000u && (position.z | (position.x & 1u)) != 0u);
    }
    let rank = position.x + select(0u, 1u, rises);
    return min(rank - min(rank, (numbers.width - 1u) / 2u), part.length - numbers.width);
}

// Writes what the interpolation needs besides the elements of a window, which begins at rank `first` and at output `place`.
fn quantile_report(part: Part, window: u32, nans: u32, first: u32, place: u32) {
    let at = numbers.indices_base + part.output_row * numbers.indices_stride + place;
    if (flagged(FLAG_COUNTS)) {
        indices[2u * at] = part.length - nans;
        indices[2u * at + 1u] = first;
    } else if (interpolates()) {
        indices[2u * at + 2u] = bitcast<u32>(neighbor_weight(row_position(part, window, nans), is_upper_neighbor(window)));
    }
}
