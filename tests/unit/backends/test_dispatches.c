/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_dispatches.c - a plan's dispatches without a device: what they are, how rows are shared out, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "spiraltorch/spiraltorch.h"

/* What WebGPU guarantees. */
static const st_dispatch_limits least = {.struct_size = sizeof least,
                                         .invocations = 256,
                                         .shared_bytes = 16384,
                                         .groups = 65535,
                                         .offset_alignment = 256,
                                         .binding_bytes = 1u << 27};

static st_context *context;

static int open_context(void **state) {
    (void)state;
    return st_context_create(NULL, &context);
}

static int close_context(void **state) {
    (void)state;
    st_context_destroy(context);
    return 0;
}

static st_plan plan_of(int64_t rows, int64_t cols, int64_t k) {
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(32, 0, 256), 16384);
    st_plan plan;
    assert_int_equal(st_plan_rank(context, ST_TOPK, rows, cols, k, &caps, &plan), ST_OK);
    return plan;
}

static void a_long_row_takes_two_dispatches_at_most(void **state) {
    const st_plan plan = plan_of(1, 131072, 100);
    st_dispatches *made;
    (void)state;
    assert_int_equal(st_dispatches_create(NULL, &plan, &least, 0, &made), ST_OK);
    assert_in_range(st_dispatches_count(made), 1, 2);
    assert_int_equal(st_dispatches_rows(made), 1);
    for (int32_t i = 0; i < st_dispatches_count(made); i++) {
        st_dispatch dispatch = {.struct_size = sizeof dispatch};
        static char text[1 << 17];
        uint64_t length;
        assert_int_equal(st_dispatches_at(made, i, &dispatch), ST_OK);
        assert_true(dispatch.groups[0] > 0 && dispatch.groups[1] > 0 && dispatch.numbers_bytes > 0 && strlen(dispatch.kernel) > 0);
        assert_int_equal(st_dispatches_text(made, i, text, sizeof text, &length), ST_OK);
        assert_int_equal(strlen(text), length);
        assert_non_null(strstr(text, "fn main"));
        assert_int_equal(st_dispatches_text(made, i, text, 5, &length), ST_E_CAPACITY);
    }
    st_dispatches_destroy(made);
}

/* 300 MB of rows do not fit the 128 MiB that are bound at a time. */
static void rows_are_served_in_turns(void **state) {
    const st_plan plan = plan_of(1000, 75000, 10);
    int64_t served = 0;
    int turns = 0;
    (void)state;
    for (st_dispatches *made; served < 1000; turns++) {
        assert_int_equal(st_dispatches_create(NULL, &plan, &least, served, &made), ST_OK);
        assert_true(st_dispatches_rows(made) > 0);
        for (int32_t i = 0; i < st_dispatches_count(made); i++) {
            st_dispatch dispatch = {.struct_size = sizeof dispatch};
            assert_int_equal(st_dispatches_at(made, i, &dispatch), ST_OK);
            assert_true(dispatch.input.bytes <= least.binding_bytes && dispatch.input.offset % least.offset_alignment == 0);
            assert_true(dispatch.input.offset + dispatch.input.bytes <= 300000000);
        }
        served += st_dispatches_rows(made);
        st_dispatches_destroy(made);
    }
    assert_int_equal(served, 1000);
    assert_true(turns > 1);
}

static void candidates_are_all_composed(void **state) {
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(32, 1, 256), 16384);
    st_plan plan = plan_of(8, 4096, 64);
    st_choice choices[256];
    int32_t count;
    (void)state;
    plan.caps = caps;
    assert_int_equal(st_dispatch_candidates(&plan.request, &caps, choices, 256, &count), ST_OK);
    assert_in_range(count, 5, 256);
    for (int32_t i = 0; i < count; i++) {
        st_dispatches *made;
        plan.choice = choices[i];
        assert_int_equal(st_dispatches_create(NULL, &plan, &least, 0, &made), ST_OK);
        assert_true(st_dispatches_count(made) > 0);
        st_dispatches_destroy(made);
    }
    assert_int_equal(st_dispatch_candidates(&plan.request, &caps, choices, 1, &count), ST_E_CAPACITY);
}

