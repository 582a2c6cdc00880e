/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * kernel_texts.c - the C++ of kernels as NVRTC gets it: what random requests and Choices need on a CUDA device, each text once.
 *
 *     kernel_texts FOLDER COUNT [SEED [LANES]]      writes COUNT files NUMBER-KERNEL-BITS.cu; of those by hand the name ends in "-hand"
 *     kernel_texts FOLDER kinds [SEED [LANES]]      writes one of each kind of kernel, those of bands, views and transforms too
 *     kernel_texts FOLDER wgsl [SEED [LANES]]       the same as .wgsl files, for an AMD GPU under WebGPU
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "device/caps.h"
#include "gpu/band/band_program.h"
#include "gpu/fft/fft_program.h"
#include "gpu/select/merge_program.h"
#include "gpu/select/quantile_program.h"
#include "gpu/view/view_program.h"
#include "gpu_plan/gpu_program.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/planner.h"
#include "rank/request.h"
#include "simt/kernel_source.h"
#include "spectral/fft_request.h"

enum { MOST_TEXTS = 4096, MOST_BYTES = 1 << 20, MOST_TRIES = 20000, LONG_ROW = 1 << 24 };

static uint64_t random_state;
static uint32_t lanes = 32;
static int is_wgsl, is_translated;

static uint32_t random_below(uint32_t end) {
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)((random_state >> 33) % end);
}

/* Of shapes as people rank them: short rows, long ones, and few that are very long. */
static st_rank_request random_request(void) {
    static const uint32_t cols[] = {100, 128, 1000, 4096, 50257, 65536, 1 << 20, 1 << 24};
    const uint32_t of = cols[random_below(8)], most = of < 4096 ? of : 4096, rows = of < 1000 ? 1 << 17 : of <= 65536 ? 4096 : 64;
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK + (int32_t)random_below(3), 1 + random_below(rows), of,
                         1 + random_below(random_below(2) ? 64 : most));
    request.dtype = ST_F32 + (int32_t)random_below(12);
    request.order = random_below(4) == 0 ? ST_UNSORTED : ST_SORTED;
    request.nan_rule = random_below(8) == 0 ? ST_NAN_ERROR : ST_NAN_GREATEST;
    return request;
}

static uint32_t shared_bytes(void) { return is_wgsl ? 64 << 10 : 48 << 10; }

/* WebGPU does not report compute units. */
static uint32_t compute_units(void) { return is_wgsl ? 0 : 132; }

static st_gpu_limits limits_of(uint64_t binding_bytes) {
    return (st_gpu_limits){.binding_bytes = binding_bytes,
                           .invocations = 1024,
                           .shared_bytes = shared_bytes(),
                           .groups = 65535,
                           .lanes = lanes,
                           .units = compute_units(),
                           .offset_alignment = 256,
                           .backend = is_wgsl || is_translated ? 0 : ST_BACKEND_CUDA};
}

/* A program for packed rows, of which a binding holds so many bytes. */
static int compose_rows(st_rank_request request, uint64_t binding_bytes, st_gpu_program *program) {
    const st_gpu_limits limits = limits_of(binding_bytes);
    st_device_caps caps = is_wgsl ? st_caps_wgpu((int32_t)lanes, 1, 1024) : st_caps_cuda((int32_t)lanes, 1024);
    caps.compute_units = (int32_t)compute_units();
    caps.shared_mem = shared_bytes();
    st_choice choices[64];
    const int32_t count = st_gpu_candidates(&request, &caps, choices, 64);
    const uint64_t size = (uint64_t)st_dtype_size(request.dtype), rows = (uint64_t)request.rows, cols = (uint64_t)request.cols;
    const uint64_t width = (uint64_t)st_request_width(&request);
    const st_gpu_layout layout = {.input_bytes = (rows * cols * size + 3) / 4 * 4,
                                  .values_bytes = (rows * width * size + 3) / 4 * 4,
                                  .indices_bytes = rows * width * 8,
                                  .row_stride = (int64_t)cols,
                                  .col_stride = 1,
                                  .values_stride = width,
                                  .indices_stride = width,
                                  .output_rows = rows};
    request.row_stride = request.cols;
    request.col_stride = 1;
    return st_gpu_compose(&request, &choices[random_below((uint32_t)count)], &limits, &layout, program) == ST_OK;
}

static int random_program(st_gpu_program *program) { return compose_rows(random_request(), UINT32_MAX & ~255u, program); }

/* ---- what random requests do not need ------------------------------------------------------------------------------- */

