/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_header.c - detects whether line 1 is a header, and how many fields the lines have.
 *
 * Each column votes. A name above numbers suggests a header, and a number above numbers suggests a record.
 *
 *     name,score        ann,7         4.0K,logs        country,2021,2022            id,7,note
 *     ann,7             bob,9         512,tmp          A,10,20                      5,8,9
 *     header            record        record           header: consecutive years    mixed: the majority wins, with a note
 *
 * A file with only text gives no such evidence. If its records are only counted by group, line 1 is a record if its key recurs below.
 */
#include <math.h>
#include <string.h>

#include "delimited/durations.h"
#include "delimited/first_lines.h"

typedef struct column_counts {
    uint8_t kinds[ST_LOOKS_KINDS]; /* for each ST_LOOKS_* class, the number of such cells below line 1 */
    uint8_t years, fractions;      /* how many of the column's numbers could be years, and how many are not integers */
} column_counts;

typedef struct line_1 {
    int64_t count; /* the number of fields; the arrays below describe only the first ST_FIRST_COLUMNS of them */
    size_t bytes;  /* the total length of these first fields, without their quotes */
    uint8_t kinds[ST_FIRST_COLUMNS];
    uint8_t words[ST_FIRST_COLUMNS];     /* 1 if the field is clearly a name, unlike 12h or 1O5, which may be malformed numbers */
    uint8_t durations[ST_FIRST_COLUMNS]; /* 1 if the field is a duration, such as 12h */
    double numbers[ST_FIRST_COLUMNS];
} line_1;

static int is_name(int kind) { return kind == ST_LOOKS_NAME || kind == ST_LOOKS_MEASURED; }

static int is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (unsigned char)c >= 0x80; }

static double read_number(const st_dialect *dialect, const st_plain_field *field) {
    double value = 0.5; /* the result for a number that cannot be parsed yet, such as 1,5; it counts as a fraction, and not as a year */
    uint32_t rest;
    st_cell_read(&dialect->cells, field->text, field->length, &value, &rest);
    return value;
}

/* Whether a field is clearly a name: it is quoted, or has a letter before any digit. An ISO 8601 duration such as P1Y does not count. */
static int is_word(const st_plain_field *field) {
    size_t at = 0;
    if (st_duration_is_period(field->text, field->length)) return 0;
    while (at < field->length && strchr("0123456789", field->text[at]) == NULL && !is_letter(field->text[at])) at++;
    return field->is_quoted || (at < field->length && is_letter(field->text[at]));
}

/*
 * Returns the number of leading columns that may vote. Whitespace-delimited lines with differing word counts probably end in free text, so
 * only the words before the last word of the shortest line count then.
 */
static int64_t count_columns(const st_dialect *dialect, const st_first_lines *lines) {
    int64_t least = st_first_lines_width(dialect, lines, 0);
    int is_even = 1;
    if (dialect->delimiter != ' ') return least;
    for (int at = 1; at < lines->count; at++) {
        const int64_t count = st_first_lines_width(dialect, lines, at);
        is_even = is_even && count == least;
        if (count < least) least = count;
    }
    return is_even || least == 1 ? least : least - 1;
}

static void read_line_1(const st_dialect *dialect, const st_first_lines *lines, line_1 *line) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, 0);
    st_plain_field field;
    line->count = st_first_lines_width(dialect, lines, 0);
    line->bytes = 0;
    for (int i = 0; i < ST_FIRST_COLUMNS && st_plain_fields_next(&fields, &field); i++) {
        line->bytes += field.length;
        line->kinds[i] = (uint8_t)st_cell_classify(&dialect->cells, &field);
        line->words[i] = is_name(line->kinds[i]) && is_word(&field);
        double seconds;
        line->durations[i] =
            line->kinds[i] == ST_LOOKS_MEASURED && st_duration_read(field.text, field.length, dialect->cells.decimal, 0, &seconds);
        line->numbers[i] = line->kinds[i] == ST_LOOKS_NUMBER ? read_number(dialect, &field) : 0;
    }
}

