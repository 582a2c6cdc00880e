/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_stopping.c - calls that take seconds end soon after options.stops says so, leave nothing behind, and harm no later call. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"
#include "failing_host.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"

enum { COLS = 1 << 20, MANY = 1 << 14, K = 100 };

/* Who is asked, and how often. */
struct program {
    int64_t asked;
    int stop_at; /* this question is answered with yes; 0: none */
    pthread_t caller;
    int is_on_caller; /* whether it was the caller's thread that asked each time */
};

static int32_t stops(void *user) {
    struct program *program = user;
    program->asked++;
    program->is_on_caller &= pthread_equal(program->caller, pthread_self()) != 0;
    return program->stop_at > 0 && program->asked >= program->stop_at;
}

static float *row; /* COLS numbers; rows that take no steps through memory are all this one */

/* Each is seconds of work. */

static float values[MANY * K];

static st_status rank(st_context *context, int64_t rows) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, rows, COLS, K);
    request.row_stride = 0;
    request.outputs = ST_OUT_VALUES;
    return st_rank(context, &request, &(st_rank_buffers){.struct_size = sizeof(st_rank_buffers), .input = row, .values = values});
}

static st_status rank_many(st_context *context) { return rank(context, MANY); }

static st_status find_quantiles(st_context *context) {
    static const double q[] = {0.1, 0.3, 0.5, 0.7, 0.9};
    st_quantile_request request;
    st_quantile_request_init(&request, MANY, COLS, 5);
    request.row_stride = 0;
    return st_quantiles(context, &request, row, q, values);
}

#if SIZE_MAX > UINT32_MAX /* to number the rows of this column */
/* Every chunk is the same row. */
enum { CHUNKS = MANY / 2 };

static const st_chunk *long_column(void) {
    static st_chunk chunks[CHUNKS];
    for (int i = 0; i < CHUNKS; i++) chunks[i] = (st_chunk){.data = row, .length = COLS, .stride = 1};
    return chunks;
}

static st_status find_column_quantiles(st_context *context) {
    double q[K]; /* so many that the first pass only counts, and needs little memory */
    for (int i = 0; i < K; i++) q[i] = (double)i / K;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, 0, K);
    return st_column_quantiles(context, &request, long_column(), CHUNKS, q, ST_F32, values, NULL);
}

static st_status rank_column(st_context *context) {
    int64_t indices[K];
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, 0, K);
    return st_column_topk(context, &request, long_column(), CHUNKS, values, indices, NULL);
}
#endif

static st_status count_band(st_context *context) {
    static int64_t counts[4 * MANY];
    const float lower = 0, upper = 1;
    st_band_request request;
    st_band_request_init(&request, ST_F32, 4 * MANY, COLS, &lower, &upper);
    request.row_stride = 0;
    return st_band_compact(context, &request, &(st_band_buffers){.struct_size = sizeof(st_band_buffers), .input = row, .counts = counts});
}

static st_status find_nearest(st_context *context) {
    static int64_t indices[MANY * 10];
    st_nearest_request request;
    st_nearest_request_init(&request, MANY, MANY * 8, 1000, 10);
    request.row_stride = 7;
    request.query_stride = 5;
    return st_nearest(context, &request, row, row, indices, NULL);
}

static st_status sample_many(st_context *context) {
    static int64_t tokens[MANY];
    st_sampling sampling;
    st_sample_request request;
    st_sampling_init(&sampling);
    sampling.top_p = 0.9;
    st_sample_request_init(&request, MANY, COLS, &sampling);
    request.row_stride = 0;
    return st_sample(context, &request, row, tokens, NULL);
}

static st_status transform_many(st_context *context) {
    enum { LINE = 4096, LINES = COLS / 2 / LINE };
    static float spectra[COLS];
    static const int64_t extents[] = {LINES, LINE};
    st_fft_request request;
    st_fft *fft = NULL;
    st_fft_request_init(&request, ST_FFT_DISCRETE_FRACTIONAL, ST_F32, 2, extents);
    request.order = 0.5;
    st_status status = st_fft_create(context, &request, "cpu", NULL, &fft);
    if (status == ST_OK) status = st_fft_run(fft, row, spectra, NULL, 0);
    st_fft_destroy(fft);
    return status;
}

static st_status (*const calls[])(st_context *context) = {rank_many,
                                                          find_quantiles,
                                                          count_band,
                                                          find_nearest,
                                                          sample_many,
                                                          transform_many,
#if SIZE_MAX > UINT32_MAX
                                                          find_column_quantiles,
                                                          rank_column
#endif
};
enum { CALLS = sizeof calls / sizeof calls[0] };

