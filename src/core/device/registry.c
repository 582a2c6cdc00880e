/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* registry.c - the list of backends. */
#include "device/registry.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/struct_size.h"
#include "device/caps.h"

void st_registry_place(st_registry *registry, const st_backend *backend, const st_device_info *info) {
    st_registered *item = &registry->items[info->caps.backend - 1];
    item->backend = *backend;
    item->info = *info;
}

/* Devices behind the first five that a caller's backend has, or that an own backend has. */
static int32_t count_behind(const st_registry *registry, int callers) {
    int32_t count = 0;
    for (int32_t i = ST_OWN_BACKENDS; i < registry->count; i++) count += (registry->items[i].info.caps.backend == ST_BACKEND_CALLER) == callers;
    return count;
}

st_status st_registry_place_further(st_registry *registry, const st_backend *backend, const st_device_info *info, int32_t *position) {
    if (count_behind(registry, 0) == ST_FURTHER_DEVICES)
        return st_fail(ST_E_CAPACITY, "the device list is full: it has %d more devices than backends", ST_FURTHER_DEVICES);
    *position = registry->count++;
    registry->items[*position] = (st_registered){.backend = *backend, .info = *info};
    return ST_OK;
}

void st_registry_place_all(st_registry *registry, const st_host *host, const st_backend *backends, const st_device_info *infos,
                           int32_t count, int32_t more) {
    int32_t position;
    if (count > 0) st_registry_place(registry, &backends[0], &infos[0]);
    for (int32_t i = 1; i < count; i++) {
        if (st_registry_place_further(registry, &backends[i], &infos[i], &position) == ST_OK) continue;
        backends[i].close(backends[i].self);
        more++;
    }
    if (more == 0 || count == 0) return;
    char text[160];
    snprintf(text, sizeof text, "%d more %s %s present than the device list holds, and ignored", more, backends[0].name,
             more == 1 ? "device is" : "devices are");
    host->warn(host->user, text);
}

static st_status check_name(const st_registry *registry, const char *name) {
    static const char characters[] = "abcdefghijklmnopqrstuvwxyz0123456789";
    if (name == NULL) return st_fail(ST_E_ARGUMENT, "backend.name is NULL");
    const size_t length = strnlen(name, 16);
    if (length == 0 || length > 15)
        return st_fail(ST_E_ARGUMENT, "backend.name has %s; use 1 to 15", length == 0 ? "no characters" : "more than 15 characters");
    if (strspn(name, characters) != length)
        return st_fail(ST_E_ARGUMENT, "backend.name \"%s\": use only lowercase letters and digits", name);
    if (strcmp(name, "auto") == 0) return st_fail(ST_E_ARGUMENT, "backend.name \"auto\" is reserved; use another");
    for (int32_t i = 0; i < registry->count; i++)
        if (strcmp(registry->items[i].info.backend, name) == 0)
            return st_fail(ST_E_ARGUMENT, "backend.name \"%s\" is taken; use another", name);
    return ST_OK;
}

static st_status check_memory_calls(const st_backend_memory *memory) {
    const char *missing = memory->create == NULL     ? "create"
                          : memory->destroy == NULL  ? "destroy"
                          : memory->upload == NULL   ? "upload"
                          : memory->download == NULL ? "download"
                          : memory->run == NULL      ? "run"
                          : memory->wait == NULL     ? "wait"
                          : memory->release == NULL  ? "release"
                                                     : NULL;
    if (missing != NULL) return st_fail(ST_E_ARGUMENT, "backend.memory->%s is NULL; give all its calls, or no memory", missing);
    return ST_OK;
}

/* ---- defaults for the calls that a caller's backend leaves out; backend.h lists them ---- */

static int32_t always_legal(void *self, int32_t kind, int32_t mk, int32_t mkd) {
    (void)self, (void)kind, (void)mk, (void)mkd;
    return 1;
}

static void describe_as_custom(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps,
                               char name[64]) {
    (void)self, (void)request, (void)choice, (void)caps;
    memcpy(name, "custom", sizeof "custom");
}

static double no_estimate(void *self, const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    (void)self, (void)request, (void)choice, (void)caps;
    return 0;
}

static int32_t no_candidates(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    (void)self, (void)request, (void)caps, (void)choices, (void)capacity;
    return 0;
}

static uint64_t no_kernel_hash(void *self) {
    (void)self;
    return 0;
}

static void keep_choice(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self, (void)request, (void)caps, (void)choice;
}

static uint64_t no_workspace(void *self, const st_plan *plan, const st_backend_services *services) {
    (void)self, (void)plan, (void)services;
    return 0;
}

