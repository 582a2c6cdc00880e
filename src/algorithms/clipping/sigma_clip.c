/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sigma_clip.c - validates a call of st_sigma_clip, and shares its rows among threads. */
#include <math.h>

#include "base/checked.h"
#include "base/dispatch.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/output_strides.h"
#include "base/overlap.h"
#include "base/struct_size.h"
#include "base/tasks.h"
#include "clipping/clip_job.h"
#include "engine/default_context.h"
#include "rank/request.h"

/* Elements that make waking another thread worthwhile, and about as many as a thread takes at a time. */
enum { MIN_SHARED = 1 << 15, ITEM_ELEMENTS = 1 << 14 };

/* Short rows are handed out in multiples of this, so that threads do not share cache lines of `clipped`. */
enum { ITEM_ROWS = 64 };

/* Rows of this many elements are worth sharing among threads. */
enum { MIN_SHARED_ROW = 1 << 17 };

void st_clip_request_init(st_clip_request *request, int64_t rows, int64_t cols) {
    if (request == NULL) return;
    *request = (st_clip_request){.struct_size = sizeof *request,
                                 .dtype = ST_F32,
                                 .rows = rows,
                                 .cols = cols,
                                 .row_stride = cols,
                                 .col_stride = 1,
                                 .clipped_row_stride = cols,
                                 .clipped_col_stride = 1,
                                 .max_iterations = 5,
                                 .sigma_lower = 3,
                                 .sigma_upper = 3};
}

const st_clip_kernels *st_clip_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_clip_kernels_portable, &st_clip_kernels_simd128, &st_clip_kernels_avx2, &st_clip_kernels_avx512);
}

/* ---- Validation ---- */

static st_status check_options(const st_clip_request *request) {
    if (request->center != ST_CLIP_MEDIAN && request->center != ST_CLIP_MEAN)
        return st_fail(ST_E_ARGUMENT, "center is %d; use ST_CLIP_MEDIAN or ST_CLIP_MEAN", request->center);
    if (request->spread != ST_CLIP_STD && request->spread != ST_CLIP_MAD_STD)
        return st_fail(ST_E_ARGUMENT, "spread is %d; use ST_CLIP_STD or ST_CLIP_MAD_STD", request->spread);
    if (request->cumulative != 0 && request->cumulative != 1)
        return st_fail(ST_E_ARGUMENT, "cumulative is %d; use 0 or 1", request->cumulative);
    if (request->max_iterations < 0)
        return st_fail(ST_E_ARGUMENT, "max_iterations is %lld; use a positive number, or 0 for no limit",
                       (long long)request->max_iterations);
    if (!(request->sigma_lower >= 0)) return st_fail(ST_E_ARGUMENT, "sigma_lower is %g; it must be at least 0", request->sigma_lower);
    if (!(request->sigma_upper >= 0)) return st_fail(ST_E_ARGUMENT, "sigma_upper is %g; it must be at least 0", request->sigma_upper);
    if (request->clipped_row_stride < 0 || request->clipped_col_stride < 0)
        return st_fail(ST_E_ARGUMENT, "clipped_row_stride or clipped_col_stride is negative");
    return ST_OK;
}

/* The input matrix and the threads follow the rules of selections. */
static st_status check_matrix(const st_clip_request *request, int32_t max_threads, st_rank_request *resolved) {
    st_rank_request matrix;
    st_rank_request_init(&matrix, ST_BOTTOMK, request->rows, request->cols, 0);
    matrix.dtype = request->dtype;
    matrix.threads = request->threads;
    matrix.row_stride = request->row_stride;
    matrix.col_stride = request->col_stride;
    return st_request_check(&matrix, max_threads, resolved);
}

