/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * quantile_stream.c - the public functions: turns quantiles into ranks for sampled_selection.c, joins small chunks into batches for the
 * threads, and checks that all passes read the same elements.
 *
 * Keys do not tell -0 from +0. If a wanted rank is a zero and both occur, one more pass finds the sign of the zero with that number.
 */
#include "spiraltorch/quantile_stream.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/struct_size.h"
#include "rank/element_bits.h"
#include "spiraltorch/rank.h"
#include "streaming/sampled_selection.h"

enum { DEFAULT_CAPACITY = 1 << 20, MIN_CAPACITY_PER_QUANTILE = 1024 };

/* With these limits no size overflows, even in 32 bits, and a bucket's number fits a uint32_t. */
#if SIZE_MAX > UINT32_MAX
static const int64_t MAX_QUANTILES = 1 << 26, MAX_CAPACITY = INT64_C(1) << 40;
#else
static const int64_t MAX_QUANTILES = 1 << 16, MAX_CAPACITY = 1 << 26;
#endif

typedef enum stream_state { READING, DONE, FAILED } stream_state;

/* The wanted ranks [next, end) are zeros whose signs the current pass finds. */
typedef struct zero_search {
    size_t next, end;
    int64_t seen;
    int is_over;
} zero_search;

struct st_quantile_stream {
    const st_resources *resources;
    st_quantile_stream_options options; /* q points to the stream's copy */
    st_order order;
    stream_state state;
    int64_t passes;       /* that have ended */
    st_pass_totals first; /* of the first pass */
    st_sampled_selection selection;
    int64_t *ranks;         /* 2 * count, in the caller's order; -1 for none */
    st_wanted_rank *wanted; /* the distinct ranks, ascending */
    uint8_t *is_negative;   /* by wanted rank: the element is -0 */
    size_t wanted_count, bytes;
    zero_search zeros;
    void *pending; /* elements without remainders that do not fill a batch yet */
    size_t pending_count, pending_bytes;
};

/* ---- Opening ---- */

static int compare_fractions(const void *left, const void *right) {
    const double a = *(const double *)left, b = *(const double *)right;
    return (a > b) - (a < b);
}

static st_status check_options(const st_quantile_stream_options *options) {
    if (st_dtype_size(options->dtype) == 0) return st_fail(ST_E_ARGUMENT, "options.dtype is %d; use one of dtype.h", options->dtype);
    if (st_quantile_method_name(options->method) == NULL)
        return st_fail(ST_E_ARGUMENT, "options.method is %d; use one of ST_QUANTILE_*", options->method);
    if (options->nan < ST_QUANTILE_NAN_PROPAGATES || options->nan > ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_ARGUMENT, "options.nan is %d; use one of ST_QUANTILE_NAN_*", options->nan);
    if (options->count < 0 || options->count > MAX_QUANTILES)
        return st_fail(ST_E_ARGUMENT, "options.count is %lld; give 0 to %lld", (long long)options->count, (long long)MAX_QUANTILES);
    if (options->capacity < 0 || options->capacity > MAX_CAPACITY)
        return st_fail(ST_E_ARGUMENT, "options.capacity is %lld; give 0 to %lld", (long long)options->capacity, (long long)MAX_CAPACITY);
    if (options->count > 0 && options->q == NULL) return st_fail(ST_E_ARGUMENT, "options.q is NULL");
    for (int64_t i = 0; i < options->count; i++)
        if (!(options->q[i] >= 0 && options->q[i] <= 1))
            return st_fail(ST_E_ARGUMENT, "options.q[%lld] is %g, which is not in 0 to 1", (long long)i, options->q[i]);
    return ST_OK;
}

