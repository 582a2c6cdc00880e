/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* adapters.c - finds the adapters, and says what is known of them without opening any. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/memory.h"
#include "base/processor.h"
#include "wgpu/native/device_state.h"
#include "gpu/device/site_packages.h"

#ifdef _WIN32
#define DRIVER_ADVICE "install the GPU's Vulkan driver, or for Direct3D 12 put Microsoft's dxcompiler.dll on PATH"
#else
#define DRIVER_ADVICE "Debian: libvulkan1, and mesa-vulkan-drivers or the GPU's own"
#endif

/* OpenGL's adapters are the same devices once more, without half of what is needed. */
static const WGPUInstanceBackend PRIMARY = WGPUInstanceBackend_Vulkan | WGPUInstanceBackend_Metal | WGPUInstanceBackend_DX12;

st_status st_wgpu_connection_open(const st_host *host, const char *library, st_wgpu_connection **out) {
    *out = NULL;
    st_wgpu_connection *connection = st_allocate_zeroed(host, sizeof *connection);
    if (connection == NULL) return st_fail(ST_E_MEMORY, "no memory for wgpu-native's functions");
    connection->host = *host;
    connection->forks = st_forks();
    atomic_store(&connection->users, 1);
    const st_status status = st_wgpu_library_open(library, &connection->library);
    if (status != ST_OK) {
        st_release(host, connection, sizeof *connection);
        return status;
    }
    *out = connection;
    return ST_OK;
}

int st_wgpu_is_left_behind(const st_wgpu_connection *connection) { return connection->forks != st_forks(); }

void st_wgpu_connection_drop(st_wgpu_connection *connection) {
    const st_host host = connection->host;
    if (atomic_fetch_sub(&connection->users, 1) > 1) return;
    if (!st_wgpu_is_left_behind(connection)) {
        if (connection->instance != NULL) connection->library.call.InstanceRelease(connection->instance);
        st_wgpu_library_close(&connection->library);
    }
    st_release(&host, connection, sizeof *connection);
}

/* The smaller, the sooner it is listed. */
static int order_of(WGPUAdapterType type) {
    switch (type) {
        case WGPUAdapterType_DiscreteGPU: return 0;
        case WGPUAdapterType_IntegratedGPU: return 1;
        case WGPUAdapterType_CPU: return 3;
        default: return 2;
    }
}

static const char *interface_of(WGPUBackendType type) {
    switch (type) {
        case WGPUBackendType_Vulkan: return "vulkan";
        case WGPUBackendType_Metal: return "metal";
        case WGPUBackendType_D3D12: return "dx12";
        default: return "other";
    }
}

static size_t length_of(WGPUStringView text) { return text.length == WGPU_STRLEN ? strlen(text.data) : text.length; }

static void copy_text(char *target, size_t size, WGPUStringView text) {
    const size_t length = text.data == NULL ? 0 : length_of(text);
    snprintf(target, size, "%.*s", (int)(length < size ? length : size - 1), text.data == NULL ? "" : text.data);
}

/*
 * The size of a subgroup that these vendors' drivers give compute kernels; wgpu-native 29 leaves its own fields for that
 * unwritten. llvmpipe has its vectors' 32-bit lanes, and says how wide they are in its name.
 */
static int32_t usual_lanes(const WGPUAdapterInfo *adapter, const char *name) {
    const char *const bits = strstr(name, " bits)");
    if (adapter->backendType == WGPUBackendType_Metal && adapter->vendorID == 0) /* Metal names no vendor */
        return strstr(name, "AMD") != NULL ? 64 : strstr(name, "Intel") != NULL ? 16 : 32;
    switch (adapter->vendorID) {
        case 0x10de: return 32;  /* NVIDIA */
        case 0x106b: return 32;  /* Apple */
        case 0x1002: return 64;  /* AMD: 64 under Mesa and on CDNA, which has no other */
        case 0x8086: return 16;  /* Intel: 8, 16 or 32, kernel by kernel */
        case 0x13b5: return 16;  /* Arm */
        case 0x5143: return 64;  /* Qualcomm */
        case 0x1ae0: return 4;   /* SwiftShader */
        case 0x1414: return 4;   /* Microsoft's WARP */
        case 0x10005: return bits == NULL || bits - name < 4 ? 8 : (int32_t)strtol(bits - 3, NULL, 10) / 32; /* Mesa */
        default: return 32;
    }
}

