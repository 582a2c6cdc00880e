/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * unit_affixes.c - numbers with a unit, as in spreadsheets, df and logs: 12.5%, $1,234.50, -$45, 1.234,50 EUR, 41ms, 5 kg. A column can be
 * ranked if all of its cells have the same unit, which is detected from the first lines.
 */
#include "delimited/unit_affixes.h"

#include <string.h>

#include "delimited/durations.h"
#include "delimited/unit_symbols.h"

static int is_digit(char c) { return c >= '0' && c <= '9'; }

/*
 * Returns the length in bytes of the whitespace character at the start of the text, or 0 if there is none. No-break spaces count, in both
 * UTF-8 and Windows-1252.
 */
static size_t blank_at_start(const char *text, size_t length) {
    if (length > 0 && (text[0] == ' ' || text[0] == '\t' || text[0] == '\r' || text[0] == '\xa0')) return 1;
    if (length > 1 && memcmp(text, "\xc2\xa0", 2) == 0) return 2;
    return length > 2 && memcmp(text, "\xe2\x80\xaf", 3) == 0 ? 3 : 0;
}

static size_t blank_at_end(const char *text, size_t length) {
    if (length > 2 && memcmp(text + length - 3, "\xe2\x80\xaf", 3) == 0) return 3;
    if (length > 1 && memcmp(text + length - 2, "\xc2\xa0", 2) == 0) return 2;
    return length > 0 && blank_at_start(text + length - 1, 1) == 1 ? 1 : 0;
}

static void trim(const char **text, size_t *length) {
    size_t bytes;
    while ((bytes = blank_at_start(*text, *length)) > 0) *text += bytes, *length -= bytes;
    while ((bytes = blank_at_end(*text, *length)) > 0) *length -= bytes;
}

/* Whether text is three capital letters: a currency code such as EUR, or another unit of that form. */
static int is_code(const char *text, size_t length) {
    for (size_t i = 0; i < length; i++)
        if (text[i] < 'A' || text[i] > 'Z') return 0;
    return length == 3;
}

static int is_currency_sign(const char *text, size_t length) {
    static const char *const signs[] = {"$", "\u20ac", "\u00a3", "\u00a5", "\u20b9", "\x80", "\xa3", "\xa5"};
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++)
        if (strlen(signs[i]) == length && memcmp(text, signs[i], length) == 0) return 1;
    return 0;
}

/*
 * Whether text is a percent sign, a currency sign or a three-letter code, which may precede or follow a number. If `is_suffix` is set,
 * seconds and their fractions, degrees Celsius or Fahrenheit, and per mille are accepted too. For sizes, see size_units.h.
 */
static int is_measure(const char *text, size_t length, int is_suffix) {
    static const char *const words[] = {"s", "ms", "us", "\u00b5s", "\u03bcs", "ns", "\u00b0C", "\u00b0F", "\u2030"};
    if ((length == 1 && text[0] == '%') || is_currency_sign(text, length)) return 1;
    for (size_t i = 0; is_suffix && i < sizeof words / sizeof words[0]; i++)
        if (strlen(words[i]) == length && memcmp(text, words[i], length) == 0) return 1;
    return is_code(text, length);
}

/*
 * Whether text is a physical unit such as kg or mV. Units of time are excluded, because durations are converted. So are K, T and t directly
 * after the digits, which are sizes; `is_apart` says that a space precedes the unit.
 */
static int is_physical(const char *text, size_t length, int is_apart) {
    char one[1 + ST_MEASURE_BYTES + 32] = "1";
    double seconds;
    if (length >= ST_MEASURE_BYTES || !st_is_unit_symbol(text, length)) return 0;
    memcpy(one + 1, text, length);
    return !st_duration_read(one, 1 + length, '.', 0, &seconds) && (is_apart || length > 1 || strchr("KTt", text[0]) == NULL);
}

/* Encodes a unit's name as an integer by packing its bytes, with the last one in the low byte. */
static uint64_t number_of(const char *text, size_t length) {
    uint64_t number = 0;
    for (size_t i = 0; i < length; i++) number = number << 8 | (unsigned char)text[i];
    return number;
}

uint64_t st_measure_number(const char *name) {
    const size_t length = strlen(name);
    return length < ST_MEASURE_BYTES ? number_of(name, length) : 0;
}

