/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* layer_cases.c - compares composite tensor operations on a GPU with the same operations on the CPU. */
#include <math.h>
#include <stddef.h>
#include <string.h>

#include "check/cases.h"
#include "spiraltorch/plan.h"
#include "spiraltorch/primitives.h"
#include "spiraltorch/quantile.h"
#include "spiraltorch/shared_values.h"
#include "spiraltorch/value_devices.h"

/* One run of a case, on one device. Both runs draw the same random numbers. */
typedef struct layer_run {
    st_context *context;
    st_tape *tape;
    const char *device;
    int is_software;
    uint64_t random;
    st_status status;
    int count;
    st_tensor *inputs[8];
} layer_run;

/* Returns uniform numbers from -1 to 1 on the device, or NULL. An operation on NULL fails. */
static st_value *input(layer_run *run, int32_t axes, const int64_t *shape) {
    int64_t count = 1;
    for (int32_t axis = 0; axis < axes; axis++) count *= shape[axis];
    st_tensor **tensor = &run->inputs[run->count++];
    if (run->status == ST_OK) run->status = st_tensor_create(run->context, 1, count, tensor);
    if (run->status != ST_OK) return NULL;
    st_check_fill_uniform(&run->random, count, st_tensor_data(*tensor));
    return st_value_to(st_value_reshape(st_tape_input(run->tape, *tensor), axes, shape), run->device);
}

static st_value *attend(layer_run *run, int64_t queries, int64_t keys) {
    st_value *q = input(run, 3, (int64_t[]){2, queries, 64}), *k = input(run, 3, (int64_t[]){2, keys, 64});
    return st_value_attention(q, k, input(run, 3, (int64_t[]){2, keys, 64}), 2, 1);
}

static st_value *attend_causally(layer_run *run) { return attend(run, 77, 77); }
static st_value *attend_with_one_query(layer_run *run) { return attend(run, 1, 531); }
static st_value *scan_long_rows(layer_run *run) { return st_value_scan(input(run, 2, (int64_t[]){2, 20011}), ST_REDUCE_SUM, 1, 0); }
static st_value *scan_columns(layer_run *run) { return st_value_scan(input(run, 2, (int64_t[]){301, 67}), ST_REDUCE_SUM, 0, 0); }

/* Adds `count` rows to those of a table of 13, so that many collide. */
static st_value *scatter(layer_run *run, int64_t count) {
    st_value *table = input(run, 2, (int64_t[]){13, 7}), *rows = input(run, 2, (int64_t[]){count, 7});
    st_value *indices = st_value_reduce(input(run, 2, (int64_t[]){count, 13}), ST_REDUCE_ARGMAX, 1, (int32_t[]){1}, 0);
    const st_indexing indexing = {.struct_size = sizeof indexing, .count = 1, .indices = &indices};
    return st_value_put(table, &indexing, &(st_operand){.value = rows}, ST_REDUCE_SUM);
}

static st_value *scatter_few(layer_run *run) { return scatter(run, 29); }
static st_value *scatter_many(layer_run *run) { return scatter(run, 5003); }

static st_value *convolve(layer_run *run) {
    st_value *images = input(run, 4, (int64_t[]){2, 5, 19, 23}), *filters = input(run, 4, (int64_t[]){7, 5, 3, 3});
    return st_value_conv2d(images, filters, input(run, 1, (int64_t[]){7}), 2, 1);
}

/* An odd number of elements leaves half a word at the end. */
static st_value *round_to(layer_run *run, st_dtype dtype) {
    st_operand operands[2] = {{0}};
    for (int i = 0; i < 2; i++) operands[i].value = st_value_convert(input(run, 2, (int64_t[]){67, 131}), dtype);
    return st_value_convert(st_value_map(run->tape, ST_MAP_MAXIMUM, 2, operands, 0), ST_F32);
}

static st_value *round_to_f16(layer_run *run) { return round_to(run, ST_F16); }
static st_value *round_to_bf16(layer_run *run) { return round_to(run, ST_BF16); }

