/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_interop.c - lets a context use the caller's CUDA or HIP pointers and streams. */
#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/output_strides.h"
#include "base/struct_size.h"
#include "device/caps.h"
#include "engine/gpu_quantiles.h"
#include "engine/memories.h"
#include "engine/planning.h"
#include "engine/quantiles.h"
#include "engine/resident_tuning.h"
#include "engine/slow_rules.h"
#include "rank/request.h"
#include "simt/interop.h"
#include "spiraltorch/gpu.h"

struct st_gpu_prepared {
    st_context *context;
    int32_t position;
    st_plan plan; /* of quantiles, only its request */
    uint64_t scratch_bytes;
    _Atomic uint64_t tuned_scratch_bytes; /* what st_gpu_allow_tuning answers; 0 until it is called */
    st_simt_prepared *handle;             /* NULL if there are no quantiles to compute */
    int64_t result_size;                  /* of a quantile, in bytes; 0 for a plan */
    int64_t result_count;                 /* elements from the first quantile to the last */
};

#ifdef ST_SIMT

static const st_backend *backend_at(const st_context *context, int32_t position) { return &context->registry.items[position].backend; }

/* Whether the device at a position is one of CUDA's or HIP's that is here, so that its handles are known. */
static int is_simt(const st_context *context, int32_t position) {
    return st_gpu_is_simt(context->registry.items[position].info.caps.backend) && backend_at(context, position)->memory != NULL;
}

static st_status check_simt(const st_context *context, int32_t position) {
    if (is_simt(context, position)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "device %s is not an available CUDA or HIP device; use one whose id begins with cuda or hip",
                   context->registry.items[position].info.id);
}

/* Finds the CUDA or HIP device that owns a pointer, and stores its index in the registry in *position. */
static st_status find_owner(const st_context *context, const void *pointer, int32_t *position) {
    const st_status status = st_gpus_discover(context);
    if (status != ST_OK) return status;
    for (*position = 0; *position < context->registry.count; (*position)++)
        if (is_simt(context, *position) && st_simt_owns(backend_at(context, *position), pointer)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "pointer does not belong to a CUDA or HIP device of this context");
}

static st_status wrap(st_context *context, const char *device, void *pointer, uint64_t bytes, int is_trusted, st_memory **memory) {
    int32_t position;
    void *handle = NULL;
    if (memory == NULL) return st_fail(ST_E_ARGUMENT, "memory is NULL; give the address of a pointer");
    *memory = NULL;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (pointer == NULL) return st_fail(ST_E_ARGUMENT, "pointer is NULL");
    if (bytes == 0) return st_fail(ST_E_ARGUMENT, "bytes is 0; it must be at least 1");
    if (device == NULL && is_trusted) return st_fail(ST_E_ARGUMENT, "device is NULL; give its id, or let st_gpu_wrap find it");
    st_status status = device == NULL ? find_owner(context, pointer, &position) : st_device_find_for_memory(context, device, &position);
    if (status == ST_OK) status = check_simt(context, position);
    if (status != ST_OK) return status;
    const st_backend *backend = backend_at(context, position);
    if ((status = st_simt_wrap(backend, pointer, bytes, is_trusted, &handle)) != ST_OK) return status;
    return st_memory_open(context, position, handle, bytes, memory);
}

uint64_t st_gpu_address(const st_memory *memory) {
    if (memory == NULL || !is_simt(memory->context, memory->position)) return 0;
    return st_simt_address(backend_at(memory->context, memory->position), memory->handle);
}

st_status st_gpu_get_state(const st_context *context, const char *device, int32_t *has_passed, double *compile_seconds) {
    ST_PLAIN_FLOATS;
    int32_t position;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (device == NULL) return st_fail(ST_E_ARGUMENT, "device is NULL; give the id of a CUDA or HIP device");
    if (has_passed == NULL) return st_fail(ST_E_ARGUMENT, "has_passed is NULL");
    if (compile_seconds == NULL) return st_fail(ST_E_ARGUMENT, "compile_seconds is NULL");
    st_status status = st_device_find_for_memory(context, device, &position);
    if (status == ST_OK) status = check_simt(context, position);
    if (status != ST_OK) return status;
    const st_device_info *info = &context->registry.items[position].info;
    const int32_t verdict = st_verdict_of(&context->automatic.verdicts, st_verdict_key(info->backend, info->name), info->driver);
    *has_passed = st_verdict_approves(verdict);
    *compile_seconds = 1e-9 * (double)st_simt_compile_ns(backend_at(context, position));
    return ST_OK;
}

