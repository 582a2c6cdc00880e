/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slice_ranks.c - see slice_ranks.h. */
#include "rankdata/slice_ranks.h"

#include <math.h>
#include <string.h>

#include "base/fast_paths.h"
#include "base/min_max.h"
#include "base/sample_offset.h"

/* The keys of a block stay in the first-level cache between the loops of a kernel. A thread takes ITEM elements at a time. */
enum { BLOCK = 1 << 11, ITEM = 1 << 15 };

/* In a shorter slice, a sample would take longer than it can save. */
enum { MIN_SAMPLED = 128, MAX_SAMPLES = 2048 };

enum { PREFETCH_DISTANCE = 16 };

/* ---- Memory and threads ---- */

static int writes_in_place(const st_rankdata_request *request) { return request->groups == NULL && request->rank_col_stride == 1; }

static size_t padded_size(size_t count) { return st_round_up(count, ST_KEY_PADDING) + 2 * (size_t)ST_KEY_PADDING; }

/* About twice the square root. By the birthday problem, so many keys repeat if the slice has few distinct ones. */
static size_t sample_size(size_t count) {
    if (count < MIN_SAMPLED) return 0;
    return st_min((size_t)2 << (64 - __builtin_clzll(count)) / 2, MAX_SAMPLES);
}

uint64_t st_slice_bytes(const st_rankdata_request *request, size_t count) {
    const uint64_t arrays = writes_in_place(request) ? 2 : 3;
    return (arrays * padded_size(count) + sample_size(count) + st_tally_count(count)) * sizeof(uint64_t);
}

static void lay_out(st_slice *slice, uint64_t *scratch) {
    const size_t padded = padded_size(slice->count);
    slice->samples = sample_size(slice->count);
    slice->keys = scratch;
    slice->words = slice->keys + padded;
    slice->sample = slice->words + padded;
    slice->tallies = (st_tally *)(slice->sample + slice->samples);
    slice->ranks = writes_in_place(&slice->job->request) ? slice->output : (double *)(slice->tallies + st_tally_count(slice->count));
}

typedef struct block_pass {
    const st_slice *slice;
    st_block_work *work;
    void *argument;
} block_pass;

static void run_blocks(void *argument, int64_t item, int32_t worker) {
    const block_pass *pass = argument;
    const size_t start = (size_t)item * ITEM, end = st_min(start + ITEM, pass->slice->count);
    for (size_t first = start; first < end; first += BLOCK)
        pass->work(pass->slice, first, st_min(first + BLOCK, end), worker, pass->argument);
}

int st_slice_blocks(const st_slice *slice, st_block_work *work, void *argument) {
    block_pass pass = {slice, work, argument};
    if (slice->count > ITEM)
        return st_pool_run_stoppable(slice->job->pool, slice->threads, (int64_t)((slice->count - 1) / ITEM + 1), run_blocks, &pass);
    run_blocks(&pass, 0, 0);
    return 1;
}

/* ---- Keys ---- */

static void load_block(const st_slice *slice, size_t first, size_t end, int32_t worker, void *nans) {
    const st_rankdata_job *job = slice->job;
    const ptrdiff_t stride = (ptrdiff_t)job->request.col_stride;
    const char *elements = slice->input;
    const int64_t *columns = slice->columns;
    if (columns == NULL)
        elements += (ptrdiff_t)first * stride * (ptrdiff_t)(job->order.bits / 8);
    else
        columns += first;
    ((size_t *)nans)[worker] += job->kernels->load_keys(&job->order, elements, stride, columns, end - first, slice->keys + first);
}

/* Returns 0 if the call was canceled. */
static int load_keys(const st_slice *slice, size_t *nans) {
    size_t found[ST_MAX_SLICE_THREADS];
    found[0] = 0;
    for (int32_t i = 1; i < slice->threads; i++) found[i] = 0;
    if (!st_slice_blocks(slice, load_block, found)) return 0;
    for (int32_t i = 0; i < slice->threads; i++) *nans += found[i];
    return 1;
}

