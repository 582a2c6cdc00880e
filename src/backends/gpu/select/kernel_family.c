/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kernel_family.c - composes the default programs for a geometric grid of shapes. */
#include "gpu/select/kernel_family.h"

#include <math.h>
#include <stdlib.h>

#include "base/min_max.h"
#include "gpu/check/probe_shapes.h"
#include "gpu/check/program_probe.h"
#include "gpu/select/fit.h"
#include "gpu_plan/planner.h"
#include "gpu_plan/substitutes.h"
#include "rank/request.h"

/* The grid has 2^-9 to 2^8 rows for each compute unit, in thirds of octaves, up to 2^28 columns in halves, and 2^11 ranks in whole ones. */
enum { FIRST_ROWS = -27, LAST_ROWS = 24, LAST_COLS = 56, MAX_K = 1 << 11, MAX_ELEMENTS = 1 << 30, MAX_OCTAVES = 32 };

/* Rows up to this length have many kernels of their own, which a service with longer ones rarely needs, and the reverse. */
enum { SHORT_ROW = 8192 };

enum { MAX_PROGRAMS = 4 * ST_GPU_FAMILY_KERNELS };

typedef struct listing {
    const st_gpu_family *family;
    st_gpu_variant *kernels;
    int32_t count, probed_count;
    uint64_t probed[MAX_PROGRAMS]; /* the hashes of the programs whose probes are listed */
    st_gpu_program program;
} listing;

/* Plans change at such powers and multiples, some only for a short stretch, so a size lies just beyond its point. */
static int64_t size_at(double octaves, int64_t unit) { return (int64_t)(exp2(octaves) * (double)unit) + 1; }

static int64_t octaves_between(int64_t size, int64_t other) { return llabs(llround(log2((double)size / (double)other))); }

static void set_default_choice(const st_gpu_family *family, st_plan *plan) {
    plan->hands_over = 0;
    st_gpu_fallback(&plan->request, &plan->caps, &plan->choice);
    if (family->counts_nan) st_gpu_plan_counting(plan);
    plan->choice = st_gpu_fit_to(plan, &family->opened.limits, 0);
}

bool st_gpu_family_of(const st_plan *plan, const st_gpu_opened *opened, const st_gpu_layout *layout, bool has_self_check,
                      st_gpu_family *family) {
    *family = (st_gpu_family){.plan = *plan, .opened = *opened, .has_self_check = has_self_check};
    family->layout = (st_gpu_layout){.row_stride = layout->row_stride,
                                     .col_stride = layout->col_stride,
                                     .indices_stride = layout->indices_stride,
                                     .has_list = layout->has_list,
                                     .has_lengths = layout->has_lengths};
    family->counts_nan = layout->quantiles != nullptr;
    if (family->counts_nan) family->quantiles = *layout->quantiles;
    set_default_choice(family, &family->plan);
    return layout->windows == nullptr && memcmp(&family->plan.choice, &plan->choice, sizeof plan->choice) == 0;
}

static void add_program(listing *list) {
    for (const st_gpu_step *step = list->program.steps; step < list->program.steps + list->program.count; step++) {
        int32_t i = 0;
        while (i < list->count && memcmp(&list->kernels[i], &step->variant, sizeof step->variant) != 0) i++;
        if (i == list->count && i < ST_GPU_FAMILY_KERNELS) list->kernels[list->count++] = step->variant;
    }
}

/* Adds what the self-check runs in place of the program, whose rows are too long for it. */
static void add_probes(listing *list, const st_plan *plan) {
    const uint64_t hash = st_program_hash(&list->program);
    for (int32_t i = 0; i < list->probed_count; i++)
        if (list->probed[i] == hash) return;
    if (list->probed_count == MAX_PROGRAMS) return;
    list->probed[list->probed_count++] = hash;

    const st_probed_selection selection = {.opened = &list->family->opened, .plan = *plan};
    st_kernel_set missing = {};
    st_kernel_set_add(&missing, &selection, plan->request.rows, &list->program);
    for (st_probe_shape shape; st_probe_shape_next(&selection, &missing, &list->program, &shape);) {
        const st_probed_selection probe = {.opened = selection.opened, .plan = shape.plan};
        st_kernel_set_add(&(st_kernel_set){}, &probe, shape.plan.request.rows, &list->program);
        add_program(list);
    }
}

/* A window keeps its width, and its relative place in the row. */
static void add_shape(listing *list, int64_t rows, int64_t cols, int64_t k) {
    const st_gpu_family *family = list->family;
    st_plan plan = family->plan;
    st_rank_request *request = &plan.request;
    if (k > cols) return;
    if (request->kind == ST_WINDOW) {
        request->lo = st_min_i64(llround((double)request->lo / (double)request->cols * (double)cols), cols - k);
        request->hi = request->lo + k;
    } else {
        request->k = k;
    }
    request->rows = rows;
    request->cols = cols;
    set_default_choice(family, &plan);
    if (plan.choice.mk != family->plan.choice.mk) return;

    st_gpu_row_quantiles quantiles = family->quantiles;
    quantiles.first_ranks[quantiles.window] = (uint32_t)request->lo;
    st_gpu_layout layout = family->layout;
    layout.output_rows = (uint64_t)rows;
    layout.quantiles = family->counts_nan ? &quantiles : nullptr;
    if (st_gpu_compose_some(request, &plan.choice, &family->opened, 0, &layout, &list->program) != ST_OK) return;
    add_program(list);
    if (family->has_self_check && cols > ST_PROBE_MAX_COLS) add_probes(list, &plan);
}

/* Adds the shapes whose most different size is `radius` octaves from that of the family's own. */
static void add_ring(listing *list, int64_t radius, const atomic_bool *is_canceled) {
    const st_rank_request *own = &list->family->plan.request;
    const int64_t width = st_request_width(own), units = st_caps_units(&list->family->plan.caps);
    for (int i = FIRST_ROWS; i <= LAST_ROWS && !atomic_load(is_canceled); i++) {
        const int64_t rows = size_at(i / 3.0, units);
        if (i > FIRST_ROWS && rows == size_at((i - 1) / 3.0, units)) continue;
        for (int j = 0; j <= LAST_COLS; j++) {
            const int64_t cols = size_at(j / 2.0, 1);
            const int64_t apart = st_max_i64(octaves_between(rows, own->rows), octaves_between(cols, own->cols));
            if (apart > radius || rows * cols > MAX_ELEMENTS || (cols <= SHORT_ROW) != (own->cols <= SHORT_ROW)) continue;
            if (own->kind == ST_WINDOW && apart == radius) add_shape(list, rows, cols, width);
            for (int64_t k = 1; k <= MAX_K && own->kind != ST_WINDOW; k *= 2)
                if (st_max_i64(apart, octaves_between(k, width)) == radius) add_shape(list, rows, cols, k);
        }
    }
}

int32_t st_gpu_family_kernels(const st_gpu_family *family, const atomic_bool *is_canceled, st_gpu_variant kernels[ST_GPU_FAMILY_KERNELS]) {
    listing list = {.family = family, .kernels = kernels};
    for (int radius = 0; radius <= MAX_OCTAVES && list.count < ST_GPU_FAMILY_KERNELS; radius++) add_ring(&list, radius, is_canceled);
    return list.count;
}
