/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* columns.c - resolves column options by header name, which takes precedence, or by 1-based position. */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"
#include "delimited/first_lines.h"
#include "delimited/name_encodings.h"
#include "delimited/shifted_fields.h"

typedef struct table {
    const char *file;
    const st_first_lines *lines;
    const st_dialect *dialect;
} table;

/* Text of an option. */
typedef struct wanted {
    const char *option, *text;
    size_t length;
} wanted;

/*
 * The ways to match a column name with a header field, in the order in which they are tried: exactly; after a "#" that some programs put
 * before the header; ignoring the encoding and Unicode normalization; and ignoring the case as well.
 */
enum { EXACTLY = 0, AFTER_HASH, IN_ANY_ENCODING, IN_ANY_CASE, WAYS };

/* Whether a header field equals `text`, matched in the given way. The field is trimmed, and a doubled quote in it counts as one. */
static int field_equals(const st_plain_field *field, const char *text, size_t length, int way) {
    st_plain_field own = *field;
    size_t at = 0;
    if (way == AFTER_HASH) {
        if (own.length < 2 || own.text[0] != '#') return 0;
        own.text++;
        own.length--;
    }
    st_trim_blanks(&own.text, &own.length);
    if (way >= IN_ANY_ENCODING) {
        char copy[1024];
        return own.length <= sizeof copy && st_names_match(copy, st_plain_field_copy(&own, copy), text, length, way == IN_ANY_CASE);
    }
    for (size_t i = 0; i < own.length; i++, at++) {
        if (at == length || own.text[i] != text[at]) return 0;
        i += own.is_quoted && own.text[i] == '"';
    }
    return at == length;
}

/*
 * In a whitespace-delimited header, finds a name of several words that ends the line, such as "Mounted on" in the output of df. Returns the
 * position of its first word, or -1. The name cannot start at the first word, because the whole line is not one name.
 */
static int64_t find_last_words(const table *in, const char *text, size_t length) {
    st_plain_fields fields = st_first_lines_fields(in->dialect, in->lines, 0);
    st_plain_field field;
    if (in->dialect->delimiter != ' ' || in->dialect->is_placed || memchr(text, ' ', length) == NULL) return -1;
    while (st_plain_fields_next(&fields, &field)) {
        field.length = (size_t)(fields.record + fields.length - field.text);
        if (fields.count > 1 && field_equals(&field, text, length, IN_ANY_CASE)) return fields.count - 1 + in->dialect->has_row_names;
    }
    return -1;
}

/* Returns how many fields of line 1 have this name, and stores the positions of the first two in `found`. */
static int find_name(const table *in, const char *text, size_t length, int64_t found[2]) {
    int count = 0;
    st_trim_blanks(&text, &length);
    for (int way = EXACTLY; way < WAYS && count == 0 && length > 0; way++) {
        st_plain_fields fields = st_first_lines_fields(in->dialect, in->lines, 0);
        st_plain_field field;
        while (st_first_lines_next_name(in->lines, &fields, &field)) {
            if ((way == AFTER_HASH && fields.count > 1) || !field_equals(&field, text, length, way)) continue;
            if (count < 2) found[count] = fields.count - 1 + in->dialect->has_row_names;
            count++;
        }
    }
    if (count > 0 || length == 0) return count;
    found[0] = find_last_words(in, text, length);
    return found[0] >= 0;
}

static int is_digits(const char *text, size_t length) {
    for (size_t i = 0; i < length; i++)
        if (text[i] < '0' || text[i] > '9') return 0;
    return length > 0;
}

/* Whether text is "file", which stands for the file's path unless the header has a column of that name. */
static int is_file(const char *text, size_t length) { return length == 4 && memcmp(text, "file", length) == 0; }

/* Writes the cells of line 1 as a comma-separated list for an error message, truncated with "..." to `size` bytes. Returns `list`. */
static const char *list_line_1(const table *in, char *list, size_t size) {
    st_plain_fields fields = st_first_lines_fields(in->dialect, in->lines, 0);
    st_plain_field field;
    size_t used = 0;
    list[0] = '\0';
    while (st_first_lines_next_name(in->lines, &fields, &field)) {
        char shown[48];
        st_trim_blanks(&field.text, &field.length);
        if (in->dialect->outer_bars && (fields.count == 1 || !fields.has_more)) continue;
        st_show_name(shown, sizeof shown, field.text, field.length);
        const char *const quote = field.is_quoted && strchr(shown, ',') != NULL ? "\"" : "";
        used += (size_t)snprintf(list + used, size - used, "%s%s%s%s", fields.count > 1 + in->dialect->outer_bars ? ", " : "", quote, shown,
                                 quote);
        if (used < size) continue;
        memcpy(list + size - 4, "...", 4);
        break;
    }
    return list;
}

