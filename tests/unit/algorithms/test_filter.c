/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_filter.c - st_quantile_filter against a scalar reference on every instruction set, and its errors. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "dirty_host.h"
#include "failing_host.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "rank/order.h"
#include "spiraltorch/spiraltorch.h"

enum { CONTEXTS = 4, CHECKED_ELEMENTS = 40000 };
static const char *const disabled[CONTEXTS] = {"", "avx512", "avx2", "avx2,neon"};

static st_context *open_context(const st_host *host, int32_t threads, const char *without) {
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = threads, .host = host, .cpu_disable = without, .wgpu_library = "none"};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

/* A build may lack an instruction set. Its context is then NULL. */
static int open_contexts(void **state) {
    static st_context *contexts[CONTEXTS];
    for (int i = 0; i < CONTEXTS; i++) contexts[i] = open_context(&st_dirty_host, i % 2 != 0 ? 1 : i == 0 ? 3 : 64, disabled[i]);
    *state = contexts;
    return contexts[0] == NULL;
}

static int close_contexts(void **state) {
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(((st_context **)*state)[i]);
    return 0;
}

/* ---- The reference: sorts one window ---- */

/* Steps back toward the array until the index is inside. Returns -1 for the constant. */
static int64_t folded_index(const st_filter_axis *axis, int64_t index) {
    const int64_t last = axis->extent - 1;
    while (index < 0 || index > last) {
        switch (axis->mode) {
            case ST_BORDER_CONSTANT: return -1;
            case ST_BORDER_NEAREST: return index < 0 ? 0 : last;
            case ST_BORDER_WRAP: index += index < 0 ? last + 1 : -last - 1; break;
            case ST_BORDER_REFLECT: index = index < 0 ? -1 - index : 2 * last + 1 - index; break;
            default: index = last == 0 ? 0 : index < 0 ? -index : 2 * last - index; break;
        }
    }
    return index;
}

