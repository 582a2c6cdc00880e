/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* accel_job.c - binds arrays to slots, resolves overlaps, splits large jobs, and encodes dispatches. */
#include "primitives/gpu/accel_job.h"

#include <stdlib.h>
#include <string.h>

#include "primitives/cursor.h"

enum { ELEMENT_THREADS = 256, WINDOW_ARGUMENT = 7 /* args[1].w of indices.wgsl */ };

st_accel_array st_accel_contiguous(st_accel_buffer *buffer, st_dtype dtype, int32_t axes, const int64_t *shape) {
    st_accel_array array = {.buffer = buffer, .dtype = dtype, .axes = axes};
    int64_t stride = 1;
    for (int32_t axis = axes - 1; axis >= 0; stride *= shape[axis--]) {
        array.shape[axis] = shape[axis];
        array.strides[axis] = stride;
    }
    return array;
}

/* ---- binding ---- */

/* A number, converted by way of a dtype, as the two words that a kernel unpacks. */
static uint64_t bits_of_number(const st_accel_job *job, st_dtype dtype, const void *number, st_dtype through) {
    const st_dtype type = job->variant.type;
    const st_isa isa = job->device->isa;
    st_accel_converter *convert = job->device->convert;
    union {
        uint64_t wide;
        uint32_t real;
        uint8_t byte;
        double complex_parts[2];
    } rounded, result;
    if (through != 0) convert(isa, 1, dtype, number, through, &rounded);
    convert(isa, 1, through != 0 ? through : dtype, through != 0 ? &rounded : number, type, &result);
    return type == ST_F32 ? result.real : type == ST_U8 ? result.byte : result.wide;
}

/* A float32 product must not need the converter: see st_accel_open_unconverted. */
void st_job_set_scale(st_accel_job *job, double scale) {
    const union {
        float value;
        uint32_t bits;
    } narrow = {(float)scale};
    job->scale = job->variant.type == ST_F32 ? narrow.bits : bits_of_number(job, ST_F64, &scale, 0);
}

static void refuse_dtype(st_accel_job *job, st_dtype dtype) {
    job->status = st_fail(ST_E_UNSUPPORTED, "GPUs do not compute in %s", st_tensor_dtype_name(dtype));
}

void st_job_begin(st_accel_job *job, st_accelerator *device, int kernel, int32_t kind, st_dtype type, st_accel_planner *planner) {
    const int is_known = type == ST_F32 || type == ST_I64 || type == ST_U8;
    memset(job, 0, sizeof *job);
    job->device = device;
    job->planner = planner;
    job->variant.kernel = (uint8_t)kernel;
    job->variant.kind = (uint8_t)kind;
    job->variant.type = (uint8_t)(is_known ? type : ST_F32);
    job->variant.op = ST_MAP_COPY;
    job->variant.derivative = ST_FORWARD;
    job->scale = type == ST_F32 ? 0x3f800000 : 1;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) job->shape[axis] = 1;
    if (!is_known) refuse_dtype(job, type);
}

static void bind_array(st_accel_job *job, int slot, const st_accel_array *array, int role, st_dtype dtype) {
    if (st_accel_size(dtype) == 0) refuse_dtype(job, dtype);
    job->variant.slots[slot].role = (uint8_t)role;
    job->variant.slots[slot].dtype = (uint8_t)dtype;
    job->slots[slot] = (st_accel_slot){.buffer = array->buffer, .offset = array->offset};
    for (int32_t own = 0, axis = ST_TENSOR_AXES - array->axes; own < array->axes; own++, axis++) {
        if (array->shape[own] == 1) continue;
        job->shape[axis] = array->shape[own];
        job->slots[slot].strides[axis] = array->strides[own];
    }
}

/* The number of elements from the lowest that a slot addresses to the highest. */
static int64_t span_of(const st_accel_job *job, int slot) {
    const st_accel_slot *array = &job->slots[slot];
    int64_t span = 1 + array->reach[1] - array->reach[0];
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) span += (job->shape[axis] - 1) * llabs(array->strides[axis]);
    return span;
}

