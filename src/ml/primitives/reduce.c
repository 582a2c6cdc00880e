/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * reduce.c - reductions over any set of axes.
 *
 * There are two strategies, chosen so that memory is read in order. By rows, each result is reduced from its own elements in turn. By
 * columns, a block of results is updated together for each reduced position.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "primitives/cursor.h"

/* Rows with fewer elements than SHORT_ROW are reduced by columns. Columns need at least FEW_COLUMNS adjacent results. */
enum { SHORT_ROW = 16, FEW_COLUMNS = 8, RESULTS = 1024 };

typedef struct reduce_job {
    st_isa isa;
    const st_typed_kernels *kernels;
    int32_t fold;             /* ST_REDUCE_SUM, _PROD, _MAX or _MIN */
    int finds_index, is_mean; /* ARGMAX or ARGMIN; MEAN */
    int counts_true;          /* SUM of bools */
    st_dtype through, type;   /* how elements are read */
    st_dtype total_type;
    int64_t size, total_size;
    _Alignas(16) char identities[ST_LANES * 16];
    st_ndarray kept, reduced, all; /* `all` has the kept axes, then the reduced ones */
    int64_t terms;                 /* elements per result */
    st_dtype dtype;
    char *out;
} reduce_job;

typedef struct results {
    _Alignas(32) char totals[RESULTS * sizeof(double)];
    int64_t indices[RESULTS];
} results;

static int64_t results_per_block(const reduce_job *job) { return job->type == ST_C128 ? RESULTS / 2 : RESULTS; }

static void store_results(const reduce_job *job, int64_t first, int64_t count, results *block) {
    char *to = job->out + first * st_tensor_dtype_size(job->dtype);
    if (job->is_mean) {
        double *parts = (double *)(void *)block->totals;
        for (int64_t i = 0; i < count * job->total_size / (int64_t)sizeof(double); i++) parts[i] /= (double)job->terms;
    }
    if (job->finds_index)
        st_convert(job->isa, count, ST_I64, block->indices, job->dtype, to);
    else
        st_convert(job->isa, count, job->total_type, block->totals, job->dtype, to);
}

/* Counts the nonzero bytes. A block is so short that its count fits in a byte, and so in the narrowest vector lanes. */
static int64_t count_true(const uint8_t *flags, int64_t count) {
    enum { BLOCK = 240 };
    int64_t total = 0, at = 0;
    for (; at + BLOCK <= count; at += BLOCK) {
        uint8_t zeros = 0;
        for (int i = 0; i < BLOCK; i++) zeros = (uint8_t)(zeros + (flags[at + i] == 0));
        total += BLOCK - zeros;
    }
    uint8_t rest = 0;
    for (; at < count; at++) rest = (uint8_t)(rest + (flags[at] != 0));
    return total + rest;
}

static void reduce_row(const reduce_job *job, st_cursor *x, void *total, int64_t *index) {
    if (job->counts_true && job->terms > 0 && st_cursor_is_direct(x, job->terms, ST_BOOL)) {
        *(int64_t *)total = count_true((const uint8_t *)x->at, job->terms);
        st_cursor_advance(x, job->terms);
        return;
    }
    _Alignas(32) char lanes[sizeof job->identities];
    st_stack_block buffer;
    memcpy(lanes, job->identities, sizeof lanes);
    for (int64_t at = 0, count; at < job->terms; at += count) {
        count = job->terms - at;
        if (job->through != 0 || !st_cursor_is_direct(x, count, job->type)) count = st_least(count, ST_BLOCK_BYTES / job->size);
        const void *elements = st_cursor_read(x, count, job->through, job->type, buffer.bytes);
        if (job->finds_index)
            job->kernels->find_in_row[job->fold == ST_REDUCE_MIN]((size_t)count, elements, at, total, index);
        else
            job->kernels->reduce_block[job->fold]((size_t)count, elements, lanes);
    }
    if (!job->finds_index) job->kernels->reduce_rows[job->fold](1, 0, buffer.bytes, lanes, total);
}

