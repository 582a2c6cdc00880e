/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cross_checks.c - checks how a printed table was split, by comparing the result with other ways to find its cells, such as counting words
 * or following the alignment. The checks do not depend on which tool printed the table.
 */
#include <stdlib.h>

#include "base/fail.h"
#include "delimited/durations.h"
#include "delimited/first_lines.h"

static int overlap(st_plain_field a, st_plain_field b) { return a.text < b.text + b.length && b.text < a.text + a.length; }

/*
 * Whether the dialect `reading` gives the ranked column more numbers than text cells below line 1. One number is enough with ST_MISSING_ANY
 * or options.null, and none is needed if the column is not numeric.
 */
static int finds_numbers(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *reading) {
    int numbers = 0, texts = 0;
    if (!st_cells_are_numbers(options->cells)) return 1;
    for (int at = 1; at < lines->count; at++) {
        st_plain_field cell;
        if (!st_first_lines_ranked(reading, lines, at, &cell) || st_cell_classify(&reading->cells, &cell) == ST_LOOKS_MISSING) continue;
        const int is_number = st_cell_is_number(&reading->cells, &cell);
        numbers += is_number;
        texts += !is_number;
    }
    return numbers > texts || (numbers > 0 && (options->missing == ST_MISSING_ANY || options->null != NULL));
}

/*
 * Returns the column of the dialect `table` whose text overlaps the word at `position`, or -1 if none does. If the rows disagree, and any
 * of them gives the column `expected`, that one is returned.
 */
static int64_t locate_word(const st_first_lines *lines, int64_t position, const st_dialect *table, int64_t expected) {
    int64_t found = -1;
    for (int at = lines->count - 1; at > 0; at--) {
        st_plain_fields cells = st_first_lines_fields(table, lines, at);
        for (st_plain_field cell, own = st_field_at(&st_words, lines, at, position); st_plain_fields_next(&cells, &cell);) {
            if (!overlap(own, cell)) continue;
            found = cells.count - 1;
            if (found == expected) return found;
        }
    }
    return found;
}

void st_position_check(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (dialect->delimiter != ' ' || dialect->bars > 0 || !dialect->has_header || !st_has_position(options->column)) return;
    st_dialect words = {.delimiter = ' ', .line_end = '\n', .cells = dialect->cells}, fixed_width = *dialect;
    st_alignment_evidence evidence = {0};
    if (!dialect->is_placed && !dialect->has_rules) st_alignment_find(options, lines, &dialect->cells, &fixed_width.alignment, &evidence);
    if (!dialect->is_placed && (!evidence.is_tidy || evidence.clear_columns < fixed_width.alignment.count)) return;
    const int64_t position = strtoll(options->column, NULL, 10);
    words.column = position - (position > 0);
    fixed_width.column = position > 0 ? words.column : fixed_width.alignment.count + position;
    if (dialect->column != (dialect->is_placed ? fixed_width.column : words.column)) return; /* the option matched a name, such as 2022 */
    fixed_width.is_placed = 1;
    fixed_width.fields = fixed_width.alignment.count;
    fixed_width.has_row_names = fixed_width.takes[ST_DIALECT_COLUMNS] = 0;
    if (!finds_numbers(options, lines, &words) || !finds_numbers(options, lines, &fixed_width)) return;
    const int64_t columns[] = {locate_word(lines, words.column, &fixed_width, fixed_width.column), fixed_width.column};
    if (columns[0] != columns[1]) st_position_note(lines, &fixed_width, columns[dialect->is_placed], columns[!dialect->is_placed], dialect);
}

/*
 * Returns the word of `row` that starts (side is ST_ALIGN_LEFT) or ends (ST_ALIGN_RIGHT) exactly `edge` characters into the row. Returns an
 * empty field if there is no such word.
 */
static st_plain_field word_at_edge(st_plain_field row, size_t edge, int side) {
    size_t at = 0, offset = 0;
    while (at < row.length && offset < edge) offset += st_aligned_step(ST_PAD_CHARACTERS, row.text, row.length, &at);
    size_t start = at, end = at;
    while (start > 0 && !st_is_blank(row.text[start - 1])) start--;
    while (end < row.length && !st_is_blank(row.text[end])) end++;
    const int is_at_edge = offset == edge && at == (side == ST_ALIGN_LEFT ? start : end);
    return (st_plain_field){.text = row.text + start, .length = is_at_edge ? end - start : 0};
}

