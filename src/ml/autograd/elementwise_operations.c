/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* elementwise_operations.c - unary and binary elementwise operations. */
#include <string.h>

#include "autograd/broadcast.h"
#include "autograd/higher_order.h"
#include "base/fp_env.h"

/* ---- one value -------------------------------------------------------------------------------------------------------- */

typedef struct pass {
    const st_tape *tape;
    st_unary kind;
    const double *numbers;
    const char *x, *y, *dy;
    char *out;
    int add;
} pass;

static void forward_pass(void *argument, size_t first, size_t end) {
    const pass *p = argument;
    const size_t at = first * p->tape->size;
    p->tape->kernels->unary[p->kind](end - first, p->numbers, p->x + at, p->out + at);
}

static void backward_pass(void *argument, size_t first, size_t end) {
    const pass *p = argument;
    const size_t at = first * p->tape->size;
    p->tape->kernels->unary_back[p->kind](end - first, p->numbers, p->x + at, p->y + at, p->dy + at, p->out + at, p->add);
}

/* About how many cycles an element takes. */
static double cost_of(st_unary kind) { return kind == ST_SCALED || kind == ST_RELU || kind == ST_ABSOLUTE || kind == ST_CLAMPED ? 0.5 : 3; }

static void back_unary(st_value *value) {
    pass p = {.tape = value->tape,
              .kind = (st_unary)value->sizes[0],
              .numbers = value->numbers,
              .x = value->inputs[0]->tensor.elements,
              .y = value->tensor.elements,
              .dy = value->gradient.elements};
    p.out = st_gradient_of(value, 0, &p.add);
    if (p.out != NULL) st_tape_parallel_for(p.tape, st_count_of(value), cost_of(p.kind), backward_pass, &p);
}

#define UNARY(NAME)                                                                                                                        \
    { .name = (NAME), .back = back_unary, .rule = st_unary_rule }
static const st_operation unary_operations[] = {
    [ST_SCALED] = UNARY("scale"),
    [ST_EXP] = UNARY("exp"),
    [ST_LOG] = UNARY("log"),
    [ST_SQRT] = UNARY("sqrt"),
    [ST_TANH] = UNARY("tanh"),
    [ST_SIGMOID] = UNARY("sigmoid"),
    [ST_RELU] = UNARY("relu"),
    [ST_GELU] = UNARY("gelu"),
    [ST_SILU] = UNARY("silu"),
    [ST_ABSOLUTE] = UNARY("abs"),
    [ST_CLAMPED] = UNARY("clamp"),
    [ST_SINE] = UNARY("sin"),
    [ST_COSINE] = UNARY("cos"),
    [ST_GELU_TANH] = UNARY("gelu_tanh"),
    [ST_NORMAL] = UNARY("gelu's gradient"),
};

static st_value *unary(st_unary kind, st_value *x, double first, double second) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    const st_operation *operation = &unary_operations[kind];
    if (!st_inputs_ready(operation->name, 1, 1, &x, 0, &tape, &result)) return result;
    result = st_record(tape, operation, 1, &x, 0, x->tensor.axes, x->tensor.shape);
    if (kind == ST_SCALED) result->reads = ST_READS_INDICES;
    if (st_is_error_value(result)) return result;
    result->sizes[0] = kind;
    result->numbers[0] = first;
    result->numbers[1] = second;
    pass p = {.tape = tape, .kind = kind, .numbers = result->numbers, .x = x->tensor.elements, .out = result->tensor.elements};
    st_tape_parallel_for(tape, st_count_of(x), cost_of(kind), forward_pass, &p);
    return st_finish(result);
}

st_value *st_value_scale(st_value *x, double factor) { return unary(ST_SCALED, x, factor, 0); }
st_value *st_value_exp(st_value *x) { return unary(ST_EXP, x, 0, 0); }
st_value *st_value_log(st_value *x) { return unary(ST_LOG, x, 0, 0); }
st_value *st_value_sqrt(st_value *x) { return unary(ST_SQRT, x, 0, 0); }
st_value *st_value_tanh(st_value *x) { return unary(ST_TANH, x, 0, 0); }
st_value *st_value_sigmoid(st_value *x) { return unary(ST_SIGMOID, x, 0, 0); }
st_value *st_value_relu(st_value *x) { return unary(ST_RELU, x, 0, 0); }
st_value *st_value_gelu(st_value *x) { return unary(ST_GELU, x, 0, 0); }
st_value *st_value_gelu_tanh(st_value *x) { return unary(ST_GELU_TANH, x, 0, 0); }
st_value *st_normal_cdf(st_value *x) { return unary(ST_NORMAL, x, 0, 0); }
st_value *st_value_silu(st_value *x) { return unary(ST_SILU, x, 0, 0); }
st_value *st_value_abs(st_value *x) { return unary(ST_ABSOLUTE, x, 0, 0); }
st_value *st_value_sin(st_value *x) { return unary(ST_SINE, x, 0, 0); }
st_value *st_value_cos(st_value *x) { return unary(ST_COSINE, x, 0, 0); }

