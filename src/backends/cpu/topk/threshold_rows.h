/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * threshold_rows.h - up to 128 first ranks of longer rows: a scan lists the elements that reach a threshold, and these are ranked as a
 * short row (short_rows.h).
 *
 * A row's own threshold comes from groups of its columns. If k groups reach a key, then so do k elements. For the 2 largest:
 *
 *     row       5 9 8 3
 *               1 2 0 4
 *               7 6 2 1
 *     groups    7 9 8 4      the threshold is 8, and the hits are 9 and 8
 *
 * Rows of one array usually have one distribution. So the worst k-th element of the recent rows is tried first, which saves a pass. A row
 * with too few or too many hits gets its own threshold. If that fails too, as with many ties, the row is left to the caller.
 */
#ifndef ST_CPU_TOPK_THRESHOLD_ROWS_H
#define ST_CPU_TOPK_THRESHOLD_ROWS_H

#include "base/code_size.h"
#include "cpu/topk/mask_scan.h"
#include "cpu/topk/short_rows.h"

enum {
    GROUP_VECTORS = VECTOR_BYTES < 64 ? 8 : 4, /* the vectors of groups that are read at a time */
    EXTRA_HITS = 32,                           /* a row may have twice as many hits as wanted ranks, plus this many */
    MAX_HITS = 2 * ST_MAX_THRESHOLD_RANKS + EXTRA_HITS,
    MAX_LISTED = MAX_HITS + LIST_SLACK
};

enum {
    RECENT_ROWS = 128,  /* the shared threshold is renewed after this many rows */
    SHARING_PAUSE = 512 /* if the rows turn out to differ, it is not tried for this many rows */
};

/* A row's hits. Their keys are kept as distances from the threshold, so that most fit a word. The best is the greatest. */
typedef struct hit_list {
    uint64_t distances[MAX_HITS + LANES];
    uint32_t columns[MAX_LISTED];
    uint64_t threshold;
    size_t count;
} hit_list;

_Static_assert(sizeof(hit_list) <= (ST_SHORT_COLUMNS + 64) * 8, "st_batch_bytes has room for the lists");

/* Writes the best element of each group. It only has to be nearly right, so NaN is skipped. */
INLINE void store_group_bests_as(size_t size, comparison how, const st_order *order, const char *row, size_t columns, size_t groups,
                                 char *bests) {
    const turn by = how == TURNED_FLOATS ? turn_of(order) : (turn){.flip = order->flip ^ sign_bit(size)};
    const size_t step = GROUP_VECTORS * VECTOR_BYTES;
    const size_t bytes = columns * size;

    for (size_t first = 0; first < groups * size; first += step) {
        vec best[GROUP_VECTORS];
        UNROLL for (size_t i = 0; i < GROUP_VECTORS; i++) best[i] = v_worst(size, how, order);
        for (const char *at = row + first; at + step <= row + bytes; at += groups * size) {
            KEEP_POINTER(at);
            if (NEEDS_PREFETCH) st_fetch_ahead(at, step);
            UNROLL for (size_t i = 0; i < GROUP_VECTORS; i++) {
                const vec v = v_comparable(size, how, &by, v_load(at + i * VECTOR_BYTES));
                best[i] =
                    size == 4 && is_native(how) ? v_rough_best_float(how == GREATEST_FLOATS, best[i], v) : v_better(size, how, best[i], v);
            }
        }
        UNROLL for (size_t i = 0; i < GROUP_VECTORS; i++) v_store(bests + first + i * VECTOR_BYTES, v_elements(size, how, &by, best[i]));
    }

    /* The columns after the last whole step may be the best ones, as in a rising row. */
    for (size_t at = bytes / step * step; at < bytes; at += VECTOR_BYTES) {
        /* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): there is at least one group */
        char *const to = bests + at % (groups * size);
        vec v = v_comparable(size, how, &by, v_load(row + st_min(at, bytes - VECTOR_BYTES)));
        if (at + VECTOR_BYTES > bytes) /* no element may count for two groups */
            v = v_select(leading_bytes(at + VECTOR_BYTES - bytes), v_worst(size, how, order), v);
        v_store(to, v_elements(size, how, &by, v_better(size, how, v_comparable(size, how, &by, v_load(to)), v)));
    }
}

