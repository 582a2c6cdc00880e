/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * inverse_index.h - inverse index: for each row, its positions in an index list. It lets threads partition a table's gradient by row, and
 * accumulate each row in list order.
 *
 *     indices   4 0 4 2        rows      0   2   4
 *                              starts    0   1   2     4
 *                              places    1   3   0 2
 */
#ifndef ST_AUTOGRAD_INVERSE_INDEX_H
#define ST_AUTOGRAD_INVERSE_INDEX_H

#include "autograd/tape.h"

typedef struct st_inverse_index {
    size_t count;                    /* number of distinct rows */
    int64_t *rows, *starts, *places; /* lengths: count, count + 1, and that of the list */
    void *memory;                    /* for st_tape_free */
} st_inverse_index;

/*
 * Builds the index, skipping indices outside [0, limit). The time depends only on the list's length. Returns 0 if memory runs out, and
 * stores the error on the tape.
 */
int st_inverse_index_find(st_tape *tape, const char *name, size_t count, const int64_t *indices, size_t limit, st_inverse_index *users);

/*
 * to[row] (+)= the sum of weight[place] * from[place / share] over the row's positions. Rows have `cols` elements. NULL weights means all
 * ones. `to` is a table's gradient from st_gradient_rows.
 */
void st_inverse_index_add(const st_value *value, const st_inverse_index *users, size_t cols, const void *weights, const void *from,
                          size_t share, st_value *table, void *to);

/* out[i] (+)= the sum of weights[i k + j] * table[indices[i k + j]] over j < k, for i < count. Indices out of range are skipped. */
void st_rows_combine(const st_tape *tape, size_t count, size_t k, const int64_t *indices, const void *weights, const st_tensor *table,
                     void *out, int add);

#endif
