/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgpu_probe.c - discovers WebGPU devices, or reports why there are none. */
#include "wgpu/wgpu_probe.h"

#include <stdio.h>
#include <string.h>

#include "base/environment.h"
#include "base/fail.h"
#include "base/parse_boolean.h"
#include "spiraltorch/number.h"
#include "wgpu/wgpu_backend.h"

enum { WGPU = ST_BACKEND_WGPU - 1 };

typedef struct settings {
    st_wgpu_settings read; /* must be first: other code casts a pointer to this struct to st_wgpu_settings */
    char library[4096];
} settings;

static st_status read_settings(const st_context_options *options, void *memory) {
    settings *all = memory;
    st_wgpu_settings *wgpu = &all->read;
    const char *limits = st_variable("ST_WGPU_LIMITS"), *timeout = st_variable("ST_WGPU_TIMEOUT");
    const char *library = options->wgpu_library != NULL ? options->wgpu_library : st_path_variable("ST_WGPU_LIBRARY");
    if (library != NULL) {
        if (strlen(library) >= sizeof all->library)
            return st_fail(ST_E_ARGUMENT, "wgpu_library (ST_WGPU_LIBRARY) is longer than a path can be: %zu bytes", strlen(library));
        memcpy(all->library, library, strlen(library) + 1);
        wgpu->library = all->library;
    }
    if (limits != NULL && strcmp(limits, "floor") != 0)
        return st_fail(ST_E_ARGUMENT, "ST_WGPU_LIMITS is \"%.40s\"; set it to floor, or unset it", limits);
    wgpu->floor_limits = limits != NULL;
    int32_t with_subgroups;
    if (st_switch_variable("ST_WGPU_SUBGROUPS", ST_SWITCH_ON, &with_subgroups) != ST_OK) return ST_E_ARGUMENT;
    wgpu->no_subgroups = with_subgroups == ST_SWITCH_OFF;
    if (timeout == NULL) return ST_OK;
    if (st_parse_element(timeout, ST_F64, &wgpu->timeout) != ST_OK || !(wgpu->timeout > 0 && wgpu->timeout <= 1e6))
        return st_fail(ST_E_ARGUMENT, "ST_WGPU_TIMEOUT is \"%.40s\"; set it to seconds, such as 60 (at most 1e6), or unset it", timeout);
    return ST_OK;
}

/* Metal is reached through wgpu-native: on a Mac what that lacks is what Metal lacks. */
static void explain_metal(const char *lack, st_registry *registry) {
    st_device_info *info = &registry->items[ST_BACKEND_MPS - 1].info;
#ifndef __APPLE__
    lack = NULL;
#endif
    snprintf(info->reason, sizeof info->reason, "%.190s", lack != NULL ? lack : "mps needs a Metal adapter, as on a Mac");
}

/* Registers a WebGPU backend that has no device, and so can only plan. It stays in the device list, with `reason` as the explanation. */
static st_status register_absent(const st_host *host, const char *reason, st_registry *registry) {
    st_backend backend;
    st_device_info info = registry->items[WGPU].info;
    snprintf(info.reason, sizeof info.reason, "%.190s", reason);
    if (!registry->wgpu_is_mps) explain_metal(reason, registry);
    const st_status status = st_wgpu_backend_open(host, NULL, &backend);
    if (status == ST_OK) st_registry_place(registry, &backend, &info);
    return status;
}

#ifdef ST_WGPU
/* Puts the devices of one backend into the list, and returns how many there are. */
static int32_t register_kind(const st_host *host, int32_t kind, st_wgpu_device *const *devices, const st_backend *all, int32_t count,
                             int32_t more, st_registry *registry) {
    st_backend backends[ST_WGPU_MOST_ADAPTERS] = {0};
    st_device_info infos[ST_WGPU_MOST_ADAPTERS] = {0};
    uint32_t pci[ST_WGPU_MOST_ADAPTERS];
    int32_t found = 0;
    for (int32_t i = 0; i < count; i++) {
        st_wgpu_device_info(devices[i], &infos[found]);
        backends[found] = all[i];
        pci[found] = st_wgpu_device_pci(devices[i]);
        found += infos[found].caps.backend == kind;
    }
    st_registry_place_all(registry, host, backends, infos, found, more);
    for (int32_t i = 0; i < found; i++) {
        const int32_t position = st_registry_find(registry, infos[i].id);
        if (position >= 0) registry->items[position].pci = pci[i];
    }
    return found;
}

static st_status find(const st_host *host, const void *memory, st_registry *registry) {
    const settings *all = memory;
    st_wgpu_device *devices[ST_WGPU_MOST_ADAPTERS];
    st_backend backends[ST_WGPU_MOST_ADAPTERS];
    int32_t count, more, opened = 0;
    st_status status = st_wgpu_adapters_find(host, &all->read, devices, &count, &more);
    if (status == ST_E_DEVICE) return register_absent(host, st_last_message(), registry);
    while (status == ST_OK && opened < count) {
        status = st_wgpu_backend_open(host, devices[opened], &backends[opened]);
        opened += status == ST_OK;
    }
    if (status == ST_OK) {
        const int32_t of_metal = register_kind(host, ST_BACKEND_MPS, devices, backends, count, 0, registry);
        if (of_metal == 0) explain_metal(NULL, registry);
        register_kind(host, ST_BACKEND_WGPU, devices, backends, count, more, registry);
        registry->wgpu_is_mps = of_metal == count;
        return registry->wgpu_is_mps ? register_absent(host, "an alias of mps:0", registry) : ST_OK;
    }
    for (int32_t i = 0; i < opened; i++) backends[i].close(backends[i].self);
    for (int32_t i = opened; i < count; i++) st_wgpu_device_close(devices[i]);
    return status;
}
#else
static st_status find(const st_host *host, const void *memory, st_registry *registry) {
    (void)memory;
    return register_absent(host, ST_NO_WGPU_TEXT, registry);
}
#endif

const st_probe st_wgpu_probe = {sizeof(settings), read_settings, find};
