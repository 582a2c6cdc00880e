/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * poison.h - overwrites reused memory before a run whose result is verified. A driver may skip a dispatch without an error. The buffers
 * then keep what an earlier plan left there, which is the right answer if that plan had the same input.
 */
#ifndef ST_BASE_POISON_H
#define ST_BASE_POISON_H

#include <stdint.h>

#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/* All bits set are NaN as a float, and -1 as an index. */
enum { ST_POISON_BYTE = 0xff };
#define ST_POISON_WORD UINT32_MAX

/* Selection kernels read loop counts from scratch, so a large word there could hang a GPU. 0 would pass for a cleared counter. */
#define ST_POISON_SCRATCH_WORD 1u

/* Whether this thread has turned on st_set_buffer_poisoning. */
int st_is_poisoning(void);

typedef st_status st_upload_function(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes);

/* Fills the first bytes of a device's buffer with a word. Errors: ST_E_MEMORY, and those of `upload`. */
st_status st_poison_buffer(const st_host *host, st_upload_function *upload, void *device, void *buffer, uint64_t bytes, uint32_t word);

#endif
