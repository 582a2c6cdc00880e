/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_optimiser_state.c - a training that was stopped goes on with the bits of one that never was; and files that are not whole. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

static void assert_says(const char *part) {
    if (strstr(st_last_message(), part) == NULL) fail_msg("\"%s\" does not say \"%s\"", st_last_message(), part);
}

/* ---- a training ------------------------------------------------------------------------------------------------------- */

enum { ROWS = 6, COLS = 3 };

typedef struct training {
    st_tape *tape;
    st_model *model;
    st_optimiser *optimiser;
} training;

static training begin(st_context *context, int kind, double rate) {
    training t;
    st_optimiser_options options;
    st_optimiser_options_init(&options, kind);
    options.rate = rate;
    options.nesterov = kind == ST_OPTIMISER_MOMENTUM;
    options.largest_norm = 1;
    assert_int_equal(st_tape_create(context, NULL, &t.tape), ST_OK);
    assert_int_equal(st_model_create(context, 3, &t.model), ST_OK);
    assert_int_equal(st_optimiser_create(t.model, &options, &t.optimiser), ST_OK);
    return t;
}

static void end(training *t) {
    st_tape_destroy(t->tape); /* its values know the model's */
    st_optimiser_destroy(t->optimiser);
    st_model_destroy(t->model);
}

/* A parameter that joins in step 3, and a table of which a step needs two rows. */
static void train(training *t, int first, int last) {
    float numbers[ROWS * COLS];
    st_tensor *x, *rows;
    for (int step = first; step <= last; step++) {
        for (int i = 0; i < ROWS * COLS; i++) numbers[i] = (float)((i * 7 + step * 5) % 11) / 4 - 1;
        const int64_t shape[] = {ROWS, COLS}, two = 2, picked[] = {step % 4, (step + 1) % 4};
        assert_int_equal(st_tensor_create_shaped(NULL, ST_F32, 2, shape, numbers, &x), ST_OK);
        assert_int_equal(st_tensor_create_shaped(NULL, ST_I64, 1, &two, picked, &rows), ST_OK);
        st_tape_clear(t->tape);
        st_value *y = st_value_tanh(st_layer_linear(t->model, "first", st_tape_input(t->tape, x), 4));
        if (step >= 3) y = st_layer_linear(t->model, "second", y, 4);
        st_value *table = st_layer_embedding(t->model, "table", st_tape_input(t->tape, rows), 4, 4);
        st_value *loss = st_value_mean(st_value_multiply(y, st_value_sum(table, 0)), ST_ALL_AXES);
        if (st_value_backward(loss) != ST_OK || st_optimiser_step(t->optimiser) != ST_OK) fail_msg("%s", st_last_message());
        st_tensor_destroy(x);
        st_tensor_destroy(rows);
    }
}

static void assert_same(const st_model *a, const st_model *b) {
    const char *name;
    assert_int_equal(st_model_count(a), st_model_count(b));
    for (int64_t i = 0; i < st_model_count(a); i++) {
        const st_tensor *one, *other;
        assert_int_equal(st_value_read(st_model_at(a, i, &name), &one), ST_OK);
        assert_int_equal(st_value_read(st_model_find(b, name), &other), ST_OK);
        assert_memory_equal(st_tensor_data(one), st_tensor_data(other), (size_t)st_tensor_count(one) * sizeof(float));
    }
}

/* ---- files ------------------------------------------------------------------------------------------------------------ */

static void test_training_goes_on(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    char folder[256], model[300], optimiser[300];
    st_temporary_folder(folder);
    for (int round = 0; round < 10; round++) {
        const int kind = round / 2;
        const char *ending = round % 2 ? "npz" : "safetensors";
        snprintf(model, sizeof model, "%s/model.%s", folder, ending);
        snprintf(optimiser, sizeof optimiser, "%s/optimiser.%s", folder, ending);
        training whole = begin(NULL, kind, 0.1), stopped = begin(NULL, kind, 0.1), later = begin(NULL, kind, 0.7);
        train(&whole, 1, 9);
        train(&stopped, 1, 4);
        assert_int_equal(st_model_save(stopped.model, model), ST_OK);
        if (st_optimiser_save(stopped.optimiser, optimiser) != ST_OK) fail_msg("%s", st_last_message());
        assert_int_equal(st_model_load(later.model, model), ST_OK);
        if (st_optimiser_load(later.optimiser, optimiser) != ST_OK) fail_msg("%s", st_last_message());
        train(&later, 5, 9);
        assert_same(whole.model, later.model);
        end(&whole);
        end(&stopped);
        end(&later);
    }
    st_remove_folder(folder);
}

