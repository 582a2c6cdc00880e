/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * background_tuner.c - the learner's thread. It opens contests, writes the log, checks the winners and has their rules saved. No other
 * thread of the learner does file I/O.
 */
#define _GNU_SOURCE /* clock.h */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cancellation.h"
#include "base/clock.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "device/choice_fields.h"
#include "online/learning_settings.h"
#include "online/peer_recommendations.h"
#include "online/trial_order.h"
#include "online/tuner_thread.h"
#include "plan/cell_sources.h"

/* One second: the usual delay between two writes of the log, and between two attempts to update a rule file that is busy. */
static const int64_t pause_ns = 1000000000;

/* After serving contests for this long, the thread saves the rules of their winners. */
static const int64_t round_ns = 100000000;

void st_thread_warn_once(st_tuner_thread *self, const char *what) {
    char text[ST_MESSAGE_BYTES + 64];
    const st_host *host = &self->learner->host;
    if (self->has_warned) return;
    self->has_warned = 1;
    snprintf(text, sizeof text, "%s: %s", what, st_last_message());
    host->warn(host->user, text);
}

st_bucket st_thread_bucket(const st_tuner_thread *self, const st_contest *contest) {
    st_bucket bucket = st_bucket_of(&contest->plan.request, "", 0);
    st_learner_device_key(self->learner, contest->key.position, contest->key.form, bucket.device);
    return bucket;
}

st_sources st_thread_sources(const st_tuner_thread *self, const st_contest *contest) {
    st_sources sources = self->learner->setup.sources(self->learner->setup.user, contest->key.position);
    sources.has_lengths = st_contest_has_lengths(contest);
    return sources;
}

st_status st_thread_plan_unlearned(st_tuner_thread *self, const st_contest *contest, const st_rank_request *request, st_plan *plan) {
    st_sources sources = st_thread_sources(self, contest);
    sources.learned_from = ST_LEARNED_NONE;
    sources.wishes = &self->learner->wishes; /* the contest's plan was also made with the hints from other machines */
    return st_explain_in_cell(st_thread_device(self, contest->key.position), &contest->plan.caps, request, &sources, plan, &self->decision);
}

/* ---- the log ---------------------------------------------------------------------------------------------------------- */

static void remember(void *user, const st_observation *pair) {
    st_tuner_thread *self = user;
    const int64_t age = (int64_t)time(NULL) - pair->time;
    if (age <= self->learner->setup.rules.limits.expiry) (void)st_arms_add(&self->arms, pair, NULL);
}

/* The pairs that earned a withdrawn rule are out of date. They would bring it back at once. */
static void forget_withdrawn(void *user, int64_t when, int32_t event, const char *text) {
    st_tuner_thread *self = user;
    st_learned_line rule;
    (void)when;
    if (event == ST_EVENT_WITHDRAWN && st_learned_read(text, strlen(text), &rule)) st_arms_forget(&self->arms, &rule.bucket);
}

static void read_log(st_tuner_thread *self) {
    st_log_callbacks callbacks = {.user = self, .pair = remember, .event = forget_withdrawn};
    const st_status status = st_log_read(&self->learner->host, self->learner->setup.parser, NULL, &callbacks);
    if (status != ST_OK && status != ST_E_STATE && self->learner->setup.has_trials)
        st_thread_warn_once(self, "the trial log cannot be read");

    for (size_t i = 0; i < self->arms.count; i++)
        if (st_leads_clearly(&self->arms.items[i].evidence)) atomic_store(&self->learner->has_logged_lead, 1);
}

static void write_log(st_tuner_thread *self, st_observation *pairs, int32_t count) {
    size_t used = 0;
    for (st_observation *pair = pairs; pair < pairs + count; pair++) {
        st_learner_device_key(self->learner, pair->position, pair->form, pair->device);
        (void)st_arms_add(&self->arms, pair, NULL);
        used += st_observation_write(pair, self->lines + used);
    }
    if (used > 0 && st_log_append(self->lines, used) != ST_OK) st_thread_warn_once(self, "the trial log cannot be written");
}

