/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_words.c - recognizes a unit or a time zone in a separate word. A word is a unit if "1" followed by it is a size or a duration. */
#include "delimited/unit_words.h"

#include <string.h>

#include "delimited/date_fields.h"
#include "delimited/durations.h"
#include "delimited/size_units.h"

st_plain_field st_next_word(const char *at, const char *end) {
    while (at < end && (*at == ' ' || *at == '\t')) at++;
    const char *stop = at;
    while (stop < end && *stop != ' ' && *stop != '\t') stop++;
    if (stop > at && st_is_one_of(stop[-1], ",;:.)]")) stop--;
    return (st_plain_field){.text = at, .length = (size_t)(stop - at)};
}

double st_unit_factor(int32_t cells, const st_plain_field *word) {
    enum { LONGEST = 14 };
    char one[1 + LONGEST + ST_CELL_SLACK] = "1";
    double factor;
    uint32_t rest;
    if (word->length == 0 || word->length > LONGEST) return 0;
    for (size_t i = 0; i < word->length; i++)
        if ((unsigned char)word->text[i] < 'A') return 0; /* a digit or a mark */
    memcpy(one + 1, word->text, word->length);
    if (cells != ST_CELLS_UNITS && st_duration_read(one, 1 + word->length, '.', 0, &factor)) return -factor;
    if (st_units_read(one, 1 + word->length, '.', &factor, &rest)) return factor;
    return st_duration_read(one, 1 + word->length, '.', 0, &factor) ? -factor : 0;
}

const char *st_unit_end(int32_t cells, const char *stop, const char *end) {
    const st_plain_field word = st_next_word(stop, end);
    const double factor = word.text == stop + 1 && *stop == ' ' ? st_unit_factor(cells, &word) : 0;
    return (cells == ST_CELLS_UNITS ? factor > 0 : factor < 0) ? word.text + word.length : stop;
}

int st_is_zone(const st_plain_field *word) {
    st_date_cursor in = {word->text, word->text + word->length};
    int offset = 0;
    const int kind = st_take_zone_name(&in, &offset);
    return in.at == in.end && (kind == ST_ZONE_AMBIGUOUS || offset != 0);
}
