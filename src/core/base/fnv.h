/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fnv.h - the FNV-1a hash (Fowler, Noll and Vo). Stored checksums and mesh messages depend on it. It does not resist crafted input. */
#ifndef ST_BASE_FNV_H
#define ST_BASE_FNV_H

#include <stddef.h>
#include <stdint.h>

#define ST_FNV64_BASIS UINT64_C(0xcbf29ce484222325)

/* Extends a hash by `size` bytes. */
static inline uint64_t st_fnv64_extend(uint64_t hash, const void *bytes, size_t size) {
    for (size_t i = 0; i < size; i++) hash = (hash ^ ((const unsigned char *)bytes)[i]) * UINT64_C(0x100000001b3);
    return hash;
}

static inline uint64_t st_fnv64(const void *bytes, size_t size) { return st_fnv64_extend(ST_FNV64_BASIS, bytes, size); }

static inline uint32_t st_fnv32(const void *bytes, size_t size) {
    uint32_t hash = 2166136261u;
    for (size_t i = 0; i < size; i++) hash = (hash ^ ((const unsigned char *)bytes)[i]) * 16777619u;
    return hash;
}

#endif
