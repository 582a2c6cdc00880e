/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_run_rank.c - whole executions on the CPU, split and not, against the reference: outputs and workspace are
 * exactly as large as stated, between guard pages, and begin where only their element's alignment allows.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "arranged_rows.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/pool.h"
#include "cpu/cpu_backend.h"
#include "cpu/run.h"
#include "cpu/argmax/run_argmax.h"
#include "cpu/select.h"
#include "expected_ranks.h"
#include "guard_pages.h"
#include "random_elements.h"
#include "rank/reference.h"
#include "sanitized.h"

enum { MOST_ROWS = 7, MOST_COLS = 6000, MOST_LIST = 10, MOST_THREADS = 4 };
enum { MANY_ROWS = 700, LONG_COLS = 300000, MOST_BYTES = LONG_COLS * 3 * 8 * 2 };

static st_guarded input_pages, values_pages, indices_pages, workspace_pages;
static st_random rng;
static st_processor processor;
static st_host host;
static st_pool *pool;
static char *expected_values, *expected_indices;

/* One execution, whole: the request, its Choice, and the sizes of what it may write. */
struct scene {
    st_rank_request request;
    st_choice choice;
    st_rank_buffers buffers;
    int64_t row_list[MOST_LIST], lengths[MANY_ROWS];
    int64_t width;
    size_t value_bytes, index_bytes; /* extents of the outputs */
    st_data data;
    st_isa isa;
};

static void complain(const struct scene *scene, const char *what) {
    const st_rank_request *request = &scene->request;
    print_message("%s: cpu/%s/%s%s kind %d %s rule %d order %d outputs %d, %lld x %lld, k %lld, [%lld, %lld) %s, "
                  "strides %lld %lld, "
                  "threads %d, wg %d, %s%s%s\n",
                  what, st_isa_name(scene->isa), st_cpu_family_name(st_cpu_family_of(&scene->choice)),
                  st_cpu_pieces(request, &scene->choice) > 1 ? "-split" : "", request->kind, st_dtype_name(request->dtype),
                  request->nan_rule, request->order, request->outputs, (long long)request->rows,
                  (long long)request->cols, (long long)request->k, (long long)request->lo, (long long)request->hi,
                  request->descending ? "descending" : "ascending", (long long)request->row_stride,
                  (long long)request->col_stride, request->threads, scene->choice.wg, st_data_name(scene->data),
                  scene->buffers.row_list != NULL ? ", row list" : "",
                  scene->buffers.lengths != NULL ? ", ragged" : "");
    fail();
}

static void choose_request(struct scene *scene) {
    st_rank_request *request = &scene->request;
    const int long_rows = st_random_chance(&rng, 1, 5); /* only those can be split */
    *request = (st_rank_request){.struct_size = sizeof *request,
                                 .kind = (int32_t)st_random_between(&rng, ST_TOPK, ST_WINDOW),
                                 .dtype = (st_dtype)st_random_between(&rng, ST_F32, ST_U64),
                                 .index_dtype = st_random_chance(&rng, 1, 2) ? ST_I32 : ST_I64,
                                 .nan_rule = (int32_t)st_random_below(&rng, 4),
                                 .order = (int32_t)st_random_below(&rng, 2),
                                 .outputs = (int32_t)st_random_between(&rng, 1, 3),
                                 .threads = (int32_t)st_random_between(&rng, 1, MOST_THREADS)};
    request->rows = st_random_between(&rng, 1, long_rows ? 2 : MOST_ROWS);
    request->cols = long_rows ? st_random_between(&rng, 1024, MOST_COLS) : st_random_between(&rng, 1, 150);
    request->k = st_random_between(&rng, 1, st_random_chance(&rng, 2, 3) && request->cols > 20 ? 20 : request->cols);
    request->lo = st_random_between(&rng, 0, request->cols - 1);
    request->hi = st_random_between(&rng, request->lo, request->cols);
    if (st_random_chance(&rng, 1, 2) && request->lo + 8 < request->hi) request->hi = request->lo + 8;
    request->descending = request->kind == ST_WINDOW && st_random_chance(&rng, 1, 2);
    scene->width = request->kind == ST_WINDOW ? request->hi - request->lo : request->k;
}

