/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_hypergrad.c - gradients are gathered, applied and forgotten; every optimiser arrives, and what is refused is named. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "spiraltorch/hypergrad.h"
#include "spiraltorch/poincare.h"
#include "zspace/hypergrad.h"

static st_hypergrad *tape_of(int32_t optimiser, int32_t step, int64_t rows, int64_t cols, double rate) {
    const st_hypergrad_options options = {.struct_size = sizeof options,
                                          .optimiser = optimiser,
                                          .step = step,
                                          .rows = rows,
                                          .cols = cols,
                                          .curvature = -1,
                                          .rate = rate};
    st_hypergrad *tape;
    assert_int_equal(st_hypergrad_create(NULL, &options, &tape), ST_OK);
    return tape;
}

static st_tensor *tensor_of(int64_t rows, int64_t cols, const float *data) {
    st_tensor *tensor;
    assert_int_equal(
        data == NULL ? st_tensor_create(NULL, rows, cols, &tensor) : st_tensor_from_data(NULL, rows, cols, data, &tensor), ST_OK);
    return tensor;
}

/* Follows half of the squared distance to a target, whose gradient is -conformal^2 log(target). */
static void test_every_optimiser_arrives(void **state) {
    (void)state;
    const float target[3] = {0.9f, 0.3f, -0.2f};
    const int64_t row = 0;
    for (int32_t optimiser = ST_OPTIMISER_PLAIN; optimiser <= ST_OPTIMISER_ADAM; optimiser++) {
        for (int32_t step = ST_STEP_GEODESIC; step <= ST_STEP_RETRACTION; step++) {
            st_hypergrad *tape = tape_of(optimiser, step, 1, 3, 0.05);
            st_tensor *weights = tensor_of(1, 3, NULL);
            float factor, distance, gradient[3];
            for (int i = 0; i < 2000; i++) {
                assert_int_equal(st_poincare_log_f32(1, 3, -1, st_tensor_data(weights), target, gradient), ST_OK);
                assert_int_equal(st_poincare_conformal_factor_f32(1, 3, -1, st_tensor_data(weights), &factor), ST_OK);
                for (int j = 0; j < 3; j++) gradient[j] *= -factor * factor;
                assert_int_equal(st_hypergrad_accumulate_rows(tape, 1, &row, gradient), ST_OK);
                assert_int_equal(st_hypergrad_apply(tape, weights), ST_OK);
                assert_int_equal(st_hypergrad_reset(tape), ST_OK);
            }
            assert_int_equal(st_poincare_distance_f32(1, 3, -1, st_tensor_data(weights), target, &distance), ST_OK);
            assert_true(distance < 1e-5f);
            st_tensor_destroy(weights);
            st_hypergrad_destroy(tape);
        }
    }
}

static void test_what_is_gathered(void **state) {
    (void)state;
    const float wave[4] = {0.5f, -0.25f, 0, 1}, target[4] = {0.25f, 0.25f, 0, -1}, rows_of_two[4] = {1, 2, 10, 20};
    const float all[4] = {0.75f + 11, -0.75f + 22, 0, 3};
    const int64_t twice[2] = {0, 0};
    st_hypergrad *tape = tape_of(ST_OPTIMISER_PLAIN, ST_STEP_GEODESIC, 2, 2, 0.1);
    st_tensor *a = tensor_of(2, 2, wave), *b = tensor_of(2, 2, target), *out = tensor_of(2, 2, NULL),
              *weights = tensor_of(2, 2, NULL);
    assert_int_equal(st_hypergrad_accumulate_wave(tape, a), ST_OK);
    assert_int_equal(st_hypergrad_accumulate_pair(tape, a, b), ST_OK);
    assert_int_equal(st_hypergrad_accumulate_rows(tape, 2, twice, rows_of_two), ST_OK);
    for (int i = 0; i < 2; i++) { /* the same before and after a step */
        assert_int_equal(st_hypergrad_gradient(tape, out), ST_OK);
        assert_memory_equal(st_tensor_data(out), all, sizeof all);
        assert_int_equal(st_hypergrad_apply(tape, weights), ST_OK);
    }
    assert_true(st_tensor_data(weights)[0] < 0 && st_tensor_data(weights)[2] == 0);
    assert_int_equal(st_hypergrad_reset(tape), ST_OK);
    assert_int_equal(st_hypergrad_gradient(tape, out), ST_OK);
    for (int i = 0; i < 4; i++) assert_true(st_tensor_data(out)[i] == 0);
    st_tensor_destroy(a);
    st_tensor_destroy(b);
    st_tensor_destroy(out);
    st_tensor_destroy(weights);
    st_hypergrad_destroy(tape);
}

