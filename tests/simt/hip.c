/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hip.c - the same GPU by HIP's names, and what HIP does in another way. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "block.h"
#include "stand_in.h"

#pragma GCC visibility push(default)
#define PROTOTYPE(result, member, symbol, hip, arguments) result hip arguments;
ST_HIP_FUNCTIONS(PROTOTYPE)
#undef PROTOTYPE

/* As HIP 7 does it: a thread's last error stays until it is asked for. What is not ready is none. */
static _Thread_local int last_error;

static int kept(int error) {
    if (error != 0 && error != ST_CUDA_NOT_READY) last_error = error;
    return error;
}

/* What CUDA has in the same way. */
#define SAME(hip, cuda, arguments, passed)                                                                                                 \
    int hip arguments;                                                                                                                     \
    int hip arguments { return kept(cuda passed); }
SAME(hipInit, cuInit, (unsigned flags), (flags))
SAME(hipGetDeviceCount, cuDeviceGetCount, (int *count), (count))
SAME(hipDeviceGet, cuDeviceGet, (int *device, int ordinal), (device, ordinal))
SAME(hipMalloc, cuMemAlloc_v2, (uint64_t *address, size_t bytes), (address, bytes))
SAME(hipHostFree, cuMemFreeHost, (void *memory), (memory))
SAME(hipMemcpyHtoDAsync, cuMemcpyHtoDAsync_v2, (uint64_t to, const void *from, size_t bytes, void *stream), (to, from, bytes, stream))
SAME(hipMemcpyDtoHAsync, cuMemcpyDtoHAsync_v2, (void *to, uint64_t from, size_t bytes, void *stream), (to, from, bytes, stream))
SAME(hipMemsetD32Async, cuMemsetD32Async, (uint64_t to, unsigned word, size_t words, void *stream), (to, word, words, stream))
SAME(hipModuleGetFunction, cuModuleGetFunction, (void **function, void *module, const char *name), (function, module, name))
SAME(hipModuleLaunchKernel, cuLaunchKernel,
     (void *function, unsigned grid_x, unsigned grid_y, unsigned grid_z, unsigned block_x, unsigned block_y, unsigned block_z,
      unsigned shared_bytes, void *stream, void **arguments, void **extra),
     (function, grid_x, grid_y, grid_z, block_x, block_y, block_z, shared_bytes, stream, arguments, extra))
SAME(hipStreamCreateWithFlags, cuStreamCreate, (void **stream, unsigned flags), (stream, flags))
SAME(hipStreamDestroy, cuStreamDestroy_v2, (void *stream), (stream))
SAME(hipStreamSynchronize, cuStreamSynchronize, (void *stream), (stream))
SAME(hipStreamWaitEvent, cuStreamWaitEvent, (void *stream, void *event, unsigned flags), (stream, event, flags))
SAME(hipStreamIsCapturing, cuStreamIsCapturing, (void *stream, int *status), (stream, status))
SAME(hipThreadExchangeStreamCaptureMode, cuThreadExchangeStreamCaptureMode, (int *mode), (mode))
SAME(hipEventCreateWithFlags, cuEventCreate, (void **event, unsigned flags), (event, flags))
SAME(hipEventDestroy, cuEventDestroy_v2, (void *event), (event))
SAME(hipEventRecord, cuEventRecord, (void *event, void *stream), (event, stream))
SAME(hipEventElapsedTime, cuEventElapsedTime, (float *milliseconds, void *start, void *end), (milliseconds, start, end))
SAME(hiprtcCreateProgram, nvrtcCreateProgram,
     (void **program, const char *text, const char *name, int headers, const char *const *header_texts, const char *const *header_names),
     (program, text, name, headers, header_texts, header_names))
SAME(hiprtcDestroyProgram, nvrtcDestroyProgram, (void **program), (program))
SAME(hiprtcGetProgramLogSize, nvrtcGetProgramLogSize, (void *program, size_t *bytes), (program, bytes))
SAME(hiprtcGetProgramLog, nvrtcGetProgramLog, (void *program, char *log), (program, log))
SAME(hiprtcGetCodeSize, nvrtcGetCUBINSize, (void *program, size_t *bytes), (program, bytes))
SAME(hiprtcGetCode, nvrtcGetCUBIN, (void *program, char *code), (program, code))
SAME(hiprtcVersion, nvrtcVersion, (int *major, int *minor), (major, minor))

