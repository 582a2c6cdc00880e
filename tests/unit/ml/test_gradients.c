/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gradients.c - the first and second derivatives of every operation, in f64 against central differences, and in f32 against f64. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { INPUTS = 5, AXES = 4, MOST = 1 << 12 };

typedef struct operation {
    const char *name;
    st_value *(*build)(st_tape *tape, st_value **x);
    int64_t shapes[INPUTS][AXES + 1]; /* each: how many axes, then their sizes */
    int count;                        /* inputs that have a gradient */
    int positive;                     /* they are from 0.5 to 2 */
} operation;

#include "gradient_cases.inc"

/* ---- a loss of any operation ------------------------------------------------------------------------------------------ */

typedef struct numbers {
    int64_t count;
    double inputs[MOST], gradient[MOST]; /* all inputs, one behind the other */
} numbers;

static int64_t count_of(const int64_t *shape) {
    int64_t count = 1;
    for (int64_t axis = 1; axis <= shape[0]; axis++) count *= shape[axis];
    return count;
}

/* The same elements, as a view that lies between others. */
static st_value *with_gaps(st_value *x, const int64_t *shape) {
    const int32_t last = (int32_t)shape[0] - 1;
    return last < 0 ? x : st_value_slice(st_value_concatenate(2, (st_value *[]){x, x}, last), last, 0, shape[last + 1]);
}

/* The sum of the result's elements, each by a weight of its own; gradients too, if they are wanted. */
static double loss_of(const operation *by, st_dtype dtype, numbers *of, int gradients, int views) {
    static double weights[MOST];
    static float narrow[MOST], narrow_weights[MOST];
    st_tape_options options;
    st_tape *tape;
    st_tensor *tensors[INPUTS] = {NULL}, *weight_tensor;
    const st_tensor *result, *gradient;
    st_value *x[INPUTS] = {NULL}, *given[INPUTS];
    double loss = 0;
    st_tape_options_init(&options);
    options.dtype = dtype;
    assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
    for (int64_t i = 0; i < of->count; i++) narrow[i] = (float)of->inputs[i];
    int64_t at = 0;
    for (int i = 0; i < by->count; i++) {
        void *elements = dtype == ST_F32 ? (void *)(narrow + at) : (void *)(of->inputs + at);
        assert_int_equal(st_tensor_view_shaped(NULL, dtype, (int32_t)by->shapes[i][0], by->shapes[i] + 1, elements, &tensors[i]), ST_OK);
        x[i] = st_tape_variable(tape, tensors[i]);
        given[i] = views ? with_gaps(x[i], by->shapes[i]) : x[i];
        at += count_of(by->shapes[i]);
    }
    st_value *y = by->build(tape, given);
    if (st_value_read(y, &result) != ST_OK) fail_msg("%s: %s", by->name, st_last_message());
    const int64_t count = st_tensor_count(result);
    assert_true(count <= MOST);
    for (int64_t i = 0; i < count; i++) narrow_weights[i] = (float)(weights[i] = 1 + 0.5 * sin((double)i * 1.7));
    int64_t shape[8];
    for (int32_t axis = 0; axis < st_tensor_axes(result); axis++) shape[axis] = st_tensor_size(result, axis);
    assert_int_equal(st_tensor_view_shaped(NULL, dtype, st_tensor_axes(result), shape,
                                           dtype == ST_F32 ? (void *)narrow_weights : (void *)weights, &weight_tensor),
                     ST_OK);
    st_value *total = st_value_sum(st_value_multiply(y, st_tape_input(tape, weight_tensor)), ST_ALL_AXES);
    assert_int_equal(st_value_number(total, &loss), ST_OK);
    if (gradients && st_value_backward(total) != ST_OK) fail_msg("%s: %s", by->name, st_last_message());
    at = 0;
    for (int i = 0; i < by->count; i++) {
        if (gradients) {
            const int64_t here = count_of(by->shapes[i]);
            assert_int_equal(st_value_gradient(x[i], &gradient), ST_OK);
            if (here > 0) assert_non_null(gradient);
            for (int64_t j = 0; j < here; j++)
                of->gradient[at + j] = dtype == ST_F32 ? (double)st_tensor_data(gradient)[j] : ((double *)st_tensor_elements(gradient))[j];
            at += here;
        }
        st_tensor_destroy(tensors[i]);
    }
    st_tensor_destroy(weight_tensor);
    st_tape_destroy(tape);
    return loss;
}

