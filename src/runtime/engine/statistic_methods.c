/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* statistic_methods.c - the conditions behind the table in statistic_methods.h. */
#include "engine/statistic_methods.h"

#include <math.h>
#include <string.h>

#include "base/method_switches.h"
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

/* ---- Constants that were adjusted on an AMD EPYC (Zen 3), with `python3 bench/methods/run.py --family rows`. Times are in ns ---- */

/* A network: for a vector of rows, by comparison and by column of floats; for a call, by column and by quantile. */
static const double COMPARISON_TIME = 0.18, WIDE_COMPARISON_TIME = 0.33, UNCACHED_FACTOR = 1.25, FLOAT_COLUMN_TIME = 1.2;
static const double COLUMN_TIME = 1.5, PARTIAL_COLUMN_TIME = 5, POINT_TIME = 75, RESULT_TIME = 1.2;
/* One row's search by sampling. A single one can reuse the previous row's range, and one in a short row has little to sample. */
static const double SEARCH_TIME = 225, SINGLE_SEARCH_TIME = 150, SHORT_SEARCH_TIME = 70, SHORT_ELEMENT_TIME = 2;
static const double PASS_ELEMENT_TIME = 0.13, PASS_BYTE_TIME = 0.05, DOMINANT_PASS_FACTOR = 0.7;
/* One row by multiselect. Either method also starts later than a network, copies strided rows, and is slower with vectors of 16 bytes. */
static const double ROW_TIME = 500, ELEMENT_TIME = 4, DOMINANT_ELEMENT_TIME = 1.3, RANK_TIME = 20;
static const double START_TIME = 400, COPY_BYTE_TIME = 0.06, SHORT_VECTOR_FACTOR = 1.45;
/* Each search by sampling takes its own passes, so other methods are faster for more than these. Beyond the last, it is never forced. */
enum { MAX_SAMPLED = 6, MAX_DOMINANT_SAMPLED = 3, MAX_PORTABLE_SAMPLED = 2, MAX_FORCED_SAMPLED = 12 };
/* A job of these sizes has a dominant value if so many of the PAIRS are equal. Multiselect removes it quickly while it is cached. */
enum { MIN_DOMINANT_COLS = 400, MIN_DOMINANT_ELEMENTS = 2048, PAIRS = 32, MIN_DOMINANT_PAIRS = 24, MAX_CACHED_BYTES = 16 << 20 };
/* A top-1 is faster from these sizes on. Elements of 1 or 2 bytes, and strided rows, need longer rows. Short vectors need half. */
enum { MIN_EXTREME_ELEMENTS = 4096, MIN_EXTREME_COLS = 448, MIN_LONGER_EXTREME_COLS = 800 };
/* Sampling reads a table's columns together. That is slow if they have fewer bytes side by side: in short rows, and in long ones. */
enum { MIN_SHORT_BAND_BYTES = 16, MIN_LONG_BAND_BYTES = 32, MIN_COPIED_COLS = 256 };
/* Bytes are counted from this length on if a network would have few rows. Many searches repay that unless nearly all neighbors tie. */
enum { MIN_COUNTED_BYTES = 384, FEW_BYTE_ROWS = 12, MIN_SMOOTH_SEARCHES = 5, MIN_SMOOTH_PAIRS = 29 };

/* ---- Constants from Zen 3 whose command is unknown ---- */

/* The most ranks that a network keeps for all quantiles and NaN counts. Its vectors of over MAX_CACHED_COLS do not fit the L1 cache. */
enum { MAX_NETWORK_POINTS = 1 << 17, MAX_CACHED_COLS = 1024 };
/* What buckets serve, and the rows from which on they beat multiselect for FEW_RANKS. Their table for 16 bits costs a search. */
enum { MAX_BUCKET_SEARCHES = 2500, MIN_COLS_PER_BUCKET_SEARCH = 64, FEW_RANKS = 24, TABLE_COLS = 280000 };
enum { LONG_BUCKET_ROW = 1 << 19, LONG_WIDE_BUCKET_ROW = 1 << 16, LONG_NARROW_ROW = 1 << 17, MIN_16_BIT_COLS_FOR_FEW = 3 << 15 };
/* One pass of buckets beats sampling from so many MiB on: for 4 bytes with 3 searches or more, and for 8 bytes with 3 or with 5. */
enum { MIN_FILTERED_MIB_3 = 32, MIN_FILTERED_MIB_4 = 8, MIN_WIDE_FILTERED_MIB_3 = 4, MIN_WIDE_FILTERED_MIB_5 = 1 };
/* A window: its short and long rows, and its ranks. One at an end of the row is so deep at most. */
enum { SHORT_WINDOW_ROW = 512, LONG_WINDOW_ROW = 1 << 14, LONG_WIDE_WINDOW_ROW = 1 << 17 };
enum { MAX_WIDTH = 32, MAX_DEPTH = 32, MIN_COLS_PER_RANK = 16 };

