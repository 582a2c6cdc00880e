/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * time_format.c - an interpreter for strptime formats, with Python's %f. Windows has no strptime, and other systems differ in %z, %Z and
 * %s. As in POSIX, leading zeros are optional, and a space matches any number of spaces.
 */
#include "delimited/time_format.h"

#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"
#include "delimited/date_fields.h"

st_status st_time_format_check(const char *format) {
    char shown[48];
    int codes = 0;
    for (const char *at = strchr(format, '%'); at != NULL; at = strchr(at + 2, '%')) {
        if (at[1] == '\0' || strchr("YymdejbBhaAHkIlMSfpzZsFDTRrnt%", at[1]) == NULL)
            return st_fail(ST_E_ARGUMENT,
                           "options.time_format: \"%s\" is not a format code; use %%Y %%y %%m %%b %%d %%j %%a %%H %%I %%p %%M %%S %%f %%z "
                           "%%Z or %%s",
                           st_show_text(shown, sizeof shown, at, at[1] != '\0' ? 2 : 1));
        codes += strchr("nt%", at[1]) == NULL;
    }
    if (codes == 0)
        return st_fail(ST_E_ARGUMENT, "options.time_format: \"%s\" has no format code; give a format such as '%%d/%%m/%%Y %%H:%%M:%%S'",
                       st_show_text(shown, sizeof shown, format, strlen(format)));
    if ((strstr(format, "%I") != NULL || strstr(format, "%l") != NULL) && strstr(format, "%p") == NULL)
        return st_fail(ST_E_ARGUMENT, "options.time_format: a 12-hour clock needs %%p for AM or PM; use %%H for the 24-hour clock");
    return ST_OK;
}

typedef struct parser {
    st_date_cursor in;
    st_date_fields fields;
    int half_day;      /* ST_AM, ST_PM or 0 */
    int64_t unix_time; /* -1: the format has no %s */
} parser;

static int take_number(parser *state, int digits, int *field, int32_t parts) {
    st_take_spaces(&state->in);
    *field = st_take_digits(&state->in, digits == 4 ? 4 : 1, digits);
    state->fields.parts |= parts;
    return *field >= 0;
}

/* Parses the Unix time of %s. It takes at most ten digits, so that the format %s%f can read milliseconds since 1970. */
static int take_unix_time(parser *state) {
    const int high = st_take_digits(&state->in, 1, 9), last = st_take_digits(&state->in, 1, 1);
    state->unix_time = last < 0 ? high : 10 * (int64_t)high + last;
    state->fields.parts |= ST_TIME_HAS_CENTURY | ST_TIME_HAS_YEAR | ST_TIME_HAS_DAY | ST_TIME_HAS_CLOCK | ST_TIME_HAS_ZONE;
    return high >= 0;
}

static int take_field(parser *state, char code) {
    st_date_fields *const fields = &state->fields;
    switch (code) {
        case 'Y': return take_number(state, 4, &fields->year, ST_TIME_HAS_YEAR | ST_TIME_HAS_CENTURY);
        case 'y':
            if (!take_number(state, 2, &fields->year, ST_TIME_HAS_YEAR)) return 0;
            fields->year = st_full_year(fields->year);
            return 1;
        case 'm': return take_number(state, 2, &fields->month, ST_TIME_HAS_DAY);
        case 'b':
        case 'B':
        case 'h':
            fields->parts |= ST_TIME_HAS_DAY;
            fields->month = st_take_month(&state->in);
            return fields->month > 0;
        case 'd':
        case 'e': return take_number(state, 2, &fields->day, ST_TIME_HAS_DAY);
        case 'j': return take_number(state, 3, &fields->day_of_year, ST_TIME_HAS_DAY) && fields->day_of_year > 0;
        case 'a':
        case 'A': return st_take_weekday(&state->in) > 0;
        case 'H':
        case 'k':
        case 'I':
        case 'l': return take_number(state, 2, &fields->hour, ST_TIME_HAS_CLOCK);
        case 'M': return take_number(state, 2, &fields->minute, ST_TIME_HAS_CLOCK);
        case 'S': return take_number(state, 2, &fields->second, ST_TIME_HAS_CLOCK);
        case 'f': return st_take_fraction(&state->in, &fields->nanoseconds);
        case 'p': state->half_day = st_take_half_day(&state->in); return state->half_day != 0;
        case 'Z':
            if ((fields->parts & ST_TIME_HAS_ZONE) != 0) return st_take_zone_name(&state->in, &(int){0}) != ST_ZONE_UNKNOWN;
            return st_take_zone(&state->in, fields);
        case 'z': return st_take_zone(&state->in, fields);
        case 's': return take_unix_time(state);
        case '%': return st_take(&state->in, '%');
        default: return 0;
    }
}

