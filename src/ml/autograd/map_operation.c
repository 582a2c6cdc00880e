/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* map_operation.c - elementwise operators on the tape: type promotion, broadcasting, in-place forms, and the fused backward pass. */
#include <string.h>

#include "autograd/primitive_support.h"
#include "base/fp_env.h"
#include "rank/element_number.h"

/* ---- promotion ---- */

static int is_number_dtype(st_dtype dtype) { return dtype == ST_BOOL || dtype == ST_I64 || dtype == ST_F64 || dtype == ST_C128; }

st_dtype st_result_type(int32_t count, const st_operand *operands, st_dtype default_float) {
    st_dtype with_axes = 0, without_axes = 0, numbers = 0;
    if (operands == NULL || !st_is_float(default_float)) return 0;
    for (int32_t i = 0; i < count; i++) {
        const st_value *value = operands[i].value;
        const st_dtype dtype = operands[i].dtype;
        if (value != NULL) {
            st_dtype *group = value->tensor.axes > 0 ? &with_axes : &without_axes;
            *group = st_promote_types(*group, value->tensor.dtype);
        } else if (is_number_dtype(dtype)) {
            numbers = st_promote_types(numbers, dtype == ST_F64    ? default_float
                                                : dtype == ST_C128 ? st_promote_types(default_float, ST_C64)
                                                                   : dtype);
        } else {
            return 0;
        }
    }
    return st_promote_weak(with_axes, st_promote_weak(without_axes, numbers));
}

/* ---- plans ---- */

/* A call with the memory that it points to. */
typedef struct plan {
    st_map_call call;
    st_dtype common, result; /* of the operands after promotion, and of the result */
    int64_t shape[ST_TENSOR_AXES];
    st_ndarray arrays[ST_KERNEL_OPERANDS];
    union {
        int64_t integer;
        double parts[2];
    } numbers[ST_MAP_OPERANDS];
} plan;

static int returns_bool(int32_t op) { return st_map_entries[op].class_of >= ST_CLASS_TEST; }

static void describe_operand(plan *p, int32_t i, const st_operand *operand) {
    st_ndarray *array = &p->arrays[i];
    p->call.operands[i] = array;
    if (operand->value != NULL) {
        st_strided_of(operand->value, array);
    } else if (operand->dtype == ST_F64 || operand->dtype == ST_C128) {
        p->numbers[i].parts[0] = operand->real;
        p->numbers[i].parts[1] = operand->imag;
        st_strided_contiguous(array, p->numbers[i].parts, operand->dtype, 0, NULL);
    } else {
        p->numbers[i].integer = operand->dtype == ST_BOOL ? operand->integer != 0 : operand->integer;
        st_strided_contiguous(array, &p->numbers[i].integer, ST_I64, 0, NULL);
    }
    /* Conditions are tested in their own dtype. Comparisons round both sides alike, so that a float16 0.1 equals the number 0.1. */
    const int is_condition = st_map_entries[p->call.op].class_of == ST_CLASS_LOGICAL || (p->call.op == ST_MAP_WHERE && i == 0);
    const int is_rounded = returns_bool(p->call.op) && p->common != p->call.type && p->common != ST_BOOL;
    p->call.through[i] = is_condition ? (array->dtype == p->call.type ? 0 : ST_BOOL) : is_rounded ? p->common : 0;
}

/* Replaces an operator by an equivalent one that is faster or, for bool, correct. */
static int32_t specialize(int32_t op, const st_operand *operands, st_dtype common) {
    /* The four bitwise operators are listed in the same order as the logical ones. */
    if (common == ST_BOOL && op >= ST_MAP_BITWISE_NOT && op <= ST_MAP_BITWISE_XOR) return op - ST_MAP_BITWISE_NOT + ST_MAP_LOGICAL_NOT;
    if (op != ST_MAP_POW || operands[1].value != NULL || operands[1].dtype == ST_C128) return op;
    const double power = operands[1].dtype == ST_F64 ? operands[1].real : (double)operands[1].integer;
    if (power == 2 || power == 3) return power == 2 ? ST_MAP_SQUARE : ST_MAP_CUBE;
    if (!st_has_gradient(common)) return op;
    return power == 0.5 ? ST_MAP_SQRT : power == -0.5 ? ST_MAP_RSQRT : power == -1 ? ST_MAP_RECIPROCAL : op;
}

