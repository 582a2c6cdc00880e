/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* gradient.c - the hypergradient: the direct term, plus the indirect term through the weights that the chosen method computes. */
#include <math.h>
#include <string.h>

#include "autograd/pass.h"
#include "base/fp_env.h"
#include "base/struct_size.h"
#include "bilevel/problem.h"

st_status st_hypergradient_add(const st_bilevel *problem, st_hypergradient *sum, st_value *const *gradients, double factor) {
    double *to = sum->numbers;
    for (int32_t i = 0; i < problem->learnt; to += st_count_of(st_bilevel_learnt(problem)[i++])) {
        if (gradients[i] == NULL) continue;
        if (!st_make_dense(gradients[i])) break;
        sum->is_used[i] = 1;
        for (size_t j = 0; j < st_count_of(gradients[i]); j++)
            to[j] += factor * st_number_at(problem->tape, gradients[i]->tensor.elements, j);
    }
    return st_tape_status(problem->tape);
}

static st_status go_through_outer(st_bilevel *problem, st_hypergradient *sum) {
    const int32_t trained = problem->trained;
    st_value *loss;
    st_tape_clear(problem->tape);
    st_tape_set_training(problem->tape, 0);
    st_tape_set_recording(problem->tape, 1);
    memcpy(problem->next, problem->inputs, (size_t)trained * sizeof(void *));
    memcpy(problem->next + trained, st_bilevel_learnt(problem), (size_t)problem->learnt * sizeof(void *));
    st_status status = st_bilevel_call(problem, problem->options.outer, "outer", problem->step, &loss);
    if (status == ST_OK) status = st_value_number(loss, &sum->report.outer);
    if (status == ST_OK && !isfinite(sum->report.outer)) return st_fail(ST_E_RANGE, "options.outer: the loss is %g", sum->report.outer);
    if (status == ST_OK) status = st_bilevel_differentiate(problem, loss, 0, trained + problem->learnt, problem->next, problem->gradients);
    if (status == ST_OK) status = st_bilevel_gather(problem, 0, trained, problem->gradients, sum->by_state);
    if (status == ST_OK) status = st_hypergradient_add(problem, sum, problem->gradients + trained, 1);
    st_tape_clear(problem->tape);
    return status;
}

static st_status check_sum(const st_bilevel *problem, const st_hypergradient *sum) {
    const double *number = sum->numbers, largest = problem->tape->size == sizeof(float) ? 0x1p127 : INFINITY;
    const char *const hint = problem->options.method != ST_BILEVEL_UNROLLED ? "; ST_BILEVEL_UNROLLED learns rates and first weights"
                             : problem->options.first != NULL               ? "; first weights need options.last 0"
                                                                            : "";
    for (int32_t i = 0; i < problem->learnt; i++) {
        const st_value *value = st_bilevel_learnt(problem)[i];
        if (!sum->is_used[i])
            return st_fail(ST_E_ARGUMENT, "neither loss depends on the hyperparameter %s: use it, or make it untrained%s",
                           st_bilevel_name(value), hint);
        for (size_t j = 0; j < st_count_of(value); j++, number++)
            if (!(fabs(*number) < largest)) return st_fail(ST_E_RANGE, "the gradient by %s is not finite", st_bilevel_name(value));
    }
    return ST_OK;
}

/* All get memory first, so that none gets its gradient where another can't. */
static st_status hand_over(const st_bilevel *problem, const st_hypergradient *sum) {
    st_tape *tape = problem->tape;
    const double *number = sum->numbers;
    int add;
    for (int32_t i = 0; i < problem->learnt; i++) {
        st_value *value = st_bilevel_learnt(problem)[i];
        if (value->gradient.elements == NULL && st_leaf_gradient(tape, value, &add) != NULL) st_gradient_forget(value);
    }
    for (int32_t i = 0; i < problem->learnt && !st_tape_failed(tape); i++) {
        st_value *value = st_bilevel_learnt(problem)[i];
        char *to = st_leaf_gradient(tape, value, &add);
        for (size_t j = 0; to != NULL && j < st_count_of(value); j++) tape->kernels->fill(1, *number++, to + j * tape->size, add);
    }
    return st_tape_status(tape);
}

static st_status find(st_bilevel *problem, st_hypergradient *sum) {
    st_status status = go_through_outer(problem, sum);
    if (status == ST_OK) status = (problem->options.method == ST_BILEVEL_UNROLLED ? st_bilevel_unroll : st_bilevel_implicit)(problem, sum);
    if (status == ST_OK) status = check_sum(problem, sum);
    return status == ST_OK ? hand_over(problem, sum) : status;
}

st_status st_bilevel_gradient(st_bilevel *problem, st_bilevel_report *report) {
    ST_PLAIN_FLOATS;
    st_bilevel_block block = {NULL, 0};
    st_status status = report != NULL ? ST_CHECK_SIZE(st_bilevel_report, report, "report") : ST_OK;
    if (status == ST_OK) status = st_bilevel_begin(problem);
    if (status != ST_OK) return status;
    const size_t sums = problem->hyper_numbers * sizeof(double);
    status = st_bilevel_allocate(problem, &block, 1, sums + problem->state_bytes + (size_t)problem->learnt);
    if (status != ST_OK) return status;
    st_hypergradient sum = {.numbers = block.memory, .by_state = (char *)block.memory + sums, .report = {.struct_size = sizeof *report}};
    sum.is_used = (uint8_t *)sum.by_state + problem->state_bytes;
    status = find(problem, &sum);
    if (report != NULL && (status == ST_OK || status == ST_E_CONVERGENCE)) *report = sum.report;
    st_tape_clear(problem->tape);
    st_bilevel_restore(problem, problem->before);
    st_bilevel_free(problem, &block);
    return status;
}
