/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_blocks.h - computes quantiles and robust statistics of rows, after argument parsing. The GIL is not required. */
#ifndef ST_PY_QUANTILE_BLOCKS_H
#define ST_PY_QUANTILE_BLOCKS_H

#include "select/row_blocks.h"
#include "spiraltorch/context.h"
#include "spiraltorch/quantile_formula.h"
#include "spiraltorch/robust.h"
#include "spiraltorch/times.h"

typedef struct st_py_job {
    st_dtype dtype, result;
    const char *device; /* NULL: auto */
    int32_t nan, method;
    int64_t count; /* the number of results per row, which for quantiles is the length of q */
    const double *q;
    const st_quantile_formula *formula; /* of quantiles; or NULL */
    const st_robust_request *robust;    /* its options replace nan, method and q */
    double scale;                       /* divides a robust statistic */
    const st_py_rows *weights;          /* float64, as a matrix; or NULL */
    st_status (*compute)(st_context *engine, const struct st_py_job *work, const st_py_rows *rows, char *to);
} st_py_job;

/*
 * The implementations of compute. Result i of row r (in C order) is stored at element i * (total rows) + r of `to`. Rows must not be
 * empty. Returns the engine's status, or ST_E_MEMORY.
 */
st_status st_py_compute_quantiles(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to);
st_status st_py_compute_robust(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to);
st_status st_py_compute_times(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to);
st_status st_py_compute_weighted(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to);

/* Returns the options of a job as those for times. `range` receives the quantiles of an IQR, and must outlive the request. */
st_time_request st_py_time_request(const st_py_job *work, double range[2]);

/* Turns the ST_E_RANGE of a statistic of times into a warning and ST_OK, unless the warning raises. Requires the GIL. */
st_status st_py_warn_of_overflow(st_status status);

/* Divides `count` float results by the job's scale, in their own precision. */
void st_py_scale_results(const st_py_job *work, int64_t count, char *results);

#endif
