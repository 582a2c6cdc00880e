/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_index_faults.c - an index can save again after disk errors, and after a fork during a save. It replaces system calls. */
#define _GNU_SOURCE /* ftruncate and truncate */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/index.h"
#include "temporary_file.h"

#ifdef __linux__
#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { NEVER = 1 << 30 };

static char folder[256], path[300];
static int calls_left = NEVER; /* until the disk fails */
static int lock_error;         /* what flock fails with, or 0 */
static int forks_at_sync, child_pipe[2];
static pid_t child;

/* The child does nothing but keep its inherited descriptors until the pipe closes. */
static void fork_idle_child(void) {
    char byte;
    assert_int_equal(pipe(child_pipe), 0);
    child = fork();
    if (child != 0) return;
    close(child_pipe[1]);
    _exit((int)read(child_pipe[0], &byte, 1));
}

static int disk_fails(void) {
    if (--calls_left >= 0) return 0;
    errno = EIO;
    return 1;
}

int fsync(int fd) {
    (void)fd;
    if (forks_at_sync) fork_idle_child();
    forks_at_sync = 0;
    return disk_fails() ? -1 : 0;
}

int ftruncate(int fd, off_t length) {
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return disk_fails() ? -1 : truncate(link, length);
}

int flock(int fd, int operation) {
    if (lock_error == 0) return (int)syscall(SYS_flock, fd, operation);
    errno = lock_error;
    return -1;
}

static st_index *open_index(const char *from) {
    const st_index_options options = {.struct_size = sizeof options, .path = from, .checks = 1};
    st_index *index;
    if (st_index_open(NULL, &options, &index) != ST_OK) fail_msg("%s", st_last_message());
    return index;
}

static void add(st_index *index, int64_t id) {
    const float row[2] = {(float)id, 1};
    const st_index_vectors vectors = {.struct_size = sizeof vectors, .dtype = ST_F32, .count = 1, .cols = 2, .elements = row, .ids = &id};
    assert_int_equal(st_index_add(index, &vectors, NULL), ST_OK);
}

static void save(st_index *index, const char *to) {
    if (st_index_save(index, to) != ST_OK) fail_msg("%s", st_last_message());
}

static st_index *saved_index(void) {
    st_index *index = open_index(NULL);
    for (int64_t id = 0; id < 8; id++) add(index, id);
    save(index, path);
    return index;
}

static void expect_saved(st_index *index) {
    st_index *loaded = open_index(path);
    for (int64_t id = 0; id < 16; id++) assert_int_equal(st_index_get(loaded, id, NULL), st_index_get(index, id, NULL));
    st_index_close(loaded);
}

/* Saves to a disk that fails from the given call on, and works again afterwards. */
static st_status save_with_errors(st_index *index, int working_calls) {
    calls_left = working_calls;
    const st_status status = st_index_save(index, NULL);
    calls_left = NEVER;
    return status;
}

static void test_saving_after_disk_errors(void **state) {
    (void)state;
    enum { CALLS = 4, KEEPS = 0, ADDS, REMOVES, EDITS };
    for (int i = 0; i < CALLS * CALLS * EDITS; i++) {
        const int64_t added = 8;
        int32_t changed;
        st_index *index = saved_index(), *reader = open_index(path);
        add(index, added);
        assert_int_equal(save_with_errors(index, i % CALLS), i % CALLS < 2 ? ST_E_IO : ST_OK);
        assert_int_equal(st_index_refresh(reader, NULL), ST_OK);
        assert_int_equal(st_index_refresh(index, &changed), ST_OK);
        assert_false(changed);
        if (i / CALLS / CALLS == ADDS) add(index, added + 1);
        if (i / CALLS / CALLS == REMOVES) assert_int_equal(st_index_remove(index, &added, 1, NULL), ST_OK);
        assert_int_not_equal(save_with_errors(index, i / CALLS % CALLS), ST_E_STATE);
        save(index, NULL);
        expect_saved(index);
        assert_int_equal(st_index_refresh(reader, NULL), ST_OK);
        expect_saved(reader);
        st_index_close(reader);
        st_index_close(index);
    }
}

