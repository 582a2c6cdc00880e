/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_library.c - locates the NVIDIA and AMD libraries and resolves their symbols. */
#define _GNU_SOURCE /* RTLD_NODELETE, dladdr */
#include "simt/native/simt_library.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "gpu/device/site_packages.h"

/*
 * Stores the address of a symbol in the function pointer at `function`, and returns whether the symbol exists. It uses memcpy because ISO C
 * cannot convert an object pointer to a function pointer. POSIX guarantees that both have the same representation.
 */
static int find(void *handle, const char *name, void *function) {
    void *const symbol = dlsym(handle, name);
    memcpy(function, &symbol, sizeof symbol);
    return symbol != NULL;
}

/* Resolves one entry of a function table by its NVIDIA symbol. If the library lacks that symbol, sets `missing` to its name. */
#define FIND(result, member, symbol, hip, arguments)                                                                                       \
    if (!find(handle, #symbol, &table->member)) missing = #symbol;

static const char *fill_cuda(void *handle, st_cuda_table *table) {
    const char *missing = NULL;
    ST_CUDA_FUNCTIONS(FIND)
    return missing;
}

static const char *fill_nvml(void *handle, st_nvml_table *table) {
    const char *missing = NULL;
    ST_NVML_FUNCTIONS(FIND)
    return missing;
}

static const char *fill_nvrtc(void *handle, st_nvrtc_table *table) {
    const char *missing = NULL;
    ST_NVRTC_FUNCTIONS(FIND)
    return missing;
}
#undef FIND

/* Resolves one entry of a function table by its HIP symbol, in the same way. Entries without a HIP symbol are skipped. */
#define FIND(result, member, symbol, hip, arguments)                                                                                       \
    if (#hip[0] != '\0' && !find(handle, #hip, &table->member)) missing = #hip;

static const char *fill_hip(void *handle, st_cuda_table *table) {
    const char *missing = NULL;
    ST_CUDA_FUNCTIONS(FIND)
    return missing;
}

/*
 * Resolves the functions that only HIP has, and returns the name of a missing one, or NULL. A newer HIP may export hipGetDeviceProperties
 * only under a name that includes the version of its struct, hipGetDevicePropertiesR0600.
 */
static const char *fill_hip_only(void *handle, st_hip_table *table) {
    const char *missing = NULL;
    ST_HIP_FUNCTIONS(FIND)
    return missing != NULL && table->device_facts == NULL && table->host_make != NULL &&
                   find(handle, "hipGetDevicePropertiesR0600", &table->device_facts)
               ? NULL
               : missing;
}

static const char *fill_hiprtc(void *handle, st_nvrtc_table *table) {
    const char *missing = NULL;
    ST_NVRTC_FUNCTIONS(FIND)
    return missing;
}
#undef FIND

static void *open_library(const char *name) { return dlopen(name, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE); }

/*
 * Opens the library at `path`, which the user gave in the option or environment variable `names`. If path is NULL, succeeds and sets
 * *handle to NULL. The path "none" disables the library.
 */
static st_status open_named(const char *path, const char *names, const char *library, void **handle) {
    *handle = NULL;
    if (path == NULL) return ST_OK;
    if (strcmp(path, "none") == 0) return st_fail(ST_E_DEVICE, "%s is none, so %s is not loaded", names, library);
    *handle = open_library(path);
    if (*handle != NULL) return ST_OK;
    const char *why = dlerror();
    return st_fail(ST_E_DEVICE, "%s: %.140s", names, why == NULL ? path : why);
}

static st_status open_driver(const st_simt_settings *settings, st_simt_library *library) {
    void *handle;
    library->name = "CUDA";
    const st_status status = open_named(settings->cuda_library, "cuda_library (ST_CUDA_LIBRARY)", "libcuda", &handle);
    if (status != ST_OK) return status;
    if (handle == NULL) handle = open_library("libcuda.so.1");
    if (handle == NULL) return st_fail(ST_E_DEVICE, "libcuda.so.1 not found: install NVIDIA's driver (Debian: nvidia-driver)");
    const char *missing = fill_cuda(handle, &library->cuda);
    if (missing != NULL)
        return st_fail(ST_E_DEVICE, "libcuda has no %s: a driver for CUDA 12 or later has it (Debian: nvidia-driver)", missing);
    if (!find(handle, "cuEventElapsedTime_v2", &library->event_elapsed)) find(handle, "cuEventElapsedTime", &library->event_elapsed);
    library->is_emulator = dlsym(handle, "hipInit") != NULL;
    void *lister = dlsym(handle, "nvmlInit_v2") != NULL ? handle : open_library("libnvidia-ml.so.1");
    if (lister == NULL)
        return st_fail(ST_E_DEVICE, "libnvidia-ml.so.1, which lists GPUs, not found: install NVIDIA's driver (containers: "
                                    "NVIDIA_DRIVER_CAPABILITIES=compute,utility)");
    missing = fill_nvml(lister, &library->nvml);
    return missing == NULL ? ST_OK : st_fail(ST_E_DEVICE, "libnvidia-ml has no %s: a driver for CUDA 12 or later has it", missing);
}

static st_status make(const st_host *host, const st_simt_settings *settings, st_status (*open)(const st_simt_settings *, st_simt_library *),
                      st_simt_library **out) {
    st_simt_library *library = st_allocate_zeroed(host, sizeof *library);
    *out = NULL;
    if (library == NULL) return st_fail(ST_E_MEMORY, "no memory for the driver's functions");
    library->host = *host;
    atomic_store(&library->users, 1);
    st_status status = open(settings, library);
    if (status == ST_OK && settings->cache != NULL) {
        library->cache = st_allocate(host, strlen(settings->cache) + 1);
        if (library->cache == NULL) status = st_fail(ST_E_MEMORY, "no memory for the path of the folder of kernels");
        if (library->cache != NULL) memcpy(library->cache, settings->cache, strlen(settings->cache) + 1);
    }
    if (status == ST_OK)
        *out = library;
    else
        st_simt_library_drop(library);
    return status;
}

st_status st_simt_library_open(const st_host *host, const st_simt_settings *settings, st_simt_library **library) {
    return make(host, settings, open_driver, library);
}

void st_simt_library_drop(st_simt_library *library) {
    const st_host host = library->host;
    if (atomic_fetch_sub(&library->users, 1) > 1) return;
    if (library->cache != NULL) st_release(&host, library->cache, strlen(library->cache) + 1);
    st_release(&host, library, sizeof *library);
}

/* ---- NVRTC -------------------------------------------------------------------------------------------------------- */

/*
 * The newest first, each with the lowest compute capability that it has code for (release notes of CUDA 13.0). A later CUDA brings another
 * number, which joins here when its kernels were compiled and compared.
 */
static const struct {
    int major, lowest;
    const char *name, *package, *in_package, *debian;
} known[ST_SIMT_COMPILERS] = {
    {13, 75, "libnvrtc.so.13", "nvidia-cuda-nvrtc", "nvidia/cu13/lib/libnvrtc.so.13", ""},
    {12, 0, "libnvrtc.so.12", "nvidia-cuda-nvrtc-cu12", "nvidia/cuda_nvrtc/lib/libnvrtc.so.12", " (Debian: libnvrtc12)"}};

/*
 * NVRTC opens its builtins by their bare name, and some of its packages have no RUNPATH to find them (NVIDIA/cuda-python#792). A library
 * that is already loaded matches by its name. If there is none beside NVRTC, the system's loader may still find it.
 */
static void load_builtins(void *nvrtc, int major, int minor) {
    char path[PATH_MAX];
    Dl_info library;
    if (dladdr(dlsym(nvrtc, "nvrtcVersion"), &library) == 0) return;
    const char *slash = strrchr(library.dli_fname, '/');
    if (slash == NULL) return;
    const int length = (int)(slash - library.dli_fname);
    if (snprintf(path, sizeof path, "%.*s/libnvrtc-builtins.so.%d.%d", length, library.dli_fname, major, minor) < PATH_MAX)
        (void)open_library(path);
}

static int open_copy(const char *path, void *handle) {
    *(void **)handle = open_library(path);
    return *(void **)handle != NULL;
}

static st_status open_nvrtc(void *handle, st_simt_compiler *compiler) {
    const char *missing = fill_nvrtc(handle, &compiler->call);
    if (missing != NULL) return st_fail(ST_E_DEVICE, "libnvrtc has no %s: version 12 or later has it", missing);
    if (compiler->call.version(&compiler->major, &compiler->minor) != 0)
        return st_fail(ST_E_DEVICE, "libnvrtc does not report its version");
    find(handle, "nvrtcSetFlowCallback", &compiler->set_flow_callback);
    load_builtins(handle, compiler->major, compiler->minor);
    compiler->name = "NVRTC";
    return ST_OK;
}

static st_status find_named(const char *path, st_simt_compiler *compiler) {
    void *handle;
    if (compiler->name != NULL) return ST_OK;
    const st_status status = open_named(path, "nvrtc_library (ST_NVRTC_LIBRARY)", "libnvrtc", &handle);
    return status == ST_OK ? open_nvrtc(handle, compiler) : status;
}

st_status st_simt_library_find_compiler(const st_simt_settings *settings, int driver_major, int capability, st_simt_library *library,
                                        const st_simt_compiler **compiler) {
    int newest = ST_SIMT_COMPILERS - 1; /* of those that would do */
    *compiler = library->compilers;
    if (settings->nvrtc_library != NULL) return find_named(settings->nvrtc_library, library->compilers);
    for (int i = ST_SIMT_COMPILERS - 1; i >= 0; i--)
        if (known[i].major <= driver_major && (capability == 0 || capability >= known[i].lowest)) newest = i;
    for (int i = newest; i < ST_SIMT_COMPILERS; i++) {
        *compiler = &library->compilers[i];
        if ((*compiler)->name != NULL) return ST_OK;
        void *handle = NULL;
        if (!st_site_packages_search(known[i].in_package, open_copy, &handle)) handle = open_library(known[i].name);
        if (handle != NULL) return open_nvrtc(handle, &library->compilers[i]);
    }
    return st_fail(ST_E_DEVICE,
                   "no %s, which compiles kernels for this GPU: pip install %s; outside that Python environment, also set "
                   "ST_NVRTC_LIBRARY%s",
                   known[newest].name, known[newest].package, known[newest].debian);
}

/* ---- HIP ---------------------------------------------------------------------------------------------------------- */

/*
 * The names to try for HIP, in order: versioned names from the newest down, the unversioned name that development packages and PyTorch use,
 * and ROCm's default installation path.
 */
static const char *const hip_names[] = {
    "libamdhip64.so.8", "libamdhip64.so.7", "libamdhip64.so.6", "libamdhip64.so.5", "libamdhip64.so", "/opt/rocm/lib/libamdhip64.so", NULL};

/* The first of the names under which the process has loaded a library, or NULL. */
static const char *first_loaded(const char *const *names) {
    for (; *names != NULL; names++) {
        void *handle = dlopen(*names, RTLD_LAZY | RTLD_LOCAL | RTLD_NOLOAD);
        if (handle == NULL) continue;

        dlclose(handle);
        return *names;
    }
    return NULL;
}

const char *st_simt_loaded_hip(void) { return first_loaded(hip_names); }

/* A loaded library goes before all others: PyTorch brings its own, and pointers and streams belong to the copy that made them. */
static void *open_newest_of(const char *const *names) {
    const char *loaded = first_loaded(names);
    void *handle = loaded != NULL ? open_library(loaded) : NULL;
    while (handle == NULL && *names != NULL) handle = open_library(*names++);
    return handle;
}

/* Finds the file of a loaded HIP, with symbolic links resolved. Returns 0 if that fails. */
static int find_hip_file(void *runtime, char path[PATH_MAX]) {
    Dl_info library;
    return dladdr(dlsym(runtime, "hipInit"), &library) != 0 && realpath(library.dli_fname, path) != NULL;
}

/* Reads HIP's version from the library's file name, such as libamdhip64.so.6.2.60204. Querying HIP for it would initialize HIP. */
static void read_version(void *handle, char version[24]) {
    char path[PATH_MAX];
    const char *found = find_hip_file(handle, path) ? strstr(path, ".so.") : NULL;
    if (found != NULL) snprintf(version, 24, "%.20s", found + 4);
}

/* The compiler in the runtime's directory belongs to it, and the loader may not search there, as with a wheel. */
static void *open_hiprtc(void *runtime) {
    static const char *const names[] = {
        "libhiprtc.so.8", "libhiprtc.so.7", "libhiprtc.so.6", "libhiprtc.so", "/opt/rocm/lib/libhiprtc.so", NULL};
    char path[PATH_MAX];
    void *handle = NULL;
    if (find_hip_file(runtime, path)) {
        char *const file = strrchr(path, '/') + 1;
        for (const char *const *name = names; handle == NULL && **name != '/'; name++) {
            snprintf(file, sizeof path - (size_t)(file - path), "%s", *name);
            handle = open_library(path);
        }
    }
    return handle != NULL ? handle : open_newest_of(names);
}

/* Loads HIP and its compiler, HIPRTC. Up to ROCm 6, libamdhip64 contains the compiler. Later versions need libhiprtc. */
static st_status open_hip(const st_simt_settings *settings, st_simt_library *library) {
    void *handle;
    library->name = "HIP";
    library->is_hip = 1;
    const st_status status = open_named(settings->hip_library, "ST_HIP_LIBRARY", "libamdhip64", &handle);
    if (status != ST_OK) return status;
    if (handle == NULL) handle = open_newest_of(hip_names);
    if (handle == NULL) return st_fail(ST_E_DEVICE, "libamdhip64.so not found: install AMD's ROCm (Debian: libamdhip64-5)");
    const char *missing = fill_hip(handle, &library->cuda);
    if (missing == NULL) missing = fill_hip_only(handle, &library->hip);
    if (missing != NULL) return st_fail(ST_E_DEVICE, "libamdhip64 has no %s: ROCm 5.1 or later has it (Debian: libamdhip64-5)", missing);
    find(handle, "hipEventElapsedTime", &library->event_elapsed);
    read_version(handle, library->version);
    library->is_emulator = dlsym(handle, "nvmlInit_v2") != NULL;
    if (dlsym(handle, "hiprtcCreateProgram") == NULL) handle = open_hiprtc(handle);
    if (handle == NULL)
        return st_fail(ST_E_DEVICE, "no libhiprtc.so, which compiles kernels: install AMD's ROCm (package hip-runtime-amd)");
    st_simt_compiler *compiler = library->compilers;
    compiler->name = "HIPRTC";
    missing = fill_hiprtc(handle, &compiler->call);
    if (missing != NULL) return st_fail(ST_E_DEVICE, "libhiprtc has no %s: ROCm 5.1 or later has it", missing);
    if (compiler->call.version(&compiler->major, &compiler->minor) != 0)
        return st_fail(ST_E_DEVICE, "libhiprtc does not report its version");
    return ST_OK;
}

st_status st_simt_library_open_hip(const st_host *host, const st_simt_settings *settings, st_simt_library **library) {
    return make(host, settings, open_hip, library);
}
