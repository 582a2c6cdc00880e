/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * complex_pairs.c - see complex_pairs.h.
 *
 * A complex operator is a real map. Its operands are the parts of two numbers, a + bi and c + di. Its result has a last axis of size 2,
 * along which the operand e is 0 and 1, and says which part to compute:
 *
 *     product    pick(e == K(0), a * c - b * d, a * d + b * c)
 *
 * So one call of the accelerator writes both parts. That call copies operands that share the result's buffer, so an in-place operator
 * never reads a part that it has overwritten. Longer expressions keep their intermediate results in scratch arrays.
 */
#include "autograd/device/complex_pairs.h"

#include <float.h>
#include <math.h>

#include "autograd/primitive_support.h"

/* ---- layouts ---- */

/* The two parts of a complex operand. Each is a real array or a scalar. */
typedef struct complex_parts {
    st_accel_array real, imaginary;
} complex_parts;

/* Returns an f32 view of the real parts of a c64 array, in which real and imaginary parts alternate. */
static st_accel_array real_part_of(st_accel_array array) {
    array.dtype = ST_F32;
    array.offset *= 2;
    for (int32_t axis = 0; axis < array.axes; axis++) array.strides[axis] *= 2;
    return array;
}

static complex_parts parts_of(st_accel_array array) {
    if (array.dtype != ST_C64) return (complex_parts){array, st_accel_real(0)};

    complex_parts parts = {real_part_of(array), real_part_of(array)};
    parts.imaginary.offset++;
    return parts;
}

st_accel_array st_task_pairs(st_task *task, st_accel_array array) {
    st_accel_array pairs = st_task_unsqueeze(task, real_part_of(array), 0);
    if (task->status != ST_OK) return pairs;

    pairs.shape[pairs.axes - 1] = 2;
    pairs.strides[pairs.axes - 1] = 1;
    return pairs;
}

st_ndarray st_flat_pairs(const st_ndarray *array) {
    st_ndarray flat = *array;
    if (array->dtype != ST_C64) return flat;

    flat.dtype = ST_F32;
    flat.axes = 0;
    st_strided_append_axis(&flat, 2 * st_strided_count(array), 1);
    return flat;
}

/* Returns the parts of an array of any dtype. A single complex element on the host is passed as two scalars, without an upload. */
static complex_parts read_parts(st_task *task, const st_ndarray *array) {
    if (!st_is_complex_dtype(array->dtype) || st_strided_count(array) != 1 || !st_is_on_host(array))
        return parts_of(st_task_operand(task, array));

    const st_dtype part = st_real_dtype(array->dtype);
    const double real = st_load_number(part, array->data);
    const double imaginary = st_load_number(part, array->data + st_tensor_dtype_size(part));
    return (complex_parts){st_accel_real(real), st_accel_real(imaginary)};
}

/* ---- expressions ---- */

#define BY_PARTS(REAL, IMAGINARY) "pick(e == K(0), " REAL ", " IMAGINARY ")"

static const char COPY[] = BY_PARTS("a", "b");
static const char NEGATIVE[] = BY_PARTS("-a", "-b");
static const char CONJUGATE[] = BY_PARTS("a", "-b");
static const char SUM[] = BY_PARTS("a + c", "b + d");
static const char DIFFERENCE[] = BY_PARTS("a - c", "b - d");
static const char PRODUCT[] = BY_PARTS("a * c - b * d", "a * d + b * c");
static const char QUOTIENT[] = "complex_quotient(a, b, c, d, e == K(0))";
static const char EXPONENTIAL[] = "complex_exp(a, b, e == K(0))";
static const char CHOICE[] = "pick(f != K(0), " BY_PARTS("a", "b") ", " BY_PARTS("c", "d") ")";
static const char EQUAL[] = BY_PARTS("truth((a == c) & (b == d))", "K(0)");
static const char UNEQUAL[] = BY_PARTS("truth((a != c) | (b != d))", "K(0)");

/* The gradient of an operand is that of the result, a + bi, times the conjugate of the derivative. */
static const char TIMES_CONJUGATE[] = BY_PARTS("a * c + b * d", "b * c - a * d");
static const char MINUS_TIMES_CONJUGATE[] = BY_PARTS("-(a * c + b * d)", "a * d - b * c");
static const char TWICE_TIMES_CONJUGATE[] = "K(2) * " BY_PARTS("a * c + b * d", "b * c - a * d");
static const char OVER_CONJUGATE[] = "complex_quotient(a, b, c, -d, e == K(0))";

typedef struct expression {
    const char *formula;
    const complex_parts *first, *second; /* a + bi, and c + di or NULL */
    const st_accel_array *condition;     /* f, or NULL */
} expression;

