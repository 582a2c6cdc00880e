/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* learner.c - the part of the learner that runs in callers' threads: selects calls for trials and evaluates their timings. */
#define _GNU_SOURCE /* clock.h */
#include "online/learner.h"

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/fork_detection.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "device/choice_fields.h"
#include "online/learner_state.h"
#include "online/learning_settings.h"
#include "online/trial_order.h"

/* The budget of trials, and the sampling of short calls. */
enum {
    TIME_SHARE = 50, /* trials may cost 1 / TIME_SHARE of the total time of all calls */
    SHORT_NS = 5000, /* a call that is predicted to be faster than this is short: timing it, at about 50 ns, would cost over 1% */
    SHORT_ONES = 16  /* only one short call in this many is timed, and its time is counted this many times */
};

/* A call that is predicted to take this long always looks at its contest, which costs it under 1%. Only such calls have exempt trials. */
enum { LONG_NS = 20000 };

/* A pair is charged at most this many times its expected time. The rest is a stall, which would have hit some call without trials too. */
enum { MAX_OVERRUN = 4 };

/* A pair that does not pay is charged at least this many runs. At 2, one call in 100 would have a pair, which triples the 99th percentile.
 */
enum { MIN_CHARGED_RUNS = 4 };

/* ---- contests --------------------------------------------------------------------------------------------------------- */

/*
 * Whether calls run a different Choice than their plan has. This is never so for an FFT: Choices round differently, and results must stay
 * bit-identical within a context. A learned FFT Choice takes effect in the next context.
 */
static int is_replaced(const st_contest *contest) {
    return contest->key.kind != ST_FFT && !st_choice_same(&contest->runner, &contest->plan.choice);
}

/* Whether calls run a learned plan. */
static int is_learned(const st_contest *contest) {
    return contest->key.kind != ST_FFT && !st_choice_same(&contest->runner, &contest->unlearned);
}

static int is_on_trial(const st_contest *contest, const st_choice *choice) {
    return contest->state == ST_CONTEST_ON && st_choice_same(&contest->challengers[contest->at].choice, choice);
}

void st_contest_enqueue(st_learner *learner, st_contest_entry *entry, int queue) {
    st_contest_queue *waiting = &learner->queues[queue];
    if (entry->is_queued[queue]) return;
    entry->is_queued[queue] = 1;
    if (waiting->count++ == 0)
        waiting->first = entry;
    else
        waiting->last->next_queued[queue] = entry;
    waiting->last = entry;
    pthread_cond_signal(&learner->wake);
}

st_contest_entry *st_contest_dequeue(st_learner *learner, int queue) {
    st_contest_queue *waiting = &learner->queues[queue];
    st_contest_entry *entry = waiting->first;
    waiting->first = entry->next_queued[queue];
    waiting->count--;
    entry->is_queued[queue] = 0;
    return entry;
}

static void rest(const st_learner *learner, st_contest *contest) {
    contest->state = ST_CONTEST_RESTING;
    contest->resume_ns = st_clock_ns() + learner->setup.rules.limits.cooldown * 1000000000;
}

void st_contest_publish(st_learner *learner, st_contest_entry *entry) {
    st_contest *contest = &entry->contest;
    const st_challenger *challenger = &contest->challengers[contest->at];
    const int has_challenger = contest->state == ST_CONTEST_ON || contest->state == ST_CONTEST_CONFIRMING;
    const int leads = has_challenger && challenger->is_checked && st_trial_pays(challenger, learner->setup.rules.least_gain);
    st_lineup_write(entry, &(st_lineup){contest->runner, leads ? challenger->choice : contest->runner});

    const int is_tracked = is_replaced(contest) || is_learned(contest);
    atomic_fetch_add(&learner->tracked, is_tracked - contest->is_tracked);
    contest->is_tracked = is_tracked;
}

void st_contest_go_on(st_learner *learner, st_contest_entry *entry) {
    st_contest *contest = &entry->contest;
    const int32_t next = st_next_challenger(contest, learner->setup.rules.least_gain);
    if (next < 0) {
        rest(learner, contest);
    } else {
        contest->at = next;
        contest->tried += !contest->challengers[next].is_counted;
        contest->challengers[next].is_counted = 1;
    }
    st_contest_publish(learner, entry);
}