st_status st_gpu_get_compiler(const st_context *context, const char *device, char text[ST_GPU_COMPILER_BYTES]) {
    ST_PLAIN_FLOATS;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (device == NULL) return st_fail(ST_E_ARGUMENT, "device is NULL; give the id of a CUDA or HIP device");
    if (text == NULL) return st_fail(ST_E_ARGUMENT, "text is NULL");

    int32_t position;
    st_status status = st_device_find_for_memory(context, device, &position);
    if (status == ST_OK) status = check_simt(context, position);
    return status == ST_OK ? st_simt_describe_compiler(backend_at(context, position), text) : status;
}

static st_status check_results(st_gpu_prepared **prepared, const uint64_t *scratch_bytes) {
    if (prepared == NULL) return st_fail(ST_E_ARGUMENT, "prepared is NULL; give the address of a pointer");
    *prepared = NULL;
    return scratch_bytes == NULL ? st_fail(ST_E_ARGUMENT, "scratch_bytes is NULL") : ST_OK;
}

/* Moves `made` to the heap, or closes its handle. */
static st_status hand_over(const st_gpu_prepared *made, st_gpu_prepared **prepared, uint64_t *scratch_bytes) {
    *prepared = st_allocate(&made->context->resources.host, sizeof *made);
    if (*prepared == NULL) {
        st_simt_prepared_close(made->handle);
        return st_fail(ST_E_MEMORY, "no memory for a prepared plan");
    }
    **prepared = *made;
    st_context_hold(made->context);
    *scratch_bytes = made->scratch_bytes;
    return ST_OK;
}

/* The plan may come from st_plan_for, which never warns. */
static void warn_if_slow(const st_context *context, int32_t position, const st_plan *plan) {
    st_slow_rule_warn(context, &(st_target){.request = plan->request, .position = position, .caps = plan->caps}, plan);
}

st_status st_gpu_prepare(st_context *context, const st_plan *plan, st_gpu_prepared **prepared, uint64_t *scratch_bytes) {
    ST_PLAIN_FLOATS;
    st_plan revised;
    st_gpu_prepared made = {.context = context};
    st_status status = check_results(prepared, scratch_bytes);
    if (status == ST_OK) status = st_plan_revise(context, plan, &revised, &made.position);
    if (status == ST_OK) status = check_simt(context, made.position);
    if (status != ST_OK) return status;
    if (revised.request.nan_rule == ST_NAN_ERROR)
        return st_fail(ST_E_UNSUPPORTED, "nan_rule is error, but a prepared plan is asynchronous: use another rule, or st_gpu_rank_on");
    made.plan = revised;
    warn_if_slow(context, made.position, &revised);
    status = st_simt_prepare(backend_at(context, made.position), &revised, &made.handle, &made.scratch_bytes);
    return status == ST_OK ? hand_over(&made, prepared, scratch_bytes) : status;
}

static st_status check_quantiles(st_context *context, const st_quantile_request *request, const double *q, int32_t *position) {
    static const double aligned = 0; /* stands for the input and the results, which are checked at each run */
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    st_status status = st_quantiles_check(context, request, &aligned, q, &aligned);
    if (status != ST_OK) return status;
    if (request->device == NULL) return st_fail(ST_E_ARGUMENT, "device is NULL; give the id of a CUDA or HIP device");
    if (request->nan == ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_UNSUPPORTED, "nan is ST_QUANTILE_NAN_REFUSED, but prepared quantiles are asynchronous: propagate or omit NaN");
    status = st_device_find_for_memory(context, request->device, position);
    return status == ST_OK ? check_simt(context, *position) : status;
}

/* Prepares all quantiles at once or, if it may not sort, in groups that share their passes. After an error, `made` has no handle. */
static st_status prepare_groups(const st_quantile_request *request, const double *q, bool may_sort, st_gpu_prepared *made) {
    st_status status = ST_OK;
    for (int64_t first = 0; first < request->count && status == ST_OK;) {
        st_gpu_quantiles group = {.request = *request, .q = q + first, .first = first};
        group.request.count -= first;
        status = st_gpu_plan_quantiles(made->context, may_sort, &group);
        if (status == ST_OK)
            status = st_simt_add_quantiles(backend_at(made->context, made->position), &group, &made->handle, &made->scratch_bytes);
        first += group.request.count;
    }
    if (status != ST_OK) {
        st_simt_prepared_close(made->handle);
        made->handle = NULL;
    }
    return status;
}

