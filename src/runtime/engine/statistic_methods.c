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

/* The cost model of a sorting network, which sorts one vector of rows at a time. See network_time. */
static const double COMPARISON_TIME = 0.18;      /* per comparison, for one column of one vector of rows */
static const double WIDE_COMPARISON_TIME = 0.33; /* the same for 64-bit integers, if the CPU has no minimum instruction for them */
static const double UNCACHED_FACTOR = 1.25;      /* slowdown of the comparisons if a row is longer than MAX_CACHED_COLS */
static const double FLOAT_COLUMN_TIME = 1.2;     /* extra for floats, for one column of one vector of rows */
static const double COLUMN_TIME = 1.5;           /* per column, once per call */
static const double PARTIAL_COLUMN_TIME = 5;     /* extra per column if the rows do not fill the last vector */
static const double POINT_TIME = 75;             /* per quantile, once per call */
static const double RESULT_TIME = 1.2;           /* per quantile and row */

/* The cost model of one search by sampling in one row: a fixed time for the samples, and a pass over the row. See row_time. */
static const double SEARCH_TIME = 225;          /* the fixed time */
static const double SINGLE_SEARCH_TIME = 150;   /* the fixed time of a row's only search, which can reuse the previous row's range */
static const double SHORT_SEARCH_TIME = 70;     /* a short row has little to sample, so the fixed time is at most this, */
static const double SHORT_ELEMENT_TIME = 2;     /* plus this per element */
static const double PASS_ELEMENT_TIME = 0.13;   /* the pass, per element */
static const double PASS_BYTE_TIME = 0.05;      /* the pass, in addition per byte */
static const double DOMINANT_PASS_FACTOR = 0.7; /* scales the pass if the row has a dominant value, which is counted but not copied */

/* The cost model of multiselect in one row. See row_time. */
static const double ROW_TIME = 500;              /* per row */
static const double ELEMENT_TIME = 4;            /* per element */
static const double DOMINANT_ELEMENT_TIME = 1.3; /* per element, if the row has a dominant value */
static const double RANK_TIME = 20;              /* per search */

/* Costs that both sampling and multiselect have in comparison with a network. */
static const double START_TIME = 400;           /* extra setup, once per call */
static const double COPY_BYTE_TIME = 0.06;      /* per byte of a strided row, to make it contiguous */
static const double SHORT_VECTOR_FACTOR = 1.45; /* slowdown with vectors of SHORT_VECTOR_BYTES */

/* The most searches per row for which sampling is used. Each search takes its own passes, so other methods are faster for more. */
enum {
    MAX_SAMPLED = 6,          /* in general */
    MAX_DOMINANT_SAMPLED = 3, /* if multiselect can quickly remove a dominant value */
    MAX_PORTABLE_SAMPLED = 2, /* with the portable kernels, for elements of 4 or 8 bytes without a dominant value */
    MAX_FORCED_SAMPLED = 12   /* even if the switch quantile/sampling forces the method */
};

/* A dominant value is one that fills nearly all of a row, such as 0 or NaN. It is detected by comparing random pairs of elements. */
enum {
    MIN_DOMINANT_COLS = 400,      /* shorter rows are not probed */
    MIN_DOMINANT_ELEMENTS = 2048, /* nor are jobs with fewer elements in all */
    PAIRS = 32,                   /* the pairs that one probe compares */
    MIN_DOMINANT_PAIRS = 24,      /* this many equal pairs indicate a dominant value */
    MAX_CACHED_BYTES = 16 << 20   /* the largest row that stays in cache, so that multiselect removes the value quickly */
};

/* The sizes from which a top-1 is the faster way to the quantiles 0 and 1. With vectors of SHORT_VECTOR_BYTES, the lengths are halved. */
enum {
    MIN_EXTREME_ELEMENTS = 4096,  /* the elements of the whole job */
    MIN_EXTREME_COLS = 448,       /* the length of a contiguous row with elements of 4 or 8 bytes */
    MIN_LONGER_EXTREME_COLS = 800 /* the length of a strided row, or of one with elements of 1 or 2 bytes */
};

