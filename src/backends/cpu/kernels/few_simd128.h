/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * few_simd128.h - small-k selection on 32-bit rows with 128-bit vectors, four rows at a time. classes.inc includes it after the kernels.
 *
 * Rows of one array usually have similar distributions, so one threshold serves four rows. The first row is divided into 32 to 256 groups
 * of columns. The best elements of these groups give a threshold that slightly more than k elements pass. A row with too few or too many
 * hits gets its own threshold. If that also fails, the row is returned to the caller.
 *
 * The hits are sorted with one row per SIMD lane, as 32-bit proxies. A proxy packs the key's distance from the smallest key (24 bits) with
 * its position in the hit list. If truncated proxies tie, the full keys are compared.
 */
#ifndef ST_CPU_FEW_SIMD128_H
#define ST_CPU_FEW_SIMD128_H

#include <math.h>

#include "cpu/kernels.h"
#include "cpu/kernels/lanes_simd128.h"

/* The capacity of a hit list, the bits in a list position, and the number of group vectors. */
enum { FEW_PLACE_BITS = 8, FEW_PLACES = 1 << FEW_PLACE_BITS, FEW_VECTORS = 2 * ST_FEW / 4 };

struct few {
    st_turn turn;
    vec last; /* the value that ranks last */
};

/* Converts elements to comparable numbers. Floats are unchanged. */
INLINE vec few_numbers(st_compared compared, const struct few *few, vec bits) {
    return compared == ST_COMPARED_TURNED ? turn_lanes(4, &few->turn, bits) : bits;
}

/* Returns the better value in each lane, or usually `best` if the other is NaN. That is enough to guess a threshold. */
INLINE vec few_better(st_compared compared, vec best, vec other) {
    if (compared == ST_COMPARED_TURNED) return v_min(ST_U32, best, other);
    return v_rough_best_float(compared == ST_COMPARED_GREATEST, best, other);
}

/* Converts numbers to ascending sort keys. -0 and +0 get the same key. */
INLINE vec few_keys(st_compared compared, const struct few *few, vec numbers) {
    return compared == ST_COMPARED_TURNED ? numbers : turn_lanes(4, &few->turn, (vec)((vec_f32)numbers + 0.0F));
}

/* Loads `count` columns, at most four. */
INLINE vec few_load(st_compared compared, const struct few *few, const key32 *from, size_t count) {
    if (count >= 4) return few_numbers(compared, few, v_load(from));
    return v_blend(beyond(count), few->last, few_numbers(compared, few, load_fewer(from, count)));
}

/* Scans a row and stores the best key of each column group, four groups per vector. NaNs are skipped. */
INLINE void few_read(st_compared compared, const struct few *few, const key32 *row, size_t columns, size_t vectors, uint32_t *groups) {
    for (size_t g = 0; g < vectors; g += 8) {
        vec best[8];
        size_t at = 4 * g;
        for (int i = 0; i < 8; i++) best[i] = few->last;
        for (const key32 *from = row + at; at + 32 <= columns; at += 4 * vectors, from += 4 * vectors) {
            KEEP_POINTER(from);
            for (int i = 0; i < 8; i++) best[i] = few_better(compared, best[i], few_numbers(compared, few, v_load(from + 4 * i)));
        }
        for (int i = 0; i < 8; i++, at += 4) {
            if (at < columns) best[i] = few_better(compared, best[i], few_load(compared, few, row + at, columns - at));
            v_store(groups + 4 * (g + (size_t)i), few_keys(compared, few, best[i]));
        }
    }
}

/*
 * Returns a threshold key that slightly more than hi elements of the row pass. With this margin, a similar row has at least hi hits with
 * 97.5% probability (the difference between two such counts n has standard deviation sqrt(2n)). The margin allows for hits that share a
 * group.
 */
INLINE uint64_t few_bound(st_compared compared, const struct few *few, const st_order *order, const key32 *row, size_t columns, size_t hi) {
    const size_t vectors = hi <= 16 ? 8 : run_for_of_32(hi) / 2;
    const double groups = 4 * (double)vectors, wanted = (double)hi + 4 + 3 * sqrt((double)hi);
    const size_t rank = (size_t)(groups * (1 - exp(-wanted / groups)));
    uint32_t bests[4 * FEW_VECTORS];
    few_read(compared, few, row, columns, vectors, bests);
    return st_key_of(order, turned_back_32(few->turn, bound_of_32(bests, 4 * vectors, rank < hi ? hi : rank)));
}

/* A key, and the test for the keys up to it. */
struct few_threshold {
    uint64_t high;
    st_hit_test test;
    int has_hits; /* whether any element can have such a key */
};

