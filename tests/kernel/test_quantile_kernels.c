/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_quantile_kernels.c - the sorting networks and the sampler of every instruction set, bit for bit against a stable sort. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "base/sample_offset.h"
#include "base/splitmix.h"
#include "cpu/quantiles/network_quantiles.h"
#include "cpu/quantiles/run_quantiles.h"
#include "cpu/quantiles/sample_passes.h"
#include "engine/statistic_methods.h"
#include "rank/element_number.h"
#include "rank/order.h"
#include "spiraltorch/context.h"
#include "spiraltorch/rank.h"

enum { METHODS = 13, MAX_QUANTILES = 4 };

typedef enum pattern {
    ANY_BITS,
    NUMBERS,
    SOME_NANS,
    MOSTLY_NANS,
    SPECIALS,
    ZEROS,
    FOUR_VALUES,
    HALF_TIED,
    CONSTANT,
    WALK,
    PATTERNS
} pattern;

typedef enum layout { ROWS, PLANES, PADDED_ROWS, OVERLAPPING, REVERSED, SPREAD, LAYOUTS } layout;

/* A random request with its input, in an allocation that ends with the last element. */
typedef struct example {
    st_quantile_request request;
    size_t rows, cols, count, size, result_size, min_count;
    double q[MAX_QUANTILES];
    char *memory, *input, *expected, *values;
    int has_nan;
} example;

static uint64_t random_state;

static uint64_t random_bits(void) { return st_random_bits(&random_state); }

static size_t random_below(size_t end) { return (size_t)(random_bits() % end); }

static void *allocate(size_t bytes) {
    void *memory = bytes == 0 ? NULL : malloc(bytes);
    if (memory == NULL) abort();
    return memset(memory, 0xa5, bytes);
}

static void *aligned(char *memory) { return memory + (64 - (uintptr_t)memory % 64) % 64; }

/* ---- Inputs ---- */

static uint64_t bits_of_number(st_dtype dtype, double number) {
    uint64_t element = 0;
    if (!st_is_float(dtype)) return (uint64_t)(int64_t)number;
    st_element_store(dtype, &element, number);
    return st_element_bits(&element, 8 * (uint32_t)st_dtype_size(dtype));
}

static uint64_t random_element(st_dtype dtype, const st_order *order, pattern kind, double *position) {
    const uint64_t sign = order->mask ^ order->mask >> 1, any_sign = random_bits() & sign, top = order->infinity & (sign - 1);
    const uint64_t specials[] = {0, 1, 2, top, top - 1, top - 2, sign - 1};
    const double number = (double)random_below(1 << 20) / 64 - 8192;
    switch (kind) {
        case ANY_BITS: return random_bits();
        case SOME_NANS: return random_below(10) == 0 ? any_sign | (top + 1) : bits_of_number(dtype, number);
        case MOSTLY_NANS: return random_below(20) != 0 ? any_sign | (top + 1) : bits_of_number(dtype, number);
        case SPECIALS: return any_sign | specials[random_below(random_below(50) == 0 ? 7 : 6)];
        case ZEROS: return random_below(3) != 0 ? any_sign : bits_of_number(dtype, number);
        case FOUR_VALUES: return bits_of_number(dtype, (double)random_below(4));
        case HALF_TIED: return bits_of_number(dtype, number < 0 ? 0 : number);
        case CONSTANT: return bits_of_number(dtype, 7);
        case WALK: return bits_of_number(dtype, *position += number / 8192);
        default: return bits_of_number(dtype, number);
    }
}

