/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * top_p.c - top-p (nucleus) filtering, which sorts only the tokens near the cutoff.
 *
 * The pass that finds the greatest logit also estimates the total weight, and lists the heavy tokens. For language models the cutoff is
 * usually among them, and the row is not read again. Otherwise a sample locates it, for example one token in 63 of 128,000. The weight
 * below a bound is then about 63 times the sample's, within two standard deviations. This gives two bounds, which exact sums verify:
 *
 *     logits    9  8  7  7 | 5  4  4 | 2  1  1     0.8 of the weight is above the first bound, 0.96 above the second, 0.9 is needed:
 *                                                  the last token is a 5 or a 4
 */
#include <math.h>

#include "base/lane_math.h"
#include "sampling/row.h"

enum {
    SAMPLE = 2048, /* the most tokens of a sample */
    FEW = 64,      /* a list of at most this many candidates is sorted instead of being narrowed further */
    HALVINGS = 8   /* the steps of one bisection of a range of logits */
};

/* A logit that is this many times the temperature below the greatest has the weight 0: exp(-37) is less than half the unit 2^-52. */
static const double zero_weight_depth = 37;

/* The state of a search for the fewest top tokens whose weights reach `needed`. All sums are in units of 2^-52. */
typedef struct search {
    const st_weighing *weighing;
    double needed;       /* a sum of at least this certainly reaches top-p */
    double too_few;      /* a sum below this certainly does not. If the total weight is an estimate, sums in between are undecided */
    st_weight_sum above; /* the weight of the tokens that rank above the current candidates */
    int is_sure;         /* whether the kept tokens without the last one weigh less than too_few, so that the cut is certain */
} search;

/* Returns the fraction of the total weight that the kept tokens must reach. It is never 0, so at least one token is kept. */
static double needed_share(const st_row *row) { return fmax(row->sampling->top_p * ST_REACHED, DBL_MIN); }

static int is_enough(const search *of, st_weight_sum sum) { return (double)sum >= of->needed; }

static double weight_at(const st_weighing *weighing, double logit) {
    return st_decay_of((weighing->greatest - logit) * weighing->inverse).left;
}

/* ---- where to look ---------------------------------------------------------------------------------------------------------- */

/* An evenly strided sample of a row's logits, with their weights. */
typedef struct sample {
    const double *logits;
    const uint64_t *weights;
    size_t count;
    double each;  /* the stride: the number of tokens that each sampled one represents */
    double least; /* the least sampled logit, but no lower than the logit at which weights become 0 */
} sample;

static sample take_sample(const st_row *row) {
    const st_span *span = &row->span;
    double *logits = row->room->lists[1].logits;
    const int64_t each = (span->count + SAMPLE - 1) / SAMPLE;
    st_span spread = *span;
    spread.stride *= each;
    spread.count = (span->count + each - 1) / each;
    sample of = {.logits = logits, .weights = row->room->weights, .count = (size_t)spread.count, .each = (double)each};
    of.least = row->weighing.greatest;
    for (int64_t first = 0; first < spread.count; first += ST_LOGIT_BLOCK) {
        const size_t count = st_block_count(&spread, first);
        st_span_load(&spread, first, count, logits + first);
        for (size_t i = 0; i < count; i++) of.least = fmin(of.least, logits[first + (int64_t)i]);
        (void)span->kernels->weigh(&row->weighing, logits + first, count, row->room->weights + first);
    }
    of.least = fmax(of.least, row->weighing.greatest - zero_weight_depth / row->weighing.inverse);
    return of;
}

/*
 * Estimates a logit bound from the sample, by bisection. The tokens below the bound very likely weigh at most `spare` if side is 1, and at
 * least `spare` if side is -1. Weights are relative to that of the greatest logit.
 *
 * If the tokens below x weigh M, and one token in n is sampled, then n times the sampled weight has the variance n sum w^2 <= n w(x) M. M
 * is increased by one sampled token, because the sample may have missed some.
 */
