/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * robustness.c - times a tuned plan and the default on every kind of probe data, at the plan's own shape and at four corners of its range.
 *
 * The corners are a half-fraction of the eight: any two of rows, columns and k occur in all four combinations of their bounds. They matter
 * because kernels have special paths that end at some row length or k. The two plans are compared by their shortest times, since
 * interference only adds time.
 */
#include "engine/robustness.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "device/caps.h"
#include "engine/measuring.h"
#include "engine/planning.h"
#include "engine/verification.h"
#include "rank/request.h"
#include "spiraltorch/parallel.h"
#include "tuner/probe_data.h"
#include "tuner/tuner_statistics.h"

enum { BASELINE, TUNED, SIDES };
enum { SHAPES = 5, MAX_RUNS = 1 << 12 };

/* A plan that looks too slow gets MAX_PAIRS to prove otherwise, unless it is slower by the factor hopeless. */
enum { MIN_PAIRS = 3, MAX_PAIRS = 9 };
static const double hopeless = 5, sample_ns = 50e3;

/* Larger shapes are scaled down to this many bytes of input and output. */
static const double max_bytes = 128 << 20;

typedef struct shape {
    int64_t rows, cols, k;
} shape;

/* Drops rows first, because their number matters least. */
static shape fit(shape full, st_dtype dtype) {
    if (full.k > full.cols) full.k = full.cols;
    const double size = (double)st_dtype_size(dtype), row_bytes = (double)full.cols * size + (double)full.k * (size + 8);
    const double rows = max_bytes / row_bytes;
    if (rows >= 1) return (shape){(int64_t)fmin(rows, (double)full.rows), full.cols, full.k};
    return (shape){1, (int64_t)ceil((double)full.cols * rows), (int64_t)ceil((double)full.k * rows)};
}

/* Lists the distinct shapes, the plan's own first, and returns their number. */
static int list_shapes(const st_robustness_check *check, shape shapes[SHAPES]) {
    const st_rank_request *request = &check->plan->request;
    const st_shape_range *range = &check->range;
    const shape all[SHAPES] = {{request->rows, request->cols, st_request_width(request)},
                               {range->rows_min, range->cols_min, range->k_max},
                               {range->rows_min, range->cols_max, range->k_min},
                               {range->rows_max, range->cols_min, range->k_min},
                               {range->rows_max, range->cols_max, range->k_max}};
    int count = 0;
    for (int i = 0; i < SHAPES; i++) {
        int known = 0;
        shapes[count] = fit(all[i], request->dtype);
        while (memcmp(&shapes[known], &shapes[count], sizeof *shapes) != 0) known++;
        count += known == count;
    }
    return count;
}

static st_status make_plans(const st_robustness_check *check, shape size, st_plan plans[SIDES]) {
    const st_rank_request *tuned = &check->plan->request;
    const char *device = check->plan->device;
    st_rank_request request;
    st_rank_request_init(&request, tuned->kind, size.rows, size.cols, size.k);
    request.dtype = tuned->dtype;
    request.threads = tuned->threads;
    request.order = tuned->order;
    request.nan_rule = tuned->nan_rule;
    if (tuned->kind == ST_WINDOW) { /* it keeps its relative position in the row */
        request.lo = (int64_t)fmin((double)tuned->lo / (double)tuned->cols * (double)size.cols, (double)(size.cols - size.k));
        request.hi = request.lo + size.k;
        request.descending = tuned->descending;
    }
    const st_status status = check->baseline == NULL
                                 ? st_plan_fallback(check->context, &request, device, &plans[BASELINE])
                                 : st_plan_with_choice(check->context, &request, device, check->baseline, &plans[BASELINE]);
    return status == ST_OK ? st_plan_with_choice(check->context, &request, device, &check->plan->choice, &plans[TUNED]) : status;
}

/* Writes the tuned plan's shortest time divided by the baseline's. */
static st_status time_slowdown(const st_robustness_check *check, const st_plan plans[SIDES], const void *input, double *slowdown) {
    double shortest[SIDES] = {HUGE_VAL, HUGE_VAL};
    int64_t runs = 1;
    st_trial *trial = NULL;
    st_status status = st_trial_open(check->context, &plans[BASELINE], input, &trial);
    for (int pair = 1; pair <= MAX_PAIRS && status == ST_OK; pair++) {
        for (int turn = 0; turn < SIDES && status == ST_OK; turn++) {
            const int side = (pair + turn) % SIDES;
            double ns = 0;
            status = check->timer(check->user, trial, &plans[side], runs, &ns);
            shortest[side] = fmin(shortest[side], fmax(ns, 1) / (double)runs);
        }
        runs = (int64_t)fmin(ceil(sample_ns / shortest[BASELINE]), MAX_RUNS);
        *slowdown = shortest[TUNED] / shortest[BASELINE];
        if (pair >= MIN_PAIRS && (*slowdown <= ST_MAX_SLOWDOWN || *slowdown >= hopeless)) break;
    }
    st_trial_close(trial);
    return status;
}