static void choose_choice(struct scene *scene) {
    static const int32_t homes[][2] = {{ST_MK_SHARED, ST_MKD_FILTER},   {ST_MK_SHARED, ST_MKD_HEAP}, {ST_MK_WARP, ST_MKD_AUTO},
                                       {ST_MK_BITONIC, ST_MKD_BITONIC}, {ST_MK_RADIX, ST_MKD_AUTO}};
    const size_t home = st_random_below(&rng, sizeof homes / sizeof homes[0]);
    scene->choice = (st_choice){.mk = homes[home][0],
                                .mkd = homes[home][1],
                                .use_2ce = (int32_t)st_random_below(&rng, 2),
                                .wg = (int32_t)st_random_between(&rng, 1, 5),
                                .kl = (int32_t)st_random_between(&rng, 1, 4),
                                .tile = 64 << st_random_below(&rng, 8),
                                .ctile = 64 << st_random_below(&rng, 6),
                                .midk = (int32_t)st_random_below(&rng, 3),
                                .bottomk = (int32_t)st_random_below(&rng, 3)};
}

/* Strides of either sign, 0, and overlapping ones. */
static void choose_strides(st_rank_request *request) {
    static const int64_t col_strides[] = {1, 1, 1, 1, 2, 3, -1, -2, 0};
    request->col_stride = col_strides[st_random_below(&rng, sizeof col_strides / sizeof col_strides[0])];
    const int64_t packed = request->cols * (request->col_stride < 0 ? -request->col_stride : request->col_stride);
    switch (st_random_below(&rng, 5)) {
        case 0: request->row_stride = packed + st_random_between(&rng, 0, 5); break;
        case 1: request->row_stride = -packed; break;
        case 2: request->row_stride = 0; break;
        case 3: request->row_stride = 1; break;
        default: request->row_stride = packed; break;
    }
}

typedef void filler(const struct scene *scene, char *elements, size_t count);

static void fill_plainly(const struct scene *scene, char *elements, size_t count) {
    st_random_fill(&rng, scene->request.dtype, scene->data, elements, count);
}

static void fill_arranged(const struct scene *scene, char *elements, size_t count) {
    st_random_arrange(&rng, scene->request.dtype, elements, count);
}

/* The input is laid out so that exactly the bytes that the strides reach exist. */
static void place_input(struct scene *scene, filler *fill) {
    const st_rank_request *request = &scene->request;
    const size_t size = (size_t)st_dtype_size(request->dtype);
    const int64_t row_reach = (request->rows - 1) * request->row_stride,
                  col_reach = (request->cols - 1) * request->col_stride;
    const int64_t lowest = (row_reach < 0 ? row_reach : 0) + (col_reach < 0 ? col_reach : 0);
    const int64_t highest = (row_reach > 0 ? row_reach : 0) + (col_reach > 0 ? col_reach : 0);
    const size_t bytes = (size_t)(highest - lowest + 1) * size;
    scene->data = (st_data)st_random_below(&rng, ST_DATA_COUNT);
    st_guarded_seal(&input_pages, 0);
    char *place = st_guarded_place(&input_pages, bytes, st_random_chance(&rng, 1, 2));
    fill(scene, place, bytes / size);
    st_guarded_seal(&input_pages, 1); /* an execution that writes to its input ends here */
    scene->buffers = (st_rank_buffers){.struct_size = sizeof scene->buffers, .input = place - lowest * (int64_t)size};
    scene->buffers.row_list_count = request->rows;
}

