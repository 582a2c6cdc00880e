/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_program.h - GPU programs for FFTs, and their twiddle tables. A line is a 1-D slice along the transformed axis.
 *
 * Roots of unity and Bluestein factors are computed on the host because WGSL's sine is too inaccurate. They depend only on the shape, so
 * one set of tables serves all runs in both directions.
 */
#ifndef ST_GPU_FFT_PROGRAM_H
#define ST_GPU_FFT_PROGRAM_H

#include "gpu_plan/gpu_program.h"
#include "spiraltorch/fft.h"

/* The source and the sink of a variant: which array. */
enum { ST_GPU_SIDE_INPUT = 0, ST_GPU_SIDE_VALUES = 1, ST_GPU_SIDE_SCRATCH = 2 };

/* How the lines along one axis are transformed. Sizes count complex numbers. */
typedef struct st_gpu_line {
    uint32_t length;      /* a real line of even length is packed into half as many */
    uint32_t levels;      /* log2 of the length, or of Bluestein's convolution length */
    uint32_t pass_levels; /* one dispatch transforms up to 2^pass_levels equally spaced numbers */
    uint32_t is_halved;   /* 1: a real line packed as complex numbers */
    uint32_t by_factors;  /* 1: mixed radix in a single dispatch; both levels are 0 */
} st_gpu_line;

/* Everything that the tables depend on, per axis. Compared bytewise, so unused fields must be 0. */
typedef struct st_gpu_transform_shape {
    uint32_t count;
    st_gpu_line lines[ST_VIEW_DIMENSIONS];
} st_gpu_transform_shape;

/* The word offset of element (0, ..., 0) of each view, and the buffer sizes in bytes. The views' own bases are ignored. */
typedef struct st_gpu_transform_layout {
    uint64_t input_bytes, values_bytes; /* multiples of 4 */
    uint64_t input_base, values_base;
    int32_t in_place; /* 1: VALUES is both input and output; INPUT is not bound */
} st_gpu_transform_layout;

/*
 * Computes the shape of a validated f32 request (spectral/fft_request.h) of form COMPLEX or REAL, given one Choice per axis. Returns
 * ST_E_UNSUPPORTED if a line is too long for 32-bit indices.
 */
st_status st_gpu_transform_shape_of(const st_fft_request *request, const st_choice *choices, const st_gpu_limits *limits,
                                    st_gpu_transform_shape *shape);

/* Returns the size of the tables in bytes. They go at the start of the LISTS binding. */
uint64_t st_gpu_transform_table_bytes(const st_gpu_transform_shape *shape);

/* Fills the tables. Errors: ST_E_MEMORY. */
st_status st_gpu_transform_tables(const st_host *host, const st_gpu_transform_shape *shape, void *tables);

/* Offsets of an axis's tables, in complex numbers. */
typedef struct st_gpu_line_tables {
    uint32_t roots;      /* 2^pass_levels roots, or `length` roots if by_factors */
    uint32_t fine_roots; /* the roots of order 2^levels that fall between the first two of `roots` */
    uint32_t chirp;      /* exp(-pi i n^2 / length) */
    uint32_t filter;     /* FFT of the conjugate chirp, divided by its length 2^levels */
    uint32_t halves;     /* exp(-pi i n / length) for n = 0 to length, if is_halved */
    uint32_t end;
} st_gpu_line_tables;

st_gpu_line_tables st_gpu_line_tables_of(const st_gpu_transform_shape *shape, uint32_t number);

/* Whether the lines use Bluestein's algorithm. */
static inline int st_gpu_is_chirp(const st_gpu_line *line) { return !line->by_factors && line->length != 1u << line->levels; }

/*
 * Builds the program for such a request. It reads INPUT and LISTS, and writes VALUES, SCRATCH and STATE. The flags in STATE tell whether
 * the results are valid. Deterministic and allocation-free; an empty array gives a program without steps. Returns ST_E_CAPACITY if the
 * array does not fit the bindings; the caller then splits it along an untransformed axis.
 */
st_status st_gpu_compose_transform(const st_fft_request *request, const st_choice *choices, const st_gpu_limits *limits,
                                   const st_gpu_transform_layout *layout, st_gpu_program *program);

#endif
