/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * entry_sort.inc - sorts words that have a key in their high bits and an index in their low bits. It is instantiated per instruction set,
 * so that the compiler vectorizes its loops. The including file includes its vector_*.h, and defines SORTER, the table's name.
 *
 * A narrow entry is such a word. A wide entry is packed into one: its key minus the least key, truncated to the bits that the index leaves.
 * Words whose truncated keys tie are then repacked with the bits that were dropped, and sorted again. In decimal, with two digits for keys:
 *
 *     keys       7312  7045  7318  7000
 *     packed     31|0  04|1  31|2  00|3     (key - 7000) / 10, and the index
 *     sorted     00|3  04|1  31|0  31|2
 *     repacked               02|0  08|2     (key - 7000) % 10
 *
 * Entries are usually collected in index order, so those with equal keys are already sorted. Stable partitions and counting sorts keep
 * them so. This is only a matter of speed: the order is always checked.
 */
#include <string.h>

#include "base/cancellation.h"
#include "base/inline.h"
#include "cpu/sort/entry_sort.h"

/* With fewer entries than these, the scalar code for wide entries is faster than packing them. */
enum {
    MIN_PACKED_SORT = 10,  /* for a sort */
    MIN_PACKED_SELECT = 32 /* for a selection */
};

/* The search for a frequent key, whose words are split off instead of being sorted. */
enum {
    SAMPLES = 16,               /* the words in a sample */
    FREQUENT = 4,               /* a key is frequent if the sample has it this many times */
    MIN_SAMPLED = 192,          /* fewer words are not sampled */
    MIN_SAMPLED_TRUNCATED = 64, /* the same for truncated keys, whose ties cost more */
    MAX_SPLITS = 8              /* the most nested splits */
};

/* Up to this many words can be sorted as fast as their order can be checked. */
enum { MIN_CHECKED = 16 };

/* Keys that differ only within one digit are sorted by counting. With two digits, the SIMD sort is as fast. */
enum {
    DIGIT_BITS = 8,
    MIN_COUNTED = 256 /* the fewest words for a counting sort */
};

/* Words that a vectorized loop processes before it can exit, or before they are written in place. */
enum { BLOCK = 32 };

typedef struct sorter {
    const st_cpu_kernels *kernels;
    int index_bits;
    int is_truncated; /* whether words with equal keys may be out of their true order */
    uint64_t *spare;
    size_t spare_count;
} sorter;

static size_t smaller(size_t a, size_t b) { return a < b ? a : b; }
static int bit_length(uint64_t value) { return value == 0 ? 0 : 64 - __builtin_clzll(value); }
static uint64_t low_bits(int bits) { return ((uint64_t)1 << bits) - 1; }
static int is_canceled(size_t count) { return count >= ST_MANY_ENTRIES && st_is_stopped(); }

/* ---- words -------------------------------------------------------------------------------------------------------------------- */

static void reverse(uint64_t *words, size_t count) {
    for (size_t i = 0; i < count / 2; i++) {
        const uint64_t word = words[i];
        words[i] = words[count - 1 - i];
        words[count - 1 - i] = word;
    }
}

/* Relations between a word and the next. */
typedef enum relation { SAME_KEY, OTHER_KEY, FALLS, KEY_RISES_OR_TIE_FALLS, INDEX_FALLS } relation;

INLINE uint64_t holds(relation wanted, uint64_t word, uint64_t next, uint64_t indices) {
    switch (wanted) {
        case SAME_KEY: return ((word ^ next) & ~indices) == 0;
        case OTHER_KEY: return (word ^ next) & ~indices;
        case FALLS: return word > next;
        case KEY_RISES_OR_TIE_FALLS: return (word ^ indices) < (next ^ indices);
        default: return (int64_t)(word & indices) > (int64_t)(next & indices);
    }
}

