/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * recording.h - records the GPU work of some operations, and runs it again without the host's work of planning it, like a CUDA graph.
 *
 *     st_recording_begin(tape, "wgpu", &recording);
 *     st_value *y = st_value_softmax(st_value_linear(x, weight, NULL));
 *     st_recording_end(recording, &info);
 *     ... write to x or weight ...
 *     st_value_upload(x);
 *     st_recording_replay(recording, 0);     y has new elements
 *
 * A replay reads and writes the device memory of the same values. It is no operation on a tape, and backward passes do not notice its
 * writes. Shapes, numbers and the elements of values on the CPU are constants. The memory of intermediate results stays reserved.
 */
#ifndef SPIRALTORCH_RECORDING_H
#define SPIRALTORCH_RECORDING_H

#include "spiraltorch/autograd.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_recording st_recording;

/*
 * Starts to record the calling thread's operations, which also run as usual.
 * Errors: ST_E_ARGUMENT if the device is the CPU, ST_E_STATE if the thread is already recording, ST_E_DEVICE, ST_E_MEMORY.
 */
ST_API st_status st_recording_begin(st_tape *tape, const char *device, st_recording **recording);

typedef struct st_recording_info {
    uint32_t struct_size; /* set this to sizeof(st_recording_info) */
    uint8_t writes_older; /* it writes to values that existed before it began */
    uint8_t has_dropout;
    uint64_t hash; /* the same for two recordings of the same work on the same older values, whatever their dropout masks */
} st_recording_info;

/*
 * Ends the calling thread's recording. `info` may be NULL. Returns ST_E_UNSUPPORTED if the operations cannot be replayed, because they
 * downloaded elements, fell back to the host, used another GPU or took an optimizer step. Other errors: ST_E_ARGUMENT, ST_E_MEMORY.
 */
ST_API st_status st_recording_end(st_recording *recording, st_recording_info *info);

/*
 * Queues the recorded work, with `shift` added to each draw of a dropout mask (st_value_dropout_with). Returns ST_E_STATE and queues
 * nothing if the recording did not end well, or is outdated: an older value that it uses was freed, has other memory, or needs an upload,
 * or the driver has since failed to run one of its kernels as written. Other errors: ST_E_ARGUMENT, ST_E_DEVICE, ST_E_MEMORY.
 */
ST_API st_status st_recording_replay(st_recording *recording, uint64_t shift);

/* Call this before the context is destroyed. Only its own thread may destroy a recording that has not ended. NULL is allowed. */
ST_API void st_recording_destroy(st_recording *recording);

/*
 * Uploads the elements of a value on a GPU if only the host has them, as after arithmetic on a few integers. Operations do this by
 * themselves, but a replay does not. Errors: ST_E_ARGUMENT, ST_E_DEVICE, ST_E_MEMORY, and ST_E_UNSUPPORTED for f64, for complex128
 * and for complex64 that the GPU has no memory for.
 */
ST_API st_status st_value_upload(st_value *value);

#ifdef __cplusplus
}
#endif

#endif
