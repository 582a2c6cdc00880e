/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* value_layout.c - see value_layout.h. */
#include "autograd/value_layout.h"

#include <string.h>

#include "primitives/strided.h"
#include "tensor/strided_matmul_kernels.h"

/* ---- layouts ---------------------------------------------------------------------------------------------------------- */

void st_dense_strides(int32_t axes, const int64_t *shape, int64_t *strides) {
    int64_t next = 1;
    for (int32_t axis = axes - 1; axis >= 0; next *= shape[axis--]) strides[axis] = next;
}

st_layout st_dense_layout_of(const st_value *x) {
    st_layout layout = {.axes = x->tensor.axes};
    memcpy(layout.shape, x->tensor.shape, sizeof x->tensor.shape);
    st_dense_strides(layout.axes, layout.shape, layout.strides);
    return layout;
}

st_layout st_layout_of(const st_value *x) {
    st_layout layout = st_dense_layout_of(x);
    if (x->gaps != NULL) st_strides_of(x, layout.strides);
    return layout;
}

int64_t st_layout_count(const st_layout *layout) {
    uint64_t count = 1; /* unsigned, because the sizes before a 0 may be huge */
    for (int32_t axis = 0; axis < layout->axes; axis++) count *= (uint64_t)layout->shape[axis];
    return (int64_t)count;
}

/* Strides of axes of size 1 are ignored. */
int st_is_dense(int32_t axes, const int64_t *shape, const int64_t *strides) {
    int64_t next = 1;
    for (int32_t axis = axes - 1; axis >= 0; next *= shape[axis--])
        if (shape[axis] > 1 && strides[axis] != next) return 0;
    return 1;
}

int st_layout_span(const st_layout *layout, int64_t span[2]) {
    span[0] = span[1] = layout->first;
    for (int32_t axis = 0; axis < layout->axes; axis++) {
        int64_t reach;
        if (__builtin_mul_overflow(layout->shape[axis] - 1, layout->strides[axis], &reach)) return 0;
        if (__builtin_add_overflow(span[reach > 0], reach, &span[reach > 0])) return 0;
    }
    return 1;
}

int st_layout_may_overlap(const st_layout *layout) { return st_strides_may_repeat(layout->axes, layout->shape, layout->strides); }

int64_t st_layout_offset(const st_layout *layout, int64_t index) {
    int64_t offset = layout->first;
    for (int32_t axis = layout->axes - 1; axis > 0; index /= layout->shape[axis--])
        offset += index % layout->shape[axis] * layout->strides[axis];
    return layout->axes > 0 ? offset + index * layout->strides[0] : offset;
}

void st_layout_offsets(const st_layout *layout, int64_t *offsets) {
    if (st_layout_count(layout) == 0) return;
    int64_t done = 1;
    offsets[0] = layout->first;
    for (int32_t axis = layout->axes - 1; axis >= 0; done *= layout->shape[axis--])
        for (int64_t i = done; i < done * layout->shape[axis]; i++) offsets[i] = offsets[i - done] + layout->strides[axis];
}

int st_strides_fit(const st_value *x, int32_t axes, const int64_t *shape, int64_t strides[ST_TENSOR_AXES]) {
    int64_t old[ST_TENSOR_AXES];
    int32_t made = axes - 1, axis = x->tensor.axes - 1;
    st_strides_of(x, old);
    while (axis >= 0) {
        /* A run of axes that is evenly strided, like a single axis, can be split in any way. Axes of size 1 fit anywhere. */
        int64_t step = 0, together = 1, covered = 1;
        for (; axis >= 0 && (x->tensor.shape[axis] == 1 || together == 1 || old[axis] == step * together); axis--) {
            if (together == 1) step = old[axis];
            together *= x->tensor.shape[axis];
        }
        for (; made >= 0 && (covered < together || shape[made] == 1); covered *= shape[made--]) strides[made] = step * covered;
        if (covered != together) return 0;
    }
    return 1;
}

/* ---- copies and sums -------------------------------------------------------------------------------------------------- */

/* A loop over one axis, or over several that are evenly strided on both sides. */
typedef struct loop {
    int64_t size, from, to;
} loop;

typedef struct transfer {
    const st_tape *tape;
    st_dtype dtype; /* for sums; 0: a copy */
    int64_t size;   /* bytes per element */
    int32_t count;
    int32_t is_tiled;           /* the first two loops are a transposition */
    loop loops[ST_LAYOUT_AXES]; /* the innermost first */
} transfer;

/* Returns 0 if there are no elements. */
static int find_loops(transfer *t, int32_t axes, const int64_t *shape, const int64_t *from_strides, const int64_t *to_strides) {
    int64_t dense = 1;
    t->loops[0] = (loop){1, 1, 1};
    for (int32_t axis = axes - 1; axis >= 0; dense *= shape[axis--]) {
        const loop next = {shape[axis], from_strides != NULL ? from_strides[axis] : dense, to_strides != NULL ? to_strides[axis] : dense};
        loop *inner = &t->loops[t->count > 0 ? t->count - 1 : 0];
        if (next.size == 0) return 0;
        if (next.size == 1) continue;
        if (t->count > 0 && next.from == inner->from * inner->size && next.to == inner->to * inner->size)
            inner->size *= next.size;
        else
            t->loops[t->count++] = next;
    }
    if (t->count == 0) t->count = 1;
    return 1;
}

