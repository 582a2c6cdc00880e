/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* first_lines.c - splits the first records of a file under a candidate dialect. */
#include "delimited/first_lines.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "delimited/unit_words.h"

const st_dialect st_words = {.delimiter = ' ', .line_end = '\n'};

static void read_records(st_dialect *dialect, const st_plain_text *from, st_first_lines *lines) {
    st_plain_text text = *from;
    lines->text = text.text;
    lines->count = 0;
    lines->index_names = (st_plain_record){0};
    dialect->fields = 0;
    while (lines->count < ST_FIRST_RECORDS) {
        lines->stopped = st_plain_next(dialect, &text, &lines->stopped_at);
        if (lines->stopped != ST_PLAIN_RECORD) break;
        lines->records[lines->count++] = lines->stopped_at;
        if (lines->count > 1) continue;
        lines->after_first = text.next;
        lines->line_after_first = text.line;
        if (dialect->delimiter != ' ') dialect->fields = st_first_lines_width(dialect, lines, 0);
    }
}

void st_first_lines_read(st_dialect *dialect, const st_plain_text *from, st_first_lines *lines) {
    dialect->has_escapes = 0;
    read_records(dialect, from, lines);
    for (int at = 0; at < lines->count; at++) dialect->has_escapes |= lines->records[at].has_escapes;
    /*
     * A field that ends in \"" and stays open for ST_QUOTES_REACH bytes cannot be ending in a backslash and a doubled quote. It ends in an
     * escaped quote and the closing quote.
     */
    if (st_first_lines_need_more(lines) && from->length - lines->stopped_at.start >= ST_QUOTES_REACH) dialect->has_escapes = 1;
    if (dialect->has_escapes) read_records(dialect, from, lines);
}

void st_first_lines_split(st_dialect *dialect, char delimiter, int quotes, const st_plain_text *from, st_first_lines *lines) {
    dialect->delimiter = delimiter;
    dialect->quotes = quotes;
    st_first_lines_read(dialect, from, lines);
}

st_plain_fields st_first_lines_fields(const st_dialect *dialect, const st_first_lines *lines, int at) {
    const char *record = lines->text + lines->records[at].start;
    st_plain_fields fields =
        st_plain_fields_of(at == 0 && dialect->has_spaced_names ? &st_words : dialect, record, lines->records[at].length);
    if (at == 0) fields.at = dialect->directive_length < fields.length ? dialect->directive_length : fields.length;
    /* Skip the "# " that numpy.savetxt puts before a whitespace-delimited header, as in "# x y". */
    if (at == 0 && dialect->delimiter == ' ' && fields.length > 2 && record[0] == '#' && record[1] == ' ') fields.at = 2;
    return fields;
}

int st_first_lines_next_name(const st_first_lines *lines, st_plain_fields *fields, st_plain_field *name) {
    const st_plain_record *const index = &lines->index_names;
    if (!st_plain_fields_next(fields, name)) return 0;
    /* In a pandas series, line 1 is the index name. It may be wider than the first column, so it is not cut at the column's edge. */
    const int is_series = index->start == lines->records[0].start;
    if (index->length == 0) return 1;
    st_plain_field label = {.text = lines->text + index->start, .length = index->length};
    if (!is_series)
        st_aligned_cell(&fields->dialect->alignment, fields->count - 1, &label.text, &label.length);
    else if (fields->count > 1)
        label.length = 0;
    if (is_series || label.length > 0) *name = label;
    return 1;
}

void st_first_lines_extend_header(const st_dialect *dialect, const st_plain_text *text, int rows, st_first_lines *lines) {
    st_plain_text after = *text;
    st_plain_record last;
    after.next = lines->records[rows].start;
    after.line = lines->records[rows].line;
    st_plain_next(dialect, &after, &last);
    lines->after_first = after.next;
    lines->line_after_first = after.line;
    lines->count -= rows;
    memmove(lines->records + 1, lines->records + 1 + rows, (size_t)(lines->count - 1) * sizeof lines->records[0]);
}

