/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_autograd.c - tapes: mistakes, numbers that are not finite, memory, and a model that learns. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "autograd/tape.h"
#include "failing_host.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

static st_tensor *shaped(st_dtype dtype, int32_t axes, const int64_t *shape, const void *elements) {
    st_tensor *tensor;
    assert_int_equal(st_tensor_create_shaped(NULL, dtype, axes, shape, elements, &tensor), ST_OK);
    return tensor;
}

static void assert_says(const char *part) {
    if (strstr(st_last_message(), part) == NULL) fail_msg("\"%s\" does not say \"%s\"", st_last_message(), part);
}

/* ---- mistakes --------------------------------------------------------------------------------------------------------- */

static void test_the_first_mistake_stays(void **state) {
    (void)state;
    st_tape *tape, *other;
    const st_tensor *read;
    double number;
    st_tensor *a = shaped(ST_F32, 2, (int64_t[]){2, 3}, NULL), *b = shaped(ST_F32, 2, (int64_t[]){4, 5}, NULL);
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    assert_int_equal(st_tape_create(NULL, NULL, &other), ST_OK);
    st_value *x = st_tape_variable(tape, a), *y = st_tape_input(tape, b);
    st_value *wrong = st_value_relu(st_value_matmul(x, y));
    st_value_softmax(st_value_reshape(wrong, 1, (int64_t[]){7}));
    assert_int_equal(st_value_backward(wrong), ST_E_ARGUMENT);
    assert_says("matmul: 2 x 3 by 4 x 5");
    assert_int_equal(st_value_read(x, &read), ST_E_ARGUMENT);
    assert_null(read);
    st_tape_clear(tape);
    assert_int_equal(st_tape_status(tape), ST_OK);

    x = st_tape_number(tape, 1);
    assert_int_equal(st_value_read(st_value_attention(x, st_tape_input(tape, a), x, 1, 0), &read), ST_E_ARGUMENT);
    assert_says("q is one number, k 2 x 3 and v one number");
    st_tape_clear(tape);

    x = st_tape_variable(tape, a);
    assert_int_equal(st_value_backward(x), ST_E_ARGUMENT);
    assert_says("2 x 3; it must be a single number");
    assert_int_equal(st_value_number(x, &number), ST_E_ARGUMENT);
    assert_int_equal(st_value_backward(st_value_sum(st_tape_input(tape, b), ST_ALL_AXES)), ST_E_ARGUMENT);
    assert_says("this value depends on no parameter or variable");
    st_value_add(x, st_tape_input(other, a));
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("another tape");
    st_tape_clear(tape);
    st_value_add(st_tape_input(tape, a), NULL);
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("add: input 1 is NULL");
    assert_null(st_value_exp(NULL));
    assert_int_equal(st_value_backward(NULL), ST_E_ARGUMENT);
    st_tape_destroy(tape);
    st_tape_destroy(other);
    st_tensor_destroy(a);
    st_tensor_destroy(b);
}

static void test_indices_are_looked_at(void **state) {
    (void)state;
    st_tape *tape;
    st_tensor *scores = shaped(ST_F32, 2, (int64_t[]){2, 3}, NULL), *labels = shaped(ST_I64, 1, (int64_t[]){2}, (int64_t[]){0, 3});
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_value_cross_entropy(st_tape_input(tape, scores), st_tape_input(tape, labels));
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("label 1 is 3; there are 3 classes");
    st_tape_clear(tape);
    st_value_rows(st_tape_input(tape, scores), st_tape_input(tape, labels));
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("index 1 is 3; the table has 2 rows");
    st_tape_clear(tape);
    st_value_exp(st_tape_input(tape, labels));
    assert_says("index 1"); /* messages come when they are asked for */
    assert_int_equal(st_tape_status(tape), ST_E_ARGUMENT);
    assert_says("exp: input 0 has elements of i64");
    st_tape_destroy(tape);
    st_tensor_destroy(scores);
    st_tensor_destroy(labels);
}

