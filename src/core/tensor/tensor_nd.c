/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor_nd.c - N-dimensional tensors and their batched matrix products. */
#include <stdio.h>
#include <string.h>

#include "base/checked.h"
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/memory.h"
#include "tensor/operands.h"
#include "tensor/strided_matmul.h"

const char *st_shape_text(int32_t axes, const int64_t *shape, char text[ST_SHAPE_TEXT]) {
    if (axes == 0) return "one number";
    size_t used = 0;
    for (int32_t axis = 0; axis < axes; axis++)
        used += (size_t)snprintf(text + used, ST_SHAPE_TEXT - used, axis == 0 ? "%lld" : " x %lld", (long long)shape[axis]);
    return text;
}

st_status st_shape_check(const char *name, int32_t axes, const int64_t *shape, int64_t size, int64_t *count) {
    if (axes < 0 || axes > ST_TENSOR_AXES) return st_fail(ST_E_ARGUMENT, "%s: %d axes; tensors have 0 to %d", name, axes, ST_TENSOR_AXES);
    if (shape == NULL && axes > 0) return st_fail(ST_E_ARGUMENT, "%s: the shape is NULL; give the sizes of %d axes", name, axes);
    /* `least` is the product of the nonzero sizes. It must fit in memory even if another axis makes the tensor empty. */
    int64_t elements = 1, least = 1;
    for (int32_t axis = 0; axis < axes; axis++) {
        if (shape[axis] < 0) return st_fail(ST_E_ARGUMENT, "%s: axis %d has %lld elements", name, axis, (long long)shape[axis]);
        elements *= shape[axis] == 0 ? 0 : 1;
        if (shape[axis] > 0 && !st_multiply_i64(least, shape[axis], &least)) least = INT64_MAX;
        if (least > PTRDIFF_MAX / size) {
            char text[ST_SHAPE_TEXT];
            return st_fail(ST_E_ARGUMENT, "%s: %s numbers do not fit in memory", name, st_shape_text(axes, shape, text));
        }
    }
    *count = elements * least;
    return ST_OK;
}

static st_status view(const st_resources *resources, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements,
                      st_tensor **tensor) {
    st_tensor *made = st_allocate(&resources->host, sizeof *made);
    if (made == NULL) return st_fail(ST_E_MEMORY, "no memory for a tensor");
    const int64_t cols = axes > 0 ? shape[axes - 1] : 1;
    *made = (st_tensor){.resources = resources, .elements = elements, .dtype = dtype, .axes = axes, .cols = (size_t)cols};
    made->data = dtype == ST_F32 ? elements : NULL;
    made->row_stride = made->cols;
    made->rows = 1;
    for (int32_t axis = 0; axis < axes; axis++) {
        made->shape[axis] = shape[axis];
        if (axis < axes - 1) made->rows *= (size_t)shape[axis];
    }
    *tensor = made;
    return ST_OK;
}

static st_status check(st_dtype dtype, int32_t axes, const int64_t *shape, st_tensor **tensor, int64_t *count) {
    if (tensor == NULL) return st_fail(ST_E_ARGUMENT, "tensor is NULL; give the address of a pointer");
    *tensor = NULL;
    if (dtype != ST_F32 && dtype != ST_F64 && dtype != ST_I64)
        return st_fail(ST_E_ARGUMENT, "dtype: %s; tensors have elements of f32, f64 or i64",
                       st_dtype_name(dtype) != NULL ? st_dtype_name(dtype) : "no dtype");
    return st_shape_check("shape", axes, shape, st_dtype_size(dtype), count);
}

st_status st_tensor_view_shaped(st_context *context, st_dtype dtype, int32_t axes, const int64_t *shape, void *elements,
                                st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    int64_t count = 0;
    const st_status status = check(dtype, axes, shape, tensor, &count);
    if (status != ST_OK) return status;
    if (elements == NULL && count > 0) return st_fail(ST_E_ARGUMENT, "elements is NULL, but the tensor is not empty");
    if ((uintptr_t)elements % (uintptr_t)st_dtype_size(dtype) != 0)
        return st_fail(ST_E_ARGUMENT, "elements are not aligned to their %lld bytes", (long long)st_dtype_size(dtype));
    return view(st_resources_of(context), dtype, axes, shape, count > 0 ? elements : NULL, tensor);
}

st_status st_tensor_create_shaped(st_context *context, st_dtype dtype, int32_t axes, const int64_t *shape, const void *elements,
                                  st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    int64_t count = 0;
    const st_status status = check(dtype, axes, shape, tensor, &count);
    if (status != ST_OK) return status;
    const st_resources *resources = st_resources_of(context);
    const size_t bytes = (size_t)(count * st_dtype_size(dtype));
    void *memory = elements != NULL ? st_allocate(&resources->host, bytes) : st_allocate_zeroed(&resources->host, bytes);
    if (memory == NULL && bytes > 0) return st_fail(ST_E_MEMORY, "no memory for a tensor's %zu bytes", bytes);
    const st_status viewed = view(resources, dtype, axes, shape, memory, tensor);
    if (*tensor == NULL) {
        st_release(&resources->host, memory, bytes);
        return viewed;
    }
    (*tensor)->owned = bytes;
    if (elements != NULL && bytes > 0) memcpy(memory, elements, bytes);
    return ST_OK;
}

