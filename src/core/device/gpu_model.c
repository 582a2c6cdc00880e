/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_model.c - names, a roofline, candidates and the conservative Choice for the GPU backends. */
#include "device/gpu_model.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "device/caps.h"
#include "device/choice_fields.h"
#include "device/gpu_effort.h"
#include "device/gpu_fft_model.h"
#include "device/gpu_filter_sizes.h"
#include "device/gpu_matmul_model.h"
#include "device/gpu_rules.h"
#include "rank/kinds.h"
#include "rank/request.h"
#include "rank/window.h"

/* What a mid-range device of the backend reads per second; only ratios between plans matter until it is measured. */
double st_gpu_bandwidth(const st_device_caps *caps) {
    if (caps->bandwidth > 0) return caps->bandwidth;
    switch (caps->backend) {
        case ST_BACKEND_CUDA: return 900e9;
        case ST_BACKEND_HIP: return 900e9;
        case ST_BACKEND_MPS: return 200e9;
        default: return 250e9;
    }
}

enum { LAUNCH_NS = 5000 };

/*
 * Where threads take turns, measured on lavapipe: how much longer a kernel with barriers takes, 6 to 12 for each family, and what
 * clearing and adding up histograms takes for each row, whatever its length; a bitonic sort has none.
 */
enum { BARRIERS_IN_TURN = 8, HISTOGRAMS_IN_TURN_NS = 200000 };

/* mkd auto, made definite. */
static int32_t strategy_of(const st_choice *choice) {
    if (choice->mkd != ST_MKD_AUTO) return choice->mkd;
    if (choice->mk == ST_MK_SHARED) return ST_MKD_FILTER;
    if (choice->mk == ST_MK_WARP) return ST_MKD_WARP_HEAP;
    return choice->mk == ST_MK_BITONIC ? ST_MKD_BITONIC : ST_MKD_AUTO;
}

void st_gpu_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]) {
    static const char *const strategies[] = {"", "_heap", "_kway", "", "_heap", "_bitonic", "_filter"};
    const int32_t mkd = strategy_of(choice);
    if (request->kind == ST_FFT) {
        st_gpu_transform_describe(request, choice, caps, name);
        return;
    }
    if (st_is_matmul(request->kind)) {
        st_gpu_matmul_describe(request, choice, caps, name);
        return;
    }
    snprintf(name, 64, "%s/%s%s%s", st_backend_name(caps->backend), st_mk_name(choice->mk),
             mkd >= ST_MKD_AUTO && mkd <= ST_MKD_FILTER ? strategies[mkd] : "", choice->use_2ce ? "_2pass" : "");
}

static double log2_at_least_one(double x) { return x > 2 ? log2(x) : 1; }

/* How many times slower than one plain read of the row a family is, on ordinary data. */
static double work_factor(const st_rank_request *request, const st_device_caps *caps, const st_choice *choice, double piece) {
    const double kept = (double)st_gpu_kept(request), lanes = caps->lanes, groups = choice->wg / lanes;
    const double beating = kept >= piece ? 1 : kept * (1 + log(piece / (kept < 1 ? 1 : kept))) / piece;
    const double bits = (double)st_dtype_size(request->dtype) * 8;
    switch (strategy_of(choice)) {
        case ST_MKD_BITONIC: return 1 + 0.25 * log2_at_least_one(kept) * log2_at_least_one(choice->tile);
        case ST_MKD_HEAP: return 1.2 + 8 * beating * log2_at_least_one(kept) * groups;
        case ST_MKD_KWAY: return 1.5 + 4 * beating * log2_at_least_one(kept);
        case ST_MKD_WARP_HEAP: return 1.05 + 0.15 * choice->kl + 6 * beating * groups;
        case ST_MKD_WARP_BITONIC: return 1.1 + 0.08 * choice->kl * log2_at_least_one(lanes);
        case ST_MKD_FILTER: return 1.1 + 4 * beating;
        default: return 1 + bits / 8 * 0.5; /* radix: a pass over survivors for each digit */
    }
}

