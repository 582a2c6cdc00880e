/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_first_pass.c - the int8 first pass of an index: its bound holds in every kernel, it never changes a result, and it runs when it
 * should. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/hash64.h"
#include "index/index_state.h"
#include "nearest/code_kernels.h"
#include "nearest/first_pass.h"
#include "nearest/row_norms.h"
#include "nearest/row_search.h"
#include "random_elements.h"
#include "spiraltorch/context.h"
#include "temporary_file.h"

/* ---- kernels and data -----------------------------------------------------------------------------------------------------------------
 */

typedef struct kernel_case {
    const char *name, *disabled;
} kernel_case;

#ifdef __wasm__ /* a module has one kernel */
static const kernel_case kernel_cases[] = {{"wasm", ""}};
#else
static const kernel_case kernel_cases[] = {{"portable", "avx2,dotprod"},     {"dotprod", ""},       {"avx2", "avx512,avxvnni"},
                                           {"avx512", "avx512vnni,avxvnni"}, {"avxvnni", "avx512"}, {"avx512vnni", ""}};
#endif
enum { KERNELS = sizeof kernel_cases / sizeof kernel_cases[0] };

/* A context for each kernel that this processor has, and NULL for the others. */
static st_context *contexts[KERNELS];

static int open_contexts(void **state) {
    (void)state;
    for (size_t i = 0; i < KERNELS; i++) {
        const st_context_options options = {.struct_size = sizeof options,
                                            .threads = 3,
                                            .cpu_disable = kernel_cases[i].disabled,
                                            .wgpu_library = "none",
                                            .cuda_library = "none"};
        assert_int_equal(st_context_create(&options, &contexts[i]), ST_OK);
        if (strcmp(st_code_kernel_for(st_resources_of(contexts[i]))->name, kernel_cases[i].name) == 0) continue;
        print_message("skipped: this CPU, or this build, has no %s\n", kernel_cases[i].name);
        st_context_destroy(contexts[i]);
        contexts[i] = NULL;
    }
    return contexts[0] == NULL;
}

static int close_contexts(void **state) {
    (void)state;
    for (size_t i = 0; i < KERNELS; i++) st_context_destroy(contexts[i]);
    return 0;
}

typedef enum data_kind {
    ORDINARY,
    OFFSET,     /* far from the origin */
    DRIFTING,   /* the mean jumps every 4096 rows */
    CLUMPS,     /* two groups of near-duplicates */
    DUPLICATES, /* 50 different rows */
    EXTREME,    /* every code is 127 or -127 and has no rounding error, so that only the slack separates the bound from the value */
    TINY,
    HUGE_NORMS,
    ANY_NORM,
    SPECIAL, /* some rows have NaN or infinities, or are zero */
    KINDS
} data_kind;

static double uniform(st_random *random) { return (double)(st_random_next(random) >> 11) * 0x1p-52 - 1; }

static double element_of(data_kind kind, st_random *random, st_random *pattern, int64_t row) {
    switch (kind) {
        case OFFSET: return 1000 * uniform(pattern) + uniform(random);
        case DRIFTING: return 300 * uniform(pattern) + uniform(random);
        case CLUMPS: return uniform(pattern) + 1e-4 * uniform(random);
        case DUPLICATES: return uniform(pattern);
        case EXTREME: return row % 3 == 0 || (row % 3 == 1 && uniform(random) < 0) ? 127 : -127;
        default: return uniform(random);
    }
}

static void fill(st_random *random, data_kind kind, st_dtype dtype, int64_t rows, size_t cols, void *vectors) {
    static const double special[] = {(double)NAN, (double)INFINITY, -(double)INFINITY, 3e38};
    const int range = dtype == ST_F32 ? 130 : 600;
    for (int64_t row = 0; row < rows; row++) {
        st_random pattern;
        st_random_seed(&pattern, kind == DRIFTING ? (uint64_t)row / 4096
                                                  : st_random_below(random, kind == CLUMPS       ? 2
                                                                            : kind == DUPLICATES ? 50
                                                                                                 : 1));
        double scale = kind == TINY ? 1e-21 : kind == HUGE_NORMS ? 1e11 : 1;
        if (kind == ANY_NORM) scale = ldexp(1, (int)st_random_between(random, -range - 10, range - 3) / (row % 16 == 0 ? 1 : 16));
        if (kind == SPECIAL && st_random_chance(random, 1, 50)) scale = 0;
        const size_t odd = kind == SPECIAL && st_random_chance(random, 1, 50) ? (size_t)st_random_below(random, cols) : cols;
        for (size_t col = 0; col < cols; col++) {
            const double x = col == odd ? special[st_random_below(random, 4)] : scale * element_of(kind, random, &pattern, row);
            if (dtype == ST_F32)
                ((float *)vectors)[(size_t)row * cols + col] = (float)x;
            else
                ((double *)vectors)[(size_t)row * cols + col] = x;
        }
    }
}

