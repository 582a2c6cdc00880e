/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sample.c - the public sampling functions: partition the rows among threads, filter them, and draw tokens. */
#include "spiraltorch/sample.h"

#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/overlap.h"
#include "base/resources.h"
#include "base/struct_size.h"
#include "rank/element_number.h"
#include "rank/request.h"
#include "sampling/row.h"

/* The state of one call, which all of its threads share. */
struct call {
    st_context *context;
    const st_resources *resources;
    const st_sample_request *request;
    st_logit_changes changes;
    const char *logits;
    int32_t workers;
    st_row_workspace *rooms; /* of each thread, in `memory` */
    char *memory;
    size_t bytes;
    int64_t *tokens;
    double *numbers;      /* output: log probabilities, or probabilities for st_candidates; may be NULL */
    const int64_t *asked; /* for st_log_probabilities: the tokens to score, `each` per row */
    int64_t each;
    st_kept *kept;          /* for st_candidates: each row's cut and count of kept tokens, from the first pass */
    int64_t *starts;        /* for st_candidates: each row's offset in the outputs; NULL during the first pass */
    _Atomic int64_t failed; /* the lowest number of a row that has failed, or INT64_MAX if none has */
    _Atomic int32_t lacks_memory;
};

/* ---- arguments ------------------------------------------------------------------------------------------------------------- */

void st_sampling_init(st_sampling *sampling) {
    if (sampling != NULL) *sampling = (st_sampling){.temperature = 1, .top_p = 1};
}

void st_sample_request_init(st_sample_request *request, int64_t rows, int64_t cols, const st_sampling *sampling) {
    if (request == NULL) return;
    *request = (st_sample_request){.struct_size = sizeof *request,
                                   .dtype = ST_F32,
                                   .rows = rows,
                                   .cols = cols,
                                   .row_stride = cols,
                                   .col_stride = 1,
                                   .sampling = sampling};
}

static st_status check_tokens(const char *name, const int64_t *tokens, int64_t count, int64_t least, int64_t row, int64_t cols) {
    if (count < 0 || (count > 0 && tokens == NULL))
        return st_fail(ST_E_ARGUMENT, "%s is NULL, or its count negative (entry %lld)", name, (long long)row);
    for (int64_t i = 0; i < count; i++)
        if (tokens[i] < least || tokens[i] >= cols)
            return st_fail(ST_E_ARGUMENT, "%s names token %lld (entry %lld); there are %lld, from 0 on", name, (long long)tokens[i],
                           (long long)row, (long long)cols);
    return ST_OK;
}

static st_status check_sampling(const st_sampling *sampling, int64_t row, int64_t cols) {
    const long long at = row;
    if (!(sampling->temperature >= 0) || isinf(sampling->temperature))
        return st_fail(ST_E_ARGUMENT, "temperature is %g (entry %lld); it must be at least 0 and finite", sampling->temperature, at);
    if (!(sampling->min_p >= 0 && sampling->min_p <= 1))
        return st_fail(ST_E_ARGUMENT, "min_p is %g (entry %lld); it must be in 0 to 1", sampling->min_p, at);
    if (!(sampling->top_p >= 0 && sampling->top_p <= 1))
        return st_fail(ST_E_ARGUMENT, "top_p is %g (entry %lld); it must be in 0 to 1", sampling->top_p, at);
    if (sampling->top_k < -1)
        return st_fail(ST_E_ARGUMENT, "top_k is %lld (entry %lld); it must be at least 1, or 0 or -1 for all", (long long)sampling->top_k,
                       at);
    return check_tokens("leave_out", sampling->leave_out, sampling->leave_out_count, 0, row, cols);
}

static st_status check_penalties(const st_penalties *by, int64_t row, int64_t cols) {
    const long long at = row;
    st_status status = check_tokens("prompt", by->prompt, by->prompt_count, -1, row, cols);
    if (status == ST_OK) status = check_tokens("generated", by->generated, by->generated_count, -1, row, cols);
    if (status == ST_OK) status = check_tokens("logit_bias", by->biased, by->bias_count, 0, row, cols);
    if (status != ST_OK) return status;
    for (int64_t i = 0; i < by->bias_count; i++)
        if (by->biases == NULL || isnan(by->biases[i])) return st_fail(ST_E_ARGUMENT, "logit_bias is NaN or NULL (entry %lld)", at);
    if (!(by->repetition >= 0) || isinf(by->repetition))
        return st_fail(ST_E_ARGUMENT, "repetition_penalty is %g (entry %lld); it must be above 0 and finite", by->repetition, at);
    if (!isfinite(by->frequency)) return st_fail(ST_E_ARGUMENT, "frequency_penalty is %g (entry %lld)", by->frequency, at);
    if (!isfinite(by->presence)) return st_fail(ST_E_ARGUMENT, "presence_penalty is %g (entry %lld)", by->presence, at);
    return ST_OK;
}