static void read_below(const st_dialect *dialect, const st_first_lines *lines, column_counts *columns) {
    memset(columns, 0, ST_FIRST_COLUMNS * sizeof *columns);
    for (int at = 1; at < lines->count; at++) {
        st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
        st_plain_field field;
        for (int i = 0; i < ST_FIRST_COLUMNS && st_plain_fields_next(&fields, &field); i++) {
            const int kind = st_cell_classify(&dialect->cells, &field);
            columns[i].kinds[kind]++;
            if (kind != ST_LOOKS_NUMBER) continue;
            const double number = read_number(dialect, &field);
            if (st_is_year(number)) columns[i].years++;
            if (trunc(number) != number) columns[i].fractions++;
        }
    }
}

static int sampled_fields(const line_1 *line) { return line->count < ST_FIRST_COLUMNS ? (int)line->count : ST_FIRST_COLUMNS; }

/* Whether the first field is missing only in line 1, as the name of a pandas index is. */
static int has_index(const line_1 *line, const column_counts *columns) {
    return line->kinds[0] == ST_LOOKS_MISSING && columns[0].kinds[ST_LOOKS_MISSING] == 0;
}

/* Whether line 1 is ",0", which pandas writes above a Series without a name. Each further level of the index adds a comma. */
static int is_unnamed_series(const line_1 *line, const column_counts *columns) {
    const int last = sampled_fields(line) - 1;
    return last > 0 && line->bytes == 1 && has_index(line, columns) && line->kinds[last] == ST_LOOKS_NUMBER && line->numbers[last] == 0;
}

/*
 * Whether the numbers in line 1 are a sequence of column names. There are two such cases:
 * - Consecutive years, as in "country,2021,2022", above numbers that are mostly not years.
 * - 0, 1, 2, ..., which are pandas' default names. They must be above fractions, or follow the empty name of an index, as in ",0,1".
 */
static int has_series(const line_1 *line, const column_counts *columns) {
    int count = 0, years = 0, others = 0, fractions = 0;
    double first = 0, step = 0, last = 0;
    for (int i = 0; i < sampled_fields(line); i++) {
        if (line->kinds[i] != ST_LOOKS_NUMBER) continue;
        const double number = line->numbers[i];
        if (count == 0) first = number;
        if (count == 1) step = number - last;
        if (count > 0 && (number - last != step || (step != 1 && step != -1))) return 0;
        last = number;
        count++;
        years += st_is_year(number);
        others += 2 * columns[i].years < columns[i].kinds[ST_LOOKS_NUMBER];
        fractions += 2 * columns[i].fractions > columns[i].kinds[ST_LOOKS_NUMBER];
    }
    if (count < 2) return is_unnamed_series(line, columns);
    if (years == count) return others == count;
    return first == 0 && step == 1 && (has_index(line, columns) || (count > 2 && fractions == count));
}

/*
 * A column's vote is 1 for a header, -1 against a header, 0 for no evidence, or DATE_ABOVE_NUMBERS. A date above numbers, as in
 * "country,1/22/20", counts as a vote for a header only if no other column votes against one.
 */
enum { DATE_ABOVE_NUMBERS = 2 };

static int column_vote(int kind, const column_counts *below, int is_series) {
    const int measured = below->kinds[ST_LOOKS_MEASURED], sizes = below->kinds[ST_LOOKS_SIZE] + measured;
    const int numbers = below->kinds[ST_LOOKS_NUMBER], dates = below->kinds[ST_LOOKS_DATE];
    const int all = numbers + sizes + dates + below->kinds[ST_LOOKS_NAME] + below->kinds[ST_LOOKS_SIGNS];
    if (2 * (numbers + sizes + dates) <= all) return 0;
    if (kind == ST_LOOKS_MEASURED) return measured > 0 ? -1 : 1;
    if (kind == ST_LOOKS_NAME) return 1;
    if (kind == ST_LOOKS_DATE) return 2 * dates > all ? -1 : DATE_ABOVE_NUMBERS;
    if (kind == ST_LOOKS_NUMBER && is_series) return 1;
    return (kind == ST_LOOKS_NUMBER || kind == ST_LOOKS_SIZE) && 2 * (numbers + sizes) > all ? -1 : 0;
}