static void *random_vectors(st_random *random, data_kind kind, st_dtype dtype, int64_t rows, size_t cols) {
    void *vectors = malloc((size_t)rows * cols * sizeof(double));
    assert_non_null(vectors);
    fill(random, kind, dtype, rows, cols, vectors);
    return vectors;
}

/* ---- the bound ------------------------------------------------------------------------------------------------------------------------
 */

enum { PAIRS = 37, PADDED = 48, MOST_COLS = 1 << 15 };

/* Query i and row i form a pair, whose exact value gives the query its limit. */
typedef struct pair_set {
    int32_t metric;
    size_t cols;
    data_kind kind;
    int row_exponent, query_exponent; /* the data is multiplied by these powers of two */
    double rows[PAIRS * MOST_COLS], queries[PAIRS * MOST_COLS], query_squares[PAIRS], values[PAIRS];
    float center[MOST_COLS];
    uint8_t codes[PAIRS * (MOST_COLS + 32)];
} pair_set;

/* Makes query i parallel to the rounding error of row i, so that the Cauchy-Schwarz inequality is an equality. */
static void align_query(pair_set *set, size_t i, double row_squares) {
    const uint8_t *code = set->codes + i * st_code_size(set->cols);
    const double factor = set->metric == ST_NEAREST_COSINE ? 1 / sqrt(row_squares) : 1;
    st_code_terms terms;
    memcpy(&terms, code + st_code_depth(set->cols), sizeof terms);
    for (size_t col = 0; col < set->cols; col++) {
        const double center = (double)set->center[col];
        const double error = set->rows[i * set->cols + col] * factor - center - (double)terms.scale * (code[col] - ST_CODE_ZERO);
        set->queries[i * set->cols + col] = (set->metric == ST_NEAREST_L2 ? center : 0) + 100 * error;
    }
}

static void make_pairs(st_random *random, pair_set *set) {
    const size_t cols = set->cols;
    double squares[PAIRS];
    const st_code_source source = {ST_F64, set->metric, cols, (const char *)set->rows, squares, NULL};
    st_nearest_request request;
    fill(random, set->kind, ST_F64, PAIRS, cols, set->rows);
    fill(random, set->kind, ST_F64, PAIRS, cols, set->queries);
    for (size_t i = 0; i < PAIRS * cols; i++) {
        set->rows[i] = ldexp(set->rows[i], set->row_exponent);
        set->queries[i] = ldexp(set->queries[i], set->query_exponent);
    }
    assert_int_equal(st_nearest_measure(st_resources_of(NULL), ST_F64, PAIRS, (int64_t)cols, set->rows, squares), ST_OK);
    assert_true(st_code_center(&source, 0, PAIRS, NULL, set->center));
    if (set->kind == EXTREME) memset(set->center, 0, sizeof set->center);
    st_nearest_request_init(&request, 1, 1, (int64_t)cols, 1);
    request.dtype = ST_F64;
    request.metric = set->metric;
    for (size_t i = 0; i < PAIRS; i++) {
        st_code_row(&source, (int64_t)i, set->center, set->codes + i * st_code_size(cols));
        if (i % 4 == 1) align_query(set, i, squares[i]);
        if (i % 4 == 2) memcpy(set->queries + i * cols, set->rows + i * cols, cols * sizeof(double));
        assert_int_equal(st_nearest(NULL, &request, set->queries + i * cols, set->rows + i * cols, NULL, &set->values[i]), ST_OK);
    }
    assert_int_equal(st_nearest_measure(st_resources_of(NULL), ST_F64, PAIRS, (int64_t)cols, set->queries, set->query_squares), ST_OK);
}

