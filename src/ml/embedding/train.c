/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* train.c - st_embedding_train: validates arguments, checks available memory, and runs the training stages. */
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "embedding/training.h"
#include "spiraltorch/measure.h"

void st_embedding_options_init(st_embedding_options *options) {
    if (options == NULL) return;
    *options = (st_embedding_options){
        .struct_size = sizeof *options, .dimension = 5, .curvature = -1, .epochs = 300, .negatives = 50, .seed = 1, .direct_links = 1};
}

st_status st_embedding_check_options(const st_embedding_options *options) {
    if (ST_CHECK_INITIALIZED(st_embedding_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    const struct {
        const char *name;
        int64_t value, most;
    } counts[] = {
        {"dimension", options->dimension, INT32_MAX}, {"epochs", options->epochs, INT32_MAX}, {"negatives", options->negatives, INT32_MAX}};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++)
        if (counts[i].value < 1 || counts[i].value > counts[i].most)
            return st_fail(ST_E_ARGUMENT, "options.%s is %lld; it must be from 1 to %lld", counts[i].name, (long long)counts[i].value,
                           (long long)counts[i].most);
    if (!(options->curvature >= -1e12 && options->curvature <= ST_FLAT_CURVATURE))
        return st_fail(ST_E_ARGUMENT, "options.curvature is %g; it must be from -1e12 to -1e-12", options->curvature);
    if (!(options->held_out >= 0 && options->held_out < 1))
        return st_fail(ST_E_ARGUMENT, "options.held_out is %g; it must be at least 0 and below 1", options->held_out);
    return ST_OK;
}

st_status st_embedding_ask(const st_embedding_options *options) {
    if (options->stops == NULL || options->stops(options->user) == 0) return ST_OK;
    return st_fail(ST_E_STATE, "stopped by options.stops");
}

static double memory_there(void) {
    const uint64_t bytes = st_process_memory();
    return bytes > 0 ? (double)bytes : (double)SIZE_MAX;
}

static st_status check_memory(const st_embedding_options *options, int64_t nodes, int64_t pairs, double there) {
    const double needed = st_training_bytes(options, nodes, pairs);
    if (needed <= there) return ST_OK;
    return st_fail(ST_E_CAPACITY, "%lld nodes in %lld dimensions with %lld pairs need %.3g GB; there are %.3g GB", (long long)nodes,
                   (long long)options->dimension, (long long)pairs, needed / 1e9, there / 1e9);
}

static void describe(const st_hierarchy *hierarchy, st_embedding_quality *quality) {
    quality->pairs = hierarchy->above_start[hierarchy->nodes] - hierarchy->held;
    quality->self_pairs = hierarchy->self_pairs;
    quality->doubles = hierarchy->doubles;
    quality->cycle_length = hierarchy->cycle_length;
    memcpy(quality->cycle, hierarchy->cycle, sizeof quality->cycle);
    quality->nodes_on_cycles = hierarchy->nodes_on_cycles;
}

st_status st_embedding_prepare(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                               const st_embedding_options *options, st_hierarchy *hierarchy, st_tensor **points) {
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL; st_context_create makes one");
    if (nodes < 1 || nodes > INT32_MAX)
        return st_fail(ST_E_ARGUMENT, "nodes is %lld; it must be from 1 to %d", (long long)nodes, INT32_MAX);
    if (pair_count < 0) return st_fail(ST_E_ARGUMENT, "pair_count is %lld", (long long)pair_count);
    st_status status = st_embedding_check_options(options);
    const double there = memory_there();
    if (status == ST_OK) status = check_memory(options, nodes, pair_count, there);
    if (status != ST_OK) return status;
    status = st_hierarchy_read(context, nodes, pair_count, pairs, options, (uint64_t)(there / 4), hierarchy);
    if (status == ST_OK) status = check_memory(options, nodes, hierarchy->above_start[nodes], there);
    if (status == ST_OK) status = st_tensor_create(context, nodes, options->dimension, points);
    if (status != ST_OK) st_hierarchy_release(hierarchy);
    return status;
}

st_status st_embedding_train(st_context *context, int64_t nodes, int64_t pair_count, const st_embedding_pair *pairs,
                             const st_embedding_options *options, st_tensor **points, st_embedding_quality *quality) {
    ST_PLAIN_FLOATS;
    st_embedding_quality found = {.struct_size = sizeof found};
    st_embedding_options defaults;
    st_hierarchy hierarchy;
    if (points == NULL) return st_fail(ST_E_ARGUMENT, "points is NULL; give the address of a pointer");
    *points = NULL;
    st_embedding_options_init(&defaults);
    if (options == NULL) options = &defaults;
    st_status status = quality == NULL ? ST_OK : ST_CHECK_SIZE(st_embedding_quality, quality, "quality");
    if (status == ST_OK) status = st_embedding_prepare(context, nodes, pair_count, pairs, options, &hierarchy, points);
    if (status != ST_OK) return status;
    status = st_training_run(context, &hierarchy, options, *points, &found.epochs, &found.loss);
    if (status == ST_OK && quality != NULL) {
        status = st_embedding_measure(context, &hierarchy, options, *points, &found);
        describe(&hierarchy, &found);
        if (status == ST_OK) *quality = found;
    }
    if (status != ST_OK) {
        st_tensor_destroy(*points);
        *points = NULL;
    }
    st_hierarchy_release(&hierarchy);
    return status;
}
