/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slices.h - an R vector as the library sees it: the rows of a strided matrix, or groups. */
#ifndef ST_R_SLICES_H
#define ST_R_SLICES_H

#include "session.h"

typedef struct slices {
    const void *data;
    st_dtype dtype; /* ST_F64, or ST_I32 for integers and logicals without NA */
    int64_t count;  /* rows or groups. Group 0 has the elements whose key is NA, so a factor's codes need no change */
    int64_t length; /* of a row, or with codes, of the vector */
    int64_t slice_stride, element_stride;
    const int32_t *codes; /* NULL, or the group of each element */
    int64_t columns;      /* with codes, so many vectors follow each other, and `count` includes the groups of all */
} slices;

/* Reads what slices() in R/slices.R makes. Only integers with NA and codes with NA are copied, to memory that R frees. */
slices read_slices(SEXP description);

/* Reads a double, integer or logical vector as one slice. */
slices read_vector(SEXP x);

/* If a sample says that most rows or columns have a missing value, returns the indices of the others, from 1. Otherwise returns NULL. */
SEXP few_complete(SEXP description);

/* With codes, a whole column as one chunk. */
st_chunk chunk_of(const slices *input, int64_t column);

/* A vector for results of the library, and its elements. */
SEXP allocate_results(st_dtype dtype, int64_t length);
void *results_of(SEXP results);

/* Replaces every NaN by NA. */
void nan_to_na(SEXP results);

/*
 * Gives quantiles R's values where they are not finite: NA for a slice with missing values, `empty` for one without elements, and NaN
 * between -Inf and Inf. Quantile i of slice s is at s + i * input->count.
 */
void mark_missing_quantiles(const slices *input, const st_quantile_request *request, const double *probs, double empty, SEXP results);

#endif
