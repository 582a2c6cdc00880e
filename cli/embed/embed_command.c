/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* embed_command.c - the embed command: trains hyperbolic embeddings of a hierarchy, and finds a node's nearest neighbors. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "embed/coordinates.h"
#include "embed/edge_list.h"
#include "embed/embedding_plot.h"
#include "io/text_options.h"
#include "rank/rank_setup.h"
#include "spiraltorch/embedding.h"
#include "support/clock.h"
#include "support/escape_text.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"

static const char name[] = "embed";

static const char *const formats[] = {"tsv", "word2vec", NULL}; /* as ST_PLACES_* */

typedef struct embed_args {
    st_input_options input;
    st_text_setup text;
    const char *child, *parent, *output, *near, *test, *picture;
    int64_t dimension, epochs, seed, k, threads;
    int32_t format, has_k;
    double held_out;
} embed_args;

/* ---- the map ---- */

static int32_t show_epoch(void *user, int64_t epoch, int64_t epochs, double loss) {
    (void)epoch, (void)epochs, (void)loss;
    st_progress_add(user, 1);
    return 0;
}

static int32_t is_interrupted(void *user) {
    (void)user;
    return st_cli_interrupted();
}

static void report_skipped(int64_t count, const char *one, const char *many) {
    if (count > 0) fprintf(stderr, "spiraltorch embed: left out: %lld %s\n", (long long)count, count == 1 ? one : many);
}

/* Reports the nodes on cycles, if any, with one cycle as "a -> b -> c -> a". A cycle too long for quality->cycle ends in "...". */
static void report_cycle(const st_names *names, const st_embedding_quality *quality) {
    enum { KNOWN = sizeof quality->cycle / sizeof quality->cycle[0] };
    char shown[ST_NAME_SHOWN];
    if (quality->cycle_length == 0) return;

    const char *verb = quality->nodes_on_cycles == quality->cycle_length ? "form a cycle:" : "are on cycles, such as";
    fprintf(stderr, "spiraltorch embed: %lld nodes %s ", (long long)quality->nodes_on_cycles, verb);
    for (int64_t i = 0; i < quality->cycle_length && i < KNOWN; i++)
        fprintf(stderr, "%s -> ", st_name_show(st_names_at(names, quality->cycle[i]), shown));
    fprintf(stderr,
            "%s; all were embedded, but as ancestors of each other, so rank and MAP leave out the pairs among them; "
            "give each link only from child to parent\n",
            quality->cycle_length > KNOWN ? "..." : st_name_show(st_names_at(names, quality->cycle[0]), shown));
}

static void report_quality(const st_edge_list *table, const st_embedding_quality *quality, double seconds) {
    report_skipped(table->empty, "line without both names", "lines without both names");
    report_skipped(table->selfs + quality->self_pairs, "pair of a node with itself", "pairs of a node with itself");
    report_cycle(&table->names, quality);
    fprintf(stderr, "%lld nodes, %lld node-ancestor pairs, %lld epochs, %.1f s\n", (long long)table->names.count, (long long)quality->pairs,
            (long long)quality->epochs, seconds);
    fprintf(stderr, "mean rank of ancestors %.3f and MAP %.3f (1 is perfect); ancestors and descendants among the 5 nearest %.1f %%\n",
            quality->mean_rank, quality->mean_average_precision, 100 * quality->kin);
    if (quality->held_out_rank > 0) fprintf(stderr, "mean rank of the held-out pairs %.3f\n", quality->held_out_rank);
}

static int train(const embed_args *want, const st_edge_list *table, st_context *context, int64_t dimension, st_tensor **points,
                 st_embedding_quality *quality) {
    st_progress progress = {0};
    st_embedding_options options = {.struct_size = sizeof options};
    st_embedding_options_init(&options);
    options.dimension = dimension;
    options.epochs = want->epochs;
    options.seed = (uint64_t)want->seed;
    options.held_out = want->held_out;
    options.user = &progress;
    options.progress = show_epoch;
    options.stops = is_interrupted;
    st_progress_start(&progress, want->input.quiet, "training", NULL, want->epochs);
    const st_status status = st_embedding_train(context, table->names.count, table->count, table->pairs, &options, points, quality);
    st_progress_hide(&progress);
    if (st_cli_interrupted()) return ST_CLI_INTERRUPTED;
    /* The options were checked before, so an invalid argument is a fault of the data, and no usage error. */
    return st_exit_status(name, status) == ST_CLI_OK ? ST_CLI_OK : ST_CLI_FAILED;
}

