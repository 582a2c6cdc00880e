/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* staged_load.h - a search service as seven stages, four of them optional, in milliseconds. One request in 20 meets a slow machine. */
#ifndef ST_BENCH_STAGED_LOAD_H
#define ST_BENCH_STAGED_LOAD_H

#include <math.h>

#include "spiraltorch/causal.h"

enum { LOAD_STAGES = 7, LOAD_CEILING = 24, LOAD_RERANK = 4 }; /* that one needs the stage before it */

static const char *const load_names[LOAD_STAGES] = {"parse", "expand", "retrieve", "features", "rerank", "diversify", "answer"};
static const double load_costs[LOAD_STAGES] = {2, 3, 5, 4, 9, 3, 1}, load_effects[LOAD_STAGES] = {0, 0.04, 0, 0.10, 0.20, 0.05, 0};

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
    static const int32_t inputs[] = {LOAD_RERANK - 1, ST_CAUSAL_INPUT};
    st_causal_stage stage;
    st_causal_stage_init(&stage);
    stage.name = load_names[number];
    stage.must = load_effects[number] == 0;
    stage.effect = load_effects[number];
    stage.needed = number == LOAD_RERANK;
    stage.input_count = 1 + stage.needed;
    stage.inputs = inputs + !stage.needed;
    return stage;
}

static inline double load_effect_of(uint64_t used) {
    double sum = 0;
    for (int i = 0; i < LOAD_STAGES; i++) sum += used >> i & 1 ? load_effects[i] : 0;
    return sum;
}

/* The most that one could have who knew the times before. */
static inline double load_possible(const double times[LOAD_STAGES]) {
    double best = 0;
    for (uint64_t set = 0; set < 1 << LOAD_STAGES; set++) {
        double time = 0;
        for (int i = 0; i < LOAD_STAGES; i++) time += set >> i & 1 || load_effects[i] == 0 ? times[i] : 0;
        if (time <= LOAD_CEILING && (set >> (LOAD_RERANK - 1) & 3) != 2) best = fmax(best, load_effect_of(set));
    }
    return best;
}

#endif