static void test_what_is_not_finite_is_named(void **state) {
    (void)state;
    st_tape *tape;
    st_model *model;
    st_value *weight;
    const st_tensor *gradient;
    st_tensor *large = shaped(ST_F32, 1, (int64_t[]){2}, (float[]){1, 200}), *none = shaped(ST_F32, 1, (int64_t[]){2}, NULL);
    st_parameter_options options;
    st_parameter_options_init(&options);
    options.initial = ST_INITIAL_ONES;
    assert_int_equal(st_model_create(NULL, 1, &model), ST_OK);
    assert_int_equal(st_model_add(model, "weight", &options, 1, (int64_t[]){2}, &weight), ST_OK);
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_value *x = st_value_multiply(weight, st_tape_input(tape, large));
    assert_int_equal(st_value_backward(st_value_mean(st_value_relu(st_value_exp(x)), ST_ALL_AXES)), ST_E_RANGE);
    assert_says("exp, 2, is the first");
    st_tape_clear(tape);
    /* The slope of a root at 0. */
    x = st_value_multiply(weight, st_tape_input(tape, none));
    assert_int_equal(st_value_backward(st_value_sum(st_value_scale(st_value_sqrt(x), 2), ST_ALL_AXES)), ST_E_RANGE);
    assert_says("comes from sqrt");
    assert_int_equal(st_value_gradient(weight, &gradient), ST_OK);
    assert_null(gradient);
    st_tape_destroy(tape);
    st_model_destroy(model);
    st_tensor_destroy(large);
    st_tensor_destroy(none);
}

/* ---- learning --------------------------------------------------------------------------------------------------------- */

enum { POINTS = 96, STEPS = 150 / ST_SLOWER };

/* Three arms of a spiral: no line parts them. */
static void make_spiral(float *points, int64_t *labels) {
    for (int i = 0; i < POINTS; i++) {
        const int place = i / 3 + 1, last = POINTS / 3; /* on the arm */
        const double far = (double)place / last, turn = 2.1 * (i % 3) + 4 * far;
        points[2 * i] = (float)(far * cos(turn));
        points[2 * i + 1] = (float)(far * sin(turn));
        labels[i] = i % 3;
    }
}

static st_value *classify(st_model *model, st_value *x) {
    st_value *hidden = st_value_dropout(st_layer_norm(model, "norm", st_value_tanh(st_layer_linear(model, "first", x, 64))), 0.05);
    return st_layer_linear(model, "last", st_value_gelu(st_layer_linear(model, "second", hidden, 64)), 3);
}

/* Trains for some steps and copies a layer's weights; returns the last loss. *events: what was asked of the host from the third step on. */
static double train(int threads, int steps, float weights[64 * 64], int64_t *events) {
    static float points[2 * POINTS];
    static int64_t labels[POINTS];
    st_failing_host host;
    st_context *context;
    st_tape *tape;
    st_model *model;
    st_optimiser *optimiser;
    st_optimiser_options options;
    double loss = 0;
    make_spiral(points, labels);
    st_failing_host_open(&host, 0);
    const st_context_options context_options = {.struct_size = sizeof context_options,
                                                .threads = threads,
                                                .host = &host.host,
                                                .heuristics = ST_HEURISTICS_NONE,
                                                .wgpu_library = "none"};
    assert_int_equal(st_context_create(&context_options, &context), ST_OK);
    assert_int_equal(st_tape_create(context, NULL, &tape), ST_OK);
    assert_int_equal(st_model_create(context, 5, &model), ST_OK);
    st_optimiser_options_init(&options, ST_OPTIMISER_ADAMW);
    options.rate = 1e-2;
    options.largest_norm = 1;
    assert_int_equal(st_optimiser_create(model, &options, &optimiser), ST_OK);
    st_tensor *x = shaped(ST_F32, 2, (int64_t[]){POINTS, 2}, points), *y = shaped(ST_I64, 1, (int64_t[]){POINTS}, labels);
    int64_t before = 0;
    for (int step = 0; step < steps; step++) {
        if (step == 2) before = host.events;
        st_tape_clear(tape);
        st_value *wrong = st_value_cross_entropy(classify(model, st_tape_input(tape, x)), st_tape_input(tape, y));
        if (st_value_backward(wrong) != ST_OK || st_optimiser_step(optimiser) != ST_OK) fail_msg("%s", st_last_message());
        assert_int_equal(st_value_number(wrong, &loss), ST_OK);
    }
    *events = host.events - before;
    const st_tensor *second;
    assert_int_equal(st_value_read(st_model_find(model, "second.weight"), &second), ST_OK);
    memcpy(weights, st_tensor_data(second), 64 * 64 * sizeof *weights);
    st_tensor_destroy(x);
    st_tensor_destroy(y);
    st_optimiser_destroy(optimiser);
    st_tape_destroy(tape);
    st_model_destroy(model);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&host));
    return loss;
}

