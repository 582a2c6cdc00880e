/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * test_gpu_preconditions.c - every dispatch of a selection meets what its kernel relies on. No device is needed, so this covers far more
 * sizes, layouts and limits than the tests that run programs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gpu/select/fit.h"
#include "gpu_plan/kernel.h"
#include "gpu_plan/methods/filter_sizes.h"
#include "gpu_plan/planner.h"
#include "kernel_names.h"
#include "random_elements.h"
#include "rank/element_number.h"
#include "rank/request.h"

typedef struct selection {
    st_gpu_limits limits;
    st_plan plan;
    st_gpu_layout layout;
    st_gpu_row_quantiles quantiles;
} selection;

static st_random generator;
static st_gpu_program program;

/* ---- Random selections ---- */

static int chance(uint32_t in) { return st_random_chance(&generator, 1, in); }

static int64_t between(int64_t low, int64_t high) { return st_random_between(&generator, low, high); }

/* From 1 to max, with all magnitudes about equally likely. */
static int64_t any_size(int64_t max) {
    const int64_t limit = ((int64_t)1 << between(0, 64 - __builtin_clzll((uint64_t)max))) + 2;
    return st_random_size(&generator, limit < max ? limit : max);
}

static st_gpu_limits random_limits(void) {
    return (st_gpu_limits){.binding_bytes = (uint64_t)1 << (chance(3) ? between(12, 26) : between(27, 34)),
                           .invocations = chance(2) ? 256 : 1024,
                           .shared_bytes = (uint32_t)between(1, 4) << 14,
                           .groups = 65535,
                           .lanes = chance(3) ? 0 : 4U << between(0, 4),
                           .units = (uint32_t)any_size(133) - 1,
                           .offset_alignment = chance(2) ? 4 : 256,
                           .backend = chance(3) ? ST_BACKEND_CUDA : 0};
}

static void pick_request(int has_quantiles, st_rank_request *resolved) {
    const int64_t cols = any_size(UINT32_MAX - 1), most = has_quantiles && cols > 4 ? 4 : cols, width = chance(8) ? most : any_size(most);
    st_rank_request request;
    st_rank_request_init(&request, has_quantiles ? ST_WINDOW : (int32_t)between(ST_TOPK, ST_WINDOW), any_size(1 << 16), cols, width);
    if (request.kind == ST_WINDOW) {
        request.lo = chance(2) ? any_size(cols - width + 1) - 1 : between(0, cols - width);
        request.hi = request.lo + width;
    }
    request.dtype = (st_dtype)between(ST_F32, has_quantiles ? ST_BF16 : ST_U64);
    if (!has_quantiles) {
        request.order = chance(3) ? ST_UNSORTED : ST_SORTED;
        request.outputs = (int32_t)between(1, ST_OUT_VALUES | ST_OUT_INDICES);
        request.index_dtype = cols <= INT32_MAX && chance(2) ? ST_I32 : ST_I64;
        request.nan_rule = chance(4) ? ST_NAN_ERROR : ST_NAN_LAST;
    }
    if (st_request_check(&request, 1, resolved) != ST_OK) fail_msg("%s", st_last_message());
}

/* The plan is for a larger device, as if the list of devices had promised too much. */
static void pick_choice(const st_gpu_limits *limits, st_plan *plan) {
    st_choice *choice = &plan->choice;
    plan->caps = st_caps_wgpu(32, 1, 1024);
    *choice = (st_choice){.mk = (int32_t)between(0, 3), .mkd = (int32_t)between(0, 7), .use_2ce = chance(2), .kl = (int32_t)between(0, 32)};
    if (!st_gpu_legal(plan->request.kind, choice->mk, choice->mkd)) choice->mkd = ST_MKD_AUTO;
    choice->wg = (int32_t)st_random_size(&generator, 1024);
    choice->ch = chance(3) ? (int32_t)any_size(1 << 24) : 0;
    choice->tile = chance(3) ? 0 : 64 << between(0, 6);
    choice->ctile = chance(3) ? 0 : 64 << between(0, 6);
    *choice = st_gpu_fit_to(plan, limits, chance(4) ? (uint32_t)between(0, ST_GPU_FLAG_LANES | ST_GPU_FLAG_LOOPS) : 0);
}

