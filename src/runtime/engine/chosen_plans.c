/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* chosen_plans.c - plans from rules and tables, from a caller's Choice, or from the fallback. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "engine/default_context.h"
#include "engine/planning.h"
#include "engine/slow_rules.h"
#include "engine/tuned_results.h"
#include "plan/cell_sources.h"
#include "plan/fallback.h"

st_sources st_own_sources_of(const st_context *context, int32_t position) {
    const int32_t backend = context->registry.items[position].info.caps.backend;
    return (st_sources){.host = &context->resources.host,
                        .rules = &context->rules.book,
                        .table = &context->tables.views[position],
                        .table_weight = context->table_weights[backend - 1],
                        .position = position};
}

st_sources st_sources_of(const st_context *context, int32_t position) {
    st_sources sources = st_own_sources_of(context, position);
    sources.tuned = atomic_load(&context->tables.tuned);
    if (context->learner != NULL) sources.wishes = st_learner_wishes(context->learner);
    return sources;
}

static st_sources sources_for(const st_context *context, const st_target *target) {
    st_sources sources = st_sources_of(context, target->position);
    sources.has_lengths = target->has_lengths;
    if (ST_HAS_TUNED_RESULTS) sources.table = st_view_for(context, target);
    return sources;
}

st_status st_target_decision(const st_context *context, const st_target *target, st_plan *plan, st_decision *decision) {
    const st_sources sources = sources_for(context, target);
    return st_decide(&context->registry.items[target->position], &target->caps, &target->request, &sources, NULL, plan, decision);
}

st_status st_target_decide(const st_context *context, const st_target *target, const st_cell_memo *memo, st_plan *plan) {
    const st_registered *device = &context->registry.items[target->position];
    const st_sources sources = sources_for(context, target);
    st_plan_origin origin;
    const st_status status = st_decide_in_cell(device, &target->caps, &target->request, &sources, memo, plan, &origin);
    /* Looking for a slow rule takes as long as a decision, so the first request of a cell stands for the others. */
    if (status == ST_OK && !origin.is_cached) st_slow_rule_note(context, target, plan);
    return status;
}

st_status st_plan_with_choice(st_context *context, const st_rank_request *request, const char *device, const st_choice *choice,
                              st_plan *plan) {
    ST_PLAIN_FLOATS;
    st_target target;
    st_plan made;
    if (plan == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    if (choice == NULL) return st_fail(ST_E_ARGUMENT, "choice is NULL");
    context = st_context_or_default(context);
    st_status status = st_target_find(context, request, device, NULL, &target);
    if (status != ST_OK) return status;
    const st_sources sources = st_sources_of(context, target.position);
    status = st_decide(&context->registry.items[target.position], &target.caps, &target.request, &sources, choice, &made, NULL);
    if (status != ST_OK) return status;
    *plan = made;
    plan->automatic = target.automatic;
    return ST_OK;
}

st_status st_plan_fallback(st_context *context, const st_rank_request *request, const char *device, st_plan *plan) {
    st_target target;
    st_plan usual;
    st_status status = st_target_find(context, request, device, NULL, &target);
    if (status != ST_OK) return status;
    const st_registered *registered = &context->registry.items[target.position];
    if (ST_HAS_CELLS && target.caps.backend == ST_BACKEND_CPU)
        status = st_plan_cpu_default(registered, &target.caps, &target.request, NULL, &usual);
    else
        st_fallback_choice(registered, &target.caps, &target.request, &usual.choice);
    return status == ST_OK ? st_plan_with_choice(context, request, device, &usual.choice, plan) : status;
}

st_status st_rank_candidates(st_context *context, const st_rank_request *request, const char *device, st_choice *choices,
                             int32_t capacity, int32_t *count) {
    ST_PLAIN_FLOATS;
    st_target target;
    if (count == NULL) return st_fail(ST_E_ARGUMENT, "count is NULL");
    if (capacity < 0) return st_fail(ST_E_ARGUMENT, "capacity is %d; it must be at least 0", capacity);
    if (choices == NULL && capacity > 0)
        return st_fail(ST_E_ARGUMENT, "choices is NULL but capacity is %d; use capacity 0 to count", capacity);
    context = st_context_or_default(context);
    const st_status status = st_target_find(context, request, device, NULL, &target);
    if (status != ST_OK) return status;
    const st_backend *backend = &context->registry.items[target.position].backend;
    const int32_t found = backend->candidates(backend->self, &target.request, &target.caps, choices, capacity);
    *count = found < 0 ? 0 : found;
    if (capacity > 0 && found > capacity)
        return st_fail(ST_E_CAPACITY, "capacity is %d but there are %d candidates", capacity, found);
    return ST_OK;
}
