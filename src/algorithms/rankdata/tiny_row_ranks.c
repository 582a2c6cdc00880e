/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tiny_row_ranks.c - ranks rows of a few elements in batches, one row per SIMD lane. Setting up each as a slice would take longer. */
#include <math.h>
#include <string.h>

#include "base/invariant.h"
#include "rankdata/slice_ranks.h"

typedef struct tiny_batch {
    _Alignas(64) uint64_t keys[ST_MAX_TINY_COLS * ST_TINY_BATCH]; /* by column */
    size_t rows, cols;
    int has_missing;
    double divisors[ST_TINY_BATCH]; /* of each row's ranks; NaN makes all of them NaN */
} tiny_batch;

static uint64_t *keys_of(tiny_batch *batch, size_t col) { return batch->keys + col * ST_TINY_BATCH; }

/* A batch costs the square of its columns, however few rows it has. */
int st_rankdata_suits_batches(const st_rankdata_request *request) {
    const int has_enough_rows = request->rows > 1 && 2 * request->rows >= request->cols;
    return request->groups == NULL && request->cols <= ST_MAX_TINY_COLS && has_enough_rows && request->ties != ST_TIES_DENSE;
}

int st_rankdata_is_quick_row(const st_rankdata_job *job, const char *row) {
    enum { MIN_COLS = 8 }; /* lanes rank fewer columns sooner than a slice is set up */
    const size_t cols = (size_t)job->request.cols;
    uint64_t keys[ST_MAX_TINY_COLS];
    ST_INVARIANT(cols <= ST_MAX_TINY_COLS);
    if (cols < MIN_COLS) return 0;
    const size_t nans = job->kernels->load_keys(&job->order, row, (ptrdiff_t)job->request.col_stride, NULL, cols, keys);
    if (nans > 0 && job->request.nan == ST_RANKDATA_NAN_PROPAGATES) return 1;
    if (nans == cols && job->request.nan == ST_RANKDATA_NAN_OMITTED) return 1;
    if (cols <= ST_MAX_PAIRWISE / 2) return 0; /* a slice would compare all pairs too */
    return job->kernels->is_sorted(keys, cols, 0) || job->kernels->is_sorted(keys, cols, UINT64_MAX);
}

static void load_batch(const st_rankdata_job *job, const char *input, tiny_batch *batch) {
    const st_rankdata_request *request = &job->request;
    const ptrdiff_t size = job->order.bits / 8;
    size_t nans = 0;
    for (size_t col = 0; col < batch->cols; col++) {
        const char *column = input + (ptrdiff_t)col * (ptrdiff_t)request->col_stride * size;
        uint64_t *last_lanes = keys_of(batch, col) + (batch->rows - 1) / ST_KEY_PADDING * ST_KEY_PADDING;
        memset(last_lanes, 0, ST_KEY_PADDING * sizeof *last_lanes); /* those without a row are compared too */
        nans += job->kernels->load_keys(&job->order, column, (ptrdiff_t)request->row_stride, NULL, batch->rows, keys_of(batch, col));
    }
    batch->has_missing = nans > 0 && request->nan != ST_RANKDATA_NAN_GREATEST && request->nan != ST_RANKDATA_NAN_LEAST;
}

static void find_divisors(const st_rankdata_job *job, tiny_batch *batch) {
    for (size_t row = 0; row < batch->rows; row++) {
        int missing = 0;
        for (size_t col = 0; batch->has_missing && col < batch->cols; col++) missing += keys_of(batch, col)[row] == job->order.nan_key;
        batch->divisors[row] = job->request.as_fraction ? (int)batch->cols - missing : 1;
        if (missing > 0 && job->request.nan == ST_RANKDATA_NAN_PROPAGATES) batch->divisors[row] = (double)NAN;
    }
}

int st_rankdata_batch(const st_rankdata_job *job, const char *input, size_t rows, double *output) {
    const st_rankdata_request *request = &job->request;
    const ptrdiff_t row_stride = (ptrdiff_t)request->rank_row_stride;
    ST_INVARIANT(rows >= 1 && rows <= ST_TINY_BATCH && request->cols <= ST_MAX_TINY_COLS);
    tiny_batch batch;
    batch.rows = rows;
    batch.cols = (size_t)request->cols;
    load_batch(job, input, &batch);
    if (batch.has_missing && request->nan == ST_RANKDATA_NAN_REFUSED) return 0;
    const int divides = request->as_fraction || (batch.has_missing && request->nan == ST_RANKDATA_NAN_PROPAGATES);
    if (divides) find_divisors(job, &batch);
    for (size_t col = 0; col < batch.cols; col++) {
        double ranks[ST_TINY_BATCH];
        job->kernels->rank_column(batch.keys, rows, batch.cols, col, request->ties, ranks);
        for (size_t row = 0; divides && row < rows; row++) ranks[row] /= batch.divisors[row];
        /* A missing element has the greatest key, so it has not moved any other rank. */
        if (batch.has_missing) job->kernels->set_ranks(keys_of(&batch, col), rows, job->order.nan_key, (double)NAN, ranks);
        double *column = output + (ptrdiff_t)col * (ptrdiff_t)request->rank_col_stride;
        for (size_t row = 0; row < rows; row++) column[(ptrdiff_t)row * row_stride] = ranks[row];
    }
    return 1;
}
