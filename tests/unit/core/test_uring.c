/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_uring.c - the kernel reads blocks ahead, whole and in order, and says which it could not read. */
#define _GNU_SOURCE /* memfd_create */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/memory.h"
#include "failing_host.h"
#include "io/uring.h"

enum { BYTES = 100000, OFFSET = 77 };

static unsigned char byte_at(int64_t place) { return (unsigned char)(place * 131 >> 3); }

static int make_file(void) {
    static unsigned char text[OFFSET + BYTES];
    const int file = memfd_create("blocks", MFD_CLOEXEC);
    for (int i = 0; i < OFFSET + BYTES; i++) text[i] = byte_at(i);
    assert_true(file >= 0 && write(file, text, sizeof text) == (ssize_t)sizeof text);
    return file;
}

static st_uring *open_or_skip(const st_host *host, int file, size_t block_bytes) {
    st_uring *uring = st_uring_open(host, file, OFFSET, BYTES, block_bytes, 4);
    if (uring == NULL) {
        print_message("no io_uring here\n");
        close(file);
        skip();
    }
    return uring;
}

static void test_blocks_come_in_order(void **state) {
    (void)state;
    static const size_t sizes[] = {1000, 4096, 33333, BYTES, 2 * BYTES, BYTES / 4};
    st_host host;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    for (size_t s = 0; s < sizeof sizes / sizeof sizes[0]; s++) {
        const int file = make_file();
        st_uring *uring = open_or_skip(&host, file, sizes[s]);
        int64_t place = OFFSET;
        size_t bytes = 0;
        int good = 0;
        for (unsigned char *block; (block = st_uring_next(uring, &bytes, &good)) != NULL;) {
            assert_true(good && bytes <= sizes[s]);
            for (size_t i = 0; i < bytes; i++) assert_int_equal(block[i], byte_at(place++));
            memset(block + bytes, 0, 4); /* the spare bytes */
        }
        assert_int_equal(place, OFFSET + BYTES);
        assert_null(st_uring_next(uring, &bytes, &good));
        assert_int_equal(bytes, 0);
        st_uring_close(uring);
        close(file);
    }
    st_uring_close(NULL);
}

static void test_what_is_missing_is_said(void **state) {
    (void)state;
    st_host host;
    size_t bytes = 0;
    int good = 1;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    const int file = make_file();
    assert_int_equal(ftruncate(file, OFFSET + 1500), 0);
    st_uring *uring = open_or_skip(&host, file, 1000);
    assert_non_null(st_uring_next(uring, &bytes, &good));
    assert_true(good);
    assert_non_null(st_uring_next(uring, &bytes, &good));
    assert_true(!good && bytes == 1000);
    st_uring_close(uring); /* with reads under way */
    close(file);
}

static void test_refusals(void **state) {
    (void)state;
    const int file = make_file();
    st_failing_host failing;
    for (int nth = 1; nth <= 2; nth++) {
        st_failing_host_open(&failing, nth);
        assert_null(st_uring_open(&failing.host, file, 0, BYTES, 1000, 0));
        assert_true(st_failing_host_close(&failing));
    }
    /* A system that gives no more files gives no ring either. */
    struct rlimit before, none;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    none = before;
    none.rlim_cur = 0;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    st_failing_host_open(&failing, 0);
    st_uring *uring = st_uring_open(&failing.host, file, 0, BYTES, 1000, 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_null(uring);
    assert_true(st_failing_host_close(&failing));
    close(file);
}

/* From now on this process may make rings, and not use them. */
static int give_up_use(void) {
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_io_uring_enter, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    const struct sock_fprog program = {.len = sizeof steps / sizeof steps[0], .filter = steps};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

/* 0 where no ring is given, and nothing waits. */
static int open_where_use_is_refused(int file) {
    st_host host;
    size_t bytes;
    int good;
    if (!give_up_use()) return 0;
    if (st_host_resolve(NULL, &host) != ST_OK) return 1;
    st_uring *uring = st_uring_open(&host, file, 0, BYTES, 1000, 0);
    if (uring == NULL) return 0;
    (void)st_uring_next(uring, &bytes, &good);
    return 1;
}

/* 0 where blocks that were begun before come whole, all others are said not to have been read, and nothing waits. */
static int go_on_where_use_is_refused(int file) {
    st_host host;
    size_t bytes;
    int good, read_blocks = 0;
    int64_t place = OFFSET;
    if (st_host_resolve(NULL, &host) != ST_OK) return 1;
    st_uring *uring = st_uring_open(&host, file, OFFSET, BYTES, 1000, 0);
    if (uring == NULL || st_uring_next(uring, &bytes, &good) == NULL || !good || !give_up_use()) return uring != NULL;
    place += 1000;
    for (unsigned char *block; (block = st_uring_next(uring, &bytes, &good)) != NULL; place += (int64_t)bytes) {
        read_blocks += good;
        for (size_t i = 0; good && i < bytes; i++)
            if (block[i] != byte_at(place + (int64_t)i)) return 2;
    }
    st_uring_close(uring);
    return place != OFFSET + BYTES || read_blocks > 3;
}

static void run_apart(int (*run)(int file)) {
    const int file = make_file();
    const pid_t child = fork();
    int status = 1;
    if (child == 0) {
        alarm(900);
        _exit(run(file));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    close(file);
}

static void test_a_ring_that_may_not_be_used(void **state) {
    (void)state;
    run_apart(open_where_use_is_refused);
    run_apart(go_on_where_use_is_refused);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocks_come_in_order),
        cmocka_unit_test(test_what_is_missing_is_said),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_a_ring_that_may_not_be_used),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
