/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_fractional.c - transforms and derivatives of any order: what they are for known functions, and that they can be undone. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

static double uniform(st_random *random) { return (double)(st_random_next(random) >> 11) * 0x1p-52 - 1; }

static st_context *open_context(void) {
    st_context *context = NULL;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static void run(st_context *context, int form, size_t length, double order, const void *from, void *to) {
    const int64_t extent = (int64_t)length;
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, form, ST_F64, 1, &extent);
    request.order = order;
    assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
    assert_int_equal(st_fft_run(fft, from, to, NULL, 0), ST_OK);
    st_fft_destroy(fft);
}

static double distance(size_t count, const double *a, const double *b) {
    double error = 0, norm = 0;
    for (size_t i = 0; i < count; i++) {
        error += (a[i] - b[i]) * (a[i] - b[i]);
        norm += b[i] * b[i];
    }
    return sqrt(error / norm);
}

/* The unitary transform on the same grid: middle, transform, middle. */
static void unitary(st_context *context, size_t length, const double *from, double *to) {
    const int64_t extent = (int64_t)length;
    const size_t middle = length / 2;
    double *turned = malloc(2 * length * sizeof *turned);
    st_fft_request request;
    st_fft *fft;
    for (size_t i = 0; i < length; i++) memcpy(turned + 2 * i, from + 2 * ((i + middle) % length), 2 * sizeof *turned);
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 1, &extent);
    request.norm = ST_FFT_ORTHO;
    assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
    assert_int_equal(st_fft_run(fft, turned, turned, NULL, 0), ST_OK);
    st_fft_destroy(fft);
    for (size_t i = 0; i < length; i++) memcpy(to + 2 * ((i + middle) % length), turned + 2 * i, 2 * sizeof *turned);
    free(turned);
}

static void test_there_and_back(void **state) {
    (void)state;
    static const size_t lengths[] = {1, 2, 8, 9, 127, 128, 1000, 1021, 4096, 65536};
    static const double orders[] = {0.3, -0.7, 1, 1.4, 2, 3.1, -1.99, 1e-9, 4};
    st_random random;
    st_random_seed(&random, 1);
    st_context *context = open_context();
    for (size_t which = 0; which < sizeof lengths / sizeof *lengths; which++)
        for (int form = ST_FFT_FRACTIONAL; form <= ST_FFT_DISCRETE_FRACTIONAL; form++) {
            const size_t length = lengths[which], numbers = 2 * length;
            if (form == ST_FFT_DISCRETE_FRACTIONAL && length > 128) continue;
            double *x = malloc(3 * numbers * sizeof *x), *y = x + numbers, *z = y + numbers;
            for (size_t i = 0; i < numbers; i++) x[i] = uniform(&random);
            for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
                if (length > 1021 && i > 2) break;
                run(context, form, length, orders[i], x, y);
                run(context, form, length, -orders[i], y, z);
                const double error = distance(numbers, z, x);
                if (!(error <= 1e-14)) fail_msg("form %d, length %zu, order %g: error %g", form, length, orders[i], error);
            }
            run(context, form, length, 1, x, y);
            unitary(context, length, x, z);
            const double error = distance(numbers, y, z);
            if (!(error <= 1e-14)) fail_msg("form %d, length %zu: order 1 is %g from the transform", form, length, error);
            free(x);
        }
    st_context_destroy(context);
}