static int create_context(const embed_args *want, st_context **context) {
    return st_setup_context(name, st_setup_context_options(want->threads, NULL, 1), NULL, context); /* the CPU's alone */
}

/* Writes the plot for --picture, if requested. If the embedding is not two-dimensional, a separate 2-D one is trained for the plot. */
static int draw(const embed_args *want, const st_edge_list *table, st_context *context, const st_tensor *points) {
    st_tensor *flat = NULL;
    st_embedding_quality quality = {.struct_size = sizeof quality};
    embed_args own = *want;
    if (want->picture == NULL) return ST_CLI_OK;
    own.held_out = 0;
    int status = st_tensor_cols(points) == 2 ? ST_CLI_OK : train(&own, table, context, 2, &flat, &quality);
    if (status == ST_CLI_OK) status = st_embedding_plot_write(name, want->picture, table, flat != NULL ? flat : points);
    st_tensor_destroy(flat);
    return status;
}

static int embed(const embed_args *want) {
    st_edge_list table = {0};
    st_context *context = NULL;
    st_tensor *points = NULL;
    st_embedding_quality quality = {.struct_size = sizeof quality};
    int status = want->output != NULL ? st_cli_check_writable(name, want->output) : ST_CLI_OK;
    if (status == ST_CLI_OK && want->picture != NULL) status = st_embedding_plot_check(name, want->picture);
    if (status == ST_CLI_OK && !want->input.quiet) st_cli_note_picture(name, want->picture);
    if (status == ST_CLI_OK) status = st_edge_list_read(&table, &want->input, want->child, want->parent);
    if (status == ST_CLI_OK) status = create_context(want, &context);
    const int64_t start = (int64_t)st_cli_now();
    if (status == ST_CLI_OK) status = train(want, &table, context, want->dimension, &points, &quality);
    const double seconds = (double)((int64_t)st_cli_now() - start) * 1e-9;
    if (status == ST_CLI_OK) status = st_coordinates_write(name, want->output, want->format, &table.names, points, want->input.quiet);
    if (status == ST_CLI_OK && !want->input.quiet) report_quality(&table, &quality, seconds);
    if (status == ST_CLI_OK) status = draw(want, &table, context, points);
    st_tensor_destroy(points);
    st_context_destroy(context);
    st_edge_list_free(&table);
    return status;
}

/* ---- neighbours ---- */

/* Returns the node name that is spelled most like `wanted`, for a "did you mean" message, or NULL if none is similar. */
static const char *find_similar(const st_names *names, const char *wanted) {
    const char **all = malloc(((size_t)names->count + 1) * sizeof *all);
    if (all == NULL) return NULL;
    for (int64_t i = 0; i < names->count; i++) all[i] = st_names_at(names, i);
    all[names->count] = NULL;
    const char *found = st_options_nearest(wanted, all);
    free(all);
    return found;
}

static int refuse_name(const embed_args *want, const st_names *names) {
    char shown[ST_NAME_SHOWN], similar[ST_NAME_SHOWN];
    const char *found = find_similar(names, want->near);
    st_name_show(want->near, shown);
    if (found == NULL) return st_cli_usage(name, "--near: %s has no \"%s\"", want->input.path, shown);
    return st_cli_usage(name, "--near: %s has no \"%s\"; did you mean \"%s\"?", want->input.path, shown, st_name_show(found, similar));
}

