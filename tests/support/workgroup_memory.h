/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* workgroup_memory.h - what a kernel's text declares of workgroup memory. Needs cmocka. */
#ifndef ST_TEST_WORKGROUP_MEMORY_H
#define ST_TEST_WORKGROUP_MEMORY_H

#include "gpu_plan/gpu_program.h"

/* The bytes of all workgroup variables in a variant's text, each from a multiple of 16 on. */
uint32_t st_declared_bytes(const char *text, const st_gpu_variant *variant);

#endif