static void choose_lists(struct scene *scene) {
    const st_rank_request *request = &scene->request;
    if (st_random_chance(&rng, 1, 4)) {
        scene->buffers.row_list_count = st_random_between(&rng, 0, request->cols > 1000 ? 3 : MOST_LIST);
        for (int i = 0; i < MOST_LIST; i++) scene->row_list[i] = st_random_between(&rng, 0, request->rows - 1);
        scene->buffers.row_list = scene->row_list;
    }
    if (st_random_chance(&rng, 1, 3)) {
        for (int64_t row = 0; row < request->rows; row++)
            scene->lengths[row] = st_random_between(&rng, 0, request->cols);
        scene->buffers.lengths = scene->lengths;
    }
}

static size_t extent_of(int64_t rows, int64_t stride, int64_t width, size_t size) {
    return rows == 0 || width == 0 ? 0 : (size_t)((rows - 1) * stride + width) * size;
}

static void place_outputs(struct scene *scene) {
    const st_rank_request *request = &scene->request;
    st_rank_buffers *buffers = &scene->buffers;
    const int at_end = st_random_chance(&rng, 3, 4);
    buffers->values_stride = scene->width + (st_random_chance(&rng, 1, 4) ? 3 : 0);
    buffers->indices_stride = scene->width + (st_random_chance(&rng, 1, 4) ? 1 : 0);
    scene->value_bytes =
        extent_of(buffers->row_list_count, buffers->values_stride, scene->width, (size_t)st_dtype_size(request->dtype));
    scene->index_bytes = extent_of(buffers->row_list_count, buffers->indices_stride, scene->width,
                                   request->index_dtype == ST_I32 ? 4 : 8);
    if (request->outputs & ST_OUT_VALUES) buffers->values = st_guarded_place(&values_pages, scene->value_bytes, at_end);
    if (request->outputs & ST_OUT_INDICES)
        buffers->indices = st_guarded_place(&indices_pages, scene->index_bytes, at_end);
    buffers->workspace_size = st_cpu_run_bytes(request, &scene->choice);
    if (buffers->workspace_size > workspace_pages.size) complain(scene, "workspace is larger than any formula says");
    assert_int_equal(buffers->workspace_size % 64, 0); /* so it is aligned to 64 at either end of its pages */
    buffers->workspace = st_guarded_place(&workspace_pages, (size_t)buffers->workspace_size, at_end);
}

/* What the reference writes, into memory that starts as the canary too, so that gaps between rows are compared as well.
 */
static st_status run_reference(const struct scene *scene) {
    st_rank_buffers buffers = scene->buffers;
    memset(expected_values, 0xa5, scene->value_bytes);
    memset(expected_indices, 0xa5, scene->index_bytes);
    buffers.values = expected_values;
    buffers.indices = expected_indices;
    if (scene->request.cols > 100) return st_expected_rank(&scene->request, &buffers);
    return st_reference_rank(&host, &scene->request, &buffers);
}

static st_status check(struct scene *scene, const st_cpu_kernels *table) {
    const st_backend_services services = {sizeof services, &host, pool, scene->request.threads};
    char message[256];
    const st_status expected = run_reference(scene);
    snprintf(message, sizeof message, "%s", expected == ST_OK ? "" : st_last_message());
    const st_status status = st_cpu_run(table, &scene->request, &scene->choice, &scene->buffers, &services);
    if (status != expected) complain(scene, "status");
    if (status != ST_OK && strcmp(message, st_last_message()) != 0) complain(scene, "message");
    const st_rank_buffers *buffers = &scene->buffers;
    if (buffers->values != NULL) {
        if (!st_guarded_intact(&values_pages, buffers->values, scene->value_bytes)) complain(scene, "values overrun");
        if (status == ST_OK && memcmp(buffers->values, expected_values, scene->value_bytes) != 0)
            complain(scene, "values");
    }
    if (buffers->indices != NULL) {
        if (!st_guarded_intact(&indices_pages, buffers->indices, scene->index_bytes))
            complain(scene, "indices overrun");
        if (status == ST_OK && memcmp(buffers->indices, expected_indices, scene->index_bytes) != 0)
            complain(scene, "indices");
    }
    if (!st_guarded_intact(&workspace_pages, buffers->workspace, (size_t)buffers->workspace_size))
        complain(scene, "workspace overrun");
    return status;
}

