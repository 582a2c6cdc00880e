/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rule_blame.c - names the hand-written soft rule behind a plan that pairs have shown to be slow. Learned rules repair one bucket each, and
 * the file has room for only a few hundred. Editing the hand-written rule repairs all buckets for good.
 */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "device/choice_fields.h"
#include "online/tuner_thread.h"

enum { MAX_NAMED = 3, PLACES_BYTES = MAX_NAMED * (ST_MARK_BYTES + 4) + 16 };

/* The proposal that would have won without the soft rules: the table's, or else the default heuristic's. */
static const st_proposal *unruled_proposal(const st_decision *decision) {
    for (int32_t i = 0; i < decision->proposal_count; i++) {
        const st_proposal *proposal = &decision->proposals[i];
        if (proposal->source == ST_SOURCE_TABLE && proposal->score >= proposal->rules) return proposal;
    }
    return &decision->proposals[0];
}

/* The soft rules' proposal, if it is the plan. */
static const st_proposal *ruled_proposal(const st_decision *decision, const st_plan *plan) {
    for (int32_t i = 0; i < decision->proposal_count; i++) {
        const st_proposal *proposal = &decision->proposals[i];
        if (proposal->source == ST_SOURCE_SOFTLOGIC && st_choice_same(&proposal->choice, &plan->choice)) return proposal;
    }
    return NULL;
}

/* The challenger that is a proposal under the hard statements, or NULL. A win of any other may be due to the data, and not to a rule. */
static const st_challenger *challenger_for(const st_tuner_thread *self, const st_contest *contest, const st_proposal *proposal) {
    const st_plan *plan = &contest->plan;
    st_choice choice = proposal->choice;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (self->decision.hard_fields >> field & 1) st_choice_set(&choice, field, st_choice_get(&plan->choice, field));
    st_choice_normalise(&st_thread_device(self, contest->key.position)->backend, &plan->request, &plan->caps, &choice, NULL);

    for (int32_t i = 0; i < contest->count; i++)
        if (st_choice_same(&contest->challengers[i].choice, &choice)) return &contest->challengers[i];
    return NULL;
}

/* Whether pairs show the runner to be far slower than a challenger: most of those in this process, or all with the log's on average. */
static int shows_slowdown(const st_challenger *challenger) {
    const st_evidence *evidence = &challenger->evidence;
    if (challenger->big_wins >= 2 && 2 * challenger->big_wins > challenger->samples) return 1;
    return evidence->wins >= 2 && st_is_far_slower(exp(st_evidence_gain(evidence)), 1);
}

static int has_mark(const st_proposal *proposal, const st_mark *mark) {
    for (int32_t i = 0; i < proposal->mark_count && i < ST_MARKS; i++)
        if (proposal->marks[i].place == mark->place && proposal->marks[i].number == mark->number) return 1;
    return 0;
}

typedef struct suspects {
    const char *learned_name;
    int32_t count, has_learned;
    char places[PLACES_BYTES];
} suspects;

/* Adds the rules that are true for a proposal, except those that are also true for `other`, unless that is NULL. */
static void add_suspects(suspects *found, const st_proposal *proposal, const st_proposal *other) {
    for (int32_t i = 0; i < proposal->mark_count && i < ST_MARKS; i++) {
        const st_mark *mark = &proposal->marks[i];
        if (mark->is_entry || mark->number == 0 || (other != NULL && has_mark(other, mark))) continue;
        found->has_learned |= mark->place == found->learned_name;

        char place[ST_MARK_BYTES] = "others";
        if (found->count < MAX_NAMED) st_mark_text(mark, place);
        const size_t used = strlen(found->places);
        if (found->count++ <= MAX_NAMED) snprintf(found->places + used, PLACES_BYTES - used, "%s%s", used > 0 ? " or " : "", place);
    }
}

void st_blame_rule(st_tuner_thread *self, const st_contest *contest) {
    const st_plan *plan = &contest->plan;
    st_plan unlearned;
    if (self->has_warned_of_rule || st_thread_plan_unlearned(self, contest, &plan->request, &unlearned) != ST_OK) return;
    const st_proposal *ruled = ruled_proposal(&self->decision, plan), *unruled = unruled_proposal(&self->decision);
    const st_challenger *baseline = ruled != NULL ? challenger_for(self, contest, unruled) : NULL;
    if (baseline == NULL || !shows_slowdown(baseline)) return;

    /* A rule may reward the slow plan, or penalize the other. A plan that only avoids penalties has those as its marks. */
    suspects found = {.learned_name = st_thread_sources(self, contest).rules->learned_name};
    add_suspects(&found, ruled, unruled);
    add_suspects(&found, unruled, ruled);
    if (found.count == 0) add_suspects(&found, ruled, NULL);
    if (found.count == 0 || found.has_learned) return;

    char text[PLACES_BYTES + 384];
    const st_host *host = &self->learner->host;
    snprintf(text, sizeof text,
             "slow rule: %s makes calls at least 3 times as slow, by measurement (%.63s for %lld x %lld); online autotuning repairs one "
             "range of shapes at a time, so delete that soft rule or narrow its condition",
             found.places, plan->kernel, (long long)plan->request.rows, (long long)plan->request.cols);
    self->has_warned_of_rule = 1;
    host->warn(host->user, text);
}
