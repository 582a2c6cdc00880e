/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* duration_parts.c - see duration_parts.h. */
#include "delimited/duration_parts.h"

#include <string.h>

#include "delimited/durations.h"
#include "delimited/unit_words.h"

static const char JOINER[] = " and ";
enum { JOINER_BYTES = sizeof JOINER - 1 };

double st_last_unit_seconds(const char *start, const char *stop) {
    const char *at = stop;
    while (at > start && (unsigned char)at[-1] >= 'A') at--;
    return st_unit_seconds((st_plain_field){.text = at, .length = (size_t)(stop - at)});
}

static bool has_fraction(const char *at, const char *stop, char decimal) {
    for (; at + 1 < stop; at++)
        if (*at == decimal && st_is_digit(at[1])) return true;
    return false;
}

st_part st_part_take(const char *start, const char **stop, const char *end, char decimal) {
    const char *at = *stop + (*stop < end && **stop == ',');
    if (end - at > JOINER_BYTES && memcmp(at, JOINER, JOINER_BYTES) == 0) at += JOINER_BYTES;
    const char *const gap = at;
    while (at < end && *at == ' ') at++;
    if (at == end || !st_is_digit(*at)) return ST_PART_NONE;

    st_plain_field word = st_next_word(at, end);
    const char *const colon = memchr(word.text, ':', word.length);
    if (colon == nullptr && st_is_digit(word.text[word.length - 1])) word = st_next_word(word.text + word.length, end);
    const char *const next = word.text + word.length;
    if (colon == nullptr && (word.length == 0 || st_is_digit(next[-1]))) return ST_PART_NONE; /* most numbers have no unit */
    double part, sum;
    if (!st_duration_read(at, (size_t)(next - at), decimal, 0, &part)) return ST_PART_NONE;
    const double limit = st_last_unit_seconds(start, *stop);
    if (limit == 0) return ST_PART_NONE;
    if (colon != nullptr && memchr(colon + 1, ':', (size_t)(next - colon - 1)) == nullptr)
        return **stop == ',' ? ST_PART_CLOCK : ST_PART_NONE;

    /* A part may be padded to three digits. A wider gap sets off a column. */
    const char *digits_end = at;
    while (digits_end < next && st_is_digit(*digits_end)) digits_end++;
    if (at - gap > 1 && digits_end - gap > (ptrdiff_t)strlen(" 999")) return ST_PART_COLUMN;

    /* Rounding may print "1 min 60 s". */
    if (part > limit || has_fraction(start, *stop, decimal) || !st_duration_read(start, (size_t)(next - start), decimal, 0, &sum))
        return ST_PART_COLUMN;
    *stop = next;
    return ST_PART_FITS;
}

const char *st_parts_end(const char *start, const char *stop, const char *end, char decimal) {
    while (st_part_take(start, &stop, end, decimal) == ST_PART_FITS) continue;
    return stop;
}

const char *st_minutes_end(const char *start, const char *stop, const char *end, char decimal) {
    const char *const last = st_parts_end(start, stop, end, decimal);
    for (const char *at = start; last > stop && at + strlen("min") <= last; at++)
        if (memcmp(at, "min", strlen("min")) == 0) return last;
    return stop;
}

int st_parts_count(const char *at, const char *end) {
    for (int count = 0;; count++) {
        const st_plain_field number = st_next_word(at, end), unit = st_next_word(number.text + number.length, end);
        if (number.length == 0 || !st_is_digit(number.text[0]) || st_unit_seconds(unit) == 0) return count;
        at = unit.text + unit.length;
        at += at < end && *at == ',';
    }
}

st_plain_field st_word_before(const char *record, const char *at) {
    while (at > record && at[-1] == ' ') at--;
    const char *const stop = at;
    while (at > record && !st_is_blank(at[-1])) at--;
    return st_next_word(at, stop);
}

const char *st_part_before(const char *record, const char *word) {
    if (word - record > JOINER_BYTES && memcmp(word - JOINER_BYTES, JOINER, JOINER_BYTES) == 0) word -= JOINER_BYTES;
    const st_plain_field unit = st_word_before(record, word), number = st_word_before(record, unit.text);
    return number.length > 0 && st_is_digit(number.text[0]) && st_unit_seconds(unit) != 0 ? number.text : nullptr;
}

const char *st_parts_start(const char *record, const char *number, const char *end, char decimal) {
    for (const char *before = st_part_before(record, number); before != nullptr; before = st_part_before(record, number)) {
        const st_plain_field digits = st_next_word(before, end), unit = st_next_word(digits.text + digits.length, end);
        const char *stop = unit.text + unit.length;
        if (st_part_take(before, &stop, end, decimal) != ST_PART_FITS) break;
        number = before;
    }
    return number;
}

st_plain_field st_duration_word_before(const char *record, const char *word) {
    const st_plain_field before = st_word_before(record, word);
    const bool is_duration =
        before.length > 0 && st_is_digit(before.text[0]) && st_last_unit_seconds(before.text, before.text + before.length) != 0;
    return is_duration ? before : (st_plain_field){};
}

const char *st_minutes_start(const char *record, const char *word, const char *stop, char decimal) {
    const char *start = word;
    for (st_plain_field part = st_duration_word_before(record, word); part.length > 0; part = st_duration_word_before(record, part.text)) {
        if (st_parts_end(part.text, part.text + part.length, stop, decimal) != stop) break;
        if (st_minutes_end(part.text, part.text + part.length, stop, decimal) == stop) start = part.text;
    }
    return start;
}
