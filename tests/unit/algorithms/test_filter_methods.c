/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_filter_methods.c - which kernels a filter runs on each side of their conditions, and that their results have the wanted rank. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/dispatch.h"
#include "dirty_host.h"
#include "filters/filter_plan.h"
#include "random_elements.h"
#include "rank/element_bits.h"
#include "rank/element_number.h"
#include "spiraltorch/spiraltorch.h"

enum { CONTEXTS = 4, CHECKED_ELEMENTS = 700000 };

/* A build may lack an instruction set. Its context is then NULL. */
static int open_contexts(void **state) {
    static const char *const disabled[CONTEXTS] = {"", "avx512", "avx2", "avx2,sse42,neon"};
    static st_context *contexts[CONTEXTS];
    for (int i = 0; i < CONTEXTS; i++) {
        const st_context_options options = {
            .struct_size = sizeof options, .host = &st_dirty_host, .threads = 1, .cpu_disable = disabled[i], .wgpu_library = "none"};
        if (st_context_create(&options, &contexts[i]) != ST_OK) contexts[i] = NULL;
    }
    *state = contexts;
    return contexts[0] == NULL;
}

static int close_contexts(void **state) {
    for (int i = 0; i < CONTEXTS; i++) st_context_destroy(((st_context **)*state)[i]);
    return 0;
}

static const st_window_filter_kernels *kernels_of(st_context *context) {
    return ST_FOR_ISA(st_resources_of(context)->isa, &st_window_filter_portable, &st_window_filter_simd128, &st_window_filter_avx2,
                      &st_window_filter_avx512);
}

/* ---- Networks ---- */

enum { MAX_HEIGHT = 20, MAX_COLUMNS = 35, MAX_LINES = 32, LANES = ST_NETWORK_WIDTH / 2, PITCH = LANES + MAX_COLUMNS };

static st_network_strip random_strip(st_random *random, uint32_t *offsets, uint8_t *footprint) {
    st_network_strip strip = {.height = (size_t)st_random_between(random, 1, MAX_HEIGHT),
                              .columns = (size_t)st_random_between(random, 1, st_random_between(random, 1, MAX_COLUMNS)),
                              .offsets = offsets,
                              .pitch = PITCH * sizeof(int16_t),
                              .footprint = st_random_chance(random, 1, 2) ? footprint : NULL,
                              .group = (size_t)1 << st_random_between(random, 0, 4)};
    while (strip.group > strip.height + 1) strip.group /= 2;
    strip.lines = strip.group * (size_t)st_random_between(random, 1, 2);
    for (size_t x = 0; x < strip.columns; x++) offsets[x] = (uint32_t)(x * sizeof(int16_t));
    for (size_t i = 0; i < strip.height * strip.columns; i++) {
        const int is_member = strip.footprint == NULL || i == 0 || st_random_chance(random, 5, 6);
        footprint[i] = is_member ? (uint8_t)(1 + (i < strip.columns ? 0 : footprint[i - strip.columns])) : 0;
        strip.count += (size_t)is_member;
    }
    const size_t ranks[] = {0, strip.count - 1, strip.count / 2, (size_t)st_random_below(random, strip.count)};
    strip.rank = ranks[st_random_below(random, 4)];
    return strip;
}

/* The results replace the keys, as in a tile. */
static void test_networks_select_every_rank(void **state) {
    static int16_t keys[(MAX_HEIGHT + MAX_LINES) * PITCH], results[(MAX_HEIGHT + MAX_LINES) * PITCH];
    st_context **contexts = *state;
    const st_host *host = &st_resources_of(contexts[0])->host;
    st_random random;
    st_random_seed(&random, 1);
    for (int n = 0; n < 400; n++) {
        uint32_t offsets[MAX_COLUMNS];
        uint8_t footprint[MAX_HEIGHT * MAX_COLUMNS] = {0};
        const st_network_strip strip = random_strip(&random, offsets, footprint);
        st_network network = {.code = NULL};
        assert_int_equal(st_network_build(host, &strip, INFINITY, &network), ST_OK);
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) keys[i] = (int16_t)st_random_between(&random, INT16_MIN, INT16_MAX);
        memcpy(results, keys, sizeof keys);
        char *slots = malloc(network.slots * ST_NETWORK_WIDTH);
        kernels_of(contexts[contexts[n % CONTEXTS] != NULL ? n % CONTEXTS : 0])
            ->run_network[1](network.code, (char *)results, slots, (char *)results);
        for (size_t window = 0; window < strip.lines * LANES; window += 3) {
            const size_t at = window / LANES * PITCH + window % LANES;
            size_t smaller = 0, not_greater = 0;
            for (size_t i = 0; i < strip.height * strip.columns; i++) {
                const int16_t key = keys[at + i / strip.columns * PITCH + i % strip.columns];
                smaller += footprint[i] && key < results[at];
                not_greater += footprint[i] && key <= results[at];
            }
            assert_true(smaller <= strip.rank && strip.rank < not_greater);
        }
        free(slots);
        st_network_close(host, &network);
    }
}