/* Scans all rows for all queries, and checks that no query loses its own row. */
static void check_pairs(const pair_set *set, const st_code_kernel *kernel, st_code_method method) {
    static int8_t query_codes[PADDED * (MOST_COLS + 16)];
    static double work[MOST_COLS + 16];
    static st_narrow candidates[PAIRS * PAIRS];
    float scales[PADDED] = {0}, norms[PADDED] = {0}, errors[PADDED] = {0}, weights[PADDED] = {0}, limits[PADDED] = {0};
    int32_t sums[PADDED] = {0};
    uint32_t numbers[PAIRS];
    size_t counts[PADDED] = {0};
    const size_t depth = st_code_depth(set->cols), lanes = method != ST_SCAN_FEW ? kernel->lanes : 1;
    const st_code_scan scan = {depth,  PAIRS,   PAIRS,  set->codes, numbers, query_codes, sums,     scales, norms,
                               errors, weights, limits, candidates, PAIRS,   counts,      SIZE_MAX, PAIRS};
    for (size_t i = 0; i < PAIRS; i++) {
        const st_query_terms terms =
            st_code_query(set->metric, set->cols, set->queries + i * set->cols, set->query_squares[i], set->center,
                          st_code_layout(kernel, method), work, query_codes + i / lanes * lanes * depth + i % lanes * 4);
        sums[i] = terms.sum, scales[i] = terms.scale, norms[i] = terms.norm, errors[i] = terms.error, weights[i] = terms.weight;
        limits[i] = st_code_limit(set->metric, &terms, set->values[i]);
        numbers[i] = (uint32_t)i;
    }
    size_t added = kernel->scan[method](&scan);
    for (size_t i = 0; i < PAIRS; i++) {
        size_t found = 0;
        for (size_t j = 0; j < counts[i]; j++) found += (uint32_t)candidates[i * PAIRS + j] == i;
        if (found != 1)
            fail_msg("%s, method %d, metric %d, data %d, %zu columns: query %zu has its row %zu times", kernel->name, (int)method,
                     set->metric, (int)set->kind, set->cols, i, found);
        if (set->kind == ORDINARY && i % 4 == 2) assert_int_equal(counts[i], 1); /* it equals its row, and no other comes close */
        added -= counts[i];
    }
    assert_int_equal(added, 0);
}

static void check_random_pairs(st_random *random, pair_set *set) {
    make_pairs(random, set);
    for (size_t i = 0; i < KERNELS; i++) {
        if (contexts[i] == NULL) continue;
        const st_code_kernel *kernel = st_code_kernel_for(st_resources_of(contexts[i]));
        for (st_code_method method = ST_SCAN_FEW; method < ST_SCAN_METHODS; method++)
            if (kernel->scan[method] != NULL) check_pairs(set, kernel, method);
    }
}

static void test_a_row_passes_the_limit_of_its_own_value(void **state) {
    static const size_t widths[] = {32, 33, 79, 96, 112, 384, 1100};
    static pair_set set;
    st_random random;
    (void)state;
    st_random_seed(&random, 1);
    for (size_t turn = 0; turn < (size_t)3 * KINDS * 7; turn++) {
        set.metric = (int32_t)(turn % 3);
        set.kind = (data_kind)(turn % KINDS);
        set.cols = widths[turn % 7];
        check_random_pairs(&random, &set);
    }
}

/* An exponent near a threshold of steps 5 and 6, or near that of subnormal floats or doubles. */
static int critical_exponent(st_random *random) {
    static const int exponents[] = {-1065, -535, -145, -105, -75, -60, -30, 0, 27, 37, 95, 505};
    const int exponent = exponents[st_random_below(random, sizeof exponents / sizeof exponents[0])];
    return exponent + (int)st_random_between(random, -8, 8);
}

static void test_the_bound_holds_at_the_limits_of_its_proof(void **state) {
    enum { TURNS = 3000, WIDEST_TURNS = 3 };
    static const data_kind kinds[] = {EXTREME, OFFSET, CLUMPS, DUPLICATES};
    static pair_set set;
    st_random random;
    (void)state;
    st_random_seed(&random, 3);
    for (size_t turn = 0; turn < TURNS; turn++) {
        set.metric = (int32_t)(turn % 3);
        set.kind = kinds[turn / 3 % 4];
        set.cols = turn < WIDEST_TURNS ? MOST_COLS : 32;
        set.row_exponent = turn < WIDEST_TURNS ? 0 : critical_exponent(&random);
        set.query_exponent = turn < WIDEST_TURNS ? 0 : critical_exponent(&random);
        check_random_pairs(&random, &set);
    }
}

