/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nulls.c - matches user-defined missing values. */
#include "delimited/nulls.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/show_text.h"
#include "delimited/arguments.h"
#include "delimited/scalar_records.h"

static int has_comma_between_digits(const char *list) {
    for (const char *comma = strchr(list, ','); comma != NULL; comma = strchr(comma + 1, ','))
        if (comma > list && st_is_digit(comma[-1]) && st_is_digit(comma[1])) return 1;
    return 0;
}

st_status st_nulls_read(const st_dialect *dialect, const char *list, st_nulls *nulls) {
    const st_cell_rules *const rules = &dialect->cells;
    const int has_numbers = st_cells_are_numbers(rules->cells);
    char shown[48];
    if (has_numbers && rules->decimal == ',' && has_comma_between_digits(list))
        return st_fail(ST_E_ARGUMENT,
                       "options.null: \"%s\" can be read in two ways, as the cells have a decimal comma; write a fraction such as -999,9 "
                       "as -9999e-1, or put a space after a comma that separates values",
                       st_show_text(shown, sizeof shown, list, strlen(list)));

    while (list != NULL) {
        st_null null = {.text = list, .length = strcspn(list, ",")};
        list = list[null.length] == ',' ? list + null.length + 1 : NULL;
        st_trim_blanks(&null.text, &null.length);
        if (null.length == 0) continue; /* an empty cell is missing anyway */
        if (nulls->count == ST_MAX_NULLS) return st_fail(ST_E_ARGUMENT, "options.null: names more than %d cells", ST_MAX_NULLS);

        null.is_number = has_numbers && st_argument_read(rules, null.text, null.length, &null.value, &null.rest) == ST_CELL_NUMBER;
        const st_status status = null.is_number ? st_argument_check(dialect, 1, null.text, null.length, null.value) : ST_OK;
        if (status != ST_OK) return status;
        nulls->has_numbers |= null.is_number;
        nulls->list[nulls->count++] = null;
    }
    return ST_OK;
}

int st_nulls_have(const st_nulls *nulls, const char *text, size_t length, int kind, double value, uint32_t rest) {
    if (nulls->count > 0) st_trim_blanks(&text, &length);
    for (int i = 0; i < nulls->count; i++) {
        const st_null *null = &nulls->list[i];
        if (null->length == length && memcmp(null->text, text, length) == 0) return 1;
        if (!null->is_number || kind != ST_CELL_NUMBER) continue;
        if ((null->value == value && null->rest == rest) || (isnan(null->value) && isnan(value))) return 1;
    }
    return 0;
}
