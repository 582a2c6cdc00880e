/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* copies.c - memory of the device, pinned memory of the host, and what is copied between them. */
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "block.h"
#include "stand_in.h"

enum { ALIGNMENT = 256 };

/* Allocations between these sizes are only reserved, so that a test can spread a few elements over gigabytes. */
static bool is_sparse(size_t bytes) { return bytes > (size_t)4 << 30 && bytes <= (size_t)64 << 30; }

struct allocation {
    struct allocation *next;
    char *memory;
    size_t bytes;
    int device;          /* -1: pinned memory of the host */
    const void *context; /* whose kernels reach it; NULL: those of any */
};

static struct allocation *allocations, *freed;

static struct allocation *allocation_of(const void *address) {
    struct allocation *at = allocations;
    while (at != NULL && (size_t)((const char *)address - at->memory) >= at->bytes) at = at->next;
    return at;
}

static void *at_address(uint64_t address) { return (void *)(uintptr_t)address; }

/* Nobody gets an address anew while work may still come to what was there. */
static void forget_freed(void) {
    while (freed != NULL && !work_may_come()) {
        struct allocation *const gone = freed;
        freed = gone->next;
        if (is_sparse(gone->bytes))
            munmap(gone->memory, gone->bytes);
        else
            free(gone->memory);
        free(gone);
    }
}

/* New memory holds what its last owner left: here, nothing that anybody could want. */
static int allocate(void **memory, size_t bytes, int device, const void *context) {
    if (bytes == 0) return ST_CUDA_INVALID_VALUE;
    if (capture_forbids()) return ST_CUDA_CAPTURE_UNSUPPORTED;
    struct allocation *const made = malloc(sizeof *made);
    if (made == NULL) return ST_CUDA_OUT_OF_MEMORY;
    if (is_sparse(bytes)) *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (is_sparse(bytes) ? *memory == MAP_FAILED : posix_memalign(memory, ALIGNMENT, bytes) != 0) {
        free(made);
        return ST_CUDA_OUT_OF_MEMORY;
    }
    if (!is_sparse(bytes)) memset(*memory, 0xa5, bytes);
    *made = (struct allocation){allocations, *memory, bytes, device, context};
    allocations = made;
    if (device >= 0) simt_memory_add((uintptr_t)*memory, bytes, context);
    return 0;
}

int free_memory(const void *memory, bool pinned) {
    struct allocation **at = &allocations;
    while (*at != NULL && (*at)->memory != memory) at = &(*at)->next;
    if (*at == NULL || ((*at)->device < 0) != pinned) return ST_CUDA_INVALID_VALUE;
    if (capture_forbids()) return ST_CUDA_CAPTURE_UNSUPPORTED;
    struct allocation *const gone = *at;
    *at = gone->next;
    if (!pinned) simt_memory_remove((uintptr_t)gone->memory);
    gone->next = freed;
    freed = gone;
    forget_freed();
    return 0;
}

int cuMemAlloc_v2(uint64_t *address, size_t bytes) {
    CALL(IN_CONTEXT);
    void *memory = NULL;
    const int error = allocate(&memory, bytes, current_device(), current_context());
    *address = (uintptr_t)memory;
    return error;
}

int cuMemFree_v2(uint64_t address) {
    CALL(IN_CONTEXT);
    return free_memory(at_address(address), false);
}

int cuMemAllocHost_v2(void **memory, size_t bytes) {
    CALL(IN_CONTEXT);
    return allocate(memory, bytes, -1, NULL);
}

int cuMemFreeHost(void *memory) {
    CALL(IN_CONTEXT);
    return free_memory(memory, true);
}

#pragma GCC visibility push(default)
int cuMemAllocAsync(uint64_t *address, size_t bytes, void *stream);
#pragma GCC visibility pop

/* Memory of a device's pool, which belongs to no context. cuMemFree_v2 frees it, too. */
int cuMemAllocAsync(uint64_t *address, size_t bytes, void *stream) {
    CALL(IN_CONTEXT);
    void *memory = NULL;
    (void)stream;
    const int error = allocate(&memory, bytes, current_device(), NULL);
    *address = (uintptr_t)memory;
    return error;
}

unsigned long memory_left(void) {
    unsigned long left = 0;
    for (const struct allocation *at = allocations; at != NULL; at = at->next) left++;
    return left;
}

