/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistic_methods.c - the conditions behind the table in statistic_methods.h. The constants were measured on Zen 3. */
#include "engine/statistic_methods.h"

#include <math.h>
#include <string.h>

#include "base/min_max.h"
#include "base/sample_offset.h"
#include "buckets/bucket_rows.h"
#include "buckets/bucket_select.h"
#include "cpu/quantiles/network_quantiles.h"
#include "cpu/quantiles/run_quantiles.h"
#include "cpu/quantiles/sample_select.h"
#include "cpu/strided/matrix_copy.h"
#include "engine/extreme_quantiles.h"
#include "engine/small_quantiles.h"
#include "rank/element_number.h"

/* Each search by sampling takes its own passes, so other methods are faster for more than these. */
enum { MAX_SAMPLED = 6 };

/* The most ranks that a network keeps for all quantiles and NaN counts. Its vectors of over MAX_CACHED_COLS do not fit the L1 cache. */
enum { MAX_NETWORK_POINTS = 1 << 17, MAX_CACHED_COLS = 1024 };

/* What the conditions need to know of a job. */
typedef struct facts {
    const st_statistic_job *job;
    const st_quantile_request *request;
    size_t rows, cols, size;
    size_t searches; /* the results, where two neighboring ranks count as one */
    int has_dominant_value;
} facts;

/* ---- Networks and sampling ---- */

/*
 * A network takes the same time for any number of rows in a vector. Estimates are in nanoseconds. Only AVX-512 has
 * the minimum of 64-bit integers.
 */
static size_t network_cost(const st_quantile_request *request, size_t size, size_t lanes, size_t vector_bytes) {
    const size_t cols = (size_t)request->cols, levels = (size_t)(32 - __builtin_clz((unsigned)(cols - 1) / ST_NETWORK_BLOCK | 1));
    const size_t sorting = cols * (8 + levels * levels) / (cols > MAX_CACHED_COLS ? 4 : 5);
    const size_t setup = request->rows < (int64_t)lanes ? 4 * cols + 30 * (size_t)request->count : 0;
    const size_t transposing = request->row_stride == 1 ? 0 : cols * st_min(lanes, (size_t)request->rows) / 10;
    const int lacks_minimum = size == 8 && request->dtype != ST_F64 && vector_bytes < ST_MAX_VECTOR_BYTES;
    return (lacks_minimum ? sorting * 3 / 2 : sorting) + setup + transposing;
}

/* The cost of one row by sampling, or by multiselect for many quantiles. A single quantile can reuse the previous row's range. */
static size_t row_cost(const st_quantile_request *request, size_t size, size_t count) {
    const size_t cols = (size_t)request->cols;
    const size_t per_quantile = st_min(count == 1 ? 220 : 330, 70 + 2 * cols) + cols * (size == 8 ? 12 : 7) / 20;
    const size_t copying = request->col_stride == 1 ? 0 : cols * size / 12;
    return copying + (count <= MAX_SAMPLED ? count * per_quantile : 500 + 4 * cols + 20 * count);
}

/* Vectors of more than 32 bytes speed up a network no more than they speed up sampling. */
static int suits_network(const facts *of, st_isa isa) {
    const st_quantile_request *request = of->request;
    if (!st_cpu_has_networks() || of->cols > ST_NETWORK_MAX_COLS || of->job->ranks_stride != 0 || of->has_dominant_value) return 0;
    const int has_point_per_count = of->job->ranks == NULL && request->nan == ST_QUANTILE_NAN_OMITTED;
    if (request->count * (has_point_per_count ? request->cols : 1) > MAX_NETWORK_POINTS) return 0;
    const size_t vector_bytes = st_quantile_kernels_for(isa)->vector_bytes, lanes = st_min(vector_bytes, 32) >> st_size_class(of->size);
    return network_cost(request, of->size, lanes, vector_bytes) < st_min(lanes, of->rows) * row_cost(request, of->size, of->searches);
}

static int suits_sampling(const facts *of) {
    if (of->job->ranks_stride != 0) return 0;
    if (of->has_dominant_value) return of->searches <= (of->size == 8 ? 2U : 3U);
    return of->searches <= MAX_SAMPLED;
}

/* Whether at least so many of PAIRS pseudorandom pairs of elements, each from one contiguous row, are equal. */
enum { PAIRS = 32 };
typedef enum pairing { ANYWHERE, NEIGHBORS, NUMBERS } pairing; /* NUMBERS: anywhere, but NaN equals nothing */