static bool is_in_ranked_cell(const st_first_lines *lines, const st_dialect *dialect, int at, st_plain_field word) {
    const st_plain_field row = st_line_at(lines, at);
    st_plain_field cell;
    if (!st_first_lines_ranked(dialect, lines, at, &cell)) return false;
    if (dialect->takes[ST_DIALECT_COLUMNS] == ST_TAKES_DURATION)
        cell.length = st_duration_end(cell.text, (size_t)(row.text + row.length - cell.text), cell.length);
    return overlap(word, cell);
}

/*
 * Checks whether at least 90% of the rows have a number that starts or ends at offset `edge`, as in word_at_edge. If so, returns the line
 * number of the first row in which that number is not the ranked cell. Returns 0 if the check fails or there is no such row.
 */
static int64_t find_unranked(const st_first_lines *lines, const st_dialect *dialect, size_t edge, int side) {
    int64_t line = 0, misses = 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        const st_plain_field word = word_at_edge(st_line_at(lines, at), edge, side);
        const int is_number = word.length > 0 && st_cell_classify(&dialect->cells, &word) <= ST_LOOKS_SIZE;
        if (!is_number && 10 * ++misses > lines->count - dialect->has_header) return 0;
        if (!is_number || line > 0 || is_in_ranked_cell(lines, dialect, at, word)) continue;
        /* Do not report a row that has exactly one word for each column. It is split correctly, and is only misaligned. */
        if (st_first_lines_width(&st_words, lines, at) != dialect->alignment.count) line = lines->records[at].line;
    }
    return line;
}

st_status st_edges_check(const st_delimited_options *options, const char *file, const st_first_lines *lines, st_dialect *dialect) {
    size_t previous[] = {[ST_ALIGN_LEFT] = SIZE_MAX, [ST_ALIGN_RIGHT] = SIZE_MAX};
    long long line = 0;
    int even_lines;
    if (dialect->delimiter != ' ' || dialect->alignment.is_boxed || !st_cells_are_numbers(options->cells)) return ST_OK;
    st_first_lines_usual_count(&st_words, lines, dialect->has_row_names, &even_lines);
    /* If all lines have the same number of words, none is shifted, and any other number that lines up does so by chance. */
    if (even_lines == lines->count - dialect->has_row_names) return ST_OK;
    /*
     * Try both edges of each ranked cell. If the column was selected by name, start with that name in the header, since its edges can
     * reveal a shift that is the same in all rows.
     */
    for (int at = dialect->has_header && st_has_position(options->column); at < lines->count && line == 0; at++) {
        const st_plain_field row = st_line_at(lines, at);
        const int64_t position = dialect->column - (at == 0 && dialect->has_row_names);
        const st_plain_field cell = st_field_at(position < 0 ? &st_words : dialect, lines, at, position);
        if (cell.length == 0 || !st_has_padding(row.text, row.length)) continue;
        for (int side = ST_ALIGN_LEFT; side <= ST_ALIGN_RIGHT && line == 0; side++) {
            const size_t edge = st_count_characters(row.text, (size_t)(cell.text - row.text) + (side == ST_ALIGN_RIGHT ? cell.length : 0));
            if (edge != previous[side]) line = find_unranked(lines, dialect, edge, side);
            previous[side] = edge;
        }
    }
    if (line > 0 && dialect->has_header && dialect->fields > ST_ALIGNED_COLUMNS)
        return st_fail(ST_E_FORMAT,
                       "%s, line %lld: a name or a cell before \"%s\" has spaces or is empty, which is supported in tables of up to %d "
                       "columns; export CSV",
                       file, line, dialect->column_name, ST_ALIGNED_COLUMNS);
    if (line > 0)
        st_dialect_note(dialect, "line %lld has a number that lines up with the ranked column, but was not ranked; export CSV", line);
    return ST_OK;
}