static double guess_bound(const st_row *row, const sample *of, double spare, double side) {
    const st_weight_kernels *kernels = row->span.kernels;
    const double all = (double)kernels->sum_from(of->logits, of->weights, of->count, -INFINITY);
    double least = of->least, most = nextafter(row->weighing.greatest, INFINITY);
    for (int i = 0; i < HALVINGS; i++) {
        const double middle = least / 2 + most / 2;
        const double from_here = (double)kernels->sum_from(of->logits, of->weights, of->count, middle);
        const double below = of->each * (all - from_here) * 0x1p-52, weight = weight_at(&row->weighing, middle);
        const double deviation = sqrt(of->each * weight * (below + of->each * weight));
        if (below + side * 2 * deviation <= spare)
            least = middle;
        else
            most = middle;
    }
    return side > 0 ? least : most;
}

/* ---- looking there ------------------------------------------------------------------------------------------------------------ */

/*
 * Returns the cut within a list of tokens that all have the same logit, and so rank by token number. Their weights are equal, so a binary
 * search finds how many are needed.
 */
static st_cut cut_equals(search *of, const st_span *span, const st_token_list *equals) {
    uint64_t weight;
    int64_t few = 0, enough = equals->count; /* `few` are not enough */
    span->kernels->weigh(of->weighing, equals->logits, 1, &weight);
    while (enough - few > 1) {
        const int64_t middle = few + (enough - few) / 2;
        if (is_enough(of, of->above + (st_weight_sum)weight * (st_weight_sum)middle))
            enough = middle;
        else
            few = middle;
    }
    of->is_sure = (double)(of->above + (st_weight_sum)weight * (st_weight_sum)few) < of->too_few;
    return (st_cut){equals->logits[0], equals->tokens[enough - 1]};
}

/* Not inlined, nor is weigh_from: their blocks would lie on the stack below a selection, which needs most of a thread's 64 KB. */
__attribute__((noinline)) static void cut_by_weights(st_row *row, search *of, const st_token_list *list) {
    const st_token_list *ranked = &row->room->ranked;
    uint64_t weights[ST_LOGIT_BLOCK];
    st_weight_sum sum = of->above;
    int64_t at = 0;
    for (; at < list->count; at++) {
        const int64_t left = list->count - at, block = at % ST_LOGIT_BLOCK;
        if (block == 0)
            row->span.kernels->weigh(of->weighing, ranked->logits + at, left < ST_LOGIT_BLOCK ? (size_t)left : ST_LOGIT_BLOCK, weights);
        of->is_sure = (double)sum < of->too_few;
        sum += weights[block];
        if (is_enough(of, sum)) break;
    }
    if (at == list->count) at--; /* the logits have changed meanwhile */
    row->cut = (st_cut){ranked->logits[at], list->tokens[ranked->tokens[at]]};
}

static st_status cut_ranked(st_row *row, search *of, const st_token_list *list) {
    const st_token_list *ranked = &row->room->ranked;
    const st_status status = st_rank_logits(row->context, list->count, list->logits, ranked->logits, ranked->tokens);
    if (status == ST_OK) cut_by_weights(row, of, list);
    return status;
}

static int are_equal(const st_token_list *list) {
    int64_t i = 1;
    while (i < list->count && list->logits[i] == list->logits[0]) i++;
    return i >= list->count;
}

/*
 * Bisects the logit range [*least, *below) HALVINGS times, each time keeping the half in which the cumulative weight reaches of->needed.
 * Copies the tokens of `from` that remain in the range to `list`, and adds the weight of those above it to of->above.
 */
static void narrow(const st_row *row, search *of, const st_token_list *from, double *least, double *below, st_token_list *list) {
    const st_weight_kernels *kernels = row->span.kernels;
    const st_span span = st_span_of_list(&row->span, from);
    uint64_t *weights = row->room->weights;
    st_weight_sum above = 0;
    for (int64_t first = 0; first < span.count; first += ST_LOGIT_BLOCK)
        (void)kernels->weigh(of->weighing, from->logits + first, st_block_count(&span, first), weights + first);
    for (int i = 0; i < HALVINGS; i++) {
        const double middle = *least / 2 + *below / 2;
        st_weight_sum sum = 0;
        for (int64_t first = 0; first < span.count; first += ST_LOGIT_BLOCK)
            sum += kernels->sum_from(from->logits + first, weights + first, st_block_count(&span, first), middle);
        if (is_enough(of, of->above + sum)) {
            *least = middle;
        } else {
            *below = middle;
            above = sum;
        }
    }
    of->above += above;
    st_span_gather(&span, *least, *below, list);
}

