/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_choices.c - plans each axis of an FFT with the ordinary planner: rules, tuning tables and the cost model. */
#include "engine/fft_choices.h"

#include "device/normalise.h"
#include "engine/planning.h"

st_status st_transform_plans(const st_context *context, const st_fft_request *request, int32_t number, st_plan plans[2]) {
    st_rank_request asked = st_transform_axis_request(request, number);
    st_target target = {.has_lengths = 0};
    asked.threads = 1;
    st_status status = st_target_find(context, &asked, "cpu", NULL, &target);
    if (status == ST_OK) status = st_target_plan(context, &target, &plans[0], NULL);
    if (status != ST_OK) return status;
    plans[1] = plans[0];
    target.request.threads = request->threads;
    return request->threads == 1 ? ST_OK : st_target_plan(context, &target, &plans[1], NULL);
}

static st_status plan_axis(const st_context *context, const st_fft_request *request, int32_t number, st_choice *choice) {
    st_plan plans[2];
    const st_status status = st_transform_plans(context, request, number, plans);
    if (status != ST_OK) return status;
    *choice = plans[0].choice;
    choice->wg = plans[1].choice.wg;
    choice->segments = plans[1].choice.segments;
    return ST_OK;
}

st_status st_transform_choices(const st_context *context, const st_fft_request *request, const st_choice *chosen, st_choice *choices) {
    const st_registered *cpu = &context->registry.items[ST_BACKEND_CPU - 1];
    for (int32_t i = 0; i < request->axis_count; i++) {
        st_rank_request asked = st_transform_axis_request(request, i);
        const st_status status = chosen == NULL ? plan_axis(context, request, i, &choices[i]) : ST_OK;
        if (status != ST_OK) return status;
        if (chosen != NULL) choices[i] = *chosen;
        /*
         * The fractional forms (those after ST_FFT_REAL) use one thread per line. The planned kernel (mk) is for plain complex FFTs, so
         * these forms and the last axis of a real FFT, which need extra steps, always get ST_MK_SHARED.
         */
        if (request->form > ST_FFT_REAL) choices[i].wg = 1;
        if (request->form > ST_FFT_REAL || (request->form == ST_FFT_REAL && i == request->axis_count - 1)) choices[i].mk = ST_MK_SHARED;
        asked.threads = request->threads;
        st_choice_normalise(&cpu->backend, &asked, &cpu->info.caps, &choices[i], NULL);
    }
    return ST_OK;
}
