/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* run_groups.c - grouped quantiles. Each thread takes a range of groups and processes them completely. */
#include "base/cancellation.h"
#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/pool.h"
#include "cpu/quantiles/row_statistics.h"
#include "cpu/quantiles/sample_select.h"
#include "cpu/run.h"
#include "cpu/topk/tiny_rows.h"
#include "rank/element_number.h"

struct job {
    const st_quantile_request *request;
    const st_group_rows *groups;
    st_quantile_points points; /* each worker has its own in its scratch */
    const char *input;
    char *values, *scratch;
    size_t sampler_bytes, worker_bytes; /* a worker's memory starts with its sampler, if there is one */
    int64_t items;
    st_row_ranker ranker;
    st_sampler_spec sampler;
};

/* What a worker works in: its points, the ranks, what is found there, the elements, and a row's keys. */
typedef struct room {
    st_quantile_point *points;
    int64_t *ranks;
    uint64_t *found;
    char *elements;
    void *keys;
} room;

static size_t bytes_of_list(const struct job *job) { return 2 * (size_t)job->points.count * sizeof(int64_t); }

static room lay_out(const struct job *job, char *memory) {
    const size_t list = bytes_of_list(job);
    char *const lists = memory + (size_t)job->points.count * sizeof(st_quantile_point);
    return (room){.points = (st_quantile_point *)(void *)memory,
                  .ranks = (int64_t *)(void *)lists,
                  .found = (uint64_t *)(void *)(lists + list),
                  .elements = lists + 2 * list,
                  .keys = lists + 3 * list};
}

/* Bytes for that, a multiple of 64; 0 where they overflow. */
static size_t measure(const struct job *job) {
    const size_t lists = (size_t)job->points.count * sizeof(st_quantile_point) + 3 * bytes_of_list(job);
    size_t bytes;
    if (!st_multiply_size((size_t)job->groups->longest, job->ranker.size == 8 ? 8 : 4, &bytes)) return 0;
    return st_add_size(bytes, job->sampler_bytes + lists + 63, &bytes) ? bytes / 64 * 64 : 0;
}

/* ---- one group --------------------------------------------------------------------------------------------------------------- */

/* Quantiles whose points are kept for each length of a handful, as groups that follow each other seldom have the same. */
enum { FEW = 8 };

typedef struct answerer {
    const struct job *job;
    room own;
    st_sampler *sampler;                       /* NULL if there are too many quantiles for it */
    st_quantile_points points[ST_HANDFUL + 1]; /* by length; the first for all others */
    st_quantile_point kept[ST_HANDFUL][FEW];
} answerer;

static void open_answerer(const struct job *job, int32_t worker, answerer *made) {
    made->job = job;
    char *const memory = job->scratch + (size_t)worker * job->worker_bytes;
    made->sampler = job->sampler_bytes != 0 ? st_sampler_init(&job->sampler, memory) : NULL;
    made->own = lay_out(job, memory + job->sampler_bytes);
    for (int i = 0; i <= ST_HANDFUL; i++) {
        made->points[i] = job->points;
        made->points[i].points = i == 0 ? made->own.points : made->kept[i - 1];
    }
}

static st_quantile_points *points_for(answerer *by, int64_t numbers) {
    st_quantile_points *points = &by->points[numbers <= ST_HANDFUL && by->job->points.count <= FEW ? numbers : 0];
    st_quantile_points_set(points, numbers);
    return points;
}

/* Of how many elements a group's quantiles are, of which so many are NaN; 0: they are NaN. */
static int64_t numbers_among(const struct job *job, int64_t length, int64_t nans) {
    return nans == 0 || job->request->nan == ST_QUANTILE_NAN_OMITTED ? length - nans : 0;
}

static void answer_handful(answerer *by, const char *elements, int64_t length, char *to) {
    static const int64_t ranks[ST_HANDFUL + 1] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
    const struct job *job = by->job;
    uint64_t sorted[ST_HANDFUL];
    const st_handful_window all = {.hi = (size_t)length, .values = sorted};
    const size_t nans = st_rank_handful(&job->ranker.order, elements, (ptrdiff_t)job->request->col_stride, (size_t)length, &all);
    const int64_t numbers = numbers_among(job, length, st_is_float(job->request->dtype) ? (int64_t)nans : 0);
    if (numbers == 0)
        st_quantile_points_clear(&job->points, to, job->request->value_stride);
    else
        st_quantile_points_write(points_for(by, numbers), ranks, (const char *)sorted, to, job->request->value_stride);
}