/* Skips the test if its instruction set is missing. */
static st_isa fill_table(void **state, st_cpu_kernels *table) {
    const st_isa isa = (st_isa)(intptr_t)*state;
    if (!(processor.isas & (1u << isa))) {
        print_message("skipped: this CPU, or this build, has no %s\n", st_isa_name(isa));
        skip();
    }
    st_cpu_kernels_fill(processor.isas & ((2u << isa) - 1), table);
    return isa;
}

static void test_random_executions(void **state) {
    static struct scene scene;
    st_cpu_kernels table;
    const st_isa isa = fill_table(state, &table);
    scene.isa = isa;
    int splits = 0, errors = 0;
    for (int round = 0; round < 2500 / ST_SLOWER; round++) {
        choose_request(&scene);
        choose_choice(&scene);
        choose_strides(&scene.request);
        place_input(&scene, round % 2 == 0 ? fill_plainly : fill_arranged);
        choose_lists(&scene);
        place_outputs(&scene);
        assert_int_equal(table.isa, isa);
        splits += st_cpu_pieces(&scene.request, &scene.choice) > 1 && scene.request.cols > 1024;
        errors += check(&scene, &table) == ST_E_NAN;
    }
    assert_true(splits > 50 / ST_SLOWER); /* the paths that the rounds are for were taken */
    assert_true(errors > (ST_SLOWER > 1 ? 0 : 20));
}

/* A number from 1 to 2^bits, with every magnitude equally likely. */
static int64_t any_magnitude(uint64_t bits) { return st_random_between(&rng, 1, (int64_t)1 << st_random_below(&rng, bits + 1)); }

/* Overwrites a few elements with other data, so that a lone NaN or extreme value can be anywhere. */
static void fill_with_outliers(const struct scene *scene, char *elements, size_t count) {
    const st_dtype dtype = scene->request.dtype;
    fill_plainly(scene, elements, count);
    for (uint64_t left = st_random_below(&rng, 4); left > 0; left--) {
        char *element = elements + st_random_below(&rng, count) * (size_t)st_dtype_size(dtype);
        st_random_fill(&rng, dtype, (st_data)st_random_below(&rng, ST_DATA_COUNT), element, 1);
    }
}

/* Rows of every length up to several spans, and adjacent rows up to several tiles. */
static void test_argmax(void **state) {
    static struct scene scene;
    st_cpu_kernels table;
    st_rank_request *request = &scene.request;
    scene.isa = fill_table(state, &table);
    for (int round = 0; round < 1200 / ST_SLOWER; round++) {
        choose_request(&scene);
        choose_choice(&scene);
        scene.choice.mk = ST_MK_WARP;
        request->kind = st_random_chance(&rng, 1, 2) ? ST_TOPK : ST_BOTTOMK;
        request->k = scene.width = 1;
        request->cols = round % 32 == 0 ? st_random_between(&rng, 1, 70000 / st_dtype_size(request->dtype)) : any_magnitude(11);
        const int64_t most_rows = 4096 / request->cols + 1, rows = any_magnitude(12);
        request->rows = rows < most_rows ? rows : most_rows;
        choose_strides(request);
        if (st_random_chance(&rng, 1, 3)) {
            request->row_stride = 1;
            const int64_t strides[] = {request->rows, request->rows, -request->rows, request->rows + 1};
            request->col_stride = strides[st_random_below(&rng, 4)];
        }
        assert_true(st_cpu_uses_argmax(request, &scene.choice));
        place_input(&scene, round % 3 == 0 ? fill_arranged : fill_with_outliers);
        place_outputs(&scene);
        check(&scene, &table);
    }
}

