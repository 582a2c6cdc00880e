/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_real_functions.c - functions of floats beside libm's of doubles, over all sizes of numbers. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "primitives/real_functions.h"

enum { STEP = 997 }; /* between the bits of two numbers that are looked at */

/* How many units in the last place a float is off. */
static double units(float got, double expected) {
    const float near = fabsf((float)expected);
    return fabs((double)got - expected) / ((double)nextafterf(near, INFINITY) - (double)near);
}

static double worst(float (*of)(float), double (*exact)(double), float low, float high) {
    double most = 0;
    for (uint32_t bits = 0; bits < 0x7f800000u - STEP; bits += STEP)
        for (int sign = 0; sign < 2; sign++) {
            const float x = of_bits(bits | (uint32_t)sign << 31);
            if (x >= low && x <= high) most = fmax(most, units(of(x), exact((double)x)));
        }
    return most;
}

static void test_errors_are_those_stated(void **state) {
    (void)state;
    const double of_exp = worst(exp_f32, exp, -87.3f, 88.7f), of_log = worst(log_f32, log, 1e-45f, 3.4e38f);
    const double of_tanh = worst(tanh_f32, tanh, -100, 100);
    print_message("exp %.2f, log %.2f, tanh %.2f units\n", of_exp, of_log, of_tanh);
    assert_true(of_exp <= 1);
    assert_true(of_log <= 2);
    assert_true(of_tanh <= 3);
}

static double atan_of(double x) { return atan2(x, -3); }
static float atan_f32_of(float x) { return atan2_f32(x, -3); }
static float plain_atan_f32(float x) { return atan2_f32(x, 1); }

static void test_derived_functions(void **state) {
    (void)state;
    assert_true(worst(expm1_f32, expm1, -100, 88.7f) <= 4);
    assert_true(worst(log1p_f32, log1p, -0.9999999f, 3.4e38f) <= 4);
    assert_true(worst(plain_atan_f32, atan, -3.4e38f, 3.4e38f) <= 4);
    assert_true(worst(atan_f32_of, atan_of, -3.4e38f, 3.4e38f) <= 4);
    assert_true(worst(log2_f32, log2, 1e-45f, 3.4e38f) <= 0.51);
    assert_true(worst(log10_f32, log10, 1e-45f, 3.4e38f) <= 0.51);
    assert_true(worst(erf_f32, erf, -3.4e38f, 3.4e38f) <= 7);
    for (uint32_t bits = STEP; bits < 0x7f800000u - STEP; bits += 64 * STEP)
        assert_true(fmod_f32(of_bits(bits), -0.7f) == fmodf(of_bits(bits), -0.7f));
}

static void test_sines(void **state) {
    (void)state;
    double most = 0;
    for (uint32_t bits = 0; bits < 0x7f800000u - STEP; bits += STEP)
        for (int quarters = 0; quarters < 4; quarters++) {
            const float x = of_bits(bits);
            if (!is_far_f32(x)) most = fmax(most, units(sine_f32(x, quarters), far_sine((double)x, quarters)));
        }
    print_message("sin %.3f units\n", most);
    assert_true(most <= 0.51);
    assert_true(is_far_f32(0x1p26f) && is_far_f32(-INFINITY) && !is_far_f32(0x1.fffffep25f) && !is_far_f32(NAN));
    assert_true(signbit(sine_f32(-0.0f, 0)) && sine_f32(0, 1) == 1 && isnan(sine_f32(NAN, 2)));
}

static void test_powers(void **state) {
    (void)state;
    static const float ends[] = {0,    -0.0f,    1,         -1,  2,      -2,      0.5f,  -0.5f,       3,  -3,
                                 2.5f, INFINITY, -INFINITY, NAN, 1e-40f, -1e-40f, 1e30f, 16777217.0f, -7, 0x1p31f};
    enum { ENDS = sizeof ends / sizeof ends[0] };
    double most = 0;
    uint32_t draw = 1;
    for (uint32_t bits = STEP; bits < 0x7f800000u - STEP; bits += STEP) {
        const float x = of_bits(bits);
        draw = draw * 1664525 + 1013904223; /* so that results are of all sizes */
        const float y = (float)(((double)draw * 0x1p-32 * 300 - 150) / log2((double)x));
        if (isfinite(y)) most = fmax(most, units(pow_f32(x, y), pow((double)x, (double)y)));
    }
    print_message("pow %.3f units\n", most);
    assert_true(most <= 0.51);
    for (int i = 0; i < ENDS; i++)
        for (int j = 0; j < ENDS; j++) {
            const float got = pow_f32(ends[i], ends[j]), expected = (float)pow((double)ends[i], (double)ends[j]);
            if (isnan(expected) ? !isnan(got) : got != expected || signbit(got) != signbit(expected))
                fail_msg("%g to the power %g is %g, not %g", (double)ends[i], (double)ends[j], (double)got, (double)expected);
        }
    /* Squares that lie halfway between two floats. */
    assert_true(pow_f32(4097, 2) == 4097.0f * 4097.0f && pow_f64(0.1, 2) == 0.1 * 0.1);
}

static void test_the_normal_distribution(void **state) {
    (void)state;
    for (int step = -12 * 1024; step <= 12 * 1024; step++) {
        const float x = (float)step / 1024;
        float density;
        assert_true(fabs((double)normal_f32(x, &density) - erfc(-(double)x * 0.7071067811865476) / 2) <= 2e-7);
        assert_true(fabs((double)density - exp(-(double)x * (double)x / 2) * 0.3989422804014327) <= 2e-7);
    }
}

static void test_ends(void **state) {
    (void)state;
    assert_true(isnan(exp_f32(NAN)) && isnan(log_f32(NAN)) && isnan(tanh_f32(NAN)) && isnan(sigmoid_f32(NAN)));
    assert_true(isinf(exp_f32(INFINITY)) && isinf(exp_f32(89)) && exp_f32(-INFINITY) == 0 && exp_f32(-200) == 0);
    assert_true(isinf(log_f32(INFINITY)) && log_f32(0) == -INFINITY && isnan(log_f32(-1)));
    assert_true(tanh_f32(INFINITY) == 1 && tanh_f32(-INFINITY) == -1 && sigmoid_f32(-INFINITY) == 0 && sigmoid_f32(INFINITY) == 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_errors_are_those_stated), cmocka_unit_test(test_sines), cmocka_unit_test(test_powers),
        cmocka_unit_test(test_the_normal_distribution), cmocka_unit_test(test_ends),  cmocka_unit_test(test_derived_functions)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
