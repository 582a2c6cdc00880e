/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_queue.h - the state of an accelerator: its queue of dispatches and its buffer pool.
 *
 * Dispatches collect in a batch, which is submitted when it is full, when it has enough work, or when the host needs a result. A buffer
 * can go back to the pool while the batch still uses it, because later dispatches run later. An upload, however, bypasses the batch. So
 * each buffer remembers the last batch that used it, and an upload first submits that batch if it is still open.
 */
#ifndef ST_PRIMITIVES_GPU_ACCEL_QUEUE_H
#define ST_PRIMITIVES_GPU_ACCEL_QUEUE_H

#include "base/fail.h"
#include "device/caps.h"
#include "gpu/device/gpu_run.h"
#include "gpu/fft/twiddle_cache.h"
#include "gpu/text/kernel_dump.h"
#include "primitives/gpu/accel_faults.h"
#include "primitives/gpu/accel_kernel_text.h"

enum { ST_BATCH_DISPATCHES = 64, ST_BATCHES_IN_FLIGHT = 3, ST_SIZE_CLASSES = 256 };

/* Bindings begin at multiples of this, which is the most that a device may require. It is also the size of the smallest buffer. */
enum { ST_BINDING_ALIGNMENT = 256 };

/* The sizes of buffers and bindings are multiples of this, so that a kernel can read whole vectors at their ends. */
enum { ST_VECTOR_BYTES = 16 };

/* The uniform block, as in kernels/tensor/parameters.wgsl. Lists of 8 have a word per slot, and one more. */
typedef struct st_accel_parameters {
    uint32_t count, groups_x, flags, two;
    uint32_t ends[4], counts[4], args[12];
    uint32_t first[8], upper[8], slowest[4][8], faster[ST_TENSOR_AXES - 1][8];
} st_accel_parameters;

_Static_assert(sizeof(st_accel_parameters) == ST_LAUNCH_PARAMETER_BYTES, "the driver copies blocks of this size");

struct st_accel_buffer {
    void *handle;
    uint64_t bytes;
    uint64_t array_bytes; /* what it was last taken for; that is rounded up to a size class, which counts as used */
    uint64_t used_bytes;  /* `bytes` may be up to twice as many */
    uint64_t batch;       /* the last one that used it */
    int32_t size_class;
    st_accel_buffer *next;          /* in the pool */
    st_accel_buffer *older, *newer; /* among all that are allocated */
    st_provenance provenance;
    /* For recordings (accel_recording.h), which go by their numbers. */
    _Atomic int *copies; /* see st_accel_track_copies */
    uint32_t pins;
    int is_given; /* it will return to the pool with its last pin */
    uint64_t taken_by, pinned_by;
    size_t pin; /* its position among the pins of `pinned_by` */
};

/* What a launch depends on. */
typedef struct st_accel_uses {
    int count, written; /* the buffers that it writes come first */
    st_accel_buffer *buffers[ST_SLOTS];
    st_gpu_tables *tables; /* of an FFT, or NULL; their cache may drop them, so whoever keeps the launch holds them */
    uint32_t hazards;      /* ST_GPU_FLAG_*: once the driver shows one of these, other kernels must run */
    bool is_job;           /* its parameters are st_accel_parameters, and not those of a selection or an FFT */
} st_accel_uses;

typedef void st_accel_converter(st_isa isa, int64_t count, st_dtype from_dtype, const void *from, st_dtype to_dtype, void *to);

struct st_accelerator {
    st_gpu_client client; /* must be the first member */
    st_context *context;  /* owns the device */
    st_host host;
    st_isa isa;
    _Atomic(st_accel_converter *) convert; /* st_convert; NULL while the device was opened only by st_accel_open_unconverted */
    uint32_t forks;
    st_gpu_self *gpu;
    const st_gpu_calls *calls;
    void *driver; /* their first argument */
    st_gpu_opened opened;
    uint64_t binding_bytes; /* the most that a kernel addresses of one array */
    int64_t max_positions;  /* of a dispatch's results, and of its terms: kernels count in 32 bits */
    double max_work;        /* of a dispatch that can be cut, in multiply-adds */
    st_device_info info;
    int32_t position; /* of the device in the context */
    void *faults;     /* st_fault_words */

