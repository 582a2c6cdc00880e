/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_ranks.c - composes a discrete GPU's programs, and runs them through a backend's driver functions. */
#include "gpu_ranks.h"
#include "kernel_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "engine/context_state.h"
#include "gpu/band/band_program.h"
#include "gpu/select/fit.h"
#include "gpu_plan/kernel.h"
#include "rank/reference.h"
#include "rank/request.h"

const st_gpu_limits st_minimum_gpu = {
    .binding_bytes = 128u << 20, .invocations = 256, .shared_bytes = 16 << 10, .groups = 65535, .units = 132, .offset_alignment = 256};
const st_gpu_limits st_cuda_gpu = {.binding_bytes = UINT32_MAX & ~255u,
                                   .invocations = 1024,
                                   .shared_bytes = 48 << 10,
                                   .groups = 65535,
                                   .lanes = 32,
                                   .units = 132,
                                   .offset_alignment = 256};

enum { POISON = 0x5a };

static st_gpu_program program;

static void assert_ok(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

st_gpu_case st_gpu_case_of(int64_t rows, int64_t cols, int64_t lo, int64_t hi) {
    st_gpu_case made = {.data = ST_DATA_NORMAL, .limits = &st_minimum_gpu, .has_idle_groups = 1};
    st_rank_request_init(&made.request, ST_WINDOW, rows, cols, 0);
    made.request.lo = lo;
    made.request.hi = hi;
    return made;
}

st_gpu_case st_gpu_stack_of(int64_t frames, int64_t pixels, int64_t lo, int64_t hi) {
    st_gpu_case made = st_gpu_case_of(pixels, frames, lo, hi);
    made.request.row_stride = 1;
    made.request.col_stride = pixels;
    return made;
}

static uint64_t input_elements(const st_rank_request *request) {
    return (uint64_t)((request->rows - 1) * request->row_stride + (request->cols - 1) * request->col_stride + 1);
}

static uint32_t window_count(const st_gpu_case *gpu_case) { return gpu_case->windows != NULL ? gpu_case->windows->count : 1; }

static st_gpu_layout layout_of(const st_gpu_case *gpu_case) {
    const st_rank_request *request = &gpu_case->request;
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), rows = (uint64_t)request->rows;
    const uint64_t width = (uint64_t)st_request_width(request) * window_count(gpu_case);
    return (st_gpu_layout){.input_bytes = st_gpu_words((gpu_case->input_base + input_elements(request)) * size),
                           .input_base = gpu_case->input_base,
                           .values_bytes = st_gpu_words(rows * width * size),
                           .indices_bytes = rows * width * (uint64_t)st_dtype_size(request->index_dtype),
                           .row_stride = request->row_stride,
                           .col_stride = request->col_stride,
                           .values_stride = width,
                           .indices_stride = width,
                           .output_rows = rows,
                           .has_lengths = gpu_case->lengths != NULL,
                           .windows = gpu_case->windows};
}

const st_gpu_program *st_gpu_case_program(st_context *context, const st_gpu_case *gpu_case) {
    const st_gpu_limits *limits = gpu_case->limits;
    st_device_caps caps = limits->lanes > 0 ? st_caps_cuda((int32_t)limits->lanes, 1024) : st_caps_wgpu(32, 0, 256);
    caps.compute_units = (int32_t)limits->units;
    st_plan plan;
    assert_ok(st_plan_request(context, &gpu_case->request, NULL, &caps, &plan));
    if (gpu_case->choice != NULL) plan.choice = *gpu_case->choice;
    const st_choice choice = st_gpu_fit_to(&plan, limits, 0);
    const st_gpu_opened opened = {.limits = *limits};
    st_gpu_layout layout = layout_of(gpu_case);
    assert_ok(st_gpu_compose_some(&plan.request, &choice, &opened, 0, &layout, &program));
    return &program;
}

/* Host copies of the buffers, by binding number. */
struct buffers {
    void *data[ST_GPU_BINDINGS];
    uint64_t bytes[ST_GPU_BINDINGS];
};

static void *poisoned(uint64_t bytes) {
    void *memory = malloc(bytes + 1);
    assert_non_null(memory);
    return memset(memory, POISON, bytes);
}

