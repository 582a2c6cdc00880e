/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* date_fields.c - the Gregorian calendar, the names of months, weekdays and time zones, and ISO 8601 output. */
#include "delimited/date_fields.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fp_env.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 86400, BILLION = 1000000000 };

/*
 * Returns the days since 1970-01-01 in the Gregorian calendar, which repeats every 400 years, or 146,097 days. Years are counted from
 * March, which puts the leap day at the end. Month lengths then repeat every five months, or 153 days, so a linear formula gives the days
 * before a month (Hinnant, "chrono-compatible low-level date algorithms").
 */
static int64_t days_from_date(int64_t year, int month, int day) {
    year -= month < 3;
    const int64_t era = year / 400, year_of_era = year % 400; /* the year is not negative, so the division rounds down */
    const int64_t day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    return era * 146097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - 719468;
}

static void date_from_days(int64_t days, int *year, int *month, int *day) {
    days += 719468; /* since 0000-03-01 */
    const int64_t era = days / 146097, rest = days % 146097;
    const int64_t year_of_era = (rest - rest / 1460 + rest / 36524 - rest / 146096) / 365;
    const int64_t day_of_year = rest - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    const int64_t march = (5 * day_of_year + 2) / 153; /* months since March */
    *day = (int)(day_of_year - (153 * march + 2) / 5 + 1);
    *month = (int)(march < 10 ? march + 3 : march - 9);
    *year = (int)(era * 400 + year_of_era + (*month < 3));
}

static int days_of_month(int year, int month) {
    static const char days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    const int is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return days[month - 1] + (month == 2 && is_leap);
}

int st_date_fields_to_seconds(const st_date_fields *fields, int64_t *seconds) {
    if (fields->year < 1 || fields->month < 1 || fields->month > 12) return 0;
    if (fields->day < 1 || fields->day > days_of_month(fields->year, fields->month)) return 0;
    if (fields->day_of_year > 0 && fields->day_of_year > 337 + days_of_month(fields->year, 2)) return 0;
    const int time = HOUR * fields->hour + MINUTE * fields->minute + fields->second;
    if (fields->minute > 59 || fields->second > 60 || time + (fields->nanoseconds != 0) > DAY) return 0;
    const int64_t days = fields->day_of_year > 0 ? days_from_date(fields->year, 1, fields->day_of_year)
                                                 : days_from_date(fields->year, fields->month, fields->day);
    *seconds = days * DAY + time - fields->offset;
    return 1;
}

int32_t st_format_date(double value, uint32_t rest, char text[32]) {
    ST_PLAIN_FLOATS;
    /*
     * The dates that are formatted range from one day before the year 1 to one day after the year 9999, because a UTC offset can move a
     * valid timestamp that far. Any other value is written as a number.
     */
    if (!(value >= -62135683200.0 && value < 253402387200.0)) return st_format_exact(value, rest, text);
    const double whole = floor(value);
    /* `value` itself can have a fraction if it was interpolated between two dates. */
    const double part = round((value - whole) * BILLION) + rest;
    const int64_t carried = (int64_t)(part / BILLION);
    const int64_t seconds = (int64_t)whole + carried;
    uint32_t nanoseconds = (uint32_t)(part - (double)carried * BILLION);
    const int64_t days = (seconds - (seconds % DAY + DAY) % DAY) / DAY;
    const int time = (int)(seconds - days * DAY);
    int year, month, day, places = 9;
    date_from_days(days, &year, &month, &day);
    int used = snprintf(text, 32, "%04d-%02d-%02d", year, month, day);
    if (time == 0 && nanoseconds == 0) return used;
    used += snprintf(text + used, 32 - (size_t)used, "T%02d:%02d:%02d", time / 3600, time / 60 % 60, time % 60);
    if (nanoseconds != 0) {
        for (; nanoseconds % 10 == 0; nanoseconds /= 10) places--;
        used += snprintf(text + used, 32 - (size_t)used, ".%0*u", places, nanoseconds);
    }
    text[used++] = 'Z';
    text[used] = '\0';
    return used;
}

/* ---- single fields ---- */

static int take_text(st_date_cursor *cursor, const char *text) {
    const size_t length = strlen(text);
    if ((size_t)(cursor->end - cursor->at) < length || strncasecmp(cursor->at, text, length) != 0) return 0;
    cursor->at += length;
    return 1;
}

