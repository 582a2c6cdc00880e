/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dispatches.h - internals of dispatch.h, shared by selections, views and FFTs. */
#ifndef ST_GPU_DISPATCHES_H
#define ST_GPU_DISPATCHES_H

#include "gpu/fft/fft_program.h"
#include "spiraltorch/dispatch.h"

struct st_dispatches {
    st_host host;
    int64_t rows;
    st_gpu_transform_shape shape; /* count is 0 unless it is an FFT */
    st_gpu_program program;
};

/* Checks the host and the limits, and allocates an empty list. On failure, *made is unchanged. */
st_status st_dispatches_begin(const st_host *host, const st_dispatch_limits *limits, st_dispatches **made);

/* Converts checked limits for the composers. compute_units is 0 if it is unknown. */
st_gpu_limits st_dispatches_limits(const st_dispatch_limits *limits, int32_t compute_units);

/* Hands the list to a public function's caller if `status` is ST_OK, and frees it otherwise. Returns that function's status. */
st_status st_dispatches_finish(st_status status, st_dispatches *made, st_dispatches **dispatches);

#endif
