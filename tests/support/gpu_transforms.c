/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_transforms.c - runs transforms' programs on a GPU's own calls, and compares them with the CPU's results in double precision, whose
 * errors do not show here.
 */
#include "gpu_transforms.h"

#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/memory.h"
#include "engine/context_state.h"
#include "gpu/device/gpu_run.h"
#include "gpu/fft/fft_program.h"
#include "spectral/fft_request.h"

static st_gpu_program program;

static void assert_fine(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

int st_transform_gpu_open(st_context *context, const char *id, st_transform_gpu *gpu) {
    assert_fine(st_gpus_discover(context));
    const int32_t position = st_registry_find(&context->registry, id);
    gpu->context = context;
    gpu->calls = NULL;
    if (position < 0 || !context->registry.items[position].info.available) return 0;
    const st_gpu_self *self = context->registry.items[position].backend.self;
    gpu->calls = self->calls;
    gpu->device = self->device;
    assert_fine(gpu->calls->open(gpu->device, &gpu->opened));
    return 1;
}

/* ---- arrays: words of either side, from the lowest that its view reaches on ------------------------------------------- */

enum { PATTERN = 0x7fc0aaaa }; /* what words before, between and behind the numbers hold */

typedef struct test_array {
    size_t words, base; /* word of element (0, ..., 0) */
    float *numbers;
    double *exact;
} test_array;

/* aside: words before the numbers, and behind them. */
static test_array array_of(const st_view *view, int is_complex, size_t aside) {
    int64_t low = 0, high = 0;
    for (int32_t i = 0; i < view->dimensions; i++) {
        const int64_t span = (view->extents[i] - 1) * view->strides[i];
        *(span < 0 ? &low : &high) += span;
    }
    const size_t width = is_complex ? 2 : 1;
    test_array made = {.words = (size_t)(high - low + 1) * width + 2 * aside, .base = (size_t)-low * width + aside};
    made.numbers = malloc(made.words * sizeof *made.numbers);
    made.exact = malloc(made.words * sizeof *made.exact);
    if (made.numbers == NULL || made.exact == NULL) abort();
    for (size_t i = 0; i < made.words; i++) {
        const uint32_t pattern = PATTERN;
        memcpy(&made.numbers[i], &pattern, sizeof pattern);
        made.exact[i] = 0;
    }
    return made;
}

static void release(test_array *array) {
    free(array->numbers);
    free(array->exact);
}

/* Calls what is to be done with each word of a view's numbers. */
static void visit(const st_view *view, int is_complex, const test_array *array,
                  void (*work)(const test_array *array, size_t word, void *argument), void *argument) {
    int64_t at[ST_VIEW_DIMENSIONS] = {0};
    for (;;) {
        int64_t place = 0;
        for (int32_t i = 0; i < view->dimensions; i++) place += at[i] * view->strides[i];
        for (int part = 0; part < (is_complex ? 2 : 1); part++)
            work(array, (size_t)((int64_t)array->base + place * (is_complex ? 2 : 1) + part), argument);
        int32_t turn = view->dimensions - 1;
        while (turn >= 0 && ++at[turn] == view->extents[turn]) at[turn--] = 0;
        if (turn < 0) return;
    }
}

static void draw(const test_array *array, size_t word, void *random) {
    array->numbers[word] = (float)((double)(st_random_next(random) >> 11) * 0x1p-52 - 1);
    array->exact[word] = array->numbers[word];
}

/* Adds up the squares of the errors and of the results, and marks what was looked at. */
static void compare(const test_array *array, size_t word, void *sums) {
    const double error = (double)array->numbers[word] - array->exact[word];
    const uint32_t pattern = PATTERN;
    ((double *)sums)[0] += error * error;
    ((double *)sums)[1] += array->exact[word] * array->exact[word];
    memcpy(&array->numbers[word], &pattern, sizeof pattern);
}

/* ---- one transform ------------------------------------------------------------------------------------------------------ */

static st_gpu_buffer *buffer_with(const st_transform_gpu *gpu, const void *bytes, size_t size) {
    st_gpu_buffer *buffer;
    assert_fine(gpu->calls->take(gpu->device, ST_GPU_USE_STORAGE, size > 0 ? size : 4, &buffer));
    if (bytes != NULL) assert_fine(gpu->calls->upload(gpu->device, buffer->handle, 0, bytes, size));
    return buffer;
}

/* input NULL: the output's memory holds it. */
static void run(const st_transform_gpu *gpu, const st_gpu_transform_shape *shape, const test_array *input, test_array *output) {
    static const uint32_t fresh[ST_GPU_STATE_WORDS];
    uint32_t left[ST_GPU_STATE_WORDS];
    st_host host;
    assert_fine(st_host_resolve(NULL, &host));
    const size_t table_bytes = (size_t)st_gpu_transform_table_bytes(shape), bytes = output->words * 4;
    void *tables = malloc(table_bytes), *commands;
    assert_fine(st_gpu_transform_tables(&host, shape, tables));
    st_gpu_buffer *numbers, *values = buffer_with(gpu, output->numbers, bytes), *lists = buffer_with(gpu, tables, table_bytes);
    st_gpu_buffer *state = buffer_with(gpu, fresh, sizeof fresh), *scratch = buffer_with(gpu, NULL, program.scratch_bytes);
    st_gpu_buffer *read = input != NULL ? buffer_with(gpu, input->numbers, input->words * 4) : NULL;
    st_gpu_bindings bindings = {.span = {[ST_GPU_VALUES] = {values->handle, 0, bytes},
                                         [ST_GPU_LISTS] = {lists->handle, 0, table_bytes},
                                         [ST_GPU_STATE] = {state->handle, 0, sizeof fresh}}};
    if (program.scratch_bytes > 0) bindings.span[ST_GPU_SCRATCH] = (st_gpu_span){scratch->handle, 0, program.scratch_bytes};
    if (read != NULL) bindings.span[ST_GPU_INPUT] = (st_gpu_span){read->handle, 0, input->words * 4};
    assert_fine(gpu->calls->begin(gpu->device, &commands));
    assert_fine(st_gpu_record(gpu->calls, gpu->device, &program, &bindings, commands, &numbers));
    assert_fine(gpu->calls->submit(gpu->device, commands, "a test", NULL));
    assert_fine(gpu->calls->download(gpu->device, values->handle, 0, output->numbers, bytes));
    assert_fine(gpu->calls->download(gpu->device, state->handle, 0, left, sizeof left));
    assert_int_equal(left[ST_GPU_STATE_FLAGS], 0);
    enum { TAKEN = 6 };
    st_gpu_buffer *const taken[TAKEN] = {numbers, values, lists, state, scratch, read};
    for (int i = 0; i < TAKEN; i++) gpu->calls->give(gpu->device, taken[i]);
    free(tables);
}

static int64_t length_of(const st_fft_request *request) {
    const st_view *real_side = request->form == ST_FFT_REAL && request->inverse ? &request->output : &request->input;
    int64_t length = 1;
    for (int32_t i = 0; i < request->axis_count; i++) length *= real_side->extents[request->axes[i]];
    return length;
}

double st_transform_error(const st_transform_gpu *gpu, const st_fft_request *given, const st_choice *choice, int in_place,
                          st_random *random) {
    st_fft_request request;
    int64_t lines;
    assert_fine(st_fft_request_check(given, &request, &lines));
    const int reads_complex = st_fft_reads_complex(&request), writes_complex = st_fft_writes_complex(&request);
    st_choice choices[ST_VIEW_DIMENSIONS];
    for (int32_t i = 0; i < request.axis_count; i++) choices[i] = *choice;
    /* Kernels differ where numbers begin at an odd word. */
    const size_t aside = in_place ? 4 : 3 + (size_t)st_random_below(random, 2);
    test_array input = array_of(&request.input, reads_complex, aside), output = array_of(&request.output, writes_complex, aside);
    visit(&request.input, reads_complex, &input, draw, random);

    st_fft_request exact = request;
    st_fft *fft;
    exact.dtype = ST_F64;
    assert_fine(st_fft_create(gpu->context, &exact, "cpu", NULL, &fft));
    assert_fine(st_fft_run(fft, input.exact + input.base, output.exact + output.base, NULL, 0));
    st_fft_destroy(fft);

    st_gpu_transform_shape shape;
    const st_gpu_transform_layout layout = {.input_bytes = input.words * 4,
                                            .values_bytes = output.words * 4,
                                            .input_base = input.base,
                                            .values_base = output.base,
                                            .in_place = in_place};
    if (in_place) memcpy(output.numbers, input.numbers, (input.words < output.words ? input.words : output.words) * 4);
    assert_fine(st_gpu_transform_shape_of(&request, choices, &gpu->opened.limits, &shape));
    assert_fine(st_gpu_compose_transform(&request, choices, &gpu->opened.limits, &layout, &program));
    run(gpu, &shape, in_place ? NULL : &input, &output);

    double sums[2] = {0};
    visit(&request.output, writes_complex, &output, compare, sums);
    for (size_t i = 0; i < output.words && !in_place; i++) {
        uint32_t word;
        memcpy(&word, &output.numbers[i], sizeof word);
        if (word != PATTERN) fail_msg("word %zu of %zu, which is none of the results, was written", i, output.words);
    }
    release(&input);
    release(&output);
    return sqrt(sums[0] / sums[1]) / (FLT_EPSILON * sqrt(log2((double)length_of(&request) + 1)));
}

void st_scatter_view(st_view *view, st_random *random) {
    uint32_t done = 0;
    int64_t stride = 1;
    for (int32_t turn = 0; turn < view->dimensions; turn++) {
        int32_t next = (int32_t)st_random_below(random, (uint64_t)view->dimensions);
        while (done >> next & 1) next = (next + 1) % view->dimensions;
        done |= 1u << next;
        stride += (int64_t)st_random_below(random, 2) * (int64_t)st_random_below(random, 3);
        view->strides[next] = st_random_below(random, 4) == 0 ? -stride : stride;
        stride *= view->extents[next];
    }
}

/* ---- requests --------------------------------------------------------------------------------------------------------------- */

st_fft_request st_random_transform(int32_t form, st_random *random) {
    const int32_t dimensions = 1 + (int32_t)st_random_below(random, 4);
    int64_t extents[4];
    st_fft_request request;
    for (int32_t i = 0; i < dimensions; i++) extents[i] = 1 + (int64_t)st_random_below(random, dimensions == 1 ? 3000 : i == 0 ? 40 : 9);
    st_fft_request_init(&request, form, ST_F32, dimensions, extents);
    uint32_t named = 0;
    request.axis_count = 1 + (int32_t)st_random_below(random, (uint64_t)dimensions);
    for (int32_t i = 0; i < request.axis_count; i++) {
        int32_t axis = (int32_t)st_random_below(random, (uint64_t)dimensions);
        while (named >> axis & 1) axis = (axis + 1) % dimensions;
        named |= 1u << axis;
        request.axes[i] = axis;
    }
    request.norm = (int32_t)st_random_below(random, 3);
    if (form == ST_FFT_REAL) {
        const int32_t last = request.axes[request.axis_count - 1];
        st_view_init(&request.output, dimensions, extents);
        request.output.extents[last] = extents[last] / 2 + 1;
    }
    return request;
}

void st_turn_transform(st_fft_request *request) {
    const st_view input = request->input;
    request->input = request->output;
    request->output = input;
    request->inverse = 1;
}
