// SPDX-License-Identifier: AGPL-3.0-or-later
// step_words.wgsl - a step of the filter's sweep over contiguous elements of up to 32 bits, which are loaded and compared by words.
// Bit u * PER_WORD + e is element e of word at + u * loaders(). Positions count elements from the start of the part's first word.
//
// A whole key costs too many instructions here. An element's ordinal orders as its key does, but tells apart the zeros and the NaNs. It is
// the key without those two cases, rotated so that the NaNs of both signs meet at the end where their key is:
//
//     before the rotation   | NaN | -inf ... -0 | +0 ... inf | NaN |
//     NaN last              | -inf ... -0 | +0 ... inf | NaN | NaN |

const IN_LOAD = PER_WORD;
const ONES = 0xffffffffu / MASK; // a 1 in each element of a word
const BELOW_TOP = 32u - BITS;    // the bits below a word's top element

var<private> loaded: array<u32, UNROLL>;

// A bound on entries, prepared for comparisons with ordinals (see above). The ordinals are shifted to the top bits of a word.
struct Limit {
    with_ties: u32,    // the greatest ordinal that has the bound's key
    without_ties: u32, // the greatest ordinal that has a smaller key
    any_before: u32,   // all ones if a smaller key exists, and otherwise 0
    cut: u32,          // ties pass if they are before this position, or with FLAG_REVERSED, from it on
}

// Returns the number of bit patterns that are NaNs of one sign, or 0 for an integer type.
fn nan_count() -> u32 {
    return select(0u, (MASK >> 1u) - numbers.infinity.x, numbers.negative_zero.x != 0u);
}

fn nan_is_first() -> bool {
    return numbers.negative_zero.x != 0u && numbers.nan_key.x == 0u;
}

// Returns the greatest ordinal whose key is at most `key`, shifted to the top of the word, with ones below. Such an ordinal must exist.
fn last_ordinal(key: Key) -> u32 {
    var last = key;
    // The two zeros share a key, but have two ordinals. In descending order, MASK >> 1 is their key, and -0 comes one ordinal later. In
    // ascending order, MASK >> 1 is the position of -0, but their key is one greater, so -0 must be excluded.
    if (numbers.negative_zero.x != 0u && key == MASK >> 1u) {
        last = select(key - 1u, key + 1u, (numbers.flip.x & 1u) != 0u);
    }
    last = min(last, MASK - nan_count());
    if (nan_is_first()) {
        last = max(last, nan_count() - 1u) + nan_count();
    } else {
        last = select(last - nan_count(), MASK, key >= MASK);
    }
    return (last << BELOW_TOP) | ((1u << BELOW_TOP) - 1u);
}

fn skew_of(part: Part) -> u32 {
    return (part.base + part.first) % PER_WORD;
}

fn limit_of(part: Part, entry: Entry, is_included: bool) -> Limit {
    let first_key = select(nan_count(), 0u, nan_is_first());
    let column = min(index_of_column(entry.index), part.first + part.count) + select(0u, 1u, is_included != flagged(FLAG_REVERSED));
    return Limit(last_ordinal(entry.key), last_ordinal(entry.key - 1u), select(0u, 0xffffffffu, entry.key > first_key),
                 max(column, part.first) - part.first + skew_of(part));
}

fn loads_of(part: Part) -> u32 {
    return (skew_of(part) + part.count + PER_WORD - 1u) / PER_WORD;
}

fn load_step(part: Part, at: u32) {
    // The mask changes nothing, as no binding has 2^30 words. But it rules out overflow, so compilers use one address register for all
    // loads.
    let word = ((part.base + part.first) / PER_WORD + at) & 0x3fffffffu;
    @each loaded[$] = input[word + $u * loaders()];
    if (COUNT_READS) {
        reads += UNROLL * PER_WORD;
    }
}

fn word_up_to(word: u32, bit: u32, rotation: u32, ordinal: u32) -> u32 {
    let toggle = (numbers.flip.x ^ numbers.negative_fill.x) - numbers.flip.x;
    let keys = word ^ (((word >> (BITS - 1u)) & ONES) * toggle + numbers.flip.x * ONES);
    var mask = 0u;
    @each 4 let ordinal$ = (keys << (BELOW_TOP - $u % PER_WORD * BITS)) + rotation;
    @each 4 mask |= select(0u, 1u << (bit + $u % PER_WORD), $u < PER_WORD && ordinal$ <= ordinal);
    return mask;
}

fn step_up_to(ordinal: u32) -> u32 {
    let rotation = select(0u - nan_count(), nan_count(), nan_is_first()) << BELOW_TOP;
    var mask = 0u;
    @each mask |= word_up_to(loaded[$], $u * PER_WORD, rotation, ordinal);
    return mask;
}

// Returns a bit mask of the loaded elements that sort before `limit`. Usually the ties of a step either all pass or all fail, and one
// comparison per element is enough. Only the step that contains limit.cut needs two.
fn step_before(part: Part, at: u32, limit: Limit) -> u32 {
    let ties = step_below(at, limit.cut) ^ select(0u, 0xffffffffu, flagged(FLAG_REVERSED));
    var mask = step_up_to(select(limit.with_ties, limit.without_ties, ties == 0u));
    if (ties == 0u) {
        mask &= limit.any_before;
    } else if (ties != 0xffffffffu) {
        mask &= ties | (step_up_to(limit.without_ties) & limit.any_before);
    }
    return mask;
}
