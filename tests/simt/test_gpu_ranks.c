/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_gpu_ranks.c - a discrete GPU's programs for medians and other ranks, on the emulator, which checks them for races and counts their
 * loads and stores. The counted cases are small, and so have relatively more overhead than large ones.
 *
 *     test_gpu_ranks ELEMENTS      runs only those cases, at this size, and prints the counts of each dispatch
 */
#define _GNU_SOURCE /* setenv */
#include <inttypes.h>
#include <math.h>

#include "counts.h"
#include "gpu/select/fit.h"
#include "gpu_ranks.h"
#include "kernel_names.h"
#include "ranking_there.h"

static void (*take_counts)(simt_counts *counts);
static simt_counts counts;
static int64_t elements = 1 << 17;
static int is_resized;

static int find_more(void **state) {
    find(&take_counts, "simt_take_counts");
    return set_up(state);
}

static int begin_wide_hip(void **state) { return begin_hip(state) || setenv("ST_SIMT_LANES", "64", 1); }

static int end_wide_hip(void **state) { return end_hip(state) || unsetenv("ST_SIMT_LANES"); }

static void check_with(void (*cases)(st_context *context, const char *device)) {
    st_context *context = open_usual();
    cases(context, device);
    st_context_destroy(context);
}

static void test_wide_selections(void **state) {
    (void)state;
    check_with(st_check_wide_selections);
}

static void test_shared_windows(void **state) {
    (void)state;
    check_with(st_check_shared_windows);
}

static void test_keys_of_two_words(void **state) {
    (void)state;
    check_with(st_check_keys_of_two_words);
}

static void test_many_bands(void **state) {
    (void)state;
    check_with(st_check_many_bands);
}

/* A lane's queue has a line of its sorting network for each power of two of its depth, and is padded to the next one. */
static void test_deep_lane_queues(void **state) {
    (void)state;
    st_context *context = open_usual();
    for (int32_t depth = 3; depth < 32; depth += 16) {
        const st_choice choice = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP, .wg = 64, .kl = depth};
        st_gpu_case gpu_case = {.data = ST_DATA_NORMAL, .limits = &st_cuda_gpu, .choice = &choice, .translated = 1, .has_idle_groups = 1};
        st_rank_request_init(&gpu_case.request, ST_TOPK, 3, 2003, 32 * depth - 1);
        const st_gpu_variant *ran = &st_gpu_case_check(context, device, &gpu_case)->steps[0].variant;
        assert_true(st_is_kernel(ran, "queue_heap") && ran->queue == (uint32_t)depth);
    }
    st_context_destroy(context);
}

static void put_reversal(st_gpu_text *text) {
    st_gpu_put(text, "struct Parameters { u32 addend; };\n"
                     "ST_DYNAMIC_SHARED(u32, words);\n"
                     "extern \"C\" __global__ void __launch_bounds__(WG) st_main(const u32 *, const Parameters given, const u32 *,\n"
                     "                                                           u32 *values, u32 *, u32 *, u32 *) {\n"
                     "    for (u32 i = threadIdx.x; i < SHARED_BYTES / 4; i += WG) words[i] = i + given.addend;\n"
                     "    __syncthreads();\n"
                     "    values[threadIdx.x] = words[SHARED_BYTES / 4 - 1 - threadIdx.x];\n"
                     "}\n");
}

/* CUDA refuses over 48 KiB unless the function was told before. HIP has 64 KiB, and no such call. */
static void test_dynamic_shared_memory(void **state) {
    (void)state;
    enum { THREADS = 64 };
    static const st_gpu_kernel kernel = {.name = "reversal", .handwritten = put_reversal};
    static st_gpu_program program = {.count = 1,
                                     .steps = {{.variant = {&kernel, THREADS, 0, {}}, .groups = {1, 1}, .values.bytes = 4 * THREADS}}};
    const struct {
        uint32_t addend;
    } parameters = {7};
    const uint32_t bytes = program.steps[0].variant.shared_bytes = strncmp(device, "hip", 3) == 0 ? 60 << 10 : 200 << 10;
    ST_GPU_SET_OWN(&program.steps[0], parameters);
    st_context *context = open_usual();
    st_gpu_opened opened;
    st_gpu_self *gpu = st_open_gpu(context, device, &opened);
    st_gpu_cargo cargo;
    uint32_t values[THREADS];
    assert_int_equal(st_gpu_cargo_take(gpu, (uint64_t[ST_GPU_BINDINGS]){[ST_GPU_VALUES] = sizeof values}, &cargo), ST_OK);
    if (st_gpu_submit_program(gpu, &program, &cargo.bindings, "a test", NULL) != ST_OK) fail_msg("%s", st_last_message());
    assert_int_equal(gpu->calls->download(gpu->device, cargo.bindings.span[ST_GPU_VALUES].buffer, 0, values, sizeof values), ST_OK);
    for (uint32_t i = 0; i < THREADS; i++) assert_int_equal(values[i], bytes / 4 - 1 - i + parameters.addend);
    st_gpu_cargo_give(gpu, &cargo);
    st_context_destroy(context);
}