/* ---- by hand ---------------------------------------------------------------------------------------------------------- */

static void test_state_by_hand(void **state) {
    (void)state;
    training whole = begin(NULL, ST_OPTIMISER_ADAM, 0.1), later = begin(NULL, ST_OPTIMISER_ADAM, 0.1);
    const st_tensor *mean = NULL, *square = NULL, *one;
    int64_t steps;
    train(&whole, 1, 5);
    train(&later, 1, 3);
    for (int64_t i = 0; i < st_model_count(whole.model); i++) {
        const st_tensor *weights;
        const char *name;
        assert_int_equal(st_value_read(st_model_at(whole.model, i, &name), &weights), ST_OK);
        assert_int_equal(st_value_read(st_model_find(later.model, name), &one), ST_OK);
        memcpy(st_tensor_data(one), st_tensor_data(weights), (size_t)st_tensor_count(one) * sizeof(float));
        assert_int_equal(st_optimiser_get_state(whole.optimiser, i, &steps, &mean, &square), ST_OK);
        assert_int_equal(steps, strncmp(name, "second", 6) == 0 ? 3 : 5);
        assert_int_equal(st_optimiser_set_state(later.optimiser, i, steps, mean, square), ST_OK);
    }
    train(&whole, 6, 8);
    train(&later, 6, 8);
    assert_same(whole.model, later.model);
    assert_int_equal(st_optimiser_get_state(whole.optimiser, 99, &steps, NULL, NULL), ST_E_ARGUMENT);
    assert_says("index: 99; the optimizer has 5 parameters");
    assert_int_equal(st_optimiser_set_state(whole.optimiser, 0, 1, NULL, square), ST_E_ARGUMENT);
    assert_says("mean is NULL");
    assert_int_equal(st_optimiser_set_state(whole.optimiser, 0, 1, square, square), ST_E_ARGUMENT);
    assert_says("mean is 4 of f32; the parameter is 4 x 3 of f32");
    assert_int_equal(st_optimiser_set_state(whole.optimiser, 0, -1, NULL, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_optimiser_set_state(whole.optimiser, 0, 0, NULL, NULL), ST_OK);
    assert_int_equal(st_optimiser_get_state(whole.optimiser, 0, &steps, &mean, &square), ST_OK);
    assert_true(steps == 0 && mean == NULL && square == NULL);
    end(&whole);
    end(&later);
}

/* Plain and momentum take turns, and nothing else does. */
static void test_options_change(void **state) {
    (void)state;
    training t = begin(NULL, ST_OPTIMISER_PLAIN, 0.1);
    st_optimiser_options options;
    train(&t, 1, 2);
    st_optimiser_options_init(&options, ST_OPTIMISER_MOMENTUM);
    assert_int_equal(st_optimiser_set_options(t.optimiser, &options), ST_OK);
    train(&t, 3, 5);
    st_optimiser_options_init(&options, ST_OPTIMISER_PLAIN);
    assert_int_equal(st_optimiser_set_options(t.optimiser, &options), ST_OK);
    train(&t, 6, 7);
    options.weight_decay = -1;
    assert_int_equal(st_optimiser_set_options(t.optimiser, &options), ST_E_ARGUMENT);
    assert_says("options.weight_decay: -1");
    st_optimiser_options_init(&options, ST_OPTIMISER_ADAM);
    assert_int_equal(st_optimiser_set_options(t.optimiser, &options), ST_E_ARGUMENT);
    assert_says("options.kind: 2; the optimizer's kind is 0, and cannot change");
    end(&t);
}

static void test_saving_before_the_first_step_with_momentum(void **state) {
    (void)state;
    char folder[256], path[300];
    st_optimiser_options options;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/optimiser.npz", folder);
    st_optimiser_options_init(&options, ST_OPTIMISER_MOMENTUM);
    training runs[2];
    for (int i = 0; i < 2; i++) {
        runs[i] = begin(NULL, ST_OPTIMISER_PLAIN, 0.1);
        train(&runs[i], 1, 2);
        assert_int_equal(st_optimiser_set_options(runs[i].optimiser, &options), ST_OK);
    }
    assert_int_equal(st_optimiser_save(runs[0].optimiser, path), ST_OK);
    assert_int_equal(st_optimiser_load(runs[1].optimiser, path), ST_OK);
    for (int i = 0; i < 2; i++) train(&runs[i], 3, 5);
    assert_same(runs[0].model, runs[1].model);
    for (int i = 0; i < 2; i++) end(&runs[i]);
    st_remove_folder(folder);
}

/* ---- what is wrong ---------------------------------------------------------------------------------------------------- */

static void test_wrong_files(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    char folder[256], path[300], model[300];
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/optimiser.safetensors", folder);
    snprintf(model, sizeof model, "%s/model.safetensors", folder);
    training t = begin(NULL, ST_OPTIMISER_ADAM, 0.1), other = begin(NULL, ST_OPTIMISER_MOMENTUM, 0.1),
             same = begin(NULL, ST_OPTIMISER_ADAM, 0.7);
    train(&t, 1, 4);
    assert_int_equal(st_model_save(t.model, model), ST_OK);
    assert_int_equal(st_optimiser_save(t.optimiser, path), ST_OK);
    assert_int_equal(st_optimiser_load(other.optimiser, path), ST_E_ARGUMENT);
    assert_says("is of kind 2, and the optimizer of kind 1");
    assert_int_equal(st_optimiser_load(same.optimiser, path), ST_E_ARGUMENT);
    assert_says("load the model first");
    assert_int_equal(st_optimiser_load(t.optimiser, model), ST_E_FORMAT);
    assert_says("it has no options.version; it is not an optimizer checkpoint");

    /* Files with a byte that is not as it was, and such that end early: refused, or read, but never half. */
    assert_int_equal(st_model_load(same.model, model), ST_OK);
    size_t size;
    char *file = st_get_file(path, &size);
    int refused = 0;
    for (size_t i = 0; i < size; i += 3) {
        int64_t steps;
        file[i] ^= 0x11;
        st_put_file(path, file, i % 2 ? size : i);
        file[i] ^= 0x11;
        if (st_optimiser_load(same.optimiser, path) == ST_OK) continue;
        refused++;
        assert_int_equal(st_optimiser_set_state(same.optimiser, 0, 0, NULL, NULL), ST_OK);
        st_optimiser_load(same.optimiser, path);
        assert_int_equal(st_optimiser_get_state(same.optimiser, 0, &steps, NULL, NULL), ST_OK);
        assert_int_equal(steps, 0);
    }
    assert_true(refused > (int)(size / 6));
    free(file);
    end(&t);
    end(&other);
    end(&same);
    st_remove_folder(folder);
}

static void test_no_memory(void **state) {
    (void)state;
    char folder[256], path[300];
    st_failing_host host;
    int is_done = 0;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/optimiser.npz", folder);
    for (int64_t nth = 1; !is_done; nth++) {
        st_context *context;
        st_failing_host_open(&host, 0);
        const st_context_options options = {
            .struct_size = sizeof options, .threads = 1, .host = &host.host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        training t = begin(context, ST_OPTIMISER_ADAM, 0.1);
        train(&t, 1, 3);
        host.fail_from = host.events + nth;
        st_status status = st_optimiser_save(t.optimiser, path);
        if (status == ST_OK) status = st_optimiser_load(t.optimiser, path);
        assert_int_equal(status, host.failures > 0 ? ST_E_MEMORY : ST_OK);
        is_done = status == ST_OK;
        end(&t);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&host));
    }
    st_remove_folder(folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_training_goes_on), cmocka_unit_test(test_state_by_hand),
        cmocka_unit_test(test_options_change),   cmocka_unit_test(test_wrong_files),
        cmocka_unit_test(test_no_memory),        cmocka_unit_test(test_saving_before_the_first_step_with_momentum)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