/*
 * Clusters of elements that differ only in some low bits. If the clusters are far apart, 64-bit keys tie once they are packed with their
 * indices.
 */
static void fill_with_clusters(const struct scene *scene, char *elements, size_t count) {
    const size_t size = (size_t)st_dtype_size(scene->request.dtype), clusters = (size_t)any_magnitude(8);
    const uint64_t noise = (uint64_t)any_magnitude(16);
    fill_with_outliers(scene, elements, count);
    if (size < 8) return;
    for (size_t i = count; i-- > 0;) {
        uint64_t bits;
        memcpy(&bits, elements + st_random_below(&rng, clusters < count ? clusters : count) * size, size);
        bits ^= st_random_below(&rng, noise);
        memcpy(elements + i * size, &bits, size);
    }
}

/* Windows that are a large part of the row, so that most of the work is sorting. Half of them have 64-bit elements. */
static void test_large_windows(void **state) {
    static const st_dtype wide[] = {ST_F64, ST_I64, ST_U64};
    static struct scene scene;
    st_cpu_kernels table;
    st_rank_request *request = &scene.request;
    scene.isa = fill_table(state, &table);
    for (int round = 0; round < 800 / ST_SLOWER; round++) {
        choose_request(&scene);
        choose_choice(&scene);
        if (st_random_chance(&rng, 1, 2)) request->dtype = wide[st_random_below(&rng, 3)];
        if (scene.choice.mk == ST_MK_BITONIC) scene.choice.mk = ST_MK_WARP; /* it sorts by itself */
        request->rows = 1;
        request->cols = st_random_between(&rng, 10, st_random_chance(&rng, 1, 3) ? 300 : 3000);
        request->hi = request->k = st_random_chance(&rng, 1, 4) ? request->cols : st_random_between(&rng, 5, request->cols);
        request->lo = st_random_between(&rng, 0, request->hi - 1);
        scene.width = request->kind == ST_WINDOW ? request->hi - request->lo : request->k;
        choose_strides(request);
        place_input(&scene, round % 3 == 0 ? fill_with_clusters : round % 3 == 1 ? fill_with_outliers : fill_arranged);
        place_outputs(&scene);
        check(&scene, &table);
    }
}

/* From 1 to max, of any magnitude, and often next to a power of two. */
static int64_t any_size(int64_t max) { return st_random_size(&rng, (int64_t)st_random_magnitude(&rng, (uint64_t)max)); }

/* A request for packed rows, and often the Choice that a call would get. */
static void choose_shape(struct scene *scene, int64_t rows, int64_t cols) {
    st_rank_request *request = &scene->request;
    choose_request(scene);
    if (request->nan_rule == ST_NAN_ERROR && st_random_chance(&rng, 3, 4)) request->nan_rule = ST_NAN_LAST;
    if (st_random_chance(&rng, 1, 3)) request->dtype = st_random_chance(&rng, 1, 2) ? ST_F32 : ST_F64;
    if (st_random_chance(&rng, 1, 4)) request->threads = (int32_t)any_size(40);
    request->rows = rows;
    request->row_stride = request->cols = cols;
    request->col_stride = 1;
    request->k = any_size(cols > 160 && st_random_chance(&rng, 1, 2) ? 160 : cols);
    if (st_random_chance(&rng, 1, 8)) request->k = st_random_size(&rng, cols);
    request->lo = any_size(cols - request->k + 1) - 1;
    if (st_random_chance(&rng, 1, 4)) request->lo = cols - request->k - request->lo;
    request->hi = request->lo + request->k;
    scene->width = request->k;
    choose_choice(scene);
    if (st_random_chance(&rng, 1, 2)) scene->choice.mk = ST_MK_WARP;
    if (st_random_chance(&rng, 1, 2)) scene->choice.ctile = 2048 << st_random_below(&rng, 6);
    if (st_random_chance(&rng, 1, 3)) st_cpu_fallback(request, &(st_device_caps){.lanes = 8, .max_workgroup = 64}, &scene->choice);
}

