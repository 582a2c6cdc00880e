/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* resident_view.c - elements and segments of a view's positions, written where they are wanted on the device. */
#include "gpu/device/device_memory.h"
#include "gpu/select/fit.h"
#include "gpu/check/self_check.h"
#include "gpu/view/view_program.h"

/* Binds what `count` numbers from a place on take: from the last aligned offset before them. */
static void aim(const st_backend_place *place, uint64_t skipped, int64_t count, uint64_t alignment,
                st_gpu_slice *slice, uint32_t *base) {
    const uint64_t offset = st_gpu_place_offset(place) + skipped * 4;
    if (place->memory == NULL) return;
    slice->offset = offset / alignment * alignment;
    *base = (uint32_t)((offset - slice->offset) / 4);
    slice->bytes = (*base + (uint64_t)count) * 4;
}

st_status st_gpu_view_on(void *argument, const st_view *view, int64_t first, int64_t count, int64_t segment_length,
                         const st_backend_place *elements, const st_backend_place *segments) {
    st_gpu_self *self = argument;
    st_gpu_opened opened;
    const int32_t outputs =
        (elements->memory != NULL ? ST_OUT_INDICES : 0) | (segments->memory != NULL ? ST_OUT_VALUES : 0);
    const st_gpu_bindings bindings = {
        .span = {[ST_GPU_INDICES] = st_gpu_place_span(elements), [ST_GPU_VALUES] = st_gpu_place_span(segments)}};
    st_gpu_program program;
    st_status status = st_gpu_open(self, &opened);
    if (status != ST_OK) return status;
    const uint64_t alignment = opened.limits.offset_alignment;
    const int64_t most = (int64_t)((opened.limits.binding_bytes - alignment) / 4); /* positions of one binding */
    for (int64_t done = 0; done < count && status == ST_OK; done += most) {
        const int64_t some = count - done < most ? count - done : most;
        status = st_gpu_compose_view(view, first + done, some, segment_length, outputs, &opened.limits, &program);
        if (status != ST_OK) return status;
        st_gpu_step *step = &program.steps[0];
        aim(elements, (uint64_t)done, some, alignment, &step->indices, &step->numbers.indices_base);
        aim(segments, (uint64_t)done, some, alignment, &step->values, &step->numbers.values_base);
        status = st_gpu_submit_program(self, &program, &bindings, "a view", NULL);
    }
    return status;
}
