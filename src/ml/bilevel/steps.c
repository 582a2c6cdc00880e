/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* steps.c - calls and validates the loss callbacks, and builds a differentiable training step from tape operations. */
#include <string.h>

#include "bilevel/problem.h"

/* ---- what the caller gives ------------------------------------------------------------------------------------------------ */

/* A callback must leave the models as the problem knows them. */
static st_status check_models(const st_bilevel *problem, const char *what) {
    const char *known = problem->now;
    if (problem->trained == 0) return ST_OK; /* they are being found */
    if (problem->weights->count != problem->weight_count || problem->hyper->count != problem->hyper_count)
        return st_fail(ST_E_ARGUMENT, "options.%s: made a parameter after its first call; add it to the model before", what);
    for (int32_t i = 0; i < problem->trained; i++) {
        const st_value *weight = problem->inputs[i];
        const size_t bytes = st_count_of(weight) * problem->tape->size;
        if (bytes > 0 && memcmp(weight->tensor.elements, known, bytes) != 0)
            return st_fail(ST_E_ARGUMENT, "options.%s: changed the trained weight %s; only optimizer steps may change it", what,
                           st_bilevel_name(weight));
        known += bytes;
    }
    return ST_OK;
}

/* Dropout counts its draws on from here. */
static void draw_for(const st_bilevel *problem, int64_t step) { st_call_of(problem->tape)->draws = (uint64_t)step << 24; }

st_status st_bilevel_call(st_bilevel *problem, st_bilevel_loss loss, const char *what, int64_t step, st_value **value) {
    st_tape *tape = problem->tape;
    draw_for(problem, step);
    st_value *made = loss(problem->options.user, tape, problem->weights, problem->hyper, step);
    *value = made = made != NULL && made->tape == NULL ? st_tape_use(tape, made) : made;
    if (st_tape_failed(tape)) return st_tape_status(tape);
    if (made == NULL || made->tape != tape)
        return st_fail(ST_E_ARGUMENT, "options.%s: did not return a value on its tape; put parameters on the tape with st_tape_use", what);
    if (st_count_of(made) != 1 || made->tensor.dtype == ST_I64)
        return st_fail(ST_E_ARGUMENT, "options.%s: gave %s of %s; it must be a single number, such as a mean", what,
                       ST_SHAPE_OF(&made->tensor), st_dtype_name(made->tensor.dtype));
    *value = st_value_reshape(made, 0, NULL);
    return st_tape_failed(tape) ? st_tape_status(tape) : check_models(problem, what);
}

/* problem->next gets the weights after a step of the caller's own. */
static st_status call_step(st_bilevel *problem, int64_t step) {
    st_tape *tape = problem->tape;
    memset(problem->given, 0, problem->weight_count * sizeof(void *));
    draw_for(problem, step);
    st_status status = problem->options.step(problem->options.user, tape, problem->weights, problem->hyper, step, problem->given);
    if (status == ST_OK) status = st_tape_failed(tape) ? st_tape_status(tape) : check_models(problem, "step");
    for (size_t i = 0, trained = 0; i < problem->weight_count && status == ST_OK; i++) {
        const st_value *weight = &problem->weights->parameters[i]->value;
        st_value *next = problem->given[i];
        if (!weight->wants_gradient) continue;
        if (next == NULL || !st_same_shape(next, weight) || (next->tape != NULL && next->tape != tape))
            return st_fail(ST_E_ARGUMENT, "options.step: next[%zu] is not a value on its tape with the shape of %s", i,
                           st_bilevel_name(weight));
        problem->next[trained++] = st_value_scale(st_tape_use(tape, next), 1); /* a copy: weights are written over one by one */
    }
    return status != ST_OK ? status : st_tape_status(tape);
}

st_status st_bilevel_differentiate(const st_bilevel *problem, st_value *value, int records, int32_t count, st_value *const *inputs,
                                   st_value **gradients) {
    memset(gradients, 0, (size_t)count * sizeof(void *));
    if (!st_value_wants_gradient(value)) return st_tape_status(problem->tape);
    st_tape_set_recording(problem->tape, records);
    const st_status status = st_value_differentiate(value, NULL, count, inputs, gradients);
    st_tape_set_recording(problem->tape, 1);
    return status;
}

st_status st_bilevel_residuals(st_bilevel *problem, int64_t step, int records) {
    st_value *loss;
    st_tape_set_training(problem->tape, 1);
    if (problem->options.step != NULL) {
        const st_status status = call_step(problem, step);
        for (int32_t i = 0; i < problem->trained && status == ST_OK; i++)
            problem->next[i] = st_value_subtract(problem->inputs[i], problem->next[i]);
        return status != ST_OK ? status : st_tape_status(problem->tape);
    }
    st_status status = st_bilevel_call(problem, problem->options.inner, "inner", step, &loss);
    if (status == ST_OK) status = st_bilevel_differentiate(problem, loss, records, problem->trained, problem->inputs, problem->next);
    for (int32_t i = 0; i < problem->trained && status == ST_OK; i++)
        if (problem->next[i] != NULL) return ST_OK;
    return status != ST_OK ? status : st_fail(ST_E_ARGUMENT, "options.inner: depends on no trained weight");
}

