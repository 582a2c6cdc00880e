/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* norm_operations.c - softmax, layer and RMS normalization, and dropout. */
#include <string.h>

#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "base/splitmix.h"

/* ---- softmax ---------------------------------------------------------------------------------------------------------- */

typedef struct row_pass {
    const st_tape *tape;
    size_t cols;
    const char *x, *y, *dy;
    char *out;
    int logs, add;
} row_pass;

static void softmax_rows(void *argument, size_t first, size_t end) {
    const row_pass *p = argument;
    const size_t at = first * p->cols * p->tape->size;
    p->tape->kernels->softmax(end - first, p->cols, p->x + at, p->out + at, p->logs);
}

static void back_softmax_rows(void *argument, size_t first, size_t end) {
    const row_pass *p = argument;
    const size_t at = first * p->cols * p->tape->size;
    p->tape->kernels->softmax_back(end - first, p->cols, p->y + at, p->dy + at, p->out + at, p->add, p->logs);
}

static void back_softmax(st_value *value) {
    row_pass p = {.tape = value->tape,
                  .cols = value->tensor.cols,
                  .y = value->tensor.elements,
                  .dy = value->gradient.elements,
                  .logs = value->params.softmax.is_log};
    p.out = st_gradient_of(value, 0, &p.add);
    if (p.out != NULL) st_tape_parallel_for(p.tape, value->tensor.rows, 2 * (double)p.cols, back_softmax_rows, &p);
}

static const st_operation softmax_operation = {.name = "softmax", .back = back_softmax, .rule = st_softmax_rule},
                          log_softmax_operation = {.name = "log_softmax", .back = back_softmax, .rule = st_softmax_rule};

static st_value *softmax(const st_operation *operation, st_value *x, int logs) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    if (!st_inputs_fused(operation->name, 1, 1, &x, 0, &tape, &result)) return result;
    result = st_record(tape, operation, 1, &x, 0, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result)) return result;
    result->params.softmax.is_log = logs;
    result->params.softmax.axis = -1;
    if (st_count_of(x) == 0) return result;
    if (result->device != NULL && st_run_on_device(&st_device_softmax, result, 1, &x)) return st_result_or_error(result);
    row_pass p = {.tape = tape, .cols = x->tensor.cols, .x = x->tensor.elements, .out = result->tensor.elements, .logs = logs};
    st_tape_parallel_for(tape, x->tensor.rows, 3 * (double)p.cols, softmax_rows, &p);
    return st_finish(result);
}

st_value *st_value_softmax(st_value *x) { return softmax(&softmax_operation, x, 0); }
st_value *st_value_log_softmax(st_value *x) { return softmax(&log_softmax_operation, x, 1); }

/* ---- softmax along another axis ---------------------------------------------------------------------------------------- */

/* With fewer elements after the axis, vectors stay too empty, and transposing is faster. */
enum { MIN_SOFTMAX_COLUMNS = 16 };

/* The tensor as matrices of rows x cols, where the rows are the axis. An item is a strip of columns of one matrix. */
typedef struct column_pass {
    const st_value *y;
    size_t rows, cols, strips;
    const char *x; /* NULL: the backward pass */
    char *out;
    int add;
} column_pass;

static void softmax_strips(void *argument, size_t first, size_t end) {
    const column_pass *p = argument;
    const st_tape *tape = p->y->tape;
    const char *y = p->y->tensor.elements, *dy = p->y->gradient.elements;
    const int logs = p->y->params.softmax.is_log;
    for (size_t item = first; item < end; item++) {
        const size_t col = item % p->strips * ST_SOFTMAX_COLUMNS, left = p->cols - col;
        const size_t width = left < ST_SOFTMAX_COLUMNS ? left : ST_SOFTMAX_COLUMNS;
        const size_t at = (item / p->strips * p->rows * p->cols + col) * tape->size;
        if (p->x != NULL)
            tape->kernels->softmax_columns(p->rows, width, p->cols, p->x + at, p->out + at, logs);
        else
            tape->kernels->softmax_columns_back(p->rows, width, p->cols, y + at, dy + at, p->out + at, p->add, logs);
    }
}

