/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_whitespace.c - detects whitespace-delimited files in which another candidate delimiter occurs inside the values.
 *
 * The first lines are split twice, at whitespace and at the detected delimiter (the "mark"), and the results are compared. A "value" is a
 * cell that holds a number, a date or a time.
 *
 *   line                        winner       reason
 *   3 ap,db                     whitespace   only this split gives the ranked column numbers
 *   web1 38.00 10:00:01,523     whitespace   it gives two values, and the comma gives one
 *   ann,12 Main Road,38,7.5     comma        it gives more values than whitespace does
 *   RTX 40 Pro 16 GB,1199       comma        it splits all lines evenly and is never inside a number; some prices may even be text
 *   web1 12,050                 whitespace   both give one value, but the leading 0 of 050 shows that the comma is inside a number
 */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "delimited/dates.h"
#include "delimited/first_lines.h"

/*
 * A summary of the ranked column's cells under one way of splitting the first lines. `count` excludes missing cells. With whitespace, it
 * also excludes lines that are too short to have the column, and are_short tells whether these are the majority.
 */
typedef struct ranked_cells {
    int is_found, are_short;
    int count, numbers;
    int has_bare;          /* at least one number is a single word, unlike "5 kg" */
    int is_damaged;        /* exactly one line has a different field count, and at most one ranked cell is not a number */
    int have_mark;         /* every cell has the mark before its last three digits, as in 12,050 and 06:53:53,123Z */
    int are_single_values; /* in some cell, that mark is clearly inside one value, because a 0 follows it or the cell ends in Z */
    int any_mark;          /* at least one cell contains the mark */
    int have_names;        /* line 1 is a header with several names and no values */
    int are_moved;         /* some cell is not the start of the field that splitting at the mark would give for the same position */
    int follow_sign;       /* some cell follows the mark and a sign that may belong to the number, like 0.5 in "a,< 0.5" */
    int64_t fields;        /* the dialect's field count */
    int64_t column;
} ranked_cells;

static int has_character(const st_plain_field *field, char wanted) { return memchr(field->text, wanted, field->length) != NULL; }

static int is_one_word(st_plain_field field) {
    st_trim_blanks(&field.text, &field.length);
    return !has_character(&field, ' ');
}

/*
 * Returns the first `mark` in a cell if a digit precedes it and exactly three digits follow it, up to the cell's end or a Z, as in 12,050
 * and 06:53:53,123Z. Otherwise returns NULL.
 */
static const char *find_group(const st_plain_field *cell, char mark) {
    const char *at = memchr(cell->text, mark, cell->length);
    if (at == NULL || at == cell->text || !st_is_digit(at[-1])) return NULL;
    const size_t left = cell->length - (size_t)(at + 1 - cell->text);
    size_t digits = 0;
    while (digits < left && st_is_digit(at[1 + digits])) digits++;
    return digits == 3 && (left == 3 || at[4] == 'Z') ? at : NULL;
}

int st_cell_is_number(const st_cell_rules *rules, const st_plain_field *cell) {
    const int kind = st_cell_kind(rules, *cell);
    const int cell_class = st_cell_classify(rules, cell);
    return kind == ST_CELL_NUMBER || kind == ST_CELL_AMBIGUOUS || cell_class == ST_LOOKS_NUMBER || cell_class == ST_LOOKS_SIZE;
}

/* Whether a cell is a single value: a number with or without a unit, a date, a time, or a date with its time. */
static int is_value(const st_dialect *dialect, const st_plain_field *text) {
    const int kind = st_cell_classify(&dialect->cells, text);
    if (kind == ST_LOOKS_DATE) return !has_character(text, ' ') || st_is_date(text->text, text->length);
    return kind == ST_LOOKS_NUMBER || kind == ST_LOOKS_SIZE || kind == ST_LOOKS_MEASURED;
}

int st_line_has_value(const st_dialect *dialect, const st_first_lines *lines, int at) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    for (st_plain_field field; st_plain_fields_next(&fields, &field);)
        if (is_value(dialect, &field)) return 1;
    return 0;
}

static int is_position(const char *column) { return st_is_negative_position(column, strlen(column)) || st_is_position(column); }

/*
 * A cheap test of whether splitting at whitespace is worth a full comparison. It is if line 1 then has a selected name, or if at least half
 * of the cells at the ranked position are not text. With ST_MISSING_ANY, one such cell is enough.
 */