/* Uploads the buffers, runs the program, and downloads them again. */
static void run(st_gpu_self *gpu, const struct buffers *host) {
    const st_gpu_calls *calls = gpu->calls;
    void *handles[ST_GPU_BINDINGS] = {NULL}, *commands;
    st_gpu_bindings bindings = {0};
    st_gpu_buffer *numbers;
    st_gpu_ticket ticket;
    for (int i = 0; i < ST_GPU_BINDINGS; i++) {
        if (host->bytes[i] == 0) continue;
        assert_ok(calls->make(gpu->device, host->bytes[i], &handles[i]));
        assert_ok(calls->upload(gpu->device, handles[i], 0, host->data[i], host->bytes[i]));
        bindings.span[i] = (st_gpu_span){handles[i], 0, host->bytes[i]};
    }
    assert_ok(calls->begin(gpu->device, &commands));
    assert_ok(st_gpu_record(calls, gpu->device, &program, &bindings, commands, &numbers));
    assert_ok(calls->submit(gpu->device, commands, "a test", &ticket));
    calls->give(gpu->device, numbers);
    assert_ok(calls->finish(gpu->device, ticket, "a test"));
    for (int i = 0; i < ST_GPU_BINDINGS; i++) {
        if (host->bytes[i] == 0) continue;
        assert_ok(calls->download(gpu->device, handles[i], 0, host->data[i], host->bytes[i]));
        calls->free(gpu->device, handles[i]);
    }
}

/* A device cannot refuse a length, as the reference would. It takes the nearest valid one. */
static int64_t *clamped_lengths(const st_gpu_case *gpu_case) {
    const st_rank_request *request = &gpu_case->request;
    if (gpu_case->lengths == NULL) return NULL;
    int64_t *lengths = poisoned((uint64_t)request->rows * sizeof *lengths);
    for (int64_t row = 0; row < request->rows; row++) {
        lengths[row] = gpu_case->lengths[row] < 0 ? 0 : gpu_case->lengths[row];
        if (lengths[row] > request->cols) lengths[row] = request->cols;
    }
    return lengths;
}

/* Writes the reference's outputs for one of a case's windows. */
static void rank_on_host(const st_gpu_case *gpu_case, uint32_t window, const void *input, char *values, char *indices) {
    int64_t *lengths = clamped_lengths(gpu_case);
    st_rank_request asked = gpu_case->request, request;
    st_rank_buffers checked;
    st_host allocator;
    const int64_t width = st_request_width(&asked), stride = width * window_count(gpu_case);
    if (gpu_case->windows != NULL) asked.lo = gpu_case->windows->first_ranks[window];
    asked.hi = asked.lo + width;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers,
                                     .input = input,
                                     .lengths = lengths,
                                     .values = asked.outputs & ST_OUT_VALUES ? values + window * width * st_dtype_size(asked.dtype) : NULL,
                                     .values_stride = stride,
                                     .indices = asked.outputs & ST_OUT_INDICES ? indices + window * width * st_dtype_size(asked.index_dtype)
                                                                               : NULL,
                                     .indices_stride = stride};
    assert_ok(st_host_resolve(NULL, &allocator));
    assert_ok(st_request_check(&asked, 1, &request));
    assert_ok(st_buffers_check(&request, &buffers, &checked));
    assert_ok(st_reference_rank(&allocator, &request, &checked));
    free(lengths);
}

static void compare(const st_gpu_case *gpu_case, const void *input, const struct buffers *host) {
    const st_rank_request request = gpu_case->request;
    const uint64_t values_bytes = host->bytes[ST_GPU_VALUES], indices_bytes = host->bytes[ST_GPU_INDICES];
    void *values = poisoned(values_bytes), *indices = poisoned(indices_bytes);
    for (uint32_t i = 0; i < window_count(gpu_case); i++) rank_on_host(gpu_case, i, input, values, indices);
    if (memcmp(values, host->data[ST_GPU_VALUES], values_bytes) != 0 || memcmp(indices, host->data[ST_GPU_INDICES], indices_bytes) != 0)
        fail_msg("%lld x %lld of %s, %s data, ranks [%lld, %lld), order %d: not the reference's result", (long long)request.rows,
                 (long long)request.cols, st_dtype_name(request.dtype), st_data_name(gpu_case->data), (long long)request.lo,
                 (long long)request.hi, request.order);
    free(values);
    free(indices);
}

