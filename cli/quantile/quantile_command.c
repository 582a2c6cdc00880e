/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantile_command.c - the quantile command: parses its options, and picks the method that suits the input. */
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "quantile/quantile_job.h"
#include "rank/rank_setup.h"
#include "rank/rank_text.h"
#include "rank/unit_warnings.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/percentages.h"

#define DEFAULT_PERCENTILES "0,25,50,75,90,95,99,100"

static const char about[] =
    "Computes exact percentiles of every row; -p 50 is the median. Prints one line per row, with the percentiles in the\n"
    "order of -p. The line starts with the group's name (--by), or with the row number if the array has more than one\n"
    "axis. On a terminal the output is a table with a header.\n";

static const char notes[] =
    "INPUT is a file, or - for standard input:\n"
    "  text       one number per line, or a table with --column; --by prints one line per group\n"
    "  .npy       1 to 8 axes; -o keeps the axes, with the percentiles along --axis\n"
    "  raw        binary in this machine's byte order, with --dtype and --cols\n"
    "\n"
    "Methods are NumPy's: linear (default), lower, higher, midpoint, nearest, inverted_cdf, averaged_inverted_cdf,\n"
    "closest_observation, interpolated_inverted_cdf, hazen, weibull, median_unbiased, normal_unbiased. If a method\n"
    "returns an element, integers are exact to 64 bits. Sizes (--units) are printed as plain numbers, dates in ISO 8601.\n\n"
    "Memory use stays small for inputs of any length: a file is read in several passes if necessary, and piped or\n"
    "grouped input is stored in a temporary file in TMPDIR.\n";

static const char examples[] = "  spiraltorch quantile -p 50,95,99 --column ms log.csv\n"
                               "  spiraltorch quantile -p 50,95,99 --column ms --by host log.csv\n"
                               "  spiraltorch quantile --column ms --by http.route app.log.gz  # JSON or logfmt\n"
                               "  spiraltorch quantile -p 99 --column ms --by time --bucket 1m app.log\n"
                               "  spiraltorch quantile -p median --type date --column created users.csv\n"
                               "  seq 1000 | spiraltorch quantile -p 99.9 --method nearest\n"
                               "  spiraltorch quantile -p 5,95 --axis 0 samples.npy -o bounds      # bounds.values.npy\n";

static const char *const nan_words[] = {"propagate", "omit", "error", NULL}; /* as ST_QUANTILE_NAN_* */

int st_quantile_refuse_nan(st_quantile_job *job, int64_t row, int64_t index) {
    st_progress_hide(&job->rank.input.progress);
    return st_cli_fail(job->rank.command, "%s: row %lld, index %lld is NaN; --nan omit skips NaNs", job->rank.input.name, (long long)row,
                       (long long)index);
}

/* Ends with NULL. */
static const char *const *method_names(void) {
    static const char *names[32];
    int32_t count = 0;
    do names[count] = st_quantile_method_name(count);
    while (names[count++] != NULL);
    return names;
}

static int read_method(const char *name, int32_t *method) {
    *method = name ? st_quantile_method_from_name(name) : ST_QUANTILE_LINEAR;
    if (*method >= 0) return ST_CLI_OK;
    const char *const nearest = st_options_nearest(name, method_names());
    return st_cli_usage("quantile", "--method: '%s' is not a method%s%s%s; spiraltorch quantile --help lists them", name,
                        nearest ? "; did you mean '" : "", nearest ? nearest : "", nearest ? "'?" : "");
}

/* Sets up the job and the output for array input. The output has the input's shape, with the reduced axis replaced by the quantiles. */
static int find_axis(st_quantile_job *job, const st_setup *setup, st_quantile_out_options *out) {
    const st_input *input = &job->rank.input;
    st_setup_axes axes;
    const int status = st_setup_shape(setup, input, &axes);
    if (status != ST_CLI_OK) return status;
    if (axes.cols == 0 && axes.rows != 0)
        return st_cli_usage(job->rank.command, "%s has no elements along axis %d", input->name, (int)axes.along);
    job->rank.outer = axes.outer;
    job->rank.cols = axes.cols;
    job->rank.inner = axes.inner;
    job->rank.dtype = input->dtype;
    job->rank.size = st_dtype_size(input->dtype);
    out->dtype = st_quantile_dtype(input->dtype, job->quantiles.method);
    out->is_numbered = input->info.dims > 1 && !(axes.rows == 1 && isatty(STDOUT_FILENO));
    out->dims = input->info.dims;
    memcpy(out->shape, input->info.shape, sizeof out->shape);
    out->shape[axes.along] = job->quantiles.count;
    out->inner = axes.inner;
    return ST_CLI_OK;
}