/* ---- indexes --------------------------------------------------------------------------------------------------------------------------
 */

static st_index *open_index(int32_t metric, const char *path, int no_first_pass) {
    const st_index_options options = {
        .struct_size = sizeof options, .metric = metric, .path = path, .checks = 1, .no_first_pass = no_first_pass};
    st_index *index;
    if (st_index_open(NULL, &options, &index) != ST_OK) fail_msg("%s", st_last_message());
    return index;
}

/* Adds rows in batches of 1 to `most`. */
static void add(st_random *random, st_index *index, st_dtype dtype, int64_t rows, size_t cols, const char *vectors, int64_t most) {
    for (int64_t done = 0; done < rows;) {
        const st_index_vectors batch = {.struct_size = sizeof batch,
                                        .dtype = dtype,
                                        .count = st_random_between(random, 1, rows - done < most ? rows - done : most),
                                        .cols = (int64_t)cols,
                                        .elements = vectors + done * (int64_t)cols * st_dtype_size(dtype)};
        assert_int_equal(st_index_add(index, &batch, NULL), ST_OK);
        done += batch.count;
    }
}

/* Returns the fraction of the work of a search that the first pass does. radius is NULL for the k nearest. */
static double coded_fraction(st_context *context, st_index *index, st_nearest_request request, const void *queries, const double *radius) {
    const st_index_state *state = index->state;
    st_nearest_search *search;
    request.metric = state->shape.metric;
    const st_row_search arguments = {
        .request = request, .options = {.struct_size = sizeof arguments.options}, .queries = queries, .radius = radius};
    assert_int_equal(st_row_search_open(context, &arguments, &search), ST_OK);
    for (int32_t i = 0; i < state->span_count; i++) assert_int_equal(st_index_search_span(search, state, &state->spans[i]), ST_OK);
    const double fraction = (double)search->coded_pairs / (double)(state->rows * request.queries);
    st_nearest_close(search);
    return fraction;
}

enum { MOST_QUERIES = 41, MOST_K = 4 };

/* Returns a hash of the results of a radius search. */
static uint64_t hash_within(st_context *context, st_index *index, const st_nearest_request *request, const void *queries, double radius) {
    int64_t counts[MOST_QUERIES];
    st_within *within;
    size_t total = 0;
    assert_int_equal(st_index_within_open(context, index, request, NULL, queries, radius, counts, &within), ST_OK);
    for (int64_t query = 0; query < request->queries; query++) total += (size_t)counts[query];
    int64_t *found = malloc((2 * total + 1) * sizeof *found);
    assert_int_equal(st_within_write(within, found, (double *)(void *)(found + total)), ST_OK);
    const uint64_t hash =
        st_hash64_of(found, 2 * total * sizeof *found, st_hash64_of(counts, (size_t)request->queries * sizeof *counts, 0));
    free(found);
    st_within_close(within);
    return hash;
}

/* Compares the results of an index in every kernel with those of one without codes. */
static void expect_same(st_random *random, st_index *index, st_index *plain, data_kind kind, const int64_t *listed, int64_t listed_count) {
    const st_row_shape shape = plain->state->shape;
    int64_t ids[2][MOST_QUERIES * MOST_K];
    double values[2][MOST_QUERIES * MOST_K];
    st_nearest_request request;
    st_nearest_request_init(&request, st_random_between(random, 1, st_random_chance(random, 1, 2) ? 3 : MOST_QUERIES), 0, shape.cols,
                            st_random_between(random, 1, MOST_K));
    request.dtype = st_random_chance(random, 1, 2) ? ST_F32 : ST_F64;
    request.threads = (int32_t)st_random_between(random, 1, 3);
    const uint64_t filter = st_random_below(random, 4);
    if (filter == 0) request.search = listed, request.search_count = listed_count;
    if (filter == 1) request.leave_out = listed, request.leave_out_count = listed_count;
    void *queries =
        random_vectors(random, st_random_chance(random, 1, 4) ? ORDINARY : kind, request.dtype, request.queries, (size_t)shape.cols);
    const size_t bytes = (size_t)(request.queries * request.k) * sizeof(double);
    assert_int_equal(st_index_search(NULL, plain, &request, queries, ids[0], values[0]), ST_OK);
    st_nearest_request few = request; /* the radius of one query may include all rows for another */
    if (few.queries > 3 && kind != ORDINARY) few.queries = 1;
    const double attained = values[0][request.k - 1], radius = isnan(attained) ? 0 : attained;
    const uint64_t within = hash_within(NULL, plain, &few, queries, radius);
    for (size_t i = 0; i < KERNELS; i++) {
        if (contexts[i] == NULL) continue;
        assert_int_equal(st_index_search(contexts[i], index, &request, queries, ids[1], values[1]), ST_OK);
        if (memcmp(ids[0], ids[1], bytes) != 0 || memcmp((const char *)values[0], (const char *)values[1], bytes) != 0 ||
            hash_within(contexts[i], index, &few, queries, radius) != within)
            fail_msg("%s, metric %d, data %d, %lld columns, %lld queries", kernel_cases[i].name, shape.metric, (int)kind,
                     (long long)shape.cols, (long long)request.queries);
    }
    free(queries);
}

