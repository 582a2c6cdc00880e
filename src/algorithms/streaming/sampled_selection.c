/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * sampled_selection.c - out-of-core selection with sampled splitters, as in Floyd and Rivest's algorithm.
 *
 * A pass counts the elements in each gap between splitters, and those equal to each splitter. That locates every wanted rank: either at a
 * splitter, which answers it, or in a gap. A gap that has kept all of its elements answers it too.
 *
 *   all elements  ---------|-------------|--|--|-----------------|--|--|-----
 *   splitters              a             b  c  d                 e  f  g
 *                                         the median          the 99th percentile
 *
 * At first there is one gap. When it fills, its elements are the sample. Splitters are placed around the forecast ranks, as tightly as the
 * sampling error allows, and the pass continues. If a gap with a wanted rank overflows, or the first elements were not representative, the
 * next pass takes its splitters from that gap's sample in the same way. Bytes need no sample, because each of their keys is a splitter.
 */
#include "streaming/sampled_selection.h"

#include <math.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "spiraltorch/rank.h"

/* The gaps share the memory for their samples by weight. */
enum {
    NEAR = 16,     /* the weight of a gap near a wanted rank */
    FAR = 1,       /* the weight of any other gap, which has the rank about once in a million times */
    MIN_SHARE = 32 /* the fewest elements that a gap keeps for each unit of its weight */
};

enum {
    WINDOW_SPLITTERS = 3,                 /* the most splitters of a window: at a rank, and on both sides of it */
    RANK_SPLITTERS = WINDOW_SPLITTERS + 2 /* after the first pass, a rank may also need the two bounds of its gap */
};

/* Splitters around a rank lie this many standard deviations of its position in the sample away. */
static const double MARGIN = 5;

/* Splitters to take from a sample: their ascending ranks in it, and the weight of the gap above each. */
typedef struct split_plan {
    size_t count, bytes;
    int64_t *ranks;
    st_selected_key *selected;
    size_t *weights;
    size_t first_weight; /* of the gap below all */
    size_t far_weight;
    int64_t length, window_end; /* of the sample; the upper end of the windows so far, or -1 */
} split_plan;

