/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * scan_order.h - the order in which a scan meets the rows.
 *
 * In random order, only about k ln(rows / k) rows are nearer to a query than the k best before them. Sorted rows and tracks approach a
 * query step by step, so nearly all of them would become candidates. Their chunks, and the panels of each chunk, are therefore taken in
 * bit-reversed order, in which each step halves a gap. Six chunks come as 0, 4, 2, 1, 5, 3. The results do not depend on the order.
 *
 * Other rows keep their order, because a duplicate can only be dropped after its copies with lower numbers.
 */
#ifndef ST_NEAREST_SCAN_ORDER_H
#define ST_NEAREST_SCAN_ORDER_H

#include "nearest/search_state.h"

/* Whether a sample of the part's searched rows shows that scattering pays. The part must be planned. */
int st_scattering_pays(const st_part *part);

/* Returns what follows `at` in the bit-reversed order of 0 to count - 1. That starts with 0, which is also returned after the last. */
size_t st_next_scattered(size_t at, size_t count);

/* Reorders the whole panels among the `rows` numbers of the searcher's chunk. Overwrites searcher->rows. */
void st_scatter_panels(st_searcher *searcher, size_t rows);

#endif
