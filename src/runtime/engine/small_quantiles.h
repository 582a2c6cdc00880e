/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* small_quantiles.h - one or two quantiles of a single short row, without planning or scratch memory. */
#ifndef ST_ENGINE_SMALL_QUANTILES_H
#define ST_ENGINE_SMALL_QUANTILES_H

#include <stddef.h>

#include "base/processor.h"
#include "spiraltorch/quantile_formula.h"

/* In a browser, JavaScript takes longer over a small call than planning does, and the download's size matters. */
#ifdef __wasm__
enum { ST_HAS_SMALL_QUANTILES = 0 };
#else
enum { ST_HAS_SMALL_QUANTILES = 1 };
#endif

enum { ST_MAX_SMALL_RESULTS = 2 };

/*
 * Answers a checked request for a row of up to ST_MAX_PICKED elements of 4 or 8 bytes. Unless NULL, the ranks replace q. Returns 0, having
 * written nothing, for a NaN that is refused or must be ranked.
 */
int st_small_quantiles(st_isa isa, const st_quantile_request *request, const st_quantile_formula *formula, const void *input,
                       const double *q, const int64_t *ranks, void *values);

/* The same for the linear quantile q of `count` contiguous elements of `size` bytes. Returns it as a double, or NaN if they have one. */
double st_small_quantile(st_isa isa, st_dtype dtype, size_t size, const void *input, size_t count, double q);

#endif
