/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_leftovers.c - temporary files of killed writers go with the next one in their folder; what is in use, or another's, stays. */
#define _GNU_SOURCE /* symlink and fork */
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/memory.h"
#include "io/whole_file.h"
#include "spiraltorch/spiraltorch.h"
#include "temporary_file.h"

static char folder[256], path[300];

static int begin(void **state) {
    (void)state;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/result", folder);
    return 0;
}

static int end(void **state) {
    (void)state;
    st_remove_folder(folder);
    return 0;
}

static void write_result(void) { assert_int_equal(st_file_write(NULL, path, "new", 3), ST_OK); }

/* A writer that stops with a name and no end, as between naming its file and renaming it. */
static pid_t start_writer(void) {
    int files[2];
    char ready;
    assert_int_equal(pipe(files), 0);
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        st_host host;
        st_whole_file whole;
        if (st_host_resolve(NULL, &host) != ST_OK || st_whole_file_create(&host, path, 0, &whole) != ST_OK) _exit(1);
        if (st_whole_file_write(&whole, 0, "part", 4) != ST_OK || write(files[1], "", 1) != 1) _exit(1);
        for (;;) pause();
    }
    close(files[1]);
    assert_int_equal(read(files[0], &ready, 1), 1);
    close(files[0]);
    return child;
}

static void test_a_killed_writer(void **state) {
    (void)state;
    const pid_t writer = start_writer();
    assert_int_equal(st_count_files(folder), 1);
    write_result();
    assert_int_equal(st_count_files(folder), 2); /* it is being written */
    assert_int_equal(kill(writer, SIGKILL), 0);
    assert_int_equal(waitpid(writer, NULL, 0), writer);
    assert_int_equal(st_count_files(folder), 2);
    write_result();
    assert_int_equal(st_count_files(folder), 1);
}

static int put(const char *name) {
    char full[400];
    snprintf(full, sizeof full, "%s/%s", folder, name);
    st_put_file(full, "x", 1);
    const int file = open(full, O_RDWR | O_CLOEXEC);
    assert_true(file >= 0);
    return file;
}

static int is_there(const char *name) {
    char full[400];
    struct stat about;
    snprintf(full, sizeof full, "%s/%s", folder, name);
    return lstat(full, &about) == 0;
}

static void test_what_stays(void **state) {
    (void)state;
    static const char *const names[] = {".spiraltorch-0123456789abcdef.tmp", ".spiraltorch-0123456789abcdef-0123456789abcdef.part",
                                        ".spiraltorch-notes", "spiraltorch-0123456789abcdef.tmp", ".spiraltorch-.part.txt"};
    char mine[ST_TEMPORARY_NAME_BYTES], link[400], target[400];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) close(put(names[i]));
    /* A link with the name of a leftover, to a file that nobody has locked. */
    st_temporary_name(mine, 1, link, 0);
    snprintf(link, sizeof link, "%s/%s", folder, mine);
    snprintf(target, sizeof target, "%s/%s", folder, names[2]);
    assert_int_equal(symlink(target, link), 0);
    write_result();
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) assert_true(is_there(names[i]));
    assert_true(is_there(mine));
    assert_int_equal(unlink(link), 0);
    /* Another's, which only root can make, and has the right to remove. */
    const int theirs = put(mine);
    if (fchown(theirs, 12345, (gid_t)-1) == 0) {
        write_result();
        assert_true(is_there(mine));
        assert_int_equal(fchown(theirs, geteuid(), (gid_t)-1), 0);
    }
    close(theirs);
    write_result();
    assert_false(is_there(mine));
}

/* Names from before there were locks, and of other systems: after a day without a change, but for what somebody has locked. */
static void test_a_day(void **state) {
    (void)state;
    static const char *const names[] = {".spiraltorch-0123456789abcdef.tmp", ".spiraltorch-0123456789abcdef-0123456789abcdef.part",
                                        ".spiraltorch-1123456789abcdef.tmp"};
    const int64_t now = time(NULL);
    const int here = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < 2; i++) close(put(names[i]));
    const int locked = put(names[2]);
    assert_int_equal(flock(locked, LOCK_EX), 0);
    st_leftovers_remove(here, now + 23 * 3600);
    assert_int_equal(st_count_files(folder), 3);
    st_leftovers_remove(here, now + 25 * 3600);
    assert_int_equal(st_count_files(folder), 1);
    assert_true(is_there(names[2]));
    close(locked);
    st_leftovers_remove(here, now + 25 * 3600);
    assert_int_equal(st_count_files(folder), 0);
    close(here);
}

/* Two that look at once, while others write: each result is whole, and nothing is left. */
enum { WRITERS = 4, ROUNDS = 150 };

static void *write_often(void *name) {
    st_host host;
    int64_t failures = st_host_resolve(NULL, &host) != ST_OK;
    for (int i = 0; i < ROUNDS; i++) {
        st_whole_file whole;
        const int begun = st_whole_file_create(&host, name, i % 2, &whole) == ST_OK;
        failures += !begun || st_whole_file_write(&whole, 0, name, strlen(name)) != ST_OK ||
                    st_whole_file_commit(&host, &whole, (int64_t)strlen(name)) != ST_OK;
    }
    return (void *)(intptr_t)failures;
}

static void test_writers_at_once(void **state) {
    (void)state;
    pthread_t threads[WRITERS];
    static char names[WRITERS][300];
    for (int i = 0; i < WRITERS; i++) {
        snprintf(names[i], sizeof names[i], "%s/%d", folder, i);
        assert_int_equal(pthread_create(&threads[i], NULL, write_often, names[i]), 0);
    }
    for (int i = 0; i < WRITERS; i++) {
        void *failures;
        assert_int_equal(pthread_join(threads[i], &failures), 0);
        assert_null(failures);
        size_t bytes;
        char *content = st_get_file(names[i], &bytes);
        assert_string_equal(content, names[i]);
        free(content);
    }
    assert_int_equal(st_count_files(folder), WRITERS);
}

/* A child that ends its copy of a writer leaves the parent's file. */
static void test_a_fork_while_writing(void **state) {
    (void)state;
    st_host host;
    st_whole_file whole;
    int status = 1;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_whole_file_create(&host, path, 0, &whole), ST_OK);
    const pid_t child = fork();
    if (child == 0) {
        st_whole_file_discard(&host, &whole);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(st_whole_file_write(&whole, 0, "abc", 3), ST_OK);
    assert_int_equal(st_whole_file_commit(&host, &whole, 3), ST_OK);
    assert_true(is_there("result"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_killed_writer, begin, end), cmocka_unit_test_setup_teardown(test_what_stays, begin, end),
        cmocka_unit_test_setup_teardown(test_a_day, begin, end), cmocka_unit_test_setup_teardown(test_writers_at_once, begin, end),
        cmocka_unit_test_setup_teardown(test_a_fork_while_writing, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
