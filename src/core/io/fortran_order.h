/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* fortran_order.h - reads a Fortran-order (column-major) array in C order. */
#ifndef ST_IO_FORTRAN_ORDER_H
#define ST_IO_FORTRAN_ORDER_H

#include "io/source.h"

typedef struct st_fortran_array {
    const st_host *host;
    const st_source *source; /* must be seekable unless `held` is set */
    int64_t offset;          /* the byte offset of the array's data in the source */
    const int64_t *shape;
    int32_t dims;
    int64_t elements, size; /* bytes of an element */
    void *held;             /* all the data, if read from a pipe */
    size_t held_room;
    void *scratch;
} st_fortran_array;

/* Returns the preferred number of elements per read: whole slices of the first axis, if they fit in 16 MiB. */
int64_t st_fortran_step(const st_fortran_array *array);

/*
 * Reads elements [first, first + count) in C order. Not thread-safe. Errors: ST_E_FORMAT if the source is truncated, ST_E_IO, ST_E_MEMORY.
 */
st_status st_fortran_read(st_fortran_array *array, int64_t first, int64_t count, void *elements);

/* Buffers all the data of a non-seekable source. Memory grows only as data arrives. Errors as above. */
st_status st_fortran_hold(st_fortran_array *array);

void st_fortran_release(st_fortran_array *array);

#endif
