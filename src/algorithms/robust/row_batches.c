/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_batches.c - see row_batches.h. */
#include "robust/row_batches.h"

#include "base/checked.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/tasks.h"
#include "cpu/quantiles/quantile_kernels.h"

/* The usual size of a batch. A group counts as GROUP_COST more elements, so that empty groups fill a batch too. */
enum { BATCH_ELEMENTS = 1 << 16, MAX_BATCH_ROWS = 1 << 11, GROUP_COST = BATCH_ELEMENTS / MAX_BATCH_ROWS };

/* A batch of interleaved rows should use whole cache lines. A GPU needs large batches. */
enum { BAND_BYTES = 128, MAX_BAND_ELEMENTS = 1 << 20, LONG_BAND_ROWS = 16, DEVICE_ELEMENTS = 1 << 22 };

/* Rows in the widest vectors of a sorting network; elements that a thread takes in a pass; and long rows that keep a thread busy. */
enum { VECTOR_ROWS = 32, SPAN = 8 * ST_ROW_CHUNK, LONG_ROWS_PER_THREAD = 4 };

struct st_row_worker {
    void *memory[ST_ROW_SLOTS];
    size_t bytes[ST_ROW_SLOTS];
};

void *st_row_scratch(const st_row_batch *batch, st_row_slot slot, size_t count, size_t size) {
    struct st_row_worker *worker = batch->worker;
    const st_host *host = &batch->job->resources->host;
    size_t bytes;
    if (st_multiply_size(st_max(count, 1), size, &bytes) && bytes <= PTRDIFF_MAX) {
        if (bytes <= worker->bytes[slot]) return worker->memory[slot];
        st_release(host, worker->memory[slot], worker->bytes[slot]);
        worker->memory[slot] = st_allocate(host, bytes);
        worker->bytes[slot] = worker->memory[slot] != NULL ? bytes : 0;
        if (worker->memory[slot] != NULL) return worker->memory[slot];
    }
    (void)st_fail(ST_E_MEMORY, "no memory for %zu items of scratch; use fewer threads", count);
    return NULL;
}

st_row_batch st_row_of(const st_row_batch *batch, size_t row) {
    st_row_batch one = *batch;
    one.first += row;
    one.set = (st_row_set){st_row_element(batch, row, 0), 1, st_row_length(&batch->set, row), 0, batch->set.col_stride, NULL};
    return one;
}

/* ---- Passes ---- */

typedef struct pass {
    const st_row_set *set;
    void (*visit)(const void *argument, const st_row_chunk *chunk);
    const void *argument;
} pass;

static inline void visit_chunk(const pass *job, size_t row, size_t first) {
    const size_t count = st_min(st_row_length(job->set, row) - first, ST_ROW_CHUNK);
    const st_row_chunk chunk = {row, first, count, st_row_first_chunk(job->set, row) + first / ST_ROW_CHUNK};
    job->visit(job->argument, &chunk);
}

/* Interleaved rows share their cache lines, so all rows are visited before the next columns. */
static void visit_span(void *argument, int64_t span, int32_t worker) {
    const pass *job = argument;
    const size_t end = st_min(((size_t)span + 1) * SPAN, job->set->cols);
    (void)worker;
    for (size_t first = (size_t)span * SPAN; first < end; first += ST_ROW_CHUNK)
        for (size_t row = 0; row < job->set->rows; row++) visit_chunk(job, row, first);
}

st_status st_row_pass(const st_row_batch *batch, void (*visit)(const void *argument, const st_row_chunk *chunk), const void *argument) {
    const st_row_set *set = &batch->set;
    pass job = {set, visit, argument};
    if (set->offsets == NULL && set->cols > SPAN) {
        st_pool *pool = batch->threads > 1 ? batch->job->resources->pool : NULL;
        return st_pool_run_stoppable(pool, batch->threads, (int64_t)((set->cols - 1) / SPAN + 1), visit_span, &job) ? ST_OK : st_stopped();
    }
    for (size_t row = 0; row < set->rows; row++)
        for (size_t first = 0; first < st_row_length(set, row); first += ST_ROW_CHUNK) visit_chunk(&job, row, first);
    return ST_OK;
}

/* ---- Batches ---- */

typedef struct schedule {
    st_row_batch whole; /* with all threads, and the first worker */
    size_t items;
    size_t batch_rows; /* of a matrix */
    int shares_long;   /* whether all threads work on each long row */
} schedule;

static int is_interleaved(const st_row_set *set) { return set->row_stride == 1 && set->col_stride != 1 && set->rows > 1; }

static st_status run_matrix_batch(const schedule *plan, st_row_batch batch, size_t item) {
    const st_row_job *job = batch.job;
    st_row_set *set = &batch.set;
    batch.first = item * plan->batch_rows;
    set->input = st_row_element(&batch, batch.first, 0);
    set->rows = st_min(plan->batch_rows, set->rows - batch.first);
    if (job->packs && job->device == NULL && is_interleaved(set) && set->cols < ST_LONG_ROW) {
        void *packed = st_row_scratch(&batch, ST_SLOT_INPUT, set->rows * set->cols, batch.size);
        if (packed == NULL) return ST_E_MEMORY;
        const st_quantile_kernels *kernels = st_quantile_kernels_for(job->resources->isa);
        kernels->transpose[st_size_class(batch.size)](set->input, set->col_stride, set->cols, set->rows, packed, (ptrdiff_t)set->cols);
        *set = (st_row_set){packed, set->rows, set->cols, (ptrdiff_t)set->cols, 1, NULL};
    }
    return job->run(&batch);
}