static void test_results_are_unchanged_through_adds_removals_and_saves(void **state) {
    enum { BATCH = 5000, LISTED = 3500, ROUNDS = 2 };
    static int64_t listed[LISTED];
    char folder[256], path[300];
    st_random random;
    (void)state;
    st_random_seed(&random, 2);
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/coded.index", folder);
    for (int turn = 0; turn < 3 * KINDS; turn++) {
        const data_kind kind = (data_kind)(turn % KINDS);
        const st_dtype dtype = st_random_chance(&random, 2, 3) ? ST_F32 : ST_F64;
        const size_t cols = (size_t)st_random_between(&random, 32, 70);
        st_index *index = open_index(turn % 3, NULL, 0), *plain = open_index(turn % 3, NULL, 1);
        for (int round = 1; round <= ROUNDS; round++) {
            void *vectors = random_vectors(&random, round == 1 && turn % 4 == 0 ? ORDINARY : kind, dtype, BATCH, cols);
            add(&random, index, dtype, BATCH, cols, vectors, turn % 2 == 0 ? BATCH : 40);
            add(&random, plain, dtype, BATCH, cols, vectors, BATCH);
            free(vectors);
            for (size_t i = 0; i < LISTED; i++) listed[i] = st_random_between(&random, 0, (int64_t)round * BATCH);
            expect_same(&random, index, plain, kind, listed, LISTED);
            const int64_t removed = st_random_between(&random, 0, LISTED); /* the larger counts cause a compaction */
            assert_int_equal(st_index_remove(index, listed, removed, NULL), ST_OK);
            assert_int_equal(st_index_remove(plain, listed, removed, NULL), ST_OK);
            assert_int_equal(st_index_save(index, path), ST_OK);
            expect_same(&random, index, plain, kind, listed, LISTED);
            st_index_close(index);
            index = open_index(0, path, 0);
            expect_same(&random, index, plain, kind, listed, LISTED);
        }
        st_index_close(index);
        st_index_close(plain);
    }
    st_remove_folder(folder);
}

enum { ROWS = 16384, COLS = 48 };

/* Checks the coded_fraction of every kernel, for one query and for a panel. */
static void expect_fraction(st_index *index, data_kind kind, double least, double most) {
    st_nearest_request request;
    st_random random;
    st_random_seed(&random, 3);
    void *queries = random_vectors(&random, kind, ST_F32, 16, COLS);
    for (size_t i = 0; i < (size_t)2 * KERNELS; i++) {
        if (contexts[i / 2] == NULL || i == 1) continue; /* the portable kernel has no panels */
        st_nearest_request_init(&request, i % 2 == 0 ? 1 : 16, 0, COLS, 5);
        request.threads = 1;
        const double fraction = coded_fraction(contexts[i / 2], index, request, queries, NULL);
        if (fraction < least || fraction > most)
            fail_msg("%s, data %d, %lld queries: the first pass took %.3f", kernel_cases[i / 2].name, (int)kind, (long long)request.queries,
                     fraction);
    }
    free(queries);
}

static st_index *make_index(data_kind kind, int32_t metric, int no_first_pass, int64_t batch) {
    st_random random;
    st_random_seed(&random, 4);
    st_index *index = open_index(metric, NULL, no_first_pass);
    void *vectors = random_vectors(&random, kind, ST_F32, ROWS, COLS);
    add(&random, index, ST_F32, ROWS, COLS, vectors, batch);
    free(vectors);
    return index;
}

