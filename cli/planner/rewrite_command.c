/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rewrite_command.c - the rewrite command: shows the rules learned by online autotuning and their evidence, and undoes them. */
#define _GNU_SOURCE /* setenv */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "commands.h"
#include "io/input.h"
#include "io/sink_forms.h"
#include "rank/rank_setup.h"
#include "spiraltorch/spiraltorch.h"
#include "support/choice_json.h"
#include "support/options.h"

static const char name[] = "rewrite";

typedef struct rewrite_args {
    const char *log;
    int64_t undo;
    int32_t has_undo, dry_run, apply, history, shared, json;
} rewrite_args;

/* The output state shared by the show_* callbacks. They write to `json`, or print plain text if that is NULL. */
typedef struct page {
    st_json_writer *json;
    int64_t shown;
    int64_t unused;     /* winners that no learned rule selects */
    int32_t with_rules; /* 1: print the rule that results from each decided trial, or the reason why there is none */
} page;

/* ---- words ----------------------------------------------------------------------------------------------------------- */

static const char *day_of(int64_t seconds, char text[24]) {
    const time_t when = (time_t)seconds;
    const struct tm *parts = gmtime(&when);
    if (parts == NULL || strftime(text, 24, "%Y-%m-%d %H:%M", parts) == 0) memcpy(text, "?", 2);
    return text;
}

static void add_range(char *text, size_t size, const char *what, int64_t least, int64_t most) {
    const size_t used = strlen(text);
    if (least == most)
        snprintf(text + used, size - used, ", %s %lld", what, (long long)least);
    else
        snprintf(text + used, size - used, ", %s %lld to %lld", what, (long long)least, (long long)most);
}

/* Describes the calls that a rule or trial applies to: "topk of 4-byte elements, rows 5 to 8, cols 513 to 1024, k 33 to 64, 2 threads". */
static const char *where_text(const st_learned_for *where, char text[256]) {
    snprintf(text, 256, "%s of %d-byte elements", st_kind_name(where->kind), (int)where->bytes);
    add_range(text, 256, "rows", where->rows_min, where->rows_max);
    add_range(text, 256, "cols", where->cols_min, where->cols_max);
    if (where->kind != ST_FFT) add_range(text, 256, "k", where->k_min, where->k_max);
    const size_t used = strlen(text);
    snprintf(text + used, 256 - used, ", %d thread%s%s%s", (int)where->threads, where->threads == 1 ? "" : "s",
             strstr(where->device, " unsorted") ? ", unsorted" : "", strstr(where->device, " lengths") ? ", with lengths" : "");
    const char *mark = strstr(where->device, " SPIRAL_HEUR ");
    if (mark != NULL) snprintf(text + strlen(text), 256 - strlen(text), ", beside%.21s", mark);
    return text;
}

/* Lists the fields of the kernel configuration `choice` that differ from those of `other`, as in "mk 1, mkd 6". Returns `text`. */
static const char *choice_text(const st_choice *choice, const st_choice *other, char text[256]) {
    size_t used = 0;
    text[0] = '\0';
    for (int32_t i = 0; i < st_choice_field_count(); i++) {
        const st_choice_field *field = st_choice_field_at(i);
        const int32_t value = st_cli_choice_value(choice, field), others = st_cli_choice_value(other, field);
        if (value != others) used += (size_t)snprintf(text + used, 256 - used, "%s%s %d", used > 0 ? ", " : "", field->name, (int)value);
    }
    return text;
}

/* Converts a gain, which is the logarithm of old time / new time, to the percentage of time saved. */
static double saved(double gain) { return 100 * -expm1(-gain); }

/* ---- JSON ------------------------------------------------------------------------------------------------------------ */

static void write_where(st_json_writer *json, const st_learned_for *where) {
    st_json_member_string(json, "kind", st_kind_name(where->kind));
    st_json_member_integer(json, "element_bytes", where->bytes);
    st_json_member_integer(json, "threads", where->threads);
    st_json_member_integer(json, "rows_min", where->rows_min);
    st_json_member_integer(json, "rows_max", where->rows_max);
    st_json_member_integer(json, "cols_min", where->cols_min);
    st_json_member_integer(json, "cols_max", where->cols_max);
    st_json_member_integer(json, "k_min", where->k_min);
    st_json_member_integer(json, "k_max", where->k_max);
    st_json_member_string(json, "device", where->device);
}

