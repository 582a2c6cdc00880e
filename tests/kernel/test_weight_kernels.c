/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_weight_kernels.c - the logit kernels of every instruction set against scalar loops. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "random_elements.h"
#include "sampling/weight_kernels.h"

enum { MAX_COUNT = 150, CANARY = 0x5a };

typedef void check_function(const st_weight_kernels *kernels, size_t count, st_random *random);

static void check_all(check_function *check) {
    st_processor processor;
    st_random random;
    st_processor_detect(&processor);
    st_random_seed(&random, 1);
    for (int isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++)
        for (size_t count = 1; (processor.isas & 1U << isa) != 0 && count <= MAX_COUNT; count++)
            check(st_weight_kernels_for((st_isa)isa), count, &random);
}

/* Multiples of 1/4 in [-30, 20], so that some tie with a bound, and a few -infinity. */
static void fill_logits(size_t count, st_random *random, float *floats, double *doubles) {
    for (size_t i = 0; i < count; i++) {
        floats[i] = st_random_chance(random, 1, 20) ? -INFINITY : (float)st_random_between(random, -120, 80) / 4;
        doubles[i] = (double)floats[i];
    }
}

static void set_signaling_nan(float *single, double *wide) {
    memcpy(single, &(uint32_t){0x7f800001}, sizeof *single);
    memcpy(wide, &(uint64_t){0x7ff0000000000001}, sizeof *wide);
}

static void check_masks(const st_weight_kernels *kernels, size_t count, st_random *random) {
    uint64_t from[MAX_COUNT + 1], to[MAX_COUNT + 1], expected[MAX_COUNT + 1];
    uint8_t mask[MAX_COUNT];
    const uint64_t fill = st_random_next(random);
    for (size_t size = 2; size <= 8; size *= 2) {
        memset(to, CANARY, sizeof to);
        memset(expected, CANARY, sizeof expected);
        for (size_t i = 0; i <= MAX_COUNT; i++) from[i] = st_random_next(random);
        memcpy(expected, from, count * size);
        for (size_t i = 0; i < count; i++) {
            mask[i] = st_random_chance(random, 1, 2) ? 0 : (uint8_t)(1 << st_random_below(random, 8));
            if (mask[i] != 0) memcpy((char *)expected + i * size, &fill, size);
        }
        kernels->cover(size, from, mask, count, fill, to);
        assert_memory_equal(to, expected, sizeof to);
        kernels->cover(size, from, mask, count, fill, from);
        assert_memory_equal(from, expected, count * size);
    }
}

static void check_maxima(const st_weight_kernels *kernels, size_t count, st_random *random) {
    float floats[MAX_COUNT];
    double doubles[MAX_COUNT], max = -(double)INFINITY, sum;
    fill_logits(count, random, floats, doubles);
    for (size_t i = 0; i < count; i++) max = fmax(max, doubles[i]);
    assert_true(kernels->greatest(doubles, count) == max);
    assert_true((double)kernels->greatest_single(floats, count) == max);
    const size_t position = (size_t)st_random_below(random, count);
    doubles[position] = floats[position] = NAN;
    if (count % 2 == 0) set_signaling_nan(&floats[position], &doubles[position]);
    assert_true(isnan(kernels->greatest(doubles, count)));
    assert_true(isnan(kernels->greatest_single(floats, count)));
    assert_false(kernels->estimate(floats, count, 20, 1, &sum));
}

/* A single hit among misses and a signaling NaN, and then dense hits. */
static void check_positions(const st_weight_kernels *kernels, size_t count, st_random *random) {
    float floats[MAX_COUNT];
    double doubles[MAX_COUNT];
    uint32_t positions[MAX_COUNT + ST_SPARE_POSITIONS];
    fill_logits(count, random, floats, doubles);
    const size_t hit = (size_t)st_random_below(random, count), nan_position = hit ^ 4U << st_random_below(random, 2);
    floats[hit] = 21;
    if (nan_position < count) set_signaling_nan(&floats[nan_position], &doubles[nan_position]);
    static const float ranges[][2] = {{21, INFINITY}, {21, 22}, {15, INFINITY}, {-10, 10}, {-30, 21}, {22, INFINITY}};
    for (size_t range = 0; range < sizeof ranges / sizeof *ranges; range++) {
        const float low = ranges[range][0], high = ranges[range][1];
        const size_t found = kernels->pick(floats, count, low, high, positions);
        size_t expected = 0;
        for (size_t i = 0; i < count; i++)
            if (floats[i] >= low && floats[i] < high) assert_true(expected < found && positions[expected++] == i);
        assert_int_equal(found, expected);
    }
}

static void check_sums(const st_weight_kernels *kernels, size_t count, st_random *random) {
    const st_weighing weighing = {.greatest = 20, .inverse = 0.5, .scale = 8 / log(2)};
    float floats[MAX_COUNT];
    double doubles[MAX_COUNT], estimate, exact = 0;
    uint64_t weights[MAX_COUNT], expected[MAX_COUNT], sum = 0;
    fill_logits(count, random, floats, doubles);
    assert_int_equal(kernels->weigh(&weighing, doubles, count, weights), st_weight_portable.weigh(&weighing, doubles, count, expected));
    assert_memory_equal(weights, expected, count * sizeof *weights);
    const double bound = doubles[st_random_below(random, count)];
    for (size_t i = 0; i < count; i++) {
        sum += doubles[i] >= bound ? weights[i] : 0;
        exact += exp2((doubles[i] - 20) / 2);
    }
    assert_int_equal(kernels->sum_from(doubles, weights, count, bound), sum);
    assert_true(kernels->estimate(floats, count, 20, 0.5F, &estimate));
    assert_true(fabs(estimate - exact) <= 40 * 0x1p-24 * exact + 0x1p-100);
}

static void test_masks(void **state) {
    (void)state;
    check_all(check_masks);
}

static void test_maxima(void **state) {
    (void)state;
    check_all(check_maxima);
}

static void test_positions(void **state) {
    (void)state;
    check_all(check_positions);
}

static void test_sums(void **state) {
    (void)state;
    check_all(check_sums);
}

static void test_every_float16(void **state) {
    enum { COUNT = 1 << 16 };
    static uint16_t halves[COUNT];
    static double found[COUNT], expected[COUNT];
    st_processor processor;
    (void)state;
    st_processor_detect(&processor);
    for (size_t i = 0; i < COUNT; i++) halves[i] = (uint16_t)i;
    st_weight_portable.load(ST_F16, halves, COUNT, expected);
    assert_true(expected[1] == 0x1p-24 && expected[0xfbff] == -65504);
    for (int isa = ST_ISA_SIMD128; isa <= ST_ISA_AVX512; isa++) {
        if ((processor.isas & 1U << isa) == 0) continue;
        st_weight_kernels_for((st_isa)isa)->load(ST_F16, halves, COUNT, found);
        assert_memory_equal(found, expected, sizeof found);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_masks), cmocka_unit_test(test_maxima),        cmocka_unit_test(test_positions),
        cmocka_unit_test(test_sums),  cmocka_unit_test(test_every_float16),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
