// SPDX-License-Identifier: AGPL-3.0-or-later
// buckets.wgsl - a monotone map from entries to BINS buckets, fitted to the least and the greatest key, and its inverse.
//
// The bucket is the leading bits of (major - its least value). If that takes fewer bits than a bucket's number has, the leading bits of
// the minor word fill the rest, so that equal keys spread by index. Major and minor are the key and the index. Of 64-bit keys they are the
// two words, or the low word and the index if all high words are equal.
//
// With 256 buckets, keys 1000 to 1063 and indices below 4096: the entry (1005, 3000) is in bucket (5 << 2) | (3000 >> 10) = 22.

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
}

// The word of a constant of the order that belongs to a key's first word.
fn leading_word(pair: vec2<u32>) -> u32 {
    return select(pair.x, pair.y, KEY_WORDS == 2u);
}

// Nearly all keys between two floats of opposite signs are those of tiny numbers. So keys within `gap` of zero's count as one.
fn squeezed(word: u32, gap: u32) -> u32 {
    return min(word, max(word, leading_word(numbers.flip) + gap) - 2u * gap);
}

// The first ranks of a row crowd toward the last of them, and may begin with infinities or other outliers. So the keys before a knee move
// together by `bend` bits, and leave half of the buckets to the last two octaves. `lift` keeps the knee in its place.
fn bent(map: Buckets, word: u32) -> u32 {
    return max(word, (word >> map.bend) + map.lift);
}

fn octave_keys() -> u32 {
    return leading_word(numbers.negative_zero) - leading_word(numbers.infinity);
}

fn knee_below(top: u32) -> u32 {
    return top - 2u * octave_keys();
}

// The gap that leaves so many octaves below the smaller side's largest magnitude; 0 unless these keys of floats reach zero's.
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

// A key's major on the scale of the buckets.
fn scaled(map: Buckets, key: Key) -> u32 {
    return bent(map, squeezed(major_of(map, key), map.gap));
}

// `indices` has the least and the greatest index that an entry may have. With 0 octaves, keys are neither squeezed nor bent.
fn buckets_for(least: Key, greatest: Key, indices: vec2<u32>, octaves: u32, are_first_ranks: bool) -> Buckets {
    var map: Buckets;
    map.least = least;
    map.greatest = greatest;
    map.base = major_of(map, least);
    var top = major_of(map, greatest);
    if (octaves != 0u && leading_word(numbers.negative_zero) != 0u && (KEY_WORDS == 1u || splits_high_words(map))) {
        map.gap = gap_of(map.base, top, octaves);
        map.base = squeezed(map.base, map.gap);
        top = squeezed(top, map.gap);
        if (are_first_ranks && top - map.base > 4u * octave_keys()) {
            let knee = knee_below(top);
            map.bend = bit_length(knee - map.base) - bit_length(octave_keys());
            map.lift = knee - (knee >> map.bend);
            map.base = bent(map, map.base);
        }
    }
    let bits = bit_length(top - map.base);
    map.down = bits - min(bits, LOG_BINS);
    // Keys that count as one must not be ordered by their minors.
    map.up = select(LOG_BINS - min(bits, LOG_BINS), 0u, (map.gap | map.bend) != 0u);
    let minors = select(indices, vec2(key_word(least, 1u), key_word(greatest, 1u)), splits_high_words(map));
    map.minor_base = minors.x;
    map.minor_span = minors.y - minors.x;
    map.minor_down = min(max(bit_length(map.minor_span), map.up) - map.up, 31u);
    return map;
}

// The result is below BINS for any entry, since the input may change during a call.
fn bucket_of(map: Buckets, entry: Entry) -> u32 {
    let major = (scaled(map, entry.key) - map.base) >> map.down;
    let minor = (select(entry.index, key_word(entry.key, 1u), splits_high_words(map)) - map.minor_base) >> map.minor_down;
    return ((major << map.up) | (minor & ((1u << map.up) - 1u))) & (BINS - 1u);
}

fn entry_of_words(map: Buckets, major: u32, minor: u32, rest: u32) -> Entry {
    if (splits_high_words(map)) {
        return Entry(key_of_words(major, minor), rest);
    }
    return Entry(key_of_words(select(major, key_word(map.least, 0u), KEY_WORDS == 2u), major), minor);
}

// The entries of `within` that fall into a bucket which is not empty.
fn bucket_range(map: Buckets, bucket: u32, within: Range) -> Range {
    let lump = leading_word(numbers.flip) - map.gap;
    var first = map.base + ((bucket >> map.up) << map.down);
    let top = scaled(map, map.greatest);
    var last = first + min((1u << map.down) - 1u, top - first);
    if (map.bend != 0u && first <= knee_below(top)) {
        first = max((first - map.lift) << map.bend, squeezed(major_of(map, map.least), map.gap));
        last = select(last, ((last - map.lift + 1u) << map.bend) - 1u, last < knee_below(top));
    }
    var minors = vec2(0u, 0xffffffffu);
    if (map.up != 0u) {
        let offset = (bucket & ((1u << map.up) - 1u)) << map.minor_down;
        minors = vec2(map.minor_base + offset) + vec2(0u, min((1u << map.minor_down) - 1u, map.minor_span - offset));
    }
    var range = Range(entry_of_words(map, first + select(0u, 2u * map.gap, first > lump), minors.x, 0u),
                      entry_of_words(map, last + select(0u, 2u * map.gap, last >= lump), minors.y, 0xffffffffu));
    if (precedes(range.low, within.low)) {
        range.low = within.low;
    }
    if (precedes(within.high, range.high)) {
        range.high = within.high;
    }
    return range;
}