void st_job_read(st_accel_job *job, int slot, const st_accel_array *array, st_dtype through) {
    if (array == NULL) return;
    if (array->buffer == NULL && array->axes == 0) {
        const void *number = array->dtype == ST_F64 ? (const void *)&array->real : &array->offset;
        if (array->dtype != ST_F64 && array->dtype != ST_I64) refuse_dtype(job, array->dtype);
        job->variant.slots[slot].role = ST_ROLE_NUMBER;
        job->slots[slot].offset = (int64_t)bits_of_number(job, array->dtype == ST_F64 ? ST_F64 : ST_I64, number, through);
        return;
    }
    bind_array(job, slot, array, array->buffer != NULL ? ST_ROLE_INPUT : ST_ROLE_RAMP, st_accel_stored_as(array->dtype));
    if (array->buffer == NULL && span_of(job, slot) > job->device->max_positions)
        job->status = st_fail(ST_E_UNSUPPORTED, "GPU kernels take ramps of fewer than 2^31 elements");
    if (through == 0 || through == array->dtype || through == job->variant.type) return;
    if (st_accel_size(through) == 0) refuse_dtype(job, through);
    job->variant.slots[slot].through = (uint8_t)through;
}

void st_job_write(st_accel_job *job, int slot, const st_accel_array *array) {
    if (array != NULL) bind_array(job, slot, array, ST_ROLE_OUTPUT, array->dtype);
}

void st_job_pack(st_accel_job *job, int slot, uint32_t axes) {
    int64_t stride = 1;
    job->slots[slot].offset = 0;
    for (int axis = ST_TENSOR_AXES - 1; axis >= 0; axis--) {
        const int counts = (axes >> axis & 1) && job->shape[axis] != 1;
        job->slots[slot].strides[axis] = counts ? stride : 0;
        if (counts) stride *= job->shape[axis];
    }
}

void st_job_read_position(st_accel_job *job, int slot, uint32_t axes) {
    job->variant.slots[slot].role = ST_ROLE_RAMP;
    job->variant.slots[slot].dtype = ST_I64;
    st_job_pack(job, slot, axes);
}

uint32_t st_job_axes_missing_in(const st_accel_job *job, const st_accel_array *out) {
    uint32_t axes = 0;
    for (int axis = 0, own = out->axes - ST_TENSOR_AXES; axis < ST_TENSOR_AXES; axis++, own++)
        if (job->shape[axis] != 1 && (own < 0 || out->shape[own] == 1)) axes |= 1u << axis;
    return axes;
}

int64_t st_job_count(const st_accel_job *job, uint32_t axes) {
    int64_t count = 1;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++)
        if (axes >> axis & 1) count *= job->shape[axis];
    return count;
}

int64_t st_job_least_stride(const st_accel_job *job, int slot, uint32_t axes) {
    int64_t least = INT64_MAX;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++)
        if ((axes >> axis & 1) && job->shape[axis] > 1 && job->slots[slot].strides[axis] != 0)
            least = st_least(least, llabs(job->slots[slot].strides[axis]));
    return least;
}

/* ---- extents ---- */

typedef struct extent {
    int64_t first, count; /* in elements */
} extent;

static int64_t element_size(const st_accel_job *job, int slot) {
    const int64_t size = st_accel_size(job->variant.slots[slot].dtype);
    return size > 0 ? size : 4; /* a job with such a dtype has failed already */
}

