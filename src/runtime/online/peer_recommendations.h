/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* peer_recommendations.h - derives planner hints and challengers from other machines' measurements. */
#ifndef ST_ONLINE_PEER_RECOMMENDATIONS_H
#define ST_ONLINE_PEER_RECOMMENDATIONS_H

#include "online/learner_state.h"
#include "online/pair_statistics.h"

/*
 * Syncs with Redis: publishes local timings, fetches those of peers, and updates the planner hints. `arms` is the local evidence. Call from
 * the learner's thread, without the mutex. Errors: ST_E_MEMORY and those of st_redis_sync_meet.
 */
st_status st_peer_recommendations_meet(st_learner *learner, const st_arms *arms);

/* Publishes the remaining timings at shutdown, within a time limit. */
void st_peer_recommendations_part(st_learner *learner);

typedef struct st_recommendation {
    st_choice choice;
    double gain; /* ln(time of the rival that it beat / its time) */
} st_recommendation;

/* Lists the Choices that won on peers in a contest's bucket, by decreasing gain, stopping at the current runner. Returns their count. */
enum { ST_MAX_RECOMMENDATIONS = 4 };
int32_t st_peer_recommendations_for(const st_learner *learner, const st_contest *contest,
                                    st_recommendation recommended[ST_MAX_RECOMMENDATIONS]);

/*
 * Returns the hint for the bucket that starts at heard[first], and sets *next to the start of the next bucket. The hint is the Choice with
 * the largest gain among those that beat a rival by 5% and lost by as much to none. Its weight is at most that of a tuning table's hint.
 * The weight is 0 if there is no such Choice, or if hints must not change the bucket's plans at run time.
 */
st_shared_wish st_peer_recommendations_wish(const st_tally *fetched, int32_t count, int32_t first, int32_t *next);

#endif
