/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * npz.h - NumPy's .npz format, as written by numpy.savez and savez_compressed. It is a zip archive (PKWARE's APPNOTE 6.3) in which the
 * member "fc1.weight.npy" is the tensor "fc1.weight".
 */
#ifndef ST_CHECKPOINT_NPZ_H
#define ST_CHECKPOINT_NPZ_H

#include "checkpoint/stored_tensor.h"
#include "io/source.h"
#include "io/whole_file.h"
#include "io/zip_member.h"

/* ---- reading ---------------------------------------------------------------------------------------------------------- */

typedef struct st_npz {
    const st_host *host;
    const st_source *source;
    st_stored_tensor *tensors; /* `begin` is 0, and `end` is the size of the elements in bytes */
    st_zip_member *members;    /* members[i] is the zip member that holds tensors[i] */
    size_t count, tensor_bytes, member_bytes;
} st_npz;

/*
 * Lists the arrays of an archive whose host and source are set. Call st_npz_close even after a failure. Errors: ST_E_FORMAT (not an
 * archive, corrupt, overlapping members, a member that is not an array, or a duplicate name), ST_E_UNSUPPORTED (complex128, or zlib is
 * missing), ST_E_MEMORY.
 */
st_status st_npz_open(st_npz *archive);

/* Reads the elements of a tensor, which must be one of archive->tensors, in row-major order. Errors are as for st_npz_open. */
st_status st_npz_read(const st_npz *archive, const st_stored_tensor *tensor, void *elements);
void st_npz_close(st_npz *archive);

/* ---- writing ---------------------------------------------------------------------------------------------------------- */

/*
 * Writes an archive, and sets *size to its bytes.
 * Errors: ST_E_ARGUMENT (NumPy lacks a dtype, or the archive would exceed zip's 32-bit limits), ST_E_IO, ST_E_MEMORY.
 */
st_status st_npz_write(const st_host *host, st_stored_tensor *tensors, size_t count, const st_whole_file *whole, int64_t *size);

#endif
