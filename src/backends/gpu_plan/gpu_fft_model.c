/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_fft_model.c - validation, normalization, kernel names, a roofline cost model and tuning candidates for GPU FFTs. */
#include "gpu_plan/gpu_fft_model.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "device/caps.h"
#include "device/choice_fields.h"
#include "gpu_plan/rates.h"

/*
 * LEAST_TILE and USUAL_TILE are the minimum and the default of tile_cols, the complex numbers that a workgroup keeps in shared memory. Even
 * short lines fill such a tile, because it takes several of them. MOST_SEGMENTS limits the batches of lines, because a program has a
 * limited number of dispatches.
 */
enum { LEAST_TILE = 64, USUAL_TILE = 2048, MOST_SEGMENTS = 16 };

int st_gpu_transform_legal(int32_t mk, int32_t mkd) { return (mk == ST_MK_SHARED || mk == ST_MK_WARP) && mkd == ST_MKD_AUTO; }

int st_gpu_has_small_factors(int64_t length) {
    for (int64_t factor = 2; factor <= 7; factor++)
        while (length % factor == 0) length /= factor;
    return length == 1;
}

/* ---- fitting a Choice to a device -------------------------------------------------------------------------------------- */

static int has_lanes(const st_device_caps *caps) {
    return caps->subgroup && caps->lanes >= 4 && st_power_at_most(caps->lanes) == caps->lanes && caps->lanes <= caps->max_workgroup;
}

/*
 * Computes the range of tile_cols, the complex numbers that are kept on chip. With ST_MK_WARP they must fit in a subgroup's registers.
 * Otherwise they must fit both in shared memory and in the registers of the largest workgroup.
 */
static void tiles_of(const st_device_caps *caps, int32_t mk, int32_t *least, int32_t *most) {
    if (mk == ST_MK_WARP) {
        *least = 2 * caps->lanes;
        *most = ST_TRANSFORM_MOST_HELD * caps->lanes;
        return;
    }
    const int64_t held = (int64_t)st_power_at_most(caps->max_workgroup) * ST_TRANSFORM_MOST_HELD;
    const int64_t shared = st_power_at_most(st_caps_shared_budget(caps) / ST_TRANSFORM_NUMBER);
    *most = (int32_t)(held < shared ? held : shared);
    *least = LEAST_TILE < *most ? LEAST_TILE : *most;
}

void st_gpu_transform_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    int32_t least, most;
    if (choice->mk == ST_MK_WARP && !has_lanes(caps))
        st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "this device has no subgroups, or their size is not a power of two");
    tiles_of(caps, choice->mk, &least, &most);
    if (choice->tile_cols == 0)
        st_change_field(choice, ST_FIELD_TILE_COLS, st_clamp(USUAL_TILE, least, most), changes, "it was not decided");
    st_change_field(choice, ST_FIELD_TILE_COLS, st_power_at_most(st_clamp(choice->tile_cols, least, most)), changes,
                    "a power of two from %d to %d numbers fits on chip", least, most);
    /* With ST_MK_WARP, a workgroup may have any number of subgroups. With shared memory, each thread holds 2 to 8 numbers of the tile. */
    const int warp = choice->mk == ST_MK_WARP;
    const int32_t fewest = warp ? caps->lanes : (choice->tile_cols + ST_TRANSFORM_MOST_HELD - 1) / ST_TRANSFORM_MOST_HELD;
    const int32_t largest = st_power_at_most(caps->max_workgroup),
                  all = warp || choice->tile_cols / 2 > largest ? largest : choice->tile_cols / 2;
    if (choice->wg == 0) st_change_field(choice, ST_FIELD_WG, warp ? st_clamp(256, fewest, all) : fewest, changes, "it was not decided");
    st_change_field(choice, ST_FIELD_WG, st_power_at_most(st_clamp(choice->wg, fewest, all)), changes,
                    "%d numbers need a power of two from %d to %d threads", choice->tile_cols, fewest, all);
    if (choice->radix != 2) st_change_field(choice, ST_FIELD_RADIX, 4, changes, "it was not decided");
    const int32_t lines = st_clamp(request->rows, 1, MOST_SEGMENTS);
    if (choice->segments == 0) st_change_field(choice, ST_FIELD_SEGMENTS, 1, changes, "it was not decided");
    st_change_field(choice, ST_FIELD_SEGMENTS, st_clamp(choice->segments, 1, lines), changes,
                    "this batch is split into at most %d dispatches", lines);
}

/* ---- what a Choice means ------------------------------------------------------------------------------------------------ */

/* How each line is transformed: by FFTs of 2^levels numbers in `passes` dispatches. `times` is 2 for Bluestein's algorithm, else 1. */
typedef struct transform_route {
    double levels;
    int passes, times;
    double tile; /* the lines, or columns of a long line, that a workgroup holds at once */
} transform_route;

static int levels_from(double length) { return length > 1 ? (int)ceil(log2(length)) : 0; }

