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
#include "rank/request.h"

/* The budget of trials, and the sampling of short calls. */
enum {
    CALLS_A_PART = 10, /* at most one call in this many takes part in a trial */
    TIME_SHARE = 50,   /* trials may cost 1 / TIME_SHARE of the total time of all calls */
    SHORT_NS = 5000,   /* a call that is predicted to be faster than this is short: timing it, at about 50 ns, would cost over 1% */
    SHORT_ONES = 16    /* only one short call in this many is timed, and its time is counted this many times */
};

/* A call that is predicted to take this long always looks at its contest, which costs it under 1%. Only such calls have exempt trials. */
enum { LONG_NS = 20000 };

/* A pair is given up if its second call does not come within a second, or its times within ten. */
static const int64_t pair_ns = 1000000000, late_ns = 10000000000;

/* Returns a nonzero ID of the calling thread: the address of a thread-local byte. */
static uintptr_t this_thread(void) {
    static _Thread_local char own;
    return (uintptr_t)&own;
}

/*
 * Whether calls run a different Choice than their plan has. This is never so for an FFT: Choices round differently, and results must stay
 * bit-identical within a context. A learned FFT Choice takes effect in the next context.
 */
static int is_replaced(const st_contest *contest) {
    return contest->kind != ST_FFT && !st_choice_same(&contest->runner, &contest->plan.choice);
}

/* Whether calls run a learned plan. The time of an FFT does not depend on the data, so it needs no watching. */
static int is_watched(const st_contest *contest) {
    return contest->kind != ST_FFT && !st_choice_same(&contest->runner, &contest->unlearned);
}

/*
 * Returns the overhead of one trial pair in nanoseconds. For a selection, the two runs are real calls, so only the challenger's excess time
 * is lost. For an FFT, both runs are extra work.
 */
static double lost_by(const st_contest *contest, double runner_ns, double challenger_ns) {
    return contest->kind == ST_FFT ? runner_ns + challenger_ns : fmax(0, challenger_ns - runner_ns);
}

/* ---- contests --------------------------------------------------------------------------------------------------------- */

static int is_of(const st_contest *contest, const st_contest *key) {
    return contest->position == key->position && contest->kind == key->kind && contest->bytes == key->bytes &&
           contest->threads == key->threads && contest->rows == key->rows && contest->cols == key->cols && contest->kept == key->kept &&
           contest->form == key->form;
}

/*
 * Looks up the contest of a plan's bucket in the hash table. If there is none, returns a free slot with the bucket's key filled in, or NULL
 * if all probed slots are taken.
 */
static st_contest *find(st_learner *learner, const st_plan *plan, int32_t position, int32_t form) {
    const st_rank_request *request = &plan->request;
    const st_contest key = {.position = position,
                            .form = form,
                            .kind = request->kind,
                            .bytes = (int32_t)st_dtype_size(request->dtype),
                            .threads = request->threads,
                            .rows = st_octave(request->rows),
                            .cols = st_octave(request->cols),
                            .kept = st_octave(st_request_width(request))};
    const uint64_t mixed =
        ((uint64_t)key.rows << 24 | (uint64_t)key.cols << 16 | (uint64_t)key.kept << 8 | (uint64_t)key.kind << 4 | (uint64_t)key.bytes) +
        (uint64_t)key.threads * 977 + (uint64_t)position * 131071 + (uint64_t)form * 8191;
    const uint32_t first = (uint32_t)(mixed * 0x9e3779b97f4a7c15u >> 57);
    for (uint32_t i = 0; i < 8; i++) {
        st_contest *contest = &learner->contests[(first + i) % ST_CONTESTS];
        if (contest->state == ST_CONTEST_FREE) {
            *contest = key;
            return contest;
        }
        if (is_of(contest, &key)) return contest;
    }
    return NULL;
}

static void ask_thread(st_learner *learner, st_contest *contest) {
    contest->state = ST_CONTEST_OPENING;
    pthread_cond_signal(&learner->wake);
}

