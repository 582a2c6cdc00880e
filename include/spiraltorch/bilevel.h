/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * bilevel.h - bilevel optimization: gradients of a validation loss with respect to hyperparameters (hypergradients).
 *
 * Weights w are trained on an inner loss L(w, h). The outer loss E(w, h) therefore also depends on the hyperparameters h through w.
 * Typical hyperparameters are regularization strengths, learning rates and per-example weights. w and h are the parameters of two models
 * (model.h).
 *
 *     st_bilevel_options_init(&options, ST_BILEVEL_CG);
 *     options.inner = training_loss;
 *     options.outer = validation_loss;
 *     status = st_bilevel_create(weights, penalties, &options, &problem);
 *     for (int i = 0; i < 50 && status == ST_OK; i++) {
 *         status = st_bilevel_train(problem, 100);
 *         if (status == ST_OK) status = st_bilevel_gradient(problem, &report);
 *         if (status == ST_OK) status = st_optimiser_step(optimiser_of_penalties);
 *     }
 *     st_bilevel_destroy(problem);
 *
 * Only one thread at a time may use a problem and its models. Results are bit-identical for any number of threads. A failed call leaves
 * weights and gradients unchanged. docs/ml/research.md gives the formulas and explains how to choose a method.
 */
#ifndef SPIRALTORCH_BILEVEL_H
#define SPIRALTORCH_BILEVEL_H

#include <stdint.h>

#include "autograd.h"
#include "export.h"
#include "model.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_bilevel st_bilevel;

/*
 * CG and NEUMANN use implicit differentiation: dE/dh = E_h - L_hw H^-1 E_w, with the Hessian H = L_ww (Pedregosa 2016). The formula is
 * exact at a minimum of L, regardless of how the weights were trained.
 * - CG solves for H^-1 E_w by conjugate gradients.
 * - NEUMANN sums the series rate (I - rate H)^k E_w (Lorraine, Vicol, Duvenaud 2020).
 * - UNROLLED backpropagates through the steps of the last st_bilevel_train call (Franceschi et al. 2017).
 */
enum { ST_BILEVEL_CG = 0, ST_BILEVEL_NEUMANN = 1, ST_BILEVEL_UNROLLED = 2 };

/*
 * A loss callback. It builds a scalar on `tape` from the parameters of the two models, and may create parameters on its first call. `step`
 * is the number of steps so far; use it to select the batch. The same step and parameters must give the same result. The callback must not
 * modify trainable parameters. Errors are stored on the tape.
 */
typedef st_value *(*st_bilevel_loss)(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step);

/*
 * A custom update step. For each trainable parameter i of `weights`, it sets next[i] to the new value. The parameters must already exist.
 * It can get gradients from st_value_differentiate. It returns a status, and reports failure through st_apply_message.
 */
typedef st_status (*st_bilevel_step)(void *user, st_tape *tape, st_model *weights, st_model *hyper, int64_t step, st_value **next);

/* Initialize with st_bilevel_options_init. Each comment gives the default first. */
typedef struct st_bilevel_options {
    uint32_t struct_size;
    int32_t method;        /* ST_BILEVEL_... */
    st_bilevel_loss inner; /* runs in training mode: dropout is on, and batch_norm uses batch statistics */
    st_bilevel_loss outer; /* runs in inference mode; no gradient flows through running statistics */
    st_bilevel_step step;  /* replaces inner with a fixed-point iteration; CG then solves the normal equations */
    void *user;
    st_dtype dtype; /* 0: the dtype of the models' first parameter, or ST_F32 if they have none yet */
    uint64_t seed;  /* 0; the seed for dropout */

    /* The optimizer for `inner`; see model.h. */
    int32_t optimiser;                    /* ST_OPTIMISER_MOMENTUM; or _PLAIN, _ADAM */
    double rate, momentum;                /* 0.01, 0.9 */
    double memory, epsilon;               /* 0.999, 1e-8; Adam's beta2 and epsilon */
    st_bilevel_loss rate_of, momentum_of; /* NULL, or callbacks that compute rate and momentum per step, to learn or schedule them */
    /*
     * NULL: each st_bilevel_train call continues from the current weights. Otherwise each call restarts at step 0, and initializes every
     * weight from the hyperparameter whose name is this prefix followed by the weight's name.
     */
    const char *first;

    /* CG and NEUMANN. */
    double tolerance; /* 0; relative residual. Without one, the hypergradient must settle */
    double damping;   /* 0; added to the diagonal of H */
    /*
     * CG: 1000; the maximum number of iterations. Without a tolerance, it may take more to check its result.
     * NEUMANN: 0, which means 100 terms. Any other number truncates the series on purpose, so the hypergradient need not settle.
     */
    int64_t terms;

    /* UNROLLED. */
    int64_t last;  /* 0: backpropagate through all T steps; otherwise through at most this many of the last steps */
    int64_t every; /* checkpoint interval in steps; 0: sqrt(T). States between checkpoints are recomputed */
} st_bilevel_options;

/* Diagnostics that show how reliable a hypergradient is. */
typedef struct st_bilevel_report {
    uint32_t struct_size; /* sizeof(st_bilevel_report) */
    double outer;         /* the outer loss E */
    double slope;         /* norm of the inner gradient, or of a custom step's update; CG and NEUMANN assume it is near 0 */
    double residual;      /* CG, NEUMANN: residual of the linear system, relative to E_w */
    double ratio;         /* NEUMANN: norm of the last term divided by the norm of the previous term */
    int64_t iterations;   /* CG iterations, NEUMANN terms, or UNROLLED steps */
    int64_t states;       /* UNROLLED: peak number of stored copies of the weights and optimizer state */
} st_bilevel_report;

/* Sets the default options for a method. Thread-safe. */
ST_API void st_bilevel_options_init(st_bilevel_options *options, int32_t method);

/*
 * Creates a problem from two models. The models and options.first must outlive it. Free *problem with st_bilevel_destroy.
 * Errors: ST_E_ARGUMENT (names the option), ST_E_MEMORY.
 */
ST_API st_status st_bilevel_create(st_model *weights, st_model *hyper, const st_bilevel_options *options, st_bilevel **problem);
ST_API void st_bilevel_destroy(st_bilevel *problem); /* NULL is allowed */

/*
 * Trains the weights for `steps` steps, at least 1. Errors: ST_E_ARGUMENT (a loss is not a scalar, or modifies trainable weights),
 * ST_E_RANGE (the weights are no longer finite), ST_E_MEMORY, or an error from a callback.
 */
ST_API st_status st_bilevel_train(st_bilevel *problem, int64_t steps);

/*
 * Adds dE/dh to the gradients of all trainable parameters of `hyper`. report may be NULL. Errors are those of st_bilevel_train, and:
 * - ST_E_CONVERGENCE: the tolerance was not met, the hypergradient has not settled, the series diverges, or the Hessian is not
 *   positive definite. report is still filled.
 * - ST_E_ARGUMENT: neither loss depends on a hyperparameter, which the message names.
 * - ST_E_STATE (UNROLLED): no training has run, parameters have changed since, or a recomputed step gave a different result.
 */
ST_API st_status st_bilevel_gradient(st_bilevel *problem, st_bilevel_report *report);

#ifdef __cplusplus
}
#endif

#endif
