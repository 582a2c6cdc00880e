/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* logit_blocks.c - processes logits of any dtype and stride in blocks that fit the L1 cache. */
#include "sampling/logit_blocks.h"

#include <math.h>

#include "base/dispatch.h"
#include "base/lane_math.h"
#include "rank/element_number.h"
#include "sampling/logarithm.h"

const st_weight_kernels *st_weight_kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_weight_portable, &st_weight_simd128, &st_weight_avx2, &st_weight_avx512);
}

void st_span_load(const st_span *span, int64_t first, size_t count, double *logits) {
    const int64_t size = st_dtype_size(span->dtype);
    const char *from = span->data + first * span->stride * size;
    if (span->stride == 1)
        span->kernels->load(span->dtype, from, count, logits);
    else if (span->dtype == ST_F32)
        for (size_t i = 0; i < count; i++) logits[i] = (double)*(const float *)(const void *)(from + (int64_t)i * span->stride * size);
    else
        for (size_t i = 0; i < count; i++) logits[i] = st_element_load(span->dtype, from + (int64_t)i * span->stride * size);
    if (span->has_infinity)
        for (size_t i = 0; i < count; i++) logits[i] = logits[i] == INFINITY ? 0 : -INFINITY;
}

st_span st_span_of_list(const st_span *from, const st_token_list *list) {
    return (st_span){.kernels = from->kernels,
                     .data = (const char *)list->logits,
                     .dtype = ST_F64,
                     .count = list->count,
                     .stride = 1,
                     .tokens = list->tokens};
}

/*
 * Returns `count` logits from position `first` on as floats, for dtypes up to float32. The pointer is into the span if it has contiguous
 * floats that need no change. Otherwise they are converted into `space`.
 */
static const float *singles_of(const st_span *span, int64_t first, size_t count, float *space) {
    if (span->dtype == ST_F32 && span->stride == 1 && !span->has_infinity) return (const float *)(const void *)span->data + first;
    double logits[ST_LOGIT_BLOCK];
    for (size_t done = 0; done < count; done += ST_LOGIT_BLOCK) {
        const size_t now = count - done < ST_LOGIT_BLOCK ? count - done : ST_LOGIT_BLOCK;
        st_span_load(span, first + (int64_t)done, now, logits);
        for (size_t i = 0; i < now; i++) space[done + i] = (float)logits[i];
    }
    return space;
}

/* Returns the least float that is at least `bound`, but never -inf. */
static float single_from(double bound) {
    if (bound > (double)FLT_MAX) return INFINITY;
    if (bound < -(double)FLT_MAX) return -FLT_MAX;
    const float near = (float)bound;
    return (double)near < bound ? nextafterf(near, INFINITY) : near;
}

/* Appends the tokens of a block of floats with least <= logit < below to a list. The block starts at position `first` of the span. */
static void append_singles(const st_span *span, int64_t first, const float *logits, size_t count, float least, float below,
                           st_token_list *list) {
    uint32_t places[ST_SINGLE_BLOCK + ST_SPARE_POSITIONS];
    const size_t found = span->kernels->pick(logits, count, least, below, places);
    double *const to = list->logits + list->count;
    int64_t *const tokens = list->tokens + list->count;
    for (size_t i = 0; i < found; i++) {
        to[i] = (double)logits[places[i]];
        tokens[i] = first + places[i]; /* the position is the token, since only spans of doubles have a token list */
    }
    list->count += (int64_t)found;
}

static size_t singles_count(const st_span *span, int64_t first) {
    return span->count - first < ST_SINGLE_BLOCK ? (size_t)(span->count - first) : ST_SINGLE_BLOCK;
}

/*
 * Updates the running maximum with a block's greatest logit, and propagates NaN. The sum of weights so far is relative to the old maximum,
 * so it is rescaled to the new one, as in an online softmax.
 */
