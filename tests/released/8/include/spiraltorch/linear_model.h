/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * linear_model.h - a linear model, y = x W + b, that follows the gradient of its mean squared error.
 *
 * Calls have finite results or none, as in tensor.h.
 */
#ifndef SPIRALTORCH_LINEAR_MODEL_H
#define SPIRALTORCH_LINEAR_MODEL_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * The mean of (a - b)^2 over all elements of two tensors of one shape, in double.
 * ST_E_ARGUMENT: a NULL, shapes that differ, or no elements; ST_E_RANGE: an element is not finite.
 */
ST_API st_status st_mean_squared_error(const st_tensor *a, const st_tensor *b, double *error);

typedef struct st_linear_model st_linear_model;

/*
 * Makes a model of `inputs` numbers in and `outputs` numbers out, at least 1 each; weights and bias are zeros. The caller gives
 * *model to st_linear_model_destroy. ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_linear_model_create(st_context *context, int64_t inputs, int64_t outputs, st_linear_model **model);

/* Frees a model. NULL is allowed. */
ST_API void st_linear_model_destroy(st_linear_model *model);

/* The weights (inputs x outputs) and the bias (1 x outputs): the model's own, to read and write while it lives. NULL for NULL. */
ST_API st_tensor *st_linear_model_weights(const st_linear_model *model);
ST_API st_tensor *st_linear_model_bias(const st_linear_model *model);

/*
 * The model's answer for x (rows x inputs), into `out` (rows x outputs), which must not overlap x, weights or bias.
 * ST_E_ARGUMENT, ST_E_MEMORY, ST_E_RANGE. Any number of threads may ask at once.
 */
ST_API st_status st_linear_model_forward(const st_linear_model *model, const st_tensor *x, st_tensor *out);

/*
 * One step against the gradient of the mean squared error E over x (rows x inputs) and their targets y (rows x outputs):
 *   dE/dW = 2 / (rows * outputs) * x^T (x W + b - y),   W -= rate * dE/dW,   and the same for b, with ones for x.
 * ST_E_ARGUMENT: a NULL, shapes that do not fit, no rows, or a rate that is not finite; ST_E_MEMORY, ST_E_RANGE: weights and bias
 * are as they were. One thread at a time.
 */
ST_API st_status st_linear_model_train_batch(st_linear_model *model, const st_tensor *x, const st_tensor *y, float rate);

#ifdef __cplusplus
}
#endif

#endif
