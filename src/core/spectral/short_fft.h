/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * short_fft.h - FFTs of contiguous lines of up to 16 elements, computed entirely in registers.
 *
 * At these lengths, setting up a general pass costs more than running it. All decisions are made at creation, so a run is one kernel call.
 */
#ifndef ST_SPECTRAL_SHORT_FFT_H
#define ST_SPECTRAL_SHORT_FFT_H

#include "spectral/fft_1d.h"

typedef struct st_short_lines st_short_lines;

/* Whether there is a kernel for this length (the real length, for a real FFT). */
int st_short_lines_serve(const st_line_kernels *kernels, size_t length);

/*
 * The request must have a supported length. Set is_real for any real FFT, and `several` if runs have enough lines to fill wide registers.
 * Free *lines with st_short_lines_destroy, even after a failure. Errors: ST_E_MEMORY.
 */
st_status st_short_lines_create(const st_host *host, const st_line_kernels *kernels, const st_line_request *request,
                                st_short_lines **lines);
void st_short_lines_destroy(st_short_lines *lines);

/* Pitches are bytes from one line to the next. May work in place. */
void st_short_lines_run(const st_short_lines *lines, size_t count, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch);

/* For short_fft.c: the kernel for real lines of odd length, at least 3. Its twiddles are doubles. */
st_short_kernel st_short_odd_kernel(size_t length, int inverse, int is_double);

#endif
