/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* elementwise_operations.c - the elementwise functions of autograd.h. They apply st_value_map to values of the tape's own dtype. */
#include "autograd/primitive_support.h"
#include "base/fp_env.h"

/* Applies an operator to `count` values, followed by up to two numbers. `indices` is as for st_inputs_ready. Comparisons return i64. */
static st_value *apply(const st_operation *operation, int32_t op, int32_t count, st_value *const *inputs, uint32_t indices,
                       const double numbers[2]) {
    ST_PLAIN_FLOATS;
    st_tape *tape;
    st_value *result;
    st_operand operands[ST_MAP_OPERANDS];
    if (!st_inputs_ready(operation->name, count, count, inputs, indices, &tape, &result)) return result;
    const int is_comparison = st_map_entries[op].class_of >= ST_CLASS_TEST;
    if (is_comparison && inputs[0]->tensor.dtype != inputs[count - 1]->tensor.dtype)
        return st_tape_set_error(tape, operation->name, ST_E_ARGUMENT, "elements of %s and of %s; both must have the same type",
                                 st_dtype_name(inputs[0]->tensor.dtype), st_dtype_name(inputs[count - 1]->tensor.dtype));
    for (int32_t i = 0; i < count; i++) operands[i] = (st_operand){.value = inputs[i]};
    for (int32_t i = 0; numbers != NULL && i < 2; i++) operands[count + i] = st_real_operand(numbers[i]);
    return st_map_as(tape, operation, op, operands, 0, is_comparison ? ST_I64 : 0);
}

/* NOLINTBEGIN(bugprone-macro-parentheses): these are definitions, not expressions. */
#define OPERATION(NAME) static const st_operation operation = {.name = #NAME, .back = st_map_back, .rule = st_map_rule}
#define UNARY(NAME, OP)                                                                                                                    \
    st_value *st_value_##NAME(st_value *x) {                                                                                               \
        OPERATION(NAME);                                                                                                                   \
        return apply(&operation, OP, 1, &x, 0, NULL);                                                                                      \
    }
#define BINARY(NAME, OP, INDICES)                                                                                                          \
    st_value *st_value_##NAME(st_value *a, st_value *b) {                                                                                  \
        OPERATION(NAME);                                                                                                                   \
        return apply(&operation, OP, 2, (st_value *[]){a, b}, INDICES, NULL);                                                              \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

UNARY(exp, ST_MAP_EXP)
UNARY(log, ST_MAP_LOG)
UNARY(sqrt, ST_MAP_SQRT)
UNARY(tanh, ST_MAP_TANH)
UNARY(sigmoid, ST_MAP_SIGMOID)
UNARY(relu, ST_MAP_RELU)
UNARY(gelu, ST_MAP_GELU)
UNARY(gelu_tanh, ST_MAP_GELU_TANH)
UNARY(silu, ST_MAP_SILU)
UNARY(abs, ST_MAP_ABS)
UNARY(sin, ST_MAP_SIN)
UNARY(cos, ST_MAP_COS)

BINARY(add, ST_MAP_ADD, 0)
BINARY(subtract, ST_MAP_SUB, 0)
BINARY(multiply, ST_MAP_MUL, 0)
BINARY(divide, ST_MAP_DIV, 0)
BINARY(maximum, ST_MAP_MAXIMUM, 0)
BINARY(minimum, ST_MAP_MINIMUM, 0)
BINARY(less, ST_MAP_LT, 3)
BINARY(less_equal, ST_MAP_LE, 3)
BINARY(equal, ST_MAP_EQ, 3)

st_value *st_value_scale(st_value *x, double factor) {
    OPERATION(scale);
    return apply(&operation, ST_MAP_MUL, 1, &x, 0, (double[2]){factor});
}

st_value *st_value_pow(st_value *x, st_value *power) {
    ST_PLAIN_FLOATS;
    OPERATION(pow);
    st_tape *tape;
    st_value *result, *const inputs[] = {x, power};
    if (!st_inputs_ready("pow", 2, 2, inputs, 0, &tape, &result)) return result;
    /* Squares and cubes are much faster as products, and have the same bits. */
    const double number =
        power->tensor.axes == 0 && !power->wants_gradient ? st_load_number(power->tensor.dtype, power->tensor.elements) : 0;
    return apply(&operation, ST_MAP_POW, number == 2 || number == 3 ? 1 : 2, inputs, 0, (double[2]){number});
}

st_value *st_value_clamp(st_value *x, double least, double most) {
    ST_PLAIN_FLOATS;
    OPERATION(clamp);
    if (least == least && most == most) return apply(&operation, ST_MAP_CLAMP, 1, &x, 0, (double[]){least, most});
    st_tape *tape;
    st_value *result;
    if (!st_inputs_ready("clamp", 1, 1, &x, 0, &tape, &result)) return result;
    return st_tape_set_error(tape, "clamp", ST_E_ARGUMENT, "%s is NaN; give a number, or an infinity for none",
                             least == least ? "most" : "least");
}

st_value *st_value_where(st_value *condition, st_value *a, st_value *b) {
    OPERATION(where);
    return apply(&operation, ST_MAP_WHERE, 3, (st_value *[]){condition, a, b}, 1, NULL);
}