/* Nine deciles of host data, and the maximum that shows a NaN, take the dispatches of one median, and have the CPU's bits. */
static void test_quantiles_share_a_run(void **state) {
    (void)state;
    enum { ROW_COUNT = 2, LENGTH = 40003, DECILES = 9 };
    static float rows[ROW_COUNT * LENGTH];
    double q[DECILES], on_cpu[ROW_COUNT * DECILES] = {0}, on_gpu[ROW_COUNT * DECILES] = {0};
    st_quantile_request request;
    st_random random;
    st_context *context = open_usual();
    st_random_seed(&random, 5);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, rows, sizeof rows / sizeof rows[0]);
    for (int i = 0; i < DECILES; i++) q[i] = (i + 1) / 10.0;
    st_quantile_request_init(&request, ROW_COUNT, LENGTH, DECILES);
    request.device = "cpu";
    assert_fine(st_quantiles(context, &request, rows, q, on_cpu));
    request.device = device;
    take_counts(&counts);
    assert_fine(st_quantiles(context, &request, rows, q, on_gpu));
    take_counts(&counts);
    assert_memory_equal(on_gpu, on_cpu, sizeof on_cpu);
    assert_int_equal(counts.launches, 11);
    st_context_destroy(context);
}

/* Returns the launches of evenly spaced quantiles of host data, after comparing their bits with the CPU's. */
static uint64_t launches_of_quantiles(st_context *context, st_quantile_request request, const void *rows) {
    enum { MAX_QUANTILES = 99, MAX_ROWS = 8 };
    static double q[MAX_QUANTILES], on_cpu[MAX_ROWS * MAX_QUANTILES], on_gpu[MAX_ROWS * MAX_QUANTILES];
    for (int64_t i = 0; i < request.count; i++) q[i] = (double)(i + 1) / (double)(request.count + 1);
    memset(on_cpu, 0, sizeof on_cpu);
    memset(on_gpu, 0, sizeof on_gpu);
    request.device = "cpu";
    assert_fine(st_quantiles(context, &request, rows, q, on_cpu));

    request.device = device;
    take_counts(&counts);
    assert_fine(st_quantiles(context, &request, rows, q, on_gpu));
    take_counts(&counts);
    assert_memory_equal(on_gpu, on_cpu, sizeof on_cpu);
    return counts.launches;
}

/* One run of a sort takes at most three launches for each digit, and as many as a median if it selects first. */
static void test_percentiles_take_one_run(void **state) {
    (void)state;
    enum { ELEMENTS = 1 << 16, PERCENTILES = 99, ONE_RUN = 3 * 4 + 11 };
    static const struct {
        int64_t rows, cols;
        st_dtype dtype;
        int is_transposed, omits_nan;
    } cases[] = {{8, 2048, ST_F32, 0, 0}, {2, 32768, ST_F32, 0, 0}, {2, 16384, ST_I32, 1, 0}, {3, 4096, ST_F32, 0, 1}};
    static float rows[ELEMENTS];
    st_random random;
    st_context *context = open_usual();
    st_random_seed(&random, 6);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_quantile_request request;
        st_quantile_request_init(&request, cases[i].rows, cases[i].cols, PERCENTILES);
        st_random_fill(&random, cases[i].dtype, ST_DATA_NORMAL, rows, ELEMENTS);
        request.dtype = cases[i].dtype;
        if (cases[i].is_transposed) {
            request.row_stride = 1;
            request.col_stride = request.rows;
        }
        if (cases[i].omits_nan) {
            request.nan = ST_QUANTILE_NAN_OMITTED;
            rows[5] = rows[77] = NAN;
        }
        assert_in_range(launches_of_quantiles(context, request, rows), 1, ONE_RUN);
    }
    st_context_destroy(context);
}

/* Refuses allocations of the size that `user` points to. */
static void *refuse_one_size(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    return new_size == *(const uint64_t *)user ? NULL : count_allocation(NULL, pointer, old_size, new_size);
}