/*
 * The lower medians of 3 rows, whose kernels count the NaNs and derive the ranks. Every second, third or fourth element is NaN. The CPU
 * has no such tensor operation, and uses st_quantiles.
 */
static st_value *median_without_nan(layer_run *run, int64_t cols) {
    enum { ROWS = 3 };
    st_tensor **tensor = &run->inputs[run->count++];
    run->status = st_tensor_create(run->context, ROWS, cols, tensor);
    if (run->status != ST_OK) return NULL;
    float *elements = st_tensor_data(*tensor);
    st_check_fill_uniform(&run->random, ROWS * cols, elements);
    for (int64_t row = 0; row < ROWS; row++)
        for (int64_t col = 1; col < cols; col += row + 2) elements[row * cols + col] = NAN;
    const double half = 0.5;
    if (strcmp(run->device, "cpu") == 0) {
        st_quantile_request request;
        st_quantile_request_init(&request, ROWS, cols, 1);
        request.method = ST_QUANTILE_LOWER;
        request.nan = ST_QUANTILE_NAN_OMITTED;
        st_tensor **medians = &run->inputs[run->count++];
        run->status = st_tensor_create(run->context, ROWS, 1, medians);
        if (run->status == ST_OK) run->status = st_quantiles(NULL, &request, elements, &half, st_tensor_data(*medians));
        return run->status == ST_OK ? st_tape_input(run->tape, *medians) : NULL;
    }
    st_value *weights, *x = st_value_to(st_tape_input(run->tape, *tensor), run->device);
    st_value *indices = st_value_quantile_indices(x, 1, 1, &half, ST_QUANTILE_LOWER, ST_INDICES_OMIT_NAN, &weights);
    return st_value_take(x, &(st_indexing){.struct_size = sizeof(st_indexing), .axis = 1, .count = 1, .along = 1, .indices = &indices});
}

static st_value *median_of_short_rows(layer_run *run) { return median_without_nan(run, 13); }
static st_value *median_of_medium_rows(layer_run *run) { return median_without_nan(run, 701); }
static st_value *median_of_long_rows(layer_run *run) { return median_without_nan(run, 70001); }

static st_value *median_columns(st_value *x, int32_t flags) {
    st_value *weights;
    return st_value_convert(st_value_quantile_indices(x, 1, 1, &(double){0.5}, ST_QUANTILE_LOWER, flags, &weights), ST_F32);
}

/* Each of these changes a row of an odd length so that its median's column is `col`. */
typedef void median_placer(float *row, int64_t cols, int64_t col);

static void place_lone_nan(float *row, int64_t cols, int64_t col) {
    (void)cols;
    row[col] = NAN;
}

/* The median is the last of three zeros, so the row is searched for the first. The others are at the row's end. */
static void place_first_tie(float *row, int64_t cols, int64_t col) {
    int64_t negatives = cols / 2 - 2;
    for (int64_t i = 0; i < cols; i++) {
        if (i == col || i >= cols - 2)
            row[i] = 0;
        else
            row[i] += negatives-- > 0 ? -2.0f : 2.0f;
    }
}

/* The medians' columns. They move on by `step` from row to row, so that they meet each register in which a thread holds elements. */
static st_value *find_medians(layer_run *run, median_placer *place, int64_t cols, int64_t step) {
    enum { ROWS = 33 };
    const int is_cpu = strcmp(run->device, "cpu") == 0, has_ties = place == place_first_tie;
    st_tensor **tensor = &run->inputs[run->count++];
    run->status = st_tensor_create(run->context, ROWS, is_cpu ? 1 : cols, tensor);
    if (run->status != ST_OK) return NULL;
    float *elements = st_tensor_data(*tensor);
    if (!is_cpu) st_check_fill_uniform(&run->random, ROWS * cols, elements);
    for (int64_t row = 0; row < ROWS; row++) {
        const int64_t col = cols - (has_ties ? 3 : 1) - row * step % cols;
        if (is_cpu)
            elements[row] = (float)col; /* the expected answer */
        else
            place(elements + row * cols, cols, col);
    }
    st_value *x = st_value_to(st_tape_input(run->tape, *tensor), run->device);
    if (is_cpu) return x;
    return median_columns(x, has_ties ? ST_INDICES_FIRST_EQUAL : 0);
}

