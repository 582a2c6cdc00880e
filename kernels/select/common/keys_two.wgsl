// SPDX-License-Identifier: AGPL-3.0-or-later
// keys_two.wgsl - elements of 64 bits and their keys, in two words: x the high one, y the low one.

const KEY_WORDS = 2u;

alias Element = vec2<u32>;
alias Key = vec2<u32>;

// Returns the raw bits of the input element at offset `at`, which is counted in elements.
fn element_at(at: u32) -> Element {
    return vec2(input[at * 2u + 1u], input[at * 2u]);
}

// The 64-bit constants in `numbers` are stored low word first, whereas keys have the high word first. Hence the .yx here and below.
fn is_nan(bits: Element) -> bool {
    return key_before(numbers.infinity.yx, vec2(bits.x & 0x7fffffffu, bits.y));
}

// Converts an element's bits to its order-preserving unsigned key, like st_key_of() in C. It is branch-free, so lanes do not diverge.
fn key_of(bits: Element) -> Key {
    let plain = select(bits, vec2(0u), key_equal(bits, numbers.negative_zero.yx));
    let key = plain ^ (vec2(0u - (plain.x >> 31u)) & numbers.negative_fill.yx) ^ numbers.flip.yx;
    return select(key, numbers.nan_key.yx, is_nan(bits));
}

fn key_of_nan() -> Key {
    return numbers.nan_key.yx;
}

// Returns whether several bit patterns map to this key, so that it cannot be inverted. That is so for floats: -0 and +0, and all NaNs.
fn key_is_ambiguous(key: Key) -> bool {
    return numbers.negative_zero.y != 0u && (key_equal(key, numbers.flip.yx) || key_equal(key, numbers.nan_key.yx));
}

// The inverse of key_of(). Valid only if key_is_ambiguous(key) is false.
fn element_of_key(key: Key) -> Element {
    let folded = key ^ numbers.flip.yx;
    return folded ^ (vec2(0u - (folded.x >> 31u)) & numbers.negative_fill.yx);
}

fn key_before(a: Key, b: Key) -> bool {
    return (a.x < b.x) | ((a.x == b.x) & (a.y < b.y)); // || and && would be branches
}

fn key_equal(a: Key, b: Key) -> bool {
    return all(a == b);
}

fn key_word(key: Key, word: u32) -> u32 {
    return select(key.y, key.x, word == 0u);
}

fn key_of_words(high: u32, low: u32) -> Key {
    return vec2(high, low);
}

// Returns whether the first `words` words of the two keys are equal.
fn key_agrees(a: Key, b: Key, words: u32) -> bool {
    return words == 0u || (a.x == b.x && (words == 1u || a.y == b.y));
}

// Returns the key's 8-bit digit number `digit`. Digit 0 is the most significant.
fn key_digit(key: Key, digit: u32) -> u32 {
    return (select(key.y, key.x, digit < 4u) >> (24u - (digit % 4u) * 8u)) & 0xffu;
}

// Returns whether the two keys are equal in their `digits` most significant 8-bit digits.
fn key_leads(a: Key, b: Key, digits: u32) -> bool {
    let differ = a ^ b;
    let high = min(digits, 4u);
    let low = digits - high;
    return (high == 0u || differ.x >> (32u - high * 8u) == 0u) && (low == 0u || differ.y >> (32u - low * 8u) == 0u);
}

fn key_with_digit(key: Key, digit: u32, value: u32) -> Key {
    let placed = value << (24u - (digit % 4u) * 8u);
    return key | select(vec2(0u, placed), vec2(placed, 0u), digit < 4u);
}

fn value_store(at: u32, bits: Element) {
    atomicStore(&values[at * 2u], bits.y);
    atomicStore(&values[at * 2u + 1u], bits.x);
}

// Loads a key from scratch, which holds an array of the high words, and numbers.plane words later an array of the low words.
fn key_load(at: u32) -> Key {
    return vec2(scratch[at], scratch[at + numbers.plane]);
}

fn key_store(at: u32, key: Key) {
    scratch[at] = key.x;
    scratch[at + numbers.plane] = key.y;
}
