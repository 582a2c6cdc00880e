/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* memory_runs.c - selections and bands on a device's own memory. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/memories.h"
#include "engine/planning.h"
#include "engine/resident_tuning.h"
#include "rank/request.h"
#include "spiraltorch/band.h"

typedef struct unprepared_call {
    st_resident_call call;
    const st_backend *backend;
    const st_backend_buffers *buffers;
    void **fence;
} unprepared_call;

static st_status launch_unprepared(const st_resident_call *call, const st_resident_launch *launch) {
    const unprepared_call *whole = (const unprepared_call *)call;
    void *self = whole->backend->self;

    /* The queue runs in order, so the fence of this launch also covers the call's earlier ones. */
    if (*whole->fence != NULL) whole->backend->memory->release(self, *whole->fence);
    *whole->fence = NULL;

    if (launch->timer == NULL) return whole->backend->memory->run(self, launch->plan, whole->buffers, whole->fence);
    return ((st_gpu_self *)self)->run_timed(self, launch->plan, whole->buffers, launch->timer, whole->fence);
}

static st_status execute_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, int is_exact, st_gpu_timer *timer,
                            st_fence **fence) {
    st_plan revised, tuned;
    st_backend_buffers checked;
    int32_t position;
    if (fence != NULL) *fence = NULL;
    st_status status = st_plan_revise(context, plan, &revised, &position);
    if (status != ST_OK) return status;
    const st_backend *backend = &context->registry.items[position].backend;
    if (backend->memory == NULL)
        return st_fail(ST_E_UNSUPPORTED, "device %s has no memory of its own; run its plans with st_execute_rank", plan->device);
    if ((status = st_memory_buffers_check(context, position, &revised.request, buffers, &checked)) != ST_OK) return status;
    st_fence *made;
    if ((status = st_fence_open(context, position, &made)) != ST_OK) return status;
    if (checked.output_rows == 0 || st_request_width(&revised.request) == 0) return st_fence_hand_over(made, ST_OK, fence);
    const int has_lengths = checked.lengths.memory != NULL;
    if (has_lengths && !is_exact && st_plan_for_lengths(context, position, &revised, &tuned)) revised = tuned;
    unprepared_call whole = {{&revised, position, has_lengths, .launch = launch_unprepared}, backend, &checked, &made->handle};
    if (context->resident != NULL && !is_exact && checked.row_list.memory == NULL)
        status = st_resident_run(context, &whole.call);
    else
        status = launch_unprepared(&whole.call, &(st_resident_launch){.plan = &revised, .timer = timer});
    return st_fence_hand_over(made, status, fence);
}

st_status st_execute_rank_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, st_fence **fence) {
    ST_PLAIN_FLOATS;
    return execute_on(context, plan, buffers, 0, NULL, fence);
}

st_status st_execute_exactly_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, st_gpu_timer *timer,
                                st_fence **fence) {
    return execute_on(context, plan, buffers, 1, timer, fence);
}

/* Rows without columns start at 0, and so does what is behind them. */
static st_status clear_starts(const st_band_places *places, int64_t rows) {
    static const uint32_t nothing[256];
    const uint64_t end = ((uint64_t)rows + 1) * sizeof nothing[0];
    st_status status = ST_OK;
    for (uint64_t at = 0; at < end && status == ST_OK; at += sizeof nothing)
        status = st_memory_upload(places->starts.memory, places->starts.offset + at, nothing, end - at < sizeof nothing ? end - at : sizeof nothing);
    return status;
}

st_status st_band_compact_on(st_context *context, const st_band_request *request, const st_band_places *places) {
    ST_PLAIN_FLOATS;
    st_band_request resolved;
    st_backend_band checked;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    st_status status = st_band_request_check(request, context->resources.threads, &resolved);
    if (status != ST_OK) return status;
    if ((status = ST_CHECK_SIZE(st_band_places, places, "places")) != ST_OK) return status;
    if (resolved.rows == 0) return ST_OK;
    if (places->starts.memory == NULL) return st_fail(ST_E_ARGUMENT, "starts.memory is NULL");
    const int32_t position = places->starts.memory->position;
    if ((status = st_band_places_check(context, position, &resolved, places, &checked)) != ST_OK) return status;
    if (resolved.cols == 0) return clear_starts(places, resolved.rows);
    const st_backend *backend = &context->registry.items[position].backend;
    if (backend->memory->band == NULL)
        return st_fail(ST_E_UNSUPPORTED, "device %s has no kernels for bands", context->registry.items[position].info.id);
    return backend->memory->band(backend->self, &resolved, &checked);
}