/* ---- Kernels that note their calls ---- */

enum { INTEGERS = 1, DOUBLES = 2, STAGED = 4, PIVOTS = 8, GAVE_UP = 16, ALONE = 32 };

static const st_window_filter_kernels *real;
static int called;

static void note_integers(const uint32_t *code, const char *keys, char *slots, char *results) {
    called |= INTEGERS;
    real->run_network[3](code, keys, slots, results);
}

static void note_doubles(const uint32_t *code, const char *keys, char *slots, char *results) {
    called |= DOUBLES;
    real->doubles->run_network(code, keys, slots, results);
}

static void note_stage(size_t size, const st_window_stage *stage, const char *keys, char *to) {
    called |= STAGED;
    real->stage_windows(size, stage, keys, to);
}

static int note_pivots(const st_pivot_tile *tile) {
    const int is_done = real->slide_pivots(tile);
    called |= is_done ? PIVOTS : GAVE_UP;
    return is_done;
}

static void note_alone(st_ordinal_window *window, const st_window_edge *edge, ptrdiff_t stride, size_t steps) {
    called |= ALONE;
    real->slide_ordinal(window, edge, stride, steps);
}

/* ---- Filters of volumes of floats, with wrapped borders ---- */

typedef double (*pattern)(int64_t y, int64_t x, st_random *random);

typedef struct method_case {
    int64_t shape[3], sizes[3];
    pattern values;
    st_dtype dtype; /* 0: ST_F32 */
    int32_t nan;
    int64_t squared_radius; /* 0: a box */
    int64_t hole;           /* an element that a round window lacks, unless it is 0 */
    double q;               /* 0: the median */
} method_case;

static double noise(int64_t y, int64_t x, st_random *random) {
    (void)y, (void)x;
    return (double)st_random_between(random, -9999, 9999) / 8;
}

static double gaps(int64_t y, int64_t x, st_random *random) {
    return (y < 30 && x < 30) || (y < 45 && st_random_chance(random, 1, 3)) ? NAN : noise(y, x, random);
}

static double mask(int64_t y, int64_t x, st_random *random) { return noise(y, x, random) > 0; }

/* The median changes sides with every move, and the ranks between the sides are in all lines. */
static double sloping_checkers(int64_t y, int64_t x, st_random *random) {
    (void)random;
    return (double)(x + (x + y) % 2 * 1000);
}

static double extremes(int64_t y, int64_t x, st_random *random) {
    static const double values[] = {-0x1.fffffffffffffp1023, -0x1p-1074, -0.0, 0.0, 0x1p-1074, INFINITY};
    return values[(y / 8 + x / 8 + st_random_between(random, 0, 2)) % 6];
}

static double minus_infinity(int64_t y, int64_t x, st_random *random) { return x % 20 < 10 ? -INFINITY : noise(y, x, random); }

static int64_t volume_of(const int64_t *extents) { return extents[0] * extents[1] * extents[2]; }

static int64_t draw_footprint(const method_case *given, uint8_t *footprint) {
    int64_t count = 0;
    for (int64_t i = 0; i < volume_of(given->sizes); i++) {
        int64_t distance = 0;
        for (int64_t axis = 2, rest = i; axis >= 0; rest /= given->sizes[axis--]) {
            const int64_t offset = rest % given->sizes[axis] - given->sizes[axis] / 2;
            distance += offset * offset;
        }
        footprint[i] = given->squared_radius == 0 || (distance <= given->squared_radius && (i == 0 || i != given->hole));
        count += footprint[i];
    }
    return count;
}

