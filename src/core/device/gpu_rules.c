/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gpu_rules.c - the legality table of the GPU backends, and fitting a Choice to their limits. */
#include "device/gpu_rules.h"

#include "device/caps.h"
#include "device/choice_fields.h"
#include "device/gpu_fft_model.h"
#include "device/gpu_filter_sizes.h"
#include "device/gpu_held_row.h"
#include "device/gpu_matmul_model.h"
#include "rank/kinds.h"
#include "rank/request.h"
#include "rank/window.h"

enum { FROM_RANK_0 = 1 << ST_TOPK | 1 << ST_BOTTOMK, ANY_WINDOW = FROM_RANK_0 | 1 << ST_MIDK | 1 << ST_WINDOW };

/* Kinds for which a pair is legal. Heaps, k-way merges and lane queues keep the first ranks, so they serve TopK and BottomK. */
static const uint8_t legal_kinds[ST_MK_RADIX + 1][ST_MKD_FILTER + 1] = {
    [ST_MK_BITONIC] = {[ST_MKD_AUTO] = ANY_WINDOW, [ST_MKD_BITONIC] = ANY_WINDOW},
    [ST_MK_SHARED] = {[ST_MKD_AUTO] = ANY_WINDOW,
                      [ST_MKD_HEAP] = FROM_RANK_0,
                      [ST_MKD_KWAY] = FROM_RANK_0,
                      [ST_MKD_FILTER] = ANY_WINDOW},
    [ST_MK_WARP] = {[ST_MKD_AUTO] = FROM_RANK_0, [ST_MKD_WARP_HEAP] = FROM_RANK_0, [ST_MKD_WARP_BITONIC] = FROM_RANK_0},
    [ST_MK_RADIX] = {[ST_MKD_AUTO] = ANY_WINDOW},
};

int st_gpu_legal(int32_t kind, int32_t mk, int32_t mkd) {
    if (kind == ST_FFT) return st_gpu_transform_legal(mk, mkd);
    if (st_is_matmul(kind)) return mk == ST_MK_SHARED && mkd == ST_MKD_AUTO;
    if (kind < ST_TOPK || kind > ST_WINDOW || mk < ST_MK_BITONIC || mk > ST_MK_RADIX) return 0;
    return mkd >= ST_MKD_AUTO && mkd <= ST_MKD_FILTER && (legal_kinds[mk][mkd] >> kind & 1);
}

int64_t st_gpu_kept(const st_rank_request *request) {
    return (int64_t)st_window_kept(st_window_of(request, (size_t)request->cols), (size_t)request->cols);
}

int64_t st_gpu_entry_size(const st_rank_request *request) {
    return st_dtype_size(request->dtype) == 8 ? ST_GPU_WIDE_ENTRY : ST_GPU_ENTRY;
}

static int64_t least(int64_t a, int64_t b) { return a < b ? a : b; }

int64_t st_gpu_wanted_pieces(int64_t units, int64_t rows, int64_t cols) {
    enum { LARGE_DEVICE_GROUPS = 1024, GROUPS_PER_UNIT = 8, LONG_PIECE = 1 << 18 };
    const int64_t groups = units > 0 ? units * GROUPS_PER_UNIT : LARGE_DEVICE_GROUPS, pieces = (groups - 1) / rows + 1;
    return pieces > cols / LONG_PIECE ? pieces : cols / LONG_PIECE;
}

int64_t st_gpu_wide_pieces(int64_t units, int64_t rows, int64_t cols) {
    const int64_t wanted = least(st_gpu_wanted_pieces(units, rows, cols), ST_GPU_MAX_WIDE_PIECES);
    return least(wanted < 2 ? 2 : wanted, (cols - 1) / ST_GPU_MIN_WIDE_COLS + 1);
}

int64_t st_gpu_rows_per_queue_group(int64_t units, int64_t rows, int64_t cols, int64_t lanes, int64_t subgroups) {
    enum { SUBGROUPS_PER_UNIT = 12, MIN_LOADS = 32 };
    const int64_t enough = st_gpu_units(units) * SUBGROUPS_PER_UNIT;
    int64_t parts = 1;
    while (subgroups % (2 * parts) == 0 && least(rows, enough) * (subgroups / (2 * parts)) >= enough &&
           cols < MIN_LOADS * lanes * (subgroups / parts))
        parts *= 2;
    return parts;
}

int64_t st_gpu_held_per_lane(int64_t cols, int64_t kept, int64_t lanes, int64_t threads, int64_t entry_size) {
    enum { MAX_HELD = 16, MAX_BYTES = 32 << 10 };
    int64_t held = 1;
    while (held < MAX_HELD && held * lanes < cols) held *= 2;
    return kept <= lanes && held * lanes >= cols && held * threads * entry_size <= MAX_BYTES ? held : 0;
}

