/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * check_windows.c - quantiles, median absolute deviations and ranks in moving windows. The oracle keeps the window's numbers in a sorted
 * array: it inserts and removes single elements, and sorts again after a jump.
 */
#include "checks.h"
#include "groupings.h"
#include "oracle.h"

/* These limit the time of the oracle. */
enum { MAX_MOVED_ITEMS = 1 << 27, MAX_SORTED_ITEMS = 1 << 18, MAX_STEPS = 16, MAX_WINDOW_QUANTILES = 4 };

typedef enum statistic { QUANTILES, DEVIATIONS, RANKS } statistic;

/* Positions are those of the columns in group order. */
typedef struct window_call {
    matrix input;
    grouping groups;
    int64_t windows, *starts, *ends;
    int is_listed;
    int64_t min_count;
    statistic statistic;
    int32_t method, ties, descending, as_fraction;
    double q[MAX_WINDOW_QUANTILES], scale;
    int64_t count;
    output values; /* row i * input.rows + r has quantile i of row r */
} window_call;

/* ---- The oracle ---- */

typedef struct sliding_window {
    const window_call *call;
    int64_t row, start, end;
    series values, distances;
} sliding_window;

static uint64_t element_at(const sliding_window *window, int64_t position) {
    return matrix_at(&window->call->input, window->row, window->call->groups.members[position]);
}

/* The number of items that sort before this key and index. */
static int64_t count_before(const series *values, uint64_t key, int64_t index) {
    int64_t low = 0, high = values->number_count;
    while (low < high) {
        const item *middle = &values->numbers[(low + high) / 2];
        if (middle->key < key || (middle->key == key && middle->index < index))
            low = (low + high) / 2 + 1;
        else
            high = (low + high) / 2;
    }
    return low;
}

/* Removes an element if the window has it, and inserts it otherwise. AddressSanitizer's memmove is too slow for this. */
static void toggle(sliding_window *window, int64_t position) {
    series *values = &window->values;
    const uint64_t bits = element_at(window, position), key = key_of(&values->type, bits);
    if (is_nan(&values->type, bits)) return;
    const int64_t rank = count_before(values, key, position), following = values->number_count - rank;
    item *slot = values->numbers + rank;
    if (following > 0 && slot->index == position) {
        for (int64_t i = 1; i < following; i++) slot[i - 1] = slot[i];
        values->number_count--;
    } else {
        for (int64_t i = following; i > 0; i--) slot[i] = slot[i - 1];
        *slot = (item){key, bits, position};
        values->number_count++;
    }
}

static void toggle_between(sliding_window *window, int64_t one, int64_t other) {
    for (int64_t position = min_of(one, other); position < max_of(one, other); position++) toggle(window, position);
}

static void move_window(sliding_window *window, int64_t start, int64_t end) {
    if (max_of(start, window->start) - min_of(start, window->start) + max_of(end, window->end) - min_of(end, window->end) <= MAX_STEPS) {
        toggle_between(window, window->start, start);
        toggle_between(window, window->end, end);
    } else {
        series_clear(&window->values);
        for (int64_t position = start; position < end; position++) series_add(&window->values, element_at(window, position), position);
        series_sort(&window->values, 0);
    }
    window->start = start;
    window->end = end;
}

static double median_of_doubles(const series *values) {
    return value_of(&values->type, quantile_of(values, ST_QUANTILE_LINEAR, 0.5, &values->type));
}

/* A deviation is the gap to the nearer middle element, plus half the distance between the two. The gaps on both sides are merged. */
static double integer_deviation_of(const series *values) {
    const int64_t count = values->number_count;
    int64_t left = count / 2 - 1, right = count / 2;
    const uint64_t low = key_of(&values->type, values->numbers[(count - 1) / 2].bits),
                   high = key_of(&values->type, values->numbers[right].bits);
    uint64_t twice = high - low;
    for (int64_t rank = 0; rank <= count / 2; rank++) {
        const uint64_t below = left >= 0 ? low - key_of(&values->type, values->numbers[left].bits) : UINT64_MAX;
        const uint64_t above = right < count ? key_of(&values->type, values->numbers[right].bits) - high : UINT64_MAX;
        left -= below < above;
        right += below >= above;
        twice += (below < above ? below : above) * (uint64_t)((rank == (count - 1) / 2) + (rank == count / 2));
    }
    return (double)twice / 2;
}

