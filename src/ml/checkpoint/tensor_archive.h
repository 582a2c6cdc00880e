/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* tensor_archive.h - a common interface to .safetensors and .npz files, for model and optimizer checkpoints. */
#ifndef ST_CHECKPOINT_TENSOR_ARCHIVE_H
#define ST_CHECKPOINT_TENSOR_ARCHIVE_H

#include "checkpoint/npz.h"
#include "checkpoint/stored_tensor.h"
#include "io/source.h"

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

/* Describes a tensor to write. The name must be shorter than ST_STORED_NAME_BYTES. elements (`bytes` bytes) is not copied. */
void st_stored_tensor_fill(st_stored_tensor *tensor, const char *name, const char *type, int32_t axes, const int64_t *shape,
                           const void *elements, size_t bytes);

/* Writes the tensors atomically, in the format of the path's extension, and sets their offsets. ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY. */
st_status st_tensor_archive_write(const st_host *host, const char *path, st_stored_tensor *tensors, size_t count);

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

typedef struct st_tensor_archive {
    const st_host *host;
    st_source source;
    st_stored_tensor *tensors;
    size_t count;
    size_t tensor_bytes; /* size of the tensor list, for safetensors */
    uint64_t data_at;    /* file offset of the first tensor's data */
    st_npz npz;          /* npz.host is NULL for a .safetensors file */
} st_tensor_archive;

/*
 * Opens an untrusted file and lists its tensors. Close it only if this succeeds.
 * Errors: ST_E_FORMAT, ST_E_ARGUMENT, ST_E_IO, ST_E_UNSUPPORTED, ST_E_MEMORY.
 */
st_status st_tensor_archive_open(const st_host *host, const char *path, st_tensor_archive *archive);
void st_tensor_archive_close(st_tensor_archive *archive);

/* Returns NULL if no tensor has this name. */
const st_stored_tensor *st_tensor_archive_find(const st_tensor_archive *archive, const char *name);

/* Reads a tensor's raw data, end - begin bytes. Errors as above. */
st_status st_tensor_archive_read(const st_tensor_archive *archive, const st_stored_tensor *tensor, void *elements);

/* Reads a tensor into `to` (f32 or f64, same shape), widening it if needed. Narrowing f64 to f32 is ST_E_ARGUMENT. */
st_status st_tensor_archive_read_numbers(const st_tensor_archive *archive, const st_stored_tensor *tensor, const st_tensor *to);

#endif