/* The compute limits of the adapter; all else stays at WebGPU's defaults, which are the floor. */
static void want_limits(const WGPULimits *has, WGPULimits *wanted) {
    wanted->maxStorageBuffersPerShaderStage = has->maxStorageBuffersPerShaderStage;
    wanted->maxStorageBufferBindingSize = has->maxStorageBufferBindingSize;
    wanted->minUniformBufferOffsetAlignment = has->minUniformBufferOffsetAlignment;
    wanted->minStorageBufferOffsetAlignment = has->minStorageBufferOffsetAlignment;
    wanted->maxBufferSize = has->maxBufferSize;
    wanted->maxComputeWorkgroupStorageSize = has->maxComputeWorkgroupStorageSize;
    wanted->maxComputeInvocationsPerWorkgroup = has->maxComputeInvocationsPerWorkgroup;
    wanted->maxComputeWorkgroupSizeX = has->maxComputeWorkgroupSizeX;
    wanted->maxComputeWorkgroupsPerDimension = has->maxComputeWorkgroupsPerDimension;
}

/* A software adapter runs workgroups on this machine's processors; each reads so many bytes a second in an ordinary kernel. */
static void add_processors(st_device_caps *caps) {
    static const double bytes_a_second = 250e6;
    st_processor processor;
    st_processor_detect(&processor);
    caps->compute_units = processor.cpus;
    caps->bandwidth = bytes_a_second * processor.cpus;
}

static int is_metal(const WGPUAdapterInfo *adapter) { return adapter->backendType == WGPUBackendType_Metal; }

enum { FLOOR_INVOCATIONS = 256, FLOOR_SHARED = 16384 };

static void describe(st_wgpu_device *device, const st_wgpu_settings *settings, const WGPUAdapterInfo *adapter, int32_t number) {
    const st_wgpu_table *call = &device->connection->library.call;
    st_device_info *info = &device->info;
    char driver[40], maker[24];
    WGPULimits has = WGPU_LIMITS_INIT;
    call->AdapterGetLimits(device->adapter, &has);
    /* Metal limits each pipeline's threads by its registers, and silently skips a dispatch that has more (gfx-rs/wgpu#9176). */
    if (is_metal(adapter)) has.maxComputeInvocationsPerWorkgroup = has.maxComputeWorkgroupSizeX = FLOOR_INVOCATIONS;
    const WGPULimits defaults = WGPU_LIMITS_INIT;
    device->wanted = defaults;
    if (!settings->floor_limits) want_limits(&has, &device->wanted);
    device->subgroups = !settings->no_subgroups && call->AdapterHasFeature(device->adapter, (WGPUFeatureName)WGPUNativeFeature_Subgroup);
    snprintf(info->backend, sizeof info->backend, "%s", is_metal(adapter) ? "mps" : "wgpu");
    snprintf(info->id, sizeof info->id, "%s:%d", info->backend, number);
    device->pci = adapter->vendorID > 0xffff ? 0 : adapter->vendorID << 16 | (adapter->deviceID & 0xffff); /* greater: not PCI's numbers */
    copy_text(info->name, sizeof info->name, adapter->device);
    copy_text(driver, sizeof driver, adapter->description);
    copy_text(maker, sizeof maker, adapter->vendor);
    snprintf(info->driver, sizeof info->driver, "%s, %s %x:%x", driver[0] != '\0' ? driver : maker, interface_of(adapter->backendType),
             adapter->vendorID, adapter->deviceID);
    info->available = 1;
    device->is_discrete = adapter->adapterType == WGPUAdapterType_DiscreteGPU;
    info->software = adapter->adapterType == WGPUAdapterType_CPU;
    info->caps = (st_device_caps){
        .struct_size = sizeof info->caps,
        .backend = is_metal(adapter) ? ST_BACKEND_MPS : ST_BACKEND_WGPU,
        .subgroup = device->subgroups,
        .lanes = usual_lanes(adapter, info->name),
        .max_workgroup = settings->floor_limits ? FLOOR_INVOCATIONS : (int32_t)has.maxComputeInvocationsPerWorkgroup,
        .shared_mem = settings->floor_limits ? FLOOR_SHARED : (int64_t)has.maxComputeWorkgroupStorageSize};
    if (info->software) add_processors(&info->caps);
}

struct listed {
    WGPUAdapter adapter;
    WGPUAdapterInfo info;
};

/* All adapters, those of hardware first, otherwise in wgpu-native's order. */
static void enumerate(const st_wgpu_connection *connection, struct listed *all, WGPUAdapter *adapters, size_t count) {
    const st_wgpu_table *call = &connection->library.call;
    const WGPUInstanceEnumerateAdapterOptions options = {.backends = PRIMARY};
    call->InstanceEnumerateAdapters(connection->instance, &options, adapters);
    for (size_t i = 0; i < count; i++) {
        struct listed entry = {.adapter = adapters[i]};
        call->AdapterGetInfo(entry.adapter, &entry.info);
        size_t at = i;
        for (; at > 0 && order_of(all[at - 1].info.adapterType) > order_of(entry.info.adapterType); at--) all[at] = all[at - 1];
        all[at] = entry;
    }
}

