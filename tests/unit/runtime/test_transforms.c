/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_transforms.c - fft.h against the sum that defines it, in long double: lengths, layouts, threads, what is refused. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "failing_host.h"
#include "random_elements.h"
#include "spiraltorch/spiraltorch.h"

static st_context *open_context(const st_host *host, int32_t threads, const char *cpu_disable) {
    st_context *context = NULL;
    const st_context_options options = {
        .struct_size = sizeof options, .threads = threads, .host = host, .heuristics = ST_HEURISTICS_NONE, .cpu_disable = cpu_disable};
    return st_context_create(&options, &context) == ST_OK ? context : NULL;
}

static double uniform(st_random *random) { return (double)(st_random_next(random) >> 11) * 0x1p-52 - 1; }

static double number_at(const void *numbers, int is_double, size_t place) {
    return is_double ? ((const double *)numbers)[place] : (double)((const float *)numbers)[place];
}

static void put(void *numbers, int is_double, size_t place, double value) {
    if (is_double)
        ((double *)numbers)[place] = value;
    else
        ((float *)numbers)[place] = (float)value;
}

typedef struct unit_circle {
    size_t length;
    long double *cosines, *sines;
} unit_circle;

static void open_circle(unit_circle *circle, size_t length, int inverse) {
    *circle = (unit_circle){length, malloc(length * sizeof *circle->cosines), malloc(length * sizeof *circle->sines)};
    for (size_t n = 0; n < length; n++) {
        const long double angle = 2 * acosl(-1) * (long double)n / (long double)length;
        circle->cosines[n] = cosl(angle);
        circle->sines[n] = inverse ? sinl(angle) : -sinl(angle);
    }
}

/* The squares of the error and of the result, of frequencies `step` apart. */
static void measure_error(const unit_circle *circle, size_t step, int is_double, const void *from, const void *to, long double sums[2]) {
    const size_t length = circle->length;
    const long double *cosines = circle->cosines, *sines = circle->sines;
    for (size_t k = 0; k < length; k += step) {
        long double re = 0, im = 0;
        for (size_t n = 0, turn = 0; n < length; n++, turn = (turn + k) % length) {
            const long double a = number_at(from, is_double, 2 * n), b = number_at(from, is_double, 2 * n + 1);
            re += a * cosines[turn] - b * sines[turn];
            im += a * sines[turn] + b * cosines[turn];
        }
        const long double a = re - number_at(to, is_double, 2 * k), b = im - number_at(to, is_double, 2 * k + 1);
        sums[0] += a * a + b * b;
        sums[1] += re * re + im * im;
    }
}

static int has_large_factor(size_t length) {
    for (size_t factor = 2; factor <= 13; factor++)
        while (length % factor == 0) length /= factor;
    return length > 1;
}

/*
 * The root mean square of the relative error over 8 draws, in units of the rounding error times the root of log2 N: at most 0.5 where
 * all factors are small, as FFTW has it, and 1 elsewhere.
 */
static void assert_exact(st_context *context, size_t length, size_t step, int is_double, st_random *random) {
    const int64_t extent = (int64_t)length;
    st_fft_request request;
    st_fft *fft;
    unit_circle circle;
    long double sums[2] = {0};
    const int inverse = (int)st_random_below(random, 2);
    st_fft_request_init(&request, ST_FFT_COMPLEX, is_double ? ST_F64 : ST_F32, 1, &extent);
    request.inverse = inverse;
    request.norm = inverse ? ST_FFT_FORWARD : ST_FFT_BACKWARD;
    assert_int_equal(st_fft_create(context, &request, "cpu", NULL, &fft), ST_OK);
    double *from = malloc(length * 2 * sizeof *from), *to = malloc(length * 2 * sizeof *to);
    open_circle(&circle, length, inverse);
    for (int draw = 0; draw < 8; draw++) {
        for (size_t i = 0; i < 2 * length; i++) put(from, is_double, i, uniform(random));
        assert_int_equal(st_fft_run(fft, from, to, NULL, 0), ST_OK);
        measure_error(&circle, step, is_double, from, to, sums);
    }
    const double error = (double)sqrtl(sums[0] / sums[1]), epsilon = is_double ? DBL_EPSILON : (double)FLT_EPSILON;
    const double bound = (has_large_factor(length) ? 1 : 0.5) * epsilon * sqrt(log2((double)length));
    if (error > bound) fail_msg("length %zu, %s: error %g, bound %g", length, is_double ? "f64" : "f32", error, bound);
    free(circle.cosines);
    free(circle.sines);
    free(from);
    free(to);
    st_fft_destroy(fft);
}

