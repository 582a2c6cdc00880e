/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* reduction.h - runs a statistic over any axes of an array, and makes its result. */
#ifndef ST_PY_REDUCTION_H
#define ST_PY_REDUCTION_H

#include "arrays/pooling.h"
#include "select/quantile_blocks.h"

/* The axes of a result. */
typedef struct st_py_reduction {
    st_py_axes axes; /* those of the input that are reduced */
    int keeps_axes;  /* they remain, with a length of 1 */
    int64_t lead;    /* the length of a new first axis for the quantiles, or -1 for none */
} st_py_reduction;

/* Returns the job's results in C order, as an array or a scalar of x's library. Times give times or durations. */
PyObject *st_py_reduce(st_py_state *state, const st_py_job *work, const st_py_array *x, st_py_reduction reduction);

/* Returns whether x has 64-bit integers whose quartiles are exact as doubles, so that its IQR can round as SciPy's does; or -1. */
int st_py_has_small_integers(st_py_state *state, const st_py_array *x);

#endif
