/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * time_statistics.c - see times.h. NaT is the least int64, so it need not be removed: a row's NaTs are counted, and each rank is raised by
 * their number. Every statistic then follows from a few order statistics, its "points", and at most one more pass.
 *
 * The median may lie between two ticks, so the MAD measures each element from the nearer of the middle two, and adds half their gap:
 *
 *     row        NaT 1 4 7 20        middle two 4 and 7
 *     distances  NaT 3 0 0 13        MAD (0 + 3) / 2 + (7 - 4) / 2 = 3
 */
#include "spiraltorch/times.h"

#include <string.h>

#include "base/cancellation.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/invariant.h"
#include "base/memory.h"
#include "base/output_strides.h"
#include "base/struct_size.h"
#include "cpu/quantiles/sample_select.h"
#include "engine/default_context.h"
#include "engine/quantiles.h"
#include "engine/statistic_methods.h"
#include "groups/keyed_sort.h"
#include "rank/quantile_math.h"
#include "rank/quantile_points.h"
#include "rank/request.h"
#include "rank/tick_arithmetic.h"
#include "spiraltorch/order_statistics.h"

/* A task has about TASK_ELEMENTS. A row of more than LONG_ROW elements has all threads to itself. */
enum { TASK_ELEMENTS = 1 << 15, LONG_ROW = 1 << 18, STRIPES = 64 };

/* An insertion sort is faster than the engine for such short groups, and for such short rows if each has its own ranks. */
enum { MAX_INSERTED_GROUP = 12, MAX_INSERTED_ROW = 32 };

typedef struct matrix {
    const int64_t *data;
    int64_t rows, cols, row_stride, col_stride;
} matrix;

typedef struct time_job {
    st_context *context;
    st_time_request request;
    st_workers workers;
    const int64_t *input;
    const int64_t *offsets; /* of groups; NULL for a matrix */
    int64_t *values;
    int64_t point_count, rows_per_task;
    double *q;      /* of each point, ascending */
    int64_t *order; /* the caller's index of each */
    _Atomic int *has_overflowed;
} time_job;

/* A place between two adjacent ranks, which are given as positions in the list of ranks. */
typedef struct point {
    int64_t below, above;
    double weight;
} point;

/* The state of one task. */
typedef struct batch {
    const time_job *job;
    st_workers workers;
    int64_t located; /* the number of times that points and ranks are set for */
    point *points;
    int64_t width, *ranks; /* two per point, nondecreasing */
    st_sampler *sampler;   /* of row_ranks, or NULL */
    /* For each row: */
    int64_t *nats, *row_ranks, *selected, *selected_distances, *distances;
} batch;

static uint64_t span_of(int64_t earlier, int64_t later) { return (uint64_t)later - (uint64_t)earlier; }

/* ---- Passes over a row ---- */

typedef struct row_pass {
    st_ticks (*visit)(const struct row_pass *pass, int64_t first, int64_t end);
    int64_t low, high, *distances;
    const int64_t *times;
    int64_t length, stride;
    st_ticks *sums; /* of each stripe */
} row_pass;

/* Only NaT and its negation are both negative. This is vectorized for SSE2, which cannot compare 64-bit integers. */
static uint64_t is_nat(int64_t time) { return ((uint64_t)time & -(uint64_t)time) >> 63; }

static st_ticks count_nats(const row_pass *pass, int64_t first, int64_t end) {
    uint64_t count = 0;
    if (pass->stride == 1)
        for (int64_t i = first; i < end; i++) count += is_nat(pass->times[i]);
    else
        for (int64_t i = first; i < end; i++) count += is_nat(pass->times[i * pass->stride]);
    return (st_ticks){(double)count, 0};
}

static int64_t clamp(int64_t time, int64_t low, int64_t high) {
    const int64_t raised = time < low ? low : time;
    return raised > high ? high : raised;
}

/* Writes each time's distance from [low, high], counted from ST_NAT, so that the distances are ordered as signed integers. */
static st_ticks write_distances(const row_pass *pass, int64_t first, int64_t end) {
    const row_pass own = *pass;
    for (int64_t i = first; i < end; i++) {
        const int64_t time = own.times[i * own.stride];
        const uint64_t before = span_of(clamp(time, INT64_MIN, own.low), own.low);
        const uint64_t after = span_of(own.high, clamp(time, own.high, INT64_MAX));
        own.distances[i] = time == ST_NAT ? ST_NAT : (int64_t)((uint64_t)ST_NAT + before + after);
    }
    return (st_ticks){0, 0};
}

