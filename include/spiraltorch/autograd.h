/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * autograd.h - reverse-mode automatic differentiation. Operations run eagerly and are recorded on a tape. The backward pass then computes
 * the gradient of a loss with respect to everything it depends on.
 *
 *     static st_value *classify(st_model *model, st_value *images) {
 *         st_value *hidden = st_value_relu(st_layer_linear(model, "fc1", images, 256));
 *         return st_layer_linear(model, "fc2", hidden, 10);
 *     }
 *     ...
 *     st_tape_clear(tape);
 *     st_value *scores = classify(model, st_tape_input(tape, images));
 *     status = st_value_backward(st_value_cross_entropy(scores, st_tape_input(tape, labels)));
 *     if (status == ST_OK) status = st_optimiser_step(optimiser);
 *
 * Operations return a value instead of a status, so calls can be nested. Errors are sticky: the tape stores the first one, such as a shape
 * mismatch or a failed allocation, with the operation's name, and later operations do nothing. st_value_backward, st_value_read,
 * st_value_gradient and st_tape_status return the stored error, and st_tape_clear resets it. You need not check intermediate results for
 * NULL.
 *
 * Values are tensors (tensor.h), each with its own dtype (tensor_dtype.h). The operations in this header compute in the tape's dtype, f32
 * or f64, and take i64 labels and indices; those that only move elements take any dtype. Results are bit-identical for any number of
 * threads. Only one thread at a time may use a tape and its values; see model.h for sharing a model, and shared_values.h for sharing a
 * tape. If the shapes stay the same, training allocates no memory from the third step on.
 */
#ifndef SPIRALTORCH_AUTOGRAD_H
#define SPIRALTORCH_AUTOGRAD_H

#include <stdint.h>

#include "context.h"
#include "dtype.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_tape st_tape;
typedef struct st_value st_value;

/* ---- tapes ------------------------------------------------------------------------------------------------------------ */

/* Initialize with st_tape_options_init. Each comment gives the default first. */
typedef struct st_tape_options {
    uint32_t struct_size;
    st_dtype dtype;   /* ST_F32, or ST_F64 */
    int32_t training; /* 1: record gradients, apply dropout, and use batch statistics in batch_norm; 0: inference */
    int32_t held;     /* 0: values live until st_tape_clear; 1: they are reference-counted (see st_value_release) */
    int32_t any;      /* 0: a non-finite loss or gradient is ST_E_RANGE, naming the operation that caused it; 1: allow it */
    uint64_t seed;    /* 0; the seed for dropout */
    void *user;
    /* NULL, or a callback that bounds the elements of each result in place, such as st_topos_rewrite_slice. f32 only. */
    void (*rewrite)(void *user, int64_t count, float *elements);
} st_tape_options;

/* Sets the default options. Thread-safe. */
ST_API void st_tape_options_init(st_tape_options *options);

/*
 * Creates an empty tape. options may be NULL for the defaults. Free *tape with st_tape_destroy before destroying the context. Errors:
 * ST_E_ARGUMENT (names the option), ST_E_MEMORY.
 */
ST_API st_status st_tape_create(st_context *context, const st_tape_options *options, st_tape **tape);

/* Frees a tape and its values. Reference-counted values must be released first. NULL is allowed. */
ST_API void st_tape_destroy(st_tape *tape);

/* Frees all values that are not reference-counted, and resets the stored error. The memory is kept for reuse. */
ST_API void st_tape_clear(st_tape *tape);

/* Returns the first error since the last clear and sets its message. Returns ST_OK if there was none. */
ST_API st_status st_tape_status(const st_tape *tape);

/* st_tape_set_training changes the `training` option. st_tape_set_recording changes only whether gradients are recorded. */
ST_API void st_tape_set_training(st_tape *tape, int32_t training);
ST_API void st_tape_set_recording(st_tape *tape, int32_t recording);

/* ---- values ----------------------------------------------------------------------------------------------------------- */

/*
 * st_tape_input wraps a tensor as a value. It is zero-copy if the dtype and layout match, so do not modify the tensor while the value
 * lives. On an f64 tape, f32 is converted to f64. st_tape_variable creates an input that requires a gradient. st_tape_number creates a
 * scalar.
 */
