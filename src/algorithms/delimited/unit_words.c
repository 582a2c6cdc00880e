/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_words.c - see unit_words.h. A word is a size or a duration if "1" followed by it is one. */
#include "delimited/unit_words.h"

#include <string.h>

#include "delimited/date_fields.h"
#include "delimited/duration_parts.h"
#include "delimited/durations.h"
#include "delimited/size_units.h"
#include "delimited/unit_symbols.h"

enum { ONE_BYTES = 1 + ST_NEXT_UNIT_BYTES + ST_CELL_SLACK };

st_plain_field st_next_word(const char *at, const char *end) {
    while (at < end && (*at == ' ' || *at == '\t')) at++;
    const char *stop = at;
    while (stop < end && *stop != ' ' && *stop != '\t') stop++;
    if (stop > at && st_is_one_of(stop[-1], ",;:.)]")) stop--;
    return (st_plain_field){.text = at, .length = (size_t)(stop - at)};
}

/* Writes "1" and the word to `one`, which must be zeroed. Returns its length, or 0 if the word is too long, or has digits or marks. */
static size_t write_one(st_plain_field word, char one[ONE_BYTES]) {
    if (word.length == 0 || word.length >= ST_NEXT_UNIT_BYTES) return 0;
    for (size_t i = 0; i < word.length; i++)
        if ((unsigned char)word.text[i] < 'A' && word.text[i] != '/') return 0;
    one[0] = '1';
    memcpy(one + 1, word.text, word.length);
    return 1 + word.length;
}

double st_unit_seconds(st_plain_field word) {
    char one[ONE_BYTES] = "";
    double seconds;
    const size_t length = write_one(word, one);
    return length > 0 && st_duration_read(one, length, '.', 0, &seconds) ? seconds : 0;
}

double st_unit_bytes(st_plain_field word) {
    char one[ONE_BYTES] = "";
    double bytes;
    uint32_t rest;
    const size_t length = write_one(word, one);
    return length > 0 && st_units_read(one, length, '.', ST_SIZE_BYTES, &bytes, &rest) ? bytes : 0;
}

static int is_symbol(st_plain_field word) { return word.length < ST_NEXT_UNIT_BYTES && st_is_unit_symbol(word.text, word.length); }

static int is_unit(st_plain_field word) { return st_unit_bytes(word) != 0 || st_unit_seconds(word) != 0 || is_symbol(word); }

static int is_same_word(st_plain_field word, st_plain_field other) {
    return word.length == other.length && memcmp(word.text, other.text, word.length) == 0;
}

static st_plain_field without_prefix(st_plain_field symbol) {
    const size_t prefix = st_unit_prefix_length(symbol.text, symbol.length);
    return (st_plain_field){.text = symbol.text + prefix, .length = symbol.length - prefix};
}

unsigned st_units_shared_kinds(st_plain_field word, st_plain_field other) {
    unsigned kinds = 0;
    if (st_unit_seconds(word) != 0 && st_unit_seconds(other) != 0) kinds |= ST_UNIT_DURATION;
    if (st_unit_bytes(word) != 0 && st_unit_bytes(other) != 0) kinds |= ST_UNIT_SIZE;
    if (!is_symbol(word) || !is_symbol(other)) return kinds;

    const st_plain_field base = without_prefix(word), other_base = without_prefix(other);
    return st_is_same_symbol(base.text, base.length, other_base.text, other_base.length) ? kinds | ST_UNIT_SYMBOL : kinds;
}

int st_units_are_equal(st_plain_field word, st_plain_field other) {
    if (is_same_word(word, other)) return 1;
    const double seconds = st_unit_seconds(word), bytes = st_unit_bytes(word);
    if (seconds != 0) return seconds == st_unit_seconds(other);
    if (bytes != 0) return bytes == st_unit_bytes(other);
    return st_is_same_symbol(word.text, word.length, other.text, other.length);
}

static int is_capital(char c) { return c >= 'A' && c <= 'Z'; }

static int is_letter(char c) { return is_capital(c) || (c >= 'a' && c <= 'z'); }

/* Whether a unit may as well be a code, such as M for male, or GB and US for countries. */
static int may_be_code(st_plain_field unit) {
    return unit.length == 1 || (unit.length == 2 && is_capital(unit.text[0]) && is_capital(unit.text[1]));
}

int st_may_be_label(st_plain_field unit) { return unit.length == 1 || (may_be_code(unit) && st_unit_bytes(unit) == 0); }

/* Whether the column's first unit and a word that is no unit of its kind may both be labels, as M and F may, or day and night. */
static bool may_be_labels(const st_dialect *dialect, st_plain_field first, st_plain_field word) {
    if (dialect->cells.cells == ST_CELLS_UNITS && st_unit_bytes(first) != 0) return false;
    if (first.length == 1 && st_is_one_of(first.text[0], "sh") && !dialect->has_labels) return word.length <= strlen("xxl");
    if (st_may_be_label(first) || st_is_everyday_word(first.text, first.length)) return true;
    return (st_code_shape(first.text, first.length) & st_code_shape(word.text, word.length)) != 0;
}