static void fill_input(example *made, layout shape, pattern kind) {
    const int64_t rows = (int64_t)made->rows, cols = (int64_t)made->cols;
    const int64_t strides[LAYOUTS][2] = {{cols, 1}, {1, rows}, {cols + 3, 1}, {1, 1}, {-cols, -1}, {2, 2 * rows + 1}};
    const st_order order = st_order_of(made->request.dtype, 0, ST_NAN_GREATEST);
    made->request.row_stride = strides[shape][0];
    made->request.col_stride = strides[shape][1];
    const size_t last = (size_t)llabs((rows - 1) * strides[shape][0] + (cols - 1) * strides[shape][1]);
    made->memory = allocate((last + 1) * made->size);
    made->input = made->memory + (shape == REVERSED ? last * made->size : 0);
    double position = 0;
    for (size_t i = 0; i <= last; i++) {
        const uint64_t bits = random_element(made->request.dtype, &order, kind, &position);
        memcpy(made->memory + i * made->size, &bits, made->size);
    }
}

/* ---- The reference ---- */

typedef struct entry {
    uint64_t key;
    size_t col;
} entry;

static int compare_entries(const void *first, const void *second) {
    const entry *a = first, *b = second;
    return a->key != b->key ? (a->key > b->key) - (a->key < b->key) : (a->col > b->col) - (a->col < b->col);
}

static const char *element_at(const example *of, size_t row, size_t col) {
    return of->input + ((int64_t)row * of->request.row_stride + (int64_t)col * of->request.col_stride) * (int64_t)of->size;
}

static size_t result_offset(const example *of, size_t row, size_t i) {
    return (row * (size_t)of->request.value_row_stride + i * (size_t)of->request.value_stride) * of->result_size;
}

static void expect_row(example *made, size_t row, entry *entries) {
    const st_dtype dtype = made->request.dtype, result = st_quantile_dtype(dtype, made->request.method);
    const st_order order = st_order_of(dtype, 0, ST_NAN_GREATEST);
    size_t numbers = 0;
    for (size_t col = 0; col < made->cols; col++) {
        const uint64_t key = st_key_of(&order, st_element_bits(element_at(made, row, col), order.bits));
        if (!st_is_float(dtype) || key != order.nan_key) entries[numbers++] = (entry){key, col};
    }
    made->has_nan |= numbers < made->cols;
    qsort(entries, numbers, sizeof *entries, compare_entries);
    for (size_t i = 0; i < made->count; i++) {
        char *to = made->expected + result_offset(made, row, i);
        int64_t below, above;
        double weight;
        if (numbers < made->min_count) {
            st_element_store(result, to, NAN);
            continue;
        }
        assert_int_equal(st_quantile_place(made->request.method, made->q[i], (int64_t)numbers, &below, &above, &weight), ST_OK);
        const char *low = element_at(made, row, entries[below].col), *high = element_at(made, row, entries[above].col);
        if (result == dtype && below == above)
            memcpy(to, low, made->size);
        else
            assert_int_equal(st_quantile_between(dtype, low, high, weight, result, to), ST_OK);
    }
}

/* With any_min_count, rows that omit NaN may need more than one number. */
static example make_example_with(size_t rows, size_t cols, int any_min_count, layout shape) {
    example made = {.rows = rows, .cols = cols, .count = random_below(2) ? 1 : 1 + random_below(MAX_QUANTILES)};
    st_quantile_request *request = &made.request;
    st_quantile_request_init(request, (int64_t)rows, (int64_t)cols, (int64_t)made.count);
    request->dtype = (st_dtype)(ST_F32 + (int)random_below(random_below(2) ? ST_BF16 : ST_U64));
    request->method = random_below(3) == 0 ? ST_QUANTILE_LINEAR : (int32_t)random_below(METHODS);
    request->nan = random_below(3) == 0 ? ST_QUANTILE_NAN_PROPAGATES : ST_QUANTILE_NAN_OMITTED;
    made.min_count = request->nan != ST_QUANTILE_NAN_OMITTED ? cols : any_min_count && random_below(2) ? 1 + random_below(cols) : 1;
    if (random_below(2)) {
        request->value_row_stride = 1;
        request->value_stride = (int64_t)rows;
    }
    for (size_t i = 0; i < made.count; i++)
        made.q[i] = random_below(3) == 0 ? 0.5 : random_below(2) ? (double)random_below(5) / 4 : (double)random_below(1001) / 1000;
    made.size = (size_t)st_dtype_size(request->dtype);
    made.result_size = (size_t)st_dtype_size(st_quantile_dtype(request->dtype, request->method));
    fill_input(&made, shape, (pattern)random_below(PATTERNS));
    made.expected = allocate(rows * made.count * made.result_size);
    made.values = allocate(rows * made.count * made.result_size);
    entry *entries = allocate(cols * sizeof *entries);
    for (size_t row = 0; row < rows; row++) expect_row(&made, row, entries);
    free(entries);
    return made;
}

