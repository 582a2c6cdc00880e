/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * size_units.c - parses sizes with a unit, as spreadsheets and these programs write them:
 *
 *     du -h, ls -lh, df -h    4.0K              K is 1024
 *     the same with --si      4.1k              k is 1000
 *     free                    15Gi
 *     top                     560m              m is 1024^2
 *     docker                  1.2kB, 12.5MiB
 */
#include "delimited/size_units.h"

#include <string.h>

#include "base/decimal.h"

/*
 * Removes a size's unit from the end of the text by reducing *length. The unit is 1024^*power if *is_binary is set, and otherwise
 * 1000^*power. Returns 0 if there is no unit.
 */
static int take_unit(const char *text, size_t *length, int *power, int *is_binary) {
    static const char letters[] = "KMGTPE";
    size_t left = *length;
    const int has_b = left > 0 && text[left - 1] == 'B';
    left -= (size_t)has_b;
    const int has_i = left > 0 && text[left - 1] == 'i';
    left -= (size_t)has_i;
    const char letter = left > 0 ? text[left - 1] : '\0';
    const int is_lowercase = letter == 'k' || (letter != '\0' && !has_b && !has_i && strchr("mgtp", letter) != NULL);
    const char *const found = letter == '\0' ? NULL : strchr(letters, is_lowercase ? letter - ('a' - 'A') : letter);
    if (found == NULL && (has_i || !has_b)) return 0;
    *power = found != NULL ? (int)(found - letters) + 1 : 0;
    *is_binary = has_i || (!has_b && letter != 'k');
    left -= found != NULL;
    if (left > 0 && text[left - 1] == ' ') left--;
    *length = left;
    return 1;
}

int st_units_read(const char *text, size_t length, char decimal, double *value, uint32_t *rest) {
    int power, is_binary;
    st_plain_number number;
    if (!take_unit(text, &length, &power, &is_binary) || !st_read_plain(text, length, decimal, 0, &number)) return 0;
    uint64_t unit = 1, whole;
    for (int i = 0; i < power; i++) unit *= is_binary ? 1024 : 1000;
    if (number.places == 0 && !__builtin_mul_overflow(number.digits, unit, &whole) && st_cell_split(number.is_negative, whole, value, rest))
        return 1;
    /* The result is rounded only once: a power of ten is added to the decimal exponent, and multiplying by a power of two is exact. */
    const double magnitude = is_binary ? st_nearest_double(number.digits, -number.places) * (double)unit
                                       : st_nearest_double(number.digits, 3 * power - number.places);
    *value = number.is_negative ? -magnitude : magnitude;
    *rest = 0;
    return 1;
}
