/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_rank_axis.c - selections along any axis of arrays in any layout, against the reference. All arrays touch a guard page. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "allocation_sweep.h"
#include "arranged_rows.h"
#include "base/memory.h"
#include "cpu/cpu_backend.h"
#include "cpu/run.h"
#include "expected_ranks.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "rank/request.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { AXES = 4, MAX_ELEMENTS = 90000, TALL_ELEMENTS = 34000, THREADS = 4, ROUNDS = 200, TALL_ROUNDS = 300 };

typedef struct array {
    st_guarded pages;
    char *start, *data; /* of its memory, and of the element at coordinate 0 */
    size_t bytes;
    int64_t size, strides[AXES];
} array;

static array input, values, indices;
static st_guarded workspace;
static st_random rng;
static st_host host;
static st_pool *pool;
static int64_t shape[AXES], lengths[MAX_ELEMENTS], row_values[MAX_ELEMENTS], row_indices[MAX_ELEMENTS];

/* Usually C order. Otherwise the axes are rotated, reversed, padded or spread. */
static void place(array *to, int axis, int64_t length, st_dtype dtype) {
    const int is_plain = st_random_chance(&rng, 1, 2), rotation = is_plain ? 0 : (int)st_random_below(&rng, AXES);
    int64_t stride = !is_plain && st_random_chance(&rng, 1, 3) ? st_random_between(&rng, 2, 4) : 1, first = 0, last = 0;
    for (int n = AXES - 1; n >= 0; n--) {
        const int i = (n + rotation) % AXES, is_reversed = !is_plain && st_random_chance(&rng, 1, 3);
        const int64_t extent = i == axis ? length : shape[i];
        to->strides[i] = is_reversed ? -stride : stride;
        if (is_reversed) first += (extent - 1) * stride;
        last += (extent - 1) * stride;
        stride = stride * extent + (!is_plain && extent > 1 && st_random_chance(&rng, 1, 4));
    }
    to->size = st_dtype_size(dtype);
    to->bytes = (size_t)((last + 1) * to->size);
    to->start = st_guarded_place(&to->pages, to->bytes, st_random_chance(&rng, 1, 2));
    to->data = to->start + first * to->size;
}

static char *row_of(const array *from, int axis, int64_t number) {
    int64_t offset = 0;
    for (int i = AXES - 1; i >= 0; i--) {
        if (i == axis) continue;
        offset += number % shape[i] * from->strides[i];
        number /= shape[i];
    }
    return from->data + offset * from->size;
}

static int64_t draw_up_to(int64_t limit) {
    const int64_t high = limit >> st_random_below(&rng, (uint64_t)(64 - __builtin_clzll((uint64_t)limit)));
    return st_random_between(&rng, (high + 1) / 2, high);
}

/* A tall array has a few long rows, of which the first ranks are wanted. That has the most shortcuts. */
static st_rank_request draw_request(int axis, int is_tall) {
    int64_t elements = st_random_chance(&rng, 1, 3) ? draw_up_to(5000) : MAX_ELEMENTS;
    if (is_tall) elements = TALL_ELEMENTS;
    shape[axis] = is_tall ? elements / st_random_between(&rng, 4, 24) : draw_up_to(elements);
    const int64_t cols = shape[axis], rotation = (int64_t)st_random_below(&rng, AXES - 1);
    int64_t rows = 1;
    for (int n = 0; n < AXES - 1; n++) {
        const int64_t i = (axis + 1 + (n + rotation) % (AXES - 1)) % AXES, left = elements / cols / rows;
        shape[i] = st_random_chance(&rng, 1, 2) ? 1 : draw_up_to(left);
        if (n == AXES - 2) shape[i] = left;
        rows *= shape[i];
    }
    st_rank_request request;
    const int64_t max_k = cols > 12 && st_random_chance(&rng, 4, 5) ? 12 : cols, k = draw_up_to(is_tall ? 3 : max_k);
    st_rank_request_init(&request, (int32_t)st_random_between(&rng, ST_TOPK, ST_WINDOW), rows, cols, k);
    if (request.kind == ST_WINDOW) request.lo = st_random_between(&rng, 0, k - 1);
    request.descending = request.kind == ST_WINDOW && st_random_chance(&rng, 1, 2);
    request.dtype = (st_dtype)st_random_between(&rng, ST_F32, st_random_chance(&rng, 1, 2) ? ST_F64 : ST_U64);
    request.index_dtype = st_random_chance(&rng, 1, 2) ? ST_I32 : ST_I64;
    request.nan_rule = (int32_t)st_random_below(&rng, 4);
    request.order = (int32_t)st_random_below(&rng, 2);
    request.outputs = (int32_t)st_random_between(&rng, 1, 3);
    request.threads = (int32_t)st_random_between(&rng, 1, THREADS);
    return request;
}

