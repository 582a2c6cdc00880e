/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * weighted_search.c - weighted quantiles of a long row without a sort, after the selection algorithm of Floyd and Rivest (1975).
 *
 * Elements are sampled in proportion to their weights. Two quantiles of the sample bound a band that very likely contains the answer. One
 * pass adds the weights below the band and at its two bounds, and only the elements strictly inside it are sorted:
 *
 *     weight below | low  |  the band, sorted  | high | the rest
 *            47.9    48.0   48.1 ... 50.2 ...    52.1     100        cumulative weights; the median is the first to reach 50
 *
 * This adds the weights in another order than the definition does. So the answer is accepted only if rounding cannot have changed it: all
 * elements within the error bound are the same, or the weights are like counts, whose sums are exact. Equal weights need no band, because
 * their cumulative sums do not depend on the order.
 */
#include <math.h>

#include "base/min_max.h"
#include "base/splitmix.h"
#include "robust/batch_selection.h"
#include "robust/stable_order.h"
#include "robust/weighted_rows.h"

enum { CHUNK_RUNS = ST_ROW_CHUNK / ST_WEIGHT_RUN }; /* the runs of a chunk */

typedef struct chunk_result {
    st_weight_summary summary;
    st_weight_split split;
    double weight_before;          /* of the earlier chunks */
    size_t band_count, band_start; /* how many elements are in the band, and where they go */
} chunk_result;

typedef struct search {
    const st_row_batch *row;
    const st_robust_job *job;
    const double *weights;
    uint64_t origin; /* of 64-bit integers, as doubles */
    size_t chunk_count, run_count, sample_count;
    chunk_result *chunks;
    double *run_weights, *sample;
    uint32_t *between; /* one word per run */
    st_weight_summary all;
    double margin; /* the bounds are the sample's quantiles q - margin and q + margin */
    double bounds[2];
    char *band_elements;
    double *band_weights;
} search;

/* ---- Passes ---- */

typedef struct loaded_chunk {
    const double *x, *weights;
    size_t runs;
    double x_buffer[ST_ROW_CHUNK], weight_buffer[ST_ROW_CHUNK];
} loaded_chunk;

/* The last run is padded with NaN. */
static void load_chunk(const search *state, const st_row_chunk *chunk, loaded_chunk *to) {
    const ptrdiff_t stride = state->job->weight_col_stride;
    to->runs = (chunk->count - 1) / ST_WEIGHT_RUN + 1;
    to->x = st_robust_load(state->row, chunk, state->origin, to->x_buffer);
    to->weights =
        state->job->kernels->load(ST_F64, state->weights + (ptrdiff_t)chunk->first * stride, stride, chunk->count, 0, to->weight_buffer);

    if (chunk->count % ST_WEIGHT_RUN == 0) return;
    for (size_t i = 0; i < to->runs * ST_WEIGHT_RUN; i++) {
        to->x_buffer[i] = i < chunk->count ? to->x[i] : (double)NAN;
        to->weight_buffer[i] = to->weights[st_min(i, chunk->count - 1)];
    }
    to->x = to->x_buffer;
    to->weights = to->weight_buffer;
}

static void weigh_chunk(const void *argument, const st_row_chunk *chunk) {
    const search *state = argument;
    loaded_chunk loaded;
    load_chunk(state, chunk, &loaded);

    st_weight_summary *summary = &state->chunks[chunk->number].summary;
    *summary = state->job->kernels->weigh(loaded.x, loaded.weights, loaded.runs, state->run_weights + chunk->number * CHUNK_RUNS);
    summary->nans -= (int64_t)(loaded.runs * ST_WEIGHT_RUN - chunk->count);
}

