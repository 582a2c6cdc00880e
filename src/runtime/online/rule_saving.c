/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rule_saving.c - turns the outcomes of contests into changes to heur.kdsl. */
#include <time.h>

#include "device/choice_fields.h"
#include "online/rule_weight.h"
#include "online/tuner_thread.h"

enum { MAX_SEEN = 1 + ST_ARM_REQUESTS, MAX_REQUESTS = MAX_SEEN + ST_MAX_PLANS_PER_BUCKET };

/* Lists the contest's own request, and then logged ones on which the runner was tried as a challenger. Returns their number. */
static int32_t list_tried_requests(const st_tuner_thread *self, const st_contest *contest, st_rank_request requests[MAX_SEEN]) {
    const st_bucket bucket = st_thread_bucket(self, contest);
    int32_t count = 1;
    requests[0] = contest->plan.request;
    for (const st_arm *arm = NULL; count == 1 && (arm = st_arms_next(&self->arms, &bucket, arm)) != NULL;) {
        if (!st_choice_same(&arm->challenger, &contest->runner)) continue;
        for (int32_t i = 0; i < arm->request_count; i++) requests[count++] = arm->requests[i];
    }
    return count;
}

/* Appends the requests of the bucket's contests, which may lie in parts of it that other rules cover. Returns the new count. */
static int32_t add_sibling_requests(const st_tuner_thread *self, const st_contest *contest, st_rank_request *requests, int32_t count) {
    const st_contest_entry *sibling = NULL;
    while (count < MAX_REQUESTS && (sibling = st_contests_next(&self->learner->contests, &contest->key, sibling)) != NULL)
        requests[count++] = sibling->contest.plan.request;
    return count;
}

int st_may_withdraw(st_tuner_thread *self, const st_contest *contest) {
    const st_registered *device = st_thread_device(self, contest->key.position);
    const st_device_caps *caps = &contest->plan.caps;
    st_rank_request requests[MAX_REQUESTS + ST_GRID_POINTS];
    st_plan unlearned;
    if (st_thread_plan_unlearned(self, contest, &contest->plan.request, &unlearned) != ST_OK) return 0;
    if (st_choice_same(&unlearned.choice, &contest->runner)) return 0;

    /* One rule serves the whole bucket, so withdrawing it would also bring back a plan that is slow in another part. */
    int32_t count = add_sibling_requests(self, contest, requests, list_tried_requests(self, contest, requests));
    count += st_bucket_grid(&contest->plan.request, requests + count);
    for (const st_rank_request *request = requests; request < requests + count; request++) {
        st_choice runner = contest->runner;
        if (st_thread_plan_unlearned(self, contest, request, &unlearned) != ST_OK) continue;
        st_choice_normalise(&device->backend, request, caps, &runner, NULL);
        const double runner_ns = st_predict(device, caps, request, &runner);
        if (runner_ns > 0 && unlearned.predicted_ns >= ST_OUT_OF_REACH * runner_ns) return 0;
    }
    return 1;
}

/* Makes the rule for a contest's runner. Errors as st_rule_weigh. */
static st_status make_rule(const st_tuner_thread *self, const st_contest *contest, st_learned_line *rule) {
    const st_sources sources = st_thread_sources(self, contest);
    st_rank_request requests[MAX_REQUESTS];
    st_rule_scope scope = {.requests = requests, .tried_count = list_tried_requests(self, contest, requests)};
    scope.count = add_sibling_requests(self, contest, requests, scope.tried_count);

    *rule = (st_learned_line){.bucket = st_thread_bucket(self, contest),
                              .learned = (int64_t)time(NULL),
                              .pairs = contest->won.pairs,
                              .gain = st_evidence_gain(&contest->won),
                              .bet = st_evidence_bet(contest->won.pairs, contest->won.wins)};
    const st_registered *device = st_thread_device(self, contest->key.position);
    return st_rule_weigh(device, &contest->plan.caps, &sources, &scope, &contest->runner, &contest->plan.choice, rule);
}

