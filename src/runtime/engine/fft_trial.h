/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_trial.h - compares the results of two FFTs. The trial itself is st_fft_trial_calls of kernel_trial.h. */
#ifndef ST_ENGINE_FFT_TRIAL_H
#define ST_ENGINE_FFT_TRIAL_H

#include <stddef.h>
#include <stdint.h>

/* The type and shape of an FFT's output: `lines` contiguous rows of `length` complex numbers each. */
typedef struct st_transform_results {
    int32_t dtype; /* ST_F32, ST_F64 */
    size_t lines, length;
} st_transform_results;

/* Returns the first line in which two results differ by more than rounding error, or the number of lines if none does. */
size_t st_transform_first_off(const st_transform_results *results, const void *right, const void *found);

#endif
