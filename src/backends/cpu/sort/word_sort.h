/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * word_sort.h - sorts up to a few thousand 64-bit entries as 32-bit words, of which a vector holds twice as many and has the minimum.
 *
 * A word has the first bits of an entry's distance from the least one, and then the entry's position. The words are sorted by a network,
 * and the entries are gathered in their order. Only entries whose words tie can still be out of order. A few are moved by insertion, and
 * a long run is sorted by the same method, which now sees the next bits. In decimal, with two digits for the distance:
 *
 *     entries   7312  7045  7310  7000
 *     words     31|0  04|1  31|2  00|3
 *     sorted    00|3  04|1  31|0  31|2
 *     gathered  7000  7045  7312  7310     the last two tie, and are exchanged
 *
 * The keys of floats have a wide gap on either side of zero, which would waste most of these bits. So two gaps are left out.
 * A vector_*.h must be included first.
 */
#ifndef ST_CPU_SORT_WORD_SORT_H
#define ST_CPU_SORT_WORD_SORT_H

#include "base/min_max.h"
#include "cpu/sort/word_networks.h"
#include "rank/entry.h"

enum {
    MAX_WORDS = 4096,           /* the most entries. Their words take half of a 32 KiB cache */
    VECTOR_ENTRIES = LANES / 2, /* the entries in one vector */
    COUNTED_VECTORS = 4,        /* up to this many vectors of entries are sorted faster by counting */
    MAX_COUNTED = COUNTED_VECTORS * VECTOR_ENTRIES
};

enum {
    MIN_GAP_ENTRIES = 192, /* gaps are looked for only among at least this many entries, */
    MIN_GAP_BITS = 30,     /* and only if the range of their keys has at least this many bits */
    GAPS = 2               /* one on either side of zero */
};

/* An entry that is out of order moves by at most this many positions. Otherwise its run is sorted again. */
enum { MAX_MOVES = 8 };

/* The pairs of neighbors that find_falls compares at a time, one for each bit of its result. */
enum { FALL_PAIRS = 64 };

/* How the two halves of an entry, its key and its index, become a word. */
typedef struct word_scale {
    uint32_t least_key, least_index, key_range;
    int key_bits, index_bits; /* of the greatest distances */
    int even_bits;            /* the low bits that all keys share */
    uint32_t before_gap[GAPS], gap[GAPS];
    int has_gaps;
} word_scale;

typedef struct entry_run {
    uint16_t start, end;
} entry_run;

INLINE int bit_length(uint32_t value) { return 63 - __builtin_clzll(2 * (uint64_t)value + 1); }

static void insertion_sort(const st_narrow *from, st_narrow *to, size_t count) {
    for (size_t i = 0; i < count; i++) {
        const st_narrow entry = from[i];
        size_t at = i;
        for (; at > 0 && entry < to[at - 1]; at--) to[at] = to[at - 1];
        to[at] = entry;
    }
}

/* An entry's position is the number of smaller entries. Equal entries take consecutive positions from there. */
INLINE void counting_sort(const st_narrow *from, st_narrow *to, size_t count) {
    const vec sign = v_splat(8, sign_bit(8));
    st_narrow copy[MAX_COUNTED], places[MAX_COUNTED];
    uint8_t taken[MAX_COUNTED] = {0};
    vec own[COUNTED_VECTORS];
    vec below[COUNTED_VECTORS] = {0};

    /* Compare each entry with all entries, a vector at a time. The last vectors may overlap. */
    UNROLL for (size_t i = 0; i < COUNTED_VECTORS; i++) own[i] = v_load(from + st_min(i * VECTOR_ENTRIES, count - VECTOR_ENTRIES)) ^ sign;
    for (size_t other = 0; other < count; other++) {
        copy[other] = from[other];
        UNROLL for (size_t i = 0; i < COUNTED_VECTORS; i++) below[i] -= v_less(ST_I64, v_splat(8, from[other]) ^ sign, own[i]);
    }

    UNROLL for (size_t i = 0; i < COUNTED_VECTORS; i++) v_store(places + st_min(i * VECTOR_ENTRIES, count - VECTOR_ENTRIES), below[i]);
    for (size_t i = 0; i < count; i++) to[places[i] + taken[places[i]]++] = copy[i];
}