/* The part of its buffer that a slot addresses. For an empty array, that is the buffer's first element, since a binding needs one. */
static extent extent_of(const st_accel_job *job, int slot) {
    const st_accel_slot *array = &job->slots[slot];
    int64_t low = array->offset + array->reach[0], high = array->offset + array->reach[1];
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) {
        const int64_t length = (job->shape[axis] - 1) * array->strides[axis];
        if (job->shape[axis] == 0 && job->variant.slots[slot].role == ST_ROLE_INPUT && array->strides[axis] != 0) return (extent){0, 1};
        *(length < 0 ? &low : &high) += length;
    }
    /* An array whose indexed axis is empty has no element at its offset. */
    const int64_t capacity = (int64_t)array->buffer->bytes / element_size(job, slot);
    return low < 0 || high >= capacity ? (extent){0, 1} : (extent){low, high - low + 1};
}

/* The most elements of a slot that fit in a binding, wherever they begin. */
static int64_t most_bound(const st_accel_job *job, int slot) {
    return (int64_t)(job->device->binding_bytes - ST_BINDING_ALIGNMENT) / element_size(job, slot);
}

static int has_binding(const st_accel_job *job, int slot) { return job->variant.slots[slot].role >= ST_ROLE_OUTPUT; }

/* ---- dispatching ---- */

/* Lists a group's axes of sizes other than 1, from the fastest to the slowest. Broadcast axes of the lead are slowest. */
static int order_axes(const st_accel_job *job, st_accel_group group, int order[ST_TENSOR_AXES]) {
    uint64_t keys[ST_TENSOR_AXES];
    int count = 0;
    for (int axis = ST_TENSOR_AXES - 1; axis >= 0; axis--) {
        if (!(group.axes >> axis & 1) || job->shape[axis] <= 1) continue;
        const uint64_t key = group.lead < 0 ? 0 : (uint64_t)llabs(job->slots[group.lead].strides[axis]) - 1;
        int place = count++;
        for (; place > 0 && keys[place - 1] > key; place--) {
            keys[place] = keys[place - 1];
            order[place] = order[place - 1];
        }
        keys[place] = key;
        order[place] = axis;
    }
    return count;
}

/* Fills in the strides of group number `index`, and returns how many of its axes remain after merging. */
static int encode_group(const st_accel_job *job, st_accel_group group, int index, st_accel_parameters *parameters) {
    uint32_t *current = parameters->slowest[index];
    uint32_t end = index > 0 ? parameters->ends[index - 1] : 0;
    int order[ST_TENSOR_AXES], merged = 0;
    const int count = order_axes(job, group, order);
    for (int i = 0; i < count; i++) {
        const int axis = order[i];
        int continues = i > 0;
        for (int slot = 0; slot < ST_SLOTS; slot++)
            continues &= (uint32_t)job->slots[slot].strides[axis] == current[slot] * current[ST_SLOTS];
        if (continues) {
            current[ST_SLOTS] *= (uint32_t)job->shape[axis];
            continue;
        }
        if (merged++ > 0) memcpy(parameters->faster[end++], current, sizeof parameters->faster[0]);
        for (int slot = 0; slot < ST_SLOTS; slot++) current[slot] = (uint32_t)job->slots[slot].strides[axis];
        current[ST_SLOTS] = (uint32_t)job->shape[axis];
    }
    parameters->ends[index] = end;
    parameters->counts[index] = (uint32_t)st_job_count(job, group.axes);
    return merged;
}

int st_job_is_nested(const st_accel_job *job, st_accel_group group) {
    st_accel_parameters scratch = {0};
    return encode_group(job, group, 0, &scratch) > 1;
}

/* Binds a part of a slot's buffer, and makes the slot's offset relative to the binding. Returns the number of bound elements. */
static uint32_t bind_extent(const st_accel_job *job, int slot, extent part, st_gpu_span *span, st_accel_parameters *parameters) {
    const int64_t size = element_size(job, slot), start = part.first - part.first % (ST_BINDING_ALIGNMENT / size);
    const int64_t count = part.first + part.count - start, bytes = st_divide_up(count * size, ST_VECTOR_BYTES) * ST_VECTOR_BYTES;
    *span = (st_gpu_span){job->slots[slot].buffer->handle, (uint64_t)(start * size), (uint64_t)bytes};
    parameters->first[slot] = (uint32_t)(job->slots[slot].offset - start);
    return (uint32_t)count;
}

