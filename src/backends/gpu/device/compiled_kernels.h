/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compiled_kernels.h - the kernels that a device has compiled, of selections, FFTs and tensors alike. Its functions are thread-safe. */
#ifndef ST_GPU_COMPILED_KERNELS_H
#define ST_GPU_COMPILED_KERNELS_H

#include <pthread.h>

#include "gpu_plan/kernel.h"
#include "spiraltorch/host.h"

/* Beyond so many kernels that are not kept, the least recently used goes, unless all are in use. */
enum { ST_GPU_MAX_KERNELS = 512, ST_GPU_KERNEL_BUCKETS = 256 };

enum { ST_GPU_MAX_WGSL = 1 << 17 }; /* bytes; twice the longest text */

typedef struct st_gpu_compiled {
    st_gpu_variant variant;
    const char *name; /* static */
    st_gpu_signature signature;
    void *handles[2];  /* the driver's */
    bool is_from_disk; /* no compiler ran */
    bool is_counted;   /* by the queue of the user's tensors, whose lock guards it */
    /* The rest is private to the cache. */
    struct st_gpu_compiled *next;
    bool is_ready, is_kept;
    int32_t users;
    uint64_t asked; /* the time of its last use */
} st_gpu_compiled;

/* A driver's functions. `compile` fills in the handles, and leaves none after an error. A kernel may still be running at `evict`. */
typedef struct st_gpu_compiler {
    st_status (*compile)(void *device, const st_gpu_text *wgsl, st_gpu_compiled *kernel);
    void (*evict)(void *device, const st_gpu_compiled *kernel);
} st_gpu_compiler;

typedef struct st_gpu_kernels {
    st_host host;
    const st_gpu_compiler *compiler;
    void *device;
    pthread_mutex_t lock; /* is not held while a kernel compiles */
    pthread_cond_t compiled;
    uint64_t clock;
    _Atomic uint64_t compilations;
    int32_t evictable;
    st_gpu_compiled *buckets[ST_GPU_KERNEL_BUCKETS];
} st_gpu_kernels;

/* `kernels` is zeroed. */
void st_gpu_kernels_open(const st_host *host, const st_gpu_compiler *compiler, void *device, st_gpu_kernels *kernels);

/* Forgets all kernels, after it has passed each to `unload` unless that is NULL. No other thread may use them. */
void st_gpu_kernels_clear(st_gpu_kernels *kernels, void (*unload)(void *device, const st_gpu_compiled *kernel));

/* Frees the locks of an empty cache. A forked child must not call this. */
void st_gpu_kernels_close(st_gpu_kernels *kernels);

/*
 * Finds or compiles a variant's kernel on an open device. Of several threads that ask for the same one, one compiles. It stays until
 * st_gpu_kernel_give or, if it is to be kept, as long as the device. Errors: ST_E_UNSUPPORTED if the compiler or the driver rejects it,
 * after which the next call tries again; ST_E_MEMORY; ST_E_DEVICE; ST_E_IO of kernel_dump.h.
 */
st_status st_gpu_kernel_take(st_gpu_kernels *kernels, const st_gpu_variant *variant, bool keep, st_gpu_compiled **kernel);
void st_gpu_kernel_give(st_gpu_kernels *kernels, st_gpu_compiled *kernel);

/*
 * Compiles those of some variants that the device lacks, side by side. *has_stalled says whether a compiler ran. The driver's `compile`
 * must be thread-safe. Errors as for st_gpu_kernel_take.
 */
st_status st_gpu_kernels_compile(st_gpu_kernels *kernels, const st_gpu_variant *const *variants, uint32_t count, bool *has_stalled);

#endif
