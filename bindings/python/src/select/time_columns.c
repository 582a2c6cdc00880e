/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * time_columns.c - see time_columns.h. The library knows nulls, but takes NaT for the least integer. So a search marks each NaT as null,
 * in bitmaps of the call's own. It reads the column a second time, which a top-k usually avoids:
 *
 *     missing times rank    the search
 *     first                 ends when it has found k of them
 *     last                  runs only if a result is NaT, because in either direction no other NaT can change the results
 */
#include "select/time_columns.h"

#include <stdlib.h>
#include <string.h>
#if defined(__SSE2__)
#include <emmintrin.h>
#endif

#include "spiraltorch/columns.h"

enum { WORD = 64 }; /* rows */

/* The chunks of a column, of which those with NaT get a bitmap in `bitmaps`. Zero-initialize it. */
typedef struct marked_column {
    st_chunk *chunks;
    uint8_t *bitmaps;
    int64_t missing;  /* the rows that the search has found */
    int has_negative; /* it has seen a time before 1970, or a negative duration */
} marked_column;

/* ---- The search for NaT ---- */

/* Returns a bit for each of at most 64 times that is NaT. Sets *has_negative if another one is negative. */
static uint64_t nat_bits(const int64_t *times, int64_t stride, int64_t count, int *has_negative) {
    uint64_t bits = 0;
#if defined(__SSE2__) /* only NaT is negative and has a negative opposite. Most words have none, which is quicker to tell than where */
    if (stride == 1 && count == WORD) {
        enum { AHEAD = 4096, LINE = 64 }; /* bytes. The hardware does not prefetch across pages */
        __m128i signs[WORD / 2], any = _mm_setzero_si128(), others = _mm_setzero_si128();
        for (uintptr_t at = 0; at < WORD * sizeof *times; at += LINE) __builtin_prefetch((const void *)((uintptr_t)times + AHEAD + at));
        for (int i = 0; i < WORD / 2; i++) {
            const __m128i pair = _mm_loadu_si128((const __m128i *)(const void *)times + i);
            signs[i] = _mm_and_si128(pair, _mm_sub_epi64(_mm_setzero_si128(), pair));
            any = _mm_or_si128(any, signs[i]);
            others = _mm_or_si128(others, _mm_andnot_si128(signs[i], pair));
        }
        *has_negative |= _mm_movemask_pd(_mm_castsi128_pd(others)) != 0;
        if (_mm_movemask_pd(_mm_castsi128_pd(any)) == 0) return 0;
        for (int i = 0; i < WORD / 2; i += 2) {
            const __m128 high_halves = _mm_shuffle_ps(_mm_castsi128_ps(signs[i]), _mm_castsi128_ps(signs[i + 1]), _MM_SHUFFLE(3, 1, 3, 1));
            bits |= (uint64_t)_mm_movemask_ps(high_halves) << 2 * i;
        }
        return bits;
    }
#endif
    for (int64_t i = 0; i < count; i++) {
        const int64_t time = times[i * stride];
        bits |= (uint64_t)(time == ST_NAT) << i;
        *has_negative |= time < 0 && time != ST_NAT;
    }
    return bits;
}

static uint64_t little_endian(uint64_t word) { return PY_LITTLE_ENDIAN ? word : __builtin_bswap64(word); }

/* Returns a bit for each of the next 64 rows that exists and is not null. It reads no byte beyond them. */
static uint64_t valid_bits(const st_chunk *chunk, int64_t first) {
    const int64_t count = Py_MIN(WORD, chunk->length - first), start = chunk->validity_offset + first;
    const uint64_t all = UINT64_MAX >> (WORD - count);
    if (chunk->validity == NULL) return all;
    const uint8_t *bytes = chunk->validity + start / 8;
    const int64_t shift = start % 8, size = (shift + count + 7) / 8;
    uint64_t word = 0;
    if (size >= 8)
        memcpy(&word, bytes, 8);
    else
        memcpy(&word, bytes, (size_t)size);
    word = little_endian(word) >> shift;
    if (size > 8) word |= (uint64_t)bytes[8] << (WORD - shift);
    return word & all;
}

static void store_bits(uint8_t *bitmap, int64_t first, uint64_t bits) {
    bits = little_endian(bits);
    memcpy(bitmap + first / 8, &bits, sizeof bits);
}

/* Counts the missing rows of a chunk until there are `enough`. The chunk moves to `bitmap` at its first NaT. */
static void mark_chunk(marked_column *marked, st_chunk *chunk, uint8_t *bitmap, int64_t enough) {
    const st_chunk given = *chunk;
    for (int64_t first = 0; first < given.length && marked->missing < enough; first += WORD) {
        const int64_t count = Py_MIN(WORD, given.length - first);
        const uint64_t valid = valid_bits(&given, first);
        const uint64_t nats =
            valid & nat_bits((const int64_t *)given.data + first * given.stride, given.stride, count, &marked->has_negative);
        marked->missing += count - __builtin_popcountll(valid & ~nats);
        if (nats == 0) continue;
        if (chunk->validity != bitmap) {
            for (int64_t row = 0; row < given.length; row += WORD) store_bits(bitmap, row, valid_bits(&given, row));
            chunk->validity = bitmap;
            chunk->validity_offset = 0;
        }
        store_bits(bitmap, first, valid & ~nats);
    }
}

