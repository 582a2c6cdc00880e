/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* find_hip.c - discovers AMD GPUs through sysfs. If that lists none and ST_HIP_LIBRARY is set, queries that library. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "simt/native/kfd.h"
#include "simt/native/simt_device.h"

enum { MOST_GPUS = 64 };

/* A typical host-to-device bandwidth, in bytes per second. Querying the actual one would initialize HIP. */
static const double USUAL_LINK = 8e9;

/* Lists the GPUs by querying HIP, and returns their count. This initializes HIP, so a child that is forked later cannot use it. */
static int32_t ask_hip(const st_simt_library *library, st_kfd_gpu *gpus) {
    int count = 0;
    const int before = st_simt_error_before(library);
    if (library->cuda.init(0) != ST_CUDA_SUCCESS || library->cuda.device_count(&count) != ST_CUDA_SUCCESS) count = 0;
    if (count > MOST_GPUS) count = MOST_GPUS;
    for (int i = 0; i < count; i++) {
        int lanes = 0, units = 0;
        library->cuda.device_attribute(&lanes, ST_HIP_WARP_SIZE, i);
        library->cuda.device_attribute(&units, ST_HIP_MULTIPROCESSORS, i);
        gpus[i] = (st_kfd_gpu){.lanes = lanes, .units = units};
        if (library->hip.device_name(gpus[i].architecture, sizeof gpus[i].architecture, i) != ST_CUDA_SUCCESS)
            snprintf(gpus[i].architecture, sizeof gpus[i].architecture, "unknown");
    }
    st_simt_error_after(library, before);
    return count;
}

static void describe(st_simt_device *device, const st_kfd_gpu *gpu) {
    st_device_info *info = &device->info;
    snprintf(info->id, sizeof info->id, "hip:%d", device->number);
    snprintf(info->backend, sizeof info->backend, "hip");
    snprintf(info->name, sizeof info->name, "AMD GPU %.15s", gpu->architecture);
    snprintf(info->driver, sizeof info->driver, "HIP%s%s", device->library->version[0] == '\0' ? "" : " ", device->library->version);
    info->available = 1;
    info->software = strncmp(gpu->architecture, "software", 8) == 0;
    /* Every GPU that ROCm supports allows blocks of 1,024 threads and 64 KiB of shared memory. */
    info->caps = st_caps_with_shared_mem(st_caps_hip(gpu->lanes == 32 ? 32 : 64, 1024), 64 * 1024);
    info->caps.compute_units = gpu->units;
    info->caps.bandwidth = gpu->bandwidth;
    if (strncmp(gpu->architecture, "gfx", 3) == 0) info->caps.architecture = strtol(gpu->architecture + 3, NULL, 16) & 0xfffff;
    /* HIP's 16-byte UUID consists of the 16 hexadecimal characters that follow "GPU-". */
    if (gpu->uuid[0] != '\0') memcpy(device->uuid, gpu->uuid + 4, sizeof device->uuid);
}

static st_status add(const st_host *host, st_simt_library *library, const st_kfd_gpu *gpus, int32_t count, st_simt_found *found) {
    st_status status = ST_OK;
    found->more = count > ST_SIMT_MOST_DEVICES ? count - ST_SIMT_MOST_DEVICES : 0;
    for (int32_t i = 0; i < count - found->more && status == ST_OK; i++) {
        status = st_simt_device_new(host, library, &found->devices[i]);
        if (status != ST_OK) break;
        found->devices[i]->number = i;
        describe(found->devices[i], &gpus[i]);
        found->infos[i] = found->devices[i]->info;
        found->links[i] = USUAL_LINK;
        found->pci[i] = gpus[i].pci;
        found->count++;
    }
    return status;
}

/* WSL has no amdkfd, so only HIP knows the GPUs there. It is asked only if the user says so, because that breaks programs that fork. */
static st_status fail_without_amdkfd(void) {
    static const char missing[] = "Linux's driver for AMD GPUs, amdkfd, is not loaded or not visible";
    const char *loaded = st_simt_loaded_hip();
    if (loaded != NULL)
        return st_fail(ST_E_DEVICE, "%s: under WSL, set ST_HIP_LIBRARY=%s to use the HIP that this process has loaded", missing, loaded);

    return st_fail(ST_E_DEVICE, "%s: a GPU also needs AMD's ROCm (Debian: libamdhip64-5); under WSL, set ST_HIP_LIBRARY=libamdhip64.so.7",
                   missing);
}

/* Where Linux lists no GPU, no library is loaded, which would take a context longer than all else. */
st_status st_simt_find_hip(const st_host *host, const st_simt_settings *settings, st_simt_found *found) {
    st_kfd_gpu gpus[MOST_GPUS];
    st_simt_library *library;
    int32_t there;
    memset(found, 0, sizeof *found);
    int32_t count = st_kfd_list(settings->kfd_nodes != NULL ? settings->kfd_nodes : ST_KFD_NODES, gpus, MOST_GPUS, &there);
    count = st_kfd_choose(settings->visible, gpus, st_kfd_choose(settings->visible_first, gpus, count));
    if (!there && settings->hip_library == NULL) return fail_without_amdkfd();
    if (count == 0 && settings->hip_library == NULL)
        return st_fail(ST_E_DEVICE, "ROCR_VISIBLE_DEVICES and HIP_VISIBLE_DEVICES leave no AMD GPU, or there is none: a GPU also needs "
                                    "AMD's ROCm (Debian: libamdhip64-5)");
    if (settings->hip_library == NULL) found->unusable = "an AMD GPU";
    st_status status = st_simt_library_open_hip(host, settings, &library);
    if (status != ST_OK) return status;
    if (library->is_emulator) there = 0;
    if (!there) count = ask_hip(library, gpus);
    if (there && access("/dev/kfd", R_OK | W_OK) != 0)
        status = st_fail(ST_E_DEVICE, "this user may not open /dev/kfd, which AMD GPUs need: join the groups render and video");
    else if (count == 0)
        status = st_fail(ST_E_DEVICE, "HIP finds no GPU that this process may use");
    else
        status = add(host, library, gpus, count, found);
    if (status != ST_OK)
        while (found->count > 0) st_simt_device_close(found->devices[--found->count]);
    st_simt_library_drop(library);
    return status;
}
