/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * ball_gradients.h - gradients of Poincare ball operations, in double precision.
 *
 * Moebius addition and the exponential and logarithmic maps all have the form a x + b y. The coefficients a and b depend on three scalars:
 * the gaps p = 1 - c |x|^2 and q = 1 - c |y|^2, and t = c |x + y|^2 or c |x - y|^2. For an upstream gradient g, the gradient of x is
 * therefore a g plus one chain-rule term per scalar. The gradient of y is analogous.
 */
#ifndef ST_ZSPACE_BALL_GRADIENTS_H
#define ST_ZSPACE_BALL_GRADIENTS_H

#include <math.h>

/* The coefficients of g, and the derivatives of <g, result> with respect to t, p and q. */
typedef struct st_ball_slopes {
    double of_x, of_y;
    double by_between, by_gap_x, by_gap_y;
} st_ball_slopes;

/*
 * Returns the derivatives for the Moebius sum of x and y. That is a x + b y, with a = (t + p) / d and b = p / d, where t = c |x + y|^2 and
 * d = t + p q. along_x and along_y are the inner products <g, x> and <g, y>.
 */
static inline st_ball_slopes st_ball_add_slopes(double t, double p, double q, double along_x, double along_y) {
    const double d = t + p * q, a = (t + p) / d, b = p / d;
    return (st_ball_slopes){.of_x = a,
                            .of_y = b,
                            .by_between = ((1 - a) * along_x - b * along_y) / d,
                            .by_gap_x = ((1 - a * q) * along_x + (1 - b * q) * along_y) / d,
                            .by_gap_y = -p * (a * along_x + b * along_y) / d};
}

/*
 * f(u) = asinh(sqrt(u)) / sqrt(u (1 + u)), and its derivative from u (1 + u) f' = (1 - f (1 + 2 u)) / 2. To avoid cancellation near 0, it
 * uses the series 1 - 2/3 u + 8/15 u^2 - 16/35 u^3 + ..., with a relative error in f' below 1e-11.
 */
static inline double st_ball_turn(double u, double *slope) {
    if (u < 0.01) {
        const double tail = 128.0 / 315 - u * (256.0 / 693 - u * 1024.0 / 3003);
        *slope = -2.0 / 3 + u * (16.0 / 15 - u * (48.0 / 35 - u * (512.0 / 315 - u * (1280.0 / 693 - u * 6144.0 / 3003))));
        return 1 - u * (2.0 / 3 - u * (8.0 / 15 - u * (16.0 / 35 - u * tail)));
    }
    const double f = asinh(sqrt(u)) / sqrt(u * (1 + u));
    *slope = (1 - f * (1 + 2 * u)) / (2 * u * (1 + u));
    return f;
}

/* The logarithmic map of y at x, with a = -f(u) (p + t) / q and b = f(u) p / q, t = c |x - y|^2 and u = t / (p q). */
static inline st_ball_slopes st_ball_log_slopes(double t, double p, double q, double along_x, double along_y) {
    double slope;
    const double u = t / (p * q), f = st_ball_turn(u, &slope), sum = p * along_y - (p + t) * along_x;
    return (st_ball_slopes){.of_x = -f * (p + t) / q,
                            .of_y = f * p / q,
                            .by_between = (slope / (p * q) * sum - f * along_x) / q,
                            .by_gap_x = (f * (along_y - along_x) - slope * u / p * sum) / q,
                            .by_gap_y = -(slope * u + f) * sum / (q * q)};
}

/*
 * Returns the derivatives of g times the distance 2 asinh(sqrt(u)) / sqrt(c), where u = t / (p q) and t = c |x - y|^2. g is a scalar here,
 * and `root` is sqrt(c).
 */
static inline st_ball_slopes st_ball_distance_slopes(double t, double p, double q, double root, double g) {
    const double u = t / (p * q), by_u = u > 0 ? g / (root * sqrt(u * (1 + u))) : 0;
    return (st_ball_slopes){.by_between = by_u / (p * q), .by_gap_x = -by_u * u / p, .by_gap_y = -by_u * u / q};
}

/*
 * f = tanh(r) / r as a function of z = r^2, and its derivative (1 - z f^2 - f) / (2 z). To avoid cancellation near 0, it uses the series 1
 * - z/3 + 2/15 z^2 - 17/315 z^3 + ..., with an error in the derivative below 1e-12.
 */
static inline double st_ball_reach(double z, double *slope) {
    if (z < 0.01) {
        *slope = -1.0 / 3 + z * (4.0 / 15 - z * (17.0 / 105 - z * (248.0 / 2835 - z * (1382.0 / 31185 - z * 43688.0 / 2027025))));
        return 1 - z * (1.0 / 3 - z * (2.0 / 15 - z * (17.0 / 315 - z * (62.0 / 2835 - z * 1382.0 / 155925))));
    }
    const double root = sqrt(z), f = tanh(root) / root;
    *slope = (1 - z * f * f - f) / (2 * z);
    return f;
}

#endif