static int compare_keys(const void *a, const void *b) {
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static int64_t box_of(const st_filter_request *request) {
    int64_t box = 1;
    for (int32_t i = 0; i < request->dimensions; i++) box *= request->axes[i].size;
    return box;
}

/* Element `member` of the box of sizes around element `position` of the array, both in C order. */
static const char *element_of(const st_filter_request *request, const char *input, int64_t position, int64_t member) {
    for (int32_t i = request->dimensions - 1; i >= 0; i--) {
        const st_filter_axis *axis = &request->axes[i];
        const int64_t index = folded_index(axis, position % axis->extent + member % axis->size - axis->size / 2 - axis->origin);
        if (index < 0) return request->constant;
        input += index * axis->stride * st_dtype_size(request->dtype);
        position /= axis->extent;
        member /= axis->size;
    }
    return input;
}

static int is_right(const st_filter_request *request, const char *input, int64_t percent, int64_t position, const char *values) {
    const st_order order = st_order_of(request->dtype, 0, ST_NAN_GREATEST);
    const int64_t box = box_of(request);
    uint64_t *keys = malloc((size_t)box * sizeof *keys);
    int64_t count = 0, nans = 0;
    for (int64_t member = 0; member < box; member++) {
        if (request->footprint != NULL && request->footprint[member] == 0) continue;
        const uint64_t bits = st_element_bits(element_of(request, input, position, member), order.bits);
        if ((bits & order.mask >> 1) > order.infinity)
            nans++;
        else /* unlike st_key_of, with -0 below +0 */
            keys[count++] = bits ^ (bits >> (order.bits - 1) ? order.negative_fill : 0) ^ order.flip;
    }
    qsort(keys, (size_t)count, sizeof *keys, compare_keys);
    for (int32_t i = request->dimensions - 1; i >= 0; position /= request->axes[i--].extent)
        values += position % request->axes[i].extent * request->axes[i].value_stride * st_dtype_size(request->dtype);
    const int matches =
        count == 0 || (nans > 0 && request->nan == ST_QUANTILE_NAN_PROPAGATES)
            ? isnan(st_element_load(request->dtype, values))
            : st_element_bits(values, order.bits) == st_bits_of(&order, keys[percent == 100 ? count - 1 : count * percent / 100]);
    free(keys);
    return matches;
}

/* ---- Random cases ---- */

typedef struct filter_case {
    int32_t dimensions;
    int64_t shape[ST_FILTER_DIMENSIONS], sizes[ST_FILTER_DIMENSIONS];
    st_dtype dtype;  /* 0: any */
    int is_ordinary; /* a median without a footprint */
} filter_case;

/* Sometimes reverses the order of the axes in memory, and the direction of the input's. Returns the offset of the input's first element. */
static int64_t randomize_layout(st_random *random, st_filter_request *request) {
    const int transposes_input = st_random_chance(random, 1, 5), transposes_output = st_random_chance(random, 1, 5);
    int64_t stride = 1, first = 0;
    for (int32_t i = 0; i < request->dimensions; stride *= request->axes[i++].extent) {
        st_filter_axis *axis = &request->axes[i];
        if (transposes_input) axis->stride = stride;
        if (transposes_output) axis->value_stride = stride;
        if (!st_random_chance(random, 1, 8)) continue;
        first += (axis->extent - 1) * axis->stride;
        axis->stride = -axis->stride;
    }
    return first;
}

/* Tiles without NaN, with a few and with many take different paths. */
static void fill_input(st_random *random, st_dtype dtype, char *elements, int64_t count) {
    const int64_t choices[] = {0, 0, 2, count / 100, count / 5, count};
    const int64_t size = st_dtype_size(dtype), kept = choices[st_random_below(random, sizeof choices / sizeof *choices)];
    st_random_fill_any(random, dtype, elements, (size_t)count);
    if (!st_is_float(dtype) || kept == count) return;
    for (int64_t i = 0; i < count; i++)
        if (isnan(st_element_load(dtype, elements + i * size))) st_element_store(dtype, elements + i * size, i % 2 == 0 ? 0.0 : -0.0);
    for (int64_t i = 0; i < kept; i++)
        st_element_store(dtype, elements + st_random_between(random, 0, count - 1) * size, i % 2 == 0 ? -NAN : NAN);
    if (kept == 0 || st_random_chance(random, 1, 2)) return;
    for (int64_t i = count - 1 - count / 8; i < count; i++) st_element_store(dtype, elements + i * size, NAN); /* and the constant */
}

/* For arrays in C order. Returns their number of elements. */
static int64_t random_request(st_random *random, filter_case given, st_filter_request *request) {
    int64_t total = 1;
    st_filter_request_init(request, given.dimensions, given.shape, 1);
    request->dtype = given.dtype != 0 ? given.dtype : (st_dtype)st_random_between(random, ST_F32, ST_U64);
    request->nan = st_random_chance(random, 1, 2) ? ST_QUANTILE_NAN_OMITTED : ST_QUANTILE_NAN_PROPAGATES;
    for (int32_t i = 0; i < given.dimensions; i++) {
        request->axes[i].size = given.sizes[i];
        request->axes[i].origin = st_random_between(random, -(given.sizes[i] / 2), (given.sizes[i] - 1) / 2);
        request->axes[i].mode = (int32_t)st_random_between(random, ST_BORDER_REFLECT, ST_BORDER_WRAP);
        total *= given.shape[i];
    }
    return total;
}

/* Compares a sample of the results with the reference, or all of a small case, and all results between the instruction sets. */
static void check_case(st_context **contexts, st_random *random, filter_case given) {
    st_filter_request request;
    const int64_t total = random_request(random, given, &request);
    const int64_t size = st_dtype_size(request.dtype), box = box_of(&request);
    const int64_t percent = given.is_ordinary                ? 50
                            : st_random_chance(random, 1, 5) ? 100 * st_random_between(random, 0, 1)
                                                             : st_random_between(random, 0, 100);
    char *elements = malloc((size_t)((total + 1) * size)), *first = malloc((size_t)(total * size)), *other = malloc((size_t)(total * size));
    uint8_t *footprint = malloc((size_t)box);
    for (int64_t i = 0; i < box; i++) footprint[i] = (uint8_t)st_random_below(random, 4);
    footprint[st_random_between(random, 0, box - 1)] = 1;
    request.footprint = !given.is_ordinary && st_random_chance(random, 1, 2) ? footprint : NULL;
    fill_input(random, request.dtype, elements, total + 1);
    request.constant = elements + total * size;
    const char *input = elements + randomize_layout(random, &request) * size;
    for (int i = 0; i < CONTEXTS; i++) {
        if (contexts[i] == NULL) continue;
        memset(i == 0 ? first : other, i, (size_t)(total * size));
        assert_int_equal(st_quantile_filter(contexts[i], &request, input, (double)percent / 100, i == 0 ? first : other), ST_OK);
        if (i > 0 && memcmp(first, other, (size_t)(total * size)) != 0)
            fail_msg("%s, window of %lld: the results differ without \"%s\"", st_dtype_name(request.dtype), (long long)box, disabled[i]);
    }
    const int64_t gap = 1 + total * box / CHECKED_ELEMENTS;
    for (int64_t position = 0; position < total; position += st_random_between(random, 1, 2 * gap - 1))
        if (!is_right(&request, input, percent, position, first) || !is_right(&request, input, percent, total - 1 - position, first))
            fail_msg("%s, %lld elements, window of %lld, percentile %lld: wrong at %lld from one end", st_dtype_name(request.dtype),
                     (long long)total, (long long)box, (long long)percent, (long long)position);
    free(elements);
    free(first);
    free(other);
    free(footprint);
}

static void check_random_cases(void **state, int cases, int32_t dimensions, int64_t max_extent, int64_t max_size) {
    st_random random;
    st_random_seed(&random, (uint64_t)(dimensions * max_extent));
    for (int n = 0; n < cases; n++) {
        filter_case next = {.dimensions = dimensions, .is_ordinary = n % 3 == 0};
        for (int32_t i = 0; i < dimensions; i++) {
            next.shape[i] = st_random_between(&random, 1, max_extent);
            next.sizes[i] = st_random_chance(&random, 1, 5) ? 1 : st_random_between(&random, 1, max_size);
        }
        check_case(*state, &random, next);
    }
}

static void test_windows_larger_than_the_array(void **state) {
    for (int32_t dimensions = 0; dimensions <= 3; dimensions++) check_random_cases(state, 24, dimensions, 4, 30 / (dimensions + 1));
}

static void test_signals(void **state) {
    check_random_cases(state, 40, 1, 3000, 30);
    check_random_cases(state, 24, 1, 20000, 300);
}

static void test_images(void **state) {
    check_random_cases(state, 60, 2, 150, 9);
    check_random_cases(state, 16, 2, 120, 30);
}

static void test_more_dimensions(void **state) {
    check_random_cases(state, 24, 3, 36, 5);
    check_random_cases(state, 6, 5, 6, 3);
    check_random_cases(state, 4, ST_FILTER_DIMENSIONS, 3, 2);
}

static void test_small_medians(void **state) {
    static const int64_t shapes[][3] = {{1, 131, 70}, {2, 5, 17}, {1, 3, 4200}};
    st_random random;
    st_random_seed(&random, 1);
    for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++)
        for (int64_t side = 3; side <= 5; side += 2)
            for (int i = 0; i < 3; i++)
                check_case(*state, &random, (filter_case){3, {shapes[i][0], shapes[i][1], shapes[i][2]}, {1, side, side}, dtype, 1});
}

