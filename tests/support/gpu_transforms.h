/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_transforms.h - transforms on any GPU that a context lists, with their errors. Needs cmocka. */
#ifndef ST_TEST_GPU_TRANSFORMS_H
#define ST_TEST_GPU_TRANSFORMS_H

#include "gpu/device/gpu_calls.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

typedef struct st_transform_gpu {
    st_context *context;
    const st_gpu_calls *calls;
    void *device; /* their first argument */
    st_gpu_opened opened;
} st_transform_gpu;

/* Opens a device of the context; 0: there is none of that id. Nothing is to be closed. */
int st_transform_gpu_open(st_context *context, const char *id, st_transform_gpu *gpu);

/*
 * Transforms random numbers by a request whose views begin at 0, and returns the relative error in units of the rounding error times the
 * root of log2 of the length. Fails where a word between the results was written.
 */
double st_transform_error(const st_transform_gpu *gpu, const st_fft_request *request, const st_choice *choice, int in_place,
                          st_random *random);

/* A transform of some axes of a packed array, complex or real, from its real side; and the way back. */
st_fft_request st_random_transform(int32_t form, st_random *random);
void st_turn_transform(st_fft_request *request);

/* Gives a view's dimensions strides in a random order, some of them backwards, with room between some lines. */
void st_scatter_view(st_view *view, st_random *random);

#endif
