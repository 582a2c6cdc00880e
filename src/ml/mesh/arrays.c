/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * arrays.c - agents that share the caller's arrays in place.
 *
 * Such an agent keeps no copy of the arrays. After st_agent_end_step each element equals its total, rounded to the array's dtype, so the
 * next st_agent_begin_step finds the local change as the difference between the two. Totals therefore change only inside a step.
 */
#include "base/fail.h"
#include "base/fnv.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "mesh/agent.h"

#define DEFAULT_PATIENCE 60.0 /* seconds */

/* ---- local changes ---- */

static double change_at(const st_agent *agent, const st_agent_array *array, const void *data, size_t i, double *before) {
    const double total = st_total_get(st_array_totals(agent->values, array, 0), i);
    *before = array->is_double ? total : (double)(float)total;
    const double change = (array->is_double ? ((const double *)data)[i] : (double)((const float *)data)[i]) - *before;
    if (agent->options.topos == NULL || !array->is_loaded) return change;
    /* A statistic has the scale of the data, not of the weights. Clipping it would make the model normalize wrongly in evaluation. */
    if (array->is_statistic) return fabs(*before + change) <= ST_WIDE_TOTAL_LIMIT ? change : 0;
    return st_agent_bounded(agent->options.topos, change);
}

static int has_kernels(const st_agent *agent, const st_agent_array *array) {
    return !array->is_double && !array->is_statistic && agent->options.topos == NULL;
}

static st_status check_array(const st_agent *agent, size_t index, const void *data) {
    const st_agent_array *array = &agent->arrays[index];
    if (array->count == 0 || (data == NULL && array->is_frozen)) return ST_OK;
    if (data == NULL) return st_fail(ST_E_ARGUMENT, "data[%zu] is NULL; only a frozen array may be left out", index);
    if (has_kernels(agent, array) && (double)agent->kernels->largest(array->count, data) <= ST_TOTAL_LIMIT) return ST_OK;
    const int is_wide = array->is_statistic && !st_agent_has_vector_link(agent);
    for (size_t i = 0; i < array->count; i++) {
        double before;
        const double change = change_at(agent, array, data, i, &before);
        if (!(fabs(before + change) <= (is_wide ? ST_WIDE_TOTAL_LIMIT : ST_TOTAL_LIMIT)))
            return st_fail(ST_E_RANGE, "element %zu of array %zu is %g; it must be finite, and at most 2^%d in magnitude", i, index,
                           before + change, is_wide ? 80 : 28);
    }
    return ST_OK;
}

static int has_changes(const st_agent *agent, const st_agent_array *array, const void *data) {
    if (!array->is_loaded) return 0;
    if (has_kernels(agent, array)) return agent->kernels->differs(array->count, agent->values + array->first, data);
    for (size_t i = 0; i < array->count; i++) {
        double before;
        if (fabs(change_at(agent, array, data, i, &before)) > ST_AGENT_UNIT / 2) return 1;
    }
    return 0;
}

/* Checks a step that has updates. */
static st_status check_training(const st_agent *agent, void *const *data) {
    if (agent->progress.is_waiting)
        return st_fail(ST_E_STATE, "the agent has not waited for its neighbors; take steps with 0 updates while must_wait of st_agent_info "
                                   "is set, or set sharing.never_waits");
    if (agent->sharing.share > 0 || agent->sharing.never_waits) return ST_OK;
    for (size_t i = 0; i < agent->array_count; i++)
        if (has_changes(agent, &agent->arrays[i], data[i]))
            return st_fail(ST_E_ARGUMENT,
                           "sharing.share: is 0, but the agent trains; give the updates of one epoch, or set sharing.never_waits");
    return ST_OK;
}

/* Returns whether a total changed. */
static int collect_array(st_agent *agent, const st_agent_array *array, const void *data) {
    const st_totals totals = st_array_totals(agent->values, array, 0);
    if (has_kernels(agent, array)) return agent->kernels->collect(array->count, totals.low, data);
    int has_changed = 0;
    for (size_t i = 0; i < array->count; i++) {
        double before;
        const double change = change_at(agent, array, data, i, &before);
        has_changed |= fabs(change) > ST_AGENT_UNIT / 2;
        st_total_add(totals, i, change);
    }
    return has_changed;
}

static void load_array(st_agent *agent, st_agent_array *array, const void *data) {
    collect_array(agent, array, data);
    agent->wanted -= array->is_wanted;
    array->is_loaded = 1;
    array->is_frozen = array->is_wanted = 0;
}

/* A newly shared array changes which elements each piece holds, so a model that is being copied would arrive with gaps. */
static void restart_copies(st_agent *agent) {
    for (size_t i = 0; i < agent->link_count; i++) {
        st_link *link = &agent->links[i];
        if (link->round.count > 0 && !st_link_averages(link)) st_link_restart(agent, link);
    }
}

