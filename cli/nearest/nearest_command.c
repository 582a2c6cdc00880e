/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* nearest_command.c - the nearest command: keeps the queries in memory, and streams the database in blocks. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "commands.h"
#include "io/input.h"
#include "io/sink.h"
#include "rank/rank_setup.h"
#include "spiraltorch/index.h"
#include "support/interrupt.h"
#include "support/options.h"
#include "support/paths.h"
#include "text/element_numbers.h"

static const char name[] = "nearest";

static const char *const metrics[] = {"l2", "dot", "cosine", "hamming", NULL}; /* as ST_NEAREST_* */

static const char index_magic[8] = {'\x89', 'S', 'T', 'I', '\r', '\n', '\x1a', '\n'};

typedef struct nearest_args {
    const char *queries, *database, *prefix, *dtype;
    int64_t k, cols, threads;
    int32_t has_k, metric, has_metric, json, quiet;
} nearest_args;

static const char array_hint[] = "nearest takes .npy arrays with one vector per row, not text. Save numbers with numpy.save(path, "
                                 "numpy.loadtxt(FILE, delimiter=',')), or embed sentences with spiraltorch.models";

/* Without -k, a database of fewer rows gives all of them. rows is negative if unknown. */
static nearest_args with_rows(const nearest_args *want, int64_t rows) {
    nearest_args adjusted = *want;
    if (!want->has_k && rows > 0 && rows < want->k) adjusted.k = rows;
    adjusted.has_k = 1;
    return adjusted;
}

static int64_t cols_of(const st_input *input) { return input->info.shape[input->info.dims - 1]; }

static int64_t rows_of(const st_input *input) { return input->info.dims == 1 ? 1 : input->info.shape[0]; }

/* The engine has no search of 64-bit integers. */
static st_dtype searched_dtype(const st_input *input) { return input->dtype == ST_I64 || input->dtype == ST_U64 ? ST_F64 : input->dtype; }

/* Opens and validates a matrix that has one vector per row. A one-dimensional array counts as a single vector. */
static int open_matrix(const nearest_args *want, const char *path, st_input *input) {
    const st_input_options options = {.command = name,
                                      .path = path,
                                      .format = want->cols > 0 ? ST_INPUT_FORMAT_AUTO : ST_INPUT_FORMAT_NPY,
                                      .dtype = want->dtype != NULL ? st_dtype_from_name(want->dtype) : 0,
                                      .cols = want->cols,
                                      .describes_raw = want->cols > 0,
                                      .array_hint = array_hint,
                                      .quiet = want->quiet};
    const int status = st_input_open(input, &options);
    if (status != ST_CLI_OK) return status;
    if (input->info.dims > 2)
        return st_cli_fail(name, "%s has %d axes; expected 2, with a row for each vector", input->name, input->info.dims);
    if (cols_of(input) == 0) return st_cli_fail(name, "%s has vectors of length 0", input->name);
    if (want->cols > 0 && cols_of(input) != want->cols)
        return st_cli_usage(name, "--cols: %lld, but %s is a .npy file with vectors of %lld numbers", (long long)want->cols, input->name,
                            (long long)cols_of(input));
    if (want->metric == ST_NEAREST_HAMMING && searched_dtype(input) != input->dtype)
        return st_cli_fail(name, "%s has dtype %s, but hamming takes bits that are packed into u8, as by numpy.packbits", input->name,
                           st_dtype_name(input->dtype));
    return ST_CLI_OK;
}

/* Converts `count` elements to searched_dtype, which has the same size. Fails if that would round one. */
static int convert_elements(const st_input *input, const void *from, int64_t count, void *to) {
    if (searched_dtype(input) == input->dtype) {
        memcpy(to, from, (size_t)(count * st_dtype_size(input->dtype)));
        return ST_CLI_OK;
    }

    enum { RUN = 1024 };
    uint32_t rests[RUN];
    for (int64_t done = 0; done < count; done += RUN) {
        const int64_t now = count - done < RUN ? count - done : RUN;
        if (st_elements_to_numbers(input->dtype, (const int64_t *)from + done, now, (double *)to + done, rests))
            return st_cli_fail(name, "%s has an integer beyond 2^53, which a search in f64 would round; subtract a common offset",
                               input->name);
    }
    return ST_CLI_OK;
}