/* A footprint with as many elements as a small square is no square. */
static void test_medians_of_nine_in_a_taller_box(void **state) {
    enum { HEIGHT = 6, WIDTH = 70 };
    static const uint8_t footprint[] = {1, 1, 1, 1, 0, 1, 0, 1, 0, 1, 1, 1};
    float x[HEIGHT * WIDTH], y[HEIGHT * WIDTH];
    st_filter_request request;
    st_random random;
    st_random_seed(&random, 1);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, x, sizeof x / sizeof *x);
    st_filter_request_init(&request, 2, (const int64_t[]){HEIGHT, WIDTH}, 3);
    request.axes[0].size = 4;
    request.footprint = footprint;
    assert_int_equal(st_quantile_filter(*(st_context **)*state, &request, x, 0.5, y), ST_OK);
    for (int i = 0; i < HEIGHT * WIDTH; i++) assert_true(is_right(&request, (const char *)x, 50, i, (const char *)y));
}

/* Few enough elements for a network, in a box that is too large for its tiles. */
static void test_a_sparse_footprint_in_a_large_box(void **state) {
    enum { SIDE = 300, HEIGHT = 5, WIDTH = 70 };
    static uint8_t footprint[SIDE * SIDE];
    footprint[0] = footprint[SIDE - 1] = footprint[777] = footprint[SIDE * SIDE / 2] = footprint[SIDE * SIDE - 1] = 1;
    float x[HEIGHT * WIDTH], y[HEIGHT * WIDTH];
    st_filter_request request;
    st_random random;
    st_random_seed(&random, 1);
    st_random_fill(&random, ST_F32, ST_DATA_NORMAL, x, sizeof x / sizeof *x);
    st_filter_request_init(&request, 2, (const int64_t[]){HEIGHT, WIDTH}, SIDE);
    request.footprint = footprint;
    assert_int_equal(st_quantile_filter(*(st_context **)*state, &request, x, 0.5, y), ST_OK);
    for (int i = 0; i < HEIGHT * WIDTH; i++) assert_true(is_right(&request, (const char *)x, 50, i, (const char *)y));
}