static int count_letters(const st_date_cursor *cursor) {
    enum { LONGER_THAN_ANY_NAME = 10 };
    int count = 0;
    while (count < LONGER_THAN_ANY_NAME && (unsigned)((st_peek(cursor, count) | 0x20) - 'a') < 26) count++;
    return count;
}

int st_take_spaces(st_date_cursor *cursor) {
    const char *const start = cursor->at;
    while (st_take(cursor, ' ') || ((st_peek(cursor, 0) & 0x80) != 0 && (take_text(cursor, "\u00a0") || take_text(cursor, "\u202f"))))
        continue;
    return cursor->at > start;
}

int st_take_fraction(st_date_cursor *cursor, uint32_t *nanoseconds) {
    st_date_cursor after = *cursor;
    int value = st_take_digits(&after, 1, 9);
    if (value < 0) return 0;
    for (ptrdiff_t digits = after.at - cursor->at; digits < 9; digits++) value *= 10;
    while (st_take(&after, '0')) continue;
    if (st_count_digits(&after, 1) > 0) return 0;
    *nanoseconds = (uint32_t)value;
    *cursor = after;
    return 1;
}

/* Parses one of `names`, or its first three or more letters, as in Sept and Thurs. Returns its 1-based index, or 0 if none matches. */
static int take_name(st_date_cursor *cursor, const char *const *names, int count) {
    const int length = count_letters(cursor);
    for (int i = 0; i < count && length >= 3; i++) {
        if ((*cursor->at | 0x20) != names[i][0] || strncasecmp(cursor->at, names[i], (size_t)length) != 0) continue;
        cursor->at += length;
        return i + 1;
    }
    return 0;
}

int st_take_month(st_date_cursor *cursor) {
    static const char *const names[] = {"january", "february", "march",     "april",   "may",      "june",
                                        "july",    "august",   "september", "october", "november", "december"};
    return take_name(cursor, names, 12);
}

