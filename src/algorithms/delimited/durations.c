/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * durations.c - parses durations as a sequence of (number, unit) parts.
 *
 *     1h 30m             1 x 3600 + 30 x 60
 *     3 days, 4:05:06    3 x 86400 + 4 x 3600 + 5 x 60 + 6
 *     -1 day, 23:00:00   -1 x 86400 + 23 x 3600
 *     PT1M30S            1 x 60 + 30
 */
#include "delimited/durations.h"

#include <string.h>

#include "base/decimal.h"
#include "delimited/dates.h"

/* A unit of time, whose length is `seconds` * 10^-places seconds. The table below is sorted from the longest unit to the shortest. */
typedef struct time_unit {
    const char *names; /* its spellings, each followed by a space */
    uint32_t seconds;
    int places;
} time_unit;

static const time_unit units[] = {
    {"y yr yrs year years ", 365 * 86400, 0},
    {"w wk wks week weeks ", 7 * 86400, 0},
    {"d day days ", 86400, 0},
    {"h hr hrs hour hours ", 3600, 0},
    {"m min mins minute minutes ", 60, 0},
    {"s sec secs second seconds ", 1, 0},
    {"ms msec msecs millisecond milliseconds ", 1, 3},
    {"us \u00b5s \u03bcs usec usecs microsecond microseconds ", 1, 6},
    {"ns nsec nsecs nanosecond nanoseconds ", 1, 9},
};
enum { UNITS = sizeof units / sizeof units[0], DAYS = 2, HOURS, MINUTES, SECONDS };

typedef struct cursor {
    const char *at, *end;
    char decimal;
    /* The result is in seconds times 10^scale. `next` is the index in `units` of the longest unit that may still follow. */
    int scale, next;
    int is_negative; /* the sign of the whole sum */
    double sum;
} cursor;

static int is_digit(char c) { return c >= '0' && c <= '9'; }

static char lower(char c) { return (char)(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c); }

static int take(cursor *in, char wanted) {
    if (in->at == in->end || *in->at != wanted) return 0;
    in->at++;
    return 1;
}

/*
 * Adds one part to in->sum: a number, which may have a fraction, times units[unit]. The two are multiplied as integers, so the part is
 * rounded only once. Returns 0 if the number is malformed or too large, or if the unit is out of order.
 */
static int add(cursor *in, const char *digits, size_t length, int unit) {
    st_plain_number number;
    uint64_t whole;
    if (length == 0 || !is_digit(digits[0]) || !is_digit(digits[length - 1]) || !st_read_plain(digits, length, in->decimal, 0, &number))
        return 0;
    if (unit < in->next || __builtin_mul_overflow(number.digits, (uint64_t)units[unit].seconds, &whole)) return 0;
    /* The sum is negative in "-1 days +23:59:59.999". Scale both terms to integers first, so that -60 + 59.999 is rounded only once. */
    if (in->sum < 0 && number.places > 0) {
        const double power = st_nearest_double(1, number.places);
        in->sum = (in->sum * power + st_nearest_double(whole, in->scale)) / power;
    } else {
        in->sum += st_nearest_double(whole, in->scale - units[unit].places - number.places);
    }
    in->next = unit + 1;
    return 1;
}

/* Advances past digits and decimal separators, and returns how many bytes that was. */
static size_t take_number(cursor *in) {
    const char *const from = in->at;
    while (in->at < in->end && (is_digit(*in->at) || *in->at == in->decimal)) in->at++;
    return (size_t)(in->at - from);
}

/*
 * Returns the index in `units` of the unit with this name, or -1. Case is ignored, except that a single letter must be lowercase, because
 * capitals such as M are units of size.
 */
static int find_unit(const char *name, size_t length) {
    char lowercase[16];
    if (length == 0 || length >= sizeof lowercase - 1) return -1;
    for (size_t i = 0; i < length; i++) lowercase[i] = length > 1 ? lower(name[i]) : name[i];
    memcpy(lowercase + length, " ", 2);
    if (strchr("ywdhmsun\xc2\xce", lowercase[0]) == NULL) return -1; /* no name begins like this; saves the search */
    for (int i = 0; i < UNITS; i++)
        for (const char *at = strstr(units[i].names, lowercase); at != NULL; at = strstr(at + 1, lowercase))
            if (at == units[i].names || at[-1] == ' ') return i;
    return -1;
}

/*
 * Parses the rest of the text as h:m:s or m:s, such as 4:05:06, 12:30 or 1:23.45. Only the last part may have a fraction, and all parts but
 * the first must have two digits and be below 60. Returns 0 for any other text.
 */
static int read_clock(cursor *in) {
    const char *parts[3];
    size_t lengths[3];
    int count = 0;
    do {
        if (count == 3) return 0;
        parts[count] = in->at;
        lengths[count++] = take_number(in);
    } while (take(in, ':'));
    if (count < 2 || in->at != in->end) return 0;
    for (int i = 0; i < count; i++) {
        const int is_last = i + 1 == count, has_fraction = memchr(parts[i], in->decimal, lengths[i]) != NULL;
        if (i > 0 && (lengths[i] < 2 || parts[i][0] > '5' || (is_last ? lengths[i] > 2 && parts[i][2] != in->decimal : lengths[i] > 2)))
            return 0;
        if ((has_fraction && !is_last) || !add(in, parts[i], lengths[i], SECONDS + 1 - count + i)) return 0;
    }
    return 1;
}