/* Fills in all but the call's `out`. Returns 0 after storing an error. */
static int make_plan(st_tape *tape, const char *name, int32_t op, const st_operand *operands, st_dtype default_float, plan *p) {
    const st_map_class class_of = st_map_entries[op].class_of;
    const int32_t skipped = op == ST_MAP_WHERE;
    if (default_float == 0) default_float = tape->options.dtype;
    st_dtype common = st_result_type(st_map_entries[op].operands - skipped, operands + skipped, default_float);
    if (class_of >= ST_CLASS_REAL && class_of <= ST_CLASS_PERIODIC && !st_has_gradient(common)) common = default_float;
    if (class_of == ST_CLASS_LOGICAL) common = ST_BOOL;
    op = specialize(op, operands, common);
    p->common = common;
    p->result = returns_bool(op) ? ST_BOOL : common;
    p->call = (st_map_call){.op = op, .derivative = ST_FORWARD, .type = st_compute_type(common), .shape = p->shape};

    /* The neighbor of a half in f32 would round back to the half itself. */
    if (st_typed_kernels_for(ST_ISA_PORTABLE, p->call.type)->map[op] == NULL || (op != ST_MAP_COPY && st_is_storage_only(common)) ||
        (op == ST_MAP_NEXTAFTER && common != p->call.type)) {
        st_tape_set_error(tape, name, ST_E_ARGUMENT, "dtype %s is not supported; convert the operands", st_tensor_dtype_name(common));
        return 0;
    }
    for (int32_t i = 0; i < st_map_entries[op].operands; i++) {
        describe_operand(p, i, &operands[i]);
        if (!st_broadcast_shapes(&p->call.axes, p->shape, p->arrays[i].axes, p->arrays[i].shape)) {
            st_broadcast_error(tape, name, p->call.axes, p->shape, &p->arrays[i]);
            return 0;
        }
    }
    return 1;
}

static void run_plan(const st_tape *tape, plan *p, const st_ndarray *out) {
    st_map_call call = p->call;
    call.out = out;
    if (call.op == ST_MAP_COPY)
        st_strided_copy(st_tape_workers(tape), &p->arrays[0], out);
    else
        st_strided_map(st_tape_workers(tape), &call);
}

static int run_plan_on_device(st_tape *tape, const char *name, const plan *p, const st_ndarray *out) {
    return p->call.op == ST_MAP_COPY ? st_device_copy(tape, name, &p->arrays[0], out, 0) : st_device_map(tape, name, &p->call, out, 0);
}

/* ---- recording ---- */

static void save_for_backward(st_value *result, const plan *p, const st_operand *operands) {
    uint32_t reads = 0;
    result->params.map.op = p->call.op;
    result->params.map.common = p->common;
    for (int32_t i = 0; i < st_map_entries[p->call.op].operands; i++) {
        const st_operand *operand = &operands[i];
        if (operand->value != NULL) {
            if (operand->value->wants_gradient) reads |= st_map_reads(p->call.op, i);
            continue;
        }
        result->params.map.real[i] = p->arrays[i].dtype == ST_I64 ? (double)p->numbers[i].integer : operand->real;
        if (operand->dtype == ST_C128) result->params.map.imag[i] = operand->imag;
    }
    result->reads = ST_READS_SOME | (reads >> ST_OPERAND_Y & 1 ? ST_READS_RESULT : 0);
    for (int32_t i = 0; i < ST_MAP_OPERANDS; i++) result->reads |= reads >> i & 1 ? ST_READS_INPUT(i) : 0;
}

st_operand st_saved_operand(const st_value *y, int32_t operand) {
    st_operand saved = {.value = operand < y->input_count ? y->inputs[operand] : NULL,
                        .real = y->params.map.real[operand],
                        .imag = y->params.map.imag[operand]};
    saved.dtype = saved.imag != 0 ? ST_C128 : ST_F64;
    return saved;
}

st_value *st_map_as(st_tape *tape, const st_operation *operation, int32_t op, const st_operand *operands, st_dtype default_float,
                    st_dtype dtype) {
    plan p;
    st_ndarray out;
    st_value *inputs[ST_MAP_OPERANDS];
    if (!make_plan(tape, operation->name, op, operands, default_float, &p)) return st_error_value(tape);
    const int32_t count = st_map_entries[p.call.op].operands;
    for (int32_t i = 0; i < count; i++) inputs[i] = operands[i].value;
    st_value *result = st_record_typed(tape, operation, count, inputs, dtype != 0 ? dtype : p.result, p.call.axes, p.shape);
    if (st_is_error_value(result)) return result;
    if (result->wants_gradient) save_for_backward(result, &p, operands);
    st_block_like(result, result->tensor.elements, &out);
    if (result->device != NULL && run_plan_on_device(tape, operation->name, &p, &out)) return st_result_or_error(result);
    run_plan(tape, &p, &out);
    return st_finish(result);
}