int hipFree(uint64_t address);
int hipModuleUnload(void *module);
int hipEventQuery(void *event);
int hipEventSynchronize(void *event);
int hipDriverGetVersion(int *version);
int hipDeviceGetUuid(unsigned char uuid[16], int device);
int hipDrvPointerGetAttributes(unsigned count, int *attributes, void **values, uint64_t address);
int hipMemcpyDtoDAsync(uint64_t to, uint64_t from, size_t bytes, void *stream);
int hipDeviceGetAttribute(int *value, int attribute, int device);
int hipModuleLoadData(void **module, const void *image);
int hiprtcCompileProgram(void *program, int options, const char *const *option);
const char *hiprtcGetErrorString(int error);
int cuMemcpyDtoDAsync_v2(uint64_t to, uint64_t from, size_t bytes, void *stream);
#pragma GCC visibility pop

int hipMemcpyDtoDAsync(uint64_t to, uint64_t from, size_t bytes, void *stream) {
    return kept(cuMemcpyDtoDAsync_v2(to, from, bytes, stream));
}

/* This one waits for the whole device. */
int hipFree(uint64_t address) {
    CALL(IN_CONTEXT);
    const int error = finish_all();
    return kept(error != 0 ? error : free_memory((const void *)(uintptr_t)address, false));
}

/* A launch holds its module, so those that are queued still run. */
int hipModuleUnload(void *module) {
    CALL(IN_CONTEXT);
    const int error = finish_all();
    unload_module(module);
    return kept(error);
}

/* These two behave as in ROCm 6.4. */
int hipEventQuery(void *event) {
    const int error = read_stream_of_event(event);
    return kept(error != 0 ? error : cuEventQuery(event));
}

int hipEventSynchronize(void *event) {
    const int error = read_stream_of_event(event);
    return kept(error != 0 ? error : cuEventSynchronize(event));
}

const char *hiprtcGetErrorString(int error) { return nvrtcGetErrorString(error); }

/* ---- devices -------------------------------------------------------------------------------------------------------- */

const char *hipGetErrorString(int error) {
    const char *text;
    return cuGetErrorString(error, &text) == 0 ? text : "unknown error";
}

/* ST_SIMT_HIP_VERSION emulates an upgrade, which leaves hiprtcVersion as it is. */
int hipDriverGetVersion(int *version) {
    CALL(NOTHING);
    const char *const setting = getenv("ST_SIMT_HIP_VERSION");
    *version = setting != NULL ? (int)strtol(setting, NULL, 10) : 60443484;
    return 0;
}

/* With ST_SIMT_PARTITIONS set, the devices share a UUID, as the partitions of an MI300 do on older kernels. */
int hipDeviceGetUuid(unsigned char uuid[16], int device) {
    return kept(cuDeviceGetUuid_v2(uuid, getenv("ST_SIMT_PARTITIONS") != NULL ? 0 : device));
}

int hipGetLastError(void) {
    const int error = last_error;
    last_error = 0;
    return error;
}

int hipPeekAtLastError(void) { return last_error; }

/* A thread begins on the first device. */
int hipGetDevice(int *device) {
    CALL(STARTED);
    *device = current_device() < 0 ? 0 : current_device();
    return 0;
}

int hipSetDevice(int device) {
    CALL(STARTED);
    if (device < 0 || device >= device_count()) return kept(101); /* hipErrorInvalidDevice */
    choose_device(device);
    return 0;
}

int hipDeviceGetName(char *name, int bytes, int device) {
    CALL(STARTED);
    (void)device;
    return snprintf(name, (size_t)bytes, "software") < bytes ? 0 : ST_CUDA_INVALID_VALUE;
}

/* As in ROCm 5.2, whose struct has 792 bytes and the architecture at 396. */
int hipGetDeviceProperties(void *facts, int device) {
    CALL(STARTED);
    (void)device;
    memset(facts, 0, 792);
    snprintf(facts, 256, "gfx is no architecture here");
    snprintf((char *)facts + 396, 256, "gfx90a:sramecc+:xnack-");
    return 0;
}

