/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cast_operation.c - casts between an f32 tape and an f64 tape.
 *
 * Joined tapes share one clock, so a backward pass orders the values of both as if they were on one.
 */
#include "autograd/higher_order.h"
#include "base/fp_env.h"
#include "spiraltorch/shared_values.h"

st_status st_tape_join(st_tape *a, st_tape *b) {
    if (a == NULL || b == NULL || a->graph == b->graph || a->graph->peer != NULL || b->graph->peer != NULL)
        return st_fail(ST_E_ARGUMENT, "joining needs two tapes, neither of them already joined");
    if (!a->options.held || !b->options.held || !a->options.any || !b->options.any)
        return st_fail(ST_E_ARGUMENT, "joined tapes must have the options `held` and `any`");
    if (a->resources != b->resources) return st_fail(ST_E_ARGUMENT, "joined tapes must have the same context");
    if (a->graph->is_shared || b->graph->is_shared) return st_fail(ST_E_ARGUMENT, "a shared tape cannot be joined; it takes both dtypes");
    if (b->graph->own_clock > a->graph->own_clock) a->graph->own_clock = b->graph->own_clock;
    b->graph->clock = a->graph->clock;
    a->graph->peer = b;
    b->graph->peer = a;
    return ST_OK;
}

/* Adds to the numbers that are there, or replaces them. */
static void convert(size_t count, st_dtype from, const void *x, void *y, int add) {
    if (from == ST_F32) {
        const float *narrow = x;
        double *wide = y;
        for (size_t i = 0; i < count; i++) wide[i] = add ? wide[i] + (double)narrow[i] : (double)narrow[i];
    } else {
        const double *wide = x;
        float *narrow = y;
        for (size_t i = 0; i < count; i++) narrow[i] = add ? narrow[i] + (float)wide[i] : (float)wide[i];
    }
}

static void back_cast(st_value *value) {
    st_value *x = value->inputs[0];
    int add;
    void *to = st_gradient_for(x->tape, x, &add);
    if (to != NULL) convert(st_count_of(value), value->tensor.dtype, value->gradient.elements, to, add);
}

static st_value *cast_rule(st_value *y, st_value *dy, int32_t input) { return st_value_cast(y->inputs[input]->tape, dy); }

static const st_operation cast_operation = {.name = "cast", .back = back_cast, .rule = cast_rule};

st_value *st_value_cast(st_tape *tape, st_value *x) {
    ST_PLAIN_FLOATS;
    st_tape *of;
    st_value *result;
    if (tape == NULL || st_tape_failed(tape)) return tape == NULL ? NULL : st_error_value(tape);
    if (!st_inputs_ready("cast", 1, 1, &x, 0, &of, &result))
        return st_tape_set_error(tape, "cast", of == NULL ? ST_E_ARGUMENT : st_call_of(of)->status, "%s",
                                 of == NULL ? "x is on no tape" : st_call_of(of)->message);
    if (of->graph->peer != tape) return st_tape_set_error(tape, "cast", ST_E_ARGUMENT, "x is not on the tape that this one is joined to");
    result = st_record(tape, &cast_operation, 1, &x, 0, x->tensor.axes, x->tensor.shape);
    result->reads = ST_READS_INDICES;
    if (!st_is_error_value(result)) convert(st_count_of(x), x->tensor.dtype, x->tensor.elements, result->tensor.elements, 0);
    return result;
}
