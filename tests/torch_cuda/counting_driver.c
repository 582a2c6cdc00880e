/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * counting_driver.c - a CUDA driver, NVRTC and NVML for one H100, which compile and run nothing, and count every call. It measures what a
 * call costs the host. Device memory is host memory, and copies are done at once.
 *
 * Here are the functions that have results; counting_defaults.c has the others. Trailing arguments that are not read are left out.
 * Further counters: bytes_allocated, bytes_uploaded, bytes_downloaded and overlapping_compilations.
 */
#include "counting_driver.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "simt/driver.h"

#pragma GCC diagnostic ignored "-Wunused-parameter" /* they only precede the ones that are used */
#pragma GCC visibility push(default)

#define COUNTED(name, arguments, body)                                                                                                     \
    int name arguments {                                                                                                                   \
        ADD(#name, 1);                                                                                                                     \
        body;                                                                                                                              \
        return 0;                                                                                                                          \
    }

enum { VERSION = 13020, MAX_BLOCKS = 65536, MEMORY_CLOCK = 2, DEVICE_MEMORY = 2, IMAGE_BYTES = 8 };

static void *new_handle(void) {
    static _Atomic uintptr_t last = 4096;
    return (void *)(last += 64);
}

/* ---- the device ----------------------------------------------------------------------------------------------------- */

static char the_device, the_context;

static int attribute_value(int attribute) {
    switch (attribute) {
        case ST_CUDA_MAX_THREADS: return 1024;
        case ST_CUDA_SHARED_BYTES: return 49152;
        case ST_CUDA_WARP_SIZE: return 32;
        case ST_CUDA_MULTIPROCESSORS: return 132;
        case ST_CUDA_MAJOR: return 9;
        case 97: return 232448; /* the most dynamic shared memory */
        default: return 0;
    }
}

COUNTED(cuDriverGetVersion, (int *version), *version = VERSION)
COUNTED(cuDeviceGetCount, (int *count), *count = 1)
COUNTED(cuDeviceGet, (int *device, int ordinal), *device = ordinal)
COUNTED(cuDeviceGetUuid_v2, (unsigned char *uuid), memset(uuid, 0x51, 16))
COUNTED(cuDeviceGetAttribute, (int *value, int attribute), *value = attribute_value(attribute))
COUNTED(cuDevicePrimaryCtxRetain, (void **context), *context = &the_context)
COUNTED(cuCtxGetCurrent, (void **context), *context = &the_context)

COUNTED(nvmlDeviceGetCount_v2, (unsigned *count), *count = 1)
COUNTED(nvmlDeviceGetHandleByIndex_v2, (unsigned index, void **device), *device = &the_device)
COUNTED(nvmlDeviceGetHandleByUUID, (const char *uuid, void **device), *device = &the_device)
COUNTED(nvmlDeviceGetUUID, (void *device, char *uuid, unsigned bytes), snprintf(uuid, bytes, "GPU-51515151-5151-5151-5151-515151515151"))
COUNTED(nvmlDeviceGetName, (void *device, char *name, unsigned bytes), snprintf(name, bytes, "Counting GPU"))
COUNTED(nvmlSystemGetDriverVersion, (char *version, unsigned bytes), snprintf(version, bytes, "600.0"))
COUNTED(nvmlSystemGetCudaDriverVersion_v2, (int *version), *version = VERSION)
COUNTED(nvmlDeviceGetCudaComputeCapability, (void *device, int *major, int *minor), *major = 9; *minor = 0)
COUNTED(nvmlDeviceGetNumGpuCores, (void *device, unsigned *cores), *cores = 16896)
COUNTED(nvmlDeviceGetMaxClockInfo, (void *device, int clock, unsigned *mhz), *mhz = clock == MEMORY_CLOCK ? 2619 : 1980)
COUNTED(nvmlDeviceGetMemoryBusWidth, (void *device, unsigned *bits), *bits = 5120)
COUNTED(nvmlDeviceGetMaxPcieLinkGeneration, (void *device, unsigned *generation), *generation = 5)
COUNTED(nvmlDeviceGetMaxPcieLinkWidth, (void *device, unsigned *lanes), *lanes = 16)

/* ---- memory --------------------------------------------------------------------------------------------------------- */

static struct block {
    uint64_t address;
    size_t bytes;
} blocks[MAX_BLOCKS];
static size_t block_count;

static struct block *block_of(uint64_t address) {
    for (size_t i = block_count; i-- > 0;)
        if (address - blocks[i].address < blocks[i].bytes) return &blocks[i];
    return NULL;
}

/* No kernel touches the pages, so gigabytes cost nothing. */
int cuMemAlloc_v2(uint64_t *address, size_t bytes) {
    ADD("cuMemAlloc_v2", 1);
    ADD("bytes_allocated", bytes);
    if (block_count == MAX_BLOCKS) return ST_CUDA_OUT_OF_MEMORY;
    void *const memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) return ST_CUDA_OUT_OF_MEMORY;
    *address = (uintptr_t)memory;
    blocks[block_count++] = (struct block){*address, bytes};
    return 0;
}

