/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_index_file.c - indexes that are saved and opened again: all that was saved is there, whatever happened to the file's end. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/hash64.h"
#include "failing_host.h"
#include "random_elements.h"
#include "sanitized.h"
#include "spiraltorch/context.h"
#include "spiraltorch/index.h"
#include "temporary_file.h"

enum { COLS = 6, K = 20, SMALL = 30, LARGE = 50000 }; /* LARGE: rows that make a part which is mapped */

static char folder[256], path[300], other_path[300];

static int make_folder(void **state) {
    (void)state;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/notes.index", folder);
    snprintf(other_path, sizeof other_path, "%s/other.index", folder);
    return 0;
}

static int remove_folder(void **state) {
    (void)state;
    st_remove_folder(folder);
    return 0;
}

static st_index *make(int32_t metric) {
    const st_index_options options = {.struct_size = sizeof options, .metric = metric};
    st_index *index;
    assert_int_equal(st_index_open(NULL, &options, &index), ST_OK);
    return index;
}

static st_index *load(const char *from) {
    const st_index_options options = {.struct_size = sizeof options, .path = from, .checks = 1};
    st_index *index;
    if (st_index_open(NULL, &options, &index) != ST_OK) fail_msg("%s", st_last_message());
    return index;
}

static void save(st_index *index, const char *to) {
    if (st_index_save(index, to) != ST_OK) fail_msg("%s", st_last_message());
}

/* Adds normal vectors, under the ids from `first` on, in place of what is there; or counted on, where that is -1. */
static void add(st_index *index, uint64_t seed, int64_t count, int64_t first, int has_names) {
    static float rows[LARGE * COLS];
    static int64_t ids[LARGE];
    static char texts[LARGE][24];
    static const char *names[LARGE];
    st_random random;
    st_random_seed(&random, seed);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, rows, (size_t)(count * COLS));
    for (int64_t i = 0; i < count; i++) {
        ids[i] = first + i;
        snprintf(texts[i], sizeof texts[i], "name %lld", (long long)(first + i));
        names[i] = texts[i];
    }
    const st_index_vectors vectors = {.struct_size = sizeof vectors,
                                      .dtype = ST_F32,
                                      .count = count,
                                      .cols = COLS,
                                      .elements = rows,
                                      .ids = first >= 0 && !has_names ? ids : NULL,
                                      .names = has_names ? names : NULL,
                                      .replaces = 1};
    if (st_index_add(index, &vectors, NULL) != ST_OK) fail_msg("%s", st_last_message());
}

static st_index_info info_of(st_index *index) {
    st_index_info info = {.struct_size = sizeof info};
    assert_int_equal(st_index_get_info(index, &info), ST_OK);
    return info;
}

/* Both have the same vectors under the same ids, by all that can be asked. */
static void expect_same(st_index *one, st_index *other) {
    const st_index_info first = info_of(one), second = info_of(other);
    float queries[2 * COLS] = {1, -1, 0.5F, 0, 2, 1, -1};
    int64_t ids[2][2 * K];
    double values[2][2 * K];
    st_nearest_request request;
    assert_memory_equal(&first, &second, sizeof first);
    if (first.dtype == 0) return;
    st_nearest_request_init(&request, 2, 0, COLS, K);
    assert_int_equal(st_index_search(NULL, one, &request, queries, ids[0], values[0]), ST_OK);
    assert_int_equal(st_index_search(NULL, other, &request, queries, ids[1], values[1]), ST_OK);
    assert_memory_equal(ids[0], ids[1], sizeof ids[0]);
    for (int i = 0; i < 2 * K && ids[0][i] >= 0; i++) {
        const char *names[] = {st_index_name(one, ids[0][i]), st_index_name(other, ids[0][i])};
        assert_true(values[0][i] == values[1][i]);
        assert_true((names[0] == NULL) == (names[1] == NULL) && (names[0] == NULL || strcmp(names[0], names[1]) == 0));
    }
}

static void expect_saved(st_index *index) {
    st_index *loaded = load(path);
    expect_same(index, loaded);
    st_index_close(loaded);
}

/* ---- saving and opening -------------------------------------------------------------------------------------------------------- */

static void test_hash(void **state) {
    (void)state;
    const char *text = "Nobody inspects the spammish repetition";
    assert_true(st_hash64_of("", 0, 0) == 0xef46db3751d8e999u && st_hash64_of("a", 1, 0) == 0xd24ec4f1a98c6e5bu);
    assert_true(st_hash64_of(text, strlen(text), 0) == 0xfbcea83c8a378bf1u);
}