/* Many parts at once, on any number of threads, add up to the same bits as one after another; and so does what is forgotten. */
static void test_threads_share_the_rows(void **state) {
    (void)state;
    enum { ROWS = 97, COLS = 5, PART = 70, PARTS = 9 };
    static int64_t rows[PARTS][PART];
    static float gradients[PARTS][PART * COLS];
    st_row_gradients parts[PARTS];
    st_hypergrad *expected = tape_of(ST_OPTIMISER_PLAIN, ST_STEP_GEODESIC, ROWS, COLS, 0.1);
    st_tensor *wanted = tensor_of(ROWS, COLS, NULL), *found = tensor_of(ROWS, COLS, NULL);
    for (int i = 0; i < PARTS; i++) {
        for (int j = 0; j < PART; j++) rows[i][j] = (i * 31 + j * j) % (ROWS - 1); /* the last has none */
        for (int j = 0; j < PART * COLS; j++) gradients[i][j] = sinf((float)(i + 7 * j)) / (float)(1 + j % 13);
        parts[i] = (st_row_gradients){PART - i, rows[i], gradients[i]};
        assert_int_equal(st_hypergrad_accumulate_rows(expected, PART - i, rows[i], gradients[i]), ST_OK);
    }
    assert_int_equal(st_hypergrad_gradient(expected, wanted), ST_OK);
    for (int32_t threads = 1; threads < 5; threads++) {
        const st_context_options context_options = {.struct_size = sizeof context_options, .threads = threads};
        st_hypergrad_options options;
        st_context *context;
        st_hypergrad *tape;
        st_hypergrad_options_init(&options, ROWS, COLS, -1, 0.1);
        assert_int_equal(st_context_create(&context_options, &context), ST_OK);
        assert_int_equal(st_hypergrad_create(context, &options, &tape), ST_OK);
        for (int round = 0; round < 2; round++) {
            st_hypergrad_accumulate_all(tape, PARTS, parts);
            assert_int_equal(st_hypergrad_gradient(tape, found), ST_OK);
            assert_memory_equal(st_tensor_data(found), st_tensor_data(wanted), ROWS * COLS * sizeof(float));
            assert_int_equal(st_hypergrad_reset(tape), ST_OK);
        }
        st_hypergrad_destroy(tape);
        st_context_destroy(context);
    }
    st_tensor_destroy(wanted);
    st_tensor_destroy(found);
    st_hypergrad_destroy(expected);
}

