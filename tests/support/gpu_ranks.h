/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_ranks.h - runs the programs of a discrete GPU on any device, such as lavapipe or the emulator, and compares their results with the
 * scalar reference. A device's own plans would have too few workgroups to reach the same kernels. Needs cmocka.
 */
#ifndef ST_TEST_GPU_RANKS_H
#define ST_TEST_GPU_RANKS_H

#include "gpu/device/gpu_run.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

/* Discrete GPUs with 132 compute units. Every device can run the programs of the first, which has WebGPU's minimum limits. */
extern const st_gpu_limits st_minimum_gpu, st_cuda_gpu;

typedef struct st_gpu_case {
    st_rank_request request; /* with strides that are not negative */
    st_data data;
    const st_gpu_limits *limits;
    const st_choice *choice;                                   /* NULL: the planner's */
    const int64_t *lengths;                                    /* of the rows, or NULL */
    const st_gpu_windows *windows;                             /* which replace the request's, or NULL */
    void (*fill)(const st_rank_request *request, void *input); /* replaces `data`, unless NULL */
    uint64_t input_base;                                       /* elements before the first row */
    int is_unchecked;                                          /* 1: any result will do */
    int translated;                                            /* 1: CUDA and HIP do not substitute their hand-written kernels */
    int has_idle_groups;                                       /* 1: dispatches take the form of those with over 65,535 workgroups */
} st_gpu_case;

/* A case of ranks [lo, hi) of contiguous float32 rows of normal data, on st_minimum_gpu, with idle workgroups. */
st_gpu_case st_gpu_case_of(int64_t rows, int64_t cols, int64_t lo, int64_t hi);

/* The same along axis 0: the pixels of a stack of frames are the rows. */
st_gpu_case st_gpu_stack_of(int64_t frames, int64_t pixels, int64_t lo, int64_t hi);

/* The program of a case, which needs no device. It is valid until the next call. */
const st_gpu_program *st_gpu_case_program(st_context *context, const st_gpu_case *gpu_case);

st_gpu_self *st_open_gpu(st_context *context, const char *device, st_gpu_opened *opened);

/* Runs a case, and fails the test unless its outputs are bit-identical to the reference's. Returns its program. */
const st_gpu_program *st_gpu_case_check(st_context *context, const char *device, const st_gpu_case *gpu_case);

/* The number of a program's dispatches that run one of these kernels, whose names spaces separate. */
uint32_t st_gpu_dispatches_of(const st_gpu_program *program, const char *kernels);

/* Groups of cases. Each asserts that the kernels it is about ran. */
void st_check_wide_selections(st_context *context, const char *device);
void st_check_shared_windows(st_context *context, const char *device);
void st_check_wide_sorts(st_context *context, const char *device);
void st_check_short_rows(st_context *context, const char *device);
void st_check_bisected_rows(st_context *context, const char *device);
void st_check_keys_of_two_words(st_context *context, const char *device);
void st_check_many_bands(st_context *context, const char *device);

/* In gpu_special_values.c. The families that need subgroups run only with `has_warps`, on st_cuda_gpu. */
void st_check_special_values(st_context *context, const char *device, int has_warps);

#endif
