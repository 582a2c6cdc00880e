/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_special_values.c - every family of GPU kernels, on rows whose window ends between two special values.
 *
 * A row has two values: the second fills as many columns as the window's end, spread evenly, and the first all others, with column 0.
 * Each pair comes in both orders. So a kernel returns other columns if it ties values that differ, such as NaN and infinity, or if it
 * separates values that are equal, such as the two zeros.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "gpu_plan/kernel.h"
#include "gpu_ranks.h"

/* Magnitudes, to which MINUS adds the sign. FIRST_NAN has the bits that follow infinity's, and LAST_NAN has all bits set. */
enum { ZERO, SMALLEST, LARGEST, INFINITE, FIRST_NAN, LAST_NAN, MINUS = 8 };

static const int pairs[][2] = {{INFINITE, FIRST_NAN},
                               {INFINITE, MINUS | FIRST_NAN},
                               {MINUS | INFINITE, FIRST_NAN},
                               {MINUS | INFINITE, MINUS | FIRST_NAN},
                               {FIRST_NAN, MINUS | FIRST_NAN},
                               {FIRST_NAN, LAST_NAN},
                               {LAST_NAN, MINUS | LAST_NAN},
                               {LARGEST, INFINITE},
                               {MINUS | LARGEST, MINUS | INFINITE},
                               {ZERO, MINUS | ZERO},
                               {MINUS | ZERO, SMALLEST},
                               {ZERO, MINUS | SMALLEST}};

enum { ROWS = 2 * sizeof pairs / sizeof pairs[0] };

static uint64_t bits_of(st_dtype dtype, int special) {
    static const int fraction_bits[] = {[ST_F32] = 23, [ST_F64] = 52, [ST_F16] = 10, [ST_BF16] = 7};
    const uint64_t sign = 1ULL << (8 * st_dtype_size(dtype) - 1), infinity = sign - (1ULL << fraction_bits[dtype]);
    const uint64_t magnitudes[] = {0, 1, infinity - 1, infinity, infinity + 1, sign - 1};
    return magnitudes[special & ~MINUS] | (special & MINUS ? sign : 0);
}

static void fill_pairs(const st_rank_request *request, void *input) {
    const int64_t cols = request->cols, seconds = request->hi < cols ? request->hi : cols / 2, size = st_dtype_size(request->dtype);
    for (int64_t row = 0; row < ROWS; row++) {
        const uint64_t values[] = {bits_of(request->dtype, pairs[row / 2][row % 2]), bits_of(request->dtype, pairs[row / 2][1 - row % 2])};
        for (int64_t col = 0; col < cols; col++)
            memcpy((char *)input + (row * cols + col) * size, &values[(col + 1) * seconds / cols - col * seconds / cols], (size_t)size);
    }
}

/* NARROW: the kernel takes no 64-bit keys. BY_HAND: CUDA and HIP have a hand-written kernel too. SLOW: only float32 runs. */
enum { UNSORTED = 1, NARROW = 2, BY_HAND = 4, WARPS = 8, SLOW = 16 };

static const struct family {
    const char *kernel;
    st_choice choice;
    int cols, lo, hi, features;
} families[] = {
    {"filter", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 64}, 300, 0, 90, 0},
    {"filter", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 64}, 5003, 0, 20, 0}, /* with a sample */
    {"held_row", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 32}, 255, 0, 90, UNSORTED | NARROW},
    {"held_ranks", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 32}, 255, 126, 128, NARROW},
    {"team_row", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 32}, 100, 0, 7, NARROW},
    {"reduction", {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 32}, 1100, 0, 1, 0},
    {"heap", {.mk = ST_MK_SHARED, .mkd = ST_MKD_HEAP, .wg = 64}, 300, 0, 9, 0},
    {"kway", {.mk = ST_MK_SHARED, .mkd = ST_MKD_KWAY, .wg = 64}, 300, 0, 9, 0},
    {"queue_heap", {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_HEAP, .wg = 32, .kl = 1}, 300, 0, 9, WARPS},
    {"queue_bitonic", {.mk = ST_MK_WARP, .mkd = ST_MKD_WARP_BITONIC, .wg = 32, .kl = 1}, 300, 0, 9, WARPS},
    {"bitonic", {.mk = ST_MK_BITONIC, .wg = 64}, 150, 0, 40, 0},
    {"network", {.mk = ST_MK_BITONIC, .wg = 256}, 9, 4, 5, BY_HAND},
    {"bisection", {.mk = ST_MK_BITONIC, .wg = 64}, 40, 19, 20, NARROW},
    {"radix vector_radix", {.mk = ST_MK_RADIX, .wg = 64}, 300, 100, 120, BY_HAND},
    {"wide_collect", {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 64, .tile = 256, .ctile = 256}, 8209, 4100, 4102, BY_HAND | SLOW},
    {"sort_scatter", {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 64, .tile = 256, .ctile = 256}, 6007, 0, 6007, SLOW},
};

/* The rule for NaN and the direction are arguments of a kernel, so they cost no compilation. */
static void check_family(st_context *context, const char *device, const struct family *family, st_dtype dtype, int is_translated) {
    st_gpu_case gpu_case = st_gpu_case_of(ROWS, family->cols, family->lo, family->hi);
    gpu_case.request.dtype = dtype;
    gpu_case.request.order = family->features & UNSORTED ? ST_UNSORTED : ST_SORTED;
    gpu_case.limits = family->features & WARPS ? &st_cuda_gpu : &st_minimum_gpu;
    gpu_case.choice = &family->choice;
    gpu_case.fill = fill_pairs;
    gpu_case.translated = is_translated;
    for (int32_t rule = 0; rule < ST_NAN_ERROR; rule++)
        for (int32_t descending = 0; descending < 2; descending++) {
            gpu_case.request.nan_rule = rule;
            gpu_case.request.descending = descending;
            if (family->lo == 0) { /* heaps and queues serve no other kinds */
                gpu_case.request.kind = descending ? ST_TOPK : ST_BOTTOMK;
                gpu_case.request.k = family->hi;
            }
            if (st_gpu_dispatches_of(st_gpu_case_check(context, device, &gpu_case), family->kernel) == 0)
                fail_msg("family %d of %s does not run %s", (int)(family - families), st_dtype_name(dtype), family->kernel);
        }
}

void st_check_special_values(st_context *context, const char *device, int has_warps) {
    static const st_dtype dtypes[] = {ST_F32, ST_F16, ST_BF16, ST_F64};
    for (const struct family *family = families; family < families + sizeof families / sizeof families[0]; family++)
        for (size_t i = 0; i < sizeof dtypes / sizeof dtypes[0]; i++) {
            if ((family->features & WARPS && !has_warps) || (family->features & NARROW && dtypes[i] == ST_F64)) continue;
            if (family->features & SLOW && dtypes[i] != ST_F32) continue;
            check_family(context, device, family, dtypes[i], 1);
            if (family->features & BY_HAND && has_warps) check_family(context, device, family, dtypes[i], 0);
        }
}
