/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tune_command.c - the tune command: its options, time budget, checkpoints and final report. */
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/bench.h"
#include "commands.h"
#include "io/sink_forms.h"
#include "planner/tune_gains.h"
#include "planner/tune_lists.h"
#include "planner/tune_verdict.h"
#include "support/clock.h"
#include "support/paths.h"

static const char about[] =
    "Measures which plans are fastest on this machine, and writes a tuning table. For each kind, dtype and\n"
    "thread count, it measures a grid of rows, columns and k. The grid starts coarse, and is refined where\n"
    "neighboring points have different winners. With a .npy FILE and -k, it measures that array instead,\n"
    "which takes a few seconds. Every run ends with the time per call before tuning (with the current rules\n"
    "and table) and after.\n";

static const char notes[] =
    "At each grid point, the result of every candidate is first checked against that of the default plan,\n"
    "which uses neither rules nor a table. A wrong candidate is reported and excluded, and the exit status\n"
    "is 1. Rounds in random order then eliminate the slower half, and the two fastest are timed in pairs\n"
    "with the default plan. A winner is recorded only if a second comparison confirms its gain, and it is not\n"
    "much slower on other kinds of data. See docs/tuning/autotuner.md in the source tree.\n\n"
    "Measure on an idle machine. A run exceeds its budget only to finish its first grid point, to measure\n"
    "every k of a FILE, and to time the closing comparison. On a GPU, the first point includes compiling the\n"
    "kernels.\n\n"
    "Measurements are saved to the table's name plus .state every 20 seconds, on Ctrl-C, and at the end.\n"
    "--resume continues from there, with a finer grid if the coarse one is complete. A run on a FILE cannot\n"
    "be resumed. With --install, the measurements are added to those of earlier runs, and the installed\n"
    "table is rebuilt from all of them. Files are written atomically. An entry applies in full only to the\n"
    "device, instruction set and kernels that it was measured with. Use spiraltorch table to inspect, merge,\n"
    "install and remove tables.\n";

static const char examples[] =
    "  spiraltorch tune data.npy -k 8 --install\n"
    "  spiraltorch tune --install\n"
    "  spiraltorch tune --budget 60 --kinds topk --dtypes f32 --threads 1\n"
    "  spiraltorch tune --shapes 1x1000000,64x4096 -k 10,100 --out mine.json\n"
    "  spiraltorch tune --resume --budget 1800\n"
    "  spiraltorch tune --kinds matmul --device wgpu:0 --install\n";

/*
 * One cell must not eat the budget of a hundred. Its rounds are cut short after the time at which the coarse grid takes half of
 * the budget, where that lies between these; a short budget then covers less of the grid, and a long one gains nothing by more.
 */
static const double LEAST_CELL_SECONDS = 0.05, MOST_CELL_SECONDS = 2;

enum { KEEP_SECONDS = 20, BUDGET_SECONDS = 600, FILE_BUDGET_SECONDS = 4 };

/* Rows of the closing table. With a FILE, every cell has one. */
enum { SHOWN_CELLS = 10 };

/* Starts the signature of a checkpoint whose run had nothing left to measure. Any other run may replace such a checkpoint. */
static const char finished_mark[] = "finished ";

static const char merge_advice[] = "; without --out, results are merged into that file, so give --out FILE, which replaces FILE";