static st_context *open_context(st_failing_host *failing, int32_t threads, struct program *program) {
    st_context *context = NULL;
    const st_context_options options = {.struct_size = sizeof options,
                                        .threads = threads,
                                        .host = &failing->host,
                                        .heuristics = ST_HEURISTICS_NONE,
                                        .wgpu_library = "none",
                                        .user = program,
                                        .stops = stops};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    return context;
}

static void check_it_still_works(st_context *context) {
    int64_t place;
    assert_int_equal(st_topk(context, ST_F32, (const float[]){3, 9, 4}, 1, 3, 1, NULL, &place), ST_OK);
    assert_int_equal(place, 1);
}

/* A call that went on would take seconds each time, and the whole test minutes. */
static void test_every_room_stops(void **state) {
    (void)state;
    for (int32_t threads = 1; threads <= 2; threads++) {
        st_failing_host failing;
        struct program program = {.caller = pthread_self(), .is_on_caller = 1};
        st_failing_host_open(&failing, 0);
        st_context *context = open_context(&failing, threads, &program);
        for (int i = 0; i < CALLS; i++) {
            program.asked = 0;
            program.stop_at = 1 + i % 2;
            assert_int_equal(calls[i](context), ST_E_STATE);
            assert_non_null(strstr(st_last_message(), "stopped"));
            assert_int_equal(program.asked, program.stop_at); /* and nobody asks again */
            check_it_still_works(context);
        }
        assert_true(program.is_on_caller);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

/* One row is one thread's: sorting it, and looking for ranks in it. */
static void test_one_long_row_stops(void **state) {
    (void)state;
    enum { LONG = 1 << 24 };
    st_failing_host failing;
    struct program program = {.stop_at = 1, .caller = pthread_self(), .is_on_caller = 1};
    double *input = malloc(sizeof *input * LONG), *sorted = malloc(sizeof *sorted * LONG);
    uint64_t random = 1;
    assert_true(input != NULL && sorted != NULL);
    for (size_t i = 0; i < LONG; i++) input[i] = (double)((random = random * 6364136223846793005 + 1442695040888963407) >> 11);
    st_failing_host_open(&failing, 0);
    st_context *context = open_context(&failing, 1, &program);
    assert_int_equal(st_topk(context, ST_F64, input, 1, LONG, LONG, sorted, NULL), ST_E_STATE);
    assert_int_equal(program.asked, 1);
    check_it_still_works(context);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
    free(input);
    free(sorted);
}

/* Who never stops is asked some ten times a second, and gets the answer. */
static void test_going_on(void **state) {
    (void)state;
    enum { SOME = MANY / 4 };
    st_failing_host failing;
    struct program program = {.caller = pthread_self(), .is_on_caller = 1};
    st_failing_host_open(&failing, 0);
    st_context *context = open_context(&failing, 2, &program);
    const int64_t start = st_clock_ns();
    assert_int_equal(rank(context, SOME), ST_OK);
    assert_in_range(program.asked, 1, 2 + (st_clock_ns() - start) / 50000000);
    assert_memory_equal(values, values + (SOME - 1) * K, K * sizeof *values);
    program.asked = 0;
    program.stop_at = 1;
    for (int i = 0; i < 1000; i++) check_it_still_works(context); /* short calls do not ask */
    assert_int_equal(program.asked, 0);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

static pid_t child = -1;

static int32_t fork_once(void *user) {
    (void)user;
    if (child < 0) child = fork();
    return 0;
}

/* The child has none of the threads that would do the rest. */
static void test_forking_when_asked(void **state) {
    (void)state;
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = 2, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none", .stops = fork_once};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    const st_status status = rank(context, MANY / 4);
    if (child == 0) {
        int64_t place = -1;
        const st_status next = st_topk(context, ST_F32, (const float[]){3, 9, 4}, 1, 3, 1, NULL, &place);
#if defined(__SANITIZE_THREAD__)
        const st_status shared = ST_OK; /* it ends a child that starts threads */
#else
        const st_status shared = rank(context, 100);
#endif
        st_context_destroy(context);
        _exit(status == ST_E_STATE && next == ST_OK && place == 1 && shared == ST_OK ? 0 : 1);
    }
    int ended = -1;
    assert_int_equal(status, ST_OK);
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_int_equal(ended, 0);
    st_context_destroy(context);
}

static int make_row(void **state) {
    uint32_t random = 1;
    (void)state;
    row = malloc(2 * COLS * sizeof *row);
    if (row == NULL) return 1;
    for (size_t i = 0; i < 2 * COLS; i++) row[i] = (float)((random = random * 1664525 + 1013904223) >> 8) / (1 << 22);
    return 0;
}

static int free_row(void **state) {
    (void)state;
    free(row);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_room_stops), cmocka_unit_test(test_one_long_row_stops),
                                       cmocka_unit_test(test_forking_when_asked), cmocka_unit_test(test_going_on)};
    return cmocka_run_group_tests(tests, make_row, free_row);
}