/* Returns the format that a shorthand code such as %F stands for, or NULL if the code is not a shorthand. */
static const char *expand(char code) {
    switch (code) {
        case 'F': return "%Y-%m-%d";
        case 'D': return "%m/%d/%y";
        case 'T': return "%H:%M:%S";
        case 'R': return "%H:%M";
        case 'r': return "%I:%M:%S %p";
        case 'n':
        case 't': return " ";
        default: return NULL;
    }
}

static int match(parser *state, const char *format) {
    const char *resume = NULL; /* while a shorthand is expanded: the rest of the original format */
    while (*format != '\0' || resume != NULL) {
        if (*format == '\0') {
            format = resume;
            resume = NULL;
        } else if (*format == ' ') {
            while (st_take_spaces(&state->in) || st_take(&state->in, '\t')) continue;
            format++;
        } else if (*format != '%') {
            if (!st_take(&state->in, *format++)) return 0;
        } else if (expand(format[1]) != NULL) {
            resume = format + 2;
            format = expand(format[1]);
        } else {
            if (!take_field(state, format[1])) return 0;
            format += 2;
        }
    }
    return 1;
}

size_t st_time_format_read(const char *format, const char *text, size_t length, st_date *date) {
    parser state = {.in = {text, text + length}, .fields = ST_NO_DATE_FIELDS, .unix_time = -1};
    if (!match(&state, format) || (state.half_day != 0 && !st_apply_half_day(state.half_day, &state.fields.hour))) return 0;
    if (!st_date_fields_to_seconds(&state.fields, &date->seconds)) return 0;
    if (state.unix_time >= 0) date->seconds = state.unix_time;
    date->nanoseconds = state.fields.nanoseconds;
    date->parts = state.fields.parts;
    return (size_t)(state.in.at - text);
}

/* ---- suggestions ---- */

typedef struct draft {
    char *format;
    size_t used; /* the format's full length. If it exceeds the buffer, the buffer holds only a prefix */
} draft;

static void append(draft *guess, const char *text, size_t length) {
    if (guess->used + length < ST_SUGGESTED_FORMAT_BYTES) {
        memcpy(guess->format + guess->used, text, length);
        guess->format[guess->used + length] = '\0';
    }
    guess->used += length;
}

static int has(const draft *guess, const char *code) { return strstr(guess->format, code) != NULL; }

/*
 * Returns the code of the first field that the guessed format still lacks, or NULL. The date's fields are tried first, in an `order` such
 * as "dmy", unless `is_time` is set. The hour, minute, second and fraction follow.
 */
static const char *next_field(const draft *guess, const char *order, int is_time) {
    static const char *const date[] = {"%y", "%m", "%d"}, *const time[] = {"%H", "%M", "%S", "%f"};
    const int has_day = has(guess, "%j");
    const int used[] = {has(guess, "%y") || has(guess, "%Y"), has_day || has(guess, "%m") || has(guess, "%b"), has_day || has(guess, "%d")};
    for (; *order != '\0' && !is_time; order++) {
        const int field = *order == 'y' ? 0 : *order == 'm' ? 1 : 2;
        if (!used[field]) return date[field];
    }
    for (size_t i = 0; i < sizeof time / sizeof time[0]; i++)
        if (!has(guess, time[i])) return time[i];
    return NULL;
}