static double deviation_of(sliding_window *window) {
    const series *values = &window->values;
    if (!values->type.is_float) return integer_deviation_of(values) / window->call->scale;
    series *doubles = &window->distances;
    series_clear(doubles);
    for (int64_t i = 0; i < values->number_count; i++)
        series_add(doubles, bits_of(&doubles->type, value_of(&values->type, values->numbers[i].bits)), i);
    const double median = median_of_doubles(doubles);
    if (!isfinite(median)) return NAN;
    series_clear(doubles);
    for (int64_t i = 0; i < values->number_count; i++)
        series_add(doubles, bits_of(&doubles->type, fabs(value_of(&values->type, values->numbers[i].bits) - median)), i);
    series_sort(doubles, 0);
    return median_of_doubles(doubles) / window->call->scale;
}

static double rank_of(const sliding_window *window, int64_t position) {
    const window_call *call = window->call;
    const series *values = &window->values;
    const uint64_t bits = element_at(window, call->is_listed ? window->end - 1 : min_of(position, window->end - 1));
    if (is_nan(&values->type, bits)) return NAN;
    const uint64_t key = key_of(&values->type, bits);
    const int64_t smaller = count_before(values, key, 0), tied = count_before(values, key, INT64_MAX) - smaller;
    const double before = (double)(call->descending ? values->number_count - smaller - tied : smaller);
    const double ranks[] = {
        [ST_TIES_AVERAGE] = before + (double)(tied + 1) / 2, [ST_TIES_MIN] = before + 1, [ST_TIES_MAX] = before + (double)tied};
    return call->as_fraction ? ranks[call->ties] / (double)values->number_count : ranks[call->ties];
}

static uint64_t expected_result(sliding_window *window, int64_t position, int64_t quantile) {
    const window_call *call = window->call;
    const element_type *result = &call->values.type;
    if (window->values.number_count < max_of(call->min_count, 1)) return result->nan;
    if (call->statistic == QUANTILES) return quantile_of(&window->values, call->method, call->q[quantile], result);
    return bits_of(result, call->statistic == RANKS ? rank_of(window, position) : deviation_of(window));
}

/* Each deviation takes a sort, so a large case checks only a sample of them. */
static void expect_windows(fuzz_case *test, const window_call *call) {
    const int64_t capacity = call->input.cols;
    int64_t covered = 0;
    for (int64_t i = 0; i < call->windows; i++) covered += call->input.rows * (call->ends[i] - call->starts[i]);
    const int64_t sampled_one_in = call->statistic == DEVIATIONS ? covered / MAX_SORTED_ITEMS + 1 : 1;
    sliding_window window = {call, .values = series_open(test, test->dtype, capacity), .distances = series_open(test, ST_F64, capacity)};
    for (; window.row < call->input.rows; window.row++) {
        series_clear(&window.values);
        window.start = window.end = 0;
        for (int64_t position = 0; position < call->windows; position++) {
            const int64_t col = call->is_listed ? position : call->groups.members[position];
            if (draw(test, 1, sampled_one_in) > 1) {
                take_output(&call->values, window.row, col);
                continue;
            }
            move_window(&window, call->starts[position], call->ends[position]);
            for (int64_t i = 0; i < call->count; i++)
                expect_value(&call->values, i * call->input.rows + window.row, col, expected_result(&window, position, i));
        }
    }
    expect_no_other_writes(&call->values);
}

/* ---- Windows ---- */

static void allocate_windows(fuzz_case *test, window_call *call, int64_t windows) {
    call->windows = windows;
    call->starts = case_allocate(test, windows, sizeof *call->starts);
    call->ends = case_allocate(test, windows, sizeof *call->ends);
}

static int64_t choose_window_size(fuzz_case *test, const matrix *input) {
    return choose_size(test, min_of(2 * input->cols + 2, MAX_MOVED_ITEMS / (input->rows * input->cols)));
}

/* Where the element at position `other` is, relative to the window of position `own`: -1 before it, 0 inside, 1 after it. */
static int locate(const st_moving_request *request, const int64_t *columns, int64_t own, int64_t other) {
    const int has_left_end = request->closed == ST_CLOSED_LEFT || request->closed == ST_CLOSED_BOTH;
    const int has_right_end = request->closed == ST_CLOSED_RIGHT || request->closed == ST_CLOSED_BOTH;
    /* Distances are doubled, so that half a window is an integer. */
    int64_t distance = 2 * (other - own), right_end = request->center ? (request->window - 1) / 2 * 2 : 0;
    if (request->times != NULL) {
        if (!request->center && other > own) return 1;
        distance = 2 * (request->times[columns[other]] - request->times[columns[own]]);
        right_end = request->center ? request->window : 0;
    }
    if (distance < right_end - 2 * request->window + !has_left_end) return -1;
    return distance > right_end - !has_right_end;
}

