/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_bilevel.c - hypergradients beside closed forms and differences, their memory, their threads, and what is refused. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { N = 8, MOST = 4096 };

#define CHECK(call)                                                                                                                        \
    if ((call) != ST_OK) fail_msg("%s: %s", #call, st_last_message())

/* ---- models of doubles ------------------------------------------------------------------------------------------------- */

static double *numbers_of(const st_value *value) {
    const st_tensor *tensor;
    CHECK(st_value_read(value, &tensor));
    return st_tensor_elements(tensor);
}

static st_status try_parameter(st_model *model, const char *name, int64_t rows, int64_t cols, double number) {
    st_parameter_options options;
    st_value *made;
    st_parameter_options_init(&options);
    options.dtype = ST_F64;
    const st_status status = st_model_add(model, name, &options, 2, (int64_t[]){rows, cols}, &made);
    for (int64_t i = 0; i < rows * cols && status == ST_OK; i++) numbers_of(made)[i] = number;
    return status;
}

static double *parameter(st_model *model, const char *name, int64_t rows, int64_t cols, double number) {
    CHECK(try_parameter(model, name, rows, cols, number));
    return numbers_of(st_model_find(model, name));
}

/* Number `place` of a gradient. */
static double slope_of(st_model *model, const char *name, int place) {
    const st_tensor *gradient;
    CHECK(st_value_gradient(st_model_find(model, name), &gradient));
    assert_non_null(gradient);
    return ((const double *)st_tensor_elements(gradient))[place];
}

static st_value *use(st_tape *tape, st_model *model, const char *name) { return st_tape_use(tape, st_model_find(model, name)); }
static st_value *squares(st_value *x) { return st_value_scale(st_value_sum(st_value_multiply(x, x), ST_ALL_AXES), 0.5); }

/* A constant of these numbers; NULL: of sines, by the seed. */
static st_value *constant(st_tape *tape, int64_t rows, int64_t cols, const double *numbers, int64_t seed) {
    const st_tensor *tensor;
    st_value *made = st_tape_space(tape, 0, 2, (int64_t[]){rows, cols}, 0);
    for (int64_t i = 0; st_value_read(made, &tensor) == ST_OK && i < rows * cols; i++)
        ((double *)st_tensor_elements(tensor))[i] = numbers != NULL ? numbers[i] : sin((double)(i * i + 7 * seed + 1));
    return made;
}

typedef struct two_models {
    st_model *weights, *hyper;
    st_bilevel *problem;
    st_bilevel_options options;
    st_bilevel_report report;
} two_models;

static two_models open_models(st_context *context, int32_t method, st_bilevel_loss inner, st_bilevel_loss outer, void *user) {
    two_models all = {.report = {.struct_size = sizeof all.report}};
    CHECK(st_model_create(context, 1, &all.weights));
    CHECK(st_model_create(context, 2, &all.hyper));
    st_bilevel_options_init(&all.options, method);
    all.options.inner = inner;
    all.options.outer = outer;
    all.options.user = user;
    return all;
}

/* A new problem, trained for so many steps, and its gradient. */
static st_status find_gradient(two_models *all, int64_t steps) {
    st_bilevel_destroy(all->problem);
    for (int64_t i = 0; i < st_model_count(all->hyper); i++) st_value_forget_gradient(st_model_at(all->hyper, i, NULL));
    st_status status = st_bilevel_create(all->weights, all->hyper, &all->options, &all->problem);
    if (status == ST_OK && steps > 0) status = st_bilevel_train(all->problem, steps);
    return status == ST_OK ? st_bilevel_gradient(all->problem, &all->report) : status;
}

static void close_models(const two_models *all) {
    st_bilevel_destroy(all->problem);
    st_model_destroy(all->weights);
    st_model_destroy(all->hyper);
}

static void assert_near(double found, double right, double tolerance) {
    if (!(fabs(found - right) <= tolerance * fabs(right))) fail_msg("%.17g is not %.17g within %g", found, right, tolerance);
}

/* ---- ridge regression: X = diag(s) Q with a reflection Q, so that all is known in the coordinates z = Q w -------------------- */

typedef struct ridge {
    double q[N], s[N], y[N], goal[N], x[N * N], penalty;
} ridge;

static void reflect(const ridge *of, const double *from, double *to) {
    double along = 0, square = 0;
    for (int i = 0; i < N; i++) along += of->q[i] * from[i], square += of->q[i] * of->q[i];
    for (int i = 0; i < N; i++) to[i] = from[i] - 2 * along / square * of->q[i];
}

/* The Hessian's eigenvalues go from 1 / condition to 1. Every coordinate adds to dE/dpenalty with one sign. */
static ridge draw_ridge(uint64_t seed, double condition) {
    ridge made = {.penalty = 0.5 / condition};
    st_random random;
    st_random_seed(&random, seed);
    for (int i = 0; i < N; i++) {
        made.q[i] = (double)st_random_below(&random, 2001) / 1000 - 1;
        made.s[i] = sqrt(pow(condition, -i / (N - 1.0)) - made.penalty);
        made.y[i] = made.s[i] * (1 + (double)st_random_below(&random, 1000) / 1000);
        made.goal[i] = -(double)st_random_below(&random, 1000) / 1000;
    }
    for (int i = 0; i < N; i++) {
        double row[N] = {0};
        row[i] = made.s[i];
        reflect(&made, row, made.x + (size_t)i * N);
    }
    return made;
}

static st_value *ridge_inner(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    const ridge *of = user;
    st_value *w = use(tape, weights, "w"), *fit = st_value_matmul(constant(tape, N, N, of->x, 0), w);
    (void)step;
    return st_value_add(squares(st_value_subtract(fit, constant(tape, N, 1, of->y, 0))),
                        st_value_multiply(use(tape, hyper, "penalty"), squares(w)));
}

static st_value *ridge_outer(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    double goal[N];
    (void)hyper, (void)step;
    reflect(user, ((const ridge *)user)->goal, goal);
    return squares(st_value_subtract(use(tape, weights, "w"), constant(tape, N, 1, goal, 0)));
}

static st_value *learnt_rate(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)tape, (void)weights, (void)step, st_model_find(hyper, "rate");
}