/* Rows or columns are adjacent, sometimes with gaps or reversed. The program serves some of the rows, or those of a list. */
static st_gpu_layout random_layout(const st_rank_request *request, int has_quantiles) {
    const int64_t rows = request->rows, cols = request->cols, size = st_dtype_size(request->dtype);
    const int64_t step = chance(4) ? between(2, chance(2) ? 3 : 64) : 1, width = st_request_width(request);
    const int needs_one_binding = has_quantiles && cols <= 128; /* which callers see to */
    const int is_transposed = !needs_one_binding && cols * rows < 1 << 24 && chance(4);
    st_gpu_layout layout = {.input_base = (uint64_t)between(0, 3),
                            .row_stride = is_transposed ? step : cols * step,
                            .col_stride = is_transposed ? rows * step : step,
                            .values_bytes = st_gpu_words((uint64_t)(rows * width * size)),
                            .indices_bytes = (uint64_t)(rows * width * st_dtype_size(request->index_dtype)),
                            .values_stride = (uint64_t)width,
                            .indices_stride = (uint64_t)width,
                            .first_row = chance(2) ? 0 : (uint64_t)between(0, rows - 1),
                            .has_list = !has_quantiles && chance(4),
                            .has_lengths = !has_quantiles && chance(4)};
    layout.input_bytes = st_gpu_words((layout.input_base + (uint64_t)(rows * cols * step)) * (uint64_t)size);
    layout.output_rows = (uint64_t)any_size(rows - (int64_t)layout.first_row);
    if (chance(6)) {
        layout.input_base += (uint64_t)((rows - 1) * layout.row_stride);
        layout.row_stride = -layout.row_stride;
    }
    if (chance(6)) {
        layout.input_base += (uint64_t)((cols - 1) * layout.col_stride);
        layout.col_stride = -layout.col_stride;
    }
    if (layout.has_list && chance(2)) {
        layout.listed_rows = (uint64_t)any_size(rows);
        layout.first_listed = (uint64_t)between(0, rows - (int64_t)layout.listed_rows);
    }
    return layout;
}

static void pick_selection(selection *next) {
    const int has_quantiles = chance(8);
    *next = (selection){.limits = random_limits()};
    pick_request(has_quantiles, &next->plan.request);
    pick_choice(&next->limits, &next->plan);
    next->layout = random_layout(&next->plan.request, has_quantiles);
    if (!has_quantiles) return;
    next->quantiles = (st_gpu_row_quantiles){
        .first_ranks = {(uint32_t)next->plan.request.lo}, .method = ST_GPU_RANKS_GIVEN, .flags = ST_GPU_NUMBERS_COUNTS, .windows = 1};
    next->layout.quantiles = &next->quantiles;
}

/* ---- Bindings ---- */

/* Element `place` of a buffer must be bound, where a kernel that adds in 32 bits looks for it. */
static void check_bound(const st_gpu_slice *slice, uint64_t size, uint64_t place, uint32_t in_slice) {
    assert_int_equal(slice->offset / size + in_slice, place);
    assert_true(in_slice < slice->bytes / size);
}

/* The other kernels work on scratch. The last of them fetches the values from the input, unless that is left to PICK. */
static int reads_input(const st_gpu_step *step) {
    const uint32_t flags = step->numbers.flags;
    if (step == &program.steps[program.count - 1] && (flags & ST_GPU_NUMBERS_VALUES) && !(flags & ST_GPU_NUMBERS_DEFERRED)) return 1;
    return step->variant.source == ST_GPU_SOURCE_ROWS && !st_is_kernel(&step->variant, "room_sort sort_scan wide_narrow wide_count");
}

static uint64_t joined(uint32_t high, int32_t low) { return (uint64_t)high << 32 | (uint32_t)low; }

/* With 64-bit offsets, the slice only gives the origin. */
static void check_offsets_64(const selection *of, const st_gpu_step *step) {
    const st_gpu_numbers *numbers = &step->numbers;
    assert_true(of->limits.backend != 0 && !step->variant.packed && step->input.bytes > 0);
    assert_int_equal(step->input.offset / (step->variant.bits / 8) + numbers->input_base, of->layout.input_base);
    assert_int_equal(joined(numbers->row_stride_high, numbers->row_stride), of->layout.row_stride);
    assert_int_equal(joined(numbers->col_stride_high, numbers->col_stride), of->layout.col_stride);
}