/* Function k is its own transform of order a, times exp(-i pi a k / 2). */
static void test_hermite_gauss_functions(void **state) {
    (void)state;
    enum { LENGTH = 128, MOST = 20 };
    static const double orders[] = {-1.7, -1, -0.4, 0.1, 0.25, 0.5, 0.9, 1, 1.5, 2};
    static double h[MOST + 1][2 * LENGTH], y[2 * LENGTH], want[2 * LENGTH];
    const double pi = acos(-1);
    st_context *context = open_context();
    for (size_t i = 0; i < LENGTH; i++) {
        const double t = ((double)i - 0.5 * LENGTH) / sqrt(LENGTH);
        h[0][2 * i] = pow(2, 0.25) * exp(-pi * t * t);
        h[1][2 * i] = 2 * sqrt(pi) * t * h[0][2 * i];
        for (size_t k = 2; k <= MOST; k++)
            h[k][2 * i] = 2 * sqrt(pi / (double)k) * t * h[k - 1][2 * i] - sqrt(((double)k - 1) / (double)k) * h[k - 2][2 * i];
    }
    for (size_t k = 0; k <= MOST; k++)
        for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
            const double angle = -pi / 2 * orders[i] * (double)k;
            for (size_t n = 0; n < LENGTH; n++) {
                want[2 * n] = cos(angle) * h[k][2 * n];
                want[2 * n + 1] = sin(angle) * h[k][2 * n];
            }
            run(context, ST_FFT_FRACTIONAL, LENGTH, orders[i], h[k], y);
            const double error = distance(2 * LENGTH, y, want);
            if (!(error <= 1e-12)) fail_msg("function %zu, order %g: error %g", k, orders[i], error);
        }
    st_context_destroy(context);
}

/* A Gaussian pulse at a point of the time-frequency plane, with the phase that a rotation preserves. */
static void fill_pulse(size_t length, double radius, double angle, double *pulse) {
    const double pi = acos(-1), time = radius * cos(angle), frequency = radius * sin(angle);
    const size_t middle = length / 2;
    for (size_t i = 0; i < length; i++) {
        const double t = ((double)i - (double)middle) / sqrt((double)length);
        const double height = exp(-pi * (t - time) * (t - time)), phase = 2 * pi * frequency * (t - time / 2);
        pulse[2 * i] = height * cos(phase);
        pulse[2 * i + 1] = height * sin(phase);
    }
}

static void test_pulses_at_the_edge_of_the_valid_circle_are_rotated(void **state) {
    (void)state;
    enum { LENGTH = 1024, DIRECTIONS = 16 };
    static const double orders[] = {0.2, 0.5, 0.51, 0.8, 0.99, 1.1, 1.5, 1.9, -0.5, -0.9, -1.95, 2.1, 3.1};
    static double x[2 * LENGTH], y[2 * LENGTH], want[2 * LENGTH];
    const double pi = acos(-1), pulse_radius = 2.5;
    st_context *context = open_context();
    for (size_t length = LENGTH - 1; length <= LENGTH; length++)
        for (size_t i = 0; i < sizeof orders / sizeof *orders; i++)
            for (int direction = 0; direction < DIRECTIONS; direction++) {
                const double radius = 0.92 * sqrt((double)length) / 2 - pulse_radius, angle = 2 * pi * direction / DIRECTIONS;
                fill_pulse(length, radius, angle, x);
                fill_pulse(length, radius, angle - pi / 2 * orders[i], want);
                run(context, ST_FFT_FRACTIONAL, length, orders[i], x, y);

                const double error = distance(2 * length, y, want);
                if (!(error <= 1e-8)) fail_msg("length %zu, order %g, direction %d: error %g", length, orders[i], direction, error);
            }
    st_context_destroy(context);
}

static void test_discrete_orders_add_up(void **state) {
    (void)state;
    static const size_t lengths[] = {2, 3, 4, 5, 64, 333};
    st_random random;
    st_random_seed(&random, 2);
    st_context *context = open_context();
    for (size_t which = 0; which < sizeof lengths / sizeof *lengths; which++) {
        const size_t numbers = 2 * lengths[which];
        double *x = malloc(4 * numbers * sizeof *x), *y = x + numbers, *z = y + numbers, *sum = z + numbers;
        for (size_t i = 0; i < numbers; i++) x[i] = uniform(&random);
        run(context, ST_FFT_DISCRETE_FRACTIONAL, lengths[which], 0.3125, x, y);
        run(context, ST_FFT_DISCRETE_FRACTIONAL, lengths[which], 1.25, y, z);
        run(context, ST_FFT_DISCRETE_FRACTIONAL, lengths[which], 1.5625, x, sum);
        const double error = distance(numbers, z, sum);
        if (!(error <= 1e-14)) fail_msg("length %zu: error %g", lengths[which], error);
        free(x);
    }
    st_context_destroy(context);
}