static void rest(const st_learner *learner, st_contest *contest) {
    contest->state = ST_CONTEST_RESTING;
    contest->resume_ns = st_clock_ns() + learner->setup.rules.limits.cooldown * 1000000000;
}

void st_contest_track(st_learner *learner, st_contest *contest) {
    const int is_tracked = is_replaced(contest) || is_watched(contest);
    atomic_fetch_add(&learner->tracked, is_tracked - contest->is_tracked);
    contest->is_tracked = is_tracked;
}

void st_contest_go_on(st_learner *learner, st_contest *contest) {
    const int32_t next = st_next_challenger(contest, learner->setup.rules.least_gain);
    if (next < 0) {
        rest(learner, contest);
        return;
    }
    st_challenger *challenger = &contest->challengers[next];
    contest->at = next;
    contest->tried += !challenger->is_counted;
    challenger->is_counted = 1;
}

/* ---- before a call ---------------------------------------------------------------------------------------------------- */

static int may_cost(const st_learner *learner, double extra_ns) {
    return extra_ns <= (double)atomic_load_explicit(&learner->all_ns, memory_order_relaxed) / TIME_SHARE - learner->lost_ns;
}

/* A transform's trials are extra runs, so they never save time. */
static int may_be_exempt(const st_plan *plan) { return plan->request.kind != ST_FFT && plan->predicted_ns >= LONG_NS; }

static void take_part(st_learner *learner, st_turn *turn, int32_t role, const st_contest *contest, int is_exempt) {
    if (!is_exempt) atomic_fetch_add_explicit(&learner->taking_part, 1, memory_order_relaxed);
    turn->role = role;
    turn->time_counts = 1;
    turn->runner = contest->runner;
}

static int32_t role_of_pair(const st_contest *contest) { return contest->kind == ST_FFT ? ST_TURN_BESIDE : ST_TURN_PAIR; }

static void run_by(st_turn *turn, const st_contest *contest, const st_choice *choice) {
    turn->choice = *choice;
    turn->has_choice = !st_choice_same(choice, &contest->plan.choice);
}

static void begin_pair(st_learner *learner, const st_plan *plan, st_contest *contest, int is_exempt, st_turn *turn) {
    st_challenger *challenger = &contest->challengers[contest->at];
    const int challenger_first = (int)(st_random_bits(&learner->random) >> 63);
    take_part(learner, turn, role_of_pair(contest), contest, is_exempt);
    challenger->has_open_pair = 1;
    learner->pair = (st_open_pair){.is_open = 1,
                                   .number = learner->pair.number + 1,
                                   .contest = turn->contest,
                                   .challenger_first = challenger_first,
                                   .is_exempt = is_exempt,
                                   .challenger = challenger->choice,
                                   .request = plan->request,
                                   .opened_ns = st_clock_ns()};
    turn->number = learner->pair.number;
    run_by(turn, contest, challenger_first ? &challenger->choice : &contest->runner);
    atomic_store(&learner->pair_thread, this_thread());
}

static void drop_pair(st_learner *learner) {
    learner->pair.is_open = 0;
    atomic_store(&learner->pair_thread, 0);
}

/* If this call can be the second of the open pair (same thread, same request), sets up its turn and returns 1. Otherwise returns 0. */
static int is_second(st_learner *learner, const st_plan *plan, const st_contest *contest, st_turn *turn) {
    st_open_pair *pair = &learner->pair;
    if (!pair->is_open || pair->has_second || atomic_load(&learner->pair_thread) != this_thread()) return 0;
    if (pair->first_ns == 0 && !st_contest_is_resident(contest)) return 0; /* the host runs ahead of a GPU */
    if (pair->contest != turn->contest || !st_is_same_request(&pair->request, &plan->request)) return 0;
    take_part(learner, turn, role_of_pair(contest), contest, pair->is_exempt);
    turn->number = pair->number;
    pair->has_second = 1;
    run_by(turn, contest, pair->challenger_first ? &contest->runner : &pair->challenger);
    return 1;
}

