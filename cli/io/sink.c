/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sink.c - takes results as they come, and hands them to the form that was asked for. */
#include "io/sink.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/sink_forms.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"

/* ---- opening --------------------------------------------------------------------------------------------------------
 */

int st_result_file_create(const char *command, const char *prefix, const char *what, st_dtype dtype, int32_t dims, const int64_t *shape,
                          st_npy_writer **writer) {
    size_t length = strlen(prefix) + strlen(what) + sizeof "..npy";
    char *path = malloc(length);
    if (!path) {
        return st_cli_fail(command, "out of memory");
    }
    snprintf(path, length, "%s.%s.npy", prefix, what);
    st_status status = st_npy_create(NULL, path, dtype, dims, shape, writer);
    free(path);
    if (status != ST_OK) {
        *writer = NULL;
        return st_input_fail(command, status);
    }
    return ST_CLI_OK;
}

int st_result_file_check(const char *command, const char *prefix) {
    st_npy_writer *writer = NULL;
    const int status = st_result_file_create(command, prefix, "values", ST_F64, 1, &(int64_t){0}, &writer);
    st_npy_discard(writer);
    return status;
}

int st_result_file_finish(const char *command, st_npy_writer *writer, int status) {
    if (status != ST_CLI_OK) {
        st_npy_discard(writer);
        return status;
    }
    return st_exit_status(command, st_npy_commit(writer));
}

static int create_writer(st_sink *sink, const char *what, st_dtype dtype, int32_t dims, const int64_t *shape, st_npy_writer **writer) {
    return st_result_file_create(sink->options.command, sink->options.prefix, what, dtype, dims, shape, writer);
}

static void discard(void *argument) {
    st_sink *sink = argument;
    st_npy_discard(sink->values_writer);
    st_npy_discard(sink->indices_writer);
    sink->values_writer = NULL;
    sink->indices_writer = NULL;
}

/* A small file may state any number of rows without elements, and each is counted or has its brackets. */
enum { MOST_EMPTY_ROWS = 1 << 24 };

int st_sink_open(st_sink *sink, const st_sink_options *options) {
    memset(sink, 0, sizeof *sink);
    sink->options = *options;
    sink->form = options->prefix         ? ST_SINK_FILES
                 : options->json         ? ST_SINK_JSON
                 : isatty(STDOUT_FILENO) ? ST_SINK_TABLE
                                         : ST_SINK_LINES;
    sink->deferred =
        sink->form == ST_SINK_JSON || (sink->form == ST_SINK_FILES && (options->width < 0 || options->rows < 0));
    if (options->prefix) {
        sink->folder = st_cli_folder_of(options->prefix);
        if (!sink->folder) {
            return st_cli_fail(options->command, "out of memory");
        }
    }
    st_spill *spills[] = {&sink->values, &sink->indices, &sink->counts};
    for (size_t i = 0; i < sizeof spills / sizeof spills[0]; i++) {
        st_spill_start(spills[i], sink->folder);
    }
    if (sink->deferred && options->cols == 0 && options->rows > MOST_EMPTY_ROWS) {
        return st_cli_fail(options->command, "%lld rows without elements are too many for --json and -o; give up to %d",
                           (long long)options->rows, (int)MOST_EMPTY_ROWS);
    }
    st_interrupt_clean(discard, sink);
    if (sink->form == ST_SINK_FILES && !sink->deferred) {
        int status =
            create_writer(sink, "values", options->dtype, options->dims, options->shape, &sink->values_writer);
        return status == ST_CLI_OK
                   ? create_writer(sink, "indices", ST_I64, options->dims, options->shape, &sink->indices_writer)
                   : status;
    }
    return ST_CLI_OK;
}

void st_sink_close(st_sink *sink) {
    st_interrupt_clean(NULL, NULL);
    discard(sink);
    st_spill_end(&sink->values);
    st_spill_end(&sink->indices);
    st_spill_end(&sink->counts);
    free(sink->block);
    free(sink->folder);
    sink->block = NULL;
    sink->folder = NULL;
}

/* ---- gathering --------------------------------------------------------------------------------------------------- */

int st_result_spill_failed(const char *command, const char *folder) {
    return st_cli_fail(command, "%s: cannot keep results until they are complete: %s",
                       folder ? folder : "the folder for temporary files (TMPDIR)", strerror(errno));
}

static int spill_piece(st_sink *sink, int64_t count, const void *values, const int64_t *indices) {
    size_t size = (size_t)st_dtype_size(sink->options.dtype);
    int failed = st_spill_add(&sink->values, values, (size_t)count * size) != 0 ||
                 st_spill_add(&sink->indices, indices, (size_t)count * sizeof *indices) != 0;
    return failed ? st_result_spill_failed(sink->options.command, sink->folder) : ST_CLI_OK;
}

/* ---- .npy files of known shape ----------------------------------------------------------------------------------- */

/* Rows beside each other in the output array: element j of row i of the block goes to [outer, j, i]. */
static int write_turned(st_sink *sink, st_npy_writer *writer, const void *elements, size_t size, int64_t rows) {
    int64_t width = sink->options.width, inner = sink->options.inner;
    int64_t outer = sink->row / inner, from = sink->row % inner;
    uint64_t bytes = (uint64_t)rows * (uint64_t)width * size;
    if (bytes > sink->block_bytes) {
        char *block = realloc(sink->block, (size_t)bytes);
        if (!block) {
            return st_cli_fail(sink->options.command, "out of memory");
        }
        sink->block = block;
        sink->block_bytes = bytes;
    }
    const char *at = elements;
    for (int64_t i = 0; i < rows; i++) {
        for (int64_t j = 0; j < width; j++, at += size) {
            memcpy(sink->block + (size_t)(j * rows + i) * size, at, size);
        }
    }
    int64_t pieces = rows == inner ? 1 : width;
    int64_t count = rows == inner ? rows * width : rows;
    for (int64_t j = 0; j < pieces; j++) {
        st_status status =
            st_npy_write_at(writer, (outer * width + j) * inner + from, sink->block + (size_t)(j * rows) * size, count);
        if (status != ST_OK) {
            return st_input_fail(sink->options.command, status);
        }
    }
    return ST_CLI_OK;
}