/* Adds the distances from low of the times, which are clamped to [low, high]. So NaT adds nothing. */
static st_ticks sum_clamped(const row_pass *pass, int64_t first, int64_t end) {
    uint64_t sum = 0, carries = 0;
    for (int64_t i = first; i < end; i++) {
        const uint64_t term = span_of(pass->low, clamp(pass->times[i * pass->stride], pass->low, pass->high));
        sum += term;
        carries += sum < term;
    }
    st_ticks total = {(double)carries * 0x1p64, 0};
    st_ticks_add_product(&total, sum, 1);
    return total;
}

static st_status visit_stripe(void *argument, int64_t item, int32_t worker) {
    const row_pass *pass = argument;
    (void)worker;
    pass->sums[item] = pass->visit(pass, st_stripe_start(pass->length, STRIPES, item), st_stripe_start(pass->length, STRIPES, item + 1));
    return ST_OK;
}

static st_status run_stripes(st_workers workers, row_pass pass, st_ticks *sum) {
    st_ticks sums[STRIPES] = {{0, 0}};
    pass.sums = sums;
    const st_status status = st_run_tasks(workers, STRIPES, visit_stripe, &pass);
    *sum = (st_ticks){0, 0};
    for (int i = 0; i < STRIPES; i++) {
        st_ticks_add(sum, sums[i].high);
        sum->low += sums[i].low;
    }
    return status;
}

/* Completes a pass for one row, runs it, and adds up what its parts return. */
static inline st_status run_pass(const batch *own, const matrix *times, int64_t row, row_pass pass, st_ticks *sum) {
    pass.times = times->data + row * times->row_stride;
    pass.length = times->cols;
    pass.stride = times->col_stride;
    if (pass.length > LONG_ROW) return run_stripes(own->workers, pass, sum);
    *sum = pass.visit(&pass, 0, pass.length);
    return ST_OK;
}

/* ---- Order statistics ---- */

/* Returns the position of a rank in the list, and appends it if it is new. Points ascend, so a known one is at the end. */
static int64_t list_rank(int64_t *ranks, int64_t *count, int64_t rank) {
    if (*count == 0 || ranks[*count - 1] < rank) ranks[(*count)++] = rank;
    int64_t position = *count - 1;
    while (position > 0 && ranks[position] > rank) position--;
    return position;
}

/* Sets the points among a number of times. Those of a trimmed mean are the earliest time, and the first and last that remain. */
static void locate(batch *own, int64_t count) {
    const time_job *job = own->job;
    int64_t listed = 0;
    if (own->located == count) return;
    own->located = count;
    for (int64_t i = 0; i < job->point_count; i++) {
        int64_t below, above;
        if (job->request.statistic == ST_TIME_TRIMMED_MEAN) {
            const int64_t cut = (int64_t)(job->request.proportion * (double)count), ranks[] = {0, cut, count - 1 - cut};
            below = above = ranks[i % 3];
        } else {
            st_quantile_place_unchecked(job->request.method, job->q[i], count, &below, &above, &own->points[i].weight);
        }
        own->points[i].below = list_rank(own->ranks, &listed, below);
        own->points[i].above = list_rank(own->ranks, &listed, above);
    }
    for (; listed < own->width; listed++) own->ranks[listed] = own->ranks[listed - 1];
}

static int has_result(const batch *own, const matrix *times, int64_t row) {
    return own->nats[row] == 0 || (own->nats[row] < times->cols && own->job->request.nan == ST_QUANTILE_NAN_OMITTED);
}

/* Sets each row's NaTs and ranks. */
static st_status find_ranks(batch *own, const matrix *times, int64_t first_row) {
    for (int64_t row = 0; row < times->rows; row++) {
        st_ticks nats;
        const st_status status = run_pass(own, times, row, (row_pass){.visit = count_nats}, &nats);
        if (status != ST_OK) return status;
        own->nats[row] = (int64_t)nats.high;
        if (own->nats[row] > 0 && own->job->request.nan == ST_QUANTILE_NAN_REFUSED) {
            long long col = 0;
            while (col < times->cols - 1 && times->data[row * times->row_stride + col * times->col_stride] != ST_NAT) col++;
            return st_fail(ST_E_NAN, "%s %lld, column %lld is NaN, and the NaN policy is error", own->job->offsets ? "group" : "row",
                           (long long)first_row + row, col);
        }
        const int64_t skipped = has_result(own, times, row) ? own->nats[row] : 0;
        locate(own, times->cols - skipped);
        for (int64_t i = 0; i < own->width; i++) own->row_ranks[row * own->width + i] = own->ranks[i] + skipped;
    }
    return ST_OK;
}

