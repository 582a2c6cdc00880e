/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_transform_learning.c - trials of transforms on real runs: what the calls give stays the same, bit for bit. */
#define _GNU_SOURCE /* setenv */
#include "engine/fft_online_tuning.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/default_json_parser.h"
#include "base/memory.h"
#include "failing_host.h"
#include "online/learner_state.h"
#include "online/observation.h"
#include "simulated_calls.h"
#include "temporary_file.h"

static char folder[256];

static int set_up(void **state) {
    (void)state;
    st_temporary_folder(folder);
    setenv("SPIRALTORCH_HOME", folder, 1);
    setenv("ST_SELF_REWRITE", "1", 1);
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    st_remove_folder(folder);
    unsetenv("ST_SELF_REWRITE");
    return 0;
}

enum { LINES = 4, LENGTH = 64, NUMBERS = 2 * LINES * LENGTH, MOST_NUMBERS = 2 * 8 * 1024 };

static st_context *context_of(int32_t threads) {
    const st_context_options options = {.struct_size = sizeof options, .threads = threads};
    st_context *context;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_non_null(context->learner);
    return context;
}

static st_fft *transform_of(st_context *context, int32_t form) {
    const int64_t extents[] = {LINES, LENGTH};
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, form, ST_F64, 2, extents);
    assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
    return fft;
}

/* Pairs that the contests of one context have seen, and the number of those contests that are of one thread. */
static int64_t pairs_of(st_learner *learner, int *alone) {
    int64_t pairs = 0;
    *alone = 0;
    pthread_mutex_lock(&learner->mutex);
    for (const st_contest_entry *entry = learner->contests.newest; entry != NULL; entry = entry->older) {
        const st_contest *contest = &entry->contest;
        assert_int_equal(contest->key.kind, ST_FFT);
        *alone += contest->key.threads == 1;
        for (int j = 0; j < contest->count; j++) pairs += contest->challengers[j].evidence.pairs;
    }
    pthread_mutex_unlock(&learner->mutex);
    return pairs;
}

/* Runs until there were some pairs; each run gives what the first gave. */
static void run_until(st_context *context, int32_t form, int64_t wanted, int *alone) {
    static double input[NUMBERS], first[NUMBERS], output[NUMBERS];
    st_fft *fft = transform_of(context, form);
    for (int i = 0; i < NUMBERS; i++) input[i] = (i * 37 % 101) / 50.0 - 1;
    assert_int_equal(st_fft_run(fft, input, first, NULL, 0), ST_OK);
    for (int64_t calls = 0; pairs_of(context->learner, alone) < wanted; calls++) {
        assert_true(calls < 100000);
        end_cooldowns(context->learner); /* on a busy machine, every challenger may be far slower in its check */
        for (int i = 0; i < 100; i++) assert_int_equal(st_fft_run(fft, input, output, NULL, 0), ST_OK);
        assert_memory_equal(output, first, sizeof first);
        if (calls % 10 == 9) usleep(100); /* the learner's thread finds challengers */
    }
    st_fft_destroy(fft);
}

static void count(void *user, const st_observation *pair) {
    assert_int_equal(pair->request.kind, ST_FFT);
    assert_true(pair->incumbent_ns > 0 && pair->challenger_ns > 0);
    /* One thread's trials decide the last bits, those of several how these share the lines. */
    const st_choice *one = &pair->incumbent, *other = &pair->challenger;
    if (pair->request.threads == 1)
        assert_true(one->wg == other->wg && one->segments == other->segments);
    else
        assert_true(one->mk == other->mk && one->radix == other->radix && one->tile_cols == other->tile_cols);
    ++*(int *)user;
}

static void runs_keep_their_bits(void **state) {
    (void)state;
    if (strstr(st_features(), "jansson: no") != NULL) skip();
    static const int32_t forms[] = {ST_FFT_COMPLEX, ST_FFT_REAL};
    int pairs = 0, alone;
    for (int32_t i = 0; i < 2; i++) {
        st_context *context = context_of(1 + i);
        run_until(context, forms[i], 3, &alone); /* a sole challenger that clearly loses gets no more pairs */
        assert_int_equal(alone, 1);
        st_context_destroy(context);
    }
    st_log_callbacks ears = {.user = &pairs, .pair = count};
    st_host host;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_log_read(&host, st_own_json_parser(), NULL, &ears), ST_OK);
    assert_int_equal(ears.broken, 0);
    assert_true(pairs >= 6);
}