static void test_ridge_at_its_minimum(void **state) {
    (void)state;
    for (int number = 0; number < 100; number++) {
        const double condition = pow(10, 0.04 * (number + 1));
        ridge of = draw_ridge((uint64_t)number, condition);
        two_models all = open_models(NULL, ST_BILEVEL_CG, ridge_inner, ridge_outer, &of);
        double z[N], right = 0;
        for (int i = 0; i < N; i++) {
            const double eigenvalue = of.s[i] * of.s[i] + of.penalty;
            z[i] = of.s[i] * of.y[i] / eigenvalue;
            right -= (z[i] - of.goal[i]) * z[i] / eigenvalue;
        }
        reflect(&of, z, parameter(all.weights, "w", N, 1, 0));
        parameter(all.hyper, "penalty", 1, 1, of.penalty);
        CHECK(find_gradient(&all, 0));
        assert_near(slope_of(all.hyper, "penalty", 0), right, 1e-10);
        assert_true(all.report.slope < 1e-14 && all.report.residual <= 1e-10 && all.report.iterations >= 2);
        all.options.method = ST_BILEVEL_NEUMANN;
        all.options.rate = 1;
        all.options.terms = 60;
        CHECK(find_gradient(&all, 0));
        assert_near(slope_of(all.hyper, "penalty", 0), right, pow(1 - 1 / condition, 60) + 1e-12);
        assert_true(all.report.residual <= pow(1 - 1 / condition, 60) + 1e-15);

        /* The default number of terms gives a right gradient, or an error. */
        st_bilevel_options defaults;
        st_bilevel_options_init(&defaults, ST_BILEVEL_NEUMANN);
        all.options.terms = defaults.terms;
        const st_status status = find_gradient(&all, 0);
        if (status == ST_OK) assert_near(slope_of(all.hyper, "penalty", 0), right, 0.02);
        if (condition < 10 || condition > 100) assert_int_equal(status, condition < 10 ? ST_OK : ST_E_CONVERGENCE);
        close_models(&all);
    }
}

