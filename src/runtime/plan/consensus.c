/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* consensus.c - rules are evaluated, the table is looked up, and what they propose is scored. */
#include "plan/consensus.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

#include "base/fail.h"
#include "base/min_max.h"
#include "device/choice_fields.h"
#include "gpu_plan/substitutes.h"
#include "plan/choose.h"
#include "plan/consensus_inputs.h"
#include "plan/fallback.h"
#include "plan/learned_rule_lookup.h"
#include "spiralk/constancy.h"
#include "spiralk/softlogic.h"
#include "table/identity.h"

/* Fields that say which kernel runs, and in how many passes. */
enum { FAMILY = 1 << ST_FIELD_MK | 1 << ST_FIELD_MKD | 1 << ST_FIELD_USE_2CE | 1 << ST_FIELD_MIDK | 1 << ST_FIELD_BOTTOMK };

/* Room for folding and solving a learned line, whose length is bounded. */
enum { LEARNED_BYTES = 4 << 10 };

static void mark(st_proposal *proposal, const char *place, int32_t number, int32_t is_entry) {
    for (int32_t i = 0; i < proposal->mark_count && i < ST_MARKS; i++)
        if (proposal->marks[i].place == place && proposal->marks[i].number == number) return;
    if (proposal->mark_count < ST_MARKS) proposal->marks[proposal->mark_count] = (st_mark){place, number, is_entry};
    proposal->mark_count++;
}

/* The name of a program, which lives as long as the book: that of a learned line is the file's. */
static const char *place_of(const struct scene *scene, int32_t text) {
    const st_rule_book *book = scene->sources->rules;
    for (int32_t i = 0; i < book->count; i++)
        if (&book->texts[i] == scene->texts[text]) return scene->texts[text]->name;
    return book->learned_name;
}

static void mark_entry(const struct scene *scene, const st_table_entry *entry, st_proposal *proposal) {
    const int is_built_in = scene->is_built_in && entry == scene->found.measured;
    mark(proposal, is_built_in ? "built-in table" : scene->sources->table->table->name, entry->number, 1);
}

/* A program's value as a field can hold it; normalisation brings it into the bounds, and reports that. */
static int32_t held_value(double given) {
    return given >= INT32_MAX ? INT32_MAX : given <= INT32_MIN ? INT32_MIN : (int32_t)given;
}

size_t st_consensus_bytes(const st_rule_book *book) {
    size_t bytes = sizeof(struct scene), constancy_bytes = 0;
    int64_t rules = ST_FIELDS; /* the wishes */
    for (int32_t i = 0; i < book->count; i++) {
        const st_spiralk *program = book->texts[i].program;
        bytes += st_prepare_bytes(program);
        constancy_bytes = st_max(constancy_bytes, st_constancy_bytes(program));
        rules += program->of_kind[ST_STATEMENT_SOFT] + program->of_kind[ST_STATEMENT_PENALTY];
    }
    if (book->learned.count > 0) bytes += LEARNED_BYTES;
    return st_max(bytes + st_soft_most_bytes(rules), constancy_bytes);
}

/*
 * Hard statements over a Choice of which `decided` are the fields that its source speaks of. Who wants a row split or whole on a
 * CPU, and does not say over how many workers, leaves that to normalisation.
 */
static void decide_hard_fields(const struct scene *scene, uint32_t decided, st_choice *choice) {
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (scene->hard_fields >> field & 1)
            st_choice_set(choice, field, held_value(scene->prepared[scene->hard_text[field]].hard[field].given));
    if (scene->caps->backend != ST_BACKEND_CPU || ((decided | scene->hard_fields) >> ST_FIELD_WG & 1)) return;
    if (st_two_passes(scene->request, choice) != scene->fallback.use_2ce) choice->wg = 0;
}

/* ---- what each source says --------------------------------------------------------------------------------------- */

/* A source's Choice as it gave it, as rules judge it, and, in its proposal, as it would run. */
struct voice {
    st_proposal proposal;
    st_choice raw, judged;
    uint32_t decided; /* fields that it speaks of */
    double gain;      /* ln(F's time / its own), measured or expected */
    int32_t verdict;  /* ST_SOFT_OF_*: where the rules that are true for it stand */
};

