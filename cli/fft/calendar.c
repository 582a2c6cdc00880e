/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * calendar.c - packed timestamps, midnight and daylight saving time.
 *
 * Read as a counter, a packed timestamp seems to lose rows at every carry:
 *
 *     2024010122  2024010123  2024010200      steps of 1 and 77
 *     as YYYYMMDDhh                           steps of 3600 s and 3600 s
 *
 * A layout that begins with a full year and a month is accepted if every number is valid in it. The others fit many plain numbers, so one
 * is accepted only if it also makes the steps more regular, or if it ends with a full year and the day or month changes in every row.
 */
#include "fft/calendar.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "spiraltorch/delimited.h"

enum { HOUR = 3600, DAY = 24 * HOUR, THURSDAY = 3, SUNDAY = 6 };

/* Days since 1970-01-01 in the Gregorian calendar. Counting years from March puts the leap day last. */
static int64_t days_since_1970(int64_t year, int64_t month, int64_t day) {
    year -= month < 3;
    return 365 * year + year / 4 - year / 100 + year / 400 + (153 * ((month + 9) % 12) + 2) / 5 + day - 719469;
}

/* Monday is 0. */
static int64_t weekday(int64_t days) { return (days % 7 + 7 + THURSDAY) % 7; }

static double time_at(const st_times *times, int64_t i) { return times->origin + times->offsets[i]; }

int64_t st_times_first_turn(const st_times *times) {
    for (int64_t i = 1; i < times->count; i++) {
        const double step = times->offsets[i] - times->offsets[i - 1];
        if (!isfinite(step) || step == 0 || (step > 0) != (times->offsets[1] > times->offsets[0])) return i;
    }
    return 0;
}

int64_t st_times_count_steps(const st_times *times, int direction) {
    int64_t count = 0;
    for (int64_t i = 1; i < times->count; i++) count += direction * (times->offsets[i] - times->offsets[i - 1]) > 0;
    return count;
}

int st_times_fall(const st_times *times) { return st_times_count_steps(times, -1) > st_times_count_steps(times, 1); }

int64_t st_times_count_repeats(const st_times *times) {
    int64_t repeats = 0;
    int rises = 0, falls = 0;
    for (int64_t i = 1; i < times->count; i++) {
        const double step = times->offsets[i] - times->offsets[i - 1];
        if (!isfinite(step)) return 0;
        repeats += step == 0;
        rises |= step > 0;
        falls |= step < 0;
    }
    return rises && falls ? 0 : repeats;
}

void st_times_pass_new_year(st_times *times) {
    const double leap_day = DAY * (double)days_since_1970(ST_ASSUMED_YEAR, 2, 29);
    double added = 0, before = time_at(times, 0);
    for (int64_t i = 1; i < times->count; i++) {
        const double now = time_at(times, i);
        if (fabs(now - before) > 300 * DAY)
            added += now < before ? 366 * DAY : -366 * DAY;
        else if (fmin(now, before) < leap_day && fmax(now, before) >= leap_day + DAY)
            added += now > before ? -DAY : DAY;
        times->offsets[i] += added;
        before = now;
    }
}

static int is_across_midnight(double earlier, double later) { return later < HOUR && earlier >= DAY - HOUR && earlier < DAY; }

void st_times_pass_midnight(st_times *times) {
    const int falls = times->count > 2 && st_times_fall(times); /* one step across midnight looks like a fall */
    double added = 0, before = time_at(times, 0);
    for (int64_t i = 1; i < times->count; i++) {
        const double now = time_at(times, i);
        if (!falls && is_across_midnight(before, now)) added += DAY;
        if (falls && is_across_midnight(now, before)) added -= DAY;
        times->offsets[i] += added;
        before = now;
    }
}

/* ---- packed stamps ---- */