static void test_a_save_after_a_failed_one_is_not_overwritten(void **state) {
    (void)state;
    st_index *index = saved_index();
    add(index, 8);
    assert_int_equal(save_with_errors(index, 1), ST_E_IO);
    st_index *other = open_index(path);
    add(other, 9);
    save(other, NULL);
    assert_int_equal(st_index_save(index, NULL), ST_E_STATE);
    expect_saved(other);
    assert_int_equal(st_index_refresh_with(index, ST_INDEX_KEEP_OURS, NULL), ST_OK);
    save(index, NULL);
    expect_saved(other);
    st_index_close(other);
    st_index_close(index);
}

/* The rewrite after a failed save is no foreign file to those who have read that save. */
static void test_merging_after_a_failed_save_was_read(void **state) {
    (void)state;
    st_index *index = saved_index();
    add(index, 8);
    assert_int_equal(save_with_errors(index, 1), ST_E_IO);
    st_index *other = open_index(path);
    assert_int_equal(st_index_get(other, 8, NULL), st_index_get(index, 8, NULL));
    save(index, NULL);
    add(other, 9);
    save(other, NULL);
    add(index, 9);
    expect_saved(index);
    st_index_close(other);
    st_index_close(index);
}

static ino_t inode_of_file(void) {
    struct stat about;
    assert_int_equal(stat(path, &about), 0);
    return about.st_ino;
}

/* An allocator that lets another writer append to the file, as soon as that no longer has the given inode. */
static void *append_after_rewrite(void *user, void *pointer, uint64_t old_size, uint64_t new_size) {
    ino_t *before = user;
    (void)old_size;
    if (new_size > 0 && *before != 0 && inode_of_file() != *before) {
        st_index *other = open_index(path);
        *before = 0;
        add(other, 8);
        save(other, NULL);
        st_index_close(other);
    }
    if (new_size > 0) return realloc(pointer, (size_t)new_size);
    free(pointer);
    return NULL;
}

static void test_saving_after_a_rewrite_was_extended_before_it_was_loaded(void **state) {
    (void)state;
    st_index_close(saved_index());
    ino_t before = inode_of_file();
    const st_host host = {.struct_size = sizeof host, .user = &before, .reallocate = append_after_rewrite};
    const st_context_options options = {.struct_size = sizeof options, .host = &host, .threads = 1};
    st_context *context;
    st_index *index;
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_index_open(context, &(st_index_options){.struct_size = sizeof(st_index_options), .path = path}, &index), ST_OK);
    assert_int_equal(st_index_compact(index), ST_OK);
    assert_int_equal(before, 0);
    add(index, 9);
    save(index, NULL);
    assert_int_equal(st_index_get(index, 8, NULL), st_index_get(index, 9, NULL));
    expect_saved(index);
    st_index_close(index);
    st_context_destroy(context);
}

/* An append locks the file itself. A rewrite also locks the temporary file that replaces it. */
static void test_a_forked_child_keeps_no_lock(void **state) {
    (void)state;
    for (int rewrites = 0; rewrites < 2; rewrites++) {
        st_index *index = saved_index();
        add(index, 8);
        forks_at_sync = 1;
        assert_int_equal(rewrites ? st_index_compact(index) : st_index_save(index, NULL), ST_OK);
        assert_true(!forks_at_sync && child > 0);
        add(index, 9);
        const st_status status = st_index_save(index, NULL);
        close(child_pipe[0]);
        close(child_pipe[1]);
        assert_int_equal(waitpid(child, NULL, 0), child);
        assert_int_equal(status, ST_OK);
        expect_saved(index);
        st_index_close(index);
    }
}

static int found_in_child; /* of id 8: bit 0 at first, and bit 1 after a rollback */