/* The fraction of the device that so many workgroups use. */
static double occupancy(const st_device_caps *caps, double groups) { return fmin(1, groups / (double)st_caps_enough_groups(caps)); }

/* The time that so many workgroups take to load or store so many bytes. Small workgroups cannot hide latency. */
static double traffic_ns(const st_device_caps *caps, const st_choice *choice, double groups, double bytes) {
    const int in_turn = st_caps_takes_turns(caps);
    const double depth = in_turn || choice->wg >= 256 ? 1 : 0.5 + (double)choice->wg / 512;
    const double barriers = in_turn && choice->mk != ST_MK_WARP ? BARRIERS_IN_TURN : 1;
    return bytes / st_gpu_bandwidth(caps) * 1e9 / (occupancy(caps, groups) * depth) * barriers;
}

/* Where threads take turns, the time that so many workgroups spend on histograms. */
static double histograms_ns(const st_device_caps *caps, const st_choice *choice, double groups) {
    if (!st_caps_takes_turns(caps) || (choice->mk != ST_MK_RADIX && choice->mk != ST_MK_SHARED)) return 0;
    return groups * HISTOGRAMS_IN_TURN_NS / (occupancy(caps, groups) * st_caps_units(caps));
}

/* One workgroup for each row, or for each piece of a row, and a second dispatch that merges what the pieces kept. */
static double merged_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double rows = (double)request->rows, cols = (double)request->cols, element = (double)st_dtype_size(request->dtype);
    const double pieces = choice->use_2ce ? fmin(ceil(cols / fmax(choice->tile, 1)), 4.0 * st_caps_units(caps)) : 1;
    const double groups = rows * pieces, launches = choice->use_2ce ? 2 : 1;
    /* The threads that a short row leaves idle take as long as if each read a column. */
    const double threads = choice->mk == ST_MK_WARP ? caps->lanes : choice->wg;
    const double bytes = rows * fmax(cols, threads) * element;
    const double read_ns = traffic_ns(caps, choice, groups, bytes) * work_factor(request, caps, choice, cols / pieces);
    const double merge_ns = pieces > 1 ? groups * (double)st_gpu_kept(request) * (element + 4) * 2 / st_gpu_bandwidth(caps) * 1e9 : 0;
    if (st_caps_takes_turns(caps)) return launches * LAUNCH_NS + read_ns + histograms_ns(caps, choice, groups) + merge_ns;
    const st_gpu_effort effort = st_gpu_effort_of(request, choice, caps, strategy_of(choice), groups, cols / pieces);
    return launches * LAUNCH_NS + st_gpu_effort_ns(caps, &effort, read_ns) + merge_ns;
}

/* The filter's loads are deep, so one workgroup for each unit reaches the bandwidth. It reads each element once. */
static double filter_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    st_gpu_effort efforts[2];
    const int dispatches = st_gpu_filter_efforts(request, choice, caps, efforts);
    const double bytes = (double)request->rows * (double)request->cols * (double)st_dtype_size(request->dtype);
    const double read_ns = bytes / st_gpu_bandwidth(caps) * 1e9 / fmin(1, efforts[0].groups / st_caps_units(caps));
    const double first_ns = LAUNCH_NS + st_gpu_effort_ns(caps, &efforts[0], read_ns);
    return dispatches == 1 ? first_ns : first_ns + LAUNCH_NS + st_gpu_effort_ns(caps, &efforts[1], 0);
}

/* The pieces that a row is cut into: at most max_pieces, of at least min_cols columns. */
static int64_t pieces_of(const st_rank_request *request, const st_device_caps *caps, int64_t max_pieces, int64_t min_cols) {
    const int64_t cols = request->cols, wanted = st_gpu_wanted_pieces(caps->compute_units, request->rows, cols);
    return (int64_t)fmin(fmax((double)(wanted < max_pieces ? wanted : max_pieces), 2), ceil((double)cols / (double)min_cols));
}