/* The first position from `at` on that has the relation to the next, or count if there is none. */
INLINE size_t find_pair(relation wanted, const uint64_t *words, size_t count, size_t at, int index_bits) {
    const uint64_t indices = low_bits(index_bits);

    /* Skip whole blocks with a loop that the compiler vectorizes, and then find the exact position. */
    for (; at + BLOCK < count; at += BLOCK) {
        uint64_t any = 0;
        for (size_t i = at; i < at + BLOCK; i++) any |= holds(wanted, words[i], words[i + 1], indices);
        if (any != 0) break;
    }
    while (at + 1 < count && !holds(wanted, words[at], words[at + 1], indices)) at++;
    return at + 1 < count ? at : count;
}

/* The start of the first run of equal keys from `at` on, or count; and the end of the run that starts at `at`. */
static size_t next_tie(const uint64_t *words, size_t count, size_t at, int index_bits) {
    return find_pair(SAME_KEY, words, count, at, index_bits);
}

static size_t end_of_tie(const uint64_t *words, size_t count, size_t at, int index_bits) {
    return smaller(find_pair(OTHER_KEY, words, count, at, index_bits) + 1, count);
}

static int is_ascending(const uint64_t *words, size_t count) { return find_pair(FALLS, words, count, 0, 0) == count; }

/* Sorts words that have descending keys with ties in index order. Returns 0 for others. */
static int sort_monotonic(uint64_t *words, size_t count, int index_bits) {
    if (find_pair(KEY_RISES_OR_TIE_FALLS, words, count, 0, index_bits) < count) return 0;

    /* Reversing all words also reverses each run of ties, so those are reversed again. */
    reverse(words, count);
    for (size_t at = 0, end; (at = next_tie(words, count, at, index_bits)) < count; at = end) {
        end = end_of_tie(words, count, at, index_bits);
        reverse(words + at, end - at);
    }
    return 1;
}

/* Sorts words that are in index order, and whose keys differ only within one digit. Returns 0 for others. Needs `count` spare words. */
static int sort_by_counting(const sorter *s, uint64_t *words, size_t count) {
    /* Find the bits in which the keys differ, and give up as soon as they exceed one digit. */
    uint64_t differing = 0;
    uint64_t *const spare = s->spare;
    int shift = 0;
    for (size_t at = 0; at < count; at += MIN_COUNTED) {
        for (size_t i = at; i < smaller(at + MIN_COUNTED, count); i++) differing |= words[i] ^ words[0];
        differing &= ~low_bits(s->index_bits);
        shift = differing == 0 ? s->index_bits : __builtin_ctzll(differing);
        if (differing >> shift >> DIGIT_BITS != 0) return 0;
    }
    if (find_pair(INDEX_FALLS, words, count, 0, s->index_bits) < count) return 0;

    /* Count the digits, and turn the counts into first positions. */
    uint32_t places[1 << DIGIT_BITS] = {0};
    uint32_t start = 0;
    for (size_t i = 0; i < count; i++) places[(uint8_t)(words[i] >> shift)]++;
    for (size_t digit = 0; digit < 1 << DIGIT_BITS; digit++) {
        const uint32_t size = places[digit];
        places[digit] = start;
        start += size;
    }

    /* The positions of a group are found first, so that no load of a counter waits for the address of a word's store. */
    enum { PLACED = 128 }; /* words in a group */
    for (size_t at = 0; at < count; at += PLACED) {
        const size_t some = smaller(PLACED, count - at);
        uint32_t own[PLACED];
        for (size_t i = 0; i < some; i++) own[i] = (uint8_t)(words[at + i] >> shift);
        _Pragma("GCC unroll 4") for (size_t i = 0; i < some; i++) own[i] = places[own[i]]++;
        _Pragma("GCC unroll 4") for (size_t i = 0; i < some; i++) spare[own[i]] = words[at + i];
    }

    memcpy(words, spare, count * sizeof *words);
    return 1;
}

