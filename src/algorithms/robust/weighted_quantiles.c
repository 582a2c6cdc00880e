/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* weighted_quantiles.c - weighted quantiles by their definition: sort each row, and accumulate its weights in that order. */
#include <math.h>

#include "base/fail.h"
#include "base/method_switches.h"
#include "robust/stable_order.h"
#include "robust/weighted_rows.h"
#include "spiraltorch/rank.h"

/* Shorter rows are sorted, and more quantiles share one sort. */
enum { MIN_SEARCHED = 1 << 11, MAX_SEARCHED_QUANTILES = 5 };

/*
 * The length from which a search for one quantile beats the sort: for elements of 8 bytes, of 2 or 4, and of 1. They are from a 2 GHz
 * Skylake, by timing both sides of the switch robust/weighted_search.
 */
enum { WIDE_BREAK_EVEN = 8192, BREAK_EVEN = 12288, BYTE_BREAK_EVEN = 32768 };

static int has_groups(const st_row_batch *batch) { return batch->job->set.offsets != NULL; }

static int is_nan_at(const st_row_batch *batch, const st_order *order, size_t row, size_t col) {
    return (st_bits_at(batch->size, st_row_element(batch, row, col)) & order->mask >> 1) > order->infinity;
}

/* The row of the keyed column that an element of a group comes from. */
static int64_t row_number_of(const st_row_batch *group, size_t col) {
    return st_robust_job_of(group)->row_numbers[(size_t)group->job->set.offsets[group->first] + col];
}

static uint64_t key_at(const st_row_batch *group, const st_order *order, size_t col) {
    return st_branchless_key(order, st_bits_at(group->size, group->set.input + col * group->size));
}

/* The first row that equals a group's element of this rank, or -1 for NaN. The order is stable, so it has the least rank among them. */
static int64_t first_row_like(const st_row_batch *group, const st_order *order, const uint64_t *columns, size_t rank) {
    if (is_nan_at(group, order, 0, (size_t)columns[rank])) return -1;
    const uint64_t key = key_at(group, order, (size_t)columns[rank]);
    for (size_t low = 0; low < rank;) {
        const size_t middle = low + (rank - low) / 2;
        if (key_at(group, order, (size_t)columns[middle]) < key)
            low = middle + 1;
        else
            rank = middle;
    }
    return row_number_of(group, (size_t)columns[rank]);
}

/* The first of `count` cumulative weights that is positive and has at least the share q. */
static size_t first_with_share(const double *sums, size_t count, double q) {
    const double total = sums[count - 1];
    size_t first = 0;
    for (size_t left = count; left > 1; left -= left / 2) {
        const double sum = sums[first + left / 2 - 1];
        first += (left / 2) & -(size_t)((sum / total < q) | (sum == 0));
    }
    return first;
}

/* `columns` is the row's stable order. `sums` is scratch for one double per element. */
static st_status answer_sorted(const st_row_batch *batch, const st_order *order, size_t row, const uint64_t *columns, double *sums) {
    const st_robust_job *job = st_robust_job_of(batch);
    const size_t length = st_row_length(&batch->set, row);
    const double *weights = st_row_weights(batch, row);
    double sum = 0;
    for (size_t i = 0; i < length; i++) {
        const double weight = weights[(ptrdiff_t)columns[i] * job->weight_col_stride];
        if (!(weight >= 0 && weight < (double)INFINITY))
            return st_fail(ST_E_ARGUMENT, "weights: has numbers below 0, infinite ones or NaN");
        sums[i] = sum += weight;
    }
    size_t numbers = length;
    while (numbers > 0 && is_nan_at(batch, order, row, (size_t)columns[numbers - 1])) numbers--;
    const int gives_nan = numbers == 0 || (numbers < length && !job->omits_nan);
    if (!gives_nan && !(sums[numbers - 1] > 0 && sums[numbers - 1] < (double)INFINITY))
        return st_fail(ST_E_ARGUMENT, "weights: their sum over a %s is 0, or overflows", has_groups(batch) ? "group" : "row");
    for (size_t i = 0; i < job->count; i++) {
        const size_t rank = gives_nan ? length - 1 : first_with_share(sums, numbers, job->q[i]), col = (size_t)columns[rank];
        st_store_bits(batch->size, st_bits_at(batch->size, st_row_element(batch, row, col)), st_weighted_value(batch, row, i));
        if (job->indices == NULL) continue;
        job->indices[st_weighted_position(batch, row, i)] = has_groups(batch) ? first_row_like(batch, order, columns, rank) : (int64_t)col;
    }
    return ST_OK;
}