static int read_settings(int argc, char **argv, settings *chosen) {
    const st_option options[] = {
        {.name = "budget", .kind = ST_OPTION_NUMBER, .value = "SECONDS", .target = &chosen->budget, .low = 1, .high = 604800,
         .about = "how long to measure; default: 600, or 4 with a FILE"},
        {.name = "shapes", .kind = ST_OPTION_TEXT, .value = "RxC,...", .target = &chosen->shapes,
         .about = "measure only these shapes, such as 8x65536,1x1048576; default: a grid"},
        {.name = "k", .letter = 'k', .kind = ST_OPTION_TEXT, .value = "K,...", .target = &chosen->k,
         .about = "measure only these values of k; default: a grid"},
        st_array_file_axis_option(&chosen->file),
        {.name = "kinds", .kind = ST_OPTION_TEXT, .value = "KIND,...", .target = &chosen->kinds,
         .about = "what to measure: topk, midk, bottomk, fft (R transforms of length C, in f32 and f64), or matmul (R x K times K x C "
                  "in f32, on a GPU); default: the first three, or topk with a FILE"},
        {.name = "dtypes", .kind = ST_OPTION_TEXT, .value = "DTYPE,...", .target = &chosen->dtypes,
         .about = "f32, f64, f16, bf16, or i8 to u64; default: f32,f64,f16,u8; a result applies only to its own dtype"},
        {.name = "threads", .kind = ST_OPTION_TEXT, .value = "N,...", .target = &chosen->threads,
         .about = "threads per call, on the CPU only; default: 1 and all, or all with a FILE"},
        {.name = "device", .kind = ST_OPTION_TEXT, .value = "ID", .target = &chosen->device,
         .about = "where plans run: auto (default), or an id from spiraltorch devices"},
        {.name = "out", .kind = ST_OPTION_TEXT, .value = "FILE", .target = &chosen->out,
         .about = "write the table to this file, replacing it; default: merge into tuner.json"},
        {.name = "install", .kind = ST_OPTION_FLAG, .target = &chosen->install,
         .about = "install the results of this and earlier runs, for all programs that use the library"},
        {.name = "replace", .kind = ST_OPTION_FLAG, .target = &chosen->replace,
         .about = "with --install: discard the installed table and its measurements"},
        {.name = "resume", .kind = ST_OPTION_FLAG, .target = &chosen->resume,
         .about = "resume from the .state file; the lists, device and kernels must be the same"},
        {.name = "seed", .kind = ST_OPTION_NUMBER, .value = "N", .target = &chosen->seed, .low = 0, .high = INT64_MAX,
         .about = "random seed for the order in which candidates run; default: 1"},
        {.name = "picture", .kind = ST_OPTION_TEXT, .value = "FILE", .target = &chosen->picture,
         .about = "plot the times before and after, as PNG"},
        {.name = "json", .kind = ST_OPTION_FLAG, .target = &chosen->json, .about = "print one JSON object at the end"},
    };
    const st_command command = {.name = "tune", .usage = "[options] | FILE -k K,... [options]", .about = about, .notes = notes, .examples = examples,
                                .options = options, .option_count = (int32_t)(sizeof options / sizeof options[0]),
                                .operand = "FILE", .operands_high = 1};
    return st_options_read(&command, argc, argv, &chosen->file.path);
}

/* ---- the run -------------------------------------------------------------------------------------------------------- */

typedef struct survey_run {
    const settings *chosen;
    st_context *context;
    st_tuner *tuner;
    st_progress *progress;
    st_survey *survey;
    st_survey_cell cell; /* that is measured now */
    st_survey_device device;
    char signature[2048], *state; /* the file beside the table */
    double start, kept;
    int finished; /* nothing is left to measure */
    int may_abandon; /* the end of the budget stops the cell that is being measured */
    int has_earlier_table; /* into which the results are merged */
    int64_t resumed; /* cells from the checkpoint */
    st_tune_gains gains;
    int is_installed;
    st_survey_installed installed;
    int64_t overruled;         /* cells whose plan rules decide otherwise */
    st_survey_cell overruled_first;
} survey_run;

static double seconds(const survey_run *run) { return (st_cli_now() - run->start) * 1e-9; }

/* What findings belong to: where they were made, and the lists of the survey. */
static void sign(survey_run *run, const char *threads) {
    const settings *chosen = run->chosen;
    snprintf(run->signature, sizeof run->signature, "%s|%s|%s|%s|%s|kinds %.200s|dtypes %.200s|threads %.200s|shapes %.400s|k %.400s",
             st_version(), run->device.backend, run->device.device, run->device.isa, run->device.kernel_hash,
             chosen->kinds ? chosen->kinds : "all", chosen->dtypes ? chosen->dtypes : "default", threads ? threads : "any",
             chosen->shapes ? chosen->shapes : "grid", chosen->k ? chosen->k : "grid");
}

static int keep(survey_run *run) {
    char signature[sizeof finished_mark + sizeof run->signature];
    run->kept = seconds(run);
    if (run->chosen->file.path) return 0;
    snprintf(signature, sizeof signature, "%s%s", run->finished ? finished_mark : "", run->signature);
    return st_survey_save(run->survey, run->state, signature) == ST_OK ? 0 : st_cli_fail("tune", "%s", st_last_message());
}

