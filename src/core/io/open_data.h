/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* open_data.h - opens data files that may be compressed, archived or in UTF-16. */
#ifndef ST_IO_OPEN_DATA_H
#define ST_IO_OPEN_DATA_H

#include "io/source.h"

enum { ST_DATA_TEXT = 1, ST_DATA_ARRAY };

/*
 * Like st_source_open, but detects and decodes gzip, zstd, zip and (for text) UTF-16 from the first bytes. "archive.npz:name" selects one
 * member of an archive. Errors: ST_E_FORMAT for other formats (the message says how to convert them), ST_E_UNSUPPORTED if the decompressor
 * is not installed, ST_E_ARGUMENT, ST_E_IO, ST_E_MEMORY.
 */
st_status st_source_open_data(const st_host *host, const char *path, int data, st_source *source);

/* The same, for a pipe that ends early once is_cut returns nonzero. */
st_status st_source_open_cuttable(const st_host *host, const char *path, int data, int32_t (*is_cut)(void), st_source *source);

/*
 * Like st_source_read_up_to, but converts UTF-16 to UTF-8. `most` counts converted bytes. UTF-16 that is truncated, or has
 * no byte-order mark, gives ST_E_FORMAT.
 */
st_status st_source_read_text(const st_host *host, st_source *source, size_t most, void **text, size_t *size, size_t *count);

#endif
