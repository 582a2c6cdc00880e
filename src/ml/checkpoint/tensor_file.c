/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor_file.c - saves and loads a single tensor as a .npy file. */
#include "base/fail.h"
#include "base/fp_env.h"
#include "base/show_text.h"
#include "spiraltorch/io.h"
#include "spiraltorch/model.h"
#include "tensor/tensor.h"

st_status st_tensor_save(const st_tensor *tensor, const char *path) {
    ST_PLAIN_FLOATS;
    if (tensor == NULL) return st_fail(ST_E_ARGUMENT, "tensor is NULL; give a tensor");
    if (path == NULL) return st_fail(ST_E_ARGUMENT, "path is NULL; name a file");
    const int64_t one = 1;
    const size_t size = (size_t)st_dtype_size(tensor->dtype);
    const int is_number = tensor->axes == 0;
    st_npy_writer *writer;
    st_status status = st_npy_create(&tensor->resources->host, path, tensor->dtype, is_number ? 1 : tensor->axes,
                                     is_number ? &one : tensor->shape, &writer);
    for (size_t row = 0; row < tensor->rows && status == ST_OK; row++)
        status = st_npy_append(writer, (const char *)tensor->elements + row * tensor->row_stride * size, (int64_t)tensor->cols);
    if (status == ST_OK) return st_npy_commit(writer);
    st_npy_discard(writer);
    return status;
}

static st_status read_tensor(st_context *context, st_array_reader *reader, const char *path, st_tensor **tensor) {
    st_array_info info = {.struct_size = sizeof info};
    char name[ST_SHOWN_PATH_BYTES];
    st_status status = st_array_get_info(reader, &info);
    if (status != ST_OK) return status;
    if (info.dtype != ST_F32 && info.dtype != ST_F64 && info.dtype != ST_I64)
        return st_fail(ST_E_UNSUPPORTED, "%s: has elements of %s; tensors have f32, f64 or i64", st_show_path(name, path),
                       st_dtype_name(info.dtype));
    /* The size of a pipe or of compressed data is unknown, so its header could make us allocate far more memory than there is data. */
    if (!info.seekable)
        return st_fail(ST_E_UNSUPPORTED, "%s: is compressed, or a pipe; use an uncompressed regular file", st_show_path(name, path));
    status = st_tensor_create_shaped(context, info.dtype, info.dims, info.shape, NULL, tensor);
    if (status == ST_OK && info.elements > 0) status = st_array_read_at(reader, 0, info.elements, st_tensor_elements(*tensor));
    if (status == ST_OK) return ST_OK;
    st_tensor_destroy(*tensor);
    *tensor = NULL;
    return status;
}

st_status st_tensor_load(st_context *context, const char *path, st_tensor **tensor) {
    ST_PLAIN_FLOATS;
    const st_array_options options = {.struct_size = sizeof options, .format = ST_FORMAT_NPY};
    st_array_reader *reader;
    if (tensor == NULL) return st_fail(ST_E_ARGUMENT, "tensor is NULL; give the address of a pointer");
    *tensor = NULL;
    if (path == NULL) return st_fail(ST_E_ARGUMENT, "path is NULL; name a file");
    st_status status = st_array_open(&st_resources_of(context)->host, path, &options, &reader);
    if (status != ST_OK) return status;
    status = read_tensor(context, reader, path, tensor);
    st_array_close(reader);
    return status;
}