static st_status fail_unknown(const table *in, const wanted *name) {
    char shown[48], list[160];
    st_show_text(shown, sizeof shown, name->text, name->length);
    list_line_1(in, list, sizeof list);

    /* Such a line is shown as Windows-1252, but may be in any code page. Names in ASCII are the same in all of them. */
    const st_plain_field line = st_line_at(in->lines, 0);
    if (!st_is_utf8(line.text, line.length) && !st_is_ascii(name->text, name->length))
        return st_fail(ST_E_ARGUMENT,
                       "options.%s: %s has no column \"%s\", and its header is not UTF-8; save it as UTF-8, or give a position from 1; as "
                       "Windows-1252, it has: %s",
                       name->option, in->file, shown, list);
    if (in->dialect->has_header)
        return st_fail(ST_E_ARGUMENT, "options.%s: %s has no column \"%s\"; it has: %s", name->option, in->file, shown, list);
    return st_fail(ST_E_ARGUMENT,
                   "options.%s: %s has no column \"%s\", because line %lld was taken as a record: %s; give a position from 1, "
                   "or options.header yes",
                   name->option, in->file, shown, (long long)in->lines->records[0].line, list);
}

/* Whether text is an open range such as "9-", which means field 9 and all fields after it. */
static int is_range(const char *text, size_t length) { return length > 1 && text[length - 1] == '-' && is_digits(text, length - 1); }

static int64_t read_position(const char *text, size_t length) {
    int64_t position = 0;
    for (size_t i = 0; i < length && text[i] != '-' && position <= INT32_MAX; i++) position = 10 * position + text[i] - '0';
    return position;
}

/*
 * Whether line 1 would have at least `position` fields if it were split at whitespace instead of at the detected delimiter. That can happen
 * in a log whose messages contain commas.
 */
static int fits_whitespace_split(const table *in, int64_t position) {
    const st_dialect blanks = {.delimiter = ' ', .line_end = in->dialect->line_end, .quotes = ST_QUOTES_LINE};
    return in->dialect->delimiter != ' ' && in->dialect->bars == 0 && st_first_lines_width(&blanks, in->lines, 0) >= position;
}

static st_status find_position(const table *in, const wanted *name, int64_t *position) {
    char list[160];
    *position = read_position(name->text, name->length);
    if (*position < 1 || *position > INT32_MAX)
        return st_fail(ST_E_ARGUMENT, "options.%s: positions count from 1 to %d; use 1 for the first field", name->option, INT32_MAX);
    const int outer = in->dialect->outer_bars;
    if (*position > in->dialect->fields - 2 * outer)
        return st_fail(ST_E_ARGUMENT, "options.%s: there is no field %lld, line %lld of %s has %lld: %s%s", name->option,
                       (long long)*position, (long long)in->lines->records[0].line, in->file,
                       (long long)st_first_lines_width(in->dialect, in->lines, 0) + in->dialect->has_row_names - 2 * outer,
                       list_line_1(in, list, sizeof list),
                       fits_whitespace_split(in, *position) ? "; options.delimiter blanks splits it at whitespace" : "");
    *position += outer - 1;
    return ST_OK;
}

/* Writes the display name of a column: its name in the header, or else its 1-based position. */
static void name_column(const table *in, int64_t position, char name[ST_DIALECT_NAME_BYTES]) {
    st_plain_fields fields = st_first_lines_fields(in->dialect, in->lines, 0);
    st_plain_field field;
    snprintf(name, ST_DIALECT_NAME_BYTES, "%lld", (long long)position + 1 - in->dialect->outer_bars);
    if (!in->dialect->has_header) return;
    while (st_first_lines_next_name(in->lines, &fields, &field)) {
        if (fields.count - 1 + in->dialect->has_row_names != position) continue;
        char copy[4 * ST_DIALECT_NAME_BYTES];
        st_trim_blanks(&field.text, &field.length);
        if (field.length == 0) return;
        if (field.length > sizeof copy) field.length = sizeof copy;
        st_show_name(name, ST_DIALECT_NAME_BYTES, copy, st_plain_field_copy(&field, copy));
        return;
    }
}