/* Sampling reads neighboring columns of a table together, as a band. A thin band is slow to read, so it is copied instead. */
enum {
    MIN_SHORT_BAND_BYTES = 16, /* a band is thin if it is fewer bytes wide than this, for rows of up to ST_SAMPLER_SHORT_ROW elements */
    MIN_LONG_BAND_BYTES = 32,  /* the same for longer rows */
    MIN_COPIED_COLS = 256      /* a thin band is copied only if its rows have at least this many elements */
};

/* When buckets count narrow elements (of 1 or 2 bytes) in a histogram. Data is called smooth if neighboring elements are often equal. */
enum {
    MIN_COUNTED_BYTES = 384, /* rows of 1-byte elements (with the portable kernels, also of 2-byte ones) must be longer than this */
    FEW_BYTE_ROWS = 12,      /* with this many rows or more, a network is efficient, and that limit is ST_NETWORK_MAX_COLS / 2 */
    MIN_SMOOTH_SEARCHES = 5, /* from this many searches on, counting pays even for fairly smooth data, */
    MIN_SMOOTH_PAIRS = 29    /* unless this many of the PAIRS of neighbors are equal */
};

/* ---- Constants from Zen 3 whose command is unknown ---- */

enum {
    MAX_NETWORK_POINTS = 1 << 17, /* the most points (pairs of ranks) that a network stores: one per quantile and possible NaN count */
    MAX_CACHED_COLS = 1024        /* the longest row for which a network's vectors, one per column, fit the L1 cache */
};

/* When buckets beat multiselect. */
enum {
    MAX_BUCKET_SEARCHES = 2500,        /* the most searches per row, for elements of 4 or 8 bytes when no thread is idle */
    MIN_COLS_PER_BUCKET_SEARCH = 64,   /* a row needs this many elements for each search, unless they are single bytes */
    FEW_RANKS = 24,                    /* with fewer ranks than this, the row must also be long: */
    LONG_BUCKET_ROW = 1 << 19,         /* this many elements of 4 bytes, */
    LONG_WIDE_BUCKET_ROW = 1 << 16,    /* this many of 8 bytes, */
    MIN_16_BIT_COLS_FOR_FEW = 3 << 15, /* or this many of 2 bytes */
    LONG_NARROW_ROW = 1 << 17          /* from this length on, narrow elements are counted even if they have few distinct values */
};

/* When the bucket filter, which takes one pass for all searches, beats sampling. */
enum {
    TABLE_COLS = 280000,         /* the histogram of 16-bit elements costs as much as one search in a row of this length */
    MIN_FILTERED_MIB_3 = 32,     /* the smallest row, in MiB, for 4-byte elements and 3 searches */
    MIN_FILTERED_MIB_4 = 8,      /* the same for 4-byte elements and 4 or more searches */
    MIN_WIDE_FILTERED_MIB_3 = 4, /* the same for 8-byte elements and 3 or 4 searches */
    MIN_WIDE_FILTERED_MIB_5 = 1  /* the same for 8-byte elements and 5 or more searches */
};

/* When order statistics are found as a window, that is, as one range of consecutive ranks. */
enum {
    SHORT_WINDOW_ROW = 512,         /* a window suits rows of up to this many elements, */
    LONG_WINDOW_ROW = 1 << 14,      /* and contiguous rows of at least this many, */
    LONG_WIDE_WINDOW_ROW = 1 << 17, /* or of at least this many for 8-byte elements */
    MAX_WIDTH = 32,                 /* the most ranks that the window may span */
    MAX_DEPTH = 32,                 /* ranks are at an end of the row if a top-k with at most this k contains them, */
    MIN_COLS_PER_RANK = 16          /* and the row has at least this many times k elements */
};

/* ---- Constants from a 2 GHz Skylake, by timing both sides of the switch quantile/copied ---- */

