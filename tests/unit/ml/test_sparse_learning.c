/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_sparse_learning.c - networks of which each row uses a part: they learn, with the same bits on any number of threads, in little
 * memory. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { ROWS = 48, INPUTS = 70, FEATURES = 90, CHOSEN = 5, EXPERTS = 6, STEPS = 40 / ST_SLOWER };

typedef struct fixture {
    st_failing_host host;
    st_context *context;
    st_tape *tape;
    st_model *model;
    st_optimiser *optimiser;
    st_tensor *x;
    float numbers[ROWS * INPUTS];
} fixture;

static st_status open_fixture(fixture *f, int threads, int32_t kind, int64_t fail_after) {
    st_optimiser_options options;
    st_random random;
    st_random_seed(&random, 4);
    for (int i = 0; i < ROWS * INPUTS; i++) f->numbers[i] = (float)(st_random_next(&random) >> 40) * 0x1p-24f - 0.5f;
    st_failing_host_open(&f->host, 0);
    const st_context_options context_options = {.struct_size = sizeof context_options,
                                                .threads = threads,
                                                .host = &f->host.host,
                                                .heuristics = ST_HEURISTICS_NONE,
                                                .wgpu_library = "none"};
    assert_int_equal(st_context_create(&context_options, &f->context), ST_OK);
    assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 2, (int64_t[]){ROWS, INPUTS}, f->numbers, &f->x), ST_OK);
    if (fail_after > 0) f->host.fail_from = f->host.events + fail_after;
    st_optimiser_options_init(&options, kind);
    options.rate = kind == ST_OPTIMISER_PLAIN ? 1 : 1e-2;
    f->tape = NULL;
    f->model = NULL;
    f->optimiser = NULL;
    st_status status = st_tape_create(f->context, NULL, &f->tape);
    if (status == ST_OK) status = st_model_create(f->context, 5, &f->model);
    return status == ST_OK ? st_optimiser_create(f->model, &options, &f->optimiser) : status;
}

static void close_fixture(fixture *f) {
    st_optimiser_destroy(f->optimiser);
    st_tape_destroy(f->tape);
    st_model_destroy(f->model);
    st_tensor_destroy(f->x);
    st_context_destroy(f->context);
    assert_true(st_failing_host_close(&f->host));
}

static st_value *table(st_tape *tape, st_model *model, const char *name) {
    st_parameter_options options;
    st_value *made = NULL;
    st_parameter_options_init(&options);
    options.initial = ST_INITIAL_NORMAL;
    options.spread = 0.1;
    options.by_rows = 1;
    /* Without memory there is none, and the operation puts that on the tape. */
    return st_model_add(model, name, &options, 2, (int64_t[]){FEATURES, INPUTS}, &made) == ST_OK ? st_tape_use(tape, made) : NULL;
}

/* A sparse autoencoder, and experts that say the same of what it leaves. */
static st_status step(fixture *f, double *loss) {
    st_value *places, *picked;
    st_tape_clear(f->tape);
    st_value *x = st_tape_input(f->tape, f->x), *features = table(f->tape, f->model, "features"),
             *words = table(f->tape, f->model, "words");
    if (features == NULL || words == NULL) return ST_E_MEMORY;
    st_value *found = st_value_linear_topk(x, features, NULL, CHOSEN, &places);
    st_value *left = st_value_subtract(x, st_value_weighted_rows(words, places, st_value_relu(found)));
    st_value *best = st_value_topk(st_layer_linear(f->model, "gate", x, EXPERTS), 2, &picked);
    st_value *hidden = st_value_relu(st_layer_experts(f->model, "wide", x, picked, EXPERTS, 16));
    st_value *said = st_layer_experts(f->model, "narrow", hidden, picked, EXPERTS, INPUTS);
    st_value *shares = st_value_reshape(st_value_softmax(best), 3, (int64_t[]){ROWS, 2, 1});
    st_value *wrong = st_value_mean_squared_error(left, st_value_sum(st_value_multiply(said, shares), 1));
    st_status status = st_value_backward(wrong);
    if (status == ST_OK) status = st_optimiser_step(f->optimiser);
    return status == ST_OK ? st_value_number(wrong, loss) : status;
}