void st_position_note(const st_first_lines *lines, const st_dialect *cut, int64_t taken, int64_t other, st_dialect *dialect) {
    st_column_name names[] = {"|", ""};
    const int64_t columns[] = {taken, other};
    for (int i = 0; i < 2; i++)
        if (columns[i] >= 0 && columns[i] < cut->fields) name_column(&(table){"", lines, cut}, columns[i], names[i]);
    memcpy(dialect->column_name, names[0], sizeof names[0]);
    st_dialect_note(dialect, "the position in options.column was taken as \"%s%s%s\"; options.column NAME is unambiguous", names[0],
                    *names[1] != '\0' ? "\", not as \"" : "", names[1]);
}

static st_status find_from_end(const table *in, const wanted *name, int64_t *position, char called[ST_DIALECT_NAME_BYTES]) {
    char list[160];
    const st_dialect *dialect = in->dialect;
    const int64_t back = read_position(name->text + 1, name->length - 1);
    const int has_words = dialect->delimiter == ' ' && !dialect->is_placed; /* if so, the number of fields may differ from line to line */
    if (back < 1 || back > INT32_MAX)
        return st_fail(ST_E_ARGUMENT, "options.%s: positions from the end count from -1 to -%d; use -1 for the last field", name->option,
                       INT32_MAX);
    const int64_t end = dialect->fields - dialect->outer_bars, count = end - dialect->outer_bars;
    if (back > count)
        return st_fail(ST_E_ARGUMENT, "options.%s: there is no field -%lld, %s has %lld: %s", name->option, (long long)back, in->file,
                       (long long)count, list_line_1(in, list, sizeof list));
    name_column(in, end - back, called);
    *position = has_words ? -back : end - back;
    if (has_words && !dialect->has_header) snprintf(called, ST_DIALECT_NAME_BYTES, "-%lld", (long long)back);
    return ST_OK;
}

/*
 * Resolves one column option to its *position and its display name, `called`. On entry, *takes is ST_TAKES_REST if the column may extend to
 * the end of the line. It then becomes ST_TAKES_AS_IT_STANDS for a range such as "9-", or for a name of several words that ends the header.
 * In all other cases it becomes ST_TAKES_FIELD.
 */
static st_status find_column(const table *in, const wanted *name, int64_t *position, char called[ST_DIALECT_NAME_BYTES], uint8_t *takes) {
    int64_t found[2] = {0};
    char shown[48];
    if (name->length == 0)
        return st_fail(ST_E_ARGUMENT, "options.%s: is empty; give a name of the header, or a position from 1", name->option);
    const int count = in->dialect->has_header ? find_name(in, name->text, name->length, found) : 0;
    *position = found[0];
    const long long first = !in->dialect->outer_bars; /* the position of field 0 */
    if (count > 1)
        return st_fail(ST_E_ARGUMENT, "options.%s: %s has two columns named \"%s\", %lld and %lld; give the position", name->option,
                       in->file, st_show_text(shown, sizeof shown, name->text, name->length), found[0] + first, found[1] + first);
    if (count == 0 && strcmp(name->option, "column") != 0 && is_file(name->text, name->length)) {
        *position = ST_COLUMN_FILE;
        *takes = ST_TAKES_FIELD;
        memcpy(called, "file", sizeof "file");
        return ST_OK;
    }
    if (count == 0 && st_is_negative_position(name->text, name->length)) {
        *takes = ST_TAKES_FIELD;
        return find_from_end(in, name, position, called);
    }
    const int is_rest = count == 0 && *takes == ST_TAKES_REST && is_range(name->text, name->length);
    const int has_last_words = count == 1 && *takes == ST_TAKES_REST && find_last_words(in, name->text, name->length) == *position;
    *takes = is_rest || has_last_words ? ST_TAKES_AS_IT_STANDS : ST_TAKES_FIELD;
    if (count == 0 && !is_rest && !is_digits(name->text, name->length)) return fail_unknown(in, name);
    const st_status status = count == 0 ? find_position(in, name, position) : ST_OK;
    if (status == ST_OK) name_column(in, *position, called);
    if (status == ST_OK && has_last_words) st_show_text(called, ST_DIALECT_NAME_BYTES, name->text, name->length);
    if (status == ST_OK && is_rest) strncat(called, "-", ST_DIALECT_NAME_BYTES - 1 - strlen(called));
    return status;
}

