/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_runner.c - finds the device, and runs its cases: once on a GPU, and on the CPU once for each instruction set. */
#define _GNU_SOURCE /* setenv */
#include "check/check_runner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "spiraltorch/measure.h"
#include "spiraltorch/plan.h"
#include "support/clock.h"
#include "support/interrupt.h"

/* From the best instruction set down, with the value of cpu_disable that makes it the best. */
static const struct {
    const char *name, *disabled;
} instruction_sets[] = {{"avx512", ""}, {"avx2", "avx512"}, {"sse42", "avx2"}, {"neon", ""}, {"portable", "avx2,neon"}};

enum { INSTRUCTION_SETS = sizeof instruction_sets / sizeof instruction_sets[0] };

typedef struct worker {
    st_check_runner *runner;
    st_check_target target;
    st_device_info device;
    st_check_list comparisons, timings;
    int is_counting; /* cases are only counted, not run */
    int counted;
    int is_stopped; /* by Ctrl-C, or because the device cannot go on */
    int skips_self_check;
} worker;

/* ---- the report ---- */

static void begin_step(st_check_runner *runner, const char *step) {
    pthread_mutex_lock(&runner->lock);
    snprintf(runner->step, sizeof runner->step, "%s", step);
    runner->step_start = st_cli_now();
    pthread_mutex_unlock(&runner->lock);
}

/* Ctrl-C also ends a compiler and cuts waits short, so an error after it is not the device's. A wrong result is. */
static void append(st_check_report *report, const st_check_result *result) {
    st_check_result *added = &report->results[report->count++];
    *added = *result;
    if (result->verdict == ST_CHECK_ERROR && st_cli_interrupted()) {
        added->verdict = ST_CHECK_SKIPPED;
        snprintf(added->detail, sizeof added->detail, "interrupted: %.360s", result->detail);
    }
    st_check_remove_paths(added->detail);
}

void st_check_fail_step(st_check_runner *runner, const char *message) {
    st_check_result result = {.verdict = ST_CHECK_ERROR};
    snprintf(result.name, sizeof result.name, "%s", runner->step);
    snprintf(result.detail, sizeof result.detail, "%s", message);
    append(&runner->report, &result);
}

/* Records the library's last error. */
static void fail_step(st_check_runner *runner) {
    pthread_mutex_lock(&runner->lock);
    st_check_fail_step(runner, st_last_message());
    pthread_mutex_unlock(&runner->lock);
}

static void add_note(st_check_runner *runner, const char *subject, const char *text) {
    st_check_report *report = &runner->report;
    pthread_mutex_lock(&runner->lock);
    if (report->note_count < ST_CHECK_MAX_NOTES) {
        snprintf(report->notes[report->note_count], ST_CHECK_TEXT_BYTES, "%s: %s", subject, text);
        st_check_remove_paths(report->notes[report->note_count++]);
    }
    pthread_mutex_unlock(&runner->lock);
}

/* ---- the device ---- */

/* Prints warnings as the library would, except that of a slow rule: the checks set such rules on purpose. */
static void print_warning(void *user, const char *text) {
    static const char slow_rule[] = "slow rule: ";
    const char *destination = getenv("ST_WARNINGS");
    (void)user;
    if (destination == NULL || strcmp(destination, "stderr") != 0 || strncmp(text, slow_rule, sizeof slow_rule - 1) == 0) return;
    fprintf(stderr, "spiraltorch: warning: %s\n", text);
}

/* The user's cpu_disable stays in effect. */
static st_status open_context(worker *w, const char *disabled) {
    static const st_host host = {.struct_size = sizeof host, .warn = print_warning};
    const char *by_user = getenv("ST_CPU_DISABLE");
    char list[256];
    snprintf(list, sizeof list, "%s%s%s", disabled, by_user != NULL && disabled[0] != '\0' ? "," : "", by_user != NULL ? by_user : "");
    const st_context_options options = {.struct_size = sizeof options, .host = &host, .cpu_disable = list};
    st_context_destroy(w->target.context);
    return st_context_create(&options, &w->target.context);
}