static example make_example(size_t rows, size_t cols, int any_min_count) {
    return make_example_with(rows, cols, any_min_count, (layout)random_below(random_below(2) ? PLANES + 1 : LAYOUTS));
}

static void compare(const example *of, st_isa isa) {
    for (size_t row = 0; row < of->rows; row++)
        for (size_t i = 0; i < of->count; i++) {
            const size_t at = result_offset(of, row, i);
            const uint32_t bits = 8 * (uint32_t)of->result_size;
            if (memcmp(of->values + at, of->expected + at, of->result_size) != 0)
                fail_msg("%s, %s %zu x %zu, %s, q %g, row %zu: %llx, expected %llx", st_isa_name(isa), st_dtype_name(of->request.dtype),
                         of->rows, of->cols, st_quantile_method_name(of->request.method), of->q[i], row,
                         (unsigned long long)st_element_bits(of->values + at, bits),
                         (unsigned long long)st_element_bits(of->expected + at, bits));
        }
    memset(of->values, 0xa5, of->rows * of->count * of->result_size);
}

static void check_every_isa(example made, void (*run)(const example *of, st_isa isa)) {
    st_processor processor;
    st_processor_detect(&processor);
    for (st_isa isa = ST_ISA_PORTABLE; isa <= ST_ISA_AVX512; isa++) {
        if ((processor.isas >> isa & 1) == 0) continue;
        run(&made, isa);
        compare(&made, isa);
    }
    free(made.memory);
    free(made.expected);
    free(made.values);
}

/* ---- Networks ---- */

static void run_network(const example *of, st_isa isa) {
    const st_quantile_request *request = &of->request;
    const st_network_spec spec = {isa,           request->dtype, request->method, of->cols,
                                  of->min_count, of->q,          of->count,       .max_rows = 1 + of->rows * 2 / 3};
    const st_network_output output = {of->values, request->value_row_stride, request->value_stride};
    char *scratch = allocate(st_network_bytes(&spec) + 63);
    st_network *network = st_network_init(&spec, aligned(scratch));
    assert_int_equal(st_network_run_matrix(network, of->input, request->row_stride, request->col_stride, of->rows, &output), of->has_nan);
    free(scratch);
}

static void test_networks_on_short_rows(void **state) {
    (void)state;
    random_state = 1;
    for (size_t i = 0; i < 1520; i++) check_every_isa(make_example(1 + random_below(i % 16 ? 80 : 1200), 1 + i / 2 % 19, 1), run_network);
}

static void test_networks_of_many_block_counts(void **state) {
    (void)state;
    random_state = 2;
    for (size_t cols = 20; cols <= ST_NETWORK_MAX_COLS; cols += cols < 160 ? 1 : cols < 512 ? 8 : 64)
        check_every_isa(make_example(1 + random_below(cols < 160 ? 100 : 12), cols, 1), run_network);
}

static void test_planes_in_separate_allocations(void **state) {
    (void)state;
    static const float first[] = {9, 0.0F, 5, 1}, second[] = {9, -0.0F, NAN, 8}, third[] = {9, 0.0F, 2, 3};
    const void *const planes[] = {first, second, third};
    const double q = 0.5;
    const st_network_spec spec = {ST_ISA_PORTABLE, ST_F32, ST_QUANTILE_LINEAR, 3, 1, &q, 1, .max_rows = 3};
    float values[3];
    char *scratch = allocate(st_network_bytes(&spec) + 63);
    assert_true(st_network_run_planes(st_network_init(&spec, aligned(scratch)), planes, 1, 3, &(st_network_output){values, 1, 1}));
    assert_memory_equal(values, ((float[]){-0.0F, 3.5F, 3}), sizeof values);
    free(scratch);
}