static void show_rule(void *user, const st_learned_rule *rule) {
    page *to = user;
    char where[256], day[24];
    to->shown++;
    if (to->json != NULL) {
        st_json_begin_object(to->json);
        st_json_member_integer(to->json, "line", rule->line);
        write_where(to->json, &rule->where);
        st_json_member_integer(to->json, "learned", rule->learned);
        st_json_member_integer(to->json, "undone", rule->undone);
        st_json_member_integer(to->json, "pairs", rule->pairs);
        st_json_member_number(to->json, "gain", rule->gain);
        st_json_member_string(to->json, "rule", rule->text);
        st_json_end_object(to->json);
        return;
    }
    printf("line %lld: %s\n", (long long)rule->line, where_text(&rule->where, where));
    printf("    %.0f %% less time in %lld pairs of runs, learned %s", saved(rule->gain), (long long)rule->pairs,
           day_of(rule->learned, day));
    if (rule->undone != 0) printf(", undone %s", day_of(rule->undone, day));
    printf("\n    %s\n", rule->text);
}

static void write_trials(st_json_writer *json, const st_trials *trials, int32_t adopted) {
    static const char *const outcomes[] = {"open", "won", "lost"};
    st_json_begin_object(json);
    write_where(json, &trials->where);
    st_choice_json(json, "incumbent", &trials->incumbent);
    st_choice_json(json, "challenger", &trials->challenger);
    st_json_member_integer(json, "pairs", trials->pairs);
    st_json_member_integer(json, "wins", trials->wins);
    st_json_member_number(json, "gain", trials->gain);
    st_json_member_number(json, "bet", trials->bet);
    st_json_member_string(json, "outcome", outcomes[trials->outcome]);
    st_json_member_integer(json, "decided_at", trials->decided);
    st_json_member_string(json, "rule", trials->rule);
    st_json_member_string(json, "why", trials->why);
    st_json_member_boolean(json, "written", trials->written);
    st_json_member_boolean(json, "adopted", adopted);
    st_json_end_object(json);
}

static void show_trials(void *user, const st_trials *trials, int32_t adopted) {
    page *to = user;
    char where[256], challenger[256];
    to->shown++;
    if (to->json != NULL) {
        write_trials(to->json, trials, adopted);
        return;
    }
    printf("%s\n    with %s: ", where_text(&trials->where, where), choice_text(&trials->challenger, &trials->incumbent, challenger));
    printf("%lld of %lld pairs won, %.0f %% %s time", (long long)trials->wins, (long long)trials->pairs, fabs(saved(trials->gain)),
           trials->gain < 0 ? "more" : "less");
    if (trials->outcome == ST_TRIALS_OPEN) {
        printf("; open\n");
        return;
    }
    const char *verdict = trials->outcome == ST_TRIALS_LOST ? "dropped" : adopted ? "adopted" : "won";
    const int is_idle = trials->outcome == ST_TRIALS_WON && !adopted, is_unused = is_idle && trials->rule != NULL;
    printf("; %s at pair %lld of the log%s", verdict, (long long)trials->decided, is_unused ? ", but no learned rule selects it" : "");
    if (is_idle && !is_unused && !to->with_rules) printf(", but %s", trials->why);
    printf("\n");
    to->unused += is_unused;
    if (!to->with_rules) return;
    if (trials->rule != NULL) printf("    %s%s\n", trials->written ? "written: " : "", trials->rule);
    if (trials->why != NULL) printf("    %s: %s\n", trials->rule != NULL ? "not written" : "no rule", trials->why);
}

static void show_event(void *user, const st_learned_event *event) {
    static const char *const events[] = {"", "learned", "withdrawn", "undone"};
    page *to = user;
    char day[24];
    to->shown++;
    if (to->json != NULL) {
        st_json_begin_object(to->json);
        st_json_member_integer(to->json, "time", event->time);
        st_json_member_string(to->json, "event", events[event->event]);
        st_json_member_string(to->json, "rule", event->rule);
        st_json_end_object(to->json);
        return;
    }
    printf("%s  %-9s  %s\n", day_of(event->time, day), events[event->event], event->rule);
}

