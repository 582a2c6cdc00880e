/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_gpu_program.c - programs for WebGPU devices, without a device: the uniform block is its WGSL twin, limits hold for any
 * request, Choice and device, few dispatches serve TopK, and every kernel's text is there, and valid where a validator is.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "kernel_names.h"
#include "gpu/band/band_program.h"
#include "gpu/text/translate.h"
#include "gpu/select/merge_program.h"
#include "gpu/view/view_program.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/gpu_program.h"
#include "device/caps.h"
#include "device/choice_fields.h"
#include "gpu_plan/planner.h"
#include "device/normalise.h"
#include "plan/effects.h"
#include "rank/request.h"
#include "wgsl_texts.h"
#include "workgroup_memory.h"

/* ---- the uniform block and its twin --------------------------------------------------------------------------------- */

#define NUMBER(name) {#name, "u32", offsetof(st_gpu_numbers, name)}
#define STRIDE(name) {#name, "i32", offsetof(st_gpu_numbers, name)}
#define PAIR(name) {#name, "vec2<u32>", offsetof(st_gpu_numbers, name)}

static const st_twin_field fields[] = {
    NUMBER(rows), NUMBER(first_row), NUMBER(groups_x), NUMBER(pieces), NUMBER(first_piece), NUMBER(all_pieces), NUMBER(piece_cols),
    NUMBER(first_col), NUMBER(cols), NUMBER(full_cols), NUMBER(chunk), NUMBER(lengths_base), NUMBER(kind), NUMBER(k), NUMBER(lo),
    NUMBER(hi), NUMBER(width), NUMBER(kept), NUMBER(flags), NUMBER(digit), NUMBER(input_base), STRIDE(row_stride), STRIDE(col_stride),
    NUMBER(values_base), NUMBER(values_stride), NUMBER(indices_base), NUMBER(indices_stride), NUMBER(source_base), NUMBER(sink_base),
    NUMBER(plane), NUMBER(room_base), NUMBER(picks_base), PAIR(mask), PAIR(negative_fill), PAIR(flip), PAIR(infinity),
    PAIR(negative_zero), PAIR(nan_key), {"extra", "array<vec4<u32>, 8>", offsetof(st_gpu_numbers, extra)}};

static void test_numbers_are_their_twin(void **state) {
    (void)state;
    st_assert_twins(st_gpu_file_text("numbers.wgsl"), fields, sizeof fields / sizeof fields[0], sizeof(st_gpu_numbers));
}

static void expect_constant(const char *name, unsigned value) {
    char text[64];
    snprintf(text, sizeof text, "const %s = %uu;", name, value);
    if (strstr(st_gpu_file_text("numbers.wgsl"), text) == NULL) fail_msg("numbers.wgsl has no \"%s\"", text);
}

static void test_constants_are_their_twins(void **state) {
    (void)state;
    expect_constant("FLAG_LIST", ST_GPU_NUMBERS_LIST);
    expect_constant("FLAG_LENGTHS", ST_GPU_NUMBERS_LENGTHS);
    expect_constant("FLAG_UNSORTED", ST_GPU_NUMBERS_UNSORTED);
    expect_constant("FLAG_VALUES", ST_GPU_NUMBERS_VALUES);
    expect_constant("FLAG_INDICES", ST_GPU_NUMBERS_INDICES);
    expect_constant("FLAG_WIDE_INDICES", ST_GPU_NUMBERS_WIDE_INDICES);
    expect_constant("FLAG_REVERSED", ST_GPU_NUMBERS_REVERSED);
    expect_constant("FLAG_DEFERRED", ST_GPU_NUMBERS_DEFERRED);
    expect_constant("KIND_MIDK", ST_MIDK);
    expect_constant("KIND_WINDOW", ST_WINDOW);
    expect_constant("STATE_FLAGS", ST_GPU_STATE_FLAGS);
    expect_constant("STATE_NAN_ROW", ST_GPU_STATE_NAN_ROW);
    expect_constant("STATE_NAN_COLUMN", ST_GPU_STATE_NAN_COLUMN);
    expect_constant("FLAG_OTHER_LANES", ST_GPU_FLAG_LANES);
    expect_constant("FLAG_CUT_LOOP", ST_GPU_FLAG_LOOPS);
    expect_constant("STATE_READS", ST_GPU_STATE_READS);
    static const char *const bindings[ST_GPU_BINDINGS] = {
        [ST_GPU_INPUT] = "var<storage, read> input:",          [ST_GPU_NUMBERS] = "var<uniform> numbers:",
        [ST_GPU_LISTS] = "var<storage, read> lists:",          [ST_GPU_VALUES] = "var<storage, read_write> values:",
        [ST_GPU_INDICES] = "var<storage, read_write> indices:", [ST_GPU_SCRATCH] = "var<storage, read_write> scratch:",
        [ST_GPU_STATE] = "var<storage, read_write> state:"};
    for (int i = 0; i < ST_GPU_BINDINGS; i++) {
        char text[96];
        snprintf(text, sizeof text, "@group(0) @binding(%d) %s", i, bindings[i]);
        if (strstr(st_gpu_file_text("numbers.wgsl"), text) == NULL) fail_msg("numbers.wgsl has no \"%s\"", text);
    }
}

