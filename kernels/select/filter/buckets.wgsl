// SPDX-License-Identifier: AGPL-3.0-or-later
// buckets.wgsl - a monotone map from entries to BINS buckets, fitted to the least and the greatest key, and its inverse.
//
// The bucket is the leading bits of (major - its least value). If that takes fewer bits than a bucket's number has, the leading bits of
// the minor word fill the rest, so that equal keys spread by index. Major and minor are the key and the index. Of 64-bit keys they are the
// two words, or the low word and the index if all high words are equal.
//
// With 256 buckets, keys 1000 to 1063 and indices below 4096: the entry (1005, 3000) is in bucket (5 << 2) | (3000 >> 10) = 22.
//
// If the upper bound cuts through the entries of one key, they may be most of the window, as zeros are after a ReLU. These ties get the
// upper half of the buckets, by their index, so the histogram's prefix sum places them too. The other keys are fitted to the lower half.

const LOG_BINS = 31u - countLeadingZeros(BINS);

struct Buckets {
    least: Key,      // word by word,
    greatest: Key,   // so no entry need have these keys
    gap: u32,        // see squeezed()
    bend: u32,       // see bent()
    lift: u32,
    base: u32,       // the least major, squeezed and bent
    down: u32,       // low bits of the major that do not count
    up: u32,         // bits that the minor fills
    minor_base: u32,
    minor_span: u32,
    minor_down: u32,
    has_ties: bool,  // the key of bounds.high has the upper half,
    tie_down: u32,   // where so many low bits of an index do not count
}

// Returns the word of a constant in `numbers` (such as numbers.flip) that lines up with a key's most significant word. These constants are
// stored low word first.
fn leading_word(pair: vec2<u32>) -> u32 {
    return select(pair.x, pair.y, KEY_WORDS == 2u);
}

// Maps all keys within `gap` of the key of zero to one value, and moves the greater keys down to close the hole. Nearly all keys between a
// negative and a positive float, such as -1 and 1, belong to tiny numbers, which would otherwise take up most of the buckets.
fn squeezed(word: u32, gap: u32) -> u32 {
    return min(word, max(word, leading_word(numbers.flip) + gap) - 2u * gap);
}

// A piecewise linear map, which compresses the keys below a threshold (the knee) by map.bend bits. Adding map.lift makes the two pieces
// meet at the knee.
//
// The best keys of a row are densest near the k-th one, and may begin with infinities or other outliers. The compression leaves half of the
// buckets to the last two octaves (factors of 2 in value). In the second round, which sorts by column, the columns of ties cluster in the
// same way.
fn bent(map: Buckets, word: u32) -> u32 {
    return max(word, (word >> map.bend) + map.lift);
}

fn octave_keys() -> u32 {
    return leading_word(numbers.negative_zero) - leading_word(numbers.infinity);
}

// Returns the `gap` for squeezed(), for float keys from `least` to `greatest`. It is chosen so that `octaves` powers of two stay distinct
// below the largest magnitude on the shorter side of zero. Returns 0 if the range does not include the key of zero.
fn gap_of(least: u32, greatest: u32, octaves: u32) -> u32 {
    let zero = leading_word(numbers.flip);
    if (zero < least || greatest < zero) {
        return 0u;
    }
    let reach = select(min(zero - least, greatest - zero), greatest - least, zero == least || zero == greatest);
    return min(reach - min(reach, octaves * octave_keys()), min(zero, ~zero));
}

fn bit_length(value: u32) -> u32 {
    return 32u - countLeadingZeros(value);
}

fn splits_high_words(map: Buckets) -> bool {
    return KEY_WORDS == 2u && key_word(map.least, 0u) != key_word(map.greatest, 0u);
}

fn major_of(map: Buckets, key: Key) -> u32 {
    return select(key_word(key, 1u), key_word(key, 0u), splits_high_words(map));
}

// Returns the key's major word (see the top of this file) after squeezed() and bent(). Buckets divide this scale evenly.
fn scaled(map: Buckets, key: Key) -> u32 {
    return bent(map, squeezed(major_of(map, key), map.gap));
}