static void split_chunk(const void *argument, const st_row_chunk *chunk) {
    const search *state = argument;
    loaded_chunk loaded;
    load_chunk(state, chunk, &loaded);

    chunk_result *result = &state->chunks[chunk->number];
    uint32_t *between = state->between + chunk->number * CHUNK_RUNS;
    result->split = state->job->kernels->split(loaded.x, loaded.weights, loaded.runs, state->bounds[0], state->bounds[1], between);
    result->band_count = 0;
    for (size_t run = 0; run < loaded.runs; run++) result->band_count += (size_t)__builtin_popcount(between[run]);
}

static st_status weigh_row(search *state) {
    const st_status status = st_row_pass(state->row, weigh_chunk, state);
    if (status != ST_OK) return status;

    state->all = state->chunks[0].summary;
    state->chunks[0].weight_before = 0;
    for (size_t i = 1; i < state->chunk_count; i++) {
        const st_weight_summary *chunk = &state->chunks[i].summary;
        state->chunks[i].weight_before = state->all.total;
        state->all.total += chunk->total;
        state->all.nans += chunk->nans;
        state->all.has_invalid |= chunk->has_invalid;
        if (chunk->common != state->all.common) state->all.common = (double)NAN;
    }
    return ST_OK;
}

static double weight_at(const search *state, size_t col) { return state->weights[(ptrdiff_t)col * state->job->weight_col_stride]; }

static double value_at(const search *state, size_t col) {
    double buffer;
    return *st_robust_load(state->row, &(st_row_chunk){.first = col, .count = 1}, state->origin, &buffer);
}

/* ---- The sample ---- */

/* A sample's point within its share is a random fraction of FRACTION_BITS bits. */
enum { FRACTION_BITS = 16 };
static const double FRACTION_UNIT = 1.0 / (1 << FRACTION_BITS);

/* Sample i is the element at a pseudorandom point of the i-th equal share of the total weight. This takes those of one chunk. */
static void sample_chunk(const void *argument, const st_row_chunk *chunk) {
    const search *state = argument;
    const double share = state->all.total / (double)state->sample_count;
    const double start = state->chunks[chunk->number].weight_before;
    const double end = chunk->number + 1 < state->chunk_count ? state->chunks[chunk->number + 1].weight_before : state->all.total;
    const size_t last_col = chunk->first + chunk->count - 1;

    size_t run = chunk->first / ST_WEIGHT_RUN;
    double before = start;
    for (size_t i = (size_t)(start / share); i < state->sample_count && (double)i * share < end; i++) {
        const double point = ((double)i + (double)(st_random_bits_at(0, i) >> (64 - FRACTION_BITS)) * FRACTION_UNIT) * share;
        if (point < start || point >= end) continue;

        /* Skip whole runs up to the point, and then single elements. */
        while (run < last_col / ST_WEIGHT_RUN && before + state->run_weights[run] <= point) before += state->run_weights[run++];
        size_t col = run * ST_WEIGHT_RUN;
        for (double sum = before; col < last_col; col++) {
            if (state->all.nans > 0 && isnan(value_at(state, col))) continue;
            if ((sum += weight_at(state, col)) > point) break;
        }
        state->sample[i] = value_at(state, col);
    }
}

/*
 * Rounding may leave a sample NaN, which is omitted. The margin is four standard deviations of a sample median's rank. A share that lies
 * within one heavy element adds no variance, so only the samples next to a change of value count. With heavy-tailed weights they are few,
 * and a wider band would have much of the row.
 */
static st_status draw_sample(search *state) {
    enum { MIN_UNCERTAIN = 16 }; /* this many samples count as uncertain besides those next to a change */
    for (size_t i = 0; i < state->sample_count; i++) state->sample[i] = (double)NAN;
    const st_status status = st_row_pass(state->row, sample_chunk, state);

    size_t changes = 0;
    for (size_t i = 1; i < state->sample_count; i++) changes += state->sample[i] != state->sample[i - 1];
    state->margin = 2 * sqrt((double)st_min(2 * changes + MIN_UNCERTAIN, state->sample_count)) / (double)state->sample_count;
    return status;
}

