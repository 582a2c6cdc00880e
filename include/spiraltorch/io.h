/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * io.h - reading arrays from files and pipes, and writing files whole or not at all.
 *
 * Files are untrusted: every reader bounds its memory by what it has really read, and names the file and the byte or line
 * of what it refuses. Nothing here needs a context. Every function takes the host's services as `host`; NULL means libc.
 */
#ifndef SPIRALTORCH_IO_H
#define SPIRALTORCH_IO_H

#include <stdint.h>

#include "dtype.h"
#include "export.h"
#include "host.h"
#include "status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* ---- arrays: .npy and raw binary ---------------------------------------------------------------------------------- */

typedef struct st_array_reader st_array_reader;

enum { ST_FORMAT_AUTO = 0, ST_FORMAT_NPY = 1, ST_FORMAT_RAW = 2 };

typedef struct st_array_options {
    uint32_t struct_size; /* sizeof(st_array_options) */
    int32_t format;       /* ST_FORMAT_*; AUTO: .npy where the file begins with its magic, else raw */
    st_dtype dtype;       /* raw: required. .npy: 0, or ST_BF16 to read a 2-byte void or uint16 array as bf16 */
    int64_t cols;         /* raw: the last axis, at least 1; the file's size must be a multiple of a row */
    int32_t takes_complex; /* 1: .npy files of complex64 and complex128 are read, too */
} st_array_options;

/* The shape of an array of 1 to 8 axes, whose elements are given in C order. */
typedef struct st_array_info {
    uint32_t struct_size;
    st_dtype dtype;
    int32_t dims;
    int32_t seekable;  /* 0: a pipe, which st_array_read_at refuses */
    int64_t shape[8];
    int64_t elements;  /* the product of shape; -1 for raw data on a pipe, where shape[0] is -1 too */
    int32_t is_complex; /* 1: each element is a pair of dtype, its real and its imaginary part */
} st_array_info;

/*
 * Opens a file; "-" is standard input. .npy: versions 1 to 3, all twelve dtypes (bf16 by option), either byte order, C and Fortran order;
 * as it is, in .gz or .zst, or in an archive: "file.npz:name", where the name may be left out if there is one alone. Of a pipe, an array in
 * Fortran order is held in memory.
 * ST_E_ARGUMENT: an option, or no such name; ST_E_IO: cannot open or read; ST_E_FORMAT: an object, structured, complex or string dtype, a
 * shape of 0 or over 8 axes or 2^62 elements, a file shorter than its header says, damaged packing; ST_E_UNSUPPORTED: what unpacks is not
 * installed; ST_E_MEMORY.
 * *reader is the caller's, for st_array_close.
 */
ST_API st_status st_array_open(const st_host *host, const char *path, const st_array_options *options, st_array_reader **reader);

/* The array's dtype and shape. ST_E_ARGUMENT: a NULL, or an unknown struct_size. */
ST_API st_status st_array_get_info(const st_array_reader *reader, st_array_info *info);

/*
 * Reads `count` elements that start at element `first`, in the machine's byte order. ST_E_IO: a read failed; ST_E_FORMAT:
 * the file ended early (it was truncated after it was opened); ST_E_STATE on a pipe. Not mixed with st_array_next.
 */
ST_API st_status st_array_read_at(st_array_reader *reader, int64_t first, int64_t count, void *elements);

/*
 * The next block of the array in order, read ahead by a thread of its own (or without one where none can be had).
 * *elements stays valid until the next call; *count is 0 at the end. Errors as st_array_read_at; of a pipe that ends early, what
 * has come is handed over before.
 */
ST_API st_status st_array_next(st_array_reader *reader, const void **elements, int64_t *count);

/*
 * Whether a file of .npy data begins with bytes[0, count), as it stands, compressed or within an archive: 1 or 0. 160 KiB are enough, since
 * zstd packs up to 128 KiB at once; 6 bytes are for a plain file. So that who looks into a pipe knows which reader to open.
 */
ST_API int32_t st_npy_begins(const void *bytes, int64_t count);

/* Closes at any point. NULL is allowed. */
ST_API void st_array_close(st_array_reader *reader);

/* ---- text; delimited.h reads tables and logs ---------------------------------------------------------------------- */

/*
 * Reads the beginning of a text file, up to `capacity` bytes; "-" is standard input. UTF-16 is converted to UTF-8, including its byte
 * order mark. No NUL is appended. *length is the number of bytes written; if it equals capacity, the file may be longer.
 * Errors: ST_E_ARGUMENT, ST_E_IO, ST_E_FORMAT (UTF-16 that ends within a character), ST_E_MEMORY. Thread-safe.
 */
ST_API st_status st_file_read_text(const st_host *host, const char *path, char *text, uint64_t capacity, uint64_t *length);

/* ---- writing ------------------------------------------------------------------------------------------------------- */

/*
 * Writes `count` bytes as the file `path`, on the disk when this returns ST_OK: what was there is replaced as a whole, or
 * stands. A symbolic link's target is what is replaced, and permissions stay. ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY.
 * Thread-safe.
 */
ST_API st_status st_file_write(const st_host *host, const char *path, const void *bytes, uint64_t count);

/*
 * Like st_file_write, for content that is not in memory all at once. Each call of `next` sets *bytes and *count to the next part, which
 * must stay valid until the following call. A count of 0 ends the file. If `next` returns an error, the old file stays, and that status is
 * returned.
 */
ST_API st_status st_file_write_parts(const st_host *host, const char *path,
                                     st_status (*next)(void *user, const void **bytes, uint64_t *count), void *user);

typedef struct st_npy_writer st_npy_writer;

/*
 * Starts a .npy file of a shape (C order, 1 to 8 axes): it is written beside `path` under a temporary name, and takes the
 * name `path` in st_npy_commit alone. bf16 is written as '<V2' (NumPy's void of 2 bytes), which st_array_open reads back.
 * ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY. *writer is the caller's, for st_npy_commit or st_npy_discard.
 */
ST_API st_status st_npy_create(const st_host *host, const char *path, st_dtype dtype, int32_t dims, const int64_t *shape,
                               st_npy_writer **writer);

/* The same for complex numbers: each element is a pair of dtype, ST_F32 or ST_F64. */
ST_API st_status st_npy_create_complex(const st_host *host, const char *path, st_dtype dtype, int32_t dims, const int64_t *shape,
                                       st_npy_writer **writer);

/* Appends elements. ST_E_IO (out of space names the file); ST_E_ARGUMENT: more than the shape holds. */
ST_API st_status st_npy_append(st_npy_writer *writer, const void *elements, int64_t count);

/*
 * Writes elements at a position of the array, in any order; where two calls meet, the later one stands. It does not move the
 * place where st_npy_append goes on. Errors as st_npy_append.
 */
ST_API st_status st_npy_write_at(st_npy_writer *writer, int64_t first, const void *elements, int64_t count);

/*
 * Syncs the file and gives it its name, replacing what was there; frees the writer whatever the answer. On failure the
 * old file stands and the temporary one is removed. ST_E_IO; ST_E_STATE: st_npy_append and
 * st_npy_write_at wrote fewer elements in all than the shape has (an element that is written twice counts twice).
 */
ST_API st_status st_npy_commit(st_npy_writer *writer);

/* Removes the temporary file and frees the writer. NULL is allowed. */
ST_API void st_npy_discard(st_npy_writer *writer);

#ifdef __cplusplus
}
#endif

#endif
