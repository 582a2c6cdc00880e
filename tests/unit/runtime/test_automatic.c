/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_automatic.c - auto with a GPU in the list: it goes where the answer comes first, and the CPU stands in where that fails. */
#define _GNU_SOURCE /* setenv */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "gpu_plan/planner.h"
#include "engine/context_state.h"
#include "spiraltorch/spiraltorch.h"

/* A GPU whose every run ends as the test says, and whose copies are the host's. */
static struct gpu {
    st_status status;
    int runs, bands, transforms, no_bands, software, no_memory, by_cuda;
    uint32_t by_hip; /* the PCI numbers of a GPU that HIP serves; WebGPU's has 0x1002740f */
    int has_failed[ST_BACKEND_MPS + 1]; /* by backend: its check failed */
    double ns;
} gpu;

static st_status gpu_device(void *self, st_device_info *info) {
    (void)self;
    (void)info;
    return ST_OK;
}
static int32_t gpu_legal(void *self, int32_t kind, int32_t mk, int32_t mkd) {
    (void)self;
    return st_gpu_legal(kind, mk, mkd);
}
static void gpu_describe(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]) {
    (void)self;
    st_gpu_describe(request, choice, caps, name);
}
static double gpu_estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    (void)self;
    (void)request;
    (void)choice;
    (void)caps;
    return gpu.ns;
}
static int32_t gpu_candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    (void)self;
    return st_gpu_candidates(request, caps, choices, capacity);
}
static uint64_t gpu_hash(void *self) {
    (void)self;
    return 7;
}
static void gpu_normalise(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self;
    st_gpu_normalise(request, caps, choice, NULL);
}
static uint64_t gpu_workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    (void)self;
    (void)plan;
    (void)services;
    return 8;
}
static st_status gpu_run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    (void)self;
    (void)plan;
    (void)services;
    gpu.runs++;
    memset(buffers->values, 0x77, 4); /* a failure may leave anything */
    return gpu.status == ST_OK ? ST_OK : st_backend_fail(gpu.status, "the cooling is off");
}

static st_status gpu_band(void *self, const st_band_request *request, const st_band_buffers *buffers, const st_backend_services *services) {
    (void)self;
    (void)request;
    (void)services;
    gpu.bands++;
    buffers->counts[0] = 1000;
    return gpu.status == ST_OK ? ST_OK : st_backend_fail(gpu.status, "the cooling is off");
}

/* In place of the transform it writes a 7. */
static st_status gpu_transform(void *self, const st_fft_request *request, const st_choice *choices, const void *input, void *output,
                               const st_backend_services *services) {
    (void)self;
    (void)choices;
    (void)services;
    if (request->axis_count > 1) return st_backend_fail(ST_E_UNSUPPORTED, "too many axes");
    if (input == NULL) return ST_OK;
    gpu.transforms++;
    if (gpu.status != ST_OK) return st_backend_fail(gpu.status, "the cooling is off");
    ((float *)output)[0] = 7;
    return ST_OK;
}

static st_status copy_create(void *self, uint64_t bytes, void **memory) {
    (void)self;
    if (gpu.no_memory) return st_backend_fail(ST_E_DEVICE, "the bus is silent");
    *memory = malloc((size_t)bytes);
    return ST_OK;
}
static void copy_destroy(void *self, void *memory) {
    (void)self;
    free(memory);
}
static st_status copy_up(void *self, void *memory, uint64_t offset, const void *source, uint64_t bytes) {
    (void)self;
    memcpy((char *)memory + offset, source, (size_t)bytes);
    return ST_OK;
}
static st_status copy_down(void *self, void *memory, uint64_t offset, void *target, uint64_t bytes) {
    (void)self;
    memcpy(target, (char *)memory + offset, (size_t)bytes);
    return ST_OK;
}

static st_status copy_run(void *self, const st_plan *plan, const st_backend_buffers *buffers, void **fence) {
    (void)self;
    (void)plan;
    (void)buffers;
    (void)fence;
    return st_backend_fail(ST_E_UNSUPPORTED, "it only copies");
}

static const st_backend_memory copies = {.struct_size = sizeof copies, .create = copy_create, .destroy = copy_destroy,
                                         .upload = copy_up, .download = copy_down,
                                         .run = copy_run};

