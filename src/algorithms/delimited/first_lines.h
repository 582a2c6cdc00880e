/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * first_lines.h - the steps of dialect detection, and the sample of a file that they inspect.
 *
 * The "first lines" are up to ST_FIRST_RECORDS records from the start of the table. "Line 1" is record 0, which may be the header. The
 * "ranked" column is the one that options.column selects. A "note" is a warning for the user that says what detection assumed.
 */
#ifndef ST_DELIMITED_FIRST_LINES_H
#define ST_DELIMITED_FIRST_LINES_H

#include <stddef.h>
#include <stdint.h>

#include "delimited/dialect.h"
#include "delimited/scalar_records.h"

enum { ST_FIRST_RECORDS = 100, ST_FIRST_COLUMNS = 256, ST_MAX_TITLE_LINES = 10 };
_Static_assert(ST_FIRST_RECORDS <= UINT8_MAX, "the first records are counted in bytes");

/*
 * Use in place of `static` for a function that has a local st_dialect or st_first_lines, which take 3 KB each. If the function were
 * inlined, these would stay on the stack during its caller's other calls, and detection would exceed the 64 KB that host.h asks for.
 */
#define OWN_FRAME __attribute__((noinline)) static

/* The first records of a text, as one candidate dialect splits them. */
typedef struct st_first_lines {
    const char *text;
    int count;
    int stopped; /* why reading stopped, as an ST_PLAIN_* value; ST_PLAIN_RECORD if `records` is full */
    st_plain_record records[ST_FIRST_RECORDS];
    st_plain_record stopped_at; /* the record at which reading stopped, such as an incomplete or malformed one */
    size_t after_first;         /* the byte offset of the text after record 0; line_after_first is its line number */
    int64_t line_after_first;
    st_plain_record index_names; /* the line that names a pandas index (detect_index.c); its length is 0 if there is none */
} st_first_lines;

extern const st_dialect st_words; /* a dialect that splits a line at every run of whitespace, and ignores quotes */

/*
 * Reads the first records of `from` into `lines`. Also sets dialect->has_escapes, and sets dialect->fields to the field count of record 0,
 * or to 0 for whitespace-delimited text.
 */
void st_first_lines_read(st_dialect *dialect, const st_plain_text *from, st_first_lines *lines);

/* Sets the delimiter and the quoting mode of `dialect`, and then calls st_first_lines_read. */
void st_first_lines_split(st_dialect *dialect, char delimiter, int quotes, const st_plain_text *from, st_first_lines *lines);

/* Whether the text ends inside a record that may have backslash-escaped quotes, so that more text is needed to decide. */
static inline int st_first_lines_need_more(const st_first_lines *lines) {
    return lines->stopped == ST_PLAIN_CUT && lines->stopped_at.has_escapes;
}

static inline st_plain_field st_line_at(const st_first_lines *lines, int at) {
    return (st_plain_field){.text = lines->text + lines->records[at].start, .length = lines->records[at].length};
}

static inline int64_t st_words_at(const st_first_lines *lines, int at) {
    return st_count_words(st_line_at(lines, at).text, lines->records[at].length);
}

/* Returns the field at `position` of record `at`. If there is no such field, returns an empty one that points to the record's end. */
st_plain_field st_field_at(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position);

/* Whether any field of record `at` is a number or a date. */
int st_line_has_value(const st_dialect *dialect, const st_first_lines *lines, int at);

/* Returns an iterator over the fields of record `at`. */
st_plain_fields st_first_lines_fields(const st_dialect *dialect, const st_first_lines *lines, int at);

/*
 * Gets the next column name from `fields`, which iterates over record 0, and returns 0 after the last one. The name of a pandas index is
 * taken from lines->index_names instead.
 */
int st_first_lines_next_name(const st_first_lines *lines, st_plain_fields *fields, st_plain_field *name);

/* Removes the `rows` records that follow record 0 from `lines`. They count as part of the header, so the data start after them. */
void st_first_lines_extend_header(const st_dialect *dialect, const st_plain_text *text, int rows, st_first_lines *lines);

