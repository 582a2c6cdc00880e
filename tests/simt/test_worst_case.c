/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_worst_case.c - the CUDA and HIP backends on a GPU whose driver does no more than its documents promise: host memory is the caller's
 * again when a call returns, what a run uses stays until it has ended, and other libraries in the process notice nothing.
 */
#define _GNU_SOURCE /* setenv, mmap */
#include <sys/mman.h>

#include "ranking_there.h"

static unsigned long (*waits)(void);
static int (*make_context)(void **context, unsigned flags, int ordinal), (*free_context)(void *context);
static int (*make_pooled)(uint64_t *address, size_t bytes, void *stream);
static int (*choose_device)(int ordinal), (*peek_error)(void), (*last_error)(void);

static int find_more(void **state) {
    find(&waits, "simt_waits");
    find(&make_context, "cuCtxCreate_v2");
    find(&free_context, "cuCtxDestroy_v2");
    find(&make_pooled, "cuMemAllocAsync");
    find(&choose_device, "hipSetDevice");
    find(&peek_error, "hipPeekAtLastError");
    find(&last_error, "hipGetLastError");
    return set_up(state);
}

/* ---- host memory ---------------------------------------------------------------------------------------------------- */

static void test_uploaded_memory_may_change(void **state) {
    (void)state;
    static const size_t sizes[] = {3, 4096, 1 << 18, (1 << 18) + 4, 1000001};
    st_context *context = open_usual();
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        unsigned char *const bytes = malloc(sizes[i]);
        st_memory *memory;
        memset(bytes, 7, sizes[i]);
        assert_fine(st_memory_create(context, device, sizes[i], &memory));
        assert_fine(st_memory_upload(memory, 0, bytes, sizes[i]));
        memset(bytes, 9, sizes[i]);
        assert_fine(st_memory_download(memory, 0, bytes, sizes[i]));
        for (size_t at = 0; at < sizes[i]; at++) assert_int_equal(bytes[at], 7);
        st_memory_destroy(memory);
        free(bytes);
    }
    st_context_destroy(context);
    assert_int_equal(unfreed, 0);
}

/* More uploads than blocks may be under way: some are waited for. */
static void test_many_uploads(void **state) {
    (void)state;
    enum { PIECE = 1 << 18, PIECES = 100 };
    st_context *context = open_usual();
    st_memory *memory;
    unsigned char *const piece = malloc(PIECE);
    assert_fine(st_memory_create(context, device, (uint64_t)PIECE * PIECES, &memory));
    for (int i = 0; i < PIECES; i++) {
        memset(piece, i, PIECE);
        assert_fine(st_memory_upload(memory, (uint64_t)i * PIECE, piece, PIECE));
    }
    for (int i = 0; i < PIECES; i++) {
        assert_fine(st_memory_download(memory, (uint64_t)i * PIECE, piece, PIECE));
        assert_int_equal(piece[0], i);
        assert_int_equal(piece[PIECE - 1], i);
    }
    st_memory_destroy(memory);
    st_context_destroy(context);
    free(piece);
}

enum { LARGE = 150000 };

/* Rows that lie packed, of less and of more than an upload's block: a selection waits for its answer alone. */
static void test_a_selection_waits_once(void **state) {
    (void)state;
    static const int64_t lengths[] = {1000, LARGE};
    static float row[LARGE];
    st_context *context = open_usual();
    for (int i = 0; i < LARGE; i++) row[i] = (float)((int64_t)i * 7919 % 1000003);
    for (int i = 0; i < 2; i++) {
        st_rank_request request;
        st_plan plan;
        int64_t found, wanted;
        float value;
        st_rank_request_init(&request, ST_TOPK, 1, lengths[i], 1);
        const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = row, .indices = &found};
        request.outputs = ST_OUT_INDICES;
        assert_fine(st_topk(context, ST_F32, row, 1, lengths[i], 1, &value, &wanted));
        assert_fine(st_plan_request(context, &request, device, NULL, &plan));
        assert_fine(st_execute_rank(context, &plan, &buffers));
        const unsigned long before = waits();
        assert_fine(st_execute_rank(context, &plan, &buffers));
        assert_int_equal(waits() - before, 1);
        assert_int_equal(found, wanted);
    }
    st_context_destroy(context);
}

