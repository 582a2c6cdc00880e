/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* decimal.h - decimal numerals of any length, read with one rounding and whatever the program's locale. */
#ifndef ST_BASE_DECIMAL_H
#define ST_BASE_DECIMAL_H

#include <stddef.h>
#include <stdint.h>

#include "base/digits.h"
#include "spiraltorch/dtype.h"

/*
 * Reads the double that text[0, length) says, rounded to nearest: decimal, or nan, inf, infinity in any case; a sign;
 * white space around. Returns 1, or 0 where text is no number; *value is then unchanged. text need not end in NUL.
 */
int st_read_double(const char *text, size_t length, double *value);

/* The same with another decimal point. */
int st_read_decimal(const char *text, size_t length, char point, double *value);

/* The same for a float of any dtype, rounded once at its own width; 0 also for an integer dtype. */
int st_read_float(const char *text, size_t length, st_dtype dtype, void *element);

/* The double nearest to digits x 10^exponent, ties to even. */
double st_nearest_double(uint64_t digits, int64_t exponent);

/*
 * The same for w x 10^q, by the Eisel-Lemire algorithm alone. This saves a branch on w where that would be unpredictable. w must not be 0,
 * and q must be in the range of powers_of_five.h. Builds with ST_BROWSER lack this function.
 */
double st_round_product(uint64_t w, int q);

/*
 * The decimal of `count` digits (1 to 17) that is nearest to a normal double over 0: the answer times 10^*exponent. 0 where that cannot be
 * told here: a tie, or nearly one.
 */
uint64_t st_nearest_decimal(double value, int count, int *exponent);

/* A number of up to 19 digits without an exponent, as nearly all are: digits / 10^places. */
typedef struct st_plain_number {
    uint64_t digits;
    int64_t places;
    int is_negative;
} st_plain_number;

/*
 * Takes text[0, length) apart where it is such a number with nothing around it; returns 0 where it is not. has_slack: the eight bytes
 * after the text may be read, whatever they hold. Inline, since readers of text spend most of their time here.
 */
static inline int st_read_plain(const char *text, size_t length, char point, int has_slack, st_plain_number *number) {
    const char *at = text, *const end = text + length;
    number->is_negative = length > 0 && *at == '-';
    at += number->is_negative || (length > 0 && *at == '+');
    uint64_t digits = 0;
    size_t count = st_digits_take(&at, end, has_slack, &digits), places = 0;
    if (at < end && *at == point) {
        at++;
        places = st_digits_take(&at, end, has_slack, &digits);
        count += places;
    }
    number->digits = digits;
    number->places = (int64_t)places;
    return at == end && count - 1 < 19;
}

#endif
