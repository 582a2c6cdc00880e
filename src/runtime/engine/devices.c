/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* devices.c - the list of devices and registered backends. */
#include "spiraltorch/device.h"

#include <stdio.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "engine/context_state.h"

/* If discovery fails, the five devices that always appear are counted, and st_device_at reports the error. */
int32_t st_device_count(const st_context *context) {
    if (context == NULL) return 0;
    return st_gpus_discover(context) == ST_OK ? context->registry.count : ST_OWN_BACKENDS;
}

st_status st_device_at(const st_context *context, int32_t position, st_device_info *info) {
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (info == NULL) return st_fail(ST_E_ARGUMENT, "info is NULL");
    const int is_cpu = position == ST_BACKEND_CPU - 1;
    st_status status = ST_CHECK_SIZE(st_device_info, info, "info");
    if (status == ST_OK && !is_cpu) status = st_gpus_discover(context);
    if (status != ST_OK) return status;
    if (position < 0 || position >= st_discovered_device_count(context))
        return st_fail(ST_E_ARGUMENT, "position is %d; there are %d devices", position, context->registry.count);
    const int is_second_name = position == ST_BACKEND_WGPU - 1 && context->registry.wgpu_is_mps;
    st_device_info own = context->registry.items[is_second_name ? ST_BACKEND_MPS - 1 : position].info;
    st_automatic_tell(&context->automatic, position, &own);
    st_gpus_note_fallback(&context->registry.items[position].backend, &own);
    if (is_second_name) {
        snprintf(own.id, sizeof own.id, "wgpu:0");
        snprintf(own.backend, sizeof own.backend, "wgpu");
        snprintf(own.reason, sizeof own.reason, "an alias of mps:0");
    }
    *info = own;
    return ST_OK;
}

st_status st_register_backend(st_context *context, const st_backend *backend) {
    ST_PLAIN_FLOATS;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    st_status status = st_gpus_discover(context); /* they come first in the list */
    if (status == ST_OK) status = st_registry_add(&context->registry, backend);
    if (status != ST_OK) return status;
    status = st_tables_see(&context->tables, &context->registry, context->registry.count - 1);
    if (status != ST_OK) context->registry.count--;
    return status;
}

st_status st_backend_fail(st_status status, const char *message) {
    return st_fail(status, "%s", message == NULL ? "the backend gave no reason" : message);
}
