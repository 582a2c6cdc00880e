/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_matmul_model.c - the default tile, normalization, kernel names, a cost model and tuning candidates for GPU matrix products. */
#include "gpu_plan/gpu_matmul_model.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "device/caps.h"
#include "device/choice_fields.h"
#include "gpu_plan/rates.h"

enum { LARGEST_SIDE = 128 };

static int64_t divide_up(int64_t a, int64_t b) { return (a + b - 1) / b; }

/* ---- shapes ---- */

int64_t st_matmul_piece(int64_t results, int64_t terms) {
    enum { FEW_RESULTS = 1 << 16, SHORT_PIECE = 512 }; /* So few results cannot fill a GPU, unless their sums are cut finely. */
    int64_t piece = results <= FEW_RESULTS && terms > 4 * SHORT_PIECE ? SHORT_PIECE : ST_MATMUL_LONGEST_PIECE;
    while (piece < ST_MATMUL_LONGEST_PIECE && divide_up(terms, piece) * results > ST_MATMUL_MOST_PARTIALS) piece *= 2;
    return piece;
}

static int is_thin(const st_rank_request *request) { return st_matmul_is_thin(request->rows, request->cols, request->k); }

static double tiles_in_matrix(const st_rank_request *request, int32_t side) {
    return (double)(divide_up(request->rows, side) * divide_up(request->cols, side));
}

/* The workgroups of one dispatch. */
static double workgroups_of(const st_rank_request *request, int32_t side) {
    const int64_t results = request->hi * request->rows * request->cols;
    const double pieces = (double)divide_up(request->k, st_matmul_piece(results, request->k));
    return (double)request->hi * tiles_in_matrix(request, side) * (pieces * (double)results <= ST_MATMUL_MOST_PARTIALS ? pieces : 1);
}

/* A device that does not report its compute units is usually an integrated GPU. A software adapter is always full. */
static double units_of(const st_device_caps *caps) {
    return st_caps_takes_turns(caps) ? 1 : caps->compute_units > 0 ? caps->compute_units : 16;
}

/* ---- Choices ---- */

static st_choice tile_of(int32_t threads, int32_t sums, int32_t depth) {
    return (st_choice){.mk = ST_MK_SHARED, .wg = threads, .kl = sums, .ctile = depth};
}

/* Whether a GPU's compute units would have too few warps to hide their loads. */
static int has_few_warps(const st_device_caps *caps, double workgroups, int32_t threads) {
    enum { ENOUGH_THREADS = 16 * 32 }; /* on each unit */
    return !st_caps_takes_turns(caps) && workgroups * threads < ENOUGH_THREADS * units_of(caps);
}

/* The largest tile that lies mostly inside the result, and that leaves two workgroups for each compute unit. */
void st_gpu_matmul_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    *choice = tile_of(0, 0, 0);
    if (is_thin(request)) return;
    const int32_t max_threads = caps->max_workgroup >= 256 ? 256 : 64;
    for (int32_t threads = max_threads; threads >= 64; threads /= 4) {
        const int32_t side = st_matmul_side(threads, 8);
        const double workgroups = workgroups_of(request, side);
        const int is_inside = (double)(request->rows * request->cols) >= 0.75 * tiles_in_matrix(request, side) * side * side;
        if (!is_inside || workgroups < 2 * units_of(caps)) continue;
        /* Four times the threads cover the same tile with a quarter of the sums each. */
        const int spreads = threads < max_threads && has_few_warps(caps, workgroups, threads);
        *choice = spreads ? tile_of(4 * threads, 4, 16) : tile_of(threads, 8, 8);
        return;
    }
    *choice = tile_of(64, 4, 16);
}

/* Gives a field the nearer of its two values, by ratio. */
static void fit_field(st_choice *choice, int32_t field, const st_choice *fallback, int32_t low, int32_t high, st_changes *changes) {
    if (st_choice_get(choice, field) == 0) st_change_field(choice, field, st_choice_get(fallback, field), changes, "it was not decided");
    const int64_t value = st_choice_get(choice, field);
    st_change_field(choice, field, value * value < (int64_t)low * high ? low : high, changes, "matmul takes %d or %d", low, high);
}

