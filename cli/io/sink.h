/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sink.h - where results of arrays go: a table, tab-separated lines, JSON, or .npy files. */
#ifndef ST_CLI_SINK_H
#define ST_CLI_SINK_H

#include <stdint.h>

#include "io/input.h"
#include "io/spill.h"
#include "spiraltorch/spiraltorch.h"

typedef struct st_sink_options {
    const char *command;
    const char *prefix; /* -o; NULL: standard output */
    int32_t json;
    int32_t names; /* lines begin with those of the columns */
    int32_t is_computed; /* the values are no elements of the input, so a table rounds them */
    st_dtype dtype;
    int64_t width; /* elements of every row; -1: each row its own (compact) */
    int64_t rows;  /* -1: not known until the end */
    int64_t cols;  /* elements of an input row, for the table's columns; -1: not known */
    int64_t inner; /* rows beside each other in the output array: 1 but for an axis that is not the last */
    int32_t dims;  /* shape of the .npy files, where width >= 0 and rows are known */
    int64_t shape[8];
    st_progress *progress; /* taken away before anything is printed */
    st_index *index;       /* whose texts are printed for indices; NULL: the numbers are */
} st_sink_options;

typedef struct st_sink {
    st_sink_options options;
    int32_t form;
    int32_t deferred; /* gathered in spills, and written out at the end */
    int64_t row;      /* the next row */
    int64_t position; /* elements of it so far */
    int64_t elements;
    int32_t header; /* printed */
    int widths[4];
    st_spill values, indices, counts;
    char *folder;
    st_npy_writer *values_writer, *indices_writer;
    char *block; /* an output block, turned into the array's order */
    uint64_t block_bytes;
} st_sink;

/* As in input.h: calls print errors and return an exit status or ST_CLI_OK. st_sink_close undoes what is not finished.
 */
int st_sink_open(st_sink *sink, const st_sink_options *options);

/* `rows` whole rows of `width` elements, packed, following the last. */
int st_sink_rows(st_sink *sink, int64_t rows, const void *values, const int64_t *indices);

/* Part of the present row; and its end. For width -1. */
int st_sink_piece(st_sink *sink, int64_t count, const void *values, const int64_t *indices);
int st_sink_end_row(st_sink *sink);

/* Everything is there: writes what waits, gives files their names. */
int st_sink_finish(st_sink *sink);
void st_sink_close(st_sink *sink);

/* Creates PREFIX.WHAT.npy. Results of text and quantiles are written through these functions too. */
int st_result_file_create(const char *command, const char *prefix, const char *what, st_dtype dtype, int32_t dims, const int64_t *shape,
                          st_npy_writer **writer);

/* Reports a folder that takes no files, before the first number is read. */
int st_result_file_check(const char *command, const char *prefix);

/* Commits the file if `status` is ST_CLI_OK, and otherwise discards it, if there is one. */
int st_result_file_finish(const char *command, st_npy_writer *writer, int status);

/* Reports errno, after a spill in `folder` (NULL for TMPDIR) could not be written or read back. */
int st_result_spill_failed(const char *command, const char *folder);

#endif
