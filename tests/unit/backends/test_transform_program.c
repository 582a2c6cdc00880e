/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_transform_program.c - programs for Fourier transforms on a GPU, without a GPU: how many dispatches they take, that limits hold, and
 * that their texts are valid where a validator is.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "device/caps.h"
#include "device/choice_fields.h"
#include "failing_host.h"
#include "gpu/fft/fft_program.h"
#include "gpu/text/translate.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/planner.h"
#include "kernel_names.h"
#include "plan/effects.h"
#include "random_elements.h"
#include "spectral/fft_request.h"
#include "wgsl_texts.h"
#include "workgroup_memory.h"

static const st_gpu_limits floor_limits = {128u << 20, 256, 16 << 10, 65535, 0, 0, 256, 0, 0};
static const st_gpu_limits large_limits = {(uint64_t)2 << 30, 1024, 48 << 10, 65535, 32, 132, 16, 0, 0};

static st_gpu_program program;
static char text[1 << 17], translated[1 << 17];

#define NUMBER(name) {#name, "u32", offsetof(st_gpu_transform_numbers, name)}

static void test_numbers_are_their_twin(void **state) {
    (void)state;
    static const st_twin_field fields[] = {NUMBER(groups_x),
                                           NUMBER(columns),
                                           NUMBER(lines),
                                           NUMBER(first_line),
                                           NUMBER(levels),
                                           NUMBER(line_levels),
                                           NUMBER(done_levels),
                                           NUMBER(root_levels),
                                           NUMBER(roots),
                                           NUMBER(fine_roots),
                                           NUMBER(halves),
                                           NUMBER(dimensions),
                                           NUMBER(flags),
                                           {"scale", "f32", offsetof(st_gpu_transform_numbers, scale)},
                                           NUMBER(from_base),
                                           NUMBER(from_step),
                                           NUMBER(from_part),
                                           NUMBER(from_count),
                                           NUMBER(from_factors),
                                           NUMBER(to_base),
                                           NUMBER(to_step),
                                           NUMBER(to_part),
                                           NUMBER(to_count),
                                           NUMBER(to_factors),
                                           {"extra", "array<vec4<u32>, 8>", offsetof(st_gpu_transform_numbers, extra)}};
    st_assert_twins(st_gpu_file_text("transform_numbers.wgsl"), fields, sizeof fields / sizeof fields[0], sizeof(st_gpu_transform_numbers));
    assert_true(sizeof(st_gpu_transform_numbers) <= sizeof(st_gpu_numbers)); /* which is what uniforms have room for */
}

static void expect_constant(const char *name, unsigned value) {
    char line[64];
    snprintf(line, sizeof line, "const %s = %uu;", name, value);
    if (strstr(st_gpu_file_text("transform_numbers.wgsl"), line) == NULL) fail_msg("transform_numbers.wgsl has no \"%s\"", line);
}

static void test_constants_are_their_twins(void **state) {
    (void)state;
    expect_constant("FLAG_LINES_ACROSS", ST_GPU_TRANSFORM_LINES_ACROSS);
    expect_constant("FLAG_READ_ACROSS", ST_GPU_TRANSFORM_READ_ACROSS);
    expect_constant("FLAG_WRITE_ACROSS", ST_GPU_TRANSFORM_WRITE_ACROSS);
    expect_constant("FLAG_READ_SWAPPED", ST_GPU_TRANSFORM_READ_SWAPPED);
    expect_constant("FLAG_WRITE_SWAPPED", ST_GPU_TRANSFORM_WRITE_SWAPPED);
    expect_constant("FLAG_READ_FACTORS", ST_GPU_TRANSFORM_READ_FACTORS);
    expect_constant("FLAG_WRITE_FACTORS", ST_GPU_TRANSFORM_WRITE_FACTORS);
    expect_constant("FLAG_READ_FOLDED", ST_GPU_TRANSFORM_READ_FOLDED);
    expect_constant("FLAG_READ_MIRRORED", ST_GPU_TRANSFORM_READ_MIRRORED);
    expect_constant("FLAG_WRITE_BACKWARDS", ST_GPU_TRANSFORM_WRITE_BACKWARDS);
    expect_constant("FLAG_WRITE_UNFOLDED", ST_GPU_TRANSFORM_WRITE_UNFOLDED);
    expect_constant("FLAG_READ_HALVED", ST_GPU_TRANSFORM_READ_HALVED);
    expect_constant("STATE_FLAGS", ST_GPU_STATE_FLAGS);
    expect_constant("FLAG_OTHER_LANES", ST_GPU_FLAG_LANES);
    expect_constant("SIDE_INPUT", ST_GPU_SIDE_INPUT);
    expect_constant("SIDE_VALUES", ST_GPU_SIDE_VALUES);
    expect_constant("SIDE_SCRATCH", ST_GPU_SIDE_SCRATCH);
    expect_constant("FROM_STRIDES", ST_VIEW_DIMENSIONS);
    expect_constant("TO_STRIDES", 2 * ST_VIEW_DIMENSIONS);
    expect_constant("FACTORS", 3 * ST_VIEW_DIMENSIONS);
}

