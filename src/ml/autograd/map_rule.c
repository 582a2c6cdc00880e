/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map_rule.c - expands the derivatives of elementwise_list.h into tape operations, for higher-order gradients. */
#include "autograd/primitive_support.h"
#include "primitives/map_macros.h"

/* An operand, with what is needed to compute with it even if it is a number. */
typedef struct term {
    st_operand operand;
    st_tape *tape;
    st_dtype real; /* the dtype of float numbers */
} term;

static term apply(int32_t op, const term *terms) {
    st_operand operands[ST_MAP_OPERANDS];
    const int32_t count = st_map_entries[op].operands;
    for (int32_t i = 0; i < count; i++) operands[i] = terms[i].operand;
    term result = terms[0];
    result.operand = (st_operand){.value = st_value_map(result.tape, op, count, operands, result.real)};
    return result;
}

#define DEFINE(NAME, N, ...)                                                                                                               \
    __attribute__((unused, noinline)) static term NAME(PARAMETERS_##N(term)) { return apply(ST_MAP_##NAME, (term[]){ARGUMENTS_##N}); }
ST_ELEMENTWISE_LIST(DEFINE)

static term constant(term like, double number) {
    like.operand = st_real_operand(number);
    return like;
}

#define K(number) constant(g, number)
#define FIXED g /* not reached */
#define CASE(OP, OPERAND, DERIVATIVE)                                                                                                      \
    case (OP) * ST_MAP_OPERANDS + (OPERAND): return DERIVATIVE;
#define CASES(NAME, N, CLASS, EXPRESSION, ...) EACH_DERIVATIVE_##N(CASE, ST_MAP_##NAME, __VA_ARGS__)

static term derivative(int32_t op, int32_t input, const term terms[ST_KERNEL_OPERANDS]) {
    const term a = terms[0], b = terms[1], c = terms[2], d = terms[3], y = terms[ST_OPERAND_Y], g = terms[ST_OPERAND_G];
    switch (op * ST_MAP_OPERANDS + input) {
        ST_ELEMENTWISE_LIST(CASES) /* NOLINT(bugprone-branch-clone) */
        default: return g;
    }
}

/* The activations whose gradient depends on `a` only through comparisons. */
static int is_piecewise_linear(int32_t op) {
    return op == ST_MAP_RELU || op == ST_MAP_THRESHOLD || op == ST_MAP_LEAKY_RELU || op == ST_MAP_HARDTANH || op == ST_MAP_HARDSIGMOID;
}

st_value *st_map_rule(st_value *y, st_value *dy, int32_t input) {
    const int32_t op = y->params.map.op;
    const st_dtype common = y->params.map.common;
    const uint32_t reads = st_map_reads(op, input);
    if (reads & ST_READS_FIXED) return st_fixed_operand_error(y, input);
    term terms[ST_KERNEL_OPERANDS];
    for (int32_t i = 0; i < ST_KERNEL_OPERANDS; i++) terms[i] = (term){.tape = y->tape, .real = st_real_dtype(common)};
    for (int32_t i = 0; i < ST_MAP_OPERANDS; i++) {
        if (!(reads >> i & 1)) continue;
        st_operand *operand = &terms[i].operand;
        *operand = st_saved_operand(y, i);
        if (operand->value != NULL) operand->value = st_input_of(y, i);
        if (op != ST_MAP_WHERE) operand->value = st_as_dtype(operand->value, common);
    }
    terms[ST_OPERAND_Y].operand.value = y;
    terms[ST_OPERAND_G].operand.value = st_conjugate(dy);
    st_value *gradient = derivative(op, input, terms).operand.value; /* NULL for the constant 0 */
    if (gradient == NULL) return NULL;

    gradient = st_as_dtype(st_conjugate(gradient), y->inputs[input]->tensor.dtype);
    return input == 0 && is_piecewise_linear(op) ? st_link_by_zero(gradient, y) : gradient;
}
