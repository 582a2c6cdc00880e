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

/* Implements compiler_key of gpu_calls.h. `device` is an st_simt_device. */
st_status st_simt_compiler_key(const void *device, char key[ST_GPU_COMPILER_KEY_BYTES]);

#endif