/*
 * Returns the length of the first item in a comma-separated list of columns. Names may contain commas, so this is the longest prefix that
 * is a name in the header and ends at a comma or at the end. If there is no such prefix, the item ends at the first comma.
 */
static size_t first_of_list(const table *in, const char *text) {
    int64_t found[2];
    size_t length = strlen(text);
    while (in->dialect->has_header && length > 0 && find_name(in, text, length, found) == 0) {
        while (length > 0 && text[length - 1] != ',') length--;
        length -= length > 0;
    }
    return in->dialect->has_header && length > 0 ? length : strcspn(text, ",");
}

/* Resolves a comma-separated list of columns into dialect->columns, starting at index `first`, and sets *count to their number. */
static st_status find_list(const table *in, const char *option, const char *text, int first, st_dialect *dialect, int32_t *count) {
    *count = 0;
    while (text != NULL) {
        const int at = first + *count;
        if (at >= ST_DIALECT_COLUMNS) return st_fail(ST_E_ARGUMENT, "options.%s: names more than %d columns", option, ST_DIALECT_COLUMNS);
        wanted name = {option, text, first_of_list(in, text)};
        text = text[name.length] == ',' ? text + name.length + 1 : NULL;
        st_trim_blanks(&name.text, &name.length);
        dialect->takes[at] = ST_TAKES_REST;
        const st_status status = find_column(in, &name, &dialect->columns[at], dialect->names[at], &dialect->takes[at]);
        if (status != ST_OK) return status;
        ++*count;
    }
    return ST_OK;
}

/* Whether a cell of record `at` is below a name of line 1, that is, whether their offsets within their lines overlap. */
static int is_below(const table *in, st_plain_field name, int at, st_plain_field cell) {
    const size_t above = (size_t)(name.text - st_line_at(in->lines, 0).text), below = (size_t)(cell.text - st_line_at(in->lines, at).text);
    return cell.length > 0 && below < above + name.length && above < below + cell.length;
}

/*
 * In a whitespace-delimited header, a name that contains a space counts as two fields, so later names select the wrong column. "CONTAINER
 * ID   IMAGE" is an example. Adds a note if most of the ranked cells are not below the name that the user gave.
 */
static void check_alignment(const table *in, const char *option, st_dialect *dialect) {
    int below = 0;
    if (dialect->delimiter != ' ' || dialect->alignment.count > 0 || !dialect->has_header || !st_first_lines_are_aligned(in->lines) ||
        option == NULL || dialect->column < dialect->has_row_names)
        return;
    const st_plain_field name = st_field_at(dialect, in->lines, 0, dialect->column - dialect->has_row_names);
    if (st_is_position(option) || name.length == 0) return;
    for (int at = 1; at < in->lines->count; at++) below += is_below(in, name, at, st_field_at(dialect, in->lines, at, dialect->column));
    if (2 * below < in->lines->count - 1)
        st_dialect_note(dialect, "\"%s\" is not aligned with field %lld, which was ranked; give the position if names contain spaces",
                        dialect->column_name, (long long)dialect->column + 1);
}

static st_status find_only_column(const table *in, st_dialect *dialect) {
    char list[160];
    const st_plain_field line = st_line_at(in->lines, 0);
    const int marks = st_number_marks(&line, NULL);
    const int is_number = marks == ST_MARKS_EITHER || marks == ST_MARKS_DECIMAL_COMMA || marks == ST_MARKS_THOUSANDS_COMMA;
    const int64_t count = dialect->outer_bars ? dialect->fields - 2 : st_first_lines_filled(dialect, in->lines, 0);
    if (count > 1)
        return st_fail(ST_E_ARGUMENT,
                       "options.column: %s has several fields per line: %s; say which has the numbers, by name or position%s", in->file,
                       list_line_1(in, list, sizeof list),
                       is_number ? "; if the commas are part of the numbers, options.decimal , or options.thousands , reads them" : "");
    dialect->column = dialect->outer_bars;
    name_column(in, dialect->column, dialect->column_name);
    if (!dialect->has_header) memcpy(dialect->column_name, "value", sizeof "value");
    return ST_OK;
}

