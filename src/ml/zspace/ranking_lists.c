/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* ranking_lists.c - checks of lists of rows and of the points that they name. */
#include "zspace/ranking_lists.h"

#include <stdatomic.h>

#include "base/dispatch.h"
#include "base/fail.h"
#include "base/struct_size.h"
#include "tensor/operands.h"
#include "zspace/ball.h"

/* Rows in one thread's item. */
enum { ITEM_ROWS = 4096 };

static const st_ranking_kernels *kernels_for(st_isa isa) {
    return ST_FOR_ISA(isa, &st_ranking_portable, &st_ranking_portable, &st_ranking_avx2, &st_ranking_avx512);
}

st_status st_ranking_read(const st_ranking_lists *given, size_t point_count, st_ranking_lists *lists) {
    const st_status status = ST_READ_STRUCT(st_ranking_lists, lists, given, "lists");
    if (status != ST_OK) return status;
    if (lists->count < 0) return st_fail(ST_E_ARGUMENT, "lists: count is %lld", (long long)lists->count);
    if (lists->count == 0) return ST_OK;
    if (lists->starts == NULL || lists->positives == NULL || lists->rows == NULL)
        return st_fail(ST_E_ARGUMENT, "lists: starts, positives or rows is NULL");
    if (lists->starts[0] != 0)
        return st_fail(ST_E_ARGUMENT, "lists: starts[0] is %lld; it must be 0", (long long)lists->starts[0]);
    for (int64_t i = 0; i < lists->count; i++) {
        const int64_t start = lists->starts[i], end = lists->starts[i + 1], positives = lists->positives[i];
        if (end <= start) return st_fail(ST_E_ARGUMENT, "lists: list %lld has no anchor", (long long)i);
        if (positives < 0 || positives >= end - start)
            return st_fail(ST_E_ARGUMENT, "lists: list %lld has %lld rows; its anchor and %lld positives do not fit", (long long)i,
                           (long long)(end - start), (long long)positives);
    }
    for (int64_t i = 0; i < lists->starts[lists->count]; i++)
        if ((uint64_t)lists->rows[i] >= point_count)
            return st_fail(ST_E_ARGUMENT, "lists: rows[%lld] is %lld; there are %zu points", (long long)i, (long long)lists->rows[i],
                           point_count);
    return ST_OK;
}

typedef struct search {
    const st_ranking_call *call;
    _Atomic int64_t outside; /* position of the first row outside the ball so far */
} search;

static void search_item(void *argument, int64_t item, int32_t worker) {
    search *all = argument;
    const st_ranking_lists *lists = &all->call->lists;
    const int64_t first = item * ITEM_ROWS, left = lists->starts[lists->count] - first;
    const int64_t count = left < ITEM_ROWS ? left : ITEM_ROWS;
    const int64_t inside = (int64_t)all->call->kernels->count_inside(&all->call->points, lists->rows + first, (size_t)count);
    (void)worker;
    if (inside == count) return;
    int64_t known = atomic_load(&all->outside);
    while (first + inside < known && !atomic_compare_exchange_weak(&all->outside, &known, first + inside)) {}
}

st_status st_ranking_outside(int64_t row) {
    return st_fail(ST_E_RANGE, "points: row %lld is not inside the ball; st_tensor_project_to_poincare brings rows there",
                   (long long)row);
}

static st_status check_points(const st_ranking_call *call) {
    const int64_t rows = call->lists.count == 0 ? 0 : call->lists.starts[call->lists.count];
    search all = {call, rows};
    st_resources_run(call->resources, (rows + ITEM_ROWS - 1) / ITEM_ROWS, search_item, &all);
    const int64_t outside = atomic_load(&all.outside);
    return outside == rows ? ST_OK : st_ranking_outside(call->lists.rows[outside]);
}

st_status st_ranking_open(st_context *context, const st_tensor *points, double curvature, st_ranking_call *call) {
    st_ball ball;
    if (!st_operand_has_floats(points)) return st_operand_refused("points", points);
    const st_status status = st_ball_of(curvature, ST_BALL_MARGIN_F32, &ball);
    if (status != ST_OK) return status;
    const st_resources *resources = st_resources_of(context);
    *call = (st_ranking_call){.resources = resources,
                              .kernels = kernels_for(resources->isa),
                              .points = {points->data, points->cols, points->row_stride, ball.c, ball.least_gap, (float)ball.root},
                              .point_count = points->rows};
    return ST_OK;
}

st_status st_ranking_begin(st_context *context, const st_tensor *points, double curvature, const st_ranking_lists *lists,
                           st_ranking_call *call) {
    st_status status = st_ranking_open(context, points, curvature, call);
    if (status == ST_OK) status = st_ranking_read(lists, points->rows, &call->lists);
    return status == ST_OK ? check_points(call) : status;
}
