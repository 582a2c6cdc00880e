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
    int is_in_place, is_periodic, is_logical;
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
    st_dtype through[ST_KERNEL_OPERANDS];
    st_stack_block buffers[ST_KERNEL_OPERANDS], results;
    _Alignas(16) char partial[64];
    int moving[ST_KERNEL_OPERANDS], moving_count = 0;

    /* An operand with a single element is expanded into its buffer only once. */
    st_cursor_open(&out, job->isa, call->out, call->axes, call->shape, first);
    for (int i = 0; i < ST_KERNEL_OPERANDS; i++) {
        if (call->operands[i] == NULL) continue;
        st_cursor_open(&cursors[i], job->isa, call->operands[i], call->axes, call->shape, first);
        through[i] = call->through[i];
        /* Logical kernels only ask whether a byte is zero, so they read bools in place. */
        if (job->is_logical && cursors[i].dtype == ST_BOOL) {
            cursors[i].dtype = ST_U8;
            through[i] = 0;
        }
        if (cursors[i].step == 0 && cursors[i].outer == 0)
            operands[i] = st_cursor_read(&cursors[i], st_least(end - first, block), through[i], call->type, buffers[i].bytes);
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
            operands[i] = st_cursor_read(&cursors[i], count, through[i], call->type, buffers[i].bytes);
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
 * Below LARGE elements, any order stays in the cache. An operand is transposed if its elements are FAR_STEP bytes apart along the last
 * axis, but share cache lines along another. It is copied tile by tile into a buffer, so that each cache line is used up at once: with a
 * step that is a power of two, the cache could hold only a few of them. Copies turn rows of up to TINY_ROW into columns.
 */
enum { LARGE = 1 << 12, FAR_STEP = 256, CACHE_LINE = 64, TINY_ROW = 4 };
enum { TILE_BYTES = 1 << 14, TILE_COLUMN_BYTES = 256, TILE_BUFFERS = 2 };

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

static int64_t step_of(const st_ndarray *array, int32_t axis) { return array->strides[axis] * st_tensor_dtype_size(array->dtype); }

static int is_transposed(const st_ndarray *array, int32_t near_axis) {
    const int64_t near_step = llabs(step_of(array, near_axis));
    return near_step > 0 && near_step < CACHE_LINE && llabs(step_of(array, array->axes - 1)) >= FAR_STEP;
}

/* Returns the axis along which a transposed operand shares cache lines, or -1 if there is no such operand. */
static int32_t near_axis_of(const aligned_call *aligned) {
    const int32_t last = aligned->call.axes - 1;
    for (int32_t i = 0; last > 0 && i < aligned->count - 1; i++)
        for (int32_t axis = 0; axis < last; axis++)
            if (is_transposed(&aligned->arrays[i], axis) && aligned->call.shape[last] > LONG_ROW &&
                aligned->call.shape[axis] * aligned->call.shape[last] >= LARGE / 4)
                return axis;
    return -1;
}

static int has_tiny_rows(const aligned_call *aligned) {
    const int32_t last = aligned->call.axes - 1;
    const int64_t *shape = aligned->call.shape;
    for (int32_t i = 0; last > 0 && shape[last] <= TINY_ROW && shape[last - 1] > TINY_ROW && i < aligned->count; i++)
        if (aligned->arrays[i].strides[last - 1] != shape[last] * aligned->arrays[i].strides[last]) return 1;
    return 0;
}

typedef void piece_function(void *argument, int64_t first, int64_t end);

/* Tiles cover the last two axes. They are numbered in row-major order. */
typedef struct tiles_job {
    const map_job *job;
    const aligned_call *whole;
    piece_function *piece;
    int64_t sizes[ST_TENSOR_AXES], counts[ST_TENSOR_AXES]; /* for each axis, the size of a tile and the number of tiles */
} tiles_job;

#if defined(__clang__)
#define SHUFFLE(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define SHUFFLE(a, b, ...) __builtin_shuffle(a, b, (quad){__VA_ARGS__})
#endif

/* Transposes 4 x 4 elements of 4 bytes. The steps are the bytes from one row to the next. */
static inline void transpose_block(const char *from, int64_t from_step, char *to, int64_t to_step) {
    typedef uint32_t quad __attribute__((vector_size(16)));
    quad rows[4], mixed[4];
    for (int i = 0; i < 4; i++) memcpy(&rows[i], from + i * from_step, sizeof(quad));
    for (int round = 0; round < 2; round++) { /* two perfect shuffles */
        for (int i = 0; i < 4; i += 2) {
            mixed[i] = SHUFFLE(rows[i / 2], rows[i / 2 + 2], 0, 4, 1, 5);
            mixed[i + 1] = SHUFFLE(rows[i / 2], rows[i / 2 + 2], 2, 6, 3, 7);
        }
        for (int i = 0; i < 4; i++) rows[i] = mixed[i];
    }
    for (int i = 0; i < 4; i++) memcpy(to + i * to_step, &rows[i], sizeof(quad));
}

/* Copies a matrix into `buffer`, column by column, and makes `array` describe the copy. It is row-major if the elements allow that. */
static void stage(st_ndarray *array, char *buffer) {
    const int64_t size = st_tensor_dtype_size(array->dtype), rows = array->shape[0], columns = array->shape[1];
    const int64_t down = step_of(array, 0), across = step_of(array, 1);
    const char *from = array->data;
    for (int64_t i = 0; i < columns; i++) { /* so that the cache misses overlap */
        __builtin_prefetch(from + i * across);
        __builtin_prefetch(from + i * across + rows / 2 * down);
        __builtin_prefetch(from + i * across + (rows - 1) * down);
    }
    const int has_blocks = size == 4 && down == 4 && rows % 4 == 0 && columns % 4 == 0;
    if (has_blocks)
        for (int64_t i = 0; i < columns; i += 4)
            for (int64_t j = 0; j < rows; j += 4)
                transpose_block(from + i * across + j * 4, across, buffer + (j * columns + i) * 4, columns * 4);
    else
        for (int64_t i = 0; i < columns; i++) st_copy_run(rows, size, from + i * across, down, buffer + i * rows * size, size);
    array->data = buffer;
    array->strides[0] = has_blocks ? columns : 1;
    array->strides[1] = has_blocks ? 1 : rows;
}

/* Returns the matrix that a tile covers in one array. */
static st_ndarray tile_of(const tiles_job *tiles, const st_ndarray *array, int64_t number) {
    st_ndarray tile = {.data = array->data, .dtype = array->dtype, .axes = 2};
    for (int32_t axis = array->axes - 1, own = 1; axis >= 0; number /= tiles->counts[axis--], own--) {
        const int64_t start = number % tiles->counts[axis] * tiles->sizes[axis];
        tile.data += start * step_of(array, axis);
        if (own < 0) continue;
        tile.shape[own] = st_least(array->shape[axis] - start, tiles->sizes[axis]);
        tile.strides[own] = array->strides[axis];
    }
    return tile;
}

static void run_tiles(void *argument, int64_t first, int64_t end) {
    const tiles_job *tiles = argument;
    _Alignas(32) char buffers[TILE_BUFFERS][TILE_BYTES];
    st_ndarray operands[ST_KERNEL_OPERANDS], out;
    st_map_call call = tiles->whole->call;
    map_job job = *tiles->job;
    job.call = &call;
    call.axes = 2;
    call.shape = out.shape;
    call.out = &out;
    for (int64_t number = first; number < end; number++) {
        out = tile_of(tiles, tiles->whole->call.out, number);
        for (int i = 0, staged = 0; i < ST_KERNEL_OPERANDS; i++) {
            if (call.operands[i] == NULL) continue;
            operands[i] = tile_of(tiles, tiles->whole->call.operands[i], number);
            call.operands[i] = &operands[i];
            if (staged < TILE_BUFFERS && is_transposed(&operands[i], 0)) stage(&operands[i], buffers[staged++]);
        }
        tiles->piece(&job, 0, out.shape[0] * out.shape[1]);
    }
}

static void traverse_in_tiles(const st_resources *resources, const map_job *job, aligned_call *aligned, int32_t near_axis,
                              piece_function *piece) {
    const int32_t last = aligned->call.axes - 1;
    move_last(aligned, near_axis);
    move_last(aligned, last - 1);
    int64_t size = 1, count = 1;
    for (int32_t i = 0; i < aligned->count; i++)
        if (is_transposed(&aligned->arrays[i], last - 1) && st_tensor_dtype_size(aligned->arrays[i].dtype) > size)
            size = st_tensor_dtype_size(aligned->arrays[i].dtype);
    const int64_t rows = st_least(aligned->call.shape[last - 1], TILE_COLUMN_BYTES / size), columns = TILE_BYTES / size / rows;
    tiles_job tiles = {.job = job, .whole = aligned, .piece = piece};
    for (int32_t axis = 0; axis <= last; axis++) {
        tiles.sizes[axis] = axis == last ? columns : axis == last - 1 ? rows : 1;
        count *= tiles.counts[axis] = (aligned->call.shape[axis] - 1) / tiles.sizes[axis] + 1;
    }
    st_run_in_pieces(resources, count, 2 * (double)(rows * columns), run_tiles, &tiles);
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
    const int32_t last = aligned.call.axes - 1, near_axis = near_axis_of(&aligned);
    if (near_axis >= 0) {
        traverse_in_tiles(resources, &job, &aligned, near_axis, piece);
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
                   .is_logical = class_of == ST_CLASS_LOGICAL && call->type == ST_U8,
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
