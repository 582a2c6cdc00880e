/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* array_file.c - reads a .npy file, and moves the selected axis last. */
#include "io/array_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/input.h"
#include "support/interrupt.h"

st_option st_array_file_axis_option(st_array_file *file) {
    return (st_option){.name = "axis",
                       .kind = ST_OPTION_NUMBER,
                       .value = "N",
                       .about = "the axis of FILE to select along; default: -1, the last",
                       .target = &file->axis,
                       .low = -8,
                       .high = 7,
                       .given = &file->has_axis};
}

/* *inner is the stride of the axis, in elements. */
static int find_shape(const char *command, const st_array_info *info, st_array_file *file, int64_t *inner) {
    const int64_t given = file->has_axis ? file->axis : -1, axis = given < 0 ? given + info->dims : given;
    if (axis < 0 || axis >= info->dims)
        return st_cli_usage(command, "--axis: %lld is out of range for %s; give %d to %d", (long long)given, file->path, -info->dims,
                            info->dims - 1);
    if (info->elements == 0) return st_cli_fail(command, "%s: has no elements", file->path);
    *inner = 1;
    for (int64_t i = axis + 1; i < info->dims; i++) *inner *= info->shape[i];
    file->dtype = info->dtype;
    file->cols = info->shape[axis];
    file->rows = info->elements / file->cols;
    file->is_moved = *inner > 1 && file->cols > 1;
    snprintf(file->shape, sizeof file->shape, "%lldx%lld", (long long)file->rows, (long long)file->cols);
    return ST_CLI_OK;
}

/* Copies `count` elements that start at position `first` of the file to their rows. */
static void scatter(const st_array_file *file, int64_t inner, int64_t first, const char *block, int64_t count) {
    const int64_t size = st_dtype_size(file->dtype);
    char *elements = file->elements;
    if (!file->is_moved) {
        memcpy(elements + first * size, block, (size_t)(count * size));
        return;
    }
    for (int64_t at = first; at < first + count; at++, block += size) {
        const int64_t col = at / inner % file->cols, row = at / inner / file->cols * inner + at % inner;
        memcpy(elements + (row * file->cols + col) * size, block, (size_t)size);
    }
}

static int read_elements(const char *command, st_array_reader *reader, int64_t inner, st_array_file *file) {
    const uint64_t memory = st_process_memory(), limit = memory > 0 && memory < SIZE_MAX ? memory / 2 : SIZE_MAX / 2;
    const uint64_t elements = (uint64_t)(file->rows * file->cols), size = (uint64_t)st_dtype_size(file->dtype);
    file->elements = elements <= limit / size ? malloc((size_t)(elements * size)) : NULL;
    if (file->elements == NULL) return st_cli_fail(command, "%s: is too large to be timed in memory; save a part of it", file->path);
    for (int64_t first = 0, count = 1; count > 0; first += count) {
        const void *block = NULL;
        const st_status status = st_array_next(reader, &block, &count);
        if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
        if (status != ST_OK) return st_input_fail(command, status);
        if (count > 0) scatter(file, inner, first, block, count);
    }
    return ST_CLI_OK;
}

static int fail_to_open(const char *command, const char *path, st_status status) {
    if (status != ST_E_FORMAT || strstr(st_last_message(), ": is not a .npy file") == NULL) return st_input_fail(command, status);
    return st_cli_fail(command,
                       "%s: is not a .npy file; %s takes an array saved by NumPy. For a column of a CSV file, use "
                       "numpy.save('data.npy', pandas.read_csv(FILE)[COLUMN])",
                       path, command);
}

int st_array_file_read(const char *command, const char *dtype_option, const char *dtype, int with_elements, st_array_file *file) {
    if (file->path == NULL)
        return file->has_axis ? st_cli_usage(command, "--axis: needs a FILE; name one, or leave --axis out") : ST_CLI_OK;
    const st_dtype wanted = dtype != NULL ? st_dtype_from_name(dtype) : 0;
    const st_array_options options = {.struct_size = sizeof options, .format = ST_FORMAT_NPY, .dtype = wanted == ST_BF16 ? wanted : 0};
    st_array_info info = {.struct_size = sizeof info};
    st_array_reader *reader = NULL;
    int64_t inner = 1;
    st_status opened = st_array_open(NULL, file->path, &options, &reader);
    if (opened == ST_OK) opened = st_array_get_info(reader, &info);
    int status = opened == ST_OK ? find_shape(command, &info, file, &inner) : fail_to_open(command, file->path, opened);
    if (status == ST_CLI_OK && dtype != NULL && wanted != file->dtype)
        status = st_cli_usage(command, "%s: %s holds %s, not %s; leave %s out", dtype_option, file->path, st_dtype_name(file->dtype), dtype,
                              dtype_option);
    if (status == ST_CLI_OK && with_elements) status = read_elements(command, reader, inner, file);
    st_array_close(reader);
    return status;
}