st_gpu_self *st_open_gpu(st_context *context, const char *device, st_gpu_opened *opened) {
    st_rank_request request;
    st_plan plan;
    st_rank_request_init(&request, ST_TOPK, 1, 1, 1);
    assert_ok(st_plan_request(context, &request, device, NULL, &plan)); /* which discovers the device */
    st_gpu_self *gpu = context->registry.items[st_registry_find(&context->registry, device)].backend.self;
    assert_ok(gpu->calls->open(gpu->device, opened));
    return gpu;
}

/* Lays out each dispatch in two lines of workgroups, the second of which has some to spare. */
static void add_idle_groups(void) {
    for (st_gpu_step *step = program.steps; step < program.steps + program.count; step++) {
        if (step->groups[0] == 1 || step->groups[1] > 1) continue;
        step->numbers.groups_x = step->groups[0] = step->groups[0] / 2 + 1;
        step->groups[1] = 2;
    }
}

const st_gpu_program *st_gpu_case_check(st_context *context, const char *device, const st_gpu_case *gpu_case) {
    const st_rank_request *request = &gpu_case->request;
    st_gpu_opened opened;
    st_random random;
    st_gpu_self *gpu = st_open_gpu(context, device, &opened);
    st_gpu_case there = *gpu_case;
    st_gpu_limits limits = *gpu_case->limits;
    limits.backend = gpu_case->translated ? 0 : opened.limits.backend;
    there.limits = &limits;
    st_gpu_case_program(context, &there);
    if (gpu_case->has_idle_groups) add_idle_groups();

    const st_gpu_layout layout = layout_of(gpu_case);
    struct buffers host = {.bytes = {[ST_GPU_INPUT] = layout.input_bytes,
                                     [ST_GPU_LISTS] = layout.has_lengths ? layout.output_rows * 4 : 0,
                                     [ST_GPU_VALUES] = layout.values_bytes,
                                     [ST_GPU_INDICES] = layout.indices_bytes,
                                     [ST_GPU_SCRATCH] = program.scratch_bytes,
                                     [ST_GPU_STATE] = ST_GPU_STATE_WORDS * sizeof(uint32_t)}};
    for (int i = 0; i < ST_GPU_BINDINGS; i++) host.data[i] = poisoned(host.bytes[i]);
    uint32_t *state = host.data[ST_GPU_STATE], *lengths = host.data[ST_GPU_LISTS];
    state[ST_GPU_STATE_FLAGS] = 0;
    for (int64_t row = 0; row < request->rows && gpu_case->lengths != NULL; row++) lengths[row] = (uint32_t)gpu_case->lengths[row];
    st_random_seed(&random, (uint64_t)(request->cols + request->lo));
    char *input = (char *)host.data[ST_GPU_INPUT] + gpu_case->input_base * (uint64_t)st_dtype_size(request->dtype);
    st_random_fill(&random, request->dtype, gpu_case->data, input, input_elements(request));
    if (gpu_case->fill != NULL) gpu_case->fill(request, input);
    run(gpu, &host);
    assert_int_equal(state[ST_GPU_STATE_FLAGS], 0);
    if (!gpu_case->is_unchecked) compare(gpu_case, input, &host);
    for (int i = 0; i < ST_GPU_BINDINGS; i++) free(host.data[i]);
    return &program;
}

uint32_t st_gpu_dispatches_of(const st_gpu_program *of, const char *kernels) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < of->count; i++) count += st_is_kernel(&of->steps[i].variant, kernels);
    return count;
}

/* ---- cases ---------------------------------------------------------------------------------------------------------- */

/* Small workgroups are quick to emulate. */
static const st_choice radix_in_pieces = {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 64, .tile = 256, .ctile = 256};

