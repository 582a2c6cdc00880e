/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * recurrent_operation.c - recurrent layers with PyTorch's gate order: plain RNN, LSTM (Hochreiter and Schmidhuber, 1997, with the forget
 * gate of Gers et al., 2000) and GRU (Cho et al., 2014).
 *
 * The caller computes the input projection for all steps in one product. Each step multiplies the previous state by the weight, then
 * applies the gate functions. The backward pass visits the steps in reverse, and computes the weight gradient in one product over all of
 * them.
 */
#include <string.h>

#include "autograd/higher_order.h"
#include "autograd/matrix.h"
#include "base/fp_env.h"
#include "primitives/typed_kernels.h"

typedef struct layer_kind {
    size_t gates, parts, kept; /* in multiples of `size` per row: the gates, the state, and the saved activations */
} layer_kind;

static const layer_kind kinds[] = {
    [ST_RECURRENT_TANH] = {1, 1, 0},
    [ST_RECURRENT_RELU] = {1, 1, 0},
    [ST_RECURRENT_LSTM] = {4, 2, 5}, /* state: hidden, cells; kept: the gates in, forget, new, out, and the cells' tanh */
    [ST_RECURRENT_GRU] = {3, 1, 4},  /* kept: the gates reset, update, new, and what the state adds to the new one */
};

/* A step: pointers to its first row, of `batch`. */
typedef struct one_step {
    const st_tape *tape;
    int32_t kind;
    size_t size, gates, width, kept_width;
    const char *x, *before;
    char *sums, *after, *kept;
    /* For the backward pass: gradients of the next state, the previous state, x, and the hidden projection. */
    const char *dy;
    char *carried, *by_x, *by_sums;
} one_step;

/* ---- functions of a row ----------------------------------------------------------------------------------------------- */

static void activate(const one_step *s, int32_t op, size_t count, const void *x, void *y) {
    const void *const operands[ST_KERNEL_OPERANDS] = {x};
    st_typed_kernels_for(s->tape->resources->isa, s->tape->options.dtype)->map[op](count, operands, y);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): a type cannot stand in parentheses. */
