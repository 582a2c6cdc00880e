// SPDX-License-Identifier: AGPL-3.0-or-later
// buffer.wgsl - a buffer of candidate entries in workgroup memory, and a radix selection that reduces it to the best ones.

var<workgroup> buffer_keys: array<Key, CAPACITY>;
var<workgroup> buffer_indices: array<u32, CAPACITY>;
var<workgroup> buffer_count: atomic<u32>;

// Returns word number `word` of the entry in `slot`. Entries sort lexicographically by these words: those of the key, then the index.
fn buffer_word(slot: u32, word: u32) -> u32 {
    if (word < KEY_WORDS) {
        return key_word(buffer_keys[slot], word);
    }
    return buffer_indices[slot];
}

fn buffer_before(a: u32, b: u32) -> bool {
    let first = buffer_keys[a];
    let second = buffer_keys[b];
    return key_before(first, second) || (key_equal(first, second) && buffer_indices[a] < buffer_indices[b]);
}

// An inclusive upper bound on entries, which are compared by key and then by index.
struct Bound {
    key: Key,
    index: u32,
}

fn buffer_within(slot: u32, bound: Bound) -> bool {
    let key = buffer_keys[slot];
    return key_before(key, bound.key) || (key_equal(key, bound.key) && buffer_indices[slot] <= bound.index);
}

fn buffer_put(slot: u32, key: Key, index: u32) {
    buffer_keys[slot] = key;
    buffer_indices[slot] = index;
}

const REDUCERS = min(WG, 128u);

// Returns the minimum (x) and the maximum (y) of buffer_word(slot, word) over the first `count` entries. Only entries whose key agrees with
// `prefix` in its first `word` words are included.
fn buffer_range(count: u32, prefix: Key, word: u32, thread: u32) -> vec2<u32> {
    if (thread < REDUCERS) {
        var least = 0xffffffffu;
        var greatest = 0u;
        for (var slot = thread; slot < count; slot += REDUCERS) {
            if (key_agrees(buffer_keys[slot], prefix, word)) {
                least = min(least, buffer_word(slot, word));
                greatest = max(greatest, buffer_word(slot, word));
            }
        }
        atomicStore(&histogram[thread], least);
        atomicStore(&histogram[128u + thread], greatest);
    }
    workgroupBarrier();
    for (var part = thread; part < 16u; part += WG) {
        var least = 0xffffffffu;
        var greatest = 0u;
        for (var i = part; i < REDUCERS; i += 16u) {
            least = min(least, atomicLoad(&histogram[i]));
            greatest = max(greatest, atomicLoad(&histogram[128u + i]));
        }
        sums[part] = least;
        sums[16u + part] = greatest;
    }
    workgroupBarrier();
    if (thread == 0u) {
        var least = 0xffffffffu;
        var greatest = 0u;
        for (var part = 0u; part < 16u; part++) {
            least = min(least, sums[part]);
            greatest = max(greatest, sums[16u + part]);
        }
        atomicStore(&found[0], least);
        atomicStore(&found[1], greatest);
    }
    let first = workgroupUniformLoad(&found[0]);
    return vec2(first, workgroupUniformLoad(&found[1]));
}

// Builds a histogram of buffer_word(slot, word) over the first `count` entries, with 256 bins of width 2^shift from `low` on. An entry is
// counted only if that word is in [low, high], and its key agrees with `prefix` in its first `word` words.
fn buffer_histogram(count: u32, prefix: Key, word: u32, low: u32, high: u32, shift: u32, thread: u32) {
    for (var bin = thread; bin < 256u; bin += WG) {
        atomicStore(&histogram[bin], 0u);
    }
    workgroupBarrier();
    for (var slot = thread; slot < count; slot += WG) {
        let here = buffer_word(slot, word);
        if (here >= low && here <= high && key_agrees(buffer_keys[slot], prefix, word)) {
            atomicAdd(&histogram[(here - low) >> shift], 1u);
        }
    }
    workgroupBarrier();
}

struct Cut {
    bound: Bound,
    held: u32, // the number of entries within the bound
}

// Radix selection: returns a bound such that between `want` and want + slack of the first `count` entries are within it. Requires
// 0 < want < count, and the same arguments in all threads.
// Each iteration narrows the range of one word to one of 256 bins, and goes on to the next word once a single value is left. The loop ends
// because no two entries are equal.
fn buffer_bound(count: u32, want: u32, slack: u32, thread: u32) -> Cut {
    var words = vec3(0xffffffffu);
    var word = 0u;
    var before = 0u;
    var held = 0u;
    var range = vec2(0u);
    var fresh = true;
    loop {
        let prefix = key_of_words(words.x, words.y);
        if (fresh) {
            range = buffer_range(count, prefix, word, thread);
        }
        let shift = 24u - min(countLeadingZeros(range.y - range.x), 24u);
        buffer_histogram(count, prefix, word, range.x, range.y, shift, thread);
        let bin = histogram_find(0u, want - before, thread);
        before += bin.y;
        held = before + bin.z;
        range.x += bin.x << shift;
        range.y = range.x + min(range.y - range.x, (1u << shift) - 1u);
        words = select(words, vec3(range.y), vec3(0u, 1u, 2u) == vec3(word));
        if (held <= want + slack) {
            break;
        }
        fresh = shift == 0u;
        word += select(0u, 1u, fresh);
    }
    return Cut(Bound(key_of_words(words.x, words.y), select(words.y, words.z, KEY_WORDS == 2u)), held);
}

// Compacts the entries that are within `bound` to the front of the buffer, in any order. This is safe in place: each strip of 4 * WG slots
// is read before any of it is written, and no write goes past the current strip.
fn buffer_pack(count: u32, bound: Bound, thread: u32) {
    workgroupBarrier();
    if (thread == 0u) {
        atomicStore(&buffer_count, 0u);
    }
    for (var strip = 0u; strip < count; strip += 4u * WG) {
        let slot = strip + thread;
        @each 4 let key$ = buffer_keys[min(slot + $u * WG, count - 1u)];
        @each 4 let index$ = buffer_indices[min(slot + $u * WG, count - 1u)];
        @each 4 let stays$ = slot + $u * WG < count && buffer_within(min(slot + $u * WG, count - 1u), bound);
        workgroupBarrier();
        @each 4 if (stays$) { buffer_put(atomicAdd(&buffer_count, 1u), key$, index$); }
        workgroupBarrier();
    }
}
