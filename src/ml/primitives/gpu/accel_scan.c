/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accel_scan.c - scans on an accelerator, by the algorithm of Hillis and Steele (1986), which needs no kernel of its own. Each of log2(n)
 * rounds combines every element with the one that is twice as far behind as in the last round:
 *
 *     1  2  3  4   5
 *     1  3  5  7   9     distance 1
 *     1  3  6  10  14    distance 2
 *     1  3  6  10  15    distance 4
 *
 * A linear scan composes the maps x -> factor * x + term, so it also scans the factors.
 */
#include "base/fail.h"
#include "primitives/accelerator.h"

typedef struct scan {
    st_accelerator *device;
    st_dtype type;
    int32_t axis;
    int reverse;
} scan;

/* `count` elements along the axis, from number `first` in the scan's direction. */
static st_accel_array part_of(const scan *s, const st_accel_array *array, int64_t first, int64_t count) {
    st_accel_array part = *array;
    part.offset += (s->reverse ? array->shape[s->axis] - first - count : first) * array->strides[s->axis];
    part.shape[s->axis] = count;
    return part;
}

/* to = op(from, from at a distance, factors). */
static st_status combine(const scan *s, int32_t op, int64_t distance, const st_accel_array *from, const st_accel_array *factors,
                         const st_accel_array *to) {
    const int64_t count = from->shape[s->axis] - distance;
    const st_accel_array done = part_of(s, from, 0, distance), done_to = part_of(s, to, 0, distance);
    const st_accel_array later = part_of(s, from, distance, count), earlier = part_of(s, from, 0, count),
                         out = part_of(s, to, distance, count);
    const st_accel_array by = factors != NULL ? part_of(s, factors, distance, count) : later;
    const st_accel_map_call call = {
        .op = op, .derivative = ST_FORWARD, .type = s->type, .operands = {&later, &earlier, factors != NULL ? &by : NULL}, .out = &out};
    const st_status status = st_accel_map(s->device, &call);
    return status == ST_OK ? st_accel_copy(s->device, &done, &done_to) : status;
}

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

st_status st_accel_scan(st_accelerator *device, int32_t kind, const st_accel_array *x, const st_accel_array *factors, int32_t axis,
                        int reverse, const st_accel_array *out) {
    const scan s = {device, st_compute_type(out->dtype) == ST_U8 ? ST_I64 : st_compute_type(out->dtype), axis, reverse};
    const int64_t length = x->shape[axis];
    if (operator_of(kind) < 0) return st_fail(ST_E_UNSUPPORTED, "GPUs have no scan for the positions of extremes");
    int64_t count = 1;
    for (int32_t i = 0; i < x->axes; i++) count *= x->shape[i];

    /* The terms alternate between the first two, and the factors between the others. */
    st_accel_array spare[4] = {{0}};
    st_status status = ST_OK;
    for (int i = 0; i < (factors != NULL ? 4 : 2) && status == ST_OK; i++) {
        spare[i] = st_accel_contiguous(NULL, s.type, x->axes, x->shape);
        status = st_accel_take(device, s.type, count, 0, &spare[i].buffer);
    }
    int turn = 0;
    for (int64_t distance = 1; distance < length && status == ST_OK; distance *= 2, turn ^= 1) {
        status = combine(&s, operator_of(kind), distance, x, factors, &spare[turn]);
        x = &spare[turn];
        if (status != ST_OK || factors == NULL || 2 * distance >= length) continue;
        status = combine(&s, ST_MAP_MUL, distance, factors, NULL, &spare[2 + turn]);
        factors = &spare[2 + turn];
    }
    if (status == ST_OK) status = st_accel_copy(device, x, out);
    for (int i = 0; i < 4; i++) st_accel_give(device, spare[i].buffer);
    return status;
}
