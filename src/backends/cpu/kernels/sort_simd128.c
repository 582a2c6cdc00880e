/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sort_simd128.c - quicksort and quickselect of 64-bit words with 128-bit vectors.
 *
 * A vector holds only two words, and most of these instruction sets have no minimum of them. So ranges of up to MAX_PROXIES words are
 * sorted as 32-bit proxies, four in a vector. A proxy has the first bits in which the words differ, and then the word's position. The words
 * are gathered in the proxies' order, and those whose proxies tie are sorted again. In decimal, with two digits for the word:
 *
 *     words     7312  7045  7310  7000     all begin with 7
 *     proxies   31|0  04|1  31|2  00|3
 *     sorted    00|3  04|1  31|0  31|2
 *     gathered  7000  7045  7312  7310     the last two tie, and are sorted by their remaining digit
 *
 * Each round decides at least 22 bits, so there are at most three.
 */
#include "cpu/kernels/sort_simd128.h"

#include "cpu/kernels/bitonic_simd128.h"

#define KEY_BYTES 8
#include "cpu/vector/partition_simd128.h"

#define NOT_INLINE static __attribute__((noinline))
#define SORT_NAME(operation) st_simd128_##operation

/* Ranges of up to MAX_INSERTED words are sorted by insertion. Ties are looked for among TIE_GROUP proxies at a time. */
enum { MAX_PROXIES = 1024, MAX_INSERTED = 4, TIE_GROUP = 16 };

typedef uint32_t __attribute__((may_alias)) proxy;

static void sort_by_insertion(const st_narrow *from, st_narrow *to, size_t count) {
    for (size_t i = 0; i < count; i++) {
        const st_narrow word = from[i];
        size_t at = i;
        for (; at > 0 && word < to[at - 1]; at--) to[at] = to[at - 1];
        to[at] = word;
    }
}

INLINE vec copy_four(const st_narrow *from, st_narrow *to, vec first) {
    const vec front = v_load(from);
    const vec back = v_load(from + 2);
    v_store(to, front);
    v_store(to + 2, back);
    return (front ^ first) | (back ^ first);
}

/* Copies at least four words, and returns the bits in which any of them differs from the first. */
INLINE uint64_t copy_words(const st_narrow *from, size_t count, st_narrow *to) {
    const vec first = v_splat(8, from[0]);
    vec differing = v_zero();
#pragma GCC unroll 2
    for (size_t at = 0; at + 4 < count; at += 4) differing |= copy_four(from + at, to + at, first);
    differing |= copy_four(from + count - 4, to + count - 4, first);
    return (uint64_t)(differing[0] | differing[1]);
}

/* Sorts the words by their proxies, which it leaves in `proxies`. It is not inline, so that the copy is gone before any recursion. */
NOT_INLINE void sort_by_proxies(const st_narrow *from, st_narrow *to, size_t count, uint32_t positions, vec *proxies) {
    st_narrow words[count + 4];
    const size_t vectors = padded_vectors(count);
    const int shift = __builtin_clzll(copy_words(from, count, words) | 1);
    v_store(words + count, v_zero());
    v_store(words + count + 2, v_zero());
    vec_u32 position = (vec_u32)v_lane_numbers(4);
    size_t filled = 0;
    for (; 4 * filled < count; filled++, position += 4) {
        const vec front = (vec)((vec_u64)v_load(words + 4 * filled) << shift);
        const vec back = (vec)((vec_u64)v_load(words + 4 * filled + 2) << shift);
        proxies[filled] = (vec)(((vec_u32)v_unzip(front, back, 1) & ~positions) | position);
    }
    proxies[filled - 1] |= (vec)((vec_i32)position - 4 >= (int32_t)count);
    for (; filled <= vectors; filled++) proxies[filled] = ~v_zero();
    sort_vectors(proxies, vectors);
    const proxy *next = (const proxy *)proxies;
    st_narrow *const end = to + count;
    for (; end - to >= 4; to += 4, next += 4) {
        const st_narrow four[4] = {words[next[0] & positions], words[next[1] & positions], words[next[2] & positions],
                                   words[next[3] & positions]};
        for (int i = 0; i < 4; i++) to[i] = four[i];
    }
    while (to < end) *to++ = words[*next++ & positions];
}

/* One bit for each of TIE_GROUP proxies that ties with the next. */
INLINE uint64_t find_ties(const proxy *group, uint32_t positions) {
    vec differences[4];
    vec smallest = ~v_zero();
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++) {
        differences[i] = v_load(group + 4 * i) ^ v_load(group + 4 * i + 1);
        smallest = v_min(ST_U32, smallest, differences[i]);
    }
    if (!v_any((vec)((vec_u32)smallest <= positions))) return 0;
    uint64_t ties = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++) ties |= v_lane_bits(4, (vec)((vec_u32)differences[i] <= positions)) << 4 * i;
    return ties;
}

static int is_ascending(const st_narrow *words, size_t count) {
    size_t at = 1;
    while (at < count && words[at - 1] <= words[at]) at++;
    return at >= count;
}

/* Writes `count` <= MAX_PROXIES words to `to` in order. It is `from`, or does not overlap it. */
NOT_INLINE void sort_base(const st_narrow *from, st_narrow *to, size_t count) {
    if (count <= MAX_INSERTED) {
        sort_by_insertion(from, to, count);
        return;
    }
    vec vectors[padded_vectors(count) + 1];
    const proxy *const proxies = (const proxy *)vectors;
    /* The padding is all ones. A proxy could equal it only with the last position, and then there is no padding. */
    const uint32_t positions = UINT32_MAX >> __builtin_clz(4 * (uint32_t)padded_vectors(count) - 1);
    sort_by_proxies(from, to, count, positions, vectors);
    size_t end = 0; /* of the last run of ties */
    for (size_t group = 0; group < count; group += TIE_GROUP) {
        for (uint64_t ties = find_ties(proxies + group, positions); ties != 0; ties &= ties - 1) {
            const size_t start = group + (size_t)__builtin_ctzll(ties);
            if (start + 1 >= count) return;
            if (start < end) continue;
            end = start + 2;
            while (end < count && (proxies[end] ^ proxies[start]) <= positions) end++;
            if (!is_ascending(to + start, end - start)) sort_base(to + start, to + start, end - start);
            if (end >= group + TIE_GROUP) {
                group = end / TIE_GROUP * TIE_GROUP - TIE_GROUP; /* the loop goes on with the group in which the run ends */
                break;
            }
        }
    }
}

/* What sort_split.inc asks for. Its base is for samples and for what a selection leaves; longer ranges are sorted "together". */
enum { ROW = 4, BASE = 128 };

INLINE int sorts_together(size_t count) { return count <= MAX_PROXIES; }

INLINE void sort_first_together(const st_narrow *from, st_narrow *to, size_t count, size_t k) {
    (void)k;
    sort_base(from, to, count);
}

/* Only AVX-512 treats ties with the last entry separately. */
INLINE size_t settle_last_ties(const st_narrow *entries, size_t count, size_t k, const st_narrow *spare, size_t capacity) {
    (void)entries, (void)k, (void)spare, (void)capacity;
    return count;
}

#define SPARE 1024 /* with the proxies, this takes about as much stack as the other instruction sets do */
#include "cpu/kernels/sort_split.inc"

#define BUCKET 128
#include "cpu/kernels/sort_buckets.inc"