int hipDeviceGetAttribute(int *value, int attribute, int device) {
    static const int names[][2] = {{ST_HIP_MAX_THREADS, ST_CUDA_MAX_THREADS},
                                   {ST_HIP_SHARED_BYTES, ST_CUDA_SHARED_BYTES},
                                   {ST_HIP_WARP_SIZE, ST_CUDA_WARP_SIZE},
                                   {ST_HIP_MULTIPROCESSORS, ST_CUDA_MULTIPROCESSORS},
                                   {ST_HIP_L2_BYTES, ST_CUDA_L2_BYTES},
                                   {ST_HIP_MAJOR, ST_CUDA_MAJOR},
                                   {ST_HIP_MINOR, ST_CUDA_MINOR}};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (names[i][0] != attribute) continue;
        const int error = cuDeviceGetAttribute(value, names[i][1], device);
        if (attribute == ST_HIP_SHARED_BYTES && error == 0) *value = SIMT_HIP_SHARED_BYTES;
        return kept(error);
    }
    return kept(ST_CUDA_INVALID_VALUE);
}

int hipModuleLoadData(void **module, const void *image) {
    CALL(IN_CONTEXT);
    return kept(load_module(module, image, SIMT_HIP_SHARED_BYTES));
}

int hipHostMalloc(void **memory, size_t bytes, unsigned flags) {
    return kept(flags == 0 ? cuMemAllocHost_v2(memory, bytes) : ST_CUDA_INVALID_VALUE);
}

/* ---- pointers ------------------------------------------------------------------------------------------------------- */

int hipMemGetAddressRange(uint64_t *start, size_t *bytes, uint64_t address) {
    int attributes[] = {ST_CUDA_POINTER_RANGE_START, ST_CUDA_POINTER_RANGE_SIZE};
    const int error = cuPointerGetAttributes(2, attributes, (void *[]){start, bytes}, address);
    return kept(error == 0 && *bytes == 0 ? NOT_FOUND : error);
}

/* As in ROCm 5: it reads through a pointer that it does not know, sizes have 32 bits, and memory of the device is of type 1. */
int hipDrvPointerGetAttributes(unsigned count, int *attributes, void **values, uint64_t address) {
    int asked[] = {ST_CUDA_POINTER_MEMORY_TYPE, ST_CUDA_POINTER_RANGE_SIZE};
    unsigned type = 0;
    size_t bytes = 0;
    int error = cuPointerGetAttributes(2, asked, (void *[]){&type, &bytes}, address);
    if (error == 0 && type == 0) return break_down("HIP reads through a pointer that it does not know");
    for (unsigned i = 0; i < count && error == 0; i++) switch (attributes[i]) {
            case ST_CUDA_POINTER_MEMORY_TYPE: *(unsigned *)values[i] = type - 1; break;
            case ST_CUDA_POINTER_RANGE_SIZE: *(uint32_t *)values[i] = (uint32_t)bytes; break;
            case ST_CUDA_POINTER_ON_HOST: *(uint64_t *)values[i] = type == 1 ? address : 0; break;
            default: error = cuPointerGetAttributes(1, &attributes[i], &values[i], address);
        }
    return kept(error);
}

/* ---- the compiler --------------------------------------------------------------------------------------------------- */

/* Wants the device's own architecture, and as many threads a warp as it has, which the build knows as well. */
int hiprtcCompileProgram(void *program, int options, const char *const *option) {
    char lanes[32];
    snprintf(lanes, sizeof lanes, "-DST_LANES=%uu", simt_lanes());
    static const char *const passed[] = {"--std=c++17"};
    const bool right = options == 3 && strcmp(option[0], "--offload-arch=gfx90a:sramecc+:xnack-") == 0 &&
                       strcmp(option[1], passed[0]) == 0 && strcmp(option[2], lanes) == 0;
    return right ? nvrtcCompileProgram(program, 1, passed) : 5; /* HIPRTC_ERROR_INVALID_OPTION */
}