static void transforms_have_dispatches_and_tables(void **state) {
    const int64_t extents[] = {1024, 16384};
    st_fft_request request;
    st_dispatches *made;
    static float tables[1 << 17];
    uint64_t bytes;
    (void)state;
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, extents);
    assert_int_equal(st_dispatches_transform(NULL, &request, NULL, &least, &made), ST_OK);
    assert_int_equal(st_dispatches_count(made), 2); /* which have 128 MiB to read and to write */
    assert_int_equal(st_dispatches_rows(made), 1024);
    assert_int_equal(st_dispatches_tables(made, NULL, 0, &bytes), ST_OK);
    assert_in_range(bytes, 8, sizeof tables);
    assert_int_equal(st_dispatches_tables(made, tables, bytes - 1, &bytes), ST_E_CAPACITY);
    assert_int_equal(st_dispatches_tables(made, tables, sizeof tables, &bytes), ST_OK);
    assert_true(tables[0] == 1 && tables[1] == 0); /* the first root */
    st_dispatches_destroy(made);

    /* One line more, and they go in parts; each has what it binds of the whole. */
    request.input.extents[0] = request.output.extents[0] = 1025;
    request.input.strides[0] = -16384;
    assert_int_equal(st_dispatches_transform(NULL, &request, NULL, &least, &made), ST_OK);
    assert_int_equal(st_dispatches_count(made), 4);
    uint64_t read[2] = {0}, written[2] = {0};
    for (int32_t i = 0; i < 4; i++) {
        st_dispatch dispatch = {.struct_size = sizeof dispatch};
        assert_int_equal(st_dispatches_at(made, i, &dispatch), ST_OK);
        assert_true(dispatch.input.bytes <= least.binding_bytes && dispatch.input.offset % least.offset_alignment == 0);
        assert_true((dispatch.input.bytes > 0) == (i % 2 == 0) && (dispatch.values.bytes > 0) == (i % 2 == 1)); /* scratch lies between */
        read[i / 2] += dispatch.input.offset + dispatch.input.bytes;
        written[i / 2] += dispatch.values.offset + dispatch.values.bytes;
    }
    assert_true(written[1] == 1025 * 16384 * 8 && written[0] == 513 * 16384 * 8);
    assert_true(read[0] == 1025 * 16384 * 8 && read[1] == 512 * 16384 * 8); /* from the other end */
    st_dispatches_destroy(made);

    request.dtype = ST_F64;
    assert_int_equal(st_dispatches_transform(NULL, &request, NULL, &least, &made), ST_E_UNSUPPORTED);
    assert_null(made);
    const int64_t wide[] = {8192, 8192};
    st_fft_request_init(&request, ST_FFT_COMPLEX, ST_F32, 2, wide);
    request.axis_count = 2;
    request.axes[0] = 0;
    request.axes[1] = 1;
    assert_int_equal(st_dispatches_transform(NULL, &request, NULL, &least, &made), ST_E_UNSUPPORTED);
    assert_non_null(strstr(st_last_message(), "one axis after the other"));
}

static st_dispatch dispatch_at(const st_dispatches *made, int32_t position) {
    st_dispatch dispatch = {.struct_size = sizeof dispatch};
    assert_int_equal(st_dispatches_at(made, position, &dispatch), ST_OK);
    return dispatch;
}

/* tests/web/gpu_recorded.mjs runs such dispatches. */
static void parts_reach_arrays_at_their_offsets(void **state) {
    st_plan plan = plan_of(2, 100, 10);
    const st_dispatch_layout good = {sizeof good, 1, .input_offset = 4, .lengths_offset = 8, .values_offset = 12, .indices_offset = 16};
    st_dispatches *made;
    (void)state;
    plan.request.index_dtype = ST_I64;
    assert_int_equal(st_dispatches_rank(NULL, &plan, &good, &least, 0, &made), ST_OK);
    const st_dispatch last = dispatch_at(made, st_dispatches_count(made) - 1);
    assert_int_equal(last.input.offset + last.input.bytes, 4 + 800);
    assert_int_equal(last.values.offset + last.values.bytes, 12 + 80);
    assert_int_equal(last.indices.offset + last.indices.bytes, 16 + 160);
    st_dispatches_destroy(made);

    const struct {
        st_dispatch_layout layout;
        st_status status;
        const char *message;
    } bad[] = {{{.struct_size = 1}, ST_E_ARGUMENT, "layout.struct_size is 1"},
               {{sizeof good, .input_offset = 2}, ST_E_ARGUMENT, "layout.input_offset is 2"},
               {{sizeof good, .lengths_offset = 1}, ST_E_ARGUMENT, "layout.lengths_offset is 1"},
               {{sizeof good, .values_offset = UINT64_MAX - 3}, ST_E_ARGUMENT, "layout.values_offset"},
               {{sizeof good, .indices_offset = 4}, ST_E_ARGUMENT, "layout.indices_offset is 4"},
               {{sizeof good, 1, .lengths_offset = (1u << 27) - 4}, ST_E_UNSUPPORTED, "the lengths of 2 rows"}};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(st_dispatches_rank(NULL, &plan, &bad[i].layout, &least, 0, &made), bad[i].status);
        assert_non_null(strstr(st_last_message(), bad[i].message));
        assert_null(made);
    }
}

