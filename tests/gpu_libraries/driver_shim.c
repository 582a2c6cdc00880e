/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * driver_shim.c - what JAX, Numba and CuPy need of CUDA beyond the emulator and torch_cuda/runtime_shim.c. conftest.py links the two shims,
 * and forwards all other names of CUDA's headers to the emulator. Those that it lacks succeed, and so the libraries' own kernels do
 * nothing.
 *
 * Trailing arguments that are not read are left out.
 */
#define _GNU_SOURCE /* gettid, RTLD_DEFAULT */
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../support/deadline.h"
#include "../torch_cuda/driver_calls.h"

enum { VERSION = 13020, MEMORY_BYTES = 1 << 28, NOT_SUPPORTED = 3, POLL_MICROSECONDS = 1000 };

static int succeed(void) { return 0; }

driver_function emulated_or_ignored(const char *name) {
    char second[128];
    snprintf(second, sizeof second, "%s_v2", name);
    if (find(name) != NULL) return find(name);
    return find(second) != NULL ? find(second) : succeed;
}

/* ---- finding functions, devices and contexts ------------------------------------------------------------------------ */

/* Returns a function's second version, unless the caller's CUDA is older than that. */
int cuGetProcAddress_v2(const char *name, void **function, int version, uint64_t flags, int *is_missing) {
    static const char late_changes[] = "cuCtxGetDevice cuCtxSynchronize cuStreamGetCtx cuLaunchHostFunc cuEventElapsedTime";
    char second[128];
    snprintf(second, sizeof second, "%s_v2", name);
    *function = version < 12050 && strstr(late_changes, name) != NULL ? NULL : dlsym(RTLD_DEFAULT, second);
    if (*function == NULL) *function = dlsym(RTLD_DEFAULT, name);
    if (is_missing != NULL) *is_missing = *function == NULL;
    return 0;
}

/* The driver's private interface, which cuDNN asks for. */
int cuGetExportTable(void) { return ST_CUDA_INVALID_VALUE; }

int cuDeviceGetAttribute(int *value, int attribute, int device) {
    /* By CUdevice_attribute: the limits of blocks, grids and multiprocessors, clocks, unified addressing, and virtual memory for JAX. */
    static const int values[] = {[2] = 1024,    [3] = 1024,     [4] = 64,       [5] = INT32_MAX, [6] = 65535, [7] = 65535,
                                 [12] = 65536,  [13] = 1000000, [36] = 1000000, [37] = 128,      [39] = 2048, [41] = 1,
                                 [81] = 233472, [82] = 65536,   [102] = 1,      [106] = 32};
    if (CALL(cuDeviceGetAttribute, value, attribute, device) != 0)
        *value = (size_t)attribute < sizeof values / sizeof *values ? values[attribute] : 0;
    return 0;
}

int cuCtxGetDevice_v2(int *device, void *context) {
    if (context != NULL) CALL(cuCtxPushCurrent_v2, context);
    const int error = CALL(cuCtxGetDevice, device);
    if (context != NULL) CALL(cuCtxPopCurrent_v2, NULL);
    return error;
}

SUCCEEDS(cuDriverGetVersion, (int *version), *version = VERSION)
SUCCEEDS(cuDeviceGetName, (char *name, int bytes), snprintf(name, (size_t)bytes, "Test GPU"))
SUCCEEDS(cuDeviceGetPCIBusId, (char *id, int bytes, int device), snprintf(id, (size_t)bytes, "0000:%02d:00.0", device + 1))
SUCCEEDS(cuCtxGetStreamPriorityRange, (int *least, int *greatest), *least = 0; *greatest = -5)
const char *cudaGetErrorName(void) { return "an error"; }
const char *cudaGetErrorString(void) { return "an error"; }

/* JAX does not start without NVML. */
const char *nvmlErrorString(void) { return "not supported"; }
SUCCEEDS(nvmlInit_v2, (void), )
SUCCEEDS(nvmlShutdown, (void), )
int nvmlDeviceGetHandleByPciBusId_v2(void) { return NOT_SUPPORTED; }
int nvmlDeviceGetNvLinkCapability(void) { return NOT_SUPPORTED; }
int nvmlDeviceGetCurrPcieLinkWidth(void) { return NOT_SUPPORTED; }
int nvmlDeviceGetCurrPcieLinkGeneration(void) { return NOT_SUPPORTED; }
int nvmlDeviceGetGpuFabricInfoV(void) { return NOT_SUPPORTED; }
int nvmlSystemGetDriverVersion(void) { return NOT_SUPPORTED; }

/* ---- memory --------------------------------------------------------------------------------------------------------- */

static int finish_default_stream(int error) { return error != 0 ? error : CALL(cuStreamSynchronize, NULL); }

