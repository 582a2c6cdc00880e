/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rule_weight.c - searches for a rule's weight by running the planner with trial weights. */
#include "online/rule_weight.h"

#include "base/fail.h"
#include "device/choice_fields.h"
#include "plan/fallback.h"

/* The maximum weight of a learned rule, in hundredths. A learned rule therefore cannot override a hand-written one that is heavier. */
enum { MOST_WEIGHT = 10000 };

static uint32_t differing(const st_choice *a, const st_choice *b) {
    uint32_t fields = 0;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (st_choice_get(a, field) != st_choice_get(b, field)) fields |= (uint32_t)1 << field;
    return fields;
}

/*
 * Checks whether the planner, given the rule `line`, selects the rule's Choice for every request. Sets *failed to the index of the first
 * request for which it does not, or to request_count if there is none.
 */
static st_status picks(const st_registered *device, const st_device_caps *caps, const st_sources *sources, const st_rank_request *requests,
                       int32_t request_count, const st_learned_line *line, int32_t *failed) {
    st_sources given = *sources;
    given.learned_from = ST_LEARNED_GIVEN;
    given.learned = line;
    for (*failed = 0; *failed < request_count; ++*failed) {
        const st_rank_request *request = &requests[*failed];
        st_choice wanted = line->choice;
        st_plan plan;
        const st_status status = st_decide(device, caps, request, &given, NULL, &plan, NULL);
        if (status != ST_OK) return status;
        st_choice_normalise(&device->backend, request, caps, &wanted, NULL);
        if (!st_choice_same(&plan.choice, &wanted)) return ST_OK;
    }
    return ST_OK;
}

st_status st_rule_weigh(const st_registered *device, const st_device_caps *caps, const st_sources *sources, const st_rank_request *requests,
                        int32_t request_count, const st_choice *winner, const st_choice *loser, st_learned_line *line) {
    st_choice fallback;
    int32_t failed;
    st_fallback_choice(device, caps, &requests[0], &fallback);
    st_choice_normalise(&device->backend, &requests[0], caps, &fallback, NULL);
    line->choice = *winner;
    line->fields = differing(winner, st_choice_same(winner, &fallback) ? loser : &fallback);
    line->weight = MOST_WEIGHT;
    st_status status = picks(device, caps, sources, requests, request_count, line, &failed);
    if (status == ST_OK && failed < request_count) { /* other rules may move a field in which the winner agrees with the fallback */
        line->fields |= differing(winner, loser);
        status = picks(device, caps, sources, requests, request_count, line, &failed);
    }
    if (status != ST_OK) return status;
    if (failed < request_count)
        return st_fail(ST_E_RANGE, "no rule can select the winning plan for %lld x %lld: a hard or heavily weighted rule overrides it",
                       (long long)requests[failed].rows, (long long)requests[failed].cols);
    /* Bisect for the smallest weight that works. `low` is always too small, and line->weight is always sufficient. */
    for (int32_t low = 0; line->weight - low > 1;) {
        st_learned_line lighter = *line;
        lighter.weight = low + (line->weight - low) / 2;
        if ((status = picks(device, caps, sources, requests, request_count, &lighter, &failed)) != ST_OK) return status;
        if (failed == request_count)
            line->weight = lighter.weight;
        else
            low = lighter.weight;
    }
    return ST_OK;
}