static st_status check_bounds(const double *bounds, int64_t rows, st_piece *piece) {
    int64_t bytes;
    if (bounds == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", piece->name);
    if ((uintptr_t)bounds % sizeof *bounds != 0) return st_fail(ST_E_ARGUMENT, "%s is not aligned to its 8-byte element", piece->name);
    if (!st_multiply_i64(rows, sizeof *bounds, &bytes) || !st_range_of(bounds, 0, bytes, &piece->range))
        return st_fail(ST_E_ARGUMENT, "rows is %lld; %s cannot be that large", (long long)rows, piece->name);
    return ST_OK;
}

static st_status check_arrays(const st_clip_job *job, const st_rank_request *matrix) {
    const st_clip_request *request = &job->request;
    st_piece pieces[] = {{.name = "lower"}, {.name = "upper"}, {.name = "clipped"}, {.name = "input"}};
    int64_t low, high, down, across;
    st_status status = check_bounds(job->bounds.lower, request->rows, &pieces[0]);
    if (status == ST_OK) status = check_bounds(job->bounds.upper, request->rows, &pieces[1]);
    if (status != ST_OK) return status;
    if (request->cols == 0) return st_check_apart(pieces, 2, 2);
    if (job->input == NULL) return st_fail(ST_E_ARGUMENT, "input is NULL");
    if ((uintptr_t)job->input % (uintptr_t)job->size != 0)
        return st_fail(ST_E_ARGUMENT, "input is not aligned to its %d-byte element", (int)job->size);
    if (!st_request_extent(matrix, &low, &high) || !st_range_of(job->input, low, high, &pieces[3].range))
        return st_fail(ST_E_ARGUMENT, "input: the strides reach outside the address space");
    if (job->clipped != NULL &&
        ST_CHECK_OUTPUT_STRIDES("st_clip_request_init",
                                {"clipped_row_stride", request->clipped_row_stride, request->rows, request->row_stride == 0},
                                {"clipped_col_stride", request->clipped_col_stride, request->cols, request->col_stride == 0}) != ST_OK)
        return ST_E_ARGUMENT;
    if (job->clipped != NULL &&
        (!st_multiply_i64(request->rows - 1, request->clipped_row_stride, &down) ||
         !st_multiply_i64(request->cols - 1, request->clipped_col_stride, &across) || !st_add_i64(down, across, &high) ||
         !st_add_i64(high, 1, &high) || !st_range_of(job->clipped, 0, high, &pieces[2].range)))
        return st_fail(ST_E_ARGUMENT, "clipped: the strides reach outside the address space");
    return st_check_apart(pieces, 3, 4);
}

/* ---- Threads ---- */

/* What a worker reports. Its algorithm's scratch memory follows. */
typedef union worker_header {
    st_clip_summary summary;
    char padding[64];
} worker_header;

typedef struct shared_rows {
    const st_clip_job *job;
    st_clip_rows *algorithm;
    size_t item_rows, worker_bytes;
    char *scratch;
} shared_rows;

static worker_header *header_of(const shared_rows *shared, int32_t worker) {
    return (worker_header *)(void *)(shared->scratch + (size_t)worker * shared->worker_bytes);
}

static st_status run_item(void *argument, int64_t item, int32_t worker) {
    const shared_rows *shared = argument;
    worker_header *header = header_of(shared, worker);
    const size_t first = (size_t)item * shared->item_rows, rest = (size_t)shared->job->request.rows - first;
    return shared->algorithm(shared->job, first, st_min(rest, shared->item_rows), (char *)(header + 1), &header->summary);
}

static st_status run_workers(shared_rows *shared, int32_t workers, int64_t items, st_clip_summary *summary) {
    for (int32_t i = 0; i < workers; i++) header_of(shared, i)->summary = (st_clip_summary){0, 0};
    const st_status status = st_run_tasks((st_workers){shared->job->resources->pool, workers}, items, run_item, shared);
    for (int32_t i = 0; i < workers; i++) {
        const worker_header *header = header_of(shared, i);
        if (header->summary.iterations > summary->iterations) summary->iterations = header->summary.iterations;
        summary->non_finite += header->summary.non_finite;
    }
    return status;
}

/* Threads take whole rows, unless there are few and long ones. */
static st_status run(st_clip_job *job, int32_t threads, st_clip_summary *summary) {
    const int64_t rows = job->request.rows, cols = job->request.cols;
    const int is_short = cols <= ST_CLIP_MAX_SHORT, shares_each_row = cols >= MIN_SHARED_ROW && rows < 4 * (int64_t)threads;
    const int64_t multiple = is_short ? ITEM_ROWS : 1,
                  item_rows = shares_each_row ? rows : (ITEM_ELEMENTS / cols / multiple + 1) * multiple;
    const int64_t items = (rows - 1) / item_rows + 1;
    const int32_t workers = rows <= MIN_SHARED / cols ? 1 : items < threads ? (int32_t)items : threads;
    shared_rows shared = {.job = job, .algorithm = is_short ? st_clip_short_rows : st_clip_long_rows, .item_rows = (size_t)item_rows};
    job->request.threads = shares_each_row ? threads : 1;
    size_t bytes = is_short ? st_clip_short_bytes(job) : st_clip_long_bytes(job);
    const int fits = st_add_size(bytes, sizeof(worker_header) + 63, &bytes);
    shared.worker_bytes = bytes / 64 * 64;
    if (!fits || !st_multiply_size(shared.worker_bytes, (size_t)workers, &bytes) || !st_add_size(bytes, 64, &bytes))
        return st_fail(ST_E_MEMORY, "cols is %lld; the scratch memory does not fit in the address space", (long long)cols);
    char *memory = st_allocate(&job->resources->host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use fewer threads", bytes);
    shared.scratch = memory + (64 - (uintptr_t)memory % 64) % 64;
    const st_status status = run_workers(&shared, workers, items, summary);
    st_release(&job->resources->host, memory, bytes);
    return status;
}

st_status st_sigma_clip(st_context *context, const st_clip_request *request, const void *input, double *lower, double *upper,
                        uint8_t *clipped, st_clip_summary *summary) {
    ST_PLAIN_FLOATS;
    context = st_context_or_default(context);
    if (ST_CHECK_INITIALIZED(st_clip_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    const st_resources *resources = st_resources_of(context);
    st_clip_job job = {.resources = resources, .request = *request, .input = input, .bounds = {lower, upper}, .clipped = clipped};
    st_clip_summary found = {0, 0};
    st_rank_request matrix;
    st_status status = check_matrix(request, resources->threads, &matrix);
    if (status == ST_OK) status = check_options(request);
    if (status != ST_OK) return status;
    job.size = (ptrdiff_t)st_dtype_size(request->dtype);
    job.kernels = st_clip_kernels_for(resources->isa);
    if (request->rows > 0 && (status = check_arrays(&job, &matrix)) != ST_OK) return status;
    for (int64_t row = 0; request->cols == 0 && row < request->rows; row++) lower[row] = upper[row] = (double)NAN;
    if (request->rows > 0 && request->cols > 0) {
        st_stoppable call;
        st_stoppable_begin(&call, &resources->stops);
        status = st_stoppable_end(&call, run(&job, matrix.threads, &found));
    }
    if (status == ST_OK && summary != NULL) *summary = found;
    return status;
}
