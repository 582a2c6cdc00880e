/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* planning.c - requests to plans, by way of the plan cache. */
#include "engine/planning.h"

#include <string.h>

#include "base/fail.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "device/caps.h"
#include "device/choice_fields.h"
#include "engine/cpu_context.h"
#include "engine/slow_rules.h"
#include "engine/tuned_results.h"
#include "rank/request.h"

uint64_t st_plan_workspace(const st_context *context, const st_registered *registered, const st_plan *plan) {
    const st_backend_services services = st_services_of(context, plan->request.threads);
    if (registered->info.caps.backend != ST_BACKEND_CPU) return ST_WORKSPACE_ASKED;
    return registered->backend.workspace(registered->backend.self, plan, &services);
}

/* How often the hints from other machines have changed. */
static uint32_t hints_edition(const st_context *context) {
    if (context->learner == NULL) return 0;
    return atomic_load_explicit(&context->extensions->wishes(context->learner)->edition, memory_order_relaxed);
}

/* st_target_plan without its warning, for a plan that may serve only to pick a device. */
static st_status find_plan(const st_context *context, const st_target *target, st_plan *plan, uint64_t *workspace) {
    st_plan_answer answer;
    const st_registered *registered = &context->registry.items[target->position];
    st_plan_key key = st_plan_key_of(&target->request, target->position, &target->caps);
    /* Beside the element's type, which is a small number: plans from before other machines were heard are not found again. */
    key.words[0] ^= (uint64_t)(hints_edition(context) & 0xffffff) << 8;
    key.words[0] ^= (uint64_t)target->has_lengths << 7;
    key.words[0] ^= (uint64_t)st_tuned_count(&context->tables) << 40; /* above the kind, which is a small number too */
    if (st_plan_cache_find(context->plans, &key, &answer)) {
        plan->struct_size = sizeof *plan;
        plan->source = answer.source;
        plan->request = target->request;
        plan->choice = answer.choice;
        plan->caps = target->caps;
        memcpy(plan->device, registered->info.id, sizeof plan->device);
        memcpy(plan->kernel, answer.kernel, sizeof plan->kernel);
        plan->predicted_ns = answer.predicted_ns;
        plan->automatic = target->automatic;
        plan->hands_over = answer.hands_over;
        if (workspace != NULL) *workspace = answer.workspace;
        return ST_OK;
    }
    st_plan made;
    const st_cell_memo memo = st_plan_cache_cells(context->plans, &key);
    const st_status status = context->extensions->decide(context, target, &memo, &made);
    if (status != ST_OK) return status;
    memset(&answer, 0, sizeof answer);
    answer.choice = made.choice;
    answer.source = (int16_t)made.source;
    answer.hands_over = (int16_t)made.hands_over;
    memcpy(answer.kernel, made.kernel, sizeof answer.kernel);
    answer.predicted_ns = made.predicted_ns;
    answer.workspace = st_plan_workspace(context, registered, &made);
    if (workspace != NULL) *workspace = answer.workspace;
    st_plan_cache_keep(context->plans, &key, &answer);
    *plan = made;
    plan->automatic = target->automatic;
    return ST_OK;
}

static void warn_if_slow(const st_context *context, const st_target *target, const st_plan *plan) {
    if (plan->source == ST_SOURCE_DSL && atomic_load_explicit(&context->slow_rule, memory_order_relaxed) == ST_SLOW_RULE_NOTED)
        context->extensions->warn_of_slow_rule(context, target, plan);
}

st_status st_target_plan(const st_context *context, const st_target *target, st_plan *plan, uint64_t *workspace) {
    const st_status status = find_plan(context, target, plan, workspace);
    if (status == ST_OK) warn_if_slow(context, target, plan);
    return status;
}

int st_target_ns(const st_context *context, int32_t choice, const st_rank_request *copied, st_target *target, double *ns) {
    const st_auto_device *device = &context->automatic.devices[choice];
    st_plan plan;
    target->position = device->position;
    target->caps = context->registry.items[device->position].info.caps;
    if (atomic_load(&context->automatic.failures[device->position].lost) || find_plan(context, target, &plan, NULL) != ST_OK) return 0;
    *ns = plan.predicted_ns + (target->caps.backend == ST_BACKEND_CPU ? 0 : st_transfer_ns(&device->transfer, copied));
    return 1;
}

