/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map.c - runs an elementwise kernel over strided arrays, block by block. */
#include <stdlib.h>
#include <string.h>

#include "primitives/cursor.h"
#include "primitives/map_table.h"

/* Blocks end with rows of at least this length, so that these are read in place. Shorter rows are gathered into longer blocks. */
enum { LONG_ROW = 48 };

typedef struct map_job {
    const st_map_call *call;
    st_isa isa;
    const st_typed_kernels *kernels;
    st_map_kernel *kernel; /* NULL: the result is the gradient g itself */
    int64_t size;          /* bytes per element of the compute type */
    st_dtype result_type;  /* the compute type, or bool where that is the same in memory */
    int is_in_place, is_periodic;
} map_job;

static st_map_kernel *kernel_of(const st_typed_kernels *kernels, const st_map_call *call) {
    return call->derivative == ST_FORWARD ? kernels->map[call->op] : kernels->derivative[call->op][call->derivative];
}

/* Computes element by element, using the f64 kernel for angles that are too large for the f32 one. */
static void run_with_far_angles(const map_job *job, int64_t count, const void *const *operands, float *out) {
    st_map_kernel *wide_kernel = kernel_of(st_typed_kernels_for(job->isa, ST_F64), job->call);
    for (int64_t at = 0; at < count; at++) {
        const void *single[ST_KERNEL_OPERANDS] = {NULL}, *wide[ST_KERNEL_OPERANDS] = {NULL};
        double numbers[ST_KERNEL_OPERANDS], result;
        for (int i = 0; i < ST_KERNEL_OPERANDS; i++) {
            if (operands[i] == NULL) continue;
            single[i] = (const float *)operands[i] + at;
            numbers[i] = (double)*(const float *)single[i];
            wide[i] = &numbers[i];
        }
        if (job->kernels->has_far_angle(1, single[0])) {
            wide_kernel(1, wide, &result);
            out[at] = (float)result;
        } else {
            job->kernel(1, single, out + at);
        }
    }
}

/* Adds a block to a gradient. A row with a step of 0 is one element, whose terms are collected in `partial` until the row ends. */
static void accumulate(const map_job *job, st_cursor *out, int64_t count, const char *from, char partial[64]) {
    for (int64_t at = 0, some; at < count; at += some) {
        some = st_least(count - at, out->left);
        if (out->step != 0) {
            job->kernels->add((size_t)some, from + at * job->size, out->at);
        } else {
            if (out->left == out->length) memset(partial, 0, 64);
            job->kernels->add_partial((size_t)some, (size_t)(out->length - out->left), from + at * job->size, partial);
            if (some == out->left) job->kernels->add_total(partial, out->at);
        }
        st_cursor_advance(out, some);
    }
}

static void map_piece(void *argument, int64_t first, int64_t end) {
    const map_job *job = argument;
    const st_map_call *call = job->call;
    const int64_t block = ST_BLOCK_BYTES / job->size;
    const void *operands[ST_KERNEL_OPERANDS] = {NULL};
    st_cursor cursors[ST_KERNEL_OPERANDS], out;
    st_stack_block buffers[ST_KERNEL_OPERANDS], results;
    _Alignas(16) char partial[64];
    int moving[ST_KERNEL_OPERANDS], moving_count = 0;

    /* An operand with a single element is expanded into its buffer only once. */
    st_cursor_open(&out, job->isa, call->out, call->axes, call->shape, first);
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++) {
        if (call->operands[i] == NULL) continue;
        st_cursor_open(&cursors[i], job->isa, call->operands[i], call->axes, call->shape, first);
        if (cursors[i].step == 0 && cursors[i].outer == 0)
            operands[i] = st_cursor_read(&cursors[i], st_least(end - first, block), call->through[i], call->type, buffers[i].bytes);
        else
            moving[moving_count++] = i;
    }

    const int may_write_directly = job->kernel != NULL && !call->add && !job->is_in_place && out.dtype == job->result_type;
    for (int64_t count; first < end; first += count) {
        count = st_least(end - first, out.length >= LONG_ROW ? st_least(out.left, block) : block);
        for (int j = 0; j < moving_count; j++)
            if (cursors[moving[j]].length >= LONG_ROW) count = st_least(count, cursors[moving[j]].left);
        for (int j = 0; j < moving_count; j++) {
            const int i = moving[j];
            operands[i] = st_cursor_read(&cursors[i], count, call->through[i], call->type, buffers[i].bytes);
        }

        const int is_direct = may_write_directly && st_cursor_is_direct(&out, count, out.dtype);
        void *to = is_direct ? out.at : results.bytes;
        if (job->is_periodic && operands[0] != NULL && job->kernels->has_far_angle((size_t)count, operands[0]))
            run_with_far_angles(job, count, operands, to);
        else if (job->kernel != NULL)
            job->kernel((size_t)count, operands, to);

        const void *from = job->kernel != NULL ? to : operands[ST_OPERAND_G];
        if (is_direct)
            st_cursor_advance(&out, count);
        else if (call->add)
            accumulate(job, &out, count, from, partial);
        else
            st_cursor_write(&out, count, call->type, from);
    }
}

