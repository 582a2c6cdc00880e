/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kdsl_fit.c - `spiraltorch kdsl fit`: learns the weights of a program's soft rules from tuning results. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/input.h"
#include "io/sink_forms.h"
#include "planner/kdsl_command.h"
#include "support/options.h"

static const char name[] = "kdsl fit";

struct settings {
    const char *path, *findings, *device;
    int32_t in_place, json;
};

/* A learned line has over 100 bytes, so there are fewer of them than a program may have statements. */
enum { MOST_RULES = 2 * ST_SPIRALK_STATEMENTS };

struct outcome {
    st_rule_fit fit;
    int32_t count;
    st_fitted_rule rules[MOST_RULES];
    char program[ST_SPIRALK_BYTES + 1];
};

static void collect(void *user, const st_fitted_rule *rule) {
    struct outcome *outcome = user;
    if (outcome->count < MOST_RULES) outcome->rules[outcome->count++] = *rule;
}

static void print_regret(const char *label, const st_rule_regret *regret) {
    fprintf(stderr, "  %-9s %.3f  (%lld unmeasured)\n", label, regret->regret, (long long)regret->unmeasured);
}

static void print_report(const char *file, const struct outcome *outcome) {
    const st_rule_fit *fit = &outcome->fit;
    fflush(stdout);
    for (int32_t i = 0; i < outcome->count; i++) {
        const st_fitted_rule *rule = &outcome->rules[i];
        if (rule->kept != NULL) fprintf(stderr, "%s:%d: kept: %s\n", file, rule->line, rule->kept);
        if (rule->kept == NULL && fit->improved) fprintf(stderr, "%s:%d: weight %g -> %g\n", file, rule->line, rule->before, rule->after);
    }
    fprintf(stderr, "regret (time of the plan / best time) on %lld held-out results, after fitting on %lld:\n", (long long)fit->held_out,
            (long long)fit->training);
    print_regret("before", &fit->before);
    print_regret("after", &fit->after);
    print_regret("no rules", &fit->without_rules);
    if (fit->before.unmeasured + fit->after.unmeasured > 0) fprintf(stderr, "an unmeasured plan is charged the slowest measured time\n");
    if (!fit->improved) fprintf(stderr, "no better weights were found, so the program is unchanged\n");
}

static void write_regret(st_json_writer *json, const char *key, const st_rule_regret *regret) {
    st_sink_member_object(json, key);
    st_json_member_number(json, "regret", regret->regret);
    st_json_member_integer(json, "unmeasured", regret->unmeasured);
    st_json_end_object(json);
}

static int print_json(const struct outcome *outcome) {
    const st_rule_fit *fit = &outcome->fit;
    st_json_writer json;
    st_sink_json_object(&json);
    st_json_member_string(&json, "program", outcome->program);
    st_json_member_boolean(&json, "improved", fit->improved);
    st_json_member_integer(&json, "training", fit->training);
    st_json_member_integer(&json, "held_out", fit->held_out);
    write_regret(&json, "before", &fit->before);
    write_regret(&json, "after", &fit->after);
    write_regret(&json, "without_rules", &fit->without_rules);
    st_sink_member_array(&json, "rules");
    for (int32_t i = 0; i < outcome->count; i++) {
        const st_fitted_rule *rule = &outcome->rules[i];
        st_json_begin_object(&json);
        st_json_member_integer(&json, "line", rule->line);
        if (!isnan(rule->before)) st_json_member_number(&json, "before", rule->before);
        if (!isnan(rule->after)) st_json_member_number(&json, "after", rule->after);
        st_json_member_string(&json, "kept", rule->kept);
        st_json_end_object(&json);
    }
    st_json_end_array(&json);
    st_json_end_object(&json);
    return st_sink_json_finish(name, &json);
}

/* The library reports a syntax error without the file's name. Compiling the text again gives the usual message, with the line in it. */
static int fail(const st_program_text *text, st_status status) {
    if (status != ST_E_FORMAT || strncmp(st_last_message(), "rules:", strlen("rules:")) != 0) return st_input_fail(name, status);
    st_spiralk_error error = {.struct_size = sizeof error};
    st_spiralk *program = NULL;
    status = st_spiralk_compile(NULL, text->bytes, text->length, &program, &error);
    st_spiralk_free(program);
    return st_kdsl_fail(name, text, status, &error);
}

static int fit_and_print(const struct settings *chosen, const st_program_text *text, struct outcome *outcome) {
    const st_rule_fit_options options = {sizeof options, chosen->findings, chosen->device, outcome, collect};
    st_context *context = NULL;
    outcome->fit.struct_size = sizeof outcome->fit;
    st_status status = st_context_create(NULL, &context);
    if (status == ST_OK)
        status = st_spiralk_fit(context, text->bytes, text->length, &options, outcome->program, ST_SPIRALK_BYTES, &outcome->fit);
    if (status == ST_OK && chosen->in_place && outcome->fit.improved)
        status = st_file_write(NULL, chosen->path, outcome->program, outcome->fit.length);
    const int failure = status == ST_OK ? ST_CLI_OK : fail(text, status);
    st_context_destroy(context);
    if (failure != ST_CLI_OK) return failure;
    if (chosen->json) return print_json(outcome);
    if (!chosen->in_place) fwrite(outcome->program, 1, (size_t)outcome->fit.length, stdout);
    print_report(text->name, outcome);
    return ST_CLI_OK;
}

static int read_settings(int argc, char **argv, struct settings *chosen) {
    const st_option options[] = {
        {"findings", 0, ST_OPTION_TEXT, "FILE",
         "the tuning results: a tuner.findings or a tuner.json.state; default:\nthose of the installed table", &chosen->findings, 0, 0,
         NULL, NULL},
        {"device", 0, ST_OPTION_TEXT, "ID", "the device that they were measured on; default: auto", &chosen->device, 0, 0, NULL, NULL},
        {"in-place", 'i', ST_OPTION_FLAG, NULL, "replace the file atomically instead of printing the program", &chosen->in_place, 0, 0,
         NULL, NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print the program and the report as one JSON object", &chosen->json, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = name,
        .usage = "[options] FILE",
        .about = "Learns the weights of a program's soft rules from the results of spiraltorch tune, and prints the\n"
                 "program with the new weights. Standard error gets the planner's regret before and after, on shapes\n"
                 "that were held out, and the rules that were kept. A program that cannot be improved is unchanged.\n",
        .examples = "  spiraltorch tune --budget 60 && spiraltorch kdsl fit rules.kdsl --findings tuner.json.state\n"
                    "  spiraltorch kdsl fit -i ~/.spiraltorch/heur.kdsl\n",
        .options = options,
        .option_count = (int32_t)(sizeof options / sizeof options[0]),
        .operand = "FILE",
        .operands_low = 1,
        .operands_high = 1,
    };
    const int status = st_options_read(&command, argc, argv, &chosen->path);
    if (status != ST_CLI_OK || !chosen->in_place || strcmp(chosen->path, "-") != 0) return status;
    return st_cli_usage(name, "-i: standard input cannot be replaced; name a file");
}

int st_kdsl_fit(int argc, char **argv) {
    struct settings chosen = {.path = NULL};
    st_program_text text;
    int status = read_settings(argc, argv, &chosen);
    if (status == ST_CLI_OK) status = st_program_text_read(name, chosen.path, &text);
    if (status != ST_CLI_OK) return status;
    struct outcome *outcome = calloc(1, sizeof *outcome);
    status = outcome != NULL ? fit_and_print(&chosen, &text, outcome) : st_cli_fail(name, "out of memory");
    free(outcome);
    free(text.bytes);
    return status;
}