/* Guesses the format codes for a run of `digits` digits between the characters `before` and `after`. Returns NULL if none fit. */
static const char *guess_digits(const draft *guess, const char *order, int digits, char before, char after) {
    const int has_date = has(guess, "%d") || has(guess, "%j"), has_year = has(guess, "%Y") || has(guess, "%y");
    const char *const seconds = strstr(guess->format, "%S");
    if (has(guess, "%s") || (seconds != NULL && strlen(seconds) == 3 && before != ' ')) return "%f";
    switch (digits) {
        case 3: return "%j";
        case 4: return !has_year ? "%Y" : has(guess, "%H") ? NULL : "%H%M";
        case 6: return has_date ? "%H%M%S" : order[0] == 'y' ? "%y%m%d" : order[0] == 'd' ? "%d%m%y" : "%m%d%y";
        case 7: return "%Y%j";
        case 8: return order[0] == 'y' ? "%Y%m%d" : order[0] == 'd' ? "%d%m%Y" : "%m%d%Y";
        case 9: return "%H%M%S%f";
        case 10: return "%s";
        case 13: return "%s%f";
        case 17: return "%Y%m%d%H%M%S%f";
        default: break;
    }
    const int is_time =
        before == ':' || after == ':' || after == 'h' || (before == 'm' && after == 's') || (has(guess, "%H") && !has(guess, "%M"));
    return digits <= 2 ? next_field(guess, has(guess, "%Y") ? "ymd" : has(guess, "%b") ? "dmy" : order, is_time) : NULL;
}

static int guess_format(st_date_cursor in, const char *order, draft *guess) {
    const char *const start = in.at;
    while (in.at < in.end) {
        const char *const token = in.at, *code = NULL;
        const char before = token > start ? token[-1] : ' ';
        const int digits = st_count_digits(&in, 20), follows_letter = (unsigned)((before | 0x20) - 'a') < 26;
        if (digits > 0) {
            code = guess_digits(guess, order, digits, before, st_peek(&in, digits));
            if (code == NULL) return 0;
            in.at += digits;
        } else if (has(guess, "%M") && (has(guess, "%S") || *token != '-') && !follows_letter && st_take_zone(&in, &(st_date_fields){0})) {
            code = "%z";
        } else if (!follows_letter) {
            code = st_take_month(&in) > 0 ? "%b" : st_take_weekday(&in) > 0 ? "%a" : st_take_half_day(&in) != 0 ? "%p" : NULL;
        }
        if (code == NULL && (*token < ' ' || *token > '~' || *token == '\'' || *token == '%')) return 0;
        append(guess, code != NULL ? code : in.at++, code != NULL ? strlen(code) : 1);
    }
    char *const hour = strstr(guess->format, "%H");
    if (hour != NULL && has(guess, "%p")) hour[1] = 'I';
    return guess->used < ST_SUGGESTED_FORMAT_BYTES && strchr(guess->format, '%') != NULL;
}

int st_time_format_suggest(const char *text, size_t length, char format[ST_SUGGESTED_FORMAT_BYTES]) {
    static const char *const orders[] = {"ymd", "dmy", "mdy"};
    for (size_t i = 0; i < sizeof orders / sizeof orders[0] && length > 0; i++) {
        draft guess = {.format = format};
        st_date date;
        format[0] = '\0';
        if (!guess_format((st_date_cursor){text, text + length}, orders[i], &guess)) continue;
        const int is_complete = has(&guess, "%d") || has(&guess, "%j") || has(&guess, "%M") || has(&guess, "%s");
        if (is_complete && st_time_format_read(format, text, length, &date) == length) return 1;
    }
    return 0;
}
