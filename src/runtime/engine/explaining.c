/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* explaining.c - plans looked into: how they come about, for this machine or another, and what else could run. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"
#include "gpu_plan/substitutes.h"
#include "engine/default_context.h"
#include "engine/online_tuning.h"
#include "engine/planning.h"
#include "engine/tuned_results.h"
#include "plan/cell_sources.h"
#include "plan/explain.h"
#include "spiraltorch/plan.h"

/* ---- for a place ------------------------------------------------------------------------------------------------- */

/* A request on the device that a place means, and what its plan may draw on. */
struct scene {
    st_target target;
    st_sources sources;
    const st_registered *device;
    char identity[256];
    int is_for_gpu_tensors;
    uint32_t findings; /* about the GPU that would run a selection */
};

static st_status look(const st_context *context, const st_rank_request *request, const st_plan_place *place, struct scene *scene) {
    st_plan_place own = {.struct_size = sizeof own};
    st_status status = place == NULL ? ST_OK : ST_READ_STRUCT(st_plan_place, &own, place, "place");
    if (status != ST_OK) return status;
    if (own.identity != NULL && strlen(own.identity) >= sizeof scene->identity)
        return st_fail(ST_E_ARGUMENT, "place.identity has %zu bytes; it may have up to %zu", strlen(own.identity), sizeof scene->identity - 1);
    if ((status = st_target_find(context, request, own.device, own.caps, &scene->target)) != ST_OK) return status;
    scene->device = &context->registry.items[scene->target.position];
    scene->sources = st_sources_of(context, scene->target.position);
    scene->sources.has_lengths = scene->target.has_lengths = own.has_lengths != 0;
    st_rank_request *resolved = &scene->target.request;
    const int selects_on_gpu = st_is_gpu(scene->target.caps.backend) && resolved->kind <= ST_WINDOW;
    scene->findings = selects_on_gpu && own.caps == NULL ? st_gpus_findings(&scene->device->backend) : 0;
    scene->is_for_gpu_tensors = own.for_tensors != 0 && selects_on_gpu;
    if (scene->is_for_gpu_tensors) st_gpu_request_of_tensor(resolved);
    if (ST_HAS_TUNED_RESULTS) scene->sources.table = st_view_for(context, &scene->target);
    status = st_device_key(scene->device, &scene->target.caps, NULL, scene->identity);
    if (own.identity == NULL || (status == ST_OK && strcmp(own.identity, scene->identity) == 0)) return status;
    /* Only another device's identity goes into the sources: with one, a plan does not hear what machines of this kind found. */
    scene->sources.identity = scene->identity;
    return st_device_key(scene->device, &scene->target.caps, own.identity, scene->identity);
}

static st_status decide(const struct scene *scene, st_plan *plan, st_decision *decision) {
    return st_explain_in_cell(scene->device, &scene->target.caps, &scene->target.request, &scene->sources, plan, decision);
}

/* How much slower rules make a tensor's plan than the default, which tensors may avoid too. 1 if the note is not worth giving. */
static double slowdown_for_tensors(const struct scene *scene, const st_device_info *info, const st_plan *plan, const st_choice *fallback) {
    st_plan usual;
    if (st_plan_of_choice(scene->device, &scene->target.caps, &scene->target.request, fallback, ST_SOURCE_FALLBACK, &usual) != ST_OK)
        return 1;
    st_gpu_fit_to_tensors(info, scene->findings, &usual, NULL);
    return usual.predicted_ns > 0 && plan->predicted_ns > ST_MUCH_SLOWER * usual.predicted_ns ? plan->predicted_ns / usual.predicted_ns : 1;
}

/* The plan that calls run now, which online autotuning or a driver's fault may have changed since the rules were loaded. */
static st_status decide_current(const st_context *context, const struct scene *scene, st_plan *plan, st_decision *decision) {
    st_changes *changes = decision != NULL ? &decision->changes : NULL;
    st_status status = decide(scene, plan, decision);
    if (status == ST_OK && !scene->is_for_gpu_tensors)
        status = st_learning_amend(context, scene->target.position, &scene->sources, plan, decision);
    if (status != ST_OK) return status;
    st_gpu_fit_to_findings(scene->findings, plan, changes);
    if (!scene->is_for_gpu_tensors) return ST_OK;

    st_device_info info = scene->device->info;
    const st_plan of_array = *plan;
    info.software &= st_same_hardware(&plan->caps, &info.caps); /* other caps describe hardware */
    st_gpu_fit_to_tensors(&info, scene->findings, plan, changes);
    if (strcmp(of_array.kernel, plan->kernel) != 0)
        st_note(decision, "an array would run %s, which tensors avoid because their queue cannot repeat a call", of_array.kernel);
    /* A rule that costs an array nothing may still cost a tensor the small workgroup of its default plan. */
    if (decision != NULL && plan->source == ST_SOURCE_DSL)
        decision->slowed = slowdown_for_tensors(scene, &info, plan, &decision->proposals[0].choice);
    return ST_OK;
}

