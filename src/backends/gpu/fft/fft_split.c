/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_split.c - iterates over the parts of a split FFT. */
#include "gpu/fft/fft_split.h"

#include <stdlib.h>

static int is_transformed(const st_fft_request *request, int32_t dimension) {
    for (int32_t i = 0; i < request->axis_count; i++)
        if (request->axes[i] == dimension) return 1;
    return 0;
}

/* Sets the current part's extent in one dimension. The last part is shorter, so that it ends with the array. */
static void trim(const st_fft_request *request, st_transform_cut *cut, int32_t dimension) {
    const int64_t left = request->input.extents[dimension] - cut->first[dimension];
    cut->count[dimension] = left < cut->most[dimension] ? left : cut->most[dimension];
}

void st_transform_cut_start(const st_fft_request *request, st_transform_cut *cut) {
    *cut = (st_transform_cut){.first = {0}};
    for (int32_t i = 0; i < request->input.dimensions; i++) cut->count[i] = cut->most[i] = request->input.extents[i];
}

int st_transform_cut_halve(const st_fft_request *request, st_transform_cut *cut) {
    int32_t widest = -1;
    for (int32_t i = 0; i < request->input.dimensions; i++) {
        if (is_transformed(request, i) || cut->most[i] < 2) continue;
        if (widest < 0 || llabs(request->output.strides[i]) > llabs(request->output.strides[widest])) widest = i;
    }
    if (widest < 0) return 0;
    cut->most[widest] = (cut->most[widest] + 1) / 2;
    trim(request, cut, widest);
    return 1;
}

int st_transform_cut_next(const st_fft_request *request, st_transform_cut *cut) {
    for (int32_t i = request->input.dimensions - 1; i >= 0; i--) {
        if (is_transformed(request, i)) continue;
        cut->first[i] += cut->count[i];
        const int goes_on = cut->first[i] < request->input.extents[i];
        if (!goes_on) cut->first[i] = 0;
        trim(request, cut, i);
        if (goes_on) return 1;
    }
    return 0;
}

void st_transform_cut_request(const st_fft_request *request, const st_transform_cut *cut, st_fft_request *part) {
    *part = *request;
    for (int32_t i = 0; i < request->input.dimensions; i++) {
        if (is_transformed(request, i)) continue;
        part->input.extents[i] = part->output.extents[i] = cut->count[i];
        part->input.base += cut->first[i] * request->input.strides[i];
        part->output.base += cut->first[i] * request->output.strides[i];
    }
}