static void test_waves_of_pairs_and_texts(void **state) {
    (void)state;
    const float pairs[8] = {1, 2, 3, 4, 5, 6, 7, 8};
    const char text[] = "SpiralTorch weaves Z-space without tokens";
    const int64_t length = sizeof text - 1;
    st_hypergrad *tape = tape_of(ST_OPTIMISER_PLAIN, ST_STEP_GEODESIC, 2, 4, 0.03);
    st_tensor *out = tensor_of(2, 4, NULL), *features;
    st_complex_tensor *wave, *wide;
    st_wave_encoder *encoder;
    assert_int_equal(st_complex_tensor_from_data(NULL, 2, 2, pairs, &wave), ST_OK);
    assert_int_equal(st_hypergrad_accumulate_complex_wave(tape, wave), ST_OK);
    assert_int_equal(st_hypergrad_gradient(tape, out), ST_OK);
    assert_memory_equal(st_tensor_data(out), pairs, sizeof pairs);
    assert_int_equal(st_complex_tensor_create(NULL, 2, 4, &wide), ST_OK);
    assert_int_equal(st_hypergrad_accumulate_complex_wave(tape, wide), ST_E_ARGUMENT);
    assert_int_equal(st_hypergrad_reset(tape), ST_OK);

    assert_int_equal(st_wave_encoder_create(NULL, -1, 0.55, &encoder), ST_OK);
    assert_int_equal(st_wave_encoder_encode_fixed(encoder, text, length, 8, &features), ST_OK);
    assert_int_equal(st_hypergrad_absorb_text(tape, encoder, text, length), ST_OK);
    assert_int_equal(st_hypergrad_gradient(tape, out), ST_OK);
    assert_memory_equal(st_tensor_data(out), st_tensor_data(features), 8 * sizeof(float));
    assert_int_equal(st_hypergrad_absorb_text(tape, encoder, "\xff", 1), ST_E_ARGUMENT);
    assert_int_equal(st_hypergrad_absorb_text(tape, encoder, "", 0), ST_E_ARGUMENT);
    st_tensor_destroy(features);
    st_wave_encoder_destroy(encoder);
    st_complex_tensor_destroy(wide);
    st_complex_tensor_destroy(wave);
    st_tensor_destroy(out);
    st_hypergrad_destroy(tape);
}

static void test_apply_and_reset(void **state) {
    (void)state;
    st_hypergrad *tapes[2] = {tape_of(ST_OPTIMISER_ADAM, 0, 1, 2, 0.1), tape_of(ST_OPTIMISER_ADAM, 0, 1, 2, 0.1)};
    st_tensor *weights[2] = {tensor_of(1, 2, NULL), tensor_of(1, 2, NULL)}, *wave = tensor_of(1, 2, (float[]){0.5f, -1});
    st_tensor *gradient = tensor_of(1, 2, NULL), *invalid = tensor_of(1, 2, (float[]){NAN, 0});
    for (int step = 0; step < 3; step++) {
        for (int i = 0; i < 2; i++) assert_int_equal(st_hypergrad_accumulate_wave(tapes[i], wave), ST_OK);
        assert_int_equal(st_hypergrad_apply(tapes[0], weights[0]), ST_OK);
        assert_int_equal(st_hypergrad_reset(tapes[0]), ST_OK);
        assert_int_equal(st_hypergrad_apply_and_reset(tapes[1], invalid), ST_E_RANGE); /* which keeps the gradient */
        assert_int_equal(st_hypergrad_apply_and_reset(tapes[1], weights[1]), ST_OK);
        assert_memory_equal(st_tensor_data(weights[0]), st_tensor_data(weights[1]), 2 * sizeof(float));
    }
    assert_int_equal(st_hypergrad_gradient(tapes[1], gradient), ST_OK);
    assert_true(st_tensor_data(weights[1])[0] < 0 && st_tensor_data(gradient)[0] == 0 && st_tensor_data(gradient)[1] == 0);
    assert_int_equal(st_hypergrad_apply_and_reset(NULL, wave), ST_E_ARGUMENT);
    st_tensor *const tensors[] = {weights[0], weights[1], wave, gradient, invalid};
    for (int i = 0; i < 5; i++) st_tensor_destroy(tensors[i]);
    for (int i = 0; i < 2; i++) st_hypergrad_destroy(tapes[i]);
}

