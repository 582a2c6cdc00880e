/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * operation_params.h - the scalar parameters that an operation saves in its result. Its backward pass, its decomposition and its GPU
 * version read them. They start as zero. node_reads.c hashes their bytes, so assign no struct that has padding.
 */
#ifndef ST_AUTOGRAD_OPERATION_PARAMS_H
#define ST_AUTOGRAD_OPERATION_PARAMS_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/primitives.h"

struct st_dropout_params {
    uint64_t draw;  /* the random counter */
    uint64_t below; /* the probability times 2^32 */
    double factor;  /* scales the elements that stay */
};

typedef union st_operation_params {
    /* The largest member is first, because an initializer zeroes only that one. */
    struct st_map_params {
        double real[ST_MAP_OPERANDS], imag[ST_MAP_OPERANDS]; /* of the operands that are numbers */
        int32_t op;                                          /* ST_MAP_... */
        st_dtype common;                                     /* the promoted dtype of the operands */
    } map;

    /* ---- data movement ---- */
    struct {
        int32_t order[ST_TENSOR_AXES]; /* the input's axis for each axis of the result */
    } permute;
    struct {
        int32_t axis;
        int64_t first, step;
    } slice;
    struct {
        int32_t axis;
    } concatenate;
    struct {
        int32_t axis, along; /* as in st_indexing */
        int32_t kind;        /* of a put: ST_REDUCE_... */
    } indexing;

    /* ---- reductions ---- */
    struct {
        int32_t kind; /* ST_REDUCE_... */
        int64_t axes; /* one bit for each reduced axis */
    } reduce;
    struct {
        int32_t axis;   /* or ST_ALL_AXES */
        double divisor; /* 1 for a sum, the number of terms for a mean */
    } axis_reduce;
    struct {
        int32_t kind, axis, reverse;
    } scan;

    /* ---- transforms ---- */
    struct st_fft_params {
        int32_t form, inverse, norm, threads, axis_count, axes[ST_TENSOR_AXES]; /* as in st_fft_request; no axis is negative */
        int32_t unused;                                                         /* in place of padding */
        int64_t length;                                                         /* of the signal, along the last of these axes */
    } fft;

    /* ---- layers and losses ---- */
    struct {
        int32_t is_transposed[2]; /* for each factor */
    } matmul;
    struct st_convolution_params {
        int64_t stride, padding, groups;
    } convolution; /* also its transpose and its gradient by the weight */
    struct {
        int64_t window, stride, padding;
    } pooling;
    struct st_attention_params {
        int64_t heads;    /* into which the last axis splits, if the operands have three axes */
        int64_t diagonal; /* query i attends to the keys up to i + diagonal */
        double scale;
        struct st_dropout_params dropout;
    } attention;
    struct {
        int32_t kind, is_reversed;
    } recurrent;
    struct {
        int32_t is_log, axis;
    } softmax;
    struct {
        int32_t is_centered; /* 1: layer norm; 0: RMS norm */
        double epsilon;
    } norm;
    struct {
        int32_t uses_running_statistics;
        double epsilon;
        double momentum; /* only while the forward pass runs on a GPU */
    } batch_norm;
    struct st_dropout_params dropout;
    struct {
        double share; /* 1 / the number of labels that count; 0: there are none; -1: a GPU counts them */
    } cross_entropy;

    /* ---- user code ---- */
    struct {
        int32_t input_count, output_count;
    } callback;
    struct {
        int32_t index; /* among the outputs of its node */
    } callback_output;

    /* ---- operations of other modules ---- */
    struct {
        int64_t k;
        double temperature;
    } soft_topk;
    struct {
        int32_t map; /* an st_ball_map */
        size_t rows;
        double curvature;
    } ball;
    struct {
        size_t rows;
        int64_t lists;
        double share; /* 1 / lists, or 0 */
        double curvature;
    } ranking;
} st_operation_params;

_Static_assert(sizeof(st_operation_params) == sizeof(struct st_map_params), "the first member covers the union");

#endif