/* ---- drawing requests, Choices and devices -------------------------------------------------------------------------- */

static uint64_t random_state;

static uint64_t random_below(uint64_t bound) {
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return (random_state >> 24) % bound;
}

static const st_gpu_limits floor_limits = {128u << 20, 256, 16 << 10, 65535, 0, 0, 256, 0, 0};
static const st_gpu_limits large_limits = {(uint64_t)2 << 30, 1024, 48 << 10, 65535, 32, 132, 16, 0, 0};

static st_gpu_limits random_limits(void) {
    st_gpu_limits limits = random_below(2) ? floor_limits : large_limits;
    if (random_below(3) == 0) limits.binding_bytes = (uint64_t)4096 << random_below(16);
    if (random_below(3) == 0) limits.lanes = 4u << random_below(5);
    if (random_below(8) == 0) limits.groups = 40 + (uint32_t)random_below(300);
    return limits;
}

static st_rank_request random_request(void) {
    st_rank_request request, resolved;
    const int64_t cols = (int64_t)1 << random_below(25), rows = random_below(3) ? 1 + (int64_t)random_below(4) : (int64_t)random_below(100000);
    const int64_t width = 1 + (int64_t)random_below(cols < 3000 || random_below(6) == 0 ? (uint64_t)cols : 1100);
    st_rank_request_init(&request, ST_TOPK + (int32_t)random_below(4), rows, cols, width);
    request.dtype = ST_F32 + (st_dtype)random_below(12);
    request.index_dtype = random_below(2) ? ST_I32 : ST_I64;
    request.order = (int32_t)random_below(2);
    request.outputs = 1 + (int32_t)random_below(3);
    request.nan_rule = (int32_t)random_below(4);
    if (request.kind == ST_WINDOW) {
        request.lo = (int64_t)random_below((uint64_t)(cols - width + 1));
        request.hi = request.lo + width;
        request.k = 0;
    }
    if (st_request_check(&request, 1, &resolved) != ST_OK) fail_msg("%s", st_last_message());
    return resolved;
}

static st_choice random_choice(const st_rank_request *request, const st_gpu_limits *limits) {
    st_device_caps caps = st_caps_with_shared_mem(
        st_caps_wgpu(limits->lanes ? (int32_t)limits->lanes : 32, limits->lanes != 0, (int32_t)limits->invocations), limits->shared_bytes);
    st_choice choice = {.mk = (int32_t)random_below(4), .mkd = (int32_t)random_below(7), .use_2ce = (int32_t)random_below(2)};
    if (!st_gpu_legal(request->kind, choice.mk, choice.mkd)) choice.mkd = ST_MKD_AUTO;
    choice.wg = (int32_t)random_below(limits->invocations + 1);
    choice.kl = (int32_t)random_below(33);
    choice.ch = random_below(3) ? 0 : (int32_t)random_below((uint64_t)request->cols + 1);
    choice.tile = random_below(3) ? 64 << random_below(7) : 0;
    choice.ctile = random_below(3) ? 64 << random_below(7) : 0;
    st_gpu_normalise(request, &caps, &choice, NULL);
    return choice;
}

