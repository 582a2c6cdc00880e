/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* check_rows.c - selections, quantiles and order statistics of the rows of a matrix. */
#include "checks.h"
#include "oracle.h"

/* ---- Selections ---- */

static st_choice choose_candidate(fuzz_case *test, const st_rank_request *request) {
    int32_t count;
    expect_status(st_rank_candidates(test->context, request, "cpu", NULL, 0, &count), ST_OK);
    st_choice *candidates = case_allocate(test, count, sizeof *candidates);
    expect_status(st_rank_candidates(test->context, request, "cpu", candidates, count, &count), ST_OK);
    return candidates[choose(test, 0, count - 1)];
}

/* Any legal configuration, even one that the tuner would never try for the shape. */
static st_choice choose_any_family(fuzz_case *test, st_choice choice) {
    static const int32_t families[][2] = {{ST_MK_SHARED, ST_MKD_AUTO},  {ST_MK_SHARED, ST_MKD_FILTER},   {ST_MK_SHARED, ST_MKD_HEAP},
                                          {ST_MK_SHARED, ST_MKD_KWAY},  {ST_MK_WARP, ST_MKD_AUTO},       {ST_MK_WARP, ST_MKD_WARP_HEAP},
                                          {ST_MK_BITONIC, ST_MKD_AUTO}, {ST_MK_BITONIC, ST_MKD_BITONIC}, {ST_MK_RADIX, ST_MKD_AUTO}};
    const int32_t *family = families[choose(test, 0, COUNT_OF(families) - 1)];
    choice.mk = family[0];
    choice.mkd = family[1];
    choice.use_2ce = choose_one_in(test, 3);
    choice.midk = choice.bottomk = (int32_t)choose(test, 0, 2);
    choice.wg = (int32_t)choose(test, 1, MAX_THREADS);
    choice.kl = (int32_t)choose(test, 1, 8);
    choice.tile = 64 << choose(test, 0, 9);
    choice.ctile = 64 << choose(test, 0, 9);
    return choice;
}

static st_plan choose_plan(fuzz_case *test, const st_rank_request *request) {
    st_plan plan;
    expect_status(st_plan_request(test->context, request, "cpu", NULL, &plan), ST_OK);
    if (choose_one_in(test, 2)) {
        const st_choice choice = choose_one_in(test, 2) ? choose_any_family(test, plan.choice) : choose_candidate(test, request);
        expect_status(st_plan_with_choice(test->context, request, "cpu", &choice, &plan), ST_OK);
    }
    describe("; kernel %s, use_2ce %d, wg %d, tile %d", plan.kernel, plan.choice.use_2ce, plan.choice.wg, plan.choice.tile);
    return plan;
}

/* Exactly the documented size, at an odd address, and not zeroed. */
static void add_workspace(fuzz_case *test, const st_plan *plan, st_rank_buffers *buffers) {
    expect_status(st_rank_workspace(test->context, plan, &buffers->workspace_size), ST_OK);
    char *block = case_allocate(test, (int64_t)buffers->workspace_size + 1, 1);
    buffers->workspace = memset(block + 1, (int)choose(test, 0, 255), (size_t)buffers->workspace_size);
}

static int64_t *draw_array(fuzz_case *test, int64_t count, int64_t low, int64_t high) {
    int64_t *numbers = case_allocate(test, count, sizeof *numbers);
    for (int64_t i = 0; i < count; i++) numbers[i] = draw(test, low, high);
    return numbers;
}

/* Loads the input of one output row. */
static void load_listed_row(series *values, const matrix *input, const st_rank_buffers *buffers, int64_t position) {
    const int64_t row = buffers->row_list != NULL ? buffers->row_list[position] : position;
    series_load_row(values, input, row, buffers->lengths != NULL ? buffers->lengths[row] : input->cols);
}

