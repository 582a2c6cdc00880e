/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rejection_sampling.c - gamma, Poisson and binomial numbers, by the published methods that PyTorch uses, so that a seed gives the same. */
#include <math.h>

#include "tensor/twister.h"

/* Marsaglia and Tsang (2000). A concentration below 1 is raised by 1, and the result is scaled down. */
double st_py_twister_gamma(st_py_twister *g, double concentration) {
    if (!(concentration > 0) || isinf(concentration)) return concentration >= 0 ? concentration : (double)NAN;
    const int is_small = concentration < 1;
    const double factor = is_small ? pow(1 - st_py_twister_uniform(g), 1 / concentration) : 1;
    const double d = concentration + is_small - 1.0 / 3, c = 1 / sqrt(9 * d);
    for (;;) {
        const double x = st_py_twister_normal(g), root = 1 + c * x, v = root * root * root;
        if (root <= 0) continue;
        const double u = 1 - st_py_twister_uniform(g);
        if (u < 1 - 0.0331 * (x * x) * (x * x) || log(u) < x * x / 2 + d * (1 - v + log(v))) return factor * d * v;
    }
}

/* log(k!) by Stirling's series, because lgamma is not thread-safe. */
static double log_factorial(double k) {
    double x = k + 1, product = 1;
    while (x < 16) product *= x++;
    const double z = 1 / (x * x);
    return (x - 0.5) * log(x) - x + 0.9189385332046728 + (1.0 / 12 - z * (1.0 / 360 - z * (1.0 / 1260 - z / 1680))) / x - log(product);
}

/* A candidate of transformed rejection (Hoermann, 1993) under the hat with the parameters a, b and c. */
typedef struct candidate {
    double k, height, margin, slope;
} candidate;

static candidate propose(st_py_twister *g, double a, double b, double c) {
    const double u = st_py_twister_uniform(g) - 0.5, margin = 0.5 - fabs(u);
    return (candidate){floor((2 * a / margin + b) * u + c), st_py_twister_uniform(g), margin, a / (margin * margin) + b};
}

/* Hoermann's PTRS, or a product of uniform numbers for small rates. */
double st_py_twister_poisson(st_py_twister *g, double rate) {
    if (!(rate > 0) || isinf(rate)) return rate >= 0 ? rate : (double)NAN;
    if (rate < 10) {
        const double limit = exp(-rate);
        double count = 0, product = 1;
        while ((product *= st_py_twister_uniform(g)) > limit) count++;
        return count;
    }
    const double b = 0.931 + 2.53 * sqrt(rate), a = 0.02483 * b - 0.059, scale = 1.1239 + 1.1328 / (b - 3.4);
    for (;;) {
        const candidate x = propose(g, a, b, rate + 0.43);
        if (x.margin >= 0.07 && x.height <= 0.9277 - 3.6224 / (b - 2)) return x.k;
        if (x.k < 0 || (x.margin < 0.013 && x.height > x.margin)) continue;
        if (log(x.height * scale / x.slope) <= x.k * log(rate) - rate - log_factorial(x.k)) return x.k;
    }
}

/* Hoermann's BTRS, or a count of geometric waiting times if few successes are expected. */
static double binomial_up_to_half(st_py_twister *g, double n, double p) {
    if (n * p < 10) {
        double count = 0, trials = 0;
        while ((trials += ceil(log(st_py_twister_uniform(g)) / log1p(-p))) <= n) count++;
        return count;
    }
    const double deviation = sqrt(n * p * (1 - p)), b = 1.15 + 2.53 * deviation, a = 0.0248 * b + 0.01 * p - 0.0873;
    const double scale = (2.83 + 5.1 / b) * deviation, mode = floor((n + 1) * p);
    for (;;) {
        const candidate x = propose(g, a, b, n * p + 0.5);
        if (x.k < 0 || x.k > n) continue;
        if (x.margin >= 0.07 && x.height <= 0.92 - 4.2 / b) return x.k;
        const double orders = log_factorial(mode) - log_factorial(x.k) + (log_factorial(n - mode) - log_factorial(n - x.k));
        if (log(x.height * scale / x.slope) <= orders + (x.k - mode) * log(p / (1 - p))) return x.k;
    }
}

double st_py_twister_binomial(st_py_twister *g, double trials, double probability) {
    if (!isfinite(trials) || isnan(probability)) return (double)NAN;
    if (trials <= 0 || probability <= 0) return 0;
    if (probability >= 1) return trials;
    return probability <= 0.5 ? binomial_up_to_half(g, trials, probability) : trials - binomial_up_to_half(g, trials, 1 - probability);
}
