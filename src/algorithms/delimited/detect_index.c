/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * detect_index.c - detects the line in which pandas prints the name of an index, as in the results of groupby and value_counts.
 *
 *               qty   price        year      2020  2021        city
 *     city                         city                        Oslo        2
 *     New York   31  153.39        New York    90     5        New York    1
 *     a frame                      a pivot table               a series
 */
#include <string.h>

#include "base/min_max.h"
#include "delimited/first_lines.h"

static st_plain_field trimmed_line(const st_first_lines *lines, int at) {
    st_plain_field line = st_line_at(lines, at);
    while (line.length > 0 && line.text[line.length - 1] == ' ') line.length--;
    return line;
}

/* Whether line 2 is a name that ends to the left of line 1's first word, like the index name of a pandas data frame. */
static int may_be_frame(const st_first_lines *lines, const st_cell_rules *rules) {
    const st_plain_field header = trimmed_line(lines, 0), names = trimmed_line(lines, 1);
    size_t indent = 0;
    while (indent < header.length && header.text[indent] == ' ') indent++;
    return lines->count > 2 && indent > 0 && st_count_characters(names.text, names.length) < indent &&
           st_cell_classify(rules, &names) == ST_LOOKS_NAME;
}

int st_may_be_pivot_table(const st_first_lines *lines, const st_cell_rules *rules) {
    if (lines->count < 3) return 0;
    const st_plain_field header = trimmed_line(lines, 0), name = trimmed_line(lines, 1);
    return name.length < lines->records[1].length && !st_has_padding(name.text, name.length) &&
           st_count_characters(name.text, lines->records[1].length) == st_count_characters(header.text, header.length) &&
           st_cell_classify(rules, &name) == ST_LOOKS_NAME;
}

/* Whether the text may be a pandas series: line 1 is a single name, and at least three spaces precede the last word of line 2. */
static int may_be_series(const st_first_lines *lines, const st_cell_rules *rules) {
    const st_plain_field name = trimmed_line(lines, 0), row = trimmed_line(lines, 1);
    size_t value = row.length;
    while (value > 0 && row.text[value - 1] != ' ') value--;
    return value > 3 && memcmp(row.text + value - 3, "   ", 3) == 0 && !st_has_padding(name.text, name.length) &&
           st_cell_classify(rules, &name) == ST_LOOKS_NAME;
}

/*
 * Whether options.show or options.by selects an index column that has an empty cell. In a multi-level index, pandas leaves a label blank if
 * it repeats the one above.
 */
static int has_blank_labels(const st_first_lines *lines, const st_dialect *resolved) {
    for (int i = 0; i < resolved->show_count + resolved->by_count; i++) {
        for (int at = 0; at < lines->count && resolved->columns[i] >= 0; at++) {
            st_plain_field cell = trimmed_line(lines, at);
            st_aligned_field(&resolved->alignment, resolved->columns[i], &cell.text, &cell.length);
            if (at == 0 && cell.length > 0) break;
            if (at > 0 && cell.length == 0) return 1;
        }
    }
    return 0;
}

/* Whether all names in line 1 after the first are ascending years, at least two of them, as in the header of a pandas pivot table. */
static int has_years(const st_first_lines *lines, const st_dialect *dialect) {
    double previous = 1899, value = 0;
    uint32_t rest;
    for (int column = 1; column < dialect->alignment.count; column++) {
        st_plain_field name = trimmed_line(lines, 0);
        st_aligned_field(&dialect->alignment, column, &name.text, &name.length);
        if (name.length != 4 || st_cell_read(&dialect->cells, name.text, name.length, &value, &rest) != ST_CELL_NUMBER) return 0;
        if (value <= previous || value > 2100) return 0;
        previous = value;
    }
    return dialect->alignment.count > 2;
}

/*
 * Whether line 2 is the index name of a pivot table, rather than a record whose other cells are empty. It is if the selected columns exist
 * with that name, and either the column names are years, or a selected column cannot be found without that name.
 */
