/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * last_totals.h - a file's last record may be the total of the others, or just a record named Total. Unless --total says which, such a
 * record is an error if it can change the result. Functions print errors, and return an exit status or ST_CLI_OK.
 */
#ifndef ST_CLI_IO_LAST_TOTALS_H
#define ST_CLI_IO_LAST_TOTALS_H

#include <stdint.h>

#include "spiraltorch/delimited.h"

struct st_input;

typedef struct st_last_total {
    const char *file;
    int64_t line, record;
    double value;
    uint32_t rest;
    int32_t group;    /* with --by; otherwise -1 */
    int32_t is_apart; /* its group is one of totals */
    char text[64];    /* the start of the record */
} st_last_total;

/* A zeroed struct is valid. Release it with free(totals.rows). */
typedef struct st_last_totals {
    st_last_total *rows; /* those that the command must check against its selection; see st_input_options.selects */
    int32_t count;
    st_last_total pending; /* the last record so far, if has_pending is set */
    int32_t has_pending;
    int32_t checked_files; /* the files that have been read to their end once */
    int64_t known_groups;  /* before the current block */
} st_last_totals;

/* Call this for each block of the input, including the empty one at the end of each file. */
int st_last_totals_watch(struct st_input *input, const st_delimited_block *block);

/* Prints the error for a total that changes the result. */
int st_last_total_refuse(struct st_input *input, const st_last_total *total);

#endif
