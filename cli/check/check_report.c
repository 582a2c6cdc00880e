/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_report.c - prints the report of `spiraltorch check`. */
#include "check/check_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/sink_forms.h"
#include "spiraltorch/json.h"
#include "support/device_json.h"

#if defined(_WIN32)
#define SYSTEM "Windows"
#elif defined(__APPLE__)
#define SYSTEM "macOS"
#elif defined(__linux__)
#define SYSTEM "Linux"
#else
#define SYSTEM "Unix"
#endif

enum { COMMAND_BYTES = 256 };

static const char *const verdict_names[] = {"passed", "skipped", "wrong", "error"};

/* The environment variables that change which kernels run. Their values are single words. */
static const char *const settings[] = {"ST_WGPU_LIMITS", "ST_WGPU_SUBGROUPS", "ST_SELF_CHECK", "ST_CPU_DISABLE", "ST_NUM_THREADS"};

static int has_failed(const st_check_result *result) { return result->verdict >= ST_CHECK_WRONG; }

int st_check_failures(const st_check_report *report) {
    int count = 0;
    for (int i = 0; i < report->count; i++) count += has_failed(&report->results[i]);
    return count;
}

/* A path's last component may contain spaces too. It ends with the suffix of a library, or else with the clause. */
static const char *end_of_path(const char *at) {
    static const char *const suffixes[] = {".so ", ".dll ", ".dylib "};
    for (; *at != '\0' && *at != ':' && *at != ';'; at++)
        for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++)
            if (strncmp(at, suffixes[i], strlen(suffixes[i])) == 0) return strchr(at, ' ');
    return at;
}

/* A path may contain spaces, so all words go from the first that has a slash or backslash to the last. */
void st_check_remove_paths(char text[ST_CHECK_TEXT_BYTES]) {
    const char *start = strpbrk(text, "/\\"), *end = start;
    char cleaned[ST_CHECK_TEXT_BYTES];
    if (start == NULL) return;
    for (const char *at = start; at != NULL; at = strpbrk(at + 1, "/\\")) end = at;
    while (start > text && start[-1] != ' ') start--;
    end = end_of_path(end);
    snprintf(cleaned, sizeof cleaned, "%.*s(a path)%s", (int)(start - text), text, end);
    memcpy(text, cleaned, sizeof cleaned);
}

static const char *summary_of(const st_check_report *const *reports, int count) {
    int is_complete = 1;
    for (int i = 0; i < count; i++) {
        if (st_check_failures(reports[i]) > 0) return "failed";
        is_complete &= reports[i]->is_complete;
    }
    return is_complete ? "passed" : "incomplete";
}

/* Only cases have a slash in their names. Other results are reproduced by the whole check. */
static void write_command(const st_check_report *report, const st_check_result *result, char command[COMMAND_BYTES]) {
    const int is_case = strchr(result->name, '/') != NULL;
    snprintf(command, COMMAND_BYTES, "spiraltorch check %s%s%s%s", report->device.id, report->is_quick ? " --quick" : "",
             is_case ? " --only " : "", is_case ? result->name : "");
}

/* How to keep programs from using a device that gave wrong results, or NULL if it gave none. Its self-check may well pass. */
static const char *advice_of(const st_check_report *report) {
    int has_wrong_results = 0;
    for (int i = 0; i < report->count; i++) has_wrong_results |= report->results[i].verdict == ST_CHECK_WRONG;
    if (!has_wrong_results) return NULL;
    switch (report->device.caps.backend) {
        case ST_BACKEND_CPU: return "To avoid the instruction sets that failed, list them in `ST_CPU_DISABLE`.";
        case ST_BACKEND_CUDA: return "Programs may still use this device. Set `ST_CUDA_LIBRARY=none` to disable it.";
        case ST_BACKEND_HIP: return "Programs may still use this device. Set `ST_HIP_LIBRARY=none` to disable it.";
        default: return "Programs may still use this device. Set `ST_WGPU_LIBRARY=none` to disable it.";
    }
}

/* Bytes per nanosecond, or 0 if it was not measured. */
static double copy_bandwidth(const st_check_report *report) {
    for (const st_check_result *result = report->results; result < report->results + report->count; result++)
        if (strcmp(result->name, ST_CHECK_COPY) == 0 && result->ns > 0 && !has_failed(result)) return result->bytes / result->ns;
    return 0;
}