/* Copies the entries, which may be a copy onto themselves, and finds the ranges of both of their halves. */
INLINE word_scale copy_entries(const st_narrow *from, size_t count, st_narrow *copy) {
    const vec last = v_load(from + count - VECTOR_ENTRIES);
    vec low = last;
    vec high = last;
    vec differing = v_zero();

    _Pragma("GCC unroll 2") for (size_t at = 0; at < count - VECTOR_ENTRIES; at += VECTOR_ENTRIES) {
        const vec entries = v_load(from + at);
        v_store(copy + at, entries);
        low = v_min(ST_U32, low, entries);
        high = v_max(ST_U32, high, entries);
        differing |= entries ^ last;
    }
    v_store(copy + count - VECTOR_ENTRIES, last);

    /* Reduce across the entries of a vector. Lane 0 then has the extreme index, and lane 1 the extreme key. */
    UNROLL for (int level = 1; level < LANE_BITS; level++) {
        low = v_min(ST_U32, low, v_swap(low, 1 << level));
        high = v_max(ST_U32, high, v_swap(high, 1 << level));
    }

    const vec_u32 least = (vec_u32)low;
    const vec_u32 ranges = (vec_u32)high - least;
    return (word_scale){.least_key = least[1],
                        .least_index = least[0],
                        .key_range = ranges[1],
                        .key_bits = bit_length(ranges[1]),
                        .index_bits = bit_length(ranges[0]),
                        .even_bits =
                            __builtin_ctzll(v_union(8, differing | (last ^ v_splat(8, v_first(8, last)))) >> 32 | (uint64_t)1 << 32) % 32};
}

/*
 * Finds the gaps around a quarter and three quarters of the keys' range. A distance from such a point wraps around below it. A little of
 * each gap stays, so that words tie only if their entries lie close.
 */
INLINE void find_gaps(const st_narrow *entries, size_t count, word_scale *scale) {
    const uint32_t points[GAPS] = {scale->key_range / 4, scale->key_range / 4 * 3};

    /* Find the nearest keys above and below each point. */
    vec above[GAPS] = {~v_zero(), ~v_zero()};
    vec below[GAPS] = {v_zero(), v_zero()};
    for (size_t next = 0; next < count; next += LANES) {
        const st_narrow *const at = entries + st_min(next, count - LANES);
        const vec_u32 keys = (vec_u32)v_unzip(4, v_load(at), v_load(at + VECTOR_ENTRIES), 1);
        UNROLL for (int g = 0; g < GAPS; g++) {
            const vec distances = (vec)(keys - (scale->least_key + points[g]));
            above[g] = v_min(ST_U32, above[g], distances);
            below[g] = v_max(ST_U32, below[g], distances);
        }
    }

    /* Both points may be in the same gap, which must count only once. */
    UNROLL for (int g = 0; g < GAPS; g++) {
        const uint32_t down = (uint32_t)v_least(ST_U32, ~below[g]) + 1;
        const uint32_t width = (uint32_t)v_least(ST_U32, above[g]) + down;
        scale->before_gap[g] = points[g] - down;
        const int is_new = g == 0 || scale->before_gap[g] != scale->before_gap[0];
        scale->gap[g] = is_new && width > MAX_WORDS ? width - MAX_WORDS : 0;
    }

    /* Use the gaps only if they save at least two bits. */
    const int bits = bit_length(scale->key_range - scale->gap[0] - scale->gap[1]);
    scale->has_gaps = bits < scale->key_bits - 1;
    if (!scale->has_gaps) return;
    scale->key_bits = bits;
    scale->even_bits = 0;
}

/* The words of two vectors of entries, in the order that v_unzip leaves. */
INLINE vec words_of(const word_scale *scale, const st_narrow *front, const st_narrow *back, uint32_t position_mask, vec positions) {
    const vec a = v_load(front);
    const vec b = v_load(back);
    const vec_u32 distances = (vec_u32)v_unzip(4, a, b, 1) - scale->least_key;

    vec_u32 words = distances;
    if (scale->has_gaps) {
        UNROLL for (int g = 0; g < GAPS; g++) words -= scale->gap[g] & ~(vec_u32)(distances <= scale->before_gap[g]);
    }

    /* Move the distance to the top of the word. */
    words <<= (32 - scale->key_bits) % 32;
    const int used_bits = scale->key_bits - scale->even_bits;
    if ((uint64_t)position_mask << used_bits < UINT32_MAX / 2) /* the index has room too */
        words |= ((vec_u32)v_unzip(4, a, b, 0) - scale->least_index) << (32 - scale->index_bits) % 32 >> used_bits;
    return (vec)(words & ~position_mask) ^ positions;
}

