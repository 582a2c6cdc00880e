/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * check_filters.c - quantile filters in one to three dimensions. Sorting every window would take too long, so the oracle counts instead:
 * a value is at rank r of the sorted window if at most r elements are smaller, and more than r are not greater.
 */
#include "checks.h"
#include "oracle.h"

enum { AXES = 3, Q_STEPS = 64 };

/* These limit the time of a case. Beyond MAX_COUNTED elements of windows, only a sample of the results is checked. */
enum { MAX_BOX = 4096, MAX_FILTERED = 1 << 25, MAX_COUNTED = 1 << 21 };

/* A volume is a matrix whose rows are its first two axes. A request with fewer dimensions leaves out leading axes of extent 1. */
typedef struct filter_call {
    matrix input;
    st_filter_axis axes[AXES];
    int dimensions;
    int64_t box;
    const uint8_t *footprint;
    uint64_t constant;
    int32_t nan;
    int64_t q_steps; /* q is this many 64ths, so that ranks need no rounding */
    output values;
    const int64_t *sources[AXES]; /* for each index of a window's first element plus an offset: the input's index, or -1 */
} filter_call;

/* ---- The oracle ---- */

/* Folds an index into the axis one period or reflection at a time. */
static int64_t source_of(const st_filter_axis *axis, int64_t index) {
    const int64_t last = axis->extent - 1;
    while (index < 0 || index > last) {
        if (axis->mode == ST_BORDER_CONSTANT) return -1;
        if (axis->mode == ST_BORDER_NEAREST || last == 0) return index < 0 ? 0 : last;
        if (axis->mode == ST_BORDER_WRAP) index += index < 0 ? axis->extent : -axis->extent;
        if (axis->mode == ST_BORDER_MIRROR) index = index < 0 ? -index : 2 * last - index;
        if (axis->mode == ST_BORDER_REFLECT) index = index < 0 ? -index - 1 : 2 * last + 1 - index;
    }
    return index;
}

static const int64_t *list_sources(fuzz_case *test, const st_filter_axis *axis) {
    int64_t *sources = case_allocate(test, axis->extent + axis->size, sizeof *sources);
    for (int64_t i = 0; i < axis->extent + axis->size; i++) sources[i] = source_of(axis, i - axis->size / 2 - axis->origin);
    return sources;
}

/* Filters rank -0 below +0. */
static uint64_t signed_zero_key(const element_type *type, uint64_t bits) {
    return key_of(type, bits) - (type->is_float && bits >= type->sign);
}

typedef struct window_counts {
    int64_t smaller, equal, numbers, nans;
} window_counts;

static window_counts count_window(const filter_call *call, int64_t row, int64_t col, uint64_t result) {
    const element_type *type = &call->input.type;
    const int64_t height = call->axes[1].extent;
    const uint64_t result_key = signed_zero_key(type, result);
    const uint8_t *is_member = call->footprint;
    window_counts counts = {0, 0, 0, 0};
    for (int64_t line = 0; line < call->axes[0].size * call->axes[1].size; line++) {
        const int64_t z = call->sources[0][row / height + line / call->axes[1].size];
        const int64_t y = call->sources[1][row % height + line % call->axes[1].size];
        for (int64_t i = 0; i < call->axes[2].size; i++) {
            if (is_member != NULL && *is_member++ == 0) continue;
            const int64_t x = call->sources[2][col + i];
            const uint64_t bits = z < 0 || y < 0 || x < 0 ? call->constant : matrix_at(&call->input, z * height + y, x);
            const int is_number = !is_nan(type, bits);
            counts.smaller += is_number & (signed_zero_key(type, bits) < result_key);
            counts.equal += is_number & (bits == result);
            counts.numbers += is_number;
            counts.nans += !is_number;
        }
    }
    return counts;
}