int cuMemcpyHtoD_v2(void *to, void *from, size_t bytes) { return finish_default_stream(CALL(cuMemcpyHtoDAsync_v2, to, from, bytes)); }
int cuMemcpyDtoH_v2(void *to, void *from, size_t bytes) { return finish_default_stream(CALL(cuMemcpyDtoHAsync_v2, to, from, bytes)); }
int cuMemcpyDtoD_v2(void *to, void *from, size_t bytes) { return CALL(cuMemcpyAsync, to, from, bytes); }
int cuMemHostAlloc(void **memory, size_t bytes) { return CALL(cuMemAllocHost_v2, memory, bytes); }

int cuPointerGetAttribute(void *value, int attribute, void *pointer) {
    enum { CONTEXT = 1 };
    int device = -1;
    if (attribute != CONTEXT) return CALL(cuPointerGetAttributes, 1, &attribute, &value, pointer);
    cuPointerGetAttribute(&device, ST_CUDA_POINTER_ORDINAL, pointer);
    return CALL(cuDevicePrimaryCtxRetain, value, device);
}

int cuMemGetAddressRange_v2(void **start, size_t *bytes, void *pointer) {
    if (start != NULL) cuPointerGetAttribute(start, ST_CUDA_POINTER_RANGE_START, pointer);
    return bytes == NULL ? 0 : cuPointerGetAttribute(bytes, ST_CUDA_POINTER_RANGE_SIZE, pointer);
}

/* JAX maps virtual memory. Here the reservation already is the memory. */
int cuMemAddressReserve(void **memory, size_t bytes) { return CALL(cuMemAlloc_v2, memory, bytes); }
int cuMemAddressFree(void *memory) { return CALL(cuMemFree_v2, memory); }
SUCCEEDS(cuMemCreate, (uint64_t *handle), static _Atomic uint64_t last; *handle = ++last)
SUCCEEDS(cuMemGetAllocationGranularity, (size_t *bytes), *bytes = 256)
SUCCEEDS(cuDeviceTotalMem_v2, (size_t *bytes), *bytes = MEMORY_BYTES)
SUCCEEDS(cuMemGetInfo_v2, (size_t *available, size_t *total), *available = *total = MEMORY_BYTES)

/* ---- streams -------------------------------------------------------------------------------------------------------- */

/* JAX has threads that wait for its streams, which on the emulator runs their work. While this is set, that work seems to take long. */
_Atomic int is_busy;

static void wait_while_busy(void) { ST_WAIT_UNTIL(!is_busy || gettid() == getpid(), usleep(POLL_MICROSECONDS)); }

int cuEventSynchronize(void *event) { return wait_while_busy(), CALL(cuEventSynchronize, event); }
int cuEventQuery(void *event) { return wait_while_busy(), CALL(cuEventQuery, event); }
int cuStreamSynchronize(void *stream) { return wait_while_busy(), CALL(cuStreamSynchronize, stream); }
int cuStreamQuery(void *stream) { return cuStreamSynchronize(stream); }
int cuCtxSynchronize(void) { return cuStreamSynchronize(NULL); }
int cuCtxSynchronize_v2(void) { return cuStreamSynchronize(NULL); }
int cuStreamCreateWithPriority(void **stream, unsigned flags) { return CALL(cuStreamCreate, stream, flags); }
int cuStreamGetCtx(void *stream, void **context) { return CALL(cuCtxGetCurrent, context); }
SUCCEEDS(cuStreamGetFlags, (void *stream, unsigned *flags), *flags = 0)

typedef struct host_call {
    void *context, *event, *argument;
    void (*function)(void *argument);
    pthread_t earlier; /* 0 for the first */
} host_call;

static void *run_host_call(void *given) {
    host_call *call = given;
    if (call->earlier != 0) pthread_join(call->earlier, NULL);
    CALL(cuCtxSetCurrent, call->context);
    cuEventSynchronize(call->event);
    call->function(call->argument);
    free(call);
    return NULL;
}

/* Each host function has a thread, which waits for the one before it, and then for the stream. */
int cuLaunchHostFunc(void *stream, void (*function)(void *argument), void *argument) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static pthread_t last;
    host_call *call = malloc(sizeof *call);
    if (call == NULL) return ST_CUDA_OUT_OF_MEMORY;
    pthread_mutex_lock(&lock);
    *call = (host_call){.argument = argument, .function = function, .earlier = last};
    CALL(cuCtxGetCurrent, &call->context);
    CALL(cuEventCreate, &call->event, ST_CUDA_EVENT_NO_TIMING);
    CALL(cuEventRecord, call->event, stream);
    if (pthread_create(&last, NULL, run_host_call, call) != 0) abort();
    pthread_mutex_unlock(&lock);
    return 0;
}
