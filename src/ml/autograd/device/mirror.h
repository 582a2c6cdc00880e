/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mirror.h - the device's copy of a block of memory.
 *
 * The elements of a value on a GPU have a block of host memory, like those of any other value. Views, gradients and ownership are all
 * expressed in host addresses, so they need no second implementation. The block's header points to its mirror: a device buffer, and a note
 * of which of the two copies is current. On Linux, its pages are touched only if the elements are downloaded (reserved_pages.h).
 *
 *                          host      device
 *     no mirror            current   -          a new block, or the result of a host fallback
 *     st_mirror_acquire    current   current    uploads if necessary
 *     st_mirror_set        stale     current    a kernel writes
 *     st_mirror_fetch      current   current    downloads if necessary
 *     st_mirror_outdate    current   stale      the host has written
 *
 * A block is the start of an allocation of st_tape_alloc or st_block_allocate. Freeing it frees its mirror. NULL is an empty block.
 */
#ifndef ST_AUTOGRAD_DEVICE_MIRROR_H
#define ST_AUTOGRAD_DEVICE_MIRROR_H

#include "autograd/tape.h"
#include "primitives/accelerator.h"

/* Whether a value's block will probably stay untouched. The host computes in f64 for a device. */
static inline bool st_lives_on_device(const st_value *value) {
    return value->device != NULL && st_real_dtype(value->tensor.dtype) != ST_F64;
}

/*
 * Zeroed blocks that outlive tapes: parameters, their gradients and optimizer state. They have the size and the device of a value. Returns
 * NULL if that is empty or memory runs out.
 */
void *st_block_allocate(const st_host *host, const st_value *like);
void st_block_release(const st_host *host, void *block, size_t size);

/* Frees the attachment of a block (arena.h). */
void st_mirror_free(const st_host *host, void *mirror);

/* Which copies of a block are current: ST_ON_HOST, ST_ON_DEVICE or both. */
int st_mirror_state(const void *block);

/* Whether the host has read or written a block that has a mirror. */
bool st_mirror_was_on_host(const void *block);

/* Sets the state of a block that has been acquired. */
void st_mirror_set(void *block, int state);

/* A device has complex64 as pairs of float32, so that a tensor and its real views share one buffer. */
static inline int64_t st_parts_per_element(st_dtype dtype) { return st_is_complex_dtype(dtype) ? 2 : 1; }

/* What a buffer is for: a kernel replaces all elements; it needs the current ones; st_accel_upload replaces all. */
enum { ST_OVERWRITE, ST_KEEP, ST_UPLOAD };

/*
 * Finds the buffer of array->block on array->device, in the device's format for array->dtype.
 * A buffer of another format may still be bound by the caller, so it is returned in *replaced, to be given back afterward.
 */
st_status st_mirror_acquire(const st_host *host, const st_ndarray *array, int access, st_accel_buffer **buffer, st_accel_buffer **replaced);

/* Makes the host's copy current. */
st_status st_mirror_fetch(const void *block);

/* Notes that the host has written to a block. That requires its copy to be current, unless it has replaced `all` elements. */
void st_mirror_outdate(void *block, int all);

/* Prepares a block for a write by the host: st_mirror_fetch if the write `keeps` some elements, then st_mirror_outdate. */
st_status st_mirror_claim(void *block, int keeps);

/* Like st_mirror_fetch, and frees the mirror. No other thread may use the block. */
st_status st_mirror_remove(const st_host *host, void *block);

#endif
