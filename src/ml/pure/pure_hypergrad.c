/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pure_hypergrad.c - tapes over plain arrays, which are viewed as tensors for the length of a call. */
#include <stddef.h>

#include "pure_error.h"
#include "spiraltorch/pure.h"

st_status st_pure_hypergrad_with_topos(double curvature, double learning_rate, int64_t rows, int64_t cols, const st_topos *topos,
                                       st_hypergrad **hypergrad) {
    st_hypergrad_options options;
    st_hypergrad_options_init(&options, rows, cols, curvature, learning_rate);
    options.topos = topos;
    return st_pure_answer(st_hypergrad_create(NULL, &options, hypergrad));
}

st_status st_pure_hypergrad_new(double curvature, double learning_rate, int64_t rows, int64_t cols, st_hypergrad **hypergrad) {
    return st_pure_hypergrad_with_topos(curvature, learning_rate, rows, cols, NULL, hypergrad);
}

void st_pure_hypergrad_free(st_hypergrad *hypergrad) { st_hypergrad_destroy(hypergrad); }

/* Views an array as the tape's weights are shaped. Tensors have no read-only views; what is only read is not written. */
static st_status view(const st_hypergrad *hypergrad, const char *name, const float *values, int64_t count, st_tensor **tensor) {
    const int64_t rows = st_hypergrad_rows(hypergrad), cols = st_hypergrad_cols(hypergrad);
    *tensor = NULL;
    if (hypergrad == NULL) return st_pure_refuse(ST_E_ARGUMENT, "hypergrad is NULL");
    if (values == NULL && count != 0) return st_pure_refuse(ST_E_ARGUMENT, "%s is NULL", name);
    if (count != rows * cols)
        return st_pure_refuse(ST_E_ARGUMENT, "%s: %lld numbers are not the %lld x %lld of the tape", name, (long long)count,
                              (long long)rows, (long long)cols);
    return st_pure_answer(st_tensor_view(NULL, rows, cols, cols, (float *)values, tensor));
}

st_status st_pure_hypergrad_absorb_text(st_hypergrad *hypergrad, const st_wave_encoder *encoder, const char *text, int64_t length) {
    return st_pure_answer(st_hypergrad_absorb_text(hypergrad, encoder, text, length));
}

st_status st_pure_hypergrad_accumulate_pair(st_hypergrad *hypergrad, const float *prediction, const float *target, int64_t count) {
    st_tensor *predicted, *wanted = NULL;
    st_status status = view(hypergrad, "prediction", prediction, count, &predicted);
    if (status == ST_OK) status = view(hypergrad, "target", target, count, &wanted);
    if (status == ST_OK) status = st_pure_answer(st_hypergrad_accumulate_pair(hypergrad, predicted, wanted));
    st_tensor_destroy(predicted);
    st_tensor_destroy(wanted);
    return status;
}

st_status st_pure_hypergrad_apply(st_hypergrad *hypergrad, float *weights, int64_t count) {
    st_tensor *viewed;
    st_status status = view(hypergrad, "weights", weights, count, &viewed);
    if (status == ST_OK) status = st_pure_answer(st_hypergrad_check_weights(hypergrad, viewed));
    if (status == ST_OK) status = st_pure_answer(st_hypergrad_apply(hypergrad, viewed));
    st_tensor_destroy(viewed);
    return status;
}

st_status st_pure_hypergrad_apply_and_reset(st_hypergrad *hypergrad, float *weights, int64_t count) {
    const st_status status = st_pure_hypergrad_apply(hypergrad, weights, count);
    return status == ST_OK ? st_pure_hypergrad_reset(hypergrad) : status;
}

st_status st_pure_hypergrad_gradient(const st_hypergrad *hypergrad, float *gradient, int64_t count) {
    st_tensor *viewed;
    st_status status = view(hypergrad, "gradient", gradient, count, &viewed);
    if (status == ST_OK) status = st_pure_answer(st_hypergrad_gradient(hypergrad, viewed));
    st_tensor_destroy(viewed);
    return status;
}

st_status st_pure_hypergrad_reset(st_hypergrad *hypergrad) { return st_pure_answer(st_hypergrad_reset(hypergrad)); }