/* A context whose first WebGPU device is that GPU. */
static const char *home = "/dev/null/nowhere"; /* nothing that was measured stays */

static st_context *context_of(const char *priorities) {
    st_context *context = NULL;
    setenv("ST_CUDA_LIBRARY", "none", 1);
    setenv("ST_WGPU_LIBRARY", "none", 1);
    setenv("SPIRALTORCH_HOME", home, 1);
    if (priorities == NULL)
        unsetenv("ST_DEVICE_AUTO_PRIORITIES");
    else
        setenv("ST_DEVICE_AUTO_PRIORITIES", priorities, 1);
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .heuristics = ST_HEURISTICS_NONE};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    assert_int_equal(st_gpus_discover(context), ST_OK);
    st_registered *item = &context->registry.items[ST_BACKEND_WGPU - 1];
    if (item->backend.close != NULL) item->backend.close(item->backend.self);
    item->backend = (st_backend){.struct_size = sizeof item->backend, .name = "wgpu", .device = gpu_device, .legal = gpu_legal,
                                 .describe = gpu_describe, .estimate = gpu_estimate, .candidates = gpu_candidates,
                                 .kernel_hash = gpu_hash, .normalise = gpu_normalise, .workspace = gpu_workspace, .run = gpu_run,
                                 .band = gpu.no_bands ? NULL : gpu_band, .memory = &copies, .transform = gpu_transform};
    item->info.available = 1;
    item->info.software = gpu.software;
    item->info.reason[0] = '\0';
    item->info.caps = st_caps_wgpu(32, 1, 256);
    snprintf(item->info.name, sizeof item->info.name, "test gpu");
    st_registered *twin = &context->registry.items[ST_BACKEND_CUDA - 1];
    if (gpu.by_cuda) {
        twin->info.available = 1;
        twin->link = 1e10;
        snprintf(twin->info.name, sizeof twin->info.name, "test gpu");
    }
    item->pci = 0x1002740f;
    twin = &context->registry.items[ST_BACKEND_HIP - 1];
    twin->info.available = gpu.by_hip != 0;
    twin->link = 1e10;
    twin->pci = gpu.by_hip;
    st_gpu_verdicts *verdicts = &context->automatic.verdicts;
    for (int32_t position = 1; position < ST_BACKEND_MPS; position++) {
        const st_device_info *info = &context->registry.items[position].info;
        verdicts->keys[verdicts->count] = st_verdict_key(info->backend, info->name);
        verdicts->verdicts[verdicts->count++] = gpu.has_failed[position + 1] ? ST_VERDICT_FAILED : ST_VERDICT_PASSED;
    }
    st_automatic_settle(&context->automatic, &context->resources.host, &context->registry);
    return context;
}

static st_device_info info_of(st_context *context, int32_t position) {
    st_device_info info = {.struct_size = sizeof info};
    assert_int_equal(st_device_at(context, position, &info), ST_OK);
    return info;
}

static const char *planned(st_context *context, int64_t rows, int64_t cols) {
    static st_plan plan;
    assert_int_equal(st_plan_rank(context, ST_TOPK, rows, cols, 8, NULL, &plan), ST_OK);
    assert_int_equal(plan.automatic, 1);
    return plan.device;
}

static void test_a_gpu_that_hip_serves_too(void **state) {
    (void)state;
    for (uint32_t other = 0; other < 2; other++) {
        gpu = (struct gpu){.ns = 1000, .by_hip = 0x1002740f + other};
        st_context *context = context_of(NULL);
        assert_int_equal(context->automatic.count, 2 + other);
        assert_string_equal(info_of(context, ST_BACKEND_WGPU - 1).reason, other ? "" : "the same GPU as hip:0, which auto uses instead");
        st_context_destroy(context);
    }
}

/* A GPU that two backends serve: CUDA has it, and starts nothing to know how fast copies are, unless the user says otherwise. */
static void test_a_gpu_that_cuda_serves_too(void **state) {
    (void)state;
    gpu = (struct gpu){.ns = 1000, .by_cuda = 1};
    st_context *context = context_of(NULL);
    assert_int_equal(context->automatic.count, 2);
    assert_int_equal(context->automatic.devices[0].position, ST_BACKEND_CUDA - 1);
    assert_true(context->automatic.devices[0].transfer.up == 1e10);
    assert_string_equal(info_of(context, ST_BACKEND_WGPU - 1).reason, "the same GPU as cuda:0, which auto uses instead");
    st_context_destroy(context);
    context = context_of("wgpu,cuda,cpu");
    assert_int_equal(context->automatic.count, 3);
    assert_int_equal(context->automatic.devices[0].position, ST_BACKEND_WGPU - 1);
    st_context_destroy(context);
}