/* Hard statements over it, and normalised; 0 where a registered backend has no kernel for what comes of it. */
static int settle(const struct scene *scene, struct voice *voice, st_changes *changes) {
    const st_backend *backend = &scene->device->backend;
    st_choice *choice = &voice->proposal.choice;
    *choice = voice->raw;
    decide_hard_fields(scene, voice->decided, choice);
    st_choice_normalise(backend, scene->request, scene->caps, choice, changes);
    return backend->legal(backend->self, scene->request->kind, choice->mk, choice->mkd) != 0;
}

static void note_refusal(const struct scene *scene, const struct voice *voice, st_decision *decision) {
    st_note(decision, "%s has no kernel for mk %s with mkd %s, which rules or the table ask for", scene->device->info.id,
            st_mk_name(voice->proposal.choice.mk), st_mkd_name(voice->proposal.choice.mkd));
}

static double time_of(const struct scene *scene, const st_choice *choice) {
    return st_predict(scene->device, scene->caps, scene->request, choice);
}

/* F: the fallback under the hard statements, over which all gains are. */
static int ask_fallback(struct scene *scene, struct voice *voice) {
    voice->raw = scene->fallback;
    if (!settle(scene, voice, NULL)) return 0;
    voice->judged = scene->base = voice->proposal.choice;
    scene->base_ns = st_choice_same(&scene->base, &scene->fallback) ? scene->fallback_ns : time_of(scene, &scene->base);
    return 1;
}

/*
 * The entry's Choice as it was measured: what it gives, and normalisation decides the rest. A registered backend is only ever asked
 * for times of what it normalised. A size of 0 stands for the normalised size; cost models divide by these fields.
 */
static st_choice as_measured(const struct scene *scene, const st_table_entry *entry, const struct voice *voice) {
    const st_backend *backend = &scene->device->backend;
    const uint32_t sizes = 1u << ST_FIELD_WG | 1u << ST_FIELD_KL | 1u << ST_FIELD_TILE | 1u << ST_FIELD_CTILE | 1u << ST_FIELD_TILE_COLS |
                           1u << ST_FIELD_RADIX | 1u << ST_FIELD_SEGMENTS;
    st_choice rest = voice->raw, measured;
    st_choice_normalise(backend, scene->request, scene->caps, &rest, NULL);
    measured = rest;
    for (int32_t field = 0; field < ST_FIELDS && scene->caps->backend != ST_BACKEND_CALLER; field++) {
        const int32_t value = st_choice_get(&entry->choice, field);
        if (entry->decided >> field & 1 && (value != 0 || !(sizes >> field & 1))) st_choice_set(&measured, field, value);
    }
    return backend->legal(backend->self, scene->request->kind, measured.mk, measured.mkd) ? measured : rest;
}

/* C: the entry that was measured here; what it does not give is the fallback's. What changes it changes its gain as the model expects. */
static void ask_table(const struct scene *scene, struct voice *voice, st_decision *decision) {
    const st_table_entry *entry = scene->found.measured;
    if (entry == NULL) return;
    voice->raw = scene->fallback;
    voice->decided = entry->decided;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (entry->decided >> field & 1) st_choice_set(&voice->raw, field, st_choice_get(&entry->choice, field));
    if (!settle(scene, voice, NULL)) {
        note_refusal(scene, voice, decision);
        return;
    }
    voice->judged = voice->proposal.choice;
    mark_entry(scene, entry, &voice->proposal);
    if (st_choice_same(&voice->judged, &scene->base)) return;
    const st_choice measured = as_measured(scene, entry, voice);
    voice->gain = entry->gain;
    if (!st_choice_same(&measured, &voice->judged))
        voice->gain += st_model_score(time_of(scene, &measured), time_of(scene, &voice->judged));
}

/* ---- the soft rules ---------------------------------------------------------------------------------------------- */

/* The rules of one plan, once SoftLogic has solved them. They stay in scene->rest. */
struct court {
    st_soft_problem problem;
    const st_prepared *prepared[TEXTS];
    st_soft_answer answer;
    int is_open; /* 0: no soft rule is heard */
};

