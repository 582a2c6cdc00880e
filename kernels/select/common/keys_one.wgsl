// SPDX-License-Identifier: AGPL-3.0-or-later
// keys_one.wgsl - elements of 8, 16 and 32 bits, and their keys, in one word.

const KEY_WORDS = 1u;
const MASK = 0xffffffffu >> (32u - BITS);
const PER_WORD = 32u / BITS;

alias Element = u32;
alias Key = u32;

// Returns the raw bits of the input element at offset `at`, which is counted in elements.
fn element_at(at: u32) -> Element {
    if (BITS == 32u) {
        return input[at];
    }
    return (input[at / PER_WORD] >> ((at % PER_WORD) * BITS)) & MASK;
}

fn is_nan(bits: Element) -> bool {
    return (bits & (MASK >> 1u)) > numbers.infinity.x;
}

// Converts an element's bits to its order-preserving unsigned key, like st_key_of() in C. It is branch-free, so lanes do not diverge.
fn key_of(bits: Element) -> Key {
    let plain = select(bits, 0u, bits == numbers.negative_zero.x);
    let key = plain ^ ((0u - (plain >> (BITS - 1u))) & numbers.negative_fill.x) ^ numbers.flip.x;
    return select(key, numbers.nan_key.x, is_nan(bits));
}

fn key_of_nan() -> Key {
    return numbers.nan_key.x;
}

// Returns whether several bit patterns map to this key, so that it cannot be inverted. That is so for floats: -0 and +0, and all NaNs.
fn key_is_ambiguous(key: Key) -> bool {
    return (numbers.negative_zero.x != 0u) & ((key == numbers.flip.x) | (key == numbers.nan_key.x));
}

// The inverse of key_of(). Valid only if key_is_ambiguous(key) is false.
fn element_of_key(key: Key) -> Element {
    let folded = key ^ numbers.flip.x;
    return folded ^ ((0u - (folded >> (BITS - 1u))) & numbers.negative_fill.x);
}

fn key_before(a: Key, b: Key) -> bool {
    return a < b;
}

fn key_equal(a: Key, b: Key) -> bool {
    return a == b;
}

fn key_word(key: Key, word: u32) -> u32 {
    return key;
}

fn key_of_words(high: u32, low: u32) -> Key {
    return high;
}

// Returns whether the first `words` words of the two keys are equal.
fn key_agrees(a: Key, b: Key, words: u32) -> bool {
    return words == 0u || a == b;
}

// Returns the key's 8-bit digit number `digit`. Digit 0 is the most significant.
fn key_digit(key: Key, digit: u32) -> u32 {
    return (key >> (BITS - 8u - digit * 8u)) & 0xffu;
}

// Returns whether the two keys are equal in their `digits` most significant 8-bit digits.
fn key_leads(a: Key, b: Key, digits: u32) -> bool {
    return digits == 0u || ((a ^ b) & MASK) >> (BITS - digits * 8u) == 0u;
}

fn key_with_digit(key: Key, digit: u32, value: u32) -> Key {
    return key | (value << (BITS - 8u - digit * 8u));
}

// Stores an element at offset `at` of the output values. An 8- or 16-bit element shares its word with elements that other threads write, so
// atomics change only its own bits.
fn value_store(at: u32, bits: Element) {
    if (BITS == 32u) {
        atomicStore(&values[at], bits);
        return;
    }
    let shift = (at % PER_WORD) * BITS;
    atomicAnd(&values[at / PER_WORD], ~(MASK << shift));
    atomicOr(&values[at / PER_WORD], bits << shift);
}

// Loads a key from scratch, where each key takes one word.
fn key_load(at: u32) -> Key {
    return scratch[at];
}

fn key_store(at: u32, key: Key) {
    scratch[at] = key;
}
