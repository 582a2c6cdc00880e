/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_workgroup.h - the workgroup shape for an on-chip FFT, derived from a Choice and the device limits. */
#ifndef ST_GPU_FFT_WORKGROUP_H
#define ST_GPU_FFT_WORKGROUP_H

#include "gpu_plan/gpu_program.h"
#include "spiraltorch/choice.h"

typedef struct st_gpu_team {
    uint32_t threads; /* per workgroup; a power of two */
    uint32_t lanes;   /* subgroup size for register shuffles; 0: exchange through workgroup memory */
    uint32_t held;    /* numbers per thread; a power of two, at most 8 */
    uint32_t levels;  /* log2 of the longest FFT that fits on chip */
} st_gpu_team;

/* Accepts any Choice and limits. Unsupported values are replaced by the nearest supported ones. */
st_gpu_team st_gpu_team_of(const st_choice *choice, const st_gpu_limits *limits);

/* Returns floor(log2(count)), or 0 if count is 0. */
static inline uint32_t st_gpu_levels_of(uint32_t count) {
    uint32_t levels = 0;
    while (count >> levels > 1) levels++;
    return levels;
}

#endif
