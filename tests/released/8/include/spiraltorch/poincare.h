/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * poincare.h - hyperbolic space as a ball: points are the vectors x with c |x|^2 < 1, in a space of curvature -c.
 *
 * Every function takes `rows` vectors of `cols` elements, row after row, and works on each row by itself. curvature is -c, from
 * -1e12 to -1e-12. Lengths are geodesic: the metric at x is the Euclidean one times the square of the conformal factor
 * 2 / (1 - c |x|^2). Inside, everything is computed in double; the error of a result is a small multiple of the element's
 * epsilon times exp(sqrt(c) r), r being the distance of the farthest point from the origin, as no ball of floats can do better.
 *
 * A point on the shell or outside is taken for the point below it with sqrt(c) |x| = 1 - 2^-22 (float) or 1 - 2^-50 (double; of
 * long rows another 2^-50 less for every 8 columns), and results go no farther. `out` may be one of the inputs itself, but not
 * overlap it in another way.
 *
 * ST_E_ARGUMENT: a NULL where there are elements, a wrong size, a wrong curvature; ST_E_RANGE: an element of an input is NaN,
 * infinite, or beyond 2^64 (float) or 2^400 (double). Then the message names it, and `out` is as it was. Thread-safe.
 *
 * Formulas: Ganea, Becigneul, Hofmann, Hyperbolic Neural Networks, 2018, rearranged so that nothing cancels near the shell.
 */
#ifndef SPIRALTORCH_POINCARE_H
#define SPIRALTORCH_POINCARE_H

#include <stdint.h>

#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The points nearest to x: x itself inside the ball, else the point below it that the page's head describes. */
ST_API st_status st_poincare_project_f32(int64_t rows, int64_t cols, double curvature, const float *x, float *out);
ST_API st_status st_poincare_project_f64(int64_t rows, int64_t cols, double curvature, const double *x, double *out);

/* Moebius addition x + y: the point that y becomes when the origin is moved to x. */
ST_API st_status st_poincare_add_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y, float *out);
ST_API st_status st_poincare_add_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y, double *out);

/* The exponential map: where the geodesic that leaves x with velocity v is after one unit of time. x NULL: the origin. */
ST_API st_status st_poincare_exp_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *v, float *out);
ST_API st_status st_poincare_exp_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *v, double *out);

/* Its inverse, the logarithmic map: the velocity that leads from x to y in one unit of time. x NULL: the origin. */
ST_API st_status st_poincare_log_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y, float *out);
ST_API st_status st_poincare_log_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y, double *out);

/* The conformal factor 2 / (1 - c |x|^2) of each row, into out[rows]. */
ST_API st_status st_poincare_conformal_factor_f32(int64_t rows, int64_t cols, double curvature, const float *x, float *out);
ST_API st_status st_poincare_conformal_factor_f64(int64_t rows, int64_t cols, double curvature, const double *x, double *out);

/* The geodesic distance between x and y of each row, into out[rows]. */
ST_API st_status st_poincare_distance_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y, float *out);
ST_API st_status st_poincare_distance_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y,
                                          double *out);

/* Parallel transport of the tangent vector v from x to y, along the geodesic between them. Its length in the metric stays. */
ST_API st_status st_poincare_transport_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y,
                                           const float *v, float *out);
ST_API st_status st_poincare_transport_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y,
                                           const double *v, double *out);

/* The Riemannian gradient at x of a function whose partial derivatives are g: g divided by the conformal factor's square. */
ST_API st_status st_poincare_gradient_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *g, float *out);
ST_API st_status st_poincare_gradient_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *g,
                                          double *out);

/*
 * The gyromidpoint of all rows of x, into out[cols], which must not overlap x. weights, one for each row, are at least 0 and not
 * all 0; NULL: all equal. Without rows it is the origin. ST_E_ARGUMENT also for wrong weights; ST_E_MEMORY.
 */
ST_API st_status st_poincare_midpoint_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *weights,
                                          float *out);
ST_API st_status st_poincare_midpoint_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *weights,
                                          double *out);

/* st_poincare_project of a tensor's rows, into `out` of the same shape, which may be a itself but not overlap it otherwise. */
ST_API st_status st_tensor_project_to_poincare(const st_tensor *a, double curvature, st_tensor *out);

/*
 * The geodesic distance between two tensors of one shape whose rows are points: of two rows as st_poincare_distance has it, of
 * several the root of the sum of their squares, which is the distance in the product of the rows' balls.
 */
ST_API st_status st_tensor_hyperbolic_distance(const st_tensor *a, const st_tensor *b, double curvature, double *distance);

#ifdef __cplusplus
}
#endif

#endif