static void show_progress(survey_run *run) {
    st_progress *progress = run->progress;
    double part = seconds(run) / (double)run->chosen->budget;
    if (run->chosen->shapes && run->chosen->k) {
        int64_t recorded, coarse;
        st_survey_counts(run->survey, &recorded, &coarse);
        part = coarse > 0 ? fmax(part, (double)recorded / (double)coarse) : part;
    }
    const int64_t done = (int64_t)(fmin(part, 1) * (double)progress->total);
    st_progress_add(progress, done > progress->done ? done - progress->done : 0);
}

static void name_cell(const st_survey_cell *cell, char name[160]) {
    const st_bench_case point = {cell->kind, cell->dtype, 0, cell->threads, cell->rows, cell->cols, cell->k};
    st_bench_case_name(&point, name, 160);
}

static int fail_cell(const survey_run *run, const char *message) {
    char name[160];
    name_cell(&run->cell, name);
    st_progress_hide(run->progress);
    return st_cli_fail("tune", "%s: %s", name, message);
}

static void tell_wrong(void *user, const char *message) { (void)fail_cell(user, message); }
static void keep_rejection(void *user, const char *message) { st_tune_gains_reject(&((survey_run *)user)->gains, message); }

static void tell_untried(void *user, const char *message) {
    st_progress_hide(((const survey_run *)user)->progress);
    fprintf(stderr, "spiraltorch tune: %s (--budget)\n", message);
}

static int32_t must_stop(void *user) {
    const survey_run *run = user;
    return st_cli_interrupted() || (run->may_abandon && seconds(run) >= (double)run->chosen->budget);
}

static int open_tuner(survey_run *run, double seconds_per_cell) {
    const double limit_ns = 1e9 * fmin(fmax(seconds_per_cell, LEAST_CELL_SECONDS), MOST_CELL_SECONDS);
    const st_tuner_options options = {sizeof options, !run->chosen->shapes, run->chosen->device, (uint64_t)run->chosen->seed, limit_ns, run,
                                      must_stop, tell_wrong, keep_rejection, run->chosen->file.path ? 1e9 * seconds_per_cell : 0,
                                      tell_untried, 0};
    const st_array_file *file = &run->chosen->file;
    st_status status = st_tuner_create(run->context, &options, &run->tuner);
    if (status == ST_OK && file->path) {
        status = st_tuner_set_data(run->tuner, file->dtype, file->rows, file->cols, file->elements);
    }
    return status == ST_OK ? 0 : st_cli_fail("tune", "%s", st_last_message());
}

/* Measures and records the current cell. No cell is abandoned until one has been timed, so that every run makes progress. */
static int measure_cell(survey_run *run) {
    st_survey_finding finding;
    int32_t stopped = 0;
    if (st_tuner_measure(run->tuner, &run->cell, &finding, &stopped) != ST_OK) {
        return fail_cell(run, st_last_message());
    }
    if (stopped) {
        return st_cli_interrupted() ? ST_CLI_INTERRUPTED : 0;
    }
    run->may_abandon |= finding.n > 0 && !run->chosen->file.path;
    return st_survey_record(run->survey, &finding) == ST_OK ? 0 : st_cli_fail("tune", "%s", st_last_message());
}

static int measure_all(survey_run *run) {
    int status = 0;
    st_progress_restart(run->progress, 0, "tuning", NULL, 1000 * run->chosen->budget);
    while (status == 0 && (!run->may_abandon || seconds(run) < (double)run->chosen->budget)) { /* a FILE gets every k */
        int32_t more = 0;
        if (st_survey_next(run->survey, &run->cell, &more) != ST_OK) {
            status = st_cli_fail("tune", "%s", st_last_message());
        }
        if (status == 0 && !more) {
            run->finished = 1;
            break;
        }
        status = status == 0 ? measure_cell(run) : status;
        status = status == 0 && seconds(run) - run->kept > KEEP_SECONDS ? keep(run) : status;
        show_progress(run);
    }
    run->may_abandon = 0;
    st_progress_hide(run->progress);
    return status;
}

/* What came of it. */
typedef struct summary {
    int64_t cells, coarse, changed, entries;
    double gain; /* mean over all cells, those that keep the engine's plan with 0 */
    double seconds;
} summary;

static void summarise(const survey_run *run, summary *found) {
    st_survey_counts(run->survey, &found->cells, &found->coarse);
    const double sum = st_tune_sum_gains(run->context, run->survey, run->chosen->device, &found->changed);
    found->gain = found->cells > 0 ? sum / (double)found->cells : 0;
    found->seconds = seconds(run);
}

