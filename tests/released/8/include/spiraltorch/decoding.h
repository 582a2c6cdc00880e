/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* decoding.h - fused operations for generating tokens with a transformer. Each takes one dispatch on a GPU, in place of several. */
#ifndef SPIRALTORCH_DECODING_H
#define SPIRALTORCH_DECODING_H

#include "spiraltorch/autograd.h"

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Applies rotary position embeddings to the queries and keys of new tokens, writes the keys and values to a KV cache, and returns the
 * queries, with the shape of q.
 * - cache is contiguous, key heads x 2 x capacity x width. Each head has its keys, and then its values.
 * - q is tokens x (heads * width), and k and v are tokens x (key heads * width). The key heads must divide the heads.
 * - length is one i64, clamped to tokens to capacity: the tokens that the cache has afterward. A GPU reads it without a wait.
 * - rotation is NULL, or tokens x width: the cosines of width / 2 angles, and then their sines. Angle i rotates the features i and
 *   i + width / 2 of every head.
 * The others are f32 and on the device of the cache, with which they share no memory. There are no gradients, so none may require one
 * while the tape is recording. Anything else stores ST_E_ARGUMENT on the tape.
 */
ST_API st_value *st_value_cache_tokens(st_value *cache, st_value *q, st_value *k, st_value *v, st_value *length, st_value *rotation);

/*
 * Returns silu(linear(x, gate)) * linear(x, weight), which is SwiGLU (Shazeer, 2020), with the shapes and errors of st_value_linear. It is
 * fused on a GPU for one row without gradients.
 */
ST_API st_value *st_value_gated_linear(st_value *x, st_value *gate, st_value *weight);

#ifdef __cplusplus
}
#endif

#endif