st_status st_plan_without_gpus(const st_context *context, const st_rank_request *copied, st_target *target, st_plan *plan,
                               uint64_t *workspace, int *is_planned) {
    *is_planned = 0;
    if (st_gpus_are_discovered(&context->discovery)) return ST_OK;
    target->position = ST_BACKEND_CPU - 1;
    target->automatic = 1;
    target->caps = context->registry.items[target->position].info.caps;
    const st_status status = find_plan(context, target, plan, workspace);
    *is_planned = status == ST_OK && !st_automatic_may_pick_gpu(&context->automatic, copied, plan->predicted_ns);
    if (status == ST_E_MEMORY || !st_automatic_uses_gpus(&context->automatic)) return status;
    return *is_planned ? ST_OK : st_gpus_discover(context);
}

/* Moves a target to the device on which auto expects its request to be answered first. */
static st_status pick(const st_context *context, st_target *target) {
    const st_automatic *automatic = &context->automatic;
    double least = 0;
    st_plan on_cpu;
    int is_planned;
    st_status status = st_plan_without_gpus(context, &target->request, target, &on_cpu, NULL, &is_planned);
    if (status != ST_OK || is_planned) return status;
    status = st_automatic_first(automatic, &target->position);
    if (status != ST_OK) return status;
    target->automatic = 1;
    target->caps = context->registry.items[target->position].info.caps;
    if (automatic->count == 1) return ST_OK;
    st_target found = *target;
    for (int32_t i = 0; i < automatic->count; i++) {
        st_target candidate = *target;
        double ns;
        if (!st_target_ns(context, i, &target->request, &candidate, &ns) || (least > 0 && ns >= least)) continue;
        least = ns;
        found = candidate;
    }
    *target = found;
    return ST_OK;
}

static st_status find_device(const st_context *context, const char *device, const st_device_caps *caps, st_target *target) {
    st_status status;
    target->automatic = 0;
    if (caps == NULL) {
        if (device == NULL || strcmp(device, "auto") == 0) return pick(context, target);
        if ((status = st_device_find(context, device, &target->position)) != ST_OK) return status;
        target->caps = context->registry.items[target->position].info.caps;
        return ST_OK;
    }
    if (device != NULL) return st_fail(ST_E_ARGUMENT, "device and caps are both given; with caps, device must be NULL");
    if ((status = st_caps_check(caps)) != ST_OK) return status;
    if (caps->backend == ST_BACKEND_CALLER)
        return st_fail(ST_E_ARGUMENT, "caps.backend is ST_BACKEND_CALLER; name a registered backend's device by its id");
    /* A plan for a GPU's caps uses the tuning table and learned rules of the device that is present, if they match. */
    if (caps->backend != ST_BACKEND_CPU) {
        if ((status = st_gpus_discover(context)) != ST_OK) return status;
        if (caps->backend > context->registry.count)
            return st_fail(ST_E_UNSUPPORTED, "caps are a GPU's, but a NULL context, and one of the source bundle, plan only for the CPU");
    }
    target->position = caps->backend - 1;
    target->caps = *caps;
    return ST_OK;
}

st_status st_target_find(const st_context *context, const st_rank_request *request, const char *device,
                         const st_device_caps *caps, st_target *target) {
    target->has_lengths = 0;
    st_status status = st_planned_request_check(request, context->resources.threads, &target->request);
    if (status == ST_OK) status = find_device(context, device, caps, target);
    return status == ST_OK ? st_kind_check(&context->registry.items[target->position], &target->request) : status;
}

static st_status plan_request(const st_context *context, const st_rank_request *request, const char *device, const st_device_caps *caps,
                              int has_lengths, st_plan *plan, int32_t *position, uint64_t *workspace) {
    st_target target;
    target.has_lengths = has_lengths;
    st_status status = st_planned_request_check(request, context->resources.threads, &target.request);
    if (status != ST_OK) return status;
    int is_planned = 0;
    if (caps == NULL && (device == NULL || strcmp(device, "auto") == 0))
        status = st_plan_without_gpus(context, &target.request, &target, plan, workspace, &is_planned);
    if (is_planned) warn_if_slow(context, &target, plan);
    if (status == ST_OK && !is_planned) {
        target.has_lengths = 0; /* auto picks the device that st_plan_request names */
        status = find_device(context, device, caps, &target);
        target.has_lengths = has_lengths;
        if (status == ST_OK) status = st_kind_check(&context->registry.items[target.position], &target.request);
        if (status == ST_OK) status = st_target_plan(context, &target, plan, workspace);
    }
    if (status == ST_OK) *position = target.position;
    return status;
}

