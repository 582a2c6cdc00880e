/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* top_k_min_p.c - the min-p and top-k filters, each as a cut. Top-p is in top_p.c. */
#include <math.h>

#include "base/fail.h"
#include "rank/element_number.h"
#include "sampling/logarithm.h"
#include "sampling/row.h"
#include "spiraltorch/rank.h"

static const char cpu[] = "cpu";

static st_status run(st_context *context, const st_rank_request *request, const void *input, void *values, int64_t *indices) {
    st_plan plan;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = input, .values = values, .indices = indices};
    const st_status status = st_plan_request(context, request, cpu, NULL, &plan);
    return status == ST_OK ? st_execute_rank(context, &plan, &buffers) : status;
}

st_status st_rank_logits(st_context *context, int64_t count, const double *logits, double *ranked, int64_t *places) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, count, count);
    request.dtype = ST_F64;
    return run(context, &request, logits, ranked, places);
}

/* Narrows the row's span to its top_k tokens, or to the single most likely token at temperature 0. */
static st_status keep_top_k(st_row *row) {
    const int64_t k = row->sampling->temperature > 0 ? row->sampling->top_k : 1;
    const st_span whole = row->span;
    if (k <= 0 || k >= whole.count) return ST_OK;
    st_token_list *list = &row->room->lists[0];
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, whole.count, k);
    request.dtype = whole.dtype;
    request.col_stride = whole.stride;
    request.outputs = ST_OUT_INDICES;
    request.order = ST_UNSORTED;
    const st_status status = run(row->context, &request, whole.data, NULL, list->tokens);
    if (status != ST_OK) return status;
    const int64_t step = whole.stride * st_dtype_size(whole.dtype);
    list->count = k;
    for (int64_t i = 0; i < k; i++) list->logits[i] = st_element_load(whole.dtype, whole.data + list->tokens[i] * step);
    row->span = st_span_of_list(&whole, list);
    return ST_OK;
}

/* Returns the parameters that convert the row's logits to weights at a temperature. */
static st_weighing row_weighing(double greatest, double temperature) {
    const double inverse = fmin(1 / temperature, 1e300); /* kept finite, because 0 times infinity would be NaN */
    return (st_weighing){greatest, inverse, inverse * 0x1.71547652b82fep4};
}

st_status st_row_find_greatest(st_row *row) {
    st_survey survey;
    const st_sampling *sampling = row->sampling;
    const double inverse = row_weighing(0, row->temperature).inverse;
    st_token_list *heavy = &row->room->lists[row->span.tokens == NULL ? 0 : 1];
    const double for_estimate = sampling->top_p < 1 ? inverse : 0;
    st_span_survey(&row->span, for_estimate, heavy, &survey);
    if (isnan(survey.greatest)) return st_fail(ST_E_NAN, "row %lld of the logits has a NaN", (long long)row->number);
    if (survey.greatest == -INFINITY)
        return st_fail(ST_E_RANGE, "row %lld has no token to draw: all are -inf or left out", (long long)row->number);
    if (survey.greatest == INFINITY) {
        row->span.has_infinity = row->has_infinity = 1;
        st_span_survey(&row->span, for_estimate, heavy, &survey);
    }
    row->weighing = row_weighing(survey.greatest, row->temperature);
    row->sum = survey.sum;
    row->error = survey.error;
    return ST_OK;
}

/* Returns the min-p threshold: the least logit whose weight is at least min_p times the greatest weight. */
static double least_of_min_p(const st_row *row) {
    const st_sampling *sampling = row->sampling;
    if (sampling->min_p == 0) return -DBL_MAX;
    return fmax(-DBL_MAX, row->weighing.greatest + row->temperature * st_logarithm(sampling->min_p * ST_REACHED));
}

/* Narrows the row's span to the tokens whose logit is at least `least`, and discards the estimated sum of weights. */
static void keep_at_least(st_row *row, double least) {
    const st_span whole = row->span;
    st_span_gather(&whole, least, INFINITY, &row->room->lists[0]);
    row->span = st_span_of_list(&whole, &row->room->lists[0]);
    row->sum = 0;
}

st_status st_row_filter(st_row *row) {
    const st_sampling *sampling = row->sampling;
    const int is_min_p_last = row->min_p_last && sampling->top_p < 1;
    st_status status = keep_top_k(row);
    if (status == ST_OK) status = st_row_find_greatest(row);
    if (status != ST_OK) return status;
    row->cut = st_cut_nothing;
    if (sampling->temperature == 0) return ST_OK;
    const double least = least_of_min_p(row);
    if (sampling->min_p > 0 && !is_min_p_last) keep_at_least(row, least);
    if (sampling->top_p < 1) status = st_row_cut_top_p(row);
    if (is_min_p_last && least > row->cut.logit) row->cut = (st_cut){least, INT64_MAX};
    if (row->temperature != sampling->temperature) row->weighing = row_weighing(row->weighing.greatest, sampling->temperature);
    return status;
}