static void expect_result(const filter_call *call, int64_t row, int64_t col, uint64_t result) {
    const window_counts counts = count_window(call, row, col, result);
    const int64_t rank = min_of(counts.numbers * call->q_steps / Q_STEPS, counts.numbers - 1);
    const int is_defined = counts.numbers > 0 && (counts.nans == 0 || call->nan == ST_QUANTILE_NAN_OMITTED);
    if (is_defined ? counts.smaller <= rank && rank < counts.smaller + counts.equal : is_nan(&call->input.type, result)) return;
    mismatch("values[%ld][%ld] is %#lx, with %ld smaller and %ld equal elements; the rank is %ld of %ld numbers, beside %ld NaNs", row, col,
             result, counts.smaller, counts.equal, rank, counts.numbers, counts.nans);
}

/* ---- The call ---- */

static void choose_volume(fuzz_case *test, filter_call *call) {
    const int64_t elements = choose_elements(test);
    call->dimensions = choose_one_in(test, 2) ? (int)choose(test, 1, AXES) : 2;
    const int64_t depth = call->dimensions == 3 ? choose_size(test, min_of(elements, 24)) : 1;
    int64_t height = call->dimensions > 1 ? (int64_t)sqrt((double)elements / (double)depth) : 1;
    if (call->dimensions > 1 && choose_one_in(test, 2)) height = choose_size(test, elements / depth);
    const matrix input = call->input = choose_layout(test, depth * height, elements / depth / height);
    const output values = call->values = choose_output(test, "values", test->dtype, input.rows, input.cols, ANY_STRIDES);
    call->axes[0] = (st_filter_axis){depth, height * input.row_stride, height * values.row_stride, .size = 1};
    call->axes[1] = (st_filter_axis){height, input.row_stride, values.row_stride, .size = 1};
    call->axes[2] = (st_filter_axis){input.cols, input.col_stride, values.col_stride, .size = 1};
}

static const uint8_t *choose_footprint(fuzz_case *test, int64_t box) {
    const int64_t eighths = choose(test, 1, 7);
    uint8_t *footprint = case_allocate(test, box, 1);
    for (int64_t i = 0; i < box; i++) footprint[i] = draw(test, 0, 7) < eighths;
    footprint[draw(test, 0, box - 1)] = 255;
    return footprint;
}

/* A disk or a ball if the box holds it, and otherwise a shape that only resembles one. Sometimes one element differs. */
static const uint8_t *choose_round_footprint(fuzz_case *test, const filter_call *call) {
    const int64_t radius = call->axes[2].size / 2, squared_radius = choose(test, radius * radius, (radius + 1) * (radius + 1));
    uint8_t *footprint = case_allocate(test, call->box, 1);
    for (int64_t i = 0; i < call->box; i++) {
        int64_t distance = 0;
        for (int64_t axis = AXES - 1, rest = i; axis >= 0; rest /= call->axes[axis--].size) {
            const int64_t offset = rest % call->axes[axis].size - call->axes[axis].size / 2;
            distance += offset * offset;
        }
        footprint[i] = distance <= squared_radius;
    }
    if (choose_one_in(test, 8)) footprint[draw(test, 0, call->box - 1)] = 1;
    return footprint;
}

/* Small squares have kernels of their own. Large squares, cubes, disks and balls take histograms or pivots. */
static void choose_window(fuzz_case *test, filter_call *call) {
    const int64_t max_box = min_of(MAX_BOX, MAX_FILTERED / (call->input.rows * call->input.cols));
    int64_t side = choose_one_in(test, 3) ? 2 * choose(test, 1, 3) + 1 : 0;
    if (call->dimensions == 2 && choose_one_in(test, 4)) side = choose(test, 1, (int64_t)sqrt((double)max_box));
    if (call->dimensions == 3 && choose_one_in(test, 4)) side = choose(test, 1, (int64_t)cbrt((double)max_box));
    call->box = 1;
    for (int i = AXES - 1; i >= AXES - call->dimensions; i--) {
        st_filter_axis *axis = &call->axes[i];
        axis->size = side > 0 ? side : choose_size(test, min_of(max_box / call->box, 3 * axis->extent + 2));
        if (choose_one_in(test, 4)) axis->origin = choose(test, -(axis->size / 2), (axis->size - 1) / 2);
        axis->mode = (int32_t)choose(test, ST_BORDER_REFLECT, ST_BORDER_WRAP);
        call->box *= axis->size;
        describe("; axis %d: extent %ld, size %ld, origin %ld, mode %d", i, axis->extent, axis->size, axis->origin, axis->mode);
    }
    if (choose_one_in(test, 4)) call->footprint = choose_footprint(test, call->box);
    if (side > 0 && choose_one_in(test, 3)) call->footprint = choose_round_footprint(test, call);
}