static st_status choose_bounds(search *state, double q) {
    const double margin = state->margin;
    const st_batch_quantiles around = {ST_F64, ST_QUANTILE_NEAREST, 1, 2, {fmax(q - margin, 0), fmin(q + margin, 1)}, 0};
    st_row_batch sample = *state->row;
    sample.set = (st_row_set){(const char *)state->sample, 1, state->sample_count, 0, 1, NULL};
    const st_status status = st_batch_find_quantiles(&sample, &around, state->bounds);

    /* A margin that passes an end of the sample leaves the band open on that side. */
    if (q <= margin) state->bounds[0] = -(double)INFINITY;
    if (q + margin >= 1) state->bounds[1] = (double)INFINITY;
    return status;
}

/* ---- The band ---- */

/* Steps of the cumulative weight: the low bound, the elements of the band in ascending order, and the high bound. */
typedef struct band {
    size_t count;
    double below; /* the weight before the first step */
    double *sums;
    uint64_t *elements;
    int knows_bound[2]; /* whether all elements that equal a bound have the bits of its step */
} band;

/* Integers of a smaller magnitude are exact as doubles. */
static const double EXACT_INTEGER_LIMIT = 0x1p53;

/* Writes the bits of the element that equals a bound. Returns 0 if they are uncertain: for a zero of either sign, or a rounded integer. */
static int find_bound_element(const search *state, double bound, int has_negative_zero, uint64_t *bits) {
    const st_dtype dtype = state->row->job->dtype;
    uint64_t element = 0;
    if (st_is_float(dtype)) {
        st_element_store(dtype, &element, bound + 0.0); /* adding 0 turns -0 into +0 */
        *bits = st_bits_at(state->row->size, &element);
        return bound != 0 || !has_negative_zero;
    }

    const int is_exact = fabs(bound) < EXACT_INTEGER_LIMIT;
    *bits = is_exact ? state->origin + (uint64_t)(int64_t)bound : 0;
    return is_exact;
}

static st_weight_split add_splits(const search *state) {
    st_weight_split all = {.below = 0};
    for (size_t i = 0; i < state->chunk_count; i++) {
        const st_weight_split *chunk = &state->chunks[i].split;
        all.below += chunk->below;
        all.at_low += chunk->at_low;
        all.at_high += state->bounds[1] > state->bounds[0] ? chunk->at_high : 0;
        all.has_negative_zero |= chunk->has_negative_zero;
    }
    return all;
}

/* The columns are listed first, so that the cache misses of the copies overlap. */
static void gather_chunk(const void *argument, const st_row_chunk *chunk) {
    const search *state = argument;
    const st_row_batch *row = state->row;
    const uint32_t *between = state->between + chunk->number * CHUNK_RUNS;
    const size_t start = state->chunks[chunk->number].band_start;

    uint16_t cols[ST_ROW_CHUNK];
    size_t count = 0;
    for (size_t first = 0; first < chunk->count; first += ST_WEIGHT_RUN)
        for (uint32_t bits = *between++; bits != 0; bits &= bits - 1) cols[count++] = (uint16_t)(first + (size_t)__builtin_ctz(bits));

    for (size_t i = 0; i < count; i++) {
        const size_t col = chunk->first + cols[i];
        st_store_bits(row->size, st_bits_at(row->size, st_row_element(row, 0, col)), state->band_elements + (start + i) * row->size);
        state->band_weights[start + i] = weight_at(state, col);
    }
}