#define DEFINE_ROWS(NAME, REAL)                                                                                                            \
    static void add_rows_##NAME(size_t count, const REAL *from, REAL *to) {                                                                \
        for (size_t i = 0; i < count; i++) to[i] += from[i];                                                                               \
    }                                                                                                                                      \
    static void remember_##NAME(size_t n, const REAL *kept, const REAL *before, REAL *after) {                                             \
        const REAL *in = kept, *forget = kept + n, *made = kept + 2 * n;                                                                   \
        for (size_t i = 0; i < n; i++) after[n + i] = forget[i] * before[n + i] + in[i] * made[i];                                         \
    }                                                                                                                                      \
    static void let_out_##NAME(size_t n, const REAL *kept, REAL *after) {                                                                  \
        for (size_t i = 0; i < n; i++) after[i] = kept[3 * n + i] * kept[4 * n + i];                                                       \
    }                                                                                                                                      \
    static void reset_##NAME(size_t n, const REAL *x, const REAL *kept, REAL *sums) {                                                      \
        for (size_t i = 0; i < n; i++) sums[2 * n + i] = x[2 * n + i] + kept[i] * kept[3 * n + i];                                         \
    }                                                                                                                                      \
    static void update_##NAME(size_t n, const REAL *kept, const REAL *before, REAL *after) {                                               \
        for (size_t i = 0; i < n; i++) after[i] = kept[2 * n + i] + kept[n + i] * (before[i] - kept[2 * n + i]);                           \
    }                                                                                                                                      \
    static void back_lstm_##NAME(size_t n, const REAL *kept, const REAL *before, const REAL *dy, REAL *carried, REAL *by_sums) {           \
        for (size_t i = 0; i < n; i++) {                                                                                                   \
            const REAL in = kept[i], forget = kept[n + i], made = kept[2 * n + i], out = kept[3 * n + i], cell = kept[4 * n + i];          \
            const REAL by_hidden = dy[i] + carried[i];                                                                                     \
            const REAL by_cell = dy[n + i] + carried[n + i] + by_hidden * out * (1 - cell * cell);                                         \
            by_sums[i] = by_cell * made * in * (1 - in);                                                                                   \
            by_sums[n + i] = by_cell * before[n + i] * forget * (1 - forget);                                                              \
            by_sums[2 * n + i] = by_cell * in * (1 - made * made);                                                                         \
            by_sums[3 * n + i] = by_hidden * cell * out * (1 - out);                                                                       \
            carried[n + i] = by_cell * forget;                                                                                             \
        }                                                                                                                                  \
    }                                                                                                                                      \
    static void back_gru_##NAME(size_t n, const REAL *kept, const REAL *before, const REAL *dy, REAL *carried, REAL *by_x,                 \
                                REAL *by_sums) {                                                                                           \
        for (size_t i = 0; i < n; i++) {                                                                                                   \
            const REAL reset = kept[i], update = kept[n + i], made = kept[2 * n + i], by_hidden = dy[i] + carried[i];                      \
            const REAL by_made = by_hidden * (1 - update) * (1 - made * made);                                                             \
            by_x[i] = by_sums[i] = by_made * kept[3 * n + i] * reset * (1 - reset);                                                        \
            by_x[n + i] = by_sums[n + i] = by_hidden * (before[i] - made) * update * (1 - update);                                         \
            by_x[2 * n + i] = by_made;                                                                                                     \
            by_sums[2 * n + i] = by_made * reset;                                                                                          \
            carried[i] = by_hidden * update;                                                                                               \
        }                                                                                                                                  \
    }                                                                                                                                      \
    static void back_plain_##NAME(size_t n, int is_tanh, const REAL *after, const REAL *dy, const REAL *carried, REAL *by_sums) {          \
        for (size_t i = 0; i < n; i++) by_sums[i] = (dy[i] + carried[i]) * (is_tanh ? 1 - after[i] * after[i] : (REAL)(after[i] > 0));     \
    }                                                                                                                                      \
    static void step_row_##NAME(const one_step *s, size_t row) {                                                                           \
        const size_t n = s->size;                                                                                                          \
        const REAL *x = (const REAL *)(const void *)s->x + row * s->gates,                                                                 \
                   *before = (const REAL *)(const void *)s->before + row * s->width;                                                       \
        REAL *sums = (REAL *)(void *)s->sums + row * s->gates, *after = (REAL *)(void *)s->after + row * s->width;                         \
        REAL *kept = (REAL *)(void *)s->kept + row * s->kept_width;                                                                        \
        add_rows_##NAME(s->kind == ST_RECURRENT_GRU ? 2 * n : s->gates, x, sums);                                                          \
        if (s->kind == ST_RECURRENT_LSTM) {                                                                                                \
            activate(s, ST_MAP_SIGMOID, 2 * n, sums, kept);                                                                                \
            activate(s, ST_MAP_TANH, n, sums + 2 * n, kept + 2 * n);                                                                       \
            activate(s, ST_MAP_SIGMOID, n, sums + 3 * n, kept + 3 * n);                                                                    \
            remember_##NAME(n, kept, before, after);                                                                                       \
            activate(s, ST_MAP_TANH, n, after + n, kept + 4 * n);                                                                          \
            let_out_##NAME(n, kept, after);                                                                                                \
        } else if (s->kind == ST_RECURRENT_GRU) {                                                                                          \
            activate(s, ST_MAP_SIGMOID, 2 * n, sums, kept);                                                                                \
            memcpy(kept + 3 * n, sums + 2 * n, n * sizeof(REAL));                                                                          \
            reset_##NAME(n, x, kept, sums);                                                                                                \
            activate(s, ST_MAP_TANH, n, sums + 2 * n, kept + 2 * n);                                                                       \
            update_##NAME(n, kept, before, after);                                                                                         \
        } else {                                                                                                                           \
            activate(s, s->kind == ST_RECURRENT_TANH ? ST_MAP_TANH : ST_MAP_RELU, n, sums, after);                                         \
        }                                                                                                                                  \
    }                                                                                                                                      \
    static void back_row_##NAME(const one_step *s, size_t row) {                                                                           \
        const REAL *kept = (const REAL *)(const void *)s->kept + row * s->kept_width;                                                      \
        const REAL *before = (const REAL *)(const void *)s->before + row * s->width;                                                       \
        const REAL *after = (const REAL *)(const void *)s->after + row * s->width,                                                         \
                   *dy = (const REAL *)(const void *)s->dy + row * s->width;                                                               \
        REAL *carried = (REAL *)(void *)s->carried + row * s->width, *by_sums = (REAL *)(void *)s->by_sums + row * s->gates;               \
        if (s->kind == ST_RECURRENT_LSTM)                                                                                                  \
            back_lstm_##NAME(s->size, kept, before, dy, carried, by_sums);                                                                 \
        else if (s->kind == ST_RECURRENT_GRU)                                                                                              \
            back_gru_##NAME(s->size, kept, before, dy, carried, (REAL *)(void *)s->by_x + row * s->gates, by_sums);                        \
        else                                                                                                                               \
            back_plain_##NAME(s->size, s->kind == ST_RECURRENT_TANH, after, dy, carried, by_sums);                                         \
    }
/* NOLINTEND(bugprone-macro-parentheses) */
DEFINE_ROWS(f32, float)
DEFINE_ROWS(f64, double)

