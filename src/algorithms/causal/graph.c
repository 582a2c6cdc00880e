/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* graph.c - creates and inspects a graph and its stages, and resets the graph in a forked child. */
#define _GNU_SOURCE /* clock.h */
#include "causal/graph.h"

#include <sched.h>
#include <string.h>

#include "base/clock.h"
#include "base/fork_detection.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"

enum { MOST_THREADS = 1024 };

static const int64_t most_bytes = (int64_t)(SIZE_MAX / 256); /* so that those of all stages can be added up */

void st_causal_stage_init(st_causal_stage *stage) {
    if (stage != NULL) *stage = (st_causal_stage){.struct_size = sizeof *stage};
}

void st_causal_options_init(st_causal_options *options) {
    if (options != NULL) *options = (st_causal_options){.struct_size = sizeof *options, .threads = 8, .waking_ns = 200000};
}

static size_t graph_bytes(int32_t threads) { return sizeof(st_causal) + (size_t)threads * sizeof(st_worker); }
static size_t stage_bytes(int32_t must) {
    return sizeof(st_stage) + 2 * sizeof(float) * (must ? ST_OWN_TIMES : ST_OWN_TIMES + ST_REST_TIMES);
}

static size_t buffer_bytes(size_t bytes) { return bytes > 0 ? st_run_aligned(bytes) : ST_GUARD_BYTES; }

