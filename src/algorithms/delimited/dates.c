/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * dates.c - parses timestamps without a format string. The grammar, with optional parts in brackets:
 *
 *     timestamp = [weekday] date [separator time [zone] [year [zone]]]  |  time date
 *
 *     date        2024-03-01   2024/3/1   2024:03:01   20240301   2024-03   2024-Mar-01      the year first
 *                 1 March 2024   01-Mar-24   01MAR2024   Mar 1st, 2024   Mar  1              a named month
 *                 01/03/2024   1.3.24                                                        needs an order
 *     separator   spaces, T, _, -, a colon, a comma, or "at"
 *     time        22:58   22:58:03.25   22:58:03:250   10:58 PM   22-58-03   22.58.03   225803
 *     zone        Z   +01:00   CET   GMT+1   +0000 UTC   +01:00[Europe/Paris]   +0100 (CET)
 *
 * The year comes last in the output of date(1), and syslog has no year. The whole timestamp may be in square brackets.
 */
#include "delimited/dates.h"

#include <string.h>

#include "base/digits.h"
#include "delimited/date_fields.h"

typedef struct parser {
    st_date_cursor in;
    st_date_fields fields;
    int is_in_line; /* other columns may follow the timestamp, so an ambiguous word after it is not consumed */
    /* The date is like 01/03/24. Its parts are in `numbers`, and apply_order has yet to assign them to day, month and year. */
    int needs_order;
    int numbers[3];
    char mark;            /* the separator between those numbers */
    const char *accepted; /* the end of the longest complete timestamp so far; NULL: none */
    const char *time_end; /* the end of the date and the time, before any zone */
} parser;

/* Whether c is in `set`. This is faster than strchr, because the compiler unrolls the loop for a string literal. */
static inline int is_one_of(char c, const char *set) {
    while (*set != '\0' && *set != c) set++;
    return *set != '\0';
}

/*
 * Called after a complete timestamp. If the cursor is at the end of a word, apart from a closing bracket, stores that end in
 * state->accepted. Returns whether it is also the end of the text.
 */
static int accept(parser *state) {
    st_date_cursor after = state->in;
    st_take(&after, ']');
    if (after.at == after.end || *after.at == ' ' || *after.at == '\t') state->accepted = after.at;
    return after.at == after.end;
}

/* ---- the date ---- */

/* Parses a year of four digits, or of two if `allows_short` is set. Returns 0 if there is none. */
static int take_year(parser *state, int allows_short) {
    const int digits = st_count_digits(&state->in, 5);
    if (digits != 4 && (digits != 2 || !allows_short)) return 0;
    const int year = st_take_digits(&state->in, digits, digits);
    state->fields.year = digits == 4 ? year : st_full_year(year);
    state->fields.parts |= digits == 4 ? ST_TIME_HAS_YEAR | ST_TIME_HAS_CENTURY : ST_TIME_HAS_YEAR;
    return 1;
}

static void skip_ordinal_suffix(st_date_cursor *in) {
    static const char suffixes[][3] = {"st", "nd", "rd", "th"};
    for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        if (st_peek(in, 0) != suffixes[i][0] || st_peek(in, 1) != suffixes[i][1]) continue;
        in->at += 2;
        return;
    }
}

/*
 * Skips the optional separator next to the name of a month or weekday: a dash, a slash, or a point or comma and spaces. Returns whether it
 * skipped spaces.
 */
static int skip_gap(st_date_cursor *in) {
    if (st_take(in, '-') || st_take(in, '/')) return 0;
    st_take(in, '.');
    st_take(in, ',');
    return st_take_spaces(in);
}

/*
 * Parses the year after a named month and its day, if there is one. Two digits after a space may be the hour instead, as in "Mar 1 22:58".
 * They are taken as a year only if `allows_spaced_short` is set and no colon follows them.
 */
static void take_optional_year(parser *state, int allows_spaced_short) {
    const st_date_cursor before = state->in;
    const int is_spaced = skip_gap(&state->in);
    if (!take_year(state, !is_spaced || (allows_spaced_short && st_peek(&state->in, 2) != ':'))) state->in = before;
}

static int take_year_first(parser *state) {
    st_date_cursor *const in = &state->in;
    st_date_fields *const fields = &state->fields;
    take_year(state, 0);
    const char mark = st_peek(in, 0);
    if (!is_one_of(mark, "-/.:_ ")) return 0;
    const char *const month = ++in->at;
    fields->month = mark != ' ' ? st_take_digits(in, 1, 2) : -1;
    if (fields->month < 0) fields->month = st_take_month(in);
    if (!st_take(in, mark)) return mark == '-' && in->at - month == 2 && (in->at == in->end || state->is_in_line);
    fields->day = st_take_digits(in, 1, 2);
    return fields->month > 0 && fields->day > 0 && st_count_digits(in, 1) == 0;
}