void st_measure_name(uint64_t measure, char name[ST_MEASURE_BYTES]) {
    size_t length = 0;
    for (int shift = 8 * (ST_MEASURE_BYTES - 2); shift >= 0; shift -= 8)
        if (measure >> shift != 0) name[length++] = (char)(measure >> shift & 0xff);
    name[length] = '\0';
}

int st_measure_is_physical(uint64_t measure) {
    char name[ST_MEASURE_BYTES];
    st_measure_name(measure, name);
    return !is_measure(name, strlen(name), 1) && is_physical(name, strlen(name), 1);
}

int st_is_accounting_zero(const char *text, size_t length, uint64_t measure) {
    trim(&text, &length);
    if (length < 2 || (text[0] != '-' && text[length - 1] != '-')) return 0;
    text += text[0] == '-';
    length--;
    trim(&text, &length);
    return is_currency_sign(text, length) || (is_code(text, length) && number_of(text, length) == measure);
}

/* Removes the accounting notation for a negative number, (5) or 5-. Returns whether the text had it. */
static int take_negation(const char **text, size_t *length) {
    if (*length < 2) return 0;
    const int has_parentheses = **text == '(' && (*text)[*length - 1] == ')';
    if (!has_parentheses && (*text)[*length - 1] != '-') return 0;
    *text += has_parentheses;
    *length -= has_parentheses ? 2 : 1;
    return 1;
}

static int begins_number(char c) { return is_digit(c) || c == '.' || c == ',' || c == '-' || c == '('; }

/* Returns the length of the suffix after a number's last digit. The exponent of a unit, such as the 2 of m/s2, is part of the suffix. */
static size_t count_suffix(const char *text, size_t length) {
    const char base = length > 2 ? text[length - 2] : '\0';
    size_t count = base == 'm' || base == 's' || base == '^';
    while (count < length && !is_digit(text[length - 1 - count]) && text[length - 1 - count] != '.') count++;
    return count;
}

/* Removes a leading plus, minus or Unicode minus, and returns '+', '-' or 0. A sign may precede or follow a currency: -$45 or $-45. */
static char take_sign(const char **text, size_t *length) {
    size_t bytes = *length > 0 && (**text == '-' || **text == '+') ? 1 : 0;
    const char sign = bytes == 1 ? **text : '-';
    if (*length > 2 && memcmp(*text, "\xe2\x88\x92", 3) == 0) bytes = 3;
    *text += bytes;
    *length -= bytes;
    return (char)(bytes > 0 ? sign : 0);
}

size_t st_measure_take(const char *text, size_t length, char bare[ST_MEASURED_BYTES], uint64_t *measure) {
    size_t before = 0;
    *measure = 0;
    trim(&text, &length);
    if (length >= ST_MEASURED_BYTES) return 0;
    int negations = take_negation(&text, &length);
    char sign = take_sign(&text, &length);
    if (sign != 0) trim(&text, &length); /* instruments may put spaces after the sign to align it, as in "- 0.9" */
    while (before < length && !begins_number(text[before])) before++;
    if (before == length) return 0;
    if (before > 0) {
        const char *name = text;
        size_t size = before;
        trim(&name, &size);
        if (!is_measure(name, size, 0)) return 0;
        *measure = number_of(name, size);
        text += before;
        length -= before;
        if (sign == 0) sign = take_sign(&text, &length);
    }
    size_t suffix_length = count_suffix(text, length);
    if (suffix_length == length) return 0;
    suffix_length -= suffix_length > 0 && (text[length - suffix_length] == ')' || text[length - suffix_length] == '-');
    if (suffix_length > 0) {
        const char *const suffix = text + length - suffix_length, *name = suffix;
        size_t size = suffix_length;
        trim(&name, &size);
        if (*measure != 0 || !(is_measure(name, size, 1) || is_physical(name, size, name > suffix))) return 0;
        *measure = number_of(name, size);
        length -= suffix_length;
    }
    negations += take_negation(&text, &length);
    if (negations > (sign == 0) || (negations > 0 && (text[0] == '-' || text[0] == '+'))) return 0;
    if (negations > 0) sign = '-';
    bare[0] = sign;
    memcpy(bare + (sign != 0), text, length);
    return length + (sign != 0);
}
