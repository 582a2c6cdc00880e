/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* workgroup_memory.c - declarations of workgroup memory, added up. */
#include "workgroup_memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Bytes of a type of workgroup memory in a variant's text, as WGSL lays them out. */
static uint32_t bytes_of(const char *type, const st_gpu_variant *variant) {
    if (strncmp(type, "u32", 3) == 0 || strncmp(type, "atomic<u32>", 11) == 0) return 4;
    if (strncmp(type, "vec3<u32>", 9) == 0) return 16;
    if (strncmp(type, "vec2<u32>", 9) == 0 || strncmp(type, "vec2<f32>", 9) == 0) return 8;
    if (strncmp(type, "Key", 3) == 0 || strncmp(type, "Element", 7) == 0) return variant->bits == 64 ? 8 : 4;
    if (strncmp(type, "Edges", 5) == 0) return variant->bits == 64 ? 32 : 16;
    if (strncmp(type, "array<", 6) != 0) fail_msg("what is %s?", type);
    const char *count = strstr(type, ", ") + 2;
    uint32_t times = 1;
    if (*count >= '0' && *count <= '9') {
        char *end;
        times = (uint32_t)strtoul(count, &end, 10);
        if (*end == 'u') end++;
        count = strncmp(end, " * ", 3) == 0 ? end + 3 : "";
    }
    if (strncmp(count, "CAPACITY", 8) == 0) times *= variant->capacity;
    if (strncmp(count, "HELD", 4) == 0) times *= variant->workgroup * variant->unroll;
    if (strncmp(count, "HEAPS", 5) == 0) times *= variant->workgroup / variant->lanes;
    if (strncmp(count, "HANDED", 6) == 0) times *= (variant->workgroup + 1) / 2;
    if (strncmp(count, "WORDS", 5) == 0) times *= ((variant->compact ? variant->compact : variant->unroll) * variant->workgroup + 31) / 32;
    if (strncmp(count, "MARK_WORDS", 10) == 0) times *= (variant->workgroup + 31) / 32;
    const uint32_t scanners = (variant->queue + 8) / 9; /* of locate.wgsl */
    if (strncmp(count, "CELLS", 5) == 0) times *= 12;
    if (strncmp(count, "PADDED_BINS", 11) == 0) times *= scanners * 9;
    if (strncmp(count, "SCANNER_GROUPS", 14) == 0) times *= (scanners + 7) / 8;
    if (strncmp(count, "PADDED_SCANNERS", 15) == 0) times *= (scanners + 7) / 8 * 8;
    if (strncmp(count, "WG", 2) == 0) times *= variant->workgroup;
    return bytes_of(type + 6, variant) * times;
}

uint32_t st_declared_bytes(const char *text, const st_gpu_variant *variant) {
    uint32_t sum = 0;
    for (const char *at = strstr(text, "var<workgroup> "); at != NULL; at = strstr(at + 1, "var<workgroup> "))
        sum = (sum + 15) / 16 * 16 + bytes_of(strchr(at, ':') + 2, variant);
    return sum;
}