OWN_FRAME int may_be_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *from) {
    const char *column = options->column;
    const int is_negative = st_is_negative_position(column, strlen(column));
    st_dialect dialect = *from;
    int found = 0, others = 0;
    if (st_columns_match_a_name(options, lines, &dialect)) return 1;
    if (!is_position(column)) return 0;
    dialect.column = strtoll(column, NULL, 10) - !is_negative;
    for (int at = 0; at < lines->count; at++) {
        st_plain_field cell;
        if (!st_first_lines_ranked(&dialect, lines, at, &cell)) continue;
        const int cell_class = st_cell_classify(&dialect.cells, &cell);
        found += cell_class != ST_LOOKS_NAME && cell_class != ST_LOOKS_SIGNS;
        others += cell_class == ST_LOOKS_NAME || cell_class == ST_LOOKS_SIGNS;
    }
    return found >= others || (found > 0 && options->missing == ST_MISSING_ANY);
}

/* Whether `cell` directly follows the mark, one of + - < > ~ and a space, like 0.5 in "a,< 0.5". `record` is the start of its line. */
static int follows_sign(const char *record, const st_plain_field *cell, char mark) {
    const char *at = cell->text;
    return at - record >= 3 && at[-1] == ' ' && at[-2] != '\0' && strchr("+-<>~", at[-2]) != NULL && at[-3] == mark;
}

/* Whether `cell` would be the first word of field `position` if the line that starts at `record` were split at `mark`. */
static int begins_field(const char *record, const st_plain_field *cell, char mark, int64_t position) {
    int is_first = 1;
    for (const char *at = record; at < cell->text; at++) {
        position -= *at == mark;
        if (*at != ' ') is_first = *at == mark;
    }
    return is_first && position == 0;
}

/* Whether all records but exactly one have the same number of fields. The exception must not be the header. */
static int has_one_odd_line(const st_dialect *dialect, const st_first_lines *lines) {
    int frequency;
    const int64_t usual = st_first_lines_usual_count(dialect, lines, 0, &frequency);
    return dialect->fields > 1 && frequency > 1 && frequency == lines->count - 1 && (!dialect->has_header || usual == dialect->fields);
}

OWN_FRAME ranked_cells summarize_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *from,
                                        char mark) {
    st_dialect dialect = *from;
    const int is_marked = dialect.delimiter != ' ';
    st_header_find(options, lines, st_columns_match_a_name(options, lines, &dialect), &dialect);
    if (st_columns_find(options, "", lines, &dialect) != ST_OK) return (ranked_cells){0};
    st_number_marks_find(options, lines, &dialect);
    ranked_cells found = {.is_found = 1, .have_mark = 1, .fields = dialect.fields, .column = dialect.column};
    found.have_names = dialect.has_header && dialect.fields - dialect.has_row_names > 1 && !st_line_has_value(&dialect, lines, 0);
    const int64_t most = is_marked ? dialect.fields : INT64_MAX;
    /* Remove the limit on fields, so that the last cell is one word and excludes any text after its number. */
    if (!is_marked && (!dialect.has_header || dialect.column < 0)) dialect.fields = 0;
    int too_short = 0, numbers_at_any_width = 0;
    for (int at = dialect.has_header; at < lines->count; at++) {
        st_plain_field cell;
        const int is_found = st_first_lines_ranked(&dialect, lines, at, &cell);
        too_short += !is_found;
        if (is_found ? st_cell_classify(&dialect.cells, &cell) == ST_LOOKS_MISSING : !is_marked) continue;
        found.count++;
        if (!is_found) continue;
        const char *group = find_group(&cell, mark);
        const int has_number = (group != NULL || !has_character(&cell, mark)) && st_cell_is_number(&dialect.cells, &cell);
        numbers_at_any_width += has_number;
        found.numbers += has_number && st_first_lines_filled(&dialect, lines, at) <= most;
        found.are_moved |= !begins_field(lines->text + lines->records[at].start, &cell, mark, dialect.column);
        found.follow_sign |= follows_sign(lines->text + lines->records[at].start, &cell, mark);
        found.has_bare |= has_number && is_one_word(cell);
        found.any_mark |= has_character(&cell, mark);
        found.have_mark = found.have_mark && group != NULL;
        found.are_single_values |= group != NULL && (group[1] == '0' || cell.text[cell.length - 1] == 'Z');
    }
    const int lacks_one_at_most = numbers_at_any_width > 1 && numbers_at_any_width >= found.count - 1;
    found.is_damaged = is_marked && lacks_one_at_most && has_one_odd_line(&dialect, lines);
    found.are_short = 2 * too_short > lines->count;
    return found;
}

