/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_scan.c - plans kernels/tensor/scan.wgsl. A line that is longer than one piece is reduced and then scanned, so each element is
 * read twice and written once, in an order that depends only on shapes, strides and binding sizes:
 *
 *     1 2 3 | 4  5  6  | 7
 *         6 |       15 | 7      the totals of the pieces
 *         6 |       21 | 28     their scan, by the same method
 *     1 3 6 | 10 15 21 | 28     each piece starts from the total before it
 */
#include <stdlib.h>

#include "primitives/cursor.h"
#include "primitives/gpu/accel_job.h"

enum { THREADS = 256, RUN = 8 /* terms per thread */, ADJACENT_LINES = 16 /* read together where lines are adjacent in memory */ };

/* The arrays of a scan, which runs forward along their last axis. Those that it lacks have no axes. */
enum { TERMS, FACTORS, CARRIES, OUT, OUT_FACTORS, ARRAYS };

typedef struct scan {
    st_accelerator *device;
    int32_t op;
    st_dtype type;
    st_accel_array arrays[ARRAYS];
    int64_t lanes, piece, segment; /* a segment is whole pieces that fit in a binding */
    int are_lanes_adjacent;
} scan;

static int32_t operator_of(int32_t kind) {
    switch (kind) {
        case ST_REDUCE_SUM: return ST_MAP_ADD;
        case ST_REDUCE_PROD: return ST_MAP_MUL;
        case ST_REDUCE_MAX: return ST_MAP_MAXIMUM;
        case ST_REDUCE_MIN: return ST_MAP_MINIMUM;
        case ST_REDUCE_LOGSUMEXP: return ST_MAP_LOGADDEXP;
        case ST_SCAN_LINEAR: return ST_MAP_ADD_SCALED;
        default: return -1;
    }
}

static int64_t length_of(const scan *s) { return s->arrays[TERMS].shape[s->arrays[TERMS].axes - 1]; }

static void choose_pieces(scan *s) {
    const st_accel_array *x = &s->arrays[TERMS];
    const int32_t last = x->axes - 1;
    int64_t adjacent_lines = 1, stride = 1;
    for (int32_t axis = 0; axis < last; axis++)
        if (x->strides[axis] != 0 && llabs(x->strides[axis]) < llabs(x->strides[last])) adjacent_lines *= x->shape[axis];
    for (int i = 0; i < ARRAYS; i++)
        if (s->arrays[i].axes > 0 && llabs(s->arrays[i].strides[last]) > stride) stride = llabs(s->arrays[i].strides[last]);
    const int64_t max_length = st_half_binding(s->device) / stride + 1;
    s->are_lanes_adjacent = adjacent_lines == 1;
    s->lanes = st_power_of_two_above(st_divide_up(st_least(length_of(s), max_length), RUN),
                                     THREADS / st_power_of_two_above(adjacent_lines, ADJACENT_LINES));
    s->piece = st_least(s->lanes * RUN, max_length);
    s->segment = max_length / s->piece * s->piece;
}

static st_status plan(st_accel_job *job) {
    const st_accel_group groups[4] = {{ST_JOB_AXES & ~ST_LAST_AXIS, 0}, {ST_LAST_AXIS, -1}};
    const int64_t lanes = job->args[0], pieces = st_job_count(job, groups[0].axes) * job->args[3];
    job->variant.threads = THREADS;
    return st_job_dispatch(job, groups, st_divide_up(pieces, THREADS / lanes), 1, (double)st_job_count(job, ST_JOB_AXES) * ST_ACCESS_WORK);
}

/* Runs the kernel on the segment from term `first` on. It writes the pieces' totals, or else all results. */
static st_status run_segment(const scan *s, int64_t first, int writes_totals) {
    static const int slots[ARRAYS] = {0, 1, 2, ST_SLOT_OUT, ST_SLOT_SECOND};
    const int64_t length = st_least(s->segment, length_of(s) - first), pieces = st_divide_up(length, s->piece), number = first / s->piece;
    st_accel_job job;
    st_job_begin(&job, s->device, ST_ACCEL_KERNEL_SCAN, s->arrays[FACTORS].axes > 0, s->type, plan);
    for (int i = 0; i < ARRAYS; i++) {
        st_accel_array part = s->arrays[i];
        if (part.axes == 0) continue;
        const int is_per_piece = i == CARRIES || (i >= OUT && writes_totals);
        part.offset += is_per_piece ? number : first * part.strides[part.axes - 1];
        part.shape[part.axes - 1] = is_per_piece ? 1 : length;
        if (i >= OUT)
            st_job_write(&job, slots[i], &part);
        else
            st_job_read(&job, slots[i], &part, 0);
        job.slots[slots[i]].reach[0] = i == CARRIES && number > 0 ? -1 : 0;
        job.slots[slots[i]].reach[1] = is_per_piece ? pieces - 1 : 0;
    }
    const int64_t args[] = {s->lanes, s->are_lanes_adjacent, s->piece, pieces, writes_totals, number};
    for (size_t i = 0; i < sizeof args / sizeof args[0]; i++) job.args[i] = (uint32_t)args[i];
    job.variant.op = (int16_t)s->op;
    job.whole = ST_LAST_AXIS;
    return st_job_run(&job);
}

