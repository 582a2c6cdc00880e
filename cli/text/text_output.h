/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * text_output.h - output of numbers selected from text: lines, a terminal table, whole records, JSON, or .npy files.
 *
 * Each result row lists its numbers in order. With groups, each row belongs to one group, whose name replaces the row number.
 */
#ifndef ST_CLI_TEXT_TEXT_OUTPUT_H
#define ST_CLI_TEXT_TEXT_OUTPUT_H

#include <stdint.h>

#include "io/spill.h"
#include "spiraltorch/json.h"
#include "text/entries.h"
#include "text/line_buffer.h"

typedef struct st_text_out_options {
    const char *prefix; /* -o; NULL for standard output */
    int32_t json;
    int32_t lines;            /* print whole records */
    int32_t names;            /* print a header line, as for a table */
    int32_t is_computed;      /* the values are statistics of groups, so a table rounds them */
    int32_t is_count;         /* the values are counts, which have no unit */
    int32_t has_group_counts; /* the last text of each entry is the count of its group, in decimal */
    int64_t k;                /* elements requested per row; -1 if each row has its own count (compact) */
} st_text_out_options;

/* A JSON list that is buffered while other lists are written, and copied out at the end. */
typedef struct st_text_list {
    st_json_writer json;
    st_spill spill;
} st_text_list;

typedef struct st_text_out {
    st_text_out_options options;
    st_input *input; /* stays open, for its header, its names and its quiet flag */
    int32_t form;
    int64_t row, position, count; /* the current row, its elements so far, and all elements so far */
    int32_t is_in_row;            /* JSON: the current row's lists are open */
    int32_t is_terminal;          /* standard output is a terminal */
    int32_t header;               /* the header has been printed */
    int widths[ST_MAX_TEXTS + 4];
    st_text_list counts, groups, indices, values, labels, group_counts; /* JSON */
    int32_t not_utf8;                                                   /* some text was not valid UTF-8 */
    st_spill numbers, records;                                          /* for .npy files: (value, rest) pairs, and indices */
    int64_t rounded;                                                    /* count of numbers that a double would round */
    int32_t is_signed, is_large, is_other;                              /* some value is negative; above INT64_MAX; not a 64-bit integer */
    char *folder;
    st_line_buffer line;
} st_text_out;

/*
 * Opens the output, after the input is open. Call st_text_out_close even on failure. All functions that can fail print the error, and
 * return an exit status or ST_CLI_OK.
 */
int st_text_out_open(st_text_out *out, st_input *input, const st_text_out_options *options);

/* Gets the fields that st_text_out_piece needs with each number. */
void st_text_out_wanted(const st_text_out *out, st_texts_wanted *wanted);

/* Widens the table's columns to fit this row. If all rows are known, call it for each before printing the first. */
void st_text_out_measure(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count);

/*
 * Writes part of the current row: entries order[0, count), or the first count entries if order is NULL. group is the group's key, or NULL
 * without groups.
 */
int st_text_out_piece(st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count);
int st_text_out_end_row(st_text_out *out, const char *group);

/*
 * If the output is tab-separated lines, st_text_out_rows can print all groups instead, as st_lines_print_rows does. Its callback passes
 * whole groups to st_text_out_format, which is thread-safe.
 */
int st_text_out_has_lines(const st_text_out *out);
int st_text_out_rows(st_text_out *out, st_context *context, int64_t count, int64_t width, st_row_formatter *format, void *argument);
void st_text_out_format(const st_text_out *out, const char *group, const st_entries *list, const int64_t *order, int64_t count,
                        st_line_buffer *buffer);

int st_text_out_finish(st_text_out *out);
void st_text_out_close(st_text_out *out);

/* Writes one text as a JSON string, or several as a list. Returns whether U+FFFD replaced any bytes, which calls for the note below. */
int st_text_json_strings(st_json_writer *json, const char **texts, int32_t count);
void st_text_json_note_altered(const st_input *input);

/* Writes a parsed number. An integer of 64 bits gets all its digits. */
void st_text_json_number(st_json_writer *json, double value, uint32_t rest);

#endif