/* The next block. The first of raw binary must not be a header, which would pass for vectors. */
static int next_block(st_input *input, int is_first, st_input_block *block) {
    const int status = st_input_next(input, block);
    const int64_t bytes = block->count * st_dtype_size(input->dtype);
    if (status != ST_CLI_OK || !is_first || input->options.cols == 0 || bytes < (int64_t)sizeof index_magic) return status;
    if (memcmp(block->elements, index_magic, sizeof index_magic) == 0)
        return st_cli_fail(name, "%s is an index, not raw binary; name its file as DATABASE", input->name);
    if (st_npy_begins(block->elements, bytes)) /* a pipe showed too little of it at first */
        return st_cli_fail(name, "%s is a .npy file, not raw binary; name its file, or leave --cols out", input->name);
    return ST_CLI_OK;
}

static int read_queries(st_input *input, char **queries, int64_t *rows) {
    const int64_t size = st_dtype_size(input->dtype), cols = cols_of(input);
    int64_t taken = 0, room = 0;
    for (;;) {
        st_input_block block;
        const int status = next_block(input, taken == 0, &block);
        if (status != ST_CLI_OK) return status;
        if (block.count == 0) break;
        if (*queries == NULL || taken + block.count > room) {
            room = 2 * (taken + block.count);
            char *grown = realloc(*queries, (size_t)(room * size));
            if (grown == NULL) return st_cli_fail(name, "%s: out of memory; give fewer queries at a time", input->name);
            *queries = grown;
        }
        const int converted = convert_elements(input, block.elements, block.count, *queries + taken * size);
        if (converted != ST_CLI_OK) return converted;
        taken += block.count;
    }
    *rows = taken / cols;
    return *rows > 0 ? ST_CLI_OK : st_cli_fail(name, "%s has no vectors", input->name);
}

/* Rows whose elements lie in several blocks. They are searched when there are `rows` of them. */
typedef struct split_row {
    char *elements;
    int64_t count, rows;
} split_row;

static st_status search_block(st_nearest_search *search, const st_input_block *block, int64_t cols, int64_t size, split_row *split,
                              int64_t *done) {
    const char *from = block->elements;
    st_status status = ST_OK;
    for (int64_t left = block->count, taken; left > 0 && status == ST_OK; left -= taken, from += taken * size) {
        const int64_t missing = split->rows * cols - split->count, fitting = missing < left ? missing : left;
        const int is_in_place = split->count == 0 && left >= missing;
        taken = is_in_place ? left / cols * cols : fitting;
        if (!is_in_place) memcpy(split->elements + split->count * size, from, (size_t)(taken * size));
        split->count += taken;
        if (taken < missing) break;
        status = st_nearest_add(search, *done, split->count / cols, is_in_place ? from : split->elements);
        *done += split->count / cols;
        split->count = 0;
    }
    return status;
}

/* Points a block of 64-bit integers to a converted copy in *buffer, which the caller frees after the last block. */
static int convert_block(const st_input *input, st_input_block *block, void **buffer) {
    if (searched_dtype(input) == input->dtype || block->count == 0) return ST_CLI_OK;
    void *resized = realloc(*buffer, (size_t)block->count * sizeof(double));
    if (resized == NULL) return st_cli_fail(name, "out of memory");
    *buffer = resized;

    const int status = convert_elements(input, block->elements, block->count, resized);
    block->elements = resized;
    return status;
}

static int check_rows(const nearest_args *want, const st_input *database, int64_t rows) {
    if (rows == 0) return st_cli_fail(name, "%s has no vectors to search", database->name);
    if (with_rows(want, rows).k <= rows) return ST_CLI_OK;
    return st_cli_usage(name, "-k: %lld, but %s has %lld rows", (long long)want->k, database->name, (long long)rows);
}

static int search_all(const nearest_args *want, st_input *database, st_nearest_search *search, int64_t queries) {
    const int64_t size = st_dtype_size(database->dtype), cols = cols_of(database);
    /* Each query descends the k-d tree of each block, so many queries gain from blocks of as many rows, if vectors are short. */
    const int64_t max_rows = (256 << 20) / (cols * size), large = queries < max_rows ? queries : max_rows; /* about one full tree */
    const int64_t rows = want->metric == ST_NEAREST_L2 && cols <= 64 && large * cols * size > 1 << 20 ? large : 1;
    split_row split = {.elements = malloc((size_t)(rows * cols * size)), .rows = rows};
    void *converted = NULL;
    int64_t done = 0;
    int status = ST_CLI_OK;
    if (split.elements == NULL) return st_cli_fail(name, "out of memory");
    for (int is_last = 0; status == ST_CLI_OK && !is_last;) {
        st_input_block block;
        status = next_block(database, done + split.count == 0, &block);
        if (status == ST_CLI_OK) status = convert_block(database, &block, &converted);
        if (status != ST_CLI_OK) break;
        is_last = block.count == 0;
        st_interrupt_wait_begin(); /* a large block may take long, and nothing needs cleaning up yet */
        const st_status found = is_last ? st_nearest_add(search, done, split.count / cols, split.elements)
                                        : search_block(search, &block, cols, size, &split, &done);
        st_interrupt_wait_end();
        if (found != ST_OK) status = st_input_fail(name, found);
        if (st_cli_interrupted()) status = ST_CLI_INTERRUPTED;
    }
    free(converted);
    free(split.elements);
    return status == ST_CLI_OK ? check_rows(want, database, done + split.count / cols) : status;
}

