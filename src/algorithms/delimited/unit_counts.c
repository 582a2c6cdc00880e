/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_counts.c - counts cells by the kind of unit that they end in. The cells are already parsed, so a quick check is enough. */
#include "delimited/unit_counts.h"

#include <math.h>
#include <string.h>

#include "delimited/durations.h"
#include "delimited/unit_affixes.h"
#include "delimited/unit_words.h"

/* Whether the column has durations: its type says so, or its unit is s, ms, us or ns. The u may also be a micro sign or a Greek mu. */
static int has_durations(const st_cell_rules *rules) {
    const bool has_measures = rules->cells == ST_CELLS_NUMBERS || rules->cells == ST_CELLS_UNITS;
    if (!has_measures || (rules->measure & 0xff) != 's') return rules->cells == ST_CELLS_DURATIONS;
    const uint64_t prefix = rules->measure >> 8;
    return prefix == 0 || prefix == 'm' || prefix == 'u' || prefix == 'n' || prefix == 0xc2b5 || prefix == 0xcebc;
}

static int has_zones(const st_dialect *dialect) { return dialect->cells.cells == ST_CELLS_DATES && dialect->delimiter == ' '; }

int st_units_are_counted(const st_dialect *dialect) {
    if (dialect->is_unit_implied) return st_unit_seconds(st_next_unit(dialect)) != 0;
    return has_durations(&dialect->cells) || dialect->cells.cells == ST_CELLS_UNITS || has_zones(dialect);
}

/* Whether a duration is a single number with the unit `wanted`. For seconds, 12s is, but 5m12s is not. */
static int has_measure(const char *cell, size_t length, uint64_t wanted) {
    char bare[ST_MEASURED_BYTES];
    uint64_t measure = 0;
    size_t at = 0;
    while (at < length && (st_is_digit(cell[at]) || cell[at] == '.')) at++;
    for (size_t i = at; i < length && length - at < ST_MEASURE_BYTES; i++) measure = measure << 8 | (unsigned char)cell[i];
    if (measure == wanted) return 1; /* this quick test succeeds for nearly all cells */
    const size_t used = st_measure_take(cell, length, bare, &measure);
    for (size_t i = 0; i < used; i++)
        if (bare[i] >= 'A' && bare[i] <= 'z' && bare[i] != 'e' && bare[i] != 'E') return 0;
    return used > 0 && measure == wanted;
}

void st_unit_counts_add_cell(st_unit_counts *counts, const st_dialect *dialect, const char *cell, size_t length, double value) {
    const st_cell_rules *rules = &dialect->cells;
    const int is_size = rules->cells == ST_CELLS_UNITS && !has_durations(rules);
    if (dialect->is_unit_implied) {
        counts->converted += length > 0 && (unsigned char)cell[length - 1] >= 'A'; /* only a cell with another unit has a word */
        return;
    }
    if ((!is_size && !has_durations(rules)) || value == 0 || !isfinite(value)) return; /* zero, infinity and NaN are the same in any unit */
    for (size_t i = 1; dialect->is_placed && i < length; i++)
        if (cell[i - 1] == ' ' && (cell[i] == '(' || cell[i] == '/')) length = i; /* a remark follows */
    while (length > 0 && (unsigned char)cell[length - 1] <= ' ') length--;
    if (length == 0) return;
    const char last = cell[length - 1];
    if ((st_is_digit(last) || last == rules->decimal) && memchr(cell, ':', length) == NULL) {
        counts->bare++;
    } else if (is_size) {
        ++*(last == 'm' ? &counts->millis : &counts->converted);
    } else {
        ++*(st_has_lone_m(cell, length) ? &counts->lone_m : &counts->other_spans);
        counts->converted += !has_measure(cell, length, rules->cells == ST_CELLS_DURATIONS ? 's' : rules->measure);
    }
}

void st_unit_counts_add_zone(st_unit_counts *counts, const st_dialect *dialect, const char *stop, const char *end) {
    if (!has_zones(dialect)) return;
    const st_plain_field word = st_next_word(stop, end);
    counts->words += st_is_zone(&word);
}

void st_unit_counts_add(st_unit_counts *counts, const st_unit_counts *more) {
    counts->bare += more->bare;
    counts->converted += more->converted;
    counts->millis += more->millis;
    counts->words += more->words;
    counts->lone_m += more->lone_m;
    counts->other_spans += more->other_spans;
}