static int print_neighbours(const embed_args *want, st_context *context, const st_names *names, const st_tensor *points, int64_t node) {
    const int64_t k = want->k < names->count ? want->k : names->count - 1;
    int64_t *neighbours = malloc((size_t)(k + 1) * sizeof *neighbours);
    double *distances = malloc((size_t)(k + 1) * sizeof *distances);
    int status = ST_CLI_OK;
    if (neighbours == NULL || distances == NULL) {
        status = st_cli_fail(name, "out of memory");
    } else {
        const st_status found = k > 0 ? st_embedding_nearest(context, points, -1, 1, &node, k, neighbours, distances) : ST_OK;
        if (found != ST_OK) status = st_input_fail(name, found);
        const st_name_form form = isatty(STDOUT_FILENO) ? ST_NAME_ON_TERMINAL : ST_NAME_IN_PIPE;
        for (int64_t i = 0; i < k && found == ST_OK; i++) {
            const char *const neighbour = st_names_at(names, neighbours[i]);
            st_name_print(stdout, form, neighbour, (int64_t)strlen(neighbour));
            printf("\t%.6g\n", distances[i]);
        }
    }
    free(neighbours);
    free(distances);
    return status;
}

static int show_near(const embed_args *want) {
    st_names names = {0};
    st_tensor *points = NULL;
    st_context *context = NULL;
    int status = st_coordinates_read(&want->input, &names, &points);
    const int64_t node = status == ST_CLI_OK ? st_names_find(&names, want->near) : -1;
    if (status == ST_CLI_OK && node < 0) status = refuse_name(want, &names);
    if (status == ST_CLI_OK) status = create_context(want, &context);
    if (status == ST_CLI_OK) status = print_neighbours(want, context, &names, points, node);
    st_context_destroy(context);
    st_tensor_destroy(points);
    st_names_free(&names);
    return status;
}

/* ---- the command ---- */

static int check(embed_args *want) {
    if (st_cli_default_input(name, &want->input.path) != ST_CLI_OK) return ST_CLI_USAGE;
    if (want->near == NULL && want->has_k) return st_cli_usage(name, "-k: sets the number of neighbors for --near; add --near NAME");
    if (want->near != NULL &&
        (want->output != NULL || want->picture != NULL || want->test != NULL || want->child != NULL || want->parent != NULL))
        return st_cli_usage(name, "--near: reads existing embeddings; remove the options for training and output");
    if ((want->child == NULL) != (want->parent == NULL))
        return st_cli_usage(name, "--%s: missing; --child and --parent go together", want->child == NULL ? "child" : "parent");
    if (want->test != NULL) {
        char *end;
        want->held_out = strtod(want->test, &end);
        if (end == want->test || *end != '\0' || !(want->held_out >= 0 && want->held_out < 1))
            return st_cli_usage(name, "--test: '%s' is not a fraction in [0, 1); a tenth of the pairs is 0.1", want->test);
    }
    if (want->output != NULL && strcmp(want->output, "-") == 0) want->output = NULL;
    want->text.options.threads = (int32_t)want->threads;
    const int status = st_text_setup_check(&want->text, name);
    want->input.text = want->text.options;
    return status;
}

/* Copies to `options` the shared text-format options that apply to columns of names rather than numbers. Returns their count. */
static int32_t add_text_options(embed_args *want, st_option *options) {
    static const char *const wanted[] = {"delimiter", "header", "skip-lines", "comment"};
    static const char begin[] = "text: "; /* the command reads nothing else */
    st_option all[ST_TEXT_SETUP_OPTIONS];
    int32_t count = 0;
    st_text_setup_options(&want->text, all);
    for (int i = 0; i < ST_TEXT_SETUP_OPTIONS; i++) {
        for (size_t j = 0; j < sizeof wanted / sizeof wanted[0]; j++) {
            if (strcmp(all[i].name, wanted[j]) != 0) continue;
            if (strncmp(all[i].about, begin, sizeof begin - 1) == 0) all[i].about += sizeof begin - 1;
            options[count++] = all[i];
        }
    }
    return count;
}

