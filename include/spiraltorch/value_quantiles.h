/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* value_quantiles.h - completes the quantiles that st_value_quantile_indices or st_value_sort_windows (primitives.h) has located. */
#ifndef SPIRALTORCH_VALUE_QUANTILES_H
#define SPIRALTORCH_VALUE_QUANTILES_H

#include "autograd.h"
#include "export.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * st_quantile_between (quantile.h) for f32 values on a GPU, in one dispatch, and within 2^-22 of the larger neighbor's magnitude. The last
 * axis of `neighbors` has the lower and the upper neighbor of each quantile in turn, and that of the result is half as long. `weights` has
 * the shape of `neighbors`. `maxima` is NULL, or has that shape with a last axis of 1; where it is NaN, so are the row's results.
 * Other arguments, and those that require a gradient, give ST_E_ARGUMENT. Ownership and errors follow autograd.h.
 */
ST_API st_value *st_value_quantile_between(st_value *neighbors, st_value *weights, st_value *maxima);

#ifdef __cplusplus
}
#endif

#endif
