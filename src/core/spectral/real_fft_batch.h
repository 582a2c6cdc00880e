/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * real_fft_batch.h - real FFTs of several interleaved lines at once.
 *
 * Let n = radix * groups and w = exp(-2 pi i / n). As in fft_stockham.c, the first pass leaves one line of length `groups` for each m <
 * radix:
 *     y_(m, p) = w^(m p) sum over j of w^(groups m j) x_(p + groups j),
 * whose FFT is X_(radix l + m). Because x is real, lines m and radix - m are redundant, so only m <= radix / 2 is computed. That takes
 * little more than half the work of a complex FFT. The inverse reverses these steps.
 */
#ifndef ST_SPECTRAL_REAL_FFT_BATCH_H
#define ST_SPECTRAL_REAL_FFT_BATCH_H

#include "spectral/fft_1d.h"

/* The minimum number of lines per run. */
enum { ST_REAL_LINES_LEAST = 4 };

typedef struct st_real_lines st_real_lines;

/*
 * The request gives the real length, which must have only small prime factors. Inverse means complex to real. Free *lines with
 * st_real_lines_destroy, even after a failure. Errors: ST_E_MEMORY.
 */
st_status st_real_lines_create(const st_host *host, const st_line_kernels *kernels, const st_line_request *request, st_real_lines **lines);
void st_real_lines_destroy(st_real_lines *lines);

/* Returns the scratch size for `count` lines, in complex numbers. */
size_t st_real_lines_workspace(const st_real_lines *lines, size_t count);

/*
 * Element j of line i is at from + j * from_pitch + i, and likewise in the output. A line has `length` real or length / 2 + 1 complex
 * elements. Input and output must not overlap.
 */
void st_real_lines_run(const st_real_lines *lines, size_t count, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch,
                       void *workspace);

#endif