// Fits a bucket map to the keys from `least` to `greatest`.
//     grid             the number of low bits that are equal in all keys, as in bfloat16 logits that were converted to float32
//     indices          the least and the greatest index that an entry may have
//     octaves          passed to gap_of(); 0 disables squeezed() and bent() for floats
//     are_first_ranks  the keys are only the best ones of their row, so bent() applies
//     has_ties         entries with the key of bounds.high get the upper half of the buckets, and `greatest` excludes that key
fn buckets_for(least: Key, greatest: Key, grid: u32, indices: vec2<u32>, octaves: u32, are_first_ranks: bool, has_ties: bool) -> Buckets {
    var map: Buckets;
    map.least = least;
    map.greatest = greatest;
    map.has_ties = has_ties;
    map.base = major_of(map, least);
    var top = major_of(map, greatest);
    var crowded = select(0u, max(top - tied_columns, BINS), ROUNDS == 2u && tied_columns != 0u); // keys behind the knee
    if (octaves != 0u && leading_word(numbers.negative_zero) != 0u && (KEY_WORDS == 1u || splits_high_words(map))) {
        // If the tied key is over an octave past all other keys, as with the -inf of masked logits, then these other keys are all of the
        // row's remaining values, not only its best ones. They do not cluster at the end, so they are not compressed.
        let are_all_others = has_ties && key_word(bounds.high.key, 0u) - top > octave_keys();
        crowded = select(0u, 2u * octave_keys(), are_first_ranks && !are_all_others);
        map.gap = gap_of(map.base, top, octaves);
        map.base = squeezed(map.base, map.gap);
        top = squeezed(top, map.gap);
    }
    if (crowded != 0u && (top - map.base) / 2u > crowded) {
        let knee = top - crowded;
        map.bend = bit_length(knee - map.base) - bit_length(crowded / 2u);
        map.lift = knee - (knee >> map.bend);
        map.base = bent(map, map.base);
    }
    let bits = bit_length(top - map.base);
    let bucket_bits = select(LOG_BINS, LOG_BINS - 1u, has_ties);
    map.down = bits - min(bits, bucket_bits);
    // squeezed() and bent() map different keys to one value. Splitting such a value by the minor word would break the order of keys.
    if ((map.gap | map.bend) == 0u) {
        map.down = max(map.down, min(bits, grid));
        map.up = bucket_bits - (bits - map.down);
    }
    let minors = select(indices, vec2(key_word(least, 1u), key_word(greatest, 1u)), splits_high_words(map));
    map.minor_base = minors.x;
    map.minor_span = minors.y - minors.x;
    map.minor_down = min(max(bit_length(map.minor_span), map.up) - map.up, 31u);
    return map;
}

// Returns the entry's bucket. The result is below BINS even for an entry outside the fitted range, which can occur if the input changes
// during the call.
fn bucket_of(map: Buckets, entry: Entry) -> u32 {
    let major = (scaled(map, entry.key) - map.base) >> map.down;
    let minor = (select(entry.index, key_word(entry.key, 1u), splits_high_words(map)) - map.minor_base) >> map.minor_down;
    let by_key = (major << map.up) | (minor & ((1u << map.up) - 1u));
    let by_index = (entry.index + ~bounds.high.index) >> map.tie_down; // counted back from the last bucket
    return select(by_key, by_index, map.has_ties & key_equal(entry.key, bounds.high.key)) & (BINS - 1u);
}

fn is_top_bucket(map: Buckets, bucket: u32) -> bool {
    return (map.up == 0u) & (bucket == (scaled(map, map.greatest) - map.base) >> map.down);
}

fn entry_of_words(map: Buckets, major: u32, minor: u32, rest: u32) -> Entry {
    if (splits_high_words(map)) {
        return Entry(key_of_words(major, minor), rest);
    }
    return Entry(key_of_words(select(major, key_word(map.least, 0u), KEY_WORDS == 2u), major), minor);
}

// The inverse of bucket_of(): returns the range of entries that map to `bucket`, clamped to `within`. The bucket must not be empty.
fn bucket_range(map: Buckets, bucket: u32, within: Range) -> Range {
    let lump = leading_word(numbers.flip) - map.gap;
    var first = map.base + ((bucket >> map.up) << map.down);
    let top = scaled(map, map.greatest);
    let knee = top - 2u * octave_keys();
    var last = first + min((1u << map.down) - 1u, top - first);
    if (map.bend != 0u && first <= knee) {
        first = max((first - map.lift) << map.bend, squeezed(major_of(map, map.least), map.gap));
        last = select(last, ((last - map.lift + 1u) << map.bend) - 1u, last < knee);
    }
    var minors = vec2(0u, 0xffffffffu);
    if (map.up != 0u) {
        last = first; // the bucket has one key, even if `down` drops a grid's bits
        let offset = (bucket & ((1u << map.up) - 1u)) << map.minor_down;
        minors = vec2(map.minor_base + offset) + vec2(0u, min((1u << map.minor_down) - 1u, map.minor_span - offset));
    }
    var range = Range(entry_of_words(map, first + select(0u, 2u * map.gap, first > lump), minors.x, 0u),
                      entry_of_words(map, last + select(0u, 2u * map.gap, last >= lump), minors.y, 0xffffffffu));
    if (map.has_ties && bucket >= BINS / 2u) {
        let index = within.high.index - ((BINS - 1u - bucket) << map.tie_down);
        range = Range(Entry(within.high.key, index - min(index, (1u << map.tie_down) - 1u)), Entry(within.high.key, index));
    }
    if (precedes(range.low, within.low)) {
        range.low = within.low;
    }
    if (precedes(within.high, range.high)) {
        range.high = within.high;
    }
    return range;
}
