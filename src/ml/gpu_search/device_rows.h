/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * device_rows.h - database rows on a GPU, in slabs. A slab stores x' = scale * (x - center) as f32, where x is a row, divided by its norm
 * for cosine. Each slab has its own center and scale, so data that is far from the origin, or drifts, keeps its precision.
 */
#ifndef ST_GPU_SEARCH_DEVICE_ROWS_H
#define ST_GPU_SEARCH_DEVICE_ROWS_H

#include "base/resources.h"
#include "primitives/accelerator.h"

/* The offset of a row that the GPU must not select. It is above every real score, and finite, because WGSL does not promise infinities. */
#define ST_ABSENT 1e30F

/* What all slabs of a database have in common. */
typedef struct st_device_rows {
    const st_resources *resources;
    st_accelerator *device;
    int32_t metric;
    st_dtype dtype;
    int64_t cols, row_stride, col_stride; /* of the host's rows, in elements */
} st_device_rows;

/* The host's rows of one slab. */
typedef struct st_host_rows {
    const char *first;
    const char *const *table; /* NULL, or the address of each row, in place of `first` and the row stride */
} st_host_rows;

typedef struct st_slab {
    int64_t count, room;
    st_accel_buffer *vectors, *offsets;
    float *host_offsets; /* |x'|^2 / 2, or 0 for dot. ST_ABSENT for an outlier: a row that is far from the others, or not finite */
    int64_t outliers, first_outliers; /* now, and when the center was chosen */
    double *center;
    double scale, longest; /* longest: the greatest |x'| that is not an outlier's */
} st_slab;

/* The capacity of a full slab, in rows. */
int64_t st_slab_most_rows(int64_t cols);

/*
 * Makes a slab, zeroed at first, hold `count` rows of `data`. Those that it already has must not have changed. It will never need more
 * than `max_rows`. After a failure it is empty. Can return ST_E_MEMORY or ST_E_DEVICE.
 */
st_status st_slab_extend(const st_device_rows *rows, st_host_rows data, int64_t count, int64_t max_rows, st_slab *slab);
void st_slab_free(const st_device_rows *rows, st_slab *slab);

/* Reads a vector as doubles, divided by its norm if is_unit is set. Returns the squared norm, or NaN if that division is unsafe. */
double st_read_vector(const st_device_rows *rows, st_dtype dtype, const char *from, int64_t col_stride, int is_unit, double *to);

#endif
