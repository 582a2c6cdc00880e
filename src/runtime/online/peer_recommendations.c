/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* peer_recommendations.c - derives planner hints and challengers from timed pairs on other machines. */
#include "online/peer_recommendations.h"

#include <string.h>

#include "base/memory.h"
#include "device/choice_fields.h"
#include "plan/consensus.h"

/* ---- winners ---------------------------------------------------------------------------------------------------------- */

/*
 * Only pairs recommend. Totals of single runs come from other requests, machines and hours for each Choice: one that lost every pair on a
 * quiet machine can look faster than the plan that all the busy ones run.
 */

/*
 * A Choice has won as a first challenger is adopted by default. A publisher times no more pairs once it has adopted a plan, so the bar must
 * not rise with the comparisons that follow. A reader adopts nothing without its own test.
 */
static const st_evidence_rules winning = {.least_pairs = 5, .least_gain = 0.05, .challengers = 1};

/* A hint gets half of the maximum weight at HALF_PAIRS pairs. The other two constants bound the time that untrusted numbers can cost. */
enum { HALF_PAIRS = 16, MOST_PAIRS = 1 << 16, MOST_WINNERS = 16 };

typedef struct winner {
    const st_choice *choice;
    int64_t pairs;
    double gain;
} winner;

static const st_choice *side_of(const st_tally *tally, int side) { return side == 0 ? &tally->choice : &tally->rival; }

static st_evidence evidence_of(const st_tally *tally, int side) {
    const st_evidence all = st_tally_evidence(tally, side);
    if (all.pairs <= MOST_PAIRS) return all;
    return (st_evidence){.pairs = MOST_PAIRS, .wins = all.wins * MOST_PAIRS / all.pairs, .gains = st_evidence_gain(&all) * MOST_PAIRS};
}

/* A smaller loss than adoption needs would not make the publisher give the Choice up either. */
static int has_lost(const st_tally *pairs, int32_t count, const st_choice *choice) {
    for (int32_t i = 0; i < 2 * count; i++) {
        if (!st_choice_same(side_of(&pairs[i / 2], i % 2), choice)) continue;
        const st_evidence evidence = evidence_of(&pairs[i / 2], i % 2);
        if (st_evidence_has_lost(&evidence) && st_evidence_gain(&evidence) <= -winning.least_gain) return 1;
    }
    return 0;
}

/* Inserts a winner into a list that is sorted by decreasing gain. If the list is full, the worst is dropped. Returns the new count. */
static int32_t insert_winner(winner winners[MOST_WINNERS], int32_t count, winner found) {
    if (count == MOST_WINNERS && winners[count - 1].gain >= found.gain) return count;
    count += count < MOST_WINNERS;
    int32_t at = count - 1;
    for (; at > 0 && winners[at - 1].gain < found.gain; at--) winners[at] = winners[at - 1];
    winners[at] = found;
    return count;
}

/* The Choices that won against one and lost against none in the bucket that begins at `first`, each once, by falling gain. */
static int32_t find_winners(const st_tally *fetched, int32_t count, int32_t first, int32_t *next, winner winners[MOST_WINNERS]) {
    int32_t found = 0, kept = 0, paired = 0;
    for (*next = first; *next < count && st_tally_compare_buckets(&fetched[first], &fetched[*next]) == 0; ++*next)
        paired += fetched[*next].is_paired;
    const st_tally *pairs = fetched + *next - paired;
    for (int32_t i = 0; i < 2 * paired; i++) {
        const st_evidence evidence = evidence_of(&pairs[i / 2], i % 2);
        if (st_evidence_judge(&evidence, &winning) != ST_EVIDENCE_ADOPT) continue;
        found = insert_winner(winners, found, (winner){side_of(&pairs[i / 2], i % 2), evidence.pairs, st_evidence_gain(&evidence)});
    }
    for (int32_t i = 0; i < found; i++) {
        int is_new = 1;
        for (int32_t j = 0; j < kept; j++) is_new &= !st_choice_same(winners[j].choice, winners[i].choice);
        if (is_new && !has_lost(pairs, paired, winners[i].choice)) winners[kept++] = winners[i];
    }
    return kept;
}

/* ---- hints ------------------------------------------------------------------------------------------------------------ */

typedef struct hint_list {
    int32_t count;
    st_shared_wish items[ST_MAX_PEER_HINTS];
} hint_list;

static int has_contest(const st_learner *learner, const st_shared_wish *hint) {
    const int32_t form = hint->kind & ST_FORM_FLAGS;
    st_contest_key key = {hint->position, form, hint->kind - form, hint->bytes, hint->threads, hint->rows, hint->cols, hint->kept};
    if (st_contests_next(&learner->contests, &key, NULL) != NULL) return 1;
    key.form |= ST_FORM_RESIDENT;
    return st_contests_next(&learner->contests, &key, NULL) != NULL;
}

