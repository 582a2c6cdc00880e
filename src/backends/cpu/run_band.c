/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * run_band.c - band compaction in two passes: count every segment, then copy each segment to where the counts place it. A segment is a row,
 * or a part of one if the rows are too few for the threads. Between the passes, the counts hold where each segment starts, so nothing is
 * allocated.
 */
#include "base/cancellation.h"
#include "base/fail.h"
#include "base/min_max.h"
#include "base/pool.h"
#include "cpu/output.h"
#include "cpu/run.h"
#include "rank/order.h"
#include "spiraltorch/rank.h"

/* Columns copied at a time; their candidates live on the worker's stack. */
enum { BLOCK = 1024, ITEM_ELEMENTS = 1 << 15, MAX_PARTS = 256 };

struct band {
    const st_band_request *request;
    const st_band_buffers *buffers;
    const st_cpu_kernels *kernels;
    st_order order;
    uint64_t low, high;
    size_t parts, part_length; /* of a row */
    size_t segments, segments_per_item;
    int64_t *counts; /* by segment */
    int64_t total;
};

static const char *row_at(const struct band *band, int64_t row) {
    return (const char *)band->buffers->input + row * band->request->row_stride * st_dtype_size(band->request->dtype);
}

static size_t end_of(const struct band *band, int64_t item) { return st_min((size_t)(item + 1) * band->segments_per_item, band->segments); }

struct segment {
    const char *row;
    size_t first, end; /* its columns */
};

static struct segment segment_at(const struct band *band, size_t number) {
    const size_t cols = (size_t)band->request->cols;
    if (band->parts == 1) return (struct segment){row_at(band, (int64_t)number), 0, cols};
    const size_t first = number % band->parts * band->part_length;
    return (struct segment){row_at(band, (int64_t)(number / band->parts)), first, st_min(first + band->part_length, cols)};
}

static void count_segments(void *argument, int64_t item, int32_t worker) {
    const struct band *band = argument;
    const ptrdiff_t stride = (ptrdiff_t)band->request->col_stride;
    (void)worker;
    for (size_t i = (size_t)item * band->segments_per_item; i < end_of(band, item); i++) {
        const struct segment segment = segment_at(band, i);
        const char *from = segment.row + (ptrdiff_t)(segment.first * (band->order.bits / 8)) * stride;
        band->counts[i] = 0;
        if (band->low <= band->high)
            band->counts[i] = (int64_t)band->kernels->count(&band->order, from, stride, segment.end - segment.first, band->low, band->high);
    }
}

/* Where a segment's output ends, once the counts hold where segments start. */
static int64_t output_end(const struct band *band, size_t number) { return number + 1 < band->segments ? band->counts[number + 1] : band->total; }

/* Never copies more than was counted, whatever another thread does to the input meanwhile. */
static void copy_segment(const struct band *band, size_t number) {
    const st_band_request *request = band->request;
    const struct segment segment = segment_at(band, number);
    const size_t size = (size_t)st_dtype_size(request->dtype), start = (size_t)band->counts[number];
    const size_t counted = (size_t)output_end(band, number) - start;
    const size_t index_size = request->index_dtype == ST_I32 ? sizeof(int32_t) : sizeof(int64_t);
    const char *first = segment.row;
    st_wide found[BLOCK];
    uint64_t *const columns = &found[0].key; /* in their place: threads of host programs have small stacks */
    size_t written = 0;
    for (size_t at = segment.first; at < segment.end && written < counted; at += BLOCK) {
        const size_t length = st_min(segment.end - at, BLOCK);
        const char *from = first + (int64_t)at * request->col_stride * (int64_t)size;
        st_collection job = {&band->order, from, (ptrdiff_t)request->col_stride, length, at, 0, band->low, band->high, ST_WIDE_ENTRIES, SIZE_MAX};
        size_t count = band->kernels->collect(&job, found);
        if (count > counted - written) count = counted - written;
        for (size_t i = 0; i < count; i++) columns[i] = found[i].index;
        const size_t to = start + written;
        if (band->buffers->values != NULL)
            st_cpu_gather(first, (ptrdiff_t)request->col_stride, size, columns, count, (char *)band->buffers->values + to * size);
        if (band->buffers->indices != NULL)
            st_cpu_write_indices(columns, count, request->index_dtype, (char *)band->buffers->indices + to * index_size);
        written += count;
    }
}

static void copy_segments(void *argument, int64_t item, int32_t worker) {
    const struct band *band = argument;
    (void)worker;
    for (size_t i = (size_t)item * band->segments_per_item; i < end_of(band, item); i++) copy_segment(band, i);
}

static void cut_rows(struct band *band) {
    const size_t rows = (size_t)band->request->rows, cols = (size_t)band->request->cols, threads = (size_t)band->request->threads;
    band->parts = threads > 1 && rows < 4 * threads ? st_max(st_min(MAX_PARTS / rows, cols / ITEM_ELEMENTS / 2), 1) : 1;
    band->part_length = (cols + band->parts - 1) / band->parts;
    band->segments = rows * band->parts;
    band->segments_per_item = ITEM_ELEMENTS / (band->part_length + 1) + 1;
}

st_status st_cpu_run_band(const st_cpu_kernels *table, const st_band_request *request, const st_band_buffers *buffers,
                          const st_backend_services *services) {
    if (request->rows == 0) return ST_OK;
    struct band band = {.request = request, .buffers = buffers, .order = st_order_of(request->dtype, 0, ST_NAN_GREATEST)};
    band.kernels = table;
    band.low = st_key_of(&band.order, st_element_bits(request->lower, band.order.bits));
    band.high = st_key_of(&band.order, st_element_bits(request->upper, band.order.bits));
    int64_t part_counts[MAX_PARTS];
    cut_rows(&band);
    band.counts = band.parts > 1 ? part_counts : buffers->counts;
    const int64_t items = (int64_t)((band.segments - 1) / band.segments_per_item + 1);
    if (!st_pool_run_stoppable(services->pool, request->threads, items, count_segments, &band)) return st_stopped();
    for (size_t row = 0; band.parts > 1 && row < (size_t)request->rows; row++) {
        buffers->counts[row] = 0;
        for (size_t part = 0; part < band.parts; part++) buffers->counts[row] += part_counts[row * band.parts + part];
    }
    if (buffers->values == NULL && buffers->indices == NULL) return ST_OK;

    for (int64_t row = 0; row < request->rows; row++) band.total += buffers->counts[row];
    if (band.total > buffers->capacity)
        return st_fail(ST_E_CAPACITY, "capacity is %lld; the band holds %lld elements", (long long)buffers->capacity, (long long)band.total);
    int64_t start = 0;
    for (size_t i = 0; i < band.segments; i++) {
        const int64_t count = band.counts[i];
        band.counts[i] = start;
        start += count;
    }
    if (!st_pool_run_stoppable(services->pool, request->threads, items, copy_segments, &band)) return st_stopped();
    for (size_t i = 0; i < band.segments; i++) band.counts[i] = output_end(&band, i) - band.counts[i];
    return ST_OK;
}