/* ---- Constants from a 2 GHz Skylake, by timing both sides of the switch quantile/copied ---- */

/* A copy of long columns beats so many passes of sampling, if their number times the bytes that it takes of each line reaches the second.
 */
enum { MIN_COPIED_BAND_SEARCHES = 3, MIN_COPIED_BAND_BYTES = 96 };

/* What the conditions need to know of a job. */
typedef struct facts {
    const st_statistic_job *job;
    const st_quantile_request *request;
    size_t rows, cols, size, vector_bytes;
    size_t searches;                                       /* the results, where two neighboring ranks count as one */
    int has_dominant_value, is_portable, has_idle_threads; /* which only a method that divides a row can use */
} facts;

/* ---- Networks and sampling ---- */

/* Vectors of over 32 bytes speed up a network no more than they speed up sampling. Only AVX-512 has the minimum of 64-bit integers. */
static double network_time(const facts *of) {
    const st_quantile_request *request = of->request;
    const size_t lanes = st_min(of->vector_bytes, 32) / of->size, vectors = (of->rows - 1) / lanes + 1;
    const int levels = 32 - __builtin_clz((unsigned)(of->cols - 1) / ST_NETWORK_BLOCK | 1);
    const int lacks_minimum = of->size == 8 && request->dtype != ST_F64 && of->vector_bytes < ST_MAX_VECTOR_BYTES;
    double sorting = (ST_NETWORK_BLOCK + levels * levels) * (lacks_minimum ? WIDE_COMPARISON_TIME : COMPARISON_TIME);
    if (of->cols > MAX_CACHED_COLS) sorting *= UNCACHED_FACTOR;
    if (st_is_float(request->dtype)) sorting += FLOAT_COLUMN_TIME;
    const double per_column = (double)vectors * sorting + COLUMN_TIME + (of->rows % lanes != 0) * PARTIAL_COLUMN_TIME;
    return (double)of->cols * per_column + (double)request->count * (POINT_TIME + RESULT_TIME * (double)of->rows);
}

/* With a dominant value, a search only counts it, but multiselect removes it in one step. That has one thread for a row, however. */
static int is_sampling_faster(const facts *of) {
    const int suits_multiselect = of->has_dominant_value && !of->has_idle_threads && of->cols <= MAX_CACHED_BYTES / of->size;
    if (of->is_portable && !of->has_dominant_value && of->size >= 4) return of->searches <= MAX_PORTABLE_SAMPLED;
    return of->searches <= (suits_multiselect ? MAX_DOMINANT_SAMPLED : MAX_SAMPLED);
}

/* The time of one row by sampling, or by multiselect. */
static double row_time(const facts *of) {
    const double cols = (double)of->cols, searches = (double)of->searches, bytes = cols * (double)of->size;
    const double copying = of->request->col_stride == 1 ? 0 : COPY_BYTE_TIME * bytes;
    if (!is_sampling_faster(of))
        return copying + ROW_TIME + cols * (of->has_dominant_value ? DOMINANT_ELEMENT_TIME : ELEMENT_TIME) + RANK_TIME * searches;
    const double sampling = fmin(of->searches == 1 ? SINGLE_SEARCH_TIME : SEARCH_TIME, SHORT_SEARCH_TIME + SHORT_ELEMENT_TIME * cols);
    const double pass = PASS_ELEMENT_TIME * cols + PASS_BYTE_TIME * bytes;
    return copying + searches * (sampling + (of->has_dominant_value ? DOMINANT_PASS_FACTOR * pass : pass));
}

