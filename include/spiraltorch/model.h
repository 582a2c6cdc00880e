/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * model.h - named parameters, layers, optimizers and checkpoints for autograd.h.
 *
 * A model's forward pass is an ordinary C function. Its parameters are created on the first call, and looked up by name on later calls.
 * Names, shapes and initial distributions match PyTorch's layers, so checkpoints are interchangeable (st_model_save). The initial values
 * of a parameter depend only on the seed and its name.
 *
 * Only one thread at a time may use a model during training, and until the first forward pass has created or adopted all parameters. After
 * that, inference (see st_tape_set_training) only reads the model. Any number of threads may then share it, each with its own tape.
 */
#ifndef SPIRALTORCH_MODEL_H
#define SPIRALTORCH_MODEL_H

#include <stdint.h>

#include "autograd.h"
#include "context.h"
#include "dtype.h"
#include "export.h"
#include "hypergrad.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_model st_model;

/* Creates an empty model. Free *model with st_model_destroy, after clearing all tapes that used it. Errors: ST_E_MEMORY. */
ST_API st_status st_model_create(st_context *context, uint64_t seed, st_model **model);
ST_API void st_model_destroy(st_model *model); /* NULL is allowed */

/* Initializers: zeros, ones, uniform on [-spread, spread], or normal with standard deviation `spread`. */
enum { ST_INITIAL_ZEROS = 0, ST_INITIAL_ONES, ST_INITIAL_UNIFORM, ST_INITIAL_NORMAL };

/* Initialize with st_parameter_options_init. Each comment gives the default first. */
typedef struct st_parameter_options {
    uint32_t struct_size;
    st_dtype dtype;    /* ST_F32, or ST_F64 */
    int32_t initial;   /* ST_INITIAL_ZEROS, ... */
    double spread;     /* 1 */
    int32_t untrained; /* 0; 1: a buffer, which is saved with the model but gets no gradient */
    int32_t by_rows;   /* 0; 1: sparse row gradients; unused rows cost nothing with plain SGD and sparse Adam */
} st_parameter_options;
/* Sets the default options. Thread-safe. */
ST_API void st_parameter_options_init(st_parameter_options *options);

/*
 * Returns the parameter with this name, creating it if necessary. The model owns *parameter.
 * Errors: ST_E_ARGUMENT (the name is NULL, empty or over 255 bytes, or the parameter exists with another shape or dtype), ST_E_MEMORY.
 */
ST_API st_status st_model_add(st_model *model, const char *name, const st_parameter_options *options, int32_t axes, const int64_t *shape,
                              st_value **parameter);

/* Look up a parameter by name, or by index in creation order. Both return NULL if there is none. st_model_at also sets *name. */
ST_API st_value *st_model_find(const st_model *model, const char *name);
ST_API st_value *st_model_at(const st_model *model, int64_t index, const char **name);
ST_API int64_t st_model_count(const st_model *model);

/*
 * Save or load a model's parameters. The extension selects the format: .safetensors, or .npz (as in numpy.savez; at most 4 GB in total).
 * Saving is atomic. Errors: ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY.
 *
 * Loading overwrites existing parameters and adds the file's other tensors as new ones, so an empty model gets all of them. f16, bf16 and
 * f32 are widened as needed. Tensors of other dtypes, such as PyTorch's num_batches_tracked, are not parameters, but are kept and saved
 * unchanged.
 *
 * Files are treated as untrusted. Loading can also return ST_E_FORMAT, ST_E_UNSUPPORTED, or ST_E_ARGUMENT if a parameter is missing from
 * the file or has another shape. On failure, the model is unchanged.
 */
ST_API st_status st_model_save(const st_model *model, const char *path);
ST_API st_status st_model_load(st_model *model, const char *path);

/*
 * Save or load one tensor as a .npy file, which numpy.load and the CLI can read. A scalar is saved with shape (1,). st_tensor_load also
 * accepts "archive.npz:name". Free the loaded tensor with st_tensor_destroy.
 * Errors: ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY, ST_E_FORMAT (not such a file), ST_E_UNSUPPORTED (compressed, or not f32, f64 or i64).
 */