static st_gpu_layout packed(const st_rank_request *request, uint64_t rows) {
    const uint64_t size = (uint64_t)st_dtype_size(request->dtype), index_size = request->index_dtype == ST_I64 ? 8 : 4;
    const uint64_t width = (uint64_t)st_request_width(request);
    return (st_gpu_layout){.input_bytes = ((uint64_t)request->rows * (uint64_t)request->cols * size + 3) / 4 * 4,
                           .values_bytes = ((uint64_t)request->rows * width * size + 3) / 4 * 4,
                           .indices_bytes = (uint64_t)request->rows * width * index_size,
                           .row_stride = request->row_stride,
                           .col_stride = request->col_stride,
                           .values_stride = width,
                           .indices_stride = width,
                           .output_rows = rows};
}

static st_gpu_program program;
static char text[1 << 17], translated[1 << 17];

/* ---- what holds of every program ------------------------------------------------------------------------------------ */

static void check_slice(const st_gpu_slice *slice, uint64_t buffer, const st_gpu_limits *limits) {
    assert_true(slice->bytes <= limits->binding_bytes && slice->offset + slice->bytes <= buffer);
    assert_int_equal(slice->offset % limits->offset_alignment, 0);
    assert_int_equal(slice->bytes % 4, 0);
}

static unsigned checked; /* of so many texts not each needs to be translated */

static void check_program(const st_gpu_limits *limits, const st_gpu_layout *layout) {
    assert_in_range(program.count, 1, ST_GPU_MOST_STEPS);
    assert_true(program.scratch_bytes <= limits->binding_bytes && program.scratch_bytes % 4 == 0);
    for (uint32_t i = 0; i < program.count; i++) {
        const st_gpu_step *step = &program.steps[i];
        size_t length;
        assert_in_range(step->variant.workgroup, 1, limits->invocations);
        assert_in_range(step->groups[0], 1, limits->groups);
        assert_in_range(step->groups[1], 1, limits->groups);
        const uint64_t parts = (uint64_t)step->numbers.rows * step->numbers.pieces;
        const uint64_t wanted = (parts + step->variant.parts - 1) / step->variant.parts;
        assert_in_range((uint64_t)step->groups[0] * step->groups[1], wanted, wanted + step->groups[0] - 1);
        assert_int_equal(step->numbers.groups_x, step->groups[0]);
        check_slice(&step->input, layout->input_bytes, limits);
        check_slice(&step->values, layout->values_bytes, limits);
        check_slice(&step->indices, layout->indices_bytes, limits);
        if (i > 0 && memcmp(&step->variant, &step[-1].variant, sizeof step->variant) == 0) continue; /* the same text */
        if (st_gpu_source(&step->variant, text, sizeof text, &length) != ST_OK) fail_msg("%s", st_last_message());
        assert_int_equal(length, strlen(text));
        assert_null(strchr(text, '$'));
        assert_non_null(strstr(text, "@compute"));
        if (checked++ % 16 == 0 && st_gpu_translate(text, translated, sizeof translated, &length) != ST_OK) fail_msg("%s", st_last_message());
        const uint32_t shared = st_declared_bytes(text, &step->variant);
        if (shared > limits->shared_bytes)
            fail_msg("%s: %u bytes of workgroup storage, of %u", step->variant.kernel->name, shared, limits->shared_bytes);
    }
}

/* As a caller does: fewer rows at a time, until they fit. */
static st_status compose_some(const st_rank_request *request, const st_choice *choice, const st_gpu_limits *limits, st_gpu_layout *layout) {
    *layout = packed(request, (uint64_t)request->rows);
    st_status status = st_gpu_compose(request, choice, limits, layout, &program);
    while (status == ST_E_CAPACITY && layout->output_rows > 1) {
        layout->output_rows /= 2;
        layout->first_row = (uint64_t)request->rows - layout->output_rows;
        status = st_gpu_compose(request, choice, limits, layout, &program);
    }
    return status;
}