static int execute(st_quantile_job *job, const st_setup *setup) {
    st_rank_job *rank = &job->rank;
    int status = st_setup_open(setup, rank->command, rank->device, &rank->input, &rank->context);
    if (status != ST_CLI_OK) return status;
    st_quantile_out_options out = {
        .prefix = setup->prefix, .json = setup->json, .names = setup->names, .count = job->quantiles.count, .percents = job->percents};
    out.method = st_quantile_method_name(job->quantiles.method);
    out.dtype = ST_F64;
    if (!rank->input.is_text)
        status = find_axis(job, setup, &out);
    else if (setup->axis_given && setup->axis != 0 && setup->axis != -1)
        status = st_cli_usage(rank->command, "--axis: %lld, but %s is text, which has one axis; leave it out", (long long)setup->axis,
                              rank->input.name);
    if (status == ST_CLI_OK) status = st_quantile_out_open(&job->out, &rank->input, &out);
    if (status != ST_CLI_OK) return status;
    if (!rank->input.is_text)
        status = st_quantile_array(job);
    else
        status = rank->input.about.by_count > 0 ? st_quantile_groups(job) : st_quantile_text(job);
    if (status == ST_CLI_OK) status = st_quantile_out_finish(&job->out);
    if (status == ST_CLI_OK && rank->input.is_text) st_text_note_missing(rank);
    if (status == ST_CLI_OK && rank->input.is_text) st_text_note_units(rank, 1);
    if (status == ST_CLI_OK && rank->input.is_text && job->quantiles.nans > 0)
        st_job_note(rank,
                    job->quantiles.nan == ST_QUANTILE_NAN_OMITTED ? "left out %lld NaN"
                                                                  : "the result is nan because of %lld NaN; --nan omit leaves NaN out",
                    (long long)job->quantiles.nans);
    return status;
}

static int check(st_quantile_job *job, st_setup *setup, const char *percents, const char *method) {
    int status = st_percentages_read(job->rank.command, percents, ST_MAX_QUANTILES, job->percents, &job->quantiles.count);
    if (status == ST_CLI_OK) status = read_method(method, &job->quantiles.method);
    if (status == ST_CLI_OK) status = st_setup_check(setup);
    if (status != ST_CLI_OK) return status;
    if (setup->text.options.by && setup->prefix)
        return st_cli_usage(job->rank.command, "--by: names groups, but -o writes numbers to files; leave one of them out");
    for (int32_t i = 0; i < job->quantiles.count; i++) job->q[i] = job->percents[i] / 100;
    job->quantiles.job = &job->rank;
    job->quantiles.q = job->q;
    return ST_CLI_OK;
}

/*
 * Appends the options that all selection commands share to options[0, count), except --show and --lines, which print input records.
 * Returns the new number of options.
 */
static int32_t add_shared(st_setup *setup, st_option *options, int32_t count) {
    const int32_t shared = st_setup_options(setup, options + count);
    const int32_t last = count + shared;
    for (int32_t i = count; i < last; i++) {
        if (strcmp(options[i].name, "show") == 0 || strcmp(options[i].name, "lines") == 0) continue;
        options[count] = options[i];
        if (strcmp(options[i].name, "output") == 0) options[count].about = "write PREFIX.values.npy, atomically";
        count++;
    }
    return count;
}

int st_cli_quantile(int argc, char **argv) {
    st_quantile_job job = {.rank = {.command = "quantile"}};
    st_setup setup;
    const char *percents = DEFAULT_PERCENTILES, *method = NULL;
    st_setup_start(&setup, job.rank.command);
    const st_option own[] = {
        {"percentiles", 'p', ST_OPTION_TEXT, "LIST",
         "percentages from 0 to 100, separated by commas; also median, min, max;\ndefault: " DEFAULT_PERCENTILES, &percents, 0, 0, NULL,
         NULL},
        {"method", 0, ST_OPTION_TEXT, "METHOD", "interpolation method; default: linear; the others are listed below", &method, 0, 0,
         method_names(), NULL},
        {"nan", 0, ST_OPTION_WORD, "RULE",
         "NaN handling: propagate gives nan for the row, omit skips NaNs,\nerror fails; default: propagate in arrays, and missing in text",
         &job.quantiles.nan, 0, 0, nan_words, &setup.nan_given},
        {"by", 0, ST_OPTION_TEXT, "COLUMN[,...]", "text: percentiles of each group, in order of first appearance", &setup.text.options.by,
         0, 0, NULL, NULL},
        {"device", 0, ST_OPTION_TEXT, "ID", "where to run: auto (default), or an id from spiraltorch devices", &job.rank.device, 0, 0, NULL,
         NULL},
    };
    st_option options[ST_SETUP_OPTIONS + ST_TEXT_BUCKET_OPTIONS + sizeof own / sizeof own[0]];
    memcpy(options, own, sizeof own);
    int32_t count = sizeof own / sizeof own[0];
    count += st_text_bucket_options(&setup.text, options + count);
    count = add_shared(&setup, options, count);
    const st_command command = {.name = job.rank.command,
                                .usage = "[-p LIST] [options] [INPUT ...]",
                                .about = about,
                                .notes = notes,
                                .examples = examples,
                                .options = options,
                                .option_count = count,
                                .operand = "INPUT",
                                .operands_low = 0,
                                .operands_high = 1};
    int status = st_setup_read(&setup, &command, argc, argv);
    if (status == ST_CLI_OK) status = check(&job, &setup, percents, method);
    if (status != ST_CLI_OK) return status;
    job.rank.quiet = setup.input.quiet;
    st_interrupt_watch();
    status = execute(&job, &setup);
    st_quantile_out_close(&job.out);
    st_input_close(&job.rank.input);
    st_context_destroy(job.rank.context);
    return status;
}