static int take_month_first(parser *state) {
    state->fields.month = st_take_month(&state->in);
    if (state->fields.month == 0) return 0;
    skip_gap(&state->in);
    if (take_year(state, 0)) return 1;
    state->fields.day = st_take_digits(&state->in, 1, 2);
    if (state->fields.day < 0 || st_count_digits(&state->in, 1) > 0) return 0;
    skip_ordinal_suffix(&state->in);
    take_optional_year(state, 0);
    return 1;
}

/* Parses a date that begins with one or two digits, such as 01/03/2024 or 1 March 2024. Returns 0 if the text is not such a date. */
static int take_short_first(parser *state) {
    st_date_cursor *const in = &state->in;
    state->fields.day = state->numbers[0] = st_take_digits(in, 1, 2);
    state->mark = st_peek(in, 0);
    if (is_one_of(state->mark, "/-.") && (unsigned)(st_peek(in, 1) - '0') < 10) {
        in->at++;
        state->needs_order = 1;
        state->numbers[1] = st_take_digits(in, 1, 2);
        if (!st_take(in, state->mark) || !take_year(state, 1)) return 0;
        state->numbers[2] = state->fields.year % 100;
        return 1;
    }
    skip_ordinal_suffix(in);
    skip_gap(in);
    state->fields.month = st_take_month(in);
    if (state->fields.month > 0) take_optional_year(state, 1);
    return state->fields.month > 0;
}

static int take_date(parser *state) {
    st_date_fields *const fields = &state->fields;
    const int digits = st_count_digits(&state->in, 15);
    fields->parts |= ST_TIME_HAS_DAY;
    if (digits == 4) return take_year_first(state);
    if (digits <= 2) return digits == 0 ? take_month_first(state) : take_short_first(state);
    if (digits != 8 && digits != 12 && digits != 14) return 0;
    fields->year = st_take_digits(&state->in, 4, 4);
    fields->month = st_take_digits(&state->in, 2, 2);
    fields->day = st_take_digits(&state->in, 2, 2);
    fields->parts |= ST_TIME_HAS_YEAR | ST_TIME_HAS_CENTURY;
    return 1;
}

/* ---- the time ---- */

/*
 * Parses the fraction of a second, if there is one, and returns 0 if it is malformed. It follows a point or a comma. It may also follow a
 * colon if it has exactly three digits, which tells milliseconds from the frame number of a video timecode.
 */
static int take_optional_fraction(st_date_cursor *in, st_date_fields *fields) {
    st_date_cursor after = *in;
    const int has_point = st_take(&after, '.') || st_take(&after, ',');
    if (!has_point && (!st_take(&after, ':') || st_count_digits(&after, 4) != 3)) return 1;
    *in = after;
    return st_take_fraction(in, &fields->nanoseconds);
}

/*
 * Parses a time of day, and returns 0 if there is none. The seconds may be omitted in 22:05 and 2205, but not with other separators,
 * because 22-05 could be an hour and a UTC offset.
 */
static int take_time(st_date_cursor *in, int needs_colons, st_date_fields *fields) {
    fields->hour = st_take_digits(in, 1, 2);
    const char mark = st_peek(in, 0);
    const int is_packed = (unsigned)(mark - '0') < 10;
    if (fields->hour < 0 || (mark != ':' && (needs_colons || (!is_packed && !is_one_of(mark, "-._"))))) return 0;
    in->at += !is_packed;
    fields->minute = st_take_digits(in, 2, 2);
    const int has_seconds = is_packed ? st_count_digits(in, 1) : st_take(in, mark);
    if (has_seconds) fields->second = st_take_digits(in, 2, 2);
    if (fields->minute < 0 || fields->second < 0) return 0;
    if (has_seconds ? !take_optional_fraction(in, fields) : mark != ':' && !is_packed) return 0;
    fields->parts |= ST_TIME_HAS_CLOCK;
    if (in->at == in->end) return 1;
    st_date_cursor after = *in;
    st_take_spaces(&after);
    const int half_day = st_take_half_day(&after);
    if (half_day != 0) *in = after;
    return half_day == 0 || st_apply_half_day(half_day, &fields->hour);
}

/* Skips the separator between a date and a time, and returns whether it contained spaces. */
static int skip_separator(st_date_cursor *in) {
    const char next = st_peek(in, 0);
    if (is_one_of(next, "Tt_-:")) {
        in->at++;
        return 0;
    }
    st_take(in, ',');
    const int is_spaced = st_take_spaces(in);
    if (is_spaced && st_peek(in, 0) == 'a' && st_peek(in, 1) == 't' && st_peek(in, 2) == ' ') in->at += 3;
    return is_spaced;
}

