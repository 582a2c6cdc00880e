/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_whitespace.c - detects whitespace-delimited files in which another candidate delimiter occurs inside the values.
 *
 *   3 ap,db                     whitespace: only then does the ranked column have numbers
 *   web1 38.00 10:00:01,523     whitespace: it gives two single-value cells, and commas give one
 *   ann,12 Main Road,38,7.5     commas: they give more single-value cells
 *   RTX 40 Pro 16 GB,1199       commas: they split the lines alike and stand within no number, even if some prices are text
 *   web1 12,050                 whitespace: a tie, but the leading 0 shows that the comma is inside a number
 */
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "delimited/dates.h"
#include "delimited/first_lines.h"

/* The ranked column in the first lines. Missing cells do not count; nor, between blanks, do lines that are too short, if they are few. */
typedef struct ranked_cells {
    int is_there, are_short;
    int count, numbers;
    int has_bare;    /* some number is one word, unlike 5 kg */
    int is_damaged;  /* one line has another number of fields, and all others have a number */
    int have_mark;   /* all, as 12,050 and 06:53:53,123Z have it: before three digits */
    int are_whole;   /* and some show that it is within one value: by a 0 behind it, or a Z at the end */
    int any_mark;    /* some contain the mark */
    int have_names;  /* the columns, in a header */
    int are_moved;   /* some do not begin the field that the mark gives at the same position */
    int follow_sign; /* some come after the mark and a sign that may belong to them, as in "a,< 0.5" */
    int64_t fields;  /* of line 1 */
    int64_t column;
} ranked_cells;

static int has_character(const st_plain_field *field, char wanted) { return memchr(field->text, wanted, field->length) != NULL; }

static int is_one_word(st_plain_field field) {
    st_trim_blanks(&field.text, &field.length);
    return !has_character(&field, ' ');
}

/* Where a cell has the mark before three digits that are its last; NULL: it has not. */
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
    const int looks = st_cell_classify(rules, cell);
    return kind == ST_CELL_NUMBER || kind == ST_CELL_AMBIGUOUS || looks == ST_LOOKS_NUMBER || looks == ST_LOOKS_SIZE;
}

/* Whether text is one number, a date or a time, or a day with its time. */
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

/* Whether it is worth the time to look closer: blanks give the column that is named, or numbers at its position in most lines. */
OWN_FRAME int may_be_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *from) {
    const char *column = options->column;
    const int is_negative = st_is_negative_position(column, strlen(column));
    st_dialect dialect = *from;
    int found = 0, others = 0;
    if (st_columns_stand_in(options, lines, &dialect)) return 1;
    if (!is_position(column)) return 0;
    dialect.column = strtoll(column, NULL, 10) - !is_negative;
    for (int at = 0; at < lines->count; at++) {
        st_plain_field cell;
        if (!st_first_lines_ranked(&dialect, lines, at, &cell)) continue;
        const int looks = st_cell_classify(&dialect.cells, &cell);
        found += looks != ST_LOOKS_NAME && looks != ST_LOOKS_SIGNS;
        others += looks == ST_LOOKS_NAME || looks == ST_LOOKS_SIGNS;
    }
    return found >= others || (found > 0 && options->missing == ST_MISSING_ANY);
}

/* Whether the mark, a sign and a space stand directly before a cell of the record that begins at `record`. */
static int follows_sign(const char *record, const st_plain_field *cell, char mark) {
    const char *at = cell->text;
    return at - record >= 3 && at[-1] == ' ' && at[-2] != '\0' && strchr("+-<>~", at[-2]) != NULL && at[-3] == mark;
}

/* Whether a cell is the first word of field `position`, where the mark delimits the record that begins at `record`. */
static int begins_field(const char *record, const st_plain_field *cell, char mark, int64_t position) {
    int is_first = 1;
    for (const char *at = record; at < cell->text; at++) {
        position -= *at == mark;
        if (*at != ' ') is_first = *at == mark;
    }
    return is_first && position == 0;
}

/* Whether a single record has another number of fields than the rest. */
static int has_one_odd_line(const st_dialect *dialect, const st_first_lines *lines) {
    int frequency;
    const int64_t usual = st_first_lines_usual_count(dialect, lines, 0, &frequency);
    return dialect->fields > 1 && frequency > 1 && frequency == lines->count - 1 && (!dialect->has_header || usual == dialect->fields);
}