static void test_quantiles_take_narrow_windows_if_their_span_does_not_fit(void **state) {
    (void)state;
    enum { LENGTH = 2001, QUANTILES = 9, FIRST_RANK = 200 };
    static int32_t row[LENGTH];
    uint64_t refused_bytes = UINT64_MAX;
    const st_host host = {.struct_size = sizeof host, .user = &refused_bytes, .reallocate = refuse_one_size};
    const st_context_options options = {.struct_size = sizeof options,
                                        .host = &host,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .cuda_library = ST_SIMT_LIBRARY,
                                        .nvrtc_library = ST_SIMT_LIBRARY};
    st_context *context;
    st_quantile_request request;
    assert_fine(st_context_create(&options, &context));
    for (int i = 0; i < LENGTH; i++) row[i] = i * 7919 % 10007;
    st_quantile_request_init(&request, 1, LENGTH, QUANTILES);
    request.dtype = ST_I32;
    request.method = ST_QUANTILE_NEAREST;
    assert_int_equal(launches_of_quantiles(context, request, row), 1);

    refused_bytes = (LENGTH - 2 * FIRST_RANK) * sizeof row[0];
    assert_int_equal(launches_of_quantiles(context, request, row), QUANTILES);
    st_context_destroy(context);
}

/* Runs a prepared plan to its end, and sets `counts`. */
static void count_run(const st_gpu_prepared *prepared, const st_memory_buffers *buffers, st_memory *scratch) {
    take_counts(&counts);
    assert_fine(st_gpu_run_prepared(prepared, buffers, &(st_memory_place){scratch, 0}, NULL));
    void *primary;
    assert_int_equal(cuda.context_retain(&primary, 0) || cuda.context_push(primary), 0);
    assert_int_equal(cuda.stream_finish(NULL), 0);
    assert_int_equal(cuda.context_pop(&primary) || cuda.context_release(0), 0);
    take_counts(&counts);
}

/* The same on device memory, with one more dispatch for every eight quantiles. Each quantile's results are contiguous here. */
static void test_prepared_quantiles(void **state) {
    (void)state;
    enum { ROW_COUNT = 2, LENGTH = 40003, DECILES = 9 };
    static float rows[ROW_COUNT * LENGTH];
    float on_cpu[ROW_COUNT * DECILES], on_gpu[ROW_COUNT * DECILES];
    double q[DECILES];
    st_quantile_request request;
    st_random random;
    st_context *context = open_usual();
    st_random_seed(&random, 6);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, rows, sizeof rows / sizeof rows[0]);
    for (int i = 0; i < DECILES; i++) q[i] = (DECILES - i) / 10.0;
    st_quantile_request_init(&request, ROW_COUNT, LENGTH, DECILES);
    request.value_row_stride = 1;
    request.value_stride = ROW_COUNT;
    assert_fine(st_quantiles(context, &request, rows, q, on_cpu));

    st_gpu_prepared *prepared;
    uint64_t scratch_bytes;
    refused(st_gpu_prepare_quantiles(context, &request, q, &prepared, &scratch_bytes), ST_E_ARGUMENT, "device is NULL");
    request.device = device;
    request.nan = ST_QUANTILE_NAN_REFUSED;
    refused(st_gpu_prepare_quantiles(context, &request, q, &prepared, &scratch_bytes), ST_E_UNSUPPORTED, "asynchronous");
    request.nan = ST_QUANTILE_NAN_PROPAGATES;
    assert_fine(st_gpu_prepare_quantiles(context, &request, q, &prepared, &scratch_bytes));

    st_memory *data, *values, *scratch;
    assert_fine(st_memory_create(context, device, sizeof rows, &data));
    assert_fine(st_memory_create(context, device, sizeof on_gpu, &values));
    assert_fine(st_memory_create(context, device, scratch_bytes, &scratch));
    assert_fine(st_memory_upload(data, 0, rows, sizeof rows));
    assert_true(st_gpu_address(data) != 0);
    st_memory_buffers buffers = {.struct_size = sizeof buffers, .input = {data, 0}, .values = {values, 4}};
    refused(st_gpu_run_prepared(prepared, &buffers, &(st_memory_place){scratch, 0}, NULL), ST_E_ARGUMENT, "outside its memory");
    buffers.values.offset = 0;
    count_run(prepared, &buffers, scratch);
    assert_int_equal(counts.launches, 11 + 2);
    assert_fine(st_memory_download(values, 0, on_gpu, sizeof on_gpu));
    assert_memory_equal(on_gpu, on_cpu, sizeof on_cpu);
    st_gpu_prepared_destroy(prepared);
    st_memory_destroy(data);
    st_memory_destroy(values);
    st_memory_destroy(scratch);
    st_context_destroy(context);
}

