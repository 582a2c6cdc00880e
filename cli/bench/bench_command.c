/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* bench_command.c - the command `spiraltorch bench`: its options, its two forms, its progress. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/bench_apart.h"
#include "bench/bench_fft.h"
#include "bench/bench_worker.h"
#include "commands.h"
#include "io/array_file.h"
#include "support/program_text.h"

static const char about[] =
    "Benchmarks the library's plan against other plans and baseline implementations. It times every\n"
    "combination of the listed shapes, k, kinds, dtypes, distributions and thread counts, on generated data\n"
    "or on the array in a .npy FILE. Implementations are interleaved in random order, and each time is the\n"
    "median of the repetitions.\n\n"
    "Before timing, the library's result is checked against the data, and every other result against the\n"
    "library's. A wrong result is an error. If a worker's baseline is wrong, the others are still measured,\n"
    "and the exit status is 1.\n";

static const char notes[] =
    "On a terminal, each case is a table that says how many times as fast the library's plan is as each other\n"
    "implementation. In a pipe the output is tab-separated, without a header, and has these columns:\n"
    "  impl device kind dtype rows cols k threads data ns read_ns ratio noise version choice\n\n"
    "read_ns is the memory-bandwidth baseline (the read limit): a loop that only reads the same bytes, timed\n"
    "just before each sample. It uses as many threads, but gives each at least 64 KiB, and takes the\n"
    "fastest of 1, 4 and 8 interleaved streams. ratio is the median of ns / read_ns, so 1 is as fast as\n"
    "reading. noise is the quotient of two separate timings of the same plan; smaller differences mean\n"
    "nothing.\n\n"
    "Times include the plan lookup of \"spiraltorch\". They exclude allocating outputs, unless a worker's\n"
    "baseline allocates its own. A case that takes less than 20 microseconds (2 ms with several threads) is\n"
    "repeated until a sample lasts that long, so its caches and branch predictors are warm.\n\n"
    "Notes below the table, on standard error, or in the JSON say how baselines were called and why any were\n"
    "dropped; those show a dash. They also list cases that were faster than reading, or whose read limits\n"
    "differ by more than a factor of 1.5, and plans that switched kernels because of the data.\n\n"
    "--worker starts one process for baselines that are not written in C. It shares the input and outputs\n"
    "through memory, and times its own samples. Its results are checked with ties in any order. A baseline\n"
    "that is not installed is skipped, unless --against names it. bench/README.md in the source tree\n"
    "describes the protocol.\n\n"
    "--regret divides the time of the engine's plan by that of the best candidate, which is picked on one\n"
    "half of the repetitions and timed on the other. bound is the lower limit of that ratio at 95%\n"
    "confidence. Lists that are not given default to a grid from 1x4096 to 1024x512, with k from 1 to 512.\n"
    "In a pipe, the geometric mean, the 95th percentile and the worst case follow these columns:\n"
    "  kind dtype rows cols k threads data ratio bound noise chosen best\n\n"
    "Ctrl-C prints the results so far.\n";

static const char examples[] =
    "  spiraltorch bench --shapes 8x65536,1x1048576 -k 8,64\n"
    "  spiraltorch bench data.npy -k 8\n"
    "  spiraltorch bench --shapes 1x1048576 -k 64 --kinds topk,midk --data normal,few --json\n"
    "  spiraltorch bench --shapes 8x65536 -k 64 --against numpy --worker 'python3 bench/peers/worker.py'\n"
    "  spiraltorch bench --shapes 8x65536 -k 64 --rules rules.kdsl\n"
    "  spiraltorch bench --kinds fft --shapes 64x512,1x1048576 --threads 1\n"
    "  spiraltorch bench --regret --with fallback --threads 1\n"
    "  spiraltorch bench --regret --with table --points 200 --seed 7 --dtypes f32,f16,i64 --threads 1,2\n";

enum { WITH_FALLBACK, WITH_TABLE, WITH_RULES };
static const char *const sources[] = {"fallback", "table", "rules", NULL};

typedef struct settings {
    st_bench_lists lists;
    st_array_file file;
    const char *against, *device, *worker, *rules;
    int64_t reps, give_up, patience, seed;
    int32_t regret, with, json, keep_kernel;
    int32_t reps_given, with_given, give_up_given, patience_given, points_given, seed_given;
} settings;

