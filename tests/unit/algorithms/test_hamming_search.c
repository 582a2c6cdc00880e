/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_hamming_search.c - Hamming searches in panels and in place, with every instruction set, against one count of single bits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/resources.h"
#include "dirty_host.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "spiraltorch/context.h"
#include "spiraltorch/nearest.h"
#include "spiraltorch/trace.h"

static const char *const disabled[] = {"", "avx512", "avx2,neon"};
enum { CONTEXTS = sizeof disabled / sizeof *disabled, THREADS = 3 };
static st_context *contexts[CONTEXTS];
static st_random generator;

typedef enum layout { DENSE, REVERSED, SPACED, BY_COLUMN, LAYOUTS } layout;
typedef enum filter { NO_FILTER, SHARED_LIST, MASK, FILTERS } filter;
typedef enum path { PANELS, IN_PLACE } path;

typedef struct search_case {
    int64_t queries, rows, bytes, k;
    layout layout;
    filter filter;
    int32_t threads; /* 0 means 1 */
    int has_ties;    /* only three bits of a vector vary */
    path path;       /* that AVX2 and AVX-512 must take */
} search_case;

typedef struct matrix {
    st_guarded memory;
    uint8_t *first;
    int64_t stride, col_stride;
} matrix;

/* A case's arguments, and the reference's distances: queries x rows, with -1 where a filter excludes the row. */
typedef struct problem {
    search_case of;
    matrix queries, rows;
    st_nearest_request request;
    st_nearest_options options;
    int64_t *list, *distances;
    uint8_t *mask;
} problem;

static uint8_t *byte_at(const matrix *m, int64_t row, int64_t col) { return m->first + row * m->stride + col * m->col_stride; }

/* The matrix ends at an inaccessible page. */
static matrix random_matrix(const search_case *c, int64_t rows) {
    const int64_t pitch = c->bytes + (c->layout == SPACED ? 3 : 0);
    const size_t size = (size_t)((rows - 1) * pitch + c->bytes);
    matrix m = {.stride = pitch, .col_stride = 1};
    assert_int_equal(st_guarded_open(&m.memory, size), 0);
    m.first = st_guarded_place(&m.memory, size, 1);
    if (c->layout == REVERSED) m = (matrix){m.memory, m.first + (rows - 1) * pitch, -pitch, 1};
    if (c->layout == BY_COLUMN) m = (matrix){m.memory, m.first, 1, rows};
    for (int64_t row = 0; row < rows; row++) {
        for (int64_t col = 0; col < c->bytes; col++) *byte_at(&m, row, col) = c->has_ties ? 0 : (uint8_t)st_random_next(&generator);
        if (c->has_ties) *byte_at(&m, row, c->bytes - 1) = st_random_next(&generator) & 0x19;
    }
    return m;
}

static int64_t count_bits(const problem *p, int64_t query, int64_t row) {
    int64_t count = 0;
    for (int64_t col = 0; col < p->of.bytes; col++)
        for (int bit = 0; bit < 8; bit++) count += (*byte_at(&p->queries, query, col) ^ *byte_at(&p->rows, row, col)) >> bit & 1;
    return count;
}

/* The list has long runs of rows, and gaps. The mask leaves every fifth query so few rows that it takes no part in the scan. */
static int is_allowed(const search_case *c, int64_t query, int64_t row) {
    if (c->filter == SHARED_LIST) return row % 500 < 300 || row % 3 == 0;
    if (c->filter == MASK) return query % 5 == 1 ? row % 200 == 7 : (row + query) % 4 != 0;
    return 1;
}

/* Each query has its complement among the first rows, which overflows a counter that is too narrow. The last query is zero, like padding.
 */
static problem open_problem(search_case c) {
    problem p = {.of = c, .queries = random_matrix(&c, c.queries), .rows = random_matrix(&c, c.rows)};
    for (int64_t col = 0; col < c.bytes; col++) {
        *byte_at(&p.queries, c.queries - 1, col) = 0;
        for (int64_t i = 0; i < c.queries && i < c.rows; i++) *byte_at(&p.rows, i, col) = (uint8_t)~*byte_at(&p.queries, i, col);
    }

    int64_t listed = 0;
    p.list = malloc((size_t)c.rows * sizeof *p.list);
    p.distances = malloc((size_t)(c.queries * c.rows) * sizeof *p.distances);
    p.mask = malloc((size_t)(c.queries * c.rows));
    for (int64_t row = 0; row < c.rows; row++) {
        if (is_allowed(&c, 0, row)) p.list[listed++] = row;
        for (int64_t query = 0; query < c.queries; query++) {
            p.mask[query * c.rows + row] = (uint8_t)is_allowed(&c, query, row);
            p.distances[query * c.rows + row] = is_allowed(&c, query, row) ? count_bits(&p, query, row) : -1;
        }
    }

    st_nearest_request_init(&p.request, c.queries, c.rows, c.bytes, c.k);
    p.request.dtype = ST_U8;
    p.request.metric = ST_NEAREST_HAMMING;
    p.request.threads = c.threads > 0 ? c.threads : 1;
    p.request.query_stride = p.queries.stride;
    p.request.query_col_stride = p.queries.col_stride;
    p.request.row_stride = p.rows.stride;
    p.request.col_stride = p.rows.col_stride;
    p.request.search = c.filter == SHARED_LIST ? p.list : NULL;
    p.request.search_count = c.filter == SHARED_LIST ? listed : 0;
    p.options = (st_nearest_options){.struct_size = sizeof p.options, .search_mask = c.filter == MASK ? p.mask : NULL};
    return p;
}