/* The input is gone when the call has failed: a copy that still read it would end this program. */
static void test_a_failed_selection_reads_no_more(void **state) {
    (void)state;
    enum { BYTES = LARGE * sizeof(float) };
    float *const row = mmap(NULL, BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(row != MAP_FAILED);
    st_context *context = open_usual();
    st_rank_request request;
    st_plan plan;
    int64_t index;
    float value;
    st_rank_request_init(&request, ST_TOPK, 1, LARGE, 1);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = row, .indices = &index, .values = &value};
    assert_fine(st_plan_request(context, &request, device, NULL, &plan));
    fail_call("cuLaunchKernel=701");
    refused(st_execute_rank(context, &plan, &buffers), ST_E_UNSUPPORTED, "too many resources");
    munmap(row, BYTES);
    fail_call("");
    st_context_destroy(context);
}

/* ---- what runs on a program's own streams use ------------------------------------------------------------------------ */

struct run {
    st_context *context;
    st_memory *input, *values, *indices, *scratch;
    st_gpu_prepared *prepared;
    void *cuda_context, *stream;
    uint64_t results; /* where the indices are */
};

static struct run open_run(void) {
    struct run run = {.context = open_usual()};
    const st_rank_request request = request_of();
    st_plan plan;
    uint64_t bytes;
    assert_fine(st_plan_request(run.context, &request, device, NULL, &plan));
    assert_fine(st_gpu_prepare(run.context, &plan, &run.prepared, &bytes));
    assert_fine(st_memory_create(run.context, device, sizeof input, &run.input));
    assert_fine(st_memory_create(run.context, device, sizeof want_values, &run.values));
    assert_fine(st_memory_create(run.context, device, sizeof want, &run.indices));
    assert_fine(st_memory_create(run.context, device, bytes, &run.scratch));
    assert_fine(st_memory_upload(run.input, 0, input, sizeof input));
    run.results = st_gpu_address(run.indices);
    assert_int_equal(cuda.context_retain(&run.cuda_context, 0), 0);
    assert_int_equal(cuda.context_push(run.cuda_context), 0);
    assert_int_equal(cuda.stream_make(&run.stream, ST_CUDA_STREAM_NON_BLOCKING), 0);
    return run;
}

static void launch(const struct run *run) {
    const st_memory_buffers buffers = {
        .struct_size = sizeof buffers, .input = {run->input, 0}, .values = {run->values, 0}, .indices = {run->indices, 0}};
    const st_memory_place scratch = {run->scratch, 0};
    assert_fine(st_gpu_run_prepared(run->prepared, &buffers, &scratch, run->stream));
}

static void check(const struct run *run) {
    int64_t indices[ROWS * K];
    assert_int_equal(cuda.copy_down(indices, run->results, sizeof indices, run->stream), 0);
    assert_int_equal(cuda.stream_finish(run->stream), 0);
    assert_memory_equal(indices, want, sizeof want);
}

static void drop_what_it_uses(const struct run *run) {
    st_memory_destroy(run->scratch);
    st_memory_destroy(run->values);
    st_memory_destroy(run->input);
    st_gpu_prepared_destroy(run->prepared);
}

static void close_stream(const struct run *run) {
    void *popped;
    assert_int_equal(cuda.stream_free(run->stream), 0);
    assert_int_equal(cuda.context_pop(&popped), 0);
    assert_int_equal(cuda.context_release(0), 0);
    assert_int_equal(unfreed, 0);
}