static int compose_band(int32_t two_passes, st_gpu_program *program) {
    enum { ROWS = 3, COLS = 9000, FOUND = 100 };
    const float bounds[] = {0, 1};
    const st_gpu_limits limits = limits_of(UINT32_MAX & ~255u);
    const st_gpu_layout layout = {.input_bytes = ROWS * COLS * 4,
                                  .values_bytes = FOUND * 4,
                                  .indices_bytes = FOUND * 8,
                                  .row_stride = COLS,
                                  .col_stride = 1,
                                  .output_rows = ROWS};
    st_band_request request;
    st_band_request_init(&request, ST_F32, ROWS, COLS, &bounds[0], &bounds[1]);
    return st_gpu_compose_band(&request, two_passes, &limits, &layout, FOUND, program) == ST_OK;
}

static int compose_view(st_gpu_program *program) {
    const int64_t extents[] = {7, 100};
    const st_gpu_limits limits = limits_of(UINT32_MAX & ~255u);
    st_view view;
    st_view_init(&view, 2, extents);
    return st_gpu_compose_view(&view, 0, 700, 100, ST_OUT_INDICES | ST_OUT_VALUES, &limits, program) == ST_OK;
}

/* Real lines of so many numbers, which threads exchange by registers (ST_MK_WARP) or by shared memory. */
static int compose_transform(int64_t length, int32_t mk, st_gpu_program *program) {
    const int64_t extents[] = {5, length};
    const st_gpu_limits limits = limits_of(UINT32_MAX & ~255u);
    const st_choice choice = {.mk = mk, .wg = 256, .tile_cols = 2048, .radix = 4, .segments = 1};
    const st_gpu_transform_layout layout = {.input_bytes = 20 * (uint64_t)length, .values_bytes = 40 * ((uint64_t)length / 2 + 1)};
    st_fft_request given, request;
    int64_t lines;
    st_fft_request_init(&given, ST_FFT_REAL, ST_F32, 2, extents);
    return st_fft_request_check(&given, &request, &lines) == ST_OK &&
           st_gpu_compose_transform(&request, &choice, &limits, &layout, program) == ST_OK;
}

/* A row that no binding holds, so that its values are picked in the end. */
static int compose_long_row(st_gpu_program *program) {
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, 1, 1 << 22, 8);
    return compose_rows(request, 8 << 20, program);
}

/* The median of a stack of images, with one thread for each pixel. */
static int compose_stack(uint32_t frames, st_dtype dtype, int has_offsets_64, st_gpu_program *program) {
    enum { PIXELS = 1 << 19 };
    const st_gpu_limits limits = limits_of(UINT32_MAX & ~255u);
    const st_choice choice = {.mk = ST_MK_BITONIC, .wg = 128};
    const st_gpu_layout layout = {.input_bytes = (uint64_t)PIXELS * frames * 8,
                                  .values_bytes = (uint64_t)PIXELS * 8,
                                  .indices_bytes = (uint64_t)PIXELS * 8,
                                  .row_stride = 1,
                                  .col_stride = PIXELS,
                                  .values_stride = 1,
                                  .indices_stride = 1,
                                  .output_rows = PIXELS,
                                  .has_offsets_64 = has_offsets_64};
    st_rank_request request;
    st_rank_request_init(&request, ST_MIDK, PIXELS, frames, 1);
    request.dtype = dtype;
    return st_gpu_compose(&request, &choice, &limits, &layout, program) == ST_OK;
}

/* Radix select or sort of one long row by many workgroups. */
static int compose_wide(int64_t width, const st_gpu_windows *windows, st_gpu_program *program) {
    const st_gpu_limits limits = limits_of(UINT32_MAX & ~255u);
    const st_choice choice = {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 512, .tile = 2048, .ctile = 2048};
    const st_gpu_layout layout = {.input_bytes = (uint64_t)LONG_ROW * 4,
                                  .values_bytes = (uint64_t)LONG_ROW * 4,
                                  .indices_bytes = (uint64_t)LONG_ROW * 8,
                                  .col_stride = 1,
                                  .output_rows = 1,
                                  .windows = windows};
    st_rank_request request;
    st_rank_request_init(&request, ST_WINDOW, 1, LONG_ROW, 0);
    request.hi = width;
    return st_gpu_compose(&request, &choice, &limits, &layout, program) == ST_OK;
}

/* The filter's family as it serves a batch that fills the device. */
static int compose_filter(uint32_t cols, int32_t order, st_gpu_program *program) {
    enum { ROWS = 512, K = 1024 };
    const st_gpu_limits limits = limits_of(UINT32_MAX & ~255u);
    const st_choice choice = {.mk = ST_MK_SHARED, .wg = 256, .tile = 4096, .ctile = 2048};
    const st_gpu_layout layout = {.input_bytes = (uint64_t)ROWS * cols * 4,
                                  .values_bytes = (uint64_t)ROWS * K * 4,
                                  .indices_bytes = (uint64_t)ROWS * K * 8,
                                  .row_stride = cols,
                                  .col_stride = 1,
                                  .values_stride = K,
                                  .indices_stride = K,
                                  .output_rows = ROWS};
    st_rank_request request;
    st_rank_request_init(&request, ST_TOPK, ROWS, cols, K);
    request.order = order;
    return st_gpu_compose(&request, &choice, &limits, &layout, program) == ST_OK;
}

