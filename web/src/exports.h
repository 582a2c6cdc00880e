/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * exports.h - the functions that the module exports to JavaScript. Scalars are passed directly, 64-bit integers as doubles, and everything
 * else through the module's memory. This interface is private: the package and the module are versioned together.
 */
#ifndef ST_WEB_EXPORTS_H
#define ST_WEB_EXPORTS_H

#include <stdint.h>

#include "spiraltorch/fft.h"
#include "spiraltorch/host.h"
#include "spiraltorch/rank.h"

#define WEB_EXPORT(name) __attribute__((export_name(#name)))

/* Bits of `how`; keep them in sync with spiraltorch.js. */
enum { WEB_DESCENDING = 1, WEB_UNSORTED = 2, WEB_WIDE_INDICES = 4, WEB_NAN_SHIFT = 3, WEB_NAN_MASK = 3 };
/* Those of an FFT on the GPU, as in gpu_prepared.js. */
enum { WEB_INVERSE = 1, WEB_NORM_SHIFT = 1 };

/* Builds a request for ranks [lo, hi) of contiguous rows. For TopK, MidK and BottomK, hi is k. */
void web_request(int32_t kind, int32_t how, st_dtype dtype, int32_t rows, int32_t cols, int32_t lo, int32_t hi, st_rank_request *request);

/* Converts `count` half-precision results to float32, for which `values` has space. Returns their dtype, or a failed call's status. */
int32_t web_results(st_status status, st_dtype dtype, void *values, int32_t count);

/* Defined in threads.c, in the threaded module only. */
extern const st_host web_host;

/* Defined in gpu.c, for tuner.c. */
typedef struct web_gpu web_gpu;
typedef struct web_gpu_plan web_gpu_plan;
const st_device_caps *web_gpu_caps(const web_gpu *gpu);
st_plan *web_gpu_plan_of(web_gpu_plan *plan);
int web_gpu_has_lengths(const web_gpu_plan *plan);
const st_fft_request *web_gpu_transform_of(const web_gpu_plan *plan);
int32_t web_gpu_candidates(web_gpu_plan *plan);
void web_gpu_try(web_gpu_plan *plan, int32_t candidate);

#endif