/* T steps leave z = z* + k^T (z0 - z*), with k = 1 - rate times the eigenvalue. */
static void test_ridge_unrolled(void **state) {
    (void)state;
    for (int number = 0; number < 100; number++) {
        const int steps = 1 + number % 50;
        const double rate = 0.9, z0[N] = {3, 3, 3, 3, 3, 3, 3, 3};
        ridge of = draw_ridge((uint64_t)number, pow(10, 0.04 * (number + 1)));
        two_models all = open_models(NULL, ST_BILEVEL_UNROLLED, ridge_inner, ridge_outer, &of);
        double by_penalty = 0, by_rate = 0, by_first[N];
        for (int i = 0; i < N; i++) {
            const double eigenvalue = of.s[i] * of.s[i] + of.penalty, rest = of.s[i] * of.y[i] / eigenvalue, k = 1 - rate * eigenvalue;
            const double left = pow(k, steps), off = rest + left * (z0[i] - rest) - of.goal[i],
                         by_k = steps * pow(k, steps - 1) * (z0[i] - rest);
            by_penalty += off * (rest / eigenvalue * expm1(steps * log1p(-rate * eigenvalue)) - rate * by_k);
            by_rate -= off * eigenvalue * by_k;
            by_first[i] = off * left;
        }
        parameter(all.weights, "w", N, 1, 0);
        parameter(all.hyper, "penalty", 1, 1, of.penalty);
        parameter(all.hyper, "rate", 1, 1, rate);
        reflect(&of, z0, parameter(all.hyper, "first.w", N, 1, 0));
        reflect(&of, by_first, by_first);
        all.options.optimiser = ST_OPTIMISER_PLAIN;
        all.options.rate_of = learnt_rate;
        all.options.first = "first.";
        CHECK(find_gradient(&all, steps));
        assert_near(slope_of(all.hyper, "penalty", 0), by_penalty, 1e-10);
        assert_true(fabs(slope_of(all.hyper, "rate", 0) - by_rate) <= 1e-10 * fabs(by_rate) + 1e-15);
        for (int i = 0; i < N; i++) assert_true(fabs(slope_of(all.hyper, "first.w", i) - by_first[i]) <= 1e-10 * fabs(by_first[i]) + 1e-18);
        close_models(&all);
    }
}

/* ---- logistic regression, by its loss or by a step whose derivative is not symmetric ------------------------------------------ */

static st_value *logistic(st_tape *tape, st_model *weights, int64_t seed) {
    st_value *targets = st_value_sigmoid(st_value_scale(constant(tape, 30, 1, NULL, seed + 1), 5));
    return st_value_binary_cross_entropy(st_value_matmul(constant(tape, 30, N, NULL, seed), use(tape, weights, "w")), targets);
}

static st_value *logistic_inner(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    (void)user, (void)step;
    return st_value_add(logistic(tape, weights, 0), squares(st_value_multiply(use(tape, hyper, "penalty"), use(tape, weights, "w"))));
}

static st_value *logistic_outer(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    (void)user, (void)step;
    return st_value_add(logistic(tape, weights, 5), st_value_scale(squares(use(tape, hyper, "penalty")), 0.01));
}

static st_status uneven_step(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step, st_value **next) {
    st_value *w = st_model_at(weights, 0, NULL), *gradient;
    const st_status status = st_value_differentiate(logistic_inner(user, tape, weights, hyper, step), NULL, 1, &w, &gradient);
    next[0] = st_value_subtract(w, st_value_multiply(st_value_exp(st_value_scale(constant(tape, N, 1, NULL, 3), 0.4)), gradient));
    return status;
}

/* Central differences of the outer loss after a training from `first`, by a hyperparameter. */
static double difference_of(two_models *all, double *number, int64_t steps) {
    const double there = *number, step = 1e-5;
    double outer[2];
    for (int side = 0; side < 2; side++) {
        *number = there + (side ? step : -step);
        CHECK(find_gradient(all, steps));
        outer[side] = all->report.outer;
    }
    *number = there;
    return (outer[1] - outer[0]) / (2 * step);
}

