/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* draw.c - draws a token from a filtered row, or lists the remaining tokens by rank. */
#include <math.h>

#include "base/fail.h"
#include "base/lane_math.h"
#include "base/philox.h"
#include "sampling/logarithm.h"
#include "sampling/row.h"

st_status st_row_changed(const st_row *row) {
    return st_fail(ST_E_STATE, "row %lld of the logits was changed while it was read", (long long)row->number);
}

/*
 * Returns the position in the row's span at which the cumulative weight of the kept tokens first exceeds `drawn`, and sets *logit to the
 * logit there. of_blocks has the kept weight of each block. Returns -1 if that block has no kept token, because the logits changed.
 */
static int64_t find_drawn(const st_row *row, const uint64_t *of_blocks, st_weight_sum drawn, double *logit) {
    const st_span *span = &row->span;
    double logits[ST_LOGIT_BLOCK];
    uint64_t weights[ST_LOGIT_BLOCK];
    int64_t first = 0, last = -1;
    while (first + ST_LOGIT_BLOCK < span->count && drawn >= of_blocks[first / ST_LOGIT_BLOCK]) {
        drawn -= of_blocks[first / ST_LOGIT_BLOCK];
        first += ST_LOGIT_BLOCK;
    }
    const size_t count = st_block_count(span, first);
    st_span_load(span, first, count, logits);
    span->kernels->weigh(&row->weighing, logits, count, weights);
    for (size_t i = 0; i < count; i++) {
        if (weights[i] == 0 || !st_is_kept(&row->cut, logits[i], st_token_at(span, first + (int64_t)i))) continue;
        last = first + (int64_t)i;
        *logit = logits[i];
        if (drawn < weights[i]) break;
        drawn -= weights[i];
    }
    return last;
}

st_status st_row_draw(const st_row *row, uint64_t sequence, int64_t *token, double *log_probability) {
    uint64_t *of_blocks = row->room->block_weights;
    const st_weight_sum sum = st_span_weigh(&row->span, &row->weighing, &row->cut, of_blocks);
    uint32_t random[4];
    double logit = 0;
    st_philox(row->sampling->seed, sequence, row->sampling->step, random);
    /*
     * Draw a point below the total weight: sum * share / 2^64, where share has 64 random bits. The sum is below 2^84, so its low 32 bits
     * and its other bits are multiplied separately, which keeps the products within 128 bits.
     */
    const uint64_t share = (uint64_t)random[1] << 32 | random[0];
    const st_weight_sum low = (st_weight_sum)share * (uint32_t)sum, high = (st_weight_sum)share * (uint64_t)(sum >> 32);
    const int64_t place = find_drawn(row, of_blocks, (high + (low >> 32)) >> 32, &logit);
    if (place < 0) return st_row_changed(row);
    *token = st_token_at(&row->span, place);
    *log_probability = (logit - row->weighing.greatest) * row->weighing.inverse - st_logarithm((double)sum * 0x1p-52);
    return ST_OK;
}

st_status st_row_log_probabilities(st_row *row, const int64_t *tokens, int64_t count, double *log_probabilities) {
    const st_status status = st_row_find_greatest(row);
    if (status != ST_OK) return status;
    const double all = st_logarithm((double)st_span_weigh(&row->span, &row->weighing, &st_cut_nothing, NULL) * 0x1p-52);
    for (int64_t i = 0; i < count; i++) {
        double logit = (double)NAN;
        if (tokens[i] >= 0 && tokens[i] < row->span.count) st_span_load(&row->span, tokens[i], 1, &logit);
        log_probabilities[i] = logit - row->weighing.greatest - all;
    }
    return ST_OK;
}

void st_row_count(const st_row *row, st_kept *kept) {
    const st_span *span = &row->span;
    double logits[ST_LOGIT_BLOCK];
    *kept = (st_kept){.weighing = row->weighing, .cut = {INFINITY, -1}, .has_infinity = row->has_infinity};
    kept->sum = (double)st_span_weigh(span, &row->weighing, &row->cut, NULL) * 0x1p-52;
    for (int64_t first = 0; first < span->count; first += ST_LOGIT_BLOCK) {
        const size_t count = st_block_count(span, first);
        st_span_load(span, first, count, logits);
        for (size_t i = 0; i < count; i++) {
            const int64_t token = st_token_at(span, first + (int64_t)i);
            if (!st_is_kept(&row->cut, logits[i], token)) continue;
            kept->count++;
            /*
             * Make the cut the lowest-ranked kept token. row->cut is not enough for the whole row, because earlier filters may have removed
             * tokens from the span that row->cut would keep.
             */
            if (logits[i] <= kept->cut.logit) kept->cut = (st_cut){logits[i], token};
        }
    }
}

st_status st_row_write(st_row *row, const st_kept *kept, int64_t *tokens, double *probabilities) {
    st_token_list *list = &row->room->lists[0], *ranked = &row->room->ranked;
    int64_t count = 0;
    row->span.has_infinity = kept->has_infinity;
    st_span_gather(&row->span, kept->cut.logit, INFINITY, list);
    for (int64_t i = 0; i < list->count; i++) {
        if (!st_is_kept(&kept->cut, list->logits[i], list->tokens[i])) continue;
        list->logits[count] = list->logits[i];
        list->tokens[count++] = list->tokens[i];
    }
    if (count != kept->count) return st_row_changed(row);
    const st_status status = st_rank_logits(row->context, count, list->logits, ranked->logits, ranked->tokens);
    for (int64_t i = 0; i < count && status == ST_OK; i++) {
        tokens[i] = list->tokens[ranked->tokens[i]];
        probabilities[i] = st_decay_of((kept->weighing.greatest - ranked->logits[i]) * kept->weighing.inverse).left / kept->sum;
    }
    return status;
}