/* Runs of rows that are alike, or equal but for one element. What a run suggests about the next one is wrong. */
static void fill_in_runs(const struct scene *scene, char *elements, size_t count) {
    const size_t size = (size_t)st_dtype_size(scene->request.dtype), cols = (size_t)scene->request.cols;
    for (size_t first = 0, length; first < count; first += length) {
        char *const run = elements + first * size;
        const int repeats = st_random_chance(&rng, 1, 3);
        length = st_min(cols * (size_t)st_random_between(&rng, 1, scene->request.rows), count - first);
        fill_arranged(scene, run, repeats ? st_min(cols, length) : length);
        for (size_t at = cols; repeats && at + cols <= length; at += cols) {
            memcpy(run + at * size, run, cols * size);
            fill_plainly(scene, run + (at + st_random_below(&rng, cols)) * size, 1);
        }
        if (repeats) fill_plainly(scene, run + length / cols * cols * size, length % cols);
    }
}

/* Enough rows for batches, and for guesses from the earlier rows. */
static void test_many_rows(void **state) {
    static struct scene scene;
    st_cpu_kernels table;
    scene.isa = fill_table(state, &table);
    for (int round = 0; round < 800 / ST_SLOWER; round++) {
        const int64_t cols = st_random_size(&rng, 64 << st_random_below(&rng, 8));
        const int64_t most_rows = (round % 16 == 0 ? LONG_COLS : 40000) / cols;
        choose_shape(&scene, st_random_size(&rng, (int64_t)st_min((size_t)most_rows, cols < 100 ? 80 : MANY_ROWS)), cols);
        if (round % 8 == 1) choose_strides(&scene.request);
        place_input(&scene, fill_in_runs);
        if (round % 4 == 1) choose_lists(&scene);
        place_outputs(&scene);
        check(&scene, &table);
    }
}

/* Rows that are sampled, read in streams, and shared among threads. */
static void test_long_rows(void **state) {
    static struct scene scene;
    st_cpu_kernels table;
    scene.isa = fill_table(state, &table);
    for (int round = 0; round < 500 / ST_SLOWER; round++) {
        const int64_t cols = 2000 + st_random_size(&rng, (round % 10 == 0 ? LONG_COLS : 70000) - 2000);
        choose_shape(&scene, cols < 20000 ? st_random_between(&rng, 1, 3) : 1, cols);
        if (round % 8 == 1) choose_strides(&scene.request);
        place_input(&scene, fill_arranged);
        if (round % 8 == 3) choose_lists(&scene);
        place_outputs(&scene);
        check(&scene, round % 3 == 0 ? st_random_misled_kernels(&rng, &table) : &table);
    }
}

/* Rows around the lengths at which the batch kernels start and end. These depend on the instruction set, and the workspace does not. */
static void test_limits_of_batches(void **state) {
    static const int64_t limits[] = {ST_MIN_THRESHOLD_COLUMNS, ST_MIN_BLOCK_COLUMNS, ST_SHORT_COLUMNS, ST_MAX_BLOCK_COLUMNS,
                                     ST_MAX_THRESHOLD_COLUMNS};
    static struct scene scene;
    st_cpu_kernels table;
    st_rank_request *request = &scene.request;
    scene.isa = fill_table(state, &table);
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        for (int64_t cols = limits[i] - 1; cols <= limits[i] + 1; cols++) {
            choose_request(&scene);
            scene.choice = (st_choice){.mk = ST_MK_WARP, .wg = 1, .kl = 1, .tile = 64, .ctile = 64};
            request->kind = ST_TOPK;
            request->dtype = st_random_chance(&rng, 1, 2) ? ST_F32 : ST_F64;
            request->nan_rule = ST_NAN_LAST;
            request->threads = 1; /* so that no other scratch follows */
            request->rows = 4;
            request->cols = cols;
            request->k = scene.width = st_random_between(&rng, 3, 32);
            request->col_stride = 1;
            request->row_stride = cols / 2;
            place_input(&scene, fill_with_outliers);
            place_outputs(&scene);
            check(&scene, &table);
        }
    }
}

