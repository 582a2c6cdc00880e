/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * tournament.h - the least words of up to LANES rows, in order, with one row in each lane.
 *
 * Each lane of a row's vectors keeps its least words, as a sorted run. Rows then merge in pairs: the two halves of each row's lanes become
 * one, so that a vector holds twice as many rows. After log2(LANES) rounds, a lane has a whole row. The least two of rows a and b:
 *
 *     a   5 9      b   4 1      lanes' runs    a  a    b  b      merged    a  b
 *         8 3          7 6                     2  3    0  1                2  0
 *         2 7          0 8                     5  7    4  6                3  1
 *
 * Rows with few vectors for the length of a run are transposed first. Each then has its lane from the start, and no rounds follow.
 * One more word follows each result: the least one that was dropped.
 */
#ifndef ST_CPU_TOPK_TOURNAMENT_H
#define ST_CPU_TOPK_TOURNAMENT_H

#include "cpu/topk/batch.h"
#include "cpu/topk/words.h"

typedef struct network_plan {
    size_t run;     /* words that are kept of each lane: a result of network_rows */
    size_t vectors; /* of a row, or of the transposed batch: a multiple of the run */
    int is_transposed;
    int tracks_dropped; /* whether the word after the run is needed */
} network_plan;

/* Of two sorted runs, keeps the lesser half in `best`, sorted. */
INLINE void keep_least_registers(vec *best, const vec *other, int run, vec *dropped) {
    UNROLL for (int i = 0; i < run; i++) {
        const vec least = v_min(ST_I32, best[i], other[run - 1 - i]);
        if (dropped != NULL) *dropped = v_min(ST_I32, *dropped, v_other(best[i], other[run - 1 - i], least));
        best[i] = least;
    }
    merge_registers(best, run);
}

INLINE void keep_least_in_registers(vec *words, size_t count, int run, int tracks_dropped) {
    vec best[MAX_REGISTER_ROWS], other[MAX_REGISTER_ROWS], dropped = last_words();
    UNROLL for (int i = 0; i < run; i++) best[i] = words[i];
    sort_registers(best, run);
    for (const vec *next = words + run; next < words + count; next += run) {
        UNROLL for (int i = 0; i < run; i++) other[i] = next[i];
        sort_registers(other, run);
        keep_least_registers(best, other, run, tracks_dropped ? &dropped : NULL);
    }
    UNROLL for (int i = 0; i < run; i++) words[i] = best[i];
    words[run] = dropped;
}

/* Leaves each lane's least words in front, and the least one that it has dropped after them. */
NOT_INLINE void keep_least_words(vec *words, const network_plan *plan) {
    const size_t run = plan->run, count = plan->vectors;
    if (run == 4) {
        keep_least_in_registers(words, count, 4, 1);
    } else if (run == 8 && plan->tracks_dropped) {
        keep_least_in_registers(words, count, 8, 1);
    } else if (run == 8) {
        keep_least_in_registers(words, count, 8, 0);
    } else {
        vec dropped = last_words();
        sort_runs(words, count, run);
        for (const vec *end = words + 2 * run; end <= words + count; end += run) {
            _Pragma("GCC unroll 4") for (size_t i = 0; i < run; i++) {
                const vec own = words[i], other = end[-1 - (ptrdiff_t)i];
                words[i] = v_min(ST_I32, own, other);
                dropped = v_min(ST_I32, dropped, v_other(own, other, words[i]));
            }
            merge_runs(words, run, run);
        }
        words[run] = dropped;
    }
}

/* One round for two lists of runs. The result replaces the first. `size` chooses v_unzip's fold. */
INLINE void merge_rows_in_registers(size_t size, vec *a, const vec *b, int run) {
    vec even[8], odd[8];
    vec dropped = v_min(ST_I32, v_unzip(size, a[run], b[run], 0), v_unzip(size, a[run], b[run], 1));
    UNROLL for (int i = 0; i < run; i++) {
        even[i] = v_unzip(size, a[i], b[i], 0);
        odd[i] = v_unzip(size, a[i], b[i], 1);
    }
    keep_least_registers(even, odd, run, &dropped);
    UNROLL for (int i = 0; i < run; i++) a[i] = even[i];
    a[run] = dropped;
}

INLINE void merge_rows(size_t size, vec *a, const vec *b, size_t run) {
    if (run == 4) {
        merge_rows_in_registers(size, a, b, 4);
    } else if (run == 8) {
        merge_rows_in_registers(size, a, b, 8);
    } else {
        vec dropped = v_min(ST_I32, v_unzip(size, a[run], b[run], 0), v_unzip(size, a[run], b[run], 1));
        for (size_t top = 0, bottom = run - 1; top < bottom; top++, bottom--) {
            vec upper[2] = {v_unzip(size, a[top], b[top], 0), v_unzip(size, a[bottom], b[bottom], 1)};
            vec lower[2] = {v_unzip(size, a[bottom], b[bottom], 0), v_unzip(size, a[top], b[top], 1)};
            compare_exchange(upper, upper + 1);
            compare_exchange(lower, lower + 1);
            a[top] = upper[0];
            a[bottom] = lower[0];
            dropped = v_min(ST_I32, dropped, v_min(ST_I32, upper[1], lower[1]));
        }
        a[run] = dropped;
        merge_runs(a, run, run);
    }
}

