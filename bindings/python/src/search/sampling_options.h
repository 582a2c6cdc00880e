/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* sampling_options.h - sampling options, each either one number for all rows or an array with one per row. */
#ifndef ST_PY_SAMPLING_OPTIONS_H
#define ST_PY_SAMPLING_OPTIONS_H

#include "arrays/index_filter.h"

/* The arguments of a call, as borrowed references. Omitted ones are NULL. */
typedef struct st_py_sampling_words {
    PyObject *temperature, *top_k, *top_p, *min_p, *seed, *step, *leave_out;
    PyObject *prompt, *generated, *bias, *repetition, *frequency, *presence;
} st_py_sampling_words;

/* The engine's two option structs for each row, and the memory that they point to. */
typedef struct st_py_sampling {
    st_sampling *sampling;
    st_penalties *penalties;
    int64_t *biased;
    double *biases;
    st_py_picked leave_out, prompt, generated; /* the first may be a mask, which no entry has */
} st_py_sampling;

/*
 * Fills *to for rows of `cols` tokens. A single seed is combined with each row's index, and a seed of None is random. Raises TypeError or
 * ValueError with the argument's name. Call st_py_sampling_free afterward, even on failure.
 */
int st_py_read_sampling(st_py_state *state, const st_py_sampling_words *given, int64_t rows, int64_t cols, st_py_sampling *to);
void st_py_sampling_free(st_py_sampling *sampling);

/*
 * _token_lists(given, name, rows, vocabulary): reads leave_out, prompt or generated as sample does, without checking the tokens' range.
 * Returns the bytes of two int64 arrays: all tokens, and the end of each row's, or one end if the rows share them.
 */
PyObject *st_py_token_lists(PyObject *module, PyObject *arguments);

#endif
