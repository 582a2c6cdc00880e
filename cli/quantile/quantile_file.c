/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_file.c - buffers all rows of quantiles, then writes an array with the quantiles along the reduced axis. */
#include "quantile/quantile_file.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/sink.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "text/element_numbers.h"

static int fail_spill(const st_quantile_out *out) { return st_result_spill_failed(out->input->options.command, out->folder); }

int st_quantile_file_row(st_quantile_out *out, const void *values, const uint32_t *rests) {
    const size_t count = (size_t)out->options.count;
    int failed = st_spill_add(&out->values, values, count * (size_t)st_dtype_size(out->options.dtype)) != 0;
    if (!failed && rests) failed = st_spill_add(&out->rests, rests, count * sizeof *rests) != 0;
    return failed ? fail_spill(out) : ST_CLI_OK;
}

static int fail_memory(const st_quantile_out *out) {
    st_cli_fail(out->input->options.command, "out of memory");
    return ST_CLI_FAILED;
}

/* ---- arrays --------------------------------------------------------------------------------------------------------------- */

/*
 * Writes the results of `rows` consecutive rows, starting at `row`, transposed. The file has the shape (outer, count, inner), and quantile
 * i of row r goes to [r / inner, i, r % inner]. The rows must share the same r / inner. `turned` is scratch space for `rows` elements.
 */
static int write_turned(const st_quantile_out *out, st_npy_writer *writer, int64_t row, int64_t rows, const char *values, char *turned) {
    const int64_t size = st_dtype_size(out->options.dtype), count = out->options.count, inner = out->options.inner;
    for (int64_t i = 0; i < count; i++) {
        for (int64_t j = 0; j < rows; j++) memcpy(turned + j * size, values + (j * count + i) * size, (size_t)size);
        const st_status status = st_npy_write_at(writer, (row / inner * count + i) * inner + row % inner, turned, rows);
        if (status != ST_OK) return st_input_fail(out->input->options.command, status);
    }
    return ST_CLI_OK;
}

static int write_array(st_quantile_out *out) {
    enum { ROWS = 1024 };
    const int64_t size = st_dtype_size(out->options.dtype), count = out->options.count, inner = out->options.inner;
    int64_t shape[8];
    memcpy(shape, out->options.shape, sizeof shape);
    if (shape[0] < 0) shape[0] = out->row / inner;
    st_npy_writer *writer = NULL;
    char *values = malloc((size_t)(ROWS * count * size)), *turned = malloc((size_t)(ROWS * size));
    int status = values && turned ? ST_CLI_OK : fail_memory(out);
    if (status == ST_CLI_OK)
        status = st_result_file_create(out->input->options.command, out->options.prefix, "values", out->options.dtype, out->options.dims,
                                       shape, &writer);
    for (int64_t row = 0; row < out->row && status == ST_CLI_OK;) {
        const int64_t beside = inner - row % inner, most = inner > 1 && beside < ROWS ? beside : ROWS;
        const int64_t rows = out->row - row < most ? out->row - row : most;
        if (st_spill_read(&out->values, values, (size_t)(rows * count * size)) != 0) {
            status = fail_spill(out);
        } else if (inner > 1) {
            status = write_turned(out, writer, row, rows, values, turned);
        } else {
            const st_status written = st_npy_append(writer, values, rows * count);
            if (written != ST_OK) status = st_input_fail(out->input->options.command, written);
        }
        if (status == ST_CLI_OK && st_cli_interrupted()) status = ST_CLI_INTERRUPTED;
        row += rows;
    }
    free(values);
    free(turned);
    return st_result_file_finish(out->input->options.command, writer, status);
}

/* ---- text ----------------------------------------------------------------------------------------------------------------- */

/* Returns the dtype of the output file: ST_F64, unless that would round a value and ST_I64 or ST_U64 can hold all values exactly. */
static st_dtype choose_dtype(const double *values, const uint32_t *rests, int32_t count) {
    int is_rounded = 0, is_signed = 0, is_large = 0;
    for (int32_t i = 0; i < count; i++) {
        if (!(values[i] >= -0x1p63 && values[i] < 0x1p64 && values[i] == floor(values[i]))) return ST_F64;
        is_rounded |= rests[i] != 0;
        is_signed |= values[i] < 0;
        is_large |= values[i] >= 0x1p63;
    }
    return !is_rounded || (is_signed && is_large) ? ST_F64 : is_large ? ST_U64 : ST_I64;
}

static int write_text(st_quantile_out *out) {
    const int32_t count = out->options.count;
    const int is_date = out->input->options.text.cells == ST_CELLS_DATES;
    const int64_t length = count;
    double *values = calloc((size_t)count, sizeof *values);
    uint32_t *rests = calloc((size_t)count, sizeof *rests);
    st_npy_writer *writer = NULL;
    int status = values && rests ? ST_CLI_OK : fail_memory(out);
    if (status == ST_CLI_OK && (st_spill_read(&out->values, values, (size_t)count * sizeof *values) != 0 ||
                                st_spill_read(&out->rests, rests, (size_t)count * sizeof *rests) != 0))
        status = fail_spill(out);
    if (status == ST_CLI_OK) {
        const st_dtype dtype = is_date ? ST_F64 : choose_dtype(values, rests, count);
        for (int32_t i = 0; i < count; i++) {
            if (dtype == ST_F64)
                values[i] += is_date ? rests[i] * 1e-9 : rests[i];
            else
                st_number_to_element(values[i], rests[i], dtype, &values[i]);
        }
        if (dtype != ST_F64 && !out->input->options.quiet)
            fprintf(stderr, "spiraltorch %s: %s.values.npy is %s, because float64 would round some of the values\n",
                    out->input->options.command, out->options.prefix, dtype == ST_U64 ? "uint64" : "int64");
        status = st_result_file_create(out->input->options.command, out->options.prefix, "values", dtype, 1, &length, &writer);
    }
    if (status == ST_CLI_OK) status = st_exit_status(out->input->options.command, st_npy_append(writer, values, count));
    free(values);
    free(rests);
    return st_result_file_finish(out->input->options.command, writer, status);
}

int st_quantile_file_finish(st_quantile_out *out) { return out->input->is_text ? write_text(out) : write_array(out); }