/* ---- optimisers ----------------------------------------------------------------------------------------------------------- */

static st_status number_or(st_bilevel *problem, st_bilevel_loss of, const char *what, double number, int64_t step, st_value **value) {
    if (of != NULL) return st_bilevel_call(problem, of, what, step, value);
    *value = st_tape_number(problem->tape, number);
    return st_tape_status(problem->tape);
}

st_status st_bilevel_rate(st_bilevel *problem, int64_t step, st_value **rate) {
    return number_or(problem, problem->options.rate_of, "rate_of", problem->options.rate, step, rate);
}

/* The root of 0 has no slope: of a weight that never had a gradient it counts as a constant. */
static st_value *root_of(st_value *square) {
    st_value *is_there = st_value_less(st_number_like(square, 0), square);
    return st_only_where(is_there, st_value_sqrt(st_value_where(is_there, square, st_number_like(square, 1))));
}

/* What Adam moves weight number i by, before the rate; Kingma and Ba 2015. */
static st_value *adam(const st_bilevel *problem, int32_t i, st_value *gradient, st_value *momentum, int64_t step) {
    st_value **mean = &problem->next[problem->trained + i], **square = mean + problem->trained;
    st_value *count = st_tape_number(problem->tape, (double)step + 1), *memory = st_tape_number(problem->tape, problem->options.memory);
    st_value *kept = st_value_multiply(momentum, *mean);
    *mean = st_value_add(kept, st_value_multiply(st_one_less(momentum), gradient));
    kept = st_value_multiply(memory, *square);
    *square = st_value_add(kept, st_value_scale(st_squared(gradient), 1 - problem->options.memory));
    st_value *below = st_plus(root_of(st_value_divide(*square, st_one_less(st_value_pow(memory, count)))), problem->options.epsilon);
    return st_value_divide(st_value_divide(*mean, st_one_less(st_value_pow(momentum, count))), below);
}

st_status st_bilevel_record_step(st_bilevel *problem, int64_t step, int records) {
    const int32_t trained = problem->trained;
    st_value *rate = NULL, *momentum = NULL, **next = problem->next;
    size_t at = problem->numbers;
    st_tape_clear(problem->tape);
    st_tape_set_training(problem->tape, 1);
    if (problem->options.step != NULL) return call_step(problem, step);
    for (int32_t i = trained; i < st_bilevel_state_count(problem); i++) {
        next[i] = problem->inputs[i] = st_bilevel_part(problem, problem->now, &at, problem->inputs[i % trained]);
        next[i]->wants_gradient = !st_is_error_value(next[i]);
    }
    st_status status = st_bilevel_residuals(problem, step, records);
    if (status == ST_OK) status = st_bilevel_rate(problem, step, &rate);
    if (status == ST_OK)
        status = number_or(problem, problem->options.momentum_of, "momentum_of", problem->options.momentum, step, &momentum);
    for (int32_t i = 0; i < trained && status == ST_OK; i++) {
        const st_tensor *weight = &problem->inputs[i]->tensor;
        st_value *move = next[i] != NULL ? next[i] : st_zeros(problem->tape, 0, weight->axes, weight->shape);
        if (problem->tensors == 2) move = next[trained + i] = st_value_add(st_value_multiply(momentum, next[trained + i]), move);
        if (problem->tensors == 3) move = adam(problem, i, move, momentum, step);
        next[i] = st_value_subtract(problem->inputs[i], st_value_multiply(rate, move));
    }
    return status != ST_OK ? status : st_tape_status(problem->tape);
}

st_status st_bilevel_advance(st_bilevel *problem, int64_t step) {
    st_status status = st_bilevel_record_step(problem, step, 0);
    if (status == ST_OK) status = st_bilevel_gather(problem, 0, st_bilevel_state_count(problem), problem->next, problem->now);
    if (status != ST_OK) return status;
    if (!problem->tape->kernels->all_finite(problem->numbers, problem->now))
        return st_fail(ST_E_RANGE, "after step %lld the weights are not finite; lower the rate", (long long)step);
    char *untrained = problem->now + problem->numbers * (size_t)problem->tensors * problem->tape->size;
    for (size_t i = 0; i < problem->weight_count; i++) { /* which the loss has moved */
        const st_value *weight = &problem->weights->parameters[i]->value;
        const size_t bytes = weight->wants_gradient ? 0 : st_count_of(weight) * problem->tape->size;
        if (bytes > 0) memcpy(untrained, weight->tensor.elements, bytes);
        untrained += bytes;
    }
    st_bilevel_restore(problem, problem->now);
    return ST_OK;
}
