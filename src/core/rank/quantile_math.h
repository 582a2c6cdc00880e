/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_math.h - st_quantile_place and st_quantile_between for inner loops. The arguments must be valid, and the floating-point
 * environment must be the default one.
 */
#ifndef ST_RANK_QUANTILE_MATH_H
#define ST_RANK_QUANTILE_MATH_H

#include <stdint.h>

#include "spiraltorch/dtype.h"

void st_quantile_place_unchecked(int32_t method, double q, int64_t n, int64_t *below, int64_t *above, double *way);
void st_quantile_between_unchecked(st_dtype dtype, const void *below, const void *above, double way, st_dtype result, void *value);

#endif
