/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_request.h - validation of FFT requests. */
#ifndef ST_SPECTRAL_FFT_REQUEST_H
#define ST_SPECTRAL_FFT_REQUEST_H

#include "spiraltorch/fft.h"
#include "spiraltorch/rank.h"

/*
 * Validates all fields except threads, and copies the request to *resolved, where all axes are non-negative. *lines is the number of lines
 * along the first listed axis, or 0 if the array is empty. ST_E_ARGUMENT names the invalid field.
 */
st_status st_fft_request_check(const st_fft_request *request, st_fft_request *resolved, int64_t *lines);

/* The byte ranges [low, high) of input and output, relative to their pointers. */
typedef struct st_fft_reach {
    int64_t in_low, in_high, out_low, out_high;
} st_fft_reach;

/* The request must not be empty. */
st_fft_reach st_fft_reach_of(const st_fft_request *resolved);

/* Returns ST_E_ARGUMENT if the output overlaps the input without being the same array. */
st_status st_fft_places_check(const st_fft_request *resolved, const st_fft_reach *both, const void *input, const void *output);

/* Returns 1 if the transform is in place. input and output are addresses, or byte offsets into the same memory. */
int st_fft_is_in_place(const st_fft_request *resolved, uint64_t input, uint64_t output);

/* Computes the byte range [low, high) of a validated view with `size`-byte elements, relative to its pointer. */
void st_fft_extent(const st_view *view, int64_t size, int64_t *low, int64_t *high);

/* Whether the input and the output are complex. */
int st_fft_reads_complex(const st_fft_request *request);
int st_fft_writes_complex(const st_fft_request *request);

/*
 * Builds the planner request for axis `number` of a resolved request's list. It covers all lines along that axis, and uses the strides of
 * the input or the output, whichever are larger.
 */
st_rank_request st_transform_axis_request(const st_fft_request *request, int32_t number);

#endif
