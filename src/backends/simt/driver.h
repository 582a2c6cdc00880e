/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * driver.h - X-macro tables of the CUDA and HIP functions in use. Each entry gives a member name, the CUDA symbol, the HIP symbol and the
 * type. The libraries are loaded at run time without vendor headers: handles are void *, device addresses are uint64_t, and enums are int.
 *
 * Sources: the public references of CUDA Driver API 12, NVRTC 12 and NVML 12, and of HIP and HIPRTC in ROCm 5.1 to 7. cuda.h maps plain
 * names to the _v2 symbols. HIP uses CUDA's values for errors and flags. An empty HIP symbol means that HIP lacks the function, or has one
 * with another signature in a separate table.
 */
#ifndef ST_BACKENDS_SIMT_DRIVER_H
#define ST_BACKENDS_SIMT_DRIVER_H

#include <stddef.h>
#include <stdint.h>

/* The CUresult values that need handling. Other errors are reported with the driver's message. */
enum {
    ST_CUDA_SUCCESS = 0,
    ST_CUDA_INVALID_VALUE = 1,
    ST_CUDA_OUT_OF_MEMORY = 2,
    ST_CUDA_NOT_INITIALIZED = 3,
    ST_CUDA_NO_DEVICE = 100,
    ST_CUDA_NO_BINARY = 209, /* the module has no machine code for this GPU */
    ST_CUDA_INVALID_IMAGE = 200,
    ST_CUDA_NOT_READY = 600,
    ST_CUDA_ILLEGAL_ADDRESS = 700, /* sticky: all later calls in the context fail */
    ST_CUDA_CAPTURE_UNSUPPORTED = 900,
    ST_CUDA_CAPTURE_IMPLICIT = 906 /* the default stream was used while a stream that it waits for captures */
};

/* CUdevice_attribute */
enum {
    ST_CUDA_MAX_THREADS = 1,  /* of a block */
    ST_CUDA_SHARED_BYTES = 8, /* of a block, static */
    ST_CUDA_WARP_SIZE = 10,
    ST_CUDA_MULTIPROCESSORS = 16,
    ST_CUDA_L2_BYTES = 38,
    ST_CUDA_MAJOR = 75, /* compute capability */
    ST_CUDA_MINOR = 76
};

/* CUpointer_attribute */
enum {
    ST_CUDA_POINTER_MEMORY_TYPE = 2, /* 1: host, 2: device */
    ST_CUDA_POINTER_ON_DEVICE = 3,   /* device address in the current context; 0: inaccessible */
    ST_CUDA_POINTER_ON_HOST = 4,     /* host address; 0: inaccessible */
    ST_CUDA_POINTER_IS_MANAGED = 8,  /* one byte */
    ST_CUDA_POINTER_ORDINAL = 9,
    ST_CUDA_POINTER_RANGE_START = 11,
    ST_CUDA_POINTER_RANGE_SIZE = 12
};

/* Others: of a function (CUfunction_attribute), flags of streams, events and user objects, CUstreamCaptureStatus, CUstreamCaptureMode. */
enum {
    ST_CUDA_FUNCTION_DYNAMIC_SHARED = 8, /* maximum dynamic shared memory, in bytes */
    ST_CUDA_STREAM_NON_BLOCKING = 1,
    ST_CUDA_EVENT_BLOCKING_SYNC = 1,
    ST_CUDA_EVENT_NO_TIMING = 2,
    ST_CUDA_CAPTURE_NONE = 0,
    ST_CUDA_CAPTURE_ACTIVE = 1, /* 2: capture invalidated */
    ST_CUDA_CAPTURE_RELAXED = 2,
    ST_CUDA_OBJECT_NO_SYNC = 1, /* the destructor is not waited for (required) */
    ST_CUDA_OBJECT_MOVE = 1     /* transfers the caller's reference to the graph */
};

