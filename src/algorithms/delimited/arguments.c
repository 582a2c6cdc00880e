/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arguments.c - see arguments.h. */
#include "delimited/arguments.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"

#define DIGITS "0123456789"

/* A longer text is not parsed as a number. */
enum { MAX_ARGUMENT_BYTES = 128 };

/* The size of the excerpt of a text that an error message shows. */
enum { SHOWN_BYTES = 48 };

int st_argument_read(const st_cell_rules *rules, const char *text, size_t length, double *value, uint32_t *rest) {
    char copy[MAX_ARGUMENT_BYTES + ST_CELL_SLACK] = "";
    if (length > MAX_ARGUMENT_BYTES) return ST_CELL_TEXT;
    memcpy(copy, text, length);
    return st_cell_read(rules, copy, length, value, rest);
}

/* Whether a time has two parts and no fraction, as 12:00 has. */
static int is_short_clock(const char *text) {
    const char *const colon = text + strspn(text, DIGITS);
    return *colon == ':' && colon[1 + strspn(colon + 1, DIGITS)] == '\0';
}

st_status st_argument_check(const st_dialect *dialect, int is_marker, const char *text, size_t length, double value) {
    const char *const prefix = is_marker ? "options.null: " : "";
    char shown[SHOWN_BYTES];
    st_show_text(shown, sizeof shown, text, length);

    st_cell_rules with_point = dialect->cells;
    double other;
    uint32_t rest;
    with_point.decimal = '.';
    with_point.thousands = 0;
    const int has_point = memchr(text, '.', length) != NULL && memchr(text, ',', length) == NULL;
    if (dialect->has_detected_comma && has_point && st_argument_read(&with_point, text, length, &other, &rest) == ST_CELL_NUMBER &&
        other != value)
        return st_fail(ST_E_ARGUMENT,
                       "%s\"%s\" can be read in two ways, as the cells have a decimal comma; write a fraction %s, or add options.decimal , "
                       "for thousands",
                       prefix, shown, is_marker ? "with an exponent, as in 1125e-3" : "with the comma");

    if (dialect->has_hours && value != 0 && is_short_clock(shown))
        return st_fail(ST_E_ARGUMENT,
                       "%s\"%s\" can be read in two ways; write %s:00 for hours and minutes, or 0:%s for minutes and seconds", prefix,
                       shown, shown, shown);
    return ST_OK;
}

st_status st_bound_read(const st_dialect *dialect, const char *text, double *value, uint32_t *rest) {
    char shown[SHOWN_BYTES];
    const size_t length = strlen(text);
    const int kind = st_argument_read(&dialect->cells, text, length, value, rest);
    st_show_text(shown, sizeof shown, text, length);

    if (kind == ST_CELL_AMBIGUOUS)
        return st_fail(ST_E_ARGUMENT, "\"%s\" can be read in two ways; say %s", shown,
                       dialect->cells.cells == ST_CELLS_DATES ? "--type dmy or --type mdy" : "--decimal , or --thousands ,");
    if (kind != ST_CELL_NUMBER) return st_fail(ST_E_ARGUMENT, "\"%s\" is not a number in the file's format", shown);

    /* Zero and the infinities are the same in every unit. */
    const int is_bare = text[strspn(text, DIGITS "+-.,'_ eE")] == '\0';
    if (dialect->has_several_units && is_bare && *value != 0 && isfinite(*value))
        return st_fail(ST_E_ARGUMENT, "\"%s\" has no unit, and the cells have several; write one, as in %sms or %ss", shown, shown, shown);
    return st_argument_check(dialect, 0, text, length, *value);
}