int64_t st_first_lines_width(const st_dialect *dialect, const st_first_lines *lines, int at) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    for (st_plain_field field; st_plain_fields_next(&fields, &field);) continue;
    return fields.count;
}

int64_t st_first_lines_filled(const st_dialect *dialect, const st_first_lines *lines, int at) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    int64_t filled = 0;
    for (st_plain_field field; st_plain_fields_next(&fields, &field);) {
        st_trim_blanks(&field.text, &field.length);
        if (field.length > 0) filled = fields.count;
    }
    return filled;
}

int64_t st_first_lines_usual_count(const st_dialect *dialect, const st_first_lines *lines, int first, int *frequency) {
    int64_t counts[ST_FIRST_RECORDS], usual = dialect->fields;
    *frequency = 0;
    for (int at = 0; at < lines->count; at++) counts[at] = st_first_lines_width(dialect, lines, at);
    for (int at = 0; at < lines->count && 2 * *frequency <= lines->count; at++) {
        int equal = 0;
        for (int other = first; other < lines->count; other++) equal += counts[other] == counts[at];
        if (equal <= *frequency) continue;
        *frequency = equal;
        usual = counts[at];
    }
    return usual;
}

int64_t st_first_lines_position(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position) {
    return position < 0 ? st_first_lines_width(dialect, lines, at) + position : position;
}

st_plain_field st_field_at(const st_dialect *dialect, const st_first_lines *lines, int at, int64_t position) {
    st_plain_fields fields = st_first_lines_fields(dialect, lines, at);
    position = st_first_lines_position(dialect, lines, at, position);
    for (st_plain_field field; st_plain_fields_next(&fields, &field);)
        if (fields.count - 1 == position) return field;
    return (st_plain_field){.text = fields.record + fields.length};
}

int st_first_lines_ranked(const st_dialect *dialect, const st_first_lines *lines, int at, st_plain_field *cell) {
    static const st_dialect words[] = {{.delimiter = ' ', .line_end = '\n'},
                                       {.delimiter = ' ', .line_end = '\n', .quotes = ST_QUOTES_LINE}};
    /* A position from the end counts single words, so the last field must not extend over the rest of the line as it usually does. */
    const st_dialect *splitter = dialect->column < 0 ? &words[dialect->quotes != ST_QUOTES_NONE] : dialect;
    st_plain_fields fields = st_first_lines_fields(splitter, lines, at);
    int is_found = 0;
    const int64_t position = st_first_lines_position(splitter, lines, at, dialect->column);
    while (!is_found && st_plain_fields_next(&fields, cell)) is_found = fields.count - 1 == position;
    if (is_found && dialect->takes[ST_DIALECT_COLUMNS] == ST_TAKES_REST && !cell->is_quoted)
        cell->length = (size_t)(fields.record + fields.length - cell->text);
    if (is_found && dialect->takes[ST_DIALECT_COLUMNS] == ST_TAKES_UNIT && !cell->is_quoted && cell->length > 0)
        *cell = st_unit_cell(dialect, *cell, fields.record, fields.record + fields.length);
    return is_found;
}

int st_first_lines_are_aligned(const st_first_lines *lines) {
    st_plain_field names = st_line_at(lines, 0);
    st_trim_blanks(&names.text, &names.length);
    return st_has_padding(names.text, names.length);
}

void st_dialect_note(st_dialect *dialect, const char *format, ...) {
    va_list arguments;
    size_t used = strlen(dialect->note);
    if (used > 0 && used + 3 < sizeof dialect->note) {
        memcpy(dialect->note + used, "; ", 3);
        used += 2;
    }
    va_start(arguments, format);
    vsnprintf(dialect->note + used, sizeof dialect->note - used, format, arguments);
    va_end(arguments);
}

void st_dialect_doubt(st_dialect *dialect, st_doubt doubt, const char *example) {
    char note[ST_DOUBT_NOTE_BYTES];
    if (*example != '\0')
        st_dialect_note(dialect, "%s", st_doubt_describe(doubt, example, note));
    else
        dialect->watched |= (st_doubt_set)1 << doubt;
}
