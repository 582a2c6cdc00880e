/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * small_stacks.c - a host whose threads have stacks of 64 KB, those that it starts for the library as well as the one that calls it. Rows
 * are of many lengths, since the library has ways of its own for most. It also makes the calls in program/.
 */
#define _GNU_SOURCE /* pthread_attr_setstacksize */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "show.h"

enum { STACK = 64 << 10, ROWS = 200, COLS = 6000, DIMENSIONS = 24 };

#define CHECK(call)                                                                                                                        \
    do {                                                                                                                                   \
        if ((call) != ST_OK) {                                                                                                             \
            fprintf(stderr, "line %d: %s: %s\n", __LINE__, #call, st_last_message());                                                      \
            exit(1);                                                                                                                       \
        }                                                                                                                                  \
    } while (0)

typedef struct thread {
    pthread_t handle;
    void (*main)(void *);
    void *argument;
} thread;

static void *enter(void *given) {
    const thread *self = given;
    self->main(self->argument);
    return NULL;
}

static int32_t start_thread(void *user, void **handle, void (*main)(void *), void *argument) {
    pthread_attr_t attributes;
    thread *self = malloc(sizeof *self);
    (void)user;
    if (self == NULL || pthread_attr_init(&attributes) != 0 || pthread_attr_setstacksize(&attributes, STACK) != 0) abort();
    if (pthread_attr_setguardsize(&attributes, STACK) != 0) abort(); /* a large frame would step over a single page */
    *self = (thread){.main = main, .argument = argument};
    *handle = self;
    const int error = pthread_create(&self->handle, &attributes, enter, self);
    pthread_attr_destroy(&attributes);
    return error;
}

static void join_thread(void *user, void *handle) {
    thread *self = handle;
    (void)user;
    pthread_join(self->handle, NULL);
    free(self);
}

static float numbers[ROWS * COLS];
static uint64_t elements[ROWS * COLS]; /* bits of any kind */
static double values[ROWS * COLS];
static int64_t indices[ROWS * COLS];

static void select_rows(st_context *context) {
    static const st_dtype dtypes[] = {ST_F32, ST_F64, ST_F16, ST_U8, ST_I64};
    static const int64_t lengths[] = {5, 64, 500, COLS}, ranks[] = {1, 8, 60, 100, 3000};
    for (size_t d = 0; d < sizeof dtypes / sizeof *dtypes; d++)
        for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++)
            for (size_t j = 0; j < sizeof ranks / sizeof *ranks; j++) {
                const int64_t k = ranks[j] < lengths[i] ? ranks[j] : lengths[i];
                CHECK(st_topk(context, dtypes[d], elements, ROWS, lengths[i], k, values, indices));
                CHECK(st_topk(context, dtypes[d], elements, 1, lengths[i], k, values, indices));
                CHECK(st_midk(context, dtypes[d], elements, ROWS, lengths[i], k, values, indices));
            }
}

/* Close values beside a few outliers, which the 128-bit kernels sort in several nested rounds. */
static void select_close_values(st_context *context) {
    static uint32_t narrow[ROWS * COLS];
    static uint64_t wide[ROWS * COLS];
    static const int64_t lengths[] = {500, 2000, COLS}, ranks[] = {60, 100, 400};
    for (size_t i = 0; i < ROWS * COLS; i++) {
        narrow[i] = (uint32_t)(i % 400 == 0) << 31 | (uint32_t)(elements[i] >> 55);
        wide[i] = (uint64_t)narrow[i] << 32 | (elements[i] & 0xff);
    }
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++)
        for (size_t j = 0; j < sizeof ranks / sizeof *ranks; j++) {
            CHECK(st_topk(context, ST_U32, narrow, ROWS, lengths[i], ranks[j], values, indices));
            CHECK(st_topk(context, ST_U64, wide, ROWS, lengths[i], ranks[j], values, indices));
        }
}

/* Groups of 0, 1, 2 ... elements. */
static void rank_groups(st_context *context) {
    static const double q[] = {0.1, 0.5, 0.9};
    static int64_t offsets[ROWS + 1];
    for (int64_t i = 0; i < ROWS; i++) offsets[i + 1] = offsets[i] + i;
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = elements, .values = values, .indices = indices};
    st_rank_request request;
    st_quantile_request quantiles;
    st_rank_request_init(&request, ST_MIDK, ROWS, 0, 5);
    st_quantile_request_init(&quantiles, ROWS, 0, 3);
    for (int i = 0; i < 2; i++) {
        request.dtype = quantiles.dtype = i == 0 ? ST_I32 : ST_U64;
        CHECK(st_group_rank(context, &request, offsets, &buffers));
        CHECK(st_group_quantiles(context, &quantiles, offsets, elements, q, values));
    }
}

