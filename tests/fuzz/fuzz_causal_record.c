/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fuzz_causal_record.c - any bytes as the record of a causal graph's plan. The checksum is appended, so that the fields behind it are
 * reached. A record that replays can be read, traced and adapted, and saving it gives a record that replays again.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash64.h"
#include "require.h"
#include "spiraltorch/causal.h"

static void check_forecast(st_causal_plan *plan) {
    st_causal_forecast forecast = {.struct_size = sizeof forecast};
    uint64_t length;
    require(st_causal_plan_read(plan, &forecast) == ST_OK);
    require(forecast.count <= ST_CAUSAL_STAGES && forecast.order_count <= forecast.count);
    for (int32_t i = 0; i < forecast.order_count; i++) require(forecast.order[i] >= 0 && forecast.order[i] < forecast.count);
    for (int32_t i = 0; i < forecast.count; i++)
        require(forecast.steps[i].fate >= 0 && forecast.steps[i].fate <= ST_CAUSAL_SKIP_CANCELED && forecast.steps[i].name != NULL);
    require(st_causal_plan_trace(plan, NULL, 0, &length) == ST_OK);
}

static void check_saved(st_causal_plan *plan) {
    uint64_t length;
    st_causal_plan *replayed;
    require(st_causal_plan_save(plan, NULL, 0, &length) == ST_OK);
    void *record = malloc((size_t)length);
    require(record != NULL && st_causal_plan_save(plan, record, length, &length) == ST_OK);
    require(st_causal_replay(NULL, record, length, -1, &replayed) == ST_OK);
    st_causal_plan_destroy(replayed);
    free(record);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes) {
    st_causal_plan *plan;
    if (bytes == 0) return 0;
    const uint64_t checksum = st_hash64_of(data, bytes, 0);
    char *record = malloc(bytes + sizeof checksum);
    require(record != NULL);
    memcpy(record, data, bytes);
    memcpy(record + bytes, &checksum, sizeof checksum);
    const st_status status = st_causal_replay(NULL, record, bytes + sizeof checksum, -1, &plan);
    free(record);
    require(status == ST_OK || (status == ST_E_FORMAT && plan == NULL));
    if (status != ST_OK) return 0;
    check_forecast(plan);
    for (int32_t stage = 0; stage < 4; stage++) {
        const st_causal_observation observation =
            (st_causal_observation)((checksum >> 8 * stage & 255) % (ST_CAUSAL_OBSERVE_EXTENSION + 1));
        const st_status adapted = st_causal_plan_adapt(plan, observation, stage, 1000000);
        require(adapted == ST_OK || adapted == ST_E_ARGUMENT || adapted == ST_E_STATE);
    }
    check_forecast(plan);
    check_saved(plan);
    st_causal_plan_destroy(plan);
    return 0;
}
