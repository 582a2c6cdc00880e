/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* library.c - finds wgpu-native and its functions. */
#define _GNU_SOURCE /* RTLD_DEFAULT */
#include "wgpu/native/library.h"

#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "gpu/device/site_packages.h"

#ifdef _WIN32
#define NAME "wgpu_native"
#define ADVICE "put " RELEASE_FILE " beside the program, or set ST_WGPU_LIBRARY; it needs the Visual C++ Redistributable"
#else
#define NAME "libwgpu_native"
#define ADVICE "pip install 'wgpu==" ST_WGPU_PACKAGE ".*' provides it; outside that Python environment, also set ST_WGPU_LIBRARY"
#endif

#if defined(_WIN32)
#define SUFFIX ".dll"
#elif defined(__APPLE__)
#define SUFFIX ".dylib"
#else
#define SUFFIX ".so"
#endif

#define RELEASE_FILE NAME "-release" SUFFIX /* its name in wheels */

/* ISO C has no conversion between the two kinds of pointers; POSIX says that their representations agree. */
static int find(void *handle, const char *name, void *function) {
    void *const symbol = dlsym(handle, name);
    memcpy(function, &symbol, sizeof symbol);
    return symbol != NULL;
}

static st_status fill(void *handle, st_wgpu_table *table) {
    const char *missing = NULL;
    if (!find(handle, "wgpuGetVersion", &table->GetVersion))
        return st_fail(ST_E_DEVICE, "the library is not wgpu-native: it has no wgpuGetVersion; check ST_WGPU_LIBRARY");
    /* The numbers behind names in webgpu.h change from one version to the next. */
    const uint32_t version = table->GetVersion();
    if (version >> 24 != ST_WGPU)
        return st_fail(ST_E_DEVICE, "wgpu-native is version %u.%u.%u; this build needs %d (pip install 'wgpu==" ST_WGPU_PACKAGE ".*')",
                       version >> 24, version >> 16 & 255, version >> 8 & 255, ST_WGPU);
#define FIND(function) \
    if (!find(handle, "wgpu" #function, &table->function)) missing = "wgpu" #function;
    ST_WGPU_FUNCTIONS(FIND)
#undef FIND
    return missing == NULL ? ST_OK : st_fail(ST_E_DEVICE, "wgpu-native has no %s, which this build needs", missing);
}

static st_status load(const char *origin, const char *path, st_wgpu_library *library) {
    library->handle = dlopen(path, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    if (library->handle == NULL) {
        const char *why = dlerror();
        return st_fail(ST_E_DEVICE, "%s: %.150s", origin, why == NULL ? path : why);
    }
    const st_status status = fill(library->handle, &library->call);
    if (status != ST_OK) st_wgpu_library_close(library);
    return status;
}

typedef struct search {
    st_wgpu_library *library;
    char first_error[192]; /* why the preferred copy was rejected; empty if no copy was found */
} search;

static int try_copy(const char *path, void *user) {
    search *state = user;
    if (load("wgpu-native", path, state->library) == ST_OK) return 1;
    if (state->first_error[0] == '\0') snprintf(state->first_error, sizeof state->first_error, "%.190s", st_last_message());
    return 0;
}

/* Tries a name that the system's loader resolves. Absence is no error. */
static int try_name(const char *name, search *state) {
    void *handle = dlopen(name, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
    if (handle == NULL) return 0;
    const int is_loaded = try_copy(name, state);
    dlclose(handle);
    return is_loaded;
}

static st_status load_default(st_wgpu_library *library) {
    search state = {.library = library};
    if (dlsym(RTLD_DEFAULT, "wgpuGetVersion") != NULL) return fill(RTLD_DEFAULT, &library->call);
    if (st_site_packages_search("spiraltorch/" RELEASE_FILE, try_copy, &state) ||
        st_site_packages_search("wgpu/resources/" RELEASE_FILE, try_copy, &state) || try_name(NAME SUFFIX, &state) ||
        try_name(RELEASE_FILE, &state))
        return ST_OK;
    if (state.first_error[0] != '\0') return st_fail(ST_E_DEVICE, "%s", state.first_error);
    return st_fail(ST_E_DEVICE, "no " NAME SUFFIX " found: " ADVICE);
}

st_status st_wgpu_library_open(const char *path, st_wgpu_library *library) {
    memset(library, 0, sizeof *library);
    if (path == NULL) return load_default(library);
    if (strcmp(path, "none") == 0) return st_fail(ST_E_DEVICE, "wgpu_library (ST_WGPU_LIBRARY) is none, so wgpu-native is not loaded");
    return load("wgpu_library (ST_WGPU_LIBRARY)", path, library);
}

void st_wgpu_library_close(st_wgpu_library *library) {
    if (library->handle != NULL) dlclose(library->handle);
    library->handle = NULL;
}