int st_gpu_uses_radix_sort(const st_rank_request *request, const st_choice *choice) {
    const int is_sort = request->order != ST_UNSORTED && st_request_width(request) == request->cols;
    return choice->mk == ST_MK_RADIX && choice->use_2ce && is_sort && request->cols > ST_GPU_MAX_SHORT_SORT;
}

int64_t st_gpu_sort_pieces(int64_t units, int64_t rows, int64_t width) {
    enum { MAX_PIECES = 1024, MIN_ENTRIES = ST_GPU_MAX_SHORT_SORT / 2 };
    if (width <= ST_GPU_MAX_SHORT_SORT) return 1;
    const int64_t pieces = least(least(st_gpu_wanted_pieces(units, rows, width), MAX_PIECES), width / MIN_ENTRIES);
    return pieces < 2 ? 2 : pieces;
}

/* Two bitonic passes take the least power of two that holds what is kept, or the row, where that is no larger. */
static int64_t bitonic_entries(int64_t kept, int64_t cols) {
    int64_t power = 1;
    while (power < kept) power *= 2;
    return cols <= power ? cols : power + ST_GPU_BUFFER_ROOM;
}

/* The filter holds only the window. Of the windows that it serves by default, what exceeds 16 KiB spills to scratch. */
static int64_t filter_need(const st_rank_request *request) {
    enum { WEBGPU_MINIMUM = 16 << 10 };
    const int64_t ranks = least(st_request_width(request), INT64_MAX / 64);
    const int64_t bytes = ST_GPU_BUFFER_BYTES + least(request->cols, ranks + ST_GPU_BUFFER_ROOM) * st_gpu_entry_size(request);
    return ranks <= ST_GPU_FILTER_RANKS ? least(bytes, WEBGPU_MINIMUM) : bytes;
}

/* A merge of pieces works in what each of them did: two passes need no more than one. */
int64_t st_gpu_shared_need(const st_rank_request *request, const st_choice *choice) {
    const int64_t entry = st_gpu_entry_size(request), kept = least(st_gpu_kept(request), INT64_MAX / 64);
    switch (choice->mk) {
        case ST_MK_SHARED:
            if (choice->mkd == ST_MKD_HEAP) return ST_GPU_BUFFER_BYTES + ST_GPU_HEAP_BYTES + (kept + choice->wg) * entry;
            if (choice->mkd == ST_MKD_KWAY) return ST_GPU_BUFFER_BYTES + (kept + ST_GPU_RUN_ROOM) * (entry + ST_GPU_PLACE_BYTES);
            if (st_gpu_held_keys(request, choice, ST_GPU_HELD_ROW_BYTES) > 0) return least(filter_need(request), ST_GPU_HELD_ROW_BYTES);
            return filter_need(request);
        case ST_MK_WARP: return ST_GPU_QUEUE_BYTES + (choice->wg + 1) / 2 * entry;
        case ST_MK_RADIX: return ST_GPU_RADIX_BYTES + ST_GPU_RADIX_ROOM * entry;
        default: return choice->use_2ce ? ST_GPU_BUFFER_BYTES + bitonic_entries(kept, request->cols) * entry : 0;
    }
}

#ifndef ST_SMALL /* gpu_model_stubs.c stands in */

static void fit_family(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    const int64_t kept = st_gpu_kept(request);
    if (choice->mk == ST_MK_WARP && !(FROM_RANK_0 >> request->kind & 1)) {
        st_change_field(choice, ST_FIELD_MK, ST_MK_RADIX, changes, "lane queues support only topk and bottomk");
        st_change_field(choice, ST_FIELD_MKD, ST_MKD_AUTO, changes, "the merge kind changed");
    }
    if (choice->mk == ST_MK_WARP && (!caps->subgroup || kept > (int64_t)caps->lanes * ST_MOST_KL)) {
        if (!caps->subgroup)
            st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "this device has no subgroups");
        else
            st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "%d lanes with queues of %d cannot hold %lld elements",
                            caps->lanes, ST_MOST_KL, (long long)kept);
        st_change_field(choice, ST_FIELD_MKD, ST_MKD_AUTO, changes, "the merge kind changed");
    }
    if (!st_gpu_legal(request->kind, choice->mk, choice->mkd))
        st_change_field(choice, ST_FIELD_MKD, ST_MKD_AUTO, changes, "mkd %s is incompatible with mk %s for this kind",
                        st_mkd_name(choice->mkd), st_mk_name(choice->mk));
}

