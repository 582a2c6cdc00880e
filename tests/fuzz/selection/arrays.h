/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* arrays.h - strided inputs with structured data, and outputs that detect missing and stray writes. */
#ifndef ST_FUZZ_ARRAYS_H
#define ST_FUZZ_ARRAYS_H

#include "elements.h"
#include "fuzz_case.h"

typedef struct matrix {
    element_type type;
    int64_t rows, cols, row_stride, col_stride;
    void *origin; /* element (0, 0) */
} matrix;

/* Returns `count` elements of the case's dtype, in which a pattern starts again after each `period`. */
const uint64_t *choose_data(fuzz_case *test, int64_t count, int64_t period);

/* Returns element 0 of an array with the elements [first, last]. It ends where its block does, and its alignment varies. */
void *choose_storage(fuzz_case *test, int64_t first, int64_t last);

/* Any layout: contiguous, transposed, padded, reversed or overlapping. */
matrix choose_layout(fuzz_case *test, int64_t rows, int64_t cols);

/* Any shape with at most this many elements, from one long row to many short ones. */
matrix choose_matrix(fuzz_case *test, int64_t elements);

static inline uint64_t matrix_at(const matrix *input, int64_t row, int64_t col) {
    return load_element(&input->type, input->origin, row * input->row_stride + col * input->col_stride);
}

/* The rows of a matrix as groups: element (row, col) becomes element col * rows + row of a column, with the code `row`. */
st_chunk interleave_rows(fuzz_case *test, const matrix *input);
const int32_t *interleaved_codes(fuzz_case *test, const matrix *input);

typedef struct output {
    const char *name;
    element_type type;
    int64_t row_stride, col_stride, size;
    void *data;
} output;

typedef enum output_layout { PACKED, PADDED_ROWS, ANY_STRIDES } output_layout;

/* Returns an output of at least one row and column, filled with a marker. */
output choose_output(fuzz_case *test, const char *name, st_dtype dtype, int64_t rows, int64_t cols, output_layout layout);

/* Each of these returns or checks an element, and restores its marker. For expect_value, all NaNs are equal. */
uint64_t take_output(const output *result, int64_t row, int64_t col);
void expect_bits(const output *result, int64_t row, int64_t col, uint64_t expected);
void expect_value(const output *result, int64_t row, int64_t col, uint64_t expected);

/* Call after every element was taken. */
void expect_no_other_writes(const output *result);

#endif
