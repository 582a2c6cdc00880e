/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * decimal_to_double.c - converts w x 10^q to the nearest double (ties to even), and back.
 *
 * The fast path is from Clinger (1990), "How to read floating point numbers accurately": if w and 10^q are both exact doubles, one
 * operation rounds correctly. Otherwise the Eisel-Lemire algorithm applies (Lemire 2021, "Number parsing at a gigabyte per second"): w x
 * 10^q = w x 5^q x 2^q, using the top 128 bits of 5^q. Mushtak and Lemire (2023), "Fast number parsing without fallback", prove that this
 * suffices for every 64-bit w.
 *
 * Example: for 1e23, w = 1 is normalized to 2^63 and multiplied by the bits of 5^23. The top 55 bits of the product are used: 53 for the
 * significand, one for rounding, and one because the leading 1 can be in either of two positions.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"

#ifdef ST_BROWSER /* a browser parses few numbers, and the table of powers would be 5% of the download */

double st_nearest_double(uint64_t digits, int64_t exponent) {
    char text[48];
    snprintf(text, sizeof text, "%llue%lld", (unsigned long long)digits, (long long)exponent);
    return strtod(text, NULL);
}

uint64_t st_nearest_decimal(double value, int count, int *exponent) {
    (void)value;
    (void)count;
    (void)exponent;
    return 0;
}

#else

#include "base/powers_of_five.h"

__extension__ typedef unsigned __int128 uint128;

enum { FRACTION_BITS = 52, KEPT_BITS = FRACTION_BITS + 3, BIAS = 1023, MOST_EXPONENT = 2047 };

/* Returns the top 128 bits of w x 5^q. The power's low word is multiplied only if a carry from it could reach the top KEPT_BITS. */
static uint128 multiply(uint64_t w, const uint64_t power[2]) {
    uint128 product = (uint128)w * power[0];
    const uint64_t below = UINT64_MAX >> KEPT_BITS;
    if (((uint64_t)(product >> 64) & below) == below) product += (uint128)w * power[1] >> 64;
    return product;
}

static double make_double(uint64_t exponent, uint64_t fraction) {
    const uint64_t bits = exponent << FRACTION_BITS | fraction;
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

double st_round_product(uint64_t w, int q) {
    const int zeros = __builtin_clzll(w);
    const uint128 product = multiply(w << zeros, st_powers_of_five[q - ST_LEAST_POWER]);
    const uint64_t high = (uint64_t)(product >> 64);
    const int upper = (int)(high >> 63);
    const int shift = upper + 64 - KEPT_BITS;
    uint64_t mantissa = high >> shift;
    /* 217706 / 2^16 approximates log2(10) well enough to give floor(log2(10^q)) for every q here. The signed shift rounds down. */
    int exponent = ((217706 * q) >> 16) + 63 + upper - zeros + BIAS;
    if (exponent <= 0) { /* the result is subnormal, so more bits are shifted out; an exact tie cannot occur here */
        if (exponent < -62) return 0;
        mantissa >>= 1 - exponent;
        mantissa = (mantissa + (mantissa & 1)) >> 1;
        /* A mantissa that rounded up to 2^52 carries into the exponent field, and correctly becomes the smallest normal number. */
        return make_double(0, mantissa);
    }
    /*
     * A value exactly halfway between two doubles is possible only for q from -4 to 23, where 5^-q can divide w or 5^q fits the
     * significand. In such a tie, clear the rounding bit so that the result rounds to even.
     */
    if ((uint64_t)product <= 1 && q >= -4 && q <= 23 && (mantissa & 3) == 1 && mantissa << shift == high) mantissa &= ~(uint64_t)1;
    mantissa = (mantissa + (mantissa & 1)) >> 1;
    if (mantissa >> (FRACTION_BITS + 1) != 0) {
        mantissa >>= 1;
        exponent++;
    }
    if (exponent >= MOST_EXPONENT) return (double)INFINITY;
    return make_double((uint64_t)exponent, mantissa & (((uint64_t)1 << FRACTION_BITS) - 1));
}

double st_nearest_double(uint64_t digits, int64_t exponent) {
    static const double powers[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
                                    1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    if (digits <= (uint64_t)1 << 53 && exponent >= -22 && exponent <= 22) {
        const double whole = (double)(int64_t)digits;
        return exponent < 0 ? whole / powers[-exponent] : whole * powers[exponent];
    }
    if (digits == 0 || exponent < ST_LEAST_POWER) return 0;
    if (exponent > ST_MOST_POWER) return (double)INFINITY;
    return st_round_product(digits, (int)exponent);
}

static uint64_t power_of_ten(int exponent) {
    uint64_t power = 1;
    while (exponent-- > 0) power *= 10;
    return power;
}

/*
 * Rounds a value to `count` decimal digits. It computes value x 10^q in fixed point, with 17 or 18 digits before the point and about 70
 * bits after it, by multiplying the 53-bit significand by the top 128 bits of 5^q.
 *
 * The power is off by at most 2 units in its last place, and the truncated product by at most 4. If that error could change the rounding,
 * the function returns 0.
 */
uint64_t st_nearest_decimal(double value, int count, int *exponent) {
    enum { UNSURE = 8 };
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    const uint64_t w = (bits << (63 - FRACTION_BITS)) | (uint64_t)1 << 63;
    const int binary = (int)(bits >> FRACTION_BITS) - BIAS;    /* value = w x 2^(binary - 63) */
    const int q = 16 - (int)(((int64_t)binary * 78913) >> 18); /* 78913 / 2^18 approximates log10(2) */
    if (q < ST_LEAST_POWER || q > ST_MOST_POWER) return 0;
    const uint64_t *power = st_powers_of_five[q - ST_LEAST_POWER];
    const uint128 product = (uint128)w * power[0] + (uint64_t)((uint128)w * power[1] >> 64);
    const int fraction_bits = 126 - binary - ((217706 * q) >> 16); /* the number of fractional bits in the product */
    const uint128 one = (uint128)1 << fraction_bits, rest = product & (one - 1);
    const uint64_t whole = (uint64_t)(product >> fraction_bits);
    const int dropped = 17 - count + (whole >= power_of_ten(17));
    const uint64_t unit = power_of_ten(dropped), over = whole % unit, half = unit / 2;
    int is_up;
    if (dropped == 0) {
        is_up = rest >= one / 2;
        if (rest + UNSURE >= one / 2 && rest <= one / 2 + UNSURE) return 0;
    } else {
        is_up = over >= half;
        if ((over == half && rest <= UNSURE) || (over + 1 == half && rest + UNSURE >= one)) return 0;
    }
    const uint64_t digits = whole / unit + (uint64_t)is_up;
    const int has_carried = digits == power_of_ten(count);
    *exponent = dropped - q + has_carried;
    return has_carried ? digits / 10 : digits;
}

#endif
