/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* time_buckets.c - see time_buckets.h. A key depends only on its own timestamp, so it is the same on any number of threads. */
#include "delimited/time_buckets.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"
#include "delimited/durations.h"
#include "delimited/scalar_records.h"

enum { DAY = 86400, MAX_DAYS = 364, EPOCH_UNITS = 4 };

/*
 * In Unix time: the origin of the buckets, and the first and last second of the years 0001 to 9999, which keys are limited to. The origin
 * is Monday, 2000-01-03, as in DuckDB and TimescaleDB.
 */
static const int64_t origin = 946857600, first_second = -62135596800, last_second = 253402300799;

static st_status read_length(const char *text, int64_t *seconds) {
    char copy[ST_MAX_TIMESTAMP + ST_CELL_SLACK] = "", shown[48];
    const size_t length = strlen(text);
    double value = 0;
    if (length > 0 && length <= ST_MAX_TIMESTAMP) memcpy(copy, text, length + 1);
    /* Reject ambiguous lengths: 1M may mean a month or a minute, and 1:30 may mean 90 seconds or 90 minutes. */
    const int is_clear = copy[0] != '\0' && (copy[0] == 'P' || copy[length - 1] != 'M') && strchr(copy, ':') == NULL;
    if (!is_clear || !st_duration_read(copy, length, '.', 0, &value) || !(value >= 1 && value <= MAX_DAYS * DAY) || value != floor(value))
        return st_fail(ST_E_ARGUMENT,
                       "options.bucket: \"%s\" is not a length in whole seconds from 1s to %dd; give one such as 30s, 5m or 1h",
                       st_show_text(shown, sizeof shown, text, length), MAX_DAYS);
    *seconds = (int64_t)value;
    return ST_OK;
}

st_status st_bucket_rules_read(const st_delimited_options *options, st_bucket_rules *rules) {
    static const char *const units[EPOCH_UNITS] = {"s", "ms", "us", "ns"};
    *rules = (st_bucket_rules){.dates = {.cells = ST_CELLS_DATES, .day = options->day, .time_format = options->time_format}};
    if (options->bucket == NULL) return options->epoch == NULL ? ST_OK : st_fail(ST_E_ARGUMENT, "options.epoch: needs options.bucket");
    if (options->by == NULL) return st_fail(ST_E_ARGUMENT, "options.bucket: needs options.by, whose first column has the times");
    for (int64_t i = 0, ticks = 1; options->epoch != NULL && i < EPOCH_UNITS; i++, ticks *= 1000)
        if (strcmp(options->epoch, units[i]) == 0) rules->ticks_per_second = ticks;
    if (options->epoch != NULL && rules->ticks_per_second == 0) return st_fail(ST_E_ARGUMENT, "options.epoch: must be s, ms, us or ns");
    if (options->epoch != NULL && options->time_format != NULL)
        return st_fail(ST_E_ARGUMENT, "options.epoch: describes the times, and so does options.time_format; leave one of them out");
    return read_length(options->bucket, &rules->seconds);
}

static int64_t divide_down(int64_t number, int64_t divisor) { return number / divisor - (number % divisor < 0); }

/*
 * Converts a Unix time in s, ms, us or ns to *seconds, and returns ST_CELL_*. If the options give no unit, it is inferred from the
 * magnitude, and only the years 2001 to 2286 are accepted. Those have 10, 13, 16 or 19 digits, so no number fits two units.
 */
static int read_unix_time(const st_bucket_rules *rules, double value, uint32_t rest, int64_t *seconds, st_doubt_set *doubts) {
    int64_t ticks = rules->ticks_per_second;
    for (int64_t i = 0, unit = 1; ticks == 0 && i < EPOCH_UNITS; i++, unit *= 1000) {
        if (!(value >= 1e9 * (double)unit && value < 1e10 * (double)unit)) continue;
        ticks = unit;
        *doubts = ST_DOUBT_BIT(KEY_SECONDS) << i;
    }
    if (ticks == 0) return ST_CELL_AMBIGUOUS;
    if (!(fabs(value) < 0x1p63)) return ST_CELL_TEXT;
    *seconds = divide_down((int64_t)floor(value) + rest, ticks);
    return ST_CELL_NUMBER;
}

static int read_date(const st_bucket_rules *rules, const char *text, size_t length, int64_t *seconds, st_doubt_set *doubts) {
    st_date date;
    const int found = st_cell_read_date(&rules->dates, text, length, &date);
    if (found == ST_EITHER_DATE) return ST_CELL_AMBIGUOUS;
    if (found != ST_DATE) return st_cell_is_missing(text, length) ? ST_CELL_MISSING : ST_CELL_TEXT;
    *seconds = date.seconds;
    if ((date.parts & ST_TIME_HAS_CLOCK) == 0 && rules->seconds < DAY) *doubts |= ST_DOUBT_BIT(KEY_CLOCK);
    if ((date.parts & (ST_TIME_HAS_CLOCK | ST_TIME_HAS_ZONE)) == ST_TIME_HAS_CLOCK) *doubts |= ST_DOUBT_BIT(KEY_ZONE);
    if ((date.parts & ST_TIME_HAS_YEAR) == 0) *doubts |= ST_DOUBT_BIT(KEY_YEAR);
    const int has_order = rules->dates.time_format != NULL || rules->dates.day != ST_DAY_AUTO;
    if ((date.parts & ST_TIME_HAS_CENTURY) == 0 && !has_order && st_date_order(text, length) == ST_DAY_FIRST)
        *doubts |= ST_DOUBT_BIT(KEY_CENTURY);
    return ST_CELL_NUMBER;
}