static int has_equal_pairs(const facts *of, pairing where, int min_equal) {
    const ptrdiff_t row_step = of->rows > 1 ? (ptrdiff_t)of->request->row_stride * (ptrdiff_t)of->size : 0;
    uint64_t random = 0;
    int possible = PAIRS;
    for (int i = 0; i < PAIRS && possible >= min_equal; i++) {
        const char *row = (const char *)of->job->input + (ptrdiff_t)st_sample_offset(&random, of->rows) * row_step;
        const size_t first = st_sample_offset(&random, of->cols - 1);
        const size_t second = where == NEIGHBORS ? first + 1 : st_sample_offset(&random, of->cols);
        const int is_excluded = where == NUMBERS && isnan(st_element_load(of->request->dtype, row + first * of->size));
        possible -= is_excluded || memcmp(row + first * of->size, row + second * of->size, of->size) != 0;
    }
    return possible >= min_equal;
}

/*
 * Whether nearly all elements of a row are the same, such as NaN or 0. A network gains nothing from that. Sampling only counts the value,
 * in each search, and multiselect removes it in one step. Only shapes for which it matters are examined.
 */
static int has_dominant_value(const facts *of) {
    enum { MIN_ROWS = 8, MIN_COLS = 513, MIN_COLS_PER_SEARCH = 64, MIN_EQUAL = 26 };
    if (of->searches < 2 || of->rows < MIN_ROWS || of->request->col_stride != 1 || of->size < 4) return 0;
    if (of->cols < MIN_COLS || of->cols > ST_SAMPLER_SHORT_ROW || of->searches > of->cols / MIN_COLS_PER_SEARCH) return 0;
    return has_equal_pairs(of, ANYWHERE, MIN_EQUAL);
}

/* ---- Buckets ---- */

enum { FEW_RANKS = 24, MIN_COLS_PER_BUCKET_SEARCH = 64 };

/* Elements of 1 or 2 bytes are only counted, but the row must pay for the table. Multiselect is quick if it has few distinct values. */
static int suits_narrow_buckets(const facts *of) {
    enum { LONG_ROW = 4 * ST_MIN_BUCKET_ROW, MIN_COLS_FOR_FEW = 3 * ST_MIN_BUCKET_ROW };
    if (of->size == 1 && (of->cols <= ST_NETWORK_MAX_COLS || of->searches > of->cols)) return 0;
    if (of->size == 2 && of->searches > of->cols / MIN_COLS_PER_BUCKET_SEARCH) return 0;
    if (of->size == 2 && of->cols < (of->searches < FEW_RANKS ? MIN_COLS_FOR_FEW : (size_t)ST_MIN_BUCKET_ROW)) return 0;
    if (of->cols >= LONG_ROW || of->request->col_stride != 1) return 1;
    /* Long runs of one byte are counted sooner than they are partitioned. */
    if (of->size == 1 && of->cols >= ST_MIN_BUCKET_ROW && has_equal_pairs(of, NEIGHBORS, PAIRS)) return 1;
    return !has_equal_pairs(of, ANYWHERE, of->size == 1 ? PAIRS / 4 : 2);
}

/* Multiselect needs no sample and no counts, and is faster if most buckets are wanted. But only one thread can run it on a row. */
static int suits_buckets(const facts *of) {
    enum { MAX_SEARCHES = 2500, MAX_CACHED_BYTES = 8 << 20, LONG_ROW = 1 << 19, LONG_WIDE_ROW = 1 << 17 };
    if (!ST_HAS_BUCKETS) return 0;
    if (of->size < 4) return suits_narrow_buckets(of);
    if (of->cols < ST_MIN_BUCKET_ROW || of->searches > of->cols / MIN_COLS_PER_BUCKET_SEARCH) return 0;
    if (2 * of->rows <= st_min((size_t)of->request->threads, of->cols / ST_BUCKET_SHARE)) return 1;
    /* Multiselect removes a dominant number in two quick passes, if its copy of the row stays in the cache. Buckets skip NaN. */
    const int is_cached = of->request->col_stride == 1 && of->cols <= MAX_CACHED_BYTES / of->size;
    if (of->searches > MAX_SAMPLED && is_cached && has_equal_pairs(of, NUMBERS, PAIRS * 3 / 4)) return 0;
    return of->searches <= MAX_SEARCHES && (of->request->count >= FEW_RANKS || of->cols >= (of->size == 8 ? LONG_WIDE_ROW : LONG_ROW));
}

