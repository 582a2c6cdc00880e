/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * task.h - the calls to a device that make up one operation, or its backward pass.
 *
 * A task turns values into device arrays, and owns temporary buffers. It keeps its first error, after which all further steps do nothing.
 * So a kernel is written without checks:
 *
 *     static void softmax(st_task *task, st_value *y, st_value *const *x) {
 *         const st_accel_array in = st_task_input(task, x[0]), out = st_task_result(task, y);
 *         st_task_rows(task, &(st_accel_rows_call){.kind = ST_ROWS_SOFTMAX, .inputs = {&in}, .outputs = {&out}});
 *     }
 */
#ifndef ST_AUTOGRAD_DEVICE_TASK_H
#define ST_AUTOGRAD_DEVICE_TASK_H

#include "autograd/device/mirror.h"
#include "autograd/device/placement.h"

enum {
    ST_TASK_BUFFERS = 24, /* the maximum number of temporary buffers of a task */
    ST_TASK_OUTPUTS = 6,  /* the maximum number of arrays that it writes */
    ST_TASK_SAVED = 3     /* the maximum number of arrays that it saves for the backward pass */
};

typedef struct st_task {
    const st_host *host;
    st_accelerator *device;
    st_status status;
    /*
     * Set it to accept complex64 arrays (complex_pairs.h). An array that the device has no memory for then makes the task unsupported,
     * because the host can compute such operations at any size. So get all arrays before the first write to an output.
     */
    int takes_complex;
    int32_t buffer_count, output_count;
    st_accel_buffer *buffers[ST_TASK_BUFFERS];
    struct {
        void *block;
        int state; /* which copies of the block were current before the task */
    } outputs[ST_TASK_OUTPUTS];
} st_task;

static inline st_task st_task_open(const st_resources *resources, st_accelerator *device) {
    return (st_task){.host = &resources->host, .device = device};
}

/* Gives back the temporary buffers, and returns the status. After an error, the host's copies of the outputs are as current as before. */
st_status st_task_close(st_task *task);

/* The same for a task of an operation. Returns 0 if the device has no kernel for it. Other errors are stored on the tape. */
int st_task_finish(st_task *task, st_tape *tape, const char *name);

/* ---- arrays ---- */

/* Elements to read. Those on the CPU are uploaded to a temporary buffer. */
st_accel_array st_task_read(st_task *task, const st_ndarray *array);
st_accel_array st_task_input(st_task *task, const st_value *x);

/* Like st_task_read, but a single element that the host has becomes a number. */
st_accel_array st_task_operand(st_task *task, const st_ndarray *array);

/* Like st_task_input; a NULL value gives the number `otherwise`. */
st_accel_array st_task_optional(st_task *task, const st_value *x, double otherwise);

/* Elements to write, which must be on the task's device. Unless the task `reads` them too, it must replace all of them. */
st_accel_array st_task_write(st_task *task, const st_ndarray *array, int reads);
st_accel_array st_task_result(st_task *task, st_value *y);

/* Uninitialized elements that last until the task is closed. */
st_accel_array st_task_scratch(st_task *task, st_dtype dtype, int32_t axes, const int64_t *shape);

/* Like st_task_scratch, but if y requires a gradient, they last as long as its record. `slot` is below ST_TASK_SAVED. */
st_accel_array st_task_save(st_task *task, st_value *y, int32_t slot, st_dtype dtype, int32_t axes, const int64_t *shape);
st_accel_array st_saved_array(const st_value *y, int32_t slot);

/* For a backward pass: the gradient of y, and that of one of its inputs. The latter returns 0 if the input needs none. */
st_accel_array st_task_dy(st_task *task, const st_value *y);
int st_task_gradient(st_task *task, st_value *y, int32_t input, st_accel_array *gradient, int *add);

/* ---- layouts. A task fails as unsupported if an array would get too many axes. ---- */

/* Inserts an axis of size 1, so that `behind` axes follow it. */
st_accel_array st_task_unsqueeze(st_task *task, st_accel_array array, int32_t behind);

/* The same elements in another shape. They are copied unless they are contiguous, or only axes of size 1 change. */
st_accel_array st_task_reshape(st_task *task, st_accel_array array, int32_t axes, const int64_t *shape);

st_accel_array st_swap_axes(st_accel_array array, int32_t first, int32_t second);

/* Returns a view of `count` positions of an axis, starting at `first` and `step` apart. */
st_accel_array st_narrow_axis(st_accel_array array, int32_t axis, int64_t first, int64_t count, int64_t step);

/* ---- steps ---- */

#define ST_TASK_RUN(task, function, ...) ((task)->status = (task)->status != ST_OK ? (task)->status : function((task)->device, __VA_ARGS__))

/* A list of operands for the functions below. */
#define ST_OPERANDS(...) ((const st_accel_array *const[ST_ACCEL_OPERANDS]){__VA_ARGS__})

/* Formulas for the element `a` of a norm, with the first element b and the mean c, in the units of ST_ROWS_NORM (accelerator.h). */
#define ST_SHIFTED "(K(0.125) * a - K(0.125) * b)"
#define ST_CENTERED "(" ST_SHIFTED " - c)"

/* out (+)= formula, in f32. As for st_accel_map, the axes where `out` has size 1 are summed. */
void st_task_map(st_task *task, const char *formula, const st_accel_array *const *operands, const st_accel_array *out, int add);

/* out = the sum of a formula over the axes where `out` has size 1, divided by `divisor`. */
void st_task_mean(st_task *task, const char *formula, const st_accel_array *const *operands, double divisor, const st_accel_array *out);

/* out = the Euclidean norm of a formula over those axes. With `add`, the old value of `out` is one more term. */
void st_task_norm(st_task *task, const char *formula, const st_accel_array *const *operands, const st_accel_array *out, int add);

/* to (+)= from, for real arrays. The dtypes may differ. */
void st_task_copy(st_task *task, const st_accel_array *from, const st_accel_array *to, int add);

void st_task_fill(st_task *task, double number, const st_accel_array *out);

static inline void st_task_product(st_task *task, const st_accel_product_call *call) { ST_TASK_RUN(task, st_accel_product, call); }
static inline void st_task_rows(st_task *task, const st_accel_rows_call *call) { ST_TASK_RUN(task, st_accel_rows, call); }

/* ---- fused operations ---- */

/* The implementation of a fused operation on devices. Its operation is ST_DEVICE_OPERATION(name, .rule = ...), or has a formula. */
struct st_device_kernel {
    st_operation operation; /* must be the first member */
    void (*forward)(st_task *task, st_value *y, st_value *const *x);
    void (*back)(st_task *task, st_value *y);
};

void st_device_back(st_value *value);
void st_device_release(st_value *value);
#define ST_DEVICE_OPERATION(NAME, ...) {.name = (NAME), .back = st_device_back, .release = st_device_release, .is_placed = 1, __VA_ARGS__}

#endif
