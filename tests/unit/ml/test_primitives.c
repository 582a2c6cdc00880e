/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_primitives.c - the primitives in C: every entry's gradients, instruction sets, threads, errors and failing allocations. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "primitives/map_table.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

static st_tape *open_tape(st_context *context, st_dtype dtype) {
    st_tape_options options;
    st_tape *tape;
    st_tape_options_init(&options);
    options.dtype = dtype;
    options.any = 1;
    return st_tape_create(context, &options, &tape) == ST_OK ? tape : NULL;
}

static void *elements_of(const st_value *value) {
    void *elements = NULL;
    st_value_view(value, NULL, &elements, NULL);
    return elements;
}

static double number_of(const st_value *value) {
    double number;
    if (st_value_number(value, &number) != ST_OK) fail_msg("%s", st_last_message());
    return number;
}

static st_operand integer(int64_t number) { return (st_operand){.dtype = ST_I64, .integer = number}; }

/* start, start + step, ... as a matrix. */
static st_value *counting(st_tape *tape, st_dtype dtype, int64_t rows, int64_t cols, int64_t start, int64_t step) {
    const st_operand first = integer(start), by = integer(step);
    return st_value_reshape(st_tape_arange(tape, dtype, rows * cols, &first, &by), 2, (int64_t[]){rows, cols});
}

static st_indexing on_axis(int32_t axis, int32_t along, st_value *const *index) {
    return (st_indexing){.struct_size = sizeof(st_indexing), .axis = axis, .count = 1, .along = along, .indices = index};
}

/* ---- gradients of the elementwise list ---- */

/* An operator at a point, differentiated with respect to the operands `first` and `second`; -1 stands for none. */
static double evaluate(int32_t op, const double *point, int32_t first, int32_t second, int32_t records) {
    st_tape *tape = open_tape(NULL, ST_F64);
    st_operand operands[ST_MAP_OPERANDS];
    for (int32_t i = 0; i < st_map_entries[op].operands; i++) {
        operands[i] = (st_operand){.value = st_tape_space(tape, ST_F64, 0, NULL, i == first || i == second)};
        *(double *)elements_of(operands[i].value) = point[i];
    }
    st_value *y = st_value_map(tape, op, st_map_entries[op].operands, operands, 0);
    st_tape_set_recording(tape, records);
    if (first >= 0) assert_int_equal(st_value_differentiate(y, NULL, 1, &operands[first].value, &y), ST_OK);
    st_tape_set_recording(tape, 0);
    if (second >= 0 && !st_value_wants_gradient(y)) y = NULL; /* a constant */
    if (second >= 0 && y != NULL) assert_int_equal(st_value_differentiate(y, NULL, 1, &operands[second].value, &y), ST_OK);
    const double result = y == NULL ? 0 : number_of(y);
    st_tape_destroy(tape);
    return result;
}

static double central_difference(int32_t op, const double *point, int32_t first, int32_t moved) {
    double near[ST_MAP_OPERANDS];
    memcpy(near, point, sizeof near);
    near[moved] = point[moved] + 1e-6;
    const double above = evaluate(op, near, first, -1, 0);
    near[moved] = point[moved] - 1e-6;
    return (above - evaluate(op, near, first, -1, 0)) / 2e-6;
}

static void assert_close(int32_t op, const char *what, double found, double expected, double tolerance) {
    if (!(fabs(found - expected) <= tolerance * (1 + fabs(expected))))
        fail_msg("%s, %s: %.17g, expected %.17g", st_map_name(op), what, found, expected);
}

static int is_fixed(int32_t op, int32_t operand) { return (st_map_reads(op, operand) & ST_READS_FIXED) != 0; }

static void check_gradients(int32_t op, const double *point) {
    for (int32_t first = 0; first < st_map_entries[op].operands; first++) {
        if (is_fixed(op, first)) continue;
        const double fused = evaluate(op, point, first, -1, 0);
        assert_close(op, "the fused gradient", fused, central_difference(op, point, -1, first), 1e-7);
        assert_close(op, "the recorded gradient", evaluate(op, point, first, -1, 1), fused, 1e-14);
        for (int32_t second = 0; second < st_map_entries[op].operands; second++)
            if (!is_fixed(op, second))
                assert_close(op, "the second derivative", evaluate(op, point, first, second, 1),
                             central_difference(op, point, first, second), 1e-6);
    }
}