/* What putting fields back and judging the table may take, beside the work that the search has. */
enum { JUDGING_WORK = 100000 };

/* Scores a Choice that is like another in all but few fields. 0 where the work runs out. */
static int judge(const struct scene *scene, struct court *court, const struct voice *like, struct voice *voice) {
    st_soft_comparison comparison = {.choice = voice->judged, .like = like->verdict, .verdict = voice->verdict};
    int64_t work = 0;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (st_choice_get(&voice->judged, field) != st_choice_get(&like->judged, field)) comparison.differs |= 1u << field;
    const int done = st_soft_score(&court->problem, scene->rest, &comparison, &work, &voice->proposal.rules);
    court->problem.work -= work;
    return done;
}

/* The table's hint, a wish for each field that it gives. */
static int32_t gather_wishes(struct scene *scene) {
    const st_table_entry *hint = scene->found.hint;
    int32_t count = 0;
    for (int32_t field = 0; field < ST_FIELDS && hint != NULL; field++)
        if (hint->decided >> field & 1) scene->wishes[count++] = (st_soft_wish){field, st_choice_get(&hint->choice, field), 0};
    for (int32_t i = 0; i < count; i++) scene->wishes[i].weight = ST_HINT_WEIGHT / count;
    return count;
}

/* Finds what the rules like best, from F on. */
static st_status open_court(struct scene *scene, struct court *court, st_decision *decision) {
    const st_rule_book *book = scene->sources->rules;
    int32_t rules = 0;
    if (!book->soft) return ST_OK;
    court->problem = (st_soft_problem){.prepared = court->prepared, .prepared_count = scene->text_count, .wishes = scene->wishes,
                                       .wish_count = gather_wishes(scene), .fixed = scene->hard_fields, .incumbent = scene->base,
                                       .mode = book->mode, .width = ST_SOFT_WIDTH, .work = ST_RULE_WORK - scene->work};
    for (int32_t i = 0; i < scene->text_count; i++) {
        court->prepared[i] = &scene->prepared[i];
        rules += scene->prepared[i].rule_count;
    }
    if (rules == 0 && court->problem.wish_count == 0) return ST_OK;
    st_scene_gather_values(scene, &court->problem, decision);
    const st_status status = st_soft_solve(&court->problem, scene->rest, scene->rest_bytes, &court->answer);
    if (status != ST_OK) return status;
    const st_soft_answer *answer = &court->answer;
    if (answer->left_out > 0) st_note(decision, "rules ignored: %d beyond the first %d", answer->left_out, ST_SOFT_RULES);
    if (!answer->gave_up && !answer->exact)
        st_note(decision, "the rules allow more configurations than the planner examines; a better one may be missed");
    court->is_open = !answer->gave_up;
    court->problem.work = JUDGING_WORK;
    return ST_OK;
}

/* Settles A with its present fields, and weighs it against `like`. 0 where it cannot run, or the work runs out. */
static int weigh(const struct scene *scene, struct court *court, const struct voice *table, const struct voice *like, struct voice *voice) {
    const st_choice *choice = &voice->proposal.choice;
    if (!settle(scene, voice, NULL)) return 0;
    /* Rules are granted the family and the passes that run, and numbers as they were asked for: normalisation only rounds them. */
    voice->judged = voice->raw;
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (FAMILY >> field & 1) st_choice_set(&voice->judged, field, st_choice_get(choice, field));
    voice->gain = st_choice_same(choice, &scene->base)                                                       ? 0
                  : table->proposal.mark_count > 0 && st_choice_same(choice, &table->proposal.choice) ? table->gain
                                                                                               : st_model_score(scene->base_ns, time_of(scene, choice));
    if (!judge(scene, court, like, voice)) return 0;
    voice->proposal.score = voice->gain + voice->proposal.rules;
    return 1;
}

/* Takes a changed A in place of the present one. The verdict of what is left makes room for the next. */
static void take(struct voice *voice, struct voice *trial) {
    const int32_t free = voice->verdict;
    *voice = *trial;
    trial->verdict = free;
}

