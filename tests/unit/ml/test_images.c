/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_images.c - convolutions and pooling beside plain loops, on every instruction set and number of threads. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { ROUNDS = 48 / ST_SLOWER, WAYS = 4 };

static const struct {
    const char *disabled;
    int32_t threads;
} ways[WAYS] = {{NULL, 1}, {NULL, 3}, {"avx512", 2}, {"avx512,avx2,neon", 1}};
static st_context *contexts[WAYS];

static double at(const st_tensor *tensor, int64_t i) {
    return st_tensor_dtype(tensor) == ST_F32 ? (double)st_tensor_data(tensor)[i] : ((const double *)st_tensor_elements(tensor))[i];
}

/* Thousandths from -1 to 1, some of them equal; one in `odd` is NaN, where that is not 0. */
static st_tensor *drawn(st_random *random, st_dtype dtype, int32_t axes, const int64_t *shape, uint32_t odd) {
    st_tensor *tensor;
    assert_int_equal(st_tensor_create_shaped(NULL, dtype, axes, shape, NULL, &tensor), ST_OK);
    for (int64_t i = 0; i < st_tensor_count(tensor); i++) {
        const double value = odd > 0 && st_random_chance(random, 1, odd) ? NAN : (double)st_random_between(random, -1000, 1000) / 1000;
        if (dtype == ST_F32)
            st_tensor_data(tensor)[i] = (float)value;
        else
            ((double *)st_tensor_elements(tensor))[i] = value;
    }
    return tensor;
}

typedef struct sizes {
    int64_t x[4], weight[4], y[4], stride, padding;
} sizes;

/*
 * What is seldom drawn. By outputs: bands of a wide image, several pieces of whole images, terms in several parts with a last block of
 * outputs that is not whole, and a stride. Then a weight of 1 x 1, as a product. Then many channels, for the backward pass: several groups
 * and bands with a shorter last one; uneven pieces of images; 1 x 1 on small planes; strides that skip pixels, have phases of several
 * sizes, or a phase that meets only padding; and more padding than kernel. Last, short lines: of interleaved images, and of uneven pieces.
 */
static const sizes rare[] = {
    {{1, 4, 29, 31}, {32, 4, 3, 3}, {1, 32, 29, 31}, 1, 1},   {{5, 4, 13, 15}, {25, 4, 3, 3}, {5, 25, 13, 15}, 1, 1},
    {{2, 35, 7, 7}, {57, 35, 3, 3}, {2, 57, 7, 7}, 1, 1},     {{1, 3, 60, 57}, {26, 3, 4, 3}, {1, 26, 30, 29}, 2, 1},
    {{2, 5, 12, 11}, {17, 5, 1, 1}, {2, 17, 12, 11}, 1, 0},   {{1, 59, 29, 29}, {65, 59, 3, 2}, {1, 65, 29, 30}, 1, 1},
    {{7, 32, 11, 11}, {64, 32, 2, 4}, {7, 64, 12, 10}, 1, 1}, {{3, 445, 3, 5}, {70, 445, 1, 1}, {3, 70, 3, 5}, 1, 0},
    {{2, 64, 7, 8}, {257, 64, 1, 1}, {2, 257, 4, 4}, 2, 0},   {{2, 32, 8, 7}, {120, 32, 3, 3}, {2, 120, 4, 4}, 2, 1},
    {{1, 32, 1, 9}, {256, 32, 3, 2}, {1, 256, 1, 4}, 3, 1},   {{1, 63, 2, 3}, {66, 63, 2, 2}, {1, 66, 7, 8}, 1, 3},
    {{4, 32, 5, 3}, {32, 32, 3, 3}, {4, 32, 5, 3}, 1, 1},     {{91, 25, 3, 3}, {25, 25, 3, 3}, {91, 25, 3, 3}, 1, 1}};
enum { RARE = sizeof rare / sizeof *rare };

static sizes sizes_of(st_random *random) {
    sizes s = {.stride = st_random_between(random, 1, 1 + st_random_between(random, 0, 3)), .padding = st_random_between(random, 0, 3)};
    const int wide = st_random_chance(random, 1, 10); /* in several bands */
    s.x[0] = wide ? 1 : st_random_between(random, 1, 10);
    s.x[1] = s.weight[1] = wide ? 3 : st_random_between(random, 1, 9);
    s.weight[0] = wide ? 2 : st_random_between(random, 1, 36);
    for (int axis = 2; axis < 4; axis++) {
        s.x[axis] = wide ? 115 : st_random_between(random, 1, 17);
        s.weight[axis] = st_random_between(random, 1, s.x[axis] + 2 * s.padding < 5 ? s.x[axis] + 2 * s.padding : 5);
        s.y[axis] = (s.x[axis] + 2 * s.padding - s.weight[axis]) / s.stride + 1;
    }
    s.y[0] = s.x[0];
    s.y[1] = s.weight[0];
    return s;
}