static void test_the_pass_runs_only_where_it_prunes(void **state) {
    static const struct {
        data_kind kind;
        int32_t metric, no_first_pass;
        int64_t batch;
        double least, most;
    } cases[] = {{ORDINARY, ST_NEAREST_COSINE, 0, 1, 0.99, 1}, {OFFSET, ST_NEAREST_L2, 0, ROWS, 0.99, 1},
                 {OFFSET, ST_NEAREST_DOT, 0, ROWS, 0.99, 1},   {DRIFTING, ST_NEAREST_L2, 0, ROWS, 0.99, 1},
                 {DRIFTING, ST_NEAREST_L2, 0, 10, 0.9, 1},     {CLUMPS, ST_NEAREST_L2, 0, ROWS, 0, 0.05},
                 {ORDINARY, ST_NEAREST_L2, 1, ROWS, 0, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_index *index = make_index(cases[i].kind, cases[i].metric, cases[i].no_first_pass, cases[i].batch);
        expect_fraction(index, cases[i].kind, cases[i].least, cases[i].most);
        st_index_close(index);
    }
}

/* With coarse queries, the bound of these rows would be too loose. */
static void test_batches_of_long_rows_keep_the_pass(void **state) {
    enum { LONG_ROWS = 4000, LONG_COLS = 1536, QUERIES = 16 };
    st_nearest_request request;
    st_random random;
    (void)state;
    st_random_seed(&random, 5);
    st_index *index = open_index(ST_NEAREST_L2, NULL, 0);
    void *vectors = random_vectors(&random, ORDINARY, ST_F32, LONG_ROWS, LONG_COLS);
    void *queries = random_vectors(&random, ORDINARY, ST_F32, QUERIES, LONG_COLS);
    add(&random, index, ST_F32, LONG_ROWS, LONG_COLS, vectors, LONG_ROWS);
    st_nearest_request_init(&request, QUERIES, 0, LONG_COLS, 10);
    request.threads = 1;
    for (size_t i = 1; i < KERNELS; i++) /* the portable kernel has no panels */
        if (contexts[i] != NULL) assert_true(coded_fraction(contexts[i], index, request, queries, NULL) > 0.99);
    free(queries);
    free(vectors);
    st_index_close(index);
}

static void test_radius_search_uses_the_pass_unless_most_rows_match(void **state) {
    st_index *index = make_index(ORDINARY, ST_NEAREST_COSINE, 0, ROWS);
    const float query[COLS] = {1, -2, 3};
    st_nearest_request request;
    (void)state;
    st_nearest_request_init(&request, 1, 0, COLS, 0);
    assert_true(coded_fraction(NULL, index, request, query, &(double){0.35}) > 0.99);
    assert_true(coded_fraction(NULL, index, request, query, &(double){0}) < 0.01);
    st_index_close(index);
}

static void test_loading_uses_stored_codes_and_computes_none(void **state) {
    char folder[256], path[300], copy[300];
    (void)state;
    st_temporary_folder(folder);
    snprintf(path, sizeof path, "%s/plain.index", folder);
    snprintf(copy, sizeof copy, "%s/coded.index", folder);
    st_index *index = make_index(OFFSET, ST_NEAREST_L2, 1, ROWS);
    assert_int_equal(st_index_save(index, path), ST_OK);
    st_index_close(index);
    index = open_index(0, path, 0);
    expect_fraction(index, OFFSET, 0, 0);
    assert_int_equal(st_index_save(index, copy), ST_OK);
    expect_fraction(index, OFFSET, 0.99, 1);
    st_index_close(index);
    for (int no_first_pass = 0; no_first_pass < 2; no_first_pass++) {
        index = open_index(0, copy, no_first_pass);
        assert_non_null(index->state->spans[0].block->mapping);
        expect_fraction(index, OFFSET, no_first_pass ? 0 : 0.99, no_first_pass ? 0 : 1);
        st_index_close(index);
    }
    st_remove_folder(folder);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_row_passes_the_limit_of_its_own_value),
                                       cmocka_unit_test(test_the_bound_holds_at_the_limits_of_its_proof),
                                       cmocka_unit_test(test_results_are_unchanged_through_adds_removals_and_saves),
                                       cmocka_unit_test(test_the_pass_runs_only_where_it_prunes),
                                       cmocka_unit_test(test_batches_of_long_rows_keep_the_pass),
                                       cmocka_unit_test(test_radius_search_uses_the_pass_unless_most_rows_match),
                                       cmocka_unit_test(test_loading_uses_stored_codes_and_computes_none)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
