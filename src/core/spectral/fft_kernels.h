/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_kernels.h - FFT butterfly passes for each instruction set and precision.
 *
 * Elements are complex numbers, stored as pairs of floats or doubles. Offsets and strides count complex numbers.
 */
#ifndef ST_SPECTRAL_FFT_KERNELS_H
#define ST_SPECTRAL_FFT_KERNELS_H

#include <stddef.h>

#include "base/processor.h"

/* A radix-r butterfly takes r * r / 2 steps. Up to this radix, that is cheaper than Bluestein's algorithm. */
enum { ST_PASS_MAX_RADIX = 61 };

/*
 * Butterfly (group, run, place) reads `radix` numbers from_step apart, and writes as many to_step apart. The butterflies of a group share
 * their twiddles, and those of a run are adjacent in memory. Input and output must not overlap.
 */
typedef struct st_pass {
    size_t radix; /* 2, 4, 8 or odd up to ST_PASS_MAX_RADIX */
    size_t groups, runs, length;
    ptrdiff_t from_group, from_run, from_step;
    ptrdiff_t to_group, to_run, to_step;
    const void *twiddles; /* across: radix - 1 per group, for outputs 1 and up; along: the transpose of that */
    const void *own;      /* for an odd radix, the butterfly's roots: exp(2 pi i j / radix) for j < radix */
    double scale;         /* applied to all outputs of a pass with one group */
    int inverse;
} st_pass;

/* The pass between `lines` interleaved real lines and complex lines (real_fft_batch.h). Pitches are distances between rows. */
typedef struct st_real_pass {
    size_t radix, groups, lines;
    ptrdiff_t real_pitch, complex_pitch;
    /* Each group but the first has radix / 2 twiddles, for its outputs 1 to radix / 2. They are premultiplied by `scale`. */
    const void *twiddles;
    const void *own; /* the butterfly's roots: exp(2 pi i j / radix) for j < radix */
    double scale;
} st_real_pass;

/* The maximum length of a line that is transformed in registers (short_fft.h). */
enum { ST_SHORT_MOST = 16 };

/* Returns the radix of a short line's first pass. A second pass handles the remaining factor, if any. */
static inline size_t st_short_first_radix(size_t length) {
    if (length <= 5 || length == 8) return length;
    return length % 4 == 0 ? 4 : length % 2 == 0 ? 2 : length % 3 == 0 ? 3 : length;
}

/*
 * Offsets in a short line's table: the twiddles exp(-2 pi i j / length) or their conjugates, `own` for both radices, and the fold or unfold
 * table.
 */
enum { ST_SHORT_TWIDDLES = 0, ST_SHORT_FIRST = 16, ST_SHORT_SECOND = 32, ST_SHORT_MIRROR = 40, ST_SHORT_TABLE = 48 };

typedef struct st_short_pass {
    double scale;
    int inverse;
    union {
        float f32[2 * ST_SHORT_TABLE];
        double f64[2 * ST_SHORT_TABLE];
    } table;
} st_short_pass;

/* Pitches: bytes from one line to the next. */
typedef void (*st_short_kernel)(const st_short_pass *pass, size_t lines, const char *from, ptrdiff_t from_pitch, char *to,
                                ptrdiff_t to_pitch);

/* Indexed by length, or by half the length for real lines. */
typedef struct st_short_kernels {
    st_short_kernel of_complex[ST_SHORT_MOST + 1], from_reals[ST_SHORT_MOST / 2 + 1], to_reals[ST_SHORT_MOST / 2 + 1];
} st_short_kernels;

/* For one precision. */
typedef struct st_pass_kernels {
    size_t lanes; /* complex numbers per register; `across` needs runs at least this long */
    void (*across)(const st_pass *pass, const void *from, void *to);
    /* For runs of length 1 and adjacent groups: from_group is 1, to_group is radix, and to_step is 1. */
    void (*along)(const st_pass *pass, const void *from, void *to);
    /*
     * The twiddle and transpose step of the four-step FFT. Element (row, column) of a contiguous matrix is multiplied by steps[row * pitch
     * + column] * starts[row], and written to index column * pitch + row.
     */
    void (*turn)(size_t rows, size_t columns, const void *from, const void *steps, const void *starts, void *to, size_t pitch);
    /* Writes element (row, column) to index column * to_pitch + row. */
    void (*transpose)(size_t rows, size_t columns, const void *from, ptrdiff_t from_pitch, void *to, ptrdiff_t to_pitch);
    /* Copies `count` numbers, conjugating them if sign is -1 rather than 1. */
    void (*copy_row)(size_t count, const void *from, int sign, void *to);
    /* Sets to[i] = a[i] * b[i], or to the conjugate of that product if `conjugated` is set. `to` may be the same array as `a`. */
    void (*multiply)(size_t count, const void *a, const void *b, int conjugated, void *to);
    /*
     * Converts between the spectrum X of a real line of length 2 * half and the FFT z of the same line packed as complex numbers (even
     * elements as real parts, odd elements as imaginary parts). With r = half - k:
     *   unfold: X_k = (z_k + conj z_r) / 2 + table_k (z_k - conj z_r) for k = 0 ... half, and table_k = -i/2 exp(-pi i k / half);
     *   fold:   z_k = X_k + conj X_r + table_k (X_k - conj X_r) for k below half, and table_k = i exp(pi i k / half).
     * Both read table entries 0 to half / 2, and may work in place.
     */
    void (*unfold)(size_t half, const void *z, const void *table, void *results);
    void (*fold)(size_t half, const void *results, const void *table, void *z);
    /*
     * Reads real rows p + groups * j for j < radix, and writes complex rows p * (radix / 2 + 1) + m for m <= radix / 2, or the reverse.
     * Needs at least 2 * lanes lines.
     */
    void (*from_reals)(const st_real_pass *pass, const void *from, void *to);
    void (*to_reals)(const st_real_pass *pass, const void *from, void *to);
    /* Whether `count` real numbers are all finite. */
    int (*are_finite)(size_t count, const void *numbers);
    const st_short_kernels *short_lines; /* NULL if there are none for this register width */
} st_pass_kernels;

typedef struct st_transform_kernels {
    st_pass_kernels f32, f64;
} st_transform_kernels;

/* An initializer for the kernels that fft_kernels.inc defined with the suffix `ending`. */
#define ST_PASS_KERNELS(lanes, ending, short_lines)                                                                                        \
    {lanes,           across_##ending, along_##ending,      turn_##ending,     transpose_##ending,  copy_row_##ending, multiply_##ending,  \
     unfold_##ending, fold_##ending,   from_reals_##ending, to_reals_##ending, are_finite_##ending, short_lines}

extern const st_transform_kernels st_transform_portable, st_transform_avx2, st_transform_avx512;

#endif