static int other_program(int number, st_gpu_program *program) {
    switch (number) {
        case 0: return compose_filter(65536, ST_SORTED, program);
        case 1: return compose_band(1, program);
        case 2: return compose_view(program);
        case 3: return compose_transform(2048, ST_MK_SHARED, program);
        case 4: return compose_transform(1 << 20, ST_MK_WARP, program);
        case 5: return compose_transform(1000, ST_MK_SHARED, program);
        case 6: return compose_long_row(program);
        case 7: program->steps[0].variant = st_gpu_merge_variant(ST_BF16); return (int)(program->count = 1);
        case 8: return compose_stack(32, ST_F64, !is_wgsl, program);
        case 9: return compose_wide(LONG_ROW, NULL, program);
        case 10: return compose_wide(2, &(st_gpu_windows){.count = 2, .first_ranks = {0, LONG_ROW / 2}}, program);
        case 11: program->steps[0].variant = st_gpu_interpolation_variant(); return (int)(program->count = !is_wgsl); /* no WGSL */
        case 12: return compose_band(0, program);
        case 13: return compose_stack(128, ST_F32, 0, program);
        case 14: program->steps[0].variant = st_simt_copy_variant(); return (int)(program->count = !is_wgsl);
        case 15: return compose_filter(8192, ST_UNSORTED, program);
        default: return random_program(program);
    }
}

/* ---- files ---------------------------------------------------------------------------------------------------------- */

static int save(const char *folder, int number, const st_gpu_variant *variant) {
    static char wgsl[MOST_BYTES], cpp[MOST_BYTES];
    st_gpu_text text = st_gpu_write(variant, wgsl, sizeof wgsl);
    if (text.status == ST_OK && !is_wgsl) text = st_simt_source(&text, cpp, sizeof cpp);
    if (text.status != ST_OK) {
        fprintf(stderr, "%s: %s\n", variant->kernel->name, st_last_message());
        return 0;
    }
    char path[4096];
    snprintf(path, sizeof path, "%s/%04d-%s-%u%s.%s", folder, number, variant->kernel->name, variant->bits,
             variant->kernel->handwritten != NULL ? "-hand" : "", is_wgsl ? "wgsl" : "cu");
    FILE *file = fopen(path, "w");
    if (file == NULL) return 0;
    const int whole = fwrite(text.bytes, 1, text.length, file) == text.length;
    return fclose(file) == 0 && whole;
}

static int save_random(const char *folder, int wanted) {
    static st_gpu_program program;
    static st_gpu_variant seen[MOST_TEXTS];
    for (int found = 0; found < wanted;) {
        if (!random_program(&program)) continue;
        for (uint32_t i = 0; i < program.count && found < wanted; i++) {
            int known = 0;
            for (int j = 0; j < found && !known; j++) known = memcmp(&seen[j], &program.steps[i].variant, sizeof seen[j]) == 0;
            if (known) continue;
            seen[found] = program.steps[i].variant;
            if (!save(folder, found++, &program.steps[i].variant)) return 0;
        }
    }
    return 1;
}

/* Each kernel once. tests/support/gpu_kernels.py knows which there are. */
static int save_kinds(const char *folder) {
    static st_gpu_program program;
    static const st_gpu_kernel *seen[MOST_TEXTS];
    int found = 0;
    for (int turn = 0; turn < MOST_TRIES; turn++) {
        is_translated = turn % 2;
        if (!other_program(turn, &program)) continue;
        for (const st_gpu_step *step = program.steps; step < program.steps + program.count; step++) {
            int at = 0;
            while (at < found && seen[at] != step->variant.kernel) at++;
            seen[at] = step->variant.kernel;
            if (at == found && !save(folder, found++, &step->variant)) return 0;
        }
    }
    return 1;
}

int main(int count, char **words) {
    is_wgsl = count > 2 && strcmp(words[2], "wgsl") == 0;
    const int kinds = is_wgsl || (count > 2 && strcmp(words[2], "kinds") == 0), wanted = count > 2 ? atoi(words[2]) : 0;
    if (count > 4) lanes = (uint32_t)atoi(words[4]);
    if ((!kinds && (wanted < 1 || wanted > MOST_TEXTS)) || (lanes != 32 && lanes != 64)) {
        fprintf(stderr, "usage: kernel_texts FOLDER COUNT|kinds|wgsl [SEED [LANES]], COUNT up to %d, LANES 32 or 64\n", MOST_TEXTS);
        return 2;
    }
    random_state = count > 3 ? strtoull(words[3], NULL, 10) : 1;
    return !(kinds ? save_kinds(words[1]) : save_random(words[1], wanted));
}
