/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_control_groups.c - limits of control groups, in folders that look like those of Linux. */
#define _GNU_SOURCE /* nftw */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "base/cgroups.h"
#include "spiraltorch/measure.h"
#include "temporary_file.h"

enum { NONE = INT32_MAX };

static char root[256];

static int remove_one(const char *path, const struct stat *about, int kind, struct FTW *place) {
    (void)about, (void)kind, (void)place;
    return remove(path);
}

/* Writes a file below the root, with its folders. */
static void put(const char *path, const char *text) {
    char full[1024];
    snprintf(full, sizeof full, "%s%s", root, path);
    for (char *slash = full + strlen(root) + 1; (slash = strchr(slash, '/')) != NULL; *slash++ = '/') {
        *slash = '\0';
        (void)mkdir(full, 0755);
    }
    st_put_file(full, text, strlen(text));
}

static int begin(void **state) {
    (void)state;
    st_temporary_folder(root);
    return 0;
}

static int end(void **state) {
    (void)state;
    return nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

#define V2(mounted)                                                                                                                        \
    "24 1 0:22 / /proc rw shared:5 - proc proc rw\n32 23 0:29 " mounted                                                                    \
    " /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"
#define V1(mounted)                                                                                                                        \
    "33 32 0:30 " mounted " /sys/fs/cgroup/cpu,cpuacct rw shared:9 - cgroup cgroup rw,cpu,cpuacct\n"                                       \
    "34 32 0:31 " mounted " /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset\n"

static void test_the_least_up_to_the_root(void **state) {
    (void)state;
    put("/proc/self/mountinfo", V2("/"));
    put("/proc/self/cgroup", "0::/user.slice/job.scope/part\n");
    assert_int_equal(st_cpu_quota(root), NONE);
    put("/sys/fs/cgroup/user.slice/cpu.max", "800000 100000\n");
    assert_int_equal(st_cpu_quota(root), 8);
    put("/sys/fs/cgroup/user.slice/job.scope/cpu.max", "250000 100000\n");
    assert_int_equal(st_cpu_quota(root), 3);
    put("/sys/fs/cgroup/user.slice/job.scope/part/cpu.max", "max 100000\n");
    assert_int_equal(st_cpu_quota(root), 3);
    put("/sys/fs/cgroup/user.slice/cpu.max", "5000 100000\n");
    assert_int_equal(st_cpu_quota(root), 1);
    put("/sys/fs/cgroup/other/cpu.max", "1000 100000\n");
    put("/proc/self/cgroup", "0::/user.slic\n"); /* which is gone, and no part of the other name */
    assert_int_equal(st_cpu_quota(root), NONE);
}

static void test_a_container(void **state) {
    (void)state;
    put("/proc/self/mountinfo", V2("/"));
    put("/proc/self/cgroup", "0::/\n");
    put("/sys/fs/cgroup/cpu.max", "200000 100000\n");
    assert_int_equal(st_cpu_quota(root), 2);
    /* A group outside of the namespace: what is mounted is all that there is to see. */
    put("/sys/fs/cgroup/a/cpu.max", "100000 100000\n");
    put("/proc/self/cgroup", "0::/../../a\n");
    assert_int_equal(st_cpu_quota(root), 2);
    /* A mount from before the namespace begins above it. */
    put("/proc/self/mountinfo", V2("/../.."));
    assert_int_equal(st_cpu_quota(root), 1);
    put("/proc/self/cgroup", "0::/a\n");
    assert_int_equal(st_cpu_quota(root), 2);
}

static void test_version_1(void **state) {
    (void)state;
    put("/proc/self/mountinfo", V1("/"));
    put("/proc/self/cgroup", "5:cpuset:/wrong\n4:cpu,cpuacct:/docker/1f\n1:name=systemd:/docker/1f\n0::/wrong\n");
    put("/sys/fs/cgroup/cpu,cpuacct/docker/1f/cpu.cfs_quota_us", "-1\n");
    put("/sys/fs/cgroup/cpu,cpuacct/docker/1f/cpu.cfs_period_us", "100000\n");
    put("/sys/fs/cgroup/cpu,cpuacct/wrong/cpu.cfs_quota_us", "1000\n");
    put("/sys/fs/cgroup/cpu,cpuacct/wrong/cpu.cfs_period_us", "100000\n");
    assert_int_equal(st_cpu_quota(root), NONE);
    put("/sys/fs/cgroup/cpu,cpuacct/docker/cpu.cfs_quota_us", "1000000\n");
    put("/sys/fs/cgroup/cpu,cpuacct/docker/cpu.cfs_period_us", "250000\n");
    assert_int_equal(st_cpu_quota(root), 4);
    /* In a container without a namespace of its own the mount is the group. */
    put("/proc/self/mountinfo", V1("/docker/1f"));
    put("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "150000\n");
    put("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "50000\n");
    assert_int_equal(st_cpu_quota(root), 3);
}

/* Both versions at once, a mount whose name has a space, and lines that are longer than any buffer. */
static void test_odd_mounts(void **state) {
    (void)state;
    enum { LONG = 20000 };
    static char mounts[LONG + 1000];
    snprintf(mounts, sizeof mounts, "20 1 0:20 / / rw - overlay overlay rw,lowerdir=%0*d\n%s%s", LONG, 0, V1("/"),
             "40 1 0:40 / /my\\040groups rw - cgroup2 none rw\n");
    put("/proc/self/mountinfo", mounts);
    put("/proc/self/cgroup", "2:cpu,cpuacct:/x\n0::/a:b\n");
    put("/sys/fs/cgroup/cpu,cpuacct/x/cpu.cfs_quota_us", "600000\n");
    put("/sys/fs/cgroup/cpu,cpuacct/x/cpu.cfs_period_us", "100000\n");
    assert_int_equal(st_cpu_quota(root), 6);
    put("/my groups/a:b/cpu.max", "500000 100000\n");
    assert_int_equal(st_cpu_quota(root), 5);
}

static void test_what_cannot_be_read(void **state) {
    (void)state;
    static const char *const texts[] = {"", "max\n", "100000\n", "-5 100000\n", "100000 0\n", "9223372036854775807 1\n", "many 1\n"};
    assert_int_equal(st_cpu_quota(root), NONE);
    put("/sys/fs/cgroup/cpu.max", "200000 100000\n");
    assert_int_equal(st_cpu_quota(root), 2); /* the usual place, where the system does not say */
    put("/proc/self/mountinfo", V2("/"));
    assert_int_equal(st_cpu_quota(root), NONE);
    put("/proc/self/cgroup", "0::/\n");
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        put("/sys/fs/cgroup/cpu.max", texts[i]);
        assert_int_equal(st_cpu_quota(root), NONE);
    }
    put("/proc/self/cgroup", "\n:\n0:\n::/\nno colon\n");
    put("/proc/self/mountinfo", "\n - \n - cgroup2 \n1 2 - cgroup2 a b\n1 2 3 / /x - cgroup \n - cgroup rw,cpu\n");
    assert_int_equal(st_cpu_quota(root), NONE);
}

static void test_memory_of_the_own_group(void **state) {
    (void)state;
    put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "7000000000\n");
    assert_int_equal(st_group_memory(root), 7000000000); /* the usual place, where the system does not say */
    put("/proc/self/mountinfo", V2("/"));
    put("/proc/self/cgroup", "0::/jobs/mine\n");
    put("/sys/fs/cgroup/jobs/mine/memory.max", "max\n");
    put("/sys/fs/cgroup/jobs/other/memory.max", "4096\n");
    assert_int_equal(st_group_memory(root), INT64_MAX);
    put("/sys/fs/cgroup/jobs/memory.max", "6000000000\n");
    assert_int_equal(st_group_memory(root), 6000000000);
    put("/sys/fs/cgroup/jobs/mine/memory.max", "5000000000\n");
    assert_int_equal(st_group_memory(root), 5000000000);
    assert_int_equal(st_cpu_quota(root), NONE);

    put("/proc/self/mountinfo", V1("/") "35 32 0:32 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n");
    put("/proc/self/cgroup", "4:memory:/mine\n3:cpu,cpuacct:/other\n");
    put("/sys/fs/cgroup/memory/other/memory.limit_in_bytes", "4096\n");
    put("/sys/fs/cgroup/memory/mine/memory.limit_in_bytes", "3000000000\n");
    assert_int_equal(st_group_memory(root), 3000000000);
    assert_in_range(st_process_memory(), 1, st_group_memory(""));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(test_the_least_up_to_the_root, begin, end),
                                       cmocka_unit_test_setup_teardown(test_a_container, begin, end),
                                       cmocka_unit_test_setup_teardown(test_version_1, begin, end),
                                       cmocka_unit_test_setup_teardown(test_memory_of_the_own_group, begin, end),
                                       cmocka_unit_test_setup_teardown(test_odd_mounts, begin, end),
                                       cmocka_unit_test_setup_teardown(test_what_cannot_be_read, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