struct runs {
    const st_fft *fft;
    int wrong;
};

static void *run_many(void *argument) {
    struct runs *runs = argument;
    double input[NUMBERS], first[NUMBERS], output[NUMBERS];
    for (int i = 0; i < NUMBERS; i++) input[i] = i % 7;
    runs->wrong = st_fft_run(runs->fft, input, first, NULL, 0) != ST_OK;
    for (int i = 0; i < 4000; i++) {
        runs->wrong |= st_fft_run(runs->fft, input, output, NULL, 0) != ST_OK;
        for (int j = 0; j < NUMBERS; j++) runs->wrong |= output[j] != first[j];
    }
    return NULL;
}

static void several_threads_run_one_transform(void **state) {
    (void)state;
    st_context *context = context_of(1);
    st_fft *fft = transform_of(context, ST_FFT_COMPLEX);
    pthread_t threads[3];
    struct runs runs[3];
    for (int i = 0; i < 3; i++) {
        runs[i] = (struct runs){.fft = fft};
        assert_int_equal(pthread_create(&threads[i], NULL, run_many, &runs[i]), 0);
    }
    for (int i = 0; i < 3; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
        assert_false(runs[i].wrong);
    }
    st_fft_destroy(fft);
    st_context_destroy(context);
}

/* Runs a transform until an allocation of its trials has failed: the n-th from now on, or a later one. */
static void run_until_failure(st_failing_host *failing, const st_fft *fft, int n) {
    static double input[MOST_NUMBERS], first[MOST_NUMBERS], output[MOST_NUMBERS];
    const uint64_t room = st_fft_workspace(fft);
    void *workspace = malloc((size_t)room); /* so that a run itself allocates nothing */
    input[1] = 1;
    assert_int_equal(st_fft_run(fft, input, first, workspace, room), ST_OK);
    pthread_mutex_lock(&failing->mutex);
    const int64_t failures = failing->failures;
    failing->fail_at = failing->events + n;
    pthread_mutex_unlock(&failing->mutex);
    for (int64_t calls = 0, has_failed = 0; !has_failed; calls++) {
        assert_true(calls < 1000000);
        assert_int_equal(st_fft_run(fft, input, output, workspace, room), ST_OK);
        if (calls % 100 != 0) continue;
        assert_memory_equal(output, first, sizeof first);
        pthread_mutex_lock(&failing->mutex);
        has_failed = failing->failures > failures;
        pthread_mutex_unlock(&failing->mutex);
    }
    free(workspace);
}

/* Whatever a trial gets no memory for, the run is right, and nothing is lost. */
static void trials_without_memory(void **state) {
    (void)state;
    st_failing_host failing;
    st_context *context;
    char path[300];
    int alone;
    snprintf(path, sizeof path, "%s/heur.kdsl", folder);
    FILE *rules = fopen(path, "w");
    assert_non_null(rules);
    fputs("soft(radix, 2, 9, fft)\n", rules); /* so that there is something better */
    assert_int_equal(fclose(rules), 0);
    st_failing_host_open(&failing, 0);
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = &failing.host};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    run_until(context, ST_FFT_COMPLEX, 1, &alone); /* the learner's thread has what it needs */
    /* Each has a bucket of its own, and so new challengers. */
    for (int n = 1; n <= 12; n++) {
        const int64_t extents[] = {1 << n % 4, 128 << n / 4};
        st_fft_request request;
        st_fft *fft;
        st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 2, extents);
        assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
        run_until_failure(&failing, fft, n);
        st_fft_destroy(fft);
    }
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

/* What can't be compared on lines along the memory is left alone, as is a caller's own Choice. */
static void what_is_left_alone(void **state) {
    (void)state;
    st_context *context = context_of(1);
    const int64_t extents[] = {LINES, LENGTH};
    st_fft_request request;
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 2, extents);
    request.threads = request.axes[0] = 1; /* as the check of a request leaves them */
    st_transform_lesson *lesson = st_transform_lesson_open(context, &request);
    assert_non_null(lesson);
    st_transform_lesson_close(lesson);
    request.axes[0] = 0;
    assert_null(st_transform_lesson_open(context, &request));
    request.axes[0] = 1;
    request.form = ST_FFT_FRACTIONAL;
    assert_null(st_transform_lesson_open(context, &request));
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(runs_keep_their_bits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(several_threads_run_one_transform, set_up, tear_down),
        cmocka_unit_test_setup_teardown(trials_without_memory, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_left_alone, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
