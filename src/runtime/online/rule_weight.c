/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * rule_weight.c - searches for a rule's weight by running the planner with trial weights.
 *
 * The cost model favors the winner by more at some shapes than at others, and the planner can be asked about only a few. So the weight does
 * not count on the model's help: it exceeds what the other rules give any proposal. It is then raised until the rule wins on a grid over
 * the bucket, and gets a margin for the shapes between.
 */
#include "online/rule_weight.h"

#include <math.h>

#include "base/fail.h"
#include "device/choice_fields.h"
#include "plan/fallback.h"
#include "rank/request.h"

/* In hundredths. A learned rule cannot override a hand-written one that is much heavier than MAX_WEIGHT. */
enum { MAX_WEIGHT = 10000, MARGIN = 50 };

/* ---- the grid --------------------------------------------------------------------------------------------------------- */

enum { STEPS = 3 };

/* The lower bound, the middle or the upper bound of the range (2^(i-1), 2^i] that contains `size`. */
static int64_t step_of(int64_t size, int step) {
    const int32_t octave = st_octave(size);
    if (octave == 0 || octave > 62) return size;
    const int64_t high = (int64_t)1 << octave, low = high / 2 + 1;
    return low + (high - low) * step / (STEPS - 1);
}

int32_t st_bucket_grid(const st_rank_request *inside, st_rank_request grid[ST_GRID_POINTS]) {
    const int is_selection = inside->kind != ST_FFT;
    int32_t count = 0;
    for (int point = 0; point < (is_selection ? ST_GRID_POINTS : STEPS * STEPS); point++) {
        st_rank_request request = *inside;
        request.rows = step_of(inside->rows, point % STEPS);
        request.row_stride = request.cols = step_of(inside->cols, point / STEPS % STEPS);

        int64_t width = step_of(st_request_width(inside), point / (STEPS * STEPS));
        if (width > request.cols) width = request.cols;
        if (inside->kind == ST_WINDOW) { /* it keeps its relative position in the row */
            request.lo = (int64_t)fmin((double)inside->lo / (double)inside->cols * (double)request.cols, (double)(request.cols - width));
            request.hi = request.lo + width;
        } else if (is_selection) {
            request.k = width;
        }
        count += st_planned_request_check(&request, inside->threads, &grid[count]) == ST_OK;
    }
    return count;
}

/* ---- asking the planner ----------------------------------------------------------------------------------------------- */

typedef struct search {
    const st_registered *device;
    const st_device_caps *caps;
    const st_sources *sources;
    const st_rule_scope *scope;
    int32_t count; /* of the scope's requests and then the grid's */
    st_rank_request grid[ST_GRID_POINTS];
    st_learned_line *line;
    st_status status; /* ST_E_MEMORY once the planner has run out of it */
} search;

static const st_rank_request *request_at(const search *self, int32_t at) {
    return at < self->scope->count ? &self->scope->requests[at] : &self->grid[at - self->scope->count];
}

/* The fields in which a Choice differs from another one that is normalized for a request. */
static uint32_t differing(const search *self, const st_rank_request *request, const st_choice *choice, st_choice other) {
    uint32_t fields = 0;
    st_choice_normalise(&self->device->backend, request, self->caps, &other, NULL);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (st_choice_get(choice, field) != st_choice_get(&other, field)) fields |= (uint32_t)1 << field;
    return fields;
}

static uint32_t differing_from_default(const search *self, const st_rank_request *request, const st_choice *choice) {
    st_choice fallback;
    st_fallback_choice(self->device, self->caps, request, &fallback);
    return differing(self, request, choice, fallback);
}

/* Plans a request with the rule at a weight, or without any if that is 0. Returns 0 if the request has no plan. */
static int plan_with(search *self, const st_rank_request *request, int32_t weight, st_plan *plan, st_decision *decision) {
    st_learned_line line = *self->line;
    st_sources given = *self->sources;
    line.weight = weight;
    given.learned = &line;
    given.learned_from = weight > 0 ? ST_LEARNED_GIVEN : ST_LEARNED_NONE;
    given.wishes = NULL; /* the rule also has to work without Redis */

    const st_status status = st_decide(self->device, self->caps, request, &given, NULL, plan, decision);
    if (status == ST_E_MEMORY) self->status = status;
    return status == ST_OK;
}