static void fit_workgroup(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    const int32_t most = caps->max_workgroup < caps->lanes ? caps->max_workgroup : caps->max_workgroup - caps->max_workgroup % caps->lanes;
    const int32_t least = caps->lanes < most ? caps->lanes : most;
    if (choice->wg == 0)
        st_change_field(choice, ST_FIELD_WG, st_caps_recommended_workgroup(caps, request->rows), changes, "it was not decided");
    const int32_t fitted = st_clamp(choice->wg, least, most);
    st_change_field(choice, ST_FIELD_WG, fitted, changes, "a workgroup has %d to %d threads on this device", least, most);
    if (fitted % least != 0)
        st_change_field(choice, ST_FIELD_WG, fitted - fitted % least, changes, "a workgroup is a multiple of %d lanes", least);
}

static void fit_memory(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    const int64_t budget = st_caps_shared_budget(caps), need = st_gpu_shared_need(request, choice);
    if (need <= budget) return;
    if (choice->mk != ST_MK_BITONIC) {
        st_change_field(choice, ST_FIELD_MK, ST_MK_BITONIC, changes, "needs %lld bytes of shared memory; the device has %lld",
                        (long long)need, (long long)budget);
        st_change_field(choice, ST_FIELD_MKD, ST_MKD_AUTO, changes, "the merge kind changed");
    }
    if (st_gpu_shared_need(request, choice) <= budget) return;
    static const char why[] = "two passes need more shared memory than the device has";
    st_change_field(choice, ST_FIELD_USE_2CE, 0, changes, why);
    if ((request->kind == ST_MIDK || request->kind == ST_WINDOW) && choice->midk == 2)
        st_change_field(choice, ST_FIELD_MIDK, 1, changes, why);
    if (request->kind == ST_BOTTOMK && choice->bottomk == 2) st_change_field(choice, ST_FIELD_BOTTOMK, 1, changes, why);
}

static void fit_queue(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    const int64_t kept = st_gpu_kept(request);
    if (choice->kl == 0)
        st_change_field(choice, ST_FIELD_KL, st_caps_preferred_k_loop(caps, kept), changes, "it was not decided");
    st_change_field(choice, ST_FIELD_KL, st_clamp(choice->kl, 1, ST_MOST_KL), changes, "a lane's queue holds 1 to %d", ST_MOST_KL);
    /* fit_family left warp queues only where ST_MOST_KL is deep enough. */
    const int32_t least = kept < 1 ? 1 : (int32_t)((kept - 1) / caps->lanes + 1 < ST_MOST_KL ? (kept - 1) / caps->lanes + 1 : ST_MOST_KL);
    if (choice->mk == ST_MK_WARP && choice->kl < least)
        st_change_field(choice, ST_FIELD_KL, least, changes, "%d lanes must hold %lld elements", caps->lanes, (long long)kept);
}

static void fit_tiles(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    int32_t tile, ctile;
    st_caps_recommended_tiles(caps, request->cols, &tile, &ctile);
    if (choice->tile == 0) st_change_field(choice, ST_FIELD_TILE, tile, changes, "it was not decided");
    if (choice->ctile == 0) st_change_field(choice, ST_FIELD_CTILE, ctile, changes, "it was not decided");
    const int32_t holds = st_power_at_most(st_caps_shared_budget(caps) / st_gpu_entry_size(request));
    /* The filter's steps are in registers. */
    const int32_t most = st_gpu_uses_filter(choice) ? ST_MOST_TILE : st_clamp(holds, ST_LEAST_TILE, ST_MOST_TILE);
    const int32_t fields[] = {ST_FIELD_TILE, ST_FIELD_CTILE};
    for (int i = 0; i < 2; i++) {
        const int32_t value = st_choice_get(choice, fields[i]);
        st_change_field(choice, fields[i], st_power_at_most(st_clamp(value, ST_LEAST_TILE, most)), changes,
                        "a tile is a power of two from %d to %d here", ST_LEAST_TILE, most);
    }
    if (choice->ch >= request->cols && choice->ch > 0)
        st_change_field(choice, ST_FIELD_CH, 0, changes, "a chunk of %d columns is the whole row", choice->ch);
    else if (choice->ch > 0 && choice->ch < ST_LEAST_TILE)
        st_change_field(choice, ST_FIELD_CH, ST_LEAST_TILE < request->cols ? ST_LEAST_TILE : 0, changes,
                        "a chunk has at least %d columns", ST_LEAST_TILE);
}

void st_gpu_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    if (request->kind == ST_FFT) {
        st_gpu_transform_normalise(request, caps, choice, changes);
        return;
    }
    if (st_is_matmul(request->kind)) {
        st_gpu_matmul_normalise(request, caps, choice, changes);
        return;
    }
    fit_family(request, caps, choice, changes);
    fit_workgroup(request, caps, choice, changes);
    fit_memory(request, caps, choice, changes);
    fit_queue(request, caps, choice, changes);
    fit_tiles(request, caps, choice, changes);
}
#endif
