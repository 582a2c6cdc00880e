/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fit_examples.c - turns findings into examples, and scores the planner's decisions against them. */
#include "rule_fit/fit_examples.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "base/splitmix.h"
#include "device/choice_fields.h"
#include "device/normalise.h"
#include "engine/context_state.h"
#include "engine/measuring.h"
#include "plan/effects.h"
#include "plan/learned_rule_lookup.h"
#include "rank/request.h"
#include "spiralk/prepare.h"

/* One shape in this many is held out. */
enum { HOLD_OUT_EVERY = 4 };

/* Enough to evaluate one learned line. */
enum { LEARNED_WORKSPACE = 8 << 10 };

static uint64_t mix(uint64_t hash, uint64_t value) {
    uint64_t state = hash ^ value;
    return st_random_bits(&state);
}

static st_sources sources_with(const st_fit_examples *examples, const st_rule_book *rules) {
    static const st_table_view no_table = {.table = NULL};
    return (st_sources){.host = examples->program->host, .rules = rules, .table = &no_table};
}

/* Plans with the rules, or for the Choice `chosen` if that is not NULL. */
static st_status make_plan(const st_fit_examples *examples, const st_fit_example *example, const st_rule_book *rules,
                           const st_choice *chosen, st_plan *plan) {
    const st_sources sources = sources_with(examples, rules);
    return st_decide(examples->device, &examples->device->info.caps, &example->request, &sources, chosen, plan, NULL);
}

/* Fields that the kernel's name and the number of passes already account for. */
enum { FAMILY = 1 << ST_FIELD_MKD | 1 << ST_FIELD_MIDK | 1 << ST_FIELD_BOTTOMK | 1 << ST_FIELD_USE_2CE };

/* Only a registered backend itself knows which fields it reads, so all of them count there. */
static int has_effect(const st_plan *plan, int32_t field) {
    char line[96];
    int32_t is_active = 0;
    st_choice_effect(plan, field, line, &is_active);
    return is_active || plan->caps.backend == ST_BACKEND_CALLER;
}

/* A hash of the kernel and of the fields that affect it. */
static uint64_t behavior_of(const st_plan *plan) {
    uint64_t hash = (uint64_t)st_two_passes(&plan->request, &plan->choice);
    for (const char *at = plan->kernel; *at != '\0'; at++) hash = mix(hash, (unsigned char)*at);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (!(FAMILY >> field & 1) && has_effect(plan, field)) hash = mix(hash, (uint32_t)st_choice_get(&plan->choice, field));
    return hash;
}

static const st_fit_option *find_option(const st_fit_example *example, uint64_t behavior) {
    for (int32_t i = 0; i < example->count; i++)
        if (example->options[i].behavior == behavior) return &example->options[i];
    return NULL;
}

/* ---- the rules that an option satisfies ---- */

/* The programs that apply to one example, folded for its request. A member's `program` is NULL if there is no such program. */
struct folded {
    st_prepared handwritten, learned;
    double fallback_ns;
};

static st_status fold(const st_fit_examples *examples, const st_fit_example *example, const st_plan *fallback, struct folded *folded) {
    const st_rule_book *book = &examples->program->book;
    const st_sources sources = sources_with(examples, book);
    st_spiralk_facts facts = {.struct_size = sizeof facts};
    st_rule_text learned = {.program = NULL};
    char key[256];
    int64_t work = 0;
    *folded = (struct folded){.fallback_ns = fallback->predicted_ns};
    st_status status = st_device_key(examples->device, &fallback->caps, NULL, key);
    if (status == ST_OK) status = st_spiralk_facts_of(&example->request, &fallback->caps, key, &facts);
    if (status == ST_OK) status = st_hear_learned(examples->device, &fallback->caps, &example->request, &sources, &learned);
    if (status == ST_OK && learned.program != NULL) /* the book owns this program */
        status = st_prepare(learned.program, &facts, examples->workspace, LEARNED_WORKSPACE, &work, &folded->learned);
    if (status != ST_OK || book->count == 0) return status;
    return st_prepare(book->texts[0].program, &facts, (char *)examples->workspace + LEARNED_WORKSPACE,
                      examples->workspace_bytes - LEARNED_WORKSPACE, &work, &folded->handwritten);
}