st_value *st_value_clamp(st_value *x, double least, double most) {
    ST_PLAIN_FLOATS;
    if (least == least && most == most) return unary(ST_CLAMPED, x, least, most);
    st_tape *tape;
    st_value *result;
    if (!st_inputs_ready("clamp", 1, 1, &x, 0, &tape, &result)) return result;
    return st_tape_set_error(tape, "clamp", ST_E_ARGUMENT, "%s is NaN; give a number, or an infinity for none",
                             least == least ? "most" : "least");
}

/* ---- two values ------------------------------------------------------------------------------------------------------- */

typedef struct pair_pass {
    const st_tape *tape;
    st_binary kind;
    st_broadcast broadcast;
    const char *a, *b, *dy;
    char *out;
    int side, add;
} pair_pass;

/* Elements first to end - 1 of the result, which may begin and end within rows. */
static void pair_rows(const pair_pass *p, size_t first, size_t end, int back) {
    const st_broadcast *by = &p->broadcast;
    const size_t size = p->tape->size;
    while (first < end) {
        size_t starts[2];
        const size_t count = st_broadcast_run(by, first, end, starts);
        const char *a = p->a + starts[0] * size, *b = p->b + starts[1] * size;
        if (back)
            p->tape->kernels->binary_back[p->kind](p->side, count, a, by->col_steps[0], b, by->col_steps[1], p->dy + first * size,
                                                   p->out + starts[p->side] * size, by->col_steps[p->side], p->add);
        else
            p->tape->kernels->binary[p->kind](count, a, by->col_steps[0], b, by->col_steps[1], p->out + first * size);
        first += count;
    }
}

static void forward_pair(void *argument, size_t first, size_t end) { pair_rows(argument, first, end, 0); }
static void backward_pair(void *argument, size_t first, size_t end) { pair_rows(argument, first, end, 1); }

static double cost_of_pair(st_binary kind) { return kind == ST_POWER ? 10 : 1; }

static void back_binary(st_value *value) {
    pair_pass p = {.tape = value->tape,
                   .kind = (st_binary)value->sizes[0],
                   .a = value->inputs[0]->tensor.elements,
                   .b = value->inputs[1]->tensor.elements,
                   .dy = value->gradient.elements};
    st_broadcast_of(value->inputs[0], value->inputs[1], &p.broadcast);
    for (p.side = 0; p.side < 2; p.side++) {
        st_value *input = value->inputs[p.side];
        p.out = st_gradient_of(value, p.side, &p.add);
        if (p.out == NULL) continue;
        if (!p.broadcast.repeats[p.side]) {
            st_tape_parallel_for(p.tape, st_count_of(value), cost_of_pair(p.kind), backward_pair, &p);
            continue;
        }
        /* Several elements of the result go to one of the input's: one thread adds them up, in order. */
        if (!p.add) memset(p.out, 0, st_count_of(input) * p.tape->size);
        p.add = 1;
        pair_rows(&p, 0, st_count_of(value), 1);
    }
}

#define BINARY(NAME)                                                                                                                       \
    { .name = (NAME), .back = back_binary, .rule = st_binary_rule }
static const st_operation binary_operations[] = {
    [ST_PLUS] = BINARY("add"),       [ST_MINUS] = BINARY("subtract"),  [ST_TIMES] = BINARY("multiply"), [ST_OVER] = BINARY("divide"),
    [ST_LARGER] = BINARY("maximum"), [ST_SMALLER] = BINARY("minimum"), [ST_POWER] = BINARY("pow"),
};

static st_value *binary(st_binary kind, st_value *a, st_value *b) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {a, b};
    const st_operation *operation = &binary_operations[kind];
    if (!st_inputs_ready(operation->name, 2, 2, inputs, 0, &tape, &result)) return result;
    pair_pass p = {.tape = tape, .kind = kind, .a = a->tensor.elements, .b = b->tensor.elements};
    if (!st_broadcast_of(a, b, &p.broadcast)) return st_broadcast_refuse(tape, operation->name, a, b);
    result = st_record(tape, operation, 2, inputs, 0, p.broadcast.axes, p.broadcast.shape);
    const int is_product = kind == ST_TIMES || (kind == ST_OVER && !b->wants_gradient); /* the gradient of a needs only b */
    result->reads = is_product ? ST_READS_FACTORS : kind == ST_PLUS || kind == ST_MINUS ? ST_READS_INDICES : ST_READS_ALL;
    if (st_is_error_value(result)) return result;
    result->sizes[0] = kind;
    p.out = result->tensor.elements;
    st_tape_parallel_for(tape, st_count_of(result), cost_of_pair(kind), forward_pair, &p);
    return st_finish(result);
}