void st_gpu_matmul_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    st_choice fallback;
    st_gpu_matmul_fallback(request, caps, &fallback);
    st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "matmul has one kernel family");
    for (int32_t field = ST_FIELD_MKD; field < ST_FIELDS; field++)
        if (st_choice_get(&fallback, field) == 0)
            st_change_field(choice, field, 0, changes, is_thin(request) ? "a thin product has no tile" : "matmul does not read it");
    if (is_thin(request)) return;
    fit_field(choice, ST_FIELD_WG, &fallback, 64, 256, changes);
    fit_field(choice, ST_FIELD_KL, &fallback, 4, 8, changes);
    fit_field(choice, ST_FIELD_CTILE, &fallback, 8, 16, changes);
    if (choice->wg > caps->max_workgroup)
        st_change_field(choice, ST_FIELD_WG, 64, changes, "a workgroup has at most %d threads on this device", caps->max_workgroup);
    if (st_matmul_side(choice->wg, choice->kl) == LARGEST_SIDE)
        st_change_field(choice, ST_FIELD_CTILE, 8, changes, "16 terms of the largest tile exceed 16 KiB of shared memory");
}

void st_gpu_matmul_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]) {
    const int32_t side = st_matmul_side(choice->wg, choice->kl);
    if (is_thin(request))
        snprintf(name, 64, "%s/matmul-thin", st_backend_name(caps->backend));
    else
        snprintf(name, 64, "%s/matmul-%dx%dx%d-wg%d", st_backend_name(caps->backend), side, side, choice->ctile, choice->wg);
}

int32_t st_gpu_matmul_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    enum { TILES = 8 };
    st_choice found[1 + TILES];
    int32_t count = 1;
    st_gpu_matmul_fallback(request, caps, &found[0]);
    for (int i = 0; i < TILES; i++) {
        found[count] = tile_of(i & 4 ? 256 : 64, i & 2 ? 8 : 4, i & 1 ? 16 : 8);
        st_gpu_matmul_normalise(request, caps, &found[count], NULL);
        int32_t first = 0;
        while (memcmp(&found[first], &found[count], sizeof found[0]) != 0) first++;
        count += first == count;
    }
    for (int32_t i = 0; i < count && i < capacity; i++) choices[i] = found[i];
    return count;
}

/* ---- the cost model ---- */

/*
 * A tile costs its multiply-adds, those beyond the edge included. Each comes with 2 / kl loads from shared memory, 2 / side loads from
 * device memory, and a share of the barriers. The weights of these roughly fit lavapipe's times and the instruction counts under NVRTC.
 */
double st_gpu_matmul_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const double rows = (double)request->rows, cols = (double)request->cols, terms = (double)request->k, batch = (double)request->hi;
    const st_gpu_rates *rates = st_gpu_rates_of(caps);
    const double bytes_per_ns = st_gpu_bandwidth(caps) * 1e-9;
    const double memory_ns = sizeof(float) * batch * (rows * terms + terms * cols + rows * cols) / bytes_per_ns;
    if (is_thin(request) || choice->wg < 1 || choice->kl < 1 || choice->ctile < 1) return rates->launch_ns + memory_ns;
    const int32_t side = st_matmul_side(choice->wg, choice->kl);
    const double work =
        batch * tiles_in_matrix(request, side) * side * side * (double)(divide_up(request->k, choice->ctile) * choice->ctile);
    const double overhead = 1 + 4.0 / choice->kl + 24.0 / side + 0.5 / choice->ctile;
    const double busy = st_caps_takes_turns(caps) ? 1 : fmin(1, workgroups_of(request, side) * choice->wg / (256 * units_of(caps)));
    return rates->launch_ns + memory_ns + work * overhead / (rates->multiply_adds_per_byte * bytes_per_ns * busy);
}
