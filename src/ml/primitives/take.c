/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* take.c - reads and updates the indexed elements of an array. Updates run in order on one thread, for determinism. */
#include <string.h>

#include "base/inline.h"
#include "primitives/cursor.h"

enum { INDICES_PER_BLOCK = ST_BLOCK_BYTES / sizeof(int64_t) };

int st_strided_check_index(const st_resources *resources, const st_ndarray *index, int64_t lowest, int64_t size, int64_t *bad) {
    st_cursor cursor;
    st_stack_block buffer;
    int64_t left = st_strided_count(index);
    if (left > 0) st_cursor_open(&cursor, resources->isa, index, index->axes, index->shape, 0);
    for (int64_t count; left > 0; left -= count) {
        count = st_least(left, INDICES_PER_BLOCK);
        const int64_t *indices = st_cursor_read(&cursor, count, 0, ST_I64, buffer.bytes);
        /* Both terms are nonnegative exactly for valid indices. Testing their sign bits vectorizes on every instruction set. */
        uint64_t signs = 0;
        for (int64_t i = 0; i < count; i++)
            signs |= ((uint64_t)indices[i] - (uint64_t)lowest) | ((uint64_t)size - 1 - (uint64_t)indices[i]);
        for (int64_t i = 0; signs >> 63 && i < count; i++) {
            *bad = indices[i];
            if (*bad < lowest || *bad >= size) return 0;
        }
    }
    return 1;
}

INLINE int64_t wrapped(int64_t index, int64_t size) { return index < 0 ? index + size : index; }

void st_strided_add_offsets(const st_resources *resources, const st_ndarray *index, int64_t size, int64_t stride,
                            const st_ndarray *offsets) {
    st_cursor cursor;
    st_stack_block buffer;
    const int64_t total = st_strided_count(offsets);
    int64_t *to = (int64_t *)(void *)offsets->data;
    if (total > 0) st_cursor_open(&cursor, resources->isa, index, offsets->axes, offsets->shape, 0);
    for (int64_t at = 0, count; at < total; at += count) {
        count = st_least(total - at, INDICES_PER_BLOCK);
        const int64_t *indices = st_cursor_read(&cursor, count, 0, ST_I64, buffer.bytes);
        for (int64_t i = 0; i < count; i++) to[at + i] += wrapped(indices[i], size) * stride;
    }
}

/* A run of indexed elements, within one row of the frame and of the index. Steps and the stride are in bytes. */
typedef struct run {
    int64_t count;
    char *frame;
    const char *index;
    int64_t frame_step, index_step, size, stride;
} run;

INLINE char *element_of(const run *r, int64_t i) {
    return r->frame + i * r->frame_step + wrapped(*(const int64_t *)(const void *)(r->index + i * r->index_step), r->size) * r->stride;
}

INLINE run next_run(const st_indexed *indexed, st_cursor *frame, st_cursor *index, int64_t most) {
    const run r = {.count = st_least(most, st_least(frame->left, index->left)),
                   .frame = frame->at,
                   .index = index->at,
                   .frame_step = frame->step,
                   .index_step = index->step,
                   .size = indexed->size,
                   .stride = indexed->stride * frame->size};
    st_cursor_advance(frame, r.count);
    st_cursor_advance(index, r.count);
    return r;
}

/* ---- take ---- */

typedef struct take_job {
    st_isa isa;
    const st_indexed *indexed;
    char *out;
} take_job;

INLINE void take_sized(run r, const int64_t size, char *restrict to) {
    for (int64_t i = 0; i < r.count; i++) memcpy(to + i * size, element_of(&r, i), (size_t)size);
}

static void take_piece(void *argument, int64_t first, int64_t end) {
    const take_job *job = argument;
    const st_ndarray *shaped = &job->indexed->frame;
    st_cursor frame, index;
    st_cursor_open(&frame, job->isa, shaped, shaped->axes, shaped->shape, first);
    st_cursor_open(&index, job->isa, &job->indexed->index, shaped->axes, shaped->shape, first);
    while (first < end) {
        const run r = next_run(job->indexed, &frame, &index, end - first);
        char *to = job->out + first * frame.size;
        first += r.count;
        switch (r.index_step == 0 ? 0 : frame.size) {
            case 0: st_copy_run(r.count, frame.size, element_of(&r, 0), r.frame_step, to, frame.size); break;
            case 1: take_sized(r, 1, to); break;
            case 2: take_sized(r, 2, to); break;
            case 4: take_sized(r, 4, to); break;
            case 8: take_sized(r, 8, to); break;
            default: take_sized(r, 16, to); break;
        }
    }
}

void st_strided_take(const st_resources *resources, const st_indexed *indexed, void *out) {
    take_job job = {.isa = resources->isa, .indexed = indexed, .out = out};
    st_run_in_pieces(resources, st_strided_count(&indexed->frame), 1, take_piece, &job);
}

