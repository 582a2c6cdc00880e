/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_stubs.c - stubs that leave FFT planning out of the selection-only WebAssembly modules, saving 4 KB after Brotli. The planner calls
 * these functions only for ST_FFT requests, which those modules never make.
 */
#include "cpu/cpu_fft_model.h"

#ifdef ST_SMALL
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define NEVER                                                                                                                              \
    {                                                                                                                                      \
        __builtin_trap();                                                                                                                  \
    }                                                                                                                                      \
    _Static_assert(1, "takes the semicolon")
#define REQUEST const st_rank_request *request
#define CAPS const st_device_caps *caps

int st_transform_legal(int32_t mk, int32_t mkd) NEVER;
double st_transform_estimate(REQUEST, const st_choice *choice, CAPS) NEVER;
int32_t st_transform_candidates(REQUEST, CAPS, st_choice *choices, int32_t capacity) NEVER;
void st_transform_normalise(REQUEST, CAPS, st_choice *choice) NEVER;
void st_transform_fallback(REQUEST, CAPS, st_choice *choice) NEVER;
void st_transform_describe(REQUEST, const st_choice *choice, st_isa isa, char name[64]) NEVER;
#endif