/* Whether radix select in two passes merges what the pieces of a row keep. If not, they share a histogram per digit. */
static int merges_pieces(const st_rank_request *request, const st_device_caps *caps) {
    const int64_t kept = (int64_t)st_window_of(request, (size_t)request->cols).hi;
    const int64_t max_pieces = st_gpu_max_merged_pieces(request->cols, kept);
    return max_pieces > 0 && st_gpu_merge_is_short(pieces_of(request, caps, max_pieces, 4 * kept), kept);
}

/*
 * Radix select by many workgroups (wide.wgsl). On ordinary data, two or three digits read the row, and later ones only a few candidates.
 * Each element of the window makes at most one piece read its columns once more.
 */
static double wide_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, double pieces) {
    static const double row_passes = 2.5, histogram_bytes = 3 * 1024; /* stored, summed and read again, for each digit */
    const double rows = (double)request->rows, digits = (double)st_dtype_size(request->dtype), groups = rows * pieces;
    const double piece_bytes = (double)request->cols / pieces * digits, launches = 2 * digits + 3;
    const double collecting = rows * fmin((double)st_request_width(request), pieces);
    const double counted_bytes = fmin(digits, row_passes) * piece_bytes + digits * histogram_bytes;
    const double counted_ns = traffic_ns(caps, choice, groups, groups * counted_bytes);
    return launches * LAUNCH_NS + counted_ns + traffic_ns(caps, choice, collecting, collecting * piece_bytes) +
           histograms_ns(caps, choice, groups);
}

static double radix_select_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    if (!choice->use_2ce || merges_pieces(request, caps)) return merged_ns(request, choice, caps);
    const int64_t pieces = pieces_of(request, caps, ST_GPU_MAX_WIDE_PIECES, ST_GPU_MIN_WIDE_COLS);
    if (pieces > 1) return wide_ns(request, choice, caps, (double)pieces);
    st_choice one_pass = *choice; /* the row is too short to be cut */
    one_pass.use_2ce = 0;
    return merged_ns(request, &one_pass, caps);
}

/* For each digit, a radix sort reads the keys twice and the indices once, and writes both. Scattered writes count twice. */
static double radix_sort_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, double pieces) {
    const double digits = (double)st_dtype_size(request->dtype), key_bytes = fmax(digits, 4), groups = (double)request->rows * pieces;
    const double entries = (double)request->rows * (double)st_request_width(request), launches = pieces > 1 ? 3 * digits : 1;
    const double bytes = entries * digits * (2 * key_bytes + 4 + 2 * (key_bytes + 4));
    return launches * LAUNCH_NS + traffic_ns(caps, choice, groups, bytes) + histograms_ns(caps, choice, groups);
}

/* Short windows are sorted at next to no cost, mostly in shared memory. A sort of whole rows by many workgroups selects nothing. */
static double radix_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const int64_t width = st_request_width(request), wide_pieces = st_gpu_sort_pieces(caps->compute_units, request->rows, width);
    if (request->order == ST_UNSORTED || wide_pieces == 1) return radix_select_ns(request, choice, caps);
    const double sort_ns = radix_sort_ns(request, choice, caps, choice->use_2ce ? (double)wide_pieces : 1);
    return choice->use_2ce && width == request->cols ? sort_ns : radix_select_ns(request, choice, caps) + sort_ns;
}

/* One thread per row. The comparators take about half as long as the loads. */
static double network_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double rows = (double)request->rows, element = (double)st_dtype_size(request->dtype), groups = ceil(rows / fmax(choice->wg, 1));
    const double row_bytes = 1.5 * (double)request->cols * element + (double)st_request_width(request) * (element + 8);
    return LAUNCH_NS + traffic_ns(caps, choice, groups, rows * row_bytes);
}

double st_gpu_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    if (request->kind == ST_FFT) return st_gpu_transform_estimate(request, choice, caps);
    if (st_is_matmul(request->kind)) return st_gpu_matmul_estimate(request, choice, caps);
    if (request->rows == 0 || st_request_width(request) == 0) return 0;
    if (st_gpu_uses_network(request, choice)) return network_ns(request, choice, caps);
    if (st_gpu_uses_filter(choice) && !st_caps_takes_turns(caps)) return filter_ns(request, choice, caps);
    return choice->mk == ST_MK_RADIX ? radix_ns(request, choice, caps) : merged_ns(request, choice, caps);
}

