/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * resident_tuning.c - a resident call may not wait, compile or allocate, so it runs only *alternatives* that the learner's thread has made:
 *
 *   1. The learner names a Choice. A call finds no alternative with it for its request, asks for one, and runs its own plan.
 *   2. The thread verifies that plan on generated data, which compiles it, and allocates what a trial needs.
 *   3. A call launches its answer and then both plans, each between two readings of the device's clock. All three write the same outputs.
 *   4. Later calls poll these timers, and pass the times to the learner.
 *
 * Alternatives are only appended, so calls read them without a lock.
 */
#include "engine/resident_tuning.h"

#include "base/fork_detection.h"
#include "base/hash64.h"
#include "base/memory.h"
#include "device/caps.h"
#include "device/choice_fields.h"
#include "engine/online_tuning.h"
#include "engine/verification.h"
#include "rank/request.h"

enum { MAX_ALTERNATIVES = 256, RECENT_MISSES = 64, CALLS_PER_POLL = 4 };

/* Verification takes only as many rows as fit in MAX_VERIFIED_BYTES. Trials keep scratch memory, in powers of two up to 256 MiB. */
enum { MAX_VERIFIED_BYTES = 64 << 20, SCRATCH_CLASSES = 29 };

typedef struct alternative {
    st_plan plan;
    int32_t position, has_lengths;
    const st_preparer *preparer;
    st_choice asked;         /* the plan has it normalized for the request */
    _Atomic int32_t outcome; /* ST_CHECK_* */
    void *handle;
    uint64_t scratch_bytes;
    void *scratch; /* its device's, for trials; NULL if it needs none beyond the call's */
} alternative;

/* One pair runs at a time, and only one of its plans is a challenger. So a device's trials can share their scratch memory. */
typedef struct trial_tools {
    _Atomic int32_t has_timers; /* 0: not opened yet; -1: the device has no clock */
    st_gpu_timer timers[ST_SIDES_OF_PAIR];
    void *scratch[SCRATCH_CLASSES];
} trial_tools;

typedef struct timed_pair {
    st_turn turn;
    st_rank_request request;
    int32_t position;
    int32_t read_count; /* of its timers, in the order of their runs */
    double ns[ST_SIDES_OF_PAIR];
} timed_pair;

struct st_resident_tuning {
    uint32_t forks;
    int64_t max_verified_bytes;
    pthread_mutex_t lock; /* only ever tried; guards the pair, the misses, and asking */
    _Atomic int32_t count, is_asked, has_pair;
    int32_t polls;
    timed_pair pair; /* under way if has_pair is set */
    uint64_t misses[RECENT_MISSES];
    trial_tools tools[ST_REGISTRY_MOST];
    alternative alternatives[MAX_ALTERNATIVES]; /* the one after the last is asked for */
};

static const st_backend *backend_at(const st_context *context, int32_t position) { return &context->registry.items[position].backend; }

void st_resident_open(st_context *context) {
    context->resident = st_allocate_zeroed(&context->resources.host, sizeof *context->resident);
    if (context->resident == NULL) return;
    context->resident->forks = st_forks();
    context->resident->max_verified_bytes = MAX_VERIFIED_BYTES;
    pthread_mutex_init(&context->resident->lock, NULL);
}

void st_resident_limit_verification(st_context *context, int64_t bytes) { context->resident->max_verified_bytes = bytes; }

void st_resident_close(st_context *context) {
    st_resident_tuning *self = context->resident;
    if (self == NULL) return;
    /* After a fork, the thread may have been changing these. They are the parent's anyway. */
    const int is_ours = self->forks == st_forks();
    for (int32_t i = 0; i < self->count && is_ours; i++)
        if (self->alternatives[i].handle != NULL) self->alternatives[i].preparer->close(self->alternatives[i].handle);
    for (int32_t position = 0; position < ST_REGISTRY_MOST && is_ours; position++) {
        trial_tools *tools = &self->tools[position];
        if (tools->has_timers == 0) continue;
        const st_backend *backend = backend_at(context, position);
        const st_gpu_self *gpu = backend->self;
        for (int i = 0; i < ST_SIDES_OF_PAIR; i++) gpu->calls->close_timer(gpu->device, &tools->timers[i]);
        for (int i = 0; i < SCRATCH_CLASSES; i++)
            if (tools->scratch[i] != NULL) backend->memory->destroy(backend->self, tools->scratch[i]);
    }
    if (is_ours) pthread_mutex_destroy(&self->lock);
    st_release(&context->resources.host, self, sizeof *self);
    context->resident = NULL;
}

