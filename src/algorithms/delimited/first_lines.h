/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* first_lines.h - inspects the first records of a file, for dialect detection. */
#ifndef ST_DELIMITED_FIRST_LINES_H
#define ST_DELIMITED_FIRST_LINES_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/dialect.h"
#include "delimited/scalar_records.h"

enum { ST_FIRST_RECORDS = 100, ST_FIRST_COLUMNS = 256, ST_MAX_TITLE_LINES = 10 };
_Static_assert(ST_FIRST_RECORDS <= UINT8_MAX, "the first records are counted in bytes");

/*
 * For a static function with a dialect or lines of its own, which take 3 KB each. Inlined, they would stay on the stack during its
 * caller's other calls, and detection would outgrow the 64 KB that host.h asks for.
 */
#define OWN_FRAME __attribute__((noinline)) static

/* The first records, split under one dialect. */
typedef struct st_first_lines {
    const char *text;
    int count;
    int stopped; /* ST_PLAIN_*; ST_PLAIN_RECORD if more records follow */
    st_plain_record records[ST_FIRST_RECORDS];
    st_plain_record mistake; /* where it stopped */
    size_t after_first;      /* offset and line number after record 0 */
    int64_t line_after_first;
    st_plain_record index_names; /* see detect_index.c; its length is 0 if there are none */
} st_first_lines;

extern const st_dialect st_words; /* splits at all whitespace */

/* Also sets dialect->has_escapes, and dialect->fields to the field count of record 0, or to 0 for whitespace-delimited text. */
void st_first_lines_read(st_dialect *dialect, const st_plain_text *from, st_first_lines *lines);

/* The same, after setting the delimiter and the quotes of `dialect`. */
void st_first_lines_split(st_dialect *dialect, char delimiter, int quotes, const st_plain_text *from, st_first_lines *lines);

/* Whether they stop at a record that may have escaped quotes, which only more text can tell. */
static inline int st_first_lines_need_more(const st_first_lines *lines) {
    return lines->stopped == ST_PLAIN_CUT && lines->mistake.has_escapes;
}

static inline st_plain_field st_line_at(const st_first_lines *lines, int at) {
    return (st_plain_field){.text = lines->text + lines->records[at].start, .length = lines->records[at].length};
}

static inline int64_t st_words_at(const st_first_lines *lines, int at) {
    return st_count_words(st_line_at(lines, at).text, lines->records[at].length);
}

/* The field at a position of record `at`. Beyond the record, it is empty and lies at its end. */
st_plain_field st_field_at(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position);

/* Whether record `at` has a number or a date as a field. */
int st_line_has_value(const st_dialect *dialect, const st_first_lines *lines, int at);

/* The fields of record `at`. */
st_plain_fields st_first_lines_fields(const st_dialect *dialect, const st_first_lines *lines, int at);

/* Gets the next name from the fields of record 0. That of an index may come from another line. */
int st_first_lines_next_name(const st_first_lines *lines, st_plain_fields *fields, st_plain_field *name);

/* Removes `rows` records after record 0, which then count as part of the header. */
void st_first_lines_extend_header(const st_dialect *dialect, const st_plain_text *text, int rows, st_first_lines *lines);

/* The number of fields of record `at`, with and without the empty ones at its end. */
int64_t st_first_lines_width(const st_dialect *dialect, const st_first_lines *lines, int at);
int64_t st_first_lines_filled(const st_dialect *dialect, const st_first_lines *lines, int at);

/* Returns the most frequent field count of the records from `first` on, and how many have it. Of equally frequent ones, line 1's wins. */
int64_t st_first_lines_usual_count(const st_dialect *dialect, const st_first_lines *lines, int first, int *frequency);

/* The position from the front that a column has in record `at`; negative if a record is too short for one that counts from the end. */
int64_t st_first_lines_position(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position);

/* Gets the cell of the ranked column. Returns 0 if the record is too short. */
int st_first_lines_ranked(const st_dialect *dialect, const st_first_lines *lines, int at, st_plain_field *cell);

/* Whether line 1 has more than one space between fields, which suggests that it is aligned with the columns. */
int st_first_lines_are_aligned(const st_first_lines *lines);

/*
 * Cell classes. SIZE: a number with a unit, a percent sign, a currency or an imaginary part. DATE: digits with the punctuation of dates,
 * times and other codes. MEASURED: a number before a word, such as 41 ms or 12 EUR, or a name such as 2021 GDP. SIGNS: no letters or
 * digits.
 */
enum {
    ST_LOOKS_MISSING = 0,
    ST_LOOKS_NUMBER,
    ST_LOOKS_SIZE,
    ST_LOOKS_DATE,
    ST_LOOKS_NAME,
    ST_LOOKS_MEASURED,
    ST_LOOKS_SIGNS,
    ST_LOOKS_KINDS
};

int st_cell_classify(const st_cell_rules *rules, const st_plain_field *cell);

/* Returns the ST_CELL_* of a cell whose value is not needed. */
int st_cell_kind(const st_cell_rules *rules, st_plain_field cell);

