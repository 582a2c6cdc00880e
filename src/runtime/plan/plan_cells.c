/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* plan_cells.c - finds a request's cell, and decides or recalls its Choice; see plan_cells.h. */
#include "plan/plan_cells.h"

#include <stdlib.h>
#include <string.h>

#include "cpu/cpu_backend.h"
#include "device/choice_fields.h"
#include "plan/cache_slot.h"

/* A grid has 2^bits cells to an octave. */
enum { COARSEST_BITS = 2, FINEST_BITS = 8, BITS_PER_SPLIT = 2 };

/* Inclusive bounds. */
typedef struct interval {
    int64_t min, max;
} interval;

/* PACKED: each row starts where the last one ends. APART: any other distance, above that of two columns. INTERLEAVED: at most that. */
typedef enum row_layout { PACKED, APART, INTERLEAVED } row_layout;

typedef struct cell {
    interval cols, k;
    interval margin; /* the ranks between a window and the nearer end of its row; 0 for the other kinds */
    int is_from_end; /* that is the row's last rank */
    int is_whole;    /* k equals the columns, for which the kernels have paths of their own */
    row_layout layout;
} cell;

enum { SPLIT = -1 };

typedef struct verdict {
    st_choice choice;
    int32_t source; /* ST_SOURCE_*, or SPLIT */
} verdict;

/* ---- the grid --------------------------------------------------------------------------------------------------------- */

static int64_t smaller(int64_t a, int64_t b) { return a < b ? a : b; }
static int64_t larger(int64_t a, int64_t b) { return a > b ? a : b; }

/* The limits keep a cell's bounds in 32 bits, and the strides of its corners from overflowing. */
static int has_cells(const st_device_caps *caps, const st_rank_request *request) {
    if (!ST_HAS_CELLS || caps->backend != ST_BACKEND_CPU || request->kind > ST_WINDOW) return 0;
    return request->k > 0 && request->cols <= INT32_MAX && request->col_stride <= INT32_MAX && request->col_stride >= -INT32_MAX;
}

/* For a window that covers much of its row, the families take turns within narrow bands, so its cells start smaller. */
static int first_bits(const st_rank_request *request) {
    return request->kind == ST_WINDOW && request->k > request->cols / 4 ? COARSEST_BITS + BITS_PER_SPLIT : COARSEST_BITS;
}

/* No interval crosses the bounds of an octave (2^(i-1), 2^i], so learned rules and hints from other machines are constant on every cell. */
static interval interval_of(int64_t size, int bits) {
    if (size <= (int64_t)2 << bits) return (interval){size, size};
    const int64_t step = (int64_t)1 << (63 - __builtin_clzll((uint64_t)size - 1) - bits);
    const int64_t before = (size - 1) & -step;
    return (interval){before + 1, before + step};
}

static row_layout layout_of(const st_rank_request *request) {
    const int64_t col_distance = llabs(request->col_stride);
    if (request->row_stride == request->cols * request->col_stride) return PACKED;
    return request->row_stride > col_distance || request->row_stride < -col_distance ? APART : INTERLEAVED;
}

static cell cell_of(const st_rank_request *request, int bits) {
    const int64_t after = request->cols - request->hi; /* lo and hi are 0 unless the request is a window */
    return (cell){.cols = interval_of(request->cols, bits),
                  .k = interval_of(request->k, bits),
                  .margin = interval_of(smaller(request->lo, after), bits),
                  .is_from_end = after < request->lo,
                  .is_whole = request->k == request->cols,
                  .layout = layout_of(request)};
}

static int is_point(const cell *area) {
    return area->cols.min == area->cols.max && area->k.min == area->k.max && area->margin.min == area->margin.max;
}

/* A request of the cell with other sizes. It has nothing of `inside` that varies within the cell. */
static st_rank_request resized(const st_rank_request *inside, const cell *area, int64_t cols, int64_t k, int64_t margin) {
    st_rank_request request = *inside;
    request.cols = cols;
    request.k = k;
    if (area->layout != INTERLEAVED) request.row_stride = (cols + (area->layout == APART)) * inside->col_stride;
    if (inside->kind != ST_WINDOW) return request;

    margin = smaller(margin, (cols - k) / 2);
    request.lo = area->is_from_end ? cols - k - margin : margin;
    request.hi = request.lo + k;
    return request;
}

/* The corner that keeps the largest share of its row. If columns and k have the same interval, only a part of the cell is valid. */
static st_rank_request dense_corner(const st_rank_request *inside, const cell *area, int64_t margin) {
    if (area->is_whole) return resized(inside, area, area->cols.min, area->cols.min, 0);
    const int64_t cols = larger(area->cols.min, area->k.min + 1);
    return resized(inside, area, cols, smaller(area->k.max, cols - 1), margin);
}

/* The corner that keeps the smallest share. */
static st_rank_request sparse_corner(const st_rank_request *inside, const cell *area, int64_t margin) {
    return resized(inside, area, area->cols.max, area->is_whole ? area->cols.max : area->k.min, margin);
}

enum { MAX_CORNERS = 4 };

/* Lists the requests that must agree, and returns their number. A window's cost also depends on its k relative to its margin. */
static int list_corners(const st_rank_request *inside, const cell *area, st_rank_request corners[MAX_CORNERS]) {
    corners[0] = sparse_corner(inside, area, area->margin.min);
    corners[1] = dense_corner(inside, area, area->margin.max);
    if (area->margin.min == area->margin.max) return 2;
    corners[2] = sparse_corner(inside, area, area->margin.max);
    corners[3] = dense_corner(inside, area, area->margin.min);
    return MAX_CORNERS;
}

/* ---- the cache -------------------------------------------------------------------------------------------------------- */

