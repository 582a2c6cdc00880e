/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_library.h - loads the NVIDIA or AMD driver, management and compiler libraries at run time. */
#ifndef ST_BACKENDS_SIMT_NATIVE_SIMT_LIBRARY_H
#define ST_BACKENDS_SIMT_NATIVE_SIMT_LIBRARY_H

#include <stdatomic.h>

#include "simt/driver.h"
#include "simt/simt_settings.h"
#include "spiraltorch/host.h"
#include "spiraltorch/status.h"

/* A loaded compiler. */
typedef struct st_simt_compiler {
    const char *name; /* "NVRTC" or "HIPRTC"; NULL if not loaded */
    int major, minor;
    st_nvrtc_table call;
    int (*set_flow_callback)(void *program, int (*cancels)(void *payload, void *reserved), void *payload); /* NULL before NVRTC 12.8 */
} st_simt_compiler;

/* The number of NVRTC versions that a process may need. Each supports only some GPUs. */
enum { ST_SIMT_COMPILERS = 2 };

/* Shared by the devices that were discovered together, and freed with the last of them. */
typedef struct st_simt_library {
    st_host host;
    _Atomic int32_t users;
    const char *name; /* "CUDA" or "HIP" */
    int32_t is_hip;
    int32_t is_emulator; /* it has the functions of both vendors, so its GPUs are not those that Linux lists */
    char version[24];    /* HIP's version, such as "6.2.60204"; "" if unknown */
    st_cuda_table cuda;  /* also holds the HIP equivalents, if any */
    int (*event_elapsed)(float *milliseconds, void *start, void *end); /* NULL if the driver lacks it, since only tuning needs it */
    st_hip_table hip;
    st_nvml_table nvml;
    st_simt_compiler compilers[ST_SIMT_COMPILERS]; /* HIP uses only the first */
    char *cache;                                   /* st_simt_settings.cache, or NULL */
} st_simt_library;

/*
 * Loads the driver and NVML without initializing CUDA. st_simt_library_find_compiler loads the compilers. Errors: ST_E_MEMORY, or
 * ST_E_DEVICE with a message for the device list that says what to install.
 */
st_status st_simt_library_open(const st_host *host, const st_simt_settings *settings, st_simt_library **library);

/*
 * Loads the NVRTC that the settings name. By default, loads the newest one that supports the compute capability (such as 75; 0 if unknown)
 * and whose major version does not exceed the driver's. ST_E_DEVICE as above. Not thread-safe.
 */
st_status st_simt_library_find_compiler(const st_simt_settings *settings, int driver_major, int capability, st_simt_library *library,
                                        const st_simt_compiler **compiler);

/* Returns the name under which this process has already loaded HIP, or NULL. It neither loads nor initializes HIP. */
const char *st_simt_loaded_hip(void);

/* Loads HIP and its compiler without initializing them. Errors as above. */
st_status st_simt_library_open_hip(const st_host *host, const st_simt_settings *settings, st_simt_library **library);

/* Releases a reference. The libraries stay mapped, because threads that called them may still depend on them. */
void st_simt_library_drop(st_simt_library *library);

#endif
