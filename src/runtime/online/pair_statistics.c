/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* pair_statistics.c - keeps the arms in a plain list, which suffices for a few thousand log lines and a few dozen arms. */
#include "online/pair_statistics.h"

#include <string.h>

#include "base/memory.h"

/* The log is untrusted, and each of its lines could name a new arm. Once the list has this many arms, pairs of new arms are ignored. */
enum { MOST_ARMS = 4096 };

st_arm *st_arms_find(const st_arms *arms, const st_bucket *bucket, const st_choice *incumbent, const st_choice *challenger) {
    for (size_t i = 0; i < arms->count; i++) {
        st_arm *arm = &arms->items[i];
        if (memcmp(&arm->challenger, challenger, sizeof *challenger) == 0 && memcmp(&arm->incumbent, incumbent, sizeof *incumbent) == 0 &&
            st_bucket_compare(&arm->bucket, bucket) == 0)
            return arm;
    }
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

st_status st_arms_add(st_arms *arms, const st_observation *pair, st_arm **out) {
    const st_bucket bucket = st_observation_bucket(pair);
    st_arm *arm = st_arms_find(arms, &bucket, &pair->incumbent, &pair->challenger);
    if (out != NULL) *out = NULL;
    if (arm == NULL) {
        if (arms->count == MOST_ARMS) return ST_OK;
        void *items = arms->items;
        const st_status status = st_grow(arms->host, &items, &arms->bytes, (arms->count + 1) * sizeof *arm);
        if (status != ST_OK) return status;
        arms->items = items;
        arm = &arms->items[arms->count++];
        memset(arm, 0, sizeof *arm);
        arm->bucket = bucket;
        arm->incumbent = pair->incumbent;
        arm->challenger = pair->challenger;
    }
    st_evidence_add(&arm->evidence, pair->incumbent_ns, pair->challenger_ns);
    if (arm->request_count < ST_ARM_REQUESTS && !has_request(arm, &pair->request)) arm->requests[arm->request_count++] = pair->request;
    if (out != NULL) *out = arm;
    return ST_OK;
}

void st_arms_forget(st_arms *arms, const st_bucket *bucket) {
    for (size_t i = 0; i < arms->count; i++)
        if (st_bucket_compare(&arms->items[i].bucket, bucket) == 0) arms->items[i].evidence = (st_evidence){.pairs = 0};
}

int64_t st_arms_tried(const st_arms *arms, const st_bucket *bucket) {
    int64_t tried = 0;
    for (size_t i = 0; i < arms->count; i++) {
        if (st_bucket_compare(&arms->items[i].bucket, bucket) != 0) continue;
        int is_first = 1;
        for (size_t j = 0; j < i && is_first; j++)
            is_first = memcmp(&arms->items[j].challenger, &arms->items[i].challenger, sizeof(st_choice)) != 0 ||
                       st_bucket_compare(&arms->items[j].bucket, bucket) != 0;
        tried += is_first;
    }
    return tried;
}

void st_arms_clear(st_arms *arms) {
    st_release(arms->host, arms->items, arms->bytes);
    arms->items = NULL;
    arms->count = arms->bytes = 0;
}
