/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_model.c - the names and the estimated times of the GPU backends' kernels. */
#include "device/gpu_model.h"

#include <math.h>
#include <stdio.h>

#include "device/caps.h"
#include "device/choice_fields.h"
#include "device/gpu_bisection.h"
#include "device/gpu_effort.h"
#include "device/gpu_fft_model.h"
#include "device/gpu_matmul_model.h"
#include "device/gpu_rules.h"
#include "rank/kinds.h"
#include "rank/request.h"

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

/* ---- software drivers, whose threads take turns; gpu_effort.c has the model of hardware ---- */

/*
 * Measured on lavapipe: how much longer a kernel with barriers takes, 6 to 12 for each family, and what
 * clearing and adding up histograms takes for each row, whatever its length; a bitonic sort has none.
 */
enum { BARRIERS_IN_TURN = 8, HISTOGRAMS_IN_TURN_NS = 200000 };

/* Also measured there: the time to merge a row's lane queues, whatever its length. */
enum { QUEUES_IN_TURN_NS = 2000 };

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

/* The time that so many workgroups take to load or store so many bytes, in a kernel without barriers. */
static double streaming_ns(const st_device_caps *caps, double groups, double bytes) {
    return bytes / st_gpu_bandwidth(caps) * 1e9 / occupancy(caps, groups);
}

/* The same where threads share a row. Of those kernels, only lane queues have no barriers. */
static double traffic_ns(const st_device_caps *caps, const st_choice *choice, double groups, double bytes) {
    return streaming_ns(caps, groups, bytes) * (choice->mk != ST_MK_WARP ? BARRIERS_IN_TURN : 1);
}

/* The time that so many workgroups spend on histograms or on merging lane queues. */
static double fixed_ns(const st_device_caps *caps, const st_choice *choice, double groups) {
    if (choice->mk == ST_MK_BITONIC) return 0;
    const double group_ns = choice->mk == ST_MK_WARP ? QUEUES_IN_TURN_NS : HISTOGRAMS_IN_TURN_NS;
    return groups * group_ns / (occupancy(caps, groups) * st_caps_units(caps));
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
    return launches * ST_GPU_LAUNCH_NS + read_ns + fixed_ns(caps, choice, groups) + merge_ns;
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
    return launches * ST_GPU_LAUNCH_NS + counted_ns + traffic_ns(caps, choice, collecting, collecting * piece_bytes) +
           fixed_ns(caps, choice, groups);
}

static double radix_select_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    if (!choice->use_2ce) return merged_ns(request, choice, caps);
    const int64_t pieces = st_gpu_wide_pieces(caps->compute_units, request->rows, request->cols);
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
    return launches * ST_GPU_LAUNCH_NS + traffic_ns(caps, choice, groups, bytes) + fixed_ns(caps, choice, groups);
}

/* Short windows are sorted at next to no cost, mostly in shared memory. A sort of whole rows by many workgroups selects nothing. */
static double radix_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const int64_t width = st_request_width(request), wide_pieces = st_gpu_sort_pieces(caps->compute_units, request->rows, width);
    if (request->order == ST_UNSORTED || wide_pieces == 1) return radix_select_ns(request, choice, caps);
    const double sort_ns = radix_sort_ns(request, choice, caps, choice->use_2ce ? (double)wide_pieces : 1);
    return choice->use_2ce && width == request->cols ? sort_ns : radix_select_ns(request, choice, caps) + sort_ns;
}

/* A sorting network or bisection. Neither has barriers, and the comparisons take about half as long as the loads. */
static double thread_per_row_ns(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double rows = (double)request->rows, element = (double)st_dtype_size(request->dtype), groups = ceil(rows / fmax(choice->wg, 1));
    const double row_bytes = 1.5 * (double)request->cols * element + (double)st_request_width(request) * (element + 8);
    return ST_GPU_LAUNCH_NS + streaming_ns(caps, groups, rows * row_bytes);
}

/* ---- any GPU ---- */

double st_gpu_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    if (request->kind == ST_FFT) return st_gpu_transform_estimate(request, choice, caps);
    if (st_is_matmul(request->kind)) return st_gpu_matmul_estimate(request, choice, caps);
    if (request->rows == 0 || st_request_width(request) == 0) return 0;
    if (!st_caps_takes_turns(caps)) return st_gpu_hardware_ns(request, choice, caps);
    if (st_gpu_has_thread_per_row(request, choice)) return thread_per_row_ns(request, choice, caps);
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
