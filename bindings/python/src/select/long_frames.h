/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * long_frames.h - quantiles and top-k of each column of a long data frame, without joining the columns into a matrix.
 *
 * The results are those of the matrix of the columns in their common dtype. A function returns None if that matrix must be made after all.
 */
#ifndef ST_PY_LONG_FRAMES_H
#define ST_PY_LONG_FRAMES_H

#include "arrays/table_reader.h"
#include "select/quantile_blocks.h"

/* As st_py_table_open. Declines unless x is such a frame, and dim names its rows. */
int st_py_long_frame_open(st_py_state *state, PyObject *x, PyObject *dim, st_py_table *frame);

/* dim may be NULL. lead is the number of quantiles if they are an axis of the result, and otherwise -1. */
PyObject *st_py_frame_quantiles(st_py_state *state, PyObject *x, PyObject *dim, const st_py_job *work, int64_t lead);

/* The request has the kind, k, the order and the NaN rule. */
PyObject *st_py_frame_topk(st_py_state *state, const st_py_table *frame, st_rank_request request);

#endif