/* An insertion sort without branches. */
static void select_by_insertion(const batch *own, const matrix *from, int64_t *selected) {
    int64_t sorted[MAX_INSERTED_ROW];
    ST_INVARIANT(from->cols <= MAX_INSERTED_ROW);
    for (int64_t row = 0; row < from->rows; row++) {
        for (int64_t i = 0; i < from->cols; i++) {
            const int64_t time = from->data[row * from->row_stride + i * from->col_stride];
            sorted[i] = INT64_MAX;
            for (int64_t at = i; at > 0; at--) sorted[at] = clamp(time, sorted[at - 1], sorted[at]);
            sorted[0] = clamp(time, INT64_MIN, sorted[0]);
        }
        for (int64_t i = row * own->width; i < (row + 1) * own->width; i++) selected[i] = sorted[own->row_ranks[i]];
    }
}

static st_status select_ranks(const batch *own, const matrix *from, int64_t *selected) {
    const size_t later_bytes = (size_t)((from->rows - 1) * own->width) * sizeof *own->row_ranks;
    const int ranks_differ = from->rows > 1 && memcmp(own->row_ranks, own->row_ranks + own->width, later_bytes) != 0;
    const int is_short_group = own->job->offsets != NULL && from->cols <= MAX_INSERTED_GROUP;
    if (is_short_group || (ranks_differ && from->cols <= MAX_INSERTED_ROW && st_is_for_cpu(own->job->context, own->job->request.device))) {
        select_by_insertion(own, from, selected);
        return ST_OK;
    }
    if (own->sampler != NULL && st_sampler_run(own->sampler, from->data, 1, (size_t)from->cols, selected, 1) == ST_SAMPLER_DONE)
        return ST_OK;
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, from->rows, from->cols, own->width);
    request.dtype = ST_I64;
    request.threads = own->workers.threads;
    request.row_stride = from->row_stride;
    request.col_stride = from->col_stride;
    request.device = own->job->request.device;
    if (ranks_differ) request.ranks_stride = own->width;
    return st_order_statistics(own->job->context, &request, from->data, own->row_ranks, selected);
}

static st_status select_distances(const batch *own, const matrix *times) {
    for (int64_t row = 0; row < times->rows; row++) {
        const int64_t *middle = own->selected + 2 * row;
        const row_pass pass = {write_distances, middle[0], middle[1], .distances = own->distances + row * times->cols};
        st_ticks unused;
        const st_status status = run_pass(own, times, row, pass, &unused);
        if (status != ST_OK) return status;
    }
    return select_ranks(own, &(matrix){own->distances, times->rows, times->cols, times->cols, 1}, own->selected_distances);
}

/* ---- Results ---- */

static int64_t spread_of(const batch *own, int64_t row) {
    const st_time_request *request = &own->job->request;
    const int64_t *at = own->selected + row * own->width;
    st_ticks spread = {0, 0};
    if (request->statistic == ST_TIME_MAD) {
        const int64_t *middle = own->selected_distances + 2 * row;
        st_ticks_add_product(&spread, span_of(ST_NAT, middle[0]) + span_of(ST_NAT, middle[1]) + span_of(at[0], at[1]), 0.5);
    } else {
        const point lower = own->points[0], upper = own->points[1];
        st_ticks_add_product(&spread, span_of(at[lower.below], at[upper.below]), 1);
        st_ticks_add_product(&spread, span_of(at[upper.below], at[upper.above]), upper.weight);
        st_ticks_add_product(&spread, span_of(at[lower.below], at[lower.above]), -lower.weight);
    }
    spread = st_ticks_divide(spread, request->scale > 0 ? request->scale : 1);
    const uint64_t rounded = spread.high <= 0x1p63 ? st_ticks_round(spread, rint) : UINT64_MAX;
    if (rounded <= INT64_MAX) return (int64_t)rounded;
    *own->job->has_overflowed = 1;
    return ST_NAT;
}

