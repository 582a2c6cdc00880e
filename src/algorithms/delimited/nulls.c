/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nulls.c - matches user-defined missing values. */
#include "delimited/nulls.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "delimited/scalar_records.h"

enum { LONGEST_NUMBER = 128 };

static void read_number(const st_cell_rules *rules, st_null *null) {
    char copy[LONGEST_NUMBER + ST_CELL_SLACK] = "";
    if (null->length > LONGEST_NUMBER) return;
    memcpy(copy, null->text, null->length);
    null->is_number = st_cell_read(rules, copy, null->length, &null->value, &null->rest) == ST_CELL_NUMBER;
}

st_status st_nulls_read(const st_cell_rules *rules, const char *list, st_nulls *nulls) {
    while (list != NULL) {
        st_null null = {.text = list, .length = strcspn(list, ",")};
        list = list[null.length] == ',' ? list + null.length + 1 : NULL;
        st_trim_blanks(&null.text, &null.length);
        if (null.length == 0) continue; /* an empty cell is missing anyway */
        if (nulls->count == ST_MAX_NULLS) return st_fail(ST_E_ARGUMENT, "options.null: names more than %d cells", ST_MAX_NULLS);
        if (st_cells_are_numbers(rules->cells)) read_number(rules, &null);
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