static int print_json(const survey_run *run, const summary *found) {
    st_json_writer writer;
    st_sink_json_object(&writer);
    st_json_member_string(&writer, "out", run->chosen->out);
    st_json_member_integer(&writer, "cells", found->cells);
    st_json_member_integer(&writer, "changed", found->changed);
    st_json_member_integer(&writer, "entries", found->entries);
    st_json_member_integer(&writer, "wrong", st_tuner_wrong(run->tuner));
    st_json_member_number(&writer, "gain", exp(found->gain));
    st_json_member_number(&writer, "seconds", found->seconds);
    st_json_member_boolean(&writer, "finished", run->finished);
    st_json_member_boolean(&writer, "installed", run->is_installed);
    if (run->is_installed) {
        st_json_member_integer(&writer, "installed_entries", run->installed.entries);
        st_json_member_integer(&writer, "installed_cells", run->installed.findings);
        st_json_member_integer(&writer, "overruled_cells", run->overruled);
    }
    st_tune_gains_json(&run->gains, &writer);
    st_json_end_object(&writer);
    return st_sink_json_finish("tune", &writer);
}

static int report(const survey_run *run, const summary *found) {
    if (run->chosen->json) {
        return print_json(run, found);
    }
    const st_array_file *file = &run->chosen->file;
    if (run->finished && run->resumed == found->cells) {
        printf("nothing is left to measure: the run that --resume continues had finished\n");
    }
    if (file->path) {
        printf("tuned on %s in %.1f s, and %s %s\n", file->path, found->seconds, run->has_earlier_table ? "added to" : "wrote",
               run->chosen->out);
    } else {
        printf("%s: %lld entries from %s%lld grid points, measured in %.0f s\n", run->chosen->out, (long long)found->entries,
               run->has_earlier_table ? "earlier runs and " : "", (long long)found->cells, found->seconds);
        printf("a plan beat the default at %lld grid points; the geometric mean speedup over all points is %.3f\n",
               (long long)found->changed, exp(found->gain));
    }
    if (file->is_moved) {
        printf("the times are for a copy of %s in which that axis is contiguous\n", file->path);
    }
    if (run->is_installed) {
        const long long entries = run->installed.entries, cells = run->installed.findings;
        printf("installed: programs that start now use %lld %s, built from the %lld %s of all runs on this machine\n", entries,
               entries == 1 ? "entry" : "entries", cells, cells == 1 ? "grid point" : "grid points");
    }
    if (file->path) {
        printf("%s applies to all data of this shape with this dtype and contiguous rows, not only to %s; a faster plan also "
               "applies to nearby shapes, unless it is slow there\n",
               run->is_installed ? "an installed entry" : "--install makes calls use the winner; an installed entry", file->path);
    }
    if (!run->is_installed && st_tune_gains_blame_rules(&run->gains)) {
        printf("rules select a slower plan, and can override a table; spiraltorch plan --explain names them\n");
    }
    if (run->overruled > 0) {
        char name[160];
        name_cell(&run->overruled_first, name);
        printf("rules override the table at %lld of these %lld grid points, such as %s; spiraltorch plan --explain names them\n",
               (long long)run->overruled, (long long)found->cells, name);
    }
    if (run->installed.left_out > 0) {
        printf("%lld entries of the previous table were dropped, because the table is full\n", (long long)run->installed.left_out);
    }
    if (found->cells < found->coarse) {
        printf("the budget ended before the coarse grid of %lld points was complete; continue with --resume\n", (long long)found->coarse);
    } else if (!run->finished) {
        printf("a finer grid is possible; continue with --resume\n");
    }
    return st_tune_gains_print(&run->gains, found->cells);
}

static void count_overruled(survey_run *run) {
    st_context_options options = {.struct_size = sizeof options, .threads = st_context_threads(run->context),
                                  .heuristics = ST_HEURISTICS_TABLE};
    st_context *by_table = NULL, *by_all = NULL;
    st_survey_finding finding;
    st_status status = st_context_create(&options, &by_table);
    options.heuristics = ST_HEURISTICS_ALL;
    status = status == ST_OK ? st_context_create(&options, &by_all) : status;
    for (int64_t i = 0; status == ST_OK && st_survey_at(run->survey, i, &finding) == ST_OK; i++) {
        if (st_tune_is_overruled(by_table, by_all, &finding.cell, run->chosen->device) && run->overruled++ == 0) {
            run->overruled_first = finding.cell;
        }
    }
    st_context_destroy(by_all);
    st_context_destroy(by_table);
}