static int read_settings(int argc, char **argv, settings *chosen) {
    const st_option options[] = {
        {.name = "shapes", .kind = ST_OPTION_TEXT, .value = "RxC,...", .target = &chosen->lists.shapes,
         .about = "rows x columns of the data, such as 8x65536,1x1048576"},
        {.name = "k", .letter = 'k', .kind = ST_OPTION_TEXT, .value = "K,...", .target = &chosen->lists.k,
         .about = "numbers of elements to select per row"},
        st_array_file_axis_option(&chosen->file),
        {.name = "kinds", .kind = ST_OPTION_TEXT, .value = "KIND,...", .target = &chosen->lists.kinds,
         .about = "what to time: topk, midk or bottomk; default: topk, or all three with --regret. fft, given by itself, times R "
                  "transforms of length C, against FFTW if it is installed"},
        {.name = "dtypes", .kind = ST_OPTION_TEXT, .value = "DTYPE,...", .target = &chosen->lists.dtypes,
         .about = "f32, f64, f16, bf16, or i8 to u64; default: f32"},
        {.name = "data", .kind = ST_OPTION_TEXT, .value = "SHAPE,...", .target = &chosen->lists.data,
         .about = "data distributions: normal (default), asc, desc, equal, few (four values), neginf (90% of each row masked), or "
                  "narrow"},
        {.name = "threads", .kind = ST_OPTION_TEXT, .value = "N,...", .target = &chosen->lists.threads,
         .about = "threads per call; default: all"},
        {.name = "reps", .kind = ST_OPTION_NUMBER, .value = "N", .target = &chosen->reps, .low = 1, .high = 1000000,
         .given = &chosen->reps_given, .about = "repetitions of each case; default: 7, or 10 with --regret"},
        {.name = "against", .kind = ST_OPTION_TEXT, .value = "NAME,...", .target = &chosen->against,
         .about = "the baselines: qsort (from libc), heap (a binary heap, for topk and bottomk), quickselect, spiraltorch:FAMILY (a forced "
                  "plan), spiraltorch:apart (independent single-threaded contexts), one that the worker provides, all (default: all but "
                  "quickselect), or none"},
        {.name = "worker", .kind = ST_OPTION_TEXT, .value = "COMMAND", .target = &chosen->worker,
         .about = "a process that provides more baselines, such as 'python3 bench/peers/worker.py'; default: ST_BENCH_WORKER; '' "
                  "disables it"},
        {.name = "worker-timeout", .kind = ST_OPTION_NUMBER, .value = "SECONDS", .target = &chosen->patience, .low = 1,
         .high = 86400, .given = &chosen->patience_given, .about = "time limit for one response from the worker; default: 300"},
        {.name = "give-up", .kind = ST_OPTION_NUMBER, .value = "SECONDS", .target = &chosen->give_up, .low = 1, .high = 86400,
         .given = &chosen->give_up_given, .about = "drop an implementation from a case if one call takes longer; default: 3"},
        {.name = "device", .kind = ST_OPTION_TEXT, .value = "ID", .target = &chosen->device,
         .about = "where plans run: auto (default), or an id from spiraltorch devices"},
        {.name = "rules", .kind = ST_OPTION_TEXT, .value = "FILE", .target = &chosen->rules,
         .about = "also time the plan of this rule file, as spiraltorch:rules; baselines are then timed only if --against names them"},
        {.name = "keep-kernel", .kind = ST_OPTION_FLAG, .target = &chosen->keep_kernel,
         .about = "forced plans keep their kernel throughout, instead of switching to one that suits the data"},
        {.name = "regret", .kind = ST_OPTION_FLAG, .target = &chosen->regret,
         .about = "measure how much slower the engine's plan is than the best candidate"},
        {.name = "with", .kind = ST_OPTION_WORD, .value = "SOURCE", .target = &chosen->with, .words = sources,
         .given = &chosen->with_given, .about = "with --regret: what the planner may use: rules (rules and the tuning table; default), "
                                                "table (only the table), or fallback (neither)"},
        {.name = "points", .kind = ST_OPTION_NUMBER, .value = "N", .target = &chosen->lists.points, .low = 1, .high = 1000000,
         .given = &chosen->points_given, .about = "with --regret: use N random combinations of shape and k instead of the lists"},
        {.name = "seed", .kind = ST_OPTION_NUMBER, .value = "N", .target = &chosen->seed, .low = 0, .high = INT64_MAX,
         .given = &chosen->seed_given, .about = "random seed for --points; default: 1"},
        {.name = "json", .kind = ST_OPTION_FLAG, .target = &chosen->json, .about = "print one JSON value"},
    };
    const st_command command = {.name = "bench", .usage = "--shapes RxC,... -k K,... [options] | FILE -k K,... [options] | --regret [options]",
                                .about = about, .notes = notes, .examples = examples, .options = options,
                                .option_count = (int32_t)(sizeof options / sizeof options[0]), .operand = "FILE", .operands_high = 1};
    return st_options_read(&command, argc, argv, &chosen->file.path);
}