st_status st_job_dispatch(const st_accel_job *job, const st_accel_group groups[4], int64_t count, int64_t per_group, double work) {
    st_accelerator *device = job->device;
    const int64_t workgroups = st_divide_up(count, per_group), down = st_divide_up(workgroups, device->opened.limits.groups);
    st_launch launch = {.groups = {(uint32_t)st_divide_up(workgroups, down), (uint32_t)down},
                        .spans = {{device->faults, 0, sizeof(st_fault_words)}}};
    st_accel_parameters parameters = {.count = (uint32_t)count, .groups_x = launch.groups[0], .flags = job->flags, .two = 2};
    parameters.flags |= (job->checks_for != ST_FAULT_NONE ? ST_JOB_CHECKS : 0u) | (job->is_random ? ST_JOB_RANDOM : 0u);
    for (int i = 0; i < 4; i++) encode_group(job, groups[i], i, &parameters);

    /* Products and row kernels decode a position only once per row, which is not worth a variant. */
    st_accel_variant variant = job->variant;
    variant.is_flat = parameters.ends[3] == 0 && variant.kernel != ST_ACCEL_KERNEL_PRODUCT && variant.kernel != ST_ACCEL_KERNEL_ROWS;
    st_status status = st_accel_kernel_for(device, &variant, &launch.kernel);
    if (status != ST_OK) return status;

    memcpy(parameters.args, job->args, sizeof parameters.args);
    for (int slot = 0; slot <= ST_SLOTS; slot++) {
        const uint64_t bits = slot < ST_SLOTS ? (uint64_t)job->slots[slot].offset : job->scale;
        parameters.first[slot] = (uint32_t)bits;
        parameters.upper[slot] = (uint32_t)(bits >> 32);
    }

    st_accel_uses uses = {.is_job = true};
    int windowed = -1, window_span = 0;
    for (int role = ST_ROLE_OUTPUT; role <= ST_ROLE_INPUT; role++)
        for (int slot = 0; slot < ST_SLOTS; slot++) {
            if (job->variant.slots[slot].role != role) continue;
            uses.buffers[uses.count++] = job->slots[slot].buffer;
            uses.written += role == ST_ROLE_OUTPUT;
            bind_extent(job, slot, extent_of(job, slot), &launch.spans[uses.count], &parameters);
            if (job->slots[slot].is_windowed) windowed = slot, window_span = uses.count;
        }
    for (int slot = 0; slot < ST_SLOTS; slot++)
        if (job->variant.slots[slot].role == ST_ROLE_ALIAS) parameters.first[slot] = parameters.first[ST_SLOT_OUT];
    st_dump_launch(&launch, &parameters, sizeof parameters);
    if (windowed < 0) return st_accel_enqueue(device, &launch, &parameters, work, &uses);

    /* All windows but the last end where a binding can begin, so that none overlap. */
    const extent whole = extent_of(job, windowed);
    const int64_t unit = ST_BINDING_ALIGNMENT / element_size(job, windowed), end = whole.first + whole.count;
    for (int64_t first = whole.first, next; first < end && status == ST_OK; first = next) {
        next = st_least(end, (first + most_bound(job, windowed)) / unit * unit);
        parameters.args[WINDOW_ARGUMENT] =
            bind_extent(job, windowed, (extent){first, next - first}, &launch.spans[window_span], &parameters);
        status = st_accel_enqueue(device, &launch, &parameters, work, &uses);
    }
    return status;
}

st_status st_plan_elements(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES, ST_SLOT_OUT}};
    const int64_t count = st_job_count(job, ST_JOB_AXES);
    const int64_t per_thread = st_accel_writes_pairs(&job->variant) ? 2 : 1;
    job->variant.threads = ELEMENT_THREADS;
    return st_job_dispatch(job, groups, count, ELEMENT_THREADS * per_thread, (double)count * ST_ACCESS_WORK);
}

