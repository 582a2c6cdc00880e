/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* attention.h - scaled dot-product attention with masks, grouped queries, dropout and a KV cache. */
#ifndef SPIRALTORCH_ATTENTION_H
#define SPIRALTORCH_ATTENTION_H

#include "spiraltorch/autograd.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_attention_options {
    uint32_t struct_size; /* sizeof(st_attention_options) */
    double scale;         /* multiplies the scores; usually 1 / sqrt(features) */
    int32_t is_causal;    /* query i attends only to the keys up to i + diagonal */
    int64_t diagonal;     /* 0 aligns the first query with the first key, and keys - queries the last with the last */
    double dropout;       /* the probability of dropping a weight, from 0 to 1, whether or not the tape is training */
    uint64_t draw;        /* selects the dropout mask, as in st_value_dropout_with */
} st_attention_options;

/*
 * Returns softmax(scale * q k^T + mask) v, which is batch x heads x queries x value features. Neither pass stores the score matrix.
 * - q is batch x heads x queries x features, k is batch x key heads x keys x features, and v is batch x key heads x keys x value features.
 *   The key heads must divide the heads; adjacent heads share one. There must be a key and a feature. Views are read in place if their
 *   last axis is contiguous. On a GPU and without gradients, k and v may be f16 or bf16.
 * - mask is NULL, or has four axes that broadcast to batch x heads x queries x keys. A bool mask is true for the keys to attend to, and one
 *   of q's dtype is added. It must not require a gradient. A query that attends to no key gives 0.
 * - length is NULL, or one i64 that is clamped to 0 to keys: only that many keys exist, and the diagonal is lowered by the number of the
 *   others. A GPU reads it without a wait. It cannot be combined with gradients.
 * Anything else stores ST_E_ARGUMENT on the tape.
 */
ST_API st_value *st_value_scaled_attention(st_value *q, st_value *k, st_value *v, st_value *mask, st_value *length,
                                           const st_attention_options *options);

#ifdef __cplusplus
}
#endif

#endif