/* Transforms select nothing, and have their own peers. */
static int is_of_transforms(const settings *chosen) { return chosen->lists.kinds && strcmp(chosen->lists.kinds, "fft") == 0; }

static int settle_transforms(settings *chosen) {
    const char *const option = chosen->lists.k      ? "-k"
                               : chosen->lists.data ? "--data"
                               : chosen->regret     ? "--regret"
                               : chosen->rules      ? "--rules"
                               : chosen->keep_kernel ? "--keep-kernel"
                               : chosen->worker     ? "--worker"
                                                    : NULL;
    chosen->worker = "";
    chosen->lists.k = "1"; /* for the matrix, which has one anyway */
    return option ? st_cli_usage("bench", "%s: not with --kinds fft; leave it out", option) : 0;
}

/* Takes the shape, dtype and data from FILE, if there is one. */
static int take_file(settings *chosen) {
    st_array_file *file = &chosen->file;
    const char *const option = chosen->lists.shapes       ? "--shapes"
                               : chosen->lists.data       ? "--data"
                               : chosen->points_given     ? "--points"
                               : is_of_transforms(chosen) ? "--kinds fft"
                                                          : NULL;
    if (file->path && option) {
        return st_cli_usage("bench", "%s: cannot be combined with a FILE, here '%s'; leave one of them out", option, file->path);
    }
    const int status = st_array_file_read("bench", "--dtypes", chosen->lists.dtypes, 1, file);
    if (status != ST_CLI_OK || !file->path) {
        return status;
    }
    if (file->is_moved) {
        fprintf(stderr, "spiraltorch bench: the times are for a copy of %s%sin which that axis is contiguous\n", file->path,
                isatty(STDERR_FILENO) ? "\n" : " ");
    }
    chosen->lists.shapes = file->shape;
    chosen->lists.dtypes = st_dtype_name(file->dtype);
    return ST_CLI_OK;
}