/* In the order in which they are checked. A GPU that cannot be used has a name, and fails with the remedy when it is opened. */
enum { HARDWARE, UNUSABLE, SOFTWARE, ABSENT };

static int class_of(const st_device_info *info) {
    if (!info->available) return info->name[0] != '\0' ? UNUSABLE : ABSENT;
    return info->software ? SOFTWARE : HARDWARE;
}

/* Finds the best device of each backend, by the backend's number. Metal's devices also appear under WebGPU's ids. */
static st_status find_gpus(st_context *context, st_device_info best[ST_BACKEND_MPS + 1]) {
    for (int32_t i = 1; i < st_device_count(context); i++) {
        st_device_info info = {.struct_size = sizeof info};
        const st_status status = st_device_at(context, i, &info);
        if (status != ST_OK) return status;
        st_device_info *kept = &best[info.caps.backend];
        if (strcmp(info.backend, "wgpu") == 0 && info.caps.backend == ST_BACKEND_MPS) continue;
        if (kept->id[0] == '\0' || class_of(&info) < class_of(kept)) *kept = info;
    }
    return ST_OK;
}

/* Lists one device of each GPU backend that has any, or else the CPU. */
static st_status list_default_devices(worker *w, st_check_devices *list) {
    st_device_info best[ST_BACKEND_MPS + 1] = {0};
    int has_hardware = 0;
    const st_status status = find_gpus(w->target.context, best);
    if (status != ST_OK) return status;
    for (int wanted = HARDWARE; wanted < ABSENT; wanted++)
        for (int32_t backend = ST_BACKEND_WGPU; backend <= ST_BACKEND_MPS; backend++) {
            const st_device_info *info = &best[backend];
            if (class_of(info) != wanted) continue;
            if (wanted == UNUSABLE && backend == ST_BACKEND_HIP && has_hardware) /* most AMD GPUs that WebGPU serves have no ROCm */
                add_note(w->runner, info->id, info->reason);
            else
                memcpy(list->ids[list->count++], info->id, sizeof info->id);
            has_hardware |= wanted != SOFTWARE;
        }
    if (has_hardware) return ST_OK;
    add_note(w->runner, "no hardware GPU was found",
             list->count > 0 ? "this report is of a software adapter" : "this report is of the CPU");
    for (int32_t backend = ST_BACKEND_WGPU; backend <= ST_BACKEND_MPS; backend++)
        if (!best[backend].available && best[backend].id[0] != '\0') add_note(w->runner, best[backend].id, best[backend].reason);
    if (list->count == 0) snprintf(list->ids[list->count++], sizeof list->ids[0], "cpu");
    return ST_OK;
}

/* Planning resolves aliases such as "wgpu", and explains why a device is unavailable. */
static st_status find_named_device(worker *w, const char *name) {
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 1, 1, 1);
    st_status status = st_plan_request(w->target.context, &request, name, NULL, &plan);
    for (int32_t i = 0; status == ST_OK && strcmp(w->device.id, plan.device) != 0; i++)
        status = st_device_at(w->target.context, i, &w->device);
    return status;
}

static st_status find_device(worker *w) {
    st_check_runner *runner = w->runner;
    st_device_info cpu = {.struct_size = sizeof cpu};
    st_status status = open_context(w, "");
    if (status == ST_OK) status = st_device_at(w->target.context, 0, &cpu);
    st_check_devices defaults = {0};
    if (status == ST_OK && runner->device == NULL) status = list_default_devices(w, &defaults);
    if (status == ST_OK) status = find_named_device(w, runner->device != NULL ? runner->device : defaults.ids[0]);
    w->target.device = w->device.id;
    w->target.backend = w->device.caps.backend;
    w->target.is_cpu = w->device.caps.backend == ST_BACKEND_CPU;
    w->device.reason[0] = '\0';
    pthread_mutex_lock(&runner->lock);
    runner->report.cpu = cpu;
    runner->defaults = defaults;
    if (defaults.count > 0) memcpy(runner->report.device.id, defaults.ids[0], sizeof defaults.ids[0]);
    if (status == ST_OK) runner->report.device = w->device;
    pthread_mutex_unlock(&runner->lock);
    return status;
}