static void test_errors_of_any_length(void **state) {
    (void)state;
    static const char *const disabled[] = {"", "avx512", "avx512,avx2,neon"};
    st_random random;
    st_random_seed(&random, 1);
    for (size_t set = 0; set < sizeof disabled / sizeof *disabled; set++) {
        st_context *context = open_context(NULL, 1, disabled[set]);
        for (size_t length = 2; length <= 40; length++) assert_exact(context, length, 1, (int)(length % 2), &random);
        for (int i = 0; i < 12; i++) assert_exact(context, 41 + (size_t)st_random_below(&random, 2008), 61, i % 2, &random);
        assert_exact(context, 4096, 97, 0, &random);
        assert_exact(context, 16384, 1021, 1, &random);
        assert_exact(context, 30030, 3001, 1, &random);
        st_context_destroy(context);
    }
}

static void test_errors_of_long_lines(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 2);
    st_context *context = open_context(NULL, 2, NULL);
    assert_exact(context, 1 << 19, 300001, 0, &random);
    assert_exact(context, 300007, 200001, 1, &random);
    st_context_destroy(context);
}

/* ---- arrays: each axis by the sum ---------------------------------------------------------------------------------- */

enum { MOST = 4096 };

typedef struct complex_array {
    int32_t dimensions;
    int64_t extents[4];
    size_t count;
    long double numbers[2 * MOST];
} complex_array;

static void transform_axis(complex_array *array, int32_t axis, int inverse) {
    static long double line[2 * MOST], roots[2 * MOST];
    const size_t length = (size_t)array->extents[axis];
    size_t inner = 1;
    if (length == 0) return;
    for (int32_t i = axis + 1; i < array->dimensions; i++) inner *= (size_t)array->extents[i];
    for (size_t n = 0; n < length; n++) {
        const long double angle = (inverse ? 2 : -2) * acosl(-1) * (long double)n / (long double)length;
        roots[2 * n] = cosl(angle);
        roots[2 * n + 1] = sinl(angle);
    }
    for (size_t first = 0; first < array->count; first++) {
        if (first / inner % length != 0) continue;
        for (size_t k = 0; k < length; k++) {
            long double re = 0, im = 0;
            for (size_t n = 0; n < length; n++) {
                const long double *x = &array->numbers[2 * (first + n * inner)], *w = &roots[2 * (k * n % length)];
                re += x[0] * w[0] - x[1] * w[1];
                im += x[0] * w[1] + x[1] * w[0];
            }
            line[2 * k] = re;
            line[2 * k + 1] = im;
        }
        for (size_t k = 0; k < length; k++) memcpy(&array->numbers[2 * (first + k * inner)], &line[2 * k], 2 * sizeof *line);
    }
}

/* A layout of the extents: dimensions in any order, gaps, and directions. Returns the numbers that it spans. */
static size_t random_layout(st_random *random, int32_t dimensions, const int64_t *extents, st_view *view) {
    int32_t order[4];
    int64_t stride = 1;
    st_view_init(view, dimensions, extents);
    for (int32_t i = 0; i < dimensions; i++) order[i] = i;
    if (st_random_chance(random, 1, 2))
        for (int32_t i = dimensions - 1; i > 0; i--) {
            const int32_t other = (int32_t)st_random_below(random, (uint64_t)i + 1), kept = order[i];
            order[i] = order[other];
            order[other] = kept;
        }
    for (int32_t i = dimensions - 1; i >= 0; i--) {
        const int64_t extent = extents[order[i]];
        if (st_random_chance(random, 1, 4)) stride += (int64_t)st_random_below(random, 3);
        view->strides[order[i]] = stride;
        if (st_random_chance(random, 1, 5)) {
            view->base += (extent - 1) * stride;
            view->strides[order[i]] = -stride;
        }
        stride *= extent;
    }
    return (size_t)stride;
}

static size_t place_of(const st_view *view, size_t position) {
    int64_t place = view->base;
    for (int32_t i = view->dimensions - 1; i >= 0; i--) {
        place += (int64_t)(position % (size_t)view->extents[i]) * view->strides[i];
        position /= (size_t)view->extents[i];
    }
    return (size_t)place;
}

