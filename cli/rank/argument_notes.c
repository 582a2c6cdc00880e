/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* argument_notes.c - see argument_notes.h. */
#include "rank/argument_notes.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rank/unit_warnings.h"

#define DIGITS "0123456789"

typedef struct reading {
    double value;
    uint32_t rest;
} reading;

static int parse(const st_rank_job *job, const char *text, reading *found) {
    return st_delimited_parse(job->input.text, text, &found->value, &found->rest) == ST_OK;
}

/* Whether a number's only separator is a comma that could mark either thousands or a fraction, as in 1,125. */
static int has_ambiguous_comma(const char *text) {
    const char *const first = text + strcspn(text, DIGITS ".,");
    const size_t before = strspn(first, DIGITS);
    if (before == 0 || before > 3 || *first == '0' || first[before] != ',') return 0;

    const char *const after = first + before + 1;
    return strspn(after, DIGITS) == 3 && strpbrk(after + 3, DIGITS) == NULL;
}

static int has_decimal_comma(const st_rank_job *job) {
    reading half;
    return parse(job, "0,5", &half);
}

static void note_separator(st_rank_job *job, const char *option, const char *text) {
    const st_delimited_options *stated = &job->input.options.text;
    if (!has_ambiguous_comma(text) || stated->decimal != 0 || stated->thousands != 0 || !has_decimal_comma(job)) return;

    /* The text is rewritten, because the parsed value is in the base unit, which may not be that of the text. */
    const char *const comma = strchr(text, ',');
    st_job_note(job,
                "%s %s was read as %.*s.%s, because a decimal comma was detected; --decimal , states that: the comma marks a fraction, and "
                "the point thousands",
                option, text, (int)(comma - text), text, comma + 1);
}

/* Whether a date begins with two different numbers that could each be the month, as 05/06/2024 does. */
static int has_ambiguous_day(const char *text) {
    enum { MONTHS = 12 };
    char *end;
    const long first = strtol(text, &end, 10);
    if (first < 1 || first > MONTHS || *end == '\0' || strchr("/.-", *end) == NULL) return 0;
    const long second = strtol(end + 1, NULL, 10);
    return second >= 1 && second <= MONTHS && second != first;
}

static void note_day_order(st_rank_job *job, const char *option, const char *text, reading found) {
    const st_delimited_options *stated = &job->input.options.text;
    if (stated->day != ST_DAY_AUTO || stated->time_format != NULL || !has_ambiguous_day(text)) return;

    char date[32];
    const int length = st_format_date(found.value, found.rest, date);
    st_job_note(job, "%s %s was read as %.*s, in the order of the first dates; --type dmy or --type mdy states the order", option, text,
                length, date);
}

void st_note_detected_notation(st_rank_job *job, const char *option, const char *text) {
    reading found;
    if (!parse(job, text, &found)) return;
    if (job->input.cells == ST_CELLS_DATES)
        note_day_order(job, option, text, found);
    else
        note_separator(job, option, text);
}

/* Whether a time has two parts and no fraction, as 12:00 has, and so could be hours and minutes. */
static int is_short_time(const char *text) {
    const char *const colon = text + strspn(text, DIGITS);
    return *colon == ':' && colon[1 + strspn(colon + 1, DIGITS)] == '\0';
}

void st_note_detected_unit(st_rank_job *job, const char *option, const char *text) {
    const char *const unit = st_input_time_unit(&job->input);
    const int is_bare = text[strspn(text, DIGITS "+-.,'_ eE")] == '\0';
    reading found;
    if (unit == NULL || !parse(job, text, &found) || found.value == 0 || !isfinite(found.value)) return;

    if (is_short_time(text))
        st_job_note(job, "%s %s was read as minutes and seconds; write hours and minutes as %s:00", option, text, text);
    else if (is_bare)
        st_job_note(job, "%s %s was read in %s, the base unit of column %s; to state the unit, write it, as in %s %s%s", option, text,
                    strcmp(unit, "s") == 0 ? "seconds" : unit, job->input.about.column, option, text, unit);
}

void st_note_null_numbers(st_rank_job *job) {
    const char *list = job->input.options.text.null;
    if (list == NULL || job->input.cells == ST_CELLS_NONE) return;

    while (*(list += strspn(list, ", ")) != '\0') {
        char marker[64];
        const size_t length = strcspn(list, ",");
        if (length < sizeof marker) {
            snprintf(marker, sizeof marker, "%.*s", (int)length, list);
            st_note_detected_notation(job, "--null", marker);
            st_note_detected_unit(job, "--null", marker);
        }
        list += length;
    }
}
