/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_heaps.h - selection by group codes, in one pass with a heap per group. Requests are validated, and there is at least one group. */
#ifndef ST_GROUPS_KEYED_HEAPS_H
#define ST_GROUPS_KEYED_HEAPS_H

#include "groups/keyed_rows.h"

/* Whether heaps should be tried before sorting by group. They are the only way to rank null integers. */
int st_heaps_suit(const st_keyed_rows *rows, const st_rank_request *request);

/* Whether the groups are so few that their heaps stay in the cache, and the workers would not be faster with ranges of groups. */
int st_heaps_fit(const st_keyed_rows *rows, const st_rank_request *request);

/* The number of first groups that should get heaps while the others are sorted. It is 0 unless they have many of the rows. */
size_t st_frequent_heaps(const st_keyed_rows *rows, const st_rank_request *request);

/*
 * Writes the indices of st_keyed_rank for rows->groups groups. *is_complete is 0 if it gave up, because sorting by group is faster for the
 * order of the rows. Errors: those of a pass, ST_E_MEMORY.
 */
st_status st_rank_by_heaps(const st_keyed_rows *rows, const st_rank_request *request, int64_t *indices, int *is_complete);

#endif