static void test_every_derivative_matches_finite_differences(void **state) {
    (void)state;
    static const double points[][ST_MAP_OPERANDS] = {
        {0.3, 2, 2.6, 0.7}, {-0.7, 0.4, 0.2, 1.3}, {1.6, -1.1, 1.2, -0.4}, {4.3, 3, 0.9, 2}, {-3.4, 1, 5, 0.5}};
    for (int32_t op = 0; op < ST_MAP_COUNT; op++) {
        int checked = 0;
        if (is_fixed(op, 0)) continue;
        for (size_t i = 0; i < sizeof points / sizeof points[0]; i++) {
            if (isnan(evaluate(op, points[i], -1, -1, 0)) || (op == ST_MAP_POW && points[i][0] < 0)) continue; /* outside the domain */
            check_gradients(op, points[i]);
            checked++;
        }
        assert_true(checked > 0);
    }
}

/* ---- instruction sets and threads ---- */

enum { NUMBERS = 203 };

static void fill(st_random *random, st_dtype type, void *to) {
    for (int i = 0; i < NUMBERS; i++) {
        const uint64_t bits = st_random_next(random);
        double number = (double)(int64_t)bits * 0x1p-61;
        if (i % 3 == 0) number = ldexp(number, (int)(st_random_next(random) % 80) - 60);
        if (i % 7 == 0) number = (double)(int64_t)(bits % 9) - 4;
        if (type == ST_F32) ((float *)to)[i] = (float)number;
        if (type == ST_F64) ((double *)to)[i] = number;
        if (type == ST_I64) ((int64_t *)to)[i] = (int64_t)bits >> (st_random_next(random) % 64);
    }
}

/* The ulps by which an f64 kernel may differ from the portable one, which takes exp, log and tanh from libm. */
static double allowed_ulps(int32_t op, int is_derivative) {
    switch (op) {
        case ST_MAP_EXP:
        case ST_MAP_LOG:
        case ST_MAP_LOG1P: return is_derivative ? 0 : 1;
        case ST_MAP_EXPM1: return is_derivative ? 0 : 2;
        case ST_MAP_TANH:
        case ST_MAP_SIGMOID: return is_derivative ? 0 : 3;
        /* The rest combine up to three of those. */
        case ST_MAP_ASINH:
        case ST_MAP_ACOSH:
        case ST_MAP_ATANH:
        case ST_MAP_GELU_GATE: return is_derivative ? 0 : 6;
        case ST_MAP_POW:
        case ST_MAP_ERF:
        case ST_MAP_ERFC:
        case ST_MAP_ERFINV: return is_derivative ? 6 : 0;
        case ST_MAP_LOGADDEXP:
        case ST_MAP_XLOGY:
        case ST_MAP_COSH:
        case ST_MAP_SINH:
        case ST_MAP_ELU:
        case ST_MAP_LOG_SIGMOID:
        case ST_MAP_SOFTPLUS:
        case ST_MAP_SILU:
        case ST_MAP_MISH:
        case ST_MAP_GELU_TANH: return 6;
        default: return 0;
    }
}

/* The size of the terms of a formula whose terms can cancel, or else 0. */
static double size_of_terms(int32_t op, int is_derivative, const void *const *operands, size_t i) {
    const double a = ((const double *)operands[0])[i], g = ((const double *)operands[ST_OPERAND_G])[i];
    if (op == ST_MAP_LOGADDEXP && !is_derivative) return 1;
    const int is_gated = op == ST_MAP_SILU || op == ST_MAP_MISH || op == ST_MAP_GELU_TANH;
    return is_gated && is_derivative ? fabs(g) * (1 + fabs(a)) : 0;
}