/* Fills the rows of a network. Words are signed, so each position comes with the top bit. */
INLINE void make_words(const word_scale *scale, const st_narrow *entries, size_t count, uint32_t position_mask, vec *words, size_t rows) {
    const vec lanes = v_lane_numbers(8);
    const vec sign = v_splat(4, sign_bit(4));
    vec positions = v_unzip(4, lanes, lanes + VECTOR_ENTRIES, 0) ^ sign;

    size_t at = 0;
    for (; at + LANES < count; at += LANES, positions = v_add(4, positions, v_splat(4, LANES)))
        words[at / LANES] = words_of(scale, entries + at, entries + at + VECTOR_ENTRIES, position_mask, positions);

    /* The last two loads end with the entries, and what they read again is left out. */
    const size_t back = count - VECTOR_ENTRIES;
    const size_t front = st_min(at, back);
    const vec last = v_unzip(4, lanes + (long long)front, lanes + (long long)back, 0) ^ sign;
    const vec firsts = v_unzip(4, v_splat(8, at), v_splat(8, at + VECTOR_ENTRIES), 0) ^ sign;
    words[at / LANES] =
        v_select(v_less(ST_I32, last, firsts), last_words(), words_of(scale, entries + front, entries + back, position_mask, last));

    for (size_t row = at / LANES + 1; row < rows; row++) words[row] = last_words();
}

/* A tile of rows gives each lane a cache line of results, so that the words are read only once. */
INLINE void gather_entries(const vec *words, size_t rows, uint32_t position_mask, const st_narrow *entries, st_narrow *to, size_t count) {
    enum {
        TILE_ROWS = 8,        /* the entries in a cache line */
        MAX_UNTILED_ROWS = 64 /* smaller networks are gathered as a whole */
    };
    const size_t tile = rows % TILE_ROWS == 0 && rows > MAX_UNTILED_ROWS ? TILE_ROWS : rows;

    for (size_t first = 0; first < rows; first += tile) {
        const char *lane = (const char *)(words + first);
        for (size_t at = first; at < count; at += rows, lane += 4) {
            if (tile == TILE_ROWS && at + TILE_ROWS <= count) {
                UNROLL for (size_t i = 0; i < TILE_ROWS; i++) to[at + i] = entries[load_lane(4, lane + i * VECTOR_BYTES) & position_mask];
                continue;
            }

            const size_t some = st_min(tile, count - at);
            _Pragma("GCC unroll 4") for (size_t i = 0; i < some; i++) {
                to[at + i] = entries[load_lane(4, lane + i * VECTOR_BYTES) & position_mask];
                KEEP_SCALAR;
            }
        }
    }
}

/*
 * Returns a bit for each of the first FALL_PAIRS pairs of neighbors that may be out of order. Entries that are out of order have close
 * values, so the sign of their difference shows it.
 */
INLINE uint64_t find_falls(const st_narrow *entries, size_t pairs) {
    if (pairs >= FALL_PAIRS) {
        vmask falls[FALL_PAIRS / VECTOR_ENTRIES];
        UNROLL for (size_t i = 0; i < FALL_PAIRS / VECTOR_ENTRIES; i++) falls[i] =
            m_less(ST_I64, v_sub(8, v_load(entries + i * VECTOR_ENTRIES + 1), v_load(entries + i * VECTOR_ENTRIES)), v_zero());
        return m_bits_of_64(8, falls);
    }

    uint64_t falls = 0;
    for (size_t next = 0; next < pairs; next += VECTOR_ENTRIES) { /* the last load may start before `entries` */
        const ptrdiff_t early = (ptrdiff_t)(st_max(next + VECTOR_ENTRIES, pairs) - pairs);
        const st_narrow *const at = entries + next - early;
        falls |= (uint64_t)(v_lane_bits(8, v_is_negative(8, v_sub(8, v_load(at + 1), v_load(at)))) >> early) << next;
    }
    return falls;
}