/*
 * Begins a check or a pair, if the limits allow it or the trial pays. A check is an extra run even then, so it runs on credit: only while
 * nothing else is owed. Its cost is unknown until it ends, because it may compile.
 */
static void begin_trial(st_learner *learner, const st_plan *plan, st_contest *contest, int may_begin, st_turn *turn) {
    const st_challenger *challenger = &contest->challengers[contest->at];
    if (learner->pair.is_open) return;
    const int pays = may_be_exempt(plan) && st_trial_pays(challenger, learner->setup.rules.least_gain);
    const int is_affordable = may_begin && may_cost(learner, challenger->extra_ns);

    if (challenger->is_checked) {
        if (pays || is_affordable) begin_pair(learner, plan, contest, pays, turn);
        return;
    }

    const int has_credit = pays && may_cost(learner, 0);
    if (learner->has_check_on_credit || !(has_credit || is_affordable)) return;
    take_part(learner, turn, ST_TURN_CHECK, contest, has_credit);
    turn->challenger = challenger->choice;

    /* A resident call only asks whether the thread has done the check, and may have to ask many times. */
    turn->is_on_credit = has_credit && !st_contest_is_resident(contest);
    learner->has_check_on_credit = turn->is_on_credit;
}

/* Whether a bucket's first call opens its contest. Otherwise a sampled call does, so that rare shapes seldom take a place. */
static int may_have_leader(const st_learner *learner, const st_plan *plan) {
    if (!may_be_exempt(plan)) return 0;
    return plan->source != ST_SOURCE_FALLBACK || learner->setup.sharing.is_on || atomic_load(&learner->has_logged_lead);
}

static void choose_turn(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, int may_begin, st_turn *turn) {
    const st_open_pair *pair = &learner->pair;
    if (pair->is_open && st_clock_ns() - pair->opened_ns > (pair->has_second ? late_ns : pair_ns)) drop_pair(learner);
    st_contest *contest = find(learner, plan, position, form);
    if (contest == NULL) return;
    turn->contest = (uint32_t)(contest - learner->contests);
    if (contest->state == ST_CONTEST_FREE) {
        if (!may_begin && !may_have_leader(learner, plan)) return;
        contest->plan = *plan;
        contest->runner = contest->unlearned = plan->choice;
        ask_thread(learner, contest);
        return;
    }
    if (!st_choice_same(&plan->choice, &contest->plan.choice) || is_second(learner, plan, contest, turn)) return;
    run_by(turn, contest, &contest->runner);
    if (contest->state == ST_CONTEST_RESTING && st_clock_ns() >= contest->resume_ns) ask_thread(learner, contest);
    if (may_begin && st_contest_is_resident(contest)) { /* such calls are not timed, so this one stands for eight at the last known time */
        const double ns = contest->runner_ns > 0 ? contest->runner_ns : plan->predicted_ns;
        atomic_fetch_add_explicit(&learner->all_ns, (int64_t)(8 * ns), memory_order_relaxed);
    }
    if (contest->state == ST_CONTEST_ON) begin_trial(learner, plan, contest, may_begin, turn);
    if (turn->role != ST_TURN_PLAIN || !is_watched(contest) || st_contest_is_resident(contest)) return;
    turn->is_watched = 1;
    turn->unlearned = contest->unlearned;
    turn->audit = (st_audit){.elements = (double)plan->request.rows * (double)plan->request.cols};
}

/*
 * Whether call number `call` may begin a trial. One call in eight may, if the share of calls in trials stays within its limit. Taking every
 * eighth call would always pick the same request from a program that cycles through, say, four. So the call number is multiplied by the
 * golden ratio, whose multiples are evenly distributed for any period (Weyl 1916).
 */
static int may_begin_at(const st_learner *learner, uint64_t call) {
    const uint64_t taking_part = atomic_load_explicit(&learner->taking_part, memory_order_relaxed);
    return call * 0x9e3779b97f4a7c15u >> 61 == 0 && (taking_part + 2) * CALLS_A_PART <= call;
}