/* With either NaN rule, and with or without NaNs, a median reads its row once, besides a sample and the candidates. */
static void test_a_prepared_median_counts_nans_while_it_selects(void **state) {
    (void)state;
    enum { LENGTH = 1 << 15 };
    static float row[LENGTH];
    const double median = 0.5;
    st_context *context = open_usual();
    st_random random;
    st_random_seed(&random, 7);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, row, LENGTH);
    for (int turn = 0; turn < 4; turn++) {
        for (int i = 0; i < LENGTH && turn == 2; i += 3) row[i] = NAN;
        float on_cpu, on_gpu;
        st_quantile_request request;
        st_quantile_request_init(&request, 1, LENGTH, 1);
        request.nan = turn % 2 ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES;
        assert_fine(st_quantiles(context, &request, row, &median, &on_cpu));
        request.device = device;
        st_gpu_prepared *prepared;
        st_memory *data, *value, *scratch;
        uint64_t scratch_bytes, loaded = 0;
        assert_fine(st_gpu_prepare_quantiles(context, &request, &median, &prepared, &scratch_bytes));
        assert_fine(st_memory_create(context, device, sizeof row, &data));
        assert_fine(st_memory_create(context, device, sizeof on_gpu, &value));
        assert_fine(st_memory_create(context, device, scratch_bytes, &scratch));
        assert_fine(st_memory_upload(data, 0, row, sizeof row));
        assert_true(st_gpu_address(data) != 0);
        count_run(prepared, &(st_memory_buffers){.struct_size = sizeof(st_memory_buffers), .input = {data, 0}, .values = {value, 0}},
                  scratch);
        for (uint64_t i = 0; i < counts.launches; i++) loaded += counts.of[i].loaded;
        assert_in_range(counts.launches, 2, 3);
        assert_in_range(loaded, sizeof row, 2 * sizeof row - 1);
        assert_fine(st_memory_download(value, 0, &on_gpu, sizeof on_gpu));
        assert_memory_equal(&on_gpu, &on_cpu, sizeof on_cpu);
        st_gpu_prepared_destroy(prepared);
        st_memory_destroy(data);
        st_memory_destroy(value);
        st_memory_destroy(scratch);
    }
    st_context_destroy(context);
}

static void test_wide_sorts(void **state) {
    (void)state;
    check_with(st_check_wide_sorts);
}

static void test_short_rows(void **state) {
    (void)state;
    check_with(st_check_short_rows);
}

static void test_bisected_rows(void **state) {
    (void)state;
    check_with(st_check_bisected_rows);
}

/* Runs a case with the default plan of a CUDA GPU. Returns the bytes that it loads and stores, as a multiple of the input's. */
static double traffic_of(st_context *context, const char *name, st_gpu_case gpu_case) {
    const st_rank_request *request = &gpu_case.request;
    gpu_case.limits = &st_cuda_gpu;
    take_counts(&counts);
    const st_gpu_program *program = st_gpu_case_check(context, device, &gpu_case);
    take_counts(&counts);
    assert_int_equal(counts.launches, program->count);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < program->count; i++) {
        assert_int_equal(counts.of[i].blocks, program->steps[i].groups[0] * program->steps[i].groups[1]);
        bytes += counts.of[i].loaded + counts.of[i].stored;
        if (is_resized)
            print_message("    %-14s %8" PRIu64 " workgroups load %11" PRIu64 " bytes and store %11" PRIu64 "\n",
                          program->steps[i].variant.kernel->name, counts.of[i].blocks, counts.of[i].loaded, counts.of[i].stored);
    }
    const double traffic = (double)bytes / (double)(request->rows * request->cols * st_dtype_size(request->dtype));
    print_message("%s of %lld x %lld, %s: %u dispatches, %llu workgroups in the first, %.2f times the input's bytes\n", name,
                  (long long)request->rows, (long long)request->cols, st_data_name(gpu_case.data), program->count,
                  (unsigned long long)counts.of[0].blocks, traffic);
    assert_true(traffic >= 1);
    return traffic;
}