static void run_strips(column_pass *p) {
    const int32_t axis = p->y->params.softmax.axis;
    p->rows = (size_t)p->y->tensor.shape[axis];
    p->cols = st_cut_at_axis(p->y, axis).inner;
    p->strips = (p->cols + ST_SOFTMAX_COLUMNS - 1) / ST_SOFTMAX_COLUMNS;
    const size_t items = st_count_of(p->y) / (p->rows * p->cols) * p->strips;
    st_tape_parallel_for(p->y->tape, items, 3 * (double)st_count_of(p->y) / (double)items, softmax_strips, p);
}

static void back_softmax_columns(st_value *value) {
    column_pass p = {.y = value};
    p.out = st_gradient_of(value, 0, &p.add);
    if (p.out != NULL) run_strips(&p);
}

static const st_operation column_operations[] = {{.name = "softmax", .back = back_softmax_columns, .rule = st_softmax_rule},
                                                 {.name = "log_softmax", .back = back_softmax_columns, .rule = st_softmax_rule}};

static st_value *softmax_by_transposing(st_tape *tape, st_value *x, int32_t axis, int logs) {
    const int32_t axes = x->tensor.axes;
    int32_t order[ST_TENSOR_AXES];
    for (int32_t i = 0; i < axes; i++) order[i] = i;
    order[axis] = axes - 1;
    order[axes - 1] = axis;
    const st_scope scope = st_scope_open(tape);
    st_value *rows = st_value_permute(st_tape_use(tape, x), axes, order);
    rows = logs ? st_value_log_softmax(rows) : st_value_softmax(rows);
    return st_scope_return(tape, scope, st_value_permute(rows, axes, order));
}

st_value *st_value_softmax_along(st_value *x, int32_t axis, int32_t is_log) {
    ST_PLAIN_FLOATS;
    const int logs = is_log != 0;
    const st_operation *operation = &column_operations[logs];
    st_tape *tape;
    st_value *result;
    int64_t strides[ST_TENSOR_AXES];
    if (!st_inputs_placed(operation->name, 1, 1, &x, &tape, &result) || (axis = st_axis_of(tape, operation->name, x, axis)) < 0)
        return result;
    if (axis == x->tensor.axes - 1) return logs ? st_value_log_softmax(x) : st_value_softmax(x);
    st_strides_of(x, strides);
    /* A contiguous axis, as in the channels-last layout, is transposed without a copy. GPUs and f64 have only kernels for rows. */
    if (x->device != NULL || x->tensor.dtype != ST_F32 || strides[axis] == 1 || st_cut_at_axis(x, axis).inner < MIN_SOFTMAX_COLUMNS ||
        st_count_of(x) == 0)
        return softmax_by_transposing(tape, x, axis, logs);
    if (!st_inputs_ready(operation->name, 1, 1, &x, 0, &tape, &result)) return result;
    result = st_record(tape, operation, 1, &x, 0, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result)) return result;
    result->params.softmax.is_log = logs;
    result->params.softmax.axis = axis;
    run_strips(&(column_pass){.y = result, .x = x->tensor.elements, .out = result->tensor.elements});
    return st_finish(result);
}

/* ---- norms of rows ---------------------------------------------------------------------------------------------------- */

/*
 * The backward pass splits the rows into this fixed number of parts. Their partial weight and bias gradients are summed in order, so the
 * result does not depend on the number of threads.
 */
enum { PARTS = 8 };

typedef struct norm {
    const st_tape *tape;
    size_t rows, cols;
    int centred, add;
    double epsilon;
    const char *x, *weight, *bias, *dy;
    char *y, *dx;
    st_row_statistics *statistics;
    double *by_weight, *by_bias; /* partial gradients of the weight and the bias, PARTS x cols each; NULL if one is not needed */
} norm;

static void norm_rows(void *argument, size_t first, size_t end) {
    const norm *n = argument;
    const size_t size = n->tape->size, at = first * n->cols * size;
    n->tape->kernels->norm(end - first, n->cols, n->centred, n->epsilon, n->x + at, n->weight, n->bias, n->y + at, n->statistics + first);
}

static void back_norm_part(void *argument, int64_t part, int32_t worker) {
    const norm *n = argument;
    const size_t size = n->tape->size, first = (size_t)part * n->rows / PARTS, end = (size_t)(part + 1) * n->rows / PARTS;
    const size_t at = first * n->cols * size;
    (void)worker;
    n->tape->kernels->norm_back(end - first, n->cols, n->centred, n->x + at, n->weight, n->statistics + first, n->dy + at,
                                n->dx != NULL ? n->dx + at : NULL, n->add,
                                n->by_weight != NULL ? n->by_weight + (size_t)part * n->cols : NULL,
                                n->by_bias != NULL ? n->by_bias + (size_t)part * n->cols : NULL);
}