static void assert_row(const array *output, int axis, int64_t number, int64_t width, const void *expected) {
    const char *found = row_of(output, axis, number);
    for (int64_t i = 0; i < width; i++)
        if (memcmp(found + i * output->strides[axis] * output->size, (const char *)expected + i * output->size, (size_t)output->size) != 0)
            fail_msg("row %lld differs at rank %lld", (long long)number, (long long)i);
}

static void assert_reference(st_rank_request request, const st_rank_arrays *arrays, st_status status) {
    const int64_t rows = request.rows, width = st_request_width(&request);
    char message[200], expected[200];
    snprintf(message, sizeof message, "%s", st_last_message());
    request.rows = 1;
    for (int64_t row = 0; row < rows; row++) {
        const st_rank_buffers buffers = {.input = row_of(&input, arrays->axis, row),
                                         .row_list_count = 1,
                                         .lengths = arrays->lengths != NULL ? &lengths[row] : NULL,
                                         .values = row_values,
                                         .indices = row_indices};
        if (st_expected_rank(&request, &buffers) == ST_E_NAN) {
            snprintf(expected, sizeof expected, "row %lld%s", (long long)row, strchr(st_last_message(), ','));
            assert_int_equal(status, ST_E_NAN);
            assert_string_equal(message, expected);
            return;
        }
        if (status == ST_OK && request.outputs & ST_OUT_VALUES) assert_row(&values, arrays->axis, row, width, row_values);
        if (status == ST_OK && request.outputs & ST_OUT_INDICES) assert_row(&indices, arrays->axis, row, width, row_indices);
    }
    assert_int_equal(status, ST_OK);
}

/* The data runs along the axis, so all rows start alike, such as with NaN. Reading a gap between the elements changes the result. */
static void fill_input(const st_rank_request *request, int axis) {
    st_random_fill(&rng, request->dtype, ST_DATA_BITS, input.start, input.bytes / (size_t)input.size);
    const size_t count = (size_t)(request->rows * request->cols);
    (st_random_chance(&rng, 1, 3) ? st_random_arrange : st_random_fill_any)(&rng, request->dtype, row_values, count);
    if (st_random_chance(&rng, 1, 4)) { /* one NaN in each row, usually an early one */
        char *const column = (char *)row_values + (draw_up_to(request->cols) - 1) * request->rows * input.size;
        st_random_fill(&rng, request->dtype, ST_DATA_ALL_NAN, column, (size_t)request->rows);
    }
    for (int64_t row = 0; row < request->rows; row++) {
        char *to = row_of(&input, axis, row);
        for (int64_t col = 0; col < request->cols; col++)
            memcpy(to + col * input.strides[axis] * input.size, (char *)row_values + (col * request->rows + row) * input.size,
                   (size_t)input.size);
    }
}

