/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * cursor.h - reads and writes a strided array in row-major order, as contiguous blocks of a compute type.
 *
 * A cursor merges adjacent axes where the strides allow it, and calls the last merged axis a row. A contiguous array is therefore one row,
 * and a broadcast number is one row with a step of 0. Reading returns a pointer into the array if it can. Otherwise it gathers and converts
 * into the caller's block, which is small enough to stay in the L1 cache.
 */
#ifndef ST_PRIMITIVES_CURSOR_H
#define ST_PRIMITIVES_CURSOR_H

#include "primitives/strided.h"

enum { ST_BLOCK_BYTES = 4096 };

typedef struct st_stack_block {
    _Alignas(32) char bytes[ST_BLOCK_BYTES];
} st_stack_block;

typedef struct st_cursor {
    char *at;             /* the current element */
    int64_t left, length; /* elements left in this row, and in a whole row */
    int64_t step, size;   /* bytes to the next element of the row, and of one element */
    st_dtype dtype;
    st_isa isa;
    int32_t outer; /* the number of other axes; the arrays below list them from the fastest to the slowest */
    int64_t shape[ST_TENSOR_AXES], steps[ST_TENSOR_AXES], coordinates[ST_TENSOR_AXES];
} st_cursor;

/* Points a cursor at position `first` of an array, broadcast to a shape that is not empty. */
void st_cursor_open(st_cursor *cursor, st_isa isa, const st_ndarray *array, int32_t axes, const int64_t *shape, int64_t first);

/* Advances by count <= cursor->left elements. After the last element, the cursor returns to the first. */
static inline void st_cursor_advance(st_cursor *cursor, int64_t count) {
    if (count < cursor->left) {
        cursor->left -= count;
        cursor->at += count * cursor->step;
        return;
    }
    cursor->at -= (cursor->length - cursor->left) * cursor->step;
    cursor->left = cursor->length;
    for (int32_t axis = 0; axis < cursor->outer; axis++) {
        if (++cursor->coordinates[axis] < cursor->shape[axis]) {
            cursor->at += cursor->steps[axis];
            return;
        }
        cursor->coordinates[axis] = 0;
        cursor->at -= (cursor->shape[axis] - 1) * cursor->steps[axis];
    }
}

/* Whether the next `count` elements can be read in place as `type`. Bools are no ST_U8: shared memory may hold 255 for true. */
static inline int st_cursor_is_direct(const st_cursor *cursor, int64_t count, st_dtype type) {
    return count <= cursor->left && cursor->step == cursor->size && cursor->dtype == type;
}

/*
 * Returns the next `count` elements as `type`, and advances. If `through` is not 0, they are converted to that dtype first. `buffer` must
 * have room for them unless they are read in place.
 */
const void *st_cursor_gather(st_cursor *cursor, int64_t count, st_dtype through, st_dtype type, void *buffer);
static inline const void *st_cursor_read(st_cursor *cursor, int64_t count, st_dtype through, st_dtype type, void *buffer) {
    if (through != 0 || !st_cursor_is_direct(cursor, count, type)) return st_cursor_gather(cursor, count, through, type, buffer);
    const char *elements = cursor->at;
    st_cursor_advance(cursor, count);
    return elements;
}

/* Converts and stores `count` elements of `type`, and advances. */
void st_cursor_write(st_cursor *cursor, int64_t count, st_dtype type, const void *from);

/* Converts contiguous elements between any two dtypes. */
void st_convert(st_isa isa, int64_t count, st_dtype from_dtype, const void *from, st_dtype to_dtype, void *to);

/* Copies elements of `size` bytes. The steps are in bytes. */
void st_copy_run(int64_t count, int64_t size, const char *from, int64_t from_step, char *to, int64_t to_step);

/*
 * Calls run(argument, first, end) for pieces of [0, count), on several threads if there is enough work. cost is the approximate number of
 * cycles per item. The results of `run` must not depend on where the pieces begin.
 */
void st_run_in_pieces(const st_resources *resources, int64_t count, double cost, void (*run)(void *argument, int64_t first, int64_t end),
                      void *argument);

static inline int64_t st_least(int64_t a, int64_t b) { return a < b ? a : b; }

#endif
