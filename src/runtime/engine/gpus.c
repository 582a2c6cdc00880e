/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpus.c - the backends whose devices are looked for. */
#include "engine/gpus.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/parse_boolean.h"
#include "gpu/check/self_check.h"
#include "simt/simt_probe.h"
#include "wgpu/wgpu_probe.h"

#ifdef ST_BROWSER
static const st_probe *const probes[] = {&st_wgpu_probe}; /* plans for it are made here, and run by JavaScript */
#else
static const st_probe *const probes[ST_PROBES] = {&st_wgpu_probe, &st_simt_probe, &st_hip_probe};
#endif

enum { HERE = sizeof probes / sizeof probes[0] };

st_status st_gpus_open(const st_host *host, const st_context_options *options, st_gpus *gpus) {
    st_status status = st_switch_variable("ST_SELF_CHECK", ST_SWITCH_ON, &gpus->self_checks);
    for (int i = 0; i < HERE && status == ST_OK; i++) {
        gpus->settings[i] = st_allocate_zeroed(host, probes[i]->settings_bytes);
        if (gpus->settings[i] == NULL) return st_fail(ST_E_MEMORY, "no memory for the settings of a backend");
        status = probes[i]->read(options, gpus->settings[i]);
    }
    return status;
}

st_status st_gpus_find(const st_host *host, const st_gpus *gpus, st_registry *registry) {
    st_status status = ST_OK;
    for (int i = 0; i < HERE && status == ST_OK; i++) status = probes[i]->find(host, gpus->settings[i], registry);
#ifndef ST_BROWSER
    for (int32_t i = 0; i < registry->count; i++) {
        const st_backend *backend = &registry->items[i].backend;
        if (backend->memory == &st_gpu_memory_calls) ((st_gpu_self *)backend->self)->checks.is_enabled = gpus->self_checks;
    }
#endif
    return status;
}

uint32_t st_gpus_findings(const st_backend *backend) {
#ifdef ST_BROWSER
    (void)backend;
    return 0;
#else
    return backend->memory == &st_gpu_memory_calls ? st_gpu_findings(backend->self) : 0;
#endif
}

void st_gpus_note_fallback(const st_backend *backend, st_device_info *info) {
#ifdef ST_BROWSER
    (void)backend;
    (void)info;
#else
    const uint32_t met = st_gpus_findings(backend) & ST_GPU_HAZARDS;
    const size_t length = strlen(info->reason);
    if (met == 0) return;
    snprintf(info->reason + length, sizeof info->reason - length, "%sfallback kernels are in use, because %s", length > 0 ? "; " : "",
             met & ST_GPU_FLAG_LANES ? "the subgroup size varies" : "the driver ends long loops early");
#endif
}

void st_gpus_close(const st_host *host, st_gpus *gpus) {
    for (int i = 0; i < HERE; i++) st_release(host, gpus->settings[i], probes[i]->settings_bytes);
}

const void *st_gpus_settings(const st_gpus *gpus, const st_probe *probe) {
    for (int i = 0; i < HERE; i++)
        if (probes[i] == probe) return gpus->settings[i];
    return NULL;
}