st_status st_plan_identity(st_context *context, const st_rank_request *request, const st_plan_place *place, char text[256]) {
    ST_PLAIN_FLOATS;
    struct scene scene;
    if (text == NULL) return st_fail(ST_E_ARGUMENT, "text is NULL");
    context = st_context_or_default(context);
    const st_status status = look(context, request, place, &scene);
    if (status == ST_OK) memcpy(text, scene.identity, sizeof scene.identity);
    return status;
}

st_status st_plan_for(st_context *context, const st_rank_request *request, const st_plan_place *place, st_plan *plan) {
    ST_PLAIN_FLOATS;
    struct scene scene;
    st_plan made;
    if (plan == NULL) return st_fail(ST_E_ARGUMENT, "plan is NULL");
    context = st_context_or_default(context);
    st_status status = look(context, request, place, &scene);
    if (status == ST_OK) status = decide_current(context, &scene, &made, NULL);
    if (status != ST_OK) return status;
    *plan = made;
    plan->automatic = scene.target.automatic;
    return ST_OK;
}

/* ---- explanations ------------------------------------------------------------------------------------------------ */

st_status st_plan_explain_for(st_context *context, const st_rank_request *request, const st_plan_place *place, int32_t json, char *text,
                              uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    struct scene scene;
    st_plan plan;
    st_decision decision;
    st_status status;
    st_text_page page;
    if ((status = st_text_page_start(&page, text, capacity, length)) != ST_OK) return status;
    context = st_context_or_default(context);
    if ((status = look(context, request, place, &scene)) != ST_OK) return status;
    if ((status = decide_current(context, &scene, &plan, &decision)) != ST_OK) return status;
    for (int32_t i = 0; i < context->rules.note_count; i++) st_note(&decision, "%s", context->rules.notes[i]);
    if (context->tables.note[0] != '\0') st_note(&decision, "%s", context->tables.note);
    if (context->rules.passed_over[0] != '\0') st_note(&decision, "%s", context->rules.passed_over);
#if !defined(ST_BROWSER) && !defined(ST_WITHOUT_GPU)
    const st_automatic *automatic = &context->automatic;
    if (scene.target.automatic && !context->is_default && !automatic->order.are_named && !st_automatic_uses_gpus(automatic))
        decision.auto_status = "considers no GPU until 'spiraltorch check' passes on one, or ST_DEVICE_AUTO_PRIORITIES names one";
#endif
    st_note_unheard(scene.device, &plan, &scene.sources, &decision);
    if (json)
        status = st_explain_json(&plan, &decision, &page);
    else
        st_explain_text(scene.device, &plan, &decision, &page);
    return status == ST_OK ? st_text_page_finish(&page, length) : status;
}

st_status st_plan_explain(st_context *context, const st_rank_request *request, const char *device, const st_device_caps *caps,
                          int32_t json, char *text, uint64_t capacity, uint64_t *length) {
    ST_PLAIN_FLOATS;
    const st_plan_place place = {.struct_size = sizeof place, .device = device, .caps = caps};
    return st_plan_explain_for(context, request, &place, json, text, capacity, length);
}

st_status st_plan_rules_cost(st_context *context, const st_rank_request *request, const st_plan_place *place, st_rules_cost *cost) {
    ST_PLAIN_FLOATS;
    struct scene scene;
    st_plan plan;
    st_decision decision;
    st_rules_cost own = {.struct_size = sizeof own, .factor = 1};
    if (cost == NULL) return st_fail(ST_E_ARGUMENT, "cost is NULL");
    context = st_context_or_default(context);
    st_status status = ST_CHECK_SIZE(st_rules_cost, cost, "cost");
    if (status == ST_OK) status = look(context, request, place, &scene);
    if (status == ST_OK) status = decide(&scene, &plan, &decision);
    if (status != ST_OK) return status;
    if (decision.slowed > 1) {
        own.factor = decision.slowed;
        own.line = decision.slowed_by.number;
        snprintf(own.rules, sizeof own.rules, "%s", decision.slowed_by.place);
    }
    *cost = own;
    return ST_OK;
}