static void random_choice(st_random *random, st_choice *choice) {
    *choice = (st_choice){.mk = st_random_chance(random, 1, 2) ? ST_MK_SHARED : ST_MK_WARP,
                          .wg = 1,
                          .tile_cols = st_random_chance(random, 1, 2) ? 64 : 4096,
                          .radix = st_random_chance(random, 1, 2) ? 2 : 4,
                          .segments = 1};
}

/* Any layout, any axes, any Choice; forward, back, and in place. */
static void check_array(st_context *context, st_random *random) {
    static complex_array right;
    const int is_double = (int)st_random_below(random, 2), is_real = (int)st_random_below(random, 2);
    const int32_t dimensions = 1 + (int32_t)st_random_below(random, 4);
    int64_t extents[4] = {0}, halved[4];
    right.count = 1;
    for (int32_t i = 0; i < dimensions; i++) {
        extents[i] = 1 + (int64_t)st_random_below(random, dimensions == 1 ? 200 : dimensions == 2 ? 40 : 7);
        right.count *= (size_t)extents[i];
    }
    st_fft_request request;
    st_fft_request_init(&request, is_real ? ST_FFT_REAL : ST_FFT_COMPLEX, is_double ? ST_F64 : ST_F32, dimensions, extents);
    request.axis_count = 1 + (int32_t)st_random_below(random, (uint64_t)dimensions);
    for (int32_t i = 0; i < request.axis_count; i++) request.axes[i] = (int32_t)((i + (int32_t)right.count) % dimensions);
    memcpy(halved, extents, sizeof halved);
    if (is_real) halved[request.axes[request.axis_count - 1]] = halved[request.axes[request.axis_count - 1]] / 2 + 1;
    const size_t in_span = random_layout(random, dimensions, extents, &request.input);
    const size_t out_span = random_layout(random, dimensions, halved, &request.output);
    double *input = calloc(in_span, 16), *output = calloc(out_span, 16), *back = calloc(in_span, 16);
    right.dimensions = dimensions;
    memcpy(right.extents, extents, sizeof extents);
    long double norm = 0, error = 0;
    for (size_t i = 0; i < right.count; i++)
        for (size_t part = 0; part < 2; part++) {
            const double value = part == 1 && is_real ? 0 : uniform(random);
            if (is_real && part == 0) put(input, is_double, place_of(&request.input, i), value);
            if (!is_real) put(input, is_double, 2 * place_of(&request.input, i) + part, value);
            right.numbers[2 * i + part] = is_double ? value : (float)value;
        }
    for (int32_t i = 0; i < request.axis_count; i++) transform_axis(&right, request.axes[i], 0);
    st_choice choice;
    random_choice(random, &choice);
    st_fft *fft;
    assert_int_equal(st_fft_create(context, &request, NULL, &choice, &fft), ST_OK);
    assert_int_equal(st_fft_run(fft, input, output, NULL, 0), ST_OK);
    st_fft_destroy(fft);
    st_view whole, half;
    st_view_init(&whole, dimensions, extents);
    st_view_init(&half, dimensions, halved);
    size_t halved_count = 1;
    for (int32_t i = 0; i < dimensions; i++) halved_count *= (size_t)halved[i];
    for (size_t i = 0; i < halved_count; i++) {
        /* The position in the whole array. */
        size_t left = i, position = 0;
        for (int32_t d = dimensions - 1; d >= 0; d--) {
            position += left % (size_t)halved[d] * (size_t)whole.strides[d];
            left /= (size_t)halved[d];
        }
        for (size_t part = 0; part < 2; part++) {
            const long double value = right.numbers[2 * position + part];
            const long double off = value - number_at(output, is_double, 2 * place_of(&request.output, i) + part);
            norm += value * value;
            error += off * off;
        }
    }
    const double bound = 4 * (is_double ? DBL_EPSILON : (double)FLT_EPSILON);
    if (!(sqrtl(error) <= bound * sqrtl(norm)))
        fail_msg("%d dimensions, %lld x %lld ..., real %d: error %Lg", dimensions, (long long)extents[0],
                 (long long)(dimensions > 1 ? extents[1] : 1), is_real, sqrtl(error / norm));
    const st_view kept = request.input;
    request.input = request.output;
    request.output = kept;
    request.inverse = 1;
    assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
    void *const target = is_real ? back : output;
    if (!is_real) memcpy(&request.output, &request.input, sizeof request.output);
    assert_int_equal(st_fft_run(fft, output, back, NULL, 0), ST_OK);
    st_fft_destroy(fft);
    if (!is_real) { /* the same in place */
        assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
        assert_int_equal(st_fft_run(fft, output, target, NULL, 0), ST_OK);
        st_fft_destroy(fft);
    }
    for (size_t i = 0; i < right.count; i++)
        for (size_t part = 0; part < (is_real ? 1 : 2); part++) {
            const size_t width = is_real ? 1 : 2;
            const double want = number_at(input, is_double, width * place_of(&kept, i) + part);
            assert_true(fabs(number_at(back, is_double, width * place_of(&kept, i) + part) - want) <= 4 * bound);
            if (!is_real) assert_true(fabs(number_at(target, is_double, 2 * place_of(&request.output, i) + part) - want) <= 4 * bound);
        }
    free(input);
    free(output);
    free(back);
}