/* Many ranks of one long row reach the deepest recursion of multiselect. */
static void find_many_quantiles(st_context *context) {
    enum { COUNT = 50000 };
    static double q[COUNT];
    for (int i = 0; i < COUNT; i++) q[i] = (double)i / COUNT;
    st_quantile_request request;
    st_quantile_request_init(&request, 1, ROWS * COLS, COUNT);
    CHECK(st_quantiles(context, &request, numbers, q, values));
    request.dtype = ST_U16;
    CHECK(st_quantiles(context, &request, elements, q, values));
}

/* One quantile takes the filter, 9 one pass of buckets, and 99 two. */
static void rank_a_column(st_context *context) {
    enum { HALF = ROWS * COLS / 2 };
    static uint8_t validity[HALF / 8 + 1];
    static double q[99];
    memset(validity, 0xfe, sizeof validity);
    const st_chunk chunks[] = {{numbers, HALF, 1, validity, 0}, {numbers + HALF, HALF, 1, NULL, 0}};
    static const int counts[] = {1, 9, 99};
    for (int round = 0; round < 3; round++) {
        const int count = counts[round];
        for (int i = 0; i < count; i++) q[i] = (i + 1.0) / (count + 1);
        st_quantile_request request;
        st_quantile_request_init(&request, 1, 0, count);
        request.nan = ST_QUANTILE_NAN_OMITTED;
        CHECK(st_column_quantiles(context, &request, chunks, 2, q, ST_F32, values, NULL));
    }
    st_rank_request topk;
    st_rank_request_init(&topk, ST_BOTTOMK, 1, 0, 100);
    CHECK(st_column_topk(context, &topk, chunks, 2, values, indices, NULL));
}

/* Short rows and windows keep a whole batch on the stack. */
static void rank_and_summarize(st_context *context, int64_t length) {
    st_rankdata_request ranks;
    st_rankdata_request_init(&ranks, ROWS, length);
    CHECK(st_rankdata(context, &ranks, numbers, values));
    for (int32_t statistic = ST_ROBUST_MAD; statistic <= ST_ROBUST_TRIMMED_MEAN; statistic++) {
        st_robust_request robust;
        st_robust_request_init(&robust, statistic, ROWS, length);
        CHECK(st_robust_statistic(context, &robust, numbers, values));
    }
    st_moving_request windows;
    st_moving_request_init(&windows, 8, COLS, length);
    CHECK(st_moving_mads(context, &windows, numbers, 1, values));
    CHECK(st_moving_ranks(context, &windows, numbers, ST_TIES_AVERAGE, 0, 0, values));
}

/* Windows by group select below two tables of methods. Filters that omit NaN select below their plans, and need the most stack. */
static void slide_windows(st_context *context, st_dtype dtype) {
    static const double median = 0.5;
    static int32_t groups[COLS];
    for (int i = 0; i < COLS; i++) groups[i] = i % 3;
    for (int64_t size = 3; size < 64; size = 2 * size + 1) {
        st_moving_request windows;
        st_moving_request_init(&windows, 8, COLS, size * size / 2);
        windows.dtype = dtype;
        windows.groups = groups;
        windows.group_count = 3;
        CHECK(st_moving_quantiles(context, &windows, elements, ST_QUANTILE_LINEAR, &median, 1, values));
        CHECK(st_moving_mads(context, &windows, elements, 1, values));
        const int64_t extents[] = {4 * COLS, 130, 24}, sizes[] = {size * size, size, size / 3 + 2};
        for (int32_t i = 0; i < 3; i++) {
            st_filter_request filter;
            st_filter_request_init(&filter, i + 1, (const int64_t[]){extents[i], extents[i], extents[i]}, sizes[i]);
            filter.dtype = dtype;
            filter.nan = ST_QUANTILE_NAN_OMITTED;
            CHECK(st_quantile_filter(context, &filter, elements, median, values));
        }
    }
}

