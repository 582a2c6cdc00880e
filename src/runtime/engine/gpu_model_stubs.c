/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_model_stubs.c - stubs that leave the GPU cost model out of the selection-only WebAssembly modules. Those modules plan only for
 * the CPU, so they call none of these functions.
 */
#include "gpu_plan/substitutes.h"

#ifdef ST_SMALL
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define NEVER                                                                                                                              \
    {                                                                                                                                      \
        __builtin_trap();                                                                                                                  \
    }                                                                                                                                      \
    _Static_assert(1, "takes the semicolon")
#define REQUEST const st_rank_request *request
#define CAPS const st_device_caps *caps

int st_gpu_legal(int32_t kind, int32_t mk, int32_t mkd) NEVER;
double st_gpu_estimate(REQUEST, const st_choice *choice, CAPS) NEVER;
int32_t st_gpu_candidates(REQUEST, CAPS, st_choice *choices, int32_t capacity) NEVER;
void st_gpu_fallback(REQUEST, CAPS, st_choice *choice) NEVER;
void st_gpu_normalise(REQUEST, CAPS, st_choice *choice, st_changes *changes) NEVER;
void st_gpu_describe(REQUEST, const st_choice *choice, CAPS, char name[64]) NEVER;
int st_gpu_plan_shared_windows(st_plan *plan, uint32_t windows) NEVER;
#endif
