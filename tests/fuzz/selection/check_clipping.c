/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * check_clipping.c - sigma clipping. The oracle sorts a row once, and moves the ends of the remaining elements inward.
 *
 * Medians and MADs must be exact. Means and standard deviations depend on the order of summation, so their bounds have a tolerance. If an
 * element is within it, or squares could overflow or underflow, the row is ambiguous: its mask must then only agree with its bounds.
 */
#include "checks.h"
#include "oracle.h"

static const double MAD_TO_STD = 1.482602218505602, RELATIVE_TOLERANCE = 1e-9, LARGEST_SAFE = 1e140;

typedef struct clipped_row {
    double lower, upper, tolerance; /* of the last iteration */
    double kept_lower, kept_upper;  /* the intersection of all bounds */
    int64_t iterations;
    int is_ambiguous;
} clipped_row;

/* ---- The oracle ---- */

static double value_at(const series *values, int64_t rank) { return value_of(&values->type, values->numbers[rank].bits); }

static double median_of(const series *values, int64_t first, int64_t end) {
    return (value_at(values, (first + end - 1) / 2) + value_at(values, (first + end) / 2)) / 2;
}

static double median_distance(const series *values, int64_t first, int64_t end, series *distances) {
    const double median = median_of(values, first, end);
    series_clear(distances);
    for (int64_t i = first; i < end; i++) series_add(distances, bits_of(&distances->type, fabs(value_at(values, i) - median)), i);
    series_sort(distances, 0);
    return median_of(distances, 0, end - first);
}

static void find_bounds(const st_clip_request *request, const series *values, int64_t first, int64_t end, series *distances,
                        clipped_row *row) {
    const double least = value_at(values, first), greatest = value_at(values, end - 1), magnitude = fmax(-least, greatest);
    row->is_ambiguous = magnitude > LARGEST_SAFE || (magnitude > 0 && magnitude < 1 / LARGEST_SAFE);
    if (row->is_ambiguous) return;
    double sum = 0, squares = 0;
    for (int64_t i = first; i < end; i++) sum += value_at(values, i);
    const double count = (double)(end - first), mean = least == greatest ? least : sum / count;
    for (int64_t i = first; i < end; i++) squares += (value_at(values, i) - mean) * (value_at(values, i) - mean);
    const double center = request->center == ST_CLIP_MEAN ? mean : median_of(values, first, end);
    const double spread =
        request->spread == ST_CLIP_STD ? sqrt(squares / count) : median_distance(values, first, end, distances) * MAD_TO_STD;
    const int is_exact = least == greatest || (request->center == ST_CLIP_MEDIAN && request->spread == ST_CLIP_MAD_STD);
    row->lower = center - spread * request->sigma_lower;
    row->upper = center + spread * request->sigma_upper;
    row->tolerance = is_exact ? 0 : RELATIVE_TOLERANCE * magnitude;
    for (int64_t i = first; i < end; i++)
        row->is_ambiguous |=
            fabs(value_at(values, i) - row->lower) < row->tolerance || fabs(value_at(values, i) - row->upper) < row->tolerance;
}

/* `values` are the row's finite elements, sorted. */
static clipped_row clip(const st_clip_request *request, const series *values, series *distances) {
    clipped_row row = {.lower = NAN, .upper = NAN, .kept_lower = -INFINITY, .kept_upper = INFINITY};
    for (int64_t first = 0, end = values->number_count, before = 0; first < end && end - first != before;) {
        find_bounds(request, values, first, end, distances, &row);
        row.kept_lower = fmax(row.kept_lower, row.lower);
        row.kept_upper = fmin(row.kept_upper, row.upper);
        if (++row.iterations == request->max_iterations || row.is_ambiguous) break;
        before = end - first;
        while (first < end && value_at(values, first) < row.lower) first++;
        while (first < end && value_at(values, end - 1) > row.upper) end--;
    }
    return row;
}

/* ---- The call ---- */

typedef struct clip_call {
    matrix input;
    st_clip_request request;
    double *lower, *upper;
    int has_mask;
    output mask;
} clip_call;

static int is_close(double bound, double expected, double tolerance) {
    return isnan(expected) ? isnan(bound) : fabs(bound - expected) <= tolerance;
}