static int suits_network(const facts *of) {
    const st_quantile_request *request = of->request;
    if (!st_cpu_has_networks() || of->cols > ST_NETWORK_MAX_COLS || of->job->ranks_stride != 0) return 0;
    const int has_point_per_count = of->job->ranks == NULL && request->nan == ST_QUANTILE_NAN_OMITTED;
    if (request->count * (has_point_per_count ? request->cols : 1) > MAX_NETWORK_POINTS) return 0;
    const double of_rows = (double)of->rows * row_time(of) * (of->vector_bytes == 16 ? SHORT_VECTOR_FACTOR : 1);
    return st_uses("quantile/network", network_time(of) < START_TIME + of_rows);
}

static int suits_sampling(const facts *of) {
    return of->job->ranks_stride == 0 && of->searches <= MAX_FORCED_SAMPLED && st_uses("quantile/sampling", is_sampling_faster(of));
}

/* Whether at least so many of PAIRS pseudorandom pairs of elements, each from one row, are equal. */
typedef enum pairing { ANYWHERE, NEIGHBORS, NUMBERS } pairing; /* NUMBERS: anywhere, but NaN equals nothing */

static int has_equal_pairs(const facts *of, pairing where, int min_equal) {
    const ptrdiff_t row_step = of->rows > 1 ? (ptrdiff_t)of->request->row_stride * (ptrdiff_t)of->size : 0;
    uint64_t random = 0;
    int possible = PAIRS;
    for (int i = 0; i < PAIRS && possible >= min_equal; i++) {
        const char *row = (const char *)of->job->input + (ptrdiff_t)st_sample_offset(&random, of->rows) * row_step;
        const size_t first = st_sample_offset(&random, of->cols - 1);
        const size_t second = where == NEIGHBORS ? first + 1 : st_sample_offset(&random, of->cols);
        const ptrdiff_t step = (ptrdiff_t)of->request->col_stride * (ptrdiff_t)of->size;
        const int is_excluded = where == NUMBERS && isnan(st_element_load(of->request->dtype, row + (ptrdiff_t)first * step));
        possible -= is_excluded || memcmp(row + (ptrdiff_t)first * step, row + (ptrdiff_t)second * step, of->size) != 0;
    }
    return possible >= min_equal;
}

/* Whether nearly all elements of a row are the same, such as 0 or NaN. Buckets skip NaN, so it does not count where they can run. */
static int has_dominant_value(const facts *of) {
    if (of->searches < 2 || of->cols < MIN_DOMINANT_COLS || of->rows < MIN_DOMINANT_ELEMENTS / of->cols) return 0;
    return has_equal_pairs(of, of->cols < ST_MIN_BUCKET_ROW ? ANYWHERE : NUMBERS, MIN_DOMINANT_PAIRS);
}

/* ---- Buckets ---- */

/* Elements of 1 or 2 bytes are only counted, but the row must pay for the table. Multiselect is quick if it has few distinct values. */
static int are_narrow_buckets_faster(const facts *of) {
    const size_t min_bytes = of->rows < FEW_BYTE_ROWS ? MIN_COUNTED_BYTES : ST_NETWORK_MAX_COLS / 2;
    if (of->size == 1 && (of->cols <= min_bytes || of->searches > of->cols)) return 0;
    if (of->size == 2 && of->searches > of->cols / MIN_COLS_PER_BUCKET_SEARCH) return 0;
    if (of->size == 2 && of->searches < FEW_RANKS && of->cols < MIN_16_BIT_COLS_FOR_FEW) return 0;
    if (of->has_dominant_value && !of->has_idle_threads) return 0; /* increments of one count wait for each other */
    /* Long runs of one byte are counted sooner than they are partitioned. */
    if (of->size == 1 && of->cols >= ST_MIN_BUCKET_ROW && has_equal_pairs(of, NEIGHBORS, PAIRS)) return 1;
    return of->cols >= LONG_NARROW_ROW || !has_equal_pairs(of, ANYWHERE, of->size == 1 ? PAIRS / 4 : 2);
}

