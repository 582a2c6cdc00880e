/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * hypergrad.h - AmegaHypergrad: a tape that gathers gradients for rows of weights, each a point of the Poincare ball (poincare.h),
 * and moves the weights along the ball instead of through it.
 *
 * Gradients are partial derivatives by the weights' elements, as for any optimiser; the tape turns them into Riemannian ones. They
 * add up until st_hypergrad_reset. A row to which something was added since then is *touched*: only touched rows are moved, and
 * cost time. Nothing is allocated after creation, but for texts. Results have the same bits on every instruction set, and for any
 * number of threads.
 *
 * A tape works with its context's memory and threads; the context must outlive it. One thread at a time may use a tape.
 * Everywhere: ST_E_ARGUMENT for a NULL or a wrong shape; ST_E_RANGE where an element of an input is NaN, infinite or beyond 2^64 in
 * magnitude. Then the message names it, and tape and outputs are as they were. Sums of gradients stop at 2^64.
 * A tape with a topos refuses no numbers: it rewrites them. Elements that are not finite count as 0, and others, like their sums,
 * stop at its saturation.
 */
#ifndef SPIRALTORCH_HYPERGRAD_H
#define SPIRALTORCH_HYPERGRAD_H

#include <stdint.h>

#include "complex_tensor.h"
#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"
#include "topos.h"
#include "wave_encoder.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_hypergrad st_hypergrad;

/*
 * How gradients make a step. n is the Riemannian gradient of a row, |n| its length in the metric.
 *   plain     the step is -rate n.
 *   momentum  m <- momentum m + n; the step is -rate m. m is carried along with the row by parallel transport.
 *   adam      Riemannian Adam (Becigneul and Ganea, Riemannian Adaptive Optimization Methods, 2019), with each row as one factor of
 *             the product: m <- momentum m + (1 - momentum) n; s <- memory s + (1 - memory) |n|^2; the step is
 *             -rate m' / (sqrt(s') + 1e-8), m' and s' being corrected for their start at 0 by the row's own number of steps.
 */
enum { ST_OPTIMISER_PLAIN = 0, ST_OPTIMISER_MOMENTUM = 1, ST_OPTIMISER_ADAM = 2 };

/* How a step v at a point x becomes a new point: along the geodesic (the exponential map), or as x + v (Nickel and Kiela, 2017). */
enum { ST_STEP_GEODESIC = 0, ST_STEP_RETRACTION = 1 };

/* Start from st_hypergrad_options_init: a rate of 0 moves nothing. */
typedef struct st_hypergrad_options {
    uint32_t struct_size;  /* sizeof(st_hypergrad_options) */
    int32_t optimiser;     /* ST_OPTIMISER_... */
    int32_t step;          /* ST_STEP_... */
    int64_t rows, cols;    /* of the weights; either may be 0 */
    double curvature;      /* of the ball, from -1e12 to -1e-12 */
    double rate;           /* the learning rate, from 0 to 1e12 */
    double momentum;       /* in [0, 1); 0 means 0.9 */
    double memory;         /* in [0, 1), of adam alone; 0 means 0.999 */
    const st_topos *topos; /* bounds, of the same curvature, that outlive the tape; NULL: none */
} st_hypergrad_options;

/*
 * Fills *options for weights of rows x cols in a ball of this curvature, moved at this rate by plain steps along the geodesic. Nothing
 * is checked here: st_hypergrad_create does that. Thread-safe.
 */
ST_API void st_hypergrad_options_init(st_hypergrad_options *options, int64_t rows, int64_t cols, double curvature, double rate);

/*
 * Makes a tape without gradients. The caller gives *tape to st_hypergrad_destroy. ST_E_ARGUMENT names the option; ST_E_RANGE: there
 * are more weights than the topos allows; ST_E_MEMORY.
 */
ST_API st_status st_hypergrad_create(st_context *context, const st_hypergrad_options *options, st_hypergrad **tape);

/* Frees a tape. NULL is allowed. */
ST_API void st_hypergrad_destroy(st_hypergrad *tape);

/* Shape of the weights; 0 for NULL. */
ST_API int64_t st_hypergrad_rows(const st_hypergrad *tape);
ST_API int64_t st_hypergrad_cols(const st_hypergrad *tape);

