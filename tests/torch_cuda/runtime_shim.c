/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * runtime_shim.c - the functions of CUDA 13's runtime that PyTorch calls, on top of the driver that ST_CUDA_LIBRARY names: the emulator or
 * the counting driver. Loaded before PyTorch, it gives real CUDA tensors, streams, graphs and the caching allocator without a GPU.
 *
 * PyTorch's own kernels and fills do nothing; the counting driver counts them as torch_launch and torch_memset. The library's name is
 * libcuda.so.1, because PyTorch opens that for one question. Trailing arguments that are not read are left out.
 */
#include <stdbool.h>

#include "driver_calls.h"

#pragma GCC diagnostic ignored "-Wunused-parameter" /* they only precede the ones that are used */

enum { VERSION = 13020, MAX_STREAMS = 1024, MAX_EMULATED_BYTES = 1 << 28, HOST_TO_DEVICE = 1, DEVICE_TO_HOST = 2 };
static const size_t memory_bytes = (size_t)80 << 30;

/* ---- the driver ----------------------------------------------------------------------------------------------------- */

static _Thread_local int current_device;
static _Thread_local bool has_context;

/* As the runtime does, this makes the device's primary context current when a thread first needs it. */
static void enter(void) {
    if (has_context) return;
    void *context = NULL;
    CALL(cuInit, 0);
    CALL(cuDevicePrimaryCtxRetain, &context, current_device);
    has_context = CALL(cuCtxPushCurrent_v2, context) == 0;
}
#define DRIVER(...) (enter(), CALL(__VA_ARGS__))

/* The emulator has no counters. */
static uint64_t *counter_of(const char *name) {
    static uint64_t unread;
    uint64_t *(*const of)(const char *) = (uint64_t *(*)(const char *))(void (*)(void))find("counting_counter");
    return of == NULL ? &unread : of(name);
}

#pragma GCC visibility push(default)

#define IGNORED(name) SUCCEEDS(name, (void), )
#define COUNTED(name, counted) SUCCEEDS(name, (void), static uint64_t *counter; if (!counter) counter = counter_of(counted); ++*counter)
#define FORWARDED(name, arguments, ...)                                                                                                    \
    int name arguments { return DRIVER(__VA_ARGS__); }

/* ---- devices -------------------------------------------------------------------------------------------------------- */

/* struct cudaDeviceProp, with gaps for the members that stay zero. */
typedef struct properties {
    char name[256], identifiers[32];
    size_t memory_bytes, shared_bytes;
    int registers, warp_size;
    size_t pitch;
    int max_threads, max_block[3], max_grid[3];
    size_t constant_bytes;
    int major, minor;
    size_t texture_alignments[2];
    int multiprocessors, texture_limits[50], unified_addressing, bus_bits, l2_bytes, persisting_bytes, resident_threads, features[4];
    size_t resident_shared_bytes;
    int resident_registers, more_features[9];
    size_t shared_bytes_opt_in;
    int page_tables[2], resident_blocks, rest[79];
} properties;
_Static_assert(offsetof(properties, unified_addressing) == 588 && sizeof(properties) == 1008, "the layout of CUDA 13");

static const properties h100 = {
    .name = "Test GPU",
    .memory_bytes = (size_t)80 << 30,
    .shared_bytes = 49152,
    .registers = 65536,
    .warp_size = 32,
    .max_threads = 1024,
    .max_block = {1024, 1024, 64},
    .max_grid = {INT32_MAX, 65535, 65535},
    .major = 9,
    .multiprocessors = 132,
    .unified_addressing = 1,
    .l2_bytes = 50 << 20,
    .resident_threads = 2048,
    .resident_shared_bytes = 233472,
    .resident_registers = 65536,
    .shared_bytes_opt_in = 232448,
    .resident_blocks = 32,
};

static int attribute_value(int attribute) {
    enum { MAX_GRID_X = 5, MAX_GRID_Y, MAX_GRID_Z, RESIDENT_THREADS = 39 };
    switch (attribute) {
        case ST_CUDA_MAX_THREADS: return h100.max_threads;
        case MAX_GRID_X:
        case MAX_GRID_Y:
        case MAX_GRID_Z: return h100.max_grid[attribute - MAX_GRID_X];
        case ST_CUDA_SHARED_BYTES: return (int)h100.shared_bytes;
        case ST_CUDA_WARP_SIZE: return h100.warp_size;
        case ST_CUDA_MULTIPROCESSORS: return h100.multiprocessors;
        case RESIDENT_THREADS: return h100.resident_threads;
        case ST_CUDA_MAJOR: return h100.major;
        case 97: return (int)h100.shared_bytes_opt_in; /* the most dynamic shared memory */
        default: return 0;
    }
}