/* Call with the mutex held; it is released during I/O. */
static void log_new_pairs(st_tuner_thread *self) {
    st_learner *learner = self->learner;
    const int32_t count = learner->pair_count;
    if (count == 0) return;
    memcpy(self->pairs, learner->pairs, (size_t)count * sizeof *self->pairs);
    learner->pair_count = 0;

    pthread_mutex_unlock(&learner->mutex);
    for (int32_t done = 0; done < count; done += ST_LINES_PER_WRITE)
        write_log(self, self->pairs + done, count - done < ST_LINES_PER_WRITE ? count - done : ST_LINES_PER_WRITE);
    pthread_mutex_lock(&learner->mutex);
}

/* Without memory for a rule, its Choice is tried, and the rule file then refuses it. */
static void bar(void *user, const st_learned_line *rule, int64_t number) {
    st_tuner_thread *self = user;
    void *barred = self->barred;
    (void)number;
    if (rule->undone == 0 || st_grow(&self->learner->host, &barred, &self->barred_bytes, (self->barred_count + 1) * sizeof *rule) != ST_OK)
        return;
    self->barred = barred;
    self->barred[self->barred_count++] = *rule;
}

/* ---- winners ---------------------------------------------------------------------------------------------------------- */

static int32_t is_closing(void *user) {
    st_learner *learner = user;
    pthread_mutex_lock(&learner->mutex);
    const int32_t stops = learner->stops;
    pthread_mutex_unlock(&learner->mutex);
    return stops;
}

/*
 * Checks the winner of a copy of a contest, and writes "" to `setback` if it passes. Closing the learner cancels the check within a tenth
 * of a second. The context's own `stops` callback is not called from this thread.
 */
static void check_winner(st_tuner_thread *self, const st_contest *contest, char setback[ST_SETBACK_BYTES]) {
    const st_learner_setup *setup = &self->learner->setup;
    const st_backend *backend = &st_thread_device(self, contest->key.position)->backend;
    char reason[ST_SETBACK_BYTES];
    st_stoppable call;
    st_plan winner = contest->plan;
    winner.choice = contest->challengers[contest->at].choice;
    backend->describe(backend->self, &winner.request, &winner.choice, &winner.caps, winner.kernel);
    st_stoppable_begin(&call, &(st_stops){is_closing, self->learner});
    const st_winner_check check = st_contest_is_resident(contest) ? setup->check_resident_winner : setup->check_winner;
    /* Unless the runner may be withdrawn, it is the plan without a rule, or it has replaced one that must not run again. */
    check(setup->user, &winner, contest->may_withdraw ? &contest->unlearned : &contest->runner, reason);
    (void)st_stoppable_end(&call, ST_OK);
    setback[0] = '\0';
    if (reason[0] != '\0') snprintf(setback, ST_SETBACK_BYTES, "online autotuning rejected %.63s: %.200s", winner.kernel, reason);
}

static void settle_winner(st_learner *learner, st_contest_entry *entry, const char setback[ST_SETBACK_BYTES]) {
    st_contest *contest = &entry->contest;
    if (setback[0] == '\0') {
        st_contest_adopt(learner, entry);
        return;
    }
    memcpy(contest->setback, setback, sizeof contest->setback);
    contest->challengers[contest->at].is_out = 1;
    contest->state = ST_CONTEST_ON;
    st_contest_go_on(learner, entry);
}

/* ---- the thread -------------------------------------------------------------------------------------------------------- */

/* Takes over the challengers that were found for a copy of the contest. */
static void start_trials(st_learner *learner, st_contest_entry *entry, const st_contest *copy) {
    st_contest *contest = &entry->contest;
    memcpy(contest->challengers, copy->challengers, sizeof copy->challengers);
    contest->count = copy->count;
    contest->tried = copy->tried;
    contest->unlearned = copy->unlearned;
    contest->may_withdraw = copy->may_withdraw;
    contest->at = 0;
    contest->state = ST_CONTEST_ON;
    st_contest_go_on(learner, entry);
}

