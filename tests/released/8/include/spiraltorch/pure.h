/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * pure.h - the learning stack for languages that reach C by numbers and pointers alone: Python's ctypes and its like.
 *
 * There are no contexts, structures or tensors here: matrices are `count` floats, row after row. Work is done by the calling thread.
 * An object belongs to the caller, who gives it to the _free of the same name, once; a tape before its topos. All _free accept
 * NULL. An object may be used by one thread at a time, encoders and topoi by many.
 *
 * Each call returns ST_OK or a negative status, whose message is then the calling thread's st_pure_last_error.
 */
#ifndef SPIRALTORCH_PURE_H
#define SPIRALTORCH_PURE_H

#include <stdint.h>

#include "export.h"
#include "hypergrad.h"
#include "status.h"
#include "topos.h"
#include "wave_encoder.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The message of this thread's last failing call, until its next one; "" where none failed since st_pure_clear_last_error. */
ST_API const char *st_pure_last_error(void);
ST_API void st_pure_clear_last_error(void);

/* st_topos_create and st_wave_encoder_create. */
ST_API st_status st_pure_topos_new(double curvature, double tolerance, double saturation, int64_t max_depth, int64_t max_volume,
                                   st_topos **topos);
ST_API void st_pure_topos_free(st_topos *topos);
ST_API st_status st_pure_encoder_new(double curvature, double temperature, st_wave_encoder **encoder);
ST_API void st_pure_encoder_free(st_wave_encoder *encoder);

/*
 * st_wave_encoder_encode_z_space into `values`, which has room for `capacity` floats. *count becomes the number of floats: two for
 * each character. values NULL: that is all. ST_E_CAPACITY: the room is too small, and nothing was written.
 */
ST_API st_status st_pure_encoder_encode_z_space(const st_wave_encoder *encoder, const char *text, int64_t length, float *values,
                                                int64_t capacity, int64_t *count);

/* st_hypergrad_create for rows x cols weights and plain steps, without a topos or with one, which must outlive the tape. */
ST_API st_status st_pure_hypergrad_new(double curvature, double learning_rate, int64_t rows, int64_t cols,
                                       st_hypergrad **hypergrad);
ST_API st_status st_pure_hypergrad_with_topos(double curvature, double learning_rate, int64_t rows, int64_t cols,
                                              const st_topos *topos, st_hypergrad **hypergrad);
ST_API void st_pure_hypergrad_free(st_hypergrad *hypergrad);

/*
 * st_hypergrad_absorb_text, _accumulate_pair, _apply and _apply_and_reset after _check_weights, _gradient and _reset.
 * ST_E_ARGUMENT: count is not rows * cols.
 */
ST_API st_status st_pure_hypergrad_absorb_text(st_hypergrad *hypergrad, const st_wave_encoder *encoder, const char *text,
                                               int64_t length);
ST_API st_status st_pure_hypergrad_accumulate_pair(st_hypergrad *hypergrad, const float *prediction, const float *target,
                                                   int64_t count);
ST_API st_status st_pure_hypergrad_apply(st_hypergrad *hypergrad, float *weights, int64_t count);
ST_API st_status st_pure_hypergrad_apply_and_reset(st_hypergrad *hypergrad, float *weights, int64_t count);
ST_API st_status st_pure_hypergrad_gradient(const st_hypergrad *hypergrad, float *gradient, int64_t count);
ST_API st_status st_pure_hypergrad_reset(st_hypergrad *hypergrad);

#ifdef __cplusplus
}
#endif

#endif
