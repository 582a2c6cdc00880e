/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compile.h - compiles a kernel variant to a device function, using the disk cache. */
#ifndef ST_BACKENDS_SIMT_NATIVE_COMPILE_H
#define ST_BACKENDS_SIMT_NATIVE_COMPILE_H

#include "simt/native/simt_device.h"

enum { ST_SIMT_MODULE, ST_SIMT_FUNCTION }; /* the handles of a kernel */

/*
 * Implements `compile` of compiled_kernels.h. For a GPU newer than the compiler, it emits PTX for the newest known architecture, which the
 * driver compiles. The message of ST_E_UNSUPPORTED has the first line of the log.
 */
st_status st_simt_compile(void *device, const st_gpu_text *wgsl, st_gpu_compiled *kernel);

/* A compilation ends early once cancels(payload, NULL) returns 1, if the compiler can do that. It must then keep returning 1. */
typedef struct st_simt_cancellation {
    int (*cancels)(void *payload, void *reserved);
    void *payload;
} st_simt_cancellation;

/* Compiles a kernel into the disk cache, unless it is there, and returns whether it is there afterward. The driver is not called. */
bool st_simt_compile_to_cache(const st_simt_device *device, const st_gpu_variant *variant, const st_simt_cancellation *cancellation);

/* Implements compiler_key of gpu_calls.h. `device` is an st_simt_device. */
st_status st_simt_compiler_key(const void *device, char key[ST_GPU_COMPILER_KEY_BYTES]);

#endif