/* Detection goes deepest where it looks for a table below a title, and compares several readings of each line there. */
static void detect_tables(void) {
    static const struct {
        const char *text, *column;
        st_status status;
    } tables[] = {
        {"Sales\n\ncity      net sales\nNew York       5200\nRome            400\n", "net sales", ST_OK},
        {"Sales\nof last year\ncity,stores,sales\nNew York,4,5200\nSan Jose,1,400\nEl Paso,2,70\nSan Diego,3,90\n", "3", ST_OK},
        {"a,b,c\n1,2,3\ncity,stores,sales\nNew York, 4, 5200\n", "sales", ST_E_ARGUMENT},
        {"          qty\ncity         \nNew York   31\nOslo       47\n", "qty", ST_OK},
        {"| city | qty | ms |\n|---|---|---|\n| Oslo | 47 | 2 |\n", "3", ST_OK},
        {"level=info took=12\nlevel=warn took=70\n", "took", ST_OK},
    };
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        FILE *file = fopen("table.txt", "w");
        if (file == NULL || fputs(tables[i].text, file) < 0 || fclose(file) != 0) abort();
        const st_delimited_options options = {.struct_size = sizeof options, .column = tables[i].column, .threads = 1};
        st_delimited *reader;
        st_delimited_block block = {.struct_size = sizeof block};
        const st_status status = st_delimited_open(NULL, "table.txt", &options, &reader);
        if (status != tables[i].status) abort();
        if (status == ST_OK) CHECK(st_delimited_next(reader, &block));
        st_delimited_close(reader);
    }
}

static void use_present(void *given) {
    st_context *context = given;
    static const double q[] = {0.1, 0.5, 0.9};
    static const float low = 0.25f, high = 0.5f;
    static int64_t counts[ROWS];
    detect_tables();
    select_rows(context);
    select_close_values(context);
    rank_groups(context);
    find_many_quantiles(context);
    rank_a_column(context);
    for (int64_t length = 8; length < COLS; length *= 4) rank_and_summarize(context, length);
    for (st_dtype dtype = ST_F32; dtype <= ST_F16; dtype++) slide_windows(context, dtype);
    CHECK(st_topk(context, ST_F64, elements, 1, ROWS * COLS, ROWS * COLS, values, indices));
    CHECK(st_topk(context, ST_U8, elements, 1, ROWS * COLS, ROWS * COLS, values, indices));
    st_band_request band;
    st_band_request_init(&band, ST_F32, ROWS, COLS, &low, &high);
    CHECK(st_band_compact(context, &band,
                          &(st_band_buffers){.struct_size = sizeof(st_band_buffers),
                                             .input = numbers,
                                             .counts = counts,
                                             .values = values,
                                             .indices = indices,
                                             .capacity = ROWS * COLS}));
    st_quantile_request quantiles;
    st_quantile_request_init(&quantiles, ROWS, COLS, 3);
    CHECK(st_quantiles(context, &quantiles, numbers, q, values));
    st_nearest_request nearest;
    st_nearest_request_init(&nearest, ROWS, ROWS * COLS / DIMENSIONS, DIMENSIONS, 10);
    CHECK(st_nearest(context, &nearest, numbers, numbers, indices, values));
    st_sampling sampling;
    st_sampling_init(&sampling);
    sampling.top_k = 50;
    sampling.top_p = 0.9;
    st_sample_request sample;
    st_sample_request_init(&sample, ROWS, COLS, &sampling);
    CHECK(st_sample(context, &sample, numbers, indices, values));
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, ST_FFT_REAL, ST_F32, 2, (const int64_t[]){ROWS, COLS});
    CHECK(st_fft_create(context, &request, "cpu", NULL, &fft));
    CHECK(st_fft_run(fft, numbers, values, NULL, 0));
    st_fft_destroy(fft);
}

static void use_first(void *nothing) {
    static void (*const subjects[])(void) = {use_values, use_selections, use_streams, use_own_device, use_arrays,   use_tables,
                                             use_rules,  use_geometry,   use_tensors, use_patches,    use_learning, use_pure};
    (void)nothing;
    for (size_t i = 0; i < sizeof subjects / sizeof *subjects; i++) subjects[i]();
}

int main(void) {
    const st_host host = {.struct_size = sizeof host, .start_thread = start_thread, .join_thread = join_thread};
    st_context *context;
    void *thread;
    for (size_t i = 0; i < sizeof elements / sizeof *elements; i++) {
        elements[i] = (i + 1) * 0x9e3779b97f4a7c15u;
        numbers[i] = (float)(elements[i] >> 40) / (float)(1 << 24);
    }
    CHECK(st_context_create(&(st_context_options){.struct_size = sizeof(st_context_options), .threads = 3, .host = &host}, &context));
    if (start_thread(NULL, &thread, use_present, context) != 0) return 1;
    join_thread(NULL, thread);
    st_context_destroy(context);
    if (start_thread(NULL, &thread, use_first, NULL) != 0) return 1;
    join_thread(NULL, thread);
    return 0;
}
