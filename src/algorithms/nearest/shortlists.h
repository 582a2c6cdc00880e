/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shortlists.h - the operations of shortlists.c that the search of packed panels shares with that of unpacked rows. */
#ifndef ST_NEAREST_SHORTLISTS_H
#define ST_NEAREST_SHORTLISTS_H

#include "nearest/search_state.h"

/* The relative error of n consecutive float operations (Higham, "Accuracy and Stability of Numerical Algorithms", section 3.1). */
double st_error_after(double n);

/* The bound e on the error of a tile's values, as a polynomial in |q'|. */
typedef struct st_tile_error {
    double constant, linear, quadratic;
} st_tile_error;

/* That bound for the searcher's chunk. */
st_tile_error st_tile_error_of(const st_searcher *searcher);

static inline double st_error_at(const st_tile_error *error, double length) {
    return error->constant + length * (error->linear + length * error->quadratic);
}

/* For dot, the power of two that brings the largest element of the searcher's queries to [0.5, 1). Otherwise 1. */
float st_scale_of_group(st_searcher *searcher);

/* The factor that turns a centered query into q', or NaN if there is none. squares is the result of st_take_query. */
double st_query_factor(const st_searcher *searcher, double squares);

/* The smallest float above a value, so that anything equal to the value is below the limit. */
float st_limit_above(double value);

/* Sets a query's bound from the radius, or from the rows that it already has. */
void st_start_bound(st_searcher *searcher, size_t query);

/* Sets the limit of a query's shortlist from its bound and its error. */
void st_settle_limit(st_searcher *searcher, size_t query);

/* Makes room in a full shortlist of the searcher `user`. Rows that are too close to tell apart are compared exactly. */
void st_tighten(void *user, st_shortlist *list);

/* Compares a query exactly with the searcher's outliers, or with all `rows` of the chunk if it is too large or small for tiles. */
void st_search_exactly(st_searcher *searcher, size_t query, size_t rows);

#endif
