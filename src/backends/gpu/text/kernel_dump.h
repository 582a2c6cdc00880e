/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * kernel_dump.h - with ST_GPU_DUMP=FOLDER, each kernel's text goes to a file there before it is compiled, and each launch adds a line to
 * launches.txt. The variable is read once. Without it, these functions do nothing.
 */
#ifndef ST_GPU_KERNEL_DUMP_H
#define ST_GPU_KERNEL_DUMP_H

#include "gpu/device/gpu_calls.h"

/* A kernel's files are named after it, and a hash of its variant. Errors: ST_E_IO. */
st_status st_dump_text(const st_gpu_compiled *kernel, const char *extension, const char *text);

/* `parameters` is the uniform block. */
void st_dump_launch(const st_launch *launch, const void *parameters, size_t bytes);

#endif
