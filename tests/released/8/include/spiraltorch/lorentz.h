/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * lorentz.h - hyperbolic space as a hyperboloid: the same points as in poincare.h, in coordinates that do not crowd at a shell.
 *
 * A point is (y0, y) with y0 = sqrt(1 / c + |y|^2); a tangent vector at it is (v0, v) with v0 = <y, v> / y0, and the square of its
 * length is |v|^2 - v0^2. Only the spatial parts y and v are stored, as a row of `cols` elements, so that no rounding can take a
 * point off the hyperboloid: a point at distance r keeps r to the precision of its type, where the ball loses a factor of exp(r).
 * Directions are as precise as in the ball.
 *
 * Sizes, curvature, errors, how far points reach and what `out` may be are as in poincare.h.
 *
 * Formulas: Nickel and Kiela, Learning Continuous Hierarchies in the Lorentz Model of Hyperbolic Geometry, 2018, for the space; its
 * maps are computed as the ball's, which do not subtract large numbers.
 */
#ifndef SPIRALTORCH_LORENTZ_H
#define SPIRALTORCH_LORENTZ_H

#include <stdint.h>

#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* From points of the ball, y = 2 x / (1 - c |x|^2), and back, x = y / (1 + sqrt(1 + c |y|^2)). */
ST_API st_status st_lorentz_from_poincare_f32(int64_t rows, int64_t cols, double curvature, const float *x, float *out);
ST_API st_status st_lorentz_from_poincare_f64(int64_t rows, int64_t cols, double curvature, const double *x, double *out);
ST_API st_status st_lorentz_to_poincare_f32(int64_t rows, int64_t cols, double curvature, const float *x, float *out);
ST_API st_status st_lorentz_to_poincare_f64(int64_t rows, int64_t cols, double curvature, const double *x, double *out);

/* How far each point lies above the hyperboloid's lowest, y0 - 1 / sqrt(c), into out[rows]: without cancellation near it. */
ST_API st_status st_lorentz_height_f32(int64_t rows, int64_t cols, double curvature, const float *x, float *out);
ST_API st_status st_lorentz_height_f64(int64_t rows, int64_t cols, double curvature, const double *x, double *out);

/* The geodesic distance between x and y of each row, into out[rows]. */
ST_API st_status st_lorentz_distance_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y, float *out);
ST_API st_status st_lorentz_distance_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y,
                                         double *out);

/* The exponential map: where the geodesic that leaves x with velocity v is after one unit of time. x NULL: the lowest point. */
ST_API st_status st_lorentz_exp_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *v, float *out);
ST_API st_status st_lorentz_exp_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *v, double *out);

/* Its inverse, the logarithmic map: the velocity that leads from x to y in one unit of time. x NULL: the lowest point. */
ST_API st_status st_lorentz_log_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y, float *out);
ST_API st_status st_lorentz_log_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y, double *out);

/* Parallel transport of the tangent vector v from x to y, along the geodesic between them. */
ST_API st_status st_lorentz_transport_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *y,
                                          const float *v, float *out);
ST_API st_status st_lorentz_transport_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *y,
                                          const double *v, double *out);

/* The Riemannian gradient at x of a function of the spatial parts whose partial derivatives are g: g + c <x, g> x. */
ST_API st_status st_lorentz_gradient_f32(int64_t rows, int64_t cols, double curvature, const float *x, const float *g, float *out);
ST_API st_status st_lorentz_gradient_f64(int64_t rows, int64_t cols, double curvature, const double *x, const double *g,
                                         double *out);

#ifdef __cplusplus
}
#endif

#endif
