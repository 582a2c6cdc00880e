/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fitting.c - fits a selection's Choice to a device. A method that does not fit gives way to one that does. */
#include "gpu_plan/methods/methods.h"

/* A merge of pieces works in what each of them did, so two passes need no more than one. */
int64_t st_gpu_shared_need(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    const st_gpu_call call = {.request = request, .choice = choice, .caps = caps};
    const st_gpu_method *method = st_gpu_method_of(&call);
    return method->shared_bytes != nullptr ? method->shared_bytes(&call) : 0;
}

static void reset_strategy(st_choice *choice, st_changes *changes) {
    if (choice->mkd != ST_MKD_PORTABLE) st_change_field(choice, ST_FIELD_MKD, ST_MKD_AUTO, changes, "the merge kind changed");
}

static void fit_family(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    const int64_t kept = st_gpu_kept(request);
    if (choice->mk == ST_MK_WARP && !st_gpu_selection_legal(request->kind, ST_MK_WARP, ST_MKD_AUTO)) {
        st_change_field(choice, ST_FIELD_MK, ST_MK_RADIX, changes, "lane queues support only topk and bottomk");
        reset_strategy(choice, changes);
    }
    if (choice->mk == ST_MK_WARP && (!caps->subgroup || kept > (int64_t)caps->lanes * ST_GPU_MAX_QUEUE)) {
        if (!caps->subgroup)
            st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "this device has no subgroups");
        else
            st_change_field(choice, ST_FIELD_MK, ST_MK_SHARED, changes, "%d lanes with queues of %d cannot hold %lld elements",
                            caps->lanes, ST_GPU_MAX_QUEUE, (long long)kept);
        reset_strategy(choice, changes);
    }
    if (!st_gpu_selection_legal(request->kind, choice->mk, choice->mkd))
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
    const int64_t budget = st_caps_shared_budget(caps), need = st_gpu_shared_need(request, choice, caps);
    if (need <= budget) return;
    if (choice->mk != ST_MK_BITONIC) {
        st_change_field(choice, ST_FIELD_MK, ST_MK_BITONIC, changes, "needs %lld bytes of shared memory; the device has %lld",
                        (long long)need, (long long)budget);
        reset_strategy(choice, changes);
    }
    if (st_gpu_shared_need(request, choice, caps) <= budget) return;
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
    st_change_field(choice, ST_FIELD_KL, st_clamp(choice->kl, 1, ST_GPU_MAX_QUEUE), changes, "a lane's queue holds 1 to %d", ST_GPU_MAX_QUEUE);
    /* fit_family left warp queues only where ST_GPU_MAX_QUEUE is deep enough. */
    const int32_t least = kept < 1 ? 1 : (int32_t)((kept - 1) / caps->lanes + 1 < ST_GPU_MAX_QUEUE ? (kept - 1) / caps->lanes + 1 : ST_GPU_MAX_QUEUE);
    if (choice->mk == ST_MK_WARP && choice->kl < least)
        st_change_field(choice, ST_FIELD_KL, least, changes, "%d lanes must hold %lld elements", caps->lanes, (long long)kept);
}

static void fit_tiles(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    int32_t tile, ctile;
    st_caps_recommended_tiles(caps, request->cols, &tile, &ctile);
    if (choice->tile == 0) st_change_field(choice, ST_FIELD_TILE, tile, changes, "it was not decided");
    if (choice->ctile == 0) st_change_field(choice, ST_FIELD_CTILE, ctile, changes, "it was not decided");
    const int32_t holds = st_power_at_most(st_caps_shared_budget(caps) / st_gpu_entry_size(request));
    const uint32_t traits = st_gpu_method_of(&(st_gpu_call){.request = request, .choice = choice, .caps = caps})->traits;
    const int32_t most = traits & ST_METHOD_NO_SHARED_TILE ? ST_MOST_TILE : st_clamp(holds, ST_LEAST_TILE, ST_MOST_TILE);
    const int32_t fields[] = {ST_FIELD_TILE, ST_FIELD_CTILE};
    for (int i = 0; i < 2; i++) {
        const int32_t value = st_choice_get(choice, fields[i]);
        st_change_field(choice, fields[i], st_power_at_most(st_clamp(value, ST_LEAST_TILE, most)), changes,
                        "a tile is a power of two from %d to %d here", ST_LEAST_TILE, most);
    }
}

static void fit_chunk(const st_rank_request *request, st_choice *choice, st_changes *changes) {
    if (choice->ch >= request->cols && choice->ch > 0)
        st_change_field(choice, ST_FIELD_CH, 0, changes, "a chunk of %d columns is the whole row", choice->ch);
    else if (choice->ch > 0 && choice->ch < ST_LEAST_TILE)
        st_change_field(choice, ST_FIELD_CH, ST_LEAST_TILE < request->cols ? ST_LEAST_TILE : 0, changes,
                        "a chunk has at least %d columns", ST_LEAST_TILE);
}

void st_gpu_selection_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    fit_family(request, caps, choice, changes);
    fit_workgroup(request, caps, choice, changes);
    fit_chunk(request, choice, changes); /* which method runs may depend on it */
    fit_memory(request, caps, choice, changes);
    fit_queue(request, caps, choice, changes);
    fit_tiles(request, caps, choice, changes);
}
