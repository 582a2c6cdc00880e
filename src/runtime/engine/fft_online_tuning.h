/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_online_tuning.h - online autotuning of FFTs. Different Choices round differently, so a call always runs its original plan. Trials run
 * after the call, on their own data and memory. A winning plan becomes a rule for the next context.
 */
#ifndef ST_ENGINE_FFT_ONLINE_TUNING_H
#define ST_ENGINE_FFT_ONLINE_TUNING_H

#include "engine/context_state.h"
#include "spiraltorch/fft.h"

/* The online tuning state (the "lesson") of one FFT. */
typedef struct st_transform_lesson st_transform_lesson;

/*
 * Creates the tuning state for a resolved CPU request. Returns NULL if the context has no learner, no axis is contiguous, there are too
 * many lines, or memory runs out.
 */
st_transform_lesson *st_transform_lesson_open(st_context *context, const st_fft_request *request);

/* NULL is allowed. */
void st_transform_lesson_close(st_transform_lesson *tuning);

/* The state of one FFT call. */
typedef struct st_tuned_fft_run {
    int32_t plan; /* the plan to try next */
    int64_t start_ns;
    st_turn turn;
} st_tuned_fft_run;

/* Call before and after each run. Both are thread-safe, and never wait for another run's trial. */
void st_transform_lesson_begin(st_transform_lesson *tuning, st_tuned_fft_run *run);
void st_transform_lesson_end(st_transform_lesson *tuning, st_tuned_fft_run *run);

#endif
