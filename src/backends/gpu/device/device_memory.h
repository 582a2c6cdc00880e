/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_memory.h - buffers that a caller fills and reads through memory.h, or that were the caller's from the start. */
#ifndef ST_GPU_DEVICE_MEMORY_H
#define ST_GPU_DEVICE_MEMORY_H

#include "gpu/select/fit.h"

typedef struct st_gpu_memory {
    _Atomic int users; /* the caller, and each execution that may still need it */
    void *buffer;
    uint64_t bytes;          /* of the buffer: whole words */
    uint64_t first;          /* a caller's pointer: where it is in the buffer, which begins at an aligned address */
    int32_t borrowed;        /* 1: the caller frees the buffer */
    const char *no_download; /* a caller's buffer: what it lacks to be copied from, */
    const char *no_upload;   /* and to; NULL: nothing */
} st_gpu_memory;

/* A place of its own for what was made or wrapped. ST_E_MEMORY. */
st_status st_gpu_memory_keep(st_gpu_self *self, st_gpu_memory made, void **memory);
void st_gpu_memory_hold(st_gpu_memory *memory);
void st_gpu_memory_drop(st_gpu_self *self, st_gpu_memory *memory);

/* The buffer that a place names, whole: none, of 0 bytes, where there is no memory. */
static inline st_gpu_span st_gpu_place_span(const st_backend_place *place) {
    const st_gpu_memory *memory = place->memory;
    return memory == NULL ? (st_gpu_span){0} : (st_gpu_span){memory->buffer, 0, memory->bytes};
}

/* Where a place begins in that buffer. */
static inline uint64_t st_gpu_place_offset(const st_backend_place *place) {
    const st_gpu_memory *memory = place->memory;
    return memory == NULL ? 0 : memory->first + place->offset;
}

/* ST_E_ARGUMENT where a caller's pointer is not aligned to elements of `size` bytes; `use` says what for. */
st_status st_gpu_place_check(const st_backend_place *place, uint64_t size, const char *use);

/* ST_E_UNSUPPORTED where a caller's buffer lacks something (no_download, no_upload); `use` says what for. */
st_status st_gpu_memory_needs(const char *missing, const char *use);

/* Calls of st_backend_memory. */
st_status st_gpu_memory_create(void *self, uint64_t bytes, void **memory);
void st_gpu_memory_destroy(void *self, void *memory);
st_status st_gpu_memory_upload(void *self, void *memory, uint64_t offset, const void *source, uint64_t bytes);
st_status st_gpu_memory_download(void *self, void *memory, uint64_t offset, void *target, uint64_t bytes);

#endif
