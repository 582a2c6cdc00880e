/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_workgroup.c - chooses the threads per column and the elements per thread. */
#include "gpu/fft/fft_workgroup.h"

#include "gpu_plan/gpu_fft_model.h"

enum { NUMBER_BYTES = ST_TRANSFORM_NUMBER, MOST_HELD = ST_TRANSFORM_MOST_HELD };

static uint32_t power_at_most(uint32_t value) { return 1U << st_gpu_levels_of(value); }

static uint32_t clamp(uint32_t value, uint32_t low, uint32_t high) { return value < low ? low : value > high ? high : value; }

st_gpu_team st_gpu_team_of(const st_choice *choice, const st_gpu_limits *limits) {
    const uint32_t tile = power_at_most(clamp((uint32_t)choice->tile_cols, 1, UINT32_MAX));
    const uint32_t threads = power_at_most(clamp((uint32_t)choice->wg, 1, limits->invocations));
    if (choice->mk == ST_MK_WARP && limits->lanes >= 2) {
        const uint32_t held = clamp(tile / limits->lanes, 2, MOST_HELD);
        return (st_gpu_team){.threads = threads < limits->lanes ? limits->lanes : threads,
                             .lanes = limits->lanes,
                             .held = held,
                             .levels = st_gpu_levels_of(held * limits->lanes)};
    }
    const uint32_t room = power_at_most(limits->shared_bytes / NUMBER_BYTES), most = power_at_most(limits->invocations) * MOST_HELD;
    const uint32_t fitted = clamp(tile, 2, room < most ? room : most), fewest = (fitted + MOST_HELD - 1) / MOST_HELD;
    st_gpu_team team = {.threads = clamp(threads, fewest, fitted / 2), .held = 2, .levels = st_gpu_levels_of(fitted)};
    while (team.threads * team.held < fitted) team.held *= 2;
    return team;
}