OWN_FRAME ranked_cells look_at_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *from, char mark) {
    st_dialect dialect = *from;
    const int is_marked = dialect.delimiter != ' ';
    st_header_find(options, lines, st_columns_stand_in(options, lines, &dialect), &dialect);
    if (st_columns_find(options, "", lines, &dialect) != ST_OK) return (ranked_cells){0};
    st_number_marks_find(options, lines, &dialect);
    ranked_cells found = {.is_there = 1, .have_mark = 1, .fields = dialect.fields, .column = dialect.column};
    found.have_names = dialect.has_header && dialect.fields - dialect.has_row_names > 1 && !st_line_has_value(&dialect, lines, 0);
    const int64_t most = is_marked ? dialect.fields : INT64_MAX;
    if (!is_marked && (!dialect.has_header || dialect.column < 0)) dialect.fields = 0; /* text may follow the number */
    int too_short = 0, numbers_at_any_width = 0;
    for (int at = dialect.has_header; at < lines->count; at++) {
        st_plain_field cell;
        const int is_there = st_first_lines_ranked(&dialect, lines, at, &cell);
        too_short += !is_there;
        if (is_there ? st_cell_classify(&dialect.cells, &cell) == ST_LOOKS_MISSING : !is_marked) continue;
        found.count++;
        if (!is_there) continue;
        const char *group = find_group(&cell, mark);
        const int has_number = (group != NULL || !has_character(&cell, mark)) && st_cell_is_number(&dialect.cells, &cell);
        numbers_at_any_width += has_number;
        found.numbers += has_number && st_first_lines_filled(&dialect, lines, at) <= most;
        found.are_moved |= !begins_field(lines->text + lines->records[at].start, &cell, mark, dialect.column);
        found.follow_sign |= follows_sign(lines->text + lines->records[at].start, &cell, mark);
        found.has_bare |= has_number && is_one_word(cell);
        found.any_mark |= has_character(&cell, mark);
        found.have_mark = found.have_mark && group != NULL;
        found.are_whole |= group != NULL && (group[1] == '0' || cell.text[cell.length - 1] == 'Z');
    }
    const int lacks_one_at_most = numbers_at_any_width > 1 && numbers_at_any_width >= found.count - 1;
    found.is_damaged = is_marked && lacks_one_at_most && has_one_odd_line(&dialect, lines);
    found.are_short = 2 * too_short > lines->count;
    return found;
}

/* Whether the ranked column has numbers, in nine of ten lines. */
static int has_numbers(const ranked_cells *found) { return found->numbers > 0 && 10 * found->numbers >= 9 * found->count; }

/* The same, in one of ten. */
static int has_some_numbers(const ranked_cells *found) { return found->numbers > 0 && 10 * found->numbers >= found->count; }

/* ---- what the other columns say ---- */

