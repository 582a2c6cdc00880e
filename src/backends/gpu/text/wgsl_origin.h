/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wgsl_origin.h - finds the file and line that a part of a composed kernel comes from.
 *
 * Each embedded file begins with the comment "// NAME.wgsl" (cmake/st_wgsl.cmake), and text that C writes with ST_WGSL_GENERATED. A line
 * that begins with a tab repeats the template of the line before it.
 */
#ifndef ST_GPU_WGSL_ORIGIN_H
#define ST_GPU_WGSL_ORIGIN_H

#include "gpu_plan/kernel.h"

typedef struct st_wgsl_origin {
    const char *file; /* not terminated */
    int file_length, line;
} st_wgsl_origin;

/* The origin of a text's first line. */
st_wgsl_origin st_wgsl_first_origin(const char *text);

/* Moves an origin from one place in its text to a later one. */
void st_wgsl_advance(st_wgsl_origin *origin, const char *from, const char *to);

/* If the thread's message names a line of the text as naga does, in "wgsl:LINE", puts the file and its own line there. */
void st_wgsl_locate_message(const char *text);

#endif