static int has_evidence(const st_learner *learner, const st_arms *arms, const st_shared_wish *hint) {
    st_bucket bucket;
    memset(&bucket, 0, sizeof bucket);
    memcpy(&bucket, &hint->kind, 6 * sizeof(int32_t));
    st_learner_device_key(learner, hint->position, hint->kind, bucket.device);
    bucket.kind &= ~ST_FORM_FLAGS;
    return st_arms_next(arms, &bucket, NULL) != NULL;
}

/*
 * Whether a bucket may get a hint. Data from peers can arrive at any time, but FFT results must stay bit-identical within a context. An
 * FFT's one-thread plan determines its rounding, so it gets no hints; Choices that peers recommend for it are only tried as challengers.
 * Its multithreaded plan may get hints, because that only determines how the work is divided among threads.
 */
static int may_get_hint(const st_tally *tally) { return tally->kind != ST_FFT || tally->threads > 1; }

st_shared_wish st_peer_recommendations_wish(const st_tally *fetched, int32_t count, int32_t first, int32_t *next) {
    winner winners[MOST_WINNERS];
    st_shared_wish hint;
    memset(&hint, 0, sizeof hint);
    if (find_winners(fetched, count, first, next, winners) == 0 || !may_get_hint(&fetched[first])) return hint;
    memcpy(&hint, &fetched[first], offsetof(st_tally, choice));
    hint.choice = *winners[0].choice;
    hint.weight = ST_HINT_WEIGHT * (double)winners[0].pairs / (double)(winners[0].pairs + HALF_PAIRS);
    return hint;
}

static void gather(const st_learner *learner, const st_arms *arms, hint_list *hints) {
    int32_t count;
    const st_tally *fetched = st_redis_sync_heard(learner->unison, &count, NULL);
    for (int32_t i = 0, next; i < count && hints->count < ST_MAX_PEER_HINTS; i = next) {
        st_shared_wish *hint = &hints->items[hints->count];
        *hint = st_peer_recommendations_wish(fetched, count, i, &next);
        hints->count += hint->weight > 0 && !has_evidence(learner, arms, hint);
    }
}

/*
 * Keeps the hints of buckets that already have a contest unchanged: such a bucket keeps its published hint, if any, and gets no new one.
 * Trials compare challengers with the plan that the bucket had when its contest opened, so that plan must not change.
 */
static void settle(st_learner *learner, hint_list *hints) {
    int32_t present_count, kept = 0;
    const st_shared_wish *present = st_wish_board_present(&learner->wishes, &present_count);
    pthread_mutex_lock(&learner->mutex);
    for (int32_t i = 0; i < hints->count; i++)
        if (!has_contest(learner, &hints->items[i])) hints->items[kept++] = hints->items[i];
    for (int32_t i = 0; i < present_count && kept < ST_MAX_PEER_HINTS; i++)
        if (has_contest(learner, &present[i])) hints->items[kept++] = present[i];
    pthread_mutex_unlock(&learner->mutex);
    hints->count = kept;
}

/* ---- meeting ---------------------------------------------------------------------------------------------------------- */

static void queue_update(st_learner *learner) {
    if (!st_redis_sync_wants_news(learner->unison)) return;
    pthread_mutex_lock(&learner->mutex);
    st_redis_sync_give(learner->unison, learner->tallies);
    memset(learner->tallies, 0, sizeof learner->tallies);
    pthread_mutex_unlock(&learner->mutex);
}

st_status st_peer_recommendations_meet(st_learner *learner, const st_arms *arms) {
    queue_update(learner);
    const st_status met = st_redis_sync_meet(learner->unison);
    if (!st_redis_sync_has_heard(learner->unison)) return met;
    hint_list *hints = st_allocate(&learner->host, sizeof *hints);
    if (hints == NULL) return met; /* the next time */
    hints->count = 0;
    gather(learner, arms, hints);
    settle(learner, hints);
    const st_status status = st_wish_board_put(&learner->wishes, &learner->host, hints->items, hints->count);
    st_release(&learner->host, hints, sizeof *hints);
    atomic_fetch_add(&learner->meetings, 1);
    return status == ST_OK ? met : status;
}

void st_peer_recommendations_part(st_learner *learner) {
    queue_update(learner);
    st_redis_sync_resume(learner->unison); /* closing has stopped it */
    st_redis_sync_part(learner->unison);
}

int32_t st_peer_recommendations_for(const st_learner *learner, const st_contest *contest,
                                    st_recommendation recommended[ST_MAX_RECOMMENDATIONS]) {
    winner winners[MOST_WINNERS];
    int32_t count = 0, first = 0, next, found = 0;
    if (learner->unison == NULL) return 0;
    const st_tally key = st_tally_of(&contest->plan, contest->key.position, st_contest_has_lengths(contest));
    const st_tally *fetched = st_redis_sync_heard(learner->unison, &count, NULL);
    while (first < count && st_tally_compare_buckets(&fetched[first], &key) != 0) first++;
    const int32_t won = first < count ? find_winners(fetched, count, first, &next, winners) : 0;
    for (; found < won && found < ST_MAX_RECOMMENDATIONS && !st_choice_same(winners[found].choice, &contest->runner); found++)
        recommended[found] = (st_recommendation){*winners[found].choice, winners[found].gain};
    return found;
}
