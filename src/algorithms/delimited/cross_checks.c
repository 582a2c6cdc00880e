/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cross_checks.c - checks the reading of a printed table against other ways to find its cells, without knowing any format. */
#include <stdlib.h>

#include "base/fail.h"
#include "delimited/first_lines.h"

static int overlap(st_plain_field a, st_plain_field b) { return a.text < b.text + b.length && b.text < a.text + a.length; }

int st_finds_numbers(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *reading, int *texts) {
    int numbers = *texts = 0;
    if (!st_cells_are_numbers(options->cells)) return 1;
    for (int at = 1; at < lines->count; at++) {
        st_plain_field cell;
        if (!st_first_lines_ranked(reading, lines, at, &cell) || st_cell_classify(&reading->cells, &cell) == ST_LOOKS_MISSING) continue;
        const int is_number = st_cell_is_number(&reading->cells, &cell);
        numbers += is_number;
        *texts += !is_number;
    }
    return numbers > *texts || (numbers > 0 && (options->missing == ST_MISSING_ANY || options->null != NULL));
}

int64_t st_locate(const st_first_lines *lines, const st_dialect *reading, int64_t position, const st_dialect *table, int64_t expected) {
    int64_t found = -1;
    if (reading->delimiter == ' ' && !reading->is_placed) reading = &st_words; /* so that no word takes the rest of the line */
    if (reading->delimiter == '|' || position == ST_COLUMN_FILE) return position;
    for (int at = lines->count - 1; at > 0; at--) {
        st_plain_fields cells = st_first_lines_fields(table, lines, at);
        for (st_plain_field cell, own = st_field_at(reading, lines, at, position); st_plain_fields_next(&cells, &cell);) {
            if (!overlap(own, cell)) continue;
            found = cells.count - 1;
            if (found == expected) return found;
        }
    }
    return found;
}

void st_position_check(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (dialect->delimiter != ' ' || dialect->bars > 0 || !dialect->has_header || !st_has_position(options->column)) return;
    st_dialect words = {.delimiter = ' ', .line_end = '\n', .cells = dialect->cells}, placed = *dialect;
    st_alignment_evidence evidence = {0};
    int texts;
    if (!dialect->is_placed && !dialect->has_rules) st_alignment_find(options, lines, &dialect->cells, &placed.alignment, &evidence);
    if (!dialect->is_placed && (!evidence.is_tidy || evidence.clear_columns < placed.alignment.count)) return;
    const int64_t position = strtoll(options->column, NULL, 10);
    words.column = position - (position > 0);
    placed.column = position > 0 ? words.column : placed.alignment.count + position;
    if (dialect->column != (dialect->is_placed ? placed.column : words.column)) return; /* the number is a name */
    placed.is_placed = 1;
    placed.fields = placed.alignment.count;
    placed.has_row_names = placed.takes[ST_DIALECT_COLUMNS] = 0;
    if (!st_finds_numbers(options, lines, &words, &texts) || !st_finds_numbers(options, lines, &placed, &texts)) return;
    const int64_t columns[] = {st_locate(lines, &words, words.column, &placed, placed.column), placed.column};
    if (columns[0] != columns[1])
        st_position_note("column", lines, &placed, columns[dialect->is_placed], columns[!dialect->is_placed], dialect);
}

/* Returns the word of a row that begins or ends `edge` characters into it, or an empty one. `side` is ST_ALIGN_*. */
static st_plain_field word_at_edge(st_plain_field row, size_t edge, int side) {
    size_t at = 0, place = 0;
    while (at < row.length && place < edge) place += st_aligned_step(ST_PAD_CHARACTERS, row.text, row.length, &at);
    size_t start = at, end = at;
    while (start > 0 && !st_is_blank(row.text[start - 1])) start--;
    while (end < row.length && !st_is_blank(row.text[end])) end++;
    const int is_at_edge = place == edge && at == (side == ST_ALIGN_LEFT ? start : end);
    return (st_plain_field){.text = row.text + start, .length = is_at_edge ? end - start : 0};
}

/* If nine of ten rows have a number at an edge, returns the first line in which that is not the ranked cell. Otherwise returns 0. */
static int64_t find_unranked(const st_first_lines *lines, const st_dialect *dialect, size_t edge, int side) {
    int64_t line = 0, misses = 0;
    for (int at = dialect->has_header; at < lines->count; at++) {
        st_plain_field word = word_at_edge(st_line_at(lines, at), edge, side), cell;
        const int is_number = word.length > 0 && st_cell_classify(&dialect->cells, &word) <= ST_LOOKS_SIZE;
        if (!is_number && 10 * ++misses > lines->count - dialect->has_header) return 0;
        if (!is_number || line > 0 || (st_first_lines_ranked(dialect, lines, at, &cell) && overlap(word, cell))) continue;
        /* A row with a word for each column was merely pushed out of line. */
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
    if (even_lines == lines->count - dialect->has_row_names) return ST_OK; /* no word is shifted, so others line up by chance */
    /* A name that was given lines up with its cells too, which shows an error that all rows share. */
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
