/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_forks.c - children of fork that use, destroy and leave what a parent had open, while its other threads were using it. */
#define _GNU_SOURCE /* fork and alarm */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/fork_detection.h"
#include "deadline.h"
#include "sanitized.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

#if defined(__SANITIZE_ADDRESS__)
#define exit _exit /* in children: what the parent's threads had in hand would be reported as leaks there */
#endif

enum { FORKS = 20, CALLERS = 2, THREADS = 4, ROWS = 64, COLS = 3000, K = 5, BLOCKS = 12, SECONDS = 900 };

/* ---- a host that counts without locks, which a child would find as they were ----------------------------------------- */

static _Atomic int64_t live_bytes, live_threads, started_threads;

static void *count_reallocate(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    (void)user;
    void *result = NULL;
    if (new_size == 0)
        free(pointer);
    else
        result = realloc(pointer, (size_t)new_size);
    if (new_size != 0 && result == NULL) return NULL;
    atomic_fetch_add(&live_bytes, (int64_t)new_size - (int64_t)old_size);
    return result;
}

struct record {
    pthread_t thread;
    void (*main)(void *);
    void *argument;
};

static void *record_main(void *argument) {
    const struct record *record = argument;
    record->main(record->argument);
    return NULL;
}

static int start(struct record *record, void (*main)(void *), void *argument) {
    *record = (struct record){.main = main, .argument = argument};
    return pthread_create(&record->thread, NULL, record_main, record);
}

static int32_t count_start(void *user, void **thread, void (*main)(void *), void *argument) {
    static struct record records[THREADS * (FORKS + 1)];
    (void)user;
    struct record *record = &records[atomic_fetch_add(&started_threads, 1)];
    *thread = record;
    atomic_fetch_add(&live_threads, 1);
    return start(record, main, argument);
}

static void count_join(void *user, void *thread) {
    (void)user;
    const struct record *record = thread;
    pthread_join(record->thread, NULL);
    atomic_fetch_sub(&live_threads, 1);
}

/* ---- calls ------------------------------------------------------------------------------------------------------------ */

static float input[ROWS * COLS];

/* Column c has rank (c * 7) % COLS from above in every row. */
static int answers_right(st_context *context) {
    float values[ROWS * K];
    int64_t indices[ROWS * K];
    if (st_topk(context, ST_F32, input, ROWS, COLS, K, values, indices) != ST_OK) return 0;
    for (int i = 0; i < ROWS * K; i++)
        if (indices[i] * 7 % COLS != i % K) return 0;
    return 1;
}

static atomic_int stop, wrong;

static void call_on_and_on(void *context) {
    while (!atomic_load(&stop))
        if (!answers_right(context)) atomic_fetch_add(&wrong, 1);
}

/* ---- children --------------------------------------------------------------------------------------------------------- */

static st_context *owned;

/* As a C++ program's static object does that owns a context. */
static void destroy_owned(void) {
    st_context_destroy(owned);
    owned = NULL;
}

static int call(st_context *context) {
    const int64_t before = atomic_load(&started_threads);
    return answers_right(context) && answers_right(context) && atomic_load(&started_threads) - before == THREADS - 1 ? 0 : 1;
}

static int call_and_destroy(st_context *context) {
    const int failed = call(context);
    destroy_owned();
    return failed;
}

static int only_destroy(st_context *context) {
    (void)context;
    destroy_owned();
    return 0;
}

static int only_exit(st_context *context) {
    (void)context;
    return 0;
}

/* A child's own child meets a pool that was made anew between the two forks. */
static int fork_again(st_context *context) {
    int status = 1;
    if (call(context) != 0) return 1;
    const pid_t child = fork();
    if (child == 0) {
        alarm(SECONDS);
        exit(call(context));
    }
    return waitpid(child, &status, 0) != child || status != 0;
}