/* The functions of libcuda.so.1 and libamdhip64.so, as FUNCTION(return type, member, CUDA symbol, HIP symbol, parameters). */
#define ST_CUDA_FUNCTIONS(FUNCTION)                                                                                                        \
    FUNCTION(int, init, cuInit, hipInit, (unsigned flags))                                                                                 \
    FUNCTION(int, error_name, cuGetErrorName, , (int error, const char **name))                                                            \
    FUNCTION(int, error_text, cuGetErrorString, , (int error, const char **text))                                                          \
    FUNCTION(int, driver_version, cuDriverGetVersion, hipDriverGetVersion, (int *version)) /* CUDA: 1000 * major + 10 * minor */           \
    FUNCTION(int, device_count, cuDeviceGetCount, hipGetDeviceCount, (int *count))                                                         \
    FUNCTION(int, device_get, cuDeviceGet, hipDeviceGet, (int *device, int ordinal))                                                       \
    FUNCTION(int, device_uuid, cuDeviceGetUuid_v2, hipDeviceGetUuid, (unsigned char uuid[16], int device))                                 \
    FUNCTION(int, device_attribute, cuDeviceGetAttribute, hipDeviceGetAttribute, (int *value, int attribute, int device))                  \
    FUNCTION(int, context_retain, cuDevicePrimaryCtxRetain, , (void **context, int device))                                                \
    FUNCTION(int, context_release, cuDevicePrimaryCtxRelease_v2, , (int device))                                                           \
    FUNCTION(int, context_push, cuCtxPushCurrent_v2, , (void *context))                                                                    \
    FUNCTION(int, context_pop, cuCtxPopCurrent_v2, , (void **context))                                                                     \
    FUNCTION(int, memory_make, cuMemAlloc_v2, hipMalloc, (uint64_t *address, size_t bytes))                                                \
    FUNCTION(int, memory_free, cuMemFree_v2, hipFree, (uint64_t address))                                                                  \
    FUNCTION(int, host_make, cuMemAllocHost_v2, , (void **memory, size_t bytes))                                                           \
    FUNCTION(int, host_free, cuMemFreeHost, hipHostFree, (void *memory))                                                                   \
    FUNCTION(int, copy_up, cuMemcpyHtoDAsync_v2, hipMemcpyHtoDAsync, (uint64_t to, const void *from, size_t bytes, void *stream))          \
    FUNCTION(int, copy_down, cuMemcpyDtoHAsync_v2, hipMemcpyDtoHAsync, (void *to, uint64_t from, size_t bytes, void *stream))              \
    FUNCTION(int, copy_across, cuMemcpyAsync, hipMemcpyDtoDAsync, (uint64_t to, uint64_t from, size_t bytes, void *stream))                \
    FUNCTION(int, fill_words, cuMemsetD32Async, hipMemsetD32Async, (uint64_t to, unsigned word, size_t words, void *stream))               \
    FUNCTION(int, pointer_attributes, cuPointerGetAttributes, hipDrvPointerGetAttributes,                                                  \
             (unsigned count, int *attributes, void **values, uint64_t address))                                                           \
    FUNCTION(int, module_load, cuModuleLoadData, hipModuleLoadData, (void **module, const void *image))                                    \
    FUNCTION(int, module_unload, cuModuleUnload, hipModuleUnload, (void *module))                                                          \
    FUNCTION(int, module_function, cuModuleGetFunction, hipModuleGetFunction, (void **function, void *module, const char *name))           \
    FUNCTION(int, function_set, cuFuncSetAttribute, , (void *function, int attribute, int value))                                          \
    FUNCTION(int, launch, cuLaunchKernel, hipModuleLaunchKernel,                                                                           \
             (void *function, unsigned grid_x, unsigned grid_y, unsigned grid_z, unsigned block_x, unsigned block_y, unsigned block_z,     \
              unsigned shared_bytes, void *stream, void **arguments, void **extra))                                                        \
    FUNCTION(int, stream_make, cuStreamCreate, hipStreamCreateWithFlags, (void **stream, unsigned flags))                                  \
    FUNCTION(int, stream_free, cuStreamDestroy_v2, hipStreamDestroy, (void *stream))                                                       \
    FUNCTION(int, stream_finish, cuStreamSynchronize, hipStreamSynchronize, (void *stream))                                                \
    FUNCTION(int, stream_await, cuStreamWaitEvent, hipStreamWaitEvent, (void *stream, void *event, unsigned flags))                        \
    FUNCTION(int, stream_captures, cuStreamIsCapturing, hipStreamIsCapturing, (void *stream, int *status))                                 \
    FUNCTION(int, stream_id, cuStreamGetId, , (void *stream, unsigned long long *id)) /* never reused */                                   \
    FUNCTION(int, captured_graph, cuStreamGetCaptureInfo_v2, ,                                                                             \
             (void *stream, int *status, unsigned long long *id, void **graph, const void ***nodes, size_t *count))                        \
    FUNCTION(int, object_make, cuUserObjectCreate, ,                                                                                       \
             (void **object, void *pointer, void (*destroy)(void *pointer), unsigned references, unsigned flags))                          \
    FUNCTION(int, object_free, cuUserObjectRelease, , (void *object, unsigned references))                                                 \
    FUNCTION(int, graph_keep, cuGraphRetainUserObject, , (void *graph, void *object, unsigned references, unsigned flags))                 \
    FUNCTION(int, capture_mode, cuThreadExchangeStreamCaptureMode, hipThreadExchangeStreamCaptureMode, (int *mode))                        \
    FUNCTION(int, event_make, cuEventCreate, hipEventCreateWithFlags, (void **event, unsigned flags))                                      \
    FUNCTION(int, event_free, cuEventDestroy_v2, hipEventDestroy, (void *event))                                                           \
    FUNCTION(int, event_record, cuEventRecord, hipEventRecord, (void *event, void *stream))                                                \
    FUNCTION(int, event_query, cuEventQuery, hipEventQuery, (void *event))                                                                 \
    FUNCTION(int, event_finish, cuEventSynchronize, hipEventSynchronize, (void *event))