/* If keys differ in their last digit at most, all of them survive every pass. */
static void test_traffic_of_a_median(void **state) {
    (void)state;
    static const st_data worst[] = {ST_DATA_EQUAL, ST_DATA_NARROW, ST_DATA_TWO};
    st_context *context = open_usual();
    st_gpu_case median = st_gpu_case_of(1, elements, elements / 2 - 1, elements / 2 + 1);
    assert_true(traffic_of(context, "median", median) <= 3);
    for (size_t i = 0; i < sizeof worst / sizeof worst[0]; i++) {
        median.data = worst[i];
        assert_true(traffic_of(context, "median", median) <= 5);
    }
    st_context_destroy(context);
}

static void test_traffic_of_deciles(void **state) {
    (void)state;
    st_context *context = open_usual();
    st_gpu_windows windows = {.count = 9};
    for (uint32_t i = 0; i < windows.count; i++) windows.first_ranks[i] = (elements - 1) * (i + 1) / 10;
    st_gpu_case deciles = st_gpu_case_of(1, elements, 0, 2);
    deciles.windows = &windows;
    assert_true(traffic_of(context, "nine deciles", deciles) <= 10);
    deciles.data = ST_DATA_NARROW;
    assert_true(traffic_of(context, "nine deciles", deciles) <= 14);
    st_context_destroy(context);
}

/* With values and 64-bit indices. */
static void test_traffic_of_a_sort(void **state) {
    (void)state;
    st_context *context = open_usual();
    assert_true(traffic_of(context, "sort", st_gpu_case_of(1, elements, 0, elements)) <= 24);
    st_context_destroy(context);
}

static void test_traffic_of_a_stack(void **state) {
    (void)state;
    static const int64_t frame_counts[] = {3, 9, 32};
    st_context *context = open_usual();
    for (size_t i = 0; i < sizeof frame_counts / sizeof frame_counts[0]; i++) {
        const int64_t frames = frame_counts[i], pixels = elements / frames;
        st_gpu_case median = st_gpu_stack_of(frames, pixels, frames / 2, frames / 2 + 1);
        median.request.outputs = ST_OUT_VALUES;
        traffic_of(context, "median along axis 0", median);
        assert_int_equal(counts.launches, 1);
        assert_int_equal(counts.of[0].loaded, frames * pixels * 4);
        assert_int_equal(counts.of[0].stored, pixels * 4);
    }
    st_context_destroy(context);
}

int main(int argc, char **argv) {
    is_resized = argc > 1;
    if (is_resized) {
        elements = strtoll(argv[1], NULL, 10);
        cmocka_set_test_filter("test_traffic_*");
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_wide_selections),
                                       cmocka_unit_test_setup_teardown(test_wide_selections, begin_wide_hip, end_wide_hip),
                                       cmocka_unit_test(test_shared_windows),
                                       cmocka_unit_test_setup_teardown(test_shared_windows, begin_wide_hip, end_wide_hip),
                                       cmocka_unit_test(test_keys_of_two_words),
                                       cmocka_unit_test(test_many_bands),
                                       cmocka_unit_test(test_deep_lane_queues),
                                       cmocka_unit_test(test_dynamic_shared_memory),
                                       cmocka_unit_test_setup_teardown(test_dynamic_shared_memory, begin_wide_hip, end_wide_hip),
                                       cmocka_unit_test(test_quantiles_share_a_run),
                                       cmocka_unit_test(test_prepared_quantiles),
                                       cmocka_unit_test(test_a_prepared_median_counts_nans_while_it_selects),
                                       cmocka_unit_test(test_wide_sorts),
                                       cmocka_unit_test_setup_teardown(test_wide_sorts, begin_wide_hip, end_wide_hip),
                                       cmocka_unit_test(test_short_rows),
                                       cmocka_unit_test_setup_teardown(test_short_rows, begin_wide_hip, end_wide_hip),
                                       cmocka_unit_test(test_bisected_rows),
                                       cmocka_unit_test_setup_teardown(test_bisected_rows, begin_wide_hip, end_wide_hip),
                                       cmocka_unit_test(test_traffic_of_a_median),
                                       cmocka_unit_test(test_traffic_of_deciles),
                                       cmocka_unit_test(test_traffic_of_a_sort),
                                       cmocka_unit_test(test_traffic_of_a_stack),
                                       cmocka_unit_test(test_percentiles_take_one_run),
                                       cmocka_unit_test(test_quantiles_take_narrow_windows_if_their_span_does_not_fit)};
    return cmocka_run_group_tests(tests, find_more, NULL);
}