/* Calls run `choice` from now on, and the thread updates the rule file. Further trials wait until the cooldown is over. */
static void switch_runner(st_learner *learner, st_contest_entry *entry, const st_choice *choice, int32_t writes) {
    st_contest *contest = &entry->contest;
    contest->runner = *choice;
    contest->writes = writes;
    contest->may_withdraw = 0;
    contest->watch = (st_slowdown_watch){.usual_ns = 0};
    rest(learner, contest);
    st_contest_publish(learner, entry);
    st_contest_enqueue(learner, entry, ST_QUEUE_RULES);
}

void st_contest_adopt(st_learner *learner, st_contest_entry *entry) {
    const st_challenger *winner = &entry->contest.challengers[entry->contest.at];
    entry->contest.won = winner->evidence;
    switch_runner(learner, entry, &winner->choice, winner->withdraws ? ST_WRITE_WITHDRAWAL : ST_WRITE_RULE);
}

/* ---- before a call ---------------------------------------------------------------------------------------------------- */

static double time_of_calls(const st_learner *learner) { return (double)atomic_load_explicit(&learner->all_ns, memory_order_relaxed); }

/* An FFT's calls never run a challenger, so its trials save no time. */
static int may_be_exempt(const st_plan *plan) { return plan->request.kind != ST_FFT && plan->predicted_ns >= LONG_NS; }

static void draw_order(st_learner *learner, st_turn *turn) { turn->first = (int32_t)(st_random_bits(&learner->random) >> 63); }

static void take_part(st_turn *turn, int32_t role, const st_contest *contest, int pays) {
    turn->role = role;
    turn->time_counts = 1;
    turn->pays = pays;
    turn->sides[ST_RUNNER] = contest->runner;
    turn->sides[ST_CHALLENGER] = contest->challengers[contest->at].choice;
}

/*
 * Begins a check or a pair, if the budget allows it or the trial pays. A check saves nothing even then, so it runs on credit: only while no
 * other such check is owed. Its cost is unknown until it ends, because it may compile.
 */
static void begin_trial(st_learner *learner, const st_plan *plan, st_contest *contest, int may_begin, st_turn *turn) {
    const st_challenger *challenger = &contest->challengers[contest->at];
    if (contest->is_in_pair) return;
    const int pays = may_be_exempt(plan) && st_trial_pays(challenger, learner->setup.rules.least_gain);
    const int is_affordable = may_begin && learner->lost_ns + challenger->trial_ns <= time_of_calls(learner) / TIME_SHARE;

    if (challenger->is_checked) {
        if (!pays && !is_affordable) return;
        take_part(turn, ST_TURN_PAIR, contest, pays);
        draw_order(learner, turn);
        contest->is_in_pair = 1;
        return;
    }

    const int has_credit = pays && time_of_calls(learner) >= learner->repaid_at_ns;
    if (learner->has_check_on_credit || !(has_credit || is_affordable)) return;
    take_part(turn, ST_TURN_CHECK, contest, pays);

    /* A resident call only asks whether the thread has done the check, and may have to ask many times. */
    turn->is_on_credit = has_credit && !st_contest_is_resident(contest);
    learner->has_check_on_credit = turn->is_on_credit;
}

/* Decides whether a trial or an audit follows the call. Needs the mutex. */
static void choose_role(st_learner *learner, const st_plan *plan, int may_begin, st_turn *turn) {
    st_contest *contest = &turn->entry->contest;
    if (contest->state == ST_CONTEST_RESTING && st_clock_ns() >= contest->resume_ns) {
        contest->state = ST_CONTEST_OPENING;
        st_contest_enqueue(learner, turn->entry, ST_QUEUE_TRIALS);
    }
    if (may_begin && st_contest_is_resident(contest)) { /* such calls are not timed, so this one stands for eight at the last known time */
        const double ns = contest->runner_ns > 0 ? contest->runner_ns : plan->predicted_ns;
        atomic_fetch_add_explicit(&learner->all_ns, (int64_t)(8 * ns), memory_order_relaxed);
    }
    if (contest->state == ST_CONTEST_ON) begin_trial(learner, plan, contest, may_begin, turn);

    if (turn->role != ST_TURN_PLAIN || !contest->may_withdraw || !is_learned(contest) || st_contest_is_resident(contest)) return;
    turn->is_watched = 1;
    turn->sides[ST_RUNNER] = contest->runner;
    turn->sides[ST_CHALLENGER] = contest->unlearned;
    turn->audit = (st_audit){.elements = (double)plan->request.rows * (double)plan->request.cols};
}