/* HIP-specific functions. A HIP thread has a current device instead of a current context. */
#define ST_HIP_FUNCTIONS(FUNCTION)                                                                                                         \
    FUNCTION(const char *, error_text, , hipGetErrorString, (int error))                                                                   \
    FUNCTION(int, last_error, , hipGetLastError, (void)) /* returns and clears it */                                                       \
    FUNCTION(int, peek_error, , hipPeekAtLastError, (void))                                                                                \
    FUNCTION(int, device_now, , hipGetDevice, (int *device))                                                                               \
    FUNCTION(int, device_choose, , hipSetDevice, (int device))                                                                             \
    FUNCTION(int, device_name, , hipDeviceGetName, (char *name, int bytes, int device))                                                    \
    FUNCTION(int, device_facts, , hipGetDeviceProperties, (void *facts, int device)) /* fills a hipDeviceProp_t */                         \
    FUNCTION(int, address_range, , hipMemGetAddressRange, (uint64_t *start, size_t *bytes, uint64_t address))                              \
    FUNCTION(int, host_make, , hipHostMalloc, (void **memory, size_t bytes, unsigned flags))
/* A buffer size that is enough for the hipDeviceProp_t of any HIP version. */
enum { ST_HIP_FACTS_BYTES = 8192 };

/* Values of hipDeviceAttribute_t. They are the same in all supported HIP versions. */
enum {
    ST_HIP_MAX_THREADS = 56,
    ST_HIP_SHARED_BYTES = 74,
    ST_HIP_WARP_SIZE = 87,
    ST_HIP_MULTIPROCESSORS = 63,
    ST_HIP_L2_BYTES = 19,
    ST_HIP_MAJOR = 23,
    ST_HIP_MINOR = 61
};

/* libnvrtc.so and libhiprtc.so; 0 means success. Compiling for sm_NN gives a cubin, and for compute_NN gives PTX. HIP has no PTX. */
#define ST_NVRTC_FUNCTIONS(FUNCTION)                                                                                                       \
    FUNCTION(int, version, nvrtcVersion, hiprtcVersion, (int *major, int *minor))                                                          \
    FUNCTION(int, architecture_count, nvrtcGetNumSupportedArchs, , (int *count))                                                           \
    FUNCTION(int, architectures, nvrtcGetSupportedArchs, , (int *architectures)) /* such as 90, rising */                                  \
    FUNCTION(const char *, error_text, nvrtcGetErrorString, hiprtcGetErrorString, (int error))                                             \
    FUNCTION(int, program_make, nvrtcCreateProgram, hiprtcCreateProgram,                                                                   \
             (void **program, const char *text, const char *name, int headers, const char *const *header_texts,                            \
              const char *const *header_names))                                                                                            \
    FUNCTION(int, program_free, nvrtcDestroyProgram, hiprtcDestroyProgram, (void **program))                                               \
    FUNCTION(int, compile, nvrtcCompileProgram, hiprtcCompileProgram, (void *program, int options, const char *const *option))             \
    FUNCTION(int, log_bytes, nvrtcGetProgramLogSize, hiprtcGetProgramLogSize, (void *program, size_t *bytes)) /* with the NUL */           \
    FUNCTION(int, log, nvrtcGetProgramLog, hiprtcGetProgramLog, (void *program, char *log))                                                \
    FUNCTION(int, cubin_bytes, nvrtcGetCUBINSize, hiprtcGetCodeSize, (void *program, size_t *bytes))                                       \
    FUNCTION(int, cubin, nvrtcGetCUBIN, hiprtcGetCode, (void *program, char *cubin))                                                       \
    FUNCTION(int, ptx_bytes, nvrtcGetPTXSize, , (void *program, size_t *bytes)) /* with the NUL */                                         \
    FUNCTION(int, ptx, nvrtcGetPTX, , (void *program, char *ptx))

