/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * group_numbers.h - visits the numbers of text input group by group. Memory grows with the groups' names, not with the numbers. All
 * functions print errors, and return an exit status or ST_CLI_OK.
 */
#ifndef ST_CLI_RANK_GROUP_NUMBERS_H
#define ST_CLI_RANK_GROUP_NUMBERS_H

#include <stdint.h>

#include "rank/group_table.h"
#include "text/number_spill.h"

typedef struct st_group_tally {
    int64_t numbers, nans; /* numbers excludes NaNs */
    int64_t first_record;
} st_group_tally;

typedef struct st_group_numbers {
    const char *command;
    st_input *input;
    st_groups groups;
    st_group_tally *tallies; /* by group */
    int64_t capacity;
    st_number_spill all;
} st_group_numbers;

/*
 * Callbacks for a non-empty group. `held` gets numbers that fit in memory, without NaNs (rests is NULL if all are 0). `gone_through` gets a
 * group that is too large for that.
 */
typedef struct st_group_visitor {
    int (*held)(void *argument, int64_t group, const double *values, const uint32_t *rests, int64_t count);
    int (*gone_through)(void *argument, int64_t group, const st_number_source *source);
    int (*end)(void *argument, int64_t group); /* called after either, and also for an empty group; may be NULL */
    void *argument;
} st_group_visitor;

/* Initializes with the input's grouping columns. */
int st_group_numbers_start(st_group_numbers *numbers, const char *command, st_input *input);

/* Reads the whole input. nan is called with the record of each NaN. If it is NULL, NaNs are only counted. */
int st_group_numbers_read(st_group_numbers *numbers, int (*nan)(void *argument, int64_t record), void *argument);

/* Visits all groups in order of first appearance, and discards the numbers. */
int st_group_numbers_visit(st_group_numbers *numbers, const st_group_visitor *visitor);

/* Frees everything. Safe on a zeroed struct. */
void st_group_numbers_end(st_group_numbers *numbers);

#endif
