/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* merge_program.c - the merge dispatch uses one thread per candidate, and so a few workgroups per row. */
#include "gpu/select/merge_program.h"

#include "gpu/check/self_check.h"
#include "gpu/device/execution.h"
#include "gpu_plan/composer.h"
#include "rank/order.h"

/* Each of a row's groups looks whether all its parts are in order: so they are not many. */
enum { THREADS = 256, MOST_GROUPS_A_ROW = 128 };

static const st_gpu_kernel kernel = {.name = "merge", .write = st_gpu_put_selection, .files = "merge.wgsl"};

st_gpu_variant st_gpu_merge_variant(st_dtype dtype) {
    return (st_gpu_variant){.kernel = &kernel, .bits = 8 * (uint32_t)st_dtype_size(dtype), .workgroup = THREADS, .parts = 1};
}

/* Binds a place from the last aligned offset before it; *base is its first element there. */
static st_status aim(const st_gpu_merging *merging, const st_backend_place *place, int which, const st_gpu_limits *limits,
                     st_gpu_span *span, uint32_t *base) {
    static const char *const names[ST_MERGE_PLACES] = {"part_values", "part_indices", "values", "indices", "the table of parts"};
    const uint64_t size = (uint64_t)merging->sizes[which], offset = st_gpu_place_offset(place), ahead = offset % limits->offset_alignment;
    if (merging->elements[which] == 0) return ST_OK;
    *span = (st_gpu_span){st_gpu_place_span(place).buffer, offset - ahead, (ahead + (uint64_t)merging->elements[which] * size + 3) / 4 * 4};
    *base = (uint32_t)(ahead / size);
    if (span->bytes > st_gpu_most_bound(limits))
        return st_fail(ST_E_UNSUPPORTED, "%s: %llu bytes are more than this device binds at once; merge fewer rows at a time", names[which],
                       (unsigned long long)span->bytes);
    return st_gpu_place_check(place, size, names[which]);
}

st_status st_gpu_compose_merge(const st_gpu_merging *merging, const st_backend_place places[ST_MERGE_PLACES], const st_gpu_limits *limits,
                               st_gpu_step *step, st_gpu_bindings *bindings) {
    static const int bound[ST_MERGE_PLACES] = {ST_GPU_INPUT, ST_GPU_LISTS, ST_GPU_VALUES, ST_GPU_INDICES, ST_GPU_SCRATCH};
    const st_gpu_merge_request *request = &merging->request;
    uint32_t bases[ST_MERGE_PLACES] = {0};
    *bindings = (st_gpu_bindings){0};
    for (int i = 0; i < ST_MERGE_PLACES; i++) {
        const st_status status = aim(merging, &places[i], i, limits, &bindings->span[bound[i]], &bases[i]);
        if (status != ST_OK) return status;
    }
    const uint64_t needed = ((uint64_t)(merging->candidates > request->k ? merging->candidates : request->k) + THREADS - 1) / THREADS;
    const uint64_t pieces = needed < MOST_GROUPS_A_ROW ? needed : MOST_GROUPS_A_ROW, groups = pieces * (uint64_t)request->rows;
    const uint32_t across = (uint32_t)(groups < limits->groups ? groups : limits->groups);
    *step = (st_gpu_step){.variant = st_gpu_merge_variant(request->dtype),
                          .groups = {across, (uint32_t)((groups + across - 1) / across)},
                          .input.bytes = bindings->span[ST_GPU_INPUT].bytes,
                          .values.bytes = bindings->span[ST_GPU_VALUES].bytes,
                          .indices.bytes = bindings->span[ST_GPU_INDICES].bytes};
    step->numbers = (st_gpu_numbers){
        .rows = (uint32_t)request->rows,
        .groups_x = across,
        .pieces = (uint32_t)pieces,
        .all_pieces = (uint32_t)request->parts,
        .cols = (uint32_t)merging->candidates,
        .k = (uint32_t)request->k,
        .row_stride = (int32_t)request->row_stride,
        .input_base = bases[ST_MERGE_PART_VALUES],
        .lengths_base = bases[ST_MERGE_PART_INDICES],
        .values_base = bases[ST_MERGE_VALUES],
        .indices_base = bases[ST_MERGE_INDICES],
        .extra = {(uint32_t)request->values_block, (uint32_t)request->indices_block, (uint32_t)merging->sizes[ST_MERGE_PART_INDICES] / 4}};
    const st_order order = st_order_of(request->dtype, request->kind == ST_TOPK, request->nan_rule);
    st_gpu_tell_order(&order, &step->numbers);
    return ST_OK;
}

/* The execution of a merge. */
struct merge {
    st_gpu_execution execution;
    st_gpu_step step;
    st_gpu_bindings bindings;
};

static st_status record(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands) {
    struct merge *merge = (struct merge *)(void *)execution;
    st_gpu_program program;
    (void)opened;
    program.count = 1;
    program.scratch_bytes = 0;
    program.steps[0] = merge->step;
    merge->bindings.span[ST_GPU_STATE] = (st_gpu_span){execution->state->handle, 0, ST_GPU_STATE_WORDS * 4};
    execution->avoided = ST_GPU_FLAG_LOOPS; /* there is no other way to try */
    return st_gpu_execution_add(self, execution, &program, &merge->bindings, commands);
}

st_status st_gpu_merge_on(void *argument, const st_gpu_merging *merging, const st_backend_place places[ST_MERGE_PLACES]) {
    st_gpu_self *self = argument;
    const st_backend_place *const held[ST_MERGE_PLACES] = {&places[0], &places[1], &places[2], &places[3], &places[4]};
    st_gpu_opened opened;
    st_gpu_execution *execution;
    st_gpu_step step;
    st_gpu_bindings bindings;
    void *fence;
    st_status status = st_gpu_open(self, &opened);
    if (status == ST_OK) status = st_gpu_compose_merge(merging, places, &opened.limits, &step, &bindings);
    if (status == ST_OK) status = st_gpu_execution_make(self, sizeof(struct merge), held, ST_MERGE_PLACES, &execution);
    if (status != ST_OK) return status;
    struct merge *merge = (struct merge *)(void *)execution;
    merge->step = step;
    merge->bindings = bindings;
    execution->record = record;
    if ((status = st_gpu_execution_begin(self, &opened, execution, NULL, &fence)) != ST_OK) return status;
    for (int32_t done = 0; status == ST_OK && !done;) status = st_gpu_execution_wait(self, fence, UINT64_MAX, &done);
    st_gpu_execution_release(self, fence);
    return status;
}