ST_API st_value *st_tape_input(st_tape *tape, const st_tensor *tensor);
ST_API st_value *st_tape_variable(st_tape *tape, const st_tensor *tensor);
ST_API st_value *st_tape_number(st_tape *tape, double number);

/*
 * Creates an uninitialized value in memory that the tape owns. Fill it through st_value_read before using it. dtype is 0 for the tape's
 * dtype, or any of tensor_dtype.h except the other one of f32 and f64. If variable is nonzero, the value requires a gradient.
 */
ST_API st_value *st_tape_space(st_tape *tape, st_dtype dtype, int32_t axes, const int64_t *shape, int32_t variable);

/* Puts a parameter (model.h) on the tape. Operations accept parameters directly, but at least one of their inputs must be on a tape. */
ST_API st_value *st_tape_use(st_tape *tape, st_value *parameter);

/*
 * Runs the backward pass from a scalar loss, and accumulates gradients into all parameters and variables that it depends on. The graph is
 * retained, so a second call adds the same gradients again.
 * Errors: ST_E_ARGUMENT (the loss is not a scalar, or depends on nothing that requires a gradient), ST_E_MEMORY, ST_E_RANGE (parameter
 * gradients are then cleared), or the tape's stored error.
 */
ST_API st_status st_value_backward(st_value *loss);

/* Like st_value_backward for a value of any shape. `gradient` is the upstream gradient, and has the shape of value. */
ST_API st_status st_value_backward_from(st_value *value, const st_tensor *gradient);

/*
 * Computes the gradients of `value` with respect to `count` inputs, which may be parameters, variables or results of operations. `by` is
 * the upstream gradient, with the shape of value; it may be NULL for a scalar. gradients[i] is NULL if value does not depend on inputs[i].
 * Stored gradients do not change, and parts of the graph that lead to none of the inputs are skipped.
 *
 * If the tape is recording, the gradients can be differentiated again: the gradient of g . v is a Hessian-vector product. Otherwise (see
 * st_tape_set_recording) they are constants. The call then matches st_value_backward in results and speed, and likewise frees the graph on
 * a tape with the `held` option. The tape does not detect parameter updates, so differentiate before you update them.
 *
 * Errors: ST_E_ARGUMENT (a wrong shape, or value or an input does not require a gradient), ST_E_UNSUPPORTED (names an st_apply that lacks
 * record_backward), ST_E_STATE, ST_E_MEMORY, or the tape's stored error. Non-finite results are not an error.
 */
ST_API st_status st_value_differentiate(st_value *value, st_value *by, int32_t count, st_value *const *inputs, st_value **gradients);

/*
 * st_value_read returns a value's tensor, which is valid while the value lives. st_value_gradient returns the gradient of a parameter or
 * variable, or NULL if it has none yet. The gradient is valid until the next backward pass, optimizer step or clear.
 * Errors: ST_E_ARGUMENT, or the tape's stored error.
 */
ST_API st_status st_value_read(const st_value *value, const st_tensor **tensor);
ST_API st_status st_value_gradient(const st_value *value, const st_tensor **gradient);

/*
 * st_value_wants_gradient tells whether a value requires a gradient. st_value_is_leaf tells whether it is a leaf, that is, not the result
 * of a recorded operation. st_value_want_gradient sets whether it requires a gradient, and returns ST_E_ARGUMENT for a non-leaf or integer
 * value.
 */
ST_API int32_t st_value_wants_gradient(const st_value *value);
ST_API int32_t st_value_is_leaf(const st_value *value);
ST_API st_status st_value_want_gradient(st_value *value, int32_t wanted);

/*
 * Marks a value as modified in place. A backward pass that needs the old elements then fails with ST_E_STATE instead of giving a wrong
 * gradient. st_optimiser_step does this automatically. Parameters of models are not tracked.
 */
ST_API void st_value_changed(st_value *value);

/* Clears the gradient of a parameter or variable. */
ST_API void st_value_forget_gradient(st_value *value);

/* Replaces a value's gradient with a copy of `gradient`, which must match its shape and dtype. Errors: ST_E_ARGUMENT, ST_E_MEMORY. */
ST_API st_status st_value_set_gradient(st_value *value, const st_tensor *gradient);

