/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* program_probe.h - cuts a selection's program down to a few rows, while it keeps its very kernels. It needs no device. */
#ifndef ST_GPU_PROGRAM_PROBE_H
#define ST_GPU_PROGRAM_PROBE_H

#include "gpu/device/gpu_calls.h"
#include "gpu_plan/substitutes.h"

/* Identifies a program's kernels and their order. */
uint64_t st_program_hash(const st_gpu_program *program);

/* A program's rows and their layout. Its outputs are values and i64 indices, packed. */
typedef struct st_program_probe {
    st_rank_request request; /* with the probe's rows and strides */
    st_gpu_layout layout;    /* for the sizes of buffers, and the outputs' strides */
    st_gpu_windows windows;  /* in each output row */
    int counts_nans;         /* its rows must have none, and it writes no indices */
} st_program_probe;

/*
 * Replaces *program, which was composed from these arguments, by one with the same kernels for a few rows. Returns 0, and leaves any
 * program there, if the rows are longer than ST_PROBE_MAX_COLS, or if the kernels serve only rows that span several bindings.
 */
int st_program_probe_of(const st_rank_request *request, const st_choice *choice, const st_gpu_opened *opened, const st_gpu_layout *layout,
                        st_gpu_program *program, st_program_probe *probe);

#endif