static void assert_kernels_agree(int32_t op, int is_derivative, st_dtype type, st_map_kernel *portable, st_map_kernel *other,
                                 const void *const *operands) {
    if (portable == NULL) return;
    union {
        float singles[NUMBERS];
        double doubles[NUMBERS];
        char bytes[NUMBERS * sizeof(double)];
    } a, b;
    const size_t size = (size_t)st_dtype_size(type);
    portable(NUMBERS, operands, &a);
    other(NUMBERS, operands, &b);
    for (size_t i = 0; i < NUMBERS; i++) {
        const int are_nan =
            type == ST_F32 ? isnan(a.singles[i]) && isnan(b.singles[i]) : type == ST_F64 && isnan(a.doubles[i]) && isnan(b.doubles[i]);
        if (type == ST_F64 && isfinite(a.doubles[i]) && a.doubles[i] != b.doubles[i]) {
            const double ulp = DBL_EPSILON * fmax(fabs(a.doubles[i]), size_of_terms(op, is_derivative, operands, i));
            if (fabs(a.doubles[i] - b.doubles[i]) <= allowed_ulps(op, is_derivative) * ulp) continue;
        }
        if (!are_nan && memcmp(a.bytes + i * size, b.bytes + i * size, size) != 0)
            fail_msg("%s in %s: element %zu differs", st_map_name(op), st_dtype_name(type), i);
    }
}

static void test_instruction_sets_agree(void **state) {
    (void)state;
    static const st_dtype types[] = {ST_F32, ST_F64, ST_I64};
    static double memory[ST_KERNEL_OPERANDS][NUMBERS];
    const void *const operands[] = {memory[0], memory[1], memory[2], memory[3], memory[4], memory[5]};
    st_processor processor;
    st_random random;
    st_processor_detect(&processor);
    st_random_seed(&random, 3);
    for (int isa = ST_ISA_PORTABLE + 1; isa <= ST_ISA_AVX512; isa++)
        for (int round = 0; round < 9 && processor.isas >> isa & 1; round++) {
            const st_dtype type = types[round % 3];
            const st_typed_kernels *a = st_typed_kernels_for(ST_ISA_PORTABLE, type), *b = st_typed_kernels_for((st_isa)isa, type);
            for (int i = 0; i < ST_KERNEL_OPERANDS; i++) fill(&random, type, memory[i]);
            for (int32_t op = 0; op < ST_MAP_COUNT; op++) {
                assert_kernels_agree(op, 0, type, a->map[op], b->map[op], operands);
                for (int i = 0; i < ST_MAP_OPERANDS; i++)
                    assert_kernels_agree(op, 1, type, a->derivative[op][i], b->derivative[op][i], operands);
            }
        }
}

static void assert_each_as_if_alone(st_map_kernel *kernel, const void *const *operands) {
    double together[NUMBERS], alone;
    kernel(NUMBERS, operands, together);
    for (size_t i = 0; i < NUMBERS; i++) {
        const void *one[ST_KERNEL_OPERANDS];
        for (int j = 0; j < ST_KERNEL_OPERANDS; j++) one[j] = (const double *)operands[j] + i;
        kernel(1, one, &alone);
        if (!isnan(alone) || !isnan(together[i])) assert_memory_equal(&alone, &together[i], sizeof alone);
    }
}

/* These f64 kernels skip their series in a long run of elements that need none. One element that does need it takes every position. */
static void test_skipped_series_change_no_result(void **state) {
    (void)state;
    static const struct {
        int32_t op;
        double plain, others[3];
    } cases[] = {{ST_MAP_ELU, 0.3, {-0.5, 0, NAN}},
                 {ST_MAP_SOFTPLUS, 5, {0.5, -5, NAN}},
                 {ST_MAP_MISH, 40.5, {10, INFINITY, NAN}},
                 {ST_MAP_XLOGY, 0, {0.5, -5, NAN}}};
    static double memory[ST_KERNEL_OPERANDS][NUMBERS];
    const void *const operands[] = {memory[0], memory[1], memory[2], memory[3], memory[4], memory[5]};
    st_processor processor;
    st_processor_detect(&processor);
    const st_typed_kernels *kernels = st_typed_kernels_for(processor.isas >> ST_ISA_AVX2 & 1 ? ST_ISA_AVX2 : ST_ISA_PORTABLE, ST_F64);
    for (int j = 1; j < ST_KERNEL_OPERANDS; j++)
        for (int i = 0; i < NUMBERS; i++) memory[j][i] = j + i / 300.0;
    for (size_t n = 0; n < sizeof cases / sizeof *cases; n++)
        for (size_t other = 0; other < NUMBERS; other++) {
            for (size_t i = 0; i < NUMBERS; i++) memory[0][i] = i == other ? cases[n].others[other % 3] : cases[n].plain;
            memory[1][70] = other % 2 == 0 ? (double)NAN : 1;
            assert_each_as_if_alone(kernels->map[cases[n].op], operands);
            assert_each_as_if_alone(kernels->derivative[cases[n].op][0], operands);
        }
}

