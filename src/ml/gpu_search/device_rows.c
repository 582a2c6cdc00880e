/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* device_rows.c - centers and scales database rows, and uploads them. */
#include "gpu_search/device_rows.h"

#include <math.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"
#include "nearest/exact_kernels.h"
#include "spiraltorch/nearest.h"

/* A slab fits the smallest storage binding of WebGPU, and so do its scores for a batch of queries. */
enum { MOST_ELEMENTS = 1 << 24, MOST_ROWS = 1 << 16 };

/* The rows that determine a center and a scale, and the elements of one upload. */
enum { SAMPLE = 31, UPLOAD_ELEMENTS = 1 << 20 };

/* Typical rows have |x'| up to 1. One much longer would loosen the error bound of its whole slab. */
enum { LONGEST = 8 };

/* A slab gets a new center when added rows have doubled its outliers, and there are more than this. */
enum { FEW_OUTLIERS = 64 };

int64_t st_slab_most_rows(int64_t cols) {
    const int64_t fit = MOST_ELEMENTS / cols;
    return fit < 1 ? 1 : fit < MOST_ROWS ? fit : MOST_ROWS;
}

static double squared_norm(const st_device_rows *rows, const double *vector) {
    const void *elements = vector;
    double squares;
    st_exact_kernels_for(rows->resources->isa)->sums(ST_SQUARES, 1, (size_t)rows->cols, NULL, &elements, 1, &squares);
    return squares;
}

double st_read_vector(const st_device_rows *rows, st_dtype dtype, const char *from, int64_t col_stride, int is_unit, double *to) {
    const st_exact_kernels *exact = st_exact_kernels_for(rows->resources->isa);
    if (col_stride == 1)
        exact->widen_fully(dtype, (size_t)rows->cols, from, to);
    else
        for (int64_t col = 0; col < rows->cols; col++)
            exact->widen_fully(dtype, 1, from + col * col_stride * st_dtype_size(dtype), to + col);
    const double squares = squared_norm(rows, to);
    if (!is_unit) return squares;
    if (!(squares > 1e-150 && squares < 1e150)) return (double)NAN;
    const double factor = 1 / sqrt(squares);
    for (int64_t col = 0; col < rows->cols; col++) to[col] *= factor;
    return squares;
}

/* Returns 0 if the row cannot be used. */
static int read_row(const st_device_rows *rows, st_host_rows data, int64_t row, double *to) {
    const char *from = data.table != NULL ? data.table[row] : data.first + row * rows->row_stride * st_dtype_size(rows->dtype);
    return isfinite(st_read_vector(rows, rows->dtype, from, rows->col_stride, rows->metric == ST_NEAREST_COSINE, to));
}

/* ---- the center and the scale ---- */

static void insert_sorted(double *sorted, size_t count, double number) {
    for (; count > 0 && sorted[count - 1] > number; count--) sorted[count] = sorted[count - 1];
    sorted[count] = number;
}

/* The center is the sample's median in each column, and the scale comes from a high quantile of its distances. Outliers move neither. */
static void choose_frame(const st_device_rows *rows, st_host_rows data, int64_t count, double *sample, st_slab *slab) {
    const size_t cols = (size_t)rows->cols;
    const int64_t tried = count < SAMPLE ? count : SAMPLE;
    double sorted[SAMPLE] = {0};
    size_t taken = 0;
    int exponent;
    for (int64_t i = 0; i < tried; i++) taken += (size_t)read_row(rows, data, i * count / tried, sample + taken * cols);
    for (size_t col = 0; col < cols; col++) {
        for (size_t i = 0; i < taken; i++) insert_sorted(sorted, i, sample[i * cols + col]);
        slab->center[col] = sorted[taken / 2];
    }
    for (size_t i = 0; i < taken; i++) {
        for (size_t col = 0; col < cols; col++) sample[i * cols + col] -= slab->center[col];
        insert_sorted(sorted, i, squared_norm(rows, sample + i * cols));
    }
    const double typical = taken > 0 ? sorted[(taken - 1) * 9 / 10] : 0;
    (void)frexp(fmin(fmax(sqrt(typical > 0 ? typical : squared_norm(rows, slab->center)), 0x1p-100), 0x1p100), &exponent);
    slab->scale = ldexp(1, -exponent);
}

/* ---- rows ---- */