/* ---- in the learner's thread ------------------------------------------------------------------------------------------ */

static int open_timers(const st_context *context, const st_gpu_self *gpu, trial_tools *tools) {
    st_gpu_opened opened;
    if (tools->has_timers != 0) return tools->has_timers > 0;
    st_status status = gpu->calls->open(gpu->device, &opened);
    if (status == ST_OK && opened.breaks_captures) status = st_fail(ST_E_UNSUPPORTED, "it needs a ROCm that is known to be newer than 7.2");
    for (int i = 0; i < ST_SIDES_OF_PAIR && status == ST_OK; i++) status = gpu->calls->open_timer(gpu->device, &tools->timers[i]);
    if (status != ST_OK) st_learning_warn(context, "no learning from data on the GPU", st_last_message());
    tools->has_timers = status == ST_OK ? 1 : -1;
    return status == ST_OK;
}

static st_status begin_background(const st_gpu_self *gpu) {
    return gpu->calls->begin_background == NULL ? ST_OK : gpu->calls->begin_background(gpu->device);
}

static void end_background(const st_gpu_self *gpu) {
    if (gpu->calls->end_background != NULL) gpu->calls->end_background(gpu->device);
}

static int verify(st_context *context, const alternative *made) {
    st_plan plan = made->plan;
    st_rank_request *request = &plan.request;
    const char *wrong_on;
    const int64_t row_bytes = request->cols * st_dtype_size(request->dtype) + 32 * st_request_width(request);
    const int64_t rows = context->resident->max_verified_bytes / row_bytes;
    if (rows < request->rows) request->rows = rows > 1 ? rows : 1;
    if (st_verify_plan(context, &plan, made->has_lengths, &wrong_on) != ST_OK) return ST_CHECK_FAILED;
    if (wrong_on != NULL) return ST_CHECK_DIFFERENT;
    const int is_compiled = made->preparer != NULL || request->rows == made->plan.request.rows; /* more rows may take other kernels */
    return is_compiled || st_compile_plan(context, &made->plan) == ST_OK ? ST_CHECK_SAME : ST_CHECK_FAILED;
}

/* On entry, made->scratch_bytes is what the call has. */
static int prepare(const st_backend *backend, trial_tools *tools, alternative *made) {
    const uint64_t given = made->scratch_bytes;
    if (made->preparer->prepare(backend, &made->plan, &made->handle, &made->scratch_bytes) != ST_OK) return 0;
    if (made->scratch_bytes <= given) return 1;
    int32_t size = st_octave((int64_t)made->scratch_bytes);
    if (size >= SCRATCH_CLASSES) return 0;
    for (int32_t larger = size; larger < SCRATCH_CLASSES; larger++)
        if (tools->scratch[larger] != NULL) size = larger;
    if (tools->scratch[size] == NULL && backend->memory->create(backend->self, (uint64_t)1 << size, &tools->scratch[size]) != ST_OK)
        return 0;
    made->scratch = tools->scratch[size];
    return 1;
}

void st_resident_prepare(void *user) {
    st_context *context = user;
    st_resident_tuning *self = context->resident;
    alternative *made = &self->alternatives[self->count];
    const st_backend *backend = backend_at(context, made->position);
    trial_tools *tools = &self->tools[made->position];
    made->outcome = ST_CHECK_FAILED;
    if (open_timers(context, backend->self, tools) && begin_background(backend->self) == ST_OK) {
        made->outcome = verify(context, made);
        end_background(backend->self);
    }
    if (made->outcome == ST_CHECK_DIFFERENT) st_learning_tell_wrong(context, made->position, &made->plan);
    if (made->outcome == ST_CHECK_SAME && made->preparer != NULL && !prepare(backend, tools, made)) made->outcome = ST_CHECK_FAILED;
    for (alternative *each = self->alternatives; each < made; each++) { /* a rule covers many shapes, so one wrong answer counts for all */
        const int is_wrong = each->outcome == ST_CHECK_DIFFERENT || made->outcome == ST_CHECK_DIFFERENT;
        if (is_wrong && each->position == made->position && st_choice_same(&each->asked, &made->asked))
            each->outcome = made->outcome = ST_CHECK_DIFFERENT;
    }
    self->count++;
    self->is_asked = 0;
}