static void test_a_topos_rewrites(void **state) {
    (void)state;
    const float wave[3] = {NAN, -9, 0.5f};
    const int64_t row = 0;
    st_topos *topos, *other;
    st_hypergrad *tape;
    assert_int_equal(st_topos_create(NULL, -1, 1e-6, 8, 1, 3, &topos), ST_OK);
    assert_int_equal(st_topos_create(NULL, -2, 1e-6, 8, 1, 3, &other), ST_OK);
    st_hypergrad_options options = {
        .struct_size = sizeof options, .rows = 1, .cols = 3, .curvature = -1, .rate = 1, .topos = topos};
    assert_int_equal(st_hypergrad_create(NULL, &options, &tape), ST_OK);
    st_tensor *out = tensor_of(1, 3, NULL), *weights = tensor_of(1, 3, wave);
    for (int i = 0; i < 2; i++) assert_int_equal(st_hypergrad_accumulate_rows(tape, 1, &row, wave), ST_OK);
    assert_int_equal(st_hypergrad_gradient(tape, out), ST_OK);
    assert_true(st_tensor_data(out)[0] == 0 && st_tensor_data(out)[1] == -8 && st_tensor_data(out)[2] == 1);
    assert_int_equal(st_hypergrad_apply(tape, weights), ST_OK);
    for (int j = 0; j < 3; j++) assert_true(fabsf(st_tensor_data(weights)[j]) <= 1);
    st_hypergrad_destroy(tape);
    options.rows = 2;
    assert_int_equal(st_hypergrad_create(NULL, &options, &tape), ST_E_RANGE);
    options.rows = 1;
    options.topos = other;
    assert_int_equal(st_hypergrad_create(NULL, &options, &tape), ST_E_ARGUMENT);
    assert_null(tape);
    st_tensor_destroy(out);
    st_tensor_destroy(weights);
    st_topos_destroy(topos);
    st_topos_destroy(other);
}

static void test_defaults(void **state) {
    (void)state;
    const float gradient[2] = {1, -1};
    const int64_t row = 0;
    st_hypergrad_options options;
    st_hypergrad *tape;
    st_tensor *weights = tensor_of(1, 2, NULL);
    st_hypergrad_options_init(&options, 1, 2, -1, 0.1);
    assert_int_equal(st_hypergrad_create(NULL, &options, &tape), ST_OK);
    assert_int_equal(st_hypergrad_accumulate_rows(tape, 1, &row, gradient), ST_OK);
    assert_int_equal(st_hypergrad_apply(tape, weights), ST_OK);
    assert_true(st_tensor_data(weights)[0] < 0 && st_tensor_data(weights)[1] > 0);
    st_hypergrad_destroy(tape);
    st_tensor_destroy(weights);
    st_hypergrad_options_init(NULL, 1, 2, -1, 0.1);
}

static void refused(st_status status, st_status wanted, const char *named) {
    assert_int_equal(status, wanted);
    assert_non_null(strstr(st_last_message(), named));
}

/* A step looks at the rows that it moves; for weights from elsewhere there is a call that looks at all. */
static void test_rows_that_nothing_was_added_to(void **state) {
    (void)state;
    const float bad[4] = {NAN, 9, 0.25f, 0.5f}, gradient[2] = {0, 0};
    const int64_t last = 1;
    st_topos *topos;
    st_hypergrad *tape;
    st_tensor *weights = tensor_of(2, 2, bad);
    const float *now = st_tensor_data(weights);
    assert_int_equal(st_topos_create(NULL, -1, 1e-6, 8, 1, 4, &topos), ST_OK);
    for (int with_topos = 0; with_topos < 2; with_topos++) {
        const st_hypergrad_options options = {.struct_size = sizeof options, .rows = 2, .cols = 2, .curvature = -1, .rate = 1,
                                              .topos = with_topos ? topos : NULL};
        assert_int_equal(st_hypergrad_create(NULL, &options, &tape), ST_OK);
        assert_int_equal(st_hypergrad_accumulate_rows(tape, 1, &last, gradient), ST_OK);
        assert_int_equal(st_hypergrad_apply(tape, weights), ST_OK);
        assert_memory_equal(now, bad, sizeof bad);
        if (with_topos)
            assert_int_equal(st_hypergrad_check_weights(tape, weights), ST_OK);
        else
            refused(st_hypergrad_check_weights(tape, weights), ST_E_RANGE, "weights: row 0, column 0");
        st_hypergrad_destroy(tape);
    }
    assert_true(now[0] == 0 && now[1] == 8 && now[2] == 0.25f && now[3] == 0.5f);
    refused(st_hypergrad_check_weights(NULL, weights), ST_E_ARGUMENT, "tape");
    st_tensor_destroy(weights);
    st_topos_destroy(topos);
}