st_status st_gpu_prepare_quantiles(st_context *context, const st_quantile_request *request, const double *q, st_gpu_prepared **prepared,
                                   uint64_t *scratch_bytes) {
    ST_PLAIN_FLOATS;
    st_gpu_prepared made = {.context = context};
    st_status status = check_results(prepared, scratch_bytes);
    if (status == ST_OK) status = check_quantiles(context, request, q, &made.position);
    if (status != ST_OK) return status;
    if (request->rows == 0 || request->count == 0) return hand_over(&made, prepared, scratch_bytes);
    made.plan.request = st_gpu_quantile_selection(request, 0, 1);
    made.result_size = st_dtype_size(st_quantile_dtype(request->dtype, request->method));
    made.result_count = (request->rows - 1) * request->value_row_stride + (request->count - 1) * request->value_stride + 1;
    status = prepare_groups(request, q, true, &made);
    if (status == ST_E_UNSUPPORTED) status = prepare_groups(request, q, false, &made); /* a sort's scratch is limited */
    return status == ST_OK ? hand_over(&made, prepared, scratch_bytes) : status;
}

static st_status run_quantiles(const st_gpu_prepared *prepared, const st_memory_buffers *buffers, const st_backend_place *scratch,
                               void *stream) {
    const int64_t size = st_dtype_size(prepared->plan.request.dtype), result_bytes = prepared->result_count * prepared->result_size;
    st_backend_buffers checked = {0};
    st_memory_buffers given;
    int64_t low, high;
    st_status status = ST_READ_STRUCT(st_memory_buffers, &given, buffers, "buffers");
    if (status != ST_OK) return status;
    if (given.indices.memory != NULL || given.lengths.memory != NULL || given.row_list.memory != NULL || given.values_stride != 0)
        return st_fail(ST_E_ARGUMENT, "buffers: quantiles take only input and values; the strides of values are in the request");
    st_request_extent(&prepared->plan.request, &low, &high); /* which was checked */
    status = st_memory_place_check(prepared->context, prepared->position, "input", &given.input, low, high, size, &checked.input);
    if (status == ST_OK)
        status = st_memory_place_check(prepared->context, prepared->position, "values", &given.values, 0, result_bytes,
                                       prepared->result_size, &checked.values);
    return status == ST_OK ? st_simt_launch_quantiles(prepared->handle, &checked, scratch, stream) : status;
}

uint64_t st_gpu_allow_tuning(st_gpu_prepared *prepared) {
    uint64_t unset = 0;
    if (prepared == NULL) return 0;
    if (prepared->context->resident == NULL) return prepared->scratch_bytes;
    if (prepared->tuned_scratch_bytes == 0) atomic_compare_exchange_strong(&prepared->tuned_scratch_bytes, &unset, prepared->scratch_bytes);
    return prepared->tuned_scratch_bytes;
}

static st_status prepare_alternative(const st_backend *backend, const st_plan *plan, void **handle, uint64_t *scratch_bytes) {
    st_simt_prepared *made = NULL;
    const st_status status = st_simt_prepare(backend, plan, &made, scratch_bytes);
    *handle = made;
    return status;
}

static void close_alternative(void *handle) { st_simt_prepared_close(handle); }

typedef struct prepared_call {
    st_resident_call call;
    st_simt_prepared *handle;
    const st_backend_buffers *buffers;
    st_backend_place scratch;
} prepared_call;

static st_status launch_prepared(const st_resident_call *call, const st_resident_launch *launch) {
    const prepared_call *whole = (const prepared_call *)call;
    const st_backend_place scratch = launch->scratch != NULL ? (st_backend_place){launch->scratch, 0} : whole->scratch;
    st_simt_prepared *handle = launch->handle != NULL ? launch->handle : whole->handle;
    return st_simt_launch_prepared(handle, whole->buffers, &scratch, launch->timer, call->stream);
}

