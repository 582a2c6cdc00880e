/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_passes.c - counting passes: states, rows that change between passes, failing memory; rows in parts. Answers for whole rows are
 * rank_check's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "arranged_rows.h"
#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

enum { ROW = 20000 };

static uint32_t row[ROW];

static st_stream_options median_of_row(void) {
    return (st_stream_options){.struct_size = sizeof(st_stream_options), .dtype = ST_U32, .lo = ROW / 2, .hi = ROW / 2 + 3, .length = ROW};
}

static void fill_row(void) {
    for (uint32_t i = 0; i < ROW; i++) row[i] = i * 2654435761u;
}

static st_context *open_context(const st_host *host) {
    st_context *context = NULL;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .host = host};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static void test_states(void **state) {
    (void)state;
    st_context *context = open_context(NULL);
    st_passes *passes = NULL;
    st_stream_options options = median_of_row();
    int32_t more = -1;
    options.length = -1;
    assert_int_equal(st_passes_open(context, &options, 0, &passes), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "length"));
    options.length = ROW;
    assert_int_equal(st_passes_open(context, &options, -1, &passes), ST_E_ARGUMENT);
    assert_int_equal(st_passes_open(context, &options, 0, &passes), ST_OK);
    assert_int_equal(st_passes_push(passes, row, 1), ST_E_STATE);
    assert_int_equal(st_passes_finish(passes, NULL, NULL), ST_E_STATE);
    assert_int_equal(st_passes_next(passes, &more), ST_OK);
    assert_int_equal(more, 1);
    assert_int_equal(st_passes_push(passes, NULL, 1), ST_E_ARGUMENT);
    assert_int_equal(st_passes_push(passes, (char *)row + 1, 1), ST_E_ARGUMENT);
    assert_int_equal(st_passes_push(passes, row, -1), ST_E_ARGUMENT);
    assert_int_equal(st_passes_push(passes, row, ROW - 1), ST_OK);
    assert_int_equal(st_passes_push(passes, row, 2), ST_E_ARGUMENT);
    assert_int_equal(st_passes_next(passes, &more), ST_E_STATE); /* one element short */
    assert_non_null(strstr(st_last_message(), "19999"));
    assert_int_equal(st_passes_push(passes, row, 1), ST_E_STATE);
    st_passes_close(passes);

    options.hi = options.lo; /* nothing is wanted: nothing is read */
    assert_int_equal(st_passes_open(context, &options, 0, &passes), ST_OK);
    assert_int_equal(st_passes_next(passes, &more), ST_OK);
    assert_int_equal(more, 0);
    assert_int_equal(st_passes_next(passes, &more), ST_OK); /* asking again changes nothing */
    assert_int_equal(more, 0);
    assert_int_equal(st_passes_finish(passes, NULL, NULL), ST_OK);
    assert_int_equal(st_passes_finish(passes, NULL, NULL), ST_E_STATE);
    st_passes_close(passes);
    st_passes_close(NULL);
    st_context_destroy(context);
}

/* Runs all passes, with row[0] changed before the pass of that number; the status of the first failing call. */
static st_status run(st_context *context, int64_t candidates, int changed_pass, int *passes_done, int64_t indices[3]) {
    const st_stream_options options = median_of_row();
    st_passes *passes = NULL;
    int32_t more = 0;
    *passes_done = 0;
    st_status status = st_passes_open(context, &options, candidates, &passes);
    if (status == ST_OK) status = st_passes_next(passes, &more);
    while (status == ST_OK && more) {
        if (++*passes_done == changed_pass) memset(row, 0xff, sizeof row / 2);
        status = st_passes_push(passes, row, ROW);
        if (status == ST_OK) status = st_passes_next(passes, &more);
    }
    if (status == ST_OK) status = st_passes_finish(passes, NULL, indices);
    st_passes_close(passes);
    return status;
}