/*
 * Whether text is the name of a field in line 1. Digits count as a name only if they are implausible as a position: there are at least
 * four, and their value exceeds the number of fields, as with the year 2024 in a narrow table.
 */
static int is_name(const table *in, const char *text, size_t length) {
    int64_t found[2];
    const int may_be_position =
        is_digits(text, length) && (length < 4 || read_position(text, length) <= st_first_lines_width(in->dialect, in->lines, 0));
    /* In a whitespace-delimited log, -1 is a common placeholder for an unknown value, so it is not taken as a name. */
    if (in->dialect->delimiter == ' ' && length == 2 && memcmp(text, "-1", 2) == 0) return 0;
    return !may_be_position && find_name(in, text, length, found) > 0;
}

static int is_negative_name(const table *in, const char *text, size_t length) {
    return st_is_negative_position(text, length) && is_name(in, text, length);
}

/* Returns options->column if it may be a list of a date column and a time column, which it may for dates. Otherwise returns NULL. */
static const char *date_columns(const st_delimited_options *options) { return options->cells == ST_CELLS_DATES ? options->column : NULL; }

/* Whether `passes` returns nonzero for any column that options->column, options->show or options->by names. */
static int any_column(const st_delimited_options *options, const table *in, int (*passes)(const table *, const char *, size_t)) {
    const char *const lists[] = {options->show, options->by, date_columns(options)};
    if (options->column != NULL && passes(in, options->column, strlen(options->column))) return 1;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (const char *text = lists[i]; text != NULL; text = st_list_rest(text))
            if (passes(in, text, strcspn(text, ",")) || passes(in, text, strlen(text))) return 1;
    }
    return 0;
}

int st_columns_match_a_name(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect) {
    return any_column(options, &(table){"", lines, dialect}, is_name);
}

void st_columns_note_negative_name(const st_delimited_options *options, const st_first_lines *lines, st_dialect *dialect) {
    if (options->header == ST_HEADER_AUTO && any_column(options, &(table){"", lines, dialect}, is_negative_name))
        st_dialect_note(dialect,
                        "line %lld was taken as the header, and the negative position as a name in it; options.header no counts from "
                        "the end",
                        (long long)lines->records[0].line);
}

/*
 * Whether splitting at whitespace (`in`) finds the column with this name correctly. In every record, its word must be below the name.
 * Unless it is the last column, the cell that the fixed-width layout (`placed`) gives must also not extend beyond that word. Returns 1 for
 * a position or an unknown name, which cannot be checked.
 */
static int is_found_by_words(const table *in, const table *placed, const char *text, size_t length) {
    int64_t found[2], place[2];
    if (is_digits(text, length) || find_name(in, text, length, found) == 0) return 1;
    const st_plain_field name = st_field_at(in->dialect, in->lines, 0, found[0]);
    const int is_inner = find_name(placed, text, length, place) > 0 && place[0] + 1 != placed->dialect->fields;
    for (int at = 1; at < in->lines->count && name.length > 0; at++) {
        const st_plain_field word = st_field_at(in->dialect, in->lines, at, found[0]);
        const st_plain_field cell = is_inner ? st_field_at(placed->dialect, in->lines, at, place[0]) : word;
        if (!is_below(in, name, at, word) || (cell.length > 0 && cell.text + cell.length > word.text + word.length)) return 0;
    }
    return 1;
}

int st_columns_are_aligned(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect,
                           const st_dialect *placed) {
    const char *const lists[] = {options->column, options->show, options->by};
    const table in = {"", lines, dialect}, other = {"", lines, placed};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (const char *text = lists[i]; text != NULL; text = st_list_rest(text))
            if (!is_found_by_words(&in, &other, text, strcspn(text, ","))) return 0;
    }
    return 1;
}

/* Whether line 1 has the column, by name or position. */
static int has_column(const table *in, const char *text, size_t length) {
    int64_t found[2];
    if (find_name(in, text, length, found) > 0) return 1;
    if (st_is_negative_position(text, length)) text++, length--;
    if (!is_digits(text, length) && !is_range(text, length)) return 0;
    return read_position(text, length) <= st_first_lines_width(in->dialect, in->lines, 0);
}