/* Prints a line for each neighbor, and none for the padding. */
static int print_neighbors(st_sink *sink, int64_t queries, int64_t k, const int64_t *indices, const double *values) {
    int status = ST_CLI_OK;
    for (int64_t query = 0; query < queries && status == ST_CLI_OK; query++, indices += k, values += k) {
        int64_t found = 0;
        while (found < k && indices[found] != -1) found++;
        status = st_sink_piece(sink, found, values, indices);
        if (status == ST_CLI_OK) status = st_sink_end_row(sink);
    }
    return status;
}

/* cols: rows that were searched. names: an index whose ids are texts, or NULL. */
static int write_answers(const nearest_args *want, int64_t cols, int64_t queries, st_progress *progress, st_index *names,
                         const int64_t *indices, const double *values) {
    st_sink sink = {.row = 0};
    const st_sink_options options = {.command = name,
                                     .prefix = want->prefix,
                                     .json = want->json,
                                     .is_computed = 1,
                                     .dtype = ST_F64,
                                     .width = want->k,
                                     .rows = queries,
                                     .cols = cols,
                                     .inner = 1,
                                     .dims = 2,
                                     .shape = {queries, want->k},
                                     .progress = progress,
                                     .index = names};
    int status = st_sink_open(&sink, &options);
    const int keeps_padding = want->prefix != NULL || want->json;
    if (status == ST_CLI_OK)
        status = keeps_padding ? st_sink_rows(&sink, queries, values, indices) : print_neighbors(&sink, queries, want->k, indices, values);
    if (status == ST_CLI_OK) status = st_sink_finish(&sink);
    st_sink_close(&sink);
    return status;
}

static int write_found(const nearest_args *want, st_input *database, st_nearest_search *search, int64_t queries) {
    const size_t found = (size_t)(queries * want->k);
    int64_t *indices = malloc(found * sizeof *indices + 1);
    double *values = malloc(found * sizeof *values + 1);
    int status = indices != NULL && values != NULL ? ST_CLI_OK : st_cli_fail(name, "out of memory");
    if (status == ST_CLI_OK) {
        const st_status done = st_nearest_finish(search, indices, values);
        status = done != ST_OK ? st_input_fail(name, done)
                               : write_answers(want, database->info.shape[0], queries, &database->progress, NULL, indices, values);
    }
    free(indices);
    free(values);
    return status;
}

static int search_database(const nearest_args *given, const char *queries, st_dtype dtype, int64_t count, st_input *database) {
    const nearest_args adjusted = with_rows(given, rows_of(database)), *want = &adjusted;
    const st_nearest_options more = {.struct_size = sizeof more, .query_dtype = dtype};
    const st_context_options options = st_setup_context_options(want->threads, NULL, 1); /* the CPU's alone */
    st_context *context = NULL;
    st_nearest_search *search = NULL;
    st_nearest_request request;
    st_nearest_request_init(&request, count, 0, cols_of(database), want->k);
    request.dtype = searched_dtype(database);
    request.metric = want->metric;
    st_status opened = st_context_create(&options, &context);
    if (opened == ST_OK) opened = st_nearest_open_with(context, &request, &more, queries, &search);
    int status = opened == ST_OK ? search_all(want, database, search, count) : st_input_fail(name, opened);
    if (status == ST_CLI_OK) status = write_found(want, database, search, count);
    st_nearest_close(search);
    st_context_destroy(context);
    return status;
}

/* ---- an index -------------------------------------------------------------------------------------------------------------------- */

