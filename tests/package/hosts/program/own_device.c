/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* own_device.c - a backend of the program's own whose device has memory: all calls for such memory, without a GPU. */
#include <stdlib.h>
#include <string.h>

#include "show.h"

static const float rows[2][4] = {{1, 4, 2, 3}, {8, 5, 7, 6}};

static st_status device(void *self, st_device_info *info) {
    (void)self;
    *info = (st_device_info){.struct_size = sizeof *info, .id = "maximum", .name = "a loop", .available = 1, .caps = st_caps_wgpu(8, 1, 4)};
    return ST_OK;
}

static int32_t legal(void *self, int32_t kind, int32_t mk, int32_t mkd) {
    (void)self, (void)mkd;
    return kind == ST_TOPK && mk == ST_MK_SHARED;
}

static void describe(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]) {
    (void)self, (void)request, (void)choice, (void)caps;
    memcpy(name, "maximum/loop", sizeof "maximum/loop");
}

static double estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    (void)self, (void)choice, (void)caps;
    return (double)(request->rows * request->cols);
}

static int32_t candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    (void)self, (void)request, (void)caps;
    if (capacity > 0) choices[0] = (st_choice){.mk = ST_MK_SHARED, .wg = 1};
    return 1;
}

static uint64_t kernel_hash(void *self) {
    (void)self;
    return 1;
}

static void normalise(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self, (void)request, (void)caps;
    choice->wg = 1;
}

static uint64_t workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    (void)self, (void)plan, (void)services;
    return 0;
}

/* The largest element of each row; what is asked for is always one. */
static void find(const st_rank_request *request, const float *input, float *values, int64_t *indices) {
    for (int64_t row = 0; row < request->rows; row++) {
        indices[row] = 0;
        for (int64_t column = 1; column < request->cols; column++)
            if (input[row * request->row_stride + column] > input[row * request->row_stride + indices[row]]) indices[row] = column;
        values[row] = input[row * request->row_stride + indices[row]];
    }
}

static st_status run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    (void)self;
    if (plan->request.k != 1) return st_backend_fail(ST_E_UNSUPPORTED, "one element a row");
    if (services->threads < 1 || services->host->reallocate == NULL) return ST_E_STATE;
    find(&plan->request, buffers->input, buffers->values, buffers->indices);
    return ST_OK;
}

static void *at(st_backend_place place) { return (char *)place.memory + place.offset; }

static st_status create(void *self, uint64_t bytes, void **memory) {
    (void)self;
    *memory = calloc(1, (size_t)bytes);
    return ST_OK;
}

static void destroy(void *self, void *memory) {
    (void)self;
    free(memory);
}

static st_status upload(void *self, void *memory, uint64_t offset, const void *source, uint64_t bytes) {
    (void)self;
    memcpy((char *)memory + offset, source, (size_t)bytes);
    return ST_OK;
}

static st_status download(void *self, void *memory, uint64_t offset, void *target, uint64_t bytes) {
    (void)self;
    memcpy(target, (char *)memory + offset, (size_t)bytes);
    return ST_OK;
}

static st_status run_there(void *self, const st_plan *plan, const st_backend_buffers *buffers, void **fence) {
    find(&plan->request, at(buffers->input), at(buffers->values), at(buffers->indices));
    *fence = self;
    return ST_OK;
}

static st_status wait_for(void *self, void *fence, uint64_t timeout_ns, int32_t *done) {
    (void)timeout_ns;
    *done = fence == self;
    return ST_OK;
}

static void release(void *self, void *fence) { (void)self, (void)fence; }

static st_status band(void *self, const st_band_request *request, const st_backend_band *places) {
    uint32_t *starts = at(places->starts);
    (void)self;
    for (int64_t row = 0; row < request->rows; row++) starts[row + 1] = starts[row] + (uint32_t)request->cols;
    return ST_OK;
}

static st_status view(void *self, const st_view *seen, int64_t first, int64_t count, int64_t segment_length,
                      const st_backend_place *elements, const st_backend_place *segments) {
    (void)self;
    return st_view_index(seen, first, count, segment_length, at(*elements), at(*segments));
}

