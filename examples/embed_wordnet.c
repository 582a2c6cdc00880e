/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * embed_wordnet.c - places WordNet's nouns in hyperbolic space, so that what a noun is a kind of lies nearer to it than all else,
 * and says how well that went. `embed_wordnet --help` has the options.
 */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "poincare_plot.h"
#include "spiraltorch/spiraltorch.h"
#include "wordnet.h"

/* The curvature of a ball so large that its middle is flat as far as floats can tell. */
#define FLAT (-1e-12)

static const char help[] = "Usage: embed_wordnet [OPTION...]\n"
                           "Embeds WordNet's nouns in hyperbolic space, so that each noun is closest to its hypernyms (ancestors).\n"
                           "\n"
                           "  --root SYNSET      the root of the subtree to embed (mammal.n.01)\n"
                           "  --all-nouns        embed all 82,115 nouns\n"
                           "  --dim N            dimensions (5)\n"
                           "  --epochs N         passes over the nouns (300)\n"
                           "  --negatives N      negative samples per noun (50)\n"
                           "  --seed N           random seed (1); the same seed gives bit-identical results\n"
                           "  --runs N           train N times, with seeds from --seed on, and show mean and worst (1)\n"
                           "  --threads N        default: all CPUs\n"
                           "  --euclidean        train in flat space instead, to compare\n"
                           "  --out FILE         write each noun's name and coordinates, separated by tabs\n"
                           "  --picture FILE     write the disk as PNG; requires --dim 2\n"
                           "  --wordnet FOLDER   with data.noun and index.noun (/usr/share/wordnet)\n";

typedef struct choice {
    const char *root, *folder, *out, *picture;
    int64_t runs, threads;
    st_embedding_options embedding;
    double end; /* of the last epoch, in seconds */
} choice;

static int read_number(const char *option, const char *text, int64_t least, int64_t most, int64_t *number) {
    char *end;
    errno = 0;
    const long long value = strtoll(text, &end, 10);
    if (end == text || *end != 0 || errno != 0 || value < least || value > most) {
        fprintf(stderr, "embed_wordnet: --%s: \"%s\" is not an integer from %lld to %lld\n", option, text, (long long)least,
                (long long)most);
        return 0;
    }
    *number = value;
    return 1;
}

/* Returns -1 to go on, or the exit status. */
static int read_options(int argc, char **argv, choice *chosen) {
    enum { ROOT, ALL, DIM, EPOCHS, NEGATIVES, SEED, RUNS, THREADS, EUCLIDEAN, OUT, PICTURE, WORDNET, HELP };
    static const struct option options[] = {{"root", required_argument, NULL, ROOT},
                                            {"all-nouns", no_argument, NULL, ALL},
                                            {"dim", required_argument, NULL, DIM},
                                            {"epochs", required_argument, NULL, EPOCHS},
                                            {"negatives", required_argument, NULL, NEGATIVES},
                                            {"seed", required_argument, NULL, SEED},
                                            {"runs", required_argument, NULL, RUNS},
                                            {"threads", required_argument, NULL, THREADS},
                                            {"euclidean", no_argument, NULL, EUCLIDEAN},
                                            {"out", required_argument, NULL, OUT},
                                            {"picture", required_argument, NULL, PICTURE},
                                            {"wordnet", required_argument, NULL, WORDNET},
                                            {"help", no_argument, NULL, HELP},
                                            {0}};
    int64_t seed = 1;
    int good = 1, option, index = 0;
    while (good && (option = getopt_long(argc, argv, "", options, &index)) != -1) {
        const char *name = option == '?' ? NULL : options[index].name;
        switch (option) {
            case ROOT: chosen->root = optarg; break;
            case ALL: chosen->root = NULL; break;
            case DIM: good = read_number(name, optarg, 1, 1000, &chosen->embedding.dimension); break;
            case EPOCHS: good = read_number(name, optarg, 1, 1000000, &chosen->embedding.epochs); break;
            case NEGATIVES: good = read_number(name, optarg, 1, 100000, &chosen->embedding.negatives); break;
            case SEED: good = read_number(name, optarg, 0, INT64_MAX, &seed); break;
            case RUNS: good = read_number(name, optarg, 1, 1000, &chosen->runs); break;
            case THREADS: good = read_number(name, optarg, 1, 4096, &chosen->threads); break;
            case EUCLIDEAN: chosen->embedding.curvature = FLAT; break;
            case OUT: chosen->out = optarg; break;
            case PICTURE: chosen->picture = optarg; break;
            case WORDNET: chosen->folder = optarg; break;
            case HELP: return fputs(help, stdout) < 0 || fflush(stdout) != 0;
            default: good = 0;
        }
    }
    chosen->embedding.seed = (uint64_t)seed;
    if (good && optind < argc) {
        fprintf(stderr, "embed_wordnet: \"%s\" is not an option; --help lists them\n", argv[optind]);
        good = 0;
    }
    if (good && chosen->picture != NULL && (chosen->embedding.dimension != 2 || chosen->embedding.curvature == FLAT)) {
        fputs("embed_wordnet: --picture: the disk needs --dim 2, and no --euclidean\n", stderr);
        good = 0;
    }
    return good ? -1 : 2;
}

