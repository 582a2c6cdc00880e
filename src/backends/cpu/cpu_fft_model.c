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

/* Shares of the lines for each thread, where there are several threads: a late one then waits for a small share. */
enum { USUAL_SEGMENTS = 4 };

int st_transform_legal(int32_t mk, int32_t mkd) { return (mk == ST_MK_SHARED || mk == ST_MK_WARP) && mkd == ST_MKD_AUTO; }

/* Numbers that the passes go through: those of a line, or of the convolution that stands for it, about twice as many. */
static double length_of(const st_rank_request *request) {
    return (double)request->cols * (st_line_is_smooth((size_t)request->cols) ? 1 : 2.2);
}

static int goes_by_halves(const st_rank_request *request, const st_choice *choice) {
    return choice->mk != ST_MK_WARP && length_of(request) > choice->tile_cols;
}

void st_transform_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    const int32_t workers = caps->max_workgroup < request->threads ? caps->max_workgroup : request->threads;
    const int32_t wanted = st_clamp(choice->tile_cols == 0 ? USUAL_TILE : choice->tile_cols, LEAST_TILE, MOST_TILE);
    if (request->rows < 2 || !st_line_is_smooth((size_t)request->cols)) choice->mk = ST_MK_SHARED;
    if (choice->radix != 2) choice->radix = 4;
    choice->tile_cols = st_power_at_most(wanted);
    if (!goes_by_halves(request, choice)) choice->wg = 1;
    if (choice->wg == 0) choice->wg = workers;
    choice->wg = st_clamp(choice->wg, 1, workers < 1 ? 1 : workers);
    choice->segments = choice->wg > 1 || choice->segments < 1 ? 1 : choice->segments;
}

void st_transform_describe(const st_rank_request *request, const st_choice *choice, st_isa isa, char name[64]) {
    const char *way = choice->mk == ST_MK_WARP ? "-lanes" : goes_by_halves(request, choice) ? "-halves" : "";
    const char *chirp = st_line_is_smooth((size_t)request->cols) ? "" : "-chirp";
    snprintf(name, 64, "cpu/%s/fft%d%s%s", st_isa_name(isa == ST_ISA_SIMD128 ? ST_ISA_PORTABLE : isa), choice->radix, chirp, way);
}

/* What goes on a CPU's account, in nanoseconds: for a number, with registers of 64 bytes and 32-bit elements, or for a line. */
static const double PASS = 0.9, GATHER = 6, ODD = 5, HALVE = 1.4, LINE = 600, SHARE = 1000;
/* The same for several lines at once; and what it costs where they are too few for a register. */
static const double PASS_TOGETHER = 0.55, TURN = 1.1, TURN_TRIPS = 9, FEW = 2, LINES = 100;
/* Passes take this power of how much smaller registers are: lines alone spend more of their time on other things. */
static const double NARROW = 0.67, NARROW_TOGETHER = 1.5;

/* A pass's trip to the cache that holds what is worked on: the lines, and two arrays of their size that the passes write in turns. */
static double trip_ns(double numbers, const st_rank_request *request, const st_device_caps *caps) {
    const double bytes = 3 * numbers * 2 * (double)st_dtype_size(request->dtype);
    const double first = caps->shared_mem > 0 ? (double)caps->shared_mem : 32e3,
                 second = caps->l2_cache > 0 ? (double)caps->l2_cache : 512e3;
    return bytes <= first ? 0 : bytes <= second ? 0.09 + 0.23 * bytes / second : 0.3;
}

/* One thread's time for a line. */
static double line_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double n = length_of(request), wide = (double)st_dtype_size(request->dtype) / 4, lanes = caps->lanes < 4 ? 4 : caps->lanes;
    const int together = choice->mk == ST_MK_WARP, along = request->col_stride == 1 || request->cols == 1;
    const double passes = fmax(1, floor(log2(n) / (choice->radix == 4 ? 2 : 1))), neighbours = 16 / wide;
    double each = passes * wide * (together ? PASS_TOGETHER * pow(16 / lanes, NARROW_TOGETHER) : PASS * pow(16 / lanes, NARROW)),
           once = LINE;
    if (together) {
        const double lines = fmin((double)request->rows, fmax(choice->tile_cols / n, neighbours));
        const double trip = trip_ns(n * lines, request, caps);
        each += passes * trip * wide + (along ? TURN * (1 + TURN_TRIPS * trip) * wide : 0);
        if ((double)request->rows < neighbours) each += FEW * wide;
        once = LINES / lines;
    } else {
        const int halves = goes_by_halves(request, choice);
        /* The first pass of a line alone wants whole registers. */
        if (request->cols % (request->cols < 32 ? 16 : 4) != 0) each += ODD * wide;
        each += ((halves ? HALVE : 0) + (halves ? 2 : passes) * trip_ns(n, request, caps) + (along ? 0 : GATHER)) * wide;
        once *= halves ? 9 : 1;
    }
    if (!st_line_is_smooth((size_t)request->cols)) each *= 1.8; /* there, times the filter, and back */
    return once + n * each;
}

double st_transform_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double rows = (double)request->rows, threads = request->threads < 1 ? 1 : request->threads, line = line_ns(request, choice, caps);
    if (rows == 0) return 100;
    if (choice->wg > 1) return 200 + rows * (2 * SHARE + line / choice->wg);
    if (threads == 1) return 200 + rows * line + 20 * (choice->segments - 1);
    /* The last share is waited for: half of it on average. */
    const double shares = fmin(rows, threads * choice->segments), at_once = fmin(rows, threads);
    return 200 + rows * line / at_once + rows * line / shares / 2 + SHARE * shares / at_once;
}

/* ---- which Choices there are ------------------------------------------------------------------------------------------ */

static const int32_t tiles[] = {8192, 512, 1024, 2048, 4096, 16384, 32768};

enum { TILES = sizeof tiles / sizeof tiles[0] };

/* Lines are shared out where there are enough of them, and else each over all threads, where it is long enough. */
static void share_out(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    choice->wg = request->rows < request->threads ? request->threads : 1;
    choice->segments = request->threads > 1 ? USUAL_SEGMENTS : 1;
    st_transform_normalise(request, caps, choice);
}

/* The threads have no say in mk, tile_cols and radix. */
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

/* Adds a Choice as it would run, unless another does the same. */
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
