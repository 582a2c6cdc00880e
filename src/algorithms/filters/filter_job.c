/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* filter_job.c - see filter_job.h. This is the only file that knows the border modes. */
#include "filters/filter_job.h"

#include "base/inline.h"
#include "base/invariant.h"
#include "cpu/quantiles/quantile_kernels.h"
#include "rank/element_bits.h"
#include "rolling/rolling_job.h"

st_filter_job st_channel_job(const st_filter_job *job, int64_t channel) {
    st_filter_job plane = *job;
    plane.channels = 1;
    plane.input += channel * job->channel_stride * job->size;
    plane.values += channel * job->size;
    return plane;
}

int st_window_has(const st_filter_job *job, const int64_t *index) {
    int64_t offset = 0;
    for (int32_t i = 0; i < job->dimensions; i++) {
        if (index[i] < 0 || index[i] >= job->axes[i].size) return 0;
        offset += index[i] * job->axes[i].footprint_stride;
    }
    return job->footprint == NULL || job->footprint[offset] != 0;
}

void st_window_offsets(const st_filter_job *job, const st_tile_layout *layout, uint32_t *offsets) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, box[ST_FILTER_DIMENSIONS];
    for (int32_t i = 0; i < job->dimensions; i++) box[i] = job->axes[i].size;
    do {
        if (job->footprint == NULL || st_window_has(job, index))
            *offsets++ = (uint32_t)st_filter_offset(job->dimensions, layout->strides, index);
    } while (st_filter_next(job->dimensions, box, index));
}

size_t st_edge_offsets(const st_filter_job *job, const st_tile_layout *layout, int32_t axis, int64_t step, uint32_t *offsets) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, box[ST_FILTER_DIMENSIONS];
    size_t count = 0;
    for (int32_t i = 0; i < job->dimensions; i++) box[i] = job->axes[i].size;
    const int is_face = job->footprint == NULL;
    const int64_t depth = is_face ? box[axis] : 1, shift = step < 0 ? 0 : depth;
    if (is_face) box[axis] = 1;
    do {
        if (job->footprint != NULL) {
            const int is_member = st_window_has(job, index);
            index[axis] += step;
            const int is_covered = st_window_has(job, index);
            index[axis] -= step;
            if (!is_member || is_covered) continue;
        }
        if (offsets != NULL)
            offsets[count] = (uint32_t)(st_filter_offset(job->dimensions, layout->strides, index) + shift * layout->strides[axis]);
        count++;
    } while (st_filter_next(job->dimensions, box, index));
    return count;
}

void st_layout_complete(const st_filter_job *job, st_tile_layout *layout) {
    layout->keys = job->channels;
    for (int32_t i = job->x; i >= 0; i--) {
        layout->strides[i] = layout->keys;
        layout->keys *= layout->extents[i] + job->axes[i].size - 1;
    }
}

int64_t st_tiles_count(const st_filter_job *job, const int64_t *extents, const st_filter_tile *region) {
    int64_t count = 1;
    for (int32_t i = 0; i < job->dimensions; i++) count *= st_filter_parts(region->extents[i], extents[i]);
    return count;
}

st_filter_tile st_tile_at(const st_filter_job *job, const int64_t *extents, const st_filter_tile *region, int64_t number) {
    st_filter_tile tile = *region;
    for (int32_t i = job->x; i >= 0; i--) {
        const int64_t parts = st_filter_parts(region->extents[i], extents[i]), first = number % parts * extents[i];
        tile.corner[i] += first;
        tile.extents[i] = st_filter_min(extents[i], region->extents[i] - first);
        number /= parts;
    }
    ST_INVARIANT(number == 0);
    return tile;
}

static int64_t modulo(int64_t index, int64_t period) {
    if (index < -period || index >= period) index %= period;
    return index < 0 ? index + period : index;
}

/* The index of the element that any index stands for, or -1 for the constant. */
static int64_t index_inside(const st_job_axis *axis, int64_t index) {
    const int64_t extent = axis->extent;
    if (index >= 0 && index < extent) return index;
    if (axis->mode == ST_BORDER_CONSTANT) return -1;
    if (axis->mode == ST_BORDER_NEAREST || extent <= 1) return index < 0 ? 0 : extent - 1;
    if (axis->mode == ST_BORDER_WRAP) return modulo(index, extent);
    const int64_t repeats_end = axis->mode == ST_BORDER_REFLECT, period = repeats_end ? 2 * extent : 2 * extent - 2;
    index = modulo(index, period);
    return index < extent ? index : period - repeats_end - index;
}

const char *st_line_input(const st_filter_job *job, const st_filter_tile *tile, const int64_t *index) {
    int64_t offset = 0;
    for (int32_t i = 0; i < job->x; i++) {
        const int64_t inside = index_inside(&job->axes[i], tile->corner[i] + index[i] - job->axes[i].before);
        ST_INVARIANT(inside >= -1 && inside < job->axes[i].extent);
        if (inside < 0) return NULL;
        offset += inside * job->axes[i].stride;
    }
    return job->input + offset * job->size;
}