/* ---- programs ----------------------------------------------------------------------------------------------------------- */

/* Composes for packed arrays. */
static st_status compose(const st_fft_request *given, const st_choice *choice, const st_gpu_limits *limits) {
    st_fft_request request;
    int64_t lines, read = st_fft_reads_complex(given) ? 8 : 4, written = st_fft_writes_complex(given) ? 8 : 4;
    st_choice choices[ST_VIEW_DIMENSIONS];
    assert_int_equal(st_fft_request_check(given, &request, &lines), ST_OK);
    for (int32_t i = 0; i < request.axis_count; i++) choices[i] = *choice;
    for (int32_t i = 0; i < request.input.dimensions; i++) {
        read *= request.input.extents[i];
        written *= request.output.extents[i];
    }
    const st_gpu_transform_layout layout = {.input_bytes = (uint64_t)read, .values_bytes = (uint64_t)written};
    return st_gpu_compose_transform(&request, choices, limits, &layout, &program);
}

static void test_dispatches(void **state) {
    (void)state;
    static const struct {
        int64_t lines, length;
        int32_t mk, tile, segments;
        uint32_t dispatches;
    } cases[] = {{1024, 2048, 1, 2048, 1, 1}, {1024, 2048, 1, 2048, 3, 3}, {1024, 16384, 1, 2048, 2, 4}, {1, 1 << 20, 1, 2048, 1, 2},
                 {1, 1 << 22, 1, 2048, 1, 2}, {64, 1000, 1, 2048, 1, 1},   {64, 1025, 1, 2048, 1, 4},    {64, 1001, 1, 2048, 1, 2},
                 {64, 1000, 2, 256, 1, 4},    {5, 256, 2, 256, 1, 1},      {5, 512, 2, 256, 1, 2},       {1, 1, 1, 2048, 1, 1},
                 {0, 2048, 1, 2048, 1, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const int64_t extents[] = {cases[i].lines, cases[i].length};
        const st_choice choice = {.mk = cases[i].mk, .wg = 256, .tile_cols = cases[i].tile, .radix = 4, .segments = cases[i].segments};
        st_fft_request request;
        st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
        assert_int_equal(compose(&request, &choice, &large_limits), ST_OK);
        if (program.count != cases[i].dispatches)
            fail_msg("%lld x %lld: %u dispatches, not %u", (long long)extents[0], (long long)extents[1], program.count,
                     cases[i].dispatches);
    }
}

/* Without a rule or a measurement powers of two take one dispatch where they fit on chip, and else two, each reading every number once. */
static void test_usual_dispatches(void **state) {
    (void)state;
    const st_device_caps devices[] = {st_caps_wgpu(32, 1, 256), st_caps_wgpu(1, 0, 256), st_caps_cuda(32, 1024)};
    for (size_t i = 0; i < sizeof devices / sizeof devices[0]; i++)
        for (int64_t length = 2; length <= 1 << 20; length *= 2) {
            const int64_t extents[] = {(1 << 20) / length, length};
            st_rank_request asked;
            st_fft_request request;
            st_choice choice;
            st_rank_request_init(&asked, ST_FFT, extents[0], length, 0);
            st_gpu_fallback(&asked, &devices[i], &choice);
            st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
            assert_int_equal(compose(&request, &choice, i == 2 ? &large_limits : &floor_limits), ST_OK);
            if (program.count != (length <= choice.tile_cols ? 1 : 2))
                fail_msg("length %lld: %u dispatches", (long long)length, program.count);
            for (uint32_t s = 0; s < program.count; s++) {
                const st_gpu_step *step = &program.steps[s];
                assert_int_equal((int64_t)step->transform.columns << step->transform.levels, extents[0] * length);
            }
        }
}

/* Kinds of variants whose texts were looked at. */
static uintptr_t seen[64][4];
static int kinds;

static void check_text(const st_gpu_variant *variant, const st_gpu_limits *limits, int validated) {
    const uintptr_t kind[4] = {(uintptr_t)variant->kernel, (variant->source * 3 + variant->sink) * 2 + variant->packed, variant->unroll,
                               variant->radix};
    size_t length;
    for (int i = 0; i < kinds; i++)
        if (memcmp(seen[i], kind, sizeof kind) == 0) return;
    if (kinds == 64) return;
    memcpy(seen[kinds++], kind, sizeof kind);
    assert_int_equal(st_gpu_source(variant, text, sizeof text, &length), ST_OK);
    assert_null(strchr(text, '$'));
    assert_in_range(st_declared_bytes(text, variant), 0, limits->shared_bytes);
    if (validated) st_validate_text(text, variant);
    if (st_gpu_translate(text, translated, sizeof translated, &length) != ST_OK) fail_msg("%s", st_last_message());
}

static st_fft_request random_request(st_random *random) {
    st_fft_request request;
    int64_t extents[3];
    for (int i = 0; i < 3; i++) extents[i] = 1 + (int64_t)st_random_below(random, i == 1 ? 3000 : 40);
    st_fft_request_init(&request, (int32_t)st_random_below(random, 2), ST_F32, 3, extents);
    if (request.form == ST_FFT_REAL && st_random_below(random, 2)) {
        const st_view real_side = request.input;
        request.input = request.output;
        request.output = real_side;
        request.inverse = 1;
    }
    request.axis_count = 1 + (int32_t)st_random_below(random, 3);
    for (int32_t i = 0; i < request.axis_count; i++) request.axes[i] = 2 - request.axis_count + 1 + i;
    return request;
}

/*
 * A step binds the arrays that it reads or writes, and no others: these may be smaller than one number of its kernel, which a device
 * refuses.
 */
static void check_bindings(void) {
    for (uint32_t s = 0; s < program.count; s++) {
        const st_gpu_step *step = &program.steps[s];
        const st_gpu_variant *variant = &step->variant;
        const uint64_t least = variant->packed ? 8 : 4;
        const int reads = variant->source == ST_GPU_SIDE_INPUT;
        const int writes = variant->source == ST_GPU_SIDE_VALUES || variant->sink == ST_GPU_SIDE_VALUES;
        assert_in_range(step->input.bytes, reads ? least : 0, reads ? UINT32_MAX : 0);
        assert_in_range(step->values.bytes, writes ? least : 0, writes ? UINT32_MAX : 0);
        assert_true(program.scratch_bytes == 0 || program.scratch_bytes >= 8);
    }
}

static void test_limits_hold(void **state) {
    (void)state;
    const int validated = st_has_validator();
    st_random random;
    st_random_seed(&random, 5);
    for (int i = 0; i < 400; i++) {
        const st_gpu_limits *limits = st_random_below(&random, 2) ? &floor_limits : &large_limits;
        const st_fft_request request = random_request(&random);
        const st_choice choice = {.mk = 1 + (int32_t)st_random_below(&random, 2),
                                  .wg = (int32_t)st_random_below(&random, 1100),
                                  .tile_cols = (int32_t)st_random_below(&random, 9000),
                                  .radix = 2 + 2 * (int32_t)st_random_below(&random, 2),
                                  .segments = (int32_t)st_random_below(&random, 70)};
        const st_status status = compose(&request, &choice, limits);
        if (status != ST_OK) fail_msg("%s", st_last_message());
        assert_in_range(program.count, 1, ST_GPU_MOST_STEPS);
        assert_true(program.scratch_bytes <= limits->binding_bytes && program.scratch_bytes % 4 == 0);
        for (uint32_t s = 0; s < program.count; s++) {
            const st_gpu_step *step = &program.steps[s];
            assert_in_range(step->variant.workgroup, 1, limits->invocations);
            assert_in_range(step->groups[0], 1, limits->groups);
            assert_in_range(step->groups[1], 1, limits->groups);
            check_text(&step->variant, limits, validated);
        }
        check_bindings();
    }
    assert_true(kinds > 20);
}

/* All arrays of up to three dimensions with one or two numbers along each, forwards and back, beside each other and in place. */
static void test_smallest_arrays(void **state) {
    (void)state;
    const st_choice choice = {.mk = ST_MK_SHARED, .wg = 64, .tile_cols = 512, .radix = 4, .segments = 1},
                    choices[] = {choice, choice, choice};
    for (int number = 0; number < 3 * 8 * 4; number++) {
        const int32_t dimensions = 1 + number % 3, bits = number / 3 % 8, form = number / 24 % 2 ? ST_FFT_REAL : ST_FFT_COMPLEX;
        const int64_t extents[] = {1 + (bits & 1), 1 + (bits >> 1 & 1), 1 + (bits >> 2)};
        st_fft_request request, resolved;
        int64_t lines;
        st_fft_request_init(&request, form, ST_F32, dimensions, extents);
        request.axis_count = dimensions;
        for (int32_t i = 0; i < dimensions; i++) request.axes[i] = i;
        if (number / 48) {
            const st_view real_side = request.input;
            request.input = request.output;
            request.output = real_side;
            request.inverse = 1;
        }
        assert_int_equal(compose(&request, &choice, &floor_limits), ST_OK);
        check_bindings();
        assert_int_equal(st_fft_request_check(&request, &resolved, &lines), ST_OK);
        const st_gpu_transform_layout in_place = {.values_bytes = 8 * 8, .in_place = 1};
        assert_int_equal(st_gpu_compose_transform(&resolved, choices, &floor_limits, &in_place, &program), ST_OK);
        check_bindings();
    }
}

/* ---- tables --------------------------------------------------------------------------------------------------------------- */

/* Every allocation that fails is answered, and leaves nothing behind; axes of one shape have one set of tables. */
static void test_tables(void **state) {
    (void)state;
    static const int64_t extents[] = {11, 4096, 4096, 46};
    const st_choice choice = {.mk = ST_MK_SHARED, .wg = 64, .tile_cols = 512, .radix = 4}, choices[] = {choice, choice, choice, choice};
    st_fft_request given, request;
    st_gpu_transform_shape shape, one;
    int64_t lines, fail_at = 0;
    st_fft_request_init(&given, ST_FFT_REAL, ST_F32, 4, extents);
    given.axis_count = 4;
    for (int32_t i = 0; i < 4; i++) given.axes[i] = i;
    assert_int_equal(st_fft_request_check(&given, &request, &lines), ST_OK);
    assert_int_equal(st_gpu_transform_shape_of(&request, choices, &floor_limits, &shape), ST_OK);
    one = shape;
    one.count = 3;
    one.lines[1] = one.lines[3];
    one.lines[2] = shape.lines[1];
    const size_t bytes = (size_t)st_gpu_transform_table_bytes(&shape);
    assert_int_equal(bytes, st_gpu_transform_table_bytes(&one));
    float *tables = malloc(bytes), *again = malloc(bytes);
    for (st_status status = ST_E_MEMORY; status != ST_OK;) {
        st_failing_host failing;
        st_failing_host_open(&failing, ++fail_at);
        status = st_gpu_transform_tables(&failing.host, &shape, fail_at % 2 ? tables : again);
        assert_int_equal(status, failing.failures > 0 ? ST_E_MEMORY : ST_OK);
        assert_true(st_failing_host_close(&failing));
    }
    assert_in_range(fail_at, 8, 100);
    const float *full = fail_at % 2 ? tables : again;
    for (size_t i = 0; i < bytes / 4; i++) assert_true(fabsf(full[i]) <= 1); /* NaN neither */
    free(tables);
    free(again);
}

/* ---- the fields of a Choice ------------------------------------------------------------------------------------------------ */

/* Each field that is said to act changes the programs of some lines, one that is not said to changes none. */
static void test_fields_do_what_is_said(void **state) {
    (void)state;
    static st_gpu_program other;
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(32, 1, 1024), large_limits.shared_bytes);
    int64_t shows[ST_FIELDS] = {0};
    st_random random;
    st_random_seed(&random, 7);
    for (int i = 0; i < 4000; i++) {
        const int64_t extents[] = {1 + (int64_t)st_random_below(&random, 500), 2 + (int64_t)st_random_below(&random, 20000)};
        const int32_t field = (int32_t)st_random_below(&random, ST_FIELDS), high = st_choice_field_at(field)->high;
        st_plan plan = {.caps = caps};
        st_rank_request_init(&plan.request, ST_FFT, extents[0], extents[1], 0);
        st_choice drawn = {.mk = 1 + (int32_t)st_random_below(&random, 2),
                           .wg = 32 << st_random_below(&random, 6),
                           .tile_cols = 64 << st_random_below(&random, 7),
                           .segments = (int32_t)st_random_below(&random, 17)};
        st_gpu_normalise(&plan.request, &caps, &drawn, NULL);
        plan.choice = drawn;
        st_choice_set(&drawn, field, (int32_t)st_random_below(&random, (uint64_t)(high > 8192 ? 8192 : high) + 1));
        if (!st_gpu_legal(ST_FFT, drawn.mk, drawn.mkd)) continue;
        st_gpu_normalise(&plan.request, &caps, &drawn, NULL);
        int others = 0;
        for (int32_t j = 0; j < ST_FIELDS; j++) others += j != field && st_choice_get(&drawn, j) != st_choice_get(&plan.choice, j);
        if (others > 0 || st_choice_get(&drawn, field) == st_choice_get(&plan.choice, field)) continue;
        st_fft_request request;
        st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
        assert_int_equal(compose(&request, &drawn, &large_limits), ST_OK);
        other = program;
        assert_int_equal(compose(&request, &plan.choice, &large_limits), ST_OK);
        const int same = other.count == program.count && memcmp(other.steps, program.steps, other.count * sizeof other.steps[0]) == 0;
        char line[96];
        int32_t active;
        st_choice_effect(&plan, field, line, &active);
        shows[field] += !same;
        if (!active && !same) fail_msg("%s acts, though this is said of it: %s", st_choice_field_at(field)->name, line);
    }
    static const int32_t acting[] = {ST_FIELD_MK, ST_FIELD_WG, ST_FIELD_TILE_COLS, ST_FIELD_RADIX, ST_FIELD_SEGMENTS};
    for (size_t i = 0; i < sizeof acting / sizeof acting[0]; i++)
        if (shows[acting[i]] == 0) fail_msg("%s was never seen to act", st_choice_field_at(acting[i])->name);
}

