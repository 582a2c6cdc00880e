/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * groups.h - segmented selection and quantiles on the CPU: one call for consecutive groups of varying length, as in a sorted table.
 *
 * Group g consists of elements offsets[g] to offsets[g + 1] - 1, so there is one more offset than there are groups. Offsets must be
 * nonnegative and nondecreasing. In this example, the second of three groups is empty:
 *
 *     elements  5 2 9 | | 4 7        offsets  0 3 3 5
 *
 * Work is balanced across threads, whether there are many short groups or a few long ones.
 */
#ifndef SPIRALTORCH_GROUPS_H
#define SPIRALTORCH_GROUPS_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "quantile.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Selects from each group as st_rank does from a row. Initialize the request with st_rank_request_init, passing the number of groups as
 * rows. cols and row_stride are ignored, and col_stride is the element stride. In buffers, input points to element 0, row_list and lengths
 * must be NULL, and the workspace is unused.
 *
 * Indices are relative to the start of the group. If a group has too few elements, its output is padded with index -1 and zero bits.
 *
 * Errors: ST_E_ARGUMENT (names the field or offset; outputs are unchanged), ST_E_NAN (with ST_NAN_ERROR; names the first NaN of the first
 * group that has one; outputs are unspecified), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_group_rank(st_context *context, const st_rank_request *request, const int64_t *offsets, const st_rank_buffers *buffers);

/*
 * Computes quantiles of each group as st_quantiles does for a row. Initialize the request with st_quantile_request_init, passing the
 * number of groups as rows. cols, row_stride and device are ignored. An empty group gives NaN, or 0 for integer results. A group whose
 * elements are all omitted also gives NaN. Errors: as for st_group_rank. Thread-safe.
 */
ST_API st_status st_group_quantiles(st_context *context, const st_quantile_request *request, const int64_t *offsets, const void *input,
                                    const double *q, void *values);

#ifdef __cplusplus
}
#endif

#endif