static st_status run_tuned(st_gpu_prepared *prepared, const st_backend_buffers *buffers, const st_memory_place *scratch, void *stream) {
    static const st_preparer preparer = {prepare_alternative, close_alternative, st_simt_is_capturing};
    prepared_call whole = {{&prepared->plan, prepared->position, buffers->lengths.memory != NULL, &preparer, stream,
                            scratch->memory->bytes - scratch->offset, .launch = launch_prepared},
                           prepared->handle,
                           buffers,
                           {scratch->memory->handle, scratch->offset}};
    if (whole.call.scratch_bytes > prepared->tuned_scratch_bytes) whole.call.scratch_bytes = prepared->tuned_scratch_bytes;
    const st_status status = st_resident_run(prepared->context, &whole.call);
    if (whole.call.wanted_scratch_bytes > prepared->tuned_scratch_bytes) prepared->tuned_scratch_bytes = whole.call.wanted_scratch_bytes;
    return status;
}

st_status st_gpu_run_prepared(const st_gpu_prepared *prepared, const st_memory_buffers *buffers, const st_memory_place *scratch,
                              void *stream) {
    ST_PLAIN_FLOATS;
    st_backend_buffers checked;
    if (prepared == NULL) return st_fail(ST_E_ARGUMENT, "prepared is NULL");
    if (prepared->handle == NULL) return ST_OK;
    if (scratch == NULL || scratch->memory == NULL)
        return st_fail(ST_E_ARGUMENT, "scratch is NULL; this plan needs %llu bytes", (unsigned long long)prepared->scratch_bytes);
    const st_memory *room = scratch->memory;
    if (room->context != prepared->context || room->position != prepared->position)
        return st_fail(ST_E_ARGUMENT, "scratch is memory of another device or context");
    if (scratch->offset > room->bytes || room->bytes - scratch->offset < prepared->scratch_bytes)
        return st_fail(ST_E_ARGUMENT, "scratch has %llu bytes from its offset on; this plan needs %llu",
                       (unsigned long long)(scratch->offset > room->bytes ? 0 : room->bytes - scratch->offset),
                       (unsigned long long)prepared->scratch_bytes);
    const st_backend_place place = {room->handle, scratch->offset};
    if (prepared->result_size > 0) return run_quantiles(prepared, buffers, &place, stream);
    const st_status status = st_memory_buffers_check(prepared->context, prepared->position, &prepared->plan.request, buffers, &checked);
    if (status != ST_OK || checked.output_rows == 0 || checked.input.memory == NULL) return status;
    if (checked.row_list.memory != NULL) return st_fail(ST_E_UNSUPPORTED, "row_list: a prepared plan serves all rows; use st_gpu_rank_on");
    if (prepared->tuned_scratch_bytes > 0 && prepared->context->resident != NULL)
        return run_tuned((st_gpu_prepared *)(uintptr_t)prepared, &checked, scratch, stream);
    return st_simt_launch_prepared(prepared->handle, &checked, &place, NULL, stream);
}

void st_gpu_prepared_destroy(st_gpu_prepared *prepared) {
    if (prepared == NULL) return;
    st_context *context = prepared->context;
    st_simt_prepared_close(prepared->handle);
    st_release(&context->resources.host, prepared, sizeof *prepared);
    st_context_drop(context);
}

st_status st_gpu_rank_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, void *stream) {
    ST_PLAIN_FLOATS;
    st_plan revised;
    int32_t position;
    st_status status = st_plan_revise(context, plan, &revised, &position);
    if (status == ST_OK) status = check_simt(context, position);
    if (status != ST_OK) return status;

    warn_if_slow(context, position, &revised);
    status = st_simt_finish_stream(backend_at(context, position), stream);
    return status == ST_OK ? st_execute_rank_on(context, plan, buffers, NULL) : status;
}

/* Checks one side of a copy, whose number of elements is known. */
static st_status check_side(const char *name, const st_memory *first, const st_memory_place *place, const int64_t *strides,
                            const st_simt_copying *copying, int64_t size, st_backend_place *checked) {
    int64_t low = 0, high = strides == NULL ? copying->elements * size : size;
    for (int32_t i = 0; i < copying->axes && strides != NULL; i++) {
        int64_t reach, *end = strides[i] < 0 ? &low : &high;
        if (!st_multiply_i64((copying->shape[i] - 1) * size, strides[i], &reach) || !st_add_i64(*end, reach, end) || low == INT64_MIN)
            return st_fail(ST_E_ARGUMENT, "%s_strides reach outside the address space", name);
    }
    return st_memory_place_check(first->context, first->position, name, place, low, high, size, checked);
}