void st_learner_begin(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_turn *turn) {
    turn->role = ST_TURN_PLAIN;
    turn->has_choice = 0;
    turn->time_counts = 0;
    turn->is_told = 0;
    turn->is_watched = 0;
    turn->is_on_credit = 0;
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
    const int may_begin = may_begin_at(learner, call);
    if (!may_begin && !may_be_exempt(plan) && atomic_load_explicit(&learner->pair_thread, memory_order_relaxed) != this_thread() &&
        atomic_load_explicit(&learner->tracked, memory_order_relaxed) == 0)
        return;
    if (pthread_mutex_trylock(&learner->mutex) != 0) return;
    choose_turn(learner, plan, position, form, may_begin, turn);
    pthread_mutex_unlock(&learner->mutex);
    if (turn->role == ST_TURN_PAIR || turn->role == ST_TURN_BESIDE) turn->is_told = tells;
}

void st_learner_ask(st_learner *learner) {
    pthread_mutex_lock(&learner->mutex);
    learner->has_errand = 1;
    pthread_cond_signal(&learner->wake);
    pthread_mutex_unlock(&learner->mutex);
}

/* ---- after a call ----------------------------------------------------------------------------------------------------- */

static void keep_pair(st_learner *learner, const st_contest *contest, double runner_ns, double challenger_ns) {
    if (learner->pair_count == ST_PAIRS_KEPT) return;
    if (learner->pair_count == 0) pthread_cond_signal(&learner->wake);
    st_observation *pair = &learner->pairs[learner->pair_count++];
    *pair = (st_observation){.time = (int64_t)time(NULL),
                             .request = learner->pair.request,
                             .incumbent = contest->runner,
                             .challenger = contest->challengers[contest->at].choice,
                             .incumbent_ns = runner_ns,
                             .challenger_ns = challenger_ns,
                             .challenger_first = learner->pair.challenger_first,
                             .form = contest->form};
    /* Borrow struct_size to pass the device's index. write_log in background_tuner.c looks up the device's name and restores the field. */
    pair->request.struct_size = (uint32_t)contest->position;
}

/* Counts the pair for the other machines. */
static void tell_pair(st_learner *learner, const st_contest *contest, double runner_ns, double challenger_ns) {
    st_tally key = st_tally_of(&contest->plan, contest->position, st_contest_has_lengths(contest));
    key.choice = contest->runner;
    (void)st_tally_add_pair(learner->tallies, ST_TALLIES, &key, &learner->pair.challenger, runner_ns, challenger_ns);
}

/* Calls run `choice` from now on, and the thread updates the rule file. Further trials wait until the cooldown is over. */
static void switch_runner(st_learner *learner, st_contest *contest, const st_choice *choice, int32_t writes) {
    contest->runner = *choice;
    contest->writes = writes;
    contest->watch = (st_slowdown_watch){.usual_ns = 0};
    st_contest_track(learner, contest);
    rest(learner, contest);
    pthread_cond_signal(&learner->wake);
}

void st_contest_adopt(st_learner *learner, st_contest *contest) {
    const st_challenger *winner = &contest->challengers[contest->at];
    contest->won = winner->evidence;
    switch_runner(learner, contest, &winner->choice, winner->withdraws ? ST_WRITE_WITHDRAWAL : ST_WRITE_RULE);
}

static void judge(st_learner *learner, st_contest *contest, double runner_ns, double challenger_ns) {
    st_challenger *challenger = &contest->challengers[contest->at];
    const st_learning *rules = &learner->setup.rules;
    const st_evidence_rules needed = {.least_pairs = rules->least_pairs, .least_gain = rules->least_gain, .challengers = contest->tried};
    st_evidence_add(&challenger->evidence, runner_ns, challenger_ns);
    challenger->has_open_pair = 0;
    challenger->extra_ns = lost_by(contest, runner_ns, runner_ns * exp(-st_evidence_gain(&challenger->evidence)));
    const int verdict = st_evidence_judge(&challenger->evidence, &needed);
    challenger->best_gain = fmax(challenger->best_gain, log(runner_ns / challenger_ns));
    const double element_ns = challenger_ns / (double)learner->pair.request.rows / (double)learner->pair.request.cols;
    if (challenger->samples++ == 0 || element_ns < challenger->least_ns) challenger->least_ns = element_ns;
    challenger->is_out = verdict == ST_EVIDENCE_DROP;
    if (verdict != ST_EVIDENCE_ADOPT) {
        st_contest_go_on(learner, contest);
    } else if (challenger->withdraws || contest->kind == ST_FFT || learner->setup.check_winner == NULL) {
        st_contest_adopt(learner, contest);
    } else {
        contest->state = ST_CONTEST_CONFIRMING;
        pthread_cond_signal(&learner->wake);
    }
}