/* Multiselect needs no sample and no counts, and is faster if most buckets are wanted. But only one thread can run it on a row. */
static int are_buckets_faster(const facts *of) {
    if (of->size < 4) return are_narrow_buckets_faster(of);
    if (of->searches > of->cols / MIN_COLS_PER_BUCKET_SEARCH) return 0;
    if (of->has_idle_threads) return 1;
    if (of->has_dominant_value && of->cols <= MAX_CACHED_BYTES / of->size) return 0;
    const int is_long = of->vector_bytes == 16 || of->cols >= (of->size == 8 ? LONG_WIDE_BUCKET_ROW : LONG_BUCKET_ROW);
    return of->searches <= MAX_BUCKET_SEARCHES && (of->request->count >= FEW_RANKS || is_long);
}

/* The fewest searches that one pass of buckets can beat. Bytes always tie, which costs each search a second pass. */
static size_t min_filtered(const facts *of) { return of->size == 1 ? 2 : 3; }

/*
 * Buckets only count narrow elements. That takes as long as two searches, and for 16 bits, one more of TABLE_COLS for the table. It is
 * slower for smooth data and frequent values, because increments of one count wait for each other.
 */
static int is_counting_faster(const facts *of) {
    const size_t spared = of->searches - 2 + (size_t)st_is_float(of->request->dtype); /* searches of floats are slower */
    if (of->size == 2 && of->cols < TABLE_COLS / spared) return 0;
    const int gains_little = of->searches == min_filtered(of) || of->cols < ST_MIN_BUCKET_ROW;
    const int min_smooth_pairs = gains_little && of->searches < MIN_SMOOTH_SEARCHES ? PAIRS / 4 : MIN_SMOOTH_PAIRS;
    if (!st_is_float(of->request->dtype) && has_equal_pairs(of, NEIGHBORS, min_smooth_pairs)) return 0;
    return !has_equal_pairs(of, ANYWHERE, PAIRS / 4);
}

/* Whether the rows are neighboring columns of a table, which one pass of sampling reads together. */
static int is_band(const facts *of) { return of->rows > 1 && of->request->row_stride == 1; }

/* Sampling gathers a long strided row again for each search. */
static int repeats_gathering(const facts *of) {
    return of->request->col_stride != 1 && of->cols > ST_SAMPLER_SHORT_ROW && of->searches > 1;
}

/* The passes of sampling are quick while the row is in cache, and they read the columns of a table together. */
static int is_bucket_filter_faster(const facts *of) {
    if (of->is_portable && of->size < 4 && of->cols > MIN_COUNTED_BYTES) /* its searches are slow */
        return of->searches > MAX_DOMINANT_SAMPLED || !has_equal_pairs(of, NEIGHBORS, MIN_DOMINANT_PAIRS);
    if (of->searches > MAX_SAMPLED || of->has_dominant_value) return 0;
    if (of->request->col_stride != 1) return repeats_gathering(of) && !is_band(of) && are_buckets_faster(of);
    if (of->searches < min_filtered(of) || !are_buckets_faster(of)) return 0;
    if (of->size < 4) return is_counting_faster(of);
    const size_t mebibytes = of->cols * of->size * (of->vector_bytes == 16 ? 2 : 1) >> 20; /* short vectors count the row twice */
    if (of->size == 4) return mebibytes >= (of->searches > 3 ? MIN_FILTERED_MIB_4 : MIN_FILTERED_MIB_3);
    return mebibytes >= (of->searches > 4 ? MIN_WIDE_FILTERED_MIB_5 : MIN_WIDE_FILTERED_MIB_3);
}

/* ---- The others ---- */

static int suits_small(const facts *of) {
    return ST_HAS_SMALL_QUANTILES && of->rows == 1 && of->cols <= ST_MAX_PICKED && of->size >= 4 &&
           of->request->count <= ST_MAX_SMALL_RESULTS && st_is_allowed("quantile/small");
}

static int suits_extremes(const facts *of) {
    const size_t min_cols = of->size < 4 || of->request->col_stride != 1 ? MIN_LONGER_EXTREME_COLS : MIN_EXTREME_COLS;
    const int is_faster =
        of->cols >= (of->vector_bytes == 16 ? min_cols / 2 : min_cols) && of->rows > (MIN_EXTREME_ELEMENTS - 1) / of->cols;
    return ST_HAS_EXTREME_QUANTILES && of->request->count <= 2 && st_uses("quantile/extremes", is_faster) && st_wants_extremes(of->job);
}

