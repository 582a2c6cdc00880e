/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* backward.c - the public calls that run a backward pass (pass.h), and the search for the source of a non-finite gradient. */
#include "autograd/device/placement.h"
#include "autograd/pass.h"
#include "base/fp_env.h"
#include "spiraltorch/gradient_callbacks.h"
#include "spiraltorch/shared_values.h"

/* ---- arguments -------------------------------------------------------------------------------------------------------- */

static st_status usable(const st_value *value) {
    if (value == NULL) return st_fail(ST_E_ARGUMENT, "value is NULL; the first operation had no tape");
    if (value->tape == NULL) return st_fail(ST_E_ARGUMENT, "value is a parameter; pass a loss that was computed from it");
    if (st_tape_failed(value->tape)) return st_tape_status(value->tape);
    return st_is_error_value(value) ? st_fail(ST_E_STATE, "value was made before the tape was cleared") : ST_OK;
}

static st_status check_root(const st_value *value) {
    const st_status status = usable(value);
    if (status != ST_OK) return status;
    if (value->is_spent)
        return st_fail(ST_E_STATE, "the graph was freed by an earlier backward pass; run the forward pass again, or retain the graph");
    if (value->wants_gradient) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "this value depends on no parameter or variable, or the tape is not in training mode");
}

static st_status check_start(st_value *value, st_value *by) {
    const st_status status = check_root(value);
    if (status != ST_OK) return status;
    if (by == NULL && st_count_of(value) != 1)
        return st_fail(ST_E_ARGUMENT, "value is %s; without an upstream gradient, it must be a single number", ST_SHAPE_OF(&value->tensor));
    if (by == NULL) return ST_OK;
    if ((by->tape != NULL && (by->tape->graph != value->tape->graph || st_is_error_value(by))) || by->tensor.dtype != value->tensor.dtype)
        return st_fail(ST_E_ARGUMENT, "the upstream gradient is on another tape, or has another dtype");
    if (!st_same_shape(by, value))
        return st_fail(ST_E_ARGUMENT, "value is %s, and the upstream gradient %s; the shapes must match", ST_SHAPE_OF(&value->tensor),
                       ST_SHAPE_OF(&by->tensor));
    return by->device != NULL || st_make_dense(by) ? ST_OK : st_tape_status(value->tape);
}

static st_status check_input(const st_tape *tape, const st_value *input, int32_t number) {
    if (input == NULL || (input->tape != NULL && (st_is_error_value(input) || input->tape->graph != tape->graph)))
        return st_fail(ST_E_ARGUMENT, "input %d is NULL, or on another tape", number);
    if (input->wants_gradient) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "input %d has no gradient: it does not depend on a variable or trainable parameter", number);
}

/* ---- non-finite numbers ----------------------------------------------------------------------------------------------- */

/* Names the first value with a non-finite element. Its inputs have none. */
static st_status blame_value(const st_tape *tape) {
    for (st_value *value = tape->graph->first; value != NULL; value = value->after)
        if ((value->device == NULL || st_make_dense(value)) && !st_elements_are_finite(value, st_count_of(value), value->tensor.elements))
            return st_fail(ST_E_RANGE, "the loss is not finite: %s, %s, is the first with an infinite element or a NaN",
                           value->operation == NULL ? "an input" : value->operation->name, ST_SHAPE_OF(&value->tensor));
    return st_fail(ST_E_RANGE, "the loss is not finite");
}

static int gradient_is_finite(const st_value *parameter) {
    const size_t cols = parameter->tensor.cols, row_bytes = cols * st_size_of(parameter);
    const char *elements = parameter->gradient.elements;
    if (parameter->gradient_state == ST_WHOLE_GRADIENT) return st_elements_are_finite(parameter, st_count_of(parameter), elements);
    for (int64_t i = 0; parameter->gradient_state == ST_SOME_ROWS && i < parameter->touched->count; i++)
        if (!st_elements_are_finite(parameter, cols, elements + (size_t)parameter->touched->rows[i] * row_bytes)) return 0;
    return 1;
}

/* If a parameter that a finished pass reached has a non-finite gradient, or with `always`, clears the gradients of all. Returns whether. */
static int clear_parameters(const st_pass *pass, int always) {
    st_gradient_sum faults = {.formula = "K(1) - ISFINITE(a)"};
    int clears = always;
    for (size_t i = 0; i < pass->count && !clears; i++) {
        const st_node *node = &pass->nodes[i];
        clears = node->is_parameter && !st_gradient_sum_add(&faults, node->value) && !gradient_is_finite(node->value);
    }
    if (st_gradient_sum_finish(&faults) != ST_OK) st_tape_adopt_error(pass->tape, "backward", faults.status);
    clears |= faults.total > 0;
    for (size_t i = 0; i < pass->count && clears; i++)
        if (pass->nodes[i].is_parameter) st_gradient_forget(pass->nodes[i].value);
    return clears;
}

/* ---- the calls -------------------------------------------------------------------------------------------------------- */

static st_status run(st_pass *pass) {
    const st_status status = st_pass_run(pass);
    st_pass_free(pass);
    return status;
}