static void step_rows(void *argument, size_t first, size_t end) {
    const one_step *s = argument;
    for (size_t row = first; row < end; row++) (s->tape->size == sizeof(float) ? step_row_f32 : step_row_f64)(s, row);
}

static void back_rows(void *argument, size_t first, size_t end) {
    const one_step *s = argument;
    for (size_t row = first; row < end; row++) (s->tape->size == sizeof(float) ? back_row_f32 : back_row_f64)(s, row);
}

/* ---- all steps -------------------------------------------------------------------------------------------------------- */

typedef struct layer_run {
    st_tape *tape;
    const st_value *x, *weight, *state;
    st_value *y;
    size_t steps, batch;
    int is_turned; /* from the last step to the first */
    one_step step;
} layer_run;

static layer_run run_of(const st_value *x, const st_value *weight, const st_value *state, st_value *y, int64_t kind, int64_t is_turned) {
    const size_t size = weight->tensor.cols;
    return (layer_run){.tape = y->tape,
                       .x = x,
                       .weight = weight,
                       .state = state,
                       .y = y,
                       .steps = (size_t)x->tensor.shape[0],
                       .batch = (size_t)x->tensor.shape[1],
                       .is_turned = is_turned != 0,
                       .step = {.tape = y->tape,
                                .kind = (int32_t)kind,
                                .size = size,
                                .gates = kinds[kind].gates * size,
                                .width = kinds[kind].parts * size,
                                .kept_width = kinds[kind].kept * size}};
}

/* Goes to step `number` of those that are made one after the other. Returns which one of x's it is. */
static size_t go_to(layer_run *r, size_t number) {
    const size_t at = r->is_turned ? r->steps - 1 - number : number, previous = r->is_turned ? at + 1 : at - 1;
    const size_t size = r->tape->size, state_bytes = r->batch * r->step.width * size;
    char *y = r->y->tensor.elements;
    r->step.x = (const char *)r->x->tensor.elements + at * r->batch * r->step.gates * size;
    r->step.before = number == 0 ? r->state->tensor.elements : y + previous * state_bytes;
    r->step.after = y + at * state_bytes;
    r->step.kept = (char *)r->y->kept + at * r->batch * r->step.kept_width * size;
    return at;
}

static int run_forward(layer_run *r, const st_value *bias) {
    one_step *s = &r->step;
    const size_t row_bytes = s->gates * r->tape->size;
    s->sums = st_tape_alloc(r->tape, "recurrent", r->batch * row_bytes);
    if (s->sums == NULL) return 0;
    int made = 1;
    for (size_t number = 0; number < r->steps && made; number++) {
        go_to(r, number);
        for (size_t row = 0; bias != NULL && row < r->batch; row++) memcpy(s->sums + row * row_bytes, bias->tensor.elements, row_bytes);
        const st_matrix hidden = {r->batch, s->size, {s->before, s->width, 1, 0}};
        const st_product product = st_product_of(r->tape, hidden, st_transposed(st_matrix_of(r->weight)), s->sums, bias != NULL);
        made = st_multiply(r->tape, "recurrent", &product);
        if (made) st_tape_parallel_for(r->tape, r->batch, 4 * (double)s->gates, step_rows, s);
    }
    st_tape_free(r->tape, s->sums);
    return made;
}

/* The weight gradient: by_sums^T times the previous states, for `steps` steps that are contiguous in memory. */
static int add_by_weight(const layer_run *r, size_t steps, const char *by_sums, const void *before, char *dw, int add) {
    const one_step *s = &r->step;
    const st_matrix hidden = {steps * r->batch, s->size, {before, s->width, 1, 0}};
    const st_product product = st_product_of(r->tape, st_transposed(st_matrix_at(by_sums, hidden.rows, s->gates)), hidden, dw, add);
    return st_multiply(r->tape, "recurrent", &product);
}

/* From the last step to the first. by_sums and by_x begin with the first one of x. */
static int backward_through_time(layer_run *r, char *by_sums, char *by_x) {
    one_step *s = &r->step;
    const size_t size = r->tape->size, step_bytes = r->batch * s->gates * size;
    for (size_t number = r->steps; number-- > 0;) {
        const size_t at = go_to(r, number);
        s->dy = (const char *)r->y->gradient.elements + at * r->batch * s->width * size;
        s->by_sums = by_sums + at * step_bytes;
        s->by_x = by_x + at * step_bytes;
        st_tape_parallel_for(r->tape, r->batch, 2 * (double)s->gates, back_rows, s);
        const int add = s->kind == ST_RECURRENT_GRU; /* part of its state goes on as it is */
        st_product product = st_product_of(r->tape, st_matrix_at(s->by_sums, r->batch, s->gates), st_matrix_of(r->weight), s->carried, add);
        product.out_row = s->width;
        if (!st_multiply(r->tape, "recurrent", &product)) return 0;
    }
    return 1;
}

