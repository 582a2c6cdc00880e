/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* attention.h - what the host's attention, that of devices and its decomposition share. */
#ifndef ST_AUTOGRAD_ATTENTION_H
#define ST_AUTOGRAD_ATTENTION_H

#include "autograd/tape.h"

enum { ST_ATTENTION_Q, ST_ATTENTION_K, ST_ATTENTION_V, ST_ATTENTION_MASK, ST_ATTENTION_LENGTH, ST_ATTENTION_INPUTS };

/* Gives the layout of q, k, v or y the axes (batch, heads, positions, features), unless it has them. */
static inline void st_split_heads(const st_value *y, int32_t *axes, int64_t *shape, int64_t *strides) {
    if (*axes == 4) return;
    *axes = 4;
    shape[3] = shape[2] / y->params.attention.heads;
    strides[3] = strides[2];
    shape[2] = shape[1];
    strides[2] = strides[1];
    shape[1] = y->params.attention.heads;
    strides[1] = shape[3] * strides[3];
}

#endif
