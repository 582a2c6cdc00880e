// SPDX-License-Identifier: AGPL-3.0-or-later
// held_keys.wgsl - each thread holds UNROLL keys of up to 32 bits in its registers. The kernel defines RUN.
//
// A run of RUN adjacent threads loads RUN * UNROLL consecutive columns. With RUN and UNROLL of 4:
//
//     thread 0 holds columns   0 4 8 12
//     thread 1                 1 5 9 13
//
// Columns beyond the part's end get the greatest key. They lose every tie by their index, so they rank after all others.
//
// These keys sort like those of key_of(), but take fewer instructions. A float is first converted from sign and magnitude to two's
// complement, which makes -0 equal to +0. An addition moves -inf to 0, so that the NaNs of both signs lie beyond +inf, where a minimum makes
// them equal. A multiplication then sets the direction, and a wrapping addition takes NaN to the end of the order where it belongs.

const BELOW_TOP = 32u - BITS; // keys lie in the top bits of a word, where they wrap around without a mask
const LAST_KEY = MASK << BELOW_TOP;

var<private> keys: array<u32, UNROLL>;

// A key is min(two's complement + offset, greatest) * direction + rotation.
struct Conversion {
    offset: u32,
    greatest: u32,
    direction: u32,
    rotation: u32,
}

fn is_float() -> bool {
    return numbers.negative_zero.x != 0u;
}

fn conversion() -> Conversion {
    let is_descending = (numbers.flip.x & 1u) != 0u;
    let direction = select(1u, 0xffffffffu, is_descending);
    if (!is_float()) {
        return Conversion(0u, LAST_KEY, direction, numbers.flip.x << BELOW_TOP);
    }
    let infinity = numbers.infinity.x << BELOW_TOP;
    let nan = 2u * infinity + (1u << BELOW_TOP);
    return Conversion(infinity, nan, direction, select(select(0u, 2u * infinity, is_descending), 0u - nan * direction, key_of_nan() == 0u));
}

// Converts a float between sign and magnitude and two's complement, in either direction. An integer stays as it is.
fn complemented(top: u32) -> u32 {
    let sign_bit = numbers.negative_zero.x << BELOW_TOP;
    return select(top, sign_bit - top, top > sign_bit - 1u);
}

fn held_key(top: u32, to: Conversion) -> u32 {
    return min(complemented(top) + to.offset, to.greatest) * to.direction + to.rotation;
}

// Loads this thread's keys. `first` is the first column of its run within the part, and at most part.count.
fn load_keys(part: Part, first: u32, thread: u32) {
    let column = first + thread % RUN;
    let to = conversion();
    if (RUN * UNROLL <= part.count - first && is_contiguous()) {
        // The mask changes nothing, as no binding has 2^30 words. But it rules out overflow, so compilers use one address register for all
        // loads.
        let at = part.base + part.first + column;
        let word = (at / PER_WORD) & 0x3fffffffu;
        @each keys[$] = held_key((input[word + $u * RUN / PER_WORD] << (BELOW_TOP - at % PER_WORD * BITS)) & LAST_KEY, to);
        reads += UNROLL;
    } else if (first < part.count) {
        let present = (part.count + RUN - 1u - column) / RUN;
        @each keys[$] = select(LAST_KEY, held_key(item_at(part, column + $u * RUN, part.count) << BELOW_TOP, to), $u < present);
    } else {
        @each keys[$] = LAST_KEY;
    }
}

// Returns the least distance of this thread's keys from `low`. That of a smaller key wraps around, and so exceeds those of all others.
fn least_distance(low: u32) -> u32 {
    var distance = 0xffffffffu;
    @each distance = min(distance, keys[$] - low);
    return distance;
}

// The end of a kernel that has subgroups only on CUDA and HIP, which cut no loops.
fn report_held() {
    report_reads();
    if (LANES == 0u) {
        report_loops();
    }
}
