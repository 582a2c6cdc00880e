/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_command.c - topk, midk, bottomk and window: their options, and the way that suits the input. */
#include <stdio.h>
#include <string.h>

#include "commands.h"
#include "rank/rank_job.h"
#include "rank/rank_setup.h"
#include "rank/rank_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/percentages.h"

/* ---- what each command says about itself ------------------------------------------------------------------------- */

typedef struct page {
    const char *name;
    int32_t kind;
    const char *usage, *about, *examples;
} page;

static const page pages[] = {
    {"topk", ST_TOPK, "[-k K] [options] [INPUT ...]",
     "Finds the K largest elements of every row, largest first. Ties go to the lowest index. With --bucket,\n"
     "the K selected buckets are printed in time order instead.\n",
     "  seq 1000 | spiraltorch topk -k 3 -\n"
     "  spiraltorch topk -k 5 --column price --show name,city list.csv\n"
     "  spiraltorch topk -k 3 --column ms --by host --ties all log.csv\n"
     "  spiraltorch topk -k 10 --axis 0 scores.npy -o best        # best.values.npy, best.indices.npy\n"
     "  du -ah /usr/share | spiraltorch topk -k 10 --column 1 --show 2 --units\n"
     "  spiraltorch topk -k 5 --column price --lines list.csv     # whole records, header first\n"
     "  spiraltorch topk -k 10 --column price --by city --each sum sales.csv\n"
     "  spiraltorch topk -k 10 --column ms --by path --each p99 log.csv\n"
     "  spiraltorch topk -k 1 --column 2 --delimiter ';' --decimal , --header no list.txt\n"
     "  spiraltorch topk -k 5 --column total --thousands , --skip-lines 3 --comment '#' report.csv\n"
     "  spiraltorch topk -k 100 --dtype f32 --cols 1000000 samples.bin --json\n"},
    {"midk", ST_MIDK, "[-k K] [options] [INPUT ...]",
     "Finds the K middle elements of every row, in ascending order. They have the ranks (n-K)/2 to (n-K)/2 +\n"
     "K - 1, so -k 1 gives the lower median. Text takes several passes, so piped text is stored in a\n"
     "temporary file in TMPDIR.\n",
     "  spiraltorch midk -k 1 latencies.txt                       # the lower median\n"
     "  spiraltorch midk -k 1 --axis 0 samples.npy -o median\n"
     "  spiraltorch midk -k 5 --column 2 --show 1 list.csv\n"},
    {"bottomk", ST_BOTTOMK, "[-k K] [options] [INPUT ...]",
     "Finds the K smallest elements of every row, smallest first. Ties go to the lowest index. With --bucket,\n"
     "the K selected buckets are printed in time order instead.\n",
     "  spiraltorch bottomk -k 10 distances.npy -o nearest\n"
     "  printf '3\\n1\\n2\\n' | spiraltorch bottomk -k 1\n"
     "  spiraltorch bottomk -k 3 --column created --type date --show name users.csv\n"
     "  spiraltorch bottomk -k 3 --column price --show name list.csv\n"},
    {"window", ST_WINDOW, "--lo LO --hi HI [options] [INPUT ...]",
     "Finds the elements with ranks LO to HI - 1 in every row. Rank 0 is the smallest element, or the largest\n"
     "with --descending. Ties go to the lowest index in either direction.\n",
     "  spiraltorch window --lo 10 --hi 20 numbers.txt            # the 11th to the 20th smallest\n"
     "  spiraltorch window --lo 0 --hi 5 --descending scores.npy  # as topk -k 5\n"
     "  spiraltorch window --lo 99 --hi 100 latencies.txt --json\n"},
};

/* ---- shape ------------------------------------------------------------------------------------------------------- */

static int open_sink(st_rank_job *job, const st_setup *setup) {
    st_setup_axes axes;
    int status = st_setup_shape(setup, &job->input, &axes);
    if (status != ST_CLI_OK) {
        return status;
    }
    if (job->has_default_k && job->k > axes.cols) {
        job->k = job->width = axes.cols;
    }
    const char *option = job->kind == ST_WINDOW ? "--hi" : "-k";
    int64_t asked = job->kind == ST_WINDOW ? job->hi : job->k;
    if (asked > axes.cols) {
        return st_cli_usage(
            job->command, "%s: %lld is more than the %lld elements along axis %d of %s; give at most %lld", option,
            (long long)asked, (long long)axes.cols, (int)axes.along, job->input.name, (long long)axes.cols);
    }
    job->outer = axes.outer;
    job->cols = axes.cols;
    job->inner = axes.inner;
    st_sink_options sink = {.command = job->command, .prefix = setup->prefix, .json = setup->json, .names = setup->names, .dtype = job->dtype};
    sink.width = job->width;
    sink.progress = &job->input.progress;
    sink.dims = job->input.info.dims;
    memcpy(sink.shape, job->input.info.shape, sizeof sink.shape);
    sink.shape[axes.along] = job->width;
    sink.rows = axes.rows;
    sink.cols = axes.cols;
    sink.inner = axes.inner;
    return st_sink_open(&job->sink, &sink);
}

