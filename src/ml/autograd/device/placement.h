/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * placement.h - how operations reach a GPU, and how they fall back to the host.
 *
 * A result is on the device of its inputs. An operation that validates them with st_inputs_any or st_inputs_ready needs to know nothing
 * about that: these download the elements and count a fallback, and the result is uploaded at its next use (mirror.h). A ported operation
 * calls st_inputs_placed or st_inputs_fused instead, and tries the device first:
 *
 *     if (result->device != NULL && st_run_on_device(&st_device_softmax, result, 1, &x)) return st_result_or_error(result);
 *     ... the host's kernel ...
 *
 * All such attempts return 1 if nothing is left to do, which includes an error on the tape. They return 0 if the host has to compute. They
 * have then counted the fallback and downloaded the inputs.
 *
 * Small integer and bool arrays, such as token ids and labels, stay on the host as long as their inputs are there. This is not a fallback,
 * since it waits for nothing, and it lets an index out of range be reported at once.
 */
#ifndef ST_AUTOGRAD_DEVICE_PLACEMENT_H
#define ST_AUTOGRAD_DEVICE_PLACEMENT_H

#include "autograd/region.h"
#include "primitives/strided.h"
#include "spiraltorch/model.h"
#include "spiraltorch/primitives.h"

/* ---- the location of elements, in placement.c ---- */

/* Sets the members of an array that identify the device and the block of x, which must be on a device. */
void st_place_array(const st_value *x, st_ndarray *array);

/* Describes a block with the size and device of a value, such as its gradient. st_block_like gives it the value's dtype and shape too. */
static inline void st_block_reshaped(const st_value *like, void *block, st_dtype dtype, int32_t axes, const int64_t *shape,
                                     st_ndarray *array) {
    st_strided_contiguous(array, block, dtype, axes, shape);
    if ((array->device = like->device) == NULL) return;
    array->block = block;
    array->block_bytes = st_bytes_of(like);
}
static inline void st_block_like(const st_value *like, void *block, st_ndarray *array) {
    st_block_reshaped(like, block, like->tensor.dtype, like->tensor.axes, like->tensor.shape, array);
}

static inline int st_either_is_placed(const st_ndarray *a, const st_ndarray *b) { return a->device != NULL || b->device != NULL; }

/*
 * In gradients.c, for a `back` whose operation has is_placed set: like st_gradient_of, but does not download the gradient. Returns 0 where
 * that returns NULL.
 */
int st_gradient_array(st_value *value, int32_t input, st_ndarray *gradient, int *add);

/* Returns the memory block that holds the elements of a value on a device. */
void *st_block_of(const st_value *x);

/* Whether the host can read the elements without a download. */
int st_is_on_host(const st_ndarray *array);
int st_value_is_on_host(const st_value *x);

/* Whether an array addresses each element of its block once. */
int st_fills_block(const st_ndarray *array);

const char *st_device_name(const st_accelerator *device);

/* Returns ST_E_DEVICE in a child process if its parent had opened a GPU for this tape. Drivers do not survive a fork. */
st_status st_check_fork(const st_tape *tape);

/* Stores an error unless the inputs can be used together. Those on the CPU can if they have no axes, or are integers or bools. */
int st_check_devices(st_tape *tape, const char *name, int32_t count, st_value *const *inputs);

/* Stores an error if the target of an in-place operation is on the CPU, and one of its inputs is not. */
int st_check_target(st_tape *tape, const char *name, const st_value *target, int32_t count, st_value *const *inputs);

/* Counts a fallback. Returns 0 if the tape's callback forbids it, and stores the error. */
int st_count_fallback(st_tape *tape, const char *name);

/* Counts a fallback if an input is on a device, and downloads the inputs, optionally making them dense. Returns 0 after an error. */
int st_fall_back(st_tape *tape, const char *name, int32_t count, st_value *const *inputs, int makes_dense);

/* Whether all arrays are small, are integers or bools, and are on the host. NULL entries are skipped. */
int st_is_index_work(int32_t count, const st_ndarray *const *arrays);

/* st_fall_back for arrays, the last of which is written. Unless `reads` is set, all of its elements are replaced. */
int st_arrays_fall_back(st_tape *tape, const char *name, int32_t count, const st_ndarray *const *arrays, int reads);

/* Returns a copy of x on a device, which is NULL for the CPU, with a gradient. */
st_value *st_value_move(st_value *x, st_accelerator *device);

/* ---- primitives, in primitives.c ---- */

/* As st_strided_map, with `out` and `add` in place of the call's. Broadcast axes are summed even without `add`. */
int st_device_map(st_tape *tape, const char *name, const st_map_call *call, const st_ndarray *out, int add);

