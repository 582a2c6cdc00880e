/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* problem.c - validates options, and creates and destroys a bilevel problem. */
#include "bilevel/problem.h"

#include <math.h>

#include "base/checked.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "base/struct_size.h"

void st_bilevel_options_init(st_bilevel_options *options, int32_t method) {
    if (options == NULL) return;
    *options = (st_bilevel_options){.struct_size = sizeof *options,
                                    .method = method,
                                    .optimiser = ST_OPTIMISER_MOMENTUM,
                                    .rate = 0.01,
                                    .momentum = 0.9,
                                    .memory = 0.999,
                                    .epsilon = 1e-8,
                                    .terms = method == ST_BILEVEL_NEUMANN ? 0 : 1000};
}

static st_status check_steps(const st_bilevel_options *options) {
    const int32_t kind = options->optimiser;
    if (kind != ST_OPTIMISER_PLAIN && kind != ST_OPTIMISER_MOMENTUM && kind != ST_OPTIMISER_ADAM)
        return st_fail(ST_E_ARGUMENT, "options.optimiser: %d; give ST_OPTIMISER_PLAIN, _MOMENTUM or _ADAM", kind);
    if (!(options->rate > 0 && isfinite(options->rate)))
        return st_fail(ST_E_ARGUMENT, "options.rate: %g; it must be above 0", options->rate);
    if (!(options->momentum >= 0 && options->momentum < 1 && options->memory >= 0 && options->memory < 1))
        return st_fail(ST_E_ARGUMENT, "options.momentum is %g and options.memory %g; both must be in [0, 1)", options->momentum,
                       options->memory);
    if (!(options->epsilon > 0 && isfinite(options->epsilon)))
        return st_fail(ST_E_ARGUMENT, "options.epsilon: %g; it must be above 0", options->epsilon);
    return ST_OK;
}

static st_status check(const st_bilevel_options *options) {
    if (ST_CHECK_INITIALIZED(st_bilevel_options, options, "options") != ST_OK) return ST_E_ARGUMENT;
    if (options->method < ST_BILEVEL_CG || options->method > ST_BILEVEL_UNROLLED)
        return st_fail(ST_E_ARGUMENT, "options.method: %d is not a valid ST_BILEVEL_...", options->method);
    if (options->outer == NULL) return st_fail(ST_E_ARGUMENT, "options.outer is NULL; pass the outer (validation) loss");
    if ((options->inner == NULL) == (options->step == NULL))
        return st_fail(ST_E_ARGUMENT, "options.inner, options.step: give one of them, the loss to train with or a step of your own");
    if (options->dtype != 0 && options->dtype != ST_F32 && options->dtype != ST_F64)
        return st_fail(ST_E_ARGUMENT, "options.dtype: %d; give 0, ST_F32 or ST_F64", options->dtype);
    if (!(options->tolerance >= 0 && options->tolerance < 1))
        return st_fail(ST_E_ARGUMENT, "options.tolerance: %g; it must be in [0, 1)", options->tolerance);
    if (!(options->damping >= 0 && isfinite(options->damping)))
        return st_fail(ST_E_ARGUMENT, "options.damping: %g; it must be at least 0", options->damping);
    const int64_t min_terms = options->method == ST_BILEVEL_NEUMANN ? 0 : 1;
    if (options->terms < min_terms) return st_fail(ST_E_ARGUMENT, "options.terms: %lld; it must be at least 1", (long long)options->terms);
    if (options->last < 0 || options->every < 0) return st_fail(ST_E_ARGUMENT, "options.last and options.every are at least 0");
    return check_steps(options);
}

st_status st_bilevel_create(st_model *weights, st_model *hyper, const st_bilevel_options *options, st_bilevel **problem) {
    ST_PLAIN_FLOATS;
    st_tape_options of_tape;
    if (problem == NULL) return st_fail(ST_E_ARGUMENT, "problem is NULL; give the address of a pointer");
    *problem = NULL;
    if (weights == NULL || hyper == NULL || weights == hyper) return st_fail(ST_E_ARGUMENT, "weights and hyper are two models; give both");
    st_status status = check(options);
    if (status != ST_OK) return status;
    const st_resources *resources = weights->resources;
    const st_value *first = weights->count > 0 ? st_model_at(weights, 0, NULL) : st_model_at(hyper, 0, NULL);
    st_bilevel *made = st_allocate_zeroed(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a bilevel problem");
    *made = (st_bilevel){.options = *options, .weights = weights, .hyper = hyper, .resources = resources};
    made->tensors = options->step != NULL || options->optimiser == ST_OPTIMISER_PLAIN ? 1 : options->optimiser == ST_OPTIMISER_ADAM ? 3 : 2;
    st_tape_options_init(&of_tape);
    of_tape.dtype = options->dtype != 0 ? options->dtype : first != NULL ? first->tensor.dtype : ST_F32;
    of_tape.seed = options->seed;
    status = st_tape_create(st_context_of(resources), &of_tape, &made->tape);
    if (status == ST_OK)
        *problem = made;
    else
        st_bilevel_destroy(made);
    return status;
}

void st_bilevel_destroy(st_bilevel *problem) {
    if (problem == NULL) return;
    st_bilevel_block *const blocks[] = {&problem->lists, &problem->states, &problem->guess, &problem->history.states,
                                        &problem->history.hyper};
    st_tape_destroy(problem->tape);
    for (size_t i = 0; i < sizeof blocks / sizeof(void *); i++) st_bilevel_free(problem, blocks[i]);
    st_release(&problem->resources->host, problem, sizeof *problem);
}

void st_bilevel_free(const st_bilevel *problem, st_bilevel_block *block) {
    st_release(&problem->resources->host, block->memory, block->bytes);
    *block = (st_bilevel_block){NULL, 0};
}

st_status st_bilevel_allocate(const st_bilevel *problem, st_bilevel_block *block, size_t count, size_t size) {
    size_t bytes = 0;
    st_bilevel_free(problem, block);
    if (st_multiply_size(count, size, &bytes)) block->memory = st_allocate_zeroed(&problem->resources->host, bytes + (bytes == 0));
    if (block->memory == NULL) return st_fail(ST_E_MEMORY, "no memory for %zu times %zu bytes", count, size);
    block->bytes = bytes + (bytes == 0);
    return ST_OK;
}