/* ---- running ----------------------------------------------------------------------------------------------------- */

/* Nothing is asked of each row, or there are no rows: nothing is read but what tells how many rows there are. */
static int count_rows(st_rank_job *job, const void *elements, int64_t units, int64_t first, void *argument) {
    (void)elements;
    (void)first;
    (void)argument;
    return st_sink_rows(&job->sink, units, NULL, NULL);
}

static int run(st_rank_job *job) {
    if (job->outer >= 0 && (job->width == 0 || job->outer == 0 || job->inner == 0)) {
        return st_sink_rows(&job->sink, job->outer * job->inner, NULL, NULL);
    }
    if (job->width == 0) {
        return st_job_units(job, job->cols, count_rows, NULL);
    }
    return job->inner == 1 ? st_job_last_axis(job) : st_job_other_axis(job);
}

static int execute_text(st_rank_job *job, const st_setup *setup) {
    const st_text_out_options options = {.prefix = setup->prefix, .json = setup->json, .lines = setup->lines, .names = setup->names,
                                         .is_computed = job->each != ST_EACH_NONE, .is_count = job->each == ST_EACH_COUNT,
                                         .has_group_counts = job->each == ST_EACH_PERCENTILE, .k = job->width};
    int status = st_setup_text(setup, &job->input);
    if (status == ST_CLI_OK) {
        status = st_text_out_open(&job->text_out, &job->input, &options);
    }
    if (status == ST_CLI_OK && job->each) {
        status = st_job_groups(job);
    } else if (status == ST_CLI_OK) {
        status = job->width == 0 ? st_text_out_end_row(&job->text_out, NULL) : st_job_text(job);
    }
    return status == ST_CLI_OK ? st_text_out_finish(&job->text_out) : status;
}

static int execute(st_rank_job *job, const st_setup *setup) {
    int status = st_setup_open(setup, job->command, job->device, &job->input, &job->context);
    if (status != ST_CLI_OK) {
        return status;
    }
    job->dtype = job->input.dtype;
    job->size = st_dtype_size(job->dtype);
    if (job->input.is_text) {
        return execute_text(job, setup);
    }
    status = open_sink(job, setup);
    if (status == ST_CLI_OK) {
        status = run(job);
    }
    return status == ST_CLI_OK ? st_sink_finish(&job->sink) : status;
}

static const page *find_page(const char *name) {
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        if (strcmp(pages[i].name, name) == 0) {
            return &pages[i];
        }
    }
    return &pages[0];
}

static int check_window(const st_rank_job *job, int has_lo, int has_hi) {
    if (!has_lo || !has_hi) {
        return st_cli_usage(job->command,
                            "--%s: missing; ranks are counted from 0, so the first ten are --lo 0 --hi 10",
                            has_lo ? "hi" : "lo");
    }
    if (job->lo > job->hi) {
        return st_cli_usage(job->command,
                            "--lo: %lld is above --hi %lld; the window holds ranks from --lo up to, but not including, --hi",
                            (long long)job->lo, (long long)job->hi);
    }
    return ST_CLI_OK;
}

/* --each has one number for a group, and so nothing that stands in one record. */
static int check_each(const st_rank_job *job, st_setup *setup) {
    st_delimited_options *text = &setup->input.text;
    const char *record = setup->lines ? "lines" : text->show ? "show" : NULL;
    if (!text->by) {
        return st_cli_usage(job->command, "--each: requires groups; define them with --by, as in --by city");
    }
    if (record || setup->prefix) {
        return st_cli_usage(job->command, "--each: ranks groups, which are not records; leave %s%s out", record ? "--" : "-o",
                            record ? record : "");
    }
    if (text->cells == ST_CELLS_DATES && (job->each == ST_EACH_SUM || job->each == ST_EACH_MEAN)) {
        return st_cli_usage(job->command, "--each: adds numbers up, and --type date has none; --each count counts them");
    }
    if (job->each == ST_EACH_COUNT && !text->column) {
        text->cells = ST_CELLS_NONE;
    }
    return ST_CLI_OK;
}

static const char *const ties[] = {"first", "all", NULL};
static const char *const eaches[] = {"sum", "mean", "count", "median", "min", "max", "p99", NULL}; /* as ST_EACH_*, from 1 */

static int read_each(st_rank_job *job, const char *word) {
    for (job->each = ST_EACH_SUM; job->each < ST_EACH_PERCENTILE; job->each++) {
        if (strcmp(word, eaches[job->each - 1]) == 0) {
            return ST_CLI_OK;
        }
    }
    if (st_percentage_parse(word, &job->percent)) {
        return st_percentage_check(job->command, "--each", word, job->percent);
    }
    const char *nearest = st_options_nearest(word, eaches);
    return st_cli_usage(job->command, "--each: '%s' is not one of sum, mean, count, median, min, max, or a percentile such as p99.9%s%s%s",
                        word, nearest ? "; did you mean '" : "", nearest ? nearest : "", nearest ? "'?" : "");
}