int cuPointerGetAttributes(unsigned count, int *attributes, void **values, uint64_t address) {
    CALL(STARTED);
    const struct allocation *const of = allocation_of(at_address(address));
    for (unsigned i = 0; i < count; i++) switch (attributes[i]) {
            case ST_CUDA_POINTER_MEMORY_TYPE: *(unsigned *)values[i] = of == NULL ? 0 : of->device < 0 ? 1 : 2; break;
            case ST_CUDA_POINTER_ON_DEVICE:
                if (current_context() == NULL) return INVALID_CONTEXT;
                *(uint64_t *)values[i] = of != NULL && (of->device < 0 || simt_memory_reach(address) > 0) ? address : 0;
                break;
            case ST_CUDA_POINTER_IS_MANAGED: *(char *)values[i] = 0; break;
            case ST_CUDA_POINTER_ORDINAL: *(int *)values[i] = of == NULL ? -2 : of->device < 0 ? 0 : of->device; break;
            case ST_CUDA_POINTER_RANGE_START: *(uint64_t *)values[i] = of == NULL ? 0 : (uintptr_t)of->memory; break;
            case ST_CUDA_POINTER_RANGE_SIZE: *(size_t *)values[i] = of == NULL ? 0 : of->bytes; break;
            default: return ST_CUDA_INVALID_VALUE;
        }
    return 0;
}

/* ---- work on streams ------------------------------------------------------------------------------------------------ */

/* Of either side: whether it is memory that CUDA made, which must be there still when the copy is done. */
struct copy {
    struct work work;
    char *to;
    const char *from;
    size_t bytes;
    bool to_made, from_made;
};

static const char was_freed[] = "a copy comes to memory that was freed before";

static int run_copy(const struct work *work) {
    const struct copy *const copy = (const struct copy *)work;
    if (copy->bytes >= SIMT_CACHE_BYTES) evict_cache();
    if ((copy->to_made && allocation_of(copy->to) == NULL) || (copy->from_made && allocation_of(copy->from) == NULL))
        return break_down(was_freed);
    memmove(copy->to, copy->from, copy->bytes);
    return 0;
}

static int submit_copy(char *to, const char *from, size_t bytes, void *stream) {
    return submit(stream, &(struct copy){.work = {NULL, sizeof(struct copy), run_copy},
                                         .to = to,
                                         .from = from,
                                         .bytes = bytes,
                                         .to_made = allocation_of(to) != NULL,
                                         .from_made = allocation_of(from) != NULL}
                               .work);
}

/* Copies from and to memory that is not pinned "might be synchronous": here they are not. */
int cuMemcpyHtoDAsync_v2(uint64_t to, const void *from, size_t bytes, void *stream) {
    CALL(IN_CONTEXT);
    return simt_memory_reach(to) < bytes ? ST_CUDA_INVALID_VALUE : submit_copy(at_address(to), from, bytes, stream);
}

int cuMemcpyDtoHAsync_v2(void *to, uint64_t from, size_t bytes, void *stream) {
    CALL(IN_CONTEXT);
    return simt_memory_reach(from) < bytes ? ST_CUDA_INVALID_VALUE : submit_copy(to, at_address(from), bytes, stream);
}

#pragma GCC visibility push(default)
int cuMemcpyAsync(uint64_t to, uint64_t from, size_t bytes, void *stream);
int cuMemcpyDtoDAsync_v2(uint64_t to, uint64_t from, size_t bytes, void *stream);
#pragma GCC visibility pop

/* Between any two of memory of the device and pinned memory. */
int cuMemcpyAsync(uint64_t to, uint64_t from, size_t bytes, void *stream) {
    CALL(IN_CONTEXT);
    if (allocation_of(at_address(to)) == NULL || allocation_of(at_address(from)) == NULL) return ST_CUDA_INVALID_VALUE;
    return submit_copy(at_address(to), at_address(from), bytes, stream);
}

int cuMemcpyDtoDAsync_v2(uint64_t to, uint64_t from, size_t bytes, void *stream) { return cuMemcpyAsync(to, from, bytes, stream); }

struct fill {
    struct work work;
    unsigned *to, word;
    size_t words;
};

static int run_fill(const struct work *work) {
    const struct fill *const fill = (const struct fill *)work;
    if (allocation_of(fill->to) == NULL) return break_down(was_freed);
    for (size_t i = 0; i < fill->words; i++) fill->to[i] = fill->word;
    return 0;
}

int cuMemsetD32Async(uint64_t to, unsigned word, size_t words, void *stream) {
    CALL(IN_CONTEXT);
    if (to % sizeof word != 0 || simt_memory_reach(to) / sizeof word < words) return ST_CUDA_INVALID_VALUE;
    return submit(stream, &(struct fill){{NULL, sizeof(struct fill), run_fill}, at_address(to), word, words}.work);
}
