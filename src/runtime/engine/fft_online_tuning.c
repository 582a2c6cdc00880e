/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fft_online_tuning.c - online FFT tuning: periodically times an alternative plan. */
#define _GNU_SOURCE /* clock.h */
#include "engine/fft_online_tuning.h"

#include <math.h>
#include <stdatomic.h>
#include <string.h>

#include "base/clock.h"
#include "base/fail.h"
#include "base/memory.h"
#include "base/poison.h"
#include "engine/fft_choices.h"
#include "engine/fft_trial.h"
#include "engine/online_tuning.h"
#include "spiraltorch/measure.h"

/* The maximum size of each array of a trial. A trial allocates up to three arrays, and frees them when it ends. */
enum { MOST_BYTES = 64 << 20 };

/* The time of a run that is shorter than this depends mostly on what is in the CPU caches, so such a run is repeated with warm caches. */
static const double SHORT_NS = 2e5;

/* An FFT's Choice combines two plans, which are tuned separately: plan 0 is for one thread, and plan 1 for all the threads it may use. */
enum { PLANS = 2 };

/* A complex FFT that was created with a given Choice. It is cached between trials, because creating it takes longer than running it. */
typedef struct rival {
    st_choice choice;
    st_fft *fft;
} rival;

struct st_transform_lesson {
    st_context *context;
    int32_t plan_count; /* 1 if the FFT uses one thread, else 2 */
    int32_t own;        /* index of the plan that the caller's runs execute, or -1 if no single plan describes them (see is_own) */
    st_plan plans[PLANS];
    _Atomic uint32_t runs;
    atomic_flag is_busy; /* set while a trial runs; only the thread that set it may use `rivals` and `last` */
    rival rivals[PLANS][2];
    int32_t last[PLANS]; /* for each plan, the index in `rivals` of the FFT that ran most recently */
};

/* Returns the number of complex elements in each array of a trial. */
static size_t elements_of(const st_plan *plan) { return (size_t)plan->request.rows * (size_t)plan->request.cols; }

static size_t bytes_of(const st_plan *plan) { return 2 * elements_of(plan) * (size_t)st_dtype_size(plan->request.dtype); }

/* ---- opening ---------------------------------------------------------------------------------------------------------- */

static int is_learnable(const st_rank_request *request) {
    int64_t numbers;
    return request->col_stride == 1 && request->cols > 1 && request->rows > 0 &&
           !__builtin_mul_overflow(request->rows, request->cols, &numbers) && numbers <= MOST_BYTES / 2 / st_dtype_size(request->dtype);
}

/*
 * Whether the caller's runs do exactly what a trial does, so that their times are timings of the plan. That requires a complex FFT along
 * one axis, for which the one-thread plan (`one_thread`) and the multithreaded plan (`shared`) select the same kernel.
 */
static int is_own(const st_fft_request *request, const st_plan *one_thread, const st_plan *shared) {
    return request->form == ST_FFT_COMPLEX && request->axis_count == 1 && one_thread->choice.mk == shared->choice.mk &&
           one_thread->choice.radix == shared->choice.radix && one_thread->choice.tile_cols == shared->choice.tile_cols;
}

st_transform_lesson *st_transform_lesson_open(st_context *context, const st_fft_request *request) {
    st_plan plans[PLANS];
    int32_t number = 0;
    if (context->learner == NULL || request->form > ST_FFT_REAL) return NULL;
    for (; number < request->axis_count; number++)
        if (st_transform_plans(context, request, number, plans) == ST_OK && is_learnable(&plans[0].request)) break;
    if (number == request->axis_count) return NULL;
    st_transform_lesson *tuning = st_allocate_zeroed(&context->resources.host, sizeof *tuning);
    if (tuning == NULL) return NULL;
    tuning->context = context;
    tuning->plan_count = request->threads > 1 ? 2 : 1;
    tuning->own = is_own(request, &plans[0], &plans[1]) ? tuning->plan_count - 1 : -1;
    memcpy(tuning->plans, plans, sizeof plans);
    atomic_flag_clear(&tuning->is_busy);
    return tuning;
}

void st_transform_lesson_close(st_transform_lesson *tuning) {
    if (tuning == NULL) return;
    for (int32_t i = 0; i < 2 * PLANS; i++) st_fft_destroy(tuning->rivals[i / 2][i % 2].fft);
    st_release(&tuning->context->resources.host, tuning, sizeof *tuning);
}