/* Channels in every algorithm: small medians, networks of both layouts, histograms, rolling lines and the ordinal transform. */
static void test_interleaved_channels(void **state) {
    static const int64_t windows[][2] = {{3, 3}, {5, 5}, {4, 7}, {1, 3}, {5, 1}, {1, 21}, {19, 20}};
    static const int64_t shapes[][3] = {{35, 40, 3}, {3, 800, 3}, {6, 70, 4}, {9, 5, 2}, {7, 30, 17}, {5, 18, 100}};
    st_random random;
    st_random_seed(&random, 1);
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++)
        for (size_t k = 0; k < sizeof windows / sizeof *windows; k++) {
            filter_case next = {3, {shapes[i][0], shapes[i][1], shapes[i][2]}, {windows[k][0], windows[k][1], 1}, 0, 1};
            check_case(*state, &random, next);
            next.dtype = i % 2 == 0 ? ST_F32 : ST_U8;
            next.is_ordinary = k < 2;
            check_case(*state, &random, next);
        }
    check_case(*state, &random, (filter_case){2, {3000, 2}, {701, 1}, ST_F32, 1});
    for (int64_t height = 2; height <= 3; height++) /* a pixel that is longer than a line of a tile */
        check_case(*state, &random, (filter_case){3, {2, 3, 1030}, {height, 3, 1}, ST_I64, 1});
}

/* Histograms up to the limits of their counters and beyond, rolling lines, and networks; all in several tiles. */
static void test_large_cases(void **state) {
    static const filter_case cases[] = {
        {2, {40, 530}, {31, 25}, ST_U8, 1},   {2, {520, 40}, {21, 22}, ST_I8, 1},   {2, {60, 130}, {127, 258}, ST_U8, 1},
        {2, {60, 130}, {128, 200}, ST_U8, 1}, {2, {40, 200}, {127, 520}, ST_U8, 1}, {1, {40000}, {1001}, ST_F64, 1},
        {2, {1500, 17}, {700, 1}, ST_U16, 1}, {1, {40000}, {101}, ST_F32, 1},       {2, {70, 600}, {7, 7}, ST_F32, 1}};
    st_random random;
    st_random_seed(&random, 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) check_case(*state, &random, cases[i]);
    check_case(*state, &random, (filter_case){3, {2, 40, 130}, {2, 31, 25}, ST_U8, 1});      /* an axis too many for histograms */
    check_case(*state, &random, (filter_case){4, {9, 10, 10, 32}, {5, 6, 6, 6}, ST_I16, 1}); /* an axis too many for pivots */
    for (int64_t lines = 1; lines <= 40; lines += 39) /* windows that are much wider than the only column */
        check_case(*state, &random, (filter_case){3, {lines, 30, 1}, {5, 20, 30}, ST_F32, 1});
}

/* ---- Layouts ---- */

typedef struct array_layout {
    int64_t strides[ST_FILTER_DIMENSIONS];
    int64_t first, span; /* the offset of index 0, and the elements to allocate */
} array_layout;

