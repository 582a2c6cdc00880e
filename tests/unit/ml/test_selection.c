/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_selection.c - Rank-K on a tape: what selections answer, with a context and without, and what they refuse. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { ROWS = 7, COLS = 300 };

typedef struct fixture {
    st_context *context;
    st_tape *tape;
    st_tensor *tensor;
    float x[ROWS * COLS];
} fixture;

static void open_fixture(fixture *f, int with_context) {
    st_random random;
    st_random_seed(&random, 11);
    for (int i = 0; i < ROWS * COLS; i++) f->x[i] = (float)(int)(st_random_next(&random) % 200) / 16 - 6; /* with equal ones */
    f->context = NULL;
    if (with_context) assert_int_equal(st_context_create(NULL, &f->context), ST_OK);
    assert_int_equal(st_tape_create(f->context, NULL, &f->tape), ST_OK);
    assert_int_equal(st_tensor_view_shaped(f->context, ST_F32, 2, (int64_t[]){ROWS, COLS}, f->x, &f->tensor), ST_OK);
}

static void close_fixture(fixture *f) {
    st_tensor_destroy(f->tensor);
    st_tape_destroy(f->tape);
    st_context_destroy(f->context);
}

static const st_tensor *read(const st_value *value) {
    const st_tensor *tensor = NULL;
    if (st_value_read(value, &tensor) != ST_OK) fail_msg("%s", st_last_message());
    return tensor;
}

static void assert_refused(fixture *f, const char *message) {
    assert_int_equal(st_tape_status(f->tape), ST_E_ARGUMENT);
    if (strstr(st_last_message(), message) == NULL) fail_msg("\"%s\" is not in \"%s\"", message, st_last_message());
    st_tape_clear(f->tape);
}

static void test_selections_are_those_of_the_engine(void **state) {
    static fixture f;
    static float values[ROWS * 9];
    static int64_t places[ROWS * 9];
    (void)state;
    st_context *context;
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    for (int with_context = 0; with_context < 2; with_context++) {
        open_fixture(&f, with_context);
        for (int32_t kind = ST_TOPK; kind <= ST_BOTTOMK; kind++) {
            st_rank_request request;
            st_value *indices;
            st_rank_request_init(&request, kind, ROWS, COLS, 9);
            const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = f.x, .values = values, .indices = places};
            assert_int_equal(st_rank(context, &request, &buffers), ST_OK);
            const st_value *found = st_value_select(st_tape_input(f.tape, f.tensor), &request, &indices);
            assert_memory_equal(st_tensor_data(read(found)), values, sizeof values);
            assert_memory_equal(st_tensor_elements(read(indices)), places, sizeof places);
        }
        close_fixture(&f);
    }
    st_context_destroy(context);
}

static void test_soft_selections_add_up(void **state) {
    static fixture f;
    (void)state;
    open_fixture(&f, 1);
    for (int64_t k = 0; k <= COLS; k += k < 4 ? 1 : 37)
        for (int power = -3; power < 4; power++) {
            const double t = pow(10, power);
            const float *y = st_tensor_data(read(st_value_soft_topk(st_tape_input(f.tape, f.tensor), k, t)));
            for (int row = 0; row < ROWS; row++) {
                double sum = 0, least_one = INFINITY, largest_zero = -INFINITY;
                for (int i = row * COLS; i < (row + 1) * COLS; i++) {
                    assert_true(y[i] >= 0 && y[i] <= 1);
                    sum += (double)y[i];
                    if (y[i] == 1) least_one = fmin(least_one, (double)f.x[i]);
                    if (y[i] == 0) largest_zero = fmax(largest_zero, (double)f.x[i]);
                }
                if (!(fabs(sum - (double)k) <= 1e-5 * (double)(k + 1))) fail_msg("k %d, t %g: the sum is %g", (int)k, t, sum);
                assert_true(k == 0 || k == COLS || least_one >= largest_zero + t * 0.999);
            }
            st_tape_clear(f.tape);
        }
    f.x[COLS + 5] = 1e30F; /* beside which a threshold would be rounded away */
    const float *large = st_tensor_data(read(st_value_soft_topk(st_tape_input(f.tape, f.tensor), 1, 1)));
    for (int i = 0; i < COLS; i++) assert_true(large[COLS + i] == (float)(i == 5));
    f.x[COLS + 5] = INFINITY;
    f.x[2 * COLS + 5] = NAN;
    const float *y = st_tensor_data(read(st_value_soft_topk(st_tape_input(f.tape, f.tensor), 1, 1)));
    assert_true(y[0] >= 0 && isnan(y[COLS]) && isnan(y[2 * COLS]));
    close_fixture(&f);
}

static void test_what_does_not_fit_is_refused(void **state) {
    static fixture f;
    st_rank_request request;
    st_value *indices;
    (void)state;
    open_fixture(&f, 1);
    st_value *x = st_tape_input(f.tape, f.tensor);
    st_value_topk(x, COLS + 1, &indices);
    assert_refused(&f, "select: k");
    st_value_select(st_tape_input(f.tape, f.tensor), NULL, NULL);
    assert_refused(&f, "select: request is NULL");
    st_value_topk(st_tape_number(f.tape, 1), 1, NULL);
    assert_refused(&f, "select: x is one number");
    st_value_gather(st_tape_input(f.tape, f.tensor), st_tape_input(f.tape, f.tensor));
    assert_refused(&f, "gather: indices are f32");
    st_value_soft_topk(st_tape_input(f.tape, f.tensor), 1, 0);
    assert_refused(&f, "soft_topk: temperature is 0");
    st_value_soft_topk(st_tape_input(f.tape, f.tensor), -1, 1);
    assert_refused(&f, "soft_topk: k is -1");
    f.x[3 * COLS + 2] = NAN;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 2);
    request.nan_rule = ST_NAN_ERROR;
    st_value_select(st_tape_input(f.tape, f.tensor), &request, &indices);
    assert_int_equal(st_tape_status(f.tape), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "3"));
    close_fixture(&f);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_selections_are_those_of_the_engine),
        cmocka_unit_test(test_soft_selections_add_up),
        cmocka_unit_test(test_what_does_not_fit_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