/* to (+)= from. The dtypes may differ. */
int st_device_copy(st_tape *tape, const char *name, const st_ndarray *from, const st_ndarray *to, int add);

/* Like st_strided_copy, for arrays on the host or on a device. */
static inline void st_placed_copy(st_tape *tape, const char *name, const st_ndarray *from, const st_ndarray *to) {
    if (!st_either_is_placed(from, to) || !st_device_copy(tape, name, from, to, 0)) st_strided_copy(st_tape_workers(tape), from, to);
}

/* Copies or adds contiguous elements, from the host or a device, to a block with the dtype, shape and device of `like`. */
static inline void st_accumulate_placed(st_tape *tape, const st_ndarray *from, const st_value *like, void *block, int add) {
    st_ndarray to;
    st_block_like(like, block, &to);
    if (!st_either_is_placed(from, &to) || !st_device_copy(tape, "gradient", from, &to, add))
        st_accumulate(tape, to.dtype, st_count_of(like), from->data, block, add);
}

/* Sets contiguous elements to 0, on the host or on a device. */
void st_placed_clear(st_tape *tape, const char *name, const st_ndarray *array);

/* Says that a new array is about to be filled piece by piece, so that its undefined elements are not uploaded. */
void st_device_reserve(st_tape *tape, const char *name, const st_ndarray *array);

/* As the functions of strided.h. `out` is contiguous. */
int st_device_reduce(st_tape *tape, const char *name, int32_t kind, const st_ndarray *x, uint32_t axes, const st_ndarray *out);
int st_device_scan(st_tape *tape, int32_t kind, const st_ndarray *x, const st_ndarray *factors, int32_t axis, int reverse,
                   const st_ndarray *out);

/* Takes from x into `other` if kind is ST_TAKE, and otherwise puts `other` into x. `frame` is as in st_indexed. */
enum { ST_TAKE = -1 };
int st_device_index(st_tape *tape, int32_t kind, const st_ndarray *x, const st_indexing *indexing, const st_ndarray *frame,
                    const st_ndarray *other);

/* As the kernels of region.h, on contiguous arrays. st_device_region_add first clears `whole`, unless `add` is set. */
int st_device_region_add(st_tape *tape, const st_region *region, const st_ndarray *part, const st_ndarray *whole, int add);
int st_device_region_take(st_tape *tape, const st_region *region, const st_ndarray *whole, const st_ndarray *part, int add);
int st_device_region_clear(st_tape *tape, const st_region *region, const st_ndarray *whole);

/* ---- fused operations. Each reads the `params` that the host's operation saves in its result. ---- */

typedef struct st_device_kernel st_device_kernel;

/* Computes y from the validated inputs x. */
int st_run_on_device(const st_device_kernel *kernel, st_value *y, int32_t count, st_value *const *x);

static inline st_value *st_result_or_error(st_value *result) { return st_tape_failed(result->tape) ? st_abandon_result(result) : result; }

extern const st_device_kernel st_device_matmul, st_device_linear;                                                       /* products.c */
extern const st_device_kernel st_device_attention;                                                                      /* attention.c */
extern const st_device_kernel st_device_softmax, st_device_norm, st_device_dropout, st_device_cross_entropy;            /* rows.c */
extern const st_device_kernel st_device_squared_error, st_device_entropy, st_device_likelihood;                         /* rows.c */
extern const st_device_kernel st_device_conv2d, st_device_conv_transpose2d, st_device_max_pool2d, st_device_batch_norm; /* images.c */

/* ---- optimizers, in updates.c. These return ST_E_UNSUPPORTED if the host has to compute. The caller holds the values' locks. ---- */

/* Takes step number `steps`. The state has `count` arrays, as the optimizer's kind needs. */
st_status st_device_update(st_value *parameter, const st_optimiser_options *options, int64_t steps, int32_t count, const st_ndarray *state);

/* Multiplies a leaf's gradient by a factor. */
st_status st_device_scale_gradient(st_value *leaf, double factor);

/* A sum of squares over the gradients of leaves. It waits only once for each run of leaves on one device. Zero it, and set the formula. */
typedef struct st_gradient_sum {
    const char *formula; /* the expression that is squared, in terms of the gradient's element `a` */
    st_status status;
    double total;
    st_accelerator *device;
    struct st_accel_buffer *buffer;
} st_gradient_sum;

/* Returns 0 if the host has to add this gradient, which has then been downloaded. */
int st_gradient_sum_add(st_gradient_sum *sum, const st_value *leaf);

/* Completes sum->total, and returns the first error. */
st_status st_gradient_sum_finish(st_gradient_sum *sum);

#endif
