/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* group_methods.h - the choices of group_methods.c. */
#ifndef ST_GROUPS_GROUP_METHODS_H
#define ST_GROUPS_GROUP_METHODS_H

#include "groups/keyed_rows.h"
#include "spiraltorch/keyed_columns.h"

/* Whether the groups are few enough for one counting sort. If not, so many first groups get ranges of their own. */
int st_sorts_in_one_pass(const st_keyed_rows *rows);
uint32_t st_single_groups(const st_keyed_rows *rows);

/* Whether heaps are tried before sorting by group, and whether either runs on all rows at once rather than on ranges of groups. */
int st_tries_heaps(const st_keyed_rows *rows, const st_rank_request *request);
int st_ranks_directly(const st_keyed_rows *rows, const st_rank_request *request);

/* The number of first groups that get heaps while the others are sorted. It is 0 unless they have many of the rows. */
size_t st_frequent_heaps(const st_keyed_rows *rows, const st_rank_request *request);

typedef enum st_column_method { ST_SCATTER, ST_GATHER_ROWS, ST_GATHER_COLUMNS } st_column_method;
/* `width` is that of all blocks. */
st_column_method st_column_method_of(const st_quantile_request *request, const st_keyed_rows *rows, int64_t width,
                                     const st_column_block *block);
int st_block_has_integer_nulls(const st_column_block *block);

#endif
