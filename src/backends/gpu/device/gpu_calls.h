/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_calls.h - the driver function table that every GPU backend implements.
 *
 * A run takes buffers, uploads data, records programs and copies, submits them, and reads back the results. The functions are thread-safe,
 * but only one thread at a time may use a command list. Errors: ST_E_DEVICE if the device is lost or was opened before a fork, ST_E_MEMORY,
 * and ST_E_UNSUPPORTED if the driver rejects the operation.
 */
#ifndef ST_GPU_GPU_CALLS_H
#define ST_GPU_GPU_CALLS_H

#include "gpu/device/compiled_kernels.h"
#include "spiraltorch/device.h"
#include "spiraltorch/status.h"

/* The uses of pooled buffers. The pool keeps a separate free list for each. */
enum {
    ST_GPU_USE_STORAGE = 0,  /* bound by kernels; also the source or destination of copies */
    ST_GPU_USE_UNIFORM = 1,  /* parameters of the steps */
    ST_GPU_USE_READBACK = 2, /* copied to, then mapped */
    ST_GPU_USES = 3
};

/* A pooled buffer. It may be larger than requested, and its initial contents are unspecified. */
typedef struct st_gpu_buffer {
    void *handle; /* the driver's handle */
    uint64_t bytes;
    int32_t use;
    _Atomic uint64_t mapping; /* mapping state of a readback, private to the driver */
    struct st_gpu_buffer *next;
} st_gpu_buffer;

/* A range of a buffer. The buffer is NULL if no kernel of the program uses the binding. */
typedef struct st_gpu_span {
    void *buffer;
    uint64_t offset, bytes; /* multiples of limits.offset_alignment and of 4 */
} st_gpu_span;

/* Identifies a submission, and needs no cleanup. 0 means none and counts as complete. */
typedef uint64_t st_gpu_ticket;

/* Times one run by the device's clock, from the start of its first program to the end of its last. */
typedef struct st_gpu_timer {
    int32_t is_started; /* set by a run, and cleared by read_timer; clear it yourself if the run fails */
    int32_t stage;      /* this and the rest are private to the driver */
    void *handles[2];
    st_gpu_buffer *readback;
    st_gpu_ticket ticket;
} st_gpu_timer;

/*
 * Spans indexed by binding number (ST_GPU_* in gpu_program.h). The driver supplies NUMBERS. For input, values and indices, each step
 * binds its own slice, relative to the span's offset. Other spans are bound whole. A writable buffer (values, indices, scratch, state) must
 * not appear in a second binding.
 */
typedef struct st_gpu_bindings {
    st_gpu_span span[ST_GPU_BINDINGS];
    st_gpu_timer *timer; /* NULL: the program is not timed */
} st_gpu_bindings;

/* WebGPU guarantees 8 storage bindings, and uniform offsets at multiples of 256 bytes. */
enum { ST_LAUNCH_SPANS = 8, ST_LAUNCH_PARAMETER_BYTES = 512 };

/* A step of a selection, an FFT or a tensor operation, ready for the driver. */
typedef struct st_launch {
    const st_gpu_compiled *kernel;
    uint32_t groups[2];
    st_gpu_span spans[ST_LAUNCH_SPANS]; /* its bindings in order, without the uniform block; a written buffer must not appear twice */
    void *bindings;                     /* NULL, or the result of `bind` */
} st_launch;

typedef struct st_launch_batch {
    uint32_t count;
    uint32_t started; /* the launches before this one are running already, and are skipped if the batch is recorded again */
    const st_launch *launches;
    const void *parameters; /* the first launch's uniform block, */
    size_t bytes, stride;   /* its size, and the distance to the next one */
    st_gpu_timer *timer;    /* NULL: the batch is not timed */
} st_launch_batch;

/* The constant properties of an open device. */
typedef struct st_gpu_opened {
    st_gpu_limits limits;  /* lanes is 0 if the subgroup size varies or subgroups are disabled */
    uint64_t buffer_bytes; /* largest buffer */
    uint64_t cache_bytes;  /* the last-level cache, or a guess */
    double timeout;        /* seconds per wait */
    int breaks_captures;   /* work in one thread would invalidate another's graph capture */
    bool is_discrete;      /* WebGPU reports a discrete adapter */
} st_gpu_opened;

enum { ST_GPU_COMPILER_KEY_BYTES = 300 };

/* The driver's functions. Each takes the driver's device object first. Offsets and sizes of copies must be multiples of 4. */
typedef struct st_gpu_family st_gpu_family; /* kernel_family.h */