/* `corner` is NULL for the plan's own shape. */
static void describe(st_probe_data kind, const shape *corner, double slowdown, char reason[ST_REASON_BYTES]) {
    char factor[32], where[96] = "";
    if (corner != NULL)
        snprintf(where, sizeof where, " at the nearby shape %lldx%lld k %lld", (long long)corner->rows, (long long)corner->cols,
                 (long long)corner->k);
    snprintf(reason, ST_REASON_BYTES, "%sx the default's time on %s%s", st_factor_text(slowdown, factor), st_probe_data_name(kind), where);
}

/* `input` has `capacity` elements, which is enough for every shape. */
static st_status probe_kind(const st_robustness_check *check, st_probe_data kind, const shape *shapes, int count, void *input,
                            int64_t capacity, char reason[ST_REASON_BYTES]) {
    const st_dtype dtype = check->plan->request.dtype;
    if (!st_probe_data_is_sorted(kind)) st_probe_data_fill(kind, dtype, 1, capacity, input);
    for (int i = check->shapes == ST_NEARBY_SHAPES ? 1 : 0; i < count && reason[0] == '\0'; i++) {
        st_plan plans[SIDES];
        double slowdown = 1;
        st_status status = make_plans(check, shapes[i], plans);
        if (status != ST_OK) return status;
        if (memcmp(&plans[BASELINE].choice, &plans[TUNED].choice, sizeof(st_choice)) == 0) continue;
        if (st_probe_data_is_sorted(kind)) st_probe_data_fill(kind, dtype, shapes[i].rows, shapes[i].cols, input);
        status = time_slowdown(check, plans, input, &slowdown);
        if (status != ST_OK) return status;
        if (slowdown > ST_MAX_SLOWDOWN) describe(kind, i > 0 ? &shapes[i] : NULL, slowdown, reason);
    }
    return ST_OK;
}

st_status st_check_robustness(const st_robustness_check *check, char reason[ST_REASON_BYTES]) {
    const st_host *host = &check->context->resources.host;
    const st_dtype dtype = check->plan->request.dtype;
    shape shapes[SHAPES];
    const int listed = list_shapes(check, shapes);
    const int count = check->shapes == ST_OWN_SHAPE ? 1 : listed;
    int64_t capacity = 1;
    for (int i = 0; i < count; i++)
        if (shapes[i].rows * shapes[i].cols > capacity) capacity = shapes[i].rows * shapes[i].cols;
    const size_t bytes = (size_t)(capacity * st_dtype_size(dtype));
    void *input = st_allocate(host, bytes);
    reason[0] = '\0';
    if (input == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu bytes of test data", bytes);
    st_status status = ST_OK;
    for (st_probe_data kind = 0; kind < ST_PROBE_KINDS && status == ST_OK && reason[0] == '\0'; kind++)
        if (st_probe_data_exists(kind, dtype)) status = probe_kind(check, kind, shapes, count, input, capacity, reason);
    st_release(host, input, bytes);
    if (status != ST_E_UNSUPPORTED) return status;
    snprintf(reason, ST_REASON_BYTES, "the device cannot run it at a nearby shape");
    return ST_OK;
}

/* The checks meet any error again. */
static void compile_side(void *check, int64_t task) {
    shape shapes[SHAPES];
    st_plan plans[SIDES];
    const int64_t corner = 1 + task / SIDES;
    if (corner < list_shapes(check, shapes) && make_plans(check, shapes[corner], plans) == ST_OK)
        (void)st_compile_plan(((const st_robustness_check *)check)->context, &plans[task % SIDES]);
}

void st_compile_in_range(st_robustness_check *check) {
    if (st_gpu_is_simt(check->plan->caps.backend)) (void)st_parallel_for(check->context, (SHAPES - 1) * SIDES, compile_side, check);
}

st_status st_verify_in_range(const st_robustness_check *check, char where[ST_REASON_BYTES]) {
    shape shapes[SHAPES];
    const int count = st_is_gpu(check->plan->caps.backend) ? list_shapes(check, shapes) : 0;
    where[0] = '\0';
    for (int i = 0; i < count && where[0] == '\0'; i++) {
        st_plan plans[SIDES];
        const char *wrong_on = NULL;
        st_status status = make_plans(check, shapes[i], plans);
        if (status == ST_OK) status = st_verify_plan(check->context, &plans[TUNED], check->has_lengths, &wrong_on);
        if (status != ST_OK && status != ST_E_UNSUPPORTED) return status; /* a refusal is not a wrong answer */
        if (wrong_on != NULL)
            snprintf(where, ST_REASON_BYTES, "on %s of %lldx%lld k %lld", wrong_on, (long long)shapes[i].rows, (long long)shapes[i].cols,
                     (long long)shapes[i].k);
    }
    return ST_OK;
}