/* ---- trials ----------------------------------------------------------------------------------------------------------- */

/*
 * Fills a trial's input with pseudorandom words that are ordinary values whether they are read as floats or as doubles. As a float, each
 * has a magnitude in [1, 2). As the upper half of a double, it gives a magnitude between 2^-7 and 2. The bits are mixed as in A. Appleby's
 * MurmurHash3.
 */
static void fill(uint32_t *words, size_t count) {
    for (uint32_t i = 0; i < count; i++) {
        uint32_t bits = (i + 1) * 0x9e3779b9u;
        bits = (bits ^ bits >> 16) * 0x85ebca6bu;
        bits = (bits ^ bits >> 13) * 0xc2b2ae35u;
        words[i] = ((bits ^ bits >> 16) & 0x807fffffu) | 0x3f800000u;
    }
}

/*
 * Returns the FFT for a plan and a Choice, or NULL if it cannot be created. Two FFTs are cached per plan, and a new one replaces the less
 * recently used.
 */
static const st_fft *fft_for_choice(st_transform_lesson *tuning, int32_t plan, const st_choice *choice) {
    const st_rank_request *lines = &tuning->plans[plan].request;
    const int64_t extents[] = {lines->rows, lines->cols};
    st_fft_request request;
    int32_t at = 0;
    while (at < 2 && (tuning->rivals[plan][at].fft == NULL || memcmp(&tuning->rivals[plan][at].choice, choice, sizeof *choice) != 0)) at++;
    if (at == 2) {
        rival *made = &tuning->rivals[plan][at = 1 - tuning->last[plan]];
        st_fft_destroy(made->fft);
        st_fft_request_init(&request, ST_FFT_COMPLEX, lines->dtype, 2, extents);
        request.threads = lines->threads;
        request.allow_infinite = 1;
        made->choice = *choice;
        if (st_fft_create(tuning->context, &request, "cpu", choice, &made->fft) != ST_OK) return NULL;
    }
    tuning->last[plan] = at;
    return tuning->rivals[plan][at].fft;
}

static double time_once(const st_fft *fft, const void *input, void *output, void *workspace, uint64_t workspace_bytes) {
    const int64_t start = st_clock_ns();
    return st_fft_run(fft, input, output, workspace, workspace_bytes) == ST_OK ? (double)(st_clock_ns() - start) + 1 : 0;
}

/*
 * Returns the time of one run with a Choice in nanoseconds, or 0 on failure. A short run is repeated, and the second time is returned,
 * because the first run has then warmed the caches.
 */
static double time_of(st_transform_lesson *tuning, int32_t plan, const st_choice *choice, const void *input, void *output) {
    const st_host *host = &tuning->context->resources.host;
    const st_fft *fft = fft_for_choice(tuning, plan, choice);
    const uint64_t workspace_bytes = st_fft_workspace(fft);
    void *workspace = fft == NULL ? NULL : st_allocate(host, (size_t)workspace_bytes);
    if (workspace == NULL) return 0;
    if (st_is_poisoning()) {
        memset(workspace, ST_POISON_BYTE, (size_t)workspace_bytes);
        memset(output, ST_POISON_BYTE, bytes_of(&tuning->plans[plan]));
    }
    double ns = time_once(fft, input, output, workspace, workspace_bytes);
    if (ns > 0 && ns < SHORT_NS) ns = time_once(fft, input, output, workspace, workspace_bytes);
    st_release(host, workspace, (size_t)workspace_bytes);
    return ns;
}

typedef struct fft_pair {
    st_transform_lesson *tuning;
    const st_tuned_fft_run *run;
    char *input, *output;
} fft_pair;

static double time_side(void *user, int side) {
    const fft_pair *pair = user;
    return time_of(pair->tuning, pair->run->plan, &pair->run->turn.sides[side], pair->input, pair->output);
}

/* Times both plans on the same generated data. The call's input may be overwritten or real, and an FFT's time does not depend on it. */
static void run_pair(st_transform_lesson *tuning, st_tuned_fft_run *run) {
    const st_host *host = &tuning->context->resources.host;
    const st_plan *plan = &tuning->plans[run->plan];
    const size_t bytes = bytes_of(plan);
    const int64_t start = st_clock_ns();
    char *own = st_allocate(host, 2 * bytes);
    double ns[ST_SIDES_OF_PAIR];
    int is_timed = 0;
    if (own != NULL) {
        fill((uint32_t *)own, bytes / sizeof(uint32_t));
        memset(own + bytes, 0, bytes); /* or the first run would pay for the page faults */
        is_timed = st_time_pair(&run->turn, time_side, &(fft_pair){tuning, run, own, own + bytes}, ns);
        st_release(host, own, 2 * bytes);
    }
    run->turn.lost_ns = (double)(st_clock_ns() - start);
    st_learner_paired(tuning->context->learner, &run->turn, &plan->request, is_timed ? ns : NULL);
}