/* Makes devices of the first, and lets the others go. */
static st_status keep_first(st_wgpu_connection *connection, const st_wgpu_settings *settings, struct listed *all, size_t found,
                            st_wgpu_device *devices[ST_WGPU_MOST_ADAPTERS], int32_t *count) {
    const st_wgpu_table *call = &connection->library.call;
    st_status status = ST_OK;
    int32_t numbers[2] = {0}; /* each kind counts its own */
    for (size_t i = 0; i < found; i++) {
        const int kept = status == ST_OK && i < ST_WGPU_MOST_ADAPTERS;
        if (kept) status = st_wgpu_device_new(&connection->host, connection, settings, &devices[i]);
        if (kept && status == ST_OK) {
            devices[i]->adapter = all[i].adapter;
            describe(devices[i], settings, &all[i].info, numbers[is_metal(&all[i].info)]++);
            *count = (int32_t)i + 1;
        } else {
            call->AdapterRelease(all[i].adapter);
        }
        call->AdapterInfoFreeMembers(all[i].info);
    }
    return status;
}

static st_status list(st_wgpu_connection *connection, const st_wgpu_settings *settings,
                      st_wgpu_device *devices[ST_WGPU_MOST_ADAPTERS], int32_t *count, int32_t *more) {
    const WGPUInstanceEnumerateAdapterOptions options = {.backends = PRIMARY};
    const size_t found = connection->library.call.InstanceEnumerateAdapters(connection->instance, &options, NULL);
    const size_t bytes = found * (sizeof(struct listed) + sizeof(WGPUAdapter));
    if (found == 0) return st_fail(ST_E_DEVICE, "no Vulkan, Metal or DX12 driver found: wgpu-native lists no adapter (" DRIVER_ADVICE ")");
    struct listed *all = st_allocate_zeroed(&connection->host, bytes);
    if (all == NULL) return st_fail(ST_E_MEMORY, "no memory for a list of %zu adapters", found);
    enumerate(connection, all, (WGPUAdapter *)(all + found), found);
    const st_status status = keep_first(connection, settings, all, found, devices, count);
    *more = (int32_t)found - *count;
    st_release(&connection->host, all, bytes);
    return status;
}

#ifdef _WIN32
/*
 * wgpu-native would load these DLLs by name, and so also from the working directory. A backend whose DLL is missing is left out. Direct3D
 * 12 needs DXC, because the default compiler, FXC, rejects most kernels' barriers.
 */
static void locate_dlls(WGPUInstanceExtras *extras, char dxc[PATH_MAX]) {
    char vulkan[PATH_MAX];
    if (dlopen("vulkan-1.dll", RTLD_NODELETE) == NULL && !(st_find_dll("vulkan-1.dll", vulkan) && dlopen(vulkan, RTLD_NODELETE) != NULL))
        extras->backends &= ~WGPUInstanceBackend_Vulkan;
    if (st_find_dll("dxcompiler.dll", dxc)) {
        extras->dx12ShaderCompiler = WGPUDx12Compiler_Dxc;
        extras->dxcPath = (WGPUStringView){dxc, WGPU_STRLEN};
    } else {
        extras->backends &= ~WGPUInstanceBackend_DX12;
    }
}
#endif

st_status st_wgpu_adapters_find(const st_host *host, const st_wgpu_settings *settings,
                                st_wgpu_device *devices[ST_WGPU_MOST_ADAPTERS], int32_t *count, int32_t *more) {
    st_wgpu_connection *connection;
    *count = *more = 0;
    st_status status = st_wgpu_connection_open(host, settings->library, &connection);
    if (status != ST_OK) return status;
    WGPUInstanceExtras extras = {.chain = {.sType = (WGPUSType)WGPUSType_InstanceExtras}, .backends = PRIMARY};
#ifdef _WIN32
    char dxc[PATH_MAX];
    locate_dlls(&extras, dxc);
#endif
    const WGPUInstanceDescriptor descriptor = {.nextInChain = &extras.chain};
    connection->instance = connection->library.call.CreateInstance(&descriptor);
    status = connection->instance == NULL ? st_fail(ST_E_DEVICE, "wgpu-native cannot start") : list(connection, settings, devices, count, more);
    if (status != ST_OK)
        while (*count > 0) st_wgpu_device_close(devices[--*count]);
    st_wgpu_connection_drop(connection);
    return status;
}

uint32_t st_wgpu_device_pci(const st_wgpu_device *device) { return device->pci; }
