/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sampling.c - spiraltorch.sample and candidates, for logits of any shape with the vocabulary as the last axis. */
#include "search/sampling.h"

#include <stdlib.h>
#include <string.h>

#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/callbacks.h"
#include "common/failing.h"
#include "common/narrow.h"
#include "search/sampling_options.h"

typedef struct sampling {
    st_py_array logits;
    st_py_rows rows;
    st_py_walk walk;
    int32_t inner; /* the innermost batch axis in `walk`, which one engine call covers; -1 if there is none */
    st_sample_request request;
    int32_t temperature_last;
    st_py_sampling options;
} sampling;

static void close_sampling(sampling *made) {
    st_py_sampling_free(&made->options);
    st_py_rows_close(&made->rows);
    st_py_array_release(&made->logits);
}

int st_py_check_logits(const st_py_array *logits) {
    if (logits->dims == 0) {
        PyErr_SetString(PyExc_ValueError, "logits: has no axis; the last one is the vocabulary");
        return -1;
    }
    if (st_py_is_float(logits->dtype)) return 0;
    PyErr_Format(PyExc_ValueError, "logits: have dtype %s; convert them to a float dtype, such as float32",
                 st_py_dtype_name(logits->dtype));
    return -1;
}

static int prepare(st_py_state *state, sampling *made, const st_py_sampling_words *given) {
    static const int64_t zeros[ST_PY_MOST_DIMS];
    if (st_py_check_logits(&made->logits) < 0) return -1;
    const st_status status = st_py_rows_open(&made->logits, made->logits.dims - 1, &made->rows);
    if (st_py_check_status(state, status) < 0) return -1;
    const int64_t rows = st_py_rows_count(&made->rows);
    if (st_py_read_sampling(state, given, rows, made->rows.cols, &made->options) < 0) return -1;
    st_py_walk_of(&made->rows, zeros, zeros, &made->walk);
    made->inner = made->walk.dims - 1;
    const int32_t min_p_last = made->request.min_p_last;
    st_sample_request_init(&made->request, made->inner < 0 ? 1 : made->walk.shape[made->inner], made->rows.cols, NULL);
    made->request.min_p_last = min_p_last;
    made->request.dtype = made->logits.dtype;
    made->request.is_for_each = 1;
    if (made->inner >= 0) made->request.row_stride = made->walk.strides[ST_PY_INPUT][made->inner];
    if (made->rows.cols > 1) made->request.col_stride = made->rows.col_stride;
    return 0;
}

/*
 * The output buffers. For sample, `counts` is NULL, and each row gets one token and its log-probability. For candidates, the fields are the
 * arguments of st_candidates, with the probabilities in `numbers`.
 */
typedef struct results {
    int64_t *counts, *tokens;
    double *numbers;
    int64_t capacity;
} results;

/*
 * Samples from all rows, or lists their candidates. The engine takes a matrix, so each call covers the innermost batch axis, and the loop
 * iterates over the remaining batch axes.
 */
static st_status run(st_context *engine, const sampling *made, const results *to) {
    const int64_t size = st_dtype_size(made->logits.dtype);
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0}, taken = 0;
    st_sample_request request = made->request;
    const st_py_picked *leave_out = &made->options.leave_out;
    st_logit_changes changes = {
        .struct_size = sizeof changes, .temperature_last = made->temperature_last, .mask_stride = leave_out->mask_stride};
    st_status status;
    if (st_py_rows_count(&made->rows) == 0) return ST_OK;
    do {
        const int64_t row = offsets[ST_PY_ORDINAL];
        const char *logits = made->rows.data + offsets[ST_PY_INPUT] * size;
        request.sampling = made->options.sampling + row;
        changes.penalties = made->options.penalties + row;
        if (leave_out->mask != NULL) changes.mask = leave_out->mask + row * leave_out->mask_stride;
        if (to->counts == NULL) {
            status = st_sample_changed(engine, &request, &changes, logits, to->tokens + row, to->numbers + row);
            continue;
        }
        int64_t *tokens = to->tokens == NULL ? NULL : to->tokens + taken;
        status = st_candidates_changed(engine, &request, &changes, logits, to->counts + row, tokens,
                                       tokens == NULL ? NULL : to->numbers + taken, tokens == NULL ? 0 : to->capacity - taken);
        for (int64_t i = 0; i < request.rows && status == ST_OK; i++) taken += to->counts[row + i];
    } while (status == ST_OK && st_py_walk_next(&made->walk, made->inner, at, offsets));
    return status;
}

static int run_released(st_py_state *state, const sampling *made, const results *to) {
    const int are_same = st_py_array_check_same(state, &made->logits, "logits") == 0 &&
                         !st_py_picked_has_moved(state, &made->options.leave_out, "leave_out");
    st_py_context *context = are_same ? st_py_context_enter_here(state) : NULL;
    if (context == NULL) return -1;
    PyThreadState *thread = PyEval_SaveThread();
    const st_status status = run(st_py_context_engine(context), made, to);
    PyEval_RestoreThread(thread);
    if (status == ST_E_CAPACITY) st_py_raise_error(state, ST_E_STATE, "logits: were changed while they were read", NULL);
    return st_py_end_call(state, context, NULL, status);
}

