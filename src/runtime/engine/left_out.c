/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * left_out.c - stubs that the engine calls instead of the components that a build omits. cmake/st_components.cmake and tools/web_sources.sh
 * define each ST_WITHOUT_* as a string: the end of a message that says how to get the component.
 */
#include <stdio.h>

#include "base/fail.h"
#include "engine/fft_online_tuning.h"
#include "engine/gpu_verdicts.h"
#include "engine/gpus.h"
#include "engine/kernel_trial.h"
#include "engine/online_tuning.h"
#include "engine/resident_tuning.h"
#include "gpu/fft/fft_calls.h"
#include "gpu/select/window_run.h"
#include "online/learning_settings.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

#ifdef ST_WITHOUT_FFT

static st_status open_fft_trial(st_context *context, const char *device, const st_survey_cell *cell, void **state) {
    return st_fail(ST_E_UNSUPPORTED, "FFTs are " ST_WITHOUT_FFT);
}

/* Opening a trial always fails, so the other callbacks are never called. */
const st_kernel_trial_calls st_fft_trial_calls = {.open = open_fft_trial};

#endif

#ifdef ST_WITHOUT_GPU

st_status st_gpus_open(const st_host *host, const st_context_options *options, st_gpus *gpus) { return ST_OK; }

st_status st_gpus_find(const st_host *host, const st_gpus *gpus, st_registry *registry) {
    for (int32_t backend = ST_BACKEND_WGPU; backend <= ST_BACKEND_MPS; backend++) {
        st_device_info *info = &registry->items[backend - 1].info;
        snprintf(info->reason, sizeof info->reason, "%s", ST_WITHOUT_GPU);
    }
    return ST_OK;
}

uint32_t st_gpus_findings(const st_backend *backend) { return 0; }

void st_gpus_note_fallback(const st_backend *backend, st_device_info *info) {}

void st_gpus_close(const st_host *host, st_gpus *gpus) {}

#endif

#if defined(ST_WITHOUT_GPU) || defined(ST_BROWSER) /* in a browser, JavaScript runs the GPU's plans */
st_status st_gpu_verdicts_load(const st_host *host, const st_table *table, st_gpu_verdicts *verdicts) { return ST_OK; }

const st_fft_calls *st_gpu_fft_calls(const st_backend *backend) { return NULL; }

st_status st_gpu_run_windows(const st_backend *backend, const st_plan *plan, const st_gpu_windows *windows, const void *input,
                             void *values) {
    return st_fail(ST_E_UNSUPPORTED, "this build does not run GPU plans");
}
#endif

#ifdef ST_WITHOUT_ONLINE

/* Only warns if the environment asks for online tuning or for sharing, which this build lacks. */
void st_learning_open(st_context *context, const st_settings *settings) {
#ifndef ST_BROWSER /* which has no environment */
    const st_host *host = &context->resources.host;
    int32_t is_asked;
    if (context->heuristics != ST_HEURISTICS_ALL) return;

    if (st_learning_asked(&is_asked) != ST_OK)
        host->warn(host->user, st_last_message());
    else if (is_asked)
        host->warn(host->user, "ST_SELF_REWRITE: online tuning is " ST_WITHOUT_ONLINE);
    else if (st_sharing_is_asked())
        host->warn(host->user, "tuning results are not shared: sharing is " ST_WITHOUT_ONLINE "; " ST_SHARING_ADVICE);
#endif
}

void st_learning_add_gpus(st_context *context) {}
void st_learning_close(st_context *context) {}
int st_learning_pause(st_context *context, st_learner_setup *setup) { return 0; }
void st_learning_resume(st_context *context, const st_learner_setup *setup) {}

st_status st_learning_run(const st_context *context, int32_t position, const st_plan *plan, uint64_t wanted, const st_rank_buffers *checked,
                          st_runner run) {
    return run(context, &context->registry.items[position], plan, wanted, *checked);
}

st_status st_learning_amend(const st_context *context, int32_t position, const st_sources *sources, st_plan *plan, st_decision *decision) {
    return ST_OK;
}

st_status st_resident_run(const st_context *context, st_resident_call *call) { return ST_E_UNSUPPORTED; }

/* No context has a learner, so there are no peer hints, and no FFT has tuning state. */
st_wish_board *st_learner_wishes(st_learner *learner) { return NULL; }
st_transform_lesson *st_transform_lesson_open(st_context *context, const st_fft_request *request) { return NULL; }
void st_transform_lesson_close(st_transform_lesson *tuning) {}
void st_transform_lesson_begin(st_transform_lesson *tuning, st_tuned_fft_run *run) {}
void st_transform_lesson_end(st_transform_lesson *tuning, st_tuned_fft_run *run) {}

#endif
