/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * size_units.c - parses sizes with a unit, as spreadsheets and these programs write them:
 *
 *     du -h, ls -lh, df -h    4.0K              K is 1024
 *     the same with --si      4.1k              k is 1000
 *     free                    15Gi
 *     top                     560m              m is 1024^2
 *     docker                  1.2kB, 12.5MiB
 *     dd, wget                1.2 GB/s
 *     iperf3                  112 MBytes        M is 1024^2
 *                             941 Mbits/sec     M is 1000^2
 */
#include "delimited/size_units.h"

#include <string.h>

#include "base/decimal.h"

/* A unit of 1024^power if is_binary is set, and otherwise of 1000^power. */
typedef struct size_unit {
    int power, is_binary;
    st_size_base base;
} size_unit;

/* If the text ends in `suffix`, removes that by reducing *length, and returns 1. */
static inline int take_suffix(const char *text, size_t *length, const char *suffix) {
    const size_t size = strlen(suffix);
    if (size > *length || memcmp(text + *length - size, suffix, size) != 0) return 0;
    *length -= size;
    return 1;
}

/* Removes what follows a unit's prefix: B, Bytes or bits, and the /s of a rate. *is_spelled says that bytes are written out. */
static st_size_base take_base(const char *text, size_t *length, int *is_spelled) {
    *is_spelled = 0;
    if (*length == 0 || text[*length - 1] < 'a') return take_suffix(text, length, "B") ? ST_SIZE_BYTES : ST_SIZE_UNNAMED;

    size_t left = *length;
    const int is_rate = take_suffix(text, &left, "/s") || take_suffix(text, &left, "/sec") || take_suffix(text, &left, "ps");
    st_size_base base = ST_SIZE_UNNAMED;
    if (take_suffix(text, &left, "B")) {
        base = ST_SIZE_BYTES;
    } else if (is_rate && take_suffix(text, &left, "b")) { /* Mb without a rate is often a misspelled MB */
        base = ST_SIZE_BITS;
    } else {
        take_suffix(text, &left, "s");
        *is_spelled = take_suffix(text, &left, "Byte") || take_suffix(text, &left, "byte");
        if (*is_spelled) base = ST_SIZE_BYTES;
        if (!*is_spelled && take_suffix(text, &left, "bit")) base = ST_SIZE_BITS;
    }
    if (base != ST_SIZE_UNNAMED) *length = left;
    return base;
}

/* Removes a size's unit from the end of the text by reducing *length. Returns 0 if there is no unit. */
static int take_unit(const char *text, size_t *length, size_unit *unit) {
    static const char letters[] = "KMGTPE";
    size_t left = *length;
    int is_spelled;
    unit->base = take_base(text, &left, &is_spelled);
    const int has_base = unit->base != ST_SIZE_UNNAMED;
    const int has_i = take_suffix(text, &left, "i");
    const char letter = left > 0 ? text[left - 1] : '\0';
    const int is_lowercase = letter == 'k' || (letter != '\0' && !has_base && !has_i && strchr("mgtp", letter) != NULL);
    const char *const found = letter == '\0' ? NULL : strchr(letters, is_lowercase ? letter - ('a' - 'A') : letter);
    if (found == NULL && (has_i || !has_base)) return 0;
    unit->power = found != NULL ? (int)(found - letters) + 1 : 0;
    unit->is_binary = has_i || ((!has_base || is_spelled) && letter != 'k');
    left -= found != NULL;
    while (left > 0 && (text[left - 1] == ' ' || text[left - 1] == '\t')) left--;
    *length = left;
    return 1;
}

st_size_base st_size_base_of(const char *text, size_t length) {
    size_unit unit;
    return take_unit(text, &length, &unit) ? unit.base : ST_SIZE_UNNAMED;
}

int st_units_read(const char *text, size_t length, char decimal, st_size_base base, double *value, uint32_t *rest) {
    size_unit found;
    st_plain_number number;
    if (!take_unit(text, &length, &found) || !st_read_plain(text, length, decimal, 0, &number)) return 0;
    const int power = found.power, is_binary = found.is_binary, is_converted = found.base != ST_SIZE_UNNAMED && found.base != base;
    uint64_t unit = 1, whole;
    for (int i = 0; i < power; i++) unit *= is_binary ? 1024 : 1000;
    const int is_whole = number.places == 0 && !is_converted && !__builtin_mul_overflow(number.digits, unit, &whole);
    if (is_whole && st_cell_split(number.is_negative, whole, value, rest)) return 1;
    /* The result is rounded only once: a power of ten is added to the decimal exponent, and multiplying by a power of two is exact. */
    const double magnitude = is_binary ? st_nearest_double(number.digits, -number.places) * (double)unit
                                       : st_nearest_double(number.digits, 3 * power - number.places);
    *value = number.is_negative ? -magnitude : magnitude;
    if (is_converted) *value *= base == ST_SIZE_BITS ? 8 : 0.125;
    *rest = 0;
    return 1;
}
