/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* output_blocks.c - see output_blocks.h. */
#include "filters/output_blocks.h"

#include <stdlib.h>
#include <string.h>

#include "base/inline.h"
#include "base/invariant.h"

enum { CACHE_LINE = 64 };

/* A block fits the L2 cache. It is smaller if that is needed to balance the threads. */
enum { MIN_BLOCK_BYTES = 1 << 15, MAX_BLOCK_BYTES = 1 << 18, BLOCKS_PER_THREAD = 2 };

/* Starting a line of the input, or a run of the output, takes about as long as filtering this many bytes. */
enum { LINE_START_BYTES = 512, RUN_START_BYTES = 128 };

/* Larger windows lose more at the edges of blocks than by scattered stores. */
enum { MAX_WINDOW_BYTES = 768 };

int st_needs_output_blocks(const st_filter_job *job) {
    const st_job_axis *x = &job->axes[job->x];
    int64_t box = x->size;
    int has_runs = 0;
    for (int32_t i = 0; i < job->x; i++) {
        box *= job->axes[i].size;
        has_runs |= job->axes[i].value_stride == job->channels;
    }
    return has_runs && box * job->size <= MAX_WINDOW_BYTES && x->value_stride > llabs(x->stride);
}

/* ---- The shape of a block ---- */

/* Axes that do not advance by whole pixels, as those with one index, come last. */
static int64_t sort_key(const st_filter_job *job, int32_t axis) {
    const int64_t stride = job->axes[axis].value_stride;
    return stride < job->channels ? INT64_MAX : stride;
}

static void sort_axes(const st_filter_job *job, int32_t *order) {
    for (int32_t axis = 0; axis < job->x; axis++) {
        int32_t i = axis;
        for (; i > 0 && sort_key(job, order[i - 1]) > sort_key(job, axis); i--) order[i] = order[i - 1];
        order[i] = axis;
    }
}

/* A run continues into the next axis only if the block spans the axes before it. Sets run_axes, and returns a run's elements. */
static int64_t find_run(const st_filter_job *job, st_output_blocks *blocks) {
    int64_t length = job->channels;
    for (blocks->run_axes = 0; blocks->run_axes < job->x;) {
        const int32_t axis = blocks->order[blocks->run_axes];
        if (job->axes[axis].value_stride != length) break;
        length *= blocks->extents[axis];
        blocks->run_axes++;
        if (blocks->extents[axis] < job->axes[axis].extent) break;
    }
    ST_INVARIANT(blocks->run_axes > 0);
    return length;
}

/* The relative extra work that comes from cutting the array into blocks along an axis. */
static double overhead_of(const st_filter_job *job, const st_output_blocks *blocks, int32_t axis, int64_t run_length) {
    const double extent = (double)blocks->extents[axis];
    double overhead = (double)(job->axes[axis].size - 1) / extent; /* the keys that two blocks load */
    if (axis == job->x) overhead += LINE_START_BYTES / (extent * (double)(job->channels * job->size));
    if (axis == blocks->order[blocks->run_axes - 1]) overhead += RUN_START_BYTES / (double)(run_length * job->size);
    if (llabs(job->axes[axis].stride) < llabs(job->axes[job->x].stride)) overhead += 1 / extent; /* its lines share cache lines */
    return overhead;
}

/* Returns -1 if the block is the whole array. */
static int32_t axis_to_grow(const st_filter_job *job, const st_output_blocks *blocks, int64_t run_length) {
    int32_t chosen = -1;
    double largest = -1;
    for (int32_t axis = job->x; axis >= 0; axis--) {
        if (blocks->extents[axis] == job->axes[axis].extent) continue;
        const double overhead = overhead_of(job, blocks, axis, run_length);
        if (overhead <= largest) continue;
        largest = overhead;
        chosen = axis;
    }
    return chosen;
}

static int64_t max_block_bytes(const st_filter_job *job) {
    if (job->threads == 1) return MAX_BLOCK_BYTES;
    const int64_t share = job->elements * job->size / job->threads / BLOCKS_PER_THREAD;
    return st_filter_min(st_filter_max(share, MIN_BLOCK_BYTES), MAX_BLOCK_BYTES);
}

/* Starts from one pixel, and keeps doubling the axis with the most overhead. */
static void choose_extents(const st_filter_job *job, st_output_blocks *blocks) {
    const int64_t max_bytes = max_block_bytes(job);
    int64_t bytes = job->channels * job->size;
    for (int32_t i = 0; i < job->dimensions; i++) blocks->extents[i] = 1;
    for (;;) {
        const int32_t axis = axis_to_grow(job, blocks, find_run(job, blocks));
        if (axis < 0) return;
        const int64_t extent = st_filter_min(2 * blocks->extents[axis], job->axes[axis].extent);
        bytes = bytes / blocks->extents[axis] * extent;
        if (bytes > max_bytes) return;
        blocks->extents[axis] = extent;
    }
}