int st_take_weekday(st_date_cursor *cursor) {
    static const char *const names[] = {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"};
    return take_name(cursor, names, 7);
}

int st_take_half_day(st_date_cursor *cursor) {
    const int letter = st_peek(cursor, 0) | 0x20;
    if (letter != 'a' && letter != 'p') return 0;
    st_date_cursor after = {cursor->at + 1, cursor->end};
    if ((!take_text(&after, "m") && !take_text(&after, ".m.")) || count_letters(&after) > 0) return 0;
    *cursor = after;
    return letter == 'a' ? ST_AM : ST_PM;
}

int st_apply_half_day(int half_day, int *hour) {
    if (*hour < 1 || *hour > 12) return 0;
    *hour = *hour % 12 + (half_day == ST_PM ? 12 : 0);
    return 1;
}

/* ---- time zones ---- */

typedef struct zone {
    char name[8]; /* padded with zeros */
    int minutes, kind;
} zone;

/*
 * Common time zone abbreviations, most of them from the tz database, sorted by name. Those that RFC 5322 defines have the offset that it
 * gives them, except CST, which is ambiguous because China uses it too.
 */
static const zone zones[] = {
    {"ACDT", 630, ST_ZONE_KNOWN}, {"ACST", 570, ST_ZONE_KNOWN},  {"ADT", -180, ST_ZONE_KNOWN},  {"AEDT", 660, ST_ZONE_KNOWN},
    {"AEST", 600, ST_ZONE_KNOWN}, {"AKDT", -480, ST_ZONE_KNOWN}, {"AKST", -540, ST_ZONE_KNOWN}, {"AST", 0, ST_ZONE_AMBIGUOUS},
    {"AWST", 480, ST_ZONE_KNOWN}, {"BRT", -180, ST_ZONE_KNOWN},  {"BST", 60, ST_ZONE_KNOWN},    {"CAT", 120, ST_ZONE_WORD},
    {"CDT", -300, ST_ZONE_KNOWN}, {"CEST", 120, ST_ZONE_KNOWN},  {"CET", 60, ST_ZONE_KNOWN},    {"CST", 0, ST_ZONE_AMBIGUOUS},
    {"EAT", 180, ST_ZONE_WORD},   {"EDT", -240, ST_ZONE_KNOWN},  {"EEST", 180, ST_ZONE_KNOWN},  {"EET", 120, ST_ZONE_KNOWN},
    {"EST", -300, ST_ZONE_KNOWN}, {"GMT", 0, ST_ZONE_KNOWN},     {"HDT", -540, ST_ZONE_KNOWN},  {"HKT", 480, ST_ZONE_KNOWN},
    {"HST", -600, ST_ZONE_KNOWN}, {"IDT", 180, ST_ZONE_KNOWN},   {"IST", 0, ST_ZONE_AMBIGUOUS}, {"JST", 540, ST_ZONE_KNOWN},
    {"KST", 540, ST_ZONE_KNOWN},  {"MDT", -360, ST_ZONE_KNOWN},  {"MEST", 120, ST_ZONE_KNOWN},  {"MESZ", 120, ST_ZONE_KNOWN},
    {"MET", 60, ST_ZONE_WORD},    {"MEZ", 60, ST_ZONE_KNOWN},    {"MSK", 180, ST_ZONE_KNOWN},   {"MST", -420, ST_ZONE_KNOWN},
    {"NDT", -150, ST_ZONE_KNOWN}, {"NST", -210, ST_ZONE_KNOWN},  {"NZDT", 780, ST_ZONE_KNOWN},  {"NZST", 720, ST_ZONE_KNOWN},
    {"PDT", -420, ST_ZONE_KNOWN}, {"PKT", 300, ST_ZONE_KNOWN},   {"PST", -480, ST_ZONE_KNOWN},  {"SAST", 120, ST_ZONE_KNOWN},
    {"SGT", 480, ST_ZONE_KNOWN},  {"SST", 0, ST_ZONE_AMBIGUOUS}, {"UT", 0, ST_ZONE_WORD},       {"UTC", 0, ST_ZONE_KNOWN},
    {"WAT", 60, ST_ZONE_KNOWN},   {"WEST", 60, ST_ZONE_WORD},    {"WET", 0, ST_ZONE_WORD},      {"WIB", 420, ST_ZONE_KNOWN},
    {"WIT", 540, ST_ZONE_WORD},   {"WITA", 480, ST_ZONE_KNOWN},
};

static uint32_t sort_key(const char *name) {
    const unsigned char *const bytes = (const unsigned char *)name;
    return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

/* This runs for the word after every timestamp of a log, hence the binary search. */
int st_take_zone_name(st_date_cursor *cursor, int *offset) {
    char name[4] = {0};
    const int length = count_letters(cursor);
    if (length < 2 || length > 4) return ST_ZONE_UNKNOWN;
    for (int i = 0; i < length; i++) name[i] = cursor->at[i];
    const uint32_t key = sort_key(name);
    const zone *found = zones;
    for (size_t count = sizeof zones / sizeof zones[0]; count > 1; count -= count / 2)
        if (sort_key(found[count / 2].name) <= key) found += count / 2;
    if (sort_key(found->name) != key) return ST_ZONE_UNKNOWN;
    *offset = MINUTE * found->minutes;
    cursor->at += length;
    return found->kind;
}

static int take_offset(st_date_cursor *cursor, int hour_digits, int *offset) {
    st_date_cursor after = *cursor;
    const int sign = st_take(&after, '-') ? -1 : st_take(&after, '+');
    const int hours = sign != 0 ? st_take_digits(&after, hour_digits, 2) : -1;
    const int minutes = st_take(&after, ':') || st_count_digits(&after, 1) > 0 ? st_take_digits(&after, 2, 2) : 0;
    if (hours < 0 || hours > 23 || minutes < 0 || minutes > 59) return 0;
    *offset = sign * (HOUR * hours + MINUTE * minutes);
    *cursor = after;
    return 1;
}

int st_take_zone(st_date_cursor *cursor, st_date_fields *fields) {
    st_date_cursor after = *cursor;
    int offset = 0;
    if (!st_take(&after, 'Z') && !st_take(&after, 'z') && !take_offset(&after, 2, &offset)) {
        const int kind = st_take_zone_name(&after, &offset);
        if (kind == ST_ZONE_UNKNOWN || kind == ST_ZONE_AMBIGUOUS) return 0;
        if (offset == 0) take_offset(&after, 1, &offset);
    }
    fields->offset = offset;
    fields->parts |= ST_TIME_HAS_ZONE;
    *cursor = after;
    return 1;
}
