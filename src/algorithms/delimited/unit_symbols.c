/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* unit_symbols.c - a vocabulary of units. A fixed list keeps a typing error such as 12o, or a word such as 3rd, from passing as one. */
#include "delimited/unit_symbols.h"

#include <string.h>
#include <strings.h>

/* In each of these lists, every word is followed by a space, including the last. */
static const char prefixes[] = "p n u \u00b5 \u03bc \xb5 m c d h k M G T ";
static const char prefixed[] =
    "m g s A K V W J N C F H S T Pa Hz Wh Ah VA var VAr eV l L t bar mol Ohm ohm \u03a9 \u2126 Sv Gy Bq cal rad lx lm "
    "cd bps bit Vpp Vrms ";
static const char symbols[] = "% \u2030 \u00b0 \u00b0C \u00b0F \xb0 \xb0"
                              "C \xb0"
                              "F \u2103 %RH h d dB dBm dBV dBA dBFS pH $ \u20ac \u00a3 \u00a5 \x80 \xa3 USD EUR GBP JPY CHF ";
/* These match in any case, and with a plural s. */
static const char names[] =
    "volt amp ampere watt ohm hertz joule kelvin celsius fahrenheit pascal newton meter metre gram liter litre second "
    "sec minute min hour hr day degree deg degc degf percent rpm bpm ppm ppb psi atm torr mmhg inhg lb lbf oz ft inch "
    "yd mi mile mph kph kmh kn knot gal ha lux ntu count px ";

static int is_listed(const char *list, const char *text, size_t length, int ignores_case) {
    for (size_t size; *list != '\0'; list += size + 1) {
        size = strcspn(list, " ");
        if (size == length && (ignores_case ? strncasecmp(list, text, size) : memcmp(list, text, size)) == 0) return 1;
    }
    return 0;
}

int st_is_everyday_word(const char *text, size_t length) {
    return is_listed("us hr day second count bar cd ", text, length, 1) || is_listed("Min ", text, length, 0);
}

unsigned st_code_shape(const char *text, size_t length) {
    enum { LONGEST = 3 };
    unsigned cases = 1;
    if (length == 0 || length > LONGEST || is_listed("ms ns sec kg km mg KB MB TB ", text, length, 0)) return 0;
    for (size_t i = 0; i < length; i++) {
        const bool is_capital = text[i] >= 'A' && text[i] <= 'Z';
        if (!is_capital && (text[i] < 'a' || text[i] > 'z')) return 0;
        cases = 2 * cases + is_capital;
    }
    return 1U << cases;
}

/* Returns the length of a unit without its exponent, if it has one, as in m2, m^3, s-1, or with a superscript 2 or 3. */
static size_t without_exponent(const char *text, size_t length) {
    if (length < 2) return length;
    const char last = text[length - 1];
    if (last == '\xb2' || last == '\xb3') return length - 1 - (text[length - 2] == '\xc2');
    if (last < '1' || last > '3') return length;
    length -= text[length - 2] == '-' ? 2 : 1;
    return length > 0 && text[length - 1] == '^' ? length - 1 : length;
}

/* Returns the length of a spelled unit, such as Volts, without its plural s. Returns 0 for any other text. */
static size_t name_length(const char *text, size_t length) {
    if (is_listed(names, text, length, 1)) return length;
    return length > 0 && text[length - 1] == 's' && is_listed(names, text, length - 1, 1) ? length - 1 : 0;
}

/* Returns the length of a single unit's prefix, which is 0 if it has none. Returns -1 if the text is not a unit. */
static int prefix_length(const char *text, size_t length) {
    length = without_exponent(text, length);
    if (length == 0) return -1;
    if (is_listed(prefixed, text, length, 0) || is_listed(symbols, text, length, 0) || name_length(text, length) > 0) return 0;
    for (size_t prefix = 1; prefix <= 2 && prefix < length; prefix++)
        if (is_listed(prefixes, text, prefix, 0) && is_listed(prefixed, text + prefix, length - prefix, 0)) return (int)prefix;
    return length == 2 && memcmp(text, "Nm", 2) == 0 ? 0 : -1;
}

static int separates_units(char c) { return c == '/' || c == '*' || c == ' '; }

int st_is_unit_symbol(const char *text, size_t length) {
    enum { LONGEST = 24 };
    size_t start = 0;
    if (length > LONGEST) return 0;
    for (size_t at = 0; at <= length; at++) {
        if (at < length && !separates_units(text[at])) continue;
        if (prefix_length(text + start, at - start) < 0) return 0;
        start = at + 1;
    }
    return 1;
}

size_t st_unit_prefix_length(const char *text, size_t length) {
    size_t first = 0;
    while (first < length && !separates_units(text[first])) first++;
    const int prefix = prefix_length(text, first);
    return prefix > 0 ? (size_t)prefix : 0;
}

int st_is_same_symbol(const char *text, size_t length, const char *other, size_t other_length) {
    if (length == other_length && memcmp(text, other, length) == 0) return 1;
    const size_t name = name_length(text, length);
    return name > 0 && name == name_length(other, other_length) && strncasecmp(text, other, name) == 0;
}
