/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * column_calls.h - quantiles and top-k of a column with chunks or nulls, which the library reads in place.
 *
 * Results are those of the joined column with NaN for its nulls, so integers with nulls give float64. Selected integers from 2^53 on are
 * not rounded: they keep their dtype, and an array of them has a mask. Times keep their dtype, with NaT for nulls.
 */
#ifndef ST_PY_COLUMN_CALLS_H
#define ST_PY_COLUMN_CALLS_H

#include "arrays/table_reader.h"
#include "select/reduction.h"

/* work has the quantiles, the method and the NaN policy. *ranked, which may be NULL, is as in st_column_quantiles. */
PyObject *st_py_column_quantiles(st_py_state *state, const st_py_table *column, const st_py_job *work, st_py_reduction reduction,
                                 int64_t *ranked);

/* Returns a TopK. The request has the kind, k, the order and the NaN rule. `source` is the caller's container. */
PyObject *st_py_column_topk(st_py_state *state, const st_py_table *column, st_rank_request request, int omits_nan, PyObject *source);

/*
 * Copies `count` selected elements to places that are `stride` elements apart, in their own dtype or ST_F64, with NaN where is_null is set.
 * Returns 0 if float64 may have rounded an integer. The GIL is not required.
 */
int st_py_store_selected(st_dtype own, const char *elements, const uint8_t *is_null, int64_t count, st_dtype dtype, char *to,
                         int64_t stride);

/* For the containers that Python must decode, and for the hooks. */
extern PyMethodDef st_py_column_functions[];

#endif
