/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * best_blocks.h - the first few ranks of longer rows, by ranking short rows twice (short_rows.h).
 *
 * If blocks rank by their best element and then by position, the k best elements lie in the k best blocks. For the 2 largest:
 *
 *     row        5 9 8 3 | 1 2 0 4 | 7 6 2 1 | 3 0
 *     bests        9             4   7                 the first and the third block win
 *     winners    5 9 8 3 | 7 6 2 1 | 3 0               with the columns after the last block, in the order of the row
 *
 * There is no sample or threshold, so the time hardly depends on the data.
 */
#ifndef ST_CPU_TOPK_BEST_BLOCKS_H
#define ST_CPU_TOPK_BEST_BLOCKS_H

#include "cpu/fetch.h"
#include "cpu/topk/short_rows.h"

/* Lane i receives the best element of block i. */
INLINE vec best_of_blocks(size_t size, comparison how, const turn *by, const char *from, size_t block_bytes, vec *nans) {
    const size_t lanes = VECTOR_BYTES / size;
    vec best[LANES], v[LANES];

    /* Reduce each block to one vector. Floats are checked for NaN two vectors at a time. */
    UNROLL for (size_t i = 0; i < lanes; i++) {
        best[i] = v_comparable(size, how, by, v_load(from + i * block_bytes));
        if (is_native(how) && i % 2 == 1) *nans = v_mark_nans(float_lane(size), *nans, best[i - 1], best[i]);
    }
    for (const char *at = from + VECTOR_BYTES; at < from + block_bytes; at += VECTOR_BYTES) {
        UNROLL for (size_t i = 0; i < lanes; i++) {
            v[i] = v_comparable(size, how, by, v_load(at + i * block_bytes));
            best[i] = v_better_number(size, how, best[i], v[i]);
            if (is_native(how) && i % 2 == 1) *nans = v_mark_nans(float_lane(size), *nans, v[i - 1], v[i]);
        }
    }

    /* Merge pairs of vectors until one remains, with a lane for each block. */
    UNROLL for (int level = 0; level < LANE_BITS; level++) {
        UNROLL for (size_t i = 0; i < LANES / 2; i++) {
            if (i >= lanes / 2 >> level) continue;
            const vec a = best[2 * i];
            const vec b = best[2 * i + 1];
            best[i] = v_better_number(size, how, v_fold(size, level, a, b, 0), v_fold(size, level, a, b, 1));
        }
    }
    return v_elements(size, how, by, best[0]);
}

/* Writes the best element of each block. Returns 0 if the elements are compared by floating-point instructions and include a NaN. */
INLINE int store_bests_as(size_t size, comparison how, turn by, const char *row, size_t block, size_t blocks, char *bests) {
    const size_t lanes = VECTOR_BYTES / size;
    vec nans = v_zero();

    for (size_t next = 0; next < blocks; next += lanes) {
        const size_t first = st_min(next, blocks - lanes);
        if (NEEDS_PREFETCH) st_fetch_ahead(row + first * block * size, block * VECTOR_BYTES);
        v_store(bests + first * size, best_of_blocks(size, how, &by, row + first * block * size, block * size, &nans));
    }
    return !v_any(nans);
}

INLINE int store_bests(size_t size, comparison how, const turn *by, const char *row, size_t block, size_t blocks, char *bests) {
    switch (how) {
        case GREATEST_FLOATS: return store_bests_as(size, GREATEST_FLOATS, *by, row, block, blocks, bests);
        case LEAST_FLOATS: return store_bests_as(size, LEAST_FLOATS, *by, row, block, blocks, bests);
        case INTEGERS: return store_bests_as(size, INTEGERS, *by, row, block, blocks, bests);
        default: return store_bests_as(size, TURNED_FLOATS, *by, row, block, blocks, bests);
    }
}