static void test_limits_hold(void **state) {
    (void)state;
    random_state = 20240607;
    int composed = 0, ranged = 0, refused = 0;
    for (int i = 0; i < 3000; i++) {
        const st_gpu_limits limits = random_limits();
        const st_rank_request request = random_request();
        const st_choice choice = random_choice(&request, &limits);
        st_gpu_layout layout;
        const st_status status = compose_some(&request, &choice, &limits, &layout);
        if (status == ST_E_CAPACITY) {
            refused++;
            if (limits.binding_bytes >= floor_limits.binding_bytes) fail_msg("refused: %s", st_last_message());
        } else if (request.rows == 0) {
            assert_int_equal(program.count, 0);
        } else {
            assert_int_equal(status, ST_OK);
            check_program(&limits, &layout);
            composed++;
            ranged += st_is_kernel(&program.steps[program.count - 1].variant, "pick");
        }
    }
    assert_true(composed > 1500 && ranged > 20 && refused < 1000);
}

static void test_topk_takes_two_dispatches(void **state) {
    (void)state;
    static const int32_t pairs[][2] = {{0, 0}, {0, 3}, {1, 0}, {1, 1}, {1, 2}, {1, 6}, {2, 0}, {2, 4}, {2, 5}, {3, 0}};
    static const int64_t widths[] = {1, 100, 1024, 1025, 5000, 131072, 1 << 20, (int64_t)16 << 20};
    for (int device = 0; device < 2; device++)
        for (st_dtype dtype = ST_F32; dtype <= ST_U64; dtype++)
            for (size_t pair = 0; pair < sizeof pairs / sizeof pairs[0]; pair++)
                for (size_t i = 0; i < sizeof widths / sizeof widths[0]; i++)
                    for (int64_t k = 1; k <= 1024 && k <= widths[i]; k *= 4)
                        for (int32_t two = 0; two < 2; two++) {
                            const st_gpu_limits *limits = device ? &large_limits : &floor_limits;
                            st_rank_request request, resolved;
                            st_rank_request_init(&request, ST_TOPK, 4, widths[i], k);
                            request.dtype = dtype;
                            assert_int_equal(st_request_check(&request, 1, &resolved), ST_OK);
                            const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(32, device, (int32_t)limits->invocations), limits->shared_bytes);
                            st_choice choice = {.mk = pairs[pair][0], .mkd = pairs[pair][1], .use_2ce = two};
                            st_gpu_normalise(&resolved, &caps, &choice, NULL);
                            st_gpu_layout layout;
                            assert_int_equal(compose_some(&resolved, &choice, limits, &layout), ST_OK);
                            /* Radix select by many workgroups takes two for each digit. */
                            const int is_wide = choice.mk == ST_MK_RADIX && st_is_kernel(&program.steps[0].variant, "wide_digits");
                            if (program.count > (is_wide ? 2 * st_dtype_size(dtype) + 3 : 2))
                                fail_msg("mk %d mkd %d u2 %d %s cols %lld k %lld: %u dispatches", choice.mk, choice.mkd, choice.use_2ce,
                                         st_dtype_name(dtype), (long long)widths[i], (long long)k, program.count);
                        }
}

/* One workgroup merges a row's pieces: so many entries of a few long rows would keep it busy while all others are idle. */
static void test_merges_are_short(void **state) {
    (void)state;
    for (int64_t k = 1500; k <= 100000; k *= 2)
        for (int64_t cols = 1 << 20; cols <= 1 << 26; cols *= 8) {
            st_rank_request request, resolved;
            st_rank_request_init(&request, ST_TOPK, 1, cols, k);
            assert_int_equal(st_request_check(&request, 1, &resolved), ST_OK);
            const st_device_caps caps = st_caps_with_shared_mem(st_caps_wgpu(32, 1, (int32_t)large_limits.invocations), large_limits.shared_bytes);
            st_choice choice = {.mk = ST_MK_RADIX, .use_2ce = 1};
            st_gpu_normalise(&resolved, &caps, &choice, NULL);
            st_gpu_layout layout;
            assert_int_equal(compose_some(&resolved, &choice, &large_limits, &layout), ST_OK);
            for (uint32_t i = 0; i < program.count; i++) {
                const st_gpu_step *step = &program.steps[i];
                const int merges = step->variant.source == ST_GPU_SOURCE_ENTRIES && step->numbers.pieces == 1;
                if (merges && step->numbers.all_pieces * step->numbers.kept > 65536)
                    fail_msg("cols %lld k %lld: %u pieces", (long long)cols, (long long)k, step->numbers.all_pieces);
            }
        }
}

