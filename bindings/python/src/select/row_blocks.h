/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_blocks.h - visits the rows of an array in blocks that each fit one engine call. The GIL is not required. */
#ifndef ST_PY_ROW_BLOCKS_H
#define ST_PY_ROW_BLOCKS_H

#include "arrays/layout.h"
#include "spiraltorch/status.h"

typedef struct st_py_block {
    st_dtype dtype;
    const char *data; /* element (0, 0) */
    int64_t rows, cols, row_stride, col_stride;
    int64_t first, step; /* the C-order index of the first row, and the index step between rows */
} st_py_block;

/*
 * Calls visit for each block until it fails, and returns its last status. is_ordered: rows come in C order, so that errors name
 * the first row with NaN.
 */
st_status st_py_visit_blocks(const st_py_rows *rows, st_dtype dtype, int is_ordered,
                             st_status (*visit)(const st_py_block *block, void *argument), void *argument);

#endif