/* Both return the number of fields of record `at`. st_first_lines_filled does not count empty fields at the end of the record. */
int64_t st_first_lines_width(const st_dialect *dialect, const st_first_lines *lines, int at);
int64_t st_first_lines_filled(const st_dialect *dialect, const st_first_lines *lines, int at);

/*
 * Returns the most frequent field count among the records from index `first` on, and sets *frequency to the number of these records that
 * have it. In a tie, the count that appears earliest wins. That includes line 1, even if `first` leaves it out of the tally.
 */
int64_t st_first_lines_usual_count(const st_dialect *dialect, const st_first_lines *lines, int first, int *frequency);

/* Converts a negative `position` to a 0-based one in record `at`, and leaves others unchanged. The result is negative if out of range. */
int64_t st_first_lines_position(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position);

/* Gets the ranked column's cell in record `at`. Returns 0 if the record has too few fields. */
int st_first_lines_ranked(const st_dialect *dialect, const st_first_lines *lines, int at, st_plain_field *cell);

/* Whether line 1 has more than one space between fields, which suggests that it is aligned with the columns. */
int st_first_lines_are_aligned(const st_first_lines *lines);

/*
 * What a cell looks like, as st_cell_classify returns it. Callers rely on the order: "<= ST_LOOKS_SIZE" means missing or numeric.
 * - MISSING: empty, or a marker such as NA.
 * - NUMBER: a number, with any decimal and thousands separators.
 * - SIZE: a number with a size suffix, a percent sign, a currency symbol or an imaginary part, such as 4.0K, 12%, $5 or 1+2j.
 * - DATE: a date, a time, or other digits with punctuation, such as 10.0.0.1.
 * - NAME: any other text with letters.
 * - MEASURED: a number before a word, such as 41 ms or 12 EUR. It may also be a name, such as 2021 GDP.
 * - SIGNS: text without letters or digits.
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

/* Parses a cell and returns only its kind, such as ST_CELL_NUMBER or ST_CELL_TEXT, without its value. */
int st_cell_kind(const st_cell_rules *rules, st_plain_field cell);

/* Whether a cell is a number under `rules`, or looks like one that needs another option to be parsed, such as 1,234 or 4.0K. */
int st_cell_is_number(const st_cell_rules *rules, const st_plain_field *cell);

/* Whether a cell is a complex number such as 1+2j, which the reader does not support. */
int st_is_complex(const char *text, size_t length);

/* Whether a cell is a number with apostrophes between its groups of digits, as in Switzerland: 11'373.94. */
int st_has_apostrophe_groups(const char *text, size_t length);

/*
 * The separators in a number, as st_number_marks returns them:
 * - NONE: no point or comma, as in 1234 and 1 234.
 * - EITHER: a comma that may be a decimal or a thousands separator, as in 1,234.
 * - DECIMAL_COMMA: a comma that must be a decimal separator, as in 1,5 and 1.234,5. If the number has a thousands separator too, that
 *   character is stored in *groups, unless `groups` is NULL.
 * - THOUSANDS_COMMA: a comma that must be a thousands separator, as in 1,234.5 and 1,234,567.
 * - POINT: one point and no comma, as in 2.5.
 * - NOT_A_NUMBER: the field is not a number.
 */
enum { ST_MARKS_NONE = 0, ST_MARKS_EITHER, ST_MARKS_DECIMAL_COMMA, ST_MARKS_THOUSANDS_COMMA, ST_MARKS_POINT, ST_MARKS_NOT_A_NUMBER };

int st_number_marks(const st_plain_field *field, char *groups);

/* Whether a number has both a decimal comma and an exponent, as some instruments write it: 1,000000E-03. */
int st_has_comma_and_exponent(const st_plain_field *field);

/* Whether a number has a single point that could be either a decimal point or a thousands separator, as in 2.500. */
int st_point_may_group(const st_plain_field *number);

/* Whether a number has a decimal separator with no digits or only zeros before it, as in 0.3, -0.3 and ,25. */
int st_is_below_1(const st_plain_field *number);

/*
 * Detects the number format in dialect->cells: the unit (`measure`), the decimal and thousands separators, and the order of day and month,
 * unless the options set them. The columns must be resolved first.
 */