/* When copying a band of long rows once beats reading it in place for each search. */
enum {
    MIN_COPIED_BAND_SEARCHES = 3, /* the fewest searches */
    MIN_COPIED_BAND_BYTES = 96    /* the least product of the searches and the width, in bytes, of the rows copied at a time */
};

/* ---- The facts of a job ---- */

enum { SHORT_VECTOR_BYTES = 16 }; /* the vectors of SSE, NEON and WebAssembly */

/* What the conditions need to know of a job. */
typedef struct facts {
    const st_statistic_job *job;
    const st_quantile_request *request;
    size_t rows, cols;
    size_t size;            /* bytes of an element */
    size_t vector_bytes;    /* bytes of a SIMD vector */
    size_t searches;        /* the results per row, with two neighboring ranks counted as one */
    int has_dominant_value; /* one value fills nearly all of a row */
    int is_portable;        /* the portable kernels run, rather than those of an instruction set */
    int has_idle_threads;   /* there are at least two threads per row, which only a method that divides a row can use */
} facts;

/* ---- Networks and sampling ---- */

/* Estimates the time of the whole job by a network. */
static double network_time(const facts *of) {
    enum { MAX_USEFUL_VECTOR_BYTES = 32 }; /* wider vectors speed up a network no more than they speed up sampling */
    const st_quantile_request *request = of->request;
    const size_t lanes = st_min(of->vector_bytes, MAX_USEFUL_VECTOR_BYTES) / of->size;
    const size_t vectors = (of->rows - 1) / lanes + 1;

    /* The time for one column of one vector. Merging the blocks takes log2(blocks) levels, rounded up, and at least 1. */
    const int levels = 32 - __builtin_clz((unsigned)(of->cols - 1) / ST_NETWORK_BLOCK | 1);
    /* Only AVX-512 has an instruction for the minimum of 64-bit integers. */
    const int lacks_minimum = of->size == 8 && request->dtype != ST_F64 && of->vector_bytes < ST_MAX_VECTOR_BYTES;
    double sorting = (ST_NETWORK_BLOCK + levels * levels) * (lacks_minimum ? WIDE_COMPARISON_TIME : COMPARISON_TIME);
    if (of->cols > MAX_CACHED_COLS) sorting *= UNCACHED_FACTOR;
    if (st_is_float(request->dtype)) sorting += FLOAT_COLUMN_TIME;

    const double per_column = (double)vectors * sorting + COLUMN_TIME + (of->rows % lanes != 0) * PARTIAL_COLUMN_TIME;
    return (double)of->cols * per_column + (double)request->count * (POINT_TIME + RESULT_TIME * (double)of->rows);
}

/*
 * Whether sampling beats multiselect. Each search by sampling has to count a dominant value again, whereas multiselect removes it in one
 * step. That advantage is lost if threads are idle, because multiselect uses only one thread per row.
 */
static int is_sampling_faster(const facts *of) {
    const int suits_multiselect = of->has_dominant_value && !of->has_idle_threads && of->cols <= MAX_CACHED_BYTES / of->size;
    if (of->is_portable && !of->has_dominant_value && of->size >= 4) return of->searches <= MAX_PORTABLE_SAMPLED;
    return of->searches <= (suits_multiselect ? MAX_DOMINANT_SAMPLED : MAX_SAMPLED);
}

/* Estimates the time of one row by sampling or by multiselect, whichever would run. */
static double row_time(const facts *of) {
    const double cols = (double)of->cols;
    const double searches = (double)of->searches;
    const double bytes = cols * (double)of->size;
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

    /* If NaN is omitted, the ranks of a quantile depend on the row's NaN count, and the network stores them for every count. */
    const int has_point_per_count = of->job->ranks == NULL && request->nan == ST_QUANTILE_NAN_OMITTED;
    if (request->count * (has_point_per_count ? request->cols : 1) > MAX_NETWORK_POINTS) return 0;

    const double of_rows = (double)of->rows * row_time(of) * (of->vector_bytes == SHORT_VECTOR_BYTES ? SHORT_VECTOR_FACTOR : 1);
    return st_uses("quantile/network", network_time(of) < START_TIME + of_rows);
}