static void bound_block(const st_slice *slice, size_t first, size_t end, int32_t worker, void *bounds) {
    slice->job->kernels->widen_bounds(slice->keys + first, end - first, slice->keys[0], (st_key_bounds *)bounds + worker);
}

/* Returns 0 if the call was canceled. */
static int find_bounds(st_slice *slice) {
    st_key_bounds found[ST_MAX_SLICE_THREADS];
    found[0] = (st_key_bounds){slice->keys[0], slice->keys[0], 0};
    for (int32_t i = 1; i < slice->threads; i++) found[i] = found[0];
    if (!st_slice_blocks(slice, bound_block, found)) return 0;
    slice->bounds = found[0];
    for (int32_t i = 1; i < slice->threads; i++) {
        if (found[i].least < slice->bounds.least) slice->bounds.least = found[i].least;
        if (found[i].greatest > slice->bounds.greatest) slice->bounds.greatest = found[i].greatest;
        slice->bounds.differing |= found[i].differing;
    }
    return 1;
}

static void take_sample(const st_slice *slice) {
    if (slice->samples == 0) return;
    const size_t step = slice->count / slice->samples;
    uint64_t state = 0;
    for (size_t i = 0; i < slice->samples; i++) slice->sample[i] = slice->keys[i * step + st_sample_offset(&state, step)];
    slice->job->sorts.sort_narrow(slice->sample, slice->samples);
}

int st_find_frequent_key(const st_slice *slice, size_t times, uint64_t *key) {
    for (size_t i = times; i < slice->samples; i++) {
        *key = slice->sample[i];
        if (*key == slice->sample[i - times]) return 1;
    }
    return 0;
}

/* ---- Methods that need no sorting ---- */

/* Equal keys have equal counts of lesser ones, so those counts identify the distinct keys. */
static double rank_by_pairs(const st_slice *slice) {
    uint64_t less[ST_MAX_PAIRWISE], greater[ST_MAX_PAIRWISE];
    const size_t count = slice->count;
    const st_rank_counter counter = st_rank_counter_of(slice);
    slice->job->kernels->compare_pairs(slice->keys, count, less, greater);
    ST_NOTE_PATH("ranks/pairs");
    if (slice->job->request.ties == ST_TIES_DENSE) {
        uint8_t dense[ST_MAX_PAIRWISE] = {0};
        for (size_t i = 0; i < count; i++) dense[less[i]] = 1;
        for (size_t i = 1; i < count; i++) dense[i] += dense[i - 1];
        for (size_t i = 0; i < count; i++) slice->ranks[i] = dense[less[i]];
        return dense[count - 1];
    }
    if (slice->job->request.ties == ST_TIES_ORDINAL) {
        uint8_t seen[ST_MAX_PAIRWISE] = {0};
        for (size_t i = 0; i < count; i++) slice->ranks[i] = (int)less[i] + ++seen[less[i]];
    } else {
        for (size_t i = 0; i < count; i++) slice->ranks[i] = (int)less[i] + 1 + counter.share * (int)(count - 1 - less[i] - greater[i]);
    }
    return (double)count;
}

static void fill_run(st_rank_counter *counter, double *ranks, size_t length) {
    double rank = st_count_run(counter, length);
    if (counter->step == 0) {
        for (size_t i = 0; i < length; i++) ranks[i] = rank;
    } else {
        for (size_t i = 0; i < length; i++) ranks[i] = rank++;
    }
}