/* ---- the zone ---- */

static void skip_enclosed(st_date_cursor *in, char open, char close) {
    const char *const end = st_peek(in, 0) == open ? memchr(in->at, close, (size_t)(in->end - in->at)) : NULL;
    if (end != NULL) in->at = end + 1;
}

/*
 * Skips a zone name after a UTC offset, where it is redundant. Java writes the name in brackets, Go as an abbreviation, and JavaScript in
 * parentheses.
 */
static void skip_zone_comment(parser *state) {
    int offset;
    skip_enclosed(&state->in, '[', ']');
    st_date_cursor after = state->in;
    if (state->is_in_line || !st_take_spaces(&after)) return;
    const char *const start = after.at;
    if (st_take_zone_name(&after, &offset) == ST_ZONE_UNKNOWN) skip_enclosed(&after, '(', ')');
    if (after.at > start) state->in = after;
}

static void take_optional_zone(parser *state) {
    st_date_cursor after = state->in;
    int offset;
    st_take_spaces(&after);
    const int is_bracketed_utc = after.end - after.at >= 5 && memcmp(after.at, "[UTC]", 5) == 0;
    if (is_bracketed_utc) after.at++;
    st_date_cursor name = after;
    const int is_word = st_peek(&after, 0) >= 'A' && st_peek(&after, 1) >= 'A';
    if (state->is_in_line && is_word && st_take_zone_name(&name, &offset) != ST_ZONE_KNOWN) return;
    if ((state->fields.parts & ST_TIME_HAS_ZONE) != 0 || !st_take_zone(&after, &state->fields)) return;
    if (is_bracketed_utc) st_take(&after, ']');
    state->in = after;
    skip_zone_comment(state);
}

/* ---- the timestamp ---- */

static void parse_time_first(parser *state) {
    if (!take_time(&state->in, 1, &state->fields) || !skip_separator(&state->in) || !take_date(state)) return;
    state->time_end = state->in.at;
    if ((state->fields.parts & ST_TIME_HAS_YEAR) != 0) accept(state);
}

static void parse(parser *state) {
    st_date_cursor *const in = &state->in;
    const st_date_fields *const fields = &state->fields;
    st_take(in, '[');
    const int digits = st_count_digits(in, 3);
    if (digits > 0 && digits < 3 && st_peek(in, digits) == ':') {
        parse_time_first(state);
        return;
    }
    const int has_weekday = digits == 0 && st_take_weekday(in) > 0;
    if (has_weekday) skip_gap(in);
    if (!take_date(state)) return;
    state->time_end = in->at;
    const int has_year = (fields->parts & ST_TIME_HAS_YEAR) != 0;
    if (has_year && accept(state)) return;
    const int is_spaced = skip_separator(in);
    if (!take_time(in, is_spaced && state->is_in_line, &state->fields)) return;
    state->time_end = in->at;
    if (accept(state)) return;
    take_optional_zone(state);
    if (accept(state) || has_year) return;
    if ((state->is_in_line && !has_weekday) || !st_take_spaces(in) || !take_year(state, 0) || accept(state)) return;
    take_optional_zone(state);
    accept(state);
}

static parser start(const char *text, size_t length, int is_in_line) {
    return (parser){.in = {text, text + length}, .fields = ST_NO_DATE_FIELDS, .is_in_line = is_in_line};
}

/*
 * Whether a numeric date may start with its year. With dashes, a two-digit year often comes first, so 24-03-01 does not reveal its order.
 * With slashes or points, the year is assumed to come last.
 */
static int may_be_year_first(const parser *state) { return state->mark == '-' && (state->fields.parts & ST_TIME_HAS_CENTURY) == 0; }

static int implied_order(const parser *state) {
    if (!state->needs_order || may_be_year_first(state)) return ST_DAY_AUTO;
    return state->numbers[0] > 12 ? ST_DAY_FIRST : state->numbers[1] > 12 ? ST_MONTH_FIRST : ST_DAY_AUTO;
}

static int apply_order(parser *state, int order) {
    const int *const numbers = state->numbers;
    st_date_fields *const fields = &state->fields;
    if (order == ST_DAY_AUTO) order = implied_order(state);
    if (order == ST_DAY_AUTO && (numbers[0] != numbers[1] || may_be_year_first(state))) return ST_EITHER_DATE;
    if (order == ST_YEAR_FIRST && (fields->parts & ST_TIME_HAS_CENTURY) != 0) return ST_NO_DATE;
    if (order == ST_YEAR_FIRST) fields->year = st_full_year(numbers[0]);
    fields->month = numbers[order == ST_MONTH_FIRST ? 0 : 1];
    fields->day = numbers[order == ST_YEAR_FIRST ? 2 : order == ST_MONTH_FIRST ? 1 : 0];
    return ST_DATE;
}