/* ---- texts ---------------------------------------------------------------------------------------------------------- */

static int same_programs(const st_gpu_program *a, const st_gpu_program *b) {
    return a->count == b->count && a->scratch_bytes == b->scratch_bytes && memcmp(a->steps, b->steps, sizeof a->steps[0] * a->count) == 0;
}

static void wgpu_normalise(void *self, const st_rank_request *request, const st_device_caps *caps, st_choice *choice) {
    (void)self;
    st_gpu_normalise(request, caps, choice, NULL);
}

static const st_backend wgpu = {.name = "wgpu", .normalise = wgpu_normalise};

static int32_t value_near(int32_t field) {
    const st_choice_field *bounds = st_choice_field_at(field);
    if (bounds->high <= 64) return bounds->low + (int32_t)random_below((uint64_t)(bounds->high - bounds->low) + 1);
    return random_below(4) == 0 ? 0 : 32 << random_below(13);
}

/* What is said of each field of a Choice is true of the program: one without effect changes nothing, one that acts does in some. */
static void test_fields_do_what_is_said(void **state) {
    (void)state;
    random_state = 31;
    static st_gpu_program other;
    int64_t shows[ST_FIELDS] = {0}, silent[ST_FIELDS] = {0};
    for (int i = 0; i < 6000; i++) {
        const st_gpu_limits limits = large_limits;
        const st_rank_request request = random_request();
        st_plan plan = {.request = request, .caps = st_caps_with_shared_mem(st_caps_wgpu(32, 1, 1024), limits.shared_bytes)};
        plan.choice = random_choice(&request, &limits);
        const int32_t field = (int32_t)random_below(ST_FIELDS);
        st_choice choice = plan.choice;
        st_choice_set(&choice, field, value_near(field));
        if (!st_gpu_legal(request.kind, choice.mk, choice.mkd)) continue;
        st_choice_normalise(&wgpu, &request, &plan.caps, &choice, NULL);
        st_choice_normalise(&wgpu, &request, &plan.caps, &plan.choice, NULL);
        int others = 0;
        for (int32_t j = 0; j < ST_FIELDS; j++)
            others += j != field && j != ST_FIELD_USE_2CE && st_choice_get(&choice, j) != st_choice_get(&plan.choice, j);
        st_gpu_layout layout;
        if (request.rows == 0 || others > 0 || st_choice_get(&choice, field) == st_choice_get(&plan.choice, field)) continue;
        if (compose_some(&request, &choice, &limits, &layout) != ST_OK) continue;
        other = program;
        if (st_gpu_compose(&request, &plan.choice, &limits, &layout, &program) != ST_OK) continue;
        char line[96];
        int32_t active;
        st_choice_effect(&plan, field, line, &active);
        if (active) {
            shows[field] += !same_programs(&program, &other);
        } else {
            silent[field]++;
            if (!same_programs(&program, &other))
                fail_msg("%s %d -> %d changes what runs (kind %d cols %lld k %lld mk %d mkd %d u2 %d); what is said: %s",
                         st_choice_field_at(field)->name, st_choice_get(&plan.choice, field), st_choice_get(&choice, field), request.kind,
                         (long long)request.cols, (long long)request.k, choice.mk, choice.mkd, choice.use_2ce, line);
        }
    }
    for (int32_t field = 0; field < ST_FIELDS; field++) {
        const int kernels_of_others = field == ST_FIELD_TILE_COLS || field == ST_FIELD_RADIX || field == ST_FIELD_SEGMENTS;
        if (kernels_of_others ? silent[field] == 0 : shows[field] == 0)
            fail_msg("%s: never seen to %s", st_choice_field_at(field)->name, kernels_of_others ? "change" : "act");
    }
}