/*
 * Of Choices that the rules like equally, SoftLogic takes the lowest values: a penalty alone would end in any family. So where the
 * family is not F's, the candidates' others are tried, and the fastest taken that the rules like as well.
 */
static void prefer_fast_family(const struct scene *scene, struct court *court, const struct voice *table, struct voice *voice) {
    struct voice trial = {.proposal.source = ST_SOURCE_SOFTLOGIC, .decided = voice->decided, .verdict = ST_SOFT_OF_TRIAL};
    if (voice->raw.mk == scene->base.mk && voice->raw.mkd == scene->base.mkd) return;
    if ((scene->hard_fields & (1u << ST_FIELD_MK | 1u << ST_FIELD_MKD)) != 0) return;
    for (int32_t i = 0; i < scene->candidate_count; i++) {
        const st_choice *other = &scene->candidates[i];
        if (i > 0 && other->mk == other[-1].mk && other->mkd == other[-1].mkd) continue;
        trial.raw = voice->raw;
        trial.raw.mk = other->mk;
        trial.raw.mkd = other->mkd;
        if (weigh(scene, court, table, voice, &trial) && trial.proposal.rules >= voice->proposal.rules && trial.gain > voice->gain)
            take(voice, &trial);
    }
}

/* Puts fields back to F's, mk and mkd together, while that raises the score: what costs more than its rules give is left alone. */
static void put_back(const struct scene *scene, struct court *court, const struct voice *table, struct voice *voice) {
    struct voice trial = {.proposal.source = ST_SOURCE_SOFTLOGIC, .decided = voice->decided};
    trial.verdict = voice->verdict == ST_SOFT_OF_TRIAL ? ST_SOFT_OF_ANSWER : ST_SOFT_OF_TRIAL;
    for (int has_risen = 1; has_risen;) {
        has_risen = 0;
        for (int32_t field = 0; field < ST_FIELDS; field++) {
            if (field == ST_FIELD_MKD) continue;
            trial.raw = voice->raw;
            st_choice_set(&trial.raw, field, st_choice_get(&scene->base, field));
            if (field == ST_FIELD_MK) trial.raw.mkd = scene->base.mkd;
            if (st_choice_same(&trial.raw, &voice->raw) || !weigh(scene, court, table, voice, &trial)) continue;
            if (trial.proposal.score <= voice->proposal.score) continue;
            take(voice, &trial);
            has_risen = 1;
        }
    }
}

/* The fields that the rules speak of which are true for a Choice. */
static uint32_t fields_of(const struct scene *scene, const struct court *court, const uint8_t *is_true) {
    uint32_t fields = 0;
    int32_t at = 0;
    for (int32_t i = 0; i < scene->text_count; i++)
        for (int32_t r = 0; r < scene->prepared[i].rule_count && at < court->answer.count; r++, at++) {
            const st_rule *rule = &scene->prepared[i].rules[r];
            if (is_true[at]) fields |= rule->reads | (rule->field >= 0 ? 1u << rule->field : 0);
        }
    for (int32_t i = 0; i < court->problem.wish_count && at < court->answer.count; i++, at++)
        if (is_true[at]) fields |= 1u << court->problem.wishes[i].field;
    return fields;
}

/* Marks the rules that are true for a Choice. */
static void mark_rules(const struct scene *scene, const struct court *court, int32_t verdict, st_proposal *proposal) {
    const uint8_t *is_true = st_soft_verdict(&court->problem, scene->rest, verdict);
    int32_t at = 0;
    for (int32_t i = 0; i < scene->text_count; i++)
        for (int32_t r = 0; r < scene->prepared[i].rule_count && at < court->answer.count; r++, at++)
            if (is_true[at]) mark(proposal, place_of(scene, i), scene->texts[i]->before + scene->prepared[i].rules[r].line, 0);
    for (int32_t i = 0; i < court->problem.wish_count && at < court->answer.count; i++, at++)
        if (is_true[at]) mark_entry(scene, scene->found.hint, proposal);
}