/*
 * Whether the ranked field of line 1 is a number that must be data, and not a name. A number may be a name if it is part of a sequence of
 * names (is_series), or if it is a year above numbers that are not years. is_word says that the position counts words from the end of each
 * line, in which case `columns` does not describe the cells below it.
 */
static int is_ranked_number(const line_1 *line, const column_counts *columns, int64_t ranked, int is_word, int is_series) {
    if (ranked < 0 || ranked >= sampled_fields(line) || is_series) return 0;
    const int kind = line->kinds[ranked], numbers = is_word || columns[ranked].kinds[ST_LOOKS_NUMBER] > 0;
    if (kind != ST_LOOKS_NUMBER) return is_word && (kind == ST_LOOKS_SIZE || kind == ST_LOOKS_MEASURED);
    return !st_is_year(line->numbers[ranked]) || !numbers || (!is_word && columns[ranked].years > 0);
}

/* Whether the ranked field of line 1 has a unit, as cells below it do, or is a duration such as 12h and the line's only field. */
static int is_ranked_measure(const line_1 *line, const column_counts *columns, int64_t ranked) {
    if (ranked < 0 || ranked >= sampled_fields(line) || line->kinds[ranked] != ST_LOOKS_MEASURED) return 0;
    return columns[ranked].kinds[ST_LOOKS_MEASURED] > 0 || (line->durations[ranked] && line->count == 1);
}

/* Returns the trimmed text that record `at` has in the grouping column dialect->columns[key]. It is empty if the record is too short. */
static st_plain_field key_of(const st_dialect *dialect, const st_first_lines *lines, int at, int key) {
    st_plain_field line = st_line_at(lines, at), field = st_field_at(dialect, lines, at, dialect->columns[key]);
    if (dialect->takes[key] != ST_TAKES_FIELD && !field.is_quoted) field.length = (size_t)(line.text + line.length - field.text);
    st_trim_blanks(&field.text, &field.length);
    return field;
}

/* Whether any later one of the first records has the same text as line 1 in all columns of options.by. */
OWN_FRAME int key_recurs(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *from) {
    st_dialect dialect = *from;
    dialect.fields = st_first_lines_width(from, lines, 0);
    if (st_columns_find(options, "", lines, &dialect) != ST_OK) return 0;
    dialect.fields = from->fields;
    for (int at = 1; at < lines->count; at++) {
        int compared = 0, equal = 0;
        for (int key = dialect.show_count; key < dialect.show_count + dialect.by_count; key++) {
            if (dialect.columns[key] == ST_COLUMN_FILE) continue;
            const st_plain_field first = key_of(&dialect, lines, 0, key), other = key_of(&dialect, lines, at, key);
            compared++;
            equal += first.length == other.length && memcmp(first.text, other.text, first.length) == 0;
        }
        if (compared > 0 && equal == compared) return 1;
    }
    return 0;
}