static const complex_parts ZERO = {{.dtype = ST_F64}, {.dtype = ST_F64}};
static const complex_parts ONE = {{.dtype = ST_F64, .real = 1}, {.dtype = ST_F64}};

static expression unary(const char *formula, const complex_parts *operand) { return (expression){.formula = formula, .first = operand}; }

static expression binary(const char *formula, const complex_parts *first, const complex_parts *second) {
    return (expression){.formula = formula, .first = first, .second = second};
}

static expression choice(const complex_parts *condition, const complex_parts *if_true, const complex_parts *if_false) {
    return (expression){.formula = CHOICE, .first = if_true, .second = if_false, .condition = &condition->real};
}

/* out (+)= the expression, or only its real part if `out` is real. */
static void evaluate(st_task *task, expression value, st_accel_array out, int add) {
    /* The positions of the formula's operands c, d, e and f. */
    enum { SECOND_REAL = 2, SECOND_IMAGINARY = 3, SELECTOR = 4, CONDITION = 5 };
    const int has_pairs = out.dtype == ST_C64;
    const st_accel_array *operands[ST_ACCEL_OPERANDS] = {&value.first->real, &value.first->imaginary, [CONDITION] = value.condition};
    if (value.second != NULL) {
        operands[SECOND_REAL] = &value.second->real;
        operands[SECOND_IMAGINARY] = &value.second->imaginary;
    }

    /* Give each operand a last axis of size 1, so that it is broadcast to both parts of the result. */
    st_accel_array widened[ST_ACCEL_OPERANDS];
    for (int32_t i = 0; i < ST_ACCEL_OPERANDS && has_pairs; i++) {
        if (operands[i] == NULL) continue;
        widened[i] = st_task_unsqueeze(task, *operands[i], 0);
        operands[i] = &widened[i];
    }

    /* An i64 array without a buffer is a ramp, here 0, 1. For a real result, the selector is always 0. */
    const st_accel_array selector = has_pairs ? st_accel_contiguous(NULL, ST_I64, 1, (const int64_t[]){2}) : st_accel_real(0);
    const st_accel_array target = has_pairs ? st_task_pairs(task, out) : out;
    operands[SELECTOR] = &selector;
    st_task_map(task, value.formula, operands, &target, add);
}

/* Evaluates an expression of two operands into a scratch array. */
static complex_parts intermediate(st_task *task, const char *formula, const complex_parts *first, const complex_parts *second) {
    st_accel_array like = first->real;
    st_broadcast_shapes(&like.axes, like.shape, second->real.axes, second->real.shape);

    const st_accel_array scratch = st_task_scratch(task, ST_C64, like.axes, like.shape);
    evaluate(task, binary(formula, first, second), scratch, 0);
    return parts_of(scratch);
}

/* ---- copies ---- */

void st_task_complex_copy(st_task *task, const st_ndarray *from, const st_ndarray *to, int add) {
    /* Between two complex arrays, this is a plain copy of floats. */
    if (from->dtype == ST_C64 && to->dtype == ST_C64 && st_strided_count(from) > 1) {
        const st_accel_array source = st_task_pairs(task, st_task_read(task, from));
        const st_accel_array target = st_task_pairs(task, st_task_write(task, to, add));
        st_task_copy(task, &source, &target, add);
        return;
    }

    const complex_parts source = read_parts(task, from);
    const st_accel_array target = st_task_write(task, to, add);
    if (to->dtype == ST_C64)
        evaluate(task, unary(COPY, &source), target, add);
    else if (to->dtype == ST_BOOL)
        evaluate(task, binary(UNEQUAL, &source, &ZERO), target, add);
    else
        st_task_copy(task, &source.real, &target, add);
}

/* ---- elementwise operators ---- */

/*
 * These two return the last expression of an operator, or of an operand's gradient, after evaluating any earlier ones into *scratch. `x`
 * has the operands of st_map_call.
 */

static expression forward(st_task *task, int32_t op, const complex_parts *x, complex_parts *scratch) {
    switch (op) {
        case ST_MAP_NEG: return unary(NEGATIVE, &x[0]);
        case ST_MAP_CONJ: return unary(CONJUGATE, &x[0]);
        case ST_MAP_ADD: return binary(SUM, &x[0], &x[1]);
        case ST_MAP_SUB: return binary(DIFFERENCE, &x[0], &x[1]);
        case ST_MAP_MUL: return binary(PRODUCT, &x[0], &x[1]);
        case ST_MAP_DIV: return binary(QUOTIENT, &x[0], &x[1]);
        case ST_MAP_SQUARE: return binary(PRODUCT, &x[0], &x[0]);
        case ST_MAP_RECIPROCAL: return binary(QUOTIENT, &ONE, &x[0]);
        case ST_MAP_EXP: return unary(EXPONENTIAL, &x[0]);
        case ST_MAP_WHERE: return choice(&x[0], &x[1], &x[2]);
        case ST_MAP_EQ: return binary(EQUAL, &x[0], &x[1]);
        case ST_MAP_NE: return binary(UNEQUAL, &x[0], &x[1]);
        case ST_MAP_ADD_SCALED: *scratch = intermediate(task, PRODUCT, &x[1], &x[2]); return binary(SUM, &x[0], scratch);
        default: return unary(COPY, &x[0]);
    }
}