/*
 * Sets the Choice that answers the call. That is the leader only for long calls, whose pairs follow at once and can refute its lead. A
 * resident call has the scratch memory for a leader only in a pair.
 */
static void choose_answer(const st_plan *plan, st_turn *turn) {
    const st_lineup lineup = st_lineup_read(turn->entry);
    const int may_lead = may_be_exempt(plan) && !st_contest_is_resident(&turn->entry->contest);
    turn->choice = may_lead ? lineup.leader : lineup.runner;
    turn->has_choice = plan->request.kind != ST_FFT && !st_choice_same(&turn->choice, &plan->choice);
    if (turn->is_watched) turn->is_watched = st_choice_same(&turn->choice, &lineup.runner);
}

/* Whether a plan's first call opens its contest. Otherwise a sampled call does, so that rare shapes seldom take memory. */
static int may_have_leader(const st_learner *learner, const st_plan *plan) {
    if (!may_be_exempt(plan)) return 0;
    return plan->source != ST_SOURCE_FALLBACK || learner->setup.sharing.is_on || atomic_load(&learner->has_logged_lead);
}

static int has_arrived(const st_learner *learner, const st_contest_key *key, const st_plan *plan) {
    for (const st_arrival *each = learner->arrivals; each < learner->arrivals + learner->arrival_count; each++)
        if (memcmp(&each->key, key, sizeof *key) == 0 && st_choice_same(&each->plan.choice, &plan->choice)) return 1;
    return st_contests_find(&learner->contests, key, &plan->choice) != NULL;
}

static int try_lock(st_learner *learner, st_turn *turn) {
    turn->has_missed_lock = pthread_mutex_trylock(&learner->mutex) != 0;
    return !turn->has_missed_lock;
}

/* Asks the thread to open a plan's contest. */
static void announce(st_learner *learner, const st_contest_key *key, const st_plan *plan, st_turn *turn) {
    if (!try_lock(learner, turn)) return;
    if (learner->arrival_count < ST_ARRIVALS && !has_arrived(learner, key, plan) && st_contests_have_room(&learner->contests, key)) {
        learner->arrivals[learner->arrival_count++] = (st_arrival){*key, *plan};
        pthread_cond_signal(&learner->wake);
    }
    pthread_mutex_unlock(&learner->mutex);
}

/*
 * Whether call number `call` may begin a trial that does not pay. One call in eight may, so that the others seldom need the mutex. Taking
 * every eighth call would always pick the same request from a program that cycles through, say, four. So the call number is multiplied by
 * the golden ratio, whose multiples are evenly distributed for any period (Weyl 1916).
 */
static int may_begin_at(uint64_t call) { return call * 0x9e3779b97f4a7c15u >> 61 == 0; }

void st_learner_begin(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_turn *turn) {
    turn->role = ST_TURN_PLAIN;
    turn->has_choice = 0;
    turn->time_counts = 0;
    turn->is_told = 0;
    turn->is_watched = 0;
    turn->is_on_credit = 0;
    turn->has_missed_lock = 0;
    turn->lost_ns = 0;
    const int tells = learner->setup.sharing.publishes, has_trials = learner->setup.has_trials;
    if (learner->forks != st_forks() || (!tells && !has_trials)) return;

    const uint64_t call = atomic_fetch_add_explicit(&learner->calls, 1, memory_order_relaxed);
    /* One call in sixteen is timed for sharing with other machines. It is picked by the golden-ratio hash that may_begin_at explains. */
    const int is_sample = tells && call * 0x9e3779b97f4a7c15u >> 60 == 0;
    turn->is_told = is_sample;
    turn->time_counts = is_sample;
    if (!has_trials) return;
    const int64_t short_counts = call * 0x9e3779b97f4a7c15u >> 60 == SHORT_ONES - 1 ? SHORT_ONES : 0; /* as in may_begin_at */
    if (!is_sample) turn->time_counts = plan->predicted_ns >= SHORT_NS ? 1 : short_counts;

    const int may_begin = may_begin_at(call);
    if (!may_begin && !may_be_exempt(plan) && atomic_load_explicit(&learner->tracked, memory_order_relaxed) == 0) return;
    const st_contest_key key = st_contest_key_of(plan, position, form);
    turn->entry = st_contests_find(&learner->contests, &key, &plan->choice);
    if (turn->entry == NULL) {
        if (may_begin || may_have_leader(learner, plan)) announce(learner, &key, plan, turn);
        return;
    }

    /* A call that finds the mutex taken has no trial, but still runs what was learned. */
    const int is_locked = try_lock(learner, turn);
    if (is_locked) choose_role(learner, plan, may_begin, turn);
    choose_answer(plan, turn);
    if (is_locked) pthread_mutex_unlock(&learner->mutex);
}