/* Y is the year, M the month, D the day of the month or (DDD) of the year, W the ISO week; h, m, s and S (milliseconds) are the time. */
static const st_stamp_layout layouts[] = {
    {"YYYYMM", 1, 1},          {"YYYYMMDD", 1, 1}, {"YYYYMMDDhh", 1, 1}, {"YYYYMMDDhhmm", 1, 1}, {"YYYYMMDDhhmmss", 1, 1},
    {"YYYYWW", 0, 1},          {"YYYYDDD", 0, 1},  {"YYMMDD", 0, 1},     {"YYMMDDhh", 0, 1},     {"YYMMDDhhmm", 0, 1},
    {"YYMMDDhhmmss", 0, 1},    {"hhmm", 0, 0},     {"hhmmss", 0, 0},     {"hhmmssSSS", 0, 0},    {"YYYYMMDDhhmmssSSS", 1, 1},
    {"YYMMDDhhmmssSSS", 0, 1}, {"YYYY.MM", 0, 1},  {"DDMMYYYY", 0, 1},   {"MMDDYYYY", 0, 1},
};

enum { YEAR, MONTH, MONTH_DAY, WEEK, HOURS, MINUTES, SECONDS, MILLISECONDS, FIELDS };

typedef struct stamp {
    int64_t values[FIELDS];
    int digits[FIELDS]; /* 0: the layout has no such field */
} stamp;

/* Returns 0 if the number has more digits than the layout. */
static int split(const char *layout, int64_t number, stamp *parts) {
    static const char letters[] = "YMDWhmsS";
    static const int64_t powers[] = {1, 10, 100, 1000};
    *parts = (stamp){.values = {0}};
    for (size_t i = strlen(layout); i-- > 0;) {
        if (layout[i] == '.') continue;
        const size_t field = (size_t)(strchr(letters, layout[i]) - letters);
        parts->values[field] += number % 10 * powers[parts->digits[field]++];
        number /= 10;
    }
    return number == 0;
}

/* Days since 1970; NaN: the fields are no date. */
static double day_of(const stamp *parts) {
    const int64_t *values = parts->values;
    const int64_t year = values[YEAR] + (parts->digits[YEAR] == 4 ? 0 : values[YEAR] < 69 ? 2000 : 1900); /* as strptime's %y */
    const int64_t day = parts->digits[MONTH_DAY] > 0 ? values[MONTH_DAY] : 1, month = values[MONTH];
    if (year < 1600 || year > 2200) return (double)NAN;
    if (parts->digits[WEEK] > 0) {
        const int64_t january_4 = days_since_1970(year, 1, 4); /* always in week 1 */
        return values[WEEK] >= 1 && values[WEEK] <= 53 ? (double)(january_4 - weekday(january_4) + 7 * (values[WEEK] - 1)) : (double)NAN;
    }
    if (parts->digits[MONTH] == 0) return day >= 1 && day <= 366 ? (double)days_since_1970(year, 1, day) : (double)NAN;
    return day >= 1 && day <= 31 && month >= 1 && month <= 12 ? (double)days_since_1970(year, month, day) : (double)NAN;
}

/* The digits of number i that a layout describes, and the fraction that remains; -1: out of range. */
static int64_t digits_of(const st_stamp_layout *layout, const st_times *numbers, int64_t i, double *fraction) {
    const double number = time_at(numbers, i);
    *fraction = 0;
    if (!(number >= 0 && number < 1e17 && fabs(numbers->origin) < 1e17)) return -1;
    if (strchr(layout->name, '.') != NULL)
        return number < 1e4 && fabs(100 * number - round(100 * number)) < 1e-6 ? llround(100 * number) : -1;
    if (number >= 0x1p53) return (int64_t)numbers->origin + (int64_t)numbers->offsets[i]; /* their sum as a double is rounded */
    *fraction = number - floor(number);
    return (int64_t)number;
}