/* Copies the changes of a checked request, of which there may be none. */
static st_status read_changes(const st_sample_request *request, const st_logit_changes *given, st_logit_changes *changes) {
    *changes = (st_logit_changes){.struct_size = sizeof *changes};
    st_status status = given == NULL ? ST_OK : ST_READ_STRUCT(st_logit_changes, changes, given, "changes");
    if (status == ST_OK && changes->mask != NULL && changes->mask_stride != 0 && changes->mask_stride < request->cols)
        return st_fail(ST_E_ARGUMENT, "changes.mask_stride is %lld; it must be at least cols, or 0", (long long)changes->mask_stride);
    for (int64_t row = 0; row < (request->is_for_each ? request->rows : request->rows > 0) && changes->penalties != NULL; row++)
        if (status == ST_OK) status = check_penalties(&changes->penalties[row], row, request->cols);
    return status;
}

static st_status dtype_error(st_dtype dtype) {
    const char *name = st_dtype_name(dtype);
    if (name == NULL) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is not a dtype", dtype);
    return st_fail(ST_E_ARGUMENT, "logits: have dtype %s; give floats", name);
}

static st_status check(const st_sample_request *request, const void *logits, const void *out, const char *name) {
    int64_t down, across, reach;
    if (ST_CHECK_INITIALIZED(st_sample_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    if (!st_is_float(request->dtype)) return dtype_error(request->dtype);
    if (request->rows < 0 || request->cols < 0)
        return st_fail(ST_E_ARGUMENT, "rows is %lld and cols %lld; neither may be negative", (long long)request->rows,
                       (long long)request->cols);
    if (request->threads < 0) return st_fail(ST_E_ARGUMENT, "threads is %d; it must be at least 0", request->threads);
    if (request->rows == 0) return ST_OK;
    if (request->cols == 0) return st_fail(ST_E_ARGUMENT, "cols is 0; there is no token to draw");
    if (!st_multiply_i64(request->rows - 1, request->row_stride, &down) ||
        !st_multiply_i64(request->cols - 1, request->col_stride, &across) || !st_add_i64(down, across, &reach) ||
        !st_multiply_i64(reach, 8, &reach) || request->cols > INT64_MAX / 64)
        return st_fail(ST_E_ARGUMENT, "rows, cols and strides exceed the address space");
    if (logits == NULL || out == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", logits == NULL ? "logits" : name);
    if ((uintptr_t)logits % (uintptr_t)st_dtype_size(request->dtype) != 0)
        return st_fail(ST_E_ARGUMENT, "logits is not aligned to its element");
    if (request->sampling == NULL) return st_fail(ST_E_ARGUMENT, "sampling is NULL; start from st_sampling_init");
    st_status status = ST_OK;
    for (int64_t row = 0; row < (request->is_for_each ? request->rows : 1) && status == ST_OK; row++)
        status = check_sampling(&request->sampling[row], row, request->cols);
    return status;
}

/* Checks that the outputs (at most three) overlap neither each other nor the logits, sampling options, mask and leave_out lists. */
static st_status check_apart(const struct call *call, const st_piece *outputs, int count) {
    const st_sample_request *request = call->request;
    const int64_t entries = request->is_for_each ? request->rows : 1;
    const st_rank_request matrix = {.dtype = request->dtype,
                                    .rows = request->rows,
                                    .cols = request->cols,
                                    .row_stride = request->row_stride,
                                    .col_stride = request->col_stride};
    st_piece pieces[7];
    int64_t low = 0, high = 0;
    st_status status = ST_OK;
    memcpy(pieces, outputs, (size_t)count * sizeof *pieces);
    st_piece *const read = pieces + count;
    read[0] = (st_piece){.name = "logits"};
    read[1] = (st_piece){.name = "sampling"};
    read[2] = (st_piece){.name = "mask"};
    if (st_request_extent(&matrix, &low, &high)) (void)st_range_of(call->logits, low, high, &read[0].range);
    if (call->changes.mask != NULL)
        (void)st_range_of(call->changes.mask, 0, (request->rows - 1) * call->changes.mask_stride + request->cols, &read[2].range);
    (void)st_range_of(request->sampling, 0, entries * (int64_t)sizeof *request->sampling, &read[1].range);
    for (int64_t entry = 0; entry < entries && status == ST_OK; entry++) {
        const st_sampling *sampling = &request->sampling[entry];
        read[3] = (st_piece){.name = "leave_out"};
        if (sampling->leave_out_count > 0) (void)st_range_of(sampling->leave_out, 0, sampling->leave_out_count * 8, &read[3].range);
        if (entry == 0 || sampling->leave_out_count > 0) status = st_check_apart(pieces, count, count + 4);
    }
    return status;
}

/* Returns the name and address range of an output with `count` 8-byte elements. The range is empty if the pointer is NULL. */
static st_piece output(const char *name, const void *pointer, int64_t count) {
    st_piece piece = {.name = name};
    int64_t bytes;
    if (pointer != NULL && st_multiply_i64(count, 8, &bytes)) (void)st_range_of(pointer, 0, bytes, &piece.range);
    return piece;
}

/* ---- rows ------------------------------------------------------------------------------------------------------------------ */

static const st_sampling *sampling_of(const struct call *call, int64_t row) {
    return &call->request->sampling[call->request->is_for_each ? row : 0];
}

static st_span span_of(const struct call *call, int64_t row) {
    const st_sample_request *request = call->request;
    return (st_span){.kernels = st_weight_kernels_for(call->resources->isa),
                     .data = call->logits + row * request->row_stride * st_dtype_size(request->dtype),
                     .dtype = request->dtype,
                     .count = request->cols,
                     .stride = request->cols > 1 ? request->col_stride : 1};
}

static st_status draw(const struct call *call, const st_row *row) {
    /*
     * Rows that share their sampling options get different random streams by their row number. A row with its own options ignores that
     * number, so it draws the same token at any position in any batch.
     */
    const uint64_t number = call->request->is_for_each ? 0 : (uint64_t)row->number;
    double log_probability;
    const st_status status = st_row_draw(row, row->sampling->sequence + number, &call->tokens[row->number], &log_probability);
    if (status == ST_OK && call->numbers != NULL) call->numbers[row->number] = log_probability;
    return status;
}

static st_status do_row(const struct call *call, int64_t number, st_row_workspace *room) {
    const st_sampling *sampling = sampling_of(call, number);
    const uint8_t *mask = call->changes.mask == NULL ? NULL : call->changes.mask + number * call->changes.mask_stride;
    const st_penalties *penalties = call->changes.penalties;
    st_row row = {.context = call->context,
                  .sampling = sampling,
                  .room = room,
                  .min_p_last = call->request->min_p_last,
                  .temperature = call->changes.temperature_last && sampling->temperature > 0 ? 1 : sampling->temperature,
                  .number = number};
    st_status status;
    row.span = span_of(call, number);
    if (call->asked != NULL)
        return st_row_log_probabilities(&row, call->asked + number * call->each, call->each, call->numbers + number * call->each);
    st_row_apply_penalties(&row, mask, penalties == NULL ? NULL : &penalties[call->request->is_for_each ? number : 0]);
    if (call->starts != NULL) {
        const int64_t start = call->starts[number];
        status = st_row_write(&row, &call->kept[number], call->tokens + start, call->numbers + start);
    } else if ((status = st_row_filter(&row)) == ST_OK) {
        if (call->kept != NULL)
            st_row_count(&row, &call->kept[number]);
        else
            status = draw(call, &row);
    }
    return status;
}

static void work(void *argument, int64_t item, int32_t worker) {
    struct call *call = argument;
    if (item > atomic_load_explicit(&call->failed, memory_order_relaxed)) return;
    const st_status status = do_row(call, item, &call->rooms[worker]);
    if (status == ST_OK) return;
    if (status == ST_E_MEMORY) atomic_store(&call->lacks_memory, 1);
    int64_t lowest = atomic_load_explicit(&call->failed, memory_order_relaxed);
    while (item < lowest && !atomic_compare_exchange_weak(&call->failed, &lowest, item)) continue;
}

/* ---- calls ----------------------------------------------------------------------------------------------------------------- */

/* If `memory` is NULL, returns the bytes of one thread's workspace. Otherwise lays the workspace out in `memory`, and returns 0. */
static size_t lay_out(char *memory, size_t cols, st_row_workspace *room) {
    const size_t blocks = cols / ST_LOGIT_BLOCK + 1;
    if (memory == NULL) return (7 * cols + blocks) * 8;
    st_token_list *const lists[] = {&room->lists[0], &room->lists[1], &room->ranked};
    for (int i = 0; i < 3; i++) {
        lists[i]->logits = (double *)(void *)memory + 2 * (size_t)i * cols;
        lists[i]->tokens = (int64_t *)(void *)(lists[i]->logits + cols);
    }
    room->weights = (uint64_t *)(void *)room->ranked.tokens;
    room->block_weights = (uint64_t *)(void *)memory + 6 * cols;
    room->changed = room->block_weights + blocks;
    return 0;
}

/* Processes all rows in parallel. If any fail, the lowest of them is processed again on the calling thread, to set its error message. */
static st_status run(struct call *call) {
    atomic_store(&call->failed, INT64_MAX);
    if (!st_pool_run_stoppable(call->resources->pool, call->workers, call->request->rows, work, call)) return st_stopped();
    if (call->failed == INT64_MAX) return ST_OK;
    const st_status status = do_row(call, call->failed, &call->rooms[0]);
    if (status != ST_OK) return status;
    if (call->lacks_memory) return st_fail(ST_E_MEMORY, "no memory to rank row %lld", (long long)call->failed);
    return st_fail(ST_E_STATE, "row %lld of the logits was changed while it was read", (long long)call->failed);
}

static int32_t count_workers(const struct call *call) {
    enum { LEAST_SHARED = 1 << 13 }; /* a call with fewer logits in total runs on one thread, since waking another would not pay */
    const st_sample_request *request = call->request;
    int64_t workers = call->resources->pool == NULL ? 1 : call->resources->threads;
    if (request->threads > 0 && request->threads < workers) workers = request->threads;
    if (request->rows < workers) workers = request->rows;
    return request->cols < LEAST_SHARED / request->rows ? 1 : (int32_t)workers;
}

/* Finds memory for each thread. */
static st_status open_workspaces(struct call *call) {
    const size_t cols = (size_t)call->request->cols, each = lay_out(NULL, cols, NULL);
    call->workers = count_workers(call);
    const size_t workers = (size_t)call->workers, rooms = workers * sizeof *call->rooms;
    if (st_multiply_size(each, workers, &call->bytes) && st_add_size(call->bytes, rooms, &call->bytes))
        call->memory = st_allocate(&call->resources->host, call->bytes);
    if (call->memory == NULL) return st_fail(ST_E_MEMORY, "no memory to process rows of %zu logits", cols);
    call->rooms = (st_row_workspace *)(void *)(call->memory + each * workers);
    for (size_t i = 0; i < workers; i++) lay_out(call->memory + each * i, cols, &call->rooms[i]);
    return ST_OK;
}

static void close_workspaces(const struct call *call) { st_release(&call->resources->host, call->memory, call->bytes); }

static st_status check_and_run(struct call *call, const st_piece outputs[2]) {
    st_status status = check_apart(call, outputs, 2);
    if (status == ST_OK) status = open_workspaces(call);
    if (status != ST_OK) return status;
    st_stoppable whole;
    st_stoppable_begin(&whole, &call->resources->stops);
    status = st_stoppable_end(&whole, run(call));
    close_workspaces(call);
    return status;
}

st_status st_sample(st_context *context, const st_sample_request *request, const void *logits, int64_t *tokens, double *log_probabilities) {
    ST_PLAIN_FLOATS;
    return st_sample_changed(context, request, NULL, logits, tokens, log_probabilities);
}

st_status st_sample_changed(st_context *context, const st_sample_request *request, const st_logit_changes *changes, const void *logits,
                            int64_t *tokens, double *log_probabilities) {
    ST_PLAIN_FLOATS;
    struct call call = {.context = context, .request = request, .logits = logits, .tokens = tokens, .numbers = log_probabilities};
    st_status status = check(request, logits, tokens, "tokens");
    if (status == ST_OK) status = read_changes(request, changes, &call.changes);
    if (status != ST_OK || request->rows == 0) return status;
    call.resources = st_resources_of(context);
    const st_piece outputs[] = {output("tokens", tokens, request->rows), output("log_probabilities", log_probabilities, request->rows)};
    return check_and_run(&call, outputs);
}

/* Filters all rows and counts their kept tokens. Unless `tokens` is NULL, a second pass then writes these, if they fit `capacity`. */
static st_status list_kept(struct call *call, int64_t *counts, int64_t *starts, int64_t *tokens, double *probabilities, int64_t capacity) {
    int64_t total = 0;
    st_status status = run(call);
    for (int64_t row = 0; row < call->request->rows && status == ST_OK; row++) {
        counts[row] = call->kept[row].count;
        starts[row] = total;
        total += counts[row];
    }
    if (status != ST_OK || tokens == NULL) return status;
    if (total > capacity) return st_fail(ST_E_CAPACITY, "capacity is %lld; %lld tokens are kept", (long long)capacity, (long long)total);
    call->starts = starts;
    call->tokens = tokens;
    call->numbers = probabilities;
    return run(call);
}

st_status st_candidates(st_context *context, const st_sample_request *request, const void *logits, int64_t *counts, int64_t *tokens,
                        double *probabilities, int64_t capacity) {
    ST_PLAIN_FLOATS;
    return st_candidates_changed(context, request, NULL, logits, counts, tokens, probabilities, capacity);
}

st_status st_candidates_changed(st_context *context, const st_sample_request *request, const st_logit_changes *changes, const void *logits,
                                int64_t *counts, int64_t *tokens, double *probabilities, int64_t capacity) {
    ST_PLAIN_FLOATS;
    struct call call = {.context = context, .request = request, .logits = logits};
    st_status status = check(request, logits, counts, "counts");
    if (status == ST_OK && ((tokens == NULL) != (probabilities == NULL) || capacity < 0 || (tokens == NULL && capacity > 0)))
        status = st_fail(ST_E_ARGUMENT, "tokens, probabilities and capacity do not fit together; give all three, or NULL, NULL and 0");
    if (status == ST_OK) status = read_changes(request, changes, &call.changes);
    if (status != ST_OK || request->rows == 0) return status;
    const st_piece outputs[] = {output("counts", counts, request->rows), output("tokens", tokens, capacity),
                                output("probabilities", probabilities, capacity)};
    status = check_apart(&call, outputs, 3);
    if (status != ST_OK) return status;
    call.resources = st_resources_of(context);
    const st_host *host = &call.resources->host;
    size_t bytes;
    if (st_multiply_size((size_t)request->rows, sizeof *call.kept + sizeof *call.starts, &bytes)) call.kept = st_allocate(host, bytes);
    if (call.kept == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld rows", (long long)request->rows);
    status = open_workspaces(&call);
    if (status == ST_OK) {
        int64_t *starts = (int64_t *)(void *)(call.kept + request->rows);
        st_stoppable whole;
        st_stoppable_begin(&whole, &call.resources->stops);
        status = st_stoppable_end(&whole, list_kept(&call, counts, starts, tokens, probabilities, capacity));
        close_workspaces(&call);
    }
    st_release(host, call.kept, bytes);
    return status;
}

st_status st_log_probabilities(st_context *context, const st_sample_request *request, const void *logits, int64_t each,
                               const int64_t *tokens, double *log_probabilities) {
    ST_PLAIN_FLOATS;
    st_sampling sampling;
    st_sample_request own;
    int64_t count;
    st_sampling_init(&sampling);
    if (request == NULL) return st_fail(ST_E_ARGUMENT, "request is NULL");
    own = *request;
    own.sampling = &sampling;
    own.is_for_each = 0;
    st_status status = check(&own, logits, log_probabilities, "log_probabilities");
    if (status != ST_OK || own.rows == 0 || each == 0) return status;
    if (each < 0 || !st_multiply_i64(own.rows, each, &count)) return st_fail(ST_E_ARGUMENT, "each is %lld", (long long)each);
    status = check_tokens("tokens", tokens, count, -1, 0, own.cols);
    if (status != ST_OK) return status;
    struct call call = {.context = context, .request = &own, .logits = logits, .asked = tokens, .each = each, .numbers = log_probabilities};
    call.resources = st_resources_of(context);
    const st_piece outputs[] = {output("log_probabilities", log_probabilities, count), output("tokens", tokens, count)};
    return check_and_run(&call, outputs);
}