/* Reads a scalar value. Errors: as for st_value_read. */
ST_API st_status st_value_number(const st_value *value, double *number);

/* Increment or decrement the reference count, on a tape with the `held` option. The caller owns one reference to each result. */
ST_API void st_value_hold(st_value *value);
ST_API void st_value_release(st_value *value);

/* ---- elementwise operations ------------------------------------------------------------------------------------------- */

/* Binary operations. Shapes are broadcast as in NumPy. */
ST_API st_value *st_value_add(st_value *a, st_value *b);
ST_API st_value *st_value_subtract(st_value *a, st_value *b);
ST_API st_value *st_value_multiply(st_value *a, st_value *b);
ST_API st_value *st_value_divide(st_value *a, st_value *b);
ST_API st_value *st_value_maximum(st_value *a, st_value *b); /* on a tie, each input gets half of the gradient */
ST_API st_value *st_value_minimum(st_value *a, st_value *b); /* likewise */
/*
 * Raises x to a power, such as st_tape_number(tape, 2). As in C, a negative base needs an integer exponent. Any number to the power 0 is
 * 1, with a gradient of 0.
 */
ST_API st_value *st_value_pow(st_value *x, st_value *power);
/* Selects a where condition is nonzero, and b elsewhere. condition may be i64, and gets no gradient. */
ST_API st_value *st_value_where(st_value *condition, st_value *a, st_value *b);
/* Comparisons, for st_value_where. The result is 1 or 0 as i64, with no gradient. a and b may both be i64. NaN equals nothing. */
ST_API st_value *st_value_less(st_value *a, st_value *b);
ST_API st_value *st_value_less_equal(st_value *a, st_value *b);
ST_API st_value *st_value_equal(st_value *a, st_value *b);

/* Unary functions. */
ST_API st_value *st_value_scale(st_value *x, double factor);
ST_API st_value *st_value_exp(st_value *x);
ST_API st_value *st_value_log(st_value *x);
ST_API st_value *st_value_sqrt(st_value *x);
ST_API st_value *st_value_tanh(st_value *x);
ST_API st_value *st_value_sigmoid(st_value *x);
ST_API st_value *st_value_relu(st_value *x);
ST_API st_value *st_value_gelu(st_value *x); /* x Phi(x), where Phi is the standard normal CDF */
ST_API st_value *st_value_silu(st_value *x); /* x sigmoid(x) */
/* The tanh approximation of GELU, as used by GPT-2 (Hendrycks and Gimpel 2016): x (1 + tanh(sqrt(2 / pi) (x + 0.044715 x^3))) / 2. */
ST_API st_value *st_value_gelu_tanh(st_value *x);
ST_API st_value *st_value_sin(st_value *x);
ST_API st_value *st_value_cos(st_value *x);
ST_API st_value *st_value_abs(st_value *x); /* the gradient at 0 is 0 */
/* Computes min(max(x, least), most). Pass an infinity to omit a bound. Elements equal to a bound still get their gradient. */
ST_API st_value *st_value_clamp(st_value *x, double least, double most);

/* ---- shapes ----------------------------------------------------------------------------------------------------------- */

/* Reshapes x, as a view if it can. One size may be -1, and is then inferred. */
ST_API st_value *st_value_reshape(st_value *x, int32_t axes, const int64_t *shape);
/* Returns a view of x, whose axis i is axis order[i] of x. */
ST_API st_value *st_value_permute(st_value *x, int32_t axes, const int32_t *order);
/* Returns a view of elements first to last - 1 along an axis. In all functions, a negative axis counts from the end. */
ST_API st_value *st_value_slice(st_value *x, int32_t axis, int64_t first, int64_t last);
/* Concatenates `count` values along an axis. Their sizes must match on all other axes. */
ST_API st_value *st_value_concatenate(int32_t count, st_value *const *values, int32_t axis);
/* Embedding lookup: gathers rows of a table (rows x cols) by i64 indices of any shape. The result has shape (indices..., cols). */
ST_API st_value *st_value_rows(st_value *table, st_value *indices);

/* ---- reductions ------------------------------------------------------------------------------------------------------- */

enum { ST_ALL_AXES = INT32_MAX };