static st_status list_rule(st_fit_examples *examples, int32_t index, st_fit_option *option) {
    void *satisfied = examples->satisfied;
    const size_t needed = (examples->satisfied_count + 1) * sizeof *examples->satisfied;
    const st_status status = st_grow(examples->program->host, &satisfied, &examples->satisfied_bytes, needed);
    examples->satisfied = satisfied;
    if (status != ST_OK) return status;
    examples->satisfied[examples->satisfied_count++] = index;
    option->count++;
    return ST_OK;
}

/* Folding drops the rules whose condition is false. The others keep their order, and are recognized by the node of their condition. */
static st_status apply_handwritten(st_fit_examples *examples, const st_prepared *prepared, const st_choice *choice, st_fit_option *option) {
    st_status status = ST_OK;
    for (int32_t at = 0, index = -1, next = 0; next < prepared->rule_count && status == ST_OK; at++) {
        const st_statement *statement = &prepared->program->statements[at];
        const st_rule *rule = &prepared->rules[next];
        if (statement->kind == ST_STATEMENT_HARD) continue;
        const st_weighted_rule *written = &examples->program->rules[++index];
        if (statement->condition != rule->condition) continue;
        next++;
        if (!st_rule_satisfied(prepared, rule, choice)) continue;
        if (written->is_penalty || written->length == 0)
            option->fixed_score += fmax(fmin(written->is_penalty ? -rule->weight : rule->weight, 1e6), -1e6);
        else
            status = list_rule(examples, index, option);
    }
    return status;
}

/* Whether applying the hard statements to a plan leaves its behavior unchanged. */
static int is_allowed(const st_fit_examples *examples, const st_fit_example *example, const st_prepared *prepared, const st_plan *plan,
                      uint64_t behavior) {
    st_choice choice = plan->choice;
    st_plan forced;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (prepared->hard[field].line != 0) st_choice_set(&choice, field, prepared->hard[field].value);
    if (memcmp(&choice, &plan->choice, sizeof choice) == 0) return 1;
    return make_plan(examples, example, &examples->program->book, &choice, &forced) == ST_OK && behavior_of(&forced) == behavior;
}

static st_status add_option(st_fit_examples *examples, st_fit_example *example, const struct folded *folded, const st_plan *plan,
                            double log_regret, int32_t is_measured) {
    const uint64_t behavior = behavior_of(plan);
    if (example->count == ST_FIT_OPTIONS || find_option(example, behavior) != NULL) return ST_OK;
    st_fit_option *option = &example->options[example->count++];
    *option = (st_fit_option){.behavior = behavior,
                              .log_regret = log_regret,
                              .fixed_score = st_model_score(folded->fallback_ns, plan->predicted_ns),
                              .is_measured = is_measured,
                              .is_allowed = is_allowed(examples, example, &folded->handwritten, plan, behavior),
                              .first = examples->satisfied_count};
    if (!option->is_allowed) return ST_OK;
    for (int32_t i = 0; i < folded->learned.rule_count; i++)
        if (st_rule_satisfied(&folded->learned, &folded->learned.rules[i], &plan->choice))
            option->fixed_score += folded->learned.rules[i].weight;
    return apply_handwritten(examples, &folded->handwritten, &plan->choice, option);
}

/* ---- the rules that distinguish an example ---- */

typedef void (*rule_visitor)(void *user, int32_t rule);

