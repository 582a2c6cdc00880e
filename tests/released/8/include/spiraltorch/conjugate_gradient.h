/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * conjugate_gradient.h - solves A x = b for a symmetric positive definite matrix that is known by what it does to a vector.
 *
 * The preconditioned method of R. Barrett and others, Templates for the Solution of Linear Systems, 1994,
 * https://netlib.org/linalg/html_templates/node20.html.
 */
#ifndef SPIRALTORCH_CONJUGATE_GRADIENT_H
#define SPIRALTORCH_CONJUGATE_GRADIENT_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A solver and its memory: one thread at a time. */
typedef struct st_conjugate_gradient st_conjugate_gradient;

/* Multiplies a matrix with the vector `from`, into `to`; neither may be kept. Anything but ST_OK ends the solving. */
typedef st_status (*st_linear_map)(void *user, const double *from, double *to);

/* How a solving ended. */
typedef struct st_solving {
    uint32_t struct_size; /* sizeof(st_solving) */
    int64_t iterations;
    double residual; /* |b - A x| / |b|, computed from x; 0 where b is 0 */
} st_solving;

/*
 * Makes a solver for systems of `size` unknowns, at least 1, that ends where |b - A x| <= tolerance |b|, 0 < tolerance < 1, or after
 * max_iterations, at least 1. The caller gives *solver to st_conjugate_gradient_destroy. ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_conjugate_gradient_create(st_context *context, int64_t size, double tolerance, int64_t max_iterations,
                                              st_conjugate_gradient **solver);

/* Frees a solver. NULL is allowed. */
ST_API void st_conjugate_gradient_destroy(st_conjugate_gradient *solver);

/*
 * Solves for x, which holds the first guess, and allocates nothing. A guess that is off by more than 2^52 |b| counts as 0.
 * preconditioner multiplies with something near the inverse of A, symmetric and positive definite too; NULL: none. Both get
 * `user`. solving, which may be NULL, is filled in unless the call returns another error than ST_E_CONVERGENCE.
 *
 * ST_OK means that x is within the tolerance, whatever the matrix was: the residual is computed anew from x before it is believed.
 * ST_E_CONVERGENCE: the iterations, or the precision of doubles, did not suffice; x is what was reached.
 * With all other errors x is as it was. ST_E_ARGUMENT: a NULL; or a vector v with v A v <= 0 was met: the matrix, or the
 * preconditioner, is not positive definite. ST_E_RANGE: b, the guess, or a product has an element that is infinite or NaN, or the
 * solution would have. An error of a linear map is passed on. A matrix that is singular or not symmetric ends in any of these ways.
 */
ST_API st_status st_conjugate_gradient_solve(st_conjugate_gradient *solver, st_linear_map matrix, st_linear_map preconditioner,
                                             void *user, const double *b, double *x, st_solving *solving);

#ifdef __cplusplus
}
#endif

#endif