/* Fills in the next change and its edit. Returns 0 if no rule can be made. */
static int describe_change(st_tuner_thread *self, st_contest_entry *entry, const st_contest *copy) {
    st_rule_change *change = &self->changes[self->change_count];
    st_rule_edit *edit = &self->edits[self->change_count];
    *change = (st_rule_change){.entry = entry, .bucket = st_thread_bucket(self, copy)};
    if (copy->writes == ST_WRITE_WITHDRAWAL) {
        *edit = (st_rule_edit){.withdraw = &change->bucket, .withdrawn = &change->rule};
        st_arms_forget(&self->arms, &change->bucket);
        return 1;
    }

    *edit = (st_rule_edit){.add = &change->rule};
    const st_status status = make_rule(self, copy, &change->rule);
    if (status != ST_OK && status != ST_E_RANGE) /* for ST_E_RANGE, `spiraltorch rewrite` says why */
        st_thread_warn_once(self, "learned rules cannot be saved");
    return status == ST_OK;
}

void st_prepare_rule_change(st_tuner_thread *self, st_contest_entry *entry) {
    st_learner *learner = self->learner;
    const st_contest copy = entry->contest;
    if (copy.writes == ST_WRITE_NOTHING) return;

    pthread_mutex_unlock(&learner->mutex);
    if (copy.writes == ST_WRITE_RULE) st_blame_rule(self, &copy);
    const int may_withdraw = st_may_withdraw(self, &copy);
    const int has_change = describe_change(self, entry, &copy);
    pthread_mutex_lock(&learner->mutex);

    self->change_count += (size_t)has_change;
    if (!st_choice_same(&entry->contest.runner, &copy.runner)) return; /* it is queued again, with a newer change */
    entry->contest.may_withdraw = may_withdraw;
    if (!has_change) entry->contest.writes = ST_WRITE_NOTHING;
}

/* A bucket has one rule. Once that is withdrawn, the winners of its other plans need theirs again. */
static void save_siblings(st_learner *learner, const st_contest_entry *withdrawn) {
    for (st_contest_entry *sibling = NULL; (sibling = st_contests_next(&learner->contests, &withdrawn->contest.key, sibling)) != NULL;) {
        st_contest *contest = &sibling->contest;
        if (contest->won.pairs == 0 || st_choice_same(&contest->runner, &contest->unlearned) || sibling == withdrawn) continue;
        contest->writes = ST_WRITE_RULE;
        st_contest_enqueue(learner, sibling, ST_QUEUE_RULES);
    }
}

static void settle_change(st_learner *learner, const st_rule_change *change, int outcome) {
    st_contest_entry *entry = change->entry;
    st_contest *contest = &entry->contest;
    if (entry->is_queued[ST_QUEUE_RULES]) return; /* for a newer change */
    if (outcome == ST_EDIT_BUSY) {
        st_contest_enqueue(learner, entry, ST_QUEUE_RULES);
        return;
    }

    if (contest->writes == ST_WRITE_WITHDRAWAL) save_siblings(learner, entry);
    contest->writes = ST_WRITE_NOTHING;
    if (outcome == ST_EDIT_BARRED) { /* the user undid this rule while the program was running, so revert to the plan's Choice */
        contest->runner = contest->plan.choice;
        st_contest_publish(learner, entry);
    }
}

int st_write_rule_changes(st_tuner_thread *self) {
    st_learner *learner = self->learner;
    const size_t count = self->change_count;
    const int64_t now = (int64_t)time(NULL);
    int outcomes[ST_RULES_PER_WRITE];
    if (count == 0) return 1;
    self->change_count = 0;

    pthread_mutex_unlock(&learner->mutex);
    const st_status status = st_rule_file_edit(&learner->host, self->edits, count, &learner->setup.rules.limits, now, outcomes);
    if (status != ST_OK) st_thread_warn_once(self, "learned rules cannot be saved");
    for (size_t i = 0; i < count; i++) {
        if (status != ST_OK) outcomes[i] = ST_EDIT_NONE; /* a failure is not retried */
        const int32_t event = self->edits[i].add != NULL ? ST_EVENT_LEARNED : ST_EVENT_WITHDRAWN;
        if (outcomes[i] == ST_EDIT_DONE) (void)st_log_event(now, event, &self->changes[i].rule);
    }
    const int is_busy = outcomes[0] == ST_EDIT_BUSY;
    if (!is_busy && learner->unison != NULL) st_redis_sync_publish_soon(learner->unison);
    pthread_mutex_lock(&learner->mutex);

    for (size_t i = 0; i < count; i++) settle_change(learner, &self->changes[i], outcomes[i]);
    return !is_busy;
}