static st_status run_segments(const scan *s, int writes_totals) {
    st_status status = ST_OK;
    for (int64_t first = 0; first < length_of(s) && status == ST_OK; first += s->segment) status = run_segment(s, first, writes_totals);
    return status;
}

/* Takes a contiguous array with the scan's lines, of another length. */
static st_status take_lines(const scan *s, int64_t length, st_accel_array *array) {
    st_accel_array like = s->arrays[TERMS];
    like.shape[like.axes - 1] = length;
    *array = st_accel_contiguous(NULL, s->type, like.axes, like.shape);
    return st_accel_take(s->device, s->type, array->strides[0] * array->shape[0], 0, &array->buffer);
}

static st_status run_scan(scan *s) {
    choose_pieces(s);
    const int64_t pieces = st_divide_up(length_of(s), s->piece);
    if (pieces <= 1) return run_segments(s, 0);

    scan totals = {.device = s->device, .op = s->op, .type = s->type};
    st_status status = take_lines(s, pieces, &totals.arrays[TERMS]);
    if (status == ST_OK) status = take_lines(s, pieces, &totals.arrays[OUT]);
    if (status == ST_OK && s->arrays[FACTORS].axes > 0) status = take_lines(s, pieces, &totals.arrays[FACTORS]);
    scan reduction = *s;
    reduction.arrays[OUT] = totals.arrays[TERMS];
    reduction.arrays[OUT_FACTORS] = totals.arrays[FACTORS];
    s->arrays[CARRIES] = totals.arrays[OUT];
    if (status == ST_OK) status = run_segments(&reduction, 1);
    if (status == ST_OK) status = run_scan(&totals);
    if (status == ST_OK) status = run_segments(s, 0);
    st_accel_give(s->device, totals.arrays[TERMS].buffer);
    st_accel_give(s->device, totals.arrays[FACTORS].buffer);
    st_accel_give(s->device, totals.arrays[OUT].buffer);
    return status;
}

/* The same elements, with the scan's axis last and in the scan's direction. */
static st_accel_array oriented(const st_accel_array *array, int32_t axis, int reverse) {
    st_accel_array result = *array;
    const int32_t last = array->axes - 1;
    result.shape[axis] = array->shape[last];
    result.strides[axis] = array->strides[last];
    result.shape[last] = array->shape[axis];
    result.strides[last] = reverse ? -array->strides[axis] : array->strides[axis];
    if (reverse) result.offset += (array->shape[axis] - 1) * array->strides[axis];
    return result;
}

st_status st_accel_scan(st_accelerator *device, int32_t kind, const st_accel_array *x, const st_accel_array *factors, int32_t axis,
                        int reverse, const st_accel_array *out) {
    scan s = {.device = device, .op = operator_of(kind), .type = st_compute_type(out->dtype)};
    if (s.op < 0) return st_fail(ST_E_UNSUPPORTED, "GPUs have no scan for the positions of extremes");
    for (int32_t i = 0; i < x->axes; i++)
        if (x->shape[i] == 0) return ST_OK;
    if (s.type == ST_U8) s.type = ST_I64;
    s.arrays[TERMS] = oriented(x, axis, reverse);
    if (factors != NULL) s.arrays[FACTORS] = oriented(factors, axis, reverse);
    const st_accel_array results = s.arrays[OUT] = oriented(out, axis, reverse);
    if (out->buffer != x->buffer && out->buffer != s.arrays[FACTORS].buffer) return run_scan(&s);

    /* One segment must not overwrite the inputs of the next. */
    st_status status = take_lines(&s, length_of(&s), &s.arrays[OUT]);
    if (status == ST_OK) status = run_scan(&s);
    if (status == ST_OK) status = st_accel_copy(device, &s.arrays[OUT], &results);
    st_accel_give(device, s.arrays[OUT].buffer);
    return status;
}