enum { KEY_WORDS = 2, VERDICT_WORDS = ST_CELL_SLOT_WORDS - 1 - KEY_WORDS };
_Static_assert(sizeof(verdict) == VERDICT_WORDS * sizeof(uint64_t), "a verdict fills its words");

/* The upper bounds of columns and k, and a 64-bit hash of the rest. A collision could only select another legal Choice. */
typedef struct cell_key {
    uint64_t words[KEY_WORDS];
    size_t set;
} cell_key;

static cell_key key_of(const st_cell_memo *memo, const st_rank_request *inside, const cell *area, int bits) {
    const uint64_t sizes = (uint64_t)area->cols.max << 32 | (uint64_t)area->k.max;
    const int form = bits << 4 | (int)area->layout << 2 | area->is_from_end << 1 | area->is_whole;
    uint64_t rest = st_mix_word(memo->hash, (uint64_t)area->margin.max << 32 | (uint64_t)form);
    if (area->layout == INTERLEAVED) rest = st_mix_word(rest, (uint64_t)inside->row_stride);
    return (cell_key){.words = {rest, sizes}, .set = (size_t)(st_mix_word(st_mix_word(rest, sizes), 0) >> 32) % ST_CELL_SETS};
}

static int recall(const st_cell_cache *cache, const cell_key *key, verdict *found) {
    uint64_t words[VERDICT_WORDS];
    for (int way = 0; way < ST_CELL_WAYS; way++) {
        if (!st_slot_read(cache->slots[key->set][way], key->words, KEY_WORDS, words, VERDICT_WORDS)) continue;
        memcpy(found, words, sizeof *found);
        return 1;
    }
    return 0;
}

static void remember(st_cell_cache *cache, const cell_key *key, const verdict *made) {
    const int way = atomic_fetch_add_explicit(&cache->next_way[key->set], 1, memory_order_relaxed) % ST_CELL_WAYS;
    uint64_t words[VERDICT_WORDS];
    memcpy(words, made, sizeof words);
    st_slot_write(cache->slots[key->set][way], key->words, KEY_WORDS, words, VERDICT_WORDS);
}

/* ---- deciding --------------------------------------------------------------------------------------------------------- */

static st_status decide_cell(const st_cell_planner *planner, const st_rank_request *inside, const cell *area, verdict *made,
                             st_rank_request *corner) {
    *made = (verdict){.source = SPLIT};
    if (planner->is_constant != NULL) {
        const st_rank_request least = resized(inside, area, area->cols.min, area->k.min, 0);
        const st_rank_request most = resized(inside, area, area->cols.max, area->k.max, 0);
        int is_constant = 0;
        const st_status status = planner->is_constant(planner, &least, &most, &is_constant);
        if (status != ST_OK || !is_constant) return status;
    }

    st_rank_request corners[MAX_CORNERS];
    const int count = list_corners(inside, area, corners);
    st_plan first, other;
    st_status status = planner->decide(planner, &corners[0], &first);
    for (int i = 1; i < count && status == ST_OK; i++) {
        status = planner->decide(planner, &corners[i], &other);
        if (status == ST_OK && (other.source != first.source || !st_choice_same(&other.choice, &first.choice))) return ST_OK;
    }
    if (status == ST_OK) *made = (verdict){.choice = first.choice, .source = first.source};
    *corner = corners[0];
    return status;
}

static st_status recall_or_decide(const st_cell_planner *planner, const st_rank_request *inside, const cell *area, int bits, verdict *found,
                                  st_plan_origin *origin) {
    if (planner->memo == NULL) return decide_cell(planner, inside, area, found, &origin->decided);
    const cell_key key = key_of(planner->memo, inside, area, bits);
    origin->is_cached = recall(planner->memo->cache, &key, found);
    if (origin->is_cached) return ST_OK;

    const st_status status = decide_cell(planner, inside, area, found, &origin->decided);
    if (status == ST_OK) remember(planner->memo->cache, &key, found);
    return status;
}

st_status st_plan_in_cell(const st_cell_planner *planner, const st_rank_request *request, st_plan *plan, st_plan_origin *origin) {
    origin->is_cached = 0;
    for (int bits = first_bits(request); bits <= FINEST_BITS && has_cells(planner->caps, request); bits += BITS_PER_SPLIT) {
        const cell area = cell_of(request, bits);
        verdict found;
        if (is_point(&area)) break;
        const st_status status = recall_or_decide(planner, request, &area, bits, &found, origin);
        if (status != ST_OK) return status;

        /* The CPU normalizes a selection's Choice without regard to its sizes, so the corners' Choice needs no change. */
        if (found.source != SPLIT) return st_plan_of_choice(planner->device, planner->caps, request, &found.choice, found.source, plan);
    }
    *origin = (st_plan_origin){.is_cached = 0, .decided = *request};
    return planner->decide(planner, request, plan);
}

static st_status decide_by_model(const st_cell_planner *planner, const st_rank_request *request, st_plan *plan) {
    st_choice choice = {0};
    st_cpu_fallback(request, planner->caps, &choice);
    st_choice_fit(&planner->device->backend, request, planner->caps, &choice);
    return st_plan_of_choice(planner->device, planner->caps, request, &choice, ST_SOURCE_FALLBACK, plan);
}

st_status st_plan_cpu_default(const st_registered *cpu, const st_device_caps *caps, const st_rank_request *request,
                              const st_cell_memo *memo, st_plan *plan) {
    const st_cell_planner planner = {.device = cpu, .caps = caps, .memo = memo, .decide = decide_by_model};
    st_plan_origin origin;
    return st_plan_in_cell(&planner, request, plan, &origin);
}
