/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slow_rules.c - estimates what hard statements cost a plan, and words the warning. */
#include "engine/slow_rules.h"

#include <math.h>
#include <stdio.h>

#include "engine/tuned_results.h"
#include "plan/fallback.h"

/*
 * Higher than ST_MUCH_SLOWER, since the cost model can overestimate a harmless statement by a factor of 3.5. It also assumes that the
 * default gains fully from a CPU's threads, which it does not on a busy machine (bench/tuning/slow_rule_warning.py --threads 2).
 */
static double min_slowdown(const st_target *target) {
    return target->caps.backend == ST_BACKEND_CPU && target->request.threads > 1 ? 5 : 4;
}

static _Atomic int32_t *state_of(const st_context *context) { return &((st_context *)(uintptr_t)context)->slow_rule; }

/* A cheap first test, which spares most plans a second decision. Browsers never warn, which keeps their download small. */
static int is_suspect(const st_context *context, const st_target *target, const st_plan *plan) {
    const st_registered *device = &context->registry.items[target->position];
    st_choice fallback;
    if (!ST_HAS_TUNED_RESULTS || plan->source != ST_SOURCE_DSL) return 0;

    st_fallback_choice(device, &target->caps, &target->request, &fallback);
    st_choice_normalise(&device->backend, &target->request, &target->caps, &fallback, NULL);
    return plan->predicted_ns >= min_slowdown(target) * st_predict(device, &target->caps, &target->request, &fallback);
}

/* Whether hard statements alone make the plan slow; `note` then has the explanation's text. Not inlined, as a decision is large. */
__attribute__((noinline)) static int blames_hard_statement(const st_context *context, const st_target *target, char note[ST_NOTE_BYTES]) {
    st_decision decision;
    st_plan plan;
    if (st_target_decision(context, target, &plan, &decision) != ST_OK) return 0;

    st_slowed_text(&decision, note);
    return fmin(decision.slowed, decision.hard_factor) >= min_slowdown(target);
}

void st_slow_rule_note(const st_context *context, const st_target *target, const st_plan *plan) {
    char note[ST_NOTE_BYTES];
    int32_t expected = ST_SLOW_RULE_NONE;
    if (atomic_load(state_of(context)) != expected || !is_suspect(context, target, plan)) return;
    if (blames_hard_statement(context, target, note)) atomic_compare_exchange_strong(state_of(context), &expected, ST_SLOW_RULE_NOTED);
}

void st_slow_rule_warn(const st_context *context, const st_target *target, const st_plan *plan) {
    const st_host *host = &context->resources.host;
    char note[ST_NOTE_BYTES], text[ST_NOTE_BYTES + 256];
    if (atomic_load(state_of(context)) == ST_SLOW_RULE_WARNED || !is_suspect(context, target, plan)) return;
    if (!blames_hard_statement(context, target, note)) return;
    if (atomic_exchange(state_of(context), ST_SLOW_RULE_WARNED) == ST_SLOW_RULE_WARNED) return;

    snprintf(text, sizeof text,
             "slow rule: %s (%.63s for %lld x %lld); a hard statement always applies, so consider a soft rule: soft(field, value, weight, "
             "condition)",
             note, plan->kernel, (long long)plan->request.rows, (long long)plan->request.cols);
    host->warn(host->user, text);
}
