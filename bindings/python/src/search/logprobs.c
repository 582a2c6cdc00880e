/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* logprobs.c - spiraltorch.logprobs: the log-probabilities of given tokens, normalized over the whole vocabulary. */
#include <string.h>

#include "arrays/index_filter.h"
#include "arrays/outcomes.h"
#include "common/arguments.h"
#include "common/failing.h"
#include "search/sampling.h"

typedef struct asked {
    st_py_array logits;
    st_py_rows rows;
    st_py_picked tokens;
    int32_t dims; /* of the tokens, and of the answer */
    int64_t shape[ST_PY_MOST_DIMS], each;
} asked;

/* Checks the shape of the tokens. For logits of shape (..., vocabulary), it must be (...), or (..., n) for n tokens per row. */
static int check_shape(asked *made) {
    const int32_t outer = made->logits.dims - 1;
    int same = made->dims == outer || made->dims == outer + 1;
    for (int32_t i = 0; i < outer && same; i++) same = made->shape[i] == made->logits.shape[i];
    made->each = made->dims > outer ? made->shape[outer] : 1;
    if (!same) PyErr_SetString(PyExc_ValueError, "tokens: expected one for each row of logits, or a list of as many for each");
    return same ? 0 : -1;
}

/*
 * Computes the log-probabilities of all rows into `to`. The engine takes a matrix, so each call covers the innermost batch axis, and the
 * loop iterates over the remaining batch axes.
 */
static st_status run(st_context *engine, const asked *made, double *to) {
    static const int64_t zeros[ST_PY_MOST_DIMS];
    const int64_t size = st_dtype_size(made->logits.dtype);
    int64_t at[ST_PY_MOST_DIMS] = {0}, offsets[ST_PY_OPERANDS] = {0};
    st_py_walk walk;
    st_status status;
    st_sample_request request;
    if (st_py_rows_count(&made->rows) == 0) return ST_OK;
    st_py_walk_of(&made->rows, zeros, zeros, &walk);
    const int32_t inner = walk.dims - 1;
    st_sample_request_init(&request, inner < 0 ? 1 : walk.shape[inner], made->rows.cols, NULL);
    request.dtype = made->logits.dtype;
    if (inner >= 0) request.row_stride = walk.strides[ST_PY_INPUT][inner];
    if (made->rows.cols > 1) request.col_stride = made->rows.col_stride;
    do {
        const int64_t first = offsets[ST_PY_ORDINAL] * made->each;
        status = st_log_probabilities(engine, &request, made->rows.data + offsets[ST_PY_INPUT] * size, made->each,
                                      made->tokens.numbers + first, to + first);
    } while (status == ST_OK && st_py_walk_next(&walk, inner, at, offsets));
    return status;
}

static PyObject *answer(st_py_state *state, const asked *made) {
    st_py_outcome numbers = {.object = NULL};
    PyObject *result = NULL;
    if (st_py_outcome_make(state, &made->logits, ST_F64, made->dims, made->shape, &numbers) < 0) return NULL;
    st_py_context *context = st_py_array_check_same(state, &made->logits, "logits") < 0 ? NULL : st_py_context_enter_here(state);
    if (context != NULL) {
        double *to = (double *)(void *)numbers.array.data;
        PyThreadState *thread = PyEval_SaveThread();
        const st_status status = run(st_py_context_engine(context), made, to);
        if (st_py_end_call(state, context, thread, status) == 0) result = st_py_outcome_finish(state, &made->logits, &numbers);
    }
    st_py_outcome_drop(&numbers);
    return result;
}

PyObject *st_py_logprobs(PyObject *module, PyObject *arguments, PyObject *words) {
    static char *names[] = {"logits", "tokens", NULL};
    st_py_state *state = st_py_state_of(module);
    PyObject *logits, *tokens, *result = NULL;
    asked made = {.dims = 0};
    if (!PyArg_ParseTupleAndKeywords(arguments, words, "OO:logprobs", names, &logits, &tokens)) return NULL;
    if (st_py_array_import(state, logits, "logits", 0, &made.logits) < 0) return NULL;
    if (st_py_check_logits(&made.logits) == 0 && st_py_pick_shaped(state, tokens, "tokens", &made.tokens, &made.dims, made.shape) == 0 &&
        check_shape(&made) == 0) {
        const st_status status = st_py_rows_open(&made.logits, made.logits.dims - 1, &made.rows);
        result = status == ST_OK ? answer(state, &made) : st_py_raise(state, status);
        st_py_rows_close(&made.rows);
    }
    st_py_picked_free(&made.tokens);
    st_py_array_release(&made.logits);
    return result;
}