/* Reduce over one axis, which is removed from the result, or over all elements with ST_ALL_AXES. */
ST_API st_value *st_value_sum(st_value *x, int32_t axis);
ST_API st_value *st_value_mean(st_value *x, int32_t axis);
ST_API st_value *st_value_max(st_value *x, int32_t axis); /* the first maximum gets the gradient; NaN is largest */
/* Returns the i64 index of the first maximum along an axis, or among all elements. x may be i64. */
ST_API st_value *st_value_argmax(st_value *x, int32_t axis);

/* ---- products --------------------------------------------------------------------------------------------------------- */

/*
 * The last bits of a product depend on the instruction set and on the shapes, so a row's result may differ between batch sizes.
 *
 * For inference on the CPU with an f32 tape, `weight` may be f16 or bf16, and so may b unless turn_a is set. It is converted as it is read,
 * without an f32 copy. The other inputs, the sums and the result are f32. Such an input is an error if the operation records a gradient.
 */

/* Matrix product, as in st_tensor_products. The _turned form can transpose the last two axes of a or b without a copy. */
ST_API st_value *st_value_matmul(st_value *a, st_value *b);
ST_API st_value *st_value_matmul_turned(st_value *a, int32_t turn_a, st_value *b, int32_t turn_b);
/* Computes x W^T + b over the last axis of x. weight is outputs x inputs. bias has one element per output, or is NULL. */
ST_API st_value *st_value_linear(st_value *x, st_value *weight, st_value *bias);
/*
 * 2-D convolution (cross-correlation, as in PyTorch). x is batch x channels x height x width. weight is outputs x channels x rows x
 * columns. bias has one element per output, or is NULL.
 */
ST_API st_value *st_value_conv2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding);
/*
 * Transposed 2-D convolution. With stride s, the output is about s times as high and wide as the input. `more` is the output padding, from
 * 0 to s - 1. weight is channels x outputs x rows x columns.
 */
ST_API st_value *st_value_conv_transpose2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding, int64_t more);
/*
 * The same two with the channels and outputs split into `groups`, which are convolved separately. Axis 1 of weight is that of one group. If
 * each channel is a group, the convolution is depthwise.
 */
ST_API st_value *st_value_grouped_conv2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding, int64_t groups);
ST_API st_value *st_value_grouped_conv_transpose2d(st_value *x, st_value *weight, st_value *bias, int64_t stride, int64_t padding,
                                                   int64_t more, int64_t groups);
/* Max pooling over the last two axes, with size x size windows that are `stride` apart. */
ST_API st_value *st_value_max_pool2d(st_value *x, int64_t size, int64_t stride);
/* Max pooling with `padding` at each edge, at most half of the window size. Padded positions are ignored. */
ST_API st_value *st_value_max_pool2d_padded(st_value *x, int64_t size, int64_t stride, int64_t padding);
/*
 * Multi-head scaled dot-product attention: softmax(q k^T / sqrt(d)) v for each head. The score matrix is never stored. q, k and v are
 * batch x positions x (heads * d). k and v may differ from q in length. With `causal`, position i attends to positions up to i + (length
 * of k - length of q).
 */
ST_API st_value *st_value_attention(st_value *q, st_value *k, st_value *v, int32_t heads, int32_t causal);

enum { ST_RECURRENT_TANH = 0, ST_RECURRENT_RELU = 1, ST_RECURRENT_LSTM = 2, ST_RECURRENT_GRU = 3 };
/*
 * Runs an RNN, LSTM or GRU layer over a whole sequence, with PyTorch's gate order. Returns the state after each step.
 * - x: steps x batch x gates, the input's contribution to the gates (from st_value_linear).
 * - weight, bias: the hidden-to-hidden weights (gates x size) and bias (gates, or NULL).
 * - state: the initial state, batch x size. For LSTM it is batch x (2 * size): the hidden state, then the cell state.
 * - is_turned: 1 processes the sequence in reverse.
 */
ST_API st_value *st_value_recurrent(st_value *x, st_value *weight, st_value *bias, st_value *state, int32_t kind, int32_t is_turned);

/* ---- over the last axis ----------------------------------------------------------------------------------------------- */