void st_learner_ask(st_learner *learner) {
    pthread_mutex_lock(&learner->mutex);
    learner->has_errand = 1;
    pthread_cond_signal(&learner->wake);
    pthread_mutex_unlock(&learner->mutex);
}

/* ---- pairs ------------------------------------------------------------------------------------------------------------ */

int st_time_pair(const st_turn *turn, st_side_timer time_side, void *user, double ns[ST_SIDES_OF_PAIR]) {
    const int first = turn->first, second = !first;
    ns[first] = time_side(user, first);
    ns[second] = ns[first] > 0 ? time_side(user, second) : 0;
    return ns[second] > 0;
}

static void keep_pair(st_learner *learner, const st_turn *turn, const st_rank_request *request, const double ns[ST_SIDES_OF_PAIR]) {
    const st_contest_key *key = &turn->entry->contest.key;
    if (learner->pair_count == ST_PAIRS_KEPT) return;
    if (learner->pair_count % (ST_PAIRS_KEPT / 4) == 0) pthread_cond_signal(&learner->wake);

    st_observation *pair = &learner->pairs[learner->pair_count++];
    *pair = (st_observation){.time = (int64_t)time(NULL),
                             .request = *request,
                             .incumbent = turn->sides[ST_RUNNER],
                             .challenger = turn->sides[ST_CHALLENGER],
                             .incumbent_ns = ns[ST_RUNNER],
                             .challenger_ns = ns[ST_CHALLENGER],
                             .challenger_first = turn->first == ST_CHALLENGER,
                             .form = key->form,
                             .position = key->position};
}

/* Counts the pair for the other machines. Its runs also count as timings, unless they lack the copies that other calls' times include. */
static void tell_pair(st_learner *learner, const st_turn *turn, double elements, const double ns[ST_SIDES_OF_PAIR]) {
    const st_contest *contest = &turn->entry->contest;
    st_tally key = st_tally_of(&contest->plan, contest->key.position, st_contest_has_lengths(contest));
    key.choice = turn->sides[ST_RUNNER];
    (void)st_tally_add_pair(learner->tallies, ST_TALLIES, &key, &turn->sides[ST_CHALLENGER], ns[ST_RUNNER], ns[ST_CHALLENGER]);

    for (int side = 0; side < ST_SIDES_OF_PAIR && !st_contest_is_resident(contest); side++) {
        key.choice = turn->sides[side];
        (void)st_tally_add(learner->tallies, ST_TALLIES, &key, ns[side] / elements);
    }
}

static void record_pair(st_challenger *challenger, double elements, const double ns[ST_SIDES_OF_PAIR]) {
    const double gains_before = challenger->evidence.gains, element_ns = ns[ST_CHALLENGER] / elements;
    st_evidence_add(&challenger->evidence, ns[ST_RUNNER], ns[ST_CHALLENGER]);
    challenger->worst_loss = fmax(challenger->worst_loss, gains_before - challenger->evidence.gains);
    challenger->best_gain = fmax(challenger->best_gain, log(ns[ST_RUNNER] / ns[ST_CHALLENGER]));
    challenger->big_wins += st_is_far_slower(ns[ST_RUNNER], ns[ST_CHALLENGER]);
    if (challenger->samples++ == 0 || element_ns < challenger->least_ns) challenger->least_ns = element_ns;
}