/* Varies what needs no other kernel. */
static void draw_options(st_random *random, st_rank_request *request) {
    request->descending = st_random_chance(random, 1, 2);
    request->nan_rule = (int32_t)st_random_below(random, ST_NAN_ERROR);
    request->index_dtype = st_random_chance(random, 1, 2) ? ST_I32 : ST_I64;
    request->outputs = st_random_chance(random, 1, 4) ? ST_OUT_INDICES : ST_OUT_VALUES | ST_OUT_INDICES;
}

void st_check_wide_selections(st_context *context, const char *device) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_I32, ST_I64};
    static const int64_t widths[] = {1, 2, 700};
    st_random random;
    st_random_seed(&random, 1);
    for (int i = 0; i < 2 * ST_DATA_COUNT; i++) {
        const int64_t cols = st_random_between(&random, 17000, 25000), width = widths[st_random_below(&random, 3)];
        const int64_t lo = st_random_between(&random, cols / 8, cols - width), lengths[] = {cols, 0, cols - 9000};
        st_gpu_case gpu_case = st_gpu_case_of(i % 5 == 0 ? 3 : 1, cols, lo, lo + width);
        if (i % 7 == 0) gpu_case = st_gpu_case_of(gpu_case.request.rows, cols, 0, cols / 6); /* has no low edge */
        gpu_case.request.dtype = dtypes[i % 4];
        gpu_case.data = (st_data)(i / 2);
        gpu_case.choice = &radix_in_pieces;
        gpu_case.lengths = i % 5 == 0 ? lengths : NULL;
        gpu_case.translated = i % 3 == 0;
        draw_options(&random, &gpu_case.request);
        assert_int_equal(st_gpu_dispatches_of(st_gpu_case_check(context, device, &gpu_case), "wide_collect"), 1);
    }
}

void st_check_shared_windows(st_context *context, const char *device) {
    st_gpu_limits small_bindings = st_minimum_gpu;
    small_bindings.binding_bytes = 128 << 10;
    st_random random;
    st_random_seed(&random, 4);
    for (int i = 0; i <= ST_DATA_COUNT; i++) {
        const int is_long = i == ST_DATA_COUNT; /* no binding holds the row */
        const int64_t cols = is_long ? 40000 : st_random_between(&random, 9000, 17000), width = st_random_between(&random, 1, 3);
        st_gpu_windows windows = {.count = is_long ? 7 : (uint32_t)st_random_between(&random, 2, ST_GPU_MAX_WINDOWS),
                                  .first_ranks = {0, cols - width}};
        for (uint32_t j = 2; j < windows.count; j++) windows.first_ranks[j] = st_random_between(&random, 0, cols - width);
        st_gpu_case gpu_case = st_gpu_case_of(i % 4 == 1 ? 2 : 1, cols, 0, width);
        gpu_case.request.dtype = i % 2 && !is_long ? ST_F64 : ST_F32;
        gpu_case.data = (st_data)(i % ST_DATA_COUNT);
        gpu_case.choice = &radix_in_pieces;
        gpu_case.windows = &windows;
        if (is_long)
            gpu_case.limits = &small_bindings;
        else
            draw_options(&random, &gpu_case.request);
        const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
        assert_int_equal(st_gpu_dispatches_of(ran, "wide_windows"), st_dtype_size(gpu_case.request.dtype) * (1 + is_long));
    }
}

void st_check_wide_sorts(st_context *context, const char *device) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_BF16, ST_I32, ST_I8, ST_U64, ST_F32};
    st_random random;
    st_random_seed(&random, 2);
    for (int i = 0; i < ST_DATA_COUNT + 6; i++) {
        const int64_t cols = i == 0 ? 70000 : st_random_between(&random, 6000, 9000), lengths[] = {cols - 3000, 0, cols};
        const st_dtype dtype = dtypes[i % 7];
        const int is_whole = i % 3 != 2 || st_dtype_size(dtype) != 4;
        st_gpu_case gpu_case = st_gpu_case_of(i % 4 == 2 ? 3 : 1, cols, is_whole ? 0 : 100, is_whole ? cols : cols - 700);
        gpu_case.request.dtype = dtype;
        gpu_case.data = i < ST_DATA_COUNT ? (st_data)i : (st_data)(ST_DATA_NAN + i % 2);
        gpu_case.choice = &radix_in_pieces;
        gpu_case.lengths = i % 4 == 2 ? lengths : NULL;
        draw_options(&random, &gpu_case.request);
        const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
        assert_int_equal(st_gpu_dispatches_of(ran, "sort_scatter"), st_dtype_size(dtype));
        assert_int_equal(st_is_kernel(&ran->steps[0].variant, "sort_count"), is_whole);
    }
    /* A row that no binding holds. */
    st_gpu_limits small_bindings = st_minimum_gpu;
    small_bindings.binding_bytes = 128 << 10;
    st_gpu_case long_row = st_gpu_case_of(1, 40000, 3000, 7500);
    long_row.limits = &small_bindings;
    long_row.choice = &radix_in_pieces;
    const st_gpu_program *ran = st_gpu_case_check(context, device, &long_row);
    assert_int_equal(st_gpu_dispatches_of(ran, "sort_scatter"), 4);
    assert_int_equal(st_gpu_dispatches_of(ran, "pick"), 2);
}