int cudaSetDevice(int device) {
    if (device != current_device && has_context) has_context = CALL(cuCtxPopCurrent_v2, NULL) != 0;
    current_device = device;
    return 0;
}

int cudaGetDriverEntryPointByVersion(const char *name, driver_function *function, unsigned version, uint64_t flags, int *is_missing) {
    *function = find(name);
    if (is_missing != NULL) *is_missing = *function == NULL;
    return 0;
}

FORWARDED(cudaGetDeviceCount, (int *count), cuDeviceGetCount, count)
SUCCEEDS(cudaGetDevice, (int *device), *device = current_device)
SUCCEEDS(cudaGetDeviceProperties, (properties * of_device), *of_device = h100)
SUCCEEDS(cudaDeviceGetAttribute, (int *value, int attribute), *value = attribute_value(attribute))
SUCCEEDS(cudaDriverGetVersion, (int *version), *version = VERSION)
SUCCEEDS(cudaRuntimeGetVersion, (int *version), *version = VERSION)
SUCCEEDS(cuDevicePrimaryCtxGetState, (int device, unsigned *flags, int *is_active), *flags = 0; *is_active = 1)
IGNORED(cudaGetLastError)
IGNORED(cudaPeekAtLastError)

/* ---- PyTorch's kernels ---------------------------------------------------------------------------------------------- */

/* The start of struct cudaFuncAttributes. */
typedef struct kernel_attributes {
    size_t shared_bytes, constant_bytes, local_bytes;
    int max_threads, registers, ptx_version, binary_version;
} kernel_attributes;

static char any_kernel;
static const kernel_attributes small_kernel = {.max_threads = 1024, .registers = 32, .ptx_version = 90, .binary_version = 90};

/* NOLINTBEGIN(bugprone-reserved-identifier): nvcc's code calls these names */
void *__cudaRegisterFatBinary(void) { return &any_kernel; }
IGNORED(__cudaRegisterFatBinaryEnd)
IGNORED(__cudaUnregisterFatBinary)
IGNORED(__cudaRegisterFunction)
IGNORED(__cudaRegisterVar)
IGNORED(__cudaPushCallConfiguration)
IGNORED(__cudaPopCallConfiguration)
SUCCEEDS(__cudaGetKernel, (void **kernel), *kernel = &any_kernel)
COUNTED(__cudaLaunchKernel, "torch_launch")
/* NOLINTEND(bugprone-reserved-identifier) */
COUNTED(cudaLaunchKernel, "torch_launch")
COUNTED(cudaLaunchKernelExC, "torch_launch")
COUNTED(cudaMemsetAsync, "torch_memset")
IGNORED(cudaFuncSetAttribute)
IGNORED(cudaKernelSetAttributeForDevice)
SUCCEEDS(cudaFuncGetAttributes, (kernel_attributes * attributes), *attributes = small_kernel)
SUCCEEDS(cudaOccupancyMaxActiveBlocksPerMultiprocessor, (int *blocks), *blocks = 2)
SUCCEEDS(cudaOccupancyMaxActiveBlocksPerMultiprocessorWithFlags, (int *blocks), *blocks = 2)

/* ---- memory --------------------------------------------------------------------------------------------------------- */

int cudaMemcpyAsync(void *to, const void *from, size_t bytes, int direction, void *stream) {
    if (direction == HOST_TO_DEVICE) return DRIVER(cuMemcpyHtoDAsync_v2, to, from, bytes, stream);
    if (direction == DEVICE_TO_HOST) return DRIVER(cuMemcpyDtoHAsync_v2, to, from, bytes, stream);
    return DRIVER(cuMemcpyAsync, to, from, bytes, stream);
}

/* A size that one of PyTorch's kernels should have computed is garbage, and the emulator writes to all that it allocates. */
int cudaMalloc(void **memory, size_t bytes) {
    const bool is_emulator = find("counting_counter") == NULL;
    return is_emulator && bytes > MAX_EMULATED_BYTES ? ST_CUDA_OUT_OF_MEMORY : DRIVER(cuMemAlloc_v2, memory, bytes);
}