/* Small and large parts, ids that ascend and others, removed by any of the saves. */
static void test_saves(void **state) {
    (void)state;
    for (int32_t kind = 0; kind < 4; kind += 3) {
        const int has_names = kind % 2;
        st_index *index = make(kind < 2 ? ST_NEAREST_L2 : ST_NEAREST_COSINE), *loaded;
        save(index, path);
        expect_saved(index);
        for (int64_t step = 0; step < 6; step++) {
            int64_t removed;
            add(index, (uint64_t)(10 * kind + step), step == 1 || step == 4 ? LARGE : SMALL, step * 1000, has_names);
            assert_int_equal(st_index_remove(index, (int64_t[]){step, 1000 * step + 5, 1000 * step - 3}, 3, &removed), ST_OK);
            save(index, step == 3 ? path : NULL);
            expect_saved(index);
            if (step % 3 != 2) continue;
            /* Goes on with what was loaded, most of it mapped. */
            loaded = load(path);
            st_index_close(index);
            index = loaded;
        }
        st_index_close(index);
    }
}

/* Where a quarter is removed the file is written anew. Who has the old one keeps it. */
static void test_new_file(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_L2), *before, *copy;
    int64_t ids[LARGE / 2], removed;
    add(index, 1, LARGE, -1, 0);
    save(index, path);
    st_index_close(index);
    index = load(path);
    before = load(path);
    assert_int_equal(st_index_snapshot(index, &copy), ST_OK);
    for (int i = 0; i < LARGE / 2; i++) ids[i] = 2 * i;
    assert_int_equal(st_index_remove(index, ids, LARGE / 2, &removed), ST_OK);
    assert_int_equal(removed, LARGE / 2);
    save(index, NULL);
    expect_saved(index);
    expect_same(copy, before);
    add(index, 2, SMALL, -1, 0);
    save(index, NULL);
    expect_saved(index);
    st_index_close(index);
    st_index_close(copy);
    save(before, NULL);
    expect_saved(before);
    save(before, other_path);
    st_index_close(before);
    size_t size;
    free(st_get_file(path, &size));
    assert_in_range(size, (size_t)LARGE / 2 * (COLS * 4 + 8), (size_t)LARGE / 2 * (COLS * 4 + 8) + 5000);
}

/* ---- what can go wrong --------------------------------------------------------------------------------------------------------- */

/* Cut anywhere in its last part, a file has what was saved before, and takes what is saved next. */
static void test_cut_files(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_COSINE), *before;
    size_t first, second;
    add(index, 1, SMALL, 0, 1);
    save(index, path);
    free(st_get_file(path, &first));
    before = load(path);
    add(index, 2, 3, 10, 1);
    save(index, NULL);
    char *bytes = st_get_file(path, &second);
    for (size_t size = first; size < second; size += 1 + 7 * (ST_SLOWER - 1)) {
        st_put_file(other_path, bytes, size);
        st_index *cut = load(other_path);
        expect_same(cut, before);
        if (size % 100 == 0) {
            add(cut, 2, 3, 10, 1);
            save(cut, NULL);
            expect_same(cut, index);
        }
        st_index_close(cut);
    }
    free(bytes);
    st_index_close(before);
    st_index_close(index);
}

static void test_damaged_files(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_L2);
    size_t size;
    for (int i = 0; i < 3; i++) {
        add(index, 1, 4, -1, 0);
        save(index, i == 0 ? path : NULL);
    }
    st_index_close(index);
    char *bytes = st_get_file(path, &size);
    const st_index_options options = {.struct_size = sizeof options, .path = other_path};
    for (size_t at = 0; at < size; at++) {
        bytes[at] ^= 4;
        st_put_file(other_path, bytes, size);
        bytes[at] ^= 4;
        assert_int_equal(st_index_open(NULL, &options, &index), ST_E_FORMAT);
        assert_null(index);
    }
    free(bytes);
    st_put_file(other_path, "", 0);
    assert_int_equal(st_index_open(NULL, &options, &index), ST_E_FORMAT);
    unlink(other_path);
    assert_int_equal(st_index_open(NULL, &options, &index), ST_E_IO);
}

/* The vectors in a file of these bytes, of which those from `from` to before `to` are zeros; -1: it is refused. */
static int64_t count_in(const char *bytes, size_t size, size_t from, size_t to) {
    const st_index_options options = {.struct_size = sizeof options, .path = other_path};
    char changed[2048];
    st_index *index;
    assert_true(size <= sizeof changed);
    memcpy(changed, bytes, size);
    memset(changed + from, 0, to - from);
    st_put_file(other_path, changed, size);
    const st_status status = st_index_open(NULL, &options, &index);
    assert_true(status == ST_OK || status == ST_E_FORMAT);
    const int64_t count = status == ST_OK ? info_of(index).count : -1;
    st_index_close(index);
    return count;
}

