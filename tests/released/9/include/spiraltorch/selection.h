/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * selection.h - differentiable top-k and related operations (Rank-K on a tape). The backward pass skips unselected elements.
 *
 * Values, shapes and errors follow autograd.h. Selection is along the last axis. Indices are i64, and have no gradient.
 */
#ifndef SPIRALTORCH_SELECTION_H
#define SPIRALTORCH_SELECTION_H

#include <stdint.h>

#include "autograd.h"
#include "export.h"
#include "rank.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Gathers elements of x along the last axis. indices must match the shape of x on all other axes. An index of -1 gives 0. x may be i64, in
 * which case there is no gradient.
 */
ST_API st_value *st_value_gather(st_value *x, st_value *indices);

/*
 * Selects elements from each row of x as a request (st_rank_request_init) specifies. The last axis of the result has the selected
 * elements. Unless indices is NULL, it receives their columns as a value with the same ownership as the result. Only the request's kind,
 * k, lo, hi, descending, order, nan_rule and threads are read; the rest comes from x.
 */
ST_API st_value *st_value_select(st_value *x, const st_rank_request *request, st_value **indices);

/*
 * Like st_value_select along any axis, for a value of any real dtype; a negative axis counts from the end. On a GPU, it has the plan of an
 * array of that shape (but see for_tensors in plan.h), and only ST_NAN_ERROR needs the host. On failure, *indices receives NULL.
 */
ST_API st_value *st_value_select_along(st_value *x, int32_t axis, const st_rank_request *request, st_value **indices);

/* Like st_value_select for the k largest elements, largest first. */
ST_API st_value *st_value_topk(st_value *x, int64_t k, st_value **indices);

/*
 * A continuous relaxation of the top-k mask: the y closest to x / temperature such that 0 <= y <= 1 and each row sums to k. At a low
 * temperature, it is 1 for the k largest elements and 0 for the others. k = 1 is sparsemax (Martins and Astudillo, 2016). temperature must
 * be positive and finite. A row whose k-th largest element is not finite becomes NaN.
 */
ST_API st_value *st_value_soft_topk(st_value *x, int64_t k, double temperature);

/*
 * Fused linear layer and top-k: the k largest outputs of each row of x W^T + b, largest first (st_product_topk in nearest.h). The full
 * product is never stored, and the backward pass visits only the selected outputs. weight is outputs x inputs, where inputs is the last
 * axis of x. bias has one element per output, or is NULL. indices is as for st_value_select. An f64 tape computes the product a few rows
 * at a time.
 */
ST_API st_value *st_value_linear_topk(st_value *x, st_value *weight, st_value *bias, int64_t k, st_value **indices);

/*
 * Weighted sums of table rows, as in an embedding bag or a sparse decoder. indices (... x k) selects rows of table (rows x cols). weights
 * has the shape of indices, or is NULL for all ones. The result is ... x cols. An index of -1 is skipped.
 */
ST_API st_value *st_value_weighted_rows(st_value *table, st_value *indices, st_value *weights);

/*
 * Mixture-of-experts linear layer: x W[e]^T + b[e] for each row of x and each of its experts e. weight is experts x outputs x inputs. bias
 * is experts x outputs, or NULL. indices has one expert per row of x, or an extra last axis for several. The result has shape (indices...,
 * outputs). An index of -1 gives zeros. All rows routed to one expert are computed in a single matrix product.
 */
ST_API st_value *st_value_expert_linear(st_value *x, st_value *weight, st_value *bias, st_value *indices);

#ifdef __cplusplus
}
#endif

#endif