/* ---- put ---- */

INLINE void set_sized(run r, const int64_t size, const char *from, int64_t step) {
    for (int64_t i = 0; i < r.count; i++) memcpy(element_of(&r, i), from + i * step, (size_t)size);
}

static void set_run(run r, int64_t size, const char *from, int64_t step) {
    switch (r.index_step == 0 ? 0 : size) {
        case 0: st_copy_run(r.count, size, from, step, element_of(&r, 0), r.frame_step); break;
        case 1: set_sized(r, 1, from, step); break;
        case 2: set_sized(r, 2, from, step); break;
        case 4: set_sized(r, 4, from, step); break;
        case 8: set_sized(r, 8, from, step); break;
        default: set_sized(r, 16, from, step); break;
    }
}

/* NOLINTBEGIN(bugprone-macro-parentheses): types cannot be parenthesized. */
#define UPDATE(T, RESULT)                                                                                                                  \
    for (int64_t i = 0; i < r.count; i++) {                                                                                                \
        T *to = (T *)(void *)element_of(&r, i);                                                                                            \
        const T old = *to, x = *(const T *)(const void *)(from + i * step);                                                                \
        *to = (T)(RESULT);                                                                                                                 \
    }                                                                                                                                      \
    break;
#define COMBINE(NAME, T, WRAPPING, IS_NAN)                                                                                                 \
    static void NAME(int32_t kind, run r, const char *from, int64_t step) {                                                                \
        switch (kind) {                                                                                                                    \
            case ST_REDUCE_SUM: UPDATE(T, (WRAPPING)old + (WRAPPING)x)                                                                     \
            case ST_REDUCE_PROD: UPDATE(T, ((WRAPPING)old) * ((WRAPPING)x))                                                                \
            case ST_REDUCE_MAX: UPDATE(T, ((x > old) | (IS_NAN)) ? x : old)                                                                \
            default: UPDATE(T, ((x < old) | (IS_NAN)) ? x : old)                                                                           \
        }                                                                                                                                  \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
COMBINE(combine_f32, float, float, x != x)
COMBINE(combine_f64, double, double, x != x)
COMBINE(combine_i64, int64_t, uint64_t, 0)

/* The other dtypes use the elementwise kernels, one element at a time. */
static void combine_converted(st_isa isa, st_dtype dtype, int32_t kind, run r, const char *from, int64_t step) {
    static const int32_t operators[] = {
        [ST_REDUCE_SUM] = ST_MAP_ADD, [ST_REDUCE_PROD] = ST_MAP_MUL, [ST_REDUCE_MAX] = ST_MAP_MAXIMUM, [ST_REDUCE_MIN] = ST_MAP_MINIMUM};
    const st_typed_kernels *kernels = st_typed_kernels_for(isa, st_compute_type(dtype));
    _Alignas(16) char old[16], x[16], result[16];
    const void *const operands[ST_KERNEL_OPERANDS] = {old, x};
    for (int64_t i = 0; i < r.count; i++) {
        char *to = element_of(&r, i);
        kernels->load[dtype](1, to, old);
        kernels->load[dtype](1, from + i * step, x);
        kernels->map[operators[kind]](1, operands, result);
        kernels->store[dtype](1, result, to);
    }
}

void st_strided_put(const st_resources *resources, int32_t kind, const st_indexed *indexed, const st_ndarray *source) {
    const st_ndarray *shaped = &indexed->frame;
    const st_dtype dtype = shaped->dtype;
    int64_t left = st_strided_count(shaped);
    if (left == 0) return;
    st_cursor frame, index, from;
    st_cursor_open(&frame, resources->isa, shaped, shaped->axes, shaped->shape, 0);
    st_cursor_open(&index, resources->isa, &indexed->index, shaped->axes, shaped->shape, 0);
    st_cursor_open(&from, resources->isa, source, shaped->axes, shaped->shape, 0);
    const int adds_rows =
        kind == ST_REDUCE_SUM && st_compute_type(dtype) == dtype && index.step == 0 && frame.step == frame.size && from.step == from.size;
    while (left > 0) {
        const run r = next_run(indexed, &frame, &index, from.left);
        if (kind == ST_REDUCE_SET)
            set_run(r, frame.size, from.at, from.step);
        else if (adds_rows)
            st_typed_kernels_for(resources->isa, dtype)->add((size_t)r.count, from.at, element_of(&r, 0));
        else if (dtype == ST_F32)
            combine_f32(kind, r, from.at, from.step);
        else if (dtype == ST_F64)
            combine_f64(kind, r, from.at, from.step);
        else if (dtype == ST_I64)
            combine_i64(kind, r, from.at, from.step);
        else
            combine_converted(resources->isa, dtype, kind, r, from.at, from.step);
        st_cursor_advance(&from, r.count);
        left -= r.count;
    }
}
