/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * shared_values.h - views, in-place updates and zero-copy external memory for autograd values (autograd.h), and tapes that threads share.
 *
 * After writing to a value's elements, call st_value_changed. That one call covers all values that share them. Functions that return a
 * value store their errors on the tape, like other operations.
 */
#ifndef SPIRALTORCH_SHARED_VALUES_H
#define SPIRALTORCH_SHARED_VALUES_H

#include <stdint.h>

#include "autograd.h"
#include "dtype.h"
#include "export.h"
#include "status.h"
#include "view.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Creates a tape that any number of threads may use at once. It has the options `held` and `any`, and takes f32 and f64 values side by
 * side; its own dtype, which st_tape_number uses, is f32. The stored error and the training, recording and retaining flags belong to the
 * calling thread, and are the same for all shared tapes. Threads may read the same values and run backward passes into the same variables,
 * but must not write elements that another is using. Parameters of models are not protected. Errors: as for st_tape_create.
 */
ST_API st_status st_tape_create_shared(st_context *context, st_tape **tape);

enum { ST_FORK_PREPARE = 0, ST_FORK_PARENT = 1, ST_FORK_CHILD = 2 };

/* To use a shared tape in a child process, call this from the three handlers of pthread_atfork. */
ST_API void st_tape_at_fork(st_tape *tape, int32_t moment);

/*
 * On a tape with the `held` option, the backward pass frees the graph, except for views. Set retaining to 1 to keep it for further backward
 * passes, as other tapes do.
 */
ST_API void st_tape_set_retaining(st_tape *tape, int32_t retaining);

/*
 * The recorded gradient of a piecewise linear operation, such as ReLU or max pooling, has the derivative 0 with respect to the operation's
 * input. A value that a backward pass reaches only in this way gets a gradient of zeros, as in PyTorch. This returns a view of x, as the
 * input of a piecewise linear function that is composed of masks or indices, which then has such a zero derivative too. Errors are stored
 * on the tape.
 */
ST_API st_value *st_value_piecewise_linear(st_value *x);

/*
 * Makes a tape's operations and optimizers run on the threads of another context, which must live until it is replaced; NULL restores the
 * tape's own. So the number of threads can change while values exist. On a shared tape, the setting belongs to the calling thread.
 * Returns the previous setting.
 */
ST_API st_context *st_tape_use_threads_of(st_tape *tape, st_context *context);

/* Returns a view of every step-th element along an axis, starting with the first. */
ST_API st_value *st_value_every(st_value *x, int32_t axis, int64_t step);

/* Detaches x: the result shares its elements, but no gradient flows back through it. */
ST_API st_value *st_value_share(st_value *x);

/*
 * Like st_value_share, but backward passes do not reject writes through the result or its views, except for operations that saved one of
 * these. They then read the new elements. This is `x.data` in PyTorch.
 */
ST_API st_value *st_value_data(st_value *x);

/*
 * Makes a value share the elements of `source`, which may have any dtype, shape and device, like `x.data = source` in PyTorch. Requires the
 * `held` option. Returns the value to use from now on, which the caller owns:
 * - `value` itself if the dtype, shape and device stay. Backward passes read the new elements. A shared gradient stays that of its leaf,
 *   and so takes a converted copy if only the dtype or device differs.
 * - Otherwise a new value, which existing optimizers do not update. That also happens if a backward pass needs the old elements as the
 *   result of their operation, or as the weight of st_value_linear. It takes over the hooks of a leaf. Unless the shape changes, it also
 *   takes over the gradient, converted as necessary, and stays connected to the operations that were recorded before.
 * Errors, stored on the tape: ST_E_ARGUMENT (value requires a gradient, and source has integers), ST_E_MEMORY, ST_E_DEVICE.
 */
ST_API st_value *st_value_set_data(st_value *value, st_value *source);

/*
 * Wraps the caller's memory as a value without copying it. `elements` points to the first element, and *view gives the strides. dtype is as
 * for st_tape_space. The caller may write to the memory at any time, without calling st_value_changed. When the tape no longer needs the
 * memory, or immediately on error, the thread that uses the tape calls release(user). release may be NULL.
 */
ST_API st_value *st_tape_borrow(st_tape *tape, st_dtype dtype, void *elements, const st_view *view, void (*release)(void *user),
                                void *user);

/*
 * Returns a value's dtype, data pointer and strides, which are valid until it is freed or gets other memory. *elements is NULL for an empty
 * value. Each output may be NULL. Errors: ST_E_ARGUMENT, or the tape's stored error.
 */
ST_API st_status st_value_view(const st_value *value, st_dtype *dtype, void **elements, st_view *view);

/* Declares that other code may now write to the elements without notice. Errors: ST_E_ARGUMENT, ST_E_MEMORY. */
ST_API st_status st_value_lend(st_value *value);

/*
 * Moves the whole storage of a value on the CPU, and every value on it, to the caller's memory, such as a segment that processes share.
 * `memory` is aligned to 16 bytes, and `bytes` is the size that st_value_storage reports, which must be above 0. The memory is then
 * borrowed, and released as by st_tape_borrow, also on error. Values that were passed to st_value_lend keep the old memory, and so does the
 * state of st_optimiser_share_state until it is shared again. No other thread may use the storage meanwhile.
 * Errors, after which nothing has moved: ST_E_ARGUMENT, ST_E_DEVICE, ST_E_MEMORY.
 */
ST_API st_status st_value_relocate(st_value *value, void *memory, int64_t bytes, void (*release)(void *user), void *user);

/*
 * Returns a variable's gradient as a value, or NULL if it has none. The two share memory until the gradient is cleared. The caller owns
 * *gradient, like the result of an operation. Requires the `held` option. Errors: ST_E_ARGUMENT, ST_E_MEMORY, or the tape's stored error.
 */
ST_API st_status st_value_share_gradient(st_value *value, st_value **gradient);

/* The same with a copy. Unlike st_value_gradient, it is safe while another thread's backward pass accumulates into the variable. */
ST_API st_status st_value_copy_gradient(st_value *value, st_value **gradient);

/*
 * Makes the memory of `gradient` that of a leaf's gradient, so that backward passes accumulate in it, like `x.grad = gradient` in PyTorch.
 * It has the leaf's shape, dtype and device, and any strides. If these repeat elements, it is copied instead. Requires the `held` option.
 * Errors: ST_E_ARGUMENT, ST_E_MEMORY, or the tape's stored error.
 */
ST_API st_status st_value_assign_gradient(st_value *value, st_value *gradient);

/*
 * Adds to a variable's gradient as a backward pass would, but does not pass `gradient` through the variable's hooks. It has the variable's
 * shape and dtype. If it requires a gradient itself, the sum is recorded. Errors: ST_E_ARGUMENT, ST_E_MEMORY, or the tape's stored error.
 */
ST_API st_status st_value_add_gradient(st_value *value, st_value *gradient);

/*
 * A backward pass that is itself recorded, for higher-order gradients (create_graph in PyTorch). `by` is the upstream gradient, or NULL
 * for a scalar. st_value_share_gradient then returns the gradients with their graph. They keep their variables alive until
 * st_value_forget_gradient. Requires the `held` option. Parameters of models get no gradient. Errors: as for st_value_differentiate.
 */
ST_API st_status st_value_backward_recorded(st_value *value, st_value *by);

#ifdef __cplusplus
}
#endif

#endif
