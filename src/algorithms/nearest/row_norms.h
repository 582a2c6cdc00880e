/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * row_norms.h - precomputed norms for rows that are searched repeatedly. Cosine search then needs no norm pass before the products, and no
 * norms for the exact comparisons.
 */
#ifndef ST_NEAREST_ROW_NORMS_H
#define ST_NEAREST_ROW_NORMS_H

#include "base/resources.h"
#include "spiraltorch/nearest.h"

/* Writes the squared norms of `rows` contiguous vectors, bit-identical to those that a search computes. Can return ST_E_MEMORY. */
st_status st_nearest_measure(const st_resources *resources, st_dtype dtype, int64_t rows, int64_t cols, const void *vectors,
                             double *squares);

#endif