static st_status create(st_context *context, const st_causal_options *options, int is_parallel, st_causal **causal) {
    ST_PLAIN_FLOATS;
    st_causal_options own;
    if (causal == NULL) return st_fail(ST_E_ARGUMENT, "causal is NULL; give the address of a pointer");
    *causal = NULL;
    st_causal_options_init(&own);
    if (options != NULL && ST_CHECK_INITIALIZED(st_causal_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    if (options != NULL) own = *options;
    if (own.threads < 1 || own.threads > MOST_THREADS)
        return st_fail(ST_E_ARGUMENT, "threads: %d; give 1 to %d", own.threads, MOST_THREADS);
    if (!(own.skip_threshold >= 0)) return st_fail(ST_E_ARGUMENT, "skip_threshold: %g; give 0 or more", own.skip_threshold);
    if (own.input_bytes < 0 || own.input_bytes > most_bytes)
        return st_fail(ST_E_ARGUMENT, "input_bytes: %lld is not a valid size", (long long)own.input_bytes);
    if (own.waking_ns < 0) return st_fail(ST_E_ARGUMENT, "waking_ns: %lld; give 0 or more", (long long)own.waking_ns);
    const st_resources *resources = st_resources_of(context);
    st_causal *made = st_allocate_zeroed(&resources->host, graph_bytes(own.threads));
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a graph");
    made->resources = resources;
    made->options = own;
    made->is_parallel = is_parallel;
    made->clock = st_clock_coarse_ns;
    made->run_bytes = st_run_aligned(sizeof(st_run)) + buffer_bytes((size_t)own.input_bytes);
    atomic_init(&made->process, 2 * st_forks());
    pthread_mutex_init(&made->mutex, NULL);
    *causal = made;
    return ST_OK;
}

st_status st_causal_create(st_context *context, const st_causal_options *options, st_causal **causal) {
    return create(context, options, 0, causal);
}

st_status st_causal_create_parallel(st_context *context, const st_causal_options *options, st_causal **causal) {
    return create(context, options, 1, causal);
}

/* A child has none of the threads. Where one held the mutex, times may be half written. */
static void take_over(st_causal *causal) {
    const int was_held = pthread_mutex_trylock(&causal->mutex) != 0;
    if (was_held)
        pthread_mutex_init(&causal->mutex, NULL);
    else
        st_graph_unlock(causal);
    for (; causal->started > 0; causal->started--) st_forget_thread(&causal->resources->host, causal->workers[causal->started - 1].thread);
    causal->queue = NULL;
    causal->blocked = 0;
    for (int32_t i = 0; i < causal->count; i++) {
        causal->stages[i]->behind = causal->stages[i]->threads = 0;
        if (was_held) st_times_forget(&causal->stages[i]->own), st_times_forget(&causal->stages[i]->rest);
    }
}

void st_graph_lock(st_causal *causal) {
    const uint32_t here = 2 * st_forks();
    for (uint32_t seen; (seen = atomic_load(&causal->process)) != here;) {
        if (seen == here + 1 || !atomic_compare_exchange_strong(&causal->process, &seen, here + 1)) {
            sched_yield();
            continue;
        }
        take_over(causal);
        atomic_store(&causal->process, here);
    }
    pthread_mutex_lock(&causal->mutex);
}

void st_causal_destroy(st_causal *causal) {
    if (causal == NULL) return;
    const st_host *host = &causal->resources->host;
    st_workers_end(causal);
    pthread_mutex_destroy(&causal->mutex);
    for (int32_t i = 0; i < causal->count; i++) st_release(host, causal->stages[i], stage_bytes(causal->stages[i]->given.must));
    st_release(host, causal, graph_bytes(causal->options.threads));
}

static st_status check_effect(const char *name, double effect) {
    return effect >= 0 && effect <= 1e300 ? ST_OK
                                          : st_fail(ST_E_ARGUMENT, "%s: its effect is %g; give a finite one, 0 or more", name, effect);
}

static st_status check_inputs(const st_causal *causal, const st_causal_stage *stage) {
    if (stage->input_count < 0 || stage->input_count > ST_CAUSAL_STAGES || (stage->input_count > 0 && stage->inputs == NULL))
        return st_fail(ST_E_ARGUMENT, "%s: input_count is %d; give 0 to %d inputs", stage->name, stage->input_count, ST_CAUSAL_STAGES);
    if (stage->needed < 0 || stage->needed > stage->input_count)
        return st_fail(ST_E_ARGUMENT, "%s: needed is %d, of %d inputs", stage->name, stage->needed, stage->input_count);
    for (int32_t i = 0; i < stage->input_count; i++) {
        const int32_t input = stage->inputs[i];
        if (input < ST_CAUSAL_INPUT || input >= causal->count)
            return st_fail(ST_E_ARGUMENT, "%s: input %d is stage %d, which does not exist yet; add it first", stage->name, i, input);
        if (stage->must && i < stage->needed && input >= 0 && !causal->stages[input]->given.must)
            return st_fail(ST_E_ARGUMENT, "%s: is required, so it cannot depend on %s, which is optional", stage->name,
                           causal->stages[input]->name);
    }
    return ST_OK;
}

static st_status check_stage(const st_causal *causal, const st_causal_stage *stage) {
    const char *name = stage->name;
    if (name == NULL || name[0] == 0 || strlen(name) >= sizeof causal->stages[0]->name)
        return st_fail(ST_E_ARGUMENT, "name: give one of 1 to 127 bytes");
    for (int32_t i = 0; i < causal->count; i++)
        if (strcmp(name, causal->stages[i]->name) == 0) return st_fail(ST_E_ARGUMENT, "%s: the name is taken; give another", name);
    if (causal->has_run) return st_fail(ST_E_STATE, "%s: stages are added before the first run; make a new graph", name);
    if (causal->count == ST_CAUSAL_STAGES || (!stage->must && __builtin_popcountll(causal->optional) == ST_CAUSAL_OPTIONAL))
        return st_fail(ST_E_ARGUMENT, "%s: a graph has at most %d stages, and %d optional ones; merge some", name, ST_CAUSAL_STAGES,
                       ST_CAUSAL_OPTIONAL);
    if (stage->expected_ns < 0) return st_fail(ST_E_ARGUMENT, "%s: its expected time is below 0", name);
    if (stage->output_bytes < 0 || stage->output_bytes > most_bytes)
        return st_fail(ST_E_ARGUMENT, "%s: output_bytes is %lld, which is not a valid size", name, (long long)stage->output_bytes);
    const st_status status = check_effect(name, stage->effect);
    return status != ST_OK ? status : check_inputs(causal, stage);
}

/* Derives the edges of the new last stage from its inputs. */
static void connect_stage(st_causal *causal, st_stage *stage) {
    for (int32_t i = 0; i < stage->given.input_count; i++) {
        const int32_t input = stage->inputs[i];
        if (input == ST_CAUSAL_INPUT) {
            causal->input_readers |= st_bit(causal->count);
            continue;
        }
        stage->waits |= st_bit(input);
        if (i < stage->given.needed && !causal->stages[input]->given.must) stage->needs |= st_bit(input);
    }
    if (!causal->is_parallel) stage->waits = st_bit(causal->count) >> 1;
    for (int32_t i = 0; i < causal->count; i++)
        if ((st_bit(i) | causal->stages[i]->needed_by) & stage->needs) causal->stages[i]->needed_by |= st_bit(causal->count);
}

static st_status append(st_causal *causal, const st_causal_stage *given) {
    st_stage *stage = st_allocate_zeroed(&causal->resources->host, stage_bytes(given->must));
    if (stage == NULL) return st_fail(ST_E_MEMORY, "%s: no memory for it", given->name);
    stage->given = *given;
    stage->given.name = memcpy(stage->name, given->name, strlen(given->name));
    stage->given.inputs = stage->inputs;
    for (int32_t i = 0; i < given->input_count; i++) stage->inputs[i] = given->inputs[i];
    connect_stage(causal, stage);
    stage->seen.effect = given->effect;
    stage->recovery.fastest = ST_LONGEST_STAGE_NS;
    stage->max_abandoned = !causal->is_parallel ? 1 : causal->options.threads < 4 ? 2 : causal->options.threads / 2;
    stage->own = (st_times){.sorted = stage->numbers, .room = ST_OWN_TIMES};
    if (!given->must) stage->rest = (st_times){.sorted = stage->numbers + (size_t)2 * ST_OWN_TIMES, .room = ST_REST_TIMES};
    stage->call_at = causal->run_bytes;
    stage->output_at = stage->call_at + st_run_aligned(sizeof(st_causal_call));
    stage->inputs_at = stage->output_at + buffer_bytes((size_t)given->output_bytes);
    causal->run_bytes = stage->inputs_at + buffer_bytes((size_t)given->input_count * sizeof(void *));
    if (!given->must) causal->optional |= st_bit(causal->count);
    causal->lacks_a_function |= given->run == NULL;
    causal->stages[causal->count++] = stage;
    return ST_OK;
}

st_status st_causal_add(st_causal *causal, const st_causal_stage *stage, int32_t *number) {
    ST_PLAIN_FLOATS;
    if (causal == NULL || stage == NULL) return st_fail(ST_E_ARGUMENT, "causal or stage is NULL");
    if (ST_CHECK_INITIALIZED(st_causal_stage, stage, "stage") != ST_OK) return ST_E_ARGUMENT;
    st_graph_lock(causal);
    st_status status = check_stage(causal, stage);
    if (status == ST_OK) status = append(causal, stage);
    if (status == ST_OK && number != NULL) *number = causal->count - 1;
    st_graph_unlock(causal);
    return status;
}

st_status st_graph_check_number(const st_causal *causal, int32_t number) {
    if (causal == NULL) return st_fail(ST_E_ARGUMENT, "causal is NULL");
    return number >= 0 && number < causal->count ? ST_OK
                                                 : st_fail(ST_E_ARGUMENT, "number: %d; the graph has %d stages", number, causal->count);
}

st_status st_causal_adapt(st_causal *causal, int32_t number, double effect) {
    ST_PLAIN_FLOATS;
    st_status status = st_graph_check_number(causal, number);
    if (status == ST_OK) status = check_effect(causal->stages[number]->name, effect);
    if (status != ST_OK) return status;
    st_graph_lock(causal);
    causal->stages[number]->seen.effect = effect;
    causal->revision++;
    st_graph_unlock(causal);
    return ST_OK;
}

st_status st_causal_set_max_abandoned(st_causal *causal, int32_t number, int32_t count) {
    ST_PLAIN_FLOATS;
    const st_status status = st_graph_check_number(causal, number);
    if (status != ST_OK) return status;
    st_stage *stage = causal->stages[number];
    if (stage->given.must)
        return st_fail(ST_E_ARGUMENT, "%s: is required, so it is never abandoned and takes no max_abandoned", stage->name);
    if (count < 1) return st_fail(ST_E_ARGUMENT, "%s: max_abandoned is %d; give 1 or more", stage->name, count);
    st_graph_lock(causal);
    stage->max_abandoned = count;
    st_graph_update_blocked(causal, number);
    st_graph_unlock(causal);
    return ST_OK;
}

st_status st_causal_look(st_causal *causal, int32_t number, st_causal_seen *seen) {
    ST_PLAIN_FLOATS;
    if (seen == NULL) return st_fail(ST_E_ARGUMENT, "seen is NULL");
    st_status status = st_graph_check_number(causal, number);
    if (status == ST_OK) status = ST_CHECK_SIZE(st_causal_seen, seen, "seen");
    if (status != ST_OK) return status;
    st_graph_lock(causal);
    st_stage *stage = causal->stages[number];
    stage->seen.median_ns = (int64_t)st_times_median(&stage->own, 0);
    stage->seen.slow_ns = stage->own.count > 0 ? (int64_t)stage->own.sorted[stage->own.count - 1] : 0;
    stage->seen.influence = st_graph_influence(causal, number);
    *seen = stage->seen;
    seen->struct_size = sizeof *seen;
    st_graph_unlock(causal);
    return ST_OK;
}
