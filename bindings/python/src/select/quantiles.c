/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* quantiles.c - quantiles along an axis of any array, with one library call per block of rows. */
#include "select/quantile_blocks.h"
#include "select/selecting.h"

struct quantiles {
    st_context *engine;
    const st_py_job *work;
    int64_t rows; /* the total over all blocks */
    char *to;
};

static st_status visit(const st_py_block *block, void *argument) {
    const struct quantiles *all = argument;
    const st_py_job *work = all->work;

    st_quantile_request request;
    st_quantile_request_init(&request, block->rows, block->cols, work->count);
    request.dtype = work->dtype;
    request.method = work->method;
    request.nan = work->nan;
    request.row_stride = block->row_stride;
    request.col_stride = block->col_stride;
    request.value_row_stride = block->step;
    request.value_stride = all->rows;
    request.device = work->device;

    char *to = all->to + block->first * st_dtype_size(work->result);
    const st_status status = work->formula != NULL ? st_quantiles_by_formula(all->engine, &request, work->formula, block->data, work->q, to)
                                                   : st_quantiles(all->engine, &request, block->data, work->q, to);

    /* The engine's message counts rows from the start of this block, so correct it. */
    return status == ST_E_NAN ? st_py_place_nan(block->first) : status;
}

st_status st_py_compute_quantiles(st_context *engine, const st_py_job *work, const st_py_rows *rows, char *to) {
    struct quantiles all = {.engine = engine, .work = work, .rows = st_py_rows_count(rows), .to = to};
    if (rows->dims == 0 && rows->col_stride == 1) /* a single row needs no blocks */
        return visit(
            &(st_py_block){.data = rows->data, .rows = 1, .cols = rows->cols, .row_stride = rows->cols, .col_stride = 1, .step = 1}, &all);

    /* With nan="error", visit the rows in order, so that the error names the first NaN. */
    const int is_ordered = work->nan == ST_QUANTILE_NAN_REFUSED;
    return st_py_visit_blocks(rows, work->dtype, is_ordered, visit, &all);
}