static void check_selection(fuzz_case *test, matrix input, int64_t width) {
    const int has_row_list = choose_one_in(test, 8);
    const int64_t rows = has_row_list ? choose(test, 1, input.rows + 1) : input.rows;
    rank_call call = choose_rank_call(test, input.rows, input.cols, width);
    call.request.row_stride = input.row_stride;
    call.request.col_stride = input.col_stride;
    st_rank_buffers buffers = choose_rank_buffers(test, &call, rows, input.origin);
    buffers.row_list_count = rows;
    if (has_row_list) buffers.row_list = draw_array(test, rows, 0, input.rows - 1);
    if (choose_one_in(test, 8)) buffers.lengths = draw_array(test, input.rows, input.cols - choose_size(test, input.cols), input.cols);
    describe("; outputs %d, row list %d, lengths %d", call.request.outputs, has_row_list, buffers.lengths != NULL);
    const st_plan plan = choose_plan(test, &call.request);
    if (choose_one_in(test, 2)) add_workspace(test, &plan, &buffers);

    series values = series_open(test, test->dtype, input.cols);
    st_status expected = ST_OK;
    for (int64_t row = 0; call.request.nan_rule == ST_NAN_ERROR && row < rows; row++) {
        load_listed_row(&values, &input, &buffers, row);
        if (values.missing_count > 0) expected = ST_E_NAN;
    }
    if (!expect_status(st_execute_rank(test->context, &plan, &buffers), expected)) return;
    for (int64_t row = 0; row < rows; row++) {
        load_listed_row(&values, &input, &buffers, row);
        expect_ranks(&call, &values, row);
    }
    expect_no_other_writes(&call.values);
    expect_no_other_writes(&call.indices);
}

void check_rank(fuzz_case *test) {
    const matrix input = choose_matrix(test, choose_elements(test));
    check_selection(test, input, choose_width(test, input.cols));
}

/* All or most of each row. Bytes and 64-bit elements have sorts of their own. */
void check_sort(fuzz_case *test) {
    static const st_dtype dtypes[] = {ST_F64, ST_F64, ST_I64, ST_U64, ST_I8, ST_U8};
    test->dtype = dtypes[choose(test, 0, COUNT_OF(dtypes) - 1)];
    describe("; sorted as %s", st_dtype_name(test->dtype));
    const matrix input = choose_matrix(test, choose_elements(test));
    check_selection(test, input, choose_one_in(test, 3) ? choose(test, (input.cols + 1) / 2, input.cols) : input.cols);
}

/* ---- Selections along an axis ---- */

enum { AXES = 3 };

/* Writes the extents or strides of the two axes that make up the rows, with that of the columns at position `axis`. */
static const int64_t *list_axes(fuzz_case *test, int32_t axis, int64_t outer, int64_t inner, int64_t columns) {
    int64_t *list = case_allocate(test, AXES, sizeof *list);
    list[axis == 0 ? 1 : 0] = outer;
    list[axis == 2 ? 1 : 2] = inner;
    list[axis] = columns;
    return list;
}

/* The rows form blocks. Only the first `used` of each take part, so that the library cannot always merge the two axes. */
void check_rank_axis(fuzz_case *test) {
    const matrix input = choose_matrix(test, choose_elements(test));
    const int64_t blocks = choose_size(test, input.rows), block = input.rows / blocks, used = block + 1 - choose_size(test, block);
    const int32_t axis = (int32_t)choose(test, 0, AXES - 1);
    rank_call call = choose_rank_call(test, blocks * used, input.cols, choose_width(test, input.cols));
    choose_rank_outputs(test, &call, blocks * used, ANY_STRIDES);
    st_rank_arrays arrays = {.struct_size = sizeof arrays, .axes = AXES, .axis = axis, .input = input.origin};
    arrays.shape = list_axes(test, axis, blocks, used, input.cols);
    arrays.input_strides = list_axes(test, axis, block * input.row_stride, input.row_stride, input.col_stride);
    arrays.values = call.values.data;
    arrays.values_strides = list_axes(test, axis, used * call.values.row_stride, call.values.row_stride, call.values.col_stride);
    arrays.indices = call.indices.data;
    arrays.indices_strides = list_axes(test, axis, used * call.indices.row_stride, call.indices.row_stride, call.indices.col_stride);
    if (choose_one_in(test, 8)) arrays.lengths = draw_array(test, blocks * used, input.cols - choose_size(test, input.cols), input.cols);
    describe("; axis %d, %ld blocks of %ld rows, outputs %d, lengths %d", axis, blocks, used, call.request.outputs, arrays.lengths != NULL);

    const st_status status = st_rank_axis(test->context, &call.request, &arrays);
    series values = series_open(test, test->dtype, input.cols);
    st_status expected = ST_OK;
    for (int64_t row = 0; row < blocks * used; row++) {
        series_load_row(&values, &input, row / used * block + row % used, arrays.lengths != NULL ? arrays.lengths[row] : input.cols);
        if (call.request.nan_rule == ST_NAN_ERROR && values.missing_count > 0) expected = ST_E_NAN;
        if (status == ST_OK) expect_ranks(&call, &values, row);
    }
    if (!expect_status(status, expected)) return;
    expect_no_other_writes(&call.values);
    expect_no_other_writes(&call.indices);
}

