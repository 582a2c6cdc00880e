/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pair_statistics.c - keeps the arms in a list, with a chained hash table over their buckets. */
#include "online/pair_statistics.h"

#include <string.h>

#include "base/hash64.h"
#include "base/memory.h"
#include "device/choice_fields.h"

/* The log is untrusted, and each of its lines could name a new arm. Beyond these limits, pairs of new arms are ignored. */
enum { MAX_ARMS = 1 << 16, MAX_ARMS_PER_BUCKET = 512 };

static uint32_t slot_of(const st_bucket *bucket) {
    const int32_t numbers[] = {bucket->kind, bucket->bytes, bucket->threads, bucket->rows, bucket->cols, bucket->kept};
    const uint64_t seed = st_hash64_of(numbers, sizeof numbers, 0);
    return (uint32_t)(st_hash64_of(bucket->device, strlen(bucket->device), seed) % ST_ARM_SLOTS);
}

st_arm *st_arms_next(const st_arms *arms, const st_bucket *bucket, const st_arm *previous) {
    uint32_t link = previous != NULL ? previous->next_in_slot : arms->slots[slot_of(bucket)];
    while (link != 0 && st_bucket_compare(&arms->items[link - 1].bucket, bucket) != 0) link = arms->items[link - 1].next_in_slot;
    return link != 0 ? &arms->items[link - 1] : NULL;
}

st_arm *st_arms_find(const st_arms *arms, const st_bucket *bucket, const st_choice *incumbent, const st_choice *challenger) {
    for (st_arm *arm = NULL; (arm = st_arms_next(arms, bucket, arm)) != NULL;)
        if (st_choice_same(&arm->challenger, challenger) && st_choice_same(&arm->incumbent, incumbent)) return arm;
    return NULL;
}

static int has_request(const st_arm *arm, const st_rank_request *request) {
    for (int32_t i = 0; i < arm->request_count; i++) {
        const st_rank_request *one = &arm->requests[i];
        if (one->rows == request->rows && one->cols == request->cols && one->k == request->k && one->lo == request->lo &&
            one->hi == request->hi && one->dtype == request->dtype)
            return 1;
    }
    return 0;
}

/* Appends the arm of a pair, unless that exceeds a limit. *made is then unchanged. */
static st_status append(st_arms *arms, const st_bucket *bucket, const st_observation *pair, st_arm **made) {
    int32_t siblings = 0, is_first = 1;
    for (const st_arm *arm = NULL; (arm = st_arms_next(arms, bucket, arm)) != NULL; siblings++)
        is_first &= !st_choice_same(&arm->challenger, &pair->challenger);
    if (arms->count == MAX_ARMS || siblings == MAX_ARMS_PER_BUCKET) return ST_OK;

    void *items = arms->items;
    const st_status status = st_grow(arms->host, &items, &arms->bytes, (arms->count + 1) * sizeof *arms->items);
    if (status != ST_OK) return status;
    arms->items = items;

    uint32_t *slot = &arms->slots[slot_of(bucket)];
    *made = &arms->items[arms->count++];
    **made = (st_arm){*bucket, pair->incumbent, pair->challenger, .next_in_slot = *slot, .is_first = is_first};
    *slot = (uint32_t)arms->count;
    return ST_OK;
}

st_status st_arms_add(st_arms *arms, const st_observation *pair, st_arm **out) {
    const st_bucket bucket = st_observation_bucket(pair);
    st_arm *arm = st_arms_find(arms, &bucket, &pair->incumbent, &pair->challenger);
    const st_status status = arm == NULL ? append(arms, &bucket, pair, &arm) : ST_OK;
    if (out != NULL) *out = arm;
    if (arm == NULL) return status;

    if (st_evidence_is_dropped(&arm->evidence)) arm->evidence = (st_evidence){.pairs = 0};
    st_evidence_add(&arm->evidence, pair->incumbent_ns, pair->challenger_ns);
    arm->last_time = pair->time;
    if (arm->request_count < ST_ARM_REQUESTS && !has_request(arm, &pair->request)) arm->requests[arm->request_count++] = pair->request;
    return ST_OK;
}

void st_arms_forget(st_arms *arms, const st_bucket *bucket) {
    for (st_arm *arm = NULL; (arm = st_arms_next(arms, bucket, arm)) != NULL;) arm->evidence = (st_evidence){.pairs = 0};
}

int64_t st_arms_tried(const st_arms *arms, const st_bucket *bucket) {
    int64_t tried = 0;
    for (const st_arm *arm = NULL; (arm = st_arms_next(arms, bucket, arm)) != NULL;) tried += arm->is_first;
    return tried;
}

void st_arms_clear(st_arms *arms) {
    const st_host *host = arms->host;
    st_release(host, arms->items, arms->bytes);
    memset(arms, 0, sizeof *arms);
    arms->host = host;
}
