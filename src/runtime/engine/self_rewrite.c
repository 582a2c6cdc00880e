/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* self_rewrite.c - the functions of learn.h for inspecting and managing learned rules and the trial log. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/default_json_parser.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "engine/planning.h"
#include "engine/self_rewrite.h"
#include "online/learning_settings.h"
#include "online/pair_statistics.h"
#include "online/rule_weight.h"

static int64_t least_of(int32_t octave) { return octave == 0 ? 1 : ((int64_t)1 << (octave - 1)) + 1; }
static int64_t most_of(int32_t octave) { return octave >= 63 ? INT64_MAX : (int64_t)1 << octave; }

st_learned_for st_learned_for_of(const st_bucket *bucket) {
    st_learned_for where = {.kind = bucket->kind,
                            .bytes = bucket->bytes,
                            .threads = bucket->threads,
                            .rows_min = least_of(bucket->rows),
                            .rows_max = most_of(bucket->rows),
                            .cols_min = least_of(bucket->cols),
                            .cols_max = most_of(bucket->cols),
                            .k_min = bucket->kind == ST_FFT ? 0 : least_of(bucket->kept),
                            .k_max = bucket->kind == ST_FFT ? 0 : most_of(bucket->kept)};
    memcpy(where.device, bucket->device, sizeof where.device);
    return where;
}

/* ---- rules ------------------------------------------------------------------------------------------------------------ */

struct showing {
    void (*show)(void *user, const st_learned_rule *rule);
    void *user;
};

static void show_rule(void *argument, const st_learned_line *line, int64_t number) {
    const struct showing *showing = argument;
    char text[ST_LEARNED_BYTES];
    st_learned_write(line, text);
    const st_learned_rule rule = {.struct_size = sizeof rule,
                                  .line = number,
                                  .text = text,
                                  .where = st_learned_for_of(&line->bucket),
                                  .learned = line->learned,
                                  .undone = line->undone,
                                  .pairs = line->pairs,
                                  .gain = line->gain,
                                  .bet = line->bet};
    showing->show(showing->user, &rule);
}

st_status st_learned_rules(const st_host *host, void (*show)(void *user, const st_learned_rule *rule), void *user) {
    ST_PLAIN_FLOATS;
    st_host resolved;
    struct showing showing = {show, user};
    if (show == NULL) return st_fail(ST_E_ARGUMENT, "show is NULL");
    const st_status status = st_host_resolve(host, &resolved);
    return status == ST_OK ? st_rule_file_list(&resolved, show_rule, &showing) : status;
}

struct search {
    const st_bucket *bucket; /* NULL: the rule is looked for by its line */
    int64_t line;
    int found;
    st_learned_line rule;
};

static void find_active_rule(void *argument, const st_learned_line *line, int64_t number) {
    struct search *search = argument;
    const int matches = search->bucket != NULL ? st_bucket_compare(&line->bucket, search->bucket) == 0 : number == search->line;
    if (!matches || line->undone != 0) return;
    search->found = 1;
    search->rule = *line;
}

st_status st_learned_undo(const st_host *host, int64_t line) {
    ST_PLAIN_FLOATS;
    st_host resolved;
    st_learning learning;
    int outcome;
    struct search search = {.line = line};
    st_status status = st_host_resolve(host, &resolved);
    if (status == ST_OK) status = st_learning_read(&learning);
    if (status == ST_OK) status = st_rule_file_list(&resolved, find_active_rule, &search);
    if (status != ST_OK) return status;
    if (!search.found) return st_fail(ST_E_ARGUMENT, "line: %lld of heur.kdsl has no active learned rule", (long long)line);
    const st_rule_edit edit = {.undo = &search.rule.bucket};
    const int64_t now = (int64_t)time(NULL);
    status = st_rule_file_edit(&resolved, &edit, 1, &learning.limits, now, &outcome);
    if (status == ST_OK && outcome == ST_EDIT_BUSY) return st_fail(ST_E_STATE, "another program is writing heur.kdsl; try again");
    return status == ST_OK ? st_log_event(now, ST_EVENT_UNDONE, &search.rule) : status;
}

/* ---- the log ---------------------------------------------------------------------------------------------------------- */

typedef struct replay {
    st_context *context;
    st_host host;
    st_learning rules;
    st_arms arms;
    int64_t pairs;
    st_status status;
} replay;

