/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* dirty_host.c - see dirty_host.h. Each block lies between two guards. */
#include "dirty_host.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sanitized.h"

enum { DIRT = 0xa5, GUARD = 0x3c };

/* Guards would hide reads beyond a block from AddressSanitizer. */
#ifdef __SANITIZE_ADDRESS__
static const size_t guard_bytes = 0;
#else
static const size_t guard_bytes = 64;
#endif

static void release(unsigned char *block, size_t size) {
    unsigned char *start = block - guard_bytes;
    for (size_t i = 0; i < guard_bytes; i++) {
        if (start[i] == GUARD && block[size + i] == GUARD) continue;
        (void)fprintf(stderr, "the memory next to a block of %zu bytes was overwritten\n", size);
        abort();
    }
    free(start);
}

static void *reallocate(void *user, void *old, uint64_t old_size, uint64_t new_size) {
    unsigned char *block = NULL;
    (void)user;
    if (new_size > 0) {
        const size_t size = (size_t)new_size;
        unsigned char *start = new_size > PTRDIFF_MAX - 2 * guard_bytes ? NULL : malloc(size + 2 * guard_bytes);
        if (start == NULL) return NULL;
        memset(start, GUARD, guard_bytes);
        block = memset(start + guard_bytes, DIRT, size);
        memset(block + size, GUARD, guard_bytes);
        if (old != NULL) memcpy(block, old, old_size < size ? (size_t)old_size : size);
    }
    if (old != NULL) release(old, (size_t)old_size);
    return block;
}

const st_host st_dirty_host = {.struct_size = sizeof(st_host), .reallocate = reallocate};