/* ---- Quantiles and order statistics ---- */

void check_quantiles(fuzz_case *test) {
    const matrix input = choose_matrix(test, choose_elements(test));
    quantile_call call = choose_quantile_call(test, input.rows, input.cols);
    call.request.row_stride = input.row_stride;
    call.request.col_stride = input.col_stride;
    const st_status expected = call.request.nan == ST_QUANTILE_NAN_REFUSED && has_nan(&input) ? ST_E_NAN : ST_OK;
    if (!expect_status(st_quantiles(test->context, &call.request, input.origin, call.q, call.values.data), expected)) return;
    series values = series_open(test, test->dtype, input.cols);
    for (int64_t row = 0; row < input.rows; row++) {
        series_load_row(&values, &input, row, input.cols);
        expect_quantiles(&call, &values, row, NULL);
    }
    expect_no_other_writes(&call.values);
}

/* Ascending ranks, which may be close together or far apart. */
static const int64_t *choose_ranks(fuzz_case *test, int64_t lists, int64_t count, int64_t cols) {
    const int64_t max_step = choose_one_in(test, 2) ? choose_size(test, cols) : cols / max_of(count, 1);
    int64_t *ranks = case_allocate(test, lists * count, sizeof *ranks);
    for (int64_t i = 0; i < lists * count; i++) {
        const int is_first = i % count == 0;
        ranks[i] = is_first ? draw(test, 0, max_of(cols - 1 - count * max_step / 2, 0)) : ranks[i - 1] + draw(test, 0, max_step);
        ranks[i] = min_of(ranks[i], cols - 1);
    }
    return ranks;
}

void check_order_statistics(fuzz_case *test) {
    const matrix input = choose_matrix(test, choose_elements(test));
    st_order_statistics_request request;
    st_order_statistics_request_init(&request, input.rows, input.cols, choose_size(test, min_of(2 * input.cols, 512)));
    request.dtype = test->dtype;
    request.threads = test->threads;
    request.device = "cpu";
    request.row_stride = input.row_stride;
    request.col_stride = input.col_stride;
    request.nan_rule = (int32_t)choose(test, ST_NAN_GREATEST, ST_NAN_ERROR);
    request.ranks_stride = choose_one_in(test, 3) ? request.count : 0;
    describe("; %ld order statistics, NaN rule %d, ranks_stride %ld", request.count, request.nan_rule, request.ranks_stride);
    const int64_t *ranks = choose_ranks(test, request.ranks_stride == 0 ? 1 : input.rows, request.count, input.cols);
    const output result = choose_output(test, "values", test->dtype, input.rows, request.count, PACKED);
    const st_status expected = request.nan_rule == ST_NAN_ERROR && has_nan(&input) ? ST_E_NAN : ST_OK;
    if (!expect_status(st_order_statistics(test->context, &request, input.origin, ranks, result.data), expected)) return;
    series values = series_open(test, test->dtype, input.cols);
    for (int64_t row = 0; row < input.rows; row++, ranks += request.ranks_stride) {
        series_load_row(&values, &input, row, input.cols);
        series_sort(&values, 0);
        for (int64_t i = 0; i < request.count; i++)
            expect_bits(&result, row, i, series_at(&values, ranks[i], request.nan_rule == ST_NAN_LEAST)->bits);
    }
}
