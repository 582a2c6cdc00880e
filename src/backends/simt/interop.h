/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* interop.h - the CUDA and HIP side of gpu.h. The backend must have a device. Errors are as for the functions of gpu.h. */
#ifndef ST_SIMT_INTEROP_H
#define ST_SIMT_INTEROP_H

#include "gpu/device/gpu_calls.h"
#include "gpu/select/merge_program.h"
#include "gpu/select/quantile_program.h"
#include "spiraltorch/backend.h"
#include "spiraltorch/gpu.h"

/* In order: test whether a pointer belongs to this device; wrap it as backend memory; get a memory's address after pending copies. */
int st_simt_owns(const st_backend *backend, const void *pointer);
st_status st_simt_wrap(const st_backend *backend, void *pointer, uint64_t bytes, int is_trusted, void **memory);
uint64_t st_simt_address(const st_backend *backend, const void *memory);

/* The time that this device has spent compiling and loading kernels. */
int64_t st_simt_compile_ns(const st_backend *backend);

/* Opens the device, and describes its compiler and architecture. */
st_status st_simt_describe_compiler(const st_backend *backend, char text[ST_GPU_COMPILER_BYTES]);

/* Waits for a caller's stream. Returns ST_E_STATE if it is capturing a graph. */
st_status st_simt_finish_stream(const st_backend *backend, void *stream);

/*
 * A plan with its kernels loaded, and the function that launches it on validated places with the requested scratch. Library objects that a
 * run uses may be destroyed immediately. They stay alive until the run ends or, under graph capture, as long as the graph exists.
 */
typedef struct st_simt_prepared st_simt_prepared;
st_status st_simt_prepare(const st_backend *backend, const st_plan *plan, st_simt_prepared **prepared, uint64_t *scratch_bytes);
st_status st_simt_launch_prepared(st_simt_prepared *prepared, const st_backend_buffers *buffers, const st_backend_place *scratch,
                                  st_gpu_timer *timer, void *stream); /* timer: NULL, as it must be in a capture */
void st_simt_prepared_close(st_simt_prepared *prepared);

/* The same for quantiles. A further group is added to *prepared, which is NULL at first. The caller closes it, even after an error. */
st_status st_simt_add_quantiles(const st_backend *backend, const st_gpu_quantiles *quantiles, st_simt_prepared **prepared,
                                uint64_t *scratch_bytes);
st_status st_simt_launch_quantiles(st_simt_prepared *prepared, const st_backend_buffers *buffers, const st_backend_place *scratch,
                                   void *stream);

/* The same for a single kernel, and for launching a merge. */
st_status st_simt_prepare_kernel(const st_backend *backend, const st_gpu_variant *variant, st_simt_prepared **prepared);
st_status st_simt_launch_merge(st_simt_prepared *prepared, const st_gpu_merging *merging, const st_backend_place places[ST_MERGE_PLACES],
                               void *stream);

/* Launches the single kernel with other parameters. places: what a graph must keep. `what` names the work in errors. */
enum { ST_SIMT_PLACES = 5 };
st_status st_simt_launch_kernel(st_simt_prepared *prepared, const st_gpu_step *step, const st_gpu_bindings *bindings,
                                const st_backend_place places[ST_SIMT_PLACES], void *stream, const char *what);

/* A validated copy of at least one element of `size` bytes. The strides are the target's if it scatters, else the source's. */
typedef struct st_simt_copying {
    st_backend_place source, target;
    int32_t axes, scatters;
    int32_t narrows_lengths; /* to 32 bits, in [0, max_length] */
    uint32_t max_length;
    int64_t size, elements;
    const int64_t *shape, *strides;
} st_simt_copying;
st_status st_simt_copy(const st_backend *backend, const st_simt_copying *copying, void *stream);

/* Fences in callers' streams. st_simt_event_calls waits for an event, and releases it, which a failed st_simt_record may need too. */
st_status st_simt_record(const st_backend *backend, void *stream, void **event);
st_status st_simt_await(const st_backend *backend, void *event, void *stream);
int st_simt_is_capturing(const st_backend *backend, void *stream); /* also 1 after an error */
extern const st_backend_memory st_simt_event_calls;

#endif