/* Visits each such rule once. Only allowed options list rules. */
static void visit_distinguishing(st_fit_examples *examples, const st_fit_example *example, rule_visitor visit, void *user) {
    const st_fit_option *end = example->options + example->count;
    int32_t allowed = 0;
    for (const st_fit_option *option = example->options; option < end; option++) {
        allowed += option->is_allowed;
        for (size_t i = 0; i < option->count; i++) examples->tallies[examples->satisfied[option->first + i]]++;
    }

    for (const st_fit_option *option = example->options; option < end; option++)
        for (size_t i = 0; i < option->count; i++) {
            const int32_t rule = examples->satisfied[option->first + i];
            if (examples->tallies[rule] > 0 && examples->tallies[rule] < allowed) visit(user, rule);
            examples->tallies[rule] = 0;
        }
}

static void count_rule(void *counts, int32_t rule) { ((int32_t *)counts)[rule]++; }

static void count_distinguished(st_fit_examples *examples) {
    memset(examples->distinguished, 0, (size_t)examples->program->count * sizeof *examples->distinguished);
    for (const st_fit_example *example = examples->items; example < examples->items + examples->count; example++)
        if (!example->is_held_out) visit_distinguishing(examples, example, count_rule, examples->distinguished);
}

struct weighted_search {
    const float *weights;
    int is_found;
};

static void note_weighted(void *user, int32_t rule) {
    struct weighted_search *search = user;
    search->is_found |= search->weights[rule] != 0;
}

double st_fit_examples_share(st_fit_examples *examples, const float *weights) {
    int64_t count = 0;
    for (const st_fit_example *example = examples->items; example < examples->items + examples->count; example++) {
        struct weighted_search search = {weights, 0};
        if (!example->is_held_out) visit_distinguishing(examples, example, note_weighted, &search);
        count += search.is_found;
    }
    return (double)count / (double)(examples->count - examples->held_out);
}

/* ---- from findings to examples ---- */

static st_status plan_and_fold(const st_fit_examples *examples, const st_fit_example *example, st_plan *fallback, struct folded *folded) {
    static const st_rule_book no_rules = {.count = 0};
    const st_status status = make_plan(examples, example, &no_rules, NULL, fallback);
    return status == ST_OK ? fold(examples, example, fallback, folded) : status;
}

/*
 * A family that a rule asks for, but that is not among the rivals, was too slow to be listed. The rule matters even if the planner then
 * rejects that family, because it masks weaker rules for other families.
 */
static st_status add_named_families(st_fit_examples *examples, st_fit_example *example, const struct folded *folded,
                                    const st_plan *fallback) {
    const st_survey_finding *finding = example->finding;
    uint32_t known = 1u << fallback->choice.mk | 1u << finding->choice.mk;
    st_status status = ST_OK;
    for (int32_t i = 0; i < finding->rival_count; i++) known |= 1u << finding->rivals[i].choice.mk;
    for (int32_t i = 0; i < folded->handwritten.rule_count && status == ST_OK; i++) {
        const st_rule *rule = &folded->handwritten.rules[i];
        st_choice choice = fallback->choice;
        st_plan plan;
        if (rule->field != ST_FIELD_MK || rule->weight <= 0 || known >> rule->value & 1) continue;
        known |= 1u << rule->value;
        choice.mk = rule->value;
        choice.mkd = ST_MKD_AUTO;
        if (examples->device->backend.legal(examples->device->backend.self, example->request.kind, choice.mk, choice.mkd) &&
            make_plan(examples, example, &examples->program->book, &choice, &plan) == ST_OK)
            status = add_option(examples, example, folded, &plan, example->worst, 0);
    }
    return status;
}

static st_status add_first_options(st_fit_examples *examples, st_fit_example *example) {
    const st_survey_finding *finding = example->finding;
    const st_rule_book *book = &examples->program->book;
    struct folded folded;
    st_plan fallback, plan;
    double best = 0, worst = 0; /* a rival can be ahead of the winner, if not by enough to win */
    for (int32_t i = 0; i < finding->rival_count; i++) {
        best = fmin(best, finding->rivals[i].behind);
        worst = fmax(worst, finding->rivals[i].behind);
    }
    example->worst = worst - best;
    st_status status = plan_and_fold(examples, example, &fallback, &folded);
    for (int32_t i = -1; i < finding->rival_count && status == ST_OK; i++) {
        status = make_plan(examples, example, book, i < 0 ? &finding->choice : &finding->rivals[i].choice, &plan);
        if (status == ST_OK) status = add_option(examples, example, &folded, &plan, (i < 0 ? 0 : finding->rivals[i].behind) - best, 1);
    }
    /* The gain is the fallback's distance from the winner, even if it was too slow to be listed as a rival. */
    if (status == ST_OK && finding->gain > 0) status = add_option(examples, example, &folded, &fallback, finding->gain - best, 1);
    return status == ST_OK ? add_named_families(examples, example, &folded, &fallback) : status;
}

