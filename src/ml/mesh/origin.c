/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * origin.c - compares the initial values of two agents, without sending them.
 *
 * Networks that were trained from different random weights have nothing in common, and their mean is useless. So a manifest has a
 * CountSketch of each parameter as it was at creation: element i is added to bucket i mod 7, with a pseudorandom sign. The sketch is
 * linear, and the squared distance of two sketches is an unbiased estimate of that of their arrays. Each array has its own, because
 * agents may list their arrays in different orders, and freeze different ones.
 */
#include "mesh/agent.h"

#define MAX_DISTANCE 0.01 /* relative; rounding to 16 bits stays below it */

void st_origin_record(st_agent_array *array, const void *data) {
    double buckets[ST_SKETCH_BUCKETS] = {0}, squares = 0;
    uint64_t signs = array->count;
    for (size_t first = 0; first < array->count; first += ST_SKETCH_BUCKETS) {
        signs = signs * UINT64_C(6364136223846793005) + 1; /* a linear congruential generator, whose top bits are used */
        for (size_t j = 0; j < ST_SKETCH_BUCKETS && first + j < array->count; j++) {
            const double value = array->is_double ? ((const double *)data)[first + j] : (double)((const float *)data)[first + j];
            buckets[j] += (1 - 2 * (double)(signs >> (63 - j) & 1)) * value;
            squares += value * value;
        }
    }
    array->origin.norm = (float)sqrt(squares);
    for (size_t j = 0; j < ST_SKETCH_BUCKETS; j++) array->origin.buckets[j] = (float)buckets[j];
    array->has_origin = 1;
}

int st_origin_differs(const st_agent *agent, const st_link *link) {
    double distance = 0, size = 0; /* both squared */
    for (size_t i = 0; i < agent->array_count; i++) {
        if (!agent->arrays[i].has_origin || !(link->manifest.traits[i] & ST_HAS_ORIGIN)) continue;
        const st_sketch *own = &agent->arrays[i].origin, *other = &link->manifest.origins[i];
        for (size_t j = 0; j < ST_SKETCH_BUCKETS; j++) {
            const double difference = (double)own->buckets[j] - (double)other->buckets[j];
            distance += difference * difference;
        }
        const double norm = fmax((double)own->norm, (double)other->norm);
        size += norm * norm;
    }
    return distance > MAX_DISTANCE * MAX_DISTANCE * size;
}

void st_origin_adopt(st_agent *agent, const st_link *source) {
    if (agent->arrays == NULL) return;
    for (size_t i = 0; i < agent->array_count; i++) {
        st_agent_array *array = &agent->arrays[i];
        array->has_origin = source->manifest.revision != 0 && (source->manifest.traits[i] & ST_HAS_ORIGIN) != 0;
        if (array->has_origin) array->origin = source->manifest.origins[i];
    }
    agent->revision++;
}