/* On CUDA and HIP, the machine code comes from a compiler whose version is independent of the driver's. */
static st_status find_compiler(worker *w) {
    if (w->device.caps.backend != ST_BACKEND_CUDA && w->device.caps.backend != ST_BACKEND_HIP) return ST_OK;

    char compiler[ST_GPU_COMPILER_BYTES];
    const st_status status = st_gpu_get_compiler(w->target.context, w->device.id, compiler);
    if (status != ST_OK) return status;

    pthread_mutex_lock(&w->runner->lock);
    snprintf(w->runner->report.compiler, sizeof w->runner->report.compiler, "%s", compiler);
    pthread_mutex_unlock(&w->runner->lock);
    return ST_OK;
}

/* ---- cases ---- */

static int is_wanted(const char *only, const char *name) {
    const size_t length = only == NULL ? 0 : strlen(only);
    return only == NULL || (strncmp(name, only, length) == 0 && (name[length] == '\0' || name[length] == '/'));
}

static st_status attempt(worker *w, const st_check_case *chosen, const char *name, st_check_result *result) {
    *result = (st_check_result){.verdict = ST_CHECK_PASSED};
    snprintf(result->name, sizeof result->name, "%s", name);
    begin_step(w->runner, name);
    const st_status status = st_context_set_rules(w->target.context, "check", NULL, 0);
    return status == ST_OK ? chosen->run(&w->target, chosen, result) : status;
}

static st_status reopen_device(worker *w) {
    st_context_destroy(w->target.context);
    w->target.context = NULL;
    if (w->skips_self_check) setenv("ST_SELF_CHECK", "0", 1);
    const st_status status = open_context(w, "");
    if (w->skips_self_check) unsetenv("ST_SELF_CHECK"); /* the report lists the user's settings */
    return status;
}

/* A device that fails its self-check refuses all work. To learn what else is wrong, it is opened again without one. */
static st_status skip_self_check(worker *w) {
    begin_step(w->runner, "self-check");
    fail_step(w->runner);
    w->skips_self_check = 1;
    return reopen_device(w);
}

/*
 * A device that has fallen back to other kernels says why, and keeps using them. The case's own kernel then gets no credit, and the device
 * is opened again so that the next case runs its own.
 */
static st_status note_fallback(worker *w, st_check_result *result) {
    st_device_info info = {.struct_size = sizeof info};
    st_status status = ST_OK;
    for (int32_t i = 0; status == ST_OK && strcmp(info.id, w->device.id) != 0; i++) status = st_device_at(w->target.context, i, &info);
    const char *fallback = strstr(info.reason, "fallback");
    if (status != ST_OK || fallback == NULL) return status;
    if (result->verdict == ST_CHECK_PASSED)
        st_check_conclude(result, ST_CHECK_SKIPPED, "the result is right, but %s", fallback);
    else
        add_note(w->runner, "a case that failed did not run its own kernel", fallback);
    snprintf(result->kernel, sizeof result->kernel, "fallback");
    return reopen_device(w);
}

static void run_case(worker *w, const st_check_case *chosen, const char *name) {
    st_check_result result;
    st_status status = attempt(w, chosen, name, &result);
    if (status == ST_E_DEVICE && !w->skips_self_check && strstr(st_last_message(), "self-check") != NULL) {
        status = skip_self_check(w);
        if (status == ST_OK) status = attempt(w, chosen, name, &result);
    }
    if (status == ST_OK && !w->target.is_cpu) status = note_fallback(w, &result);
    if (status != ST_OK) st_check_conclude(&result, ST_CHECK_ERROR, "%s", st_last_message());
    w->is_stopped = status == ST_E_DEVICE || w->target.context == NULL || st_cli_interrupted();
    pthread_mutex_lock(&w->runner->lock);
    append(&w->runner->report, &result);
    w->runner->done_cases++;
    pthread_mutex_unlock(&w->runner->lock);
}