/* Adding a constant, such as noise, changes no gradient. */
static int32_t map_passes_to(const st_value *value) {
    if (value->params.map.op != ST_MAP_ADD) return -1;
    const int tracks_second = value->input_count > 1 && st_tracks(value, 1);
    if (st_tracks(value, 0) == tracks_second) return -1;
    const st_value *term = value->inputs[tracks_second];
    return term->tensor.dtype == value->tensor.dtype && st_same_shape(term, value) ? tracks_second : -1;
}

#define OPERATION(NAME, ...)                                                                                                               \
    {.name = st_map_entries[ST_MAP_##NAME].name, .back = st_map_back, .rule = st_map_rule, .is_placed = 1, .passes_to = map_passes_to},
static const st_operation operations[] = {ST_ELEMENTWISE_LIST(OPERATION)};

/* Validates the arguments of a public call. `out` may be NULL. */
static int check_call(st_tape *tape, int32_t op, int32_t count, const st_operand *operands, st_dtype default_float, st_value *out) {
    if (op < 0 || op >= ST_MAP_COUNT)
        return st_tape_set_error(tape, "map", ST_E_ARGUMENT, "op is %d; use one of the ST_MAP_* constants", op), 0;
    const char *name = operations[op].name;
    const int32_t expected = st_map_entries[op].operands;
    if (operands == NULL || count != expected)
        return st_tape_set_error(tape, name, ST_E_ARGUMENT, "expected %d operands, got %d", expected, operands == NULL ? 0 : count), 0;
    if (default_float != 0 && !st_is_float(default_float))
        return st_tape_set_error(tape, name, ST_E_ARGUMENT, "default_float is %d; use a float dtype or 0", default_float), 0;

    st_value *inputs[ST_MAP_OPERANDS + 1], *unused;
    st_tape *own = NULL;
    int has_values = out != NULL;
    for (int32_t i = 0; i < count; i++) {
        inputs[i] = operands[i].value;
        has_values |= inputs[i] != NULL && inputs[i]->tape != NULL;
        if (inputs[i] == NULL && !is_number_dtype(operands[i].dtype))
            st_tape_set_error(tape, name, ST_E_ARGUMENT, "operand %d needs a value, or the dtype ST_BOOL, ST_I64, ST_F64 or ST_C128", i);
    }
    inputs[count] = out;
    if (has_values && st_inputs_placed(name, 0, count + 1, inputs, &own, &unused) && out != NULL)
        st_check_target(tape, name, out, count, inputs);
    if (own != NULL && own->graph != tape->graph) st_tape_set_error(tape, name, ST_E_ARGUMENT, "the operands are on another tape");
    return !st_tape_failed(tape);
}

st_value *st_value_map(st_tape *tape, int32_t op, int32_t count, const st_operand *operands, st_dtype default_float) {
    ST_PLAIN_FLOATS;
    if (tape == NULL) return st_fail(ST_E_ARGUMENT, "map: tape is NULL; create one with st_tape_create"), NULL;
    if (!check_call(tape, op, count, operands, default_float, NULL)) return st_error_value(tape);
    return st_map_as(tape, &operations[op], op, operands, default_float, 0);
}

/* ---- in place ---- */

/* Whether the result must be rounded to its own dtype before it is converted to that of `out`. */
static int rounds_twice(const plan *p, const st_ndarray *out) {
    const int is_exact = p->call.op == ST_MAP_COPY || p->result == p->call.type || returns_bool(p->call.op);
    return !is_exact && p->result != out->dtype;
}

/* Whether writing straight to `out` could overwrite operands before they are read, or skip the rounding to the result's dtype. */
static int needs_temporary(const plan *p, const st_ndarray *out) {
    if (rounds_twice(p, out)) return 1;
    if (st_strided_may_repeat(out)) return 1;
    for (int32_t i = 0; i < st_map_entries[p->call.op].operands; i++)
        if (!st_strided_is_same(&p->arrays[i], out) && st_strided_may_overlap(&p->arrays[i], out)) return 1;
    return 0;
}

/* Returns 0 if the host has to write. A device handles overlapping operands by itself. */
static int write_on_device(st_tape *tape, const char *name, const plan *p, const st_ndarray *out) {
    if (!rounds_twice(p, out) && !st_strided_may_repeat(out)) return run_plan_on_device(tape, name, p, out);
    const st_ndarray *const *in = p->call.operands;
    return !st_arrays_fall_back(tape, name, ST_MAP_OPERANDS + 1, (const st_ndarray *[]){in[0], in[1], in[2], in[3], out}, 0);
}

static void write_plan(st_tape *tape, const char *name, plan *p, st_value *target) {
    st_ndarray out, temporary;
    st_strided_of(target, &out);
    for (int32_t i = 0; i < st_map_entries[p->call.op].operands; i++)
        if (!st_broadcasts_to(tape, name, &p->arrays[i], out.axes, out.shape)) return;
    if (st_count_of(target) == 0 || (p->call.op == ST_MAP_COPY && st_strided_is_same(&p->arrays[0], &out))) return;
    p->call.axes = out.axes;
    memcpy(p->shape, out.shape, (size_t)out.axes * sizeof *out.shape);
    if (out.device != NULL && write_on_device(tape, name, p, &out)) {
        if (st_tape_failed(tape)) return;
    } else if (needs_temporary(p, &out)) {
        const st_dtype dtype = p->call.op == ST_MAP_COPY ? out.dtype : p->result;
        void *memory = st_tape_alloc(tape, name, st_count_of(target) * (size_t)st_tensor_dtype_size(dtype));
        if (memory == NULL) return;
        st_strided_contiguous(&temporary, memory, dtype, out.axes, out.shape);
        run_plan(tape, p, &temporary);
        st_strided_copy(st_tape_workers(tape), &temporary, &out);
        st_tape_free(tape, memory);
    } else {
        run_plan(tape, p, &out);
    }
    st_value_changed(target);
}

st_status st_value_map_into(st_value *out, int32_t op, int32_t count, const st_operand *operands, st_dtype default_float) {
    ST_PLAIN_FLOATS;
    if (out == NULL || out->tape == NULL) return st_fail(ST_E_ARGUMENT, "map: out must be a value on a tape");
    st_tape *tape = out->tape;
    plan p;
    if (!check_call(tape, op, count, operands, default_float, out) ||
        !make_plan(tape, operations[op].name, op, operands, default_float, &p))
        return st_tape_status(tape);
    if (op != ST_MAP_COPY && st_category_of(p.result) > st_category_of(out->tensor.dtype))
        st_tape_set_error(tape, operations[op].name, ST_E_ARGUMENT, "a result of %s cannot be stored in %s; convert the destination first",
                          st_tensor_dtype_name(p.result), st_tensor_dtype_name(out->tensor.dtype));
    else
        write_plan(tape, operations[op].name, &p, out);
    return st_tape_status(tape);
}

/* ---- the backward pass ---- */

st_value *st_fixed_operand_error(st_value *y, int32_t operand) {
    return st_tape_set_error(y->tape, y->operation->name, ST_E_UNSUPPORTED, "operand %d has no gradient; detach it", operand);
}

static void back_to_operand(st_value *value, int32_t input) {
    plan p;
    const int32_t op = value->params.map.op;
    const uint32_t reads = st_map_reads(op, input);
    if (reads & ST_READS_FIXED) {
        st_fixed_operand_error(value, input);
        return;
    }
    p.common = value->params.map.common;
    p.call = (st_map_call){
        .op = op, .derivative = input, .type = st_compute_type(p.common), .axes = value->tensor.axes, .shape = value->tensor.shape};
    for (int32_t i = 0; i < ST_MAP_OPERANDS; i++) {
        if (!(reads >> i & 1)) continue;
        const st_operand operand = st_saved_operand(value, i);
        describe_operand(&p, i, &operand);
    }
    st_strided_of(value, &p.arrays[ST_OPERAND_Y]);
    st_block_like(value, value->gradient.elements, &p.arrays[ST_OPERAND_G]);
    for (int32_t i = ST_OPERAND_Y; i <= ST_OPERAND_G; i++) p.call.operands[i] = reads >> i & 1 ? &p.arrays[i] : NULL;
    st_map_gradient(value, input, &p.call);
}

/* Whether an input's gradient is exactly the result's, so that it can take over that memory. */
static int inherits_gradient(const st_value *value, int32_t input) {
    const st_value *x = value->inputs[input];
    for (int32_t i = input + 1; i < value->input_count; i++)
        if (value->inputs[i] == x) return 0;
    return x->tensor.dtype == value->tensor.dtype && st_count_of(x) == st_count_of(value) &&
           st_map_reads(value->params.map.op, input) == 1u << ST_OPERAND_G;
}

void st_map_back(st_value *value) {
    st_value *heir = NULL;
    for (int32_t i = 0; i < value->input_count; i++) {
        if (value->inputs[i] == NULL || !value->inputs[i]->wants_gradient) continue;
        if (heir == NULL && inherits_gradient(value, i))
            heir = value->inputs[i];
        else
            back_to_operand(value, i);
    }
    if (heir != NULL) st_gradient_pass(value, heir);
}
