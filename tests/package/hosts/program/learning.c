/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learning.c - bounds, texts as waves, hypergradients and ranking, in the ball. */
#include <math.h>
#include <string.h>

#include "show.h"

static const char text[] = "wave";

static void use_bounds(const st_topos *topos) {
    float values[] = {1, -9, INFINITY, 0.5f};
    st_tensor *tensor = NULL;
    show_double("topos",
                (double[]){st_topos_curvature(topos), st_topos_tolerance(topos), st_topos_saturation(topos),
                           (double)st_topos_max_depth(topos), (double)st_topos_max_volume(topos)},
                5);
    REFUSED(st_topos_guard_slice(topos, "values", 4, values));
    MUST(st_topos_rewrite_slice(topos, "values", 4, values));
    show_float("rewritten", values, 4);
    values[0] = NAN;
    MUST(st_tensor_view(NULL, 2, 2, 2, values, &tensor));
    MUST(st_topos_rewrite_tensor(topos, "values", tensor));
    MUST(st_topos_guard_tensor(topos, "values", tensor));
    st_tensor_destroy(tensor);
    MUST(st_topos_guard_depth(topos, NULL, 4));
    REFUSED(st_topos_guard_volume(topos, NULL, 101));
}

static void use_waves(st_context *context, const st_wave_encoder *encoder, st_hypergrad *tape) {
    st_complex_tensor *wave = NULL;
    st_tensor *point = NULL, *features = NULL;
    show_double("encoder", (double[]){st_wave_encoder_curvature(encoder), st_wave_encoder_temperature(encoder)}, 2);
    MUST(st_wave_encoder_encode(encoder, text, 4, &wave));
    show_float("wave", st_complex_tensor_data(wave), 8);
    MUST(st_wave_encoder_encode_z_space(encoder, text, 4, &point));
    show_tensor("point", point);
    MUST(st_wave_encoder_encode_fixed(encoder, text, 4, 4, &features));
    show_tensor("features", features);
    st_tensor_destroy(point);
    st_tensor_destroy(features);
    st_complex_tensor_destroy(wave);
    MUST(st_complex_tensor_create(context, 2, 1, &wave));
    st_complex_tensor_data(wave)[3] = 0.25f;
    MUST(st_hypergrad_accumulate_complex_wave(tape, wave));
    st_complex_tensor_destroy(wave);
    MUST(st_hypergrad_absorb_text(tape, encoder, text, 4));
}

static void use_tape(st_hypergrad *tape) {
    const float start[] = {0.1f, 0.2f, 0.3f, 0.4f}, more[] = {0.5f, -0.5f};
    const int64_t row = 1;
    st_tensor *weights = NULL, *gradient = NULL;
    show_int("shape", (int64_t[]){st_hypergrad_rows(tape), st_hypergrad_cols(tape)}, 2);
    MUST(st_tensor_from_data(NULL, 2, 2, start, &weights));
    MUST(st_tensor_create(NULL, 2, 2, &gradient));
    MUST(st_hypergrad_accumulate_wave(tape, weights));
    MUST(st_hypergrad_accumulate_pair(tape, weights, gradient));
    MUST(st_hypergrad_accumulate_rows(tape, 1, &row, more));
    MUST(st_hypergrad_gradient(tape, gradient));
    show_tensor("gradient", gradient);
    MUST(st_hypergrad_check_weights(tape, weights));
    MUST(st_hypergrad_set_rate(tape, 0.5));
    MUST(st_hypergrad_apply(tape, weights));
    show_tensor("moved", weights);
    MUST(st_hypergrad_reset(tape));
    st_tensor_destroy(weights);
    st_tensor_destroy(gradient);
}

static void use_ranking(st_context *context) {
    const float positions[] = {0, 0, 0.1f, 0, 0, 0.5f, 0.6f, 0};
    const int64_t starts[] = {0, 4}, positives[] = {1}, rows[] = {0, 1, 2, 3};
    const st_ranking_lists lists = {.struct_size = sizeof lists, .count = 1, .starts = starts, .positives = positives, .rows = rows};
    float gradients[8], loss = 0;
    st_ranking_quality quality;
    st_tensor *points = NULL;
    MUST(st_tensor_from_data(context, 4, 2, positions, &points));
    MUST(st_ranking_loss(context, points, -1, &lists, gradients, &loss));
    show_float("loss", &loss, 1);
    show_float("its gradient", gradients, 8);
    MUST(st_ranking_evaluate(context, points, -1, &lists, &quality));
    show_double("quality", (double[]){quality.mean_rank, quality.mean_average_precision}, 2);
    st_tensor_destroy(points);
}

void use_learning(void) {
    st_context *context = NULL;
    st_topos *topos = NULL;
    st_wave_encoder *encoder = NULL;
    st_hypergrad *tape = NULL;
    MUST(st_context_create(NULL, &context));
    MUST(st_topos_create(context, -1, 0.001, 4, 4, 100, &topos));
    use_bounds(topos);
    MUST(st_wave_encoder_create(context, -1, 0.5, &encoder));
    const st_hypergrad_options options = {.struct_size = sizeof options,
                                          .optimiser = ST_OPTIMISER_MOMENTUM,
                                          .rows = 2,
                                          .cols = 2,
                                          .curvature = -1,
                                          .rate = 0.1,
                                          .topos = topos};
    MUST(st_hypergrad_create(context, &options, &tape));
    use_waves(context, encoder, tape);
    use_tape(tape);
    use_ranking(context);
    st_hypergrad_destroy(tape);
    st_wave_encoder_destroy(encoder);
    st_topos_destroy(topos);
    st_context_destroy(context);
}

void use_pure(void) {
    const float prediction[] = {0.1f, 0.2f, 0.3f, 0.4f}, target[] = {0, 0, 0, 0};
    float weights[] = {0.1f, 0.1f, 0.1f, 0.1f}, values[8];
    int64_t count = 0;
    st_topos *topos = NULL;
    st_wave_encoder *encoder = NULL;
    st_hypergrad *plain = NULL, *bounded = NULL;
    REFUSED(st_pure_topos_new(1, 0, 1, 1, 1, &topos));
    show_one("a message", st_pure_last_error()[0] != '\0');
    st_pure_clear_last_error();
    show_one("none", st_pure_last_error()[0] == '\0');
    MUST(st_pure_topos_new(-1, 0, 1, 4, 100, &topos));
    MUST(st_pure_encoder_new(-1, 0.5, &encoder));
    MUST(st_pure_encoder_encode_z_space(encoder, text, 4, values, 8, &count));
    show_float("point", values, count);
    MUST(st_pure_hypergrad_new(-1, 0.1, 2, 2, &plain));
    MUST(st_pure_hypergrad_with_topos(-1, 0.1, 2, 2, topos, &bounded));
    MUST(st_pure_hypergrad_absorb_text(bounded, encoder, text, 4));
    MUST(st_pure_hypergrad_gradient(bounded, values, 4));
    show_float("of a text", values, 4);
    MUST(st_pure_hypergrad_accumulate_pair(plain, prediction, target, 4));
    MUST(st_pure_hypergrad_apply(plain, weights, 4));
    show_float("moved", weights, 4);
    MUST(st_pure_hypergrad_reset(plain));
    st_pure_hypergrad_free(plain);
    st_pure_hypergrad_free(bounded);
    st_pure_encoder_free(encoder);
    st_pure_topos_free(topos);
}