/*
 * Parses the h:m:s that follows a number of days. It has its own sign, as Python, pandas and PostgreSQL write it: "-1 days +23:00:00" is
 * minus one hour.
 */
static int read_clock_after_days(cursor *in) {
    const int is_negative = take(in, '-');
    if (!is_negative) take(in, '+');
    if (is_negative != in->is_negative) in->sum = -in->sum;
    in->is_negative = is_negative;
    return in->next <= HOURS && read_clock(in);
}

/* Parses numbers with units (3d4h, 1h 30m, "1 hour, 20 minutes"), h:m:s, or days followed by h:m:s. Returns 0 for any other text. */
static int read_parts(cursor *in) {
    while (in->at < in->end) {
        const char *const digits = in->at;
        if (in->next > 0 && (*digits == '+' || *digits == '-')) return read_clock_after_days(in);
        const size_t length = take_number(in);
        if (length == 0) return 0;
        if (in->at < in->end && *in->at == ':') {
            in->at = digits;
            return in->next == 0 ? read_clock(in) : read_clock_after_days(in);
        }
        /* The programs ps and Slurm write days and a time as 1-04:05:06. */
        if (in->next == 0 && take(in, '-')) return add(in, digits, length, DAYS) && read_clock(in);
        while (take(in, ' ') || take(in, '\t')) continue;
        const char *const name = in->at;
        while (in->at < in->end && !is_digit(*in->at) && *in->at != ' ' && *in->at != ',') in->at++;
        const int unit = find_unit(name, (size_t)(in->at - name));
        if (unit < 0 || !add(in, digits, length, unit)) return 0;
        take(in, ',');
        while (take(in, ' ')) continue;
        if (in->end - in->at > 4 && memcmp(in->at, "and ", 4) == 0) in->at += 4;
    }
    return 1;
}

/* Parses an ISO 8601 duration after its P, as in P3DT4H, PT1M30.5S and P2W. Returns 0 if it is malformed. */
static int read_iso(cursor *in) {
    int is_time = 0;
    in->decimal = memchr(in->at, ',', (size_t)(in->end - in->at)) != NULL ? ',' : '.';
    if (in->at == in->end) return 0;
    while (in->at < in->end) {
        if (!is_time && take(in, 'T')) is_time = 1;
        const char *const digits = in->at;
        const size_t length = take_number(in);
        static const char letters[] = {'W', 'D', 'H', 'M', 'S'}; /* from weeks to seconds, in the order of `units` */
        const char *const unit = in->at < in->end ? memchr(letters, *in->at++, sizeof letters) : NULL;
        if (unit == NULL || (unit - letters >= 2) != is_time || !add(in, digits, length, DAYS - 1 + (int)(unit - letters))) return 0;
    }
    return 1;
}

int st_duration_read(const char *text, size_t length, char decimal, int scale, double *value) {
    cursor in = {.at = text, .end = text + length, .decimal = decimal, .scale = scale};
    st_date time;
    if (st_time_of_day_read(text, length, &time)) {
        *value = st_nearest_double((uint64_t)time.seconds * 1000000000 + time.nanoseconds, scale - 9);
        return 1;
    }
    in.is_negative = take(&in, '-');
    if (!in.is_negative) take(&in, '+');
    if (in.at == in.end || !(take(&in, 'P') ? read_iso(&in) : read_parts(&in))) return 0;
    *value = in.is_negative ? -in.sum : in.sum;
    return 1;
}

int st_duration_has_words(const char *text, size_t length) {
    double value;
    if (memchr(text, ' ', length) == NULL || !st_duration_read(text, length, '.', 0, &value)) return 0;
    for (size_t i = 1; i + 1 < length; i++) {
        const int is_letter = text[i] == ' ' && is_digit(text[i - 1]) && !is_digit(text[i + 1]);
        if (text[i] == ' ' && text[i + 1] == ' ' && !is_digit(text[i - 1])) return 0; /* another column may follow */
        if (is_letter && (i + 3 >= length || lower(text[i + 2]) < 'a' || lower(text[i + 3]) < 'a')) return 0;
    }
    return 1;
}

size_t st_duration_end(const char *text, size_t length, size_t word) {
    double value;
    size_t end = word, next = word;
    while (next + 1 < length && text[next] == ' ' && is_digit(text[next + 1])) {
        for (next++; next < length && text[next] != ' ' && text[next] != '\t';) next++;
        /* The first word must be a duration by itself. If it is a bare number, the next word is another column. */
        if ((end == word && !st_duration_read(text, word, '.', 0, &value)) || !st_duration_read(text, next, '.', 0, &value)) break;
        end = next;
    }
    return end;
}

int st_duration_is_period(const char *text, size_t length) {
    cursor in = {.at = text, .end = text + length, .decimal = '.'};
    if (!take(&in, 'P')) return 0;
    do {
        take(&in, 'T');
        if (take_number(&in) == 0 || in.at == in.end || *in.at == '\0' || strchr("YMWDHS", *in.at++) == NULL) return 0;
    } while (in.at < in.end);
    return 1;
}

int st_duration_scale(const char *unit, int *scale) {
    const int found = find_unit(unit, strlen(unit));
    if (found < SECONDS) return 0;
    *scale = units[found].places;
    return 1;
}