/* Conversely, a field that the sorting network or a sort of whole rows ignores is not said to act. */
static void test_sorts_are_said_to_ignore_tiles(void **state) {
    (void)state;
    static const struct {
        int64_t cols;
        int32_t mk, use_2ce, tiles_act;
    } cases[] = {{32, ST_MK_BITONIC, 0, 0}, {33, ST_MK_BITONIC, 0, 1}, {32, ST_MK_BITONIC, 1, 1},
                 {4097, ST_MK_RADIX, 1, 0}, {4096, ST_MK_RADIX, 1, 1}};
    static const int32_t sizes[] = {ST_FIELD_TILE, ST_FIELD_CH};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_plan plan = {.caps = st_caps_wgpu(32, 1, 256), .choice = {.mk = cases[i].mk, .use_2ce = cases[i].use_2ce}};
        st_rank_request_init(&plan.request, ST_TOPK, 1000, cases[i].cols, cases[i].cols);
        for (size_t j = 0; j < sizeof sizes / sizeof sizes[0]; j++) {
            char line[96];
            int32_t active;
            st_choice_effect(&plan, sizes[j], line, &active);
            assert_int_equal(active, cases[i].tiles_act);
        }
    }
}

/* The same for queues, heaps and runs. */
static void test_queues_are_shaped_by_their_fields(void **state) {
    (void)state;
    static const struct {
        int32_t mk, mkd, field, value;
    } changes[] = {{ST_MK_WARP, ST_MKD_WARP_HEAP, ST_FIELD_KL, 3},     {ST_MK_WARP, ST_MKD_WARP_HEAP, ST_FIELD_MKD, ST_MKD_WARP_BITONIC},
                   {ST_MK_WARP, ST_MKD_WARP_BITONIC, ST_FIELD_WG, 64}, {ST_MK_WARP, ST_MKD_WARP_HEAP, ST_FIELD_TILE, 256},
                   {ST_MK_SHARED, ST_MKD_HEAP, ST_FIELD_TILE, 256},    {ST_MK_SHARED, ST_MKD_HEAP, ST_FIELD_MKD, ST_MKD_KWAY},
                   {ST_MK_SHARED, ST_MKD_KWAY, ST_FIELD_TILE, 256},    {ST_MK_SHARED, ST_MKD_KWAY, ST_FIELD_CTILE, 128},
                   {ST_MK_WARP, ST_MKD_WARP_HEAP, ST_FIELD_CH, 4096},  {ST_MK_WARP, ST_MKD_WARP_HEAP, ST_FIELD_USE_2CE, 1}};
    st_rank_request request, resolved;
    st_rank_request_init(&request, ST_BOTTOMK, 2, 1 << 20, 64);
    assert_int_equal(st_request_check(&request, 1, &resolved), ST_OK);
    const st_gpu_layout layout = packed(&resolved, 2);
    static st_gpu_program base;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        st_choice choice = {.mk = changes[i].mk, .mkd = changes[i].mkd, .wg = 128, .kl = 2, .tile = 1024, .ctile = 512};
        assert_int_equal(st_gpu_compose(&resolved, &choice, &large_limits, &layout, &base), ST_OK);
        st_change_field(&choice, changes[i].field, changes[i].value, NULL, "test");
        assert_int_equal(st_gpu_compose(&resolved, &choice, &large_limits, &layout, &program), ST_OK);
        const int same = program.count == base.count && memcmp(program.steps, base.steps, sizeof base.steps[0] * base.count) == 0;
        if (same) fail_msg("mk %d, mkd %d: field %d changes nothing", changes[i].mk, changes[i].mkd, changes[i].field);
    }
}

/* Many short rows share a workgroup, a subgroup each; few do not. */
static void test_short_rows_share_a_workgroup(void **state) {
    (void)state;
    const st_choice choice = {.mk = ST_MK_WARP, .wg = 256, .kl = 1, .tile = 1024, .ctile = 512};
    static const int64_t shapes[][3] = {{100000, 128, 8}, {100000, 4096, 2}, {20000, 16384, 1}, {1024, 65536, 1}, {100, 128, 1}};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        st_rank_request request, resolved;
        st_rank_request_init(&request, ST_TOPK, shapes[i][0], shapes[i][1], 8);
        assert_int_equal(st_request_check(&request, 1, &resolved), ST_OK);
        st_gpu_limits limits = large_limits;
        limits.binding_bytes = (uint64_t)16 << 30;
        const st_gpu_layout layout = packed(&resolved, (uint64_t)shapes[i][0]);
        assert_int_equal(st_gpu_compose(&resolved, &choice, &limits, &layout, &program), ST_OK);
        assert_int_equal(program.count, 1);
        assert_int_equal(program.steps[0].variant.parts, shapes[i][2]);
        assert_int_equal(program.steps[0].groups[0], (shapes[i][0] + shapes[i][2] - 1) / shapes[i][2]);
    }
}

