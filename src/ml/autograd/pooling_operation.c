/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pooling_operation.c - 2-D max pooling. */
#include <string.h>

#include "autograd/device/placement.h"
#include "autograd/higher_order.h"
#include "base/fp_env.h"
#include "tensor/conv_kernels.h"

typedef struct pooling {
    const st_tape *tape;
    const st_image_kernels *kernels;
    size_t height, width, out_height, out_width, window, stride, padding;
    const char *x, *dy;
    char *y, *dx;
    /*
     * For each output, the position of its maximum in the input. It is an int32_t offset in the plane, or if is_2x2_tiling, a uint8_t from
     * 0 to 3 within the 2 x 2 window.
     */
    void *places;
    int add;
} pooling;

/* Whether the windows are 2 x 2 and tile the input exactly. That case has specialized kernels. */
static int is_2x2_tiling(const pooling *p) {
    return p->window == 2 && p->stride == 2 && p->padding == 0 && p->height == 2 * p->out_height && p->width == 2 * p->out_width;
}

static void pool_2x2(void *argument, size_t first, size_t end) {
    const pooling *p = argument;
    const size_t at = first * p->out_height * p->out_width, size = p->tape->size;
    p->kernels->pool((end - first) * p->out_height, p->out_width, p->x + 4 * at * size, p->y + at * size, (uint8_t *)p->places + at);
}

static void unpool_2x2(void *argument, size_t first, size_t end) {
    const pooling *p = argument;
    const size_t at = first * p->out_height * p->out_width, size = p->tape->size;
    p->kernels->unpool((end - first) * p->out_height, p->out_width, p->dy + at * size, (const uint8_t *)p->places + at,
                       p->dx + 4 * at * size, p->add);
}

/* Returns how many elements of window number `place` are inside an axis of `length`, and stores the index of the first in *first. */
static size_t inside(const pooling *p, size_t place, size_t length, size_t *first) {
    const size_t begin = place * p->stride, end = begin + p->window - p->padding;
    *first = begin > p->padding ? begin - p->padding : 0;
    return (end < length ? end : length) - *first;
}

/* Windows at an edge go one by one, and those between them together. */
static void pool_planes(void *argument, size_t first, size_t end) {
    const pooling *p = argument;
    const size_t size = p->tape->size;
    for (size_t row = first * p->out_height; row < end * p->out_height; row++) {
        const char *plane = p->x + row / p->out_height * p->height * p->width * size;
        size_t top, left;
        const size_t lines = inside(p, row % p->out_height, p->height, &top);
        for (size_t col = 0, count; col < p->out_width; col += count) {
            const size_t cols = inside(p, col, p->width, &left), from = top * p->width + left, to = row * p->out_width + col;
            count = cols < p->window ? 1 : (p->width - left - cols) / p->stride + 1;
            p->tape->kernels->pool(count, lines, cols, p->stride, p->width, plane + from * size, (int32_t)from, p->y + to * size,
                                   (int32_t *)p->places + to);
        }
    }
}

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_POOLING(NAME, REAL)                                                                                                         \
    static void unpool_##NAME(void *argument, size_t first, size_t end) {                                                                  \
        const pooling *p = argument;                                                                                                       \
        const size_t count = p->out_height * p->out_width;                                                                                 \
        for (size_t plane = first; plane < end; plane++) {                                                                                 \
            const REAL *dy = (const REAL *)(const void *)p->dy + plane * count;                                                            \
            REAL *dx = (REAL *)(void *)p->dx + plane * p->height * p->width;                                                               \
            for (size_t i = 0; i < count; i++) dx[((const int32_t *)p->places)[plane * count + i]] += dy[i];                               \
        }                                                                                                                                  \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
DEFINE_POOLING(f32, float)
DEFINE_POOLING(f64, double)

static pooling pooling_of(const st_value *x, const st_value *y) {
    const int32_t axes = x->tensor.axes;
    return (pooling){.tape = y->tape,
                     .kernels = st_image_kernels_for(y->tape->resources->isa, y->tape->options.dtype),
                     .height = (size_t)x->tensor.shape[axes - 2],
                     .width = (size_t)x->tensor.shape[axes - 1],
                     .out_height = (size_t)y->tensor.shape[axes - 2],
                     .out_width = (size_t)y->tensor.shape[axes - 1],
                     .window = (size_t)y->params.pooling.window,
                     .stride = (size_t)y->params.pooling.stride,
                     .padding = (size_t)y->params.pooling.padding,
                     .places = y->kept};
}

