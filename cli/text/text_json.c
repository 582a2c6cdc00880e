/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* text_json.c - writes one JSON object. Its lists are buffered separately, and joined at the end. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/sink_forms.h"
#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "text/output_formats.h"

static int32_t add_to_spill(void *user, const char *text, uint64_t bytes) { return st_spill_add(user, text, (size_t)bytes); }

static void start_list(st_text_list *list) {
    st_json_start(&list->json, add_to_spill, &list->spill);
    st_json_begin_array(&list->json);
}

void st_text_json_start(st_text_out *out) {
    st_text_list *lists[] = {&out->counts, &out->groups, &out->indices, &out->values, &out->labels, &out->group_counts};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) start_list(lists[i]);
}

/*
 * Opens the current row's inner array in each of the four nested lists, unless it is already open. This happens at the row's first number,
 * or at the end of an empty row.
 */
static void begin_row(st_text_out *out) {
    if (out->is_in_row) return;
    out->is_in_row = 1;
    st_json_begin_array(&out->indices.json);
    st_json_begin_array(&out->values.json);
    st_json_begin_array(&out->labels.json);
    st_json_begin_array(&out->group_counts.json);
}

/* JSON is UTF-8, and a string of C ends at a NUL: returns whether any bytes had to be replaced. */
static int write_text(st_json_writer *json, const char *text, int64_t length) {
    char few[256], *copy = length < (int64_t)sizeof few ? few : malloc((size_t)length + 1);
    if (!copy) {
        json->failed = ST_E_MEMORY;
        return 0;
    }
    memcpy(copy, text, (size_t)length);
    copy[length] = 0;
    for (char *nul = copy; (nul = memchr(nul, 0, (size_t)(copy + length - nul))) != NULL;) *nul = (char)0xff;
    st_json_string(json, copy);
    if (copy != few) free(copy);
    return !st_utf8_is(text, length) || memchr(text, 0, (size_t)length) != NULL;
}

int st_text_json_strings(st_json_writer *json, const char **texts, int32_t count) {
    int is_altered = 0;
    if (count > 1) st_json_begin_array(json);
    for (int32_t i = 0; i < count; i++) {
        int64_t length;
        const char *text = st_texts_next(texts, &length);
        is_altered |= write_text(json, text, length);
    }
    if (count > 1) st_json_end_array(json);
    return is_altered;
}

void st_text_json_number(st_json_writer *json, double value, uint32_t rest) {
    const int is_long = (value >= 0x1p53 && value < 0x1p64) || (value <= -0x1p53 && value >= -0x1p63); /* as st_format_exact */
    if (rest == 0 && !is_long) {
        st_json_element(json, ST_F64, &value);
    } else if (value < 0) {
        st_json_integer(json, (int64_t)value + (int64_t)rest);
    } else {
        const uint64_t whole = (uint64_t)value + rest;
        st_json_element(json, ST_U64, &whole);
    }
}

static void write_count(st_json_writer *json, const char **texts) {
    int64_t length, count = 0;
    const char *digits = st_texts_next(texts, &length);
    for (int64_t i = 0; i < length; i++) count = 10 * count + (digits[i] - '0');
    st_json_integer(json, count);
}

int st_text_json_piece(st_text_out *out, const st_entries *list, const int64_t *order, int64_t count) {
    const int32_t labels = out->options.lines ? 1 : out->input->about.show_count;
    begin_row(out);
    for (int64_t i = 0; i < count; i++) {
        const int64_t at = order ? order[i] : i;
        const char *texts = list->texts ? list->texts[at] : NULL;
        st_json_integer(&out->indices.json, list->records[at]);
        if (labels > 0) out->not_utf8 |= st_text_json_strings(&out->labels.json, &texts, labels);
        if (out->input->about.cells != ST_CELLS_NUMBERS) {
            out->not_utf8 |= st_text_json_strings(&out->values.json, &texts, 1);
        } else {
            st_text_json_number(&out->values.json, list->values[at], list->rests ? list->rests[at] : 0);
        }
        if (out->options.has_group_counts) write_count(&out->group_counts.json, &texts);
        if (out->indices.json.failed || out->values.json.failed || out->labels.json.failed) return st_text_spill_failed(out);
    }
    return ST_CLI_OK;
}

void st_text_json_row(st_text_out *out, const char *group) {
    begin_row(out);
    out->is_in_row = 0;
    st_json_end_array(&out->indices.json);
    st_json_end_array(&out->values.json);
    st_json_end_array(&out->labels.json);
    st_json_end_array(&out->group_counts.json);
    st_json_integer(&out->counts.json, out->position);
    if (group) out->not_utf8 |= st_text_json_strings(&out->groups.json, &group, out->input->about.by_count);
}

/* ---- joining ------------------------------------------------------------------------------------------------------ */

static int print_list(st_text_out *out, const char *key, st_text_list *list) {
    char block[4096];
    st_json_end_array(&list->json);
    const st_status status = st_json_finish(&list->json);
    if (status == ST_E_IO) return st_text_spill_failed(out);
    if (status != ST_OK) return st_input_fail(out->input->options.command, status);
    printf(",\"%s\":", key);
    for (int64_t left = list->spill.bytes; left > 0;) {
        const int64_t part = left < (int64_t)sizeof block ? left : (int64_t)sizeof block;
        if (st_spill_read(&list->spill, block, (size_t)part) != 0) return st_text_spill_failed(out);
        if (fwrite(block, 1, (size_t)part, stdout) != (size_t)part) return st_sink_stdout_failed();
        if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
        left -= part;
    }
    return ST_CLI_OK;
}

static int print_header(st_text_out *out) {
    const st_delimited_info *about = &out->input->about;
    st_json_writer json;
    fputs(",\"header\":", stdout);
    st_json_start(&json, st_sink_json_print, NULL);
    out->not_utf8 |= write_text(&json, about->header, about->header_length);
    return json.failed ? st_sink_stdout_failed() : ST_CLI_OK;
}

static int print_object(st_text_out *out) {
    const st_text_out_options *options = &out->options;
    int status = ST_CLI_OK;
    printf("{\"rows\":%lld", (long long)out->row);
    if (options->k >= 0) {
        printf(",\"k\":%lld", (long long)options->k);
    } else {
        status = print_list(out, "counts", &out->counts);
    }
    if (status == ST_CLI_OK && out->input->about.by_count > 0) status = print_list(out, "groups", &out->groups);
    if (status == ST_CLI_OK) status = print_list(out, "indices", &out->indices);
    if (status == ST_CLI_OK) status = print_list(out, "values", &out->values);
    if (status == ST_CLI_OK && options->lines && out->input->about.has_header) status = print_header(out);
    if (status == ST_CLI_OK && (options->lines || out->input->about.show_count > 0))
        status = print_list(out, options->lines ? "lines" : "labels", &out->labels);
    if (status == ST_CLI_OK && options->has_group_counts) status = print_list(out, "group_counts", &out->group_counts);
    if (status != ST_CLI_OK) return status;
    fputs("}\n", stdout);
    return ferror(stdout) ? st_sink_stdout_failed() : ST_CLI_OK;
}

void st_text_json_note_altered(const st_input *input) {
    if (!input->options.quiet)
        st_cli_fail(input->options.command, "%s has text that is not UTF-8; JSON has U+FFFD in its place", input->name);
}

int st_text_json_finish(st_text_out *out) {
    st_interrupt_wait_begin();
    const int status = print_object(out);
    st_interrupt_wait_end();
    if (status == ST_CLI_OK && out->not_utf8) st_text_json_note_altered(out->input);
    return status;
}
