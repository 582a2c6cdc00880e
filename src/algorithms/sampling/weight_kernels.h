/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* weight_kernels.h - SIMD loops over a block of logits. All instruction sets give bit-identical results. */
#ifndef ST_SAMPLING_WEIGHT_KERNELS_H
#define ST_SAMPLING_WEIGHT_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#include "base/processor.h"
#include "spiraltorch/dtype.h"

/* Block sizes that fit the L1 cache: for doubles with their weights, and for floats. */
enum { ST_LOGIT_BLOCK = 512, ST_SINGLE_BLOCK = 2048, ST_SPARE_POSITIONS = 16 };

/* The parameters that convert logits to weights. */
typedef struct st_weighing {
    double greatest; /* of the logits */
    double inverse;  /* 1 / temperature */
    double scale;    /* converts a logit difference to sixteenths of a power of two: 16 / log(2) / temperature */
} st_weighing;

typedef struct st_weight_kernels {
    /* Loads `count` contiguous elements of a float dtype. */
    void (*load)(st_dtype dtype, const void *from, size_t count, double *logits);
    /* Copies elements of 2, 4 or 8 bytes to `to`, which may equal `from`. Writes `nothing` wherever the mask is nonzero. */
    void (*cover)(size_t size, const void *from, const uint8_t *mask, size_t count, uint64_t nothing, void *to);
    /* Returns a block's maximum, or NaN if it contains one. */
    double (*greatest)(const double *logits, size_t count);
    float (*greatest_single)(const float *logits, size_t count);
    /* Sums 2^(scale * (logit - reference)) over a block; see st_survey. Returns 0 if a logit is NaN or above the reference. */
    int (*estimate)(const float *logits, size_t count, float reference, float scale, double *sum);
    /* Writes the positions with least <= logit < below, and returns their count. May overwrite ST_SPARE_POSITIONS more elements. */
    size_t (*pick)(const float *logits, size_t count, float least, float below, uint32_t *places);
    /* Writes the weights of at most one block, in units of 2^-52, and returns their sum. */
    uint64_t (*weigh)(const st_weighing *weighing, const double *logits, size_t count, uint64_t *weights);
    /* Returns the sum of weights[i] over all i with logits[i] >= least. */
    uint64_t (*sum_from)(const double *logits, const uint64_t *weights, size_t count, double least);
} st_weight_kernels;

const st_weight_kernels *st_weight_kernels_for(st_isa isa);

extern const st_weight_kernels st_weight_portable, st_weight_simd128, st_weight_avx2, st_weight_avx512;

#endif