/* NaN: number i is not valid in the layout. Only seconds may have a fraction. */
static double seconds_of(const st_stamp_layout *layout, const st_times *numbers, int64_t i) {
    stamp parts;
    double fraction;
    const int64_t digits = digits_of(layout, numbers, i, &fraction);
    if (digits < 0 || !split(layout->name, digits, &parts)) return (double)NAN;
    const int64_t *values = parts.values;
    if (values[HOURS] > 23 || values[MINUTES] > 59 || values[SECONDS] > 59) return (double)NAN;
    if (fraction != 0 && (parts.digits[SECONDS] == 0 || parts.digits[MILLISECONDS] > 0)) return (double)NAN;
    fraction += (double)values[MILLISECONDS] / 1000;
    /* Ten digits that begin with a year before 1900 are Unix time. */
    if (parts.digits[YEAR] == 4 && strlen(layout->name) == 10 && values[YEAR] < 1900) return (double)NAN;
    return (layout->has_date ? DAY * day_of(&parts) : 0) + (double)(HOUR * values[HOURS] + 60 * values[MINUTES] + values[SECONDS]) +
           fraction;
}

/* Returns 0 if any number is not valid in the layout. */
static int convert(const st_times *numbers, const st_stamp_layout *layout, st_times *seconds) {
    seconds->origin = floor(seconds_of(layout, numbers, 0));
    for (int64_t i = 0; i < numbers->count; i++) {
        seconds->offsets[i] = seconds_of(layout, numbers, i) - seconds->origin;
        if (isnan(seconds->offsets[i])) return 0;
    }
    if (!layout->has_date) st_times_pass_midnight(seconds);
    return 1;
}

static double shortest_step(const st_times *times) {
    double shortest = (double)INFINITY;
    for (int64_t i = 1; i < times->count; i++) {
        const double step = fabs(times->offsets[i] - times->offsets[i - 1]);
        if (step > 0 && step < shortest) shortest = step;
    }
    return shortest;
}

/* The sum of log(step / shortest step): 0 for even steps. The logarithm keeps one long pause from outweighing all other steps. */
static double irregularity(const st_times *times) {
    const double shortest = shortest_step(times);
    double sum = 0;
    for (int64_t i = 1; i < times->count; i++) sum += log(fmax(1, fabs(times->offsets[i] - times->offsets[i - 1]) / shortest));
    return sum;
}

static int ends_with_year(const st_stamp_layout *layout) { return layout->has_date && layout->name[0] != 'Y'; }

/* Whether a layout is worth trying. A leading zero may be missing, except in a year. */
static int may_fit(const st_stamp_layout *layout, int digits, int32_t day) {
    const int width = (int)strcspn(layout->name, ".");
    if (!ends_with_year(layout)) return layout->has_date ? digits == width : digits <= width;
    return (digits == width || digits == width - 1) && day != (layout->name[0] == 'D' ? ST_MONTH_FIRST : ST_DAY_FIRST);
}

static const st_stamp_layout *choose_layout(const st_times *numbers, int digits, int32_t day, st_times *scratch) {
    const double least_gain = 0.1; /* well above rounding errors */
    const st_stamp_layout *best = NULL;
    double least = -1;
    for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        const st_stamp_layout *layout = &layouts[i];
        if (!may_fit(layout, digits, day) || !convert(numbers, layout, scratch)) continue;
        if (layout->is_certain) return layout;
        if (st_times_first_turn(scratch) != 0 && st_times_count_repeats(scratch) == 0) continue;
        if (least < 0) least = irregularity(numbers);
        const double found = irregularity(scratch);
        const int is_likely = best == NULL && ends_with_year(layout) && shortest_step(numbers) >= 9999;
        if (found > least - least_gain && !is_likely) continue;
        least = found;
        best = layout;
    }
    return best;
}

/* Only a carry shows a layout. Consecutive integers have none, and neither have numbers below 100. */
static int may_have_carry(const st_times *numbers) {
    const int64_t last = numbers->count - 1;
    if (st_times_first_turn(numbers) != 0) return 1;
    if (fmax(time_at(numbers, 0), time_at(numbers, last)) < 100) return 0;
    return fabs(numbers->offsets[last]) > (double)last || shortest_step(numbers) < 1;
}