int st_columns_exist(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect) {
    const char *const lists[] = {options->show, options->by, date_columns(options)};
    const table in = {"", lines, dialect};
    if (options->column != NULL && date_columns(options) == NULL && !has_column(&in, options->column, strlen(options->column))) return 0;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (const char *text = lists[i]; text != NULL && !has_column(&in, text, strlen(text)); text = st_list_rest(text)) {
            const size_t length = strcspn(text, ",");
            if (!has_column(&in, text, length) && !is_file(text, length)) return 0;
        }
    }
    return 1;
}

int64_t st_columns_ranked(const st_delimited_options *options, const st_first_lines *lines, const st_dialect *dialect, int *is_word) {
    const table in = {"", lines, dialect};
    const char *text = options->column;
    int64_t found[2];
    *is_word = 0;
    if (!st_cells_are_numbers(options->cells)) return -1;
    if (text == NULL) return 0;
    const size_t length = strlen(text);
    const int64_t count = st_first_lines_width(dialect, lines, 0);
    if (st_is_negative_position(text, length)) {
        const int64_t back = read_position(text + 1, length - 1);
        if (back < 1 || back > count) return -1;
        *is_word = dialect->delimiter == ' ' && !dialect->is_placed;
        return count - back;
    }
    const int64_t position = is_digits(text, length) ? read_position(text, length) - 1 : -1;
    const int is_name = find_name(&in, text, length, found) > 0 && found[0] - dialect->has_row_names != position;
    return is_name || position >= count ? -1 : position;
}

static st_status find_ranked(const table *in, const st_delimited_options *options, st_dialect *dialect) {
    const char *const text = options->column;
    char *const called = dialect->column_name, time_called[ST_DIALECT_NAME_BYTES];
    uint8_t *const takes = &dialect->takes[ST_DIALECT_COLUMNS];
    const wanted name = {"column", text, date_columns(options) != NULL ? first_of_list(in, text) : strlen(text)};
    st_status status = find_column(in, &name, &dialect->column, called, takes);
    if (status != ST_OK || text[name.length] == '\0') return status;
    const wanted time = {"column", text + name.length + 1, strlen(text + name.length + 1)};
    status = find_column(in, &time, &dialect->time_column, time_called, takes);
    dialect->has_time_column = status == ST_OK;
    const size_t used = strlen(called);
    if (status == ST_OK && used + 1 + strlen(time_called) < ST_DIALECT_NAME_BYTES) {
        called[used] = ',';
        memcpy(called + used + 1, time_called, strlen(time_called) + 1);
    }
    return status;
}

/* Adds a note if a number in a list of columns was taken as the name of one column, although it is also the position of another. */
static void note_number_as_name(const table *in, const char *option, const char *text, st_dialect *dialect) {
    while (text != NULL && dialect->has_header) {
        wanted name = {option, text, first_of_list(in, text)};
        int64_t found[2];
        text = text[name.length] == ',' ? text + name.length + 1 : NULL;
        st_trim_blanks(&name.text, &name.length);
        if (!is_digits(name.text, name.length) || find_name(in, name.text, name.length, found) != 1) continue;
        const long long position = read_position(name.text, name.length);
        const long long named = found[0] + 1 - dialect->outer_bars;
        if (position < 1 || position > dialect->fields - 2 * dialect->outer_bars || position == named) continue;
        st_dialect_note(dialect, "options.%s %lld was taken as the name of field %lld, not as a position", option, position, named);
        return;
    }
}

st_status st_columns_find(const st_delimited_options *options, const char *file, const st_first_lines *lines, st_dialect *dialect) {
    const table in = {file, lines, dialect};
    st_status status = options->column != NULL ? find_ranked(&in, options, dialect) : ST_OK;
    if (status == ST_OK) status = find_list(&in, "show", options->show, 0, dialect, &dialect->show_count);
    if (status == ST_OK) status = find_list(&in, "by", options->by, dialect->show_count, dialect, &dialect->by_count);
    if (status == ST_OK && options->column == NULL && options->cells != ST_CELLS_NONE) status = find_only_column(&in, dialect);
    if (status != ST_OK) return status;
    st_cell_ends_find(options, lines, dialect);
    st_shifted_fields_note(options, lines, dialect);
    check_alignment(&in, options->column, dialect);
    note_number_as_name(&in, "column", options->column, dialect);
    note_number_as_name(&in, "show", options->show, dialect);
    note_number_as_name(&in, "by", options->by, dialect);
    return ST_OK;
}