/* ---- splitting ---- */

void st_job_keep_half(st_accel_job *job, int axis, int which) {
    const int64_t first = job->shape[axis] / 2;
    job->shape[axis] = which == 0 ? first : job->shape[axis] - first;
    job->origin[axis] += which * first;
    for (int slot = 0; slot < ST_SLOTS; slot++) job->slots[slot].offset += which * first * job->slots[slot].strides[axis];
}

static st_status halve_axis(const st_accel_job *job, int axis) {
    const int is_reduced = job->reduced >> axis & 1;
    if (is_reduced && job->variant.kernel == ST_ACCEL_KERNEL_REDUCE && job->variant.kind != ST_REDUCE_SUM)
        return st_job_has_room(job, 2) ? st_job_reduce_halves(job, axis) : st_job_halve(job, ~job->reduced);
    st_status status = ST_OK;
    for (int which = 0; which < 2 && status == ST_OK; which++) {
        st_accel_job half = *job;
        st_job_keep_half(&half, axis, which);
        if (is_reduced && which == 1) half.flags = ST_JOB_ADD;
        status = st_job_split(&half);
    }
    return status;
}

/* Halves the axis, among some, that contributes most to a slot's extent, or the longest if slot is -1. */
static st_status halve_widest(const st_accel_job *job, int slot, uint32_t axes) {
    int64_t widest = 0;
    int found = -1;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) {
        const int64_t width = (job->shape[axis] - 1) * (slot < 0 ? 1 : llabs(job->slots[slot].strides[axis]));
        if ((axes >> axis & 1) && width > widest) widest = width, found = axis;
    }
    if (found >= 0) return halve_axis(job, found);
    return st_fail(ST_E_UNSUPPORTED, "a row spans more memory than device %s can bind", job->device->info.id);
}

st_status st_job_halve(const st_accel_job *job, uint32_t axes) { return halve_widest(job, -1, axes); }

/* Ramps and windowed arrays need not fit in a binding, but their offsets have 32 bits too. */
static bool is_too_wide(const st_accel_job *job, int slot) {
    if (job->variant.slots[slot].role == ST_ROLE_RAMP || job->slots[slot].is_windowed)
        return span_of(job, slot) > job->device->max_positions;
    return has_binding(job, slot) && extent_of(job, slot).count > most_bound(job, slot);
}

st_status st_job_split(st_accel_job *job) {
    for (int slot = 0; slot < ST_SLOTS; slot++)
        if (is_too_wide(job, slot)) return halve_widest(job, slot, ~job->whole);
    if (st_job_count(job, ~job->reduced) > job->device->max_positions) return st_job_halve(job, ~job->reduced & ~job->whole);
    if (st_job_count(job, job->reduced) > job->device->max_positions) return st_job_halve(job, job->reduced & ~job->whole);
    return job->planner(job);
}

/* ---- overlaps ---- */

static int is_in_output_buffer(const st_accel_job *job, int slot) {
    for (int out = ST_SLOT_THIRD; out < ST_SLOTS; out++)
        if (job->variant.slots[out].role == ST_ROLE_OUTPUT && job->slots[out].buffer == job->slots[slot].buffer) return 1;
    return 0;
}

/* Whether each thread reads just the element that it then writes. */
static int can_alias(const st_accel_job *job, int slot) {
    const st_accel_slot *input = &job->slots[slot], *out = &job->slots[ST_SLOT_OUT];
    return job->planner == st_plan_elements && job->variant.kernel != ST_ACCEL_KERNEL_GATHER && input->buffer == out->buffer &&
           input->offset == out->offset && memcmp(input->strides, out->strides, sizeof out->strides) == 0 &&
           element_size(job, slot) == element_size(job, ST_SLOT_OUT);
}