/* Marks NaT as null, from the first row on, until `enough` rows are missing. Close the result in any case. */
static st_status mark_nat(const st_py_table *column, int64_t enough, marked_column *marked) {
    const size_t count = (size_t)column->chunk_count;
    marked->chunks = malloc(count * sizeof *marked->chunks);
    marked->bitmaps = malloc(((size_t)column->rows / WORD + count) * (WORD / 8));
    if (marked->chunks == NULL || marked->bitmaps == NULL) return st_backend_fail(ST_E_MEMORY, "no memory to mark the missing times");
    memcpy(marked->chunks, column->chunks, count * sizeof *marked->chunks);
    uint8_t *bitmap = marked->bitmaps;
    for (st_chunk *chunk = marked->chunks; chunk < marked->chunks + count; chunk++) {
        mark_chunk(marked, chunk, bitmap, enough);
        bitmap += (size_t)(chunk->length + WORD - 1) / WORD * (WORD / 8);
    }
    return ST_OK;
}

static void close_marked(const marked_column *marked) {
    free(marked->chunks);
    free(marked->bitmaps);
}

/* ---- Top-k ---- */

/* NumPy and pandas have NaT in place of nulls, usually also near the start. Looking there spares a selection that would be repeated. */
static int has_early_nat(const st_chunk *chunk) {
    enum { EARLY = 4096 };
    const int64_t count = chunk->validity == NULL ? Py_MIN(EARLY, chunk->length) : 0;
    for (int64_t row = 0; row < count; row++)
        if (((const int64_t *)chunk->data)[row * chunk->stride] == ST_NAT) return 1;
    return 0;
}

static int has_unmarked_nat(const int64_t *values, const uint8_t *is_null, int64_t count) {
    for (int64_t i = 0; i < count; i++)
        if (values[i] == ST_NAT && !is_null[i]) return 1;
    return 0;
}

st_status st_py_time_column_topk(st_context *engine, const st_rank_request *request, const st_py_table *column, int64_t *values,
                                 int64_t *indices) {
    const int is_largest = request->kind == ST_TOPK;
    const int ranks_missing_first = request->nan_rule == (is_largest ? ST_NAN_GREATEST : ST_NAN_LEAST);
    uint8_t *is_null = malloc((size_t)request->k + 1);
    if (is_null == NULL) return st_backend_fail(ST_E_MEMORY, "no memory for the flags of the results");
    st_status status = ST_OK;
    int must_mark = ranks_missing_first || request->nan_rule == ST_NAN_ERROR || (!is_largest && has_early_nat(column->chunks));
    if (!must_mark) {
        status = st_column_topk(engine, request, column->chunks, column->chunk_count, values, indices, is_null);
        must_mark = status == ST_OK && has_unmarked_nat(values, is_null, request->k);
    }
    if (must_mark) {
        marked_column marked = {.chunks = NULL};
        status = mark_nat(column, ranks_missing_first ? request->k : INT64_MAX, &marked);
        /* As an unsigned number, NaT is no candidate for the earliest times, so the library need not replace it. */
        st_rank_request marked_request = *request;
        if (!is_largest && !ranks_missing_first && !marked.has_negative) marked_request.dtype = ST_U64;
        if (status == ST_OK) status = st_column_topk(engine, &marked_request, marked.chunks, column->chunk_count, values, indices, is_null);
        close_marked(&marked);
    }
    for (int64_t i = 0; i < request->k && status == ST_OK; i++)
        if (is_null[i]) values[i] = ST_NAT;
    free(is_null);
    return status;
}

/* ---- Quantiles ---- */

/* Selects the times on both sides of each quantile, as the nearest elements to their own ranks, and interpolates between them. */
static st_status interpolate(st_context *engine, const st_quantile_request *request, const st_chunk *chunks, int64_t chunk_count,
                             int64_t present, const double *q, int64_t *values) {
    const int64_t count = request->count;
    double *weights = malloc((size_t)count * (3 * sizeof(double) + 2 * sizeof(int64_t)) + 1);
    if (weights == NULL) return st_backend_fail(ST_E_MEMORY, "no memory for the neighbors of the quantiles");
    double *sides = weights + count;
    int64_t *neighbors = (int64_t *)(void *)(sides + 2 * count);
    for (int64_t i = 0; i < count; i++) {
        int64_t ranks[2];
        st_quantile_place(request->method, q[i], present, &ranks[0], &ranks[1], &weights[i]); /* all were checked */
        for (int side = 0; side < 2; side++) sides[2 * i + side] = (double)ranks[side] / (double)Py_MAX(present - 1, 1);
    }
    st_quantile_request nearest = *request;
    nearest.method = ST_QUANTILE_NEAREST;
    nearest.count = nearest.value_row_stride = 2 * count;
    st_status status = st_column_quantiles(engine, &nearest, chunks, chunk_count, sides, ST_I64, neighbors, NULL);
    st_time_request pair = {.struct_size = sizeof pair, .rows = 1, .cols = 2, .row_stride = 2, .col_stride = 1, .device = "cpu"};
    pair.count = pair.value_stride = pair.value_row_stride = 1;
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        pair.q = &weights[i];
        status = st_time_statistic(engine, &pair, neighbors + 2 * i, values + i);
    }
    free(weights);
    return status;
}

st_status st_py_time_column_quantiles(st_context *engine, const st_quantile_request *request, const st_py_table *column, const double *q,
                                      int64_t *values, int64_t *ranked) {
    const int omits = request->nan == ST_QUANTILE_NAN_OMITTED;
    marked_column marked = {.chunks = NULL};
    st_status status = mark_nat(column, omits ? INT64_MAX : 1, &marked);
    *ranked = omits || marked.missing == 0 ? column->rows - marked.missing : 0;
    if (status == ST_OK && (*ranked > 0 || request->nan == ST_QUANTILE_NAN_REFUSED)) /* the library words that error */
        status = interpolate(engine, request, marked.chunks, column->chunk_count, Py_MAX(*ranked, 1), q, values);
    for (int64_t i = 0; i < request->count && *ranked == 0; i++) values[i] = ST_NAT;
    close_marked(&marked);
    return status;
}