/* Orders -0 below +0. */
static int is_below(double a, double b) { return a < b || (a == b && signbit(a) && !signbit(b)); }

/* Windows start at their element. */
static void check_result(const st_filter_job *job, st_dtype dtype, int64_t position) {
    const st_job_axis *z = &job->axes[0], *y = &job->axes[1], *x = &job->axes[2];
    const double result = st_element_load(dtype, job->values + position * job->size);
    size_t smaller = 0, not_greater = 0, numbers = 0;
    for (int64_t line = 0; line < z->size * y->size; line++) {
        const int64_t first = (position / z->stride + line / y->size) % z->extent * z->stride +
                              (position / y->stride + line % y->size) % y->extent * y->stride;
        for (int64_t i = 0; i < x->size; i++) {
            if (job->footprint != NULL && !job->footprint[line * x->size + i]) continue;
            const double value = st_element_load(dtype, job->input + (first + (position + i) % x->extent) * job->size);
            numbers += (size_t)!isnan(value);
            smaller += (size_t)is_below(value, result);
            not_greater += !isnan(value) && !is_below(result, value);
        }
    }
    if (numbers == 0 || (numbers < (size_t)job->count && job->nan == ST_QUANTILE_NAN_PROPAGATES)) {
        assert_true(st_load_bits(job->code.size, job->values + position * job->size) == st_quiet_nan(job->code.infinity));
        return;
    }
    const size_t rank = (size_t)fmin(floor((double)numbers * job->q), (double)numbers - 1);
    assert_true(!isnan(result) && smaller <= rank && rank < not_greater);
}

static st_filter_job job_of(const method_case *given, st_dtype dtype, uint8_t *footprint) {
    char infinity[8];
    st_element_store(dtype, infinity, INFINITY);
    st_filter_job job = {.dimensions = 3, .y = 1, .x = 2, .channels = 1, .elements = volume_of(given->shape), .threads = 1};
    job.size = st_dtype_size(dtype);
    job.code = (st_key_code){.size = (size_t)job.size, .infinity = st_load_bits((size_t)job.size, infinity)};
    job.count = draw_footprint(given, footprint);
    job.footprint = job.count < volume_of(given->sizes) ? footprint : NULL;
    job.q = given->q > 0 ? given->q : 0.5;
    job.rank = (int64_t)st_filter_rank((size_t)job.count, job.q);
    job.nan = given->nan;
    for (int64_t i = 2, stride = 1, footprint_stride = 1; i >= 0; stride *= given->shape[i], footprint_stride *= given->sizes[i], i--) {
        job.axes[i] = (st_job_axis){.extent = given->shape[i], .stride = stride, .value_stride = stride, .size = given->sizes[i]};
        job.axes[i].footprint_stride = footprint_stride;
        job.axes[i].mode = ST_BORDER_WRAP;
    }
    return job;
}

/* Checks a sample of the results. Returns the kernels that were called. */
static int run_case(st_context *context, method_case given) {
    const st_dtype dtype = given.dtype != 0 ? given.dtype : ST_F32;
    uint8_t *footprint = malloc((size_t)volume_of(given.sizes));
    st_filter_job job = job_of(&given, dtype, footprint);
    char *input = malloc((size_t)(job.elements * job.size));
    st_random random;
    st_random_seed(&random, 1);
    for (int64_t i = 0; i < job.elements; i++)
        st_element_store(dtype, input + i * job.size, given.values(i / given.shape[2] % given.shape[1], i % given.shape[2], &random));
    real = kernels_of(context);
    st_window_filter_kernels noting = *real;
    st_double_kernels doubles;
    noting.run_network[3] = note_integers;
    noting.stage_windows = note_stage;
    noting.slide_ordinal = note_alone;
    if (real->slide_pivots != NULL) noting.slide_pivots = note_pivots;
    if (real->doubles != NULL) {
        doubles = *real->doubles;
        doubles.run_network = note_doubles;
        noting.doubles = &doubles;
    }
    job.resources = st_resources_of(context);
    job.kernels = &noting;
    job.input = input;
    job.values = calloc((size_t)job.elements, (size_t)job.size);
    called = 0;
    assert_int_equal(st_filter_run(&job), ST_OK);
    const int64_t gap = 1 + job.elements * job.count / CHECKED_ELEMENTS;
    for (int64_t i = 0; i < job.elements; i += st_random_between(&random, 1, 2 * gap - 1)) check_result(&job, dtype, i);
    free(job.values);
    free(input);
    free(footprint);
    return called;
}