int st_cli_rank(int argc, char **argv) {
    const page *about = find_page(argv[0]);
    int is_window = about->kind == ST_WINDOW;
    st_rank_job job = {.command = about->name, .kind = about->kind};
    st_setup setup;
    st_setup_start(&setup, about->name);
    int32_t unsorted = 0, has_k = 0, has_lo = 0, has_hi = 0;
    const char *each = NULL;
    const st_option rank_options[] = {
        {"k", 'k', ST_OPTION_NUMBER, "K", "number of elements to select per row; default: 10, or all of a shorter row",
         &job.k, 0, INT64_MAX, NULL, &has_k},
        {"unsorted", 0, ST_OPTION_FLAG, NULL, "return the elements in index order instead of rank order", &unsorted, 0, 0, NULL,
         NULL},
        {"nan", 0, ST_OPTION_WORD, "RULE",
         "where NaN ranks: greatest, least, last (after all numbers), or\nerror; default: greatest in arrays, and missing in text",
         &job.nan_rule, 0, 0, st_setup_nan_rules, &setup.nan_given},
        {"by", 0, ST_OPTION_TEXT, "NAME|N[,...]", "text: select within each group of records that agree in these columns, such as host,day",
         &setup.text.options.by, 0, 0, NULL, NULL},
        {"each", 0, ST_OPTION_TEXT, "STATISTIC",
         "text: with --by, rank the groups by their sum, mean, count, median,\nmin, max, or a percentile such as p99 or p99.9",
         &each, 0, 0, eaches, NULL},
        {"ties", 0, ST_OPTION_WORD, "first|all", "text: if several numbers tie for the last rank, return the first ones in the file "
                                                 "(default), or all of them; not for midk",
         &job.ties, 0, 0, ties, NULL},
        {"device", 0, ST_OPTION_TEXT, "ID", "where to run: auto (default), or an id from spiraltorch devices",
         &job.device, 0, 0, NULL, NULL},
    };
    const st_option window_options[] = {
        {"lo", 0, ST_OPTION_NUMBER, "LO", "first rank, from 0", &job.lo, 0, INT64_MAX, NULL, &has_lo},
        {"hi", 0, ST_OPTION_NUMBER, "HI", "the rank after the last", &job.hi, 0, INT64_MAX, NULL, &has_hi},
        {"descending", 0, ST_OPTION_FLAG, NULL, "count ranks from the largest element", &job.descending, 0, 0,
         NULL, NULL},
    };
    st_option options[ST_SETUP_OPTIONS + ST_TEXT_BUCKET_OPTIONS + 10];
    int32_t count = 0;
    for (size_t i = 0; is_window && i < sizeof window_options / sizeof window_options[0]; i++) {
        options[count++] = window_options[i];
    }
    for (size_t i = (size_t)is_window; i < sizeof rank_options / sizeof rank_options[0]; i++) {
        options[count++] = rank_options[i];
    }
    count += st_text_bucket_options(&setup.text, options + count);
    count += st_setup_options(&setup, options + count);
    st_command command = {.name = about->name,
                          .usage = about->usage,
                          .about = about->about,
                          .notes = st_setup_notes,
                          .examples = about->examples,
                          .options = options,
                          .option_count = count,
                          .operand = "INPUT",
                          .operands_low = 0,
                          .operands_high = 1};
    int status = st_setup_read(&setup, &command, argc, argv);
    if (status == ST_CLI_OK && each) {
        status = read_each(&job, each);
    }
    if (status != ST_CLI_OK) {
        return status;
    }
    if (!is_window && !has_k) {
        job.k = ST_DEFAULT_K;
        job.has_default_k = 1;
    }
    status = is_window ? check_window(&job, has_lo, has_hi) : ST_CLI_OK;
    if (status == ST_CLI_OK) {
        status = st_setup_check(&setup);
    }
    if (status == ST_CLI_OK && job.kind == ST_MIDK && job.ties) {
        status = st_cli_usage(job.command, "--ties: is for topk, bottomk and window; midk gives K elements");
    }
    if (status == ST_CLI_OK && job.each) {
        status = check_each(&job, &setup);
    }
    if (status == ST_CLI_OK && !job.each && setup.text.options.bucket) {
        status = st_cli_usage(job.command, "--bucket: requires one number per bucket; choose it with --each, as in --each count");
    }
    if (status != ST_CLI_OK) {
        return status;
    }
    job.order = unsorted ? ST_UNSORTED : ST_SORTED;
    job.quiet = setup.input.quiet;
    setup.input.again = !job.each && st_job_is_middle(&job);
    setup.input.selects = job.kind != ST_MIDK && !setup.input.again;
    setup.input.ranks_groups = job.each != ST_EACH_NONE;
    job.nan_given = setup.nan_given;
    job.width = is_window ? job.hi - job.lo : job.k;
    st_interrupt_watch();
    status = execute(&job, &setup);
    st_job_close(&job);
    return status;
}
