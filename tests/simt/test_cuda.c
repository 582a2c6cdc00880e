/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_cuda.c - the CUDA backend on a GPU that is this processor: what is missing is said, nothing starts before it is needed, a
 * program's own pointers, streams and graphs are served, and whatever the driver refuses ends in a status, with nothing left behind.
 */
#define _GNU_SOURCE /* setenv */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/context_state.h"
#include "gpu/check/self_check.h"
#include "ranking_there.h"

/* ---- the list of devices -------------------------------------------------------------------------------------------- */

static st_device_info info_of(const st_context *context, const char *id) {
    for (int32_t i = 0; i < st_device_count(context); i++) {
        st_device_info info = {.struct_size = sizeof info};
        assert_fine(st_device_at(context, i, &info));
        if (strcmp(info.id, id) == 0) return info;
    }
    return (st_device_info){.name = ""};
}

static void test_what_is_missing_is_said(void **state) {
    (void)state;
    static const struct {
        const char *library, *compiler, *visible, *reason;
    } cases[] = {{"none", NULL, NULL, "cuda_library (ST_CUDA_LIBRARY) is none"},
                 {"/nowhere/libcuda.so", NULL, NULL, "/nowhere/libcuda.so"},
                 {ST_SIMT_LIBRARY, "none", NULL, "nvrtc_library (ST_NVRTC_LIBRARY) is none"},
                 {ST_SIMT_LIBRARY, "libc.so.6", NULL, "libnvrtc has no nvrtc"},
                 {ST_SIMT_LIBRARY, ST_SIMT_LIBRARY, "", "CUDA_VISIBLE_DEVICES is \"\", which leaves no GPU"},
                 {ST_SIMT_LIBRARY, ST_SIMT_LIBRARY, "-1,0", "which leaves no GPU"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (cases[i].visible != NULL) setenv("CUDA_VISIBLE_DEVICES", cases[i].visible, 1);
        st_context *context = open_context(cases[i].library, cases[i].compiler);
        const st_device_info info = info_of(context, "cuda:0");
        assert_int_equal(info.available, 0);
        if (strstr(info.reason, cases[i].reason) == NULL) fail_msg("\"%s\" instead of \"%s\"", info.reason, cases[i].reason);
        st_context_destroy(context);
        unsetenv("CUDA_VISIBLE_DEVICES");
    }
}

static void test_visible_devices(void **state) {
    (void)state;
    setenv("ST_SIMT_DEVICES", "3", 1);
    setenv("CUDA_VISIBLE_DEVICES", "2,GPU-51515151-5151-5151-5151-515151515100,7,1", 1);
    st_context *context = open_usual();
    assert_int_equal(info_of(context, "cuda:0").available, 1);
    assert_int_equal(info_of(context, "cuda:1").available, 1);
    assert_string_equal(info_of(context, "cuda:2").name, "");
    st_context_destroy(context);
    unsetenv("CUDA_VISIBLE_DEVICES");
    unsetenv("ST_SIMT_DEVICES");
}

/* A context that exists, and a child that was forked after it was made: CUDA starts in whoever uses it first. */
static void test_nothing_starts_before_it_is_needed(void **state) {
    (void)state;
    st_memory *memory;
    int ended;
    fail_call("cuInit=100");
    st_context *context = open_usual();
    assert_int_equal(info_of(context, "cuda:0").available, 1);
    refused(st_memory_create(context, "cuda:0", 64, &memory), ST_E_DEVICE, "no CUDA-capable device");
    st_context_destroy(context);
    fail_call("");

    context = open_usual();
    assert_fine(st_memory_create(context, "cuda:0", 64, &memory));
    const pid_t child = fork();
    if (child == 0) {
        st_memory *other;
        const st_status status = st_memory_create(context, "cuda:0", 64, &other);
        const int said = strstr(st_last_message(), "before this process was forked") != NULL;
        st_memory_destroy(memory);
        st_context_destroy(context);
        _exit(status == ST_E_DEVICE && said ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_int_equal(ended, 0);
    st_memory_destroy(memory);
    st_context_destroy(context);
    assert_int_equal(left(), 0);
}

/* ---- a program's own memory and streams ------------------------------------------------------------------------------ */

struct scene {
    st_context *context;
    void *cuda_context, *stream;
    uint64_t input, values, indices, scratch;
    st_memory *memories[4];
    st_plan plan;
    int has_captured;
};

static unsigned long left_to_hip; /* kernels that its graphs have captured stay loaded */

enum { AHEAD = 2 }; /* elements before the data: pointers as those of slices */

static struct scene open_scene(void) {
    struct scene scene = {.context = open_usual()};
    const st_rank_request request = request_of();
    assert_fine(st_plan_request(scene.context, &request, device, NULL, &scene.plan));
    assert_int_equal(cuda.init(0), 0);
    assert_int_equal(cuda.context_retain(&scene.cuda_context, 0), 0);
    assert_int_equal(cuda.context_push(scene.cuda_context), 0);
    assert_int_equal(cuda.stream_make(&scene.stream, ST_CUDA_STREAM_NON_BLOCKING), 0);
    assert_int_equal(cuda.memory_make(&scene.input, sizeof input + AHEAD * 4), 0);
    assert_int_equal(cuda.memory_make(&scene.values, sizeof want_values + AHEAD * 4), 0);
    assert_int_equal(cuda.memory_make(&scene.indices, sizeof want + AHEAD * 8), 0);
    assert_fine(st_gpu_wrap(scene.context, NULL, (void *)(uintptr_t)(scene.input + AHEAD * 4), sizeof input, &scene.memories[0]));
    assert_fine(st_gpu_wrap(scene.context, device, (void *)(uintptr_t)(scene.values + AHEAD * 4), sizeof want_values, &scene.memories[1]));
    assert_fine(st_gpu_wrap(scene.context, NULL, (void *)(uintptr_t)(scene.indices + AHEAD * 8), sizeof want, &scene.memories[2]));
    return scene;
}

static void close_scene(struct scene *scene) {
    void *popped;
    for (int i = 0; i < 4; i++) st_memory_destroy(scene->memories[i]);
    st_context_destroy(scene->context);
    assert_int_equal(cuda.memory_free(scene->input), 0);
    assert_int_equal(cuda.memory_free(scene->values), 0);
    assert_int_equal(cuda.memory_free(scene->indices), 0);
    if (scene->scratch != 0) assert_int_equal(cuda.memory_free(scene->scratch), 0);
    assert_int_equal(cuda.stream_free(scene->stream), 0);
    assert_int_equal(cuda.context_pop(&popped), 0);
    assert_ptr_equal(popped, scene->cuda_context);
    assert_int_equal(cuda.context_release(0), 0);
    if (scene->has_captured && is_hip()) left_to_hip = left();
    assert_int_equal(left(), left_to_hip);
}

static st_memory_buffers buffers_of(const struct scene *scene) {
    return (st_memory_buffers){.struct_size = sizeof(st_memory_buffers),
                               .input = {scene->memories[0], 0},
                               .values = {scene->memories[1], 0},
                               .indices = {scene->memories[2], 0}};
}

/* Sends the input on its way, or other numbers; and looks whether the outputs are those of the input. */
static void send(const struct scene *scene, const float *from) {
    assert_int_equal(cuda.copy_up(scene->input + AHEAD * 4, from, sizeof input, scene->stream), 0);
}

static void check_outputs(const struct scene *scene) {
    int64_t indices[ROWS * K];
    float values[ROWS * K];
    assert_int_equal(cuda.copy_down(values, scene->values + AHEAD * 4, sizeof values, scene->stream), 0);
    assert_int_equal(cuda.copy_down(indices, scene->indices + AHEAD * 8, sizeof indices, scene->stream), 0);
    assert_int_equal(cuda.stream_finish(scene->stream), 0);
    assert_memory_equal(indices, want, sizeof want);
    assert_memory_equal(values, want_values, sizeof want_values);
}

static void test_a_plan_on_a_stream_and_in_a_graph(void **state) {
    (void)state;
    static const float other[ROWS * COLS];
    struct scene scene = open_scene();
    const st_memory_buffers buffers = buffers_of(&scene);
    st_gpu_prepared *prepared;
    uint64_t bytes;
    void *graph;
    assert_fine(st_gpu_prepare(scene.context, &scene.plan, &prepared, &bytes));
    assert_int_equal(cuda.memory_make(&scene.scratch, bytes), 0);
    assert_fine(st_gpu_wrap(scene.context, NULL, (void *)(uintptr_t)scene.scratch, bytes, &scene.memories[3]));
    const st_memory_place scratch = {scene.memories[3], 0};
    send(&scene, input);
    assert_fine(st_gpu_run_prepared(prepared, &buffers, &scratch, scene.stream));
    check_outputs(&scene);

    assert_int_equal(begin_capture(scene.stream, 0), 0);
    refused(st_gpu_rank_on(scene.context, &scene.plan, &buffers, scene.stream), ST_E_STATE, "captures a graph");
    assert_fine(st_gpu_run_prepared(prepared, &buffers, &scratch, scene.stream));
    assert_int_equal(end_capture(scene.stream, &graph), 0);
    send(&scene, other);
    assert_int_equal(run_graph(graph, scene.stream), 0);
    send(&scene, input);
    assert_int_equal(run_graph(graph, scene.stream), 0);
    check_outputs(&scene);
    assert_int_equal(free_graph(graph), 0);
    scene.has_captured = 1;

    const st_memory_place late = {scene.memories[3], 16};
    refused(st_gpu_run_prepared(prepared, &buffers, &late, scene.stream), ST_E_ARGUMENT, "scratch has");
    st_gpu_prepared_destroy(prepared);
    close_scene(&scene);
}

static st_status failing_probe(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    (void)gpu;
    snprintf(fault, ST_PROBE_FAULT_BYTES, "%s", (const char *)argument);
    return ST_OK;
}

static int probes_run;

static st_status passing_probe(st_gpu_self *gpu, const void *argument, char fault[ST_PROBE_FAULT_BYTES]) {
    (void)gpu;
    (void)argument;
    fault[0] = '\0';
    probes_run++;
    return ST_OK;
}

static void test_many_passes_are_remembered_without_a_disk(void **state) {
    (void)state;
    enum { PROBES = 4 * ST_GPU_PROBES };
    char home[4096];
    snprintf(home, sizeof home, "%s", getenv("SPIRALTORCH_HOME") != NULL ? getenv("SPIRALTORCH_HOME") : "");
    struct scene scene = open_scene();
    st_gpu_self *gpu = scene.context->registry.items[scene.plan.caps.backend - 1].backend.self;
    gpu->checks.is_enabled = 1;
    probes_run = 0;
    assert_int_equal(setenv("SPIRALTORCH_HOME", "/dev/null", 1), 0);
    for (uint64_t i = 0; i < 2 * PROBES; i++) assert_fine(st_gpu_self_check(gpu, ST_PROBE_HASHED | i % PROBES * 77, passing_probe, NULL));
    assert_int_equal(setenv("SPIRALTORCH_HOME", home, 1), 0);
    assert_int_equal(probes_run, PROBES);
    close_scene(&scene);
}

static void test_a_prepared_plan_stops_after_a_failed_self_check(void **state) {
    (void)state;
    struct scene scene = open_scene();
    const st_memory_buffers buffers = buffers_of(&scene);
    st_gpu_prepared *prepared;
    uint64_t bytes;
    assert_fine(st_gpu_prepare(scene.context, &scene.plan, &prepared, &bytes));
    assert_int_equal(cuda.memory_make(&scene.scratch, bytes), 0);
    assert_fine(st_gpu_wrap(scene.context, NULL, (void *)(uintptr_t)scene.scratch, bytes, &scene.memories[3]));
    const st_memory_place scratch = {scene.memories[3], 0};
    send(&scene, input);
    assert_fine(st_gpu_run_prepared(prepared, &buffers, &scratch, scene.stream));
    check_outputs(&scene);

    st_gpu_self *gpu = scene.context->registry.items[scene.plan.caps.backend - 1].backend.self;
    gpu->checks.is_enabled = 1;
    refused(st_gpu_self_check(gpu, ST_PROBE_HASHED, failing_probe, "another kernel"), ST_E_DEVICE, "self-check");
    refused(st_gpu_run_prepared(prepared, &buffers, &scratch, scene.stream), ST_E_DEVICE, "another kernel gave a wrong result");
    st_gpu_prepared_destroy(prepared);
    close_scene(&scene);
}

static void test_an_unprepared_plan(void **state) {
    (void)state;
    struct scene scene = open_scene();
    const st_memory_buffers buffers = buffers_of(&scene);
    st_gpu_prepared *prepared;
    uint64_t bytes;
    send(&scene, input);
    assert_fine(st_gpu_rank_on(scene.context, &scene.plan, &buffers, scene.stream));
    check_outputs(&scene);
    scene.plan.request.nan_rule = ST_NAN_ERROR;
    refused(st_gpu_prepare(scene.context, &scene.plan, &prepared, &bytes), ST_E_UNSUPPORTED, "nan_rule is error");
    assert_fine(st_gpu_rank_on(scene.context, &scene.plan, &buffers, scene.stream));
    assert_int_equal(st_gpu_address(scene.memories[0]), scene.input + AHEAD * 4);
    close_scene(&scene);
}

static void test_the_state_of_a_gpu(void **state) {
    (void)state;
    struct scene scene = open_scene();
    st_gpu_prepared *prepared;
    uint64_t bytes;
    int32_t has_passed = -1;
    double seconds[3];
    assert_fine(st_gpu_get_state(scene.context, device, &has_passed, &seconds[0]));
    for (int i = 1; i < 3; i++) {
        assert_fine(st_gpu_prepare(scene.context, &scene.plan, &prepared, &bytes));
        assert_fine(st_gpu_get_state(scene.context, device, &has_passed, &seconds[i]));
        st_gpu_prepared_destroy(prepared);
    }
    assert_true(has_passed == 0 && seconds[1] > seconds[0] && seconds[2] == seconds[1]);
    refused(st_gpu_get_state(NULL, device, &has_passed, seconds), ST_E_ARGUMENT, "context is NULL");
    refused(st_gpu_get_state(scene.context, NULL, &has_passed, seconds), ST_E_ARGUMENT, "device is NULL");
    refused(st_gpu_get_state(scene.context, device, NULL, seconds), ST_E_ARGUMENT, "has_passed is NULL");
    refused(st_gpu_get_state(scene.context, device, &has_passed, NULL), ST_E_ARGUMENT, "compile_seconds is NULL");
    refused(st_gpu_get_state(scene.context, "cpu", &has_passed, seconds), ST_E_ARGUMENT, "not an available CUDA or HIP device");
    close_scene(&scene);
}

static void test_the_compiler_is_described(void **state) {
    (void)state;
    struct scene scene = open_scene();
    char text[ST_GPU_COMPILER_BYTES];
    assert_fine(st_gpu_get_compiler(scene.context, device, text));
    assert_ptr_equal(strstr(text, is_hip() ? "HIPRTC 12." : "NVRTC 12."), text);
    assert_non_null(strstr(text, is_hip() ? " for gfx" : " for sm_"));

    refused(st_gpu_get_compiler(NULL, device, text), ST_E_ARGUMENT, "context is NULL");
    refused(st_gpu_get_compiler(scene.context, NULL, text), ST_E_ARGUMENT, "device is NULL");
    refused(st_gpu_get_compiler(scene.context, device, NULL), ST_E_ARGUMENT, "text is NULL");
    refused(st_gpu_get_compiler(scene.context, "cpu", text), ST_E_ARGUMENT, "not an available CUDA or HIP device");
    close_scene(&scene);
}

static void test_pointers_are_checked(void **state) {
    (void)state;
    struct scene scene = open_scene();
    st_memory *memory;
    char here[64];
    refused(st_gpu_wrap(scene.context, device, here, sizeof here, &memory), ST_E_ARGUMENT, "not device memory");
    refused(st_gpu_wrap(scene.context, NULL, here, sizeof here, &memory), ST_E_ARGUMENT, "does not belong to a CUDA or HIP device");
    refused(st_gpu_wrap(scene.context, NULL, (void *)(uintptr_t)scene.input, sizeof input * 2, &memory), ST_E_ARGUMENT,
            "extends past the end");
    refused(st_gpu_wrap(scene.context, "cpu", (void *)(uintptr_t)scene.input, 4, &memory), ST_E_ARGUMENT,
            "not an available CUDA or HIP device");
    void *pinned;
    assert_int_equal(cuda.host_make(&pinned, 64), 0);
    refused(st_gpu_wrap(scene.context, device, pinned, 64, &memory), ST_E_ARGUMENT, "not device memory");
    assert_int_equal(cuda.host_free(pinned), 0);
    assert_fine(st_gpu_wrap(scene.context, NULL, (void *)(uintptr_t)(scene.input + 1), sizeof input, &memory));
    st_memory_buffers buffers = buffers_of(&scene);
    buffers.input.memory = memory;
    refused(st_gpu_rank_on(scene.context, &scene.plan, &buffers, scene.stream), ST_E_ARGUMENT, "not aligned to its 4-byte element");
    st_memory_destroy(memory);
    close_scene(&scene);
}

static void test_an_unchecked_pointer_costs_no_call_of_the_driver(void **state) {
    (void)state;
    struct scene scene = open_scene();
    st_memory *memory;
    void *const pointer = (void *)(uintptr_t)scene.input;
    const unsigned long before = calls();
    assert_fine(st_gpu_wrap_unchecked(scene.context, device, pointer, sizeof input * 2, &memory)); /* as if mapped in two pieces */
    assert_int_equal(calls(), before);
    assert_int_equal(st_gpu_address(memory), scene.input);
    st_memory_destroy(memory);
    refused(st_gpu_wrap_unchecked(scene.context, NULL, pointer, 4, &memory), ST_E_ARGUMENT, "device is NULL");
    refused(st_gpu_wrap_unchecked(scene.context, device, NULL, 4, &memory), ST_E_ARGUMENT, "pointer is NULL");
    st_context *fresh = open_usual();
    if (is_hip()) refused(st_gpu_wrap_unchecked(fresh, device, input, 4, &memory), ST_E_ARGUMENT, "another libamdhip64.so");
    st_context_destroy(fresh);
    close_scene(&scene);
}

/* Returns how a pointer of CUDA's device 2 is taken for cuda:2, where CUDA's order is the opposite of the bus's. */
static st_status wrap_on_the_third_gpu(int is_listed_first, const char *mhz_step) {
    void *primary = NULL;
    uint64_t address = 0;
    st_memory *memory;
    setenv("ST_SIMT_DEVICES", "3", 1);
    setenv("ST_SIMT_REVERSED", "1", 1);
    setenv("ST_SIMT_MHZ_STEP", mhz_step, 1);
    assert_int_equal(cuda.init(0) || cuda.context_retain(&primary, 2) || cuda.context_push(primary) || cuda.memory_make(&address, 4), 0);
    fail_call(is_listed_first ? "cuDeviceGetCount=3" : ""); /* as before CUDA is initialized */
    st_context *context = open_usual();
    const st_status status = st_gpu_wrap_unchecked(context, "cuda:2", (void *)(uintptr_t)address, 4, &memory);
    st_memory_destroy(memory);
    st_context_destroy(context);
    assert_int_equal(cuda.memory_free(address) || cuda.context_pop(&primary) || cuda.context_release(2), 0);
    assert_int_equal(unsetenv("ST_SIMT_DEVICES") || unsetenv("ST_SIMT_REVERSED") || unsetenv("ST_SIMT_MHZ_STEP"), 0);
    return status;
}

static void test_gpus_have_the_numbers_of_cuda(void **state) {
    (void)state;
    assert_fine(wrap_on_the_third_gpu(0, "0"));
    assert_fine(wrap_on_the_third_gpu(1, "100"));
    refused(wrap_on_the_third_gpu(1, "0"), ST_E_ARGUMENT, "pointer belongs to CUDA device 2, and cuda:2 is device 0");
}

/* ---- faults ---------------------------------------------------------------------------------------------------------- */

/* Ranks on the host's memory and on the device's; what is made is freed whatever happens. */
static st_status use(int64_t indices[ROWS * K]) {
    const st_rank_request request = request_of();
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .indices = indices, .values = want_values};
    st_context *context = open_usual();
    st_memory *memories[3] = {NULL};
    const uint64_t bytes[] = {sizeof input, sizeof want_values, sizeof want};
    st_plan plan;
    st_status status = st_plan_request(context, &request, device, NULL, &plan);
    if (status == ST_OK) status = st_execute_rank(context, &plan, &buffers);
    for (int i = 0; i < 3 && status == ST_OK; i++) status = st_memory_create(context, device, bytes[i], &memories[i]);
    const st_memory_buffers places = {
        .struct_size = sizeof places, .input = {memories[0], 0}, .values = {memories[1], 0}, .indices = {memories[2], 0}};
    if (status == ST_OK) status = st_memory_upload(memories[0], 0, input, sizeof input);
    if (status == ST_OK) status = st_execute_rank_on(context, &plan, &places, NULL);
    if (status == ST_OK) status = st_memory_download(memories[2], 0, indices, sizeof want);
    for (int i = 0; i < 3; i++) st_memory_destroy(memories[i]);
    st_context_destroy(context);
    return status;
}

/* A context that was not taken off the thread stays there; nothing else does, but what the failing call itself was to free. */
static void test_every_call_may_fail(void **state) {
    (void)state;
    int64_t indices[ROWS * K];
    void *popped;
    unsigned long refusals = 0;
    fail_call("");
    assert_fine(use(indices));
    unsigned long before = left();
    const unsigned long all = calls(), step = is_hip() ? 7 : 1; /* HIP differs by a few calls alone */
    for (unsigned long i = 1; i <= all; i += step) {
        char number[32];
        snprintf(number, sizeof number, "%lu=%d", i, i % 2 == 0 ? 999 : 2);
        memset(indices, 0, sizeof indices);
        fail_call(number);
        const st_status status = use(indices);
        fail_call("");
        while (cuda.context_pop(&popped) == 0) continue;
        if (status == ST_OK) assert_memory_equal(indices, want, sizeof want);
        refusals += status != ST_OK;
        if (left() > before + 1) fail_msg("call %lu, %s: %lu things are left", i, st_last_message(), left() - before);
        before = left();
        assert_int_equal(unfreed, 0);
    }
    assert_true(refusals > 100 / step);
}

static void test_what_faults_mean(void **state) {
    (void)state;
    static const struct {
        const char *call;
        st_status status;
        const char *words;
    } faults[] = {{"cuMemAlloc_v2:1=2", ST_OK, ""}, /* what is idle goes first, and then there is room */
                  {"cuLaunchKernel=700", ST_E_DEVICE, "was lost: a launch: an illegal memory access"},
                  {"cuEventQuery=719", ST_E_DEVICE, "was lost"},
                  {"cuLaunchKernel=226", ST_E_DEVICE, "was lost"},
                  {"cuEventQuery=721", ST_E_DEVICE, "was lost"},
                  {"cuEventRecord=810", ST_E_DEVICE, "was lost"},
                  {"cuEventQuery=911", ST_E_DEVICE, "was lost"},
                  {"cuLaunchKernel=701", ST_E_UNSUPPORTED, "too many resources"},
                  {"cuInit=999", ST_E_DEVICE, "unknown error"}};
    int64_t indices[ROWS * K];
    for (size_t i = 0; i < sizeof faults / sizeof faults[0] - (size_t)is_hip(); i++) { /* HIP lists no GPU where it does not start */
        fail_call(faults[i].call);
        const st_status status = use(indices);
        if (status == ST_OK && faults[i].status == ST_OK) continue;
        refused(status, faults[i].status, faults[i].words);
    }
    fail_call("");
    st_context *context = open_usual();
    st_memory *memory;
    assert_fine(st_memory_create(context, device, 64, &memory));
    st_memory_destroy(memory);
    fail_call("cuMemAlloc_v2=2");
    refused(st_memory_create(context, device, 64, &memory), ST_E_MEMORY, "is out of memory");
    fail_call("");
    st_context_destroy(context);
}

/* A warp to itself has each row where blocks are of one warp, by a kernel of its own. */
static void test_short_rows(void **state) {
    (void)state;
    static const st_choice choice = {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP, .wg = 32, .kl = 1, .tile = 512};
    int64_t indices[ROWS * K];
    float values[ROWS * K];
    const st_rank_request request = request_of();
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .indices = indices, .values = values};
    st_context *context = open_usual();
    st_plan plan;
    assert_fine(st_plan_with_choice(context, &request, device, &choice, &plan));
    assert_int_equal(plan.choice.wg, 32);
    assert_fine(st_execute_rank(context, &plan, &buffers));
    assert_memory_equal(indices, want, sizeof want);
    double wide[ROWS * COLS], wide_values[ROWS * K]; /* whose keys are pairs of words */
    for (int i = 0; i < ROWS * COLS; i++) wide[i] = input[i];
    plan.request.dtype = ST_F64;
    const st_rank_buffers of_doubles = {.struct_size = sizeof buffers, .input = wide, .indices = indices, .values = wide_values};
    const st_rank_request doubles = plan.request;
    assert_fine(st_plan_with_choice(context, &doubles, device, &choice, &plan));
    assert_fine(st_execute_rank(context, &plan, &of_doubles));
    assert_memory_equal(indices, want, sizeof want);
    st_context_destroy(context);
}

/* An architecture that the compiler does not know gets PTX of its newest, which the driver compiles. */
static void test_an_unknown_architecture(void **state) {
    (void)state;
    int64_t indices[ROWS * K];
    setenv("ST_SIMT_ARCHITECTURE", "130", 1);
    assert_fine(use(indices));
    assert_memory_equal(indices, want, sizeof want);
    setenv("ST_SIMT_ARCHITECTURE", "60", 1);
    refused(use(indices), ST_E_UNSUPPORTED, "compute capability 6.0; an older version has");
    unsetenv("ST_SIMT_ARCHITECTURE");
}

static void test_hip_is_listed(void **state) {
    (void)state;
    st_context *context = open_usual();
    st_device_info info = info_of(context, "hip:0");
    assert_int_equal(info.available, 1);
    assert_int_equal(info.caps.backend, ST_BACKEND_HIP);
    assert_int_equal(info.caps.shared_mem, 64 << 10);
    st_context_destroy(context);
    static const char *const cases[][2] = {
        {"none", "ST_HIP_LIBRARY is none"}, {"libc.so.6", "libamdhip64 has no hip"}, {"/nowhere", "/nowhere"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        setenv("ST_HIP_LIBRARY", cases[i][0], 1);
        context = open_usual();
        info = info_of(context, "hip:0");
        assert_int_equal(info.available, 0);
        if (strstr(info.reason, cases[i][1]) == NULL) fail_msg("\"%s\" instead of \"%s\"", info.reason, cases[i][1]);
        st_context_destroy(context);
    }
}

/* ST_TEST_RUNS: how many prepared runs are timed, one behind the other on a stream that nobody waits for. */
static void time_runs(const st_gpu_prepared *prepared, const st_memory_buffers *places, const st_memory_place *scratch) {
    const char *wanted = getenv("ST_TEST_RUNS");
    const int runs = wanted == NULL ? 0 : atoi(wanted);
    struct timespec begun, ended;
    clock_gettime(CLOCK_MONOTONIC, &begun);
    for (int i = 0; i < runs; i++) assert_fine(st_gpu_run_prepared(prepared, places, scratch, NULL));
    clock_gettime(CLOCK_MONOTONIC, &ended);
    const double ns = (double)(ended.tv_sec - begun.tv_sec) * 1e9 + (double)(ended.tv_nsec - begun.tv_nsec);
    if (runs > 0) print_message("a prepared run: %.2f us of the host's time, the driver's stand-in included\n", ns / runs / 1e3);
}

/* A prepared run asks the driver for its launches, and the host for nothing. */
static void test_a_prepared_run_allocates_nothing(void **state) {
    (void)state;
    const st_rank_request request = request_of();
    st_context *context = open_usual();
    st_memory *memories[4];
    st_gpu_prepared *prepared;
    st_plan plan;
    uint64_t bytes[] = {sizeof input, sizeof want_values, sizeof want, 0};
    assert_fine(st_plan_request(context, &request, device, NULL, &plan));
    assert_fine(st_gpu_prepare(context, &plan, &prepared, &bytes[3]));
    for (int i = 0; i < 4; i++) assert_fine(st_memory_create(context, device, bytes[i], &memories[i]));
    assert_fine(st_memory_upload(memories[0], 0, input, sizeof input));
    assert_true(st_gpu_address(memories[0]) != 0);
    const st_memory_buffers places = {
        .struct_size = sizeof places, .input = {memories[0], 0}, .values = {memories[1], 0}, .indices = {memories[2], 0}};
    const st_memory_place scratch = {memories[3], 0};
    const unsigned long before = allocations;
    fail_call("");
    assert_fine(st_gpu_run_prepared(prepared, &places, &scratch, NULL));
    assert_int_equal(allocations, before);
    assert_true(calls() <= 4 + 2 * 8 + 3 * (unsigned)is_hip()); /* into the context and out of it; a few launches */
    time_runs(prepared, &places, &scratch);
    for (int i = 0; i < 4; i++) st_memory_destroy(memories[i]);
    st_gpu_prepared_destroy(prepared);
    st_context_destroy(context);
    assert_int_equal(left(), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_missing_is_said),
        cmocka_unit_test(test_visible_devices),
        cmocka_unit_test(test_nothing_starts_before_it_is_needed),
        cmocka_unit_test(test_a_plan_on_a_stream_and_in_a_graph),
        cmocka_unit_test(test_a_prepared_plan_stops_after_a_failed_self_check),
        cmocka_unit_test(test_many_passes_are_remembered_without_a_disk),
        cmocka_unit_test(test_an_unprepared_plan),
        cmocka_unit_test(test_the_state_of_a_gpu),
        cmocka_unit_test(test_the_compiler_is_described),
        cmocka_unit_test(test_pointers_are_checked),
        cmocka_unit_test(test_an_unchecked_pointer_costs_no_call_of_the_driver),
        cmocka_unit_test(test_gpus_have_the_numbers_of_cuda),
        cmocka_unit_test(test_what_faults_mean),
        cmocka_unit_test(test_short_rows),
        cmocka_unit_test(test_an_unknown_architecture),
        cmocka_unit_test(test_a_prepared_run_allocates_nothing),
        cmocka_unit_test_setup_teardown(test_a_prepared_run_allocates_nothing, begin_hip, end_hip),
        cmocka_unit_test_setup_teardown(test_an_unprepared_plan, begin_hip, end_hip),
        cmocka_unit_test_setup_teardown(test_pointers_are_checked, begin_hip, end_hip),
        cmocka_unit_test_setup_teardown(test_an_unchecked_pointer_costs_no_call_of_the_driver, begin_hip, end_hip),
        cmocka_unit_test_setup_teardown(test_a_plan_on_a_stream_and_in_a_graph, begin_hip, end_hip),
        cmocka_unit_test(test_every_call_may_fail),
        cmocka_unit_test_setup_teardown(test_hip_is_listed, begin_hip, end_hip),
        cmocka_unit_test_setup_teardown(test_what_faults_mean, begin_hip, end_hip),
        cmocka_unit_test_setup_teardown(test_every_call_may_fail, begin_hip, end_hip)};
    return cmocka_run_group_tests(tests, set_up, NULL);
}