static void by_rows(void *argument, int64_t first, int64_t end) {
    const reduce_job *job = argument;
    results block;
    st_cursor x = {0};
    if (job->terms > 0) st_cursor_open(&x, job->isa, &job->all, job->all.axes, job->all.shape, first * job->terms);
    for (int64_t count; first < end; first += count) {
        count = st_least(end - first, results_per_block(job));
        const int64_t elements = count * job->terms;
        if (elements > 0 && !job->finds_index && job->through == 0 && st_cursor_is_direct(&x, elements, job->type)) {
            job->kernels->reduce_rows[job->fold]((size_t)count, (size_t)job->terms, x.at, job->identities, block.totals);
            st_cursor_advance(&x, elements);
        } else {
            for (int64_t i = 0; i < count; i++) reduce_row(job, &x, block.totals + i * job->total_size, &block.indices[i]);
        }
        store_results(job, first, count, &block);
    }
}

static void by_columns(void *argument, int64_t first, int64_t end) {
    const reduce_job *job = argument;
    results block;
    st_stack_block buffer;
    st_cursor kept, reduced, row;
    st_cursor_open(&reduced, job->isa, &job->reduced, job->reduced.axes, job->reduced.shape, 0);
    for (int64_t count; first < end; first += count) {
        st_cursor_open(&kept, job->isa, &job->kept, job->kept.axes, job->kept.shape, first);
        count = st_least(end - first, st_least(results_per_block(job), ST_BLOCK_BYTES / job->size));
        if (kept.length >= FEW_COLUMNS) count = st_least(count, kept.left);
        const int is_direct = job->through == 0 && st_cursor_is_direct(&kept, count, job->type);
        st_copy_run(count, job->total_size, job->identities, 0, block.totals, job->total_size);
        for (int64_t term = 0; term < job->terms; term++, st_cursor_advance(&reduced, 1)) {
            char *start = kept.at + (reduced.at - job->reduced.data);
            const void *elements = start;
            if (!is_direct) {
                row = kept;
                row.at = start;
                elements = st_cursor_read(&row, count, job->through, job->type, buffer.bytes);
            }
            if (job->finds_index)
                job->kernels->find_in_columns[job->fold == ST_REDUCE_MIN]((size_t)count, elements, term, block.totals, block.indices);
            else
                job->kernels->reduce_columns[job->fold]((size_t)count, elements, block.totals);
        }
        store_results(job, first, count, &block);
    }
}

static void set_identities(reduce_job *job, int32_t kind) {
    const int is_max = job->fold == ST_REDUCE_MAX, is_extreme = is_max || job->fold == ST_REDUCE_MIN;
    double real = is_max ? -(double)INFINITY : (double)INFINITY;
    int64_t integer = job->type == ST_U8 ? (is_max ? 0 : UINT8_MAX) : is_max ? INT64_MIN : INT64_MAX;
    if (!is_extreme || kind == ST_REDUCE_ALL) integer = job->fold != ST_REDUCE_SUM;
    const int is_real = is_extreme && (job->type == ST_F32 || job->type == ST_F64);
    _Alignas(16) char identity[16];
    st_convert(job->isa, 1, is_real ? ST_F64 : ST_I64, is_real ? (const void *)&real : &integer, job->total_type, identity);
    st_copy_run(ST_LANES, job->total_size, identity, 0, job->identities, job->total_size);
}

