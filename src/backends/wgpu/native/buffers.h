/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * buffers.h - device memory: made to measure, or taken from a device's pool, and how bytes come into it and out of it.
 *
 * From any thread, outside a scope. Offsets and sizes of copies are multiples of 4. What a buffer holds at first is unspecified.
 */
#ifndef ST_BACKENDS_WGPU_NATIVE_BUFFERS_H
#define ST_BACKENDS_WGPU_NATIVE_BUFFERS_H

#include "gpu/device/gpu_calls.h"
#include "wgpu/native/device.h"

/*
 * Makes a buffer of its own, outside the pool; usage: WGPUBufferUsage_*. Free it with st_wgpu_buffer_free, at once or while
 * commands that read it still run. ST_E_MEMORY, ST_E_CAPACITY: more than opened->buffer_bytes; ST_E_DEVICE.
 */
st_status st_wgpu_buffer_make(st_wgpu_device *device, WGPUBufferUsage usage, uint64_t bytes, WGPUBuffer *buffer);
void st_wgpu_buffer_free(st_wgpu_device *device, WGPUBuffer buffer);

/*
 * Takes a buffer of at least `bytes` from the pool, which makes one where it has none. Giving it back: a storage or uniform buffer
 * as soon as the commands that use it are submitted (the queue runs them in order; but commands in a caller's encoder
 * must be done), a readback once it is read. The pool keeps at most 512 MiB of idle buffers of a use.
 * NULL may be given back.
 */
st_status st_wgpu_buffer_take(st_wgpu_device *device, int32_t use, uint64_t bytes, st_gpu_buffer **buffer);
void st_wgpu_buffer_give(st_wgpu_device *device, st_gpu_buffer *buffer);

/*
 * Copies host memory into a buffer: what is submitted later sees it. Bounded in host memory: large copies go in pieces, and
 * these, like many small copies, wait for earlier ones. ST_E_MEMORY if a piece cannot be staged even after emptying the pool.
 */
st_status st_wgpu_upload(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes);

/* Copies a buffer (usage CopySrc) into host memory, after what was submitted so far; waits for it. */
st_status st_wgpu_download(void *device, void *buffer, uint64_t offset, void *memory, uint64_t bytes);

/*
 * A readback's first bytes, to be read until st_wgpu_readback_unmap. Only after the commands that fill it are done
 * (st_wgpu_finish).
 */
st_status st_wgpu_readback_map(void *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory);
void st_wgpu_readback_unmap(st_wgpu_device *device, st_gpu_buffer *readback);

/* st_wgpu_readback_map in two steps. The second does not wait if the readback is ready. */
st_status st_wgpu_readback_ask(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes);
int st_wgpu_readback_is_ready(st_wgpu_device *device, st_gpu_buffer *readback);
st_status st_wgpu_readback_get(st_wgpu_device *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory);

#endif