/*
 * libnvidia-ml.so.1, which lists GPUs without initializing CUDA; 0 means success. If the library named by ST_CUDA_LIBRARY also exports
 * these functions, they are taken from it. All but the first six may fail, which leaves that property unknown.
 */
#define ST_NVML_FUNCTIONS(FUNCTION)                                                                                                        \
    FUNCTION(int, init, nvmlInit_v2, , (void))                                                                                             \
    FUNCTION(int, shutdown, nvmlShutdown, , (void))                                                                                        \
    FUNCTION(const char *, error_text, nvmlErrorString, , (int error))                                                                     \
    FUNCTION(int, count, nvmlDeviceGetCount_v2, , (unsigned *count))                                                                       \
    FUNCTION(int, by_index, nvmlDeviceGetHandleByIndex_v2, , (unsigned index, void **device))                                              \
    FUNCTION(int, uuid, nvmlDeviceGetUUID, , (void *device, char *uuid, unsigned bytes))   /* GPU-8-4-4-4-12 */                            \
    FUNCTION(int, by_uuid, nvmlDeviceGetHandleByUUID, , (const char *uuid, void **device)) /* MIG-... too */                               \
    FUNCTION(int, name, nvmlDeviceGetName, , (void *device, char *name, unsigned bytes))                                                   \
    FUNCTION(int, driver, nvmlSystemGetDriverVersion, , (char *version, unsigned bytes))                                                   \
    FUNCTION(int, cuda_version, nvmlSystemGetCudaDriverVersion_v2, , (int *version))                                                       \
    FUNCTION(int, capability, nvmlDeviceGetCudaComputeCapability, , (void *device, int *major, int *minor))                                \
    FUNCTION(int, cores, nvmlDeviceGetNumGpuCores, , (void *device, unsigned *cores))                                                      \
    FUNCTION(int, most_clock, nvmlDeviceGetMaxClockInfo, , (void *device, int clock, unsigned *mhz)) /* 1: SM, 2: memory */                \
    FUNCTION(int, bus_bits, nvmlDeviceGetMemoryBusWidth, , (void *device, unsigned *bits))                                                 \
    FUNCTION(int, link_generation, nvmlDeviceGetMaxPcieLinkGeneration, , (void *device, unsigned *generation))                             \
    FUNCTION(int, link_lanes, nvmlDeviceGetMaxPcieLinkWidth, , (void *device, unsigned *lanes))

/* NOLINTNEXTLINE(bugprone-macro-parentheses): it declares a member */
#define ST_DRIVER_MEMBER(result, member, symbol, hip, arguments) result(*member) arguments;
typedef struct st_cuda_table {
    ST_CUDA_FUNCTIONS(ST_DRIVER_MEMBER)
} st_cuda_table;
typedef struct st_hip_table {
    ST_HIP_FUNCTIONS(ST_DRIVER_MEMBER)
} st_hip_table;
typedef struct st_nvrtc_table {
    ST_NVRTC_FUNCTIONS(ST_DRIVER_MEMBER)
} st_nvrtc_table;
typedef struct st_nvml_table {
    ST_NVML_FUNCTIONS(ST_DRIVER_MEMBER)
} st_nvml_table;
#undef ST_DRIVER_MEMBER

#endif