static void end_of_pair(st_learner *learner, const st_turn *turn, double ns) {
    st_open_pair *pair = &learner->pair;
    if (!pair->is_open || pair->number != turn->number) return;
    if (ns <= 0) {
        drop_pair(learner);
        return;
    }
    if (pair->first_ns == 0) {
        pair->first_ns = ns;
        return;
    }
    st_contest *contest = &learner->contests[pair->contest];
    if (contest->state != ST_CONTEST_ON || !st_choice_same(&contest->challengers[contest->at].choice, &pair->challenger)) {
        drop_pair(learner); /* this challenger is no longer on trial, for example because a check rejected it during the pair */
        return;
    }
    const double runner_ns = pair->challenger_first ? ns : pair->first_ns, challenger_ns = pair->challenger_first ? pair->first_ns : ns;
    contest->runner_ns = runner_ns;
    if (contest->kind != ST_FFT) learner->lost_ns += lost_by(contest, runner_ns, challenger_ns);
    keep_pair(learner, contest, runner_ns, challenger_ns);
    if (learner->setup.sharing.publishes) tell_pair(learner, contest, runner_ns, challenger_ns);
    drop_pair(learner);
    judge(learner, contest, runner_ns, challenger_ns);
}

/* The contest of a watched turn; NULL if another call has changed its runner in the meantime. */
static st_contest *watched_contest(st_learner *learner, const st_turn *turn) {
    st_contest *contest = &learner->contests[turn->contest];
    return st_choice_same(&contest->runner, &turn->choice) ? contest : NULL;
}

static int watch_call(st_learner *learner, const st_turn *turn, double ns) {
    if (ns <= 0 || pthread_mutex_trylock(&learner->mutex) != 0) return 0;
    st_contest *contest = watched_contest(learner, turn);
    const int is_suspect = contest != NULL && st_watch_call(&contest->watch, ns, turn->time_counts, turn->audit.elements);
    pthread_mutex_unlock(&learner->mutex);
    return is_suspect;
}

/* A call that failed runs no check. */
static void return_credit(st_learner *learner) {
    pthread_mutex_lock(&learner->mutex);
    learner->has_check_on_credit = 0;
    pthread_mutex_unlock(&learner->mutex);
}

int st_learner_end(st_learner *learner, const st_turn *turn, double ns) {
    if (learner->forks != st_forks()) return 0;
    if (ns > 0 && ns < 1e15) atomic_fetch_add_explicit(&learner->all_ns, turn->time_counts * (int64_t)ns, memory_order_relaxed);
    if (turn->is_on_credit && ns <= 0) return_credit(learner);
    if (turn->is_watched) return watch_call(learner, turn, ns);
    if (turn->role != ST_TURN_PAIR) return 0;
    pthread_mutex_lock(&learner->mutex);
    end_of_pair(learner, turn, ns);
    pthread_mutex_unlock(&learner->mutex);
    return 0;
}

static void retreat(st_learner *learner, st_contest *contest, const st_audit *audit) {
    const long long percent = llround(100 * expm1(audit->log_slowdowns / audit->lost_pairs));
    snprintf(contest->setback, sizeof contest->setback,
             "online autotuning withdrew the learned rule: on a recent input, its plan took %lld%% longer than the plan without it",
             percent);
    switch_runner(learner, contest, &contest->unlearned, ST_WRITE_WITHDRAWAL);
}