/* ---- the order of traversal ---- */

/*
 * Below LARGE elements, any order stays in the cache. An operand whose elements are FAR_STEP bytes apart along the last axis is read in
 * strips of STRIP columns, so that each cache line is used up before it is evicted. Copies turn rows of up to TINY_ROW into columns.
 */
enum { LARGE = 1 << 12, FAR_STEP = 256, STRIP = 64, TINY_ROW = 4 };

/* A call whose arrays all have its shape, so that their axes can be reordered together. The last array is the output. */
typedef struct aligned_call {
    st_map_call call;
    st_ndarray arrays[ST_KERNEL_OPERANDS + 1];
    int32_t count;
} aligned_call;

static const st_ndarray *add_aligned(aligned_call *aligned, const st_map_call *call, const st_ndarray *array) {
    st_ndarray *copy = &aligned->arrays[aligned->count++];
    *copy = (st_ndarray){.data = array->data, .dtype = array->dtype};
    for (int32_t axis = 0, own = array->axes - call->axes; axis < call->axes; axis++, own++)
        if (call->shape[axis] != 1)
            st_strided_append_axis(copy, call->shape[axis], own < 0 || array->shape[own] == 1 ? 0 : array->strides[own]);
    return copy;
}

static void move_last(aligned_call *aligned, int32_t axis) {
    for (int32_t i = 0; i < aligned->count; i++) st_strided_move_last(&aligned->arrays[i], axis);
}

/* Drops the axes of size 1, and orders the others as they are in the output's memory. */
static void align(aligned_call *aligned, const st_map_call *call) {
    aligned->call = *call;
    aligned->count = 0;
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++)
        if (call->operands[i] != NULL) aligned->call.operands[i] = add_aligned(aligned, call, call->operands[i]);
    const st_ndarray *out = aligned->call.out = add_aligned(aligned, call, call->out);
    aligned->call.axes = out->axes;
    aligned->call.shape = out->shape;
    for (int32_t unsorted = out->axes; unsorted > 0; unsorted--) move_last(aligned, st_strided_slowest_axis(out, unsorted));
}

static int has_transposed_operand(const aligned_call *aligned) {
    const int32_t last = aligned->call.axes - 1;
    for (int32_t i = 0; last > 0 && aligned->call.shape[last] > 2 * STRIP && i < aligned->count; i++)
        if (llabs(aligned->arrays[i].strides[last]) * st_tensor_dtype_size(aligned->arrays[i].dtype) >= FAR_STEP) return 1;
    return 0;
}

static int has_tiny_rows(const aligned_call *aligned) {
    const int32_t last = aligned->call.axes - 1;
    const int64_t *shape = aligned->call.shape;
    for (int32_t i = 0; last > 0 && shape[last] <= TINY_ROW && shape[last - 1] > TINY_ROW && i < aligned->count; i++)
        if (aligned->arrays[i].strides[last - 1] != shape[last] * aligned->arrays[i].strides[last]) return 1;
    return 0;
}

typedef void piece_function(void *argument, int64_t first, int64_t end);

typedef struct strips_job {
    const map_job *job;
    const aligned_call *whole;
    piece_function *piece;
} strips_job;

static void run_strips(void *argument, int64_t first, int64_t end) {
    const strips_job *strips = argument;
    const int32_t last = strips->whole->call.axes - 1;
    aligned_call strip;
    map_job job = *strips->job;
    job.call = &strip.call;
    for (int64_t start = first * STRIP; start < end * STRIP; start += STRIP) {
        align(&strip, &strips->whole->call);
        for (st_ndarray *array = strip.arrays; array < strip.arrays + strip.count; array++) {
            array->data += start * array->strides[last] * st_tensor_dtype_size(array->dtype);
            array->shape[last] = st_least(array->shape[last] - start, STRIP);
        }
        strips->piece(&job, 0, st_strided_count(strip.call.out));
    }
}