/* ---- Sampling ---- */

static void run_sampler(const example *of, st_isa isa) {
    const st_quantile_request *request = &of->request;
    const st_sampler_spec spec = {isa,      request->dtype, request->method, request->nan == ST_QUANTILE_NAN_OMITTED,
                                  of->cols, of->q,          of->count,       .workers = 1};
    char *scratch = allocate(st_sampler_bytes(&spec) + 63);
    st_sampler *sampler = st_sampler_init(&spec, aligned(scratch));
    int has_nan = 0;
    for (size_t row = 0; row < of->rows; row++) {
        const st_sampler_outcome outcome = st_sampler_run(sampler, element_at(of, row, 0), request->col_stride, of->cols,
                                                          of->values + result_offset(of, row, 0), request->value_stride);
        assert_int_not_equal(outcome, ST_SAMPLER_GAVE_UP);
        has_nan |= outcome == ST_SAMPLER_DONE_WITH_NAN;
    }
    assert_int_equal(has_nan, of->has_nan);
    free(scratch);
}

static void test_sampler_on_short_rows(void **state) {
    (void)state;
    random_state = 3;
    for (size_t i = 0; i < 1500; i++) check_every_isa(make_example(1 + random_below(4), 1 + random_below(8U << i % 9), 0), run_sampler);
}

static void test_sampler_on_long_rows(void **state) {
    (void)state;
    random_state = 4;
    for (size_t i = 0; i < 60; i++) check_every_isa(make_example(1, i % 3 ? 4000 + random_below(20000) : 32760 + i * i, 0), run_sampler);
    for (size_t i = 0; i < 12; i++) check_every_isa(make_example(1, 65536 + random_below(40000), 0), run_sampler);
}

/* A pass copies all elements in the range if they just fit, and never more than fit. */
static void test_a_long_pass_fills_its_arena(void **state) {
    (void)state;
    enum { COLS = 3 * ST_SAMPLER_CHUNK };
    static int32_t row[COLS], kept[COLS];
    const st_sampler_spec spec = {.isa = ST_ISA_PORTABLE, .dtype = ST_I32, .max_cols = COLS, .workers = 1};
    char *scratch = allocate(st_sampler_bytes(&spec) + 63);
    const st_sampler *sampler = st_sampler_init(&spec, aligned(scratch));
    for (int32_t i = 0; i < COLS; i++) row[i] = 1;
    for (size_t capacity = COLS - 1; capacity <= COLS; capacity++) {
        st_range_tally tally = {.kernels = sampler->kernels, .range = {1, 1}, .to = {(char *)kept, capacity}};
        assert_true(st_long_pass_run(&(st_long_pass){sampler, {(const char *)row, 1, COLS, 0}, 1, 1, &tally}));
        assert_int_equal(tally.inside, COLS);
        assert_int_equal(kept[COLS - 1], capacity == COLS);
    }
    assert_memory_equal(kept, row, sizeof row);
    free(scratch);
}

/* The first half of each row is the smallest value, so its median lies between the last copy of that and the next value. */
static void test_sampler_between_two_clusters(void **state) {
    (void)state;
    random_state = 8;
    for (size_t i = 0; i < 600; i++) {
        example made = make_example_with(1, 2 + 2 * random_below(i % 50 ? 4U << i % 10 : 30000), 0, i % 3 ? ROWS : SPREAD);
        const st_order order = st_order_of(made.request.dtype, 0, ST_NAN_GREATEST);
        const uint64_t smallest = st_is_float(made.request.dtype) ? bits_of_number(made.request.dtype, -10000) : st_bits_of(&order, 0);
        entry *entries = allocate(made.cols * sizeof *entries);
        for (size_t col = 0; col < made.cols / 2; col++)
            memcpy(made.input + col * (size_t)made.request.col_stride * made.size, &smallest, made.size);
        made.q[0] = 0.5;
        made.has_nan = 0;
        expect_row(&made, 0, entries);
        free(entries);
        check_every_isa(made, run_sampler);
    }
}