/* Hardware picks the filter for longer rows by itself. A software adapter may not, and would give each thread only one element. */
static st_value *filter_medians(layer_run *run, median_placer *place, int64_t cols, int64_t step) {
    const char *rules = run->is_software ? "mk: shared; u2: 0; ctile: 2048" : "mk: shared; u2: 0";
    run->status = st_context_set_rules(run->context, "check", rules, strlen(rules));
    return run->status == ST_OK ? find_medians(run, place, cols, step) : NULL;
}

static st_value *lone_nans_of_short_rows(layer_run *run) { return find_medians(run, place_lone_nan, 31, 1); }
static st_value *lone_nans_of_medium_rows(layer_run *run) { return filter_medians(run, place_lone_nan, 2003, 61); }
static st_value *lone_nans_of_long_rows(layer_run *run) { return filter_medians(run, place_lone_nan, 9001, 33); }
static st_value *ties_of_medium_rows(layer_run *run) { return filter_medians(run, place_first_tie, 2003, 61); }
static st_value *ties_of_long_rows(layer_run *run) { return filter_medians(run, place_first_tie, 9001, 271); }

/* If NaNs are omitted from a row that has nothing else, its first one stands for the median. The CPU gives the expected column. */
static st_value *median_of_only_nans(layer_run *run) {
    const int is_cpu = strcmp(run->device, "cpu") == 0;
    const int64_t cols = is_cpu ? 1 : 701;
    st_tensor **tensor = &run->inputs[run->count++];
    run->status = st_tensor_create(run->context, 1, cols, tensor);
    if (run->status != ST_OK) return NULL;
    float *elements = st_tensor_data(*tensor);
    for (int64_t col = 0; col < cols; col++) elements[col] = is_cpu ? 0 : NAN;
    st_value *x = st_value_to(st_tape_input(run->tape, *tensor), run->device);
    return is_cpu ? x : median_columns(x, ST_INDICES_OMIT_NAN);
}

/* ---- kernels along rows, whose threads fold their numbers several times. Compilers take most liberties with short ones. ---- */

static st_value *rows_of(layer_run *run, int64_t cols) { return input(run, 2, (int64_t[]){5, cols}); }
static st_value *labels_of(st_value *scores) { return st_value_reduce(scores, ST_REDUCE_ARGMAX, 1, (int32_t[]){1}, 0); }

static st_value *softmax_of_short_rows(layer_run *run) { return st_value_softmax(rows_of(run, 37)); }
static st_value *softmax_of_long_rows(layer_run *run) { return st_value_log_softmax(rows_of(run, 9001)); }
static st_value *rms_norm(layer_run *run) { return st_value_rms_norm(rows_of(run, 1031), NULL, 1e-5); }

static st_value *layer_norm(layer_run *run) {
    st_value *x = rows_of(run, 29), *weight = input(run, 1, (int64_t[]){29});
    return st_value_layer_norm(x, weight, input(run, 1, (int64_t[]){29}), 1e-5);
}

static st_value *cross_entropy(layer_run *run) {
    st_value *scores = rows_of(run, 10);
    return st_value_cross_entropy(scores, labels_of(rows_of(run, 10)));
}

/* The gradient of a small transformer's loss for its first weight, which passes back through every other layer. */
static st_value *training_step(layer_run *run) {
    enum { TOKENS = 19, WIDTH = 24 };
    st_value *x = input(run, 2, (int64_t[]){TOKENS, WIDTH}), *gradient = NULL;
    st_value *weight = st_value_share(input(run, 2, (int64_t[]){WIDTH, WIDTH}));
    if (run->status == ST_OK) run->status = st_value_want_gradient(weight, 1);
    st_value *hidden = st_value_layer_norm(st_value_gelu(st_value_matmul(x, weight)), NULL, NULL, 1e-5);
    st_value *tokens = st_value_reshape(hidden, 3, (int64_t[]){1, TOKENS, WIDTH});
    hidden = st_value_reshape(st_value_attention(tokens, tokens, tokens, 2, 1), 2, (int64_t[]){TOKENS, WIDTH});
    st_value *loss = st_value_cross_entropy(st_value_matmul(st_value_softmax(hidden), weight), labels_of(x));
    st_tape_set_recording(run->tape, 0);
    if (run->status == ST_OK) run->status = st_value_differentiate(loss, NULL, 1, &weight, &gradient);
    return gradient;
}

