/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu.h - CUDA and HIP interop: zero-copy selection on your own device pointers and streams. Plans, quantiles and merges can be prepared
 * once, then launched repeatedly or captured in a graph.
 *
 * A stream is a CUstream, cudaStream_t or hipStream_t cast to void *; NULL is the default stream. No call changes the thread's current
 * context or device. Device ids must begin with "cuda" or "hip". On other devices, all calls except merges return ST_E_ARGUMENT. With HIP,
 * library resources that a graph has captured are kept until the process exits.
 *
 * "cuda:N" is CUDA's device N if CUDA was initialized before the context first needed a GPU. Otherwise the context estimates CUDA's order,
 * which can be wrong if the GPUs are of different models; CUDA_DEVICE_ORDER=PCI_BUS_ID makes it exact.
 */
#ifndef SPIRALTORCH_GPU_H
#define SPIRALTORCH_GPU_H

#include <stdint.h>

#include "context.h"
#include "export.h"
#include "memory.h"
#include "quantile.h"
#include "rank.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Wraps `bytes` bytes (at least 1) of the caller's device memory as an st_memory. The pointer may come from cudaMalloc, hipMalloc, a pool
 * or managed memory. device is an id, or NULL for the device that owns the pointer. st_memory_destroy does not free the wrapped memory,
 * which must stay valid until all work on it has finished.
 *
 * Kernels access whole 4-byte words, even for smaller elements. Drivers allocate in multiples of 256 bytes.
 *
 * Errors: ST_E_DEVICE, ST_E_MEMORY, and ST_E_ARGUMENT for NULL, host memory, another device's memory, memory that the driver says CUDA's
 * primary context cannot reach, or a range past the end of the allocation. Thread-safe.
 */
ST_API st_status st_gpu_wrap(st_context *context, const char *device, void *pointer, uint64_t bytes, st_memory **memory);

/*
 * Like st_gpu_wrap, but trusts the caller that the bytes are memory of `device`, which must not be NULL. So it also takes memory that the
 * driver describes incompletely: a range that is mapped in pieces, or one from cudaMallocAsync during a capture. With any other pointer,
 * kernels fault, which ends CUDA or HIP in this process.
 *
 * It asks the driver in two cases only. If the id's number is not the driver's own, it is st_gpu_wrap. And the first pointer of a HIP
 * device must be known to the copy of HIP that the context has loaded. Errors: as for st_gpu_wrap. Thread-safe.
 */
ST_API st_status st_gpu_wrap_unchecked(st_context *context, const char *device, void *pointer, uint64_t bytes, st_memory **memory);

/*
 * Returns the CUDA or HIP device address of a memory object, for use in your own kernels. Returns 0 for other devices and for NULL. Waits
 * for earlier st_memory_upload calls on it to complete. Thread-safe.
 */
ST_API uint64_t st_gpu_address(const st_memory *memory);

/*
 * Reports on a GPU without running a kernel. *has_passed is 1 if, when the context was created, it had passed a check or been tuned with
 * its present driver (see st_device_record_verdict). *compile_seconds is the time that the context has spent compiling its kernels, or
 * loading them from the disk cache. Errors: ST_E_ARGUMENT, ST_E_DEVICE (it cannot run), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_gpu_get_state(const st_context *context, const char *device, int32_t *has_passed, double *compile_seconds);

enum { ST_GPU_COMPILER_BYTES = 192 };

/*
 * Describes what compiles a GPU's kernels, and for which architecture, as in "NVRTC 12.9 for sm_90" or "HIPRTC 9.0 for gfx90a". The text
 * is for people to read, and its form may change. This initializes CUDA or HIP, but compiles nothing. Errors: ST_E_ARGUMENT, ST_E_DEVICE
 * (it cannot run), ST_E_UNSUPPORTED (the compiler has no code for it), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_gpu_get_compiler(const st_context *context, const char *device, char text[ST_GPU_COMPILER_BYTES]);

/* An opaque handle to a plan whose kernels are compiled and loaded on one GPU, ready to launch. Create it with st_gpu_prepare. */
typedef struct st_gpu_prepared st_gpu_prepared;

/*
 * Compiles and loads a plan's kernels, so that running it only launches them. *scratch_bytes receives the amount of device memory that
 * st_gpu_run_prepared needs. *prepared holds a reference to the context. A graph that captured it may outlive both; destroying that graph
 * then makes the last call to the host's deallocator. Thread-safe, but do not call it while this thread is capturing a graph. Errors:
 * - ST_E_UNSUPPORTED: the NaN rule is ST_NAN_ERROR, which needs synchronization (use st_gpu_rank_on), or a kernel does not compile.
 * - ST_E_ARGUMENT, ST_E_DEVICE, ST_E_MEMORY.
 */