/* ---- Markdown ---- */

static void print_system(const st_check_report *report) {
    const st_device_info *device = &report->device;
    const st_device_caps *caps = &device->caps;
    printf("- Version: spiraltorch %s on " SYSTEM "\n", st_version());
    if (report->cpu.available) printf("- CPU: %s, %d threads\n", report->cpu.name, report->cpu.caps.max_workgroup);
    if (device->available && caps->backend != ST_BACKEND_CPU) {
        printf("- Device: %s%s\n- Driver: %s\n", device->name, device->software ? ", a software adapter" : "", device->driver);
        if (report->compiler[0] != '\0') printf("- Compiler: %s\n", report->compiler);
        printf("- Limits: %d threads and %lld bytes of shared memory per workgroup, ", caps->max_workgroup, (long long)caps->shared_mem);
        printf(caps->subgroup ? "subgroups of about %d lanes\n" : "no subgroups\n", caps->lanes);
    }
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (getenv(settings[i]) != NULL) printf("- Setting: `%s=%s`\n", settings[i], getenv(settings[i]));
    printf("- Duration: %.1f s%s%s\n", report->seconds, report->is_quick ? ", with `--quick`" : "",
           report->is_complete ? "" : "; it ended early");
    for (int i = 0; i < report->note_count; i++) printf("- Note: %s\n", report->notes[i]);
    for (const st_check_result *result = report->results; result < report->results + report->count; result++)
        if (!has_failed(result) && result->detail[0] != '\0') printf("- Note: `%s`: %s\n", result->name, result->detail);
}

static int is_same_group(const char *a, const char *b) {
    const size_t length = strcspn(a, "/");
    return length == strcspn(b, "/") && strncmp(a, b, length) == 0;
}

static void print_groups(const st_check_report *report) {
    const st_check_result *results = report->results;
    puts("\n| Group | Passed | Failed | Skipped |\n|---|--:|--:|--:|");
    for (int i = 0; i < report->count; i++) {
        int counts[ST_CHECK_ERROR + 1] = {0}, first = 0;
        while (!is_same_group(results[first].name, results[i].name)) first++;
        if (first < i) continue;
        for (int j = i; j < report->count; j++) counts[results[j].verdict] += is_same_group(results[i].name, results[j].name);
        printf("| %.*s | %d | %d | %d |\n", (int)strcspn(results[i].name, "/"), results[i].name, counts[ST_CHECK_PASSED],
               counts[ST_CHECK_WRONG] + counts[ST_CHECK_ERROR], counts[ST_CHECK_SKIPPED]);
    }
}

static void print_failures(const st_check_report *report) {
    char command[COMMAND_BYTES];
    if (st_check_failures(report) > 0) puts("\n### Failures\n");
    for (const st_check_result *result = report->results; result < report->results + report->count; result++) {
        if (!has_failed(result)) continue;
        write_command(report, result, command);
        printf("- `%s`", result->name);
        if (result->shape[0] != '\0') printf(" (%s%s%s)", result->shape, result->kernel[0] != '\0' ? ", " : "", result->kernel);
        printf(": %s. Reproduce: `%s`\n", result->detail, command);
    }
    if (advice_of(report) != NULL) printf("\n%s\n", advice_of(report));
}

static void print_cell(double number, int decimals, const char *unit) {
    if (number > 0)
        printf(" %.*f%s |", decimals, number, unit);
    else
        fputs(" |", stdout);
}