ST_API st_status st_tensor_save(const st_tensor *tensor, const char *path);
ST_API st_status st_tensor_load(st_context *context, const char *path, st_tensor **tensor);

/* ---- layers ------------------------------------------------------------------------------------------------------------ */

/* Linear layer, x W^T + b. Parameters: NAME.weight (outputs x inputs), NAME.bias (outputs). */
ST_API st_value *st_layer_linear(st_model *model, const char *name, st_value *x, int64_t outputs);
/* 2-D convolution. Parameters: NAME.weight (outputs x channels x size x size), NAME.bias. */
ST_API st_value *st_layer_conv2d(st_model *model, const char *name, st_value *x, int64_t outputs, int64_t size, int64_t stride,
                                 int64_t padding);
/* Embedding lookup by i64 indices. Parameter: NAME.weight (rows x cols). */
ST_API st_value *st_layer_embedding(st_model *model, const char *name, st_value *indices, int64_t rows, int64_t cols);
/*
 * Mixture of experts: applies to each row of x the experts that its indices select (st_value_expert_linear in selection.h).
 * Parameters: NAME.weight (experts x outputs x inputs), NAME.bias (experts x outputs).
 */
ST_API st_value *st_layer_experts(st_model *model, const char *name, st_value *x, st_value *indices, int64_t experts, int64_t outputs);
/* Layer normalization with epsilon 1e-5. Parameters: NAME.weight, NAME.bias. */
ST_API st_value *st_layer_norm(st_model *model, const char *name, st_value *x);
/* RMS normalization with epsilon 1e-6. Parameter: NAME.weight. */
ST_API st_value *st_layer_rms_norm(st_model *model, const char *name, st_value *x);
/* Batch normalization with momentum 0.1 and epsilon 1e-5. Parameters: NAME.weight, .bias, .running_mean, .running_var. */
ST_API st_value *st_layer_batch_norm(st_model *model, const char *name, st_value *x);
/*
 * Multi-head self-attention of x (batch x sequence x features).
 * Parameters: NAME.in_proj_weight ((3 * features) x features), .in_proj_bias, .out_proj.weight, .out_proj.bias.
 */
ST_API st_value *st_layer_attention(st_model *model, const char *name, st_value *x, int32_t heads, int32_t causal);

/* ---- optimizers -------------------------------------------------------------------------------------------------------- */

typedef struct st_optimiser st_optimiser;

/*
 * AdamW (Loshchilov and Hutter, 2019), sparse Adam, which updates only the rows that a step used, and Adadelta (Zeiler, 2012).
 * ST_OPTIMISER_PLAIN (SGD), _MOMENTUM and _ADAM from hypergrad.h are also valid. Here they are Euclidean, not Riemannian.
 */
enum { ST_OPTIMISER_ADAMW = 3, ST_OPTIMISER_SPARSE_ADAM = 4, ST_OPTIMISER_ADADELTA = 5 };

/* Initialize with st_optimiser_options_init, which sets PyTorch's defaults. Each comment gives the default first. */
typedef struct st_optimiser_options {
    uint32_t struct_size;
    int32_t kind;        /* ST_OPTIMISER_... */
    double rate;         /* learning rate: 1e-3; SGD with or without momentum: 1e-2; Adadelta: 1 */
    double momentum;     /* 0.9; Adam's beta1 */
    double memory;       /* 0.999; Adam's beta2; Adadelta: 0.9, its rho */
    double epsilon;      /* 1e-8; Adadelta: 1e-6 */
    double weight_decay; /* 0, added to the gradient; AdamW: 1e-2, decoupled */
    double largest_norm; /* 0: no clipping; otherwise clip the global gradient norm to this */
    int32_t nesterov;    /* 0; 1: Nesterov momentum */
} st_optimiser_options;
/* Sets the default options for a kind of optimizer. Thread-safe. */
ST_API void st_optimiser_options_init(st_optimiser_options *options, int32_t kind);

/*
 * Creates an optimizer for all parameters of a model, including those added later. The model must outlive it. Free *optimiser with
 * st_optimiser_destroy. Errors: ST_E_ARGUMENT (names the option), ST_E_MEMORY.
 */
ST_API st_status st_optimiser_create(st_model *model, const st_optimiser_options *options, st_optimiser **optimiser);
ST_API void st_optimiser_destroy(st_optimiser *optimiser); /* NULL is allowed */

