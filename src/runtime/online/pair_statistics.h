/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pair_statistics.h - aggregates the log by arm: a bucket, an incumbent plan and a challenger. */
#ifndef ST_ONLINE_PAIR_STATISTICS_H
#define ST_ONLINE_PAIR_STATISTICS_H

#include "online/observation.h"
#include "online/sequential_test.h"

enum { ST_ARM_REQUESTS = 4, ST_ARM_SLOTS = 4096 };

typedef struct st_arm {
    st_bucket bucket;
    st_choice incumbent, challenger;
    st_evidence evidence;  /* of its last trial: a pair that follows a loss begins a new one */
    int64_t last_time;     /* of its last pair, in seconds since 1970 */
    st_evidence reported;  /* in a replay of the log: of all pairs, or of those since the winning trial began */
    int64_t decided;       /* in a replay of the log, the pair at which it won; below 0: it lost there */
    uint32_t next_in_slot; /* 1 + the index of an earlier arm; 0: none */
    int32_t is_first;      /* no earlier arm of the bucket has its challenger */
    int32_t request_count; /* distinct requests; only the first few are kept */
    st_rank_request requests[ST_ARM_REQUESTS];
} st_arm;

/* Initialize to zero except for host. Free with st_arms_clear. */
typedef struct st_arms {
    const st_host *host;
    st_arm *items; /* the arms, in the order in which their first pairs were added */
    size_t count, bytes;
    uint32_t slots[ST_ARM_SLOTS]; /* by the hash of a bucket: 1 + the index of the last arm there; 0: none */
} st_arms;

/* Adds a pair to its arm. If arm is not NULL, *arm points to that arm until the next call. Errors: ST_E_MEMORY. */
st_status st_arms_add(st_arms *arms, const st_observation *pair, st_arm **arm);

/* Returns the bucket's arm that is older than `previous`, or its newest if that is NULL. Returns NULL after the oldest. */
st_arm *st_arms_next(const st_arms *arms, const st_bucket *bucket, const st_arm *previous);

/* Returns NULL if the two plans were never compared. */
st_arm *st_arms_find(const st_arms *arms, const st_bucket *bucket, const st_choice *incumbent, const st_choice *challenger);

/* Discards a bucket's evidence. Its challengers still count as tried. */
void st_arms_forget(st_arms *arms, const st_bucket *bucket);

/* Returns the number of distinct challengers that were tried in a bucket. */
int64_t st_arms_tried(const st_arms *arms, const st_bucket *bucket);

void st_arms_clear(st_arms *arms);

#endif