static void test_refusals(void **state) {
    (void)state;
    const st_hypergrad_options good = {.struct_size = sizeof good, .rows = 2, .cols = 2, .curvature = -1, .rate = 0.1};
    st_hypergrad_options wrong[10];
    const char *named[10] = {"struct_size", "optimiser", "step",   "sizes",      "curvature",
                             "rate",        "momentum",  "memory", "do not fit", "curvature"};
    st_hypergrad *tape;
    for (int i = 0; i < 10; i++) wrong[i] = good;
    wrong[0].struct_size = 4;
    wrong[1].optimiser = 3;
    wrong[2].step = -1;
    wrong[3].rows = -1;
    wrong[4].curvature = 1;
    wrong[5].rate = NAN;
    wrong[6].momentum = 1;
    wrong[7].memory = -0.1;
    wrong[8].rows = wrong[8].cols = INT64_MAX / 2;
    wrong[9].curvature = NAN;
    for (int i = 0; i < 10; i++) refused(st_hypergrad_create(NULL, &wrong[i], &tape), ST_E_ARGUMENT, named[i]);
    refused(st_hypergrad_create(NULL, NULL, &tape), ST_E_ARGUMENT, "options");
    refused(st_hypergrad_create(NULL, &good, NULL), ST_E_ARGUMENT, "tape");

    const float bad[4] = {1, 2, 3, INFINITY}, fine[4] = {0.1f, 0.2f, 0.3f, 0.4f};
    const int64_t rows[2] = {0, 2}, one = 1;
    st_tensor *wave = tensor_of(2, 2, bad), *wide = tensor_of(2, 3, NULL), *out = tensor_of(2, 2, NULL);
    assert_int_equal(st_hypergrad_create(NULL, &good, &tape), ST_OK);
    refused(st_hypergrad_accumulate_wave(tape, wave), ST_E_RANGE, "wave: row 1, column 1");
    refused(st_hypergrad_accumulate_wave(tape, wide), ST_E_ARGUMENT, "2 x 3");
    refused(st_hypergrad_accumulate_wave(tape, NULL), ST_E_ARGUMENT, "wave");
    refused(st_hypergrad_accumulate_pair(tape, out, wave), ST_E_RANGE, "target: row 1, column 1");
    refused(st_hypergrad_accumulate_rows(tape, 2, rows, fine), ST_E_ARGUMENT, "rows[1]");
    refused(st_hypergrad_accumulate_rows(tape, 1, NULL, fine), ST_E_ARGUMENT, "rows");
    refused(st_hypergrad_accumulate_rows(tape, 1, rows, NULL), ST_E_ARGUMENT, "gradients");
    refused(st_hypergrad_accumulate_rows(tape, -1, rows, fine), ST_E_ARGUMENT, "count");
    refused(st_hypergrad_accumulate_rows(tape, 1, &one, bad + 2), ST_E_RANGE, "gradients: row 0, column 1");
    refused(st_hypergrad_set_rate(tape, -1), ST_E_ARGUMENT, "rate");
    assert_int_equal(st_hypergrad_gradient(tape, out), ST_OK);
    for (int i = 0; i < 4; i++) assert_true(st_tensor_data(out)[i] == 0);
    assert_int_equal(st_hypergrad_accumulate_rows(tape, 1, &one, fine), ST_OK);
    refused(st_hypergrad_apply(tape, wave), ST_E_RANGE, "weights: row 1, column 1");
    assert_memory_equal(st_tensor_data(wave), bad, sizeof bad);
    refused(st_hypergrad_apply(NULL, wave), ST_E_ARGUMENT, "tape");
    st_tensor_destroy(wave);
    st_tensor_destroy(wide);
    st_tensor_destroy(out);
    st_hypergrad_destroy(tape);
    st_hypergrad_destroy(NULL);
}

