/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * time_columns.h - the calls of columns.h for timestamps and durations, which are read in place as int64.
 *
 * A time is missing if it is null or NaT, and a missing result is NaT. The GIL is not required.
 */
#ifndef ST_PY_TIME_COLUMNS_H
#define ST_PY_TIME_COLUMNS_H

#include "arrays/table_reader.h"

/* As st_column_topk, for a table of one column. */
st_status st_py_time_column_topk(st_context *engine, const st_rank_request *request, const st_py_table *column, int64_t *values,
                                 int64_t *indices);

/* As st_column_quantiles, with the interpolation of st_time_statistic. */
st_status st_py_time_column_quantiles(st_context *engine, const st_quantile_request *request, const st_py_table *column, const double *q,
                                      int64_t *values, int64_t *ranked);

#endif