/* Finds the most frequent key of a sample, as a word with index 0. Returns 0 if none is frequent. */
static int find_frequent(const sorter *s, const uint64_t *words, size_t count, uint64_t *frequent) {
    enum { OFFSETS = 4 }; /* the samples are evenly spaced, but shifted by one of this many offsets */
    uint64_t sample[SAMPLES];
    for (size_t i = 0; i < SAMPLES; i++) sample[i] = words[count / SAMPLES * i + i % OFFSETS] & ~low_bits(s->index_bits);
    s->kernels->sort_narrow(sample, SAMPLES);

    /* Find the longest run of equal keys. */
    size_t most = 0;
    for (size_t i = 1, run = 1; i < SAMPLES; i++) {
        run = sample[i] == sample[i - 1] ? run + 1 : 1;
        if (run > most) *frequent = sample[i];
        if (run > most) most = run;
    }
    return most >= FREQUENT;
}

/*
 * A stable partition: copies the words up to `last` to `low` and the others to `high`. Returns how many are up to it. Each output has room
 * for `count` words, and one may be the input.
 */
static size_t partition(const uint64_t *words, size_t count, uint64_t last, uint64_t *low, uint64_t *high) {
    enum { LANES = VECTOR_BYTES / 8 };
    size_t i = 0;
    size_t lows = 0;

    for (; LANES > 2 && i + LANES <= count; i += LANES) { /* two lanes are no faster than one */
        const vec some = v_load(words + i);
        const vec is_high = v_less(ST_U64, v_splat(8, last), some);
        v_compress(8, some, is_high, 0, high + (i - lows));
        lows += v_compress(8, some, is_high, 1, low + lows);
    }

    for (; i < count; i++) {
        const uint64_t word = words[i];
        low[lows] = word;
        high[i - lows] = word;
        lows += word <= last;
    }
    return lows;
}

/* Moves the words whose key is (or is not) that of `word` to the front, and returns their number. */
static size_t move_to_front(uint64_t *words, size_t count, uint64_t word, int index_bits, int is_equal) {
    size_t front = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t other = words[i];
        if (((other ^ word) >> index_bits == 0) != is_equal) continue;
        words[i] = words[front];
        words[front++] = other;
    }
    return front;
}

/* Like sort_words, but only with the SIMD kernels. */
static size_t sort_by_kernel(const sorter *s, uint64_t *words, size_t count, size_t k) {
    /* Truncated keys need all words that tie with the k-th. Unless nearly all words are wanted, select those first, and sort only them. */
    enum { MIN_DROPPED_PART = 8 }; /* selecting must drop over 1 / this of the words */
    if (s->is_truncated && k < count - count / MIN_DROPPED_PART) {
        s->kernels->select_narrow(words, count, k);
        count = k + move_to_front(words + k, count - k, words[k - 1], s->index_bits, 1);
    }
    if (s->is_truncated) k = count;

    if (s->kernels->sort_first_apart_narrow != NULL && s->spare_count >= count)
        s->kernels->sort_first_apart_narrow(words, count, k, s->spare, s->kernels->by_buckets);
    else
        s->kernels->sort_first_narrow(words, count, k);
    return k;
}

/*
 * Moves the first k words to the front, sorted; 0 < k <= count. Returns the length of the sorted part, at least k. If keys are truncated,
 * that part has every word that ties with the k-th.
 */
static size_t sort_words(const sorter *s, uint64_t *words, size_t count, size_t k, int splits) {
    enum { MIN_COUNTED_PART = 4 }; /* a counting sort orders all words, so at least 1 / this of them must be wanted */
    uint64_t frequent = 0;
    if (is_canceled(count)) return k;

    /* Words that are already in order, as those with equal keys are, or in reverse order, need no sort. */
    if (count > MIN_CHECKED && is_ascending(words, count)) return count;
    if (count < (s->is_truncated ? MIN_SAMPLED_TRUNCATED : MIN_SAMPLED)) return sort_by_kernel(s, words, count, k);
    if (sort_monotonic(words, count, s->index_bits)) return count;

    /* Both splitting and counting need a spare word for each word. */
    if (splits == 0 || s->spare_count < count) return sort_by_kernel(s, words, count, k);
    if (!find_frequent(s, words, count, &frequent)) {
        const int is_counted = k >= count / MIN_COUNTED_PART && count >= MIN_COUNTED && sort_by_counting(s, words, count);
        return is_counted ? count : sort_by_kernel(s, words, count, k);
    }

    /* Partition into the words below the frequent key, those with it, and those above it. A part is kept only if some of it is wanted. */
    const size_t less = frequent == 0 ? 0 : partition(words, count, frequent - 1, words, s->spare);
    if (less >= k) return sort_words(s, words, less, k, splits - 1);
    const uint64_t last = frequent | low_bits(s->index_bits);
    const size_t equal = partition(frequent == 0 ? words : s->spare, count - less, last, words + less, s->spare);
    if (less + equal < k) memcpy(words + less + equal, s->spare, (count - less - equal) * sizeof *words);

    if (less > 0) sort_words(s, words, less, less, splits - 1);
    const size_t done = less + sort_words(s, words + less, equal, smaller(equal, k - less), 0);
    return done >= k ? done : done + sort_words(s, words + done, count - done, k - done, splits - 1);
}