/* Short rows are ranked in batches, and a sample leaves little of a long one. Long strided rows would exceed the memory bound. */
static int suits_window(const facts *of) {
    const st_statistic_job *job = of->job;
    const int is_long = of->request->col_stride == 1 && of->cols >= (of->size == 8 ? LONG_WIDE_WINDOW_ROW : LONG_WINDOW_ROW);
    if (job->ranks == NULL || !st_uses("quantile/window", of->cols <= SHORT_WINDOW_ROW || is_long)) return 0;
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

static int suits_copy(const facts *of) {
    return ST_HAS_BANDS && of->request->col_stride != 1 && st_statistic_copied_rows(of->job) > 0 && st_is_allowed("quantile/copied");
}

/* The longer the columns of a band, the fewer are copied at a time, and the more often the copies read each cache line. */
static int is_one_copy_faster(const facts *of) {
    if (!repeats_gathering(of)) return 0;
    if (!is_band(of)) return 1;

    const size_t copied_bytes = st_statistic_copied_rows(of->job) * of->size;
    return of->searches >= MIN_COPIED_BAND_SEARCHES && copied_bytes >= MIN_COPIED_BAND_BYTES / of->searches;
}

/* Sampling can read strided rows, but not as fast as contiguous ones, and a top-1 and the counting of narrow elements cannot. */
static int prefers_copy(const facts *of) {
    const int is_narrow = of->size < 4 && of->cols > ST_NETWORK_MAX_COLS;
    const size_t min_band_bytes = of->cols > ST_SAMPLER_SHORT_ROW ? MIN_LONG_BAND_BYTES : MIN_SHORT_BAND_BYTES;
    const int has_thin_band = of->rows > 1 && of->rows < min_band_bytes / of->size && of->cols >= MIN_COPIED_COLS;
    return suits_copy(of) && st_uses("quantile/copied", is_narrow || has_thin_band || is_one_copy_faster(of) || suits_extremes(of));
}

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
    of.vector_bytes = st_quantile_kernels_for(isa)->vector_bytes;
    if (allows(job, ST_METHOD_EXTREMES) && request->col_stride == 1 && suits_extremes(&of)) return ST_METHOD_EXTREMES;
    of.is_portable = isa == ST_ISA_PORTABLE;
    of.searches = count_searches(job);
    of.has_idle_threads = 2 * of.rows <= st_min((size_t)request->threads, of.cols / ST_BUCKET_SHARE);
    of.has_dominant_value = has_dominant_value(&of);
    /* With a dominant value, multiselect is quick however the quantiles pair up. */
    if (job->ranks == NULL && !of.has_dominant_value) of.searches = count_quantile_searches(job);
    const int has_buckets = ST_HAS_BUCKETS && (of.size == 1 || of.cols >= ST_MIN_BUCKET_ROW);
    if (allows(job, ST_METHOD_WINDOW) && prefers_window(&of)) return ST_METHOD_WINDOW;
    if (allows(job, ST_METHOD_COPY) && prefers_copy(&of)) return ST_METHOD_COPY;
    if (allows(job, ST_METHOD_BUCKET_FILTER) && has_buckets && st_uses("quantile/bucket_filter", is_bucket_filter_faster(&of)))
        return ST_METHOD_BUCKET_FILTER;
    if (allows(job, ST_METHOD_NETWORK) && suits_network(&of)) return ST_METHOD_NETWORK;
    if (allows(job, ST_METHOD_SAMPLING) && suits_sampling(&of)) return ST_METHOD_SAMPLING;
    if (allows(job, ST_METHOD_WINDOW) && suits_window(&of)) return ST_METHOD_WINDOW;
    if (allows(job, ST_METHOD_COPY) && suits_copy(&of)) return ST_METHOD_COPY;
    if (allows(job, ST_METHOD_BUCKETS) && has_buckets && st_uses("quantile/buckets", are_buckets_faster(&of))) return ST_METHOD_BUCKETS;
    return ST_METHOD_MULTISELECT;
}

st_statistic_method st_group_method(int64_t count) {
    return count <= MAX_SAMPLED && st_is_allowed("quantile/sampling") ? ST_METHOD_SAMPLING : ST_METHOD_MULTISELECT;
}