st_status st_request_plan(const st_context *context, const st_rank_request *request, const char *device, const st_device_caps *caps,
                          st_plan *plan, int32_t *position, uint64_t *workspace) {
    return plan_request(context, request, device, caps, 0, plan, position, workspace);
}

/* Whether any source may plan a call with lengths differently from one without. If none does, both share their cached plans. */
static int tells_lengths_apart(const st_context *context) {
    const st_rule_book *book = &context->rules.book;
    if (context->tables.has_lengths || st_tuned_count(&context->tables) > 0 || book->names_lengths || book->learned.has_lengths) return 1;
    return hints_edition(context) > 0;
}

st_status st_request_plan_with_lengths(const st_context *context, const st_rank_request *request, st_plan *plan, int32_t *position,
                                       uint64_t *workspace) {
    return plan_request(context, request, NULL, NULL, tells_lengths_apart(context), plan, position, workspace);
}

int st_plan_for_lengths(const st_context *context, int32_t position, const st_plan *plan, st_plan *tuned) {
    if (plan->source == ST_SOURCE_CALLER || !tells_lengths_apart(context)) return 0;
    st_target target = {.request = plan->request, .position = position, .automatic = plan->automatic, .caps = plan->caps};
    if (st_target_plan(context, &target, tuned, NULL) != ST_OK || memcmp(&tuned->choice, &plan->choice, sizeof plan->choice) != 0) return 0;
    target.has_lengths = 1;
    return st_target_plan(context, &target, tuned, NULL) == ST_OK && memcmp(&tuned->choice, &plan->choice, sizeof plan->choice) != 0;
}

st_status st_plan_request(st_context *context, const st_rank_request *request, const char *device, const st_device_caps *caps,
                          st_plan *plan) {
    ST_PLAIN_FLOATS;
    st_plan made;
    int32_t position;
    if (plan == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    const st_status status = st_request_plan(st_context_or_default(context), request, device, caps, &made, &position, NULL);
    if (status == ST_OK) *plan = made;
    return status;
}

st_status st_plan_rank(st_context *context, int32_t kind, int64_t rows, int64_t cols, int64_t k, const st_device_caps *caps,
                       st_plan *plan) {
    ST_PLAIN_FLOATS;
    st_rank_request request;
    if (kind == ST_WINDOW) return st_fail(ST_E_ARGUMENT, "kind is ST_WINDOW; plan a window with st_plan_request");
    st_rank_request_init(&request, kind, rows, cols, k);
    return st_plan_request(context, &request, NULL, caps, plan);
}

/* The kernel's name, the prediction and whether a GPU's plan hands over are carried along. */
st_status st_plan_revise(const st_context *context, const st_plan *plan, st_plan *revised, int32_t *position) {
    st_status status;
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (plan == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    if (st_check_size(plan, sizeof *plan, "plan", "make the plan with st_plan_request") != ST_OK) return ST_E_ARGUMENT;
    if (memchr(plan->device, '\0', sizeof plan->device) == NULL || memchr(plan->kernel, '\0', sizeof plan->kernel) == NULL)
        return st_fail(ST_E_ARGUMENT, "plan.device or plan.kernel is not a string; make the plan with st_plan_request");
    *revised = *plan;
    if ((status = st_request_check(&plan->request, context->resources.threads, &revised->request)) != ST_OK) return status;
    if ((status = st_device_find(context, plan->device, position)) != ST_OK) return status;
    const st_registered *registered = &context->registry.items[*position];
    if ((status = st_choice_check(&plan->choice)) != ST_OK) return status;
    if ((status = st_choice_legal(registered, revised->request.kind, &plan->choice)) != ST_OK) return status;
    revised->caps = registered->info.caps;
    st_choice_fit(&registered->backend, &revised->request, &revised->caps, &revised->choice);
    return ST_OK;
}