static void sort_narrow(const st_cpu_row *row, st_narrow *entries, size_t count, size_t k, size_t spare) {
    enum { NARROW_INDEX_BITS = 32 };
    const sorter s = {.kernels = row->kernels, .index_bits = NARROW_INDEX_BITS, .spare = entries + count, .spare_count = spare};
    if (k > 0) sort_words(&s, entries, count, k, MAX_SPLITS);
}

/* ---- wide entries ------------------------------------------------------------------------------------------------------------- */

typedef uint64_t __attribute__((may_alias)) element_64;

/* word = (key - least) >> shift << index_bits | the low bits of the index */
typedef struct packing {
    uint64_t least;
    int shift, index_bits;
    int is_truncated; /* whether the shift drops bits that differ between keys */
} packing;

/* With 32 bits of index at most, the dropped bits of a key always fit in a second word. */
static int can_pack(const st_cpu_row *row) { return row->order.bits == 64 && row->first + row->length <= UINT32_MAX; }

static uint64_t *words_of(st_wide *entries) { return (uint64_t *)(void *)entries; }

/* A whole block is copied by a few vector moves. */
INLINE void copy_block(const uint64_t *from, size_t count, uint64_t *to) {
    if (count == BLOCK)
        memcpy(to, from, BLOCK * sizeof *to);
    else
        memcpy(to, from, count * sizeof *to);
}

/* Replaces the first half of the entries' memory with their words. */
static packing pack(const st_cpu_row *row, st_wide *entries, size_t count) {
    uint64_t *const words = words_of(entries);

    /* Find the range of the keys. */
    const uint64_t first = entries[0].key;
    uint64_t least = first;
    uint64_t greatest = first;
    uint64_t differing = 0;
    for (size_t i = 0; i < count; i++) {
        const uint64_t key = entries[i].key;
        least = key < least ? key : least;
        greatest = key > greatest ? key : greatest;
        differing |= key ^ first;
    }

    /* Drop as many low bits of the keys as it takes to fit them into 64 bits together with the index. */
    const int index_bits = bit_length(row->first + row->length - 1);
    const int excess = bit_length(greatest - least) + index_bits - 64;
    const int shift = excess > 0 ? excess : 0;
    const uint64_t indices = low_bits(index_bits);

    for (size_t at = 0; at < count; at += BLOCK) {
        uint64_t block[BLOCK];
        const size_t some = smaller(BLOCK, count - at);
        for (size_t i = 0; i < some; i++)
            block[i] = (entries[at + i].key - least) >> shift << index_bits | (entries[at + i].index & indices);
        copy_block(block, some, words + at);
    }

    return (packing){least, shift, index_bits, (differing & low_bits(shift)) != 0};
}

static uint64_t index_of(const st_cpu_row *row, const packing *p, uint64_t word) {
    const uint64_t indices = low_bits(p->index_bits);
    return (word & indices) | (row->mask & ~indices);
}

static uint64_t read_key(const st_cpu_row *row, uint64_t index) {
    return st_key_of(&row->order, ((const element_64 *)row->elements)[(ptrdiff_t)((index ^ row->mask) - row->first) * row->stride]);
}