static double now_seconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

/* A line that is written over; shown on a terminal alone. */
static int32_t show_progress(void *user, int64_t epoch, int64_t epochs, double loss) {
    enum { WIDTH = 40 };
    static const char bar[WIDTH + 1] = "########################################";
    const int64_t done = epoch * WIDTH / epochs;
    choice *chosen = user;
    chosen->end = now_seconds();
    if (!isatty(STDERR_FILENO)) return 0;
    fprintf(stderr, "\r[%-*.*s] epoch %lld of %lld, loss %.4f ", WIDTH, (int)done, bar, (long long)epoch, (long long)epochs, loss);
    if (epoch == epochs) fputs("\r\033[K", stderr);
    return 0;
}

static int write_vectors(const char *path, const wordnet *nouns, const st_tensor *points) {
    char *text = NULL;
    size_t size = 0;
    const int64_t dim = st_tensor_cols(points);
    FILE *lines = open_memstream(&text, &size);
    for (int64_t i = 0; lines != NULL && i < nouns->count; i++) {
        fputs(nouns->names[i], lines);
        for (int64_t k = 0; k < dim; k++) fprintf(lines, "\t%.9g", (double)st_tensor_data(points)[i * dim + k]);
        fputc('\n', lines);
    }
    const int written = lines != NULL && fclose(lines) == 0;
    if (!written) fprintf(stderr, "embed_wordnet: %s: no memory for its text\n", path);
    const int good = written && st_file_write(NULL, path, text, size) == ST_OK;
    if (written && !good) fprintf(stderr, "embed_wordnet: %s\n", st_last_message());
    free(text);
    return good;
}

/* "sea_cow.n.01" as "sea cow". */
static const char *plain_name(void *user, int64_t node, char text[DISK_NAME]) {
    const wordnet *nouns = user;
    snprintf(text, DISK_NAME, "%s", nouns->names[node]);
    char *dot = strstr(text, ".n.");
    if (dot != NULL) *dot = 0;
    for (char *c = text; *c != 0; c++)
        if (*c == '_') *c = ' ';
    return text;
}

static int draw(const char *path, wordnet *nouns, const st_tensor *points, double curvature) {
    const disk_hierarchy from = {.count = nouns->count, .parents = nouns->parents, .name = plain_name, .user = nouns};
    char why[PNG_FILE_WHY];
    const int good = disk_picture_write(path, &from, points, curvature, why);
    if (!good) fprintf(stderr, "embed_wordnet: %s\n", why);
    return good;
}

static void print_line(const char *label, double rank, double precision, double seconds, double positives) {
    printf("%-8s %9.3f %8.4f %9.2f %13.0f\n", label, rank, precision, seconds, positives / seconds);
}

