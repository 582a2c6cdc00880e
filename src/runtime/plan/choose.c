/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* choose.c - a Choice from four numbers: by the table that was built in, else by the conservative chooser. */
#include "plan/choose.h"

#include <stddef.h>
#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "device/choice_fields.h"
#include "gpu_plan/planner.h"
#include "rank/request.h"
#include "table/table.h"

#ifdef ST_TABLE_HEADER
#define st_table_find built_in_number /* table/table.h has another function of this name */
#include ST_TABLE_HEADER

/* Gets the Choice of an entry by its number, and returns that number; 0 stands for no entry. */
static int32_t take(int32_t number, st_choice *choice) {
    st_table_choice found;
    if (st_table_take(number, &found) == 0) return 0;
    *choice = (st_choice){found.mk,    found.mkd,  found.use_2ce, found.wg,        found.kl,    found.ch,      found.tile,
                          found.ctile, found.midk, found.bottomk, found.tile_cols, found.radix, found.segments};
    return number;
}

static int32_t built_in(int32_t kind, int64_t rows, int64_t cols, int64_t k, int32_t sg, st_choice *choice) {
    return take(kind == ST_MIDK ? st_table_find_midk(rows, cols, k, sg) : built_in_number(rows, cols, k, sg), choice);
}
#else
static int32_t built_in(int32_t kind, int64_t rows, int64_t cols, int64_t k, int32_t sg, st_choice *choice) {
    (void)kind, (void)rows, (void)cols, (void)k, (void)sg, (void)choice;
    return 0;
}
#endif

#ifdef st_table_entries
/* Whether an entry applies to a request, apart from its columns and k. */
static int suits(const st_table_key *key, const st_rank_request *request, const char *backend, const st_device_caps *caps) {
#ifdef st_table_has_limits /* headers of 0.3.0 lack these fields */
    if (!st_rows_within(request->rows, key->rows_min, key->rows_max) || (key->exact_dtype && key->dtype != request->dtype)) return 0;
    if (key->contiguous && !st_is_contiguous_request(request)) return 0;
#if st_table_has_limits >= 2 /* and those of 0.5.0 this one */
    if (key->is_measured && request->order != ST_SORTED) return 0;
#endif
#endif
    return key->sg == caps->subgroup && (key->kind == 0 || key->kind == request->kind) &&
           (key->bits == 0 || key->bits == 8 * st_dtype_size(request->dtype)) && (key->threads == 0 || key->threads == request->threads) &&
           (key->backend[0] == '\0' ? st_is_gpu(caps->backend) : strcmp(key->backend, backend) == 0);
}

static int applies(const st_table_key *key, const st_rank_request *request, const char *backend, const st_device_caps *caps) {
    const int64_t k = st_request_width(request);
    return request->cols >= key->cols_min && request->cols <= key->cols_max && k >= key->k_min && k <= key->k_max &&
           suits(key, request, backend, caps);
}

int st_built_in_is_constant(const st_rank_request *least, const st_rank_request *most, const char *backend, const st_device_caps *caps) {
    for (int32_t number = 1; number <= st_table_entries; number++) {
        const st_table_key *key = st_table_key_of(number);
        if (st_area_cuts(key->cols_min, key->cols_max, key->k_min, key->k_max, least, most) && suits(key, least, backend, caps)) return 0;
    }
    return 1;
}

/* The same order of preference as in an installed table. A linear search is fast enough, because plans are cached. */
int st_built_in_find(const st_rank_request *resolved, const char *backend, const st_device_caps *caps, st_table_entry *entry) {
    const int64_t rows = st_table_rows_of(resolved);
    int32_t best = 0;
    if (resolved->kind == ST_FFT && resolved->col_stride != 1) return 0; /* FFTs are measured on contiguous data */
    for (int32_t number = 1; number <= st_table_entries; number++) {
        const st_table_key *key = st_table_key_of(number), *held = st_table_key_of(best);
        if (!applies(key, resolved, backend, caps) || !st_entry_reaches(key->kind, key->rows, resolved)) continue;
        const int nearer = best == 0 ? -1 : st_rows_nearer(rows, key->rows, held->rows);
        if (nearer < 0 || (nearer == 0 && (key->dtype == resolved->dtype || held->dtype != resolved->dtype))) best = number;
    }
    const st_table_key *key = st_table_key_of(best);
    *entry = (st_table_entry){.number = best, .decided = (uint32_t)key->decided, .gain = key->gain_millionths * 1e-6};
    return take(best, &entry->choice) != 0;
}
#else
/* A header without a list of its entries has nothing for the CPU. */
int st_built_in_is_constant(const st_rank_request *least, const st_rank_request *most, const char *backend, const st_device_caps *caps) {
    (void)least, (void)most, (void)backend, (void)caps;
    return 1;
}

/* Headers of 0.2.0 and earlier cover only 32-bit selections, name no backend, and write a field that an entry omits as 0. */
int st_built_in_find(const st_rank_request *resolved, const char *backend, const st_device_caps *caps, st_table_entry *entry) {
    st_choice choice;
    (void)backend;
    if (!st_is_gpu(caps->backend) || resolved->kind > ST_BOTTOMK || st_dtype_size(resolved->dtype) != 4) return 0;
    const int32_t number = built_in(resolved->kind, resolved->rows, resolved->cols, resolved->k, caps->subgroup, &choice);
    if (number == 0) return 0;
    *entry = (st_table_entry){.number = number, .decided = 1u << ST_FIELD_MK, .choice = choice};
    for (int32_t field = 0; field < ST_FIELDS; field++) entry->decided |= (uint32_t)(st_choice_get(&choice, field) != 0) << field;
    return 1;
}
#endif

static st_status choose(int32_t kind, int64_t rows, int64_t cols, int64_t k, int32_t sg, st_choice *choice) {
    ST_PLAIN_FLOATS;
    st_rank_request request, resolved;
    if (choice == NULL) return st_fail(ST_E_ARGUMENT, "choice is NULL");
    if (sg != 0 && sg != 1) return st_fail(ST_E_ARGUMENT, "sg is %d; use 0 or 1", sg);
    st_rank_request_init(&request, kind, rows, cols, k);
    const st_status status = st_request_check(&request, 1, &resolved);
    if (status != ST_OK) return status;
    const st_device_caps caps = st_caps_wgpu(32, sg, 256);
    if (!built_in(kind, rows, cols, k, sg, choice)) st_gpu_fallback(&resolved, &caps, choice);
    st_choice_apply_common_rules(&resolved, choice, NULL);
    st_gpu_normalise(&resolved, &caps, choice, NULL);
    return ST_OK;
}

st_status st_choose(int64_t rows, int64_t cols, int64_t k, int32_t sg, st_choice *choice) {
    return choose(ST_TOPK, rows, cols, k, sg, choice);
}

st_status st_choose_midk(int64_t rows, int64_t cols, int64_t k, int32_t sg, st_choice *choice) {
    return choose(ST_MIDK, rows, cols, k, sg, choice);
}
