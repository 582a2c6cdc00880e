/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * constancy.c - evaluates a program in interval arithmetic.
 *
 * Each node gets bounds on its values. With c in [4097, 5120] and k = 16, `50 * k` is [800, 800], so `c >= 50 * k` is [1, 1]: constant.
 * With k in [97, 112] it is [4850, 5600], and the comparison is [0, 1]. Most operations are monotonic in each operand, even after rounding,
 * so their bounds are their values at the operands' bounds.
 */
#include "spiralk/constancy.h"

#include <string.h>

#include "spiralk/operate.h"

/*
 * If a node reads a field of the candidate, its bounds say nothing about its values, and only whether they differ counts: if not, the node
 * is the same function of the fields for all requests. A constant `keep` is NaN at both ends, which counts as not varying.
 */
typedef struct range {
    double low, high;
    int reads_field;
} range;

static const range any = {.low = -DBL_MAX, .high = DBL_MAX}, either = {.low = 0, .high = 1};

static range constant(double value) { return (range){.low = value, .high = value}; }
static int varies(range values) { return values.low < values.high; }
static int is_known(range values) { return !values.reads_field && !varies(values); }
static int is_false(range values) { return is_known(values) && values.low == 0; }
static int is_true(range values) { return !values.reads_field && (values.low > 0 || values.high < 0); }

static range truth_of(range values) {
    if (values.reads_field) return values;
    return is_true(values) || is_false(values) ? constant(is_true(values)) : either;
}

/* The bounds of an operation that is monotonic in each operand while the others are fixed. */
static range at_corners(int32_t operation, range a, range b, range c) {
    const int varying = varies(a) | varies(b) << 1 | varies(c) << 2;
    int64_t work = 0;
    range result = constant(st_operate(operation, a.low, b.low, c.low, &work));
    for (int corner = varying; corner != 0; corner = (corner - 1) & varying) {
        const double x = corner & 1 ? a.high : a.low;
        const double y = corner & 2 ? b.high : b.low;
        const double value = st_operate(operation, x, y, corner & 4 ? c.high : c.low, &work);
        result.low = fmin(result.low, value);
        result.high = fmax(result.high, value);
    }
    return result;
}

/* A remainder rises with its dividend, until that reaches the next multiple of the divisor. */
static range remainder_of(range a, range b) {
    const double largest = fmax(fabs(b.low), fabs(b.high));
    int64_t work = 0;
    if (!varies(b) && a.low >= 0 && a.high - a.low < largest) {
        const range rising = {.low = st_remainder(a.low, b.low, &work), .high = st_remainder(a.high, b.low, &work)};
        if (varies(rising)) return rising;
    }
    return (range){.low = a.low >= 0 ? 0 : -largest, .high = largest};
}

static range either_of(range one, range other) {
    if (isnan(one.low) || isnan(other.low)) return isnan(one.low) && isnan(other.low) ? one : any;
    return (range){.low = fmin(one.low, other.low), .high = fmax(one.high, other.high)};
}

/* An operation on operands that read no field, of which at least one varies. */
static range of_varying(int32_t operation, range a, range b, range c) {
    const range none = constant(0);
    switch (operation) {
        case ST_OP_EQUAL:
        case ST_OP_UNEQUAL: return a.low <= b.high && b.low <= a.high ? either : constant(operation == ST_OP_UNEQUAL);
        case ST_OP_BAND:
            return at_corners(ST_OP_AND, at_corners(ST_OP_GREATER_EQUAL, a, b, none), at_corners(ST_OP_LESS_EQUAL, a, c, none), none);
        case ST_OP_DIVIDE: return is_true(b) || is_false(b) ? at_corners(operation, a, b, none) : any;
        case ST_OP_LOG2: return a.low > 0 || a.high <= 0 ? at_corners(operation, a, none, none) : any;
        case ST_OP_REMAINDER: return remainder_of(a, b);
        case ST_OP_SELECT: return either_of(b, c);
        case ST_OP_KEPT:
            if (varies(a)) return any; /* it may be `keep` for some requests */
            return isnan(a.low) ? b : a;
        case ST_OP_OR:
        case ST_OP_AND:
        case ST_OP_NOT:
        case ST_OP_LESS:
        case ST_OP_LESS_EQUAL:
        case ST_OP_GREATER:
        case ST_OP_GREATER_EQUAL:
        case ST_OP_ADD:
        case ST_OP_SUBTRACT:
        case ST_OP_MULTIPLY:
        case ST_OP_NEGATE:
        case ST_OP_MIN:
        case ST_OP_MAX:
        case ST_OP_CLAMP:
        case ST_OP_FLOOR:
        case ST_OP_CEIL: return at_corners(operation, a, b, c);
        default: return any;
    }
}

static range of_operation(const st_node *node, const range *ranges) {
    const int32_t operation = node->operation, operands = st_operands(operation);
    range a = ranges[node->a];
    range b = operands > 1 ? ranges[node->b] : constant(0);
    const range c = operands > 2 ? ranges[node->c] : constant(0);
    const int is_connective = operation == ST_OP_AND || operation == ST_OP_OR;
    if (is_connective || operation == ST_OP_NOT || operation == ST_OP_SELECT) a = truth_of(a);
    if (is_connective) b = truth_of(b);

    if (operation == ST_OP_AND && (is_false(a) || is_false(b))) return constant(0);
    if (operation == ST_OP_OR && (is_true(a) || is_true(b))) return constant(1);
    if (operation == ST_OP_SELECT && is_known(a)) return is_true(a) ? b : c;

    const int has_varying = varies(a) || varies(b) || varies(c);
    if (a.reads_field || b.reads_field || c.reads_field) return (range){.low = 0, .high = has_varying, .reads_field = 1};
    return has_varying ? of_varying(operation, a, b, c) : at_corners(operation, a, b, c);
}

static range of_node(const st_spiralk *program, const st_node *node, const char *device, const range *ranges) {
    switch (node->operation) {
        case ST_OP_NUMBER: return constant(program->numbers[node->a]);
        case ST_OP_DEVICE: return constant(strncmp(device, program->keys + node->a, (size_t)node->b) == 0);
        case ST_OP_FIELD: return (range){.reads_field = 1};
        default: return of_operation(node, ranges);
    }
}

static int is_constant_statement(const st_statement *statement, const range *ranges) {
    if (statement->kind == ST_STATEMENT_HARD) return !varies(ranges[statement->value]);
    const range condition = truth_of(ranges[statement->condition]);
    if (is_false(condition)) return 1;
    if (varies(condition) || varies(ranges[statement->weight])) return 0;
    return statement->kind == ST_STATEMENT_PENALTY || !varies(ranges[statement->value]);
}

size_t st_constancy_bytes(const st_spiralk *program) { return (size_t)program->node_count * sizeof(range); }

int st_program_is_constant(const st_spiralk *program, const st_spiralk_facts *low, const st_spiralk_facts *high, void *workspace) {
    range *ranges = workspace;
    double lows[ST_FACTS], highs[ST_FACTS];
    st_facts_read(low, lows);
    st_facts_read(high, highs);
    for (int32_t i = 0; i < ST_FACTS; i++) ranges[i] = (range){.low = lows[i], .high = highs[i]};
    for (int32_t i = ST_FACTS; i < program->node_count; i++) ranges[i] = of_node(program, &program->nodes[i], low->device, ranges);

    for (int32_t i = 0; i < program->statement_count; i++)
        if (!is_constant_statement(&program->statements[i], ranges)) return 0;
    return 1;
}