/* ---- Whole requests ---- */

static st_statistic_method method_of(const example *of, st_isa isa) {
    const unsigned others = 1U << ST_METHOD_SMALL | 1U << ST_METHOD_EXTREMES | 1U << ST_METHOD_BUCKET_FILTER;
    return st_statistic_method_of(&(st_statistic_job){of->request, of->input, .q = of->q, .declined = others}, isa);
}

/* Runs a network if that is the request's method, and otherwise the sampler. Returns 0 if that gives up. */
static int run_dedicated_kernels(const example *of, st_isa isa) {
    st_host host;
    st_pool *pool;
    st_quantile_run run = {isa, method_of(of, isa) == ST_METHOD_NETWORK, &of->request, of->input, of->q, .values = of->values};
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_pool_create(&host, 3, &pool), ST_OK);
    const st_backend_services services = {.struct_size = sizeof services, .host = &host, .pool = pool, .threads = 3};
    assert_int_equal(st_cpu_run_quantiles(&run, &services), ST_OK);
    st_pool_destroy(pool);
    return !run.gave_up;
}

static void run_with_threads(const example *of, st_isa isa) { assert_true(run_dedicated_kernels(of, isa)); }

static void test_requests_with_threads(void **state) {
    (void)state;
    static const size_t shapes[][2] = {{1, 1}, {1, 5}, {2, 100}, {14001, 5}, {701, 101}, {67, 1100}, {9, 9000}, {1, 140001}};
    random_state = 5;
    for (size_t i = 0; i < 48; i++) check_every_isa(make_example(shapes[i % 8][0], shapes[i % 8][1], 0), run_with_threads);
}

static void test_columns_of_tall_tables(void **state) {
    (void)state;
    random_state = 6;
    for (size_t i = 0; i < 40; i++)
        check_every_isa(make_example_with(i % 20 ? 2 + i % 3 : 17, ST_SAMPLER_SHORT_ROW + 1 + i, 0, PLANES), run_with_threads);
}

static void run_in_context(const example *of, st_isa isa) {
    static const char *const disabled[] = {"", "avx512", "avx2"};
    const st_context_options options = {
        .struct_size = sizeof options, .threads = 1, .cpu_disable = disabled[(size_t)(ST_ISA_AVX512 - isa) % 3], .wgpu_library = "none"};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_quantiles(context, &of->request, of->input, of->q, of->values), ST_OK);
    st_context_destroy(context);
}

static void test_several_quantiles_of_rows_with_a_dominant_value(void **state) {
    (void)state;
    size_t multiselected = 0;
    random_state = 7;
    for (size_t i = 0; i < 200; i++) {
        example made = make_example_with(8 + random_below(4), 513 + random_below(1500), 0, i % 2 ? ROWS : PADDED_ROWS);
        const int is_dominated = random_below(3) != 0;
        entry *entries = allocate(made.cols * sizeof *entries);
        for (size_t row = 0; row < made.rows; row++) {
            char *first = made.input + row * (size_t)made.request.row_stride * made.size;
            for (size_t col = 1; col < made.cols; col++) {
                const uint64_t other = random_bits();
                memcpy(first + col * made.size, is_dominated && random_below(100) != 0 ? (const void *)first : &other, made.size);
            }
            expect_row(&made, row, entries);
        }
        free(entries);
        const st_statistic_method method = method_of(&made, ST_ISA_PORTABLE);
        if (method != ST_METHOD_NETWORK && is_dominated) assert_int_equal(method == ST_METHOD_SAMPLING, made.count <= 3);
        multiselected += is_dominated && method == ST_METHOD_MULTISELECT;
        check_every_isa(made, run_in_context);
    }
    assert_true(multiselected >= 10);
}

