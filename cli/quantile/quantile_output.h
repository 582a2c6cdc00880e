/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_output.h - output of quantiles as lines, a terminal table, JSON or a .npy file, with one line per row or group. */
#ifndef ST_CLI_QUANTILE_QUANTILE_OUTPUT_H
#define ST_CLI_QUANTILE_QUANTILE_OUTPUT_H

#include <stdint.h>

#include "io/input.h"
#include "io/spill.h"
#include "text/line_buffer.h"

typedef struct st_quantile_out_options {
    const char *prefix; /* -o; NULL for standard output */
    int32_t json;
    int32_t names;          /* print a header line, as for a table */
    int32_t is_numbered;    /* 1 if each output line begins with the row index */
    int32_t count;          /* quantiles per row */
    const double *percents; /* their percentages */
    const char *method;
    st_dtype dtype; /* of the values; ST_F64 for text */
    /* For -o with arrays only: the file's shape, and the number of rows that are interleaved in it. */
    int32_t dims;
    int64_t shape[8];
    int64_t inner;
} st_quantile_out_options;

typedef struct st_quantile_out {
    st_quantile_out_options options;
    st_input *input;
    int32_t form;
    int64_t row;
    int32_t columns;
    int *widths;                    /* column widths of a table */
    st_spill lines, groups, counts; /* a buffered table, or buffered JSON with its values in lines */
    st_spill values, rests;         /* the elements of a .npy file */
    char *folder;
    st_line_buffer line;
    int not_utf8; /* a name was altered for JSON */
} st_quantile_out;

/* These print errors, and return an exit status or ST_CLI_OK. st_quantile_out_close is safe at any time, even on a zeroed struct. */
int st_quantile_out_open(st_quantile_out *out, st_input *input, const st_quantile_out_options *options);

/*
 * Adds a row of quantiles, as elements of options.dtype. rests holds the amount to add to each for the exact number, or is NULL. group is
 * the group's name in the format of entries.h, or NULL without groups. numbers is the row's element count.
 */
int st_quantile_out_row(st_quantile_out *out, const char *group, int64_t numbers, const void *values, const uint32_t *rests);

/* The arguments of st_quantile_out_row. */
typedef struct st_quantile_row {
    const char *group;
    int64_t numbers;
    const void *values;
    const uint32_t *rests;
} st_quantile_row;

/* Adds the rows row_of(argument, i) for i in [0, count). Lines are formatted on the context's threads, which then call row_of. */
int st_quantile_out_rows(st_quantile_out *out, st_context *context, int64_t count, st_quantile_row (*row_of)(void *argument, int64_t i),
                         void *argument);

int st_quantile_out_finish(st_quantile_out *out);
void st_quantile_out_close(st_quantile_out *out);

#endif
