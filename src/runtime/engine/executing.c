/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* executing.c - running plans, on the host's memory. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "engine/cpu_context.h"
#include "engine/last_plan.h"
#include "engine/online_tuning.h"
#include "engine/planning.h"
#include "rank/request.h"
#include "rank/tracing.h"
#include "rank/workspace.h"

/* Scratch of a few short rows lies on the stack: allocating takes as long as a tenth of ranking them. */
enum { SMALL_SCRATCH = 8192 };

static st_status no_scratch(size_t bytes) {
    return st_fail(ST_E_MEMORY,
                   "no memory for %zu bytes of scratch; use a smaller window, fewer threads, or st_passes_open, which reads a row "
                   "several times and keeps little of it", bytes);
}

/* Scratch bytes for a revised plan, with room to align; 0 where the backend needs none. wanted: they, or ST_WORKSPACE_ASKED. */
static st_status scratch_bytes(const st_context *context, const st_registered *registered, const st_plan *plan, uint64_t wanted,
                               size_t *bytes) {
    *bytes = 0;
    if (plan->request.rows == 0 || st_request_width(&plan->request) == 0) return ST_OK;
    if (wanted == ST_WORKSPACE_ASKED) {
        const st_backend_services services = st_services_of(context, plan->request.threads);
        wanted = registered->backend.workspace(registered->backend.self, plan, &services);
    }
    if (wanted == 0) return ST_OK;
    if (wanted > SIZE_MAX - ST_WORKSPACE_ALIGNMENT) return no_scratch(SIZE_MAX);
    *bytes = (size_t)wanted + ST_WORKSPACE_ALIGNMENT;
    return ST_OK;
}

st_status st_rank_workspace(st_context *context, const st_plan *plan, uint64_t *bytes) {
    ST_PLAIN_FLOATS;
    st_plan revised;
    int32_t position;
    size_t wanted = 0;
    if (bytes == NULL) return st_fail(ST_E_ARGUMENT, "bytes is NULL");
    context = st_context_or_default(context);
    st_status status = st_plan_revise(context, plan, &revised, &position);
    if (status == ST_OK) status = scratch_bytes(context, &context->registry.items[position], &revised, ST_WORKSPACE_ASKED, &wanted);
    if (status == ST_OK) *bytes = wanted;
    return status;
}

static st_status run(const st_context *context, const st_registered *registered, const st_plan *plan, st_rank_buffers *buffers,
                     void *scratch, size_t bytes) {
    const st_backend_services services = st_services_of(context, plan->request.threads);
    const size_t skip = scratch == NULL ? 0 : (ST_WORKSPACE_ALIGNMENT - (uintptr_t)scratch % ST_WORKSPACE_ALIGNMENT) % ST_WORKSPACE_ALIGNMENT;
    buffers->workspace = scratch == NULL ? NULL : (char *)scratch + skip;
    buffers->workspace_size = bytes - skip;
    st_trace_call(plan, buffers->row_list_count);
    char before[ST_MESSAGE_BYTES];
    st_executor_begin(registered, before);
    return st_executor_end(registered, before, registered->backend.run(registered->backend.self, plan, buffers, &services));
}

/* Runs a revised plan on checked buffers, in the caller's workspace or in memory of its own; wanted as for scratch_bytes. */
static st_status run_somewhere(const st_context *context, const st_registered *registered, const st_plan *plan, uint64_t wanted,
                               st_rank_buffers checked) {
    size_t bytes;
    st_status status = scratch_bytes(context, registered, plan, wanted, &bytes);
    if (status != ST_OK) return status;
    if (bytes == 0) return run(context, registered, plan, &checked, NULL, 0);
    if (checked.workspace != NULL) {
        if (checked.workspace_size < bytes)
            return st_fail(ST_E_CAPACITY, "workspace_size is %llu; this plan needs %zu, as st_rank_workspace says",
                           (unsigned long long)checked.workspace_size, bytes);
        return run(context, registered, plan, &checked, checked.workspace, (size_t)checked.workspace_size);
    }
    _Alignas(ST_WORKSPACE_ALIGNMENT) char small[SMALL_SCRATCH];
    if (bytes <= sizeof small) return run(context, registered, plan, &checked, small, sizeof small);
    void *scratch = st_allocate_workspace(&context->resources.host, &plan->request, bytes);
    if (scratch == NULL) return no_scratch(bytes);
    status = run(context, registered, plan, &checked, scratch, bytes);
    st_release(&context->resources.host, scratch, bytes);
    return status;
}

/* The CPU, for a device that auto had picked and that failed. Its scratch memory is another than the caller was told. */
static st_status stand_in(const st_context *context, const st_rank_request *resolved, st_rank_buffers checked) {
    const st_registered *cpu = &context->registry.items[ST_BACKEND_CPU - 1];
    const st_target target = {.request = *resolved, .position = ST_BACKEND_CPU - 1, .automatic = 1, .caps = cpu->info.caps};
    st_plan plan;
    uint64_t wanted;
    const st_status status = st_target_plan(context, &target, &plan, &wanted);
    checked.workspace = NULL;
    return status == ST_OK ? run_somewhere(context, cpu, &plan, wanted, checked) : status;
}

