/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gradient_callbacks.h - user code in the backward pass (autograd.h), on tapes with the `held` option.
 *
 * Unlike st_apply, these callbacks exchange values instead of arrays. They may run operations, and further backward passes, on the same
 * tape. `records` tells whether the pass is itself recorded, for higher-order gradients; the tape is recording exactly then. A callback
 * borrows the values that it is given, and gives up one reference to each that it returns. It reports failure through st_apply_message,
 * which ends the pass with that status.
 */
#ifndef SPIRALTORCH_GRADIENT_CALLBACKS_H
#define SPIRALTORCH_GRADIENT_CALLBACKS_H

#include <stdint.h>

#include "autograd.h"
#include "export.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The backward pass of a computation with any number of inputs and outputs, which the caller runs without recording. */
typedef struct st_callback {
    uint32_t struct_size;
    void *user;
    /*
     * output_gradients has the gradient of each output, or NULL if it got none. Sets input_gradients[i], which starts as NULL, where
     * needed[i] is 1. A gradient has the dtype of its input, and its shape or one that the input broadcasts to.
     */
    st_status (*backward)(void *user, st_value *node, int32_t records, st_value *const *output_gradients, const uint8_t *needed,
                          st_value **input_gradients);
    void (*release)(void *user); /* called once when the node is freed, or if it cannot be created; may be NULL */
} st_callback;

/*
 * st_value_callback records a node, which is a value without elements. Inputs may be NULL, except for one. st_value_callback_output
 * returns a view of `result` whose gradient goes to output `number` of the node. Both store their errors on the tape.
 */
ST_API st_value *st_value_callback(const st_callback *callback, int32_t input_count, st_value *const *inputs, int32_t output_count);
ST_API st_value *st_value_callback_output(st_value *node, int32_t number, st_value *result);

/*
 * The next six functions serve gradient checkpointing.
 *
 * st_value_differentiate_since differentiates a scalar through only those values that are newer than `start`. It calls visit for each
 * source, which is an older value that they read and that requires a gradient. `gradient` is NULL if the source got none. No stored
 * gradient changes, and the hooks of sources do not run. Otherwise as st_value_differentiate.
 */
ST_API st_status st_value_differentiate_since(st_value *value, const st_value *start,
                                              st_status (*visit)(void *user, st_value *source, st_value *gradient), void *user);

/* A value's place in the computation graph. Set struct_size before calling st_value_node. */
typedef struct st_node_info {
    uint32_t struct_size;
    int32_t input_count;
    int32_t output;        /* for a result of st_value_callback_output, its number; otherwise -1 */
    const char *operation; /* its name; NULL for a leaf, or if a backward pass has freed it. Valid as long as the operation is */
    uint64_t number;       /* increases in the order in which the values of a tape are created */
    int64_t holders;       /* the references to the value, which include those of newer operations */
    void *hook_user;       /* the `user` of its first hook, or NULL */
} st_node_info;

/*
 * st_value_node describes a value. Errors: ST_E_ARGUMENT. st_value_node_input returns an input of its operation, borrowed, or NULL if
 * there is none with that number or if it gets no gradient. No backward pass may free the operation meanwhile.
 */
ST_API st_status st_value_node(const st_value *value, st_node_info *info);
ST_API st_value *st_value_node_input(const st_value *value, int32_t input);

enum { ST_NODE_NUMBERS = 8 };

/* What the backward pass reads at a value, besides elements. Set struct_size before calling st_value_node_reads. */
typedef struct st_node_reads {
    uint32_t struct_size;
    int32_t passes_to; /* an input that alone gets the value's gradient, unchanged, as after a copy; -1 if none is known to */
    uint64_t settings; /* a hash of the operation, its parameters, and the dtype and shape. It has a meaning only in this process */
    int32_t number_count;
    double numbers[ST_NODE_NUMBERS]; /* the real and the imaginary part of each number that an elementwise derivative reads */
    void *callback_user;             /* for a node of st_value_callback, its `user`; otherwise NULL */
} st_node_reads;

/*
 * Two operations pass on the same gradients if they agree in these two descriptions, unless they call user code. st_value_node_reads
 * returns ST_E_ARGUMENT for an invalid argument. st_value_node_operand returns an input, or for -1 the value itself, if the gradient may
 * depend on its elements, and otherwise NULL. The result is borrowed. No backward pass may free the operation meanwhile.
 */
ST_API st_status st_value_node_reads(const st_value *value, st_node_reads *reads);
ST_API st_value *st_value_node_operand(st_value *value, int32_t input);

/*
 * Frees the operation of `value`, which keeps its elements, and passes its gradient unchanged to `original` from now on. That is an older
 * value with the same shape, dtype and device. Both require a gradient, and no backward pass may be running through `value`. Errors:
 * ST_E_ARGUMENT; nothing changes then.
 */
ST_API st_status st_value_redirect(st_value *value, st_value *original);

/* Observes or replaces the gradient of a value. */
typedef struct st_hook {
    uint32_t struct_size;
    void *user;
    /*
     * Receives the value's complete gradient in each pass that computes it, and may set *replacement to another of the same shape and
     * dtype. For a variable, it is called again with a NULL gradient after the pass has accumulated into it.
     */
    st_status (*call)(void *user, int32_t records, st_value *gradient, st_value **replacement);
    void (*release)(void *user); /* called when the value is freed; may be NULL */
} st_hook;

/* Adds a hook after the earlier ones of a value that requires a gradient. Errors: ST_E_ARGUMENT, ST_E_MEMORY; release is then not called.
 */
ST_API st_status st_value_add_hook(st_value *value, const st_hook *hook);

/*
 * For garbage collectors: calls visit with the `user` of each callback node and hook that releasing `value` would free. Stops at the first
 * nonzero result and returns it; otherwise returns 0. It allocates nothing. Only one thread at a time may call it for a tape.
 */
ST_API int32_t st_value_visit_callbacks(st_value *value, int (*visit)(void *user, void *argument), void *argument);

#ifdef __cplusplus
}
#endif

#endif