void st_number_marks_find(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/* Appends a printf-formatted message to dialect->note, after "; " if the note is not empty. */
void st_dialect_note(st_dialect *dialect, const char *format, ...) __attribute__((format(printf, 2, 3)));

#define ST_TABLE_START_NOTE "the table was taken to begin at line %lld; options.skip_lines overrides this"

/*
 * Declares that a doubt (doubts.h) applies to this file. If `example` is not empty, adds the doubt's note, which quotes it. If it is "",
 * adds the doubt to dialect->watched instead, so that the reader checks later lines for it.
 */
void st_dialect_doubt(st_dialect *dialect, st_doubt doubt, const char *example);

typedef struct st_punctuation {
    int is_punctuation; /* the candidate is not the delimiter: it occurs inside the values of whitespace-delimited lines */
    int is_doubtful;    /* the candidate could plausibly be either the delimiter or punctuation */
    int is_log;         /* line 1 looks like a log entry, so whitespace may be the delimiter even if some lines have only one word */
} st_punctuation;

/*
 * Decides whether the candidate delimiter `mark` is only punctuation, from where it occurs in the first lines.
 * - is_even: splitting at `mark` gives all first lines the same number of fields.
 * - has_numbers: the options select a numeric column. Its cells are better evidence, which st_whitespace_try weighs later, so this function
 *   then only looks for marks inside quotes and brackets.
 */
st_punctuation st_punctuation_find(const st_dialect *dialect, const st_plain_text *text, char mark, int is_even, int has_numbers);

/* Whether outliers are rare enough to be ignored: fewer than half of the lines, and either a single line or at most 10% of them. */
static inline int st_are_few(int64_t odd_lines, int64_t lines) {
    return 2 * odd_lines < lines && (odd_lines <= 1 || 10 * odd_lines <= lines);
}

/*
 * Whether the text is one column of numbers such as 1,5 or $1,200, given options that allow commas in numbers and select a column. Adds a
 * note if some lines leave doubt. Changes the delimiter and the quoting mode of `dialect`.
 */
int st_is_column_of_numbers(const st_delimited_options *options, st_dialect *dialect, const st_plain_text *text);

/* Add the note that commas were taken as part of the numbers, or as delimiters, although they may be the other. */
void st_note_commas_in_numbers(st_dialect *dialect);
void st_note_split_at_commas(st_dialect *dialect);

/* Sets dialect->delimiter, which is detected unless the options give it, and the quoting mode dialect->quotes that goes with it. */
void st_separator_find(const st_delimited_options *options, const st_plain_text *text, st_dialect *dialect);

/*
 * Reconsiders the detected delimiter in light of the ranked column's cells, and updates `lines` and `dialect` if it changes:
 * - Switches to whitespace if the delimiter occurs only inside values, like the comma in "3 ap,db". Adds a note if both are plausible.
 * - Switches from whitespace to a delimiter if whitespace was chosen only because of title lines above a delimited table.
 */
void st_whitespace_try(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect);

/*
 * Sets has_header, has_row_names and fields in `dialect`. For whitespace-delimited text without a header, `fields` is the largest word
 * count in the first lines. Pass a nonzero is_named if line 1 is already known to hold names, for example because an option uses one.
 */
void st_header_find(const st_delimited_options *options, const st_first_lines *lines, int is_named, st_dialect *dialect);

static inline int st_is_year(double number) { return number >= 1800 && number <= 2200 && (int)number == number; }

/* Returns ST_E_FORMAT if the first number of the ranked column may be a year that names it (see year_headings.c). Call this last. */
st_status st_year_heading_check(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                                const st_dialect *dialect);

/*
 * If `text` starts with a preamble, such as an instrument's settings, advances it to the header and returns 1. Without a header, it is
 * advanced to the first line of data. Otherwise returns 0, and adds a note if the leading lines might be a preamble.
 */
int st_preamble_skip(const st_delimited_options *options, st_dialect *dialect, st_plain_text *text);

/* The lines that begin with # at the start of a text. */
typedef struct st_comments {
    int64_t count;
    st_plain_text last, after; /* the text, positioned at the last comment line and at the first line after the comments */
    st_plain_record directive; /* the last #Fields line; its length is 0 if there is none */
    int is_vcf;                /* the file is in Variant Call Format (VCF), in which the last comment line is the header */
} st_comments;

/* Scans the comment lines at the start of `text`. Returns 0 if more text is needed to see a complete line after them. */
int st_comments_find(const st_dialect *dialect, const st_plain_text *text, st_comments *comments);

/* Reads the records after the comments into `lines`, with the #Fields line as record 0. Also sets the delimiter and the field count. */
void st_directive_read(const st_delimited_options *options, const st_comments *comments, st_first_lines *lines, st_dialect *dialect);

/* Whether `columns` is at least 2, and that many leading fields of line 1 look like names. The first of them may also be empty. */
int st_first_line_has_names(const st_dialect *dialect, const st_first_lines *lines, int64_t columns);

/*
 * If a row of units such as "s,mV" follows line 1, moves it from `lines` to *units, sets dialect->sample_interval, and returns 1. Otherwise
 * returns 0.
 */
int st_units_row_remove(const st_plain_text *text, st_first_lines *lines, st_dialect *dialect, st_plain_record *units);

/* Sets dialect->column_unit from the row of units, or from the preamble if `units` is NULL. The columns must be resolved first. */
void st_column_unit_find(const st_first_lines *lines, const st_plain_record *units, st_dialect *dialect);

/* Whether the options select at least one column by a name that occurs in line 1. A name that could also be a position does not count. */
int st_columns_match_a_name(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect);

/* Adds a note if an option such as -2 matches a field of line 1 and is taken as its name, because line 1 may really be data. */
void st_columns_note_negative_name(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/*
 * If the ranked column is numeric and selected by position, returns its 0-based position in line 1. Otherwise returns -1, as it also does
 * if another field of line 1 holds that number, which may then be a name. Sets *is_word if the position counts whitespace-delimited words
 * from the end of each line.
 */
int64_t st_columns_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect, int *is_word);

/* Whether line 1 has every column that the options select, whether by name or by position. */
int st_columns_exist(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect);

/*
 * Whether splitting into words with `dialect` finds the right cells for all columns that the options select by name. That is so if each
 * word is below its column's name, and the fixed-width dialect `fixed_width` does not give that cell further words.
 */
int st_columns_are_aligned(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect,
                           const st_dialect *fixed_width);

/*
 * Detects a table in which the names are at least two spaces apart and all cells start directly below them, as Docker prints it. Makes
 * `dialect` fixed-width and returns 1 for such a table, and otherwise returns 0.
 */
int st_fixed_width_find(const st_first_lines *lines, st_dialect *dialect);

typedef struct st_alignment_evidence {
    int is_exact;      /* each name lines up with the left edges, or with the right edges, of all its cells */
    int is_tidy;       /* a weaker test: the cells of each column line up with each other, if not with their name */
    int is_full;       /* no cell is empty */
    int has_index;     /* the first column has no name */
    int clear_columns; /* the number of leading columns whose boundaries are certain */

    /*
     * The first column that may really be one column together with the next, because only a single space separates the two in all lines,
     * as with "first name" above "Annie Lee". It is ST_ALIGNED_COLUMNS if there is no such column.
     */
    int split_column;
} st_alignment_evidence;

/* Detects the columns of an aligned table from its gutters, the vertical runs of spaces between columns. Returns 0 if there are none. */
int st_alignment_find(const st_delimited_options *options, const st_first_lines *lines, const st_cell_rules *rules, st_alignment *alignment,
                      st_alignment_evidence *evidence);

/*
 * If the lines are an aligned table that has the columns that the options select, sets dialect->alignment. Also sets dialect->is_placed if
 * the cells must be cut out at fixed offsets, because splitting into words would give the wrong ones.
 */
void st_aligned_table_try(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/*
 * Adds a note to `dialect` if the selected columns would be different had evidence->split_column been joined with the next column.
 * `resolved` is a copy of the dialect in which the options' columns have been looked up.
 */
void st_split_column_note(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *resolved,
                          const st_alignment_evidence *evidence, st_dialect *dialect);

/*
 * Detects pandas output in which the name of the index has a line of its own (see detect_index.c). If so, switches `lines` and `dialect` to
 * that table and returns 1. Otherwise returns 0.
 */
int st_index_names_find(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect);

/* Whether line 2 is a single name, padded with spaces to the width of line 1. pandas prints the index name of a pivot table that way. */
int st_may_be_pivot_table(const st_first_lines *lines, const st_cell_rules *rules);

/*
 * Whether the text may be a pandas data frame with one column, such as "   price" above "Oslo  12". That is so if line 1 is indented and is
 * just the selected name, and the last of the first lines is not just a number.
 */
int st_may_be_indexed_column(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect);

/*
 * A fallback for when line 1 seems to lack a selected column, such as "CPU %". If reading the text as an aligned table finds the columns,
 * switches `lines` and `dialect` to that table and returns 1. Otherwise returns 0.
 */
int st_aligned_table_find_names(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect);

/* Looks up the columns that the options select, and stores their positions, names and extents (ST_TAKES_*) in `dialect`. */
st_status st_columns_find(const st_delimited_options *options, const char *file, const st_first_lines *lines, st_dialect *dialect);

/*
 * For whitespace-delimited text, decides which of the selected columns extend to the end of the line. If there is no header, also sets
 * dialect->fields to the smallest field count among the lines that have all selected columns.
 */
void st_cell_ends_find(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/* Returns ST_E_FORMAT if a selected name means the wrong word, because the header has no name for the units after some numbers. */
st_status st_unnamed_units_check(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                                 const st_dialect *dialect);

/*
 * Returns the maximum number of words in the timestamp at `position` of a whitespace-delimited line, or 0 for no limit. Adds a note if the
 * result is a guess.
 */
int32_t st_timestamp_words_find(const st_delimited_options *options, const st_first_lines *lines, int64_t position, st_dialect *dialect);

/*
 * Returns the end of a timestamp that starts at `text` and may span several words. word_end is the end of its first word, `end` is the end
 * of the line, and `takes` is the column's ST_TAKES_* value.
 */
const char *st_timestamp_end(const st_dialect *dialect, int takes, const char *text, const char *word_end, const char *end);

/*
 * Completes a dialect once its header is known: locates the first record, resolves the columns and detects the number format. `units` is
 * the row of units, or NULL.
 */
st_status st_dialect_finish(const st_delimited_options *options, const char *file, const st_first_lines *lines,
                            const st_plain_record *units, st_dialect *dialect);

/* Whether a line is a decoration of a drawn table: a horizontal rule such as "+---+", or a row count such as "(8 rows)". */
int st_is_drawing(const st_dialect *dialect, st_plain_field line);

/*
 * If `text` is a table drawn with bars or rules (see detect_drawing.c), replaces the dialect `guess` and its first lines.
 * `guessed` is the status of detection so far. Returns the new status, which is `guessed` if nothing changed.
 */
st_status st_drawing_try(const st_delimited_options *options, const char *file, st_plain_text text, st_status guessed,
                         st_first_lines *guessed_lines, st_dialect *guess);

/* Whether a comma-separated list of columns selects any column by position. `text` may be NULL. */
int st_has_position(const char *text);

/* Adds a note to `dialect` that the position in options.column was taken as column `taken`, and not `other`. Both are columns of `cut`. */
void st_position_note(const st_first_lines *lines, const st_dialect *cut, int64_t taken, int64_t other, st_dialect *dialect);

/*
 * Calls st_position_note if options.column is an ambiguous position: it selects one numeric column if words are counted, and a different
 * numeric column if aligned columns are counted.
 */
void st_position_check(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect);

/*
 * Adds a note if a row has a number that lines up with the ranked cells of other rows, but is not that row's ranked cell. Returns
 * ST_E_FORMAT instead if the table has a header and more than ST_ALIGNED_COLUMNS columns, too many to be read as fixed-width.
 */
st_status st_edges_check(const st_delimited_options *options, const char *file, const st_first_lines *lines, st_dialect *dialect);

#endif
