/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * hyperbolic.h - differentiable Poincare ball operations (autograd.h), Riemannian optimizer steps, and a topos guard for tapes.
 *
 * Formulas and limits are those of poincare.h: curvature ranges from -1e12 to -1e-12, and elements must be finite. Coordinates are on the
 * last axis. A 1-D input is broadcast over the rows of the other input. A point on or outside the boundary is projected into the ball, and
 * gets the gradient at the projected point. As with all operations, errors are stored on the tape.
 */
#ifndef SPIRALTORCH_HYPERBOLIC_H
#define SPIRALTORCH_HYPERBOLIC_H

#include <stdint.h>

#include "autograd.h"
#include "export.h"
#include "hypergrad.h"
#include "ranking_loss.h"
#include "topos.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Moebius addition x + y. */
ST_API st_value *st_value_poincare_add(st_value *x, st_value *y, double curvature);
/* Exponential map of the tangent vector v at x. If x is NULL, the base point is the origin. */
ST_API st_value *st_value_poincare_exp(st_value *x, st_value *v, double curvature);
/* Logarithmic map of y at x, the inverse of the exponential map. If x is NULL, the base point is the origin. */
ST_API st_value *st_value_poincare_log(st_value *x, st_value *y, double curvature);
/* Geodesic distance for each row; the last axis is removed. The gradient for equal points is defined as 0. */
ST_API st_value *st_value_poincare_distance(st_value *x, st_value *y, double curvature);

/*
 * Hyperbolic linear layer (Ganea, Becigneul, Hofmann, Hyperbolic Neural Networks, 2018): exp(W log(x)) + b, with both maps at the origin.
 * weight is outputs x inputs. bias is a point with one coordinate per output, or NULL.
 */
ST_API st_value *st_value_poincare_linear(st_value *x, st_value *weight, st_value *bias, double curvature);

/*
 * Mean ranking loss over the lists (ranking_loss.h). points (rows x cols) is a parameter or a value on the tape. The lists may be freed
 * after the call. The gradient is sparse: only the listed points get one, and the others cost no time.
 */
ST_API st_value *st_value_ranking_loss(st_tape *tape, st_value *points, double curvature, const st_ranking_lists *lists);

/*
 * A Riemannian update step for st_optimiser_set_step. It moves points in the ball with the optimizer's learning rate. `hypergrad` is an
 * Amega Hypergrad optimizer (hypergrad.h). It must have the parameter's shape, and must outlive the optimizer.
 *
 *     st_optimiser_set_step(optimiser, points, hypergrad, st_hypergrad_step);
 */
ST_API st_status st_hypergrad_step(void *hypergrad, double rate, const st_tensor *weights, const st_tensor *gradient, int64_t count,
                                   const int64_t *rows);

/*
 * Sets tape options so that all results and gradients are clamped to the bounds of a topos guard, instead of failing when they are not
 * finite. The topos must outlive the tape. Tensors above its size limit are not clamped, and still fail if they are not finite.
 */
ST_API void st_topos_bound_tape(const st_topos *topos, st_tape_options *options);

#ifdef __cplusplus
}
#endif

#endif
