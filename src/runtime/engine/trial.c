/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* trial.c - a request's plans run on data that lies where they run, and timed. */
#define _GNU_SOURCE /* clock.h */
#include <sched.h>
#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/poison.h"
#include "device/caps.h"
#include "engine/measuring.h"
#include "engine/memories.h"
#include "engine/planning.h"
#include "gpu/device/gpu_run.h"
#include "rank/request.h"
#include "spiraltorch/measure.h"
#include "spiraltorch/memory.h"

/* Executions that are under way at once: more would only fill the driver's queue. */
enum { IN_FLIGHT = 16 };

/* A device's clock resolves a single run, so more would only take time. */
enum { MAX_TIMED_RUNS = 4 };

struct st_trial {
    st_context *context;
    st_rank_request request;
    int32_t position; /* of the device */
    const void *input;
    const int64_t *lengths; /* or NULL */
    size_t values_bytes, indices_bytes, workspace_bytes;
    void *values, *indices, *workspace;   /* on the host */
    st_memory *there, *values_there, *indices_there; /* NULL where plans run on the host's memory */
    st_memory *lengths_there;
    st_gpu_self *gpu; /* from the first st_trial_time on a built-in GPU; else NULL */
    st_gpu_timer timer;
    int has_timer;
    uint64_t cache_bytes;
};

/* The size of a contiguous input; the request was checked, and products of it fit. */
static uint64_t input_bytes(const st_rank_request *request) {
    return (uint64_t)request->rows * (uint64_t)request->cols * (uint64_t)st_dtype_size(request->dtype);
}

static st_status check_request(const st_rank_request *request) {
    if (request->row_stride != request->cols || request->col_stride != 1)
        return st_fail(ST_E_ARGUMENT, "plan.request has strides; a trial's input is contiguous");
    if (request->outputs != (ST_OUT_VALUES | ST_OUT_INDICES) || request->index_dtype != ST_I64)
        return st_fail(ST_E_ARGUMENT, "plan.request must ask for values and for indices of ST_I64");
    if (request->rows == 0 || st_request_width(request) == 0) return st_fail(ST_E_ARGUMENT, "plan.request selects nothing");
    return ST_OK;
}

