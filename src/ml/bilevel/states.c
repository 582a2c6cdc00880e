/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* states.c - converts between model parameters and flat state vectors. */
#include <math.h>
#include <string.h>

#include "bilevel/problem.h"

static size_t bytes_of(const st_bilevel *problem, const st_value *value) { return st_count_of(value) * problem->tape->size; }

/* Copies the weights into a state, or out of it. */
static void copy_weights(const st_bilevel *problem, char *state, int to_state) {
    char *places[] = {state + problem->numbers * (size_t)problem->tensors * problem->tape->size, state};
    for (size_t i = 0; i < problem->weight_count; i++) {
        const st_value *weight = &problem->weights->parameters[i]->value;
        char **place = &places[weight->wants_gradient != 0];
        const size_t bytes = bytes_of(problem, weight);
        if (bytes > 0) memcpy(to_state ? *place : weight->tensor.elements, to_state ? weight->tensor.elements : *place, bytes);
        *place += bytes;
    }
}

void st_bilevel_restore(st_bilevel *problem, const char *state) {
    if (state != problem->now) memcpy(problem->now, state, problem->state_bytes);
    copy_weights(problem, problem->now, 0);
}

/* The losses make their parameters, outside of training, which changes nothing. */
static st_status find_parameters(st_bilevel *problem) {
    const st_bilevel_options *options = &problem->options;
    const st_bilevel_loss losses[] = {options->inner, options->outer, options->rate_of, options->momentum_of};
    static const char *const names[] = {"inner", "outer", "rate_of", "momentum_of"};
    st_status status = ST_OK;
    st_value *value;
    problem->trained = 0;
    st_tape_set_training(problem->tape, 0);
    st_tape_set_recording(problem->tape, 1);
    for (size_t i = 0; i < sizeof names / sizeof *names && status == ST_OK; i++) {
        st_tape_clear(problem->tape);
        if (losses[i] != NULL) status = st_bilevel_call(problem, losses[i], names[i], problem->step, &value);
    }
    st_tape_clear(problem->tape);
    return status;
}

/* How many of a model's parameters are trained, and their numbers; list, where it is not NULL, gets them. *all: the numbers of all. */
static st_status count_trained(const st_bilevel *problem, const st_model *model, st_value **list, int32_t *count, size_t numbers[2]) {
    *count = 0;
    numbers[0] = numbers[1] = 0;
    if (model->device != NULL) return st_fail(ST_E_DEVICE, "a model is on a GPU; bilevel problems need it on the CPU");
    for (size_t i = 0; i < model->count; i++) {
        st_value *value = &model->parameters[i]->value;
        if (value->tensor.dtype != problem->tape->options.dtype)
            return st_fail(ST_E_ARGUMENT, "%s has elements of %s, and the problem calculates in %s", st_bilevel_name(value),
                           st_dtype_name(value->tensor.dtype), st_dtype_name(problem->tape->options.dtype));
        numbers[value->wants_gradient == 0] += st_count_of(value);
        if (value->wants_gradient && list != NULL) list[*count] = value;
        *count += value->wants_gradient != 0;
    }
    return numbers[0] > 0 ? ST_OK : st_fail(ST_E_ARGUMENT, "%s has no trained parameter", model == problem->hyper ? "hyper" : "weights");
}