static st_band_shape check_random_array(const st_cpu_kernels *kernels, int is_tall) {
    const int axis = is_tall ? 0 : (int)st_random_below(&rng, AXES);
    const st_rank_request request = draw_request(axis, is_tall);
    place(&input, axis, request.cols, request.dtype);
    place(&values, axis, st_request_width(&request), request.dtype);
    place(&indices, axis, st_request_width(&request), request.index_dtype);
    fill_input(&request, axis);
    if (st_random_chance(&rng, 1, 12)) input.strides[st_random_below(&rng, AXES)] = 0;
    for (int64_t row = 0; row < request.rows; row++) lengths[row] = draw_up_to(request.cols + 1) - 1;
    const int has_lengths = st_random_chance(&rng, 1, 4);
    const st_rank_arrays arrays = {sizeof arrays,
                                   AXES,
                                   axis,
                                   shape,
                                   input.data,
                                   input.strides,
                                   values.data,
                                   values.strides,
                                   indices.data,
                                   indices.strides,
                                   has_lengths ? lengths : NULL};
    st_rank_request resolved;
    st_rank_buffers buffers;
    st_row_axes rows = {0}; /* so that no axis of an earlier array remains */
    st_choice choice = {0};
    st_band_plan plan;
    assert_int_equal(st_rank_arrays_check(&request, &arrays, THREADS, &resolved, &buffers, &rows), ST_OK);
    st_cpu_fallback(&resolved, &(st_device_caps){.lanes = 8, .max_workgroup = THREADS}, &choice);
    st_plan_bands(&resolved, &choice, &rows, has_lengths, &plan);
    buffers.workspace = st_guarded_place(&workspace, plan.bytes, 1);
    const st_status status = st_cpu_run_bands(kernels, &plan, &buffers, pool);
    assert_reference(resolved, &arrays, status);
    assert_true(st_guarded_intact(&values.pages, values.start, values.bytes));
    assert_true(st_guarded_intact(&indices.pages, indices.start, indices.bytes));
    return plan.shape;
}

static void test_random_arrays(void **state) {
    const st_isa isa = (st_isa)(intptr_t)*state;
    st_processor processor;
    st_cpu_kernels kernels;
    st_processor_detect(&processor);
    if ((processor.isas >> isa & 1) == 0) {
        print_message("skipped: this CPU, or this build, has no %s\n", st_isa_name(isa));
        skip();
    }
    st_cpu_kernels_fill(1U << isa, &kernels);
    assert_int_equal(kernels.isa, isa);
    st_random_seed(&rng, 100 + (uint64_t)isa);
    unsigned seen = 0; /* each method, with bands that threads share and that they do not */
    for (int round = 0; round < ROUNDS / ST_SLOWER || seen != 0x3f; round++) {
        assert_true(round < 10 * ROUNDS);
        const st_band_shape band = check_random_array(&kernels, 0);
        seen |= 1U << (2 * band.method + (band.band.threads > 1));
    }
    for (int round = 0; round < TALL_ROUNDS / ST_SLOWER; round++) check_random_array(&kernels, 1);
}

/* ---- The public functions ---- */

enum { LONG = 9001, WIDE = 20 };
static float table[LONG][WIDE];

/* A block of NaN must lose to a later block of -inf, although a float maximum gives -inf for both. */
static void test_listed_columns_with_nan_last(void **state) {
    (void)state;
    for (int i = 0; i < LONG * WIDE; i++) table[i / WIDE][i % WIDE] = i / WIDE < 5000 + i % WIDE ? __builtin_nanf("") : -__builtin_inff();
    table[LONG - 1][7] = 1;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, WIDE, LONG, 2);
    request.row_stride = 1;
    request.col_stride = WIDE;
    request.nan_rule = ST_NAN_LAST;
    request.outputs = ST_OUT_INDICES;
    const int64_t list[] = {19, 7, 8}, expected[] = {5019, 5020, LONG - 1, 5007, 5008, 5009};
    const st_rank_buffers buffers = {sizeof buffers, table, .row_list = list, .row_list_count = 3, .indices = row_indices};
    st_trace trace = {.struct_size = sizeof trace};
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(st_rank(NULL, &request, &buffers), ST_OK);
    st_trace_end();
    assert_non_null(strstr(trace.kernel, "/blocks"));
    assert_memory_equal(row_indices, expected, sizeof expected);
}

