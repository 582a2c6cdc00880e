/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* absent_gpus.c - the entries of GPU backends without a device, which still plan by the cost model. */
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "gpu_plan/planner.h"

static st_status absent_device(void *self, st_device_info *info) {
    (void)self;
    (void)info;
    return st_fail(ST_E_DEVICE, "no such device is present");
}

static int32_t absent_legal(void *self, int32_t kind, int32_t mk, int32_t mkd) {
    (void)self;
    return st_gpu_legal(kind, mk, mkd);
}

static void absent_describe(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps,
                            char name[64]) {
    (void)self;
    st_gpu_describe(request, choice, caps, name);
}

static double absent_estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    (void)self;
    return st_gpu_estimate(request, choice, caps);
}

static int32_t absent_candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices,
                                 int32_t capacity) {
    (void)self;
    return st_gpu_candidates(request, caps, choices, capacity);
}

static void absent_normalise(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self;
    st_gpu_normalise(request, caps, choice, NULL);
}

static st_status absent_run(void *self, const st_plan *plan, const st_rank_buffers *buffers, const st_backend_services *services) {
    (void)self;
    (void)buffers;
    (void)services;
    return st_fail(ST_E_DEVICE, "%.31s: no such device is present", plan->device);
}

st_backend st_absent_gpu_backend(const char *name) {
    st_backend backend = {.struct_size = sizeof backend,
                          .name = name,
                          .device = absent_device,
                          .legal = absent_legal,
                          .describe = absent_describe,
                          .estimate = absent_estimate,
                          .candidates = absent_candidates,
                          .normalise = absent_normalise,
                          .run = absent_run};
    st_backend_fill_defaults(&backend);
    return backend;
}

void st_registry_reset_gpus(st_registry *registry) {
    memset(&registry->items[1], 0, sizeof registry->items - sizeof registry->items[0]);
    registry->wgpu_is_mps = 0;
    registry->count = ST_OWN_BACKENDS;
    for (int32_t number = ST_BACKEND_WGPU; number <= ST_BACKEND_MPS; number++) {
        st_registered *item = &registry->items[number - 1];
        const char *name = st_backend_name(number);
        item->backend = st_absent_gpu_backend(name);
        item->info.struct_size = sizeof item->info;
        item->info.caps.struct_size = sizeof item->info.caps;
        item->info.caps.backend = number; /* the rest 0: not known */
        snprintf(item->info.id, sizeof item->info.id, "%s:0", name);
        snprintf(item->info.backend, sizeof item->info.backend, "%s", name);
        snprintf(item->info.reason, sizeof item->info.reason, "this build has no %s backend", name);
    }
}