int st_times_unpack(st_times *times, int digits, int32_t day, const st_stamp_layout **layout) {
    *layout = NULL;
    if (times->count < 2 || !may_have_carry(times)) return 0;
    st_times seconds = {.offsets = malloc((size_t)times->count * sizeof(double)), .count = times->count};
    if (seconds.offsets == NULL) return -1;
    *layout = choose_layout(times, digits, day, &seconds);
    if (*layout != NULL && convert(times, *layout, &seconds)) {
        times->origin = seconds.origin;
        memcpy(times->offsets, seconds.offsets, (size_t)times->count * sizeof(double));
    }
    free(seconds.offsets);
    return 0;
}

int st_times_skip_to_hundreds(const st_times *times) {
    int64_t gaps = 0;
    for (int64_t i = 1; i < times->count; i++) {
        const double step = fabs(times->offsets[i] - times->offsets[i - 1]), later = fmax(time_at(times, i - 1), time_at(times, i));
        if (step == 1) continue;
        if (step <= 40 || fmod(later, 100) > 1) return 0;
        gaps += step < 100;
    }
    return gaps > 0;
}

/* ---- daylight saving time ---- */

/* A change on the first Sunday from month/day on, after which the clock shows an hour from first_hour to last_hour. */
static const struct {
    int month, day, first_hour, last_hour, jump;
} changes[] = {
    {3, 8, 3, 3, HOUR},  {11, 1, 1, 1, -HOUR},                       /* North America */
    {4, 1, 3, 3, HOUR},                                              /* until 2006, when it ended on the same day as in Europe */
    {3, 25, 2, 4, HOUR}, {10, 25, 1, 3, -HOUR},                      /* Europe: 01:00 UTC, in three zones */
    {10, 1, 3, 3, HOUR}, {9, 24, 3, 3, HOUR},   {4, 1, 2, 2, -HOUR}, /* Australia and New Zealand */
};

/* Whether this local time may be the first reading after such a jump, for readings `step` seconds apart. */
static int follows_change(double time, int jump, double step) {
    const int64_t year = 1970 + (int64_t)floor(time / DAY / 365.2425); /* exact except around New Year */
    if (year < 1970) return 0;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        const int64_t earliest = days_since_1970(year, changes[i].month, changes[i].day), sunday = earliest + SUNDAY - weekday(earliest);
        const double hours = (time - (double)(DAY * sunday)) / HOUR;
        if (jump == changes[i].jump && hours >= changes[i].first_hour && hours < changes[i].last_hour + fmax(1, step / HOUR)) return 1;
    }
    return 0;
}

int64_t st_times_remove_dst(st_times *times, double *first) {
    if (times->count < 3) return 0;
    double *const offsets = times->offsets;
    int64_t moved = 2;
    while (moved + 1 < times->count && offsets[moved] == offsets[0]) moved++;
    const double direction = offsets[1] + offsets[moved] > 2 * offsets[0] ? 1 : -1;
    double before = offsets[0], usual = fabs(offsets[2] - offsets[1]), removed = 0;
    int64_t jumps = 0;
    for (int64_t i = 1; i < times->count; i++) {
        const double step = direction * (offsets[i] - before), later = times->origin + (direction > 0 ? offsets[i] : before);
        const int jump = step > usual ? HOUR : -HOUR;
        if (fabs(step - usual - jump) <= fmin(usual / 2, 60) && follows_change(later, jump, usual)) {
            if (jumps++ == 0) *first = later;
            removed += direction * jump;
        } else if (step > 0 && (step < 1.5 * usual || usual == 0)) {
            usual = step;
        }
        before = offsets[i];
        offsets[i] -= removed;
    }
    return jumps;
}
