/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* special_functions.c - the inverse error function, and the logarithm of the gamma function with its derivatives. */
#include "primitives/special_functions.h"

#include <math.h>

static const double pi = 3.141592653589793;

/* The Bernoulli numbers B2, B4, ..., B16. With these terms, the asymptotic series reach double precision from x = ASYMPTOTIC on. */
static const double bernoulli[] = {1.0 / 6, -1.0 / 30, 1.0 / 42, -1.0 / 30, 5.0 / 66, -691.0 / 2730, 7.0 / 6, -3617.0 / 510};
enum { TERMS = sizeof bernoulli / sizeof bernoulli[0], ASYMPTOTIC = 12 };

/* Starts from Winitzki's approximation (relative error 2e-3), and refines it with Halley's method. */
double st_erfinv(double y) {
    const double size = fabs(y);
    if (!(size < 1)) return size == 1 ? copysign((double)INFINITY, y) : (double)NAN;
    const double logarithm = log1p(-size * size), half = 2 / (pi * 0.147) + logarithm / 2;
    double x = size < 0.01 ? size * sqrt(pi) / 2 : sqrt(sqrt(half * half - logarithm / 0.147) - half);
    for (int i = 0; i < 3; i++) {
        const double residual = size < 0.5 ? erf(x) - size : (1 - size) - erfc(x);
        const double newton = residual * exp(x * x) * sqrt(pi) / 2;
        x -= newton / (1 + x * newton);
    }
    return copysign(x, y);
}

static int is_pole(double x) { return x <= 0 && x == floor(x); }

/* pi x, reduced to [-pi / 2, pi / 2] without rounding error in the reduction. */
static double reduced_angle(double x) { return pi * (x - rint(x)); }

/* Stirling's series, for x > 0. */
static double lgamma_positive(double x) {
    if (x == 1 || x == 2) return 0;
    double product = 1, series = 0;
    while (x < ASYMPTOTIC) product *= x++;
    for (int k = TERMS; k > 0; k--) series = series / (x * x) + bernoulli[k - 1] / (2 * k * (2 * k - 1));
    return (x - 0.5) * log(x) - x + 0.9189385332046727 + series / x - log(product); /* log(2 pi) / 2 */
}

double st_lgamma(double x) {
    if (is_pole(x) || isinf(x)) return (double)INFINITY;
    return x < 0 ? log(pi) - log(fabs(sin(reduced_angle(x)))) - lgamma_positive(1 - x) : lgamma_positive(x);
}

static double digamma(double x) {
    if (is_pole(x)) return x == 0 ? copysign((double)INFINITY, -x) : (double)NAN;
    double sum = 0, series = 0;
    if (x < 0) {
        sum = -pi / tan(reduced_angle(x));
        x = 1 - x;
    }
    while (x < ASYMPTOTIC) sum -= 1 / x++;
    for (int k = TERMS; k > 0; k--) series = (series + bernoulli[k - 1] / (2 * k)) / (x * x);
    return sum + log(x) - 0.5 / x - series;
}

/* The Hurwitz zeta function, the sum of (x + i)^-s over i >= 0, for x > 0, by the Euler-Maclaurin formula. */
static double zeta(double s, double x) {
    double sum = 0;
    while (x < ASYMPTOTIC + s) sum += pow(x++, -s);
    double term = s / 2 * pow(x, -s - 1);
    sum += pow(x, 1 - s) / (s - 1) + pow(x, -s) / 2;
    for (int k = 1; k <= TERMS; k++) {
        sum += bernoulli[k - 1] * term;
        term *= (s + 2 * k - 1) * (s + 2 * k) / ((2 * k + 1) * (2 * k + 2) * x * x);
    }
    return sum;
}

double st_polygamma(double x, double order) {
    if (order == 0) return digamma(x);
    if (!(order > 0 && order <= 170 && order == floor(order))) return (double)NAN;
    const double s = order + 1, sign = (int)order % 2 == 1 ? 1 : -1;
    if (is_pole(x)) return sign * (double)INFINITY;
    if (!(x < 0)) return sign * tgamma(s) * zeta(s, x);
    /* The terms with a negative base are the difference of two zeta functions. */
    const double fraction = x - floor(x);
    return sign * tgamma(s) * (zeta(s, fraction) + sign * (zeta(s, 1 - fraction) - zeta(s, 1 - x)));
}