/*
 * A convolution's value and its gradients by x, weight and bias, all twice as large as they would be, and for each the sum of its terms'
 * magnitudes behind it.
 */
static void plain_convolution(const sizes *s, st_tensor *const *in, const st_tensor *dy, double *const *out) {
    const int64_t places = s->y[2] * s->y[3], inside = s->x[2] * s->x[3], squares = s->weight[2] * s->weight[3];
    int64_t counts[4] = {st_tensor_count(dy), st_tensor_count(in[0]), st_tensor_count(in[1]), s->y[1]};
    for (int64_t i = 0; i < counts[0]; i++) {
        const int64_t image = i / places / s->y[1], output = i / places % s->y[1], row = i % places / s->y[3], col = i % s->y[3];
        const double from = 2 * at(dy, i), bias = at(in[2], output);
        double sum = bias, sizes_sum = fabs(bias);
        for (int64_t term = 0; term < s->weight[1] * squares; term++) {
            const int64_t channel = term / squares, up = row * s->stride + term % squares / s->weight[3] - s->padding,
                          left = col * s->stride + term % s->weight[3] - s->padding;
            if (up < 0 || up >= s->x[2] || left < 0 || left >= s->x[3]) continue;
            const int64_t x_at = (image * s->x[1] + channel) * inside + up * s->x[3] + left, w_at = output * s->weight[1] * squares + term;
            const double x = at(in[0], x_at), w = at(in[1], w_at);
            sum += x * w;
            sizes_sum += fabs(x * w);
            out[1][x_at] += w * from;
            out[1][counts[1] + x_at] += fabs(w * from);
            out[2][w_at] += x * from;
            out[2][counts[2] + w_at] += fabs(x * from);
        }
        out[0][i] = 2 * sum;
        out[0][counts[0] + i] = 2 * sizes_sum;
        out[3][output] += from;
        out[3][counts[3] + output] += fabs(from);
    }
}

static void check_near(const st_tensor *found, const double *expected, const char *what) {
    const int64_t count = st_tensor_count(found);
    const double epsilon = st_tensor_dtype(found) == ST_F32 ? (double)FLT_EPSILON : DBL_EPSILON;
    for (int64_t i = 0; i < count; i++)
        if (!(fabs(at(found, i) - expected[i]) <= 30 * epsilon * expected[count + i]))
            fail_msg("%s: element %lld is %g, not %g", what, (long long)i, at(found, i), expected[i]);
}

static void test_convolutions(void **state) {
    st_random random;
    (void)state;
    st_random_seed(&random, 17);
    for (int round = 0; round < ROUNDS + 2 * RARE; round++) {
        const sizes s = round < ROUNDS ? sizes_of(&random) : rare[(round - ROUNDS) / 2];
        const int is_double = round < ROUNDS ? st_random_chance(&random, 1, 3) : round % 2;
        const st_dtype dtype = is_double ? ST_F64 : ST_F32;
        st_tensor *in[] = {drawn(&random, dtype, 4, s.x, 0), drawn(&random, dtype, 4, s.weight, 0), drawn(&random, dtype, 1, s.y + 1, 0)};
        st_tensor *dy = drawn(&random, dtype, 4, s.y, 0);
        double *expected[4];
        void *first[4] = {NULL};
        for (int i = 0; i < 4; i++) expected[i] = calloc((size_t)(i == 0 ? st_tensor_count(dy) : st_tensor_count(in[i - 1])), 16);
        plain_convolution(&s, in, dy, expected);
        for (int way = 0; way < WAYS; way++) {
            st_tape_options options;
            st_tape *tape;
            st_value *values[4];
            st_tape_options_init(&options);
            options.dtype = dtype;
            assert_int_equal(st_tape_create(contexts[way], &options, &tape), ST_OK);
            for (int i = 0; i < 3; i++) values[i + 1] = st_tape_variable(tape, in[i]);
            values[0] = st_value_add(st_value_conv2d(values[1], values[2], values[3], s.stride, s.padding),
                                     st_value_conv2d(values[1], values[2], values[3], s.stride, s.padding));
            if (st_value_backward_from(values[0], dy) != ST_OK) fail_msg("%s", st_last_message());
            for (int i = 0; i < 4; i++) {
                static const char *const names[] = {"y", "by x", "by weight", "by bias"};
                const st_tensor *found;
                assert_int_equal(i == 0 ? st_value_read(values[0], &found) : st_value_gradient(values[i], &found), ST_OK);
                check_near(found, expected[i], names[i]);
                const size_t bytes = (size_t)(st_tensor_count(found) * st_dtype_size(dtype));
                if (way == 0) memcpy(first[i] = malloc(bytes), st_tensor_elements(found), bytes);
                if (way == 1) assert_memory_equal(first[i], st_tensor_elements(found), bytes);
            }
            st_tape_destroy(tape);
        }
        for (int i = 0; i < 4; i++) {
            free(first[i]);
            free(expected[i]);
            st_tensor_destroy(i < 3 ? in[i] : dy);
        }
    }
}

