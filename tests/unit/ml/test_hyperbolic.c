/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_hyperbolic.c - the Poincare ball on a tape: points that learn, bounds in place of refusals, and what is refused. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

enum { POINTS = 7, COLS = 2, LISTS = 6 };

/* A tree of two levels: each node with its parent, and four others. */
static const int64_t starts[] = {0, 5, 10, 15, 20, 25, 30}, positives[] = {1, 1, 1, 1, 1, 1},
                     rows[] = {1, 0, 5, 6, 4, 2, 0, 3, 4, 5, 3, 1, 2, 5, 6, 4, 1, 2, 6, 5, 5, 2, 1, 3, 4, 6, 2, 1, 4, 3};
static const st_ranking_lists lists = {.struct_size = sizeof lists, .count = LISTS, .starts = starts, .positives = positives, .rows = rows};

static st_value *make_points(st_model *model, int64_t cols, st_dtype dtype) {
    st_parameter_options options;
    st_value *points;
    st_parameter_options_init(&options);
    options.dtype = dtype;
    options.initial = ST_INITIAL_UNIFORM;
    options.spread = 0.01;
    options.by_rows = 1;
    assert_int_equal(st_model_add(model, "points", &options, 2, (int64_t[]){POINTS + 1, cols}, &points), ST_OK);
    return points;
}

static void test_points_learn_a_tree(void **state) {
    (void)state;
    st_model *model;
    st_tape *tape;
    st_optimiser *optimiser;
    st_optimiser_options options;
    st_hypergrad_options moving;
    st_hypergrad *hypergrad;
    const st_tensor *there;
    double first = 0, loss = 0;
    float losses[LISTS], gradients[30 * COLS], last[COLS];
    assert_int_equal(st_model_create(NULL, 2, &model), ST_OK);
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    st_value *points = make_points(model, COLS, ST_F32);
    assert_int_equal(st_value_read(points, &there), ST_OK);
    memcpy(last, st_tensor_data(there) + POINTS * COLS, sizeof last);
    st_optimiser_options_init(&options, ST_OPTIMISER_PLAIN);
    options.rate = 0.5;
    assert_int_equal(st_optimiser_create(model, &options, &optimiser), ST_OK);
    st_hypergrad_options_init(&moving, POINTS + 1, COLS, -1, 0);
    assert_int_equal(st_hypergrad_create(NULL, &moving, &hypergrad), ST_OK);
    assert_int_equal(st_optimiser_set_step(optimiser, points, hypergrad, st_hypergrad_step), ST_OK);
    for (int step = 0; step < 400; step++) {
        double expected = 0;
        assert_int_equal(st_ranking_loss(NULL, there, -1, &lists, gradients, losses), ST_OK);
        for (int i = 0; i < LISTS; i++) expected += (double)losses[i] / LISTS;
        st_tape_clear(tape);
        st_value *wrong = st_value_ranking_loss(tape, points, -1, &lists);
        if (st_value_backward(wrong) != ST_OK || st_optimiser_step(optimiser) != ST_OK) fail_msg("%s", st_last_message());
        assert_int_equal(st_value_number(wrong, &loss), ST_OK);
        assert_true(fabs(loss - expected) < 1e-6);
        if (step == 0) first = loss;
    }
    if (!(first > 1.3 && loss < 0.1)) fail_msg("from %g to %g", first, loss);
    assert_memory_equal(last, st_tensor_data(there) + POINTS * COLS, sizeof last); /* no list names it */
    double farthest = 0;
    for (int i = 0; i < POINTS; i++)
        farthest = fmax(farthest, hypot((double)st_tensor_data(there)[2 * i], (double)st_tensor_data(there)[2 * i + 1]));
    assert_true(farthest > 0.3 && farthest < 1);
    st_hypergrad_destroy(hypergrad);
    st_optimiser_destroy(optimiser);
    st_tape_destroy(tape);
    st_model_destroy(model);
}