/* Collects the columns whose keys are within the threshold. Returns their count, which exceeds FEW_PLACES if the list overflows. */
static size_t few_find(const st_order *order, const struct few_threshold *threshold, const key32 *row, size_t columns, size_t hi,
                       uint32_t *places) {
    const uint64_t last = (uint64_t)1 << 63; /* leaves the position of any bit as it is, and gives a zero one */
    const int are_sparse = 2 * 64 * hi < columns;
    const map_32 map = map_of_32(order);
    uint64_t hits[ST_HIT_WORDS];
    size_t count = 0, at = 0;
    if (!threshold->has_hits) return 0;
    for (size_t words; (words = (columns - at) / 64) > 0; at += 64 * words) {
        if (words > ST_HIT_WORDS) words = ST_HIT_WORDS;
        if (!find_hits_32(&threshold->test, row + at, words, hits)) continue;
        for (size_t w = 0; w < words; w++) {
            uint64_t mask = hits[w];
            if (are_sparse && mask == 0) continue;
            uint32_t *to = places + count;
            count += (size_t)__builtin_popcountll(mask);
            if (count > FEW_PLACES) return count;
            do { /* as in hits.h's st_hit_positions */
                for (int i = 0; i < 4; i++, mask &= mask - 1) *to++ = (uint32_t)(at + 64 * w) + (uint32_t)__builtin_ctzll(mask | last);
            } while (mask != 0);
        }
    }
    for (; at < columns && count <= FEW_PLACES; at++) {
        places[count] = (uint32_t)at;
        count += key_32(map, row[at]) <= threshold->high;
    }
    return count;
}

/* Whether the full keys must be compared: for all hits because the row has a NaN, or only for truncated proxies that tie. */
enum few_decided { FEW_BY_PROXIES, FEW_TIES_BY_KEYS, FEW_BY_KEYS };
INLINE enum few_decided few_proxies(st_compared compared, const struct few *few, const key32 *row, const uint32_t *places, size_t count,
                                    size_t padded, vec *proxies) {
    vec min = ~v_zero(), max = v_zero(), nan = v_zero();
    uint32_t bits[FEW_PLACES], ends[8];
    for (size_t j = 0; j < count; j++) bits[j] = row[places[j]];
    for (size_t j = count; j < padded; j++) bits[j] = bits[count - 1];
    for (size_t j = 0; j < padded; j += 4) {
        const vec v = v_load(bits + j), keys = few_keys(compared, few, few_numbers(compared, few, v));
        if (compared != ST_COMPARED_TURNED) nan |= v_is_nan(ST_F32, v);
        min = v_min(ST_U32, min, keys);
        max = v_max(ST_U32, max, keys);
        v_store(bits + j, keys);
    }
    v_store(ends, min);
    v_store(ends + 4, max);
    for (int i = 1; i < 4; i++) {
        ends[0] = ends[i] < ends[0] ? ends[i] : ends[0];
        ends[4] = ends[4 + i] > ends[4] ? ends[4 + i] : ends[4];
    }
    const int free_bits = __builtin_clz((ends[4] - ends[0]) | 1), shift = free_bits < FEW_PLACE_BITS ? free_bits : FEW_PLACE_BITS;
    for (size_t j = 0; j < padded; j += 4) {
        const vec place = columns_at(j);
        const vec_u32 keys = ((vec_u32)v_load(bits + j) - ends[0]) << shift;
        proxies[j] = (vec)(keys & ~(FEW_PLACES - 1U)) | place | (vec)((vec_i32)place >= (int32_t)count);
    }
    return v_any(nan) ? FEW_BY_KEYS : shift < FEW_PLACE_BITS ? FEW_TIES_BY_KEYS : FEW_BY_PROXIES;
}

/* Writes a row's rank window. `order` lists positions in `places`, sorted by rank. */
INLINE void few_write(const st_lane_rows *job, size_t r, const key32 *row, const uint32_t *places, const uint32_t *order) {
    const size_t width = job->hi - job->lo;
    if (job->values != NULL) {
        key32 *to = (key32 *)job->values + (ptrdiff_t)r * job->values_stride;
        for (size_t j = 0; j < width; j++) to[j] = row[places[order[j]]];
    }
    if (job->indices == NULL) return;
    if (job->index_size == sizeof(int64_t)) {
        int64_t *to = (int64_t *)job->indices + (ptrdiff_t)r * job->indices_stride;
        for (size_t j = 0; j < width; j++) to[j] = (int64_t)places[order[j]];
    } else {
        key32 *to = (key32 *)job->indices + (ptrdiff_t)r * job->indices_stride;
        for (size_t j = 0; j < width; j++) to[j] = places[order[j]];
    }
}