/* Every noun with each that it is a kind of; NULL without memory. */
static st_embedding_pair *pairs_of(const wordnet *nouns) {
    st_embedding_pair *pairs = calloc((size_t)nouns->above_start[nouns->count] + 1, sizeof *pairs);
    for (int64_t i = 0; i < nouns->count && pairs != NULL; i++)
        for (int64_t j = nouns->above_start[i]; j < nouns->above_start[i + 1]; j++)
            pairs[j] = (st_embedding_pair){.child = i, .ancestor = nouns->above[j]};
    return pairs;
}

static int run(const choice *chosen, wordnet *nouns, const st_embedding_pair *pairs, st_context *context) {
    const double positives = (double)nouns->above_start[nouns->count] * (double)chosen->embedding.epochs;
    double ranks = 0, precisions = 0, seconds = 0, worst_rank = 1, worst_precision = 1, slowest = 0;
    int good = 1;
    printf("%lld nouns, %lld noun-hypernym pairs\n", (long long)nouns->count,
           (long long)nouns->above_start[nouns->count]);
    printf("%s space, %lld dimensions, %lld epochs, %lld negatives\n", chosen->embedding.curvature == FLAT ? "Euclidean" : "hyperbolic",
           (long long)chosen->embedding.dimension, (long long)chosen->embedding.epochs, (long long)chosen->embedding.negatives);
    printf("%-8s %9s %8s %9s %13s\n", "seed", "mean rank", "MAP", "seconds", "positives/s");
    for (int64_t i = 0; good && i < chosen->runs; i++) {
        st_embedding_options options = chosen->embedding;
        st_embedding_quality quality = {.struct_size = sizeof quality};
        st_tensor *points;
        char label[24];
        options.seed += (uint64_t)i;
        const double start = now_seconds();
        const st_status status =
            st_embedding_train(context, nouns->count, nouns->above_start[nouns->count], pairs, &options, &points, &quality);
        if (status != ST_OK) {
            fprintf(stderr, "embed_wordnet: %s\n", st_last_message());
            return 0;
        }
        const double rank = quality.mean_rank, precision = quality.mean_average_precision, taken = chosen->end - start;
        snprintf(label, sizeof label, "%llu", (unsigned long long)options.seed);
        print_line(label, rank, precision, taken, positives);
        fflush(stdout);
        ranks += rank;
        precisions += precision;
        seconds += taken;
        worst_rank = rank > worst_rank ? rank : worst_rank;
        worst_precision = precision < worst_precision ? precision : worst_precision;
        slowest = taken > slowest ? taken : slowest;
        if (i == 0 && chosen->out != NULL) good = write_vectors(chosen->out, nouns, points);
        if (i == 0 && good && chosen->picture != NULL) good = draw(chosen->picture, nouns, points, options.curvature);
        st_tensor_destroy(points);
    }
    const double runs = (double)chosen->runs;
    if (good && runs > 1) {
        print_line("mean", ranks / runs, precisions / runs, seconds / runs, positives);
        print_line("worst", worst_rank, worst_precision, slowest, positives);
    }
    return good;
}

int main(int argc, char **argv) {
    choice chosen = {.root = "mammal.n.01", .folder = "/usr/share/wordnet", .runs = 1};
    st_embedding_options_init(&chosen.embedding);
    chosen.embedding.direct_links = 0; /* wordnet_read gives all that is above a noun */
    chosen.embedding.progress = show_progress;
    const int status = read_options(argc, argv, &chosen);
    if (status >= 0) return status;
    wordnet nouns;
    st_context *context = NULL;
    int good = 0;
    chosen.embedding.user = &chosen;
    const st_context_options options = {.struct_size = sizeof options, .threads = (int32_t)chosen.threads};
    if (wordnet_read(chosen.folder, chosen.root, &nouns)) {
        st_embedding_pair *pairs = pairs_of(&nouns);
        good = st_context_create(&options, &context) == ST_OK && pairs != NULL;
        if (good)
            good = run(&chosen, &nouns, pairs, context);
        else
            fprintf(stderr, "embed_wordnet: %s\n", context != NULL ? "no memory for the pairs" : st_last_message());
        free(pairs);
    }
    st_context_destroy(context);
    wordnet_free(&nouns);
    return fflush(stdout) != 0 || !good;
}