/* Whether a cell is read as a number, or an error tells how it can be. */
int st_cell_is_number(const st_cell_rules *rules, const st_plain_field *cell);

/* Whether a cell is a complex number such as 1+2j, which the reader does not support. */
int st_is_complex(const char *text, size_t length);

/* Whether a cell is a number with apostrophes between its groups of digits, as in Switzerland: 11'373.94. */
int st_has_apostrophe_groups(const char *text, size_t length);

/*
 * The separators in a number. DECIMAL_COMMA: the comma must be a decimal separator, as in 1,5 and 1.234,5, and *groups is the thousands
 * separator, if any; groups may be NULL. EITHER: 1,234. THOUSANDS_COMMA: 1,234.5 and 1,234,567.
 */
enum { ST_MARKS_NONE = 0, ST_MARKS_EITHER, ST_MARKS_DECIMAL_COMMA, ST_MARKS_THOUSANDS_COMMA, ST_MARKS_POINT, ST_MARKS_NO_NUMBER };

int st_number_marks(const st_plain_field *field, char *groups);

/* Whether a number is written as instruments do that have a decimal comma: 1,000000E-03. */
int st_has_comma_and_exponent(const st_plain_field *field);

/* Whether a number has one point, which may separate a fraction or thousands: 2.500. */
int st_point_may_group(const st_plain_field *number);

/* Whether a number is below 1: 0.3 or ,25. */
int st_is_below_1(const st_plain_field *number);