static void place_windows(fuzz_case *test, window_call *call, const st_moving_request *request) {
    const grouping *groups = &call->groups;
    allocate_windows(test, call, call->input.cols);
    for (int64_t group = 0; group < groups->count; group++) {
        const int64_t limit = groups->offsets[group + 1];
        for (int64_t own = groups->offsets[group], start = own, end = own; own < limit; own++) {
            while (start < limit && locate(request, groups->members, own, start) < 0) start++;
            while (end < limit && locate(request, groups->members, own, end) <= 0) end++;
            call->starts[own] = start;
            call->ends[own] = end;
        }
    }
    describe("; window %ld, center %d, closed %d, times %d", request->window, request->center, request->closed, request->times != NULL);
}

/* Bounds that drift forward, sometimes step back, and rarely jump. */
static void list_windows(fuzz_case *test, window_call *call) {
    const int64_t cols = call->input.cols, max_size = choose_window_size(test, &call->input);
    const int64_t back = choose(test, 0, 2), jump_one_in = max_size * choose_size(test, 1024);
    call->is_listed = 1;
    allocate_windows(test, call, choose(test, 1, cols + 2));
    for (int64_t i = 0, start = 0, size = max_size / 2; i < call->windows; i++) {
        start = min_of(max_of(start + draw(test, -back, 3), 0), cols);
        size = min_of(max_of(size + draw(test, -2, 2), 0), max_size);
        if (draw(test, 1, jump_one_in) == 1) {
            start = draw(test, 0, cols);
            size = draw(test, 0, max_size);
        }
        call->starts[i] = start;
        call->ends[i] = min_of(start + size, cols);
    }
    describe("; %ld listed windows of up to %ld", call->windows, max_size);
}

/* Windows of one size, as pandas lists them, with at most one flaw. */
static void list_regular_windows(fuzz_case *test, window_call *call) {
    const int64_t cols = call->input.cols, size = choose_window_size(test, &call->input);
    const int64_t after = choose_one_in(test, 2) ? choose(test, -1, 0) : choose(test, -2, size);
    call->is_listed = 1;
    allocate_windows(test, call, cols);
    for (int64_t i = 0; i < cols; i++) {
        call->starts[i] = min_of(max_of(i + after + 1 - size, 0), cols);
        call->ends[i] = min_of(max_of(i + after + 1, 0), cols);
    }
    if (choose_one_in(test, 4)) {
        const int64_t flawed = draw(test, 0, cols - 1);
        call->starts[flawed] = min_of(call->starts[flawed] + 1, call->ends[flawed]);
    }
    describe("; listed windows of %ld that end %ld later", size, after);
}

/* Multiples of a step, which may skip a few of them, or pause for long. */
static const int64_t *choose_grid_times(fuzz_case *test, int64_t cols) {
    const int64_t step = choose(test, 1, 3), gap = choose_size(test, 4096), skip_one_in = choose_size(test, 1 << 12) + 1;
    const int skips = choose_one_in(test, 2), pauses = choose_one_in(test, 4);
    int64_t *times = case_allocate(test, cols, sizeof *times);
    times[0] = choose(test, -100, 100);
    for (int64_t col = 1; col < cols; col++) {
        times[col] = times[col - 1] + step * (skips && draw(test, 1, skip_one_in) == 1 ? draw(test, 2, 3) : 1);
        if (pauses && draw(test, 0, 255) == 0) times[col] += gap;
    }
    return times;
}

/* Ascending, with ties and gaps. A unit of time has about one column or fewer. */
static const int64_t *choose_times(fuzz_case *test, int64_t cols) {
    const int64_t max_step = choose(test, 1, 4), gap = choose_size(test, 4096);
    int64_t *times = case_allocate(test, cols, sizeof *times);
    times[0] = choose(test, -100, 100);
    for (int64_t col = 1; col < cols; col++) times[col] = times[col - 1] + (draw(test, 0, 255) == 0 ? gap : draw(test, 0, max_step));
    return times;
}

/* ---- Calls ---- */