static void use_views(st_context *context) {
    st_memory *elements = NULL, *segments = NULL;
    uint32_t numbers[4] = {0};
    int64_t positions = 0;
    const st_view turned = {.struct_size = sizeof turned, .dimensions = 2, .extents = {4, 2}, .strides = {1, 4}};
    MUST(st_view_check(&turned, 8, &positions));
    show_one("positions", (double)positions);
    MUST(st_memory_create(context, "maximum", sizeof numbers, &elements));
    MUST(st_memory_create(context, "maximum", sizeof numbers, &segments));
    MUST(st_view_index_on(context, &turned, 2, 4, 2, &(st_memory_place){elements, 0}, &(st_memory_place){segments, 0}));
    MUST(st_memory_download(elements, 0, numbers, sizeof numbers));
    const int64_t seen[] = {numbers[0], numbers[1], numbers[2], numbers[3]};
    show_int("elements", seen, 4);
    st_memory_destroy(elements);
    st_memory_destroy(segments);
}

void use_own_device(void) {
    const st_backend_memory memory = {.struct_size = sizeof memory,
                                      .create = create,
                                      .destroy = destroy,
                                      .upload = upload,
                                      .download = download,
                                      .run = run_there,
                                      .wait = wait_for,
                                      .release = release,
                                      .band = band,
                                      .view = view};
    const st_backend backend = {.struct_size = sizeof backend,
                                .name = "maximum",
                                .self = "a loop",
                                .device = device,
                                .legal = legal,
                                .describe = describe,
                                .estimate = estimate,
                                .candidates = candidates,
                                .kernel_hash = kernel_hash,
                                .normalise = normalise,
                                .workspace = workspace,
                                .run = run,
                                .memory = &memory};
    st_context *context = NULL;
    st_memory *input = NULL, *values = NULL, *indices = NULL;
    st_fence *fence = NULL;
    st_rank_request request;
    st_plan plan;
    float largest[2] = {0};
    int64_t found[2] = {0};
    int32_t done = 0;
    uint32_t starts[3];
    MUST(st_context_create(NULL, &context));
    MUST(st_register_backend(context, &backend));
    st_rank_request_init(&request, ST_TOPK, 2, 4, 1);
    MUST(st_plan_request(context, &request, "maximum", NULL, &plan));
    show_text("kernel", plan.kernel);
    const st_rank_buffers here = {.struct_size = sizeof here, .input = rows, .values = largest, .indices = found};
    MUST(st_execute_rank(context, &plan, &here));
    show_float("largest", largest, 2);
    MUST(st_memory_create(context, "maximum", sizeof rows, &input));
    MUST(st_memory_create(context, "maximum", sizeof largest, &values));
    MUST(st_memory_create(context, "maximum", sizeof found, &indices));
    MUST(st_memory_upload(input, 0, rows, sizeof rows));
    show_one("bytes", (double)st_memory_bytes(input));
    const st_memory_buffers there = {.struct_size = sizeof there, .input = {input, 0}, .values = {values, 0}, .indices = {indices, 0}};
    MUST(st_execute_rank_on(context, &plan, &there, &fence));
    MUST(st_fence_wait(fence, 1000000000, &done));
    st_fence_destroy(fence);
    MUST(st_memory_download(indices, 0, found, sizeof found));
    show_int("done, at", (int64_t[]){done, found[0], found[1]}, 3);
    const st_band_request between = {.struct_size = sizeof between,
                                     .dtype = ST_F32,
                                     .index_dtype = ST_I64,
                                     .rows = 2,
                                     .cols = 4,
                                     .row_stride = 4,
                                     .col_stride = 1,
                                     .lower = &rows[0][0],
                                     .upper = &rows[1][0]};
    const st_band_places places = {.struct_size = sizeof places, .input = {input, 0}, .starts = {indices, 0}};
    MUST(st_band_compact_on(context, &between, &places));
    MUST(st_memory_download(indices, 0, starts, sizeof starts));
    show_int("starts", (int64_t[]){starts[1], starts[2]}, 2);
    use_views(context);
    st_memory_destroy(input);
    st_memory_destroy(values);
    st_memory_destroy(indices);
    st_context_destroy(context);
}

/* A GPU need not be here: what is tested is that each call is there, and answers. */
void use_wgpu(void) {
    st_context *context = NULL;
    st_memory *memory = NULL;
    st_wgpu_recording *recording = NULL;
    char id[32];
    int32_t done = 0;
    const st_context_options options = {.struct_size = sizeof options, .wgpu_library = "none"};
    MUST(st_context_create(&options, &context));
    show_one("refused", st_wgpu_add_device(context, NULL, NULL, id) != ST_OK);
    show_one("refused", st_wgpu_wrap_buffer(context, "wgpu:0", NULL, &memory) != ST_OK);
    show_one("refused", st_wgpu_record_rank(context, NULL, NULL, NULL, &recording) != ST_OK);
    show_one("refused", st_wgpu_recording_wait(NULL, 0, &done) != ST_OK);
    st_wgpu_recording_destroy(NULL);
    st_context_destroy(context);
}