static void test_logistic_regression(void **state) {
    (void)state;
    two_models all = open_models(NULL, ST_BILEVEL_CG, logistic_inner, logistic_outer, NULL);
    double *penalty = parameter(all.hyper, "penalty", N, 1, 0.4), right[N];
    parameter(all.weights, "w", N, 1, 0);
    all.options.rate = 1;
    all.options.momentum = 0.3;
    for (int i = 0; i < N; i++) right[i] = difference_of(&all, penalty + i, 150);
    for (int way = 0; way < 6; way++) {
        all.options.method = way % 3;
        all.options.inner = way < 3 ? logistic_inner : NULL;
        all.options.step = way < 3 ? NULL : uneven_step;
        all.options.tolerance = 1e-11;
        all.options.last = 190;
        CHECK(find_gradient(&all, 200));
        for (int i = 0; i < N; i++) assert_near(slope_of(all.hyper, "penalty", i), right[i], 1e-6);
    }
    close_models(&all);
}

/* ---- a network with dropout and batch_norm, on a batch for each step ----------------------------------------------------------- */

static st_value *network(st_tape *tape, st_model *weights, int64_t rows, int64_t batch, int has_norm) {
    st_value *hidden = st_layer_linear(weights, "in", constant(tape, rows, 5, NULL, batch), 6);
    if (has_norm) hidden = st_layer_batch_norm(weights, "norm", hidden);
    return st_value_mean_squared_error(st_layer_linear(weights, "out", st_value_dropout(st_value_tanh(hidden), 0.2), 2),
                                       constant(tape, rows, 2, NULL, batch + 1));
}

typedef struct course {
    int has_norm;
    int64_t rows, calls[400];
} course;

static st_value *network_inner(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    course *of = user;
    st_value *loss = network(tape, weights, of->rows, step % 7, of->has_norm);
    if (step < 400) of->calls[step]++;
    return st_value_add(loss, st_value_multiply(use(tape, hyper, "penalty"), squares(use(tape, weights, "in.weight"))));
}

static st_value *network_outer(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)hyper, (void)step, network(tape, weights, 20, 9, ((const course *)user)->has_norm);
}

static st_value *learnt_momentum(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)weights, (void)step, st_value_sigmoid(use(tape, hyper, "momentum"));
}

static void test_momentum_and_adam_beside_differences(void **state) {
    static const char *const names[] = {"penalty",          "rate",          "momentum", "first.in.weight", "first.in.bias",
                                        "first.out.weight", "first.out.bias"};
    static course of = {.rows = 12};
    (void)state;
    for (int32_t kind = ST_OPTIMISER_MOMENTUM; kind <= ST_OPTIMISER_ADAM; kind++) {
        two_models all = open_models(NULL, ST_BILEVEL_UNROLLED, network_inner, network_outer, &of);
        st_parameter_options drawn;
        st_value *first;
        st_parameter_options_init(&drawn);
        drawn.dtype = ST_F64;
        drawn.initial = ST_INITIAL_UNIFORM;
        for (int i = 0; i < 3; i++) parameter(all.hyper, names[i], 1, 1, 0.03);
        for (int i = 3; i < 7; i++)
            CHECK(st_model_add(all.hyper, names[i], &drawn, 1 + i % 2, (int64_t[]){i < 5 ? 6 : 2, i < 5 ? 5 : 6}, &first));
        all.options.optimiser = kind;
        all.options.rate_of = learnt_rate;
        all.options.momentum_of = learnt_momentum;
        all.options.first = "first.";
        for (int i = 0; i < 7; i++) {
            const double right = difference_of(&all, numbers_of(st_model_find(all.hyper, names[i])), 23);
            CHECK(find_gradient(&all, 23));
            assert_near(slope_of(all.hyper, names[i], 0), right, 1e-5);
        }
        close_models(&all);
    }
}

/* The gradient by the penalty, and the first of some weights after it. */
static void run_course(int32_t threads, int32_t method, int64_t every, int64_t steps, course *of, double found[3]) {
    st_context *context;
    CHECK(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = threads}, &context));
    two_models all = open_models(context, method, network_inner, network_outer, of);
    parameter(all.hyper, "penalty", 1, 1, 0.1);
    all.options.optimiser = ST_OPTIMISER_ADAM;
    all.options.every = every;
    all.options.damping = 50;
    memset(of->calls, 0, sizeof of->calls);
    CHECK(find_gradient(&all, steps));
    found[0] = slope_of(all.hyper, "penalty", 0);
    found[1] = *numbers_of(st_model_find(all.weights, "in.weight"));
    found[2] = *numbers_of(st_model_find(all.weights, "norm.running_var"));
    close_models(&all);
    st_context_destroy(context);
}