/* Softmax and log-softmax. */
ST_API st_value *st_value_softmax(st_value *x);
ST_API st_value *st_value_log_softmax(st_value *x);
/* The same along any axis; a negative one counts from the end. If is_log is not 0, the result is the log-softmax. */
ST_API st_value *st_value_softmax_along(st_value *x, int32_t axis, int32_t is_log);
/*
 * Layer norm is (x - mean) / sqrt(variance + epsilon) * weight + bias. RMS norm is x / sqrt(mean square + epsilon) * weight. weight and
 * bias may be NULL.
 */
ST_API st_value *st_value_layer_norm(st_value *x, st_value *weight, st_value *bias, double epsilon);
ST_API st_value *st_value_rms_norm(st_value *x, st_value *weight, double epsilon);
/*
 * Batch normalization of each channel (axis 1 of x) over all other axes. Training uses the batch statistics, and updates the running
 * statistics by `momentum`. Inference uses the running statistics. These have one element per channel, and get no gradient.
 */
ST_API st_value *st_value_batch_norm(st_value *x, st_value *weight, st_value *bias, st_value *running_mean, st_value *running_variance,
                                     double momentum, double epsilon);
/* Dropout. In training, zeroes each element with the given probability and scales up the others to keep the expected value. */
ST_API st_value *st_value_dropout(st_value *x, double probability);
/* Dropout with an explicit random counter instead of the tape's own. The same `draw` and seed drop the same elements. */
ST_API st_value *st_value_dropout_with(st_value *x, double probability, uint64_t draw);

/* ---- losses: means over all rows or elements ---------------------------------------------------------------------------- */

/* Cross-entropy, -log softmax(scores)[label]. scores is rows x classes. labels is i64, one per row; a negative label skips its row. */
ST_API st_value *st_value_cross_entropy(st_value *scores, st_value *labels);
/* Binary cross-entropy with logits: -(y log p + (1 - y) log(1 - p)), p = sigmoid(scores). Targets y are in [0, 1], shaped like scores. */
ST_API st_value *st_value_binary_cross_entropy(st_value *scores, st_value *targets);
/* Binary cross-entropy of probabilities x. Logarithms are clamped to at least -100. */
ST_API st_value *st_value_binary_cross_entropy_of_probabilities(st_value *x, st_value *targets);
ST_API st_value *st_value_mean_squared_error(st_value *a, st_value *b);

/* ---- custom operations ------------------------------------------------------------------------------------------------ */

enum { ST_APPLY_INPUTS = 8 };

/*
 * Describes a custom operation for st_value_apply. forward and backward return a status, and report failure through st_apply_message.
 * Their tensor arguments are valid only during the call.
 */
typedef struct st_apply {
    uint32_t struct_size;
    const char *name; /* used in error messages; not copied, so it must stay valid */
    void *user;       /* must stay valid while the value lives */
    /* Writes `output`, which is uninitialized. */
    st_status (*forward)(void *user, int32_t count, const st_tensor *const *inputs, st_tensor *output);
    /*
     * Given the gradient of the output, adds the gradient of inputs[i] to gradients[i]. gradients[i] is NULL if that input needs none.
     * Leave this callback NULL if the operation is not differentiable.
     */
    st_status (*backward)(void *user, int32_t count, const st_tensor *const *inputs, const st_tensor *output, const st_tensor *gradient,
                          st_tensor *const *gradients);
    void (*release)(void *user); /* called when the value is freed; may be NULL */
    /*
     * For higher-order gradients (st_value_differentiate on a recording tape). Builds the gradient of inputs[input] from tape operations,
     * and returns it, or NULL if there is none. Intermediate results need not be released. Leave this callback NULL if the operation is
     * differentiable only once.
     */
    st_value *(*record_backward)(void *user, int32_t count, st_value *const *inputs, st_value *output, st_value *gradient, int32_t input);
} st_apply;

/* Applies a custom operation. The result has the given shape and dtype: 0 for the tape's dtype, or ST_I64. */
ST_API st_value *st_value_apply(const st_apply *apply, int32_t count, st_value *const *inputs, st_dtype dtype, int32_t axes,
                                const int64_t *shape);
ST_API st_status st_apply_message(st_status status, const char *message);

#ifdef __cplusplus
}
#endif

#endif