/* Each of CUDA's multiprocessors holds several blocks, so a row for each does not fill the device. */
static void test_medians_and_sorts_fill_the_multiprocessors(void **state) {
    (void)state;
    enum { ELEMENTS = 1 << 24, MIN_BLOCKS = 128 };
    for (int32_t units = 46; units <= 132; units += 43)
        for (int64_t rows = 1; rows <= 200; rows++)
            for (int is_sort = 0; is_sort < 2; is_sort++) {
                st_device_caps caps = st_caps_with_shared_mem(st_caps_cuda(32, 1024), 48 << 10);
                st_gpu_limits limits = large_limits;
                st_rank_request request, resolved;
                st_choice choice;
                caps.compute_units = units;
                caps.bandwidth = 10e9 * units;
                limits.units = (uint32_t)units;
                limits.binding_bytes = (uint64_t)16 << 30;
                st_rank_request_init(&request, is_sort ? ST_BOTTOMK : ST_MIDK, rows, ELEMENTS / rows, is_sort ? ELEMENTS / rows : 1);
                assert_int_equal(st_request_check(&request, 1, &resolved), ST_OK);
                st_gpu_fallback(&resolved, &caps, &choice);
                const st_gpu_layout layout = packed(&resolved, (uint64_t)rows);
                assert_int_equal(st_gpu_compose(&resolved, &choice, &limits, &layout, &program), ST_OK);
                /* One block of the filter has enough loads under way for a multiprocessor's share of the bandwidth. */
                const int32_t wanted = choice.mk == ST_MK_SHARED ? units * 3 / 4 : MIN_BLOCKS;
                if (program.steps[0].groups[0] < (uint32_t)wanted) fail_msg("%d units, %d rows: too few blocks", units, (int)rows);
            }
}

static void test_text_that_does_not_fit(void **state) {
    (void)state;
    const st_gpu_variant variant = {.kernel = &st_gpu_filter_kernel, .bits = 32, .workgroup = 64, .capacity = 256, .unroll = 4};
    size_t needed, again;
    assert_int_equal(st_gpu_source(&variant, NULL, 0, &needed), ST_E_CAPACITY);
    assert_int_equal(st_gpu_source(&variant, text, needed, &again), ST_E_CAPACITY);
    assert_int_equal(again, needed);
    assert_int_equal(st_gpu_source(&variant, text, needed + 1, &again), ST_OK);
    assert_int_equal(strlen(text), needed);
}

/* Kinds of variants whose texts were looked at. */
static uintptr_t seen[256][5];
static int kinds;

/* Texts of the program's variants that are the first of their kind. */
static void validate_program(void) {
    for (uint32_t s = 0; s < program.count; s++) {
        const st_gpu_variant *variant = &program.steps[s].variant;
        const uintptr_t kind[5] = {(uintptr_t)variant->kernel, variant->bits == 64, variant->source, variant->sink, variant->windowed};
        int known = 0;
        for (int j = 0; j < kinds; j++) known |= memcmp(seen[j], kind, sizeof kind) == 0;
        if (known || kinds == 256) continue;
        memcpy(seen[kinds++], kind, sizeof kind);
        size_t length;
        assert_int_equal(st_gpu_source(variant, text, sizeof text, &length), ST_OK);
        st_validate_text(text, variant);
    }
}