static void back_max_pool2d(st_value *value) {
    pooling p = pooling_of(value->inputs[0], value);
    p.dx = st_gradient_of(value, 0, &p.add);
    if (p.dx == NULL) return;
    p.dy = value->gradient.elements;
    const size_t places = p.out_height * p.out_width;
    if (is_2x2_tiling(&p)) {
        st_tape_parallel_for(value->tape, st_count_of(value) / places, 2 * (double)places, unpool_2x2, &p);
        return;
    }
    if (!p.add) memset(p.dx, 0, st_count_of(value->inputs[0]) * value->tape->size);
    st_tape_parallel_for(value->tape, st_count_of(value) / places, 2 * (double)places,
                         value->tape->size == sizeof(float) ? unpool_f32 : unpool_f64, &p);
}

static st_value *max_pool2d_rule(st_value *y, st_value *dy, int32_t input) {
    const pooling p = pooling_of(y->inputs[input], y);
    st_value *places = st_zeros(y->tape, ST_I64, 1, (int64_t[]){(int64_t)st_count_of(y)});
    for (size_t i = 0; i < st_count_of(places); i++) {
        const size_t corner = is_2x2_tiling(&p) ? ((const uint8_t *)p.places)[i] : 0;
        const size_t place = is_2x2_tiling(&p)
                                 ? (i / p.out_width * 2 + corner / 2) * p.width + i % p.out_width * 2 + corner % 2
                                 : i / (p.out_height * p.out_width) * p.height * p.width + (size_t)((const int32_t *)p.places)[i];
        st_integers_of(places)[i] = (int64_t)place;
    }
    return st_link_by_zero(st_scatter_add(dy, places, y->inputs[input]), y);
}

static const st_operation max_pool2d_operation = {
    .name = "max_pool2d", .back = back_max_pool2d, .rule = max_pool2d_rule, .keeps = ST_KEEPS_POSITIONS};

st_value *st_value_max_pool2d_padded(st_value *x, int64_t window, int64_t stride, int64_t padding) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_fused("max_pool2d", 1, 1, &x, 0, &tape, &result)) return result;
    const int32_t axes = x->tensor.axes;
    if (padding < 0 || (padding > 0 && padding > window / 2))
        return st_tape_set_error(tape, "max_pool2d", ST_E_ARGUMENT, "padding %lld; it must be from 0 to half of the window size %lld",
                                 (long long)padding, (long long)window);
    const int64_t least = window - 2 * padding > 1 ? window - 2 * padding : 1; /* numbers of an axis */
    if (axes < 2 || window < 1 || stride < 1 || x->tensor.shape[axes - 2] < least || x->tensor.shape[axes - 1] < least ||
        x->tensor.shape[axes - 2] > INT32_MAX / (x->tensor.shape[axes - 1] + 1))
        return st_tape_set_error(tape, "max_pool2d", ST_E_ARGUMENT,
                                 "window size %lld, stride %lld, input %s: the window must fit in the last two axes", (long long)window,
                                 (long long)stride, ST_SHAPE_OF(&x->tensor));
    int64_t shape[ST_TENSOR_AXES];
    memcpy(shape, x->tensor.shape, sizeof shape);
    for (int32_t axis = axes - 2; axis < axes; axis++) shape[axis] = (shape[axis] - (window - 2 * padding)) / stride + 1;
    result = st_record(tape, &max_pool2d_operation, 1, &x, 0, axes, shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    result->params.pooling.window = window;
    result->params.pooling.stride = stride;
    result->params.pooling.padding = padding;
    if (result->device != NULL && st_run_on_device(&st_device_max_pool2d, result, 1, &x)) return st_result_or_error(result);
    pooling p = pooling_of(x, result);
    p.places = result->kept =
        st_tape_alloc(tape, "max_pool2d", st_count_of(result) * (is_2x2_tiling(&p) ? sizeof(uint8_t) : sizeof(int32_t)));
    if (result->kept == NULL) return st_abandon_result(result);
    p.x = x->tensor.elements;
    p.y = result->tensor.elements;
    const size_t places = p.out_height * p.out_width;
    st_tape_parallel_for(tape, st_count_of(result) / places, (double)places * (double)window * (double)window,
                         is_2x2_tiling(&p) ? pool_2x2 : pool_planes, &p);
    return st_finish(result);
}

st_value *st_value_max_pool2d(st_value *x, int64_t window, int64_t stride) { return st_value_max_pool2d_padded(x, window, stride, 0); }