static void judge(st_learner *learner, st_contest_entry *entry) {
    st_contest *contest = &entry->contest;
    st_challenger *challenger = &contest->challengers[contest->at];
    const st_learning *rules = &learner->setup.rules;
    const st_evidence_rules needed = {.least_pairs = rules->least_pairs, .least_gain = rules->least_gain, .challengers = contest->tried};
    const int verdict = st_evidence_judge(&challenger->evidence, &needed);
    challenger->is_out = verdict == ST_EVIDENCE_DROP;

    if (verdict != ST_EVIDENCE_ADOPT) {
        st_contest_go_on(learner, entry);
    } else if (challenger->withdraws || contest->key.kind == ST_FFT || learner->setup.check_winner == NULL) {
        st_contest_adopt(learner, entry);
    } else {
        contest->state = ST_CONTEST_CONFIRMING;
        st_contest_publish(learner, entry);
        st_contest_enqueue(learner, entry, ST_QUEUE_TRIALS);
    }
}

static double saved_by_challenger(const double ns[ST_SIDES_OF_PAIR]) { return fmax(ns[ST_RUNNER] - ns[ST_CHALLENGER], 0); }

/* Charges a pair to the budget, less what a leader has saved by answering the call. */
static void charge_pair(st_learner *learner, const st_turn *turn, st_challenger *challenger, const double ns[ST_SIDES_OF_PAIR]) {
    const double expected_ns = challenger->trial_ns > 0 ? challenger->trial_ns : turn->lost_ns;
    const double cost_ns = fmin(turn->lost_ns, MAX_OVERRUN * expected_ns);
    challenger->trial_ns = expected_ns + (cost_ns - expected_ns) / 4;

    const double shorter_ns = fmin(ns[ST_RUNNER], ns[ST_CHALLENGER]);
    learner->lost_ns += turn->pays ? fmax(cost_ns - saved_by_challenger(ns), 0) : fmax(cost_ns, MIN_CHARGED_RUNS * shorter_ns);
}

void st_learner_paired(st_learner *learner, const st_turn *turn, const st_rank_request *request, const double ns[ST_SIDES_OF_PAIR]) {
    if (learner->forks != st_forks()) return;
    st_contest *contest = &turn->entry->contest;
    pthread_mutex_lock(&learner->mutex);
    contest->is_in_pair = 0;
    st_challenger *challenger = &contest->challengers[contest->at];

    /* During the pair, a check may have rejected the challenger, or an audit may have withdrawn the runner. */
    if (!is_on_trial(contest, &turn->sides[ST_CHALLENGER]) || !st_choice_same(&contest->runner, &turn->sides[ST_RUNNER])) {
        learner->lost_ns += turn->lost_ns;
    } else if (ns == NULL) {
        learner->lost_ns += turn->lost_ns;
        challenger->has_failed_pair = !st_contest_is_resident(contest); /* a resident pair may only have to wait for its turn */
        st_contest_publish(learner, turn->entry);
    } else {
        const double elements = (double)request->rows * (double)request->cols;
        challenger->has_failed_pair = 0;
        contest->runner_ns = ns[ST_RUNNER];
        charge_pair(learner, turn, challenger, ns);
        keep_pair(learner, turn, request, ns);
        if (learner->setup.sharing.publishes) tell_pair(learner, turn, elements, ns);
        record_pair(challenger, elements, ns);
        judge(learner, turn->entry);
    }
    pthread_mutex_unlock(&learner->mutex);
}

/* ---- checks ----------------------------------------------------------------------------------------------------------- */

/* A check on credit delays the next one, unless it has found a challenger that saves as much in one call. */
static void charge_check(st_learner *learner, const st_turn *turn, const double ns[ST_SIDES_OF_PAIR], int outcome) {
    learner->lost_ns += turn->lost_ns;
    if (!turn->is_on_credit) return;
    const double saved_ns = outcome == ST_CHECK_SAME ? saved_by_challenger(ns) : 0;
    learner->has_check_on_credit = 0;
    learner->repaid_at_ns = time_of_calls(learner) + TIME_SHARE * fmax(turn->lost_ns - saved_ns, 0);
}