static void test_only_the_backend_that_passed_gets_host_data(void **state) {
    (void)state;
    gpu = (struct gpu){.ns = 1000, .by_cuda = 1, .has_failed[ST_BACKEND_CUDA] = 1};
    st_context *context = context_of(NULL);
    int32_t position;
    assert_int_equal(context->automatic.count, 2);
    assert_int_equal(context->automatic.devices[0].position, ST_BACKEND_WGPU - 1);
    assert_non_null(strstr(info_of(context, ST_BACKEND_CUDA - 1).reason, "its last check failed"));
    assert_int_equal(st_device_find_for_memory(context, "auto", &position), ST_OK);
    assert_int_equal(position, ST_BACKEND_CUDA - 1);
    st_context_destroy(context);
}

static void test_it_goes_where_the_answer_comes_first(void **state) {
    (void)state;
    gpu = (struct gpu){.ns = 1000};
    st_context *context = context_of(NULL);
    assert_int_equal(context->automatic.count, 2);
    assert_true(context->automatic.devices[0].transfer.up > 1e6); /* measured */
    context->automatic.devices[0].transfer = (st_transfer){.up = 1e11, .down = 1e11, .launch_ns = 50000};
    assert_string_equal(planned(context, 4, 100), "cpu"); /* the launch alone takes longer */
    assert_string_equal(planned(context, 4096, 65536), "wgpu:0");
    context->automatic.devices[0].transfer.up = 1e7; /* a wire */
    assert_string_equal(planned(context, 4095, 65536), "cpu");
    /* By name it is planned for wherever it is slower. */
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 4, 100, 8);
    assert_int_equal(st_plan_request(context, &request, "wgpu:0", NULL, &plan), ST_OK);
    assert_string_equal(plan.device, "wgpu:0");
    assert_int_equal(plan.automatic, 0);
    assert_string_equal(info_of(context, 1).reason, "");
    st_context_destroy(context);
}

/* The bound that spares the drivers hides no GPU that would win: here one with 10 TB/s of memory on PCIe 6.0. */
static void test_no_gpu_beats_the_bound(void **state) {
    (void)state;
    static const int32_t kinds[] = {ST_TOPK, ST_MIDK, ST_FFT};
    static st_automatic automatic;
    st_automatic_start(&automatic, &(st_priorities){.count = 2, .are_named = 1, .backends = {ST_BACKEND_CUDA, ST_BACKEND_CPU}});
    st_context *context;
    st_device_caps caps = st_caps_cuda(32, 1024);
    st_transfer transfer;
    caps.bandwidth = 1e13;
    st_transfer_estimate(64e9, &caps, &transfer);
    assert_int_equal(st_context_create(NULL, &context), ST_OK);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        for (int64_t rows = 1; rows <= 4096; rows *= 64)
            for (int64_t cols = 16; cols <= 1 << 16; cols *= 16) {
                st_plan plan;
                assert_int_equal(st_plan_rank(context, kinds[i], rows, cols, kinds[i] == ST_FFT ? 0 : 8, &caps, &plan), ST_OK);
                const double gpu_ns = plan.predicted_ns + st_transfer_ns(&transfer, &plan.request);
                assert_true(st_automatic_may_pick_gpu(&automatic, &plan.request, gpu_ns));
                assert_false(st_automatic_may_pick_gpu(&automatic, &plan.request, 10e3));
            }
    st_context_destroy(context);
}