/* Whether at least 90% of the ranked cells are numbers. */
static int has_numbers(const ranked_cells *found) { return found->numbers > 0 && 10 * found->numbers >= 9 * found->count; }

/* Whether at least 10% of the ranked cells are numbers. */
static int has_some_numbers(const ranked_cells *found) { return found->numbers > 0 && 10 * found->numbers >= found->count; }

/* ---- Evidence from the other columns ---- */

/* Whether the delimiter gives all lines the same number of fields, and always has a space next to it, as in "a, b, c". */
static int is_next_to_spaces(const st_dialect *dialect, const st_first_lines *lines) {
    for (int i = 0; i < lines->count; i++) {
        const char *line = lines->text + lines->records[i].start;
        const size_t length = lines->records[i].length;
        const int64_t count = st_first_lines_width(dialect, lines, i);
        if (count < 2 || count != dialect->fields) return 0;
        for (size_t at = 1; at + 1 < length; at++)
            if (line[at] == dialect->delimiter && line[at - 1] != ' ' && line[at + 1] != ' ') return 0;
    }
    return 1;
}

/* Counts of the cells that consist only of values: either one value, or several joined by the mark, as in 10:00:01,523 and 0-3,8. */
typedef struct value_counts {
    int all, cells, values; /* the number of all cells, of the cells that consist only of values, and of the values in those cells */
} value_counts;

OWN_FRAME value_counts count_values(const st_dialect *dialect, const st_first_lines *lines, char mark) {
    const st_dialect marks = {.delimiter = mark, .line_end = dialect->line_end};
    value_counts found = {0};
    for (int at = 0; at < lines->count; at++) {
        st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
        st_plain_field field, piece;
        while (st_plain_fields_next(&fields, &field)) {
            st_plain_fields pieces = st_plain_fields_of(&marks, field.text, field.length);
            int are_values = 1;
            while (are_values && st_plain_fields_next(&pieces, &piece)) are_values = is_value(dialect, &piece);
            found.all++;
            found.cells += are_values;
            found.values += are_values ? (int)pieces.count : 0;
        }
    }
    return found;
}

/* Whether the delimiter splits most of the first lines into two or more fields. */
static int is_common(const st_dialect *dialect, const st_first_lines *lines) {
    int several = 0;
    for (int i = 0; i < lines->count; i++) several += st_first_lines_width(dialect, lines, i) > 1;
    return 2 * several > lines->count;
}

/*
 * Whether to split at whitespace even though that gives only a few numbers. This needs ST_MISSING_ANY, which skips all other lines, as is
 * usual for a log. Whitespace then wins in two cases:
 * - The mark is absent from at least half of the lines, and gives fewer numbers.
 * - The mark is not a tab, and gives neither numbers nor a header. This case adds a note.
 */
static int are_few_enough(const st_delimited_options *options, const st_first_lines *lines, const ranked_cells *spaced, st_dialect *blanks,
                          const st_dialect *marks) {
    if (options->missing != ST_MISSING_ANY || spaced->numbers == 0) return 0;
    const ranked_cells marked = summarize_ranked(options, lines, marks, marks->delimiter);
    if (!is_common(marks, lines)) return spaced->numbers > marked.numbers;
    if (marked.numbers > 0 || marked.have_names || marks->delimiter == '\t') return 0;
    st_dialect_note(blanks, "fields were split at whitespace, because \"%c\" gives no numbers; options.delimiter overrides this",
                    marks->delimiter);
    return 1;
}

/* Whether all first lines begin with a space, like the right-aligned counts that `uniq -c` prints. */
static int are_indented(const st_first_lines *lines) {
    for (int i = 0; i < lines->count; i++)
        if (lines->text[lines->records[i].start] != ' ') return 0;
    return 1;
}

/* Whether a tab separates two texts in any line, as opposed to indenting or ending it. */
static int has_inner_tab(const st_first_lines *lines) {
    for (int i = 0; i < lines->count; i++) {
        st_plain_field line = st_line_at(lines, i);
        st_trim_blanks(&line.text, &line.length);
        if (has_character(&line, '\t')) return 1;
    }
    return 0;
}

/*
 * Returns the field count that nearly all lines have, if it is at least 2, and otherwise 0. Up to 10% of the lines may differ, or a single
 * line if there are at least four.
 */