/* `device` stays NULL, because its default needs the backend's name. */
void st_backend_fill_defaults(st_backend *backend) {
    if (backend->legal == NULL) backend->legal = always_legal;
    if (backend->describe == NULL) backend->describe = describe_as_custom;
    if (backend->estimate == NULL) backend->estimate = no_estimate;
    if (backend->candidates == NULL) backend->candidates = no_candidates;
    if (backend->kernel_hash == NULL) backend->kernel_hash = no_kernel_hash;
    if (backend->normalise == NULL) backend->normalise = keep_choice;
    if (backend->workspace == NULL) backend->workspace = no_workspace;
}

static st_status default_device(const char *name, st_device_info *info) {
    snprintf(info->id, sizeof info->id, "%s", name);
    snprintf(info->name, sizeof info->name, "%s", name);
    info->available = 1;
    info->caps = st_caps_cpu();
    return ST_OK;
}

/* The id is the backend's name, or that and ":N". */
static int id_fits(const char *id, const char *name) {
    const size_t length = strlen(name);
    if (strncmp(id, name, length) != 0) return 0;
    const char *rest = id + length;
    if (*rest == '\0') return 1;
    return *rest == ':' && rest[1] != '\0' && strlen(rest) <= 6 && strspn(rest + 1, "0123456789") == strlen(rest + 1);
}

static st_status ask_device(const st_backend *backend, st_device_info *info) {
    *info = (st_device_info){.struct_size = sizeof *info};
    const st_status status = backend->device != NULL ? backend->device(backend->self, info) : default_device(backend->name, info);
    if (status != ST_OK) return status;
    info->id[sizeof info->id - 1] = info->name[sizeof info->name - 1] = '\0';
    info->driver[sizeof info->driver - 1] = info->reason[sizeof info->reason - 1] = '\0';
    if (!id_fits(info->id, backend->name))
        return st_fail(ST_E_ARGUMENT, "backend.device: its id is \"%s\"; use \"%s\", or \"%s:0\"", info->id, backend->name, backend->name);
    info->struct_size = sizeof *info;
    info->available = info->available != 0;
    info->software = info->software != 0;
    info->caps.struct_size = sizeof info->caps;
    info->caps.backend = ST_BACKEND_CALLER;
    snprintf(info->backend, sizeof info->backend, "%s", backend->name);
    if (info->reason[0] == '\0') snprintf(info->reason, sizeof info->reason, "registered by the application; auto never picks it");
    return st_caps_check(&info->caps);
}

/* Copies a caller's backend, and the calls of its memory to *memory. */
static st_status read_backend(const st_backend *given, st_backend *backend, st_backend_memory *memory) {
    st_status status = ST_READ_STRUCT(st_backend, backend, given, "backend");
    if (status != ST_OK) return status;
    if (backend->run == NULL) return st_fail(ST_E_ARGUMENT, "backend.run is NULL; a backend needs a name and run");
    st_backend_fill_defaults(backend);
    if (backend->memory == NULL) return ST_OK;
    status = ST_READ_STRUCT(st_backend_memory, memory, backend->memory, "(*backend.memory)");
    return status == ST_OK ? check_memory_calls(memory) : status;
}

st_status st_registry_add(st_registry *registry, const st_backend *given) {
    st_backend own;
    st_backend_memory memory = {.struct_size = 0};
    const st_backend *backend = &own;
    st_status status = read_backend(given, &own, &memory);
    if (status != ST_OK) return status;
    if ((status = check_name(registry, backend->name)) != ST_OK) return status;
    if (count_behind(registry, 1) == ST_CALLER_BACKENDS)
        return st_fail(ST_E_CAPACITY, "backend: %d are already registered, which is the limit", ST_CALLER_BACKENDS);
    st_registered *item = &registry->items[registry->count];
    if ((status = ask_device(backend, &item->info)) != ST_OK) return status;
    item->backend = own;
    item->memory = memory;
    if (own.memory != NULL) item->backend.memory = &item->memory;
    snprintf(item->name, sizeof item->name, "%s", own.name);
    item->backend.name = item->name;
    registry->count++;
    return ST_OK;
}

int32_t st_registry_find(const st_registry *registry, const char *id) {
    const int may_be_mps = registry->wgpu_is_mps && strncmp(id, "wgpu:", 5) == 0;
    for (int32_t i = 0; i < registry->count && may_be_mps; i++)
        if (registry->items[i].info.caps.backend == ST_BACKEND_MPS && strcmp(registry->items[i].info.id + 4, id + 5) == 0) return i;
    for (int32_t i = 0; i < registry->count; i++)
        if (strcmp(registry->items[i].info.id, id) == 0) return i;
    return -1;
}

void st_registry_close(st_registry *registry) {
    for (int32_t i = registry->count - 1; i >= 0; i--)
        if (registry->items[i].backend.close != NULL) registry->items[i].backend.close(registry->items[i].backend.self);
    registry->count = 0;
}