/* A round between lists that lie `distance` rows apart. A list without an opponent meets itself. */
INLINE void play_round(size_t size, vec *words, size_t rows, size_t distance, const network_plan *plan) {
    const size_t pitch = plan->vectors + 1;
    for (size_t r = 0; r < rows; r += 2 * distance)
        merge_rows(size, words + r * pitch, words + (r + distance < rows ? r + distance : r) * pitch, plan->run);
}

/* Chooses the layout with fewer instructions. These are counted in quarters for each vector. */
INLINE network_plan plan_network(size_t rows, size_t columns, size_t hi) {
    const uint32_t run = (uint32_t)network_rows(hi), steps = (uint32_t)column_bits(run), sorting = 3 * steps * (steps + 1) / 2;
    const uint32_t merging = 4 * (3 + steps), runs = ((uint32_t)columns + run - 1) / run, row_runs = (runs + LANES - 1) / LANES;
    const size_t transposed = runs * (sorting + merging + 4 * LANE_BITS) - merging;
    const size_t played = rows * (row_runs * (sorting + merging) - merging) + st_max(rows - 1, LANE_BITS) * (merging + 8);
    if (run <= ST_MAX_PLAYED_RANKS && played < transposed) return (network_plan){run, row_runs * run, 0, hi == run};
    const size_t whole = network_rows(columns);
    if (whole < 2 * run) return (network_plan){whole, whole, 1, 0}; /* one longer run has less padding than two */
    return (network_plan){run, runs * run, 1, hi == run};
}

/* Prefetches a part of the row that will take row r's place. The networks leave memory the time for it. */
INLINE void prefetch_next(const lane_rows *batch, size_t r, size_t offset, size_t bytes) {
    const uintptr_t next = (uintptr_t)batch->rows[r] + (uintptr_t)batch->ahead + offset;
    _Pragma("GCC unroll 4") for (size_t at = 0; at < bytes; at += 64) __builtin_prefetch((const void *)(next + at));
}

/* Lane r of the first plan->run + 1 words receives the least ones of row r. Returns whether they are known to hold whole keys. */
static int find_least_words(const lane_rows *batch, network_plan plan) {
    vec *const words = batch->words;
    const size_t blocks = (batch->columns + LANES - 1) / LANES;
    const int is_exact =
        store_words(batch, plan.is_transposed ? (word_layout){1, LANES, blocks} : (word_layout){plan.vectors + 1, 1, plan.vectors});
    const size_t size = element_size(batch->order);
    const int prefetches = batch->ahead != 0;
    plan.tracks_dropped &= !is_exact;
    if (!plan.is_transposed) {
        for (size_t r = 0; r < batch->count; r++) {
            if (prefetches) prefetch_next(batch, r, 0, batch->columns * size);
            keep_least_words(words + r * (plan.vectors + 1), &plan);
        }
        for (size_t distance = 1; distance < 4; distance *= 2) play_round(4, words, batch->count, distance, &plan);
        for (size_t distance = 4; distance < LANES; distance *= 2) play_round(16, words, batch->count, distance, &plan);
        return is_exact;
    }
    const int is_overlapped = batch->columns > LANES && batch->columns % LANES != 0;
    for (vec *block = words; block < words + blocks * LANES; block += LANES) {
        const size_t offset = (size_t)(block - words) * size;
        vec held[LANES];
        for (size_t line = st_round_up(offset, 64); prefetches && batch->count == LANES && line < offset + LANES * size; line += 64) {
            UNROLL for (size_t r = 0; r < LANES; r++) prefetch_next(batch, r, line, 64);
        }
        for (size_t r = batch->count; r < LANES; r++) block[r] = block[0];
        UNROLL for (size_t r = 0; r < LANES; r++) held[r] = block[r];
        v_transpose(held);
        /* The padding of an overlapping last vector is in front, and the network may end within it. */
        if (is_overlapped && block == words + (blocks - 1) * LANES) {
            UNROLL for (size_t r = 0; r < LANES; r++) block[LANES - 1 - r] = held[r];
        } else {
            UNROLL for (size_t r = 0; r < LANES; r++) block[r] = held[r];
        }
    }
    for (size_t i = blocks * LANES; i < plan.vectors; i++) words[i] = last_words();
    keep_least_words(words, &plan);
    return is_exact;
}

#endif