/* The portable kernels always move a window alone. */
static void expect_large(void **state, int expected, method_case given) {
    st_context **contexts = *state;
    for (int i = 0; i < CONTEXTS; i++)
        if (contexts[i] != NULL)
            assert_int_equal(run_case(contexts[i], given), kernels_of(contexts[i])->slide_pivots != NULL ? expected : ALONE);
}

static void test_pivots_move_boxes_disks_and_balls(void **state) {
    static const method_case cases[] = {{{2, 90, 150}, {1, 27, 30}, noise, .q = 0.3},
                                        {{1, 90, 150}, {1, 31, 31}, noise, ST_F64, .squared_radius = 240},
                                        {{30, 31, 40}, {8, 10, 9}, noise, ST_F16, .q = 1},
                                        {{30, 31, 40}, {13, 13, 13}, noise, .squared_radius = 36, .q = 0.001}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        method_case next = cases[i];
        expect_large(state, PIVOTS, next);
        next.values = gaps;
        expect_large(state, PIVOTS, next);
        next.nan = ST_QUANTILE_NAN_OMITTED;
        expect_large(state, PIVOTS, next);
    }
}

static void test_other_shapes_move_alone(void **state) {
    expect_large(state, PIVOTS, (method_case){{1, 60, 60}, {1, 31, 31}, noise, .squared_radius = 255});
    expect_large(state, ALONE, (method_case){{1, 60, 60}, {1, 31, 31}, noise, .squared_radius = 260}); /* the box cuts off its tips */
    expect_large(state, ALONE, (method_case){{1, 60, 60}, {1, 31, 31}, noise, .squared_radius = 255, .hole = 100});
    expect_large(state, ALONE, (method_case){{1, 60, 60}, {1, 32, 32}, noise, .squared_radius = 225});
    expect_large(state, ALONE, (method_case){{14, 14, 32}, {12, 13, 13}, noise, .squared_radius = 36}); /* a ball without one tip */
}

/* Coordinates have 8 bits. Ranks, counts and squared distances have 16. */
static void test_limits_of_pivots(void **state) {
    expect_large(state, PIVOTS, (method_case){{1, 150, 150}, {1, 181, 181}, noise, .q = 1});
    expect_large(state, ALONE, (method_case){{1, 20, 20}, {1, 182, 181}, noise, .q = 1});
    expect_large(state, PIVOTS, (method_case){{1, 100, 112}, {1, 60, 200}, noise, .q = 0.5});
    expect_large(state, PIVOTS, (method_case){{30, 30, 32}, {25, 25, 25}, noise, .q = 0.5});
    expect_large(state, ALONE, (method_case){{5, 5, 32}, {31, 31, 33}, noise, .q = 0.5}); /* the smallest tile has too many keys */
    expect_large(state, ALONE, (method_case){{1, 20, 20}, {1, 60, 256}, noise, .q = 1});
    expect_large(state, PIVOTS, (method_case){{1, 153, 155}, {1, 101, 101}, noise, .squared_radius = 2500});
}

static void test_pivots_skip_ties_but_give_up_on_long_searches(void **state) {
    expect_large(state, PIVOTS, (method_case){{1, 100, 192}, {1, 31, 31}, mask, .q = 0.5});
    expect_large(state, PIVOTS, (method_case){{30, 31, 40}, {9, 9, 9}, mask, .q = 0.5});
    expect_large(state, GAVE_UP | ALONE, (method_case){{1, 100, 192}, {1, 31, 31}, sloping_checkers, .q = 0.5});
}

/* The estimate for this disk's network is just above that of pivots. Only networks of 8 bytes note their calls. */
static void test_a_disk_prefers_a_network_that_is_nearly_as_fast(void **state) {
    st_context **contexts = *state;
    for (int i = 0; i < CONTEXTS; i++)
        if (contexts[i] != NULL && st_resources_of(contexts[i])->isa >= ST_ISA_AVX2)
            assert_int_equal(run_case(contexts[i], (method_case){{1, 224, 384}, {1, 21, 21}, mask, ST_F16, .squared_radius = 100}), 0);
}