static st_status upload_lengths(st_trial *made, const char *device) {
    const size_t bytes = (size_t)made->request.rows * sizeof(uint32_t);
    uint32_t *narrow = st_allocate(&made->context->resources.host, bytes);
    if (narrow == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld lengths", (long long)made->request.rows);
    for (int64_t row = 0; row < made->request.rows; row++) narrow[row] = (uint32_t)made->lengths[row];
    st_status status = st_memory_create(made->context, device, bytes, &made->lengths_there);
    if (status == ST_OK) status = st_memory_upload(made->lengths_there, 0, narrow, bytes);
    st_release(&made->context->resources.host, narrow, bytes);
    return status;
}

static st_status place_on_device(st_trial *made, const char *device) {
    const uint64_t bytes = input_bytes(&made->request);
    st_status status = st_memory_create(made->context, device, bytes, &made->there);
    if (status == ST_E_UNSUPPORTED) return ST_OK;
    if (status == ST_OK) status = st_memory_create(made->context, device, made->values_bytes, &made->values_there);
    if (status == ST_OK) status = st_memory_create(made->context, device, made->indices_bytes, &made->indices_there);
    if (status == ST_OK && made->lengths != NULL) status = upload_lengths(made, device);
    return status == ST_OK ? st_memory_upload(made->there, 0, made->input, bytes) : status;
}

static st_status place_on_host(st_trial *made) {
    made->values = st_allocate(&made->context->resources.host, made->values_bytes);
    made->indices = st_allocate(&made->context->resources.host, made->indices_bytes);
    if (made->values != NULL && made->indices != NULL) return ST_OK;
    return st_fail(ST_E_MEMORY, "no memory for the answers of %lld rows", (long long)made->request.rows);
}

st_status st_trial_open(st_context *context, const st_plan *plan, const void *input, st_trial **trial) {
    ST_PLAIN_FLOATS;
    return st_trial_open_with(context, plan, input, NULL, trial);
}

st_status st_trial_open_with(st_context *context, const st_plan *plan, const void *input, const int64_t *lengths, st_trial **trial) {
    st_plan revised;
    int32_t position;
    if (trial == NULL) return st_fail(ST_E_ARGUMENT, "trial is NULL; give the address of a pointer");
    *trial = NULL;
    st_status status = st_plan_revise(context, plan, &revised, &position);
    if (status == ST_OK) status = check_request(&revised.request);
    if (status == ST_OK && input == NULL) status = st_fail(ST_E_ARGUMENT, "input is NULL");
    if (status != ST_OK) return status;
    st_trial *made = st_allocate_zeroed(&context->resources.host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a trial");
    const size_t elements = (size_t)(revised.request.rows * st_request_width(&revised.request));
    *made = (st_trial){.context = context,
                       .request = revised.request,
                       .position = position,
                       .input = input,
                       .lengths = lengths,
                       .values_bytes = elements * (size_t)st_dtype_size(revised.request.dtype),
                       .indices_bytes = elements * sizeof(int64_t)};
    status = place_on_device(made, plan->device);
    if (status == ST_OK && made->there == NULL) status = place_on_host(made);
    if (status == ST_OK)
        *trial = made;
    else
        st_trial_close(made);
    return status;
}

void st_trial_close(st_trial *trial) {
    if (trial == NULL) return;
    const st_host *host = &trial->context->resources.host;
    if (trial->gpu != NULL) trial->gpu->calls->close_timer(trial->gpu->device, &trial->timer);
    st_memory_destroy(trial->there);
    st_memory_destroy(trial->lengths_there);
    st_memory_destroy(trial->values_there);
    st_memory_destroy(trial->indices_there);
    st_release(host, trial->values, trial->values_bytes);
    st_release(host, trial->indices, trial->indices_bytes);
    st_release(host, trial->workspace, trial->workspace_bytes);
    st_release(host, trial, sizeof *trial);
}

/* ---- running ---------------------------------------------------------------------------------------------------------- */

/* Waits for a fence, and destroys it. */
static st_status finish(st_fence *fence) { return fence == NULL ? ST_OK : st_fence_hand_over(fence, ST_OK, NULL); }

static st_status run_there(st_trial *trial, const st_plan *plan, int64_t repetitions, st_gpu_timer *timer) {
    const st_memory_buffers buffers = {.struct_size = sizeof buffers,
                                       .input = {trial->there, 0},
                                       .lengths = {trial->lengths_there, 0},
                                       .values = {trial->values_there, 0},
                                       .indices = {trial->indices_there, 0}};
    st_fence *fences[IN_FLIGHT] = {NULL};
    st_status status = ST_OK;
    for (int64_t i = 0; i < repetitions && status == ST_OK; i++) {
        st_fence **fence = &fences[i % IN_FLIGHT];
        status = finish(*fence);
        *fence = NULL;
        if (status == ST_OK) status = st_execute_exactly_on(trial->context, plan, &buffers, timer, fence);
    }
    for (int64_t i = 0; i < IN_FLIGHT; i++) {
        const st_status ended = finish(fences[(repetitions + i) % IN_FLIGHT]); /* the oldest first */
        status = status == ST_OK ? ended : status;
    }
    return status;
}

static st_status run_here(st_trial *trial, const st_plan *plan, int64_t repetitions) {
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = trial->input,
                                     .lengths = trial->lengths,
                                     .values = trial->values,
                                     .indices = trial->indices,
                                     .workspace = trial->workspace,
                                     .workspace_size = trial->workspace_bytes};
    st_plan own = *plan;
    own.source = ST_SOURCE_CALLER; /* nothing is learned from it, and nothing that was learned takes its place */
    st_status status = ST_OK;
    for (int64_t i = 0; i < repetitions && status == ST_OK; i++) status = st_execute_rank(trial->context, &own, &buffers);
    return status;
}

static int is_same_request(const st_rank_request *one, const st_rank_request *other) {
    return one->kind == other->kind && one->dtype == other->dtype && one->rows == other->rows && one->cols == other->cols &&
           one->k == other->k && one->lo == other->lo && one->hi == other->hi && one->descending == other->descending &&
           one->nan_rule == other->nan_rule && one->order == other->order && one->outputs == other->outputs &&
           one->index_dtype == other->index_dtype && one->row_stride == other->row_stride && one->col_stride == other->col_stride;
}

/* Where plans run on the host, scratch memory for this one. */
static st_status make_room(st_trial *trial, const st_plan *plan) {
    uint64_t bytes = 0;
    const st_status status = st_rank_workspace(trial->context, plan, &bytes);
    if (status != ST_OK || bytes <= trial->workspace_bytes) return status;
    return st_grow(&trial->context->resources.host, &trial->workspace, &trial->workspace_bytes, (size_t)bytes);
}

static st_status upload(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes) {
    (void)device;
    return st_memory_upload(buffer, offset, memory, bytes);
}

/* A GPU overwrites its scratch itself, when it takes it from the pool. */
static st_status poison(const st_trial *trial) {
    const st_host *host = &trial->context->resources.host;
    if (trial->there != NULL) {
        const st_status status = st_poison_buffer(host, upload, NULL, trial->values_there, trial->values_bytes, ST_POISON_WORD);
        return status == ST_OK ? st_poison_buffer(host, upload, NULL, trial->indices_there, trial->indices_bytes, ST_POISON_WORD) : status;
    }
    memset(trial->values, ST_POISON_BYTE, trial->values_bytes);
    memset(trial->indices, ST_POISON_BYTE, trial->indices_bytes);
    if (trial->workspace != NULL) memset(trial->workspace, ST_POISON_BYTE, trial->workspace_bytes);
    return ST_OK;
}

st_status st_trial_run(st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    ST_PLAIN_FLOATS;
    st_plan revised;
    int32_t position;
    if (trial == NULL || ns == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", trial == NULL ? "trial" : "ns");
    if (repetitions < 1) return st_fail(ST_E_ARGUMENT, "repetitions is %lld; it must be at least 1", (long long)repetitions);
    st_status status = st_plan_revise(trial->context, plan, &revised, &position);
    if (status != ST_OK) return status;
    if (position != trial->position || !is_same_request(&revised.request, &trial->request))
        return st_fail(ST_E_ARGUMENT, "plan is for another request or device than the trial's");
    if (trial->there == NULL && (status = make_room(trial, plan)) != ST_OK) return status;
    if (st_is_poisoning() && (status = poison(trial)) != ST_OK) return status;
    const int64_t start = st_clock_ns();
    status = trial->there == NULL ? run_here(trial, plan, repetitions) : run_there(trial, plan, repetitions, NULL);
    *ns = (double)(st_clock_ns() - start);
    return status;
}

/* ---- timing on a GPU ---------------------------------------------------------------------------------------------------- */

static st_status open_clock(st_trial *trial, st_gpu_self *gpu) {
    st_gpu_opened opened;
    st_status status = gpu->calls->open(gpu->device, &opened);
    if (status != ST_OK) return status;
    trial->gpu = gpu;
    trial->cache_bytes = opened.cache_bytes / 4 * 4;
    status = gpu->calls->open_timer(gpu->device, &trial->timer);
    trial->has_timer = status == ST_OK;
    return status == ST_E_UNSUPPORTED ? ST_OK : status;
}

/* Evicts the input by a copy of the cache's size. That also keeps the GPU busy while the host launches the kernels that follow. */
static st_status flush_cache(const st_trial *trial, st_gpu_ticket *ticket) {
    const st_gpu_calls *calls = trial->gpu->calls;
    void *device = trial->gpu->device, *commands = NULL;
    st_gpu_buffer *source = NULL, *target = NULL;
    if (trial->cache_bytes == 0) return ST_OK;
    st_status status = calls->take(device, ST_GPU_USE_STORAGE, trial->cache_bytes, &source);
    if (status == ST_OK) status = calls->take(device, ST_GPU_USE_STORAGE, trial->cache_bytes, &target);
    if (status == ST_OK) status = calls->begin(device, &commands);
    if (status == ST_OK) {
        status = calls->copy(device, commands, "a flush", &(st_gpu_span){source->handle, 0, trial->cache_bytes}, target->handle, 0);
        status = st_gpu_submit_or_drop(calls, device, commands, status, "a flush", ticket);
    }
    calls->give(device, source);
    calls->give(device, target);
    return status;
}

st_status st_trial_time(st_trial *trial, const st_plan *plan, int64_t repetitions, double *ns) {
    const st_registered *registered = &trial->context->registry.items[trial->position];
    const int64_t runs = repetitions < MAX_TIMED_RUNS ? repetitions : MAX_TIMED_RUNS;
    st_gpu_ticket ticket = 0;
    if (!st_is_gpu(registered->info.caps.backend) || st_is_poisoning()) return st_trial_run(trial, plan, repetitions, ns);
    st_status status = trial->gpu == NULL ? open_clock(trial, registered->backend.self) : ST_OK;
    *ns = 0;
    for (int64_t i = 0; i < runs && status == ST_OK && trial->has_timer; i++) {
        double one = 0;
        trial->timer.is_started = 0;
        status = flush_cache(trial, &ticket);
        if (status == ST_OK) status = run_there(trial, plan, 1, &trial->timer);
        while (status == ST_OK && !trial->gpu->calls->read_timer(trial->gpu->device, &trial->timer, &one)) sched_yield();
        trial->has_timer = status != ST_OK || one > 0; /* some drivers offer timestamps, and then write zeros */
        *ns += one * (double)repetitions / (double)runs;
    }
    if (status != ST_OK || trial->has_timer) return status;
    status = flush_cache(trial, &ticket);
    if (status == ST_OK) status = trial->gpu->calls->finish(trial->gpu->device, ticket, "a flush");
    return status == ST_OK ? st_trial_run(trial, plan, repetitions, ns) : status;
}

st_status st_trial_answer(const st_trial *trial, void *values, int64_t *indices) {
    ST_PLAIN_FLOATS;
    if (trial == NULL || values == NULL || indices == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", trial == NULL ? "trial" : values == NULL ? "values" : "indices");
    if (trial->there != NULL) {
        const st_status status = st_memory_download(trial->values_there, 0, values, trial->values_bytes);
        return status == ST_OK ? st_memory_download(trial->indices_there, 0, indices, trial->indices_bytes) : status;
    }
    memcpy(values, trial->values, trial->values_bytes);
    memcpy(indices, trial->indices, trial->indices_bytes);
    return ST_OK;
}
