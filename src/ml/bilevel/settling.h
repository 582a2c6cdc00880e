/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* settling.h - conjugate gradients that stop when the hypergradient has settled. */
#ifndef ST_BILEVEL_SETTLING_H
#define ST_BILEVEL_SETTLING_H

#include "bilevel/problem.h"
#include "spiraltorch/conjugate_gradient.h"

/* The system A^T u = b of implicit.c. Vectors have problem->numbers elements. */
typedef struct st_settling_system {
    const st_bilevel *problem;
    st_linear_map transposed, matrix; /* multiply by A^T and by A; matrix is NULL if A is symmetric */
    st_linear_map hypergradient;      /* maps u to problem->hyper_numbers elements */
    void *user;
    const double *b;
} st_settling_system;

typedef enum st_settling_outcome { ST_SETTLED, ST_NOT_SETTLED, ST_NOT_POSITIVE_DEFINITE } st_settling_outcome;

/*
 * Solves for u, which holds the initial guess, in at most options.terms iterations; further ones may check the result. Sets
 * report->iterations and report->residual.
 * Errors: ST_E_MEMORY, ST_E_RANGE (b or a product is not finite), or an error from a map.
 */
st_status st_solve_until_settled(const st_settling_system *system, double *u, st_bilevel_report *report, st_settling_outcome *outcome);

/* A Neumann series, whose sum is u = rate (b + ... + middle + ... + last). `left_out` is the term after the last. */
typedef struct st_series {
    double rate;
    const double *u, *b, *middle, *last, *left_out;
} st_series;

/* Whether the rest of the series is negligible. */
int st_series_has_settled(const st_bilevel *problem, const st_series *series);

#endif