/* Moves an input to a temporary buffer: its elements or its whole extent, whichever is less. */
static st_status copy_input(st_accel_job *job, int slot, st_accel_buffer **temporary) {
    st_accel_slot *input = &job->slots[slot];
    const st_dtype dtype = job->variant.slots[slot].dtype;
    const extent all = extent_of(job, slot);
    st_accel_array from = {.buffer = input->buffer, .offset = input->offset, .dtype = dtype, .axes = ST_TENSOR_AXES};
    uint32_t axes = 0;
    for (int axis = 0; axis < ST_TENSOR_AXES; axis++) {
        from.strides[axis] = input->strides[axis];
        from.shape[axis] = input->strides[axis] != 0 ? job->shape[axis] : 1;
        axes |= (uint32_t)(input->strides[axis] != 0) << axis;
    }
    const int64_t elements = st_job_count(job, axes);
    const int takes_all = input->is_windowed || input->reach[0] != input->reach[1] || all.count <= elements || elements == 0;
    if (takes_all) {
        from = st_accel_contiguous(input->buffer, dtype, 1, &all.count);
        from.offset = all.first;
    }
    const st_status status = st_accel_pool_take(job->device, dtype, takes_all ? all.count : elements, 0, temporary);
    if (status != ST_OK) return status;
    const st_accel_array to = st_accel_contiguous(*temporary, dtype, from.axes, from.shape);
    input->buffer = *temporary;
    if (takes_all)
        input->offset -= all.first;
    else
        st_job_pack(job, slot, axes);

    st_accel_job copy;
    st_job_begin(&copy, job->device, ST_ACCEL_KERNEL_MAP, 0, st_compute_type(dtype) == ST_F32 ? ST_F32 : ST_I64, st_plan_elements);
    st_job_read(&copy, 0, &from, 0);
    st_job_write(&copy, ST_SLOT_OUT, &to);
    return st_job_split(&copy);
}

/* ---- running ---- */

/* Numbers the job's check, if it has one, and makes its outputs depend on that and on its inputs. */
static st_status track_faults(st_accel_job *job) {
    st_provenance sources = {0};
    uint32_t check = 0;
    const st_status status = job->checks_for != ST_FAULT_NONE ? st_faults_add_check(job->device, job->checks_for, &sources, &check) : ST_OK;
    if (status != ST_OK) return status;
    job->flags |= check << ST_JOB_CHECK_SHIFT;
    for (int slot = 0; slot < ST_SLOTS; slot++)
        if (job->variant.slots[slot].role == ST_ROLE_INPUT) st_faults_read(job->device, job->slots[slot].buffer, &sources);
    for (int slot = 0; slot < ST_SLOTS; slot++)
        if (job->variant.slots[slot].role == ST_ROLE_OUTPUT) st_faults_write(job->device, job->slots[slot].buffer, &sources);
    return ST_OK;
}

st_status st_job_run(st_accel_job *job) {
    st_accelerator *device = job->device;
    if (job->status != ST_OK || st_job_count(job, ~job->reduced) == 0) return job->status;

    st_accel_buffer *temporaries[ST_SLOTS] = {NULL};
    st_status status = st_accel_lock(device);
    if (status != ST_OK) return status;
    status = track_faults(job);
    for (int slot = 0; slot < ST_SLOTS && status == ST_OK; slot++) {
        if (job->variant.slots[slot].role != ST_ROLE_INPUT || !is_in_output_buffer(job, slot)) continue;
        if (can_alias(job, slot))
            job->variant.slots[slot].role = ST_ROLE_ALIAS;
        else
            status = copy_input(job, slot, &temporaries[slot]);
    }
    if (status == ST_OK) status = st_job_split(job);
    for (int slot = 0; slot < ST_SLOTS; slot++) st_accel_pool_give(device, temporaries[slot]);
    return st_accel_unlock(device, status);
}
