/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* groupings.h - assigns rows to groups. */
#ifndef ST_FUZZ_GROUPINGS_H
#define ST_FUZZ_GROUPINGS_H

#include "fuzz_case.h"

/* Group g has the rows members[offsets[g]] to members[offsets[g + 1] - 1], in ascending order. Groups may be empty. */
typedef struct grouping {
    int64_t count, longest;
    const int32_t *codes; /* of each row; -1 if it is in no group */
    const int64_t *offsets, *members;
} grouping;

typedef enum grouping_kind { ONE_GROUP, CONSECUTIVE, INTERLEAVED, INTERLEAVED_WITH_SKIPPED_ROWS } grouping_kind;

grouping choose_grouping(fuzz_case *test, int64_t rows, grouping_kind kind);

#endif