typedef struct layer {
    const char *name;
    st_value *(*compute)(layer_run *run);
    double tolerance; /* relative to the largest element */
} layer;

static const layer layers[] = {
    {"attention/causal", attend_causally, 1e-4},
    {"attention/one-query", attend_with_one_query, 1e-4},
    {"scan/sum-long", scan_long_rows, 1e-4},
    {"scan/sum-columns", scan_columns, 1e-4},
    {"scatter/few", scatter_few, 1e-4},
    {"scatter/many", scatter_many, 1e-4},
    {"convolution/strided", convolve, 1e-4},
    {"two-byte/f16", round_to_f16, 0},
    {"two-byte/bf16", round_to_bf16, 0},
    {"nanmedian/short", median_of_short_rows, 0},
    {"nanmedian/medium", median_of_medium_rows, 0},
    {"nanmedian/long", median_of_long_rows, 0},
    {"nanmedian/only-nan", median_of_only_nans, 0},
    {"lone-nan/short", lone_nans_of_short_rows, 0},
    {"lone-nan/medium", lone_nans_of_medium_rows, 0},
    {"lone-nan/long", lone_nans_of_long_rows, 0},
    {"tied-median/medium", ties_of_medium_rows, 0},
    {"tied-median/long", ties_of_long_rows, 0},
    {"softmax/short", softmax_of_short_rows, 1e-4},
    {"softmax/log-long", softmax_of_long_rows, 1e-4},
    {"norm/layer", layer_norm, 1e-4},
    {"norm/rms", rms_norm, 1e-4},
    {"loss/cross-entropy", cross_entropy, 1e-4},
    {"training/gradient", training_step, 1e-3},
};

static st_status compute(const st_check_case *self, layer_run *run, const st_tensor **found) {
    st_tape_options options;
    st_tape_options_init(&options);
    options.training = 1;
    options.any = 1;
    run->random = st_check_seed(self);
    const st_status status = st_tape_create(run->context, &options, &run->tape);
    if (status != ST_OK) return status;
    const st_value *value = ((const layer *)self->parameters)->compute(run);
    return run->status == ST_OK ? st_value_read(value, found) : run->status;
}

static st_status check_layer(const st_check_target *target, const st_check_case *self, st_check_result *result) {
    layer_run runs[2] = {{.context = target->context, .device = target->device, .is_software = target->is_software},
                         {.context = target->context, .device = "cpu"}};
    st_device_counts counts = {.struct_size = sizeof counts};
    const st_tensor *found = NULL, *expected = NULL;
    st_status status = compute(self, &runs[0], &found);
    if (status == ST_OK) status = compute(self, &runs[1], &expected);
    if (status == ST_OK) status = st_tape_counts(runs[0].tape, target->device, &counts);
    if (status == ST_OK && counts.fallbacks > 0)
        st_check_conclude(result, ST_CHECK_ERROR, "the operation fell back to the CPU; the last error was: %s", st_last_message());
    else if (status == ST_OK)
        st_check_compare_floats(result, st_tensor_elements(found), st_tensor_elements(expected), st_tensor_count(expected),
                                ((const layer *)self->parameters)->tolerance);
    for (int i = 0; i < 2; i++) {
        st_tape_destroy(runs[i].tape);
        while (runs[i].count > 0) st_tensor_destroy(runs[i].inputs[--runs[i].count]);
    }
    return status;
}

void st_check_add_layers(const st_check_target *target, st_check_list *list) {
    for (size_t i = 0; i < sizeof layers / sizeof layers[0] && !target->is_cpu; i++)
        st_check_add(list, layers[i].name, 0, check_layer, &layers[i]);
}