/* Has contexts that are made from now on choose by all findings. */
static int install(survey_run *run, const st_survey_model *model) {
    run->installed.struct_size = sizeof run->installed;
    run->is_installed = st_survey_install(run->survey, &run->device, model, NULL, run->chosen->replace, &run->installed) == ST_OK;
    if (!run->is_installed) return st_cli_fail("tune", "--install: %s", st_last_message());
    st_tune_record_verdict(run->context, &run->device);
    count_overruled(run);
    return 0;
}

static int write_table(survey_run *run, const st_survey_model *model, int64_t *entries) {
    const settings *chosen = run->chosen;
    run->has_earlier_table = !chosen->has_out && access(chosen->out, F_OK) == 0;
    const st_status status = chosen->has_out ? st_survey_table(run->survey, &run->device, model, chosen->out, entries)
                                             : st_survey_merge_table(run->survey, &run->device, model, NULL, chosen->out, entries);
    if (status == ST_OK) {
        return 0;
    }
    return st_cli_fail("tune", "%s%s", st_last_message(), run->has_earlier_table ? merge_advice : "");
}

/* The table, the file to go on from, and the last word. */
static int conclude(survey_run *run, int status) {
    summary found = {0, 0, 0, 0, 0, 0};
    summarise(run, &found);
    if (found.cells == 0) {
        return status != 0 ? status : st_cli_fail("tune", "nothing could be measured; no table was written");
    }
    const int kept = keep(run);
    if (status != 0 || kept != 0) {
        if (status == ST_CLI_INTERRUPTED && kept == 0 && !run->chosen->file.path) {
            fprintf(stderr, "spiraltorch tune: %lld points are saved in %s; continue with --resume\n", (long long)found.cells, run->state);
        }
        return status != 0 ? status : kept;
    }
    const st_survey_model model = {sizeof model, run->tuner, st_tuner_predict};
    status = write_table(run, &model, &found.entries);
    if (status != 0) {
        return status;
    }
    status = st_tune_gains_measure(run->tuner, run->survey, run->chosen->file.path ? (int32_t)found.cells : SHOWN_CELLS, &run->gains);
    if (status != 0) {
        return status;
    }
    if (run->chosen->install && st_tuner_wrong(run->tuner) == 0) {
        status = install(run, &model);
    }
    if (run->chosen->picture && status == 0) {
        status = st_tune_gains_plot(&run->gains, run->chosen->picture);
    }
    const int reported = report(run, &found);
    status = status != 0 ? status : reported;
    if (status == 0 && st_tuner_wrong(run->tuner) > 0) {
        status = st_cli_fail("tune", "wrong results from candidates: %lld, named above; they are excluded, and the table was not installed",
                             (long long)st_tuner_wrong(run->tuner));
    }
    return status;
}

/* A survey's refusal, which names a field of its options, as one of this command's. */
static int refuse_lists(void) {
    static const char field[] = "options.";
    const char *message = st_last_message();
    if (strncmp(message, field, sizeof field - 1) != 0) {
        return st_cli_usage("tune", "%s", message);
    }
    message += sizeof field - 1;
    return st_cli_usage("tune", "%s%s", strcspn(message, " :") == 1 ? "-" : "--", message);
}

/* Whose findings a file has: NOBODYS where it is missing, or of no use to any run here. */
enum { NOBODYS, OWN, ANOTHERS };

/* The signature's last part, which says what is measured. */
static const char *lists_of(const char *signature) { return strstr(signature, "|kinds "); }

/* Reads a checkpoint's first line, which ends with the signature; "" if there is none. Returns whether its run had finished. */
static int read_heading(const char *path, char *line, int capacity) {
    FILE *file = fopen(path, "r");
    if (!file || !fgets(line, capacity, file)) {
        line[0] = '\0';
    }
    if (file) {
        fclose(file);
    }
    line[strcspn(line, "\n")] = '\0';
    const char *mark = strstr(line, finished_mark);
    return mark && mark < line + strcspn(line, "|");
}

