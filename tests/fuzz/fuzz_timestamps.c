/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_timestamps.c - the first line is a cell, and the rest is a time format and a second name. No parser reads outside the cell, a
 * timestamp survives a round trip through ISO 8601, a suggested format reads its cell, and comparing names is reflexive and symmetric.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "delimited/name_encodings.h"
#include "delimited/time_format.h"
#include "delimited/unit_affixes.h"
#include "delimited/unit_symbols.h"
#include "require.h"
#include "spiraltorch/delimited.h"

static void check_round_trip(const st_date *date) {
    char text[32];
    st_date again;
    require(date->nanoseconds < 1000000000);
    if (date->seconds < -62135596800 || date->seconds >= 253402300800) return; /* an offset moved it outside the years 1 to 9999 */
    const size_t length = (size_t)st_format_date((double)date->seconds, date->nanoseconds, text);
    require(st_date_read(text, length, ST_DAY_AUTO, &again) == ST_DATE);
    require(again.seconds == date->seconds && again.nanoseconds == date->nanoseconds);
}

static void check_timestamp(const char *cell, size_t length, const char *format) {
    char suggested[ST_SUGGESTED_FORMAT_BYTES];
    st_date date;
    for (int order = ST_DAY_AUTO; order <= ST_YEAR_FIRST; order++)
        if (st_date_read(cell, length, order, &date) == ST_DATE) check_round_trip(&date);
    require(st_date_order(cell, length) <= ST_MONTH_FIRST);
    require(st_date_length(cell, length, 0) <= st_date_length(cell, length, 1) && st_date_length(cell, length, 1) <= length);
    if (st_time_of_day_read(cell, length, &date)) require(date.seconds >= 0 && date.seconds <= 86400);
    if (st_time_format_check(format) == ST_OK && st_time_format_read(format, cell, length, &date) > 0) check_round_trip(&date);
    if (!st_time_format_suggest(cell, length, suggested)) return;
    require(st_time_format_check(suggested) == ST_OK && st_time_format_read(suggested, cell, length, &date) == length);
    for (const char *at = suggested; *at != '\0'; at++) require(*at >= ' ' && *at <= '~' && *at != '\'');
}

static void check_name_and_unit(const char *cell, size_t length, const char *other) {
    char shown[48], bare[ST_MEASURED_BYTES];
    uint64_t measure;
    require(st_names_match(cell, length, cell, length, 0));
    require(st_names_match(cell, length, other, strlen(other), 1) == st_names_match(other, strlen(other), cell, length, 1));
    for (const char *at = st_show_name(shown, sizeof shown, cell, length); *at != '\0'; at++) require((unsigned char)*at >= ' ');
    require(st_measure_take(cell, length, bare, &measure) <= length);
    require(!st_is_unit_symbol(cell, length) || length > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes) {
    const uint8_t *const line_end = bytes > 0 ? memchr(data, '\n', bytes) : NULL;
    if (line_end == NULL || line_end == data) return 0;
    const size_t length = (size_t)(line_end - data);
    char *const cell = malloc(length), *const rest = calloc(bytes - length, 1);
    require(cell != NULL && rest != NULL);
    memcpy(cell, data, length);
    memcpy(rest, line_end + 1, bytes - length - 1);
    check_timestamp(cell, length, rest);
    check_name_and_unit(cell, length, rest);
    free(cell);
    free(rest);
    return 0;
}
