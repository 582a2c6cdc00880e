/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * element_numbers.h - converts array elements to the representation of parsed numbers: a double, and a remainder ("rest") that makes 64-bit
 * integers exact.
 */
#ifndef ST_CLI_ELEMENT_NUMBERS_H
#define ST_CLI_ELEMENT_NUMBERS_H

#include <stdint.h>

#include "spiraltorch/dtype.h"

/* Returns whether any rest is nonzero. Rests are written only for 64-bit integer dtypes. */
int st_elements_to_numbers(st_dtype dtype, const void *elements, int64_t count, double *values, uint32_t *rests);

/* Converts back to one element. The dtype must represent the number, except that float dtypes round to nearest. */
void st_number_to_element(double value, uint32_t rest, st_dtype dtype, void *element);

/* The ascending order of doubles without NaN, for qsort. */
int st_cli_compare_doubles(const void *left, const void *right);

#endif