int64_t st_gpu_rows_within_watchdog(const st_rank_request *request, const st_choice *choice, int64_t units, int64_t rows) {
    enum { INTEGRATED_UNITS = 16, FEW_ELEMENTS = 1 << 20 };
    static const double max_ns = 100e6, integrated_bandwidth = 50e9;
    if (units > INTEGRATED_UNITS || request->cols <= FEW_ELEMENTS / rows) return rows;
    st_device_caps caps = st_caps_wgpu(32, 1, ST_MOST_WORKGROUP);
    caps.compute_units = INTEGRATED_UNITS;
    caps.bandwidth = integrated_bandwidth;
    st_rank_request some = *request;
    some.rows = rows;
    for (double ns = st_gpu_estimate(&some, choice, &caps); ns > max_ns && rows > 1; rows = some.rows) {
        some.rows = (rows + 1) / 2;
        const double shorter_ns = st_gpu_estimate(&some, choice, &caps);
        if (shorter_ns > 0.9 * ns) break; /* the rows are too few to fill the device, and one of them takes this long */
        ns = shorter_ns;
    }
    return rows;
}

/* Seven families, in one pass and two, with two sizes of workgroups. */
enum { MOST_CANDIDATES = 7 * 2 * 2 };

/*
 * Each thread of the filter pays a few hundred instructions for its barriers, so a workgroup has just enough of them for its candidates.
 * If there are few workgroups, they get more, to have enough loads under way.
 */
static void size_filter(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    enum { MAX_THREADS = ST_GPU_FILTER_RESIDENT / 2, SAMPLED_THREADS = 128, ONE_SUBGROUP_COLS = 64, LOADS = 16, HELD = 8 };
    if (request->rows == 0 || st_request_width(request) == 0) return;
    const st_gpu_filter_sizes sizes = st_gpu_filter_row_sizes(request);
    const int64_t rows_per_unit = (request->rows - 1) / st_caps_units(caps) + 1;
    int32_t threads = caps->lanes;
    while (threads < MAX_THREADS && request->cols > ONE_SUBGROUP_COLS) {
        const int is_crowded = (int64_t)threads * HELD < sizes.candidates || (sizes.draws > 0 && threads < SAMPLED_THREADS);
        const int is_idle = threads < MAX_THREADS / rows_per_unit && 2 * (int64_t)threads < request->cols;
        if (!is_crowded && !is_idle) break;
        threads *= 2;
    }
    choice->wg = threads < caps->max_workgroup ? threads : caps->max_workgroup;
    choice->tile = choice->wg * LOADS;
    choice->ctile = choice->wg * HELD;
}

static st_choice choice_of(const st_rank_request *request, const st_device_caps *caps, int32_t mk, int32_t mkd, int32_t use_2ce) {
    st_choice choice = {.mk = mk, .mkd = mkd, .use_2ce = use_2ce};
    choice.wg = st_caps_recommended_workgroup(caps, request->rows);
    choice.kl = st_caps_preferred_k_loop(caps, st_gpu_kept(request));
    st_caps_recommended_tiles(caps, request->cols, &choice.tile, &choice.ctile);
    if (st_gpu_uses_filter(&choice) && !st_caps_takes_turns(caps)) size_filter(request, caps, &choice);
    return choice;
}

/*
 * Where threads take turns the model's numbers were measured, and compiling a kernel takes seconds: what should take more than
 * so many times the least is not worth that.
 */
static int32_t leave_hopeless_out(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t count) {
    static const double hopeless = 5;
    double ns[MOST_CANDIDATES], least = INFINITY;
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) least = fmin(least, ns[i] = st_gpu_estimate(request, &choices[i], caps));
    for (int32_t i = 0; i < count; i++)
        if (ns[i] <= hopeless * least) choices[kept++] = choices[i];
    return kept;
}