static void test_changed_rows(void **state) {
    (void)state;
    st_context *context = open_context(NULL);
    int64_t indices[3];
    int done;
    fill_row();
    assert_int_equal(run(context, 1, 0, &done, indices), ST_OK);
    assert_true(done > 2);
    const int needed = done;
    for (int pass = 2; pass <= needed; pass++) {
        fill_row();
        assert_int_equal(run(context, 1, pass, &done, indices), ST_E_STATE);
        assert_non_null(strstr(st_last_message(), "changed"));
    }
    /* With room for every element, one counting pass and one that gathers. */
    fill_row();
    assert_int_equal(run(context, ROW, 0, &done, indices), ST_OK);
    assert_int_equal(done, 2);
    st_context_destroy(context);
}

/* The window's ends lie far apart, and only one of them loses or gains an element after the first pass. */
static void test_one_changed_element(void **state) {
    (void)state;
    enum { COUNT = 200 };
    static const struct {
        int64_t candidates;
        uint32_t at, value;
        int fails_in_push;
    } changes[] = {{1, 0, 1U << 30, 0}, {1, COUNT - 1, 1U << 30, 0}, {COUNT, COUNT, 1U << 30, 1}, {COUNT, 0, UINT32_MAX, 0}};
    st_context *context = open_context(NULL);
    const st_stream_options options = {.struct_size = sizeof options, .dtype = ST_U32, .lo = 50, .hi = 150, .length = COUNT + 1};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        st_passes *passes = NULL;
        int32_t more;
        for (uint32_t j = 0; j < COUNT; j++) row[j] = j < COUNT / 2 ? j : 1U << 31 | j;
        row[COUNT] = UINT32_MAX;
        assert_int_equal(st_passes_open(context, &options, changes[i].candidates, &passes), ST_OK);
        assert_int_equal(st_passes_next(passes, &more), ST_OK);
        assert_int_equal(st_passes_push(passes, row, COUNT + 1), ST_OK);
        assert_int_equal(st_passes_next(passes, &more), ST_OK);
        row[changes[i].at] = changes[i].value;
        assert_int_equal(st_passes_push(passes, row, COUNT + 1), changes[i].fails_in_push ? ST_E_STATE : ST_OK);
        if (!changes[i].fails_in_push) assert_int_equal(st_passes_next(passes, &more), ST_E_STATE);
        assert_non_null(strstr(st_last_message(), "changed"));
        st_passes_close(passes);
    }
    st_context_destroy(context);
}

static void test_nan_and_equal_rows(void **state) {
    (void)state;
    st_context *context = open_context(NULL);
    float floats[100] = {0};
    st_passes *passes = NULL;
    int32_t more = 0;
    int64_t indices[2] = {-1, -1};
    st_stream_options options = {.struct_size = sizeof options, .dtype = ST_F32, .nan_rule = ST_NAN_ERROR, .lo = 70, .hi = 72, .length = 100};
    /* All equal: no digit tells them apart, and the window is a matter of order alone. */
    assert_int_equal(st_passes_open(context, &options, 1, &passes), ST_OK);
    for (assert_int_equal(st_passes_next(passes, &more), ST_OK); more; assert_int_equal(st_passes_next(passes, &more), ST_OK))
        assert_int_equal(st_passes_push(passes, floats, 100), ST_OK);
    assert_int_equal(st_passes_finish(passes, NULL, indices), ST_OK);
    assert_int_equal(indices[0], 70);
    assert_int_equal(indices[1], 71);
    st_passes_close(passes);

    const uint32_t nan = 0xffc00001u;
    memcpy(&floats[42], &nan, sizeof nan);
    assert_int_equal(st_passes_open(context, &options, 1, &passes), ST_OK);
    assert_int_equal(st_passes_next(passes, &more), ST_OK);
    assert_int_equal(st_passes_push(passes, floats, 40), ST_OK);
    assert_int_equal(st_passes_push(passes, floats + 40, 60), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "element 42"));
    st_passes_close(passes);
    st_context_destroy(context);
}

