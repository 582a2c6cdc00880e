/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cursor.c - gathers, scatters and converts blocks of strided arrays. */
#include "primitives/cursor.h"

#include <string.h>

#include "base/inline.h"

/* Intermediate conversions take this many elements at a time, in a buffer that fits the largest dtype. */
enum { STAGED = 128, LARGEST_ELEMENT = 16 };

typedef struct stage {
    _Alignas(32) char bytes[STAGED * LARGEST_ELEMENT];
} stage;

void st_cursor_open(st_cursor *cursor, st_isa isa, const st_ndarray *array, int32_t axes, const int64_t *shape, int64_t first) {
    const int64_t size = st_tensor_dtype_size(array->dtype);
    cursor->at = array->data;
    cursor->size = cursor->step = size;
    cursor->dtype = array->dtype;
    cursor->isa = isa;
    cursor->length = 1;
    cursor->outer = 0;
    int64_t *extent = &cursor->length, *step = &cursor->step;
    for (int32_t axis = axes - 1, own = array->axes - 1; axis >= 0; axis--, own--) {
        if (shape[axis] == 1) continue;
        const int64_t bytes = own < 0 || array->shape[own] == 1 ? 0 : array->strides[own] * size;
        if (*extent > 1 && bytes != *extent * *step) {
            cursor->coordinates[cursor->outer] = 0;
            step = &cursor->steps[cursor->outer];
            extent = &cursor->shape[cursor->outer++];
            *extent = 1;
        }
        if (*extent == 1) *step = bytes;
        *extent *= shape[axis];
    }
    cursor->left = cursor->length;
    if (first == 0) return;
    cursor->left -= first % cursor->length;
    cursor->at += first % cursor->length * cursor->step;
    first /= cursor->length;
    for (int32_t axis = 0; axis < cursor->outer; first /= cursor->shape[axis++]) {
        cursor->coordinates[axis] = first % cursor->shape[axis];
        cursor->at += cursor->coordinates[axis] * cursor->steps[axis];
    }
}

INLINE void copy_sized(int64_t count, const int64_t size, const char *restrict from, int64_t from_step, char *restrict to,
                       int64_t to_step) {
    if (to_step != size)
        for (int64_t i = 0; i < count; i++) memcpy(to + i * to_step, from + i * from_step, (size_t)size);
    else if (from_step == 0)
        for (int64_t i = 0; i < count; i++) memcpy(to + i * size, from, (size_t)size);
    else
        for (int64_t i = 0; i < count; i++) memcpy(to + i * size, from + i * from_step, (size_t)size);
}

void st_copy_run(int64_t count, int64_t size, const char *from, int64_t from_step, char *to, int64_t to_step) {
    if (from_step == size && to_step == size) {
        memcpy(to, from, (size_t)(count * size));
        return;
    }
    switch (size) {
        case 1: copy_sized(count, 1, from, from_step, to, to_step); break;
        case 2: copy_sized(count, 2, from, from_step, to, to_step); break;
        case 4: copy_sized(count, 4, from, from_step, to, to_step); break;
        case 8: copy_sized(count, 8, from, from_step, to, to_step); break;
        default: copy_sized(count, LARGEST_ELEMENT, from, from_step, to, to_step); break;
    }
}

void st_convert(st_isa isa, int64_t count, st_dtype from_dtype, const void *from, st_dtype to_dtype, void *to) {
    const st_dtype via = st_compute_type(from_dtype);
    if (from_dtype == to_dtype) {
        memcpy(to, from, (size_t)(count * st_tensor_dtype_size(to_dtype)));
    } else if (from_dtype == ST_C64 && to_dtype == ST_C128) { /* the real kernels are vectorized */
        st_typed_kernels_for(isa, ST_F64)->load[ST_F32](2 * (size_t)count, from, to);
    } else if (from_dtype == ST_C128 && to_dtype == ST_C64) {
        st_typed_kernels_for(isa, ST_F64)->store[ST_F32](2 * (size_t)count, from, to);
    } else if (st_compute_type(to_dtype) == to_dtype) {
        st_typed_kernels_for(isa, to_dtype)->load[from_dtype]((size_t)count, from, to);
    } else if (via == from_dtype) {
        st_typed_kernels_for(isa, via)->store[to_dtype]((size_t)count, from, to);
    } else {
        const st_typed_kernels *kernels = st_typed_kernels_for(isa, via);
        const int64_t from_size = st_tensor_dtype_size(from_dtype), to_size = st_tensor_dtype_size(to_dtype);
        stage staged;
        for (int64_t at = 0; at < count; at += STAGED) {
            const size_t some = (size_t)st_least(count - at, STAGED);
            kernels->load[from_dtype](some, (const char *)from + at * from_size, staged.bytes);
            kernels->store[to_dtype](some, staged.bytes, (char *)to + at * to_size);
        }
    }
}