static st_status find_trimmed_mean(const batch *own, const matrix *times, int64_t row, int64_t *mean) {
    const int64_t *at = own->selected + row * own->width;
    const int64_t earliest = at[0], low = at[own->points[1].below], high = at[own->points[2].below];
    const int64_t cut = own->ranks[own->points[1].below], kept = own->located - 2 * cut;
    st_ticks sum;
    const st_status status = run_pass(own, times, row, (row_pass){.visit = sum_clamped, .low = low, .high = high}, &sum);
    if (status != ST_OK) return status;
    st_ticks_add_product(&sum, span_of(low, high), (double)-cut); /* the latest times, which were clamped */
    st_ticks_add_product(&sum, span_of(earliest, low), (double)kept);
    *mean = (int64_t)((uint64_t)earliest + st_ticks_round(st_ticks_divide(sum, (double)kept), rint));
    return ST_OK;
}

static st_status store_row(batch *own, const matrix *times, int64_t row, int64_t *values) {
    const st_time_request *request = &own->job->request;
    if (times->cols == 0 || !has_result(own, times, row)) {
        for (int64_t i = 0; i < request->count; i++) values[i * request->value_stride] = ST_NAT;
        return ST_OK;
    }
    locate(own, times->cols - own->nats[row]);
    if (request->statistic == ST_TIME_TRIMMED_MEAN) return find_trimmed_mean(own, times, row, values);
    if (request->statistic != ST_TIME_QUANTILES) {
        *values = spread_of(own, row);
        return ST_OK;
    }
    const int64_t *at = own->selected + row * own->width;
    for (int64_t i = 0; i < request->count; i++) {
        const point place = own->points[i];
        values[own->job->order[i] * request->value_stride] = st_time_between(at[place.below], at[place.above], place.weight);
    }
    return ST_OK;
}

/* ---- Tasks ---- */

static st_status compute_matrix(batch *own, const matrix *times, int64_t first_row) {
    const time_job *job = own->job;
    st_status status = ST_OK;
    if (times->cols > 0) {
        status = find_ranks(own, times, first_row);
        if (status == ST_OK) status = select_ranks(own, times, own->selected);
        if (status == ST_OK && job->request.statistic == ST_TIME_MAD) status = select_distances(own, times);
    }
    for (int64_t row = 0; row < times->rows && status == ST_OK; row++)
        status = store_row(own, times, row, job->values + (first_row + row) * job->request.value_row_stride);
    return status;
}

static int64_t length_of(const time_job *job, int64_t row) {
    return job->offsets != NULL ? job->offsets[row + 1] - job->offsets[row] : job->request.cols;
}

/* Each group is a matrix of its own. Those of a task share a sampler, as in st_group_quantiles, which saves a call of the engine each. */
static st_status compute_groups(batch *own, int64_t first, int64_t end, int64_t max_length) {
    enum { ALIGNMENT = 64 };
    const time_job *job = own->job;
    const st_resources *resources = st_resources_of(job->context);
    const st_sampler_spec spec = {.isa = resources->isa,
                                  .dtype = ST_I64,
                                  .method = ST_QUANTILE_LOWER,
                                  .max_cols = (size_t)max_length,
                                  .count = (size_t)own->width,
                                  .workers = 1,
                                  .ranks = own->row_ranks};
    const int samples =
        max_length > MAX_INSERTED_GROUP && max_length <= LONG_ROW && st_group_method(job->point_count) == ST_METHOD_SAMPLING;
    const size_t bytes = ALIGNMENT + (samples ? st_sampler_bytes(&spec) : 0);
    char *scratch = st_allocate(&resources->host, bytes);
    if (scratch == NULL) return st_fail(ST_E_MEMORY, "no memory for groups of %lld times", (long long)max_length);
    if (samples) own->sampler = st_sampler_init(&spec, scratch + ALIGNMENT - (uintptr_t)scratch % ALIGNMENT);
    st_status status = ST_OK;
    for (int64_t group = first; group < end && status == ST_OK; group++) {
        const matrix times = {job->input + job->offsets[group], .rows = 1, .cols = length_of(job, group), .col_stride = 1};
        if (times.cols <= max_length) status = compute_matrix(own, &times, group);
    }
    st_release(&resources->host, scratch, bytes);
    return status;
}

