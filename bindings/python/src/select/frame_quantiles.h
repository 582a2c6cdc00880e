/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* frame_quantiles.h - quantiles of each column of a long data frame, without joining the columns into a matrix. */
#ifndef ST_PY_FRAME_QUANTILES_H
#define ST_PY_FRAME_QUANTILES_H

#include "select/quantile_blocks.h"

/*
 * Returns what the matrix of the columns in their common dtype would give along `dim`, which may be NULL. Returns None unless x is such a
 * frame, and dim names its rows. lead is the number of quantiles if they are an axis of the result, and otherwise -1.
 */
PyObject *st_py_frame_quantiles(st_py_state *state, PyObject *x, PyObject *dim, const st_py_job *work, int64_t lead);

#endif
