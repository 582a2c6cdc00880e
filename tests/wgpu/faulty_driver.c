/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * faulty_driver.c - wgpu-native with a fault, for test_check.py. All other functions are the real library's.
 *
 * ST_TEST_FAULT names the fault:
 *
 *     drop, hang, crash    skips a dispatch, never returns from it, or aborts in it
 *     stall, lose          from a dispatch on, no work is reported as done, or the device is lost
 *     flush                tensor arithmetic flushes subnormal operands and results to zero, as most GPUs do
 *     late_lanes           lane queues see another subgroup size if they have over 100 rows, which their probes never have
 *     typo                 the text ST_TEST_TYPO of a shader becomes an unknown name
 *     lanes                subgroups measure twice their size
 *     hidden_lanes         the same, and kernels cannot see the true size either
 *
 * ST_TEST_KERNEL limits the first five to the kernels whose label contains that text. ST_TEST_LOG is a file that receives the label of
 * every dispatch. ST_TEST_VERSION replaces the driver's version. With ST_TEST_HARDWARE, the adapter is a discrete GPU.
 * faulty_driver.h describes how to skip a dispatch by its position.
 */
#define _GNU_SOURCE /* RTLD_NEXT */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faulty_driver.h"

#pragma GCC visibility push(default)
#include <wgpu.h>
extern st_skipping st_test_skipping;
#pragma GCC visibility pop