/* What A rests on. A Choice that only keeps clear of penalties rests on those. */
static void mark_reasons(const struct scene *scene, const struct court *court, struct voice *voice) {
    voice->proposal.mark_count = 0;
    mark_rules(scene, court, voice->verdict, &voice->proposal);
    if (voice->proposal.mark_count == 0) mark_rules(scene, court, ST_SOFT_OF_INCUMBENT, &voice->proposal);
}

/* Rules that name a strategy but no family mean its own family: F's may have no such kernel, and they would then do nothing. */
static void adopt_family(const struct scene *scene, struct voice *voice) {
    static const int32_t families[] = {[ST_MKD_HEAP] = ST_MK_SHARED,       [ST_MKD_KWAY] = ST_MK_SHARED,
                                       [ST_MKD_BITONIC] = ST_MK_BITONIC,   [ST_MKD_WARP_HEAP] = ST_MK_WARP,
                                       [ST_MKD_WARP_BITONIC] = ST_MK_WARP, [ST_MKD_FILTER] = ST_MK_SHARED};
    const st_backend *backend = &scene->device->backend;
    const int32_t kind = scene->request->kind, mkd = voice->raw.mkd;
    if (((voice->decided | scene->hard_fields) >> ST_FIELD_MK & 1) || mkd <= ST_MKD_AUTO || mkd > ST_MKD_FILTER) return;
    if (backend->legal(backend->self, kind, voice->raw.mk, mkd) || !backend->legal(backend->self, kind, families[mkd], mkd)) return;
    voice->raw.mk = families[mkd];
    voice->decided |= 1u << ST_FIELD_MK;
}

/*
 * A: what the soft rules like best, as far as that is worth its time. Where no field is, A stays as they like it, so that it can be
 * seen what it would cost: it then scores below F.
 */
static void ask_rules(const struct scene *scene, struct court *court, const struct voice *fallback, const struct voice *table,
                      struct voice *voice, st_decision *decision) {
    const st_soft_answer *answer = &court->answer;
    if (st_choice_same(&answer->choice, &scene->base)) return;
    voice->raw = answer->choice;
    voice->decided = fields_of(scene, court, answer->is_true);
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (st_choice_get(&answer->choice, field) != st_choice_get(&scene->base, field)) voice->decided |= 1u << field;
    adopt_family(scene, voice);
    voice->verdict = ST_SOFT_OF_ANSWER;
    if (!weigh(scene, court, table, fallback, voice)) {
        const st_backend *backend = &scene->device->backend;
        const st_choice *choice = &voice->proposal.choice;
        if (!backend->legal(backend->self, scene->request->kind, choice->mk, choice->mkd)) note_refusal(scene, voice, decision);
        return;
    }
    prefer_fast_family(scene, court, table, voice);
    mark_reasons(scene, court, voice);
    const struct voice liked = *voice;
    put_back(scene, court, table, voice);
    if (st_choice_same(&voice->raw, &scene->base))
        *voice = liked;
    else
        mark_reasons(scene, court, voice);
}

/*
 * The Choice that won on other machines takes A's place where it scores higher. It counts whole or not at all: nobody measured a part of
 * it, nor what hard statements or normalisation make of it. There is no C beside it, so that it has C's verdict.
 */
static void ask_others(const struct scene *scene, struct court *court, const struct voice *fallback, struct voice *rules) {
    const st_choice *won = &scene->shared.choice;
    struct voice voice = {
        .proposal.source = ST_SOURCE_SOFTLOGIC, .raw = *won, .judged = *won, .decided = (1u << ST_FIELDS) - 1, .verdict = ST_SOFT_OF_OTHER};
    if (scene->shared.weight <= 0 || st_choice_same(won, &scene->base)) return;
    if (!settle(scene, &voice, NULL) || !st_choice_same(&voice.proposal.choice, won)) return;
    if (court->is_open && !judge(scene, court, fallback, &voice)) return;
    voice.gain = st_model_score(scene->base_ns, time_of(scene, won));
    voice.proposal.rules += scene->shared.weight;
    voice.proposal.score = voice.gain + voice.proposal.rules;
    if (rules->proposal.mark_count > 0 && voice.proposal.score <= rules->proposal.score) return;
    mark(&voice.proposal, "other machines' runs", 0, 0);
    if (court->is_open) mark_rules(scene, court, voice.verdict, &voice.proposal);
    *rules = voice;
}

