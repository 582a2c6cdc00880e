/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fortran_order.c - reads a Fortran-order array, as pandas writes them, in C order.
 *
 * Each column (one index in all later axes) is contiguous in the file. A C-order range covers a set of rows, so the matching part of every
 * column is read and scattered into the result. Columns are visited in file order. Short columns are read many at a time, gaps included.
 *
 * Example: shape (4, 2) is stored as a0 a1 a2 a3 b0 b1 b2 b3. Rows 1 and 2 are a1 b1 a2 b2, so a1 a2 go to positions 0 and 2, and b1 b2 go
 * to positions 1 and 3.
 */
#include "io/fortran_order.h"

#include <string.h>

#include "base/fail.h"
#include "base/memory.h"

/* If the wanted parts of consecutive columns are at most NEAR_BYTES apart in the file, one read fetches them together with the gaps. */
enum { SCRATCH_BYTES = 256 << 10, NEAR_BYTES = 16 << 10, STEP_BYTES = 16 << 20, PART_BYTES = 4096 };

int64_t st_fortran_step(const st_fortran_array *array) {
    const int64_t row = array->shape[0] > 0 ? array->elements / array->shape[0] : 1, most = STEP_BYTES / array->size;
    if (array->elements <= most) return array->elements;
    if (row >= most) return most;
    const int64_t rows = PART_BYTES / array->size, least = (1 << 20) / array->size / row;
    return (rows > least ? rows : least) * row < most ? (rows > least ? rows : least) * row : most / row * row;
}

static st_status fail_short(const st_fortran_array *array) {
    return st_fail(ST_E_FORMAT, "%s: ended before its %lld bytes of data; it is truncated", array->source->name,
                   (long long)(array->elements * array->size));
}

/* Points *bytes at `count` elements in file order, starting at element `first`. They are in `held`, or are read into `scratch`. */
static st_status read_stored(const st_fortran_array *array, int64_t first, int64_t count, const char **bytes) {
    const size_t wanted = (size_t)(count * array->size);
    size_t got = 0;
    if (array->held != NULL) {
        *bytes = (const char *)array->held + first * array->size;
        return ST_OK;
    }
    const st_status status = st_source_read(array->source, array->offset + first * array->size, array->scratch, wanted, -1, &got);
    *bytes = array->scratch;
    return status == ST_OK && got < wanted ? fail_short(array) : status;
}

/* Scatters `count` contiguous elements of `size` bytes to a destination whose stride is `stride` elements. */
static void scatter(const char *from, char *to, int64_t count, int64_t stride, int64_t size) {
    switch (size) {
        case 1:
            for (int64_t i = 0; i < count; i++) to[i * stride] = from[i];
            break;
        case 2:
            for (int64_t i = 0; i < count; i++) memcpy(to + i * stride * 2, from + i * 2, 2);
            break;
        case 4:
            for (int64_t i = 0; i < count; i++) memcpy(to + i * stride * 4, from + i * 4, 4);
            break;
        case 8:
            for (int64_t i = 0; i < count; i++) memcpy(to + i * stride * 8, from + i * 8, 8);
            break;
        default:
            for (int64_t i = 0; i < count; i++) memcpy(to + i * stride * 16, from + i * 16, 16);
            break;
    }
}

/*
 * Converts a column's number in the file to its position within a row of the C-order result. Both enumerate the axes after the first: in
 * the file the second axis varies fastest, and in C order the last one does.
 */
static int64_t position_of(const st_fortran_array *array, int64_t column) {
    int64_t position = 0, stride = array->elements / array->shape[0];
    for (int32_t axis = 1; axis < array->dims; axis++) {
        stride /= array->shape[axis];
        position += column % array->shape[axis] * stride;
        column /= array->shape[axis];
    }
    return position;
}

/* Reads the C-order positions [from, end) of each of the rows [row, row + rows). `to` receives position `from` of the first row. */
static st_status read_rows(const st_fortran_array *array, int64_t row, int64_t rows, int64_t from, int64_t end, char *to) {
    const int64_t length = array->shape[0], columns = array->elements / length, size = array->size;
    const int64_t room = SCRATCH_BYTES / size;
    /* With more than two axes, the wanted positions may be in any column of the file, so all columns are visited. */
    const int64_t first = array->dims == 2 ? from : 0, last = array->dims == 2 ? end : columns;
    for (int64_t column = first; column < last;) {
        /* If the gaps between the wanted parts are small, read as many columns at once as fit in scratch. Otherwise read one at a time. */
        int64_t together = (length - rows) * size <= NEAR_BYTES && rows <= room ? (room - rows) / length + 1 : 1;
        if (together > last - column) together = last - column;
        for (int64_t at = 0; at < rows; at += room) {
            const int64_t part = together > 1 ? length * (together - 1) + rows : rows - at < room ? rows - at : room;
            const char *bytes = NULL;
            const st_status status = read_stored(array, column * length + row + at, part, &bytes);
            if (status != ST_OK) return status;
            for (int64_t i = 0; i < together; i++) {
                const int64_t position = position_of(array, column + i);
                if (position < from || position >= end) continue;
                char *start = to + ((position - from) + at * columns) * size;
                scatter(bytes + i * length * size, start, together > 1 ? rows : part, columns, size);
            }
        }
        column += together;
    }
    return ST_OK;
}

st_status st_fortran_read(st_fortran_array *array, int64_t first, int64_t count, void *elements) {
    if (array->scratch == NULL && array->held == NULL) array->scratch = st_allocate(array->host, SCRATCH_BYTES);
    if (array->scratch == NULL && array->held == NULL) return st_fail(ST_E_MEMORY, "no memory to read %s", array->source->name);
    char *to = elements;
    while (count > 0) {
        const int64_t columns = array->elements / array->shape[0], row = first / columns, from = first % columns;
        const int64_t rows = from == 0 && count >= columns ? count / columns : 1;
        const int64_t end = from + count < columns ? from + count : columns;
        const st_status status = read_rows(array, row, rows, from, end, to);
        if (status != ST_OK) return status;
        const int64_t done = rows > 1 ? rows * columns : end - from;
        first += done;
        count -= done;
        to += done * array->size;
    }
    return ST_OK;
}

st_status st_fortran_hold(st_fortran_array *array) {
    const size_t wanted = (size_t)(array->elements * array->size);
    size_t have = 0, got = 1;
    while (have < wanted && got > 0) {
        st_status status = st_grow(array->host, &array->held, &array->held_room, have + 1);
        if (status != ST_OK) return status;
        const size_t room = array->held_room < wanted ? array->held_room : wanted;
        status = st_source_read(array->source, array->offset + (int64_t)have, (char *)array->held + have, room - have, -1, &got);
        if (status != ST_OK) return status;
        have += got;
    }
    if (have < wanted) return fail_short(array);
    /* A decompressor verifies its checksum only at the end of the stream, so try to read one more byte to trigger that check. */
    return array->source->stage != NULL ? st_source_read(array->source, array->offset + (int64_t)have, &(char){0}, 1, -1, &got) : ST_OK;
}

void st_fortran_release(st_fortran_array *array) {
    if (array->host == NULL) return;
    st_release(array->host, array->held, array->held_room);
    st_release(array->host, array->scratch, SCRATCH_BYTES);
    array->held = array->scratch = NULL;
    array->held_room = 0;
}