/* The programs of a band, of several windows, and of a view. */
static void validate_others(void) {
    const uint64_t bound = 1;
    for (int i = 0; i < 4; i++) {
        const st_band_request band = {.dtype = i & 1 ? ST_U64 : ST_U32,
                                      .index_dtype = ST_I32,
                                      .rows = 3,
                                      .cols = 9000,
                                      .row_stride = 9000,
                                      .col_stride = 1,
                                      .lower = &bound,
                                      .upper = &bound};
        const st_gpu_layout layout = {.input_bytes = 27000 * 8,
                                      .values_bytes = 800,
                                      .indices_bytes = 400,
                                      .row_stride = 9000,
                                      .col_stride = 1,
                                      .output_rows = 3};
        assert_int_equal(st_gpu_compose_band(&band, i / 2, &floor_limits, &layout, 100, &program), ST_OK);
        assert_int_equal(program.count, 3);
        check_program(&floor_limits, &layout);
        validate_program();
    }
    for (int i = 0; i < 2; i++) {
        st_rank_request request;
        const st_gpu_windows windows = {.count = 2, .first_ranks = {0, 5000}};
        const st_choice choice = {.mk = ST_MK_RADIX, .use_2ce = 1, .wg = 256};
        st_rank_request_init(&request, ST_WINDOW, 1, 20000, 0);
        request.dtype = i ? ST_F64 : ST_F32;
        request.hi = 2;
        st_gpu_layout layout = packed(&request, 1);
        request.hi = 1;
        layout.windows = &windows;
        assert_int_equal(st_gpu_compose(&request, &choice, &floor_limits, &layout, &program), ST_OK);
        validate_program();
        size_t length;
        assert_int_equal(st_gpu_source(&program.steps[0].variant, text, sizeof text, &length), ST_OK);
        assert_in_range(st_declared_bytes(text, &program.steps[0].variant), 0, floor_limits.shared_bytes);
    }
    const st_view view = {.struct_size = sizeof(st_view), .dimensions = 1, .extents = {100}, .strides = {-2}, .base = 198};
    const st_gpu_layout layout = {.values_bytes = 400, .indices_bytes = 400};
    assert_int_equal(st_gpu_compose_view(&view, 0, 100, 7, ST_OUT_INDICES | ST_OUT_VALUES, &floor_limits, &program), ST_OK);
    check_program(&floor_limits, &layout);
    validate_program();
    for (st_dtype dtype = 1; dtype <= ST_U64; dtype++) {
        program.steps[0].variant = st_gpu_merge_variant(dtype);
        validate_program();
    }
}

/* Random requests rarely have its shape. */
static void validate_bisection(void) {
    const st_choice bitonic = {.mk = ST_MK_BITONIC, .wg = 128};
    st_rank_request request;
    st_gpu_layout layout;
    st_rank_request_init(&request, ST_MIDK, 1000, 128, 1);
    assert_int_equal(compose_some(&request, &bitonic, &floor_limits, &layout), ST_OK);
    check_program(&floor_limits, &layout);
    validate_program();
}

/* One program of each kind of variant: its text goes through naga, and Tint where that is. */
static void test_texts_are_valid(void **state) {
    (void)state;
    if (!st_has_validator()) skip();
    random_state = 99;
    for (int i = 0; i < 3000; i++) {
        const st_gpu_limits limits = random_limits();
        const st_rank_request request = random_request();
        const st_choice choice = random_choice(&request, &limits);
        st_gpu_layout layout;
        if (compose_some(&request, &choice, &limits, &layout) == ST_OK) validate_program();
    }
    validate_bisection();
    validate_others();
    uint32_t kernels = 0;
    for (int i = 0; i < kinds; i++) {
        int first = 0;
        while (seen[first][0] != seen[i][0]) first++;
        kernels += first == i;
    }
    assert_int_equal(kernels, 33); /* test_transform_program.c has the others */
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_numbers_are_their_twin),
        cmocka_unit_test(test_constants_are_their_twins),
        cmocka_unit_test(test_limits_hold),
        cmocka_unit_test(test_topk_takes_two_dispatches),
        cmocka_unit_test(test_merges_are_short),
        cmocka_unit_test(test_fields_do_what_is_said),
        cmocka_unit_test(test_sorts_are_said_to_ignore_tiles),
        cmocka_unit_test(test_queues_are_shaped_by_their_fields),
        cmocka_unit_test(test_short_rows_share_a_workgroup),
        cmocka_unit_test(test_medians_and_sorts_fill_the_multiprocessors),
        cmocka_unit_test(test_text_that_does_not_fit),
        cmocka_unit_test(test_texts_are_valid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
