/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_nd.h - multidimensional FFTs. Each axis is one step, which transforms all lines (1-D slices) along it.
 *
 * A step vectorizes either within one contiguous line, or across several interleaved lines with one line per SIMD lane. Lines with any
 * other layout are first copied to a buffer.
 */
#ifndef ST_SPECTRAL_FFT_ND_H
#define ST_SPECTRAL_FFT_ND_H

#include "base/resources.h"
#include "spectral/fft_1d.h"
#include "spectral/fractional_1d.h"
#include "spectral/real_fft_batch.h"
#include "spectral/short_fft.h"
#include "spiraltorch/choice.h"
#include "spiraltorch/fft.h"

/* The kind of step. For the two REAL kinds, `length` is the real length. ORDERED is a fractional-order transform (fractional_1d.h). */
enum { ST_LINES_COMPLEX, ST_LINES_FROM_REAL, ST_LINES_TO_REAL, ST_LINES_ORDERED };

/* Which buffer of a run contains an array. */
enum { ST_SIDE_INPUT, ST_SIDE_OUTPUT, ST_SIDE_OWN };

/* The input or output of a step. Strides are in bytes. */
typedef struct st_step_side {
    int place;           /* ST_SIDE_* */
    size_t bytes, count; /* element size; elements per line */
    ptrdiff_t base, along, lane, others[ST_VIEW_DIMENSIONS];
} st_step_side;

typedef struct st_transform_step {
    int kind, several;
    size_t length, lanes, at_once; /* lanes: interleaved lines; at_once: lines per batch */
    int32_t other_count;
    size_t others[ST_VIEW_DIMENSIONS], other_lines;
    st_step_side from, to;
    st_line *line;
    st_real_lines *reals;   /* replaces `line` for batched real FFTs */
    st_short_lines *shorts; /* replaces `line` for short FFTs */
    st_ordered *ordered;    /* replaces `line` for fractional orders */
    void *table;            /* for fold and unfold, which pack an even-length real line as complex numbers */
    size_t table_bytes;
    st_choice choice;
    int32_t workers; /* threads that each have their own lines and scratch */
} st_transform_step;

typedef struct st_transform {
    const st_resources *resources;
    int32_t threads;
    st_line_kernels kernels, copies[2]; /* copies: the kernels for 8-byte and 16-byte elements */
    int32_t step_count;
    st_transform_step steps[ST_VIEW_DIMENSIONS];
    size_t own_bytes, worker_bytes; /* workspace: an intermediate array, then the workers' scratch */
} st_transform;

/*
 * Plans a validated request with non-negative axes, given one Choice per axis. Call st_transform_clear afterward, even on failure.
 * Errors: ST_E_MEMORY.
 */
st_status st_transform_plan(const st_resources *resources, const st_fft_request *request, const st_choice *choices,
                            st_transform *transform);
void st_transform_clear(st_transform *transform);

size_t st_transform_workspace(const st_transform *transform);

/* The workspace must have the planned size and be 64-byte aligned. */
void st_transform_run(const st_transform *transform, const void *input, void *output, void *workspace);

/* Whether the transform is a single kernel call without workspace or threads, and the function that makes that call. */
int st_transform_is_brief(const st_transform *transform);
void st_transform_run_brief(const st_transform *transform, const void *input, void *output);

/* Returns the workspace size of one worker for a step, in bytes. */
size_t st_transform_step_bytes(const st_transform *transform, const st_transform_step *step);

/* Returns the threads per line: the Choice's value, limited to the threads available. */
int32_t st_transform_line_threads(const st_transform *transform, const st_transform_step *step);

/* Returns the number of batches: the Choice's segments per thread, limited by the number of lines. */
int64_t st_transform_shares(const st_transform *transform, const st_transform_step *step);

#endif