/* Ends the child as programs end, with what they have to do at exit; a hang ends it by SIGALRM. */
static void in_a_child(int (*run)(st_context *context)) {
    int status = 1;
    fflush(NULL);
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        alarm(SECONDS);
        exit(run(owned));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void test_forks_during_calls(void **state) {
    (void)state;
    static int (*const runs[])(st_context *) = {only_destroy, only_exit, call_and_destroy, call, fork_again};
#if defined(__SANITIZE_THREAD__)
    const int kinds = 2; /* it ends a child that starts threads */
#else
    const int kinds = sizeof runs / sizeof runs[0];
#endif
    const st_host host = {
        .struct_size = sizeof host, .reallocate = count_reallocate, .start_thread = count_start, .join_thread = count_join};
    const st_context_options options = {
        .struct_size = sizeof options, .threads = THREADS, .host = &host, .heuristics = ST_HEURISTICS_NONE, .wgpu_library = "none"};
    struct record callers[CALLERS];
    for (int i = 0; i < ROWS * COLS; i++) input[i] = (float)(COLS - i % COLS * 7 % COLS);
    assert_int_equal(st_context_create(&options, &owned), ST_OK);
    assert_int_equal(atexit(destroy_owned), 0);
    assert_true(answers_right(owned));
    for (int i = 0; i < CALLERS; i++) assert_int_equal(start(&callers[i], call_on_and_on, owned), 0);
    for (int i = 0; i < FORKS; i++) in_a_child(runs[i % kinds]);
    atomic_store(&stop, 1);
    for (int i = 0; i < CALLERS; i++) pthread_join(callers[i].thread, NULL);
    assert_int_equal(atomic_load(&wrong), 0);
    assert_int_equal(atomic_load(&started_threads), THREADS - 1);
    destroy_owned();
    assert_true(atomic_load(&live_threads) == 0 && atomic_load(&live_bytes) == 0);
}

/* ---- what reads ahead -------------------------------------------------------------------------------------------------- */

static st_array_reader *reader;

static int read_and_close(st_context *context) {
    (void)context;
    const void *elements;
    int64_t count;
    float first = 0;
    const int refused = st_array_next(reader, &elements, &count) == ST_E_STATE && strstr(st_last_message(), "forked") != NULL;
    const int reads = st_array_read_at(reader, 3, 1, &first) == ST_OK && first == input[3];
    st_array_close(reader);
    return !refused || !reads;
}

static void test_readers(void **state) {
    (void)state;
    char folder[256], path[300];
    const int64_t shape[] = {BLOCKS, ROWS, COLS}; /* too much for one read, and so for one thread */
    st_npy_writer *writer = NULL;
    const void *elements;
    int64_t count, all = 0;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/a.npy", folder);
    assert_int_equal(st_npy_create(NULL, path, ST_F32, 3, shape, &writer), ST_OK);
    for (int i = 0; i < BLOCKS; i++) assert_int_equal(st_npy_append(writer, input, ROWS * COLS), ST_OK);
    assert_int_equal(st_npy_commit(writer), ST_OK);
    assert_int_equal(st_array_open(NULL, path, NULL, &reader), ST_OK);
    assert_int_equal(st_array_next(reader, &elements, &count), ST_OK);
    in_a_child(read_and_close);
    for (; count > 0; assert_int_equal(st_array_next(reader, &elements, &count), ST_OK)) all += count;
    assert_int_equal(all, BLOCKS * ROWS * COLS);
    st_array_close(reader);
    st_remove_folder(folder);
}

/* ---- locks that are held for long ------------------------------------------------------------------------------------- */

static st_fractal_scheduler *scheduler;
static _Atomic int64_t folds;

static void *fold_on_and_on(void *context) {
    st_tensor *folded = NULL;
    while (!atomic_load(&stop)) {
        if (st_fractal_fold_coherence(scheduler, &folded) != ST_OK) atomic_fetch_add(&wrong, 1);
        st_tensor_destroy(folded);
        atomic_fetch_add(&folds, 1);
    }
    return context;
}

static int fold_and_destroy(st_context *context) {
    (void)context;
    st_tensor *folded = NULL;
    st_fractal_counts counts = {.struct_size = sizeof counts};
    const st_status fold = st_fractal_fold_coherence(scheduler, &folded), count = st_fractal_get_counts(scheduler, &counts);
    st_tensor_destroy(folded);
    st_fractal_scheduler_destroy(scheduler);
    return (fold != ST_OK && fold != ST_E_STATE) || fold != count || (count == ST_OK && counts.resident != 8);
}

static void test_a_lock_that_the_parent_holds(void **state) {
    (void)state;
    st_tensor *relation = NULL;
    pthread_t thread;
    atomic_store(&stop, 0);
    assert_int_equal(st_fractal_scheduler_create(NULL, 8, 300, 300, &scheduler), ST_OK);
    assert_int_equal(st_tensor_create(NULL, 300, 300, &relation), ST_OK);
    const st_fractal_patch patch = {.struct_size = sizeof patch, .relation = relation, .coherence = 1, .tension = 1};
    for (int i = 0; i < 8; i++) assert_int_equal(st_fractal_push(scheduler, &patch), ST_OK);
    assert_int_equal(pthread_create(&thread, NULL, fold_on_and_on, NULL), 0);
    ST_WAIT_UNTIL(atomic_load(&folds) != 0, continue);
    for (int i = 0; i < 5; i++) in_a_child(fold_and_destroy);
    atomic_store(&stop, 1);
    pthread_join(thread, NULL);
    assert_int_equal(atomic_load(&wrong), 0);
    st_tensor_destroy(relation);
    st_fractal_scheduler_destroy(scheduler);
}

static void test_the_count(void **state) {
    (void)state;
    const uint32_t before = st_forks();
    const pid_t child = fork();
    if (child == 0) _exit(st_forks() == before + 1 ? 0 : 1);
    int status = 1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(st_forks(), before);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_count), cmocka_unit_test(test_forks_during_calls),
                                       cmocka_unit_test(test_readers), cmocka_unit_test(test_a_lock_that_the_parent_holds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