static void test_states_and_threads_change_no_bit(void **state) {
    static course of = {.has_norm = 1, .rows = 12};
    double right[3], found[3];
    (void)state;
    run_course(1, ST_BILEVEL_UNROLLED, 1, 400, &of, right);
    run_course(1, ST_BILEVEL_UNROLLED, 0, 400, &of, found);
    assert_memory_equal(found, right, sizeof right);
    for (int step = 1; step < 400; step++) assert_int_equal(of.calls[step], 3);
    run_course(1, ST_BILEVEL_CG, 0, 400, &of, found);
    assert_memory_equal(found + 1, right + 1, 2 * sizeof *right); /* no method leaves a trace in the weights */
    of.rows = MOST;
    for (int32_t method = ST_BILEVEL_CG; method <= ST_BILEVEL_UNROLLED; method += 2)
        for (int32_t threads = 1; threads <= 3; threads++) {
            run_course(threads, method, 0, 3, &of, threads == 1 ? right : found);
            if (threads > 1) assert_memory_equal(found, right, sizeof right);
        }
}

/* ---- memory -------------------------------------------------------------------------------------------------------------- */

static st_value *pulled(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)step, squares(st_value_subtract(use(tape, weights, "w"), use(tape, hyper, "penalty")));
}

static st_value *small(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)hyper, (void)step, squares(use(tape, weights, "w"));
}

/* The most bytes that a problem had at once. */
static int64_t peak_of(int64_t steps) {
    st_failing_host counting;
    st_context *context;
    st_failing_host_open(&counting, 0);
    CHECK(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = 1, .host = &counting.host},
                            &context));
    two_models all = open_models(context, ST_BILEVEL_UNROLLED, pulled, small, NULL);
    parameter(all.weights, "w", 128, 1, 0);
    parameter(all.hyper, "penalty", 1, 1, 2);
    counting.peak_bytes = counting.live_bytes;
    CHECK(find_gradient(&all, steps));
    assert_true(all.report.states <= 210 && all.report.iterations == steps);
    if (steps > 1000) assert_near(slope_of(all.hyper, "penalty", 0), 256, 1e-12);
    const int64_t peak = counting.peak_bytes;
    close_models(&all);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&counting));
    return peak;
}

/* One step has 5 states, and its tape. */
static void test_ten_thousand_steps_keep_210_states(void **state) {
    (void)state;
    assert_true(peak_of(10000) - peak_of(1) <= (int64_t)sizeof(double) * 205 * 2 * 128);
}

static void test_no_memory(void **state) {
    (void)state;
    for (int way = 0; way < 4; way++)
        for (int64_t nth = 1, failures = 1; failures > 0; nth++) {
            st_failing_host failing;
            st_context *context;
            st_failing_host_open(&failing, 0);
            CHECK(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = 1, .host = &failing.host},
                                    &context));
            two_models all = open_models(context, way % 3, way < 3 ? logistic_inner : NULL, logistic_outer, NULL);
            const double *w = parameter(all.weights, "w", N, 1, 0.5);
            const st_tensor *gradient;
            parameter(all.hyper, "penalty", N, 1, 0.4);
            all.options.step = way < 3 ? NULL : uneven_step;
            if (way == ST_BILEVEL_NEUMANN) all.options.terms = 100;
            failing.fail_at = failing.events + nth;
            st_status status = st_bilevel_create(all.weights, all.hyper, &all.options, &all.problem);
            if (status == ST_OK) status = st_bilevel_train(all.problem, 5);
            assert_true((*w == 0.5) == (status != ST_OK));
            const double trained = *w;
            if (status == ST_OK) status = st_bilevel_gradient(all.problem, NULL);
            failures = failing.failures;
            CHECK(st_value_gradient(st_model_find(all.hyper, "penalty"), &gradient));
            assert_true(*w == trained && (status == ST_OK || status == ST_E_MEMORY) && (gradient != NULL) == (status == ST_OK));
            close_models(&all);
            st_context_destroy(context);
            assert_true(st_failing_host_close(&failing));
        }
}

