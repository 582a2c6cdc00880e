/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_parts.c - builds FFT programs in parts that fit the device. */
#include "gpu/fft/fft_parts.h"

#include "base/fail.h"
#include "spectral/fft_request.h"

st_status st_gpu_transform_check(const st_fft_request *request) {
    if (request->dtype != ST_F32)
        return st_fail(ST_E_UNSUPPORTED, "dtype: GPU FFTs support only f32; use the device \"cpu\" for %s",
                       st_dtype_name((st_dtype)request->dtype));
    if (request->form > ST_FFT_REAL)
        return st_fail(ST_E_UNSUPPORTED, "form: GPUs support only COMPLEX and REAL; use the device \"cpu\" for others");
    return ST_OK;
}

st_status st_gpu_transform_start(st_gpu_self *self, const st_gpu_opened *opened, const st_fft_request *request, const st_choice *choices,
                                 int in_place, st_gpu_transform_run *run) {
    st_gpu_transform_shape shape;
    *run = (st_gpu_transform_run){.request = request, .choices = choices, .limits = opened->limits, .avoided = atomic_load(&self->met)};
    if (in_place || run->avoided & ST_GPU_FLAG_LANES) run->limits.lanes = 0;
    st_status status = st_gpu_transform_check(request);
    if (status == ST_OK) status = st_gpu_transform_shape_of(request, choices, &run->limits, &shape);
    if (status == ST_OK) status = st_gpu_tables_take(self, &run->limits, &shape, &run->tables);
    st_transform_cut_start(request, &run->cut);
    return status;
}

/* Byte offsets in a buffer: a view covers [low, high), and its element (0, ..., 0) is at `first`. */
struct reach {
    uint64_t low, high, first;
};

static struct reach reach_of(uint64_t place, const st_view *view, int is_complex) {
    const int64_t size = is_complex ? 8 : 4;
    int64_t low, high;
    st_fft_extent(view, size, &low, &high);
    return (struct reach){place + (uint64_t)low, place + (uint64_t)high, place + (uint64_t)(view->base * size)};
}

/* Sets *slice to an aligned range that covers the view. Returns the offset of the view's first element in that range, in words. */
static uint64_t bind_reach(const struct reach *reach, uint64_t alignment, st_gpu_slice *slice) {
    slice->offset = reach->low / alignment * alignment;
    slice->bytes = reach->high - slice->offset;
    return (reach->first - slice->offset) / 4;
}

void st_gpu_transform_bind(const st_fft_request *part, const uint64_t places[2], int in_place, uint64_t alignment, st_gpu_slice slices[2],
                           st_gpu_transform_layout *layout) {
    const struct reach reads = reach_of(places[0], &part->input, st_fft_reads_complex(part));
    struct reach writes = reach_of(places[1], &part->output, st_fft_writes_complex(part));
    *layout = (st_gpu_transform_layout){.in_place = in_place};
    slices[0] = (st_gpu_slice){0, 0};
    if (in_place) {
        writes.low = reads.low < writes.low ? reads.low : writes.low;
        writes.high = reads.high > writes.high ? reads.high : writes.high;
    } else {
        layout->input_base = bind_reach(&reads, alignment, &slices[0]);
        layout->input_bytes = slices[0].bytes;
    }
    layout->values_base = bind_reach(&writes, alignment, &slices[1]);
    layout->values_bytes = slices[1].bytes;
}

st_status st_gpu_transform_compose(st_gpu_transform_run *run, st_gpu_transform_place *place, const void *argument,
                                   st_gpu_program *program) {
    uint64_t most = st_gpu_most_bound(&run->limits);
    for (;;) {
        st_fft_request part, placed;
        st_gpu_transform_layout layout;
        st_transform_cut_request(run->request, &run->cut, &part);
        place(argument, &part, &placed, &layout);
        const int is_large = layout.input_bytes > most || layout.values_bytes > most;
        const st_status status = is_large ? st_fail(ST_E_CAPACITY, "lines of this length and stride exceed the binding size")
                                          : st_gpu_compose_transform(&placed, run->choices, &run->limits, &layout, program);
        if (status == ST_E_CAPACITY && !run->is_cut && st_transform_cut_halve(run->request, &run->cut)) {
            /* A later part may start at an unaligned offset, which enlarges its binding by up to one alignment. Leave room for that. */
            most = st_gpu_most_bound(&run->limits) - run->limits.offset_alignment;
            continue;
        }
        run->is_cut = 1;
        if (status != ST_E_CAPACITY) return status;
        return st_fail(ST_E_UNSUPPORTED, "%s; transform one axis after the other, or on the device \"cpu\"", st_last_message());
    }
}