void st_check_short_rows(st_context *context, const char *device) {
    enum { ROWS = 301 };
    static const st_choice network = {.mk = ST_MK_BITONIC, .wg = 256}; /* the default for so few rows is another family */
    /* Each size of network has one element width, to save compilations. Its four row lengths take both layouts in turn. */
    static const st_dtype dtypes[] = {ST_F64, ST_U8, ST_F32, ST_F16, ST_I32, ST_F32, ST_I64, ST_F32};
    int64_t lengths[ROWS];
    st_random random;
    st_random_seed(&random, 3);
    for (int i = 0; i < 96; i++) {
        const int64_t cols = 1 + i / 3, lo = i % 3 == 0 ? 0 : st_random_between(&random, 0, cols - 1);
        const int64_t hi = i % 3 == 0 ? cols : st_random_between(&random, lo + 1, cols);
        st_gpu_case gpu_case = i % 2 ? st_gpu_stack_of(cols, ROWS, lo, hi) : st_gpu_case_of(ROWS, cols, lo, hi);
        for (int row = 0; row < ROWS; row++) lengths[row] = st_random_between(&random, 0, cols);
        gpu_case.choice = &network;
        gpu_case.request.dtype = dtypes[(cols - 1) / 4];
        gpu_case.request.order = i % 5 == 1 ? ST_UNSORTED : ST_SORTED;
        gpu_case.data = (st_data)st_random_below(&random, ST_DATA_COUNT);
        gpu_case.lengths = i % 7 == 3 ? lengths : NULL;
        draw_options(&random, &gpu_case.request);
        const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
        assert_true(ran->count == 1 && st_gpu_dispatches_of(ran, "network") == 1);
    }
}

/* Every kind of data meets every dtype. The lengths fill their kernel's registers, or leave up to seven of them to the last key. */
void st_check_bisected_rows(st_context *context, const char *device) {
    enum { ROWS = 131 };
    static const st_choice bitonic = {.mk = ST_MK_BITONIC, .wg = 64};
    static const struct {
        st_dtype dtype;
        int64_t max_cols;
    } kernels[] = {{ST_F32, 40}, {ST_I32, 40}, {ST_F16, 64}, {ST_U16, 64}, {ST_I8, 72}, {ST_F32, 128}};
    int64_t lengths[ROWS];
    st_random random;
    st_random_seed(&random, 4);
    for (int i = 0; i < 6 * ST_DATA_COUNT; i++) {
        const int64_t cols = kernels[i / ST_DATA_COUNT].max_cols - i % 8, width = i % 2 ? 1 : st_random_between(&random, 2, 8);
        const int64_t firsts[] = {(cols - width) / 2, 0, st_random_between(&random, 0, cols - width), cols - width};
        const int64_t lo = firsts[st_random_below(&random, 4)];
        st_gpu_case gpu_case = i % 3 ? st_gpu_stack_of(cols, ROWS, lo, lo + width) : st_gpu_case_of(ROWS, cols, lo, lo + width);
        for (int row = 0; row < ROWS; row++) lengths[row] = row % (cols + 3) - 1; /* from -1 to one too many */
        gpu_case.request.dtype = kernels[i / ST_DATA_COUNT].dtype;
        gpu_case.request.order = i % 4 == 1 ? ST_UNSORTED : ST_SORTED;
        gpu_case.data = (st_data)(i % ST_DATA_COUNT);
        gpu_case.choice = &bitonic;
        gpu_case.lengths = i % 7 == 3 ? lengths : NULL;
        draw_options(&random, &gpu_case.request);
        const st_gpu_program *ran = st_gpu_case_check(context, device, &gpu_case);
        assert_true(ran->count == 1 && st_gpu_dispatches_of(ran, "bisection") == 1);
    }
}

