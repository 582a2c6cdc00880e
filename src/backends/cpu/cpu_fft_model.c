/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cpu_fft_model.c - the cost model for CPU FFTs: a time per element for each pass, plus copies of strided lines and memory traffic. The
 * constants were measured on a Xeon with AVX-512. They serve to rank Choices, not to predict times.
 */
#include "cpu/cpu_fft_model.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "device/normalise.h"
#include "spectral/fft_1d.h"

enum { LEAST_TILE = 64, MOST_TILE = 1 << 20, USUAL_TILE = 8192 };

/* The default number of batches of lines per thread, if there are several threads. Smaller batches shorten the wait for the last thread. */
enum { USUAL_SEGMENTS = 4 };

int st_transform_legal(int32_t mk, int32_t mkd) { return (mk == ST_MK_SHARED || mk == ST_MK_WARP) && mkd == ST_MKD_AUTO; }

/*
 * Returns the length that the butterfly passes work on. That is the line's own length, unless it has a large prime factor: Bluestein's
 * algorithm then computes a convolution that is about twice as long.
 */
static double length_of(const st_rank_request *request) {
    return (double)request->cols * (st_line_is_smooth((size_t)request->cols) ? 1 : 2.2);
}

static int uses_four_step(const st_rank_request *request, const st_choice *choice) {
    return choice->mk != ST_MK_WARP && length_of(request) > choice->tile_cols;
}

void st_transform_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    const int32_t workers = caps->max_workgroup < request->threads ? caps->max_workgroup : request->threads;
    const int32_t wanted = st_clamp(choice->tile_cols == 0 ? USUAL_TILE : choice->tile_cols, LEAST_TILE, MOST_TILE);
    if (request->rows < 2 || !st_line_is_smooth((size_t)request->cols)) choice->mk = ST_MK_SHARED;
    if (choice->radix != 2) choice->radix = 4;
    choice->tile_cols = st_power_at_most(wanted);
    if (!uses_four_step(request, choice)) choice->wg = 1;
    if (choice->wg == 0) choice->wg = workers;
    choice->wg = st_clamp(choice->wg, 1, workers < 1 ? 1 : workers);
    choice->segments = choice->wg > 1 || choice->segments < 1 ? 1 : choice->segments;
}

void st_transform_describe(const st_rank_request *request, const st_choice *choice, st_isa isa, char name[64]) {
    const char *way = choice->mk == ST_MK_WARP ? "-lanes" : uses_four_step(request, choice) ? "-halves" : "";
    const char *chirp = st_line_is_smooth((size_t)request->cols) ? "" : "-chirp";
    snprintf(name, 64, "cpu/%s/fft%d%s%s", st_isa_name(isa == ST_ISA_SIMD128 ? ST_ISA_PORTABLE : isa), choice->radix, chirp, way);
}

/* Costs of transforming one line at a time, in nanoseconds, for 64-byte vectors and 32-bit floats. */
static const double PASS = 0.9;      /* per element and butterfly pass */
static const double GATHER = 6;      /* per element, to copy a strided line */
static const double ODD = 5;         /* per element, if the length does not fill the vectors of the first pass */
static const double FOUR_STEP = 1.4; /* per element, for the extra work of the four-step algorithm */
static const double LINE = 600;      /* per line */
static const double SHARE = 1000;    /* per task that is handed to a thread */

/* Costs of transforming a batch of lines with one line per SIMD lane, in the same units. */
static const double PASS_TOGETHER = 0.55; /* per element and butterfly pass */
static const double TRANSPOSE = 1.1;      /* per element, to transpose contiguous lines into the lanes and back */
static const double TRANSPOSE_TRIPS = 9;  /* that cost is multiplied by 1 + this * trip_ns, because it suffers from cache misses */
static const double FEW = 2;              /* per element, if there are too few lines to fill a 64-byte vector */
static const double LINES = 100;          /* per batch */

/*
 * Narrower vectors slow a pass down by (64 / vector bytes) to the power of these exponents. The exponent for a single line is smaller,
 * because more of its time does not depend on the vector width.
 */
static const double NARROW = 0.67;         /* one line at a time */
static const double NARROW_TOGETHER = 1.5; /* one line per lane */

/*
 * Returns the memory cost of one pass, in nanoseconds per element. It depends on the cache level that holds the working set: the input of
 * `numbers` complex elements, and two buffers of the same size that the passes write alternately. It is 0 within the L1 cache.
 */
static double trip_ns(double numbers, const st_rank_request *request, const st_device_caps *caps) {
    const double bytes = 3 * numbers * 2 * (double)st_dtype_size(request->dtype);
    const double first = caps->shared_mem > 0 ? (double)caps->shared_mem : 32e3,
                 second = caps->l2_cache > 0 ? (double)caps->l2_cache : 512e3;
    return bytes <= first ? 0 : bytes <= second ? 0.09 + 0.23 * bytes / second : 0.3;
}

