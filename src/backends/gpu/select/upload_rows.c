/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* upload_rows.c - rows go up as they lie, where they lie packed; else in blocks. */
#include "gpu/select/upload_rows.h"

#include <string.h>

#include "gpu/select/fit.h"

st_status st_gpu_upload_rows(st_gpu_self *self, const st_gpu_rows *rows, int64_t count, void *pack, void *buffer) {
    const int64_t size = st_dtype_size(rows->request->dtype), elements = count * rows->request->cols, bytes = elements * size;
    const char *there = st_gpu_rows_in_place(rows, count);
    if (there != NULL) {
        const int64_t whole = bytes / 4 * 4;
        uint32_t last = 0;
        memcpy(&last, there + whole, (size_t)(bytes - whole));
        st_status status = whole > 0 ? self->calls->begin_upload(self->device, buffer, 0, there, (uint64_t)whole) : ST_OK;
        if (status == ST_OK && bytes > whole) status = self->calls->upload(self->device, buffer, (uint64_t)whole, &last, sizeof last);
        return status;
    }
    const int64_t span = ST_GPU_PACK_BYTES / size;
    for (int64_t from = 0; from < elements; from += span) {
        const int64_t some = elements - from < span ? elements - from : span;
        st_gpu_rows_pack(rows, from, some, pack);
        const st_status status = self->calls->upload(self->device, buffer, (uint64_t)(from * size), pack, st_gpu_words((uint64_t)(some * size)));
        if (status != ST_OK) return status;
    }
    return ST_OK;
}