/* Rows of 1 to 6 columns, around the lengths that have unrolled code. */
static void test_tiny_rows(void **state) {
    static struct scene scene;
    st_cpu_kernels table;
    st_rank_request *request = &scene.request;
    int tiny = 0;
    scene.isa = fill_table(state, &table);
    for (int round = 0; round < 2000 / ST_SLOWER; round++) {
        choose_request(&scene);
        scene.choice = (st_choice){.mk = ST_MK_BITONIC, .wg = 1, .kl = 1, .tile = 64, .ctile = 64};
        request->rows = round % 100 == 0 ? 3000 : st_random_between(&rng, 1, 40);
        request->cols = st_random_between(&rng, 1, 6);
        request->hi = request->k = st_random_between(&rng, 1, request->cols);
        request->lo = st_random_between(&rng, 0, request->hi - 1);
        scene.width = request->kind == ST_WINDOW ? request->hi - request->lo : request->k;
        request->col_stride = 1;
        request->row_stride = st_random_between(&rng, -7, 7);
        tiny += st_cpu_batching(request, ST_CPU_BITONIC, 1) == ST_BATCH_TINY;
        place_input(&scene, fill_with_outliers);
        place_outputs(&scene);
        check(&scene, &table);
    }
    assert_true(tiny > 500 / ST_SLOWER);
}

static void test_no_work_touches_nothing(void **state) {
    (void)state;
    st_cpu_kernels table;
    st_cpu_kernels_fill(0, &table);
    const st_choice choice = {.mk = ST_MK_SHARED, .mkd = ST_MKD_FILTER, .wg = 1, .kl = 1, .tile = 64, .ctile = 64};
    const st_backend_services services = {sizeof services, &host, pool, 1};
    st_rank_request request = {.struct_size = sizeof request, .kind = ST_TOPK, .dtype = ST_F32, .index_dtype = ST_I64,
                               .nan_rule = ST_NAN_ERROR, .outputs = 3, .threads = 1, .rows = 3, .cols = 5, .k = 0,
                               .row_stride = 5, .col_stride = 1};
    _Alignas(64) char workspace[4096];
    assert_true(st_cpu_run_bytes(&request, &choice) <= sizeof workspace);
    /* Nothing may be read: there is no input. */
    st_rank_buffers buffers = {.struct_size = sizeof buffers, .row_list_count = 3, .workspace = workspace};
    assert_int_equal(st_cpu_run(&table, &request, &choice, &buffers, &services), ST_OK);
    request.k = 2;
    buffers.row_list_count = 0;
    assert_int_equal(st_cpu_run(&table, &request, &choice, &buffers, &services), ST_OK);
    request.rows = 0;
    assert_int_equal(st_cpu_run(&table, &request, &choice, &buffers, &services), ST_OK);
}

