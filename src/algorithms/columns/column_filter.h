/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* column_filter.h - finds the ranks of a few quantiles in one pass over a column. */
#ifndef ST_COLUMNS_COLUMN_FILTER_H
#define ST_COLUMNS_COLUMN_FILTER_H

#include "columns/column_input.h"

/*
 * Places the ranks of `count` ascending quantiles, and writes their elements to values, with either sign for a zero. Null integers must
 * read as the least one. The column has at least ST_MIN_SAMPLED_ROWS rows.
 *
 * Returns ST_E_UNSUPPORTED, without a message, if the quantiles are too many or the sample has misled. Errors: ST_E_MEMORY, ST_E_STATE.
 */
st_status st_column_filter(const st_column *column, const double *q, size_t count, st_wanted_ranks *wanted, char *values);

#endif