/* Declares `real` as the library's own function of that name. */
#define REAL(name)                                                                                                                         \
    __typeof__(name) *real;                                                                                                                \
    void *const symbol = dlsym(RTLD_NEXT, #name);                                                                                          \
    memcpy(&real, &symbol, sizeof real)

enum { MAX_PIPELINES = 4096, LABEL_BYTES = 128 };

static struct {
    WGPUComputePipeline pipeline;
    WGPUDevice device;
    char label[LABEL_BYTES];
} pipelines[MAX_PIPELINES];
static int pipeline_count, current, is_stalled;

static int has_fault(const char *name) {
    const char *fault = getenv("ST_TEST_FAULT");
    return fault != NULL && strcmp(fault, name) == 0;
}

static size_t length_of(WGPUStringView text) { return text.length == WGPU_STRLEN ? strlen(text.data) : text.length; }

/* ---- adapters ---- */

WGPUStatus wgpuAdapterGetInfo(WGPUAdapter adapter, WGPUAdapterInfo *info) {
    REAL(wgpuAdapterGetInfo);
    const WGPUStatus status = real(adapter, info);
    const char *version = getenv("ST_TEST_VERSION");
    if (getenv("ST_TEST_HARDWARE") != NULL) info->adapterType = WGPUAdapterType_DiscreteGPU;
    if (version != NULL && strlen(version) <= info->description.length) /* the library frees its own string */
        memcpy((char *)(uintptr_t)info->description.data, version, strlen(version));
    return status;
}

/* ---- shaders ---- */

/* The text has space to grow. */
static void replace(char *text, const char *old, const char *new) {
    char *at = strstr(text, old);
    if (at == NULL) return;
    memmove(at + strlen(new), at + strlen(old), strlen(at + strlen(old)) + 1);
    for (size_t i = 0; new[i] != '\0'; i++) at[i] = new[i];
}

WGPUShaderModule wgpuDeviceCreateShaderModuleTrusted(WGPUDevice device, const WGPUShaderModuleDescriptor *descriptor,
                                                     WGPUShaderRuntimeChecks checks) {
    enum { GROWTH = 1024 };
    REAL(wgpuDeviceCreateShaderModuleTrusted);
    WGPUShaderSourceWGSL source = *(const WGPUShaderSourceWGSL *)(const void *)descriptor->nextInChain;
    char *text = calloc(length_of(source.code) + GROWTH, 1);
    if (text == NULL) abort();
    memcpy(text, source.code.data, length_of(source.code));
    if (has_fault("lanes") || has_fault("hidden_lanes")) {
        replace(text, "atomicMax(&state[1], size)", "atomicMax(&state[1], 2u * size)");
        replace(text, "atomicMin(&state[2], size)", "atomicMin(&state[2], 2u * size)");
    }
    if (has_fault("hidden_lanes")) replace(text, "(lanes != LANES)", "(2u * lanes != LANES)");
    if (has_fault("late_lanes")) replace(text, "(lanes != LANES)", "(lanes != LANES || numbers.rows > 100u)");
    const char *typo = getenv("ST_TEST_TYPO");
    if (has_fault("typo") && typo != NULL) replace(text, typo, "misspelled");
    if (has_fault("flush")) {
        replace(text, "fn plus(a: T, b: T) -> T { return a + b; }",
                "fn flushed(a: T) -> T { return select(a, of_bits(bits_of(a) & SIGN_BIT), size_bits(a) < 0x800000u); }\n"
                "fn plus(a: T, b: T) -> T { return flushed(flushed(a) + flushed(b)); }");
        replace(text, "{ return a * b; }", "{ return flushed(flushed(a) * flushed(b)); }");
    }
    source.code = (WGPUStringView){text, strlen(text)};
    WGPUShaderModule module = real(device, &(WGPUShaderModuleDescriptor){&source.chain, descriptor->label}, checks);
    free(text);
    return module;
}

/* ---- dispatches ---- */

st_skipping st_test_skipping;
static long dispatches_in_run;

__attribute__((constructor)) static void read_skipping(void) {
    const char *dispatch = getenv("ST_TEST_SKIP"), *spared = getenv("ST_TEST_SPARE");
    if (dispatch != NULL) st_test_skipping.dispatch = strtol(dispatch, NULL, 10);
    if (spared != NULL) st_test_skipping.spared_runs = strtol(spared, NULL, 10);
}

WGPUCommandEncoder wgpuDeviceCreateCommandEncoder(WGPUDevice device, const WGPUCommandEncoderDescriptor *descriptor) {
    REAL(wgpuDeviceCreateCommandEncoder);
    dispatches_in_run = 0;
    return real(device, descriptor);
}

WGPUComputePipeline wgpuDeviceCreateComputePipeline(WGPUDevice device, const WGPUComputePipelineDescriptor *descriptor) {
    REAL(wgpuDeviceCreateComputePipeline);
    if (pipeline_count == MAX_PIPELINES) abort();
    pipelines[pipeline_count].pipeline = real(device, descriptor);
    pipelines[pipeline_count].device = device;
    snprintf(pipelines[pipeline_count].label, LABEL_BYTES, "%.*s", (int)length_of(descriptor->label), descriptor->label.data);
    return pipelines[pipeline_count++].pipeline;
}

void wgpuComputePassEncoderSetPipeline(WGPUComputePassEncoder pass, WGPUComputePipeline pipeline) {
    REAL(wgpuComputePassEncoderSetPipeline);
    for (int i = 0; i < pipeline_count; i++)
        if (pipelines[i].pipeline == pipeline) current = i;
    real(pass, pipeline);
}

void wgpuComputePassEncoderDispatchWorkgroups(WGPUComputePassEncoder pass, uint32_t x, uint32_t y, uint32_t z) {
    REAL(wgpuComputePassEncoderDispatchWorkgroups);
    const char *label = pipelines[current].label, *kernel = getenv("ST_TEST_KERNEL"), *log_path = getenv("ST_TEST_LOG");
    if (strcmp(label, "receipt") == 0) { /* these faults are those of one kernel; losing_driver.c drops whole passes */
        real(pass, x, y, z);
        return;
    }
    FILE *log = log_path != NULL ? fopen(log_path, "a") : NULL;
    if (log != NULL) {
        fprintf(log, "%s\n", label);
        fclose(log);
    }
    if (++dispatches_in_run == st_test_skipping.dispatch && st_test_skipping.spared_runs-- <= 0) {
        st_test_skipping.skipped++;
        return;
    }
    if (kernel == NULL || strstr(label, kernel) != NULL) {
        if (has_fault("drop")) return;
        if (has_fault("crash")) abort();
        if (has_fault("lose")) wgpuDeviceDestroy(pipelines[current].device);
        while (has_fault("hang")) pause();
        is_stalled |= has_fault("stall");
    }
    real(pass, x, y, z);
}

WGPUFuture wgpuQueueOnSubmittedWorkDone(WGPUQueue queue, WGPUQueueWorkDoneCallbackInfo callback) {
    REAL(wgpuQueueOnSubmittedWorkDone);
    return is_stalled ? (WGPUFuture){0} : real(queue, callback);
}