st_status st_quantile_stream_open(st_context *context, const st_quantile_stream_options *options, st_quantile_stream **stream) {
    ST_PLAIN_FLOATS;
    st_quantile_stream_options own;
    if (stream != NULL) *stream = NULL;
    if (options == NULL || stream == NULL) return st_fail(ST_E_ARGUMENT, "options or stream is NULL");
    st_status status = ST_READ_STRUCT(st_quantile_stream_options, &own, options, "options");
    if (status == ST_OK) status = check_options(&own);
    if (status != ST_OK) return status;
    const st_resources *resources = st_resources_of(context);
    const size_t count = (size_t)own.count;
    const size_t bytes = sizeof **stream + 2 * count * (sizeof(double) + sizeof(int64_t) + sizeof(st_wanted_rank) + 1);
    st_quantile_stream *made = st_allocate_zeroed(&resources->host, bytes);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu quantiles", count);
    double *q = (double *)(void *)(made + 1), *sorted = q + count;
    for (size_t i = 0; i < count; i++) q[i] = sorted[i] = own.q[i];
    qsort(sorted, count, sizeof *sorted, compare_fractions);
    own.q = q;
    *made =
        (st_quantile_stream){.resources = resources, .options = own, .order = st_order_of(own.dtype, 0, ST_NAN_GREATEST), .bytes = bytes};
    made->ranks = (int64_t *)(void *)(sorted + count);
    made->wanted = (st_wanted_rank *)(void *)(made->ranks + 2 * count);
    made->is_negative = (uint8_t *)(made->wanted + 2 * count);
    const size_t capacity = own.capacity > 0 ? (size_t)own.capacity : DEFAULT_CAPACITY;
    status = st_sampled_selection_open(resources, st_max(capacity, count * MIN_CAPACITY_PER_QUANTILE), sorted, count, &made->selection);
    if (status == ST_OK)
        *stream = made;
    else
        st_quantile_stream_close(made);
    return status;
}

void st_quantile_stream_close(st_quantile_stream *stream) {
    if (stream == NULL) return;
    const st_host *host = &stream->resources->host;
    st_sampled_selection_close(&stream->selection);
    st_release(host, stream->pending, stream->pending_bytes);
    st_release(host, stream, stream->bytes);
}

/* ---- Signs of zeros ---- */

/* Once the wanted zeros are known, sets their signs if all zeros agree, and otherwise starts a search. Returns whether it did that. */
static int plan_zero_search(st_quantile_stream *stream) {
    const uint64_t zero = st_key_of(&stream->order, 0);
    const int64_t negative = stream->first.negative_zeros;
    if (stream->zeros.is_over || stream->options.merges_zeros || stream->order.negative_zero == 0 || negative == 0) return 0;
    size_t first = 0, end;
    while (first < stream->wanted_count && (stream->wanted[first].found.equal == 0 || stream->wanted[first].found.element.key != zero))
        first++;
    if (first == stream->wanted_count) return 0;
    const st_selected_key *found = &stream->wanted[first].found;
    for (end = first; end < stream->wanted_count && stream->wanted[end].rank < found->smaller + found->equal; end++)
        stream->is_negative[end] = 1;
    stream->zeros = (zero_search){.next = first, .end = negative < found->equal ? end : first, .is_over = 1};
    return negative < found->equal;
}

static void find_zero_signs(st_quantile_stream *stream, const void *elements, size_t count) {
    const st_order *order = &stream->order;
    zero_search *zeros = &stream->zeros;
    for (size_t i = 0; i < count && zeros->next < zeros->end; i++) {
        const uint64_t bits = st_element_bits((const char *)elements + i * (order->bits / 8), order->bits);
        if ((bits & ~order->negative_zero) != 0) continue;
        const st_wanted_rank *wanted = &stream->wanted[zeros->next];
        if (zeros->seen++ == wanted->rank - wanted->found.smaller) stream->is_negative[zeros->next++] = bits != 0;
    }
}

/* ---- Passes ---- */

static st_status check_reading(const st_quantile_stream *stream) {
    if (stream == NULL) return st_fail(ST_E_ARGUMENT, "stream is NULL");
    if (stream->state == FAILED) return st_fail(ST_E_STATE, "stream: an earlier call failed; close it");
    return stream->state == DONE ? st_fail(ST_E_STATE, "stream: the passes are over; call st_quantile_stream_finish") : ST_OK;
}

static st_status add_pending(st_quantile_stream *stream) {
    const st_element_batch batch = {stream->order, stream->pending, NULL, stream->pending_count};
    stream->pending_count = 0;
    return st_sampled_selection_add(&stream->selection, batch);
}

static st_status add(st_quantile_stream *stream, st_element_batch chunk) {
    const size_t batch_size = st_batch_size(stream->resources), size = chunk.order.bits / 8;
    if (chunk.remainders != NULL || chunk.count >= batch_size / 2) return st_sampled_selection_add(&stream->selection, chunk);
    st_status status = stream->pending_count + chunk.count > batch_size ? add_pending(stream) : ST_OK;
    if (status == ST_OK)
        status = st_grow(&stream->resources->host, &stream->pending, &stream->pending_bytes, (stream->pending_count + chunk.count) * size);
    if (status != ST_OK) return status;
    memcpy((char *)stream->pending + stream->pending_count * size, chunk.elements, chunk.count * size);
    stream->pending_count += chunk.count;
    return ST_OK;
}

