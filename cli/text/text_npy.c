/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_npy.c - writes results of text input as .npy files. Their length and a lossless dtype are known only at the end. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "io/sink.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "text/element_numbers.h"
#include "text/output_formats.h"

int st_text_files_piece(st_text_out *out, const st_entries *list, const int64_t *order, int64_t count) {
    const int is_date = out->input->options.text.cells == ST_CELLS_DATES;
    for (int64_t i = 0; i < count; i++) {
        const int64_t at = order ? order[i] : i;
        double value = list->values[at];
        uint32_t rest = list->rests ? list->rests[at] : 0;
        if (is_date) {
            value += rest * 1e-9;
            rest = 0;
        }
        out->rounded += rest != 0;
        out->is_signed |= value < 0;
        out->is_large |= value >= 0x1p63;
        out->is_other |= !(value >= -0x1p63 && value < 0x1p64 && value == floor(value));
        if (st_spill_add(&out->numbers, &value, sizeof value) != 0 || st_spill_add(&out->numbers, &rest, sizeof rest) != 0 ||
            st_spill_add(&out->records, &list->records[at], sizeof *list->records) != 0)
            return st_text_spill_failed(out);
    }
    return ST_CLI_OK;
}

/* Reads the next buffered number, and stores it in `element` as `dtype`, which is ST_F64, ST_I64 or ST_U64. */
static int next_value(st_text_out *out, st_dtype dtype, char *element) {
    double value;
    uint32_t rest;
    if (st_spill_read(&out->numbers, &value, sizeof value) != 0 || st_spill_read(&out->numbers, &rest, sizeof rest) != 0)
        return st_text_spill_failed(out);
    if (dtype == ST_F64) {
        value += rest;
        memcpy(element, &value, sizeof value);
    } else {
        st_number_to_element(value, rest, dtype, element);
    }
    return ST_CLI_OK;
}

static int next_record(st_text_out *out, st_dtype dtype, char *element) {
    (void)dtype;
    return st_spill_read(&out->records, element, sizeof(int64_t)) == 0 ? ST_CLI_OK : st_text_spill_failed(out);
}

static int write_file(st_text_out *out, const char *what, st_dtype dtype, int64_t count,
                      int (*next)(st_text_out *out, st_dtype dtype, char *element)) {
    enum { BLOCK = 512 };
    char block[BLOCK * 8];
    st_npy_writer *writer = NULL;
    int status = st_result_file_create(out->input->options.command, out->options.prefix, what, dtype, 1, &count, &writer);
    for (int64_t left = count; status == ST_CLI_OK && left > 0;) {
        const int64_t part = left < BLOCK ? left : BLOCK;
        for (int64_t i = 0; i < part && status == ST_CLI_OK; i++) status = next(out, dtype, block + 8 * i);
        const st_status written = status == ST_CLI_OK ? st_npy_append(writer, block, part) : ST_OK;
        if (written != ST_OK) status = st_input_fail(out->input->options.command, written);
        if (status == ST_CLI_OK && st_cli_interrupted()) status = ST_CLI_INTERRUPTED;
        left -= part;
    }
    return st_result_file_finish(out->input->options.command, writer, status);
}

/*
 * Returns the dtype of the values file: ST_F64, unless that would round a value and ST_I64 or ST_U64 can hold all values exactly. Prints a
 * note if ST_F64 is not exact.
 */
static st_dtype choose_dtype(const st_text_out *out) {
    if (out->rounded == 0) return ST_F64;
    const int is_f64 = out->is_other || (out->is_signed && out->is_large);
    const st_dtype dtype = is_f64 ? ST_F64 : out->is_large ? ST_U64 : ST_I64;
    if (!out->input->options.quiet) {
        fprintf(stderr, "spiraltorch %s: ", out->input->options.command);
        if (is_f64) {
            fprintf(stderr, "float64 rounds %lld of the values, and no integer type holds all of them\n", (long long)out->rounded);
        } else {
            fprintf(stderr, "%s.values.npy is %s, because float64 would round %lld of the values\n", out->options.prefix,
                    dtype == ST_U64 ? "uint64" : "int64", (long long)out->rounded);
        }
    }
    return dtype;
}

static int next_count(st_text_out *out, st_dtype dtype, char *element) {
    (void)dtype;
    memcpy(element, &out->count, sizeof out->count);
    return ST_CLI_OK;
}

int st_text_files_finish(st_text_out *out) {
    int status = write_file(out, "values", choose_dtype(out), out->count, next_value);
    if (status == ST_CLI_OK) status = write_file(out, "indices", ST_I64, out->count, next_record);
    if (status == ST_CLI_OK && out->options.k < 0) status = write_file(out, "counts", ST_I64, 1, next_count);
    return status;
}