/* What was measured once says how many rows keep the device busy, and so how many passes there are. */
static void test_what_was_measured_is_planned_by(void **state) {
    (void)state;
    char folder[] = "/tmp/st_automatic_XXXXXX", path[64], text[ST_TRANSFER_BYTES];
    st_device_info info = {.struct_size = sizeof info, .backend = "wgpu", .name = "test gpu"};
    st_plan plan;
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/transfer.txt", folder);
    home = folder;
    for (int units = 20; units <= 200; units += 180) {
        const st_transfer transfer = {.up = 1e9, .down = 1e9, .launch_ns = 10, .throughput = {units, 1e12}};
        FILE *file = fopen(path, "w");
        assert_non_null(file);
        const size_t bytes = st_transfer_add("", &info, &transfer, text);
        assert_int_equal(fwrite(text, 1, bytes, file), bytes);
        fclose(file);
        gpu = (struct gpu){.ns = 1000};
        st_context *context = context_of(NULL);
        assert_int_equal(info_of(context, 1).caps.compute_units, units);
        assert_true(info_of(context, 1).caps.bandwidth == 1e12);
        const st_device_caps caps = info_of(context, 1).caps;
        assert_int_equal(st_plan_rank(context, ST_TOPK, 64, 1000000, 64, &caps, &plan), ST_OK);
        assert_int_equal(plan.choice.use_2ce, units > 64);
        st_context_destroy(context);
    }
    home = "/dev/null/nowhere";
    unlink(path);
    rmdir(folder);
}

static void test_software_and_others_are_passed_by(void **state) {
    (void)state;
    gpu = (struct gpu){.ns = 1, .software = 1};
    st_context *context = context_of(NULL);
    assert_int_equal(context->automatic.count, 1);
    assert_string_equal(planned(context, 4096, 65536), "cpu");
    assert_non_null(strstr(info_of(context, 1).reason, "software adapter"));
    st_context_destroy(context);

    gpu = (struct gpu){.ns = 1, .no_memory = 1};
    context = context_of(NULL);
    assert_string_equal(planned(context, 4096, 65536), "cpu");
    assert_string_equal(info_of(context, 1).reason, "auto skips it: the bus is silent");
    st_context_destroy(context);

    gpu = (struct gpu){.ns = 1};
    context = context_of("cpu");
    assert_string_equal(planned(context, 4096, 65536), "cpu");
    assert_non_null(strstr(info_of(context, 1).reason, "not in ST_DEVICE_AUTO_PRIORITIES"));
    st_context_destroy(context);

    context = context_of("wgpu");
    assert_string_equal(planned(context, 4, 100), "wgpu:0"); /* there is no other */
    st_context_destroy(context);
}

enum { ROWS = 8, COLS = 64, K = 2 };

/* Runs a request that auto gives to the GPU, and compares the answer. */
static st_status run_large(st_context *context, const char *device) {
    static float input[ROWS * COLS];
    float values[ROWS * K];
    int64_t indices[ROWS * K];
    for (int i = 0; i < ROWS * COLS; i++) input[i] = (float)(i * 7 % 61);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, ROWS, COLS, K);
    const st_status planned_status = st_plan_request(context, &request, device, NULL, &plan);
    const st_status status = planned_status == ST_OK ? st_execute_rank(context, &plan, &buffers) : planned_status;
    for (int row = 0; row < ROWS && status == ST_OK && gpu.status != ST_OK; row++)
        for (int i = 0; i < COLS; i++)
            if (input[row * COLS + i] > values[row * K]) fail_msg("row %d: column %d is larger than the largest", row, i);
    return status;
}

static void test_the_cpu_stands_in(void **state) {
    (void)state;
    gpu = (struct gpu){.ns = 1e-3, .status = ST_E_UNSUPPORTED};
    st_context *context = context_of(NULL);
    context->automatic.devices[0].transfer = (st_transfer){.up = 1e13, .down = 1e13, .launch_ns = 0};
    assert_int_equal(run_large(context, NULL), ST_OK);
    assert_int_equal(gpu.runs, 1);
    assert_string_equal(info_of(context, 1).reason, "failed under auto, which then used the CPU: the cooling is off");
    /* One request was too much for it; others go there as before. */
    gpu.status = ST_OK;
    assert_int_equal(run_large(context, "auto"), ST_OK);
    assert_int_equal(gpu.runs, 2);
    /* Lost, it is left alone. */
    gpu.status = ST_E_DEVICE;
    assert_int_equal(run_large(context, NULL), ST_OK);
    assert_int_equal(gpu.runs, 3);
    assert_int_equal(run_large(context, NULL), ST_OK);
    assert_int_equal(gpu.runs, 3);
    assert_string_equal(info_of(context, 1).reason, "failed under auto, which now uses only the CPU: the cooling is off");
    /* Named, it is asked, and its failure is the caller's. */
    assert_int_equal(run_large(context, "wgpu:0"), ST_E_DEVICE);
    assert_string_equal(st_last_message(), "the cooling is off");
    assert_int_equal(gpu.runs, 4);
    st_context_destroy(context);

    /* What is wrong with the request is no failure of the device's. */
    gpu = (struct gpu){.ns = 1e-3, .status = ST_E_NAN};
    context = context_of(NULL);
    context->automatic.devices[0].transfer = (st_transfer){.up = 1e13, .down = 1e13, .launch_ns = 0};
    assert_int_equal(run_large(context, NULL), ST_E_NAN);
    assert_string_equal(info_of(context, 1).reason, "");
    st_context_destroy(context);

    /* Without the CPU in the priorities nobody stands in. */
    gpu = (struct gpu){.ns = 1e-3, .status = ST_E_DEVICE};
    context = context_of("wgpu");
    assert_int_equal(run_large(context, NULL), ST_E_DEVICE);
    st_context_destroy(context);
}