static int64_t count_nans(const struct job *job, const char *elements, int64_t length) {
    const st_row_ranker *ranker = &job->ranker;
    const ptrdiff_t stride = (ptrdiff_t)job->request->col_stride;
    if (!st_is_float(job->request->dtype)) return 0;
    if (ranker->kernels->find_nan(&ranker->order, elements, stride, (size_t)length) == (size_t)length) return 0;
    return (int64_t)ranker->kernels->count(&ranker->order, elements, stride, (size_t)length, ranker->order.nan_key, ranker->order.nan_key);
}

/* Returns 0 where the call is stopped. */
static int answer_more(answerer *by, const char *elements, int64_t length, char *to) {
    const struct job *job = by->job;
    if (by->sampler != NULL && st_sampler_run(by->sampler, elements, (ptrdiff_t)job->request->col_stride, (size_t)length, to,
                                              (ptrdiff_t)job->request->value_stride) != ST_SAMPLER_GAVE_UP)
        return 1;
    const int64_t numbers = numbers_among(job, length, count_nans(job, elements, length));
    if (numbers == 0) {
        st_quantile_points_clear(&job->points, to, job->request->value_stride);
        return 1;
    }
    const st_quantile_points *points = points_for(by, numbers);
    const st_ranked_row row = {.elements = elements,
                               .stride = (ptrdiff_t)job->request->col_stride,
                               .cols = (size_t)length,
                               .ranks = by->own.ranks,
                               .wanted = (size_t)st_quantile_points_ranks(points, by->own.ranks),
                               .found = by->own.found,
                               .keys = by->own.keys,
                               .values = by->own.elements};
    if (!st_row_ranker_run(&job->ranker, &row)) return 0;
    st_quantile_points_write(points, by->own.ranks, by->own.elements, to, job->request->value_stride);
    return 1;
}

/* ---- all groups -------------------------------------------------------------------------------------------------------------- */

static void answer_groups(void *argument, int64_t item, int32_t worker) {
    const struct job *job = argument;
    const int64_t end = st_group_item(job->groups, item + 1, job->items);
    const int64_t step = job->request->value_row_stride * st_dtype_size(job->points.result);
    int goes_on = 1;
    answerer by;
    open_answerer(job, worker, &by);
    for (int64_t number = st_group_item(job->groups, item, job->items); number < end && goes_on; number++) {
        int64_t first;
        const int64_t length = st_group_at(job->groups, number, &first);
        if (st_group_is_skipped(job->groups, length)) continue;
        const char *elements = job->input + first * job->request->col_stride * (int64_t)job->ranker.size;
        if (length <= ST_HANDFUL)
            answer_handful(&by, elements, length, job->values + number * step);
        else
            goes_on = answer_more(&by, elements, length, job->values + number * step);
    }
}

st_status st_cpu_run_group_quantiles(const st_cpu_kernels *table, const st_pickers *pickers, const st_quantile_request *request,
                                     const st_group_rows *groups, const st_quantile_points *points, const void *input, const double *q,
                                     void *values, const st_backend_services *services) {
    struct job job = {.request = request,
                      .groups = groups,
                      .points = *points,
                      .input = input,
                      .values = values,
                      .items = st_group_items(groups),
                      .ranker = st_row_ranker_of(table, pickers, request->dtype, ST_NAN_GREATEST)};
    const int32_t workers = job.items < services->threads ? (int32_t)job.items : services->threads;
    size_t bytes;
    job.sampler = (st_sampler_spec){.isa = job.ranker.kernels->isa,
                                    .dtype = request->dtype,
                                    .method = request->method,
                                    .omits_nan = request->nan == ST_QUANTILE_NAN_OMITTED,
                                    .max_cols = (size_t)groups->longest,
                                    .q = q,
                                    .count = (size_t)request->count,
                                    .workers = 1};
    if (q != NULL && groups->longest > ST_HANDFUL) job.sampler_bytes = st_sampler_bytes(&job.sampler);
    job.worker_bytes = measure(&job);
    if (job.worker_bytes == 0 || !st_multiply_size(job.worker_bytes, (size_t)workers, &bytes) || !st_add_size(bytes, 64, &bytes))
        bytes = SIZE_MAX;
    char *memory = bytes == SIZE_MAX ? NULL : st_allocate(services->host, bytes);
    if (memory == NULL) return st_fail(ST_E_MEMORY, "no memory for the keys of %lld elements", (long long)groups->longest);
    job.scratch = memory + (64 - (uintptr_t)memory % 64) % 64;
    const int is_done = st_pool_run_stoppable(services->pool, workers, job.items, answer_groups, &job);
    st_release(services->host, memory, bytes);
    return is_done ? ST_OK : st_stopped();
}