/*
 * Opens the JSON object and its "times" array, unless a timing has already been written. This is deferred until the server has answered, so
 * that a failed query leaves no partial JSON on standard output.
 */
static void begin_times(const page *to) {
    if (to->json == NULL || to->shown > 0) return;
    st_sink_json_object(to->json);
    st_sink_member_array(to->json, "times");
}

static void show_time(void *user, const st_shared_time *time) {
    static const st_choice nothing;
    page *to = user;
    char where[256], choice[256];
    begin_times(to);
    to->shown++;
    if (to->json != NULL) {
        st_json_begin_object(to->json);
        write_where(to->json, &time->where);
        st_choice_json(to->json, "choice", &time->choice);
        st_json_member_integer(to->json, "runs", time->runs);
        st_json_member_number(to->json, "element_ns", time->element_ns);
        st_json_member_number(to->json, "weight", time->weight);
        st_json_end_object(to->json);
        return;
    }
    printf("%s\n    on %s\n", where_text(&time->where, where), time->where.device);
    printf("    with %s: ", choice_text(&time->choice, &nothing, choice));
    if (time->runs == 0)
        printf("no timing");
    else
        printf("%.3g ns per element in %lld run%s", time->element_ns, (long long)time->runs, time->runs == 1 ? "" : "s");
    if (time->weight > 0) printf("; a hint of weight %.3f", time->weight);
    printf("\n");
}

/* ---- the command ----------------------------------------------------------------------------------------------------- */

static int undo(const rewrite_args *want) {
    const st_status status = st_learned_undo(NULL, want->undo);
    if (status != ST_OK) return st_input_fail(name, status);
    if (!want->json) printf("line %lld is undone\n", (long long)want->undo);
    return ST_CLI_OK;
}

static st_status show_log(const rewrite_args *want, page *to, int64_t *broken) {
    const st_host host = st_setup_host(name, 0); /* a warning about the rules may explain why nothing is learned */
    st_context *context = NULL;
    to->with_rules = want->dry_run || want->apply;
    st_status status = st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .host = &host}, &context);
    if (status == ST_OK) status = st_learning_review(context, want->log, want->apply, show_trials, to, broken);
    st_context_destroy(context);
    return status;
}

/*
 * Implements --shared: prints the timings that similar machines have published through Redis. This only reads them: the context does no
 * autotuning or planning.
 */
static int show_shared(const rewrite_args *want) {
    const st_context_options options = {.struct_size = sizeof options, .heuristics = ST_HEURISTICS_NONE};
    st_context *context = NULL;
    st_json_writer json;
    page to = {.json = want->json ? &json : NULL};
    int64_t publishers = 0;
    st_status status = st_context_create(&options, &context);
    if (status == ST_OK) status = st_learning_shared(context, &publishers, show_time, &to);
    st_context_destroy(context);
    if (status != ST_OK) return st_cli_fail(name, "%s", st_last_message());
    begin_times(&to);
    if (want->json) {
        st_json_end_array(&json);
        st_json_member_integer(&json, "publishers", publishers);
        st_json_end_object(&json);
        return st_sink_json_finish(name, &json);
    }
    printf("%s%lld publisher%s\n", to.shown > 0 ? "\n" : "", (long long)publishers, publishers == 1 ? "" : "s");
    return ST_CLI_OK;
}

/*
 * By default, prints the learned rules and then the trials. With --dry-run or --apply, prints only the trials of the replayed log. With
 * --history, prints when rules were learned, withdrawn and undone.
 */
