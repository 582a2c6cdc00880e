/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arranged_rows.h - inputs that defeat the guesses of the selection kernels: rows with structure, misleading samples, and ranks at ties. */
#ifndef ST_TEST_ARRANGED_ROWS_H
#define ST_TEST_ARRANGED_ROWS_H

#include "cpu/kernels.h"
#include "random_elements.h"

/* From 1 to max >= 1, with every magnitude about equally likely. */
uint64_t st_random_magnitude(st_random *random, uint64_t max);

/*
 * Fills a row with stretches that are shuffled, skewed, sorted, periodic or constant, and adds a few outliers. Its values are often
 * neighbors, and often lie around zero or at an end of the dtype's range.
 */
void st_random_arrange(st_random *random, st_dtype dtype, void *elements, size_t count);

/* Moves a rank of `count` sorted entries to the start or the end of its ties, or next to that. The result is at most `count`. */
size_t st_random_edge(st_random *random, const st_wide *sorted, size_t count, size_t rank);

/*
 * Returns the kernels with samples that are biased, as in a row that was arranged against them. That may change only the speed.
 * The table is valid until the next call.
 */
const st_cpu_kernels *st_random_misled_kernels(st_random *random, const st_cpu_kernels *kernels);

#endif
