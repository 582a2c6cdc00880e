/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* long_row.c - a row that no buffer holds is cut into ranges by its program already: here each range gets a buffer for
 * a while. */
#include "gpu/select/long_row.h"

#include "gpu/select/fit.h"
#include "gpu/select/upload_rows.h"

/* Brings a slice of the packed row up: whole columns, since slices begin at multiples of 8 bytes. */
static st_status bring(st_gpu_self *self, const st_gpu_rows *rows, const st_gpu_slice *slice, void *pack,
                       st_gpu_buffer **input) {
    const int64_t size = st_dtype_size(rows->request->dtype), first = (int64_t)slice->offset / size,
                  rest = rows->request->cols - first;
    const int64_t held = (int64_t)slice->bytes / size;
    st_rank_request lie = *rows->request;
    st_rank_buffers from = *rows->buffers;
    lie.cols = held < rest ? held : rest;
    from.input = (const char *)from.input + first * lie.col_stride * size;
    const st_gpu_rows columns = {&lie, &from, rows->first};
    const st_status status = self->calls->take(self->device, ST_GPU_USE_STORAGE, slice->bytes, input);
    return status == ST_OK ? st_gpu_upload_rows(self, &columns, 1, pack, (*input)->handle) : status;
}

st_status st_gpu_submit_long_row(st_gpu_self *self, const st_gpu_rows *rows, const st_gpu_program *program,
                                 const st_gpu_bindings *bindings, void *pack) {
    st_gpu_program one = {.count = 1};
    st_status status = ST_OK;
    for (uint32_t i = 0; i < program->count && status == ST_OK; i++) {
        st_gpu_bindings here = *bindings;
        st_gpu_buffer *input = NULL;
        st_gpu_slice *slice = &one.steps[0].input;
        one.steps[0] = program->steps[i];
        if (slice->bytes > 0) {
            status = bring(self, rows, slice, pack, &input);
            if (status == ST_OK) here.span[ST_GPU_INPUT] = (st_gpu_span){input->handle, 0, slice->bytes};
            slice->offset = 0;
        }
        if (status == ST_OK) status = st_gpu_submit_program(self, &one, &here, "a run", NULL);
        self->calls->give(self->device, input);
    }
    return status;
}