/* Views with gaps change no bit. */
static int differs(const operation *by, int is_other_loss, const numbers *got, const numbers *expected) {
    int64_t i = 0;
    while (i < got->count && got->gradient[i] == expected->gradient[i]) i++;
    if (!is_other_loss && i == got->count) return 0;
    print_error("%s: a view gives another %s\n", by->name, is_other_loss ? "result" : "gradient");
    return 1;
}

static void draw_inputs(size_t number, numbers *drawn) {
    const operation *by = &operations[number];
    st_random random;
    st_random_seed(&random, 7 + number);
    drawn->count = 0;
    for (int i = 0; i < by->count; i++) drawn->count += count_of(by->shapes[i]);
    assert_true(drawn->count <= MOST);
    for (int64_t i = 0; i < drawn->count; i++) {
        const double draw = (double)(st_random_next(&random) >> 40) * 0x1p-24;
        drawn->inputs[i] = (double)(float)(by->positive ? 0.5 + 1.5 * draw : 4 * draw - 2);
    }
}

static void test_every_operation(void **state) {
    static numbers exact, single, viewed;
    (void)state;
    int failures = 0;
    for (size_t number = 0; number < sizeof operations / sizeof operations[0]; number++) {
        const operation *by = &operations[number];
        draw_inputs(number, &exact);
        single = exact;
        const double loss = loss_of(by, ST_F64, &exact, 1, 0), narrow_loss = loss_of(by, ST_F32, &single, 1, 0);
        viewed = exact;
        failures += differs(by, loss_of(by, ST_F64, &viewed, 1, 1) != loss, &viewed, &exact);
        failures += differs(by, loss_of(by, ST_F32, &viewed, 1, 1) != narrow_loss, &viewed, &single);
        double largest = 0, worst = 0, worst_single = 0;
        for (int64_t i = 0; i < exact.count; i++) largest = fmax(largest, fabs(exact.gradient[i]));
        for (int64_t i = 0; i < exact.count; i++) {
            const double step = 1e-5, there = exact.inputs[i];
            exact.inputs[i] = there + step;
            const double above = loss_of(by, ST_F64, &exact, 0, 0);
            exact.inputs[i] = there - step;
            const double below = loss_of(by, ST_F64, &exact, 0, 0);
            exact.inputs[i] = there;
            worst = fmax(worst, fabs((above - below) / (2 * step) - exact.gradient[i]));
            worst_single = fmax(worst_single, fabs(single.gradient[i] - exact.gradient[i]));
        }
        if (!(worst <= 1e-6 * largest) || !(worst_single <= 1e-4 * largest)) {
            print_error("%s: f64 is off by %g of %g, f32 by %g\n", by->name, worst, largest, worst_single);
            failures++;
        }
    }
    assert_int_equal(failures, 0);
}

/* ---- gradients of gradients -------------------------------------------------------------------------------------------- */

static double direction_at(int64_t place) { return sin((double)(place * place) + 0.3); }

/* Inputs from `first` on, moved along the direction; or with inputs NULL the direction itself. */
static st_value *moved(st_tape *tape, const int64_t *shape, const double *inputs, int64_t first, double step) {
    const st_tensor *tensor;
    st_value *x = st_tape_space(tape, 0, (int32_t)shape[0], shape + 1, inputs != NULL);
    assert_int_equal(st_value_read(x, &tensor), ST_OK);
    for (int64_t i = 0; i < count_of(shape); i++) {
        const double number = (inputs != NULL ? inputs[first + i] : 0) + step * direction_at(first + i);
        if (st_tensor_dtype(tensor) == ST_F32) st_tensor_data(tensor)[i] = (float)number;
        if (st_tensor_dtype(tensor) == ST_F64) ((double *)st_tensor_elements(tensor))[i] = number;
    }
    return x;
}