static int by_shape(const void *left, const void *right) {
    const st_fit_example *a = left, *b = right;
    if (a->stratum != b->stratum) return a->stratum < b->stratum ? -1 : 1;
    if (a->shape_hash != b->shape_hash) return a->shape_hash < b->shape_hash ? -1 : 1;
    return (a->finding > b->finding) - (a->finding < b->finding);
}

struct narrowest {
    const int32_t *distinguished;
    int32_t rule, count;
};

static void keep_narrowest(void *user, int32_t rule) {
    struct narrowest *found = user;
    const int32_t count = found->distinguished[rule];
    if (count > found->count || (count == found->count && rule > found->rule)) return;
    found->rule = rule;
    found->count = count;
}

/* Sorts the examples by stratum, and within it by shape. */
static void stratify(st_fit_examples *examples) {
    st_fit_example *const end = examples->items + examples->count;
    qsort(examples->items, (size_t)examples->count, sizeof *examples->items, by_shape);
    count_distinguished(examples);

    for (st_fit_example *first = examples->items, *next = first; first < end;) {
        struct narrowest found = {examples->distinguished, examples->program->count, INT32_MAX};
        for (; next < end && next->shape_hash == first->shape_hash; next++) visit_distinguishing(examples, next, keep_narrowest, &found);
        for (; first < next; first++) first->stratum = found.rule;
    }
    qsort(examples->items, (size_t)examples->count, sizeof *examples->items, by_shape);
}

/*
 * Holds out whole shapes, so that no training example differs from a held-out one only in k, kind, dtype or threads. The split is
 * stratified, or a rule for a few shapes might have none of them held out.
 */
static st_status split(st_fit_examples *examples) {
    int64_t shapes = 0;
    stratify(examples);
    for (int64_t i = 0; i < examples->count; i++) {
        shapes += i == 0 || examples->items[i].shape_hash != examples->items[i - 1].shape_hash;
        examples->items[i].is_held_out = shapes % HOLD_OUT_EVERY == 0;
        examples->held_out += examples->items[i].is_held_out;
    }
    count_distinguished(examples);
    if (shapes >= HOLD_OUT_EVERY) return ST_OK;
    return st_fail(ST_E_STATE, "fitting needs results for at least %d shapes, and there are %lld; tune more shapes", HOLD_OUT_EVERY,
                   (long long)shapes);
}

static st_status list_examples(st_fit_examples *examples, const st_survey_device *device) {
    const st_finding_store *store = &examples->store;
    const int32_t own = st_finding_store_device(store, device);
    st_status status = ST_OK;
    if (own < 0 || store->count == 0)
        return st_fail(ST_E_STATE, "there are no tuning results for %s with these kernels; make some with spiraltorch tune --install",
                       device->device);
    examples->item_bytes = (size_t)store->count * sizeof *examples->items;
    examples->items = st_allocate(&store->host, examples->item_bytes);
    if (examples->items == NULL) return st_fail(ST_E_MEMORY, "no memory for %lld findings", (long long)store->count);
    for (int64_t i = 0; i < store->count && status == ST_OK; i++) {
        const st_survey_finding *finding = &store->items[i].finding;
        st_rank_request request;
        if (store->items[i].device != own || finding->rival_count == 0) continue;
        st_fit_example *example = &examples->items[examples->count++];
        *example =
            (st_fit_example){.finding = finding, .shape_hash = mix(mix(0, (uint64_t)finding->cell.rows), (uint64_t)finding->cell.cols)};
        st_cell_request(&finding->cell, &request);
        status = st_planned_request_check(&request, examples->context->resources.threads, &example->request);
        if (request.threads > 0) example->request.threads = request.threads; /* as measured, even if this context has fewer */
    }
    return status;
}

