/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_job.h - one run of topk, midk, bottomk or window, and the ways to do it in little memory. */
#ifndef ST_CLI_RANK_JOB_H
#define ST_CLI_RANK_JOB_H

#include <stddef.h>
#include <stdint.h>

#include "io/input.h"
#include "io/sink.h"
#include "text/text_output.h"
#include "spiraltorch/spiraltorch.h"

/* Bytes of input, or of state, that one step may hold. */
enum { ST_JOB_BUDGET = 16 << 20 };

/* More numbers than any text can hold: a larger K is known to be too large only when the text has ended. */
#define ST_JOB_MOST_NUMBERS (INT64_C(1) << 56)

/* What is ranked of text with groups: the numbers of each, or one number for each. */
enum { ST_EACH_NONE = 0, ST_EACH_SUM, ST_EACH_MEAN, ST_EACH_COUNT, ST_EACH_PERCENTILE };

typedef struct st_rank_job {
    const char *command;
    const char *device;
    int32_t quiet;
    int32_t kind, nan_rule, order, descending;
    int64_t k, lo, hi; /* k for all kinds but ST_WINDOW, lo and hi for that */
    int32_t ties;      /* text: all that equal the last come out too */
    int32_t each;      /* ST_EACH_* */
    double percent;    /* of ST_EACH_PERCENTILE */
    int32_t lines;     /* text: whole records come out */
    int32_t has_default_k; /* -k was not given, so a shorter row lowers it */
    int32_t nan_given; /* the person said where NaN ranks */
    int64_t width;     /* elements of a row of output */
    st_context *context;
    st_input input;
    st_sink sink;         /* of arrays */
    st_text_out text_out; /* of text */
    st_dtype dtype;
    int64_t size;               /* bytes of an element */
    int64_t outer, cols, inner; /* the array is outer x cols x inner, ranked along cols; outer -1: not known */
    void *values;               /* of arrays: the results of result_rows rows */
    int64_t *indices;
    int64_t result_rows;
} st_rank_job;

/* Closes the input and the output, and frees all that the job holds. */
void st_job_close(st_rank_job *job);

/* The window of a row of n elements: ranks [lo, hi) in a direction. */
void st_job_window(const st_rank_job *job, int64_t n, int64_t *lo, int64_t *hi, int32_t *descending);

/* malloc with overflow check; prints and returns NULL. count 0 gives one byte. */
void *st_job_allocate(const st_rank_job *job, int64_t count, int64_t size);

/*
 * A failed library call, or a NaN under --nan error at a row and a place along it. Both print and return an exit
 * status.
 */
int st_job_fail(st_rank_job *job, st_status status);
int st_job_nan(st_rank_job *job, int64_t row, int64_t index);

/* Says on standard error that something must be held, unless --quiet. */
void st_job_note(st_rank_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* `rows` rows in memory that follow one another in the input, the first of them row `first_row`. */
typedef struct st_job_rows {
    const void *elements;
    int64_t rows, cols;
    int64_t row_stride, col_stride;
    int64_t first_row;
    int64_t first_col; /* where these columns begin in the whole row: for messages alone */
    st_dtype dtype;    /* 0: the job's */
    int32_t *has_nan;  /* set to 1 in place of the message for a NaN under --nan error; NULL: the message */
} st_job_rows;

/* Up to `most` of the rows, from `first` on. */
st_job_rows st_job_part(const st_rank_job *job, const st_job_rows *rows, int64_t first, int64_t most);

typedef int st_job_visitor(st_rank_job *job, const st_job_rows *rows, void *argument);

/* Allocates job->values and job->indices, once for a job. */
int st_job_reserve_results(st_rank_job *job, int64_t rows);

/* A visitor that ranks whole rows as the job says, result_rows at a time, and gives them to the sink. */
int st_job_rank_rows(st_rank_job *job, const st_job_rows *rows, void *unused);

/* Ranks rows in memory, packed, with a window and an order of one's own. */
int st_job_select_window(st_rank_job *job, const st_job_rows *rows, int64_t lo, int64_t hi, int32_t order, void *values,
                         int64_t *indices);

/* Ranks [lo, hi) in a direction of one's own, where the whole rows are at hand. */
int st_job_select_ranks(st_rank_job *job, const st_job_rows *rows, int64_t lo, int64_t hi, int32_t descending,
                        int32_t order, void *values, int64_t *indices);

/*
 * Reads the input from here to its end in whole units of `unit` elements; gives take() one or more of them at a time,
 * numbered from 0, straight from the reader's memory where they lie there whole.
 */
int st_job_units(st_rank_job *job, int64_t unit,
                 int (*take)(st_rank_job *job, const void *elements, int64_t units, int64_t first, void *argument),
                 void *argument);

/* Reads the input in whole slabs of cols x inner elements, and gives them to take() as rows. */
int st_job_slabs(st_rank_job *job, st_job_visitor *take, void *argument);

/* Reads `count` elements of one row of a file, from `first` on. scratch: `room` elements for whole slices; unused along the last axis. */
int st_job_read_row(st_rank_job *job, int64_t row, int64_t first, int64_t count, void *to, void *scratch, int64_t room);

/* What reading tiles of so many columns over all slices of a slab takes from the file, in bytes. */
int64_t st_job_tile_bytes(const st_rank_job *job, int64_t columns);

/* Reads a file slab by slab, in tiles of `columns` whole columns, and gives each tile to take() as rows. */
int st_job_tiles(st_rank_job *job, int64_t columns, st_job_visitor *take, void *argument);

/* Ranks the rows of a file that are too long to hold, each in a few passes, and gives them to the sink. */
int st_job_passes(st_rank_job *job);

/* The strategies for arrays: along the last axis, and along another. Each fills the sink; none finishes it. */
int st_job_last_axis(st_rank_job *job);
int st_job_other_axis(st_rank_job *job);

#endif
