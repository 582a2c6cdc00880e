/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hamming_kernels_portable.c - Hamming distances for any processor. AArch64 and WebAssembly always have a population count. */
#define KERNEL st_hamming_portable
#include "nearest/hamming_kernels.inc"