void st_learner_checked(st_learner *learner, const st_turn *turn, double runner_ns, double challenger_ns, int outcome) {
    if (learner->forks != st_forks()) return;
    st_contest *contest = &turn->entry->contest;
    const st_choice *checked = &turn->sides[ST_CHALLENGER];
    pthread_mutex_lock(&learner->mutex);
    charge_check(learner, turn, (double[]){runner_ns, challenger_ns}, outcome);

    if (is_on_trial(contest, checked)) {
        st_challenger *challenger = &contest->challengers[contest->at];
        challenger->is_checked = 1;
        challenger->trial_ns = runner_ns + challenger_ns;
        challenger->is_out = outcome != ST_CHECK_SAME || st_is_far_slower(challenger_ns, runner_ns);
        if (runner_ns > 0 && challenger_ns > 0) challenger->best_gain = log(runner_ns / challenger_ns);
        st_contest_go_on(learner, turn->entry);
    }
    if (outcome == ST_CHECK_DIFFERENT && is_learned(contest) && st_choice_same(&contest->runner, checked)) {
        snprintf(contest->setback, sizeof contest->setback, "online autotuning withdrew the learned rule: its plan gave a wrong answer");
        switch_runner(learner, turn->entry, &contest->unlearned, ST_WRITE_WITHDRAWAL);
    }
    pthread_mutex_unlock(&learner->mutex);
}

/* ---- after a call ----------------------------------------------------------------------------------------------------- */

/* The contest of a watched turn; NULL if another call has changed its runner in the meantime. */
static st_contest *watched_contest(const st_turn *turn) {
    st_contest *contest = &turn->entry->contest;
    return st_choice_same(&contest->runner, &turn->sides[ST_RUNNER]) ? contest : NULL;
}

static int watch_call(st_learner *learner, st_turn *turn, double ns) {
    if (ns <= 0 || pthread_mutex_trylock(&learner->mutex) != 0) return 0;
    st_contest *contest = watched_contest(turn);
    const int is_suspect = contest != NULL && st_watch_call(&contest->watch, ns, turn->time_counts, turn->audit.elements);
    if (is_suspect) draw_order(learner, turn);
    pthread_mutex_unlock(&learner->mutex);
    return is_suspect;
}

/* A call that failed runs no check. */
static void return_credit(st_learner *learner) {
    pthread_mutex_lock(&learner->mutex);
    learner->has_check_on_credit = 0;
    pthread_mutex_unlock(&learner->mutex);
}

int st_learner_end(st_learner *learner, st_turn *turn, double ns) {
    if (learner->forks != st_forks()) return 0;
    if (ns > 0 && ns < 1e15) atomic_fetch_add_explicit(&learner->all_ns, turn->time_counts * (int64_t)ns, memory_order_relaxed);
    if (turn->is_on_credit && ns <= 0) return_credit(learner);
    return turn->is_watched && watch_call(learner, turn, ns);
}

static void retreat(st_learner *learner, const st_turn *turn) {
    st_contest *contest = &turn->entry->contest;
    const long long percent = llround(100 * expm1(turn->audit.log_slowdowns / turn->audit.lost_pairs));
    snprintf(contest->setback, sizeof contest->setback,
             "online autotuning withdrew the learned rule: on a recent input, its plan took %lld%% longer than the plan without it",
             percent);
    switch_runner(learner, turn->entry, &contest->unlearned, ST_WRITE_WITHDRAWAL);
}

int st_learner_audited(st_learner *learner, st_turn *turn, const double ns[ST_SIDES_OF_PAIR]) {
    if (learner->forks != st_forks()) return 0;
    st_audit_verdict verdict = ST_AUDIT_KEEP;
    pthread_mutex_lock(&learner->mutex);
    st_contest *contest = watched_contest(turn);
    if (contest != NULL) verdict = st_watch_pair(&contest->watch, &turn->audit, ns[ST_RUNNER], ns[ST_CHALLENGER]);
    if (verdict == ST_AUDIT_WITHDRAW) retreat(learner, turn);
    draw_order(learner, turn);
    pthread_mutex_unlock(&learner->mutex);
    return verdict == ST_AUDIT_OPEN;
}