static int is_pivot_table(const st_delimited_options *options, st_first_lines *lines, const st_dialect *dialect) {
    const st_plain_record names = lines->index_names;
    lines->index_names.length = 0;
    const int needs_name = !st_columns_exist(options, lines, dialect);
    lines->index_names = names;
    return (needs_name || has_years(lines, dialect)) && st_columns_exist(options, lines, dialect);
}

OWN_FRAME int read_frame(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    st_alignment_evidence evidence;
    const int has_blank_corner = may_be_frame(lines, &dialect->cells);
    lines->index_names = lines->records[1];
    st_first_lines_extend_header(dialect, text, 1, lines);
    if (!st_alignment_find(options, lines, &dialect->cells, &dialect->alignment, &evidence) || !evidence.is_tidy) return 0;
    dialect->is_placed = dialect->has_header = 1;
    dialect->fields = dialect->alignment.count;
    if (!has_blank_corner && !is_pivot_table(options, lines, dialect)) return 0;
    st_dialect resolved = *dialect;
    /* If a column is missing but another selected name matches, accept this layout, so that the error message lists the right names. */
    if (st_columns_find(options, "", lines, &resolved) != ST_OK) return st_columns_match_a_name(options, lines, dialect);
    if (resolved.column >= evidence.clear_columns) return 0;
    st_dialect_note(dialect, "line %lld was taken as the name of the index", (long long)lines->index_names.line);
    if (!has_blank_corner && options->header == ST_HEADER_AUTO && !st_columns_match_a_name(options, lines, dialect))
        st_dialect_note(dialect, "line %lld was taken as the header; options.header no overrides this", (long long)lines->records[0].line);
    st_split_column_note(options, lines, &resolved, &evidence, dialect);
    if (has_blank_labels(lines, &resolved))
        st_dialect_note(dialect, "empty cells of the index were not filled from above; pandas prints them after reset_index()");
    return 1;
}

/* Whether line `at` is the last line, and is the footer that pandas prints below a series, such as "Name: count, dtype: int64". */
static int is_footer(const st_first_lines *lines, int at) {
    const st_plain_field line = trimmed_line(lines, at);
    return at + 1 == lines->count && line.length > 6 && (memcmp(line.text, "Name: ", 6) == 0 || memcmp(line.text, "dtype:", 6) == 0);
}

/*
 * Sets `alignment` to the two columns of a pandas series, its labels and its values. Returns 0 unless all rows are equally wide, and each
 * is a label followed by a number, with a gutter of at least three spaces between the columns.
 */
static int align_series(const st_first_lines *lines, const st_cell_rules *rules, st_alignment *alignment) {
    const st_plain_field first = trimmed_line(lines, 1);
    const uint32_t width = st_count_characters(first.text, first.length);
    uint32_t labels_end = 0, values_start = width;
    for (int at = 1; at < lines->count && !is_footer(lines, at); at++) {
        const st_plain_field row = trimmed_line(lines, at);
        size_t value = row.length;
        while (value > 0 && row.text[value - 1] != ' ') value--;
        size_t label = value;
        while (label > 0 && row.text[label - 1] == ' ') label--;
        const st_plain_field number = {.text = row.text + value, .length = row.length - value};
        if (st_count_characters(row.text, row.length) != width || st_has_padding(row.text, label)) return 0;
        if (st_cell_classify(rules, &number) > ST_LOOKS_NUMBER) return 0;
        labels_end = (uint32_t)st_max(labels_end, st_count_characters(row.text, label));
        values_start = (uint32_t)st_min(values_start, st_count_characters(row.text, value));
    }
    if (labels_end == 0 || labels_end + 3 > values_start || width > UINT16_MAX) return 0;
    *alignment = (st_alignment){.count = 2, .padding = ST_PAD_CHARACTERS};
    alignment->columns[0] = (st_aligned_column){.end = (uint16_t)labels_end, .sides = ST_ALIGN_LEFT};
    alignment->columns[1] = (st_aligned_column){.gutter = (uint16_t)labels_end,
                                                .gutter_end = (uint16_t)values_start,
                                                .start = (uint16_t)values_start,
                                                .end = (uint16_t)width,
                                                .sides = ST_ALIGN_RIGHT};
    return 1;
}

