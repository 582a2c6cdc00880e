/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* facts.c - what a request and a device tell a program. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "device/caps.h"
#include "rank/request.h"
#include "spiraltorch/spiralk.h"

st_status st_spiralk_facts_of(const st_rank_request *request, const st_device_caps *caps, const char *device,
                              st_spiralk_facts *facts) {
    ST_PLAIN_FLOATS;
    if (request == NULL || caps == NULL || facts == NULL)
        return st_fail(ST_E_ARGUMENT, "%s is NULL", request == NULL ? "request" : caps == NULL ? "caps" : "facts");
    if (ST_CHECK_INITIALIZED(st_rank_request, request, "request") != ST_OK) return ST_E_ARGUMENT;
    st_status status = ST_CHECK_SIZE(st_spiralk_facts, facts, "facts");
    if (status != ST_OK) return status;
    if (st_dtype_size(request->dtype) == 0) return st_fail(ST_E_ARGUMENT, "request.dtype: %d is invalid", request->dtype);
    if (request->kind < ST_TOPK || request->kind > ST_MATMUL)
        return st_fail(ST_E_ARGUMENT, "request.kind: %d is invalid; use ST_TOPK to ST_MATMUL", request->kind);
    if ((status = st_caps_check(caps)) != ST_OK) return status;
    const int is_cpu = caps->backend == ST_BACKEND_CPU;
    const int is_float =
        request->dtype == ST_F32 || request->dtype == ST_F64 || request->dtype == ST_F16 || request->dtype == ST_BF16;
    const double k = (double)st_request_width(request);
    st_spiralk_facts own = {.struct_size = sizeof own};
    own.device = device;
    own.r = (double)request->rows;
    own.c = (double)request->cols;
    own.k = k;
    own.sg = caps->subgroup;
    own.sgc = caps->subgroup ? floor((double)caps->max_workgroup / caps->lanes) : 0;
    own.kc = k <= 128 ? 1 : k <= 2048 ? 2 : 3;
    own.lanes = caps->lanes;
    own.wgmax = caps->max_workgroup;
    own.smem = (double)st_caps_shared_budget(caps);
    own.cu = caps->compute_units;
    own.eb = (double)st_dtype_size(request->dtype);
    own.threads = request->threads > 0 ? request->threads : is_cpu ? caps->max_workgroup : 1;
    own.cpu = is_cpu;
    own.wgpu = caps->backend == ST_BACKEND_WGPU;
    own.cuda = caps->backend == ST_BACKEND_CUDA;
    own.hip = caps->backend == ST_BACKEND_HIP;
    own.mps = caps->backend == ST_BACKEND_MPS;
    own.topk = request->kind == ST_TOPK;
    own.midk_kind = request->kind == ST_MIDK;
    own.bottomk_kind = request->kind == ST_BOTTOMK;
    own.is_float = is_float;
    own.is_int = !is_float;
    own.fft = request->kind == ST_FFT;
    own.matmul = request->kind == ST_MATMUL;
    *facts = own;
    return ST_OK;
}

st_status st_spiralk_identity(const st_device_info *info, char text[256]) {
    ST_PLAIN_FLOATS;
    if (info == NULL || text == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", info == NULL ? "info" : "text");
    const st_status status = ST_CHECK_SIZE(st_device_info, info, "info");
    if (status != ST_OK) return status;
    size_t name = strlen(info->name);
    /* A key need not have the parentheses of a CPU's instruction set. */
    const char *isa = info->caps.backend == ST_BACKEND_CPU ? st_isa_at_end(info->name, &name) : NULL;
    snprintf(text, 256, "%s%s%.*s%s%s%s%s", info->backend, name > 0 ? " " : "", (int)name, info->name, isa != NULL ? " " : "",
             isa != NULL ? isa : "", info->driver[0] != '\0' ? " " : "", info->driver);
    return ST_OK;
}