/* Integer results cannot be NaN, so they need windows of at least min_count elements. */
static void choose_statistic(fuzz_case *test, window_call *call, statistic which, int64_t max_min_count) {
    int64_t shortest = INT64_MAX;
    for (int64_t i = 0; i < call->windows; i++) shortest = min_of(shortest, call->ends[i] - call->starts[i]);
    call->statistic = which;
    call->count = which == QUANTILES ? choose_quantiles(test, MAX_WINDOW_QUANTILES, call->q) : 1;
    call->method = which == QUANTILES ? (int32_t)choose(test, ST_QUANTILE_LINEAR, ST_QUANTILE_NORMAL_UNBIASED) : ST_QUANTILE_LINEAR;
    if (shortest == 0 && !call->input.type.is_float) call->method = ST_QUANTILE_LINEAR;
    const st_dtype result = which == RANKS ? ST_F64 : st_quantile_dtype(test->dtype, call->method);
    call->min_count = choose_one_in(test, 4) ? max_min_count : choose_size(test, max_min_count + 1) - 1;
    if (!type_of(result).is_float) call->min_count = min_of(call->min_count, shortest);
    call->scale = (double)choose(test, 1, 8) / 4;
    call->ties = (int32_t)choose(test, ST_TIES_AVERAGE, ST_TIES_MAX);
    call->descending = choose_one_in(test, 2);
    call->as_fraction = choose_one_in(test, 2);
    call->values = choose_output(test, "values", result, call->count * call->input.rows, call->windows, ANY_STRIDES);
    describe("; statistic %d, method %s, min_count %ld", which, st_quantile_method_name(call->method), call->min_count);
}

void check_rolling(fuzz_case *test) {
    window_call call = {.input = choose_matrix(test, choose_elements(test))};
    st_moving_request placement;
    call.groups = choose_grouping(test, call.input.cols, ONE_GROUP);
    st_moving_request_init(&placement, call.input.rows, call.input.cols, choose_window_size(test, &call.input));
    placement.center = choose_one_in(test, 2);
    place_windows(test, &call, &placement);
    choose_statistic(test, &call, QUANTILES, placement.window);

    st_rolling_request request;
    st_rolling_request_init(&request, call.input.rows, call.input.cols, placement.window, call.count);
    request.dtype = test->dtype;
    request.threads = test->threads;
    request.method = call.method;
    request.center = placement.center;
    request.min_count = call.min_count;
    request.row_stride = call.input.row_stride;
    request.col_stride = call.input.col_stride;
    request.value_row_stride = call.values.row_stride;
    request.value_col_stride = call.values.col_stride;
    request.value_stride = call.input.rows * call.values.row_stride;
    describe("; st_rolling_quantiles");
    expect_status(st_rolling_quantiles(test->context, &request, call.input.origin, call.q, call.values.data), ST_OK);
    expect_windows(test, &call);
}

static st_moving_request choose_moving_windows(fuzz_case *test, window_call *call) {
    const int is_listed = choose_one_in(test, 4), is_grouped = !is_listed && choose_one_in(test, 3);
    const int64_t rows = call->input.rows, cols = call->input.cols;
    st_moving_request request;
    call->groups = choose_grouping(test, cols, is_grouped ? INTERLEAVED : ONE_GROUP);
    if (is_listed) {
        (choose_one_in(test, 2) ? list_regular_windows : list_windows)(test, call);
        st_moving_request_init_bounds(&request, rows, cols, call->starts, call->ends, call->windows);
        return request;
    }
    st_moving_request_init(&request, rows, cols, choose_window_size(test, &call->input));
    request.center = choose_one_in(test, 2);
    request.closed = (int32_t)choose(test, ST_CLOSED_RIGHT, ST_CLOSED_NEITHER);
    if (choose_one_in(test, 2)) request.times = (choose_one_in(test, 2) ? choose_grid_times : choose_times)(test, cols);
    if (is_grouped) {
        request.groups = call->groups.codes;
        request.group_count = call->groups.count;
    }
    place_windows(test, call, &request);
    return request;
}

static st_status run_moving(st_context *context, const st_moving_request *request, const window_call *call) {
    const void *input = call->input.origin;
    if (call->statistic == DEVIATIONS) return st_moving_mads(context, request, input, call->scale, call->values.data);
    if (call->statistic == QUANTILES)
        return st_moving_quantiles(context, request, input, call->method, call->q, call->count, call->values.data);
    return st_moving_ranks(context, request, input, call->ties, call->descending, call->as_fraction, call->values.data);
}

void check_moving(fuzz_case *test) {
    window_call call = {.input = choose_matrix(test, choose_elements(test))};
    st_moving_request request = choose_moving_windows(test, &call);
    const int64_t typical_size = call.ends[call.windows / 2] - call.starts[call.windows / 2];
    choose_statistic(test, &call, (statistic)choose(test, QUANTILES, RANKS), typical_size);
    request.dtype = test->dtype;
    request.threads = test->threads;
    request.min_count = call.min_count;
    request.row_stride = call.input.row_stride;
    request.col_stride = call.input.col_stride;
    request.value_row_stride = call.values.row_stride;
    request.value_col_stride = call.values.col_stride;
    request.value_stride = call.input.rows * call.values.row_stride;
    expect_status(run_moving(test->context, &request, &call), ST_OK);
    expect_windows(test, &call);
}
