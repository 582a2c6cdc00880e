/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_value_functions.c - functions of elements where they have corners: values and gradients as PyTorch has them, on any instruction set.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

static void assert_says(const char *part) {
    if (strstr(st_last_message(), part) == NULL) fail_msg("\"%s\" does not say \"%s\"", st_last_message(), part);
}

static st_tensor *vector(st_dtype dtype, int64_t count, const void *elements) {
    st_tensor *tensor;
    assert_int_equal(st_tensor_create_shaped(NULL, dtype, 1, &count, elements, &tensor), ST_OK);
    return tensor;
}

static st_tape *open_tape(st_dtype dtype) {
    st_tape_options options;
    st_tape *tape;
    st_tape_options_init(&options);
    options.dtype = dtype;
    options.any = 1;
    assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
    return tape;
}

/* ---- corners ---------------------------------------------------------------------------------------------------------- */

typedef struct corner {
    const char *name;
    st_value *(*of)(st_value *a, st_value *b);
    double a, b, value, by_a, by_b;
} corner;

static st_value *absolute(st_value *a, st_value *b) { return (void)b, st_value_abs(a); }
static st_value *clamp(st_value *a, st_value *b) { return (void)b, st_value_clamp(a, -1, 2); }
static st_value *at_least(st_value *a, st_value *b) { return (void)b, st_value_clamp(a, 0, INFINITY); }
static st_value *crossed(st_value *a, st_value *b) { return (void)b, st_value_clamp(a, 2, -1); }

/* What PyTorch gives. */
static const corner corners[] = {
    {"abs", absolute, 0, 0, 0, 0, 0},
    {"abs", absolute, -3, 0, 3, -1, 0},
    {"clamp", clamp, -1, 0, -1, 1, 0},
    {"clamp", clamp, 2, 0, 2, 1, 0},
    {"clamp", clamp, 2.5, 0, 2, 0, 0},
    {"clamp", clamp, NAN, 0, NAN, 0, 0},
    {"clamp from below", at_least, -7, 0, 0, 0, 0},
    {"clamp from below", at_least, 7, 0, 7, 1, 0},
    {"clamp with crossed bounds", crossed, 0, 0, -1, 0, 0},
    {"minimum", st_value_minimum, 3, 3, 3, 0.5, 0.5},
    {"minimum", st_value_minimum, 1, 3, 1, 1, 0},
    {"maximum", st_value_maximum, 3, 3, 3, 0.5, 0.5},
    {"pow", st_value_pow, -3, 2, 9, -6, NAN},
    {"pow", st_value_pow, -2, 3, -8, 12, NAN},
    {"pow", st_value_pow, -2, -1, -0.5, -0.25, NAN},
    {"pow", st_value_pow, -2, 0.5, NAN, NAN, NAN},
    {"pow", st_value_pow, 0, 2.5, 0, 0, 0},
    {"pow", st_value_pow, 0, 1, 0, 1, 0},
    {"pow", st_value_pow, 0, 0, 1, 0, 0},
    {"pow", st_value_pow, 7, 0, 1, 0, 1.9459101490553132},
    {"pow", st_value_pow, 0, -1, INFINITY, -INFINITY, -INFINITY},
    {"pow", st_value_pow, 4, 0.5, 2, 0.25, 2.772588722239781},
};

static int is_near(double got, double expected) {
    return isnan(expected) ? isnan(got) : got == expected || fabs(got - expected) <= 1e-6 * fabs(expected);
}

static double gradient_of(st_value *value) {
    const st_tensor *gradient;
    assert_int_equal(st_value_gradient(value, &gradient), ST_OK);
    if (gradient == NULL) return 0;
    const void *elements = st_tensor_elements(gradient);
    return st_tensor_dtype(gradient) == ST_F32 ? (double)*(const float *)elements : *(const double *)elements;
}

/* Numbers alone, and five of them with one number: both ways that loops go. */
static void test_corners(void **state) {
    (void)state;
    for (size_t i = 0; i < 4 * sizeof corners / sizeof corners[0]; i++) {
        const corner *c = &corners[i / 4];
        const st_dtype dtype = i % 2 ? ST_F32 : ST_F64;
        const int64_t count = i / 2 % 2 ? 5 : 1;
        float narrow[5], narrow_b = (float)c->b;
        double wide[5];
        for (int at = 0; at < 5; at++) narrow[at] = (float)(wide[at] = c->a);
        st_tape *tape = open_tape(dtype);
        st_tensor *a = vector(dtype, count, dtype == ST_F32 ? (void *)narrow : (void *)wide);
        st_tensor *b = vector(dtype, 1, dtype == ST_F32 ? (const void *)&narrow_b : (const void *)&c->b);
        st_value *x = st_tape_variable(tape, a), *y = st_tape_variable(tape, b);
        double value;
        st_value *sum = st_value_sum(c->of(x, y), ST_ALL_AXES);
        assert_int_equal(st_value_number(sum, &value), ST_OK);
        assert_int_equal(st_value_backward(sum), ST_OK);
        const double by_a = gradient_of(x), by_b = gradient_of(y);
        if (!is_near(value, (double)count * c->value) || !is_near(by_a, c->by_a) || !is_near(by_b, (double)count * c->by_b))
            fail_msg("%s of %g and %g in %s, %d times: %g with gradients %g and %g", c->name, c->a, c->b, st_dtype_name(dtype), (int)count,
                     value, by_a, by_b);
        st_tape_destroy(tape);
        st_tensor_destroy(a);
        st_tensor_destroy(b);
    }
}