/* `copying` has the axes, the shape and what concerns an element. */
static st_status copy(st_simt_copying copying, const st_memory_place *source, const int64_t *source_strides, const st_memory_place *target,
                      const int64_t *target_strides, void *stream) {
    enum { MAX_AXES = 8, MAX_ELEMENT_BITS = 39 }; /* the kernel's parameters have room for so many; a grid has so many threads */
    const int32_t axes = copying.axes;
    const int64_t *shape = copying.shape, target_size = copying.narrows_lengths ? 4 : copying.size;
    copying.scatters = target_strides != NULL;
    copying.elements = 1;
    if (axes < 0 || axes > MAX_AXES) return st_fail(ST_E_ARGUMENT, "axes is %d; it must be 0 to %d", axes, MAX_AXES);
    if (shape == NULL && axes > 0) return st_fail(ST_E_ARGUMENT, "shape is NULL");
    if (source_strides != NULL && target_strides != NULL)
        return st_fail(ST_E_ARGUMENT, "source_strides and target_strides are both given; one side must be packed, and have NULL");
    for (int32_t i = 0; i < axes; i++)
        if (shape[i] < 0 || !st_multiply_i64(copying.elements, shape[i], &copying.elements) ||
            (copying.elements - 1) >> MAX_ELEMENT_BITS > 0)
            return st_fail(ST_E_ARGUMENT, "shape has a negative length, or over 2^%d elements", MAX_ELEMENT_BITS);
    if (copying.elements == 0) return ST_OK;
    for (int32_t i = 0; i < axes && target_strides != NULL; i++)
        if (ST_CHECK_OUTPUT_STRIDES(NULL, {"one of target_strides", target_strides[i], shape[i], 0}) != ST_OK) return ST_E_ARGUMENT;
    if (source == NULL || source->memory == NULL) return st_fail(ST_E_ARGUMENT, "source is NULL");
    if (target == NULL || target->memory == source->memory) return st_fail(ST_E_ARGUMENT, "target needs a memory object of its own");
    const st_memory *first = source->memory;
    st_status status = check_simt(first->context, first->position);
    if (status == ST_OK) status = check_side("source", first, source, source_strides, &copying, copying.size, &copying.source);
    if (status == ST_OK) status = check_side("target", first, target, target_strides, &copying, target_size, &copying.target);
    copying.strides = copying.scatters ? target_strides : source_strides;
    if (copying.strides == NULL) { /* both are packed */
        static const int64_t unit = 1;
        copying.axes = 1;
        copying.shape = &copying.elements;
        copying.strides = &unit;
    }
    return status == ST_OK ? st_simt_copy(backend_at(first->context, first->position), &copying, stream) : status;
}

st_status st_gpu_copy(st_dtype dtype, int32_t axes, const int64_t *shape, const st_memory_place *source, const int64_t *source_strides,
                      const st_memory_place *target, const int64_t *target_strides, void *stream) {
    ST_PLAIN_FLOATS;
    if (dtype < ST_F32 || dtype > ST_U64) return st_fail(ST_E_ARGUMENT, "dtype is %d; give one of ST_F32 to ST_U64", dtype);
    const st_simt_copying copying = {.axes = axes, .size = st_dtype_size(dtype), .shape = shape};
    return copy(copying, source, source_strides, target, target_strides, stream);
}

st_status st_gpu_copy_lengths(int32_t axes, const int64_t *shape, const st_memory_place *source, const int64_t *source_strides,
                              uint32_t max_length, const st_memory_place *target, void *stream) {
    ST_PLAIN_FLOATS;
    const st_simt_copying copying = {.axes = axes, .size = 8, .shape = shape, .narrows_lengths = 1, .max_length = max_length};
    return copy(copying, source, source_strides, target, NULL, stream);
}

st_status st_gpu_record_fence(st_context *context, const char *device, void *stream, st_fence **fence) {
    ST_PLAIN_FLOATS;
    int32_t position;
    st_fence *made;
    if (fence == NULL) return st_fail(ST_E_ARGUMENT, "fence is NULL; give the address of a pointer");
    *fence = NULL;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    st_status status = st_device_find_for_memory(context, device, &position);
    if (status == ST_OK) status = check_simt(context, position);
    if (status == ST_OK) status = st_fence_open(context, position, &made);
    if (status != ST_OK) return status;
    made->calls = &st_simt_event_calls;
    return st_fence_hand_over(made, st_simt_record(backend_at(context, position), stream, &made->handle), fence);
}

