/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_effort.c - the counts are round figures for the kernels' loops. The two rates are those of the architectures: a compute unit of
 * NVIDIA's or AMD's has 64 integer lanes at 1 GHz or more, and a barrier with the exchange through shared memory takes some 100 cycles.
 */
#include "device/gpu_effort.h"

#include <math.h>

#include "device/caps.h"
#include "device/gpu_filter_sizes.h"
#include "device/gpu_rules.h"
#include "rank/request.h"

enum { INSTRUCTIONS_PER_NS = 64, BARRIER_NS = 100, RESIDENT_THREADS = 1024 };

double st_gpu_effort_ns(const st_device_caps *caps, const st_gpu_effort *effort, double read_ns) {
    const double units = st_caps_units(caps), groups_per_unit = fmax(effort->groups / units, 1);
    const double waves = fmax(groups_per_unit * effort->threads / RESIDENT_THREADS, 1);
    return fmax(read_ns, groups_per_unit * effort->instructions / INSTRUCTIONS_PER_NS) + waves * effort->barriers * BARRIER_NS;
}

/* The steps of a bitonic sort, each of which ends with a barrier. */
static double sort_steps(double entries) {
    const double levels = ceil(log2(fmax(entries, 1)));
    return levels * (levels + 1) / 2;
}

/* A subgroup inserts each element that beats its last one, with all its lanes. Several subgroups of a row then merge their queues. */
static void add_queues(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, double cols,
                       st_gpu_effort *effort) {
    enum { PER_ELEMENT = 15, PER_INSERTION = 20, PER_QUEUE_ENTRY = 8, BARRIERS_PER_MERGE = 4 };
    const double lanes = caps->lanes, kept = (double)st_gpu_kept(request);
    const int has_own_subgroup = request->rows >= st_gpu_enough_subgroups(caps->compute_units) && cols < 32 * (double)choice->wg;
    if (has_own_subgroup) effort->threads = lanes;
    const double subgroups = fmax(effort->threads / lanes, 1), each = cols / subgroups;
    const double insertions = each <= kept ? each : kept * (1 + log(each / kept));
    effort->instructions = cols * PER_ELEMENT + subgroups * insertions * lanes * (PER_INSERTION + PER_QUEUE_ENTRY * choice->kl);
    effort->barriers = BARRIERS_PER_MERGE * log2(subgroups);
}

st_gpu_effort st_gpu_effort_of(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, int32_t strategy,
                               double groups, double cols) {
    enum { PER_KEY = 25, PER_EXCHANGE = 12, BARRIERS_PER_STEP = 3, BARRIERS_PER_DIGIT = 9 };
    const double kept = (double)st_gpu_kept(request), tile = fmin(fmax(choice->tile, 1), cols);
    const double digits = (double)st_dtype_size(request->dtype);
    st_gpu_effort effort = {.groups = groups, .threads = choice->wg};
    if (choice->mk == ST_MK_WARP) {
        add_queues(request, choice, caps, cols, &effort);
    } else if (strategy == ST_MKD_BITONIC) {
        effort.instructions = cols * (PER_KEY + PER_EXCHANGE * sort_steps(tile));
        effort.barriers = cols / tile * sort_steps(tile);
    } else if (choice->mk == ST_MK_RADIX) {
        /* A pass for each digit, and one that collects with a prefix sum. Long windows are sorted by another kernel. */
        const double sorted = request->order == ST_UNSORTED ? 1 : fmin((double)st_request_width(request), ST_GPU_MAX_SHORT_SORT);
        effort.instructions = cols * PER_KEY * (digits + 2) + sorted * PER_EXCHANGE * sort_steps(sorted);
        effort.barriers = digits * BARRIERS_PER_DIGIT + cols / fmax(choice->ctile, 1) * BARRIERS_PER_STEP + sort_steps(sorted);
    } else {
        effort.instructions = cols * PER_KEY + kept * PER_EXCHANGE * sort_steps(kept);
        effort.barriers = cols / tile * BARRIERS_PER_STEP + sort_steps(kept);
    }
    return effort;
}

/* The filter's sample and sweep, over a share of the `cols` columns that `sizes` are for. */
static void add_sweep(const st_gpu_filter_sizes *sizes, double cols, double share, st_gpu_effort *effort) {
    enum { PER_THREAD = 300, PER_DRAW = 60, PER_ELEMENT = 10, PER_CANDIDATE = 60, BARRIERS = 8 };
    if (sizes->draws == 0) return;
    effort->instructions += effort->threads * PER_THREAD + (double)sizes->draws * PER_DRAW + cols * share * PER_ELEMENT +
                            (double)sizes->candidates * share * PER_CANDIDATE;
    effort->barriers += BARRIERS;
}

static void add_bucket_sort(double entries, double width, st_gpu_effort *effort) {
    enum { PER_THREAD = 400, PER_ENTRY = 70, PER_OUTPUT = 150, BARRIERS = 7 };
    effort->instructions += effort->threads * PER_THREAD + entries * PER_ENTRY + width * PER_OUTPUT;
    effort->barriers += BARRIERS;
}

/* All of the filter, for the last `width` of the first `kept` ranks. */
static void add_filter(int64_t count, int64_t kept, int64_t width, st_gpu_effort *effort) {
    const int64_t hi = kept < count ? kept : count;
    const st_gpu_filter_sizes sizes = st_gpu_filter_sizes_of(count, hi > width ? hi - width : 0, hi);
    add_sweep(&sizes, (double)count, 1, effort);
    add_bucket_sort((double)sizes.candidates, (double)width, effort);
}

int st_gpu_filter_efforts(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, st_gpu_effort efforts[2]) {
    const st_gpu_filter_split split = st_gpu_filter_split_of(request, choice, caps->compute_units, 0);
    const int64_t kept = st_gpu_kept(request), width = st_request_width(request);
    efforts[0] = (st_gpu_effort){.groups = (double)request->rows * (double)split.pieces, .threads = choice->wg};
    efforts[1] = (st_gpu_effort){.groups = (double)request->rows, .threads = choice->wg};
    const int dispatches = split.pieces > 1 ? 2 : 1;
    if (split.shares_sample) {
        const st_gpu_filter_sizes sizes = st_gpu_filter_row_sizes(request);
        add_sweep(&sizes, (double)request->cols, 1 / (double)split.pieces, &efforts[0]);
        add_bucket_sort((double)sizes.candidates, (double)width, &efforts[1]);
    } else if (dispatches == 2) {
        add_filter((request->cols - 1) / split.pieces + 1, kept, kept, &efforts[0]);
        add_filter(split.pieces * kept, kept, width, &efforts[1]);
    } else {
        add_filter(request->cols, kept, width, &efforts[0]);
    }
    if (request->order == ST_UNSORTED) add_bucket_sort((double)width, (double)width, &efforts[dispatches - 1]);
    return dispatches;
}