/* Like few_write, for a row whose full keys must be compared. */
static void few_rank_row(const st_lane_rows *job, size_t r, const key32 *row, const uint32_t *places, size_t count) {
    const map_32 map = map_of_32(job->order);
    st_narrow entries[FEW_PLACES];
    st_narrow spare[FEW_PLACES]; /* the sort's own buffer is too large for a stack of 64 KB, on top of few_rank's */
    for (size_t j = 0; j < count; j++) entries[j] = (uint64_t)key_32(map, row[places[j]]) << 32 | places[j];
    st_simd128_sort_first_apart(entries, count, job->hi, spare, 0);
    key32 *values = job->values;
    char *indices = job->indices;
    if (values != NULL) values += (ptrdiff_t)r * job->values_stride;
    if (indices != NULL) indices += (ptrdiff_t)r * job->indices_stride * (ptrdiff_t)job->index_size;
    emit_32(job->order, row, 1, entries + job->lo, job->hi - job->lo, values, indices, job->index_size);
}

INLINE uint32_t few_rank(st_compared compared, const struct few *few, const st_lane_rows *job) {
    const size_t columns = job->columns, hi = job->hi, run = run_for_of_32(hi);
    const key32 *rows[4];
    vec lanes[FEW_PLACES];
    uint32_t places[4][FEW_PLACES + 4], order[4][ST_FEW], wrong = 0;
    size_t counts[4] = {0}, most = 0;
    struct few_threshold threshold = {0};
    for (size_t r = 0; r < 4; r++) {
        rows[r] = row_of_lane_32(job, r);
        if (r >= job->rows) continue;
        for (int own = r == 0; own < 2; own++) {
            if (own) {
                threshold.high = few_bound(compared, few, job->order, rows[r], columns, hi);
                threshold.has_hits = st_hit_test_of(job->order, 0, threshold.high, &threshold.test);
            }
            counts[r] = few_find(job->order, &threshold, rows[r], columns, hi, places[r]);
            if (counts[r] >= hi && counts[r] <= FEW_PLACES) break;
        }
        if (counts[r] < hi || counts[r] > FEW_PLACES) {
            wrong |= 1u << r;
            counts[r] = 0;
        }
        most = counts[r] > most ? counts[r] : most;
    }
    if (most == 0) return wrong;
    const size_t needed = (most + run - 1) / run * run, padded = needed < 16 ? 16 : needed;
    enum few_decided decided[4] = {FEW_BY_PROXIES};
    for (size_t r = 0; r < 4; r++) {
        if (counts[r] > 0)
            decided[r] = few_proxies(compared, few, rows[r], places[r], counts[r], padded, lanes + r);
        else
            for (size_t j = 0; j < padded; j += 4) lanes[j + r] = ~v_zero();
    }
    for (size_t j = 0; j < padded; j += 4) v_transpose(lanes + j);
    for (size_t at = 0; at < padded; at += 16) begin_runs_of_32(lanes + at, 16, hi);
    const vec next = least_rows_of_32(lanes, padded, hi), top = v_splat(4, ~(FEW_PLACES - 1U));
    vec nearest = lanes[hi - 1] ^ next;
    for (size_t j = 1; j < hi; j++) nearest = v_min(ST_U32, nearest, lanes[j - 1] ^ lanes[j]);
    const uint32_t ties = v_lane_bits(4, v_same_bits(4, nearest & top, v_zero()));
    for (size_t j = 0; j < hi; j += 4) { /* the vectors behind hi are there: a run has eight or more */
        vec some[4];
        for (size_t i = 0; i < 4; i++) some[i] = lanes[j + i] & ~top;
        v_transpose(some);
        for (size_t r = 0; r < 4; r++) v_store(order[r] + j, some[r]);
    }
    for (size_t r = 0; r < job->rows; r++) {
        if (wrong >> r & 1) continue;
        if (decided[r] == FEW_BY_KEYS || (decided[r] == FEW_TIES_BY_KEYS && (ties >> r & 1)))
            few_rank_row(job, r, rows[r], places[r], counts[r]);
        else
            few_write(job, r, rows[r], places[r], order[r] + job->lo);
    }
    return wrong;
}

static uint32_t rank_few_32(const st_lane_rows *job) {
    struct few few = {st_turn_of(job->order), ~v_zero()};
    const uint32_t infinity = (uint32_t)few.turn.infinity;
    if (few.turn.infinity > UINT32_MAX) return few_rank(ST_COMPARED_TURNED, &few, job);
    few.last = v_splat(4, few.turn.descending ? infinity | 0x80000000u : infinity);
    return few.turn.descending ? few_rank(ST_COMPARED_GREATEST, &few, job) : few_rank(ST_COMPARED_LEAST, &few, job);
}

#endif