/* Any order of the axes, sometimes with gaps. An input may also have reversed and broadcast axes. */
static array_layout random_layout(st_random *random, const filter_case *given, int is_input) {
    int32_t order[ST_FILTER_DIMENSIONS] = {0};
    for (int32_t i = 0; i < given->dimensions; i++) {
        const int64_t other = st_random_between(random, 0, i);
        order[i] = order[other];
        order[other] = i;
    }
    array_layout layout = {.span = 1};
    int64_t stride = st_random_chance(random, 1, 6) ? st_random_between(random, 2, 4) : 1;
    for (int32_t i = 0; i < given->dimensions; i++) {
        if (is_input && st_random_chance(random, 1, 16)) continue;
        const int64_t reach = (given->shape[order[i]] - 1) * stride;
        const int is_reversed = is_input && st_random_chance(random, 1, 3);
        layout.strides[order[i]] = is_reversed ? -stride : stride;
        layout.first += is_reversed ? reach : 0;
        layout.span += reach;
        stride += reach + st_random_chance(random, 1, 8);
    }
    return layout;
}

static int64_t offset_in(const array_layout *layout, const filter_case *given, int64_t position) {
    int64_t offset = layout->first;
    for (int32_t i = given->dimensions - 1; i >= 0; position /= given->shape[i--])
        offset += position % given->shape[i] * layout->strides[i];
    return offset;
}

/* Every result must have the same bits as in C order, and the gaps of the output must stay untouched. */
static void check_layout(st_context **contexts, st_random *random, const filter_case *given, array_layout in, array_layout out) {
    st_filter_request request;
    const int64_t total = random_request(random, *given, &request), size = st_dtype_size(request.dtype);
    const size_t out_bytes = (size_t)(out.span * size);
    char *input = malloc((size_t)(in.span * size)), *values = malloc(out_bytes), *expected = malloc(out_bytes);
    char *packed = malloc((size_t)(total * size));
    fill_input(random, request.dtype, input, in.span);
    for (int64_t i = 0; i < total; i++) memcpy(packed + i * size, input + offset_in(&in, given, i) * size, (size_t)size);
    assert_int_equal(st_quantile_filter(contexts[0], &request, packed, 0.5, values), ST_OK);
    memset(expected, 0xA5, out_bytes);
    for (int64_t i = 0; i < total; i++) memcpy(expected + offset_in(&out, given, i) * size, values + i * size, (size_t)size);
    for (int32_t i = 0; i < given->dimensions; i++) {
        request.axes[i].stride = in.strides[i];
        request.axes[i].value_stride = out.strides[i];
    }
    for (int i = 0; i < CONTEXTS; i++) {
        if (contexts[i] == NULL) continue;
        memset(values, 0xA5, out_bytes);
        assert_int_equal(st_quantile_filter(contexts[i], &request, input + in.first * size, 0.5, values), ST_OK);
        assert_true(memcmp(values, expected, out_bytes) == 0);
    }
    free(input);
    free(values);
    free(expected);
    free(packed);
}