/* Resets the optimizer state if the weights have changed. */
static st_status lay_out(st_bilevel *problem) {
    size_t numbers[2], hyper_numbers[2];
    int32_t trained = 0;
    problem->history.end = 0;
    st_status status = find_parameters(problem);
    if (status == ST_OK) status = count_trained(problem, problem->weights, NULL, &trained, numbers);
    if (status == ST_OK) status = count_trained(problem, problem->hyper, NULL, &problem->learnt, hyper_numbers);
    if (status != ST_OK) return status;
    const size_t room = (size_t)trained * (size_t)problem->tensors + (size_t)problem->learnt;
    problem->state_bytes = (numbers[0] * (size_t)problem->tensors + numbers[1]) * problem->tape->size;
    status = st_bilevel_allocate(problem, &problem->lists, 3 * room + problem->weights->count, sizeof(void *));
    if (status == ST_OK) status = st_bilevel_allocate(problem, &problem->states, 2, problem->state_bytes);
    if (status != ST_OK) return status;
    st_bilevel_free(problem, &problem->guess);
    problem->inputs = problem->lists.memory;
    problem->next = problem->inputs + room;
    problem->gradients = problem->next + room;
    problem->given = problem->gradients + room;
    problem->now = problem->states.memory;
    problem->before = problem->now + problem->state_bytes;
    problem->numbers = numbers[0];
    problem->hyper_numbers = hyper_numbers[0];
    problem->weight_count = problem->weights->count;
    problem->hyper_count = problem->hyper->count;
    count_trained(problem, problem->weights, problem->inputs, &problem->trained, numbers);
    return count_trained(problem, problem->hyper, st_bilevel_learnt(problem), &problem->learnt, hyper_numbers);
}

static int is_laid_out(const st_bilevel *problem) {
    size_t numbers[2], hyper_numbers[2];
    int32_t trained, learnt;
    return problem->trained > 0 && problem->weight_count == problem->weights->count && problem->hyper_count == problem->hyper->count &&
           count_trained(problem, problem->weights, NULL, &trained, numbers) == ST_OK && trained == problem->trained &&
           count_trained(problem, problem->hyper, NULL, &learnt, hyper_numbers) == ST_OK && learnt == problem->learnt &&
           numbers[0] == problem->numbers && hyper_numbers[0] == problem->hyper_numbers;
}

st_status st_bilevel_begin(st_bilevel *problem) {
    if (problem == NULL) return st_fail(ST_E_ARGUMENT, "problem is NULL; create one with st_bilevel_create");
    const st_status status = is_laid_out(problem) ? ST_OK : lay_out(problem);
    if (status != ST_OK) return status;
    copy_weights(problem, problem->now, 1);
    memcpy(problem->before, problem->now, problem->state_bytes);
    return ST_OK;
}

/* ---- states and values ---------------------------------------------------------------------------------------------------- */

st_value *st_bilevel_part(const st_bilevel *problem, const char *state, size_t *at, const st_value *like) {
    st_tensor part;
    st_shape_tensor(&part, problem->resources, like->tensor.dtype, like->tensor.axes, like->tensor.shape,
                    (void *)(uintptr_t)(state + *at * problem->tape->size));
    *at += st_count_of(like);
    return st_tape_input(problem->tape, &part);
}

st_status st_bilevel_gather(const st_bilevel *problem, int32_t first, int32_t count, st_value *const *values, char *to) {
    for (int32_t i = 0; i < count; i++) {
        const size_t bytes = bytes_of(problem, problem->inputs[(first + i) % problem->trained]);
        const st_tensor *tensor = NULL;
        const st_status status = values[i] != NULL ? st_value_read(values[i], &tensor) : ST_OK;
        if (status != ST_OK) return status;
        if (bytes > 0 && tensor != NULL) memmove(to, tensor->elements, bytes);
        if (tensor == NULL) memset(to, 0, bytes);
        to += bytes;
    }
    return ST_OK;
}

st_value *st_bilevel_dot(const st_bilevel *problem, int32_t count, st_value *const *values, st_value *const *others) {
    st_value *sum = st_tape_number(problem->tape, 0);
    for (int32_t i = 0; i < count; i++)
        if (values[i] != NULL) sum = st_value_add(sum, st_value_sum(st_value_multiply(values[i], others[i]), ST_ALL_AXES));
    return sum;
}

double st_bilevel_length(int32_t count, st_value *const *values) {
    double squares = 0;
    for (int32_t i = 0; i < count; i++)
        if (values[i] != NULL && st_count_of(values[i]) > 0 && st_make_dense(values[i]))
            squares += values[i]->tape->kernels->squares(st_count_of(values[i]), values[i]->tensor.elements);
    return sqrt(squares);
}