/* Splits the axes of x. Unless positions matter, the reduced axes are sorted by descending stride. */
static void split_axes(reduce_job *job, const st_ndarray *x, uint32_t axes) {
    st_ndarray *reduced = &job->reduced;
    job->kept.data = reduced->data = x->data;
    job->kept.dtype = reduced->dtype = x->dtype;
    job->kept.axes = reduced->axes = 0;
    for (int32_t axis = 0; axis < x->axes; axis++)
        if (x->shape[axis] != 1) st_strided_append_axis(axes >> axis & 1 ? reduced : &job->kept, x->shape[axis], x->strides[axis]);
    for (int32_t unsorted = job->finds_index ? 0 : reduced->axes; unsorted > 0; unsorted--)
        st_strided_move_last(reduced, st_strided_slowest_axis(reduced, unsorted));
    job->all = job->kept;
    for (int32_t axis = 0; axis < reduced->axes; axis++) st_strided_append_axis(&job->all, reduced->shape[axis], reduced->strides[axis]);
    job->terms = st_strided_count(reduced);
}

static int prefers_columns(const reduce_job *job) {
    const st_ndarray *kept = &job->kept, *reduced = &job->reduced;
    if (job->terms == 0 || st_strided_count(kept) < FEW_COLUMNS) return 0;
    return job->terms < SHORT_ROW || llabs(kept->strides[kept->axes - 1]) < llabs(reduced->strides[reduced->axes - 1]);
}

void st_strided_reduce(const st_resources *resources, int32_t kind, const st_ndarray *x, uint32_t axes, st_dtype dtype, void *out) {
    static const int32_t folds[] = {
        [ST_REDUCE_SUM] = ST_REDUCE_SUM,  [ST_REDUCE_PROD] = ST_REDUCE_PROD,  [ST_REDUCE_MAX] = ST_REDUCE_MAX,
        [ST_REDUCE_MIN] = ST_REDUCE_MIN,  [ST_REDUCE_ARGMAX] = ST_REDUCE_MAX, [ST_REDUCE_ARGMIN] = ST_REDUCE_MIN,
        [ST_REDUCE_MEAN] = ST_REDUCE_SUM, [ST_REDUCE_ANY] = ST_REDUCE_MAX,    [ST_REDUCE_ALL] = ST_REDUCE_MIN};
    /* The extremes of bools are ANY and ALL, which read the bytes in place. */
    if (x->dtype == ST_BOOL && dtype == ST_BOOL && (kind == ST_REDUCE_MAX || kind == ST_REDUCE_MIN))
        kind = kind == ST_REDUCE_MAX ? ST_REDUCE_ANY : ST_REDUCE_ALL;
    const int is_logical = kind == ST_REDUCE_ANY || kind == ST_REDUCE_ALL;
    reduce_job job;
    job.isa = resources->isa;
    job.fold = folds[kind];
    job.finds_index = kind == ST_REDUCE_ARGMAX || kind == ST_REDUCE_ARGMIN;
    job.is_mean = kind == ST_REDUCE_MEAN;
    job.counts_true = kind == ST_REDUCE_SUM && x->dtype == ST_BOOL;
    job.through = is_logical && x->dtype != ST_BOOL ? ST_BOOL : 0;
    job.type = is_logical ? ST_U8 : st_compute_type(x->dtype);
    job.total_type = job.fold <= ST_REDUCE_PROD ? st_wide_type(job.type) : job.type;
    job.kernels = st_typed_kernels_for(job.isa, job.type);
    job.size = st_tensor_dtype_size(job.type);
    job.total_size = st_tensor_dtype_size(job.total_type);
    job.dtype = dtype;
    job.out = out;
    set_identities(&job, kind);
    st_ndarray read = *x;
    if (is_logical && x->dtype == ST_BOOL) read.dtype = ST_U8; /* in place, since only zero or nonzero matters */
    split_axes(&job, &read, axes);
    const int uses_columns = prefers_columns(&job);
    /* Capping the cost keeps the pieces of columns several cache lines wide. */
    const double cost = 1 + 0.5 * (double)(uses_columns ? st_least(job.terms, 256) : job.terms);
    st_run_in_pieces(resources, st_strided_count(&job.kept), cost, uses_columns ? by_columns : by_rows, &job);
}
