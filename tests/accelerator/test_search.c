/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_search.c - an index's copy on a GPU: what it uploads, snapshots, misuse, and failing allocations. */
#include "failing_host.h"
#include "spiraltorch/gpu_search.h"
#include "twins.h"

enum { ROWS = 400, COLS = 12, QUERIES = 6, K = 3 };

static const float *random_rows(void) { return (const float *)(const void *)random_twin(ST_F32, -1, 1, SHAPE(ROWS, COLS)).memory; }

static st_status add(st_index *index, const float *rows, int64_t count) {
    const st_index_vectors vectors = {.struct_size = sizeof vectors, .dtype = ST_F32, .count = count, .cols = COLS, .elements = rows};
    return st_index_add(index, &vectors, NULL);
}

/* Searches with and without the copy, each query excluding one id, and compares the results if both succeed. */
static st_status compare(st_gpu_index *copy, st_index *index, const float *queries, int64_t *proved) {
    const int64_t excluded[QUERIES] = {0, 1, 2, 3, 4, 5}, ends[QUERIES] = {1, 2, 3, 4, 5, 6};
    const st_index_search_options options = {.struct_size = sizeof options, .leave_out_ends = ends};
    st_nearest_request request;
    int64_t ids[2][QUERIES * K];
    double values[2][QUERIES * K];
    st_nearest_request_init(&request, QUERIES, 0, COLS, K);
    request.leave_out = excluded;
    request.leave_out_count = QUERIES;
    st_status status = st_gpu_index_search(NULL, copy, index, &request, &options, queries, ids[0], values[0], proved);
    if (status == ST_OK) status = st_index_search_with(NULL, index, &request, &options, queries, ids[1], values[1]);
    if (status != ST_OK) return status;
    assert_memory_equal(ids[0], ids[1], sizeof ids[0]);
    assert_memory_equal(values[0], values[1], sizeof values[0]);
    return ST_OK;
}

static void test_only_new_rows_are_uploaded(void **state) {
    (void)state;
    const float *rows = random_rows();
    st_index *index, *before, *other;
    st_gpu_index *copy;
    int64_t proved = 0;
    OK(st_index_open(context, NULL, &index));
    OK(add(index, rows, ROWS - 2));
    OK(add(index, rows + (ROWS - 2) * COLS, 1));
    OK(st_gpu_index_open(context, st_accel_info(gpu)->id, index, &copy));
    OK(st_index_snapshot(index, &before));
    OK(add(index, rows, 1));
    const uint64_t uploaded = counts_now().uploaded;
    OK(compare(copy, index, rows, &proved));
    assert_int_equal(counts_now().uploaded - uploaded, (QUERIES * COLS + COLS + 1) * sizeof(float));
    assert_int_equal(proved, QUERIES);
    OK(compare(copy, before, rows, &proved));
    OK(st_index_open(context, NULL, &other));
    assert_int_equal(compare(copy, other, rows, &proved), ST_E_ARGUMENT);
    st_gpu_index_close(copy);
    assert_int_equal(st_gpu_index_open(context, "cpu", index, &copy), ST_E_UNSUPPORTED);
    assert_int_equal(st_gpu_index_open(context, NULL, index, &copy), ST_E_ARGUMENT);
    assert_null(copy);
    st_index_close(other);
    st_index_close(before);
    st_index_close(index);
}

/* Goes on after a failure, which must leave the copy usable. The 41 copies of row 0 keep its query from being proved. */
static void use_all(st_context *failing, const float *rows) {
    const st_index_vectors copies = {
        .struct_size = sizeof copies, .dtype = ST_F32, .count = 40, .cols = COLS, .col_stride = 1, .elements = rows};
    st_index *index;
    st_gpu_index *copy;
    int64_t proved;
    if (st_index_open(failing, NULL, &index) != ST_OK) return;
    if (add(index, rows, 50) == ST_OK && st_gpu_index_open(context, st_accel_info(gpu)->id, index, &copy) == ST_OK) {
        (void)st_index_add(index, &copies, NULL);
        (void)st_index_remove(index, (const int64_t[]){7}, 1, NULL);
        if (compare(copy, index, rows, &proved) != ST_OK) OK(compare(copy, index, rows, &proved));
        st_gpu_index_close(copy);
    }
    st_index_close(index);
}

static void test_no_memory(void **state) {
    (void)state;
    const float *rows = random_rows();
    const uint64_t used = counts_now().used_bytes;
    for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
        st_failing_host host;
        st_failing_host_open(&host, 0);
        const st_context_options options = {.struct_size = sizeof options,
                                            .host = &host.host,
                                            .threads = 1,
                                            .wgpu_library = "none",
                                            .cuda_library = "none",
                                            .hip_library = "none"};
        st_context *failing;
        OK(st_context_create(&options, &failing));
        host.fail_at = host.events + fail_at;
        use_all(failing, rows);
        failures = host.failures;
        st_context_destroy(failing);
        assert_true(st_failing_host_close(&host));
        assert_int_equal(counts_now().used_bytes, used);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {DEVICE_TEST(test_only_new_rows_are_uploaded), DEVICE_TEST(test_no_memory)};
    return run_on_device(tests, sizeof tests / sizeof tests[0]);
}