typedef struct st_gpu_calls {
    /* Opens the device if needed. Every execution calls this first. A failure is permanent. */
    st_status (*open)(void *device, st_gpu_opened *opened);
    st_status (*check)(const void *device); /* ST_OK, or the reason the device is unusable */
    void (*info)(const void *device, st_device_info *info);
    void (*close)(void *device); /* waits for submitted work (with a timeout), then frees everything */

    /*
     * Identifies what makes an open device's machine code: the compiler, its version, its options and its target. NULL if the driver does
     * that itself. Returns ST_E_UNSUPPORTED if the compiler has no code for the device.
     */
    st_status (*compiler_key)(const void *device, char key[ST_GPU_COMPILER_KEY_BYTES]);

    st_gpu_kernels *(*kernels)(void *device);

    /*
     * Reports that a selection of this family had to wait for the compiler, and returns at once. NULL if kernels must be compiled one at a
     * time, as on WebGPU, where a compilation holds the device's lock.
     */
    void (*compile_ahead)(void *device, const st_gpu_family *family);

    /* Allocates an unpooled buffer. Returns ST_E_CAPACITY above opened->buffer_bytes. Freeing is deferred while commands use the buffer. */
    st_status (*make)(void *device, uint64_t bytes, void **buffer);
    void (*free)(void *device, void *buffer);

    /*
     * Pooled buffers. Submissions run in order, so a storage or uniform buffer may be returned once its commands are submitted. If the
     * caller submits them, they must have finished. Return a readback buffer after reading it. Returning NULL is allowed.
     */
    st_status (*take)(void *device, int32_t use, uint64_t bytes, st_gpu_buffer **buffer);
    void (*give)(void *device, st_gpu_buffer *buffer);

    /*
     * Copies between host memory and a buffer, in submission order. upload and download are done with the host memory when they return.
     * begin_upload may keep reading it until a later submission finishes or, if that fails, until end_uploads returns.
     */
    st_status (*upload)(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes);
    st_status (*begin_upload)(void *device, void *buffer, uint64_t offset, const void *memory, uint64_t bytes);
    void (*end_uploads)(void *device);
    st_status (*download)(void *device, void *buffer, uint64_t offset, void *memory, uint64_t bytes);

    /*
     * Command lists. record appends launches, each of which sees earlier writes. *uniforms receives the buffer of their parameters,
     * which must be returned to the pool, even after an error. copy appends a copy of from->bytes; `what` prefixes its error message.
     * submit consumes the commands even on failure; ticket may be NULL. drop discards unsubmitted commands. If too many submissions are in
     * flight, submit waits for the oldest.
     */
    st_status (*begin)(void *device, void **commands);
    st_status (*record)(void *device, st_launch_batch *batch, void *commands, st_gpu_buffer **uniforms);
    st_status (*copy)(void *device, void *commands, const char *what, const st_gpu_span *from, void *to, uint64_t offset);
    st_status (*submit)(void *device, void *commands, const char *what, st_gpu_ticket *ticket);
    void (*drop)(void *device, void *commands);

    /*
     * For a launch that will be repeated: sets its `bindings` to the driver's object for its spans, and for the parameters in a uniform
     * buffer, which then replace those of a batch. Both are NULL if the driver has no such objects.
     */
    st_status (*bind)(void *device, st_launch *launch, st_gpu_span parameters);
    void (*unbind)(void *device, void *bindings);

    /*
     * mark returns a ticket for all work submitted so far. wait blocks for up to the given seconds (0 polls), and sets *done to 0 on
     * timeout. finish waits for up to the device's timeout, after which the device counts as lost. So does one that dropped work of ours.
     */
    st_status (*mark)(void *device, st_gpu_ticket *ticket);
    st_status (*wait)(void *device, st_gpu_ticket ticket, double seconds, int *done);
    st_status (*finish)(void *device, st_gpu_ticket ticket, const char *what);

    /* Maps the first bytes of a readback buffer after its commands have finished. The memory is valid until unmap. */
    st_status (*map)(void *device, st_gpu_buffer *readback, uint64_t bytes, const void **memory);
    void (*unmap)(void *device, st_gpu_buffer *readback);

    /*
     * open_timer fills a zeroed timer, which is closed even if that fails; ST_E_UNSUPPORTED means that the device has no clock. Once a
     * timed run is submitted, call read_timer until it returns 1. It does not wait for the run. *ns is 0 if the driver gave no valid
     * time.
     */
    st_status (*open_timer)(void *device, st_gpu_timer *timer);
    int (*read_timer)(void *device, st_gpu_timer *timer, double *ns);
    void (*close_timer)(void *device, st_gpu_timer *timer);

    /*
     * Between these, the calling thread's work runs on a second stream, and must use only buffers that it takes or makes meanwhile. One
     * thread at a time may do this. Call end_background only after ST_OK. Both are NULL if the device has a single queue.
     */
    st_status (*begin_background)(void *device);
    void (*end_background)(void *device);
} st_gpu_calls;

/* Submits commands if `recorded`, the status of recording them, is ST_OK. Otherwise drops them, and returns that status. */
static inline st_status st_gpu_submit_or_drop(const st_gpu_calls *calls, void *device, void *commands, st_status recorded, const char *what,
                                              st_gpu_ticket *ticket) {
    if (recorded == ST_OK) return calls->submit(device, commands, what, ticket);
    calls->drop(device, commands);
    return recorded;
}

/* Makes a step a launch, and notes it for traces and dumps. A binding that the step does not use gets no buffer. In launches.c. */
void st_gpu_make_launch(const st_gpu_step *step, const st_gpu_compiled *kernel, const st_gpu_bindings *bindings, st_launch *launch);

/* Like `record`, for a program. All its kernels are compiled before the first is launched. */
st_status st_gpu_record(const st_gpu_calls *calls, void *device, const st_gpu_program *program, const st_gpu_bindings *bindings,
                        void *commands, st_gpu_buffer **uniforms);

#endif