void st_plan_output_blocks(const st_filter_job *job, st_output_blocks *blocks) {
    sort_axes(job, blocks->order);
    choose_extents(job, blocks);
    /* With an odd number of cache lines per line, a column of the buffer is spread over all cache sets. */
    const int64_t cache_lines = st_filter_parts(blocks->extents[job->x] * job->channels * job->size, CACHE_LINE) | 1;
    int64_t stride = cache_lines * CACHE_LINE / job->size;
    blocks->strides[job->x] = job->channels;
    for (int32_t i = 0; i < job->x; i++) {
        blocks->strides[blocks->order[i]] = stride;
        stride *= blocks->extents[blocks->order[i]];
    }
    blocks->bytes = stride * job->size;
}

st_filter_job st_buffered_job(const st_filter_job *job, const st_output_blocks *blocks, const st_filter_tile *block, char *buffer) {
    st_filter_job buffered = *job;
    for (int32_t i = 0; i < job->dimensions; i++) buffered.axes[i].value_stride = blocks->strides[i];
    buffered.values = buffer;
    buffered.first_value = st_filter_offset(job->dimensions, blocks->strides, block->corner);
    return buffered;
}

/* ---- Storing a block ---- */

/* Copies each pixel as two words, which may overlap. A word is at least half a pixel. */
INLINE void copy_pixels(size_t word, size_t pixel, const char *from, int64_t pitch, int64_t count, char *to) {
    ST_INVARIANT(word <= pixel && pixel <= 2 * word);
    for (int64_t i = 0; i < count; i++, to += pixel) {
        memcpy(to, from + i * pitch, word);
        if (pixel > word) memcpy(to + pixel - word, from + i * pitch + pixel - word, word);
    }
}

/* For pixels that have no SIMD transpose. The usual sizes avoid a call of memcpy for each. */
static void copy_run(size_t pixel, const char *from, int64_t pitch, int64_t count, char *to) {
    if (pixel <= 4)
        copy_pixels(2, pixel, from, pitch, count, to);
    else if (pixel <= 8)
        copy_pixels(4, pixel, from, pitch, count, to);
    else if (pixel <= 16)
        copy_pixels(8, pixel, from, pitch, count, to);
    else if (pixel <= 32)
        copy_pixels(16, pixel, from, pitch, count, to);
    else
        copy_pixels(pixel, pixel, from, pitch, count, to);
}

INLINE void prefetch_run(const char *run, int64_t bytes) {
    for (int64_t at = 0; at < bytes; at += CACHE_LINE) __builtin_prefetch(run + at, 1);
    __builtin_prefetch(run + bytes - 1, 1);
}

/* Transposes `lines` lines of `width` pixels, which are `pitch` elements apart. */
static void store_runs(const st_filter_job *job, const char *from, int64_t pitch, int64_t lines, int64_t width, char *to) {
    const int64_t size = job->size, pixel = job->channels * size, run_stride = job->axes[job->x].value_stride;
    if (job->channels > 1) {
        for (int64_t x = 0; x < width; x++) copy_run((size_t)pixel, from + x * pixel, pitch * size, lines, to + x * run_stride * size);
        return;
    }
    /* Narrow strips finish a few runs at a time. Runs are too short for the hardware to prefetch. */
    const int64_t strip = CACHE_LINE / size;
    for (int64_t x = 0; x < width; x += strip) {
        for (int64_t next = x + strip; next < st_filter_min(x + 2 * strip, width); next++)
            prefetch_run(to + next * run_stride * size, lines * size);
        st_filter_transpose(job, from + x * size, pitch, lines, st_filter_min(strip, width - x), to + x * run_stride * size, run_stride);
    }
}

void st_output_block_store(const st_filter_job *job, const st_output_blocks *blocks, const st_filter_tile *block, const char *buffer) {
    st_filter_tile outer = *block; /* without the axes of a run */
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, lines = 1;
    for (int32_t i = 0; i < blocks->run_axes; i++) {
        lines *= block->extents[blocks->order[i]];
        outer.extents[blocks->order[i]] = 1;
    }
    do {
        const char *from = buffer + st_filter_offset(job->x, blocks->strides, index) * job->size;
        store_runs(job, from, blocks->strides[blocks->order[0]], lines, block->extents[job->x], st_line_output(job, block, index));
    } while (st_filter_next(job->x, outer.extents, index));
}