/* Detects cells.measure, and cells.decimal and cells.thousands unless options set them. The columns must be resolved first. */
void st_number_marks_find(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/* Appends to the note, with printf formatting. */
void st_dialect_note(st_dialect *dialect, const char *format, ...) __attribute__((format(printf, 2, 3)));

#define ST_TABLE_START_NOTE "the table was taken to begin at line %lld; options.skip_lines overrides this"

/* Declares that a doubt applies. Adds its note if `example` is a cell, and has the reader watch for one if it is "". */
void st_dialect_doubt(st_dialect *dialect, st_doubt doubt, const char *example);

typedef struct st_punctuation {
    int is_punctuation; /* the character is part of the values of whitespace-delimited lines */
    int is_doubtful;    /* either reading is plausible */
    int is_log;         /* line 1 is a record, so lines of one word are no reason against whitespace */
} st_punctuation;

/*
 * Judges a candidate delimiter by where it stands in the first lines. is_even: it gives all of them the same number of fields. has_numbers:
 * a numeric column is wanted. Its cells are better evidence (st_blanks_try), so only quotes and brackets count then.
 */
st_punctuation st_punctuation_find(const st_dialect *dialect, const st_plain_text *text, char mark, int is_even, int has_numbers);

/* Finds dialect->delimiter and quotes. */
void st_separator_find(const st_delimited_options *options, const st_plain_text *text, st_dialect *dialect);

/*
 * Switches `lines` and `dialect` to whitespace if the detected delimiter turns out to occur inside the values. Adds a note if both readings
 * are plausible. Switches from whitespace if only the titles above a delimited table suggested it.
 */
void st_blanks_try(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect);

/*
 * Detects has_header, has_row_names and fields. For whitespace-delimited text without a header, fields comes from the longest line.
 * is_named: an option uses a name that occurs in line 1.
 */
void st_header_find(const st_delimited_options *options, const st_first_lines *lines, int is_named, st_dialect *dialect);

/* Advances `text` past a preamble, to the header or to data without one. Otherwise returns 0, and adds a note if there may be one. */
int st_preamble_skip(const st_delimited_options *options, st_dialect *dialect, st_plain_text *text);

/* The lines that begin with # at the start of a text. */
typedef struct st_comments {
    int64_t count;
    st_plain_text last, after; /* positioned at the last of them, and at the first other line */
    st_plain_record directive; /* the last #Fields line; its length is 0 if there is none */
    int is_vcf;                /* so the last of them is the header */
} st_comments;

/* Returns 0 if more text is needed to see a complete line after the comments. */
int st_comments_find(const st_dialect *dialect, const st_plain_text *text, st_comments *comments);

/* Reads the first lines with comments->directive as their header. */
void st_directive_read(const st_delimited_options *options, const st_comments *comments, st_first_lines *lines, st_dialect *dialect);

/* Whether line 1 has a name for each of several columns. The first may be empty. */
int st_first_line_has_names(const st_dialect *dialect, const st_first_lines *lines, int64_t columns);

/* If a row of units follows line 1, moves it from `lines` to *units, and sets dialect->sample_interval. Otherwise returns 0. */
int st_units_row_remove(const st_plain_text *text, st_first_lines *lines, st_dialect *dialect, st_plain_record *units);

/* Sets dialect->column_unit from the row of units, or from the preamble if `units` is NULL. The columns must be resolved first. */
void st_column_unit_find(const st_first_lines *lines, const st_plain_record *units, st_dialect *dialect);

/* Whether an option gives a column name that occurs in line 1, and cannot be a position. */
int st_columns_stand_in(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect);

/* Adds a note if a column such as -2 is a name in line 1, which may instead be a record with that value. */
void st_columns_note_negative_name(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/*
 * Returns the 0-based position in line 1 of a ranked column given by position. Returns -1 if it is given otherwise, or if another field
 * contains that number and may be its name. *is_word: the column is the last word of each line.
 */
int64_t st_columns_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect, int *is_word);

/* Whether line 1 has every column that options name, by name or position. */
int st_columns_are_there(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect);

/* Whether every cell of the named columns is aligned with its name, and has the same length under the fixed-width dialect `placed`. */
int st_columns_stand_below(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect,
                           const st_dialect *placed);

/* Detects dialect->alignment. Returns 0 unless all cells start directly below names that are at least two spaces apart. */
int st_fixed_width_find(const st_first_lines *lines, st_dialect *dialect);

typedef struct st_alignment_evidence {
    int is_exact;      /* every name lines up with one side of all its cells */
    int is_tidy;       /* or at least the cells of each column line up with each other */
    int is_full;       /* no cell is empty */
    int has_index;     /* the first column has no name */
    int clear_columns; /* so many, from the left, are surely one column each */
    int split_column;  /* the first that may be one with the next, as a single space parts them in all lines; or ST_ALIGNED_COLUMNS */
} st_alignment_evidence;

/* Detects the columns between the gutters of the first lines. Returns 0 if there are none. */
int st_alignment_find(const st_delimited_options *options, const st_first_lines *lines, const st_cell_rules *rules, st_alignment *alignment,
                      st_alignment_evidence *evidence);

/* If the lines are an aligned table with the columns of the options, sets dialect->alignment, and decides is_placed. */
void st_places_try(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/* Adds a note if the columns of `resolved` depend on whether evidence->split_column ends where it was taken to. */
void st_split_column_note(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *resolved,
                          const st_alignment_evidence *evidence, st_dialect *dialect);

/* Switches `lines` and `dialect` to an aligned table whose index is named in a line of its own, or returns 0. */
int st_index_names_find(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect);

/* Whether line 2 is a name that is padded to the width of line 1, as pandas prints an index's name below named columns. */
int st_may_be_pivot_table(const st_first_lines *lines, const st_cell_rules *rules);

/* Whether line 1 is the indented name of the ranked column, above lines that are more than a number, as pandas prints one column. */
int st_may_be_indexed_column(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect);

/* For columns that line 1 seems to lack: switches `lines` and `dialect` to an aligned table that has them, or returns 0. */
int st_places_find_names(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect);

/* Resolves the columns named in the options, and how much of the record each covers. */
st_status st_columns_find(const st_delimited_options *options, const char *file, const st_first_lines *lines, st_dialect *dialect);

/*
 * For whitespace-delimited text, decides which named columns take the rest of the line. Without a header, `fields` becomes the smallest
 * field count of a line that has all of these columns.
 */
void st_cell_ends_find(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/* Returns the most words that the whitespace-delimited timestamp at `position` has, or 0 for no limit. Adds a note if that is a guess. */
int32_t st_timestamp_words_find(const st_delimited_options *options, const st_first_lines *lines, int64_t position, st_dialect *dialect);

/* Returns the end of such a timestamp, given the ends of its first word and of its line. `takes` is its column's ST_TAKES_*. */
const char *st_timestamp_end(const st_dialect *dialect, int takes, const char *text, const char *word_end, const char *end);

/* Once the header is known: locates the records, resolves the columns and detects the number format. `units` may be NULL. */
st_status st_dialect_finish(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                            const st_plain_record *units, st_dialect *dialect);

/* Whether a line is a rule, or the count below a table, such as "(8 rows)". */
int st_is_drawing(const st_dialect *dialect, st_plain_field line);

/* If `text` is a drawn table, corrects the guess and its lines. Returns the status that replaces `guessed`. */
st_status st_drawing_try(const st_delimited_options *options, const char *file, st_plain_text text, st_status guessed,
                         st_first_lines *guessed_lines, st_dialect *guess);

/* Whether a list of columns has one that is given by its position. */
int st_has_position(const char *text);

/* Whether the ranked column has numbers below line 1, or needs none. *texts: its cells that are neither numbers nor missing. */
int st_finds_numbers(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *reading, int *texts);

/* Returns the column of `table` in which another reading has a position: `expected` if it does in any row, and -1 if there is none. */
int64_t st_locate(const st_first_lines *lines, const st_dialect *reading, int64_t position, const st_dialect *table, int64_t expected);

/* Adds the note that a position in an option means the column `taken` of `cut`, and not `other`. */
void st_position_note(const char *option, const st_first_lines *lines, const st_dialect *cut, int64_t taken, int64_t other,
                      st_dialect *dialect);

/* Adds that note if counting words and counting aligned columns give the ranked position different columns of numbers. */
void st_position_check(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/* Adds a note if a number lines up with ranked cells, but is not ranked. That is an error in a table too wide to be read by place. */
st_status st_edges_check(const st_delimited_options *options, const char *file, const st_first_lines *lines, st_dialect *dialect);

#endif
