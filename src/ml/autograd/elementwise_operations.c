/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* elementwise_operations.c - the elementwise functions of autograd.h. They apply st_value_map to values of the tape's own dtype. */
#include "autograd/primitive_support.h"
#include "base/fp_env.h"

/* Applies an operator to `count` values, followed by up to two numbers. `indices` is as for st_inputs_ready. Comparisons return i64. */
static st_value *apply(const st_operation *operation, int32_t op, int32_t count, st_value *const *inputs, uint32_t indices,
                       const double numbers[2]) {
    st_tape *tape;
    st_value *result;
    st_operand operands[ST_MAP_OPERANDS];
    if (!st_inputs_fused(operation->name, count, count, inputs, indices, &tape, &result)) return result;
    const int is_comparison = st_map_entries[op].class_of >= ST_CLASS_TEST;
    if (is_comparison && inputs[0]->tensor.dtype != inputs[count - 1]->tensor.dtype)
        return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "elements of %s and of %s; both must have the same type",
                                 st_dtype_name(inputs[0]->tensor.dtype), st_dtype_name(inputs[count - 1]->tensor.dtype));
    for (int32_t i = 0; i < count; i++) operands[i] = (st_operand){.value = inputs[i]};
    for (int32_t i = 0; numbers != NULL && i < 2; i++) operands[count + i] = st_real_operand(numbers[i]);
    return st_map_as(tape, operation, op, operands, 0, is_comparison ? ST_I64 : 0);
}

/* Errors name these operations as their functions are named. */
#define NAMED(NAME) {.name = (NAME), .back = st_map_back, .rule = st_map_rule, .is_placed = 1}
static const st_operation scale_operation = NAMED("scale");
static const st_operation operations[] = {
    [ST_MAP_EXP] = NAMED("exp"),         [ST_MAP_LOG] = NAMED("log"),
    [ST_MAP_SQRT] = NAMED("sqrt"),       [ST_MAP_TANH] = NAMED("tanh"),
    [ST_MAP_SIGMOID] = NAMED("sigmoid"), [ST_MAP_RELU] = NAMED("relu"),
    [ST_MAP_GELU] = NAMED("gelu"),       [ST_MAP_GELU_TANH] = NAMED("gelu_tanh"),
    [ST_MAP_SILU] = NAMED("silu"),       [ST_MAP_ABS] = NAMED("abs"),
    [ST_MAP_SIN] = NAMED("sin"),         [ST_MAP_COS] = NAMED("cos"),
    [ST_MAP_ADD] = NAMED("add"),         [ST_MAP_SUB] = NAMED("subtract"),
    [ST_MAP_MUL] = NAMED("multiply"),    [ST_MAP_DIV] = NAMED("divide"),
    [ST_MAP_MAXIMUM] = NAMED("maximum"), [ST_MAP_MINIMUM] = NAMED("minimum"),
    [ST_MAP_LT] = NAMED("less"),         [ST_MAP_LE] = NAMED("less_equal"),
    [ST_MAP_EQ] = NAMED("equal"),        [ST_MAP_POW] = NAMED("pow"),
    [ST_MAP_CLAMP] = NAMED("clamp"),     [ST_MAP_WHERE] = NAMED("where"),
};

static st_value *unary(int32_t op, st_value *x) {
    ST_PLAIN_FLOATS;
    return apply(&operations[op], op, 1, &x, 0, NULL);
}

static st_value *binary(int32_t op, st_value *a, st_value *b, uint32_t indices) {
    ST_PLAIN_FLOATS;
    return apply(&operations[op], op, 2, (st_value *[]){a, b}, indices, NULL);
}

st_value *st_value_exp(st_value *x) { return unary(ST_MAP_EXP, x); }
st_value *st_value_log(st_value *x) { return unary(ST_MAP_LOG, x); }
st_value *st_value_sqrt(st_value *x) { return unary(ST_MAP_SQRT, x); }
st_value *st_value_tanh(st_value *x) { return unary(ST_MAP_TANH, x); }
st_value *st_value_sigmoid(st_value *x) { return unary(ST_MAP_SIGMOID, x); }
st_value *st_value_relu(st_value *x) { return unary(ST_MAP_RELU, x); }
st_value *st_value_gelu(st_value *x) { return unary(ST_MAP_GELU, x); }
st_value *st_value_gelu_tanh(st_value *x) { return unary(ST_MAP_GELU_TANH, x); }
st_value *st_value_silu(st_value *x) { return unary(ST_MAP_SILU, x); }
st_value *st_value_abs(st_value *x) { return unary(ST_MAP_ABS, x); }
st_value *st_value_sin(st_value *x) { return unary(ST_MAP_SIN, x); }
st_value *st_value_cos(st_value *x) { return unary(ST_MAP_COS, x); }

st_value *st_value_add(st_value *a, st_value *b) { return binary(ST_MAP_ADD, a, b, 0); }
st_value *st_value_subtract(st_value *a, st_value *b) { return binary(ST_MAP_SUB, a, b, 0); }
st_value *st_value_multiply(st_value *a, st_value *b) { return binary(ST_MAP_MUL, a, b, 0); }
st_value *st_value_divide(st_value *a, st_value *b) { return binary(ST_MAP_DIV, a, b, 0); }
st_value *st_value_maximum(st_value *a, st_value *b) { return binary(ST_MAP_MAXIMUM, a, b, 0); }
st_value *st_value_minimum(st_value *a, st_value *b) { return binary(ST_MAP_MINIMUM, a, b, 0); }
st_value *st_value_less(st_value *a, st_value *b) { return binary(ST_MAP_LT, a, b, 3); }
st_value *st_value_less_equal(st_value *a, st_value *b) { return binary(ST_MAP_LE, a, b, 3); }
st_value *st_value_equal(st_value *a, st_value *b) { return binary(ST_MAP_EQ, a, b, 3); }

st_value *st_value_scale(st_value *x, double factor) {
    ST_PLAIN_FLOATS;
    return apply(&scale_operation, ST_MAP_MUL, 1, &x, 0, (double[2]){factor});
}

st_value *st_value_pow(st_value *x, st_value *power) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result, *const inputs[] = {x, power};
    if (!st_inputs_fused("pow", 2, 2, inputs, 0, &tape, &result)) return result;
    /* Squares and cubes are much faster as products, and have the same bits. */
    const int is_number = power->tensor.axes == 0 && !power->wants_gradient && power->device == NULL;
    const double number = is_number ? st_load_number(power->tensor.dtype, power->tensor.elements) : 0;
    return apply(&operations[ST_MAP_POW], ST_MAP_POW, number == 2 || number == 3 ? 1 : 2, inputs, 0, (double[2]){number});
}

st_value *st_value_clamp(st_value *x, double least, double most) {
    ST_PLAIN_FLOATS;
    if (least == least && most == most) return apply(&operations[ST_MAP_CLAMP], ST_MAP_CLAMP, 1, &x, 0, (double[]){least, most});
    st_tape *tape;
    st_value *result;
    if (!st_inputs_fused("clamp", 1, 1, &x, 0, &tape, &result)) return result;
    return st_tape_set_error(tape, "clamp", ST_E_ARGUMENT, "%s is NaN; give a number, or an infinity for none",
                             least == least ? "most" : "least");
}

st_value *st_value_where(st_value *condition, st_value *a, st_value *b) {
    ST_PLAIN_FLOATS;
    return apply(&operations[ST_MAP_WHERE], ST_MAP_WHERE, 3, (st_value *[]){condition, a, b}, 1, NULL);
}
