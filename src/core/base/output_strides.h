/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * output_strides.h - rejects an output stride of 0, which a request has if its initializer leaves the field out.
 *
 * All results along that axis would go to one element. Packing them instead would overrun the buffer of a program that repeats one input
 * and keeps one result, so that case stays valid.
 */
#ifndef ST_BASE_OUTPUT_STRIDES_H
#define ST_BASE_OUTPUT_STRIDES_H

#include <stdint.h>

#include "spiraltorch/status.h"

/* One axis of an output. */
typedef struct st_output_axis {
    const char *field; /* the stride's name */
    int64_t stride;
    int64_t results;
    int repeats_input; /* the input's stride along this axis is 0 */
} st_output_axis;

/*
 * Returns ST_E_ARGUMENT if an axis would lose results, unless the output is empty. The message names the field, and `init`, the function
 * that sets it. init is NULL if there is none.
 */
st_status st_check_output_strides(const char *init, const st_output_axis *axes, int count);

/* The same for a list of initializers of st_output_axis. */
#ifdef __wasm__ /* JavaScript cannot set an output's strides, and the download's size matters */
#define ST_CHECK_OUTPUT_STRIDES(init, ...) ((void)(init), (void)sizeof((st_output_axis[]){__VA_ARGS__}), ST_OK)
#else
#define ST_CHECK_OUTPUT_STRIDES(init, ...)                                                                                                 \
    st_check_output_strides(init, (st_output_axis[]){__VA_ARGS__}, (int)(sizeof((st_output_axis[]){__VA_ARGS__}) / sizeof(st_output_axis)))
#endif

#endif