static void test_layouts_keep_the_bits(void **state) {
    static const struct {
        int repeats;
        filter_case given;
    } cases[] = {{8, {2, {270, 261}, {3, 3}, 0, 1}},         {6, {2, {140, 131}, {4, 6}, 0, 1}},
                 {6, {2, {600, 70}, {21, 1}, 0, 1}},         {4, {2, {200, 190}, {24, 25}, ST_U8, 1}},
                 {4, {2, {70, 80}, {9, 10}, ST_F64, 1}},     {8, {2, {3000, 7}, {5, 1}, 0, 1}},
                 {8, {3, {66, 9, 70}, {2, 3, 2}, 0, 1}},     {12, {4, {65, 2, 3, 67}, {3, 1, 1, 3}, 0, 1}},
                 {30, {3, {6, 70, 3}, {3, 3, 1}, ST_U8, 1}}, {30, {3, {6, 70, 3}, {3, 3, 1}, ST_I16, 1}},
                 {150, {3, {17, 17, 3}, {3, 3, 1}, 0, 1}},   {100, {3, {17, 17, 5}, {2, 3, 1}, ST_F64, 1}}};
    st_random random;
    st_random_seed(&random, 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (int repeat = 0; repeat < cases[i].repeats; repeat++) {
            const array_layout in = random_layout(&random, &cases[i].given, 1);
            check_layout(*state, &random, &cases[i].given, in, random_layout(&random, &cases[i].given, 0));
        }
}

/* The layouts that have a gather loop of their own, and their neighbors. Pixels may overlap, and channels may be separate planes. */
static void test_strides_of_pixels_and_channels(void **state) {
    enum { HEIGHT = 2, WIDTH = 40, PITCH = 4 * WIDTH, PLANE = HEIGHT * PITCH };
    static const st_dtype dtypes[] = {ST_U8, ST_I16, ST_F32};
    static const int64_t channel_strides[] = {1, -1, PLANE};
    st_random random;
    st_random_seed(&random, 1);
    for (int64_t channels = 1; channels <= 4; channels++)
        for (int64_t stride = -4; stride <= 4; stride++)
            for (int i = 0; i < 9; i++) {
                const filter_case given = {3, {HEIGHT, WIDTH, channels}, {3, 3, 1}, dtypes[i % 3], 1};
                const array_layout in = {{PITCH, stride, channel_strides[i / 3]}, PITCH, PITCH + channels * PLANE};
                const array_layout out = {{WIDTH * channels, channels, 1}, 0, channels * HEIGHT * WIDTH};
                check_layout(*state, &random, &given, in, out);
            }
}

/* Whole pixels of 2 to 120 bytes go to a transposed image, which has a gap after each column. */
static void test_transposed_pixels_of_every_size(void **state) {
    enum { HEIGHT = 19, WIDTH = 70 };
    static const st_dtype dtypes[] = {ST_U8, ST_I16, ST_F32, ST_F64};
    st_random random;
    st_random_seed(&random, 1);
    for (int64_t channels = 2; channels < 16; channels++)
        for (int i = 0; i < 4; i++) {
            const filter_case given = {3, {HEIGHT, WIDTH, channels}, {3, 3, 1}, dtypes[i], 1};
            const array_layout in = {{WIDTH * channels, channels, 1}, 0, channels * HEIGHT * WIDTH};
            const array_layout out = {{channels, HEIGHT * channels + 1, 1}, 0, in.span + WIDTH};
            check_layout(*state, &random, &given, in, out);
        }
}

/* ---- Errors ---- */

#define ASSERT_REJECTS(change, word)                                                                                                       \
    do {                                                                                                                                   \
        st_filter_request request = valid;                                                                                                 \
        const void *input = x;                                                                                                             \
        void *values = y;                                                                                                                  \
        double q = 0.5;                                                                                                                    \
        change;                                                                                                                            \
        assert_int_equal(st_quantile_filter(context, &request, input, q, values), ST_E_ARGUMENT);                                          \
        assert_non_null(strstr(st_last_message(), word));                                                                                  \
    } while (0)

static void test_invalid_arguments(void **state) {
    st_context *context = *(st_context **)*state;
    static const uint8_t zeros[9];
    float x[6] = {1, 2, 3, 4, 5, 6}, y[6] = {0};
    st_filter_request valid;
    st_filter_request_init(&valid, 2, (const int64_t[]){2, 3}, 3);
    ASSERT_REJECTS(request.struct_size = 4, "struct_size");
    ASSERT_REJECTS(request.dtype = 13, "dtype");
    ASSERT_REJECTS(request.nan = 3, "nan");
    ASSERT_REJECTS(request.threads = -1, "threads");
    ASSERT_REJECTS(request.dimensions = 9, "dimensions");
    ASSERT_REJECTS(request.axes[1].extent = -1, "axes[1].extent");
    ASSERT_REJECTS(request.axes[1].extent = INT64_MAX, "too many");
    ASSERT_REJECTS(request.axes[1].stride = INT64_MIN, "input: the strides");
    ASSERT_REJECTS(request.axes[1].stride = INT64_MIN / 16, "input: the strides");
    ASSERT_REJECTS(request.axes[1].stride = INT64_MIN / 8, "input: the strides");
    ASSERT_REJECTS(st_filter_request_init(&request, -1, (const int64_t[]){2}, 3), "dimensions is -1");
    ASSERT_REJECTS(st_filter_request_init(&request, INT32_MAX, (const int64_t[]){2}, 3), "dimensions is 2147483647");
    ASSERT_REJECTS(request.axes[0].value_stride = -3, "axes[0].value_stride");
    ASSERT_REJECTS(request.axes[0].size = 0, "axes[0].size");
    ASSERT_REJECTS(request.axes[1].size = INT64_MAX, "size");
    ASSERT_REJECTS(request.axes[0].origin = 2, "axes[0].origin");
    ASSERT_REJECTS(request.axes[0].mode = 5, "axes[0].mode");
    ASSERT_REJECTS(request.footprint = zeros, "footprint");
    ASSERT_REJECTS(q = NAN, "q is");
    ASSERT_REJECTS(input = NULL, "input is NULL");
    ASSERT_REJECTS(values = (char *)y + 1, "aligned");
    ASSERT_REJECTS(values = x, "overlaps");
    assert_memory_equal(y, (float[6]){0}, sizeof y);
    valid.axes[0].extent = 0;
    assert_int_equal(st_quantile_filter(context, &valid, NULL, 0.5, NULL), ST_OK);
}

static void test_refused_nan(void **state) {
    st_context *context = *(st_context **)*state;
    float x[6] = {1, 2, 3, 4, NAN, NAN}, y[6];
    st_filter_request request;
    for (int64_t size = 2; size <= 3; size++) {
        st_filter_request_init(&request, 2, (const int64_t[]){2, 3}, size);
        request.nan = ST_QUANTILE_NAN_REFUSED;
        assert_int_equal(st_quantile_filter(context, &request, x, 0.5, y), ST_E_NAN);
        assert_non_null(strstr(st_last_message(), "[1, 1]"));
    }
    request.axes[0].extent = 1;
    request.constant = &x[5];
    assert_int_equal(st_quantile_filter(context, &request, x, 0.5, y), ST_OK);
    request.axes[1].mode = ST_BORDER_CONSTANT;
    assert_int_equal(st_quantile_filter(context, &request, x, 0.5, y), ST_E_NAN);
    assert_non_null(strstr(st_last_message(), "constant"));
    request.constant = &x[0];
    assert_int_equal(st_quantile_filter(context, &request, x, 0.5, y), ST_OK);
}

enum { LINE = 4096 };
static float line[LINE], results[LINE];

static void test_failing_allocations(void **state) {
    (void)state;
    for (int64_t size = 3; size < 3000; size *= 17) {
        int failures = 0;
        for (int64_t n = 1; n <= 24; n++) {
            st_failing_host failing;
            st_filter_request request;
            st_failing_host_open(&failing, 0);
            st_context *context = open_context(&failing.host, 1, NULL);
            st_filter_request_init(&request, 1, (const int64_t[]){LINE}, size);
            request.nan = ST_QUANTILE_NAN_OMITTED; /* which builds a second network */
            failing.fail_at = failing.events + n;
            const st_status status = st_quantile_filter(context, &request, line, 0.5, results);
            assert_true(status == ST_OK || status == ST_E_MEMORY);
            failures += status != ST_OK;
            st_context_destroy(context);
            assert_true(st_failing_host_close(&failing));
        }
        assert_true(failures > 0);
    }
}

static int32_t always_stop(void *user) { return user == NULL; }

static void test_cancellation(void **state) {
    (void)state;
    st_context *context;
    const st_context_options options = {.struct_size = sizeof options, .threads = 1, .wgpu_library = "none", .stops = always_stop};
    assert_int_equal(st_context_create(&options, &context), ST_OK);
    for (int64_t size = 3; size <= 300; size *= 10) {
        st_filter_request request;
        st_filter_request_init(&request, 2, (const int64_t[]){1 << 26, LINE}, size); /* minutes of work on the same line */
        request.axes[0].stride = request.axes[0].value_stride = 0;
        assert_int_equal(st_quantile_filter(context, &request, line, 0.5, results), ST_E_STATE);
    }
    st_context_destroy(context);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_windows_larger_than_the_array),
                                       cmocka_unit_test(test_signals),
                                       cmocka_unit_test(test_images),
                                       cmocka_unit_test(test_more_dimensions),
                                       cmocka_unit_test(test_small_medians),
                                       cmocka_unit_test(test_medians_of_nine_in_a_taller_box),
                                       cmocka_unit_test(test_a_sparse_footprint_in_a_large_box),
                                       cmocka_unit_test(test_interleaved_channels),
                                       cmocka_unit_test(test_large_cases),
                                       cmocka_unit_test(test_layouts_keep_the_bits),
                                       cmocka_unit_test(test_strides_of_pixels_and_channels),
                                       cmocka_unit_test(test_transposed_pixels_of_every_size),
                                       cmocka_unit_test(test_invalid_arguments),
                                       cmocka_unit_test(test_refused_nan),
                                       cmocka_unit_test(test_failing_allocations),
                                       cmocka_unit_test(test_cancellation)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