    pthread_mutex_t lock;          /* guards the rest */
    char broken[ST_MESSAGE_BYTES]; /* why queued work was lost; empty if none was */
    st_accel_counts counts;
    st_accel_buffer *idle[ST_SIZE_CLASSES];
    bool sizes_vary;            /* the idle buffers have outgrown their limit since the caller last freed them */
    bool was_full;              /* the driver has run out of memory at least once */
    st_accel_buffer *allocated; /* the newest */
    st_fault_tracker tracker;

    uint64_t batch; /* the number of the open batch, from 1 */
    uint32_t queued, started;
    double work; /* of the open batch, in multiply-adds */
    st_gpu_ticket tickets[ST_BATCHES_IN_FLIGHT];
    st_launch launches[ST_BATCH_DISPATCHES];
    st_accel_parameters parameters[ST_BATCH_DISPATCHES];
    st_gpu_tables *tables[ST_BATCH_DISPATCHES];
};

/* The dtype whose layout on the host is the layout of `dtype` on a device. */
static inline st_dtype st_accel_stored_as(st_dtype dtype) { return st_tensor_dtype_size(dtype) < st_accel_size(dtype) ? ST_I32 : dtype; }

/* Creates an accelerator for the GPU at a position of the context. Its `client.close` frees it. */
st_status st_accel_create(st_context *context, int32_t position, st_gpu_self *gpu, st_accelerator **device);

/* Runs the self-check for a variant's kernel, unless it has passed before. The caller may hold the lock. In accel_probes.c. */
st_status st_accel_self_check(const st_accelerator *device, const st_accel_variant *variant);

/* The same for rows of so many columns, which may be cut into pieces. It requires the lock. In accel_row_probes.c. */
st_status st_accel_check_rows(st_accelerator *device, const st_accel_variant *variant, int64_t cols, int is_cut);

/* Takes the lock, unless the device is unusable. All functions below require the lock. */
st_status st_accel_lock(st_accelerator *device);

/* The context that plans for a device: that of st_context_plan_matmul_with if it has the same device, or else the device's own. */
st_context *st_accel_planning_context(const st_accelerator *device);
static inline st_status st_accel_unlock(st_accelerator *device, st_status status) {
    pthread_mutex_unlock(&device->lock);
    return status;
}

/* Finds or compiles a kernel, which lives as long as the device. */
st_status st_accel_kernel_for(st_accelerator *device, const st_accel_variant *variant, const st_gpu_compiled **kernel);

/* Appends a dispatch. `work` is in multiply-adds. */
st_status st_accel_enqueue(st_accelerator *device, const st_launch *launch, const st_accel_parameters *parameters, double work,
                           const st_accel_uses *uses);

/* Appends the steps of a selection or an FFT, which are predicted to take so many nanoseconds. It adds their scratch to the arguments. */
st_status st_accel_enqueue_program(st_accelerator *device, const st_gpu_program *program, st_gpu_bindings bindings, double ns,
                                   st_accel_uses uses);

/* Empties the open batch, after it was submitted or to drop it. */
void st_accel_clear_batch(st_accelerator *device);

/* Submits the open batch, if it has any dispatches. After ST_E_MEMORY, the batch is still open. */
st_status st_accel_flush(st_accelerator *device);

/*
 * Submits the open batch and waits for it. Then calls consume(argument, memory) with the bytes of a span, unless it is empty. The kernels'
 * faults are noted for st_faults_report.
 */
st_status st_accel_wait(st_accelerator *device, const st_gpu_span *span, void (*consume)(void *argument, const void *memory),
                        void *argument);

/* st_accel_take and st_accel_give, and freeing the idle buffers, which the open batch must not use. In accel_buffers.c. */
st_status st_accel_pool_take(st_accelerator *device, st_dtype dtype, int64_t count, int for_upload, st_accel_buffer **buffer);
void st_accel_pool_give(st_accelerator *device, st_accel_buffer *buffer);
void st_accel_pool_empty(st_accelerator *device);

#endif
