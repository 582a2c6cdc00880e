/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* array_file.h - a .npy file as a matrix of contiguous rows, for the commands that plan or time a selection on it. */
#ifndef ST_CLI_IO_ARRAY_FILE_H
#define ST_CLI_IO_ARRAY_FILE_H

#include <stdint.h>

#include "spiraltorch/dtype.h"
#include "support/options.h"

typedef struct st_array_file {
    const char *path; /* NULL: the command was given no file */
    int64_t axis;     /* set by --axis */
    int32_t has_axis;

    st_dtype dtype;
    int64_t rows, cols; /* cols is the length of the axis */
    int32_t is_moved;   /* the file's elements along the axis are not contiguous */
    char shape[48];     /* "ROWSxCOLS" */
    void *elements;     /* for free() */
} st_array_file;

/* The definition of --axis, which parses into a zeroed `file`. */
st_option st_array_file_axis_option(st_array_file *file);

/*
 * Reads the shape and dtype of file->path, and its elements if with_elements is 1. Without a path, only rejects --axis. dtype is the value
 * of the command's option dtype_option, or NULL. It is needed only for bf16, which .npy cannot name. Prints errors, and returns an exit
 * status or ST_CLI_OK.
 */
int st_array_file_read(const char *command, const char *dtype_option, const char *dtype, int with_elements, st_array_file *file);

#endif