void st_learner_tell(st_learner *learner, const st_plan *plan, int32_t position, int has_lengths, double ns) {
    if (learner->forks != st_forks() || pthread_mutex_trylock(&learner->mutex) != 0) return;
    const st_tally key = st_tally_of(plan, position, has_lengths);
    (void)st_tally_add(learner->tallies, ST_TALLIES, &key, ns / (double)plan->request.rows / (double)plan->request.cols);
    pthread_mutex_unlock(&learner->mutex);
}

int st_learner_look(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_learner_view *view) {
    if (learner->forks != st_forks() || plan->request.kind > ST_WINDOW) return 0;
    const st_contest_key key = st_contest_key_of(plan, position, form);
    const st_contest_entry *entry = st_contests_find(&learner->contests, &key, &plan->choice);
    if (entry == NULL) return 0;

    const st_contest *contest = &entry->contest;
    pthread_mutex_lock(&learner->mutex);
    *view = (st_learner_view){.runner = contest->runner, .is_learned = is_learned(contest), .gain = st_evidence_gain(&contest->won)};
    memcpy(view->setback, contest->setback, sizeof view->setback);
    pthread_mutex_unlock(&learner->mutex);
    return 1;
}

void st_learner_add_devices(st_learner *learner, int32_t count) {
    if (learner->forks != st_forks()) {
        learner->setup.device_count = count; /* for a learner that this child may open with the same setup */
        return;
    }
    pthread_mutex_lock(&learner->mutex);
    learner->setup.device_count = count;
    pthread_cond_signal(&learner->wake);
    pthread_mutex_unlock(&learner->mutex);
}

st_wish_board *st_learner_wishes(st_learner *learner) { return &learner->wishes; }

const st_learner_setup *st_learner_setup_of(const st_learner *learner) { return &learner->setup; }

/* ---- opening and closing ---------------------------------------------------------------------------------------------- */

static void open_unison(st_learner *learner) {
    char text[ST_MESSAGE_BYTES + 128];
    const st_host *host = &learner->host;
    const st_learner_setup *setup = &learner->setup;
    if (!setup->sharing.is_on || st_redis_sync_create(host, &setup->sharing, &learner->unison) == ST_OK) return;
    learner->setup.sharing.publishes = 0;
    snprintf(text, sizeof text, "tuning results are not shared: %s; " ST_SHARING_ADVICE, st_last_message());
    host->warn(host->user, text);
}

st_status st_learner_open(const st_learner_setup *setup, st_learner **out) {
    *out = NULL;
    st_learner *learner = st_allocate_zeroed(setup->host, sizeof *learner);
    if (learner == NULL) return st_fail(ST_E_MEMORY, "no memory for learning");
    learner->setup = *setup;
    learner->host = *setup->host;
    learner->forks = st_forks();
    learner->random = (uint64_t)st_clock_ns();
    open_unison(learner);
    if (!setup->has_trials && learner->unison == NULL) {
        st_release(setup->host, learner, sizeof *learner);
        return ST_OK;
    }
    pthread_mutex_init(&learner->mutex, NULL);
    pthread_cond_init(&learner->wake, NULL);
    if (learner->host.start_thread(learner->host.user, &learner->thread, st_learner_main, learner) != 0) {
        st_redis_sync_destroy(learner->unison);
        st_release(setup->host, learner, sizeof *learner);
        return st_fail(ST_E_UNSUPPORTED, "cannot start the autotuning thread");
    }
    *out = learner;
    return ST_OK;
}

void st_learner_close(st_learner *learner) {
    if (learner == NULL) return;
    const st_host host = learner->host;
    if (learner->forks != st_forks()) {
        st_forget_thread(&host, learner->thread);
    } else {
        pthread_mutex_lock(&learner->mutex);
        learner->stops = 1;
        pthread_cond_signal(&learner->wake);
        pthread_mutex_unlock(&learner->mutex);
        if (learner->unison != NULL) st_redis_sync_stop(learner->unison);
        host.join_thread(host.user, learner->thread);
        st_redis_sync_destroy(learner->unison);
        st_wish_board_clear(&learner->wishes, &host);
        st_contests_clear(&learner->contests, &host);
        pthread_cond_destroy(&learner->wake);
        pthread_mutex_destroy(&learner->mutex);
    }
    st_release(&host, learner, sizeof *learner);
}
