/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * wave_encoder.h - text of any script as a wave, and as a point of hyperbolic space; there are no tokens.
 *
 * The N characters of a text are a signal: character i of N, from 0, whose code point is p, has the strength
 *     x_i = ((p mod 1024) / 1024 + |sin((i + 1) / N)|) * temperature,
 * and the text's wave is the signal's discrete Fourier transform X_k = sum of x_i exp(-2 pi i k i / N), which is not normalised.
 *
 * Text is UTF-8 of `length` bytes, a NUL being a character like others. Every encoding takes O(N log N).
 * ST_E_ARGUMENT: a NULL; a text that is empty, or not UTF-8: then the message has the offset of the first wrong byte; ST_E_MEMORY.
 * An encoder does not change once it is made, and may be used by many threads at once. Its context must outlive what it makes.
 */
#ifndef SPIRALTORCH_WAVE_ENCODER_H
#define SPIRALTORCH_WAVE_ENCODER_H

#include <stdint.h>

#include "complex_tensor.h"
#include "context.h"
#include "export.h"
#include "status.h"
#include "tensor.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_wave_encoder st_wave_encoder;

/*
 * Makes an encoder into a space of curvature (negative, as in poincare.h). temperature, a positive float, is how far texts are from
 * the origin. The caller gives *encoder to st_wave_encoder_destroy. ST_E_ARGUMENT: a NULL or a number out of its domain; ST_E_MEMORY.
 */
ST_API st_status st_wave_encoder_create(st_context *context, double curvature, double temperature, st_wave_encoder **encoder);

/* Frees an encoder. NULL is allowed. */
ST_API void st_wave_encoder_destroy(st_wave_encoder *encoder);

/* The value that it was made with; 0 for NULL. */
ST_API double st_wave_encoder_curvature(const st_wave_encoder *encoder);
ST_API double st_wave_encoder_temperature(const st_wave_encoder *encoder);

/* Makes the wave: 1 x N. The caller gives *wave to st_complex_tensor_destroy. Also ST_E_RANGE: a component is beyond a float. */
ST_API st_status st_wave_encoder_encode(const st_wave_encoder *encoder, const char *text, int64_t length, st_complex_tensor **wave);

/*
 * Makes the wave's point in the ball of this curvature, -c: 1 x 2N. Component z of the wave becomes the pair tanh(sqrt(c) |z|) z / |z|,
 * and the exponential map at the origin takes the row of all pairs into the ball. Long texts lie near the shell, and their distances
 * say little; st_wave_encoder_encode_fixed is for comparing texts. The caller gives *wave to st_tensor_destroy.
 */
ST_API st_status st_wave_encoder_encode_z_space(const st_wave_encoder *encoder, const char *text, int64_t length, st_tensor **wave);

/*
 * Makes a point of the same number of coordinates for every text: 1 x dim, dim >= 1. The amplitudes |X_k| / sqrt(N) of the
 * frequencies 0 to N / 2 (the others mirror them) are cut into dim equal shares, and the exponential map at the origin takes the row
 * of the shares' means into the ball. How far out it lies does not grow with the length. Amplitudes, because the mean of neighbouring
 * components themselves depends on the ends of the text alone. The caller gives *features to st_tensor_destroy.
 */
ST_API st_status st_wave_encoder_encode_fixed(const st_wave_encoder *encoder, const char *text, int64_t length, int64_t dim,
                                              st_tensor **features);

#ifdef __cplusplus
}
#endif

#endif