st_status st_resident_verify_in_range(const st_robustness_check *check, char where[ST_REASON_BYTES]) {
    int32_t position;
    st_status status = st_device_find(check->context, check->plan->device, &position);
    if (status != ST_OK) return status;
    const st_gpu_self *gpu = backend_at(check->context, position)->self;
    if ((status = begin_background(gpu)) != ST_OK) return status;
    status = st_verify_in_range(check, where);
    end_background(gpu);
    return status;
}

/* ---- in calls --------------------------------------------------------------------------------------------------------- */

static int is_capturing(const st_context *context, const st_resident_call *call) {
    return call->preparer != NULL && call->preparer->is_capturing(backend_at(context, call->position), call->stream);
}

/* Only a shape that comes again is worth a compilation. */
static int has_missed_before(st_resident_tuning *self, const st_rank_request *request) {
    const int64_t shape[] = {request->rows, request->cols, st_request_width(request)};
    const uint64_t hash = st_hash64_of(shape, sizeof shape, 0), before = self->misses[hash % RECENT_MISSES];
    self->misses[hash % RECENT_MISSES] = hash;
    return before == hash;
}

static void ask(const st_context *context, const st_resident_call *call, const st_choice *choice) {
    st_resident_tuning *self = context->resident;
    if (self->is_asked || pthread_mutex_trylock(&self->lock) != 0) return;
    if (!self->is_asked && self->count < MAX_ALTERNATIVES && has_missed_before(self, &call->plan->request) &&
        !is_capturing(context, call)) {
        alternative *asked = &self->alternatives[self->count];
        *asked =
            (alternative){*call->plan, call->position, call->has_lengths, call->preparer, *choice, .scratch_bytes = call->scratch_bytes};
        asked->plan.choice = *choice;
        st_choice_normalise(backend_at(context, call->position), &call->plan->request, &call->plan->caps, &asked->plan.choice, NULL);
        asked->plan.source = ST_SOURCE_CALLER; /* so that it never hands over */
        self->is_asked = 1;
        st_learner_ask(context->learner);
    }
    pthread_mutex_unlock(&self->lock);
}

/* Returns the alternative with a Choice for the call. If there is none, asks for it and returns NULL. */
static const alternative *find(const st_context *context, const st_resident_call *call, const st_choice *choice) {
    const st_resident_tuning *self = context->resident;
    for (int32_t i = self->count - 1; i >= 0; i--) {
        const alternative *each = &self->alternatives[i];
        if (st_is_same_request(&each->plan.request, &call->plan->request) && st_choice_same(&each->asked, choice) &&
            each->position == call->position && each->has_lengths == call->has_lengths && each->preparer == call->preparer)
            return each;
    }
    ask(context, call, choice);
    return NULL;
}

/* Returns 0 if the GPU has not finished the pair. */
static int report_pair(const st_context *context, timed_pair *pair) {
    const st_gpu_self *gpu = backend_at(context, pair->position)->self;
    st_gpu_timer *timers = context->resident->tools[pair->position].timers;
    for (; pair->read_count < ST_SIDES_OF_PAIR; pair->read_count++) {
        const int side = (pair->turn.first + pair->read_count) % ST_SIDES_OF_PAIR;
        if (!gpu->calls->read_timer(gpu->device, &timers[side], &pair->ns[side])) return 0;
    }

    const int is_timed = pair->ns[ST_RUNNER] > 0 && pair->ns[ST_CHALLENGER] > 0;
    pair->turn.lost_ns = pair->ns[ST_RUNNER] + pair->ns[ST_CHALLENGER];
    st_learner_paired(context->learner, &pair->turn, &pair->request, is_timed ? pair->ns : NULL);
    return 1;
}

static void poll_timers(const st_context *context, const st_resident_call *call) {
    st_resident_tuning *self = context->resident;
    if (pthread_mutex_trylock(&self->lock) != 0) return;
    self->polls = (self->polls + 1) % CALLS_PER_POLL;
    if (self->polls == 0 && self->has_pair && !is_capturing(context, call) && report_pair(context, &self->pair)) self->has_pair = 0;
    pthread_mutex_unlock(&self->lock);
}