/* Whether the mark parts all lines alike, and has a blank beside it everywhere: as in a, b, c. */
static int is_beside_blanks(const st_dialect *dialect, const st_first_lines *lines) {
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

/* Cells that are values: one, or several with the mark between them, as in 10:00:01,523 and 0-3,8. */
typedef struct value_counts {
    int all, cells, values; /* cells in all, those that are values, and these */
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

/* Whether the mark parts most of the first lines. */
static int is_common(const st_dialect *dialect, const st_first_lines *lines) {
    int several = 0;
    for (int i = 0; i < lines->count; i++) several += st_first_lines_width(dialect, lines, i) > 1;
    return 2 * several > lines->count;
}

/*
 * Where all that is no number is left out, as of a log, a few numbers between blanks are enough. The mark must give fewer and be rare, or
 * give none and no names.
 */
static int are_few_enough(const st_delimited_options *options, const st_first_lines *lines, const ranked_cells *parted, st_dialect *blanks,
                          const st_dialect *marks) {
    if (options->missing != ST_MISSING_ANY || parted->numbers == 0) return 0;
    const ranked_cells marked = look_at_ranked(options, lines, marks, marks->delimiter);
    if (!is_common(marks, lines)) return parted->numbers > marked.numbers;
    if (marked.numbers > 0 || marked.have_names || marks->delimiter == '\t') return 0;
    st_dialect_note(blanks, "fields were split at whitespace, because \"%c\" gives no numbers; options.delimiter overrides this",
                    marks->delimiter);
    return 1;
}

/* Whether the first lines all begin with a space, as when `uniq -c` puts a count before each. */
static int are_indented(const st_first_lines *lines) {
    for (int i = 0; i < lines->count; i++)
        if (lines->text[lines->records[i].start] != ' ') return 0;
    return 1;
}

/* Returns the number of fields that the delimiter gives at least nine of ten lines, or 0. */
static int64_t even_field_count(const st_dialect *dialect, const st_first_lines *lines) {
    int frequency;
    const int64_t usual = st_first_lines_usual_count(dialect, lines, 0, &frequency);
    const int odd_lines = lines->count - frequency;
    return usual > 1 && (10 * odd_lines <= lines->count || (odd_lines == 1 && frequency > 2)) ? usual : 0;
}

/*
 * Whether the commas may all belong to numbers or timestamps: most lines have them only between digits. Some prose is no reason against
 * that, but a word in place of the digits is, as in 2024,timeout.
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
 * Whether the commas between digits look like those of formatted numbers or timestamps: each has at most three digits before it, and all
 * have equally many after it. That of 2000,1000 may as well be a delimiter.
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

/* Whether line 1 names the columns that the mark gives. Without numbers below it, it must not fit the words of the rows as well. */
OWN_FRAME int has_own_header(const ranked_cells *marked, const st_dialect *blanks, const st_first_lines *words) {
    st_dialect unlimited = *blanks;
    int frequency;
    unlimited.fields = 0;
    const int64_t count = st_first_lines_width(&unlimited, words, 0);
    const int fits_rows = count == st_first_lines_usual_count(&unlimited, words, 1, &frequency);
    return marked->have_names && (count == 1 || (!st_line_has_value(&unlimited, words, 0) && (marked->numbers > 0 || !fits_rows)));
}

/* A bad quote hides the lines after it, so the two readings cannot be compared. If those before it fit, the reader reports it. */
static int is_table_up_to_bad_quote(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect) {
    const int has_bad_quote = lines->stopped == ST_PLAIN_TEXT_AFTER_QUOTE || lines->stopped == ST_PLAIN_OPEN_QUOTE;
    if (!has_bad_quote || !is_common(dialect, lines)) return 0;
    const ranked_cells marked = look_at_ranked(options, lines, dialect, dialect->delimiter);
    return marked.is_there && (marked.count == 0 || marked.numbers > 0);
}

/* Returns the ranked column of a table below a few titles, if it has numbers and no commas within numbers. Otherwise is_there is 0. */
OWN_FRAME ranked_cells look_below_titles(const st_delimited_options *options, st_plain_text text, const st_first_lines *lines,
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
    const ranked_cells marked = look_at_ranked(options, &table, &dialect, dialect.delimiter);
    return marked.has_bare && has_some_numbers(&marked) ? marked : none;
}

/* Titles with spaces make a file look whitespace-delimited. A name finds the header below them later, but a position would not. */
OWN_FRAME void try_marks_below_titles(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines,
                                      st_dialect *dialect) {
    for (const char *mark = ",;|\t"; *mark != '\0' && is_position(options->column); mark++) {
        const int is_in_line_1 = memchr(lines->text + lines->records[0].start, *mark, lines->records[0].length) != NULL;
        const st_plain_record *const last = &lines->records[lines->count - 1];
        if (is_in_line_1 || memchr(lines->text + last->start, *mark, last->length) == NULL) continue;
        st_dialect marks = *dialect;
        st_first_lines split;
        st_first_lines_split(&marks, *mark, *mark == '\t' ? ST_QUOTES_TSV : ST_QUOTES_CSV, text, &split);
        if (!look_below_titles(options, *text, &split, &marks).have_names) continue;
        *lines = split;
        *dialect = marks;
        return;
    }
}

static void note_split(st_dialect *dialect) {
    st_dialect_note(dialect, "fields were split at \"%c\"; options.delimiter blanks splits at whitespace", dialect->delimiter);
}

/* Whether commas cut what look like numbers or timestamps in a file without a header, whose ranked words have other numbers. */
static int may_cut_values(const st_delimited_options *options, const st_first_lines *lines, const ranked_cells *parted,
                          const st_dialect *marks) {
    if (marks->delimiter != ',' || !has_some_numbers(parted) || parted->are_short || !parted->are_moved) return 0;
    const int64_t fields = even_field_count(marks, lines);
    return fields > 0 && may_be_within_numbers(marks, lines, fields) && have_one_format(lines) &&
           !look_at_ranked(options, lines, marks, ',').have_names;
}

/* Compares what the detected delimiter and whitespace make of the ranked column. */
OWN_FRAME void weigh_blanks(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    const char mark = dialect->delimiter;
    st_delimited_options own = *options;
    st_dialect blanks = *dialect;
    st_first_lines other = {0};
    own.delimiter = ST_DELIMITER_BLANKS;
    if (is_table_up_to_bad_quote(options, lines, dialect)) return;
    st_separator_find(&own, text, &blanks);
    st_first_lines_read(&blanks, text, &other);
    if (!may_be_ranked(options, &other, &blanks)) return;
    const ranked_cells parted = look_at_ranked(options, &other, &blanks, mark);
    if (!has_numbers(&parted) || parted.are_short) {
        if (are_few_enough(options, lines, &parted, &blanks, dialect)) {
            *lines = other;
            *dialect = blanks;
        } else if (may_cut_values(options, lines, &parted, dialect)) {
            note_split(dialect);
        }
        return;
    }
    const ranked_cells marked = look_at_ranked(options, lines, dialect, mark);
    const int has_header = marked.have_names && parted.have_names;
    /* Tabs that delimit a header and its rows are real: spaces may not pick a number from another place in the row. */
    if (mark == '\t' && has_header && parted.are_moved && is_common(dialect, lines)) return;
    if (!marked.is_there && parted.are_moved && look_below_titles(options, *text, lines, dialect).is_there) return;
    const int64_t even_fields = marked.is_there ? even_field_count(dialect, lines) : 0;
    /* Spaces may take the first word of each cell, as of "5 kg" and of `uniq -c`, unless the other cells are numbers as they are. */
    const int takes_other_values = parted.are_moved || parted.column != marked.column || marked.has_bare;
    /* A column that the header names is that column, whatever its cells hold. */
    const int is_named = marked.have_names && !is_position(options->column) && is_common(dialect, lines);
    if (is_named && takes_other_values && (mark != '\t' || even_fields > 0)) return;
    /* A delimiter that splits the lines alike stays. Text in the ranked column is then an error in those cells. */
    const int is_delimiter =
        even_fields > 0 && takes_other_values && !parted.have_mark && !may_be_within_numbers(dialect, lines, even_fields);
    if (is_delimiter && parted.are_moved && has_own_header(&marked, &blanks, &other)) return;
    /* Where the ranked words have no mark, they are no numbers with commas, and a few text cells must not tip the balance. */
    const int text_cells = even_fields > 0 && has_numbers(&marked) && !parted.any_mark ? marked.count - marked.numbers : 0;
    const value_counts between_blanks = count_values(&blanks, &other, mark), between_marks = count_values(dialect, lines, mark);
    const int is_beside = is_beside_blanks(dialect, lines), has_more = between_blanks.cells > between_marks.cells + text_cells;
    const int are_clean = between_marks.cells == between_marks.all || between_marks.cells > between_blanks.values;
    const int are_marks = mark == '\t' || marked.have_names || parted.follow_sign || (is_beside && !has_more) || are_clean;
    const int are_blanks = (has_more && !is_beside) || (parted.have_mark && parted.are_whole);
    /* Whitespace may get a damaged file read, but not by taking the numbers from another place. */
    const int is_readable = has_numbers(&marked) || (marked.is_damaged && parted.are_moved);
    if ((is_delimiter && has_some_numbers(&marked)) || (is_readable && (are_marks || !are_blanks))) {
        if (!are_marks && marked.fields > 1) note_split(dialect);
        return;
    }
    const int is_count = are_indented(lines) && strcmp(options->column, "1") == 0;
    const int looks_real = mark == '\t' ? !is_count : has_header || parted.follow_sign;
    const int may_fill_later = is_delimiter && parted.are_moved && (marked.numbers > 0 || marked.count == 0);
    const int is_doubtful = marked.is_there ? may_fill_later || (looks_real && is_common(dialect, lines)) : are_marks;
    const int are_commas_declared = options->decimal == ',' || options->thousands == ',';
    const int has_other_numbers = mark == ',' && even_fields > 0 && has_some_numbers(&marked) && parted.are_moved && !parted.have_mark;
    const int may_be_csv = has_other_numbers && !are_commas_declared && !have_one_format(lines);
    *lines = other;
    *dialect = blanks;
    if (may_be_csv)
        st_dialect_note(dialect, "fields were split at whitespace; options.delimiter , splits lines at commas");
    else if (is_doubtful)
        st_dialect_note(dialect, "fields were split at whitespace, because %s gives no %s; options.delimiter overrides this",
                        mark == '\t' ? "a tab" : (const char[]){'"', mark, '"', '\0'}, marked.is_there ? "numbers" : "such column");
}

void st_blanks_try(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    if (dialect->delimiter == 0 || options->column == NULL || !st_cells_are_numbers(options->cells) || options->thousands == ' ') return;
    if (dialect->delimiter == ' ')
        try_marks_below_titles(options, text, lines, dialect);
    else
        weigh_blanks(options, text, lines, dialect);
}