static int64_t even_field_count(const st_dialect *dialect, const st_first_lines *lines) {
    int frequency;
    const int64_t usual = st_first_lines_usual_count(dialect, lines, 0, &frequency);
    const int odd_lines = lines->count - frequency;
    return usual > 1 && (10 * odd_lines <= lines->count || (odd_lines == 1 && frequency > 2)) ? usual : 0;
}

/*
 * Whether the commas may all be parts of numbers or timestamps, because most lines have commas only between digits. A comma before a space
 * in some other line, as in a sentence, is tolerated. One that joins a digit directly to a word, as in "2024,timeout", rules this out.
 */
static int may_be_within_numbers(const st_dialect *dialect, const st_first_lines *lines, int64_t fields) {
    int within = 0;
    if (dialect->delimiter != ',') return 0;
    for (int i = 0; i < lines->count; i++) {
        const char *const line = lines->text + lines->records[i].start, *const end = line + lines->records[i].length;
        int64_t between_digits = 0;
        if (st_first_lines_width(dialect, lines, i) != fields) continue;
        for (const char *at = line + 1; at + 1 < end; at++) {
            if (*at != ',' || !st_is_digit(at[-1]) || at[1] == ' ') continue;
            if (!st_is_digit(at[1])) return 0;
            between_digits++;
        }
        within += between_digits == fields - 1;
    }
    return 2 * within > lines->count;
}

/*
 * Whether the commas between digits look like those of formatted numbers or timestamps. Each must have at most three digits before it, and
 * all must have the same number of digits after it: at most three, except in a fraction of a second. The comma in 2000,1000 fails this
 * test, and may well be a delimiter.
 */
static int have_one_format(const st_first_lines *lines) {
    ptrdiff_t width = 0;
    for (int i = 0; i < lines->count; i++) {
        const char *const line = lines->text + lines->records[i].start, *const end = line + lines->records[i].length;
        for (const char *at = line; at < end; at++) {
            if (*at != ',') continue;
            const char *first = at, *stop = at + 1;
            while (first > line && st_is_digit(first[-1])) first--;
            while (stop < end && st_is_digit(*stop)) stop++;
            const ptrdiff_t before = at - first, after = stop - at - 1;
            if (before == 0 || after == 0) continue;
            const int follows_seconds = before == 2 && first > line && first[-1] == ':';
            if (before > 3 || (after > 3 && !follows_seconds) || (width > 0 && after != width)) return 0;
            width = after;
        }
    }
    return width > 0;
}

/*
 * Whether line 1 is a header for the columns that the mark gives, rather than for whitespace-delimited words. If line 1 has several words,
 * none may be a value. If the mark also gives no ranked numbers, line 1 must have a different number of words than the usual row.
 */
OWN_FRAME int has_own_header(const ranked_cells *marked, const st_dialect *blanks, const st_first_lines *words) {
    st_dialect unlimited = *blanks;
    int frequency;
    unlimited.fields = 0;
    const int64_t count = st_first_lines_width(&unlimited, words, 0);
    const int fits_rows = count == st_first_lines_usual_count(&unlimited, words, 1, &frequency);
    return marked->have_names && (count == 1 || (!st_line_has_value(&unlimited, words, 0) && (marked->numbers > 0 || !fits_rows)));
}

/*
 * Whether the lines are a delimited table with a usable ranked column, up to a line with a quoting error. Reading stops at that line, so
 * the comparison with whitespace would be unfair. The delimiter is kept instead, and the reader reports the error.
 */
static int is_table_up_to_bad_quote(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect) {
    const int has_bad_quote = lines->stopped == ST_PLAIN_TEXT_AFTER_QUOTE || lines->stopped == ST_PLAIN_OPEN_QUOTE;
    if (!has_bad_quote || !is_common(dialect, lines)) return 0;
    const ranked_cells marked = summarize_ranked(options, lines, dialect, dialect->delimiter);
    return marked.is_found && (marked.count == 0 || marked.numbers > 0);
}

/*
 * Skips leading title lines, which have fewer fields than usual, and summarizes the ranked column of the table below them. The result has
 * is_found = 0 unless titles exist, the table is evenly split, its ranked column has numbers, and its commas are not parts of numbers.
 */
