/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_1d.h - the complex FFT of one line (a 1-D slice of an array), or of several lines at once.
 *
 * There are three algorithms:
 *   Stockham    if the length has only small prime factors: one butterfly pass per factor (fft_stockham.c)
 *   four-step   if such a line does not fit in cache: column FFTs, then row FFTs (fft_four_step.c)
 *   Bluestein   for any other length: a convolution of a convenient length (fft_bluestein.c)
 */
#ifndef ST_SPECTRAL_FFT_1D_H
#define ST_SPECTRAL_FFT_1D_H

#include <stddef.h>
#include <stdint.h>

#include "base/pool.h"
#include "spectral/exact_roots.h"
#include "spectral/fft_kernels.h"
#include "spectral/real_fft_odd.h"

enum { ST_LINE_MOST_PASSES = 64, ST_LINE_KERNELS = 4 };

/* The kernels that this CPU supports for one precision, widest first. */
typedef struct st_line_kernels {
    int is_double;
    size_t number_bytes; /* of a complex number */
    size_t count;
    const st_pass_kernels *each[ST_LINE_KERNELS];
} st_line_kernels;

/* Finds the kernels of an instruction set and of all lower ones. */
void st_line_kernels_find(st_isa isa, int is_double, st_line_kernels *kernels);

/* Returns the widest kernels whose registers `count` numbers can fill, or else the narrowest. */
const st_pass_kernels *st_line_kernels_within(const st_line_kernels *kernels, size_t count);

typedef struct st_line_pass {
    size_t radix, groups, stride; /* stride: the product of the earlier radices */
    const void *twiddles, *own;
} st_line_pass;

typedef struct st_line st_line;
struct st_line {
    st_host host;
    st_line_kernels kernels;
    size_t length;
    int inverse, several; /* several: planned for two or more lines at once */
    double scale;
    st_odd_line odd;
    size_t pass_count; /* 0 for length 1, four-step and Bluestein */
    st_line_pass passes[ST_LINE_MOST_PASSES];
    void *table;
    size_t table_bytes;
    /* Four-step */
    st_line *columns, *rows;
    size_t chunk; /* columns or rows transformed at once */
    const void *steps, *starts;
    /* Bluestein */
    st_line *convolution; /* the FFT used for the convolution */
    const void *chirp, *opposite, *filter;
};

typedef struct st_line_request {
    size_t length;
    int inverse, several;
    int is_real;    /* real input (output, if inverse) and a half spectrum; only for single odd-length lines */
    int radix;      /* 2 or 4, for the power-of-two factors */
    size_t on_chip; /* longer lines use the four-step algorithm */
    double scale;   /* of the results */
} st_line_request;

/*
 * Whether a length has only small prime factors, so that several lines can be transformed at once. It is inline so that the planner can
 * call it without linking the FFT kernels.
 */
static inline int st_line_is_smooth(size_t length) {
    for (size_t factor = 2; factor <= ST_PASS_MAX_RADIX && length > 1; factor++)
        while (length % factor == 0) length /= factor;
    return length == 1;
}

/* Plans a line. Free *line with st_line_destroy. Errors: ST_E_MEMORY. */
st_status st_line_create(const st_host *host, const st_line_kernels *kernels, const st_line_request *request, st_line **line);
void st_line_destroy(st_line *line);

/* Returns the scratch size in complex numbers. `lines` must be 1 unless the plan has `several` set. */
size_t st_line_workspace(const st_line *line, size_t lines, int32_t threads);

/*
 * Transforms interleaved lines. Element j of line i is at from + j * from_pitch + i, and likewise in the output. A single line has pitches
 * of 1. The output must be the input or must not overlap it.
 */
void st_line_run(const st_line *line, size_t lines, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch, void *workspace,
                 st_pool *pool, int32_t threads);

/* Converts w = exp(-pi i k / half) to its table entry: -i/2 w for unfold, or i conj(w) for fold. */
static inline st_exact_root st_line_mirror_root(st_exact_root root, int folds) {
    return folds ? (st_exact_root){root.im, root.re} : (st_exact_root){root.im / 2, -root.re / 2};
}

/* ---- the three algorithms, for fft_1d.c ---- */
st_status st_line_plan_stockham(st_line *line, const st_line_request *request);
void st_line_run_stockham(const st_line *line, size_t lines, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch,
                          void *workspace);
st_status st_line_plan_four_step(st_line *line, const st_line_request *request);
size_t st_line_four_step_workspace(const st_line *line, int32_t threads);
void st_line_run_four_step(const st_line *line, const void *from, void *to, void *workspace, st_pool *pool, int32_t threads);
st_status st_line_plan_bluestein(st_line *line, const st_line_request *request);
void st_line_run_bluestein(const st_line *line, const void *from, void *to, void *workspace, st_pool *pool, int32_t threads);

/* Allocates a table of complex numbers that the line owns. Errors: ST_E_MEMORY. */
st_status st_line_allocate(st_line *line, size_t numbers);

#endif