static st_status backward(st_value *value, const void *seed) {
    st_tape *tape = value->tape;
    st_status status = check_root(value);
    if (status != ST_OK) return status;
    if (!tape->options.any && !st_make_dense(value)) return st_tape_status(tape);
    if (!tape->options.any && !st_elements_are_finite(value, st_count_of(value), value->tensor.elements)) return blame_value(tape);
    const st_call_mode *mode = &st_call_of(tape)->mode;
    st_pass pass = {.root = value, .seed = seed, .retains = mode->retains};
    status = st_pass_run(&pass);
    const int is_faulty = status == ST_OK && !tape->options.any && !tape->options.held && clear_parameters(&pass, 0);
    st_pass_free(&pass);
    if (!is_faulty) return status != ST_OK ? status : st_tape_status(tape);
    /* Repeats the pass, and checks each step. */
    pass = (st_pass){.root = value, .seed = seed, .blames = 1};
    st_pass_run(&pass);
    clear_parameters(&pass, 1);
    st_pass_free(&pass);
    return st_fail(ST_E_RANGE, "a gradient is not finite: it comes from %s; gradients were cleared, and parameters are unchanged",
                   pass.blamed != NULL ? pass.blamed : "several backward calls together");
}

st_status st_value_backward(st_value *loss) {
    ST_PLAIN_FLOATS;
    const st_status status = usable(loss);
    if (status != ST_OK) return status;
    if (st_count_of(loss) != 1)
        return st_fail(ST_E_ARGUMENT, "the loss is %s; it must be a single number, such as a mean", ST_SHAPE_OF(&loss->tensor));
    return backward(loss, NULL);
}

st_status st_value_backward_from(st_value *value, const st_tensor *gradient) {
    ST_PLAIN_FLOATS;
    const st_status status = usable(value);
    if (status != ST_OK) return status;
    if (gradient == NULL) return st_fail(ST_E_ARGUMENT, "gradient is NULL; give a tensor");
    if (gradient->dtype != value->tensor.dtype || gradient->rows * gradient->cols != st_count_of(value) ||
        (gradient->row_stride != gradient->cols && gradient->rows > 1))
        return st_fail(ST_E_ARGUMENT, "gradient must have the value's shape and dtype, without gaps between its rows");
    return backward(value, gradient->elements);
}

st_status st_value_backward_recorded(st_value *value, st_value *by) {
    ST_PLAIN_FLOATS;
    const st_status status = check_start(value, by);
    if (status != ST_OK) return status;
    if (!value->tape->options.held) return st_fail(ST_E_ARGUMENT, "value is not on a tape with the option `held`");
    return run(&(st_pass){.root = value, .recorded_seed = by, .records = 1, .retains = 1});
}

st_status st_value_add_gradient(st_value *value, st_value *gradient) {
    ST_PLAIN_FLOATS;
    if (gradient == NULL) return st_fail(ST_E_ARGUMENT, "gradient is NULL; give a value");
    const st_status status = check_start(value, gradient);
    if (status != ST_OK) return status;
    if (value->has_history || !value->tape->options.held)
        return st_fail(ST_E_ARGUMENT, "value is not a variable on a tape with the option `held`");
    return run(&(st_pass){.root = value,
                          .seed = gradient->tensor.elements,
                          .recorded_seed = gradient,
                          .records = gradient->wants_gradient,
                          .has_passed_hooks = 1});
}

st_status st_value_differentiate_since(st_value *value, const st_value *start,
                                       st_status (*visit)(void *user, st_value *source, st_value *gradient), void *user) {
    ST_PLAIN_FLOATS;
    const st_status status = check_start(value, NULL);
    if (status != ST_OK) return status;
    if (visit == NULL || start == NULL || start->tape == NULL || st_is_error_value(start) || start->tape->graph != value->tape->graph)
        return st_fail(ST_E_ARGUMENT, "visit is NULL, or start is not a value on the same tape");
    const st_call_mode *mode = &st_call_of(value->tape)->mode;
    return run(&(st_pass){.root = value,
                          .records = mode->recording,
                          .retains = mode->recording || mode->retains,
                          .since = start->number,
                          .visit = visit,
                          .user = user});
}

st_status st_value_differentiate(st_value *value, st_value *by, int32_t count, st_value *const *inputs, st_value **gradients) {
    ST_PLAIN_FLOATS;
    if (count < 1 || inputs == NULL || gradients == NULL) return st_fail(ST_E_ARGUMENT, "%d inputs, or NULL; give at least one", count);
    for (int32_t i = 0; i < count; i++) gradients[i] = NULL;
    st_status status = check_start(value, by);
    for (int32_t i = 0; i < count && status == ST_OK; i++) status = check_input(value->tape, inputs[i], i);
    if (status != ST_OK) return status;
    const st_call_mode *mode = &st_call_of(value->tape)->mode;
    st_pass pass = {.root = value,
                    .seed = by != NULL ? by->tensor.elements : NULL,
                    .recorded_seed = by,
                    .records = mode->recording,
                    .retains = mode->recording || mode->retains,
                    .input_count = count,
                    .inputs = inputs,
                    .gradients = gradients};
    status = run(&pass);
    for (int32_t i = 0; i < count; i++) {
        if (status != ST_OK || !value->tape->options.held) st_value_drop(gradients[i]); /* the tape itself holds those */
        if (status != ST_OK) gradients[i] = NULL;
    }
    return status;
}