OWN_FRAME ranked_cells summarize_below_titles(const st_delimited_options *options, st_plain_text text, const st_first_lines *lines,
                                              const st_dialect *from) {
    const ranked_cells none = {0};
    st_dialect dialect = *from;
    st_first_lines table;
    int frequency, titles = 0;
    const int64_t usual = st_first_lines_usual_count(&dialect, lines, 0, &frequency);
    while (titles < frequency && st_first_lines_width(&dialect, lines, titles) < usual) titles++;
    if (titles == 0 || titles == frequency) return none;
    text.next = lines->records[titles].start;
    text.line = lines->records[titles].line;
    st_first_lines_read(&dialect, &text, &table);
    if (even_field_count(&dialect, &table) == 0 || may_be_within_numbers(&dialect, &table, usual)) return none;
    const ranked_cells marked = summarize_ranked(options, &table, &dialect, dialect.delimiter);
    return marked.has_bare && has_some_numbers(&marked) ? marked : none;
}

/*
 * Switches from whitespace to a delimiter if a delimited table follows a title such as "Sales in May", whose spaces misled detection. This
 * is needed only for a column selected by position. A name leads skip_title to the real header later.
 */
OWN_FRAME void try_marks_below_titles(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines,
                                      st_dialect *dialect) {
    for (const char *mark = ",;|\t"; *mark != '\0' && is_position(options->column); mark++) {
        const int is_in_line_1 = memchr(lines->text + lines->records[0].start, *mark, lines->records[0].length) != NULL;
        const st_plain_record *const last = &lines->records[lines->count - 1];
        if (is_in_line_1 || memchr(lines->text + last->start, *mark, last->length) == NULL) continue;
        st_dialect marks = *dialect;
        st_first_lines split;
        st_first_lines_split(&marks, *mark, *mark == '\t' ? ST_QUOTES_TSV : ST_QUOTES_CSV, text, &split);
        if (!summarize_below_titles(options, *text, &split, &marks).have_names) continue;
        *lines = split;
        *dialect = marks;
        return;
    }
}

static void note_split(st_dialect *dialect) {
    st_dialect_note(dialect, "fields were split at \"%c\"; options.delimiter blanks splits at whitespace", dialect->delimiter);
}

/*
 * Whether splitting at commas may be cutting numbers or timestamps apart, as in "web1 38 10:00:01,523", which deserves a note. That needs a
 * file without a header, in which splitting at whitespace would give the ranked column some different numbers.
 */
static int may_cut_values(const st_delimited_options *options, const st_first_lines *lines, const ranked_cells *spaced,
                          const st_dialect *marks) {
    if (marks->delimiter != ',' || !has_some_numbers(spaced) || spaced->are_short || !spaced->are_moved) return 0;
    const int64_t fields = even_field_count(marks, lines);
    return fields > 0 && may_be_within_numbers(marks, lines, fields) && have_one_format(lines) &&
           !summarize_ranked(options, lines, marks, ',').have_names;
}

/*
 * Compares the ranked column under the detected delimiter (`marked`) with that under whitespace (`spaced`), and switches `lines` and
 * `dialect` to whitespace if it fits better. Adds a note if the decision is close.
 */