static void test_sort_windows(void **state) {
    (void)state;
    st_tape *tape = open_tape(NULL, ST_F32);
    st_value *x = counting(tape, ST_I64, 5, 2, 9, -1), *indices; /* the columns are 9 7 5 3 1 and 8 6 4 2 0 */
    st_value *windows = st_value_sort_windows(x, 0, 2, (int64_t[]){3, 0}, 2, &indices);
    assert_memory_equal(elements_of(windows), ((int64_t[]){7, 6, 9, 8, 1, 0, 3, 2}), 8 * sizeof(int64_t));
    assert_memory_equal(elements_of(indices), ((int64_t[]){1, 1, 0, 0, 4, 4, 3, 3}), 8 * sizeof(int64_t));
    double number;
    assert_int_equal(st_value_number(st_value_sort_windows(x, 0, 2, (int64_t[]){0, 4}, 2, &indices), &number), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "ranks [4, 6) are not within"));
    assert_null(indices);
    st_tape_destroy(tape);
}

/* Uses every primitive, and returns the gradient of the sum of their results, or NULL after an error. */
static const st_tensor *run_all(st_tape *tape, int64_t rows, int64_t cols) {
    st_value *x = st_tape_space(tape, ST_F32, 2, (int64_t[]){rows, cols}, 1), *order = NULL;
    st_value_map_into(x, ST_MAP_SIN, 1, (st_operand[]){{.value = counting(tape, ST_I32, rows, cols, 0, 1)}}, 0);
    st_value *means = st_value_reduce(x, ST_REDUCE_MEAN, 1, (int32_t[]){0}, 1);
    st_value *centered = st_value_map(tape, ST_MAP_SUB, 2, (st_operand[]){{.value = x}, {.value = st_value_convert(means, ST_F16)}}, 0);
    st_value *sorted = st_value_sort(centered, 0, 1, 0, rows, &order);
    st_value *places =
        st_value_convert(st_value_searchsorted(st_value_reshape(counting(tape, ST_I8, 1, 2, 0, 1), 1, (int64_t[]){2}), x, 0), ST_U8);
    const st_indexing along = on_axis(1, 1, &places);
    st_value *spread = st_value_put(st_value_scan(sorted, ST_REDUCE_LOGSUMEXP, 1, 0), &along, &(st_operand){.value = x}, ST_REDUCE_MAX);
    st_value *joined = st_value_join(2, (st_value *[]){spread, st_value_take(x, &along)}, -1);
    st_value *largest = st_value_reduce(st_value_scan(joined, ST_REDUCE_SUM, 0, 1), ST_REDUCE_MAX, 1, (int32_t[]){-1}, 0);
    st_value_nonzero(places);
    const st_tensor *gradient = NULL;
    if (st_value_backward(st_value_reduce(largest, ST_REDUCE_SUM, 0, NULL, 0)) == ST_OK) st_value_gradient(x, &gradient);
    return gradient;
}

static void test_threads_give_the_same_bits(void **state) {
    (void)state;
    enum { ROWS = 401, COLS = 333 };
    st_context *contexts[2];
    st_tape *tapes[2];
    const st_tensor *gradients[2];
    for (int i = 0; i < 2; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .threads = 1 + 2 * i, .cpu_disable = i ? "avx512,avx2,neon" : ""};
        assert_int_equal(st_context_create(&options, &contexts[i]), ST_OK);
        gradients[i] = run_all(tapes[i] = open_tape(contexts[i], ST_F32), ROWS, COLS);
        if (gradients[i] == NULL) fail_msg("%s", st_last_message());
    }
    assert_memory_equal(st_tensor_elements(gradients[0]), st_tensor_elements(gradients[1]), sizeof(float) * ROWS * COLS);
    for (int i = 0; i < 2; i++) {
        st_tape_destroy(tapes[i]);
        st_context_destroy(contexts[i]);
    }
}

