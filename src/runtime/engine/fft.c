/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft.c - plans, creates and runs FFTs in a context.
 *
 * A CPU transform stores its plan and works in caller-provided memory, so short FFTs allocate nothing. Transforms on other devices go
 * through their backend, which caches its own resources.
 */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "device/probe.h"
#include "engine/fft_choices.h"
#include "engine/fft_devices.h"
#include "engine/fft_online_tuning.h"
#include "engine/memories.h"
#include "spectral/fft_nd.h"
#include "spectral/fft_request.h"
#include "spectral/finite_check.h"

struct st_fft {
    st_context *context;
    st_fft_request request; /* resolved */
    int is_empty, is_brief;
    st_fft_reach reach;
    st_number_runs input, output;
    int32_t position;  /* of the device */
    int32_t automatic; /* 1: auto picked it */
    st_choice choices[ST_VIEW_DIMENSIONS];
    st_transform transform;
    st_transform_lesson *tuning; /* state of online autotuning; NULL if this FFT is not tuned */
};

enum { ALIGNMENT = 64, CPU = ST_BACKEND_CPU - 1 };

static st_status check_choice(const st_choice *choice) {
    if (choice->radix != 2 && choice->radix != 4) return st_fail(ST_E_ARGUMENT, "choice: radix %d; a transform has 2 or 4", choice->radix);
    if (choice->tile_cols < 64) return st_fail(ST_E_ARGUMENT, "choice: tile_cols %d; a transform has 64 or more", choice->tile_cols);
    return ST_OK;
}

static st_status create_on_cpu(st_fft *fft, const st_choice *choice) {
    const st_status status = st_transform_choices(fft->context, &fft->request, choice, fft->choices);
    if (status != ST_OK || fft->is_empty) return status;
    const st_status planned = st_transform_plan(&fft->context->resources, &fft->request, fft->choices, &fft->transform);
    fft->is_brief = planned == ST_OK && st_transform_is_brief(&fft->transform);
    if (choice == NULL && planned == ST_OK && !fft->is_brief) fft->tuning = st_transform_lesson_open(fft->context, &fft->request);
    return planned;
}

/* Precomputes the memory layout of the input and the output, so that each run does not have to. */
static void precompute_layouts(st_fft *fft) {
    const st_fft_request *request = &fft->request;
    st_line_kernels kernels;
    st_line_kernels_find(fft->context->resources.isa, request->dtype == ST_F64, &kernels);
    fft->reach = st_fft_reach_of(request);
    st_number_runs_find(&kernels, &request->input, st_fft_reads_complex(request), &fft->input);
    st_number_runs_find(&kernels, &request->output, st_fft_writes_complex(request), &fft->output);
}

static st_device_transform device_transform(const st_fft *fft) {
    return (st_device_transform){.context = fft->context, .position = fft->position, .request = &fft->request, .choices = fft->choices};
}

static st_status create_on_device(st_fft *fft, const st_choice *choice) {
    const st_device_transform transform = device_transform(fft);
    const st_status status = st_transform_device_choices(fft->context, fft->position, &fft->request, choice, fft->choices);
    return status != ST_OK || fft->is_empty ? status : st_transform_device_run(&transform, NULL, NULL);
}

static st_status create_or_fall_back(st_fft *fft, const st_choice *choice) {
    st_automatic *automatic = &fft->context->automatic;
    if (fft->position == CPU) return create_on_cpu(fft, choice);
    const st_status status = create_on_device(fft, choice);
    if (!fft->automatic || !st_automatic_stands_in(automatic, fft->position, status)) return status;
    st_automatic_fail(automatic, &fft->context->resources.host, fft->position, status);
    fft->position = CPU;
    return create_on_cpu(fft, choice);
}