/* Which options go together, and the defaults. */
static int settle(settings *chosen) {
    st_bench_lists *lists = &chosen->lists;
    const int unfit = is_of_transforms(chosen) ? settle_transforms(chosen) : 0;
    if (unfit) {
        return unfit;
    }
    if (chosen->with_given && !chosen->regret) {
        return st_cli_usage("bench", "--with: requires --regret; add it, or leave it out");
    }
    if (chosen->points_given && !chosen->regret) {
        return st_cli_usage("bench", "--points: requires --regret; add it, or leave it out");
    }
    if (chosen->points_given && (lists->shapes || lists->k)) {
        return st_cli_usage("bench", "--points: picks random shapes and k; leave out --shapes and -k");
    }
    if (chosen->seed_given && !chosen->points_given) {
        return st_cli_usage("bench", "--seed: requires --points; add it, or leave it out");
    }
    lists->seed = (uint64_t)chosen->seed;
    if (chosen->regret) {
        if (chosen->give_up_given) {
            return st_cli_usage("bench", "--give-up: not with --regret, which drops candidates five times as slow as the engine's plan; leave it out");
        }
        chosen->give_up = 0;
        if (chosen->worker && *chosen->worker) {
            return st_cli_usage("bench", "--worker: not with --regret, which compares the library's own plans; leave it out");
        }
        if (chosen->rules) {
            return st_cli_usage(
                "bench",
                "--rules: not with --regret, which measures the active rules; set SPIRAL_HEUR_K to the program's text, or leave it out");
        }
        if (chosen->against) {
            return st_cli_usage("bench", "--against: not with --regret, which compares every candidate; leave it out");
        }
        if (chosen->reps_given && chosen->reps < 2) {
            return st_cli_usage("bench", "--reps: --regret needs at least 2: one half picks the best, the other times it");
        }
        chosen->reps = chosen->reps_given ? chosen->reps : 10;
        lists->skip_large_k = !lists->shapes || !lists->k;
        const char *grid = "1x4096,1x65536,1x1048576,16x1024,16x65536,256x4096,1024x512";
        lists->shapes = lists->shapes ? lists->shapes : chosen->points_given ? "1x1" : grid;
        lists->k = lists->k ? lists->k : chosen->points_given ? "1" : "1,8,64,512";
        lists->kinds = lists->kinds ? lists->kinds : "topk,midk,bottomk";
    } else {
        if (!lists->shapes) {
            return st_cli_usage("bench", "--shapes: missing; give rows x columns, such as --shapes 8x65536");
        }
        if (!lists->k) {
            return st_cli_usage("bench", "-k: missing; give the number of elements to select per row, such as -k 8,64");
        }
        lists->kinds = lists->kinds ? lists->kinds : "topk";
    }
    if (!chosen->worker && !chosen->regret) {
        chosen->worker = getenv("ST_BENCH_WORKER");
    }
    if (chosen->worker && !*chosen->worker) { /* "" is no worker, whatever the environment names */
        chosen->worker = NULL;
    }
    if (chosen->patience_given && !chosen->worker) {
        return st_cli_usage("bench", "--worker-timeout: there is no worker to wait for; add --worker, or leave it out");
    }
    lists->dtypes = lists->dtypes ? lists->dtypes : "f32";
    lists->data = lists->data ? lists->data : "normal";
    return 0;
}

/* What was measured is printed in any case, unless an error came before the first result. */
static int run_matrix(st_bench_lab *lab, const st_bench_matrix *matrix, const settings *chosen) {
    st_bench_against against;
    st_bench_rows rows = {NULL, 0, 0, 0};
    const char **names = NULL;
    char *text = NULL;
    int inspected = st_bench_read_against(chosen->against ? chosen->against : chosen->rules ? "none" : "all", &against, &names, &text);
    if (inspected == 0 && chosen->worker) {
        inspected = st_bench_worker_start(chosen->worker, chosen->patience, lab->progress, &lab->worker);
        inspected = inspected == 0 ? st_bench_remote_meet(lab->worker) : inspected;
    }
    if (inspected == 0) {
        inspected = is_of_transforms(chosen) ? st_bench_inspect_transforms(lab, matrix, &against) : st_bench_inspect(lab, matrix, &against);
    }
    if (inspected == 0 && lab->worker) {
        inspected = st_bench_remote_load(lab->worker, &against, matrix->cases[0].threads);
    }
    int status = inspected;
    if (inspected == 0) {
        status = st_bench_run_matrix(lab, matrix, &against, &rows);
    }
    if (inspected == 0 && (status != 1 || rows.count > 0)) {
        const int printed = chosen->json ? st_bench_json_rows(&rows) : st_bench_print_rows(&rows);
        status = status != 0 ? status : printed;
    }
    if (status == 0 && rows.wrong > 0) {
        status = st_cli_fail("bench", "wrong results from the worker's baselines: %lld; they are excluded, and the notes name them",
                             (long long)rows.wrong);
    }
    st_bench_worker_stop(lab->worker); /* it holds the versions that were printed */
    free(rows.list);
    free(names);
    free(text);
    return status;
}

static int run_regret(st_bench_lab *lab, const st_bench_matrix *matrix, const settings *chosen) {
    st_bench_regret regret = {0};
    const int inspected = st_bench_inspect(lab, matrix, NULL);
    int status = inspected;
    if (inspected == 0) {
        regret.list = calloc((size_t)matrix->count, sizeof *regret.list);
        status = regret.list ? st_bench_run_regret(lab, matrix, &regret)
                             : st_cli_fail("bench", "not enough memory for the results; shorten the lists");
    }
    if (inspected == 0 && (status != 1 || regret.count > 0)) {
        const char *with = sources[chosen->with];
        const int printed = chosen->json ? st_bench_json_regret(&regret, with) : st_bench_print_regret(&regret, with);
        status = status != 0 ? status : printed;
    }
    free(regret.list);
    return status;
}

