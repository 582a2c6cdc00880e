/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ball.c - a ball from its curvature, and whether rows of points can be. */
#include "zspace/ball.h"

#include "base/checked.h"
#include "base/fail.h"

st_status st_ball_of(double curvature, double margin, st_ball *ball) {
    if (!(curvature <= -1e-12 && curvature >= -1e12))
        return st_fail(ST_E_ARGUMENT, "curvature: %g is not between -1e12 and -1e-12; the usual one is -1", curvature);
    const double reach = 1 - margin;
    *ball = (st_ball){-curvature, sqrt(-curvature), reach, margin * (1 + reach)};
    return ST_OK;
}

st_status st_ball_check_rows(int64_t rows, int64_t cols, int64_t size) {
    int64_t elements, bytes;
    if (rows < 0) return st_fail(ST_E_ARGUMENT, "rows: %lld is negative", (long long)rows);
    if (cols < 0) return st_fail(ST_E_ARGUMENT, "cols: %lld is negative", (long long)cols);
    if (!st_multiply_i64(rows, cols, &elements) || !st_multiply_i64(elements, size, &bytes))
        return st_fail(ST_E_ARGUMENT, "%lld x %lld elements do not fit in memory", (long long)rows, (long long)cols);
    return ST_OK;
}
