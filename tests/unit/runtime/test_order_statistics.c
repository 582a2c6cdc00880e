/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_order_statistics.c - order_statistics.h as a caller sees it: layouts, what is refused, long rows, failing memory. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "failing_host.h"
#include "rank/reference.h"
#include "spiraltorch/spiraltorch.h"

static st_context *open_context(const st_host *host, int32_t threads) {
    st_context *context = NULL;
    const st_context_options options = {.struct_size = sizeof options, .threads = threads, .host = host};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static void test_rows_with_ranks_of_their_own(void **state) {
    (void)state;
    const float input[2][4] = {{4, 1, 3, 2}, {0, 8, NAN, 6}};
    const int64_t shared[] = {0, 2, 2}, own[] = {1, 3, -7, 0, 2};
    float values[6];
    st_order_statistics_request request;
    st_context *context = open_context(NULL, 2);
    st_order_statistics_request_init(&request, 2, 4, 3);
    assert_int_equal(st_order_statistics(context, &request, input, shared, values), ST_OK);
    assert_memory_equal(values, ((float[]){1, 3, 3, 0, 8, 8}), sizeof values);
    request.count = 2;
    request.ranks_stride = 3;
    assert_int_equal(st_order_statistics(context, &request, input, own, values), ST_OK);
    assert_memory_equal(values, ((float[]){2, 4, 0, 8}), 4 * sizeof *values);
    request.nan_rule = ST_NAN_ERROR;
    assert_int_equal(st_order_statistics(context, &request, input, own, values), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "row 1, column 2"));
    st_context_destroy(context);
}

/* Of equal values the one with the lowest index comes first, and is given bit for bit. */
static void test_zeros_and_nans_keep_their_bits(void **state) {
    (void)state;
    const uint64_t minus_zero = (uint64_t)1 << 63, nan = (uint64_t)0x7ff8 << 48;
    const uint64_t input[] = {nan + 5, minus_zero, 0, minus_zero | nan, 0, minus_zero};
    const int64_t ranks[] = {0, 1, 2, 3, 4, 5};
    const uint64_t right[] = {minus_zero, 0, 0, minus_zero, nan + 5, minus_zero | nan};
    uint64_t values[6];
    st_order_statistics_request request;
    st_context *context = open_context(NULL, 1);
    st_order_statistics_request_init(&request, 1, 6, 6);
    request.dtype = ST_F64;
    assert_int_equal(st_order_statistics(context, &request, input, ranks, values), ST_OK);
    assert_memory_equal(values, right, sizeof right);
    st_context_destroy(context);
}

/* One, two and many places, near each other or not, in rows of all lengths: by whatever way is soonest. */
static void test_all_ways_agree(void **state) {
    (void)state;
    static const int64_t lengths[] = {1, 7, 128, 129, 512, 700, 1 << 14, 1 << 17, 300001};
    st_context *context = open_context(NULL, 2);
    int32_t *input = malloc(2 * 300001 * sizeof *input);
    assert_non_null(input);
    for (size_t i = 0; i < sizeof lengths / sizeof lengths[0]; i++) {
        const int64_t n = lengths[i];
        /* The numbers from -n on, each once, in a jumbled order: a rank is its value. 7919 is prime and divides no length. */
        for (int64_t j = 0; j < n; j++) input[j] = (int32_t)(j * 7919 % n - n);
        for (int64_t j = 0; j < n; j++) input[n + j] = (int32_t)(-1 - j);
        const int64_t ranks[] = {0, n / 3, n / 3, n / 2, n / 2 + (n > 1), n - 1};
        for (int first = 0; first < 6; first++)
            for (int count = 1; first + count <= 6; count++) {
                int32_t values[12];
                st_order_statistics_request request;
                st_order_statistics_request_init(&request, 2, n, count);
                request.dtype = ST_I32;
                request.threads = first % 2 == 0 ? 0 : INT32_MAX; /* both mean as many as the context has */
                if (n == 1 && first + count > 4) continue;
                assert_int_equal(st_order_statistics(context, &request, input, ranks + first, values), ST_OK);
                for (int j = 0; j < 2 * count; j++) assert_int_equal(values[j], ranks[first + j % count] - n);
            }
    }
    free(input);
    st_context_destroy(context);
}

/* ---- a device without a kernel for it ------------------------------------------------------------------------------------ */