/* Whether the second word of every row is a number that belongs to the label, like 12 in "Hall 12    7". */
static int do_labels_have_numbers(const st_first_lines *lines, const st_cell_rules *rules) {
    for (int at = 1; at < lines->count && !is_footer(lines, at); at++) {
        const st_plain_field word = st_field_at(&st_words, lines, at, 1);
        if (st_words_at(lines, at) < 3 || st_cell_classify(rules, &word) != ST_LOOKS_NUMBER) return 0;
    }
    return 1;
}

/*
 * Whether line 1 may be an ordinary line of a table, rather than an index name. It may be a record if it ends in a number, and a header if
 * it has as many words as line 2.
 */
static int may_be_row(const st_first_lines *lines, const st_cell_rules *rules) {
    const st_plain_field last = st_field_at(&st_words, lines, 0, -1);
    return st_cell_classify(rules, &last) <= ST_LOOKS_SIZE || st_words_at(lines, 0) == st_words_at(lines, 1);
}

/*
 * Reads the lines as a pandas series, or returns 0. Line 1 could also be a title above another kind of table, so the options must fit a
 * series too: they must rank its values, and may show or group by only its labels.
 */
OWN_FRAME int read_series(const st_delimited_options *options, st_first_lines *lines, st_dialect *dialect) {
    if (options->column == NULL || !align_series(lines, &dialect->cells, &dialect->alignment)) return 0;
    lines->index_names = lines->records[0];
    dialect->is_placed = dialect->has_header = 1;
    dialect->fields = 2;
    if (may_be_row(lines, &dialect->cells) && !st_columns_match_a_name(options, lines, dialect)) return 0;
    st_dialect resolved = *dialect;
    if (st_columns_find(options, "", lines, &resolved) != ST_OK || resolved.column != 1) return 0;
    for (int i = 0; i < resolved.show_count + resolved.by_count; i++)
        if (resolved.columns[i] == 1) return 0;
    if (strcmp(options->column, "2") == 0 && do_labels_have_numbers(lines, &dialect->cells))
        st_dialect_note(dialect, "position 2 was taken as the aligned last column; options.skip_lines %lld counts words instead",
                        (long long)lines->records[0].line);
    return 1;
}

int st_index_names_find(const st_delimited_options *options, const st_plain_text *text, st_first_lines *lines, st_dialect *dialect) {
    if (lines->count < 2 || options->header == ST_HEADER_NO || (options->column == NULL && options->by == NULL)) return 0;
    if (dialect->delimiter == ' ' ? dialect->quotes != ST_QUOTES_NONE : options->delimiter != ST_DELIMITER_AUTO) return 0;
    const int is_frame = may_be_frame(lines, &dialect->cells) || st_may_be_pivot_table(lines, &dialect->cells);
    const int is_delimited = dialect->delimiter != ' ' && dialect->fields > 1;
    if (!is_frame && (is_delimited || !may_be_series(lines, &dialect->cells))) return 0;
    st_dialect blanks = *dialect;
    st_first_lines split;
    blanks.note[0] = '\0';
    st_first_lines_split(&blanks, ' ', ST_QUOTES_NONE, text, &split);
    if (split.count < 2 + is_frame || split.records[1].start != lines->records[1].start) return 0;
    if (!(is_frame ? read_frame(options, text, &split, &blanks) : read_series(options, &split, &blanks))) return 0;
    *lines = split;
    *dialect = blanks;
    return 1;
}