/* ---- points of the ball ---------------------------------------------------------------------------------------------------- */

/* The weights are a point that is drawn to the hyperparameters' point and to a fixed one; the outer loss wants it at a third. */
static st_value *from_point(st_tape *tape, st_value *x, double first, double second) {
    return squares(st_value_poincare_distance(x, constant(tape, 1, 2, (double[]){first, second}, 0), -1));
}

static st_status ball_step(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step, st_value **next) {
    st_value *w = use(tape, weights, "w"), *to_own = st_value_poincare_log(w, use(tape, hyper, "point"), -1);
    st_value *to_fixed = st_value_poincare_log(w, constant(tape, 1, 2, (double[]){-0.3, 0}, 0), -1);
    (void)user, (void)step;
    next[0] = st_value_poincare_exp(w, st_value_scale(st_value_add(to_own, to_fixed), 0.3), -1);
    return ST_OK;
}

static st_value *ball_outer(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)hyper, (void)step, from_point(tape, use(tape, weights, "w"), 0.2, 0.3);
}

static void test_points_as_weights(void **state) {
    (void)state;
    two_models all = open_models(NULL, ST_BILEVEL_CG, NULL, ball_outer, NULL);
    double *point = parameter(all.hyper, "point", 1, 2, 0.5);
    parameter(all.weights, "w", 1, 2, 0);
    all.options.step = ball_step;
    const double right = difference_of(&all, point, 60);
    for (all.options.method = ST_BILEVEL_CG; all.options.method <= ST_BILEVEL_UNROLLED; all.options.method++) {
        CHECK(find_gradient(&all, 60));
        assert_near(slope_of(all.hyper, "point", 0), right, 1e-7);
    }
    close_models(&all);
}

static st_value *to_point(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)step, squares(st_value_subtract(use(tape, weights, "w"), use(tape, hyper, "point")));
}

static st_value *far_out(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    return (void)user, (void)hyper, (void)step, squares(st_value_subtract(use(tape, weights, "w"), st_tape_number(tape, 5)));
}

/* The outer loss draws the point out of the ball, and its optimiser keeps it within. */
static void test_points_as_hyperparameters(void **state) {
    two_models all = open_models(NULL, ST_BILEVEL_CG, to_point, far_out, NULL);
    st_hypergrad *hypergrad;
    st_hypergrad_options moving;
    st_optimiser *optimiser;
    st_optimiser_options plain;
    st_value *point, *w;
    const st_tensor *place;
    (void)state;
    st_optimiser_options_init(&plain, ST_OPTIMISER_PLAIN);
    plain.rate = 0.2;
    all.options.rate = 0.5;
    all.options.momentum = 0;
    CHECK(st_model_add(all.hyper, "point", NULL, 2, (int64_t[]){1, 2}, &point));
    CHECK(st_model_add(all.weights, "w", NULL, 2, (int64_t[]){1, 2}, &w));
    st_hypergrad_options_init(&moving, 1, 2, -1, 0);
    CHECK(st_hypergrad_create(NULL, &moving, &hypergrad));
    CHECK(st_optimiser_create(all.hyper, &plain, &optimiser));
    CHECK(st_optimiser_set_step(optimiser, point, hypergrad, st_hypergrad_step));
    for (int i = 0; i < 30; i++) {
        CHECK(find_gradient(&all, 20));
        CHECK(st_optimiser_step(optimiser));
    }
    CHECK(st_value_read(point, &place));
    const double length = hypot(st_tensor_data(place)[0], st_tensor_data(place)[1]);
    assert_true(length > 0.9 && length < 1);
    st_optimiser_destroy(optimiser);
    st_hypergrad_destroy(hypergrad);
    close_models(&all);
}

/* ---- what is refused ------------------------------------------------------------------------------------------------------- */

enum { FINE, NO_NUMBER, WRITES, MISTAKE, SADDLE, FORGETS };

