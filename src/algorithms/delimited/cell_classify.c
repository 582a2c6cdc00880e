/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* cell_classify.c - classifies a cell by its appearance, whether or not the current rules can parse it. */
#include <string.h>

#include "delimited/durations.h"
#include "delimited/first_lines.h"
#include "delimited/unit_affixes.h"

static int is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (unsigned char)c >= 0x80; }

static int is_blank(char c) { return c == ' ' || c == '\t' || c == '\r'; }

static void trim(const char **text, size_t *length) {
    while (*length > 0 && is_blank(**text)) ++*text, --*length;
    while (*length > 0 && is_blank((*text)[*length - 1])) --*length;
}

/*
 * Reads a separator inside a number into *mark: a comma, a point or a space. Excel writes the space as U+00A0 or U+202F, which are reported
 * as ' '. Returns the separator's length in bytes, or 0 if the text does not start with one.
 */
static size_t read_separator(const char *text, size_t length, char *mark) {
    *mark = text[0];
    if (text[0] == ',' || text[0] == '.' || text[0] == ' ') return 1;
    *mark = ' ';
    if (length > 1 && memcmp(text, "\xc2\xa0", 2) == 0) return 2;
    return length > 2 && memcmp(text, "\xe2\x80\xaf", 3) == 0 ? 3 : 0;
}

/* Returns the ST_MARKS_* class of a number that has a single separator, with `before` digits before it and `after` digits after it. */
static int classify_separator(char mark, int begins_with_0, size_t before, size_t after) {
    if (mark == '.') return ST_MARKS_POINT;
    const int may_group = after == 3 && before > 0 && before < 4 && !begins_with_0;
    if (mark == ',') return may_group ? ST_MARKS_EITHER : ST_MARKS_DECIMAL_COMMA;
    return may_group ? ST_MARKS_NONE : ST_MARKS_NOT_A_NUMBER;
}

int st_number_marks(const st_plain_field *field, char *groups) {
    const char *text = field->text;
    size_t length = field->length, first = 0, digits = 0;
    char group = 0, last = 0;
    int count = 0; /* separators seen so far */
    trim(&text, &length);
    if (length > 0 && (text[0] == '-' || text[0] == '+')) text++, length--;
    for (size_t i = 0; i < length;) {
        char mark;
        const size_t bytes = st_is_digit(text[i]) ? 0 : read_separator(text + i, length - i, &mark);
        if (bytes == 0) {
            if (!st_is_digit(text[i++])) return ST_MARKS_NOT_A_NUMBER;
            digits++;
            continue;
        }
        if (count == 0) first = digits;
        if (count == 1) group = last;
        /* A separator that is followed by another must be the thousands separator, with three digits after it. */
        if (count > 0 && (digits != 3 || last != group)) return ST_MARKS_NOT_A_NUMBER;
        last = mark;
        digits = 0;
        count++;
        i += bytes;
    }
    if (digits + first == 0) return ST_MARKS_NOT_A_NUMBER;
    if (count < 2) return count == 0 ? ST_MARKS_NONE : classify_separator(last, text[0] == '0', first, digits);
    /*
     * The first group must have one to three digits, and a thousands group at the end exactly three. Points as the only separators are
     * rejected, because the text may be an IP address, such as 10.100.200.100.
     */
    if (first == 0 || first > 3 || (last == group && (digits != 3 || last == '.'))) return ST_MARKS_NOT_A_NUMBER;
    if (group == ',') return ST_MARKS_THOUSANDS_COMMA;
    if (last == ',' && groups != NULL) *groups = group;
    return last == ',' ? ST_MARKS_DECIMAL_COMMA : last == '.' ? ST_MARKS_POINT : last == group ? ST_MARKS_NONE : ST_MARKS_NOT_A_NUMBER;
}

/* Whether text is empty, or is a suffix of a size or a percentage, such as K, MiB, B, kb or %. */
static int is_unit(const char *text, size_t length) {
    if (length > 0 && text[0] == ' ') text++, length--;
    if (length == 1 && text[0] == '%') return 1;
    if (length > 0 && st_is_one_of(text[0], "kKMGTPEZY")) text++, length--;
    if (length > 0 && text[0] == 'i') text++, length--;
    if (length > 0 && (text[0] == 'B' || text[0] == 'b')) length--;
    return length == 0;
}

static int is_size(const char *text, size_t length) {
    static const char *const currencies[] = {"$", "\xe2\x82\xac", "\xc2\xa3", "\xc2\xa5"};
    size_t start = length > 0 && st_is_one_of(text[0], "-+~<>") ? 1 : 0;
    for (size_t i = 0; i < sizeof currencies / sizeof currencies[0]; i++) {
        const size_t size = strlen(currencies[i]);
        if (length - start > size && memcmp(text + start, currencies[i], size) == 0) start += size;
    }
    size_t end = start;
    while (end < length && (st_is_digit(text[end]) || text[end] == '.' || text[end] == ',')) end++;
    return end > start && st_is_digit(text[start]) && is_unit(text + end, length - end);
}

