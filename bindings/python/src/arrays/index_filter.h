/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* index_filter.h - reads row or column filters, given as indices or boolean masks, either for the whole batch or per row. */
#ifndef ST_PY_INDEX_FILTER_H
#define ST_PY_INDEX_FILTER_H

#include "arrays/arrays.h"

enum { ST_PY_NO_MASKS, ST_PY_MASKS_PER_ROW, ST_PY_ALL_MASKS };

/* Describes what a filter argument selects from. */
typedef struct st_py_pickable {
    const char *name, *each; /* the argument's name, and the batch unit: "row" or "query" */
    int64_t batch, length;   /* the batch size, and the number of candidates; length -1 rejects booleans */
    int32_t kept_masks;      /* which boolean arrays stay masks; the others are converted to indices */
    int32_t refuses_padding; /* 1: -1 in a Python list is an error */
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
 * Reads indices or booleans from a list, a set, an array, a list with one of these per batch row, or a sparse matrix. A mask has
 * `length` entries. Indices are not range-checked. None gives an empty filter. Raises TypeError or ValueError with the argument's name.
 * Call st_py_picked_free afterward, even on failure.
 */
int st_py_pick(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked);
void st_py_picked_free(st_py_picked *picked);

/*
 * st_py_pick for `search` and `leave_out`. It also refuses integers that look like a mask. -1 in an array is the padding of a result, and
 * is dropped. In a Python list it may mean the last candidate, and is an error.
 */
int st_py_pick_filter(st_py_state *state, PyObject *given, const st_py_pickable *from, st_py_picked *picked);

/*
 * Raises ValueError and returns -1 if ids look like a mask for an index of `vectors` vectors. There are `count` ids in `lists` lists, and
 * ends may be NULL for one list.
 */
int st_py_refuse_mask_as_ids(const char *name, const int64_t *ids, int64_t count, const int64_t *ends, int64_t lists, int64_t vectors);

/* Returns 1 if a mask that is read in place no longer has its memory, with an exception. */
int st_py_picked_has_moved(const st_py_state *state, const st_py_picked *picked, const char *name);

/* Whether an object is a sparse matrix of SciPy's, in any format, or a sparse tensor. */
int st_py_is_sparse(st_py_state *state, PyObject *given);

/* Reads integers of any shape in C order: a scalar, a list, a list of equal-length lists, or an array. */
int st_py_pick_shaped(st_py_state *state, PyObject *given, const char *name, st_py_picked *picked, int32_t *dims, int64_t *shape);

/* Returns the indices of one row and sets *count. There are none if the filter is a mask. */
const int64_t *st_py_picked_row(const st_py_picked *picked, int64_t row, int64_t *count);

#endif
