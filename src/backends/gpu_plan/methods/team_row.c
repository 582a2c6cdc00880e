/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* team_row.c - a team of threads holds a short row in its registers, sorts it in parts, and takes the first ranks by rounds of minima. */
#include "gpu_plan/methods/methods.h"

enum { PER_THREAD = 180, PER_ELEMENT = 8, PER_COMPARISON = 2, PER_ROUND = 12 };

enum {
    MAX_COLS = 1024,
    MIN_TEAM = 4, /* which loads whole words of any dtype */
    MAX_TEAM = 32,
    KEYS_STEP = 4,
    MAX_KEYS = 32,
    THREADS = 128,
    BYTES_PER_THREAD = 12, /* of shared memory */
    MAX_THREADS = 512      /* more would leave too few registers for each */
};

static void put_team_row(st_gpu_text *text) {
    st_gpu_put_selection_with_outputs(text);
    st_gpu_put_files(text, text->variant->lanes > 0 ? "team_lanes.wgsl" : "team_memory.wgsl");
}

static const st_gpu_kernel kernel = {.name = "team_row", .write = put_team_row, .files = "held_keys.wgsl team_row.wgsl"};

static bool suits(const st_rank_request *request) {
    const bool is_first_ranks = request->kind == ST_TOPK || request->kind == ST_BOTTOMK;
    return is_first_ranks && st_dtype_size(request->dtype) <= 4 && request->cols <= MAX_COLS && request->k <= MAX_TEAM;
}

static bool serves(const st_gpu_call *call) {
    const int32_t threads = call->choice->wg;
    if (!suits(call->request) || call->choice->use_2ce || call->spans_bindings) return false;
    return threads % MAX_TEAM == 0 && threads <= MAX_THREADS && threads * BYTES_PER_THREAD <= st_caps_shared_budget(call->caps);
}

static void size(const st_gpu_call *call, st_choice *choice) {
    if (suits(call->request) && !choice->use_2ce) choice->wg = THREADS;
}

/* Each thread pays for every round, so a team is as small as possible, unless the rows are too few to give each unit a workgroup. */
static int64_t team_of(const st_rank_request *request, int64_t rows, int64_t units) {
    int64_t team = rows * MAX_TEAM <= units * THREADS ? MAX_TEAM : MIN_TEAM;
    while (team < request->k || team * MAX_KEYS < request->cols) team *= 2;
    return team;
}

static int64_t keys_of(int64_t cols, int64_t team) { return (cols + team * KEYS_STEP - 1) / (team * KEYS_STEP) * KEYS_STEP; }

static double estimate(const st_gpu_call *call) {
    const st_rank_request *request = call->request;
    const int64_t team = team_of(request, request->rows, st_caps_units(call->caps));
    const double keys = (double)keys_of(request->cols, team), rounds = (double)request->k + 1;
    const double comparisons = keys * (st_gpu_levels(fmin(keys, rounds)) + 1);
    st_gpu_effort effort = st_gpu_for_each_row(call);
    effort.groups = ceil(effort.groups * (double)team / effort.threads);
    effort.instructions =
        effort.threads * (PER_THREAD + keys * PER_ELEMENT + comparisons * PER_COMPARISON + rounds * (PER_ROUND + fmin(keys, rounds) / 2));
    effort.barriers = st_gpu_is_simt(call->caps->backend) ? 1 : rounds;
    effort.is_straight = true;
    return st_gpu_effort_ns(call->caps, &effort);
}

static st_status compose(st_gpu_composer *composer) {
    const int64_t team = team_of(composer->request, composer->rows, st_gpu_units(composer->limits->units));
    st_gpu_variant variant = st_gpu_variant_of(composer, &kernel);
    variant.lanes = st_gpu_certain_lanes(composer);
    variant.parts = variant.workgroup / (uint32_t)team;
    variant.unroll = (uint32_t)keys_of(composer->cols, team);
    variant.queue = st_gpu_power_from(composer->numbers.width) + (composer->bits == 32); /* the rounds */
    variant.count_reads = composer->layout->count_reads != 0;
    return st_gpu_add(composer, &variant, &composer->numbers, nullptr);
}

static const st_gpu_probe_shape probes[] = {
    {"topk/team-row", ST_TOPK, 67, 201, 8, .flags = ST_CASE_DEFAULT | ST_CASE_ALL_DTYPES | ST_PROBE_GPU_ONLY, .threads = 64},
    {},
};

const st_gpu_method st_gpu_team_row_method = {
    .name = "team_row",
    .mk = ST_MK_SHARED,
    .mkd = ST_MKD_FILTER,
    .traits = ST_METHOD_FIRST_RANKS | ST_METHOD_NO_SHARED_TILE,
    .serves = serves,
    .size = size,
    .estimate = estimate,
    .compose = compose,
    .effects = {"rounds of minima over a row in the registers of a few threads",
                [ST_FIELD_USE_2CE] = "one dispatch, with a team for each row", ST_GPU_WITHOUT_TILES("a team holds a whole row")},
    .probes = probes,
};