/* Interleaved channels whose last frame is incomplete, and separate rows of which the last is short. */
static void test_memory_may_end_with_the_lengths(void **state) {
    (void)state;
    for (int i = 0; i < 4; i++) {
        const int64_t cols = i % 2 ? 65536 : 64, is_interleaved = i / 2, own[] = {cols, is_interleaved ? cols - 1 : 10};
        st_rank_request request;
        st_rank_request_init(&request, ST_TOPK, 2, cols, 2);
        request.row_stride = is_interleaved ? 1 : 2 * cols;
        request.col_stride = 2;
        request.outputs = ST_OUT_INDICES;
        const size_t count = (size_t)(is_interleaved ? 2 * cols - 1 : 2 * cols + 19);
        float *x = st_guarded_place(&input.pages, count * sizeof *x, 1);
        for (size_t j = 0; j < count; j++) x[j] = (float)j;
        const st_rank_buffers buffers = {sizeof buffers, x, .lengths = own, .indices = row_indices};
        const int64_t expected[] = {own[0] - 1, own[0] - 2, own[1] - 1, own[1] - 2};
        assert_int_equal(st_rank(NULL, &request, &buffers), ST_OK);
        assert_memory_equal(row_indices, expected, sizeof expected);
    }
}

/* The scan ends early only if both columns have an early NaN. */
static void test_the_first_nan_is_the_maximum(void **state) {
    enum { ROWS = 40001 };
    static float pairs[ROWS][2];
    const st_rank_arrays arrays = {sizeof arrays, 2, 0, (int64_t[]){ROWS, 2}, pairs, .values = row_values, .indices = row_indices};
    st_rank_request request;
    (void)state;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 1);
    pairs[300][0] = __builtin_nanf("");
    for (int first = ROWS - 1; first > 0; first /= 2) {
        pairs[first][1] = __builtin_nanf("");
        assert_int_equal(st_rank_axis(NULL, &request, &arrays), ST_OK);
        assert_int_equal(row_indices[0], 300);
        assert_int_equal(row_indices[1], first);
    }
}

/* Only the first half of the table exists, and a guard page follows it. */
static void test_the_scan_ends_at_an_early_nan(void **state) {
    enum { ROWS = 65536 };
    float *pairs = st_guarded_place(&input.pages, ROWS * sizeof *pairs, 1);
    const st_rank_arrays arrays = {sizeof arrays, 2, 0, (int64_t[]){ROWS, 2}, pairs, .values = row_values, .indices = row_indices};
    st_rank_request request;
    (void)state;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 1);
    pairs[10] = pairs[21] = __builtin_nanf("");
    assert_int_equal(st_rank_axis(NULL, &request, &arrays), ST_OK);
    assert_int_equal(row_indices[0], 5);
    assert_int_equal(row_indices[1], 10);
}

static void assert_refused(st_rank_arrays arrays, const char *words) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 2);
    assert_int_equal(st_rank_axis(NULL, &request, &arrays), ST_E_ARGUMENT);
    if (strstr(st_last_message(), words) == NULL) fail_msg("\"%s\" lacks \"%s\"", st_last_message(), words);
}

#define REFUSED(words, field, ...) (bad = good, bad.field = (__VA_ARGS__), assert_refused(bad, words))