ST_API st_status st_gpu_prepare(st_context *context, const st_plan *plan, st_gpu_prepared **prepared, uint64_t *scratch_bytes);

/*
 * Like st_gpu_prepare, for the quantiles q of each row (see st_quantiles) on request->device. q is copied. The results are bit-identical to
 * the CPU's. Run it with st_gpu_run_prepared, and set only `input` and `values` in its buffers; these must not overlap.
 *
 * NaNs are counted during the selection. Up to 16 quantiles of long rows can share their passes over the data, or 8 that omit NaN. More
 * sort the rows, which takes scratch memory of several times their size. Errors: as for st_gpu_prepare; ST_QUANTILE_NAN_REFUSED gives
 * ST_E_UNSUPPORTED.
 */
ST_API st_status st_gpu_prepare_quantiles(st_context *context, const st_quantile_request *request, const double *q,
                                          st_gpu_prepared **prepared, uint64_t *scratch_bytes);

/*
 * Enqueues a prepared plan on a stream. The call does not allocate or synchronize, and can be captured in a graph. buffers is as for
 * st_execute_rank_on, without a row list. scratch is scratch_bytes bytes, 16-byte aligned, and reserved for this run until it finishes.
 * Consecutive runs may share it.
 *
 * After st_memory_upload, call st_gpu_address on that memory before using it on your own stream. You may destroy the plan and memory from
 * st_memory_create right after this call: they are kept alive until the run finishes, or for the lifetime of a graph that captured it.
 * Synchronize your stream before st_memory_download, which does not wait for it.
 *
 * Errors: ST_E_ARGUMENT (names the field), ST_E_UNSUPPORTED (a row list, or non-contiguous output rows over 4 GiB), ST_E_DEVICE,
 * ST_E_MEMORY (while recording what a graph uses). Thread-safe.
 */
ST_API st_status st_gpu_run_prepared(const st_gpu_prepared *prepared, const st_memory_buffers *buffers, const st_memory_place *scratch,
                                     void *stream);

/*
 * Lets online autotuning (ST_SELF_REWRITE) time other kernels in the runs of a prepared plan, and switch to the fastest. The results stay
 * the same, and runs still do not compile, allocate or wait. A graph captures the current winner, and never a trial.
 *
 * Returns the scratch bytes for the next run, or 0 for NULL. They may grow with a winner, so ask before each run, and give it a memory
 * object that has nothing else behind the scratch's offset. A run with too little for the winner keeps the plan's kernels. Thread-safe.
 */
ST_API uint64_t st_gpu_allow_tuning(st_gpu_prepared *prepared);

/* Frees a prepared plan, even while its runs are in progress. NULL is allowed. */
ST_API void st_gpu_prepared_destroy(st_gpu_prepared *prepared);

/*
 * Runs an unprepared plan after the work already on the stream, and waits for it to finish. Any NaN rule and row list is allowed.
 * Errors: ST_E_STATE (the stream is capturing a graph; prepare the plan instead), and those of st_execute_rank_on. Thread-safe.
 */
ST_API st_status st_gpu_rank_on(st_context *context, const st_plan *plan, const st_memory_buffers *buffers, void *stream);

/*
 * Enqueues a copy between a strided array and a packed one in C order, like st_gpu_run_prepared. It brings rows that two strides cannot
 * describe into a matrix, or results out of one. It is one kernel, which the first call compiles. shape has `axes` lengths, 0 to 8 of them.
 * Strides are in elements, and may be negative; NULL means packed, as at least one side must be. A place is that of element (0, ..., 0).
 * The two places need their own memory objects. They must not overlap, nor may the target's elements.
 * Errors: ST_E_ARGUMENT (names the argument; also for over 2^39 elements), ST_E_UNSUPPORTED (the kernel does not compile), ST_E_DEVICE,
 * ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_gpu_copy(st_dtype dtype, int32_t axes, const int64_t *shape, const st_memory_place *source,
                             const int64_t *source_strides, const st_memory_place *target, const int64_t *target_strides, void *stream);

/*
 * st_gpu_copy from 64-bit lengths of rows to the packed 32-bit ones of st_memory_buffers. Each is clamped to [0, max_length], so that its
 * high word is not lost.
 */
