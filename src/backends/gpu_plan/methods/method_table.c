/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* method_table.c - the methods by which GPUs select, and which of them runs a call. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "gpu_plan/methods/methods.h"

/* Each special method stands before the general ones of its family, of which the first is that of ST_MKD_AUTO. */
#define METHODS(ROW)                                                                                                                       \
    ROW(st_gpu_team_row_method)                                                                                                            \
    ROW(st_gpu_reduction_method)                                                                                                           \
    ROW(st_gpu_held_row_method)                                                                                                            \
    ROW(st_gpu_filter_method)                                                                                                              \
    ROW(st_gpu_heap_method)                                                                                                                \
    ROW(st_gpu_kway_method)                                                                                                                \
    ROW(st_gpu_warp_heap_method)                                                                                                           \
    ROW(st_gpu_warp_bitonic_method)                                                                                                        \
    ROW(st_gpu_network_method)                                                                                                             \
    ROW(st_gpu_bisection_method)                                                                                                           \
    ROW(st_gpu_bitonic_method)                                                                                                             \
    ROW(st_gpu_radix_sort_method)                                                                                                          \
    ROW(st_gpu_vector_radix_method)                                                                                                        \
    ROW(st_gpu_radix_method)

#define DECLARE(method) extern const st_gpu_method method;
#define LIST(method) &(method),
METHODS(DECLARE)
const st_gpu_method *const st_gpu_methods[] = {METHODS(LIST) nullptr};

static bool is_open(int32_t mkd) { return mkd == ST_MKD_AUTO || mkd == ST_MKD_PORTABLE; }

bool st_gpu_is_eligible(const st_gpu_method *method, const st_choice *choice, const st_device_caps *caps) {
    if (method->mk != choice->mk || (method->mkd != choice->mkd && method->mkd != ST_MKD_AUTO && !is_open(choice->mkd))) return false;
    return method->backends == 0 || (choice->mkd != ST_MKD_PORTABLE && method->backends >> caps->backend & 1);
}

/* If no method has the Choice's strategy, its family decides. Radix select can do whatever a call needs. */
const st_gpu_method *st_gpu_method_of(const st_gpu_call *call) {
    for (const st_gpu_method *const *row = st_gpu_methods; *row != nullptr; row++) {
        const st_gpu_method *method = *row;
        if (method->mk != call->choice->mk || !st_gpu_is_eligible(method, call->choice, call->caps)) continue;
        if ((call->needs & ~method->traits) == 0 && (method->serves == nullptr || method->serves(call))) return method;
    }
    st_choice choice = *call->choice;
    if (is_open(choice.mkd))
        choice.mk = ST_MK_RADIX;
    else
        choice.mkd = ST_MKD_AUTO;
    return st_gpu_method_of(&(st_gpu_call){call->request, &choice, call->caps, call->needs, call->spans_bindings});
}

bool st_gpu_selection_legal(int32_t kind, int32_t mk, int32_t mkd) {
    if (kind < ST_TOPK || kind > ST_WINDOW) return false;
    for (const st_gpu_method *const *row = st_gpu_methods; *row != nullptr; row++)
        if ((*row)->serves == nullptr && (*row)->mk == mk && ((*row)->mkd == mkd || is_open(mkd)))
            return kind == ST_TOPK || kind == ST_BOTTOMK || !((*row)->traits & ST_METHOD_FIRST_RANKS);
    return false;
}

/* ---- probes ---- */

void st_gpu_choose_probe(const st_gpu_method *method, const st_gpu_probe_shape *probe, st_choice *choice) {
    choice->mk = method->mk;
    choice->mkd = probe->flags & ST_PROBE_PORTABLE ? ST_MKD_PORTABLE : method->mkd;
    choice->use_2ce = (probe->flags & ST_PROBE_TWO_PASSES) != 0;
    choice->ch = probe->flags & ST_PROBE_LONG_PIECES ? probe->cols / 3 * 2 : 0;
    if (probe->threads > 0) choice->wg = probe->threads;
}

st_status st_kernel_case_at(int32_t position, st_kernel_case *found, st_dtype dtype, void *input) {
    ST_PLAIN_FLOATS;
    enum { ON_GPUS = ST_ON_CUDA_AND_HIP | 1 << ST_BACKEND_WGPU | 1 << ST_BACKEND_MPS, MISLEADING_ROW = 4 };
    if (ST_CHECK_SIZE(st_kernel_case, found, "found") != ST_OK) return ST_E_ARGUMENT;
    int32_t count = 0;
    for (const st_gpu_method *const *row = st_gpu_methods; *row != nullptr; row++)
        for (const st_gpu_probe_shape *probe = (*row)->probes; probe != nullptr && probe->name != nullptr; probe++) {
            if (count++ != position) continue;
            *found = (st_kernel_case){.struct_size = sizeof *found, .name = probe->name, .backends = (*row)->backends};
            found->flags = (uint32_t)probe->flags & (ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES);
            if (probe->flags & ST_PROBE_PORTABLE) found->backends = ST_ON_CUDA_AND_HIP;
            if (found->backends == 0) found->backends = ON_GPUS | (probe->flags & ST_PROBE_GPU_ONLY ? 0 : 1 << ST_BACKEND_CPU);
            st_gpu_choose_probe(*row, probe, &found->choice);
            st_rank_request_init(&found->request, probe->kind, probe->rows, probe->cols, probe->k);
            found->request.order = probe->flags & ST_PROBE_UNSORTED ? ST_UNSORTED : ST_SORTED;
            found->request.dtype = dtype;
            const int64_t size = st_dtype_size(dtype);
            if (size <= 0) return st_fail(ST_E_ARGUMENT, "dtype is %d, which is no element type", dtype);
            if (input != nullptr && (*row)->mislead != nullptr && probe->rows > MISLEADING_ROW)
                (*row)->mislead(&found->request, (char *)input + size * MISLEADING_ROW * probe->cols);
            if (input != nullptr && probe->fill != nullptr && dtype == ST_F32) probe->fill(input);
            return ST_OK;
        }
    return st_fail(ST_E_RANGE, "position is %d; there are %d cases", position, count);
}