/*
 * Whether eight characters match a pattern in which 0 stands for any digit. Byte i of *pairs gets the two-digit number that starts at
 * character i.
 */
static inline int match_digits(const char *text, const char pattern[9], uint64_t *pairs) {
    const uint64_t word = st_digits_load(text, 8, 1) ^ st_digits_load(pattern, 8, 1);
    uint64_t marks = 0;
    for (int i = 0; i < 8; i++) marks |= (uint64_t)(pattern[i] != '0' ? 0xff : 0) << 8 * i;
    *pairs = 10 * word + (word >> 8);
    return st_digits_count(word) == 8 && (word & marks) == 0;
}

static inline int byte_of(uint64_t word, int at) { return (int)(word >> 8 * at & 0xff); }

/*
 * A fast path for the most common timestamps: 2024-03-01, and 2024-03-01T22:58:03 with an optional fraction and zone. Returns 0 for any
 * other text.
 */
static int read_iso(const char *text, size_t length, st_date *date) {
    uint64_t century, day, time;
    if ((length != 10 && length < 19) || text[4] != '-') return 0;
    if (!match_digits(text, "0000-00-", &century) || !match_digits(text + 2, "00-00-00", &day)) return 0;
    st_date_fields fields = {.year = 100 * byte_of(century, 0) + byte_of(day, 0),
                             .month = byte_of(day, 3),
                             .day = byte_of(day, 6),
                             .parts = ST_TIME_HAS_CENTURY | ST_TIME_HAS_YEAR | ST_TIME_HAS_DAY};
    if (length > 10) {
        st_date_cursor in = {text + 19, text + length};
        if ((text[10] != 'T' && text[10] != ' ') || !match_digits(text + 11, "00:00:00", &time)) return 0;
        if (st_take(&in, '.') && !st_take_fraction(&in, &fields.nanoseconds)) return 0;
        fields.parts |= st_take(&in, 'Z') ? ST_TIME_HAS_CLOCK | ST_TIME_HAS_ZONE : ST_TIME_HAS_CLOCK;
        if (in.at != in.end && ((fields.parts & ST_TIME_HAS_ZONE) != 0 || !st_take_zone(&in, &fields) || in.at != in.end)) return 0;
        fields.hour = byte_of(time, 0);
        fields.minute = byte_of(time, 3);
        fields.second = byte_of(time, 6);
    }
    date->nanoseconds = fields.nanoseconds;
    date->parts = fields.parts;
    return st_date_fields_to_seconds(&fields, &date->seconds);
}

int st_date_read(const char *text, size_t length, int order, st_date *date) {
    if (read_iso(text, length, date)) return ST_DATE;
    parser state = start(text, length, 0);
    parse(&state);
    if (state.accepted != text + length) return ST_NO_DATE;
    const int found = state.needs_order ? apply_order(&state, order) : ST_DATE;
    if (found != ST_DATE) return found;
    date->nanoseconds = state.fields.nanoseconds;
    date->parts = state.fields.parts;
    return st_date_fields_to_seconds(&state.fields, &date->seconds) ? ST_DATE : ST_NO_DATE;
}

int st_is_date(const char *text, size_t length) {
    st_date date;
    return st_date_read(text, length, ST_DAY_AUTO, &date) != ST_NO_DATE;
}

int st_date_order(const char *text, size_t length) {
    parser state = start(text, length, 0);
    parse(&state);
    return (state.fields.parts & ST_TIME_HAS_YEAR) != 0 ? implied_order(&state) : ST_DAY_AUTO;
}

size_t st_date_length(const char *text, size_t length, int spans_words) {
    parser state = start(text, length, 1);
    parse(&state);
    if (state.accepted == NULL || (!spans_words && memchr(text, ' ', (size_t)(state.time_end - text)) != NULL)) return 0;
    return (size_t)(state.accepted - text);
}

int st_time_of_day_read(const char *text, size_t length, st_date *time) {
    st_date_cursor in = {text, text + length};
    st_date_fields fields = {.year = 1970, .month = 1, .day = 1};
    if (length < 5 || (st_count_digits(&(st_date_cursor){in.end - 1, in.end}, 1) > 0 && in.end[-4] != ':')) return 0;
    if (!take_time(&in, 1, &fields) || in.at != in.end) return 0;
    time->nanoseconds = fields.nanoseconds;
    time->parts = fields.parts;
    return st_date_fields_to_seconds(&fields, &time->seconds);
}