/* The key of -inf is the one number that would become a NaN. */
static void test_networks_compare_doubles_where_keys_fit(void **state) {
    st_context **contexts = *state;
    for (int i = 0; i < 2 * CONTEXTS; i++) {
        st_context *context = contexts[i / 2];
        if (context == NULL) continue;
        method_case next = {{1, 40, 100}, {1, 4, 4}, extremes, .dtype = ST_F64};
        if (i % 2 == 1) next = (method_case){{1, 1, 4000}, {1, 1, 8}, extremes, .dtype = ST_F64};
        assert_int_equal(run_case(context, next), kernels_of(context)->doubles != NULL ? DOUBLES : INTEGERS);
        next.values = minus_infinity;
        assert_int_equal(run_case(context, next), INTEGERS);
    }
}

/* The tree is none of the filters' kernels. Other instruction sets may prefer their networks of doubles. */
static void test_long_windows_along_lines_take_the_merge_tree(void **state) {
    st_context **contexts = *state;
    for (int i = 0; i < 2 * CONTEXTS; i++) {
        st_context *context = contexts[i / 2];
        if (context == NULL) continue;
        method_case lines = {{2, 45, 700}, {1, 1, 100 + i}, noise, .q = 0.125 * i};
        if (i % 2 == 1) lines = (method_case){{1, 3, 16000}, {1, 1, 480 + i}, noise, .dtype = ST_F64};
        const int kernels = run_case(context, lines);
        if (st_resources_of(context)->isa == ST_ISA_AVX512) assert_int_equal(kernels, 0);
    }
}

static void test_small_windows_omit_nan_in_a_network(void **state) {
    static const st_dtype dtypes[] = {ST_F16, ST_BF16, ST_F32, ST_F64};
    static const double quantiles[] = {0.5, 0.001, 0.3, 0.75, 1};
    st_context **contexts = *state;
    for (int i = 0; i < CONTEXTS; i++) {
        for (int k = 0; k < 20 && contexts[i] != NULL; k++) {
            method_case next = {{2, 40, 128},  {1, 3, 3 - k % 3 / 2}, gaps,
                                dtypes[k % 4], .q = quantiles[k % 5], .nan = ST_QUANTILE_NAN_OMITTED};
            assert_true(run_case(contexts[i], next) & STAGED);
            next.q = 0.333333; /* 3 * q is too close to 1 for a fraction of 16 bits */
            if (k == 0) assert_false(run_case(contexts[i], next) & STAGED);
        }
    }
}

static void test_nan_that_propagates_is_never_staged(void **state) {
    const method_case given = {{1, 40, 128}, {1, 3, 3}, gaps, .nan = ST_QUANTILE_NAN_PROPAGATES};
    st_context *context = *(st_context **)*state;
    uint8_t footprint[9];
    st_filter_job job = job_of(&given, ST_F32, footprint);
    st_staged_plan plan = {.q = 0};
    job.resources = st_resources_of(context);
    job.kernels = kernels_of(context);
    assert_int_equal(st_plan_staged(&job, given.shape, INFINITY, &plan), ST_OK);
    assert_true(plan.plan.run == NULL);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_networks_select_every_rank),
                                       cmocka_unit_test(test_long_windows_along_lines_take_the_merge_tree),
                                       cmocka_unit_test(test_pivots_move_boxes_disks_and_balls),
                                       cmocka_unit_test(test_other_shapes_move_alone),
                                       cmocka_unit_test(test_limits_of_pivots),
                                       cmocka_unit_test(test_pivots_skip_ties_but_give_up_on_long_searches),
                                       cmocka_unit_test(test_a_disk_prefers_a_network_that_is_nearly_as_fast),
                                       cmocka_unit_test(test_networks_compare_doubles_where_keys_fit),
                                       cmocka_unit_test(test_small_windows_omit_nan_in_a_network),
                                       cmocka_unit_test(test_nan_that_propagates_is_never_staged)};
    return cmocka_run_group_tests(tests, open_contexts, close_contexts);
}
