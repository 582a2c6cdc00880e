/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_filter.h - reads row or column filters, given as indices or boolean masks, either for the whole batch or per row. */
#ifndef ST_PY_INDEX_FILTER_H
#define ST_PY_INDEX_FILTER_H

#include "arrays/arrays.h"

/* Describes what a filter argument selects from. */
typedef struct st_py_pickable {
    const char *name, *each; /* the argument's name, and the batch unit: "row" or "query" */
    int64_t batch, length;   /* the batch size, and the number of candidates; length -1 rejects booleans */
    int32_t takes_mask;      /* 1: a boolean array stays a mask; 0: it is converted to indices */
} st_py_pickable;

/* A parsed filter. All zero means no filter. */
typedef struct st_py_picked {
    int32_t is_given, is_for_each;
    int64_t *numbers, count, room;
    int64_t *ends; /* with is_for_each: the end offset of each row's indices */
    const uint8_t *mask;
    int64_t mask_stride; /* 0: one mask for all */
    uint8_t *copy;       /* of a non-contiguous mask */
    PyObject *held;
    st_py_array array;
} st_py_picked;

/*
 * Reads indices or booleans from a list, a set, an array, a list with one of these per batch row, or a CSR matrix. A mask has
 * `length` entries. Indices are not range-checked. None gives an empty filter. Raises TypeError or ValueError with the argument's name.
 * Call st_py_picked_free afterward, even on failure.
 */
int st_py_pick(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked);
void st_py_picked_free(st_py_picked *picked);

/*
 * Warns if the indices look like a mask of integers: every list has `length` entries, all of them 0 or 1. They remain indices. Returns 0,
 * or -1 if the warning was raised as an exception.
 */
int st_py_warn_of_integer_mask(const st_py_pickable *from, const st_py_picked *picked);

/* Whether an object is one of SciPy's sparse matrices or arrays, in any format. */
int st_py_is_sparse(PyObject *given);

/* Reads integers of any shape in C order: a scalar, a list, a list of equal-length lists, or an array. */
int st_py_pick_shaped(st_py_state *state, PyObject *given, const char *name, st_py_picked *picked, int32_t *dims, int64_t *shape);

/* Returns the indices of one row and sets *count. There are none if the filter is a mask. */
const int64_t *st_py_picked_row(const st_py_picked *picked, int64_t row, int64_t *count);

#endif