static int show(const rewrite_args *want) {
    st_json_writer json;
    page to = {.json = want->json ? &json : NULL};
    int64_t broken = 0;
    st_status status = ST_OK;
    const int rules = !want->dry_run && !want->apply && !want->history;
    if (want->json) {
        st_sink_json_object(&json);
    }
    if (rules) {
        if (want->json) st_sink_member_array(&json, "rules");
        status = st_learned_rules(NULL, show_rule, &to);
        if (want->json) st_json_end_array(&json);
        if (!want->json && status == ST_OK) printf(to.shown == 0 ? "no learned rules\n" : "\n");
    }
    if (status == ST_OK) {
        if (want->json) st_sink_member_array(&json, want->history ? "events" : "trials");
        to.shown = 0;
        status = want->history ? st_learned_history(NULL, show_event, &to) : show_log(want, &to, &broken);
        if (want->json) st_json_end_array(&json);
    }
    if (status != ST_OK) return st_input_fail(name, status);
    if (want->json) {
        st_json_member_integer(&json, "broken_lines", broken);
        st_json_end_object(&json);
        return st_sink_json_finish(name, &json);
    }
    if (to.shown == 0)
        printf(want->history ? "the log has no events\n"
                             : "no trials so far; run a program with ST_SELF_REWRITE=1 to collect some\n"
                               "in C, its calls must pass a context from st_context_create, not NULL\n");
    if (rules && to.unused > 0)
        printf("\na winner has no rule if it was too slow on other kinds of data, if the program ended before that check,\n"
               "or if its rule was replaced or removed; --history lists the changes to the rules\n");
    if (broken > 0)
        fprintf(stderr, "spiraltorch rewrite: %lld line%s of the log %s not a valid trial, and ignored\n", (long long)broken,
                broken == 1 ? "" : "s", broken == 1 ? "is" : "are");
    return ST_CLI_OK;
}

int st_cli_rewrite(int argc, char **argv) {
    rewrite_args want = {0};
    const st_option options[] = {
        {"dry-run", 0, ST_OPTION_FLAG, NULL, "replay the log, and report at which pair of runs each plan wins", &want.dry_run, 0, 0, NULL,
         NULL},
        {"apply", 0, ST_OPTION_FLAG, NULL, "replay the log, and write the rules to heur.kdsl", &want.apply, 0, 0, NULL, NULL},
        {"history", 0, ST_OPTION_FLAG, NULL, "list when rules were learned, withdrawn and undone", &want.history, 0, 0, NULL, NULL},
        {"undo", 0, ST_OPTION_NUMBER, "LINE",
         "remove the rule on this line of heur.kdsl; it is not learned\nagain before it would have expired", &want.undo, 1, INT64_MAX, NULL,
         &want.has_undo},
        {"shared", 0, ST_OPTION_FLAG, NULL, "show the measurements that similar machines shared through Redis", &want.shared, 0, 0, NULL,
         NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object", &want.json, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = name,
        .usage = "[--dry-run | --apply] [LOG] | --history | --undo LINE | --shared",
        .about = "Shows the results of online autotuning (ST_SELF_REWRITE=1): the rules written to heur.kdsl, and the trials so far.\n"
                 "A trial times two plans on the input of one call. The faster plan is adopted once the difference is\n"
                 "statistically significant, unless it is too slow on other kinds of data.\n"
                 "LOG is another machine's observations.ndjson; the default is the local log.\n",
        .notes = "A rule that was learned beside programs in SPIRAL_HEUR_* has a mark, and applies only with the same programs.\n"
                 "The files are in $SPIRALTORCH_HOME, or in ~/.spiraltorch.\n"
                 "docs/tuning/online-autotuning.md lists the environment variables.\n",
        .examples = "  ST_SELF_REWRITE=1 ./my_program\n"
                    "  spiraltorch rewrite                    # show the learned rules\n"
                    "  spiraltorch rewrite --undo 12          # remove the rule on line 12\n"
                    "  spiraltorch rewrite --dry-run other.ndjson\n",
        .options = options,
        .option_count = (int32_t)(sizeof options / sizeof options[0]),
        .operand = "LOG",
        .operands_low = 0,
        .operands_high = 1,
    };
    const int status = st_options_read(&command, argc, argv, &want.log);
    if (status != ST_CLI_OK) return status;
    if (want.dry_run + want.apply + want.history + want.has_undo + want.shared > 1)
        return st_cli_usage(name, "--dry-run, --apply, --history, --undo and --shared: give one of them");
    if (want.log != NULL && !want.dry_run && !want.apply)
        return st_cli_usage(name, "%s: a log is read with --dry-run, which shows the resulting rules, or --apply", want.log);
    if (want.shared) return show_shared(&want);
    setenv("ST_SELF_REWRITE", "0", 1); /* inspecting the results must not start autotuning */
    setenv("ST_REDIS_URL", "none", 1);
    return want.has_undo ? undo(&want) : show(&want);
}