int st_learner_audited(st_learner *learner, st_turn *turn, double learned_ns, double unlearned_ns) {
    if (learner->forks != st_forks() || learned_ns <= 0 || unlearned_ns <= 0) return 0;
    pthread_mutex_lock(&learner->mutex);
    st_contest *contest = watched_contest(learner, turn);
    const st_audit_verdict verdict =
        contest != NULL ? st_watch_pair(&contest->watch, &turn->audit, learned_ns, unlearned_ns) : ST_AUDIT_KEEP;
    if (verdict == ST_AUDIT_WITHDRAW) retreat(learner, contest, &turn->audit);
    pthread_mutex_unlock(&learner->mutex);
    return verdict == ST_AUDIT_OPEN;
}

void st_learner_end_beside(st_learner *learner, const st_turn *turn, double ns) {
    if (learner->forks != st_forks()) return;
    pthread_mutex_lock(&learner->mutex);
    learner->lost_ns += turn->lost_ns;
    end_of_pair(learner, turn, ns);
    pthread_mutex_unlock(&learner->mutex);
}

void st_learner_checked(st_learner *learner, const st_turn *turn, double runner_ns, double challenger_ns, int outcome) {
    if (learner->forks != st_forks()) return;
    pthread_mutex_lock(&learner->mutex);
    st_contest *contest = &learner->contests[turn->contest];
    st_challenger *challenger = &contest->challengers[contest->at];
    learner->lost_ns += turn->lost_ns > 0 ? turn->lost_ns : challenger_ns;
    if (turn->is_on_credit) learner->has_check_on_credit = 0;
    if (contest->state == ST_CONTEST_ON && st_choice_same(&challenger->choice, &turn->challenger)) {
        challenger->is_checked = 1;
        challenger->extra_ns = lost_by(contest, runner_ns, challenger_ns);
        challenger->is_out = outcome != ST_CHECK_SAME || st_is_far_slower(challenger_ns, runner_ns);
        if (runner_ns > 0 && challenger_ns > 0) challenger->best_gain = log(runner_ns / challenger_ns);
        st_contest_go_on(learner, contest);
    }
    if (outcome == ST_CHECK_DIFFERENT && is_watched(contest) && st_choice_same(&contest->runner, &turn->challenger)) {
        snprintf(contest->setback, sizeof contest->setback, "online autotuning withdrew the learned rule: its plan gave a wrong answer");
        switch_runner(learner, contest, &contest->unlearned, ST_WRITE_WITHDRAWAL);
    }
    pthread_mutex_unlock(&learner->mutex);
}

void st_learner_tell(st_learner *learner, const st_plan *plan, int32_t position, int has_lengths, double ns) {
    if (learner->forks != st_forks() || pthread_mutex_trylock(&learner->mutex) != 0) return;
    const st_tally key = st_tally_of(plan, position, has_lengths);
    (void)st_tally_add(learner->tallies, ST_TALLIES, &key, ns / (double)plan->request.rows / (double)plan->request.cols);
    pthread_mutex_unlock(&learner->mutex);
}

int st_learner_look(st_learner *learner, const st_plan *plan, int32_t position, int32_t form, st_learner_view *view) {
    if (learner->forks != st_forks() || plan->request.kind > ST_WINDOW) return 0;
    pthread_mutex_lock(&learner->mutex);
    const st_contest *contest = find(learner, plan, position, form);
    const int is_known = contest != NULL && contest->state != ST_CONTEST_FREE && st_choice_same(&plan->choice, &contest->plan.choice);
    if (is_known) {
        *view = (st_learner_view){.runner = contest->runner, .is_learned = is_watched(contest), .gain = st_evidence_gain(&contest->won)};
        memcpy(view->setback, contest->setback, sizeof view->setback);
    }
    pthread_mutex_unlock(&learner->mutex);
    return is_known;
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
        pthread_cond_destroy(&learner->wake);
        pthread_mutex_destroy(&learner->mutex);
    }
    st_release(&host, learner, sizeof *learner);
}
