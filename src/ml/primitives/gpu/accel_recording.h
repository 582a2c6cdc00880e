/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_recording.h - how the queue and the pool report to the calling thread's recording (spiraltorch/recording.h).
 *
 * A recording is a list of dispatches, which name buffers. It pins these, so that one that is given back does not return to the pool:
 *
 *     own        taken during the recording. Once given back, it serves the recording's later results, and nothing else.
 *     older      taken before, such as a weight. If it is given back, its tensor has moved or is gone, and the recording is outdated.
 *     constant   has what the host uploaded during the recording. A recorded copy takes that to where it belongs.
 *
 * All functions but st_recording_on require the device's lock.
 */
#ifndef ST_PRIMITIVES_GPU_ACCEL_RECORDING_H
#define ST_PRIMITIVES_GPU_ACCEL_RECORDING_H

#include "primitives/gpu/accel_queue.h"

/* The calling thread's recording, if it is on this device. Otherwise NULL, and a recording on another GPU is spoiled. */
st_recording *st_recording_on(const st_accelerator *device);

void st_recording_add_launch(st_recording *recording, const st_launch *launch, const st_accel_parameters *parameters, double work,
                             const st_accel_uses *uses);

/* The free list of the recording's own buffers of a size class. */
st_accel_buffer **st_recording_idle(st_recording *recording, int32_t size_class);

/* Makes a buffer that was just taken from the pool the recording's own. */
void st_recording_adopt(st_recording *recording, st_accel_buffer *buffer);

/* The calling thread's recording if the buffer is one of its own, and otherwise NULL. */
st_recording *st_recording_that_owns(const st_accel_buffer *buffer);

/* Takes a buffer for a constant of `count` elements, which `host` has. The recording gives it back. */
st_status st_recording_take_constant(st_recording *recording, st_dtype dtype, int64_t count, const void *host, st_accel_buffer **buffer);

#endif