static void update_greatest(double greatest, double inverse, st_survey *survey) {
    if (isnan(greatest) || isnan(survey->greatest)) survey->greatest = (double)NAN;
    if (!(greatest > survey->greatest)) return;
    survey->sum *= st_decay_of((greatest - survey->greatest) * inverse).left;
    survey->greatest = greatest;
}

/*
 * Returns a bound on the relative error of an estimated sum of n weights. Counted in float roundings of 2^-24:
 *   - The exponent of a weight w takes three roundings, which change w by a relative 3 |ln w|. The weighted mean of |ln w| is at most
 *     ln(n / sum), because that mean plus ln(sum) is the entropy of the distribution, which is at most ln(n).
 *   - Summing a block takes 32 roundings. The polynomial, whose own error is 2^-22.6, takes up to 6.
 *   - A float64 logit l is first rounded to a float, and the greatest logit g is rounded up. |l| is at most |g| + |l - g|, and the last
 *     term gives |ln w| again.
 */
static double error_of(const st_span *span, double inverse, const st_survey *survey) {
    const double spread = st_logarithm((double)span->count / survey->sum);
    return (4 * spread + 40 + (span->dtype == ST_F64 ? 3 * fabs(survey->greatest) * inverse : 0)) * 0x1p-24;
}

/* A block of doubles, and the same as floats. */
static void load_both(const st_span *span, int64_t first, size_t count, double *logits, float *singles) {
    for (size_t done = 0; done < count; done += ST_LOGIT_BLOCK)
        st_span_load(span, first + (int64_t)done, count - done < ST_LOGIT_BLOCK ? count - done : ST_LOGIT_BLOCK, logits + done);
    for (size_t i = 0; i < count; i++) singles[i] = (float)logits[i];
}

/* Appends the tokens of a block whose logits are at least `least`, and perhaps some just below it, since floats are compared. */
static void append_doubles(const st_span *span, int64_t first, const double *logits, const float *singles, size_t count, double least,
                           st_token_list *list) {
    uint32_t places[ST_SINGLE_BLOCK + ST_SPARE_POSITIONS];
    /* Rounding is monotonic, so a logit that reaches the bound still does after both are rounded to floats. */
    const size_t found = span->kernels->pick(singles, count, least < -(double)FLT_MAX ? -FLT_MAX : (float)least, INFINITY, places);
    for (size_t i = 0; i < found; i++) {
        list->logits[list->count] = logits[places[i]];
        list->tokens[list->count++] = first + places[i];
    }
}

/* Adds one block to a survey. If is_summed is 0, only the greatest logit is updated. */
static void survey_block(const st_span *span, int64_t first, size_t count, int is_summed, double inverse, double *least,
                         st_token_list *heavy, st_survey *survey) {
    const float scale = is_summed ? (float)(inverse * 0x1.71547652b82fep0) : 0; /* 1 / log(2) */
    const int is_double = span->dtype == ST_F64;
    float space[ST_SINGLE_BLOCK];
    double wide[ST_SINGLE_BLOCK], sum = 0;
    const float *logits = space;
    if (is_double)
        load_both(span, first, count, wide, space);
    else
        logits = singles_of(span, first, count, space);
    if (is_double) update_greatest(span->kernels->greatest(wide, count), inverse, survey);
    if (!is_summed || first == 0 || !span->kernels->estimate(logits, count, single_from(survey->greatest), scale, &sum)) {
        if (!is_double) update_greatest((double)span->kernels->greatest_single(logits, count), inverse, survey);
        if (!is_summed || !isfinite(survey->greatest)) return;
        (void)span->kernels->estimate(logits, count, single_from(survey->greatest), scale, &sum); /* rare: the block had a new maximum */
    }
    survey->sum += sum;
    /* Update the logit from which a token counts as heavy. The sum only grows, so this threshold only rises, and misses no heavy token. */
    *least = survey->greatest + st_logarithm(survey->sum * (ST_HEAVY * 0.99)) / inverse;
    if (is_double)
        append_doubles(span, first, wide, space, count, *least, heavy);
    else
        append_singles(span, first, logits, count, single_from(*least), INFINITY, heavy);
}

