/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* kdsl_command.c - rule programs: kdsl check, and the way to kdsl eval and kdsl fmt. */
#include "planner/kdsl_command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "planner/kdsl_cost.h"
#include "io/input.h"
#include "support/options.h"
#include "rank/rank_setup.h"
#include "io/sink_forms.h"

const char st_kdsl_notes[] =
    "Statements are separated by line breaks or semicolons, and # starts a comment:\n"
    "  tile: sel(c > 32768, 2048, 512)            a hard statement, which sets a field\n"
    "  soft(mk, warp, 0.25, sg && k <= 128)       favors mk = warp by 0.25 if the condition holds\n"
    "  penalty_if(mk == warp && tile > 99, 0.1)   penalizes candidates that meet the condition\n\n"
    "  fields:    mk mkd use_2ce (u2) wg kl ch tile ctile midk bottomk tile_cols radix segments algo\n"
    "  mk:        bitonic 0, shared 1, warp 2, radix 3; keep leaves any field undecided\n"
    "  mkd:       auto 0, heap 1, kway 2, bitonic 3, warp_heap 4, warp_bitonic 5, filter 6, portable 7\n"
    "  request:   r c k (rows, columns, k), kc, eb, threads, float, int, topk, midk_kind, bottomk_kind,\n"
    "             fft, matmul (only statements that mention it apply to matrix products)\n"
    "  device:    sg sgc lanes wgmax smem cu, cpu, wgpu, cuda, hip, mps, device(\"key\")\n"
    "  functions: sel(condition, a, b) log2 min max clamp(x, lo, hi) floor ceil band(x, lo, hi)\n"
    "  operators: || && == != < <= > >= + - * / % ! (lowest precedence first), and parentheses\n";

/* ---- what all share ---------------------------------------------------------------------------------------------- */

static void say_where(const char *command, const st_program_text *text, const char *sort, const st_spiralk_error *error) {
    st_cli_fail(command, "%s:%d:%d: %s%s", text->name, (int)error->line, (int)error->column, sort, error->message);
    if (*error->excerpt) {
        fprintf(stderr, "  %s\n  %*s^\n", error->excerpt, (int)error->caret, "");
    }
}

int st_kdsl_fail(const char *command, const st_program_text *text, st_status status, const st_spiralk_error *error) {
    if (status != ST_E_FORMAT) {
        return st_cli_fail(command, "%s: %s", text->name, st_last_message());
    }
    say_where(command, text, "", error);
    return ST_CLI_FAILED;
}

void st_kdsl_warn(const char *command, const st_program_text *text, const st_spiralk *program) {
    for (int32_t i = 0; i < st_spiralk_warning_count(program); i++) {
        st_spiralk_error warning = {.struct_size = sizeof warning};
        if (st_spiralk_warning_at(program, i, &warning) == ST_OK) {
            say_where(command, text, "warning: ", &warning);
        }
    }
}

void st_kdsl_warn_json(st_json_writer *json, const st_spiralk *program) {
    if (st_spiralk_warning_count(program) == 0) {
        return;
    }
    st_sink_member_array(json, "warnings");
    for (int32_t i = 0; i < st_spiralk_warning_count(program); i++) {
        st_spiralk_error warning = {.struct_size = sizeof warning};
        if (st_spiralk_warning_at(program, i, &warning) == ST_OK) {
            st_json_begin_object(json);
            st_json_member_integer(json, "line", warning.line);
            st_json_member_integer(json, "column", warning.column);
            st_json_member_string(json, "message", warning.message);
            st_json_member_string(json, "suggestion", warning.suggestion);
            st_json_end_object(json);
        }
    }
    st_json_end_array(json);
}

/* ---- check ------------------------------------------------------------------------------------------------------- */

static int print_json(const st_spiralk *program, const st_spiralk_counts *counts, const st_spiralk_error *error,
                      const st_rules_cost *cost) {
    st_json_writer json;
    st_sink_json_object(&json);
    st_json_member_boolean(&json, "valid", counts != NULL);
    if (counts) {
        st_json_member_integer(&json, "hard", counts->hard);
        st_json_member_integer(&json, "soft", counts->soft);
        st_json_member_integer(&json, "penalties", counts->penalties);
        st_kdsl_warn_json(&json, program);
        if (cost->factor > 1) {
            st_sink_member_object(&json, "slows");
            st_json_member_integer(&json, "line", cost->line);
            st_json_member_number(&json, "factor", cost->factor);
            st_json_end_object(&json);
        }
    } else {
        st_json_member_integer(&json, "line", error->line);
        st_json_member_integer(&json, "column", error->column);
        st_json_member_string(&json, "message", error->message);
        st_json_member_string(&json, "expected", error->expected);
        st_json_member_string(&json, "suggestion", error->suggestion);
    }
    st_json_end_object(&json);
    const int status = st_sink_json_finish("kdsl check", &json);
    return counts ? status : ST_CLI_FAILED;
}

