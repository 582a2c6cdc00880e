/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* rank_job.h - the state of one selection call, which run_rank.c and nan_check.c share. */
#ifndef ST_CPU_RANK_JOB_H
#define ST_CPU_RANK_JOB_H

#include "base/pool.h"
#include "cpu/run.h"
#include "cpu/run_room.h"
#include "cpu/select.h"
#include "cpu/topk/key_ranges.h"
#include "spiraltorch/trace.h"

struct job {
    const st_rank_request *request;
    const st_rank_buffers *buffers;
    const st_group_rows *groups; /* rows of varying length; NULL if the rows start row_stride elements apart */
    const st_cpu_kernels *kernels;
    st_cpu_shape shape;
    st_cpu_room room;
    st_order near_order;
    char *workspace;
    st_trace *trace; /* the calling thread's, or NULL */
    int64_t width, rows_per_item, items;
    st_batching batching;
    size_t size, index_size; /* the sizes in bytes of one input element and of one output index */
    _Atomic int64_t nan_row; /* the lowest row number in which a NaN has been found so far; INT64_MAX if there is none */

    /*
     * If each row is ranked by one thread and all rows have the same length, `row` and `selection` hold the setup that they share. If rows
     * are split among threads, `row` describes the one that is being processed.
     */
    st_cpu_row row;
    st_cpu_selection selection;

    /* The state of the current split row. */
    size_t lo, hi;    /* the wanted ranks are [lo, hi), counted from the nearer end of the order */
    int64_t position; /* the row's position in the row list */
    char *window;     /* the selected entries, which are divided into `parts` consecutive parts for a parallel sort */
    size_t count;     /* the number of those entries */
    int parts, half;  /* half: the number of parts on each side of the current partitioning step */
    const st_key_ranges *ranges;
};

/*
 * Returns the row number at a position of the row list. The caller's row list and lengths were validated, but another thread may have
 * changed them since. This function and length_of therefore read each value only once, and replace one that is out of range with 0.
 */
static inline int64_t row_at(const struct job *job, int64_t position) {
    if (job->buffers->row_list == NULL) return position;
    const int64_t number = *(const volatile int64_t *)&job->buffers->row_list[position];
    return number < 0 || number >= job->request->rows ? 0 : number;
}

static inline size_t length_of(const struct job *job, int64_t number) {
    if (job->buffers->lengths == NULL) return (size_t)job->request->cols;
    const int64_t length = *(const volatile int64_t *)&job->buffers->lengths[number];
    return length < 0 || length > job->request->cols ? 0 : (size_t)length;
}

static inline const char *elements_of(const struct job *job, int64_t number) {
    return (const char *)job->buffers->input + number * job->request->row_stride * (int64_t)job->size;
}

/* Fails with ST_E_NAN, naming the first NaN of the lowest row that has one. The job's rows must have been divided into items. */
st_status st_cpu_refuse_nan(struct job *job, st_pool *pool, int32_t workers);

#endif