/* Sums the PARTS partial gradients in `sums`, and writes the total to `to` or, with `add`, adds it. Does nothing if `to` is NULL. */
static void gather(const st_tape *tape, size_t cols, double *sums, char *to, int add) {
    if (to == NULL) return;
    for (size_t part = 1; part < PARTS; part++)
        for (size_t col = 0; col < cols; col++) sums[col] += sums[part * cols + col];
    for (size_t col = 0; col < cols; col++) tape->kernels->fill(1, sums[col], to + col * tape->size, add);
}

static void back_norm(st_value *value) {
    st_tape *tape = value->tape;
    const st_value *x = value->inputs[0], *weight = value->input_count > 1 ? value->inputs[1] : NULL;
    norm n = {.tape = tape,
              .rows = x->tensor.rows,
              .cols = x->tensor.cols,
              .centred = value->params.norm.is_centered,
              .x = x->tensor.elements,
              .weight = weight != NULL ? weight->tensor.elements : NULL,
              .dy = value->gradient.elements,
              .statistics = value->kept};
    n.dx = st_gradient_of(value, 0, &n.add);
    int add_weight, add_bias;
    char *to_weight = st_gradient_of(value, 1, &add_weight), *to_bias = st_gradient_of(value, 2, &add_bias);
    const size_t bytes = 2 * PARTS * n.cols * sizeof(double);
    double *sums = st_tape_alloc(tape, value->operation->name, bytes);
    if (sums == NULL) return;
    memset(sums, 0, bytes);
    if (to_weight != NULL) n.by_weight = sums;
    if (to_bias != NULL) n.by_bias = sums + PARTS * n.cols;
    st_resources_run(st_tape_workers(tape), PARTS, back_norm_part, &n);
    gather(tape, n.cols, n.by_weight, to_weight, add_weight);
    gather(tape, n.cols, n.by_bias, to_bias, add_bias);
    st_tape_free(tape, sums);
}

static const st_operation layer_norm_operation = {.name = "layer_norm", .back = back_norm, .formula = st_norm_formula},
                          rms_norm_operation = {.name = "rms_norm", .back = back_norm, .formula = st_norm_formula};

static st_value *norm_over_rows(const st_operation *operation, int centred, st_value *x, st_value *weight, st_value *bias, double epsilon) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, weight, bias};
    if (!st_inputs_fused(operation->name, 1, 3, inputs, 0, &tape, &result)) return result;
    for (int i = 1; i < 3; i++)
        if (inputs[i] != NULL && (inputs[i]->tensor.axes != 1 || inputs[i]->tensor.cols != x->tensor.cols))
            return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT,
                                     "%s has %zu elements; it needs one for each of the last axis, %zu", i == 1 ? "weight" : "bias",
                                     st_count_of(inputs[i]), x->tensor.cols);
    if (bias != NULL && weight == NULL)
        return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "a bias without a weight; give both, or neither");
    if (!(epsilon >= 0)) return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "epsilon is %g; it must be at least 0", epsilon);
    result = st_record(tape, operation, 3, inputs, 0, x->tensor.axes, x->tensor.shape);
    if (st_is_error_value(result) || st_count_of(x) == 0) return result;
    result->params.norm.is_centered = centred;
    result->params.norm.epsilon = epsilon;
    if (result->device != NULL && st_run_on_device(&st_device_norm, result, 3, inputs)) return st_result_or_error(result);
    result->kept = st_tape_alloc(tape, operation->name, x->tensor.rows * sizeof(st_row_statistics));
    if (result->kept == NULL) return st_abandon_result(result);
    norm n = {.tape = tape,
              .cols = x->tensor.cols,
              .centred = centred,
              .epsilon = epsilon,
              .x = x->tensor.elements,
              .weight = weight != NULL ? weight->tensor.elements : NULL,
              .bias = bias != NULL ? bias->tensor.elements : NULL,
              .y = result->tensor.elements,
              .statistics = result->kept};
    st_tape_parallel_for(tape, x->tensor.rows, (double)n.cols, norm_rows, &n);
    return st_finish(result);
}