INLINE void store_group_bests(size_t size, const st_order *order, const char *row, size_t columns, size_t groups, char *bests) {
    if (size < 4) { /* turning leaves integers in order too, so one instance serves both */
        if (!ST_SAVES_CODE) store_group_bests_as(size, TURNED_FLOATS, order, row, columns, groups, bests);
        return;
    }
    switch (comparison_of(order)) {
        case GREATEST_FLOATS: store_group_bests_as(size, GREATEST_FLOATS, order, row, columns, groups, bests); break;
        case LEAST_FLOATS: store_group_bests_as(size, LEAST_FLOATS, order, row, columns, groups, bests); break;
        default: store_group_bests_as(size, INTEGERS, order, row, columns, groups, bests);
    }
}

INLINE size_t hit_capacity(const st_batch *job) { return 2 * job->hi + EXTRA_HITS; }

/* Returns whether the row has enough hits, and not too many. */
static int find_hits(const st_batch *job, const char *row, uint64_t threshold, const st_hit_test *test, hit_list *hits) {
    hits->threshold = threshold;
    hits->count = find_columns(element_size(job->order), test, row, job->columns, job->hi + job->hi / 2, hit_capacity(job), hits->columns);
    return hits->count >= job->hi && hits->count <= hit_capacity(job);
}

/* Finds the hits of the `wanted` rows with their own thresholds. Returns those that have failed. */
NOT_INLINE uint32_t find_own_hits(const st_batch *job, const lane_rows *rows, uint32_t wanted, hit_list *lists) {
    const size_t size = element_size(job->order);
    const size_t groups = st_max((size_t)2 << column_bits(job->hi), GROUP_VECTORS * VECTOR_BYTES / size);

    /* A row's threshold is rank hi - 1 among the best elements of its groups. These are ranked as short rows. */
    lane_rows batch = {.order = job->order, .columns = groups, .words = job->room};
    for (uint32_t left = wanted; left != 0; left &= left - 1) {
        const int r = __builtin_ctz(left);
        WITH_SIZE(size, store_group_bests, job->order, rows->rows[r], job->columns, groups, (char *)lists[r].distances);
        batch.rows[batch.count++] = (const char *)lists[r].distances;
    }
    const lane_window last = window_of(batch.count, groups, job->hi - 1, job->hi, 0);
    uint32_t failed = 0;
    rank_lanes(&batch, &last, &job->history->center); /* a wrong threshold shows in the number of hits */

    /* Scan each row with its threshold. */
    for (size_t lane = 0; wanted != 0; wanted &= wanted - 1, lane++) {
        const int r = __builtin_ctz(wanted);
        const uint64_t threshold =
            st_key_of(job->order, WITH_SIZE(size, load_lane, batch.rows[lane] + word_at(batch.words, 0, lane) * size));
        st_hit_test test;
        if (!st_hit_test_of(job->order, 0, threshold, &test) || !find_hits(job, rows->rows[r], threshold, &test, lists + r))
            failed |= 1U << r;
    }
    return failed;
}

/* Tries the shared threshold. Returns the rows that need their own. */
INLINE uint32_t find_shared_hits(const st_batch *job, const lane_rows *rows, hit_list *lists) {
    st_batch_history *const history = job->history;
    uint32_t missing = (1U << rows->count) - 1;
    st_hit_test test;

    history->pause -= (uint16_t)st_min(history->pause, rows->count);
    if (history->pause > 0 || !history->has_bound || !st_hit_test_of(job->order, 0, history->bound, &test)) return missing;

    for (size_t r = 0, misses = 0; r < rows->count; r++) {
        if (find_hits(job, rows->rows[r], history->bound, &test, lists + r)) missing ^= 1U << r;
        misses += lists[r].count < job->hi;
        if (lists[r].count <= hit_capacity(job) && (misses <= LANES / 2 || history->recent_rows < 2 * LANES)) continue;

        /* The rows differ: this one has too many hits, or over half a batch has too few despite a history of two batches. So pause. */
        *history = (st_batch_history){.center = history->center, .pause = SHARING_PAUSE};
        break;
    }
    return missing;
}