static void test_no_memory(void **state) {
    (void)state;
    st_failing_host failing;
    st_context *context;
    st_hypergrad *tape;
    st_failing_host_open(&failing, 0);
    const st_context_options with = {.struct_size = sizeof with, .threads = 1, .host = &failing.host};
    const st_hypergrad_options options = {
        .struct_size = sizeof options, .optimiser = ST_OPTIMISER_ADAM, .rows = 3, .cols = 2, .curvature = -1, .rate = 0.1};
    assert_int_equal(st_context_create(&with, &context), ST_OK);
    for (int nth = 1; nth <= 7; nth++) {
        failing.fail_at = failing.events + nth;
        assert_int_equal(st_hypergrad_create(context, &options, &tape), ST_E_MEMORY);
        assert_null(tape);
    }
    assert_int_equal(st_hypergrad_create(context, &options, &tape), ST_OK);
    st_hypergrad_destroy(tape);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

static void test_without_weights(void **state) {
    (void)state;
    for (int64_t rows = 0; rows <= 2; rows += 2) {
        st_hypergrad *tape = tape_of(ST_OPTIMISER_ADAM, ST_STEP_GEODESIC, rows, rows == 0 ? 3 : 0, 0.1);
        st_tensor *weights = tensor_of(rows, rows == 0 ? 3 : 0, NULL);
        assert_int_equal(st_hypergrad_accumulate_wave(tape, weights), ST_OK);
        assert_int_equal(st_hypergrad_accumulate_rows(tape, 0, NULL, NULL), ST_OK);
        assert_int_equal(st_hypergrad_apply(tape, weights), ST_OK);
        assert_int_equal(st_hypergrad_gradient(tape, weights), ST_OK);
        assert_int_equal(st_hypergrad_reset(tape), ST_OK);
        st_tensor_destroy(weights);
        st_hypergrad_destroy(tape);
    }
}

static void test_state(void **state) {
    (void)state;
    const float given[6] = {1, 2, 3, 4, 5, 6}, damaged[4] = {0, NAN, 0, 0};
    float found[6];
    for (int32_t optimiser = ST_OPTIMISER_PLAIN; optimiser <= ST_OPTIMISER_ADAM; optimiser++) {
        st_hypergrad *tape = tape_of(optimiser, ST_STEP_GEODESIC, 2, 2, 0.05);
        for (int32_t part = -1; part <= ST_HYPERGRAD_ADAM + 1; part++) {
            const int64_t count = part == ST_HYPERGRAD_ADAM ? 6 : 4;
            const st_status expected = part >= 0 && part <= optimiser - ST_OPTIMISER_PLAIN ? ST_OK : ST_E_ARGUMENT;
            assert_int_equal(st_hypergrad_set_state(tape, part, count, given), expected);
            assert_int_equal(st_hypergrad_set_state(tape, part, 4, damaged), ST_E_ARGUMENT);
            assert_int_equal(st_hypergrad_get_state(tape, part, count - 1, found), ST_E_ARGUMENT);
            assert_int_equal(st_hypergrad_get_state(tape, part, count, NULL), ST_E_ARGUMENT);
            assert_int_equal(st_hypergrad_get_state(tape, part, count, found), expected);
            if (expected == ST_OK) assert_memory_equal(found, given, (size_t)count * sizeof(float));
        }
        st_hypergrad_destroy(tape);
    }
    assert_int_equal(st_hypergrad_get_state(NULL, 0, 4, found), ST_E_ARGUMENT);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_optimiser_arrives),
        cmocka_unit_test(test_what_is_gathered),
        cmocka_unit_test(test_threads_share_the_rows),
        cmocka_unit_test(test_waves_of_pairs_and_texts),
        cmocka_unit_test(test_a_topos_rewrites),
        cmocka_unit_test(test_apply_and_reset),
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_rows_that_nothing_was_added_to),
        cmocka_unit_test(test_state),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_without_weights),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