static void test_arrays_of_any_layout(void **state) {
    (void)state;
    st_random random;
    st_random_seed(&random, 3);
    for (int32_t threads = 1; threads <= 3; threads++) {
        st_context *context = open_context(NULL, threads, threads == 2 ? "avx512" : NULL);
        for (int i = 0; i < 60; i++) check_array(context, &random);
        st_context_destroy(context);
    }
}

static void test_threads_change_no_bit(void **state) {
    (void)state;
    static const int64_t shapes[][2] = {{1, 65536}, {3, 5000}, {70, 96}, {1, 10007}};
    st_random random;
    st_random_seed(&random, 4);
    for (size_t shape = 0; shape < sizeof shapes / sizeof *shapes; shape++)
        for (int32_t axis = 0; axis < 2; axis++) {
            const size_t count = (size_t)(shapes[shape][0] * shapes[shape][1]);
            float *input = malloc(count * 8), *first = malloc(count * 8), *output = malloc(count * 8);
            for (size_t i = 0; i < 2 * count; i++) input[i] = (float)uniform(&random);
            for (int32_t threads = 1; threads <= 4; threads++) {
                st_context *context = open_context(NULL, threads, NULL);
                st_fft_request request;
                st_fft *fft;
                st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, shapes[shape]);
                request.axes[0] = axis;
                assert_int_equal(st_fft_create(context, &request, NULL, NULL, &fft), ST_OK);
                assert_int_equal(st_fft_run(fft, input, threads == 1 ? first : output, NULL, 0), ST_OK);
                if (threads > 1) assert_memory_equal(first, output, count * 8);
                st_fft_destroy(fft);
                st_context_destroy(context);
            }
            free(input);
            free(first);
            free(output);
        }
}

/* ---- what is refused ----------------------------------------------------------------------------------------------- */

static void assert_refused(st_context *context, const st_fft_request *request, const char *named) {
    st_fft *fft;
    assert_int_equal(st_fft_create(context, request, NULL, NULL, &fft), ST_E_ARGUMENT);
    assert_null(fft);
    if (strstr(st_last_message(), named) != st_last_message()) fail_msg("%s: %s", named, st_last_message());
}

