/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* operands.c - shapes, overlaps and results that are refused. */
#include "tensor/operands.h"

#include <stdint.h>

#include "base/fail.h"

st_status st_operand_missing(const char *name) { return st_fail(ST_E_ARGUMENT, "%s is NULL; give a tensor", name); }

st_status st_operand_refused(const char *name, const st_tensor *tensor) {
    if (tensor == NULL) return st_operand_missing(name);
    return st_fail(ST_E_ARGUMENT, "%s has elements of %s; this call takes f32", name, st_dtype_name(tensor->dtype));
}

st_status st_operand_check(const char *name, const st_tensor *tensor, size_t rows, size_t cols) {
    if (!st_operand_has_floats(tensor)) return st_operand_refused(name, tensor);
    if (tensor->rows != rows || tensor->cols != cols)
        return st_fail(ST_E_ARGUMENT, "%s is %zu x %zu; it must be %zu x %zu", name, tensor->rows, tensor->cols, rows, cols);
    return ST_OK;
}

static int overlap(const st_tensor *a, const st_tensor *b) {
    if (a->data == NULL || b->data == NULL) return 0;
    if ((uintptr_t)a->data > (uintptr_t)b->data) {
        const st_tensor *first = b;
        b = a;
        a = first;
    }
    const size_t apart = ((uintptr_t)b->data - (uintptr_t)a->data) / sizeof(float);
    if (apart >= (a->rows - 1) * a->row_stride + a->cols) return 0;
    /* Between each other's rows, as the left and the right half of one matrix are. */
    return (b->rows > 1 && a->row_stride != b->row_stride) || apart % a->row_stride < a->cols ||
           a->row_stride - apart % a->row_stride < b->cols;
}

st_status st_operand_apart(const char *name, const st_tensor *input, const st_tensor *out, int in_place) {
    if (in_place && input->data == out->data && (input->row_stride == out->row_stride || out->rows == 1)) return ST_OK;
    if (!overlap(input, out)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, in_place ? "out overlaps %s without being it; give %s itself, or other memory"
                                           : "out overlaps %s; give other memory", name, name);
}

st_status st_operand_not_finite(size_t row, size_t col, double value) {
    return st_fail(ST_E_RANGE, "row %zu, column %zu of the result would be %g; out is unchanged", row, col, value);
}