/*
 * Sets row->cut to the last token that top-p keeps. `list` has the tokens with least <= logit < below, and includes that token unless
 * another thread changes the logits.
 */
static st_status find_last(st_row *row, search *of, const st_token_list *list, double least, double below) {
    least = fmax(least, row->weighing.greatest - zero_weight_depth / row->weighing.inverse);
    below = fmin(below, nextafter(row->weighing.greatest, INFINITY));
    while (list->count > FEW) {
        if (are_equal(list)) {
            row->cut = cut_equals(of, &row->span, list);
            return ST_OK;
        }
        if ((below - least) * row->weighing.inverse < 0x1p-40) break;
        narrow(row, of, list, &least, &below, &row->room->lists[1]);
        list = &row->room->lists[1];
    }
    return list->count == 0 ? st_row_changed(row) : cut_ranked(row, of, list);
}

/* ---- the two ways ----------------------------------------------------------------------------------------------------------------- */

/*
 * Searches for the cut among the heavy tokens that the survey listed, and sets *is_found to whether they weigh enough. If so, the row's
 * span is narrowed to them. If the estimated total leaves the cut uncertain, the search is repeated with the exact total.
 */
static st_status try_heavy(st_row *row, int *is_found) {
    const st_span whole = row->span, heavy = st_span_of_list(&whole, &row->room->lists[0]);
    const double needed = needed_share(row) * row->sum * 0x1p52;
    search of = {.weighing = &row->weighing, .needed = needed * (1 + row->error), .too_few = needed * (1 - row->error)};
    *is_found = is_enough(&of, st_span_weigh(&heavy, &row->weighing, &st_cut_nothing, NULL));
    if (!*is_found) return ST_OK;
    row->span = heavy;
    st_status status = find_last(row, &of, &row->room->lists[0], -DBL_MAX, INFINITY);
    if (status != ST_OK || of.is_sure) return status;
    of = (search){.weighing = &row->weighing};
    of.needed = needed_share(row) * (double)st_span_weigh(&whole, &row->weighing, &st_cut_nothing, NULL);
    return find_last(row, &of, &row->room->lists[0], -DBL_MAX, INFINITY);
}

/* Computes three exact sums of weights in one pass: of all tokens, of those with logit >= least, and of those with logit >= below. */
__attribute__((noinline)) static void weigh_from(const st_row *row, double least, double below, st_weight_sum *all,
                                                 st_weight_sum *from_least, st_weight_sum *from_below) {
    const st_span *span = &row->span;
    double logits[ST_LOGIT_BLOCK];
    uint64_t weights[ST_LOGIT_BLOCK];
    *all = *from_least = *from_below = 0;
    for (int64_t first = 0; first < span->count; first += ST_LOGIT_BLOCK) {
        const size_t count = st_block_count(span, first);
        st_span_load(span, first, count, logits);
        *all += span->kernels->weigh(&row->weighing, logits, count, weights);
        *from_least += span->kernels->sum_from(logits, weights, count, least);
        *from_below += span->kernels->sum_from(logits, weights, count, below);
    }
}

st_status st_row_cut_top_p(st_row *row) {
    double least = -DBL_MAX, below = INFINITY;
    if (row->sum > 0) {
        int is_found;
        const st_status status = try_heavy(row, &is_found);
        if (status != ST_OK || is_found) return status;
    }
    if (row->span.count > SAMPLE) {
        if (row->sum == 0) row->sum = (double)st_span_weigh(&row->span, &row->weighing, &row->cut, NULL) * 0x1p-52;
        const sample of = take_sample(row);
        const double spare = (1 - row->sampling->top_p) * row->sum;
        least = guess_bound(row, &of, spare, 1);
        below = guess_bound(row, &of, spare, -1);
    }
    search of = {.weighing = &row->weighing};
    st_weight_sum all, from_least, from_below;
    weigh_from(row, least, below, &all, &from_least, &from_below);
    of.needed = needed_share(row) * (double)all;
    if (is_enough(&of, from_below)) {
        least = below;
        below = INFINITY;
    } else if (is_enough(&of, from_least)) {
        of.above = from_below;
    } else {
        of.above = from_least;
        below = least;
        least = -DBL_MAX;
    }
    st_span_gather(&row->span, least, below, &row->room->lists[1]);
    return find_last(row, &of, &row->room->lists[1], least, below);
}