/* ---- whole numbers as results ----------------------------------------------------------------------------------------- */

static void expect(st_value *value, int64_t count, const int64_t *numbers) {
    const st_tensor *tensor;
    if (st_value_read(value, &tensor) != ST_OK) fail_msg("%s", st_last_message());
    assert_int_equal(st_tensor_dtype(tensor), ST_I64);
    assert_int_equal(st_tensor_count(tensor), count);
    assert_memory_equal(st_tensor_elements(tensor), numbers, (size_t)count * sizeof *numbers);
}

static void test_comparisons(void **state) {
    (void)state;
    st_tape *tape = open_tape(ST_F32);
    double number;
    st_tensor *const all[] = {vector(ST_F32, 5, (float[]){1, 2, NAN, -0.0f, INFINITY}), vector(ST_F32, 5, (float[]){1, 1, NAN, 0, 3}),
                              vector(ST_I64, 3, (int64_t[]){1, 5, 2}), vector(ST_I64, 3, (int64_t[]){1, 6, (int64_t)1 << 60})};
    st_value *a = st_tape_input(tape, all[0]), *b = st_tape_input(tape, all[1]), *two = st_tape_number(tape, 2);
    st_value *whole = st_tape_input(tape, all[2]), *other = st_tape_input(tape, all[3]);
    expect(st_value_less(b, a), 5, (int64_t[]){0, 1, 0, 0, 1});
    expect(st_value_less_equal(b, a), 5, (int64_t[]){1, 1, 0, 1, 1});
    expect(st_value_equal(a, b), 5, (int64_t[]){1, 0, 0, 1, 0});
    expect(st_value_less(a, two), 5, (int64_t[]){1, 0, 0, 1, 0});
    expect(st_value_less(two, a), 5, (int64_t[]){0, 0, 0, 0, 1});
    expect(st_value_less(whole, other), 3, (int64_t[]){0, 1, 1});
    /* How many are right, as a share. */
    st_value *right = st_value_where(st_value_equal(whole, other), st_tape_number(tape, 1), st_tape_number(tape, 0));
    assert_int_equal(st_value_number(st_value_mean(right, ST_ALL_AXES), &number), ST_OK);
    assert_true(fabs(number - 1.0 / 3) < 1e-6);
    st_value_equal(whole, a);
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("equal: elements of i64 and of f32");
    st_tape_clear(tape);
    st_value_clamp(st_tape_input(tape, all[0]), 0, NAN);
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("clamp: most is NaN");
    st_tape_destroy(tape);
    for (int i = 0; i < 4; i++) st_tensor_destroy(all[i]);
}

/* Beside a plain search, along each axis, with many equal numbers and some NaN. */
static void test_argmax(void **state) {
    (void)state;
    static const int64_t shape[] = {3, 700, 2};
    enum { COUNT = 3 * 700 * 2 };
    static float narrow[COUNT];
    static double wide[COUNT];
    static int64_t whole[COUNT];
    const void *const elements[] = {narrow, wide, whole};
    st_random random;
    st_random_seed(&random, 5);
    for (int i = 0; i < COUNT; i++) {
        whole[i] = (int64_t)(st_random_next(&random) % 50) - 70;
        wide[i] = i % 1801 == 1800 ? NAN : (double)whole[i];
        narrow[i] = (float)wide[i];
    }
    for (int type = 0; type < 3; type++)
        for (int32_t axis = 0; axis < 4; axis++) {
            st_tape *tape = open_tape(type == 1 ? ST_F64 : ST_F32);
            st_tensor *x;
            static int64_t expected[COUNT];
            const int32_t axes = axis == 3 ? 1 : 3; /* of all elements: as one row, too */
            const int64_t all = COUNT, size = axis == 3 ? COUNT : shape[axis];
            int64_t inner = 1;
            for (int32_t i = axis + 1; i < 3; i++) inner *= shape[i];
            assert_int_equal(st_tensor_create_shaped(NULL, (st_dtype[]){ST_F32, ST_F64, ST_I64}[type], axes, axis == 3 ? &all : shape,
                                                     elements[type], &x),
                             ST_OK);
            for (int64_t i = 0; i < COUNT / size; i++) {
                const int64_t start = i / inner * size * inner + i % inner;
                int64_t best = 0;
                for (int64_t at = 1; at < size; at++) {
                    const double here = type == 2 ? (double)whole[start + at * inner] : wide[start + at * inner];
                    const double most = type == 2 ? (double)whole[start + best * inner] : wide[start + best * inner];
                    if (here > most || (isnan(here) && !isnan(most))) best = at;
                }
                expected[i] = best;
            }
            expect(st_value_argmax(st_tape_input(tape, x), axis == 3 ? ST_ALL_AXES : axis), COUNT / size, expected);
            st_tape_destroy(tape);
            st_tensor_destroy(x);
        }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_corners), cmocka_unit_test(test_comparisons), cmocka_unit_test(test_argmax)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
