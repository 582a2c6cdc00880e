/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* strided_copy.c - the one launch of kernels/simt/strided_copy.h. */
#include "gpu/device/device_memory.h"
#include "simt/interop.h"
#include "simt/kernel_source.h"

enum { MAX_GROUPS = 65535 };

/* The kernel has the same struct. */
struct parameters {
    uint32_t groups_x, scatters, narrows_lengths, max_length, size, axis_count;
    struct {
        int64_t length, stride;
    } axes[8]; /* the innermost comes first */
};

static st_gpu_span span_at(const st_backend_place *place) {
    return (st_gpu_span){st_gpu_place_span(place).buffer, st_gpu_place_offset(place), 0};
}

st_status st_simt_copy(const st_backend *backend, const st_simt_copying *copying, void *stream) {
    const st_gpu_variant variant = st_simt_copy_variant();
    const uint64_t groups = ((uint64_t)copying->elements + variant.workgroup - 1) / variant.workgroup;
    const uint64_t layers = (groups + MAX_GROUPS - 1) / MAX_GROUPS, across = (groups + layers - 1) / layers;
    st_gpu_step step = {.variant = variant,
                        .groups = {(uint32_t)across, (uint32_t)layers},
                        .input.bytes = UINT64_MAX, /* the kernel has 64-bit addresses, and needs no slices */
                        .values.bytes = UINT64_MAX};
    struct parameters parameters = {.groups_x = (uint32_t)across,
                                    .scatters = (uint32_t)copying->scatters,
                                    .narrows_lengths = (uint32_t)copying->narrows_lengths,
                                    .max_length = copying->max_length,
                                    .size = (uint32_t)copying->size,
                                    .axis_count = (uint32_t)copying->axes};
    for (size_t i = 0, axis = (size_t)copying->axes; axis-- > 0; i++) {
        parameters.axes[i].length = copying->shape[axis];
        parameters.axes[i].stride = copying->strides[axis];
    }
    ST_GPU_SET_OWN(&step, parameters);
    const st_gpu_bindings bindings = {.span = {[ST_GPU_INPUT] = span_at(&copying->source), [ST_GPU_VALUES] = span_at(&copying->target)}};
    const st_backend_place places[ST_SIMT_PLACES] = {copying->source, copying->target};
    st_simt_prepared *prepared = NULL;
    st_status status = st_gpu_place_check(&copying->source, (uint64_t)copying->size, "source");
    if (status == ST_OK) status = st_gpu_place_check(&copying->target, copying->narrows_lengths ? 4 : (uint64_t)copying->size, "target");
    if (status == ST_OK) status = st_simt_prepare_kernel(backend, &variant, &prepared);
    if (status == ST_OK) status = st_simt_launch_kernel(prepared, &step, &bindings, places, stream, "a copy");
    st_simt_prepared_close(prepared);
    return status;
}
