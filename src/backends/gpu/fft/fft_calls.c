/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_calls.c - the FFT functions of the built-in GPU backends. */
#include "gpu/fft/fft_calls.h"

#include "gpu/device/gpu_run.h"

static st_status transform_host_memory(void *self, const st_fft_request *request, const st_choice *choices, const void *input, void *output,
                                       const st_backend_services *services) {
    (void)services;
    return st_gpu_transform(self, request, choices, input, output);
}

const st_fft_calls *st_gpu_fft_calls(const st_backend *backend) {
    static const st_fft_calls calls = {transform_host_memory, st_gpu_transform_on};
    return backend->memory == &st_gpu_memory_calls ? &calls : NULL;
}
