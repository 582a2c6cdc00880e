// SPDX-License-Identifier: AGPL-3.0-or-later
// sample.wgsl - the filter's stratified sample: a part is divided into equal stretches, and one pseudorandom element is drawn from each.
//
// The draws are independent, whatever the order of the data. So the number that fall among a part's first ranks varies no more than a
// binomial one, and less for sorted or smooth data. Runs of neighbors would be cheaper to load, but in a smooth row they count as one.

fn sample_bits() -> u32 {
    return numbers.extra[0].z;
}

// Returns the position in the part of draw `number`. Must agree with st_gpu_sampled_place() in C, which checks use to build rows for which
// the sample is misleading.
fn sampled_place(part: Part, number: u32) -> u32 {
    let bits = sample_bits();
    // With WRITES_LISTS, all pieces of a row draw the same sample. Each starts at a different draw, so they do not all wait for one
    // address.
    let draw = (number + select(0u, (part.piece << bits) >> piece_bits(), WRITES_LISTS)) & ((1u << bits) - 1u);
    let stretch = part.count >> bits;
    var hash = (draw + 1u) * 0x9e3779b9u;
    hash = (hash ^ (hash >> 15u)) * 0x85ebca6bu;
    // Scale the hash to an offset in [0, stretch) without overflowing 32 bits. The top 12 bits pick one of 4,096 equal intervals, and the
    // next 12 bits an offset in that interval, which matters only for long stretches.
    let coarse = (hash >> 20u) * (stretch >> 12u) + (((hash >> 20u) * (stretch & 0xfffu)) >> 12u);
    let offset = coarse + ((((hash >> 8u) & 0xfffu) * (stretch >> 12u)) >> 12u);
    return draw * stretch + ((draw * (part.count - (stretch << bits))) >> bits) + offset;
}

// Returns two ranks in a sample of `draws` elements that very likely enclose the ranks [lo, hi) of all `count` elements. The margin is four
// binomial standard deviations, plus 2. filter_sizes.c has the same formula.
fn sample_ranks(draws: f32, count: u32, lo: u32, hi: u32) -> vec2<f32> {
    let below = f32(lo) / f32(count);
    let within = f32(hi) / f32(count);
    return vec2(draws * below - 4.0f * sqrt(draws * below * max(1.0f - below, 0.0f)) - 2.0f,
                draws * within + 4.0f * sqrt(draws * within * max(1.0f - within, 0.0f)) + 2.0f);
}
