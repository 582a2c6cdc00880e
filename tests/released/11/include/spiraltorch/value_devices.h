/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * value_devices.h - values and models on GPUs.
 *
 *     st_model_to(model, "wgpu");
 *     st_value *scores = st_layer_linear(model, "out", st_value_to(st_tape_input(tape, images), "wgpu"), 10);
 *
 * A device is named by an id of device.h, such as "wgpu:0", "cuda:1" or "cpu". A name without a number means device 0. GPUs need a tape or
 * model that has a context, and no `rewrite` callback.
 *
 * An operation's result is on the device of its inputs, and a gradient on that of its value. Inputs on two devices give ST_E_DEVICE, but
 * integers, bools and values without axes may stay on the CPU. The target of an in-place operation must be on the device.
 *
 * Operations on a GPU are queued, and return at once. st_value_read, st_value_number and st_value_gradient wait and download. After
 * writing to what st_value_read returned, call st_value_changed. An index out of range that was computed on the GPU gives ST_E_RANGE at
 * the next wait of the calling thread, and when a value that depends on it is read. st_value_lend, and st_value_view if it is asked for
 * the elements, give ST_E_DEVICE.
 *
 * GPUs compute in f32, also with complex64. An operation that has no GPU kernel, or has f64 or complex128 operands, falls back to the host:
 * it downloads its inputs, and its result is uploaded at its next use. So does one whose complex64 arrays do not fit on the GPU. Otherwise
 * a GPU that runs out of memory gives ST_E_MEMORY. One that is lost gives ST_E_DEVICE, and so does a child process that uses a GPU of its
 * parent's shared tape.
 */
#ifndef SPIRALTORCH_VALUE_DEVICES_H
#define SPIRALTORCH_VALUE_DEVICES_H

#include "spiraltorch/autograd.h"
#include "spiraltorch/model.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Returns a contiguous copy of x on a device, even if x is already there. Its gradient goes back to x. */
ST_API st_value *st_value_to(st_value *x, const char *device);

/* Returns the id of a value's device. It lasts as long as the context. NULL gives "cpu". */
ST_API const char *st_value_device(const st_value *value);

/* Like st_tape_space, for a value on a device that requires no gradient. Fill it with st_value_map_into or st_value_write. */
ST_API st_value *st_tape_space_on(st_tape *tape, const char *device, st_dtype dtype, int32_t axes, const int64_t *shape);

/*
 * Moves a model's parameters and their gradients to a device, where its later parameters are created too. They are uploaded at their first
 * use, and optimizers follow them. Clear the tapes that use the model first. After an error, the model stays where it was.
 */
ST_API st_status st_model_to(st_model *model, const char *device);

/*
 * Like st_optimiser_set_state, but the optimizer keeps its state in the memory of these values instead of copying them, and holds them. So
 * the state of a parameter on a GPU can be read and edited there. They are contiguous values with the parameter's shape, dtype and device,
 * on a tape with the `held` option, which must outlive the optimizer. Errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_optimiser_share_state(st_optimiser *optimiser, int64_t index, int64_t steps, st_value *mean, st_value *square);

/*
 * Makes a tape look for devices in another context, which must outlive it. A program can thus create its tape without the cost of loading
 * GPU drivers, and a context that has them when it first needs one. Call it before any value is on a GPU.
 */
ST_API void st_tape_use_devices_of(st_tape *tape, st_context *context);

/* Waits for all work that is queued on a device. */
ST_API st_status st_tape_finish(st_tape *tape, const char *device);

/*
 * Returns a GPU's unused buffers to its driver or, for "cpu", the tape's unused memory to the host. Otherwise they are kept for reuse. A
 * tape with the `held` option caches at most 256 MiB of host memory in this way.
 */
ST_API st_status st_tape_trim(st_tape *tape, const char *device);

/* What a device has done since it was opened, for all tapes of the context. */
typedef struct st_device_counts {
    uint32_t struct_size; /* set this to sizeof(st_device_counts) */
    uint32_t reserved;
    uint64_t dispatches;  /* kernel launches */
    uint64_t submissions; /* batches of dispatches that were handed to the driver */
    uint64_t waits;       /* times that the host waited for results */
    uint64_t kernels;     /* kernels that were compiled */
    uint64_t buffers;     /* buffers that were allocated from the driver */
    uint64_t uploaded_bytes, downloaded_bytes;
    uint64_t used_bytes, peak_bytes; /* in buffers that are in use, now and at most */
    uint64_t reserved_bytes;         /* in all buffers, including the unused ones */
    uint64_t fallbacks;              /* operations of this tape that fell back to the host, from any device */
} st_device_counts;

/* Fills in the counts of a device, without waiting for it. Errors: ST_E_ARGUMENT, and those of opening the device. */
ST_API st_status st_tape_counts(st_tape *tape, const char *device, st_device_counts *counts);

/*
 * Sets a function to call before each fallback, on the thread of the operation; NULL removes it. It must not use the tape. A status other
 * than ST_OK becomes the operation's error, which forbids the fallback. Set it before other threads use the tape.
 */
ST_API void st_tape_on_fallback(st_tape *tape, st_status (*notify)(void *user, const char *operation), void *user);

#ifdef __cplusplus
}
#endif

#endif
