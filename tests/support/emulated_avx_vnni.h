/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* emulated_avx_vnni.h - AVX-VNNI's byte dot product as a plain loop. ST_EMULATE_AVX512 includes it at the top of every *_avx2_vnni.c file.
 */
#include <immintrin.h>
#include <stdint.h>
#include <string.h>

static __attribute__((noinline, unused)) __m256i emulated_dpbusd(__m256i sums, __m256i unsigned_bytes, __m256i signed_bytes) {
    uint32_t lanes[8];
    uint8_t a[32];
    int8_t b[32];
    memcpy(lanes, &sums, sizeof lanes);
    memcpy(a, &unsigned_bytes, sizeof a);
    memcpy(b, &signed_bytes, sizeof b);
    for (int i = 0; i < 32; i++) lanes[i / 4] += (uint32_t)(a[i] * b[i]);
    memcpy(&sums, lanes, sizeof sums);
    return sums;
}

#define _mm256_dpbusd_avx_epi32 emulated_dpbusd
