/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_plan.c - checks that a device can run a request and a Choice, and makes them a plan. */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "device/choice_fields.h"
#include "device/caps.h"
#include "plan/decide.h"
#include "rank/kinds.h"

static st_status has_no_kernel(const st_registered *device, int32_t kind) {
    return st_fail(ST_E_UNSUPPORTED, "device %s has no kernel for %s; use another", device->info.id, st_kind_name(kind));
}

static st_status check_matmul_device(const st_registered *device) {
#ifdef ST_WITHOUT_ML
    (void)device;
    return st_fail(ST_E_UNSUPPORTED, "matmul is " ST_WITHOUT_ML);
#else
    if (st_is_gpu(device->info.caps.backend)) return ST_OK;
    return st_fail(ST_E_UNSUPPORTED, "device: matmul is planned only for GPUs, not for %s; name one, such as wgpu:0", device->info.id);
#endif
}

st_status st_kind_check(const st_registered *device, const st_rank_request *request) {
    const int32_t backend = device->info.caps.backend;
    if (st_is_matmul(request->kind)) return check_matmul_device(device);
    if (request->kind != ST_FFT || backend == ST_BACKEND_CPU) return ST_OK;
    if (backend == ST_BACKEND_CALLER) return device->backend.transform != NULL ? ST_OK : has_no_kernel(device, ST_FFT);
    if (request->dtype == ST_F32) return ST_OK;
    return st_fail(ST_E_UNSUPPORTED, "dtype: device %s supports only f32 FFTs; use \"cpu\" for %s", device->info.id,
                   st_dtype_name(request->dtype));
}

st_status st_choice_legal(const st_registered *device, int32_t kind, const st_choice *choice) {
    if (device->backend.legal(device->backend.self, kind, choice->mk, choice->mkd)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "choice: mk %d (%s) with mkd %d (%s) is not legal for %s on %s; st_rank_candidates gives some that are",
                   choice->mk, st_mk_name(choice->mk), choice->mkd, st_mkd_name(choice->mkd), st_kind_name(kind), device->info.backend);
}

double st_predict(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved, const st_choice *choice) {
    const double ns = device->backend.estimate(device->backend.self, resolved, choice, caps);
    return isfinite(ns) && ns > 0 ? ns : 0;
}

st_status st_plan_of_choice(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                            const st_choice *choice, int32_t source, st_plan *plan) {
    if (!device->backend.legal(device->backend.self, resolved->kind, choice->mk, choice->mkd))
        return has_no_kernel(device, resolved->kind);

    memset(plan, 0, sizeof *plan);
    plan->struct_size = sizeof *plan;
    plan->source = source;
    plan->request = *resolved;
    plan->choice = *choice;
    plan->caps = *caps;
    memcpy(plan->device, device->info.id, sizeof plan->device);
    device->backend.describe(device->backend.self, resolved, choice, caps, plan->kernel);
    plan->kernel[sizeof plan->kernel - 1] = '\0';
    plan->predicted_ns = st_predict(device, caps, resolved, choice);
    return ST_OK;
}
