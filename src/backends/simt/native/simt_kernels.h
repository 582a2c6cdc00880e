/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* simt_kernels.h - launches and unloads compiled kernels. */
#ifndef ST_BACKENDS_SIMT_NATIVE_SIMT_KERNELS_H
#define ST_BACKENDS_SIMT_NATIVE_SIMT_KERNELS_H

#include "simt/native/compile.h"

extern const st_gpu_compiler st_simt_kernel_compiler;

/* These require a visit. The first returns the driver's error. */
int st_simt_launch(const st_simt_device *device, const st_launch *launch, const void *parameters, void *stream);
void st_simt_unload(void *device, const st_gpu_compiled *kernel);

#endif