static void *look_in_child(void *index) {
    const pid_t looker = fork();
    if (looker == 0) {
        const int at_first = st_index_get(index, 8, NULL) == 1;
        st_index_rollback(index);
        _exit(at_first | (st_index_get(index, 8, NULL) == 1) << 1);
    }
    int status = 0;
    found_in_child = waitpid(looker, &status, 0) == looker && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    return NULL;
}

static void test_only_a_transaction_s_own_child_has_its_changes(void **state) {
    (void)state;
    st_index *index = saved_index();
    pthread_t other;
    assert_int_equal(st_index_begin(index), ST_OK);
    add(index, 8);
    look_in_child(index);
    assert_int_equal(found_in_child, 1);
    assert_int_equal(pthread_create(&other, NULL, look_in_child, index) || pthread_join(other, NULL), 0);
    assert_int_equal(found_in_child, 0);
    assert_int_equal(st_index_commit(index), ST_OK);
    look_in_child(index);
    assert_int_equal(found_in_child, 3);
    st_index_close(index);
}

static void test_a_failed_commit_is_rolled_back(void **state) {
    (void)state;
    for (int working_calls = 0; working_calls < 2; working_calls++) {
        st_index *index = saved_index();
        assert_int_equal(st_index_begin(index), ST_OK);
        add(index, 8);
        calls_left = working_calls;
        assert_int_equal(st_index_commit(index), ST_E_IO);
        calls_left = NEVER;
        save(index, NULL);
        assert_false(st_index_get(index, 8, NULL));
        expect_saved(index);
        st_index_close(index);
    }
}

static void test_a_file_system_without_locks_is_named(void **state) {
    (void)state;
    const int errors[] = {ENOSYS, ENOLCK, ENOTSUP};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        unlink(path);
        lock_error = errors[i];
        st_index *index = open_index(NULL);
        add(index, 8);
        save(index, path);
        add(index, 9);
        const st_status status = st_index_save(index, NULL);
        lock_error = 0;
        assert_int_equal(status, ST_E_IO);
        assert_non_null(strstr(st_last_message(), "has no file locks"));
        save(index, NULL);
        expect_saved(index);
        st_index_close(index);
    }
}

/* After a failed save, an index counts as a new writer. That is faster than loading the file each time. */
static void save_as_new_writers(st_index *index, int64_t first_id, int count) {
    for (int i = 0; i < count; i++) {
        add(index, first_id + i);
        assert_int_equal(save_with_errors(index, 0), ST_E_IO);
        save(index, NULL);
    }
    assert_int_equal(st_index_compact(index), ST_OK);
}

static void test_a_rewrite_remembers_4096_writers(void **state) {
    (void)state;
    st_index *busy = saved_index(), *idle = open_index(path);
    add(idle, 8);
    save(idle, NULL);
    st_index *in_time = open_index(path);
    save_as_new_writers(busy, 100, 4095);
    save(in_time, NULL);
    save_as_new_writers(busy, 10000, 1);
    assert_int_equal(st_index_save(idle, NULL), ST_E_STATE);
    assert_int_equal(st_index_refresh_with(idle, ST_INDEX_KEEP_OURS, NULL), ST_OK);
    save(idle, NULL);
    st_index_close(in_time);
    st_index_close(idle);
    st_index_close(busy);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_saving_after_disk_errors),
                                       cmocka_unit_test(test_a_save_after_a_failed_one_is_not_overwritten),
                                       cmocka_unit_test(test_merging_after_a_failed_save_was_read),
                                       cmocka_unit_test(test_saving_after_a_rewrite_was_extended_before_it_was_loaded),
                                       cmocka_unit_test(test_a_failed_commit_is_rolled_back),
                                       cmocka_unit_test(test_a_file_system_without_locks_is_named),
                                       cmocka_unit_test(test_a_rewrite_remembers_4096_writers),
                                       cmocka_unit_test(test_only_a_transaction_s_own_child_has_its_changes),
                                       cmocka_unit_test(test_a_forked_child_keeps_no_lock)};
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/notes.index", folder);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    st_remove_folder(folder);
    return failed;
}
#else
int main(void) { return puts("skipped: replacing system calls needs Linux") < 0; }
#endif
