/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* shared_timings.c - the functions of learn.h that report timings shared through Redis. */
#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "engine/context_state.h"
#include "engine/self_rewrite.h"
#include "online/learning_settings.h"
#include "online/peer_recommendations.h"
#include "plan/decide.h"

static st_learned_for where_of(const st_context *context, const st_tally *tally) {
    st_bucket bucket = {.kind = tally->kind & ~ST_FORM_FLAGS,
                        .bytes = tally->bytes,
                        .threads = tally->threads,
                        .rows = tally->rows,
                        .cols = tally->cols,
                        .kept = tally->kept};
    st_own_device_key(&context->registry.items[tally->position], 0, tally->kind, bucket.device);
    return st_learned_for_of(&bucket);
}

static void show_all(const st_context *context, const st_redis_sync *unison, void (*show)(void *user, const st_shared_time *time),
                     void *user) {
    int32_t count;
    const st_tally *heard = st_redis_sync_heard(unison, &count, NULL);
    for (int32_t i = 0, next; i < count; i = next) {
        st_shared_wish hint = st_peer_recommendations_wish(heard, count, i, &next);
        const st_shared_time untimed = {.struct_size = sizeof untimed, .where = where_of(context, &heard[i]), .choice = hint.choice};
        st_shared_time time = untimed;
        for (int32_t j = i; j < next && !heard[j].is_paired; j++) {
            const int is_hinted = memcmp(&heard[j].choice, &hint.choice, sizeof hint.choice) == 0;
            time.choice = heard[j].choice;
            time.runs = heard[j].runs;
            time.element_ns = exp(st_tally_mean(&heard[j]));
            time.weight = is_hinted ? hint.weight : 0;
            show(user, &time);
            if (is_hinted) hint.weight = 0;
        }
        time = untimed; /* list the hint even if peers reported only pairs for its Choice */
        time.weight = hint.weight;
        if (time.weight > 0) show(user, &time);
    }
}

st_status st_learning_shared(st_context *context, int64_t *publishers, void (*show)(void *user, const st_shared_time *time), void *user) {
    ST_PLAIN_FLOATS;
    st_sharing sharing;
    st_redis_sync *unison;
    int32_t count;
    if (context == NULL || show == NULL) return st_fail(ST_E_ARGUMENT, "%s is NULL", context == NULL ? "context" : "show");
    if (st_sharing_variable() == NULL)
        return st_fail(ST_E_STATE, "REDIS_URL is not set, or ST_REDIS_URL is none: nothing is shared; set ST_REDIS_URL to a server");
    st_status status = st_sharing_read(&sharing);
    if (status == ST_OK) status = st_sharing_read_address(&sharing);
    if (status == ST_OK) status = st_gpus_discover(context);
    sharing.publishes = 0;
    if (status == ST_OK) status = st_redis_sync_create(&context->resources.host, &sharing, &unison);
    if (status != ST_OK) return status;
    st_redis_sync_subscribe(unison, &context->registry, context->registry.count);
    status = st_redis_sync_meet(unison);
    int64_t known = 0;
    (void)st_redis_sync_heard(unison, &count, &known);
    if (status == ST_OK && publishers != NULL) *publishers = known;
    if (status == ST_OK) show_all(context, unison, show, user);
    st_redis_sync_destroy(unison);
    return status;
}