int st_cli_embed(int argc, char **argv) {
    embed_args want = {.input = {.command = name}, .dimension = 5, .epochs = 300, .seed = 1, .k = 10};
    const st_option own[] = {
        {"output", 'o', ST_OPTION_TEXT, "FILE", "write the embeddings to this file, atomically; default: standard output", &want.output, 0,
         0, NULL, NULL},
        {"child", 0, ST_OPTION_TEXT, "NAME|N", "the column of nodes, by name or 1-based position; default: the first of two", &want.child,
         0, 0, NULL, NULL},
        {"parent", 0, ST_OPTION_TEXT, "NAME|N", "the column of parents; default: the second", &want.parent, 0, 0, NULL, NULL},
        {"dim", 0, ST_OPTION_NUMBER, "N", "number of dimensions; default: 5", &want.dimension, 1, 1000, NULL, NULL},
        {"epochs", 0, ST_OPTION_NUMBER, "N", "number of training epochs; default: 300", &want.epochs, 1, 1000000, NULL, NULL},
        {"seed", 0, ST_OPTION_NUMBER, "N", "random seed; default: 1. The same seed gives bit-identical results", &want.seed, 0, INT64_MAX,
         NULL, NULL},
        {"test", 0, ST_OPTION_TEXT, "SHARE", "hold out this fraction of the pairs, such as 0.1, and report their mean rank", &want.test, 0,
         0, NULL, NULL},
        {"format", 0, ST_OPTION_WORD, "FORMAT", "tsv (default), or word2vec: the text format of gensim's KeyedVectors", &want.format, 0, 0,
         formats, NULL},
        {"picture", 0, ST_OPTION_TEXT, "FILE",
         "plot the hierarchy on the Poincare disk, as PNG; if --dim is not 2, a separate\n2-D embedding is trained for the plot",
         &want.picture, 0, 0, NULL, NULL},
        {"near", 0, ST_OPTION_TEXT, "NAME", "read embeddings from INPUT; print the nodes nearest to NAME, with distances", &want.near, 0, 0,
         NULL, NULL},
        {"k", 'k', ST_OPTION_NUMBER, "K", "with --near: number of neighbors; default: 10", &want.k, 1, INT64_MAX, NULL, &want.has_k},
        {"threads", 0, ST_OPTION_NUMBER, "N", "maximum number of threads; default: ST_NUM_THREADS, or all CPUs", &want.threads, 1, 4096,
         NULL, NULL},
        {"quiet", 'q', ST_OPTION_FLAG, NULL, "no progress, notes or quality metrics on standard error", &want.input.quiet, 0, 0, NULL,
         NULL},
    };
    st_option options[sizeof own / sizeof own[0] + ST_TEXT_SETUP_OPTIONS];
    memcpy(options, own, sizeof own);
    const int32_t count = (int32_t)(sizeof own / sizeof own[0]);
    const st_command command = {
        .name = name,
        .usage = "[options] [INPUT]",
        .about = "Embeds a hierarchy, such as folders, categories or species, in hyperbolic space. Each line of INPUT names a node\n"
                 "and its parent. Training moves each node closer to its ancestors and descendants than to other nodes. INPUT is\n"
                 "delimited text, from a file or a pipe.\n",
        .notes = "The output has one tab-separated line per node: its name and its coordinates in the Poincare ball of\n"
                 "curvature -1. Quality metrics go to standard error.\n",
        .examples = "  spiraltorch embed pairs.tsv -o embeddings.tsv\n"
                    "  spiraltorch embed --near dog -k 5 embeddings.tsv\n"
                    "  spiraltorch embed staff.csv --child title --parent reports_to --test 0.1 -o staff.tsv\n"
                    "  find / -xdev -type d -printf '%p\\t%h\\n' | spiraltorch embed -o folders.tsv\n",
        .options = options,
        .option_count = count + add_text_options(&want, options + count),
        .operand = "INPUT",
        .operands_low = 0,
        .operands_high = 1,
    };
    int status = st_options_read(&command, argc, argv, &want.input.path);
    if (status == ST_CLI_OK) status = check(&want);
    if (status != ST_CLI_OK) return status;
    st_interrupt_watch();
    return want.near != NULL ? show_near(&want) : embed(&want);
}
