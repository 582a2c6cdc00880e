/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_axis.c - plans and runs a selection along any axis of an array. */
#include "spiraltorch/rank_axis.h"

#include "base/fp_env.h"
#include "cpu/cpu_backend.h"
#include "engine/cpu_context.h"
#include "engine/scratch.h"
#include "rank/tracing.h"

static st_status run(st_context *context, const st_plan *plan, const st_row_axes *rows, st_rank_buffers buffers) {
    const st_backend_services services = st_services_of(context, plan->request.threads);
    st_band_plan bands;
    st_plan_bands(&plan->request, &plan->choice, rows, buffers.lengths != NULL, &bands);
    const int fits = bands.bytes <= SIZE_MAX - ST_WORKSPACE_ALIGNMENT;
    char *scratch = fits ? st_scratch_acquire(context, bands.bytes + ST_WORKSPACE_ALIGNMENT) : NULL;
    if (scratch == NULL)
        return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch; use a smaller window or fewer threads", bands.bytes);
    buffers.workspace = scratch + -(uintptr_t)scratch % ST_WORKSPACE_ALIGNMENT;
    st_trace_call(plan, buffers.row_list_count);
    const st_status status = st_cpu_rank_bands(&context->registry.items[ST_BACKEND_CPU - 1].backend, &bands, &buffers, &services);
    st_scratch_release(context, scratch);
    return status;
}

st_status st_rank_axis(st_context *context, const st_rank_request *request, const st_rank_arrays *arrays) {
    ST_PLAIN_FLOATS;
    st_rank_request resolved;
    st_rank_buffers buffers;
    st_row_axes rows;
    context = st_context_or_default(context);
    st_status status = st_rank_arrays_check(request, arrays, context->resources.threads, &resolved, &buffers, &rows);
    if (status != ST_OK || buffers.row_list_count == 0) return status;
    st_plan plan;
    status = st_plan_request(context, &resolved, "cpu", NULL, &plan);
    if (status != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &context->resources.stops);
    return st_stoppable_end(&call, run(context, &plan, &rows, buffers));
}