/* ---- agreement --------------------------------------------------------------------------------------------------- */

static void add_proposal(st_decision *decision, const st_proposal *proposal) {
    if (decision != NULL && proposal->mark_count > 0) decision->proposals[decision->proposal_count++] = *proposal;
}

/* B: the hard statements, which stand on what the best of the others says of the fields that they leave open. */
static void propose_hard(const struct scene *scene, const st_proposal *best, st_decision *decision) {
    st_proposal hard = {.source = ST_SOURCE_DSL, .choice = best->choice, .score = best->score, .rules = best->rules};
    for (int32_t field = 0; field < ST_FIELDS; field++)
        if (scene->hard_fields >> field & 1) {
            const int32_t text = scene->hard_text[field];
            mark(&hard, scene->texts[text]->name, scene->prepared[text].hard[field].line, 0);
        }
    add_proposal(decision, &hard);
}

/* The time of the fallback under the hard statements but those of one field. */
static double time_without(struct scene *scene, int32_t field) {
    struct voice voice = {.raw = scene->fallback};
    const uint32_t all = scene->hard_fields;
    scene->hard_fields &= ~(1u << field);
    const int can_run = settle(scene, &voice, NULL);
    scene->hard_fields = all;
    return can_run ? time_of(scene, &voice.proposal.choice) : 0;
}

/* Whether hard statements make the plan much slower, and which of them: that without which the fallback would be fastest. */
static void weigh_hard_fields(struct scene *scene, const st_choice *choice, st_decision *decision) {
    const double factor = scene->fallback_ns > 0 ? time_of(scene, choice) / scene->fallback_ns : 0;
    double least = scene->base_ns;
    int32_t worst = -1;
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        if (!(scene->hard_fields >> field & 1)) continue;
        const double ns = time_without(scene, field);
        if (worst >= 0 && (ns <= 0 || ns >= least)) continue;
        worst = field;
        least = ns > 0 && ns < least ? ns : least;
    }
    const int32_t text = scene->hard_text[worst];
    decision->slowed_by = (st_mark){scene->texts[text]->name, scene->prepared[text].hard[worst].line, 0};
    if (factor <= ST_MUCH_SLOWER || scene->base_ns <= ST_MUCH_SLOWER * scene->fallback_ns) return;
    decision->slowed = factor;
    decision->hard_factor = scene->base_ns / scene->fallback_ns;
}

/* Scores F and C by the soft rules, and finds A. Where even that is too much work, no soft rule is heard. */
static st_status hear_rules(struct scene *scene, struct voice *fallback, struct voice *table, struct voice *rules, st_decision *decision) {
    struct court court = {.is_open = 0};
    const st_status status = open_court(scene, &court, decision);
    if (status != ST_OK) return status;
    if (court.is_open) {
        table->verdict = ST_SOFT_OF_OTHER;
        if (table->proposal.mark_count > 0) court.is_open = judge(scene, &court, fallback, table);
    }
    if (!court.is_open) {
        if (court.answer.gave_up || court.answer.count > 0)
            st_note(decision, "soft rules ignored: together they exceed the evaluation budget");
        table->proposal.rules = 0;
        ask_others(scene, &court, fallback, rules);
        return ST_OK;
    }
    fallback->proposal.rules = court.answer.incumbent_score;
    ask_rules(scene, &court, fallback, table, rules, decision);
    ask_others(scene, &court, fallback, rules);
    if (decision == NULL) return ST_OK;
    mark_rules(scene, &court, ST_SOFT_OF_INCUMBENT, &fallback->proposal);
    if (table->proposal.mark_count > 0) mark_rules(scene, &court, ST_SOFT_OF_OTHER, &table->proposal);
    return ST_OK;
}

