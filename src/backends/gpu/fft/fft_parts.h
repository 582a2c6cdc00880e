/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_parts.h - splits an FFT into parts that fit the device, and builds their programs. Used for both host and device arrays. */
#ifndef ST_GPU_FFT_PARTS_H
#define ST_GPU_FFT_PARTS_H

#include "gpu/fft/fft_split.h"
#include "gpu/fft/twiddle_cache.h"

/* The state of an FFT running on a device. */
typedef struct st_gpu_transform_run {
    const st_fft_request *request;
    const st_choice *choices; /* one per axis */
    st_gpu_limits limits;     /* lanes is 0 if subgroups must be avoided */
    uint32_t avoided;         /* ST_GPU_FLAG_* */
    st_gpu_tables *tables;    /* for st_gpu_tables_drop */
    st_transform_cut cut;
    int is_cut; /* 1: the part size is fixed; a part that does not fit is an error */
} st_gpu_transform_run;

/* Computes the device layout of a part's arrays, and the request that matches it. */
typedef void st_gpu_transform_place(const void *argument, const st_fft_request *part, st_fft_request *placed,
                                    st_gpu_transform_layout *layout);

/*
 * Lays out a part whose arrays keep their given strides. `places` are the byte offsets of input and output. `slices` receives the aligned
 * range to bind of each buffer, and the layout is relative to it. If in_place is set, the second slice covers both.
 */
void st_gpu_transform_bind(const st_fft_request *part, const uint64_t places[2], int in_place, uint64_t alignment, st_gpu_slice slices[2],
                           st_gpu_transform_layout *layout);

/* Returns ST_E_UNSUPPORTED if no kernel supports the form or dtype of a validated request. */
st_status st_gpu_transform_check(const st_fft_request *request);

/*
 * Starts a run of a validated request. An in-place run cannot be retried, so it avoids subgroups. Errors: ST_E_UNSUPPORTED (form, dtype or
 * length), ST_E_MEMORY, ST_E_DEVICE.
 */
st_status st_gpu_transform_start(st_gpu_self *self, const st_gpu_opened *opened, const st_fft_request *request, const st_choice *choices,
                                 int in_place, st_gpu_transform_run *run);

/* Builds the program for the current part. The first part is shrunk until it fits. Returns ST_E_UNSUPPORTED if no part fits. */
st_status st_gpu_transform_compose(st_gpu_transform_run *run, st_gpu_transform_place *place, const void *argument, st_gpu_program *program);

#endif
