/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* float16_x86.h - NumPy's float16 arithmetic of library_formulas.h with x86's conversion instructions, which compilers do not vectorize. */
#ifndef ST_PY_FLOAT16_X86_H
#define ST_PY_FLOAT16_X86_H

#include <stddef.h>

/* The arguments of a formula's `combine`, and which instructions it may use. */
typedef struct st_py_neighbors {
    const void *below, *above;
    const double *weights;
    size_t weight_stride, count;
    void *results;
    int allows_f16c;
} st_py_neighbors;

/*
 * Computes the first results by ST_PY_MEAN or else ST_PY_FROM_NEARER, and returns their count: a multiple of 8, and 0 without F16C. Sets
 * *is_special if a row with numbers has a result that is not finite.
 */
size_t st_py_combine_float16_x86(int is_mean, st_py_neighbors of, int *is_special);

#endif