/* Whether the table, other machines or the learned rule have measured this very heap or k-way merge to be the fastest. */
static int is_measured(const struct scene *scene, const st_choice *choice) {
    const st_table_entry *entry = scene->found.measured;
    if (entry != NULL && (entry->decided >> ST_FIELD_MKD & 1) && entry->choice.mkd == choice->mkd) return 1;
    if (scene->shared.weight > 0 && scene->shared.choice.mkd == choice->mkd) return 1;
    if (scene->text_count == 0 || scene->texts[0] != scene->learned || scene->prepared[0].rule_count == 0) return 0;
    const st_rule *rule = &scene->prepared[0].rules[0];
    const int names_strategy = rule->field == ST_FIELD_MKD || (rule->reads >> ST_FIELD_MKD & 1);
    return names_strategy && st_rule_satisfied(&scene->prepared[0], rule, choice);
}

/* The Choice that runs for the winner's: the filter's, if rules ask a GPU for a far slower heap or k-way merge. */
static st_choice running_choice(const struct scene *scene, const struct voice *best, st_decision *decision) {
    const st_choice *choice = &best->proposal.choice;
    const int is_ruled = scene->hard_fields != 0 || best->proposal.source == ST_SOURCE_SOFTLOGIC;
    st_choice filter;
    if (!is_ruled || !st_is_gpu(scene->caps->backend) || !st_gpu_should_hand_over(scene->request, scene->caps, choice, &filter))
        return *choice;
    if (is_measured(scene, choice)) return *choice;
    st_note(decision, "mkd %s hands over to the filter, which runs with its own sizes; by estimate, %s would take %lld times as long",
            st_mkd_name(choice->mkd), st_mkd_name(choice->mkd), llround(time_of(scene, choice) / time_of(scene, &filter)));
    return filter;
}

static st_status agree(struct scene *scene, st_agreement *agreed, st_decision *decision) {
    struct voice fallback = {.proposal.source = ST_SOURCE_FALLBACK}, table = {.proposal.source = ST_SOURCE_TABLE},
                 rules = {.proposal.source = ST_SOURCE_SOFTLOGIC};
    if (!ask_fallback(scene, &fallback)) {
        /* A registered backend may leave a pair as it is that it has no kernel for; its own candidate stands. */
        note_refusal(scene, &fallback, decision);
        return ST_OK;
    }
    ask_table(scene, &table, decision);
    const st_status status = hear_rules(scene, &fallback, &table, &rules, decision);
    if (status != ST_OK) return status;
    struct voice *best = &fallback;
    fallback.proposal.score = fallback.proposal.rules;
    table.proposal.score = table.gain + table.proposal.rules + scene->sources->table_weight;
    if (table.proposal.mark_count > 0 && table.proposal.score >= fallback.proposal.score) best = &table;
    if (rules.proposal.mark_count > 0 && rules.proposal.score > best->proposal.score) best = &rules;
    if (decision != NULL) {
        fallback.proposal.choice = scene->fallback;
        decision->proposals[0] = fallback.proposal;
    }
    add_proposal(decision, &table.proposal);
    add_proposal(decision, &rules.proposal);
    (void)settle(scene, best, decision == NULL ? NULL : &decision->changes);
    if (scene->hard_fields != 0) propose_hard(scene, &best->proposal, decision);
    agreed->choice = best->proposal.choice;
    agreed->running = running_choice(scene, best, decision);
    agreed->source = scene->hard_fields != 0 ? ST_SOURCE_DSL : best->proposal.source;
    if (scene->hard_fields != 0 && decision != NULL) weigh_hard_fields(scene, &agreed->running, decision);
    for (int32_t i = 0; decision != NULL && i < decision->proposal_count; i++)
        if (decision->proposals[i].source == agreed->source) decision->winner = i;
    return ST_OK;
}