int cuMemFree_v2(uint64_t address) {
    ADD("cuMemFree_v2", 1);
    struct block *const block = block_of(address);
    if (block == NULL) return ST_CUDA_INVALID_VALUE;
    munmap((void *)(uintptr_t)block->address, block->bytes);
    *block = blocks[--block_count];
    return 0;
}

int cuPointerGetAttributes(unsigned count, const int *attributes, void **values, uint64_t address) {
    ADD("cuPointerGetAttributes", 1);
    const struct block *const found = block_of(address);
    const struct block block = found == NULL ? (struct block){0, 0} : *found;
    for (unsigned i = 0; i < count; i++) switch (attributes[i]) {
            case ST_CUDA_POINTER_MEMORY_TYPE: *(unsigned *)values[i] = found == NULL ? 0 : DEVICE_MEMORY; break;
            case ST_CUDA_POINTER_ON_DEVICE: *(uint64_t *)values[i] = found == NULL ? 0 : address; break;
            case ST_CUDA_POINTER_IS_MANAGED: *(char *)values[i] = 0; break;
            case ST_CUDA_POINTER_ORDINAL: *(int *)values[i] = 0; break;
            case ST_CUDA_POINTER_RANGE_START: *(uint64_t *)values[i] = block.address; break;
            case ST_CUDA_POINTER_RANGE_SIZE: *(size_t *)values[i] = block.bytes; break;
            default: return ST_CUDA_INVALID_VALUE;
        }
    return 0;
}

COUNTED(cuMemAllocHost_v2, (void **memory, size_t bytes), *memory = calloc(bytes, 1))
COUNTED(cuMemFreeHost, (void *memory), free(memory))
COUNTED(cuMemcpyHtoDAsync_v2, (void *to, const void *from, size_t bytes), memmove(to, from, bytes); ADD("bytes_uploaded", bytes))
COUNTED(cuMemcpyDtoHAsync_v2, (void *to, const void *from, size_t bytes), memmove(to, from, bytes); ADD("bytes_downloaded", bytes))
COUNTED(cuMemcpyAsync, (void *to, const void *from, size_t bytes), memmove(to, from, bytes))

/* ---- kernels -------------------------------------------------------------------------------------------------------- */

struct program {
    int (*cancels)(void *payload, void *reserved);
    void *payload;
};

static _Atomic int compilations, compile_ms, exit_ms, is_destroyed;
static _Atomic pid_t compiling_process;

/* Sets how long the compilations take that begin from now on. */
void counting_set_compile_ms(int milliseconds);
void counting_set_compile_ms(int milliseconds) { compile_ms = milliseconds; }