/* Returns the length of a plain decimal number without its fraction, or the whole length of any other text. */
static size_t without_fraction(const char *text, size_t length) {
    size_t point = 0;
    while (point < length && st_is_digit(text[point])) point++;
    if (point == 0 || point == length || text[point] != '.') return length;
    for (size_t at = point + 1; at < length; at++)
        if (!st_is_digit(text[at])) return length;
    return point;
}

/*
 * Parses a numeric timestamp, and returns 0 if the text is not one. Its fraction is dropped first, because rounding it to a double could
 * move the time into the next bucket. ST_CELL_SLACK bytes after the text must be readable.
 */
static int read_number(const st_bucket_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    static const st_cell_rules plain = {.cells = ST_CELLS_NUMBERS, .decimal = '.'};
    const int may_be_number = text[0] <= '9' && !(length > 4 && text[4] == '-'); /* quickly rules out most dates */
    return may_be_number && rules->dates.time_format == NULL &&
           st_cell_read(&plain, text, without_fraction(text, length), value, rest) == ST_CELL_NUMBER;
}

static void write_key(st_bucket *bucket) {
    static const char midnight[] = "T00:00:00Z";
    bucket->key_length = (size_t)st_format_date((double)bucket->start, 0, bucket->key);
    if (bucket->start % DAY != 0) return;
    memcpy(bucket->key + bucket->key_length, midnight, sizeof midnight);
    bucket->key_length += sizeof midnight - 1;
}

/* Whether text and the previous timestamp have the form of RFC 3339, and differ at most in their seconds and fraction. */
static int is_in_same_minute(const st_bucket *last, const char *text, size_t length) {
    enum { SECONDS = sizeof "2024-03-01T12:00:" - 1 };
    if (length != last->timestamp_length || length < SECONDS + 3 || memcmp(text, last->timestamp, SECONDS) != 0) return 0;
    if (text[4] != '-' || text[10] != 'T' || text[13] != ':' || text[SECONDS - 1] != ':' || text[SECONDS] > '5' ||
        last->timestamp[SECONDS] > '5')
        return 0;
    size_t at = SECONDS;
    for (; at + 1 < length; at++)
        if (at == SECONDS + 2 ? text[at] != '.' || last->timestamp[at] != '.' : !st_is_digit(text[at]) || !st_is_digit(last->timestamp[at]))
            break;
    return memcmp(text + at, last->timestamp + at, length - at) == 0;
}

int st_bucket_find(const st_bucket_rules *rules, const char *text, size_t length, st_bucket *bucket) {
    st_trim_blanks(&text, &length);
    if (length == 0) return ST_CELL_MISSING;
    if (length > ST_MAX_TIMESTAMP) return ST_CELL_TEXT;
    if (rules->seconds % 60 == 0 && rules->dates.time_format == NULL && is_in_same_minute(bucket, text, length)) return ST_CELL_NUMBER;
    if (length == bucket->timestamp_length && memcmp(text, bucket->timestamp, length) == 0) return ST_CELL_NUMBER;
    text = memcpy(bucket->timestamp, text, length);
    bucket->timestamp_length = 0;
    bucket->doubts = 0;
    int64_t seconds = 0;
    double value;
    uint32_t rest;
    const int kind = read_number(rules, text, length, &value, &rest) ? read_unix_time(rules, value, rest, &seconds, &bucket->doubts)
                                                                     : read_date(rules, text, length, &seconds, &bucket->doubts);
    if (kind != ST_CELL_NUMBER) return kind;
    if (seconds < first_second || seconds > last_second) return ST_CELL_TEXT;
    if (bucket->key_length == 0 || seconds < bucket->start || seconds >= bucket->start + rules->seconds) {
        const int64_t start = origin + divide_down(seconds - origin, rules->seconds) * rules->seconds;
        if (start < first_second) return ST_CELL_TEXT;
        bucket->start = start;
        write_key(bucket);
    }
    bucket->timestamp_length = length;
    return ST_CELL_NUMBER;
}

const char *st_bucket_explain(const st_bucket_rules *rules, const char *text, size_t length) {
    st_bucket bucket = {0};
    double value;
    uint32_t rest;
    st_trim_blanks(&text, &length);
    const int kind = st_bucket_find(rules, text, length, &bucket);
    if (kind == ST_CELL_MISSING) return "is missing, which is not allowed; fill it in";
    if (length <= ST_MAX_TIMESTAMP && read_number(rules, bucket.timestamp, length, &value, &rest))
        return kind == ST_CELL_AMBIGUOUS
                   ? "is a number of no clear unit; --bucket cuts the first column of --by, so put the times first, or "
                     "describe them with --epoch s, ms, us or ns, or with --time-format"
                   : "is beyond the years 0001 to 9999; is --epoch its unit?";
    if (kind == ST_CELL_AMBIGUOUS)
        return "can be read in two ways; say --type dmy or --type mdy, or --type ymd if a two-digit year comes first";
    if (rules->dates.time_format != NULL) return "does not match --time-format; --missing any gives such records an empty key";
    return "is not a timestamp; --bucket cuts the first column of --by, so put the times first, or give their --time-format; --missing any "
           "gives such records an empty key";
}