char *st_line_output(const st_filter_job *job, const st_filter_tile *tile, const int64_t *index) {
    int64_t offset = tile->corner[job->x] * job->axes[job->x].value_stride;
    for (int32_t i = 0; i < job->x; i++) offset += (tile->corner[i] + index[i]) * job->axes[i].value_stride;
    return job->values + (offset - job->first_value) * job->size;
}

/* Loads pixels outside the array. They are usually one or two, so this makes their keys itself, as the recode kernel does. */
INLINE int load_border_sized(size_t size, const st_filter_job *job, const char *line, int64_t first, int64_t count, char *keys) {
    const st_job_axis *axis = &job->axes[job->x];
    const uint64_t flip = job->code.flip, infinity = job->code.infinity;
    const uint64_t magnitude = infinity == 0 ? 0 : UINT64_MAX >> (65 - 8 * size); /* integers have none */
    int has_nan = 0;
    for (int64_t i = 0; i < count; i++) {
        const int64_t inside = line == NULL ? -1 : index_inside(axis, first + i);
        ST_INVARIANT(inside >= -1 && inside < axis->extent);
        const char *pixel = inside < 0 ? job->constant : line + inside * axis->stride * (int64_t)size;
        const int64_t step = inside < 0 ? 0 : job->channel_stride * (int64_t)size;
        for (int64_t channel = 0; channel < job->channels; channel++, keys += size) {
            const uint64_t bits = st_load_bits(size, pixel + channel * step), if_negative = -(bits >> (8 * size - 1));
            has_nan |= (bits & magnitude) > infinity;
            st_store_bits(size, bits ^ flip ^ (magnitude & if_negative), keys);
        }
    }
    return has_nan;
}

static int load_border(const st_filter_job *job, const char *line, int64_t first, int64_t count, char *keys) {
    switch (job->size) {
        case 1: return load_border_sized(1, job, line, first, count, keys);
        case 2: return load_border_sized(2, job, line, first, count, keys);
        case 4: return load_border_sized(4, job, line, first, count, keys);
        default: return load_border_sized(8, job, line, first, count, keys);
    }
}

static int load_inside(const st_filter_job *job, const char *from, int64_t count, char *keys) {
    const int is_contiguous = st_line_is_contiguous(job);
    if (!is_contiguous) {
        const st_pixel_line line = {.first = from,
                                    .count = (ptrdiff_t)count,
                                    .stride = (ptrdiff_t)job->axes[job->x].stride,
                                    .channels = (ptrdiff_t)job->channels,
                                    .channel_stride = (ptrdiff_t)job->channel_stride};
        job->kernels->gather_line((ptrdiff_t)job->size, &line, keys);
    }
    return job->kernels->recode(&job->code, is_contiguous ? from : keys, keys, (size_t)(count * job->channels));
}

int st_line_load(const st_filter_job *job, const st_filter_tile *tile, const char *line, char *keys) {
    const st_job_axis *axis = &job->axes[job->x];
    const int64_t first = tile->corner[job->x] - axis->before, end = first + tile->extents[job->x] + axis->size - 1;
    if (line == NULL) return load_border(job, NULL, first, end - first, keys) && !job->ignores_nan;
    const int64_t begin = st_filter_max(first, 0), count = st_filter_min(end, axis->extent) - begin, pixel = job->channels * job->size;
    char *inner = keys + (begin - first) * pixel;
    int has_nan = load_inside(job, line + begin * axis->stride * job->size, count, inner);
    has_nan |= load_border(job, line, first, begin - first, keys);
    has_nan |= load_border(job, line, begin + count, end - begin - count, inner + count * pixel);
    return has_nan && !job->ignores_nan;
}

int st_tile_load(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, char *keys) {
    int64_t index[ST_FILTER_DIMENSIONS] = {0}, lines[ST_FILTER_DIMENSIONS];
    int has_nan = 0;
    for (int32_t i = 0; i < job->x; i++) lines[i] = tile->extents[i] + job->axes[i].size - 1;
    do {
        char *line_keys = keys + st_filter_offset(job->x, layout->strides, index) * job->size;
        has_nan |= st_line_load(job, tile, st_line_input(job, tile, index), line_keys);
    } while (st_filter_next(job->x, lines, index));
    return has_nan;
}

void st_tile_store(const st_filter_job *job, const st_tile_layout *layout, const st_filter_tile *tile, char *results) {
    const int64_t count = st_line_length(job, tile), stride = st_line_stride(job);
    int64_t index[ST_FILTER_DIMENSIONS] = {0};
    do {
        char *line = results + st_filter_offset(job->x, layout->strides, index) * job->size, *to = st_line_output(job, tile, index);
        job->kernels->recode(&job->code, line, stride == 1 ? to : line, (size_t)count);
        if (stride != 1) st_rolling_copy(job->size, count, line, 1, to, stride);
    } while (st_filter_next(job->x, tile->extents, index));
}

void st_filter_transpose(const st_filter_job *job, const char *from, int64_t from_stride, int64_t rows, int64_t cols, char *to,
                         int64_t to_stride) {
    const st_quantile_kernels *kernels = st_quantile_kernels_for(job->resources->isa);
    kernels->transpose[st_size_class(job->code.size)](from, (ptrdiff_t)from_stride, (size_t)rows, (size_t)cols, to, (ptrdiff_t)to_stride);
}