static st_status sort_matrix(const st_row_batch *batch) {
    const st_row_set *set = &batch->set;
    st_context *context = st_context_of(batch->job->resources);
    const st_order order = st_order_of(batch->job->dtype, 0, ST_NAN_GREATEST);
    uint64_t *columns = st_row_scratch(batch, ST_SLOT_COPY, set->rows * set->cols, sizeof *columns);
    if (columns == NULL) return ST_E_MEMORY;
    st_rank_request request;
    st_rank_request_init(&request, ST_BOTTOMK, (int64_t)set->rows, (int64_t)set->cols, (int64_t)set->cols);
    request.dtype = batch->job->dtype;
    request.nan_rule = ST_NAN_GREATEST;
    request.outputs = ST_OUT_INDICES;
    request.index_dtype = ST_I64;
    request.threads = batch->threads;
    request.row_stride = set->row_stride;
    request.col_stride = set->col_stride;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = set->input, .indices = columns};
    st_plan plan;
    st_status status = st_plan_request(context, &request, batch->job->device != NULL ? batch->job->device : "cpu", NULL, &plan);
    if (status == ST_OK) status = st_execute_rank(context, &plan, &buffers);
    if (status != ST_OK) return status;
    if (st_is_stopped()) return st_stopped(); /* the columns may be incomplete */
    double *sums = st_row_scratch(batch, ST_SLOT_SUMS, set->cols, sizeof *sums);
    if (sums == NULL) return ST_E_MEMORY;
    for (size_t row = 0; row < set->rows && status == ST_OK; row++)
        status = answer_sorted(batch, &order, row, columns + row * set->cols, sums);
    return status;
}

static st_status sort_group(const st_row_batch *group, const st_stable_sorter *sorter) {
    const size_t length = group->set.cols;
    uint64_t *columns = st_row_scratch(group, ST_SLOT_COPY, length, 2 * sizeof *columns);
    double *sums = st_row_scratch(group, ST_SLOT_SUMS, length, sizeof *sums);
    if (columns == NULL || sums == NULL) return ST_E_MEMORY;
    st_stable_order(sorter, group->set.input, length, columns + length, columns);
    return answer_sorted(group, &sorter->order, 0, columns, sums);
}

static void put_empty_group(const st_row_batch *group) {
    for (size_t i = 0; i < st_robust_job_of(group)->count; i++) {
        st_store_bits(group->size, 0, st_weighted_value(group, 0, i));
        if (st_is_float(group->job->dtype)) st_element_store(group->job->dtype, st_weighted_value(group, 0, i), (double)NAN);
    }
}

/* Sets the indices of a group that was not sorted to the first rows that equal its quantiles. */
static void find_rows(const st_row_batch *group, const st_order *order) {
    const st_robust_job *job = st_robust_job_of(group);
    for (size_t i = 0; i < job->count; i++) {
        const uint64_t bits = st_bits_at(group->size, st_weighted_value(group, 0, i)), key = st_key_of(order, bits);
        size_t col = (bits & order->mask >> 1) > order->infinity ? group->set.cols : 0;
        while (col < group->set.cols && key_at(group, order, col) != key) col++;
        job->indices[st_weighted_position(group, 0, i)] = col < group->set.cols ? row_number_of(group, col) : -1;
    }
}

/* A guess from three weights of the first row. */
static int has_equal_weights(const st_row_batch *batch) {
    const double *weights = st_row_weights(batch, 0);
    const ptrdiff_t last = (ptrdiff_t)batch->set.cols - 1, stride = st_robust_job_of(batch)->weight_col_stride;
    return weights[0] == weights[last / 2 * stride] && weights[0] == weights[last * stride];
}

static size_t break_even(const st_row_batch *batch) {
    if (has_equal_weights(batch)) return MIN_SEARCHED; /* their search sorts no band */
    if (batch->size == 1) return BYTE_BREAK_EVEN;
    return batch->size == 8 ? WIDE_BREAK_EVEN : BREAK_EVEN;
}

/* Each quantile sorts a band of its own, whose share of the row falls only slowly with the length. */
static int is_search_faster(const st_row_batch *batch) {
    const size_t count = st_robust_job_of(batch)->count;
    return count <= MAX_SEARCHED_QUANTILES && batch->set.cols >= break_even(batch) * count * count;
}

/* A search finds the values, but not which of several equal elements the definition takes. */
static int suits_search(const st_row_batch *batch) {
    const st_robust_job *job = st_robust_job_of(batch);
    if (batch->set.cols < MIN_SEARCHED || batch->job->device != NULL || (job->indices != NULL && !has_groups(batch))) return 0;
    return st_uses("robust/weighted_search", is_search_faster(batch));
}

static st_status answer_row(const st_row_batch *one, const st_stable_sorter *sorter) {
    int is_done = one->set.cols == 0;
    if (is_done) put_empty_group(one);
    const st_status status = suits_search(one) ? st_weighted_search(one, &is_done) : ST_OK;
    if (status != ST_OK) return status;
    if (!is_done) return has_groups(one) && one->set.cols < ST_LONG_ROW ? sort_group(one, sorter) : sort_matrix(one);
    if (one->set.cols > 0) ST_NOTE_PATH("robust/weighted_search");
    if (has_groups(one) && st_robust_job_of(one)->indices != NULL) find_rows(one, &sorter->order);
    return ST_OK;
}

st_status st_batch_weighted_quantiles(const st_row_batch *batch) {
    if (!has_groups(batch) && !suits_search(batch) && batch->set.cols < ST_LONG_ROW) return sort_matrix(batch);
    st_stable_sorter sorter;
    st_stable_sorter_init(batch->job->resources->isa, batch->job->dtype, &sorter);
    st_status status = ST_OK;
    for (size_t row = 0; row < batch->set.rows && status == ST_OK; row++) {
        const st_row_batch one = st_row_of(batch, row);
        status = answer_row(&one, &sorter);
    }
    return status;
}
