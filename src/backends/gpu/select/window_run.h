/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_run.h - several rank windows of the same rows in one run on a GPU, so that they share the upload and the passes over the data. */
#ifndef ST_GPU_WINDOW_RUN_H
#define ST_GPU_WINDOW_RUN_H

#include <stdint.h>
#include <stdlib.h>

#include "gpu_plan/gpu_program.h"
#include "spiraltorch/backend.h"

/* The window that is nearest to the middle of a row. It is the hardest to select, so its plan serves them all. */
static inline uint32_t st_gpu_innermost_window(const st_gpu_windows *windows, int64_t cols) {
    uint32_t innermost = 0;
    for (uint32_t i = 1; i < windows->count; i++)
        if (llabs(cols / 2 - windows->first_ranks[i]) < llabs(cols / 2 - windows->first_ranks[innermost])) innermost = i;
    return innermost;
}

/*
 * Runs a GPU backend's plan for a sorted ST_WINDOW with radix select, but for these windows of the same width. input is host memory, and
 * values receives each row's windows one after the other. ST_E_UNSUPPORTED if the device or the build cannot; other errors are those of
 * st_execute_rank.
 */
st_status st_gpu_run_windows(const st_backend *backend, const st_plan *plan, const st_gpu_windows *windows, const void *input,
                             void *values);

#endif
