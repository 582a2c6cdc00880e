/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * logarithm.c - x = 2^n (1 + f), with f in [sqrt(1/2) - 1, sqrt(2) - 1]. With s = f / (2 + f), |s| <= 0.1716, and log(1 + f) = 2 atanh(s).
 * The first omitted term of that series is 2 s^23 / 23 < 2^-61.
 */
#include "sampling/logarithm.h"

#include <math.h>

double st_logarithm(double x) {
    int n;
    double part = frexp(x, &n);
    if (part < 0x1.6a09e667f3bcdp-1) {
        part *= 2;
        n--;
    }
    const double f = part - 1, s = f / (2 + f), square = s * s;
    double tail = 0;
    for (int i = 21; i >= 3; i -= 2) tail = square * (1.0 / i + tail);
    /*
     * log(x) = n ln 2 + 2 s + 2 s tail. Since 2 s = f - s f, the largest term of log(1 + f) is f, which is exact. ln 2 is split into a high
     * and a low part, and the high part has so few bits that its product with n is exact.
     */
    return n * 0x1.62e42feep-1 + (f - (s * (f - 2 * tail) - n * 0x1.a39ef35793c76p-33));
}