static st_value *faulty(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step) {
    static double calls;
    const int fault = *(const int *)user;
    st_value *w = use(tape, weights, "w"), *loss = logistic_inner(NULL, tape, weights, hyper, step);
    if (fault == WRITES && step == 2) numbers_of(w)[1] = 9;
    if (fault == MISTAKE && step == 2) return st_value_matmul(w, w);
    return fault == NO_NUMBER ? w : st_value_scale(loss, fault == SADDLE ? -1 : fault == FORGETS ? 1 + ++calls / 1000 : 1);
}

static void assert_refused(st_status found, st_status status, const char *words) {
    if (found != status || strstr(st_last_message(), words) == NULL) fail_msg("%d: %s; expected %s", found, st_last_message(), words);
}

static void test_what_is_refused(void **state) {
    int fault = NO_NUMBER;
    two_models all = open_models(NULL, ST_BILEVEL_CG, faulty, logistic_outer, &fault);
    double *w = parameter(all.weights, "w", N, 1, 0.5), *penalty = parameter(all.hyper, "penalty", N, 1, 0.4);
    (void)state;
    assert_refused(find_gradient(&all, 5), ST_E_ARGUMENT, "options.inner: gave 8 x 1");
    fault = WRITES;
    assert_refused(find_gradient(&all, 5), ST_E_ARGUMENT, "changed the trained weight w");
    fault = MISTAKE;
    assert_refused(find_gradient(&all, 5), ST_E_ARGUMENT, "matmul:");
    fault = SADDLE;
    assert_refused(find_gradient(&all, 0), ST_E_CONVERGENCE, "not positive definite");
    all.options.damping = 2;
    CHECK(find_gradient(&all, 0));
    all.options.damping = fault = FINE;
    all.options.terms = 2;
    assert_refused(find_gradient(&all, 0), ST_E_CONVERGENCE, "after 2 iterations");
    assert_true(all.report.iterations == 2 && all.report.residual > 1e-10 && all.report.slope > 0.1);
    all.options.method = ST_BILEVEL_NEUMANN;
    all.options.tolerance = 1e-3;
    assert_refused(find_gradient(&all, 0), ST_E_CONVERGENCE, "after 2 terms");
    all.options.rate = 1e6;
    assert_refused(find_gradient(&all, 0), ST_E_CONVERGENCE, "the series grows");
    assert_refused(find_gradient(&all, 500), ST_E_RANGE, "lower the rate");
    assert_refused(st_bilevel_train(all.problem, 0), ST_E_ARGUMENT, "steps: 0");
    for (int i = 0; i < N; i++) assert_true(w[i] == 0.5);
    all.options.method = ST_BILEVEL_UNROLLED;
    all.options.rate = 0.1;
    assert_refused(find_gradient(&all, 0), ST_E_STATE, "st_bilevel_train first");
    CHECK(find_gradient(&all, 9));
    *penalty = 1;
    assert_refused(st_bilevel_gradient(all.problem, NULL), ST_E_STATE, "hyperparameters were changed");
    *w = 1;
    assert_refused(st_bilevel_gradient(all.problem, NULL), ST_E_STATE, "weights were changed");
    fault = FORGETS;
    assert_refused(find_gradient(&all, 9), ST_E_STATE, "differently the second time");
    fault = FINE;
    parameter(all.hyper, "idle", 1, 1, 0);
    assert_refused(find_gradient(&all, 9), ST_E_ARGUMENT, "neither loss depends on the hyperparameter idle");
    all.options.first = "first.";
    assert_refused(find_gradient(&all, 9), ST_E_ARGUMENT, "no first.w");
    all.options.step = uneven_step;
    assert_refused(find_gradient(&all, 9), ST_E_ARGUMENT, "options.inner, options.step");
    close_models(&all);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ridge_at_its_minimum),
        cmocka_unit_test(test_ridge_unrolled),
        cmocka_unit_test(test_logistic_regression),
        cmocka_unit_test(test_momentum_and_adam_beside_differences),
        cmocka_unit_test(test_states_and_threads_change_no_bit),
        cmocka_unit_test(test_ten_thousand_steps_keep_210_states),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_points_as_weights),
        cmocka_unit_test(test_points_as_hyperparameters),
        cmocka_unit_test(test_what_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
