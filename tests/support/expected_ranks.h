/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* expected_ranks.h - the results of a selection, for tests whose rows are too long or too many for the reference. */
#ifndef ST_TEST_EXPECTED_RANKS_H
#define ST_TEST_EXPECTED_RANKS_H

#include "spiraltorch/rank.h"

/*
 * Gives the results and the NaN error of st_reference_rank, but sorts only the window. It relies on rank/order.h and rank/entry.h, which
 * have tests of their own, and on no kernel.
 */
st_status st_expected_rank(const st_rank_request *request, const st_rank_buffers *buffers);

#endif
