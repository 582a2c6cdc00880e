/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* execution.h - the life cycle of any operation on device memory: record, submit (or let the caller submit), and wait. */
#ifndef ST_GPU_EXECUTION_H
#define ST_GPU_EXECUTION_H

#include "base/fail.h"
#include "gpu/device/device_memory.h"
#include "gpu/fft/twiddle_cache.h"

typedef struct st_gpu_execution st_gpu_execution;

/* The resources of one program. */
typedef struct st_gpu_piece {
    struct st_gpu_piece *next;
    st_gpu_buffer *scratch, *numbers;
} st_gpu_piece;

enum { ST_GPU_PLACES = 5 };

/* The state behind a fence or recording. It is the first member of a struct that describes the operation. */
struct st_gpu_execution {
    /* Appends all programs to commands. Called again if the device did not run the kernels as it had reported it would. */
    st_status (*record)(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands);
    /* Unless NULL, runs the self-check of the kernels that `record` uses when it is called again. */
    st_status (*check_fallback)(st_gpu_self *self, const st_gpu_opened *opened, const st_gpu_execution *execution);
    size_t bytes;                       /* size of the enclosing struct */
    int finds_nan;                      /* 1: finding a NaN is an error */
    st_gpu_memory *held[ST_GPU_PLACES]; /* the memory that the places refer to */
    st_gpu_buffer *lists, *state, *readback;
    st_gpu_tables *tables;
    st_gpu_piece *pieces;
    st_gpu_buffer *scratch; /* the scratch buffer most recently taken */
    pthread_mutex_t lock;
    uint32_t avoided; /* ST_GPU_FLAG_* features to avoid */
    uint32_t forks;   /* st_forks() when it was begun */
    double timeout;   /* seconds */
    int recorded;     /* the caller submits */
    int marked;       /* if recorded: the ticket may cover the caller's submission */
    int ended;        /* status and message are final */
    st_gpu_ticket ticket;
    st_status status;
    char message[ST_MESSAGE_BYTES];
};

/* Allocates an execution of `bytes`, zeroed after the first member, and retains the memory of `count` places. Errors: ST_E_MEMORY. */
st_status st_gpu_execution_make(st_gpu_self *self, size_t bytes, const st_backend_place *const *places, int count,
                                st_gpu_execution **execution);

/* Records the execution and submits it. If commands is given, the caller submits. *fence is the execution, which is freed on failure. */
st_status st_gpu_execution_begin(st_gpu_self *self, const st_gpu_opened *opened, st_gpu_execution *execution, void *commands, void **fence);

/* For use in `record`: appends a program and obtains its scratch memory. */
st_status st_gpu_execution_add(st_gpu_self *self, st_gpu_execution *execution, const st_gpu_program *program, st_gpu_bindings *bindings,
                               void *commands);

/* Implementations of st_backend_memory functions. */
st_status st_gpu_execution_wait(void *self, void *fence, uint64_t timeout_ns, int32_t *done);
void st_gpu_execution_release(void *self, void *fence);

#endif