static int has_nonzero(const uint32_t *remainders, size_t count) {
    for (size_t i = 0; remainders != NULL && i < count; i++)
        if (remainders[i] != 0) return 1;
    return 0;
}

st_status st_quantile_stream_push(st_quantile_stream *stream, const void *elements, const uint32_t *remainders, int64_t count) {
    ST_PLAIN_FLOATS;
    st_status status = check_reading(stream);
    if (status != ST_OK || count == 0) return status;
    if (count < 0 || count > PTRDIFF_MAX / (stream->order.bits / 8))
        return st_fail(ST_E_ARGUMENT, "count is %lld, which is negative or too large", (long long)count);
    if (elements == NULL) return st_fail(ST_E_ARGUMENT, "elements is NULL");
    const st_element_batch chunk = {stream->order, elements, has_nonzero(remainders, (size_t)count) ? remainders : NULL, (size_t)count};
    stream->options.merges_zeros |= chunk.remainders != NULL;
    find_zero_signs(stream, elements, chunk.count);
    st_stoppable call;
    st_stoppable_begin(&call, &stream->resources->stops);
    status = st_stoppable_end(&call, add(stream, chunk));
    if (status != ST_OK) stream->state = FAILED;
    return status;
}

static int compare_ranks(const void *left, const void *right) {
    const int64_t a = ((const st_wanted_rank *)left)->rank, b = ((const st_wanted_rank *)right)->rank;
    return (a > b) - (a < b);
}

static st_status list_ranks(st_quantile_stream *stream) {
    const st_quantile_stream_options *options = &stream->options;
    const int64_t nans = stream->first.nans, numbers = stream->first.elements - nans;
    const size_t count = 2 * (size_t)options->count;
    int64_t *ranks = stream->ranks;
    for (size_t i = 0; i < count; i++) ranks[i] = -1;
    if (nans > 0 && options->nan == ST_QUANTILE_NAN_REFUSED)
        return st_fail(ST_E_NAN, "elements: %lld are NaN, and options.nan is ST_QUANTILE_NAN_REFUSED", (long long)nans);
    if (numbers == 0 || (nans > 0 && options->nan == ST_QUANTILE_NAN_PROPAGATES)) return ST_OK;
    if (options->choose_ranks != NULL) options->choose_ranks(options->user, numbers, nans, ranks);
    for (size_t i = 0; options->choose_ranks == NULL && i < count; i += 2) {
        double weight;
        (void)st_quantile_place(options->method, options->q[i / 2], numbers, &ranks[i], &ranks[i + 1], &weight); /* checked at the start */
    }
    size_t listed = 0;
    for (size_t i = 0; i < count; i++) {
        if (ranks[i] < -1 || ranks[i] >= numbers)
            return st_fail(ST_E_ARGUMENT, "options.choose_ranks gave %lld; give -1 to %lld", (long long)ranks[i], (long long)numbers - 1);
        if (ranks[i] >= 0) stream->wanted[listed++].rank = ranks[i];
    }
    qsort(stream->wanted, listed, sizeof *stream->wanted, compare_ranks);
    for (size_t i = 0; i < listed; i++)
        if (i == 0 || stream->wanted[i].rank != stream->wanted[i - 1].rank)
            stream->wanted[stream->wanted_count++].rank = stream->wanted[i].rank;
    return ST_OK;
}

static st_status check_unchanged(const st_quantile_stream *stream) {
    const st_pass_totals *now = &stream->selection.totals, *first = &stream->first;
    if (now->elements != first->elements)
        return st_fail(ST_E_STATE, "the input changed while it was read: this pass has %lld elements, and the first had %lld",
                       (long long)now->elements, (long long)first->elements);
    if (now->checksum != first->checksum || now->nans != first->nans)
        return st_fail(ST_E_STATE, "the input changed while it was read: this pass has other elements than the first");
    return ST_OK;
}

