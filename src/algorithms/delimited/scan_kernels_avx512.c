/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* scan_kernels_avx512.c - the text scanner for x86-64 with AVX-512. */
#if defined(__x86_64__)
#include <stdint.h>

#include "base/inline.h"
#include "base/x86_intrinsics.h"
#include "delimited/short_numbers_x86.h"

typedef __m512i block;

INLINE block load_block(const char *text) { return _mm512_loadu_si512(text); }

INLINE uint64_t find(block bytes, char a, char b) {
    return _mm512_cmpeq_epi8_mask(bytes, _mm512_set1_epi8(a)) | _mm512_cmpeq_epi8_mask(bytes, _mm512_set1_epi8(b));
}

/* Compresses 16 offsets at a time. That happens in a register, because a compressing store is very slow on Zen 4. */
INLINE void compress_marks(uint32_t *out, uint64_t marks, uint32_t at) {
    const __m512i lanes = _mm512_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    __m512i offsets = _mm512_add_epi32(_mm512_set1_epi32((int)at), lanes);
    for (int i = 0; i < 64; i += 16) {
        const uint16_t part = (uint16_t)(marks >> i);
        _mm512_storeu_si512(out, _mm512_mask_compress_epi32(offsets, part, offsets));
        out += __builtin_popcount(part);
        offsets = _mm512_add_epi32(offsets, _mm512_set1_epi32(16));
    }
}

#define write_marks compress_marks
#define read_short st_short_number
#define KERNELS st_scan_avx512
#include "delimited/scan_kernels.inc"
#endif