/* Fills *launch with a Choice if that is ready, and otherwise with the call's own plan. Returns 0 if it is not ready. */
static int choose(const st_context *context, st_resident_call *call, const st_turn *turn, const st_choice *choice, int is_trial,
                  st_resident_launch *launch) {
    *launch = (st_resident_launch){.plan = call->plan};
    if (st_choice_same(choice, &call->plan->choice)) return 1;
    const alternative *found = find(context, call, choice);
    if (found == NULL) return 0;
    const int32_t outcome = found->outcome;
    if (outcome != ST_CHECK_SAME) { /* the learner has only heard that it passed for another shape */
        st_turn check = *turn;
        check.sides[ST_CHALLENGER] = *choice;
        if (is_trial || outcome == ST_CHECK_DIFFERENT) st_learner_checked(context->learner, &check, 0, 0, outcome);
        return 0;
    }
    if (found->scratch_bytes > call->scratch_bytes) {
        if (!is_trial) call->wanted_scratch_bytes = found->scratch_bytes;
        if (!is_trial || found->scratch == NULL) return 0;
        launch->scratch = found->scratch;
    }
    launch->plan = &found->plan;
    launch->handle = found->handle;
    return 1;
}

/* Launches the answer, which warms the caches, and then both sides with their timers. Returns 0 if a launch fails. */
static int launch_sides(const st_resident_call *call, const st_turn *turn, st_resident_launch *launches, st_gpu_timer *timers) {
    if (call->launch(call, &launches[turn->pays ? ST_CHALLENGER : ST_RUNNER]) != ST_OK) return 0;
    for (int i = 0; i < ST_SIDES_OF_PAIR; i++) {
        const int side = (turn->first + i) % ST_SIDES_OF_PAIR;
        timers[side].is_started = 0;
        launches[side].timer = &timers[side];
        if (call->launch(call, &launches[side]) != ST_OK) return 0;
    }
    return 1;
}

/* Answers a call and launches its pair. Returns 0 if it cannot, or if that fails; the call then still needs its answer. */
static int launch_pair(const st_context *context, st_resident_call *call, const st_turn *turn) {
    st_resident_tuning *self = context->resident;
    trial_tools *tools = &self->tools[call->position];
    st_resident_launch launches[ST_SIDES_OF_PAIR];
    for (int side = 0; side < ST_SIDES_OF_PAIR; side++)
        if (!choose(context, call, turn, &turn->sides[side], side == ST_CHALLENGER, &launches[side])) return 0;
    if (tools->has_timers <= 0 || self->has_pair || is_capturing(context, call) || pthread_mutex_trylock(&self->lock) != 0) return 0;

    const int is_launched = !self->has_pair && launch_sides(call, turn, launches, tools->timers);
    if (is_launched) {
        self->pair = (timed_pair){.turn = *turn, .request = call->plan->request, .position = call->position};
        self->has_pair = 1;
    }
    pthread_mutex_unlock(&self->lock);
    return is_launched;
}

static void report_check(const st_context *context, const st_resident_call *call, const st_turn *turn) {
    const alternative *found = find(context, call, &turn->sides[ST_CHALLENGER]);
    if (found != NULL || context->resident->count == MAX_ALTERNATIVES)
        st_learner_checked(context->learner, turn, 0, 0, found != NULL ? found->outcome : ST_CHECK_FAILED);
}

st_status st_resident_run(const st_context *context, st_resident_call *call) {
    const st_plan *plan = call->plan;
    const st_resident_launch own = {.plan = plan};
    st_resident_launch launch = own;
    st_turn turn;
    if (context->resident->forks != st_forks() || !st_is_gpu(plan->caps.backend) || !st_is_learnable(plan)) return call->launch(call, &own);
    if (context->resident->has_pair) poll_timers(context, call);

    st_learner_begin(context->learner, plan, call->position, st_form_of(&plan->request, call->has_lengths) | ST_FORM_RESIDENT, &turn);
    if (turn.role == ST_TURN_CHECK) report_check(context, call, &turn);
    if (turn.role == ST_TURN_PAIR) {
        if (launch_pair(context, call, &turn)) return ST_OK;
        st_learner_paired(context->learner, &turn, NULL, NULL);
    }

    if (turn.has_choice) (void)choose(context, call, &turn, &turn.choice, 0, &launch);
    const st_status status = call->launch(call, &launch);
    return status == ST_OK || launch.plan == plan ? status : call->launch(call, &own);
}