int32_t st_gpu_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    if (request->kind == ST_FFT) return st_gpu_transform_candidates(request, caps, choices, capacity);
    if (st_is_matmul(request->kind)) return st_gpu_matmul_candidates(request, caps, choices, capacity);
    static const int32_t families[][2] = {
        {ST_MK_SHARED, ST_MKD_FILTER},  {ST_MK_SHARED, ST_MKD_HEAP},       {ST_MK_SHARED, ST_MKD_KWAY},
        {ST_MK_WARP, ST_MKD_WARP_HEAP}, {ST_MK_WARP, ST_MKD_WARP_BITONIC}, {ST_MK_BITONIC, ST_MKD_BITONIC},
        {ST_MK_RADIX, ST_MKD_AUTO}};
    enum { FAMILIES = sizeof families / sizeof families[0] };
    const int in_turn = st_caps_takes_turns(caps);
    st_choice found[MOST_CANDIDATES];
    int32_t count = 0;
    /* Rows that keep all units busy gain nothing from a second pass. */
    const int32_t passes = caps->compute_units > 0 && request->rows >= 4 * (int64_t)caps->compute_units ? 1 : 2;
    for (int family = 0; family < FAMILIES; family++)
        for (int32_t two = 0; two < passes; two++)
            for (int32_t halving = 0; halving < 2; halving++) {
                if (!st_gpu_legal(request->kind, families[family][0], families[family][1])) continue;
                st_choice choice = choice_of(request, caps, families[family][0], families[family][1], two);
                if (halving && in_turn)
                    choice.wg *= 2;
                else if (halving)
                    choice.wg = choice.wg / 2 > 0 ? choice.wg / 2 : 1;
                st_gpu_normalise(request, caps, &choice, NULL);
                int known = 0;
                for (int32_t i = 0; i < count; i++) known |= memcmp(&found[i], &choice, sizeof choice) == 0;
                if (!known) found[count++] = choice;
            }
    if (in_turn) count = leave_hopeless_out(request, caps, found, count);
    for (int32_t i = 0; i < count && i < capacity; i++) choices[i] = found[i];
    return count;
}

/* For devices that the model was measured on. */
static void best_by_model(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    st_choice choices[MOST_CANDIDATES];
    const int32_t count = st_gpu_candidates(request, caps, choices, MOST_CANDIDATES);
    int32_t best = 0;
    for (int32_t i = 1; i < count; i++)
        if (st_gpu_estimate(request, &choices[i], caps) < st_gpu_estimate(request, &choices[best], caps)) best = i;
    *choice = choices[best];
}

/* Radix select reads a row several times, so cutting it pays for shorter rows than st_caps_prefers_two_stage assumes. */
static st_choice radix_choice(const st_rank_request *request, const st_device_caps *caps, int32_t use_2ce) {
    const st_choice one = choice_of(request, caps, ST_MK_RADIX, ST_MKD_AUTO, 0);
    const st_choice two = choice_of(request, caps, ST_MK_RADIX, ST_MKD_AUTO, 1);
    if (use_2ce) return two;
    if (request->rows >= st_caps_enough_groups(caps)) return one;
    return st_gpu_estimate(request, &two, caps) < st_gpu_estimate(request, &one, caps) ? two : one;
}

void st_gpu_use_radix(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    *choice = radix_choice(request, caps, st_caps_prefers_two_stage(caps, request->rows, request->cols, st_gpu_kept(request)));
    st_gpu_normalise(request, caps, choice, NULL);
}

void st_gpu_plan_counting(st_plan *plan) {
    st_choice *choice = &plan->choice;
    if (plan->request.cols <= ST_GPU_MAX_NETWORK_COLS) {
        if (!st_gpu_uses_network(&plan->request, choice)) *choice = choice_of(&plan->request, &plan->caps, ST_MK_BITONIC, ST_MKD_BITONIC, 0);
        st_gpu_normalise(&plan->request, &plan->caps, choice, NULL);
    } else if (choice->mk != ST_MK_RADIX && !st_gpu_uses_filter(choice)) {
        st_gpu_use_radix(&plan->request, &plan->caps, choice);
    }
}