/* Has space for the windows of `count` ranks. */
static st_status open_plan(const st_host *host, size_t count, size_t far_weight, split_plan *plan) {
    const size_t splitters = WINDOW_SPLITTERS * count + 1;
    *plan = (split_plan){.bytes = splitters * (sizeof(int64_t) + sizeof(st_selected_key) + sizeof(size_t)), .far_weight = far_weight};
    plan->ranks = st_allocate(host, plan->bytes);
    if (plan->ranks == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu splitters", splitters);

    plan->selected = (st_selected_key *)(void *)(plan->ranks + splitters);
    plan->weights = (size_t *)(void *)(plan->selected + splitters);
    return ST_OK;
}

static void begin_plan(split_plan *plan, size_t length) {
    plan->count = 0;
    plan->length = (int64_t)length;
    plan->window_end = -1;
    plan->first_weight = plan->far_weight;
}

/*
 * Appends a splitter, with the weight of the gap above it. A rank outside the sample gives none, and a negative one weights the first gap.
 */
static void plan_splitter(split_plan *plan, int64_t rank, size_t weight) {
    if (rank < 0) plan->first_weight = weight;
    if (rank < 0 || rank >= plan->length) return;
    plan->ranks[plan->count] = rank;
    plan->weights[plan->count++] = weight;
}

/* Plans splitters at a fraction of the sample and on both sides of it. Fractions ascend, and windows that overlap are joined. */
static void plan_window(split_plan *plan, double fraction) {
    const int64_t center = (int64_t)(fraction * (double)(plan->length - 1));
    const int64_t margin = (int64_t)(MARGIN * (sqrt((double)plan->length * fraction * (1 - fraction)) + 1));

    const int is_first = plan->window_end < 0;
    const int is_apart = center - margin > plan->window_end;
    if (is_apart && !is_first) plan_splitter(plan, plan->window_end, plan->far_weight);
    if (is_apart || is_first) plan_splitter(plan, center - margin, NEAR);
    if (plan->count == 0 || center > plan->ranks[plan->count - 1] + 1) plan_splitter(plan, center, NEAR);
    if (center + margin > plan->window_end) plan->window_end = center + margin;
}

/* Appends the planned splitters of a gap to `next`, between the gap's own bounds. */
static st_status split_gap(const st_splitters *splitters, size_t gap, split_plan *plan, st_splitters *next) {
    plan_splitter(plan, plan->window_end, plan->far_weight);
    const st_status status = st_gap_select(splitters, gap, plan->ranks, plan->count, 0, plan->selected);
    if (status != ST_OK) return status;

    if (gap > 0) st_splitters_append(next, (st_exact_key){splitters->keys[gap - 1], splitters->remainders[gap - 1]}, 0);
    next->gaps[next->count].weight = plan->first_weight;
    for (size_t i = 0; i < plan->count; i++) st_splitters_append(next, plan->selected[i].element, plan->weights[i]);
    if (gap < splitters->count) st_splitters_append(next, (st_exact_key){splitters->keys[gap], splitters->remainders[gap]}, 0);
    return ST_OK;
}

static st_element_batch take_batch(st_element_batch *elements, size_t max_count) {
    st_element_batch batch = *elements;
    batch.count = st_min(elements->count, max_count);
    elements->count -= batch.count;
    elements->elements = (const char *)elements->elements + batch.count * (elements->order.bits / 8);
    if (elements->remainders != NULL) elements->remainders += batch.count;
    return batch;
}

/* Splits the only gap as if it held the whole sequence, and classifies its elements again. */
static st_status split_by_forecast(st_sampled_selection *selection) {
    st_splitters whole = selection->splitters;
    const st_resources *resources = whole.resources;
    st_element_batch keys = {st_order_of(ST_U64, 0, ST_NAN_GREATEST), whole.sample_keys, whole.sample_remainders, whole.gaps[0].used};
    st_pass_totals repeated = {0};

    split_plan plan = {0};
    st_status status = st_splitters_open(resources, WINDOW_SPLITTERS * selection->forecast_count, &selection->splitters);
    /* The first sample need not be random, so far gaps weigh more: twice FAR for each quantile, since one of them may get all ranks. */
    const size_t far_weight = st_min(selection->forecast_count * 2 * FAR, NEAR);
    if (status == ST_OK) status = open_plan(&resources->host, selection->forecast_count, far_weight, &plan);
    if (status == ST_OK) {
        begin_plan(&plan, keys.count);
        for (size_t i = 0; i < selection->forecast_count; i++) plan_window(&plan, selection->forecast[i]);
        status = split_gap(&whole, 0, &plan, &selection->splitters);
    }
    if (status == ST_OK) st_splitters_share(&selection->splitters, selection->capacity, MIN_SHARE);

    while (status == ST_OK && keys.count > 0) {
        const st_element_batch batch = take_batch(&keys, st_batch_size(resources));
        status = st_splitters_add(&selection->splitters, &selection->sampler, &batch, &repeated);
    }

    selection->forecast = NULL;
    st_release(&resources->host, plan.ranks, plan.bytes);
    st_splitters_close(&whole);
    return status;
}

/* Replaces the only gap, which is empty. The new gaps can get only elements with remainders. */
static st_status split_at_every_byte(st_sampled_selection *selection) {
    st_splitters *splitters = &selection->splitters;
    const st_resources *resources = splitters->resources;
    selection->forecast = NULL;
    st_splitters_close(splitters);

    const st_status status = st_splitters_open(resources, ST_BYTE_KEYS, splitters);
    if (status != ST_OK) return status;
    for (uint64_t key = 0; key < ST_BYTE_KEYS; key++) st_splitters_append(splitters, (st_exact_key){key, 0}, FAR);
    st_splitters_share(splitters, 0, MIN_SHARE);
    return ST_OK;
}

st_status st_sampled_selection_open(const st_resources *resources, size_t capacity, const double *forecast, size_t count,
                                    st_sampled_selection *selection) {
    *selection = (st_sampled_selection){.capacity = capacity, .forecast = count > 0 ? forecast : NULL, .forecast_count = count};
    const st_status status = st_splitters_open(resources, 0, &selection->splitters);
    if (status != ST_OK) return status;

    selection->splitters.gaps[0].weight = count > 0;
    st_splitters_share(&selection->splitters, capacity, MIN_SHARE);
    return ST_OK;
}

st_status st_sampled_selection_add(st_sampled_selection *selection, st_element_batch elements) {
    enum { FULL_DIVISOR = 64 }; /* the first gap counts as full if less than a 64th of it is free, and the elements do not fit */
    const int is_first = selection->forecast != NULL && selection->totals.elements == 0;
    st_status status = is_first && elements.order.bits == 8 && elements.remainders == NULL ? split_at_every_byte(selection) : ST_OK;

    while (status == ST_OK && elements.count > 0) {
        size_t max_count = st_batch_size(selection->splitters.resources);
        if (selection->forecast != NULL) {
            /* NaNs take no space, so insisting on a full gap could mean many tiny batches. */
            const size_t space = selection->capacity - selection->splitters.gaps[0].used;
            if (space < st_min(elements.count, selection->capacity / FULL_DIVISOR)) {
                status = split_by_forecast(selection);
                continue;
            }
            max_count = st_min(max_count, space);
        }

        const st_element_batch batch = take_batch(&elements, max_count);
        status = st_splitters_add(&selection->splitters, &selection->sampler, &batch, &selection->totals);
    }
    return status;
}

/* Resolves ranks that lie in one gap, which has `length` elements and `smaller` below it. */
static st_status resolve_in_gap(const st_splitters *splitters, size_t gap, int64_t smaller, int64_t length, st_wanted_rank *wanted,
                                size_t count, split_plan *plan, st_splitters *next) {
    /* A gap that kept only a sample is split for the next pass. */
    if ((int64_t)splitters->gaps[gap].used < length) {
        begin_plan(plan, splitters->gaps[gap].used);
        for (size_t i = 0; i < count; i++) plan_window(plan, ((double)(wanted[i].rank - smaller) + 0.5) / (double)length);
        return split_gap(splitters, gap, plan, next);
    }

    /* The gap kept all of its elements, so it has the answers. */
    for (size_t i = 0; i < count; i++) plan->ranks[i] = wanted[i].rank - smaller;
    const st_status status = st_gap_select(splitters, gap, plan->ranks, count, 1, plan->selected);
    for (size_t i = 0; i < count && status == ST_OK; i++) {
        wanted[i].found = plan->selected[i];
        wanted[i].found.smaller += smaller;
    }
    return status;
}

static st_status resolve_all(st_splitters *splitters, st_wanted_rank *wanted, size_t count, split_plan *plan, st_splitters *next) {
    const int64_t *counts = st_splitters_total(splitters);
    st_status status = ST_OK;
    int64_t smaller = 0;

    for (size_t bucket = 0, from = 0; bucket <= 2 * splitters->count && status == ST_OK; smaller += counts[bucket++]) {
        const size_t at = bucket / 2;
        size_t to = from;
        while (to < count && wanted[to].rank < smaller + counts[bucket]) to++;

        /* Ranks that an earlier pass found lie outside the gaps that it split, so they share no gap with the others. */
        if (bucket % 2 == 0 && from < to && wanted[from].found.equal == 0)
            status = resolve_in_gap(splitters, at, smaller, counts[bucket], wanted + from, to - from, plan, next);
        /* An odd bucket has the copies of a splitter, which answers its ranks. */
        for (; bucket % 2 == 1 && from < to; from++)
            wanted[from].found = (st_selected_key){{splitters->keys[at], splitters->remainders[at]}, smaller, counts[bucket]};
        from = to;
    }
    return status;
}

st_status st_sampled_selection_resolve(st_sampled_selection *selection, st_wanted_rank *wanted, size_t count) {
    st_splitters ended = selection->splitters;
    const st_host *host = &ended.resources->host;
    split_plan plan = {0};
    st_status status = st_splitters_open(ended.resources, RANK_SPLITTERS * count, &selection->splitters);
    if (status == ST_OK) status = open_plan(host, count, FAR, &plan);
    if (status == ST_OK) status = resolve_all(&ended, wanted, count, &plan, &selection->splitters);
    if (status == ST_OK) st_splitters_share(&selection->splitters, selection->capacity, MIN_SHARE);

    selection->forecast = NULL;
    selection->totals = (st_pass_totals){0};
    st_release(host, plan.ranks, plan.bytes);
    st_splitters_close(&ended);
    return status;
}

void st_sampled_selection_close(st_sampled_selection *selection) {
    if (selection->splitters.resources == NULL) return;
    st_release(&selection->splitters.resources->host, selection->sampler.memory, selection->sampler.bytes);
    st_splitters_close(&selection->splitters);
}
