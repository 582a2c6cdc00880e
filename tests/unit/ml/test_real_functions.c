/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_real_functions.c - functions of floats beside libm's of doubles, and of doubles beside long doubles, over all sizes of numbers. */
#include <fenv.h>
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "primitives/real_functions.h"
#include "primitives/typed_kernels.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"
#include "tensor/tensor.h"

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

/* ---- doubles. This file is not compiled for AVX2, so it reaches those versions through the kernels. ---- */

static long double sigmoidl(long double x) { return 1 / (1 + expl(-x)); }

static const struct {
    const char *name;
    int map;
    long double (*exact)(long double);
    double bound; /* in ulp */
} functions[] = {{"exp", ST_MAP_EXP, expl, 1},       {"log", ST_MAP_LOG, logl, 1},    {"log1p", ST_MAP_LOG1P, log1pl, 1},
                 {"expm1", ST_MAP_EXPM1, expm1l, 2}, {"tanh", ST_MAP_TANH, tanhl, 3}, {"sigmoid", ST_MAP_SIGMOID, sigmoidl, 3}};

/* Skips the test without AVX2, where the kernels call libm. */
static const st_typed_kernels *avx2_kernels(void) {
    st_context *context;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    const st_isa isa = st_resources_of(context)->isa;
    st_context_destroy(context);
    if (isa < ST_ISA_AVX2 || LDBL_MANT_DIG <= DBL_MANT_DIG) {
        print_message("needs AVX2, and a long double that is wider than a double\n");
        skip();
    }
    return st_typed_kernels_for(isa, ST_F64);
}

static void apply(const st_typed_kernels *kernels, int map, size_t count, const double *x, double *y) {
    const void *const operands[ST_KERNEL_OPERANDS] = {x};
    kernels->map[map](count, operands, y);
}

static double uniform(st_random *random, double low, double high) {
    return low + (high - low) * (double)st_random_below(random, (uint64_t)1 << 53) * 0x1p-53;
}

/* Numbers of all sizes, those near the zeros and poles, those of the series, and the whole domain of exp. */
static double draw_argument(st_random *random) {
    const double sign = st_random_chance(random, 1, 2) ? 1 : -1;
    switch (st_random_below(random, 5)) {
        case 0: return sign * exp2(uniform(random, -1074, 1024));
        case 1: return (double)st_random_between(random, -1, 1) + sign * exp2(uniform(random, -60, 0));
        case 2: return uniform(random, -3, 3);
        case 3: return uniform(random, -45, 45);
        default: return uniform(random, -750, 712);
    }
}

/* Returns the worst error in ulp. Zeros, infinities and NaN must be exact, and a result must not depend on its position. */
static double worst_of_doubles(const st_typed_kernels *kernels, size_t function, size_t count, const double *x, double *y) {
    const int map = functions[function].map;
    double most = 0;
    apply(kernels, map, count, x, y);
    for (size_t i = 0; i < count; i++) {
        double alone;
        apply(kernels, map, 1, x + i, &alone);
        assert_true(isnan(alone) ? isnan(y[i]) : long_bits_of(alone) == long_bits_of(y[i]));
        if (map == ST_MAP_SIGMOID && x[i] < -709 && x[i] > -746) continue; /* exp(-x) overflows, so a subnormal result becomes 0 */
        const long double exact = functions[function].exact((long double)x[i]);
        const double rounded = (double)exact, ulp = fmax(DBL_EPSILON * exp2(logb(rounded)), DBL_TRUE_MIN);
        if (isfinite(rounded) && rounded != 0 && isfinite(y[i]))
            most = fmax(most, (double)(fabsl((long double)y[i] - exact) / (long double)ulp));
        else if (isnan(rounded) ? !isnan(y[i]) : long_bits_of(y[i]) != long_bits_of(rounded))
            fail_msg("%s(%a) is %a, not %a", functions[function].name, x[i], y[i], rounded);
    }
    return most;
}

static void test_errors_of_doubles_are_those_stated(void **state) {
    (void)state;
    enum { COUNT = 400000 / ST_SLOWER };
    static const double edges[] = {
        0,   1,      DBL_TRUE_MIN, DBL_MIN, 0x1p-54, 0x1.0000000000001p-54, 0x1p-53, 0x1p53,  20,       40, 709.78,
        710, 709.79, 745.1,        745.2,   746,     0x1.fffffffffffffp-1,  1e100,   DBL_MAX, INFINITY, NAN};
    static double x[COUNT], y[COUNT];
    const st_typed_kernels *kernels = avx2_kernels();
    st_random random;
    st_random_seed(&random, 1);
    for (size_t i = 0; i < COUNT; i++) x[i] = draw_argument(&random);
    for (size_t i = 0; i < sizeof edges / sizeof *edges; i++) x[2 * i] = edges[i], x[2 * i + 1] = -edges[i];
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        const double most = worst_of_doubles(kernels, i, COUNT, x, y);
        print_message("%s %.2f units\n", functions[i].name, most);
        assert_true(most <= functions[i].bound);
    }
}

static void test_familiar_doubles_are_exact(void **state) {
    (void)state;
    static const double e = 2.718281828459045;
    const struct {
        int map;
        double x, y;
    } known[] = {{ST_MAP_EXP, 0, 1},       {ST_MAP_EXP, 1, e},   {ST_MAP_LOG, e, 1},
                 {ST_MAP_SIGMOID, 0, 0.5}, {ST_MAP_TANH, 20, 1}, {ST_MAP_EXPM1, -40, -1}};
    const st_typed_kernels *kernels = avx2_kernels();
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        double y;
        apply(kernels, known[i].map, 1, &known[i].x, &y);
        assert_true(y == known[i].y);
    }
}

/* A product that underflows takes a hundred cycles on many CPUs. Masked scores and tiny arguments must form none. */
static void test_ordinary_extremes_do_not_underflow(void **state) {
    (void)state;
    static const double extremes[] = {-INFINITY, -1e9, -800, 1e-80, -1e-200};
    static const int maps[] = {ST_MAP_EXP, ST_MAP_EXPM1, ST_MAP_TANH};
    const st_typed_kernels *kernels = avx2_kernels();
    double x[20], y[20];
    for (size_t i = 0; i < 20; i++) x[i] = extremes[i % 5];
    for (size_t i = 0; i < sizeof maps / sizeof *maps; i++) {
        feclearexcept(FE_ALL_EXCEPT);
        apply(kernels, maps[i], 20, x, y);
#ifdef FE_UNDERFLOW /* WebAssembly has no flags */
        assert_false(fetestexcept(FE_UNDERFLOW));
#endif
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_errors_are_those_stated),
                                       cmocka_unit_test(test_sines),
                                       cmocka_unit_test(test_powers),
                                       cmocka_unit_test(test_the_normal_distribution),
                                       cmocka_unit_test(test_ends),
                                       cmocka_unit_test(test_derived_functions),
                                       cmocka_unit_test(test_errors_of_doubles_are_those_stated),
                                       cmocka_unit_test(test_familiar_doubles_are_exact),
                                       cmocka_unit_test(test_ordinary_extremes_do_not_underflow)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