/* Runs `piece` over all elements of a job. If output elements repeat, one thread goes through them in row-major order. */
static void traverse(const st_resources *resources, const map_job *given, piece_function *piece, double cost, int is_copy) {
    const st_map_call *call = given->call;
    map_job job = *given;
    int64_t count = 1;
    for (int32_t axis = 0; axis < call->axes; axis++) count *= call->shape[axis];
    if (count < LARGE || count != st_strided_count(call->out) || st_strided_may_repeat(call->out)) {
        if (count > 0) piece(&job, 0, count);
        return;
    }
    aligned_call aligned;
    align(&aligned, call);
    job.call = &aligned.call;
    const int32_t last = aligned.call.axes - 1;
    if (has_transposed_operand(&aligned)) {
        const int64_t strips = (aligned.call.shape[last] + STRIP - 1) / STRIP;
        st_run_in_pieces(resources, strips, 2 * (double)count / (double)strips, run_strips, &(strips_job){&job, &aligned, piece});
        return;
    }
    if (is_copy && has_tiny_rows(&aligned)) move_last(&aligned, last - 1);
    st_run_in_pieces(resources, count, cost, piece, &job);
}

/* ---- calls ---- */

void st_strided_map(const st_resources *resources, const st_map_call *call) {
    const st_map_class class_of = st_map_entries[call->op].class_of;
    map_job job = {.call = call,
                   .isa = resources->isa,
                   .kernels = st_typed_kernels_for(resources->isa, call->type),
                   .size = st_tensor_dtype_size(call->type),
                   .is_periodic = class_of == ST_CLASS_PERIODIC && call->type == ST_F32};
    if (call->derivative == ST_FORWARD || st_map_reads(call->op, call->derivative) != 1u << ST_OPERAND_G)
        job.kernel = kernel_of(job.kernels, call);
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++) job.is_in_place |= call->operands[i] != NULL && call->operands[i]->data == call->out->data;
    job.result_type = class_of >= ST_CLASS_TEST && call->type == ST_U8 ? ST_BOOL : call->type;
    const int is_costly = (class_of >= ST_CLASS_REAL && class_of <= ST_CLASS_PERIODIC) || call->op == ST_MAP_POW;
    traverse(resources, &job, map_piece, is_costly ? 3 : 0.75, 0);
}

static void copy_piece(void *argument, int64_t first, int64_t end) {
    const map_job *job = argument;
    const st_map_call *call = job->call;
    st_cursor from, to;
    st_stack_block buffer;
    st_cursor_open(&from, job->isa, call->operands[0], call->axes, call->shape, first);
    st_cursor_open(&to, job->isa, call->out, call->axes, call->shape, first);
    for (int64_t count; first < end; first += count) {
        count = st_least(end - first, to.left);
        if (from.dtype == to.dtype) {
            count = st_least(count, from.left);
            st_copy_run(count, to.size, from.at, from.step, to.at, to.step);
            st_cursor_advance(&from, count);
            st_cursor_advance(&to, count);
        } else if (to.step == to.size) {
            const void *elements = st_cursor_read(&from, count, 0, to.dtype, to.at);
            if (elements != to.at) memcpy(to.at, elements, (size_t)(count * to.size));
            st_cursor_advance(&to, count);
        } else {
            count = st_least(end - first, ST_BLOCK_BYTES / to.size);
            st_cursor_write(&to, count, to.dtype, st_cursor_read(&from, count, 0, to.dtype, buffer.bytes));
        }
    }
}

void st_strided_copy(const st_resources *resources, const st_ndarray *from, const st_ndarray *to) {
    const st_map_call call = {.axes = to->axes, .shape = to->shape, .operands = {from}, .out = to};
    traverse(resources, &(map_job){.call = &call, .isa = resources->isa}, copy_piece, 0.5, 1);
}

void st_strided_arange(const st_resources *resources, st_dtype type, const void *start, const void *step, const st_ndarray *out) {
    enum { BLOCK = ST_BLOCK_BYTES / sizeof(double) };
    const int64_t count = st_strided_count(out), size = st_tensor_dtype_size(out->dtype);
    union {
        uint64_t integers[BLOCK];
        double reals[BLOCK];
    } block;
    for (int64_t at = 0; at < count; at += BLOCK) {
        const int32_t some = (int32_t)st_least(count - at, BLOCK);
        if (type == ST_I64) {
            const uint64_t by = *(const uint64_t *)step;
            uint64_t next = *(const uint64_t *)start + (uint64_t)at * by;
            for (int32_t i = 0; i < some; i++, next += by) block.integers[i] = next;
        } else {
            const double origin = *(const double *)start, by = *(const double *)step;
            for (int32_t i = 0; i < some; i++) block.reals[i] = origin + ((double)at + i) * by;
        }
        st_convert(resources->isa, some, type, &block, out->dtype, out->data + at * size);
    }
}