static transform_route route_of(const st_rank_request *request, const st_choice *choice) {
    const int is_power = (request->cols & (request->cols - 1)) == 0, most = levels_from(fmax(2, choice->tile_cols));
    const int by_factors = choice->mk != ST_MK_WARP && 2 * request->cols <= choice->tile_cols && st_gpu_has_small_factors(request->cols);
    if (by_factors && !is_power)
        return (transform_route){
            .levels = log2((double)request->cols), .passes = 1, .times = 1, .tile = choice->tile_cols / 2.0 / (double)request->cols};
    transform_route route = {.levels = levels_from(is_power ? (double)request->cols : 2 * (double)request->cols - 1),
                             .times = is_power ? 1 : 2};
    route.passes = route.levels <= most ? 1 : (int)ceil(route.levels / most);
    route.tile = choice->tile_cols / exp2(ceil(route.levels / route.passes));
    return route;
}

void st_gpu_transform_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]) {
    const transform_route route = route_of(request, choice);
    char passes[16] = "";
    if (route.passes > 1) snprintf(passes, sizeof passes, "-%dpass", route.passes);
    snprintf(name, 64, "%s/fft%d%s%s%s", st_backend_name(caps->backend), choice->radix, route.times > 1 ? "-chirp" : "", passes,
             choice->mk == ST_MK_WARP ? "-lanes" : "");
}

/* The smallest unit of a memory access in bytes. */
enum { SECTOR = 32 };

/*
 * Returns the slowdown factor, at least 1, for accesses that use only part of a memory sector. These occur in multipass FFTs and on strided
 * lines. The penalty is only 30% of the wasted bytes: another workgroup soon needs the rest of the sector, and finds it in the cache.
 */
static double scattered(const st_rank_request *request, const st_choice *choice, const transform_route *route) {
    if (route->passes == 1 && request->col_stride == 1) return 1;
    const double neighbours = choice->mk == ST_MK_WARP ? 8 : 8 * fmax(1, route->tile);
    return neighbours < SECTOR ? 1 + 0.3 * (SECTOR / neighbours - 1) : 1;
}

double st_gpu_transform_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const transform_route route = route_of(request, choice);
    const double rows = (double)request->rows, numbers = rows * exp2(route.levels), dispatches = route.passes * route.times;
    if (rows == 0) return 0;
    const st_gpu_rates *rates = st_gpu_rates_of(caps);
    const int by_lanes = choice->mk == ST_MK_WARP;
    const double share = numbers / choice->segments, held = (double)choice->tile_cols * (by_lanes ? choice->wg / caps->lanes : 1);
    const double busy = fmin(1, fmax(1, share / held) / (double)st_caps_enough_groups(caps));
    /* If a batch of lines fits in half of the L2 cache, each dispatch reads the previous one's results from there, which is faster. */
    const double cached = dispatches > 1 && caps->l2_cache > 0 && 8 * share < (double)caps->l2_cache / 2 ? rates->cached_time : 1;
    const double exchanges = by_lanes ? 0 : 0.02 * route.levels, arithmetic = choice->radix == 2 ? 1.05 : 1;
    const double ns = 16 * numbers * dispatches * scattered(request, choice, &route) * cached / st_gpu_bandwidth(caps) * 1e9;
    return rates->launch_ns * dispatches * choice->segments + ns * (1 + exchanges) * arithmetic / busy;
}

/* ---- which Choices there are --------------------------------------------------------------------------------------------- */

static const int32_t tiles[] = {USUAL_TILE, 1024, 4096, 512};

enum { TILES = sizeof tiles / sizeof tiles[0], MOST_CANDIDATES = 2 * TILES + 5 };

static void add(const st_rank_request *request, const st_device_caps *caps, st_choice choice, st_choice *found, int32_t *count) {
    st_gpu_transform_normalise(request, caps, &choice, NULL);
    for (int32_t i = 0; i < *count; i++)
        if (memcmp(&found[i], &choice, sizeof choice) == 0) return;
    found[(*count)++] = choice;
}

void st_gpu_transform_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *best) {
    double least = HUGE_VAL;
    for (int32_t i = 0; i < 2 * TILES; i++) {
        st_choice choice = {.mk = i < TILES ? ST_MK_SHARED : ST_MK_WARP, .tile_cols = tiles[i % TILES]};
        st_gpu_transform_normalise(request, caps, &choice, NULL);
        const double ns = st_gpu_transform_estimate(request, &choice, caps);
        if (ns >= least) continue;
        least = ns;
        *best = choice;
    }
}

int32_t st_gpu_transform_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    st_choice found[MOST_CANDIDATES], best;
    int32_t count = 0;
    st_gpu_transform_fallback(request, caps, &best);
    add(request, caps, best, found, &count);
    for (int32_t i = 0; i < 2 * TILES; i++)
        add(request, caps, (st_choice){.mk = i < TILES ? ST_MK_SHARED : ST_MK_WARP, .tile_cols = tiles[i % TILES]}, found, &count);
    for (int32_t i = 0; i < 4; i++) {
        st_choice choice = best;
        if (i == 0) choice.radix = 2;
        if (i == 1) choice.wg *= 2;
        if (i > 1) choice.segments = i == 2 ? 2 : 8;
        add(request, caps, choice, found, &count);
    }
    for (int32_t i = 0; i < count && i < capacity; i++) choices[i] = found[i];
    return count;
}