/* Whether a file begins as those of st_index_save do. */
static int is_index(const char *path) {
    char begin[sizeof index_magic] = "";
    struct stat about;
    if (stat(path, &about) != 0 || !S_ISREG(about.st_mode)) return 0; /* what comes from a pipe comes once */
    FILE *file = fopen(path, "rb");
    if (file == NULL) return 0;
    const int is_one = fread(begin, 1, sizeof begin, file) == sizeof begin && memcmp(begin, index_magic, sizeof begin) == 0;
    fclose(file);
    return is_one;
}

static int check_index(const nearest_args *want, const st_input *queries, const st_index_info *info) {
    if (want->has_metric && want->metric != info->metric)
        return st_cli_usage(name, "--metric: %s is an index for %s; leave it out", want->database, metrics[info->metric]);
    if (info->count == 0) return st_cli_fail(name, "%s has no vectors to search", want->database);
    if (want->k > info->count)
        return st_cli_usage(name, "-k: %lld, but %s has %lld vectors", (long long)want->k, want->database, (long long)info->count);
    if (cols_of(queries) != info->cols)
        return st_cli_fail(name, "%s has vectors of %lld numbers, and %s of %lld", queries->name, (long long)cols_of(queries),
                           want->database, (long long)info->cols);
    if (info->has_names && want->prefix != NULL)
        return st_cli_usage(name, "-o: writes numbers, but the ids of %s are strings; leave it out, or use --json", want->database);
    return ST_CLI_OK;
}

static int search_index(const nearest_args *given, st_context *context, st_index *index, st_input *queries) {
    st_index_info info = {.struct_size = sizeof info};
    st_nearest_request request;
    char *vectors = NULL;
    int64_t count = 0, *ids = NULL;
    double *values = NULL;
    (void)st_index_get_info(index, &info);
    const nearest_args adjusted = with_rows(given, info.count), *want = &adjusted;
    int status = check_index(want, queries, &info);
    if (status == ST_CLI_OK) status = read_queries(queries, &vectors, &count);
    if (status == ST_CLI_OK) {
        ids = malloc((size_t)(count * want->k) * sizeof *ids + 1);
        values = malloc((size_t)(count * want->k) * sizeof *values + 1);
        if (ids == NULL || values == NULL) status = st_cli_fail(name, "out of memory");
    }
    if (status == ST_CLI_OK) {
        st_nearest_request_init(&request, count, 0, info.cols, want->k);
        request.dtype = searched_dtype(queries);
        const st_status found = st_index_search(context, index, &request, vectors, ids, values);
        status = found != ST_OK ? st_input_fail(name, found)
                                : write_answers(want, info.count, count, &queries->progress, info.has_names ? index : NULL, ids, values);
    }
    free(values);
    free(ids);
    free(vectors);
    return status;
}

static int execute_index(const nearest_args *want, st_input *queries) {
    const st_context_options options = st_setup_context_options(want->threads, NULL, 1);
    const st_index_options from = {.struct_size = sizeof from, .path = want->database};
    st_context *context = NULL;
    st_index *index = NULL;
    st_status opened = st_context_create(&options, &context);
    if (opened == ST_OK) opened = st_index_open(context, &from, &index);
    const int status = opened == ST_OK ? search_index(want, context, index, queries) : st_input_fail(name, opened);
    st_index_close(index);
    st_context_destroy(context);
    return status;
}

/* ---- the command ----------------------------------------------------------------------------------------------------------------- */

static int execute(const nearest_args *want) {
    st_input queries = {.name = NULL}, database = {.name = NULL};
    char *vectors = NULL;
    int64_t count = 0;
    int status = open_matrix(want, want->queries, &queries);
    if (status == ST_CLI_OK && is_index(want->database)) {
        status = execute_index(want, &queries);
        st_input_close(&queries);
        return status;
    }
    if (status == ST_CLI_OK) status = open_matrix(want, want->database, &database);
    if (status == ST_CLI_OK && cols_of(&queries) != cols_of(&database))
        status = st_cli_fail(name, "%s has vectors of %lld numbers, and %s of %lld", queries.name, (long long)cols_of(&queries),
                             database.name, (long long)cols_of(&database));
    if (status == ST_CLI_OK && database.info.elements >= 0)
        status = check_rows(want, &database, database.info.elements / cols_of(&database));
    if (status == ST_CLI_OK) status = read_queries(&queries, &vectors, &count);
    st_input_close(&queries);
    if (status == ST_CLI_OK) status = search_database(want, vectors, searched_dtype(&queries), count, &database);
    st_input_close(&database);
    free(vectors);
    return status;
}