static void expect_row(const clip_call *call, int64_t row, const clipped_row *expected) {
    double lower = call->lower[row], upper = call->upper[row];
    if (!expected->is_ambiguous &&
        !(is_close(lower, expected->lower, expected->tolerance) && is_close(upper, expected->upper, expected->tolerance)))
        mismatch("row %ld has the bounds %.17g and %.17g instead of %.17g and %.17g", row, lower, upper, expected->lower, expected->upper);
    if (call->request.cumulative && !expected->is_ambiguous) {
        lower = expected->kept_lower;
        upper = expected->kept_upper;
    }
    for (int64_t col = 0; call->has_mask && col < call->input.cols; col++) {
        const double value = value_of(&call->input.type, matrix_at(&call->input, row, col));
        const int is_outside = !isfinite(value) || value < lower || value > upper;
        if (call->request.cumulative && expected->is_ambiguous && !is_outside)
            take_output(&call->mask, row, col); /* an earlier iteration may have rejected it */
        else
            expect_bits(&call->mask, row, col, (uint64_t)is_outside);
    }
}

static clip_call choose_clip_call(fuzz_case *test) {
    enum { MAX_UNLIMITED = 1 << 13 }; /* elements; an unlimited call may take hundreds of iterations */
    const int64_t elements = choose_elements(test);
    clip_call call = {.input = choose_matrix(test, elements)};
    st_clip_request *request = &call.request;
    st_clip_request_init(request, call.input.rows, call.input.cols);
    request->dtype = test->dtype;
    request->threads = test->threads;
    request->row_stride = call.input.row_stride;
    request->col_stride = call.input.col_stride;
    request->center = (int32_t)choose(test, ST_CLIP_MEDIAN, ST_CLIP_MEAN);
    request->spread = (int32_t)choose(test, ST_CLIP_STD, ST_CLIP_MAD_STD);
    request->cumulative = choose_one_in(test, 2);
    request->max_iterations = choose(test, elements > MAX_UNLIMITED, 4);
    request->sigma_lower = (double)choose(test, 0, 40) / 10;
    request->sigma_upper = (double)choose(test, 0, 40) / 10;
    call.lower = case_allocate(test, request->rows, sizeof *call.lower);
    call.upper = case_allocate(test, request->rows, sizeof *call.upper);
    call.has_mask = !choose_one_in(test, 8);
    call.mask = choose_output(test, "clipped", ST_U8, request->rows, request->cols, ANY_STRIDES);
    request->clipped_row_stride = call.mask.row_stride;
    request->clipped_col_stride = call.mask.col_stride;
    describe("; clipping with center %d, spread %d, cumulative %d, max_iterations %ld, sigmas %g and %g", request->center, request->spread,
             request->cumulative, request->max_iterations, request->sigma_lower, request->sigma_upper);
    return call;
}

void check_clipping(fuzz_case *test) {
    const clip_call call = choose_clip_call(test);
    const matrix *input = &call.input;
    st_clip_summary summary, expected = {0, 0};
    uint8_t *mask = call.has_mask ? call.mask.data : NULL;
    expect_status(st_sigma_clip(test->context, &call.request, input->origin, call.lower, call.upper, mask, &summary), ST_OK);
    series values = series_open(test, ST_F64, input->cols), distances = series_open(test, ST_F64, input->cols);
    int is_ambiguous = 0;
    for (int64_t row = 0; row < input->rows; row++) {
        series_clear(&values);
        for (int64_t col = 0; col < input->cols; col++) {
            const double value = value_of(&input->type, matrix_at(input, row, col));
            if (isfinite(value)) series_add(&values, bits_of(&values.type, value), col);
        }
        series_sort(&values, 0);
        const clipped_row clipped = clip(&call.request, &values, &distances);
        expect_row(&call, row, &clipped);
        expected.non_finite += input->cols - values.number_count;
        expected.iterations = max_of(expected.iterations, clipped.iterations);
        is_ambiguous |= clipped.is_ambiguous;
    }
    if (summary.non_finite != expected.non_finite || (!is_ambiguous && summary.iterations != expected.iterations))
        mismatch("the summary has %ld iterations and %ld non-finite elements instead of %ld and %ld", summary.iterations,
                 summary.non_finite, expected.iterations, expected.non_finite);
    expect_no_other_writes(&call.mask);
}