static void test_learning_is_the_same_on_any_number_of_threads(void **state) {
    static float weights[3][64 * 64];
    (void)state;
    double loss = 0;
    for (int threads = 1; threads <= 3; threads++) {
        int64_t events;
        loss = train(threads, STEPS, weights[threads - 1], &events);
        assert_int_equal(events, 0); /* nothing is allocated once the shapes are known */
        assert_memory_equal(weights[0], weights[threads - 1], sizeof weights[0]);
    }
    assert_true(loss < (ST_SLOWER == 1 ? 0.1 : 1));
}

static void test_no_memory(void **state) {
    (void)state;
    st_failing_host host;
    int steps_done = 0;
    for (int64_t nth = 1; steps_done == 0; nth++) {
        st_context *context;
        st_tape *tape = NULL;
        st_model *model = NULL;
        st_optimiser *optimiser = NULL;
        st_optimiser_options options;
        st_failing_host_open(&host, 0);
        const st_context_options context_options = {.struct_size = sizeof context_options,
                                                    .threads = 1,
                                                    .host = &host.host,
                                                    .heuristics = ST_HEURISTICS_NONE,
                                                    .wgpu_library = "none"};
        assert_int_equal(st_context_create(&context_options, &context), ST_OK);
        host.fail_from = host.events + nth; /* a smaller block may do where a large one is refused: so all after it, too */
        st_optimiser_options_init(&options, ST_OPTIMISER_ADAM);
        st_tensor *x = shaped(ST_F32, 3, (int64_t[]){2, 4, 6}, NULL), *y = shaped(ST_I64, 1, (int64_t[]){8}, (int64_t[8]){0, 1, 1});
        st_status status = st_tape_create(context, NULL, &tape);
        if (status == ST_OK) status = st_model_create(context, 5, &model);
        if (status == ST_OK) status = st_optimiser_create(model, &options, &optimiser);
        if (status == ST_OK) {
            st_value *hidden = st_layer_attention(model, "attention", st_tape_input(tape, x), 2, 1);
            status = st_value_backward(st_value_cross_entropy(st_value_reshape(hidden, 2, (int64_t[]){-1, 6}), st_tape_input(tape, y)));
        }
        if (status == ST_OK) status = st_optimiser_step(optimiser);
        assert_int_equal(status, host.failures > 0 ? ST_E_MEMORY : ST_OK);
        steps_done = status == ST_OK;
        st_optimiser_destroy(optimiser);
        st_tape_destroy(tape);
        st_model_destroy(model);
        st_context_destroy(context);
        st_tensor_destroy(x);
        st_tensor_destroy(y);
        assert_true(st_failing_host_close(&host));
    }
}

/* ---- held values ------------------------------------------------------------------------------------------------------ */

static void test_held_values_end_with_their_holders(void **state) {
    (void)state;
    st_tape *tape;
    st_tape_options options;
    const st_tensor *gradient;
    st_tensor *one = shaped(ST_F32, 1, (int64_t[]){1000}, NULL);
    st_tape_options_init(&options);
    options.held = 1;
    assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
    st_value *x = st_tape_variable(tape, one), *y = st_value_exp(x);
    for (int i = 0; i < 10000; i++) { /* a long chain, which ends without recursion */
        st_value *next = st_value_scale(y, 0.9999);
        st_value_release(y);
        y = next;
    }
    const size_t most = tape->graph->arena.used;
    st_value *sum = st_value_sum(y, ST_ALL_AXES);
    assert_int_equal(st_value_backward(sum), ST_OK);
    assert_true(tape->graph->arena.used < most / 100); /* what was gone through was let go */
    assert_int_equal(st_value_gradient(x, &gradient), ST_OK);
    assert_true(fabs((double)st_tensor_data(gradient)[7] - pow(0.9999, 10000)) < 1e-4);
    assert_int_equal(st_value_backward(sum), ST_E_STATE);
    st_value *again = st_value_sum(y, ST_ALL_AXES);
    assert_int_equal(st_value_backward(again), ST_E_STATE);
    assert_says("freed by an earlier backward pass");
    st_value *const all[] = {x, y, sum, again};
    for (int i = 0; i < 4; i++) st_value_release(all[i]);
    st_tape_clear(tape);
    assert_null(tape->graph->first);
    st_tape_destroy(tape);
    st_tensor_destroy(one);
}