/* The learning rate from the next step on. ST_E_ARGUMENT. */
ST_API st_status st_hypergrad_set_rate(st_hypergrad *tape, double rate);

/* Adds a wave (rows x cols) to the gradient as it is: the gradient of |wave|^2 / 2, which pulls towards the origin. */
ST_API st_status st_hypergrad_accumulate_wave(st_hypergrad *tape, const st_tensor *wave);

/* The same of a complex wave (rows x cols / 2): each real part is followed by its imaginary one. */
ST_API st_status st_hypergrad_accumulate_complex_wave(st_hypergrad *tape, const st_complex_tensor *wave);

/*
 * Adds a text's wave, folded onto the tape's shape: the rows * cols features of st_wave_encoder_encode_fixed, row after row, which are
 * mean amplitudes of equal shares of its spectrum. The text and the encoder are checked as there; ST_E_MEMORY.
 */
ST_API st_status st_hypergrad_absorb_text(st_hypergrad *tape, const st_wave_encoder *encoder, const char *text, int64_t length);

/* Adds prediction - target (rows x cols each): the gradient of |prediction - target|^2 / 2 by the prediction. */
ST_API st_status st_hypergrad_accumulate_pair(st_hypergrad *tape, const st_tensor *prediction, const st_tensor *target);

/*
 * Adds `count` rows of gradients (count x cols, row after row): the i-th to row rows[i] of the tape, in this order. A row may come
 * several times. The time taken depends on count alone. ST_E_ARGUMENT names a row that is not on the tape.
 */
ST_API st_status st_hypergrad_accumulate_rows(st_hypergrad *tape, int64_t count, const int64_t *rows, const float *gradients);

/*
 * Looks at all rows of weights (rows x cols) that come from elsewhere: refuses them, or rewrites them with a topos, as described
 * above. Once is enough: st_hypergrad_apply makes no wrong numbers out of right ones.
 */
ST_API st_status st_hypergrad_check_weights(const st_hypergrad *tape, st_tensor *weights);

/*
 * Moves the touched rows of the weights (rows x cols) one step, in place. The others are not looked at, and stay as they are, NaN
 * included. Gradients stay: applying twice makes two steps. A row on the shell or outside begins just below it (poincare.h). The
 * part of an element that rounding to float cuts off is remembered, so that small steps near the shell are not lost: the next step adds
 * it to the element, unless that was made so small meanwhile that their sum is another float.
 */
ST_API st_status st_hypergrad_apply(st_hypergrad *tape, st_tensor *weights);

/* Forgets the gradients; no row is touched any more. Momentum and what else the optimiser has learnt stay. */
ST_API st_status st_hypergrad_reset(st_hypergrad *tape);

/* st_hypergrad_apply, then st_hypergrad_reset: the step of a training loop. After an error, the gradients stay. */
ST_API st_status st_hypergrad_apply_and_reset(st_hypergrad *tape, st_tensor *weights);

/* Copies the gathered gradients into `out` (rows x cols), as they were added: partial derivatives, not Riemannian gradients. */
ST_API st_status st_hypergrad_gradient(const st_hypergrad *tape, st_tensor *out);

/* The parts of the optimizer state. */
enum { ST_HYPERGRAD_RESIDUAL = 0, ST_HYPERGRAD_MOMENTUM = 1, ST_HYPERGRAD_ADAM = 2 };

/*
 * Reads or writes the optimizer state for a checkpoint, as float32 arrays. `part` selects one of them:
 *
 *     ST_HYPERGRAD_RESIDUAL  rows x cols  what rounding to float has cut off the weights
 *     ST_HYPERGRAD_MOMENTUM  rows x cols  the first moments; not with ST_OPTIMISER_PLAIN
 *     ST_HYPERGRAD_ADAM      rows x 3     each row's second moment, and the bias corrections of both moments; only with ST_OPTIMISER_ADAM
 *
 * `count` is the number of elements of `values`. Errors: ST_E_ARGUMENT if the optimizer lacks the part, if `count` is not its size, or if
 * a new value is not finite; nothing changes then.
 */
ST_API st_status st_hypergrad_get_state(const st_hypergrad *tape, int32_t part, int64_t count, float *values);
ST_API st_status st_hypergrad_set_state(st_hypergrad *tape, int32_t part, int64_t count, const float *values);

#ifdef __cplusplus
}
#endif

#endif