/* Replaces the keys of words that tie with the bits that packing dropped. */
static void repack(const st_cpu_row *given, packing p, uint64_t *words, size_t count) {
    const st_cpu_row row = *given; /* a copy, which the words cannot alias */
    for (size_t i = 0; i < count; i++) {
        const uint64_t dropped = (read_key(&row, index_of(&row, &p, words[i])) - p.least) & low_bits(p.shift);
        words[i] = dropped << p.index_bits | (words[i] & low_bits(p.index_bits));
    }
}

/* Turns the first `count` words back into entries, without keys. */
static void unpack_indices(const st_cpu_row *given, packing p, st_wide *entries, size_t count) {
    const st_cpu_row row = *given;
    for (size_t end = count, some; end > 0; end -= some) {
        uint64_t block[BLOCK];
        some = smaller(BLOCK, end);
        copy_block(words_of(entries) + end - some, some, block);
        for (size_t i = 0; i < some; i++) entries[end - some + i] = (st_wide){0, index_of(&row, &p, block[i])};
    }
}

/* Entries with equal keys are collected in order, so this is common. */
static int are_sorted(const st_wide *entries, size_t count) {
    size_t at = 1;
    while (at < count && st_wide_before(entries[at - 1], entries[at])) at++;
    return at >= count;
}

static void sort_wide(const st_cpu_row *row, st_wide *entries, size_t count, size_t k) {
    if (k == 0 || count < MIN_PACKED_SORT || !can_pack(row)) {
        st_wide_sort_first(entries, count, k);
        return;
    }
    if (is_canceled(count) || are_sorted(entries, count)) return;

    /* The words take the first half of the entries' memory, and the second half is spare. */
    uint64_t *const words = words_of(entries);
    const packing p = pack(row, entries, count);
    sorter s = {row->kernels, p.index_bits, p.is_truncated, words + count, count};
    const size_t sorted = sort_words(&s, words, count, k, MAX_SPLITS);

    /* Sort each run of equal truncated keys by the bits that were dropped. */
    s.is_truncated = 0;
    for (size_t at = 0, end; p.is_truncated && (at = next_tie(words, sorted, at, p.index_bits)) < k; at = end) {
        end = end_of_tie(words, sorted, at, p.index_bits);
        repack(row, p, words + at, end - at);
        if (!is_ascending(words + at, end - at)) sort_words(&s, words + at, end - at, smaller(end, k) - at, MAX_SPLITS);
        if (at / ST_MANY_ENTRIES != end / ST_MANY_ENTRIES && st_is_stopped()) break;
    }

    unpack_indices(row, p, entries, k);
}

static void select_wide(const st_cpu_row *given, st_wide *entries, size_t count, size_t k) {
    if (k == 0 || k >= count || is_canceled(count) || are_sorted(entries, count)) return;
    if (count < MIN_PACKED_SELECT || !can_pack(given)) {
        st_wide_select(entries, count, k);
        return;
    }

    const st_cpu_row row = *given;
    uint64_t *const words = words_of(entries);
    const packing p = pack(&row, entries, count);
    row.kernels->select_narrow(words, count, k);

    /* With truncated keys, bring together the words that tie with the k-th, and select among them by the bits that were dropped. */
    if (p.is_truncated) {
        const uint64_t last = words[k - 1];
        const size_t start = move_to_front(words, k, last, p.index_bits, 0);
        const size_t end = k + move_to_front(words + k, count - k, last, p.index_bits, 1);
        repack(&row, p, words + start, end - start);
        if (end > k)
            row.kernels->select_narrow(words + start, end - start, k - start);
        else /* the kernel would do nothing, but the k-th must be last */
            row.kernels->sort_narrow(words + start, end - start);
    }

    /* Turn the words back into entries. Going backward, no entry overwrites a word that is still needed. */
    for (size_t i = count; i-- > 0;) {
        const uint64_t word = words[i];
        const uint64_t index = index_of(&row, &p, word);
        words[2 * i] = p.is_truncated ? read_key(&row, index) : p.least + (word >> p.index_bits << p.shift);
        words[2 * i + 1] = index;
    }
}

const st_entry_sorter SORTER = {sort_narrow, sort_wide, select_wide};