int cudaFree(void *memory) { return memory == NULL ? 0 : DRIVER(cuMemFree_v2, memory); }

FORWARDED(cudaHostAlloc, (void **memory, size_t bytes), cuMemAllocHost_v2, memory, bytes)
FORWARDED(cudaFreeHost, (void *memory), cuMemFreeHost, memory)
SUCCEEDS(cudaMemGetInfo, (size_t *available, size_t *total), *available = *total = memory_bytes)
SUCCEEDS(cudaPointerGetAttributes, (int *memory_type), *memory_type = 0) /* unregistered: PyTorch only asks whether it is pinned */

/* ---- streams, events and graphs ------------------------------------------------------------------------------------- */

static void *streams[MAX_STREAMS]; /* PyTorch destroys none */
static size_t stream_count = 1;    /* the first is the default stream */

int cudaStreamCreateWithPriority(void **stream, unsigned flags) {
    if (stream_count == MAX_STREAMS) return ST_CUDA_OUT_OF_MEMORY;
    const int error = DRIVER(cuStreamCreate, stream, flags);
    if (error == 0) streams[stream_count++] = *stream;
    return error;
}

int cudaDeviceSynchronize(void) {
    int error = 0;
    for (size_t i = 0; i < stream_count && error == 0; i++) error = DRIVER(cuStreamSynchronize, streams[i]);
    return error;
}

int cudaStreamGetCaptureInfo(void *stream, int *status, unsigned long long *id, void **graph, void **nodes, void **edges, size_t *count) {
    void *unasked = NULL;
    if (count != NULL) *count = 0;
    return DRIVER(cuStreamGetCaptureInfo_v2, stream, status, id, graph == NULL ? &unasked : graph);
}

int cudaStreamCreateWithFlags(void **stream, unsigned flags) { return cudaStreamCreateWithPriority(stream, flags); } /* for CuPy */

SUCCEEDS(cudaDeviceGetStreamPriorityRange, (int *least, int *greatest), *least = 0; *greatest = -5)
FORWARDED(cudaStreamSynchronize, (void *stream), cuStreamSynchronize, stream)
FORWARDED(cudaStreamWaitEvent, (void *stream, void *event), cuStreamWaitEvent, stream, event)
FORWARDED(cudaEventCreateWithFlags, (void **event, unsigned flags), cuEventCreate, event, flags)
FORWARDED(cudaEventDestroy, (void *event), cuEventDestroy_v2, event)
FORWARDED(cudaEventRecord, (void *event, void *stream), cuEventRecord, event, stream)
FORWARDED(cudaEventRecordWithFlags, (void *event, void *stream), cuEventRecord, event, stream)
FORWARDED(cudaEventQuery, (void *event), cuEventQuery, event)
FORWARDED(cudaEventSynchronize, (void *event), cuEventSynchronize, event)
SUCCEEDS(cudaEventElapsedTime, (float *milliseconds), *milliseconds = 1) /* PyTorch's kernels do not run, so no time would be true */
FORWARDED(cudaThreadExchangeStreamCaptureMode, (int *mode), cuThreadExchangeStreamCaptureMode, mode)
FORWARDED(cudaStreamIsCapturing, (void *stream, int *status), cuStreamIsCapturing, stream, status)
FORWARDED(cudaStreamBeginCapture, (void *stream, int mode), cuStreamBeginCapture_v2, stream, mode)
FORWARDED(cudaStreamEndCapture, (void *stream, void **graph), cuStreamEndCapture, stream, graph)
FORWARDED(cudaGraphInstantiate, (void **executable, void *graph), cuGraphInstantiateWithFlags, executable, graph)
FORWARDED(cudaGraphInstantiateWithFlags, (void **executable, void *graph), cuGraphInstantiateWithFlags, executable, graph)
FORWARDED(cudaGraphLaunch, (void *executable, void *stream), cuGraphLaunch, executable, stream)
SUCCEEDS(cudaGraphGetNodes, (void *graph, void *nodes, size_t *count), *count = 1) /* PyTorch only warns if there are none */
IGNORED(cudaGraphDestroy) /* the emulator's executable is the graph itself, and may still be running */
IGNORED(cudaGraphExecDestroy)

#pragma GCC visibility pop