/*
 * Finds a contest's challengers or checks its winner, on a copy and with the mutex released. A call may withdraw the runner meanwhile,
 * which makes the results obsolete.
 */
static void serve(st_tuner_thread *self, st_contest_entry *entry) {
    st_learner *learner = self->learner;
    st_contest copy = entry->contest;
    char setback[ST_SETBACK_BYTES] = "";
    pthread_mutex_unlock(&learner->mutex);
    if (copy.state == ST_CONTEST_OPENING) st_find_challengers(self, &copy);
    if (copy.state == ST_CONTEST_CONFIRMING) check_winner(self, &copy, setback);
    pthread_mutex_lock(&learner->mutex);

    if (!st_choice_same(&entry->contest.runner, &copy.runner)) return;
    if (copy.state == ST_CONTEST_OPENING) start_trials(learner, entry, &copy);
    if (copy.state == ST_CONTEST_CONFIRMING) settle_winner(learner, entry, setback);
}

/* Opens the contest of the plan that calls have announced last. Without memory, a later call announces it again. */
static void admit(st_tuner_thread *self) {
    st_learner *learner = self->learner;
    pthread_mutex_unlock(&learner->mutex);
    st_contest_entry *entry = st_allocate_zeroed(&learner->host, sizeof *entry);
    pthread_mutex_lock(&learner->mutex);

    const st_arrival *arrival = &learner->arrivals[--learner->arrival_count];
    if (entry == NULL) return;
    st_contests_add(&learner->contests, entry, &arrival->key, &arrival->plan);
    serve(self, entry);
}

/* Does the quick work that must not wait behind checks and rules: calls would run slow plans, and pairs would be dropped. */
static void keep_up(st_tuner_thread *self) {
    log_new_pairs(self);
    for (int32_t left = self->learner->arrival_count; left > 0; left--) admit(self);
}

/* Saves the rules of the contests that wait now, many with each write. Returns 0 if the rule file was busy. */
static int save_rules(st_tuner_thread *self) {
    st_learner *learner = self->learner;
    for (int32_t left = learner->queues[ST_QUEUE_RULES].count; left > 0; left--) {
        keep_up(self);
        st_prepare_rule_change(self, st_contest_dequeue(learner, ST_QUEUE_RULES));
        if ((left == 1 || self->change_count == ST_RULES_PER_WRITE) && !st_write_rule_changes(self)) return 0;
    }
    return 1;
}

/* Runs the callback that st_learner_ask requested. Call with the mutex held; it is released during the callback. */
static void run_errand(st_learner *learner) {
    st_stoppable call;
    learner->has_errand = 0;
    if (learner->stops) return;
    pthread_mutex_unlock(&learner->mutex);
    st_stoppable_begin(&call, &(st_stops){is_closing, learner});
    learner->setup.run_errand(learner->setup.user);
    (void)st_stoppable_end(&call, ST_OK);
    pthread_mutex_lock(&learner->mutex);
}

/*
 * Does all pending work: logs the new pairs, serves the contests, and runs a requested callback. Call with the mutex held; it is released
 * during I/O. Returns 1 if the rule file was busy, so that the call must be repeated later.
 */
static int work(st_tuner_thread *self) {
    st_learner *learner = self->learner;
    keep_up(self);
    const int again = !save_rules(self);

    const int64_t start = st_clock_ns();
    while (learner->queues[ST_QUEUE_TRIALS].count > 0 && (learner->stops || st_clock_ns() - start < round_ns)) {
        /* A contest's rule comes before its next challengers, which replace the old ones and must not inherit withdrawn evidence. */
        if (!again && learner->queues[ST_QUEUE_TRIALS].first->is_queued[ST_QUEUE_RULES]) break;
        serve(self, st_contest_dequeue(learner, ST_QUEUE_TRIALS));
        keep_up(self);
    }
    if (learner->has_errand) run_errand(learner);
    return again;
}