st_value *st_value_add(st_value *a, st_value *b) { return binary(ST_PLUS, a, b); }
st_value *st_value_subtract(st_value *a, st_value *b) { return binary(ST_MINUS, a, b); }
st_value *st_value_multiply(st_value *a, st_value *b) { return binary(ST_TIMES, a, b); }
st_value *st_value_divide(st_value *a, st_value *b) { return binary(ST_OVER, a, b); }
st_value *st_value_maximum(st_value *a, st_value *b) { return binary(ST_LARGER, a, b); }
st_value *st_value_minimum(st_value *a, st_value *b) { return binary(ST_SMALLER, a, b); }
st_value *st_value_pow(st_value *x, st_value *power) { return binary(ST_POWER, x, power); }

/* ---- one of two ------------------------------------------------------------------------------------------------------- */

typedef struct choice {
    const st_tape *tape;
    st_broadcast by[3]; /* of the condition, a and b, each with the result */
    const st_tensor *from[3];
    uint8_t *chosen; /* 1 where a is */
    char *to;
} choice;

enum { CHOSEN_AT_ONCE = 2048 }; /* they are still in the cache when a and b are read */

static void choose_some(void *argument, size_t first, size_t end) {
    const choice *c = argument;
    for (size_t count; first < end; first += count) {
        const char *from[3];
        count = end - first < CHOSEN_AT_ONCE ? end - first : CHOSEN_AT_ONCE;
        for (int i = 0; i < 3; i++) {
            size_t starts[2];
            count = st_broadcast_run(&c->by[i], first, first + count, starts);
            from[i] = (const char *)c->from[i]->elements + starts[0] * (size_t)st_dtype_size(c->from[i]->dtype);
        }
        const size_t asked = c->by[0].col_steps[0] ? count : 1;
        c->tape->kernels->truths(asked, from[0], c->from[0]->dtype == ST_I64, c->chosen + first);
        memset(c->chosen + first + asked, c->chosen[first], count - asked);
        c->tape->kernels->choose(count, c->chosen + first, from[1], c->by[1].col_steps[0], from[2], c->by[2].col_steps[0],
                                 c->to + first * c->tape->size);
    }
}

static void back_where(st_value *value) {
    const size_t size = value->tape->size;
    for (int side = 0; side < 2; side++) {
        st_value *input = value->inputs[1 + side];
        int add;
        char *to = st_gradient_of(value, 1 + side, &add);
        if (to == NULL) continue;
        if (!add) memset(to, 0, st_count_of(input) * size);
        st_broadcast by;
        st_broadcast_of(input, value, &by);
        const uint8_t *chosen = value->kept;
        for (size_t at = 0; at < st_count_of(value); at += by.cols) {
            size_t starts[2];
            st_broadcast_row(&by, at / by.cols, starts);
            const char *dy = (const char *)value->gradient.elements + at * size;
            if (size == sizeof(float)) {
                float *sums = (float *)(void *)(to + starts[0] * size);
                for (size_t i = 0; i < by.cols; i++)
                    sums[i * by.col_steps[0]] += chosen[at + i] != side ? ((const float *)(const void *)dy)[i] : 0;
            } else {
                double *sums = (double *)(void *)(to + starts[0] * size);
                for (size_t i = 0; i < by.cols; i++)
                    sums[i * by.col_steps[0]] += chosen[at + i] != side ? ((const double *)(const void *)dy)[i] : 0;
            }
        }
    }
}

static const st_operation where_operation = {.name = "where", .back = back_where, .rule = st_where_rule};

st_value *st_value_where(st_value *condition, st_value *a, st_value *b) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {condition, a, b};
    st_broadcast values, all;
    if (!st_inputs_ready("where", 3, 3, inputs, 1, &tape, &result)) return result;
    if (!st_broadcast_of(a, b, &values)) return st_broadcast_refuse(tape, "where", a, b);
    st_value both = {.tensor = {.axes = values.axes}};
    memcpy(both.tensor.shape, values.shape, sizeof both.tensor.shape);
    if (!st_broadcast_of(condition, &both, &all)) return st_broadcast_refuse(tape, "where", condition, &both);
    result = st_record(tape, &where_operation, 3, inputs, 0, all.axes, all.shape);
    result->reads = ST_READS_INDICES;
    if (st_is_error_value(result)) return result;
    choice c = {.tape = tape, .chosen = result->kept = st_tape_alloc(tape, "where", st_count_of(result)), .to = result->tensor.elements};
    if (c.chosen == NULL) return result;
    for (int i = 0; i < 3; i++) {
        st_broadcast_of(inputs[i], result, &c.by[i]);
        c.from[i] = &inputs[i]->tensor;
    }
    st_tape_parallel_for(tape, st_count_of(result), 1, choose_some, &c);
    return st_finish(result);
}