static int decide(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    line_1 line = {0};
    column_counts columns[ST_FIRST_COLUMNS];
    read_line_1(dialect, lines, &line);
    read_below(dialect, lines, columns);
    const int is_series = has_series(&line, columns);
    const int64_t compared = count_columns(dialect, lines);
    int is_word = 0;
    const int64_t ranked = st_columns_ranked(options, lines, dialect, &is_word);
    const int is_number = is_ranked_number(&line, columns, ranked, is_word, is_series);
    if (is_word && is_number) return 0;
    int for_header = 0, against = 0, names = 0, dates = 0, words = 0;
    for (int i = 0; i < sampled_fields(&line); i++) {
        const int vote = i < compared ? column_vote(line.kinds[i], &columns[i], is_series) : 0;
        for_header += vote == 1;
        dates += vote == DATE_ABOVE_NUMBERS;
        against += vote < 0;
        names += is_name(line.kinds[i]);
        words += line.words[i];
    }
    if (against == 0) for_header += dates;
    const int is_counted = options->cells == ST_CELLS_NONE && options->by != NULL;
    if (is_counted && (for_header == 0 || line.count == 1) && key_recurs(options, lines, dialect)) return 0;
    if (for_header == 0 && against == 0) {
        const int are_names = names == sampled_fields(&line) && !is_ranked_measure(&line, columns, ranked);
        if (are_names && is_counted) dialect->doubtful_header = lines->records[0].line;
        return are_names;
    }
    const int has_header = for_header > against && !is_number;
    /* A duration such as 12h can be a column name in a delimited table, but in whitespace-delimited text it may well be a log's value. */
    const int may_be_log = dialect->delimiter == ' ' && ranked >= 0 && ranked < sampled_fields(&line) && line.durations[ranked];
    const int may_be_record = (words == 0 && !is_series) || may_be_log || is_unnamed_series(&line, columns);
    if ((for_header > 0 && against > 0) || (has_header && may_be_record))
        st_dialect_note(dialect, "line %lld was taken as %s; options.header %s takes it as %s", (long long)lines->records[0].line,
                        has_header ? "the header" : "a record", has_header ? "no" : "yes", has_header ? "a record" : "the header");
    return has_header;
}

/* ---- R's tables, whose header does not name the first field ---- */

/* Whether the last two fields of a comma-delimited record could be one number with a thousands separator, as in 1,234. */
static int ends_in_thousands(const st_dialect *dialect, const st_first_lines *lines, int at) {
    const st_plain_field field = st_field_at(dialect, lines, at, -1), before = st_field_at(dialect, lines, at, -2);
    return field.length == 3 && !field.is_quoted && !before.is_quoted && st_number_marks(&field, NULL) == ST_MARKS_NONE &&
           st_number_marks(&before, NULL) == ST_MARKS_NONE;
}

/*
 * Whether the first two fields of a record could be one number with a decimal comma, as in 12,5 and 1.234,50. They are not if the first
 * field equals the row's number, because R's default row names are 1, 2, 3 and so on.
 */
static int could_be_fraction(const st_dialect *dialect, const st_first_lines *lines, int at) {
    const st_plain_field whole = st_field_at(dialect, lines, at, 0), fraction = st_field_at(dialect, lines, at, 1);
    if (whole.is_quoted || fraction.is_quoted || read_number(dialect, &whole) == at) return 0;
    const st_plain_field both = {.text = whole.text, .length = (size_t)(fraction.text + fraction.length - whole.text)};
    return st_number_marks(&both, NULL) == ST_MARKS_DECIMAL_COMMA;
}

/*
 * Whether a whitespace-delimited table, whose rows have one more word than its header, looks like R's output. The extra word could also
 * come from a cell that contains a space, as in the output of `ps`. So the table must either use quotes, or have single spaces between its
 * names. In the second case, the rows must also all end in a number, or start with the row names 1, 2, 3 and so on.
 */
static int looks_like_row_names(const st_dialect *dialect, const st_first_lines *lines) {
    int ends_in_number = 1, is_counted = 1;
    if (dialect->quotes == ST_QUOTES_LINE) return 1;
    if (st_first_lines_are_aligned(lines)) return 0;
    for (int at = 1; at < lines->count; at++) {
        const st_plain_field first = st_field_at(dialect, lines, at, 0), last = st_field_at(dialect, lines, at, -1);
        is_counted = is_counted && read_number(dialect, &first) == at;
        ends_in_number = ends_in_number && st_cell_classify(&dialect->cells, &last) <= ST_LOOKS_NUMBER;
    }
    return ends_in_number || is_counted;
}

