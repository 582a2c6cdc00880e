/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* wave_encoder.c - text to its spectrum, and from there into the ball. */
#include "spiraltorch/wave_encoder.h"

#include <float.h>
#include <math.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/resources.h"
#include "base/utf8.h"
#include "spectral/dft.h"
#include "zspace/ball.h"
#include "zspace/resample.h"

struct st_wave_encoder {
    st_context *context;
    const st_resources *resources;
    double curvature, temperature;
    st_ball ball;
};

st_status st_wave_encoder_create(st_context *context, double curvature, double temperature, st_wave_encoder **encoder) {
    ST_PLAIN_FLOATS;
    if (encoder == NULL) return st_fail(ST_E_ARGUMENT, "encoder is NULL; give the address of a pointer");
    *encoder = NULL;
    st_ball ball;
    const st_status status = st_ball_of(curvature, ST_BALL_MARGIN_F32, &ball);
    if (status != ST_OK) return status;
    if (!(temperature >= FLT_MIN && temperature <= FLT_MAX))
        return st_fail(ST_E_ARGUMENT, "temperature: %g is not a positive float; try 0.5", temperature);
    const st_resources *resources = st_resources_of(context);
    st_wave_encoder *made = st_allocate(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for an encoder");
    *made = (st_wave_encoder){context, resources, curvature, temperature, ball};
    *encoder = made;
    return ST_OK;
}

void st_wave_encoder_destroy(st_wave_encoder *encoder) {
    if (encoder != NULL) st_release(&encoder->resources->host, encoder, sizeof *encoder);
}

double st_wave_encoder_curvature(const st_wave_encoder *encoder) { return encoder == NULL ? 0 : encoder->curvature; }
double st_wave_encoder_temperature(const st_wave_encoder *encoder) { return encoder == NULL ? 0 : encoder->temperature; }

static st_status count_characters(const char *text, size_t length, size_t *count) {
    *count = 0;
    for (size_t at = 0; at < length; ++*count) {
        uint32_t code;
        const int bytes = st_utf8_next((const unsigned char *)text + at, length - at, &code);
        if (bytes < 0)
            return st_fail(ST_E_ARGUMENT, "text: byte %zu, 0x%02x, is not valid UTF-8", at, (unsigned char)text[at]);
        at += (size_t)bytes;
    }
    return ST_OK;
}

/* The spectrum of a text, to be freed as `count` numbers. */
typedef struct text_wave {
    st_complex *components;
    size_t count;
} text_wave;

static void release_wave(const st_wave_encoder *encoder, text_wave *wave) {
    st_release(&encoder->resources->host, wave->components, wave->count * sizeof *wave->components);
}

static st_status transform(const st_host *host, text_wave *wave) {
    st_dft *dft;
    const st_status status = st_dft_create(host, wave->count, &dft);
    if (status != ST_OK) return status;
    const size_t bytes = st_dft_workspace(dft) * sizeof(st_complex);
    st_complex *workspace = st_allocate(host, bytes);
    if (workspace != NULL) st_dft_run(dft, wave->components, workspace);
    st_release(host, workspace, bytes);
    st_dft_destroy(dft);
    return workspace != NULL ? ST_OK : st_fail(ST_E_MEMORY, "no memory for the wave of %zu characters", wave->count);
}

static st_status make_wave(const st_wave_encoder *encoder, const char *text, int64_t length, text_wave *wave) {
    if (encoder == NULL) return st_fail(ST_E_ARGUMENT, "encoder is NULL");
    if (length < 0) return st_fail(ST_E_ARGUMENT, "length: %lld is negative", (long long)length);
    if (length == 0) return st_fail(ST_E_ARGUMENT, "text is empty, and has no wave");
    if (text == NULL) return st_fail(ST_E_ARGUMENT, "text is NULL");
    st_status status = count_characters(text, (size_t)length, &wave->count);
    if (status != ST_OK) return status;
    const st_host *host = &encoder->resources->host;
    wave->components = st_allocate(host, wave->count * sizeof *wave->components);
    if (wave->components == NULL) return st_fail(ST_E_MEMORY, "no memory for the wave of %zu characters", wave->count);
    const char *at = text;
    for (size_t i = 0; i < wave->count; i++) {
        uint32_t code = 0;
        at += st_utf8_next((const unsigned char *)at, (size_t)(text + length - at), &code);
        /* The sine of an angle up to 1 is positive. */
        const double strength = code % 1024 / 1024.0 + sin((double)(i + 1) / (double)wave->count);
        wave->components[i] = (st_complex){strength * encoder->temperature, 0};
    }
    status = transform(host, wave);
    if (status != ST_OK) release_wave(encoder, wave);
    return status;
}

st_status st_wave_encoder_encode(const st_wave_encoder *encoder, const char *text, int64_t length, st_complex_tensor **wave) {
    ST_PLAIN_FLOATS;
    if (wave == NULL) return st_fail(ST_E_ARGUMENT, "wave is NULL; give the address of a pointer");
    *wave = NULL;
    text_wave made;
    st_status status = make_wave(encoder, text, length, &made);
    if (status != ST_OK) return status;
    status = st_complex_tensor_create(encoder->context, 1, (int64_t)made.count, wave);
    float *pairs = st_complex_tensor_data(*wave);
    for (size_t k = 0; status == ST_OK && k < made.count; k++) {
        const st_complex z = made.components[k];
        if (fabs(z.re) > FLT_MAX || fabs(z.im) > FLT_MAX)
            status = st_fail(ST_E_RANGE, "component %zu of the wave is beyond a float; the temperature, %g, is too high", k,
                             encoder->temperature);
        pairs[2 * k] = (float)z.re;
        pairs[2 * k + 1] = (float)z.im;
    }
    release_wave(encoder, &made);
    if (status != ST_OK) {
        st_complex_tensor_destroy(*wave);
        *wave = NULL;
    }
    return status;
}

/* What the exponential map at the origin multiplies a row with, whose squares add up to `square`. There, n is twice the row. */
static double into_ball(const st_ball *ball, double square) {
    const st_ball_point moved = st_ball_way(ball, 4 * square);
    return 2 * moved.scale * st_ball_settle(ball, moved.gap);
}

/* Takes a wave's components into the disk, and says what their squares add up to. */
static double bend(const st_ball *ball, text_wave *wave) {
    double square = 0;
    for (size_t k = 0; k < wave->count; k++) {
        const st_complex z = wave->components[k];
        const double amplitude = sqrt(z.re * z.re + z.im * z.im); /* far from where squares overflow */
        const double radius = tanh(ball->root * amplitude);
        const double scale = amplitude > 0 ? radius / amplitude : 0;
        wave->components[k] = (st_complex){z.re * scale, z.im * scale};
        square += radius * radius;
    }
    return square;
}

st_status st_wave_encoder_encode_z_space(const st_wave_encoder *encoder, const char *text, int64_t length, st_tensor **wave) {
    ST_PLAIN_FLOATS;
    if (wave == NULL) return st_fail(ST_E_ARGUMENT, "wave is NULL; give the address of a pointer");
    *wave = NULL;
    text_wave made;
    st_status status = make_wave(encoder, text, length, &made);
    if (status != ST_OK) return status;
    status = st_tensor_create(encoder->context, 1, 2 * (int64_t)made.count, wave);
    if (status == ST_OK) {
        const double scale = into_ball(&encoder->ball, bend(&encoder->ball, &made));
        float *pairs = st_tensor_data(*wave);
        for (size_t k = 0; k < made.count; k++) {
            pairs[2 * k] = (float)(made.components[k].re * scale);
            pairs[2 * k + 1] = (float)(made.components[k].im * scale);
        }
    }
    release_wave(encoder, &made);
    return status;
}

/* Means of the amplitudes of half the spectrum, which the other half mirrors, as a signal of real numbers has it. */
static void fold(text_wave *wave, double *means, size_t dim) {
    double *amplitudes = (double *)wave->components; /* they go where the components were */
    const size_t half = wave->count / 2 + 1;
    const double unit = 1 / sqrt((double)wave->count);
    for (size_t k = 0; k < half; k++) {
        const st_complex z = wave->components[k];
        amplitudes[k] = sqrt(z.re * z.re + z.im * z.im) * unit;
    }
    st_resample_area(amplitudes, half, means, dim);
}

st_status st_wave_encoder_encode_fixed(const st_wave_encoder *encoder, const char *text, int64_t length, int64_t dim,
                                       st_tensor **features) {
    ST_PLAIN_FLOATS;
    if (features == NULL) return st_fail(ST_E_ARGUMENT, "features is NULL; give the address of a pointer");
    *features = NULL;
    if (dim < 1 || dim > PTRDIFF_MAX / (int64_t)sizeof(double))
        return st_fail(ST_E_ARGUMENT, "dim: %lld is not a number of features", (long long)dim);
    text_wave made;
    st_status status = make_wave(encoder, text, length, &made);
    if (status != ST_OK) return status;
    const st_host *host = &encoder->resources->host;
    const size_t bytes = (size_t)dim * sizeof(double);
    double *means = st_allocate(host, bytes);
    status = means == NULL ? st_fail(ST_E_MEMORY, "no memory for %lld features", (long long)dim)
                           : st_tensor_create(encoder->context, 1, dim, features);
    if (status == ST_OK) {
        fold(&made, means, (size_t)dim);
        double square = 0;
        for (int64_t i = 0; i < dim; i++) square += means[i] * means[i];
        const double scale = into_ball(&encoder->ball, square);
        for (int64_t i = 0; i < dim; i++) st_tensor_data(*features)[i] = (float)(means[i] * scale);
    }
    st_release(host, means, bytes);
    release_wave(encoder, &made);
    return status;
}
