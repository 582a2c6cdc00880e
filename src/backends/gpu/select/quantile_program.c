/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_program.c - the layout of the selected windows, and the parameters of the interpolation kernel. */
#include "gpu/select/quantile_program.h"

#include "base/min_max.h"
#include "gpu_plan/kernel.h"
#include "rank/quantile_math.h"

enum { THREADS = 256 };

static void put_handwritten(st_gpu_text *text) { st_gpu_put_files(text, "interpolate.h"); }

static const st_gpu_kernel kernel = {.name = "interpolate", .handwritten = put_handwritten};

uint32_t st_gpu_window_with(const st_gpu_quantiles *quantiles, int64_t below, int64_t above) {
    const st_gpu_windows *windows = &quantiles->windows;
    uint32_t i = 0;
    while (i < windows->count && (below < windows->first_ranks[i] || above >= windows->first_ranks[i] + quantiles->width)) i++;
    return i;
}

/* One run writes all windows of a row side by side. Separate runs each write a matrix. */
uint64_t st_gpu_window_base(const st_gpu_quantiles *quantiles, uint32_t window) {
    return (uint64_t)(window * quantiles->width * (quantiles->is_shared ? 1 : quantiles->request.rows));
}

static uint32_t offset_of(const st_gpu_quantiles *quantiles, int64_t number, int64_t below, int64_t above) {
    const st_gpu_row_quantiles *counting = &quantiles->counting;
    if (counting->flags & ST_GPU_NUMBERS_OMITS_NAN) return (uint32_t)st_gpu_window_base(quantiles, (uint32_t)number);
    const uint32_t window = st_gpu_window_with(quantiles, below, above);
    const int64_t first_rank = counting->windows > 0 ? 0 : quantiles->windows.first_ranks[window];
    return (uint32_t)(st_gpu_window_base(quantiles, window) - (uint64_t)first_rank);
}

st_gpu_variant st_gpu_interpolation_variant(void) { return (st_gpu_variant){.kernel = &kernel, .workgroup = THREADS}; }

int64_t st_gpu_compose_interpolation(const st_gpu_quantiles *quantiles, int64_t first, const st_gpu_limits *limits, st_gpu_step *step) {
    const st_quantile_request *request = &quantiles->request;
    const int64_t count = st_min_i64(request->count - first, ST_GPU_QUANTILES_PER_DISPATCH);
    const uint32_t groups = (uint32_t)((request->rows + THREADS - 1) / THREADS), across = groups < limits->groups ? groups : limits->groups;
    *step = (st_gpu_step){.variant = st_gpu_interpolation_variant(),
                          .groups = {across, (groups + across - 1) / across},
                          .input.bytes = limits->binding_bytes, /* the kernel has 64-bit addresses, and needs no slices */
                          .values.bytes = limits->binding_bytes,
                          .indices.bytes = limits->binding_bytes};
    st_gpu_interpolation parameters = {.rows = (uint32_t)request->rows,
                                       .cols = (uint32_t)request->cols,
                                       .groups_x = across,
                                       .width = (uint32_t)(quantiles->width * (quantiles->is_shared ? quantiles->windows.count : 1)),
                                       .method = (uint32_t)request->method,
                                       .dtype = (uint32_t)request->dtype,
                                       .result_dtype = (uint32_t)st_quantile_dtype(request->dtype, request->method),
                                       .has_counts = quantiles->counting.windows > 0,
                                       .omits_nan = request->nan == ST_QUANTILE_NAN_OMITTED,
                                       .row_stride = (uint32_t)request->value_row_stride,
                                       .quantile_stride = (uint32_t)request->value_stride,
                                       .count = (uint32_t)count};
    for (int64_t i = 0; i < count; i++) {
        int64_t below, above;
        double weight;
        st_quantile_place_unchecked(request->method, quantiles->q[first + i], request->cols, &below, &above, &weight);
        parameters.quantiles[i].q = quantiles->q[first + i];
        parameters.quantiles[i].offset = offset_of(quantiles, first + i, below, above);
        parameters.quantiles[i].number = (uint32_t)(quantiles->first + first + i);
    }
    ST_GPU_SET_OWN(step, parameters);
    return count;
}