static void test_c_order_and_bad_arguments(void **state) {
    (void)state;
    float x[3][2] = {{1, 6}, {5, 2}, {3, 4}}, top[4];
    int64_t at[4];
    const st_rank_arrays good = {sizeof good, 2, 0, (int64_t[]){3, 2}, x, .values = top, .indices = at};
    st_rank_arrays bad;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 2);
    assert_int_equal(st_rank_axis(NULL, &request, &good), ST_OK);
    assert_int_equal(st_rank_axis(NULL, NULL, &good), ST_E_ARGUMENT);
    assert_int_equal(st_rank_axis(NULL, &request, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_rank_axis(NULL, &request, &(st_rank_arrays){sizeof good, 2, 0, .shape = (int64_t[]){3, 0}}), ST_OK);
    request.k = 0;
    assert_int_equal(st_rank_axis(NULL, &request, &(st_rank_arrays){sizeof good, 2, 0, .shape = good.shape}), ST_OK);
    request.struct_size = 4;
    assert_int_equal(st_rank_axis(NULL, &request, NULL), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "struct_size"));
    REFUSED("struct_size", struct_size, 4);
    REFUSED("axes is 9", axes, 9);
    REFUSED("axis is -1", axis, -1);
    REFUSED("shape is NULL", shape, NULL);
    REFUSED("shape[1] is -2", shape, (int64_t[]){3, -2});
    REFUSED("k is 2", shape, (int64_t[]){1, 2});
    REFUSED("cols means shape[0]", shape, (int64_t[]){1, 2});
    REFUSED("cols means shape[0]", lengths, (int64_t[]){3, 4});
    REFUSED("input is NULL", input, NULL);
    REFUSED("indices is not aligned", indices, (char *)at + 4);
    REFUSED("input reach beyond", input_strides, (int64_t[]){INT64_MIN, 1});
    REFUSED("input reach beyond", input_strides, (int64_t[]){-(INT64_MAX / 16), 1});  /* below address 0 */
    REFUSED("input reach beyond", input_strides, (int64_t[]){INT64_MAX / 8 - 1, -3}); /* only the span overflows */
    REFUSED("values_strides[0] is 1", values_strides, (int64_t[]){1, 1});
    REFUSED("values overlaps input", values, x[1]);
    REFUSED("lengths[1] is 4", lengths, (int64_t[]){3, 4});
    assert_memory_equal(top, ((float[]){5, 6, 3, 4}), sizeof top);
    assert_memory_equal(at, ((int64_t[]){1, 0, 2, 2}), sizeof at);
}

static st_status rank_table(st_context *context, const st_host *unused) {
    (void)unused;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 0, 0, 3);
    request.outputs = ST_OUT_INDICES;
    const st_rank_arrays arrays = {sizeof arrays, 2, 0, (int64_t[]){LONG, WIDE}, table, .indices = row_indices};
    return st_rank_axis(context, &request, &arrays);
}

static void test_failing_allocations(void **state) {
    (void)state;
    st_random_fill(&rng, ST_F32, ST_DATA_NORMAL, table, (size_t)LONG * WIDE);
    st_sweep_allocations(&(st_allocation_sweep){.options = {.struct_size = sizeof(st_context_options), .threads = 3},
                                                .call = rank_table,
                                                .result = row_indices,
                                                .result_bytes = sizeof(int64_t[3][WIDE])});
}

static st_guarded *const all_pages[] = {&input.pages, &values.pages, &indices.pages, &workspace};

static int set_up(void **state) {
    (void)state;
    st_random_seed(&rng, 1);
    for (int i = 0; i < 4; i++)
        if (st_guarded_open(all_pages[i], (size_t)32 << 20) != 0) return -1;
    return st_host_resolve(NULL, &host) != ST_OK || st_pool_create(&host, THREADS, &pool) != ST_OK;
}

static int tear_down(void **state) {
    (void)state;
    st_pool_destroy(pool);
    for (int i = 0; i < 4; i++) st_guarded_close(all_pages[i]);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {{"portable", test_random_arrays, .initial_state = (void *)(intptr_t)ST_ISA_PORTABLE},
                                       {"simd128", test_random_arrays, .initial_state = (void *)(intptr_t)ST_ISA_SIMD128},
                                       {"avx2", test_random_arrays, .initial_state = (void *)(intptr_t)ST_ISA_AVX2},
                                       {"avx512", test_random_arrays, .initial_state = (void *)(intptr_t)ST_ISA_AVX512},
                                       cmocka_unit_test(test_listed_columns_with_nan_last),
                                       cmocka_unit_test(test_memory_may_end_with_the_lengths),
                                       cmocka_unit_test(test_the_first_nan_is_the_maximum),
                                       cmocka_unit_test(test_the_scan_ends_at_an_early_nan),
                                       cmocka_unit_test(test_c_order_and_bad_arguments),
                                       cmocka_unit_test(test_failing_allocations)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
