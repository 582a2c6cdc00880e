/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hamming_kernels_avx2.c - Hamming distances with POPCNT, which every processor with AVX2 has. */
#if defined(__x86_64__)
#define KERNEL st_hamming_avx2
#include "nearest/hamming_kernels.inc"
#endif