static int owner_of(const survey_run *run, const char *path) {
    char line[sizeof run->signature + 128], version[64], kernels[32];
    const int is_finished = read_heading(path, line, sizeof line);
    const char *lists = lists_of(line);
    if (lists && strcmp(lists, lists_of(run->signature)) == 0) {
        return OWN;
    }
    /* The Python package's are of another form, with these in it, too. */
    snprintf(version, sizeof version, " %s|", st_version());
    snprintf(kernels, sizeof kernels, "|%s|", run->device.kernel_hash);
    return !is_finished && strstr(line, version) && strstr(line, kernels) ? ANOTHERS : NOBODYS;
}

/*
 * FILE.state; or, where a run over other lists that can go on has that, FILE.HASH.state, of these lists' hash (FNV-1a): what one run
 * measured is not lost to the next.
 */
static int name_state(survey_run *run) {
    const char *out = run->chosen->out;
    const size_t bytes = strlen(out) + sizeof ".01234567.state";
    uint32_t hash = 2166136261u;
    run->state = malloc(bytes);
    if (!run->state) {
        return st_cli_fail("tune", "not enough memory");
    }
    for (const char *at = lists_of(run->signature); *at != '\0'; at++) {
        hash = (hash ^ (unsigned char)*at) * 16777619u;
    }
    snprintf(run->state, bytes, "%s.state", out);
    const int owner = owner_of(run, run->state);
    snprintf(run->state, bytes, "%s.%08x.state", out, hash);
    const int is_aside = owner != OWN && (access(run->state, F_OK) == 0 || (owner == ANOTHERS && !run->chosen->resume));
    if (!is_aside) snprintf(run->state, bytes, "%s.state", out);
    return 0;
}

static int open_survey(survey_run *run, const plan_lists *lists) {
    const int status = name_state(run);
    if (status != 0) {
        return status;
    }
    if (st_survey_create(NULL, &lists->options, &run->survey) != ST_OK) {
        return refuse_lists();
    }
    if (!run->chosen->resume) {
        return 0;
    }
    if (access(run->state, F_OK) != 0 && errno == ENOENT) {
        return st_cli_fail("tune", "--resume: %s does not exist; leave --resume out", run->state);
    }
    char signature[sizeof finished_mark + sizeof run->signature];
    int64_t coarse;
    const int is_finished = read_heading(run->state, signature, sizeof signature);
    snprintf(signature, sizeof signature, "%s%s", is_finished ? finished_mark : "", run->signature);
    if (st_survey_load(run->survey, run->state, signature) != ST_OK) {
        return st_cli_fail("tune", "--resume: %s", st_last_message());
    }
    st_survey_counts(run->survey, &run->resumed, &coarse);
    return 0;
}

/* 0 where this build cannot read a table; the last message then says why. */
static int reads_tables(void) {
    st_table *table = NULL;
    const st_status status = st_table_read_text(NULL, "[]", 2, "a table", &table, NULL);
    st_table_close(table);
    return status != ST_E_UNSUPPORTED;
}

static int check_install(int32_t replace) {
    const st_status status = reads_tables() ? st_survey_check_install(NULL, NULL, replace) : ST_E_UNSUPPORTED;
    const char *way_out = status == ST_E_FORMAT ? "; remove that file to keep earlier measurements, or use --replace to start over" : "";
    return status == ST_OK ? 0 : st_cli_fail("tune", "--install: %s%s", st_last_message(), way_out);
}