static void test_failing_memory(void **state) {
    (void)state;
    int64_t indices[3];
    int done, refused = 0;
    fill_row();
    for (int64_t n = 1;; n++) {
        st_failing_host failing;
        st_failing_host_open(&failing, n);
        st_context *context = open_context(&failing.host);
        const st_status status = context == NULL ? ST_E_MEMORY : run(context, 1, 0, &done, indices);
        st_context_destroy(context);
        assert_true(st_failing_host_close(&failing));
        if (status == ST_OK) break;
        assert_int_equal(status, ST_E_MEMORY);
        refused++;
    }
    assert_true(refused >= 3);
}

enum { MOST_PARTS = 5, MOST = 3000 };

/* Parts of a row, which go through the passes side by side. */
struct parts {
    int32_t count;
    int64_t first[MOST_PARTS + 1]; /* part p has elements [first[p], first[p + 1]) */
    st_passes *passes[MOST_PARTS];
};

/* Replaces the counts of all parts by their sums. */
static void sum_counts(struct parts *parts) {
    uint64_t *counts[MOST_PARTS];
    int64_t length = 0;
    for (int32_t part = 0; part < parts->count; part++) {
        const int64_t before = length;
        assert_int_equal(st_passes_counts(parts->passes[part], &counts[part], &length), ST_OK);
        assert_true(length <= 4352 && (part == 0 || length == before));
    }
    for (int64_t i = 0; i < length; i++) {
        uint64_t sum = 0;
        for (int32_t part = 0; part < parts->count; part++) sum += counts[part][i];
        for (int32_t part = 0; part < parts->count; part++) counts[part][i] = sum;
    }
}

/* Runs the passes of all parts, and merges what they found into the window; returns in how many passes elements were pushed. */
static int run_parts(st_context *context, const st_stream_options *options, struct parts *parts, int64_t candidates, const char *elements,
                     void *values, int64_t *indices) {
    static uint64_t found[MOST_PARTS][MOST], merged[MOST];
    static int64_t found_indices[MOST_PARTS][MOST], merged_indices[MOST], widths[MOST_PARTS];
    const void *part_values[MOST_PARTS];
    const int64_t *part_indices[MOST_PARTS];
    const int64_t size = st_dtype_size(options->dtype);
    int32_t more = 0;
    int read = 0;
    for (int32_t part = 0; part < parts->count; part++) {
        const int64_t first = parts->first[part], count = parts->first[part + 1] - first;
        assert_int_equal(st_passes_open_part(context, options, part, parts->count, first, count, candidates, &parts->passes[part]), ST_OK);
        assert_int_equal(st_passes_next(parts->passes[part], &more), ST_OK);
    }
    while (more) {
        read += more == ST_PASS_ELEMENTS;
        for (int32_t part = 0; part < parts->count && more == ST_PASS_ELEMENTS; part++)
            assert_int_equal(st_passes_push(parts->passes[part], elements + parts->first[part] * size, parts->first[part + 1] - parts->first[part]),
                             ST_OK);
        sum_counts(parts);
        for (int32_t part = 0; part < parts->count; part++) assert_int_equal(st_passes_next(parts->passes[part], &more), ST_OK);
    }
    int64_t before = 0, total = 0;
    for (int32_t part = 0; part < parts->count; part++) {
        assert_int_equal(st_passes_candidates(parts->passes[part], &widths[part], &before, found[part], found_indices[part]), ST_OK);
        total += widths[part];
        part_values[part] = found[part];
        part_indices[part] = found_indices[part];
        st_passes_close(parts->passes[part]);
    }
    const int64_t width = options->hi - options->lo;
    assert_true(total >= width && total <= width + candidates);
    const st_merge_request request = {.struct_size = sizeof request, .dtype = options->dtype, .descending = options->descending,
                                      .nan_rule = options->nan_rule, .parts = parts->count, .k = options->hi - before, .widths = widths,
                                      .values = part_values, .indices = part_indices};
    assert_int_equal(st_rank_merge(context, &request, merged, merged_indices), ST_OK);
    memcpy(values, (char *)merged + (options->lo - before) * size, (size_t)(width * size));
    memcpy(indices, merged_indices + (options->lo - before), (size_t)width * sizeof *indices);
    return read;
}