st_value *st_value_layer_norm(st_value *x, st_value *weight, st_value *bias, double epsilon) {
    return norm_over_rows(&layer_norm_operation, 1, x, weight, bias, epsilon);
}
st_value *st_value_rms_norm(st_value *x, st_value *weight, double epsilon) {
    return norm_over_rows(&rms_norm_operation, 0, x, weight, NULL, epsilon);
}

/* ---- dropout ---------------------------------------------------------------------------------------------------------- */

/* Bits for element i of draw `draw`: a function of the counter, so that threads do not matter. */
static uint64_t bits_for(uint64_t seed, uint64_t draw, uint64_t i) { return st_random_bits_at(st_dropout_start(seed, draw), i); }

void st_drop_elements(const st_tape *tape, const struct st_dropout_params *dropout, uint64_t position, size_t count, const void *from,
                      void *to, int add) {
    const float factor = (float)dropout->factor;
    for (size_t i = 0; i < count; i++) {
        const int kept = (bits_for(tape->options.seed, dropout->draw, position + i) >> 32) >= dropout->below;
        if (tape->size == sizeof(float)) {
            float *own = (float *)to + i;
            *own = (add ? *own : 0) + (kept ? factor * ((const float *)from)[i] : 0);
        } else {
            double *own = (double *)to + i;
            *own = (add ? *own : 0) + (kept ? dropout->factor * ((const double *)from)[i] : 0);
        }
    }
}

typedef struct drop {
    const st_value *y;
    const char *from;
    char *to;
    int add;
} drop;

static void drop_some(void *argument, size_t first, size_t end) {
    const drop *d = argument;
    const size_t at = first * d->y->tape->size;
    st_drop_elements(d->y->tape, &d->y->params.dropout, first, end - first, d->from + at, d->to + at, d->add);
}

static void back_dropout(st_value *value) {
    drop d = {.y = value, .from = value->gradient.elements};
    d.to = st_gradient_of(value, 0, &d.add);
    if (d.to != NULL) st_tape_parallel_for(value->tape, st_count_of(value), 3, drop_some, &d);
}

static const st_operation dropout_operation = {.name = "dropout", .back = back_dropout, .rule = st_dropout_rule};

st_value *st_dropped(st_tape *tape, st_value *x, struct st_dropout_params dropout) {
    if (st_is_error_value(x) || (x->device == NULL && !st_make_dense(x))) return st_error_value(tape);
    st_value *result = st_record(tape, &dropout_operation, 1, &x, 0, x->tensor.axes, x->tensor.shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result)) return result;
    result->params.dropout = dropout;
    if (result->device != NULL && st_run_on_device(&st_device_dropout, result, 1, &x)) return st_result_or_error(result);
    drop d = {.y = result, .from = x->tensor.elements, .to = result->tensor.elements};
    st_tape_parallel_for(tape, st_count_of(x), 3, drop_some, &d);
    return st_finish(result);
}

/* The gradient loses the same elements. */
st_value *st_dropout_rule(st_value *y, st_value *dy, int32_t input) { return (void)input, st_dropped(y->tape, dy, y->params.dropout); }

/* draw: NULL is the tape's next. */
static st_value *drop_out(st_value *x, double probability, const uint64_t *draw) {
    st_tape *tape;
    st_value *result;
    if (!st_inputs_fused("dropout", 1, 1, &x, 0, &tape, &result)) return result;
    if (!(probability >= 0 && probability <= 1))
        return st_tape_set_error(tape, "dropout", ST_E_ARGUMENT, "a probability of %g; it must be from 0 to 1", probability);
    if (!st_tape_is_training(tape) || probability == 0) return st_value_reshape(x, x->tensor.axes, x->tensor.shape);
    return st_dropped(tape, x, st_dropout_of(probability, draw != NULL ? *draw : ++st_call_of(tape)->draws));
}

st_value *st_value_dropout(st_value *x, double probability) {
    ST_PLAIN_FLOATS;
    return drop_out(x, probability, NULL);
}

st_value *st_value_dropout_with(st_value *x, double probability, uint64_t draw) {
    ST_PLAIN_FLOATS;
    return drop_out(x, probability, &draw);
}