/* How many of the sorted words before or after word `at` differ from it only in their position. At most `limit`. */
static size_t count_ties(const vec *words, size_t rows, uint32_t position_mask, size_t at, int is_forward, size_t limit) {
    size_t lane = (uint32_t)at / (uint32_t)rows;
    size_t row = at - lane * rows;
    size_t ties = 0;
    const uint64_t word = load_lane(4, (const char *)(words + row) + 4 * lane);

    /* The sorted words run down each lane in turn. Adding SIZE_MAX subtracts 1. */
    for (; ties < limit; ties++) {
        row += is_forward ? 1 : SIZE_MAX;
        if (row >= rows) {
            lane += is_forward ? 1 : SIZE_MAX;
            row = is_forward ? 0 : rows - 1;
        }
        if ((load_lane(4, (const char *)(words + row) + 4 * lane) ^ word) > position_mask) break;
    }
    return ties;
}

/* Inserts entry `at`, and those after it that are out of order too. Returns the first that is in order, or that would move too far. */
INLINE size_t insert_from(st_narrow *entries, size_t count, size_t at) {
    for (; at < count && entries[at] < entries[at - 1]; at++) {
        const st_narrow entry = entries[at];
        if (at > MAX_MOVES && entry < entries[at - MAX_MOVES - 1]) break;

        size_t place = at;
        for (; place > 0 && entry < entries[place - 1]; place--) entries[place] = entries[place - 1];
        entries[place] = entry;
    }
    return at;
}

/* One copy of the networks, which row_sort_kernels.inc shares. */
static void sort_all_words(vec *words, size_t rows) { sort_matrix(words, rows); }

/* Sorts all but some long runs, and returns their number. It is not inline, so that the words are gone before any recursion. */
NOT_INLINE size_t sort_coarsely(const st_narrow *from, st_narrow *to, size_t count, st_narrow *room, entry_run *runs) {
    const size_t rows = network_rows((count + LANES - 1) / LANES);
    const uint32_t position_mask = UINT32_MAX >> __builtin_clz((uint32_t)count - 1);
    vec words[rows];

    /* Sort by words. */
    word_scale scale = copy_entries(from, count, room);
    if (count >= MIN_GAP_ENTRIES && scale.key_bits >= MIN_GAP_BITS) find_gaps(room, count, &scale);
    make_words(&scale, room, count, position_mask, words, rows);
    sort_all_words(words, rows);
    gather_entries(words, rows, position_mask, room, to, count);

    /* Repair the entries that are still out of order by insertion. If one would move too far, list its run of tied words instead. */
    size_t found = 0;
    size_t done = 0;
    for (size_t first = 0; first + 1 < count; first = st_max(first + FALL_PAIRS, done)) {
        for (uint64_t falls = find_falls(to + first, count - 1 - first); falls != 0; falls &= falls - 1) {
            const size_t at = first + (size_t)__builtin_ctzll(falls) + 1;
            if (at <= done) continue;
            done = insert_from(to, count, at);
            if (done == count || to[done - 1] <= to[done]) continue;

            const size_t start = done - count_ties(words, rows, position_mask, done, 0, done);
            done += 1 + count_ties(words, rows, position_mask, done, 1, count - 1 - done);
            ST_INVARIANT(done - start > MAX_MOVES && done - start < count);
            runs[found++] = (entry_run){(uint16_t)start, (uint16_t)done};
        }
    }
    return found;
}

/* Writes up to MAX_WORDS entries to `to` in order. `room` holds as many, and does not overlap `to`. Either of them may be `from`. */
static void sort_by_words(const st_narrow *from, st_narrow *to, size_t count, st_narrow *room) {
    enum { MIN_COUNTED_ENTRIES = 4 }; /* fewer, or less than a vector, are sorted by insertion */
    ST_INVARIANT(count <= MAX_WORDS);

    if (count <= MAX_COUNTED) {
        if (count < st_max(VECTOR_ENTRIES, MIN_COUNTED_ENTRIES)) {
            insertion_sort(from, to, count);
        } else {
            counting_sort(from, to, count);
        }
        return;
    }

    entry_run runs[count / MAX_MOVES + 1];
    const size_t found = sort_coarsely(from, to, count, room, runs);
    for (size_t i = 0; i < found; i++) sort_by_words(to + runs[i].start, to + runs[i].start, (size_t)(runs[i].end - runs[i].start), room);
}

#endif