st_status st_fft_create(st_context *context, const st_fft_request *request, const char *device, const st_choice *choice, st_fft **fft) {
    ST_PLAIN_FLOATS;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (fft == NULL) return st_fail(ST_E_ARGUMENT, "fft is NULL; give the address of a pointer");
    *fft = NULL;
    st_fft_request resolved;
    int64_t lines;
    int32_t position = CPU;
    const int is_auto = device == NULL || strcmp(device, "auto") == 0;
    st_status status = st_fft_request_check(request, &resolved, &lines);
    if (status == ST_OK && choice != NULL) status = check_choice(choice);
    /* Auto always has a device if it may use the CPU. */
    if (status == ST_OK && !(is_auto && context->automatic.allows_cpu)) status = st_device_find(context, device, &position);
    if (status != ST_OK) return status;
    if (request->threads < 0)
        return st_fail(ST_E_ARGUMENT, "threads: %d; give a positive count, or 0 for the context's default", request->threads);
    if (request->threads == 0 || request->threads > context->resources.threads) resolved.threads = context->resources.threads;
    if (is_auto) position = CPU;
    if (is_auto && lines > 0 && (status = st_transform_device_pick(context, &resolved, &position)) != ST_OK) return status;
    st_fft *made = st_allocate_zeroed(&context->resources.host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a transform");
    made->context = context;
    made->request = resolved;
    made->is_empty = lines == 0;
    if (!made->is_empty) precompute_layouts(made);
    made->automatic = is_auto;
    made->position = position;
    st_stoppable call;
    st_stoppable_begin(&call, &context->resources.stops);
    status = st_stoppable_end(&call, create_or_fall_back(made, choice));
    if (status == ST_OK)
        *fft = made;
    else
        st_fft_destroy(made);
    return status;
}

void st_fft_destroy(st_fft *fft) {
    if (fft == NULL) return;
    st_transform_lesson_close(fft->tuning);
    st_transform_clear(&fft->transform);
    st_release(&fft->context->resources.host, fft, sizeof *fft);
}

uint64_t st_fft_workspace(const st_fft *fft) {
    return fft == NULL || fft->is_empty || fft->position != CPU ? 0 : (uint64_t)st_transform_workspace(&fft->transform) + ALIGNMENT;
}

st_status st_fft_choice(const st_fft *fft, int32_t axis, st_choice *choice) {
    if (fft == NULL) return st_fail(ST_E_ARGUMENT, "fft is NULL");
    if (choice == NULL) return st_fail(ST_E_ARGUMENT, "choice is NULL");
    if (axis < 0 || axis >= fft->request.axis_count)
        return st_fail(ST_E_ARGUMENT, "axis: %d; the transform has %d axes, from 0", axis, fft->request.axis_count);
    *choice = fft->choices[axis];
    return ST_OK;
}

/*
 * Whether a finite input has produced an infinity or NaN that the request does not allow. Returns 0 for an in-place transform, whose input
 * has been overwritten and cannot be checked.
 */
static int overflows(const st_fft *fft, const void *input, const void *output) {
    return !fft->request.allow_infinite && input != output && !st_number_runs_are_finite(&fft->output, output) &&
           st_number_runs_are_finite(&fft->input, input);
}

static st_status run_on_cpu(const st_fft *fft, const void *input, void *output, void *workspace, uint64_t bytes) {
    const uint64_t wanted = st_fft_workspace(fft);
    if (workspace != NULL && bytes < wanted)
        return st_fail(ST_E_CAPACITY, "bytes: a workspace of %llu; the transform needs %llu", (unsigned long long)bytes,
                       (unsigned long long)wanted);
    void *const own = workspace == NULL ? st_scratch_acquire(fft->context, (size_t)wanted) : NULL;
    if (workspace == NULL && own == NULL) return st_fail(ST_E_MEMORY, "no memory for %llu bytes of scratch", (unsigned long long)wanted);
    char *const scratch = workspace == NULL ? own : workspace;
    st_tuned_fft_run run;
    if (fft->tuning != NULL) st_transform_lesson_begin(fft->tuning, &run);
    st_transform_run(&fft->transform, input, output, scratch + (ALIGNMENT - (uintptr_t)scratch % ALIGNMENT) % ALIGNMENT);
    if (fft->tuning != NULL) st_transform_lesson_end(fft->tuning, &run);
    if (own != NULL) st_scratch_release(fft->context, own);
    return ST_OK;
}

/*
 * Runs the FFT on its device. If "auto" picked that device and it fails, the FFT is repeated on the CPU, unless the failed run was in place
 * and may have overwritten part of the input.
 */
static st_status run_on_device(const st_fft *fft, const void *input, void *output) {
    const st_device_transform transform = device_transform(fft);
    const st_status status = st_transform_device_run(&transform, input, output);
    st_fft *other = NULL;
    if (status == ST_OK || !fft->automatic || !st_automatic_stands_in(&fft->context->automatic, fft->position, status)) return status;
    /* The self-check comes before the first write. */
    const int may_have_written = status == ST_E_DEVICE && strstr(st_last_message(), ST_SELF_CHECK_FAILED) == NULL;
    st_automatic_fail(&fft->context->automatic, &fft->context->resources.host, fft->position, status);
    if (may_have_written && st_fft_is_in_place(&fft->request, (uintptr_t)input, (uintptr_t)output)) return status;
    const st_status made = st_fft_create(fft->context, &fft->request, "cpu", NULL, &other);
    if (other == NULL) return made;
    const st_status ran = run_on_cpu(other, input, output, NULL, 0);
    st_fft_destroy(other);
    return ran;
}

st_status st_fft_run(const st_fft *fft, const void *input, void *output, void *workspace, uint64_t bytes) {
    ST_PLAIN_FLOATS;
    if (fft == NULL) return st_fail(ST_E_ARGUMENT, "fft is NULL");
    if (fft->is_empty) return ST_OK;
    st_status status = st_fft_places_check(&fft->request, &fft->reach, input, output);
    if (status != ST_OK) return status;
    if (fft->is_brief && (workspace == NULL || bytes >= ALIGNMENT)) {
        st_transform_run_brief(&fft->transform, input, output);
    } else {
        st_stoppable call;
        st_stoppable_begin(&call, &fft->context->resources.stops);
        status = fft->position == CPU ? run_on_cpu(fft, input, output, workspace, bytes) : run_on_device(fft, input, output);
        status = st_stoppable_end(&call, status);
    }
    if (status != ST_OK || !overflows(fft, input, output)) return status;
    return st_fail(ST_E_RANGE, "the input is finite, but its transform is not; scale it down");
}

st_status st_fft_run_on(const st_fft *fft, const st_memory_place *input, const st_memory_place *output, st_fence **fence) {
    ST_PLAIN_FLOATS;
    st_fence *made;
    if (fence != NULL) *fence = NULL;
    if (fft == NULL) return st_fail(ST_E_ARGUMENT, "fft is NULL");
    if (input == NULL || output == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", input == NULL ? "input" : "output");
    if (fft->position == CPU) return st_fail(ST_E_UNSUPPORTED, "the transform's device has no memory of its own; run it with st_fft_run");
    if (fft->is_empty) {
        const st_status status = st_fence_open(fft->context, fft->position, &made);
        return status == ST_OK ? st_fence_hand_over(made, ST_OK, fence) : status;
    }
    const st_device_transform transform = device_transform(fft);
    return st_transform_device_run_on(&transform, input, output, fence);
}
