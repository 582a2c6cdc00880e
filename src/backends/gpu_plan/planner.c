/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* planner.c - passes each question about a plan on to the methods of selection, or to the model of FFTs or of matrix products. */
#include "gpu_plan/planner.h"

#include <stdio.h>

#include "device/choice_fields.h"
#include "gpu_plan/gpu_fft_model.h"
#include "gpu_plan/gpu_matmul_model.h"
#include "gpu_plan/method.h"
#include "rank/kinds.h"

int st_gpu_legal(int32_t kind, int32_t mk, int32_t mkd) {
    if (kind == ST_FFT) return st_gpu_transform_legal(mk, mkd);
    return st_is_matmul(kind) ? st_gpu_matmul_legal(mk, mkd) : st_gpu_selection_legal(kind, mk, mkd);
}

void st_gpu_normalise(const st_rank_request *request, const st_device_caps *caps, st_choice *choice, st_changes *changes) {
    if (request->kind == ST_FFT)
        st_gpu_transform_normalise(request, caps, choice, changes);
    else if (st_is_matmul(request->kind))
        st_gpu_matmul_normalise(request, caps, choice, changes);
    else
        st_gpu_selection_normalise(request, caps, choice, changes);
}

int32_t st_gpu_candidates(const st_rank_request *request, const st_device_caps *caps, st_choice *choices, int32_t capacity) {
    if (request->kind == ST_FFT) return st_gpu_transform_candidates(request, caps, choices, capacity);
    if (st_is_matmul(request->kind)) return st_gpu_matmul_candidates(request, caps, choices, capacity);
    return st_gpu_selection_candidates(request, caps, choices, capacity);
}

void st_gpu_fallback(const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    if (request->kind == ST_FFT)
        st_gpu_transform_fallback(request, caps, choice);
    else if (st_is_matmul(request->kind))
        st_gpu_matmul_fallback(request, caps, choice);
    else
        *choice = st_gpu_selection_fallback(request, caps);
}

static bool splits_rows(const st_gpu_method *method, const st_gpu_call *call) {
    if (st_gpu_is_empty(call->request) || method->splits == nullptr) return false;
    return call->choice->use_2ce && method->splits(call);
}

void st_gpu_describe(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, char name[64]) {
    if (request->kind == ST_FFT) {
        st_gpu_transform_describe(request, choice, caps, name);
    } else if (st_is_matmul(request->kind)) {
        st_gpu_matmul_describe(request, choice, caps, name);
    } else {
        const st_gpu_call call = {.request = request, .choice = choice, .caps = caps};
        const st_gpu_method *method = st_gpu_method_of(&call);
        snprintf(name, 64, "%s/%s%s", st_backend_name(caps->backend), method->name, splits_rows(method, &call) ? "_2pass" : "");
    }
}

double st_gpu_estimate(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps) {
    if (request->kind == ST_FFT) return st_gpu_transform_estimate(request, choice, caps);
    if (st_is_matmul(request->kind)) return st_gpu_matmul_estimate(request, choice, caps);
    const st_gpu_call call = {.request = request, .choice = choice, .caps = caps};
    return st_gpu_is_empty(request) ? 0 : st_gpu_method_of(&call)->estimate(&call);
}

/* What a field does unless the method says otherwise. */
static void explain_usual(const st_gpu_call *call, bool splits, int32_t field, char line[96]) {
    const st_choice *choice = call->choice;
    const char *text = "no effect: nothing is compacted";
    switch (field) {
        case ST_FIELD_MKD: snprintf(line, 96, "strategy %s of the family %s", st_mkd_name(choice->mkd), st_mk_name(choice->mk)); return;
        case ST_FIELD_WG:
            snprintf(line, 96, "threads per workgroup, %d subgroups of %d lanes", choice->wg / call->caps->lanes, call->caps->lanes);
            return;
        case ST_FIELD_USE_2CE:
            text = splits ? "two dispatches: select from chunks of a row, then merge" : "one dispatch, with one workgroup per row";
            break;
        case ST_FIELD_KL: text = "no effect: this family has no lane queues"; break;
        case ST_FIELD_CH:
            text = splits ? "chunks are sized to fill the device" : "the whole row in one chunk";
            if (choice->ch != 0) text = "columns that a workgroup takes at a time";
            break;
        case ST_FIELD_TILE: text = "columns per scan step"; break;
    }
    snprintf(line, 96, "%s", text);
}

void st_gpu_explain(const st_rank_request *request, const st_choice *choice, const st_device_caps *caps, int32_t field, char line[96]) {
    const st_gpu_call call = {.request = request, .choice = choice, .caps = caps};
    const st_gpu_method *method = st_gpu_method_of(&call);
    if (method->effects[field] != nullptr)
        snprintf(line, 96, "%s", method->effects[field]);
    else
        explain_usual(&call, splits_rows(method, &call), field, line);
    if (method->explain != nullptr && !st_gpu_is_empty(request)) method->explain(&call, field, line);
}

int64_t st_gpu_rows_within_watchdog(const st_rank_request *request, const st_choice *choice, int64_t units, int64_t rows) {
    enum { INTEGRATED_UNITS = 16, FEW_ELEMENTS = 1 << 20 };
    static const double max_ns = 100e6, integrated_bandwidth = 50e9;
    if (units > INTEGRATED_UNITS || request->cols <= FEW_ELEMENTS / rows) return rows;
    st_device_caps caps = st_caps_wgpu(32, 1, ST_MOST_WORKGROUP);
    caps.compute_units = INTEGRATED_UNITS;
    caps.bandwidth = integrated_bandwidth;
    st_rank_request some = *request;
    some.rows = rows;
    for (double ns = st_gpu_estimate(&some, choice, &caps); ns > max_ns && rows > 1; rows = some.rows) {
        some.rows = (rows + 1) / 2;
        const double shorter_ns = st_gpu_estimate(&some, choice, &caps);
        if (shorter_ns > 0.9 * ns) break; /* the rows are too few to fill the device, and one of them takes this long */
        ns = shorter_ns;
    }
    return rows;
}
