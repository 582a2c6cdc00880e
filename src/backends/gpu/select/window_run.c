/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* window_run.c - the engine's entry point for several windows. Builds that run no GPU plans have another, in left_out.c. */
#include "gpu/select/window_run.h"

#include "base/fail.h"
#include "base/memory.h"
#include "gpu/device/gpu_run.h"

st_status st_gpu_run_windows(const st_backend *backend, const st_plan *plan, const st_gpu_windows *windows, const void *input,
                             void *values) {
    if (backend->memory != &st_gpu_memory_calls) return st_fail(ST_E_UNSUPPORTED, "%.31s: no such GPU is present", plan->device);
    st_gpu_self *self = backend->self;
    const st_rank_buffers buffers = {.input = input,
                                     .row_list_count = plan->request.rows,
                                     .values = values,
                                     .values_stride = (plan->request.hi - plan->request.lo) * windows->count,
                                     .workspace = st_allocate(&self->host, sizeof(st_gpu_workspace))};
    if (buffers.workspace == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of scratch", sizeof(st_gpu_workspace));
    const st_status status = st_gpu_run_with(self, plan, windows, &buffers);
    st_release(&self->host, buffers.workspace, sizeof(st_gpu_workspace));
    return status;
}