/* Call with the mutex, which guards the count. */
static void subscribe(st_learner *learner) {
    if (learner->unison != NULL) st_redis_sync_subscribe(learner->unison, learner->setup.registry, learner->setup.device_count);
}

static int is_sync_due(const st_learner *learner) { return learner->unison != NULL && st_clock_ns() >= st_redis_sync_due(learner->unison); }

/* Syncs with Redis, and warns of the first failure. Call with the mutex held; it is released during the sync and the warning. */
static void sync_with_redis(st_tuner_thread *self) {
    st_learner *learner = self->learner;
    pthread_mutex_unlock(&learner->mutex);
    const st_status status = st_peer_recommendations_meet(learner, &self->arms);
    pthread_mutex_lock(&learner->mutex);
    if (status == ST_OK || learner->stops || self->has_warned_of_redis) return;
    self->has_warned_of_redis = 1;
    char text[ST_MESSAGE_BYTES + 128];
    snprintf(text, sizeof text, "tuning results are not shared for now: %s; " ST_SHARING_ADVICE, st_last_message());
    pthread_mutex_unlock(&learner->mutex); /* the callback may list the devices, and discovering them takes the mutex */
    learner->host.warn(learner->host.user, text);
    pthread_mutex_lock(&learner->mutex);
}

/*
 * Sleeps until another thread signals learner->wake, or until a timeout. If is_short is set, the timeout is one second. Otherwise it is the
 * time of the next Redis sync, and there is none if sharing is off.
 */
static void sleep_until_asked(st_learner *learner, int is_short) {
    struct timespec until;
    int64_t rest_ns = pause_ns;
    if (!is_short && learner->unison != NULL) rest_ns = st_redis_sync_due(learner->unison) - st_clock_ns();
    if (rest_ns <= 0) return;
    clock_gettime(CLOCK_REALTIME, &until);
    rest_ns += until.tv_nsec;
    until.tv_sec += rest_ns / 1000000000;
    until.tv_nsec = rest_ns % 1000000000;
    if (is_short || learner->unison != NULL)
        pthread_cond_timedwait(&learner->wake, &learner->mutex, &until);
    else
        pthread_cond_wait(&learner->wake, &learner->mutex);
}

/* Whether there is work that does not need the rule file. */
static int has_trial_work(const st_learner *learner) {
    return learner->has_errand || learner->arrival_count > 0 || learner->queues[ST_QUEUE_TRIALS].count > 0;
}

static int has_work(const st_learner *learner) { return has_trial_work(learner) || learner->queues[ST_QUEUE_RULES].count > 0; }

void st_learner_main(void *argument) {
    ST_PLAIN_FLOATS;
    st_learner *learner = argument;
    st_tuner_thread *self = st_allocate_zeroed(&learner->host, sizeof *self);
    if (self == NULL) return; /* contests then stay closed */
    self->learner = learner;
    self->arms.host = &learner->host;
    read_log(self);
    (void)st_rule_file_list(&learner->host, bar, self);
    pthread_mutex_lock(&learner->mutex);
    int again = 0;
    int64_t written = 0;
    while (!learner->stops) {
        subscribe(learner);
        if (is_sync_due(learner)) {
            sync_with_redis(self);
            continue;
        }
        if (again ? !has_trial_work(learner) : !has_work(learner)) sleep_until_asked(learner, again || learner->pair_count > 0);
        /* Batch the pairs for a second, or until their buffer is a quarter full, so that the log is not opened for each pair. */
        if (!has_work(learner) && learner->pair_count < ST_PAIRS_KEPT / 4 && st_clock_ns() - written < pause_ns && !learner->stops)
            continue;
        again = work(self);
        written = st_clock_ns();
    }
    if (!work(self) && has_work(learner)) work(self); /* a winner that has just passed its check still needs its rule */
    subscribe(learner);
    pthread_mutex_unlock(&learner->mutex);
    if (learner->unison != NULL) st_peer_recommendations_part(learner);
    st_arms_clear(&self->arms);
    st_release(&learner->host, self->barred, self->barred_bytes);
    st_release(&learner->host, self, sizeof *self);
}