int st_gpu_plan_shared_windows(st_plan *plan, uint32_t windows) {
    enum { MAX_FILTERED_WINDOWS = 3 }; /* a run of the filter takes a third to a quarter of the shared passes' time */
    if (st_gpu_uses_filter(&plan->choice) && plan->source == ST_SOURCE_FALLBACK && windows > MAX_FILTERED_WINDOWS) {
        st_choice radix;
        st_gpu_use_radix(&plan->request, &plan->caps, &radix);
        if (radix.use_2ce) plan->choice = radix;
    }
    return plan->choice.mk == ST_MK_RADIX && plan->choice.use_2ce;
}

/*
 * A few first ranks of a short row: its subgroup holds them all in registers, and needs no barrier. In a tiny batch, the subgroups of a
 * workgroup share a row that is a few times as long.
 */
static int suits_lanes(const st_rank_request *request, const st_device_caps *caps) {
    enum { COLS_PER_LANE = 16, COLS_PER_LANE_OF_FEW_ROWS = 64 };
    const int first_ranks = request->kind == ST_TOPK || request->kind == ST_BOTTOMK;
    const int64_t per_lane = request->rows <= st_caps_units(caps) ? COLS_PER_LANE_OF_FEW_ROWS : COLS_PER_LANE;
    return caps->subgroup && first_ranks && st_gpu_kept(request) <= caps->lanes && request->cols <= caps->lanes * per_lane;
}

/* A second dispatch pays if the rows leave units idle, and one workgroup would take longer for a row than a launch does. */
static int32_t splits_filter(const st_rank_request *request, const st_device_caps *caps) {
    enum { MIN_COLS = 1 << 15, LONG_ROW = 1 << 17 };
    const int64_t units = st_caps_units(caps);
    if (request->cols > LONG_ROW) return request->rows < 2 * units;
    return request->cols >= MIN_COLS && request->rows <= units / 2;
}

/*
 * Far from the ends of a row, a tenth of it are the filter's candidates, which take scratch and one workgroup's time. So for long rows the
 * model decides between it and radix select, and very long ones are left to that.
 */
static st_choice filter_or_radix(const st_rank_request *request, const st_device_caps *caps, int32_t radix_passes) {
    enum { LONG_ROW = 1 << 17, VERY_LONG_ROW = 1 << 20 };
    const int is_near_an_end = st_gpu_kept(request) <= ST_GPU_FILTER_RANKS;
    const st_choice radix = radix_choice(request, caps, radix_passes);
    if (st_request_width(request) > ST_GPU_FILTER_RANKS || (!is_near_an_end && request->cols > VERY_LONG_ROW)) return radix;
    const st_choice filter = choice_of(request, caps, ST_MK_SHARED, ST_MKD_FILTER, splits_filter(request, caps));
    if (is_near_an_end || request->cols <= LONG_ROW) return filter;
    return st_gpu_estimate(request, &filter, caps) <= st_gpu_estimate(request, &radix, caps) ? filter : radix;
}

void st_gpu_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    if (request->kind == ST_FFT) {
        st_gpu_transform_fallback(request, caps, choice);
        return;
    }
    if (st_is_matmul(request->kind)) {
        st_gpu_matmul_fallback(request, caps, choice);
        return;
    }
    if (st_caps_takes_turns(caps)) {
        best_by_model(request, caps, choice);
        return;
    }
    const int64_t kept = st_gpu_kept(request);
    const int two = st_caps_prefers_two_stage(caps, request->rows, request->cols, kept);
    if (request->cols <= ST_GPU_MAX_NETWORK_COLS && request->rows >= st_caps_enough_groups(caps))
        *choice = choice_of(request, caps, ST_MK_BITONIC, ST_MKD_BITONIC, 0);
    else if (suits_lanes(request, caps))
        *choice = choice_of(request, caps, ST_MK_WARP, ST_MKD_WARP_HEAP, two);
    else
        *choice = filter_or_radix(request, caps, two);
    st_gpu_normalise(request, caps, choice, NULL);
}