/* Compacts a band of which every row has its first 20 elements, with room for all elements, or for counts alone. */
static st_status compact(st_context *context, const char *device, int64_t counts[ROWS], int with_values) {
    static int32_t input[ROWS * COLS], values[ROWS * COLS];
    const int32_t lower = 0, upper = 19;
    for (int i = 0; i < ROWS * COLS; i++) input[i] = i % COLS;
    const st_band_request request = {.struct_size = sizeof request, .dtype = ST_I32, .index_dtype = ST_I64, .rows = ROWS, .cols = COLS,
                                     .row_stride = COLS, .col_stride = 1, .lower = &lower, .upper = &upper, .device = device};
    const st_band_buffers buffers = {.struct_size = sizeof buffers, .input = input, .counts = counts,
                                     .values = with_values ? values : NULL, .capacity = ROWS * COLS};
    return st_band_compact(context, &request, &buffers);
}

static void test_bands(void **state) {
    (void)state;
    int64_t counts[ROWS];
    gpu = (struct gpu){.ns = 1e-3};
    st_context *context = context_of(NULL);
    context->automatic.devices[0].transfer = (st_transfer){.up = 1e13, .down = 1e13, .launch_ns = 0};
    assert_int_equal(compact(context, NULL, counts, 1), ST_OK);
    assert_int_equal(gpu.bands, 1);
    /* What comes back over a slow wire counts for as much as there is room for, and not at all where counts suffice. */
    context->automatic.devices[0].transfer.down = 1e6;
    assert_int_equal(compact(context, "auto", counts, 1), ST_OK);
    assert_int_equal(gpu.bands, 1);
    assert_int_equal(counts[ROWS - 1], 20);
    assert_int_equal(compact(context, "auto", counts, 0), ST_OK);
    assert_int_equal(gpu.bands, 2);
    assert_int_equal(compact(context, "cpu", counts, 0), ST_OK);
    assert_int_equal(gpu.bands, 2);

    gpu.status = ST_E_UNSUPPORTED;
    assert_int_equal(compact(context, NULL, counts, 0), ST_OK);
    assert_int_equal(gpu.bands, 3);
    assert_int_equal(counts[0], 20); /* the CPU's */
    assert_string_equal(info_of(context, 1).reason, "failed under auto, which then used the CPU: the cooling is off");
    assert_int_equal(compact(context, "wgpu:0", counts, 0), ST_E_UNSUPPORTED);
    assert_string_equal(st_last_message(), "the cooling is off");
    gpu.status = ST_E_CAPACITY; /* the request's own fault */
    assert_int_equal(compact(context, NULL, counts, 0), ST_E_CAPACITY);
    gpu.status = ST_E_DEVICE;
    assert_int_equal(compact(context, NULL, counts, 0), ST_OK);
    gpu.bands = 0;
    assert_int_equal(compact(context, NULL, counts, 0), ST_OK); /* lost, it is left alone */
    assert_int_equal(gpu.bands, 0);
    st_context_destroy(context);

    gpu = (struct gpu){.ns = 1e-3, .no_bands = 1};
    context = context_of(NULL);
    context->automatic.devices[0].transfer = (st_transfer){.up = 1e13, .down = 1e13, .launch_ns = 0};
    assert_int_equal(compact(context, NULL, counts, 1), ST_OK);
    assert_int_equal(counts[0], 20);
    assert_int_equal(compact(context, "wgpu:0", counts, 1), ST_E_UNSUPPORTED);
    assert_string_equal(st_last_message(), "device wgpu:0 has no kernels for bands; use another, or \"auto\"");
    st_context_destroy(context);
    context = context_of("wgpu");
    assert_int_equal(compact(context, NULL, counts, 1), ST_E_DEVICE);
    assert_non_null(strstr(st_last_message(), "ST_DEVICE_AUTO_PRIORITIES (wgpu)"));
    st_context_destroy(context);

    gpu = (struct gpu){.ns = 1e-3, .software = 1};
    context = context_of(NULL);
    assert_int_equal(compact(context, NULL, counts, 1), ST_OK);
    assert_int_equal(gpu.bands, 0);
    st_context_destroy(context);
}