static void check_input(const selection *of, const st_gpu_step *step) {
    const st_gpu_layout *layout = &of->layout;
    const st_gpu_numbers *numbers = &step->numbers;
    const uint64_t first = layout->has_list ? layout->first_listed : layout->first_row;
    uint64_t rows = layout->output_rows;
    if (layout->has_list) rows = layout->listed_rows > 0 ? layout->listed_rows : (uint64_t)of->plan.request.rows;
    if (step->variant.offsets_64) check_offsets_64(of, step);
    for (uint64_t corner = 0; corner < 4 && !step->variant.offsets_64; corner++) {
        const uint64_t row = first + corner / 2 * (rows - 1), col = numbers->first_col + corner % 2 * (numbers->cols - 1);
        check_bound(&step->input, step->variant.bits / 8,
                    layout->input_base + row * (uint64_t)layout->row_stride + col * (uint64_t)layout->col_stride,
                    numbers->input_base + (uint32_t)row * (uint32_t)numbers->row_stride + (uint32_t)col * (uint32_t)numbers->col_stride);
    }
}

static void check_outputs(const selection *of, const st_gpu_step *step) {
    const st_rank_request *request = &of->plan.request;
    const uint64_t first = of->layout.first_row * step->numbers.width, count = of->layout.output_rows * step->numbers.width;
    for (uint64_t end = 0; end < 2; end++) {
        const uint64_t place = first + end * (count - 1);
        if (request->outputs & ST_OUT_VALUES)
            check_bound(&step->values, step->variant.bits / 8, place, step->numbers.values_base + (uint32_t)place);
        if (request->outputs & ST_OUT_INDICES)
            check_bound(&step->indices, (uint64_t)st_dtype_size(request->index_dtype), place, step->numbers.indices_base + (uint32_t)place);
    }
}

/* The ranges of a row are consecutive dispatches of one kernel, and each column is in one piece of one range. */
static void check_range(const st_gpu_step *step) {
    const st_gpu_numbers *numbers = &step->numbers;
    const uint64_t end = (uint64_t)numbers->first_col + numbers->cols;
    assert_int_equal((uint64_t)numbers->first_piece * numbers->piece_cols, numbers->first_col);
    if (numbers->first_col > 0) {
        assert_true(step > program.steps && step[-1].numbers.first_col < numbers->first_col);
        if (!st_is_kernel(&step->variant, "pick")) /* which does not use the total */
            assert_int_equal(numbers->first_piece + numbers->pieces == numbers->all_pieces, end == numbers->full_cols);
    }
    if (end == numbers->full_cols) return;
    assert_true(step + 1 < program.steps + program.count);
    assert_ptr_equal(step[1].variant.kernel, step->variant.kernel);
    assert_int_equal(step[1].numbers.first_col, end);
    assert_int_equal(step[1].numbers.first_piece, numbers->first_piece + numbers->pieces);
}

/* ---- Kernels ---- */

static void check_filter(const selection *of, const st_gpu_variant *variant, const st_gpu_numbers *numbers) {
    const uint64_t sorted_slots = numbers->own[0], list_slots = numbers->own[1], slots = sorted_slots + list_slots;
    assert_true(numbers->full_cols <= INT32_MAX && numbers->width <= ST_GPU_FILTER_MAX_RANKS);
    assert_true(variant->compact >= 1 && variant->unroll >= 1);
    assert_int_equal(variant->queue & (variant->queue - 1), 0); /* the bins */
    if (variant->packed) assert_true(of->layout.col_stride == 1 && variant->source == ST_GPU_SOURCE_ROWS);
    if (variant->packed) assert_in_range(variant->unroll * (32 / variant->bits), 1, 32);
    if (variant->options & (ST_GPU_FILTER_WRITES_LISTS | ST_GPU_FILTER_READS_LISTS)) {
        assert_true(variant->options & ST_GPU_FILTER_SAMPLED);
        assert_int_equal(variant->workgroup % (1U << numbers->own[4]), 0);
    }
    if (variant->options & ST_GPU_FILTER_WRITES_LISTS) {
        assert_int_equal(numbers->pieces, 1U << numbers->own[4]);
        return;
    }
    assert_true(sorted_slots >= numbers->width);
    if (sorted_slots > variant->capacity) assert_true(variant->options & ST_GPU_FILTER_SORTED_SPILLS);
    if (slots > variant->capacity) {
        assert_true(variant->options & ST_GPU_FILTER_LIST_SPILLS);
        assert_true(numbers->room_base + (slots - variant->capacity) * numbers->rows * numbers->pieces <= numbers->plane);
    }
    if (variant->options & ST_GPU_FILTER_MARKED)
        assert_true(variant->sink == ST_GPU_SINK_INDEXED && numbers->full_cols <= 32 * variant->queue);
    else if (variant->sink == ST_GPU_SINK_INDEXED)
        assert_true(list_slots >= numbers->width);
}