/* ---- pooling ---------------------------------------------------------------------------------------------------------- */

/* The place of the largest in a square, the first of equals; NaN is largest. */
static int64_t largest_place(const st_tensor *x, int64_t plane, int64_t top, int64_t left, int64_t window) {
    const int64_t height = st_tensor_size(x, 1), width = st_tensor_size(x, 2);
    int64_t best = -1;
    for (int64_t i = 0; i < window * window; i++) {
        const int64_t row = top + i / window, col = left + i % window, place = (plane * height + row) * width + col;
        if (row < 0 || row >= height || col < 0 || col >= width) continue;
        if (best < 0 || at(x, place) > at(x, best) || (isnan(at(x, place)) && !isnan(at(x, best)))) best = place;
    }
    return best;
}

static void check_pooling(st_context *context, st_random *random, int64_t window, int64_t stride, int twice) {
    const st_dtype dtype = st_random_chance(random, 1, 3) ? ST_F64 : ST_F32;
    const int64_t fours = window == 2 && stride == 2 && st_random_chance(random, 3, 4);
    const int64_t padding = fours ? 0 : st_random_between(random, 0, window / 2), least = window > 2 * padding ? window - 2 * padding : 1;
    const int64_t in[] = {st_random_between(random, 1, 9), least + st_random_between(random, 0, 20) * (1 + fours),
                          least + st_random_between(random, 0, 20) * (1 + fours)};
    const int64_t out[] = {in[0], (in[1] + 2 * padding - window) / stride + 1, (in[2] + 2 * padding - window) / stride + 1};
    st_tensor *x = drawn(random, dtype, 3, in, 50), *dy = drawn(random, dtype, 3, out, 0);
    double *by_x = calloc((size_t)st_tensor_count(x), sizeof(double));
    const st_tensor *found;
    st_tape_options options;
    st_tape *tape;
    st_tape_options_init(&options);
    options.dtype = dtype;
    options.any = 1;
    assert_int_equal(st_tape_create(context, &options, &tape), ST_OK);
    st_value *value = st_tape_variable(tape, x), *y = st_value_max_pool2d_padded(value, window, stride, padding);
    assert_int_equal(st_value_read(y, &found), ST_OK);
    for (int64_t i = 0; i < st_tensor_count(found); i++) {
        const int64_t plane = i / (out[1] * out[2]), row = i / out[2] % out[1], col = i % out[2];
        const int64_t best = largest_place(x, plane, row * stride - padding, col * stride - padding, window);
        assert_true(at(found, i) == at(x, best) || (isnan(at(found, i)) && isnan(at(x, best))));
        by_x[best] += at(dy, i) * (1 + twice);
    }
    if (twice)
        y = st_value_add(y,
                         padding ? st_value_max_pool2d_padded(value, window, stride, padding) : st_value_max_pool2d(value, window, stride));
    assert_int_equal(st_value_backward_from(y, dy), ST_OK);
    assert_int_equal(st_value_gradient(value, &found), ST_OK);
    for (int64_t i = 0; i < st_tensor_count(x); i++) assert_true(fabs(at(found, i) - by_x[i]) <= 1e-5);
    free(by_x);
    st_tape_destroy(tape);
    st_tensor_destroy(x);
    st_tensor_destroy(dy);
}

static void test_pooling(void **state) {
    st_random random;
    (void)state;
    st_random_seed(&random, 18);
    for (int round = 0; round < 2 * ROUNDS; round++) {
        const int64_t window = st_random_chance(&random, 1, 2) ? 2 : st_random_between(&random, 1, 5);
        check_pooling(contexts[round % WAYS], &random, window, st_random_chance(&random, 2, 3) ? window : st_random_between(&random, 1, 5),
                      round / WAYS % 2);
    }
}

static int open_contexts(void **state) {
    (void)state;
    for (int i = 0; i < WAYS; i++) {
        const st_context_options options = {.struct_size = sizeof options,
                                            .threads = ways[i].threads,
                                            .cpu_disable = ways[i].disabled,
                                            .heuristics = ST_HEURISTICS_NONE,
                                            .wgpu_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return -1;
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < WAYS; i++) st_context_destroy(contexts[i]);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_convolutions), cmocka_unit_test(test_pooling)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