static PyObject *draw(st_py_state *state, sampling *made) {
    st_py_outcome tokens = {.object = NULL}, numbers = {.object = NULL};
    const st_py_array *like = &made->logits;
    const st_py_rows *rows = &made->rows;
    int are_filled = 0;
    if (st_py_outcome_make(state, like, ST_I64, rows->dims, rows->shape, &tokens) == 0 &&
        st_py_outcome_make(state, like, ST_F64, rows->dims, rows->shape, &numbers) == 0) {
        const results to = {.tokens = (int64_t *)(void *)tokens.array.data, .numbers = (double *)(void *)numbers.array.data};
        are_filled = run_released(state, made, &to) == 0;
    }
    return st_py_outcomes_close(state, like, state->sample, are_filled, (st_py_outcome *[]){&tokens, &numbers, NULL});
}

static int list_counted(st_py_state *state, const sampling *made, int64_t *counts, st_py_outcome *tokens, st_py_outcome *numbers) {
    results to = {.counts = counts};
    if (run_released(state, made, &to) < 0) return -1;
    for (int64_t i = 0; i < st_py_rows_count(&made->rows); i++) to.capacity += counts[i];
    if (st_py_outcome_make(state, &made->logits, ST_I64, 1, &to.capacity, tokens) < 0 ||
        st_py_outcome_make(state, &made->logits, ST_F64, 1, &to.capacity, numbers) < 0)
        return -1;
    to.tokens = (int64_t *)(void *)tokens->array.data;
    to.numbers = (double *)(void *)numbers->array.data;
    return to.capacity == 0 ? 0 : run_released(state, made, &to);
}

static PyObject *list(st_py_state *state, sampling *made) {
    st_py_outcome tokens = {.object = NULL}, numbers = {.object = NULL}, counts = {.object = NULL};
    const st_py_array *like = &made->logits;
    const int are_filled = st_py_outcome_make(state, like, ST_I64, made->rows.dims, made->rows.shape, &counts) == 0 &&
                           list_counted(state, made, (int64_t *)(void *)counts.array.data, &tokens, &numbers) == 0;
    return st_py_outcomes_close(state, like, state->candidates, are_filled, (st_py_outcome *[]){&tokens, &numbers, &counts, NULL});
}

/* How filters follow each other. */
typedef struct filter_order {
    int min_p_last, temperature_last;
} filter_order;

/* The arguments and keywords of a call of sample. */
static PyObject *sample_on_gpu(const void *argument) {
    PyObject *const *call = argument;
    return st_py_call_in("spiraltorch._gpu.sampling", "sample", call[0], call[1]);
}

/* call: as for sample_on_gpu, or NULL to reject the GPU arrays of other libraries. */
static PyObject *answer(st_py_state *state, PyObject *given, const st_py_sampling_words *words, filter_order order,
                        PyObject *(*make)(st_py_state *state, sampling *made), PyObject *const *call) {
    sampling made = {.request = {.min_p_last = order.min_p_last}, .temperature_last = order.temperature_last};
    PyObject *result = NULL;
    if (st_py_array_import(state, given, "logits", 0, &made.logits) < 0)
        return made.logits.is_on_gpu && call != NULL ? st_py_answer_on_gpu(sample_on_gpu, call) : NULL;
    if (prepare(state, &made, words) == 0) result = make(state, &made);
    close_sampling(&made);
    return result;
}

PyObject *st_py_sample(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"logits",
                            "temperature",
                            "top_k",
                            "top_p",
                            "min_p",
                            "seed",
                            "step",
                            "leave_out",
                            "min_p_last",
                            "temperature_last",
                            "prompt",
                            "generated",
                            "logit_bias",
                            "repetition_penalty",
                            "frequency_penalty",
                            "presence_penalty",
                            NULL};
    PyObject *logits;
    st_py_sampling_words given = {0};
    filter_order order = {0, 0};
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "O|OOOOOO$OppOOOOOO:sample", names, &logits, &given.temperature, &given.top_k,
                                     &given.top_p, &given.min_p, &given.seed, &given.step, &given.leave_out, &order.min_p_last,
                                     &order.temperature_last, &given.prompt, &given.generated, &given.bias, &given.repetition,
                                     &given.frequency, &given.presence))
        return NULL;
    if (st_py_is_gpu_tensor(st_py_state_of(module), logits))
        return st_py_call_in("spiraltorch._tensor.sampling", "sample", arguments, words);
    return answer(st_py_state_of(module), logits, &given, order, draw, (PyObject *[]){arguments, words});
}

PyObject *st_py_candidates(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"logits",
                            "temperature",
                            "top_k",
                            "top_p",
                            "min_p",
                            "leave_out",
                            "min_p_last",
                            "temperature_last",
                            "prompt",
                            "generated",
                            "logit_bias",
                            "repetition_penalty",
                            "frequency_penalty",
                            "presence_penalty",
                            NULL};
    PyObject *logits;
    st_py_sampling_words given = {0};
    filter_order order = {0, 0};
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "O|OOOO$OppOOOOOO:candidates", names, &logits, &given.temperature, &given.top_k,
                                     &given.top_p, &given.min_p, &given.leave_out, &order.min_p_last, &order.temperature_last,
                                     &given.prompt, &given.generated, &given.bias, &given.repetition, &given.frequency, &given.presence))
        return NULL;
    return answer(st_py_state_of(module), logits, &given, order, list, NULL);
}