/* Each kernel has a variant for NaN, which few patterns have. Runs of it leave some windows without any number. */
static void choose_missing_pixels(fuzz_case *test, const matrix *input) {
    const int64_t max_run = choose_size(test, input->cols);
    for (int64_t runs = choose_size(test, input->rows * input->cols / max_run); runs > 0; runs--) {
        const int64_t row = draw(test, 0, input->rows - 1), first = draw(test, 0, input->cols - 1);
        for (int64_t col = first, end = min_of(first + draw(test, 1, max_run), input->cols); col < end; col++)
            store_element(&input->type, input->origin, row * input->row_stride + col * input->col_stride, input->type.nan);
    }
    describe("; missing pixels in runs to %ld", max_run);
}

static st_status run_filter(const fuzz_case *test, const filter_call *call) {
    uint64_t constant;
    store_element(&call->input.type, &constant, 0, call->constant);
    st_filter_request request = {.struct_size = sizeof request,
                                 .dtype = test->dtype,
                                 .nan = call->nan,
                                 .threads = test->threads,
                                 .dimensions = call->dimensions,
                                 .footprint = call->footprint,
                                 .constant = &constant};
    for (int i = 0; i < call->dimensions; i++) request.axes[i] = call->axes[AXES - call->dimensions + i];
    return st_quantile_filter(test->context, &request, call->input.origin, (double)call->q_steps / Q_STEPS, call->values.data);
}

void check_filter(fuzz_case *test) {
    filter_call call = {.footprint = NULL};
    choose_volume(test, &call);
    choose_window(test, &call);
    call.q_steps = choose_one_in(test, 2) ? choose(test, 0, Q_STEPS) : Q_STEPS / 2;
    call.nan = (int32_t)choose(test, ST_QUANTILE_NAN_PROPAGATES, ST_QUANTILE_NAN_REFUSED);
    call.constant = choose_one_in(test, 8) ? call.input.type.nan : matrix_at(&call.input, 0, draw(test, 0, call.input.cols - 1));
    describe("; filter with q %ld/64, NaN policy %d, footprint %d", call.q_steps, call.nan, call.footprint != NULL);
    if (call.input.type.is_float && call.nan != ST_QUANTILE_NAN_REFUSED && choose_one_in(test, 2)) choose_missing_pixels(test, &call.input);
    int uses_nan = has_nan(&call.input);
    for (int i = 0; i < AXES; i++) {
        call.sources[i] = list_sources(test, &call.axes[i]);
        uses_nan |= call.axes[i].mode == ST_BORDER_CONSTANT && is_nan(&call.input.type, call.constant);
    }
    if (!expect_status(run_filter(test, &call), call.nan == ST_QUANTILE_NAN_REFUSED && uses_nan ? ST_E_NAN : ST_OK)) return;
    const int64_t sampled_one_in = call.input.rows * call.input.cols * call.box / MAX_COUNTED + 1;
    for (int64_t row = 0; row < call.input.rows; row++) {
        for (int64_t col = 0; col < call.input.cols; col++) {
            const uint64_t result = take_output(&call.values, row, col);
            if (draw(test, 1, sampled_one_in) == 1) expect_result(&call, row, col, result);
        }
    }
    expect_no_other_writes(&call.values);
}
