/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_command.c - spiraltorch check. The main thread shows progress, watches the thread that uses the device, and prints the report. */
#define _GNU_SOURCE /* nanosleep, setenv */
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "check/check_runner.h"
#include "commands.h"
#include "support/clock.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/progress.h"

enum { DEFAULT_TIMEOUT = 90, GRACE_SECONDS = 2, POLL_NS = 20000000, STACK_BYTES = 16 << 20 };

static _Atomic int crash_signal;

static void sleep_briefly(void) { nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL); }

#ifdef _WIN32
static void catch_crashes(void) {}
#else
static pthread_t main_thread;

/* Parks the thread that crashed, so that the main thread can print the report. */
static void on_crash(int number) {
    if (pthread_equal(pthread_self(), main_thread)) _exit(128 + number);
    atomic_store(&crash_signal, number);
    for (;;) pause();
}

static void catch_crashes(void) {
    static const int signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT};
    struct sigaction action = {.sa_handler = on_crash};
    main_thread = pthread_self();
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) sigaction(signals[i], &action, NULL);
}
#endif

/* Shader compilers need a large stack. */
static int start_runner(st_check_runner *runner, pthread_t *thread) {
    pthread_attr_t attributes;
    if (pthread_attr_init(&attributes) != 0) return 0;
    const int has_started =
        pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0 && pthread_create(thread, &attributes, st_check_run, runner) == 0;
    pthread_attr_destroy(&attributes);
    return has_started;
}

/* Whether the current step has crashed or taken too long, which is then reported. The caller holds the lock. */
static int is_stuck(st_check_runner *runner, int64_t timeout, double ns_since_interrupt) {
    char message[128];
    if (atomic_load(&crash_signal) != 0)
        snprintf(message, sizeof message, "the process crashed with signal %d", atomic_load(&crash_signal));
    else if (st_cli_now() - runner->step_start > (double)timeout * 1e9)
        snprintf(message, sizeof message, "the device hung: no answer within %lld s (a slow one needs a larger --timeout)",
                 (long long)timeout);
    else if (ns_since_interrupt > GRACE_SECONDS * 1e9)
        snprintf(message, sizeof message, "the device gave no answer within %d s", GRACE_SECONDS);
    else
        return 0;
    st_check_fail_step(runner, message);
    return 1;
}

/* Waits until the runner is done or stuck, and returns with its lock held. */
static void watch(st_check_runner *runner, int64_t timeout, int is_quiet) {
    st_progress progress = {0};
    double last_uninterrupted = st_cli_now();
    for (;;) {
        if (!st_cli_interrupted()) last_uninterrupted = st_cli_now();
        pthread_mutex_lock(&runner->lock);
        if (runner->is_done || is_stuck(runner, timeout, st_cli_now() - last_uninterrupted)) break;
        const int done = runner->done_cases, all = runner->all_cases;
        pthread_mutex_unlock(&runner->lock);
        if (all > 0 && progress.total == 0) st_progress_start(&progress, is_quiet, "checking", NULL, all);
        if (all > 0) st_progress_add(&progress, done - progress.done);
        sleep_briefly();
    }
    st_progress_hide(&progress);
}

/* Records a hardware GPU's verdict, and returns what that means for auto. Only a whole check can pass, but any case can fail. */
static const char *record_verdict(const st_check_runner *runner) {
    const st_check_report *report = &runner->report;
    const int has_failed = st_check_failures(report) > 0;
    if (!report->device.available) return "It cannot be used.";
    if (report->device.caps.backend == ST_BACKEND_CPU) return "`auto` uses a GPU only after it has passed this check.";
    if (report->device.software) return "`auto` never uses a software adapter.";
    if (st_cli_interrupted() || (!has_failed && (runner->only != NULL || !report->is_complete)))
        return "Only a whole check changes whether `auto` uses it.";
    if (st_device_record_verdict(&report->device, has_failed ? ST_VERDICT_FAILED : ST_VERDICT_PASSED) != ST_OK)
        return "This could not be saved, so `auto` is unchanged. Set `SPIRALTORCH_HOME` to a writable folder.";
    if (has_failed) return "`auto` skips it until it passes, unless `ST_DEVICE_AUTO_PRIORITIES` names it.";
    return "`auto` may now use it where it should beat the CPU. To prevent that, set `ST_DEVICE_AUTO_PRIORITIES=cpu`.";
}

static int print_reports(const st_check_runner *runners, int count, int as_json) {
    const st_check_report *reports[ST_CHECK_MAX_DEVICES];
    int failures = 0;
    if (runners->all_cases == 0)
        return st_cli_usage("check", "--only %s: %s has no such case%s; give a group from a report, such as topk, median or sort",
                            runners->only, runners->report.device.id, runners->report.is_quick ? " with --quick" : "");
    for (int i = 0; i < count; i++) {
        reports[i] = &runners[i].report;
        failures += st_check_failures(reports[i]);
    }
    if (as_json)
        st_check_print_json(reports, count);
    else
        st_check_print_markdown(reports, count);
    if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
    return failures > 0 ? ST_CLI_FAILED : ST_CLI_OK;
}