st_status st_agent_begin_step(st_agent *agent, void *const *data, int64_t updates, double now) {
    ST_PLAIN_FLOATS;
    if (agent == NULL || data == NULL) return st_fail(ST_E_ARGUMENT, "agent or data is NULL");
    if (updates < 0 || !isfinite(now)) return st_fail(ST_E_ARGUMENT, "updates must be at least 0, and now must be finite");
    if (agent->arrays == NULL) return st_fail(ST_E_STATE, "the agent shares no arrays; create it with st_agent_create_shared");
    if (agent->is_in_step) return st_fail(ST_E_STATE, "a step has already begun; call st_agent_end_step first");
    for (size_t i = 0; i < agent->array_count; i++) {
        const st_status status = check_array(agent, i, data[i]);
        if (status != ST_OK) return status;
    }
    const st_status status = updates > 0 ? check_training(agent, data) : ST_OK;
    if (status != ST_OK) return status;
    agent->now = now;
    if (!agent->has_stepped) st_lineage_begin(agent);
    int has_changed = 0;
    for (size_t i = 0; i < agent->array_count; i++) {
        st_agent_array *array = &agent->arrays[i];
        if (data[i] == NULL || array->count == 0) continue;
        if (array->is_loaded) {
            has_changed |= collect_array(agent, array, data[i]);
        } else {
            load_array(agent, array, data[i]);
            agent->revision++;
            restart_copies(agent);
            st_agent_forget_residuals(agent);
        }
    }
    agent->has_changed |= has_changed;
    agent->has_trained |= has_changed;
    /* An agent that has never changed its arrays only relays, whatever updates it states. */
    const double own_updates = agent->has_changed ? (double)updates : 0;
    if (has_changed) agent->lineage.updates += own_updates;
    st_waiting_begin_step(agent, own_updates);
    agent->has_stepped = agent->is_in_step = 1;
    return ST_OK;
}

static void publish_array(const st_agent *agent, const st_agent_array *array, void *data) {
    const st_totals totals = st_array_totals(agent->values, array, 0);
    if (array->is_double)
        for (size_t i = 0; i < array->count; i++) ((double *)data)[i] = st_total_get(totals, i);
    else if (array->is_statistic)
        for (size_t i = 0; i < array->count; i++) ((float *)data)[i] = (float)st_total_get(totals, i);
    else
        agent->kernels->narrow(array->count, totals.low, data);
}

st_status st_agent_end_step(st_agent *agent, void *const *data) {
    ST_PLAIN_FLOATS;
    if (agent == NULL || data == NULL) return st_fail(ST_E_ARGUMENT, "agent or data is NULL");
    if (!agent->is_in_step) return st_fail(ST_E_STATE, "no step has begun; call st_agent_begin_step first");
    for (size_t i = 0; i < agent->array_count; i++)
        if (agent->arrays[i].is_loaded && data[i] == NULL)
            return st_fail(ST_E_ARGUMENT, "data[%zu] is NULL; only a frozen array may be left out", i);
    for (size_t i = 0; i < agent->array_count; i++)
        if (agent->arrays[i].is_loaded) publish_array(agent, &agent->arrays[i], data[i]);
    agent->is_in_step = 0;
    return ST_OK;
}

/* ---- frozen arrays ---- */

void st_agent_want(st_agent *agent, st_agent_array *array) {
    if (!array->is_frozen || array->is_wanted) return;
    array->is_wanted = 1;
    if (array->count == 0) return;
    agent->wanted++;
    st_agent_forget_residuals(agent);
}

void st_agent_want_all(st_agent *agent) {
    for (size_t i = 0; i < agent->array_count; i++)
        if (agent->arrays[i].count > 0) st_agent_want(agent, &agent->arrays[i]);
}

int32_t st_agent_wants(const st_agent *agent, int32_t index) {
    return agent != NULL && index >= 0 && (size_t)index < agent->array_count && agent->arrays[index].is_wanted;
}

/* ---- creation ---- */

static st_status check_description(const st_shared_array *arrays, size_t index) {
    const st_shared_array *given = &arrays[index];
    if (given->dtype != ST_F32 && given->dtype != ST_F64) return st_fail(ST_E_ARGUMENT, "arrays[%zu].dtype must be f32 or f64", index);
    if (given->role < ST_SHARED_PARAMETER || given->role > ST_SHARED_FROZEN)
        return st_fail(ST_E_ARGUMENT, "arrays[%zu].role: %d is not an ST_SHARED_ constant", index, given->role);
    if (given->count < (given->role != ST_SHARED_FROZEN) || given->count > UINT32_MAX)
        return st_fail(ST_E_ARGUMENT, "arrays[%zu].count: %lld; it must be from 1 to 2^32 - 1", index, (long long)given->count);
    if ((given->name == NULL) != (arrays[0].name == NULL)) return st_fail(ST_E_ARGUMENT, "arrays: name all of them, or none");
    return ST_OK;
}

