/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compile.h - compiles a kernel variant to a device function, using the disk cache. */
#ifndef ST_BACKENDS_SIMT_NATIVE_COMPILE_H
#define ST_BACKENDS_SIMT_NATIVE_COMPILE_H

#include "simt/native/simt_device.h"

/*
 * Compiles and loads a kernel. The caller unloads the module. For a GPU newer than the compiler, it emits PTX for the newest known
 * architecture, which the driver compiles. Errors as for st_simt_kernel_take.
 */
st_status st_simt_compile(st_simt_device *device, const st_gpu_variant *variant, void **module, void **function);

/* The same for any WGSL. */
st_status st_simt_compile_wgsl(st_simt_device *device, const char *name, const char *wgsl, void **module, void **function);

/* Implements compiler_key of gpu_calls.h. `device` is an st_simt_device. */
st_status st_simt_compiler_key(const void *device, char key[ST_GPU_COMPILER_KEY_BYTES]);

#endif