/* Notes the key of a row's last rank. */
INLINE void note_last_key(st_batch_history *history, uint64_t key) {
    if (key > history->loosest) history->loosest = key;
    if (key > history->bound) history->bound = key;
    history->has_bound = 1;
    if (++history->recent_rows < RECENT_ROWS) return;

    /* Forget the older rows, so that the threshold can become tighter again. */
    history->bound = history->loosest;
    history->loosest = history->recent_rows = 0;
}

/* Pads the list with distances of 0 up to `padded`. These follow all hits, so they lose every tie. */
INLINE void store_distances(size_t size, const st_order *order, const char *row, hit_list *hits, size_t padded) {
    char *const distances = (char *)hits->distances;
    const vec threshold = v_splat(size, hits->threshold);

    /* The keys of narrow elements are wider than they, and so cannot replace them in place. They take only the first half. */
    char *const elements = distances + (element_size(order) < 4 ? sizeof hits->distances / 2 : 0);
    gather_elements(element_size(order), row, 1, hits->columns, hits->count, elements);
    store_keys(order, elements, hits->count, distances);

    vec left = v_splat(size, hits->count);
    for (size_t at = 0; at < padded * size; at += VECTOR_BYTES, left = v_sub(size, left, v_splat(size, VECTOR_BYTES / size)))
        v_store(distances + at, v_sub(size, threshold, v_load(distances + at)) & v_less(signed_lane(size), v_lane_numbers(size), left));
}

static uint64_t rank_by_threshold(const st_batch *job) {
    const size_t size = key_size(element_size(job->order));
    const uint64_t all = job->order->mask | UINT32_MAX;
    const st_order by_distance = {.bits = 8 * (uint32_t)size, .mask = all, .flip = all, .infinity = UINT64_MAX};
    hit_list *const lists = (hit_list *)(void *)((char *)job->room + st_word_bytes(ST_SHORT_COLUMNS, job->hi));
    uint64_t pending = 0;
    lane_rows rows;

    for (size_t first = 0; first < job->rows; first += LANES) {
        open_lanes(job, first, &rows);

        /* List each row's hits, with the shared threshold or else with its own. */
        uint32_t failed = find_shared_hits(job, &rows, lists);
        if (failed != 0) failed = find_own_hits(job, &rows, failed, lists);
        if (are_many(failed, &rows)) job->history->pause = SHARING_PAUSE;

        /* Rank the hits by their distances from the threshold, as short rows that are padded to one length. */
        lane_rows batch = {.order = &by_distance, .count = rows.count, .columns = st_max(job->hi, LANES), .words = job->room};
        for (size_t r = 0; r < rows.count; r++) {
            if (failed >> r & 1) lists[r].count = 0;
            batch.columns = st_max(batch.columns, st_round_up(lists[r].count, LANES));
            batch.rows[r] = (const char *)lists[r].distances;
        }
        for (size_t r = 0; r < rows.count; r++) WITH_WIDE_SIZE(size, store_distances, job->order, rows.rows[r], lists + r, batch.columns);
        const lane_window window = window_of(rows.count, batch.columns, job->lo, job->hi, job->unsorted);
        st_center center = {0};
        failed |= rank_lanes(&batch, &window, &center);

        /* Update the history, and convert positions in the lists to columns. */
        for (size_t r = 0; r < rows.count; r++) {
            if (failed >> r & 1) continue;
            note_last_key(job->history, lists[r].threshold - WITH_WIDE_SIZE(size, load_lane, batch.rows[r] + batch.last_columns[r] * size));
            for (size_t j = 0; j < job->hi - job->lo; j++) set_word(batch.words, j, r, lists[r].columns[word_at(batch.words, j, r)]);
        }

        if (!finish_lanes(job, first, &batch, failed, &pending)) break;
    }
    return pending;
}

#endif
