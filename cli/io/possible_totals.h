/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * possible_totals.h - a record named Total may be the total of the others, or just have that name. Two records of a file are suspected: the
 * last, and the largest of the first 100. Unless --total says what they are, they are an error if they can change the result. Functions
 * print errors, and return an exit status or ST_CLI_OK.
 */
#ifndef ST_CLI_IO_POSSIBLE_TOTALS_H
#define ST_CLI_IO_POSSIBLE_TOTALS_H

#include <stdint.h>

#include "spiraltorch/delimited.h"

struct st_input;

typedef struct st_possible_total {
    const char *file;
    int64_t line, record;
    double value;
    uint32_t rest;
    int32_t group;    /* with --by; otherwise -1 */
    int32_t is_apart; /* its group is one of totals */
    char text[64];    /* the start of the record */
} st_possible_total;

/* A zeroed struct is valid. Release it with free(totals.rows). */
typedef struct st_possible_totals {
    st_possible_total *rows; /* those that the command must check against its selection; see st_input_options.selects */
    int32_t count;
    st_possible_total largest, last; /* of the current file so far, if has_largest and has_last are set */
    int32_t has_largest, has_last;
    int32_t is_largest_alone; /* no other record so far is in its group */
    int64_t numbers;          /* of the current file so far */
    int32_t checked_files;    /* the files that have been read to their end once */
    int64_t known_groups;     /* before the current block */
} st_possible_totals;

/* Call this for each block of the input, including the empty one at the end of each file. */
int st_possible_totals_watch(struct st_input *input, const st_delimited_block *block);

/* Prints the error for a total that changes the result. */
int st_possible_total_refuse(struct st_input *input, const st_possible_total *total);

#endif