static void run_list(worker *w, const st_check_list *list, const char *prefix) {
    char name[ST_CHECK_NAME_BYTES];
    for (int i = 0; i < list->count && !w->is_stopped; i++) {
        snprintf(name, sizeof name, "%.10s%s%.50s", prefix, prefix[0] != '\0' ? "/" : "", list->cases[i].name);
        if (!is_wanted(w->runner->only, name) && !is_wanted(w->runner->only, list->cases[i].name)) continue;
        if (w->is_counting)
            w->counted++;
        else
            run_case(w, &list->cases[i], name);
    }
}

/* Whether the context's CPU kernels are those of an instruction set. Their names begin as "cpu/avx2/" does. */
static int uses_instruction_set(st_context *context, const char *name) {
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 1, 1000, 10);
    return st_plan_request(context, &request, "cpu", NULL, &plan) == ST_OK &&
           strncmp(plan.kernel + strlen("cpu/"), name, strlen(name)) == 0;
}

static st_status run_lists(worker *w) {
    if (!w->target.is_cpu) run_list(w, &w->comparisons, "");
    for (int i = 0; i < INSTRUCTION_SETS && w->target.is_cpu; i++) {
        const st_status status = open_context(w, instruction_sets[i].disabled);
        if (status == ST_E_UNSUPPORTED) continue; /* the build has no kernels for it */
        if (status != ST_OK) return status;
        if (uses_instruction_set(w->target.context, instruction_sets[i].name)) run_list(w, &w->comparisons, instruction_sets[i].name);
    }
    const st_status status = w->target.is_cpu ? open_context(w, "") : ST_OK;
    if (status == ST_OK) run_list(w, &w->timings, "");
    return status;
}

/* On a software adapter, the whole check spends many minutes compiling kernels that `auto` never uses. */
static void shorten_for_software(worker *w) {
    st_check_runner *runner = w->runner;
    if (!w->device.software || !runner->is_default || w->target.is_quick || w->target.is_named) return;
    add_note(runner, "a software adapter gets the quick check", "name the device for the whole one");
    pthread_mutex_lock(&runner->lock);
    runner->report.is_quick = w->target.is_quick = 1;
    pthread_mutex_unlock(&runner->lock);
}

static st_status check_device(worker *w) {
    w->target.is_software = w->device.software;
    w->target.is_named = w->runner->only != NULL;
    shorten_for_software(w);
    st_check_add_selections(&w->target, &w->comparisons);
    st_check_add_statistics(&w->target, &w->comparisons);
#ifndef ST_WITHOUT_FILTERS
    st_check_add_filters(&w->target, &w->comparisons);
#endif
#ifdef ST_WITHOUT_ML
    add_note(w->runner, "tensors were not checked", "they are " ST_WITHOUT_ML);
#else
    st_check_add_tensors(&w->target, &w->comparisons);
    st_check_add_layers(&w->target, &w->comparisons);
    st_check_add_tensor_timings(&w->timings);
#endif
#ifndef ST_WITHOUT_FFT
    st_check_add_transforms(&w->target, &w->comparisons);
#endif
    st_check_add_selection_timings(&w->timings);
    w->is_counting = 1;
    const st_status status = run_lists(w);
    w->is_counting = 0;
    if (status != ST_OK) return status;
    pthread_mutex_lock(&w->runner->lock);
    w->runner->all_cases = w->counted;
    pthread_mutex_unlock(&w->runner->lock);
    return run_lists(w);
}

void *st_check_run(void *argument) {
    st_check_runner *runner = argument;
    worker w = {.runner = runner, .target.is_quick = runner->report.is_quick, .device.struct_size = sizeof w.device};
    st_set_buffer_poisoning(1); /* no case may pass by what another has left in a buffer */
    st_status status = find_device(&w);
    if (status == ST_OK) status = find_compiler(&w);
    if (status == ST_OK) status = check_device(&w);
    if (status != ST_OK) fail_step(runner);
    begin_step(runner, "close");
    st_context_destroy(w.target.context);
    pthread_mutex_lock(&runner->lock);
    runner->report.is_complete = status == ST_OK && !w.is_stopped;
    runner->is_done = 1;
    pthread_mutex_unlock(&runner->lock);
    return NULL;
}