/* use_2ce decides, but midk and bottomk decide first for their kinds; one worker cannot split. */
static void test_which_choices_split(void **state) {
    (void)state;
    static const struct {
        int32_t kind, use_2ce, midk, bottomk, wg;
        int splits;
    } cases[] = {{ST_TOPK, 0, 2, 2, 4, 0},    {ST_TOPK, 1, 1, 1, 4, 1},    {ST_TOPK, 1, 0, 0, 1, 0},
                 {ST_MIDK, 0, 0, 2, 4, 0},    {ST_MIDK, 0, 2, 0, 4, 1},    {ST_MIDK, 1, 1, 2, 4, 0},
                 {ST_MIDK, 1, 0, 1, 4, 1},    {ST_BOTTOMK, 0, 2, 0, 4, 0}, {ST_BOTTOMK, 0, 1, 2, 4, 1},
                 {ST_BOTTOMK, 1, 0, 1, 4, 0}, {ST_WINDOW, 0, 2, 0, 2, 1},  {ST_WINDOW, 1, 1, 0, 2, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const st_rank_request request = {
            .kind = cases[i].kind, .dtype = ST_F32, .rows = 1, .cols = 100000, .k = 3, .threads = 4};
        const st_choice choice = {
            .use_2ce = cases[i].use_2ce, .midk = cases[i].midk, .bottomk = cases[i].bottomk, .wg = cases[i].wg};
        assert_int_equal(st_cpu_pieces(&request, &choice) > 1, cases[i].splits);
    }
}

/* A window too large for any memory is SIZE_MAX, which no allocation gives. */
static void test_workspace_does_not_wrap(void **state) {
    (void)state;
    st_rank_request request = {
        .kind = ST_TOPK, .dtype = ST_F64, .rows = 1, .cols = INT64_MAX / 8, .threads = 4096, .outputs = 3};
    request.k = request.cols;
    for (int32_t mk = ST_MK_BITONIC; mk <= ST_MK_RADIX; mk++) {
        const st_choice choice = {.mk = mk, .wg = 1, .kl = 32, .tile = 64, .ctile = 64};
        assert_int_equal(st_cpu_run_bytes(&request, &choice), SIZE_MAX);
    }
}

static int set_up(void **state) {
    (void)state;
    st_processor_detect(&processor);
    st_random_seed(&rng, 4242);
    if (st_host_resolve(NULL, &host) != ST_OK || st_pool_create(&host, MOST_THREADS, &pool) != ST_OK) return -1;
    const size_t output = (size_t)(LONG_COLS + 3) * 8 * MOST_LIST;
    expected_values = malloc(output);
    expected_indices = malloc(output);
    if (expected_values == NULL || expected_indices == NULL) return -1;
    if (st_guarded_open(&input_pages, MOST_BYTES) != 0) return -1;
    if (st_guarded_open(&values_pages, output) != 0 || st_guarded_open(&indices_pages, output) != 0) return -1;
    return st_guarded_open(&workspace_pages, (size_t)256 << 20);
}

static int tear_down(void **state) {
    (void)state;
    st_pool_destroy(pool);
    free(expected_values);
    free(expected_indices);
    st_guarded_close(&input_pages);
    st_guarded_close(&values_pages);
    st_guarded_close(&indices_pages);
    st_guarded_close(&workspace_pages);
    return 0;
}

#define ONE_TEST(label, test, isa) {label, test, NULL, NULL, (void *)(intptr_t)(isa)}
#define ISA_TEST(label, isa)                                                                   \
    ONE_TEST(label, test_random_executions, isa), ONE_TEST(label " argmax", test_argmax, isa), \
        ONE_TEST(label " many rows", test_many_rows, isa), ONE_TEST(label " long rows", test_long_rows, isa), \
        ONE_TEST(label " large windows", test_large_windows, isa), ONE_TEST(label " limits of batches", test_limits_of_batches, isa)

int main(void) {
    const struct CMUnitTest tests[] = {ISA_TEST("portable", ST_ISA_PORTABLE),
                                       ISA_TEST("simd128", ST_ISA_SIMD128),
                                       ISA_TEST("avx2", ST_ISA_AVX2),
                                       ISA_TEST("avx512", ST_ISA_AVX512),
                                       ONE_TEST("tiny rows", test_tiny_rows, ST_ISA_PORTABLE),
                                       cmocka_unit_test(test_no_work_touches_nothing),
                                       cmocka_unit_test(test_which_choices_split),
                                       cmocka_unit_test(test_workspace_does_not_wrap)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
