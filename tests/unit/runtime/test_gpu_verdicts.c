/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_gpu_verdicts.c - recording a GPU's verdict keeps those of the others, also if processes record at the same time. */
#define _GNU_SOURCE /* setenv */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/memory.h"
#include "engine/gpu_verdicts.h"
#include "temporary_file.h"

static char home[256];
static const char *driver = "";

static int open_home(void **state) {
    (void)state;
    st_temporary_folder(home);
    return setenv("SPIRALTORCH_HOME", home, 1);
}

static int close_home(void **state) {
    (void)state;
    st_remove_folder(home);
    return unsetenv("SPIRALTORCH_HOME");
}

static st_device_info gpu_of(int number) {
    st_device_info gpu = {.struct_size = sizeof gpu, .backend = "cuda", .available = 1, .caps = st_caps_cuda(32, 1024)};
    snprintf(gpu.name, sizeof gpu.name, "GPU number %d", number);
    snprintf(gpu.driver, sizeof gpu.driver, "%s", driver);
    return gpu;
}

static st_status record(int number, int32_t verdict) {
    const st_device_info gpu = gpu_of(number);
    return st_device_record_verdict(&gpu, verdict);
}

static int32_t recorded(int number) {
    const st_device_info gpu = gpu_of(number);
    st_host host;
    st_gpu_verdicts verdicts;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_gpu_verdicts_load(&host, NULL, &verdicts), ST_OK);
    return st_verdict_of(&verdicts, st_verdict_key(gpu.backend, gpu.name), gpu.driver);
}

static void test_a_full_file_drops_the_oldest(void **state) {
    (void)state;
    for (int number = 0; number < ST_MAX_VERDICTS; number++) assert_int_equal(record(number, ST_VERDICT_PASSED), ST_OK);
    assert_int_equal(record(1, ST_VERDICT_FAILED), ST_OK);
    assert_int_equal(recorded(0), ST_VERDICT_PASSED); /* a replaced verdict needs no new line */
    assert_int_equal(record(ST_MAX_VERDICTS, ST_VERDICT_TUNED), ST_OK);
    assert_int_equal(recorded(0), ST_VERDICT_NONE);
    assert_int_equal(recorded(1), ST_VERDICT_FAILED);
    assert_int_equal(recorded(2), ST_VERDICT_PASSED);
    assert_int_equal(recorded(ST_MAX_VERDICTS), ST_VERDICT_TUNED);
}

static void test_only_an_approval_ends_with_its_driver(void **state) {
    (void)state;
    enum { UNNAMED, PASSED, TUNED, FAILED };
    driver = "";
    assert_int_equal(record(UNNAMED, ST_VERDICT_PASSED), ST_OK);
    driver = "550.54, CUDA 12.4";
    assert_int_equal(record(PASSED, ST_VERDICT_PASSED), ST_OK);
    assert_int_equal(record(TUNED, ST_VERDICT_TUNED), ST_OK);
    assert_int_equal(record(FAILED, ST_VERDICT_FAILED), ST_OK);
    assert_int_equal(recorded(PASSED), ST_VERDICT_PASSED);
    driver = "560.28\nbeta";
    assert_int_equal(recorded(PASSED), ST_VERDICT_OUTDATED);
    assert_int_equal(recorded(TUNED), ST_VERDICT_OUTDATED);
    for (int number = UNNAMED; number <= FAILED; number++) assert_int_equal(record(number, ST_VERDICT_TUNED), ST_OK);
    assert_int_equal(recorded(UNNAMED), ST_VERDICT_PASSED);
    assert_int_equal(recorded(PASSED), ST_VERDICT_TUNED);
    assert_int_equal(recorded(TUNED), ST_VERDICT_TUNED);
    assert_int_equal(recorded(FAILED), ST_VERDICT_FAILED);
}

static void test_processes_lose_no_record(void **state) {
    (void)state;
    enum { PROCESSES = 8 };
    int start[2];
    assert_int_equal(pipe(start), 0);
    for (int first = 0; first < PROCESSES; first++) {
        const pid_t child = fork();
        assert_true(child >= 0);
        if (child > 0) continue;
        close(start[1]);
        int has_failed = read(start[0], &(char){0}, 1) != 0; /* returns when all have started */
        for (int number = first; number < ST_MAX_VERDICTS; number += PROCESSES) has_failed |= record(number, ST_VERDICT_FAILED) != ST_OK;
        _exit(has_failed);
    }
    close(start[0]);
    close(start[1]);
    for (int i = 0, status; i < PROCESSES; i++) assert_true(wait(&status) > 0 && status == 0);
    for (int number = 0; number < ST_MAX_VERDICTS; number++) assert_int_equal(recorded(number), ST_VERDICT_FAILED);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(test_a_full_file_drops_the_oldest, open_home, close_home),
                                       cmocka_unit_test_setup_teardown(test_only_an_approval_ends_with_its_driver, open_home, close_home),
                                       cmocka_unit_test_setup_teardown(test_processes_lose_no_record, open_home, close_home)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