/* HIP faults if it is asked about an event whose stream is gone. The first call of each kind is set to fail, and must be the test's own. */
static void test_a_run_on_hip_leaves_no_event(void **state) {
    (void)state;
    struct run run = open_run();
    void *event;
    fail_call("cuEventCreate");
    launch(&run);
    assert_int_not_equal(cuda.event_make(&event, 0), 0);
    assert_int_equal(cuda.event_make(&event, 0), 0);
    fail_call("cuEventRecord");
    launch(&run);
    assert_int_not_equal(cuda.event_record(event, run.stream), 0);
    assert_int_equal(cuda.event_record(event, run.stream), 0);
    check(&run);

    assert_int_equal(cuda.stream_free(run.stream), 0);
    drop_what_it_uses(&run);
    st_memory_destroy(run.indices);
    st_context_destroy(run.context);
    assert_int_equal(cuda.stream_make(&run.stream, ST_CUDA_STREAM_NON_BLOCKING), 0); /* fails after a fault */

    int (*query)(void *event);
    find(&query, "hipEventQuery");
    assert_int_not_equal(query(event), 0);
    assert_int_not_equal(last_error(), 0);
    fail_call("");
    assert_int_equal(cuda.event_free(event), 0);
    close_stream(&run);
}

static void test_a_run_keeps_what_it_uses(void **state) {
    (void)state;
    struct run run = open_run();
    launch(&run);
    drop_what_it_uses(&run);
    check(&run);
    st_memory_destroy(run.indices);
    st_context_destroy(run.context);
    close_stream(&run);

    run = open_run();
    launch(&run);
    drop_what_it_uses(&run);
    st_memory_destroy(run.indices);
    st_context_destroy(run.context);
    assert_int_equal(cuda.stream_finish(run.stream), 0);
    close_stream(&run);
    assert_int_equal(left(), 0);
}

static void test_a_graph_keeps_what_it_uses(void **state) {
    (void)state;
    struct run run = open_run();
    void *graph;
    assert_int_equal(begin_capture(run.stream, 0), 0);
    launch(&run);
    assert_int_equal(end_capture(run.stream, &graph), 0);
    drop_what_it_uses(&run);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(run_graph(graph, run.stream), 0);
        check(&run);
    }
    assert_int_equal(free_graph(graph), 0);
    st_memory_destroy(run.indices);
    st_context_destroy(run.context);
    close_stream(&run);
    assert_int_equal(left(), 0);
}

/* What it uses is CUDA's from then on, until that ends. */
static void test_a_graph_outlives_the_context(void **state) {
    (void)state;
    struct run run = open_run();
    void *graph;
    assert_int_equal(begin_capture(run.stream, 0), 0);
    launch(&run);
    assert_int_equal(end_capture(run.stream, &graph), 0);
    drop_what_it_uses(&run);
    st_memory_destroy(run.indices);
    st_context_destroy(run.context);
    assert_int_equal(run_graph(graph, run.stream), 0);
    check(&run);
    assert_int_equal(free_graph(graph), 0);
    close_stream(&run);
}

/* ---- other libraries in the process ---------------------------------------------------------------------------------- */

static void test_pointers_of_other_contexts(void **state) {
    (void)state;
    st_context *context = open_usual();
    st_memory *memory;
    void *own, *primary, *popped;
    uint64_t address;
    assert_int_equal(cuda.init(0), 0);
    assert_int_equal(make_context(&own, 0, 0), 0);
    assert_int_equal(cuda.memory_make(&address, 64), 0);
    refused(st_gpu_wrap(context, NULL, (void *)(uintptr_t)address, 64, &memory), ST_E_ARGUMENT, "kernels of cuda:0 cannot reach it");
    assert_int_equal(cuda.memory_free(address), 0);
    assert_int_equal(free_context(own), 0);

    assert_int_equal(cuda.context_retain(&primary, 0), 0);
    assert_int_equal(cuda.context_push(primary), 0);
    assert_int_equal(make_pooled(&address, 64, NULL), 0);
    assert_fine(st_gpu_wrap(context, NULL, (void *)(uintptr_t)address, 64, &memory));
    st_memory_destroy(memory);
    st_context_destroy(context);
    assert_int_equal(cuda.memory_free(address), 0);
    assert_int_equal(cuda.context_pop(&popped), 0);
    assert_int_equal(cuda.context_release(0), 0);
}