static void test_crashes_and_damage(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_L2);
    size_t ends[3];
    char *bytes = NULL;
    for (int i = 0; i < 3; i++) {
        add(index, 1, 4, -1, 0);
        save(index, i == 0 ? path : NULL);
        free(bytes);
        bytes = st_get_file(path, &ends[i]);
    }
    st_index_close(index);
    /* No crash leaves less than the first part. */
    for (size_t size = 0; size < ends[0]; size += 8) assert_int_equal(count_in(bytes, size, 0, 0), -1);
    assert_int_equal(count_in(bytes, ends[0], ends[0] - 64, ends[0]), -1);
    /* Zeros for the last record, for its whole part, and for the head of a part without a record. */
    assert_int_equal(count_in(bytes, ends[2], ends[2] - 64, ends[2]), 8);
    assert_int_equal(count_in(bytes, ends[2], ends[1], ends[2]), 8);
    assert_int_equal(count_in(bytes, ends[2] - 64, ends[1], ends[1] + 64), 8);
    /* Zeros for half of a record, for a record that more follows, and for a head that a record follows. */
    assert_int_equal(count_in(bytes, ends[2], ends[2] - 32, ends[2]), -1);
    assert_int_equal(count_in(bytes, ends[2] - 1, ends[1] - 64, ends[1]), -1);
    assert_int_equal(count_in(bytes, ends[2], ends[1], ends[1] + 64), -1);
    assert_int_equal(count_in(bytes, ends[2] - 1, ends[0], ends[0] + 64), -1);
    /* A save does not write over the damaged part of another program. */
    st_put_file(path, bytes, ends[1]);
    index = load(path);
    bytes[ends[2] - 1] ^= 1;
    st_put_file(path, bytes, ends[2]);
    add(index, 2, 1, -1, 0);
    assert_int_equal(st_index_save(index, NULL), ST_E_FORMAT);
    st_index_close(index);
    free(bytes);
}

static void test_writers_with_equal_automatic_ids(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_L2), *other;
    assert_int_equal(st_index_save(index, NULL), ST_E_ARGUMENT);
    add(index, 1, SMALL, -1, 0);
    save(index, path);
    other = load(path);
    add(index, 2, SMALL, -1, 0);
    save(index, NULL);
    add(other, 3, SMALL, -1, 0);
    assert_int_equal(st_index_save(other, NULL), ST_E_STATE);
    expect_saved(index);
    /* A file that is gone is written again. */
    unlink(path);
    save(other, NULL);
    expect_saved(other);
    st_index_close(other);
    st_index_close(index);
}

static void test_no_memory(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_COSINE);
    add(index, 1, SMALL, 100, 0);
    save(index, path);
    add(index, 2, SMALL, 90, 0);
    save(index, NULL);
    for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {
            .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
        const st_index_options from = {.struct_size = sizeof from, .path = path};
        st_context *context;
        st_index *loaded;
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        failing.fail_at = failing.events + fail_at;
        if (st_index_open(context, &from, &loaded) == ST_OK) {
            failing.fail_at = 0;
            expect_same(loaded, index);
            failing.fail_at = failing.events + fail_at;
            (void)st_index_remove(loaded, (int64_t[]){95}, 1, NULL);
            const int is_saved = st_index_save(loaded, other_path) == ST_OK;
            failing.fail_at = 0;
            if (is_saved) {
                st_index *saved = load(other_path);
                expect_same(saved, loaded);
                st_index_close(saved);
            }
            st_index_close(loaded);
        }
        failures = failing.failures;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
    st_index_close(index);
}