/*
 * Returns log2 of the block length. The blocks must fit a short row. Beyond that, they grow until the two rankings are about equally long,
 * as long as the winners still fit a short row and the blocks fill a vector. Reducing a block costs about as much as ranking its word.
 */
INLINE int block_bits(size_t columns, size_t hi) {
    int bits = LANE_BITS;
    while (columns >> bits > ST_SHORT_COLUMNS ||
           (hi << 2 * bits <= columns / 2 && (hi + 1) << (bits + 1) <= ST_SHORT_COLUMNS && columns >> (bits + 1) >= LANES))
        bits++;
    return bits;
}

static uint64_t rank_best_blocks(const st_batch *job) {
    const size_t size = element_size(job->order);
    const size_t hi = job->hi;
    const int bits = block_bits(job->columns, hi);
    const size_t block = (size_t)1 << bits;
    const size_t blocks = job->columns >> bits;
    const size_t rest = job->columns - blocks * block;
    const lane_window of_blocks = window_of(job->rows, blocks, 0, hi, 1);
    const lane_window of_winners = window_of(job->rows, hi * block + rest, job->lo, hi, job->unsorted);
    const size_t pitch = st_round_up(st_max(blocks, hi * block + rest) * size, CACHE_LINE);
    const turn by = turn_of(job->order);
    char *const copies = (char *)job->room + st_word_bytes(ST_SHORT_COLUMNS, hi);

    comparison how = comparison_of(job->order);
    uint64_t pending = 0;
    lane_rows rows, batch;
    job->history->pause -= (uint16_t)st_min(job->history->pause, job->rows);
    ST_INVARIANT(blocks >= st_max(hi, LANES) && hi * block + rest <= ST_SHORT_COLUMNS);

    for (size_t first = 0; first < job->rows; first += LANES) {
        open_lanes(job, first, &rows);

        /* Rank the blocks by their best elements. After a NaN, this row and all later ones are compared as integers (TURNED_FLOATS). */
        batch = (lane_rows){.order = job->order, .count = rows.count, .columns = blocks, .words = job->room};
        for (size_t r = 0; r < rows.count; r++) {
            batch.rows[r] = copies + r * pitch;
            while (!WITH_WIDE_SIZE(size, store_bests, how, &by, rows.rows[r], block, blocks, copies + r * pitch)) how = TURNED_FLOATS;
        }
        uint32_t failed = rank_lanes(&batch, &of_blocks, &job->history->center);

        /* Copy each row's winning blocks, and then the columns after its last block. `winners` has the first column of each. */
        vec winners[ST_MAX_BLOCK_RANKS + 1];
        for (size_t j = 0; j < hi; j++) winners[j] = (vec)((vec_u32)batch.words[j] << bits);
        winners[hi] = v_splat(4, blocks * block);
        for (size_t r = 0; r < rows.count; r++) {
            char *to = copies + r * pitch;
            for (size_t j = 0; j < hi; j++) {
                const char *from = rows.rows[r] + word_at(winners, j, r) * size;
                for (const char *end = from + block * size; from < end; from += VECTOR_BYTES, to += VECTOR_BYTES) {
                    v_store(to, v_load(from));
                    KEEP_SCALAR; /* not a call of memcpy */
                }
            }
            if (rest > 0) memcpy(to, rows.rows[r] + blocks * block * size, rest * size);
        }

        /* Rank the copies, and convert positions in them to columns of the row. */
        batch.columns = hi * block + rest;
        failed |= rank_lanes(&batch, &of_winners, &job->history->center);
        for (size_t j = 0; j < hi - job->lo; j++) {
            for (size_t r = 0; r < rows.count; r++) {
                const uint32_t at = word_at(batch.words, j, r);
                set_word(batch.words, j, r, word_at(winners, at >> bits, r) + (at & ((uint32_t)block - 1)));
            }
        }

        if (!finish_lanes(job, first, &batch, failed, &pending)) break;
    }
    return pending;
}

#endif