/*
 * The gradient of a loss's derivative of order - 1 along the direction, at inputs that are moved along it by `step`. The loss is curved, so
 * that the gradient by a linear operation's result has a gradient. The last way back is recorded, or not.
 */
static void derive(const operation *by, st_dtype dtype, const numbers *at, double step, int order, int records, double *found) {
    st_tape_options options;
    st_tape *tape;
    st_value *x[INPUTS] = {NULL}, *given[INPUTS], *along[INPUTS] = {NULL}, *gradients[INPUTS];
    const st_tensor *tensor;
    st_tape_options_init(&options);
    options.dtype = dtype;
    assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
    for (int64_t i = 0, first = 0; i < by->count; first += count_of(by->shapes[i++])) {
        x[i] = moved(tape, by->shapes[i], at->inputs, first, step);
        given[i] = records ? with_gaps(x[i], by->shapes[i]) : x[i];
        along[i] = moved(tape, by->shapes[i], NULL, first, 1);
    }
    st_value *loss = st_value_sum(st_value_sin(st_value_scale(by->build(tape, given), 0.3)), ST_ALL_AXES);
    for (; order > 0; order--) {
        st_tape_set_recording(tape, order > 1 || records);
        if (st_value_differentiate(loss, NULL, by->count, x, gradients) != ST_OK) fail_msg("%s: %s", by->name, st_last_message());
        loss = st_tape_number(tape, 0);
        for (int i = 0; i < by->count; i++) loss = st_value_add(loss, st_value_sum(st_value_multiply(gradients[i], along[i]), ST_ALL_AXES));
    }
    for (int i = 0; i < by->count; i++) {
        assert_int_equal(st_value_read(gradients[i], &tensor), ST_OK);
        for (int64_t j = 0; j < count_of(by->shapes[i]); j++)
            *found++ = dtype == ST_F32 ? (double)st_tensor_data(tensor)[j] : ((double *)st_tensor_elements(tensor))[j];
    }
    st_tape_destroy(tape);
}

static int is_off(const operation *by, const char *what, int64_t count, const double *found, const double *right, double tolerance) {
    double largest = 0, worst = 0;
    for (int64_t i = 0; i < count; i++) {
        largest = fmax(largest, fabs(right[i]));
        worst = fabs(found[i] - right[i]) <= worst ? worst : isnan(found[i]) ? INFINITY : fabs(found[i] - right[i]);
    }
    if (largest > 0 && worst <= tolerance * largest) return 0;
    print_error("%s: %s is off by %g of %g\n", by->name, what, worst, largest);
    return 1;
}

static void test_gradients_of_gradients(void **state) {
    static numbers at;
    static double found[MOST], right[MOST], below[MOST];
    const double step = 1e-6;
    int failures = 0;
    (void)state;
    for (size_t number = 0; number < sizeof operations / sizeof operations[0]; number++) {
        const operation *by = &operations[number];
        draw_inputs(number, &at);
        derive(by, ST_F64, &at, 0, 1, 0, right);
        derive(by, ST_F64, &at, 0, 1, 1, found);
        failures += is_off(by, "the recorded gradient", at.count, found, right, 1e-10);
        for (int order = 2; order <= 3; order++) {
            derive(by, ST_F64, &at, step, order - 1, 0, right);
            derive(by, ST_F64, &at, -step, order - 1, 0, below);
            for (int64_t i = 0; i < at.count; i++) right[i] = (right[i] - below[i]) / (2 * step);
            derive(by, ST_F64, &at, 0, order, 0, found);
            failures += is_off(by, order == 2 ? "the second derivative" : "the third derivative", at.count, found, right, 1e-5);
            if (order == 2) derive(by, ST_F32, &at, 0, order, 1, found);
            if (order == 2) failures += is_off(by, "that in f32", at.count, found, right, 1e-3);
        }
    }
    assert_int_equal(failures, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_operation), cmocka_unit_test(test_gradients_of_gradients)};
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    st_tensor_destroy(labels);
    st_tensor_destroy(indices);
    st_tensor_destroy(mask);
    st_tensor_destroy(columns);
    st_tensor_destroy(experts);
    return failed;
}