static void check_held_row(const selection *of, const st_gpu_variant *variant, const st_gpu_numbers *numbers) {
    assert_true(variant->unroll == 8 || variant->unroll == 16 || variant->unroll == 32);
    assert_true(variant->bits <= 32 && variant->workgroup % 32 == 0 && variant->unroll * variant->workgroup >= numbers->full_cols);
    assert_true(numbers->cols == numbers->full_cols && numbers->kept == numbers->width && !(numbers->flags & ST_GPU_NUMBERS_REVERSED));
    assert_true(of->plan.request.order == ST_UNSORTED && of->layout.quantiles == NULL);
}

static void check_radix(const selection *of, const st_gpu_variant *variant, const st_gpu_numbers *numbers) {
    enum { MAX_COLLECTED = 2048 };
    assert_in_range(variant->compact * variant->workgroup, 1, MAX_COLLECTED);
    if (variant->sink == ST_GPU_SINK_OUTPUTS) assert_true(variant->capacity >= numbers->width);
    if (variant->sink == ST_GPU_SINK_ROOM) assert_true(numbers->room_base + 2 * (uint64_t)numbers->rows * numbers->width <= numbers->plane);
    if (variant->sink != ST_GPU_SINK_ENTRIES) assert_int_equal(variant->sink == ST_GPU_SINK_INDEXED, of->plan.request.order == ST_UNSORTED);
    if (of->layout.quantiles != NULL) assert_true(numbers->lo == 1 && variant->sink != ST_GPU_SINK_ENTRIES);
}

static void check_kernel(const selection *of, const st_gpu_variant *variant, const st_gpu_numbers *numbers) {
    const uint64_t kept = numbers->kept, capacity = variant->capacity;
    if (st_is_kernel(variant, "filter")) check_filter(of, variant, numbers);
    if (st_is_kernel(variant, "held_row")) check_held_row(of, variant, numbers);
    if (st_is_kernel(variant, "radix vector_radix wide_collect")) check_radix(of, variant, numbers);
    if (st_is_kernel(variant, "vector_radix vector_digits")) assert_int_equal(numbers->col_stride, 1);
    if (st_is_kernel(variant, "bitonic")) assert_true(capacity >= numbers->full_cols || capacity > kept);
    if (st_is_kernel(variant, "kway")) assert_true(capacity >= kept + 32);
    if (st_is_kernel(variant, "heap")) {
        assert_int_equal(variant->workgroup % variant->lanes, 0);
        assert_true(capacity >= variant->workgroup / variant->lanes * kept + (uint64_t)variant->workgroup * variant->unroll);
    }
    if (st_is_kernel(variant, "queue_heap queue_bitonic")) {
        assert_true(variant->lanes == of->limits.lanes && (uint64_t)variant->lanes * variant->queue >= kept);
        assert_int_equal(variant->workgroup % (variant->lanes * variant->parts), 0);
    }
    if (st_is_kernel(variant, "team_row")) {
        const uint32_t team = variant->workgroup / variant->parts;
        assert_true(variant->bits <= 32 && team >= numbers->width && variant->unroll * team >= numbers->full_cols);
        assert_in_range(variant->queue - (variant->bits == 32), numbers->width, 2 * numbers->width - 1);
    }
    if (st_is_kernel(variant, "held_ranks")) assert_true(numbers->width <= 4 && variant->unroll * variant->workgroup >= numbers->full_cols);
    /* A step may reach beyond a piece's end, which must not wrap around. */
    if (variant->source == ST_GPU_SOURCE_ROWS && st_is_kernel(variant, "radix vector_radix reduction heap queue_heap"))
        assert_in_range(numbers->piece_cols, 1, (uint64_t)3 << 30);
    if (st_is_kernel(variant, "reduction")) assert_true(kept == 1 && variant->workgroup % 32 == 0);
    if (st_is_kernel(variant, "team_row held_row held_ranks reduction")) assert_false(numbers->flags & ST_GPU_NUMBERS_REVERSED);
    if (st_is_kernel(variant, "network")) {
        assert_in_range(variant->unroll, numbers->full_cols, ST_GPU_MAX_NETWORK_COLS);
        if (capacity > 0) assert_false(of->layout.has_list || of->layout.has_lengths); /* staged rows are whole and adjacent */
    }
    if (st_is_kernel(variant, "bisection")) {
        assert_in_range(variant->unroll, numbers->full_cols, 128);
        assert_true(variant->bits <= 32 && (numbers->width == 1 || !(numbers->flags & ST_GPU_NUMBERS_UNSORTED)));
    }
}

