/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* find_cuda.c - discovers NVIDIA GPUs through NVML: their visibility to CUDA, their order and their capabilities. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "simt/native/simt_device.h"

enum { MOST_GPUS = 64, UUID_BYTES = 96, CLOCK_SM = 1, CLOCK_MEMORY = 2 };

/* Returns the FP32 cores per multiprocessor of a compute capability (CUDA C++ Programming Guide, "Arithmetic Instructions"). */
static int cores_of_unit(int major, int minor) {
    if (major == 6) return minor == 0 ? 64 : 128;
    return major == 7 || (major == 8 && minor == 0) ? 64 : 128;
}

static unsigned ask(int (*question)(void *, unsigned *), void *handle) {
    unsigned answer = 0;
    return question(handle, &answer) == 0 ? answer : 0;
}

static double speed_of(const st_nvml_table *call, void *handle) {
    unsigned clock = 0;
    return call->most_clock(handle, CLOCK_SM, &clock) == 0 ? (double)ask(call->cores, handle) * clock : 0;
}

/* Estimates CUDA's order: from the fastest to the slowest, and equal GPUs as on the bus. What it takes for fast is not documented. */
static void sort_by_speed(const st_nvml_table *call, void **handles, int count) {
    for (int i = 1; i < count; i++) {
        void *moved = handles[i];
        int at = i;
        for (; at > 0 && speed_of(call, moved) > 1.001 * speed_of(call, handles[at - 1]); at--) handles[at] = handles[at - 1];
        handles[at] = moved;
    }
}

/*
 * Returns the GPU that one entry of CUDA_VISIBLE_DEVICES names, by index or by a prefix of its UUID. Returns NULL for an invalid entry; the
 * caller then ignores the rest of the list, as CUDA does.
 */
static void *find_named(const st_nvml_table *call, const char *name, size_t length, void **all, int count) {
    char entry[UUID_BYTES], uuid[UUID_BYTES], *end;
    void *found = NULL;
    if (length == 0 || length >= sizeof entry) return NULL;
    memcpy(entry, name, length);
    entry[length] = '\0';
    const long number = strtol(entry, &end, 10);
    if (*end == '\0') return number >= 0 && number < count ? all[number] : NULL;
    if (strncmp(entry, "MIG-", 4) == 0) return call->by_uuid(entry, &found) == 0 ? found : NULL;
    for (int i = 0; i < count; i++)
        if (call->uuid(all[i], uuid, sizeof uuid) == 0 && strncmp(uuid, entry, length) == 0) return all[i];
    return NULL;
}

static int choose_visible(const st_nvml_table *call, const char *visible, void **all, int count, void **handles) {
    int chosen = 0;
    memcpy(handles, all, (size_t)count * sizeof *all);
    if (visible == NULL) return count;
    while (chosen < MOST_GPUS) {
        visible += strspn(visible, " ");
        const size_t entry = strcspn(visible, ", ");
        void *found = find_named(call, visible, entry, all, count);
        if (found == NULL) break;
        handles[chosen++] = found;
        visible += strcspn(visible, ",");
        if (*visible != ',') break;
        visible++;
    }
    return chosen;
}

/* GPU-8-4-4-4-12 hexadecimal digits as bytes. */
static void read_uuid(const char *text, unsigned char uuid[16]) {
    int digits = 0;
    const char *at = strchr(text, '-');
    memset(uuid, 0, 16);
    for (; at != NULL && *at != '\0' && digits < 32; at++) {
        const char digit[] = {*at, '\0'};
        if (strspn(digit, "0123456789abcdefABCDEF") == 0) continue;
        const unsigned char value = (unsigned char)strtoul(digit, NULL, 16);
        uuid[digits / 2] = (unsigned char)(uuid[digits / 2] << 4 | value);
        digits++;
    }
}

/*
 * Lists the GPUs as CUDA numbers them, if the process has initialized it, as the owner of a GPU array has. Until then these calls fail, and
 * initialize nothing. Returns 0 in that case, and if a device is not among `all`, as a MIG instance is not.
 */
static int ask_cuda(const st_simt_library *library, void **all, int count, void **handles) {
    int visible = 0;
    if (library->cuda.device_count(&visible) != ST_CUDA_SUCCESS || visible > count) return 0;
    for (int ordinal = 0; ordinal < visible; ordinal++) {
        unsigned char wanted[16], uuid[16];
        char text[UUID_BYTES];
        int device;
        if (library->cuda.device_get(&device, ordinal) != ST_CUDA_SUCCESS || library->cuda.device_uuid(wanted, device) != ST_CUDA_SUCCESS)
            return 0;
        handles[ordinal] = NULL;
        for (int i = 0; i < count && library->nvml.uuid(all[i], text, sizeof text) == 0; i++) {
            read_uuid(text, uuid);
            if (memcmp(uuid, wanted, sizeof uuid) == 0) handles[ordinal] = all[i];
        }
        if (handles[ordinal] == NULL) return 0;
    }
    return visible;
}

/*
 * Estimates the host-to-device bandwidth in bytes per second. `lanes` has the rate of one PCIe lane for each generation. Pageable memory
 * reaches about half of the link's rate, because the driver copies it through a staging buffer.
 */