static st_status describe_arrays(st_agent *agent, size_t count, const st_shared_array *arrays) {
    uint64_t elements = 0, statistics = 0;
    for (size_t i = 0; i < count; i++) {
        const st_status status = check_description(arrays, i);
        if (status != ST_OK) return status;
        elements += (uint64_t)arrays[i].count;
        statistics += arrays[i].role == ST_SHARED_STATISTIC ? (uint64_t)arrays[i].count : 0;
    }
    if (elements > UINT32_MAX || elements + statistics > SIZE_MAX / 16)
        return st_fail(ST_E_ARGUMENT, "arrays: %llu elements are too many for an agent", (unsigned long long)elements);
    agent->arrays = st_allocate(&agent->resources->host, count * sizeof *agent->arrays);
    if (agent->arrays == NULL) return st_fail(ST_E_MEMORY, "no memory for an agent of %zu arrays", count);
    agent->array_count = count;
    agent->has_names = arrays[0].name != NULL;
    for (size_t i = 0, first = 0, first_high = (size_t)elements; i < count; i++) {
        st_agent_array *array = &agent->arrays[i];
        *array = (st_agent_array){.name = arrays[i].name != NULL ? st_fnv64(arrays[i].name, strlen(arrays[i].name)) : 0,
                                  .checksum = arrays[i].checksum,
                                  .first = first,
                                  .first_high = first_high,
                                  .count = (size_t)arrays[i].count,
                                  .is_double = arrays[i].dtype == ST_F64,
                                  .is_statistic = arrays[i].role == ST_SHARED_STATISTIC,
                                  .is_frozen = arrays[i].role == ST_SHARED_FROZEN};
        first += array->count;
        first_high += array->is_statistic ? array->count : 0;
        for (size_t j = 0; j < i && agent->has_names; j++)
            if (agent->arrays[j].name == array->name) return st_fail(ST_E_ARGUMENT, "arrays: %zu and %zu have the same name", j, i);
    }
    return st_agent_allocate_totals(agent, (size_t)elements, (size_t)statistics);
}

static st_status read_sharing(const st_sharing_options *given, st_sharing_options *sharing) {
    const st_status status = given != NULL ? ST_READ_STRUCT(st_sharing_options, sharing, given, "sharing") : ST_OK;
    if (status != ST_OK) return status;
    if (!(sharing->share == 0 || (sharing->share >= 1e-30 && sharing->share <= 1e30)))
        return st_fail(ST_E_ARGUMENT, "sharing.share: %g; it must be 0, or from 1e-30 to 1e30", sharing->share);
    if (sharing->piece < 0 || sharing->piece > ST_AGENT_PIECE)
        return st_fail(ST_E_ARGUMENT, "sharing.piece: %d; it must be from 0 to %d", sharing->piece, ST_AGENT_PIECE);
    if (!(sharing->patience >= 0)) return st_fail(ST_E_ARGUMENT, "sharing.patience: %g; it must be at least 0", sharing->patience);
    if (sharing->piece == 0) sharing->piece = ST_AGENT_PIECE;
    if (sharing->patience == 0) sharing->patience = DEFAULT_PATIENCE;
    return ST_OK;
}

static st_status open_arrays(st_agent *agent, size_t count, const st_shared_array *arrays, void *const *data) {
    agent->kernels = st_fixed_kernels_for(agent->resources->isa);
    agent->revision = 1;
    agent->may_adopt = agent->sharing.rejoins || agent->options.joins;
    if (agent->may_adopt && agent->sharing.always_averages)
        return st_fail(ST_E_ARGUMENT, "sharing.always_averages: excludes options.joins and sharing.rejoins; set only one");
    st_status status = describe_arrays(agent, count, arrays);
    for (size_t i = 0; i < count && status == ST_OK && agent->options.topos != NULL; i++)
        status = st_topos_guard_volume(agent->options.topos, arrays[i].name, arrays[i].count);
    for (size_t i = 0; i < agent->array_count && status == ST_OK; i++) {
        if (agent->arrays[i].is_frozen) continue;
        status = check_array(agent, i, data[i]);
        if (status == ST_OK) load_array(agent, &agent->arrays[i], data[i]);
        if (status == ST_OK && !agent->arrays[i].is_statistic) st_origin_record(&agent->arrays[i], data[i]);
    }
    return status;
}

st_status st_agent_create_shared(st_context *context, int32_t count, const st_shared_array *arrays, void *const *data,
                                 const st_agent_options *options, const st_sharing_options *sharing, st_agent **agent) {
    ST_PLAIN_FLOATS;
    if (agent == NULL) return st_fail(ST_E_ARGUMENT, "agent is NULL; give the address of a pointer");
    *agent = NULL;
    if (count < 1 || count > ST_MOST_ARRAYS || arrays == NULL || data == NULL)
        return st_fail(ST_E_ARGUMENT, "arrays: give 1 to %d arrays, and their data", ST_MOST_ARRAYS);
    st_status status = st_agent_open(context, options, agent);
    if (status == ST_OK && *agent != NULL) status = read_sharing(sharing, &(*agent)->sharing);
    if (status == ST_OK && *agent != NULL) status = open_arrays(*agent, (size_t)count, arrays, data);
    return st_agent_hand_over(status, agent);
}