/* Whichever allocation fails while changes are merged, none of them is lost. */
static void test_no_memory_to_merge(void **state) {
    (void)state;
    for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {
            .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
        const st_index_options from = {.struct_size = sizeof from, .path = path};
        st_context *context;
        st_index *other = make(ST_NEAREST_L2), *index;
        add(other, 1, SMALL, 100, 0);
        save(other, path);
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        assert_int_equal(st_index_open(context, &from, &index), ST_OK);
        add(other, 2, 1, 1000, 0);
        save(other, NULL);
        add(index, 3, 1, 500, 0);
        assert_int_equal(st_index_remove(index, &(int64_t){100}, 1, NULL), ST_OK);
        failing.fail_at = failing.events + fail_at;
        const st_status status = st_index_save(index, NULL);
        assert_true(status == ST_OK || status == ST_E_MEMORY);
        failing.fail_at = 0;
        save(index, NULL);
        assert_int_equal(info_of(index).count, SMALL + 1);
        assert_true(st_index_get(index, 500, NULL) && st_index_get(index, 1000, NULL) && !st_index_get(index, 100, NULL));
        expect_saved(index);
        assert_int_equal(st_index_refresh_with(index, 3, NULL), ST_E_ARGUMENT);
        st_index_close(index);
        st_index_close(other);
        failures = failing.failures;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

/* Whichever allocation fails, the index has one complete save, and the next refresh and compaction succeed. */
static void test_no_memory_to_refresh_or_compact(void **state) {
    (void)state;
    for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {
            .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
        const st_index_options from = {.struct_size = sizeof from, .path = path};
        st_context *context;
        st_index *writer = make(ST_NEAREST_L2), *reader;
        add(writer, 1, SMALL, 100, 0);
        save(writer, path);
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        assert_int_equal(st_index_open(context, &from, &reader), ST_OK);
        add(writer, 2, SMALL, 72, 0);
        save(writer, NULL);
        failing.fail_at = failing.events + fail_at;
        int32_t changed;
        const st_status status = st_index_refresh(reader, &changed);
        assert_true(status == ST_OK ? changed : status == ST_E_MEMORY && !changed);
        assert_int_equal(info_of(reader).count, changed ? 2 * SMALL - 2 : SMALL);
        if (status == ST_OK) (void)st_index_compact(reader);
        failing.fail_at = 0;
        assert_int_equal(st_index_refresh(reader, NULL), ST_OK);
        assert_int_equal(st_index_compact(reader), ST_OK);
        expect_same(reader, writer);
        expect_saved(writer);
        st_index_close(reader);
        st_index_close(writer);
        failures = failing.failures;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

/* Whichever allocation fails, a transaction saves all or nothing, and the index stays usable. */
static void test_no_memory_in_transactions(void **state) {
    (void)state;
    for (int64_t fail_at = 1, failures = 1; failures > 0; fail_at++) {
        st_failing_host failing;
        st_failing_host_open(&failing, 0);
        const st_context_options options = {
            .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
        const st_index_options from = {.struct_size = sizeof from, .path = path, .creates = 1};
        const char *const names[] = {"name 0", "name 1", "name 100"};
        st_context *context;
        st_index *other = make(ST_NEAREST_L2), *index;
        add(other, 1, SMALL, 0, 1);
        save(other, path);
        assert_int_equal(st_context_create(&options, &context), ST_OK);
        assert_int_equal(st_index_open(context, &from, &index), ST_OK);
        add(other, 2, 1, 100, 1);
        save(other, NULL);
        add(index, 3, 1, 5, 1);
        failing.fail_at = failing.events + fail_at;
        if (st_index_begin(index) == ST_OK) (void)st_index_remove_names(index, names, 1, NULL);
        st_index_rollback(index);
        const int is_saved =
            st_index_begin(index) == ST_OK && st_index_remove_names(index, names + 1, 2, NULL) == ST_OK && st_index_commit(index) == ST_OK;
        st_index_rollback(index);
        failing.fail_at = 0;
        save(index, NULL);
        assert_int_equal(info_of(index).count, is_saved ? SMALL - 1 : SMALL + 1);
        expect_saved(index);
        st_index_close(index);
        st_index_close(other);
        failures = failing.failures;
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
    }
}

static void test_repeated_removals_take_bounded_memory(void **state) {
    (void)state;
    st_failing_host failing;
    st_failing_host_open(&failing, 0);
    const st_context_options options = {
        .struct_size = sizeof options, .host = &failing.host, .threads = 1, .wgpu_library = "none", .cuda_library = "none"};
    const st_index_options from = {.struct_size = sizeof from, .path = path, .creates = 1};
    st_context *context;
    st_index *index;
    unlink(path);
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_index_open(context, &from, &index), ST_OK);
    const int64_t before = failing.live_bytes;
    for (int i = 0; i < 20000; i++) {
        assert_int_equal(st_index_remove(index, (int64_t[]){1, 2}, 2, NULL), ST_OK);
        assert_int_equal(st_index_remove_names(index, (const char *[]){"letter", "memo"}, 2, NULL), ST_OK);
    }
    assert_in_range(failing.live_bytes - before, 0, 1 << 14);
    st_index_close(index);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&failing));
}

static int32_t stop_at_third_call(void *calls) { return ++*(int *)calls == 3; }

static void test_a_transaction_holds_the_lock_until_its_index_is_closed(void **state) {
    (void)state;
    int calls = 0;
    const st_index_options options = {
        .struct_size = sizeof options, .path = path, .creates = 1, .stops = stop_at_third_call, .user = &calls};
    st_index *index;
    unlink(path);
    assert_int_equal(st_index_open(NULL, &options, &index), ST_OK);
    st_index *holder = load(path);
    assert_int_equal(st_index_begin(holder), ST_OK);
    add(holder, 1, SMALL, 0, 0);
    assert_int_equal(st_index_remove_names(holder, (const char *[]){"a"}, 1, NULL), ST_E_ARGUMENT);
    assert_int_equal(st_index_begin(index), ST_E_STATE);
    assert_int_equal(calls, 3);
    assert_int_equal(st_index_commit(index), ST_E_STATE);
    st_index_close(holder);
    save(index, NULL);
    assert_int_equal(info_of(index).count, 0);
    st_index_close(index);
}

static void *resume_and_commit(void *index) {
    const int is_saved =
        st_index_resume(index) == ST_OK && st_index_remove(index, (int64_t[]){0}, 1, NULL) == ST_OK && st_index_commit(index) == ST_OK;
    return is_saved ? index : NULL;
}

static void *remove_second(void *index) { return st_index_remove(index, (int64_t[]){1}, 1, NULL) == ST_OK ? index : NULL; }

static void test_a_suspended_transaction_moves_to_another_thread(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_L2);
    pthread_t resuming, waiting;
    void *result;
    add(index, 1, SMALL, 0, 0);
    save(index, path);
    assert_int_equal(st_index_begin(index), ST_OK);
    assert_int_equal(pthread_create(&resuming, NULL, resume_and_commit, index), 0);
    assert_true(pthread_join(resuming, &result) == 0 && result == NULL); /* it is not suspended yet */
    st_index_suspend(index);
    assert_int_equal(st_index_commit(index), ST_E_STATE);
    assert_int_equal(pthread_create(&waiting, NULL, remove_second, index), 0);
    assert_int_equal(pthread_create(&resuming, NULL, resume_and_commit, index), 0);
    assert_true(pthread_join(resuming, &result) == 0 && result == index);
    assert_true(pthread_join(waiting, &result) == 0 && result == index);
    assert_int_equal(info_of(index).count, SMALL - 2);
    assert_int_equal(st_index_resume(index), ST_E_STATE);
    assert_int_equal(st_index_resume(NULL), ST_E_ARGUMENT);
    assert_int_equal(st_index_begin(index), ST_OK);
    st_index_suspend(index);
    st_index_close(index);
    index = load(path);
    save(index, NULL);
    assert_true(!st_index_get(index, 0, NULL) && st_index_get(index, 1, NULL));
    st_index_close(index);
}

static void test_a_snapshot_outlasts_a_rollback(void **state) {
    (void)state;
    st_index *index = make(ST_NEAREST_L2), *expected = make(ST_NEAREST_L2), *snapshot;
    for (int first = 0; first < SMALL; first++) { /* one by one, which leaves free rows in the block */
        add(index, (uint64_t)first, 1, first, 1);
        add(expected, (uint64_t)first, 1, first, 1);
    }
    save(index, path);
    assert_int_equal(st_index_begin(index), ST_OK);
    add(index, 100, 2, 0, 1);
    add(expected, 100, 2, 0, 1);
    assert_int_equal(st_index_snapshot(index, &snapshot), ST_OK);
    st_index_rollback(index);
    expect_saved(index);
    add(index, 101, 2, 10, 1);
    expect_same(snapshot, expected);
    st_index_close(snapshot);
    st_index_close(expected);
    st_index_close(index);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hash),
        cmocka_unit_test(test_saves),
        cmocka_unit_test(test_new_file),
        cmocka_unit_test(test_cut_files),
        cmocka_unit_test(test_damaged_files),
        cmocka_unit_test(test_writers_with_equal_automatic_ids),
        cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_crashes_and_damage),
        cmocka_unit_test(test_no_memory_to_merge),
        cmocka_unit_test(test_no_memory_to_refresh_or_compact),
        cmocka_unit_test(test_no_memory_in_transactions),
        cmocka_unit_test(test_repeated_removals_take_bounded_memory),
        cmocka_unit_test(test_a_transaction_holds_the_lock_until_its_index_is_closed),
        cmocka_unit_test(test_a_suspended_transaction_moves_to_another_thread),
        cmocka_unit_test(test_a_snapshot_outlasts_a_rollback),
    };
    return cmocka_run_group_tests(tests, make_folder, remove_folder);
}