static double link_of(const st_nvml_table *call, void *handle) {
    static const double lanes[] = {0, 0.25e9, 0.5e9, 0.985e9, 1.97e9, 3.94e9, 7.56e9};
    const unsigned generation = ask(call->link_generation, handle), width = ask(call->link_lanes, handle);
    const double usual = 8e9, link = generation < sizeof lanes / sizeof lanes[0] ? lanes[generation] * width / 2 : usual;
    return link > 0 ? link : usual;
}

static void describe(st_simt_device *device, void *handle, const char *driver, int cuda_version) {
    const st_nvml_table *call = &device->library->nvml;
    char uuid[UUID_BYTES] = "";
    unsigned clock = 0;
    st_device_info *info = &device->info;
    snprintf(info->id, sizeof info->id, "cuda:%d", device->number);
    snprintf(info->backend, sizeof info->backend, "cuda");
    if (call->name(handle, info->name, sizeof info->name) != 0) snprintf(info->name, sizeof info->name, "an NVIDIA GPU");
    snprintf(info->driver, sizeof info->driver, "%.40s, CUDA %d.%d", driver, cuda_version / 1000, cuda_version % 1000 / 10);
    info->available = 1;
    info->software = strncmp(driver, "software", 8) == 0;
    if (call->uuid(handle, uuid, sizeof uuid) == 0) read_uuid(uuid, device->uuid);
    /* Every GPU that CUDA 12 supports has these limits: warps of 32, blocks of 1,024 threads, and 48 KiB of shared memory. */
    info->caps = st_caps_with_shared_mem(st_caps_cuda(32, 1024), 48 * 1024);
    if (call->capability(handle, &device->major, &device->minor) == 0) {
        info->caps.architecture = 10 * device->major + device->minor;
        info->caps.compute_units = (int32_t)ask(call->cores, handle) / cores_of_unit(device->major, device->minor);
    }
    if (call->most_clock(handle, CLOCK_MEMORY, &clock) == 0) /* two transfers a clock */
        info->caps.bandwidth = 2e6 * clock * ask(call->bus_bits, handle) / 8;
}

static st_status list(const st_host *host, const st_simt_settings *settings, st_simt_library *library, st_simt_found *found,
                      int *cuda_version) {
    const st_nvml_table *call = &library->nvml;
    void *on_bus[MOST_GPUS], *handles[MOST_GPUS];
    char driver[80] = "unknown driver";
    unsigned all = 0;
    int count = 0;
    st_status status = ST_OK;
    if (call->driver(driver, sizeof driver) != 0 || call->cuda_version(cuda_version) != 0 || call->count(&all) != 0) all = 0;
    for (unsigned i = 0; i < all && count < MOST_GPUS; i++) count += call->by_index(i, &on_bus[count]) == 0;
    if (count == 0) return st_fail(ST_E_DEVICE, "NVIDIA's driver lists no GPU that this process may use");
    const int numbered = ask_cuda(library, on_bus, count, handles);
    if (numbered == 0 && !settings->by_bus) sort_by_speed(call, on_bus, count);
    count = numbered > 0 ? numbered : choose_visible(call, settings->visible, on_bus, count, handles);
    if (count == 0) return st_fail(ST_E_DEVICE, "CUDA_VISIBLE_DEVICES is \"%.60s\", which leaves no GPU", settings->visible);
    found->more = count > ST_SIMT_MOST_DEVICES ? count - ST_SIMT_MOST_DEVICES : 0;
    for (int i = 0; i < count - found->more && status == ST_OK; i++) {
        status = st_simt_device_new(host, library, &found->devices[i]);
        if (status != ST_OK) break;
        found->devices[i]->number = i;
        describe(found->devices[i], handles[i], driver, *cuda_version);
        found->links[i] = link_of(call, handles[i]);
        found->count++;
    }
    return status;
}

/* A GPU that has none stays in the list, and says why. */
static st_status find_compiler(const st_simt_settings *settings, int driver_major, st_simt_device *device) {
    const st_status status =
        st_simt_library_find_compiler(settings, driver_major, 10 * device->major + device->minor, device->library, &device->compiler);
    if (status != ST_E_DEVICE) return status;
    device->info.available = 0;
    snprintf(device->info.reason, sizeof device->info.reason, "%.190s", st_last_message());
    return ST_OK;
}

st_status st_simt_find(const st_host *host, const st_simt_settings *settings, st_simt_found *found) {
    st_simt_library *library;
    int cuda_version = 0;
    memset(found, 0, sizeof *found);
    st_status status = st_simt_library_open(host, settings, &library);
    const int is_hidden = settings->cuda_library != NULL || settings->visible != NULL;
    if (!is_hidden && access("/dev/nvidia0", F_OK) == 0) found->unusable = "an NVIDIA GPU";
    if (status != ST_OK) return status;
    const int error = library->nvml.init();
    if (error != 0) {
        status = st_fail(ST_E_DEVICE, "NVIDIA's driver does not respond: %s", library->nvml.error_text(error));
    } else {
        status = list(host, settings, library, found, &cuda_version);
        library->nvml.shutdown();
    }
    for (int i = 0; i < found->count && status == ST_OK; i++) {
        status = find_compiler(settings, cuda_version / 1000, found->devices[i]);
        found->infos[i] = found->devices[i]->info;
    }
    if (status != ST_OK)
        while (found->count > 0) st_simt_device_close(found->devices[--found->count]);
    st_simt_library_drop(library);
    return status;
}
