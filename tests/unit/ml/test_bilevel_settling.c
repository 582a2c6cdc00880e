/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_bilevel_settling.c - without a tolerance, CG gives the closed-form hypergradient of an ill-conditioned problem, or fails. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

enum { N = 8 };

#define CHECK(call)                                                                                                                        \
    if ((call) != ST_OK) fail_msg("%s: %s", #call, st_last_message())

/*
 * Ridge regression with X = diag(units) Q, where Q is the identity or a reflection. The losses are |X w|^2 / 2 + h |w|^2 / 2 and
 * sum(X w) - offset h, at Q w = 1 / units. So H u = X^T 1, and dE/dh = -sum(1 / (units^2 + h)) - offset.
 */
typedef struct ridge {
    double units[N], offset, loss_scale;
    int is_reflected;
    int64_t terms; /* 0: the default */
    st_dtype dtype;
    st_bilevel_report report;
} ridge;

static const double penalty = 0.125;

static double q_at(const ridge *of, int row, int col) { return (row == col) - (of->is_reflected ? 2.0 * (row + 1) * (col + 1) / 204 : 0); }

static void set_element(const ridge *of, const st_value *value, int index, double number) {
    const st_tensor *tensor = NULL;
    CHECK(st_value_read(value, &tensor));
    if (of->dtype == ST_F32)
        ((float *)st_tensor_elements(tensor))[index] = (float)number;
    else
        ((double *)st_tensor_elements(tensor))[index] = number;
}

static st_value *use(st_tape *tape, st_model *model) { return st_tape_use(tape, st_model_at(model, 0, NULL)); }
static st_value *half_squares(st_value *x) { return st_value_scale(st_value_sum(st_value_multiply(x, x), ST_ALL_AXES), 0.5); }

static st_value *predictions(const ridge *of, st_tape *tape, st_model *weights) {
    st_value *x = st_tape_space(tape, 0, 2, (int64_t[]){N, N}, 0);
    for (int i = 0; i < N * N; i++) set_element(of, x, i, of->units[i / N] * q_at(of, i / N, i % N));
    return st_value_matmul(x, use(tape, weights));
}

static st_value *inner(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    const ridge *of = user;
    st_value *regularizer = st_value_multiply(use(tape, hyper), half_squares(use(tape, weights)));
    (void)step;
    return st_value_scale(st_value_add(half_squares(predictions(of, tape, weights)), regularizer), of->loss_scale);
}

static st_value *outer(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    const ridge *of = user;
    (void)step;
    return st_value_subtract(st_value_sum(predictions(of, tape, weights), ST_ALL_AXES), st_value_scale(use(tape, hyper), of->offset));
}

static st_status descend(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step, st_value **next) {
    const ridge *of = user;
    st_value *w = st_model_at(weights, 0, NULL), *gradient = NULL;
    const st_status status = st_value_differentiate(inner(user, tape, weights, hyper, step), NULL, 1, &w, &gradient);
    next[0] = st_value_subtract(w, st_value_scale(gradient, 1 / (of->units[0] * of->units[0] + penalty)));
    return status;
}

/* The units fall from `largest` to `smallest` in `groups` steps. */
static ridge make_ridge(st_dtype dtype, double largest, double smallest, int groups, int is_reflected) {
    ridge made = {.loss_scale = 1, .is_reflected = is_reflected, .dtype = dtype, .report = {.struct_size = sizeof made.report}};
    for (int i = 0; i < N; i++) {
        const int group = i * groups / N;
        made.units[i] = largest * pow(smallest / largest, group / (groups - 1.0));
    }
    return made;
}

static double closed_form(const ridge *of) {
    double sum = 0;
    for (int i = 0; i < N; i++) sum -= 1 / (of->units[i] * of->units[i] + penalty);
    return sum;
}

static st_model *make_model(const ridge *of, int64_t rows) {
    st_model *model = NULL;
    st_value *parameter = NULL;
    st_parameter_options options;
    st_parameter_options_init(&options);
    options.dtype = of->dtype;
    CHECK(st_model_create(NULL, 0, &model));
    CHECK(st_model_add(model, "p", &options, 2, (int64_t[]){rows, 1}, &parameter));
    return model;
}

/* Sets *error to the error of the hypergradient, relative to its indirect term. */
static st_status find_error(ridge *of, double tolerance, int uses_step, double *error) {
    st_model *weights = make_model(of, N), *hyper = make_model(of, 1);
    st_bilevel *problem = NULL;
    st_bilevel_options options;
    const st_tensor *gradient = NULL;
    set_element(of, st_model_at(hyper, 0, NULL), 0, penalty);
    for (int col = 0; col < N; col++) {
        double w = 0;
        for (int row = 0; row < N; row++) w += q_at(of, row, col) / of->units[row];
        set_element(of, st_model_at(weights, 0, NULL), col, w);
    }
    st_bilevel_options_init(&options, ST_BILEVEL_CG);
    options.inner = uses_step ? NULL : inner;
    options.step = uses_step ? descend : NULL;
    options.outer = outer;
    options.user = of;
    options.tolerance = tolerance;
    if (of->terms > 0) options.terms = of->terms;
    CHECK(st_bilevel_create(weights, hyper, &options, &problem));
    const st_status status = st_bilevel_gradient(problem, &of->report);
    CHECK(st_value_gradient(st_model_at(hyper, 0, NULL), &gradient));
    assert_true((gradient != NULL) == (status == ST_OK));
    if (gradient != NULL) {
        const double found = of->dtype == ST_F32 ? (double)*st_tensor_data(gradient) : *(const double *)st_tensor_elements(gradient);
        *error = fabs((found + of->offset) / closed_form(of) - 1);
    }
    st_bilevel_destroy(problem);
    st_model_destroy(weights);
    st_model_destroy(hyper);
    return status;
}

static void assert_accurate(ridge *of, int uses_step) {
    double error = INFINITY;
    CHECK(find_error(of, 0, uses_step, &error));
    if (!(error < (of->dtype == ST_F32 ? 1e-2 : 1e-6))) fail_msg("error %g with units from %g", error, of->units[0]);
}

static void test_unscaled_features(void **state) {
    (void)state;
    for (st_dtype dtype = ST_F32; dtype <= ST_F64; dtype++)
        for (int digits = 0; digits <= (dtype == ST_F32 ? 7 : 12); digits++)
            for (int groups = 2; groups <= N; groups *= 2) {
                ridge of = make_ridge(dtype, pow(10, digits), 0.5, groups, 0);
                assert_accurate(&of, 0);
                of.is_reflected = 1;
                if (digits <= 3) assert_accurate(&of, 0);
            }
}

/* The direct term hides the changes of the early iterations. Only the residual shows that the smallest feature is still missing. */
static void test_unscaled_features_beside_a_direct_term(void **state) {
    (void)state;
    for (int digits = 4; digits <= 7; digits++)
        for (int groups = 2; groups <= N; groups *= 2) {
            ridge of = make_ridge(ST_F32, pow(10, digits), 0.5, groups, 0);
            of.offset = 1;
            assert_accurate(&of, 0);
        }
}

static void test_scaled_loss_and_a_gradient_of_zero(void **state) {
    (void)state;
    for (int exponent = -20; exponent <= 20; exponent += 10) {
        ridge of = make_ridge(ST_F32, 100, 0.5, N, 1);
        of.loss_scale = pow(10, exponent);
        assert_accurate(&of, 0);
        of.offset = closed_form(&of);
        assert_accurate(&of, 0);
    }
}

static void test_a_wrong_gradient_is_an_error(void **state) {
    int errors = 0;
    (void)state;
    for (int variant = 0; variant < 4; variant++)
        for (int digits = 0; digits <= 5; digits++) {
            ridge of = make_ridge(ST_F32, pow(10, digits), 0.5, N, variant % 2);
            double error = INFINITY;
            const st_status status = find_error(&of, 0, variant / 2, &error);
            if (status == ST_OK) {
                assert_true(error < 0.05);
                continue;
            }
            assert_true(status == ST_E_CONVERGENCE && digits > 1 && of.report.iterations > 0);
            errors++;
        }
    assert_true(errors > 0);
}

static void test_float64_needs_no_more_terms_than_for_a_residual_of_1e_10(void **state) {
    (void)state;
    for (int largest = 2; largest <= 10; largest++) {
        ridge of = make_ridge(ST_F64, largest, 0.5, N, 1);
        double error = 0;
        CHECK(find_error(&of, 1e-10, 0, &error));
        of.terms = of.report.iterations;
        assert_accurate(&of, 0);
    }
}

static void test_an_accurate_gradient_needs_no_more_terms_than_for_a_residual_of_1e_3(void **state) {
    (void)state;
    for (int uses_step = 0; uses_step < 2; uses_step++) {
        ridge of = make_ridge(ST_F32, 0.8, 0.5, N, 1);
        double error = 0;
        CHECK(find_error(&of, 1e-3, uses_step, &error));
        of.terms = of.report.iterations;
        assert_accurate(&of, uses_step);
        assert_int_equal(of.report.iterations, of.terms);
    }
}

static void test_a_wrong_gradient_with_few_terms_is_an_error(void **state) {
    ridge of = make_ridge(ST_F32, 1e4, 0.5, 2, 0);
    double error = 0;
    (void)state;
    of.terms = 1;
    assert_int_equal(find_error(&of, 0, 0, &error), ST_E_CONVERGENCE);
    assert_true(of.report.iterations == 1 && of.report.residual <= 1e-3);
}

static void test_a_tolerance_only_bounds_the_residual(void **state) {
    ridge of = make_ridge(ST_F32, 1e4, 0.5, 2, 0);
    double error = 0;
    (void)state;
    CHECK(find_error(&of, 1e-3, 0, &error));
    assert_true(of.report.iterations == 1 && of.report.residual <= 1e-3 && error > 0.9);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unscaled_features),
        cmocka_unit_test(test_unscaled_features_beside_a_direct_term),
        cmocka_unit_test(test_scaled_loss_and_a_gradient_of_zero),
        cmocka_unit_test(test_a_wrong_gradient_is_an_error),
        cmocka_unit_test(test_float64_needs_no_more_terms_than_for_a_residual_of_1e_10),
        cmocka_unit_test(test_an_accurate_gradient_needs_no_more_terms_than_for_a_residual_of_1e_3),
        cmocka_unit_test(test_a_wrong_gradient_with_few_terms_is_an_error),
        cmocka_unit_test(test_a_tolerance_only_bounds_the_residual),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