static st_status end_pass(st_quantile_stream *stream, int32_t *more) {
    st_status status = add_pending(stream);
    if (status != ST_OK) return status;
    if (stream->passes++ == 0) stream->first = stream->selection.totals;
    status = stream->passes == 1 ? list_ranks(stream) : check_unchanged(stream);
    if (status == ST_OK) status = st_sampled_selection_resolve(&stream->selection, stream->wanted, stream->wanted_count);
    if (status != ST_OK) return status;
    *more = plan_zero_search(stream);
    for (size_t i = 0; i < stream->wanted_count; i++) *more |= stream->wanted[i].found.equal == 0;
    return ST_OK;
}

st_status st_quantile_stream_next(st_quantile_stream *stream, int32_t *more) {
    ST_PLAIN_FLOATS;
    if (more == NULL) return st_fail(ST_E_ARGUMENT, "more is NULL");
    *more = 0;
    st_status status = check_reading(stream);
    if (status != ST_OK) return status;
    st_stoppable call;
    st_stoppable_begin(&call, &stream->resources->stops);
    status = st_stoppable_end(&call, end_pass(stream, more));
    if (status != ST_OK)
        stream->state = FAILED;
    else if (!*more)
        stream->state = DONE;
    return status;
}

/* ---- Results ---- */

static st_ranked_element element_at(const st_quantile_stream *stream, int64_t rank) {
    const st_wanted_rank key = {.rank = rank};
    const st_wanted_rank *wanted = bsearch(&key, stream->wanted, stream->wanted_count, sizeof key, compare_ranks);
    if (wanted == NULL) return (st_ranked_element){.rank = -1};
    const st_selected_key *found = &wanted->found;
    st_ranked_element element = {.rank = rank, .smaller = found->smaller, .equal = found->equal, .remainder = found->element.remainder};
    const int is_negative_zero = stream->is_negative[wanted - stream->wanted];
    st_store_bits(stream->order.bits / 8, is_negative_zero ? stream->order.negative_zero : st_bits_of(&stream->order, found->element.key),
                  &element.value);
    return element;
}

/* A quiet NaN has the exponent of infinity and the bit below it. Integers get 0. */
static void store_missing(st_dtype dtype, void *value) {
    const st_order order = st_order_of(dtype, 0, ST_NAN_GREATEST);
    st_store_bits(order.bits / 8, order.negative_zero != 0 ? order.infinity | order.infinity >> 1 : 0, value);
}

static st_status store_quantile(const st_quantile_stream *stream, size_t i, const st_ranked_element pair[2], void *values) {
    const st_quantile_stream_options *options = &stream->options;
    const st_dtype result = st_quantile_dtype(options->dtype, options->method);
    const size_t size = (size_t)st_dtype_size(result);
    void *value = (char *)values + i * size;
    int64_t below, above;
    double weight;
    if (pair[0].rank < 0) {
        store_missing(result, value);
    } else if (pair[0].rank == pair[1].rank && result == options->dtype) {
        memcpy(value, &pair[0].value, size);
    } else {
        (void)st_quantile_place(options->method, options->q[i], stream->first.elements - stream->first.nans, &below, &above, &weight);
        return st_quantile_between(options->dtype, &pair[0].value, &pair[1].value, weight, result, value);
    }
    return ST_OK;
}

st_status st_quantile_stream_finish(const st_quantile_stream *stream, void *values, st_ranked_element *neighbors, int64_t *numbers,
                                    int64_t *nans) {
    ST_PLAIN_FLOATS;
    if (stream == NULL || stream->state == FAILED) return check_reading(stream);
    if (stream->state == READING) return st_fail(ST_E_STATE, "stream: has no results until st_quantile_stream_next sets *more to 0");
    if (values != NULL && stream->options.choose_ranks != NULL)
        return st_fail(ST_E_ARGUMENT, "values: must be NULL with options.choose_ranks; read the neighbors");
    st_status status = ST_OK;
    for (size_t i = 0; i < (size_t)stream->options.count && status == ST_OK; i++) {
        const st_ranked_element pair[2] = {element_at(stream, stream->ranks[2 * i]), element_at(stream, stream->ranks[2 * i + 1])};
        if (neighbors != NULL) memcpy(neighbors + 2 * i, pair, sizeof pair);
        if (values != NULL) status = store_quantile(stream, i, pair, values);
    }
    if (numbers != NULL) *numbers = stream->first.elements - stream->first.nans;
    if (nans != NULL) *nans = stream->first.nans;
    return status;
}