/* Returns 0 if no thread could be started. A runner that is stuck keeps its thread, and stays locked. */
static int check_device(st_check_runner *runner, int64_t timeout, int is_quiet) {
    const double start = st_cli_now();
    pthread_t thread;
    snprintf(runner->report.device.id, sizeof runner->report.device.id, "%s", runner->device != NULL ? runner->device : "");
    snprintf(runner->step, sizeof runner->step, "open");
    runner->step_start = start;
    runner->all_cases = -1;
    pthread_mutex_init(&runner->lock, NULL);
    if (!start_runner(runner, &thread)) return 0;
    watch(runner, timeout, is_quiet);
    runner->report.seconds = (st_cli_now() - start) * 1e-9;
    snprintf(runner->report.auto_status, sizeof runner->report.auto_status, "%s", record_verdict(runner));
    if (!runner->is_done) return 1;
    pthread_mutex_unlock(&runner->lock);
    pthread_join(thread, NULL);
    pthread_mutex_destroy(&runner->lock);
    return 1;
}

/* The first runner finds the devices for the others. After a hang or a crash, the process is not fit to check more. */
static int run_checks(st_check_runner runners[ST_CHECK_MAX_DEVICES], int64_t timeout, int as_json, int is_quiet) {
    const int is_quick = runners->report.is_quick; /* as the user asked */
    int count = 0;
    catch_crashes();
    for (;;) {
        if (!check_device(&runners[count], timeout, is_quiet)) return st_cli_fail("check", "cannot start a thread");
        if (!runners[count++].is_done || st_cli_interrupted() || count >= runners->defaults.count) break;
        runners[count].device = runners->defaults.ids[count];
        runners[count].only = runners->only;
        runners[count].is_default = 1;
        runners[count].report.is_quick = is_quick;
    }
    const int status = print_reports(runners, count, as_json);
    if (runners[count - 1].is_done) return status;
    fflush(stdout);
    _exit(status); /* a driver's exit handlers would wait for the thread that is stuck */
}

/* The library has its own limit for WebGPU devices, which must not end a case early. `timeout` is 0 without --timeout. */
static int64_t apply_timeout(int64_t timeout) {
    const int64_t seconds = timeout > 0 ? timeout : DEFAULT_TIMEOUT;
    const char *by_user = getenv("ST_WGPU_TIMEOUT");
    char text[32];
    snprintf(text, sizeof text, "%lld", (long long)seconds + GRACE_SECONDS);
    if (timeout > 0 || by_user == NULL || by_user[0] == '\0') setenv("ST_WGPU_TIMEOUT", text, 1);
    return seconds;
}

/* A dump that cannot be written would fail every case, and with them a healthy GPU. */
static int check_dump_folder(void) {
    const char *folder = getenv("ST_GPU_DUMP");
    char path[4096];
    if (folder == NULL || folder[0] == '\0') return ST_CLI_OK;
    (void)mkdir(folder, 0777);
    snprintf(path, sizeof path, "%s/launches.txt", folder);
    FILE *file = fopen(path, "ab");
    if (file != NULL && fclose(file) == 0) return ST_CLI_OK;
    return st_cli_usage("check", "ST_GPU_DUMP: cannot write to %.200s (%s); name a writable folder, or unset it", folder, strerror(errno));
}

int st_cli_check(int argc, char **argv) {
    const char *device = NULL, *only = NULL;
    int32_t is_quick = 0, as_json = 0, is_quiet = 0;
    int64_t timeout = 0;
    const st_option options[] = {
        {"quick", 0, ST_OPTION_FLAG, NULL, "run the default kernels, and time smaller arrays", &is_quick, 0, 0, NULL, NULL},
        {"only", 0, ST_OPTION_TEXT, "NAME", "run one case or group, such as topk/radix/f32 or matmul", &only, 0, 0, NULL, NULL},
        {"timeout", 0, ST_OPTION_NUMBER, "SECONDS", "report a hang if one case takes longer (default: 90)", &timeout, 1, 86400, NULL, NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object, with every case", &as_json, 0, 0, NULL, NULL},
        {"quiet", 'q', ST_OPTION_FLAG, NULL, "show no progress", &is_quiet, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = "check",
        .usage = "[options] [DEVICE]",
        .about = "Verifies and times a device, and prints a Markdown report to paste into an issue.\n"
                 "DEVICE is an id such as wgpu:0 or cpu. The default is one GPU of each backend, or\n"
                 "the CPU if there is none. On the CPU, each instruction set is checked.\n"
                 "A software adapter gets the quick check unless it is named.\n"
                 "Device auto uses a GPU only after it has passed.\n",
        .notes = "The report contains no user names or paths, and nothing is sent anywhere. The exit\n"
                 "status is 1 if a result is wrong, or if the device is missing, lost or hung.\n",
        .examples = "  spiraltorch check\n  spiraltorch check wgpu:0 --quick\n  spiraltorch check cpu --json\n",
        .options = options,
        .option_count = sizeof options / sizeof options[0],
        .operand = "DEVICE",
        .operands_high = 1,
    };
    int status = st_options_read(&command, argc, argv, &device);
    if (status == ST_CLI_OK) status = check_dump_folder();
    if (status != ST_CLI_OK) return status;
    st_check_runner *runner = calloc(ST_CHECK_MAX_DEVICES, sizeof *runner);
    if (runner == NULL) return st_cli_fail("check", "out of memory");
    runner->device = device != NULL && strcmp(device, "auto") == 0 ? NULL : device;
    runner->is_default = runner->device == NULL;
    runner->only = only;
    runner->report.is_quick = is_quick;
    status = run_checks(runner, apply_timeout(timeout), as_json, is_quiet);
    free(runner);
    return status;
}