/* What the list of Choices worth measuring has is legal, as it would run, and there once. */
static void test_candidates(void **state) {
    (void)state;
    const st_device_caps devices[] = {st_caps_wgpu(1, 0, 256), st_caps_wgpu(32, 1, 256), st_caps_cuda(32, 1024), st_caps_hip(64, 1024)};
    for (int64_t cols = 1; cols < 100000; cols = 3 * cols + 1)
        for (size_t i = 0; i < sizeof devices / sizeof devices[0]; i++) {
            st_choice choices[64], fallback;
            st_rank_request request;
            st_rank_request_init(&request, ST_FFT, 1000, cols, 0);
            const int32_t count = st_gpu_candidates(&request, &devices[i], choices, 64);
            assert_in_range(count, 3, 64);
            for (int32_t j = 0; j < count; j++) {
                st_choice again = choices[j];
                char name[64];
                st_gpu_normalise(&request, &devices[i], &again, NULL);
                assert_memory_equal(&again, &choices[j], sizeof again);
                assert_true(st_gpu_legal(ST_FFT, again.mk, again.mkd) && st_gpu_estimate(&request, &again, &devices[i]) > 0);
                for (int32_t k = 0; k < j; k++) assert_memory_not_equal(&choices[k], &again, sizeof again);
                st_gpu_describe(&request, &again, &devices[i], name);
                assert_non_null(strstr(name, again.radix == 2 ? "/fft2" : "/fft4"));
            }
            st_gpu_fallback(&request, &devices[i], &fallback);
            assert_memory_equal(&fallback, &choices[0], sizeof fallback);
        }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_are_their_twin),
        cmocka_unit_test(test_constants_are_their_twins),
        cmocka_unit_test(test_dispatches),
        cmocka_unit_test(test_usual_dispatches),
        cmocka_unit_test(test_limits_hold),
        cmocka_unit_test(test_smallest_arrays),
        cmocka_unit_test(test_tables),
        cmocka_unit_test(test_fields_do_what_is_said),
        cmocka_unit_test(test_candidates),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
