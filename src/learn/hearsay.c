/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hearsay.c - from times that other machines measured to wishes, and to challengers. */
#include "learn/hearsay.h"

#include <string.h>

#include "base/memory.h"
#include "plan/consensus.h"
#include "spiraltorch/spiralk.h"

/* What fewer runs say is noise; and a wish has half its weight at so many. */
enum { LEAST_RUNS = 8, HALF_RUNS = 32 };

double st_hearsay_weight(int64_t runs) { return ST_HINT_WEIGHT * (double)runs / (double)(runs + HALF_RUNS); }

/* ---- wishes ----------------------------------------------------------------------------------------------------------- */

typedef struct wish_list {
    int32_t count;
    st_shared_wish items[ST_SHARED_WISHES];
} wish_list;

static int has_contest(const st_learner *learner, const st_shared_wish *wish) {
    for (int32_t i = 0; i < ST_CONTESTS; i++) {
        const st_contest *one = &learner->contests[i];
        if (one->state != ST_CONTEST_FREE && one->position == wish->position && one->kind == wish->kind && one->bytes == wish->bytes &&
            one->threads == wish->threads && one->rows == wish->rows && one->cols == wish->cols && one->kept == wish->kept)
            return 1;
    }
    return 0;
}

static int has_evidence(const st_learner *learner, const st_arms *arms, const st_shared_wish *wish) {
    const st_registered *device = &learner->setup.registry->items[wish->position];
    char identity[256] = "";
    st_bucket bucket;
    memset(&bucket, 0, sizeof bucket);
    memcpy(&bucket, &wish->kind, 6 * sizeof(int32_t));
    (void)st_spiralk_identity(&device->info, identity);
    st_learned_device(identity, device->backend.kernel_hash(device->backend.self), bucket.device);
    for (size_t i = 0; i < arms->count; i++)
        if (st_bucket_compare(&arms->items[i].bucket, &bucket) == 0) return 1;
    return 0;
}

/*
 * News come at any time, and a context's transforms keep their bits. So no wish is for one thread's plan, which decides them: these Choices
 * are tried, and then learned. Of several threads' plan a transform takes no more than how they share its lines.
 */
static int may_be_wished(const st_tally *tally) { return tally->kind != ST_FFT || tally->threads > 1; }

const st_tally *st_hearsay_best(const st_tally *heard, int32_t count, int32_t first, int32_t *next) {
    const st_tally *best = NULL;
    int32_t compared = 0, i = first;
    for (; i < count && st_tally_compare_buckets(&heard[first], &heard[i]) == 0; i++) {
        if (heard[i].runs < LEAST_RUNS) continue;
        if (compared++ == 0) best = &heard[i];
    }
    *next = i;
    return compared < 2 || !may_be_wished(&heard[first]) ? NULL : best;
}

static void gather(const st_learner *learner, const st_arms *arms, wish_list *wishes) {
    int32_t count;
    const st_tally *heard = st_unison_heard(learner->unison, &count, NULL);
    for (int32_t i = 0, next; i < count && wishes->count < ST_SHARED_WISHES; i = next) {
        const st_tally *best = st_hearsay_best(heard, count, i, &next);
        if (best == NULL) continue;
        st_shared_wish *wish = &wishes->items[wishes->count];
        memset(wish, 0, sizeof *wish);
        memcpy(wish, best, offsetof(st_tally, choice));
        wish->choice = best->choice;
        wish->weight = st_hearsay_weight(best->runs);
        wishes->count += !has_evidence(learner, arms, wish);
    }
}

/*
 * Trials compare with the plan that a bucket had when they began, so that this plan stays as it is: a bucket in which they are under way
 * keeps the wish that it has, or has none.
 */
static void settle(st_learner *learner, wish_list *wishes) {
    int32_t present_count, kept = 0;
    const st_shared_wish *present = st_wish_board_present(&learner->wishes, &present_count);
    pthread_mutex_lock(&learner->mutex);
    for (int32_t i = 0; i < wishes->count; i++)
        if (!has_contest(learner, &wishes->items[i])) wishes->items[kept++] = wishes->items[i];
    for (int32_t i = 0; i < present_count && kept < ST_SHARED_WISHES; i++)
        if (has_contest(learner, &present[i])) wishes->items[kept++] = present[i];
    pthread_mutex_unlock(&learner->mutex);
    wishes->count = kept;
}

/* ---- meeting ---------------------------------------------------------------------------------------------------------- */

static void give_news(st_learner *learner) {
    if (!st_unison_wants_news(learner->unison)) return;
    pthread_mutex_lock(&learner->mutex);
    st_unison_give(learner->unison, learner->tallies);
    memset(learner->tallies, 0, sizeof learner->tallies);
    pthread_mutex_unlock(&learner->mutex);
}

st_status st_hearsay_meet(st_learner *learner, const st_arms *arms) {
    give_news(learner);
    const st_status met = st_unison_meet(learner->unison);
    if (!st_unison_has_heard(learner->unison)) return met;
    wish_list *wishes = st_allocate(&learner->host, sizeof *wishes);
    if (wishes == NULL) return met; /* the next time */
    wishes->count = 0;
    gather(learner, arms, wishes);
    settle(learner, wishes);
    const st_status status = st_wish_board_put(&learner->wishes, &learner->host, wishes->items, wishes->count);
    st_release(&learner->host, wishes, sizeof *wishes);
    atomic_fetch_add(&learner->meetings, 1);
    return status == ST_OK ? met : status;
}

void st_hearsay_part(st_learner *learner) {
    give_news(learner);
    st_unison_resume(learner->unison); /* closing has stopped it */
    st_unison_part(learner->unison);
}

int32_t st_hearsay_for(const st_learner *learner, const st_contest *contest, st_choice choices[ST_HEARSAY]) {
    int32_t count = 0, found = 0;
    if (learner->unison == NULL) return 0;
    const st_tally key = st_tally_of(&contest->plan, contest->position), *heard = st_unison_heard(learner->unison, &count, NULL);
    for (int32_t i = 0; i < count && found < ST_HEARSAY; i++) {
        if (heard[i].runs < LEAST_RUNS || st_tally_compare_buckets(&heard[i], &key) != 0) continue;
        if (memcmp(&heard[i].choice, &contest->runner, sizeof contest->runner) == 0) break;
        choices[found++] = heard[i].choice;
    }
    return found;
}