/* The fewest searches that one pass of buckets can beat. Bytes always tie, which costs each search a second pass. */
static size_t min_filtered(const facts *of) { return of->size == 1 ? 2 : 3; }

/*
 * Buckets only count narrow elements. That takes as long as two searches, and for 16 bits, one more of TABLE_COLS for the table. It is
 * slower for smooth data and frequent values, because increments of one count wait for each other.
 */
static int suits_counting(const facts *of) {
    enum { TABLE_COLS = 280000 };
    const size_t spared = of->searches - 2 + (size_t)st_is_float(of->request->dtype); /* searches of floats are slower */
    if (of->size == 2 && of->cols < TABLE_COLS / spared) return 0;
    const int gains_little = (of->searches == min_filtered(of) || of->cols < ST_MIN_BUCKET_ROW) && !st_is_float(of->request->dtype);
    if (gains_little && has_equal_pairs(of, NEIGHBORS, PAIRS / 4)) return 0;
    return !has_equal_pairs(of, ANYWHERE, PAIRS / 4);
}

/* The passes of sampling are quick while the row is in cache, and they read the columns of a table together. */
static int suits_bucket_filter(const facts *of) {
    if (of->searches < min_filtered(of) || of->searches > MAX_SAMPLED || of->request->col_stride != 1 || !suits_buckets(of)) return 0;
    if (of->size < 4) return suits_counting(of);
    const size_t mebibytes = of->cols * of->size >> 20;
    if (of->size == 4) return mebibytes >= (of->searches > 3 ? 8U : 32U);
    if (mebibytes >= 4) return 1;
    return mebibytes >= 1 && of->searches > 4 && !has_equal_pairs(of, ANYWHERE, PAIRS * 3 / 4); /* sampling only counts a dominant value */
}

/* ---- The others ---- */

static int suits_small(const facts *of) {
    return ST_HAS_SMALL_QUANTILES && of->rows == 1 && of->cols <= ST_MAX_PICKED && of->size >= 4 &&
           of->request->count <= ST_MAX_SMALL_RESULTS;
}

static int suits_extremes(const facts *of) {
    enum { MIN_COLS = 4096, MAX_RESULTS = 2 };
    return ST_HAS_EXTREME_QUANTILES && of->cols >= MIN_COLS && of->request->col_stride == 1 && of->request->count <= MAX_RESULTS &&
           st_wants_extremes(of->job);
}

/* Short rows are ranked in batches, and a sample leaves little of a long one. Long strided rows would exceed the memory bound. */
static int suits_window(const facts *of) {
    enum { SHORT_ROW = 512, LONG_ROW = 1 << 14, LONG_WIDE_ROW = 1 << 17, MAX_WIDTH = 32 };
    const st_statistic_job *job = of->job;
    const int is_long = of->request->col_stride == 1 && of->cols >= (of->size == 8 ? LONG_WIDE_ROW : LONG_ROW);
    if (job->ranks == NULL || (of->cols > SHORT_ROW && !is_long)) return 0;
    size_t least = SIZE_MAX, greatest = 0;
    for (size_t row = 0; row < (job->ranks_stride != 0 ? of->rows : 1); row++) {
        const int64_t *ranks = job->ranks + (int64_t)row * job->ranks_stride;
        least = st_min(least, (size_t)ranks[0]);
        greatest = st_max(greatest, (size_t)ranks[of->request->count - 1]);
    }
    return greatest - least < MAX_WIDTH;
}

/* Ranks at an end of the row are a top-k. Where NaN ranks first, networks and sampling would leave every row with NaN to multiselect. */
static int prefers_window(const facts *of) {
    enum { MAX_DEPTH = 32, MIN_COLS_PER_RANK = 16 };
    const st_statistic_job *job = of->job;
    if (job->ranks == NULL || job->ranks_stride != 0 || of->request->col_stride != 1) return 0;
    const size_t depth = st_min((size_t)job->ranks[of->request->count - 1] + 1, of->cols - (size_t)job->ranks[0]);
    const int is_at_end = depth <= MAX_DEPTH && depth <= of->cols / MIN_COLS_PER_RANK;
    return (is_at_end || (job->nan_rule == ST_NAN_LEAST && st_is_float(of->request->dtype))) && suits_window(of);
}