/* Where the winner was not tried, fields that the rule does not name are left to the default heuristic. */
static int wins(search *self, int32_t at, int32_t weight) {
    const st_rank_request *request = request_at(self, at);
    const uint32_t required = at < self->scope->tried_count ? UINT32_MAX : self->line->fields;
    st_plan plan;
    return plan_with(self, request, weight, &plan, NULL) && (differing(self, request, &plan.choice, self->line->choice) & required) == 0;
}

/* ---- the search ------------------------------------------------------------------------------------------------------- */

/*
 * Sets the rule's fields, and a weight that exceeds the other rules'. Hard statements keep their fields anyway. A rule that named those
 * would be false wherever their values differ.
 */
static void oppose_other_rules(search *self, const st_choice *loser) {
    st_learned_line *line = self->line;
    const st_rank_request *first = request_at(self, 0);
    const uint32_t lost_fields = differing(self, first, &line->choice, *loser);
    uint32_t ruled_fields = 0, hard_fields = 0;
    double opposition = 0;

    for (int32_t at = 0; at < self->count; at++) {
        const st_rank_request *request = request_at(self, at);
        st_decision decision;
        st_plan plan;
        if (!plan_with(self, request, 0, &plan, &decision)) continue;
        if (at == 0) hard_fields = decision.hard_fields;

        const uint32_t changed = differing_from_default(self, request, &plan.choice) & ~decision.hard_fields;
        ruled_fields |= changed & differing(self, request, &plan.choice, line->choice);
        const double penalty = fmax(-decision.proposals[0].rules, 0);
        for (int32_t i = 0; i < decision.proposal_count; i++) opposition = fmax(opposition, decision.proposals[i].rules + penalty);
    }

    line->fields = (differing_from_default(self, first, &line->choice) | ruled_fields) & ~hard_fields;
    if (line->fields == 0) line->fields = lost_fields;
    line->weight = (int32_t)fmin(round(100 * opposition) + 1, MAX_WEIGHT);

    /* A field in which the winner agrees with the default may still need naming, for example if the default differs among the requests. */
    for (int32_t at = 0; at < self->scope->tried_count; at++) {
        const st_rank_request *request = request_at(self, at);
        st_plan plan;
        if (plan_with(self, request, MAX_WEIGHT, &plan, NULL))
            line->fields |= differing(self, request, &plan.choice, line->choice) & ~hard_fields;
    }
}

/* Raises the weight to the smallest with which the rule wins for a request. Returns 0 if there is none. */
static int raise_weight(search *self, int32_t at) {
    int32_t low = self->line->weight, high = MAX_WEIGHT;
    if (wins(self, at, low)) return 1;
    if (!wins(self, at, high)) return 0;

    while (high - low > 1) {
        const int32_t middle = low + (high - low) / 2;
        if (wins(self, at, middle))
            high = middle;
        else
            low = middle;
    }
    self->line->weight = high;
    return 1;
}

st_status st_rule_weigh(const st_registered *device, const st_device_caps *caps, const st_sources *sources, const st_rule_scope *scope,
                        const st_choice *winner, const st_choice *loser, st_learned_line *line) {
    search self = {.device = device, .caps = caps, .sources = sources, .scope = scope, .line = line};
    self.count = scope->count + st_bucket_grid(&scope->requests[0], self.grid);
    line->choice = *winner;
    oppose_other_rules(&self, loser);

    for (int32_t at = 0; at < self.count && self.status == ST_OK; at++) {
        if (raise_weight(&self, at) || at >= scope->tried_count || self.status != ST_OK) continue;
        return st_fail(ST_E_RANGE, "no rule can select the winning plan for %lld x %lld: a hard or heavily weighted rule overrides it",
                       (long long)scope->requests[at].rows, (long long)scope->requests[at].cols);
    }
    line->weight = line->weight < MAX_WEIGHT - MARGIN ? line->weight + MARGIN : MAX_WEIGHT;
    return self.status == ST_OK ? ST_OK : st_fail(self.status, "no memory to evaluate the rules");
}