/* Leaves the band without steps if it is too long for st_stable_order. */
static st_status sort_band(search *state, band *steps) {
    const st_row_batch *row = state->row;
    const st_weight_split split = add_splits(state);
    size_t count = 0;
    for (size_t i = 0; i < state->chunk_count; count += state->chunks[i++].band_count) state->chunks[i].band_start = count;
    if ((uint64_t)count >= UINT32_MAX) return ST_OK;

    enum { WORD_ARRAYS = 3 }; /* the sort's words, which become the steps' elements; the order; and the gathered elements */
    const size_t length = count + 2;
    uint64_t *words = st_row_scratch(row, ST_SLOT_COPY, length, WORD_ARRAYS * sizeof *words);
    double *weights = st_row_scratch(row, ST_SLOT_SUMS, length, 2 * sizeof *weights);
    if (words == NULL || weights == NULL) return ST_E_MEMORY;

    uint64_t *order = words + length;
    const char *elements = state->band_elements = (char *)(order + length);
    state->band_weights = weights;
    const st_status status = st_row_pass(row, gather_chunk, state);
    if (status != ST_OK) return status;

    st_stable_sorter sorter;
    st_stable_sorter_init(row->job->resources->isa, row->job->dtype, &sorter);
    if (count > 0) st_stable_order(&sorter, elements, count, words, order);

    *steps = (band){.count = length, .below = split.below, .sums = weights + length, .elements = words};
    double sum = steps->sums[0] = split.below + split.at_low;
    for (size_t i = 0; i < count; i++) {
        steps->sums[i + 1] = sum += weights[order[i]];
        steps->elements[i + 1] = st_bits_at(row->size, elements + order[i] * row->size);
    }
    steps->sums[count + 1] = sum + split.at_high;

    steps->knows_bound[0] = find_bound_element(state, state->bounds[0], split.has_negative_zero, &steps->elements[0]);
    steps->knows_bound[1] = find_bound_element(state, state->bounds[1], split.has_negative_zero, &steps->elements[count + 1]);
    return ST_OK;
}

/* Whether all weights are multiples of the total's last bit. Then they can be added in any order. */
static int has_exact_sums(const search *state) {
    const double power = ldexp(1, ilogb(state->all.total) + 1);
    for (size_t col = 0; col < state->row->set.cols; col++)
        if ((weight_at(state, col) + power) - power != weight_at(state, col)) return 0;
    return 1;
}

static int is_known(const band *steps, size_t step) {
    return step < steps->count && (step > 0 || steps->knows_bound[0]) && (step + 1 < steps->count || steps->knows_bound[1]);
}

/* A sum of n nonnegative terms has a relative error below n * UNIT_ROUNDOFF. */
static const double UNIT_ROUNDOFF = 0x1p-53;
enum {
    ERROR_FACTOR = 5, /* exceeds the four sums that are involved: two here, and two in the definition */
    SPARE_TERMS = 16  /* a sum is taken to have this many terms more than the row */
};

/* Returns the step that the definition takes, or SIZE_MAX if only a sort can tell. */
static size_t find_step(const search *state, const band *steps, double q) {
    const double total = state->all.total;
    const double target = q * total;
    const double error = target * (double)(state->row->set.cols + SPARE_TERMS) * ERROR_FACTOR * UNIT_ROUNDOFF;

    /* If all steps within the error of the target have the same element, rounding cannot change the answer. */
    size_t first = 0;
    while (first < steps->count && steps->sums[first] < target - error) first++;
    size_t last = first;
    while (is_known(steps, last) && steps->elements[last] == steps->elements[first] && steps->sums[last] < target + error) last++;
    if (steps->below < target - error && is_known(steps, last) && steps->elements[last] == steps->elements[first]) return first;

    /* Otherwise the sums must be exact, and then the definition applies directly. */
    while (first < steps->count && steps->sums[first] / total < q) first++;
    return steps->below / total < q && is_known(steps, first) && has_exact_sums(state) ? first : SIZE_MAX;
}

static st_status search_band(search *state, size_t i, int *is_found) {
    const double q = state->job->q[i];
    band steps = {.count = 0};
    st_status status = choose_bounds(state, q);
    if (status == ST_OK) status = st_row_pass(state->row, split_chunk, state);
    if (status == ST_OK) status = sort_band(state, &steps);
    if (status != ST_OK) return status;

    const size_t step = find_step(state, &steps, q);
    *is_found = step != SIZE_MAX;
    if (*is_found) st_store_bits(state->row->size, steps.elements[step], st_weighted_value(state->row, 0, i));
    return ST_OK;
}