static void close_problem(problem *p) {
    st_guarded_close(&p->queries.memory);
    st_guarded_close(&p->rows.memory);
    free(p->list);
    free(p->distances);
    free(p->mask);
}

static int compare_words(const void *a, const void *b) {
    const uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

static void check_ranking(const problem *p, const int64_t *indices, const double *values) {
    uint64_t *ranked = malloc((size_t)p->of.rows * sizeof *ranked);
    for (int64_t query = 0; query < p->of.queries; query++, indices += p->of.k, values += p->of.k) {
        const int64_t *distances = p->distances + query * p->of.rows;
        int64_t count = 0;
        for (int64_t row = 0; row < p->of.rows; row++)
            if (distances[row] >= 0) ranked[count++] = (uint64_t)distances[row] << 32 | (uint64_t)row;
        qsort(ranked, (size_t)count, sizeof *ranked, compare_words);
        for (int64_t i = 0; i < p->of.k; i++) {
            assert_int_equal(indices[i], i < count ? (int64_t)(ranked[i] & UINT32_MAX) : -1);
            assert_true(i >= count || values[i] == (double)(ranked[i] >> 32));
        }
    }
    free(ranked);
}

static void end_trace(st_context *context, const problem *p, const st_trace *trace) {
    st_trace_end();
    const st_isa isa = st_resources_of(context)->isa;
    const int has_panels = isa == ST_ISA_AVX2 || isa == ST_ISA_AVX512;
    assert_int_equal(strstr(trace->paths, "nearest/bit_panels") != NULL, has_panels && p->of.path == PANELS);
}

/* With block_rows, the rows are streamed, and the last block comes first. */
static void check_nearest(st_context *context, const problem *p, int64_t block_rows) {
    const size_t count = (size_t)(p->of.queries * p->of.k);
    int64_t *indices = malloc(count * sizeof *indices);
    double *values = malloc(count * sizeof *values);
    st_trace trace = {.struct_size = sizeof trace};
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    if (block_rows == 0) {
        assert_int_equal(st_nearest_with(context, &p->request, &p->options, p->queries.first, p->rows.first, indices, values), ST_OK);
    } else {
        st_nearest_search *search = NULL;
        assert_int_equal(st_nearest_open(context, &p->request, p->queries.first, &search), ST_OK);
        for (int64_t first = p->of.rows - block_rows; first >= 0; first -= block_rows)
            assert_int_equal(st_nearest_add(search, first, block_rows, byte_at(&p->rows, first, 0)), ST_OK);
        assert_int_equal(st_nearest_finish(search, indices, values), ST_OK);
        st_nearest_close(search);
    }
    end_trace(context, p, &trace);
    check_ranking(p, indices, values);
    free(indices);
    free(values);
}

static void check_within(st_context *context, const problem *p, double radius) {
    const size_t pairs = (size_t)(p->of.queries * p->of.rows);
    int64_t *counts = malloc((size_t)p->of.queries * sizeof *counts), *indices = malloc(pairs * sizeof *indices);
    double *values = malloc(pairs * sizeof *values);
    st_within *within = NULL;
    st_trace trace = {.struct_size = sizeof trace};
    assert_int_equal(st_trace_begin(&trace), ST_OK);
    assert_int_equal(st_within_open(context, &p->request, &p->options, p->queries.first, p->rows.first, radius, counts, &within), ST_OK);
    end_trace(context, p, &trace);
    assert_int_equal(st_within_write(within, indices, values), ST_OK);
    st_within_close(within);

    for (int64_t query = 0, at = 0; query < p->of.queries; query++) {
        const int64_t end = at + counts[query];
        for (int64_t row = 0; row < p->of.rows; row++) {
            const int64_t distance = p->distances[query * p->of.rows + row];
            if (distance < 0 || (double)distance > radius) continue;
            assert_true(at < end && indices[at] == row && values[at] == (double)distance);
            at++;
        }
        assert_int_equal(at, end);
    }
    free(counts);
    free(indices);
    free(values);
}

static void check_case(search_case c) {
    problem p = open_problem(c);
    const double radii[] = {-1, c.has_ties ? 1 : 4 * (double)c.bytes - 1.5, 1e9};
    for (int i = 0; i < CONTEXTS; i++) {
        check_nearest(contexts[i], &p, 0);
        for (size_t r = 0; r < sizeof radii / sizeof *radii; r++) check_within(contexts[i], &p, radii[r]);
    }
    close_problem(&p);
}

/* A byte lane holds the distance of 31 bytes, and rows are gathered in pieces of 1, 4, 8 or 16. The last panel is not full. */
static void test_widths_and_layouts(void **state) {
    static const int64_t widths[] = {1, 2, 3, 4, 7, 8, 15, 16, 17, 31, 32, 62, 63, 200};
    (void)state;
    for (size_t i = 0; i < sizeof widths / sizeof *widths; i++)
        for (layout order = DENSE; order < LAYOUTS; order++)
            check_case((search_case){.queries = 4 + order, .rows = 300 + 21 * order, .bytes = widths[i], .k = 10, .layout = order});
}

static void test_the_widest_rows_of_a_panel(void **state) {
    (void)state;
    check_case((search_case){.queries = 4, .rows = 130, .bytes = 4095, .k = 130});
    check_case((search_case){.queries = 4, .rows = 130, .bytes = 4096, .k = 130, .path = IN_PLACE});
}

static void test_few_queries_or_rows_stay_in_place(void **state) {
    (void)state;
    check_case((search_case){.queries = 3, .rows = 300, .bytes = 32, .k = 5, .path = IN_PLACE});
    check_case((search_case){.queries = 4, .rows = 300, .bytes = 32, .k = 5, .filter = MASK, .path = IN_PLACE});
    check_case((search_case){.queries = 4, .rows = 255, .bytes = 8, .k = 5, .path = IN_PLACE});
    check_case((search_case){.queries = 4, .rows = 256, .bytes = 8, .k = 5});
    check_case((search_case){.queries = 4, .rows = 31, .bytes = 200, .k = 5, .path = IN_PLACE});
    check_case((search_case){.queries = 4, .rows = 64, .bytes = 200, .k = 5});
}

/* A small k has a heap, and a larger one a shortlist. The rows are two full chunks and a short one. */
static void test_filters_threads_and_ties(void **state) {
    static const int64_t ks[] = {1, 3, 4, 60, 1000, 4200};
    (void)state;
    for (size_t i = 0; i < sizeof ks / sizeof *ks; i++) {
        for (int variant = 0; variant < 4 * FILTERS; variant++) {
            check_case((search_case){.queries = 7 + variant % 5,
                                     .rows = 4150,
                                     .bytes = i % 2 == 0 ? 20 : 5,
                                     .k = ks[i],
                                     .filter = (filter)(variant / 4),
                                     .threads = variant % 2 == 0 ? 1 : THREADS,
                                     .has_ties = variant / 2 % 2});
        }
    }
}

static void test_a_searcher_answers_several_groups(void **state) {
    (void)state;
    check_case((search_case){.queries = 1100, .rows = 260, .bytes = 2, .k = 6, .filter = MASK});
}

/* A thread that has finished its ranges of rows helps with those of others, which may be lower. */
static void test_ties_go_to_the_lowest_row_in_any_order(void **state) {
    (void)state;
    for (int64_t k = 2; k <= 20; k += 18) {
        problem p = open_problem((search_case){.queries = 6, .rows = 60000, .bytes = 1, .k = k, .threads = THREADS, .has_ties = 1});
        for (int i = 0; i < CONTEXTS; i++) {
            check_nearest(contexts[i], &p, 0);
            check_nearest(contexts[i], &p, 3000);
        }
        close_problem(&p);
    }
}

static int open_contexts(void **state) {
    (void)state;
    st_random_seed(&generator, 1);
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .host = &st_dirty_host, .threads = THREADS, .cpu_disable = disabled[i], .wgpu_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) return 1;
    }
    return 0;
}

static int close_contexts(void **state) {
    (void)state;
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(contexts[i]);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_widths_and_layouts),
        cmocka_unit_test(test_the_widest_rows_of_a_panel),
        cmocka_unit_test(test_few_queries_or_rows_stay_in_place),
        cmocka_unit_test(test_filters_threads_and_ties),
        cmocka_unit_test(test_a_searcher_answers_several_groups),
        cmocka_unit_test(test_ties_go_to_the_lowest_row_in_any_order),
    };
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