/* Sets *hides_table if a hint from other machines has taken the place of a built-in entry, and then has not become the plan. */
static st_status hear_sources(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                              const st_sources *sources, st_agreement *agreed, st_decision *decision, int *hides_table) {
    st_choice fallback;
    st_table_result found;
    st_table_entry built_in;
    st_rule_text learned;
    const st_rule_text *texts[TEXTS] = {&learned};
    st_status status = st_hear_learned(device, caps, resolved, sources, &learned);
    if (status != ST_OK) return status;
    int32_t text_count = learned.program != NULL;
    st_fallback_choice(device, caps, resolved, &fallback);
    st_table_find(sources->table, resolved, sources->has_lengths, caps, &found);
    if (found.measured != NULL) found.hint = NULL; /* what was measured here says more than what was measured elsewhere */
    const int has_better = found.measured != NULL || learned.program != NULL;
    const st_shared_wish shared = has_better ? (st_shared_wish){.weight = 0} : st_hear_others(device, caps, resolved, sources);
    if (shared.weight > 0) found.hint = NULL; /* it is of another device */
    const int has_built_in =
        found.measured == NULL && sources->table->has_built_in && st_built_in_find(resolved, device->info.backend, caps, &built_in);
    if (has_built_in && shared.weight <= 0) found.measured = &built_in;
    for (int32_t i = 0; i < sources->rules->count; i++)
        if (sources->rules->texts[i].kinds >> resolved->kind & 1) texts[text_count++] = &sources->rules->texts[i];
    const int alone = text_count == 0 && found.measured == NULL && found.hint == NULL && shared.weight <= 0;
    st_choice_normalise(&device->backend, resolved, caps, &fallback, alone && decision != NULL ? &decision->changes : NULL);
    *agreed = (st_agreement){.choice = fallback, .running = fallback, .source = ST_SOURCE_FALLBACK};
    if (decision != NULL) {
        decision->proposals[0] = (st_proposal){.source = ST_SOURCE_FALLBACK, .choice = fallback};
        decision->proposal_count = 1;
    }
    if (alone) return ST_OK;
    size_t bytes = st_consensus_bytes(sources->rules);
    if (learned.program != NULL && sources->rules->learned.count == 0) bytes += LEARNED_BYTES;
    struct scene *scene = st_rule_memory_take(sources->rules, sources->host, bytes);
    if (scene == NULL) st_hear_end(sources, &learned);
    if (scene == NULL) return st_fail(ST_E_MEMORY, "no memory to evaluate the rules");
    memset(scene, 0, offsetof(struct scene, candidates));
    scene->device = device;
    scene->caps = caps;
    scene->request = resolved;
    scene->sources = sources;
    scene->learned = &learned;
    scene->found = found;
    scene->is_built_in = found.measured == &built_in;
    scene->shared = shared;
    scene->fallback = fallback;
    scene->fallback_ns = st_predict(device, caps, resolved, &fallback);
    memcpy(scene->texts, texts, sizeof texts);
    scene->text_count = text_count;
    scene->rest = (char *)(scene + 1);
    scene->rest_bytes = bytes - sizeof *scene;
    if (decision != NULL && found.hint != NULL) {
        char why[192];
        st_standing_text(found.hint_standing, found.hint, &sources->table->identity, why);
        st_note(decision, "entry %d of the table is %s: %s", found.hint->number,
                sources->rules->soft ? "a hint alone" : "ignored, because soft rules are off", why);
    }
    status = st_scene_prepare(scene, decision);
    if (status == ST_OK) status = agree(scene, agreed, decision);
    if (decision != NULL) decision->hard_fields = scene->hard_fields;
    st_rule_memory_give(sources->rules, sources->host, scene, bytes);
    st_hear_end(sources, &learned);
    *hides_table = has_built_in && shared.weight > 0 && !st_choice_same(&agreed->choice, &shared.choice);
    return status;
}

st_status st_consensus(const st_registered *device, const st_device_caps *caps, const st_rank_request *resolved,
                       const st_sources *sources, st_agreement *agreed, st_decision *decision) {
    int hides_table = 0;
    const st_status status = hear_sources(device, caps, resolved, sources, agreed, decision, &hides_table);
    if (status != ST_OK || !hides_table) return status;

    st_sources without_hints = *sources;
    without_hints.wishes = NULL;
    if (decision != NULL) {
        memset(decision, 0, sizeof *decision);
        decision->slowed = 1;
    }
    st_note(decision, "the plan that other machines recommend scores too low, so the built-in table applies");
    return hear_sources(device, caps, resolved, &without_hints, agreed, decision, &hides_table);
}