static int check(int argc, char **argv) {
    static const char name[] = "kdsl check";
    int32_t json = 0;
    st_cost_wish want = {.kind = 0};
    st_rules_cost cost = {.struct_size = sizeof cost, .factor = 1};
    const st_option options[] = {
        {"rows", 0, ST_OPTION_NUMBER, "R", "with --cols and -k: report hard statements that slow down the plan for this request",
         &want.rows, 0, INT64_MAX, NULL, &want.has_rows},
        {"cols", 0, ST_OPTION_NUMBER, "C", "number of elements per row", &want.cols, 0, INT64_MAX, NULL, &want.has_cols},
        {"k", 'k', ST_OPTION_NUMBER, "K", "number of elements to select per row", &want.k, 0, INT64_MAX, NULL, &want.has_k},
        {"kind", 0, ST_OPTION_WORD, "KIND", "topk (default), midk, bottomk, window, fft or matmul", &want.kind, 0, 0, st_setup_kinds(),
         NULL},
        {"dtype", 0, ST_OPTION_TEXT, "DTYPE", "element type; default: f32", &want.dtype, 0, 0, NULL, NULL},
        {"device", 0, ST_OPTION_TEXT, "ID", "the device: auto (default), or an id from spiraltorch devices",
         &want.device, 0, 0, NULL, NULL},
        {"caps", 0, ST_OPTION_TEXT, "CAPS",
         "describe a device, which need not be present, as BACKEND:LANES[,sg],WORKGROUP[,smem=BYTES][,identity=TEXT]",
         &want.caps, 0, 0, NULL,
         NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object, also for an invalid program (exit status 1)", &json,
         0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = name,
        .usage = "[options] FILE",
        .about = "Validates a rule program. Counts its statements and warns of suspicious ones, or shows the position and\n"
                 "cause of an error. FILE may be - for standard input.\n",
        .notes = st_kdsl_notes,
        .examples = "  spiraltorch kdsl check ~/.spiraltorch/heur.kdsl\n"
                    "  spiraltorch kdsl check --rows 8 --cols 65536 -k 64 ~/.spiraltorch/heur.kdsl\n"
                    "  echo 'mk: sel(sg && k <= 128, 2, 1)' | spiraltorch kdsl check -\n",
        .options = options,
        .option_count = (int32_t)(sizeof options / sizeof options[0]),
        .operand = "FILE",
        .operands_low = 1,
        .operands_high = 1,
    };
    const char *path = NULL;
    st_program_text text;
    int status = st_options_read(&command, argc, argv, &path);
    status = status == ST_CLI_OK ? st_cost_check(name, &want) : status;
    status = status == ST_CLI_OK ? st_program_text_read(name, path, &text) : status;
    if (status != ST_CLI_OK) {
        return status;
    }
    st_spiralk *program = NULL;
    st_spiralk_error error = {.struct_size = sizeof error};
    st_spiralk_counts counts = {.struct_size = sizeof counts};
    st_status compiled = st_spiralk_compile(NULL, text.bytes, text.length, &program, &error);
    compiled = compiled == ST_OK ? st_spiralk_count(program, &counts) : compiled;
    status = compiled == ST_OK ? st_cost_find(name, &want, &text, &cost) : status;
    if (status == ST_CLI_OK && json && (compiled == ST_OK || compiled == ST_E_FORMAT)) {
        status = print_json(program, compiled == ST_OK ? &counts : NULL, &error, &cost);
    } else if (compiled != ST_OK) {
        status = st_kdsl_fail(name, &text, compiled, &error);
    } else if (status == ST_CLI_OK) {
        printf("%s: %d hard statement%s, %d soft rule%s, %d penalt%s\n", text.name, (int)counts.hard,
               counts.hard == 1 ? "" : "s", (int)counts.soft, counts.soft == 1 ? "" : "s", (int)counts.penalties,
               counts.penalties == 1 ? "y" : "ies");
        fflush(stdout); /* warnings come behind it */
        st_kdsl_warn(name, &text, program);
        if (cost.factor > 1) {
            fprintf(stderr, "spiraltorch %s: %s:%d: makes this plan %.1f times as slow as the default, by estimate\n", name,
                    text.name, (int)cost.line, cost.factor);
        }
    }
    st_spiralk_free(program);
    free(text.bytes);
    return status;
}

/* ---- fmt --------------------------------------------------------------------------------------------------------- */

static int write_layout(const char *name, const char *path, int in_place, const st_program_text *text, const char *out,
                        uint64_t length) {
    if (!in_place) {
        fwrite(out, 1, (size_t)length, stdout);
        return ST_CLI_OK;
    }
    /* A file that is laid out already keeps its time of change. */
    if (length == text->length && memcmp(out, text->bytes, text->length) == 0) {
        return ST_CLI_OK;
    }
    return st_exit_status(name, st_file_write(NULL, path, out, length));
}

static int lay_out(int argc, char **argv) {
    static const char name[] = "kdsl fmt";
    int32_t in_place = 0;
    const st_option options[] = {
        {"in-place", 'i', ST_OPTION_FLAG, NULL,
         "replace the file atomically instead of printing the program", &in_place, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = name,
        .usage = "[-i] FILE",
        .about = "Formats a rule program with one statement per line and uniform spacing. Comments and line breaks within\n"
                 "parentheses are kept, and the meaning does not change. An invalid program is left unchanged. FILE may\n"
                 "be - for standard input.\n",
        .examples = "  spiraltorch kdsl fmt -i ~/.spiraltorch/heur.kdsl\n"
                    "  echo 'u2:(c>32768)||(k>128); ch:sel(c>16384,8192,0)' | spiraltorch kdsl fmt -\n",
        .options = options,
        .option_count = (int32_t)(sizeof options / sizeof options[0]),
        .operand = "FILE",
        .operands_low = 1,
        .operands_high = 1,
    };
    const char *path = NULL;
    st_program_text text;
    int status = st_options_read(&command, argc, argv, &path);
    if (status == ST_CLI_OK && in_place && strcmp(path, "-") == 0) {
        return st_cli_usage(name, "-i: standard input cannot be replaced; name a file");
    }
    status = status == ST_CLI_OK ? st_program_text_read(name, path, &text) : status;
    if (status != ST_CLI_OK) {
        return status;
    }
    st_spiralk_error error = {.struct_size = sizeof error};
    uint64_t length = 0;
    char *out = malloc(ST_SPIRALK_BYTES);
    st_status formatted =
        out ? st_spiralk_format(NULL, text.bytes, text.length, out, ST_SPIRALK_BYTES, &length, &error) : ST_E_MEMORY;
    if (formatted == ST_OK) {
        status = write_layout(name, path, in_place, &text, out, length);
    } else {
        status = out ? st_kdsl_fail(name, &text, formatted, &error) : st_cli_fail(name, "out of memory");
    }
    free(out);
    free(text.bytes);
    return status;
}

/* ---- the command ------------------------------------------------------------------------------------------------- */

const char *const st_cli_kdsl_parts[] = {"check", "eval", "fit", "fmt", NULL};

int st_cli_kdsl(int argc, char **argv) {
    static int (*const runs[])(int, char **) = {check, st_kdsl_eval, st_kdsl_fit, lay_out};
    const st_command command = {
        .name = "kdsl",
        .usage = "check|eval|fit|fmt [options] FILE",
        .about = "Works with SpiralK rule programs, which map requests to kernel configurations:\n"
                 "  check     validates a program\n"
                 "  eval      evaluates it for one request\n"
                 "  fit       learns the weights of its soft rules from tuning results\n"
                 "  fmt       formats it\n\n"
                 "FILE may be - for standard input. For the options of one of them, run spiraltorch kdsl eval --help.\n",
        .notes = st_kdsl_notes,
        .examples = "  spiraltorch kdsl check ~/.spiraltorch/heur.kdsl\n"
                    "  spiraltorch kdsl eval --rows 8 --cols 65536 -k 64 --sg ~/.spiraltorch/heur.kdsl\n"
                    "  echo 'u2:(c>32768)||(k>128); ch:sel(c>16384,8192,0)' | spiraltorch kdsl fmt -\n",
    };
    const char *part = argc > 1 ? argv[1] : NULL;
    if (!part) {
        return st_cli_usage("kdsl", "check, eval, fit or fmt: missing; usage: spiraltorch kdsl %s", command.usage);
    }
    if (part[0] == '-') {
        /* Nothing but --help can stand here: everything else belongs to a part. */
        const int count = argc > 2 && strcmp(argv[2], "--help") == 0 ? 3 : 2;
        char *arguments[] = {argv[0], argv[1], count == 3 ? argv[2] : NULL, NULL};
        int status = st_options_read(&command, count, arguments, NULL);
        if (status != ST_CLI_OK) {
            return status;
        }
    }
    for (int i = 0; st_cli_kdsl_parts[i]; i++) {
        if (strcmp(part, st_cli_kdsl_parts[i]) == 0) {
            return runs[i](argc - 1, argv + 1);
        }
    }
    const char *nearest = st_options_nearest(part, st_cli_kdsl_parts);
    if (nearest) {
        return st_cli_usage("kdsl", "'%s' is not one of check, eval, fit, fmt; did you mean '%s'?", part, nearest);
    }
    return st_cli_usage("kdsl", "'%s' is not one of check, eval, fit, fmt", part);
}