/* Sorts whole rows; counts its runs. */
struct sorter {
    st_host host;
    int runs;
};

static st_status sorter_device(void *self, st_device_info *info) {
    (void)self;
    *info = (st_device_info){.struct_size = sizeof *info, .id = "sorter:0", .available = 1, .caps = st_caps_wgpu(8, 1, 4)};
    return ST_OK;
}

static int32_t sorter_legal(void *self, int32_t kind, int32_t mk, int32_t mkd) {
    return (void)self, kind == ST_WINDOW && mk == 0 && mkd == 0;
}

static void sorter_describe(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps,
                            char name[64]) {
    (void)self, (void)request, (void)choice, (void)caps;
    memcpy(name, "sorter", sizeof "sorter");
}

static double sorter_estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    return (void)self, (void)request, (void)choice, (void)caps, 1;
}

static int32_t sorter_candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices,
                                 int32_t capacity) {
    (void)self, (void)request, (void)caps;
    if (capacity > 0) choices[0] = (st_choice){.wg = 1};
    return 1;
}

static uint64_t sorter_kernel_hash(void *self) { return (void)self, 1; }

static void sorter_normalise(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self, (void)request, (void)caps, (void)choice;
}

static uint64_t sorter_workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    return (void)self, (void)plan, (void)services, 0;
}

static st_status sorter_run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    struct sorter *sorter = self;
    (void)services;
    sorter->runs++;
    return st_reference_rank(&sorter->host, &plan->request, buffers);
}

/* Ranks that lie near each other, in one row or in all, are one window. */
static void test_other_devices_rank_windows(void **state) {
    (void)state;
    struct sorter sorter = {.runs = 0};
    const st_backend backend = {.struct_size = sizeof backend,
                                .name = "sorter",
                                .self = &sorter,
                                .device = sorter_device,
                                .legal = sorter_legal,
                                .describe = sorter_describe,
                                .estimate = sorter_estimate,
                                .candidates = sorter_candidates,
                                .kernel_hash = sorter_kernel_hash,
                                .normalise = sorter_normalise,
                                .workspace = sorter_workspace,
                                .run = sorter_run};
    int16_t input[2][500], values[2][4];
    const int64_t ranks[2][4] = {{10, 11, 300, 499}, {14, 14, 299, 480}};
    st_order_statistics_request request;
    st_context *context = open_context(NULL, 1);
    assert_int_equal(st_host_resolve(NULL, &sorter.host), ST_OK);
    assert_int_equal(st_register_backend(context, &backend), ST_OK);
    for (int i = 0; i < 500; i++) input[0][i] = input[1][499 - i] = (int16_t)(i * 37 % 500);
    st_order_statistics_request_init(&request, 2, 500, 4);
    request.dtype = ST_I16;
    request.ranks_stride = 4;
    request.device = "sorter:0";
    assert_int_equal(st_order_statistics(context, &request, input, ranks[0], values), ST_OK);
    for (int i = 0; i < 8; i++) assert_int_equal(values[i / 4][i % 4], ranks[i / 4][i % 4]);
    assert_int_equal(sorter.runs, 3);
    st_context_destroy(context);
}

/* ---- what is wrong ------------------------------------------------------------------------------------------------------- */