ST_API st_status st_gpu_copy_lengths(int32_t axes, const int64_t *shape, const st_memory_place *source, const int64_t *source_strides,
                                     uint32_t max_length, const st_memory_place *target, void *stream);

/*
 * Makes a fence, for st_fence_wait and st_fence_destroy, that is done when the work now on a stream of the device has ended. It does not
 * wait. On HIP, the stream must outlive the uses of its fences, and must not be capturing a graph during st_fence_wait.
 * Errors: ST_E_STATE (the stream is capturing a graph), ST_E_ARGUMENT, ST_E_DEVICE, ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_gpu_record_fence(st_context *context, const char *device, void *stream, st_fence **fence);

/* Makes later work on a stream wait for a fence of st_gpu_record_fence. The host does not wait. Errors: as for that. Thread-safe. */
ST_API st_status st_gpu_await_fence(const st_fence *fence, void *stream);

/*
 * Describes a merge of per-shard selections, laid out as after an all-gather: one block of values per part, back to back, and likewise for
 * indices. A block has `rows` rows of that part's width. A negative index marks padding. Indices and first_columns must be below 2^62.
 */
typedef struct st_gpu_merge_request {
    uint32_t struct_size;         /* sizeof(st_gpu_merge_request) */
    int32_t kind;                 /* ST_TOPK or ST_BOTTOMK */
    st_dtype dtype;               /* dtype of the values */
    st_dtype index_dtype;         /* dtype of the parts' indices: ST_I32 or ST_I64 */
    int32_t nan_rule;             /* the rule used to select the parts; not ST_NAN_ERROR */
    int32_t parts;                /* 1 to 4096 */
    int64_t rows, k;              /* shape of the result */
    const int64_t *widths;        /* host array: the row length of each part, which may be 0 */
    const int64_t *first_columns; /* host array: each part's column offset, added to its indices; NULL: all 0 */
    int64_t row_stride;           /* in elements, within a block; 0: the part's own width */
    int64_t values_block;         /* block stride in elements; 0: rows times row_stride, or times the greatest width */
    int64_t indices_block;        /* likewise */
} st_gpu_merge_request;

/* The two inputs may share one memory object. Each output needs its own. */
typedef struct st_gpu_merge_buffers {
    uint32_t struct_size;         /* sizeof(st_gpu_merge_buffers) */
    st_memory_place part_values;  /* the first block */
    st_memory_place part_indices; /* the first block */
    st_memory_place values;       /* rows x k of dtype, contiguous and sorted; padded with zero bits */
    st_memory_place indices;      /* rows x k of int64_t, relative to the whole row; padded with -1 */
} st_gpu_merge_buffers;

/* A merge with its kernel loaded, for one device. */
typedef struct st_gpu_merge st_gpu_merge;

/*
 * Prepares a merge on a CUDA, HIP, WebGPU or Metal device. The result equals that of st_rank_merge. It is bit-identical to selecting from
 * the whole rows, provided that each part contributes its best k elements, or all that it has. For n elements in total, the cost is O(n *
 * parts * log n) if the parts are sorted. Unsorted parts are detected and cost O(n^2). The request's arrays are copied. *merge holds a
 * reference to the context. Thread-safe, but do not call it while this thread is capturing a graph.
 * Errors: ST_E_ARGUMENT (names the field; also if the blocks together or the result exceed 2^28 elements), ST_E_UNSUPPORTED (ST_NAN_ERROR,
 * or the CPU), ST_E_DEVICE, ST_E_MEMORY.
 */
ST_API st_status st_gpu_prepare_merge(st_context *context, const char *device, const st_gpu_merge_request *request, st_gpu_merge **merge);

/*
 * Enqueues a merge, like st_gpu_run_prepared. It is one kernel and needs no scratch. The library does not call NCCL or RCCL. Merge after
 * ncclGroupEnd, because collectives in a group are not enqueued before then. On WebGPU and Metal, stream must be NULL and the call blocks.
 * Errors: ST_E_ARGUMENT (names the field), ST_E_UNSUPPORTED (exceeds the device's binding or the driver's execution limits), ST_E_DEVICE,
 * ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_gpu_run_merge(const st_gpu_merge *merge, const st_gpu_merge_buffers *buffers, void *stream);

/* Frees a merge, even while its runs are in progress. NULL is allowed. */
ST_API void st_gpu_merge_destroy(st_gpu_merge *merge);

#ifdef __cplusplus
}
#endif

#endif