/* Measuring with a table means that there is one. */
static int find_table(void) {
    st_table *table = NULL;
    if (st_table_read_installed(NULL, &table, NULL) != ST_OK) {
        return st_cli_fail("bench", "--with: %s", st_last_message());
    }
    const int found = table != NULL;
    st_table_close(table);
    return found ? 0 : st_cli_fail("bench", "--with: no table is installed; make one with spiraltorch tune --install");
}

/* A context whose plans hear the rules of a file, in place of all others, and the installed table. */
static int open_rules(const char *path, const st_context_options *options, st_context **ruled) {
    st_program_text text;
    int status = st_program_text_read("bench", path, &text);
    if (status != ST_CLI_OK) {
        return status;
    }
    if (st_context_create(options, ruled) != ST_OK || st_context_set_rules(*ruled, text.name, text.bytes, text.length) != ST_OK) {
        status = st_cli_fail("bench", "--rules: %s", st_last_message());
    }
    free(text.bytes);
    return status;
}

/* Spans the matrix, then sets up the context and the crew that it needs. */
static int run(const settings *chosen) {
    st_bench_lists lists = chosen->lists;
    st_progress progress = {.active = 0};
    st_bench_lab lab = {.device = chosen->device, .file = chosen->file.elements, .random = 1, .reps = chosen->reps, .progress = &progress,
                        .give_up = (double)chosen->give_up, .keeps_kernels = chosen->keep_kernel};
    static const int32_t heuristics[] = {ST_HEURISTICS_NONE, ST_HEURISTICS_TABLE, ST_HEURISTICS_ALL};
    st_context_options options = {.struct_size = sizeof options};
    options.heuristics = chosen->regret ? heuristics[chosen->with] : ST_HEURISTICS_ALL;
    st_bench_case *cases = NULL;
    st_bench_matrix matrix = {NULL, 0};
    char all_threads[16];
    int status = chosen->regret && chosen->with == WITH_TABLE ? find_table() : 0;
    if (status == 0) {
        status = st_bench_most_threads("bench", lists.threads, &options.threads);
    }
    if (status == 0 && st_context_create(&options, &lab.context) != ST_OK) {
        status = st_cli_fail("bench", "%s", st_last_message());
    }
    if (status == 0 && chosen->rules) {
        status = open_rules(chosen->rules, &options, &lab.ruled);
    }
    if (status == 0) {
        const int32_t threads = st_context_threads(lab.context);
        snprintf(all_threads, sizeof all_threads, "%d", (int)threads);
        lists.threads = lists.threads ? lists.threads : all_threads;
        status = st_bench_span(&lists, &cases, &matrix.count);
    }
    for (int64_t i = 0; status == 0 && lab.file && i < matrix.count; i++) {
        cases[i].data = ST_BENCH_FILE;
    }
    if (status == 0) {
        matrix.cases = cases;
        lab.memory = st_process_memory();
        lab.crew = st_bench_crew_start(st_context_threads(lab.context));
        status = lab.crew ? (chosen->regret ? run_regret(&lab, &matrix, chosen) : run_matrix(&lab, &matrix, chosen))
                          : st_cli_fail("bench", "--threads: %d threads cannot be started here; use fewer",
                                        (int)st_context_threads(lab.context));
    }
    st_bench_crew_stop(lab.crew);
    st_bench_apart_end(lab.apart);
    free(cases);
    st_context_destroy(lab.ruled);
    st_context_destroy(lab.context);
    return status;
}

int st_cli_bench(int argc, char **argv) {
    settings chosen = {.with = WITH_RULES, .reps = 7, .give_up = 3, .patience = 300, .seed = 1};
    int status = read_settings(argc, argv, &chosen);
    status = status != 0 ? status : take_file(&chosen);
    status = status != 0 ? status : settle(&chosen);
    status = status != 0 ? status : run(&chosen);
    free(chosen.file.elements);
    return status;
}
