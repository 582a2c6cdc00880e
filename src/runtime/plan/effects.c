/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* effects.c - the lines of docs/tuning/kernel-configuration.md, filled in for one plan. */
#include "plan/effects.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "device/caps.h"
#include "device/choice_fields.h"
#include "gpu_plan/gpu_matmul_model.h"
#include "gpu_plan/substitutes.h"
#include "rank/kinds.h"
#include "rank/request.h"

static void say(char line[96], const char *format, ...) __attribute__((format(printf, 2, 3)));

static void say(char line[96], const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, 96, format, arguments);
    va_end(arguments);
}

static const char *cpu_family(const st_choice *choice) {
    switch (choice->mk) {
        case ST_MK_BITONIC: return "sorting networks: one short row per SIMD lane; long rows in merged chunks";
        case ST_MK_WARP: return "threshold filter, with a first threshold from block extrema or a sample";
        case ST_MK_RADIX: return "radix select: a histogram of leading digits locates the wanted ranks";
        default: break;
    }
    if (choice->mkd == ST_MKD_HEAP) return "a heap of the best elements, whose root is the threshold";
    return "threshold filter: pruning a full candidate buffer tightens the threshold";
}

/* Fields that mean the same everywhere; 0 where the backend has the word. */
static int shared_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    const int middle = plan->request.kind == ST_MIDK || plan->request.kind == ST_WINDOW;
    const int bottom = plan->request.kind == ST_BOTTOMK;
    const int32_t value = st_choice_get(&plan->choice, field);
    switch (field) {
        case ST_FIELD_MIDK:
        case ST_FIELD_BOTTOMK:
            *active = field == ST_FIELD_MIDK ? middle : bottom;
            if (!*active)
                say(line, "no effect: only for %s", field == ST_FIELD_MIDK ? "midk and windows" : "bottomk");
            else if (value == 0)
                say(line, "unset: use_2ce applies");
            else
                say(line, "%s, overriding use_2ce", value == 2 ? "two passes" : "one pass");
            return 1;
        case ST_FIELD_USE_2CE:
            if ((middle ? plan->choice.midk : bottom ? plan->choice.bottomk : 0) == 0) return 0;
            say(line, "no effect: %s overrides it", middle ? "midk" : "bottomk");
            return 1;
        case ST_FIELD_TILE_COLS:
        case ST_FIELD_RADIX:
        case ST_FIELD_SEGMENTS: say(line, "no effect: only for FFTs"); return 1;
        default: return 0;
    }
}

static void cpu_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    const st_choice *choice = &plan->choice;
    const int collects = choice->mk == ST_MK_WARP || (choice->mk == ST_MK_SHARED && (choice->mkd == ST_MKD_AUTO || choice->mkd == ST_MKD_FILTER));
    const int blocks = collects || (choice->mk == ST_MK_SHARED && choice->mkd == ST_MKD_HEAP);
    *active = 1;
    switch (field) {
        case ST_FIELD_MK: say(line, "%s", cpu_family(choice)); return;
        case ST_FIELD_MKD: say(line, "strategy %s of the family %s", st_mkd_name(choice->mkd), st_mk_name(choice->mk)); return;
        case ST_FIELD_USE_2CE:
            if (strstr(plan->kernel, "-split") != NULL)
                say(line, "one row at a time, split into %d chunks", choice->wg);
            else
                say(line, "one pass: each row is processed by one thread");
            return;
        case ST_FIELD_WG:
            *active = choice->use_2ce;
            say(line, *active ? "chunks per row" : "no effect: rows are not split");
            return;
        case ST_FIELD_KL:
            *active = collects;
            say(line, *active ? "candidate buffer size: %d times the ranks kept" : "no effect in this family", choice->kl);
            return;
        case ST_FIELD_CTILE:
            *active = blocks;
            say(line, *active ? "columns between threshold checks" : "no effect in this family");
            return;
        default:
            *active = 0;
            say(line, "no effect on a CPU");
            return;
    }
}

static void gpu_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    static const char none[] = "no effect";
    st_gpu_explain(&plan->request, &plan->choice, &plan->caps, field, line);
    *active = strncmp(line, none, sizeof none - 1) != 0;
}