/* Computes the rows [first, end) that have at most max_length elements. */
static st_status compute_rows(const time_job *job, int64_t first, int64_t end, int64_t max_length, st_workers workers) {
    const st_time_request *request = &job->request;
    const st_host *host = &st_resources_of(job->context)->host;
    const int64_t rows = job->offsets != NULL ? 1 : end - first, width = 2 * job->point_count;
    const int64_t distances = request->statistic == ST_TIME_MAD ? rows * (max_length + width) : 0;
    const int64_t point_words = job->point_count * (int64_t)(sizeof(point) / sizeof(int64_t));
    const uint64_t words = (uint64_t)(point_words + width + rows * (1 + 2 * width) + distances);
    batch own = {.job = job, .workers = workers, .width = width};
    own.points = words > PTRDIFF_MAX / sizeof(int64_t) ? NULL : st_allocate(host, (size_t)words * sizeof(int64_t));
    if (own.points == NULL) return st_fail(ST_E_MEMORY, "no memory for rows of %lld times", (long long)max_length);
    own.ranks = (int64_t *)(void *)(own.points + job->point_count);
    own.nats = own.ranks + width;
    own.row_ranks = own.nats + rows;
    own.selected = own.row_ranks + rows * width;
    own.selected_distances = own.selected + rows * width;
    if (distances > 0) own.distances = own.selected_distances + rows * width;
    st_status status = ST_OK;
    if (job->offsets != NULL) {
        status = compute_groups(&own, first, end, max_length);
    } else if (request->cols <= max_length) {
        const matrix times = {job->input + first * request->row_stride, rows, request->cols, request->row_stride, request->col_stride};
        status = compute_matrix(&own, &times, first);
    }
    st_release(host, own.points, (size_t)words * sizeof(int64_t));
    return status;
}

static st_status compute_short_rows(void *argument, int64_t item, int32_t worker) {
    const time_job *job = argument;
    const int64_t first = item * job->rows_per_task, end = clamp(first + job->rows_per_task, 0, job->request.rows);
    int64_t longest = 0;
    (void)worker;
    for (int64_t row = first; row < end; row++)
        if (length_of(job, row) > longest && length_of(job, row) <= LONG_ROW) longest = length_of(job, row);
    return compute_rows(job, first, end, longest, (st_workers){NULL, 1});
}