static void check_step(const selection *of, const st_gpu_step *step) {
    const st_gpu_variant *variant = &step->variant;
    const st_gpu_numbers *numbers = &step->numbers;
    assert_in_range(variant->workgroup, 1, of->limits.invocations);
    assert_true(step->input.bytes <= of->limits.binding_bytes && step->input.bytes <= UINT32_MAX);
    assert_int_equal((numbers->flags & ST_GPU_NUMBERS_LIST) != 0, of->layout.has_list);
    assert_int_equal((numbers->flags & ST_GPU_NUMBERS_LENGTHS) != 0, of->layout.has_lengths);
    if (reads_input(step)) check_input(of, step);
    check_outputs(of, step);
    check_range(step);
    check_kernel(of, variant, numbers);
    if (variant->sink != ST_GPU_SINK_ENTRIES || variant->options & ST_GPU_FILTER_WRITES_LISTS) return;
    /* A merge reads as many entries of each piece as the row keeps. */
    assert_true(numbers->piece_cols >= numbers->kept && of->layout.quantiles == NULL);
    assert_true((uint64_t)numbers->rows * numbers->all_pieces * numbers->kept <= numbers->plane);
    assert_true((uint64_t)numbers->plane * (variant->bits == 64 ? 12 : 8) <= program.scratch_bytes);
}

static st_status compose(const selection *of) {
    return st_gpu_compose(&of->plan.request, &of->plan.choice, &of->limits, &of->layout, &program);
}

static void test_random_selections(void **state) {
    (void)state;
    const st_gpu_kernel *kernels[64] = {};
    int count = 0;
    st_random_seed(&generator, 1);
    for (int i = 0; i < 40000; i++) {
        selection next;
        pick_selection(&next);
        st_status status = compose(&next);
        if (status == ST_E_CAPACITY && next.layout.output_rows > 1) {
            next.layout.output_rows = 1;
            status = compose(&next);
        }
        if (status == ST_E_CAPACITY) continue;
        assert_int_equal(status, ST_OK);
        const int scans = next.plan.request.nan_rule == ST_NAN_ERROR && st_is_float(next.plan.request.dtype);
        assert_int_equal(st_is_kernel(&program.steps[0].variant, "nan_row"), scans);
        const uint32_t last_sink = program.steps[program.count - 1].variant.sink;
        assert_true(last_sink == ST_GPU_SINK_OUTPUTS || last_sink == ST_GPU_SINK_INDEXED);
        for (const st_gpu_step *step = program.steps; step < program.steps + program.count; step++) {
            check_step(&next, step);
            int at = 0;
            while (at < count && kernels[at] != step->variant.kernel) at++;
            kernels[at] = step->variant.kernel;
            count += at == count;
        }
    }
    assert_int_equal(count, 27); /* all that selections have, except wide_windows */
}

static void test_empty_selections_have_no_dispatch(void **state) {
    (void)state;
    for (int i = 0; i < 20; i++) {
        selection next;
        pick_selection(&next);
        if (i % 2 == 0)
            next.layout.output_rows = 0;
        else
            next.plan.request.k = next.plan.request.lo = next.plan.request.hi = 0;
        assert_int_equal(compose(&next), ST_OK);
        assert_int_equal(program.count, 0);
    }
}

/* A list's rounds are counted by the first. The last may serve far fewer of the input's rows. */
static void test_a_short_last_round_is_not_refused(void **) {
    enum { ROWS = (1 << 24) + 1, LAST_ROWS = 132, LISTED = 10 };
    const st_gpu_opened opened = {.limits = {.binding_bytes = 128 << 20, .invocations = 256, .shared_bytes = 16384, .groups = 65535}};
    st_rank_request request;
    st_plan plan = {.caps = st_caps_wgpu(32, 0, 256)};
    st_rank_request_init(&request, ST_TOPK, ROWS, 2, 1);
    request.outputs = ST_OUT_VALUES;
    assert_int_equal(st_request_check(&request, 1, &plan.request), ST_OK);
    st_gpu_fallback(&plan.request, &plan.caps, &plan.choice);
    st_gpu_layout layout = {.row_stride = 1,
                            .col_stride = ROWS,
                            .input_bytes = (uint64_t)8 * ROWS,
                            .values_bytes = (uint64_t)4 * LISTED,
                            .values_stride = 1,
                            .output_rows = LISTED,
                            .has_list = 1,
                            .first_listed = ROWS - LAST_ROWS,
                            .listed_rows = LAST_ROWS};
    assert_int_equal(st_gpu_compose_some(&plan.request, &plan.choice, &opened, 0, &layout, &program), ST_OK);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_selections), cmocka_unit_test(test_empty_selections_have_no_dispatch),
                                       cmocka_unit_test(test_a_short_last_round_is_not_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
