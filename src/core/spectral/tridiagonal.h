/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tridiagonal.h - eigenvectors of symmetric tridiagonal matrices, orthogonal to double precision. */
#ifndef ST_SPECTRAL_TRIDIAGONAL_H
#define ST_SPECTRAL_TRIDIAGONAL_H

#include <stddef.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/*
 * The matrix has `count` diagonal entries and count - 1 nonzero off-diagonal entries (`off_diagonal`). Calls take(argument, rank, vector)
 * with the eigenvector of the rank-th largest eigenvalue, for each rank. The vector is valid until the next call. Errors: ST_E_MEMORY.
 */
st_status st_tridiagonal_vectors(const st_host *host, size_t count, const double *diagonal, const double *off_diagonal,
                                 void (*take)(void *argument, size_t rank, const double *vector), void *argument);

#endif