static void take(void *argument, const st_observation *pair) {
    replay *all = argument;
    st_arm *arm;
    all->pairs++;
    if (all->status == ST_OK) all->status = st_arms_add(&all->arms, pair, &arm);
    if (all->status != ST_OK || arm == NULL) return;
    st_evidence_add(&arm->reported, pair->incumbent_ns, pair->challenger_ns);
    if (arm->decided > 0) return;

    /* A loser gets another trial after the cooldown, and may win that. */
    const st_evidence_rules needs = {
        .least_pairs = all->rules.least_pairs, .least_gain = all->rules.least_gain, .challengers = st_arms_tried(&all->arms, &arm->bucket)};
    const int verdict = st_evidence_judge(&arm->evidence, &needs);
    if (verdict == ST_EVIDENCE_DROP) arm->decided = -all->pairs;
    if (verdict == ST_EVIDENCE_ADOPT) {
        arm->decided = all->pairs;
        arm->reported = arm->evidence;
    }
}

/* Returns the available device whose key matches the arm's bucket, and stores its index in *position. Returns NULL if there is none. */
static const st_registered *device_of(const st_context *context, const st_arm *arm, int32_t *position) {
    for (*position = 0; *position < context->registry.count; ++*position) {
        const st_registered *device = &context->registry.items[*position];
        char key[ST_BUCKET_DEVICE_BYTES];
        if (!device->info.available) continue;
        st_own_device_key(device, st_programs_in(arm->bucket.device), st_form_in(arm->bucket.device), key);
        if (strcmp(key, arm->bucket.device) == 0) return device;
    }
    return NULL;
}

/* Only then can the context weigh a rule for the arm against the rules that it will meet. */
static int has_programs_of(const st_context *context, const st_arm *arm) {
    return st_programs_in(arm->bucket.device) == context->rules.book.programs_hash;
}

static st_sources sources_for(const st_context *context, const st_arm *arm, int32_t position) {
    st_sources sources = st_sources_of(context, position);
    sources.has_lengths = (st_form_in(arm->bucket.device) & ST_FORM_LENGTHS) != 0;
    return sources;
}

/*
 * Formats the rule for an arm whose challenger won into `text`, and if `apply` is set, adds it to heur.kdsl. If the rule cannot be made or
 * added, trials->why gives the reason.
 */
static st_status conclude(const replay *all, const st_arm *arm, int apply, char text[ST_LEARNED_BYTES], char why[ST_MESSAGE_BYTES],
                          st_trials *trials) {
    static const char *const refusals[] = {[ST_EDIT_DONE] = NULL,
                                           [ST_EDIT_BUSY] = "another program is writing heur.kdsl; try again",
                                           [ST_EDIT_COOLING] = "the rule there is younger than the cooldown",
                                           [ST_EDIT_BARRED] = "it was undone",
                                           [ST_EDIT_NONE] = NULL};
    int32_t position;
    int outcome = ST_EDIT_DONE;
    const int64_t now = (int64_t)time(NULL);
    const st_registered *device = device_of(all->context, arm, &position);
    trials->why = why;
    if (device == NULL) {
        snprintf(why, ST_MESSAGE_BYTES, "its device is not present, or its kernels have changed");
        return ST_OK;
    }
    if (!has_programs_of(all->context, arm)) {
        snprintf(why, ST_MESSAGE_BYTES, "it was measured with other programs in SPIRAL_HEUR_*; set the variables as they were then");
        return ST_OK;
    }
    st_learned_line line = {.bucket = arm->bucket, .learned = now, .pairs = arm->reported.pairs, .gain = trials->gain, .bet = trials->bet};
    const st_sources sources = sources_for(all->context, arm, position);
    const st_rule_scope scope = {arm->requests, arm->request_count, arm->request_count};
    st_status status = st_rule_weigh(device, &device->info.caps, &sources, &scope, &arm->challenger, &arm->incumbent, &line);
    if (status == ST_OK) {
        st_learned_write(&line, text);
        trials->rule = text;
        if (apply) status = st_rule_file_edit(&all->host, &(st_rule_edit){.add = &line}, 1, &all->rules.limits, now, &outcome);
        trials->written = apply && status == ST_OK && outcome == ST_EDIT_DONE;
        if (trials->written) status = st_log_event(now, ST_EVENT_LEARNED, &line);
        trials->why = refusals[outcome];
    } else if (status == ST_E_RANGE) {
        snprintf(why, ST_MESSAGE_BYTES, "%s", st_last_message());
        status = ST_OK;
    }
    return status;
}