static int write_rows(st_sink *sink, int64_t rows, const void *values, const int64_t *indices) {
    int64_t count = rows * sink->options.width;
    if (count == 0) {
        return ST_CLI_OK;
    }
    if (sink->options.inner > 1) {
        int status = write_turned(sink, sink->values_writer, values, (size_t)st_dtype_size(sink->options.dtype), rows);
        return status == ST_CLI_OK ? write_turned(sink, sink->indices_writer, indices, sizeof *indices, rows) : status;
    }
    st_status status = st_npy_append(sink->values_writer, values, count);
    if (status == ST_OK) {
        status = st_npy_append(sink->indices_writer, indices, count);
    }
    return st_exit_status(sink->options.command, status);
}

/* ---- taking ------------------------------------------------------------------------------------------------------ */

int st_sink_piece(st_sink *sink, int64_t count, const void *values, const int64_t *indices) {
    if (count == 0) {
        return ST_CLI_OK;
    }
    int status = sink->deferred ? spill_piece(sink, count, values, indices)
                                : st_sink_print(sink, count, values, indices);
    sink->position += count;
    sink->elements += count;
    return status;
}

int st_sink_end_row(st_sink *sink) {
    int64_t count = sink->position;
    sink->position = 0;
    sink->row++;
    if (sink->options.width < 0 && sink->deferred && st_spill_add(&sink->counts, &count, sizeof count) != 0) {
        return st_result_spill_failed(sink->options.command, sink->folder);
    }
    return st_cli_interrupted() ? ST_CLI_INTERRUPTED : ST_CLI_OK;
}

int st_sink_rows(st_sink *sink, int64_t rows, const void *values, const int64_t *indices) {
    int64_t width = sink->options.width;
    if (sink->form == ST_SINK_FILES && !sink->deferred) {
        int status = write_rows(sink, rows, values, indices);
        sink->row += rows;
        return status;
    }
    if (width == 0) {
        sink->row += rows;
        return ST_CLI_OK;
    }
    const char *at = values;
    for (int64_t row = 0; row < rows; row++) {
        int status = st_sink_piece(sink, width, at, indices);
        if (status == ST_CLI_OK) {
            status = st_sink_end_row(sink);
        }
        if (status != ST_CLI_OK) {
            return status;
        }
        at += width * st_dtype_size(sink->options.dtype);
        indices += width;
    }
    return ST_CLI_OK;
}

/* ---- finishing --------------------------------------------------------------------------------------------------- */

static int commit(st_sink *sink, st_npy_writer **writer) {
    st_npy_writer *taken = *writer;
    *writer = NULL;
    return st_result_file_finish(sink->options.command, taken, ST_CLI_OK);
}

static int copy_spill(st_sink *sink, st_spill *spill, st_dtype dtype, st_npy_writer *writer) {
    char block[4096];
    int64_t size = st_dtype_size(dtype);
    for (int64_t left = spill->bytes / size; left > 0;) {
        int64_t count = left < (int64_t)sizeof block / size ? left : (int64_t)sizeof block / size;
        if (st_spill_read(spill, block, (size_t)(count * size)) != 0) {
            return st_result_spill_failed(sink->options.command, sink->folder);
        }
        st_status status = st_npy_append(writer, block, count);
        if (status != ST_OK) {
            return st_input_fail(sink->options.command, status);
        }
        if (st_cli_interrupted()) {
            return ST_CLI_INTERRUPTED;
        }
        left -= count;
    }
    return ST_CLI_OK;
}

/* One file of a shape that is known only now. */
static int write_late(st_sink *sink, const char *what, st_spill *spill, st_dtype dtype, int32_t dims,
                      const int64_t *shape) {
    st_npy_writer **writer = &sink->values_writer; /* one at a time */
    int status = create_writer(sink, what, dtype, dims, shape, writer);
    if (status == ST_CLI_OK) {
        status = copy_spill(sink, spill, dtype, *writer);
    }
    return status == ST_CLI_OK ? commit(sink, writer) : status;
}

static int finish_files(st_sink *sink) {
    if (!sink->deferred) {
        int status = commit(sink, &sink->values_writer);
        return status == ST_CLI_OK ? commit(sink, &sink->indices_writer) : status;
    }
    int packed = sink->options.width < 0;
    int64_t shape[2] = {packed ? sink->elements : sink->row, sink->options.width};
    int32_t dims = packed ? 1 : 2;
    int status = write_late(sink, "values", &sink->values, sink->options.dtype, dims, shape);
    if (status == ST_CLI_OK) {
        status = write_late(sink, "indices", &sink->indices, ST_I64, dims, shape);
    }
    if (status == ST_CLI_OK && packed) {
        status = write_late(sink, "counts", &sink->counts, ST_I64, 1, &sink->row);
    }
    return status;
}

int st_sink_finish(st_sink *sink) {
    if (sink->options.progress) {
        st_progress_hide(sink->options.progress);
    }
    if (st_cli_interrupted()) {
        return ST_CLI_INTERRUPTED;
    }
    int status = sink->form == ST_SINK_FILES  ? finish_files(sink)
                 : sink->form == ST_SINK_JSON ? st_sink_json(sink)
                                              : st_sink_print_names(sink);
    return status;
}
