/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* causal_setup.h - gives a causal graph a known history, for tests of its decisions. */
#ifndef ST_TESTS_CAUSAL_SETUP_H
#define ST_TESTS_CAUSAL_SETUP_H

#include "causal/graph.h"

/* Teaches the graph that required stages take no time, so that optional ones get the whole ceiling. */
static inline void reserve_nothing(st_causal *graph) {
    st_step steps[ST_CAUSAL_STAGES] = {0};
    for (int32_t i = 0; i < graph->count; i++) steps[i].waits = graph->stages[i]->waits;
    st_graph_lock(graph);
    st_graph_finish(graph, &(st_schedule){.steps = steps, .count = graph->count, .optional = graph->optional});
    st_graph_unlock(graph);
}

#endif