static void test_refused(void **state) {
    (void)state;
    float input[8] = {0}, values[8] = {-7};
    int64_t ranks[] = {0, 1};
    st_order_statistics_request right, request;
    st_context *context = open_context(NULL, 1);
    st_order_statistics_request_init(&right, 2, 4, 2);
    assert_int_equal(right.row_stride, 4);
#define REFUSED(change, status, word)                                                                                                      \
    do {                                                                                                                                   \
        request = right;                                                                                                                   \
        change;                                                                                                                            \
        assert_int_equal(st_order_statistics(context, &request, input, ranks, values), status);                                            \
        assert_non_null(strstr(st_last_message(), word));                                                                                  \
        assert_true(values[0] == -7);                                                                                                      \
    } while (0)
    REFUSED(request.struct_size = 1, ST_E_ARGUMENT, "struct_size");
    REFUSED(request.dtype = 0, ST_E_ARGUMENT, "dtype");
    REFUSED(request.nan_rule = 4, ST_E_ARGUMENT, "nan_rule");
    REFUSED(request.nan_rule = -1, ST_E_ARGUMENT, "nan_rule");
    REFUSED(request.threads = -1, ST_E_ARGUMENT, "threads");
    REFUSED(request.rows = -1, ST_E_ARGUMENT, "rows");
    REFUSED(request.cols = 1, ST_E_ARGUMENT, "ranks[1] is 1 but cols is 1");
    REFUSED(request.cols = 0, ST_E_ARGUMENT, "ranks[0]");
    REFUSED(request.count = -1, ST_E_ARGUMENT, "count");
    REFUSED(request.ranks_stride = 1, ST_E_ARGUMENT, "ranks_stride");
    REFUSED(request.row_stride = INT64_MAX, ST_E_ARGUMENT, "row_stride");
    REFUSED(request.device = "wgpu:99", ST_E_DEVICE, "wgpu:99");
    ranks[0] = 2;
    REFUSED((void)0, ST_E_ARGUMENT, "ascending");
    ranks[0] = -1;
    REFUSED((void)0, ST_E_ARGUMENT, "ranks[0] is -1");
#undef REFUSED
    assert_int_equal(st_order_statistics(context, NULL, input, ranks, values), ST_E_ARGUMENT);
    assert_int_equal(st_order_statistics(context, &right, input, ranks, input + 2), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "values overlaps input"));
    assert_int_equal(st_order_statistics(context, &right, NULL, ranks, values), ST_E_ARGUMENT);
    assert_int_equal(st_order_statistics(context, &right, input, NULL, values), ST_E_ARGUMENT);
    assert_int_equal(st_order_statistics(context, &right, input, ranks, NULL), ST_E_ARGUMENT);
    right.rows = 0;
    assert_int_equal(st_order_statistics(context, &right, NULL, NULL, NULL), ST_OK);
    right.rows = 2;
    right.count = 0;
    assert_int_equal(st_order_statistics(context, &right, NULL, NULL, NULL), ST_OK);
    st_context_destroy(context);
}

/* Rows with ranks of their own are no calls of their own: a thousand rows allocate as often as two. */
static void test_rows_share_a_call(void **state) {
    (void)state;
    static float input[1000 * 60], values[2000];
    static int64_t ranks[2000];
    int64_t events[2];
    for (int i = 0; i < 1000 * 60; i++) input[i] = (float)(i * 7919 % 60);
    for (int i = 0; i < 2000; i++) ranks[i] = i / 2 % 20 + 40 * (i % 2);
    for (int many = 0; many < 2; many++) {
        st_failing_host failing;
        st_order_statistics_request request;
        st_failing_host_open(&failing, 0);
        st_context *context = open_context(&failing.host, 1);
        const int64_t before = failing.events;
        st_order_statistics_request_init(&request, many ? 1000 : 2, 60, 2);
        request.ranks_stride = 2;
        assert_int_equal(st_order_statistics(context, &request, input, ranks, values), ST_OK);
        events[many] = failing.events - before;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
    assert_int_equal(events[0], events[1]);
    for (int i = 0; i < 2000; i++) assert_true(values[i] == (float)ranks[i]);
}

static void test_failing_memory(void **state) {
    (void)state;
    static float input[1 << 14];
    const int64_t both[2][3] = {{5, 100, 16000}, {8000, 8000, 8001}}; /* by keys, and as a window */
    float values[3];
    for (int way = 0; way < 2; way++)
        for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
            st_failing_host failing;
            st_order_statistics_request request;
            st_failing_host_open(&failing, 0);
            st_context *context = open_context(&failing.host, 1);
            failing.fail_at = failing.events + fail_at;
            st_order_statistics_request_init(&request, 1, 1 << 14, 3);
            const st_status status = st_order_statistics(context, &request, input, both[way], values);
            failures = failing.failures;
            assert_int_equal(status, failures > 0 ? ST_E_MEMORY : ST_OK);
            st_context_destroy(context);
            assert_true(st_failing_host_close(&failing));
        }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rows_with_ranks_of_their_own),
                                       cmocka_unit_test(test_zeros_and_nans_keep_their_bits),
                                       cmocka_unit_test(test_all_ways_agree),
                                       cmocka_unit_test(test_other_devices_rank_windows),
                                       cmocka_unit_test(test_refused),
                                       cmocka_unit_test(test_rows_share_a_call),
                                       cmocka_unit_test(test_failing_memory)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