/*
 * Verifies a challenger: runs the current Choice and the challenger on the same generated data, and tells the learner whether
 * their results agree to within rounding error.
 */
static void check(st_transform_lesson *tuning, st_tuned_fft_run *run) {
    const st_choice *runner = &run->turn.sides[ST_RUNNER], *challenger = &run->turn.sides[ST_CHALLENGER];
    const st_host *host = &tuning->context->resources.host;
    const st_plan *plan = &tuning->plans[run->plan];
    const size_t bytes = bytes_of(plan);
    const int64_t start = st_clock_ns();
    char *own = st_allocate(host, 3 * bytes);
    int outcome = ST_CHECK_FAILED;
    double ns = 0, challenger_ns = 0;
    if (own != NULL) {
        fill((uint32_t *)own, bytes / sizeof(uint32_t));
        const int32_t was_poisoning = st_set_buffer_poisoning(1);
        ns = time_of(tuning, run->plan, runner, own, own + bytes);
        challenger_ns = time_of(tuning, run->plan, challenger, own, own + 2 * bytes);
        if (ns > 0 && st_is_far_slower(challenger_ns, ns)) /* the run may have stalled */
            challenger_ns = fmin(challenger_ns, time_of(tuning, run->plan, challenger, own, own + 2 * bytes));
        st_set_buffer_poisoning(was_poisoning);
        const st_transform_results results = {plan->request.dtype, (size_t)plan->request.rows, (size_t)plan->request.cols};
        if (ns > 0 && challenger_ns > 0)
            outcome = st_transform_first_off(&results, own + bytes, own + 2 * bytes) < results.lines ? ST_CHECK_DIFFERENT : ST_CHECK_SAME;
        st_release(host, own, 3 * bytes);
    }
    if (outcome == ST_CHECK_DIFFERENT) {
        st_plan wrong = *plan;
        wrong.choice = *challenger;
        st_learning_tell_wrong(tuning->context, ST_BACKEND_CPU - 1, &wrong);
    }
    run->turn.lost_ns = (double)(st_clock_ns() - start);
    st_learner_checked(tuning->context->learner, &run->turn, ns, challenger_ns, outcome);
}

/* ---- runs ------------------------------------------------------------------------------------------------------------- */

void st_transform_lesson_begin(st_transform_lesson *tuning, st_tuned_fft_run *run) {
    *run = (st_tuned_fft_run){.turn.role = ST_TURN_PLAIN};
    if (tuning->context->learner == NULL) return; /* it was closed since */
    run->plan = (int32_t)(atomic_fetch_add_explicit(&tuning->runs, 1, memory_order_relaxed) % (uint32_t)tuning->plan_count);
    st_learner_begin(tuning->context->learner, &tuning->plans[run->plan], ST_BACKEND_CPU - 1, 0, &run->turn);
    if (run->turn.time_counts > 0) run->start_ns = st_clock_ns();
}

void st_transform_lesson_end(st_transform_lesson *tuning, st_tuned_fft_run *run) {
    st_learner *learner = tuning->context->learner;
    if (run->turn.time_counts == 0) return;
    const double ns = st_is_stopped() ? 0 : (double)(st_clock_ns() - run->start_ns);
    st_learner_end(learner, &run->turn, ns);
    if (run->turn.role == ST_TURN_PLAIN) {
        if (run->turn.is_told && tuning->own >= 0 && ns > 0)
            st_learner_tell(learner, &tuning->plans[tuning->own], ST_BACKEND_CPU - 1, 0, ns);
        return;
    }
    if (atomic_flag_test_and_set(&tuning->is_busy)) {
        if (run->turn.role == ST_TURN_PAIR) st_learner_paired(learner, &run->turn, NULL, NULL);
        return;
    }
    char message[ST_MESSAGE_BYTES];
    st_message_copy(message);
    if (run->turn.role == ST_TURN_CHECK)
        check(tuning, run);
    else
        run_pair(tuning, run);
    st_message_set(ST_OK, message);
    atomic_flag_clear(&tuning->is_busy);
}