void st_span_survey(const st_span *span, double inverse, st_token_list *heavy, st_survey *survey) {
    const int is_summed = inverse > 1e-30 && inverse < 1e30 && span->count < INT32_MAX && span->tokens == NULL;
    double least = -DBL_MAX;
    *survey = (st_survey){.greatest = -INFINITY};
    heavy->count = 0;
    for (int64_t first = 0; first < span->count; first += ST_SINGLE_BLOCK)
        survey_block(span, first, singles_count(span, first), is_summed, inverse, &least, heavy, survey);
    if (!(fabs(survey->greatest) < 1e30)) survey->sum = 0; /* such logits are too large for an estimate in floats */
    if (survey->sum == 0) return;
    survey->error = error_of(span, inverse, survey);
    const st_span listed = st_span_of_list(span, heavy);
    st_span_gather(&listed, least, INFINITY, heavy); /* drops the tokens that passed only an earlier, lower threshold */
}

static void gather_singles(const st_span *span, float least, float below, st_token_list *list) {
    float space[ST_SINGLE_BLOCK];
    for (int64_t first = 0; first < span->count; first += ST_SINGLE_BLOCK) {
        const size_t count = singles_count(span, first);
        append_singles(span, first, singles_of(span, first, count, space), count, least, below, list);
    }
}

void st_span_gather(const st_span *span, double least, double below, st_token_list *list) {
    double logits[ST_LOGIT_BLOCK];
    const st_span from = *span; /* which may be the list */
    list->count = 0;
    if (from.dtype != ST_F64) {
        gather_singles(&from, single_from(least), single_from(below), list);
        return;
    }
    for (int64_t first = 0; first < from.count; first += ST_LOGIT_BLOCK) {
        const size_t count = st_block_count(&from, first);
        st_span_load(&from, first, count, logits);
        for (size_t i = 0; i < count; i++) { /* branchless: every token is written, but only those in the range advance the count */
            const int64_t token = st_token_at(&from, first + (int64_t)i);
            list->logits[list->count] = logits[i];
            list->tokens[list->count] = token;
            list->count += (logits[i] >= least) & (logits[i] < below);
        }
    }
}

/* Returns how many of the `count` positions from `first` on have a token number of at most `token`. Token numbers ascend. */
static size_t count_up_to(const st_span *span, int64_t first, size_t count, int64_t token) {
    if (st_token_at(span, first) > token) return 0;
    if (st_token_at(span, first + (int64_t)count - 1) <= token) return count;
    size_t within = 0;
    while (st_token_at(span, first + (int64_t)within) <= token) within++;
    return within;
}

st_weight_sum st_span_weigh(const st_span *span, const st_weighing *weighing, const st_cut *cut, uint64_t *of_blocks) {
    const double next = nextafter(cut->logit, INFINITY);
    double logits[ST_LOGIT_BLOCK];
    uint64_t weights[ST_LOGIT_BLOCK];
    st_weight_sum all = 0;
    for (int64_t first = 0; first < span->count; first += ST_LOGIT_BLOCK) {
        const size_t count = st_block_count(span, first);
        st_span_load(span, first, count, logits);
        uint64_t sum = span->kernels->weigh(weighing, logits, count, weights);
        if (cut->logit > -DBL_MAX) {
            const size_t within = count_up_to(span, first, count, cut->token);
            sum = span->kernels->sum_from(logits, weights, within, cut->logit) +
                  span->kernels->sum_from(logits + within, weights + within, count - within, next);
        }
        if (of_blocks != NULL) of_blocks[first / ST_LOGIT_BLOCK] = sum;
        all += sum;
    }
    return all;
}