/* ---- families ---------------------------------------------------------------------------------------------------- */

/* Puts a Choice among the families, which stand by rising time; only the fastest of each kernel stays. Returns their number. */
static int32_t place_family(st_plan_family *families, int32_t count, const st_plan_family *found) {
    int32_t at = 0;
    while (at < count && strcmp(families[at].kernel, found->kernel) != 0) at++;
    if (at < count && families[at].predicted_ns <= found->predicted_ns) return count;
    count += at == count;
    for (; at > 0 && families[at - 1].predicted_ns > found->predicted_ns; at--) families[at] = families[at - 1];
    families[at] = *found;
    return count;
}

static int32_t gather_families(const struct scene *scene, st_choice *choices, st_plan_family *families) {
    const st_backend *backend = &scene->device->backend;
    const st_device_caps *caps = &scene->target.caps;
    const st_rank_request *request = &scene->target.request;
    int32_t candidates = backend->candidates(backend->self, request, caps, choices, ST_BACKEND_CANDIDATES), count = 0;
    candidates = candidates < ST_BACKEND_CANDIDATES ? candidates : ST_BACKEND_CANDIDATES;
    for (int32_t i = 0; i < candidates; i++) {
        st_plan_family found = {.choice = choices[i]};
        backend->describe(backend->self, request, &found.choice, caps, found.kernel);
        found.kernel[sizeof found.kernel - 1] = '\0';
        found.predicted_ns = st_predict(scene->device, caps, request, &found.choice);
        count = place_family(families, count, &found);
    }
    return count;
}

st_status st_plan_families(st_context *context, const st_rank_request *request, const st_plan_place *place, st_plan_family *families,
                           int32_t capacity, int32_t *count) {
    ST_PLAIN_FLOATS;
    struct scene scene;
    if (count == NULL) return st_fail(ST_E_ARGUMENT, "count is NULL");
    if (capacity < 0) return st_fail(ST_E_ARGUMENT, "capacity is %d; it must be at least 0", capacity);
    if (families == NULL && capacity > 0)
        return st_fail(ST_E_ARGUMENT, "families is NULL but capacity is %d; use capacity 0 to count", capacity);
    context = st_context_or_default(context);
    const st_status status = look(context, request, place, &scene);
    if (status != ST_OK) return status;
    const st_host *host = &context->resources.host;
    const size_t bytes = ST_BACKEND_CANDIDATES * (sizeof(st_plan_family) + sizeof(st_choice));
    st_plan_family *found = st_allocate(host, bytes);
    if (found == NULL) return st_fail(ST_E_MEMORY, "no memory for the families of kernels");
    *count = gather_families(&scene, (st_choice *)(found + ST_BACKEND_CANDIDATES), found);
    for (int32_t i = 0; i < *count && i < capacity; i++) families[i] = found[i];
    st_release(host, found, bytes);
    if (capacity > 0 && *count > capacity) return st_fail(ST_E_CAPACITY, "capacity is %d but there are %d families", capacity, *count);
    return ST_OK;
}

/* ---- rules of a caller's own ------------------------------------------------------------------------------------- */

st_status st_context_set_rules(st_context *context, const char *name, const char *text, uint64_t bytes) {
    ST_PLAIN_FLOATS;
    if (context == NULL || (text != NULL && name == NULL)) return st_fail(ST_E_ARGUMENT, "%s is NULL", context == NULL ? "context" : "name");
    const st_host *host = &context->resources.host;
    st_plan_cache *plans = NULL;
    st_rules *rules = st_allocate(host, sizeof *rules);
    if (rules == NULL) return st_fail(ST_E_MEMORY, "no memory to load rules");
    st_rule_book like = context->rules.book;
    if (context->heuristics != ST_HEURISTICS_ALL) like.soft = 1; /* it read no rules, and no variable about them */
    st_status status = st_rules_read(host, &like, name, text, (size_t)bytes, rules);
    if (status == ST_OK) status = st_plan_cache_create(host, &plans);
    if (status == ST_OK) st_context_exchange(context, rules, NULL, plans);
    st_rule_book_clear(&rules->book);
    st_release(host, rules, sizeof *rules);
    return status;
}
