/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* staged_load.h - a search service as seven stages, four of them optional, in milliseconds. One request in 20 meets a slow machine. */
#ifndef ST_BENCH_STAGED_LOAD_H
#define ST_BENCH_STAGED_LOAD_H

#include <math.h>

#include "spiraltorch/causal.h"

enum { LOAD_STAGES = 7, LOAD_CEILING = 24, LOAD_FEATURES = 3, LOAD_RERANK = 4 }; /* rerank needs features */

static const char *const load_names[LOAD_STAGES] = {"parse", "expand", "retrieve", "features", "rerank", "diversify", "answer"};
static const double load_costs[LOAD_STAGES] = {2, 3, 5, 4, 9, 3, 1}, load_effects[LOAD_STAGES] = {0, 0.04, 0, 0.10, 0.20, 0.05, 0};

/* The edges are parse-expand, parse-retrieve-features-rerank, retrieve-diversify, and from all to answer. The run's input comes last. */
static const int32_t load_input_counts[LOAD_STAGES] = {1, 2, 2, 2, 2, 2, 7};
static const int32_t load_inputs[LOAD_STAGES][LOAD_STAGES] = {{ST_CAUSAL_INPUT},
                                                              {0, ST_CAUSAL_INPUT},
                                                              {0, ST_CAUSAL_INPUT},
                                                              {2, ST_CAUSAL_INPUT},
                                                              {3, ST_CAUSAL_INPUT},
                                                              {2, ST_CAUSAL_INPUT},
                                                              {0, 1, 2, 3, 4, 5, ST_CAUSAL_INPUT}};

static inline double load_uniform(uint64_t *state) {
    *state = *state * 6364136223846793005U + 1442695040888963407U;
    return ((double)(*state >> 11) + 0.5) * 0x1p-53;
}

/* Log-normal around the costs. */
static inline void load_draw(uint64_t *state, double times[LOAD_STAGES]) {
    const double slow = load_uniform(state) < 0.05 ? 2 : 1;
    for (int i = 0; i < LOAD_STAGES; i++) {
        const double radius = sqrt(-2 * log(load_uniform(state)));
        times[i] = load_costs[i] * slow * exp(-0.08 + 0.4 * radius * cos(6.283185307179586 * load_uniform(state)));
    }
}

static inline st_causal_stage load_stage(int32_t number) {
    st_causal_stage stage;
    st_causal_stage_init(&stage);
    stage.name = load_names[number];
    stage.must = load_effects[number] == 0;
    stage.effect = load_effects[number];
    stage.needed = number == LOAD_RERANK;
    stage.input_count = load_input_counts[number];
    stage.inputs = load_inputs[number];
    return stage;
}

static inline double load_effect_of(uint64_t used) {
    double sum = 0;
    for (int i = 0; i < LOAD_STAGES; i++) sum += used >> i & 1 ? load_effects[i] : 0;
    return sum;
}

/* The duration of a run with the required stages and those in `set`. */
static inline double load_duration(const double times[LOAD_STAGES], uint64_t set, int is_parallel) {
    double ends[LOAD_STAGES];
    for (int i = 0; i < LOAD_STAGES; i++) {
        double start = is_parallel || i == 0 ? 0 : ends[i - 1];
        for (int j = 0; j < load_input_counts[i] - 1; j++) start = start > ends[load_inputs[i][j]] ? start : ends[load_inputs[i][j]];
        ends[i] = start + (set >> i & 1 || load_effects[i] == 0 ? times[i] : 0);
    }
    return ends[LOAD_STAGES - 1];
}

/* The effect that an oracle achieves, which knows all times in advance. */
static inline double load_possible(const double times[LOAD_STAGES], int is_parallel) {
    double best = 0;
    uint64_t optional = 0;
    for (int i = 0; i < LOAD_STAGES; i++) optional |= (uint64_t)(load_effects[i] > 0) << i;
    for (uint64_t set = optional; set != 0; set = (set - 1) & optional) {
        const int lacks_features = set >> LOAD_RERANK & 1 && !(set >> LOAD_FEATURES & 1);
        if (!lacks_features && load_duration(times, set, is_parallel) <= (double)LOAD_CEILING) best = fmax(best, load_effect_of(set));
    }
    return best;
}

#endif