static double rank_in_order(const st_slice *slice, int is_reversed) {
    ST_NOTE_PATH(is_reversed ? "ranks/reversed" : "ranks/in_order");
    const ptrdiff_t step = is_reversed ? -1 : 1, end = is_reversed ? -1 : (ptrdiff_t)slice->count;
    const uint64_t *keys = slice->keys;
    st_rank_counter counter = st_rank_counter_of(slice);
    for (ptrdiff_t at = is_reversed ? (ptrdiff_t)slice->count - 1 : 0, next; at != end; at = next) {
        next = at + step;
        if (next == end || keys[next] != keys[at]) {
            slice->ranks[at] = ++counter.last;
            continue;
        }
        while (next != end && keys[next] == keys[at]) next += step;
        fill_run(&counter, slice->ranks + (is_reversed ? next + 1 : at), (size_t)((next - at) * step));
    }
    return counter.last;
}

/* Returns the counter's `last`, or 0 if the call was canceled. */
static double rank_keys(st_slice *slice) {
    const st_rankdata_kernels *kernels = slice->job->kernels;
    if (slice->count <= ST_MAX_PAIRWISE / 2) return rank_by_pairs(slice);
    if (kernels->is_sorted(slice->keys, slice->count, 0)) return rank_in_order(slice, 0);
    if (kernels->is_sorted(slice->keys, slice->count, UINT64_MAX)) return rank_in_order(slice, 1);
    if (slice->count <= ST_MAX_PAIRWISE) return rank_by_pairs(slice);
    if (!find_bounds(slice)) return 0;
    take_sample(slice);
    const double last = st_rank_by_tallies(slice);
    return last > 0 ? last : st_rank_by_sorting(slice);
}

/* ---- Results ---- */

typedef struct finishing {
    int is_all_nan, has_omitted;
    double divisor;
} finishing;

static void finish_block(const st_slice *slice, size_t first, size_t end, int32_t worker, void *argument) {
    const finishing how = *(const finishing *)argument;
    const uint64_t nan_key = slice->job->order.nan_key;
    const ptrdiff_t stride = (ptrdiff_t)slice->job->request.rank_col_stride;
    double *ranks = slice->ranks;
    (void)worker;
    if (how.is_all_nan)
        for (size_t i = first; i < end; i++) ranks[i] = (double)NAN;
    if (how.divisor != 1)
        for (size_t i = first; i < end; i++) ranks[i] /= how.divisor;
    if (how.has_omitted) slice->job->kernels->set_ranks(slice->keys + first, end - first, nan_key, (double)NAN, ranks + first);
    if (slice->columns != NULL) {
        for (size_t i = first; i < end; i++) {
            __builtin_prefetch(slice->output + (ptrdiff_t)slice->columns[st_min(i + PREFETCH_DISTANCE, end - 1)] * stride, 1);
            slice->output[(ptrdiff_t)slice->columns[i] * stride] = ranks[i];
        }
    } else if (ranks != slice->output) {
        for (size_t i = first; i < end; i++) slice->output[(ptrdiff_t)i * stride] = ranks[i];
    }
}

int st_slice_rank(st_slice *slice, void *scratch) {
    const st_rankdata_request *request = &slice->job->request;
    size_t nans = 0;
    lay_out(slice, scratch);
    memset(slice->keys + slice->count, 0, ST_KEY_PADDING * sizeof *slice->keys); /* read, but without effect */
    if (!load_keys(slice, &nans)) return 1;
    if (nans > 0 && request->nan == ST_RANKDATA_NAN_REFUSED) return 0;
    const size_t omitted = request->nan == ST_RANKDATA_NAN_OMITTED ? nans : 0;
    finishing how = {.is_all_nan = omitted == slice->count || (nans > 0 && request->nan == ST_RANKDATA_NAN_PROPAGATES), .divisor = 1};
    if (!how.is_all_nan) {
        const double last = rank_keys(slice);
        how.has_omitted = omitted > 0;
        if (request->as_fraction) how.divisor = request->ties == ST_TIES_DENSE ? last - how.has_omitted : (double)(slice->count - omitted);
    }
    if (how.is_all_nan || how.has_omitted || how.divisor != 1 || slice->ranks != slice->output) st_slice_blocks(slice, finish_block, &how);
    return 1;
}