/* Each word of these 64-bit integers has few values, so ties in the first are decided by the second, and some only by the index. */
static void fill_two_words(const st_rank_request *request, void *input) {
    static const uint64_t values_of_words[][2] = {{4, 1000}, {4, 5}, {1, 2}, {2, 1}, {1, 1}};
    st_random random;
    st_random_seed(&random, 5);
    for (int64_t i = 0; i < request->rows * request->cols; i++) {
        const uint64_t *values = values_of_words[i / request->cols], high = st_random_below(&random, values[0]);
        ((uint64_t *)input)[i] = high << 32 | st_random_below(&random, values[1]) * 1001;
    }
}

void st_check_keys_of_two_words(st_context *context, const char *device) {
    static const struct {
        st_choice choice;
        const char *kernel;
    } families[] = {{{.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 64}, "filter"},
                    {{.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP, .wg = 256}, "heap"},
                    {{.mk = ST_MK_SHARED, .mkd = ST_MKD_KWAY, .wg = 64}, "kway"},
                    {{.mk = ST_MK_BITONIC, .wg = 64}, "bitonic"},
                    {{.mk = ST_MK_RADIX, .wg = 64}, "radix vector_radix"}};
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++)
        for (int64_t cols = 300; cols <= 3000; cols *= 10) { /* in the shorter rows, the window spans several first words */
            st_gpu_case gpu_case = {.limits = &st_minimum_gpu, .choice = &families[i].choice, .fill = fill_two_words, .has_idle_groups = 1};
            st_rank_request_init(&gpu_case.request, ST_BOTTOMK, 5, cols, 90);
            gpu_case.request.dtype = ST_I64;
            assert_int_equal(st_gpu_dispatches_of(st_gpu_case_check(context, device, &gpu_case), families[i].kernel), 1);
        }
}

/* The one workgroup that turns counts into starts takes 8 for each of its threads at a time, and here needs three turns. */
void st_check_many_bands(st_context *context, const char *device) {
    enum { THREADS = 32, ROWS = 2 * 8 * THREADS + 5, COLS = 4 };
    static uint8_t input[ROWS][COLS];
    const uint8_t lower = 1, upper = 1;
    const st_gpu_layout layout = {.input_bytes = sizeof input, .row_stride = COLS, .col_stride = 1, .output_rows = ROWS};
    uint32_t state[ST_GPU_STATE_WORDS] = {0};
    st_gpu_limits limits = st_minimum_gpu;
    st_gpu_opened opened;
    st_band_request request;
    limits.invocations = THREADS;
    for (int row = 0; row < ROWS; row++) memset(input[row], 1, (size_t)row % (COLS + 1));
    st_band_request_init(&request, ST_U8, ROWS, COLS, &lower, &upper);
    assert_ok(st_gpu_compose_band(&request, 1, &limits, &layout, 0, &program));
    assert_int_equal(st_gpu_dispatches_of(&program, "band_scan"), 1);
    add_idle_groups();
    uint32_t *starts = poisoned(program.scratch_bytes);
    const struct buffers host = {
        .data = {[ST_GPU_INPUT] = input, [ST_GPU_SCRATCH] = starts, [ST_GPU_STATE] = state},
        .bytes = {[ST_GPU_INPUT] = sizeof input, [ST_GPU_SCRATCH] = program.scratch_bytes, [ST_GPU_STATE] = sizeof state}};
    run(st_open_gpu(context, device, &opened), &host);
    for (uint32_t row = 0, start = 0; row <= ROWS; start += row++ % (COLS + 1)) assert_int_equal(starts[row], start);
    free(starts);
}