/* Creates an optimizer for `count` parameters or leaf values, and holds a reference to each. Steps skip those without a gradient. */
ST_API st_status st_optimiser_create_for(int64_t count, st_value *const *values, const st_optimiser_options *options,
                                         st_optimiser **optimiser);

/* Sets the learning rate for later steps. Errors: ST_E_ARGUMENT. */
ST_API st_status st_optimiser_set_rate(st_optimiser *optimiser, double rate);

/* Sets all options for later steps. The kind may change only between PLAIN and MOMENTUM. Errors: ST_E_ARGUMENT (names the option). */
ST_API st_status st_optimiser_set_options(st_optimiser *optimiser, const st_optimiser_options *options);

/* Updates all parameters that have a gradient, then clears the gradients. Errors: ST_E_MEMORY (nothing is updated). */
ST_API st_status st_optimiser_step(st_optimiser *optimiser);

/* Like st_optimiser_step, but keeps the gradients until st_optimiser_forget or st_value_forget_gradient. */
ST_API st_status st_optimiser_step_and_keep(st_optimiser *optimiser);

/* Clears the gradients without taking a step. */
ST_API void st_optimiser_forget(st_optimiser *optimiser);

/*
 * Gradient clipping: scales the gradients of `count` parameters or variables so that their combined norm is at most largest_norm. Unless
 * norm is NULL, it receives the norm before clipping. A non-finite norm makes the gradients non-finite. Errors: ST_E_ARGUMENT.
 */
ST_API st_status st_gradients_limit(int64_t count, st_value *const *values, double largest_norm, double *norm);

/*
 * Replaces the update step for one parameter, for example to keep points on a manifold. The callback receives the learning rate, the
 * weights to update and their gradient. For a sparse gradient, rows lists the `count` affected rows; otherwise it is NULL.
 */
ST_API st_status st_optimiser_set_step(st_optimiser *optimiser, st_value *parameter, void *user,
                                       st_status (*step)(void *user, double rate, const st_tensor *weights, const st_tensor *gradient,
                                                         int64_t count, const int64_t *rows));

/*
 * Save or load the optimizer state, in the same formats as st_model_save. Resuming from a model file and an optimizer file is
 * bit-identical to an uninterrupted run, if dropout uses st_value_dropout_with, with a `draw` computed from the step and the layer.
 * st_value_dropout counts its masks on the tape, which is in neither file, so a resumed run would repeat the first masks.
 *
 * The file contains these tensors:
 *
 *     options.version, options.kind, options.rate...   1, and the members of st_optimiser_options, as f64 scalars
 *     NAME.step                                        the number of updates of parameter NAME, f64
 *     NAME.momentum_buffer, or .exp_avg, .exp_avg_sq,  the state, under PyTorch's names, in the parameter's shape and dtype
 *       or .square_avg, .acc_delta
 *
 * Values that belong to no model are named 0, 1 and so on. Custom steps (st_optimiser_set_step) are not saved. To load, the optimizer must
 * be of the same kind and its parameters must exist, so load the model first. Loading also restores the options.
 * Errors: those of st_model_save and st_model_load. On failure, the optimizer is unchanged.
 */
ST_API st_status st_optimiser_save(const st_optimiser *optimiser, const char *path);
ST_API st_status st_optimiser_load(st_optimiser *optimiser, const char *path);

/*
 * Get or set the optimizer state of one parameter, by its index in the model or in the list of values. steps is its number of updates.
 *
 * The getter's outputs are optional. The optimizer owns the returned tensors, which are valid until it is destroyed or its state is
 * replaced. A tensor is NULL before the first step, or if this kind of optimizer does not use it. The setter copies the tensors that the
 * kind uses, and resets the state if steps is 0. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_optimiser_get_state(const st_optimiser *optimiser, int64_t index, int64_t *steps, const st_tensor **mean,
                                        const st_tensor **square);
ST_API st_status st_optimiser_set_state(st_optimiser *optimiser, int64_t index, int64_t steps, const st_tensor *mean,
                                        const st_tensor *square);

#ifdef __cplusplus
}
#endif

#endif