/* Overwrites the elements that the first searches of each row sample, with `kinds` values from `least` on. */
static void mislead(example *made, size_t searches, double least, size_t kinds) {
    const size_t drawn = st_sample_size(&(st_sampler_spec){.ranks = NULL}, made->cols), part = made->cols / drawn;
    entry *entries = allocate(made->cols * sizeof *entries);
    for (size_t row = 0; row < made->rows; row++) {
        uint64_t random = 0;
        for (size_t i = 0; i < searches * drawn; i++) {
            const uint64_t bits = bits_of_number(made->request.dtype, least + (double)random_below(kinds));
            const ptrdiff_t offset = element_at(made, row, i % drawn * part + st_sample_offset(&random, part)) - made->input;
            memcpy(made->input + offset, &bits, made->size);
        }
        expect_row(made, row, entries);
    }
    free(entries);
}

/* The median and a low quantile of numbers between -8192 and 8192, which the caller changes before it computes the expected results. */
static example make_numbers(st_dtype dtype, size_t rows, size_t cols) {
    example made = {.rows = rows, .cols = cols, .count = 2, .min_count = 1, .q = {0.5, 0.1}};
    st_quantile_request_init(&made.request, (int64_t)rows, (int64_t)cols, 2);
    made.request.dtype = dtype;
    made.request.nan = ST_QUANTILE_NAN_OMITTED;
    made.size = (size_t)st_dtype_size(dtype);
    made.result_size = (size_t)st_dtype_size(st_quantile_dtype(dtype, ST_QUANTILE_LINEAR));
    fill_input(&made, PLANES, NUMBERS);
    made.expected = allocate(rows * made.count * made.result_size);
    made.values = allocate(rows * made.count * made.result_size);
    return made;
}

/* The range of a sample lies below or above the rank, or around nearly all elements, with or without ties. Two rows are a band. */
static void test_samples_that_mislead(void **state) {
    static const st_dtype dtypes[] = {ST_F32, ST_I64, ST_F64};
    static const struct {
        double least;
        size_t kinds;
    } samples[] = {{-9000, 1}, {-9000, 2000}, {7000, 2}, {7000, 2000}, {-1e6, 2000000}};
    (void)state;
    random_state = 9;
    for (size_t i = 0; i < 10; i++) {
        example made = make_numbers(dtypes[i % 3], 1 + i % 2, ST_SAMPLER_SHORT_ROW + 1 + i);
        mislead(&made, 1, samples[i / 2].least, samples[i / 2].kinds);
        check_every_isa(made, run_with_threads);
    }
}

/* Samples of nothing but NaN exclude no number, and so many do not fit in the sampler's memory. */
static void test_another_method_takes_a_row_that_defeats_every_sample(void **state) {
    (void)state;
    random_state = 10;
    for (size_t rows = 1; rows <= 2; rows++) {
        example made = make_numbers(ST_F32, rows, 170000);
        mislead(&made, 4, NAN, 1);
        assert_false(run_dedicated_kernels(&made, ST_ISA_PORTABLE));
        check_every_isa(made, run_in_context);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_networks_on_short_rows),         cmocka_unit_test(test_networks_of_many_block_counts),
        cmocka_unit_test(test_planes_in_separate_allocations), cmocka_unit_test(test_sampler_on_short_rows),
        cmocka_unit_test(test_sampler_on_long_rows),           cmocka_unit_test(test_a_long_pass_fills_its_arena),
        cmocka_unit_test(test_requests_with_threads),          cmocka_unit_test(test_columns_of_tall_tables),
        cmocka_unit_test(test_sampler_between_two_clusters),   cmocka_unit_test(test_several_quantiles_of_rows_with_a_dominant_value),
        cmocka_unit_test(test_samples_that_mislead),           cmocka_unit_test(test_another_method_takes_a_row_that_defeats_every_sample),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