static void test_derivatives_against_the_sum(void **state) {
    (void)state;
    static const double orders[] = {0.4, -0.4, 1, 1.7, -1, 0};
    enum { LENGTH = 3001 };
    static double x[LENGTH], y[LENGTH], back[LENGTH];
    static long double weights[LENGTH];
    st_random random;
    st_random_seed(&random, 3);
    st_context *context = open_context();
    x[0] = 100;
    for (size_t i = 1; i < LENGTH; i++) x[i] = x[i - 1] + uniform(&random);
    for (size_t o = 0; o < sizeof orders / sizeof *orders; o++) {
        double largest = 0, worst = 0;
        weights[0] = 1;
        for (size_t k = 1; k < LENGTH; k++) weights[k] = weights[k - 1] * ((long double)k - 1 - orders[o]) / (long double)k;
        run(context, ST_FFT_DIFFERINT, LENGTH, orders[o], x, y);
        for (size_t n = 0; n < LENGTH; n += 7) {
            long double sum = 0;
            for (size_t k = 0; k <= n; k++) sum += weights[k] * x[n - k];
            largest = fmax(largest, (double)fabsl(sum));
            worst = fmax(worst, (double)fabsl(sum - y[n]));
        }
        if (!(worst <= 1e-14 * largest)) fail_msg("order %g: error %g of %g", orders[o], worst, largest);
        run(context, ST_FFT_DIFFERINT, LENGTH, -orders[o], y, back);
        /* One of the two adds up to LENGTH^|order| numbers' rounding. */
        const double error = distance(LENGTH, back, x);
        if (!(error <= 2 * DBL_EPSILON * pow(LENGTH, fabs(orders[o])))) fail_msg("order %g and back: error %g", orders[o], error);
    }
    st_context_destroy(context);
}

/* Later numbers, however large, and NaN, leave earlier results as they are. */
static void test_whole_orders_number_by_number(void **state) {
    (void)state;
    static const double x[] = {1, 2, 3, 1e18, NAN, 4};
    static const struct {
        double order, right[4];
    } cases[] = {{1, {1, 1, 1, 1e18}}, {-1, {1, 3, 6, 1e18 + 6}}, {2, {1, 0, 0, 1e18}}, {-2, {1, 4, 10, 1e18 + 16}}, {0, {1, 2, 3, 1e18}}};
    double y[6];
    st_context *context = open_context();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        run(context, ST_FFT_DIFFERINT, 6, cases[i].order, x, y);
        for (size_t n = 0; n < 4; n++) assert_true(y[n] == cases[i].right[n]);
        assert_true(isnan(y[4]));
        assert_int_equal(isnan(y[5]) != 0, cases[i].order != 0);
    }
    st_fft *fft = NULL;
    st_fft_request request;
    const int64_t length = 9;
    st_fft_request_init(&request, ST_FFT_DIFFERINT, ST_F64, 1, &length);
    request.order = 1e200;
    assert_int_equal(st_fft_create(context, &request, "cpu", NULL, &fft), ST_E_ARGUMENT);
    assert_true(strstr(st_last_message(), "order: 1e+200") != NULL);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_there_and_back),
        cmocka_unit_test(test_hermite_gauss_functions),
        cmocka_unit_test(test_pulses_at_the_edge_of_the_valid_circle_are_rotated),
        cmocka_unit_test(test_discrete_orders_add_up),
        cmocka_unit_test(test_derivatives_against_the_sum),
        cmocka_unit_test(test_whole_orders_number_by_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