static void test_parts(void **state) {
    (void)state;
    static uint64_t elements[MOST], values[MOST], whole_values[MOST];
    static int64_t indices[MOST], whole_indices[MOST];
    st_context *context = open_context(NULL);
    st_random rng;
    st_random_seed(&rng, 173205);
    for (int round = 0; round < 800; round++) {
        const int64_t count = st_random_between(&rng, 1, st_random_chance(&rng, 1, 2) ? 20 : MOST), lo = st_random_between(&rng, 0, count - 1);
        const int64_t hi = st_random_between(&rng, lo, st_random_chance(&rng, 1, 2) ? count : lo + 1);
        const st_stream_options options = {.struct_size = sizeof options, .dtype = (st_dtype)st_random_between(&rng, ST_F32, ST_U64),
                                           .descending = (int32_t)st_random_below(&rng, 2), .nan_rule = (int32_t)st_random_below(&rng, 3),
                                           .lo = lo, .hi = hi, .length = count};
        struct parts parts = {.count = (int32_t)st_random_between(&rng, 1, MOST_PARTS)};
        (round % 2 == 0 ? st_random_fill_any : st_random_arrange)(&rng, options.dtype, elements, (size_t)count);
        for (int32_t part = 1; part <= parts.count; part++)
            parts.first[part] = part == parts.count ? count : st_random_between(&rng, parts.first[part - 1], count);
        const int read = run_parts(context, &options, &parts, st_random_chance(&rng, 1, 2) ? 1 : 100, (char *)elements, values, indices);
        assert_true(read <= 7);

        st_rank_request request;
        st_rank_request_init(&request, ST_WINDOW, 1, count, 0);
        request.dtype = options.dtype;
        request.descending = options.descending;
        request.nan_rule = options.nan_rule;
        request.lo = lo;
        request.hi = hi;
        const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = whole_values, .indices = whole_indices};
        assert_int_equal(st_rank(context, &request, &buffers), ST_OK);
        assert_memory_equal(indices, whole_indices, (size_t)(hi - lo) * sizeof *indices);
        assert_memory_equal(values, whole_values, (size_t)((hi - lo) * st_dtype_size(options.dtype)));
    }
    st_context_destroy(context);
}

/* Bits that all keys have in common are not counted, in a whole row as in parts. */
static void test_few_passes(void **state) {
    (void)state;
    static double elements[MOST];
    st_context *context = open_context(NULL);
    const st_stream_options options = {.struct_size = sizeof options, .dtype = ST_F64, .lo = MOST / 2, .hi = MOST / 2 + 1, .length = MOST};
    for (int32_t count = 1; count <= 2; count++) {
        struct parts parts = {.count = count, .first = {0, count == 1 ? MOST : 1000, MOST}};
        double median;
        int64_t index;
        for (int i = 0; i < MOST; i++) elements[i] = -0.1;
        assert_int_equal(run_parts(context, &options, &parts, 1, (char *)elements, &median, &index), 3);
        assert_true(median == -0.1 && index == MOST / 2);
        for (int i = 0; i < MOST; i++) elements[i] = i % 1000 * 4001;
        assert_true(run_parts(context, &options, &parts, 1, (char *)elements, &median, &index) <= 4);
        assert_true(median == 500 * 4001 && index == 500);
    }
    st_context_destroy(context);
}