/* Finds out whether the bucket's rule in heur.kdsl selects the challenger. The log cannot tell, because it has no rejections. */
static st_status check_adoption(const replay *all, const st_arm *arm, int32_t *adopted) {
    struct search search = {.bucket = &arm->bucket};
    int32_t position;
    const st_registered *device = device_of(all->context, arm, &position);
    st_status status = st_rule_file_list(&all->host, find_active_rule, &search);
    if (status != ST_OK || device == NULL || !search.found) return status;
    if (!st_learned_matches(&search.rule, &arm->challenger)) return ST_OK;
    *adopted = !has_programs_of(all->context, arm);
    /* A rule names only some fields, so it also matches variations of its plan. The planner tells them apart, if it has its programs. */
    st_sources sources = sources_for(all->context, arm, position);
    sources.learned_from = ST_LEARNED_GIVEN;
    sources.learned = &search.rule;
    for (int32_t i = 0; i < arm->request_count && status == ST_OK && !*adopted; i++) {
        st_plan plan;
        status = st_decide(device, &device->info.caps, &arm->requests[i], &sources, NULL, &plan, NULL);
        *adopted = status == ST_OK && memcmp(&plan.choice, &arm->challenger, sizeof plan.choice) == 0;
    }
    return status;
}

st_status st_learning_review(st_context *context, const char *path, int32_t apply, st_trials_reviewer show, void *user, int64_t *broken) {
    ST_PLAIN_FLOATS;
    replay all = {.context = context};
    st_log_callbacks callbacks = {.user = &all, .pair = take};
    if (context == NULL) return st_fail(ST_E_ARGUMENT, "context is NULL");
    if (show == NULL) return st_fail(ST_E_ARGUMENT, "show is NULL");
    all.host = context->resources.host;
    all.arms.host = &all.host;
    st_status status = st_learning_read(&all.rules);
    const st_json_parser *parser = context->parser.struct_size != 0 ? &context->parser : st_own_json_parser();
    if (status == ST_OK) status = st_log_read(&all.host, parser, path, &callbacks);
    if (status == ST_OK) status = all.status;
    if (status == ST_OK && all.arms.count > 0) status = st_gpus_discover(context);
    for (size_t i = 0; i < all.arms.count && status == ST_OK; i++) {
        const st_arm *arm = &all.arms.items[i];
        const int64_t decided = arm->decided;
        char text[ST_LEARNED_BYTES], why[ST_MESSAGE_BYTES] = "";
        st_trials trials = {.struct_size = sizeof trials,
                            .where = st_learned_for_of(&arm->bucket),
                            .incumbent = arm->incumbent,
                            .challenger = arm->challenger,
                            .pairs = arm->reported.pairs,
                            .wins = arm->reported.wins,
                            .gain = st_evidence_gain(&arm->reported),
                            .bet = st_evidence_bet(arm->reported.pairs, arm->reported.wins),
                            .outcome = decided > 0   ? ST_TRIALS_WON
                                       : decided < 0 ? ST_TRIALS_LOST
                                                     : ST_TRIALS_OPEN,
                            .decided = decided < 0 ? -decided : decided};
        if (decided > 0) status = conclude(&all, arm, apply, text, why, &trials);
        int32_t adopted = 0;
        if (status == ST_OK && trials.outcome == ST_TRIALS_WON) status = check_adoption(&all, arm, &adopted);
        if (status == ST_OK) show(user, &trials, adopted);
    }
    st_arms_clear(&all.arms);
    if (broken != NULL && status == ST_OK) *broken = callbacks.broken;
    return status;
}

struct telling {
    void (*show)(void *user, const st_learned_event *event);
    void *user;
};

static void tell(void *argument, int64_t time, int32_t event, const char *rule) {
    const struct telling *telling = argument;
    const st_learned_event told = {.struct_size = sizeof told, .event = event, .time = time, .rule = rule};
    telling->show(telling->user, &told);
}

st_status st_learned_history(const st_host *host, void (*show)(void *user, const st_learned_event *event), void *user) {
    ST_PLAIN_FLOATS;
    st_host resolved;
    struct telling telling = {show, user};
    st_log_callbacks callbacks = {.user = &telling, .event = tell};
    if (show == NULL) return st_fail(ST_E_ARGUMENT, "show is NULL");
    const st_status status = st_host_resolve(host, &resolved);
    return status == ST_OK ? st_log_read(&resolved, st_own_json_parser(), NULL, &callbacks) : status;
}
