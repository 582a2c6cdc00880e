/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_probe.c - discovers NVIDIA and AMD GPUs, or reports why there are none. */
#include "simt/simt_probe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/environment.h"
#include "base/fail.h"
#include "base/parse_boolean.h"
#include "io/state_folder.h"
#include "simt/simt_backend.h"

enum { TEXT_BYTES = 4096 };

/* The settings, together with storage for the strings that they point to. */
typedef struct settings {
    st_simt_settings read;
    char library[TEXT_BYTES], nvrtc_library[TEXT_BYTES], visible[TEXT_BYTES], visible_first[TEXT_BYTES], cache[ST_STATE_PATH_BYTES];
} settings;

/* Copies what a variable says, or an option in its place, to a text of ours; NULL is nothing. */
static st_status keep(const char *given, const char *variable, char text[TEXT_BYTES], const char **kept) {
    if (given == NULL) return ST_OK;
    if (strlen(given) >= TEXT_BYTES)
        return st_fail(ST_E_ARGUMENT, "%s has %zu bytes; use less than %d", variable, strlen(given), TEXT_BYTES);
    memcpy(text, given, strlen(given) + 1);
    *kept = text;
    return ST_OK;
}

static st_status keep_library(const char *option, const char *variable, char text[TEXT_BYTES], const char **kept) {
    const char *given = option != NULL ? option : st_path_variable(variable);
    return given != NULL && given[0] == '\0' ? ST_OK : keep(given, variable, text, kept);
}

/* An empty list counts: it hides all devices. */
static st_status keep_list(const char *variable, char text[TEXT_BYTES], const char **kept) {
    return keep(getenv(variable), variable, text, kept);
}

static st_status read_cache(settings *all) {
    int32_t kept;
    if (st_switch_variable("ST_KERNEL_CACHE", ST_SWITCH_ON, &kept) != ST_OK) return ST_E_ARGUMENT;
    if (kept == ST_SWITCH_ON && st_state_path("kernels", all->cache) == ST_OK) all->read.cache = all->cache;
    return ST_OK;
}

static st_status read_settings(const st_context_options *options, void *memory) {
    settings *all = memory;
    const char *order = getenv("CUDA_DEVICE_ORDER");
    st_status status = keep_library(options->cuda_library, "ST_CUDA_LIBRARY", all->library, &all->read.cuda_library);
    if (status == ST_OK) status = keep_library(options->nvrtc_library, "ST_NVRTC_LIBRARY", all->nvrtc_library, &all->read.nvrtc_library);
    if (status == ST_OK) status = keep_list("CUDA_VISIBLE_DEVICES", all->visible, &all->read.visible);
    all->read.by_bus = order != NULL && strcmp(order, "PCI_BUS_ID") == 0;
    return status == ST_OK ? read_cache(all) : status;
}

/* HIP takes an empty list for none at all, and then heeds CUDA's variable, likewise. ROCR_VISIBLE_DEVICES is read by a library below it. */
static st_status read_hip_settings(const st_context_options *options, void *memory) {
    settings *all = memory;
    const char *own = st_variable("HIP_VISIBLE_DEVICES") != NULL ? "HIP_VISIBLE_DEVICES" : "CUDA_VISIBLE_DEVICES";
    st_status status = keep_library(options->hip_library, "ST_HIP_LIBRARY", all->library, &all->read.hip_library);
    if (status == ST_OK && st_variable(own) != NULL) status = keep_list(own, all->visible, &all->read.visible);
    if (status == ST_OK) status = keep_list("ROCR_VISIBLE_DEVICES", all->visible_first, &all->read.visible_first);
    return status == ST_OK ? read_cache(all) : status;
}

/* Registers a backend that has no device, and so can only plan. It stays in the device list, with `reason` as the explanation. */
static st_status register_absent(const st_host *host, int32_t kind, const char *name, const char *reason, st_registry *registry) {
    st_backend backend;
    st_device_info info = registry->items[kind - 1].info;
    if (name != NULL) snprintf(info.name, sizeof info.name, "%s", name);
    snprintf(info.reason, sizeof info.reason, "%.190s", reason);
    const st_status status = st_simt_backend_open(host, kind, NULL, &backend);
    if (status == ST_OK) st_registry_place(registry, &backend, &info);
    return status;
}

#ifdef ST_SIMT
static st_status place(const st_host *host, int32_t kind, const settings *all, st_registry *registry) {
    st_simt_found found;
    st_backend backends[ST_SIMT_MOST_DEVICES];
    int32_t opened = 0;
    st_status status = kind == ST_BACKEND_HIP ? st_simt_find_hip(host, &all->read, &found) : st_simt_find(host, &all->read, &found);
    if (status == ST_E_DEVICE) return register_absent(host, kind, found.unusable, st_last_message(), registry);
    while (status == ST_OK && opened < found.count) {
        status = st_simt_backend_open(host, kind, found.devices[opened], &backends[opened]);
        opened += status == ST_OK;
    }
    if (status != ST_OK) {
        for (int32_t i = 0; i < opened; i++) backends[i].close(backends[i].self);
        for (int32_t i = opened; i < found.count; i++) st_simt_device_close(found.devices[i]);
        return status;
    }
    st_registry_place_all(registry, host, backends, found.infos, found.count, found.more);
    for (int32_t i = 0; i < found.count; i++) {
        const int32_t position = st_registry_find(registry, found.infos[i].id);
        if (position < 0) continue;
        registry->items[position].link = found.links[i];
        registry->items[position].pci = found.pci[i];
    }
    return ST_OK;
}
#else
static st_status place(const st_host *host, int32_t kind, const settings *all, st_registry *registry) {
    (void)all;
    return register_absent(host, kind, NULL, "this build has no cuda or hip backend: they need Linux and dynamic linking", registry);
}
#endif

static st_status find_cuda(const st_host *host, const void *memory, st_registry *registry) {
    return place(host, ST_BACKEND_CUDA, memory, registry);
}

static st_status find_hip(const st_host *host, const void *memory, st_registry *registry) {
    return place(host, ST_BACKEND_HIP, memory, registry);
}

const st_probe st_simt_probe = {sizeof(settings), read_settings, find_cuda}, st_hip_probe = {sizeof(settings), read_hip_settings, find_hip};
