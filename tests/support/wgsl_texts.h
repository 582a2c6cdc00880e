/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wgsl_texts.h - what tests ask of kernels' texts: that a struct is its C twin, and that validators take them. Needs cmocka. */
#ifndef ST_TEST_WGSL_TEXTS_H
#define ST_TEST_WGSL_TEXTS_H

#include "gpu_plan/gpu_program.h"

typedef struct st_twin_field {
    const char *name, *type; /* as in WGSL */
    size_t offset;           /* in C */
} st_twin_field;

/* Fails unless the text's `struct Numbers` has these fields, where WGSL and C place them alike, and `size` bytes. */
void st_assert_twins(const char *text, const st_twin_field *fields, size_t count, size_t size);

/* Whether naga, the validator that wgpu-native has, is on PATH; if not, that is printed. */
int st_has_validator(void);

/*
 * Fails if naga rejects a variant's text or cannot translate it to MSL and HLSL. So it does if Tint, which browsers use, is on PATH and
 * rejects it. The HLSL is kept if ST_TEST_KEEP_HLSL names a directory, and the variant fits Direct3D's shared memory.
 */
void st_validate_text(const char *text, const st_gpu_variant *variant);

#endif