static uint64_t cost_before(const st_row_set *set, size_t group) { return (uint64_t)set->offsets[group] + (uint64_t)group * GROUP_COST; }

/* A group belongs to the item in which it starts. So a long group is the last one of its item. */
static size_t first_group(const st_row_set *set, size_t item) {
    size_t low = 0, high = set->rows;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (cost_before(set, middle) < (uint64_t)item * BATCH_ELEMENTS)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static st_status run_short_groups(st_row_batch batch, size_t first, size_t end) {
    if (first == end) return ST_OK;
    int64_t *offsets = st_row_scratch(&batch, ST_SLOT_INPUT, end - first + 1, sizeof *offsets);
    if (offsets == NULL) return ST_E_MEMORY;
    for (size_t group = first; group <= end; group++) offsets[group - first] = batch.set.offsets[group] - batch.set.offsets[first];
    batch.first = first;
    batch.set = (st_row_set){st_row_element(&batch, first, 0), end - first, 0, 0, 1, offsets};
    return batch.job->run(&batch);
}

static st_status run_long_group(const st_row_batch *all, size_t group) {
    const st_row_batch one = st_row_of(all, group);
    return all->job->run(&one);
}

static st_status run_groups(const schedule *plan, st_row_batch all, size_t item) {
    const size_t first = first_group(&all.set, item), end = first_group(&all.set, item + 1);
    if (first == end || st_row_length(&all.set, end - 1) < ST_LONG_ROW) return run_short_groups(all, first, end);
    const st_status status = run_short_groups(all, first, end - 1);
    return status != ST_OK || plan->shares_long ? status : run_long_group(&all, end - 1);
}

static st_status run_item(void *argument, int64_t item, int32_t worker) {
    const schedule *plan = argument;
    st_row_batch all = plan->whole;
    all.worker += worker;
    if (all.set.offsets != NULL || !plan->shares_long) all.threads = 1;
    return all.set.offsets != NULL ? run_groups(plan, all, (size_t)item) : run_matrix_batch(plan, all, (size_t)item);
}

static size_t rows_per_batch(const st_row_batch *whole) {
    const size_t cols = whole->set.cols;
    if (whole->job->device != NULL) return st_max(DEVICE_ELEMENTS / cols, 1);
    if (cols >= ST_LONG_ROW) return is_interleaved(&whole->set) ? LONG_BAND_ROWS : 1;
    size_t rows = st_min(BATCH_ELEMENTS / cols, MAX_BATCH_ROWS);
    if (is_interleaved(&whole->set)) rows = st_max(rows, st_min(BAND_BYTES / whole->size, MAX_BAND_ELEMENTS / cols));
    return rows < VECTOR_ROWS ? st_max(rows, 1) : rows / VECTOR_ROWS * VECTOR_ROWS;
}

/* Returns the number of threads that take items. */
static size_t plan_items(schedule *plan) {
    const st_row_set *set = &plan->whole.set;
    const size_t threads = (size_t)plan->whole.threads;
    if (set->offsets == NULL) {
        plan->batch_rows = rows_per_batch(&plan->whole);
        plan->items = (set->rows - 1) / plan->batch_rows + 1;
        plan->shares_long = plan->whole.job->device != NULL || (set->cols >= ST_LONG_ROW && plan->items < LONG_ROWS_PER_THREAD * threads);
        return plan->shares_long ? 1 : st_min(plan->items, threads);
    }
    size_t long_elements = 0, longest = 0;
    for (size_t group = 0; group < set->rows; group++) {
        const size_t length = st_row_length(set, group);
        if (length >= ST_LONG_ROW) long_elements += length;
        longest = st_max(longest, length);
    }
    plan->items = (size_t)(cost_before(set, set->rows - 1) / BATCH_ELEMENTS) + 1;
    plan->shares_long = long_elements > 0 && long_elements / longest < LONG_ROWS_PER_THREAD * threads;
    return st_min(plan->items, threads);
}

static st_status run_items(schedule *plan, size_t workers) {
    const st_row_set *set = &plan->whole.set;
    st_status status = ST_OK;
    if (workers > 1)
        status = st_run_tasks((st_workers){plan->whole.job->resources->pool, (int32_t)workers}, (int64_t)plan->items, run_item, plan);
    for (size_t item = 0; workers == 1 && item < plan->items && status == ST_OK; item++) /* outside the pool, which the passes may use */
        status = st_is_stopped() ? st_stopped() : run_item(plan, (int64_t)item, 0);
    for (size_t group = 0; set->offsets != NULL && plan->shares_long && group < set->rows && status == ST_OK; group++)
        if (st_row_length(set, group) >= ST_LONG_ROW) status = run_long_group(&plan->whole, group);
    return status;
}

st_status st_row_job_run(const st_row_job *job) {
    const st_host *host = &job->resources->host;
    const int32_t threads = st_workers_of(job->resources, job->threads).threads;
    schedule plan = {.whole = {.job = job, .set = job->set, .size = (size_t)st_dtype_size(job->dtype), .threads = threads}};
    if (job->set.rows == 0) return ST_OK;
    const size_t count = plan_items(&plan);
    struct st_row_worker *workers = plan.whole.worker = st_allocate_zeroed(host, count * sizeof *workers);
    if (workers == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu threads", count);
    const st_status status = run_items(&plan, count);
    for (size_t i = 0; i < count; i++)
        for (size_t slot = 0; slot < ST_ROW_SLOTS; slot++) st_release(host, workers[i].memory[slot], workers[i].bytes[slot]);
    st_release(host, workers, count * sizeof *workers);
    return status;
}