/* Of `distinguished` and `tallies`, which share one block. */
static size_t count_bytes(const st_weighted_program *program) { return 2 * ((size_t)program->count + 1) * sizeof(int32_t); }

st_status st_fit_examples_open(const st_context *context, const st_rule_fit_options *options, const st_weighted_program *program,
                               st_fit_examples *examples) {
    const st_host *host = program->host;
    st_survey_device device = {.struct_size = sizeof device};
    int32_t position = 0;
    *examples = (st_fit_examples){.context = context, .program = program, .store.host = *host};
    st_status status = st_device_find(context, options->device, &position);
    if (status == ST_OK) status = st_survey_device_of(context, options->device, &device);
    if (status != ST_OK) return status;
    examples->device = &context->registry.items[position];
    examples->workspace_bytes = LEARNED_WORKSPACE + (program->book.count > 0 ? st_prepare_bytes(program->book.texts[0].program) : 0);
    examples->workspace = st_allocate(host, examples->workspace_bytes);
    examples->distinguished = st_allocate_zeroed(host, count_bytes(program));
    if (examples->workspace == NULL || examples->distinguished == NULL) return st_fail(ST_E_MEMORY, "no memory to evaluate the rules");
    examples->tallies = examples->distinguished + program->count;
    status = options->findings != NULL ? st_finding_store_read_file(host, options->findings, &device, &examples->store)
                                       : st_finding_store_read(host, &examples->store);
    if (status == ST_OK) status = list_examples(examples, &device);
    for (int64_t i = 0; i < examples->count && status == ST_OK; i++) status = add_first_options(examples, &examples->items[i]);
    return status == ST_OK ? split(examples) : status;
}

void st_fit_examples_close(st_fit_examples *examples) {
    const st_host *host = examples->program->host;
    st_release(host, examples->workspace, examples->workspace_bytes);
    st_release(host, examples->distinguished, count_bytes(examples->program));
    st_release(host, examples->satisfied, examples->satisfied_bytes);
    st_release(host, examples->items, examples->item_bytes);
    st_finding_store_clear(&examples->store);
}

/* ---- the real planner ---- */

/* Fields without an effect are reset first. Otherwise a rule about them would be blamed for the plan's time. */
static st_status add_unmeasured(st_fit_examples *examples, st_fit_example *example, const st_plan *plan) {
    struct folded folded;
    st_plan fallback, plain = *plan;
    const st_status status = plan_and_fold(examples, example, &fallback, &folded);
    if (status != ST_OK) return status;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (!(FAMILY >> field & 1) && !has_effect(plan, field)) st_choice_set(&plain.choice, field, st_choice_get(&fallback.choice, field));
    return add_option(examples, example, &folded, &plain, example->worst, 0);
}

st_status st_fit_examples_regret(st_fit_examples *examples, const st_rule_book *rules, int32_t held_out, st_rule_regret *regret) {
    double sum = 0;
    regret->unmeasured = 0;
    for (int64_t i = 0; i < examples->count; i++) {
        st_fit_example *example = &examples->items[i];
        st_plan plan;
        if (example->is_held_out != held_out) continue;
        st_status status = make_plan(examples, example, rules, NULL, &plan);
        if (status != ST_OK) return status;
        const st_fit_option *option = find_option(example, behavior_of(&plan));
        sum += option != NULL ? option->log_regret : example->worst;
        regret->unmeasured += option == NULL || !option->is_measured;
        if (option == NULL && !held_out && (status = add_unmeasured(examples, example, &plan)) != ST_OK) return status;
    }
    if (!held_out) count_distinguished(examples);
    regret->regret = exp(sum / (double)(held_out ? examples->held_out : examples->count - examples->held_out));
    return ST_OK;
}