static void print_timings(const st_check_report *report) {
    const double bandwidth = copy_bandwidth(report);
    int is_first = 1;
    for (const st_check_result *result = report->results; result < report->results + report->count; result++) {
        if (!(result->ns > 0) || has_failed(result)) continue;
        if (is_first)
            puts("\n### Times\n\nThe data is random, float32 unless the case says otherwise, and already on the device.\n\n"
                 "| Case | Shape | Kernel | Measured (ms) | Predicted (ms) | CPU (ms) | Throughput | Of copy bandwidth |\n"
                 "|---|---|---|--:|--:|--:|--:|--:|");
        is_first = 0;
        printf("| %s | %s | %s |", strchr(result->name, '/') + 1, result->shape, result->kernel);
        print_cell(result->ns * 1e-6, 3, "");
        print_cell(result->predicted_ns * 1e-6, 3, "");
        print_cell(result->cpu_ns * 1e-6, 3, "");
        print_cell((result->bytes + result->flops) / result->ns, 3, result->flops > 0 ? " GFLOP/s" : " GB/s");
        print_cell(bandwidth > 0 ? 100 * result->bytes / result->ns / bandwidth : 0, 0, "%");
        putchar('\n');
    }
}

void st_check_print_markdown(const st_check_report *const *reports, int count) {
    for (int i = 0; i < count; i++) {
        printf("%s## spiraltorch check %s: %s\n\n", i > 0 ? "\n" : "", reports[i]->device.id, summary_of(&reports[i], 1));
        print_system(reports[i]);
        print_groups(reports[i]);
        print_failures(reports[i]);
        print_timings(reports[i]);
    }
    puts("\n### Verdict\n");
    for (int i = 0; i < count; i++) printf("- %s: %s. %s\n", reports[i]->device.id, summary_of(&reports[i], 1), reports[i]->auto_status);
}

/* ---- JSON ---- */

static void write_positive(st_json_writer *json, const char *key, double number) {
    if (number > 0) st_json_member_number(json, key, number);
}

static void write_result(st_json_writer *json, const st_check_report *report, const st_check_result *result) {
    char command[COMMAND_BYTES];
    write_command(report, result, command);
    st_json_begin_object(json);
    st_json_member_string(json, "name", result->name);
    st_json_member_string(json, "result", verdict_names[result->verdict]);
    st_json_member_string(json, "shape", result->shape);
    st_json_member_string(json, "kernel", result->kernel);
    st_json_member_string(json, "detail", result->detail);
    if (has_failed(result)) st_json_member_string(json, "reproduce", command);
    write_positive(json, "ns", result->ns);
    write_positive(json, "predicted_ns", result->predicted_ns);
    write_positive(json, "cpu_ns", result->cpu_ns);
    write_positive(json, "bytes", result->bytes);
    write_positive(json, "flops", result->flops);
    st_json_end_object(json);
}

static void write_members(st_json_writer *json, const st_check_report *report, const char *summary) {
    st_json_member_string(json, "result", summary);
    st_json_member_boolean(json, "complete", report->is_complete);
    st_json_member_boolean(json, "quick", report->is_quick);
    st_json_member_number(json, "seconds", report->seconds);
    st_json_member_string(json, "version", st_version());
    st_json_member_string(json, "system", SYSTEM);
    st_json_member_string(json, "cpu", report->cpu.name);
    st_json_key(json, "device");
    st_device_write_json(json, &report->device);
    if (report->compiler[0] != '\0') st_json_member_string(json, "compiler", report->compiler);
    write_positive(json, "copy_gb_s", copy_bandwidth(report));
    st_sink_member_object(json, "settings");
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (getenv(settings[i]) != NULL) st_json_member_string(json, settings[i], getenv(settings[i]));
    st_json_end_object(json);
    if (advice_of(report) != NULL) st_json_member_string(json, "advice", advice_of(report));
    st_json_member_string(json, "auto", report->auto_status);
    st_sink_member_array(json, "notes");
    for (int i = 0; i < report->note_count; i++) st_json_string(json, report->notes[i]);
    st_json_end_array(json);
    st_sink_member_array(json, "cases");
    for (int i = 0; i < report->count; i++) write_result(json, report, &report->results[i]);
    st_json_end_array(json);
}

void st_check_print_json(const st_check_report *const *reports, int count) {
    st_json_writer json;
    st_sink_json_object(&json);
    write_members(&json, reports[0], summary_of(reports, count));
    st_sink_member_array(&json, "other_devices");
    for (int i = 1; i < count; i++) {
        st_json_begin_object(&json);
        write_members(&json, reports[i], summary_of(&reports[i], 1));
        st_json_end_object(&json);
    }
    st_json_end_array(&json);
    st_json_end_object(&json);
    (void)st_sink_json_finish("check", &json);
}