static void back_recurrent(st_value *value) {
    st_tape *tape = value->tape;
    layer_run r = run_of(value->inputs[0], value->inputs[1], value->inputs[2], value, value->params.recurrent.kind,
                         value->params.recurrent.is_reversed);
    const size_t size = tape->size, state_bytes = r.batch * r.step.width * size, step_bytes = r.batch * r.step.gates * size;
    const size_t count = r.steps * r.batch * r.step.gates, bytes = (count * size + 63) / 64 * 64;
    const int has_two = r.step.kind == ST_RECURRENT_GRU;
    char *memory = st_tape_alloc(tape, "recurrent", (size_t)(1 + has_two) * bytes + state_bytes), *by_x = memory + (has_two ? bytes : 0);
    if (memory == NULL) return;
    r.step.carried = memory + (size_t)(1 + has_two) * bytes;
    memset(r.step.carried, 0, state_bytes);
    if (backward_through_time(&r, memory, by_x)) {
        int add;
        char *to = st_gradient_of(value, 0, &add);
        if (to != NULL) tape->kernels->add_scaled(count, 1, by_x, to, add);
        to = st_gradient_of(value, 2, &add);
        if (to != NULL) tape->kernels->add_scaled(r.batch * r.step.width, 1, r.step.carried, to, add);
        to = st_gradient_of(value, 1, &add);
        /* The first step's state is the caller's. The others are in the result, offset by one step from their gradients. */
        const char *first = memory + (r.is_turned ? r.steps - 1 : 0) * step_bytes, *others = memory + (r.is_turned ? 0 : step_bytes);
        const char *states = (const char *)value->tensor.elements + (r.is_turned ? state_bytes : 0);
        if (to != NULL && add_by_weight(&r, 1, first, r.state->tensor.elements, to, add) && r.steps > 1)
            add_by_weight(&r, r.steps - 1, others, states, to, 1);
        to = st_gradient_of(value, 3, &add);
        if (to != NULL) st_column_sums(tape, "recurrent", r.steps * r.batch, r.step.gates, memory, to, add);
    }
    st_tape_free(tape, memory);
}

static const st_operation recurrent_operation = {.name = "recurrent", .back = back_recurrent, .formula = st_recurrent_formula};

st_value *st_value_recurrent(st_value *x, st_value *weight, st_value *bias, st_value *state, int32_t kind, int32_t is_turned) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, weight, state, bias};
    if (!st_inputs_ready("recurrent", 3, 4, inputs, 0, &tape, &result)) return result;
    if (kind < ST_RECURRENT_TANH || kind > ST_RECURRENT_GRU)
        return st_tape_set_error(tape, "recurrent", ST_E_ARGUMENT, "kind %d is not a valid ST_RECURRENT_...", kind);
    const size_t size = weight->tensor.cols, gates = kinds[kind].gates * size, width = kinds[kind].parts * size;
    if (x->tensor.axes != 3 || weight->tensor.axes != 2 || state->tensor.axes != 2 || size == 0 || weight->tensor.rows != gates ||
        x->tensor.cols != gates || state->tensor.cols != width || state->tensor.shape[0] != x->tensor.shape[1])
        return st_tape_set_error(tape, "recurrent", ST_E_ARGUMENT,
                                 "x is %s, weight %s and state %s; they are steps x batch x gates, gates x size, and batch x %zu size",
                                 ST_SHAPE_OF(&x->tensor), ST_SHAPE_OF(&weight->tensor), ST_SHAPE_OF(&state->tensor), kinds[kind].parts);
    if (bias != NULL && (bias->tensor.axes != 1 || bias->tensor.cols != gates))
        return st_tape_set_error(tape, "recurrent", ST_E_ARGUMENT, "bias is %s; there are %zu gates", ST_SHAPE_OF(&bias->tensor), gates);
    result = st_record(tape, &recurrent_operation, 4, inputs, 0, 3, (int64_t[]){x->tensor.shape[0], x->tensor.shape[1], (int64_t)width});
    if (st_is_error_value(result) || st_count_of(result) == 0) return result;
    result->params.recurrent.kind = kind;
    result->params.recurrent.is_reversed = is_turned;
    layer_run r = run_of(x, weight, state, result, kind, is_turned);
    const size_t kept = r.steps * r.batch * r.step.kept_width * tape->size;
    if (kept > 0 && (result->kept = st_tape_alloc(tape, "recurrent", kept)) == NULL) return st_abandon_result(result);
    if (!run_forward(&r, bias)) return st_abandon_result(result);
    if (!result->wants_gradient) { /* nothing will ask for it */
        st_tape_free(tape, result->kept);
        result->kept = NULL;
    }
    return st_finish(result);
}