/*
 * Whether the header is indented past the first field of every row, which leaves that column unnamed. `free` and pandas print such tables:
 *
 *           total     used
 *     Mem:     42        7
 */
static int leaves_first_unnamed(const st_dialect *dialect, const st_first_lines *lines, int64_t names) {
    if (dialect->delimiter != ' ') return 0;
    const size_t indent = (size_t)(st_field_at(dialect, lines, 0, 0).text - st_line_at(lines, 0).text);
    int is_wider = 0;
    for (int at = 1; at < lines->count; at++) {
        const st_plain_field label = st_field_at(dialect, lines, at, 0);
        if ((size_t)(label.text - st_line_at(lines, at).text) + label.length > indent) return 0;
        is_wider |= st_first_lines_filled(dialect, lines, at) > names;
    }
    return is_wider;
}

static int has_row_names(const st_dialect *dialect, const st_first_lines *lines) {
    int thousands = 0, fractions = 0;
    const int64_t names = st_first_lines_width(dialect, lines, 0);
    st_plain_fields fields = st_first_lines_fields(dialect, lines, 0);
    st_plain_field field;
    if (lines->count < 2) return 0;
    while (st_plain_fields_next(&fields, &field))
        if (!field.is_quoted && !is_name(st_cell_classify(&dialect->cells, &field))) return 0;
    if (leaves_first_unnamed(dialect, lines, names)) return 1;
    for (int at = 1; at < lines->count; at++) {
        if (st_first_lines_filled(dialect, lines, at) != names + 1) return 0;
        thousands += dialect->delimiter == ',' && ends_in_thousands(dialect, lines, at);
        fractions += dialect->delimiter == ',' && names == 1 && could_be_fraction(dialect, lines, at);
    }
    if (fractions > 0) return 0;
    if (thousands == lines->count - 1) return 0;
    return dialect->delimiter != ' ' || looks_like_row_names(dialect, lines);
}

/* Whether the table is aligned, with one column more than the header has words, and all rows fit. The row names then need no note. */
static int are_below_names(const st_alignment *alignment, const st_first_lines *lines) {
    int are_below = alignment->count + alignment->has_margin == 1 + st_words_at(lines, 0);
    for (int at = 1; at < lines->count && are_below; at++) {
        st_plain_field row = st_line_at(lines, at);
        are_below = st_aligned_cell(alignment, alignment->count - 1, &row.text, &row.length);
    }
    return are_below;
}

void st_header_find(const st_delimited_options *options, const st_first_lines *lines, int is_named, st_dialect *dialect) {
    dialect->has_row_names = options->header != ST_HEADER_NO && has_row_names(dialect, lines);
    dialect->has_header = options->header == ST_HEADER_YES || is_named || dialect->has_row_names;
    if (options->header == ST_HEADER_NO) dialect->has_header = 0;
    if (options->header == ST_HEADER_AUTO && !dialect->has_header) dialect->has_header = decide(options, lines, dialect);
    if (dialect->has_row_names && !are_below_names(&dialect->alignment, lines))
        st_dialect_note(
            dialect,
            "the names of line %lld were taken to begin with field 2, as the lines below have one field more; options.header no "
            "takes it as a record",
            (long long)lines->records[0].line);
    dialect->fields = st_first_lines_width(dialect, lines, 0) + dialect->has_row_names;
    if (dialect->delimiter != ' ' || dialect->has_header) return;
    int64_t most = 0;
    dialect->fields = 0; /* no limit while counting, or the last field would absorb the remaining words */
    for (int at = 0; at < lines->count; at++) {
        const int64_t count = st_first_lines_width(dialect, lines, at);
        if (count > most) most = count;
    }
    dialect->fields = most;
}
