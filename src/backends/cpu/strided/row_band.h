/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* row_band.h - one band of rows, and its selection. */
#ifndef ST_CPU_ROW_BAND_H
#define ST_CPU_ROW_BAND_H

#include "base/pool.h"
#include "cpu/kernels.h"
#include "cpu/strided/band_plan.h"

typedef struct st_row_band {
    const st_band_plan *plan;
    const st_cpu_kernels *kernels;
    const st_rank_buffers *buffers;
    st_pool *pool;      /* NULL unless threads share the band */
    char *memory;       /* laid out by plan->memory */
    size_t size;        /* of an element */
    size_t first, rows; /* positions (row_axes.h), or entries of the row list */
    int64_t *lengths;   /* a private copy; NULL if the rows are whole */
    size_t longest;
} st_row_band;

/* Rows of a band that have one stride. */
typedef struct st_row_run {
    st_strided_matrix input;
    st_row_offsets offsets; /* of its first row */
} st_row_run;

/* The run that starts at a row of the band. */
st_row_run st_band_run_at(const st_row_band *band, size_t row, size_t max_rows);

/* The length of the row with this number. It is read once and kept in range, since another thread may have changed it. */
size_t st_band_length_of(const st_row_band *band, int64_t number);

/* Ranks the band and writes its results. Sets `lengths` and `longest`. Errors, whose messages are of no use: ST_E_NAN, ST_E_STATE. */
st_status st_band_rank(st_row_band *band);

#endif
