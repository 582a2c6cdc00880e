/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* upload_rows.h - a caller's rows into a buffer, one after the other. */
#ifndef ST_GPU_UPLOAD_ROWS_H
#define ST_GPU_UPLOAD_ROWS_H

#include "gpu/select/gpu_rows.h"
#include "gpu/device/gpu_run.h"

/* A chunk large enough that its copies run at full speed, small enough that there are others to overlap with. */
enum { ST_GPU_CHUNK_BYTES = 1 << 26 };

/*
 * Uploads `count` rows to the buffer's start, packed, by way of a block of ST_GPU_PACK_BYTES where they do not lie so; the last
 * word is filled up. Rows that lie packed may be read until the run's end, as with begin_upload (gpu_calls.h).
 */
st_status st_gpu_upload_rows(st_gpu_self *self, const st_gpu_rows *rows, int64_t count, void *pack, void *buffer);

#endif