/* ---- errors ---- */

static void test_failing_allocations_leak_nothing(void **state) {
    (void)state;
    for (int64_t nth = 1, failures = 1; failures > 0; nth++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host};
        st_context *context;
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        st_tape *tape = open_tape(context, ST_F32);
        failing.fail_at = failing.events + nth;
        if (run_all(tape, 5, 7) == NULL) assert_int_equal(st_tape_status(tape), ST_E_MEMORY);
        failures = failing.failures;
        st_tape_destroy(tape);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

static void assert_failed(st_tape *tape, st_status status, const char *part) {
    assert_int_equal(st_tape_status(tape), status);
    if (strstr(st_last_message(), part) == NULL) fail_msg("\"%s\" does not contain \"%s\"", st_last_message(), part);
    st_tape_clear(tape);
}

static void test_errors(void **state) {
    (void)state;
    st_tape *tape = open_tape(NULL, ST_F32);
    const st_operand one = integer(1);
    assert_null(st_value_map(NULL, ST_MAP_NEG, 1, &one, 0));
    assert_null(st_map_name(ST_MAP_COUNT));
    st_value_map(tape, ST_MAP_COUNT, 1, &one, 0);
    assert_failed(tape, ST_E_ARGUMENT, "ST_MAP_*");
    st_value_map(tape, ST_MAP_ADD, 1, &one, 0);
    assert_failed(tape, ST_E_ARGUMENT, "expected 2 operands, got 1");
    st_value_map(tape, ST_MAP_NEG, 1, &(st_operand){.dtype = ST_F16}, 0);
    assert_failed(tape, ST_E_ARGUMENT, "operand 0 needs a value");
    st_value_map(tape, ST_MAP_BITWISE_NOT, 1, &(st_operand){.dtype = ST_F64}, 0);
    assert_failed(tape, ST_E_ARGUMENT, "f32 is not supported");
    st_value_convert(counting(tape, ST_I8, 2, 3, 0, 1), ST_F64);
    assert_failed(tape, ST_E_ARGUMENT, "st_tape_create_shared");
    st_value_reduce(counting(tape, ST_I8, 2, 3, 0, 1), ST_REDUCE_SUM, 2, (int32_t[]){1, -1}, 0);
    assert_failed(tape, ST_E_ARGUMENT, "axis 1 is given twice");
    st_value_scan(counting(tape, ST_I8, 2, 3, 0, 1), ST_REDUCE_ANY, 0, 0);
    assert_failed(tape, ST_E_ARGUMENT, "not a scan");
    st_value_take(counting(tape, ST_I8, 2, 3, 0, 1), NULL);
    assert_failed(tape, ST_E_ARGUMENT, "indexing is NULL");

    /* A bad index is found before anything is written. */
    st_value *x = counting(tape, ST_I8, 2, 3, 10, 1), *index = counting(tape, ST_I64, 1, 4, 0, 1);
    const int8_t *elements = elements_of(x);
    const st_indexing columns = on_axis(1, 0, &index);
    assert_int_equal(st_value_put_into(x, &columns, &one, ST_REDUCE_SET), ST_E_RANGE);
    assert_memory_equal(elements, ((int8_t[]){10, 11, 12, 13, 14, 15}), 6);
    assert_failed(tape, ST_E_RANGE, "index 3 is out of range for axis 1 of size 3");
    st_tape_destroy(tape);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_derivative_matches_finite_differences),
                                       cmocka_unit_test(test_instruction_sets_agree),
                                       cmocka_unit_test(test_skipped_series_change_no_result),
                                       cmocka_unit_test(test_sort_windows),
                                       cmocka_unit_test(test_threads_give_the_same_bits),
                                       cmocka_unit_test(test_failing_allocations_leak_nothing),
                                       cmocka_unit_test(test_errors)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