/* The headers' memory bounds allow each thread a few MiB for quantiles, and less for order statistics. */
size_t st_statistic_copied_rows(const st_statistic_job *job) {
    enum { CACHED_BYTES = 1 << 20, MAX_QUANTILE_BYTES = 4 << 20, CACHE_LINE = 64 };
    const st_quantile_request *request = &job->request;
    const size_t size = (size_t)st_dtype_size(request->dtype), cols = (size_t)request->cols;
    size_t rows = CACHED_BYTES / size / cols;
    if (job->ranks == NULL) rows = st_max(rows, st_min(CACHE_LINE, MAX_QUANTILE_BYTES / cols) / size); /* to use more of each line */
    return st_min(rows * (size_t)request->threads, (size_t)request->rows);
}

static int suits_copy(const facts *of) { return ST_HAS_BANDS && of->request->col_stride != 1 && st_statistic_copied_rows(of->job) > 0; }

/* ---- The choice ---- */

/* Sampling finds a quantile together with one at the next rank, except in bands of long strided rows. */
static size_t count_quantile_searches(const st_statistic_job *job) {
    const size_t count = (size_t)job->request.count;
    const int may_be_band = job->request.col_stride != 1 && job->request.cols > ST_SAMPLER_SHORT_ROW;
    if (count < 2 || count > 2 * (size_t)MAX_SAMPLED || may_be_band) return count;
    if (st_quantile_dtype(ST_I32, job->request.method) != ST_I32) return count; /* the method interpolates */
    size_t searches = count;
    for (size_t i = 0; i + 1 < count; i += 2) {
        const double ranks_apart = (job->q[i + 1] - job->q[i]) * (double)(job->request.cols - 1);
        searches -= ranks_apart >= 0 && ranks_apart < 1.01; /* allowing for rounding */
    }
    return searches;
}

static size_t count_searches(const st_statistic_job *job) {
    const size_t count = (size_t)job->request.count;
    if (job->ranks == NULL) return count;
    size_t searches = 0;
    for (size_t i = 0; i < count; i += st_results_of_search(job->ranks, count, i)) searches++;
    return searches;
}

static int allows(const st_statistic_job *job, st_statistic_method method) { return (job->declined >> method & 1) == 0; }

st_statistic_method st_statistic_method_of(const st_statistic_job *job, st_isa isa) {
    const st_quantile_request *request = &job->request;
    facts of = {job, request, .rows = (size_t)request->rows, .cols = (size_t)request->cols, .size = (size_t)st_dtype_size(request->dtype)};
    if (allows(job, ST_METHOD_SMALL) && suits_small(&of)) return ST_METHOD_SMALL;
    if (allows(job, ST_METHOD_EXTREMES) && suits_extremes(&of)) return ST_METHOD_EXTREMES;
    of.searches = count_searches(job);
    of.has_dominant_value = has_dominant_value(&of);
    /* With a dominant value, multiselect is quick however the quantiles pair up. */
    if (job->ranks == NULL && !of.has_dominant_value) of.searches = count_quantile_searches(job);
    if (allows(job, ST_METHOD_WINDOW) && prefers_window(&of)) return ST_METHOD_WINDOW;
    if (allows(job, ST_METHOD_BUCKET_FILTER) && suits_bucket_filter(&of)) return ST_METHOD_BUCKET_FILTER;
    if (allows(job, ST_METHOD_NETWORK) && suits_network(&of, isa)) return ST_METHOD_NETWORK;
    if (allows(job, ST_METHOD_SAMPLING) && suits_sampling(&of)) return ST_METHOD_SAMPLING;
    if (allows(job, ST_METHOD_WINDOW) && suits_window(&of)) return ST_METHOD_WINDOW;
    if (allows(job, ST_METHOD_COPY) && suits_copy(&of)) return ST_METHOD_COPY;
    if (allows(job, ST_METHOD_BUCKETS) && suits_buckets(&of)) return ST_METHOD_BUCKETS;
    return ST_METHOD_MULTISELECT;
}

st_statistic_method st_group_method(int64_t count) { return count <= MAX_SAMPLED ? ST_METHOD_SAMPLING : ST_METHOD_MULTISELECT; }