/* Returns the next elements in the cursor's own dtype. */
static const char *gather(st_cursor *cursor, int64_t count, char *buffer) {
    if (st_cursor_is_direct(cursor, count, cursor->dtype)) {
        const char *elements = cursor->at;
        st_cursor_advance(cursor, count);
        return elements;
    }
    for (int64_t at = 0, some; at < count; at += some) {
        some = st_least(count - at, cursor->left);
        st_copy_run(some, cursor->size, cursor->at, cursor->step, buffer + at * cursor->size, cursor->size);
        st_cursor_advance(cursor, some);
    }
    return buffer;
}

const void *st_cursor_gather(st_cursor *cursor, int64_t count, st_dtype through, st_dtype type, void *buffer) {
    if (through == cursor->dtype || through == type) through = 0;
    if (through == 0 && cursor->dtype == type) return gather(cursor, count, buffer);
    const int64_t size = st_tensor_dtype_size(type);
    const int64_t most = through == 0 && st_cursor_is_direct(cursor, count, cursor->dtype) ? count : STAGED;
    const int is_repeated = cursor->step == 0 && count <= cursor->left;
    const int64_t distinct = is_repeated ? 1 : count;
    stage raw, rounded;
    for (int64_t at = 0; at < distinct; at += most) {
        const int64_t some = st_least(distinct - at, most);
        const char *from = gather(cursor, some, raw.bytes);
        if (through != 0) st_convert(cursor->isa, some, cursor->dtype, from, through, rounded.bytes);
        st_convert(cursor->isa, some, through != 0 ? through : cursor->dtype, through != 0 ? rounded.bytes : from, type,
                   (char *)buffer + at * size);
    }
    if (distinct < count) {
        st_copy_run(count, size, memcpy(raw.bytes, buffer, (size_t)size), 0, buffer, size);
        st_cursor_advance(cursor, count - 1);
    }
    return buffer;
}

void st_cursor_write(st_cursor *cursor, int64_t count, st_dtype type, const void *from) {
    const int64_t size = st_tensor_dtype_size(type);
    stage staged;
    for (int64_t at = 0, some; at < count; at += some) {
        const char *elements = (const char *)from + at * size;
        some = st_least(count - at, cursor->left);
        if (cursor->step == cursor->size) {
            st_convert(cursor->isa, some, type, elements, cursor->dtype, cursor->at);
        } else {
            some = st_least(some, STAGED);
            st_convert(cursor->isa, some, type, elements, cursor->dtype, staged.bytes);
            st_copy_run(some, cursor->size, staged.bytes, cursor->size, cursor->at, cursor->step);
        }
        st_cursor_advance(cursor, some);
    }
}

/* The number of cycles that is worth waking a thread for. */
enum { PIECE_CYCLES = 1 << 15 };

typedef struct pieces {
    int64_t count, size;
    void (*run)(void *argument, int64_t first, int64_t end);
    void *argument;
} pieces;

static void run_piece(void *argument, int64_t item, int32_t worker) {
    const pieces *all = argument;
    (void)worker;
    all->run(all->argument, item * all->size, st_least((item + 1) * all->size, all->count));
}

void st_run_in_pieces(const st_resources *resources, int64_t count, double cost, void (*run)(void *argument, int64_t first, int64_t end),
                      void *argument) {
    if (count == 0) return;
    if (resources->threads == 1 || (double)count * cost < 2 * PIECE_CYCLES) {
        run(argument, 0, count);
        return;
    }
    /* A few pieces per thread balance the load. */
    const int64_t smallest = (int64_t)(PIECE_CYCLES / cost) + 1, share = count / (4 * (int64_t)resources->threads) + 1;
    pieces all = {.count = count, .size = share > smallest ? share : smallest, .run = run, .argument = argument};
    st_resources_run(resources, (count + all.size - 1) / all.size, run_piece, &all);
}