OWN_FRAME void compare_with_whitespace(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines,
                                       st_dialect *dialect) {
    const char mark = dialect->delimiter;
    st_delimited_options own = *options;
    st_dialect blanks = *dialect;
    st_first_lines other = {0};
    own.delimiter = ST_DELIMITER_BLANKS;
    if (is_table_up_to_bad_quote(options, lines, dialect)) return;
    st_separator_find(&own, text, &blanks);
    st_first_lines_read(&blanks, text, &other);
    if (!may_be_ranked(options, &other, &blanks)) return;
    const ranked_cells spaced = summarize_ranked(options, &other, &blanks, mark);
    if (!has_numbers(&spaced) || spaced.are_short) {
        if (are_few_enough(options, lines, &spaced, &blanks, dialect)) {
            *lines = other;
            *dialect = blanks;
        } else if (may_cut_values(options, lines, &spaced, dialect)) {
            note_split(dialect);
        }
        return;
    }
    const ranked_cells marked = summarize_ranked(options, lines, dialect, mark);
    const int has_header = marked.have_names && spaced.have_names;
    const int is_tsv = mark == '\t' && has_inner_tab(lines);
    /* A tab, or a mark that sets off the selected name, is the delimiter whatever the cells hold. `uniq -c` indents its counts. */
    const int is_declared = is_tsv || (!is_position(options->column) && !spaced.have_mark);
    if (is_declared && marked.is_found && st_first_lines_width(dialect, lines, 0) > 1 && !are_indented(lines)) return;
    /* Keep tabs that split both a header and most rows, if whitespace would take the number from a different part of the row. */
    if (mark == '\t' && has_header && spaced.are_moved && is_common(dialect, lines)) return;
    /* A spreadsheet pads its titles with tabs, so all lines are equally wide, and the name is found below them. */
    if (is_tsv && !marked.is_found && !is_position(options->column) && even_field_count(dialect, lines) > 0) return;
    if (!marked.is_found && spaced.are_moved && summarize_below_titles(options, *text, lines, dialect).is_found) return;
    const int64_t even_fields = marked.is_found ? even_field_count(dialect, lines) : 0;
    /*
     * Whitespace is harmless if it only takes the first word of each delimited cell, such as the 5 of "5 kg" or a count of `uniq -c`. It
     * changes the values if it selects another part of the line, or if some delimited cells are already plain numbers.
     */
    const int takes_other_values = spaced.are_moved || spaced.column != marked.column || marked.has_bare;
    /* If the delimited header has the selected name, keep that column, even if its cells are not numbers. */
    const int is_named = marked.have_names && !is_position(options->column) && is_common(dialect, lines);
    if (is_named && takes_other_values && (mark != '\t' || even_fields > 0)) return;
    /* A mark that splits the lines evenly, and is not inside numbers, is a real delimiter. Text in its ranked column is just bad data. */
    const int is_delimiter =
        even_fields > 0 && takes_other_values && !spaced.have_mark && !may_be_within_numbers(dialect, lines, even_fields);
    if (is_delimiter && spaced.are_moved && has_own_header(&marked, &blanks, &other)) return;
    /*
     * A few text cells in a numeric column, such as "unknown" among prices, must not tip the count of values toward whitespace. So they
     * are credited to the mark, unless a ranked word contains the mark, and so may be a number with a comma.
     */
    const int text_cells = even_fields > 0 && has_numbers(&marked) && !spaced.any_mark ? marked.count - marked.numbers : 0;
    const value_counts between_blanks = count_values(&blanks, &other, mark), between_marks = count_values(dialect, lines, mark);
    const int is_spaced_mark = is_next_to_spaces(dialect, lines), has_more = between_blanks.cells > between_marks.cells + text_cells;
    const int are_clean = between_marks.cells == between_marks.all || between_marks.cells > between_blanks.values;
    const int are_marks = mark == '\t' || marked.have_names || spaced.follow_sign || (is_spaced_mark && !has_more) || are_clean;
    const int are_blanks = (has_more && !is_spaced_mark) || (spaced.have_mark && spaced.are_single_values);
    /* With one damaged line, whitespace may still win, but not if it would take the numbers from a different part of the lines. */
    const int is_readable = has_numbers(&marked) || (marked.is_damaged && spaced.are_moved);
    if ((is_delimiter && has_some_numbers(&marked)) || (is_readable && (are_marks || !are_blanks))) {
        if (!are_marks && marked.fields > 1) note_split(dialect);
        return;
    }
    const int is_count = are_indented(lines) && strcmp(options->column, "1") == 0;
    const int looks_real = mark == '\t' ? !is_count : has_header || spaced.follow_sign;
    const int may_fill_later = is_delimiter && spaced.are_moved && (marked.numbers > 0 || marked.count == 0);
    const int is_doubtful = marked.is_found ? may_fill_later || (looks_real && is_common(dialect, lines)) : are_marks;
    const int are_commas_declared = options->decimal == ',' || options->thousands == ',';
    const int has_other_numbers = mark == ',' && even_fields > 0 && has_some_numbers(&marked) && spaced.are_moved && !spaced.have_mark;
    const int may_be_csv = has_other_numbers && !are_commas_declared && !have_one_format(lines);
    *lines = other;
    *dialect = blanks;
    if (may_be_csv)
        st_dialect_note(dialect, "fields were split at whitespace; options.delimiter , splits lines at commas");
    else if (is_doubtful)
        st_dialect_note(dialect, "fields were split at whitespace, because %s gives no %s; options.delimiter overrides this",
                        mark == '\t' ? "a tab" : (const char[]){'"', mark, '"', '\0'}, marked.is_found ? "numbers" : "such column");
}

void st_whitespace_try(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    if (dialect->delimiter == 0 || options->column == NULL || !st_cells_are_numbers(options->cells) || options->thousands == ' ') return;
    if (dialect->delimiter == ' ')
        try_marks_below_titles(options, text, lines, dialect);
    else
        compare_with_whitespace(options, text, lines, dialect);
}