st_status st_gpu_await_fence(const st_fence *fence, void *stream) {
    ST_PLAIN_FLOATS;
    if (fence == NULL || fence->calls != &st_simt_event_calls) return st_fail(ST_E_ARGUMENT, "fence is not one of st_gpu_record_fence");
    return st_simt_await(backend_at(fence->context, fence->position), fence->handle, stream);
}

#else

static st_status no_simt(void) {
    return st_fail(ST_E_UNSUPPORTED, "this build has no cuda or hip backend: they need Linux and dynamic linking");
}

static st_status wrap(st_context *context, const char *device, void *pointer, uint64_t bytes, int is_trusted, st_memory **memory) {
    (void)context, (void)device, (void)pointer, (void)bytes, (void)is_trusted;
    if (memory != NULL) *memory = NULL;
    return no_simt();
}

uint64_t st_gpu_address(const st_memory *memory) {
    (void)memory;
    return 0;
}

st_status st_gpu_get_state(const st_context *context, const char *device, int32_t *has_passed, double *compile_seconds) {
    ST_PLAIN_FLOATS;
    (void)context, (void)device, (void)has_passed, (void)compile_seconds;
    return no_simt();
}

st_status st_gpu_get_compiler(const st_context *context, const char *device, char text[ST_GPU_COMPILER_BYTES]) {
    ST_PLAIN_FLOATS;
    (void)context, (void)device, (void)text;
    return no_simt();
}

st_status st_gpu_prepare(st_context *context, const st_plan *plan, st_gpu_prepared **prepared, uint64_t *scratch_bytes) {
    ST_PLAIN_FLOATS;
    (void)context, (void)plan, (void)scratch_bytes;
    if (prepared != NULL) *prepared = NULL;
    return no_simt();
}

st_status st_gpu_prepare_quantiles(st_context *context, const st_quantile_request *request, const double *q, st_gpu_prepared **prepared,
                                   uint64_t *scratch_bytes) {
    (void)request, (void)q;
    return st_gpu_prepare(context, NULL, prepared, scratch_bytes);
}

st_status st_gpu_run_prepared(const st_gpu_prepared *prepared, const st_memory_buffers *buffers, const st_memory_place *scratch,
                              void *stream) {
    ST_PLAIN_FLOATS;
    (void)prepared, (void)buffers, (void)scratch, (void)stream;
    return no_simt();
}

uint64_t st_gpu_allow_tuning(st_gpu_prepared *prepared) {
    (void)prepared;
    return 0;
}

void st_gpu_prepared_destroy(st_gpu_prepared *prepared) { (void)prepared; }

st_status st_gpu_rank_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, void *stream) {
    ST_PLAIN_FLOATS;
    (void)context, (void)plan, (void)buffers, (void)stream;
    return no_simt();
}

st_status st_gpu_copy(st_dtype dtype, int32_t axes, const int64_t *shape, const st_memory_place *source, const int64_t *source_strides,
                      const st_memory_place *target, const int64_t *target_strides, void *stream) {
    ST_PLAIN_FLOATS;
    (void)dtype, (void)axes, (void)shape, (void)source, (void)source_strides, (void)target, (void)target_strides, (void)stream;
    return no_simt();
}

st_status st_gpu_copy_lengths(int32_t axes, const int64_t *shape, const st_memory_place *source, const int64_t *source_strides,
                              uint32_t max_length, const st_memory_place *target, void *stream) {
    ST_PLAIN_FLOATS;
    (void)axes, (void)shape, (void)source, (void)source_strides, (void)max_length, (void)target, (void)stream;
    return no_simt();
}

st_status st_gpu_record_fence(st_context *context, const char *device, void *stream, st_fence **fence) {
    ST_PLAIN_FLOATS;
    (void)context, (void)device, (void)stream;
    if (fence != NULL) *fence = NULL;
    return no_simt();
}

st_status st_gpu_await_fence(const st_fence *fence, void *stream) {
    ST_PLAIN_FLOATS;
    (void)fence, (void)stream;
    return no_simt();
}

#endif

st_status st_gpu_wrap(st_context *context, const char *device, void *pointer, uint64_t bytes, st_memory **memory) {
    ST_PLAIN_FLOATS;
    return wrap(context, device, pointer, bytes, 0, memory);
}

st_status st_gpu_wrap_unchecked(st_context *context, const char *device, void *pointer, uint64_t bytes, st_memory **memory) {
    ST_PLAIN_FLOATS;
    return wrap(context, device, pointer, bytes, 1, memory);
}