static int tune(const settings *chosen) {
    plan_lists lists = {.kinds = {0}};
    st_progress progress = {.active = 0};
    survey_run run = {.chosen = chosen, .progress = &progress, .start = st_cli_now(), .device = {.struct_size = sizeof run.device}};
    st_context_options options = {.struct_size = sizeof options};
    char all_threads[24];
    /* Asked before minutes are spent on a table that could not be installed. */
    int status = chosen->install ? check_install(chosen->replace) : 0;
    status = status == 0 ? st_bench_most_threads("tune", chosen->threads, &options.threads) : status;
    if (status == 0 && st_context_create(&options, &run.context) != ST_OK) {
        status = st_cli_fail("tune", "%s", st_last_message());
    }
    if (status == 0 && st_survey_device_of(run.context, chosen->device, &run.device) != ST_OK) {
        status = st_cli_fail("tune", "--device: %s", st_last_message());
    }
    const int is_cpu = strcmp(run.device.backend, "cpu") == 0;
    if (status == 0 && chosen->threads && !is_cpu) {
        status = st_cli_usage("tune", "--threads: has no effect on %s; leave it out", run.device.backend);
    }
    if (status == 0) {
        const int threads = (int)st_context_threads(run.context);
        snprintf(all_threads, sizeof all_threads, threads > 1 && !chosen->file.path ? "1,%d" : "%d", threads);
        const char *threads_list = chosen->threads ? chosen->threads : is_cpu ? all_threads : NULL;
        sign(&run, threads_list);
        status = st_tune_read_lists(chosen, threads_list, &lists);
        status = status == ST_CLI_OK ? open_survey(&run, &lists) : status;
    }
    if (status == 0) {
        int64_t recorded, coarse;
        st_survey_counts(run.survey, &recorded, &coarse);
        const double share = 0.5 * (double)chosen->budget / (double)(coarse > 0 ? coarse : 1);
        status = open_tuner(&run, share);
        status = status == 0 ? st_tune_enable_kinds(&lists, run.tuner) : status;
        if (status == 0 && !reads_tables()) {
            fprintf(stderr, "spiraltorch tune: %s can be read only by other builds and Python; %s\n", chosen->out, st_last_message());
        }
        status = status == 0 ? conclude(&run, measure_all(&run)) : status;
    }
    st_tuner_destroy(run.tuner);
    st_survey_destroy(run.survey);
    st_context_destroy(run.context);
    st_tune_gains_free(&run.gains);
    free(run.state);
    return status;
}

/* Takes the shape, dtype and data from FILE, if there is one, and sets the defaults that depend on it. */
static int take_file(settings *chosen) {
    st_array_file *file = &chosen->file;
    if (file->path && (chosen->shapes || chosen->resume)) {
        return st_cli_usage("tune", "--%s: cannot be combined with a FILE, here '%s'; leave one of them out",
                            chosen->shapes ? "shapes" : "resume", file->path);
    }
    if (file->path && chosen->kinds && (strstr(chosen->kinds, "fft") || strstr(chosen->kinds, "matmul"))) {
        return st_cli_usage("tune", "--kinds: the time of %s does not depend on the data; give --shapes instead of a FILE",
                            strstr(chosen->kinds, "fft") ? "an FFT" : "matmul");
    }
    if (file->path && !chosen->k) {
        return st_cli_usage("tune", "-k: missing; give the number of elements to select per row of '%s', such as -k 8", file->path);
    }
    chosen->budget = chosen->budget ? chosen->budget : file->path ? FILE_BUDGET_SECONDS : BUDGET_SECONDS;
    const int status = st_array_file_read("tune", "--dtypes", chosen->dtypes, 1, file);
    if (status == ST_CLI_OK && file->path) {
        chosen->shapes = file->shape;
        chosen->dtypes = st_dtype_name(file->dtype);
        chosen->kinds = chosen->kinds ? chosen->kinds : "topk";
    }
    return status;
}

static int check_outputs(const settings *chosen) {
    const char *data = chosen->file.path;
    const char *option = st_cli_is_same_file(chosen->out, data) ? "out" : st_cli_is_same_file(chosen->picture, data) ? "picture" : NULL;
    if (option) {
        return st_cli_usage("tune", "--%s: would overwrite the data in '%s'; name another file", option, data);
    }
    if (st_cli_is_same_file(chosen->picture, chosen->out)) {
        return st_cli_usage("tune", "--picture: would overwrite the table '%s'; name another file", chosen->out);
    }
    if (!chosen->has_out && st_survey_check_merge(NULL, NULL, chosen->out) != ST_OK) {
        return st_cli_fail("tune", "%s%s", st_last_message(), merge_advice);
    }
    return chosen->picture ? st_tune_gains_check_plot(chosen->picture) : ST_CLI_OK;
}

int st_cli_tune(int argc, char **argv) {
    settings chosen = {.seed = 1};
    int status = read_settings(argc, argv, &chosen);
    chosen.has_out = chosen.out != NULL;
    if (!chosen.has_out) chosen.out = "tuner.json";
    if (status == ST_CLI_OK && chosen.replace && !chosen.install) {
        return st_cli_usage("tune", "--replace: requires --install");
    }
    status = status == ST_CLI_OK ? check_outputs(&chosen) : status;
    status = status == ST_CLI_OK ? take_file(&chosen) : status;
    status = status == ST_CLI_OK ? tune(&chosen) : status;
    free(chosen.file.elements);
    return status;
}