static st_status run_or_stand_in(st_context *context, const st_plan *plan, int32_t position, uint64_t wanted, const st_rank_buffers *checked) {
    const st_status status = context->learner != NULL ? context->extensions->run_learning(context, position, plan, wanted, checked, run_somewhere)
                                      : run_somewhere(context, &context->registry.items[position], plan, wanted, *checked);
    if (status == ST_OK || !plan->automatic || !st_automatic_stands_in(&context->automatic, position, status)) return status;
    st_automatic_fail(&context->automatic, &context->resources.host, position, status);
    return stand_in(context, &plan->request, *checked);
}

#ifdef ST_SMALL /* which has no rules or tables */
enum { HAS_PLANS_FOR_LENGTHS = 0 };
#else
enum { HAS_PLANS_FOR_LENGTHS = 1 };
#endif

/* Not inlined, so that other calls have no second plan on their stack. */
__attribute__((noinline)) static st_status run_with_lengths(st_context *context, const st_plan *plan, int32_t position, uint64_t wanted,
                                                            const st_rank_buffers *checked) {
    st_plan tuned;
    size_t bytes = 0;
    int is_tuned = st_plan_for_lengths(context, position, plan, &tuned);
    if (is_tuned && checked->workspace != NULL)
        is_tuned = scratch_bytes(context, &context->registry.items[position], &tuned, ST_WORKSPACE_ASKED, &bytes) == ST_OK &&
                   bytes <= checked->workspace_size;
    if (is_tuned) return run_or_stand_in(context, &tuned, position, ST_WORKSPACE_ASKED, checked);
    return run_or_stand_in(context, plan, position, wanted, checked);
}

/*
 * Runs a plan that was revised or just made, for the device at `position`; wanted as for scratch_bytes. is_for_lengths: the plan was made
 * for a call with lengths.
 */
static st_status execute(st_context *context, const st_plan *plan, int32_t position, uint64_t wanted, const st_rank_buffers *buffers,
                         int is_for_lengths) {
    st_rank_buffers checked;
    st_stoppable call;
    const st_status status = st_buffers_check(&plan->request, buffers, &checked);
    if (status != ST_OK || checked.row_list_count == 0 || st_request_width(&plan->request) == 0) return status;
    st_stoppable_begin(&call, &context->resources.stops);
    if (HAS_PLANS_FOR_LENGTHS && checked.lengths != NULL && !is_for_lengths)
        return st_stoppable_end(&call, run_with_lengths(context, plan, position, wanted, &checked));
    return st_stoppable_end(&call, run_or_stand_in(context, plan, position, wanted, &checked));
}

st_status st_execute_rank(st_context *context, const st_plan *plan, const st_rank_buffers *buffers) {
    ST_PLAIN_FLOATS;
    st_plan revised;
    int32_t position;
    uint64_t wanted;
    context = st_context_or_default(context);
    const st_status status = st_last_plan_revise(context, plan, &revised, &position, &wanted);
    return status == ST_OK ? execute(context, &revised, position, wanted, buffers, 0) : status;
}

/* A caller's workspace was sized for the plan without lengths, so such a call starts from that plan. */
static int plans_for_lengths(const st_rank_buffers *buffers) {
    if (!HAS_PLANS_FOR_LENGTHS || buffers == NULL || buffers->struct_size != sizeof *buffers) return 0;
    return buffers->lengths != NULL && buffers->workspace == NULL;
}

st_status st_rank(st_context *context, const st_rank_request *request, const st_rank_buffers *buffers) {
    ST_PLAIN_FLOATS;
    st_plan plan;
    int32_t position = 0;
    uint64_t wanted = ST_WORKSPACE_ASKED;
    context = st_context_or_default(context);
    const int is_for_lengths = plans_for_lengths(buffers);
    st_status status = is_for_lengths ? st_request_plan_with_lengths(context, request, &plan, &position, &wanted)
                                      : st_request_plan(context, request, NULL, NULL, &plan, &position, &wanted);
    if (status == ST_OK) status = st_selection_check(plan.request.kind);
    return status == ST_OK ? execute(context, &plan, position, wanted, buffers, is_for_lengths) : status;
}

static st_status rank_contiguous(st_context *context, int32_t kind, st_dtype dtype, const void *input, int64_t rows, int64_t cols,
                                 int64_t k, void *values, int64_t *indices) {
    st_rank_request request;
    st_rank_request_init(&request, kind, rows, cols, k);
    request.dtype = dtype;
    if (values == NULL && indices == NULL && rows > 0 && k > 0)
        return st_fail(ST_E_ARGUMENT, "values and indices are both NULL; give at least one");
    if (values != NULL || indices != NULL)
        request.outputs = (values != NULL ? ST_OUT_VALUES : 0) | (indices != NULL ? ST_OUT_INDICES : 0);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    return st_rank(context, &request, &buffers);
}

st_status st_topk(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols, int64_t k, void *values,
                  int64_t *indices) {
    return rank_contiguous(context, ST_TOPK, dtype, input, rows, cols, k, values, indices);
}

st_status st_midk(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols, int64_t k, void *values,
                  int64_t *indices) {
    return rank_contiguous(context, ST_MIDK, dtype, input, rows, cols, k, values, indices);
}

st_status st_bottomk(st_context *context, st_dtype dtype, const void *input, int64_t rows, int64_t cols, int64_t k, void *values,
                     int64_t *indices) {
    return rank_contiguous(context, ST_BOTTOMK, dtype, input, rows, cols, k, values, indices);
}