static void place_row(const st_device_rows *rows, st_host_rows data, int64_t row, double *space, st_slab *slab, float *to) {
    double squares = (double)INFINITY;
    if (read_row(rows, data, row, space)) {
        for (int64_t col = 0; col < rows->cols; col++) space[col] = (space[col] - slab->center[col]) * slab->scale;
        squares = squared_norm(rows, space);
    }
    if (!(squares <= LONGEST * LONGEST)) {
        memset(to, 0, (size_t)rows->cols * sizeof *to);
        slab->host_offsets[row] = ST_ABSENT;
        slab->outliers++;
        return;
    }
    for (int64_t col = 0; col < rows->cols; col++) to[col] = (float)space[col];
    slab->host_offsets[row] = rows->metric == ST_NEAREST_DOT ? 0 : (float)(squares / 2);
    slab->longest = fmax(slab->longest, sqrt(squares));
}

/* Uploads the rows that the slab lacks. If it is empty, it first gets a center and a scale. */
static st_status upload_rows(const st_device_rows *rows, st_host_rows data, int64_t count, st_slab *slab) {
    const int64_t cols = rows->cols, first = slab->count, fit = UPLOAD_ELEMENTS / cols + 1,
                  step = count - first < fit ? count - first : fit;
    const int64_t doubles = (first == 0 ? SAMPLE : 1) * cols;
    const size_t bytes = (size_t)doubles * sizeof(double) + (size_t)(step * cols) * sizeof(float);
    double *space = st_allocate(&rows->resources->host, bytes);
    if (space == NULL) return st_fail(ST_E_MEMORY, "no memory for the %zu bytes of an upload", bytes);
    float *staged = (float *)(void *)(space + doubles);
    st_status status = ST_OK;
    if (first == 0) choose_frame(rows, data, count, space, slab);
    for (int64_t row = first; row < count && status == ST_OK; row += step) {
        const int64_t now = count - row < step ? count - row : step;
        for (int64_t i = 0; i < now; i++) place_row(rows, data, row + i, space, slab, staged + i * cols);
        status = st_accel_upload(rows->device, slab->vectors, ST_F32, row * cols, now * cols, staged);
    }
    if (status == ST_OK) status = st_accel_upload(rows->device, slab->offsets, ST_F32, first, count - first, slab->host_offsets + first);
    if (first == 0) slab->first_outliers = slab->outliers;
    slab->count = count;
    st_release(&rows->resources->host, space, bytes);
    return status;
}

static st_status rebuild(const st_device_rows *rows, st_host_rows data, int64_t count, int64_t max_rows, st_slab *slab) {
    const st_host *host = &rows->resources->host;
    st_slab_free(rows, slab);
    slab->room = 2 * count < max_rows ? 2 * count : max_rows;
    slab->center = st_allocate(host, (size_t)rows->cols * sizeof *slab->center);
    slab->host_offsets = st_allocate(host, (size_t)slab->room * sizeof *slab->host_offsets);
    if (slab->center == NULL || slab->host_offsets == NULL)
        return st_fail(ST_E_MEMORY, "no memory for the norms of %lld rows", (long long)slab->room);
    st_status status = st_accel_take(rows->device, ST_F32, slab->room * rows->cols, 1, &slab->vectors);
    if (status == ST_OK) status = st_accel_take(rows->device, ST_F32, slab->room, 1, &slab->offsets);
    return status == ST_OK ? upload_rows(rows, data, count, slab) : status;
}

st_status st_slab_extend(const st_device_rows *rows, st_host_rows data, int64_t count, int64_t max_rows, st_slab *slab) {
    if (count <= slab->count) return ST_OK;
    const int fits = count <= slab->room;
    st_status status = fits ? upload_rows(rows, data, count, slab) : ST_OK;
    if (status == ST_OK && (!fits || slab->outliers > 2 * slab->first_outliers + FEW_OUTLIERS))
        status = rebuild(rows, data, count, max_rows, slab);
    if (status != ST_OK) st_slab_free(rows, slab);
    return status;
}

void st_slab_free(const st_device_rows *rows, st_slab *slab) {
    st_accel_give(rows->device, slab->vectors);
    st_accel_give(rows->device, slab->offsets);
    st_release(&rows->resources->host, slab->center, (size_t)rows->cols * sizeof *slab->center);
    st_release(&rows->resources->host, slab->host_offsets, (size_t)slab->room * sizeof *slab->host_offsets);
    *slab = (st_slab){0};
}
