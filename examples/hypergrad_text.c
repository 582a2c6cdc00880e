/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hypergrad_text.c - a text moves weights through hyperbolic space: hypergrad_text [TEXT] */
#include <stdio.h>
#include <string.h>

#include <spiraltorch/spiraltorch.h>

/* Gathers two gradients that both lead away from the text's point, and makes one step; the weights' energy is then in *energy. */
static st_status train(st_hypergrad *tape, const st_tensor *wave, const st_tensor *targets, st_tensor *weights, double *energy) {
    st_status status = st_hypergrad_accumulate_wave(tape, wave);
    if (status == ST_OK) status = st_hypergrad_accumulate_pair(tape, wave, targets);
    if (status == ST_OK) status = st_hypergrad_apply_and_reset(tape, weights);
    if (status == ST_OK) status = st_tensor_squared_l2_norm(weights, energy);
    return status;
}

int main(int argc, char **argv) {
    const char *text = argc > 1 ? argv[1] : "hyperbolic language without tokens";
    st_wave_encoder *encoder = NULL;
    st_tensor *wave = NULL, *targets = NULL, *weights = NULL;
    st_hypergrad *tape = NULL;
    double energy = 0;

    st_status status = st_wave_encoder_create(NULL, -1.0, 0.8, &encoder);
    if (status == ST_OK) status = st_wave_encoder_encode_z_space(encoder, text, (int64_t)strlen(text), &wave);
    st_hypergrad_options options;
    st_hypergrad_options_init(&options, st_tensor_rows(wave), st_tensor_cols(wave), st_wave_encoder_curvature(encoder), 0.03);
    if (status == ST_OK) status = st_hypergrad_create(NULL, &options, &tape);
    if (status == ST_OK) status = st_tensor_create(NULL, options.rows, options.cols, &targets);
    if (status == ST_OK) status = st_tensor_create(NULL, options.rows, options.cols, &weights);
    if (status == ST_OK) status = train(tape, wave, targets, weights, &energy);
    if (status == ST_OK)
        printf("updated weight energy = %.6f\n", energy);
    else
        fprintf(stderr, "hypergrad_text: %s\n", st_last_message());

    st_tensor_destroy(weights);
    st_tensor_destroy(targets);
    st_hypergrad_destroy(tape);
    st_tensor_destroy(wave);
    st_wave_encoder_destroy(encoder);
    return status == ST_OK ? 0 : 1;
}
