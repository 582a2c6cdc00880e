/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* main.c - the program spiraltorch: signals, the choice of a command, and the last word on standard output. */
#define _GNU_SOURCE /* setenv */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "io/conversion_hint.h"
#include "support/completion.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/standard_output.h"

static void set_signals(void) {
    struct sigaction action;
    memset(&action, 0, sizeof action);
    sigemptyset(&action.sa_mask);
    action.sa_handler = SIG_IGN;
    sigaction(SIGPIPE, &action, NULL);
    sigaction(SIGXFSZ, &action, NULL);
    st_interrupt_handle();
}

/*
 * A descriptor that was closed before the start would be given to the first file that is opened, and messages would be
 * written into it. Each is taken by one that refuses what the real one would do, so that the loss is still noticed.
 */
static void hold_standard_descriptors(void) {
    for (int descriptor = 0; descriptor <= 2; descriptor++) {
        if (fcntl(descriptor, F_GETFD) == -1 && errno == EBADF) {
            (void)open("/dev/null", descriptor == 0 ? O_WRONLY : O_RDONLY);
        }
    }
}

/*
 * Where no desktop is, the layer by which Mesa learns a desktop's GPU writes an error on standard error for each driver. This is the
 * variable that leaves the layer out; a library may not set any.
 */
static void quiet_mesa(void) {
    if (getenv("XDG_RUNTIME_DIR") == NULL) {
        setenv("NODEVICE_SELECT", "1", 0);
    }
}

static int run_completion(int argc, char **argv);

static const st_command_entry entries[] = {
    {"topk", st_cli_rank, "the k largest elements of each row, with their indices", NULL, 0},
    {"bottomk", st_cli_rank, "the k smallest elements", NULL, 0},
    {"midk", st_cli_rank, "the k middle elements; -k 1 is the lower median", NULL, 0},
    {"window", st_cli_rank, "any range of ranks, ascending or descending", NULL, 0},
    {"quantile", st_cli_quantile, "percentiles such as the median, optionally per group", NULL, 0},
    {"nearest", st_cli_nearest, "exact k-nearest-neighbor search", NULL, 0},
    {"compact", st_cli_compact, "the elements between two bounds, in their original order", NULL, 0},
    {"fft", st_cli_fft, "spectra, and the strongest frequencies of a signal", NULL, 0},
    {"embed", st_cli_embed, "hyperbolic embeddings of a hierarchy", NULL, 0},
    {"devices", st_cli_devices, "list the CPU and GPUs of this machine", NULL, 0},
    {"check", st_cli_check, "verify and time a GPU or the CPU, and print a report", NULL, 0},
    {"plan", st_cli_plan, "show which kernel a request gets, and why", NULL, 0},
    {"kdsl", st_cli_kdsl, "check, evaluate, fit and format SpiralK rules", st_cli_kdsl_parts, 1},
    {"bench", st_cli_bench, "benchmark this machine against baseline implementations", NULL, 0},
    {"tune", st_cli_tune, "measure which plans are fastest on this machine", NULL, 0},
    {"table", st_cli_table, "inspect, merge and install tuning tables", NULL, 0},
    {"rewrite", st_cli_rewrite, "inspect and undo what online autotuning learned", NULL, 0},
    {"completion", run_completion, "print a Tab completion script for bash, zsh or fish", st_completion_shells, 0},
    {"version", st_cli_version, "print the version and the optional features of this build", NULL, 0},
    {NULL, NULL, NULL, NULL, 0},
};

/* The overview describes the first DESCRIBED_COMMANDS, and only names the others. */
enum { ENTRIES = sizeof entries / sizeof entries[0] - 1, DESCRIBED_COMMANDS = 11 };

static int run_completion(int argc, char **argv) { return st_completion_command(argc, argv, entries); }

static const char usage[] = "usage: spiraltorch COMMAND [options]\n";

static const char examples[] = "examples:\n"
                               "  seq 1000 | spiraltorch topk -k 3                    # the 3 largest numbers\n"
                               "  spiraltorch topk --column size --show name list.csv # the 10 largest, by name\n"
                               "  spiraltorch quantile --column ms --by host log.csv  # percentiles per host\n"
                               "  spiraltorch topk -k 5 scores.npy -o best            # writes best.*.npy\n";

static void print_overview(FILE *to) {
    fprintf(to, "%sExact top-k, medians and percentiles of CSV, logs, text and .npy files.\n\n%s\ncommands:\n", usage, examples);
    for (int i = 0; i < DESCRIBED_COMMANDS; i++) {
        fprintf(to, "  %-9s %s\n", entries[i].name, entries[i].about);
    }
    for (int i = DESCRIBED_COMMANDS; i < ENTRIES; i++) {
        fprintf(to, "%s %s", i == DESCRIBED_COMMANDS ? "  also:" : ",", entries[i].name);
    }
    fputs("\n\nFor one command: spiraltorch topk -h. For all of them: spiraltorch --help\n", to);
}