/* The first result of a transform of 4 x 8 ones, which is 8 on the CPU; in place or not. */
static st_status transform(st_context *context, int32_t form, int32_t dtype, int32_t axes, int in_place, double *first) {
    static const int64_t extents[] = {4, 8};
    double input[64], output[64] = {0};
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, form, dtype, 2, extents);
    request.axis_count = axes;
    request.axes[0] = 1;
    request.axes[1] = 0;
    for (int i = 0; i < 64; i++) {
        const float one = i % 2 == 0;
        if (dtype == ST_F32)
            ((float *)input)[i] = one;
        else
            input[i] = one;
    }
    assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
    const st_status status = st_fft_run(fft, input, in_place ? input : output, NULL, 0);
    const double *const found = in_place ? input : output;
    *first = dtype == ST_F32 ? (double)((const float *)found)[0] : found[0];
    st_fft_destroy(fft);
    return status;
}

static void test_transforms(void **state) {
    (void)state;
    double first;
    gpu = (struct gpu){.ns = 1e-3};
    st_context *context = context_of(NULL);
    st_transfer *transfer = &context->automatic.devices[0].transfer;
    *transfer = (st_transfer){.up = 1e13, .down = 1e13, .launch_ns = 0};
    assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F32, 1, 0, &first), ST_OK);
    assert_true(gpu.transforms == 1 && first == 7);
    transfer->down = 1e6; /* a wire */
    assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F32, 1, 0, &first), ST_OK);
    assert_true(gpu.transforms == 1 && first == 8);
    transfer->down = 1e13;
    /* What it has no kernels for goes to the CPU at once, or when it says so. */
    assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F64, 1, 0, &first), ST_OK);
    assert_int_equal(transform(context, ST_FFT_FRACTIONAL, ST_F32, 1, 0, &first), ST_OK);
    assert_string_equal(info_of(context, 1).reason, "");
    assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F32, 2, 0, &first), ST_OK);
    assert_true(gpu.transforms == 1 && first == 32);
    assert_string_equal(info_of(context, 1).reason, "failed under auto, which then used the CPU: too many axes");
    /* The CPU stands in, in place as well, unless nobody knows what is left of the input. */
    gpu.status = ST_E_MEMORY;
    for (int in_place = 0; in_place < 2; in_place++) {
        assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F32, 1, in_place, &first), ST_OK);
        assert_true(gpu.transforms == 2 + in_place && first == 8);
    }
    gpu.status = ST_E_DEVICE;
    assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F32, 1, 1, &first), ST_E_DEVICE);
    assert_int_equal(gpu.transforms, 4);
    assert_int_equal(transform(context, ST_FFT_COMPLEX, ST_F32, 1, 0, &first), ST_OK); /* lost, it is left alone */
    assert_true(gpu.transforms == 4 && first == 8);
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_gpu_that_cuda_serves_too),
        cmocka_unit_test(test_only_the_backend_that_passed_gets_host_data),
        cmocka_unit_test(test_a_gpu_that_hip_serves_too),
                                       cmocka_unit_test(test_it_goes_where_the_answer_comes_first),
                                       cmocka_unit_test(test_no_gpu_beats_the_bound),
                                       cmocka_unit_test(test_what_was_measured_is_planned_by),
        cmocka_unit_test(test_software_and_others_are_passed_by),
                                       cmocka_unit_test(test_the_cpu_stands_in), cmocka_unit_test(test_bands),
                                       cmocka_unit_test(test_transforms)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