/* What a part alone can do wrong. */
static void test_part_states(void **state) {
    (void)state;
    st_context *context = open_context(NULL);
    const st_stream_options options = median_of_row();
    st_passes *passes = NULL;
    uint64_t *counts;
    int64_t length, before;
    int32_t more;
    assert_int_equal(st_passes_open_part(context, &options, 0, 0, 0, 5, 0, &passes), ST_E_ARGUMENT);
    assert_int_equal(st_passes_open_part(context, &options, 2, 2, 0, 5, 0, &passes), ST_E_ARGUMENT);
    assert_int_equal(st_passes_open_part(context, &options, 0, 2, -1, 5, 0, &passes), ST_E_ARGUMENT);
    assert_int_equal(st_passes_open_part(context, &options, 0, 2, 0, ROW + 1, 0, &passes), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "count is 20001"));
    assert_int_equal(st_passes_open_part(context, &options, 0, 2, 0, 5, 0, &passes), ST_OK);
    assert_int_equal(st_passes_counts(passes, &counts, &length), ST_E_STATE);
    assert_int_equal(st_passes_candidates(passes, &length, &before, NULL, NULL), ST_E_STATE);
    assert_int_equal(st_passes_next(passes, &more), ST_OK);
    assert_int_equal(more, ST_PASS_ELEMENTS);
    assert_int_equal(st_passes_push(passes, row, 6), ST_E_ARGUMENT);
    assert_int_equal(st_passes_push(passes, row, 5), ST_OK);
    assert_int_equal(st_passes_counts(passes, NULL, &length), ST_E_ARGUMENT);
    assert_int_equal(st_passes_counts(passes, &counts, &length), ST_OK);
    assert_int_equal(st_passes_next(passes, &more), ST_E_STATE); /* nothing was summed: 5 of 20000 elements were counted */
    st_passes_close(passes);
    assert_int_equal(st_passes_open_part(context, &options, 0, 2, 0, 5, 0, &passes), ST_OK);
    assert_int_equal(st_passes_next(passes, &more), ST_OK);
    assert_int_equal(st_passes_push(passes, NULL, 0), ST_OK);
    assert_int_equal(st_passes_push(passes, row, 4), ST_OK);
    assert_int_equal(st_passes_counts(passes, &counts, &length), ST_E_STATE); /* one element short */
    st_passes_close(passes);
    st_context_destroy(context);
}

/* Equal elements need a round in which the parts share their numbers of ties. */
static void test_ties_that_were_not_summed(void **state) {
    (void)state;
    static const uint32_t zeros[10];
    const st_stream_options options = {.struct_size = sizeof options, .dtype = ST_U32, .lo = 12, .hi = 13, .length = 20};
    st_context *context = open_context(NULL);
    struct parts parts = {.count = 2};
    int32_t more = 0;
    for (int32_t part = 0; part < 2; part++) {
        assert_int_equal(st_passes_open_part(context, &options, part, 2, 10 * part, 10, 1, &parts.passes[part]), ST_OK);
        assert_int_equal(st_passes_next(parts.passes[part], &more), ST_OK);
    }
    while (more == ST_PASS_ELEMENTS) {
        for (int32_t part = 0; part < 2; part++) assert_int_equal(st_passes_push(parts.passes[part], zeros, 10), ST_OK);
        sum_counts(&parts);
        for (int32_t part = 0; part < 2; part++) assert_int_equal(st_passes_next(parts.passes[part], &more), ST_OK);
    }
    assert_int_equal(more, ST_PASS_SUMS);
    for (int32_t part = 0; part < 2; part++) {
        assert_int_equal(st_passes_next(parts.passes[part], &more), ST_E_STATE);
        st_passes_close(parts.passes[part]);
    }
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_states), cmocka_unit_test(test_changed_rows),
                                       cmocka_unit_test(test_nan_and_equal_rows), cmocka_unit_test(test_failing_memory),
                                       cmocka_unit_test(test_parts), cmocka_unit_test(test_few_passes),
                                       cmocka_unit_test(test_part_states), cmocka_unit_test(test_one_changed_element),
                                       cmocka_unit_test(test_ties_that_were_not_summed)};
    return cmocka_run_group_tests_name("unit_passes", tests, NULL, NULL);
}