st_dtype st_tensor_dtype(const st_tensor *tensor) { return tensor == NULL ? 0 : tensor->dtype; }
int32_t st_tensor_axes(const st_tensor *tensor) { return tensor == NULL ? 0 : tensor->axes; }
int64_t st_tensor_count(const st_tensor *tensor) { return tensor == NULL ? 0 : (int64_t)(tensor->rows * tensor->cols); }
void *st_tensor_elements(const st_tensor *tensor) { return tensor == NULL ? NULL : tensor->elements; }

int64_t st_tensor_size(const st_tensor *tensor, int32_t axis) {
    if (tensor == NULL) return 0;
    if (axis < 0) axis += tensor->axes;
    return axis < 0 || axis >= tensor->axes ? 0 : tensor->shape[axis];
}

/* ---- products --------------------------------------------------------------------------------------------------------- */

static st_status check_factor(const char *name, const st_tensor *tensor, st_dtype dtype) {
    if (tensor == NULL) return st_operand_missing(name);
    if (tensor->dtype != dtype || dtype == ST_I64)
        return st_fail(ST_E_ARGUMENT, "%s has elements of %s; a product's tensors are all f32 or all f64", name,
                       st_dtype_name(tensor->dtype));
    if (tensor->axes < 2) return st_fail(ST_E_ARGUMENT, "%s has %d axes; a matrix has 2", name, tensor->axes);
    return ST_OK;
}

static st_strided factor(const st_tensor *tensor, int turned) {
    const size_t rows = (size_t)st_tensor_size(tensor, -2), stride = tensor->row_stride;
    return (st_strided){tensor->elements, turned ? 1 : stride, turned ? stride : 1, tensor->axes > 2 ? rows * stride : 0};
}

static int overlap(const st_tensor *a, const st_tensor *b) {
    const size_t size = (size_t)st_dtype_size(a->dtype);
    const char *first = a->elements, *second = b->elements;
    return first != NULL && second != NULL && first < second + b->rows * b->row_stride * size &&
           second < first + a->rows * a->row_stride * size;
}

st_status st_tensor_products(const st_tensor *a, int32_t turn_a, const st_tensor *b, int32_t turn_b, st_tensor *out) {
    ST_PLAIN_FLOATS;
    if (out == NULL) return st_operand_missing("out");
    st_status status = check_factor("out", out, out->dtype);
    if (status == ST_OK) status = check_factor("a", a, out->dtype);
    if (status == ST_OK) status = check_factor("b", b, out->dtype);
    if (status != ST_OK) return status;
    char text[ST_SHAPE_TEXT], needed[ST_SHAPE_TEXT];
    const int64_t rows = st_tensor_size(a, turn_a ? -1 : -2), terms = st_tensor_size(a, turn_a ? -2 : -1);
    const int64_t cols = st_tensor_size(b, turn_b ? -2 : -1), terms_of_b = st_tensor_size(b, turn_b ? -1 : -2);
    if (terms != terms_of_b)
        return st_fail(ST_E_ARGUMENT, "a's matrices have %lld columns and b's %lld rows; they must be equal", (long long)terms,
                       (long long)terms_of_b);
    const st_tensor *batch = a->axes >= b->axes ? a : b;
    int64_t shape[ST_TENSOR_AXES], batches = 1;
    for (int32_t axis = 0; axis < batch->axes - 2; axis++) batches *= shape[axis] = batch->shape[axis];
    shape[batch->axes - 2] = rows;
    shape[batch->axes - 1] = cols;
    for (int i = 0; i < 2; i++) {
        const st_tensor *side = i == 0 ? a : b;
        if (side->axes > 2 && (side->axes != batch->axes || memcmp(side->shape, shape, (size_t)(side->axes - 2) * sizeof *shape) != 0))
            return st_fail(ST_E_ARGUMENT, "%s is %s; its first axes must be those of %s, or none", i == 0 ? "a" : "b",
                           st_shape_text(side->axes, side->shape, text), i == 0 ? "b" : "a");
    }
    if (out->axes != batch->axes || memcmp(out->shape, shape, (size_t)out->axes * sizeof *shape) != 0)
        return st_fail(ST_E_ARGUMENT, "out is %s; it must be %s", st_shape_text(out->axes, out->shape, text),
                       st_shape_text(batch->axes, shape, needed));
    if (overlap(out, a) || overlap(out, b))
        return st_fail(ST_E_ARGUMENT, "out overlaps %s; give other memory", overlap(out, a) ? "a" : "b");
    const st_resources *resources = out->resources;
    const st_product product = {.dtype = out->dtype,
                                .batches = (size_t)batches,
                                .rows = (size_t)rows,
                                .cols = (size_t)cols,
                                .terms = (size_t)terms,
                                .a = factor(a, turn_a),
                                .b = factor(b, turn_b),
                                .out = out->elements,
                                .out_row = out->row_stride,
                                .out_batch = (size_t)rows * out->row_stride};
    const size_t bytes = st_product_workspace(resources, resources->threads, &product);
    void *workspace = st_allocate(&resources->host, bytes);
    if (workspace == NULL && bytes > 0) return st_fail(ST_E_MEMORY, "no memory for the %zu bytes that a matrix product works in", bytes);
    st_product_run(resources, resources->threads, &product, workspace);
    st_release(&resources->host, workspace, bytes);
    return ST_OK;
}
