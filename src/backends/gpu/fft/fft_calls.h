/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_calls.h - the FFT functions of the built-in GPU backends. They are not in the backends' tables of calls, because every program links
 * those, and one that only selects should not link FFT code.
 */
#ifndef ST_GPU_FFT_CALLS_H
#define ST_GPU_FFT_CALLS_H

#include "spiraltorch/backend.h"

/* Each is NULL if the backend does not have it. */
typedef struct st_fft_calls {
    /* As st_backend.transform. */
    st_status (*on_host_memory)(void *self, const st_fft_request *request, const st_choice *choices, const void *input, void *output,
                                const st_backend_services *services);
    /* As st_backend_memory.transform. */
    st_status (*on_device_memory)(void *self, const st_fft_request *request, const st_choice *choices, const st_backend_place *input,
                                  const st_backend_place *output, void **fence);
} st_fft_calls;

/* Returns NULL unless `backend` is a built-in GPU backend with a device. */
const st_fft_calls *st_gpu_fft_calls(const st_backend *backend);

#endif