static st_status compute(time_job *job) {
    const st_time_request *request = &job->request;
    const st_host *host = &st_resources_of(job->context)->host;
    const size_t points = (size_t)job->point_count, bytes = 3 * points * sizeof(int64_t);
    const int64_t mean_length = job->offsets != NULL ? job->offsets[request->rows] / request->rows : request->cols;
    if ((job->order = st_allocate(host, bytes)) == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu quantiles", points);
    job->q = (double *)(void *)(job->order + 2 * points);
    st_quantile_points_sort(request->q, job->point_count, job->q, job->order, job->order + points);
    job->rows_per_task = TASK_ELEMENTS / (mean_length + job->point_count) + 1;
    const st_workers workers = st_is_for_cpu(job->context, request->device) ? job->workers : (st_workers){NULL, 1};
    st_status status = st_run_tasks(workers, (request->rows - 1) / job->rows_per_task + 1, compute_short_rows, job);
    for (int64_t row = 0; row < request->rows && status == ST_OK; row++)
        if (length_of(job, row) > LONG_ROW) status = compute_rows(job, row, row + 1, length_of(job, row), job->workers);
    st_release(host, job->order, bytes);
    if (status == ST_OK && *job->has_overflowed) return st_fail(ST_E_RANGE, "a spread exceeds int64; use times of a coarser unit");
    return status;
}

/* ---- Arguments ---- */

/* Copies the request, in which `count` becomes the number of results of a row, and q has an entry for each point. */
static st_status begin(st_context *context, const st_time_request *request, time_job *job) {
    static const double halves[] = {0.5, 0.5, 0.5};
    static const int64_t point_counts[] = {[ST_TIME_MAD] = 1, [ST_TIME_IQR] = 2, [ST_TIME_TRIMMED_MEAN] = 3};
    context = st_context_or_default(context);
    if (ST_CHECK_SIZE(st_time_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (request->statistic < ST_TIME_QUANTILES || request->statistic > ST_TIME_TRIMMED_MEAN)
        return st_fail(ST_E_ARGUMENT, "statistic is %d; use one of ST_TIME_*", request->statistic);
    if (!(request->scale >= 0) || isinf(request->scale))
        return st_fail(ST_E_ARGUMENT, "scale is %g; it must be positive and finite, or 0 for none", request->scale);
    if (!(request->proportion >= 0 && request->proportion < 0.5))
        return st_fail(ST_E_ARGUMENT, "proportion is %g; it must be at least 0 and less than 0.5", request->proportion);
    job->context = context;
    job->request = *request;
    job->workers = st_workers_of(st_resources_of(context), request->threads);
    job->point_count = request->count;
    if (request->statistic == ST_TIME_QUANTILES) return ST_OK;
    job->point_count = point_counts[request->statistic];
    job->request.count = 1;
    if (request->statistic == ST_TIME_IQR) return ST_OK;
    job->request.q = halves;
    job->request.method = ST_QUANTILE_LINEAR;
    return ST_OK;
}

static st_status check_as_quantiles(const time_job *job, const void *input, int repeats_rows) {
    const st_time_request *request = &job->request;
    if (ST_CHECK_OUTPUT_STRIDES(NULL, {"value_row_stride", request->value_row_stride, request->rows, repeats_rows},
                                {"value_stride", request->value_stride, request->count, 0}) != ST_OK)
        return ST_E_ARGUMENT;
    st_quantile_request layout;
    st_quantile_request_init(&layout, request->rows, request->cols, request->count);
    layout.dtype = ST_I64;
    layout.method = request->method;
    layout.nan = request->nan;
    layout.threads = request->threads;
    layout.row_stride = request->row_stride;
    layout.col_stride = request->col_stride;
    layout.value_row_stride = request->value_row_stride;
    layout.value_stride = request->value_stride;
    layout.device = request->device;
    const st_status status = st_quantiles_check(job->context, &layout, input, request->q, job->values);
    if (status != ST_OK || request->statistic != ST_TIME_IQR || request->rows == 0) return status;
    return request->q[1] >= 0 && request->q[1] <= 1 ? ST_OK : st_fail(ST_E_ARGUMENT, "q[1] is %g; it must be in 0 to 1", request->q[1]);
}

st_status st_time_statistic(st_context *context, const st_time_request *request, const int64_t *input, int64_t *values) {
    ST_PLAIN_FLOATS;
    _Atomic int has_overflowed = 0;
    time_job job = {.input = input, .has_overflowed = &has_overflowed};
    job.values = values;
    st_status status = begin(context, request, &job);
    if (status == ST_OK) status = check_as_quantiles(&job, input, request->row_stride == 0);
    if (status != ST_OK || job.request.rows == 0 || job.request.count == 0) return status;
    status = st_input_check(input, ST_I64, request->rows, request->cols, request->row_stride, request->col_stride);
    if (status != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &st_resources_of(context)->stops);
    return st_stoppable_end(&call, compute(&job));
}

st_status st_keyed_time_statistic(st_context *context, const st_time_request *request, const st_chunk *chunks, int64_t chunk_count,
                                  const int32_t *codes, int64_t *values) {
    ST_PLAIN_FLOATS;
    _Atomic int has_overflowed = 0;
    time_job job = {.has_overflowed = &has_overflowed};
    job.values = values;
    st_status status = begin(context, request, &job);
    if (status != ST_OK) return status;
    job.request.cols = job.request.col_stride = 1;
    job.request.row_stride = 0;
    job.request.device = "cpu";
    st_keyed_rows rows = st_keyed_rows_of(st_resources_of(job.context), job.request.threads, ST_I64, chunks, chunk_count, codes);
    rows.rejects_nan = job.request.nan == ST_QUANTILE_NAN_REFUSED;
    status = check_as_quantiles(&job, &job /* any input: the chunks are checked next */, 0);
    if (status == ST_OK) status = st_keyed_rows_check(&rows, job.request.rows);
    if (status != ST_OK || job.request.rows == 0 || job.request.count == 0) return status;
    st_stoppable call;
    st_partition sorted;
    st_stoppable_begin(&call, &st_resources_of(context)->stops);
    status = st_partition_rows(&rows, job.request.nan == ST_QUANTILE_NAN_OMITTED ? ST_NULL_DROPPED : ST_NULL_EMPTIES_GROUP, 0, &sorted);
    job.input = (const int64_t *)(const void *)sorted.elements;
    job.offsets = sorted.offsets;
    if (status == ST_OK) status = compute(&job);
    st_partition_free(&rows, &sorted);
    return st_stoppable_end(&call, status);
}