static void test_a_topos_rewrites(void **state) {
    (void)state;
    st_topos *topos;
    st_tape *tape;
    st_tape_options options;
    st_tensor *tensor;
    const st_tensor *found;
    assert_int_equal(st_topos_create(NULL, -1, 1e-6, 50, 8, 1000, &topos), ST_OK);
    assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 1, (int64_t[]){3}, (float[]){0, 1, 200}, &tensor), ST_OK);
    for (int bounded = 0; bounded < 2; bounded++) {
        st_tape_options_init(&options);
        if (bounded) st_topos_bound_tape(topos, &options);
        assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
        st_value *x = st_tape_variable(tape, tensor), *y = st_value_exp(x);
        const st_status status = st_value_backward(st_value_sum(st_value_log(st_value_subtract(y, x)), ST_ALL_AXES));
        assert_int_equal(status, bounded ? ST_OK : ST_E_RANGE);
        if (bounded) {
            assert_int_equal(st_value_read(y, &found), ST_OK);
            assert_true(st_tensor_data(found)[0] == 1 && st_tensor_data(found)[2] == 0); /* infinite */
            assert_int_equal(st_value_gradient(x, &found), ST_OK);
            for (int i = 0; i < 3; i++) assert_true(fabsf(st_tensor_data(found)[i]) <= 50);
        }
        st_tape_destroy(tape);
    }
    st_tensor_destroy(tensor);
    st_topos_destroy(topos);
}

static void test_what_does_not_fit_is_refused(void **state) {
    (void)state;
    st_model *model;
    st_tape *tape;
    st_tensor *tensors[2];
    static const int64_t wrong_rows[] = {0, 1, 9};
    const st_ranking_lists wrong = {
        .struct_size = sizeof wrong, .count = 1, .starts = (int64_t[]){0, 3}, .positives = (int64_t[]){1}, .rows = wrong_rows};
    assert_int_equal(st_model_create(NULL, 2, &model), ST_OK);
    assert_int_equal(st_tape_create(NULL, NULL, &tape), ST_OK);
    assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 2, (int64_t[]){2, 2}, (float[]){0, 0.1f, NAN, 0}, &tensors[0]), ST_OK);
    assert_int_equal(st_tensor_view_shaped(NULL, ST_F32, 2, (int64_t[]){3, 2}, (float[6]){0}, &tensors[1]), ST_OK);
    st_value *points = make_points(model, COLS, ST_F32);
    for (int i = 0; i < 6; i++) {
        static const char *const messages[] = {"poincare_add: 2 x 2 and 3 x 2 cannot be broadcast",
                                               "poincare_exp: curvature: 1 is not",
                                               "poincare_log: y: row 1, column 0",
                                               "ranking_loss: lists: rows[2] is 9",
                                               "ranking_loss: points: expected a parameter",
                                               "ranking_loss: points: row 1 is not inside"};
        st_value *x = st_tape_input(tape, tensors[0]), *y = st_tape_input(tape, tensors[1]);
        if (i == 0) st_value_poincare_add(x, y, -1);
        if (i == 1) st_value_poincare_exp(NULL, y, 1);
        if (i == 2) st_value_poincare_log(NULL, x, -1);
        if (i == 3) st_value_ranking_loss(tape, points, -1, &wrong);
        if (i == 4) st_value_ranking_loss(tape, st_tape_number(tape, 1), -1, &lists);
        if (i == 5) {
            const st_ranking_lists two = {
                .struct_size = sizeof two, .count = 1, .starts = (int64_t[]){0, 2}, .positives = (int64_t[]){1}, .rows = wrong_rows};
            st_value_ranking_loss(tape, x, -1, &two);
        }
        assert_true(st_tape_status(tape) != ST_OK);
        if (strstr(st_last_message(), messages[i]) == NULL) fail_msg("\"%s\" is not \"%s\"", st_last_message(), messages[i]);
        st_tape_clear(tape);
    }
    for (int i = 0; i < 2; i++) st_tensor_destroy(tensors[i]);
    st_tape_destroy(tape);
    st_model_destroy(model);
}

static void test_points_may_be_a_strided_view(void **state) {
    (void)state;
    st_model *model;
    st_tape *tape;
    st_tape_options options;
    double losses[2];
    st_tape_options_init(&options);
    options.dtype = ST_F64;
    assert_int_equal(st_model_create(NULL, 2, &model), ST_OK);
    assert_int_equal(st_tape_create(NULL, &options, &tape), ST_OK);
    st_value *wide = st_tape_use(tape, make_points(model, COLS + 1, ST_F64));
    for (int views = 0; views < 2; views++) {
        st_value *view = st_value_slice(wide, 1, 0, COLS);
        st_value *loss = st_value_ranking_loss(tape, views ? view : st_value_scale(view, 1), -1, &lists);
        assert_int_equal(st_value_number(loss, &losses[views]), ST_OK);
    }
    assert_memory_equal(&losses[0], &losses[1], sizeof(double));
    st_tape_destroy(tape);
    st_model_destroy(model);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_points_learn_a_tree),
        cmocka_unit_test(test_a_topos_rewrites),
        cmocka_unit_test(test_what_does_not_fit_is_refused),
        cmocka_unit_test(test_points_may_be_a_strided_view),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