/* With a constant size, the compiler turns memcpy into a load and a store. */
static inline void copy_elements(int64_t size, loop row, const char *from, char *to) {
    char element[16];
    if (row.from == 0 && row.to == 1) {
        memcpy(element, from, (size_t)size);
        for (int64_t i = 0; i < row.size; i++) memcpy(to + i * size, element, (size_t)size);
        return;
    }
    for (int64_t i = 0; i < row.size; i++) memcpy(to + i * row.to * size, from + i * row.from * size, (size_t)size);
}

static void copy_row(int64_t size, loop row, const char *from, char *to) {
    switch (row.from == 1 && row.to == 1 ? 0 : size) {
        case 0: memcpy(to, from, (size_t)(row.size * size)); break;
        case 1: copy_elements(1, row, from, to); break;
        case 2: copy_elements(2, row, from, to); break;
        case 4: copy_elements(4, row, from, to); break;
        case 8: copy_elements(8, row, from, to); break;
        default: copy_elements(16, row, from, to);
    }
}

static void add_row(const transfer *t, loop row, const char *from, char *to) {
    const st_dtype dtype = t->dtype;
    if (row.from == 1 && row.to == 1) {
        st_accumulate(t->tape, dtype, (size_t)row.size, from, to, 1);
    } else if (row.from == 1 && row.to == 0 && (dtype == ST_F32 || dtype == ST_F64)) {
        const st_real_kernels *kernels = t->tape->graph->tapes[dtype == ST_F64].kernels;
        kernels->fill(1, kernels->sum((size_t)row.size, from), to, 1);
    } else if (dtype == ST_F32) {
        for (int64_t i = 0; i < row.size; i++) ((float *)(void *)to)[i * row.to] += ((const float *)(const void *)from)[i * row.from];
    } else if (dtype == ST_F64) {
        for (int64_t i = 0; i < row.size; i++) ((double *)(void *)to)[i * row.to] += ((const double *)(const void *)from)[i * row.from];
    } else {
        for (int64_t i = 0; i < row.size; i++)
            st_accumulate(t->tape, dtype, 1, from + i * row.from * t->size, to + i * row.to * t->size, 1);
    }
}

static void transpose(const transfer *t, const void *from, void *to) {
    const st_product_kernels *kernels = st_product_kernels_for(t->tape->resources->isa);
    const loop along = t->loops[0], across = t->loops[1];
    if (t->size == sizeof(float))
        kernels->transpose_f32((size_t)along.size, (size_t)across.size, from, (size_t)along.from, to, (size_t)across.to);
    else
        kernels->transpose_f64((size_t)along.size, (size_t)across.size, from, (size_t)along.from, to, (size_t)across.to);
}

static void run_loops(const transfer *t, int32_t count, const char *from, char *to) {
    const loop outer = t->loops[count - 1];
    if (count == 2 && t->is_tiled)
        transpose(t, from, to);
    else if (count == 1 && t->dtype == 0)
        copy_row(t->size, outer, from, to);
    else if (count == 1)
        add_row(t, outer, from, to);
    else
        for (int64_t i = 0; i < outer.size; i++) run_loops(t, count - 1, from + i * outer.from * t->size, to + i * outer.to * t->size);
}

/* Sliding windows have short inner loops, which would spend their time on calls. Moves a much longer loop near them to the inside. */
static void lengthen_inner_loop(transfer *t) {
    int32_t longest = 0;
    for (int32_t i = 1; i < t->count && i < 4 && t->loops[i - 1].size <= 4 && t->loops[i - 1].to != 0 && t->loops[i].to != 0; i++)
        if (t->loops[i].size >= 8) longest = i;
    const loop inner = t->loops[longest];
    memmove(t->loops + 1, t->loops, (size_t)longest * sizeof inner);
    t->loops[0] = inner;
}

void st_move_strided(const st_tape *tape, size_t size, int32_t axes, const int64_t *shape, const void *from, const int64_t *from_strides,
                     void *to, const int64_t *to_strides) {
    transfer t = {.tape = tape, .size = (int64_t)size};
    if (!find_loops(&t, axes, shape, from_strides, to_strides)) return;
    /* Moves the source's contiguous axis to the second place, so that the two can be transposed in tiles. */
    const int can_tile = (size == 4 || size == 8) && t.loops[0].from > 1 && to_strides == NULL;
    for (int32_t i = 1; i < t.count && can_tile && !t.is_tiled; i++) {
        const loop second = t.loops[i];
        if (second.from != 1) continue;
        memmove(t.loops + 2, t.loops + 1, (size_t)(i - 1) * sizeof second);
        t.loops[1] = second;
        t.is_tiled = 1;
    }
    if (!t.is_tiled) lengthen_inner_loop(&t);
    run_loops(&t, t.count, from, to);
}

void st_copy_strided(const st_tape *tape, size_t size, int32_t axes, const int64_t *shape, const int64_t *strides, const void *from,
                     void *to) {
    st_move_strided(tape, size, axes, shape, from, strides, to, NULL);
}

void st_add_strided(const st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape, const void *from, const int64_t *from_strides,
                    void *to, const int64_t *to_strides) {
    transfer t = {.tape = tape, .dtype = dtype, .size = st_tensor_dtype_size(dtype)};
    if (!find_loops(&t, axes, shape, from_strides, to_strides)) return;
    lengthen_inner_loop(&t);
    run_loops(&t, t.count, from, to);
}