/* Sets how long the process lives on after the compiler's destructors. */
void counting_set_exit_ms(int milliseconds);
void counting_set_exit_ms(int milliseconds) { exit_ms = milliseconds; }

/* NVRTC 12 and 13 crash if a thread compiles during or after their static destructors. */
static void destroy_compiler(void) {
    if (compilations > 0 && compiling_process == getpid()) abort();
    is_destroyed = 1;
    for (int left = exit_ms; left > 0; left--) usleep(1000);
}

int nvrtcCompileProgram(struct program *program) {
    enum { CANCELLED = 16 };
    ADD("nvrtcCompileProgram", 1);
    if (is_destroyed) abort();
    if (atomic_exchange(&compiling_process, getpid()) == 0) atexit(destroy_compiler);
    ADD("overlapping_compilations", compilations++ > 0);
    int left = compile_ms;
    for (; left > 0 && (program->cancels == NULL || !program->cancels(program->payload, NULL)); left--) usleep(1000);
    compilations--;
    return left > 0 ? CANCELLED : 0;
}

COUNTED(nvrtcCreateProgram, (struct program * *program), *program = calloc(1, sizeof **program))
COUNTED(nvrtcDestroyProgram, (struct program * *program), free(*program))
COUNTED(nvrtcSetFlowCallback, (struct program * program, int (*cancels)(void *, void *), void *payload),
        *program = ((struct program){cancels, payload}))
COUNTED(nvrtcVersion, (int *major, int *minor), *major = 13; *minor = 2)
COUNTED(nvrtcGetNumSupportedArchs, (int *count), *count = 1)
COUNTED(nvrtcGetSupportedArchs, (int *architectures), *architectures = 90)
const char *nvrtcGetErrorString(int error) { return "NVRTC_ERROR_CANCELLED"; }
COUNTED(nvrtcGetProgramLogSize, (void *program, size_t *bytes), *bytes = 1)
COUNTED(nvrtcGetProgramLog, (void *program, char *log), *log = '\0')
COUNTED(nvrtcGetCUBINSize, (void *program, size_t *bytes), *bytes = IMAGE_BYTES)
COUNTED(nvrtcGetCUBIN, (void *program, char *image), memset(image, 0, IMAGE_BYTES))
COUNTED(cuModuleLoadData, (void **module), *module = new_handle())
COUNTED(cuModuleGetFunction, (void **function), *function = new_handle())

/* ---- streams, events and graphs ------------------------------------------------------------------------------------- */

static void *captured_stream, *captured_graph;

static int capture_status(const void *stream) {
    return stream != NULL && stream == captured_stream ? ST_CUDA_CAPTURE_ACTIVE : ST_CUDA_CAPTURE_NONE;
}

COUNTED(cuStreamCreate, (void **stream), *stream = new_handle())
COUNTED(cuStreamGetId, (void *stream, unsigned long long *id), *id = (uintptr_t)stream + 1)
COUNTED(cuEventCreate, (void **event), *event = new_handle())
COUNTED(cuUserObjectCreate, (void **object), *object = new_handle())
COUNTED(cuStreamBeginCapture_v2, (void *stream), captured_stream = stream; captured_graph = new_handle())
COUNTED(cuStreamEndCapture, (void *stream, void **graph), captured_stream = NULL; *graph = captured_graph)
COUNTED(cuStreamIsCapturing, (void *stream, int *status), *status = capture_status(stream))
COUNTED(cuGraphInstantiateWithFlags, (void **executable), *executable = new_handle())

int cuStreamGetCaptureInfo_v2(void *stream, int *status, unsigned long long *id, void **graph) {
    ADD("cuStreamGetCaptureInfo_v2", 1);
    *status = capture_status(stream);
    if (id != NULL) *id = (uintptr_t)captured_graph;
    if (graph != NULL) *graph = captured_graph;
    return 0;
}

#pragma GCC visibility pop