int st_is_complex(const char *text, size_t length) {
    size_t at = 0;
    trim(&text, &length);
    while (at < length && (st_is_digit(text[at]) || st_is_one_of(text[at], "+-.eE"))) at++;
    return at > 0 && at + 1 == length && st_is_one_of(text[at], "ijIJ") && st_is_digit(text[at - 1]);
}

int st_cell_kind(const st_cell_rules *rules, st_plain_field cell) {
    double value;
    uint32_t rest;
    return st_cell_read(rules, cell.text, cell.length, &value, &rest);
}

int st_has_apostrophe_groups(const char *text, size_t length) {
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    const size_t used = st_measure_take(text, length, bare, &measure);
    /* Look for an ASCII apostrophe, or for the last byte of the typographic one, U+2019: 0x99 in UTF-8, and 0x92 in Windows-1252. */
    if (strpbrk(bare, "'\x99\x92") == NULL) return 0;
    const st_cell_rules rules = {.cells = ST_CELLS_NUMBERS, .decimal = strchr(bare, ',') != NULL ? ',' : '.', .thousands = '\''};
    return st_cell_kind(&rules, (st_plain_field){.text = bare, .length = used}) == ST_CELL_NUMBER;
}

/*
 * Classifies a number with a unit. Returns ST_LOOKS_MEASURED if the unit starts with an ASCII letter (5 kg), ST_LOOKS_SIZE if it starts
 * with a symbol ($5), and -1 if the text is not a number with a unit.
 */
static int classify_with_unit(const char *text, size_t length) {
    /* st_number_marks rejects 1.109.864, which may be a version. With a unit it is a number, so these rules are tried too. */
    static const st_cell_rules with_points = {.cells = ST_CELLS_NUMBERS, .decimal = ',', .thousands = '.'};
    char bare[ST_MEASURED_BYTES + ST_CELL_SLACK] = "";
    uint64_t measure;
    const st_plain_field number = {.text = bare, .length = st_measure_take(text, length, bare, &measure)};
    if (number.length == 0 || measure == 0) return -1;
    if (st_number_marks(&number, NULL) == ST_MARKS_NOT_A_NUMBER && st_cell_kind(&with_points, number) != ST_CELL_NUMBER) return -1;
    while (measure > 0xff) measure >>= 8;
    return measure < 0x80 && is_letter((char)measure) ? ST_LOOKS_MEASURED : ST_LOOKS_SIZE;
}

/* Strips a pair of quotes around a cell that the dialect did not treat as quoted. Returns any other cell unchanged. */
static st_plain_field strip_quotes(const st_plain_field *field) {
    const char *text = field->text, *const last = text + field->length - 1;
    const int is_quoted = !field->is_quoted && field->length > 2 && text[0] == '"' && memchr(text + 1, '"', field->length - 1) == last;
    return is_quoted ? (st_plain_field){.text = text + 1, .length = field->length - 2} : *field;
}

int st_cell_classify(const st_cell_rules *rules, const st_plain_field *cell) {
    const st_plain_field bare = strip_quotes(cell), *const field = &bare;
    const char *text = field->text;
    size_t length = field->length;
    int letters = 0, digits = 0;
    double value;
    uint32_t rest;
    const int kind = st_cell_read(rules, text, length, &value, &rest);
    if (kind == ST_CELL_MISSING) return ST_LOOKS_MISSING;
    if (kind != ST_CELL_TEXT || st_number_marks(field, NULL) != ST_MARKS_NOT_A_NUMBER) return ST_LOOKS_NUMBER;
    trim(&text, &length);
    if (is_size(text, length) || st_is_complex(text, length)) return ST_LOOKS_SIZE;
    const int measured = classify_with_unit(text, length);
    if (measured >= 0) return measured;
    if (memchr(text, ':', length) == NULL && st_duration_read(text, length, rules->decimal, 0, &value)) return ST_LOOKS_MEASURED;
    for (size_t i = 0; i < length; i++) {
        const int is_of_time = i > 0 && st_is_digit(text[i - 1]) && (text[i] == 'T' || text[i] == 'Z');
        letters += is_letter(text[i]) && !is_of_time;
        digits += st_is_digit(text[i]);
    }
    st_date time;
    if (letters > 0 && digits > 0 && (st_is_date(text, length) || st_time_of_day_read(text, length, &time))) return ST_LOOKS_DATE;
    return letters > 0 ? ST_LOOKS_NAME : digits > 0 ? ST_LOOKS_DATE : ST_LOOKS_SIGNS;
}