static expression backward(st_task *task, int32_t op, int32_t input, const complex_parts *x, complex_parts *scratch) {
    const complex_parts *result = &x[ST_OPERAND_Y];
    const complex_parts *gradient = &x[ST_OPERAND_G];

    /* If a derivative reads only the incoming gradient, it is that gradient itself. */
    if (st_map_reads(op, input) == 1u << ST_OPERAND_G) return unary(COPY, gradient);

    switch (op) {
        case ST_MAP_CONJ: return unary(CONJUGATE, gradient);
        case ST_MAP_MUL: return binary(TIMES_CONJUGATE, gradient, &x[1 - input]);
        case ST_MAP_ADD_SCALED: return binary(TIMES_CONJUGATE, gradient, &x[3 - input]); /* the other factor of x[1] * x[2] */
        case ST_MAP_SQUARE: return binary(TWICE_TIMES_CONJUGATE, gradient, &x[0]);
        case ST_MAP_EXP: return binary(TIMES_CONJUGATE, gradient, result);
        case ST_MAP_WHERE:
            if (input == 1) return choice(&x[0], gradient, &ZERO);
            return choice(&x[0], &ZERO, gradient);
        case ST_MAP_RECIPROCAL: /* the square of the result could overflow where the gradient does not */
            *scratch = intermediate(task, TIMES_CONJUGATE, gradient, result);
            return binary(MINUS_TIMES_CONJUGATE, scratch, result);
        case ST_MAP_DIV:
            if (input == 0) return binary(OVER_CONJUGATE, gradient, &x[1]);
            *scratch = intermediate(task, QUOTIENT, &x[0], &x[1]);
            *scratch = intermediate(task, MINUS_TIMES_CONJUGATE, gradient, scratch);
            return binary(OVER_CONJUGATE, scratch, &x[1]);
        default: return unary(NEGATIVE, gradient); /* ST_MAP_NEG, and the second operand of ST_MAP_SUB */
    }
}

static int has_formula(const st_map_call *call) {
    switch (call->op) {
        case ST_MAP_COPY:
        case ST_MAP_NEG:
        case ST_MAP_CONJ:
        case ST_MAP_ADD:
        case ST_MAP_SUB:
        case ST_MAP_MUL:
        case ST_MAP_DIV:
        case ST_MAP_ADD_SCALED:
        case ST_MAP_SQUARE:
        case ST_MAP_RECIPROCAL:
        case ST_MAP_EXP: return 1;
        case ST_MAP_WHERE: return call->derivative != 0 && !st_is_complex_dtype(call->operands[0]->dtype);
        case ST_MAP_EQ:
        case ST_MAP_NE: return call->through[0] == ST_C64; /* otherwise they are compared as complex128 */
        default: return 0;
    }
}

/* Whether an operand may be rounded to float32. The host multiplies by a number such as 1e-60 without rounding it first. */
static int fits_float32(const st_ndarray *operand) {
    if (st_real_dtype(operand->dtype) != ST_F64) return 1;
    if (operand->device != NULL || operand->axes > 0) return 0;

    const double imaginary = operand->dtype == ST_C128 ? st_load_number(ST_F64, operand->data + sizeof(double)) : 0;
    const double size = fmax(fabs(st_load_number(ST_F64, operand->data)), fabs(imaginary));
    return size == 0 || !isfinite(size) || (size >= (double)FLT_MIN && size <= (double)FLT_MAX);
}

void st_task_complex_map(st_task *task, const st_map_call *call, const st_ndarray *out, int add) {
    int is_supported = has_formula(call);
    for (int32_t i = 0; i < ST_KERNEL_OPERANDS; i++) is_supported &= call->operands[i] == NULL || fits_float32(call->operands[i]);
    if (!is_supported) task->status = ST_E_UNSUPPORTED;
    if (task->status != ST_OK) return;

    complex_parts operands[ST_KERNEL_OPERANDS], scratch;
    for (int32_t i = 0; i < ST_KERNEL_OPERANDS; i++) operands[i] = call->operands[i] != NULL ? read_parts(task, call->operands[i]) : ZERO;
    const st_accel_array target = st_task_write(task, out, add);

    const expression last = call->derivative == ST_FORWARD ? forward(task, call->op, operands, &scratch)
                                                           : backward(task, call->op, call->derivative, operands, &scratch);
    evaluate(task, last, target, add);
}
