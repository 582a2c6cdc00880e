/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bisection.c - a thread finds a few ranks of a row that is too long for a sorting network, but whose keys fit its registers. */
#include "gpu_plan/methods/methods.h"

/* For each column. The first rank of a row needs no search, and neither does a rank that follows another. */
enum { TO_LOAD = 24, TO_SEARCH = 36, PER_RANK = 8 };
enum { MAX_COLS = 128 /* the kernel has four words with a bit for each */, MAX_RANKS = 8, COLS_STEP = 8, MAX_THREADS = 256 };

/* Threads take up to 168 registers each, so a compute unit would hold only one workgroup of twice this size. */
enum { USUAL_THREADS = 128 };

static const st_gpu_kernel kernel = {
    .name = "bisection", .write = st_gpu_put_selection_with_outputs, .files = "quantile_ranks.wgsl thread_windows.wgsl bisection.wgsl"};

/* The kernel has keys of one word, and writes its outputs in the order of their ranks. */
static bool serves(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    if (call->choice->use_2ce || call->spans_bindings || request->cols <= ST_GPU_MAX_NETWORK_COLS || request->cols > MAX_COLS) return false;
    return st_dtype_size(request->dtype) <= 4 && st_request_width(request) <= (request->order == ST_SORTED ? MAX_RANKS : 1);
}

static void size(const st_gpu_call *call, st_choice *choice) {
    if (serves(call) && choice->wg > USUAL_THREADS) choice->wg = USUAL_THREADS;
}

static double estimate(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const double cols = (double)request->cols, width = (double)st_request_width(request);
    const int searches = st_window_of(request, (size_t)request->cols).lo > 0;
    st_gpu_effort effort = st_gpu_for_each_row(call);
    effort.threads = fmin(effort.threads, MAX_THREADS);
    effort.groups = ceil(effort.groups / effort.threads);
    effort.instructions = effort.threads * cols * (TO_LOAD + searches * TO_SEARCH + width * PER_RANK);
    return st_gpu_effort_ns(call->caps, &effort);
}

/* Staging such rows would leave shared memory for too few threads. */
static st_status compose(st_gpu_composer *composer) { return st_gpu_add_thread_per_row(composer, &kernel, COLS_STEP, false); }

static const st_gpu_probe_shape probes[] = {
    {"median/bisection", ST_MIDK, 301, 99, 2, .flags = ST_CASE_DEFAULT},
    {"median/bisection-unsorted", ST_MIDK, 301, 99, 1, .flags = ST_PROBE_UNSORTED | ST_PROBE_GPU_ONLY},
    {}};

const st_gpu_method st_gpu_bisection_method = {
    .name = "bisection",
    .mk = ST_MK_BITONIC,
    .mkd = ST_MKD_BITONIC,
    .traits = ST_METHOD_COUNTS_NAN | ST_METHOD_THREAD_PER_ROW | ST_METHOD_REPEATS_SEARCH,
    .serves = serves,
    .size = size,
    .estimate = estimate,
    .compose = compose,
    .effects = {"bisection of the keys in the registers of one thread", [ST_FIELD_USE_2CE] = "one dispatch, with one thread per row",
                ST_GPU_WITHOUT_TILES("a thread holds a whole row")},
    .probes = probes,
};