bool st_is_label_beside(const st_dialect *dialect, st_plain_field unit, st_plain_field word) {
    const bool is_month = word.length >= strlen("month") && memcmp(word.text, "month", strlen("month")) == 0;
    return word.length > 0 && is_letter(word.text[0]) && !is_month && !is_unit(word) && may_be_labels(dialect, unit, word);
}

/* Whether a word that is no unit says that its number is something else, as in "3 errors" or "3 months" among milliseconds. */
static bool is_stray(const st_dialect *dialect, st_plain_field first, st_plain_field word) {
    const unsigned char lead = (unsigned char)word.text[0];
    if (!is_letter(word.text[0]) && (lead < 0xc3 || lead == 0xe2)) return false; /* in UTF-8, C2 and E2 begin marks, not letters */
    if (dialect->cells.cells == ST_CELLS_DURATIONS) return true;

    /* The column's own unit may have a remark attached, as in ms(avg). */
    const bool has_remark = word.length > first.length && memcmp(word.text, first.text, first.length) == 0 &&
                            !is_letter(word.text[first.length]) && dialect->cells.cells != ST_CELLS_UNITS;
    return !has_remark && !may_be_labels(dialect, first, word);
}

/* Returns the end of the cell of a ranked word that ends at `stop`. That is `stop`, or its unit's end. */
static const char *find_unit_end(const st_dialect *dialect, const char *stop, const char *end) {
    const st_plain_field word = st_next_word(stop, end), first = st_next_unit(dialect);
    if (!st_is_digit(stop[-1]) || word.length == 0) return stop;
    if (is_same_word(word, first)) return dialect->is_unit_implied ? stop : word.text + word.length;
    if (!is_unit(word)) return is_stray(dialect, first, word) ? word.text + word.length : stop;
    if (dialect->is_unit_implied && st_units_are_equal(word, first)) return stop;
    if (dialect->has_labels && st_may_be_label(word)) return stop;

    /* If F follows 100 lines of M, they are labels. */
    if (may_be_code(first) && st_units_shared_kinds(word, first) == 0 && may_be_labels(dialect, first, word)) return stop;
    return word.text + word.length;
}

st_plain_field st_unit_cell(const st_dialect *dialect, st_plain_field number, const char *record, const char *end) {
    const char *start = number.text, *stop = number.text + number.length;
    if (dialect->takes_earlier_parts) start = st_parts_start(record, start, end, dialect->cells.decimal);
    if (dialect->takes_minutes_parts && (!st_is_digit(stop[-1]) || dialect->next_unit[0] == '\0')) {
        if (dialect->column < 0) start = st_minutes_start(record, start, stop, dialect->cells.decimal);
        return (st_plain_field){.text = start, .length = (size_t)(st_minutes_end(start, stop, end, dialect->cells.decimal) - start)};
    }

    const st_plain_field unit = st_next_word(stop, end);
    const char *const unit_end = unit.text + unit.length;
    const bool may_go_on = dialect->takes_later_parts && st_is_digit(stop[-1]);
    const char *const last = may_go_on ? st_parts_end(start, unit_end, end, dialect->cells.decimal) : unit_end;
    stop = start < number.text || last > unit_end ? last : find_unit_end(dialect, stop, end);
    return (st_plain_field){.text = start, .length = (size_t)(stop - start)};
}

int st_convert_duration(const st_dialect *dialect, const char *cell, size_t length, double *value) {
    const st_plain_field number = st_next_word(cell, cell + length), word = st_next_word(number.text + number.length, cell + length);
    const bool is_in_seconds = dialect->cells.cells == ST_CELLS_DURATIONS;
    const st_plain_field unit = is_in_seconds ? (st_plain_field){.text = "s", .length = 1} : st_next_unit(dialect);
    const double from = st_unit_seconds(word), to = st_unit_seconds(unit);
    if (from == 0 || to == 0 || (!is_in_seconds && dialect->cells.cells != ST_CELLS_NUMBERS)) return 0;
    if (dialect->cells.measure == 'm') return 0; /* the options say that m is meters */
    const bool has_parts = word.text + word.length < cell + length, is_clear = has_parts && unit.text[0] != 'm'; /* no meters */
    if (has_parts && dialect->doubts_parts) return 0;
    if (dialect->is_unit_implied && !is_clear && st_may_be_label(word) && st_may_be_label(unit)) return 0;

    /* A power of ten is applied while parsing, which rounds only once. That parser takes no exponent, and at most 19 digits. */
    int scale = 0;
    double parsed;
    const int is_scaled = st_duration_scale(unit.text, &scale);
    if (st_duration_read(cell, length, dialect->cells.decimal, scale, &parsed))
        *value = is_scaled ? parsed : parsed / to;
    else
        *value = from < to ? *value / (to / from) : *value * (from / to);
    return 1;
}

int st_is_zone(const st_plain_field *word) {
    st_date_cursor in = {word->text, word->text + word->length};
    int offset = 0;
    const int kind = st_take_zone_name(&in, &offset);
    return in.at == in.end && (kind == ST_ZONE_AMBIGUOUS || offset != 0);
}