static void print_help(void) {
    printf("%s\n"
           "SpiralTorch selects the largest, smallest or middle elements of rows of numbers.\n"
           "Results are exact and deterministic, and ties go to the lowest index. It reads\n"
           "text, .npy and raw binary from files or pipes, which may be larger than memory.\n\n"
           "commands:\n",
           usage);
    for (int i = 0; i < ENTRIES; i++) {
        printf("  %-11s %s\n", entries[i].name, entries[i].about);
    }
    printf("\nFor one command: spiraltorch topk -h, or --help for all its options.\n\n%s\n"
           "exit status: 0 success, 1 failure, 2 usage error, 130 interrupted\n",
           examples);
}

/* Names that people try, because other tools have them. */
static const char *suggestion_for(const char *name) {
    static const char *const suggestions[][2] = {
        {"median", "quantile -p 50"},
        {"percentile", "quantile -p 50,95,99"},
        {"sort", "topk -k N (largest first) or spiraltorch bottomk -k N (smallest first)"},
        {"max", "topk -k 1"},
        {"min", "bottomk -k 1"},
        {"count", "topk --by COLUMN --each count"},
        {"sum", "topk --column COLUMN --by COLUMN --each sum"},
        {"knn", "nearest"},
        {"spectrum", "fft --peaks 5"},
    };
    for (size_t i = 0; i < sizeof suggestions / sizeof suggestions[0]; i++) {
        if (strcmp(name, suggestions[i][0]) == 0) {
            return suggestions[i][1];
        }
    }
    return NULL;
}

static int run_command(int argc, char **argv) {
    if (argc < 2) {
        print_overview(stderr);
        return ST_CLI_USAGE;
    }
    if (strcmp(argv[1], "-h") == 0) {
        print_overview(stdout);
        return ST_CLI_OK;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "help") == 0) {
        if (argc > 2 && strcmp(argv[1], "help") == 0) {
            for (size_t i = 0; i < ENTRIES; i++) {
                if (strcmp(argv[2], entries[i].name) == 0) {
                    char help[] = "--help";
                    char *arguments[] = {argv[2], help, NULL};
                    return entries[i].run(2, arguments);
                }
            }
        }
        print_help();
        return ST_CLI_OK;
    }
    const char *name = strcmp(argv[1], "--version") == 0 ? "version" : argv[1];
    const char *names[ENTRIES + 1] = {NULL};
    for (size_t i = 0; i < ENTRIES; i++) {
        if (strcmp(name, entries[i].name) == 0) {
            return entries[i].run(argc - 1, argv + 1);
        }
        names[i] = entries[i].name;
    }
    if (strncmp(name, "--accelerate", strlen("--accelerate")) == 0) {
        const char *flag = strstr(name, "gpu") != NULL ? "--accelerate-gpu" : "--accelerate";
        return st_cli_usage(NULL, "'%s': no such command; use python -m spiraltorch %s main.py", name, flag);
    }
    if (suggestion_for(name)) {
        return st_cli_usage(NULL, "'%s': no such command; use spiraltorch %s", name, suggestion_for(name));
    }
    const char *nearest = st_options_nearest(name, names);
    if (nearest) {
        return st_cli_usage(NULL, "'%s': no such command; did you mean '%s'?", name, nearest);
    }
    return st_cli_usage(NULL, "'%s': no such command; see spiraltorch --help", name);
}

int main(int argc, char **argv) {
    static char buffer[1 << 16];
#ifdef _WIN32
    st_windows_begin(&argc, &argv);
#endif
    hold_standard_descriptors();
    set_signals();
    quiet_mesa();
    st_conversion_hint_start(argc, argv);
    if (!isatty(STDOUT_FILENO)) {
        setvbuf(stdout, buffer, _IOFBF, sizeof buffer);
    }
    errno = 0;
    int status = run_command(argc, argv);
    status = status == ST_CLI_DONE ? ST_CLI_OK : status;
    int failed = ferror(stdout);
    if (failed) {
        st_cli_output_failed(errno);
    }
    if (fflush(stdout) != 0) {
        st_cli_output_failed(errno);
        failed = 1;
    }
    if (st_interrupt_has_cut_input()) {
        if (status == ST_CLI_OK) {
            st_cli_fail(argv[1], "interrupted; this is a partial result, for the input so far");
        }
        status = ST_CLI_INTERRUPTED;
    }
    if (failed && st_cli_interrupted()) { /* the signal has also ended the reader of the output */
        status = ST_CLI_INTERRUPTED;
    }
    if (status == ST_CLI_INTERRUPTED) {
        st_interrupt_pass_on();
    }
    if (failed && st_cli_output_cause() != EPIPE && status != ST_CLI_INTERRUPTED) {
        return st_cli_fail(argc > 1 ? argv[1] : NULL, "standard output: %s; nothing more could be written to it",
                           strerror(st_cli_output_cause()));
    }
    return status;
}