static void test_the_same_on_any_number_of_threads(void **state) {
    static fixture f;
    static const int32_t kinds[] = {ST_OPTIMISER_PLAIN, ST_OPTIMISER_ADAM, ST_OPTIMISER_SPARSE_ADAM};
    (void)state;
    for (int kind = 0; kind < 3; kind++) {
        double losses[4][STEPS];
        for (int threads = 1; threads <= 3; threads++) {
            int64_t before = 0;
            assert_int_equal(open_fixture(&f, threads, kinds[kind], 0), ST_OK);
            for (int i = 0; i < STEPS; i++) {
                if (i == 3) before = f.host.events;
                if (step(&f, &losses[threads][i]) != ST_OK) fail_msg("%s", st_last_message());
            }
            if (f.host.events != before) fail_msg("%d allocations after the third step", (int)(f.host.events - before));
            close_fixture(&f);
            assert_memory_equal(losses[1], losses[threads], sizeof losses[1]);
        }
        if (!(losses[1][STEPS - 1] < (ST_SLOWER == 1 ? 0.9 : 1) * losses[1][0]))
            fail_msg("kind %d: from %g to %g", kinds[kind], losses[1][0], losses[1][STEPS - 1]);
    }
}

static void test_no_memory(void **state) {
    static fixture f;
    (void)state;
    int is_done = 0;
    for (int64_t nth = 1; !is_done; nth++) {
        double loss;
        st_status status = open_fixture(&f, 1, ST_OPTIMISER_ADAM, nth);
        if (status == ST_OK) status = step(&f, &loss);
        assert_int_equal(status, f.host.failures > 0 ? ST_E_MEMORY : ST_OK);
        is_done = status == ST_OK;
        close_fixture(&f);
    }
}

/* Bytes that linear_topk takes for many outputs, forward and back, beside its inputs, its answers and their gradients. */
static void test_many_outputs_take_little_memory(void **state) {
    enum { MANY = 1000 / ST_SLOWER, OUTPUTS = 60000, WIDTH = 24, K = 8 };
    static float x[MANY * WIDTH], weight[OUTPUTS * WIDTH];
    static fixture f;
    st_tensor *inputs, *table;
    st_random random;
    (void)state;
    st_random_seed(&random, 9);
    for (size_t i = 0; i < sizeof x / sizeof *x; i++) x[i] = (float)(st_random_next(&random) >> 40) * 0x1p-24f - 0.5f;
    for (size_t i = 0; i < sizeof weight / sizeof *weight; i++) weight[i] = (float)(st_random_next(&random) >> 40) * 0x1p-24f - 0.5f;
    assert_int_equal(open_fixture(&f, 2, ST_OPTIMISER_PLAIN, 0), ST_OK);
    assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 2, (int64_t[]){MANY, WIDTH}, x, &inputs), ST_OK);
    assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 2, (int64_t[]){OUTPUTS, WIDTH}, weight, &table), ST_OK);
    const int64_t before = f.host.live_bytes;
    st_value *found = st_value_linear_topk(st_tape_variable(f.tape, inputs), st_tape_variable(f.tape, table), NULL, K, NULL);
    if (st_value_backward(st_value_sum(found, ST_ALL_AXES)) != ST_OK) fail_msg("%s", st_last_message());
    const int64_t taken = f.host.peak_bytes - before - (int64_t)(sizeof x + sizeof weight);
    if (taken > 20000000) fail_msg("%lld bytes", (long long)taken);
    st_tensor_destroy(inputs);
    st_tensor_destroy(table);
    close_fixture(&f);
}

/* A parameter belongs to no tape, so the operation must take the tape from another input. */
static void test_the_rows_may_be_a_parameter(void **state) {
    static fixture f;
    st_parameter_options options;
    st_value *rows;
    double found, expected;
    (void)state;
    st_parameter_options_init(&options);
    options.initial = ST_INITIAL_UNIFORM;
    options.spread = 1;
    assert_int_equal(open_fixture(&f, 1, ST_OPTIMISER_PLAIN, 0), ST_OK);
    assert_int_equal(st_model_add(f.model, "rows", &options, 2, (int64_t[]){1, INPUTS}, &rows), ST_OK);
    st_value *table = st_tape_input(f.tape, f.x);
    assert_int_equal(st_value_number(st_value_linear_topk(rows, table, NULL, 1, NULL), &found), ST_OK);
    assert_int_equal(st_value_number(st_value_max(st_value_linear(rows, table, NULL), 1), &expected), ST_OK);
    assert_true(expected > 0 && fabs(found - expected) < 1e-5);
    close_fixture(&f);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_same_on_any_number_of_threads),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_many_outputs_take_little_memory),
        cmocka_unit_test(test_the_rows_may_be_a_parameter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
