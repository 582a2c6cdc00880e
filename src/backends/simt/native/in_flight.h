/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* in_flight.h - keeps library resources alive while callers' streams and graphs use them. simt_device.h defines a visit. */
#ifndef ST_SIMT_NATIVE_IN_FLIGHT_H
#define ST_SIMT_NATIVE_IN_FLIGHT_H

#include "gpu/device/device_memory.h"
#include "simt/interop.h"
#include "simt/native/simt_device.h"

/* The next three do nothing on HIP. */

/* Preallocates a tracking record, so the first stream needs no allocation. */
void st_simt_expect_caller(st_simt_device *device);

/* Records the work enqueued so far on a caller's stream. Waits for the stream if no event is available. Requires a visit. */
void st_simt_note_caller(st_simt_device *device, void *stream);

/* Waits for all recorded work. Call within a visit, before freeing memory or a kernel that the work may use. */
void st_simt_finish_callers(st_simt_device *device);

/*
 * Call within a visit, before adding work to a stream capture. Its resources stay alive until CUDA reports that the graph and all its
 * instances are destroyed; with HIP, forever. Returns 0 or the driver's error.
 */
int st_simt_keep_for_graph(st_gpu_self *self, void *stream, st_simt_prepared *prepared, const st_backend_place places[ST_SIMT_PLACES]);

/* Releases the resources of destroyed graphs. The graphs' destructors cannot do this, because they must not call CUDA. */
void st_simt_forget_graphs(st_simt_device *device);

/* Call when closing the device. Kernels and memory that a graph still uses are not freed. */
void st_simt_in_use_close(st_simt_device *device);

/* Retain and release (in prepared_plan.c). If `stays` is set, the kernels remain loaded because a graph uses them. */
void st_simt_prepared_hold(st_simt_prepared *prepared);
void st_simt_prepared_drop(st_simt_prepared *prepared, int stays);

#endif