static void test_errors_of_others_stay(void **state) {
    (void)state;
    enum { NO_SUCH_DEVICE = 101 };
    float values[ROWS * K];
    int64_t indices[ROWS * K];
    const st_rank_request request = request_of();
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .indices = indices, .values = values};
    st_context *context = open_usual();
    st_memory *memory;
    st_plan plan;
    assert_fine(st_plan_request(context, &request, device, NULL, &plan));
    assert_int_equal(choose_device(99), NO_SUCH_DEVICE);
    assert_fine(st_execute_rank(context, &plan, &buffers));
    assert_int_equal(last_error(), NO_SUCH_DEVICE);
    fail_call("cuMemAlloc_v2=2");
    refused(st_memory_create(context, device, 64, &memory), ST_E_MEMORY, "is out of memory");
    fail_call("");
    assert_int_equal(peek_error(), 0);
    st_context_destroy(context);
}

static void test_a_block_of_one_warp(void **state) {
    (void)state;
    enum { LENGTH = 5000, MOST = 100, LANES = 64 };
    static float row[LENGTH];
    int64_t found[MOST], wanted[MOST];
    float values[MOST];
    st_rank_request request;
    st_plan plan;
    setenv("ST_SIMT_LANES", "64", 1);
    st_context *context = open_usual();
    for (int i = 0; i < LENGTH; i++) row[i] = (float)((int64_t)i * 7919 % 100003);
    st_rank_request_init(&request, ST_TOPK, 1, LENGTH, MOST);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = row, .indices = found, .values = values};
    assert_fine(st_topk(context, ST_F32, row, 1, LENGTH, MOST, values, wanted));
    assert_fine(st_plan_request(context, &request, device, NULL, &plan));
    plan.choice = (st_choice){.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = LANES};
    assert_fine(st_execute_rank(context, &plan, &buffers));
    assert_memory_equal(found, wanted, sizeof wanted);
    st_context_destroy(context);
    unsetenv("ST_SIMT_LANES");
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_uploaded_memory_may_change),
                                       cmocka_unit_test(test_many_uploads),
                                       cmocka_unit_test(test_a_selection_waits_once),
                                       cmocka_unit_test(test_a_failed_selection_reads_no_more),
                                       cmocka_unit_test(test_a_run_keeps_what_it_uses),
                                       cmocka_unit_test(test_a_graph_keeps_what_it_uses),
                                       cmocka_unit_test(test_pointers_of_other_contexts),
                                       cmocka_unit_test_setup_teardown(test_uploaded_memory_may_change, begin_hip, end_hip),
                                       cmocka_unit_test_setup_teardown(test_a_selection_waits_once, begin_hip, end_hip),
                                       cmocka_unit_test_setup_teardown(test_a_failed_selection_reads_no_more, begin_hip, end_hip),
                                       cmocka_unit_test_setup_teardown(test_errors_of_others_stay, begin_hip, end_hip),
                                       cmocka_unit_test_setup_teardown(test_a_block_of_one_warp, begin_hip, end_hip),
                                       cmocka_unit_test_setup_teardown(test_a_run_keeps_what_it_uses, begin_hip, end_hip),
                                       cmocka_unit_test_setup_teardown(test_a_run_on_hip_leaves_no_event, begin_hip, end_hip),
                                       cmocka_unit_test(test_a_graph_outlives_the_context),
                                       cmocka_unit_test_setup_teardown(test_a_graph_outlives_the_context, begin_hip, end_hip)};
    return cmocka_run_group_tests(tests, find_more, NULL);
}