static void test_what_is_refused(void **state) {
    (void)state;
    const int64_t extents[] = {4, 6};
    st_context *context = open_context(NULL, 1, NULL);
    st_fft_request good, request;
    st_fft_request_init(&good, ST_FFT_COMPLEX, ST_F32, 2, extents);
#define REFUSED(named, change)                                                                                                             \
    request = good;                                                                                                                        \
    change;                                                                                                                                \
    assert_refused(context, &request, named)
    REFUSED("form:", request.form = 9);
    REFUSED("dtype:", request.dtype = ST_I32);
    REFUSED("norm:", request.norm = 3);
    REFUSED("inverse:", request.inverse = 2);
    REFUSED("axes: the array", request.axes[0] = 2);
    REFUSED("axes: axis 1 is named twice", (request.axis_count = 2, request.axes[1] = 1));
    REFUSED("axis_count:", request.axis_count = 3);
    REFUSED("output: dimension 1", request.output.extents[1] = 5);
    REFUSED("output: some of its elements", request.output.strides[0] = 3);
    REFUSED("axes: axis 1 has no numbers", (request.input.extents[1] = 0, request.output.extents[1] = 0));
    REFUSED("input: dimension 0", request.input.extents[0] = -1);
    REFUSED("input: strides exceed", request.input.strides[0] = INT64_MAX / 4);
    REFUSED("order:", (request.form = ST_FFT_FRACTIONAL, request.order = (double)NAN));
    REFUSED("step:", (request.form = ST_FFT_DIFFERINT, request.step = 0));
    REFUSED("request.struct_size", request.struct_size = 8);
#undef REFUSED
    float numbers[100] = {0};
    st_fft *fft;
    assert_int_equal(st_fft_create(context, &good, NULL, NULL, &fft), ST_OK);
    assert_int_equal(st_fft_run(fft, numbers, numbers + 2, NULL, 0), ST_E_ARGUMENT);
    assert_int_equal(st_fft_run(fft, numbers, numbers + 48, numbers, 1), ST_E_CAPACITY);
    numbers[3] = FLT_MAX;
    numbers[5] = FLT_MAX;
    assert_int_equal(st_fft_run(fft, numbers, numbers + 48, NULL, 0), ST_E_RANGE);
    numbers[3] = INFINITY; /* which stays in its line */
    assert_int_equal(st_fft_run(fft, numbers, numbers + 48, NULL, 0), ST_OK);
    assert_true(isnan(numbers[48]) || isinf(numbers[49]));
    for (size_t i = 60; i < 96; i++) assert_true(numbers[i] == 0);
    st_fft_destroy(fft);
    good.input.extents[0] = good.output.extents[0] = 0; /* no lines: nothing to do */
    assert_int_equal(st_fft_create(context, &good, NULL, NULL, &fft), ST_OK);
    assert_int_equal(st_fft_run(fft, NULL, NULL, NULL, 0), ST_OK);
    st_fft_destroy(fft);
    st_context_destroy(context);
}

static void test_no_memory(void **state) {
    (void)state;
    static const int64_t lengths[] = {60, 70000, 71};
    for (size_t which = 0; which < sizeof lengths / sizeof *lengths; which++) {
        int done = 0;
        for (int64_t nth = 1; !done; nth++) {
            st_failing_host failing;
            st_failing_host_open(&failing, 0);
            st_context *context = open_context(&failing.host, 1, NULL);
            st_fft_request request;
            st_fft *fft;
            st_fft_request_init(&request, ST_FFT_REAL, ST_F32, 1, &lengths[which]);
            float *input = calloc((size_t)lengths[which], 4), *output = calloc((size_t)lengths[which], 8);
            failing.fail_at = failing.events + nth;
            st_status status = st_fft_create(context, &request, NULL, NULL, &fft);
            if (status == ST_OK) status = st_fft_run(fft, input, output, NULL, 0);
            done = failing.failures == 0;
            assert_int_equal(status, done ? ST_OK : ST_E_MEMORY);
            st_fft_destroy(fft);
            free(input);
            free(output);
            st_context_destroy(context);
            assert_true(st_failing_host_close(&failing));
        }
    }
}

/* The memory that a run takes where the caller gives none is there for the next one, and at the end given back. */
static void test_scratch_is_kept(void **state) {
    (void)state;
    const int64_t length = 1 << 14;
    st_failing_host counting;
    st_failing_host_open(&counting, 0);
    st_context *context = open_context(&counting.host, 1, NULL);
    st_fft_request request;
    st_fft *fft;
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F64, 1, &length);
    assert_int_equal(st_fft_create(context, &request, "cpu", NULL, &fft), ST_OK);
    double *numbers = calloc((size_t)length * 4, sizeof *numbers);
    assert_int_equal(st_fft_run(fft, numbers, numbers + 2 * length, NULL, 0), ST_OK);
    const int64_t events = counting.events;
    assert_int_equal(st_fft_run(fft, numbers, numbers + 2 * length, NULL, 0), ST_OK);
    assert_true(events > 0 && counting.events == events);
    free(numbers);
    st_fft_destroy(fft);
    st_context_destroy(context);
    assert_true(st_failing_host_close(&counting));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_errors_of_any_length), cmocka_unit_test(test_errors_of_long_lines),
        cmocka_unit_test(test_arrays_of_any_layout), cmocka_unit_test(test_threads_change_no_bit),
        cmocka_unit_test(test_what_is_refused),      cmocka_unit_test(test_no_memory),
        cmocka_unit_test(test_scratch_is_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