/* ---- Rows that need no band ---- */

/* A sum below this fraction of q times the total cannot reach q, however the division rounds. That spares most divisions. */
static const double JUST_BELOW_ONE = 1 - 0x1p-50;

static st_status select_with_equal_weights(const search *state) {
    const st_row_batch *row = state->row;
    const size_t count = row->set.cols - (size_t)state->all.nans;
    const double weight = state->all.common;

    double total = 0;
    for (size_t i = 0; i < count; i++) total += weight;

    st_status status = ST_OK;
    for (size_t i = 0; i < state->job->count && status == ST_OK; i++) {
        const double q = state->job->q[i];
        const double almost = q * total * JUST_BELOW_ONE;
        size_t rank = 0;
        for (double sum = weight; sum < almost || sum / total < q; rank++) sum += weight;
        status = st_batch_find_shared_ranks(row, count, &(int64_t){(int64_t)rank}, 1, st_weighted_value(row, 0, i));
    }
    return status;
}

static void put_last_nan(const search *state) {
    const st_row_batch *row = state->row;
    size_t col = row->set.cols - 1;
    while (col > 0 && !isnan(value_at(state, col))) col--;
    for (size_t i = 0; i < state->job->count; i++) memcpy(st_weighted_value(row, 0, i), st_row_element(row, 0, col), row->size);
}

/* ---- The row ---- */

static st_status allocate(search *state) {
    const size_t cols = state->row->set.cols;
    const double root = cbrt((double)cols);
    state->chunk_count = (cols - 1) / ST_ROW_CHUNK + 1;
    state->run_count = (cols - 1) / ST_WEIGHT_RUN + 1;
    state->sample_count = (size_t)(root * root);

    state->chunks = st_row_scratch(state->row, ST_SLOT_RANKS, state->chunk_count, sizeof *state->chunks);
    state->between = st_row_scratch(state->row, ST_SLOT_KEYS, state->run_count, sizeof *state->between);
    state->sample = st_row_scratch(state->row, ST_SLOT_SELECTED, state->sample_count + state->run_count, sizeof(double));
    if (state->chunks == NULL || state->between == NULL || state->sample == NULL) return ST_E_MEMORY;
    state->run_weights = state->sample + state->sample_count;
    return ST_OK;
}

/* The error bound of find_step excludes underflow and overflow, so q times the total, and the total, must be within these limits. */
static const double MIN_TARGET = 1e-250;
static const double MAX_TOTAL = 1e300;

static int has_ordinary_targets(const search *state) {
    for (size_t i = 0; i < state->job->count; i++)
        if (!(state->job->q[i] * state->all.total > MIN_TARGET && state->all.total < MAX_TOTAL)) return 0;
    return 1;
}

st_status st_weighted_search(const st_row_batch *row, int *is_done) {
    search state = {.row = row, .job = st_robust_job_of(row), .weights = st_row_weights(row, 0)};
    if (st_is_wide_integer(row->job->dtype)) state.origin = st_bits_at(row->size, row->set.input);
    *is_done = 0;

    st_status status = allocate(&state);
    if (status == ST_OK) status = weigh_row(&state);
    if (status != ST_OK || state.all.has_invalid) return status;

    /* If there is no number, or a NaN is not omitted, every quantile is NaN. */
    if ((size_t)state.all.nans == row->set.cols || (state.all.nans > 0 && !state.job->omits_nan)) {
        put_last_nan(&state);
        *is_done = 1;
        return ST_OK;
    }

    if (!has_ordinary_targets(&state)) return ST_OK;
    *is_done = 1;
    if (!isnan(state.all.common)) return select_with_equal_weights(&state);

    status = draw_sample(&state);
    for (size_t i = 0; i < state.job->count && status == ST_OK && *is_done; i++) status = search_band(&state, i, is_done);
    return status;
}
