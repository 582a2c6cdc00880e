/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compact_text.c - streams text in blocks, and keeps the numbers between two bounds, compared by exact value. */
#include "rank/compact_text.h"

#include <math.h>
#include <stdio.h>

#include "rank/argument_notes.h"
#include "rank/rank_text.h"
#include "rank/unit_warnings.h"
#include "support/options.h"

typedef struct bound {
    double value;
    uint32_t rest;
} bound;

/*
 * Parses --lower or --upper in the same format as the input's cells, so a bound may be a decimal, a 64-bit integer, a number with a unit,
 * or a date. If the option was not given (text is NULL), the bound is `open`, which is -INFINITY or INFINITY.
 */
static int parse_bound(const st_rank_job *job, const char *option, const char *text, double open, bound *found) {
    found->value = open;
    found->rest = open > 0 ? UINT32_MAX : 0;
    if (!text) return ST_CLI_OK;

    double plain;
    if (st_parse_element(text, ST_F64, &plain) == ST_OK && isnan(plain))
        return st_cli_usage(job->command, "%s: NaN is not a bound, because nothing compares with it; give a number, inf or -inf", option);
    if (st_delimited_parse(job->input.text, text, &found->value, &found->rest) == ST_OK) return ST_CLI_OK;

    st_input_note(&job->input, option, st_last_message());
    return ST_CLI_USAGE;
}

/*
 * Makes an upper bound such as "2024-03-05" or "2024-03" include the whole day or month, by setting *found to its last nanosecond. That is
 * one nanosecond before the following midnight, which is parsed by appending ISO 8601's "T24:00". For a month, the possible last days are
 * tried in turn. Returns 0 if no suffix fits, as when `text` already has a time of day.
 */
static int parse_last_moment(const st_delimited *reader, const char *text, bound *found) {
    static const char *const ends[] = {"T24:00", "T2400", "-31T24:00", "-30T24:00", "-29T24:00", "-28T24:00"};
    char longer[64];
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        const int length = snprintf(longer, sizeof longer, "%s%s", text, ends[i]);
        if (length >= (int)sizeof longer || st_delimited_parse(reader, longer, &found->value, &found->rest) != ST_OK) continue;
        found->value -= 1;
        found->rest = 999999999;
        return 1;
    }
    return 0;
}

static int is_within(const bound *lower, const bound *upper, double value, uint32_t rest) {
    if (!(value >= lower->value && value <= upper->value)) return 0;
    return (value > lower->value || rest >= lower->rest) && (value < upper->value || rest <= upper->rest);
}

/* Outputs the numbers of a block that are within the bounds. They are flushed in batches, to limit the memory for their copied text. */
static int take_block(st_rank_job *job, const st_input_block *block, const bound *lower, const bound *upper, const st_texts_wanted *wanted,
                      st_entries *list) {
    enum { TOGETHER = 1024 };
    const double *values = block->elements;
    int status = ST_CLI_OK;
    for (int64_t i = 0; i < block->count && status == ST_CLI_OK; i++) {
        const uint32_t rest = block->rests ? block->rests[i] : 0;
        if (!is_within(lower, upper, values[i], rest)) continue;
        char *text = wanted->count > 0 ? st_texts_copy(&job->input, i, wanted, &status) : NULL;
        if (status != ST_CLI_OK) break;
        if (st_entries_reserve(list, TOGETHER) != 0 || st_entries_add(list, values[i], rest, block->records[i]) != 0 ||
            (text && st_entries_set_text(list, list->count - 1, text) != 0))
            return st_cli_fail(job->command, "out of memory");
        if (list->count == TOGETHER) {
            status = st_text_out_piece(&job->text_out, NULL, list, NULL, list->count);
            st_entries_cut(list, 0);
        }
    }
    if (status == ST_CLI_OK) status = st_text_out_piece(&job->text_out, NULL, list, NULL, list->count);
    st_entries_cut(list, 0);
    return status;
}

static void note_bounds(st_rank_job *job, void (*note)(st_rank_job *, const char *, const char *), const char *lower, const char *upper) {
    if (lower) note(job, "--lower", lower);
    if (upper) note(job, "--upper", upper);
}

int st_compact_text(st_rank_job *job, const st_setup *setup, const char *lower_text, const char *upper_text) {
    const st_text_out_options options = {
        .prefix = setup->prefix, .json = setup->json, .lines = setup->lines, .names = setup->names, .k = -1};
    bound lower, upper;
    st_entries list = {0};
    st_texts_wanted wanted;
    int status = st_setup_text(setup, &job->input);
    if (status == ST_CLI_OK) status = parse_bound(job, "--lower", lower_text, -INFINITY, &lower);
    if (status == ST_CLI_OK) status = parse_bound(job, "--upper", upper_text, INFINITY, &upper);
    if (status == ST_CLI_OK && upper_text && setup->text.options.cells == ST_CELLS_DATES)
        parse_last_moment(job->input.text, upper_text, &upper);
    if (status == ST_CLI_OK) status = st_text_out_open(&job->text_out, &job->input, &options);
    if (status != ST_CLI_OK) return status;

    /* The notes come first, because a pipe may never end. But of several files, a later one may be the first that has a unit. */
    const int has_unit_at_start = st_input_time_unit(&job->input) != NULL;
    note_bounds(job, st_note_detected_notation, lower_text, upper_text);
    note_bounds(job, st_note_detected_unit, lower_text, upper_text);

    st_text_out_wanted(&job->text_out, &wanted);
    for (;;) {
        st_input_block block;
        status = st_input_next(&job->input, &block);
        if (status == ST_CLI_OK && block.count > 0) status = take_block(job, &block, &lower, &upper, &wanted, &list);
        if (status != ST_CLI_OK || block.count == 0) break;
    }
    st_entries_free(&list);
    for (int32_t i = 0; i < job->input.totals.count && status == ST_CLI_OK; i++) {
        const st_possible_total *total = &job->input.totals.rows[i];
        if (is_within(&lower, &upper, total->value, total->rest)) status = st_possible_total_refuse(&job->input, total);
    }
    if (status == ST_CLI_OK) status = st_text_out_end_row(&job->text_out, NULL);
    if (status == ST_CLI_OK) status = st_text_out_finish(&job->text_out);
    if (status == ST_CLI_OK && !has_unit_at_start) note_bounds(job, st_note_detected_unit, lower_text, upper_text);
    if (status == ST_CLI_OK) st_text_note_missing(job);
    if (status == ST_CLI_OK) st_text_note_units(job, job->text_out.options.prefix != NULL);
    return status;
}