/* A sum needs no element for its way back, and a product its factors. */
static void test_changed_elements_are_noticed(void **state) {
    (void)state;
    st_tape *tape;
    const st_tensor *gradient;
    st_tensor *numbers = shaped(ST_F32, 1, (int64_t[]){2}, (float[]){3, 4});
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_value *x = st_tape_variable(tape, numbers), *doubled = st_value_scale(x, 2);
    st_value *view = st_value_reshape(x, 2, (int64_t[]){1, 2}), *sum = st_value_sum(st_value_add(x, x), ST_ALL_AXES);
    st_value *product = st_value_sum(st_value_add(st_value_multiply(doubled, x), doubled), ST_ALL_AXES);
    ((float *)st_tensor_elements(numbers))[0] = 5;
    st_value_changed(view);
    assert_int_equal(st_value_backward(sum), ST_OK);
    assert_int_equal(st_value_backward(product), ST_E_STATE);
    assert_says("multiply: elements that its gradient needs were changed");
    st_tape_clear(tape);

    x = st_tape_variable(tape, numbers);
    assert_int_equal(st_value_backward(st_value_sum(st_value_multiply(x, x), ST_ALL_AXES)), ST_OK);
    assert_int_equal(st_value_gradient(x, &gradient), ST_OK);
    assert_true(((const float *)st_tensor_elements((st_tensor *)gradient))[0] == 10);
    st_tape_destroy(tape);
    st_tensor_destroy(numbers);
}

static void test_without_training(void **state) {
    (void)state;
    st_tape *tape;
    double sum;
    const float ones[] = {1, 1, 1, 1, 1, 1, 1, 1};
    st_tensor *x = shaped(ST_F32, 1, (int64_t[]){8}, ones);
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_tape_set_training(tape, 0);
    st_value *total = st_value_sum(st_value_dropout(st_tape_variable(tape, x), 0.5), ST_ALL_AXES);
    assert_int_equal(st_value_number(total, &sum), ST_OK);
    assert_true(sum == 8);
    assert_int_equal(st_value_backward(total), ST_E_ARGUMENT);
    st_tape_destroy(tape);
    st_tensor_destroy(x);
}

static void test_dropout_by_the_callers_draw(void **state) {
    (void)state;
    st_tape *tape;
    float ones[64];
    const st_tensor *found[4];
    for (int i = 0; i < 64; i++) ones[i] = 1;
    st_tensor *x = shaped(ST_F32, 1, (int64_t[]){64}, ones);
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    for (int i = 0; i < 3; i++)
        assert_int_equal(st_value_read(st_value_dropout_with(st_tape_input(tape, x), 0.5, i == 1 ? 2 : 1), &found[i]), ST_OK);
    assert_int_equal(st_value_read(st_value_dropout(st_tape_input(tape, x), 0.5), &found[3]), ST_OK); /* the tape's first */
    assert_memory_not_equal(st_tensor_data(found[0]), st_tensor_data(found[1]), sizeof ones);
    for (int i = 2; i < 4; i++) assert_memory_equal(st_tensor_data(found[0]), st_tensor_data(found[i]), sizeof ones);
    st_tape_destroy(tape);
    st_tensor_destroy(x);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_mistake_stays),
        cmocka_unit_test(test_indices_are_looked_at),
        cmocka_unit_test(test_dropout_by_the_callers_draw),
        cmocka_unit_test(test_what_is_not_finite_is_named),
        cmocka_unit_test(test_learning_is_the_same_on_any_number_of_threads),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_held_values_end_with_their_holders),
        cmocka_unit_test(test_changed_elements_are_noticed),
        cmocka_unit_test(test_without_training),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