/* 2^25 positions fill a binding. */
static void a_view_is_served_in_turns(void **state) {
    const int64_t extents[] = {3, 1 << 24}, bound = 1 << 25;
    st_view view;
    st_dispatches *made;
    (void)state;
    st_view_init(&view, 2, extents);
    assert_int_equal(st_dispatches_view(NULL, &view, 7, ST_OUT_INDICES, &least, 65, &made), ST_OK);
    assert_int_equal(st_dispatches_rows(made), bound - 1); /* the binding begins one position earlier */
    st_dispatch dispatch = dispatch_at(made, 0);
    assert_string_equal(dispatch.kernel, "view");
    assert_true(dispatch.indices.offset == 256 && dispatch.indices.bytes == least.binding_bytes && dispatch.values.bytes == 0);
    st_dispatches_destroy(made);
    assert_int_equal(st_dispatches_view(NULL, &view, 7, ST_OUT_VALUES, &least, bound, &made), ST_OK);
    assert_int_equal(st_dispatches_rows(made), 1 << 24);
    dispatch = dispatch_at(made, 0);
    assert_true(dispatch.values.offset == least.binding_bytes && dispatch.values.bytes == 1u << 26 && dispatch.indices.bytes == 0);
    st_dispatches_destroy(made);

    assert_int_equal(st_dispatches_view(NULL, &view, 7, 0, &least, 0, &made), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "outputs is 0"));
    assert_int_equal(st_dispatches_view(NULL, &view, 0, ST_OUT_VALUES, &least, 0, &made), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "segment_length is 0"));
    assert_int_equal(st_dispatches_view(NULL, &view, 7, ST_OUT_VALUES, &least, -1, &made), ST_E_ARGUMENT);
    st_dispatch_limits coarse = least;
    coarse.offset_alignment = 1u << 28;
    assert_int_equal(st_dispatches_view(NULL, &view, 7, ST_OUT_VALUES, &coarse, bound, &made), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "limits.offset_alignment"));
    assert_int_equal(st_dispatches_view(NULL, NULL, 7, ST_OUT_VALUES, &least, 0, &made), ST_E_ARGUMENT);
    assert_int_equal(st_dispatches_view(NULL, &view, 7, ST_OUT_VALUES, &least, 0, NULL), ST_E_ARGUMENT);
    assert_null(made);
}

static void mistakes_are_named(void **state) {
    const st_plan plan = plan_of(2, 100, 10);
    st_dispatch_limits limits = least;
    st_dispatches *made;
    st_plan other;
    (void)state;
    limits.shared_bytes = 100;
    assert_int_equal(st_dispatches_create(NULL, &plan, &limits, 0, &made), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "limits.shared_bytes is 100"));
    assert_int_equal(st_dispatches_create(NULL, &plan, &least, 3, &made), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "first_row is 3"));
    assert_int_equal(st_plan_rank(context, ST_TOPK, 2, 100, 10, NULL, &other), ST_OK);
    assert_int_equal(st_dispatches_create(NULL, &other, &least, 0, &made), ST_E_ARGUMENT);
    assert_non_null(strstr(st_last_message(), "not a GPU"));
    other = plan;
    other.request.k = 101;
    assert_int_equal(st_dispatches_create(NULL, &other, &least, 0, &made), ST_E_ARGUMENT);
    assert_null(made);
    assert_int_equal(st_dispatches_create(NULL, &plan, &least, 2, &made), ST_OK); /* nothing is left to do */
    assert_int_equal(st_dispatches_count(made), 0);
    st_dispatches_destroy(made);
    st_dispatches_destroy(NULL);
}

/* Along axis 0, a binding holds a part of a few rows. A few rows are still served, but not a million. */
static void scattered_rows_are_refused_if_they_are_many(void **state) {
    (void)state;
    const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(32, 0, 256), 16384);
    for (int64_t rows = 100; rows <= 1000000; rows *= 10000) {
        st_rank_request request;
        st_plan plan;
        st_dispatches *made;
        st_rank_request_init(&request, ST_MIDK, rows, 65, 1);
        request.row_stride = 1;
        request.col_stride = 1000000;
        assert_int_equal(st_plan_request(context, &request, NULL, &caps, &plan), ST_OK);
        assert_int_equal(st_dispatches_create(NULL, &plan, &least, 0, &made), rows == 100 ? ST_OK : ST_E_UNSUPPORTED);
        st_dispatches_destroy(made);
    }
    assert_non_null(strstr(st_last_message(), "make the rows contiguous"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_row_takes_two_dispatches_at_most),     cmocka_unit_test(rows_are_served_in_turns),
        cmocka_unit_test(transforms_have_dispatches_and_tables),       cmocka_unit_test(candidates_are_all_composed),
        cmocka_unit_test(parts_reach_arrays_at_their_offsets),         cmocka_unit_test(a_view_is_served_in_turns),
        cmocka_unit_test(scattered_rows_are_refused_if_they_are_many), cmocka_unit_test(mistakes_are_named),
    };
    return cmocka_run_group_tests(tests, open_context, close_context);
}
