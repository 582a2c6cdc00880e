/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_split.h - splits an FFT along its untransformed axes into parts that fit a device. Each part contains whole lines. */
#ifndef ST_GPU_FFT_SPLIT_H
#define ST_GPU_FFT_SPLIT_H

#include "spiraltorch/fft.h"

/* The current part: a start and an extent in each dimension. */
typedef struct st_transform_cut {
    int64_t first[ST_VIEW_DIMENSIONS], count[ST_VIEW_DIMENSIONS];
    int64_t most[ST_VIEW_DIMENSIONS]; /* extent of a full part; the last may be smaller */
} st_transform_cut;

/* Starts with one part that covers a whole validated, non-empty request. */
void st_transform_cut_start(const st_fft_request *request, st_transform_cut *cut);

/* Halves the parts along the untransformed dimension with the largest stride. Valid only at the first part. Returns 0 if there is none. */
int st_transform_cut_halve(const st_fft_request *request, st_transform_cut *cut);

/* Advances to the next part. Returns 0 after the last. */
int st_transform_cut_next(const st_fft_request *request, st_transform_cut *cut);

/* Builds the request for the current part, on the same arrays. */
void st_transform_cut_request(const st_fft_request *request, const st_transform_cut *cut, st_fft_request *part);

#endif