/* What st_transform_describe writes behind the radix. */
static int goes_by(const st_plan *plan, const char *way) { return strstr(plan->kernel, way) != NULL; }

static void transform_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    const st_choice *choice = &plan->choice;
    *active = 1;
    switch (field) {
        case ST_FIELD_MK:
            say(line, choice->mk == ST_MK_WARP ? "several transforms at a time, one per SIMD lane"
                                               : "one transform at a time, vectorized along its length");
            return;
        case ST_FIELD_WG: say(line, choice->wg > 1 ? "threads per transform" : "each transform is computed by one thread"); return;
        case ST_FIELD_TILE_COLS:
            say(line, goes_by(plan, "halves") ? "elements kept on chip; this length takes two passes"
                                              : "elements kept on chip, of one or more transforms");
            return;
        case ST_FIELD_RADIX: say(line, "radix-%d butterflies for the power-of-two factor of the length", choice->radix); return;
        case ST_FIELD_SEGMENTS: say(line, "batch segments per thread"); return;
        default:
            *active = 0;
            say(line, "no effect on FFTs");
            return;
    }
}

static void gpu_transform_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    const st_choice *choice = &plan->choice;
    *active = 1;
    switch (field) {
        case ST_FIELD_MK:
            say(line, "threads exchange data through %s", choice->mk == ST_MK_WARP ? "a subgroup's registers" : "shared memory");
            return;
        case ST_FIELD_WG: say(line, "threads per workgroup"); return;
        case ST_FIELD_TILE_COLS:
            say(line, goes_by(plan, "pass") ? "elements kept on chip; this length takes several dispatches"
                                            : "elements kept on chip, of one or more transforms");
            return;
        case ST_FIELD_SEGMENTS: say(line, "batch segments, dispatched separately"); return;
        default: transform_effect(plan, field, line, active); return;
    }
}

static void matmul_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    const st_choice *choice = &plan->choice;
    const int32_t side = st_matmul_side(choice->wg, choice->kl);
    *active = field != ST_FIELD_MK && st_choice_get(choice, field) != 0;
    if (st_matmul_is_thin(plan->request.rows, plan->request.cols, plan->request.k))
        say(line, "no effect: a thin product runs as a reduction, without a tile");
    else if (field == ST_FIELD_WG)
        say(line, "threads per workgroup, which computes a tile of %d x %d results", side, side);
    else if (field == ST_FIELD_KL)
        say(line, "each thread keeps %d x %d sums in registers", choice->kl, choice->kl);
    else if (field == ST_FIELD_CTILE)
        say(line, "terms staged in shared memory at a time");
    else
        say(line, "no effect on matmul");
}

static void handed_over_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    const st_choice running = st_gpu_running_choice(plan);
    *active = field == ST_FIELD_MK || field == ST_FIELD_MKD;
    if (field == ST_FIELD_MK)
        st_gpu_explain(&plan->request, &running, &plan->caps, field, line);
    else if (field == ST_FIELD_MKD)
        say(line, "strategy %s, which hands over to the filter", st_mkd_name(plan->choice.mkd));
    else
        say(line, "no effect: the filter runs with its own sizes");
}

void st_choice_effect(const st_plan *plan, int32_t field, char line[96], int32_t *active) {
    *active = 0;
    if (plan->caps.backend == ST_BACKEND_CALLER)
        say(line, "the registered backend decides");
    else if (st_is_matmul(plan->request.kind))
        matmul_effect(plan, field, line, active);
    else if (plan->request.kind == ST_FFT && st_is_gpu(plan->caps.backend))
        gpu_transform_effect(plan, field, line, active);
    else if (plan->request.kind == ST_FFT)
        transform_effect(plan, field, line, active);
    else if (st_gpu_hands_over(plan))
        handed_over_effect(plan, field, line, active);
    else if (shared_effect(plan, field, line, active))
        return;
    else if (st_is_gpu(plan->caps.backend))
        gpu_effect(plan, field, line, active);
    else
        cpu_effect(plan, field, line, active);
}
