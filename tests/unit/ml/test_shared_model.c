/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_shared_model.c - one model, many threads: after a first pass, passes without training write nothing to it. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

enum { THREADS = 8, PASSES = 250, PICTURES = 4, SIDE = 6, PIXELS = PICTURES * SIDE * SIDE, KINDS = 5, SCORES = PICTURES * KINDS };

/* Each layer that has parameters. */
static st_value *classify(st_model *model, st_tape *tape, const st_tensor *pictures, const st_tensor *words) {
    st_value *x = st_layer_conv2d(model, "conv", st_tape_input(tape, pictures), 8, 3, 1, 1);
    x = st_value_max_pool2d(st_value_relu(st_layer_batch_norm(model, "norm", x)), 2, 2);
    x = st_value_permute(st_value_reshape(x, 3, (int64_t[]){PICTURES, 8, -1}), 3, (int32_t[]){0, 2, 1});
    x = st_layer_attention(model, "attention", st_layer_norm(model, "layer_norm", x), 2, 0);
    x = st_value_add(st_value_mean(x, 1), st_layer_embedding(model, "words", st_tape_input(tape, words), 3, 8));
    x = st_layer_experts(model, "experts", st_layer_rms_norm(model, "rms_norm", x), st_tape_input(tape, words), 3, 8);
    return st_layer_linear(model, "last", st_value_dropout(st_value_gelu(x), 0.5), KINDS);
}

typedef struct reader {
    pthread_t thread;
    st_context *context;
    st_model *model;
    const st_tensor *pictures, *words;
    const void *expected;
    int wrong; /* passes */
} reader;

static void *read_model(void *argument) {
    reader *r = argument;
    st_tape *tape;
    if (st_tape_create(r->context, NULL, &tape) != ST_OK) return r->wrong = PASSES, NULL;
    st_tape_set_training(tape, 0);
    for (int pass = 0; pass < PASSES; pass++) {
        const st_tensor *scores;
        st_tape_clear(tape);
        const st_status status = st_value_read(classify(r->model, tape, r->pictures, r->words), &scores);
        r->wrong += status != ST_OK || memcmp(st_tensor_elements(scores), r->expected, SCORES * sizeof(float)) != 0;
    }
    st_tape_destroy(tape);
    return NULL;
}

static void test_many_threads_read_one_model(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    char folder[256], path[300];
    float pixels[PIXELS], expected[2][SCORES];
    st_model *trained, *model;
    st_tape *tape;
    st_context *context;
    st_tensor *pictures, *words;
    const st_tensor *scores;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = 2, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/model.safetensors", folder);
    for (int i = 0; i < PIXELS; i++) pixels[i] = (float)(i * i % 17) / 8 - 1;
    assert_int_equal(st_tensor_create_shaped(NULL, ST_F32, 4, (int64_t[]){PICTURES, 1, SIDE, SIDE}, pixels, &pictures), ST_OK);
    assert_int_equal(st_tensor_create_shaped(NULL, ST_I64, 1, (int64_t[]){PICTURES}, (int64_t[]){2, 0, 1, 0}, &words), ST_OK);
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_tape_create(context, NULL, &tape), ST_OK);
    assert_int_equal(st_model_create(NULL, 3, &trained), ST_OK);
    assert_int_equal(st_value_read(classify(trained, tape, pictures, words), &scores), ST_OK);
    assert_int_equal(st_model_save(trained, path), ST_OK);
    st_tape_clear(tape);
    st_model_destroy(trained);

    assert_int_equal(st_model_create(NULL, 4, &model), ST_OK);
    assert_int_equal(st_model_load(model, path), ST_OK);
    /* A context may leave out instruction sets that a tape without one uses: sums may then differ in their last bits. */
    for (int i = 0; i < 2; i++) {
        st_tape_destroy(tape);
        assert_int_equal(st_tape_create(i ? context : NULL, NULL, &tape), ST_OK);
        st_tape_set_training(tape, 0);
        assert_int_equal(st_value_read(classify(model, tape, pictures, words), &scores), ST_OK);
        memcpy(expected[i], st_tensor_data(scores), sizeof expected[i]);
    }
    reader readers[THREADS];
    for (int i = 0; i < THREADS; i++) {
        readers[i] =
            (reader){.context = i % 2 ? context : NULL, .model = model, .pictures = pictures, .words = words, .expected = expected[i % 2]};
        assert_int_equal(pthread_create(&readers[i].thread, NULL, read_model, &readers[i]), 0);
    }
    for (int i = 0; i < THREADS; i++) {
        pthread_join(readers[i].thread, NULL);
        assert_int_equal(readers[i].wrong, 0);
    }
    st_tape_destroy(tape);
    st_model_destroy(model);
    st_context_destroy(context);
    st_tensor_destroy(pictures);
    st_tensor_destroy(words);
    st_remove_folder(folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_many_threads_read_one_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
