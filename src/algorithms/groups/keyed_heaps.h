/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* keyed_heaps.h - selection by group codes, in one pass with a heap per group. Requests are validated, and there is at least one group. */
#ifndef ST_GROUPS_KEYED_HEAPS_H
#define ST_GROUPS_KEYED_HEAPS_H

#include "groups/keyed_rows.h"

/* Heaps of up to ST_SMALL_HEAP entries are fast for any order of the rows. Those of up to ST_MAX_CACHED_GROUPS stay in the cache. */
enum { ST_SMALL_HEAP = 4, ST_MAX_CACHED_GROUPS = 1 << 14 };

/* How many entries a group's heap needs. */
int64_t st_kept_of(const st_rank_request *request);

/* Whether heaps are faster than a method that keeps all threads busy, but adds so many times the reading to each row. */
int st_heaps_beat(const st_keyed_rows *rows, const st_rank_request *request, int added_cost);

/*
 * Writes the indices of st_keyed_rank for rows->groups groups. *is_complete is 0 if it gave up, because sorting by group is faster for the
 * order of the rows. Errors: those of a pass, ST_E_MEMORY.
 */
st_status st_rank_by_heaps(const st_keyed_rows *rows, const st_rank_request *request, int64_t *indices, int *is_complete);

#endif