static int suits_sampling(const facts *of) {
    return of->job->ranks_stride == 0 && of->searches <= MAX_FORCED_SAMPLED && st_uses("quantile/sampling", is_sampling_faster(of));
}

/* How has_equal_pairs draws a pair from a row. */
typedef enum pairing {
    ANYWHERE,  /* two independent positions */
    NEIGHBORS, /* two adjacent positions */
    NUMBERS    /* like ANYWHERE, but NaN equals nothing */
} pairing;

/* Whether at least min_equal of PAIRS pseudorandom pairs of elements, each from one row, have equal bits. */
static int has_equal_pairs(const facts *of, pairing where, int min_equal) {
    const ptrdiff_t row_step = of->rows > 1 ? (ptrdiff_t)of->request->row_stride * (ptrdiff_t)of->size : 0;
    uint64_t random = 0;
    int possible = PAIRS; /* the pairs that have not been found to differ */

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

/* Results of has_equal_pairs that indicate frequent values. */
enum {
    MANY_EQUAL_PAIRS = PAIRS / 4, /* as from about 4 equally frequent values */
    SOME_EQUAL_PAIRS = 2          /* as from about 16 */
};

/* Whether buckets beat multiselect for elements of 1 or 2 bytes. These are only counted in a histogram. */
static int are_narrow_buckets_faster(const facts *of) {
    /* The row must be long enough to pay for the histogram. */
    const size_t min_bytes = of->rows < FEW_BYTE_ROWS ? MIN_COUNTED_BYTES : ST_NETWORK_MAX_COLS / 2;
    if (of->size == 1 && (of->cols <= min_bytes || of->searches > of->cols)) return 0;
    if (of->size == 2 && of->searches > of->cols / MIN_COLS_PER_BUCKET_SEARCH) return 0;
    if (of->size == 2 && of->searches < FEW_RANKS && of->cols < MIN_16_BIT_COLS_FOR_FEW) return 0;

    if (of->has_dominant_value && !of->has_idle_threads) return 0; /* increments of one count wait for each other */

    /* Long runs of one byte are faster to count than to partition. */
    if (of->size == 1 && of->cols >= ST_MIN_BUCKET_ROW && has_equal_pairs(of, NEIGHBORS, PAIRS)) return 1;

    /* Multiselect is quick if the row has few distinct values. */
    return of->cols >= LONG_NARROW_ROW || !has_equal_pairs(of, ANYWHERE, of->size == 1 ? MANY_EQUAL_PAIRS : SOME_EQUAL_PAIRS);
}

/* Whether buckets beat multiselect. */
static int are_buckets_faster(const facts *of) {
    if (of->size < 4) return are_narrow_buckets_faster(of);

    /* Multiselect needs no sample and no counts, and is faster if most buckets contain a wanted rank. */
    if (of->searches > of->cols / MIN_COLS_PER_BUCKET_SEARCH) return 0;
    if (of->has_idle_threads) return 1;                                              /* only one thread can run multiselect on a row */
    if (of->has_dominant_value && of->cols <= MAX_CACHED_BYTES / of->size) return 0; /* multiselect removes that value in one step */

    const int is_long = of->vector_bytes == SHORT_VECTOR_BYTES || of->cols >= (of->size == 8 ? LONG_WIDE_BUCKET_ROW : LONG_BUCKET_ROW);
    return of->searches <= MAX_BUCKET_SEARCHES && (of->request->count >= FEW_RANKS || is_long);
}

/* The fewest searches that one pass of buckets can beat. Bytes always tie, which costs each search a second pass. */
static size_t min_filtered(const facts *of) { return of->size == 1 ? 2 : 3; }

/*
 * Whether counting narrow elements in a histogram beats sampling. Counting takes as long as two searches. For 16 bits, the histogram itself
 * adds the time of one search in TABLE_COLS elements.
 */
static int is_counting_faster(const facts *of) {
    const size_t spared = of->searches - 2 + (size_t)st_is_float(of->request->dtype); /* searches of floats are slower */
    if (of->size == 2 && of->cols < TABLE_COLS / spared) return 0;

    /* Counting is slower for smooth data and for frequent values, because increments of one count wait for each other. */
    const int gains_little = of->searches == min_filtered(of) || of->cols < ST_MIN_BUCKET_ROW;
    const int min_smooth_pairs = gains_little && of->searches < MIN_SMOOTH_SEARCHES ? MANY_EQUAL_PAIRS : MIN_SMOOTH_PAIRS;
    if (!st_is_float(of->request->dtype) && has_equal_pairs(of, NEIGHBORS, min_smooth_pairs)) return 0;
    return !has_equal_pairs(of, ANYWHERE, MANY_EQUAL_PAIRS);
}

/* Whether the rows are neighboring columns of a table, which one pass of sampling reads together. */
static int is_band(const facts *of) { return of->rows > 1 && of->request->row_stride == 1; }

/* Sampling gathers a long strided row again for each search. */
static int repeats_gathering(const facts *of) {
    return of->request->col_stride != 1 && of->cols > ST_SAMPLER_SHORT_ROW && of->searches > 1;
}

/* Whether the bucket filter, which takes one pass for all searches, beats sampling. */
static int is_bucket_filter_faster(const facts *of) {
    /* The portable kernels search narrow elements slowly, so sampling wins only with few searches in smooth data. */
    if (of->is_portable && of->size < 4 && of->cols > MIN_COUNTED_BYTES)
        return of->searches > MAX_DOMINANT_SAMPLED || !has_equal_pairs(of, NEIGHBORS, MIN_DOMINANT_PAIRS);

    if (of->searches > MAX_SAMPLED || of->has_dominant_value) return 0;

    /* The filter gathers a strided row only once. For a band, sampling is better, because it reads all the rows together. */
    if (of->request->col_stride != 1) return repeats_gathering(of) && !is_band(of) && are_buckets_faster(of);

    if (of->searches < min_filtered(of) || !are_buckets_faster(of)) return 0;
    if (of->size < 4) return is_counting_faster(of);

    /* The passes of sampling are quick while the row is in cache. With short vectors, half the size is enough for the filter. */
    const size_t mebibytes = of->cols * of->size * (of->vector_bytes == SHORT_VECTOR_BYTES ? 2 : 1) >> 20;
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
        of->cols >= (of->vector_bytes == SHORT_VECTOR_BYTES ? min_cols / 2 : min_cols) && of->rows > (MIN_EXTREME_ELEMENTS - 1) / of->cols;
    return ST_HAS_EXTREME_QUANTILES && of->request->count <= 2 && st_uses("quantile/extremes", is_faster) && st_wants_extremes(of->job);
}

/*
 * A window is fast for short rows, which are ranked in batches, and for long ones, of which a sample leaves few candidates. Long strided
 * rows would exceed the memory bound.
 */
static int suits_window(const facts *of) {
    const st_statistic_job *job = of->job;
    const int is_long = of->request->col_stride == 1 && of->cols >= (of->size == 8 ? LONG_WIDE_WINDOW_ROW : LONG_WINDOW_ROW);
    if (job->ranks == NULL || !st_uses("quantile/window", of->cols <= SHORT_WINDOW_ROW || is_long)) return 0;

    /* One window must contain the ranks of all rows. */
    size_t least = SIZE_MAX;
    size_t greatest = 0;
    for (size_t row = 0; row < (job->ranks_stride != 0 ? of->rows : 1); row++) {
        const int64_t *ranks = job->ranks + (int64_t)row * job->ranks_stride;
        least = st_min(least, (size_t)ranks[0]);
        greatest = st_max(greatest, (size_t)ranks[of->request->count - 1]);
    }
    return greatest - least < MAX_WIDTH;
}

/* Ranks at an end of the row are a top-k. If NaN ranks first, networks and sampling would leave every row with NaN to multiselect. */
static int prefers_window(const facts *of) {
    const st_statistic_job *job = of->job;
    if (job->ranks == NULL || job->ranks_stride != 0 || of->request->col_stride != 1) return 0;

    /* The smallest k for which a top-k or a bottom-k contains all the ranks. */
    const size_t depth = st_min((size_t)job->ranks[of->request->count - 1] + 1, of->cols - (size_t)job->ranks[0]);
    const int is_at_end = depth <= MAX_DEPTH && depth <= of->cols / MIN_COLS_PER_RANK;
    return (is_at_end || (job->nan_rule == ST_NAN_LEAST && st_is_float(of->request->dtype))) && suits_window(of);
}

/* The headers' memory bounds allow each thread a few MiB for quantiles, and less for order statistics. */
size_t st_statistic_copied_rows(const st_statistic_job *job) {
    enum {
        CACHED_BYTES = 1 << 20,       /* the usual size of one thread's copy */
        MAX_QUANTILE_BYTES = 4 << 20, /* the largest size of one thread's copy, for quantiles */
        CACHE_LINE = 64               /* bytes */
    };
    const st_quantile_request *request = &job->request;
    const size_t size = (size_t)st_dtype_size(request->dtype);
    const size_t cols = (size_t)request->cols;

    size_t rows = CACHED_BYTES / size / cols;
    /* Quantiles may copy more rows at a time, to use more of each cache line that is read. */
    if (job->ranks == NULL) rows = st_max(rows, st_min(CACHE_LINE, MAX_QUANTILE_BYTES / cols) / size);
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
    static const double MAX_RANKS_APART = 1.01; /* one rank, and an allowance for rounding */
    const size_t count = (size_t)job->request.count;
    const int may_be_band = job->request.col_stride != 1 && job->request.cols > ST_SAMPLER_SHORT_ROW;
    if (count < 2 || count > 2 * (size_t)MAX_SAMPLED || may_be_band) return count;
    if (st_quantile_dtype(ST_I32, job->request.method) != ST_I32) return count; /* the method interpolates */

    size_t searches = count;
    for (size_t i = 0; i + 1 < count; i += 2) {
        const double ranks_apart = (job->q[i + 1] - job->q[i]) * (double)(job->request.cols - 1);
        searches -= ranks_apart >= 0 && ranks_apart < MAX_RANKS_APART;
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

    /* The first two methods need few facts, so they are tried before the others are gathered. */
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

    /* The cases in which a later method of the table beats networks and sampling. */
    if (allows(job, ST_METHOD_WINDOW) && prefers_window(&of)) return ST_METHOD_WINDOW;
    if (allows(job, ST_METHOD_COPY) && prefers_copy(&of)) return ST_METHOD_COPY;
    if (allows(job, ST_METHOD_BUCKET_FILTER) && has_buckets && st_uses("quantile/bucket_filter", is_bucket_filter_faster(&of)))
        return ST_METHOD_BUCKET_FILTER;

    if (allows(job, ST_METHOD_NETWORK) && suits_network(&of)) return ST_METHOD_NETWORK;
    if (allows(job, ST_METHOD_SAMPLING) && suits_sampling(&of)) return ST_METHOD_SAMPLING;

    /* The jobs that neither a network nor sampling suits. */
    if (allows(job, ST_METHOD_WINDOW) && suits_window(&of)) return ST_METHOD_WINDOW;
    if (allows(job, ST_METHOD_COPY) && suits_copy(&of)) return ST_METHOD_COPY;
    if (allows(job, ST_METHOD_BUCKETS) && has_buckets && st_uses("quantile/buckets", are_buckets_faster(&of))) return ST_METHOD_BUCKETS;
    return ST_METHOD_MULTISELECT;
}

st_statistic_method st_group_method(int64_t count) {
    return count <= MAX_SAMPLED && st_is_allowed("quantile/sampling") ? ST_METHOD_SAMPLING : ST_METHOD_MULTISELECT;
}