static int check(const nearest_args *want) {
    if (is_index(want->queries))
        return st_cli_fail(name, "%s is an index, but QUERIES must be an array; %s", want->queries,
                           is_index(want->database) ? "save the query vectors as a .npy file"
                                                    : "swap the arguments: the order is QUERIES DATABASE");
    if (want->prefix != NULL && want->json)
        return st_cli_usage(name, "--json: prints the result, but -o writes it to files; leave one of them out");
    if (strcmp(want->queries, "-") == 0 && strcmp(want->database, "-") == 0)
        return st_cli_usage(name, "QUERIES and DATABASE are both standard input; name a file for one of them");
    if (want->dtype != NULL && !st_dtype_from_name(want->dtype))
        return st_cli_usage(name, "--dtype: '%s' is not a dtype; give f32, f64, f16, bf16, i8, u8, i16, u16, i32, u32, i64 or u64",
                            want->dtype);
    if (want->cols > 0 && want->dtype == NULL)
        return st_cli_usage(name, "--cols: is for raw binary, whose elements --dtype names; add --dtype f32");
    return ST_CLI_OK;
}

int st_cli_nearest(int argc, char **argv) {
    const char *operands[2];
    nearest_args want = {.k = ST_DEFAULT_K};
    const st_option options[] = {
        {"k", 'k', ST_OPTION_NUMBER, "K", "number of neighbors per query; default: 10, or all of a smaller\ndatabase", &want.k, 1,
         INT64_MAX, NULL, &want.has_k},
        {"metric", 0, ST_OPTION_WORD, "METRIC",
         "l2 (default): squared distance, smallest first; dot or cosine:\nsimilarity, largest first; hamming: differing bits\nof u8 or i8 "
         "vectors, smallest first",
         &want.metric, 0, 0, metrics, &want.has_metric},
        {"output", 'o', ST_OPTION_TEXT, "PREFIX", "write PREFIX.values.npy and PREFIX.indices.npy, atomically", &want.prefix, 0, 0, NULL,
         NULL},
        {"dtype", 0, ST_OPTION_TEXT, "DTYPE", "element type of raw binary, such as f32 or u8; bf16 also for .npy", &want.dtype, 0, 0, NULL,
         NULL},
        {"cols", 0, ST_OPTION_NUMBER, "N", "read inputs other than .npy as raw binary, with N numbers per vector", &want.cols, 1, INT64_MAX,
         NULL, NULL},
        {"json", 0, ST_OPTION_FLAG, NULL, "print one JSON object", &want.json, 0, 0, NULL, NULL},
        {"threads", 0, ST_OPTION_NUMBER, "N", "maximum number of threads; default: ST_NUM_THREADS, or all CPUs", &want.threads, 1, 4096,
         NULL, NULL},
        {"quiet", 'q', ST_OPTION_FLAG, NULL, "no progress and no notes on standard error", &want.quiet, 0, 0, NULL, NULL},
    };
    const st_command command = {
        .name = name,
        .usage = "[-k K] [options] QUERIES DATABASE",
        .about = "Finds the exact K nearest neighbors in DATABASE of each row of QUERIES. Sums use double precision, and ties go to\n"
                 "the lowest index. Prints row (the query), position (0 is the nearest), index (the database row) and value.\n"
                 "A row at the distance NaN is no neighbor. A missing neighbor has no line, and the index -1 with -o or --json.\n",
        .notes = "Both inputs are .npy arrays with one vector per row, of floats or of integers that f64 holds. They may be .gz,\n"
                 ".zst or file.npz:name, and one may be - for standard input. The database is read once, in blocks, and may be\n"
                 "larger than memory. DATABASE may also be an index saved by Python's st.Index; its metric and its ids are used.\n",
        .examples = "  spiraltorch nearest -k 10 queries.npy database.npy\n"
                    "  spiraltorch nearest -k 10 queries.npy notes.index\n"
                    "  spiraltorch nearest -k 10 --metric cosine queries.npy vectors.npz:embeddings -o found\n"
                    "  zcat vectors.f32.gz | spiraltorch nearest -k 5 --dtype f32 --cols 768 one.f32 -\n",
        .options = options,
        .option_count = sizeof options / sizeof options[0],
        .operand = "QUERIES and DATABASE",
        .operands_low = 2,
        .operands_high = 2,
    };
    int status = st_options_read(&command, argc, argv, operands);
    if (status != ST_CLI_OK) return status;
    want.queries = operands[0];
    want.database = operands[1];
    status = check(&want);
    if (status != ST_CLI_OK) return status;
    if (!want.quiet) st_cli_note_prefix(name, want.prefix);
    st_interrupt_watch();
    return execute(&want);
}
