/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_sync_file.c - st_sync_file on a system that has F_FULLFSYNC. It replaces fcntl and fsync, so that it runs on any system. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#ifndef F_FULLFSYNC
#define F_FULLFSYNC 51
#endif

enum { DESCRIPTOR = 7 };

static int full_sync_error, plain_syncs;

static int fake_fcntl(int file, int command) {
    assert_int_equal(file, DESCRIPTOR);
    assert_int_equal(command, F_FULLFSYNC);
    errno = full_sync_error;
    return full_sync_error == 0 ? 0 : -1;
}

static int fake_fsync(int file) {
    assert_int_equal(file, DESCRIPTOR);
    plain_syncs++;
    return 0;
}

#undef fcntl
#undef fsync
#define fcntl fake_fcntl
#define fsync fake_fsync
#include "io/sync_file.h"

static void test_only_a_file_system_without_full_syncs_gets_fsync(void **state) {
    (void)state;
    static const struct {
        int error, result, plain_syncs;
    } cases[] = {{0, 0, 0}, {ENOTSUP, 0, 1}, {ENOTTY, 0, 1}, {EINVAL, 0, 1}, {EIO, -1, 0}, {ENOSPC, -1, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        full_sync_error = cases[i].error;
        plain_syncs = 0;
        const int result = st_sync_file(DESCRIPTOR);
        if (result != 0) assert_int_equal(errno, cases[i].error);
        assert_int_equal(result, cases[i].result);
        assert_int_equal(plain_syncs, cases[i].plain_syncs);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_a_file_system_without_full_syncs_gets_fsync)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