/* Estimates the nanoseconds that one thread needs to transform one line. */
static double line_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double n = length_of(request), wide = (double)st_dtype_size(request->dtype) / 4, lanes = caps->lanes < 4 ? 4 : caps->lanes;
    const int together = choice->mk == ST_MK_WARP, along = request->col_stride == 1 || request->cols == 1;
    const double passes = fmax(1, floor(log2(n) / (choice->radix == 4 ? 2 : 1))), neighbours = 16 / wide;
    double each = passes * wide * (together ? PASS_TOGETHER * pow(16 / lanes, NARROW_TOGETHER) : PASS * pow(16 / lanes, NARROW)),
           once = LINE;
    if (together) {
        const double lines = fmin((double)request->rows, fmax(choice->tile_cols / n, neighbours));
        const double trip = trip_ns(n * lines, request, caps);
        each += passes * trip * wide + (along ? TRANSPOSE * (1 + TRANSPOSE_TRIPS * trip) * wide : 0);
        if ((double)request->rows < neighbours) each += FEW * wide;
        once = LINES / lines;
    } else {
        const int halves = uses_four_step(request, choice);
        /* The first pass over a single line is slower unless the length is a multiple of 4 (of 16, for fewer than 32 elements). */
        if (request->cols % (request->cols < 32 ? 16 : 4) != 0) each += ODD * wide;
        each += ((halves ? FOUR_STEP : 0) + (halves ? 2 : passes) * trip_ns(n, request, caps) + (along ? 0 : GATHER)) * wide;
        once *= halves ? 9 : 1;
    }
    /* Bluestein's algorithm runs a forward FFT, multiplies by its filter, and runs an inverse FFT. */
    if (!st_line_is_smooth((size_t)request->cols)) each *= 1.8;
    return once + n * each;
}

double st_transform_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double rows = (double)request->rows, threads = request->threads < 1 ? 1 : request->threads, line = line_ns(request, choice, caps);
    if (rows == 0) return 100;
    if (choice->wg > 1) return 200 + rows * (2 * SHARE + line / choice->wg);
    if (threads == 1) return 200 + rows * line + 20 * (choice->segments - 1);

    /* The lines are divided into batches (`shares`). The wait for the last thread adds half the time of one batch, on average. */
    const double shares = fmin(rows, threads * choice->segments), at_once = fmin(rows, threads);
    return 200 + rows * line / at_once + rows * line / shares / 2 + SHARE * shares / at_once;
}

/* ---- which Choices there are ------------------------------------------------------------------------------------------ */

static const int32_t tiles[] = {8192, 512, 1024, 2048, 4096, 16384, 32768};

enum { TILES = sizeof tiles / sizeof tiles[0] };

/*
 * Sets the fields of the Choice that concern threads. With at least as many lines as threads, each thread takes its own lines. Otherwise
 * all threads cooperate on each line (wg > 1), which st_transform_normalise allows only for lines that use the four-step algorithm.
 */
static void share_out(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    choice->wg = request->rows < request->threads ? request->threads : 1;
    choice->segments = request->threads > 1 ? USUAL_SEGMENTS : 1;
    st_transform_normalise(request, caps, choice);
}

/*
 * Sets *best to the default Choice. It picks mk and tile_cols by the time on one thread, and always radix 4, so that the rounding of the
 * results does not depend on the thread count.
 */
void st_transform_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *best) {
    double least = HUGE_VAL;
    for (int32_t mk = ST_MK_SHARED; mk <= ST_MK_WARP; mk++)
        for (int32_t i = 0; i < TILES; i++) {
            const st_choice choice = {.mk = mk, .tile_cols = tiles[i], .radix = 4};
            const double ns = line_ns(request, &choice, caps);
            if (ns >= least || (mk == ST_MK_WARP && (request->rows < 2 || !st_line_is_smooth((size_t)request->cols)))) continue;
            least = ns;
            *best = choice;
        }
    share_out(request, caps, best);
}

enum { MOST_CANDIDATES = 2 * 2 * TILES + 4 };

/* Normalizes the Choice and appends it to `found`, unless that list already has an identical one. */
static void add(const st_rank_request *request, const st_device_caps *caps, st_choice choice, st_choice *found, int32_t *count) {
    st_transform_normalise(request, caps, &choice);
    for (int32_t i = 0; i < *count; i++)
        if (memcmp(&found[i], &choice, sizeof choice) == 0) return;
    found[(*count)++] = choice;
}

int32_t st_transform_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    st_choice found[MOST_CANDIDATES], best;
    int32_t count = 0;
    st_transform_fallback(request, caps, &best);
    add(request, caps, best, found, &count);
    for (int32_t i = 0; i < 2 * 2 * TILES; i++) {
        st_choice choice = {.mk = i % 2 == 0 ? ST_MK_SHARED : ST_MK_WARP, .radix = i / 2 % 2 == 0 ? 4 : 2, .tile_cols = tiles[i / 4]};
        share_out(request, caps, &choice);
        add(request, caps, choice, found, &count);
    }
    for (int32_t i = 0; i < 3 && request->threads > 1; i++) {
        st_choice choice = best;
        choice.wg = i == 0 ? request->threads : 1;
        choice.segments = i == 1 ? 1 : 4 * USUAL_SEGMENTS;
        add(request, caps, choice, found, &count);
    }
    for (int32_t i = 0; i < count && i < capacity; i++) choices[i] = found[i];
    return count;
}
